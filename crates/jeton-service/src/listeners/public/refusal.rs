//! The table of refusals: status, text, log level and label of each.
//!
//! No arm is a `_`, so a new reason does not compile until it has a row. No row has status 401: a
//! client that knows a password would repeat its request.
//!
//! An admin token gets 404, like a forged token: the answer must not reveal that a signature is
//! valid. A profile that cannot be read gets 503, because the disk may recover and nothing was
//! spent.

use std::borrow::Cow;
use std::error::Error;
use std::time::Duration;

use actix_web::http::StatusCode;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::VerifiedToken;
use jeton_core::token::url::UrlError;
use jeton_net::http_server::UnknownClient;
use jeton_redeem::ca::RequestError;
use jeton_redeem::{Reason, Refusal, RefusedAttempt};

/// Why a request gets no profile.
#[derive(Debug)]
pub(super) enum Denial {
    /// The redemption was refused.
    Redemption(RefusedAttempt),
    /// The link contains no well-formed token.
    Link(UrlError),
    /// A browser only prepares for a click.
    Prefetch,
    /// A page loads the link as a part of itself, such as an image.
    Embedded,
    /// The client asks for a part of the file, and has none yet.
    Range,
    /// The client asks for the rest of a file of which it has a part.
    Resume,
    /// The client exceeds its rate and may ask again after this time.
    TooManyRequests(Duration),
    /// A listed proxy did not identify the client.
    UnknownClient(UnknownClient),
    /// A VPN client asks for the share page.
    PageInClient,
    /// A page of another site sent the form.
    CrossSite,
    /// The body exceeds the size of the form.
    BodyTooLarge,
    /// The body is incomplete, or took too long.
    BodyIncomplete,
    /// The client sent a certificate request that is not valid.
    CertificateRequest(RequestError),
}

/// One row of the table.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct RefusalRow {
    pub(super) status: StatusCode,
    /// The text for the client, one line; empty for a response without a body.
    pub(super) text: Cow<'static, str>,
    pub(super) severity: Severity,
    pub(super) reason: Reason,
    /// Seconds after which the client may try again.
    pub(super) retry_after_s: Option<u64>,
}

/// The log level.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Severity {
    /// Useful only while debugging.
    Debug,
    /// Expected in normal use.
    Info,
    /// Deserves a look: a link was used twice, or by the wrong person.
    Warn,
    /// An operator has to act.
    Error,
}

/// The text for every token that is not verified. It is the same for every cause, so that an
/// attacker learns nothing about how to forge a signature.
const TOKEN_NOT_FOUND: &str = "AUTH ERROR: token not found";

const AT_DEVICE_LIMIT: &str =
    "you have reached your limit of devices; revoke one and try again, nothing was used up";

const KEY_GONE: &str = "this download cannot be repeated; open the link again, which has uses left";

/// When to retry if the ledger cannot decide. Elections and restarts take a few seconds.
const LEDGER_RETRY_S: u64 = 5;

/// When to retry if the clock may be wrong. It takes a person or NTP to correct it.
const CLOCK_RETRY_S: u64 = 60;

/// When to retry if the node is overloaded.
const OVERLOAD_RETRY_S: u64 = 1;

impl Denial {
    /// Returns `true` if all uses of the link are spent.
    pub(super) const fn is_used_up(&self) -> bool {
        matches!(self, Self::Redemption(RefusedAttempt { refusal: Refusal::UsedUp, .. }))
    }

    /// Returns `true` if repeating the download would get this refusal again, although a new
    /// download might succeed or be refused for another reason.
    pub(super) fn ends_download(&self) -> bool {
        use Reason::{DeviceLimit, NotRepeatable, Revoked, UsedUp};
        matches!(self.row().reason, DeviceLimit | NotRepeatable | Revoked | UsedUp)
    }

    /// Returns the row.
    pub(super) fn row(&self) -> RefusalRow {
        match self {
            Self::Redemption(refused) => redemption_row(&refused.refusal),
            Self::Link(_) => {
                row(StatusCode::NOT_FOUND, TOKEN_NOT_FOUND, Severity::Info, Reason::NoToken)
            }
            Self::Prefetch => {
                row(StatusCode::SERVICE_UNAVAILABLE, "", Severity::Debug, Reason::Prefetch)
            }
            Self::Embedded => {
                let text = "a page embeds this link; open the link itself, nothing was used up";
                row(StatusCode::FORBIDDEN, text, Severity::Info, Reason::Embedded)
            }
            // axel then asks for the whole file. It takes the length of a body for that of the
            // file.
            Self::Range => {
                row(StatusCode::RANGE_NOT_SATISFIABLE, "", Severity::Info, Reason::Range)
            }
            // After 416, curl, wget and lftp take the part that they have for the whole file.
            Self::Resume => {
                let text = "profiles are delivered whole, not in parts; remove the incomplete file \
                            and download it again, nothing was used up";
                row(StatusCode::BAD_REQUEST, text, Severity::Info, Reason::Range)
            }
            Self::TooManyRequests(wait) => {
                let text = "too many requests; try again shortly, nothing was used up";
                row(StatusCode::TOO_MANY_REQUESTS, text, Severity::Debug, Reason::TooManyRequests)
                    .retry_after(wait.as_secs().saturating_add(1))
            }
            Self::PageInClient => {
                let text = "this link is a web page; open it in a browser";
                row(StatusCode::NOT_ACCEPTABLE, text, Severity::Info, Reason::PageInClient)
            }
            Self::UnknownClient(cause) => {
                let text = if *cause == UnknownClient::OnlyProxies {
                    "the server mistakes your address for a proxy; ask your administrator"
                } else {
                    "the proxy did not identify the client; ask your administrator"
                };
                row(StatusCode::BAD_REQUEST, text, Severity::Error, Reason::UnknownClient)
            }
            Self::CrossSite => {
                let text =
                    "another site sent this request; open the link itself, nothing was used up";
                row(StatusCode::FORBIDDEN, text, Severity::Warn, Reason::CrossSite)
            }
            Self::BodyTooLarge => {
                let text = "the body of this request is too large; nothing was used up";
                row(StatusCode::PAYLOAD_TOO_LARGE, text, Severity::Info, Reason::BodyTooLarge)
            }
            Self::BodyIncomplete => {
                let text = "the body of this request did not arrive; nothing was used up";
                row(StatusCode::REQUEST_TIMEOUT, text, Severity::Debug, Reason::BodyIncomplete)
            }
            Self::CertificateRequest(error) => {
                let text =
                    format!("the certificate request is refused: {error}; nothing was used up");
                row(StatusCode::BAD_REQUEST, text, Severity::Info, Reason::CertificateRequest)
            }
        }
    }

    /// Returns the token if it was verified.
    pub(super) fn token(&self) -> Option<&VerifiedToken> {
        let Self::Redemption(refused) = self else { return None };
        refused.token.as_deref()
    }

    /// Returns the token if its link is expired, revoked or used up.
    pub(super) fn dead_token(&self) -> Option<&VerifiedToken> {
        let Self::Redemption(RefusedAttempt { refusal, token }) = self else { return None };
        let is_dead = matches!(refusal, Refusal::Expired(_) | Refusal::Revoked | Refusal::UsedUp);
        token.as_deref().filter(|_| is_dead)
    }

    /// Returns the cause, for the log only.
    pub(super) fn cause(&self) -> Option<String> {
        match self {
            Self::Redemption(refused) => refused.refusal.source().map(error_chain),
            Self::Link(error) => Some(error.to_string()),
            Self::UnknownClient(why) => Some(why.to_string()),
            Self::Prefetch
            | Self::PageInClient
            | Self::Embedded
            | Self::Range
            | Self::Resume
            | Self::TooManyRequests(_)
            | Self::CrossSite
            | Self::BodyTooLarge
            | Self::BodyIncomplete
            | Self::CertificateRequest(_) => None,
        }
    }
}

/// Returns the row of a refused redemption, in the order of the checks.
#[expect(clippy::too_many_lines, reason = "it is a table with one row for each refusal")]
fn redemption_row(refusal: &Refusal) -> RefusalRow {
    let reason = refusal.reason();
    match refusal {
        Refusal::Unverified(_) => {
            row(StatusCode::NOT_FOUND, TOKEN_NOT_FOUND, Severity::Info, reason)
        }
        Refusal::NotAProfileToken => {
            row(StatusCode::NOT_FOUND, TOKEN_NOT_FOUND, Severity::Warn, reason)
        }
        Refusal::NotYet(at) => {
            let text = format!("this link is not valid before {at}");
            row(StatusCode::FORBIDDEN, text, Severity::Warn, reason)
        }
        Refusal::Expired(at) => {
            row(StatusCode::GONE, format!("this link expired at {at}"), Severity::Info, reason)
        }
        Refusal::ClockUncertain => {
            let text =
                "the clock of this server may be wrong; try again later, nothing was used up";
            row(StatusCode::SERVICE_UNAVAILABLE, text, Severity::Error, reason)
                .retry_after(CLOCK_RETRY_S)
        }
        Refusal::OutsideNetwork(_) => {
            let text = "this link is not valid from your network";
            row(StatusCode::FORBIDDEN, text, Severity::Warn, reason)
        }
        Refusal::Revoked => row(StatusCode::GONE, "this link was revoked", Severity::Warn, reason),
        Refusal::BeforeLedger => {
            let text = "this link was issued before this server began to count uses; \
                        ask your administrator for a new one";
            row(StatusCode::GONE, text, Severity::Warn, reason)
        }
        Refusal::AccessEnded => {
            let text = "your access has ended, ask your administrator";
            row(StatusCode::GONE, text, Severity::Warn, reason)
        }
        Refusal::AutologinDenied => {
            let text = "NEED_AUTOLOGIN: user lacks autologin privilege";
            row(StatusCode::FORBIDDEN, text, Severity::Warn, reason)
        }
        Refusal::NoProfile(_) => {
            let text = "profile not available, ask your administrator";
            row(StatusCode::NOT_FOUND, text, Severity::Warn, reason)
        }
        Refusal::ProfileUnreadable(_)
        | Refusal::KeyMissing(_)
        | Refusal::NoIssuer(_)
        | Refusal::LedgerUnavailable(_) => try_again(Severity::Error, reason, LEDGER_RETRY_S),
        Refusal::CannotConnect(_) => {
            let text = "the VPN server would not accept this profile; tell your administrator, and \
                        try again later, nothing was used up";
            row(StatusCode::SERVICE_UNAVAILABLE, text, Severity::Error, reason)
                .retry_after(CLOCK_RETRY_S)
        }
        Refusal::NotImportable => {
            let text = "this app cannot import the profile; ask your administrator for the share \
                        link, and open that in a browser, nothing was used up";
            row(StatusCode::NOT_ACCEPTABLE, text, Severity::Warn, reason)
        }
        Refusal::NotSigned => {
            let text = "this server signs no certificate requests; nothing was used up";
            row(StatusCode::BAD_REQUEST, text, Severity::Info, reason)
        }
        // If another person took the profile, the intended user will ask.
        Refusal::UsedUp => row(StatusCode::GONE, "this link is used up", Severity::Warn, reason),
        Refusal::NotRepeatable { .. } => row(StatusCode::GONE, KEY_GONE, Severity::Info, reason),
        Refusal::DeviceLimit => row(StatusCode::CONFLICT, AT_DEVICE_LIMIT, Severity::Info, reason),
        Refusal::ClaimsMismatch => {
            let text = "this link is no longer valid; ask your administrator for a new one";
            row(StatusCode::GONE, text, Severity::Error, reason)
        }
        Refusal::ClientGone => try_again(Severity::Info, reason, OVERLOAD_RETRY_S),
        Refusal::LedgerOverloaded => try_again(Severity::Warn, reason, OVERLOAD_RETRY_S),
        Refusal::OutcomeUnknown(_) | Refusal::NotIssued(_) => unfinished(reason),
    }
}

/// Returns the row of a refusal that ends by itself and spent nothing.
fn try_again(severity: Severity, reason: Reason, after_s: u64) -> RefusalRow {
    let text = "try again shortly; nothing was used up";
    row(StatusCode::SERVICE_UNAVAILABLE, text, severity, reason).retry_after(after_s)
}

/// Returns the row of a refusal after which a use may be gone.
fn unfinished(reason: Reason) -> RefusalRow {
    let text = "the server could not finish in time; try again shortly, \
                but one use of this link may have been used up";
    row(StatusCode::SERVICE_UNAVAILABLE, text, Severity::Error, reason).retry_after(LEDGER_RETRY_S)
}

fn row(
    status: StatusCode,
    text: impl Into<Cow<'static, str>>,
    severity: Severity,
    reason: Reason,
) -> RefusalRow {
    RefusalRow { status, text: text.into(), severity, reason, retry_after_s: None }
}

impl RefusalRow {
    fn retry_after(self, seconds: u64) -> Self {
        Self { retry_after_s: Some(seconds), ..self }
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::profile::ProfileError;
    use jeton_core::token::{ProfileKind, UnixSeconds, UserName, VerifyError};
    use jeton_ledger::{LedgerError, OutcomeUnknown, Unavailable};
    use jeton_redeem::issuing::IssuingError;

    use super::*;

    fn every_refusal() -> Vec<(Refusal, u16, &'static str)> {
        let at = UnixSeconds::new(1_000_000_000);
        let user = UserName::new("alice").unwrap();
        let no_profile = ProfileError::NotFound { user, kind: ProfileKind::UserLocked };
        let down = LedgerError::Unavailable(Unavailable::NoLeader);
        let unreadable =
            ProfileError::Io { path: "x".into(), source: std::io::ErrorKind::Other.into() };
        let late = LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut);
        vec![
            (Refusal::Unverified(VerifyError::Base64), 404, "AUTH ERROR: token not found"),
            (Refusal::Unverified(VerifyError::Signature), 404, "AUTH ERROR: token not found"),
            (Refusal::NotAProfileToken, 404, "AUTH ERROR: token not found"),
            (Refusal::NotYet(at), 403, "not valid before 2001-09-09T01:46:40Z"),
            (Refusal::Expired(at), 410, "expired at 2001-09-09T01:46:40Z"),
            (Refusal::ClockUncertain, 503, "nothing was used up"),
            (Refusal::OutsideNetwork("10.0.0.0/8".parse().unwrap()), 403, "from your network"),
            (Refusal::Revoked, 410, "revoked"),
            (Refusal::BeforeLedger, 410, "issued before"),
            (Refusal::AccessEnded, 410, "your access has ended"),
            (Refusal::AutologinDenied, 403, "NEED_AUTOLOGIN: user lacks autologin privilege"),
            (Refusal::NoProfile(no_profile), 404, "profile not available, ask your administrator"),
            (Refusal::ProfileUnreadable(unreadable), 503, "nothing was used up"),
            (Refusal::CannotConnect(String::new()), 503, "nothing was used up"),
            (Refusal::NotImportable, 406, "share link"),
            (Refusal::NotSigned, 400, "signs no certificate requests"),
            (Refusal::KeyMissing("01020304".parse().unwrap()), 503, "nothing was used up"),
            (Refusal::NoIssuer(IssuingError::NoIssuer), 503, "nothing was used up"),
            (Refusal::UsedUp, 410, "used up"),
            (Refusal::NotRepeatable { uses_left: Some(2) }, 410, "has uses left"),
            (Refusal::DeviceLimit, 409, "limit of devices"),
            (Refusal::ClaimsMismatch, 410, "no longer valid"),
            (Refusal::LedgerUnavailable(down), 503, "try again shortly; nothing was used up"),
            (Refusal::ClientGone, 503, "try again shortly; nothing was used up"),
            (Refusal::LedgerOverloaded, 503, "try again shortly; nothing was used up"),
            (Refusal::OutcomeUnknown(late), 503, "may have been used up"),
            (Refusal::NotIssued(IssuingError::NoIssuer), 503, "may have been used up"),
        ]
    }

    #[test]
    fn every_refusal_has_its_status_and_text() {
        for (refusal, status, text) in every_refusal() {
            let row = redemption_row(&refusal);
            assert_eq!(row.status.as_u16(), status, "{refusal}");
            assert!(row.text.contains(text), "{refusal}: {}", row.text);
            assert_eq!(row.retry_after_s.is_some(), status == 503, "{refusal}");
        }
    }

    #[test]
    fn every_reason_has_a_row() {
        let denials = [
            Denial::Link(UrlError::Missing),
            Denial::Prefetch,
            Denial::Embedded,
            Denial::Range,
            Denial::Resume,
            Denial::TooManyRequests(Duration::ZERO),
            Denial::UnknownClient(UnknownClient::NoHeader),
            Denial::PageInClient,
            Denial::CrossSite,
            Denial::BodyTooLarge,
            Denial::BodyIncomplete,
            Denial::CertificateRequest(RequestError::Key),
        ];
        let redemptions =
            every_refusal().into_iter().map(|(refusal, ..)| redemption_row(&refusal).reason);
        let mut reasons: Vec<_> =
            denials.iter().map(|denial| denial.row().reason).chain(redemptions).collect();
        reasons.sort_unstable();
        reasons.dedup();
        assert_eq!(reasons, Reason::ALL);
    }

    #[test]
    fn responses_do_not_distinguish_unverified_tokens() {
        let visible = |row: RefusalRow| (row.status, row.text, row.retry_after_s);
        let unverified = visible(redemption_row(&Refusal::Unverified(VerifyError::Signature)));
        assert_eq!(visible(redemption_row(&Refusal::Unverified(VerifyError::TooLong))), unverified);
        assert_eq!(visible(redemption_row(&Refusal::NotAProfileToken)), unverified);
        for error in [UrlError::Missing, UrlError::Repeated, UrlError::Character] {
            assert_eq!(visible(Denial::Link(error).row()), unverified, "{error}");
        }
    }
}
