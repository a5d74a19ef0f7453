//! Lists what a verdict recommends and the API can carry out, so that the pages can show a button in
//! place of a command. Pure.

use std::slice;

use jeton_api::json::verdict::{StepAction, VerdictStep};
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::text::shell;
use jeton_core::token::{AdminRole, UserName};

use super::command_lines::CommandLines;
use super::doubt::Doubt;
use super::reasons::Reasons;

/// Returns the steps that the `open_ways` and the `doubts` of a verdict recommend. `user` is set if
/// the verdict is about a user.
pub(super) fn steps(
    user: Option<&UserName>,
    reasons: &Reasons,
    open_ways: &[WayIn],
    doubts: &[Doubt],
    commands: &CommandLines,
) -> Vec<VerdictStep> {
    let buttons = CommandLines { has_buttons: true, ..CommandLines::default() };
    let mut steps = Vec::new();
    for (index, way) in open_ways.iter().enumerate() {
        if let Some(user) = user.filter(|_| way.kind == WayInKind::Password) {
            let text = Some(buttons.password_remedy(slice::from_ref(user)));
            steps.push(VerdictStep {
                open_way: Some(index),
                text,
                ..close_elsewhere(user, commands)
            });
        }
    }
    for (index, doubt) in doubts.iter().enumerate() {
        for step in of_doubt(doubt, user, commands) {
            steps.push(VerdictStep {
                doubt: Some(index),
                text: Some(doubt.text(&buttons)),
                ..step
            });
        }
    }

    // Only another node sees such a device, so it is from the PKI of that node.
    for device in reasons.older_profiles() {
        if !steps.iter().any(|step| step.target.as_ref() == Some(&device)) {
            steps.push(revoke(&device, AdminRole::Admin, commands));
        }
    }
    steps
}

#[expect(clippy::wildcard_enum_match_arm, reason = "most doubts name no command")]
fn of_doubt(
    doubt: &Doubt,
    subject: Option<&UserName>,
    commands: &CommandLines,
) -> Vec<VerdictStep> {
    let unblock = |user| for_user(StepAction::Unblock, "user unblock", user, commands);
    match doubt {
        Doubt::OlderProfile { device, is_from_pki, .. }
        | Doubt::StraySuccessor { device, is_from_pki, .. } => {
            let role = if *is_from_pki { AdminRole::Admin } else { AdminRole::Operator };
            vec![revoke(device, role, commands)]
        }
        Doubt::BlockedLogin { user, device, .. } => {
            let revocation = device.iter().map(|device| revoke(device, AdminRole::Admin, commands));
            revocation.chain([unblock(user)]).collect()
        }
        Doubt::CameBack { user, .. } => vec![unblock(user)],
        Doubt::SimilarNames { related, .. } if related.len() == 1 => {
            related.iter().map(block_too).collect()
        }
        Doubt::SameAddress { other, .. } => vec![block_too(other)],
        Doubt::Unassigned { .. } => {
            let command = commands.line("device assign", "").trim_end().to_owned();
            vec![step(StepAction::Assign, None, command)]
        }
        // These ask for a repeated block, for which the page of a blocked user has no button.
        Doubt::IndexOutdated { .. } | Doubt::UnknownCertificate { .. } => Vec::from_iter(
            subject.map(|user| for_user(StepAction::Block, "user block", user, commands)),
        ),
        // Only the administrator can end this access, and then tells jeton.
        Doubt::Appliance | Doubt::SharedProfile { .. } | Doubt::OpaqueProfile { .. } => {
            Vec::from_iter(subject.map(|user| close_elsewhere(user, commands)))
        }
        _ => Vec::new(),
    }
}

const fn step(action: StepAction, target: Option<String>, command: String) -> VerdictStep {
    let role = Some(AdminRole::Admin);
    VerdictStep { action, target, command, role, open_way: None, doubt: None, text: None }
}

fn revoke(device: &str, role: AdminRole, commands: &CommandLines) -> VerdictStep {
    let command = commands.line("device revoke", &shell::operand(device));
    VerdictStep {
        role: Some(role),
        ..step(StepAction::RevokeDevice, Some(device.to_owned()), command)
    }
}

fn block_too(user: &UserName) -> VerdictStep {
    for_user(StepAction::Block, "user block", user, &CommandLines::default())
}

fn close_elsewhere(user: &UserName, commands: &CommandLines) -> VerdictStep {
    for_user(StepAction::CloseElsewhere, "user set --closed-elsewhere", user, commands)
}

fn for_user(
    action: StepAction,
    subcommand: &str,
    user: &UserName,
    commands: &CommandLines,
) -> VerdictStep {
    step(action, Some(user.as_str().to_owned()), commands.for_users(subcommand, [user]))
}
