//! `jeton enforce`: keeps VPN servers current, and says which of them have to confirm.

mod add;
mod daemon;
mod pki;
mod probing;

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueHint};
use jeton_api::json::servers::{ServerRemoval, ServersRemoved};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;
use jeton_openvpn::server::{ManagementChoice, ManagementSettings};

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::client::endpoint::NodeUrl;

const EXAMPLES: &str = "\
Examples:
  systemctl enable --now jeton-enforce     # for the servers in [openvpn] of jeton.toml
  jeton enforce add gateway2 --output gateway2.credential
                                           # here, for a VPN server on another machine
  jeton enforce --node https://node1.example.com:8444 --token-file gateway2.credential \\
      --ca-cert jeton-ca.crt --openvpn /etc/openvpn/server/server.conf
                                           # on that machine, as root

A command that revokes devices waits until each VPN server has confirmed. `jeton status`
lists the servers. If `jeton serve` may write a server's files and open its management
socket, it updates the files and disconnects devices by itself.

On the machine that runs `jeton serve`, this command also confirms each revocation by a
harmless handshake with each server, unless `openvpn.probe` is false. That needs root and
the `openvpn` binary.";

const REMOVE_EXAMPLES: &str = "\
Examples:
  jeton enforce remove gateway2            # a machine, its servers and its credential
  jeton enforce remove gateway2/tcp.conf   # one server; it is back if it reports again";

/// Make VPN servers refuse and disconnect revoked devices
///
/// This writes the CRL and the gate's rules where each server reads them, disconnects revoked
/// devices through the management socket, and reports to `jeton serve`. It never signals or
/// restarts a server. If another program overwrites those files, this command restores them, even
/// while `jeton serve` is down.
#[derive(Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(crate) struct EnforceArgs {
    #[command(subcommand)]
    command: Option<EnforceCommand>,

    /// The configuration of an OpenVPN server; repeat it for each [default: openvpn.config in
    /// jeton.toml]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    openvpn: Vec<PathBuf>,

    /// URL of jeton's admin listener; in a cluster, repeat the option to name fallbacks [default:
    /// the service on this machine]
    #[arg(long = "node", value_name = "URL", value_hint = ValueHint::Url)]
    #[arg(requires = "token_file", requires = "openvpn")]
    nodes: Vec<NodeUrl>,

    /// A file with the credential from `jeton enforce add`
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "nodes")]
    token_file: Option<PathBuf>,

    /// Accept only CRLs of this CA [default: profiles.ca_cert in jeton.toml]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    ca_cert: Option<PathBuf>,

    /// With --node: the management socket to use in place of the server's own, as a path or
    /// HOST:PORT; repeat it for each --openvpn
    #[arg(long, value_name = "SOCKET", value_hint = ValueHint::AnyPath, requires = "nodes")]
    management: Vec<ManagementChoice>,

    /// A file with the password of that socket
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "management")]
    management_password_file: Option<PathBuf>,
}

#[derive(Subcommand)]
enum EnforceCommand {
    Add(add::AddArgs),
    Approve(pki::ApproveArgs),
    /// Remove a VPN server or a machine, so that revocations no longer wait for it
    #[command(after_help = REMOVE_EXAMPLES)]
    Remove {
        /// Name of the server or machine, as `jeton cluster status` lists it
        name: String,

        /// Output format
        #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
        format: ChangeFormat,

        #[command(flatten)]
        node: NodeChoice,
    },
}

pub(crate) fn run(args: EnforceArgs, global: &Global) -> Result<(), Failure> {
    let EnforceArgs {
        command,
        openvpn,
        nodes,
        token_file,
        ca_cert,
        management,
        management_password_file,
    } = args;
    match (command, token_file) {
        (None, None) => daemon::beside_node(&openvpn, ca_cert.as_deref(), global),
        (None, Some(file)) => {
            let management =
                ManagementSettings::new(&openvpn, management, management_password_file).map_err(
                    |why| {
                        Failure::say(format!("--management {why}"), "repeat it for each --openvpn")
                    },
                )?;
            daemon::elsewhere(&openvpn, ca_cert.as_deref(), &nodes, &file, management)
        }
        (Some(EnforceCommand::Add(args)), _) => add::run(&args, global),
        (Some(EnforceCommand::Approve(args)), _) => pki::approve(&args, &global.load()?),
        (Some(EnforceCommand::Remove { name, format, node }), _) => {
            let node = node.open(global)?;
            let removal = ServerRemoval { name };
            let done: ServersRemoved = node.post(AdminRole::Admin, "servers/removals", &removal)?;
            output::show_change(format, format!("removed {}", done.removed.join(", ")), &done)
        }
    }
}
