//! Asks about new addresses, and plans what follows from the answers.

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::findings::FindingName;
use jeton_service::node::config::Config;

use crate::host::layout::Layout;
use crate::host::plan::{Due, NoteKind, PlanStep, RunPlan, TaskKind};
use crate::server_edit::address_move::{AddressMove, NatUnit};
use crate::server_edit::server_plan::ServerPlan;
use crate::setup::changes::{NodeChanges, whole};
use crate::setup::decide::PlanChoice;
use crate::setup::decide::address::doubt_named_host;
use crate::setup::decide::address::{AddressChange, propose};
use crate::setup::observe::address::{AddressObserver, in_local, in_template};
use crate::setup::observe::profile_fit::ProfilePaths;
use crate::setup::request::AskOffer;

/// The answers about addresses, and the changes that they need outside of jeton's own files.
#[derive(Default)]
pub(in crate::setup) struct AddressPlan {
    /// The accepted host for profiles, which then counts as `--vpn-host`.
    pub(super) vpn_host: Option<String>,
    /// The accepted URL, which then counts as `--public-url`.
    pub(super) url: Option<PublicUrl>,
    pub(super) moves: Vec<AddressMove>,
    /// The changes that were not accepted, and are still worth mentioning.
    pub(super) open: Vec<AddressChange>,
    /// The better host, if the server does not answer at that of `--vpn-host`.
    pub(super) doubt: Option<AddressChange>,
    /// The changes to NAT rules, and the tasks for the edits that jeton cannot make.
    pub(super) steps: RunPlan,
    nat_unit: Option<NatUnit>,
}

impl AddressPlan {
    pub(super) fn ask(
        observer: &AddressObserver<'_>,
        named_host: Option<&str>,
        nat_unit: Option<NatUnit>,
        ask: AskOffer<'_>,
    ) -> Result<Self, Failure> {
        let facts = observer.facts(named_host, nat_unit.as_ref());
        let mut plan =
            Self { nat_unit, doubt: doubt_named_host(&facts, observer), ..Self::default() };
        for change in propose(&facts, observer) {
            let answer = if change.is_accepted {
                Some(true)
            } else {
                ask(&PlanChoice::ChangeAddress(change.clone()))?
            };
            if answer == Some(true) {
                plan.moves.extend(change.in_server);
                plan.url = change.url.or(plan.url);
                plan.vpn_host = change.in_profiles.then_some(change.new).or(plan.vpn_host);
            } else if answer.is_none() || change.is_urgent {
                // Someone who has said no needs no reminder, unless the old host seems dead.
                plan.open.push(change);
            }
        }
        Ok(plan)
    }

    /// Plans the accepted changes to `local` of the `servers`, and to the NAT rules.
    pub(super) fn move_servers(&mut self, servers: &mut [ServerPlan]) {
        for &moved in &self.moves {
            let AddressMove { old, new } = moved;
            for plan in &mut *servers {
                let has_old = in_local(&plan.server).any(|address| address == old);
                if has_old && !plan.move_local(moved) {
                    let name = plan.server.file.display();
                    let text = format!(
                        "Change `local {old}` to `local {new}` for {name}, and restart the VPN server."
                    );
                    self.steps.add(
                        PlanStep::new(TaskKind::EditLocalLine, text).about(format!("{name} {old}")),
                    );
                }
            }
            // jeton knows the rules of only one install script.
            let step =
                self.nat_unit.as_mut().and_then(|unit| unit.plan(moved)).unwrap_or_else(|| {
                    let text =
                        format!("If a NAT or firewall rule contains {old}, change it to {new}.");
                    PlanStep::new(TaskKind::CheckNatRules, text).about(old).due(Due::Later)
                });
            self.steps.add(step);
        }
    }

    pub(in crate::setup) fn change_nat_rules(&self) -> Result<(), Failure> {
        self.nat_unit.as_ref().map_or(Ok(()), NatUnit::carry_out)
    }
}

/// Returns where profiles connect once the `changes` have led to `config`.
pub(super) fn planned(config: &Config, changes: &NodeChanges) -> Vec<VpnAddress> {
    let template = ProfilePaths::of(config).map(|paths| whole(paths.template));
    match changes.files.iter().find(|(path, _)| Some(whole(path)) == template) {
        Some((_, text)) => VpnAddress::all_in(text),
        None => in_template(config),
    }
}

/// Says where profiles connect.
pub(super) fn note(addresses: &[VpnAddress]) -> Option<PlanStep> {
    let all: Vec<_> = addresses.iter().map(ToString::to_string).collect();
    let text = format!("New profiles connect to {}.", all.join("; "));
    (!all.is_empty()).then(|| PlanStep::new(NoteKind::ProfileAddresses, text))
}

/// Names the commands that send new profiles, if the first address of `old` is not among the `new`.
pub(super) fn renewal_task(old: &Config, new: &[VpnAddress], layout: &Layout) -> Option<PlanStep> {
    let before = in_template(old).into_iter().next().filter(|first| !new.contains(first))?;
    let option = layout.config_option();
    let mut text = format!("Existing profiles keep {before}. Send new ones: ");
    if old.ca_cert().is_some() {
        text += &format!(
            "jeton device renew{option} --outdated\n\
             For older certificates: jeton device renew{option} --from-pki"
        );
    } else {
        text += &format!("jeton device renew{option} --all");
    }
    if old.cluster.listener.is_some() {
        text += "\nBefore that, run `jeton setup` on each other node.";
    }
    let task = PlanStep::new(TaskKind::RenewDevices, text).due(Due::Last);
    Some(task.fixing(FindingName::DevicesOutdated.into()))
}
