//! Decides whether a running server needs a restart to match its files. Pure.
//!
//! `setup`, `status`, `enforce` and the verdict all use this result. `loaded` gathers the evidence.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The most options that one sentence names.
const NAMES_MAX: usize = 4;

/// The options whose first argument is a certificate or key, which the server reads at its start.
pub(super) const MATERIALS: [&str; 10] = [
    "auth-gen-token-secret",
    "ca",
    "cert",
    "extra-certs",
    "key",
    "pkcs12",
    "secret",
    "tls-auth",
    "tls-crypt",
    "tls-crypt-v2",
];

/// The options on which neither a profile nor a revocation depends.
const IRRELEVANT: &str = "explicit-exit-notify fast-io log log-append machine-readable-output mssfix \
    mute mute-replay-warnings nice push rcvbuf route route-delay route-gateway route-ipv6 \
    route-metric sndbuf suppress-timestamps syslog tcp-nodelay txqueuelen verb writepid";

/// The options that may affect profiles or addresses, but cannot let a revoked client in.
const ADMITTING_NOBODY: &str = "allow-compression auth cert cipher client-to-client comp-lzo compress \
    data-ciphers data-ciphers-fallback dh ecdh-curve fragment ifconfig-pool ifconfig-pool-persist \
    inactive keepalive key max-clients ncp-ciphers persist-key persist-tun ping ping-restart server \
    server-ipv6 status status-version tls-cipher tls-ciphersuites tls-groups tls-version-min \
    topology tun-mtu";

fn is_among(option: &str, names: &str) -> bool {
    names.split(' ').any(|name| name == option)
}

/// A digest of the lines of each option that matters, by the option's name. It is `None` if a line
/// names a certificate or key that cannot be read.
pub(super) type OptionDigests = BTreeMap<String, Option<String>>;

/// Whether a server needs a restart to match its files.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// The process has loaded everything that matters, or no process was found.
    #[default]
    NotNeeded,
    /// The lines of these options, or the certificates and keys that they name, have changed.
    Pending(BTreeSet<String>),
    /// A file is newer than the process, and there is no record of what the process has loaded.
    Unknown,
    /// The process has loaded the present lines. A certificate or key was written again before jeton
    /// first saw the process, perhaps with the same content.
    KeysUnknown,
}

impl Restart {
    /// Compares what a process has `loaded` with the `current` files.
    pub(super) fn decide(loaded: &OptionDigests, current: &OptionDigests) -> Self {
        let differs = |option: &&String| match current.get(*option) {
            // A restart would not load this file either; it would take the server down.
            Some(None) => false,
            digest => digest != loaded.get(*option),
        };
        Self::pending(loaded.keys().chain(current.keys()).filter(differs), IRRELEVANT)
    }

    fn pending<'a>(options: impl Iterator<Item = &'a String>, except: &str) -> Self {
        let options: BTreeSet<_> = options.filter(|it| !is_among(it, except)).cloned().collect();
        if options.is_empty() { Self::NotNeeded } else { Self::Pending(options) }
    }

    /// Leaves out the changes that do not affect whom the server admits.
    pub(crate) fn for_access(self) -> Self {
        let Self::Pending(options) = &self else { return self };
        Self::pending(options.iter(), ADMITTING_NOBODY)
    }

    /// Returns all that the dates of the files can show.
    pub(crate) const fn by_dates(is_older: bool) -> Self {
        if is_older { Self::Unknown } else { Self::NotNeeded }
    }

    pub const fn is_not_needed(&self) -> bool {
        matches!(self, Self::NotNeeded)
    }

    /// Returns `true` unless the process is known to run with the current lines of `option`.
    pub fn may_lack(&self, option: &str) -> bool {
        match self {
            Self::NotNeeded => false,
            Self::Pending(options) => options.contains(option),
            Self::Unknown => true,
            Self::KeysUnknown => MATERIALS.contains(&option),
        }
    }

    /// Returns `true` if the process may admit a client that its files refuse.
    ///
    /// `is_answered_by_probe` says that the question is only about devices from jeton, and that the
    /// process was seen to refuse a revoked one.
    pub const fn leaves_doubt(&self, is_answered_by_probe: bool) -> bool {
        match self {
            Self::NotNeeded => false,
            Self::Pending(_) => true,
            Self::Unknown | Self::KeysUnknown => !is_answered_by_probe,
        }
    }

    /// Returns a clause that says what has changed; `None` if no restart is needed.
    pub fn describe(&self) -> Option<String> {
        let options = match self {
            Self::NotNeeded => return None,
            Self::Pending(options) => options,
            Self::Unknown | Self::KeysUnknown => {
                let text = "a file has changed since the server started, and jeton has no record \
                            of what the server loaded";
                return Some(text.to_owned());
            }
        };
        let names: Vec<_> =
            options.iter().take(NAMES_MAX).map(|name| format!("`{name}`")).collect();
        let more = if options.len() > NAMES_MAX { " and more" } else { "" };
        Some(format!("the running server has not loaded the change to {}{more}", names.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `NAME=DIGEST`; `NAME=?` is an option whose file cannot be read.
    fn digests(text: &str) -> OptionDigests {
        let entries = text.split_whitespace().map(|entry| entry.split_once('=').unwrap());
        entries.map(|(name, value)| (name.into(), (value != "?").then(|| value.into()))).collect()
    }

    fn pending(options: &str) -> Restart {
        Restart::Pending(options.split_whitespace().map(str::to_owned).collect())
    }

    #[test]
    fn only_a_relevant_difference_from_the_record_is_pending() {
        for (loaded, current, expected) in [
            ("ca=1", "ca=1", Restart::NotNeeded),
            ("ca=1", "ca=2", pending("ca")),
            ("ca=1 port=1", "ca=1 user=1", pending("port user")),
            ("verb=3", "verb=4 route=1", Restart::NotNeeded),
            ("key=1", "key=?", Restart::NotNeeded),
            ("key=?", "key=1", pending("key")),
        ] {
            assert_eq!(Restart::decide(&digests(loaded), &digests(current)), expected, "{current}");
        }
    }

    #[test]
    fn only_an_option_that_may_admit_a_client_affects_access() {
        assert_eq!(pending("cert cipher keepalive").for_access(), Restart::NotNeeded);
        assert_eq!(pending("ca cipher plugin").for_access(), pending("ca plugin"));
        assert_eq!(Restart::Unknown.for_access(), Restart::Unknown);
    }

    #[test]
    fn a_probe_answers_only_what_no_record_contradicts() {
        for (restart, doubts, lacks) in [
            (Restart::NotNeeded, [false, false], [false, false]),
            (Restart::Unknown, [true, false], [true, true]),
            (Restart::KeysUnknown, [true, false], [true, false]),
            (pending("ca"), [true, true], [true, false]),
        ] {
            assert_eq!([false, true].map(|is_probed| restart.leaves_doubt(is_probed)), doubts);
            assert_eq!(["ca", "port"].map(|option| restart.may_lack(option)), lacks);
            assert_eq!(restart.describe().is_none(), restart.is_not_needed());
        }
    }

    #[test]
    fn names_the_first_options_that_differ() {
        assert!(pending("ca").describe().unwrap().ends_with("the change to `ca`"));
        assert!(pending("a b c d").describe().unwrap().ends_with("`c`, `d`"));
        assert!(pending("a b c d e").describe().unwrap().ends_with("`c`, `d` and more"));
    }
}
