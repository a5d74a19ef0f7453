//! `jeton cluster join`: makes this machine a new node of a cluster.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_service::listeners::cluster::NodeAddress;
use serde_json::json;

use crate::cli::join_line;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cluster::join_bare;
use crate::host::layout::Layout;

const EXAMPLES: &str = "\
Examples:
  jeton cluster join -                       # paste the line and press Enter
  ssh node1 jeton cluster invite | jeton cluster join -
  jeton cluster join - --listen 0.0.0.0:7443 --address node2.example.com:7443

The line comes from `jeton cluster invite` on a running node. This creates jeton.toml,
keys/trusted, ledger, tls, and an admin key in node-key. The new node cannot mint. Next,
set the source of profiles in jeton.toml and start the node. It is a learner and serves
links like any other node; `jeton cluster promote` makes it a voter.

`jeton setup --join -` does all of that in one command.";

/// Only join a cluster; `jeton setup --join` does this and the rest
///
/// This creates a complete node or, if it fails, nothing. It talks only to the cluster that the line
/// names. A node that was removed from that cluster, or has lost its ledger, gets a new ledger and
/// keeps its settings and keys.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct JoinArgs {
    /// `-` to read the join line from stdin, which keeps it out of `ps`, or the line itself
    #[arg(value_name = "LINE")]
    line: String,

    /// Directory of the node; created if it does not exist [default: for root, the directories of
    /// the service, if jeton was installed as a package; else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,

    /// Where to listen for other nodes [default: all addresses, the port of the inviting node]
    #[arg(long, value_name = "ADDRESS:PORT", env = "JETON_CLUSTER_LISTEN")]
    listen: Option<SocketAddr>,

    /// Where other nodes connect to [default: the address from which this machine connects to the
    /// inviting node, and the port of --listen]
    #[arg(long, value_name = "HOST:PORT", env = "JETON_CLUSTER_ADDRESS")]
    address: Option<NodeAddress>,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: JoinArgs) -> Result<(), Failure> {
    let line = join_line::read(&args.line)?;
    let layout = Layout::choose(args.dir.as_deref());
    let node = join_bare(&line, args.listen, args.address, &layout)?;
    let json = json!({ "node_id": node.node_id, "address": node.address.to_string() });
    output::show_change(args.format, node.node_id, &json)?;
    node.next_steps.iter().for_each(|text| output::remark(text));
    Ok(())
}
