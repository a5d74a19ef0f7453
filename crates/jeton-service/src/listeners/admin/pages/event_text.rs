//! Events as sentences, such as "alice downloaded a profile".

use jeton_core::text::counted;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::token::{Nonce, UserName};

use super::frame::Frame;
use crate::activity::{EventKind, Reason, TokenSeen};
use crate::people::binding::COMMAND_LINE_USER;

/// How a change begins in the audit log, whose wording is stable, and how the page says that.
const REWORDED: [(&str, &str); 9] = [
    ("blocked user ", "blocked "),
    ("unblocked user ", "unblocked "),
    ("revoked token ", "revoked the link "),
    ("revoked batch ", "revoked the batch "),
    ("revoked user ", "revoked every link of "),
    ("revoked key ", "revoked the key "),
    ("revoked download ", "revoked the device "),
    ("set for ", "changed the settings of "),
    ("cluster: ", "changed the cluster: "),
];

/// One event, worded for the Activity page.
pub(super) struct EventText {
    pub(super) sentence: String,
    pub(super) detail: Option<String>,
    /// The ID of the link that the event is about.
    pub(super) link: Option<Nonce>,
}

impl EventText {
    pub(super) fn new(event: &EventKind, frame: &Frame) -> Self {
        let token = event.token();
        let user = event.user().map_or_else(|| "Someone".to_owned(), UserName::to_string);
        let (sentence, detail) = match event {
            EventKind::Operation { operator, did, .. } => return Self::of_change(operator, did),
            EventKind::Account { did, .. } => (format!("{user} {did}"), None),
            EventKind::Delivered { uses_left, device, .. } => {
                let mut sentence = format!("{user} downloaded a profile");
                if let Some(device) = device {
                    sentence = format!("{sentence} for the device {}", safe_for_terminal(device));
                }
                (sentence, Some(link_state(token, *uses_left, frame)))
            }
            // The visitor is often a link preview, so the sentence does not name the user as such.
            EventKind::Viewed { found, .. } => {
                let whose = token.map(|_| format!(" for {user}")).unwrap_or_default();
                let detail = match found {
                    Ok(uses_left) => link_state(token, *uses_left, frame),
                    Err(reason) => refused(*reason).to_owned(),
                };
                (format!("Someone opened a link{whose}"), Some(detail))
            }
            EventKind::Refused { reason, .. } => {
                (format!("{user} could not download a profile"), Some(refused(*reason).to_owned()))
            }
        };
        Self { sentence, detail, link: token.map(|token| token.id.nonce) }
    }

    /// Words a change. The audit log stores only the text `did`, also for the events of earlier
    /// releases, so a text of unknown form is shown as it is.
    fn of_change(operator: &UserName, did: &str) -> Self {
        let (actor, detail) = if operator.as_str() == COMMAND_LINE_USER {
            ("An administrator".to_owned(), Some("On the command line".to_owned()))
        } else {
            (operator.to_string(), None)
        };
        let (action, link) = match new_link(did) {
            Some((action, id)) => (action, Some(id)),
            None => (reworded(did), None),
        };
        Self { sentence: format!("{actor} {action}"), detail, link }
    }
}

/// Splits a change such as `minted autologin token ID for alice` into plain words and the ID.
fn new_link(did: &str) -> Option<(String, Nonce)> {
    let rest = did.strip_prefix("minted ").or_else(|| did.strip_prefix("recorded "))?;
    let (kind, rest) = rest.split_once("token ")?;
    let (id, recipient) = rest.split_once(' ')?;
    Some((format!("created a new {kind}link {recipient}"), id.parse().ok()?))
}

fn reworded(did: &str) -> String {
    for (logged, shown) in REWORDED {
        if let Some(rest) = did.strip_prefix(logged) {
            return format!("{shown}{rest}");
        }
    }
    did.to_owned()
}

/// Describes the remaining uses of a link, and its kind of profile if that matters on this server.
fn link_state(token: Option<&TokenSeen>, uses_left: Option<u32>, frame: &Frame) -> String {
    let uses = match uses_left {
        None => "The link has unlimited uses".to_owned(),
        Some(0) => "The link is now used up".to_owned(),
        Some(left) => format!("The link has {} left", counted(left, "use")),
    };
    match token.and_then(|token| frame.kind_title(&token.kind?)) {
        Some(kind) => format!("{kind} profile. {uses}"),
        None => uses,
    }
}

/// Returns in plain words why a request got no profile.
const fn refused(reason: Reason) -> &'static str {
    match reason {
        Reason::Unverified | Reason::NoToken => "Not a valid link: unknown, forged or incomplete",
        Reason::AdminToken => "An admin token was used as a link",
        Reason::NotYet => "The link is not valid yet: compare the clocks",
        Reason::Expired => "The link had expired",
        Reason::ClientGone => "The client left before a use was counted",
        Reason::ClockUncertain => "The clock of this machine may be wrong: see Overview",
        Reason::OutsideNetwork => "The request came from outside the link's network",
        Reason::Revoked => "The link was revoked",
        Reason::BeforeLedger => "The link is older than this ledger",
        Reason::DeviceLimit => "The user has reached the limit of devices",
        Reason::AccessEnded => "The user's last day of access has passed",
        Reason::AutologinDenied => "The user is not allowed autologin profiles",
        Reason::NoProfile => "No profile is available for the user",
        Reason::ProfileUnreadable => "The profile could not be read: see the log",
        Reason::UsedUp => "The link was used up",
        Reason::ClaimsMismatch => {
            "Another link has the same ID: someone may be misusing a signing key"
        }
        Reason::LedgerUnavailable => "The ledger was unavailable: see the log",
        Reason::LedgerOverloaded => "jeton was too busy, and counted no use",
        Reason::OutcomeUnknown => "The ledger did not answer in time; a use may have been spent",
        Reason::PageInClient => "The share link was pasted into a VPN client",
        Reason::Prefetch => "A browser prefetched the link",
        Reason::Embedded => "A page embedded the link instead of opening it",
        Reason::Range => "The request was for a part of the file: an interrupted download",
        Reason::TooManyRequests => "Too many requests from this client",
        Reason::UnknownClient => "The client's address is unknown: check trusted_proxies",
        Reason::CrossSite => "The request came from another website",
        Reason::CertificateRequest => "The certificate request was not valid",
        Reason::CannotConnect => "The profile would not connect: see Overview",
        Reason::NotSigned => "jeton is not set up to sign certificate requests",
        Reason::KeyMissing => "This node does not trust the link's key yet",
        Reason::NoIssuer => "The CA was not available: see the log",
        Reason::NotIssued => "A use was spent, but its certificate was not signed: see the log",
        Reason::NotRepeatable => "The download could not be repeated, but the link has uses left",
        Reason::BodyTooLarge => "The request was too large",
        Reason::BodyIncomplete => "The request was incomplete",
    }
}
