//! All reasons that one node finds why a subject is not out. Pure.
//!
//! A [`Case`] begins with what the ledger and the files say, because jeton may still be changing
//! those. [`Case::complete`] then adds what the running servers show.

use std::collections::{BTreeMap, BTreeSet};

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::ways_in::{UserAccess, WayIn, WayInKind};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, DownloadRecord, DownloadRule, State};
use serde::{Deserialize, Serialize};

use super::command_lines::CommandLines;
use super::doubt::{Doubt, DoubtSource};
use super::facts::HeldProfile;
use super::files::{FileEvidence, OtherNames, is_recently_revoked, unexpired_devices};
use super::intrusions::Intrusions;
use super::lost_devices::{LostDevices, unknown_link_doubt};
use super::reasons::Reasons;
use super::servers::ServerEvidence;
use super::survey::{RevokedDevices, TunnelScope, TunnelSurvey};
use super::verdict::{JudgedUser, VerdictSubject};
use crate::people::Device;

/// What to judge.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Judged {
    User(UserName),
    Device(UserName, DeviceId),
    Revocation(NewRevocation),
}

impl Judged {
    pub(crate) const fn user(&self) -> Option<&UserName> {
        if let Self::User(user) = self { Some(user) } else { None }
    }

    /// Returns the user who is judged, or whose device or link is.
    pub(crate) fn holder(&self, state: &State) -> Option<UserName> {
        match self {
            Self::User(user) | Self::Device(user, _) => Some(user.clone()),
            Self::Revocation(new) if new.is_about_one_link() => {
                state.downloads().named_by(&new.rule()).next().map(|record| record.user.clone())
            }
            Self::Revocation(_) => None,
        }
    }

    /// Returns the revocation of the subject's devices, unless the subject is one listed device.
    pub(crate) fn revocation(&self) -> Option<NewRevocation> {
        match self {
            Self::User(user) => Some(NewRevocation::user(user.clone()).with_downloads()),
            Self::Device(..) => None,
            Self::Revocation(new) => Some(new.clone().with_downloads()),
        }
    }
}

/// A subject, and why it is not out.
#[derive(Clone, Debug)]
pub(crate) struct Case {
    pub(crate) subject: VerdictSubject,
    pub(crate) reasons: Reasons,
    /// The tunnels that must be gone; empty if jeton cannot tell them, or need not look.
    pub(super) scopes: Vec<TunnelScope>,
    /// The user, if the subject includes all devices of one user.
    pub(super) all_devices_of: Option<UserName>,
}

/// All evidence about access at one moment.
pub(crate) struct AccessEvidence<'a> {
    pub(crate) files: &'a FileEvidence<'a>,
    pub(crate) servers: &'a ServerEvidence,
    pub(crate) survey: &'a TunnelSurvey<'a>,
    pub(crate) intrusions: &'a Intrusions,
    pub(crate) lost: &'a LostDevices,
}

impl Case {
    /// Returns what the ledger and the files say about `judged`.
    pub(crate) fn new(judged: &Judged, files: &FileEvidence<'_>, names: &OtherNames<'_>) -> Self {
        match judged {
            Judged::User(user) => {
                let other_owners = files.facts.other_owners(user, files.people);
                let judged = JudgedUser { other_owners, ..names.judged_user(user) };
                let same_address = names.same_address_doubt(&judged);
                let mut case = Self::of_user(judged, files);
                case.reasons.doubts.extend(files.successor_doubts(user));
                case.reasons.doubts.extend(same_address);
                if !files.is_relayed {
                    case.reasons.doubts.extend(names.owner_doubts(user, &files.facts));
                }
                case
            }
            Judged::Device(user, id) => Self::of_device(user, *id, files),
            Judged::Revocation(new) => Self::of_revocation(new, files),
        }
    }

    pub(super) fn of_user(mut judged: JudgedUser, files: &FileEvidence<'_>) -> Self {
        let user = judged.name.clone();
        let holdings = files.holdings(&user);
        let mut reasons = files.own_part(if files.facts.has_appliance {
            files.facts.judge_at_appliance(&holdings, files.people.knows(&user))
        } else {
            files.facts.judge(&holdings)
        });
        if !files.people.user(&user).is_some_and(|person| person.must_be_out()) {
            let remedy = format!("run `{}`", files.facts.commands.for_users("user block", [&user]));
            let way = WayIn::new(WayInKind::Device, format!("{user} is not blocked"), remedy);
            reasons.open_ways.insert(0, way);
        }
        reasons.devices_revoked = unexpired_devices(files.people, &user).len();

        // These show that the name is right, although no list has that user.
        judged.is_known |= matches!(files.profiles.get(&user), Some(HeldProfile::Withdrawn))
            || reasons.open_ways.iter().any(|way| way.kind == WayInKind::Fingerprint);
        let scopes = vec![TunnelScope::all_of(user.clone())];
        Self { subject: VerdictSubject::User(judged), reasons, scopes, all_devices_of: Some(user) }
    }

    fn of_device(user: &UserName, id: DeviceId, files: &FileEvidence<'_>) -> Self {
        let mut devices = files.people.user(user).into_iter().flat_map(|person| &person.devices);
        let device = devices.find(|device| device.id == id);
        let name = device.map(|device| device.name()).unwrap_or_default();
        let mut reasons = files.device_reasons(user, id);
        reasons.doubts.extend(files.older_profile_doubts(user, &[id]));
        reasons.successors = files.successors(user, &[id]);

        if let DeviceId::Pki(_) = id {
            reasons.open_ways.extend(files.unlisted_export_way(user));
            files.facts.pki_doubts().for_each(|doubt| reasons.add_doubt(doubt));
            reasons.pki_certificate = files.facts.has_valid_certificate(&files.holdings(user));
            let reasons = files.own_part(reasons);
            // Until the servers refuse the certificate, its client would only connect again.
            let until = files.people.now;
            let own_name =
                device.and_then(|it| it.older_tunnel_name()).filter(|name| *name != user.as_str());
            let names = BTreeSet::from_iter(own_name.map(str::to_owned));
            let devices = RevokedDevices { has_plain_name: names.is_empty(), names, until };
            let scope = TunnelScope { user: user.clone(), devices: Some(devices) };
            let scopes = Vec::from_iter(reasons.open_ways.is_empty().then_some(scope));
            // After a renewal, a common name such as `laptop` stands for the successor, too.
            let described = device.filter(|it| it.successors.is_empty()).map(Device::described);
            let subject = VerdictSubject::PkiDevice(described.unwrap_or(name));
            return Self { subject, reasons, scopes, all_devices_of: None };
        }

        let mut reasons = files.own_part(reasons);
        let mut scopes = Vec::new();
        match device.and_then(|device| device.revoked_at) {
            Some(until) => scopes.push(files.scope(user, [name.clone()].into(), until)),
            None => reasons.open_ways.push(not_recorded()),
        }
        Self { subject: VerdictSubject::Device(name), reasons, scopes, all_devices_of: None }
    }

    fn of_revocation(revocation: &NewRevocation, files: &FileEvidence<'_>) -> Self {
        let (state, rule) = (&files.state, revocation.rule());
        let is_revoked =
            |one: &&DownloadRecord| one.ended_at.is_some() && files.people.now < one.not_after;
        let records: Vec<_> = state.downloads().named_by(&rule).filter(is_revoked).collect();

        let subject = VerdictSubject::from(revocation);
        let mut reasons = files.download_reasons(&records);
        if let Some(first) = records.first().filter(|_| revocation.is_about_one_link()) {
            let ids: Vec<_> = records.iter().map(|record| DeviceId::Jeton(record.id)).collect();
            reasons.doubts.extend(files.older_profile_doubts(&first.user, &ids));
            reasons.successors = files.successors(&first.user, &ids);
        }
        let mut reasons = files.own_part(reasons);
        if !matches!(subject, VerdictSubject::Device(_)) {
            reasons.devices_revoked = records.len();
        }

        let mut by_user = BTreeMap::<&UserName, (BTreeSet<String>, UnixSeconds)>::new();
        for record in &records {
            let (names, until) = by_user.entry(&record.user).or_default();
            names.insert(record.common_name());
            *until = record.ended_at.unwrap_or_default().max(*until);
        }
        // The ledger has no records of devices that only a TLS key tells apart.
        if let DownloadRule::User { user, .. } = &rule
            && let Some(until) = state.access().revoked_at(user)
        {
            by_user.entry(user).or_insert((BTreeSet::new(), until));
        }
        let scopes =
            by_user.into_iter().map(|(user, (names, at))| files.scope(user, names, at)).collect();

        if !files.facts.has_gate_everywhere() {
            reasons.doubts.extend(unknown_link_doubt(&rule, state, files.people.now));
        }
        if !is_recorded(state, rule.clone()) {
            reasons.open_ways.push(not_recorded());
        }
        let all_devices_of =
            if let DownloadRule::User { user, .. } = rule { Some(user) } else { None };
        Self { subject, reasons, scopes, all_devices_of }
    }

    /// Returns the tunnels of revoked devices that jeton is to close, besides those of intruders.
    pub(crate) fn sweeps(&self) -> impl Iterator<Item = &TunnelScope> {
        self.scopes.iter().filter(|scope| scope.devices.is_some())
    }

    /// Returns `true` if the verdict needs fresh lists of tunnels. For devices from jeton, that is
    /// so only if a server `has_remark` about a tunnel.
    pub(crate) const fn needs_lists(&self, has_remark: bool) -> bool {
        !self.subject.is_from_jeton() || has_remark
    }

    /// Returns `true` if jeton is about to learn the serial number of a lost device.
    pub(crate) fn awaits_lost_device(&self) -> bool {
        self.reasons.open_ways.iter().any(|way| way.kind == WayInKind::Unlisted && way.closing)
    }

    /// Returns the user, if a repeated block is worthwhile at `now`: there is a way in, or a recent
    /// block has a doubt. A similar name is no reason.
    pub(crate) fn unfinished_user(&self, state: &State, now: UnixSeconds) -> Option<&UserName> {
        let (user, reasons) = (&self.subject.user()?.name, &self.reasons);
        let has_doubt = reasons.doubts.iter().any(|doubt| doubt.source() != DoubtSource::Owners)
            && is_recently_revoked(state, user, now);
        (reasons.can_connect() || !reasons.connected.is_empty() || has_doubt).then_some(user)
    }

    /// Returns how the user can connect besides the devices from jeton; `None` for another subject.
    pub(crate) fn other_ways(self, commands: &CommandLines) -> Option<UserAccess> {
        let Reasons { mut open_ways, doubts, pki_certificate, .. } = self.reasons;
        open_ways.retain(|way| !matches!(way.kind, WayInKind::Device | WayInKind::Unlisted));
        let doubts = doubts
            .iter()
            .filter(|doubt| matches!(doubt.source(), DoubtSource::Files | DoubtSource::Owners));
        let doubts = doubts.map(|doubt| doubt.text(commands)).collect();
        let user = self.subject.user()?.name.clone();
        Some(UserAccess { open_ways, doubts, pki_certificate, ..UserAccess::new(user) })
    }

    /// Adds what the running servers show, and drops the doubts that `openvpn.ignore` accepts.
    pub(crate) fn complete(&mut self, evidence: &AccessEvidence<'_>) {
        let AccessEvidence { files, servers, survey, intrusions, lost } = evidence;
        let Self { subject, reasons, scopes, all_devices_of } = self;
        reasons.open_ways.extend(all_devices_of.iter().flat_map(|user| lost.ways(user, files)));
        let has_only_devices =
            subject.user().is_some_and(|user| files.holdings(&user.name).has_only_devices());
        reasons.doubts.retain(|doubt| !servers.has_refuted(doubt, &files.facts, has_only_devices));
        if let Some(JudgedUser { name, .. }) = subject.user() {
            let now = files.people.now;
            reasons.doubts.extend(files.unknown_certificate_doubt(name, &servers.lists));
            if let Some(intrusion) = intrusions.after_block(name, now) {
                let (user, intrusion) = (name.clone(), intrusion.clone());
                reasons.doubts.push(Doubt::CameBack { user, intrusion });
            }
            let revoked_at = files.state.access().revoked_at(name).unwrap_or(now);
            reasons.connections_closed = intrusions.closed_since(name, revoked_at);
        }

        if !files.is_relayed || servers.confirmation.all().next().is_some() {
            servers.judge_refusal(subject, &files.facts, reasons);
        }
        servers.judge_tunnels(subject, scopes, survey, reasons);
        if files.facts.has_appliance && reasons.doubts.contains(&Doubt::NoServer) {
            reasons.doubts.retain(|doubt| *doubt != Doubt::NoServer);
            reasons.add_doubt(Doubt::Appliance);
        }
        reasons.doubts.retain(|doubt| !doubt.is_ignored(&files.facts.ignore));
    }
}

/// Completes the `cases` of one request, for which this node has closed `swept` tunnels of devices.
pub(crate) fn complete_all(cases: &mut [Case], evidence: &AccessEvidence<'_>, swept: usize) {
    for case in &mut *cases {
        case.complete(evidence);
    }
    share_password_doubts(cases);

    // The servers count the tunnels of all subjects together.
    if let [only] = cases {
        let cut = evidence.servers.confirmation.all().map(|server| server.tunnels_cut as usize);
        let closed = &mut only.reasons.connections_closed;
        *closed = cut.sum::<usize>().max(swept).max(*closed);
    }
}

/// Gives the users who may log in with a shared profile one doubt, which one command answers.
fn share_password_doubts(cases: &mut [Case]) {
    let mut all = Vec::new();
    for doubt in cases.iter().flat_map(|case| &case.reasons.doubts) {
        if let Doubt::SharedProfile { users, .. } = doubt {
            all.extend(users.iter().cloned());
        }
    }
    for doubt in cases.iter_mut().flat_map(|case| &mut case.reasons.doubts) {
        if let Doubt::SharedProfile { users, .. } = doubt {
            users.clone_from(&all);
        }
    }
}

impl FileEvidence<'_> {
    /// Drops the `reasons` that follow only from the lack of a server, if another node has one.
    pub(super) fn own_part(&self, mut reasons: Reasons) -> Reasons {
        if self.is_relayed {
            reasons.open_ways.retain(|way| way.kind == WayInKind::UnnamedServer);
            reasons.doubts.retain(|doubt| matches!(doubt, Doubt::UnnamedServer { .. }));
            reasons.pki_certificate = None;
        }
        reasons
    }

    /// Returns the tunnels of the devices from jeton with these `names`. Without names, only TLS
    /// keys tell the devices apart, and they share the user's certificate.
    fn scope(&self, user: &UserName, names: BTreeSet<String>, until: UnixSeconds) -> TunnelScope {
        let has_plain_name = names.is_empty() || self.has_plain_device(user);
        TunnelScope {
            user: user.clone(),
            devices: Some(RevokedDevices { names, has_plain_name, until }),
        }
    }
}

fn is_recorded(state: &State, mut rule: DownloadRule) -> bool {
    if let DownloadRule::User { made_until, .. } = &mut rule {
        *made_until = UnixSeconds::default();
    }
    state.download_rules().has(&rule)
}

/// Another node may have recorded the revocation a moment ago, so it is worth waiting.
fn not_recorded() -> WayIn {
    let way = WayIn::new(WayInKind::Device, "no such revocation is recorded", "revoke it again");
    WayIn { closing: true, ..way }
}
