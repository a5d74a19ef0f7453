//! Lists the commands in a verdict's texts that the API can carry out, so that the pages can show a
//! button in place of each. Pure.

use jeton_core::text::shell;
use jeton_core::token::UserName;

use super::doubt::{CommandLines, Doubt};
use super::reasons::Reasons;
use crate::api::verdict::{StepAction, VerdictStep};
use crate::api::ways_in::WayInKind;

/// Returns the steps that the `doubts` and the `reasons` recommend. `user` is set if the verdict
/// is about a user.
#[expect(clippy::wildcard_enum_match_arm, reason = "most doubts name no command")]
pub(super) fn steps(
    user: Option<&UserName>,
    reasons: &Reasons,
    doubts: &[Doubt],
    commands: &CommandLines,
) -> Vec<VerdictStep> {
    let older = reasons.older_profiles().into_iter();
    let mut steps: Vec<_> = older.map(|device| revoke(device, commands)).collect();
    for doubt in doubts {
        match doubt {
            Doubt::BlockedLogin { user, device, .. } => {
                steps.extend(device.clone().map(|device| revoke(device, commands)));
                steps.push(for_user(StepAction::Unblock, "user unblock", user, commands));
            }
            Doubt::CameBack { user, .. } => {
                steps.push(for_user(StepAction::Unblock, "user unblock", user, commands));
            }
            Doubt::SimilarNames { related, .. } if related.len() == 1 => {
                let commands = CommandLines::default();
                let block = |user| for_user(StepAction::Block, "user block", user, &commands);
                steps.extend(related.iter().map(block));
            }
            Doubt::Unassigned { .. } => {
                let command = commands.line("device assign", "").trim_end().to_owned();
                steps.push(VerdictStep { action: StepAction::Assign, target: None, command });
            }
            _ => {}
        }
    }

    let has_password = reasons.open_ways.iter().any(|way| way.kind == WayInKind::Password);
    if let Some(user) = user
        && (has_password || doubts.iter().any(is_closed_elsewhere))
    {
        let subcommand = "user set --closed-elsewhere";
        steps.push(for_user(StepAction::CloseElsewhere, subcommand, user, commands));
    }
    steps
}

/// Returns `true` if only the administrator can end what `doubt` is about, and then tells jeton.
const fn is_closed_elsewhere(doubt: &Doubt) -> bool {
    matches!(doubt, Doubt::Appliance | Doubt::SharedProfile { .. } | Doubt::OpaqueProfile { .. })
}

fn revoke(device: String, commands: &CommandLines) -> VerdictStep {
    let command = commands.line("device revoke", &shell::operand(&device));
    VerdictStep { action: StepAction::RevokeDevice, target: Some(device), command }
}

fn for_user(
    action: StepAction,
    subcommand: &str,
    user: &UserName,
    commands: &CommandLines,
) -> VerdictStep {
    let command = commands.for_users(subcommand, [user]);
    VerdictStep { action, target: Some(user.as_str().to_owned()), command }
}
