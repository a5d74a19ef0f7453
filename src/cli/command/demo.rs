//! `jeton demo`: a complete node on this machine, without any setup.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::text::shell;
use jeton_service::mint::Minted;
use jeton_service::node::config::LogLevel;
use jeton_service::node::signals::{Hangup, Signals};
use jeton_service::node::{Node, logging, startup};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::setup::demo::{PORT, address, free, link_for_alice, load_config, public_url, temp_dir};
use crate::setup::layout::Layout;
use crate::setup::new_node::{self, Front, MintingKey, Plan, Vpn};

const EXAMPLES: &str = "\
Examples:
  jeton demo                  # on port 8443, or on a free one
  jeton demo --port 9443 --keep
                              # keep the directory to look around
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
}

pub(crate) fn run(DemoArgs { port, keep, qr }: DemoArgs, global: &Global) -> Result<(), Failure> {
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
    let mut config = load_config(dir.path())?;
    // Log lines would bury the link. `--log-level` and `RUST_LOG` still override this.
    config.log.level = LogLevel::Error;
    logging::start(global.log_format, global.log_level, &config.log)?;
    startup::runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let node = Node::open(config).await?;
        let minted = link_for_alice(&node, &keys.profile_key, plan.public_url).await?;
        // The QR code is first, because it is tall and would push the link off the screen.
        if qr {
            output::show(&crate::cli::terminal::qr::draw(&minted.links.scan, &io::stdout())?)?;
        }
        output::show(&welcome(dir.path(), &minted))?;
        Box::pin(signals.serve(node, Hangup::Stops)).await
    })?;
    if keep {
        output::remark(&format!("The directory is kept: {}", dir.keep().display()));
    }
    Ok(())
}

/// Returns the text that the demo prints. Its commands name this binary by its path, because
/// `make run` does not install it.
fn welcome(dir: &Path, minted: &Minted) -> String {
    let binary = std::env::current_exe().unwrap_or_else(|_unknown| "jeton".into());
    let (jeton, dir, link) = (shell::path(&binary), shell::path(dir), &minted.links.download);
    format!(
        "\
This link downloads alice's OpenVPN profile. It works once, within an hour:

  {link}

Fetch it in another terminal. A second attempt is refused:

  echo 'url = \"{link}\"' | curl -sS --cacert {dir}/tls/cert.pem -K -

Then mint another link, or sign in to the admin pages:

  {jeton} mint --config {dir}/jeton.toml --user bob
  {jeton} admin-link --config {dir}/jeton.toml

Press Ctrl-C to stop the demo.
"
    )
}
