//! The lock of each job, and the result of its last run.
//!
//! These files are on a file system in memory, so a full disk does not affect them, and a boot removes
//! them. Their names begin with a hash of the configuration's path, because a machine can have several.
//!
//! ```text
//! /run/jeton-jobs/, or /dev/shm/jeton-jobs-UID/ for another user than root
//!     SITE.JOB.lock     held during a run
//!     SITE.JOB.last     JSON of LastRun; the service reads it
//!     SITE.JOB.memory   whatever the job wants to know in its next run
//! ```

use std::fs::{self, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::text::hex;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::UnixSeconds;
use rustix::process::geteuid;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::Job;

/// The runs of the jobs of one configuration.
#[derive(Clone, Debug)]
pub struct JobRuns {
    site: String,
}

/// The last run of a job since the boot.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct LastRun {
    pub at: UnixSeconds,
    /// The time of this run, or of an earlier one if this one has failed.
    pub succeeded_at: Option<UnixSeconds>,
    pub failure: Option<JobFailure>,
}

/// The error and the hint with which a run has ended.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct JobFailure {
    #[serde(deserialize_with = "plain")]
    pub reason: String,
    #[serde(deserialize_with = "plain")]
    pub hint: String,
}

/// A run that is under way. No other run of its job starts before this is dropped.
#[derive(Debug)]
pub struct JobRun {
    /// The path of its files, without their endings.
    stem: PathBuf,
    _lock: File,
}

impl JobRuns {
    /// Returns the runs for the configuration that `path` stands for.
    pub fn of(path: &Path) -> Self {
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        Self { site: hex::lower(Sha256::digest(path.as_os_str().as_bytes()).split_at(8).0) }
    }

    /// Waits until no other run of `job` is under way, and begins one.
    pub fn begin(&self, job: Job) -> Result<JobRun, Failure> {
        let user = geteuid().as_raw();
        let (dir, stem) = (directory(user), self.stem(job, user));
        let lock = create_own(&dir, user).and_then(|()| {
            let path = durable::with_suffix(&stem, ".lock");
            let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
            file.lock().map(|()| file)
        });
        Ok(JobRun { _lock: lock.map_err(unusable(&dir))?, stem })
    }

    /// Returns the latest run of `job` by root or by this user.
    pub fn last(&self, job: Job) -> Option<LastRun> {
        let users = [0, geteuid().as_raw()].into_iter();
        let users = users.filter(|user| is_own(&directory(*user), *user));
        let runs = users.filter_map(|user| read::<LastRun>(&self.stem(job, user), ".last"));
        runs.max_by_key(|run| run.at)
    }

    fn stem(&self, job: Job, user: u32) -> PathBuf {
        directory(user).join(format!("{}.{}", self.site, job.name()))
    }
}

impl JobRun {
    /// Returns what the last run has remembered. After a boot, that is the default.
    pub fn recall<T: Default + DeserializeOwned>(&self) -> T {
        read(&self.stem, ".memory").unwrap_or_default()
    }

    /// Stores `memory` for the next run.
    pub fn remember(&self, memory: &impl Serialize) -> Result<(), Failure> {
        self.write(".memory", 0o600, memory)
    }

    /// Notes the `result` of this run for the service, and returns it.
    pub fn finish<T>(self, result: Result<T, Failure>, now: UnixSeconds) -> Result<T, Failure> {
        let failure = result.as_ref().err().map(|failure| JobFailure {
            reason: failure.reason().to_owned(),
            hint: failure.hint().to_owned(),
        });
        let succeeded_at = match result {
            Ok(_) => Some(now),
            Err(_) => read::<LastRun>(&self.stem, ".last").and_then(|run| run.succeeded_at),
        };
        let noted = self.write(".last", 0o644, &LastRun { at: now, succeeded_at, failure });
        result.and_then(|value| noted.map(|()| value))
    }

    fn write(&self, ending: &str, mode: u32, value: &impl Serialize) -> Result<(), Failure> {
        let path = durable::with_suffix(&self.stem, ending);
        let json = serde_json::to_vec(value).map_err(|error| Failure::bug(&error))?;
        durable::replace(&path, mode, &json).map_err(unusable(&path))
    }
}

fn directory(user: u32) -> PathBuf {
    match user {
        0 => "/run/jeton-jobs".into(),
        _ => format!("/dev/shm/jeton-jobs-{user}").into(),
    }
}

fn create_own(dir: &Path, user: u32) -> io::Result<()> {
    match fs::create_dir(dir) {
        // The service must be able to read root's files, whatever the umask is.
        Ok(()) => fs::set_permissions(dir, Permissions::from_mode(0o755)),
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        Err(_) if is_own(dir, user) => Ok(()),
        Err(_) => Err(io::Error::other("another user can change it")),
    }
}

/// Returns `true` if only `user` can change `dir`. Anybody could have created it in `/dev/shm`.
fn is_own(dir: &Path, user: u32) -> bool {
    dir.symlink_metadata().is_ok_and(|it| it.is_dir() && it.uid() == user && it.mode() & 0o022 == 0)
}

/// Reads a file of a job. One that is damaged, or from another version of jeton, counts as missing.
fn read<T: DeserializeOwned>(stem: &Path, ending: &str) -> Option<T> {
    let json = input::regular(&durable::with_suffix(stem, ending), input::LIST_MAX).ok()?;
    serde_json::from_slice(&json).ok()
}

fn unusable(path: &Path) -> impl Fn(io::Error) -> Failure {
    let hint = "jobs keep their notes there; in a container, that place must be writable";
    Failure::cannot("use", path, hint)
}
