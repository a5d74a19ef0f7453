//! Makes the CRL file of a server readable for the server's user.
//!
//! easy-rsa writes its CRL with mode 600, and install scripts such as PiVPN copy it with that mode.
//! OpenVPN reads the file as root when it starts. After a change it drops those CRLs, reads the file
//! as its `user`, and refuses every client if it cannot.
//!
//! A CRL is public. But the file's directory may belong to another user, so root changes the mode
//! only through a descriptor, and only after it has checked the content through that descriptor.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::acl::READ;
use jeton_core::os::input;
use jeton_core::x509::{Certificate, Crl, pem};
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::VpnServer;

use super::root_files;

/// The labels of the PEM blocks that everyone may read.
const PUBLIC_LABELS: &[&str] = &["X509 CRL", "CERTIFICATE"];

/// Stands for a user whom `/etc/passwd` does not list, as in a container. It owns no file.
const UNLISTED_USER: u32 = u32::MAX - 1;

/// The accounts under which servers read a CRL file.
#[derive(Clone, Debug, Default)]
pub(super) struct ServerAccounts(Vec<Account>);

impl ServerAccounts {
    pub(super) fn of<'a>(servers: impl IntoIterator<Item = &'a VpnServer>) -> Self {
        Self(servers.into_iter().filter_map(account).collect())
    }

    /// Returns `false` if the permissions of the file at `path` keep one of the accounts out. Its
    /// directory does not count: a server that cannot see a change keeps the CRLs that it has.
    pub(super) fn can_read(&self, path: &Path) -> bool {
        self.0.iter().all(|account| account.can_access(path, READ))
    }
}

/// Returns the account in the server's `user` line, or else the one that its unit has chosen.
fn account(server: &VpnServer) -> Option<Account> {
    if server.user.is_some() {
        let unlisted = Account { user: UNLISTED_USER, groups: Vec::new() };
        return Some(ServerInspection::account(server).unwrap_or(unlisted));
    }
    Some(Account::with_groups(server.process?.running()?.user()?))
}

/// A file of `crl-verify` that the user of a server cannot read.
#[derive(Clone, Debug)]
pub struct ClosedCrl {
    path: PathBuf,
    accounts: ServerAccounts,
}

/// Why root leaves the mode of a file as it is.
#[derive(Debug, thiserror::Error)]
enum ModeObstacle {
    #[error("it contains something other than complete CRLs and certificates")]
    OtherContent,
    #[error("it has a second hard link")]
    HardLink,
    #[error("its ACL denies that user")]
    Acl,
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl ClosedCrl {
    /// Returns the CRL file of `server` if it is closed to the server's user, and jeton may write it.
    pub fn find(server: &VpnServer) -> Option<Self> {
        let path = server.crl_file().filter(|path| server.check_reach(path).is_ok())?;
        Self::at(path, ServerAccounts::of([server]))
    }

    pub(super) fn at(path: &Path, accounts: ServerAccounts) -> Option<Self> {
        (!accounts.can_read(path)).then(|| Self { path: path.to_owned(), accounts })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Fails if [`Self::make_readable`] would refuse the file. Changes nothing.
    pub fn check(&self) -> Result<(), Failure> {
        self.open().map(drop).map_err(|why| self.failure(&why))
    }

    /// Lets everyone read the file, and makes a running server load it again.
    pub fn make_readable(&self) -> Result<(), Failure> {
        self.change_mode().map_err(|why| self.failure(&why))
    }

    fn change_mode(&self) -> Result<(), ModeObstacle> {
        let file = self.open()?;
        let_everyone_read(&file)?;
        if !self.accounts.can_read(&self.path) {
            return Err(ModeObstacle::Acl);
        }
        // After a failed load, OpenVPN tries again only once the length or the second of the file
        // differs (`tls_ctx_reload_crl`).
        file.set_modified(file.metadata()?.modified()? - Duration::from_secs(1))?;
        Ok(file.sync_all()?)
    }

    fn open(&self) -> Result<File, ModeObstacle> {
        let file = root_files::open_without_foreign_links(&self.path)?;
        if file.metadata()?.nlink() != 1 {
            return Err(ModeObstacle::HardLink);
        }
        if !is_public(&input::opened(&file, input::LIST_MAX)?) {
            return Err(ModeObstacle::OtherContent);
        }
        Ok(file)
    }

    fn failure(&self, why: &ModeObstacle) -> Failure {
        let path = self.path.display();
        Failure::say(
            format!("the server's user cannot read {path}, and jeton cannot change that: {why}"),
            REPLACE_FILE,
        )
    }
}

const REPLACE_FILE: &str = "replace the file with a copy that contains only the CRL";

/// Returns the failure to write the CRL file at `path`, which has to stay closed.
pub(super) fn unwritable(path: &Path) -> Failure {
    let cause = format!(
        "the server's user cannot read {}, so the server would refuse every client if jeton \
         changed that file",
        path.display()
    );
    Failure::say(cause, REPLACE_FILE)
}

pub(super) fn let_everyone_read(file: &File) -> io::Result<()> {
    let mode = file.metadata()?.mode() & 0o777;
    file.set_permissions(Permissions::from_mode(mode | 0o444))
}

/// Returns `true` if `content` has a CRL, and nothing but CRLs, certificates and white space.
pub(super) fn is_public(content: &[u8]) -> bool {
    let is_blank = |gap: Option<&[u8]>| gap.is_some_and(|gap| gap.trim_ascii().is_empty());
    let mut has_crl = false;
    let mut end = 0;
    for section in pem::sections(content, PUBLIC_LABELS) {
        let Ok(section) = section else { return false };
        let is_crl = Crl::from_der(&section.der).is_ok();
        if !is_blank(content.get(end..section.range.start))
            || (!is_crl && Certificate::from_der(&section.der).is_err())
        {
            return false;
        }
        has_crl |= is_crl;
        end = section.range.end;
    }
    has_crl && is_blank(content.get(end..))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::enforce::tests::site::{Site, chmod, read, write};

    const KEY: &str = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";

    fn mode(path: &Path) -> u32 {
        path.metadata().unwrap().mode() & 0o7777
    }

    #[test]
    fn only_crls_and_certificates_are_public() {
        let site = Site::new();
        let pki = site.pki("pki");
        let (crl, ca) = (pki.crl(0, &[1]), read(&pki.path("ca.crt")));
        for (content, expected) in [
            (crl.clone(), true),
            (format!("\n{ca}\r\n{crl}{crl}\n"), true),
            (String::new(), false),
            (ca, false),
            (format!("{crl}{KEY}"), false),
            (format!("{KEY}{crl}"), false),
            (format!("{crl}password\n{crl}"), false),
            (format!("{crl}{}", KEY.replace("PRIVATE KEY", "CERTIFICATE")), false),
            (format!("{crl}-----BEGIN X509 CRL-----\nAAAA\n"), false),
        ] {
            assert_eq!(is_public(content.as_bytes()), expected, "{content}");
        }
    }

    #[test]
    fn opens_the_file_only_for_a_server_that_cannot_read_it() {
        let site = Site::new();
        let pki = site.pki("pki");
        let file = site.path("crl.pem");
        for (user, before, after) in [
            ("", 0o600, 0o600),
            ("user root", 0o600, 0o600),
            ("user daemon", 0o644, 0o644),
            ("user daemon", 0o600, 0o644),
            ("user unlisted-user", 0o440, 0o444),
        ] {
            write(&file, &pki.crl(0, &[]));
            chmod(&file, before);
            let written = file.metadata().unwrap().mtime();
            let server = site.server("server", &pki, &format!("crl-verify crl.pem\n{user}"));
            if let Some(closed) = ClosedCrl::find(&VpnServer::read(&server).unwrap()) {
                closed.check().unwrap();
                assert_eq!(mode(&file), before);
                closed.make_readable().unwrap();
            }
            assert_eq!(mode(&file), after, "{user}");
            assert_eq!(file.metadata().unwrap().mtime() == written, before == after, "{user}");
        }
    }

    #[test]
    fn leaves_a_file_closed_unless_every_guard_passes() {
        let add_key: fn(&Site) = |site| {
            let file = site.path("own/crl.pem");
            fs::write(&file, read(&file) + KEY).unwrap();
        };
        let link: fn(&Site) =
            |site| fs::hard_link(site.path("own/crl.pem"), site.path("second")).unwrap();
        for (named, change, refusal) in [
            ("own/crl.pem", add_key, Some("something other")),
            ("own/crl.pem", link, Some("hard link")),
            ("shared/file", |_| {}, Some("another user can change")),
            ("shared/dir/crl.pem", |_| {}, Some("another user can change")),
            ("trusted/file", |_| {}, None),
            ("trusted/dir/crl.pem", |_| {}, None),
        ] {
            let site = Site::new();
            let pki = site.pki("pki");
            let file = site.path("own/crl.pem");
            write(&file, &pki.crl(0, &[]));
            chmod(&file, 0o600);
            for (dir, mode) in [("shared", 0o777), ("trusted", 0o755)] {
                fs::create_dir(site.path(dir)).unwrap();
                chmod(&site.path(dir), mode);
                symlink("../own", site.path(dir).join("dir")).unwrap();
                symlink(&file, site.path(dir).join("file")).unwrap();
            }
            change(&site);

            let server = site.server("server", &pki, &format!("crl-verify {named}\nuser daemon"));
            let closed = ClosedCrl::find(&VpnServer::read(&server).unwrap()).unwrap();
            assert_eq!(closed.check().is_err(), refusal.is_some(), "{named}");
            let reason = closed.make_readable().err().map(|failure| failure.reason().to_owned());
            assert!(reason.unwrap_or_default().contains(refusal.unwrap_or_default()), "{named}");
            assert_eq!(mode(&file), if refusal.is_some() { 0o600 } else { 0o644 }, "{named}");
        }
    }
}
