//! From the refusal of a mail server to its cause and its remedy. Pure.

use super::error::{MailEffect, MailError};

/// The step of SMTP that failed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SmtpStep {
    Greeting,
    StartTls,
    Login,
    Sender,
    Recipient,
    Message,
}

/// A refusal that the text of the reply identifies.
struct KnownRefusal {
    /// The reply has one of these, in lower case.
    signs: &'static [&'static str],
    effect: MailEffect,
    cause: &'static str,
    hint: &'static str,
}

const HINT_SENDER: &str =
    "set `mail.from` to an address that `mail.user`, or this machine, may send as";

/// The first that matches counts, so those of one provider come before the general ones.
const KNOWN: [KnownRefusal; 11] = [
    KnownRefusal {
        signs: &[
            "5.7.30 ",
            "basic authentication is not supported",
            "basic authentication is disabled",
        ],
        effect: MailEffect::Fatal,
        cause: "Microsoft 365 takes no password for SMTP",
        hint: "log in with OAuth (XOAUTH2): set `mail.token_url`, `mail.client_id` and `mail.scope`, \
               or `mail.token_command`",
    },
    KnownRefusal {
        signs: &["5.7.139", "smtpclientauthentication is disabled"],
        effect: MailEffect::Fatal,
        cause: "Microsoft 365 refuses the login",
        hint: "turn on Authenticated SMTP (SMTP AUTH) for this mailbox, which OAuth needs too. If it \
               is on, the password is wrong or a policy forbids passwords: use OAuth (XOAUTH2)",
    },
    KnownRefusal {
        signs: &["5.7.3 authentication unsuccessful"],
        effect: MailEffect::Fatal,
        cause: "Microsoft 365 refuses the login",
        hint: "check `mail.user` and its secret. For OAuth, the application needs the permission \
               SMTP.SendAsApp and access to this mailbox, and `mail.scope` is \
               https://outlook.office365.com/.default",
    },
    KnownRefusal {
        signs: &[
            "application-specific password",
            "invalidsecondfactor",
            "webloginrequired",
            "5.7.14 ",
        ],
        effect: MailEffect::Fatal,
        cause: "Google takes no account password for SMTP",
        hint: "create an app password and put it into `mail.password_file`, or use OAuth (XOAUTH2) \
               by `mail.token_command`",
    },
    KnownRefusal {
        signs: &["badcredentials", "username and password not accepted"],
        effect: MailEffect::Fatal,
        cause: "Google refuses the login",
        hint: "`mail.user` is the whole address. Google needs an app password, not that of the \
               account, or an OAuth token with the scope https://mail.google.com/",
    },
    KnownRefusal {
        signs: &["sendasdenied", "5.7.60 ", "sender address rejected", "address is not verified"],
        effect: MailEffect::Fatal,
        cause: "the sender is refused",
        hint: HINT_SENDER,
    },
    KnownRefusal {
        signs: &["submissionquotaexceeded", "sending limit exceeded", "sending quota exceeded"],
        effect: MailEffect::Fatal,
        cause: "the account has reached its limit of mails",
        hint: "wait until the provider allows more, which can take a day",
    },
    KnownRefusal {
        signs: &["starttls", "encryption required"],
        effect: MailEffect::Fatal,
        cause: "the server needs an encrypted connection",
        hint: "set `mail.security = \"starttls\"`",
    },
    KnownRefusal {
        signs: &["5.7.57 ", "authentication required", "not authenticated"],
        effect: MailEffect::Fatal,
        cause: "the server needs a login",
        hint: "set `mail.user` and `mail.password_file`",
    },
    // Recipients of the server's own domains may still pass.
    KnownRefusal {
        signs: &[
            "5.7.64 ",
            "relay access denied",
            "relaying",
            "relay not permitted",
            "relay denied",
            "unable to relay",
            "not permitted to relay",
            "not allowed to relay",
            "smtp relay",
        ],
        effect: MailEffect::Rejected,
        cause: "the server does not relay for this machine",
        hint: "log in with `mail.user` and `mail.password_file`, or have the server allow this \
               machine's address",
    },
    KnownRefusal {
        signs: &["helo command rejected", "client host rejected"],
        effect: MailEffect::Fatal,
        cause: "the server refuses this machine",
        hint: "log in with `mail.user`, or have the server allow this machine, which greets with the \
               host of `public_url`",
    },
];

/// Explains the negative reply `code` and `text` of `server` at `step`. The error has `shown`, which
/// is the text without secrets.
pub(super) fn refusal(
    server: &str,
    step: SmtpStep,
    code: u16,
    text: &str,
    shown: &str,
) -> MailError {
    let text = text.to_lowercase();
    let known = KNOWN.iter().find(|known| known.signs.iter().any(|sign| text.contains(sign)));
    // A refusal of STARTTLS may name it, too.
    let known = known.filter(|_| step != SmtpStep::StartTls);
    let (effect, cause, hint) = match known {
        _ if code < 500 => temporary(step, code),
        Some(known) => (known.effect, known.cause, known.hint),
        None => permanent(step, code),
    };
    // Postfix refuses to relay with 454 by default, so a temporary reply can have a known cause.
    let (cause, hint) = known.map_or((cause, hint), |known| (known.cause, known.hint));
    // Before a recipient is named, a refusal holds for all of them.
    let is_of_all = !matches!(step, SmtpStep::Recipient | SmtpStep::Message);
    let effect = if is_of_all && code >= 500 { MailEffect::Fatal } else { effect };
    MailError::new(effect, format!("{cause}: {server} answers {code} {shown}"), hint)
}

const fn temporary(step: SmtpStep, code: u16) -> (MailEffect, &'static str, &'static str) {
    let hint = "try again later. If the server limits the rate, lower `mail.per_minute`";
    match step {
        SmtpStep::Recipient | SmtpStep::Message if code != 421 => {
            (MailEffect::Deferred, "the mail is refused for now", hint)
        }
        SmtpStep::Greeting
        | SmtpStep::StartTls
        | SmtpStep::Login
        | SmtpStep::Sender
        | SmtpStep::Recipient
        | SmtpStep::Message => (MailEffect::Interrupted, "the server takes no mail for now", hint),
    }
}

const fn permanent(step: SmtpStep, code: u16) -> (MailEffect, &'static str, &'static str) {
    use MailEffect::{Fatal, Rejected};
    match step {
        SmtpStep::Greeting => {
            (Fatal, "the server refuses this machine", "have it allow this machine's address")
        }
        SmtpStep::StartTls => {
            (Fatal, "the server refuses STARTTLS", "check `mail.security` and `mail.port`")
        }
        SmtpStep::Login => (
            Fatal,
            "the login is refused",
            "check `mail.user`, which often is the whole address, and its password or token",
        ),
        SmtpStep::Sender | SmtpStep::Recipient | SmtpStep::Message if code == 530 => {
            (Fatal, "the server needs a login", "set `mail.user` and `mail.password_file`")
        }
        SmtpStep::Sender => (Fatal, "the sender is refused", HINT_SENDER),
        SmtpStep::Recipient => (
            Rejected,
            "the recipient is refused",
            "check the address. If it is right, the server may relay only after a login",
        ),
        SmtpStep::Message => {
            (Rejected, "the mail is refused", "ask the server's operator which rule refuses it")
        }
    }
}
