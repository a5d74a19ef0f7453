//! A model machine. The files of the VPN server and of jeton are real, while the other programs, the
//! router and the kernel's security modules are values. Its checks do not use the planner's code.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::findings::Sampling;
use jeton_openvpn::probe::Hostname;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, Public, source};
use jeton_service::node::vpn_watch::examine;

use crate::diagnose::doctor::{CheckResult, DoctorCheck};
use crate::diagnose::problems::{KnownProblem, ProblemSource};
use crate::dialog::ConsentQuestions;
use crate::dialog::tests::{RunRecord, ScriptedConsole, YES};
use crate::host::firewall::Firewalls;
use crate::host::layout::Layout;
use crate::host::network::ListeningSocket;
use crate::host::sandbox::UnitSandbox;
use crate::host::{model_programs, systemd};
use crate::init::openvpn_server::ServerAnswer;
use crate::server_edit::address_move::NatUnit;
use crate::server_edit::apparmor::LocalRules;
use crate::server_edit::confinement::Confinement;
use crate::setup::observe::surroundings::Surroundings;
use crate::setup::{SetupPlan, SetupRequest};
use crate::test_machine::Machine;

pub(crate) const CONF: &str = "vpn/server.conf";
pub(crate) const NAT: &str = "model-nat.service";
const LOCAL_RULES: &str = "apparmor.d/local/openvpn";

pub(crate) struct ModelMachine {
    pub(crate) machine: Machine,
    /// The other programs, by their TCP ports. nginx passes the links on to jeton.
    pub(crate) programs: BTreeMap<u16, &'static str>,
    /// The router's rules from outer to inner ports; `None` on a public address.
    pub(crate) router: Option<BTreeMap<u16, u16>>,
    /// The public address, which belongs to the router if there is one.
    pub(crate) address: IpAddr,
    pub(crate) hostname: &'static str,
    /// The `names` that `/etc/hosts` has.
    pub(crate) hosts_file: Vec<&'static str>,
    /// The DNS records.
    pub(crate) names: BTreeMap<&'static str, IpAddr>,
    pub(crate) has_apparmor_tools: bool,
    pub(crate) has_apparmor_profile: bool,
    pub(crate) has_selinux: bool,
    /// Whether the administrator has started `jeton serve`.
    pub(crate) is_started: bool,
    /// What `jeton status` and `jeton doctor` report.
    pub(crate) problems: Vec<Problem>,
    /// For each run of the checks, whether it has made a test device.
    pub(crate) diagnoses: RefCell<Vec<bool>>,
    openvpn: [PathBuf; 1],
    passphrase: PassphraseArgs,
}

impl ModelMachine {
    pub(crate) fn new() -> Self {
        let machine = Machine::with_server();
        Self {
            programs: BTreeMap::new(),
            router: None,
            address: [203, 0, 113, 7].into(),
            hostname: "debian",
            hosts_file: Vec::new(),
            names: BTreeMap::new(),
            has_apparmor_tools: false,
            has_apparmor_profile: false,
            has_selinux: false,
            is_started: true,
            problems: Vec::new(),
            diagnoses: RefCell::default(),
            openvpn: [machine.path("vpn")],
            passphrase: PassphraseArgs::default(),
            machine,
        }
    }

    pub(crate) fn request(&self) -> SetupRequest<'_> {
        let dir = model_programs::package_root().is_none().then(|| self.machine.path("node"));
        let request = SetupRequest::new(Layout::choose(dir.as_deref()), &self.passphrase);
        SetupRequest { openvpn: &self.openvpn, acme: None, ..request }
    }

    /// Plans as `--yes` does, or as Enter does if the `request` is interactive.
    pub(crate) fn plan<'a>(
        &'a self,
        request: &'a SetupRequest<'a>,
        url: Option<&str>,
    ) -> Result<SetupPlan<'a>, Failure> {
        let url = url.map(|url| url.parse().unwrap());
        SetupPlan::new(self, request, url.as_ref(), &|offer| {
            Ok(request.is_interactive.then(|| offer.is_recommended()))
        })
    }

    /// Makes that plan, and carries it out without restarting a VPN server.
    pub(crate) fn run(&self, request: &SetupRequest<'_>, url: Option<&str>) -> RunRecord {
        let mut plan = self.plan(request, url).unwrap();
        let record = ScriptedConsole::default().record(YES, |dialog| {
            let consent = dialog.agree(&plan.run_plan(), ConsentQuestions::default())?.unwrap();
            let stages = plan.carry_out(&consent, dialog);
            dialog.conclude(stages)
        });
        record.succeeded()
    }

    pub(crate) fn config(&self) -> Option<Config> {
        self.request().existing().unwrap()
    }

    /// Installs the VPN server again, with a new PKI and a new TLS key.
    pub(crate) fn reinstall(&self) {
        self.machine.remove("vpn");
        std::fs::rename(Machine::with_server().path("vpn"), self.machine.path("vpn")).unwrap();
    }

    /// Returns the arguments of the server's last line with this `option`.
    pub(crate) fn arguments(&self, option: &str) -> Option<Vec<String>> {
        let text = self.machine.read(CONF);
        let line = text.lines().rfind(|line| line.split(' ').next() == Some(option))?;
        Some(line.split(' ').skip(1).map(str::to_owned).collect())
    }

    pub(crate) fn vpn_tcp_port(&self) -> Option<u16> {
        let is_tcp = self.arguments("proto")?[0].starts_with("tcp");
        self.arguments("port").filter(|_| is_tcp)?[0].parse().ok()
    }

    fn may_write(&self, pattern: &str) -> bool {
        let rules = std::fs::read_to_string(self.machine.path(LOCAL_RULES)).unwrap_or_default();
        !self.has_apparmor_profile || rules.contains(&format!("\n{pattern} rw,"))
    }

    /// Returns why OpenVPN would not start.
    pub(crate) fn check_vpn_starts(&self) -> Result<(), &'static str> {
        let port = self.vpn_tcp_port();
        require(port.is_none() || port != self.config().map(|it| it.public.listen.port()), "port")?;
        require(port.is_some() || self.arguments("port-share").is_none(), "port-share with UDP")?;
        let Some(socket) = self.arguments("management") else { return Ok(()) };
        require(Path::new(&socket[0]).parent().unwrap().is_dir(), "no directory for the socket")?;
        require(self.may_write(&socket[0]), "AppArmor denies the socket")?;
        require(!self.has_selinux, "SELinux denies the socket")
    }

    /// Follows a request for the public URL, and returns why it does not reach jeton.
    pub(crate) fn check_links(&self) -> Result<(), &'static str> {
        let config = self.config().ok_or("not set up")?;
        let (public, outer) = (&config.public, config.public_url.as_ref().unwrap().port());
        let host = config.public_url.as_ref().unwrap().host().parse::<IpAddr>().ok();
        require(host.is_none_or(|host| host == self.address), "another machine's address")?;
        let own = public.listen.port();
        require(!self.programs.contains_key(&own) && self.vpn_tcp_port() != Some(own), "no start")?;
        require(config.admin.listen.unwrap().port() != own, "two listeners on one port")?;
        let port = match &self.router {
            Some(rules) => *rules.get(&outer).ok_or("not forwarded")?,
            None => outer,
        };
        if let Some(program) = self.programs.get(&port) {
            let trusts_proxy = public.plain_http && !public.trusted_proxies.is_empty();
            return require(*program == "nginx" && trusts_proxy, "another program answers");
        }

        require(config.certificate_file().is_some_and(|file| file.is_file()), "no TLS")?;
        require(public.trusted_proxies.is_empty(), "expects the headers of a proxy")?;
        if self.vpn_tcp_port() != Some(port) {
            return require(port == own && public.listen.ip().is_unspecified(), "nothing listens");
        }
        let share = self.arguments("port-share").ok_or("OpenVPN answers")?;
        require(share[..2].join(":") == public.listen.to_string(), "port-share leads elsewhere")?;
        let dir = Path::new(&share[2]);
        require(public.port_share_dir.as_deref() == Some(dir) && dir.is_dir(), "unknown clients")?;
        require(self.may_write(&format!("{}/*", share[2])), "AppArmor denies the clients' files")
    }

    /// Returns why the server would refuse a new profile.
    pub(crate) fn profile_errors(&self) -> Vec<String> {
        let config = self.config().unwrap();
        if let Err(error) = source::open(config.profiles.as_ref().unwrap()) {
            return vec![error.to_string()];
        }
        let findings = examine(&config, Sampling::HEALTH, SystemClock.now()).findings;
        findings.into_iter().filter(|finding| finding.is_refusal()).map(|it| it.cause).collect()
    }
}

impl SetupPlan<'_> {
    pub(super) fn items(&self, with_details: bool) -> Vec<String> {
        self.run_plan().items(with_details)
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.run_plan().has_changes()
    }
}

fn require(condition: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if condition { Ok(()) } else { Err(otherwise) }
}

impl Surroundings for ModelMachine {
    /// Whoever runs the test owns the model's files, and so stands for root.
    fn is_root(&self) -> bool {
        true
    }

    fn listening_sockets(&self) -> Vec<ListeningSocket> {
        let mut programs = self.programs.clone();
        if let Some(config) = self.config() {
            programs.entry(config.public.listen.port()).or_insert("jeton");
        }
        let sockets = programs.into_iter().map(|(port, name)| ListeningSocket {
            address: SocketAddr::from(([0; 4], port)),
            process: None,
            program: Some(name.to_owned()),
        });
        sockets.collect()
    }

    fn address_behind_nat(&self, _: &PublicUrl) -> Option<Ipv4Addr> {
        self.router.as_ref().map(|_| Ipv4Addr::new(192, 168, 1, 50))
    }

    /// The router does not loop connections back.
    fn is_reached(&self, _: &PublicUrl) -> bool {
        self.router.is_none() && self.check_links().is_ok()
    }

    fn is_serving(&self, public: &Public) -> bool {
        !self.programs.contains_key(&public.listen.port())
    }

    fn resolve(&self, host: &str) -> Vec<IpAddr> {
        Vec::from_iter(host.parse().ok().or_else(|| self.names.get(host).copied()))
    }

    fn is_own(&self, address: IpAddr) -> bool {
        self.address_instead_of(address).is_none()
    }

    fn hostname(&self) -> Hostname {
        Hostname::new(self.hostname)
    }

    fn is_in_hosts_file(&self, host: &str) -> bool {
        self.hosts_file.contains(&host)
    }

    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr> {
        let own = if self.router.is_some() { [192, 168, 1, 50].into() } else { self.address };
        (old != own && !old.is_loopback()).then_some(own)
    }

    /// No knock gets an answer, because the router does not loop connections back.
    fn server_answer(&self, address: &VpnAddress, server: &VpnServer) -> ServerAnswer {
        let resolved = self.resolve(&address.host);
        ServerAnswer::without_knock(address, &resolved, server, |ip| self.is_own(ip))
            .unwrap_or(ServerAnswer::Silent)
    }

    fn nat_unit(&self) -> Option<NatUnit> {
        NatUnit::read(&self.machine.path(NAT))
    }

    fn has_service(&self, _: &Public) -> bool {
        self.is_started || model_programs::are_installed() && systemd::is_active("jeton")
    }

    fn obstacles(&self, _: &Config) -> Vec<KnownProblem> {
        let all =
            self.problems.iter().map(|it| KnownProblem::new(ProblemSource::Machine, it.clone()));
        all.filter(KnownProblem::is_obstacle).collect()
    }

    fn diagnose(&self, _: &Config, passphrase: Option<&PassphraseArgs>) -> Vec<DoctorCheck> {
        self.diagnoses.borrow_mut().push(passphrase.is_some());
        let links = if self.check_links().is_ok() { CheckResult::Ok } else { CheckResult::Warning };
        let device = if passphrase.is_some() { CheckResult::Ok } else { CheckResult::NotTested };
        let results = [(links, "links"), (device, "handshake"), (device, "revocation")];
        let mut checks =
            Vec::from(results.map(|(result, name)| DoctorCheck::new(result, name, "")));
        for problem in &self.problems {
            let known = KnownProblem::new(ProblemSource::Machine, problem.clone());
            checks.push(DoctorCheck {
                is_obstacle: known.is_obstacle(),
                reports: Some(known.into()),
                ..problem.clone().into()
            });
        }
        checks
    }

    fn firewalls(&self, url: &PublicUrl) -> Firewalls {
        if model_programs::are_installed() {
            Firewalls::read(url.host())
        } else {
            Firewalls::default()
        }
    }

    fn confinement(&self, _: &VpnServer) -> Confinement {
        let rules = LocalRules { file: self.machine.path(LOCAL_RULES), enforced_profile: None };
        Confinement {
            has_apparmor: self.has_apparmor_profile,
            apparmor_rules: self.has_apparmor_tools.then_some(rules),
            has_selinux: self.has_selinux,
            // This keeps the test away from the real /run/openvpn-server.
            sandbox: UnitSandbox::parse("ReadOnlyPaths=/run"),
            unit: model_programs::are_installed().then(|| model_programs::UNIT.to_owned()),
            ..Confinement::default()
        }
    }
}
