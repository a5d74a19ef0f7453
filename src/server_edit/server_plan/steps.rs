//! Describes the changes to one VPN server.

use jeton_core::text::counted;
use jeton_openvpn::findings::FindingName;

use super::ServerPlan;
use crate::host::plan::{ChangeKind, Due, PlanStep, TaskKind};
use crate::host::restart::RestartAnswer;
use crate::host::wording;
use crate::server_edit::additions::Addition;
use crate::server_edit::gate_script;
use crate::server_edit::named_file::NamedFile;
use crate::server_edit::task_limit::TaskLimitDropIn;

/// The purpose of most lines.
const CHECKING: &str = "check jeton's devices";

impl ServerPlan {
    /// Returns the changes to existing files, and to the unit. The subject of each is this server.
    pub(crate) fn steps(&self) -> Vec<PlanStep> {
        let mut steps = if self.edits_file() { self.line_steps() } else { Vec::new() };
        if let Some(dirs) = &self.closed_directories {
            steps.push(PlanStep::new(ChangeKind::OpenCrlDirectories, dirs.step()));
        }
        if let Some(crl) = &self.closed_crl {
            let text = format!("make the CRL {} readable", crl.path().display());
            steps.push(PlanStep::new(ChangeKind::MakeCrlReadable, text));
        }
        if self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
            && let Some(own) = self.server.own_key_check()
        {
            let text =
                format!("let jeton check its own TLS keys, and hand all others to {}", own.value);
            steps.push(PlanStep::new(ChangeKind::ShareKeyCheck, text).only_in_detail());
        }
        if let Some(dir) = &self.outdated_cas {
            let text = format!("update jeton's CA in {}, in effect after a restart", dir.display());
            steps.push(PlanStep::new(ChangeKind::UpdateCaDirectory, text));
        }
        steps.extend(self.task_limit.as_ref().map(TaskLimitDropIn::step));
        steps.extend(self.apparmor.as_ref().map(|(file, rules)| file.step(rules)));
        if let Some(unit) = &self.failed_unit {
            steps.push(PlanStep::new(
                ChangeKind::StartServer,
                format!("start {unit}, which is down"),
            ));
        }
        steps.into_iter().map(|step| step.about(self.server.file.display())).collect()
    }

    /// Returns the changes to the lines of the server's file.
    fn line_steps(&self) -> Vec<PlanStep> {
        let name = self.server.file.display();
        let mut steps = Vec::new();
        if !self.local_lines.is_empty() {
            let lines =
                self.local_lines.iter().map(|line| format!("`{}` to `{}`", line.old, line.new));
            let text = format!("change {} in {name}", wording::listed(&lines.collect::<Vec<_>>()));
            steps.push(PlanStep::new(ChangeKind::MoveLocalAddress, text));
        }
        if !self.additions.is_empty() {
            let lines = wording::indented(self.additions.iter().map(Addition::commented));
            let text = format!("add to {name}, in effect after a restart:{lines}");
            let count = counted(self.additions.len(), "line");
            let brief = format!("add {count} to {name}, to {}", self.purposes());
            steps.push(PlanStep::new(ChangeKind::AddLines, text).briefly(brief));
        }
        if let Some(text) = &self.pool_step {
            steps.push(PlanStep::new(ChangeKind::MovePool, text).only_in_detail());
        }
        if !self.repairs.is_empty() {
            let brief = format!("make jeton's paths in {name} absolute");
            let text = format!("{brief}:{}", self.shown_repairs());
            steps.push(PlanStep::new(ChangeKind::RepairPaths, text).briefly(brief));
        }
        if !self.superseded.is_empty() {
            let brief = format!("remove from {name} the lines of jeton that no longer fit");
            let text = format!("{brief}:{}", self.shown_superseded());
            steps.push(PlanStep::new(ChangeKind::RemoveLines, text).briefly(brief));
        }
        steps
    }

    /// Returns the task to restart the server, if it needs a restart that jeton does not make.
    pub(crate) fn restart_task(&self, answer: RestartAnswer) -> Option<PlanStep> {
        let (file, consequence) = (self.server.file.display(), self.restart.consequence()?);
        let (restart, due) = if self.restart.is_needed() {
            ("Restart", Due::Now)
        } else {
            ("When it suits you, restart", Due::Later)
        };
        let text = match (&self.unit, answer) {
            (Some(_), RestartAnswer::Yes) => return None,
            // The question has named the consequence, and someone has chosen to live with it.
            (Some(_), RestartAnswer::No) if due == Due::Later => return None,
            (Some(unit), RestartAnswer::No) => {
                format!("{restart} the VPN server: systemctl restart {unit}")
            }
            (Some(unit), RestartAnswer::NotAsked) => {
                format!(
                    "{restart} the VPN server: systemctl restart {unit}\nUntil then, {consequence}."
                )
            }
            (None, _) => format!(
                "{restart} the VPN server for the new lines in {file}.\nUntil then, {consequence}."
            ),
        };
        let task = PlanStep::new(TaskKind::RestartServer, text).about(file).due(due);
        Some(task.fixing(FindingName::ServerNotRestarted.into()))
    }

    /// Says what the new lines are for, without OpenVPN's terms.
    fn purposes(&self) -> String {
        let mut purposes = Vec::new();
        for file in self.additions.iter().filter_map(|addition| addition.file.as_ref()) {
            purposes.push(match file {
                NamedFile::Crl(_)
                | NamedFile::Gate(_)
                | NamedFile::SocketDir { .. }
                | NamedFile::CaDirectory(_) => CHECKING,
                NamedFile::Peers(_) => "share its port with the links",
            });
        }
        purposes.extend(self.pool_step.as_ref().map(|_| "move the address pool"));
        purposes.dedup();
        if purposes.is_empty() { CHECKING.to_owned() } else { wording::listed(&purposes) }
    }

    pub(super) fn shown_repairs(&self) -> String {
        wording::indented(self.repairs.iter().map(|repair| &repair.new))
    }

    pub(super) fn shown_superseded(&self) -> String {
        wording::indented(self.superseded.iter().map(|line| gate_script::shown(line)))
    }
}
