//! Root's checks, and the changes to the index and to the files of a certificate.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;

use jeton_core::keyring::{self, Encryption};
use jeton_redeem::ca::CaError;
use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, CodeSigning, ServerAuth};

use super::{ADMINISTRATOR, Machine, assert_refused, assert_revoked, numbers, target};
use crate::enforce::pki::saved_requests::PkiRecords;
use crate::enforce::pki::{Authorization, check_can_revoke};
use crate::enforce::tests::site::{NOW, chmod, params, read, revoked_in, serial, write};

const NOT_A_CLIENT: &str = "a server or a CA may use";

#[test]
fn does_what_easy_rsa_does_and_deletes_nothing() {
    let machine = Machine::new();
    let pki = &machine.pki;
    write(&pki.path("private/mira.p12"), "export");
    write(&pki.path("index.txt"), &format!("# a comment\n{}", pki.index()));
    chmod(&pki.path("index.txt"), 0o640);
    let before = pki.index();

    assert_revoked(&machine.revoke_mira(), &[1]);
    let expected = before.replacen("V\t20600101000000Z\t", "R\t20600101000000Z\t260921141320Z", 1);
    assert_eq!(pki.index(), expected);
    assert_eq!(pki.path("index.txt").metadata().unwrap().mode() & 0o777, 0o640);
    assert_eq!(read(&pki.path("jeton-revocations/index.txt.1")), before);
    assert_eq!((machine.refused(), revoked_in(&pki.path("crl.pem"))), (vec![1], vec![1]));
    for (from, to) in [
        ("issued/mira.crt", "revoked/certs_by_serial/01.crt"),
        ("private/mira.key", "revoked/private_by_serial/01.key"),
        ("reqs/mira.req", "revoked/reqs_by_serial/01.req"),
        ("private/mira.p12", "jeton-revocations/01/private/mira.p12"),
    ] {
        assert!(!pki.path(from).exists() && pki.path(to).exists(), "{from}");
    }
    assert!(pki.path("issued/olga.crt").exists() && pki.path("private/olga.key").exists());
}

#[test]
fn changes_nothing_for_a_certificate_that_is_refused_everywhere() {
    let machine = Machine::new();
    assert_revoked(
        &machine.revoke_at(&[target(1, "mira"), target(1, "mira")], ADMINISTRATOR, NOW),
        &[1],
    );
    let crl = read(&machine.site.path("crl.pem"));
    assert_revoked(&machine.revoke_mira(), &[]);
    assert_eq!(read(&machine.site.path("crl.pem")), crl);
}

#[test]
fn revokes_only_what_the_index_lists_under_the_name() {
    let machine = Machine::new();
    let targets = [target(2, "mira"), target(1, "Mira"), target(3, "mira")];
    assert_revoked(&machine.revoke_at(&targets, ADMINISTRATOR, NOW), &[]);
    machine.assert_unchanged();
}

#[test]
fn lists_as_valid_what_any_index_has_as_valid() {
    let mut machine = Machine::new();
    machine.pki.mark_revoked(2);
    let targets = [target(1, "mira"), target(2, "olga"), target(2, "mira")];
    assert_eq!(
        Vec::from_iter(machine.lock().still_valid(&targets).into_iter().map(|(it, _)| it)),
        targets[..1]
    );

    let second = machine.site.pki("second");
    second.client(2, "olga");
    machine.pkis.push(second.dir);
    assert_eq!(
        Vec::from_iter(machine.lock().still_valid(&targets).into_iter().map(|(it, _)| it)),
        targets[..2]
    );
}

#[test]
fn revokes_only_a_certificate_that_no_server_and_no_ca_can_use() {
    for (is_ca, usages, is_revoked) in [
        (false, &[ClientAuth][..], true),
        (false, &[], true),
        (false, &[ServerAuth], false),
        (false, &[ClientAuth, ServerAuth], false),
        (false, &[CodeSigning], false),
        (true, &[ClientAuth], false),
    ] {
        for by in [Authorization::Service, ADMINISTRATOR] {
            let machine = Machine::new();
            machine.pki.issue(3, "gateway", params("gateway", is_ca, usages));
            let outcome = machine.revoke_at(&[target(3, "gateway")], by, NOW);
            if is_revoked {
                assert_revoked(&outcome, &[3]);
            } else {
                assert_refused(&outcome, NOT_A_CLIENT);
                machine.assert_unchanged();
            }
        }
    }
}

#[test]
fn keeps_a_clients_certificate_that_any_server_uses() {
    let mut machine = Machine::new();
    let other = machine.site.pki("other");
    machine.servers.push(machine.site.server("tcp", &other, "cert pki/issued/mira.crt"));
    assert_refused(&machine.revoke_mira(), NOT_A_CLIENT);
    machine.assert_unchanged();

    // The administrator has revoked it. The server still needs its files.
    machine.pki.mark_revoked(1);
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert!(machine.pki.path("issued/mira.crt").exists());
}

#[test]
fn finds_a_certificate_wherever_the_pki_keeps_it() {
    for (place, is_moved) in [
        ("issued/laptop.crt", true),
        ("renewed/issued/mira.crt", true),
        ("expired/mira.crt", true),
        ("certs_by_serial/01.pem", false),
        ("renewed/certs_by_serial/01.crt", false),
        ("newcerts/01.pem", false),
        ("01.pem", false),
    ] {
        let machine = Machine::new();
        let pki = &machine.pki;
        write(&pki.path(place), &read(&pki.path("issued/mira.crt")));
        pki.client(3, "mira");

        assert_revoked(&machine.revoke_mira(), &[1]);
        assert_eq!(pki.path(place).exists(), !is_moved, "{place}");
        // These belong to the successor.
        assert!(pki.path("issued/mira.crt").exists() && pki.path("private/mira.key").exists());
    }
}

#[test]
fn reports_each_cause_once_and_revokes_the_other_certificates() {
    let machine = Machine::new();
    let pki = &machine.pki;
    pki.issue(3, "gateway", params("gateway", false, &[ServerAuth]));
    pki.client(4, "paul");
    ["mira", "olga"]
        .iter()
        .for_each(|name| fs::remove_file(pki.path(&format!("issued/{name}.crt"))).unwrap());

    let targets = [target(1, "mira"), target(2, "olga"), target(3, "gateway"), target(4, "paul")];
    let outcome = machine.revoke_at(&targets, Authorization::Service, NOW);
    let [missing, server] = outcome.obstacles.as_slice() else { panic!("{outcome:?}") };
    assert!(missing.cause.contains("its file is not in") && !missing.needs_approval);
    assert_eq!(
        (&missing.serials, &server.serials),
        (&vec![serial(1), serial(2)], &vec![serial(3)])
    );
    assert_eq!([numbers(&outcome), pki.revoked(), machine.refused()], [[4]; 3]);
}

#[test]
fn changes_no_pki_that_others_can_change() {
    for name in ["", "index.txt", "issued", "private", "reqs", "revoked"] {
        let machine = Machine::new();
        write(&machine.pki.path("revoked/README"), "");
        check_can_revoke(&machine.pki.dir, NOW).unwrap();
        chmod(&machine.pki.path(name), 0o757);

        check_can_revoke(&machine.pki.dir, NOW).unwrap_err();
        assert_refused(&machine.revoke_at(&[target(1, "mira")], ADMINISTRATOR, NOW), "other users");
        machine.assert_unchanged();
        assert!(!machine.pki.path("jeton-revocations").exists(), "{name}");
    }
}

#[test]
fn changes_nothing_unless_the_ca_can_sign() {
    let remove_key: fn(&Machine) = |it| fs::remove_file(it.pki.path("private/ca.key")).unwrap();
    for (damage, cause) in [
        (remove_key, "the CA's key is not in"),
        (|it| fs::remove_file(it.pki.path("ca.crt")).unwrap(), "ca.crt"),
        (
            |it| {
                let other = it.site.pki("other").path("private/ca.key");
                fs::rename(other, it.pki.path("private/ca.key")).unwrap();
            },
            "ca.key",
        ),
    ] {
        let machine = Machine::new();
        damage(&machine);
        check_can_revoke(&machine.pki.dir, NOW).unwrap_err();
        assert_refused(&machine.revoke_mira(), cause);
        machine.assert_unchanged();
        assert!(machine.pki.path("issued/mira.crt").exists());
    }
}

#[test]
fn asks_for_the_passphrase_only_if_something_is_to_be_signed() {
    let machine = Machine::new();
    let ask = |key: &Path| Err(CaError::NoCertificate(key.to_owned()));
    let by = Authorization::Administrator(&ask);
    assert_revoked(&machine.revoke_at(&[target(9, "mira")], by, NOW), &[]);
    assert_refused(&machine.revoke_at(&[target(1, "mira")], by, NOW), "private/ca.key");
    machine.assert_unchanged();
}

#[test]
fn leaves_a_damaged_index_alone_and_goes_on_with_the_next_pki() {
    let mut machine = Machine::new();
    let damaged = machine.site.pki("damaged");
    damaged.client(1, "mira");
    let text = format!("{}V\n", damaged.index());
    write(&damaged.path("index.txt"), &text);
    machine.pkis.push(damaged.dir.clone());

    check_can_revoke(&damaged.dir, NOW).unwrap_err();
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert_eq!(damaged.index(), text);
}

#[test]
fn waits_while_easy_rsa_runs() {
    let machine = Machine::new();
    write(&machine.pki.path("lock.file"), "");
    assert_refused(&machine.revoke_mira(), "easy-rsa is running");
    machine.assert_unchanged();
    assert_eq!(fs::read_dir(machine.pki.path("jeton-revocations")).unwrap().count(), 0);

    machine.pki.mark_revoked(1);
    assert_refused(&machine.revoke_mira(), "easy-rsa is running");
    assert_eq!(machine.refused(), [0_u8; 0]);
}

#[test]
fn notices_an_easy_rsa_that_starts_while_the_copy_of_the_index_is_written() {
    let machine = Machine::new();
    // The lock exists from the moment at which the copy does.
    symlink("jeton-revocations/index.txt.1", machine.pki.path("lock.file")).unwrap();
    assert_refused(&machine.revoke_mira(), "easy-rsa is running");
    machine.assert_unchanged();
    assert!(!machine.pki.path(".index.txt.jeton-tmp").exists());
}

#[test]
fn loses_no_entry_that_is_added_while_it_asks_for_the_passphrase() {
    let machine = Machine::new();
    let ask = |_: &Path| {
        machine.pki.client(3, "paul");
        Ok(None)
    };
    let outcome = machine.revoke_at(&[target(1, "mira")], Authorization::Administrator(&ask), NOW);
    assert_refused(&outcome, "another program is changing");
    machine.assert_unchanged();
    assert!(machine.pki.index().contains("/CN=paul"));
}

#[test]
fn gives_the_crl_to_the_server_although_a_file_cannot_be_moved() {
    let machine = Machine::new();
    write(&machine.pki.path("revoked/reqs_by_serial"), "not a directory");
    let outcome = machine.revoke_mira();
    assert_eq!((numbers(&outcome), outcome.obstacles.len()), (vec![1], 1));
    assert_eq!(machine.refused(), [1]);
}

#[test]
fn replaces_no_file_in_revoked() {
    let machine = Machine::new();
    let earlier = machine.pki.path("revoked/private_by_serial/01.key");
    write(&earlier, "earlier");
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert_eq!([read(&earlier), read(&machine.pki.path("private/mira.key"))], ["earlier", "key"]);
}

#[test]
fn locks_each_pki_once_against_other_processes() {
    let mut machine = Machine::new();
    symlink("pki", machine.site.path("link")).unwrap();
    machine.pkis.extend(["link", "missing"].map(|name| machine.site.path(name)));

    let _revoker = machine.lock();
    let records = machine.pki.path("jeton-revocations");
    File::open(&records).unwrap().try_lock_shared().unwrap_err();
    assert_eq!(records.metadata().unwrap().mode() & 0o777, 0o700);
}

#[test]
fn keeps_the_last_300_different_copies_of_the_index() {
    let machine = Machine::new();
    let records = PkiRecords::lock(&machine.pki.dir).unwrap();
    let copy = |number: u32| records.dir.join(format!("index.txt.{number}"));
    [1, 2, 299].into_iter().for_each(|number| write(&copy(number), "old"));

    for (index, expected) in [
        ("old", [true, true, false, false]),
        ("new", [true, true, true, false]),
        ("newer", [false, true, true, true]),
    ] {
        records.keep_copy(index).unwrap();
        assert_eq!([1, 2, 300, 301].map(|number| copy(number).exists()), expected, "{index}");
    }
    assert_eq!(read(&copy(301)), "newer");
}

#[test]
fn only_a_command_with_the_passphrase_signs_with_an_encrypted_key() {
    let machine = Machine::new();
    let file = machine.pki.path("private/ca.key");
    let key = keyring::read_any_private(&file, None).unwrap();
    let encryption = Encryption { passphrase: "sesame", salt: [1; 16], iv: [2; 16] };
    fs::write(&file, &*keyring::encode_any_private(&key, Some(&encryption)).unwrap()).unwrap();
    check_can_revoke(&machine.pki.dir, NOW).unwrap();

    for by in [Authorization::Service, ADMINISTRATOR] {
        let outcome = machine.revoke_at(&[target(1, "mira")], by, NOW);
        assert_refused(&outcome, "passphrase");
        assert!(outcome.obstacles[0].needs_passphrase);
        machine.assert_unchanged();
    }
    let knowing = Authorization::Administrator(&|_| Ok(Some("sesame".to_owned().into())));
    assert_eq!(machine.revoke_at(&[target(1, "mira")], knowing, NOW).obstacles, []);
    assert_eq!(machine.refused(), [1]);
}
