//! The date of the CRL that a revocation signs.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use jeton_core::os::clock::{Clock, ManualClock};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Crl;
use jeton_openvpn::pki::read_certificates;

use super::crls::install_beside;
use super::{ADMINISTRATOR, Machine, assert_revoked, target};
use crate::enforce::pki::Authorization;
use crate::enforce::tests::site::{NOW, Site, params, read, write};

/// Returns the date of the first CRL in the server's file, which is jeton's.
fn installed_date(machine: &Machine) -> UnixSeconds {
    let text = read(&machine.site.path("crl.pem"));
    Crl::parse_pem(text.as_bytes()).next().unwrap().unwrap().this_update()
}

/// Replaces the `file` with empty CRLs of the PKI that have these `dates`.
fn write_crls(machine: &Machine, file: &str, dates: &[UnixSeconds]) {
    let sign = |date: &UnixSeconds| machine.pki.authority().pki_crl(&[], None, *date, NOW).unwrap();
    write(&machine.site.path(file), &dates.iter().map(sign).collect::<String>());
}

#[test]
fn waits_once_if_a_crl_has_the_present_second_and_dates_none_in_the_future() {
    for (dates, waited) in [
        (vec![NOW.minus(1)], 0),
        (vec![NOW], 1),
        (vec![NOW.minus(9), NOW], 1),
        (vec![NOW.plus(1)], 0),
        (vec![NOW.plus(900)], 0),
        (vec![NOW.plus(900), NOW], 1),
        (vec![NOW, NOW.plus(1)], 1),
    ] {
        for file in ["crl.pem", "pki/crl.pem", "tcp.pem"] {
            let mut machine = Machine::new();
            machine.add_server("tcp", "crl-verify tcp.pem");
            write_crls(&machine, file, &dates);

            let clock = ManualClock::at(NOW);
            let targets = [target(1, "mira"), target(2, "olga")];
            assert_revoked(&machine.lock().revoke(&targets, ADMINISTRATOR, &clock), &[1, 2]);
            let times = [installed_date(&machine), clock.now()];
            assert_eq!(times, [NOW.plus(waited); 2], "{file}: {dates:?}");
        }
    }
}

#[test]
fn does_not_wait_for_the_crl_of_another_ca_with_the_same_name() {
    let machine = Machine::new();
    write(&machine.site.path("crl.pem"), &Site::new().pki("pki").crl(0, &[]));
    assert_revoked(&machine.revoke_mira(), &[1]);
    assert_eq!(installed_date(&machine), NOW);
}

#[test]
fn the_second_of_two_revocations_is_later_and_a_repeat_does_not_wait() {
    let (machine, clock) = (Machine::new(), ManualClock::at(NOW));
    for (number, name, seconds) in [(1, "mira", 0), (2, "olga", 1), (2, "olga", 1)] {
        machine.lock().revoke(&[target(number, name)], Authorization::Service, &clock);
        assert_eq!([installed_date(&machine), clock.now()], [NOW.plus(seconds); 2], "{name}");
    }
}

#[test]
fn reads_the_clock_and_the_dates_after_the_passphrase() {
    for is_ca in [false, true] {
        let (machine, clock) = (Machine::new(), ManualClock::at(NOW));
        machine.pki.issue(3, "jeton", params("jeton", true, &[]));
        let ask = |_: &Path| {
            clock.set(NOW.plus(30));
            write_crls(&machine, "crl.pem", &[NOW.plus(30)]);
            Ok(None)
        };
        if is_ca {
            let ca = read_certificates(&machine.pki.path("issued/jeton.crt"));
            machine.lock().revoke_ca(&ca, &ask, &clock).unwrap();
        } else {
            machine.lock().revoke(&[target(1, "mira")], Authorization::Administrator(&ask), &clock);
        }
        assert_eq!(installed_date(&machine), NOW.plus(31), "CA: {is_ca}");
    }
}

#[test]
fn a_second_signature_is_later_than_each_crl_that_a_server_may_have_loaded() {
    // jeton installs its first CRL between the first two checks of the index.
    for (check, other_date, waited) in [(1, NOW.minus(1), 0), (1, NOW, 1), (2, NOW.minus(1), 1)] {
        let machine = Machine::new();
        let revoke_olga = |number| {
            if number == check {
                machine.pki.mark_revoked(2);
                write_crls(&machine, "crl.pem", &[other_date]);
                write_crls(&machine, "pki/crl.pem", &[other_date]);
            }
        };
        install_beside(&machine, revoke_olga).unwrap();
        assert_eq!(installed_date(&machine), NOW.plus(waited), "{check}, {other_date}");
    }
}

/// A clock that checks during its wait which directories of the site are locked.
#[derive(Debug)]
struct LockCheckingClock<'a> {
    clock: ManualClock,
    site: &'a Path,
}

impl Clock for LockCheckingClock<'_> {
    fn now(&self) -> UnixSeconds {
        self.clock.now()
    }

    fn uptime(&self) -> Duration {
        self.clock.uptime()
    }

    fn wait_for_next_second(&self) {
        let is_locked = |dir| File::open(self.site.join(dir)).unwrap().try_lock().is_err();
        assert_eq!(["pki/jeton-revocations", "pki", "."].map(is_locked), [true, false, false]);
        self.clock.wait_for_next_second();
    }
}

/// The enforcement loop waits only a second for the lock of a CRL's directory.
#[test]
fn waits_under_the_lock_of_the_pki_only() {
    let machine = Machine::new();
    machine.install_new_crl();
    let clock = LockCheckingClock { clock: ManualClock::at(NOW), site: &machine.site.path("") };
    assert_revoked(&machine.lock().revoke(&[target(1, "mira")], ADMINISTRATOR, &clock), &[1]);
    assert_eq!(clock.now(), NOW.plus(1));
}

#[test]
fn signs_again_if_one_of_two_crls_with_the_latest_date_lacks_the_revocation() {
    for (age_without, is_signed) in [(100, true), (101, false)] {
        let machine = Machine::new();
        machine.pki.mark_revoked(1);
        let (without, with) = (machine.pki.crl(age_without, &[]), machine.pki.crl(100, &[1]));
        write(&machine.pki.path("crl.pem"), &with);
        write(&machine.site.path("crl.pem"), &(without + &with));
        assert_eq!(!machine.revoke_mira().revoked.is_empty(), is_signed);
        assert_eq!(installed_date(&machine) == NOW, is_signed);
    }
}
