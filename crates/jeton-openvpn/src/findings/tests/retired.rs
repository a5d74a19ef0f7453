//! Which CAs are under a root that no server trusts.

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, CertificateKey, PkiSerial};

use super::Site;
use super::pki::{TestCert, VALID, ca_params};
use super::server_trust::{add_pki, trust};
use crate::server::Restart;

/// The expiry of the certificate 01 in the old index: 2099-01-01.
const EXPIRY: UnixSeconds = UnixSeconds::new(4_070_908_800);

fn add_old_pki(site: &Site, dir: &str, ca: &TestCert) {
    add_pki(site, dir, ca);
    site.write(&format!("{dir}/index.txt"), "V\t20990101000000Z\t\t01\tunknown\t/CN=olga\n");
}

fn first_serial() -> PkiSerial {
    PkiSerial::from_bytes(&[1]).unwrap()
}

#[test]
fn the_index_of_a_pki_counts_once_no_server_has_loaded_its_root() {
    type Change = fn(&mut Site, &TestCert);
    let cases: [(&str, Change, bool); 8] = [
        ("no server has the root", |_, _| (), true),
        ("the server has it", |site, old| site.append("ca.crt", &old.pem), false),
        ("the server's file is empty", |site, _| site.write("ca.crt", ""), false),
        (
            "the server is not restarted",
            |site, _| {
                site.observe(|it| it.restart = Some(Restart::Pending(["ca".to_owned()].into())));
            },
            false,
        ),
        (
            "a second server has it",
            |site, old| {
                site.write("both.crt", &format!("{}{}", site.ca.pem, old.pem));
                site.write("tcp.conf", &site.read("server.conf").replace("ca.crt", "both.crt"));
                site.servers.push(site.path("tcp.conf"));
            },
            false,
        ),
        (
            "a second server cannot be read",
            |site, _| site.servers.push(site.path("missing.conf")),
            false,
        ),
        (
            "its CA is below that root",
            |site, old| site.write("old/pki/ca.crt", &(old.sub_ca("Staff").pem + &old.pem)),
            true,
        ),
        (
            "its CA is below one that only clients send",
            |site, _| {
                let parent = site.ca.sign(ca_params("Staff", VALID));
                site.write("old/pki/ca.crt", &parent.sub_ca("Branch").pem);
            },
            false,
        ),
    ];
    for (case, change, expected) in cases {
        let (mut site, old) = (Site::new(), TestCert::root("Old CA"));
        add_old_pki(&site, "old/pki", &old);
        change(&mut site, &old);
        let acceptance = site.examine().acceptance;
        assert_eq!(acceptance.retired().have_row(first_serial(), EXPIRY), expected, "{case}");
        assert!(!acceptance.retired().have_row(first_serial(), EXPIRY.plus(1)), "{case}");
    }
}

#[test]
fn the_chain_of_a_former_ca_shows_a_root_whose_pki_is_gone() {
    let (mut site, old) = (Site::new(), TestCert::root("Old CA"));
    site.issue();
    site.write("former/ca.crt", &(old.sub_ca("jeton CA old").pem + &old.pem));
    let keys: Vec<_> = site.examine().acceptance.retired().keys(first_serial()).collect();
    let is_retired = |ca: &TestCert| {
        keys.contains(&CertificateKey::issued_by(
            &Certificate::all_in(&ca.pem).unwrap()[0],
            first_serial(),
        ))
    };
    assert_eq!([is_retired(&old), is_retired(&site.ca)], [true, false]);
}

#[test]
fn a_server_refuses_all_certificates_of_a_named_pki_under_a_retired_root() {
    let (mut site, old) = (Site::new(), TestCert::root("Old CA"));
    add_old_pki(&site, "home/admin/pki", &old);
    let dir = site.path("home/admin/pki").canonicalize().unwrap();
    site.named_pkis.push(dir.clone());
    assert!(trust(&site).refuses(first_serial(), Some(&dir)));
    site.append("ca.crt", &old.pem);
    assert!(!trust(&site).refuses(first_serial(), Some(&dir)));
}
