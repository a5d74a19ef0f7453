//! Decides which findings stop downloads. No other code does. Pure.
//!
//! A check says only that one server refuses one profile. A download is stopped if that is certain
//! for every server, as the servers run now. In any doubt, the user gets the profile.
//! A download is also stopped if its device would bypass the rules for its user on any server.

use std::collections::BTreeMap;

use jeton_core::problem::Problem;
use jeton_core::token::ProfileKind;

use super::comparison::{ProfileComparison, ServerComparison};
use super::users::UserProfiles;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::IssuedLeaf;
use crate::findings::profile_checks::user_rules::{self, UserRules};
use crate::findings::reading::loading::LoadedServers;
use crate::findings::{NameAdmission, Stops};

/// The downloads to stop.
#[derive(Default)]
pub(super) struct StopDecision<'a> {
    pub(in crate::findings) stops: Stops,
    /// The findings because of which no link at all gives a profile.
    pub(in crate::findings) causes: Vec<&'a VpnFinding>,
}

pub(super) fn decide<'a>(
    users: &'a [UserProfiles<'_>],
    servers: &LoadedServers,
    issued: Option<&IssuedLeaf>,
    ignore: &[String],
) -> StopDecision<'a> {
    let mut decision = StopDecision::default();
    if !servers.are_all_known {
        // The unknown server may accept every profile.
        return decision;
    }

    decision.stops.all = common_cause(users.iter().map(user_refusal));
    if decision.stops.all.is_some() {
        decision.causes = users.iter().filter_map(UserProfiles::usual).flat_map(refusals).collect();
    }
    for user in users {
        if let Some(finding) = user_refusal(user) {
            decision.stops.users.insert(user.name.clone(), finding.to_problem());
        }
    }
    for kind in ProfileKind::ALL {
        let profiles = users.iter().filter_map(|user| user.with_kind(kind));
        if let Some(cause) = common_cause(profiles.map(first_refusal)) {
            decision.stops.kinds.push((kind, cause));
        }
    }
    if let Some(issued) = issued {
        decision.stops.admissions = admissions(servers, issued, ignore);
    }
    decision
}

/// Returns the users who have a rule that a device with a name of its own would bypass.
pub(super) fn bypasses(servers: &[UserRules], ignore: &[String]) -> BTreeMap<String, Problem> {
    let mut found = BTreeMap::new();
    if !FindingName::NameRulesBypassed.is_among(ignore) {
        for server in servers {
            let users = server.users();
            found.extend(users.filter_map(|user| Some((user.to_owned(), server.bypass(user)?))));
        }
    }
    found
}

/// Returns the first refusal if every profile has one, and none is aimed at a single user.
fn common_cause<'a>(refusals: impl Iterator<Item = Option<&'a VpnFinding>>) -> Option<Problem> {
    let refusals: Vec<_> = refusals.collect::<Option<_>>()?;
    if refusals.iter().any(|finding| finding.name.is_personal()) {
        return None;
    }
    Some(refusals.first()?.to_problem())
}

/// Returns why a user cannot connect with any kind of profile.
fn user_refusal<'a>(user: &'a UserProfiles<'_>) -> Option<&'a VpnFinding> {
    if user.kinds.iter().any(|(_, profile)| first_refusal(profile).is_none()) {
        return None;
    }
    first_refusal(user.usual()?)
}

fn first_refusal<'a>(profile: &'a ProfileComparison<'_>) -> Option<&'a VpnFinding> {
    refusals(profile).first().copied()
}

/// Returns the findings because of which a profile connects to no server.
fn refusals<'a>(profile: &'a ProfileComparison<'_>) -> Vec<&'a VpnFinding> {
    let mut found: Vec<_> = profile.general.iter().filter(|finding| finding.is_refusal).collect();
    if profile.all_servers().iter().all(|server| !server_refusals(server).is_empty()) {
        found.extend(profile.intended_servers().flat_map(server_refusals));
    }
    found
}

/// Returns the findings because of which a running server refuses a profile. A server that is
/// older than its files has read only its CRL again.
fn server_refusals<'a>(server: &'a ServerComparison<'_>) -> Vec<&'a VpnFinding> {
    let is_in_effect = |name: FindingName| !server.inspection.is_older || name.is_about_crl();
    server
        .findings
        .iter()
        .filter(|finding| finding.is_refusal && is_in_effect(finding.name))
        .collect()
}

/// Returns the names that each server accepts in a certificate that is not issued yet.
fn admissions(
    servers: &LoadedServers,
    issued: &IssuedLeaf,
    ignore: &[String],
) -> Vec<NameAdmission> {
    let is_in_doubt = servers
        .inspections
        .iter()
        .any(|inspection| inspection.is_older || inspection.has_other_options);
    if is_in_doubt || FindingName::UserNotAdmitted.is_among(ignore) {
        return Vec::new();
    }
    servers
        .inspections
        .iter()
        .map(|inspection| user_rules::admission(inspection, issued.has_plain_name))
        .collect()
}
