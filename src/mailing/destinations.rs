//! Finds the address of each order, and the journal of a table.

use std::path::{Path, PathBuf};

use jeton_api::mint::recipient::Recipient;
use jeton_api::texts::share::Language;
use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::text::{counted, shell};
use jeton_core::token::UserName;
use jeton_mail::Destination;
use jeton_mail::recipients::MAILS_MAX;
use jeton_tables::orders_csv::Orders;

use crate::client::{AdminClient, ClientError};

/// The journal of a table that is no file, such as stdin.
const JOURNAL_OF_STREAM: &str = "jeton.mail-journal";

/// Returns the address that the service has stored for the user of each order.
pub(crate) fn stored(
    orders: &Orders<'_>,
    language: Option<Language>,
    node: Option<&AdminClient>,
) -> Result<Vec<Destination>, Failure> {
    let Some(node) = node else {
        return Err(Failure::say(
            "--mail has no address, and only the running service knows the stored one",
            "give --mail ADDRESS; nothing was sent",
        ));
    };

    let mut destinations = Vec::new();
    for row in orders.rows() {
        let user = UserName::from(row?.order.user);
        let (stored, own_language) = match node.user(&user) {
            Ok(details) => (details.email, details.language.and_then(|tag| tag.parse().ok())),
            // A first link is for a name that the service does not know yet.
            Err(ClientError::Refused { status: 404, .. }) => (None, None),
            Err(error) => return Err(error.into()),
        };
        let address = stored.ok_or_else(|| {
            Failure::say(
                format!("--mail has no address, and none is stored for {user}"),
                format!(
                    "give --mail ADDRESS, or run `jeton user set --email ADDRESS {}`; nothing was sent",
                    shell::operand(user.as_str())
                ),
            )
        })?;
        destinations.push(Destination::new(address, None, language.or(own_language)));
    }
    Ok(destinations)
}

/// Returns the recipient of each row of a table.
pub(crate) fn recipients_of(orders: &Orders<'_>) -> Result<Vec<Recipient>, Failure> {
    if !orders.has_email {
        return Err(Failure::say("the table has no column `email`", "add it; nothing was sent"));
    }
    if orders.count > MAILS_MAX {
        let what = format!("a run sends at most {}", counted(MAILS_MAX, "email"));
        return Err(Failure::say(what, "split the table; nothing was sent"));
    }
    orders.rows().map(|row| row.map(|row| row.recipient)).collect()
}

/// Returns the usual path of the journal for the table `csv`.
pub(crate) fn journal_of(csv: &Path) -> PathBuf {
    if csv == Path::new("-")
        || csv.starts_with("/dev/fd")
        || csv == Path::new("/dev/stdin")
        || !csv.is_file()
    {
        return JOURNAL_OF_STREAM.into();
    }
    durable::with_suffix(csv, ".mail-journal")
}
