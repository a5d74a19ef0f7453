//! The renewal of a CRL that is about to expire.

use std::assert_matches;

use jeton_core::x509::Crl;

use super::Machine;
use crate::enforce::pki::renewal::renew_crls;
use crate::enforce::tests::site::{DAY_S, NOW, read, write};

/// Returns the error of each renewal on that `day`. The machine's CRL lasts 3,650 days.
fn renew(machine: &Machine, day: u64) -> Vec<Option<String>> {
    let renewals = renew_crls(&machine.pkis, &machine.servers, NOW.plus(day * DAY_S));
    renewals.into_iter().map(|renewal| renewal.error).collect()
}

#[test]
fn renews_once_from_45_days_before_the_expiry() {
    for (day, count) in [(3_604, 0), (3_605, 1), (4_000, 1)] {
        let machine = Machine::new();
        assert_eq!([renew(&machine, day), renew(&machine, day)], [vec![None; count], vec![]]);
        assert_eq!(machine.pki.path("jeton-revocations").exists(), count > 0);
    }
}

#[test]
fn keeps_the_revocations_of_the_index_of_each_file_and_of_other_cas() {
    let machine = Machine::new();
    machine.pki.mark_revoked(1);
    let other = machine.site.pki("other").crl(0, &[9]);
    write(&machine.site.path("crl.pem"), &(machine.pki.crl(100, &[7]) + &other));
    write(&machine.pki.path("crl.pem"), &machine.pki.crl(50, &[8]));
    assert_eq!(renew(&machine, 3_640), [None]);
    assert_eq!((machine.refused(), machine.pki.revoked()), (vec![1, 7, 8, 9], vec![1]));
}

#[test]
fn a_crl_that_a_wrong_clock_has_renewed_is_valid_at_the_right_time() {
    let machine = Machine::new();
    assert_eq!(renew(&machine, 9_000), [None]);
    let text = read(&machine.site.path("crl.pem"));
    assert_eq!(
        Crl::parse_pem(text.as_bytes()).next().unwrap().unwrap().this_update(),
        NOW.minus(99)
    );
}

#[test]
fn leaves_the_crl_alone_if_the_pki_is_damaged_or_in_use() {
    for file in ["index.txt", "private/ca.key", "lock.file"] {
        let machine = Machine::new();
        let before = read(&machine.site.path("crl.pem"));
        write(&machine.pki.path(file), "damaged\n");
        assert_matches!(renew(&machine, 3_640)[..], [Some(_)], "{file}");
        assert_eq!(read(&machine.site.path("crl.pem")), before);
    }
}

#[test]
fn ends_a_tie_with_a_later_crl_that_has_the_revocations_of_both() {
    for (second_age, second, count) in [(100, 7, 0), (99, 8, 0), (100, 8, 1)] {
        let machine = Machine::new();
        let crls = machine.pki.crl(100, &[7]) + &machine.pki.crl(second_age, &[second]);
        write(&machine.site.path("crl.pem"), &crls);
        assert_eq!([renew(&machine, 0), renew(&machine, 0)], [vec![None; count], vec![]]);

        let text = read(&machine.site.path("crl.pem"));
        let first = Crl::parse_pem(text.as_bytes()).next().unwrap().unwrap();
        let expected = if count == 0 { (NOW.minus(100), 1) } else { (NOW.minus(99), 2) };
        assert_eq!((first.this_update(), first.serials().len()), expected);
    }
}
