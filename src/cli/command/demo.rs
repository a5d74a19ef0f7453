//! `jeton demo`: a complete node on this machine, without any setup.

use std::future::pending;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::text::shell;
use jeton_mint::Minted;
use jeton_service::node::config::LogLevel;
use jeton_service::node::signals::{Hangup, Signals};
use jeton_service::node::{Node, logging, startup};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::host::layout::Layout;
use crate::init::demo::cluster::{DOWNLOAD_NODE, DownloadNodes};
use crate::init::demo::{PORT, address, free, link_for_alice, load_config, public_url, temp_dir};
use crate::init::new_node::{self, Front, MintingKey, Plan, Vpn};

const EXAMPLES: &str = "\
Examples:
  jeton demo                  # on port 8443, or on a free one
  jeton demo --port 9443 --keep
                              # keep the directory to look around
  jeton demo --nodes 3        # one node delivers a link, and another refuses it
  jeton demo --qr             # with a QR code of the link
  jeton demo --log-level info # with the service's log

The demo creates a temporary directory with a small PKI in the layout of easy-rsa (the users
alice and bob, and carol, whose certificate is revoked), a client template, a matching
OpenVPN server.conf, keys, a ledger and a certificate. It listens only on this machine.
To try a profile, run this as root while the demo is running:
  openvpn --cd DIRECTORY/openvpn --config server.conf";

/// Try jeton in a temporary directory, with example users
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DemoArgs {
    /// Port to listen on [default: 8443, or a free one]
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,

    /// Keep the directory at the end
    #[arg(long)]
    keep: bool,

    /// Print a QR code of the link, as `jeton mint --qr` does
    #[arg(long)]
    qr: bool,

    /// Number of nodes, each a process with its own port; all but the first are download nodes
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
}

pub(crate) fn run(
    DemoArgs { port, keep, qr, nodes }: DemoArgs,
    global: &Global,
) -> Result<(), Failure> {
    let dir = temp_dir()?;
    let address = address(port)?;
    if port.is_none() && address.port() != PORT {
        let port = address.port();
        output::remark(&format!("Port {PORT} is in use; this demo uses port {port}."));
    }
    let plan = Plan {
        public_url: public_url(address)?,
        listen: address,
        admin: free((Ipv4Addr::LOCALHOST, address.port().saturating_add(1)).into())?,
        front: Front::None,
        vpn: Vpn::Demo,
        minting: MintingKey::Shared,
    };
    let keys = new_node::create(&Layout::in_one(dir.path()), &plan, &SystemClock)?;
    let others =
        (nodes > 1).then(|| DownloadNodes::prepare(dir.path(), nodes - 1, plan.admin.port()));
    let others = others.transpose()?;
    let mut config = load_config(dir.path())?;
    // Log lines would bury the link. `--log-level` and `RUST_LOG` still override this.
    config.log.level = LogLevel::Error;
    logging::start(global.log_format, global.log_level, &config.log)?;
    startup::runtime()?.block_on(async {
        let mut signals = Signals::listen()?;
        let node = Box::pin(Node::open(config)).await?;
        let minted = link_for_alice(&node, &keys.profile_key, plan.public_url).await?;
        let showing = async {
            let mut others = others;
            if let Some(others) = &mut others {
                others
                    .start(&binary(), if global.log_level.is_some() { "info" } else { "error" })
                    .await?;
            }
            // The QR code is first, because it is tall and would push the link off the screen.
            if qr {
                output::show(&crate::cli::terminal::qr::draw(&minted.links.scan, &io::stdout())?)?;
            }
            output::show(&welcome(dir.path(), &minted, address, others.as_ref()))?;
            pending::<Result<(), Failure>>().await
        };
        Box::pin(signals.serve(node, Hangup::Stops, showing)).await?.unwrap_or(Ok(()))
    })?;
    if keep {
        output::remark(&format!("The directory is kept: {}", dir.keep().display()));
    }
    Ok(())
}

/// Returns the path of this binary. The printed commands need it, because `make run` installs nothing.
fn binary() -> PathBuf {
    std::env::current_exe().unwrap_or_else(|_unknown| "jeton".into())
}

/// Returns the command that fetches `link`, without showing it in the list of processes.
fn curl(dir: &str, link: &str) -> String {
    format!("echo 'url = \"{link}\"' | curl -sS --cacert {dir}/tls/cert.pem -K -")
}

/// Returns the text that the demo prints. `first` is the address in the link.
fn welcome(
    dir: &Path,
    minted: &Minted,
    first: SocketAddr,
    others: Option<&DownloadNodes>,
) -> String {
    let binary = binary();
    let (jeton, dir, link) = (shell::path(&binary), shell::path(dir), &minted.links.download);
    let steps = match others {
        None => format!(
            "Fetch it in another terminal. A second attempt is refused:\n\n  {}",
            curl(&dir, link)
        ),
        Some(DownloadNodes { addresses, spare, .. }) => {
            let [one, another] = [addresses.first(), addresses.get(1)].map(|node| {
                curl(&dir, &link.replace(&first.to_string(), &node.unwrap_or(&first).to_string()))
            });
            let count = addresses.len() + 1;
            format!(
                "\
{count} nodes share the count. In another terminal, fetch the link from one of them:

  {one}

Any other node then refuses it:

  {another}

List the nodes, and add one more. It leaves again when you stop it:

  {jeton} cluster status --config {dir}/jeton.toml
  JETON_PUBLIC_LISTEN={spare} {jeton} serve --config {dir}/{DOWNLOAD_NODE}"
            )
        }
    };
    format!(
        "\
This link downloads alice's OpenVPN profile. It works once, within an hour:

  {link}

{steps}

Then mint another link, or sign in to the admin pages:

  {jeton} mint --config {dir}/jeton.toml --user bob
  {jeton} admin-link --config {dir}/jeton.toml

Press Ctrl-C to stop the demo.
"
    )
}
