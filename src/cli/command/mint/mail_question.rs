//! What `jeton mint --csv --mail` asks on a terminal, because an email cannot be taken back.

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_tables::NewNames;

use crate::cli::terminal::{output, question};
use crate::mailing::plan::MailingPlan;

/// Shows `plan`, and fails unless the administrator agrees. Only the service knows the `new` names.
pub(super) fn ask(plan: &MailingPlan, new: Option<&NewNames>) -> Result<(), Failure> {
    show_corrections(plan);
    let emails = counted(plan.emails, "email");
    let question = match new {
        _ if plan.emails == 0 => "Correct this? No email is left to send.".to_owned(),
        Some(new) => format!("Send {emails}, and add {}?", counted(new.count, "new user")),
        None => format!("Send {emails}?"),
    };
    // The remarks on the table have named the near names, each of which may be a typo.
    let has_near_name = new.is_some_and(|new| new.warning().is_some());
    if question::yes_or_no(&question, !has_near_name)? {
        return Ok(());
    }
    Err(Failure::say("canceled", "nothing was sent or changed"))
}

/// Says which addresses a run is going to correct.
pub(super) fn show_corrections(plan: &MailingPlan) {
    for (user, planned) in &plan.corrections {
        let former = planned.former.as_ref().map(|it| format!(" instead of {it}"));
        output::remark(&format!(
            "{user} gets the address {}{}, and links to wrong addresses stop working.",
            planned.right,
            former.unwrap_or_default()
        ));
    }
}
