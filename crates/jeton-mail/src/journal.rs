//! The journal of a run: who has been given which link, and whether its mail was taken.
//!
//! It has the claims of each token, but no signature, so it holds no link. Ed25519 is deterministic:
//! the same key signs the same claims to the same token again.
//!
//! The first line is `jeton mail journal 1`. Each further line is one `JournalLine` in JSON. A `link`
//! is on the disk before its mail is first tried. Any other line may be lost with the power, which at
//! worst repeats a mail. A last line without its end was torn, and is dropped.

use std::collections::{HashMap, HashSet};
use std::fs::{File, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::num::NonZeroU32;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::text::format_version::NewerFormat;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{
    Batch, Claims, IpNetwork, KeyId, Lifetime, Nonce, ProfileKind, Purpose, Token, UnixSeconds,
    UseLimit, UserName,
};
use jeton_ledger::EmailOutcome;
use jeton_mint::{Minted, Minter};
use rustix::fs::OFlags;
use rustix::process::geteuid;
use serde::{Deserialize, Serialize};
use thiserror::Error;

const HEAD: &str = "jeton mail journal 1\n";

/// The most bytes of a journal. A mail takes some 300.
const LEN_MAX: usize = 256 << 20;

/// The place of a mail in a table. It stays the same if lines are added, corrected or sorted.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Addressee {
    user: UserName,
    /// In lower case.
    email: String,
    /// How many earlier lines have the same user and address.
    repeat: u32,
}

/// A token without its signature.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct UnsignedLink {
    pub(super) key_id: KeyId,
    pub(super) id: Nonce,
    pub(super) profile_type: ProfileKind,
    issued_at: UnixSeconds,
    lifetime: Lifetime,
    /// `None` if the uses are not limited.
    uses: Option<NonZeroU32>,
    network: Option<IpNetwork>,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum JournalLine {
    /// This link is about to be mailed. It replaces an earlier link.
    Link(Addressee, UnsignedLink),
    /// The server has taken the mail.
    Sent(Addressee),
    /// The link has certainly not been mailed, and is given up.
    Dropped(Addressee),
    /// Every mail of the table has been sent.
    Done,
}

/// A link that an earlier run has emailed, or may have.
#[derive(Clone, Debug)]
pub struct JournaledLink {
    pub addressee: Addressee,
    pub to: MailAddress,
    pub outcome: EmailOutcome,
    link: UnsignedLink,
}

/// The journal, locked against other runs. Its file is created with its first line.
#[derive(Default)]
pub struct Journal {
    /// `None` if nothing is to be kept.
    path: Option<PathBuf>,
    file: Option<File>,
    /// The length of the file's whole lines, until this run first writes. Opening changes nothing.
    whole_len: Option<u64>,
    /// For each mail that was given up, the number of its latest failure among all `failures`.
    failed: HashMap<Addressee, usize>,
    failures: usize,
    /// Each link, and whether it was sent.
    links: HashMap<Addressee, (UnsignedLink, bool)>,
    /// The batch of a run that is not done, and when its last link expires.
    open_batch: Option<(Batch, UnixSeconds)>,
    /// The start of the ledger, which refuses all earlier links.
    born_at: UnixSeconds,
    /// The mails whose links are forgotten for that reason.
    refused: HashSet<Addressee>,
}

#[derive(Debug, Error)]
enum JournalError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("another run is using it")]
    Locked,
    #[error("it is not a plain file that only this user can change")]
    Foreign,
    #[error("it is not an email journal")]
    OtherFile,
    #[error("line {0} is damaged")]
    Damaged(usize),
    #[error("cannot read it")]
    Newer(#[from] NewerFormat),
}

impl Addressee {
    pub(super) fn new(user: &UserName, address: &MailAddress) -> Self {
        Self { user: user.clone(), email: address.mailbox(), repeat: 0 }
    }

    /// Returns the place of each row of a table.
    pub fn of_rows<'a>(
        rows: impl IntoIterator<Item = (&'a UserName, &'a MailAddress)>,
    ) -> Vec<Self> {
        let mut repeats = HashMap::new();
        let place = |(user, address)| {
            let first = Self::new(user, address);
            let repeat = *repeats.entry(first.clone()).and_modify(|n| *n += 1).or_insert(0);
            Self { repeat, ..first }
        };
        rows.into_iter().map(place).collect()
    }

    pub const fn user(&self) -> &UserName {
        &self.user
    }
}

impl JournaledLink {
    pub const fn id(&self) -> Nonce {
        self.link.id
    }

    /// Signs the link again. Returns `None` if `minter` has another key than the earlier run.
    pub fn token(&self, minter: &Minter) -> Option<Token> {
        let claims = self.link.claims(self.addressee.user.clone());
        minter.sign(&claims).ok().filter(|token| token.id().key_id == self.link.key_id)
    }
}

impl UnsignedLink {
    fn from_minted(minted: &Minted) -> Self {
        let Claims { nonce, issued_at, lifetime, uses, network, .. } = minted.claims;
        let key_id = minted.token.id().key_id;
        let uses = uses.count().and_then(NonZeroU32::new);
        Self { key_id, id: nonce, profile_type: minted.kind, issued_at, lifetime, uses, network }
    }

    pub(super) fn expires_at(&self) -> UnixSeconds {
        self.issued_at.plus(self.lifetime.seconds().into())
    }

    pub(super) fn claims(&self, user: UserName) -> Claims {
        Claims {
            purpose: Purpose::Profile(self.profile_type),
            nonce: self.id,
            issued_at: self.issued_at,
            lifetime: self.lifetime,
            uses: self.uses.map_or(UseLimit::Unlimited, UseLimit::Limited),
            user,
            network: self.network,
        }
    }
}

impl Journal {
    /// Reads and locks the journal at `path`, if there is one.
    pub fn open(path: &Path) -> Result<Self, Failure> {
        let mut journal = Self { path: Some(path.to_owned()), ..Self::default() };
        match journal.load(path) {
            Err(JournalError::Io(error)) if error.kind() == ErrorKind::NotFound => Ok(journal),
            Err(error) => Err(error.at(path)),
            Ok(()) => Ok(journal),
        }
    }

    fn load(&mut self, path: &Path) -> Result<(), JournalError> {
        let file = locked(path, false)?;
        // The writer of the journal decides which claims are signed.
        let data = file.metadata()?;
        if !data.is_file() || data.uid() != geteuid().as_raw() || data.mode() & 0o022 != 0 {
            return Err(JournalError::Foreign);
        }

        let bytes = input::opened(&file, LEN_MAX)?;
        NewerFormat::check(HEAD, bytes.as_slice())?;
        if !bytes.starts_with(HEAD.as_bytes()) && !HEAD.as_bytes().starts_with(&bytes) {
            return Err(JournalError::OtherFile);
        }

        let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let (bytes, _torn) = bytes.split_at(whole);
        for (line, number) in bytes.split_inclusive(|byte| *byte == b'\n').zip(1..).skip(1) {
            self.apply(serde_json::from_slice(line).map_err(|_| JournalError::Damaged(number))?);
        }
        self.whole_len = Some(u64::try_from(whole).map_err(io::Error::other)?);
        self.file = Some(file);
        Ok(())
    }

    fn apply(&mut self, line: JournalLine) {
        match line {
            JournalLine::Link(addressee, link) => {
                self.open_batch = Some((link.id.batch(), link.expires_at()));
                self.links.insert(addressee, (link, false));
            }
            JournalLine::Sent(addressee) => {
                self.links.entry(addressee).and_modify(|(_, is_sent)| *is_sent = true);
            }
            JournalLine::Dropped(addressee) => {
                self.links.remove(&addressee);
                self.failures += 1;
                self.failed.insert(addressee, self.failures);
            }
            JournalLine::Done => self.open_batch = None,
        }
    }

    /// Returns the batch of the run that this one continues, so that one revocation covers both.
    pub fn batch(&self, now: UnixSeconds) -> Option<Batch> {
        self.open_batch.filter(|(_, expires_at)| now < *expires_at).map(|(batch, _)| batch)
    }

    /// Returns `true` unless an earlier run has sent a link, or may have.
    pub fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Lets this run replace the links that are stale, given their user, ID and whether they were sent.
    pub fn forget(&mut self, is_stale: impl Fn(&UserName, Nonce, bool) -> bool) {
        self.links.retain(|to, (link, is_sent)| !is_stale(&to.user, link.id, *is_sent));
    }

    /// Returns the links that have not expired and are not older than the ledger, sorted by user.
    pub fn unexpired_links(&self, now: UnixSeconds) -> Vec<JournaledLink> {
        let unexpired = (self.links.iter())
            .filter(|(_, (link, _))| self.born_at <= link.issued_at && now < link.expires_at());
        let mut links = Vec::from_iter(unexpired.filter_map(|(addressee, (link, is_sent))| {
            Some(JournaledLink {
                addressee: addressee.clone(),
                to: addressee.email.parse().ok()?,
                outcome: if *is_sent { EmailOutcome::Sent } else { EmailOutcome::Unknown },
                link: link.clone(),
            })
        }));
        links.sort_by(|one, other| one.addressee.cmp(&other.addressee));
        links
    }

    /// Returns `true` if an earlier run has sent the email of `addressee`.
    pub fn is_sent(&self, addressee: &Addressee) -> bool {
        self.find(addressee).is_some_and(|(_, is_sent)| *is_sent)
    }

    /// Returns `true` if an earlier run has tried to email `user` at `address`.
    pub fn has_tried(&self, user: &UserName, address: &MailAddress) -> bool {
        let addressee = Addressee::new(user, address);
        self.links.contains_key(&addressee)
            || self.failed.contains_key(&addressee)
            || self.refused.contains(&addressee)
    }

    /// Lets this run replace the links that a ledger which began at `born_at` refuses, except those
    /// that were sent to a user who `has_device`. Returns how many of the forgotten links were sent.
    pub fn forget_older_than(
        &mut self,
        born_at: UnixSeconds,
        has_device: impl Fn(&UserName) -> bool,
    ) -> usize {
        self.born_at = born_at;
        let forgotten = self.links.extract_if(|to, (link, is_sent)| {
            // A link that had expired by then has lost nothing by the restore.
            link.issued_at < born_at
                && born_at < link.expires_at()
                && !(*is_sent && has_device(&to.user))
        });
        let mut sent = 0;
        for (addressee, (_, is_sent)) in forgotten {
            sent += usize::from(is_sent);
            self.refused.insert(addressee);
        }
        sent
    }

    /// Returns the path, if the file exists.
    pub fn path(&self) -> Option<&Path> {
        if self.file.is_some() { self.path.as_deref() } else { None }
    }

    /// Returns the link of `addressee`, and whether it was sent.
    pub(super) fn find(&self, addressee: &Addressee) -> Option<&(UnsignedLink, bool)> {
        self.links.get(addressee)
    }

    /// Returns a number if the mail to `addressee` has failed before. A later failure has a higher one.
    pub(super) fn last_failure(&self, addressee: &Addressee) -> Option<usize> {
        self.failed.get(addressee).copied()
    }

    /// Returns once it is on the disk that `minted` is the link of `addressee`.
    pub(super) fn link(&mut self, addressee: &Addressee, minted: &Minted) -> Result<(), Failure> {
        self.append(JournalLine::Link(addressee.clone(), UnsignedLink::from_minted(minted)), true)
    }

    pub(super) fn sent(&mut self, addressee: &Addressee) -> Result<(), Failure> {
        self.append(JournalLine::Sent(addressee.clone()), false)
    }

    pub(super) fn dropped(&mut self, addressee: &Addressee) -> Result<(), Failure> {
        self.append(JournalLine::Dropped(addressee.clone()), false)
    }

    /// Ends the batch: lines that are added to the table later get another batch.
    pub(super) fn done(&mut self) -> Result<(), Failure> {
        if self.open_batch.is_some() { self.append(JournalLine::Done, true) } else { Ok(()) }
    }

    fn append(&mut self, line: JournalLine, is_synced: bool) -> Result<(), Failure> {
        if let Some(path) = self.path.clone() {
            self.write(&path, &line, is_synced).map_err(|error| error.at(&path))?;
        }
        self.apply(line);
        Ok(())
    }

    fn write(
        &mut self,
        path: &Path,
        line: &JournalLine,
        is_synced: bool,
    ) -> Result<(), JournalError> {
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                let mut new = locked(path, true)?;
                new.write_all(HEAD.as_bytes())?;
                durable::sync_name(path)?;
                self.file.insert(new)
            }
        };
        if let Some(len) = self.whole_len.take() {
            file.set_len(len)?;
            if len == 0 {
                file.write_all(HEAD.as_bytes())?;
            }
        }

        let json = serde_json::to_string(line).map_err(io::Error::from)?;
        file.write_all((json + "\n").as_bytes())?;
        if is_synced {
            file.sync_data()?;
        }
        Ok(())
    }
}

fn locked(path: &Path, is_new: bool) -> Result<File, JournalError> {
    let mut options = File::options();
    options.read(true).append(true).create_new(is_new).mode(0o600);
    let file = match options.custom_flags(OFlags::NOFOLLOW.bits().cast_signed()).open(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return Err(JournalError::Locked),
        opened => opened?,
    };
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(JournalError::Locked),
        Err(TryLockError::Error(error)) => Err(error.into()),
    }
}

impl JournalError {
    fn at(&self, path: &Path) -> Failure {
        let hint = match self {
            Self::Locked => "wait until that run has ended",
            Self::Io(_) | Self::OtherFile | Self::Newer(_) => {
                "name another file with --journal FILE"
            }
            Self::Foreign => "run this as its owner, or check its content and `chmod 600` it",
            Self::Damaged(_) => {
                "remove that line; one person may then get a second link. If you remove the whole \
                 file, everybody gets a new link"
            }
        };
        let failure = Failure::new(self, hint);
        Failure::say(
            format!("the journal {}: {}", path.display(), failure.reason()),
            failure.hint(),
        )
    }
}
