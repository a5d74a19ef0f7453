//! `jeton setup --join` on a machine that has settings and keys: one that was restored from a backup,
//! wiped, or removed. It becomes a new member, and keeps its files, such as its minting keys.

use std::net::SocketAddr;
use std::path::{Path, absolute};

use jeton_core::failure::Failure;
use jeton_openvpn::probe::LeadsHere;
use jeton_openvpn::probe::routes::resolve;
use jeton_service::listeners::cluster::{JoinLine, NodeAddress};
use jeton_service::node::config::{ClusterAddresses, Config};

use super::inviting::check_free;
use super::join::applicant::{Applicant, terms};
use super::join::contents::NodeContents;
use super::join::eligibility::{check_may_join, has_ledger};
use super::join::{JoinTarget, join};
use super::joining;
use super::secret_choice::SecretChoice;
use super::starting::{NodeStart, TEST_LINK, UNFINISHED};
use crate::dialog::RunResult;
use crate::host::firewall::{self, PortClients};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, PlanStep, RunPlan};
use crate::host::settings_file::{SettingsEdit, listener_changes};
use crate::setup::SetupRequest;

/// What `jeton setup --join` will do on such a machine.
pub(crate) struct RejoinPlan<'a> {
    layout: &'a Layout,
    line: &'a JoinLine,
    config: Config,
    address: NodeAddress,
    secret: SecretChoice,
    /// `None` if the settings stay as they are.
    edit: Option<SettingsEdit>,
}

impl<'a> RejoinPlan<'a> {
    /// Returns `true` if `config` has no ledger, or if the cluster of `line` has removed its node.
    pub(crate) fn is_needed(config: &Config, line: &JoinLine) -> bool {
        !has_ledger(&config.ledger.dir, None)
            || terms(line).is_ok_and(|terms| check_may_join(config, &terms).is_ok())
    }

    /// Checks that `config` is from the cluster of `line`. The invitation stays valid.
    pub(crate) fn new(
        request: &'a SetupRequest<'_>,
        config: Config,
        line: &'a JoinLine,
        (listen, address): (Option<SocketAddr>, Option<&str>),
    ) -> Result<Self, Failure> {
        let layout = &request.layout;
        check_ledger_place(&config.ledger.dir, layout)?;
        let terms = terms(line)?;
        check_may_join(&config, &terms)?;

        let known = config.cluster.listener.as_ref();
        let new = choose_listener(known, line, (listen, address))?;
        // If a removed node still runs, the lock on its ledger gives the better error.
        if known != Some(&new) || !has_ledger(&config.ledger.dir, None) {
            check_free(new.listen)?;
        }
        let secret = match config.cluster.secret_file {
            Some(_) => SecretChoice::NotNeeded,
            None => SecretChoice::new(&terms, &line.address, request.is_interactive),
        };
        let mut changes = secret.settings();
        if known != Some(&new) {
            changes.extend(listener_changes(&new));
        }
        let edit =
            (!changes.is_empty()).then(|| SettingsEdit::new(&config, &changes)).transpose()?;
        Ok(Self { layout, line, config, address: new.address, secret, edit })
    }

    pub(crate) fn run_plan(&self) -> RunPlan {
        let (inviter, address) = (&self.line.address, &self.address);
        let (dir, ledger) = (self.layout.dir.display(), &self.config.ledger.dir);
        let mut steps = vec![
            (ChangeKind::Join, format!("join the cluster of {inviter}, as the new node {address}")),
            (ChangeKind::KeepSettings, format!("keep the settings and keys in {dir}")),
            (
                ChangeKind::CreateLedger,
                format!("create {}, with the key of the cluster", ledger.display()),
            ),
        ];
        if has_ledger(ledger, None) {
            let text = "keep the former ledger as ledger.removed".to_owned();
            steps.push((ChangeKind::KeepFormerLedger, text));
        }

        let mut plan: RunPlan =
            steps.into_iter().map(|(kind, text)| PlanStep::new(kind, text)).collect();
        plan.extend(self.secret.step(self.layout));
        plan.extend(NodeStart::steps_for(self.layout, self.layout.path(TEST_LINK).exists()));
        plan.extend(firewall::preparation(
            address.host(),
            address.port(),
            PortClients::KnownMachines,
        ));
        plan
    }

    /// Joins the cluster and creates the ledger. Returns what starts the node.
    pub(crate) fn carry_out(self, result: &mut RunResult) -> Result<NodeStart<'a>, Failure> {
        let (config, file) = (&self.config, &self.layout.path("jeton.toml"));
        let applicant = Applicant::persistent(self.line, &self.address, config);
        join(&applicant, JoinTarget::Existing { config, file }, |admitted| {
            let settings = self.edit.map(SettingsEdit::into_text);
            let mut contents = NodeContents { settings, ..NodeContents::default() };
            contents.add(UNFINISHED, "");
            self.secret.add_to(&mut contents, &admitted.supplies()?.enclosures)?;
            Ok(contents)
        })?;
        result.extend(self.secret.task(self.layout));
        Ok(NodeStart::new(self.layout, Config::load(Some(file))?))
    }
}

/// Returns the `known` addresses of the backup if this machine has them and no option replaces them,
/// and otherwise those of a new node.
pub(super) fn choose_listener(
    known: Option<&ClusterAddresses>,
    line: &JoinLine,
    (listen, address): (Option<SocketAddr>, Option<&str>),
) -> Result<ClusterAddresses, Failure> {
    let kept = known.filter(|known| listen.is_none() && address.is_none() && is_local(known));
    kept.cloned().map_or_else(|| joining::addresses(line, listen, address), Ok)
}

/// Returns `true` unless the address is known to belong to another machine.
fn is_local(known: &ClusterAddresses) -> bool {
    let host = known.address.host();
    LeadsHere::find(host, &resolve(host, 0)) != LeadsHere::No
}

/// Rejects a missing ledger in an unusual place, whose disk may just not be mounted.
fn check_ledger_place(configured: &Path, layout: &Layout) -> Result<(), Failure> {
    let usual = layout.path("ledger");
    if configured.exists() || absolute(configured).ok() == absolute(&usual).ok() {
        return Ok(());
    }
    Err(Failure::say(
        format!("{} is missing, and a join cannot create a ledger there", configured.display()),
        format!("set `ledger.dir` to {}, and run this again", usual.display()),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::Machine;

    #[test]
    fn only_a_missing_ledger_in_the_usual_place_is_created() {
        let machine = Machine::new();
        let (config, layout) =
            (machine.config(""), Layout::in_one(&machine.path("node").join(".")));
        check_ledger_place(&config.ledger.dir, &layout).unwrap();
        check_ledger_place(&machine.path("elsewhere"), &layout).unwrap_err();
        machine.create_dir("elsewhere");
        check_ledger_place(&machine.path("elsewhere"), &layout).unwrap();
    }

    #[test]
    fn keeps_the_old_address_only_if_this_machine_has_it() {
        for (address, expected) in [("127.0.0.1:7443", true), ("192.0.2.1:7443", false)] {
            let known = ClusterAddresses {
                listen: address.parse().unwrap(),
                address: address.parse().unwrap(),
            };
            assert_eq!(is_local(&known), expected);
        }
    }
}
