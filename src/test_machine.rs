//! A machine in a temporary directory, on which any user can test root's steps.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::keyring::encode_any_private;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_redeem::ca::{CertificateAuthority, NewAuthority};
use jeton_service::node::config::{Config, Environment};
use tempfile::TempDir;

use crate::host::layout::Layout;
use crate::init::demo;
use crate::init::staging::Staging;

pub(crate) const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
pub(crate) const DAY_S: u64 = 86_400;

/// `[profiles]` with jeton's CA in `node/ca`.
pub(crate) const ISSUE: &str = "[profiles]\nsource = 'issue'\nca_cert = 'ca/ca.crt'\n\
                                ca_key = 'ca/ca.key'\ntemplate = '@/vpn/client-template.txt'\n";

/// `[profiles]` with the PKI of [`Machine::with_server`].
pub(crate) const EASY_RSA: &str = "[profiles]\nsource = 'easy-rsa'\npki = '@/vpn/pki'\n\
                                   template = '@/vpn/client-template.txt'\n";

pub(crate) const OPENVPN: &str = "[openvpn]\nconfig = ['@/vpn/server.conf']\n";

/// A directory that all users can enter. In the texts of its files, `@/` stands for its path.
pub(crate) struct Machine {
    root: PathBuf,
    _dir: TempDir,
}

impl Machine {
    pub(crate) fn new() -> Self {
        // A grant would open the directories above it, so it must not be in a home directory.
        let dir = tempfile::tempdir_in("/tmp").unwrap();
        let machine = Self { root: dir.path().canonicalize().unwrap(), _dir: dir };
        machine.chmod("", 0o755);
        machine
    }

    /// Returns a machine with the server of the demo in `vpn`. Its PKI has alice, bob, and carol,
    /// who is revoked.
    pub(crate) fn with_server() -> Self {
        let machine = Self::new();
        let staging = Staging::begin(&Layout::in_one(&machine.root), &["vpn"]).unwrap();
        demo::pki::write(&staging, "vpn/pki", SystemClock.now()).unwrap();
        demo::openvpn::write(&staging, "vpn").unwrap();
        staging.publish(&["vpn"]).unwrap();
        machine
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name).components().collect()
    }

    fn expand(&self, text: &str) -> String {
        text.replace("@/", &format!("{}/", self.root.display()))
    }

    /// Creates a directory with the mode 0755, and the missing ones above it.
    pub(crate) fn create_dir(&self, name: &str) {
        if !self.path(name).exists() {
            self.create_dir(Path::new(name).parent().unwrap().to_str().unwrap());
            fs::create_dir(self.path(name)).unwrap();
            self.chmod(name, 0o755);
        }
    }

    /// Writes a file with the mode 0644, and returns its path.
    pub(crate) fn write(&self, name: &str, text: &str) -> PathBuf {
        self.create_dir(Path::new(name).parent().unwrap().to_str().unwrap());
        fs::write(self.path(name), self.expand(text)).unwrap();
        self.chmod(name, 0o644);
        self.path(name)
    }

    pub(crate) fn append(&self, name: &str, lines: &str) {
        self.write(name, &format!("{}{lines}\n", self.read(name)));
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(crate) fn remove(&self, name: &str) {
        fs::remove_file(self.path(name)).or_else(|_| fs::remove_dir_all(self.path(name))).unwrap();
    }

    pub(crate) fn link(&self, name: &str, target: &str) {
        std::os::unix::fs::symlink(target, self.path(name)).unwrap();
    }

    pub(crate) fn chmod(&self, name: &str, mode: u32) {
        fs::set_permissions(self.path(name), Permissions::from_mode(mode)).unwrap();
    }

    pub(crate) fn mode(&self, name: &str) -> u32 {
        self.path(name).metadata().unwrap().mode() & 0o7777
    }

    /// Returns the configuration that `node/jeton.toml` would have with `text`.
    #[track_caller]
    pub(crate) fn config(&self, text: &str) -> Config {
        let file = self.path("node/jeton.toml");
        let (config, faults) = Config::parse(&self.expand(text), &Environment::default(), &file);
        assert_eq!(faults, [], "{text}");
        config
    }

    /// Writes `ca.crt` and `ca.key` into `dir`, and opens that CA.
    pub(crate) fn write_ca(&self, dir: &str, new: &NewAuthority) -> CertificateAuthority {
        let certificate = self.write(&format!("{dir}/ca.crt"), &new.certificates);
        let key =
            self.write(&format!("{dir}/ca.key"), &encode_any_private(&new.key, None).unwrap());
        self.chmod(&format!("{dir}/ca.key"), 0o600);
        CertificateAuthority::read(&certificate, &key, None, NOW).unwrap()
    }

    /// Creates a root CA in `dir` that is valid from [`NOW`] for `days`.
    pub(crate) fn root_ca(&self, dir: &str, days: u64) -> CertificateAuthority {
        self.write_ca(dir, &NewAuthority::root(dir, NOW, NOW.plus(days * DAY_S)).unwrap())
    }
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in:\n{text}");
}
