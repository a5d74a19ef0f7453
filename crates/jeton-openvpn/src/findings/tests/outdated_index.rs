//! Whether the files of a server show that its PKI is an old copy.

use super::Site;
use super::lost_revocations::revoke;
use super::pki::{NOW, TestCert};
use crate::findings::read_admission;

/// Returns the row of a valid `certificate`.
fn row(certificate: &TestCert) -> String {
    format!("V\t20990101000000Z\t\t{:X}\tunknown\t/CN=name\n", certificate.serial)
}

/// Revokes a certificate at the server, of which the PKI knows nothing.
fn revoke_elsewhere(site: &Site) -> TestCert {
    let ben = site.ca.client("ben");
    site.write("crl.pem", &site.ca.crl(&[&ben]));
    ben
}

fn name_other_pki(site: &mut Site, ca: &TestCert) {
    site.write("other/index.txt", &row(&revoke_elsewhere(site)));
    site.write("other/ca.crt", &ca.pem);
    std::fs::create_dir_all(site.path("a/b/c")).unwrap();
    std::fs::rename(site.path("other"), site.path("a/b/c/pki")).unwrap();
    site.named_pkis.push(site.path("a/b/c/pki"));
}

#[test]
fn only_a_certificate_that_the_pki_does_not_know_shows_an_old_copy() {
    type Change = fn(&mut Site);
    let cases: [(&str, bool, Change); 12] = [
        ("nothing is revoked", false, |_| ()),
        ("the index has the revocation", false, |site| {
            site.write("crl.pem", &site.ca.crl(&[&revoke(site, "ben")]));
        }),
        ("the CRL has a later certificate", true, |site| drop(revoke_elsewhere(site))),
        ("the index has it as valid", false, |site| {
            site.append("pki/index.txt", &row(&revoke_elsewhere(site)));
        }),
        ("only its row was deleted", false, |site| {
            let ben = revoke_elsewhere(site);
            site.write(&format!("pki/revoked/certs_by_serial/{:X}.crt", ben.serial), &ben.pem);
        }),
        ("another CA has revoked it", false, |site| {
            site.append("crl.pem", &TestCert::root("Test CA").crl(&[&site.ca.client("ben")]));
        }),
        ("it is a former CA of jeton", false, |site| {
            let former = site.ca.sub_ca("jeton CA old");
            site.issue();
            site.write("former/ca.crt", &former.pem);
            site.write("crl.pem", &site.ca.crl(&[&former]));
        }),
        ("the server has a later certificate", true, |site| {
            site.server_certificate(&site.ca.server("server"));
        }),
        ("another CA has signed the server's", false, |site| {
            site.server_certificate(&TestCert::root("Test CA").server("server"));
        }),
        ("a setting names the original", false, |site| name_other_pki(site, &site.ca.clone())),
        ("a setting names another PKI", true, |site| name_other_pki(site, &TestCert::root("A"))),
        ("the index cannot be read", false, |site| {
            revoke_elsewhere(site);
            site.spoil_index();
        }),
    ];
    for (case, expected, change) in cases {
        let mut site = Site::new();
        let own = site.ca.server("server");
        site.server_certificate(&own);
        site.write("pki/index.txt", &row(&own));
        change(&mut site);

        let ca_file = site.path("jeton/ca.crt");
        let read = read_admission(&site.servers, &site.named_pkis, None, Some(&ca_file), NOW);
        assert_eq!(
            read.servers[0].trust.pkis().any(|pki| pki.has_outdated_index),
            expected,
            "{case}"
        );
    }
}
