//! Checks that a node with settings, keys or a ledger of its own may join a given cluster.

use std::collections::BTreeSet;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::token::KeyPurpose;
use jeton_ledger::NodeId;
use jeton_ledger::raft::{Identity, IdentityError};
use jeton_net::peers::node_files::InvitationTerms;
use jeton_service::node::config::Config;

use super::applicant::bad_answer;
use super::contents::has_link_keys;

/// Returns `true` if `dir` contains a ledger, unless it is that of the `removed` node. A damaged ledger
/// counts, so that opening it reports the damage.
pub(crate) fn has_ledger(dir: &Path, removed: Option<NodeId>) -> bool {
    match Identity::read(dir) {
        Ok(identity) => Some(identity.node_id) != removed,
        Err(error) => !matches!(error, IdentityError::Missing(_)),
    }
}

/// Rejects a node whose ledger or keys are from another cluster, and one that is still a member.
pub(crate) fn check_may_join(config: &Config, terms: &InvitationTerms) -> Result<(), Failure> {
    let dir = &config.ledger.dir;
    if !has_ledger(dir, None) {
        let has_keys = has_link_keys(&config.keys.trusted);
        return if has_keys { check_keys_are_from(config, terms) } else { Ok(()) };
    }

    let cluster = terms.cluster.as_ref().ok_or_else(bad_answer)?;
    let (why, hint) = match Identity::read(dir) {
        Err(_) => ("it cannot be read", "`jeton config check` says why"),
        Ok(own) if own.ledger_id != cluster.ledger_id => {
            ("it is not the ledger of that cluster", "name a new directory, or move this one away")
        }
        Ok(own) if cluster.members.contains(&own.node_id) => {
            ("this node is still a member", "start it, or first remove it from the cluster")
        }
        Ok(_) => return Ok(()),
    };
    let error = format!("{} already exists, and {why}", dir.display());
    Err(Failure::say(error, format!("nothing was changed; {hint}")))
}

/// Checks that the trusted keys of `config` are those of the cluster with `terms`.
fn check_keys_are_from(config: &Config, terms: &InvitationTerms) -> Result<(), Failure> {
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
    if !terms.keys.is_disjoint(keys) {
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
    fn a_backup_must_share_a_key_with_the_cluster() {
        let config = Machine::new().config("public_url = 'https://a.example.com'");
        let own = BTreeSet::from(["old".to_owned(), "both".to_owned()]);
        for (keys, url, expected) in [
            (vec!["both", "new"], "https://b.example.com", true),
            (vec!["new"], "https://a.example.com", false),
            (vec![], "https://a.example.com", false),
        ] {
            let terms = json!({ "keys": keys, "settings": { "public_url": url } });
            let result = check_origin(&config, &own, &serde_json::from_value(terms).unwrap());
            assert_eq!(result.is_ok(), expected, "{keys:?} {url}");
        }
    }
}
