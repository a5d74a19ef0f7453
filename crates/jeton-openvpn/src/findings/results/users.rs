//! Merges the findings of many users' profiles into one report. Pure.

use std::collections::BTreeMap;

use jeton_core::token::{ProfileKind, UserName};

use super::comparison::ProfileComparison;
use crate::findings::finding::VpnFinding;
use crate::findings::pair::some_of;

const RENEW_ALL: &str =
    " (if you change the profiles, send existing devices new ones with `jeton device renew --all`)";

/// One user's profiles, compared with the servers.
pub(super) struct UserProfiles<'a> {
    pub(in crate::findings) name: UserName,
    /// Each kind of profile that the user has, the most usual kind first.
    pub(in crate::findings) kinds: Vec<(ProfileKind, ProfileComparison<'a>)>,
}

impl<'a> UserProfiles<'a> {
    /// Returns the profile whose findings are reported.
    pub(super) fn usual(&self) -> Option<&ProfileComparison<'a>> {
        self.kinds.first().map(|(_, profile)| profile)
    }

    pub(super) fn has_fault(&self) -> bool {
        self.usual().is_some_and(|profile| profile.report().iter().any(VpnFinding::is_fault))
    }

    pub(super) fn with_kind(&self, wanted: ProfileKind) -> Option<&ProfileComparison<'a>> {
        self.kinds.iter().find(|(kind, _)| *kind == wanted).map(|(_, profile)| profile)
    }
}

/// Returns each finding once. A finding that only some users have is a warning with their names.
///
/// `stop_causes` are the findings that stop all downloads. Without a template, each profile is a
/// file of its own, and the names say which files to edit.
pub(super) fn merge(
    users: &[UserProfiles<'_>],
    stop_causes: &[&VpnFinding],
    has_template: bool,
) -> Vec<VpnFinding> {
    let mut names_by_finding = BTreeMap::<VpnFinding, Vec<&str>>::new();
    for user in users {
        for finding in user.usual().map(ProfileComparison::report).unwrap_or_default() {
            names_by_finding.entry(finding).or_default().push(user.name.as_str());
        }
    }

    let mut merged = Vec::new();
    for (mut finding, mut names) in names_by_finding {
        // A profile has a finding twice if one CA is in both its chain and the server's.
        names.dedup();
        let is_personal = finding.name.is_personal();
        let affects_all = names.len() == users.len() && !is_personal;

        finding.stops_downloads = !is_personal && stop_causes.contains(&&finding);
        if !affects_all && !finding.stops_downloads {
            finding = finding.into_warning();
        }

        let is_in_own_file = !has_template && finding.name.is_mended_in_profile();
        if !affects_all || finding.is_about_own_certificate || is_in_own_file {
            finding.cause = format!("for {}: {}", some_of(names), finding.cause);
        }
        if finding.name.changes_profiles() {
            finding.remedy.push_str(RENEW_ALL);
        }
        merged.push(finding);
    }
    merged
}
