//! What the ledger and the files say about each subject of a verdict.

use std::collections::BTreeSet;

use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, DownloadRule, NodeId, State};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::access_view::{AccessView, OtherNames};
use crate::access::decide::HeldProfile;
use crate::access::decide::verdict::{VerdictFacts, VerdictSubject};
use crate::api::revocations::NewRevocation;
use crate::api::ways_in::{WayIn, WayInKind};
use crate::service::Service;

/// What to judge.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum Judged {
    User(UserName),
    Device(UserName, DeviceId),
    Revocation(NewRevocation),
}

impl Judged {
    pub(super) const fn user(&self) -> Option<&UserName> {
        if let Self::User(user) = self { Some(user) } else { None }
    }

    /// Returns the user who is judged, or whose device is.
    pub(super) const fn holder(&self) -> Option<&UserName> {
        match self {
            Self::User(user) | Self::Device(user, _) => Some(user),
            Self::Revocation(_) => None,
        }
    }
}

/// A request for verdicts.
pub(super) struct Inquiry<'a> {
    pub(super) judged: &'a [Judged],
    /// The position from which closed tunnels count.
    pub(super) since: Option<u64>,
    pub(super) deadline: Instant,
    /// Whether the servers are asked for their tunnels.
    pub(super) may_look: bool,
    /// The nodes that speak for their own servers.
    pub(super) covered: BTreeSet<NodeId>,
}

impl<'a> Inquiry<'a> {
    /// Returns a request that looks at no tunnel if `deadline` has passed.
    pub(super) fn new(judged: &'a [Judged], since: Option<u64>, deadline: Instant) -> Self {
        let may_look = Instant::now() < deadline;
        Self { judged, since, deadline, may_look, covered: BTreeSet::new() }
    }
}

/// A subject with all facts that need no answer of a running server.
pub(super) struct Case {
    pub(super) subject: VerdictSubject,
    pub(super) facts: VerdictFacts<'static>,
    /// The user under whose name the servers list the subject's tunnels. `None` for devices from
    /// jeton, which the enforcement loop finds by itself.
    pub(super) tunnels_of: Option<UserName>,
}

impl Service {
    pub(super) async fn cases(&self, view: &AccessView<'_>, judged: &[Judged]) -> Vec<Case> {
        let state = self.ledger.copy().state;
        let names = OtherNames::new(view.people);
        let mut cases = Vec::new();
        for one in judged {
            let (mut case, revocation) = match one {
                Judged::User(user) => {
                    let all = NewRevocation::user(user.clone()).with_downloads();
                    (user_case(view, &names, user), Some(all))
                }
                Judged::Device(user, id) => (device_case(view, user, *id), None),
                Judged::Revocation(new) => {
                    (revocation_case(view, &state, new), Some(new.clone().with_downloads()))
                }
            };
            if let Some(revocation) = revocation
                && let Some(why) = self.unendable(&revocation).await
            {
                case.facts.open_ways.insert(0, WayIn::unlisted(&why));
            }
            cases.push(case);
        }
        cases
    }
}

fn user_case(view: &AccessView<'_>, names: &OtherNames<'_>, user: &UserName) -> Case {
    let mut facts = VerdictFacts::from(view.judge(user));
    let person = view.people.user(user);
    if !person.is_some_and(|person| person.must_be_out()) {
        let command = view.facts.command("user block", &shell::operand(user.as_str()));
        let way = WayIn::new(
            WayInKind::Device,
            format!("{user} is not blocked"),
            format!("run `{command}`"),
        );
        facts.open_ways.insert(0, way);
    }
    let devices = person.into_iter().flat_map(|person| &person.devices);
    facts.devices_revoked = devices.filter(|device| view.people.now < device.expires_at).count();

    let mut judged = names.judged_user(user);
    // These show that the name is right, although no list has that user.
    judged.is_known |= matches!(view.profiles.get(user), Some(HeldProfile::Withdrawn))
        || facts.open_ways.iter().any(|way| way.kind == WayInKind::Fingerprint);
    Case { subject: VerdictSubject::User(judged), facts, tunnels_of: Some(user.clone()) }
}

fn device_case(view: &AccessView<'_>, user: &UserName, id: DeviceId) -> Case {
    let mut devices = view.people.user(user).into_iter().flat_map(|person| &person.devices);
    let device = devices.find(|device| device.id == id);
    let name = device.map(|device| device.name()).unwrap_or_default();
    let mut facts = VerdictFacts {
        open_ways: view.judge_device(user, id),
        doubts: view.facts.unnamed_doubts().collect(),
        ..VerdictFacts::default()
    };
    if matches!(id, DeviceId::Pki(_)) {
        facts.doubts.extend(view.facts.pki_doubts());
        return Case {
            subject: VerdictSubject::PkiDevice(name),
            facts,
            tunnels_of: Some(user.clone()),
        };
    }

    if device.is_none_or(|device| device.revoked_at.is_none()) {
        facts.open_ways.push(not_recorded());
    }
    Case { subject: VerdictSubject::Device(name), facts, tunnels_of: None }
}

fn revocation_case(view: &AccessView<'_>, state: &State, revocation: &NewRevocation) -> Case {
    let rule = revocation.rule();
    let records = state.downloads().named_by(&rule);
    let records = records.filter(|one| one.ended_at.is_some() && view.people.now < one.not_after);
    let records: Vec<_> = records.collect();

    let subject = VerdictSubject::from(revocation);
    let mut facts = VerdictFacts {
        open_ways: view.judge_downloads(&records),
        doubts: view.facts.unnamed_doubts().collect(),
        devices_revoked: if matches!(subject, VerdictSubject::Device(_)) {
            0
        } else {
            records.len()
        },
        ..VerdictFacts::default()
    };
    let recorded = if let DownloadRule::User { user, .. } = rule {
        DownloadRule::User { user, made_until: UnixSeconds::default() }
    } else {
        rule
    };
    if !state.download_rules().has(&recorded) {
        facts.open_ways.push(not_recorded());
    }
    Case { subject, facts, tunnels_of: None }
}

/// Another node may have recorded the revocation a moment ago, so it is worth waiting.
fn not_recorded() -> WayIn {
    let way = WayIn::new(WayInKind::Device, "no such revocation is recorded", "revoke it again");
    WayIn { closing: true, ..way }
}
