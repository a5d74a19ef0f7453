//! The advice to make a new CRL of the PKI, and the facts about a server that it depends on.

use std::fs;
use std::os::unix::fs::{chown, symlink};

use rcgen::KeyIdMethod;
use rustix::process::geteuid;

use super::lost_revocations::revoke;
use super::pki::{NOW, TestCert, day, server_params};
use super::{Case, Site, fault, stops, warning};
use crate::findings::FindingName::{
    CertificateExpires, CrlExpired, CrlExpires, CrlInvalid, CrlUnreadable, PkiRevocationsMissing,
};
use crate::findings::{ServerAdmission, ServerPki, read_admission};

const WARNED: &str = "first put the revoked rows back into index.txt, and then run `cd ";
const NOT_WARNED: &str = "every client: run `cd ";
const IN_WORDS: &str = "3650` in its OpenSSL configuration), and install it with `jeton crl install";
const INSTALLING: &str = "gen-crl && jeton crl install /";
const ELSEWHERE: &str = "on the machine with the CA's key, which is not in /";

pub(super) const CASES: &[Case] = &[
    warning(CrlExpires, "easy-rsa 3", |site| age_crl(site)).saying(INSTALLING),
    warning(CrlExpires, "the CA's key is elsewhere", |site| {
        age_crl(site);
        remove_key(site);
    })
    .saying(ELSEWHERE),
    warning(CertificateExpires, "the server's, from easy-rsa 3.1", |site| age_server(site))
    .saying("renew server nopass"),
    warning(CertificateExpires, "the server's, from easy-rsa 3.0.8", |site| {
        age_server(site);
        site.write("easyrsa", "renew() {\n}\nmove_renewed() {\n}\n");
    })
    .saying("with a current easy-rsa"),
    warning(CertificateExpires, "the server's, and the CA's key is elsewhere", |site| {
        age_server(site);
        remove_key(site);
    })
    .saying(ELSEWHERE),
    warning(CertificateExpires, "the server's, from another layout", |site| {
        age_server(site);
        flatten(site);
    })
    .saying("issue a new server certificate with the same name"),
    warning(CrlExpires, "the index has each row", |site| {
        site.write("crl.pem", &site.ca.crl_during(day(-1)..day(9), &[&revoke(site, "bob")]));
    })
    .saying(NOT_WARNED),
    warning(CrlExpires, "a row is missing", |site| lose_row(site, 9)).saying(WARNED),
    stops(CrlExpired, "a row is missing", |site| lose_row(site, 0)).saying(WARNED),
    fault(PkiRevocationsMissing, "another row is missing", |site| {
        lose_row(site, 99);
        revoke(site, "carol");
    })
    .saying(WARNED),
    warning(CrlExpires, "another layout", |site| {
        site.write("crl.pem", &site.ca.crl_during(day(-1)..day(9), &[]));
        flatten(site);
    })
    .saying(IN_WORDS),
    warning(CrlExpires, "another layout, and a row is missing", |site| {
        lose_row(site, 9);
        flatten(site);
    })
    .saying("index.txt, and then make a new CRL that is valid for years"),
    stops(CrlInvalid, "another layout", |site| {
        site.write("crl.pem", "text\n");
        flatten(site);
    })
    .saying(IN_WORDS),
    stops(CrlInvalid, "the layout is unknown", |site| {
        site.write("crl.pem", "text\n");
        fs::remove_dir_all(site.path("pki")).unwrap();
    })
    .saying(NOT_WARNED),
    fault(CrlUnreadable, "another layout", |site| {
        site.issue();
        fs::remove_file(site.path("crl.pem")).unwrap();
        flatten(site);
    })
    .saying(IN_WORDS),
    fault(PkiRevocationsMissing, "no crl-verify", |site| {
        revoke(site, "bob");
        site.server_without("crl-verify");
    })
    .saying("/server.conf, run `cd "),
    fault(PkiRevocationsMissing, "another layout, and no crl-verify", |site| {
        revoke(site, "bob");
        site.server_without("crl-verify");
        flatten(site);
    })
    .saying("/server.conf, make a new CRL"),
];

/// Gives the server a CRL that ends on `last_day`, with a certificate that the index does not have.
fn lose_row(site: &Site, last_day: i64) {
    site.write("crl.pem", &site.ca.crl_during(day(-1)..day(last_day), &[&site.ca.client("bob")]));
}

/// Gives the server a CRL of its PKI that expires soon.
fn age_crl(site: &Site) {
    site.write("crl.pem", &site.ca.crl_during(day(-1)..day(9), &[]));
}

fn remove_key(site: &Site) {
    fs::remove_file(site.path("pki/private/ca.key")).unwrap();
}

/// Gives the server a certificate that expires soon.
fn age_server(site: &Site) {
    site.server_certificate(&site.ca.sign(server_params("server", day(-9)..day(9))));
}

/// Gives the PKI the layout of easy-rsa 2.
fn flatten(site: &Site) {
    fs::remove_dir(site.path("pki/issued")).unwrap();
}

fn admission(site: &Site) -> ServerAdmission {
    read_admission(&site.servers, &site.named_pkis, None, None, NOW).servers.remove(0)
}

fn pki(site: &Site) -> Option<ServerPki> {
    admission(site).trust.pkis().next().cloned()
}

#[test]
fn counts_the_serial_numbers_that_only_the_crl_of_the_pkis_ca_has() {
    type Change = fn(&mut Site);
    let cases: [(&str, usize, Change); 14] = [
        ("nothing is revoked", 0, |_| ()),
        ("the index has no revoked row", 1, |site| lose_row(site, 99)),
        ("the index has one of three", 2, |site| {
            let [bob, carol] = ["bob", "carol"].map(|name| site.ca.client(name));
            site.write("crl.pem", &site.ca.crl(&[&bob, &revoke(site, "dave"), &carol]));
        }),
        ("the row is valid", 1, |site| list_row(site, "V\t20990101000000Z\t\t")),
        ("the row has leading zeros", 0, |site| {
            list_row(site, "R\t20990101000000Z\t260101000000Z\t0000");
        }),
        ("the row has expired", 0, |site| list_row(site, "R\t260101000000Z\t250101000000Z\t")),
        ("the row never expires", 0, |site| list_row(site, "R\t99991231235959Z\t260101000000Z\t")),
        ("a newer CRL has replaced it", 0, |site| {
            site.append("crl.pem", &site.ca.crl_during(day(-200)..day(9), &[&site.users["alice"]]));
        }),
        ("a newer CRL is from a CA with the same name", 1, |site| {
            lose_row(site, 99);
            site.append("crl.pem", &TestCert::root("Test CA").crl_during(day(0)..day(9), &[]));
        }),
        ("the CRL names a renewed certificate of the CA", 1, |site| {
            let mut params = site.ca.params.clone();
            params.key_identifier_method = KeyIdMethod::Sha512;
            site.write("pki/ca.crt", &TestCert::new(params, site.ca.key.clone(), None).pem);
            lose_row(site, 99);
        }),
        ("the CRL is jeton's, with the PKI's key", 0, |site| {
            site.ca = TestCert::root("jeton CA");
            site.write("ca.crt", &site.ca.pem);
            site.write("pki/ca.crt", &site.ca.pem);
            lose_row(site, 99);
        }),
        ("the index cannot be read", 0, |site| {
            lose_row(site, 99);
            site.spoil_index();
        }),
        ("a setting names the PKI", 1, |site| {
            lose_row(site, 99);
            site.move_pki_away();
        }),
        ("the PKI is on another machine", 0, |site| {
            lose_row(site, 99);
            fs::remove_dir_all(site.path("pki")).unwrap();
        }),
    ];
    for (case, expected, change) in cases {
        let mut site = Site::new();
        change(&mut site);
        let count = pki(&site).and_then(|pki| pki.missing_rows).map(|missing| missing.count);
        assert_eq!(count, (expected > 0).then_some(expected), "{case}");
    }
}

/// Revokes a certificate at the server, and gives it a row with this `start` in the index.
fn list_row(site: &Site, start: &str) {
    let bob = site.ca.client("bob");
    site.write("crl.pem", &site.ca.crl(&[&bob]));
    site.append("pki/index.txt", &format!("{start}{:X}\tunknown\t/CN=bob", bob.serial));
}

/// A verdict knows the PKI of a certificate by that path.
#[test]
fn names_a_linked_pki_by_its_canonical_path() {
    let mut site = Site::new();
    lose_row(&site, 99);
    site.move_pki_away();
    let moved = site.named_pkis.remove(0).canonicalize().unwrap();
    symlink(&moved, site.path("pki")).unwrap();
    assert_eq!(pki(&site).unwrap().missing_rows.unwrap().pki, moved);
}

#[test]
fn knows_a_server_by_its_file_in_the_pki_and_by_its_common_name() {
    let site = Site::new();
    site.server_certificate(&site.ca.server("gateway"));
    assert_eq!(admission(&site).own_names, ["gateway"]);
    site.write("pki/issued/server.crt", &site.read("server.crt"));
    assert_eq!(admission(&site).own_names, ["server", "gateway"]);
}

#[test]
fn has_commands_for_easy_rsa_only_with_the_key_of_the_ca() {
    let site = Site::new();
    let found = pki(&site).unwrap();
    let install = format!("jeton crl install pki/crl.pem --openvpn {}", site.servers[0].display());
    assert_eq!((found.lacks_ca_key, &found.easy_rsa.unwrap().finish[1]), (false, &install));

    remove_key(&site);
    let found = pki(&site).unwrap();
    assert_eq!((found.lacks_ca_key, found.easy_rsa), (true, None));
}

#[test]
fn tells_the_pki_of_a_user_from_that_of_root() {
    let site = Site::new();
    let index = site.path("pki/index.txt");
    if geteuid().is_root() {
        chown(&index, Some(4711), None).unwrap();
    }
    assert!(pki(&site).unwrap().is_of_user);

    // Any user can link to a file of root.
    fs::remove_file(&index).unwrap();
    symlink("/etc/passwd", &index).unwrap();
    assert!(!pki(&site).unwrap().is_of_user);
}

#[test]
fn a_server_refuses_only_what_all_crls_of_the_latest_date_list() {
    let site = Site::new();
    let [anna, bob] = ["anna", "bob"].map(|name| revoke(&site, name));
    site.write("crl.pem", &(site.ca.crl(&[&anna]) + &site.ca.crl(&[&anna, &bob])));
    assert_eq!(admission(&site).trust.cas[0].revoked.len(), 1);
    site.append("crl.pem", &site.ca.crl_during(day(0)..day(9), &[&anna, &bob]));
    assert_eq!(admission(&site).trust.cas[0].revoked.len(), 2);
}
