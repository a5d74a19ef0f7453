//! The plan for a list of current staff. Pure.

use super::{EndingPlan, KEPT, PlannedEnd, UndoneEnd, UndoneReason};
use crate::api::staff::{LeavingRow, SparedUser, SparingReason, StaffPlan};
use crate::people::staff::LeavingRows;
use crate::texts::humanize::local_time;

impl EndingPlan {
    /// Plans what the comparison with a staff list has found. `rows` are its rows of leavers.
    pub fn of_staff(staff: &StaffPlan, rows: &LeavingRows<'_>) -> Self {
        let mut plan = Self { unfinished: staff.unfinished.clone(), ..Self::default() };
        for leaver in &staff.block {
            let row = rows.of(&leaver.user).filter(|_| leaver.disabled);
            plan.now.push(PlannedEnd {
                user: leaver.user.clone(),
                given: leaver.user.clone(),
                known: true,
                devices: leaver.devices,
                did_you_mean: None,
                until: None,
                cause: Some(row.map_or_else(|| "not in the list".to_owned(), cells)),
            });
        }
        for spared in &staff.spared {
            if spared.reason == SparingReason::Kept {
                plan.unchanged.push((spared.user.clone(), KEPT.to_owned()));
            } else if spared.undone || rows.contradiction(spared).is_some() {
                plan.undone.push(UndoneEnd::unclear(&spared.user, doubt(spared, rows)));
            }
        }
        plan.undone.extend(staff.reissued.iter().map(|user| UndoneEnd {
            user: user.clone(),
            reason: UndoneReason::Reissued,
            cause: "blocked, but a certificate has been issued to this name since".to_owned(),
        }));
        plan
    }
}

/// Returns why jeton cannot tell whether a user has left.
fn doubt(spared: &SparedUser, rows: &LeavingRows<'_>) -> String {
    if let Some(row) = rows.contradiction(spared) {
        return cells(row);
    }
    match (spared.reason, &spared.listed_as, spared.until) {
        (SparingReason::LastDay, _, Some(until)) => {
            format!("not in the list, but has access until {}", local_time::on_paper(until))
        }
        (SparingReason::Typo, Some(cell), _) => {
            format!("not in the list, but {cell} matches nobody and may be a typo")
        }
        (SparingReason::Assigned, ..) => {
            "not in the list, but has only certificates from before jeton, as a router does"
                .to_owned()
        }
        (SparingReason::ListedTwice, ..) => "listed both as enabled and as disabled".to_owned(),
        _ => "a leaver's row has this name in a letter case that fits several users".to_owned(),
    }
}

fn cells(LeavingRow { line, cell, contradicted_by, .. }: &LeavingRow) -> String {
    match contradicted_by {
        Some(other) => format!("{cell}, but {other} (line {line})"),
        None => format!("{cell} (line {line})"),
    }
}
