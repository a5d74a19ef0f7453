//! `jeton init`: creates everything that a node needs, or nothing.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::{Config, Environment, LocalSettings};

use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::cluster::automatic;
use crate::host::layout::Layout;
use crate::init::new_node::{
    Front, MintingKey, Plan, Vpn, admin_beside, create_born_at, listen, next_steps,
};
use crate::init::openvpn_server::{self, DevicesWish, ServerSearch};

const EXAMPLES: &str = "\
Examples:
  jeton init --openvpn /etc/openvpn/server --public-url https://vpn.example.com
                                     # for the OpenVPN server of this machine
  jeton init --openvpn /etc/openvpn/server --issue --public-url https://vpn.example.com
                                     # with a certificate of its own for each device
  jeton init --openvpn /etc/openvpn/server --pki ~/easy-rsa/pki --template ~/base.conf \\
      --public-url https://vpn.example.com
                                     # if these are not near the server
  jeton init --public-url https://vpn.example.com:8443
                                     # set [profiles] by hand
  jeton init --dir node1             # in a directory, and not as the service of the packages
  jeton init                         # to try it on this machine: https://localhost:8443
  jeton init --demo --dir demo       # with a small OpenVPN PKI

This creates jeton.toml, keys/trusted, keys/signing, ledger and tls. Anyone who has the
profile-*.pem in keys/signing can mint. A machine that only serves links does not need it,
so move it to the machine that mints.";

/// Only create jeton's files; `jeton setup` does this and the rest
///
/// This creates everything or, if it fails, nothing. It never changes an existing file. The HTTPS
/// certificate is self-signed, whereas `jeton setup` gets a trusted one.
///
/// With `cluster.peers`, run this on one node only. It checks that no peer has a ledger, and adds only
/// the keys and settings that are missing. If keys exist, links from before the next minute are refused.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct InitArgs {
    /// Directory for jeton's files; created if it does not exist [default: for root, the directories of
    /// the service, if jeton was installed as a package; else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,

    /// Address with which links begin: https://HOST or https://HOST:PORT
    #[arg(long, value_name = "URL", env = "JETON_PUBLIC_URL", value_hint = ValueHint::Url)]
    #[arg(default_value = "https://localhost:8443")]
    public_url: PublicUrl,

    /// Serve the profiles of this OpenVPN server: its configuration, or the directory with it
    ///
    /// This reads the configuration and looks for the PKI, the client template and the TLS key near
    /// it. It changes none of them. A directory stands for all its instances that trust the same
    /// CA. Repeat the option to name several.
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    openvpn: Vec<PathBuf>,

    /// PKI of the server's clients, if it is not near the configuration
    ///
    /// With --issue, any directory with the certificate and the key of the CA will do, or
    /// the certificate itself if NAME.key is next to it.
    #[arg(long, value_name = "DIR", value_hint = ValueHint::AnyPath, requires = "openvpn")]
    pki: Option<PathBuf>,

    /// Private key of the CA, if it is not private/ca.key of the PKI
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "issue")]
    ca_key: Option<PathBuf>,

    /// Client configuration that all profiles are made from [default: your install script's, or a
    /// new one]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "openvpn")]
    template: Option<PathBuf>,

    /// Port that VPN clients connect to, such as the published port of a container [default: the
    /// port in the template, or else that of the server]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..), requires = "openvpn")]
    vpn_port: Option<u16>,

    /// Give each device a certificate of its own, instead of one for each user
    ///
    /// This creates a CA under the CA of the server's PKI, as `jeton ca new --parent` does. All
    /// users can then have profiles, on several devices, and `jeton device revoke` revokes one
    /// device. If the key of the PKI has a passphrase, jeton asks for it or reads
    /// --passphrase-file.
    #[arg(long, requires = "openvpn")]
    issue: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,

    /// Create an OpenVPN PKI as well: a CA, a server, and the users alice, bob and carol
    #[arg(long, conflicts_with = "openvpn")]
    demo: bool,

    /// Confirm that the nodes in `cluster.peers` will never serve an older ledger again
    #[arg(long)]
    others_are_gone: bool,
}

pub(crate) fn run(args: InitArgs, global: &Global) -> Result<(), Failure> {
    let layout = Layout::choose(args.dir.as_deref());
    let named = global.config.clone().filter(|_| args.dir.is_none());
    let file = named.unwrap_or_else(|| layout.path("jeton.toml"));
    automatic::check_no_other_ledger(Some(&file), args.others_are_gone)?;

    match LocalSettings::read(Some(&file))?.filter(|_| !args.demo && args.openvpn.is_empty()) {
        Some(local) => found_cluster(&local, &args.public_url),
        None => create_node(args, &layout),
    }
}

fn found_cluster(local: &LocalSettings, url: &PublicUrl) -> Result<(), Failure> {
    let now = SystemClock.now();
    let born_at = automatic::first_start_time(&local.partial.keys.trusted, now);
    for path in automatic::found(local, url, born_at)? {
        output::show(&format!("{}\n", path.display()))?;
    }
    if local.partial.profiles.is_none() {
        output::remark(&format!("Set [profiles] in {}.", local.path.display()));
    }
    output::remark("The other nodes join as soon as `jeton serve` runs here.");
    mention_start_time(now, born_at);
    Ok(())
}

fn mention_start_time(now: UnixSeconds, born_at: UnixSeconds) {
    if born_at > now {
        output::remark(&format!(
            "Wait one minute before you mint: the keys are older than this ledger, so it refuses \
             links minted before {born_at}."
        ));
    }
}

fn create_node(args: InitArgs, layout: &Layout) -> Result<(), Failure> {
    let mut listen = listen(&args.public_url);
    let mut front = Front::None;

    let vpn = if args.demo {
        Vpn::Demo
    } else if args.openvpn.is_empty() {
        Vpn::Unknown
    } else {
        let search = ServerSearch {
            certificate_days: None,
            devices: DevicesWish::Cautious,
            paths: &args.openvpn,
            pki: args.pki.as_deref(),
            ca_key: args.ca_key.as_deref(),
            template: args.template.as_deref(),
            host: args.public_url.host(),
            port: listen.port(),
            vpn_host: None,
            vpn_port: args.vpn_port,
            issues: args.issue,
        };
        let mut found = openvpn_server::find(&search, layout)?;
        found.create_authority(args.public_url.host(), layout, &args.passphrase)?;
        front = found.peers_dir.clone().map_or(front, Front::SharedPort);
        listen = found.shared_port.unwrap_or(listen);
        Vpn::Found(Box::new(found))
    };

    let minting = if args.demo { MintingKey::Shared } else { MintingKey::None };
    let plan = Plan {
        listen,
        admin: admin_beside(listen),
        public_url: args.public_url,
        front,
        vpn,
        minting,
    };
    // A variable may point to keys that are older than the ones that this command creates.
    let variables = Environment::from_variables(std::env::vars_os());
    let (config, _) = Config::parse("", &variables, &layout.path("jeton.toml"));
    let now = SystemClock.now();
    let born_at = automatic::first_start_time(&config.keys.trusted, now);
    let keys = create_born_at(layout, &plan, now, born_at)?;
    output::show(&keys.paths(layout))?;
    output::remark(&next_steps(layout, &plan, &config));
    mention_start_time(now, born_at);
    Ok(())
}
