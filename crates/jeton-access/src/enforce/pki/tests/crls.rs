//! The CRL of the PKI, and the places that get it.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;

use jeton_core::failure::Failure;
use jeton_core::os::clock::ManualClock;
use jeton_core::x509::Crl;
use jeton_openvpn::pki::{read_certificates, servers_of};
use jeton_openvpn::server::VpnServer;

use super::{Machine, assert_refused, assert_revoked};
use crate::enforce::crl_file::replacement::with_crl;
use crate::enforce::crl_update::update_file;
use crate::enforce::pki::crl::CrlPlaces;
use crate::enforce::pki::index_crl::IndexCrl;
use crate::enforce::pki::revoker::read_index;
use crate::enforce::tests::site::{NOW, Site, read, revoked_in, serial, write};

#[test]
fn gives_the_crl_to_each_server_that_may_trust_the_pki() {
    let mut machine = Machine::new();
    let other = machine.site.pki("other");
    machine.servers.push(machine.site.server("guests", &other, "crl-verify guests.pem"));
    machine.add_server("unknown", "ca missing.crt\ncrl-verify unknown.pem");
    machine.add_server("linked", "crl-verify link.pem");
    symlink("linked.pem", machine.site.path("link.pem")).unwrap();

    assert_revoked(&machine.revoke_mira(), &[1]);
    let refused = |name| revoked_in(&machine.site.path(name));
    assert_eq!(
        ["guests.pem", "unknown.pem", "linked.pem"].map(refused),
        [vec![], vec![1], vec![1]]
    );
    assert!(machine.site.path("link.pem").is_symlink());
}

#[test]
fn finishes_a_revocation_that_any_place_lacks() {
    for place in ["crl.pem", "pki/crl.pem", "serials/1"] {
        let mut machine = Machine::new();
        fs::create_dir(machine.site.path("serials")).unwrap();
        machine.add_server("tcp", "crl-verify serials dir");
        assert_revoked(&machine.revoke_mira(), &[1]);
        let index = machine.pki.index();

        fs::remove_file(machine.site.path(place)).unwrap();
        assert_revoked(&machine.revoke_mira(), &[1]);
        assert!(machine.site.path(place).exists(), "{place}");
        assert_eq!(machine.pki.index(), index);
        assert!(!machine.pki.path("jeton-revocations/index.txt.2").exists());
    }
}

#[test]
fn moves_the_files_that_an_interrupted_revocation_has_left() {
    let machine = Machine::new();
    machine.pki.mark_revoked(1);
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert!(!machine.pki.path("issued/mira.crt").exists());
}

#[test]
fn keeps_the_entries_of_the_index_and_of_the_latest_crl() {
    let machine = Machine::new();
    machine.pki.mark_revoked(2);
    let crls = [machine.pki.crl(30, &[6]), machine.pki.crl(10, &[2, 7]), machine.pki.crl(20, &[8])];
    write(&machine.site.path("crl.pem"), &crls.concat());
    write(&machine.pki.path("crl.pem"), &machine.pki.crl(50, &[9]));

    assert_revoked(&machine.revoke_mira(), &[1]);
    let text = fs::read(machine.site.path("crl.pem")).unwrap();
    let lengths: Vec<_> = Crl::parse_pem(&text).map(|crl| crl.unwrap().serials().len()).collect();
    assert_eq!((machine.refused(), lengths), (vec![1, 2, 7, 9], vec![4]));
}

#[test]
fn keeps_the_crl_of_another_ca_and_takes_no_entry_from_it() {
    let machine = Machine::new();
    // The other CA has the same name.
    let elsewhere = Site::new();
    let other = elsewhere.pki("pki").crl(10, &[1, 5]);
    let file = machine.site.path("crl.pem");
    write(&file, &format!("# first\n{other}{}# last\n", machine.pki.crl(100, &[])));

    assert_revoked(&machine.revoke_mira(), &[1]);
    let own = read(&machine.pki.path("crl.pem"));
    assert_eq!(read(&file), format!("{own}# first\n{other}# last\n"));
    assert_eq!(revoked_in(&machine.pki.path("crl.pem")), [1]);
}

#[test]
fn does_not_replace_a_crl_that_jeton_signs_with_the_same_key() {
    let machine = Machine::new();
    let own = machine.pki.authority().crl(&BTreeMap::new(), NOW).unwrap();
    write(&machine.site.path("crl.pem"), &own);
    assert_refused(&machine.revoke_mira(), "jeton signs its own CRL");
    machine.assert_unchanged();
}

#[test]
fn writes_each_other_place_after_a_failure() {
    let mut machine = Machine::new();
    machine.add_server("tcp", "crl-verify a-missing-directory/crl.pem");
    assert_refused(&machine.revoke_mira(), "a-missing-directory");
    assert_eq!(machine.refused(), [1]);
}

#[test]
fn leaves_a_crl_file_alone_that_is_incomplete() {
    let machine = Machine::new();
    let fragment = &machine.pki.crl(100, &[])[..100];
    write(&machine.site.path("crl.pem"), fragment);
    assert_refused(&machine.revoke_mira(), "is incomplete");
    assert_eq!(read(&machine.site.path("crl.pem")), fragment);
}

#[test]
fn starts_again_if_the_service_writes_the_file_first() {
    let machine = Machine::new();
    let file = machine.site.path("crl.pem");
    let of_service = machine.site.pki("jeton").crl(10, &[5]);
    let mut writes = Some(format!("{}{of_service}", read(&file)));

    let ca = &read_certificates(&machine.pki.path("ca.crt"))[0];
    let new = machine.pki.crl(0, &[1]);
    let edit = |text: &[u8]| {
        writes.take().into_iter().for_each(|other| write(&file, &other));
        Ok(Some(with_crl(text, ca, &new)))
    };
    update_file(&file, &[], edit).unwrap();
    assert_eq!(read(&file), format!("{new}{of_service}"));
}

/// Signs and installs the revocation of mira. `interfere` runs before each check of the index, and
/// gets the number of that check.
pub(super) fn install_beside(machine: &Machine, interfere: impl Fn(usize)) -> Result<(), Failure> {
    let pki = &machine.pki;
    pki.mark_revoked(1);
    let (index, authority) = (read_index(&pki.dir)?, pki.authority());
    let ca = &read_certificates(&pki.path("ca.crt"))[0];
    let servers = [VpnServer::read(&machine.servers[0]).unwrap()];
    let places = CrlPlaces::read(&pki.dir, ca, &servers_of(&pki.dir, &servers), NOW)?;

    let mut checks = 0;
    let check = || {
        checks += 1;
        interfere(checks);
        read_index(&pki.dir)
    };
    IndexCrl::sign(&places, &authority, &index, &ManualClock::at(NOW))?.install(check, &[serial(1)])
}

#[test]
fn a_crl_from_before_another_revocation_never_reaches_the_server() {
    let machine = Machine::new();
    let revoke_olga = |check| {
        if check == 1 {
            machine.pki.mark_revoked(2);
            machine.install_new_crl();
        }
        assert_eq!(machine.refused(), [1, 2]);
    };
    install_beside(&machine, revoke_olga).unwrap();
}

#[test]
fn signs_again_after_a_change_during_the_write_and_keeps_its_own_revocation() {
    let machine = Machine::new();
    let before = machine.pki.index();
    let write_over_the_index = |check| {
        if check == 2 {
            write(&machine.pki.path("index.txt"), &before);
            machine.pki.mark_revoked(2);
        }
    };
    install_beside(&machine, write_over_the_index).unwrap();
    let mut refused = machine.refused();
    refused.sort_unstable();
    assert_eq!(refused, [1, 2]);
}

#[test]
fn installs_nothing_while_another_program_keeps_changing_the_index() {
    let machine = Machine::new();
    let issue = |check| machine.pki.client(10 + u8::try_from(check).unwrap(), "new");
    let failure = install_beside(&machine, issue).unwrap_err();
    assert!(failure.reason().contains("keeps changing") && machine.refused().is_empty());
}

#[test]
fn numbers_the_crl_and_updates_its_binary_copy_only_if_the_pki_does() {
    for (number, next) in
        [(None, None), (Some("09\n"), Some("0A\n")), (Some("FF\n"), Some("0100\n"))]
    {
        let machine = Machine::new();
        let pki = &machine.pki;
        if let Some(number) = number {
            write(&pki.path("crlnumber"), number);
            write(&pki.path("crl.der"), "old");
        }

        assert_revoked(&machine.revoke_mira(), &[1]);
        let crl = Crl::parse_pem(read(&pki.path("crl.pem")).as_bytes()).next().unwrap().unwrap();
        assert_eq!(crl.number().is_some(), number.is_some());
        assert_eq!(fs::read_to_string(pki.path("crlnumber")).ok().as_deref(), next);
        assert_eq!(fs::read(pki.path("crl.der")).ok().as_deref(), number.map(|_| crl.der()));
    }
}
