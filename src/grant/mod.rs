//! Lets the service read what the configuration names, and no other secret.
//!
//! `needs` lists what the service reads, and `secrets` what belongs to the VPN server alone. `plan`
//! chooses an ACL entry or a copy for each need, `closing` finds what must be denied, and `applying`
//! makes the changes. Each change goes through `reach`, so that no other user can redirect it.
//!
//! No directory gets a default ACL that grants access: easy-rsa writes new keys, the server's too,
//! into files that would inherit it. [`Granting`] gives the access again instead.

mod applying;
mod closing;
mod copying;
pub(crate) mod local_pki;
mod needs;
mod plan;
pub(crate) mod reach;
mod removal;
mod secrets;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::future::pending;
use std::mem;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::file_version::FileWatch;
use jeton_core::problem::Problem;
use jeton_net::wake::{FileEvents, POLL, RECHECK};
use jeton_openvpn::findings::Publisher;
use jeton_service::node::config::Config;
use jeton_service::node::journal::Remark;

use self::closing::ClosingSearch;
use self::copying::CopyStore;
use self::needs::{Need, NeededBy};
pub(crate) use self::needs::{named_files, readable_secrets};
use self::plan::GrantPlan;
pub(crate) use self::removal::take_back;
use self::secrets::ServerSecrets;
use crate::host::package;

/// After what time all files are looked at again although no watched path has changed.
const REFRESH: Duration = Duration::from_mins(1);

/// How long to go by events alone, for each watched path. A large PKI has thousands.
const RECHECK_PER_PATH: Duration = Duration::from_millis(10);

/// Lets the service read what `config` names. Returns what changed and what was left out.
pub(crate) fn grant(config: &Config) -> Result<Vec<Remark>, Failure> {
    let user = package::user_of(config)?;
    if user == 0 {
        return Ok(vec![Remark::info("jeton runs as root, who can read everything")]);
    }

    let mut report = applying::apply(config, user)?;
    report.warnings.extend(publisher(config, user).as_mut().and_then(publish));

    let changes = report.changes.iter().map(Remark::info);
    Ok(changes.chain(report.warnings.iter().map(Remark::from)).collect())
}

/// Returns the files of `servers` that a grant may deny to `user`, for a service that does not exist
/// yet. A key that the service turns out to need stays open.
pub(crate) fn files_to_close(servers: &[PathBuf], user: u32) -> Vec<PathBuf> {
    let account = Account::with_groups(user);
    let closings = ClosingSearch::new(&account).run(&ServerSecrets::from_servers(servers));
    closings.paths.union(&closings.socket_dirs).cloned().collect()
}

/// Returns the files outside jeton's own directory that the next grant opens to the service, and those
/// that it closes.
pub(crate) fn files_to_change(config: &Config) -> [Vec<PathBuf>; 2] {
    let Some((_, plan)) = preview(config) else { return Default::default() };
    let own = plan::own_dir(config);
    let closed = &plan.to_close.paths | &plan.to_close.socket_dirs;
    [plan.entries, closed].map(|paths| {
        paths
            .into_iter()
            .filter(|path| own.as_ref().is_none_or(|own| !path.starts_with(own)))
            .collect()
    })
}

/// Returns the service's user and the plan of the next grant, unless that user is root.
fn preview(config: &Config) -> Option<(u32, GrantPlan)> {
    let user = package::user_of(config).ok().filter(|user| *user != 0)?;
    Some((user, GrantPlan::new(config, &Account::with_groups(user)).ok()?))
}

/// A file that the service cannot read.
pub(crate) struct Lack {
    pub(crate) path: PathBuf,
    /// Whether only one user's profile needs the file.
    pub(crate) is_of_user: bool,
    /// Why [`grant`] would leave the file out.
    pub(crate) refusal: Option<String>,
}

impl Lack {
    fn new(need: &Need, refusal: Option<String>) -> Self {
        Self { path: need.path.clone(), is_of_user: need.by == NeededBy::OneProfile, refusal }
    }
}

/// Returns the files that the service cannot read, or has only an outdated copy of.
pub(crate) fn lacks(config: &Config) -> Vec<Lack> {
    let Some((user, plan)) = preview(config) else { return Vec::new() };
    let store = CopyStore::find(config, user);
    let has_copy = |need: &Need| match (&store, plan.reach(need, user)) {
        (Some(store), Ok((_, file))) => store.is_current(&need.path, &file).unwrap_or(false),
        _ => false,
    };

    let missing = plan.to_open.iter().chain(plan.to_copy.iter().filter(|need| !has_copy(need)));
    let refused = plan.refused.iter().map(|(need, why)| Lack::new(need, Some(why.to_string())));
    missing.map(|need| Lack::new(need, None)).chain(refused).collect()
}

/// Returns what tells the service about the VPN servers, unless it runs as root or as this user.
pub(crate) fn publisher_for_node(config: &Config) -> Option<Publisher> {
    let own = rustix::process::geteuid().as_raw();
    publisher(config, package::user_of(config).ok().filter(|user| ![0, own].contains(user))?)
}

fn publisher(config: &Config, user: u32) -> Option<Publisher> {
    let servers = &config.openvpn.config;
    // A member without a named server may run one all the same, and its service sees no process.
    let is_member = config.cluster.listener.is_some() && config.ca_cert().is_some();
    if servers.is_empty() && config.openvpn.pki.is_none() && !is_member {
        return None;
    }
    let written = config.gate_crl.iter().chain(&config.gate_rules);
    Some(
        Publisher::new(config.file.as_ref()?, servers, user)
            .with_pkis(config.pki_places())
            .with_ca(config.ca_cert())
            .with_cache_for(written),
    )
}

/// Returns a warning if publishing fails: the service starts all the same.
fn publish(publisher: &mut Publisher) -> Option<Problem> {
    let error = publisher.refresh().err()?;
    Some(Problem::warning(format!("cannot tell the service about the VPN server: {error}")))
}

/// Blocks until a file or an OpenVPN process may have changed, or until a re-check is due. Returns
/// `true` for a file.
pub(crate) fn wait_for_change(files: &FileEvents, publisher: Option<&mut Publisher>) -> bool {
    let Some(publisher) = publisher else { return files.block(RECHECK, pending::<()>()) };
    let began = Instant::now();
    while !files.block(publisher.time_left().unwrap_or(RECHECK), pending::<()>()) {
        if publisher.have_processes_changed() || began.elapsed() >= RECHECK {
            return false;
        }
    }
    true
}

/// Grants again whenever a file changes, and keeps the published file current.
#[derive(Default)]
pub(crate) struct Granting {
    watched: BTreeSet<PathBuf>,
    watch: FileWatch,
    /// The last configuration that could be loaded, and the user of its service. Granting goes on
    /// with both after a mistake in `jeton.toml`, or if the service hides its ledger.
    service: Option<(Config, u32)>,
    publisher: Option<Publisher>,
    /// The errors and warnings of the last grant.
    problems: Vec<Remark>,
    /// The problems that are reported and not yet solved.
    reported: Vec<Remark>,
    /// Whether the next grant is due although no file changes.
    must_repeat: bool,
}

impl Granting {
    /// Does what is due whenever a file changes, and passes each remark to `print`.
    pub(crate) fn run(
        mut self,
        load: impl Fn() -> Result<Config, Failure>,
        print: impl Fn(&Remark),
    ) -> ! {
        let mut files = FileEvents::default();
        let mut recheck_at = Instant::now();
        let mut has_event = true;
        loop {
            let remarks = if has_event || self.must_repeat || recheck_at <= Instant::now() {
                let paths = u32::try_from(self.watched.len()).unwrap_or(u32::MAX);
                recheck_at = Instant::now() + (RECHECK_PER_PATH * paths).clamp(RECHECK, REFRESH);
                files.watch(|| self.refresh(&load))
            } else {
                files.watch(|| self.publish())
            };
            remarks.iter().for_each(&print);

            has_event = if self.must_repeat {
                files.block(POLL, pending::<()>())
            } else {
                wait_for_change(&files, self.publisher.as_mut())
            };
        }
    }

    /// Does what is due. Returns the changes, and each problem once for as long as it lasts.
    pub(crate) fn refresh(&mut self, load: impl Fn() -> Result<Config, Failure>) -> Vec<Remark> {
        let mut remarks = Vec::new();
        if mem::take(&mut self.must_repeat) || self.watch.is_due(REFRESH) {
            self.watch = FileWatch::new(&self.watched);
            self.problems.clear();
            if let Err(failure) = load().and_then(|config| self.follow(config)) {
                self.problems.push(Remark::from(&failure));
            }
            remarks = self.grant();
        }
        remarks.extend(self.publish());
        remarks
    }

    /// Publishes what has changed, and returns the problems that are new.
    fn publish(&mut self) -> Vec<Remark> {
        let mut problems = self.problems.clone();
        problems.extend(self.publisher.as_mut().and_then(publish).as_ref().map(Remark::from));
        let known = mem::replace(&mut self.reported, problems.clone());
        problems.retain(|problem| !known.contains(problem));
        problems
    }

    fn follow(&mut self, config: Config) -> Result<(), Failure> {
        let user = package::user_of(&config)?;
        let service = (config, user);
        if self.service.as_ref() != Some(&service) {
            self.publisher = if user == 0 { None } else { publisher(&service.0, user) };
            self.service = Some(service);
        }
        Ok(())
    }

    /// Grants once, and returns the changes.
    fn grant(&mut self) -> Vec<Remark> {
        let Some((config, user)) = &self.service else {
            self.must_repeat = true;
            return Vec::new();
        };
        if *user == 0 {
            return Vec::new();
        }

        match applying::apply(config, *user) {
            Ok(report) => {
                self.problems.extend(report.warnings.iter().map(Remark::from));
                if report.watched != self.watched {
                    // The new paths were read before they were stamped.
                    self.watched = report.watched;
                    self.must_repeat = true;
                }
                report.changes.iter().map(Remark::info).collect()
            }
            Err(failure) => {
                // easy-rsa may be in the middle of a change, so the next call tries again.
                self.must_repeat = true;
                self.problems.push(Remark::from(&failure));
                Vec::new()
            }
        }
    }
}
