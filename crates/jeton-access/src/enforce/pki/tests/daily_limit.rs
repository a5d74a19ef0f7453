//! The most certificates that root revokes on the word of the service.

use std::ops::RangeInclusive;

use rcgen::ExtendedKeyUsagePurpose::ServerAuth;

use super::{ADMINISTRATOR, Machine, assert_refused, assert_revoked, numbers, target};
use crate::enforce::pki::Authorization::Service;
use crate::enforce::pki::saved_requests::PkiRecords;
use crate::enforce::pki::{PkiOutcome, PkiTarget};
use crate::enforce::tests::site::{DAY_S, NOW, TestPki, params, serial, write};

fn issue(pki: &TestPki, numbers: RangeInclusive<u8>) -> Vec<PkiTarget> {
    let issue = |number| {
        pki.client(number, &format!("user{number}"));
        target(number, &format!("user{number}"))
    };
    numbers.map(issue).collect()
}

/// Records that the service has had these certificates revoked.
fn count(pki: &TestPki, numbers: impl IntoIterator<Item = u8>) {
    let serials: Vec<_> = numbers.into_iter().map(serial).collect();
    PkiRecords::lock(&pki.dir).unwrap().count(&serials, NOW).unwrap();
}

/// Returns the certificates that were revoked, and those that wait for approval.
fn split(outcome: &PkiOutcome) -> (Vec<u8>, Vec<u8>) {
    let waiting = outcome.obstacles.iter().filter(|obstacle| obstacle.needs_approval);
    let serials = waiting.flat_map(|obstacle| &obstacle.serials);
    (numbers(outcome), serials.map(|serial| serial.as_bytes()[0]).collect())
}

#[test]
fn revokes_ten_certificates_in_24_hours() {
    let machine = Machine::new();
    let targets = issue(&machine.pki, 11..=22);
    let first_ten: Vec<_> = (11..=20).collect();
    for (seconds, revoked, waiting) in [
        (0, first_ten.clone(), vec![21, 22]),
        (DAY_S - 1, vec![], vec![21, 22]),
        (DAY_S, vec![21, 22], vec![]),
    ] {
        let outcome = machine.revoke_at(&targets, Service, NOW.plus(seconds));
        assert_eq!(split(&outcome), (revoked, waiting), "{seconds}");
        if seconds < DAY_S {
            assert_eq!([machine.pki.revoked(), machine.refused()], [&first_ten[..]; 2]);
        }
    }
}

#[test]
fn counts_across_requests_and_across_pkis() {
    let mut machine = Machine::new();
    let second = machine.site.pki("second");
    machine.pkis.push(second.dir.clone());
    count(&second, 101..=108);
    assert_revoked(&machine.revoke_mira(), &[1]);

    let mut targets = issue(&second, 11..=11);
    targets.push(target(2, "olga"));
    assert_eq!(split(&machine.revoke_at(&targets, Service, NOW)), (vec![2], vec![11]));
}

#[test]
fn neither_limits_nor_counts_an_administrator() {
    let machine = Machine::new();
    count(&machine.pki, 101..=109);
    let targets = issue(&machine.pki, 11..=21);
    assert_revoked(&machine.revoke_at(&targets, ADMINISTRATOR, NOW), &Vec::from_iter(11..=21));
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert_revoked(&machine.revoke_at(&[target(2, "olga")], ADMINISTRATOR, NOW), &[2]);
}

#[test]
fn counts_a_repeated_attempt_once() {
    for (others, expected) in [(101..=109, (vec![1], vec![2])), (101..=108, (vec![1, 2], vec![]))] {
        let machine = Machine::new();
        count(&machine.pki, others.chain([1]));
        let outcome = machine.revoke_at(&[target(1, "mira"), target(2, "olga")], Service, NOW);
        assert_eq!(split(&outcome), expected);
    }
}

#[test]
fn counts_neither_a_refused_certificate_nor_one_that_only_a_crl_lacks() {
    let machine = Machine::new();
    count(&machine.pki, 101..=109);
    machine.pki.issue(3, "gateway", params("gateway", false, &[ServerAuth]));
    machine.pki.mark_revoked(2);

    let outcome = machine.revoke_at(&[target(3, "gateway"), target(2, "olga")], Service, NOW);
    assert_eq!(split(&outcome), (vec![2], vec![]));
    let outcome = machine.revoke_at(&[target(3, "gateway"), target(1, "mira")], Service, NOW);
    assert_eq!(split(&outcome), (vec![1], vec![]));
    assert_eq!(PkiRecords::lock(&machine.pki.dir).unwrap().recent(NOW).unwrap().len(), 10);
}

#[test]
fn a_damaged_journal_stops_only_the_service() {
    let machine = Machine::new();
    write(&machine.pki.path("jeton-revocations/journal"), "");
    assert_refused(&machine.revoke_mira(), "journal is damaged");
    machine.assert_unchanged();
    assert_revoked(&machine.revoke_at(&[target(1, "mira")], ADMINISTRATOR, NOW), &[1]);
}

#[test]
fn one_command_revokes_ten_certificates_that_it_does_not_name_and_the_service_no_more() {
    let machine = Machine::new();
    let mut targets = issue(&machine.pki, 11..=22);
    targets.iter_mut().for_each(|target| target.is_named = false);
    targets.push(target(1, "mira"));
    let revoked: Vec<_> = (11..=20).chain([1]).collect();
    assert_eq!(split(&machine.revoke_at(&targets, ADMINISTRATOR, NOW)), (revoked, vec![21, 22]));
    assert_eq!(split(&machine.revoke_at(&targets, Service, NOW)), (vec![], vec![21, 22]));
}
