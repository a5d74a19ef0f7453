//! Selects the tokens and the downloads that a command lists.

use jeton_core::text::percent;
use jeton_core::token::{Batch, Nonce, ProfileKind, UserName};
use jeton_ledger::StateFilter;

/// The most names for which the service is asked one by one, which spares it a list of all users.
pub(crate) const SINGLE_QUESTIONS_MAX: usize = 16;

/// The conditions that a token must meet. The default is a token that may still be used.
#[derive(Clone, Debug, Default)]
pub(crate) struct TokenFilter {
    /// Only tokens of this user.
    pub user: Option<UserName>,
    /// Only tokens for this kind of profile.
    pub profile_type: Option<ProfileKind>,
    /// Only tokens in these states.
    pub state: StateFilter,
    /// Only tokens of this mint run.
    pub batch: Option<Batch>,
}

/// The conditions that a download must meet. The default is one that was not ended.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct DownloadFilter {
    /// Only downloads of this user.
    pub user: Option<UserName>,
    /// Only downloads of this token.
    pub token: Option<Nonce>,
    /// Only downloads of this mint run.
    pub batch: Option<Batch>,
    /// Also those that were ended.
    pub ended: bool,
    /// Only those whose certificates expire within this many seconds.
    pub expires_within: Option<u32>,
}

/// The conditions that a device must meet. The default is neither expired nor revoked.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeviceFilter {
    /// Only devices of this user.
    pub user: Option<UserName>,
    /// Also expired and revoked devices.
    pub all: bool,
    /// Only devices that are due for renewal.
    pub due: bool,
    /// Only the older certificates that work and have no owner.
    pub unassigned: bool,
}

impl DeviceFilter {
    /// Returns the filter as a URL's query.
    pub(crate) fn to_text(&self) -> String {
        let Self { user, all, due, unassigned } = self;
        let user = join([("user", user.as_ref().map(|user| percent::encode(user.as_str())))]);
        let unassigned = join([("unassigned", unassigned.then(|| "true".to_owned()))]);
        format!("all={all}&due={due}{user}{unassigned}")
    }
}

impl TokenFilter {
    /// Returns it as a part of a URL's query, with an ampersand before each key.
    pub(crate) fn to_text(&self) -> String {
        let Self { user, profile_type, state, batch } = self;
        join([
            ("state", Some(state.as_str().to_owned())),
            ("user", user.as_ref().map(|user| percent::encode(user.as_str()))),
            ("profile_type", profile_type.map(|kind| kind.to_string())),
            ("batch", batch.map(|batch| batch.to_string())),
        ])
    }
}

impl DownloadFilter {
    /// Returns it as a part of a URL's query, with an ampersand before each key.
    pub(crate) fn to_text(&self) -> String {
        let Self { user, token, batch, ended, expires_within } = self;
        join([
            ("user", user.as_ref().map(|user| percent::encode(user.as_str()))),
            ("token", token.map(|token| token.to_string())),
            ("batch", batch.map(|batch| batch.to_string())),
            ("ended", ended.then(|| "true".to_owned())),
            ("expires_within", expires_within.map(|seconds| seconds.to_string())),
        ])
    }
}

/// Joins the keys that have values.
fn join<const N: usize>(keys: [(&str, Option<String>); N]) -> String {
    let given = keys.into_iter().filter_map(|(key, value)| Some(format!("&{key}={}", value?)));
    given.collect()
}

#[cfg(test)]
mod tests {
    use jeton_ledger::TokenState;

    use super::*;

    #[test]
    fn a_filter_becomes_query_keys_of_the_api() {
        assert_eq!(TokenFilter::default().to_text(), "&state=live");
        let filter = TokenFilter {
            user: Some(UserName::new("a&b=c#d").unwrap()),
            profile_type: Some(ProfileKind::ServerLocked),
            state: StateFilter::Only(TokenState::UsedUp),
            batch: Some(Batch([10, 27, 44, 61])),
        };
        assert_eq!(
            filter.to_text(),
            "&state=used-up&user=a%26b%3Dc%23d&profile_type=server-locked&batch=0a1b2c3d"
        );
    }

    #[test]
    fn a_filter_of_downloads_becomes_query_keys_of_the_api() {
        assert_eq!(DownloadFilter::default().to_text(), "");
        let filter = DownloadFilter {
            user: Some(UserName::new("a b").unwrap()),
            token: Some(Nonce([9; 16])),
            batch: Some(Batch([10, 27, 44, 61])),
            ended: true,
            expires_within: Some(60),
        };
        assert_eq!(
            filter.to_text(),
            "&user=a%20b&token=CQkJCQkJCQkJCQkJCQkJCQ&batch=0a1b2c3d&ended=true&expires_within=60"
        );
    }
}
