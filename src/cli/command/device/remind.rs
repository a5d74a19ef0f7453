//! The part of `jeton device renew` for users who replace their devices by signing in.

use jeton_api::json::renewals::PlannedRenewal;
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::text::counted;
use jeton_core::token::url::PublicUrl;
use jeton_mail::reminders::{self, Reminder};
use jeton_openvpn::findings::some_of;
use jeton_service::node::config::Config;
use jeton_service::sign_in::ACCOUNT_PATH;
use serde_json::Value;

use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::client::AdminClient;

/// Names the devices, and the page at which their users replace them.
pub(super) fn show(planned: &[PlannedRenewal], config: &Config) -> Result<(), Failure> {
    if !planned.is_empty() {
        output::remark(&format!(
            "These devices get no link, because their users sign in to replace them: {}\n\
             With --mail, the users get this address: {}{ACCOUNT_PATH}",
            some_of(planned.iter().map(|renewal| &renewal.device)),
            public_url(config)?,
        ));
    }
    Ok(())
}

/// Mails the reminders, and records each as soon as it is sent.
pub(super) fn mail(
    all: &mut [Reminder],
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    if all.is_empty() {
        return Ok(());
    }
    let public_url = public_url(config)?;
    let mailer = config.mailer(public_url)?;
    let page = format!("{public_url}{ACCOUNT_PATH}");
    let count = counted(all.len(), "reminder");
    let rate = mailer.config().per_minute;
    output::remark(&format!("Sending {count} to sign in at {page}, at most {rate} a minute."));

    let record = |reminder: &Reminder| Ok(node.record_reminder(&reminder.device)?);
    let result = reminders::send(&mailer, &page, all, &SystemClock, record);
    let sent = all.iter().filter(|reminder| reminder.is_sent()).count();
    output::remark(&format!("Emailed {sent} of {count}."));
    result?;

    let Some(error) = all.iter().find_map(Reminder::error) else { return Ok(()) };
    let in_doubt = all.iter().filter_map(Reminder::error).filter(|it| it.is_in_doubt).count();
    let left = crate::cli::mail_run::shortfall(all.len() - sent - in_doubt, in_doubt, "reminder");
    Err(Failure::say(format!("{left}: {}", error.what), &error.hint))
}

/// Returns a table with the same columns as that of mailed renewal links.
pub(super) fn table(all: &[Reminder]) -> Table {
    let table = Table::from_items(
        all,
        &[
            ("user", |reminder| reminder.user.as_str().into()),
            ("email", |reminder| reminder.to.address.as_str().into()),
            ("state", |reminder| state(reminder).into()),
            ("id", |_| Value::Null),
            ("expires_at", |_| Value::Null),
            ("problem", |reminder| reminder.error().map(|error| error.what.clone()).into()),
        ],
    );
    let devices: Vec<_> = all.iter().map(|reminder| vec![reminder.device.clone()]).collect();
    table.with_others(&["device".to_owned()], &devices)
}

const fn state(reminder: &Reminder) -> &'static str {
    match reminder.result {
        None => "unsent",
        Some(Ok(())) => "sent",
        Some(Err(_)) => "failed",
    }
}

fn public_url(config: &Config) -> Result<&PublicUrl, Failure> {
    config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))
}
