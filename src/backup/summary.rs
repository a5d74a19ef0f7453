//! Counts what a restore has brought back.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::TokenState;
use jeton_ledger::{PkiSerial, State};
use jeton_openvpn::pki::reader::{PkiPlaces, PkiReader};

/// Returns the user of each client certificate in the PKIs that is neither revoked nor expired.
pub(super) fn valid_certificates(
    places: &PkiPlaces,
    now: UnixSeconds,
) -> BTreeMap<PkiSerial, UserName> {
    let indexes = PkiReader::default().read(places);
    let clients = indexes.iter().flat_map(|index| &index.clients);
    clients
        .filter(|client| client.revoked_at.is_none() && now < client.certificate.not_after)
        .map(|client| (client.certificate.serial, client.certificate.user.clone()))
        .collect()
}

/// Returns the numbers of users, valid devices and blocks in the ledger's `state` and in the PKIs.
pub(super) fn counts(state: &State, places: &PkiPlaces, now: UnixSeconds) -> String {
    let mut owners = Vec::from_iter(valid_certificates(places, now).into_values());
    for device in state.downloads().iter() {
        if device.ended_at.is_none() && now < device.not_after && !device.user.is_doctor() {
            owners.push(device.user.clone());
        }
    }
    let devices = counted(owners.len(), "device");
    let users: BTreeSet<_> =
        state.known_users().filter(|user| !user.is_doctor()).chain(owners).collect();
    let blocks = counted(state.access().blocked().len(), "block");
    format!("{}, {devices}, {blocks}", counted(users.len(), "user"))
}

/// Returns the users in the ledger's `state` who had an unused link `at` the time of the backup. The
/// restore ends these links, and jeton then forgets a user who has nothing else.
pub(super) fn invited(state: &State, at: UnixSeconds) -> BTreeSet<UserName> {
    let unused = state.links().filter(|link| state.state_of(link) == TokenState::Unused);
    let live = unused.map(|link| link.record).filter(|link| at < link.expires_at);
    let users = live.map(|link| link.user);
    users.filter(|user| !user.is_doctor() && !state.access().blocked().contains(user)).collect()
}
