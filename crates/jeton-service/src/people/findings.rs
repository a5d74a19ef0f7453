//! The findings about users and their devices. Pure.

use jeton_core::text::{counted, shell};
use jeton_core::token::UnixSeconds;
use jeton_ledger::ProfileChange;
use jeton_openvpn::findings::{FindingName, VpnFinding, some_of};

use crate::api::people::{DeviceSource, DeviceState};
use crate::people::{Device, People, Person};

/// The label by which an administrator says that a revoked certificate's user has moved to jeton.
const MOVED: &str = "moved";

/// Returns the warnings about devices that need attention, except those named in `ignore`.
pub(crate) fn check_people(people: &People, ignore: &[String]) -> Vec<VpnFinding> {
    let mut found: Vec<_> = people.users().filter_map(revoked_in_pki_only).collect();
    found.extend(expiring(people));
    let (with_old_root, changed): (Vec<_>, Vec<_>) = outdated_devices(people)
        .partition(|device| matches!(device.outdated_by, Some(ProfileChange::RootRenewed(_))));
    found.extend(outdated(&changed));
    found.extend(old_root(&with_old_root, people.now));
    found.retain(|finding| !finding.is_among(ignore));
    found
}

fn expiring(people: &People) -> Option<VpnFinding> {
    let needs_warning = |device: &&Device| match device.source() {
        DeviceSource::Jeton => !device.details.is_self_service,
        // `certificate-expires` covers the certificates of the PKI that jeton delivers.
        DeviceSource::Pki => people.serves_any_user,
    };
    let due: Vec<_> =
        people.devices().filter(|device| device.is_due).filter(needs_warning).collect();
    let first = due.iter().map(|device| device.expires_at).min()?;

    let when =
        if people.now < first { "expire within 30 days" } else { "have expired or soon will" };
    let cause = format!("profiles {when}, the first at {first}: {}", describe(&due));
    let mut remedy =
        "`jeton device list --due` lists them, and `jeton device renew` makes new links".to_owned();
    if due.iter().any(|device| device.source() == DeviceSource::Pki) {
        remedy += "; add --from-pki for certificates from your PKI";
    }
    Some(VpnFinding::warning(FindingName::DevicesExpire, cause, remedy))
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
    Some(VpnFinding::warning(FindingName::DevicesOutdated, cause, remedy))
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
    Some(VpnFinding::warning(FindingName::DevicesHaveOldCa, cause, remedy))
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
    if in_pki().any(Device::is_working) {
        return None;
    }
    let revoked = in_pki().max_by_key(|device| device.revoked_at)?;
    let revoked_at = revoked.revoked_at?;
    let newest_download = person.working_devices().filter_map(|device| device.created_at).max()?;

    let has_moved = revoked_at < newest_download
        || revoked.details.replaced_at.is_some()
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
    use jeton_ledger::{DeviceRef, PkiDevice, RegistryChange, RevocationCause};
    use jeton_openvpn::pki::RenewedRoot;

    use super::FindingName::{
        DevicesExpire, DevicesHaveOldCa, DevicesOutdated, RevokedUserHasDownloads,
    };
    use super::*;
    use crate::people::tests::{Office, day, user};

    fn names(office: &Office) -> Vec<FindingName> {
        check_people(&office.view(), &[]).iter().map(|finding| finding.name).collect()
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
    fn warns_of_outdated_devices_while_their_user_has_access() {
        let mut office = Office::new();
        office.issue("carl", 100);
        office.register(RegistryChange::SetLastDay { user: user("carl"), until: Some(day(5)) });
        office.change = Some(ProfileChange::TlsKey);
        assert_eq!(names(&office), [DevicesOutdated]);
        assert_eq!(check_people(&office.view(), &["devices-outdated".to_owned()]), []);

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
