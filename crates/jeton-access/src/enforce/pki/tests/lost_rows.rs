//! Revocations whose rows an administrator has deleted from the index.

use std::fs;

use jeton_core::x509::params::certificate_params;
use rcgen::ExtendedKeyUsagePurpose::ServerAuth;
use rcgen::IsCa;

use super::{Machine, assert_refused, assert_revoked, target};
use crate::enforce::pki::Authorization::Service;
use crate::enforce::pki::certificate::CertificateSearch;
use crate::enforce::pki::saved_requests::PkiRecords;
use crate::enforce::tests::site::{DAY_S, NOW, TestPki, chmod, params, read, serial, write};

const REVOKED_FILE: &str = "revoked/certs_by_serial/01.crt";

/// Returns a machine whose index and CRL have lost the revocation of mira's certificate.
fn after_the_loss() -> Machine {
    let machine = Machine::new();
    assert_revoked(&machine.revoke_mira(), &[1]);
    machine.delete_revoked_rows();
    machine.install_new_crl();
    machine
}

#[test]
fn puts_a_row_back_only_once_the_crl_of_a_server_has_lost_it() {
    let machine = Machine::new();
    let pki = &machine.pki;
    assert_revoked(&machine.revoke_mira(), &[1]);
    machine.delete_revoked_rows();
    write(&pki.path("crl.pem"), &pki.crl(0, &[]));
    assert_revoked(&machine.revoke_mira(), &[]);
    assert!(!pki.index().contains("mira"));

    // The install script reuses the name, and revokes someone else.
    pki.client(3, "mira");
    pki.mark_revoked(2);
    machine.install_new_crl();
    let others = pki.index();
    assert_revoked(&machine.revoke_mira(), &[1]);
    let row = "R\t20810624141320Z\t260921141320Z\t01\tunknown\t/CN=mira\n";
    assert_eq!(pki.index(), format!("{others}{row}"));
    assert_eq!(machine.refused(), [1, 2]);
    assert!(pki.path("issued/mira.crt").exists() && pki.path("private/mira.key").exists());
    assert_revoked(&machine.revoke_mira(), &[]);
}

#[test]
fn puts_back_the_row_of_a_certificate_whose_file_is_named_by_its_serial_number() {
    let machine = Machine::new();
    fs::rename(machine.pki.path("issued/mira.crt"), machine.pki.path("01.pem")).unwrap();
    assert_revoked(&machine.revoke_mira(), &[1]);
    machine.delete_revoked_rows();
    machine.install_new_crl();
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert_eq!(machine.refused(), [1]);
}

#[test]
fn a_row_that_is_put_back_neither_waits_for_the_daily_limit_nor_counts() {
    let machine = after_the_loss();
    let (tomorrow, others) = (NOW.plus(DAY_S), Vec::from_iter((11..=20).map(serial)));
    let lock = || PkiRecords::lock(&machine.pki.dir).unwrap();
    lock().count(&others, tomorrow).unwrap();

    assert_revoked(&machine.revoke_at(&[target(1, "mira")], Service, tomorrow), &[1]);
    assert_eq!(Vec::from_iter(lock().recent(tomorrow).unwrap().into_keys()), others);
}

#[test]
fn reads_the_issued_files_once_however_many_certificates_it_looks_for() {
    let machine = Machine::new();
    let pki = &machine.pki;
    fs::rename(pki.path("issued/mira.crt"), pki.path("issued/phone.crt")).unwrap();
    let (search, mira) = (CertificateSearch::new(&pki.dir), target(1, "mira").name);
    assert_eq!(search.find(serial(1), &mira).unwrap().path, pki.path("issued/phone.crt"));

    // Only another pass over the directory could find this file.
    pki.client(3, "tablet");
    assert!(search.find(serial(3), &mira).is_none());
    assert!(CertificateSearch::new(&pki.dir).find(serial(3), &mira).is_some());
}

/// Has `issuer` sign another certificate with the number 1, and puts it among the revoked files.
fn replace_file(machine: &Machine, issuer: &TestPki, params: rcgen::CertificateParams) {
    let index = issuer.index();
    issuer.issue(1, "other", params);
    write(&issuer.path("index.txt"), &index);
    fs::rename(issuer.path("issued/other.crt"), machine.pki.path(REVOKED_FILE)).unwrap();
}

#[test]
fn puts_back_only_a_revoked_unexpired_client_certificate_of_that_name_and_ca() {
    type Change = fn(&Machine);
    let changes: [(&str, Change); 8] = [
        ("never revoked", |it| {
            fs::rename(it.pki.path(REVOKED_FILE), it.pki.path("issued/mira.crt")).unwrap();
        }),
        ("a file that others can write", |it| chmod(&it.pki.path(REVOKED_FILE), 0o666)),
        ("another name", |it| replace_file(it, &it.pki, params("olga", false, &[]))),
        ("a server's", |it| replace_file(it, &it.pki, params("mira", false, &[ServerAuth]))),
        ("a CA's", |it| replace_file(it, &it.pki, params("mira", true, &[]))),
        ("expired", |it| {
            let expired = certificate_params("mira", IsCa::ExplicitNoCa, NOW.minus(DAY_S)..NOW);
            replace_file(it, &it.pki, expired);
        }),
        ("of a former CA with the same name", |it| {
            let former = Machine::new();
            replace_file(it, &former.pki, params("mira", false, &[]));
        }),
        ("its number is in the row of another user", |it| it.pki.client(1, "paul")),
    ];
    for (case, change) in changes {
        let machine = after_the_loss();
        change(&machine);
        let files = || (machine.pki.index(), read(&machine.site.path("crl.pem")));
        let before = files();
        let outcome = machine.revoke_mira();
        assert!(outcome.revoked.is_empty() && files() == before, "{case}: {outcome:?}");
    }
}

#[test]
fn reports_a_lost_row_and_leaves_the_index_alone_if_it_cannot_sign() {
    let machine = after_the_loss();
    fs::remove_file(machine.pki.path("private/ca.key")).unwrap();
    assert_refused(&machine.revoke_mira(), "the CA's key is not in");
    machine.assert_unchanged();
}
