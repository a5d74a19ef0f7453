//! The node that `jeton setup` creates, or the sections that an existing one lacks.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::os::{durable, input};
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::server::VpnServer;
use jeton_service::certificates::acme::LETS_ENCRYPT;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::{Config, Environment, source, with_setting};

use super::additions;
use super::ca_directory::DeviceCa;
use super::certificate_choice::{self, CertificateChoice};
use super::corrections::{Corrections, ORGANIZATION, organization_step, pivpn_step};
use super::node_needs::NodeNeeds;
use super::plan_step::{PlanStep, StepTopic};
use super::public_host::is_public;
use super::{managed, pki_offer, proxy};
use crate::setup::check::is_self_signed;
use crate::setup::layout::Layout;
use crate::setup::new_node::{self, Front, MintingKey, Plan, Vpn, admin_beside};
use crate::setup::openvpn_server::{
    self, DevicesAtOnce, DevicesWish, FoundServer, SearchError, ServerSearch, quoted,
};

/// Where OpenVPN's packages look for configurations. `init` also looks in its directory `server`.
pub(super) const SERVERS: &str = "/etc/openvpn";

/// The lifetime of a device's certificate, as the installers of OpenVPN choose it.
const CERTIFICATE_DAYS: u32 = 3650;

/// The first ports of loopback to try behind a web server, and behind `port-share`.
const BEHIND_PROXY: u16 = 8080;
const BEHIND_VPN: u16 = 8443;

/// What the administrator has said.
pub(crate) struct SetupRequest<'a> {
    pub(crate) layout: Layout,
    /// Configurations of servers, or directories with some; empty for the usual place.
    pub(crate) openvpn: &'a [PathBuf],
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
    /// The port that VPN clients connect to, if it is not the server's own.
    pub(crate) vpn_port: Option<u16>,
    /// `None` leaves the certificate to a proxy or to files.
    pub(crate) acme: Option<AcmeOptions<'a>>,
    /// Whether a new service that has a CA gets a key for links.
    pub(crate) may_mint: bool,
    /// The name that mails show; `None` leaves it as it is.
    pub(crate) organization: Option<String>,
    pub(crate) passphrase: &'a PassphraseArgs,
}

/// The settings for `[acme]`.
pub(crate) struct AcmeOptions<'a> {
    pub(crate) directory: Option<&'a str>,
    pub(crate) ca_file: Option<&'a Path>,
    pub(crate) contact: Option<&'a str>,
}

/// What is to be done about the node, and what follows from it.
pub(super) struct NodePlan {
    pub(super) work: NodeWork,
    pub(super) url: PublicUrl,
    /// The configuration as it will be.
    pub(super) config: Config,
    /// The files that the VPN servers are started with.
    pub(super) servers: Vec<PathBuf>,
    pub(super) needs: NodeNeeds,
    /// Whether a web server is in front of the node.
    pub(super) is_proxied: bool,
    /// The port on which the ACME server checks the host, if that is not the port of the links.
    pub(super) check_port: Option<u16>,
    /// The name of a user for examples.
    pub(super) user: String,
    pub(super) steps: Vec<PlanStep>,
    /// What was chosen, and why.
    pub(super) notes: Vec<String>,
}

/// A section for jeton.toml, and its step in the plan.
struct NewSection {
    text: String,
    step: PlanStep,
}

pub(super) enum NodeWork {
    Create(Box<Plan>),
    /// Makes these changes to jeton.toml, and appends this text.
    Complete(Box<Corrections>, String),
    None,
}

impl SetupRequest<'_> {
    pub(super) fn file(&self) -> PathBuf {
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
        let host = self.find("localhost", 0)?.remote_host;
        let host = host.map(|host| if host.contains(':') { format!("[{host}]") } else { host });
        Ok(host.and_then(|host| format!("https://{host}").parse().ok()))
    }

    /// Returns `true` if the administrator has named a VPN server, or this machine has one.
    pub(crate) fn finds_server(&self) -> bool {
        !self.openvpn.is_empty()
            || !matches!(self.search("localhost", 0), Err(SearchError::NoServer(_)))
    }

    /// Returns `true` if the server is in a container whose published port jeton cannot find.
    pub(crate) fn lacks_vpn_port(&self) -> bool {
        matches!(self.search("localhost", 0), Err(SearchError::PortUnknown(_)))
    }

    fn find(&self, host: &str, port: u16) -> Result<FoundServer, Failure> {
        self.search(host, port).map_err(|error| match error {
            SearchError::NoServer(failure) if self.openvpn.is_empty() => {
                let hint = format!("{}, with --openvpn PATH", failure.hint());
                openvpn_server::suggest_container(Failure::say(failure.reason(), hint))
            }
            SearchError::NoServer(failure) => openvpn_server::suggest_container(failure),
            SearchError::PortUnknown(failure) | SearchError::Other(failure) => failure,
        })
    }

    /// Finds the servers, and chooses where certificates come from.
    fn search(&self, host: &str, port: u16) -> Result<FoundServer, SearchError> {
        let usual = [PathBuf::from(SERVERS)];
        let paths = if self.openvpn.is_empty() { &usual } else { self.openvpn };
        let default =
            if self.is_interactive { DevicesWish::Recommended } else { DevicesWish::Cautious };
        let search = |issues| {
            let search = ServerSearch {
                paths,
                pki: self.pki,
                ca_key: self.ca_key,
                template: self.template,
                host,
                port,
                vpn_port: self.vpn_port,
                issues,
                certificate_days: Some(CERTIFICATE_DAYS),
                devices: self.devices.map_or(default, DevicesWish::Exactly),
            };
            openvpn_server::find(&search, &self.layout)
        };
        certificate_choice::choose(self.certificates, search)
    }

    /// Returns `[acme]` for `url`, if jeton is to get a certificate. Adds a note if it cannot.
    fn acme_section(
        &self,
        url: &PublicUrl,
        notes: &mut Vec<String>,
    ) -> Result<Option<NewSection>, Failure> {
        let host = url.host();
        let Some(options) = &self.acme else { return Ok(None) };
        if options.directory.is_none() && !is_public(host) {
            notes.push(format!(
                "Let's Encrypt certifies only public hosts, and {host} is not public. Name a public \
                 host with --public-url, or your own ACME server with --acme-directory."
            ));
            return Ok(None);
        }

        let text = options.to_section()?;
        let trial = format!("public_url = \"{url}\"\n{text}");
        let (config, faults) = Config::parse(&trial, &Environment::default(), Path::new(""));
        let faults = faults.into_iter().map(|fault| fault.what);
        if let Some(fault) = faults
            .chain(config.acme.iter().flat_map(jeton_service::certificates::acme::check_settings))
            .next()
        {
            return Err(Failure::say(fault, "correct the options that begin with --acme"));
        }

        let source = match options.directory {
            None | Some(LETS_ENCRYPT) => {
                "Let's Encrypt, whose terms you accept\n  (https://letsencrypt.org/repository/)"
                    .to_owned()
            }
            Some(directory) => format!("{directory}, whose terms you accept"),
        };
        let step = format!("get a certificate for {host} from {source}");
        Ok(Some(NewSection { text, step: PlanStep::new(StepTopic::Links, step) }))
    }

    /// Returns the sections that the existing configuration with the text `old` lacks.
    fn missing_sections(
        &self,
        old: &str,
        config: &Config,
        url: &PublicUrl,
    ) -> Result<Vec<NewSection>, Failure> {
        let lacks = |section: &str| !old.lines().any(|line| line.trim_start().starts_with(section));
        let mut sections = Vec::new();

        if config.openvpn.config.is_empty() && lacks("[openvpn]") {
            let files = self.find(url.host(), url.port())?.servers;
            let names: Vec<_> = files.iter().map(|file| quoted(file)).collect::<Result<_, _>>()?;
            let step = format!("name {} in {}", names.join(" and "), self.file().display());
            sections.push(NewSection {
                text: format!("[openvpn]\nconfig = [{}]\n", names.join(", ")),
                step: PlanStep::new(StepTopic::Keys, step),
            });
        }

        // The first run has said why a host gets no certificate.
        if lacks("[acme]") && is_self_signed(config) {
            sections.extend(self.acme_section(url, &mut Vec::new())?);
        }
        Ok(sections)
    }

    /// Returns the steps that create the files and the CA for `found`.
    fn creation_steps(&self, found: &FoundServer) -> Vec<PlanStep> {
        let files = format!(
            "create {}, keys, and the database {}",
            self.file().display(),
            self.layout.path("ledger").display()
        );
        let brief = format!("create jeton's settings and keys in {}", self.layout.dir.display());
        let certificates = match &found.ca_key {
            Some(_) if found.has_ca_in_place(&self.layout) => {
                format!("use the CA in {} for devices", found.pki.display())
            }
            Some(key) if found.is_installed_ca => format!(
                "copy the CA in {} for devices (you can then delete {})",
                found.pki.display(),
                key.display()
            ),
            Some(key) if found.issues => {
                format!("sign a new CA for devices with {}", key.display())
            }
            Some(_) | None => {
                format!("give each device its user's certificate from {}", found.pki.display())
            }
        };
        let mut steps = vec![
            PlanStep::new(StepTopic::Keys, files).briefly(brief),
            PlanStep::new(StepTopic::Keys, certificates),
        ];
        if self.minting_key(found) == MintingKey::Own {
            let text = "give the admin pages a minting key to create links (--no-minting declines)";
            steps.push(PlanStep::detail(StepTopic::Keys, text));
        }
        steps
    }

    /// Returns the key for a new service. A service with a CA's key can be any user already.
    const fn minting_key(&self, found: &FoundServer) -> MintingKey {
        if self.may_mint && found.issues && found.ca_key.is_some() {
            MintingKey::Own
        } else {
            MintingKey::None
        }
    }

    /// Returns the configuration that jeton.toml will stand for when it has `text`.
    fn preview(&self, text: &str) -> Config {
        let environment = Environment::from_variables(std::env::vars_os());
        let (config, _faults) = Config::parse(text, &environment, &self.file());
        config
    }
}

impl AcmeOptions<'_> {
    fn to_section(&self) -> Result<String, Failure> {
        let ca_file =
            self.ca_file.map(|file| std::path::absolute(file).unwrap_or_else(|_| file.into()));
        let settings = [
            ("directory", self.directory.map(Path::new)),
            ("ca_file", ca_file.as_deref()),
            ("contact", self.contact.map(Path::new)),
        ];

        let mut lines = vec!["[acme]\nagree_to_terms = true\n".to_owned()];
        for (name, value) in settings {
            if let Some(value) = value {
                lines.push(format!("{name} = {}\n", quoted(value)?));
            }
        }
        Ok(lines.concat())
    }
}

impl NodePlan {
    /// Plans a new node for links at `url`.
    pub(super) fn new(request: &SetupRequest<'_>, url: PublicUrl) -> Result<Self, Failure> {
        let usual = new_node::listen(&url);
        let mut found = request.find(url.host(), usual.port())?;
        let servers: Vec<_> =
            found.servers.iter().map(|file| VpnServer::read(file)).collect::<Result<_, _>>()?;
        let (listen, front) = front(&servers, usual, found.shared_port);

        let mut steps = request.creation_steps(&found);
        if request.revokes_in_pki {
            steps.extend(pki_offer::add_to(&mut found));
        }
        if let Some(name) = &request.organization
            && let Some(section) = with_setting(&found.section, ORGANIZATION, name)
        {
            found.section = section;
            steps.push(PlanStep::detail(StepTopic::Keys, organization_step(name)));
        }
        let mut notes = std::mem::take(&mut found.remarks);
        if front == Front::Proxy {
            notes.push(format!(
                "Another program uses port {}, so jeton runs behind it.",
                usual.port()
            ));
        } else if let Some(acme) = request.acme_section(&url, &mut notes)? {
            found.section = format!("{}\n{}", found.section, acme.text);
            steps.push(acme.step);
        }

        let ca = DeviceCa::planned(&found);
        let user = found.user.clone();
        let servers = found.servers.clone();
        let minting = request.minting_key(&found);
        let vpn = Vpn::Found(Box::new(found));
        let plan = Plan {
            public_url: url.clone(),
            listen,
            admin: admin_beside(listen),
            front,
            vpn,
            minting,
        };
        let config = request.preview(&plan.draft_settings(&request.layout)?);
        if config.profiles.as_ref().is_some_and(|profiles| !profiles.has_plain_names()) {
            steps.extend(pivpn_step(&servers));
        }
        let work = NodeWork::Create(Box::new(plan));
        let mut node =
            Self { work, servers, user, steps, notes, ..Self::without_work(request, config, url) };
        node.needs.ca = ca;
        node.needs.is_new = true;
        Ok(node)
    }

    /// Plans what the node of `config` lacks, with links at the `wanted` address or else at its own.
    pub(super) fn existing(
        request: &SetupRequest<'_>,
        wanted: Option<&PublicUrl>,
        config: &Config,
    ) -> Result<Self, Failure> {
        let own = config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))?;
        let url = wanted.unwrap_or(own).clone();
        // The service would not start with a faulty template.
        if let Some(profiles) = &config.profiles {
            source::open(profiles).map_err(|error| {
                Failure::new(
                    &error,
                    "nothing was changed; `jeton config check` lists every problem",
                )
            })?;
        }

        let file = request.file();
        let mut corrections = Corrections::new(request.organization.as_deref(), &url, config)?;
        if request.devices == Some(DevicesAtOnce::Several) {
            corrections.allow_several_devices(config)?;
        }
        let corrected = corrections.applied_to(&settings(&file)?, &file)?;
        let config = request.preview(&corrected);
        if config.public_url.as_ref() != Some(&url) {
            let what = "JETON_PUBLIC_URL differs from --public-url";
            return Err(Failure::say(what, "change or unset that variable"));
        }
        let sections = request.missing_sections(&corrected, &config, &url)?;
        let text: String = sections.iter().flat_map(|section| ["\n", &section.text]).collect();

        let config = request.preview(&format!("{corrected}{text}"));
        let mut plan = Self::without_work(request, config, url);
        if sections.is_empty() && corrections.is_empty() {
            return Ok(plan);
        }
        if managed::notice_in(corrected.as_bytes()).is_some() {
            plan.notes.push(format!(
                "{} is managed by a tool, so jeton does not edit it. Add to its template:\n{text}",
                file.display()
            ));
        } else {
            plan.notes.clone_from(&corrections.notes);
            plan.steps.clone_from(&corrections.steps);
            plan.steps.extend(sections.into_iter().map(|section| section.step));
            plan.work = NodeWork::Complete(Box::new(corrections), text);
        }
        Ok(plan)
    }

    fn without_work(request: &SetupRequest<'_>, config: Config, url: PublicUrl) -> Self {
        let has_http_challenge =
            config.acme.as_ref().is_some_and(|acme| acme.http_listen.is_some());
        Self {
            work: NodeWork::None,
            servers: config.openvpn.config.clone(),
            needs: NodeNeeds::new(&config, url.port(), request.moves_pool, request.is_interactive),
            is_proxied: config.public.plain_http,
            check_port: has_http_challenge.then_some(80),
            user: "alice".to_owned(),
            steps: Vec::new(),
            notes: Vec::new(),
            config,
            url,
        }
    }
}

impl NodeWork {
    /// Does the work, as `jeton init` does, and returns the configuration.
    pub(super) fn carry_out(self, request: &SetupRequest<'_>) -> Result<Config, Failure> {
        let file = request.file();
        match self {
            Self::Create(mut plan) => {
                if let Vpn::Found(found) = &mut plan.vpn {
                    let host = plan.public_url.host();
                    found.create_authority(host, &request.layout, request.passphrase)?;
                }
                new_node::create(&request.layout, &plan, &SystemClock)?;
            }
            Self::Complete(corrections, sections) => {
                // The file may have been edited while a question was open.
                let text = corrections.applied_to(&settings(&file)?, &file)? + &sections;
                // The certificate is first: a later run sees only from the file what is left to do.
                corrections.replace_certificate()?;
                let unwritable = Failure::cannot("write", &file, "run this as its owner");
                durable::rewrite(&file, text.as_bytes()).map_err(unwritable)?;
            }
            Self::None => {}
        }
        Ok(Config::load(Some(&file))?)
    }
}

fn settings(file: &Path) -> Result<String, Failure> {
    input::text(file, input::SETTINGS_MAX).map_err(Failure::cannot(
        "read",
        file,
        "run this as root",
    ))
}

/// Returns where to listen, and behind what. `shared` is where `port-share` leads already.
fn front(
    servers: &[VpnServer],
    usual: SocketAddr,
    shared: Option<SocketAddr>,
) -> (SocketAddr, Front) {
    let behind_proxy = || (proxy::free_from(BEHIND_PROXY), Front::Proxy);
    let Some(server) = servers.iter().find(|server| server.has_tcp_port(usual.port())) else {
        return if proxy::is_taken(usual) { behind_proxy() } else { (usual, Front::None) };
    };
    let front = Front::SharedPort(additions::peers_dir(server));
    match (shared, &server.port_share) {
        (_, None) => (proxy::free_from(BEHIND_VPN), front),
        (Some(target), Some(_)) if target.ip().is_loopback() && !proxy::is_taken(target) => {
            (target, front)
        }
        (_, Some(_)) => behind_proxy(),
    }
}
