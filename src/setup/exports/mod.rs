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
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::profile::{Finding, Rule};
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::findings::some_of;
use jeton_service::node::config::{AS_EXPORTED, Config, ProfilesConfig};

use self::matching::{DuplicateExport, ExportMatch, UserExport};
use super::changes::{ClusterWideChange, NodeChanges, path_value, real};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, RunPlan, TaskKind};
use crate::host::wording::indented;

const NAMED_BY_FILE: &str = "without a certificate, the file's name is the user's name. For further \
                             users, copy the file to USER.ovpn, or add --user NAME";

const NAMED_BY_CERTIFICATE: &str =
    "Users are named after their certificates. To choose a name: --profiles FILE --user NAME";

/// What to copy, and the decisions that the files alone do not decide.
pub(crate) struct ExportRequest<'a> {
    /// The file or directory of `--profiles`.
    pub(crate) source: &'a Path,
    /// The user who gets the file, whatever its certificate is called.
    pub(crate) user: Option<&'a UserName>,
    pub(crate) confirm: ConfirmReplacement<'a>,
    /// Returns `true` if a user has a device, or a link that still works.
    pub(crate) is_in_use: &'a dyn Fn(&UserName) -> Result<bool, Failure>,
}

/// Shows a reason and asks a question. Returns `true` only if someone at a terminal agrees.
type ConfirmReplacement<'a> = &'a dyn Fn(&str, &str) -> Result<bool, Failure>;

/// The exports to copy, and those to leave out.
#[derive(Default)]
pub(crate) struct ExportPlan {
    root: PathBuf,
    copies: Vec<UserExport>,
    /// The match of each of the `copies`.
    matches: Vec<ExportMatch>,
    has_chosen_user: bool,
    /// Whether an earlier run has imported exports, for which there may be links.
    is_repeated: bool,
    /// The user who loses a copy, because `--user` gives its key to another user.
    former_holder: Option<UserName>,
    unchanged: Vec<UserExport>,
    duplicates: Vec<DuplicateExport>,
    /// A warning for each unusable or ambiguous file.
    skipped: Vec<Problem>,
    /// The files that do not look like exports.
    ignored: Vec<String>,
}

impl ExportPlan {
    /// Reads the requested file or directory, and compares it with the copies of earlier runs.
    pub(crate) fn new(
        request: &ExportRequest<'_>,
        layout: &Layout,
        config: Option<&Config>,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let ExportRequest { source, user, confirm, is_in_use } = *request;
        if user.is_some() && source.is_dir() {
            let what = format!("--user takes one file, but {} is a directory", source.display());
            return Err(Failure::say(what, "name the user's .ovpn file; nothing was changed"));
        }
        let root = store::choose_root(source, layout, config)?;
        let listing = reading::list(source, &real(&root))?;
        let ignored = listing.others.iter().map(|path| label(path, source)).collect();
        let (has_chosen_user, is_repeated) = (user.is_some(), config.is_some() && root.exists());
        let mut plan = Self { root, ignored, has_chosen_user, is_repeated, ..Self::default() };

        let mut exports = Vec::new();
        for path in &listing.files {
            match reading::read(path, label(path, source), user, now) {
                Ok(export) => exports.push(export),
                Err(reason) => plan.skip(&label(path, source), &reason),
            }
        }

        let mut stored = store::read(&plan.root)?;
        if user.is_none() {
            matching::follow_assignments(&mut exports, &stored);
        } else if let Some(holder) =
            exports.first().and_then(|it| matching::holder_of_key(it, &stored))
        {
            if is_in_use(&holder)? {
                return Err(key_in_use(&holder));
            }
            stored.remove(&holder);
            plan.former_holder = Some(holder);
        }
        plan.duplicates = matching::remove_duplicates(&mut exports);

        let matches = matching::compare(&exports, &stored);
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
            .push(problem.named(ProblemName::ExportSkipped).about(Topic::File(label.into())));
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
                    "{user} already has a profile, and the certificate is not the same. Replacing it \
                     revokes the unused links of {user}"
                );
                let question = format!("Is it for the same person? Replace the profile of {user}?");
                if confirm(&format!("{label}: {risk}."), &question)? {
                    return Ok(None);
                }
                format!("{risk}. To replace it, run this on a terminal without --yes, and answer y")
            }
            ExportMatch::SameKeyAs(other) => format!(
                "{other} contains the same certificate or key. Export a separate certificate for each \
                 user; {}",
                shared_file_method(user)
            ),
            ExportMatch::SameUserAs(other) => format!(
                "{other} is also for the user {user}. Keep one of the files, or give each to its own \
                 user with --profiles FILE --user NAME"
            ),
            ExportMatch::KeyOf(other) => format!(
                "{other} already has the same certificate or key. Export a separate one for {user}; {}",
                shared_file_method(other)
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

    /// Returns the users who get a key for which their earlier links were not meant. A new user is
    /// among them, because a former user of that name and an unrecorded link may have left no trace.
    pub(crate) fn users_with_new_keys(&self) -> impl Iterator<Item = &UserName> {
        let copies = self.copies.iter().zip(&self.matches).filter(|_| self.is_repeated);
        copies.filter(|(_, found)| **found != ExportMatch::Updated).map(|(export, _)| &export.user)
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

        if let Some(DuplicateExport { user, .. }) = self.duplicates.first() {
            let files = some_of(self.duplicates.iter().map(|duplicate| &duplicate.label));
            let method = shared_file_method(user);
            let text = format!("Skipped, because another file is identical: {files}; {method}");
            remarks.add(PlanStep::new(NoteKind::ExportsRepeated, text));
        }
        let is_named_by_certificate = |(export, found): (&UserExport, &ExportMatch)| {
            *found == ExportMatch::NewUser
                && export.file.owner().is_some()
                && !export.file.is_assigned()
        };
        if self.copies.iter().zip(&self.matches).any(is_named_by_certificate) {
            remarks.add(PlanStep::new(NoteKind::ExportNames, NAMED_BY_CERTIFICATE));
        }

        let mut files_by_remark = BTreeMap::<String, Vec<String>>::new();
        for export in &self.copies {
            if export.file.fingerprint().is_none() && !self.has_chosen_user {
                files_by_remark
                    .entry(NAMED_BY_FILE.to_owned())
                    .or_default()
                    .push(export.label.clone());
            }
            for finding in &export.findings.0 {
                // Without line numbers, one remark covers all files.
                let line = finding.line.filter(|_| asks_to_edit_line(finding));
                let remark = Finding { line, ..finding.clone() }.to_string();
                files_by_remark.entry(remark).or_default().push(export.label.clone());
            }
        }
        // Repeat this advice until the line is changed, because the share page offers no import.
        for export in &self.unchanged {
            for finding in export.findings.0.iter().filter(|it| asks_to_edit_line(it)) {
                files_by_remark.entry(finding.to_string()).or_default().push(export.label.clone());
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

    /// Returns the task of sending new links to the users whose files are replaced. Only the appliance
    /// knows whether their earlier files still connect.
    pub(super) fn resending_task(&self, layout: &Layout) -> Option<PlanStep> {
        let copies = self.copies.iter().zip(&self.matches);
        let replaced = copies.filter(|(_, found)| **found != ExportMatch::NewUser);
        let users = Vec::from_iter(replaced.map(|(export, _)| export.user.as_str()));
        let mint = format!("jeton mint{}", layout.config_option());
        let text = match users[..] {
            [] => return None,
            [user] => format!(
                "If {user} has the earlier profile, it may no longer connect. Send a new link: {mint} {}",
                shell::option("--user", user)
            ),
            _ => format!(
                "The earlier profiles of these users may no longer connect:{}\n\
                 Send them new links: {mint} --user NAME, or --csv FILE for a list",
                indented(users.iter().copied())
            ),
        };
        Some(PlanStep::new(TaskKind::InviteAgain, text).due(Due::Later))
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
            if self.users_with_new_keys().next().is_some() {
                let users = some_of(self.users_with_new_keys().map(UserName::as_str));
                let text =
                    format!("revoke any earlier links of {users}, which would deliver the new key");
                changes.step(ChangeKind::RevokeEarlierLinks, text);
            }
            if let Some(holder) = &self.former_holder {
                let text = format!("take that key away from {holder}, who has no device or link");
                changes.step(ChangeKind::MoveExport, text);
            }
            changes.ask_for_other_nodes(present, ClusterWideChange::Exports);
        }
        Ok(())
    }

    /// Writes the copies, unless another run has made the plan wrong while a question was open.
    pub(super) fn write(&self) -> Result<(), Failure> {
        let mut stored = store::read(&self.root)?;
        let holder =
            self.copies.first().and_then(|export| matching::holder_of_key(export, &stored));
        let holder = holder.filter(|holder| Some(holder) == self.former_holder.as_ref());
        stored.retain(|user, _| Some(user) != holder.as_ref());
        if matching::compare(&self.copies, &stored) != self.matches {
            let what = format!("{} has changed since jeton made its plan", self.root.display());
            return Err(Failure::say(what, "run this again"));
        }

        // The former holder comes first, so that two users never have one key, even after a crash.
        if let Some(holder) = &holder {
            store::withdraw(&self.root, holder)?;
        }
        self.copies.iter().try_for_each(|export| store::write(&self.root, export))
    }
}

fn key_in_use(holder: &UserName) -> Failure {
    Failure::say(
        format!("{holder} has the same certificate or key, and has a device or a link that works"),
        format!(
            "nothing was changed. Export a separate certificate for each user; {}. If {holder} only \
             has unused links, revoke them with `jeton revoke {}`, and run this again",
            shared_file_method(holder),
            shell::option("--user", holder.as_str())
        ),
    )
}

/// Returns the advice for a router that has one file for everybody, which is stored for `user`.
fn shared_file_method(user: &UserName) -> String {
    format!("if everybody shares one file, import it once, and mint all links for {user}")
}

fn describe((export, found): (&UserExport, &ExportMatch)) -> String {
    let UserExport { label, user, file, .. } = export;
    let host = file.host().unwrap_or_default();
    let mut line = format!("{user} gets {label}, which connects to {host}");
    if *found == ExportMatch::OtherCertificate {
        line += "; it replaces another certificate";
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

/// Returns `true` if an import fails until the administrator changes the line of `finding`.
const fn asks_to_edit_line(finding: &Finding) -> bool {
    matches!(finding.rule, Rule::RejectedOption | Rule::PemWhitespace)
        || finding.rule.is_replaced_file()
}
