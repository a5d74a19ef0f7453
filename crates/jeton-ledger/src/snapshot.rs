//! Encodes a state and decodes it. Pure.
//!
//! ```text
//! snapshot = "jeton snapshot 1\n" | section*          the last section is End
//! section  = tag u8 | length u64 | crc32 u32 | body   little-endian; the crc is over tag, length, body
//! tag      = 4 Version: postcard of the state version, first; missing if that is 1
//!            1 Parts: postcard of everything else but the tokens, once
//!            5 Horizon: postcard of the horizon, from state version 2 on
//!            6 Rules: postcard of the download rules, from state version 2 on
//!            9 AccessState: postcard of state/access_state.rs, from state version 4 on; missing if it is empty
//!           10 Registry: postcard of state/registry.rs, from state version 5 on
//!           11 Nodes: postcard of state/nodes.rs, from state version 6 on
//!           12 Owners: postcard of state/owners.rs, from state version 7 on
//!           13 Emails: postcard of state/emails.rs, from state version 7 on
//!           14 Successions: postcard of state/successions.rs, from state version 8 on
//!           15 LinkFacts: postcard of state/link_facts.rs, from state version 8 on
//!           16 UserFacts: postcard of a list of state/user_facts.rs by user, from state version 8 on
//!           17 Staff: postcard of state/staff_memory.rs, from state version 9 on
//!           18 UnknownNetworks: postcard of a list of links, from state version 9 on
//!           19 UnsentLinks: postcard of state/unsent_links.rs, from state version 9 on
//!            7 Downloads: postcard of a list of downloads with certificates, from state version 3 on
//!            8 Table: tokens with their uses, see state/token_table/mod.rs, from state version 3 on
//!            2 Tokens: postcard of a list of the same, before that
//!            3 End: postcard of the number of tokens, and of downloads from state version 3 on
//! ```
//!
//! Equal states have equal bytes, so the SHA-256 of a snapshot identifies a state. Every section
//! has a checksum and the end holds the number of tokens, so a damaged or truncated snapshot is
//! refused as a whole.

use std::convert::Infallible;
use std::sync::Arc;

use jeton_core::text::format_version::NewerFormat;
use postcard::ser_flavors::Flavor;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use super::size::Size;
use super::state::Parts;
use super::state::token_table::TokenTable;
use super::{AccessState, DownloadRecord, State, StateVersion, TokenUse, UnknownStateVersion};

const MAGIC: &[u8] = b"jeton snapshot 1\n";
const TAG_PARTS: u8 = 1;
const TAG_TOKENS: u8 = 2;
const TAG_END: u8 = 3;
const TAG_VERSION: u8 = 4;
const TAG_HORIZON: u8 = 5;
const TAG_RULES: u8 = 6;
const TAG_DOWNLOADS: u8 = 7;
const TAG_TABLE: u8 = 8;
const TAG_ACCESS: u8 = 9;
const TAG_REGISTRY: u8 = 10;
const TAG_NODES: u8 = 11;
const TAG_OWNERS: u8 = 12;
const TAG_EMAILS: u8 = 13;
const TAG_SUCCESSIONS: u8 = 14;
const TAG_LINK_FACTS: u8 = 15;
const TAG_USER_FACTS: u8 = 16;
const TAG_STAFF: u8 = 17;
const TAG_UNKNOWN_NETWORKS: u8 = 18;
const TAG_UNSENT_LINKS: u8 = 19;
const HEAD_LEN: usize = 13;

/// The bytes of a long section that are in memory at once. Tests have short sections.
const PAGE_LEN: Size = Size { shipped: 64 * 1024, in_tests: 256 };

/// How many downloads a section has.
const DOWNLOADS_MAX: usize = 1_000;

/// Returns the given number of next bytes, or fewer at the end of the input.
pub(super) type NextBytes<'a> = &'a mut dyn FnMut(usize) -> Vec<u8>;

/// Why bytes are not a snapshot.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum SnapshotError {
    /// They do not begin with the magic.
    #[error("not a snapshot")]
    Magic,
    /// They have a newer format.
    #[error("the format is unknown")]
    Newer(#[from] NewerFormat),
    /// They have a newer state version.
    #[error(transparent)]
    Version(#[from] UnknownStateVersion),
    /// A section is truncated, damaged or out of order.
    #[error("the section at byte {offset} is damaged: {what}")]
    Damaged {
        /// Where the section begins, in bytes.
        offset: usize,
        /// What is wrong with it.
        what: &'static str,
    },
}

/// Encodes `state`.
#[must_use]
pub fn encode(state: &State) -> Vec<u8> {
    let mut bytes = Vec::new();
    write(state.clone(), |part| bytes.extend_from_slice(part));
    bytes
}

/// Passes the bytes of `state` to `sink`, part by part, and drops each part once it is written. As
/// long as a clone of a state exists, a change of the original must copy what it changes.
pub(super) fn write(state: State, mut sink: impl FnMut(&[u8])) {
    let version = state.version();
    let (parts, tokens, downloads) = state.into_parts();
    sink(MAGIC);
    if version < StateVersion::CERTIFICATES {
        write_parts(parts, &mut sink);
        return write_lists(&tokens, sink);
    }
    let counts = (tokens.len() as u64, downloads.iter().count() as u64);
    let records = tokens.into_records();
    write_parts(parts, &mut sink);
    let mut rest = downloads.iter().peekable();
    while rest.peek().is_some() {
        let part: Vec<_> = rest.by_ref().take(DOWNLOADS_MAX).collect();
        sink(&section(TAG_DOWNLOADS, &part));
    }
    records.write(|part| {
        sink(&head_of(TAG_TABLE, part));
        sink(part);
    });
    sink(&section(TAG_END, &counts));
}

/// Writes the sections before the downloads.
fn write_parts(parts: Parts, sink: &mut dyn FnMut(&[u8])) {
    if parts.version > StateVersion::FIRST {
        sink(&section(TAG_VERSION, &parts.version));
    }
    write_long_section(TAG_PARTS, &parts, sink);
    if parts.version >= StateVersion::TIME_HORIZON {
        sink(&section(TAG_HORIZON, &parts.horizon));
    }
    if parts.version >= StateVersion::DOWNLOAD_RULES {
        sink(&section(TAG_RULES, &*parts.download_rules));
    }
    if parts.access != AccessState::default() {
        sink(&section(TAG_ACCESS, &parts.access));
    }
    if parts.version >= StateVersion::REGISTRY {
        write_long_section(TAG_REGISTRY, &parts.registry, sink);
    }
    if parts.version >= StateVersion::NODES {
        sink(&section(TAG_NODES, &*parts.nodes));
    }
    if parts.version >= StateVersion::OWNERS {
        write_long_section(TAG_OWNERS, &parts.owners, sink);
    }
    if parts.version >= StateVersion::EMAILS {
        write_long_section(TAG_EMAILS, &parts.emails, sink);
    }
    if parts.version >= StateVersion::FACTS {
        write_long_section(TAG_SUCCESSIONS, &parts.successions, sink);
        write_long_section(TAG_LINK_FACTS, &parts.link_facts, sink);
        write_long_section(TAG_USER_FACTS, &parts.user_facts, sink);
    }
    if parts.version >= StateVersion::STAFF {
        write_long_section(TAG_STAFF, &parts.staff, sink);
        write_long_section(TAG_UNKNOWN_NETWORKS, &parts.unknown_networks, sink);
        write_long_section(TAG_UNSENT_LINKS, &parts.unsent_links, sink);
    }
    drop(parts);
}

/// Writes the tokens and the end as the first versions did: in lists by the last byte of the nonce,
/// each sorted by key and nonce.
fn write_lists(tokens: &TokenTable, mut sink: impl FnMut(&[u8])) {
    let ids = tokens.iter().map(|token| token.record.token);
    let mut ids: Vec<_> = ids.map(|id| (id.nonce.0.last().copied(), id)).collect();
    ids.sort_unstable();
    for list in ids.chunk_by(|(one, _), (other, _)| one == other) {
        let list = list.iter().filter_map(|(_, id)| tokens.get(*id));
        sink(&section(TAG_TOKENS, &list.collect::<Vec<_>>()));
    }
    sink(&section(TAG_END, &(ids.len() as u64)));
}

/// Decodes a state. Its version may be higher than [`StateVersion::NEWEST`], which the caller must
/// check before it applies anything.
///
/// # Errors
///
/// [`SnapshotError`] for bytes that [`encode`] cannot have written.
pub fn decode(mut bytes: &[u8]) -> Result<State, SnapshotError> {
    read(&mut |len| next_bytes(&mut bytes, len))
}

/// Decodes a state section by section, as [`decode`] does. The sections of the token table become
/// its chunks, without a copy.
pub(super) fn read(input: NextBytes<'_>) -> Result<State, SnapshotError> {
    let mut reader = Reader::new(input)?;
    let version = match reader.next_tag() {
        Some(TAG_VERSION) => reader.section(TAG_VERSION)?,
        Some(_) | None => StateVersion::FIRST,
    };
    reader.state(version).map_err(|damaged| match version.check(StateVersion::NEWEST) {
        // A newer version may have sections that this one does not know.
        Err(unknown) => unknown.into(),
        Ok(()) => damaged,
    })
}

/// Returns `true` if `bytes` are a whole snapshot with the right checksums. Unlike [`decode`], this
/// copies only one section at a time.
#[must_use]
pub fn is_intact(mut bytes: &[u8]) -> bool {
    let input = &mut |len| next_bytes(&mut bytes, len);
    let Ok(mut reader) = Reader::new(input) else { return false };
    while let Some(tag) = reader.next_tag()
        && reader.body(tag).is_ok()
    {
        if tag == TAG_END {
            return reader.next_tag().is_none();
        }
    }
    false
}

/// Takes the first `len` bytes, or all if there are fewer.
fn next_bytes(bytes: &mut &[u8], len: usize) -> Vec<u8> {
    bytes.split_off(..len.min(bytes.len())).unwrap_or_default().to_vec()
}

/// Returns the SHA-256 of the snapshot of `state`, without holding the snapshot in memory.
#[must_use]
pub fn state_hash(state: &State) -> [u8; 32] {
    let mut hasher = Sha256::new();
    write(state.clone(), |part| hasher.update(part));
    hasher.finalize().into()
}

fn section(tag: u8, value: &impl Serialize) -> Vec<u8> {
    #[expect(clippy::expect_used, reason = "writing to a growing vector cannot fail")]
    let mut bytes = postcard::to_vec(value).expect("states always encode");
    bytes.splice(..0, head_of(tag, &bytes));
    bytes
}

/// Passes a section to `sink` without holding it in memory: under load, the verdicts have many
/// megabytes. If it is longer than a page, it is encoded twice, because its length and checksum come
/// first.
fn write_long_section(tag: u8, value: &impl Serialize, sink: &mut dyn FnMut(&[u8])) {
    let encode = |sink: &mut dyn FnMut(&[u8])| {
        let pages = Pages { page: Vec::with_capacity(PAGE_LEN.get()), sink };
        let written = postcard::serialize_with_flavor(value, pages);
        #[expect(clippy::expect_used, reason = "the sink cannot fail")]
        written.expect("states always encode")
    };
    let (mut length, mut body) = (0, crc32fast::Hasher::new());
    let last = encode(&mut |page| {
        length += page.len();
        body.update(page);
    });
    body.update(&last);
    sink(&head(tag, length + last.len(), |checksum| checksum.combine(&body)));
    if length > 0 {
        encode(sink);
    }
    sink(&last);
}

/// Passes what postcard writes to `sink` in pages, except for the last page, which it returns.
struct Pages<'a> {
    page: Vec<u8>,
    sink: &'a mut dyn FnMut(&[u8]),
}

impl Pages<'_> {
    /// Passes on the page, and starts the next one with `bytes`.
    #[cold]
    fn turn(&mut self, bytes: &[u8]) {
        (self.sink)(&self.page);
        self.page.clear();
        self.page.extend_from_slice(bytes);
    }
}

impl Flavor for Pages<'_> {
    type Output = Vec<u8>;
    type PushError = Infallible;
    type FinalizeError = Infallible;

    fn try_push(&mut self, byte: u8) -> Result<(), Infallible> {
        // Most bytes come this way, and `push` makes the same comparison, so it costs nothing.
        if self.page.len() == self.page.capacity() {
            self.turn(&[byte]);
        } else {
            self.page.push(byte);
        }
        Ok(())
    }

    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), Infallible> {
        if self.page.spare_capacity_mut().len() < bytes.len() {
            self.turn(bytes);
        } else {
            self.page.extend_from_slice(bytes);
        }
        Ok(())
    }

    fn finalize(self) -> Result<Vec<u8>, Infallible> {
        Ok(self.page)
    }
}

/// Returns what a section has before `body`.
fn head_of(tag: u8, body: &[u8]) -> Vec<u8> {
    head(tag, body.len(), |checksum| checksum.update(body))
}

fn head(tag: u8, length: usize, add_body: impl FnOnce(&mut crc32fast::Hasher)) -> Vec<u8> {
    let mut head = [&[tag], &(length as u64).to_le_bytes()[..]].concat();
    let mut checksum = crc32fast::Hasher::new();
    checksum.update(&head);
    add_body(&mut checksum);
    head.extend(checksum.finalize().to_le_bytes());
    head
}

struct Reader<'a> {
    /// Where the next section begins.
    offset: usize,
    /// The head of the next section. Empty after the last section.
    head: Vec<u8>,
    input: NextBytes<'a>,
}

impl<'a> Reader<'a> {
    /// Reads the magic, and the head of the first section.
    fn new(input: NextBytes<'a>) -> Result<Self, SnapshotError> {
        let magic = input(MAGIC.len());
        NewerFormat::check(MAGIC, &magic)?;
        if magic != MAGIC {
            return Err(SnapshotError::Magic);
        }
        Ok(Self { offset: MAGIC.len(), head: input(HEAD_LEN), input })
    }

    /// Reads all sections after the version.
    fn state(&mut self, version: StateVersion) -> Result<State, SnapshotError> {
        let mut parts: Parts = self.section(TAG_PARTS)?;
        parts.version = version;
        if version >= StateVersion::TIME_HORIZON {
            parts.horizon = self.section(TAG_HORIZON)?;
        }
        if version >= StateVersion::DOWNLOAD_RULES {
            parts.download_rules = Arc::new(self.section(TAG_RULES)?);
        }
        if version >= StateVersion::ACCESS_CHANGES && self.next_tag() == Some(TAG_ACCESS) {
            parts.access = self.section(TAG_ACCESS)?;
        }
        if version >= StateVersion::REGISTRY {
            parts.registry = self.section(TAG_REGISTRY)?;
        }
        if version >= StateVersion::NODES {
            parts.nodes = Arc::new(self.section(TAG_NODES)?);
        }
        if version >= StateVersion::OWNERS {
            parts.owners = self.section(TAG_OWNERS)?;
        }
        if version >= StateVersion::EMAILS {
            parts.emails = self.section(TAG_EMAILS)?;
        }
        if version >= StateVersion::FACTS {
            parts.successions = self.section(TAG_SUCCESSIONS)?;
            parts.link_facts = self.section(TAG_LINK_FACTS)?;
            parts.user_facts = self.section(TAG_USER_FACTS)?;
        }
        if version >= StateVersion::STAFF {
            parts.staff = self.section(TAG_STAFF)?;
            parts.unknown_networks = self.section(TAG_UNKNOWN_NETWORKS)?;
            parts.unsent_links = self.section(TAG_UNSENT_LINKS)?;
        }
        let has_downloads = version >= StateVersion::CERTIFICATES;
        let downloads: Vec<DownloadRecord> =
            if has_downloads { self.lists(TAG_DOWNLOADS)? } else { Vec::new() };
        let tokens = self.tokens()?;
        let lengths = (tokens.len() as u64, downloads.len() as u64);
        let end = if has_downloads { self.section(TAG_END)? } else { (self.section(TAG_END)?, 0) };
        if end != lengths || !self.head.is_empty() {
            return Err(self.damaged("it does not match the sections before it"));
        }
        Ok(State::from_parts(parts, tokens, downloads.into_iter().collect()))
    }

    fn tokens(&mut self) -> Result<TokenTable, SnapshotError> {
        let mut parts = Vec::new();
        while self.next_tag() == Some(TAG_TABLE) {
            parts.push(self.body(TAG_TABLE)?);
        }
        if parts.is_empty() {
            return Ok(self.lists::<TokenUse>(TAG_TOKENS)?.into_iter().collect());
        }
        TokenTable::read(parts).ok_or_else(|| self.damaged("the tokens before it do not decode"))
    }

    /// Reads the lists in all sections with `tag` that follow.
    fn lists<T: DeserializeOwned>(&mut self, tag: u8) -> Result<Vec<T>, SnapshotError> {
        let mut all = Vec::new();
        while self.next_tag() == Some(tag) {
            all.extend(self.section::<Vec<T>>(tag)?);
        }
        Ok(all)
    }

    fn next_tag(&self) -> Option<u8> {
        self.head.first().copied()
    }

    fn section<T: DeserializeOwned>(&mut self, expected: u8) -> Result<T, SnapshotError> {
        let undecodable = self.damaged("it does not decode");
        postcard::from_bytes_exact(&self.body(expected)?).map_err(|_| undecodable)
    }

    /// Reads the next section.
    fn body(&mut self, expected: u8) -> Result<Vec<u8>, SnapshotError> {
        let truncated = self.damaged("it is truncated");
        let Some(&[tag, length @ .., _, _, _, _]) = self.head.first_chunk::<HEAD_LEN>() else {
            return Err(truncated);
        };
        if tag != expected {
            return Err(self.damaged("another section belongs here"));
        }
        let length = usize::try_from(u64::from_le_bytes(length)).unwrap_or(usize::MAX);
        let body = (self.input)(length);
        if body.len() != length {
            return Err(truncated);
        }
        if head_of(tag, &body) != self.head {
            return Err(self.damaged("its checksum does not match"));
        }
        self.offset += HEAD_LEN + length;
        self.head = (self.input)(HEAD_LEN);
        Ok(body)
    }

    const fn damaged(&self, what: &'static str) -> SnapshotError {
        SnapshotError::Damaged { offset: self.offset, what }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// postcard writes numbers byte by byte, and texts as a whole.
    #[test]
    fn a_long_section_is_written_in_pages() {
        fn check(value: &impl Serialize) {
            let mut parts = Vec::new();
            write_long_section(TAG_PARTS, value, &mut |part| parts.push(part.to_vec()));
            assert_eq!(parts.concat(), section(TAG_PARTS, value));
            assert!(parts.iter().all(|part| part.len() < 2 * PAGE_LEN.get()));
        }
        check(&vec![u64::MAX; PAGE_LEN.get()]);
        check(&vec!["some text"; PAGE_LEN.get()]);
    }
}
