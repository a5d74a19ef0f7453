//! Carries out a grant. It closes first, so that no key is open even for a moment.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::file_access::check_writers;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_openvpn::findings::record_process;
use jeton_service::node::config::Config;

use super::copying::CopyStore;
use super::needs::Need;
use super::plan::GrantPlan;
use super::reach::{Unreachable, reach};

const NEEDS_ACL: &str = "run this as root, on a file system with access control lists; or have a \
                         group of the service's user own the files, with mode 640";

/// What a grant did, and what it could not do.
#[derive(Default)]
pub(super) struct GrantReport {
    pub(super) changes: Vec<String>,
    pub(super) warnings: Vec<Problem>,
    /// The paths whose change calls for another grant.
    pub(super) watched: BTreeSet<PathBuf>,
}

/// Gives `user` what the service of `config` needs, and denies `user` the other secrets.
pub(super) fn apply(config: &Config, user: u32) -> Result<GrantReport, Failure> {
    let account = Account::with_groups(user);
    let store = CopyStore::find(config, user);
    // On a full disk, each copy that is missing gets a warning of its own.
    let _lock = store.as_ref().and_then(|store| store.lock().ok());
    let plan = GrantPlan::new(config, &account)?;
    if !plan.to_open.is_empty() || !plan.to_close.paths.is_empty() {
        config.openvpn.config.iter().for_each(|file| record_process(file));
    }

    let mut run = GrantRun { account, plan: &plan, report: GrantReport::default() };
    let exposed = run.close();
    run.open(&exposed)?;
    if let Some(store) = &store {
        run.copy(store);
    }
    for (need, reason) in &plan.refused {
        run.refuse(need, reason);
    }

    let mut report = run.report;
    for place in &plan.secrets.open_ports {
        report.warnings.push(Problem::warning(format!(
            "{place}: every user of this machine can manage the VPN server: give that line a \
             password file, or a Unix socket"
        )));
    }
    report.warnings.extend(config.file.as_deref().and_then(|file| writable_config(file, user)));
    report.watched = plan.watched;
    Ok(report)
}

/// Warns if the service can change its configuration, and so choose the files that root opens.
fn writable_config(file: &Path, user: u32) -> Option<Problem> {
    let mut trusted = vec![rustix::process::geteuid().as_raw()];
    trusted.extend(file.metadata().map(|data| data.uid()).ok().filter(|owner| *owner != user));
    check_writers(file, &trusted).err()?;

    let cause = format!(
        "user {user} can change {}, and could thus get read access to any file",
        file.display()
    );
    Some(Problem::warning(cause).with_remedy("make root the owner of that file and its directory"))
}

struct GrantRun<'a> {
    account: Account,
    plan: &'a GrantPlan,
    report: GrantReport,
}

impl GrantRun<'_> {
    /// Returns the paths that could not be closed.
    fn close(&mut self) -> Vec<PathBuf> {
        let user = self.account.user;
        let closings = &self.plan.to_close;
        let dirs = closings.socket_dirs.iter().map(|dir| (dir, deny_new_files(dir, user)));
        let paths = closings.paths.iter().map(|path| (path, deny(path, user)));

        let mut closed = 0_usize;
        let mut exposed = Vec::new();
        for (path, result) in dirs.chain(paths) {
            match result {
                Ok(()) => closed += 1,
                Err(Unreachable::Io(error)) if error.kind() == ErrorKind::NotFound => {}
                Err(reason) => {
                    let shown = path.display();
                    self.warn(format!("user {user} may have access to {shown}: {reason}"));
                    exposed.extend(path.canonicalize());
                }
            }
        }

        if closed > 0 {
            let files = counted(closed, "file");
            self.report
                .changes
                .push(format!("user {user} is denied {files} that it does not need"));
        }
        exposed
    }

    fn open(&mut self, exposed: &[PathBuf]) -> Result<(), Failure> {
        let mut opened = 0_usize;
        for need in &self.plan.to_open {
            match self.open_one(need, exposed) {
                Ok(()) => opened += 1,
                Err(Unreachable::Io(error)) if error.kind() != ErrorKind::NotFound => {
                    let action = "set an access control list for";
                    return Err(Failure::cannot(action, &need.path, NEEDS_ACL)(error));
                }
                Err(reason) => self.refuse(need, &reason),
            }
        }

        if opened > 0 {
            let files = counted(opened, "more file");
            self.report.changes.push(format!("user {} can read {files}", self.account.user));
        }
        Ok(())
    }

    fn open_one(&self, need: &Need, exposed: &[PathBuf]) -> Result<(), Unreachable> {
        let Account { user, groups } = &self.account;
        for (place, bits) in self.plan.way_to(need, *user)? {
            let acl = place.acl();
            if acl.allows(*user, groups, bits) {
                continue;
            }
            let real = place.real_path()?;
            if let Some(file) = exposed.iter().find(|file| file.starts_with(&real)) {
                return Err(Unreachable::Exposes(file.clone()));
            }
            acl.set(&place.path(), *user, bits | acl.entry_of(*user).unwrap_or_default())?;
        }
        Ok(())
    }

    fn copy(&mut self, store: &CopyStore) {
        let user = self.account.user;
        let mut current = Vec::new();
        let mut added = 0_usize;
        for need in &self.plan.to_copy {
            let reached = self.plan.reach(need, user);
            match reached.and_then(|(_, original)| Ok(store.update(&need.path, &original)?)) {
                Ok(is_new) => {
                    added += usize::from(is_new);
                    current.push(need.path.as_path());
                }
                Err(reason) => self.refuse(need, &reason),
            }
        }

        if let Err(error) = store.retain(&current) {
            self.warn(format!(
                "cannot delete the copies that user {user} no longer needs: {error}"
            ));
        }
        if added > 0 {
            self.report.changes.push(format!(
                "user {user} has a copy of {}; `jeton config grant --follow` keeps copies current",
                counted(added, "more file")
            ));
        }
    }

    fn refuse(&mut self, need: &Need, reason: &Unreachable) {
        let user = self.account.user;
        self.warn(format!("user {user} gets no access to {}: {reason}", need.path.display()));
    }

    fn warn(&mut self, cause: String) {
        self.report.warnings.push(Problem::warning(cause));
    }
}

fn deny(path: &Path, user: u32) -> Result<(), Unreachable> {
    let (_, file) = reach(path, user)?;
    if file.data.uid() == user {
        return Err(io::Error::other("that user owns it").into());
    }
    Ok(file.acl().set(&file.path(), user, 0)?)
}

fn deny_new_files(dir: &Path, user: u32) -> Result<(), Unreachable> {
    let (_, dir) = reach(dir, user)?;
    Ok(dir.acl().deny_new_entries(&dir.path(), user)?)
}
