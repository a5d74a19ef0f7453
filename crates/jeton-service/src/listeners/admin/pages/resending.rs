//! What *Send again* needs to know about the invitation that it replaces.

use jeton_core::token::{Nonce, ProfileKind, UnixSeconds};

use crate::people::Person;
use crate::service::link_records::{LinkNetwork, LinkRecords};

/// The settings of the new link.
pub(super) struct Resending {
    pub(super) kind: ProfileKind,
    /// The network limit, which is empty for any network; `None` if the reader has to be asked.
    pub(super) network: Option<String>,
    /// The link to revoke, unless it has expired.
    pub(super) earlier: Option<EarlierLink>,
}

/// An unused link that still works.
pub(super) struct EarlierLink {
    pub(super) id: Nonce,
    pub(super) expires_at: UnixSeconds,
    pub(super) uses: u32,
    pub(super) note: String,
}

impl Resending {
    /// Returns `None` unless `person` has an invitation that a new link can replace.
    pub(super) fn new(person: &Person, records: &LinkRecords) -> Option<Self> {
        if person.invitation()?.expired {
            let missed = person.missed_link();
            let network = missed.and_then(|link| as_text(records.network(link.token)));
            return Some(Self {
                kind: missed.map(|link| link.kind).unwrap_or_default(),
                network: Some(network.unwrap_or_default()),
                earlier: None,
            });
        }

        let link = &person.waiting_link()?.token;
        let earlier = EarlierLink {
            id: link.record.token.nonce,
            expires_at: link.record.expires_at,
            uses: link.uses_left()?,
            note: link.note.as_str().to_owned(),
        };
        let network = as_text(records.network(link.record.token));
        Some(Self { kind: link.record.kind, network, earlier: Some(earlier) })
    }
}

fn as_text(network: LinkNetwork) -> Option<String> {
    match network {
        LinkNetwork::Any => Some(String::new()),
        LinkNetwork::Only(network) => Some(network.to_string()),
        LinkNetwork::Unknown => None,
    }
}
