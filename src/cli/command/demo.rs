//! `jeton demo`: a complete node on this machine, without any setup.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::text::shell;
use jeton_service::mint::Minted;
use jeton_service::node::signals::{Hangup, Signals};
use jeton_service::node::{Node, logging, startup};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::setup::demo::{PORT, address, free, link_for_alice, load_config, public_url, temp_dir};
use crate::setup::layout::Layout;
use crate::setup::new_node::{self, Front, MintingKey, Plan, Vpn};

const EXAMPLES: &str = "\
Examples:
  jeton demo                  on port 8443, or on a free one
  jeton demo --port 9443 --keep
                              keep the directory to look around
  jeton demo --qr             with a QR code of the link

The demo creates a temporary directory with a small PKI in the layout of easy-rsa (the users
alice and bob, and carol, whose certificate is revoked), a client template, a matching
OpenVPN server.conf, keys, a ledger and a certificate. It listens on this machine only.
Ctrl-C stops it.";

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
    let config = load_config(dir.path())?;
    logging::start(global.log_format, global.log_level, &config.log)?;
    startup::runtime()?.block_on(async {
        let signals = Signals::listen()?;
        let node = Node::open(config).await?;
        let minted = link_for_alice(&node, &keys.profile_key, plan.public_url).await?;
        // The QR code is first, because it is tall and would push the links off the screen.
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

fn welcome(dir: &Path, minted: &Minted) -> String {
    let links = &minted.links;
    let dir = shell::path(dir);
    format!(
        "\
A link for alice, good for one download within an hour:

  import it   {import}
  fetch it    {download}
  share it    {share}

Send only the share link by mail or chat: a link preview can use up the other two.

Fetch it:

  echo 'url = \"{download}\"' | curl -sS --cacert {dir}/tls/cert.pem -K -

The second time, the link is used up. Mint more links, and list them:

  jeton mint --config {dir}/jeton.toml --user bob
  jeton list --config {dir}/jeton.toml

Get a link that signs you in to the admin pages:

  jeton admin-link --config {dir}/jeton.toml

Run an OpenVPN server that accepts alice's profile (as root):

  openvpn --cd {dir}/openvpn --config server.conf

Ctrl-C ends the demo.
",
        import = links.import,
        download = links.download,
        share = links.share,
    )
}
