//! Users, devices and problems, worded for the reader of a page.

use std::net::IpAddr;

use jeton_access::people::connections::ServerTunnels;
use jeton_access::people::{Device, People, Person, Sighting};
use jeton_api::json::owners;
use jeton_api::json::people::{DeviceSource, DeviceState, ProblemInfo};
use jeton_api::json::tokens::EmailInfo;
use jeton_api::json::users::{Invitation, ProfileReadiness, UserConnection};
use jeton_api::texts::humanize::byte_size;
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{CertificateKey, EmailOutcome, ProfileChange, State};
use jeton_mint::time::Moment;

use super::frame::Frame;
use super::listing::SortValue;
use super::remedies::{RemedyLink, remedy_link};
use super::resending::Resending;
use crate::listeners::admin::AdminListener;
use crate::listeners::admin::links::renewed::check_renewable;

/// A state, and the CSS class that colors it.
pub(super) struct Badge {
    pub(super) class: &'static str,
    pub(super) text: &'static str,
}

/// When a user or a device was last connected.
pub(super) enum LastConnection {
    Now,
    At(Moment),
    Never,
    Unknown,
}

pub(super) struct UserRow {
    pub(super) name: UserName,
    /// Empty if the user has no address, or the reader may not see it.
    pub(super) email: String,
    pub(super) badge: Badge,
    /// Why the profile cannot be delivered, or which clients it needs.
    pub(super) remark: Option<String>,
    pub(super) until: Option<Moment>,
    /// When the certificate expires that all downloads of the user share.
    pub(super) profile_expires: Option<Moment>,
    /// The number of devices that are neither expired nor revoked.
    pub(super) devices: usize,
    pub(super) last_connection: LastConnection,
    pub(super) may_autologin: bool,
    pub(super) is_blocked: bool,
    pub(super) has_access: bool,
    /// The failed email of a link that the user still needs.
    pub(super) failed_email: Option<EmailInfo>,
    /// Whether a new link would deliver a profile.
    pub(super) can_download: bool,
    pub(super) invitation: Option<Invitation>,
    pub(super) may_have_revoked_invitation: bool,
    /// Set if the invitation can be sent again.
    pub(super) resending: Option<Resending>,
}

/// How the pages call a device.
pub(super) struct DeviceTitle {
    /// The label, or else the platform, or else the name.
    pub(super) title: String,
    /// The name, such as `bob.7abe1a3b`, unless it is the title.
    pub(super) name: Option<String>,
}

pub(super) struct ConnectionRow {
    pub(super) device: DeviceTitle,
    pub(super) server: String,
    pub(super) source: Option<IpAddr>,
    pub(super) vpn_address: Option<IpAddr>,
    pub(super) started: Option<UnixSeconds>,
    pub(super) traffic: Option<String>,
}

pub(super) struct DeviceRow {
    pub(super) name: String,
    /// The serial number, and the name in the first line of the profile.
    pub(super) other_names: String,
    /// The name without characters that change the direction of text.
    pub(super) shown_name: String,
    pub(super) title: DeviceTitle,
    pub(super) user: UserName,
    /// As in [`UserRow`].
    pub(super) email: String,
    pub(super) label: String,
    /// The name, the source, the platform and the kind of profile, as far as the title lacks them.
    pub(super) origin: String,
    pub(super) badge: Badge,
    pub(super) remark: Option<&'static str>,
    pub(super) created: Option<Moment>,
    pub(super) expires: Moment,
    /// When the device was revoked, after which its expiry means nothing.
    pub(super) revoked: Option<Moment>,
    pub(super) last_connection: LastConnection,
    pub(super) is_working: bool,
    pub(super) can_renew: bool,
    pub(super) is_temporary: bool,
    /// Whether the device's user has added a device by signing in.
    pub(super) has_self_service_user: bool,
    pub(super) can_revoke: bool,
    /// The ID of an older certificate, if the reader may assign it.
    pub(super) assignable: Option<CertificateKey>,
    /// Its common name and its file, where the name of the device does not show them.
    pub(super) own_names: String,
    /// The device that it replaces.
    pub(super) replaces: Option<String>,
    /// The working devices that have replaced it.
    pub(super) replaced_by: String,
    /// Where its link went, if that is not its user's address and the reader may see that.
    pub(super) link_mailed_to: Option<MailAddress>,
}

pub(super) struct ProblemRow {
    pub(super) is_fault: bool,
    pub(super) cause: String,
    pub(super) remedy: Option<String>,
    /// The page with the buttons for the remedy.
    pub(super) link: Option<RemedyLink>,
}

impl LastConnection {
    fn new(is_connected: bool, last_seen: Sighting, frame: &Frame) -> Self {
        match last_seen {
            _ if is_connected => Self::Now,
            Sighting::At(at) => Self::At(frame.moment(&at)),
            Sighting::Never => Self::Never,
            Sighting::Unknown => Self::Unknown,
        }
    }

    /// Returns a value that grows from unknown over never and each time to a present connection.
    pub(super) const fn sort_value(is_connected: bool, last_seen: Sighting) -> SortValue {
        SortValue::Number(match last_seen {
            _ if is_connected => u64::MAX,
            Sighting::At(at) => at.get(),
            Sighting::Never => 1,
            Sighting::Unknown => 0,
        })
    }
}

impl UserRow {
    /// Returns the rows of `users`, for which it loads their profiles. `faults` are the ways in
    /// that should be closed.
    pub(super) async fn load(
        listener: &AdminListener,
        people: &People,
        users: &[&Person],
        faults: &[(Option<UserName>, Problem)],
        frame: &Frame,
    ) -> Vec<Self> {
        let infos = users.iter().map(|person| person.to_api(people, false)).collect();
        let infos = listener.service.with_readiness(infos).await;
        let state = listener.service.ledger.copy().state;
        let rows = users.iter().zip(infos).map(|(person, info)| {
            let has_way_in = faults.iter().any(|(user, fault)| {
                user.as_ref() == Some(&person.name)
                    && fault.name != Some(ProblemName::BlockUnchecked)
            });
            let row = Self::new(person, &state, info.ready.unwrap_or_default(), has_way_in, frame);
            let resending = Resending::new(person, &state, frame.now);
            Self { resending: resending.filter(|_| row.can_download), ..row }
        });
        rows.collect()
    }

    fn new(
        person: &Person,
        state: &State,
        ready: ProfileReadiness,
        has_way_in: bool,
        frame: &Frame,
    ) -> Self {
        let has_profile = person.has_profile && ready.problem.is_none();
        let failed_email = person.failed_email(state, frame.now);
        Self {
            name: person.name.clone(),
            email: visible_email(person, frame),
            badge: user_badge(person, state, has_profile, has_way_in, frame.now),
            remark: ready.problem.or_else(|| ready.needs.map(|needs| format!("Needs {needs}"))),
            until: person.until().map(|at| frame.moment(&at)),
            profile_expires: ready.expires_at.map(|at| frame.moment(&at)),
            devices: person.working_devices().count(),
            last_connection: LastConnection::new(person.is_connected, person.last_seen, frame),
            may_autologin: person.may_autologin,
            is_blocked: person.is_blocked,
            has_access: person.has_access(frame.now),
            failed_email: failed_email.map(|email| EmailInfo::new(email.clone(), frame.role)),
            can_download: has_profile && person.has_access(frame.now),
            invitation: person.invitation(),
            may_have_revoked_invitation: person.may_have_revoked_invitation(),
            resending: None,
        }
    }

    /// Returns `true` if *Send again* is all that the user needs.
    pub(super) fn has_only_expired_link(&self) -> bool {
        self.resending.as_ref().is_some_and(|resending| resending.earlier.is_empty())
    }
}

impl DeviceTitle {
    pub(super) fn new(device: &Device) -> Self {
        let name = safe_for_terminal(&device.name()).into_owned();
        let label = device.shown_label();
        let label = Some(label.as_str()).filter(|label| !label.is_empty());
        match label.or_else(|| device.details.platform().title()) {
            Some(title) => Self { title: title.to_owned(), name: Some(name) },
            None => Self { title: name, name: None },
        }
    }

    /// Returns the title, and the name in parentheses.
    pub(super) fn in_one_line(&self) -> String {
        self.name
            .as_ref()
            .map_or_else(|| self.title.clone(), |name| format!("{} ({name})", self.title))
    }
}

impl ConnectionRow {
    /// Returns the connections of `person` in `lists`, the oldest first.
    pub(super) fn all(person: &Person, lists: &[ServerTunnels]) -> Vec<Self> {
        person.connections(lists).into_iter().map(|found| Self::new(person, found)).collect()
    }

    fn new(person: &Person, connection: UserConnection) -> Self {
        let device = person.devices.iter().find(|it| Some(it.name()) == connection.device);
        let unknown = || DeviceTitle { title: "Unidentified device".to_owned(), name: None };
        // The device downloads what the server sends.
        let bytes = connection.bytes_sent.zip(connection.bytes_received);
        Self {
            device: device.map_or_else(unknown, DeviceTitle::new),
            server: connection.server,
            source: connection.source_address,
            vpn_address: connection.vpn_address,
            started: connection.connected_at,
            traffic: bytes
                .map(|(down, up)| format!("{} down, {} up", byte_size(down), byte_size(up))),
        }
    }

    /// Returns the addresses, the start and the traffic, as far as they are known.
    pub(super) fn facts(&self, frame: &Frame) -> String {
        let source = self.source.map(|address| format!("From {address}"));
        let vpn_address = self.vpn_address.map(|address| format!("VPN {address}"));
        let started = self.started.map(|at| format!("started {}", frame.moment(&at).relative));
        let facts = [source, vpn_address, started, self.traffic.clone()].into_iter().flatten();
        facts.collect::<Vec<_>>().join(" \u{b7} ")
    }
}

fn user_badge(
    person: &Person,
    state: &State,
    has_profile: bool,
    has_way_in: bool,
    now: UnixSeconds,
) -> Badge {
    let has_device = person.working_devices().next().is_some();
    let (class, text) = if has_way_in && person.has_access(now) {
        ("revoked", "Revocation NOT in effect")
    } else if has_way_in {
        ("revoked", "Can STILL connect")
    } else if person.is_blocked {
        ("", "Blocked")
    } else if !person.has_access(now) {
        ("", "Past the last day")
    } else if !has_profile {
        ("soon", "No profile to deliver")
    } else if let Some(email) = person.failed_email(state, now).filter(|_| person.is_invited()) {
        let is_certain = email.outcome == EmailOutcome::Failed;
        ("soon", if is_certain { "Invitation not emailed" } else { "Invitation perhaps emailed" })
    } else if person.may_have_revoked_invitation() {
        ("soon", "Invitation no longer works")
    } else if person.has_expired_invitation() {
        ("soon", "Invitation expired")
    } else if person.is_invited() {
        ("unused", "Invited")
    } else if !has_device && !person.devices.is_empty() {
        ("", "No valid device")
    } else if !has_device && !person.is_connected {
        ("", "No known device")
    } else {
        ("ready", "Has access")
    };
    Badge { class, text }
}

pub(super) fn visible_email(person: &Person, frame: &Frame) -> String {
    match &person.settings.email {
        Some(address) if frame.is_operator() => address.to_string(),
        Some(_) | None => String::new(),
    }
}

pub(super) fn is_from_pki(device: &Device) -> bool {
    device.source() == DeviceSource::Pki
}

/// Returns the names of an older certificate that the name of its device does not show.
pub(super) fn own_names(device: &Device) -> String {
    let common_name = device.older_common_name().filter(|_| device.has_other_name());
    owners::own_names(common_name, device.older.file_name.as_deref()).unwrap_or_default()
}

impl DeviceRow {
    pub(super) fn new(person: &Person, device: &Device, frame: &Frame) -> Self {
        let download = device.download_name().map(|name| format!(", download {name}"));
        let revoked_at = device.revoked_at.filter(|_| device.state == DeviceState::Revoked);
        // A tunnel outlasts its certificate until the next renegotiation.
        let has_tunnel = device.is_connected && device.revoked_at.is_none();
        let needs_owner = frame.now < device.expires_at || !device.successors.is_empty();
        Self {
            name: device.name(),
            shown_name: safe_for_terminal(&device.name()).into_owned(),
            other_names: format!(
                "serial number {}{}",
                device.serial(),
                download.unwrap_or_default()
            ),
            user: device.user.clone(),
            email: visible_email(person, frame),
            label: device.shown_label().to_string(),
            title: DeviceTitle::new(device),
            origin: subtitle(device, frame),
            badge: device_badge(device.state),
            remark: device_remark(person, device, frame.has_appliance),
            created: device.created_at.map(|at| frame.moment(&at)),
            expires: frame.moment(&device.expires_at),
            revoked: revoked_at.map(|at| frame.moment(&at)),
            last_connection: LastConnection::new(device.is_connected, device.last_seen, frame),
            is_working: device.is_working(),
            can_renew: check_renewable(device).is_ok()
                && !device.older.is_nameless()
                && person.has_profile
                && person.has_access(frame.now),
            is_temporary: device.is_temporary,
            has_self_service_user: person.is_self_service(),
            can_revoke: (device.is_working() || has_tunnel)
                && (frame.is_admin() || !is_from_pki(device)),
            assignable: device.older.key.filter(|_| frame.is_admin() && needs_owner),
            own_names: safe_for_terminal(&own_names(device)).into_owned(),
            replaces: device
                .replaces
                .as_ref()
                .map(|old| safe_for_terminal(&old.to_string()).into()),
            replaced_by: safe_for_terminal(&device.replaced_by().join(", ")).into_owned(),
            link_mailed_to: device.link_mailed_to.clone().filter(|_| frame.is_operator()),
        }
    }
}

const fn device_badge(state: DeviceState) -> Badge {
    let (class, text) = match state {
        DeviceState::Valid => ("ready", "Valid"),
        DeviceState::Expiring => ("soon", "Expires soon"),
        DeviceState::Outdated => ("soon", "Outdated"),
        DeviceState::Replaced => ("", "Replaced"),
        DeviceState::Expired => ("", "Expired"),
        DeviceState::Revoked => ("revoked", "Revoked"),
    };
    Badge { class, text }
}

fn device_remark(person: &Person, device: &Device, has_appliance: bool) -> Option<&'static str> {
    // An expired certificate can be renewed, too, so this remark outlasts it.
    if device.is_temporary && !device.is_retired() && person.renewal_link(device).is_none() {
        return Some("Temporary: issued for less than a year");
    }
    if device.is_ca_refused && person.renewal_link(device).is_none() {
        return Some("Its CA is revoked or retired");
    }
    if !device.is_in_use() {
        return None;
    }
    if device.revoked_at.is_some() && device.revocation_request.is_none() {
        return Some("Revoked, but a VPN server still admits it");
    }
    if device.revocation_request.is_some() {
        return Some(if has_appliance {
            "Works until you revoke it at your VPN server"
        } else {
            "NOT yet revoked in your PKI"
        });
    }
    if device.state == DeviceState::Replaced {
        return Some("Valid until it expires or you revoke it");
    }
    if person.renewal_link(device).is_some() {
        return Some("Has a renewal link");
    }
    device.outdated_by.map(|change| match change {
        ProfileChange::Address => "The server's address, port or protocol has changed",
        ProfileChange::TlsKey | ProfileChange::TlsCryptV2 => "The server's TLS key has changed",
        ProfileChange::RootCa => "The server's root CA or fingerprint has changed",
        ProfileChange::RootRenewed(_) => {
            "Contains the root CA's certificate from before its renewal"
        }
    })
}

fn source_title(device: &Device, frame: &Frame) -> Option<&'static str> {
    let title = if frame.has_appliance { "Exported profile" } else { "From your PKI" };
    is_from_pki(device).then_some(title)
}

fn subtitle(device: &Device, frame: &Frame) -> String {
    let name = DeviceTitle::new(device).name;
    let has_label = !device.shown_label().is_empty();
    let parts = [
        name.as_deref(),
        source_title(device, frame),
        device.details.platform().title().filter(|_| has_label),
        device.kind.and_then(|kind| frame.kind_title(&kind)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" \u{b7} ")
}

/// Returns the source, the platform and the kind of profile, for a search.
pub(super) fn origin(device: &Device, frame: &Frame) -> String {
    let platform = device.details.platform().title();
    let source = source_title(device, frame);
    let parts = [source, platform, device.kind.and_then(|kind| frame.kind_title(&kind))];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

impl ProblemRow {
    /// Returns the row with a link to the remedy, if the pages have one that the reader may use.
    pub(super) fn with_link(problem: ProblemInfo, frame: &Frame) -> Self {
        let link = problem.name.as_deref().and_then(|name| remedy_link(name, frame.role));
        Self { link, ..problem.into() }
    }

    /// Returns a warning for each reason why certificates of the PKI may be missing from a list.
    pub(super) fn pki_doubts(people: &People) -> Vec<Self> {
        people.doubts().into_iter().map(|doubt| Problem::warning(doubt).into()).collect()
    }
}

impl From<Problem> for ProblemRow {
    fn from(problem: Problem) -> Self {
        ProblemInfo::from(problem).into()
    }
}

impl From<ProblemInfo> for ProblemRow {
    fn from(problem: ProblemInfo) -> Self {
        Self {
            is_fault: problem.level == Level::Fault.as_str(),
            cause: problem.cause,
            remedy: problem.remedy,
            link: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_access::people::test_support::{Office, day, user};

    use super::*;

    #[test]
    fn a_user_has_access_only_with_a_device() {
        let mut office = Office::new();
        office.issue("alice", 100);
        office.bind("bob");
        let people = office.view();
        for (name, class) in [("alice", "ready"), ("bob", "")] {
            let badge = user_badge(
                people.user(&user(name)).unwrap(),
                &office.state,
                true,
                false,
                people.now,
            );
            assert_eq!(badge.class, class, "{name}: {}", badge.text);
        }
    }

    #[test]
    fn marks_the_certificate_of_a_guest_for_as_long_as_it_can_be_renewed() {
        for (days, today, is_marked) in [(30, 0, true), (30, 25, true), (825, 0, false)] {
            let mut office = Office::new();
            office.pki_for("gus", days, 20);
            office.now = day(today);
            let people = office.view();
            let gus = people.user(&user("gus")).unwrap();
            let remark = device_remark(gus, &gus.devices[0], false);
            assert_eq!(
                remark.is_some_and(|it| it.starts_with("Temporary")),
                is_marked,
                "{days} {today}"
            );
        }
    }
}
