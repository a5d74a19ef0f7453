//! The findings about users and their devices. Pure.

use jeton_api::json::people::{DeviceSource, DeviceState};
use jeton_core::problem::{LAST_WEEK_S, Level};
use jeton_core::text::{counted, shell};
use jeton_core::token::UnixSeconds;
use jeton_ledger::ProfileChange;
use jeton_openvpn::findings::{FindingName, USE_PLAIN_NAMES, UserRules, VpnFinding, some_of};

use super::renewal::{IDLE_S, WHY_TEMPORARY};
use super::sources::PeopleSettings;
use crate::people::{Device, People, Person};

/// The label by which an administrator says that a revoked certificate's user has moved to jeton.
/// Administrators type it, and ledgers store it as an ordinary label, so it must not change.
const MOVED: &str = "moved";

/// How many seconds after a run of the daily renewals the next one is expected at the latest.
const NEXT_MAILING_WITHIN_S: u64 = 36 * 3_600;

/// Returns the findings about devices that need attention, except those that the `settings` ignore.
pub fn check_people(people: &People, settings: &PeopleSettings) -> Vec<VpnFinding> {
    let mut found: Vec<_> = people.users().filter_map(revoked_in_pki_only).collect();
    found.extend(expiring(people));
    let (with_old_root, changed): (Vec<_>, Vec<_>) = outdated_devices(people)
        .partition(|device| matches!(device.outdated_by, Some(ProfileChange::RootRenewed(_))));
    found.extend(outdated(&changed));
    found.extend(old_root(&with_old_root, people.now));
    found.extend(escaped_rules(people, &settings.user_rules));
    found.extend(escaped_successors(people, &settings.user_rules));
    found.retain(|finding| !finding.is_among(&settings.ignore));
    found
}

/// Reports the users who have `rules`, and a link or a device from jeton although each device gets a
/// name of its own. A file for any other name, such as that of a router, does no harm.
fn bypassed_rules(people: &People, rules: &[UserRules]) -> Option<VpnFinding> {
    let mut users = Vec::new();
    for person in people.users() {
        let user = person.name.as_str();
        for server in rules.iter().filter(|server| server.has_rule_for(user)) {
            let mut devices = person.devices.iter().filter(|it| it.source() == DeviceSource::Jeton);
            if devices.any(|it| it.is_working() && server.escape_level(user, &it.name()).is_some())
                || person.live_links().next().is_some()
            {
                users.push(user);
                break;
            }
        }
    }
    let first = users.first()?;
    let cause = format!(
        "each device has a common name of its own, so the files in `client-config-dir` do not apply \
         to {}, whose links deliver nothing",
        some_of(&users)
    );
    let remedy = format!(
        "remove those files, or {USE_PLAIN_NAMES}. Existing devices keep their names: renew them \
         with `jeton device renew --all {}`, and then revoke the old ones with `jeton device revoke`",
        shell::option("--user", first)
    );
    Some(VpnFinding::about_devices(FindingName::NameRulesBypassed, Level::Fault, cause, remedy))
}

/// Reports the devices that still have names of their own, so that a server does not apply the
/// `rules` of their users.
fn escaped_rules(people: &People, rules: &[UserRules]) -> Option<VpnFinding> {
    if people.serves_any_user && !people.has_plain_names {
        return bypassed_rules(people, rules);
    }
    let mut escaping = Vec::new();
    // The ledger stores no common names. But jeton knows the last connection of a device from its own
    // CA only if a server has listed that device under a name of its own.
    for device in people.devices().filter(|it| it.is_working() && it.last_seen.time().is_some()) {
        if device.source() == DeviceSource::Jeton {
            let (user, name) = (device.user.as_str(), device.name());
            let level = rules.iter().filter_map(|it| it.escape_level(user, &name)).min();
            escaping.extend(level.map(|level| (level, device)));
        }
    }
    // Errors sort first, so that a long list still names the disabled users.
    escaping.sort_by_key(|(level, _)| *level);
    let (level, first) = *escaping.first()?;
    let devices: Vec<_> = escaping.iter().map(|(_, device)| *device).collect();

    let even = if level == Level::Fault { ", not even `disable`" } else { "" };
    let cause = format!(
        "the files in `client-config-dir` do not apply to devices that still have a common name of \
         their own{even}: {} ({})",
        describe(&devices),
        some_of(devices.iter().map(|device| device.name()))
    );
    let remedy = format!(
        "renew each with `jeton device renew --all {}`, and then revoke the old one with `jeton \
         device revoke {}`; or link the user's file to the device's name, as \"Rules for one \
         user\" in the manual shows",
        shell::option("--user", first.user.as_str()),
        shell::operand(&first.name())
    );
    Some(VpnFinding::about_devices(FindingName::NameRulesBypassed, level, cause, remedy))
}

/// Reports the renewed devices to which a server does not apply the file of their predecessor. A renewal
/// checks that when it mints the link, but the administrator may write the file later.
fn escaped_successors(people: &People, rules: &[UserRules]) -> Option<VpnFinding> {
    let mut escaping = Vec::new();
    for person in people.users() {
        // A file with the user's own name is reported by `escaped_rules`.
        for old in person.devices.iter().filter(|it| it.is_working() && it.has_other_name()) {
            let Some(old_name) = old.older_common_name() else { continue };
            let successors = people.state.successions().descendants(old.id);
            for new in
                person.devices.iter().filter(|it| it.is_working() && successors.contains(&it.id))
            {
                let name = match new.older_common_name() {
                    Some(name) => name.to_owned(),
                    None if people.has_plain_names => new.user.to_string(),
                    None => new.name(),
                };
                let levels =
                    rules.iter().filter_map(|it| it.successor_escape_level(old_name, &name));
                escaping.extend(levels.min().map(|level| (level, old, new)));
            }
        }
    }
    escaping.sort_by_key(|(level, ..)| *level);
    let (level, old, new) = *escaping.first()?;

    let even = if level == Level::Fault { ", not even `disable`" } else { "" };
    let pairs =
        escaping.iter().map(|(_, old, new)| format!("{} for {}", new.name(), old.described()));
    let cause = format!(
        "the files of older certificates in `client-config-dir` do not apply to the devices that have \
         replaced them{even}: {}",
        some_of(pairs)
    );
    let remedy = format!(
        "if a file is meant only for the old certificate, run `jeton device revoke {}`. Otherwise, \
         copy it to the new common name, or run `jeton device revoke {}`",
        shell::operand(&old.name()),
        shell::operand(&new.name())
    );
    Some(VpnFinding::about_devices(FindingName::NameRulesBypassed, level, cause, remedy))
}

fn expiring(people: &People) -> Option<VpnFinding> {
    let needs_warning = |device: &&Device| match device.source() {
        DeviceSource::Jeton => !device.details.is_self_service,
        // `certificate-expires` covers the certificates of the PKI that jeton delivers.
        DeviceSource::Pki => people.serves_any_user,
    };
    let last_mailing = last_renewal_mailing(people);
    let mut due = Vec::new();
    for person in people.users().filter(|person| !people.is_idle(person, IDLE_S)) {
        let devices = person.devices.iter().filter(|device| device.is_due).filter(needs_warning);
        due.extend(
            devices.filter(|device| !is_being_renewed(person, device, last_mailing, people.now)),
        );
    }
    let first = due.iter().map(|device| device.expires_at).min()?;

    let when =
        if people.now < first { "expire within 30 days" } else { "have expired or soon will" };
    let cause = format!("profiles {when}, the first at {first}: {}", describe(&due));
    let renew = "`jeton device list --due` lists them, and `jeton device renew` makes new links";
    Some(VpnFinding::warning(FindingName::DevicesExpire, cause, renewal_remedy(renew, &due)))
}

/// Returns when a renewal link that still works was last emailed.
fn last_renewal_mailing(people: &People) -> Option<UnixSeconds> {
    let links = people.devices().filter_map(|device| device.emailed_renewal.as_ref());
    links.filter(|time| time.contains(&people.now)).map(|time| time.start).max()
}

/// Returns `true` if the administrator need not act on a due `device` yet: its user has an emailed
/// link, or is about to get one from the timer.
fn is_being_renewed(
    person: &Person,
    device: &Device,
    last_mailing: Option<UnixSeconds>,
    now: UnixSeconds,
) -> bool {
    let needs_link_from = device.needs_link_from();
    // In a large company, some device always waits for the next morning.
    let awaits_timer = person.settings.email.is_some()
        && !device.is_temporary
        && last_mailing
            .is_some_and(|at| at < needs_link_from && now < at.plus(NEXT_MAILING_WITHIN_S));
    now < device.expires_at.minus(LAST_WEEK_S) && (now < needs_link_from || awaits_timer)
}

/// Returns the advice to `renew` the `devices`, and says which of them that command skips.
fn renewal_remedy(renew: &str, devices: &[&Device]) -> String {
    let temporary: Vec<_> = devices.iter().copied().filter(|it| it.is_temporary).collect();
    if temporary.is_empty() {
        return renew.to_owned();
    }
    format!("{renew}. The renewal skips {}, because {WHY_TEMPORARY}", describe(&temporary))
}

fn outdated_devices(people: &People) -> impl Iterator<Item = &Device> {
    people
        .users()
        .filter(|person| person.has_access(people.now))
        .flat_map(|person| &person.devices)
        .filter(|device| device.state == DeviceState::Outdated)
}

fn outdated(devices: &[&Device]) -> Option<VpnFinding> {
    if devices.is_empty() {
        return None;
    }

    let changes = devices.iter().filter_map(|device| device.outdated_by);
    let mut changed: Vec<_> = changes
        .map(|change| match change {
            ProfileChange::Address => "address, port or protocol",
            ProfileChange::TlsKey | ProfileChange::TlsCryptV2 => "TLS key",
            ProfileChange::RootCa | ProfileChange::RootRenewed(_) => "root CA or fingerprint",
        })
        .collect();
    changed.sort_unstable();
    changed.dedup();
    let cause = format!(
        "profiles are outdated, because the server's {} changed after their download: {}",
        changed.join(" and its "),
        describe(devices)
    );
    let remedy = "`jeton device renew --outdated` makes new links; or undo the change, which \
                  locks out the profiles that were downloaded since";
    Some(VpnFinding::warning(FindingName::DevicesOutdated, cause, renewal_remedy(remedy, devices)))
}

fn old_root(devices: &[&Device], now: UnixSeconds) -> Option<VpnFinding> {
    if devices.is_empty() {
        return None;
    }
    let expiry = |device: &&Device| {
        if let Some(ProfileChange::RootRenewed(expiry)) = device.outdated_by {
            expiry
        } else {
            None
        }
    };
    let end = match devices.iter().filter_map(expiry).min() {
        Some(first) if first <= now => format!("stopped connecting at {first}"),
        Some(first) => format!("stop connecting at {first}"),
        None => "stop connecting when that expires".to_owned(),
    };
    let cause = format!(
        "profiles have the root CA's certificate from before its renewal, and {end}: {}",
        describe(devices)
    );
    let remedy = "`jeton device renew --outdated` makes new links";
    Some(VpnFinding::warning(FindingName::DevicesHaveOldCa, cause, renewal_remedy(remedy, devices)))
}

/// Returns a text such as `3 devices of alice, bob`. The devices are sorted by user.
fn describe(devices: &[&Device]) -> String {
    let mut users: Vec<_> = devices.iter().map(|device| device.user.as_str()).collect();
    users.dedup();
    format!("{} of {}", counted(devices.len(), "device"), some_of(users))
}

/// Warns of a user who may have been removed with the installer's menu, which leaves jeton's
/// devices working. The same revocation also ends a move to jeton.
fn revoked_in_pki_only(person: &Person) -> Option<VpnFinding> {
    let in_pki = || person.devices.iter().filter(|device| device.pki_dir.is_some());
    if in_pki().any(|device| device.revoked_at.is_none() && device.is_working()) {
        return None;
    }
    let revoked = in_pki().max_by_key(|device| device.revoked_at)?;
    let revoked_at = revoked.revoked_at?;
    let newest_download = person.working_devices().filter_map(|device| device.created_at).max()?;

    let has_moved = revoked_at < newest_download
        || revoked.is_replaced()
        || revoked.revocation_request.is_some()
        || revoked.details.label.as_str() == MOVED;
    if has_moved {
        return None;
    }

    let user = &person.name;
    Some(VpnFinding::warning(
        FindingName::RevokedUserHasDownloads,
        format!("{user} is revoked in the PKI, but still has devices from jeton that connect"),
        format!(
            "if the user has left, run `jeton user block {}`; if the user has only moved to jeton, \
             say so with `jeton device label {} {MOVED}`",
            shell::operand(user.as_str()),
            shell::operand(&revoked.name())
        ),
    ))
}

#[cfg(test)]
mod tests {
    use jeton_ledger::{
        Command, DeviceId, DeviceRef, DownloadRule, PkiDevice, RegistryChange, RevocationCause,
    };
    use jeton_openvpn::pki::RenewedRoot;

    use super::FindingName::{
        DevicesExpire, DevicesHaveOldCa, DevicesOutdated, RevokedUserHasDownloads,
    };
    use super::*;
    use crate::people::ClientNames;
    use crate::people::test_support::{Office, day, user};

    fn names(office: &Office) -> Vec<FindingName> {
        check_people(&office.view(), &PeopleSettings::default())
            .iter()
            .map(|finding| finding.name)
            .collect()
    }

    #[test]
    fn warns_from_30_days_before_an_expiry_until_30_days_after() {
        let mut offices = [Office::new(), Office::new()];
        offices[0].issue("alice", 100);
        offices[1].pki("otto", 100, None);
        offices[1].pki("revoked", 90, Some(0));
        for (today, warns) in [(69, false), (70, true), (107, true), (131, false)] {
            for office in &mut offices {
                office.now = day(today);
                assert_eq!(names(office) == [DevicesExpire], warns, "{today}");
            }
        }
    }

    #[test]
    fn a_due_device_is_no_warning_while_its_user_has_an_emailed_link() {
        for (today, link_days, is_emailed, is_warning) in [
            (80, 7, true, false),
            (80, 7, false, true),
            (87, 7, true, true),
            (92, 19, true, false),
            (93, 19, true, true),
        ] {
            let mut office = Office::new();
            let device = DeviceRef::Jeton(office.issue("anna", 100));
            office.now = day(80);
            let token = office.link_for("anna", Some(device), link_days * 86_400).token;
            if is_emailed {
                office.register(RegistryChange::LinkMailed { token, to: "a@b".parse().unwrap() });
            }
            office.now = day(today);
            assert_eq!(!names(&office).is_empty(), is_warning, "{today} {link_days} {is_emailed}");
        }
    }

    #[test]
    fn a_device_that_the_last_renewals_have_passed_over_is_a_warning() {
        // Bert's device is due from day 79 or 81, and the links are emailed on day 80.
        for (expiry, hours, is_warning) in [(109, 1, true), (111, 30, false), (111, 37, true)] {
            let mut office = Office::new();
            office.issue("bert", expiry);
            let email = Some("bert@b".parse().unwrap());
            office.register(RegistryChange::SetEmail { user: user("bert"), email });
            let device = DeviceRef::Jeton(office.issue("anna", 100));
            office.now = day(80);
            let token = office.link_for("anna", Some(device), 7 * 86_400).token;
            office.register(RegistryChange::LinkMailed { token, to: "a@b".parse().unwrap() });
            office.now = day(80).plus(hours * 3_600);
            assert_eq!(!names(&office).is_empty(), is_warning, "{expiry} {hours}");
        }
    }

    #[test]
    fn the_due_device_of_an_idle_user_is_no_warning() {
        for (has_connected, is_warning) in [(false, false), (true, true)] {
            let mut office = Office::new();
            office.register(RegistryChange::WatchConnections);
            office.issue("anna", 200);
            office.now = day(195);
            office.connect(&[]);
            if has_connected {
                office.register(RegistryChange::Seen {
                    user: user("anna"),
                    device: None,
                    at: day(150),
                });
            }
            assert_eq!(!names(&office).is_empty(), is_warning);
        }
    }

    #[test]
    fn names_the_guests_whom_the_advised_renewal_skips() {
        let mut office = Office::new();
        office.pki_for("gus", 30, 20);
        office.pki_for("otto", 825, 20);
        let remedy = |office: &Office| {
            check_people(&office.view(), &PeopleSettings::default()).remove(0).remedy
        };
        for words in ["skips 1 device of gus,", "less than a year", "--until", "--user"] {
            assert!(remedy(&office).contains(words), "{}", remedy(&office));
        }

        office.register(RegistryChange::SetLastDay { user: user("gus"), until: Some(day(50)) });
        assert!(remedy(&office).ends_with("makes new links"), "{}", remedy(&office));
    }

    #[test]
    fn a_device_that_was_listed_under_its_own_name_escapes_the_file_of_its_user() {
        use Level::{Fault, Warning};
        let mut office = Office::new();
        let id = office.issue("mira", 900);
        let device = DeviceId::Jeton(id).name(&user("mira"));
        let level = |office: &Office, files: &[(&str, bool)]| {
            let files = files.iter().map(|(name, is_disabled)| {
                (*name, if *is_disabled { "disable" } else { "push x" })
            });
            let user_rules = vec![UserRules::from_files(files)];
            let settings = PeopleSettings { user_rules, ..PeopleSettings::default() };
            let found = check_people(&office.view(), &settings).pop()?;
            assert_eq!(found.name, FindingName::NameRulesBypassed);
            assert!(found.cause.contains(&device) && !found.stops_downloads, "{found}");
            Some(found.level)
        };
        let disabled = [("mira", true)];

        office.has_plain_names = true;
        office.connect(&["mira"]);
        assert_eq!(level(&office, &disabled), None, "the ledger stores no common name");

        office.connect(&[&device]);
        // The ledger remembers the connection after a restart.
        office.clients = ClientNames::default();
        for (files, expected) in [
            (&disabled[..], Some(Fault)),
            (&[("mira", false)], Some(Warning)),
            (&[("olga", true), ("DEFAULT", false)], None),
            (&[("mira", true), (&device, true)], None),
            (&[("mira", true), (&device, false)], Some(Fault)),
        ] {
            assert_eq!(level(&office, files), expected, "{files:?}");
        }

        let link = office.link("mira", Some(DeviceRef::Jeton(id)));
        office.download(link, 900);
        assert_eq!(level(&office, &disabled), Some(Fault), "a replaced device still connects");
        let (token, number) = (id.token.nonce, id.number);
        office.apply(Command::EndDownloads(DownloadRule::Download { token, number }));
        assert_eq!(level(&office, &disabled), None);
    }

    #[test]
    fn a_renewed_device_escapes_a_later_file_of_the_certificate_that_it_replaces() {
        use Level::{Fault, Warning};
        let mut office = Office::new();
        let old = office.pki("client1", 900, None);
        office.assign(&old, "anna");
        let level = |office: &Office, files: &[(&str, &str)]| {
            let rules = [UserRules::from_files(files.iter().copied())];
            let settings = PeopleSettings { user_rules: rules.into(), ..PeopleSettings::default() };
            let found = check_people(&office.view(), &settings);
            found.iter().find(|it| it.cause.contains("client1")).map(|it| it.level)
        };
        let disabled = ("client1", "disable");
        office.issue("anna", 900);
        assert_eq!(level(&office, &[disabled]), None, "another device is no successor");

        let owned = PkiDevice { user: user("anna"), ..old };
        let link = office.link("anna", Some(DeviceRef::Pki(owned)));
        let new = DeviceId::Jeton(office.download(link, 900)).name(&user("anna"));
        for (has_plain_names, files, expected) in [
            (false, &[][..], None),
            (false, &[disabled], Some(Fault)),
            (false, &[disabled, (&new, "disable")], None),
            (false, &[("client1", "push x")], Some(Warning)),
            (false, &[("client1", "push x"), ("DEFAULT", "push x")], None),
            (true, &[disabled, ("anna", "push x")], Some(Fault)),
            (true, &[("client1", "push x"), ("anna", "push y")], None),
        ] {
            office.has_plain_names = has_plain_names;
            assert_eq!(level(&office, files), expected, "{files:?}");
        }

        office.index.clients[0].revoked_at = Some(day(0));
        assert_eq!(level(&office, &[disabled]), None, "the old certificate is revoked");
    }

    #[test]
    fn with_a_name_for_each_device_only_the_files_of_served_users_are_an_error() {
        let mut office = Office::new();
        office.pki("router", 900, None);
        office.issue("mira", 900);
        office.link("noor", None);
        for (file, expected) in [("router", false), ("gone", false), ("mira", true), ("noor", true)]
        {
            let user_rules = vec![UserRules::from_files([(file, "push x")])];
            let settings = PeopleSettings { user_rules, ..PeopleSettings::default() };
            let found = check_people(&office.view(), &settings);
            let named = found.iter().filter(|it| it.is_fault() && it.cause.contains(file));
            assert_eq!(named.count(), usize::from(expected), "{found:?}");
        }
    }

    #[test]
    fn warns_of_outdated_devices_while_their_user_has_access() {
        let mut office = Office::new();
        office.issue("carl", 100);
        office.register(RegistryChange::SetLastDay { user: user("carl"), until: Some(day(5)) });
        office.change = Some(ProfileChange::TlsKey);
        assert_eq!(names(&office), [DevicesOutdated]);
        let ignore = vec!["devices-outdated".to_owned()];
        let settings = PeopleSettings { ignore, ..PeopleSettings::default() };
        assert_eq!(check_people(&office.view(), &settings), []);

        office.now = day(5);
        assert_eq!(names(&office), []);
    }

    #[test]
    fn warns_of_a_profile_with_the_earlier_root_until_it_is_replaced() {
        for (root_expiry, today, warns) in [
            (Some(400), 219, false),
            (Some(400), 220, true),
            (Some(400), 500, true),
            (Some(900), 800, false),
            (None, 0, true),
        ] {
            let mut office = Office::new();
            let old = office.pki("mira", 900, None);
            office.pki("noor", 900, None);
            let older_clients = vec![(old.serial, root_expiry.map(day))];
            office.index.renewed_root =
                Some(RenewedRoot { fingerprint: "0A".into(), older_clients });
            office.now = day(today);
            assert_eq!(names(&office) == [DevicesHaveOldCa], warns, "{root_expiry:?} {today}");

            let link = office.link("mira", Some(DeviceRef::Pki(old)));
            office.download(link, 2_000);
            assert_eq!(names(&office), []);
        }
    }

    #[test]
    fn advises_no_block_after_a_move_to_jeton() {
        let signs_of_a_move: [fn(&mut Office, PkiDevice); 5] = [
            |office, old| {
                let link = office.link("mira", Some(DeviceRef::Pki(old)));
                office.download(link, 900);
            },
            |office, certificate| {
                let cause = RevocationCause::Device;
                office.register(RegistryChange::RevokeInPki { certificate, cause });
            },
            |office, old| {
                let label = MOVED.parse().unwrap();
                office.register(RegistryChange::SetLabel { device: DeviceRef::Pki(old), label });
            },
            |office, _| {
                office.now = day(1);
                office.issue("mira", 900);
            },
            |office, _| {
                office.pki("mira", 900, None);
            },
        ];
        for (number, sign) in signs_of_a_move.iter().enumerate() {
            let mut office = Office::new();
            office.issue("mira", 900);
            office.pki("without-device", 900, Some(0));
            let old = office.pki("mira", 900, Some(0));
            assert_eq!(names(&office), [RevokedUserHasDownloads]);

            sign(&mut office, old);
            assert_eq!(names(&office), [], "{number}");
        }
    }
}
