//! Compares the files in a backup with those on this machine.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::problem::ProblemName;
use jeton_core::profile::PkiLayout;
use jeton_core::text::counted;
use zeroize::Zeroizing;

use super::archive::{ArchiveItem, ArchiveItems, BackupManifest, ItemContent};
use super::certbot::Lineage;
use super::impact::RestoreImpact;
use super::merging::{self, IndexRelation};
use super::network::{self, RULE_FILES, SubnetChange};
use super::placing::HostFiles;
use super::saving::PIVPN;
use crate::host::plan::about_server;
use crate::host::plan::{ChangeKind, PlanStep, RunPlan};
use crate::host::wording;

const UNCHANGED: &str = "nothing was changed. Fix that, and run this again";

/// The directories of a PKI that contain a file for each certificate.
const PER_CERTIFICATE: [&str; 7] =
    ["certs_by_serial", "inline", "inline/private", "issued", "private", "reqs", "tc-v2"];

/// The changes to files that a restore makes.
#[derive(Default)]
pub(super) struct RestoredFiles {
    subnets: Vec<SubnetChange>,
    firewall: ArchiveItems,
    /// The certificates and keys of the CA that the install script has just created.
    removed: Vec<PathBuf>,
    written: ArchiveItems,
    replaced: usize,
    /// The steps in which the result differs from the backup, and the warnings.
    deviations: RunPlan,
}

impl RestoredFiles {
    pub(super) fn plan(
        host: &HostFiles,
        manifest: &BackupManifest,
        impact: &RestoreImpact,
        saved: ArchiveItems,
    ) -> Result<Self, Failure> {
        let mut plan = Self { written: saved, ..Self::default() };
        let indexes = plan.written.keys().filter(|path| PkiLayout::is_index(path));
        for index in indexes.cloned().collect::<Vec<_>>() {
            plan.fit_pki(host, &index);
        }
        for server in &manifest.servers {
            if server.exists() {
                host.open_trusted(server).map_err(Failure::cannot("restore", server, UNCHANGED))?;
            }
            plan.fit_server(host, manifest, impact, server);
        }
        for lineage in Lineage::all_in(&plan.written) {
            if lineage.is_renewed_here() {
                plan.written.retain(|path, _| !lineage.contains(path));
            } else {
                plan.deviations.problems.extend(lineage.warning(&plan.written));
            }
        }
        for (path, item) in std::mem::take(&mut plan.written) {
            let is_in_tree = manifest.trees.iter().any(|tree| path.starts_with(tree));
            plan.compare(host, &path, item, is_in_tree)
                .map_err(Failure::cannot("restore", &path, UNCHANGED))?;
        }
        plan.written.values().try_for_each(|item| host.owner(item).map(drop))?;
        Ok(plan)
    }

    /// Plans to write `item`, unless the machine already has it.
    fn compare(
        &mut self,
        host: &HostFiles,
        path: &Path,
        mut item: ArchiveItem,
        is_in_tree: bool,
    ) -> io::Result<()> {
        if let Some((present, saved)) = present_text(host, path).zip(text_of(&item))
            && *present != saved
            && let Some(merged) =
                merging::with_present_revocations(&present, saved, SystemClock.now())
        {
            let text = format!("keep the later revocations in {}", path.display());
            self.adjust(ChangeKind::KeepLaterRevocations, path, text);
            item.content = file_with(merged);
        }
        if let Some(present) = host.read(path)? {
            let is_directory = item.content == ItemContent::Directory;
            if is_directory && !path.is_dir()
                || !is_directory && present.content == ItemContent::Directory
            {
                return Err(io::Error::other("a file of another type is in the way, so move it"));
            }
            let is_same = (&present.content, present.mode, &present.user.name, &present.group.name)
                == (&item.content, item.mode, &item.user.name, &item.group.name);
            if is_same || is_directory && (!is_in_tree || present.content != item.content) {
                return Ok(());
            }
            self.replaced += usize::from(!is_directory);
        }
        self.written.insert(path.to_owned(), item);
        Ok(())
    }

    /// Keeps a PKI that has moved on since the backup, and clears out the PKI of another CA.
    fn fit_pki(&mut self, host: &HostFiles, index: &Path) {
        let pki = durable::parent(index);
        let saved = self.written.get(index).and_then(text_of);
        let Some((present, saved)) = present_text(host, index).zip(saved) else { return };
        match merging::compare_indexes(&present, saved) {
            IndexRelation::Covered => {}
            IndexRelation::Unrelated => {
                // A damaged index looks unrelated, too.
                let ca = PkiLayout::new(pki).ca_certificate();
                if present_text(host, &ca).as_ref().map(|text| text.as_str())
                    != self.written.get(&ca).and_then(text_of)
                {
                    let dirs = PER_CERTIFICATE.iter().flat_map(|name| pki.join(name).read_dir());
                    let files = dirs.flatten().flatten().map(|entry| entry.path());
                    self.removed.extend(
                        files.filter(|path| path.is_file() && !self.written.contains_key(path)),
                    );
                }
            }
            IndexRelation::Ahead(merged) => {
                self.written.retain(|path, _| {
                    path == index
                        || !(path.starts_with(pki) || path.starts_with(PIVPN))
                        || !path.exists()
                });
                self.written
                    .entry(index.to_owned())
                    .and_modify(|item| item.content = file_with(merged));
                let text =
                    format!("keep the files in {}, which are newer than the backup", pki.display());
                self.adjust(ChangeKind::KeepNewerPki, pki, text);
            }
        }
    }

    fn fit_server(
        &mut self,
        host: &HostFiles,
        manifest: &BackupManifest,
        impact: &RestoreImpact,
        file: &Path,
    ) {
        let Some(saved) = self.written.get(file).and_then(text_of) else { return };
        let name = file.display();
        let present =
            present_text(host, file).or_else(|| present_text(host, impact.counterparts.get(file)?));
        let Some(present) = present else {
            let remedy = if impact.has_server {
                format!("Open {} and set up NAT for its subnet", network::port(saved))
            } else {
                "Run your OpenVPN install script first".to_owned()
            };
            let cause = format!(
                "this machine has no {name}. {remedy}, because a backup does not contain \
                 forwarding, NAT or firewall rules"
            );
            return self.deviations.add_problem(about_server(
                ProblemName::ServerNotInstalled,
                file,
                cause,
            ));
        };
        let (present_port, port) = (network::port(&present), network::port(saved));
        if present_port != port {
            let cause = format!(
                "{name} will use {port} instead of {present_port}, so open that port in your firewall"
            );
            self.deviations.add_problem(about_server(ProblemName::PortChanges, file, cause));
        }
        let subnet = SubnetChange::between(&present, saved);
        if let Some(text) = network::with_present_address(&present, saved) {
            self.written.entry(file.to_owned()).and_modify(|item| item.content = file_with(text));
            let text = format!("keep this machine's `local` address in {name}");
            self.adjust(ChangeKind::KeepLocalAddress, file, text);
        }
        if let Some(change) = subnet {
            // Install scripts create one server, in this directory.
            let is_installed = manifest.made_by.id == 0 && file.starts_with("/etc/openvpn");
            if !(is_installed && self.subnets.is_empty() && self.fit_firewall(host, &change)) {
                let SubnetChange { from, to } = change;
                let cause = format!(
                    "{name} will use the subnet {to} instead of {from}. Check that your NAT and \
                     firewall rules cover it, or clients will reach nothing"
                );
                return self.deviations.add_problem(about_server(
                    ProblemName::SubnetChanges,
                    file,
                    cause,
                ));
            }
            self.subnets.push(change);
        }
    }

    /// Plans to change the subnet in the saved firewall rules. Returns `false` if none contains it.
    fn fit_firewall(&mut self, host: &HostFiles, change: &SubnetChange) -> bool {
        for path in RULE_FILES.map(Path::new) {
            if let Ok(Some(item)) = host.read(path)
                && let Some(text) = text_of(&item).and_then(|text| change.apply_to(text))
            {
                self.firewall
                    .insert(path.to_owned(), ArchiveItem { content: file_with(text), ..item });
                let SubnetChange { from, to } = change;
                let text = format!(
                    "change {from} to the backup's subnet {to} in {} and in the active rules",
                    path.display()
                );
                self.adjust(ChangeKind::ChangeSubnet, path, text);
            }
        }
        !self.firewall.is_empty()
    }

    fn adjust(&mut self, kind: ChangeKind, path: &Path, text: String) {
        self.deviations.add(PlanStep::new(kind, text).about(path.display()));
    }

    /// Returns the plan for the files. The replaced ones go to the directory `kept`.
    pub(super) fn run_plan(&self, manifest: &BackupManifest, kept: &Path) -> RunPlan {
        let mut plan = RunPlan::default();
        let mut by_tree = BTreeMap::<_, Vec<_>>::new();
        for (path, item) in &self.written {
            let name = path.display().to_string();
            match manifest.trees.iter().filter(|tree| path.starts_with(tree)).min() {
                _ if item.content == ItemContent::Directory => {}
                Some(tree) => by_tree.entry(tree).or_default().push(name),
                None => plan.add(
                    PlanStep::new(ChangeKind::RestoreFiles, format!("restore {name}")).about(name),
                ),
            }
        }
        // A PKI has thousands of files, so the short plan only counts those of a directory.
        for (tree, files) in by_tree {
            let brief = format!("restore {} in {}", counted(files.len(), "file"), tree.display());
            let text = format!("{brief}:{}", wording::indented(files));
            plan.add(
                PlanStep::new(ChangeKind::RestoreFiles, text).about(tree.display()).briefly(brief),
            );
        }
        if !self.removed.is_empty() {
            let files = wording::indented(self.removed.iter().map(|path| path.to_string_lossy()));
            let text = format!("remove the certificates and keys of the former CA:{files}");
            // The step about the replaced files counts them, too.
            plan.add(PlanStep::new(ChangeKind::RemoveFiles, text).only_in_detail());
        }

        plan.append(self.deviations.clone());
        let replaced = self.replaced + self.removed.len() + self.firewall.len();
        if replaced > 0 {
            let text = format!("keep {} in {}", counted(replaced, "replaced file"), kept.display());
            plan.add(PlanStep::new(ChangeKind::KeepReplacedFiles, text));
        }
        plan
    }

    /// Makes the changes. The firewall and the removals come before the files, because a repeated
    /// run finds them only while the machine still has its own server and CA.
    pub(super) fn carry_out(&self, host: &HostFiles, kept: &Path) -> Result<(), Failure> {
        let (mut dirs, files): (Vec<_>, Vec<_>) =
            self.written.iter().partition(|(_, item)| item.content == ItemContent::Directory);
        // Create the missing directories first, because `kept` may be in one of them.
        dirs.sort_by_cached_key(|(path, _)| path.exists());
        for (path, item) in dirs {
            host.replace(path, Some(item), kept)?;
        }
        self.subnets.iter().try_for_each(SubnetChange::apply_to_kernel)?;
        for path in &self.removed {
            host.replace(path, None, kept)?;
        }
        self.firewall
            .iter()
            .chain(files)
            .try_for_each(|(path, item)| host.replace(path, Some(item), kept))
    }
}

fn text_of(item: &ArchiveItem) -> Option<&str> {
    str::from_utf8(item.bytes()?).ok()
}

fn file_with(text: String) -> ItemContent {
    ItemContent::File(text.into_bytes().into())
}

/// Returns the text of the file that `path` leads to.
fn present_text(host: &HostFiles, path: &Path) -> Option<Zeroizing<String>> {
    let bytes = host.open(path).ok()?.read(input::LIST_MAX).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned().into())
}
