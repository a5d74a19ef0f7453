//! `jeton crl`: the certificates of revoked devices, for the VPN server.

mod install;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand, ValueHint};
use jeton_access::enforce::{CrlWriter, EnforcementSettings, StateSource, open_untrusted};
use jeton_api::json::enforcement::{DesiredState, DesiredStateQuery};
use jeton_core::failure::Failure;
use jeton_core::os::file_version::FileVersion;
use jeton_core::os::input;
use jeton_core::text::encoding;
use jeton_core::token::url::PublicUrl;
use jeton_net::wake::Waiter;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::cli::follow::follow;
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::client::public::PublicClient;

const EXAMPLES: &str = "\
Examples:
  jeton crl | openssl crl -noout -text      # show which certificates are revoked
  jeton crl install                         # give your PKI's new CRL to the VPN server
  jeton crl follow --to /etc/openvpn/server/crl.pem --url https://vpn.example.com \\
      --ca-cert jeton-ca.crt                # on the VPN server, as a service that always runs

--to takes the file that `crl-verify` names in the configuration of the server. The server
reads it at each new connection.";

/// How often to ask for the CRL. The public listener holds no request open, because anyone can send one.
const INTERVAL: Duration = Duration::from_secs(2);

/// Print jeton's CRL, or install a CRL on a VPN server
///
/// `jeton device revoke` adds the certificate of a device to the certificate revocation list (CRL).
/// The VPN server refuses the device once it has that CRL.
#[derive(Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(crate) struct CrlArgs {
    #[command(subcommand)]
    command: Option<CrlCommand>,

    /// Where users download profiles [default: public_url in jeton.toml]
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    url: Option<PublicUrl>,
}

#[derive(Subcommand)]
enum CrlCommand {
    Install(install::InstallCrlArgs),
    Follow(FollowCrlArgs),
}

/// Only keep the CRL current; prefer `jeton enforce`
///
/// This asks the service every two seconds, and replaces jeton's CRL in the file. The CRLs of other
/// CAs stay, such as the CRL that `easyrsa gen-crl` writes. A revoked certificate stays in jeton's
/// CRL until it has expired.
///
/// `jeton enforce` also disconnects revoked devices and confirms each revocation.
#[derive(Args)]
struct FollowCrlArgs {
    /// The file that `crl-verify` names in the configuration of the VPN server; not a symbolic link
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    to: PathBuf,

    /// Where users download profiles [default: public_url in jeton.toml]
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    url: Option<PublicUrl>,

    /// Read the CRL from this file, which the service on this machine writes: `gate.crl` in
    /// jeton.toml
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "url")]
    from: Option<PathBuf>,

    /// Accept only CRLs of this CA [default: profiles.ca_cert in jeton.toml]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    ca_cert: Option<PathBuf>,
}

pub(crate) fn run(args: &CrlArgs, global: &Global) -> Result<(), Failure> {
    match &args.command {
        None => output::show(&client(args.url.as_ref(), global)?.crl()?),
        Some(CrlCommand::Install(args)) => install::run(args, global),
        Some(CrlCommand::Follow(args)) => {
            if let Some(from) = &args.from {
                return args.run(global, &|| read_node_copy(from));
            }
            let client = client(args.url.as_ref(), global)?;
            args.run(global, &|| client.crl())
        }
    }
}

fn client(url: Option<&PublicUrl>, global: &Global) -> Result<PublicClient, Failure> {
    if let Some(url) = url {
        return Ok(PublicClient::new(url));
    }
    let config = global.load()?;
    Ok(PublicClient::new(config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))?))
}

/// Reads the file of `--from`, which the service's user can replace.
fn read_node_copy(path: &Path) -> Result<String, Failure> {
    // From now on, a change of the file starts a round.
    FileVersion::read(path);
    let read = || {
        let bytes = input::opened(&open_untrusted(path)?, input::LIST_MAX)?;
        Ok(encoding::decode(&bytes)?.to_string())
    };
    read().map_err(Failure::cannot(
        "read",
        path,
        "start the service whose setting `gate.crl` names this file",
    ))
}

/// Returns the current CRL, in PEM.
type FetchCrl<'a> = &'a (dyn Fn() -> Result<String, Failure> + Sync);

impl FollowCrlArgs {
    fn run(&self, global: &Global, fetch: FetchCrl<'_>) -> Result<(), Failure> {
        let last_settings = Mutex::new(self.settings(global)?);
        let feed = CrlFeed { args: self, global, fetch, last_settings };
        let waiter = Waiter::without_service(&CancellationToken::new());
        follow(&feed, CrlWriter::new(self.to.clone()), waiter)
    }

    fn settings(&self, global: &Global) -> Result<EnforcementSettings, Failure> {
        let mut settings = EnforcementSettings::default();
        if self.ca_cert.is_some() {
            settings.ca_cert.clone_from(&self.ca_cert);
            return Ok(settings);
        }

        let hint = "copy the file `profiles.ca_cert` from the machine that runs jeton, and name \
                    it with --ca-cert";
        let config = global.load().map_err(|failure| {
            Failure::say(failure.reason(), format!("{}; or {hint}", failure.hint()))
        })?;
        // From now on, a change of the file starts a round.
        config.file.as_deref().and_then(FileVersion::read);
        let Some(ca_cert) = config.ca_cert() else {
            return Err(Failure::say("it is not known which CA signs the CRL", hint));
        };
        settings.ca_cert = Some(ca_cert.to_owned());
        settings.servers = config.openvpn.config;
        Ok(settings)
    }
}

/// Gets the CRL from the public listener, or from a file.
struct CrlFeed<'a> {
    args: &'a FollowCrlArgs,
    global: &'a Global,
    fetch: FetchCrl<'a>,
    last_settings: Mutex<EnforcementSettings>,
}

impl StateSource for CrlFeed<'_> {
    fn settings(&self) -> EnforcementSettings {
        let mut last = self.last_settings.lock();
        // The CA may be replaced meanwhile. A typo in jeton.toml must not stop revocations.
        if let Ok(settings) = self.args.settings(self.global) {
            *last = settings;
        }
        last.clone()
    }

    fn poll_interval(&self) -> Option<Duration> {
        self.args.from.is_none().then_some(INTERVAL)
    }

    fn desired_state(&self, _: &DesiredStateQuery) -> Result<Option<DesiredState>, Failure> {
        Ok(Some(DesiredState { crl: Some((self.fetch)()?), ..DesiredState::default() }))
    }
}
