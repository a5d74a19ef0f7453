//! What a command does once the service has recorded a block or a revocation: root's step in the
//! PKI, and showing the verdict of the service.

use std::collections::BTreeSet;

use jeton_access::enforce::pki::{PkiOutcome, PkiTarget};
use jeton_api::json::verdict::{AccessVerdict, VerdictList, VerdictQuery};
use jeton_api::json::ways_in::{Verdict, WayIn, WayInKind};
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use jeton_service::node::config::Config;
use serde::Serialize;
use serde_json::{Value, json};

use super::confirmation::WaitArgs;
use super::terminal::output;
use crate::client::{self, AdminClient};
use crate::grant::local_pki::{self, LocalPki};

/// What the service has recorded.
pub(super) struct RecordedChanges {
    pub(super) query: VerdictQuery,
    /// The certificates that root is to revoke in the PKI.
    pub(super) targets: Vec<PkiTarget>,
    /// The positions that the servers have to confirm, in their order.
    pub(super) positions: Vec<u64>,
}

/// A command that is about to record its change.
pub(super) struct Shutout<'a> {
    node: &'a AdminClient,
    config: &'a Config,
    wait: WaitArgs,
    pki: LocalPki<'a>,
}

/// The verdicts, and what has kept root from revoking.
pub(super) struct ShutoutResult {
    list: VerdictList,
    warnings: Vec<Problem>,
    /// Whether the profiles are exports, which leave no work for a repeated command. A repeat could
    /// even revoke a new export, because a router may give it the serial number of the lost one.
    has_exports: bool,
}

impl<'a> Shutout<'a> {
    pub(super) fn begin(node: &'a AdminClient, config: &'a Config, wait: WaitArgs) -> Self {
        Self { node, config, wait, pki: LocalPki::lock(config) }
    }

    /// Revokes in the PKI what root may revoke, and waits once for all verdicts.
    pub(super) fn finish(self, recorded: RecordedChanges) -> Result<ShutoutResult, Failure> {
        let outcome = self.pki.revoke(&recorded.targets, &self.node.passphrase);
        // Only the service says whose these are, so the administrator must see what root has done.
        let is_assigned =
            |it: &&PkiTarget| !it.is_named && !recorded.query.users.contains(&it.name);
        for PkiTarget { serial, name, .. } in outcome.revoked.iter().filter(is_assigned) {
            output::remark(&format!("revoked the assigned certificate {name} ({serial})"));
        }
        let mut result = recorded.judge(self.node, self.wait)?;
        result.warnings = obstacle_warnings(&outcome);
        result.has_exports = self.config.has_appliance();

        // Without `jeton enforce`, only this command may reach the management socket. The verdict
        // says already that a tunnel may remain.
        if result.list.verdicts.iter().any(|verdict| verdict.tunnels_left.is_some()) {
            let mut users = revoked_users(&outcome);
            users.extend(recorded.query.users);
            local_pki::disconnect(self.config, &users);
        }
        Ok(result)
    }
}

impl RecordedChanges {
    /// Waits for the verdicts.
    pub(super) fn judge(
        &self,
        node: &AdminClient,
        wait: WaitArgs,
    ) -> Result<ShutoutResult, Failure> {
        let since = self.positions.iter().copied().min();
        let query = VerdictQuery { since, ..self.query.clone() };
        let list = client::confirmation::verdicts(node, &query, wait.time());
        let list = list.map_err(|error| {
            let why = Failure::from(error);
            Failure::say(
                format!(
                    "jeton saved the revocation, but could not check its effect: {}",
                    why.reason()
                ),
                "`jeton status` lists the VPN servers; it is safe to repeat this command",
            )
        })?;
        Ok(ShutoutResult { list, warnings: Vec::new(), has_exports: false })
    }
}

/// Returns the certificates among the `open_ways` of `user`.
pub(super) fn pki_targets(user: &UserName, open_ways: &[WayIn]) -> Vec<PkiTarget> {
    open_ways.iter().filter_map(|way| PkiTarget::of_way(user, way)).collect()
}

pub(super) fn revoked_users(outcome: &PkiOutcome) -> BTreeSet<UserName> {
    outcome.revoked.iter().map(|target| target.name.clone()).collect()
}

pub(super) fn obstacle_warnings(outcome: &PkiOutcome) -> Vec<Problem> {
    let causes = outcome.obstacles.iter().map(|obstacle| &obstacle.cause);
    causes
        .map(|cause| Problem::warning(format!("a certificate is not revoked in the PKI: {cause}")))
        .collect()
}

impl ShutoutResult {
    /// Returns the text for people, the worst verdict first.
    pub(super) fn text(&self) -> String {
        let mut verdicts: Vec<_> = self.list.verdicts.iter().collect();
        verdicts.sort_by_key(|one| (one.verdict, &one.doubts));
        let have_same_doubts = |one: &&AccessVerdict, other: &&AccessVerdict| {
            [one.verdict, other.verdict] == [Verdict::Unchecked; 2] && one.doubts == other.doubts
        };

        let mut lines = Vec::new();
        for group in verdicts.chunk_by(have_same_doubts) {
            for AccessVerdict { verdict, summary, open_ways, .. } in group {
                if open_ways.is_empty() {
                    lines.push(format!(
                        "{summary}{}",
                        if *verdict == Verdict::Out { '.' } else { ':' }
                    ));
                }
                for (number, WayIn { cause, remedy, .. }) in open_ways.iter().enumerate() {
                    let start = if number == 0 { summary.as_str() } else { "  also" };
                    lines.extend([format!("{start}: {cause}"), format!("  to fix it: {remedy}")]);
                }
            }
            for first in group.iter().take(1) {
                let start = if first.verdict == Verdict::Open { "not checked: " } else { "" };
                lines.extend(first.doubts.iter().map(|doubt| format!("  {start}{doubt}")));
            }
        }
        lines.into_iter().map(|line| line + "\n").collect()
    }

    /// Returns the fields of each of `recorded`, updated by those of its verdict and of the servers.
    pub(super) fn to_json(&self, recorded: impl IntoIterator<Item = impl Serialize>) -> Vec<Value> {
        let merge = |(recorded, verdict): (_, &AccessVerdict)| {
            let mut fields = serde_json::Map::new();
            for part in [json!(recorded), json!(self.list.confirmation), json!(verdict)] {
                if let Value::Object(part) = part {
                    fields.extend(part);
                }
            }
            // A handshake says nothing about another way in.
            if verdict.verdict == Verdict::Open {
                fields.insert("proof".to_owned(), "none".into());
            }
            Value::Object(fields)
        };
        recorded.into_iter().zip(&self.list.verdicts).map(merge).collect()
    }

    /// Prints the warnings, and fails if a verdict is `open`.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        let Some(way) = self.list.verdicts.iter().find_map(|one| one.open_ways.first()) else {
            return Ok(());
        };
        self.warnings.iter().for_each(output::report);
        let is = if way.kind == WayInKind::Unlisted { "may be" } else { "is" };
        let repeat = if self.has_exports {
            ""
        } else {
            ". Then repeat this command, which finishes what is left"
        };
        Err(Failure::say(
            format!("access {is} only partly revoked: {}", way.cause),
            format!("the output says how to remove the remaining access{repeat}"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(verdict: Verdict, summary: &str, doubts: &[&str], ways: usize) -> AccessVerdict {
        AccessVerdict {
            verdict,
            summary: summary.to_owned(),
            open_ways: vec![WayIn::new(WayInKind::Password, "cause", "remedy"); ways],
            doubts: doubts.iter().map(ToString::to_string).collect(),
            tunnels_left: None,
            pki_certificate: None,
            steps: Vec::new(),
        }
    }

    fn result(verdicts: Vec<AccessVerdict>) -> ShutoutResult {
        let list = VerdictList { verdicts, ..VerdictList::default() };
        ShutoutResult { list, warnings: Vec::new(), has_exports: false }
    }

    #[test]
    fn shows_the_worst_verdict_first_and_a_shared_doubt_once() {
        let mut verdicts = vec![
            verdict(Verdict::Out, "a is out", &[], 0),
            verdict(Verdict::Unchecked, "b is blocked", &["doubt"], 0),
            verdict(Verdict::Unchecked, "c is blocked", &["doubt"], 0),
        ];
        assert!(result(verdicts.clone()).conclude().is_ok());

        verdicts.push(verdict(Verdict::Open, "d can connect", &["doubt"], 2));
        let result = result(verdicts);
        assert_eq!(
            result.text(),
            "d can connect: cause\n  to fix it: remedy\n  also: cause\n  to fix it: \
             remedy\n  not checked: doubt\nb is blocked:\nc is blocked:\n  doubt\na is out.\n"
        );
        let failure = result.conclude().unwrap_err();
        assert_eq!(failure.reason(), "access is only partly revoked: cause");
        assert!(failure.hint().contains("repeat this command"));
    }
}
