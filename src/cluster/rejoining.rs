//! Joins a machine whose configuration and keys were restored from a backup, and that has no ledger.
//! It becomes a new member, and keeps all that a join never sends, such as its minting keys.

use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::path::{Path, absolute};

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::token::KeyPurpose;
use jeton_service::listeners::cluster::{JoinLine, NodeAddress};
use jeton_service::node::config::{ClusterAddresses, Config};
use jeton_service::peers::node_files::InvitationTerms;

use super::inviting::check_free;
use super::join::{self, Applicant};
use super::joining::{self, public_url};
use super::starting::NodeStart;
use crate::host::firewall;
use crate::host::layout::Layout;
use crate::host::settings_file::{SettingsEdit, listener_changes};

/// What `jeton setup --join` will do on a restored machine.
pub(crate) struct RejoinPlan<'a> {
    layout: &'a Layout,
    line: &'a JoinLine,
    address: NodeAddress,
    /// `None` if the machine has the addresses of the one that it replaces.
    edit: Option<SettingsEdit>,
}

impl<'a> RejoinPlan<'a> {
    /// Returns `true` if `config` has no ledger.
    pub(crate) fn is_needed(config: &Config) -> bool {
        config.ledger.dir.try_exists().is_ok_and(|exists| !exists)
    }

    /// Checks that `config` is from the cluster of `line`. The invitation stays valid.
    pub(crate) fn new(
        layout: &'a Layout,
        config: &Config,
        line: &'a JoinLine,
        (listen, address): (Option<SocketAddr>, Option<&str>),
    ) -> Result<Self, Failure> {
        check_ledger_place(&config.ledger.dir, layout)?;
        check_keys_are_from(config, &joining::terms(line)?)?;

        let known = config.cluster.listener.as_ref();
        let new = choose_listener(known, line, (listen, address))?;
        check_free(new.listen)?;
        let edit =
            (known != Some(&new)).then(|| SettingsEdit::new(config, &listener_changes(&new)));
        Ok(Self { layout, line, edit: edit.transpose()?, address: new.address })
    }

    pub(crate) fn notes(&self) -> Vec<String> {
        firewall::remedies(self.address.host(), self.address.port())
    }

    pub(crate) fn steps(&self) -> Vec<String> {
        let mut steps = vec![
            format!("join the cluster of {}, as the new node {}", self.line.address, self.address),
            format!("keep the settings and keys in {}", self.layout.dir.display()),
            format!("create {}, with the key of the cluster", self.layout.path("ledger").display()),
        ];
        steps.extend(NodeStart::steps_for(self.layout, false));
        steps
    }

    /// Joins the cluster and creates the ledger. Returns what starts the node.
    pub(crate) fn carry_out(self) -> Result<NodeStart<'a>, Failure> {
        // The ledger is last, because a run that finds one takes the join for done.
        NodeStart::mark_unfinished(self.layout)?;
        self.edit.iter().try_for_each(SettingsEdit::write)?;
        let applicant = Applicant {
            line: self.line,
            address: &self.address,
            wants_files: false,
            machine: None,
        };
        join::add_member(&applicant, self.layout, &["ledger"], |_, _| Ok(()), joining::retry_hint)?;
        Ok(NodeStart::new(self.layout, Config::load(Some(&self.layout.path("jeton.toml")))?))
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

/// Returns `true` if the address leads to this machine. It sends nothing.
fn is_local(known: &ClusterAddresses) -> bool {
    UdpSocket::bind((known.address.host(), 0)).is_ok()
}

fn check_ledger_place(configured: &Path, layout: &Layout) -> Result<(), Failure> {
    let usual = layout.path("ledger");
    if absolute(configured).ok() == absolute(&usual).ok() {
        return Ok(());
    }
    Err(Failure::say(
        format!("{} is missing, and a join cannot create a ledger there", configured.display()),
        format!("set `ledger.dir` to {}, and run this again", usual.display()),
    ))
}

/// Checks that the trusted keys of `config` are those of the cluster with `terms`.
pub(crate) fn check_keys_are_from(config: &Config, terms: &InvitationTerms) -> Result<(), Failure> {
    let keyring = Keyring::load(&config.keys.trusted)?;
    let for_links = keyring.iter().filter(|(_, trusted)| trusted.purpose == KeyPurpose::Profile);
    check_origin(config, &for_links.map(|(_, trusted)| trusted.key.sha256()).collect(), terms)
}

/// Rejects the configuration of another installation, which trusts the link `keys`. The cluster has
/// not counted the uses of its links, so they would work again.
fn check_origin(
    config: &Config,
    keys: &BTreeSet<String>,
    terms: &InvitationTerms,
) -> Result<(), Failure> {
    let is_same = if terms.keys.is_empty() {
        config.public_url == Some(public_url(terms)?)
    } else {
        !terms.keys.is_disjoint(keys)
    };
    if is_same {
        return Ok(());
    }
    Err(Failure::say(
        format!("{} has no ledger, and is not from a node of that cluster", config.name()),
        "nothing was changed. To join with the cluster's settings, move its directory away, and run \
         this again",
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::test_machine::Machine;

    #[test]
    fn a_backup_must_share_a_key_with_the_cluster_or_its_url_with_an_older_one() {
        let config = Machine::new().config("public_url = 'https://a.example.com'");
        let own = BTreeSet::from(["old".to_owned(), "both".to_owned()]);
        for (keys, url, expected) in [
            (vec!["both", "new"], "https://b.example.com", true),
            (vec!["new"], "https://a.example.com", false),
            (vec![], "https://a.example.com", true),
            (vec![], "https://b.example.com", false),
        ] {
            let terms = json!({ "keys": keys, "settings": { "public_url": url } });
            let result = check_origin(&config, &own, &serde_json::from_value(terms).unwrap());
            assert_eq!(result.is_ok(), expected, "{keys:?} {url}");
        }
    }

    #[test]
    fn only_a_missing_ledger_in_the_usual_place_is_created() {
        let machine = Machine::new();
        let (config, layout) =
            (machine.config(""), Layout::in_one(&machine.path("node").join(".")));
        assert!(RejoinPlan::is_needed(&config));
        check_ledger_place(&config.ledger.dir, &layout).unwrap();
        check_ledger_place(&machine.path("elsewhere"), &layout).unwrap_err();
        machine.create_dir("node/ledger");
        assert!(!RejoinPlan::is_needed(&config));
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
