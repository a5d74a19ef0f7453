use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::time::{Duration, UNIX_EPOCH};

use jeton_core::x509::params::generate_key;
use rcgen::{CertificateParams, Issuer, KeyPair};
use tempfile::TempDir;

use super::reader::{PkiPlaces, PkiReader};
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
        let root_key = generate_key().unwrap();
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
    let other_key = generate_key().unwrap();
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

/// Returns an index with these entries, such as `V01 R02`.
fn index(entries: &str) -> String {
    let line = |entry: &str| {
        let (status, serial) = entry.split_at(1);
        let revoked_at = if status == "R" { "260101000000Z" } else { "" };
        format!("{status}\t20990101000000Z\t{revoked_at}\t{serial}\tunknown\t/CN=mira\n")
    };
    entries.split_whitespace().map(line).collect()
}

impl Machine {
    /// Adds a PKI with these entries, which issued its last certificate at the time `issued_at`.
    fn add_copy(&self, name: &str, ca: &str, entries: &str, issued_at: u64) -> PathBuf {
        let place = format!("etc/server/{name}/pki");
        let pki = self.add_pki(&place, ca);
        self.write(&format!("{place}/index.txt"), &index(entries));
        let serial = fs::File::create(pki.join("serial")).unwrap();
        serial.set_modified(UNIX_EPOCH + Duration::from_secs(issued_at)).unwrap();
        pki
    }

    fn places(&self, dirs: &[PathBuf]) -> PkiPlaces {
        self.write("etc/server/server.conf", "tls-server\nca ca.crt\n");
        PkiPlaces { dirs: dirs.to_vec(), servers: vec![self.path("etc/server/server.conf")] }
    }
}

#[test]
fn takes_the_copy_of_a_pki_that_is_in_use() {
    for (why, first, second, expected) in [
        ("equal copies", "V01", "V01", &[0][..]),
        ("the second has issued more", "V01", "V01 V02", &[1]),
        ("the first has issued more", "V01 V02", "V01", &[0]),
        ("the second has revoked more", "V01", "R01", &[1]),
        ("the first has revoked more", "R01", "V01", &[0]),
        ("both have issued", "V01 V02", "V01 V03", &[1, 0]),
        ("each lacks a change of the other", "R01", "V01 V02", &[1, 0]),
        ("the second is damaged", "V01", "V01 X02", &[1, 0]),
    ] {
        let machine = Machine::new();
        let pkis = [
            machine.add_copy("EasyRSA-3.0.8", &machine.root, first, 1),
            machine.add_copy("EasyRSA-3.1.7", &machine.root, second, 2),
        ];
        let expected: Vec<_> = expected.iter().map(|at| pkis[*at].clone()).collect();
        assert_eq!(machine.places(&[]).find_all(), expected, "{why}");
        assert_eq!(machine.find("ca ca.crt").as_ref(), expected.first(), "{why}");
    }
}

#[test]
fn takes_no_pki_of_another_trusted_ca_for_a_copy() {
    let machine = Machine::new();
    let other = self_signed(&generate_key().unwrap());
    machine.write("etc/server/ca.crt", &format!("{}{other}", machine.root));
    let pki = machine.add_copy("a", &machine.root, "V01", 1);
    machine.add_copy("b", &other, "V01 V02", 2);
    assert_eq!(machine.find("ca ca.crt"), Some(pki));
}

#[test]
fn reads_a_certificate_once_for_each_ca_and_state() {
    let machine = Machine::new();
    let other = self_signed(&generate_key().unwrap());
    let dirs = [
        machine.add_copy("a", &machine.root, "V01 V02", 1),
        machine.add_copy("b", &machine.root, "V01 R02 V03", 2),
        machine.add_copy("c", &other, "V01", 3),
    ];
    let indexes = PkiReader::default().read(&machine.places(&dirs));
    assert_eq!(indexes.iter().map(|index| index.clients.len()).collect::<Vec<_>>(), [2, 2, 1]);
}

#[test]
fn notes_whether_the_key_of_a_certificate_has_a_passphrase() {
    for (label, expected) in [("ENCRYPTED PRIVATE KEY", true), ("PRIVATE KEY", false)] {
        let machine = Machine::new();
        machine.add_copy("a", &machine.root, "V01", 1);
        let key = format!("-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n");
        machine.write("etc/server/a/pki/private/mira.key", &key);
        let indexes = PkiReader::default().read(&machine.places(&[]));
        assert_eq!(indexes[0].clients[0].older.has_passphrase, expected, "{label}");
    }
}

#[test]
fn notices_that_the_administrator_goes_on_with_another_copy() {
    let machine = Machine::new();
    let first = machine.add_copy("a", &machine.root, "V01", 1);
    machine.add_copy("b", &machine.root, "V01", 1);
    let places = machine.places(&[]);
    let mut reader = PkiReader::default();
    assert_eq!(reader.read(&places)[0].dir, first);

    let second = machine.add_copy("b", &machine.root, "V01 V02", 2);
    assert_eq!(reader.read(&places)[0].dir, second);
}

impl Machine {
    /// Signs a certificate as `openssl x509` does, which adds no line to the index.
    fn sign_unlisted(&self, file: &str, serial: u8, key: &KeyPair) {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(rcgen::DnType::CommonName, format!("u{serial}"));
        params.serial_number = Some(vec![serial].into());
        let issuer = Issuer::new(CertificateParams::default(), key);
        self.write(file, &params.signed_by(&generate_key().unwrap(), &issuer).unwrap().pem());
    }

    /// Returns a new server whose own certificate, number 1, is in no index.
    fn without_clients() -> Self {
        let mut machine = Self::new();
        let mut params = CertificateParams::default();
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        machine.root = params.self_signed(&machine.root_key).unwrap().pem();
        machine.write("etc/server/ca.crt", &machine.root);
        machine.add_pki("etc/server/pki", &machine.root);
        machine.sign_unlisted("etc/server/own.crt", 1, &machine.root_key);
        machine.write("etc/server/pki/ca.srl", "01\n");
        machine.find("ca ca.crt\ncert own.crt").unwrap();
        machine
    }

    /// Returns the number of unlisted certificates, and whether there may be more.
    fn unlisted(&self) -> (usize, bool) {
        let servers = vec![self.path("etc/server/server.conf")];
        let read = PkiReader::default().read(&PkiPlaces { servers, dirs: Vec::new() });
        (read[0].unindexed.len(), read[0].bypassed_by.is_some())
    }
}

#[test]
fn doubts_an_index_if_a_client_certificate_was_signed_without_it() {
    for (file, is_bypassed) in [
        ("pki/issued/otto.crt", false),
        ("pki/02.pem", false),
        ("pki/otto.crt", true),
        ("pki/otto/client.crt", true),
        ("clients/otto/otto.ovpn", true),
    ] {
        let machine = Machine::without_clients();
        machine.sign_unlisted(&format!("etc/server/{file}"), 2, &machine.root_key);
        assert_eq!(machine.unlisted(), (1, is_bypassed), "{file}");
    }
}

#[test]
fn does_not_doubt_the_index_of_a_new_server_until_its_ca_signs_again() {
    let machine = Machine::without_clients();
    machine.sign_unlisted("etc/server/of-the-former-ca.crt", 2, &generate_key().unwrap());
    assert_eq!(machine.unlisted(), (0, false));
    machine.write("etc/server/pki/ca.srl", "02\n");
    assert_eq!(machine.unlisted(), (0, true));
}

#[test]
fn tells_whether_a_certificate_was_revoked_before_its_line_was_removed() {
    let machine = Machine::without_clients();
    let places =
        PkiPlaces { servers: vec![machine.path("etc/server/server.conf")], dirs: Vec::new() };
    for (file, was_revoked) in
        [("certs_by_serial/02.pem", false), ("revoked/certs_by_serial/02.crt", true)]
    {
        machine.sign_unlisted(&format!("etc/server/pki/{file}"), 2, &machine.root_key);
        let read = PkiReader::default().read(&places);
        let [only] = &read[0].unindexed[..] else { panic!("{read:?}") };
        assert_eq!(only.was_revoked(), was_revoked, "{file}");
    }
}
