//! Lists of tokens: the query, and the tokens that match it. Pure.
//!
//! The list is kept in its order, so a page begins where the one before it ended, and all pages
//! together look at each token once. [`TokenQuery::scan_limit`] bounds the cost of each page.

use std::fmt;
use std::str::FromStr;

use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use thiserror::Error;

use super::state::token_table::PackedToken;
use super::{CursorError, LinkAnswer, LinkEmail, LinkNetwork, State, TokenUse};

/// The most digits of the seconds in a cursor. Such a number always fits into 64 bits.
const SECONDS_LEN_MAX: usize = 19;

/// The last token that the order knows.
const LAST_TOKEN: TokenId = TokenId { key_id: KeyId([0xff; 4]), nonce: Nonce([0xff; 16]) };

/// Which tokens to list. The default is the first [`TokenQuery::LIMIT`] of all live ones.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TokenQuery {
    /// Only those of this user.
    pub user: Option<UserName>,
    /// Only those of this kind.
    pub kind: Option<ProfileKind>,
    /// Only those in these states.
    pub state: StateFilter,
    /// Only those of this batch.
    pub batch: Option<Batch>,
    /// Only those after this one in the list.
    pub after: Option<Cursor>,
    /// At most this many.
    pub limit: usize,
    /// At most this many tokens are looked at. So a page may have fewer tokens than `limit`, or
    /// none, and still be followed by another.
    pub scan_limit: usize,
}

/// How far a token is used. [`LinkAnswer`] says whether it delivers a profile.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TokenState {
    /// No use was counted. An unlimited token stays in this state unless its downloads get
    /// certificates.
    Unused,
    /// It was used and has uses left.
    InUse,
    /// All its uses are spent.
    UsedUp,
    /// It, its batch, its user or its key is revoked.
    Revoked,
}

/// Which states to list.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum StateFilter {
    /// Those that deliver a profile now.
    #[default]
    Live,
    /// Those in this state that have not expired.
    Only(TokenState),
    /// All, including those that have expired and are not yet forgotten.
    All,
}

/// A position in the list, which is sorted by expiry, then key id, then nonce. It stays valid when
/// tokens are added or removed.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Cursor {
    expires_at: UnixSeconds,
    token: TokenId,
}

/// One page of a list.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct TokenPage {
    /// The tokens, ordered by expiry.
    pub tokens: Vec<ListedToken>,
    /// Where the next page starts, if there are tokens that were not looked at.
    pub next: Option<Cursor>,
}

/// A token in a list.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ListedToken {
    /// The token and its uses.
    pub token: TokenUse,
    /// Its state.
    pub state: TokenState,
    /// Whether it delivers a profile, and until when.
    pub answer: LinkAnswer,
    /// Its latest email.
    pub email: Option<LinkEmail>,
    /// The network from which it works.
    pub network: LinkNetwork,
}

impl TokenQuery {
    /// The default page size.
    pub const LIMIT: usize = 100;

    /// The default of `scan_limit`. No use is counted during a scan, which takes about 1 ms.
    pub const SCAN_LIMIT: usize = 1_024;

    /// Returns `true` unless the token is of another user or batch.
    fn may_match(&self, token: PackedToken<'_>) -> bool {
        self.batch.is_none_or(|batch| token.id().nonce.batch() == batch)
            && self.user.as_ref().is_none_or(|user| token.is_of(user))
    }
}

impl Default for TokenQuery {
    fn default() -> Self {
        Self {
            user: None,
            kind: None,
            state: StateFilter::default(),
            batch: None,
            after: None,
            limit: Self::LIMIT,
            scan_limit: Self::SCAN_LIMIT,
        }
    }
}

impl State {
    /// Lists the known tokens that match `query` at `now`, or at the log's time if that is later,
    /// without those issued before this ledger began.
    #[must_use]
    pub fn tokens(&self, query: &TokenQuery, now: UnixSeconds) -> TokenPage {
        let expires_at = match query.state {
            StateFilter::All => UnixSeconds::new(0),
            StateFilter::Live | StateFilter::Only(_) => now.max(self.log_time()),
        };
        let start = Cursor { expires_at, token: LAST_TOKEN };
        let after = query.after.map_or(start, |after| after.max(start));
        let shows_doctor = query.user.is_some() || query.batch.is_some();
        let mut page = TokenPage::default();
        let tokens = self.known_tokens().after(after.expires_at, after.token);
        for (scanned, packed) in tokens.enumerate() {
            if scanned == query.scan_limit || page.tokens.len() == query.limit {
                return page;
            }
            page.next = Some(Cursor { expires_at: packed.expires_at(), token: packed.id() });
            if !query.may_match(packed) {
                continue;
            }
            let listed = self.listed(packed.unpack(), now);
            let record = &listed.token.record;
            if self.born_at() <= record.issued_at
                && (shows_doctor || !record.user.is_doctor())
                && query.kind.is_none_or(|kind| record.kind == kind)
                && query.state.admits(&listed)
            {
                page.tokens.push(listed);
            }
        }
        TokenPage { next: None, ..page }
    }

    /// Returns all that a list says about `token` at `now`.
    #[must_use]
    pub fn listed(&self, token: TokenUse, now: UnixSeconds) -> ListedToken {
        ListedToken {
            state: self.state_of(&token),
            answer: self.answer(&token, now),
            email: self.emails().of_link(&token.record).cloned(),
            network: self.link_network(&token),
            token,
        }
    }

    /// Returns whether `token` is revoked, or how much of it is used.
    #[must_use]
    pub fn state_of(&self, token: &TokenUse) -> TokenState {
        let details = self.link_details(token.record.token);
        if self.is_revoked(&token.record) || self.renews_revoked_device(token, details) {
            TokenState::Revoked
        } else if token.uses_left() == Some(0) {
            TokenState::UsedUp
        } else if token.used > 0 {
            TokenState::InUse
        } else {
            TokenState::Unused
        }
    }
}

impl TokenState {
    /// Returns `true` if the token has uses left and is not revoked. It may still be refused.
    #[must_use]
    pub const fn has_uses(self) -> bool {
        matches!(self, Self::Unused | Self::InUse)
    }

    /// All states.
    pub const ALL: [Self; 4] = [Self::Unused, Self::InUse, Self::UsedUp, Self::Revoked];

    /// Returns its word in the API and on the command line.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unused => "unused",
            Self::InUse => "in-use",
            Self::UsedUp => "used-up",
            Self::Revoked => "revoked",
        }
    }
}

impl StateFilter {
    /// All filters.
    pub const ALL: [Self; 6] = [
        Self::Live,
        Self::Only(TokenState::Unused),
        Self::Only(TokenState::InUse),
        Self::Only(TokenState::UsedUp),
        Self::Only(TokenState::Revoked),
        Self::All,
    ];

    /// Returns its word: that of its state, `live` or `all`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Only(state) => state.as_str(),
            Self::All => "all",
        }
    }

    fn admits(self, listed: &ListedToken) -> bool {
        match self {
            Self::Live => listed.answer.refusal.is_none(),
            Self::Only(wanted) => listed.state == wanted,
            Self::All => true,
        }
    }
}

/// Reads the word for a filter.
impl FromStr for StateFilter {
    type Err = StateFilterError;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|filter| filter.as_str() == word).ok_or(StateFilterError)
    }
}

/// The error for a word that is not a filter by state.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected live, unused, in-use, used-up, revoked or all")]
pub struct StateFilterError;

/// Writes `SECONDS.KEYID.NONCE`.
impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { expires_at, token: TokenId { key_id, nonce } } = self;
        write!(f, "{}.{key_id}.{nonce}", expires_at.get())
    }
}

impl FromStr for Cursor {
    type Err = CursorError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (seconds, token) = text.split_once('.').ok_or(CursorError)?;
        let (key_id, nonce) = token.split_once('.').ok_or(CursorError)?;
        let token = TokenId {
            key_id: key_id.parse::<KeyId>().map_err(|_| CursorError)?,
            nonce: nonce.parse::<Nonce>().map_err(|_| CursorError)?,
        };
        let is_number =
            seconds.len() <= SECONDS_LEN_MAX && seconds.bytes().all(|digit| digit.is_ascii_digit());
        let expires_at = seconds.parse().ok().filter(|_| is_number).ok_or(CursorError)?;
        Ok(Self { expires_at: UnixSeconds::new(expires_at), token })
    }
}

impl Serialize for Cursor {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Cursor {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use jeton_core::token::UseLimit;

    use super::*;
    use crate::{Command, Entry, Note, RequestId, Revocation, Spend, TokenRecord};

    const BORN: u64 = 1_000_000;

    fn record(number: u8, uses: u32) -> TokenRecord {
        let nonce = Nonce::new(Batch([number % 2; 4]), [number; 12]);
        TokenRecord {
            token: TokenId { key_id: KeyId([1; 4]), nonce },
            kind: if number < 5 { ProfileKind::UserLocked } else { ProfileKind::ServerLocked },
            user: UserName::new(format!("user{}", number % 3)).unwrap(),
            issued_at: UnixSeconds::new(BORN),
            // Pairs with the same expiry: the order must not depend on it alone.
            expires_at: UnixSeconds::new(BORN + 1_000 - u64::from(number / 2)),
            uses: NonZeroU32::new(uses).map_or(UseLimit::Unlimited, UseLimit::Limited),
        }
    }

    fn apply(state: &mut State, command: Command) {
        state.apply(&Entry { timestamp: UnixSeconds::new(BORN + 1), commands: vec![command] });
    }

    fn spend(state: &mut State, record: &TokenRecord, request: u8) {
        let UseLimit::Limited(max) = record.uses else { panic!("not counted") };
        let TokenRecord { token, kind, user, issued_at, expires_at, .. } = record.clone();
        let request_id = RequestId([request; 16]);
        let spend = Spend { token, max, kind, user, issued_at, expires_at, request_id };
        apply(state, Command::Spend(spend));
    }

    /// Ten recorded tokens: 1 in use, 2 used up, 3 revoked, the others unused.
    fn ten() -> State {
        let mut state = State::new(UnixSeconds::new(BORN));
        for number in 0..10 {
            let record = record(number, u32::from(number));
            apply(&mut state, Command::Record { record, note: Note::default() });
        }
        spend(&mut state, &record(5, 5), 1);
        spend(&mut state, &record(1, 1), 2);
        spend(&mut state, &record(2, 2), 3);
        spend(&mut state, &record(2, 2), 4);
        let nonce = record(3, 3).token.nonce;
        apply(&mut state, Command::Revoke(Revocation::Token { nonce, expires_at: None }));
        state
    }

    fn numbers(page: &TokenPage) -> Vec<u8> {
        page.tokens.iter().map(|listed| listed.token.record.token.nonce.0[15]).collect()
    }

    fn list(state: &State, query: &TokenQuery) -> Vec<u8> {
        numbers(&state.tokens(query, UnixSeconds::new(BORN + 2)))
    }

    #[test]
    fn each_filter_lists_the_tokens_in_its_states() {
        let state = ten();
        for (word, expected) in [
            ("live", vec![8, 9, 6, 7, 4, 5, 0]),
            ("unused", vec![8, 9, 6, 7, 4, 0]),
            ("in-use", vec![5]),
            ("used-up", vec![2, 1]),
            ("revoked", vec![3]),
            ("all", vec![8, 9, 6, 7, 4, 5, 2, 3, 0, 1]),
        ] {
            let query = TokenQuery { state: word.parse().unwrap(), ..TokenQuery::default() };
            assert_eq!(list(&state, &query), expected, "{word}");
        }
        assert_eq!("Live".parse::<StateFilter>(), Err(StateFilterError));
    }

    #[test]
    fn every_word_parses_and_is_in_the_error_message() {
        for state in TokenState::ALL {
            let json = format!("\"{}\"", state.as_str());
            assert_eq!(serde_json::to_string(&state).unwrap(), json);
            assert_eq!(serde_json::from_str::<TokenState>(&json).unwrap(), state);
        }
        for filter in StateFilter::ALL {
            assert_eq!(filter.as_str().parse(), Ok(filter));
            assert!(StateFilterError.to_string().contains(filter.as_str()));
        }
    }

    #[test]
    fn combined_filters_narrow_the_list() {
        let state = ten();
        let all = TokenQuery { state: StateFilter::All, ..TokenQuery::default() };
        let user = Some(UserName::new("user0").unwrap());
        let query = TokenQuery { user, ..all };
        assert_eq!(list(&state, &query), [9, 6, 3, 0]);
        let query = TokenQuery { batch: Some(Batch([1; 4])), ..query };
        assert_eq!(list(&state, &query), [9, 3]);
        let query = TokenQuery { kind: Some(ProfileKind::ServerLocked), ..query };
        assert_eq!(list(&state, &query), [9]);
    }

    #[test]
    fn joined_pages_equal_the_whole_list() {
        let state = ten();
        for limit in 1..=11 {
            let mut query = TokenQuery { state: StateFilter::All, limit, ..TokenQuery::default() };
            let mut joined = Vec::new();
            loop {
                let page = state.tokens(&query, UnixSeconds::new(BORN));
                assert!(page.tokens.len() <= limit);
                joined.extend(numbers(&page));
                let Some(next) = page.next else { break };
                query.after = Some(next.to_string().parse().unwrap());
            }
            assert_eq!(joined, [8, 9, 6, 7, 4, 5, 2, 3, 0, 1], "limit {limit}");
        }
    }

    /// Returns a ledger with `count` recorded tokens, one in a hundred for alice.
    fn many(count: u32) -> State {
        let mut state = State::new(UnixSeconds::new(BORN));
        let commands = (0..count).map(|number| {
            let scattered = number.wrapping_mul(0x9e37_79b9).to_be_bytes();
            let mut random = [0; 12];
            random[8..].copy_from_slice(&scattered);
            let record = TokenRecord {
                token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([7; 4]), random) },
                user: UserName::new(if number % 100 == 0 { "alice" } else { "bob" }).unwrap(),
                expires_at: UnixSeconds::new(BORN + 1_000 + u64::from(scattered[0])),
                ..record(1, 1)
            };
            Command::Record { record, note: Note::default() }
        });
        let commands = commands.collect();
        state.apply(&Entry { timestamp: UnixSeconds::new(BORN + 1), commands });
        state
    }

    /// Returns the number of tokens on all pages, and the number of pages.
    fn counted(state: &State, query: TokenQuery) -> (usize, usize) {
        let (mut query, mut tokens, mut pages) = (query, 0, 0);
        loop {
            let page = state.tokens(&query, UnixSeconds::new(BORN));
            (tokens, pages) = (tokens + page.tokens.len(), pages + 1);
            let Some(next) = page.next else { return (tokens, pages) };
            query.after = Some(next);
        }
    }

    #[test]
    fn a_page_looks_only_at_its_own_tokens() {
        let state = many(10_000);
        let query = TokenQuery { scan_limit: 100, limit: 100, ..TokenQuery::default() };
        assert_eq!(counted(&state, query), (10_000, 100));
    }

    #[test]
    fn all_pages_of_a_filtered_list_look_at_each_token_once() {
        let state = many(10_000);
        let all = TokenQuery { scan_limit: 500, limit: 500, ..TokenQuery::default() };
        let user = |name| TokenQuery { user: Some(UserName::new(name).unwrap()), ..all.clone() };
        let in_state = |state| TokenQuery { state: StateFilter::Only(state), ..all.clone() };
        let batch = |byte| TokenQuery { batch: Some(Batch([byte; 4])), ..all.clone() };
        let kind = |kind| TokenQuery { kind: Some(kind), ..all.clone() };
        for (query, expected) in [
            (user("alice"), 100),
            (user("bob"), 9_900),
            (user("carol"), 0),
            (in_state(TokenState::Unused), 10_000),
            (in_state(TokenState::UsedUp), 0),
            (batch(7), 10_000),
            (batch(8), 0),
            (kind(ProfileKind::UserLocked), 10_000),
            (kind(ProfileKind::Autologin), 0),
        ] {
            assert_eq!(counted(&state, query.clone()), (expected, 20), "{query:?}");
        }
    }

    #[test]
    fn lists_expired_tokens_only_among_all_and_none_that_is_older_than_the_ledger() {
        let mut state = ten();
        let all = TokenQuery { state: StateFilter::All, ..TokenQuery::default() };
        let now = UnixSeconds::new(BORN + 1_000 - 2);
        let is_expired = |it: &&ListedToken| it.answer.refusal == Some(crate::LinkRefusal::Expired);
        assert_eq!(state.tokens(&all, now).tokens.iter().filter(is_expired).count(), 6);
        for filter in [StateFilter::Live, StateFilter::Only(TokenState::Unused)] {
            let query = TokenQuery { state: filter, ..TokenQuery::default() };
            assert_eq!(numbers(&state.tokens(&query, now)), [0]);
        }
        let old = TokenRecord { issued_at: UnixSeconds::new(BORN - 1), ..record(20, 1) };
        apply(&mut state, Command::Record { record: old, note: Note::default() });
        assert_eq!(list(&state, &all).len(), 10);
    }

    #[test]
    fn refuses_other_spellings_of_a_cursor() {
        let good = "7.00000001.AAAAAAAAAAAAAAAAAAAAAA";
        assert_eq!(good.parse::<Cursor>().unwrap().to_string(), good);
        for bad in ["", "7", "7.00000001", "+7.00000001.AAAAAAAAAAAAAAAAAAAAAA", "7.1.A"] {
            assert_eq!(bad.parse::<Cursor>(), Err(CursorError), "{bad}");
        }
    }
}
