//! What `jeton mint --mail` says after its emails.

use jeton_api::texts::humanize::{NAMED_MAX, first_names};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::token::UserName;
use jeton_mail::recipients::{Posting, PostingState};
use jeton_mint::time::local_time;
use jeton_service::node::config::Config;

use super::stored_addresses;
use crate::cli::command::address_change;
use crate::cli::mail_run;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::output;
use crate::client::AdminClient;
use crate::mailing::plan::{MailingPlan, OutdatedRow, StrayLink};
use crate::mailing::records::EmailRecords;

/// Shows what has become of each email.
pub(super) fn show_rows(postings: &[Posting], is_table: bool) -> Result<(), Failure> {
    output::show(&if is_table { mail_run::table(postings).to_csv()? } else { facts(postings) })
}

/// Says what the run has corrected, and what it has left. With an `asker`, offers to revoke the devices
/// from wrong addresses. Fails if a link that had to be revoked still works.
pub(super) fn corrections(
    plan: &MailingPlan,
    records: Option<&EmailRecords<'_>>,
    asker: Option<(&AdminClient, &Config)>,
) -> Result<(), Failure> {
    let corrected = Vec::from_iter(records.into_iter().flat_map(|records| &records.corrected));
    for (user, links) in &corrected {
        address_change::warn_of_use(user, links);
    }
    let mut result = Ok(());
    for (user, links) in &corrected {
        if let Some(planned) = plan.corrections.get(*user)
            && let Some(former) = &planned.former
        {
            let right = &planned.right;
            output::remark(&format!("Changed the address of {user} from {former} to {right}."));
        }
        let reported = address_change::report(user, links);
        result = result.and(reported);
    }
    if records.is_none() && !plan.corrections.is_empty() {
        output::warn("addresses are not corrected, because the links cannot be recorded");
    }

    for (user, row) in &plan.outdated {
        let failure = outdated(user, row);
        output::report(&Problem::warning(failure.reason()).with_remedy(failure.hint()));
    }
    let is_left = |stray: &&StrayLink| records.is_none_or(|it| !it.has_corrected(&stray.link));
    warn_of_strays(&Vec::from_iter(plan.strays.iter().filter(is_left)));

    let Some((node, config)) = asker else { return result };
    let links = corrected.into_iter().flat_map(|(_, links)| links);
    let offered = address_change::offer_revocation(links, node, config);
    result.and(offered)
}

/// Names the devices that came from links to other addresses than the one on the command line, unless
/// a correction has done that.
pub(super) fn warn_of_other_addresses(records: &EmailRecords<'_>) {
    for (user, links) in &records.used_elsewhere {
        if !records.corrected.contains_key(user) {
            address_change::warn_of_use(user, links);
        }
    }
}

/// Returns why a run does not email the outdated `row` of `user`.
pub(super) fn outdated(user: &UserName, OutdatedRow { listed, stored }: &OutdatedRow) -> Failure {
    Failure::say(
        format!("the table still has {listed} for {user}, whose address was changed to {stored}"),
        format!(
            "correct the table. If the table is right: {}",
            stored_addresses::correction(user, listed)
        ),
    )
}

/// Names the links of the rows that have gone, each with the command that revokes it.
fn warn_of_strays(strays: &[&StrayLink]) {
    if strays.is_empty() {
        return;
    }
    let links = counted(strays.len(), "link");
    let cause = format!("the table no longer has the rows of {links} that an earlier run emailed");
    output::report(
        &Problem::warning(cause).with_remedy("if an address was wrong, revoke its link:"),
    );
    for StrayLink { link, is_used } in strays.iter().take(NAMED_MAX) {
        let (user, to, id) = (link.addressee.user(), &link.to, link.id());
        output::remark(&if *is_used {
            format!("  jeton revoke --downloads {id}  # for {user}, emailed to {to}, and used")
        } else {
            format!("  jeton revoke {id}  # for {user}, emailed to {to}")
        });
    }
    if let more @ 1.. = strays.len().saturating_sub(NAMED_MAX) {
        output::remark(&format!("  # and {more} more, which `jeton list` shows"));
    }
}

/// Returns the result of the mails to the users on the command line.
pub(super) fn conclude_named(
    postings: &[Posting],
    result: Result<(), Failure>,
) -> Result<(), Failure> {
    if postings.len() > 1 {
        mail_run::report_failures(postings);
    }
    let failed = postings.iter().find_map(|posting| posting.error().map(|error| (posting, error)));
    let Some((posting, error)) = failed else { return result };
    let revoke = posting
        .mailed()
        .map(|(id, _)| format!(". To revoke its link: jeton revoke --batch {}", id.batch()));
    // Without a journal, the next run does not know who has got an email.
    let repeat = if postings.iter().any(Posting::is_sent) {
        ". Do not repeat this command, which would email some users twice: name only those who \
         were not emailed"
    } else {
        ""
    };
    Err(Failure::say(&error.what, format!("{}{}{repeat}", error.hint, revoke.unwrap_or_default())))
}

/// Names the users whom a run has not reached before it stopped.
pub(super) fn untried(postings: &[Posting]) {
    let untried = postings.iter().filter(|posting| matches!(posting.state, PostingState::Unsent));
    let users: Vec<_> = untried.map(|posting| posting.minted.claims.user.to_string()).collect();
    if !users.is_empty() {
        output::remark(&format!(
            "not emailed, because the run has stopped: {}",
            first_names(&users)
        ));
    }
}

fn facts(postings: &[Posting]) -> String {
    let mut facts = Facts::default();
    for Posting { minted, to, .. } in postings.iter().filter(|posting| posting.is_sent()) {
        facts.add("user", minted.claims.user.as_str());
        facts.add("mailed", to.address.as_str());
        facts.add("id", minted.claims.nonce.to_string());
        facts.add("batch", minted.claims.nonce.batch().to_string());
        facts.add("expires", local_time::both(minted.ends_at()));
    }
    facts.to_text()
}
