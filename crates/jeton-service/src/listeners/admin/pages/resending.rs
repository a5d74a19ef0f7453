//! What *Send again* needs to know about the invitations that it replaces.

use jeton_core::token::ProfileKind;

use crate::people::{Person, UserLink};
use crate::service::link_records::{LinkNetwork, LinkRecords};

/// The settings of the new link, which are those of the invitation that lasts longest.
pub(super) struct Resending {
    pub(super) kind: ProfileKind,
    /// The network limit, which is empty for any network; `None` if the reader has to be asked.
    pub(super) network: Option<String>,
    pub(super) uses: u32,
    pub(super) note: String,
    /// The unused links that still work, and are to be revoked.
    pub(super) earlier: Vec<UserLink>,
}

impl Resending {
    /// Returns `None` unless `person` has an invitation that a new link can replace.
    pub(super) fn new(person: &Person, records: &LinkRecords) -> Option<Self> {
        if person.invitation()?.expired {
            let missed = person.missed_link();
            return Some(Self {
                kind: missed.map(|link| link.kind).unwrap_or_default(),
                network: missed.and_then(|link| as_text(records.network(link.token))),
                uses: 1,
                note: String::new(),
                earlier: Vec::new(),
            });
        }

        let links = person.waiting_links().map(|link| &link.token);
        let link = links.max_by_key(|link| link.record.expires_at)?;
        let network = as_text(records.network(link.record.token));
        Some(Self {
            kind: link.record.kind,
            network,
            uses: link.uses_left()?,
            note: link.note.as_str().to_owned(),
            earlier: person.waiting_links().cloned().collect(),
        })
    }
}

fn as_text(network: LinkNetwork) -> Option<String> {
    match network {
        LinkNetwork::Any => Some(String::new()),
        LinkNetwork::Only(network) => Some(network.to_string()),
        LinkNetwork::Unknown => None,
    }
}
