//! The changes to a server's file that a tool such as Ansible writes, for the administrator to copy.

use super::ServerPlan;
use crate::host::plan::{PlanStep, TaskKind};
use crate::host::{config_block, wording};
use crate::server_edit::additions::Addition;

impl ServerPlan {
    /// Returns what to write into the template, if a tool such as Ansible writes the server's file.
    pub(crate) fn template_task(&self) -> Option<PlanStep> {
        let notice = self.file.managed_notice()?;
        if !self.needs_other_lines() {
            return None;
        }

        let name = self.server.file.display();
        let mut text = vec![format!(
            "{name} says in line {notice} that it is managed by a tool, so jeton does not edit it."
        )];
        for group in self.template_groups() {
            let mut lines = vec![config_block::BEGIN.to_owned()];
            lines.extend(group.iter().map(|addition| addition.for_template()));
            lines.push(config_block::END.to_owned());
            let place = match group.first().and_then(|addition| addition.overridden()) {
                None => "at the top of its template".to_owned(),
                Some(old) => format!("into its template, below the line for {old}"),
            };
            text.push(format!("Put these lines {place}:{}", wording::indented(lines)));
        }
        if !self.superseded.is_empty() {
            text.push(format!("Remove from its template:{}", self.shown_superseded()));
        }
        if !self.repairs.is_empty() {
            text.push(format!(
                "Make these paths in its template absolute:{}",
                self.shown_repairs()
            ));
        }
        text.push(
            "After `jeton setup`, deploy the template, restart the VPN server, and run `jeton doctor`."
                .to_owned(),
        );
        Some(PlanStep::new(TaskKind::EditTemplate, text.join("\n")).about(name))
    }

    /// Returns the new lines, grouped by the line that they have to follow.
    fn template_groups(&self) -> Vec<Vec<&Addition>> {
        let mut additions: Vec<_> = self.additions.iter().collect();
        additions.sort_by_key(|addition| addition.position(&self.server));
        additions
            .chunk_by(|one, next| one.overridden() == next.overridden())
            .map(Vec::from)
            .collect()
    }
}
