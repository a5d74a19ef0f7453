//! What *Send again* needs to know about the invitations that it replaces.

use std::borrow::Borrow;

use jeton_access::people::{Person, UserLink};
use jeton_core::token::{ProfileKind, UnixSeconds};
use jeton_ledger::{EmailOutcome, LinkEmail, LinkNetwork, State};

/// The settings of the new link, which are those of the invitation that lasts longest.
pub(super) struct Resending {
    pub(super) kind: ProfileKind,
    /// Whether `kind` stands in for autologin, which the user may no longer have.
    pub(super) has_lost_autologin: bool,
    /// The network limit, which is empty for any network; `None` if the reader has to be asked.
    pub(super) network: Option<String>,
    pub(super) uses: u32,
    pub(super) note: String,
    /// The unused links, which are to be revoked.
    pub(super) earlier: Vec<UserLink>,
    /// The email that has failed, whose address the form may suggest again.
    pub(super) failed_email: Option<LinkEmail>,
}

impl Resending {
    /// Returns `None` unless `person` has an invitation that a new link can replace.
    pub(super) fn new(person: &Person, state: &State, now: UnixSeconds) -> Option<Self> {
        let is_expired = person.invitation()?.expired;
        let earlier: Vec<_> = person.waiting_links().cloned().collect();
        let link = match earlier.iter().max_by_key(|link| link.token.record.expires_at) {
            Some(link) => Some(link.token.clone()),
            None if is_expired => person.missed_link().and_then(|link| state.token(link.token)),
            None => return None,
        };

        // The ledger forgets a link soon after its expiry, but keeps these terms.
        let noted = state.emails().invitation(&person.name);
        let (kind, uses, note) = match (&link, noted) {
            (Some(link), _) => (link.record.kind, link.uses_left()?, link.note.to_string()),
            (None, Some(terms)) => (terms.kind, terms.uses, terms.note.to_string()),
            (None, None) => (ProfileKind::default(), 1, String::new()),
        };
        let network = match &link {
            Some(link) => state.link_network(link),
            None => state.invitation_network(&person.name),
        };
        let has_lost_autologin = kind == ProfileKind::Autologin && !person.may_autologin;
        Some(Self {
            kind: if has_lost_autologin { ProfileKind::default() } else { kind },
            has_lost_autologin,
            network: as_text(network),
            uses,
            note,
            earlier,
            failed_email: person.failed_email(state, now).cloned(),
        })
    }
}

/// Returns what has become of an email with this `outcome`, as the end of a sentence about it.
pub(super) fn email_fate(outcome: impl Borrow<EmailOutcome>) -> &'static str {
    match outcome.borrow() {
        EmailOutcome::Failed => "has failed",
        EmailOutcome::Unknown => "may or may not have gone out",
        EmailOutcome::Sent => "was sent",
    }
}

fn as_text(network: LinkNetwork) -> Option<String> {
    match network {
        LinkNetwork::Any => Some(String::new()),
        LinkNetwork::Only(network) => Some(network.to_string()),
        LinkNetwork::Unknown => None,
    }
}
