//! Keeps the file of `crl-verify` current: with jeton's CRL, and with the latest CRL of each other
//! CA. [`plan_crl_file`] decides the content, and this file decides when to write it.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{io, thread};

use jeton_api::json::connections::CrlGap;
use jeton_api::json::enforcement::{AdoptionRequest, DesiredState, ServerFacts};
use jeton_core::failure::{Failure, NEWER};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_core::problem::Problem;
use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::server::{ServerFault, ServerFaultKind};
use jeton_redeem::ca::crl_choice::Shortfall;
use jeton_redeem::ca::{CaError, CertificateChain};

use super::control_loop::{EnforcementSettings, EnforcementTarget};
use super::crl_readers::{CrlModeWatch, CrlReaders};
use super::paths::{self, damaged_path, kept_path};
use super::shared_file::{ATTEMPTS, FileReading, ReplaceError, STABLE_AFTER, SharedFile};
use super::{crl_access, root_files};
use crate::enforce::crl_file::{CrlFileState, CrlInputs, CrlPlan, KEPT_HEADER, plan_crl_file};
use crate::people::connections::note_gap;

/// After how many seconds without a change an incomplete file counts as abandoned. A program that
/// appends in pieces does not hold the file open in between.
const ABANDONED_AFTER_S: u64 = 4;

/// How long a file that has all revocations may lack the latest CRL before that is a fault. Another
/// jeton process, which has more permissions, has this long to write it.
const UNWRITTEN_MAX: Duration = Duration::from_secs(10);

/// After how many seconds the files are read again although nothing has changed.
const REREAD_AFTER_S: u64 = 60;

/// How long an alarm lasts, in seconds.
const ALARM_S: u64 = 3_600;

/// Writes one CRL file, and beside it a copy of its CRLs that no installer overwrites.
#[derive(Debug)]
pub struct CrlWriter {
    file: SharedFile,
    settings: EnforcementSettings,
    /// The files as they were before the last update.
    watch: FileWatch,
    mode_watch: CrlModeWatch,
    /// Whether the last update has to be repeated, even if no file changes.
    must_retry: bool,
    /// The last update, if it found nothing to do.
    completed: Option<CompletedUpdate>,
    /// The content of the copy, in case the copy is deleted together with the file.
    kept: Vec<u8>,
    /// What other programs wrote to replaced files, until the file has it.
    late_writes: Vec<Vec<u8>>,
    unwritten_since: Option<Instant>,
    /// The last event that needs attention, and its time.
    alarm: Option<(CrlAlarm, UnixSeconds)>,
    crls_to_adopt: Vec<String>,
    revoked_suffixes: BTreeSet<u32>,
    /// The date of jeton's CRL after the last update.
    written_date: Option<UnixSeconds>,
    restorations: u64,
    /// Since when the file may have lacked revocations, until it has them again.
    gap_from: Option<UnixSeconds>,
}

#[derive(Debug)]
struct CompletedUpdate {
    offered: Option<String>,
    at: UnixSeconds,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum CrlAlarm {
    /// A CRL with this date in the future was replaced.
    FutureCrl(UnixSeconds),
    /// A damaged CRL was removed.
    Repaired,
}

/// How an attempt to write the file ended.
enum WriteOutcome {
    Done,
    /// Another program has changed the file, so the attempt has to start again.
    Outdated,
}

impl EnforcementTarget for CrlWriter {
    fn name(&self) -> String {
        self.path().display().to_string()
    }

    fn configure(&mut self, settings: &EnforcementSettings) {
        if self.settings != *settings {
            self.settings.clone_from(settings);
            self.mode_watch = CrlModeWatch::default();
            self.watch = FileWatch::default();
        }
    }

    fn has_work_left(&self) -> bool {
        self.must_retry || !self.crls_to_adopt.is_empty()
    }

    fn restore(&mut self, now: UnixSeconds) {
        self.mode_watch.keep_readable(&self.settings.servers, self.file.path());
        if self.must_retry || self.has_input_changed() {
            // The next update with a node's CRL reports what is wrong.
            let _ = self.update(None, now);
        }
    }

    fn apply(&mut self, desired: &DesiredState, now: UnixSeconds) -> ServerFacts {
        let fault = self.write_desired(desired, now).err();
        ServerFacts { fault, ..ServerFacts::default() }.with_alarm(self.alarm(now))
    }

    fn lost_revocations(&self, now: UnixSeconds) -> Option<AdoptionRequest> {
        AdoptionRequest::unless_empty(self.crls_to_adopt(), None, now)
    }
}

impl CrlWriter {
    pub fn new(path: PathBuf) -> Self {
        Self {
            file: SharedFile::new(path),
            settings: EnforcementSettings::default(),
            watch: FileWatch::default(),
            mode_watch: CrlModeWatch::default(),
            must_retry: false,
            completed: None,
            kept: Vec::new(),
            late_writes: Vec::new(),
            unwritten_since: None,
            alarm: None,
            crls_to_adopt: Vec::new(),
            revoked_suffixes: BTreeSet::new(),
            written_date: None,
            restorations: 0,
            gap_from: None,
        }
    }

    pub(super) fn path(&self) -> &Path {
        self.file.path()
    }

    /// Returns the CRLs that an issuer has to see before it can sign one that replaces them.
    pub(super) fn crls_to_adopt(&self) -> &[String] {
        &self.crls_to_adopt
    }

    /// Returns the first four bytes of each serial number in jeton's CRL. The common name of a
    /// device ends with them.
    pub(super) const fn revoked_suffixes(&self) -> &BTreeSet<u32> {
        &self.revoked_suffixes
    }

    /// Returns how often another program has changed the file so that it had to be restored.
    pub(super) const fn restorations(&self) -> u64 {
        self.restorations
    }

    pub(super) fn alarm(&self, now: UnixSeconds) -> Option<Problem> {
        let (alarm, raised_at) = self.alarm?;
        if now >= raised_at.plus(ALARM_S) {
            return None;
        }

        let path = self.path().display();
        Some(match alarm {
            CrlAlarm::FutureCrl(date) => Problem::fault(format!(
                "{path} had a CRL dated {date}, which locked clients out, and jeton replaced it"
            ))
            .with_remedy(
                "check the clocks of this machine and of the machine that serves the links",
            ),
            CrlAlarm::Repaired if !damaged_path(self.path()).exists() => return None,
            CrlAlarm::Repaired => Problem::fault(format!(
                "another program left a damaged CRL in {path}, and jeton restored the previous CRL"
            ))
            .with_remedy(format!(
                "install the PKI's current CRL with `jeton crl install`, and then delete {}",
                damaged_path(self.path()).display()
            )),
        })
    }

    /// Writes the CRL of `desired`.
    pub(super) fn write_desired(
        &mut self,
        desired: &DesiredState,
        now: UnixSeconds,
    ) -> Result<(), ServerFault> {
        self.mode_watch.keep_readable(&self.settings.servers, self.file.path());
        let Some(offered) = &desired.crl else {
            let why = desired.crl_error.as_deref().unwrap_or_default();
            let cause = format!("cannot write {} for the VPN server: {why}", self.path().display());
            let remedy =
                "start jeton on a machine that has `profiles.ca_key`, and see `jeton status`";
            return Err(ServerFault::new(ServerFaultKind::Passing, &cause, remedy));
        };
        self.update(Some(offered), now)
    }

    /// Gives the file the best of the CRLs that are in it, in the copy, and `offered`. Fails unless
    /// a server that reads the file then refuses every certificate that they revoke.
    fn update(&mut self, offered: Option<&str>, now: UnixSeconds) -> Result<(), ServerFault> {
        let Some(ca_cert) = self.settings.ca_cert.clone() else {
            let cause = "the certificate of the CA that signs the CRL is not named";
            let remedy = "copy `profiles.ca_cert` from the machine that serves the links, and run \
                          `jeton enforce --ca-cert FILE`";
            return Err(ServerFault::new(ServerFaultKind::Finding, cause, remedy));
        };
        if !self.has_input_changed() && self.is_up_to_date(offered, now) {
            return Ok(());
        }
        Ok(self.update_with_pause(&ca_cert, offered, now, &mut || thread::sleep(STABLE_AFTER))?)
    }

    fn has_input_changed(&mut self) -> bool {
        let late_writes = self.file.take_late_writes();
        if !late_writes.is_empty() {
            self.late_writes = late_writes;
            self.watch = FileWatch::default();
        }
        self.watch.has_changed()
    }

    fn is_up_to_date(&self, offered: Option<&str>, now: UnixSeconds) -> bool {
        let Some(last) = &self.completed else { return false };
        (last.at..last.at.plus(REREAD_AFTER_S)).contains(&now)
            && (offered.is_none() || offered == last.offered.as_deref())
    }

    /// Updates the file once it has not changed during a `pause`.
    fn update_with_pause(
        &mut self,
        ca_cert: &Path,
        offered: Option<&str>,
        now: UnixSeconds,
        pause: &mut dyn FnMut(),
    ) -> Result<(), Failure> {
        let path = self.path().to_owned();
        let _lock = root_files::lock(&path);
        self.completed = None;
        self.must_retry = false;
        self.crls_to_adopt.clear();

        for _ in 0..ATTEMPTS {
            self.watch = FileWatch::new([&path, &kept_path(&path), ca_cert]);
            let reading = self.read()?;
            let readers = CrlReaders::find(&self.settings.servers, &path);
            let plan = plan_crl_file(&CrlInputs {
                file: reading.metadata.is_some().then_some(&reading.bytes),
                kept: &self.kept,
                late_writes: &self.late_writes,
                offered,
                ca: &CertificateChain::read(ca_cert)?,
                server_cas: readers.trusted_cas().as_deref(),
                now,
            });
            self.crls_to_adopt.clone_from(&plan.to_adopt);
            if plan.has_gap && plan.file.is_some() && self.gap_from.is_none() {
                self.gap_from = Some(self.last_known_complete(now));
            }

            match self.write(&plan, &reading, &readers, now, pause) {
                Ok(WriteOutcome::Outdated) => continue,
                Ok(WriteOutcome::Done) => {
                    if offered.is_some() {
                        self.unwritten_since = None;
                    }
                    self.note_written(&plan, now);
                }
                Err(failure) => {
                    self.must_retry = true;
                    let since = self.unwritten_since.get_or_insert_with(Instant::now);
                    if !plan.is_file_enough || since.elapsed() > UNWRITTEN_MAX {
                        return Err(failure);
                    }
                }
            }

            let serials = plan.written.iter().flat_map(|crl| crl.serials.keys());
            let suffixes = serials.filter_map(|serial| serial.0.first_chunk().copied());
            self.revoked_suffixes = suffixes.map(u32::from_be_bytes).collect();

            // A file that was just written is read once more: another program may have followed.
            let is_done = !self.must_retry && plan.file.is_none() && plan.to_adopt.is_empty();
            check_shortfall(plan, &path)?;
            if is_done {
                self.completed =
                    Some(CompletedUpdate { offered: offered.map(str::to_owned), at: now });
            }
            return Ok(());
        }

        let cause = format!("another program keeps changing {}", path.display());
        Err(Failure::say(cause, "let that program write the file only when the PKI's CRL changes"))
    }

    /// Reads the copy into `self.kept`, and returns the file.
    fn read(&mut self) -> Result<FileReading, Failure> {
        // A file in place of the link would miss all later CRLs of the PKI. And root must not write
        // wherever a link leads.
        if self.path().is_symlink() {
            return Err(CaError::LinkedCrl(self.path().to_owned()).into());
        }

        let copy = kept_path(self.path());
        let kept = root_files::read(&copy)?;
        NewerFormat::check(KEPT_HEADER, &kept)
            .map_err(|error| Failure::say(format!("{}: {error}", copy.display()), NEWER))?;
        if !kept.is_empty() {
            self.kept = kept;
        }

        self.file.read().map_err(|error| root_files::failure("read", self.path(), &error))
    }

    /// Writes the copy, and then the file.
    fn write(
        &mut self,
        plan: &CrlPlan,
        reading: &FileReading,
        readers: &CrlReaders,
        now: UnixSeconds,
        pause: &mut dyn FnMut(),
    ) -> Result<WriteOutcome, Failure> {
        let path = self.path().to_owned();
        check_state(plan.state, reading, &path, now)?;
        self.write_copy(&plan.kept).map_err(|error| root_files::failure("write", &path, &error))?;

        let Some(content) = &plan.file else { return Ok(WriteOutcome::Done) };
        self.file.readers = readers.accounts();
        self.file.is_mounted_elsewhere = readers.have_file_mounted();

        match self.replace_file(plan.state, reading, content, pause) {
            Ok(()) => Ok(WriteOutcome::Done),
            Err(ReplaceError::Changed) => Ok(WriteOutcome::Outdated),
            Err(ReplaceError::OpenForWriting(pid)) => Err(Failure::say(
                format!("process {pid} has {} open for writing", path.display()),
                "let that process finish, or stop it; jeton then adds its CRL",
            )),
            Err(ReplaceError::Unreadable) => Err(crl_access::unwritable(&path)),
            Err(ReplaceError::Io(error)) => Err(root_files::failure("write", &path, &error)),
        }
    }

    fn write_copy(&mut self, content: &[u8]) -> io::Result<()> {
        let copy = kept_path(self.path());
        let is_unchanged = content == self.kept && copy.exists();
        let is_needless = content == KEPT_HEADER.as_bytes() && self.kept.is_empty();
        if is_unchanged || is_needless {
            return Ok(());
        }

        if paths::is_in_cache(&copy) {
            root_files::create_directories(&copy)?;
        }
        durable::replace(&copy, 0o644, content)?;
        self.kept = content.to_vec();
        Ok(())
    }

    fn replace_file(
        &mut self,
        state: CrlFileState,
        reading: &FileReading,
        content: &[u8],
        pause: &mut dyn FnMut(),
    ) -> Result<(), ReplaceError> {
        self.file.check_no_writer(reading)?;
        if state == CrlFileState::Damaged {
            // The file may contain a private key.
            durable::replace(&damaged_path(self.path()), 0o600, &reading.bytes)?;
        }
        self.file.replace(reading, content, pause)
    }

    /// Returns until when the file certainly had the revocations that it lacks now. It may have been
    /// written several times while jeton was stopped, so at the start only jeton's copy shows that.
    fn last_known_complete(&self, now: UnixSeconds) -> UnixSeconds {
        let is_watching = self.written_date.is_some();
        let file = if is_watching { self.path().to_owned() } else { kept_path(self.path()) };
        FileStamp::new(&file).changed_at().unwrap_or(now)
    }

    fn note_written(&mut self, plan: &CrlPlan, now: UnixSeconds) {
        self.late_writes.clear();
        if let Some(from) = self.gap_from.take() {
            // The write may have waited, so `now` is too early.
            note_gap(self.path(), CrlGap { from: from.get(), until: SystemClock.now().get() });
        }

        let date = plan.written.as_ref().map(|crl| crl.date);
        if plan.file.is_some() && date == self.written_date {
            self.restorations += 1;
        }
        self.written_date = date;

        if let Some(date) = plan.replaced_future {
            self.alarm = Some((CrlAlarm::FutureCrl(date), now));
        } else if plan.state == CrlFileState::Damaged {
            self.alarm = Some((CrlAlarm::Repaired, now));
        }
    }
}

/// Fails if a file in this `state` must stay as it is, for now or for good.
fn check_state(
    state: CrlFileState,
    reading: &FileReading,
    path: &Path,
    now: UnixSeconds,
) -> Result<(), Failure> {
    let is_recent = reading
        .metadata
        .as_ref()
        .is_some_and(|file| file.mtime().abs_diff(now.get().cast_signed()) < ABANDONED_AFTER_S);

    match state {
        CrlFileState::Irreparable => Err(Failure::say(
            format!("{} is damaged or has no CRL, and jeton cannot restore it", path.display()),
            "put the PKI's CRL there with `jeton crl install`",
        )),
        CrlFileState::Damaged if is_recent => Err(Failure::say(
            format!("{} is incomplete, so another program may still be writing it", path.display()),
            "wait a few seconds; if that program has died, jeton then repairs the file",
        )),
        CrlFileState::Damaged | CrlFileState::Intact => Ok(()),
    }
}

/// Fails if a server may admit a revoked device although the file at `path` follows `plan`.
fn check_shortfall(plan: CrlPlan, path: &Path) -> Result<(), Failure> {
    let path = path.display();
    let wait = "`jeton enforce` gets a CRL that resolves this within seconds; if it lasts, see \
                `jeton status`";

    match (plan.shortfall, plan.rejected) {
        (None, None) => Ok(()),
        (Some(Shortfall::LocksOut(date)), _) => Err(Failure::say(
            format!("jeton's CRL in {path} is dated {date}, so the server refuses all its devices"),
            "check the clocks of the VPN server's machine and of the machine that serves the links",
        )),
        (_, Some(error)) => Err(error.into()),
        (Some(Shortfall::Early(date)), None) => Err(CaError::FutureCrl(date).into()),
        (Some(Shortfall::Diverged), None) => Err(Failure::say(
            format!("jeton's CRL is missing a revocation in {path}, so it is not written"),
            wait,
        )),
        (Some(Shortfall::Shadowed), None) => Err(Failure::say(
            format!("a running server may prefer a previous CRL in {path}, whose date is later"),
            wait,
        )),
    }
}

#[cfg(test)]
mod tests;
