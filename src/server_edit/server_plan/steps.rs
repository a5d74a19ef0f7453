//! Describes the changes to one VPN server.

use jeton_core::text::counted;

use super::ServerPlan;
use crate::host::plan_step::{PlanStep, StepTopic};
use crate::host::wording;
use crate::server_edit::additions::Addition;
use crate::server_edit::gate_script;
use crate::server_edit::named_file::NamedFile;
use crate::server_edit::task_limit::TaskLimitDropIn;

/// The purpose of most lines.
const CHECKING: &str = "check jeton's devices";

fn step(text: String) -> PlanStep {
    PlanStep::new(StepTopic::Server, text)
}

impl ServerPlan {
    /// Returns the changes to existing files, and to the unit.
    pub(crate) fn steps(&self) -> Vec<PlanStep> {
        let mut steps = if self.edits_file() { self.line_steps() } else { Vec::new() };
        steps.extend(self.closed_directories.as_ref().map(|dirs| step(dirs.step())));
        if let Some(crl) = &self.closed_crl {
            steps.push(step(format!("make the CRL {} readable", crl.path().display())));
        }
        if self.named_files().any(|file| matches!(file, NamedFile::Gate(_)))
            && let Some(own) = self.server.own_key_check()
        {
            let text =
                format!("let jeton check its own TLS keys, and hand all others to {}", own.value);
            steps.push(PlanStep::detail(StepTopic::Server, text));
        }
        if let Some(dir) = &self.outdated_cas {
            let dir = dir.display();
            steps.push(step(format!("update jeton's CA in {dir}, in effect after a restart")));
        }
        steps.extend(self.task_limit.as_ref().map(TaskLimitDropIn::step));
        steps.extend(self.apparmor.as_ref().map(|(file, rules)| file.step(rules)));
        steps.extend(
            self.failed_unit.as_ref().map(|unit| step(format!("start {unit}, which is down"))),
        );
        steps
    }

    /// Returns the changes to the lines of the server's file.
    fn line_steps(&self) -> Vec<PlanStep> {
        let name = self.server.file.display();
        let mut steps = Vec::new();
        for line in &self.local_lines {
            steps.push(step(format!("change `{}` to `{}` in {name}", line.old, line.new)));
        }
        if !self.additions.is_empty() {
            let lines = wording::indented(self.additions.iter().map(Addition::commented));
            let brief = format!(
                "add {} to {name}, to {}",
                counted(self.additions.len(), "line"),
                self.purposes()
            );
            steps.push(
                step(format!("add to {name}, in effect after a restart:{lines}")).briefly(brief),
            );
        }
        steps.extend(self.pool_step.clone().map(|text| PlanStep::detail(StepTopic::Server, text)));
        if !self.repairs.is_empty() {
            let brief = format!("make jeton's paths in {name} absolute");
            steps.push(step(format!("{brief}:{}", self.shown_repairs())).briefly(brief));
        }
        if !self.superseded.is_empty() {
            let brief = format!("remove from {name} the lines of jeton that no longer fit");
            steps.push(step(format!("{brief}:{}", self.shown_superseded())).briefly(brief));
        }
        steps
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
