//! `jeton setup --profiles`: copies the profiles that an appliance or a managed VPN has exported.
//!
//! `reading` finds and checks the files, `matching` assigns them to users, and `store` is the
//! directory of the copies. The ordinary plan does the rest, without a VPN server.

mod matching;
mod reading;
mod store;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::problem::{Problem, Topic};
use jeton_core::profile::Finding;
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::findings::some_of;
use jeton_service::node::config::{AS_EXPORTED, Config, ProfilesConfig};

use self::matching::{ExportMatch, UserExport};
use super::changes::{NodeChanges, path_value, real, write_keeping_old};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, RunPlan, TaskKind, problem_names};
use crate::host::wording::indented;

const NAMED_BY_FILE: &str = "without a certificate, the file's name is the user's name. For further \
                             users, copy the file to USER.ovpn";

/// Shows a reason and asks a question. Returns `true` only if someone at a terminal agrees.
pub(crate) type ConfirmReplacement<'a> = &'a dyn Fn(&str, &str) -> Result<bool, Failure>;

/// The exports to copy, and those to leave out.
#[derive(Default)]
pub(crate) struct ExportPlan {
    root: PathBuf,
    copies: Vec<UserExport>,
    /// The match of each of the `copies`.
    matches: Vec<ExportMatch>,
    unchanged: Vec<UserExport>,
    /// A warning for each unusable or ambiguous file.
    skipped: Vec<Problem>,
    /// The files that do not look like exports.
    ignored: Vec<String>,
}

impl ExportPlan {
    /// Reads the file or directory `source`, and compares it with the copies of earlier runs.
    pub(crate) fn new(
        source: &Path,
        layout: &Layout,
        config: Option<&Config>,
        now: UnixSeconds,
        confirm: ConfirmReplacement<'_>,
    ) -> Result<Self, Failure> {
        let root = store::choose_root(source, layout, config)?;
        let listing = reading::list(source, &real(&root))?;
        let ignored = listing.others.iter().map(|path| label(path, source)).collect();
        let mut plan = Self { root, ignored, ..Self::default() };

        let mut exports = Vec::new();
        for path in &listing.files {
            match reading::read(path, label(path, source), now) {
                Ok(export) => exports.push(export),
                Err(reason) => plan.skip(&label(path, source), &reason),
            }
        }
        let matches = matching::compare(&exports, &store::read(&plan.root)?);
        for (export, found) in exports.into_iter().zip(matches) {
            if let Some(reason) = plan.obstacle(&export, &found, confirm)? {
                plan.skip(&export.label, &reason);
            } else if found == ExportMatch::Unchanged {
                plan.unchanged.push(export);
            } else {
                plan.copies.push(export);
                plan.matches.push(found);
            }
        }
        Ok(plan)
    }

    fn skip(&mut self, label: &str, reason: &str) {
        let problem = Problem::warning(format!("skipped {label}: {reason}."));
        self.skipped
            .push(problem.named(problem_names::EXPORT_SKIPPED).about(Topic::File(label.into())));
    }

    /// Returns why `export` must be left out, and what to do about it.
    fn obstacle(
        &self,
        UserExport { label, user, .. }: &UserExport,
        found: &ExportMatch,
        confirm: ConfirmReplacement<'_>,
    ) -> Result<Option<String>, Failure> {
        Ok(Some(match found {
            ExportMatch::NewUser | ExportMatch::Unchanged | ExportMatch::Updated => {
                return Ok(None);
            }
            ExportMatch::OtherCertificate => {
                let risk = format!(
                    "{user} already has a profile, and the certificate is not the same. Unused links \
                     of {user} would deliver the new file"
                );
                let question = format!("Is it for the same person? Replace the profile of {user}?");
                if confirm(&format!("{label}: {risk}."), &question)? {
                    return Ok(None);
                }
                format!("{risk}. To replace it, run this on a terminal without --yes, and answer y")
            }
            ExportMatch::SameKeyAs(other) => format!(
                "{other} contains the same certificate or key. Keep one of the files, or export a \
                 separate certificate for each user"
            ),
            ExportMatch::SameUserAs(other) => format!(
                "{other} is also for the user {user}. Keep one of the files, or export them under \
                 different user names"
            ),
            ExportMatch::KeyOf(other) => format!(
                "{other} already has the same certificate or key. Export a separate one for {user}"
            ),
            ExportMatch::Resembles(other) => format!(
                "{user} could be mistaken for the existing user {other}. Use another name, or first \
                 delete {}",
                store::file(&self.root, other).display()
            ),
        }))
    }

    /// Returns the user for the example of `jeton mint`. Fails if no file is usable.
    pub(crate) fn first_user(&self) -> Result<&UserName, Failure> {
        let first = self.copies.iter().chain(&self.unchanged).next();
        first.map(|export| &export.user).ok_or_else(|| {
            let hint = if self.skipped.is_empty() {
                format!("for each user, export {}", reading::SINGLE_FILE)
            } else {
                "see the reason for each file above".to_owned()
            };
            Failure::say("there is no profile to copy, so nothing was changed", hint)
        })
    }

    /// Says which files are left out, and which clients cannot use the others.
    pub(crate) fn remarks(&self) -> RunPlan {
        let mut remarks = RunPlan { problems: self.skipped.clone(), ..RunPlan::default() };
        if !self.ignored.is_empty() {
            let text =
                format!("Ignored, because they are not .ovpn files: {}", some_of(&self.ignored));
            remarks.add(PlanStep::new(NoteKind::ExportsIgnored, text));
        }
        if !self.unchanged.is_empty() {
            let files = self.unchanged.iter().map(|it| format!("{} for {}", it.label, it.user));
            let text = format!("Already copied: {}", some_of(files));
            remarks.add(PlanStep::new(NoteKind::ExportsUnchanged, text));
        }

        let mut files_by_remark = BTreeMap::<String, Vec<String>>::new();
        for export in &self.copies {
            if export.file.fingerprint().is_none() {
                files_by_remark
                    .entry(NAMED_BY_FILE.to_owned())
                    .or_default()
                    .push(export.label.clone());
            }
            for finding in &export.findings.0 {
                let remark = Finding { line: None, ..finding.clone() }.to_string();
                files_by_remark.entry(remark).or_default().push(export.label.clone());
            }
        }
        for (number, (remark, mut files)) in files_by_remark.into_iter().enumerate() {
            files.dedup();
            let text = format!("{}: {remark}", some_of(&files));
            remarks.add(PlanStep::new(NoteKind::ExportAdvice, text).about(number));
        }
        remarks
    }

    /// Returns the reminder of skipped files for the end of the run.
    pub(super) fn reminder(&self) -> Option<PlanStep> {
        let text = format!(
            "jeton skipped {}: see the warnings above.",
            counted(self.skipped.len(), "file")
        );
        (!self.skipped.is_empty())
            .then(|| PlanStep::new(TaskKind::FixSkippedExports, text).due(Due::Later))
    }

    /// Adds the step that shows who gets which file, and the settings that the `present`
    /// configuration lacks.
    pub(super) fn add_to(
        &self,
        changes: &mut NodeChanges,
        present: &Config,
        layout: &Layout,
    ) -> Result<(), Failure> {
        let earlier = changes.settings.len();
        if let Some(ProfilesConfig::Directory { root, is_exported, .. }) = &present.profiles {
            changes.change_path("profiles.root", (Some(root), Some(&self.root)), layout)?;
            if !is_exported {
                changes.set("profiles.passwords", AS_EXPORTED);
                let text =
                    "deliver every profile as it is, without adding or removing a password prompt";
                changes.describe_setting("profiles.passwords", text);
            }
        } else {
            changes.set("profiles.passwords", AS_EXPORTED);
            changes.set("profiles.root", path_value(&self.root, layout)?);
            changes.set("profiles.source", "directory");
            changes.describe_setting(
                "profiles.source",
                format!("set [profiles] in {} to deliver exports", present.name()),
            );
        }
        changes.is_requested |= changes.settings.len() > earlier;

        if !self.copies.is_empty() {
            let lines = indented(self.copies.iter().zip(&self.matches).map(describe));
            let (count, root) = (counted(self.copies.len(), "profile"), self.root.display());
            changes.step(ChangeKind::CopyExports, format!("copy {count} to {root}:{lines}"));
            changes.ask_for_other_nodes(present, "Run this on each other node, too.");
        }
        Ok(())
    }

    /// Writes the copies, unless another run has made the plan wrong while a question was open.
    pub(super) fn write(&self) -> Result<(), Failure> {
        if matching::compare(&self.copies, &store::read(&self.root)?) != self.matches {
            let what = format!("{} has changed since jeton made its plan", self.root.display());
            return Err(Failure::say(what, "run this again"));
        }
        for UserExport { user, file, .. } in &self.copies {
            write_keeping_old(&store::file(&self.root, user), file.text().as_bytes())?;
        }
        Ok(())
    }
}

fn describe((export, found): (&UserExport, &ExportMatch)) -> String {
    let UserExport { label, user, file, .. } = export;
    let host = file.host().unwrap_or_default();
    let mut line = format!("{user} gets {label}, which connects to {host}");
    if *found == ExportMatch::OtherCertificate {
        line += &format!(
            "; it replaces another certificate, and unused links of {user} will deliver it"
        );
    } else if *found == ExportMatch::Updated {
        line += "; it replaces the earlier file";
    }
    line
}

/// Returns `path` relative to `source` if that is a directory.
fn label(path: &Path, source: &Path) -> String {
    let inner = path.strip_prefix(source).ok().filter(|_| path != source);
    shell::path(inner.unwrap_or(path))
}
