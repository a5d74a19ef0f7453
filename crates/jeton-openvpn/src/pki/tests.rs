use std::os::unix::fs::{PermissionsExt as _, symlink};

use rcgen::{CertificateParams, Issuer, KeyPair};
use tempfile::TempDir;

use super::*;

/// A machine whose server is in `etc/server`, and trusts `root`.
struct Machine {
    dir: TempDir,
    root: String,
    root_key: KeyPair,
}

fn self_signed(key: &KeyPair) -> String {
    CertificateParams::default().self_signed(key).unwrap().pem()
}

impl Machine {
    fn new() -> Self {
        let root_key = KeyPair::generate().unwrap();
        let root = self_signed(&root_key);
        let machine = Self { dir: tempfile::tempdir().unwrap(), root, root_key };
        machine.write("etc/server/ca.crt", &machine.root);
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().canonicalize().unwrap().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    fn add_pki(&self, place: &str, ca: &str) -> PathBuf {
        self.write(&format!("{place}/ca.crt"), ca);
        self.write(&format!("{place}/index.txt"), "");
        self.path(place)
    }

    fn find(&self, lines: &str) -> Option<PathBuf> {
        self.write("etc/server/server.conf", &format!("tls-server\n{lines}\n"));
        find(&VpnServer::read(&self.path("etc/server/server.conf")).unwrap())
    }
}

#[test]
fn finds_the_pki_wherever_installers_and_tutorials_put_it() {
    let places = "easy-rsa/pki pki easy-rsa/easyrsa3/pki easyrsa3/pki easy-rsa/3/pki easy-rsa/keys \
                  keys EasyRSA-3.1.7/pki staff";
    for dir in ["etc/server", "etc"] {
        for place in places.split(' ') {
            let machine = Machine::new();
            let pki = machine.add_pki(&format!("{dir}/{place}"), &machine.root);
            assert_eq!(machine.find("ca ca.crt"), Some(pki));
        }
    }
}

#[test]
fn follows_the_files_that_the_server_names() {
    let machine = Machine::new();
    let pki = machine.add_pki("srv/far", &machine.root);
    assert_eq!(machine.find("ca ca.crt"), None);

    symlink(pki.join("ca.crt"), machine.path("etc/server/link.crt")).unwrap();
    for line in ["ca @/ca.crt", "ca link.crt", "cert @/issued/a.crt", "crl-verify @/crl/a.pem"] {
        let line = line.replace('@', pki.to_str().unwrap());
        assert_eq!(machine.find(&format!("ca ca.crt\n{line}")).as_ref(), Some(&pki), "{line}");
    }
}

#[test]
fn reads_the_servers_ca_in_each_form() {
    let machine = Machine::new();
    let pki = machine.add_pki("etc/pki", &machine.root);
    machine.write("etc/server/trusted/0a1b2c3d.0", &machine.root);
    for lines in ["capath trusted", "pkcs12 all.p12", &format!("<ca>\n{}</ca>", machine.root)] {
        assert_eq!(machine.find(lines).as_ref(), Some(&pki), "{lines}");
    }
    assert_eq!(machine.find("ca missing.crt"), None);
}

#[test]
fn accepts_a_renewed_or_subordinate_ca_but_no_other_of_the_same_name() {
    let machine = Machine::new();
    let other_key = KeyPair::generate().unwrap();
    let issuer = Issuer::new(CertificateParams::default(), &machine.root_key);
    let subordinate = CertificateParams::default().signed_by(&other_key, &issuer).unwrap().pem();
    for (what, ca, is_found) in [
        ("renewed", self_signed(&machine.root_key), true),
        ("subordinate", subordinate, true),
        ("foreign", self_signed(&other_key), false),
    ] {
        machine.add_pki("etc/pki", &ca);
        assert_eq!(machine.find("ca ca.crt").is_some(), is_found, "{what}");
    }
}

#[test]
fn prefers_easy_rsa_3_to_the_directory_from_which_it_was_migrated() {
    let machine = Machine::new();
    machine.add_pki("etc/server/keys", &machine.root);
    let pki = machine.add_pki("etc/pki", &machine.root);
    machine.write("etc/pki/issued/alice.crt", "");
    assert_eq!(machine.find("ca keys/ca.crt"), Some(pki));
}

#[test]
fn ignores_a_pki_that_any_user_could_have_put_there() {
    let machine = Machine::new();
    machine.add_pki("etc", &machine.root);
    machine.add_pki("etc/pki", &machine.root);
    fs::set_permissions(machine.path("etc"), fs::Permissions::from_mode(0o1777)).unwrap();
    assert_eq!(machine.find("ca ca.crt"), None);
}

#[test]
fn finds_the_cas_key_under_the_names_that_tools_give_it() {
    for (certificate, key) in [
        ("ca.crt", "private/ca.key"),
        ("cacert.pem", "private/cakey.pem"),
        ("ca-cert.pem", "ca-key.pem"),
        ("Office.crt", "Office.pem"),
    ] {
        let machine = Machine::new();
        machine.write(certificate, &machine.root);
        assert_eq!(ca_key_file(&machine.path(certificate)), None);
        machine.write(key, &machine.root_key.serialize_pem());
        assert_eq!(ca_key_file(&machine.path(certificate)), Some(machine.path(key)));
    }
}
