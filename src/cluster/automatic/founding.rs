//! Creates the first ledger of a node with `cluster.peers`, and prevents a second ledger.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{CLOCK_ALLOWANCE, KeyPurpose, UnixSeconds};
use jeton_ledger::raft::OpenError;
use jeton_net::peers::node_files::{FileContents, InvitationTerms, PUBLIC_URL};
use jeton_service::node::config::{ConfigError, LocalSettings};

use super::home::NodeHome;
use super::{peer_rules, peers};
use crate::cluster::join::contents::{add_node_key, has_link_keys};
use crate::init::new_node::{SIGNING_KEYS, create_key};
use crate::recovery::ledger;

/// Fails if the node with the configuration `file` has peers, and one of them may have a ledger.
pub(crate) fn check_no_other_ledger(
    file: Option<&Path>,
    others_are_gone: bool,
) -> Result<(), Failure> {
    let Some(local) = LocalSettings::read(file)? else { return Ok(()) };
    if local.partial.cluster.is_ephemeral {
        return Err(ConfigError::Ephemeral.into());
    }
    Ok(peer_rules::check_alone(&peers::ask_all(&local)?, others_are_gone)?)
}

/// Returns the time before which a ledger that is created `now` refuses all links. Keys that are already
/// `trusted` may have signed links that another ledger has counted, on a machine whose clock is ahead.
pub(crate) fn first_start_time(trusted: &Path, now: UnixSeconds) -> UnixSeconds {
    if has_link_keys(trusted) { now.plus(CLOCK_ALLOWANCE.into()) } else { now }
}

/// Creates a ledger that starts at `born_at`, and whichever keys and settings the node is missing.
/// Returns their paths.
pub(crate) fn found(
    local: &LocalSettings,
    url: &PublicUrl,
    born_at: UnixSeconds,
) -> Result<Vec<PathBuf>, Failure> {
    let (config, dir) = (&local.partial, durable::parent(&local.path));
    if config.ledger.dir.exists() {
        return Err(ledger::explain(&OpenError::Exists(config.ledger.dir.clone())));
    }
    // The peers could not find the first node on a port that it has chosen itself.
    if local.cluster_addresses() == (None, None) {
        return Err(config.missing("cluster.listen"));
    }
    let settings = [(PUBLIC_URL.to_owned(), url.to_string().into())].into();
    let terms = InvitationTerms { settings, ..InvitationTerms::default() };
    let mut home = NodeHome::plan(local, &terms, &peers::own_addresses(local)?)?;

    let needs_keys = !has_link_keys(&config.keys.trusted);
    let signing = config.keys.signing.clone().unwrap_or_else(|| dir.join(SIGNING_KEYS));
    if config.keys.signing.is_none() && (needs_keys || signing.exists()) {
        home.inherited.set("keys.signing", SIGNING_KEYS);
    }
    let mut paths = home.contents(&FileContents::new())?.write(&local.path)?;
    if needs_keys {
        // The profile key is last, because a repeated run takes it to mean that all keys exist.
        for purpose in [KeyPurpose::Admin, KeyPurpose::Profile] {
            let (_, files) = create_key(&config.keys.trusted, &signing, purpose)?;
            paths.extend([files.public, files.private]);
        }
    } else {
        add_node_key(dir)?;
    }

    ledger::become_owner_above(&config.ledger.dir)?;
    ledger::create(&config.ledger.dir, born_at)?;
    paths.push(config.ledger.dir.clone());
    Ok(paths)
}
