//! Decides what a grant opens, copies and closes. Nothing here changes a file.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::acl::ENTER;
use jeton_core::os::durable;
use jeton_service::node::config::Config;

use super::closing::{ClosingSearch, Closings};
use super::copying::CopyStore;
use super::needs::{AccessMethod, Need, NeededBy, Needs, working_paths};
use super::reach::{OpenEntry, Unreachable, reach};
use super::secrets::ServerSecrets;

/// What a grant has to do.
#[derive(Default)]
pub(super) struct GrantPlan {
    /// The files that the service gets through ACL entries.
    pub(super) to_open: Vec<Need>,
    /// The canonical path of each file and directory that gets such an entry.
    pub(super) entries: BTreeSet<PathBuf>,
    /// The files that the service gets as copies, including copies that are current.
    pub(super) to_copy: Vec<Need>,
    pub(super) refused: Vec<(Need, Unreachable)>,
    pub(super) to_close: Closings,
    pub(super) secrets: ServerSecrets,
    /// The paths whose change calls for another grant.
    pub(super) watched: BTreeSet<PathBuf>,
    can_copy: bool,
    copied_dirs: Vec<PathBuf>,
}

/// What to do about one need.
enum GrantStep {
    Nothing,
    /// Give entries to these canonical paths.
    Open(Vec<PathBuf>),
    Copy,
}

impl GrantPlan {
    pub(super) fn new(config: &Config, account: &Account) -> Result<Self, Failure> {
        let needs = Needs::read(config)?;
        let mut plan = Self {
            secrets: ServerSecrets::read(config),
            can_copy: CopyStore::find(config, account.user).is_some(),
            ..Self::default()
        };
        let mut search = ClosingSearch::new(account);

        for need in needs.all {
            let step = plan.step(&need, account);
            // These files are many, or are written all the time. Their directory shows a new one.
            let is_busy =
                need.by == NeededBy::OneProfile || config.gate_status.as_ref() == Some(&need.path);
            let watched = if is_busy { durable::parent(&need.path) } else { &need.path };
            plan.watched.insert(watched.to_owned());
            if step.is_ok() {
                search.keep(&need.path);
            }
            plan.add(need, step);
        }

        for path in working_paths(config) {
            search.keep_tree(&path);
        }
        search.own_dir = own_dir(config);
        search.opening.clone_from(&plan.entries);
        plan.to_close = search.run(&plan.secrets);

        let ServerSecrets { files, sockets, configs, .. } = &plan.secrets;
        plan.watched.extend([files, sockets, configs].into_iter().flatten().cloned());
        plan.watched.append(&mut plan.to_close.watched);
        Ok(plan)
    }

    fn add(&mut self, need: Need, step: Result<GrantStep, Unreachable>) {
        match step {
            Ok(GrantStep::Nothing) => {}
            Ok(GrantStep::Open(entries)) => {
                self.entries.extend(entries);
                self.to_open.push(need);
            }
            Ok(GrantStep::Copy) => {
                if need.path.is_dir() {
                    self.copied_dirs.push(need.path.clone());
                }
                self.watched.insert(need.path.clone());
                self.to_copy.push(need);
            }
            Err(reason) => self.refused.push((need, reason)),
        }
    }

    fn step(&self, need: &Need, account: &Account) -> Result<GrantStep, Unreachable> {
        let is_in_copy = self.copied_dirs.iter().any(|dir| need.path.starts_with(dir));
        let is_closed = account.obstacle(&need.path, Path::new("/"), need.bits).is_some();
        if !need.path.exists() || !(is_closed || is_in_copy) {
            return Ok(GrantStep::Nothing);
        }

        let mut entries = Vec::new();
        let mut is_withdrawn = false;
        for (place, bits) in self.way_to(need, account.user)? {
            let acl = place.acl();
            let real = place.real_path()?;
            let is_planned = bits == ENTER && self.entries.contains(&real);
            if is_planned || acl.allows(account.user, &account.groups, bits) {
                continue;
            }
            if place.data.uid() == account.user {
                return Err(Unreachable::ClosedToOwner(real));
            }
            is_withdrawn |= acl.is_masked(account.user);
            entries.push(real);
        }

        let wants_copy = match need.method {
            AccessMethod::Entry => false,
            AccessMethod::EntryThenCopy => is_withdrawn || is_in_copy,
            AccessMethod::Copy => !entries.is_empty(),
        };
        Ok(if wants_copy && self.can_copy { GrantStep::Copy } else { GrantStep::Open(entries) })
    }

    /// Returns the directories on the way to a file and then the file, each with the access that
    /// the service needs there.
    pub(super) fn way_to(
        &self,
        need: &Need,
        user: u32,
    ) -> Result<Vec<(OpenEntry, u16)>, Unreachable> {
        let (dirs, file) = self.reach(need, user)?;
        Ok(dirs.into_iter().map(|dir| (dir, ENTER)).chain([(file, need.bits)]).collect())
    }

    /// Does what [`reach`] does, and refuses the key of a server as a part of profiles.
    pub(super) fn reach(
        &self,
        need: &Need,
        user: u32,
    ) -> Result<(Vec<OpenEntry>, OpenEntry), Unreachable> {
        let (dirs, file) = reach(&need.path, user)?;
        if need.by != NeededBy::Service && self.secrets.has_key_in(&file) {
            return Err(Unreachable::ServerKey);
        }
        Ok((dirs, file))
    }
}

/// Returns the canonical path of the directory of `jeton.toml`.
pub(super) fn own_dir(config: &Config) -> Option<PathBuf> {
    durable::parent(config.file.as_ref()?).canonicalize().ok()
}

#[cfg(test)]
mod tests {
    use jeton_core::os::acl::{Acl, READ};

    use super::*;
    use crate::grant::tests::{SERVICE, service};
    use crate::test_machine::Machine;

    fn step(plan: &GrantPlan, path: PathBuf, method: AccessMethod) -> &'static str {
        let need = Need { path, bits: READ, method, by: NeededBy::Service };
        match plan.step(&need, &service()).unwrap() {
            GrantStep::Nothing => "nothing",
            GrantStep::Open(_) => "entry",
            GrantStep::Copy => "copy",
        }
    }

    #[test]
    fn copies_a_closed_file_only_where_its_method_says_so() {
        use AccessMethod::{Copy, Entry, EntryThenCopy};
        let machine = Machine::new();
        for name in ["open", "closed", "withdrawn", "copied/open"] {
            machine.write(name, "");
        }
        let withdrawn = machine.path("withdrawn");
        Acl::read(&withdrawn, &withdrawn.metadata().unwrap())
            .set(&withdrawn, SERVICE, READ)
            .unwrap();
        ["closed", "withdrawn"].iter().for_each(|name| machine.chmod(name, 0o600));

        let plan = GrantPlan {
            can_copy: true,
            copied_dirs: vec![machine.path("copied")],
            ..GrantPlan::default()
        };
        for (name, expected) in [
            ("missing", ["nothing"; 3]),
            ("open", ["nothing"; 3]),
            ("closed", ["entry", "entry", "copy"]),
            ("withdrawn", ["entry", "copy", "copy"]),
            ("copied/open", ["entry", "copy", "entry"]),
        ] {
            let steps =
                [Entry, EntryThenCopy, Copy].map(|method| step(&plan, machine.path(name), method));
            assert_eq!(steps, expected, "{name}");
        }
        assert_eq!(step(&GrantPlan::default(), machine.path("closed"), Copy), "entry");
    }
}
