//! Turns the decision about links into `public_url`, `[public]` and `[acme]`.

use std::mem::discriminant;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::token::url::PublicUrl;
use jeton_net::acme::LETS_ENCRYPT;
use jeton_net::peers::node_files::{LINKS_CERTIFICATE, LINKS_KEY};
use jeton_net::tls::{CertificateFault, fault_of_file};
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;

use crate::diagnose::check::is_self_signed;
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, RunPlan, TaskKind};
use crate::host::public_host::is_public;
use crate::init::certificate;
use crate::init::new_node::{self, Front};
use crate::init::openvpn_server::shared_port;
use crate::init::staging::Staging;
use crate::server_edit::additions;
use crate::server_edit::link_route::LinkRoute;
use crate::setup::changes::{ClusterWideChange, NodeChanges, path_value, whole};
use crate::setup::decide::SetupDecision;
use crate::setup::decide::address::url_at;
use crate::setup::observe::MachineState;
use crate::setup::observe::proxy::direct_address;
use crate::setup::request::SetupRequest;

/// The public listener as it should be.
pub(super) struct WantedListener {
    pub(super) url: PublicUrl,
    pub(super) listen: SocketAddr,
    /// `None` leaves the administrator's own arrangement as it is.
    pub(super) front: Option<Front>,
    route: LinkRoute,
    /// Whether another kind of route was configured before, or none.
    is_new_route: bool,
}

impl WantedListener {
    pub(super) fn new(
        state: &MachineState,
        decision: &SetupDecision,
        config: Option<&Config>,
    ) -> Result<Self, Failure> {
        let (route, old_route) = (decision.links.route, state.facts.links.route);
        let url = with_port(&state.url, decision.links.url_port)?;
        let is_new_route = old_route.map(|old| discriminant(&old)) != Some(discriminant(&route));
        let sharing: Option<&VpnServer> =
            state.servers.iter().find(|server| server.has_tcp_port(url.port()));

        let ip = match (route, config.filter(|_| !is_new_route)) {
            (LinkRoute::Direct(_), Some(config)) => direct_address(config, &url).ip(),
            (_, Some(config)) => config.public.listen.ip(),
            (LinkRoute::Direct(_) | LinkRoute::Forwarded(_) | LinkRoute::Custom(_), None) => {
                new_node::listen(&url).ip()
            }
            (LinkRoute::Shared(_), None) => sharing
                .and_then(shared_port)
                .map_or_else(|| Ipv4Addr::LOCALHOST.into(), |to| to.ip()),
            (LinkRoute::Proxy(_), None) => Ipv4Addr::LOCALHOST.into(),
        };
        let front = match route {
            LinkRoute::Direct(_) | LinkRoute::Forwarded(_) => Some(Front::None),
            LinkRoute::Shared(_) => sharing.map(additions::peers_dir).map(Front::SharedPort),
            LinkRoute::Proxy(_) => Some(Front::Proxy),
            LinkRoute::Custom(_) => None,
        };
        Ok(Self { url, listen: SocketAddr::new(ip, route.port()), front, route, is_new_route })
    }

    /// Adds the settings in which `config` differs.
    pub(super) fn add_to(
        &self,
        changes: &mut NodeChanges,
        config: &Config,
        layout: &Layout,
    ) -> Result<(), Failure> {
        let Self { url, listen, .. } = self;
        if config.public_url.as_ref() != Some(url) {
            changes.is_requested = true;
            changes.set("public_url", url.to_string());
            if let Some(old) = &config.public_url {
                changes.describe_setting(
                    "public_url",
                    format!("change the public URL from {old} to {url}"),
                );
                add_effects_of_new_url(changes, config, old, url);
            }
        }

        let earlier = changes.settings.len();
        if *listen != config.public.listen {
            changes.set("public.listen", listen.to_string());
        }
        if let Some(front) = &self.front {
            self.add_front(changes, front, config, layout)?;
        }
        if changes.settings.len() > earlier {
            let how = match self.route {
                LinkRoute::Direct(_) | LinkRoute::Forwarded(_) => "",
                LinkRoute::Shared(_) => ", behind the VPN server",
                LinkRoute::Proxy(_) => ", without TLS, behind a reverse proxy",
                LinkRoute::Custom(_) => ", because the old port is taken. Point your proxy there",
            };
            changes.step(ChangeKind::MoveListener, format!("listen on {listen}{how}"));
        }
        Ok(())
    }

    fn add_front(
        &self,
        changes: &mut NodeChanges,
        front: &Front,
        config: &Config,
        layout: &Layout,
    ) -> Result<(), Failure> {
        let public = &config.public;
        match front {
            Front::SharedPort(dir) if !is_same_directory(dir, public.port_share_dir.as_deref()) => {
                changes.set("public.port_share_dir", path_value(dir, layout)?);
            }
            Front::None | Front::Proxy if self.is_new_route => {
                changes.unset("public.port_share_dir", public.port_share_dir.is_some());
            }
            Front::SharedPort(_) | Front::None | Front::Proxy => {}
        }
        if !self.is_new_route {
            return Ok(());
        }

        changes.unset("public.proxy_protocol", public.proxy_protocol);
        if *front == Front::Proxy {
            changes.set("public.plain_http", true);
            changes.set("public.trusted_proxies", ["127.0.0.1"]);
            changes.unset(LINKS_CERTIFICATE.setting, public.tls_cert.is_some());
            changes.unset(LINKS_KEY.setting, public.tls_key.is_some());
        } else {
            changes.unset("public.plain_http", public.plain_http);
            changes.unset("public.trusted_proxies", !public.trusted_proxies.is_empty());
        }
        Ok(())
    }

    /// Adds the settings for the source of the HTTPS certificate in which `config` differs.
    pub(super) fn add_certificate_source(
        &self,
        changes: &mut NodeChanges,
        config: &Config,
        request: &SetupRequest<'_>,
        decision: &SetupDecision,
    ) -> Result<(), Failure> {
        let host = self.url.host();
        let has_tls =
            self.front.as_ref().map_or(!config.public.plain_http, |it| *it != Front::Proxy);
        let stops_acme = config.acme.is_some() && !decision.uses_acme;
        if stops_acme {
            changes.is_requested |= request.acme.is_none();
            changes.set("acme.agree_to_terms", false);
            changes.step(ChangeKind::StopAcme, "stop using and renewing the certificate from ACME");
        }
        if has_tls && config.public.tls_cert.is_none() && (config.public.plain_http || stops_acme) {
            changes.set(LINKS_KEY.setting, LINKS_KEY.place);
            changes.set(LINKS_CERTIFICATE.setting, LINKS_CERTIFICATE.place);
        }

        let Some(options) = request.acme.as_ref().filter(|_| has_tls) else { return Ok(()) };
        if decision.is_challenge_blocked {
            changes.plan.add_problem(challenge_blocked(&self.url));
        } else if !decision.uses_acme
            && (self.is_new_route || is_self_signed(config))
            && !is_public(host)
        {
            changes.step(NoteKind::HostNotPublic, format!(
                "Let's Encrypt certifies only public hosts, and {host} is not public. Name a public \
                 host with --public-url, or your own ACME server with --acme-directory."
            ));
        }
        if !decision.uses_acme {
            return Ok(());
        }

        let old = config.acme.as_ref();
        let contact = options.contact.map(|address| address.trim_start_matches("mailto:"));
        let ca_file = options.ca_file.map(|file| path_value(file, &request.layout)).transpose()?;
        let old_file =
            old.and_then(|acme| path_value(acme.ca_file.as_ref()?, &request.layout).ok());
        for (name, wanted, present) in [
            ("acme.contact", contact.map(Into::into), old.map(|acme| acme.contact.clone().into())),
            ("acme.ca_file", ca_file, old_file),
            (
                "acme.directory",
                options.directory.map(Into::into),
                old.map(|it| it.directory.clone().into()),
            ),
        ] {
            match wanted.filter(|value| present.as_ref() != Some(value)) {
                Some(value) if old.is_some() => {
                    changes.is_requested = true;
                    changes.show_and_set(name, Some(value));
                }
                Some(value) => changes.set(name, value),
                None => {}
            }
        }
        if old.is_none() {
            changes.set("acme.agree_to_terms", true);
        }
        Ok(())
    }
}

/// Returns the warning that ACME cannot validate `url`, whose port is not 443.
fn challenge_blocked(url: &PublicUrl) -> Problem {
    let cause = format!(
        "jeton cannot get a trusted certificate for {url}, because validation needs port 80,\nwhich \
         another program uses. Without one, browsers show a warning"
    );
    let remedy = "free that port and run `jeton setup` again, or supply a certificate: see \"HTTPS\" \
                  in the manual";
    Problem::warning(cause)
        .with_remedy(remedy)
        .named(ProblemName::CertificateUnobtainable)
        .about(Topic::Port(80))
}

fn is_same_directory(dir: &Path, other: Option<&Path>) -> bool {
    other.is_some_and(|other| {
        whole(dir) == whole(other)
            || dir.canonicalize().is_ok_and(|real| other.canonicalize().is_ok_and(|it| it == real))
    })
}

fn with_port(url: &PublicUrl, port: u16) -> Result<PublicUrl, Failure> {
    if url.port() == port {
        return Ok(url.clone());
    }
    url_at(url.host(), port, url.path()).ok_or_else(|| {
        Failure::say(format!("cannot add port {port} to {url}"), "name a URL with --public-url")
    })
}

/// Returns the step for a certificate that the settings `new` order, and the `old` ones did not.
pub(super) fn order_step(old: &Config, new: &Config) -> Option<PlanStep> {
    let acme = new.acme.as_ref()?;
    let host = &acme.host;
    if let Some(before) = old.acme.as_ref().filter(|before| before.directory == acme.directory) {
        return (before.host != *host).then(|| {
            PlanStep::new(ChangeKind::OrderCertificate, format!("get a certificate for {host}"))
        });
    }
    let source = match acme.directory.as_str() {
        LETS_ENCRYPT => "Let's Encrypt, whose terms you accept: letsencrypt.org/repository",
        directory => &format!("{directory}, whose terms you accept"),
    };
    let step = PlanStep::new(
        ChangeKind::OrderCertificate,
        format!("get a certificate for {host} from {source}"),
    );
    Some(step.briefly(format!("get a certificate from {source}")))
}

/// jeton's self-signed certificate, if it is missing, has expired, or is for another host.
pub(super) struct OutdatedCertificate {
    pub(super) file: PathBuf,
    key: PathBuf,
}

impl OutdatedCertificate {
    /// Looks at the certificate of the settings `new`. Adds a warning if only the administrator can
    /// replace it.
    pub(super) fn find(
        (old, new): (&Config, &Config),
        layout: &Layout,
        plan: &mut RunPlan,
    ) -> Option<Self> {
        let (file, key) = new.public.tls_cert.clone().zip(new.public.tls_key.clone())?;
        let host = new.public_url.as_ref()?.host();
        let is_new_url = old.public_url != new.public_url;
        if whole(&file) == whole(&layout.path(LINKS_CERTIFICATE.place)) && !file.parent()?.exists()
        {
            return Some(Self { file, key });
        }

        let fault = fault_of_file(&file, Some(host), SystemClock.now()).ok()??;
        if certificate::is_own(&file) {
            let is_served = new.certificate_file().as_ref() == Some(&file);
            return (fault.is_refused() && (is_new_url || is_served)).then_some(Self { file, key });
        }
        if is_new_url && new.acme.is_none() && matches!(fault, CertificateFault::OtherHost) {
            let problem = Problem::warning(format!("{} is not for {host}", file.display()))
                .with_remedy("replace that certificate");
            plan.add_problem(
                problem.named(ProblemName::CertificateForOtherHost).about(Topic::File(file)),
            );
        }
        None
    }

    pub(super) fn replace(&self, url: &PublicUrl, layout: &Layout) -> Result<(), Failure> {
        if self.file.exists() {
            return certificate::replace(&self.file, &self.key, url, SystemClock.now());
        }
        let staging = Staging::begin(&Layout::in_one(&layout.dir), &["tls"])?;
        certificate::write(&staging, url, SystemClock.now())?;
        staging.publish(&["tls"])
    }
}

/// Adds whatever keeps the `old` address, or cannot work with the `new` one.
fn add_effects_of_new_url(
    changes: &mut NodeChanges,
    config: &Config,
    old: &PublicUrl,
    new: &PublicUrl,
) {
    changes.step(
        NoteKind::OldLinks,
        format!("Links that you have sent keep {old}, and may stop working."),
    );
    if config.sign_in.is_some() {
        let text = "Your provider needs new redirect addresses: `jeton sign-in test` shows them.";
        changes.plan.add(PlanStep::new(TaskKind::UpdateProvider, text).due(Due::Later));
    }
    changes.ask_for_other_nodes(config, ClusterWideChange::PublicUrl(new));
    let host = new.host();
    if config.acme.as_ref().is_some_and(|acme| acme.directory == LETS_ENCRYPT) && !is_public(host) {
        let cause = format!("Let's Encrypt certifies only public hosts, and {host} is not public");
        let problem = Problem::warning(cause).named(ProblemName::CertificateUnobtainable);
        changes.plan.add_problem(problem.about(Topic::Machine(host.to_owned())));
    }
}
