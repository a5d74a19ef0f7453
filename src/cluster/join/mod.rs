//! Joins a node that keeps its ledger. `jeton setup --join`, `jeton cluster join` and `jeton serve` with
//! `cluster.peers` all call [`join`], and differ only in the files that they add.
//!
//! ```text
//! addresses      where a new node listens, and where the others reach it
//! applicant      asks the cluster for admission
//! eligibility    whether an existing node may join a given cluster
//! contents       writes the keys, files and settings that a node is missing
//! ledger_place   gives an existing node its new ledger
//! ```
//!
//! A join takes effect with one rename, that of the ledger, and all other files are on disk by then.
//! After a crash before that rename, the next join starts over under a new node id, and keeps the files
//! that are in place. After a later crash, [`finish_interrupted`](crate::init::staging::finish_interrupted)
//! moves the remaining files of a new node out of their hidden directory.

pub(super) mod addresses;
pub(super) mod applicant;
pub(super) mod contents;
pub(super) mod eligibility;
mod ledger_place;

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_ledger::NodeId;
use jeton_service::node::config::Config;
use jeton_service::node::startup::runtime;

use self::applicant::{Admitted, Applicant};
use self::contents::{NodeContents, add_trusted_keys};
use self::ledger_place::LedgerPlace;
use crate::host::layout::{LEDGER, Layout};
use crate::init::staging::{self, Staging};

/// The machine that joins.
#[derive(Clone, Copy)]
pub(super) enum JoinTarget<'a> {
    /// It has no settings yet, and gets the files and directories `names`, all or none. The first two
    /// must be the ledger and `keys`, and the last one jeton.toml.
    New { layout: &'a Layout, names: &'a [&'a str] },
    /// It has settings, which belong into `file`, and keeps all of its files.
    Existing { config: &'a Config, file: &'a Path },
}

/// Why a join has failed.
pub(super) enum JoinFailure {
    /// The cluster has not confirmed an admission, so another attempt does no harm.
    NotAdmitted(Failure),
    /// The cluster has added this node id, which will never start.
    NotStored(NodeId, Failure),
}

/// Has the cluster admit `applicant`, and then writes whatever `target` is missing of the cluster's
/// trusted keys and of the `contents`, and finally its ledger.
pub(super) fn join(
    applicant: &Applicant<'_>,
    target: JoinTarget<'_>,
    contents: impl FnOnce(&Admitted) -> Result<NodeContents, Failure>,
) -> Result<NodeId, JoinFailure> {
    // Prepare the disk first, because the admission uses up the invitation.
    let place = NodePlace::prepare(target).map_err(JoinFailure::NotAdmitted)?;
    let admitted = applicant.apply().map_err(JoinFailure::NotAdmitted)?;
    let stored = contents(&admitted).and_then(|contents| {
        add_trusted_keys(&place.trusted_dir(), &admitted.welcome.trusted)?;
        contents.write(&place.settings_file())?;
        place.commit(&admitted)
    });
    stored.map_err(|failure| JoinFailure::NotStored(admitted.node_id, failure))?;
    Ok(admitted.node_id)
}

/// A [`JoinTarget`] that is ready to be written to.
enum NodePlace<'a> {
    New { staging: Staging, names: &'a [&'a str] },
    Existing { ledger: LedgerPlace, trusted: &'a Path, file: &'a Path },
}

impl<'a> NodePlace<'a> {
    fn prepare(target: JoinTarget<'a>) -> Result<Self, Failure> {
        Ok(match target {
            JoinTarget::New { layout, names } => {
                Self::New { staging: Staging::begin(layout, names)?, names }
            }
            JoinTarget::Existing { config, file } => {
                let ledger = LedgerPlace::prepare(&config.ledger.dir)?;
                Self::Existing { ledger, trusted: &config.keys.trusted, file }
            }
        })
    }

    fn trusted_dir(&self) -> PathBuf {
        match self {
            Self::New { staging, .. } => staging.path("keys/trusted"),
            Self::Existing { trusted, .. } => trusted.to_path_buf(),
        }
    }

    fn settings_file(&self) -> PathBuf {
        match self {
            Self::New { staging, .. } => staging.path("jeton.toml"),
            Self::Existing { file, .. } => file.to_path_buf(),
        }
    }

    /// Creates the ledger, and moves it into place.
    fn commit(self, admitted: &Admitted) -> Result<(), Failure> {
        match self {
            Self::New { staging, names } => {
                runtime()?.block_on(admitted.write_ledger(&staging.path(LEDGER)))?;
                staging.publish(names)
            }
            Self::Existing { ledger, file, .. } => {
                ledger.fill(admitted)?;
                // The node has joined, even if the leftovers of an earlier attempt cannot be removed.
                let _ = staging::remove_hidden(durable::parent(file));
                Ok(())
            }
        }
    }
}

/// Explains the failure of a join by invitation.
impl From<JoinFailure> for Failure {
    fn from(failure: JoinFailure) -> Self {
        match failure {
            JoinFailure::NotAdmitted(failure) => failure,
            JoinFailure::NotStored(id, failure) => Self::say(
                failure.reason(),
                format!(
                    "the cluster has already added the node: run `jeton cluster remove {id}` there. \
                     Then fix the problem, and run this again with a new invitation"
                ),
            ),
        }
    }
}
