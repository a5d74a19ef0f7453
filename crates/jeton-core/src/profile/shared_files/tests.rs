//! Both sources read the shared files once, and notice every change.

use std::time::Duration;
use std::{fs, thread};

use tempfile::TempDir;

use super::*;
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::file_version::FileStamp;
use crate::profile::certificate::Certificate;
use crate::profile::{EasyRsa, EasyRsaFiles, IssuedProfiles, ProfileSource};

/// 2027-01-01, when all certificates of the fixtures are valid.
const NOW: UnixSeconds = UnixSeconds::new(1_798_761_600);

const TEMPLATE: &str = "client\nremote old 1\ndev tun\n";

fn fixture(name: &str) -> String {
    fs::read_to_string(Path::new("../../tests/data").join(name)).unwrap()
}

/// Returns the configuration of a server without a CA, which accepts alice.
fn pinning_config(certificate: &str) -> String {
    let alice = Certificate::first_in(&fixture("pki/issued/alice.crt"), Path::new("")).unwrap();
    format!(
        "server 10.8.0.0 255.255.255.0\npeer-fingerprint {}\n<cert>\n{}</cert>\n",
        alice.fingerprint,
        fixture(certificate)
    )
}

/// Returns a TLS key that differs from `key` in its first character.
fn another_key(key: &str) -> String {
    let (head, body) = key.split_once("-----\n").unwrap();
    format!("{head}-----\n{}{}", u8::from(body.starts_with('0')), &body[1..])
}

fn tls_key(kind: TlsKeyKind) -> String {
    let suffix = if kind == TlsKeyKind::CryptV2Server { "-v2-server" } else { "" };
    fixture(&format!("unsafe-test-tls-crypt{suffix}.key"))
}

struct ServerDirectory {
    dir: TempDir,
    shared: SharedFiles,
}

impl ServerDirectory {
    fn new(kind: TlsKeyKind) -> Self {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("ca.crt", fixture("pki/ca.crt")),
            ("index.txt", fixture("pki/index.txt")),
            ("issued/alice.crt", fixture("pki/issued/alice.crt")),
            ("private/alice.key", fixture("unsafe-test-alice.key")),
            ("server.conf", pinning_config("pki/issued/server.crt")),
            ("tls.key", tls_key(kind)),
            ("template", TEMPLATE.to_owned()),
        ] {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let tls_key = Some(TlsKeyFile { kind, path: dir.path().join("tls.key") });
        Self { shared: SharedFiles { template: dir.path().join("template"), tls_key }, dir }
    }

    /// Waits until the file that was written last is old enough to be cached.
    fn wait_until_stable(&self) {
        while !FileStamp::new(&self.shared.template).is_stable_at(SystemClock.now()) {
            thread::sleep(Duration::from_millis(50));
        }
    }

    fn pki(&self, fingerprints: Option<&str>) -> EasyRsa {
        let pki = self.dir.path().to_owned();
        let fingerprints = fingerprints.map(|name| pki.join(name));
        EasyRsa::open(EasyRsaFiles { pki, shared: self.shared.clone(), fingerprints }).unwrap()
    }

    /// Opens a source that issues certificates, a PKI, and a PKI without a CA.
    fn sources(&self) -> [Box<dyn ProfileSource>; 3] {
        let ca = self.dir.path().join("ca.crt");
        let issued = IssuedProfiles::open(self.shared.clone(), ca, 3_600, Passwords::Asked);
        [
            Box::new(issued.unwrap()),
            Box::new(self.pki(None)),
            Box::new(self.pki(Some("server.conf"))),
        ]
    }
}

fn load_alice(source: &dyn ProfileSource) -> Option<Profile> {
    source.load(&UserName::new("alice").unwrap(), ProfileKind::UserLocked, NOW).ok()
}

#[test]
fn users_share_what_was_read_but_not_the_time_or_the_settings() {
    let server = ServerDirectory::new(TlsKeyKind::CryptV2Server);
    server.wait_until_stable();
    let (other, kind) = (UserName::new("other").unwrap(), ProfileKind::ServerLocked);
    for (source, has_ca) in server.sources().iter().zip([true, true, false]) {
        let first = load_alice(source.as_ref()).unwrap().server_key.unwrap();
        let second = source.load(&other, kind, NOW).unwrap();
        let expired = source.load(&other, kind, second.not_after.unwrap_or(NOW));
        assert_eq!(matches!(expired, Err(ProfileError::AuthorityExpired { .. })), has_ca);
        assert!(Arc::ptr_eq(&first, &second.server_key.unwrap()));
        assert!(!format!("{source:?}").contains("remote old"));
    }

    let pki = server.pki(None);
    assert!(load_alice(&pki).unwrap().text().contains("auth-user-pass"));
    let pki = pki.with_passwords(Passwords::None);
    assert!(!load_alice(&pki).unwrap().text().contains("auth-user-pass"));
}

#[test]
fn a_changed_file_takes_effect_at_the_next_load() {
    use TlsKeyKind::{Crypt, CryptV2Server};
    // The last column has a letter for each source: unchanged, changed, or refused.
    let changes = [
        (Crypt, "template", TEMPLATE.replace("old", "new"), "ccc"),
        (Crypt, "template", format!("{TEMPLATE}<ca>\n"), "rrr"),
        (Crypt, "tls.key", another_key(&tls_key(Crypt)), "ccc"),
        (CryptV2Server, "tls.key", another_key(&tls_key(CryptV2Server)), "ccc"),
        (Crypt, "tls.key", String::new(), "rrr"),
        (Crypt, "ca.crt", fixture("pki/ca.crt").repeat(2), "ccu"),
        (Crypt, "ca.crt", fixture("pki/issued/server.crt"), "rcu"),
        (Crypt, "server.conf", pinning_config("pki/issued/bob.crt"), "uuc"),
        (Crypt, "index.txt", String::new(), "uru"),
        (Crypt, "private/alice.key", String::new(), "urr"),
    ];
    let servers = changes.each_ref().map(|(kind, ..)| ServerDirectory::new(*kind));
    for (server, (_, file, text, expected)) in servers.iter().zip(changes) {
        server.wait_until_stable();
        let sources = server.sources();
        let profiles = sources.each_ref().map(|source| load_alice(source.as_ref()).unwrap());
        fs::write(server.dir.path().join(file), text).unwrap();

        let mut seen = String::new();
        for (source, old) in sources.iter().zip(profiles) {
            let Some(new) = load_alice(source.as_ref()) else {
                seen.push('r');
                continue;
            };
            let is_same = new.text() == old.text() && new.server_key == old.server_key;
            assert_eq!(new.shared_and_own() == old.shared_and_own(), is_same, "{file}");
            seen.push(if is_same { 'u' } else { 'c' });
        }
        assert_eq!(seen, expected, "{file}");
    }
}

#[test]
fn the_equality_of_profiles_ignores_their_origin() {
    let server = ServerDirectory::new(TlsKeyKind::Crypt);
    let profile = load_alice(&server.pki(None)).unwrap();
    assert!(profile.shared_and_own().is_some());
    assert_eq!(Profile { origin: None, ..profile.clone() }, profile);
    assert_ne!(Profile { not_after: None, ..profile.clone() }, profile);
}

#[test]
fn only_profiles_with_a_certificate_contain_intermediate_cas() {
    let server = ServerDirectory::new(TlsKeyKind::Crypt);
    let chain = fixture("pki/issued/server.crt") + &fixture("pki/ca.crt");
    fs::write(server.dir.path().join("ca.crt"), chain).unwrap();
    let [issued, ..] = server.sources();
    for kind in ProfileKind::ALL {
        let profile = issued.load(&UserName::new("alice").unwrap(), kind, NOW).unwrap();
        assert_eq!(profile.text().contains("<extra-certs>"), kind != ProfileKind::ServerLocked);
    }
}

/// The template's TLS key is in every profile, so the gate cannot refuse a single device.
#[test]
fn downloads_have_no_keys_of_their_own_if_the_template_has_one() {
    let template = tempfile::NamedTempFile::new().unwrap();
    let path = "../../tests/data/unsafe-test-tls-crypt-v2-server.key".into();
    let tls_key = Some(TlsKeyFile { kind: TlsKeyKind::CryptV2Server, path });
    let files = SharedFiles { template: template.path().to_owned(), tls_key };
    let key = fs::read_to_string("../../tests/data/unsafe-test-tls-crypt.key").unwrap();
    for (block, has_own) in [("", true), (&format!("<tls-crypt>\n{key}</tls-crypt>\n"), false)] {
        fs::write(&template, format!("client\nremote h 1\ndev tun\n{block}")).unwrap();
        assert_eq!(files.has_download_keys(), has_own);
    }
}
