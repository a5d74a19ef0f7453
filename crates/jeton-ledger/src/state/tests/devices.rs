//! Labels, renewals, mails and connections, and how long they are kept.

use std::num::NonZeroU32;

use super::*;
use crate::{
    DownloadRule, ProfileChange, Registry, Revocation, RevocationCause, Spend, TokenState,
};

#[test]
fn a_renewal_replaces_the_device_and_keeps_its_label() {
    let mut ledger = TestLedger::new();
    ledger.record(link(1), "phone", None);
    let own = DeviceRef::Jeton(ledger.download(link(1)).unwrap());
    let installers = DeviceRef::Pki(pki_device(1));
    let label = Note::new("phone").unwrap();
    ledger.register(RegistryChange::SetLabel { device: installers.clone(), label });

    for (number, old) in [(2, own), (3, installers)] {
        ledger.record(link(number), "", Some(old.clone()));
        let live = ledger.state.live_renewals(old.id(), START).map(|link| link.record);
        assert_eq!(Vec::from_iter(live), [link(number)]);
        assert_eq!(ledger.details(old.id()).replaced_at, None);

        let new = DeviceId::Jeton(ledger.download(link(number)).unwrap());
        assert_eq!(ledger.details(old.id()).replaced_at, Some(START));
        assert_eq!(ledger.details(new).label.as_str(), "phone");
        assert_eq!(ledger.details(new).origin, Some(origin()));
    }
    assert_eq!(ledger.state.downloads().ended().count(), 0);
}

#[test]
fn an_expired_or_revoked_link_or_that_of_another_user_is_no_live_renewal() {
    let mut ledger = TestLedger::new();
    let device = Some(DeviceRef::Pki(pki_device(1)));
    ledger.record(TokenRecord { user: name("bob"), ..link(1) }, "", device.clone());
    ledger.record(link(2), "", device);
    let id = DeviceId::Pki(pki_device(1).serial);
    assert_eq!(ledger.state.live_renewals(id, day(29)).count(), 1);
    assert_eq!(ledger.state.live_renewals(id, day(30)).count(), 0);

    ledger.apply(Command::Revoke(Revocation::Batch(link(2).token.nonce.batch())));
    assert_eq!(ledger.state.live_renewals(id, START).count(), 0);
}

/// `TestLedger` also compares the index with that of a loaded snapshot after each command.
#[test]
fn the_index_finds_the_same_renewals_as_a_scan_of_all_links() {
    let mut ledger = TestLedger::new();
    let own = DeviceRef::Jeton(ledger.download(link(100)).unwrap());
    let devices = [own, DeviceRef::Pki(pki_device(1)), DeviceRef::Pki(pki_device(2))];
    // The second round names other devices, which changes nothing.
    for shift in [0, 1] {
        for number in 0..40 {
            let expires_at = day(1 + u64::from(number % 2) * 29);
            let device = devices[usize::from(number + shift) % 3].clone();
            ledger.record(TokenRecord { expires_at, ..link(number) }, "", Some(device));
        }
    }
    ledger.download(link(1)).unwrap();

    for (today, expected) in [(0, 39), (5, 19), (35, 0)] {
        ledger.run_until(day(today));
        let state = &ledger.state;
        let mut found = 0;
        for device in devices.iter().map(DeviceRef::id) {
            let links = state.registry().links.iter();
            let scanned: Vec<_> = links
                .filter(|(_, details)| details.renews == Some(device))
                .filter_map(|(token, _)| state.token(*token))
                .filter(|link| day(today) < link.record.expires_at && link.used == 0)
                .collect();
            assert_eq!(Vec::from_iter(state.live_renewals(device, day(today))), scanned);
            found += scanned.len();
        }
        assert_eq!(found, expected, "day {today}");
        ledger.register(RegistryChange::WatchConnections);
    }
}

#[test]
fn revoking_a_device_revokes_only_its_unused_renewal_link() {
    let mut ledger = TestLedger::new();
    let own = ledger.download(link(1)).unwrap();
    let devices = [DeviceRef::Jeton(own), DeviceRef::Pki(pki_device(1))];
    for (number, device) in [(2, 0), (3, 0), (4, 1)] {
        ledger.record(link(number), "", Some(devices[device].clone()));
    }
    ledger.download(link(2)).unwrap();
    let states = |ledger: &TestLedger| {
        [2, 3, 4].map(|it| ledger.state.state_of(&ledger.state.token(link(it).token).unwrap()))
    };

    let rule = DownloadRule::Download { token: own.token.nonce, number: own.number };
    ledger.apply(Command::EndDownloads(rule));
    assert_eq!(states(&ledger), [TokenState::UsedUp, TokenState::Revoked, TokenState::Unused]);
    let cause = RevocationCause::Device;
    ledger.register(RegistryChange::RevokeInPki { certificate: pki_device(1), cause });
    assert_eq!(states(&ledger), [TokenState::UsedUp, TokenState::Revoked, TokenState::Revoked]);
}

#[test]
fn a_device_needs_a_link_until_it_has_one_or_is_gone() {
    let device = DeviceRef::Pki(pki_device(1));
    for (event, expected) in [
        ("own record", true),
        ("link of another device", true),
        ("other link", false),
        ("replaced", false),
        ("replaced by a device that is revoked", true),
        ("revoked", false),
        ("blocked for a time", false),
        ("last day", false),
    ] {
        let mut ledger = TestLedger::new();
        match event {
            "own record" => ledger.record(link(1), "", Some(device.clone())),
            "link of another device" => {
                ledger.record(link(2), "", Some(DeviceRef::Pki(pki_device(2))));
            }
            "other link" => ledger.record(link(2), "", Some(device.clone())),
            "replaced" => {
                ledger.record(link(2), "", Some(device.clone()));
                ledger.download(link(2)).unwrap();
            }
            "replaced by a device that is revoked" => {
                ledger.record(link(2), "", Some(device.clone()));
                let DownloadId { token, number } = ledger.download(link(2)).unwrap();
                let rule = DownloadRule::Download { token: token.nonce, number };
                ledger.apply(Command::EndDownloads(rule));
            }
            "revoked" => ledger.register(RegistryChange::RevokeInPki {
                certificate: pki_device(1),
                cause: RevocationCause::Device,
            }),
            "blocked for a time" => {
                ledger.change_access(AccessChange::Block { user: alice(), at: START });
                ledger.change_access(AccessChange::Unblock(alice()));
            }
            _ => ledger.register(RegistryChange::SetLastDay { user: alice(), until: Some(START) }),
        }
        let is_needed = ledger.state.needs_renewal_link(&link(1), device.id(), START);
        assert_eq!(is_needed, expected, "{event}");
    }
}

#[test]
fn a_certificate_of_the_pki_is_replaced_only_by_another_certificate() {
    let mut ledger = TestLedger::new();
    let old = DeviceRef::Pki(pki_device(1));
    for (number, replaced_at) in [(1, None), (2, Some(START))] {
        ledger.record(link(number), "", Some(old.clone()));
        let TokenRecord { token, kind, user, issued_at, expires_at, .. } = link(number);
        let request_id = ledger.request_id();
        let spend =
            Spend { token, max: NonZeroU32::MIN, kind, user, issued_at, expires_at, request_id };
        let PkiDevice { serial, not_after, .. } = pki_device(number);
        ledger.apply(Command::SpendOnDevice(DeviceSpend::Pki {
            spend,
            serial,
            not_after,
            origin: origin(),
        }));

        assert_eq!(ledger.details(DeviceId::Pki(serial)).platform(), Platform::Android);
        assert_eq!(ledger.details(old.id()).replaced_at, replaced_at);
    }
}

#[test]
fn a_device_is_outdated_when_it_has_none_of_the_current_roots() {
    let device = DeviceDetails { origin: Some(origin()), ..DeviceDetails::default() };
    for (roots, expected) in
        [(&["new"][..], Some(ProfileChange::RootCa)), (&["new", "root"], None), (&[], None)]
    {
        let mut current = ProfileBasis::clone(&origin().basis.unwrap());
        current.roots = roots.iter().map(|root| BasisDigest::new([root])).collect();
        assert_eq!(device.outdated_by(&current), expected, "{roots:?}");
        assert_eq!(DeviceDetails::default().outdated_by(&current), None);
    }
}

#[test]
fn a_mail_keeps_the_first_address_and_invites_until_a_download() {
    let mut ledger = TestLedger::new();
    let token = link(1).token;
    ledger.record(link(1), "", None);
    for to in ["first@example.com", "second@example.com"] {
        ledger.register(RegistryChange::LinkMailed { token, to: to.parse().unwrap() });
    }
    assert_eq!(ledger.settings().email.unwrap().as_str(), "first@example.com");
    assert_eq!(ledger.state.registry().link(token).unwrap().mailed_at, Some(START));

    ledger.run_until(day(40));
    assert_eq!(ledger.settings().invited_at, Some(START));
    ledger.download(TokenRecord { expires_at: day(50), ..link(2) }).unwrap();
    assert_eq!(ledger.settings().invited_at, None);
}

#[test]
fn a_device_that_stays_connected_costs_one_write_a_day() {
    for device in [None, Some(DeviceRef::Pki(pki_device(1)))] {
        let mut ledger = TestLedger::new();
        let mut writes = Vec::new();
        for at in (0..72).map(|hour| START.plus(hour * 3_600)) {
            if ledger.state.registry().is_news(&alice(), device.as_ref().map(DeviceRef::id), at) {
                ledger.register(RegistryChange::Seen { user: alice(), device: device.clone(), at });
                writes.push(at);
            }
        }
        assert_eq!(writes, [day(0), day(1), day(2)]);
        assert_eq!(ledger.settings().last_seen, Some(day(2)));
    }
}

#[test]
fn devices_are_kept_for_400_days_after_their_expiry_unless_they_are_tests() {
    let mut ledger = TestLedger::new();
    ledger.record(link(1), "", Some(DeviceRef::Pki(pki_device(1))));
    let id = ledger.download(link(1)).unwrap();
    ledger.download(TokenRecord { user: UserName::doctor(), ..link(2) }).unwrap();

    for kept_until in [day(103), day(500)] {
        ledger.run_until(kept_until);
        assert_eq!(ledger.state.downloads().iter().count(), 1);
        assert_eq!(ledger.details(DeviceId::Jeton(id)).platform(), Platform::Android);
        assert_eq!(ledger.state.registry().pki_devices().count(), 1);
    }

    ledger.run_until(day(503));
    assert_eq!(ledger.state.downloads().iter().count(), 0);
    assert_eq!(*ledger.state.registry(), Registry::default());
}
