//! The plan for a list of current staff. Pure.

use jeton_api::json::staff::{SparedUser, SparingReason, StaffPlan};
use jeton_core::text::shell;

use super::{EndingPlan, PlannedEnd, UndoneEnd, UndoneReason};

impl EndingPlan {
    /// Plans what the comparison with a staff list has found.
    pub fn of_staff(staff: &StaffPlan) -> Self {
        let mut plan = Self { unfinished: staff.unfinished.clone(), ..Self::default() };
        for leaver in &staff.block {
            plan.now.push(PlannedEnd {
                user: leaver.user.clone(),
                given: leaver.user.clone(),
                known: true,
                devices: leaver.devices,
                did_you_mean: None,
                until: None,
                cause: Some(leaver.cause.clone()),
            });
        }
        for SparedUser { user, reason, cause, undone, warning, .. } in &staff.spared {
            plan.warnings.extend(warning.then(|| format!("{user} {cause}")));
            let (user, cause) = (user.clone(), cause.clone());
            if !undone {
                plan.unchanged.push((user, cause));
            } else if *reason == SparingReason::EarlierLastDay {
                plan.undone.push(UndoneEnd { user, reason: UndoneReason::Withdrawn, cause });
            } else {
                plan.undone.push(UndoneEnd::unclear(&user, cause));
            }
        }
        // Usually, the list has only not caught up with a block.
        plan.unchanged.extend(staff.listed_but_blocked.iter().map(|user| {
            let unblock = format!("jeton user unblock {}", shell::operand(user.as_str()));
            (
                user.clone(),
                format!("in the list, but stays blocked; if they are back, run `{unblock}`"),
            )
        }));
        plan.undone.extend(staff.reissued.iter().map(|user| UndoneEnd {
            user: user.clone(),
            reason: UndoneReason::Reissued,
            cause: "blocked, but a certificate has been issued to this name since".to_owned(),
        }));
        plan
    }
}
