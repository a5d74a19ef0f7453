//! Reads the list that `[staff]` names, and words why a list is refused.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use jeton_api::json::staff::{CAUSE_LEN_MAX, StaffList, StaffPlan, StaffRefusal};
use jeton_api::json::staff_runs::{NewStaffRun, UninvitedUser};
use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;
use jeton_service::jobs::StaffSettings;
use jeton_tables::joiners::{Invitee, JoinerRow};
use jeton_tables::{TableRemarks, staff_table};

/// The list of one run.
pub(super) struct JobList {
    pub(super) run: NewStaffRun,
    /// Where the invitation of each possible joiner would go.
    pub(super) invitees: BTreeMap<UserName, Box<Invitee>>,
    pub(super) remarks: TableRemarks,
}

pub(super) fn read(settings: &StaffSettings, now: UnixSeconds) -> Result<JobList, Failure> {
    // An export that replaces the file meanwhile must not pass for the one that was read.
    let modified = fs::metadata(&settings.file).and_then(|metadata| metadata.modified());
    let modified = modified.map_err(Failure::cannot(
        "read",
        &settings.file,
        "check the export, and `staff.file`",
    ))?;
    let exported_at =
        UnixSeconds::new(modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs());
    if is_too_old(exported_at, settings.max_age, now) {
        return Err(Failure::say(
            format!(
                "{} was last written on {}, longer ago than `staff.max_age` allows",
                settings.file.display(),
                local_time::on_paper(exported_at)
            ),
            "repair the export. For a list that is edited by hand, set `max_age = \"never\"` under \
             [staff]",
        ));
    }

    let options = settings.table_options();
    let mut read = staff_table::read(&settings.file, &options, now)?;
    let rows = if settings.invite {
        read.joiners(&options, settings.start_date_column.as_deref(), now)?
    } else {
        BTreeMap::new()
    };
    let mut run = NewStaffRun {
        list: StaffList { keep: settings.keep.clone(), ..read.table.into_list() },
        exported_at,
        block_missing: settings.block_missing,
        is_edited_by_hand: settings.max_age.is_none(),
        invite: settings.invite,
        ..NewStaffRun::default()
    };
    let mut invitees = BTreeMap::new();
    for (user, row) in rows {
        match row {
            JoinerRow::Ready(invitee) => _ = invitees.insert(user, invitee),
            JoinerRow::Waits => run.not_started.push(user),
            JoinerRow::Spoiled(cause) => run.not_invitable.push(uninvited(user, &cause)),
        }
    }
    Ok(JobList { run, invitees, remarks: read.remarks })
}

fn is_too_old(exported_at: UnixSeconds, max_age: Option<Duration>, now: UnixSeconds) -> bool {
    max_age.is_some_and(|age| exported_at.plus(age.as_secs()) < now)
}

pub(super) fn uninvited(user: UserName, cause: &str) -> UninvitedUser {
    UninvitedUser { user, cause: cause.chars().take(CAUSE_LEN_MAX).collect() }
}

/// Returns why `plan` must not be carried out, if that is so.
pub(super) fn refusal(plan: &StaffPlan) -> Option<Failure> {
    let StaffPlan { users, matched, at_most, counted: leavers, .. } = *plan;
    Some(match plan.refusal? {
        StaffRefusal::FewMatches => Failure::say(
            format!("the list names fewer than half of the users: {matched} of {users}"),
            "check that the export is complete. `staff.user_column` names the column of the VPN's \
             user names, `staff.drop_domain` reads anna@example.com as anna, and `staff.keep` exempts \
             users such as routers; no one was blocked",
        ),
        StaffRefusal::TooManyBlocks => Failure::say(
            format!(
                "the list would end the access of {}, more than the limit of {at_most}",
                counted(leavers, "user")
            ),
            format!(
                "check that the export is complete, and see who they are with `jeton staff --at-most \
                 {}`. If all have left, add --yes; no one was blocked",
                leavers.max(plan.block.len())
            ),
        ),
    })
}
