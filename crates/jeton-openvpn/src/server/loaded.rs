//! Records what the process of a server has loaded, so that later changes can be compared with it.
//!
//! OpenVPN does not say what it has loaded. But as long as its configuration is older than the
//! process, the files show it. Root then keeps a digest of each option in `/run`, until the server's
//! next process or the next boot. Only root can read a record, because a line may contain a password.

use std::collections::BTreeMap;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::file_access::check_writers;
use jeton_core::os::{durable, input};
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::ConfigOption;
use jeton_core::text::hex;
use jeton_core::x509::openssl::certificates_in;
use rustix::process::geteuid;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::known;
use super::paths::{PathMapping, ServerPaths};
use super::process::{ProcessId, ServerLaunch};
use super::restart::{MATERIALS, OptionDigests, Restart};
use super::running::wanted;
use super::value::VpnServer;

/// The name of the directory in jeton's `capath` line. Only some apps need that line, and no
/// revocation depends on it.
pub const OWN_CA_DIRECTORY: &str = "jeton-cas";

const RECORDS: &str = "/run/jeton-openvpn";

/// The version of the format. A record of another version counts as missing.
const VERSION: u32 = 1;

/// Stands for each option that OpenVPN 2.6 and 2.7 do not have. Such a word may be a stray secret.
const UNKNOWN_OPTION: &str = "unknown-option";

#[derive(Deserialize, Serialize)]
struct LoadRecord {
    version: u32,
    process: ProcessId,
    options: OptionDigests,
    /// Whether a certificate or key was already newer than the process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_newer_keys: bool,
}

impl Restart {
    /// Compares the files of `server` with what its `process` has loaded, and records that if it is
    /// still possible. `by_dates` returns what the dates of the files show.
    pub(crate) fn find(
        server: &VpnServer,
        process: ProcessId,
        by_dates: impl Fn() -> Self,
    ) -> Self {
        let evidence = record_path(server).and_then(|path| Some((path, read(server, process)?)));
        match evidence {
            // The dates come last, so that they cover a change during the reading.
            Some((path, current)) => compare_with_record(&path, process, current, by_dates()),
            None => by_dates(),
        }
    }
}

/// Returns the file with the record of `server`; `None` unless this is root, and only root can have
/// written that file.
pub(super) fn record_path(server: &VpnServer) -> Option<PathBuf> {
    if !geteuid().is_root() || check_writers(Path::new(RECORDS), &[]).is_err() {
        return None;
    }
    // Commands and services may reach the same directory by different paths.
    let dir = durable::parent(&server.file).metadata().ok()?;
    Some(Path::new(RECORDS).join(format!("{}-{}-{}.json", dir.dev(), dir.ino(), server.name())))
}

fn compare_with_record(
    path: &Path,
    process: ProcessId,
    current: OptionDigests,
    by_dates: Restart,
) -> Restart {
    let bytes = input::regular(path, input::SETTINGS_MAX).unwrap_or_default();
    let record = serde_json::from_slice::<LoadRecord>(&bytes).ok();
    let record = record.filter(|record| record.version == VERSION && record.process == process);
    if let Some(record) = record {
        let restart = Restart::decide(&record.options, &current);
        let is_uncertain = record.has_newer_keys && restart.is_not_needed();
        return if is_uncertain { Restart::KeysUnknown } else { restart };
    }

    if by_dates != Restart::Unknown {
        let has_newer_keys = by_dates == Restart::KeysUnknown;
        let record = LoadRecord { version: VERSION, process, options: current, has_newer_keys };
        // Without a record, the dates decide.
        let _ = durable::create_dirs(durable::parent(path), 0o700)
            .and_then(|()| durable::replace(path, 0o600, &serde_json::to_vec(&record)?));
    }
    by_dates
}

/// Reads the options of `server` as `process` would at a restart. Returns `None` for a process that
/// any user may have started.
fn read(server: &VpnServer, process: ProcessId) -> Option<OptionDigests> {
    let launch = ServerLaunch::examine(process.running()?, &wanted(server));
    let launch = launch.filter(|launch| launch.is_trusted)?;
    let locate = |path: &Path| launch.locate(path);
    let list = OptionList::read_started(&server.file, &launch.start, &locate, |_| {}).ok()?;
    digests(&list, launch.view.as_ref().map_or(PathMapping::Same, PathMapping::Process))
}

/// Returns the digests of all options except jeton's `capath`.
fn digests(list: &OptionList, mapping: PathMapping<'_>) -> Option<OptionDigests> {
    let paths = ServerPaths::new(list, mapping).ok()?;
    let crl = paths.last_while_running("crl-verify").ok()?;
    let crl = crl.and_then(|line| line.value.canonicalize().ok());

    // The list has no `cd` lines, but scripts with relative paths depend on them.
    let directory = list.directory.canonicalize().unwrap_or_else(|_| list.directory.clone());
    let directory = Sha256::new_with_prefix(directory.as_os_str().as_bytes());
    let mut hashers = BTreeMap::from([("cd", Some(directory))]);
    for option in list.options.iter().filter(|option| matters(option)) {
        let name = if known::is_known(option.name()) { option.name() } else { UNKNOWN_OPTION };
        let slot = hashers.entry(name).or_insert_with(|| Some(Sha256::new()));
        *slot = slot.take().and_then(|hasher| with_line(hasher, option, &paths, crl.as_deref()));
    }

    let finish = |hasher: Sha256| hex::lower(&hasher.finalize());
    Some(hashers.into_iter().map(|(name, hasher)| (name.to_owned(), hasher.map(finish))).collect())
}

fn matters(option: &ConfigOption) -> bool {
    option.name() != "capath" || !Path::new(option.value()).ends_with(OWN_CA_DIRECTORY)
}

/// Adds a line to `hasher`: a certificate or key by its content, and another file by its place.
/// Returns `None` if that content cannot be read. `crl` is the canonical path of the CRL file.
fn with_line(
    mut hasher: Sha256,
    option: &ConfigOption,
    paths: &ServerPaths<'_>,
    crl: Option<&Path>,
) -> Option<Sha256> {
    hasher.update(option.name());
    for (index, argument) in option.args().enumerate() {
        let digest = if option.is_inline {
            content_digest(argument.as_bytes())
        } else if index == 0 && MATERIALS.contains(&option.name()) {
            file_digest(&paths.at_start(option, 0).ok()?, crl)?
        } else if let Some(path) = named_path(option, index, paths) {
            Sha256::digest(path.as_os_str().as_bytes()).into()
        } else {
            Sha256::digest(argument).into()
        };
        hasher.update(digest);
    }
    Some(hasher)
}

/// Returns where argument `index` of `option` leads, if that is a path in a line that jeton may add.
/// `setup` may respell such a path in a stored configuration, which needs no restart.
fn named_path(option: &ConfigOption, index: usize, paths: &ServerPaths<'_>) -> Option<PathBuf> {
    let path = match (option.name(), index) {
        ("capath" | "crl-verify" | "tmp-dir", 0) | ("port-share", 2) => {
            paths.argument_while_running(option, index).ok()?
        }
        ("management", 0) if option.arg(1) == Some("unix") => paths.at_start(option, 0).ok()?,
        _ => return None,
    };
    // The file itself may come and go, as a socket does.
    let dir = durable::parent(&path).canonicalize().ok();
    let real = dir.zip(path.file_name()).map(|(dir, name)| dir.join(name));
    Some(real.unwrap_or(path))
}

fn file_digest(path: &Path, crl: Option<&Path>) -> Option<[u8; 32]> {
    let bytes = input::regular_or_linked(path, input::LIST_MAX).ok()?;
    // `ca` and `crl-verify` may name the same file, and the server reloads the CRLs in it.
    if crl.is_some() && path.canonicalize().ok().as_deref() == crl {
        return Some(Sha256::digest(certificates_in(&bytes).join("\n")).into());
    }
    Some(content_digest(&bytes))
}

/// Returns a digest of the lines that are neither blank nor comments.
fn content_digest(content: &[u8]) -> [u8; 32] {
    let mut hasher = Sha256::new();
    for line in content.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii) {
        if !matches!(line.first(), None | Some(b'#' | b';')) {
            hasher.update(line);
            hasher.update(b"\n");
        }
    }
    hasher.finalize().into()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    const BASE: &str = "server 10.8.0.0 255.255.255.0\nca ca.crt\nkey server.key\n";

    /// Writes `lines` below [`BASE`], with `DIR` for the directory, and returns their digests.
    fn digests_of(dir: &Path, lines: &str) -> OptionDigests {
        let file = dir.join("server.conf");
        fs::write(&file, format!("{BASE}{lines}\n").replace("DIR", dir.to_str().unwrap())).unwrap();
        digests(&OptionList::read(&file, |_| {}).unwrap(), PathMapping::Same).unwrap()
    }

    fn directory() -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("ca.crt", "CA\n"), ("server.key", "KEY\n"), ("tc.key", "TC\n")] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        fs::write(dir.path().join("more.conf"), "duplicate-cn\n").unwrap();
        symlink(".", dir.path().join("link")).unwrap();
        dir
    }

    fn differences(before: &OptionDigests, after: &OptionDigests) -> String {
        match Restart::decide(before, after) {
            Restart::Pending(options) => Vec::from_iter(options).join(" "),
            Restart::NotNeeded => String::new(),
            Restart::Unknown | Restart::KeysUnknown => panic!("there is a record"),
        }
    }

    #[test]
    fn only_a_line_that_matters_is_a_difference() {
        let dir = directory();
        let fingerprints = "<peer-fingerprint>\nAA\n</peer-fingerprint>";
        for (before, after, expected) in [
            ("verb 3", "# a comment\n\n  verb  \"3\" ; another", ""),
            ("push \"route 1\"", "push \"route 2\"\npush other", ""),
            ("", "capath jeton-cas", ""),
            ("capath jeton-cas", "capath DIR/jeton-cas", ""),
            ("crl-verify jeton-crl.pem", "crl-verify DIR/jeton-crl.pem", ""),
            ("crl-verify jeton-crl.pem", "crl-verify DIR/link/jeton-crl.pem", ""),
            ("chroot DIR\ncrl-verify c", "chroot DIR\ncrl-verify /c", ""),
            ("port-share h 1 jeton-peers", "port-share h 1 DIR/jeton-peers", ""),
            ("management s unix", "management DIR/s unix", ""),
            ("verb 3\nport 1", "port 1\nverb 3", ""),
            ("duplicate-cn", "config more.conf", ""),
            ("tls-crypt tc.key", "<tls-crypt>\n# a key\nTC\n</tls-crypt>", ""),
            (fingerprints, &fingerprints.replace("AA", "# mira\nAA"), ""),
            (fingerprints, &fingerprints.replace("AA", "BB"), "peer-fingerprint"),
            ("", "capath cas", "capath"),
            ("", "crl-verify c", "crl-verify"),
            ("crl-verify c", "crl-verify DIR/other/c", "crl-verify"),
            ("crl-verify c", "crl-verify c dir", "crl-verify"),
            ("port 1\nport 2", "port 2\nport 1", "port"),
            ("keepalive 1 23", "keepalive 12 3", "keepalive"),
            ("tls-auth tc.key 0", "tls-auth tc.key 1", "tls-auth"),
            ("verify-client-cert none\nverb 3", "verb 4", "verify-client-cert"),
            ("", "config more.conf", "duplicate-cn"),
            ("", "cd link", ""),
            ("", "cd other", "cd"),
            ("sesame", "other", UNKNOWN_OPTION),
        ] {
            let [before, digests] = [before, after].map(|lines| digests_of(dir.path(), lines));
            assert_eq!(differences(&before, &digests), expected, "{after}");
        }
    }

    #[test]
    fn compares_certificates_and_keys_by_their_content() {
        let crl = include_str!("../../../../tests/data/crl-version-1.pem");
        for (lines, file, content, expected) in [
            ("", "ca.crt", "CA\n", ""),
            ("", "ca.crt", "another CA\n", "ca"),
            ("", "server.key", "another key\n", "key"),
            ("tls-crypt tc.key", "tc.key", "another key\n", "tls-crypt"),
            ("crl-verify crl.pem", "crl.pem", crl, ""),
            ("crl-verify ca.crt", "ca.crt", &format!("CA\n{crl}"), ""),
        ] {
            let dir = directory();
            let before = digests_of(dir.path(), lines);
            fs::write(dir.path().join(file), content).unwrap();
            assert_eq!(differences(&before, &digests_of(dir.path(), lines)), expected, "{file}");
        }
    }

    #[test]
    fn a_newer_certificate_does_not_prevent_the_record() {
        let dir = tempfile::tempdir().unwrap();
        let process = serde_json::from_str(r#"{"start_ticks":7,"pid":1}"#).unwrap();
        for (ca, by_dates, expected) in [
            ("a", Restart::KeysUnknown, Restart::KeysUnknown),
            ("a", Restart::Unknown, Restart::KeysUnknown),
            ("b", Restart::KeysUnknown, Restart::Pending(["ca".to_owned()].into())),
        ] {
            let current = OptionDigests::from([("ca".into(), Some(ca.into()))]);
            assert_eq!(
                compare_with_record(&dir.path().join("a"), process, current, by_dates),
                expected
            );
        }
    }

    #[test]
    fn records_a_process_only_while_its_configuration_is_older() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("records/server.json");
        let look = |pid: u32, port: &str, is_older| {
            let process = format!(r#"{{"start_ticks":7,"pid":{pid}}}"#);
            let current = OptionDigests::from([("port".into(), Some(port.into()))]);
            compare_with_record(
                &path,
                serde_json::from_str(&process).unwrap(),
                current,
                Restart::by_dates(is_older),
            )
        };
        let pending = Restart::Pending(["port".to_owned()].into());

        assert_eq!([look(1, "a", true), look(1, "a", true)], [Restart::Unknown, Restart::Unknown]);
        assert_eq!(look(2, "a", false), Restart::NotNeeded);
        assert_eq!(
            fs::read_to_string(&path).unwrap(),
            r#"{"version":1,"process":{"start_ticks":7,"pid":2},"options":{"port":"a"}}"#
        );
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o600);

        // A file that is moved into place keeps its old date.
        assert_eq!([look(2, "b", false), look(2, "b", true)], [pending.clone(), pending]);
        assert_eq!(look(2, "a", true), Restart::NotNeeded);
        assert_eq!(look(3, "a", true), Restart::Unknown);
    }
}
