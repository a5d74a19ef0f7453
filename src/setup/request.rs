//! What the administrator has asked of `jeton setup`, and the search for VPN servers that it steers.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::{Config, Environment};

use super::certificate_choice::{self, CertificateChoice};
use super::decide::address::url_at;
use super::decide::{HTTPS, OfferOptionsGiven, PlanChoice};
use super::exports::ExportPlan;
use crate::host::layout::Layout;
use crate::init::authority::files::DIR;
use crate::init::openvpn_server::{
    self, DevicesAtOnce, DevicesWish, FoundServer, SearchError, ServerSearch,
};

/// Returns the administrator's answer to an offer; `None` if nobody can be asked.
pub(crate) type AskOffer<'a> = &'a dyn Fn(&PlanChoice) -> Result<Option<bool>, Failure>;

/// Where OpenVPN's packages look for configurations. `init` also looks in its directory `server`.
pub(crate) const SERVERS: &str = "/etc/openvpn";

/// The lifetime of a device's certificate, as the installers of OpenVPN choose it.
const CERTIFICATE_DAYS: u32 = 3650;

/// What the administrator has said.
#[derive(Clone)]
pub(crate) struct SetupRequest<'a> {
    pub(crate) layout: Layout,
    /// Configurations of servers, or directories with some; empty for the usual place.
    pub(crate) openvpn: &'a [PathBuf],
    /// The exported profiles to deliver, instead of those for a server on this machine.
    pub(crate) exports: Option<&'a ExportPlan>,
    pub(crate) pki: Option<&'a Path>,
    /// `None` leaves the choice to jeton.
    pub(crate) certificates: Option<CertificateChoice>,
    /// The key of the PKI's CA, if it is not at a usual place.
    pub(crate) ca_key: Option<&'a Path>,
    pub(crate) template: Option<&'a Path>,
    /// Whether a new configuration gets `revoke_in_pki`, where that can work.
    pub(crate) revokes_in_pki: bool,
    /// `None` leaves the choice to jeton.
    pub(crate) devices: Option<DevicesAtOnce>,
    /// Whether someone at a terminal confirms the plan, which then has the recommended choices.
    pub(crate) is_interactive: bool,
    /// Whether a pool is moved if it has fixed addresses.
    pub(crate) moves_pool: bool,
    /// The host that VPN clients connect to, if it is not the host in the template.
    pub(crate) vpn_host: Option<&'a str>,
    /// The port that VPN clients connect to, if it is not the server's own.
    pub(crate) vpn_port: Option<u16>,
    /// `None` leaves the certificate to a proxy or to files.
    pub(crate) acme: Option<AcmeOptions<'a>>,
    /// Whether a new service that has a CA gets a key for links.
    pub(crate) may_mint: bool,
    /// The name that mails show; `None` leaves it as it is.
    pub(crate) organization: Option<String>,
    pub(crate) consents: OfferOptionsGiven,
    pub(crate) passphrase: &'a PassphraseArgs,
}

/// The settings for `[acme]`.
#[derive(Clone, Default)]
pub(crate) struct AcmeOptions<'a> {
    pub(crate) directory: Option<&'a str>,
    pub(crate) ca_file: Option<&'a Path>,
    pub(crate) contact: Option<&'a str>,
}

/// Adds `--profiles` to the hint of a search that has found no VPN server.
pub(super) fn suggest_exports(failure: &Failure) -> Failure {
    let advice = "To deliver .ovpn files from another server or an appliance, use --profiles DIR";
    Failure::say(failure.reason(), format!("{}. {advice}", failure.hint()))
}

impl<'a> SetupRequest<'a> {
    /// Returns the request of `jeton setup --yes` without further options.
    pub(crate) fn new(layout: Layout, passphrase: &'a PassphraseArgs) -> Self {
        Self {
            layout,
            openvpn: &[],
            exports: None,
            pki: None,
            certificates: None,
            ca_key: None,
            template: None,
            revokes_in_pki: true,
            devices: None,
            is_interactive: false,
            moves_pool: false,
            vpn_host: None,
            vpn_port: None,
            acme: Some(AcmeOptions::default()),
            may_mint: true,
            organization: None,
            consents: OfferOptionsGiven::default(),
            passphrase,
        }
    }

    /// Declines whatever `config` does not have, so that a run switches nothing on.
    pub(crate) fn keeping_choices_of(self, config: &Config) -> Self {
        Self {
            acme: config.acme.as_ref().map(|_| AcmeOptions::default()),
            may_mint: config.admin.signing_key.is_some(),
            revokes_in_pki: config.openvpn.revoke_in_pki,
            ..self
        }
    }

    pub(crate) fn file(&self) -> PathBuf {
        self.layout.path("jeton.toml")
    }

    /// Returns the configuration, if there is one already.
    pub(crate) fn existing(&self) -> Result<Option<Config>, Failure> {
        let file = self.file();
        // What may exist but cannot be accessed is reported.
        Ok(file.try_exists().unwrap_or(true).then(|| Config::load(Some(&file))).transpose()?)
    }

    /// Returns the address at which profiles reach the server, as that of the links.
    pub(crate) fn proposed_url(&self) -> Result<Option<PublicUrl>, Failure> {
        if self.exports.is_some() {
            // Exports lead to the appliance, which is another machine.
            return Ok(None);
        }
        let host = self.on_loopback().find("localhost", 0)?.remote_host;
        Ok(self.vpn_host.or(host.as_deref()).and_then(|host| url_at(host, HTTPS, "")))
    }

    /// Returns this request for a preliminary search, which need not try any address.
    fn on_loopback(&self) -> Self {
        Self { vpn_host: Some("localhost"), ..self.clone() }
    }

    /// Returns `true` if the administrator has named a VPN server, or this machine has one,
    /// or delivers the exports of one.
    pub(crate) fn finds_server(&self) -> bool {
        !self.openvpn.is_empty()
            || self.existing().ok().flatten().is_some_and(|config| config.has_appliance())
            || !matches!(self.on_loopback().search("localhost", 0), Err(SearchError::NoServer(_)))
    }

    /// Returns `true` if the server is in a container whose published port jeton cannot find.
    pub(crate) fn lacks_vpn_port(&self) -> bool {
        self.exports.is_none()
            && matches!(self.on_loopback().search("localhost", 0), Err(SearchError::PortUnknown(_)))
    }

    pub(crate) fn find(&self, host: &str, port: u16) -> Result<FoundServer, Failure> {
        self.search(host, port).map_err(|error| match error {
            SearchError::NoServer(failure) if self.openvpn.is_empty() => {
                let hint = format!("{}, with --openvpn PATH", failure.hint());
                suggest_exports(&openvpn_server::suggest_container(Failure::say(
                    failure.reason(),
                    hint,
                )))
            }
            SearchError::NoServer(failure) => {
                suggest_exports(&openvpn_server::suggest_container(failure))
            }
            SearchError::PortUnknown(failure) | SearchError::Other(failure) => failure,
        })
    }

    /// Finds the servers, and chooses where certificates come from.
    fn search(&self, host: &str, port: u16) -> Result<FoundServer, SearchError> {
        certificate_choice::choose(self.certificates, |issues| self.search_with(host, port, issues))
    }

    /// Finds the settings for the profiles of an existing node, which need no key of a root CA.
    pub(crate) fn find_profiles(&self, url: &PublicUrl) -> Result<FoundServer, Failure> {
        let issues = self.certificates == Some(CertificateChoice::Device);
        Ok(self.search_with(url.host(), url.port(), issues)?)
    }

    fn search_with(&self, host: &str, port: u16, issues: bool) -> Result<FoundServer, SearchError> {
        let usual = [PathBuf::from(SERVERS)];
        let paths = if self.openvpn.is_empty() { &usual } else { self.openvpn };
        let default =
            if self.is_interactive { DevicesWish::Recommended } else { DevicesWish::Cautious };
        let search = ServerSearch {
            paths,
            pki: self.pki,
            ca_key: self.ca_key,
            template: self.template,
            host,
            port,
            vpn_host: self.vpn_host,
            vpn_port: self.vpn_port,
            issues,
            certificate_days: Some(CERTIFICATE_DAYS),
            devices: self.devices.map_or(default, DevicesWish::Exactly),
        };
        openvpn_server::find(&search, &self.layout)
    }

    /// Returns this request for a search that does not take jeton's present CA for the PKI. A search
    /// looks for that CA in the layout's directory, and uses the directory for nothing else.
    pub(crate) fn without_own_ca(&self) -> Self {
        Self { layout: Layout { dir: self.layout.path(DIR), ..self.layout }, ..self.clone() }
    }

    /// Fails if this user cannot change the node of `config`, or if an option asks for another source
    /// of certificates, after which jeton could no longer revoke the existing devices.
    pub(crate) fn check_against(&self, config: &Config) -> Result<(), Failure> {
        config.check_access()?;
        let issues = config.ca_cert().is_some();
        if self.certificates.is_none_or(|wanted| (wanted == CertificateChoice::Device) == issues) {
            return Ok(());
        }
        Err(Failure::say(
            format!(
                "{} exists, and has a `profiles.source` that --certificates contradicts",
                config.name()
            ),
            "change [profiles]: see \"Configuration\" in the manual, restart jeton, and run this again",
        ))
    }

    /// Returns the command for another run, with the options that jeton.toml may not remember.
    pub(crate) fn command(&self) -> String {
        let mut words = vec![format!("jeton setup{} --yes", self.layout.config_option())];
        let mut paths = vec![("--pki", self.pki), ("--ca-key", self.ca_key)];
        match &self.acme {
            None => words.push("--no-acme".to_owned()),
            Some(AcmeOptions { directory, ca_file, contact }) => {
                words.extend(directory.map(|url| shell::option("--acme-directory", url)));
                words.extend(contact.map(|address| shell::option("--acme-contact", address)));
                paths.push(("--acme-ca-file", *ca_file));
            }
        }
        for (option, path) in paths {
            words.extend(path.map(|path| format!("{option} {}", shell::path(path))));
        }
        words.join(" ")
    }

    /// Returns the configuration that jeton.toml will stand for when it has `text`.
    pub(crate) fn preview(&self, text: &str) -> Config {
        let environment = Environment::from_variables(std::env::vars_os());
        let (config, _faults) = Config::parse(text, &environment, &self.file());
        config
    }
}
