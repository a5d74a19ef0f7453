//! The pages on which a reader can do what the remedy of a problem says. Pure.

use jeton_core::problem::ProblemName;
use jeton_core::token::AdminRole;
use jeton_openvpn::findings::FindingName;

use super::link::{DEVICES, USERS, link};

/// A link from a problem to the page that has the buttons for it.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct RemedyLink {
    pub(super) text: &'static str,
    pub(super) address: String,
}

/// Returns the link for the problem with this `name`, if a reader with `role` may use the buttons.
#[expect(clippy::wildcard_enum_match_arm, reason = "few problems have a button")]
pub(super) fn remedy_link(name: &str, role: AdminRole) -> Option<RemedyLink> {
    use AdminRole::{Admin, Operator};
    use ProblemName::Finding;
    let (needed, text, section, state) = match ProblemName::parse(name)? {
        Finding(FindingName::DevicesOutdated | FindingName::DevicesHaveOldCa) => {
            (Operator, "Renew the outdated devices", DEVICES, "outdated")
        }
        Finding(FindingName::DevicesExpire) => {
            (Operator, "Renew the devices that are due", DEVICES, "expiring")
        }
        Finding(FindingName::NameRulesBypassed) => {
            (Operator, "Renew or revoke existing devices", DEVICES, "valid")
        }
        Finding(FindingName::RevokedUserHasDownloads) => {
            (Admin, "Choose a user to block", USERS, "all")
        }
        ProblemName::BlockedLoginInUse => (Operator, "Choose a device to revoke", DEVICES, "valid"),
        ProblemName::LastDayHeld => {
            (Admin, "Confirm the last day on the user's page", USERS, "all")
        }
        _ => return None,
    };
    (role >= needed).then(|| RemedyLink { text, address: link(section.path, &[("state", state)]) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_leads_to_its_buttons_only_for_a_role_that_may_use_them() {
        use AdminRole::{Admin, Operator, Viewer};
        for (name, role, address) in [
            ("devices-outdated", Operator, Some("/downloads?state=outdated")),
            ("devices-outdated", Viewer, None),
            ("last-day-held", Operator, None),
            ("last-day-held", Admin, Some("/users?state=all")),
            ("port-differs", Admin, None),
        ] {
            let link = remedy_link(name, role).map(|link| link.address);
            assert_eq!(link.as_deref(), address, "{name} {role}");
        }
    }
}
