//! `jeton cluster promote|demote|replace|remove|lead`: changes the membership.

use clap::{Args, Subcommand};
use jeton_api::json::cluster::{
    Demotion, Leading, Members, MembersChanged, NewMemberChange, Promotion, Removal, Replacement,
};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::client::members;

/// The changes to the membership, all through the node on this machine.
#[derive(Debug, Subcommand)]
pub(super) enum ChangeCommand {
    /// Promote learners to voters, all in one change
    ///
    /// The number of voters is always odd, so promote two at a time. The command waits a short time
    /// for the learners to catch up.
    #[command(after_help = "\
Examples:
  jeton cluster promote --all                # from one voter to three
  jeton cluster promote 3f2a 9c01
  jeton cluster promote node2.example.com:7443 node3.example.com:7443")]
    Promote {
        /// Ids, at least the first 4 digits of each, or addresses
        #[arg(value_name = "NODE", required_unless_present = "all")]
        nodes: Vec<String>,

        /// Promote all learners, after waiting up to a minute for them
        #[arg(long, conflicts_with = "nodes")]
        all: bool,

        #[command(flatten)]
        options: ChangeOptions,
    },

    /// Demote voters to learners, all in one change
    #[command(after_help = "\
Examples:
  jeton cluster demote 3f2a 9c01             # from three voters to one")]
    Demote(NodesArgs),

    /// Replace a voter with a learner, and remove the voter
    ///
    /// Use this for a voter that is lost. The number of voters stays the same.
    #[command(after_help = "\
Examples:
  jeton cluster replace 3f2a --by 77b0       # remove 3f2a for good, make 77b0 a voter")]
    Replace {
        /// Voter to remove: its id, at least the first 4 digits of it, or its address
        #[arg(value_name = "NODE")]
        old: String,

        /// Learner that becomes a voter
        #[arg(long, value_name = "NODE")]
        by: String,

        #[command(flatten)]
        options: ChangeOptions,
    },

    /// Remove nodes for good
    ///
    /// The other nodes ignore a removed node, and its ledger can never be used again. To bring the
    /// machine back, move its ledger away and let it join again.
    #[command(after_help = "\
Examples:
  jeton cluster remove 3f2a                  # remove a learner
  jeton cluster replace 3f2a --by 77b0       # remove a voter; a learner takes its place

A removed node still has the private key of the cluster's CA. If its disk was stolen, see
\"A node is stolen\" in the manual.")]
    Remove(NodesArgs),

    /// Transfer the leadership to another voter
    #[command(after_help = "\
Examples:
  jeton cluster lead 9c01

A leader that stops after `kill -TERM` transfers the leadership by itself.")]
    Lead {
        /// Id of the voter, at least the first 4 digits of it, or its address
        #[arg(value_name = "NODE")]
        node: String,

        #[command(flatten)]
        options: ChangeOptions,
    },
}

#[derive(Args, Debug)]
pub(super) struct NodesArgs {
    /// Ids, at least the first 4 digits of each, or addresses
    #[arg(value_name = "NODE", required = true)]
    nodes: Vec<String>,

    #[command(flatten)]
    options: ChangeOptions,
}

#[derive(Args, Debug)]
pub(super) struct ChangeOptions {
    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

/// Sends the change to the node. During an election the node itself tries again.
pub(super) fn run(command: &ChangeCommand, global: &Global) -> Result<(), Failure> {
    let ChangeOptions { format, node } = command.options();
    let node = node.open(global)?;
    let request = if let ChangeCommand::Promote { all: true, .. } = command {
        let promote = members::wait_for_learners(&node, output::remark)?;
        if promote.is_empty() {
            let answer = MembersChanged {
                changed: "nothing changed: all nodes are voters or ephemeral".into(),
            };
            return output::show_change(*format, &answer.changed, &answer);
        }
        NewMemberChange::Promote(Promotion { promote })
    } else {
        command.request(&members::request(&node)?)?
    };
    let answer: MembersChanged = node.post(AdminRole::Admin, "cluster/changes", &request)?;
    output::show_change(*format, &answer.changed, &answer)
}

impl ChangeCommand {
    const fn options(&self) -> &ChangeOptions {
        match self {
            Self::Demote(args) | Self::Remove(args) => &args.options,
            Self::Promote { options, .. }
            | Self::Replace { options, .. }
            | Self::Lead { options, .. } => options,
        }
    }

    fn request(&self, members: &Members) -> Result<NewMemberChange, Failure> {
        let all = |names: &[String]| -> Result<_, Failure> {
            names.iter().map(|name| members::named(members, name)).collect()
        };
        Ok(match self {
            Self::Promote { nodes, .. } => {
                NewMemberChange::Promote(Promotion { promote: all(nodes)? })
            }
            Self::Demote(args) => NewMemberChange::Demote(Demotion { demote: all(&args.nodes)? }),
            Self::Remove(args) => NewMemberChange::Remove(Removal { remove: all(&args.nodes)? }),
            Self::Replace { old, by, .. } => {
                let replace = members::named(members, old)?;
                let by = members::named(members, by)?;
                NewMemberChange::Replace(Replacement { replace, by })
            }
            Self::Lead { node, .. } => {
                NewMemberChange::Lead(Leading { lead: members::named(members, node)? })
            }
        })
    }
}
