//! Who gets which link, and what has become of each mail.

use jeton_api::json::records::LinkRecord;
use jeton_api::mint::recipient::Recipient;
use jeton_api::texts::share::Language;
use jeton_core::failure::Failure;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, UnixSeconds};
use jeton_ledger::EmailOutcome;
use jeton_mint::Minted;

use super::error::{MailEffect, MailError};
use super::journal::Addressee;
use super::message::Destination;

/// The most mails of one run. All their links are in memory.
pub const MAILS_MAX: usize = 100_000;

/// The number of bad cells that are reported. Further cells are only counted.
const REPORTED_MAX: usize = 5;

/// One link, on its way to one address.
pub struct Posting {
    pub minted: Minted,
    pub to: Destination,
    pub state: PostingState,
    pub addressee: Addressee,
    /// Whether the journal has this link.
    pub(super) is_journaled: bool,
    /// Whether the journal had this link before this run.
    pub(super) is_restored: bool,
    /// Whether an attempt, of this run or an earlier one, may have delivered this link.
    pub may_have_arrived: bool,
}

pub enum PostingState {
    Unsent,
    Sent,
    /// An earlier run has mailed this link. It is the posting's own, unless it has expired or has
    /// another key.
    SentBefore {
        id: Nonce,
        expires_at: UnixSeconds,
    },
    Failed(MailError),
}

/// Returns where the mail of each recipient goes, in their language or else in `usual`.
///
/// # Errors
///
/// The lines whose cell in `column` is not one address.
pub fn destinations(
    recipients: &[Recipient],
    column: &str,
    usual: Option<Language>,
) -> Result<Vec<Destination>, Failure> {
    let mut destinations = Vec::new();
    let mut bad = Vec::new();
    for Recipient { line, email, name, language, .. } in recipients {
        let language = language.as_deref().and_then(|language| language.parse().ok()).or(usual);
        let Some(email) = email else {
            bad.push(format!("line {line} has no email address in the column `{column}`"));
            continue;
        };
        match MailAddress::with_name(email) {
            Ok((own, address)) => {
                destinations.push(Destination::new(address, name.as_deref().or(own), language));
            }
            Err(error) => bad.push(format!("line {line}, column `{column}`: {error}")),
        }
    }
    if bad.len() > REPORTED_MAX {
        let more = bad.split_off(REPORTED_MAX).len();
        bad.push(format!("and {more} more"));
    }
    if !bad.is_empty() {
        return Err(Failure::say(
            bad.join("; "),
            "correct or remove these lines; nothing was sent",
        ));
    }
    Ok(destinations)
}

/// Pairs each link with its address.
pub fn postings(links: Vec<Minted>, destinations: Vec<Destination>) -> Vec<Posting> {
    let users = links.iter().map(|link| &link.claims.user);
    let addressees = Addressee::of_rows(users.zip(destinations.iter().map(|to| &to.address)));
    let posting = |((minted, to), addressee)| {
        let state = PostingState::Unsent;
        Posting {
            minted,
            to,
            state,
            addressee,
            is_journaled: false,
            is_restored: false,
            may_have_arrived: false,
        }
    };
    links.into_iter().zip(destinations).zip(addressees).map(posting).collect()
}

impl Posting {
    /// Keeps a run from mailing this link, because its user has no access.
    pub fn withhold(&mut self, cause: &Failure) {
        let error = MailError::new(MailEffect::Rejected, cause.reason(), cause.hint());
        self.state = PostingState::Failed(error);
    }

    pub(crate) const fn is_unsent(&self) -> bool {
        matches!(self.state, PostingState::Unsent)
    }

    pub const fn is_sent(&self) -> bool {
        matches!(self.state, PostingState::Sent | PostingState::SentBefore { .. })
    }

    /// Returns the id of the link that was mailed, or may have been, and when it expires.
    pub fn mailed(&self) -> Option<(Nonce, UnixSeconds)> {
        let own = (self.minted.claims.nonce, self.minted.claims.expires_at());
        match self.state {
            PostingState::Sent => Some(own),
            PostingState::SentBefore { id, expires_at } => Some((id, expires_at)),
            PostingState::Unsent | PostingState::Failed(_) => self.may_have_arrived.then_some(own),
        }
    }

    /// Returns `true` if the posting's own link is the one that was mailed.
    pub const fn has_sent_link(&self) -> bool {
        self.is_sent() && self.is_journaled
    }

    /// Returns `true` if the link that counts for this posting comes from the journal.
    pub const fn is_from_earlier_run(&self) -> bool {
        self.is_restored || matches!(self.state, PostingState::SentBefore { .. })
    }

    /// Returns the record that precedes each attempt.
    pub fn announcement(&self) -> LinkRecord {
        LinkRecord {
            mailed_to: Some(self.to.address.clone()),
            outcome: Some(EmailOutcome::Unknown),
            ..LinkRecord::new(&self.minted.token)
        }
    }

    /// Returns the record of the attempts so far.
    pub fn result(&self) -> LinkRecord {
        let (outcome, problem) = self.error().map(MailError::for_ledger).unzip();
        let outcome = match outcome {
            _ if self.is_sent() => EmailOutcome::Sent,
            Some(outcome) if !self.may_have_arrived => outcome,
            Some(_) | None => EmailOutcome::Unknown,
        };
        LinkRecord { outcome: Some(outcome), problem, ..self.announcement() }
    }

    pub const fn error(&self) -> Option<&MailError> {
        if let PostingState::Failed(error) = &self.state { Some(error) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_column_as_the_table_does() {
        let empty = Recipient { line: 2, ..Recipient::default() };
        let bad = Recipient { line: 3, email: Some("jon".to_owned()), ..Recipient::default() };
        let error = destinations(&[empty, bad], "mail", None).err().unwrap().to_string();
        assert!(error.contains("line 2 has no email address in the column `mail`"), "{error}");
        assert!(error.contains("line 3, column `mail`: "), "{error}");
    }
}
