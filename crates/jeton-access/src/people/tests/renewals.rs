//! The limits of the renewal plan, to the second.

use jeton_api::json::renewals::RenewalObstacle::{
    self, AutologinDenied, Idle, JustRenewed, LiveLink, NoLaterExpiry, NoProfile, Reminded,
};
use jeton_api::json::renewals::RenewalReason::{self, All, Due, Outdated, Pki};
use jeton_api::json::renewals::{RenewalPlan, RenewalQuery};
use jeton_core::token::{Nonce, ProfileKind, TokenId, UnixSeconds};
use jeton_ledger::{
    Command, DeviceRef, ProfileChange, RegistryChange, RevocationCause, TokenRecord,
};
use jeton_openvpn::pki::RenewedRoot;

use super::{Office, day, user};
use crate::people::People;
use crate::people::renewal::{NextProfile, plan};

const LASTING: NextProfile =
    NextProfile { expires_at: Some(day(9_000)), is_issued: true, is_export: false };

fn plan_with(people: &People, reason: RenewalReason, next: Option<NextProfile>) -> RenewalPlan {
    plan(people, &RenewalQuery { reason, ..RenewalQuery::default() }, true, |_, _| next)
}

/// Returns for each planned link or reminder why it is skipped.
fn skipped(office: &Office, reason: RenewalReason) -> Vec<Option<RenewalObstacle>> {
    let plan = plan_with(&office.view(), reason, Some(LASTING));
    plan.devices.iter().chain(&plan.reminders).map(|renewal| renewal.skipped).collect()
}

fn permit_autologin(office: &mut Office, autologin: bool) {
    office.apply(Command::Permit { user: user("ann"), autologin });
}

#[test]
fn plans_only_for_the_user_that_is_asked_for_and_passes_on_doubts() {
    let mut office = Office::new();
    office.pki("ann", 20, None);
    office.pki("bob", 20, None);
    office.index.doubt = Some("unreadable".to_owned());

    let query = RenewalQuery { user: Some(user("bob")), ..RenewalQuery::default() };
    let plan = plan(&office.view(), &query, false, |_, _| Some(LASTING));
    assert_eq!(plan.devices.iter().map(|one| one.user.as_str()).collect::<Vec<_>>(), ["bob"]);
    assert_eq!(plan.warnings, ["unreadable"]);
}

#[test]
fn renews_for_no_reason_what_is_ended_replaced_or_without_access() {
    let expire: fn(&mut Office) = |office| office.now = day(900);
    for (why, end) in [
        ("expired", expire),
        ("past the last day", |office| {
            office.register(RegistryChange::SetLastDay { user: user("ann"), until: Some(day(5)) });
            office.now = day(5);
        }),
        ("revoked", |office| office.index.clients[0].revoked_at = Some(day(0))),
        ("being revoked", |office| {
            let certificate = office.index.clients[0].certificate.clone();
            office.register(RegistryChange::RevokeInPki {
                certificate,
                cause: RevocationCause::Device,
            });
        }),
        ("replaced", |office| {
            let old = DeviceRef::Pki(office.index.clients[0].certificate.clone());
            let link = office.link("ann", Some(old));
            office.download(link, 900);
        }),
    ] {
        let mut office = Office::new();
        office.pki("ann", 900, None);
        assert_eq!(skipped(&office, Pki), [None], "{why}");
        end(&mut office);
        assert_eq!(skipped(&office, Pki), [], "{why}");
    }
}

#[test]
fn renews_an_outdated_device_at_once_and_only_while_it_works() {
    let mut office = Office::new();
    office.sign_in("ann", 900, None);
    assert_eq!(skipped(&office, Outdated), []);
    office.change = Some(ProfileChange::TlsKey);
    assert_eq!(skipped(&office, Outdated), [None]);
    office.now = day(900);
    assert_eq!(skipped(&office, Outdated), []);
}

#[test]
fn waits_for_the_middle_of_a_short_certificate_only_if_it_is_a_successor() {
    for (is_successor, now, is_planned) in [
        (true, day(2), false),
        (false, day(2), true),
        (true, day(11).minus(1), false),
        (true, day(11), true),
    ] {
        let mut office = Office::new();
        let old = DeviceRef::Jeton(office.issue("ann", 20));
        office.now = day(1);
        let link = office.link("ann", Some(old));
        office.download(link, if is_successor { 21 } else { 900 });
        if !is_successor {
            office.issue("ann", 21);
        }

        office.now = now;
        assert_eq!(skipped(&office, Due).len(), usize::from(is_planned), "{is_successor} {now}");
    }
}

#[test]
fn renews_an_autologin_device_only_with_the_permission_or_by_signing_in() {
    for (may_autologin, signs_in, expected) in
        [(false, false, Some(AutologinDenied)), (true, false, None), (false, true, None)]
    {
        let mut office = Office::new();
        permit_autologin(&mut office, true);
        let link = office.link("ann", None);
        let token = TokenId { nonce: Nonce([9; 16]), ..link.token };
        office.download(TokenRecord { kind: ProfileKind::Autologin, token, ..link }, 40);
        permit_autologin(&mut office, may_autologin);
        if signs_in {
            office.bind("ann");
        }

        office.now = day(30);
        let is_autologin =
            |_: &_, kind: ProfileKind| (kind == ProfileKind::Autologin).then_some(LASTING);
        let plan = plan(&office.view(), &RenewalQuery::default(), true, is_autologin);
        let renewal = if signs_in { &plan.reminders[0] } else { &plan.devices[0] };
        assert_eq!((renewal.skipped, renewal.profile_type), (expected, ProfileKind::Autologin));
    }
}

#[test]
fn gives_a_link_for_a_due_device_only_if_the_new_certificate_lasts_longer() {
    let ending = |expires_at: Option<UnixSeconds>| Some(NextProfile { expires_at, ..LASTING });
    for (now, reason, next, expected) in [
        (day(1), Due, ending(Some(day(20))), Some(NoLaterExpiry)),
        (day(1), Due, ending(Some(day(20).plus(1))), None),
        (day(1), Due, ending(None), None),
        (day(0), Due, ending(Some(day(20))), None),
        (day(1), Outdated, ending(Some(day(20))), None),
        (day(1), Outdated, Some(NextProfile { is_issued: false, ..LASTING }), None),
        (day(1), Outdated, None, Some(NoProfile)),
    ] {
        let mut office = Office::new();
        office.issue("ann", 20);
        office.change = Some(ProfileChange::TlsKey);
        office.now = now;
        let plan = plan_with(&office.view(), reason, next);
        assert_eq!(plan.devices[0].skipped, expected, "{now} {reason:?} {next:?}");
    }
}

#[test]
fn reminds_again_after_seven_days_and_names_other_obstacles_first() {
    let mut office = Office::new();
    let device = office.sign_in("ann", 40, None);
    office.now = day(25);
    office.register(RegistryChange::Reminded(device));
    assert_eq!(plan_with(&office.view(), Due, None).reminders[0].skipped, Some(NoProfile));

    for (now, expected) in [(day(32).minus(1), Some(Reminded)), (day(32), None)] {
        office.now = now;
        assert_eq!(skipped(&office, Due), [expected]);
    }
}

#[test]
fn takes_a_user_for_idle_after_90_days_unless_a_link_is_live() {
    let mut office = Office::new();
    office.register(RegistryChange::WatchConnections);
    let device = DeviceRef::Jeton(office.issue("ann", 100));
    for (now, expected) in [(day(90).minus(1), None), (day(90), Some(Idle))] {
        office.now = now;
        office.connect(&[]);
        assert_eq!(skipped(&office, Due), [expected]);
    }
    office.link("ann", Some(device));
    assert_eq!(skipped(&office, Due), [Some(LiveLink)]);
}

#[test]
fn gives_no_link_for_a_name_that_a_link_cannot_have() {
    for (name, expected) in
        [("ann", None), ("ann ", Some(NoProfile)), ("e\u{301}", Some(NoProfile))]
    {
        let mut office = Office::new();
        office.pki(name, 20, None);
        assert_eq!(skipped(&office, Due), [expected], "{name:?}");
    }
}

#[test]
fn all_renews_each_working_device_however_new_unless_it_is_replaced_or_has_a_link() {
    let mut office = Office::new();
    let old = office.issue("ann", 9_000);
    office.pki("bob", 9_000, None);
    office.pki("eve", 9_000, Some(0));
    office.now = day(1);
    assert_eq!(skipped(&office, Due), []);
    assert_eq!(skipped(&office, All), [None, None]);

    let link = office.link("ann", Some(DeviceRef::Jeton(old)));
    assert_eq!(skipped(&office, All), [Some(LiveLink), None]);
    // The successor takes the place of the replaced device.
    office.download(link, 9_000);
    assert_eq!(skipped(&office, All), [Some(JustRenewed), None]);
}

#[test]
fn every_selection_leaves_out_a_certificate_that_was_issued_for_less_than_a_year() {
    for reason in RenewalReason::ALL {
        for (days, is_renewed) in [(30, false), (364, false), (365, true), (825, true)] {
            let mut office = Office::new();
            let serial = office.pki_for("gus", days, 20).serial;
            let older_clients = vec![(serial, None)];
            office.index.renewed_root =
                Some(RenewedRoot { fingerprint: "0A".into(), older_clients });

            let plan = plan_with(&office.view(), reason, Some(LASTING));
            assert_eq!(plan.devices.len(), usize::from(is_renewed), "{reason:?} {days}");
            assert_eq!(plan.guests, Vec::from_iter((!is_renewed).then(|| user("gus"))));
            let warnings = plan.warnings.concat();
            for words in ["gus.pki-01", "less than a year", "--until", "--include-guests"] {
                assert_eq!(warnings.contains(words), !is_renewed, "{warnings}");
            }
        }
    }
}

#[test]
fn renews_a_short_certificate_only_after_a_decision() {
    type Decision = fn(&mut Office, &mut RenewalQuery);
    let decisions: [(Decision, Option<u64>); 7] = [
        (|_, _| (), None),
        (|_, query| query.includes_idle = true, None),
        (|_, query| query.user = Some(user("gus")), None),
        (|_, query| query.includes_guests = true, Some(9_000)),
        (
            |office, _| {
                office.register(RegistryChange::SetLastDay {
                    user: user("gus"),
                    until: Some(day(50)),
                });
            },
            Some(50),
        ),
        // The administrator chooses the lifetime of a successor from the PKI.
        (|office, _| office.issues = false, Some(9_000)),
        // A lost file decides nothing.
        (|office, _| office.index.clients[0].not_before = None, None),
    ];
    for (number, (decide, valid_until)) in decisions.into_iter().enumerate() {
        let (mut office, mut query) = (Office::new(), RenewalQuery::default());
        office.pki_for("gus", 30, 10);
        office.now = day(17);
        decide(&mut office, &mut query);

        let plan = plan(&office.view(), &query, false, |_, _| Some(LASTING));
        let ends: Vec<_> = plan.devices.iter().map(|it| it.profile_valid_until.unwrap()).collect();
        assert_eq!(ends, valid_until.map(day).as_slice(), "{number}");
        assert_eq!(plan.warnings.is_empty(), valid_until.is_some(), "{number}");
    }
}

#[test]
fn a_guest_is_neither_called_idle_nor_named_again_after_getting_a_link() {
    let mut office = Office::new();
    office.register(RegistryChange::WatchConnections);
    let certificate = office.pki_for("gus", 100, 100);
    office.now = day(95);
    office.connect(&[]);
    assert_eq!(skipped(&office, Due), []);

    office.link("gus", Some(DeviceRef::Pki(certificate)));
    assert_eq!(skipped(&office, Due), [Some(LiveLink)]);
}

#[test]
fn a_last_day_shortens_the_new_profile_unless_that_is_an_export() {
    let mut office = Office::new();
    office.pki("ann", 20, None);
    office.register(RegistryChange::SetLastDay { user: user("ann"), until: Some(day(50)) });
    for (is_export, end) in [(false, 50), (true, 9_000)] {
        let plan = plan_with(&office.view(), Due, Some(NextProfile { is_export, ..LASTING }));
        assert_eq!(plan.devices[0].profile_valid_until, Some(day(end)));
    }
}
