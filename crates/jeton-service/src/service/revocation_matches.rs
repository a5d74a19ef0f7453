//! Says whether a revocation covers anything that this node knows. If it does not, it is carried
//! out all the same: a link that was minted offline is unknown until it is used.

use jeton_api::json::revocations::{
    NewRevocation, RevocationInfo, RevokeBatch, RevokeDownload, RevokeKey, RevokeToken, RevokeUser,
};
use jeton_api::names::ResolvedName;
use jeton_core::token::{Nonce, TokenId, TrustedKeys as _, UserName};
use jeton_ledger::{
    DownloadRecord, DownloadRule, State, StateFilter, TokenQuery, TokenRecord, TokenUse,
};
use strsim::damerau_levenshtein;
use tokio::task::spawn_blocking;

use super::Service;

/// Among how many links, and how many downloads, a similar id is looked for.
const CANDIDATES_MAX: usize = 1_000;

/// The most typos in an id. Ids are random, so two of them are hardly ever that close.
const TYPOS_MAX: usize = 2;

/// Returns the candidate that is nearest to `typed`, if a typo explains the difference.
fn nearest(typed: &str, candidates: impl Iterator<Item = String>) -> Option<String> {
    let distances = candidates.map(|one| (damerau_levenshtein(typed, &one), one));
    distances.filter(|(typos, _)| (1..=TYPOS_MAX).contains(typos)).min().map(|(_, one)| one)
}

impl Service {
    /// Adds to the `info` of a revocation what it covers, and what VPN servers have to confirm.
    pub async fn complete(&self, info: RevocationInfo, new: &NewRevocation) -> RevocationInfo {
        let state = self.ledger.copy().state;
        let now = self.now();
        let has_index = self.redeemer.profiles.serves_any_user();
        let downloads = {
            let rule = new.rule();
            let index = state.clone();
            let count =
                move || index.downloads().named_by(&rule).filter(|one| now < one.not_after).count();
            // For a user or a key, it looks at each certificate.
            spawn_blocking(count).await.unwrap_or_default()
        };
        let matched = downloads > 0 || self.names_known(new, &state).await;

        let link = match new {
            NewRevocation::Token(RevokeToken { token, .. }) => self.find_link(&state, *token),
            NewRevocation::Batch(_)
            | NewRevocation::User(_)
            | NewRevocation::Key(_)
            | NewRevocation::Download(_) => None,
        };
        let devices = match link.as_ref().filter(|link| link.used > 0) {
            Some(link) => self.working_devices_from(&link.record).await,
            None => Vec::new(),
        };

        let name = match new {
            NewRevocation::User(RevokeUser { user, .. }) => Some(self.resolve_ended(user).await),
            NewRevocation::Token(_)
            | NewRevocation::Batch(_)
            | NewRevocation::Key(_)
            | NewRevocation::Download(_) => None,
        };
        let did_you_mean = match &name {
            _ if matched => None,
            Some(name) => name.suggestion().map(|user| user.as_str().to_owned()),
            None => self.similar_id(new, &state).await,
        };

        RevocationInfo {
            near: name.as_ref().map(ResolvedName::users_left).unwrap_or_default(),
            used: link.map(|link| link.used),
            devices,
            position: new.ends_downloads().then(|| state.access().position().0),
            matched: Some(matched),
            did_you_mean,
            downloads: (has_index && new.ends_downloads()).then_some(downloads),
            ..info
        }
    }

    async fn working_devices_from(&self, link: &TokenRecord) -> Vec<String> {
        let people = self.people_around(std::slice::from_ref(&link.user)).await.ok();
        let person = people.as_ref().and_then(|people| people.user(&link.user));
        person.map(|person| person.working_devices_from(link.token.nonce)).unwrap_or_default()
    }

    /// Returns `true` if the revocation names a link, batch, user or key that this node knows.
    async fn names_known(&self, new: &NewRevocation, state: &State) -> bool {
        let has_index = self.redeemer.profiles.serves_any_user();
        let any = TokenQuery { state: StateFilter::All, limit: 1, ..TokenQuery::default() };
        let finds_link = async |query| !self.tokens(query).await.tokens.is_empty();

        match new {
            NewRevocation::Token(RevokeToken { token, .. }) => self.knows_link(state, *token),
            NewRevocation::Download(RevokeDownload { download }) => {
                !has_index && self.knows_link(state, download.token)
            }
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                finds_link(TokenQuery { batch: Some(*batch), ..any }).await
            }
            // Without an index, the devices of a user outlive all that the ledger knows of them.
            NewRevocation::User(RevokeUser { user, .. }) => {
                finds_link(TokenQuery { user: Some(user.clone()), ..any }).await
                    || (!has_index && self.lists_user(user).await)
            }
            NewRevocation::Key(RevokeKey { key, .. }) => {
                self.redeemer.keys.keyring().find(*key).is_some()
            }
        }
    }

    /// Returns the user whom a revocation is about, if this node knows of exactly one.
    pub(crate) async fn only_user_of(&self, new: &NewRevocation) -> Option<UserName> {
        let nonce = match new {
            NewRevocation::User(RevokeUser { user, .. }) => return Some(user.clone()),
            NewRevocation::Key(_) => return None,
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                let all = TokenQuery { state: StateFilter::All, ..TokenQuery::default() };
                let links = self.tokens(TokenQuery { batch: Some(*batch), ..all }).await;
                let mut users = links.tokens.into_iter().map(|link| link.token.record.user);
                let first = users.next()?;
                return (links.next.is_none() && users.all(|user| user == first)).then_some(first);
            }
            NewRevocation::Token(RevokeToken { token, .. }) => *token,
            NewRevocation::Download(RevokeDownload { download }) => download.token,
        };

        // A device outlives its link.
        let state = self.ledger.copy().state;
        let rule = DownloadRule::Token(nonce);
        let of_device = state.downloads().named_by(&rule).next().map(|one| one.user.clone());
        of_device.or_else(|| Some(self.find_link(&state, nonce)?.record.user))
    }

    /// Returns the name of the device, if the revocation is of one download that is listed as a device.
    pub(crate) fn device_of(&self, new: &NewRevocation) -> Option<String> {
        let rule = matches!(new, NewRevocation::Download(_)).then(|| new.rule())?;
        let state = self.ledger.copy().state;
        state.downloads().named_by(&rule).next().map(DownloadRecord::common_name)
    }

    fn knows_link(&self, state: &State, nonce: Nonce) -> bool {
        self.find_link(state, nonce).is_some()
    }

    fn find_link(&self, state: &State, nonce: Nonce) -> Option<TokenUse> {
        let keys = self.redeemer.keys.keyring();
        keys.iter().find_map(|(_path, key)| state.token(TokenId { key_id: key.key.id(), nonce }))
    }

    async fn lists_user(&self, user: &UserName) -> bool {
        let people = self.people_around(std::slice::from_ref(user)).await;
        people.is_ok_and(|people| people.users().any(|person| person.name == *user))
    }

    /// Returns the id that the operator may have meant.
    async fn similar_id(&self, new: &NewRevocation, state: &State) -> Option<String> {
        // The expiry comes from a signed token, which cannot be mistyped.
        if matches!(new, NewRevocation::Token(RevokeToken { expires_at: Some(_), .. })) {
            return None;
        }
        let query =
            TokenQuery { state: StateFilter::All, limit: CANDIDATES_MAX, ..TokenQuery::default() };
        let links = self.tokens(query).await.tokens;
        let downloads = || state.downloads().iter().take(CANDIDATES_MAX).map(|one| one.id);
        let linked = links.iter().map(|link| link.token.record.token);
        let ids = linked.chain(downloads().map(|id| id.token)).map(|id| id.nonce);
        match new {
            NewRevocation::Token(RevokeToken { token, .. }) => {
                nearest(&token.to_string(), ids.map(|id| id.to_string()))
            }
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                nearest(&batch.to_string(), ids.map(|id| id.batch().to_string()))
            }
            NewRevocation::Download(RevokeDownload { download }) => {
                let names = downloads().map(|id| format!("{}/{}", id.token.nonce, id.number));
                nearest(&download.to_string(), names)
            }
            NewRevocation::Key(RevokeKey { key, .. }) => {
                let keys = self.redeemer.keys.keyring();
                nearest(&key.to_string(), keys.iter().map(|(_path, one)| one.key.id().to_string()))
            }
            NewRevocation::User(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_what_a_slip_explains() {
        let ids = ["7f3a91c4", "7f3a91d5", "02be66e8"];
        for (typed, expected) in [
            ("7f3a19c4", Some("7f3a91c4")),
            ("7f3a91d6", Some("7f3a91d5")),
            ("02be6600", Some("02be66e8")),
            ("02be6000", None),
            ("02be66e8", None),
        ] {
            assert_eq!(nearest(typed, ids.map(str::to_owned).into_iter()).as_deref(), expected);
        }
    }
}
