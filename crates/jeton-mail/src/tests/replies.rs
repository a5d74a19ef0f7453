//! What the replies of mail servers mean.

use crate::diagnosis::{MailRoute, SmtpReply, SmtpStep};
use crate::error::{MailEffect, MailError, quote};

const ROUTE: MailRoute<'_> = MailRoute { from: "vpn@corp.test", to: "mira@home.test" };
pub(super) const RCPT: SmtpStep<'_> = SmtpStep::Recipient(ROUTE);
pub(super) const DATA: SmtpStep<'_> = SmtpStep::Message(ROUTE);

pub(super) fn explain(step: SmtpStep<'_>, reply: &str) -> MailError {
    let (code, text) = reply.split_once(' ').unwrap();
    SmtpReply { step, code: code.parse().unwrap(), text }.explain("mail.test:587", text)
}

#[test]
fn a_problem_of_the_account_is_fatal_and_has_its_hint() {
    for (reply, hint) in [
        // Google
        ("550 5.4.5 Daily user sending limit exceeded. - gsmtp", "a day"),
        ("550 5.4.5 Daily SMTP relay limit exceeded for user.", "a day"),
        ("550 5.7.1 Daily SMTP relay limit exceeded for customer.", "a day"),
        ("550 5.7.0 Mail Sending denied. SMTP relay", "block lifted"),
        ("550 5.7.0 Email relay denied: suspended due to abuse", "block lifted"),
        ("550 5.7.1 Invalid credentials for relay [192.0.2.1].", "SMTP relay service"),
        ("550 5.7.30 didn't pass DKIM authentication", "DKIM"),
        ("454 4.7.0 Too many login attempts", "wait an hour"),
        // Microsoft 365
        ("554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException", "a day"),
        ("550 5.2.2 Submission quota exceeded", "a day"),
        ("550 5.1.90 daily limit for message recipients", "a day"),
        ("550 5.7.233 tenant exceeded its daily limit", "a day"),
        ("554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException", "Sent"),
        ("550 5.2.251 Sender throttled due to continuous mailbox full errors.", "throttling"),
        ("550 5.2.252 Sender throttled due to continuous send as denied errors.", "throttling"),
        ("550 5.2.255 Sender throttled due to continuous invalid recipients", "throttling"),
        ("554 5.2.252 SendAsDenied; vpn@corp.test not allowed", "`mail.from`"),
        ("550 5.1.8 Access denied, bad outbound sender AS(42004)", "block lifted"),
        ("554 5.2.0 STOREDRV.Submission.Exception:OutboundSpamException", "block lifted"),
        ("554 5.2.0 STOREDRV.Submission.Exception:InvalidLicenseException", "license"),
        ("550 5.7.705 Access denied, tenant has exceeded threshold", "block lifted"),
        ("550 5.7.606 Access denied, banned sending IP [192.0.2.1]", "this machine"),
        ("530 5.7.57 Client not authenticated to send mail", "`mail.user`"),
        // Amazon SES
        ("454 Throttling failure: Daily message quota exceeded", "a day"),
        ("554 Message rejected: Sending paused for this account.", "block lifted"),
        ("554 Access denied: User `a' is not authorized to perform `ses:SendRawEmail'", "ses:"),
        ("554 Email address is not verified. EU-WEST-1: IT <vpn@corp.test>", "`mail.from`"),
        ("554 Email address is not verified. EU-WEST-1: mira@home.test, vpn@corp.test", "verify"),
        // Others
        ("553 5.7.1 <vpn@corp.test>: Sender address rejected: not owned", "`mail.from`"),
        ("530 5.7.0 Must issue a STARTTLS command first", "`mail.security"),
        ("530 no", "`mail.user`"),
    ] {
        for step in [SmtpStep::Sender, RCPT, DATA] {
            let error = explain(step, reply);
            assert_eq!(error.effect, MailEffect::Fatal, "{reply}");
            assert!(error.hint.contains(hint), "{reply}: {}", error.hint);
        }
    }
}

#[test]
fn only_a_sender_that_retries_is_told_to_retry_for_longer() {
    let error = explain(RCPT, "450 4.2.0 Greylisted");
    assert!(error.hint.contains("`mail.retry_time_s`"));
    assert!(!error.without_retries().hint.contains("retry_time_s"));
}

/// Amazon SES, for example, refuses each unverified recipient.
#[test]
fn a_problem_of_one_recipient_concerns_no_other_mail() {
    for reply in [
        "550 5.1.1 The email account does not exist. - gsmtp",
        "553 5.1.3 <a@b> is not a valid RFC 5321 address",
        "550 5.2.1 account is disabled",
        "552 5.2.2 over quota",
        "452 4.2.2 out of storage space",
        "450 4.2.1 receiving mail too quickly",
        "421 4.7.0 TLS required for RCPT domain, closing connection",
        "550 5.1.10 RESOLVER.ADR.RecipientNotFound",
        "550 5.4.1 Recipient address rejected: Access denied.",
        "550 5.2.121 Recipient's per hour message receive limit from specific sender exceeded",
        "550 5.7.133 Sender not authenticated for group",
        "550 5.7.1 RESOLVER.RST.AuthRequired; authentication required",
        "554 5.2.2 mailbox full; STOREDRV.Deliver.Exception:QuotaExceededException",
        "554 5.2.0 STOREDRV.Submission.Exception:InvalidRecipientsException",
        "432 4.3.2 STOREDRV.Deliver; recipient thread limit exceeded",
        "554 Email address is not verified. EU-WEST-1: Mira <Mira@home.test>",
        "554 User `a' is not authorized to perform that on `arn:identity/mira@home.test'",
        "550 <starttls@home.test>: User unknown",
        "450 4.7.1 Client host rejected: Greylisted",
        "451 4.7.1 Try again later",
    ] {
        let effect =
            if reply.starts_with('4') { MailEffect::Deferred } else { MailEffect::Rejected };
        for step in [RCPT, DATA] {
            let error = explain(step, reply);
            assert_eq!((error.effect, error.pattern), (effect, None), "{reply}");
        }
    }
}

#[test]
fn other_refusals_go_by_their_words_or_by_step_and_code() {
    use MailEffect::{Deferred, Fatal, Interrupted, Rejected};
    use SmtpStep::{Greeting, Login, Sender, StartTls};

    for (step, reply, effect, hint) in [
        (DATA, "454 Throttling failure: Maximum sending rate exceeded", Interrupted, "per_minute"),
        (RCPT, "450 4.2.1 Peak SMTP relay limit exceeded for customer", Interrupted, "per_minute"),
        (DATA, "432 4.3.2 Concurrent connections limit exceeded", Interrupted, "per_minute"),
        (RCPT, "421 closing", Interrupted, "later"),
        (Sender, "451 4.4.2 idle", Interrupted, "later"),
        (DATA, "451 Temporary service failure", Deferred, "later"),
        (RCPT, "454 4.7.1 Relay access denied", Deferred, "log in"),
        (RCPT, "554 5.7.1 Relay access denied", Rejected, "log in"),
        (RCPT, "550 5.1.11 no", Rejected, "only after a login"),
        (DATA, "554 no", Rejected, "operator"),
        (DATA, "554 5.2.2 mailbox full", Rejected, "sending account"),
        (Greeting, "554 no", Fatal, "this machine"),
        (StartTls, "502 no STARTTLS", Fatal, "`mail.port`"),
        (Sender, "550 5.1.1 User unknown", Fatal, "`mail.from`"),
        (Login, "535 no", Fatal, "`mail.user`"),
        (Login, "550 5.7.30 Basic authentication is not supported", Fatal, "OAuth"),
        (Login, "535 5.7.139 Authentication unsuccessful", Fatal, "SMTP AUTH"),
        (Login, "535 5.7.3 Authentication unsuccessful", Fatal, "SMTP.SendAsApp"),
        (Login, "534 5.7.9 Application-specific password required.", Fatal, "app password"),
        (Login, "535 5.7.8 Username and Password not accepted.", Fatal, "whole address"),
        (Login, "535 Authentication Credentials Invalid", Fatal, "SMTP credentials"),
    ] {
        let error = explain(step, reply);
        assert_eq!(error.effect, effect, "{reply}");
        assert!(error.hint.contains(hint) && error.pattern.is_some(), "{reply}: {}", error.hint);
    }
}

#[test]
fn a_quote_hides_secrets_and_tokens() {
    let token = "a".repeat(40);
    assert_eq!(quote("bad\r\nhorse 1", &["horse 1", ""]), "bad [hidden]");
    assert_eq!(quote(&format!("https://a/t/{token}."), &[]), "https://a/t/[hidden].");
    assert_eq!(quote(&token[1..], &[]), token[1..]);
    assert_eq!(quote(&"ab ".repeat(500), &[]).len(), 400);
}
