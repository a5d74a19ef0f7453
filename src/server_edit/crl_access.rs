//! Lets a VPN server reach its CRL. The server reads that file again for each client, as the user
//! that it has changed to. Fedora and RHEL keep that user out of the server's directory.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::acl::{Acl, ENTER, READ};
use jeton_core::os::{durable, input};
use jeton_core::text::shell;
use jeton_core::x509::KeySearch;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::VpnServer;

use crate::host::wording;

/// The most files and directories that are searched for a key.
const ENTRIES_MAX: usize = 20_000;

/// The endings of files that contain a key in a binary form.
const KEY_EXTENSIONS: [&str; 3] = ["key", "p12", "pfx"];

/// The directories that keep a server's user from its CRL.
pub(super) struct ClosedDirectories {
    user: String,
    account: Account,
    /// The outermost is first.
    dirs: Vec<PathBuf>,
}

impl ClosedDirectories {
    /// Returns the directories on the way to the CRL of `server`, which is `new_crl` if jeton is about
    /// to add one.
    pub(super) fn before_crl(server: &VpnServer, new_crl: Option<&Path>) -> Option<Self> {
        let crl = new_crl.or_else(|| server.crl_file().map(PathBuf::as_path))?;
        let root = ServerInspection::root(server);
        let is_relative = new_crl.is_none() && server.crl_is_relative && root == Path::new("/");
        let start = if is_relative { &server.directory } else { root };
        let real = crl.canonicalize().unwrap_or_else(|_| crl.to_owned());
        Self::before(server, &[durable::parent(crl), durable::parent(&real)], start)
    }

    /// Returns the directories on the way to the files in `dir`, if a line names them by their whole
    /// path.
    pub(super) fn before_files_in(server: &VpnServer, dir: &Path) -> Vec<PathBuf> {
        let closed = Self::before(server, &[dir], ServerInspection::root(server));
        closed.map(|closed| closed.dirs).unwrap_or_default()
    }

    /// The server needs no access to the directories above `start`.
    fn before(server: &VpnServer, targets: &[&Path], start: &Path) -> Option<Self> {
        let account = ServerInspection::account(server)?;
        let start = start.canonicalize().ok()?;
        let dirs = account.closed_directories(targets.iter().copied(), &start);
        let user = server.user.as_ref()?.value.clone();
        (!dirs.is_empty()).then_some(Self { user, account, dirs })
    }

    pub(super) fn contains(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|own| own == dir)
    }

    /// Fails if the directories cannot be opened, or if that would let the user read a key.
    pub(super) fn check(&self, server: &VpnServer) -> Result<(), Failure> {
        let refusal = |why: String, hint: String| {
            let (user, dirs) = (&self.user, wording::paths(&self.dirs));
            let what = format!(
                "{} runs as {user}, who cannot enter {dirs} to read the CRL. jeton cannot allow \
                 that, because {why}",
                server.name()
            );
            Err(Failure::say(what, format!("nothing was changed; {hint}, and run this again")))
        };
        let by_hand = || {
            let dirs: Vec<_> = self.dirs.iter().map(|dir| shell::path(dir)).collect();
            format!("check that no key there is readable, run `chmod o+x {}`", dirs.join(" "))
        };

        if !self.dirs.iter().all(|dir| Acl::is_supported(dir)) {
            return refusal("the file system has no ACLs".to_owned(), by_hand());
        }
        let Some(files) = self.files_that_become_readable() else {
            return refusal("it cannot check every file there for keys".to_owned(), by_hand());
        };
        let keys: Vec<_> = files.into_iter().filter(|file| is_key(server, file)).collect();
        if keys.is_empty() {
            return Ok(());
        }
        let words: Vec<_> = keys.iter().map(|key| shell::path(key)).collect();
        refusal(
            format!("{} could then read {}", self.user, wording::paths(&keys)),
            format!("run `chown root {0} && chmod 600 {0}`", words.join(" ")),
        )
    }

    /// Returns the files that the user can read once it may enter the directories; `None` if there
    /// are too many, or if a directory cannot be listed.
    fn files_that_become_readable(&self) -> Option<Vec<PathBuf>> {
        let mut waiting = self.dirs.clone();
        let mut files = Vec::new();
        let mut entries_left = ENTRIES_MAX;
        while let Some(dir) = waiting.pop() {
            for entry in fs::read_dir(dir).ok()? {
                entries_left = entries_left.checked_sub(1)?;
                let entry = entry.ok()?;
                let (path, kind) = (entry.path(), entry.file_type().ok()?);
                if kind.is_dir() && self.account.can_access(&path, ENTER) {
                    waiting.push(path);
                } else if kind.is_file() && self.account.can_access(&path, READ) {
                    files.push(path);
                }
            }
        }
        Some(files)
    }

    pub(super) fn step(&self) -> String {
        let (user, dirs) = (&self.user, wording::paths(&self.dirs));
        format!("let the server's user {user} enter {dirs} to read the CRL (an ACL entry)")
    }

    pub(super) fn open(&self) -> Result<(), Failure> {
        for dir in &self.dirs {
            let set = dir
                .metadata()
                .and_then(|data| Acl::read(dir, &data).set(dir, self.account.user, ENTER));
            set.map_err(Failure::cannot("change the ACL of", dir, "run this as root"))?;
        }
        Ok(())
    }
}

/// Returns `true` if `file` has a key or a password. A file that cannot be read may have one.
fn is_key(server: &VpnServer, file: &Path) -> bool {
    let is_named = |own: &PathBuf| own.canonicalize().is_ok_and(|own| own == file);
    let has_extension = |known: &&str| file.extension().is_some_and(|own| own == *known);
    if server.secret_files.iter().any(is_named) || KEY_EXTENSIONS.iter().any(has_extension) {
        return true;
    }
    // A log may be large, and keys are in small files.
    let start = input::open_regular(file).and_then(|file| input::start(file, input::SETTINGS_MAX));
    let Ok(start) = start.map(zeroize::Zeroizing::new) else { return true };
    KeySearch::Anywhere.find(&start).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server_edit::tests::SERVER;
    use crate::test_machine::{Machine, assert_has};

    const KEY: &str = "-----BEGIN PRIVATE KEY-----\n";

    /// The tests may run as `nobody`, who owns their files, so the server runs as another user.
    fn server(machine: &Machine, lines: &str) -> VpnServer {
        machine.write("outer/vpn/crl.pem", "");
        let text = format!("{SERVER}user daemon\ngroup daemon\n{lines}\n");
        VpnServer::read(&machine.write("outer/vpn/server.conf", &text)).unwrap()
    }

    #[test]
    fn finds_each_directory_that_the_server_has_to_pass() {
        for (line, closed, expected) in [
            ("crl-verify crl.pem", &[][..], &[][..]),
            ("crl-verify crl.pem", &["outer/vpn"], &["outer/vpn"]),
            ("crl-verify crl.pem", &["outer"], &[]),
            ("crl-verify @/outer/vpn/crl.pem", &["outer", "outer/vpn"], &["outer", "outer/vpn"]),
            ("chroot .\ncrl-verify /crl.pem", &["outer"], &[]),
            ("", &["outer/vpn"], &[]),
        ] {
            let machine = Machine::new();
            let server = server(&machine, line);
            closed.iter().for_each(|dir| machine.chmod(dir, 0o750));
            let found = ClosedDirectories::before_crl(&server, None).map(|closed| closed.dirs);
            let expected: Vec<_> = expected.iter().map(|dir| machine.path(dir)).collect();
            assert_eq!(found.unwrap_or_default(), expected, "{line} {closed:?}");
        }
    }

    #[test]
    fn opens_a_directory_only_if_no_key_becomes_readable() {
        let tls_key = "-----BEGIN OpenVPN Static key V1-----\n";
        for (name, text, mode, is_exposed) in [
            ("notes.txt", "no secret", 0o644, false),
            ("server.pem", KEY, 0o600, false),
            ("server.pem", KEY, 0o644, true),
            ("clients/olga.ovpn", KEY, 0o644, true),
            ("private/ca.pem", KEY, 0o644, false),
            ("ta.txt", tls_key, 0o644, true),
            ("olga.ovpn", "client\n<pkcs12>\nMII\n</pkcs12>\n", 0o644, true),
            ("olga.der", "\x30\x77\x02\x01\x01\x04", 0o644, true),
            ("olga.json", r#"{"key": "-----BEGIN PRIVATE KEY-----"}"#, 0o644, true),
            ("olga.p12", "binary", 0o644, true),
            ("passphrase", "sesame", 0o644, true),
        ] {
            let machine = Machine::new();
            let server = server(&machine, "askpass passphrase");
            machine.create_dir("outer/vpn/private");
            machine.write(&format!("outer/vpn/{name}"), text);
            machine.chmod(&format!("outer/vpn/{name}"), mode);
            machine.chmod("outer/vpn/private", 0o700);
            machine.chmod("outer/vpn", 0o750);

            let crl = machine.path("outer/vpn/jeton-crl.pem");
            let closed = ClosedDirectories::before_crl(&server, Some(&crl)).unwrap();
            let checked = closed.check(&server);
            assert_eq!(checked.is_err(), is_exposed, "{name} {mode:o}");
            if let Err(failure) = checked {
                assert_has(failure.hint(), name);
                continue;
            }
            closed.open().unwrap();
            assert!(ClosedDirectories::before_crl(&server, Some(&crl)).is_none());
            assert_eq!(machine.mode("outer/vpn"), 0o750);
        }
    }
}
