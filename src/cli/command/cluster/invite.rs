//! `jeton cluster invite`: prints a join line for one new node.

use std::io::{self, IsTerminal as _};

use clap::Args;
use jeton_api::json::cluster::Invite;
use jeton_core::failure::Failure;
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::join_line;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cluster;

const EXAMPLES: &str = "\
Examples:
  jeton cluster invite --address node1.example.com --signer      # for the second node
  jeton cluster invite
  jeton cluster invite | ssh node3 jeton setup --join - --yes

The line has the address of this node, the fingerprint of the cluster's CA, and a secret. It
works once, within 15 minutes, while this node runs.";

/// Print a join line for one new node
///
/// Keep the line secret. The machine that uses it becomes a member, and gets the key of the
/// cluster, the shared secret, the TLS key of the profiles, and the key of the HTTPS certificate.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct InviteArgs {
    /// Where the other nodes reach this one; the default port is 7443. If jeton does not listen for
    /// them yet, this adds `[cluster]` to jeton.toml and restarts the service
    #[arg(long, value_name = "HOST[:PORT]", value_parser = join_line::host_or_address)]
    #[arg(conflicts_with = "node-url")]
    address: Option<String>,

    /// Give the new node the key of the CA, so that links work while this node is down. The holder
    /// of that key can connect to the VPN as any user
    #[arg(long, conflicts_with = "node-url")]
    signer: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &InviteArgs, global: &Global) -> Result<(), Failure> {
    let config = args.node.config(global)?;
    let node = args.node.open(global)?;
    let Invite { line, expires_at } = if args.node.is_local() {
        let options = (args.address.as_deref(), args.signer);
        cluster::invite(config, &node, options, args.node.passphrase(), output::remark)?
    } else {
        node.invite()?
    };
    let json = json!({ "line": line.as_str(), "expires_at": expires_at.to_string() });
    output::secret().show(&output::change(args.format, &*line, &json)?)?;
    if args.format == ChangeFormat::Text {
        // A script, such as that of the Helm chart, gets the text that it always got.
        let is_guided = args.address.is_some() || args.signer || io::stdout().is_terminal();
        let command = if is_guided { "setup --join" } else { "cluster join" };
        output::remark(&format!(
            "This line works once, until {expires_at}. On the new machine, paste it into:\n  jeton \
             {command} -"
        ));
    }
    Ok(())
}
