//! Warnings of names that may be mistyped. A revocation is carried out all the same.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::api::downloads::DownloadList;
use crate::api::revocations::{
    NewRevocation, RevokeBatch, RevokeDownload, RevokeKey, RevokeToken, RevokeUser,
};
use crate::api::users::UserInfo;
use crate::client::AdminClient;
use crate::client::query::{DownloadFilter, TokenFilter};
use crate::keyring::Keyring;
use crate::ledger::StateFilter;
use crate::token::{Batch, KeyId, Nonce, UserName, look_alike};

/// Returns a warning if people may mistake `user` for another one. Nothing changed for that one.
pub(crate) fn alike_warning(users: &[UserInfo], user: &UserName) -> Option<String> {
    let alike = users.iter().find(|known| look_alike(&known.user, user))?;
    Some(format!(
        "warning: {user} is not the user {}, who is unchanged\n\
         hint: a shell reads the escapes in a name within $'...'; `jeton user list` lists the users",
        alike.user
    ))
}

/// Returns a warning for a key id that may be mistyped. It is revoked anyway: a stolen key may no longer be on
/// this machine.
pub(crate) fn unknown_key_warning(id: KeyId, trusted: &Path) -> Option<String> {
    // An unreadable key here is no reason to keep a stolen one valid.
    Keyring::load(trusted).is_ok_and(|keys| !knows(&keys, id)).then(|| {
        format!(
            "warning: no trusted key on this machine has the id {id}; it is revoked anyway\n\
             hint: if it was mistyped, `jeton key list` shows the ids"
        )
    })
}

/// Returns a warning if no certificate is listed for a download: its name may be mistyped. Ignores errors of the
/// node: the revocation is done.
pub(crate) fn unissued_warning(node: &AdminClient, target: &NewRevocation) -> Option<String> {
    let NewRevocation::Download(RevokeDownload { download }) = target else { return None };
    let of_link =
        DownloadFilter { token: Some(download.token), ended: true, ..DownloadFilter::default() };
    let lacks_it = |page: DownloadList| page.downloads.iter().all(|one| one.download != *download);
    node.downloads(&of_link).all(|page| page.is_ok_and(lacks_it)).then(|| {
        format!(
            "warning: no certificate is listed for the download {download}; it is ended anyway\n\
             hint: if it was mistyped, `jeton downloads` shows the names"
        )
    })
}

fn knows(keys: &Keyring, id: KeyId) -> bool {
    keys.iter().any(|(_path, trusted)| trusted.key.id() == id)
}

/// Returns a warning for each target that may be mistyped, because no listed link has it. Ignores
/// errors of the node: the revocation is done.
pub(crate) fn unlisted_warnings(node: &AdminClient, targets: &[NewRevocation]) -> Vec<String> {
    let all = TokenFilter { state: StateFilter::All, ..TokenFilter::default() };
    // Ids of one batch are looked up together.
    let mut batches: BTreeMap<Batch, BTreeSet<Nonce>> = BTreeMap::new();
    let mut warnings = Vec::new();
    for target in targets {
        let query = match target {
            NewRevocation::User(RevokeUser { user, .. }) => {
                TokenFilter { user: Some(user.clone()), ..all.clone() }
            }
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                TokenFilter { batch: Some(*batch), ..all.clone() }
            }
            // A complete, signed token cannot be mistyped.
            NewRevocation::Token(RevokeToken { token: nonce, expires_at: None, .. }) => {
                batches.entry(nonce.batch()).or_default().insert(*nonce);
                continue;
            }
            NewRevocation::Token(_) | NewRevocation::Key(_) | NewRevocation::Download(_) => {
                continue;
            }
        };
        if matches!(node.knows(&query), Ok(false)) {
            warnings.push(unlisted_warning(target));
        }
    }
    for (batch, mut unlisted) in batches {
        let query = TokenFilter { batch: Some(batch), ..all.clone() };
        for page in node.tokens(&query) {
            match page {
                Ok(page) => page.tokens.iter().for_each(|token| _ = unlisted.remove(&token.id)),
                Err(_) => unlisted.clear(),
            }
        }
        let warning = |nonce| unlisted_warning(&NewRevocation::token(nonce, None));
        warnings.extend(unlisted.into_iter().map(warning));
    }
    warnings
}

fn unlisted_warning(target: &NewRevocation) -> String {
    let (kind, id) = kind_and_id(target, ToString::to_string);
    let (what, option) = match target {
        NewRevocation::Token(_) => ("id", ""),
        NewRevocation::Batch(_) => (kind, " --format json"),
        NewRevocation::User(_) | NewRevocation::Key(_) | NewRevocation::Download(_) => (kind, ""),
    };
    format!(
        "warning: no listed link has the {what} {id}; it is revoked anyway\n\
         hint: links that were never used may be unlisted; if it was mistyped, see `jeton list \
         --state all{option}`"
    )
}

/// Returns what a revocation names; `name` writes a user.
pub(crate) fn kind_and_id(
    target: &NewRevocation,
    name: fn(&UserName) -> String,
) -> (&'static str, String) {
    match target {
        NewRevocation::Token(RevokeToken { token, .. }) => ("token", token.to_string()),
        NewRevocation::Batch(RevokeBatch { batch, .. }) => ("batch", batch.to_string()),
        NewRevocation::User(RevokeUser { user, .. }) => ("user", name(user)),
        NewRevocation::Key(RevokeKey { key, .. }) => ("key", key.to_string()),
        NewRevocation::Download(RevokeDownload { download }) => ("download", download.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::fake_node::{self, FakeNode, client_of};
    use crate::keyring::write_new;
    use crate::token::{KeyPurpose, SigningKey, UnixSeconds};

    #[test]
    fn recognizes_trusted_keys() {
        let temp = tempfile::tempdir().unwrap();
        let (trusted, signing) = (temp.path().join("trusted"), temp.path().join("signing"));
        let key = SigningKey::from_seed(&[7; 32]);
        write_new(&trusted, &signing, KeyPurpose::Profile, &key, None).unwrap();
        assert_eq!(unknown_key_warning(key.verifying_key().id(), &trusted), None);
        assert!(unknown_key_warning(KeyId([9; 4]), &trusted).is_some());
    }

    #[test]
    fn warns_of_unlisted_targets_only() {
        let none = r#"{"tokens":[],"next":null}"#;
        let one = fake_node::page(&fake_node::tokens()[..1]);
        let node = FakeNode::answering([(200, none), (200, &one), (200, none)]);
        let nonce = Nonce::new(Batch([1; 4]), [2; 12]);
        let warnings = unlisted_warnings(
            &node.client(),
            &[
                NewRevocation::user(UserName::new("alicee").unwrap()),
                NewRevocation::batch(Batch([1; 4])),
                NewRevocation::key(KeyId([9; 4])),
                NewRevocation::token(nonce, Some(UnixSeconds::new(1))),
                NewRevocation::token(nonce, None),
            ],
        );
        assert_eq!(warnings.len(), 2);
        assert!(warnings[0].starts_with("warning: no listed link has the user alicee; "));
        assert!(warnings[1].contains("the id AQEBAQICAgICAgICAgICAg; "), "{}", warnings[1]);
        assert!(warnings[0].contains("`jeton list --state all`"), "{}", warnings[0]);
        let requests = node.requests();
        assert!(requests[0].line().contains("state=all&user=alicee"), "{}", requests[0].line());
        let gone = client_of(FakeNode::unused_address());
        assert!(unlisted_warnings(&gone, &[NewRevocation::batch(Batch([1; 4]))]).is_empty());
    }
}
