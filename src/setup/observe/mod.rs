//! Observes a machine for `jeton setup`. It changes nothing.

pub(crate) mod address;
pub(crate) mod ports;
pub(crate) mod profile_fit;
pub(crate) mod proxy;
pub(crate) mod surroundings;

use std::net::Ipv4Addr;
use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::problem::ProblemName;
use jeton_core::token::url::PublicUrl;
use jeton_net::acme::LETS_ENCRYPT;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig, with_value};

use self::surroundings::Surroundings;
use super::ca::former_ca::{self, RetirableCa};
use super::ca::new_ca;
use super::changes::real;
use super::decide::{AcmeUse, HTTP, LinkFacts, MachineFacts, PlanChoice, spare_ports};
use super::request::{SERVERS, SetupRequest, suggest_exports};
use crate::diagnose::check::is_self_signed;
use crate::host::firewall::{Firewalls, PortClients};
use crate::host::key_trust::is_joined;
use crate::host::public_host::is_public;
use crate::host::settings_file;
use crate::init::openvpn_server::{FoundServer, servers_at};
use crate::server_edit::link_route::LinkRoute;

/// What exists of jeton.
pub(super) enum Installation {
    /// Nothing exists, and a new node would serve these servers, or else exported profiles.
    Missing(Option<Box<FoundServer>>),
    Present(Box<Config>),
}

/// A machine as it is. `facts` is the part that decisions depend on.
pub(super) struct MachineState {
    /// The public URL that the administrator wants.
    pub(super) url: PublicUrl,
    /// The configuration files of the VPN servers, as jeton.toml should list them.
    pub(super) server_files: Vec<PathBuf>,
    pub(super) servers: Vec<VpnServer>,
    pub(super) address_behind_nat: Option<Ipv4Addr>,
    pub(super) firewalls: Firewalls,
    /// Who connects to the port of `url` on this machine.
    pub(super) link_clients: PortClients,
    pub(super) former_cas: Vec<RetirableCa>,
    /// Whether no VPN server accepts jeton's CA.
    pub(super) is_ca_refused: bool,
    pub(super) facts: MachineFacts,
}

/// Observes the machine for links at the `wanted` URL, or else at the configured one.
pub(super) fn observe(
    request: &SetupRequest<'_>,
    wanted: Option<&PublicUrl>,
    surroundings: &dyn Surroundings,
) -> Result<(Installation, MachineState), Failure> {
    let existing = request.existing()?;
    let config = existing.as_ref();
    let url = public_url(wanted, config)?;
    let (installation, server_files) = match config {
        Some(config) => {
            request.check_against(config)?;
            (Installation::Present(Box::new(config.clone())), server_files(request, config)?)
        }
        None if request.exports.is_some() => (Installation::Missing(None), Vec::new()),
        None => {
            let found = request.find(url.host(), url.port())?;
            let files = found.servers.clone();
            (Installation::Missing(Some(Box::new(found))), files)
        }
    };
    let servers: Vec<_> =
        server_files.iter().map(|file| VpnServer::read(file)).collect::<Result<_, _>>()?;

    let address_behind_nat = surroundings.address_behind_nat(&url);
    let links = ports::observe(&url, config, &servers, address_behind_nat.is_some(), surroundings);
    let link_clients = link_clients(request, config, &links, surroundings);
    let firewalls = surroundings.firewalls(&url).expecting(link_clients, url.port());
    let ports = spare_ports().chain([url.port(), HTTP]).chain(links.route.map(LinkRoute::port));
    let acme_offer = acme_offer(request, config, &url)?;
    let mut facts = MachineFacts {
        acme: if acme_offer.is_some() {
            AcmeUse::Wanted
        } else {
            acme_use(request, config, &url, links.route)?
        },
        acme_offer,
        closed_ports: ports.filter_map(|port| Some((port, firewalls.openable(port)?))).collect(),
        ignores_closed_port: config
            .is_some_and(|it| it.openvpn.ignores(ProblemName::LinksPortClosed)),
        links,
        ..MachineFacts::default()
    };

    // A node that has joined a cluster gets its CA and its template from the other nodes.
    let mut is_ca_refused = false;
    if let Some(config) = config.filter(|config| !is_joined(config)) {
        is_ca_refused = new_ca::is_refused(config, &servers);
        facts.needs_new_ca =
            is_ca_refused && new_ca::find_parent(request, config, &server_files, &url).is_ok();
        facts.profiles = profile_fit::observe(request, config, &servers);
    }
    let own_ca = match &installation {
        Installation::Present(config) => config.ca_cert(),
        Installation::Missing(None) => None,
        Installation::Missing(Some(found)) => found.is_installed_ca.then_some(found.pki.as_path()),
    };
    let mut former_cas = Vec::new();
    if request.revokes_in_pki && !config.is_some_and(is_joined) {
        former_cas = former_ca::find(&request.layout, own_ca, &servers);
    }
    facts.former_cas = former_cas.iter().map(|ca| (ca.name.clone(), ca.is_unused)).collect();

    let state = MachineState {
        url,
        server_files,
        servers,
        address_behind_nat,
        firewalls,
        link_clients,
        former_cas,
        is_ca_refused,
        facts,
    };
    Ok((installation, state))
}

/// Returns who will connect to the port of the public URL on this machine.
fn link_clients(
    request: &SetupRequest<'_>,
    config: Option<&Config>,
    links: &LinkFacts,
    surroundings: &dyn Surroundings,
) -> PortClients {
    let Some(config) = config else { return PortClients::Recipients };
    // Recipients connect to a proxy on this machine, even if it has another address, as in a container.
    let has_local_proxy = links.holders.contains_key(&links.url_port);
    let gives_up_proxy =
        request.consents.has_no_proxy && matches!(links.route, Some(LinkRoute::Custom(_)));
    if has_local_proxy || gives_up_proxy {
        return PortClients::Recipients;
    }
    PortClients::of_listener(&config.public, |address| surroundings.is_own(address))
}

fn public_url(wanted: Option<&PublicUrl>, config: Option<&Config>) -> Result<PublicUrl, Failure> {
    let url = wanted.or_else(|| config?.public_url.as_ref()).cloned();
    url.ok_or_else(|| Failure::say("`public_url` is missing", "name it: --public-url https://HOST"))
}

/// Returns the configured servers and those of `--openvpn`. If all configured files are gone, as after
/// a reinstallation with another script, it searches as a first run does.
fn server_files(request: &SetupRequest<'_>, config: &Config) -> Result<Vec<PathBuf>, Failure> {
    let mut files = config.openvpn.config.clone();
    let has_exports =
        request.exports.is_some() || config.has_appliance() && request.openvpn.is_empty();
    if files.is_empty() && (has_exports || settings_file::has_section(config, "[openvpn]")?) {
        return Ok(files);
    }
    if files.iter().all(|file| matches!(file.try_exists(), Ok(false))) {
        let usual = [PathBuf::from(SERVERS)];
        let paths = if request.openvpn.is_empty() { &usual } else { request.openvpn };
        return match servers_at(paths) {
            Ok(servers) => Ok(servers.into_iter().map(|server| server.file).collect()),
            Err(_) if needs_no_server(config) && !request.finds_server() => Ok(files),
            Err(failure) if config.profiles.is_none() => Err(suggest_exports(&failure)),
            Err(failure) => Err(failure),
        };
    }
    for path in request.openvpn {
        if !files.iter().any(|file| real(file).starts_with(real(path))) {
            let mut added = servers_at(std::slice::from_ref(path))?;
            added.retain(|server| files.iter().all(|file| real(file) != real(&server.file)));
            files.extend(added.into_iter().map(|server| server.file));
        }
    }
    Ok(files)
}

/// Returns `true` if `config` delivers finished files, and names no VPN server on this machine.
pub(super) const fn needs_no_server(config: &Config) -> bool {
    config.openvpn.config.is_empty()
        && matches!(config.profiles, Some(ProfilesConfig::Directory { .. }))
}

/// Returns the offer to replace a self-signed certificate although ACME was switched off. `--yes`
/// alone must not accept terms that the administrator has declined.
fn acme_offer(
    request: &SetupRequest<'_>,
    config: Option<&Config>,
    url: &PublicUrl,
) -> Result<Option<PlanChoice>, Failure> {
    let Some((options, config)) = request.acme.as_ref().zip(config) else { return Ok(None) };
    let is_switched_off = config.acme.is_none() && settings_file::has_section(config, "[acme]")?;
    if options.directory.is_some() || !is_switched_off || !is_self_signed(config) {
        return Ok(None);
    }
    let (file, host) = (request.file(), url.host().to_owned());
    let switched_on = with_value(&settings_file::read(&file)?, "acme.agree_to_terms", &true.into());
    let directory =
        switched_on.and_then(|text| request.preview(&text).acme).map(|acme| acme.directory);
    let usable = directory.filter(|directory| directory != LETS_ENCRYPT || is_public(&host));
    Ok(usable.map(|directory| PlanChoice::GetCertificate { host, directory }))
}

fn acme_use(
    request: &SetupRequest<'_>,
    config: Option<&Config>,
    url: &PublicUrl,
    route: Option<LinkRoute>,
) -> Result<AcmeUse, Failure> {
    let Some(options) = &request.acme else { return Ok(AcmeUse::Unwanted) };
    let is_named = options.directory.is_some();
    let is_possible = is_named || is_public(url.host());
    let Some(config) = config else {
        return Ok(if is_possible { AcmeUse::Wanted } else { AcmeUse::Unwanted });
    };
    if let Some(acme) = &config.acme {
        return Ok(AcmeUse::Active { uses_http: acme.http_listen.is_some() });
    }

    let is_switched_off = settings_file::has_section(config, "[acme]")?;
    let is_wanted = if config.public.plain_http {
        // Moving behind a proxy switches ACME off, so leaving the proxy switches it on again.
        let may_leave = matches!(route, Some(LinkRoute::Proxy(_))) || request.consents.has_no_proxy;
        may_leave && (is_possible || is_switched_off)
    } else {
        is_possible && is_self_signed(config) && (is_named || !is_switched_off)
    };
    Ok(if is_wanted { AcmeUse::Wanted } else { AcmeUse::Unwanted })
}
