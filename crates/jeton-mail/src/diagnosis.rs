//! From the refusal of a mail server to its cause, its remedy, and its effect on a run. Pure.

use super::error::{MailEffect, MailError};
use super::known_refusals::{
    GREYLISTED, KNOWN_REFUSALS, KnownRefusal, LOGIN_NEEDED, RefusalScope, SENDER_REFUSED,
};

/// Refusals are equal if so many of their first words are. Diagnostic data may follow.
const PATTERN_WORDS: usize = 12;

/// The step of SMTP that failed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SmtpStep<'a> {
    Greeting,
    StartTls,
    Login,
    Sender,
    Recipient(MailRoute<'a>),
    Message(MailRoute<'a>),
}

/// The addresses of the mail that is being sent.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct MailRoute<'a> {
    pub(super) from: &'a str,
    pub(super) to: &'a str,
}

/// A negative reply.
pub(super) struct SmtpReply<'a> {
    pub(super) step: SmtpStep<'a>,
    pub(super) code: u16,
    /// All lines, without the code. The text may quote a secret.
    pub(super) text: &'a str,
}

impl SmtpReply<'_> {
    /// Explains this reply of `server`. The error quotes `shown`, which is the text without secrets.
    pub(super) fn explain(&self, server: &str, shown: &str) -> MailError {
        let refusal = self.recognize().unwrap_or_else(|| self.general_refusal());
        let mut scope = refusal.scope;
        if scope == RefusalScope::NamedAddress && self.names_only_recipient() {
            scope = RefusalScope::Recipient;
        }

        let what = format!("{}: {server} answers {} {shown}", refusal.cause, self.code);
        let mut error = MailError::new(self.effect(scope), what, refusal.hint);
        error.is_login_refused = matches!(self.step, SmtpStep::Login) && !self.is_temporary();
        if scope != RefusalScope::Recipient {
            error.pattern = Some(pattern(self.code, shown));
        }
        if refusal == GREYLISTED {
            error.hint_without_retries = Some("try again in a few minutes");
        }
        error
    }

    const fn is_temporary(&self) -> bool {
        self.code < 500
    }

    /// Returns the addresses, unless the refusal came before the recipient was named.
    const fn route(&self) -> Option<MailRoute<'_>> {
        match self.step {
            SmtpStep::Recipient(route) | SmtpStep::Message(route) => Some(route),
            SmtpStep::Greeting | SmtpStep::StartTls | SmtpStep::Login | SmtpStep::Sender => None,
        }
    }

    fn recognize(&self) -> Option<KnownRefusal> {
        // A refusal of STARTTLS may name the command, which would read as a demand for it.
        if self.step == SmtpStep::StartTls {
            return None;
        }
        // An address may contain any sign.
        let words: Vec<_> =
            self.text.split_whitespace().filter(|word| !word.contains('@')).collect();
        let text = format!("{} {} ", self.code, words.join(" ").to_lowercase());

        KNOWN_REFUSALS
            .iter()
            .filter(|known| known.scope != RefusalScope::Recipient || self.route().is_some())
            .find(|known| known.signs.iter().any(|sign| text.contains(sign)))
            .copied()
    }

    fn names_only_recipient(&self) -> bool {
        let names = |address: &str| {
            self.text
                .split([' ', ',', '/', '<', '>'])
                .any(|word| word.trim_matches(['.', '\'', '"']).eq_ignore_ascii_case(address))
        };
        self.route().is_some_and(|route| names(route.to) && !names(route.from))
    }

    /// Returns `true` for the replies of greylisting programs that do not use the word.
    fn may_be_greylisting(&self) -> bool {
        let is_at_recipient = matches!(self.step, SmtpStep::Recipient(_));
        matches!(self.code, 450 | 451) && (is_at_recipient || self.text.starts_with("4.7.1 "))
    }

    /// Returns what the step and the code alone say.
    fn general_refusal(&self) -> KnownRefusal {
        let refusal = |scope, cause, hint| KnownRefusal { signs: &[], scope, cause, hint };
        let unclear = |cause, hint| refusal(RefusalScope::Unclear, cause, hint);

        if self.is_temporary() {
            let hint = "try again later";
            if self.route().is_none() || self.code == 421 {
                return unclear("the server accepts no email for now", hint);
            }
            let scope = if self.may_be_greylisting() {
                RefusalScope::Recipient
            } else {
                RefusalScope::Unclear
            };
            return refusal(scope, "the email is refused for now", hint);
        }

        match self.step {
            SmtpStep::Greeting => {
                unclear("the server refuses this machine", "have it allow this machine's address")
            }
            SmtpStep::StartTls => {
                unclear("the server refuses STARTTLS", "check `mail.security` and `mail.port`")
            }
            SmtpStep::Login => unclear(
                "the login is refused",
                "check `mail.user`, which often is the whole address, and its password or token",
            ),
            _ if self.code == 530 => LOGIN_NEEDED,
            SmtpStep::Sender => SENDER_REFUSED,
            SmtpStep::Recipient(_) => unclear(
                "the recipient is refused",
                "check the address. If it is right, the server may relay only after a login",
            ),
            SmtpStep::Message(_) => {
                unclear("the email is refused", "show the reply to the server's operator")
            }
        }
    }

    fn effect(&self, scope: RefusalScope) -> MailEffect {
        let concerns_all = match scope {
            RefusalScope::Quota => return MailEffect::Fatal,
            _ if self.route().is_none() => true,
            RefusalScope::Rate => true,
            RefusalScope::Recipient => false,
            // Postfix words a temporary refusal of one mail as a refusal of the sender or the client.
            RefusalScope::Account | RefusalScope::NamedAddress if !self.is_temporary() => true,
            RefusalScope::Account | RefusalScope::NamedAddress | RefusalScope::Unclear => {
                self.code == 421
            }
        };
        match (concerns_all, self.is_temporary()) {
            (true, true) => MailEffect::Interrupted,
            (true, false) => MailEffect::Fatal,
            (false, true) => MailEffect::Deferred,
            (false, false) => MailEffect::Rejected,
        }
    }
}

/// Returns a reply without the addresses, ids and times by which equal refusals differ.
fn pattern(code: u16, text: &str) -> String {
    let is_plain = |word: &&str| !word.contains(|c: char| c == '@' || c.is_ascii_digit());
    let words: Vec<_> = text.split(' ').filter(is_plain).take(PATTERN_WORDS).collect();
    format!("{code} {}", words.join(" "))
}
