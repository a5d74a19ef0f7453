//! Writes the shell commands that revoke certificates with easy-rsa and install the new CRL.
//!
//! Each command must be harmless if a step fails, and if it is pasted twice.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_core::profile::{PkiLayout, revoked_certificates};
use jeton_core::text::{hex, shell};
use memchr::memmem;
use serde::{Deserialize, Serialize};

use super::servers_of;
use crate::server::VpnServer;

/// Where the packages of Debian and Fedora put the program. Neither place is in `PATH`.
const PACKAGED: [&str; 2] = ["/usr/share/easy-rsa/easyrsa", "/usr/share/easy-rsa/3/easyrsa"];

/// The user and the group of a PKI that is not root's.
///
/// easy-rsa replaces the files that it changes. If root ran it there, the owner could no longer read
/// them, and root would run the owner's shell code in `vars`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct PkiOwner {
    user: u32,
    group: u32,
}

impl PkiOwner {
    /// Returns the owner of the index, which is the last user to have run easy-rsa; `None` for root.
    pub(crate) fn find(pki: &Path) -> Option<Self> {
        let index = PkiLayout::new(pki).index().metadata().ok()?;
        (index.uid() != 0).then(|| Self { user: index.uid(), group: index.gid() })
    }
}

/// Returns the words with which root runs `program` as the `owner` of a PKI.
fn as_owner(owner: Option<PkiOwner>, program: &str) -> String {
    let Some(PkiOwner { user, group }) = owner else { return program.to_owned() };
    format!("setpriv --reuid={user} --regid={group} --clear-groups {program}")
}

/// Returns the name of the server's certificate file, if `pki` has the same certificate under that
/// name. easy-rsa's commands take this name, which may differ from the common name.
pub(crate) fn issued_name(server: &VpnServer, pki: &Path) -> Option<String> {
    let file = server.cert.as_ref()?.value.file()?;
    let issued =
        input::bytes(&PkiLayout::new(pki).issued().join(file.file_name()?), input::KEY_MAX).ok()?;
    let is_same = input::bytes(file, input::KEY_MAX).is_ok_and(|own| own == issued);
    file.file_stem()?.to_str().filter(|_| is_same).map(str::to_owned)
}

/// Returns the advice to make a CRL of a `pki` in which the commands of easy-rsa 3 fail. OpenSSL and
/// easy-rsa 2 give a CRL 30 days, after which OpenVPN refuses every client.
pub fn make_crl_by_hand(pki: &Path) -> String {
    format!(
        "make a new CRL that is valid for years with the tools of the PKI in {} (set \
         `default_crl_days = 3650` in its OpenSSL configuration)",
        pki.display()
    )
}

/// Returns the advice to make a CRL of a `pki` that does not have the key of its CA.
pub fn make_crl_elsewhere(pki: &Path) -> String {
    format!(
        "make a new CRL that is valid for years on the machine with the CA's key, which is not in {}",
        pki.display()
    )
}

/// Returns the command that gives the CRL `new`, a word for the shell, to the server with the
/// configuration `server_file`. It works in any directory, and wherever jeton.toml is.
pub fn install_crl(server_file: &Path, new: &str) -> String {
    format!("jeton crl install {new} --openvpn {}", shell::path(server_file))
}

/// Returns the command that adds the CRL `new` to those in `file` without jeton. OpenSSL uses the
/// latest CRL of each CA. The `echo` runs only if the file does not end with a line feed.
fn append_crl(new: &str, file: &Path) -> String {
    let file = shell::path(file);
    format!("(test -z \"$(tail -c 1 {file})\" || echo; cat {new}) >> {file}")
}

/// Returns `true` if the canonical `file` is the one that easy-rsa writes the CRL of `pki` to.
fn is_crl_of(pki: Option<&Path>, file: &Path) -> bool {
    pki.and_then(|pki| PkiLayout::new(pki).crl().canonicalize().ok()).as_deref() == Some(file)
}

/// Where a new CRL has to go, so that a server uses it.
#[derive(Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum CrlDestination {
    /// The PKI's own `crl.pem`.
    PkiFile(PathBuf),
    OtherFile(PathBuf),
    /// The server reads no CRL file, or is not on this machine.
    Unknown,
}

impl CrlDestination {
    /// Returns the destinations for a CRL of `pki`, at those of the `servers` that may trust its CA.
    pub fn find(pki: Option<&Path>, servers: &[VpnServer]) -> BTreeSet<Self> {
        if servers.is_empty() {
            return [Self::Unknown].into();
        }
        let trusting = pki.map_or_else(|| servers.iter().collect(), |pki| servers_of(pki, servers));
        trusting.into_iter().filter_map(|server| Self::at(server, pki)).collect()
    }

    /// Returns `None` if the server's CRL file is missing.
    fn at(server: &VpnServer, pki: Option<&Path>) -> Option<Self> {
        let Some(file) = server.crl_file() else { return Some(Self::Unknown) };
        let file = file.canonicalize().ok()?;
        Some(if is_crl_of(pki, &file) { Self::PkiFile(file) } else { Self::OtherFile(file) })
    }
}

pub struct PkiCommands {
    /// `None` if the PKI is not on this machine.
    pki: Option<PathBuf>,
    owner: Option<PkiOwner>,
    /// The PKI, as a word for the shell after the first line.
    pki_word: String,
    /// How a call of easy-rsa begins.
    easy_rsa: String,
    /// Changes to the directory of easy-rsa. Without a PKI, it is a comment.
    enter: String,
    /// The lines that revoke. Each runs even if the one before it has failed, because a second paste
    /// finds a certificate revoked already, and easy-rsa 3.0.6 exits with 2 after a revocation.
    revocations: Vec<String>,
    /// The commands that must succeed before a CRL is made.
    checks: Vec<String>,
}

impl PkiCommands {
    pub fn new(pki: Option<PathBuf>) -> Self {
        let owner = pki.as_deref().and_then(PkiOwner::find);
        Self::with_owner(pki, owner)
    }

    pub(crate) fn with_owner(pki: Option<PathBuf>, owner: Option<PkiOwner>) -> Self {
        let mut enter =
            "# in the directory of easy-rsa, which jeton has not found near the server".to_owned();
        let mut pki_word = "pki".to_owned();
        let mut easy_rsa = "./easyrsa".to_owned();

        if let Some(pki) = &pki {
            let dir = durable::parent(pki);
            enter = format!("cd {}", shell::path(dir));
            if !dir.join("easyrsa").is_file() {
                let packaged = PACKAGED.into_iter().find(|path| Path::new(path).is_file());
                packaged.unwrap_or("easyrsa").clone_into(&mut easy_rsa);
            }
            easy_rsa = as_owner(owner, &easy_rsa);
            if !pki.ends_with("pki") {
                pki_word = shell::path(pki);
                easy_rsa = format!("EASYRSA_PKI={pki_word} {easy_rsa}");
            }
        }
        // A question would take the next pasted line for its answer.
        let easy_rsa = format!("EASYRSA_BATCH=1 {easy_rsa}");
        Self { pki, owner, pki_word, easy_rsa, enter, revocations: Vec::new(), checks: Vec::new() }
    }

    /// Returns `true` if the PKI has revoked the certificate with the hexadecimal `serial`.
    pub fn has_revoked(&self, serial: &str) -> bool {
        let Some(pki) = &self.pki else { return false };
        let index = input::text(&PkiLayout::new(pki).index(), input::INDEX_MAX).unwrap_or_default();
        revoked_certificates(&index).iter().any(|entry| hex::upper(&entry.serial) == serial)
    }

    pub fn revoke(&mut self, name: &str) {
        self.revocations.push(format!("{} revoke {}", self.easy_rsa, shell::word(name)));
    }

    /// Revokes a certificate of which the PKI has no record. No CRL is made unless the index then
    /// lists its hexadecimal `serial` as revoked.
    pub fn revoke_file(&mut self, certificate: &Path, serial: &str) {
        let copy = match self.owner {
            Some(PkiOwner { user, group }) => format!("install -m 644 -o {user} -g {group}"),
            None => "cp".to_owned(),
        };
        let pki = &self.pki_word;
        self.checks.push(format!("cut -f 1,4 {pki}/index.txt | grep -qx 'R.{serial}'"));
        self.revocations.push(format!("{copy} {} {pki}/issued/", shell::path(certificate)));
        self.revoke(&certificate.file_stem().unwrap_or_default().to_string_lossy());
    }

    /// Returns easy-rsa, if it is beside the PKI or installed from a package.
    pub(crate) fn program(&self) -> Option<PathBuf> {
        let beside = self.pki.iter().map(|pki| pki.with_file_name("easyrsa"));
        beside.chain(PACKAGED.map(PathBuf::from)).find(|program| program.is_file())
    }

    /// Returns `true` if `easyrsa renew` exists, and puts the old files back when it fails. In 3.0.6
    /// to 3.0.9, a failure leaves the PKI without the certificate and its key. The function is a
    /// better sign than the version, which a clone of easy-rsa's repository does not have.
    pub(crate) fn can_renew(&self) -> bool {
        let script =
            self.program().map(|file| input::regular_or_linked(&file, input::SETTINGS_MAX));
        matches!(script, Some(Ok(text)) if memmem::find(&text, b"renew_restore_move()").is_some())
    }

    /// Returns the command that changes to the directory of easy-rsa.
    pub fn enter(&self) -> String {
        self.enter.clone()
    }

    pub fn call(&self) -> &str {
        &self.easy_rsa
    }

    /// Returns the start of a single line that runs easy-rsa from any directory.
    pub fn call_from_anywhere(&self) -> String {
        if self.pki.is_none() {
            return format!("cd EASY_RSA_DIRECTORY && {}", self.easy_rsa);
        }
        format!("{} && {}", self.enter(), self.easy_rsa)
    }

    pub(crate) fn make_crl(&self) -> String {
        format!("{} --days=3650 gen-crl", self.easy_rsa)
    }

    /// Returns the file to which easy-rsa writes its CRL, as a word for the shell.
    pub(crate) fn new_crl(&self) -> String {
        format!("{}/crl.pem", self.pki_word)
    }

    /// Returns all lines, the last of which give the new CRL to `servers`. They do not call jeton,
    /// which may be gone, and append to a server's file so that jeton's CRL stays.
    ///
    /// The shell reads all lines in the braces before it runs one, so that the question for a
    /// passphrase cannot swallow the next line. An interactive zsh knows no comments, so each
    /// comment stands outside the braces, and has no apostrophe.
    pub fn finish(&self, servers: &[VpnServer]) -> Vec<String> {
        let new = self.new_crl();
        let mut chain = self.checks.clone();
        chain.push(self.make_crl());
        let mut comment = None;
        for destination in CrlDestination::find(self.pki.as_deref(), servers) {
            match destination {
                CrlDestination::PkiFile(_) => chain.push(format!("chmod 644 {new}")),
                CrlDestination::OtherFile(file) => chain.push(append_crl(&new, &file)),
                CrlDestination::Unknown => {
                    comment = Some(format!(
                        "# then name a copy of {new} in crl-verify of the server, and restart it"
                    ));
                }
            }
        }

        let mut lines = match self.pki {
            Some(_) => vec![format!("{} && {{", self.enter)],
            None => vec![self.enter(), "{".to_owned()],
        };
        lines.extend_from_slice(&self.revocations);
        lines.extend(chain.join(" &&\n").lines().map(str::to_owned));
        lines.push("}".to_owned());
        lines.extend(comment);
        lines
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn appends_a_crl_without_a_blank_line() {
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("the crl");
        fs::write(temp.path().join("new"), "new\n").unwrap();
        for (old, expected) in [("", "new\n"), ("old", "old\nnew\n"), ("old\n", "old\nnew\n")] {
            fs::write(&file, old).unwrap();
            let mut shell = std::process::Command::new("sh");
            shell.current_dir(temp.path()).args(["-c", &append_crl("new", &file)]);
            assert!(shell.status().unwrap().success());
            assert_eq!(fs::read_to_string(&file).unwrap(), expected);
        }
    }

    #[test]
    fn changes_a_pki_only_as_its_owner() {
        let temp = tempfile::tempdir().unwrap();
        fs::write(temp.path().join("easyrsa"), "").unwrap();
        let owner = PkiOwner { user: 1000, group: 50 };
        for (owner, copy, call) in [
            (None, "cp", "./easyrsa"),
            (
                Some(owner),
                "install -m 644 -o 1000 -g 50",
                "setpriv --reuid=1000 --regid=50 --clear-groups ./easyrsa",
            ),
        ] {
            let mut commands = PkiCommands::with_owner(Some(temp.path().join("pki")), owner);
            commands.revoke_file(Path::new("/ca.crt"), "0A");
            let expected = [
                format!("{copy} /ca.crt pki/issued/"),
                format!("EASYRSA_BATCH=1 {call} revoke ca"),
                "cut -f 1,4 pki/index.txt | grep -qx 'R.0A' &&".to_owned(),
                format!("EASYRSA_BATCH=1 {call} --days=3650 gen-crl"),
            ];
            assert_eq!(commands.finish(&[])[1..5], expected);
        }
    }

    #[test]
    fn takes_the_owner_of_the_index_unless_that_is_root() {
        let temp = tempfile::tempdir().unwrap();
        let index = temp.path().join("index.txt");
        std::os::unix::fs::symlink("/etc/passwd", &index).unwrap();
        assert_eq!(PkiOwner::find(temp.path()), None);

        fs::remove_file(&index).unwrap();
        fs::write(&index, "").unwrap();
        if rustix::process::geteuid().is_root() {
            std::os::unix::fs::chown(&index, Some(4711), Some(4712)).unwrap();
        }
        let data = index.metadata().unwrap();
        let expected = PkiOwner { user: data.uid(), group: data.gid() };
        assert_eq!(PkiCommands::new(Some(temp.path().into())).owner, Some(expected));
    }
}
