//! Makes the configuration of a harmless client from a profile.
//!
//! It takes only listed options. Overriding a whole profile does not work: `<connection>` beats
//! `--remote`, `dev-type tun` creates a device, and `plugin` runs code.

use std::collections::BTreeMap;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::profile::server::syntax::{ConfigOption, parse_options};
use zeroize::Zeroizing;

use crate::client;
use crate::server::{IpFamily, VpnProtocol};

/// A client without a device, routes or scripts, which ends by itself.
const HARMLESS: &str = "\
client
dev null
dev-type null
nobind
ifconfig-noexec
route-noexec
script-security 0
pull-filter ignore \"\"
connect-retry-max 1
hand-window 30
tls-exit
suppress-timestamps
verb 3
";

/// A server that requires a password answers no client without one. No user can have this name.
pub(super) const LOGIN: &str = "jeton  doctor\nnone\n";

/// The options that bear on a handshake, and name no file or program.
const WORDS: [&str; 22] = [
    "auth",
    "cipher",
    "compat-mode",
    "data-ciphers",
    "data-ciphers-fallback",
    "ecdh-curve",
    "key-direction",
    "max-packet-size",
    "ncp-ciphers",
    "ns-cert-type",
    "peer-fingerprint",
    "remote-cert-eku",
    "remote-cert-ku",
    "remote-cert-tls",
    "tls-cert-profile",
    "tls-cipher",
    "tls-ciphersuites",
    "tls-groups",
    "tls-version-max",
    "tls-version-min",
    "verify-hash",
    "verify-x509-name",
];

/// The options with keys and certificates. The client gets them inline, since it can open no
/// private file.
const MATERIALS: [&str; 8] =
    ["ca", "cert", "crl-verify", "extra-certs", "key", "tls-auth", "tls-crypt", "tls-crypt-v2"];

/// The most `remote` lines that are tried.
const REMOTES_MAX: usize = 16;

/// How far a handshake has come.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum HandshakeStage {
    #[default]
    Starting,
    Sent,
    Answered,
    Verified,
    Done,
}

/// What a handshake needs of a profile.
pub struct Probe {
    lines: Zeroizing<String>,
    pub remotes: Vec<ProbeRemote>,
    /// Whether users have a certificate that the probe cannot show.
    pub lacks_certificate: bool,
    pub asks_password: bool,
    /// Whether the client presents [`LOGIN`].
    logs_in: bool,
    /// The stage at which the handshake has passed, and stops.
    pub(super) goal: HandshakeStage,
}

/// A `remote` of a profile.
#[derive(Clone)]
pub struct ProbeRemote {
    pub host: String,
    pub port: u16,
    pub protocol: VpnProtocol,
    pub family: Option<IpFamily>,
    pub(crate) has_proxy: bool,
    /// What its `<connection>` adds, such as another TLS key.
    pub(super) lines: Zeroizing<String>,
}

impl Probe {
    /// Reads a profile that the administrator has named. Its files are relative to `path`.
    pub fn from_file(text: &[u8], path: &Path) -> Result<Self, Failure> {
        Self::new(parse(text, path)?, Some(durable::parent(path)))
    }

    /// Reads a profile that the service has made, which must have all keys and certificates inline.
    /// Otherwise the service could make root read any file and send it to any `remote`.
    pub fn from_download(text: &[u8]) -> Result<Self, Failure> {
        Self::new(parse(text, Path::new("download"))?, None)
    }

    /// Reads the profile of a test device. If only the gate is tested, the handshake has passed once
    /// the server has shown its certificate, and the server gets neither a certificate nor a login.
    pub(super) fn from_test_device(text: &str, is_for_gate: bool) -> Result<Self, Failure> {
        let goal = if is_for_gate { HandshakeStage::Verified } else { HandshakeStage::Done };
        Ok(Self { goal, ..Self::from_download(text.as_bytes())? })
    }

    /// Opens no file if `dir` is `None`.
    fn new(mut options: Vec<ConfigOption>, dir: Option<&Path>) -> Result<Self, Failure> {
        let last = |name| options.iter().rfind(|option| option.name() == name);
        let key = last("key").map(|key| material(key, dir)).transpose()?;
        let has_pair = last("cert").is_some() && key.is_some_and(|key| !key.contains("ENCRYPTED"));
        let asks_password = last("auth-user-pass").is_some();
        // Only a server-locked profile says that it needs no certificate.
        let needs_none = |option: &ConfigOption| option.args().eq(["CLIENT_CERT", "0"]);
        let lacks_certificate = !has_pair && !options.iter().any(needs_none);

        if !has_pair {
            options.retain(|option| !["cert", "key", "extra-certs"].contains(&option.name()));
        }
        Ok(Self {
            lines: allowed(&options, dir)?,
            // OpenVPN starts with nothing less than a certificate or a password.
            logs_in: asks_password || !has_pair,
            remotes: remotes(&options, dir)?,
            lacks_certificate,
            asks_password,
            goal: HandshakeStage::Done,
        })
    }

    /// Returns `true` if the profile has neither `ca` nor `peer-fingerprint`, so that the probe
    /// cannot verify a server.
    pub fn lacks_trust(&self) -> bool {
        let is_trust = |line: &str| line == "<ca>" || line.contains("peer-fingerprint");
        !self.lines.lines().any(is_trust)
    }

    /// Returns `true` if the profile has a tls-crypt-v2 key, which a gate can refuse.
    pub(super) fn may_meet_gate(&self) -> bool {
        self.lines.contains("<tls-crypt-v2>")
    }

    /// Returns the configuration of a client of the relay at `port`. The login is inline, unless it
    /// is in `login_file`.
    pub(super) fn configuration(
        &self,
        remote: &ProbeRemote,
        port: u16,
        login_file: Option<&Path>,
    ) -> Zeroizing<String> {
        let login = match login_file {
            _ if !self.logs_in => String::new(),
            None => format!("<auth-user-pass>\n{LOGIN}</auth-user-pass>\n"),
            Some(file) => format!("auth-user-pass {}\n", file.display()),
        };
        let relay = format!("remote 127.0.0.1 {port} {}\n", remote.protocol);
        Zeroizing::new([HARMLESS, &self.lines, &login, &remote.lines, &relay].concat())
    }
}

fn parse(text: &[u8], path: &Path) -> Result<Vec<ConfigOption>, Failure> {
    parse_options(text, path)
        .map_err(|error| Failure::new(&error, "correct that line, or download the profile again"))
}

/// Returns the lines of the `options` that are in [`WORDS`] or [`MATERIALS`].
fn allowed(options: &[ConfigOption], dir: Option<&Path>) -> Result<Zeroizing<String>, Failure> {
    let mut lines = Vec::new();
    let mut materials = BTreeMap::new();
    for option in options {
        let name = option.name();
        let is_built_in = |provider| matches!(provider, "default" | "legacy" | "fips");
        if MATERIALS.contains(&name) {
            materials.insert(name, option);
            if name == "tls-auth"
                && let Some(direction @ ("0" | "1")) = option.arg(1)
            {
                lines.push(Zeroizing::new(format!("key-direction {direction}\n")));
            }
        } else if WORDS.contains(&name) || name == "providers" && option.args().all(is_built_in) {
            lines.push(if option.is_inline { block(name, option.value()) } else { line(option) });
        }
    }
    for (name, option) in materials {
        lines.push(block(name, &material(option, dir)?));
    }

    // Reserved up front, because a reallocation would leave an unwiped copy of a key.
    let len = lines.iter().map(|line| line.len()).sum();
    let mut text = Zeroizing::new(String::with_capacity(len));
    text.extend(lines.iter().map(|line| line.as_str()));
    Ok(text)
}

/// Returns the block of an option, or the file that it names.
fn material(option: &ConfigOption, dir: Option<&Path>) -> Result<Zeroizing<String>, Failure> {
    if option.is_inline {
        return Ok(Zeroizing::new(option.value().to_owned()));
    }
    let Some(dir) = dir else {
        return Err(Failure::say(
            format!(
                "`{}` of the downloaded profile names a file, which was not opened",
                option.name()
            ),
            "jeton delivers only inline blocks: check what answers at `public_url`",
        ));
    };

    let path = dir.join(option.value());
    let hint = format!("`{}` of the profile names it; put it next to the profile", option.name());
    input::pem(&path, input::KEY_MAX).map_err(Failure::cannot("read", &path, &hint))
}

fn line(option: &ConfigOption) -> Zeroizing<String> {
    let quoted = |word: &str| {
        if word.is_empty() || word.contains([' ', '\t', '"', '\'', '\\', '#', ';']) {
            return format!(" \"{}\"", word.replace('\\', "\\\\").replace('"', "\\\""));
        }
        format!(" {word}")
    };
    let words: String = option.args().map(quoted).collect();
    let optional = if option.is_optional { "setenv opt " } else { "" };
    Zeroizing::new(format!("{optional}{}{}\n", option.name(), words.replace(char::is_control, "")))
}

/// Returns an inline block that nothing in `body` can end. PEM has no `<`.
fn block(name: &str, body: &str) -> Zeroizing<String> {
    let mut text = Zeroizing::new(String::with_capacity(body.len() + 2 * name.len() + 8));
    text.extend(["<", name, ">\n"]);
    text.extend(body.split('<'));
    text.extend(["\n</", name, ">\n"]);
    text
}

/// Returns where a client connects.
fn remotes(options: &[ConfigOption], dir: Option<&Path>) -> Result<Vec<ProbeRemote>, Failure> {
    let mut remotes = Vec::new();
    for remote in client::remotes(options).into_iter().take(REMOTES_MAX) {
        remotes.push(ProbeRemote {
            lines: allowed(remote.block_options(), dir)?,
            // No server listens on port 0, which stands for an unknown service name.
            port: remote.port.unwrap_or(0),
            host: remote.host,
            protocol: remote.protocol,
            family: remote.family,
            has_proxy: remote.has_proxy,
        });
    }
    Ok(remotes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probe(text: &str) -> Probe {
        Probe::from_file(text.as_bytes(), Path::new("/nowhere/p.ovpn")).unwrap()
    }

    #[test]
    fn takes_no_option_that_acts_on_the_machine() {
        let probe = probe(
            "dev-type tun\nup /x\nplugin /x\nlog /x\nproviders /x\nconfig /x\nverb 0\nmute 1\n\
             verify-x509-name 'CN=a \"b\"'\n<ca>\nx </ca>\n</ca>\n\
             <connection>\nremote h\nhttp-proxy p 1\n</connection>\n",
        );
        let text = probe.configuration(&probe.remotes[0], 7, None);
        let own = "verify-x509-name \"CN=a \\\"b\\\"\"\n<ca>\nx /ca>\n\n</ca>\n";
        let login = "<auth-user-pass>\njeton  doctor\nnone\n</auth-user-pass>\n";
        assert_eq!(*text, [HARMLESS, own, login, "remote 127.0.0.1 7 udp\n"].concat());
    }

    #[test]
    fn opens_no_file_that_a_download_names() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "sesame").unwrap();
        let pair = "<cert>\nc\n</cert>\n<key>\nk\n</key>\nremote h\n";
        for name in MATERIALS {
            let line = format!("{name} {}\n", file.path().display());
            let in_block = format!("<connection>\nremote h\n{line}</connection>\n");
            for lines in [format!("setenv opt {line}"), in_block, line] {
                let text = format!("{pair}{lines}");
                let named = probe(&text);
                assert!(
                    named.configuration(&named.remotes[0], 7, None).contains("sesame"),
                    "{lines}"
                );
                let failure = Probe::from_download(text.as_bytes()).err().unwrap();
                assert!(failure.reason().ends_with("was not opened"), "{lines}");
            }
        }
    }

    #[test]
    fn logs_in_if_the_profile_asks_for_a_password_or_has_no_usable_key() {
        // The profile, whether it lacks a certificate, and whether the probe logs in.
        for (text, lacks_certificate, logs_in) in [
            ("<cert>\nc\n</cert>\n<key>\nk\n</key>", false, false),
            ("<cert>\nc\n</cert>\n<key>\nk\n</key>\nauth-user-pass", false, true),
            ("<cert>\nc\n</cert>\n<key>\nENCRYPTED\n</key>", true, true),
            ("<cert>\nc\n</cert>", true, true),
            ("setenv CLIENT_CERT 0", false, true),
        ] {
            let probe = probe(&format!("remote h\n{text}"));
            assert_eq!(probe.lacks_certificate, lacks_certificate, "{text}");
            let [inline, with_file] = [None, Some(Path::new("/tmp/login"))]
                .map(|file| probe.configuration(&probe.remotes[0], 7, file));
            assert_eq!(inline.contains(LOGIN), logs_in, "{text}");
            assert_eq!(with_file.contains("\nauth-user-pass /tmp/login\n"), logs_in, "{text}");
            assert!(!with_file.contains("<auth-user-pass>"), "{text}");
        }
    }

    #[test]
    fn reads_remotes_as_openvpn_does() {
        let remotes = |text| {
            let shown = |to: &ProbeRemote| format!("{} {} {}", to.host, to.port, to.protocol);
            probe(text).remotes.iter().map(shown).collect::<Vec<_>>()
        };
        let late = "remote a\nremote b 2\nremote c 3 udp6\nproto tcp-client\nrport 9";
        assert_eq!(remotes(late), ["a 9 tcp", "b 2 tcp", "c 3 udp"]);
        let blocks = "remote a\nport 5\n<connection>\nremote b\nproto tcp\n</connection>\nport 6";
        assert_eq!(remotes(blocks), ["b 5 tcp"]);
    }
}
