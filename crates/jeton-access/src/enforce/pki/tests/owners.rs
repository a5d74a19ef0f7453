//! The certificates that only an assignment connects with a user.

use jeton_ledger::CertificateKey;
use jeton_openvpn::pki::reader::{PkiPlaces, PkiReader};
use rcgen::ExtendedKeyUsagePurpose::ClientAuth;
use rcgen::KeyUsagePurpose;

use super::{ADMINISTRATOR, Machine, assert_refused, assert_revoked, target};
use crate::enforce::pki::PkiTarget;
use crate::enforce::tests::site::{NOW, params, write};

impl Machine {
    /// Returns the listed name and the key of each client's certificate.
    fn listed(&self) -> Vec<(String, CertificateKey)> {
        let places = PkiPlaces { dirs: self.pkis.clone(), servers: Vec::new() };
        let pkis = PkiReader::default().read(&places);
        let all = pkis.iter().flat_map(|pki| pki.certificates());
        all.map(|(it, older)| (it.user.to_string(), older.key.unwrap())).collect()
    }
}

#[test]
fn a_key_limits_a_revocation_to_one_pki() {
    let mut machine = Machine::new();
    let second = machine.site.pki("second");
    second.client(1, "mira");
    machine.pkis.push(second.dir.clone());
    let target = PkiTarget { key: Some(machine.listed()[0].1), ..target(1, "mira") };
    assert_revoked(&machine.revoke_at(&[target], ADMINISTRATOR, NOW), &[1]);
    assert_eq!((machine.pki.revoked(), second.revoked()), (vec![1], vec![]));
}

#[test]
fn revokes_a_certificate_whose_common_name_is_no_user_name() {
    let machine = Machine::new();
    machine.pki.client(3, "CORP\\fay");
    assert_eq!(machine.listed()[2].0, "pki-03");
    let targets = [target(3, "pki-03")];
    assert_eq!(machine.lock().still_valid(&targets)[0].1, "CORP\\fay");
    assert_revoked(&machine.revoke_at(&targets, ADMINISTRATOR, NOW), &[3]);
}

#[test]
fn lists_a_clients_certificate_that_is_marked_as_a_ca_but_never_revokes_it() {
    let machine = Machine::new();
    for (number, name, signs) in [(3, "cara", true), (4, "sub-ca", false), (5, "jeton CA 1", true)]
    {
        let mut params = params(name, true, &[]);
        params.key_usages.extend(signs.then_some(KeyUsagePurpose::DigitalSignature));
        machine.pki.issue(number, name, params);
    }
    let names: Vec<_> = machine.listed().into_iter().map(|(name, _)| name).collect();
    assert_eq!(names, ["mira", "olga", "cara"]);
    assert_refused(&machine.revoke_at(&[target(3, "cara")], ADMINISTRATOR, NOW), "a CA may use");
}

#[test]
fn notes_the_name_of_a_file_that_is_not_the_common_name() {
    let machine = Machine::new();
    machine.pki.issue(3, "tom", params("ChangeMe", false, &[ClientAuth]));
    write(&machine.pki.path("index.txt"), &machine.pki.index().replace("=tom", "=ChangeMe"));
    let places = PkiPlaces { dirs: machine.pkis, servers: Vec::new() };
    let pkis = PkiReader::default().read(&places);
    let files: Vec<_> = pkis[0].certificates().map(|(_, it)| it.file_name.as_deref()).collect();
    assert_eq!(files, [None, None, Some("tom")]);
}
