//! Finds the certificates of a few users in the index of a PKI. Pure.

use std::collections::BTreeSet;

use jeton_core::token::UserName;

use super::index::{PkiClient, PkiIndex};
use super::renewed_root::RenewedRoot;

/// An index whose clients are sorted by user, and whose older clients are sorted by serial number.
#[derive(Debug)]
pub struct PkiByUser(PkiIndex);

impl PkiByUser {
    pub fn new(mut index: PkiIndex) -> Self {
        for list in [&mut index.clients, &mut index.fingerprints] {
            list.sort_by(|left, right| left.certificate.user.cmp(&right.certificate.user));
        }
        if let Some(root) = &mut index.renewed_root {
            root.older_clients.sort_by_key(|(serial, _)| *serial);
        }
        Self(index)
    }

    /// Returns the index without the clients of other users than `users`.
    pub fn narrowed_to(&self, users: &BTreeSet<UserName>) -> PkiIndex {
        let all = &self.0;
        let clients = of_users(&all.clients, users);
        let unindexed = all.unindexed.iter().filter(|it| users.contains(&it.certificate.user));
        PkiIndex {
            dir: all.dir.clone(),
            others: all.others.clone(),
            intermediates: all.intermediates.clone(),
            other_names: all.other_names.clone(),
            fingerprints: of_users(&all.fingerprints, users),
            is_of_fingerprints: all.is_of_fingerprints,
            allows_sharing: all.allows_sharing,
            renewed_root: all.renewed_root.as_ref().map(|root| narrowed_root(root, &clients)),
            unindexed: unindexed.cloned().collect(),
            bypassed_by: all.bypassed_by.clone(),
            doubt: all.doubt.clone(),
            clients,
        }
    }
}

fn of_users(sorted: &[PkiClient], users: &BTreeSet<UserName>) -> Vec<PkiClient> {
    let of_user = |user: &UserName| {
        let start = sorted.partition_point(|client| client.certificate.user < *user);
        let end = sorted.partition_point(|client| client.certificate.user <= *user);
        sorted.get(start..end).unwrap_or_default()
    };
    users.iter().flat_map(of_user).cloned().collect()
}

fn narrowed_root(root: &RenewedRoot, clients: &[PkiClient]) -> RenewedRoot {
    let older = &root.older_clients;
    let entry = |client: &PkiClient| {
        let at = older.binary_search_by_key(&client.certificate.serial, |(serial, _)| *serial);
        older.get(at.ok()?).copied()
    };
    let older_clients = clients.iter().filter_map(entry).collect();
    RenewedRoot { fingerprint: root.fingerprint.clone(), older_clients }
}
