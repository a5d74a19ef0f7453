//! Decides which devices get a renewal link. Pure.
//!
//! A timer runs the plan each day. So a device must drop out of it once its link is sent or used,
//! and must not be in it if a new profile would not help.
//!
//! A user who adds devices by signing in gets a reminder instead, which has no token. A link would
//! extend the access of a person whom the provider no longer admits.
//!
//! A guest's short certificate is left out unless the query includes guests, because its successor
//! would turn a few weeks of access into years.

use jeton_api::json::people::DeviceSource;
use jeton_api::json::renewals::{
    PlannedRenewal, RenewalObstacle, RenewalPlan, RenewalQuery, RenewalReason,
};
use jeton_core::token::{IpNetwork, NewUserName, ProfileKind, UnixSeconds, UserName};
use jeton_openvpn::findings::some_of;

use super::device::Device;
use super::person::{Person, UserLink};
use super::view::People;

/// A user who has not connected for this many seconds may have left.
pub(super) const IDLE_S: u64 = 90 * 86_400;

/// The least time between two reminders about one device, in seconds.
const REMINDER_INTERVAL_S: u64 = 7 * 86_400;

/// For how many seconds a renewal of all devices takes a renewed one for its own result.
const JUST_RENEWED_S: u64 = 7 * 86_400;

/// Why a temporary certificate is not renewed, and the two ways to renew it anyway.
pub(super) const WHY_TEMPORARY: &str = "a certificate that your PKI issued for less than a year, or \
    whose lifetime is unknown, is temporary access. To extend it, set a last day with `jeton user set \
    NAME --until WHEN`; or, for the full lifetime, add `--user NAME --include-guests` to `jeton device \
    renew`";

/// What a download would deliver now.
#[derive(Clone, Copy, Debug)]
pub struct NextProfile {
    /// When its certificate expires; `None` if it has none.
    pub expires_at: Option<UnixSeconds>,
    /// Whether jeton's CA issues its certificate.
    pub is_issued: bool,
    /// Whether it is an exported profile, which keeps working after its user's last day.
    pub is_export: bool,
}

impl NextProfile {
    /// Returns when it stops working for `person`; `None` if it never does.
    fn valid_until(self, person: &Person) -> Option<UnixSeconds> {
        let last_day = person.until().filter(|_| !self.is_export);
        self.expires_at.into_iter().chain(last_day).min()
    }
}

/// Returns the devices that need a new profile. `next_profile` returns `None` if there is no profile
/// to deliver.
pub fn plan(
    people: &People,
    query: &RenewalQuery,
    has_sign_in: bool,
    next_profile: impl Fn(&UserName, ProfileKind) -> Option<NextProfile>,
) -> RenewalPlan {
    let now = people.now;
    let is_asked = |person: &&Person| query.user.as_ref().is_none_or(|user| *user == person.name);
    let mut plan = RenewalPlan { warnings: people.doubts(), ..RenewalPlan::default() };
    // Only this selection covers the devices that it brings about itself.
    let is_for_everyone = query.reason == RenewalReason::All && query.user.is_none();
    let mut temporary = Vec::new();
    for person in people.users().filter(is_asked).filter(|person| person.has_access(now)) {
        let for_user = user_obstacle(people, person, query);
        let signs_in = has_sign_in && person.is_self_service();
        for device in person.devices.iter().filter(|device| device.needs_renewal(query.reason)) {
            // A certificate for 30 days or less is due from its first day.
            let is_early = query.reason == RenewalReason::Due && device.is_in_first_half(now);
            if is_early && (signs_in || device.replaces.is_some()) {
                continue;
            }

            let for_link = person.renewal_link(device).map(|_| RenewalObstacle::LiveLink);
            if device.is_temporary && !query.includes_guests && for_link.is_none() {
                temporary.push(device);
                continue;
            }

            let kind = device.renewal_kind();
            let mut next = None;
            let skipped = for_link.or(for_user).or_else(|| {
                if is_for_everyone && is_just_renewed(people, person, device) {
                    return Some(RenewalObstacle::JustRenewed);
                }
                if kind == ProfileKind::Autologin && !person.may_autologin && !signs_in {
                    return Some(RenewalObstacle::AutologinDenied);
                }
                next = next_profile(&person.name, kind);
                profile_obstacle(device, query.reason, next, now)
            });
            if signs_in {
                let skipped = skipped.or_else(|| reminder_obstacle(device, now));
                plan.reminders.push(entry(person, device, skipped));
            } else {
                let next = next.filter(|_| skipped.is_none());
                plan.devices.push(PlannedRenewal {
                    profile_valid_until: next.and_then(|next| next.valid_until(person)),
                    ..entry(person, device, skipped)
                });
            }
        }
    }
    name_guests(&mut plan, &temporary);
    plan
}

/// Adds the users of the `temporary` devices, which are sorted by user, and one warning for all.
fn name_guests(plan: &mut RenewalPlan, temporary: &[&Device]) {
    if temporary.is_empty() {
        return;
    }
    plan.guests = temporary.iter().map(|device| device.user.clone()).collect();
    plan.guests.dedup();
    let names = some_of(temporary.iter().map(|device| device.name()));
    plan.warnings.push(format!("jeton does not renew {names}, because {WHY_TEMPORARY}"));
}

fn entry(person: &Person, device: &Device, skipped: Option<RenewalObstacle>) -> PlannedRenewal {
    let unmailed = person.renewal_link(device).filter(|link| link.mailed_at.is_none());
    PlannedRenewal {
        unmailed_link: unmailed.map(|link| link.token.record.token.nonce),
        device: device.name(),
        user: person.name.clone(),
        label: device.shown_label(),
        platform: device.details.platform().title().map(str::to_owned),
        expires_at: device.expires_at,
        profile_type: device.renewal_kind(),
        network: device.renewal_network(),
        access_until: person.until(),
        email: person.settings.email.clone(),
        language: person.language.map(|language| language.to_string()),
        skipped,
        rule: None,
        profile_valid_until: None,
    }
}

impl Person {
    /// Returns a link that renews `device` and still works.
    pub fn renewal_link(&self, device: &Device) -> Option<&UserLink> {
        self.live_links().find(|link| link.renews == Some(device.id))
    }
}

impl Device {
    /// Returns `true` if the device needs a new profile for `reason`.
    pub fn needs_renewal(&self, reason: RenewalReason) -> bool {
        // A revoked certificate works until the servers know of its revocation.
        if self.is_replaced() || self.revocation_request.is_some() || self.revoked_at.is_some() {
            return false;
        }
        // The line that is missing from the index may have been a revocation.
        if self.is_unindexed {
            return false;
        }
        match reason {
            RenewalReason::Due => self.is_due,
            RenewalReason::Outdated => self.is_in_use() && self.outdated_by.is_some(),
            RenewalReason::Pki => self.is_working() && self.source() == DeviceSource::Pki,
            RenewalReason::All => self.is_in_use(),
        }
    }

    /// Returns the kind of profile that a renewal link delivers.
    pub fn renewal_kind(&self) -> ProfileKind {
        self.kind.unwrap_or_default()
    }

    /// Returns the network limit of a renewal link.
    pub fn renewal_network(&self) -> Option<IpNetwork> {
        self.details.origin.as_ref()?.network
    }

    /// Returns `true` if the certificate has more than half of its time left.
    pub fn is_in_first_half(&self, now: UnixSeconds) -> bool {
        self.created_at.is_some_and(|at| now.get() < at.get().midpoint(self.expires_at.get()))
    }
}

/// Returns `true` if the profile of `device` came from a recent renewal link, and still fits.
fn is_just_renewed(people: &People, person: &Person, device: &Device) -> bool {
    let is_recent = |at: UnixSeconds| people.now < at.plus(JUST_RENEWED_S);
    if device.outdated_by.is_some() || !device.is_working() {
        return false;
    }
    if people.serves_any_user {
        return device.created_at.is_some_and(is_recent) && device.replaces.is_some();
    }
    // A certificate that jeton only passes on has no date, and its renewal may deliver it again.
    let is_used = |link: &&UserLink| link.renews == Some(device.id) && link.token.used > 0;
    let repeats = person.links.iter().filter(is_used).map(|link| link.token.record.issued_at);
    let replacements = person.devices.iter().filter_map(|device| device.details.replaced_at);
    device.is_from_jeton() && repeats.chain(replacements).any(is_recent)
}

fn reminder_obstacle(device: &Device, now: UnixSeconds) -> Option<RenewalObstacle> {
    let next_at = device.details.reminded_at?.plus(REMINDER_INTERVAL_S);
    (now < next_at).then_some(RenewalObstacle::Reminded)
}

fn user_obstacle(
    people: &People,
    person: &Person,
    query: &RenewalQuery,
) -> Option<RenewalObstacle> {
    let new_name = NewUserName::try_from(person.name.clone());
    if !query.includes_idle && people.is_idle(person, IDLE_S) {
        Some(RenewalObstacle::Idle)
    } else if !new_name.is_ok_and(|name| *name.name() == person.name) {
        // A certificate of the PKI can have a name that a link cannot.
        Some(RenewalObstacle::NoProfile)
    } else {
        None
    }
}

fn profile_obstacle(
    device: &Device,
    reason: RenewalReason,
    next: Option<NextProfile>,
    now: UnixSeconds,
) -> Option<RenewalObstacle> {
    let Some(next) = next else {
        return Some(if device.is_reassigned() {
            RenewalObstacle::Assigned
        } else {
            RenewalObstacle::NoProfile
        });
    };
    // Two certificates of the same second expire together, even if no CA limits them.
    let is_capped =
        device.created_at != Some(now) && next.expires_at.is_some_and(|at| at <= device.expires_at);
    match reason {
        RenewalReason::Due if is_capped => Some(RenewalObstacle::NoLaterExpiry),
        RenewalReason::Pki if !next.is_issued => Some(RenewalObstacle::NotIssuing),
        RenewalReason::Due | RenewalReason::Outdated | RenewalReason::Pki | RenewalReason::All => {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use RenewalObstacle::{
        Idle, JustRenewed, LiveLink, NoLaterExpiry, NoProfile, NotIssuing, Reminded,
    };
    use RenewalReason::{Due, Outdated, Pki};
    use jeton_ledger::{
        Command, DeviceRef, DownloadRule, ProfileChange, RegistryChange, RevocationCause,
    };
    use jeton_openvpn::findings::RefusedCas;

    use super::*;
    use crate::people::test_support::{Office, day, user};

    const LASTING: NextProfile =
        NextProfile { expires_at: Some(day(9_000)), is_issued: true, is_export: false };

    fn planned(
        office: &Office,
        reason: RenewalReason,
        next: Option<NextProfile>,
    ) -> Vec<PlannedRenewal> {
        let query = RenewalQuery { reason, ..RenewalQuery::default() };
        plan(&office.view(), &query, false, |_, _| next).devices
    }

    fn obstacles(office: &Office) -> Vec<Option<RenewalObstacle>> {
        planned(office, Due, Some(LASTING)).iter().map(|renewal| renewal.skipped).collect()
    }

    #[test]
    fn each_reason_selects_its_devices() {
        let mut office = Office::new();
        office.issue("due", 110);
        office.issue("expired", 90);
        office.issue("long-expired", 60);
        office.issue("valid", 900);
        office.pki("revoked", 110, Some(1));
        let certificate = office.pki("being-revoked", 110, None);
        office
            .register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Device });
        office.pki("left", 110, None);
        office.register(RegistryChange::SetLastDay { user: user("left"), until: Some(day(99)) });
        office.now = day(100);
        let users = |office: &Office, reason| -> Vec<_> {
            planned(office, reason, Some(LASTING)).iter().map(|one| one.user.to_string()).collect()
        };

        assert_eq!(users(&office, Due), ["due", "expired"]);
        assert_eq!(users(&office, Outdated), [""; 0]);
        office.change = Some(ProfileChange::TlsKey);
        assert_eq!(users(&office, Outdated), ["due", "valid"]);
        office.pki("installed", 900, None);
        assert_eq!(users(&office, Pki), ["installed"]);
    }

    #[test]
    fn a_device_of_a_revoked_ca_is_revoked_and_still_gets_a_link() {
        let mut office = Office::new();
        office.issue("old", 900);
        let id = office.issue("lost", 900);
        let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
        office.apply(Command::EndDownloads(rule));
        office.pki("older", 900, None);
        office.now = day(1);
        office.issue("new", 900);
        office.refused_cas = RefusedCas::until(day(0));

        let people = office.view();
        let working = people.devices().filter(|device| device.is_working());
        assert!(working.map(|device| device.user.as_str()).eq(["new", "older"]));
        let plan = planned(&office, RenewalReason::All, Some(LASTING));
        assert!(plan.iter().map(|one| one.user.as_str()).eq(["new", "old", "older"]));
    }

    #[test]
    fn asks_again_only_after_a_link_has_expired_unused() {
        let mut office = Office::new();
        let old = DeviceRef::Jeton(office.issue("ann", 20));
        office.now = day(1);
        office.link("ann", None);
        assert_eq!(obstacles(&office), [None]);

        office.link("ann", Some(old.clone()));
        assert_eq!(obstacles(&office), [Some(LiveLink)]);
        office.now = day(2);
        assert_eq!(obstacles(&office), [None]);

        // The new certificate is due from its first day.
        let link = office.link("ann", Some(old));
        office.download(link, 22);
        for (today, expected) in [(3, 0), (11, 0), (12, 1)] {
            office.now = day(today);
            assert_eq!(obstacles(&office).len(), expected, "day {today}");
        }
    }

    fn skipped_by_all(office: &Office) -> Vec<Option<RenewalObstacle>> {
        let plan = planned(office, RenewalReason::All, Some(LASTING));
        plan.iter().map(|renewal| renewal.skipped).collect()
    }

    #[test]
    fn a_renewal_of_all_skips_a_renewed_device_for_a_week_unless_it_needs_another_profile() {
        let mut office = Office::new();
        let old = DeviceRef::Jeton(office.issue("ann", 800));
        office.now = day(1);
        let link = office.link("ann", Some(old));
        office.download(link, 902);
        // A further device of the same minute is no successor.
        office.issue("ann", 901);
        assert_eq!(skipped_by_all(&office), [Some(JustRenewed), None]);

        let (reason, user) = (RenewalReason::All, Some(user("ann")));
        let named = RenewalQuery { reason, user, ..RenewalQuery::default() };
        let plan = plan(&office.view(), &named, false, |_, _| Some(LASTING));
        assert_eq!(plan.devices[0].skipped, None);

        office.change = Some(ProfileChange::TlsKey);
        assert_eq!(skipped_by_all(&office), [None, None]);
        office.change = None;
        office.refused_cas = RefusedCas::until(day(1));
        assert!(skipped_by_all(&office).iter().all(Option::is_none));
        office.refused_cas = RefusedCas::default();

        for (today, expected) in [(7, Some(JustRenewed)), (8, None)] {
            office.now = day(today);
            assert_eq!(skipped_by_all(&office)[0], expected, "day {today}");
        }
    }

    #[test]
    fn a_renewal_of_all_skips_a_certificate_of_the_pki_that_a_renewal_has_just_delivered() {
        for is_reissued in [false, true] {
            let mut office = Office::new();
            office.issues = false;
            let old = office.pki("ann", 900, None);
            office.deliver(&old, "ann");
            assert_eq!(skipped_by_all(&office), [None]);

            let link = office.link("ann", Some(DeviceRef::Pki(old.clone())));
            let new = if is_reissued { office.pki("ann", 901, None) } else { old };
            office.deliver_by(link, &new);
            assert_eq!(skipped_by_all(&office), [Some(JustRenewed)], "{is_reissued}");
            office.now = day(7);
            assert_eq!(skipped_by_all(&office), [None], "{is_reissued}");
        }
    }

    #[test]
    fn a_certificate_without_its_file_is_a_guests_unless_it_has_a_year_left() {
        let mut office = Office::new();
        office.pki("guest", 300, None);
        office.pki("staff", 400, None);
        office.index.clients.iter_mut().for_each(|client| client.not_before = None);
        let query = RenewalQuery { reason: Pki, ..RenewalQuery::default() };
        let plan = plan(&office.view(), &query, false, |_, _| Some(LASTING));
        assert_eq!(plan.guests, [user("guest")]);
        assert!(plan.devices.iter().map(|one| one.user.as_str()).eq(["staff"]));
    }

    #[test]
    fn a_link_for_one_device_does_not_hold_back_another_device() {
        let mut office = Office::new();
        let first = DeviceRef::Jeton(office.issue("ann", 21));
        office.issue("ann", 20);
        office.now = day(1);
        let link = office.link("ann", Some(first)).token;
        assert_eq!(obstacles(&office), [Some(LiveLink), None]);

        let unmailed = |office: &Office| planned(office, Due, Some(LASTING))[0].unmailed_link;
        assert_eq!(unmailed(&office), Some(link.nonce));
        office
            .register(RegistryChange::LinkMailed { token: link, to: "a@a.test".parse().unwrap() });
        assert_eq!(unmailed(&office), None);
    }

    #[test]
    fn a_self_service_user_gets_no_link_for_any_device() {
        let mut office = Office::new();
        office.sign_in("ann", 90, None);
        office.issue("ann", 90);
        office.bind("bound");
        office.issue("bound", 90);
        office.issue("other", 90);
        office.now = day(80);

        let users = |list: &[PlannedRenewal]| {
            list.iter().map(|one| one.user.as_str()).collect::<Vec<_>>().join(" ")
        };
        for (has_sign_in, expected) in
            [(true, ["other", "ann ann bound"]), (false, ["ann ann bound other", ""])]
        {
            let query = RenewalQuery::default();
            let plan = plan(&office.view(), &query, has_sign_in, |_, _| Some(LASTING));
            assert_eq!([users(&plan.devices), users(&plan.reminders)], expected);
        }
    }

    #[test]
    fn reminds_weekly_from_the_middle_of_a_short_certificate_until_it_is_replaced() {
        let reminder = |office: &Office| {
            let plan = plan(&office.view(), &RenewalQuery::default(), true, |_, _| Some(LASTING));
            plan.reminders.first().map(|reminder| reminder.skipped)
        };
        let mut office = Office::new();
        let device = office.sign_in("ann", 20, None);
        for (today, expected) in [
            (0, None),
            (9, None),
            (10, Some(None)),
            (16, Some(Some(Reminded))),
            (17, Some(None)),
            (18, Some(Some(Reminded))),
        ] {
            office.now = day(today);
            assert_eq!(reminder(&office), expected, "day {today}");
            if expected == Some(None) {
                office.register(RegistryChange::Reminded(device.clone()));
            }
        }

        office.sign_in("ann", 20, Some(device));
        office.now = day(27);
        assert_eq!(reminder(&office), None);
    }

    #[test]
    fn only_lists_a_user_who_may_have_left() {
        let mut office = Office::new();
        office.register(RegistryChange::WatchConnections);
        office.issue("ann", 100);
        for (today, expected) in [(89, None), (91, Some(Idle))] {
            office.now = day(today);
            // Her silence counts only while the server reports.
            office.connect(&[]);
            assert_eq!(obstacles(&office), [expected], "day {today}");
        }

        let query = RenewalQuery { includes_idle: true, ..RenewalQuery::default() };
        assert_eq!(
            plan(&office.view(), &query, false, |_, _| Some(LASTING)).devices[0].skipped,
            None
        );
    }

    #[test]
    fn gives_no_link_that_would_not_help() {
        let mut office = Office::new();
        office.pki("ann", 20, None);
        for (reason, next, expected) in [
            (Due, None, Some(NoProfile)),
            (Due, Some(NextProfile { expires_at: Some(day(20)), ..LASTING }), Some(NoLaterExpiry)),
            (Due, Some(NextProfile { is_issued: false, ..LASTING }), None),
            (Pki, Some(NextProfile { is_issued: false, ..LASTING }), Some(NotIssuing)),
            (Pki, Some(NextProfile { expires_at: Some(day(10)), ..LASTING }), None),
        ] {
            assert_eq!(planned(&office, reason, next)[0].skipped, expected, "{reason:?} {next:?}");
        }
    }
}
