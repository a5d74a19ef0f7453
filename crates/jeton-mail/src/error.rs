//! Why a mail was not sent, and what follows from that for a run.

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::{one_line, steers};
use jeton_ledger::{EmailOutcome, Note};

/// The most characters that are shown of what a server or a program said.
const QUOTE_LEN_MAX: usize = 400;

/// A word of base64 that is at least this long may be a token.
const SECRET_LEN_MIN: usize = 40;

/// What is shown instead of a secret.
const HIDDEN: &str = "[hidden]";

/// Why a mail was not sent.
#[derive(Clone, Debug)]
pub struct MailError {
    pub(super) effect: MailEffect,
    /// Whether the mail was handed over without an answer, so that it may arrive.
    pub is_in_doubt: bool,
    /// Whether the server has refused the login. Many such attempts can lock a mailbox.
    pub is_login_refused: bool,
    /// What equal refusals have in common. `None` if repetition would say nothing about the account.
    pub pattern: Option<String>,
    pub what: String,
    pub hint: String,
    /// What replaces a `hint` that is only of use to a sender that retries.
    pub(super) hint_without_retries: Option<&'static str>,
}

/// Which mails an error concerns, and for how long.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum MailEffect {
    /// This mail may pass later.
    Deferred,
    /// No mail passes now, but all may later.
    Interrupted,
    /// As `Interrupted`, but the server gave no answer.
    Unreachable,
    /// This mail will not pass.
    Rejected,
    /// No mail passes until an operator changes something, or a quota is renewed.
    Fatal,
}

impl MailError {
    pub(super) fn new(effect: MailEffect, what: impl AsRef<str>, hint: impl Into<String>) -> Self {
        Self {
            effect,
            is_in_doubt: false,
            is_login_refused: false,
            pattern: None,
            what: one_line(what.as_ref()),
            hint: hint.into(),
            hint_without_retries: None,
        }
    }

    pub(super) fn fatal(what: impl AsRef<str>, hint: impl Into<String>) -> Self {
        Self::new(MailEffect::Fatal, what, hint)
    }

    /// Fits the hint to a sender that tries each mail once.
    pub(super) fn without_retries(self) -> Self {
        Self { hint: self.hint_without_retries.map_or(self.hint, str::to_owned), ..self }
    }

    /// Returns what the ledger records of this failure. A long error loses its end.
    pub fn for_ledger(&self) -> (EmailOutcome, Note) {
        let outcome = if self.is_in_doubt { EmailOutcome::Unknown } else { EmailOutcome::Failed };
        let text: String = self.what.chars().filter(|c| !steers(*c)).take(Note::LEN_MAX).collect();
        (outcome, Note::new(text).unwrap_or_default())
    }

    /// Marks the mail as one that may arrive.
    pub(super) fn in_doubt(self) -> Self {
        Self { is_in_doubt: true, what: format!("{}; the email may arrive", self.what), ..self }
    }
}

impl From<MailError> for Failure {
    fn from(error: MailError) -> Self {
        Self::say(error.what, error.hint)
    }
}

/// Returns what a server or a program `said`, in one short line, without `secrets` and without
/// words that look like tokens: a filter may quote the link that it blocks.
pub(super) fn quote(said: &str, secrets: &[&str]) -> String {
    let secrets = secrets.iter().filter(|secret| !secret.is_empty());
    let said = secrets.fold(said.to_owned(), |said, secret| said.replace(secret, HIDDEN));
    let is_gap = |c: char| !c.is_ascii_alphanumeric() && !"+=_-".contains(c);
    let mut shown = String::new();
    for piece in said.split_inclusive(is_gap) {
        let (word, gap) = piece.split_at(piece.trim_end_matches(is_gap).len());
        shown.push_str(if word.len() < SECRET_LEN_MIN { word } else { HIDDEN });
        shown.push_str(gap);
    }
    one_line(&shown).chars().take(QUOTE_LEN_MAX).collect()
}
