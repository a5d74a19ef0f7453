//! Compares jeton's own files with the decision, and writes what differs. On a first run, the files
//! to compare with are those that `jeton init` would create.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_net::acme;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::findings::roots_lacking;
use jeton_openvpn::pki::ca_certificate_file;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, Environment, source};
use serde_json::Value;

use super::link_settings::{OutdatedCertificate, WantedListener, order_step};
use super::profile_refit::ProfileRefit;
use super::{address, option_settings, pki_offer};
use crate::host::plan::{ChangeKind, Due, NoteKind, PlanStep, StepTopic, TaskKind};
use crate::host::settings_file::{self, SettingsEdit};
use crate::host::{managed, wording};
use crate::init::authority::files::{CERTIFICATE, DIR, KEY};
use crate::init::new_node::{self, Front, MintingKey, Plan, Vpn, admin_beside};
use crate::init::openvpn_server::FoundServer;
use crate::server_edit::ca_directory::DeviceCa;
use crate::server_edit::link_route::LinkRoute;
use crate::server_edit::node_needs::NodeNeeds;
use crate::setup::ca::new_ca;
use crate::setup::changes::{ClusterWideChange, NodeChanges, path_value, write_keeping_old};
use crate::setup::decide::SetupDecision;
use crate::setup::observe::{Installation, MachineState};
use crate::setup::request::SetupRequest;

/// What is to be done about jeton's own files, and what follows from it.
pub(crate) struct NodePlan {
    pub(crate) url: PublicUrl,
    /// The configuration as it is; `None` on a first run.
    pub(crate) old_config: Option<Config>,
    /// The configuration as it will be.
    pub(crate) config: Config,
    pub(crate) needs: NodeNeeds,
    /// The name of a user for examples.
    pub(crate) user: String,
    pub(crate) changes: NodeChanges,
    /// The task to send new profiles, if their address changes.
    pub(super) renewal_task: Option<PlanStep>,
    creation: Option<Plan>,
    /// The PKI that signs a replacement for jeton's CA, and the name of the directory for it.
    new_ca: Option<(FoundServer, String)>,
    certificate: Option<OutdatedCertificate>,
}

impl NodePlan {
    pub(super) fn new(
        request: &SetupRequest<'_>,
        installation: Installation,
        state: &MachineState,
        decision: &SetupDecision,
    ) -> Result<Self, Failure> {
        let mut changes = NodeChanges::default();
        let (found, old_config) = match installation {
            Installation::Missing(found) => (found, None),
            Installation::Present(config) => (None, Some(*config)),
        };
        let listener = WantedListener::new(state, decision, old_config.as_ref())?;
        let user = example_user(request, found.as_deref())?;
        let first_addresses = found.as_ref().map(|found| found.targets.addresses.clone());
        let first_ca = found.as_deref().and_then(DeviceCa::planned);
        let creation =
            old_config.is_none().then(|| plan_creation(request, found, &listener, &mut changes));
        let text = match &creation {
            Some(plan) => plan.draft_settings(&request.layout)?,
            None => settings_file::read(&request.file())?,
        };
        let present = request.preview(&text);

        let mut new_ca = None;
        if creation.is_none() {
            listener.add_to(&mut changes, &present, &request.layout)?;
            new_ca = follow_servers(request, &present, state, decision, &mut changes)?;
        } else if present.profiles.as_ref().is_some_and(|profiles| !profiles.has_plain_names()) {
            // Without a terminal, the search has said this in a note.
            let step = PlanStep::new(ChangeKind::NameDevices, option_settings::SEVERAL_DEVICES);
            changes.plan.extend(request.is_interactive.then(|| step.only_in_detail()));
            changes.plan.extend(option_settings::pivpn_step(&state.server_files));
        }
        if let Some(exports) = request.exports {
            exports.add_to(&mut changes, &present, &request.layout)?;
        }
        option_settings::add_to(&mut changes, request, &present, creation.is_some())?;
        listener.add_certificate_source(&mut changes, &present, request, decision)?;
        if let (LinkRoute::Proxy(_), None) = (decision.links.route, &old_config) {
            let port = listener.url.port();
            changes.step(
                NoteKind::BehindProxy,
                format!("Another program uses port {port}, so jeton runs behind it."),
            );
        }

        let config = preview(request, &text, &changes)?;
        changes.plan.extend(order_step(&present, &config));
        let mut needs =
            NodeNeeds::new(&config, decision.links, request.moves_pool, request.is_interactive);
        needs.is_new = creation.is_some();
        if needs.is_new {
            needs.ca = first_ca;
        } else if let Some((parent, _)) = &new_ca {
            needs.ca = DeviceCa::planned(parent);
        }
        let url = listener.url.clone();
        let mut plan = Self {
            url,
            old_config,
            config,
            needs,
            user,
            changes,
            renewal_task: None,
            creation,
            new_ca,
            certificate: None,
        };
        plan.check_edit(request, &listener, &text)?;
        plan.describe_addresses(first_addresses, request);
        Ok(plan)
    }

    /// Says where profiles will connect. A first run has `found` these addresses already.
    fn describe_addresses(&mut self, found: Option<Vec<VpnAddress>>, request: &SetupRequest<'_>) {
        let addresses = found.unwrap_or_else(|| address::planned(&self.config, &self.changes));
        self.changes.plan.extend(address::note(&addresses));
        self.renewal_task = self
            .old_config
            .as_ref()
            .and_then(|old| address::renewal_task(old, &addresses, &request.layout));
    }

    /// Fails unless the service will start with the changes to the existing jeton.toml, whose content is
    /// `text`. Leaves the changes to the administrator if a tool manages that file.
    fn check_edit(
        &mut self,
        request: &SetupRequest<'_>,
        listener: &WantedListener,
        text: &str,
    ) -> Result<(), Failure> {
        let Some(old) = &self.old_config else { return Ok(()) };
        let (config, changes) = (&self.config, &mut self.changes);
        for (variable, overrides) in [
            ("JETON_PUBLIC_URL", config.public_url.as_ref() != Some(&self.url)),
            ("JETON_PUBLIC_LISTEN", config.public.listen != listener.listen),
        ] {
            if overrides {
                let what = format!("{variable} overrides a setting that has to change");
                return Err(Failure::say(what, "change or unset that variable"));
            }
        }
        // The search has checked the files that do not exist yet.
        if let Some(profiles) = &config.profiles
            && changes.files.is_empty()
            && request.exports.is_none()
            && self.new_ca.is_none()
        {
            let hint = "nothing was changed; `jeton config check` lists every problem";
            source::open(profiles).map_err(|error| Failure::new(&error, hint))?;
        }

        if !changes.settings.is_empty() {
            if !changes.is_requested && managed::notice_in(text.as_bytes()).is_some() {
                let lines = wording::indented(changes.settings.iter().map(settings_file::describe));
                let text = format!(
                    "{} is managed by a tool, so jeton does not edit it. In its template:{lines}",
                    old.name()
                );
                // All other changes so far describe settings, which now stay as they are.
                changes.settings.clear();
                changes
                    .plan
                    .steps
                    .retain(|step| step.topic().is_none_or(|topic| topic == StepTopic::Template));
                changes.plan.add(
                    PlanStep::new(TaskKind::EditTemplate, text).about(old.name()).due(Due::Later),
                );
                return Ok(());
            }
            SettingsEdit::new(old, &changes.settings)?;
        }
        self.certificate =
            OutdatedCertificate::find((old, config), &request.layout, &mut changes.plan);
        if let Some(certificate) = &self.certificate {
            let text =
                format!("replace the self-signed certificate {}", certificate.file.display());
            changes.step(ChangeKind::ReplaceCertificate, text);
        }
        Ok(())
    }

    /// Returns `true` if the plan writes any of jeton's own files.
    pub(crate) const fn has_work(&self) -> bool {
        self.old_config.is_none()
            || self.certificate.is_some()
            || !self.changes.settings.is_empty()
            || !self.changes.files.is_empty()
    }

    /// Writes the files, and returns the configuration. jeton.toml is last, so that it never refers to a
    /// missing file, and so that the next run finishes an interrupted one.
    pub(crate) fn carry_out(&mut self, request: &SetupRequest<'_>) -> Result<Config, Failure> {
        let (layout, settings) = (&request.layout, &self.changes.settings);
        if let Some(mut plan) = self.creation.take() {
            if let Vpn::Found(found) = &mut plan.vpn {
                found.section = settings_file::edited(&found.section, settings, &request.file())?;
                found.create_authority(self.url.host(), layout, request.passphrase)?;
            } else if let Vpn::Exports(sections) = &mut plan.vpn {
                *sections = settings_file::edited(sections, settings, &request.file())?;
            }
            new_node::create(layout, &plan, &SystemClock)?;
        }
        if let Some(exports) = request.exports {
            exports.write()?;
        }
        if let Some((parent, name)) = self.new_ca.take() {
            new_ca::create(parent, &name, &self.url, request)?;
        }
        for (path, text) in &self.changes.files {
            write_keeping_old(path, text.as_bytes())?;
        }
        if let Some(certificate) = &self.certificate {
            certificate.replace(&self.url, layout)?;
        }
        if let Some(old) = self.old_config.as_ref().filter(|_| !settings.is_empty()) {
            // This reads the file again, because it may have been edited while a question was open.
            SettingsEdit::new(old, settings)?.write()?;
        }
        Ok(Config::load(Some(&request.file()))?)
    }
}

fn example_user(
    request: &SetupRequest<'_>,
    found: Option<&FoundServer>,
) -> Result<String, Failure> {
    let name = match request.exports {
        Some(exports) => exports.first_user()?.as_str(),
        None => found.map_or("alice", |found| &found.user),
    };
    Ok(name.to_owned())
}

/// Returns the configuration that the `changes` make of `text`. Rejects wrong options for ACME.
fn preview(
    request: &SetupRequest<'_>,
    text: &str,
    changes: &NodeChanges,
) -> Result<Config, Failure> {
    let text = settings_file::edited(text, &changes.settings, &request.file())?;
    let mut names: Vec<_> = changes.settings.iter().map(|(name, _)| name).collect();
    names.retain(|name| name.starts_with("acme."));
    if !names.is_empty() {
        let (config, mut faults) = Config::parse(&text, &Environment::default(), &request.file());
        faults.retain(|fault| names.iter().any(|name| fault.is_about(name)));
        let unusable = config.acme.iter().flat_map(acme::check_settings);
        if let Some(fault) = faults.into_iter().map(|fault| fault.what).chain(unusable).next() {
            return Err(Failure::say(fault, "correct the options that begin with --acme"));
        }
    }
    Ok(request.preview(&text))
}

/// Adds what has changed at the VPN servers: their files, their needs for profiles, and their PKI.
/// Returns the PKI that signs a new CA, and the directory for that CA.
fn follow_servers(
    request: &SetupRequest<'_>,
    config: &Config,
    state: &MachineState,
    decision: &SetupDecision,
    changes: &mut NodeChanges,
) -> Result<Option<(FoundServer, String)>, Failure> {
    let (servers, url): (&[PathBuf], _) = (&state.server_files, &state.url);
    if servers != config.openvpn.config {
        let files = servers.iter().map(|file| path_value(file, &request.layout));
        changes.show_and_set("openvpn.config", Some(files.collect::<Result<Value, _>>()?));
    }
    let refit = ProfileRefit {
        request,
        config,
        servers,
        url,
        vpn_port: request.vpn_port.or(decision.vpn_port),
        is_broken: decision.refits_profiles,
        is_reinstalled: state.is_ca_refused,
    };
    refit.add_to(changes)?;
    if !state.is_ca_refused {
        return Ok(None);
    }

    let parent = match new_ca::find_parent(request, config, servers, url) {
        Ok(parent) if decision.replaces_ca => parent,
        // The decision has an offer for it, which was not accepted.
        Ok(_) => return Ok(None),
        Err(failure) if request.consents.replaces_ca => return Err(failure),
        Err(failure) => {
            let cause = format!(
                "the VPN server no longer accepts jeton's CA, and jeton cannot sign a new CA: {}",
                failure.reason()
            );
            let problem = Problem::warning(cause)
                .with_remedy("add --pki or --ca-key, or see \"Replace the CA\" in the manual");
            changes.plan.add_problem(problem.named(ProblemName::CaCannotBeReplaced));
            return Ok(None);
        }
    };
    let name = new_ca::free_directory(&request.layout);
    changes.is_requested = true;
    changes.set("profiles.ca_cert", format!("{name}/{CERTIFICATE}"));
    changes.set("profiles.ca_key", format!("{name}/{KEY}"));
    let (dir, pki) = (request.layout.path(&name), parent.pki.display());
    changes.step(
        ChangeKind::CreateCa,
        format!("get a new CA from {pki}, and store it in {}", dir.display()),
    );
    changes.ask_for_other_nodes(config, ClusterWideChange::Settings);
    Ok(Some((parent, name)))
}

/// Returns the files of a new node for the servers that were `found`, or else for exported
/// profiles, and adds the steps for them.
fn plan_creation(
    request: &SetupRequest<'_>,
    mut found: Option<Box<FoundServer>>,
    listener: &WantedListener,
    changes: &mut NodeChanges,
) -> Plan {
    changes.plan.extend(creation_steps(request, found.as_deref()));
    if let Some(found) = &mut found {
        if request.revokes_in_pki {
            changes.plan.extend(pki_offer::add_to(found));
        }
        changes.plan.append(std::mem::take(&mut found.remarks));
        warn_of_lacking_roots(request, found, changes);
    }
    Plan {
        public_url: listener.url.clone(),
        listen: listener.listen,
        admin: admin_beside(listener.listen),
        front: listener.front.clone().unwrap_or(Front::None),
        minting: minting_key(request, found.as_deref()),
        vpn: found.map_or_else(|| Vpn::Exports("[profiles]\n".to_owned()), Vpn::Found),
    }
}

/// Names the root of each further PKI of the servers that new profiles will not contain.
fn warn_of_lacking_roots(
    request: &SetupRequest<'_>,
    found: &FoundServer,
    changes: &mut NodeChanges,
) {
    let roots_file = if found.issues {
        request.layout.path(DIR).join(CERTIFICATE)
    } else {
        ca_certificate_file(&found.pki)
    };
    for server in found.servers.iter().filter_map(|file| VpnServer::read(file).ok()) {
        for finding in roots_lacking(server, &found.pki, &roots_file, SystemClock.now()) {
            changes.plan.add_problem(finding.to_problem());
        }
    }
}

/// Returns the steps that create the files and the CA for `found`.
fn creation_steps(request: &SetupRequest<'_>, found: Option<&FoundServer>) -> Vec<PlanStep> {
    // Without a package or `--dir`, the directory is `.`, which is easy to overlook.
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let files = format!(
        "create {}, keys, and the ledger {}",
        absolute(&request.file()).display(),
        absolute(&request.layout.path("ledger")).display()
    );
    let brief =
        format!("create jeton's settings and keys in {}", absolute(&request.layout.dir).display());
    let certificates = found.map(|found| match &found.ca_key {
        Some(_) if found.has_ca_in_place(&request.layout) => {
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
    });
    let mut steps = vec![PlanStep::new(ChangeKind::CreateNode, files).briefly(brief)];
    steps.extend(certificates.map(|text| PlanStep::new(ChangeKind::ChooseCertificates, text)));
    if minting_key(request, found) == MintingKey::Own {
        let text = "give the admin pages a minting key to create links (--no-minting declines)";
        steps.push(PlanStep::new(ChangeKind::AddMintingKey, text).only_in_detail());
    }
    steps
}

/// Returns the key for a new service. A service with a CA's key, or with all exported profiles, can
/// be any user already.
fn minting_key(request: &SetupRequest<'_>, found: Option<&FoundServer>) -> MintingKey {
    if request.may_mint && found.is_none_or(|found| found.issues && found.ca_key.is_some()) {
        MintingKey::Own
    } else {
        MintingKey::None
    }
}
