//! The index of certificates: one for each download that got its own. An authority has to know what
//! it issued. Pure.
//!
//! The same entry of the log spends the use and adds the download, so no certificate is missing
//! here. A download leaves the index 400 days after its certificate has expired.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest as _, Sha256};

use super::shared_map::SharedMap;
use crate::{CursorError, DownloadRule, DownloadRules, NodeId};

/// Identifies a download: the token, and which of its uses it is, from 1.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct DownloadId {
    /// The token.
    pub token: TokenId,
    /// The number of the use.
    pub number: u32,
}

impl DownloadId {
    /// Returns the serial number of the certificate: 126 bits that follow from the id, so that a
    /// download has one certificate, however often an authority is asked for it. It is a positive
    /// number (RFC 5280, section 4.1.2.2).
    #[must_use]
    pub fn serial(&self) -> [u8; 16] {
        if self.is_recovered() {
            return self.token.nonce.0;
        }
        let mut hasher = Sha256::new_with_prefix(b"jeton certificate v1");
        hasher.update(self.token.key_id.0);
        hasher.update(self.token.nonce.0);
        hasher.update(self.number.to_be_bytes());
        let digest = <[u8; 32]>::from(hasher.finalize());
        let bits = digest.first_chunk().copied().map_or(0, u128::from_be_bytes);
        (bits >> 2 | 1 << 126).to_be_bytes()
    }

    /// Returns the name of `user` with the start of the serial number: `alice.4f3c2a10`.
    pub fn common_name(&self, user: &UserName) -> String {
        let [a, b, c, d, ..] = self.serial();
        format!("{}.{:08x}", user.as_str(), u32::from_be_bytes([a, b, c, d]))
    }
}

/// The SHA-256 of a public key, in DER (`SubjectPublicKeyInfo`).
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PublicKeyHash(pub [u8; 32]);

impl PublicKeyHash {
    /// Returns the hash of a public key.
    #[must_use]
    pub fn of(public_key: &[u8]) -> Self {
        Self(Sha256::digest(public_key).into())
    }
}

/// What the ledger stores of a download that got a certificate.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct DownloadRecord {
    /// The token and the number of the use.
    pub id: DownloadId,
    /// The kind of its profile.
    pub kind: ProfileKind,
    /// The user of its profile.
    pub user: UserName,
    /// When it was made, by the clock of the node.
    pub made_at: UnixSeconds,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
    /// The public key of the certificate.
    pub public_key: PublicKeyHash,
    /// The node that delivered it.
    pub made_by: NodeId,
    /// When it was ended, if it was: the certificate is revoked.
    pub ended_at: Option<UnixSeconds>,
}

impl DownloadRecord {
    /// Returns the common name of the certificate, if each needs its own: `alice.4f3c2a10`, with
    /// the start of the serial number. An OpenVPN server that does not allow duplicates disconnects
    /// a client when another one connects with its common name.
    #[must_use]
    pub fn common_name(&self) -> String {
        self.id.common_name(&self.user)
    }
}

/// All downloads with certificates that have not expired long ago. A clone is cheap.
#[derive(Clone, Debug, Default)]
pub struct DownloadIndex {
    pub(super) records: SharedMap<DownloadId, DownloadRecord>,
    /// By the expiry of their certificates. Derived from `records`.
    list: SharedMap<DownloadCursor>,
    /// Those of the list that were ended.
    ended: SharedMap<DownloadCursor>,
    /// By the [`name_hash`] of their users. Derived from `records`.
    by_user: SharedMap<(u32, DownloadId)>,
}

/// Returns the FNV-1a hash of a name, which takes less memory in an index than the name.
fn name_hash(user: &UserName) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    user.as_str().bytes().fold(0x811c_9dc5, step)
}

/// A position in the list of downloads, which is sorted by the expiry of the certificates, the
/// latest first. It stays valid when downloads are added or removed.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct DownloadCursor {
    not_after: UnixSeconds,
    id: DownloadId,
}

/// Which downloads to list. The default is the first [`DownloadQuery::LIMIT`] of those whose
/// certificates are valid.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DownloadQuery {
    /// Only those of this user.
    pub user: Option<UserName>,
    /// Only those of the token with this nonce.
    pub token: Option<Nonce>,
    /// Only those of this batch.
    pub batch: Option<Batch>,
    /// Also those that were ended.
    pub with_ended: bool,
    /// Only those whose certificates expire at this second or before.
    pub expires_until: Option<UnixSeconds>,
    /// Only those after this one in the list.
    pub after: Option<DownloadCursor>,
    /// At most this many.
    pub limit: usize,
    /// At most this many downloads are looked at. So a page may have fewer than `limit`, or none,
    /// and still be followed by another.
    pub scan_limit: usize,
}

/// One page of the list of downloads.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct DownloadPage {
    /// The downloads, sorted by the expiry of their certificates, the latest first.
    pub downloads: Vec<DownloadRecord>,
    /// Where the next page starts, if there are downloads that were not looked at.
    pub next: Option<DownloadCursor>,
}

impl DownloadQuery {
    /// The default page size.
    pub const LIMIT: usize = 100;

    /// The default of `scan_limit`.
    pub const SCAN_LIMIT: usize = 1_024;

    fn matches(&self, record: &DownloadRecord) -> bool {
        let nonce = record.id.token.nonce;
        let shows_doctor = self.user.is_some() || self.token.is_some() || self.batch.is_some();
        (shows_doctor || !record.user.is_doctor())
            && self.user.as_ref().is_none_or(|user| record.user == *user)
            && self.token.is_none_or(|token| nonce == token)
            && self.batch.is_none_or(|batch| nonce.batch() == batch)
            && (self.with_ended || record.ended_at.is_none())
    }
}

impl Default for DownloadQuery {
    fn default() -> Self {
        Self {
            user: None,
            token: None,
            batch: None,
            with_ended: false,
            expires_until: None,
            after: None,
            limit: Self::LIMIT,
            scan_limit: Self::SCAN_LIMIT,
        }
    }
}

impl DownloadIndex {
    /// Returns a download.
    #[must_use]
    pub fn get(&self, id: DownloadId) -> Option<&DownloadRecord> {
        self.records.get(&id)
    }

    /// Returns all downloads, in an order that is the same for equal indexes.
    pub fn iter(&self) -> impl Iterator<Item = &DownloadRecord> {
        self.records.iter().map(|(_, record)| record)
    }

    /// Returns the downloads of `user`, in the order of [`Self::iter`]. Looks at no others, unless
    /// their users have the same hash.
    pub fn of_user(&self, user: &UserName) -> impl Iterator<Item = &DownloadRecord> {
        let hash = name_hash(user);
        let token = TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) };
        let keys = self.by_user.range_from((hash, DownloadId { token, number: 0 }));
        let ids = keys.map_while(move |((other, id), ())| (*other == hash).then_some(*id));
        ids.filter_map(move |id| self.get(id)).filter(move |record| record.user == *user)
    }

    /// Lists the downloads that match `query` and whose certificates have not expired at `now`.
    #[must_use]
    pub fn page(&self, query: &DownloadQuery, now: UnixSeconds) -> DownloadPage {
        let is_after = |entry: &DownloadCursor| {
            query.expires_until.is_some_and(|until| until < entry.not_after)
                || query.after.is_some_and(|after| after <= *entry)
        };
        let mut page = DownloadPage::default();
        let own = self.list_of_user(query);
        let list = own.as_ref().unwrap_or(&self.list);
        let listed = list.rev_skip_while(is_after).take_while(|entry| now < entry.not_after);
        for (scanned, entry) in listed.enumerate() {
            if scanned == query.scan_limit || page.downloads.len() == query.limit {
                return page;
            }
            page.next = Some(*entry);
            let record = self.get(entry.id).filter(|record| query.matches(record));
            page.downloads.extend(record.cloned());
        }
        DownloadPage { next: None, ..page }
    }

    /// Returns the part of the list that has the user of `query`, if one page may look at all of it.
    fn list_of_user(&self, query: &DownloadQuery) -> Option<SharedMap<DownloadCursor>> {
        let mut own = self.of_user(query.user.as_ref()?).map(DownloadCursor::of);
        let list = own.by_ref().take(query.scan_limit).map(|entry| (entry, ())).collect();
        own.next().is_none().then_some(list)
    }

    /// Returns how many certificates are valid at `now`, expire at `until` or before, and are not
    /// revoked. A million take microseconds.
    #[must_use]
    pub fn count(&self, now: UnixSeconds, until: UnixSeconds) -> usize {
        let expired_at = |at| {
            let is_expired = |entry: &DownloadCursor| entry.not_after <= at;
            self.list.count_while(is_expired).saturating_sub(self.ended.count_while(is_expired))
        };
        expired_at(until).saturating_sub(expired_at(now))
    }

    /// Returns the downloads that are ended. Looks at no others.
    pub fn ended(&self) -> impl Iterator<Item = &DownloadRecord> {
        self.ended.iter().filter_map(|(entry, ())| self.get(entry.id))
    }

    pub(super) fn insert(&mut self, record: DownloadRecord) {
        self.list.insert(DownloadCursor::of(&record), ());
        if record.ended_at.is_some() {
            self.ended.insert(DownloadCursor::of(&record), ());
        }
        self.by_user.insert((name_hash(&record.user), record.id), ());
        self.records.insert(record.id, record);
    }

    /// Removes a download from `records` and `by_user`.
    fn remove_record(&mut self, id: DownloadId) {
        if let Some(record) = self.records.get(&id) {
            self.by_user.remove(&(name_hash(&record.user), id));
        }
        self.records.remove(&id);
    }

    /// Returns the downloads that `rule` names, ended or not.
    pub fn named_by(&self, rule: &DownloadRule) -> impl Iterator<Item = &DownloadRecord> {
        let rules = DownloadRules::from_iter([rule.clone()]);
        let is_named = move |record: &&DownloadRecord| {
            let DownloadId { token, number } = record.id;
            rules.cover(token, number, &record.user, record.made_at)
        };
        let (nonces, user) = match rule {
            DownloadRule::Token(token) | DownloadRule::Download { token, .. } => {
                (Some((*token, *token)), None)
            }
            DownloadRule::Batch(batch) => {
                (Some((Nonce::new(*batch, [0; 12]), Nonce::new(*batch, [0xff; 12]))), None)
            }
            DownloadRule::Key(_) => (Some((Nonce([0; 16]), Nonce([0xff; 16]))), None),
            DownloadRule::User { user, .. } => (None, Some(user)),
        };
        let by_nonce = nonces.into_iter().flat_map(move |(from, to)| self.of_nonces(from, to));
        by_nonce.chain(user.into_iter().flat_map(move |user| self.of_user(user))).filter(is_named)
    }

    /// Ends the downloads that `rule` names, unless they have ended before. Returns the users of all.
    pub(super) fn end(&mut self, rule: &DownloadRule, at: UnixSeconds) -> BTreeSet<UserName> {
        let (mut users, mut ended) = (BTreeSet::new(), Vec::new());
        for record in self.named_by(rule) {
            users.insert(record.user.clone());
            ended.extend(record.ended_at.is_none().then_some(record.id));
        }
        for id in ended {
            if let Some(record) = self.records.get_mut(&id) {
                // The ledger's time may be behind that of the node.
                record.ended_at = Some(at.max(record.made_at));
                self.ended.insert(DownloadCursor::of(record), ());
            }
        }
        users
    }

    /// Returns the downloads of the tokens with nonces from `first` to `last`, under any key. Looks
    /// at no others.
    fn of_nonces(&self, first: Nonce, last: Nonce) -> impl Iterator<Item = &DownloadRecord> {
        let start = |key_id, nonce| DownloadId { token: TokenId { key_id, nonce }, number: 0 };
        let mut next_key = Some(0_u32);
        let keys = std::iter::from_fn(move || {
            let after = start(KeyId(next_key?.to_be_bytes()), Nonce([0; 16]));
            let (found, _) = self.records.range_from(after).next()?;
            let key_id = found.token.key_id;
            next_key = u32::from_be_bytes(key_id.0).checked_add(1);
            Some(key_id)
        });
        keys.flat_map(move |key_id| {
            let records = self.records.range_from(start(key_id, first));
            let is_within =
                move |id: &DownloadId| id.token.key_id == key_id && id.token.nonce <= last;
            records.take_while(move |(id, _)| is_within(id)).map(|(_, record)| record)
        })
    }

    /// Removes the downloads that match. Looks at all downloads.
    pub(super) fn remove_where(&mut self, matches: impl Fn(&DownloadRecord) -> bool) {
        let found = self.iter().filter(|record| matches(record)).map(DownloadCursor::of);
        for entry in found.collect::<Vec<_>>() {
            self.list.remove(&entry);
            self.ended.remove(&entry);
            self.remove_record(entry.id);
        }
    }

    /// Removes the downloads whose certificates expired at a time that `is_past`.
    pub(super) fn forget(&mut self, is_past: impl Fn(UnixSeconds) -> bool) {
        let past = self.list.take_while(|entry| is_past(entry.not_after));
        self.ended.take_while(|entry| is_past(entry.not_after));
        past.iter().for_each(|entry| self.remove_record(entry.id));
    }
}

impl FromIterator<DownloadRecord> for DownloadIndex {
    fn from_iter<I: IntoIterator<Item = DownloadRecord>>(records: I) -> Self {
        let records = records.into_iter().map(|record| (record.id, record));
        let records: SharedMap<_, _> = records.collect();
        let entry = |(_, record): &(_, _)| (DownloadCursor::of(record), ());
        let ended = records.iter().filter(|(_, record)| record.ended_at.is_some());
        let (list, ended) = (records.iter().map(entry).collect(), ended.map(entry).collect());
        let by_user = records.iter().map(|(id, record)| ((name_hash(&record.user), *id), ()));
        let by_user = by_user.collect();
        Self { records, list, ended, by_user }
    }
}

impl DownloadCursor {
    const fn of(record: &DownloadRecord) -> Self {
        Self { not_after: record.not_after, id: record.id }
    }
}

/// Writes `SECONDS.KEYID.NONCE.NUMBER`.
impl fmt::Display for DownloadCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { not_after, id: DownloadId { token: TokenId { key_id, nonce }, number } } = self;
        write!(f, "{}.{key_id}.{nonce}.{number}", not_after.get())
    }
}

impl FromStr for DownloadCursor {
    type Err = CursorError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.split('.');
        let mut next = || parts.next().ok_or(CursorError);
        let (not_after, key_id, nonce, number) = (next()?, next()?, next()?, next()?);
        let token = TokenId {
            key_id: key_id.parse().map_err(|_| CursorError)?,
            nonce: nonce.parse().map_err(|_| CursorError)?,
        };
        let number = number.parse().map_err(|_| CursorError)?;
        let not_after = UnixSeconds::new(not_after.parse().map_err(|_| CursorError)?);
        let cursor = Self { not_after, id: DownloadId { token, number } };
        // A cursor has one spelling.
        if cursor.to_string() == text { Ok(cursor) } else { Err(CursorError) }
    }
}

impl Serialize for DownloadCursor {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for DownloadCursor {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_000);

    /// Download `number`, whose certificate expires `number` seconds later. Every second one is of
    /// bob.
    fn record(number: u32) -> DownloadRecord {
        let nonce = Nonce([u8::try_from(number).unwrap(); 16]);
        let user = if number.is_multiple_of(2) { "bob" } else { "alice" };
        DownloadRecord {
            id: DownloadId { token: TokenId { key_id: KeyId([1; 4]), nonce }, number },
            kind: ProfileKind::UserLocked,
            user: UserName::new(user).unwrap(),
            made_at: NOW,
            not_after: NOW.plus(number.into()),
            public_key: PublicKeyHash::default(),
            made_by: NodeId(1),
            ended_at: None,
        }
    }

    fn numbers(page: &DownloadPage) -> Vec<u32> {
        page.downloads.iter().map(|record| record.id.number).collect()
    }

    #[test]
    fn lists_what_matches_and_the_latest_expiry_first() {
        let mut index: DownloadIndex = (0..10).map(record).collect();
        let list = |index: &DownloadIndex, query| numbers(&index.page(&query, NOW.plus(2)));
        let all = DownloadQuery::default;
        assert_eq!(list(&index, all()), [9, 8, 7, 6, 5, 4, 3]);
        let bob = Some(UserName::new("bob").unwrap());
        assert_eq!(list(&index, DownloadQuery { user: bob, ..all() }), [8, 6, 4]);
        let until = Some(NOW.plus(5));
        assert_eq!(list(&index, DownloadQuery { expires_until: until, ..all() }), [5, 4, 3]);
        let nonce = record(7).id.token.nonce;
        assert_eq!(list(&index, DownloadQuery { token: Some(nonce), ..all() }), [7]);
        let batch = Some(nonce.batch());
        assert_eq!(list(&index, DownloadQuery { batch, ..all() }), [7]);

        index.end(&DownloadRule::Token(nonce), NOW.plus(1));
        index.end(&DownloadRule::Token(nonce), NOW.plus(2));
        assert_eq!(index.get(record(7).id).unwrap().ended_at, Some(NOW.plus(1)));
        assert_eq!(list(&index, all()), [9, 8, 6, 5, 4, 3]);
        assert_eq!(index.ended().map(|record| record.id.number).collect::<Vec<_>>(), [7]);
        assert!(list(&index, DownloadQuery { with_ended: true, ..all() }).contains(&7));

        index.forget(|at| at <= NOW.plus(8));
        assert_eq!(index.iter().map(|record| record.id.number).collect::<Vec<_>>(), [9]);
    }

    #[test]
    fn counts_the_certificates_that_are_neither_expired_nor_revoked() {
        let mut index: DownloadIndex = (0..2_000).map(|number| record(number % 250)).collect();
        let model = |index: &DownloadIndex, now, until| {
            let is_counted = |record: &&DownloadRecord| {
                record.ended_at.is_none() && now < record.not_after && record.not_after <= until
            };
            index.iter().filter(is_counted).count()
        };
        let check = |index: &DownloadIndex| {
            for (from, to) in [(0, 10), (0, 249), (5, 5), (7, 3), (100, u64::MAX), (249, 300)] {
                let (now, until) = (NOW.plus(from), NOW.plus(to));
                assert_eq!(index.count(now, until), model(index, now, until), "{from} {to}");
            }
        };
        check(&index);
        index.end(&DownloadRule::Token(record(7).id.token.nonce), NOW);
        let bob = UserName::new("bob").unwrap();
        index.end(&DownloadRule::User { user: bob, made_until: NOW }, NOW);
        assert_eq!(index.count(NOW, NOW.plus(10)), 4, "1, 3, 5 and 9");
        check(&index);
        check(&index.iter().cloned().collect());
        index.forget(|at| at <= NOW.plus(4));
        index.insert(DownloadRecord { ended_at: Some(NOW), ..record(251) });
        check(&index);
    }

    #[test]
    fn a_rule_ends_what_it_covers_under_any_key() {
        let records = (0..240).map(|number: u32| {
            let [.., byte] = number.to_be_bytes();
            let mut one = record(number);
            one.id.token.key_id = KeyId([[0; 4], [7, 0, 0, 0xff], [0xff; 4]][number as usize % 3]);
            one.id.token.nonce = Nonce::new(Batch([byte / 60; 4]), [byte / 9; 12]);
            one
        });
        let records: Vec<_> = records.collect();
        let token = records[100].id.token;
        for (rule, count) in [
            (DownloadRule::Token(token.nonce), 9),
            (DownloadRule::Download { token: token.nonce, number: 100 }, 1),
            (DownloadRule::Batch(Batch([3; 4])), 60),
            (DownloadRule::Key(KeyId([0xff; 4])), 80),
            (DownloadRule::User { user: UserName::new("bob").unwrap(), made_until: NOW }, 120),
        ] {
            let mut index: DownloadIndex = records.iter().cloned().collect();
            index.end(&rule, NOW);
            let rules = DownloadRules::from_iter([rule.clone()]);
            for DownloadRecord { id, user, made_at, ended_at, .. } in index.iter() {
                let is_covered = rules.cover(id.token, id.number, user, *made_at);
                assert_eq!(ended_at.is_some(), is_covered, "{rule:?} {id:?}");
            }
            assert_eq!(
                index.iter().filter(|one| one.ended_at.is_some()).count(),
                count,
                "{rule:?}"
            );
        }
    }

    #[test]
    fn finds_the_downloads_of_a_user_after_each_kind_of_change() {
        // These two names have the same hash.
        let users = ["costarring", "liquid", "bob"].map(|name| UserName::new(name).unwrap());
        assert_eq!(name_hash(&users[0]), name_hash(&users[1]));
        let check = |index: &DownloadIndex| {
            for user in &users {
                assert!(index.of_user(user).eq(index.iter().filter(|one| one.user == *user)));
            }
            assert_eq!(index.by_user.len(), index.records.len());
        };
        let of = |number: u32| DownloadRecord {
            user: users[number as usize % 3].clone(),
            ..record(number)
        };

        let mut index: DownloadIndex = (0..100).map(of).collect();
        check(&index);
        (100..250).map(of).for_each(|record| index.insert(record));
        check(&index);
        index.forget(|at| at <= NOW.plus(20));
        index.remove_where(|record| record.id.number.is_multiple_of(7));
        check(&index);
    }

    #[test]
    fn one_page_has_the_few_downloads_of_a_user_among_many() {
        let carol = UserName::new("carol").unwrap();
        let own = [1, 2].map(|number| DownloadRecord { user: carol.clone(), ..record(number) });
        let index: DownloadIndex = (3..100).map(record).chain(own).collect();
        let page = |scan_limit| {
            let user = Some(carol.clone());
            index.page(&DownloadQuery { user, scan_limit, ..DownloadQuery::default() }, NOW)
        };
        assert_eq!((numbers(&page(2)), page(2).next), (vec![2, 1], None));
        assert_eq!((numbers(&page(1)), page(1).next.is_some()), (vec![], true));
    }

    #[test]
    fn pages_continue_where_the_one_before_ended() {
        let index: DownloadIndex = (1..10).map(record).collect();
        let (mut found, mut after) = (Vec::new(), None);
        loop {
            let query =
                DownloadQuery { after, limit: 2, scan_limit: 3, ..DownloadQuery::default() };
            let page = index.page(&query, NOW);
            assert!(page.downloads.len() <= 2);
            found.extend(numbers(&page));
            let Some(next) = page.next else { break };
            assert_eq!(next.to_string().parse(), Ok(next));
            after = Some(next);
        }
        assert_eq!(found, [9, 8, 7, 6, 5, 4, 3, 2, 1]);
        let token = Some(Nonce([0xff; 16]));
        let none = DownloadQuery { token, scan_limit: 3, ..DownloadQuery::default() };
        assert_eq!(index.page(&none, NOW).next.unwrap().id.number, 7, "three are enough");
        for text in ["", "1", "1.01010101.AQEBAQEBAQEBAQEBAQEBAQ", "x.y.z.1"] {
            assert_eq!(text.parse::<DownloadCursor>(), Err(CursorError), "{text}");
        }
    }

    #[test]
    fn serial_numbers_are_positive_and_follow_from_the_id() {
        let serials: Vec<_> = (0..200).map(|number| record(number).id.serial()).collect();
        assert_eq!(serials.first(), Some(&record(0).id.serial()));
        assert!(serials.iter().all(|serial| (0x40..0x80).contains(&serial[0])));
        let distinct: BTreeSet<_> = serials.iter().collect();
        assert_eq!(distinct.len(), serials.len());
        // Each part of the id counts.
        let DownloadId { token: TokenId { key_id, nonce }, number } = record(0).id;
        for other in [
            DownloadId { token: TokenId { key_id: KeyId([2; 4]), nonce }, number },
            DownloadId { token: TokenId { key_id, nonce: Nonce([2; 16]) }, number },
            DownloadId { token: TokenId { key_id, nonce }, number: 2 },
        ] {
            assert_ne!(other.serial(), record(0).id.serial(), "{other:?}");
        }
    }
}
