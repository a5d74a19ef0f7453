//! `jeton setup`: from a VPN server to a link that works.

mod cluster;
mod exports;
mod questions;
mod report;

use std::path::PathBuf;

use clap::{Args, ValueEnum, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_service::mint::signing::passphrase::PassphraseArgs;

use self::report::{conclude, say, show_empty_plan, show_list};
use crate::cli::global::Global;
use crate::cli::terminal::{output, question};
use crate::cluster::ClusterNotes;
use crate::diagnose::doctor::DoctorCheck;
use crate::diagnose::start_problems;
use crate::host::key_trust::is_joined;
use crate::host::layout::Layout;
use crate::host::plan_step;
use crate::host::restart::RestartOffer;
use crate::host::wording;
use crate::init::openvpn_server::{DevicesAtOnce, parse_vpn_host};
use crate::init::staging;
use crate::setup::{
    AcmeOptions, CertificateChoice, Offer, SetupOutcome, SetupPlan, SetupRequest, UndoPlan,
    known_errors, parse_organization,
};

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

    /// Directory for jeton's files, as for `jeton init`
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
    offers: questions::OfferOptions,

    #[command(flatten)]
    nodes: cluster::NodeOptions,

    /// Whether a restore has just changed the machine, so that an empty plan is no news.
    #[arg(skip)]
    pub(super) follows_restore: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum CertificatesArg {
    /// jeton's own CA issues a certificate for each device
    Device,
    /// Each user gets the certificate that the PKI has for that user
    Pki,
}

pub(crate) fn run(args: &SetupArgs, global: &Global) -> Result<(), Failure> {
    run_amended(args, global, |_| {})
}

/// Runs the command, and lets `amend` change the outcome before it is shown.
pub(super) fn run_amended(
    args: &SetupArgs,
    global: &Global,
    amend: impl FnOnce(&mut SetupOutcome),
) -> Result<(), Failure> {
    let beside_config = global.config.as_deref().and_then(|file| Some(file.parent()?.join(".")));
    let mut request = SetupRequest {
        layout: Layout::choose_as_root(args.dir.as_deref().or(beside_config.as_deref()))?,
        openvpn: &args.openvpn,
        exports: None,
        pki: args.pki.as_deref(),
        certificates: args.certificates.map(|source| match source {
            CertificatesArg::Device => CertificateChoice::Device,
            CertificatesArg::Pki => CertificateChoice::Pki,
        }),
        ca_key: args.ca_key.as_deref(),
        template: args.template.as_deref(),
        revokes_in_pki: !args.no_revoke_in_pki,
        devices: (args.several_devices.then_some(DevicesAtOnce::Several))
            .or_else(|| args.one_device.then_some(DevicesAtOnce::One)),
        is_interactive: !args.yes && question::is_possible(),
        moves_pool: args.move_pool,
        vpn_host: args.vpn_host.as_deref(),
        vpn_port: args.vpn_port,
        acme: (!args.no_acme).then_some(AcmeOptions {
            directory: args.acme_directory.as_deref(),
            ca_file: args.acme_ca_file.as_deref(),
            contact: args.acme_contact.as_deref(),
        }),
        may_mint: !args.no_minting,
        organization: args.organization.clone(),
        consents: args.offers.consents(),
        passphrase: &args.passphrase,
    };
    if args.only_apparmor {
        let report = request.existing()?.as_ref().map(start_problems::add_apparmor_rules);
        report.transpose()?.iter().flatten().for_each(|line| say(line));
        return Ok(());
    }
    if !args.dry_run {
        staging::finish_interrupted(&request.layout)?;
    }
    if args.undo {
        return args.undo(&request.layout);
    }
    let exports = args
        .profiles
        .as_deref()
        .map(|path| exports::plan(path, &request, args.may_ask()))
        .transpose()?;
    request.exports = exports.as_ref();
    let Some(cluster) = args.set_up_node(&request)? else { return Ok(()) };

    let existing = request.existing()?;
    let url = match &existing {
        Some(config) => {
            if cluster.keeps_certificate && config.acme.is_none() && args.acme_directory.is_none() {
                request.acme = None;
            }
            args.public_url.clone()
        }
        None => Some(args.ask_about_new_node(&mut request)?),
    };
    let plan = SetupPlan::new(&request, url.as_ref(), &|offer| args.answer(offer))?;
    let Some(mut outcome) = args.show_and_carry_out(plan)? else { return Ok(()) };
    outcome.left.extend(cluster.left);
    outcome.later.extend(cluster.later);
    if existing.as_ref().is_some_and(is_joined) {
        outcome.mint += "    # on a node that can mint links";
    }
    amend(&mut outcome);
    conclude(&outcome, args.verbose)?;
    cluster.difference.map_or(Ok(()), Err)
}

impl SetupArgs {
    /// Returns the answer to `offer`. A dry run on a terminal shows what Enter would do.
    fn answer(&self, offer: &Offer) -> Result<Option<bool>, Failure> {
        if self.yes || !question::is_possible() {
            return Ok(None);
        }
        let (reason, mut text) = (offer.reason(), offer.question());
        if self.dry_run {
            say(&reason);
            return Ok(Some(offer.is_recommended()));
        }
        if !reason.contains('\n') && wording::has_room(&reason, text.len() + "  [Y/n] ".len()) {
            text = format!("{reason} {text}");
        } else {
            say(&reason);
        }
        question::yes_or_no(&text, offer.is_recommended()).map(Some)
    }

    /// Shows `plan`, and carries it out with consent. Returns `None` for a dry run.
    fn show_and_carry_out(&self, mut plan: SetupPlan<'_>) -> Result<Option<SetupOutcome>, Failure> {
        plan.notes().iter().for_each(|note| say(note));
        let items = plan_step::items(&plan.steps(), self.shows_details());
        let restart = plan.restart_offer();
        let steps = self.show_plan(&items, restart.as_ref())?;
        if self.dry_run && steps.is_empty() {
            show_empty_plan(&plan.errors())?;
        }

        let mut advice = plan.preparations(self.dry_run || self.may_ask() && !items.is_empty());
        if self.dry_run {
            advice.extend(plan.foreseen_advice());
            advice.extend(plan.restart_advice().filter(|_| !self.restart_openvpn));
        }
        advice.iter().for_each(|paragraph| say(paragraph));
        if self.dry_run {
            return Ok(None);
        }

        self.get_consent(&steps, plan.is_recommended())?;
        let may_restart = self.may_restart(restart.as_ref())?;
        let outcome = plan.carry_out(may_restart, output::remark)?;
        // The result of the checks lists the errors, if they have found any.
        let has_failed = outcome.checks.iter().any(DoctorCheck::is_fault);
        let has_restarted = may_restart && restart.is_some();
        if steps.is_empty() && !has_failed && !has_restarted && !self.follows_restore {
            show_empty_plan(&plan.errors())?;
        }
        Ok(Some(outcome))
    }

    fn may_ask(&self) -> bool {
        !self.yes && !self.dry_run && question::is_possible()
    }

    /// Does what a node of a cluster needs. Returns `None` if that is all.
    fn set_up_node(&self, request: &SetupRequest<'_>) -> Result<Option<ClusterNotes>, Failure> {
        if request.exports.is_some() {
            let keeps_certificate = request.existing()?.as_ref().is_some_and(is_joined);
            return Ok(Some(ClusterNotes { keeps_certificate, ..Default::default() }));
        }
        let agree = |steps: &[String]| -> Result<bool, Failure> {
            if steps.is_empty() {
                show_empty_plan(
                    &request.existing()?.as_ref().map(known_errors).unwrap_or_default(),
                )?;
            }
            show_list("The plan", steps)?;
            if self.dry_run { Ok(false) } else { self.get_consent(steps, true).map(|()| true) }
        };
        let dialog = cluster::TerminalDialog { agree: &agree, may_ask: self.may_ask() };
        self.nodes.run(request, self.public_url.as_ref(), &dialog)
    }

    const fn shows_details(&self) -> bool {
        self.dry_run || self.verbose
    }

    /// Completes `request` with what only the administrator knows. Returns the address of the links.
    fn ask_about_new_node(&self, request: &mut SetupRequest<'_>) -> Result<PublicUrl, Failure> {
        if self.may_ask() && request.lacks_vpn_port() {
            request.vpn_port = questions::ask_for_vpn_port()?;
        }
        let url = self.url(request)?;
        if self.may_ask() && request.organization.is_none() {
            request.organization = questions::ask_for_organization(&url)?;
        }
        Ok(url)
    }

    /// Returns the address of the links.
    fn url(&self, request: &SetupRequest<'_>) -> Result<PublicUrl, Failure> {
        if let Some(url) = &self.public_url {
            return Ok(url.clone());
        }
        let proposed = request.proposed_url()?;
        if self.may_ask()
            && let Some(url) =
                questions::ask_for_url(proposed.as_ref())?.or_else(|| proposed.clone())
        {
            return Ok(url);
        }
        let url = proposed.ok_or_else(|| {
            Failure::say(
                "the links need this machine's public host name, and jeton cannot find it",
                "name it: --public-url https://HOST",
            )
        })?;
        say(&format!("Links begin with {url}; --public-url changes that."));
        Ok(url)
    }

    /// Shows the `steps`, with the restart that an option asks for, and returns what it has shown.
    fn show_plan(
        &self,
        steps: &[String],
        restart: Option<&RestartOffer>,
    ) -> Result<Vec<String>, Failure> {
        let mut steps = steps.to_vec();
        if self.restart_openvpn {
            steps.extend(restart.map(RestartOffer::step));
        }
        let is_whole = self.shows_details() || self.undo;
        show_list(
            if is_whole { "The plan" } else { "The plan (--verbose has the details)" },
            &steps,
        )?;
        Ok(steps)
    }

    fn may_restart(&self, restart: Option<&RestartOffer>) -> Result<bool, Failure> {
        let Some(restart) = restart.filter(|_| !self.restart_openvpn && self.may_ask()) else {
            return Ok(self.restart_openvpn);
        };
        if let Some(advice) = &restart.advice {
            say(advice);
        }
        question::yes_or_no(&restart.question(), restart.is_needed)
    }

    /// Fails unless the administrator agrees to `steps`.
    fn get_consent(&self, steps: &[String], is_recommended: bool) -> Result<(), Failure> {
        if steps.is_empty() || self.yes {
            return Ok(());
        }
        if !self.may_ask() {
            return Err(Failure::say(
                "there is no terminal to ask, so nothing was changed",
                "add --yes to carry out this plan",
            ));
        }
        if question::yes_or_no("Go ahead?", is_recommended)? {
            return Ok(());
        }
        Err(Failure::say("nothing was changed", "`jeton setup --help` has the options"))
    }

    fn undo(&self, layout: &Layout) -> Result<(), Failure> {
        let Some(plan) = UndoPlan::new(layout, &self.passphrase)? else {
            if self.only_warn {
                return Ok(());
            }
            let file = layout.path("jeton.toml");
            let what = format!("there is nothing to undo: {} is missing", file.display());
            return Err(Failure::say(what, "name jeton's directory with --dir"));
        };
        // These warnings have commands on lines of their own, which `output::warn` would join.
        for warning in &plan.warnings {
            say(&format!("warning: {warning}"));
        }

        if self.only_warn {
            plan.save_ca_certificates()?;
        } else {
            let restart = plan.restart_offer();
            let steps = self.show_plan(&plan.steps(), restart.as_ref())?;
            if steps.is_empty() {
                show_empty_plan(&[])?;
            }
            if self.dry_run {
                return Ok(());
            }
            self.get_consent(&steps, false)?;
            let may_restart = self.may_restart(restart.as_ref())?;
            plan.carry_out(may_restart)?.iter().for_each(|line| say(line));
            say("jeton's keys, ledger and configuration stay, and `jeton setup` starts it again.");
        }

        if let Some(leftovers) = plan.leftovers() {
            say(&leftovers);
        }
        Ok(())
    }
}
