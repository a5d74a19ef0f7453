//! Events as sentences, such as "alice downloaded a profile".

use jeton_access::activity::{
    AccessEvent, ActionKind, Event, EventKind, LinkAction, LinkStep, OperatorAction, TokenSeen,
};
use jeton_access::people::binding::COMMAND_LINE_USER;
use jeton_core::text::counted;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::token::{Nonce, UserName};
use jeton_ledger::EmailOutcome;
use jeton_redeem::Reason;

use super::frame::Frame;

/// One event, worded for the Activity page.
pub(super) struct EventText {
    pub(super) sentence: String,
    pub(super) detail: Option<String>,
    /// The ID of the link that the event is about.
    pub(super) link: Option<Nonce>,
}

impl EventText {
    pub(super) fn new(event: &Event, frame: &Frame) -> Self {
        let token = event.kind.token();
        let user = event.kind.user().map_or_else(|| "Someone".to_owned(), UserName::to_string);
        let (sentence, detail) = match &event.kind {
            EventKind::Operation { operator, did, .. } => {
                operation(operator, did, event.access.as_deref())
            }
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
        Self { sentence, detail, link: event.link() }
    }
}

/// Returns the sentence about the action of an `operator`, and its detail.
fn operation(
    operator: &UserName,
    action: &OperatorAction,
    access: Option<&AccessEvent>,
) -> (String, Option<String>) {
    let words = match &action.kind {
        ActionKind::Link(link) => link_words(link),
        ActionKind::Settings { user, changes } => {
            format!("changed the settings of {user}: {changes}")
        }
        ActionKind::Cluster(change) => format!("changed the cluster: {change}"),
        ActionKind::Other(logged) => {
            access.and_then(access_words).unwrap_or_else(|| logged.clone())
        }
    };
    let perhaps = if action.is_uncertain { "perhaps " } else { "" };
    if operator.as_str() == COMMAND_LINE_USER {
        (format!("An administrator {perhaps}{words}"), Some("On the command line".to_owned()))
    } else {
        (format!("{operator} {perhaps}{words}"), None)
    }
}

fn link_words(link: &LinkAction) -> String {
    use EmailOutcome::{Failed, Sent, Unknown};
    let LinkAction { step, user, kind, email, .. } = link;
    let kind = kind.map(|kind| format!("{kind} ")).unwrap_or_default();
    let created = format!("created a new {kind}link for {user}");
    let Some(email) = email else { return created };
    let start = match (step, email.outcome) {
        (LinkStep::Emailed, Sent) => format!("emailed a link for {user}"),
        (LinkStep::Emailed, Unknown) => format!("may have emailed a link for {user}"),
        (LinkStep::Emailed, Failed) => format!("failed to email a link for {user}"),
        (LinkStep::Minted | LinkStep::Recorded, Sent) => format!("{created}, and emailed it"),
        (LinkStep::Minted | LinkStep::Recorded, Unknown | Failed) => {
            format!("{created}, to be emailed")
        }
    };
    let to = email.to.as_ref().map(MailAddress::as_str).map(|to| format!(" to {to}"));
    let problem = email.problem.as_ref().map(|problem| format!(": {problem}"));
    format!("{start}{}{}", to.unwrap_or_default(), problem.unwrap_or_default())
}

/// Returns the words for a change of access, if the pages have other words than the audit log.
fn access_words(access: &AccessEvent) -> Option<String> {
    let (links, devices) = match access {
        AccessEvent::Block { user } => return Some(format!("blocked {user}")),
        AccessEvent::Unblock { user } => return Some(format!("unblocked {user}")),
        AccessEvent::RevokeLink { devices, .. } => ("a link".to_owned(), devices),
        AccessEvent::RevokeBatch { batch, devices } => (format!("the batch {batch}"), devices),
        AccessEvent::RevokeUser { user, devices } => (format!("every link of {user}"), devices),
        AccessEvent::RevokeKey { key_id, devices } => (format!("the key {key_id}"), devices),
        AccessEvent::RevokeDevice { .. }
        | AccessEvent::RevokeCertificate(_)
        | AccessEvent::Owner(_)
        | AccessEvent::LastDay { .. }
        | AccessEvent::Autologin { .. }
        | AccessEvent::Unbind { .. }
        | AccessEvent::Credential { .. } => return None,
    };
    Some(format!("revoked {links}{}", if *devices { " and its devices" } else { "" }))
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
        Reason::NotImportable => "The app would have rejected the profile: send the share link",
        Reason::NotSigned => "jeton is not set up to sign certificate requests",
        Reason::KeyMissing => "This node does not trust the link's key yet",
        Reason::NoIssuer => "The CA was not available: see the log",
        Reason::NotIssued => "A use was spent, but its certificate was not signed: see the log",
        Reason::NotRepeatable => "The download could not be repeated, but the link has uses left",
        Reason::BodyTooLarge => "The request was too large",
        Reason::BodyIncomplete => "The request was incomplete",
    }
}
