//! Creates a node that delivers the same profiles as the inviting node, completely or not at all.

use std::net::SocketAddr;

use jeton_core::failure::Failure;
use jeton_core::os::address;
use jeton_core::token::url::PublicUrl;
use jeton_core::x509::Certificate;
use jeton_ledger::raft::Identity;
use jeton_net::peers::node_files::{InvitationTerms, LINKS_KEY};
use jeton_service::listeners::cluster::{Authority, JoinLine, NodeAddress, NodeSupplies};
use jeton_service::node::config::{ClusterAddresses, Config, Environment};

use super::inviting::{check_free, listener_for};
use super::join::addresses::choose_addresses;
use super::join::applicant::{Applicant, bad_answer, public_url, terms};
use super::join::contents::{AdminKeyPlace, NodeContents};
use super::join::{JoinTarget, join};
use super::local_servers::LocalServers;
use super::node_settings::{CA_KEY, NodeSettings};
use super::secret_choice::{SECRET_FILE, SecretChoice};
use super::starting::{NodeStart, TEST_LINK, UNFINISHED};
use crate::dialog::RunResult;
use crate::host::firewall::{self, PortClients};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, NoteKind, PlanStep, RunPlan};
use crate::host::settings_file::listener_changes;
use crate::setup::SetupRequest;
use crate::setup::observe::proxy;

/// What `jeton setup --join` will do.
pub(crate) struct JoinPlan<'a> {
    layout: &'a Layout,
    line: &'a JoinLine,
    address: NodeAddress,
    url: PublicUrl,
    terms: InvitationTerms,
    servers: LocalServers,
    secret: SecretChoice,
    settings: NodeSettings,
    /// The configuration as it will be.
    config: Config,
}

impl<'a> JoinPlan<'a> {
    /// Asks the inviting node what this node will get. The invitation stays valid.
    pub(crate) fn new(
        request: &'a SetupRequest<'_>,
        line: &'a JoinLine,
        (listen, address): (Option<SocketAddr>, Option<&str>),
    ) -> Result<Self, Failure> {
        let terms = terms(line)?;
        let listener = addresses(line, listen, address)?;
        check_free(listener.listen)?;
        let cas: Vec<_> =
            Certificate::parse_pem(terms.ca_certificates.as_bytes()).flatten().collect();
        let servers = LocalServers::find(request, &cas)?;
        let secret = SecretChoice::new(&terms, &line.address, request.is_interactive);
        Self::with_terms(&request.layout, line, terms, listener, servers, secret)
    }

    pub(super) fn with_terms(
        layout: &'a Layout,
        line: &'a JoinLine,
        terms: InvitationTerms,
        listener: ClusterAddresses,
        servers: LocalServers,
        secret: SecretChoice,
    ) -> Result<Self, Failure> {
        let url = public_url(&terms)?;
        let own =
            [listener_changes(&listener).to_vec(), servers.settings(), secret.settings()].concat();
        let settings = NodeSettings::new(&terms, &url, own, proxy::is_taken);
        let environment = Environment::from_variables(std::env::vars_os());
        let (config, faults) =
            Config::parse(&settings.to_toml(layout), &environment, &layout.path("jeton.toml"));
        if let Some(fault) = faults.first() {
            return Err(Failure::say(
                format!("the settings of the inviting node do not work here: {}", fault.what),
                "run `jeton config check` there, and the same version of jeton on both nodes",
            ));
        }
        Ok(Self {
            layout,
            line,
            address: listener.address,
            url,
            terms,
            servers,
            secret,
            settings,
            config,
        })
    }

    pub(crate) const fn url(&self) -> &PublicUrl {
        &self.url
    }

    pub(crate) fn run_plan(&self) -> RunPlan {
        let mut plan = RunPlan::from_iter(self.node_steps());
        plan.extend(self.secret.step(self.layout));
        if let Some(acme) = &self.config.acme {
            let text =
                format!("share the certificate from {}, and accept its terms", acme.directory);
            plan.add(PlanStep::new(ChangeKind::ShareCertificate, text));
        }
        // The node cannot start before the administrator has copied the users' keys.
        if self.terms.to_copy.is_empty() {
            plan.extend(NodeStart::steps_for(self.layout, self.terms.has_test_link));
        }
        plan.append(self.servers.run_plan());

        if self.settings.is_behind_web_server {
            let text = "Another program uses the public port, so jeton runs behind it.";
            plan.add(PlanStep::new(NoteKind::BehindProxy, text));
        } else {
            let public = &self.config.public;
            let clients = PortClients::of_listener(public, address::is_own);
            plan.extend(firewall::preparation(self.url.host(), public.listen.port(), clients));
        }
        plan.extend(firewall::preparation(
            self.address.host(),
            self.address.port(),
            PortClients::KnownMachines,
        ));
        plan
    }

    /// Returns the steps that create the node. They name each secret.
    fn node_steps(&self) -> [PlanStep; 5] {
        let (secret, public): (Vec<_>, Vec<_>) = self
            .settings
            .files
            .iter()
            .map(|file| (file.title, self.terms.secrets.contains(file.setting)))
            .partition(|(_, is_secret)| *is_secret);
        let titles = |files: Vec<(&str, bool)>| -> String {
            files.into_iter().map(|(title, _)| format!(", the {title}")).collect()
        };
        let mut secrets = format!("the key of the cluster{}", titles(secret));
        if self.terms.has_test_link {
            secrets += ", one link for a test";
        }
        if self.terms.has_ca_key {
            secrets +=
                ",\n  and the key of the CA, whose holder can connect to the VPN as any user";
        }

        let (inviter, dir) = (&self.line.address, self.layout.dir.display());
        let (url, listen) = (&self.url, self.config.public.listen);
        [
            (
                ChangeKind::Join,
                format!("join the cluster of {inviter}, as the node {}", self.address),
            ),
            (
                ChangeKind::StoreSettings,
                format!("store in {dir}: the settings, the trusted keys{}", titles(public)),
            ),
            (ChangeKind::StoreSecrets, format!("store these secrets there: {secrets}")),
            (
                ChangeKind::CreateAdminKey,
                "create an admin key that only this node trusts".to_owned(),
            ),
            (ChangeKind::ServeClusterLinks, format!("serve the links of {url} on {listen}")),
        ]
        .map(|(kind, text)| PlanStep::new(kind, text))
    }

    /// Joins the cluster and creates the node. Returns what starts it.
    pub(crate) fn carry_out(self, result: &mut RunResult) -> Result<NodeStart<'a>, Failure> {
        let applicant = Applicant::persistent(self.line, &self.address, &self.config);
        let target = JoinTarget::New { layout: self.layout, names: &self.names() };
        join(&applicant, target, |admitted| self.contents(admitted.supplies()?))?;
        result.extend(self.secret.task(self.layout));

        let config = Config::load(Some(&self.layout.path("jeton.toml")))?;
        Ok(NodeStart::new(self.layout, config).with_origins(self.terms.to_copy))
    }

    /// Returns the files and directories to create, in the order in which they move. The ledger is
    /// first, so that an interrupted run never gets a new one. jeton.toml is last.
    pub(super) fn names(&self) -> Vec<&'static str> {
        let mut places: Vec<_> = self.settings.files.iter().map(|file| file.place).collect();
        places.extend(self.settings.has_tls().then_some(LINKS_KEY.place));
        places.extend(self.terms.has_ca_key.then_some(CA_KEY));
        places.extend(self.terms.has_test_link.then_some(TEST_LINK));
        places.extend((!self.servers.is_empty()).then_some(UNFINISHED));
        // The administrator may have copied the secret beforehand.
        if self.secret.is_taken() && !self.layout.path(SECRET_FILE).exists() {
            places.push(SECRET_FILE);
        }

        let mut names: Vec<_> = places.iter().filter_map(|place| place.split('/').next()).collect();
        names.sort_unstable();
        names.dedup();
        ["ledger", "keys"].into_iter().chain(names).chain(["jeton.toml"]).collect()
    }

    /// Returns the files that the plan has named, and nothing else that was sent.
    pub(super) fn contents(&self, supplies: &NodeSupplies) -> Result<NodeContents, Failure> {
        let mut contents = NodeContents {
            admin_key: Some(AdminKeyPlace::WithOtherKeys),
            settings: Some(self.settings.to_toml(self.layout)),
            ..NodeContents::default()
        };
        for file in &self.settings.files {
            contents.add_sent(file, &supplies.files)?;
        }
        if self.settings.has_tls() && !self.settings.files.contains(&&LINKS_KEY) {
            contents.add_self_signed(&self.url)?;
        }
        if !self.servers.is_empty() {
            contents.add(UNFINISHED, "");
        }

        let enclosed = [
            (self.terms.has_ca_key, CA_KEY, &supplies.enclosures.ca_key),
            (self.terms.has_test_link, TEST_LINK, &supplies.enclosures.test_link),
        ];
        for (_, place, text) in enclosed.into_iter().filter(|(is_named, ..)| *is_named) {
            contents.add(place, text.as_ref().ok_or_else(bad_answer)?);
        }
        self.secret.add_to(&mut contents, &supplies.enclosures)?;
        Ok(contents)
    }
}

/// Returns the addresses of a new node for the options `--listen` and `--address`.
pub(super) fn addresses(
    line: &JoinLine,
    listen: Option<SocketAddr>,
    address: Option<&str>,
) -> Result<ClusterAddresses, Failure> {
    let port = listen.map_or_else(|| line.address.port(), |listen| listen.port());
    let address = address.map(|text| NodeAddress::with_default_port(text, port)).transpose();
    let address = address.map_err(|error| Failure::new(&error, "correct --address"))?;
    let (_, address) = choose_addresses(line, listen, address)?;
    Ok(ClusterAddresses { listen: listen.unwrap_or_else(|| listener_for(&address)), address })
}

/// Rejects an existing node that is not the result of an earlier run with an invitation of the same
/// cluster, and with the same `address`.
pub(crate) fn check_same_cluster(
    config: &Config,
    line: &JoinLine,
    address: Option<&str>,
) -> Result<(), Failure> {
    let ledger = &config.ledger.dir;
    let identity = Identity::read(ledger).ok();
    let authority = identity.and_then(|known| Authority::read(ledger, known.ledger_id).ok()?);
    let is_same = authority.is_some_and(|authority| authority.fingerprint() == line.fingerprint);
    check_repeated(config, is_same, &line.address, address)
}

/// Does that for a node that `is_same` cluster as the node at `inviter`, or not.
pub(super) fn check_repeated(
    config: &Config,
    is_same: bool,
    inviter: &NodeAddress,
    address: Option<&str>,
) -> Result<(), Failure> {
    let again = format!(
        "stop jeton, move the directory of {} and {} away, and run this again",
        config.name(),
        config.ledger.dir.display()
    );

    let Some(own) = config.cluster.listener.as_ref().filter(|_| is_same) else {
        return Err(Failure::say(
            format!("{} exists, and is not a node of that cluster", config.name()),
            format!("nothing was changed. To give up the links and keys of this machine: {again}"),
        ));
    };
    if own.address == *inviter {
        let hint = "run this on the new machine";
        return Err(Failure::say("this is the node that has made the invitation", hint));
    }
    let wanted = address.map(|text| NodeAddress::with_default_port(text, own.address.port()));
    if wanted.is_some_and(|wanted| wanted.as_ref() != Ok(&own.address)) {
        return Err(Failure::say(
            format!("this node has joined with the address {}", own.address),
            format!("to change that, remove the node with `jeton cluster remove`, {again}"),
        ));
    }
    Ok(())
}
