//! `jeton setup`: from a VPN server to a link that works.

mod options;

use std::path::PathBuf;

use clap::{Args, ValueEnum, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::token::NewUserName;
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;

use self::options::{NodeOptions, OfferOptions};
use crate::cli::global::Global;
use crate::cli::terminal::question::StandardStreams;
use crate::diagnose::start_problems;
use crate::dialog::{Dialog, DialogOptions};
use crate::host::layout::Layout;
use crate::init::openvpn_server::{DevicesAtOnce, parse_vpn_host};
use crate::setup::{
    AcmeOptions, CertificateChoice, RealSurroundings, SetupRequest, Surroundings,
    parse_organization,
};
use crate::setup_run::{self, SetupRun};

const EXAMPLES: &str = "\
Examples:
  jeton setup                  # shows its plan, and asks
  jeton setup --dry-run        # shows every step, and changes nothing
  jeton setup --yes --restart-openvpn --public-url https://vpn.example.com
                               # asks nothing
  jeton setup --public-url https://links.example.com
                               # later: corrects the public URL
  jeton setup --vpn-host vpn.example.com
                               # later: changes where new profiles connect
  jeton setup --several-devices
                               # later: lets each user connect several devices at once
  jeton setup --profiles ./exports
                               # no server here: delivers the .ovpn files from an appliance
  jeton setup --profiles client1.ovpn --user mira
                               # gives one exported file to a user of your choice
  jeton setup --join -         # makes this machine another node: see `jeton cluster --help`
  jeton setup --undo           # removes jeton's lines from server.conf, and stops the services

Exit codes: 0 setup is done, except for any steps that it printed for you; 1 a step has
failed, you declined the plan, or `jeton doctor` has found an error.";

/// Set jeton up for the OpenVPN server on this machine
///
/// This finds the VPN server, shows a plan, and asks before it changes anything. Then it creates
/// jeton's keys and configuration, and gets an HTTPS certificate for the links. It adds the lines
/// that the VPN server needs to refuse and disconnect revoked devices, starts the services, and
/// runs `jeton doctor`. Enter gives the recommended answer to each question. A later run looks at
/// the machine again, and changes only what is broken or what an option asks for.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SetupArgs {
    /// Configuration of the server, or its directory; may be repeated [default: /etc/openvpn]
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    openvpn: Vec<PathBuf>,

    /// Exported .ovpn file, or a directory of them, to deliver when the VPN server is an appliance or
    /// a managed service. Run this again to add or replace files
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    #[arg(conflicts_with_all = ["openvpn", "pki", "certificates", "ca_key", "template", "vpn_port"])]
    #[arg(conflicts_with_all = ["undo", "join", "trust_key", "several_devices", "one_device"])]
    #[arg(conflicts_with = "vpn_host")]
    profiles: Option<PathBuf>,

    /// Give the one file of --profiles to this user [default: the name in its certificate]
    #[arg(long, value_name = "NAME", requires = "profiles")]
    user: Option<NewUserName>,

    /// Public URL with which links begin [default: the host in the `remote` of the client template]
    #[arg(long, value_name = "URL", env = "JETON_PUBLIC_URL", value_hint = ValueHint::Url)]
    public_url: Option<PublicUrl>,

    /// Name of your organization, which emails and the pages for users show [default: the host of
    /// the links]
    #[arg(long, value_name = "NAME", value_parser = parse_organization)]
    organization: Option<String>,

    /// Ask nothing, and carry the plan out
    #[arg(long, short)]
    yes: bool,

    /// Restart the VPN server if its configuration changes. This disconnects its users for a while
    #[arg(long)]
    restart_openvpn: bool,

    /// Show every step of the plan, and change nothing
    #[arg(long)]
    dry_run: bool,

    /// Show every step of the plan, and every check
    #[arg(long)]
    verbose: bool,

    /// Remove jeton's lines from the VPN server's configuration, except for `crl-verify` and a
    /// moved pool, close the ports that jeton opened, and stop the services
    #[arg(long)]
    undo: bool,

    /// Only warn of the profiles that stay valid, and save the CA's certificate. The packages run
    /// this when they are removed
    #[arg(long, hide = true, requires = "undo")]
    only_warn: bool,

    /// Only add the AppArmor rules that jeton's existing lines need. The packages run this when they
    /// are upgraded
    #[arg(long, hide = true, conflicts_with_all = ["undo", "dry_run"])]
    only_apparmor: bool,

    /// Directory for jeton's files [default: the directories of the service, if jeton was installed
    /// as a package; else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,

    /// PKI of the server's clients, if it is not near the configuration; or the directory in which
    /// `jeton ca install` has put jeton's CA
    #[arg(long, value_name = "DIR", value_hint = ValueHint::AnyPath)]
    pki: Option<PathBuf>,

    /// Where the certificates in profiles come from [default: device, if PKI and server allow it]
    #[arg(long, value_name = "SOURCE")]
    certificates: Option<CertificatesArg>,

    /// Private key of the CA, if it is not private/ca.key of the PKI
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    ca_key: Option<PathBuf>,

    /// Never revoke certificates in your PKI; `jeton user block` then prints the commands
    #[arg(long)]
    no_revoke_in_pki: bool,

    /// Let a user connect several devices at once. Each device gets a name of its own, to which the
    /// user's file in `client-config-dir` does not apply. This is the default on a terminal, unless
    /// you have written rules for single users. It also switches an existing installation
    #[arg(long)]
    several_devices: bool,

    /// Give all devices of a user that user's name, so that only one is connected at a time
    #[arg(long, conflicts_with = "several_devices")]
    one_device: bool,

    /// Move the VPN server's address pool if it contains a user's fixed address. This is the default
    /// on a terminal
    #[arg(long)]
    move_pool: bool,

    /// Client configuration that all profiles are made from [default: that of the install script]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    template: Option<PathBuf>,

    /// Host name or IP address that VPN clients connect to [default: the host in the template or in
    /// existing profiles, or else that of the links]
    #[arg(long, value_name = "HOST", value_parser = parse_vpn_host, value_hint = ValueHint::Hostname)]
    #[arg(conflicts_with_all = ["undo", "join", "profiles"])]
    vpn_host: Option<String>,

    /// Port that VPN clients connect to, such as the published port of a container [default: the
    /// port in the template, or else that of the server]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    vpn_port: Option<u16>,

    /// Directory URL of the ACME server for the HTTPS certificate [default: Let's Encrypt]
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    acme_directory: Option<String>,

    /// Root certificates of a private ACME server
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "acme_directory")]
    acme_ca_file: Option<PathBuf>,

    /// Email address for the account at the ACME server
    #[arg(long, value_name = "ADDRESS", value_hint = ValueHint::EmailAddress)]
    acme_contact: Option<String>,

    /// Do not get an HTTPS certificate, because you use a reverse proxy or your own certificate
    #[arg(long, conflicts_with_all = ["acme_directory", "acme_contact"])]
    no_acme: bool,

    /// Give the service no key for links: only `jeton mint` creates links, not the admin pages
    #[arg(long)]
    no_minting: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,

    #[command(flatten)]
    offers: OfferOptions,

    #[command(flatten)]
    nodes: NodeOptions,
}

#[derive(Clone, Copy, ValueEnum)]
enum CertificatesArg {
    /// jeton's own CA issues a certificate for each device
    Device,
    /// Each user gets the certificate that the PKI has for that user
    Pki,
}

pub(crate) fn run(args: &SetupArgs, global: &Global) -> Result<(), Failure> {
    args.run(global, &RealSurroundings, &mut Dialog::new(&StandardStreams, args.dialog_options()))
}

impl SetupArgs {
    pub(crate) const fn dialog_options(&self) -> DialogOptions {
        let is_verbose = Some(self.verbose);
        DialogOptions { assumes_yes: self.yes, is_dry_run: self.dry_run, is_verbose }
    }

    /// Runs the command on the machine that has these `surroundings`.
    pub(crate) fn run(
        &self,
        global: &Global,
        surroundings: &dyn Surroundings,
        dialog: &mut Dialog<'_>,
    ) -> Result<(), Failure> {
        let request = self.request(global)?;
        if self.only_apparmor {
            let report = request.existing()?.as_ref().map(start_problems::add_apparmor_rules);
            report.transpose()?.iter().flatten().for_each(|line| dialog.say(line));
            return Ok(());
        }

        let stages = if self.only_warn {
            setup_run::warn_before_removal(&request.layout, &self.passphrase, dialog)
        } else if self.undo {
            setup_run::undo(&request.layout, &self.passphrase, self.restart_openvpn, dialog)
        } else {
            let setup = SetupRun {
                request,
                exports: self.profiles.as_deref(),
                export_user: self.user.as_ref().map(NewUserName::name),
                public_url: self.public_url.as_ref(),
                restarts_servers: self.restart_openvpn,
                cluster: self.nodes.read()?,
            };
            setup.run(surroundings, dialog)
        };
        dialog.conclude(stages)
    }

    fn request(&self, global: &Global) -> Result<SetupRequest<'_>, Failure> {
        let beside_config =
            global.config.as_deref().and_then(|file| Some(file.parent()?.join(".")));
        let layout = Layout::choose_as_root(self.dir.as_deref().or(beside_config.as_deref()))?;
        Ok(SetupRequest {
            openvpn: &self.openvpn,
            pki: self.pki.as_deref(),
            certificates: self.certificates.map(|source| match source {
                CertificatesArg::Device => CertificateChoice::Device,
                CertificatesArg::Pki => CertificateChoice::Pki,
            }),
            ca_key: self.ca_key.as_deref(),
            template: self.template.as_deref(),
            revokes_in_pki: !self.no_revoke_in_pki,
            devices: (self.several_devices.then_some(DevicesAtOnce::Several))
                .or_else(|| self.one_device.then_some(DevicesAtOnce::One)),
            moves_pool: self.move_pool,
            vpn_host: self.vpn_host.as_deref(),
            vpn_port: self.vpn_port,
            acme: (!self.no_acme).then_some(AcmeOptions {
                directory: self.acme_directory.as_deref(),
                ca_file: self.acme_ca_file.as_deref(),
                contact: self.acme_contact.as_deref(),
            }),
            may_mint: !self.no_minting,
            organization: self.organization.clone(),
            consents: self.offers.consents(),
            ..SetupRequest::new(layout, &self.passphrase)
        })
    }
}
