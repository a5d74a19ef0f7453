//! Finds the client template of a server or writes one, and fits it to the server.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::problem::Topic;
use jeton_core::profile::server::syntax::readable_options;
use jeton_core::profile::{Passwords, ProfileError, dropped_lines, read_unchecked_template};
use jeton_openvpn::client::{VpnAddress, handshake, routes};
use jeton_openvpn::findings::{PIVPN_TEMPLATE, ServerInspection, route_missing};
use jeton_openvpn::pki;
use jeton_openvpn::probe::routes::at_once;
use jeton_openvpn::server::VpnServer;
use zeroize::Zeroizing;

use super::certificates::{
    admits_weak_users, has_weak_signatures, missing_authorities, name_without_server_usage,
};
use super::existing_profiles::ExistingOptions;
use super::fitting;
use super::instances::Instances;
use super::remotes::{self, RemoteTargets};
use super::template::ClientTemplate;
use super::tls_key::{KeySupply, is_in_a_home};
use super::{ServerAnswer, ServerSearch};
use crate::host::plan::{NoteKind, PlanStep, RunPlan};

/// The name of a new template in the directory of jeton.toml.
pub(super) const TEMPLATE: &str = "client-template.txt";

const NAME_ANOTHER: &str =
    "correct the template, or name another client configuration with --template FILE";

/// The names of templates: of angristan's and Nyr's installers, of PiVPN, of the tutorials that
/// follow DigitalOcean's, and of dockovpn.
const NAMES: [&str; 6] = [
    "client-template.txt",
    "client-common.txt",
    PIVPN_TEMPLATE,
    "client-configs/base.conf",
    "base.conf",
    "config/client.ovpn",
];

/// The template of a new node.
pub(super) enum TemplateChoice {
    /// This file fits as it is.
    File(PathBuf),
    /// A new file with this text.
    New(Zeroizing<String>),
}

/// Returns the template for `instances` if there is one in a usual place, and makes the instance
/// that it connects to the first. Without a template, an instance with UDP becomes the first.
pub(super) fn locate(
    instances: &mut Instances,
    named: Option<&Path>,
    pki: &Path,
) -> Result<Option<(PathBuf, ClientTemplate)>, Failure> {
    let candidates = match named {
        Some(named) => {
            vec![std::path::absolute(named).map_err(Failure::cannot(
                "read",
                named,
                NAME_ANOTHER,
            ))?]
        }
        None => usual_files(&instances.first, pki),
    };

    let mut first = None;
    for file in candidates {
        let template = match read(&file) {
            Ok(template) => template,
            Err(failure) if first.is_none() => return Err(failure),
            Err(_) => continue,
        };

        let remotes = template.remotes();
        if remotes::reach(&remotes, &instances.first) {
            return Ok(Some((file, template)));
        }
        let mut further = instances.further.iter_mut();
        if let Some(reached) = further.find(|server| remotes::reach(&remotes, server)) {
            std::mem::swap(&mut instances.first, reached);
            return Ok(Some((file, template)));
        }
        first.get_or_insert((file, template));
    }
    if first.is_none() {
        instances.prefer_udp();
    }
    Ok(first)
}

/// Returns the files with the name of a template near `server` and near its PKI.
fn usual_files(server: &VpnServer, pki: &Path) -> Vec<PathBuf> {
    // Tutorials have ~/easy-rsa/pki and ~/client-configs.
    let depth = if pki.ends_with("pki") || pki.ends_with("keys") { 3 } else { 1 };
    let near_pki = pki.ancestors().take(depth).take_while(|dir| !pki::is_world_writable(dir));

    let mut dirs = pki::server_directories(server);
    dirs.extend(near_pki.map(Path::to_owned));
    let files = dirs.iter().flat_map(|dir| NAMES.map(|name| dir.join(name)));
    files.filter(|file| file.is_file()).collect()
}

/// Reads a template with the reader that `jeton serve` uses.
fn read(file: &Path) -> Result<ClientTemplate, Failure> {
    let text = read_unchecked_template(file).map_err(|error| Failure::new(&error, NAME_ANOTHER))?;
    let template =
        ClientTemplate::parse(&text, file).map_err(|line| Failure::new(&line, NAME_ANOTHER))?;
    if !template.has("client") && !template.has("tls-client") {
        let what =
            format!("{} is not a client configuration: it has no line `client`", file.display());
        return Err(Failure::say(what, NAME_ANOTHER));
    }
    Ok(template)
}

/// Returns `true` for a path that the packaged service cannot see (`PrivateTmp`).
fn is_temporary(path: &Path) -> bool {
    let is_below_tmp = |path: &Path| path.starts_with("/tmp") || path.starts_with("/var/tmp");
    is_below_tmp(path) || path.canonicalize().is_ok_and(|target| is_below_tmp(&target))
}

/// Adds the `existing` options that a generated `template` does not have from the server.
fn inherit(template: &mut ClientTemplate, existing: ExistingOptions, remarks: &mut RunPlan) {
    let ExistingOptions { source, mut lines, .. } = existing;
    lines.retain(|line| !readable_options(line).iter().any(|option| template.has(option.name())));
    if !lines.is_empty() {
        template.add(&lines.join("\n"), "existing profiles have it");
        remarks.add(PlanStep::new(
            NoteKind::InheritedOptions,
            format!("Profiles get these options from {source}:\n  {}", lines.join("\n  ")),
        ));
    }
}

/// Where profiles connect.
pub(crate) struct ProfileTargets {
    /// The addresses in new profiles.
    pub(crate) addresses: Vec<VpnAddress>,
    /// The host in existing profiles, if a generated template does not use it.
    pub(crate) other_host: Option<String>,
}

impl ProfileTargets {
    fn of(template: &ClientTemplate) -> Self {
        Self { addresses: VpnAddress::all_in(&template.text()), other_host: None }
    }
}

/// What a template is fitted to.
pub(super) struct TemplateNeeds<'a> {
    pub(super) instances: &'a Instances,
    pub(super) pki: &'a Path,
    pub(super) key: Option<&'a KeySupply>,
    pub(super) passwords: Passwords,
    pub(super) search: &'a ServerSearch<'a>,
    /// Whether jeton runs as the packaged service.
    pub(super) is_service: bool,
    /// Tries an address.
    pub(super) answer: fn(&VpnAddress, &VpnServer) -> ServerAnswer,
}

impl TemplateNeeds<'_> {
    /// Returns the template that was `found`, a copy that fits, or a new template. Fails if
    /// `jeton serve` would refuse the result.
    pub(super) fn choose(
        &self,
        found: Option<(PathBuf, ClientTemplate)>,
        remarks: &mut RunPlan,
    ) -> Result<(TemplateChoice, ProfileTargets), Failure> {
        let Some((file, mut template)) = found else { return self.generate(remarks) };
        let dropped = dropped_lines(&template.text(), self.passwords);
        self.fit(&mut template, remarks);
        if let Err(findings) = template.check() {
            return Err(Failure::new(
                &ProfileError::Template { path: file, findings },
                NAME_ANOTHER,
            ));
        }

        for (line, name) in dropped {
            remarks.add(PlanStep::new(NoteKind::DroppedOption, format!(
                "Profiles do not get `{name}` in {}:{line}: jeton writes the lines for logins \
                 itself, as `passwords` in [profiles] says.",
                file.display()
            )).about(line));
        }

        if self.is_service && is_in_a_home(&file) {
            template.changes.push("the service cannot read home directories".to_owned());
        } else if self.is_service && is_temporary(&file) {
            template.changes.push("the service cannot read temporary directories".to_owned());
        }
        if template.changes.is_empty() {
            return Ok((TemplateChoice::File(file), ProfileTargets::of(&template)));
        }

        remarks.add(PlanStep::new(
            NoteKind::TemplateSource,
            format!(
                "{TEMPLATE} is a copy of {}, and does not follow changes there:\n  {}",
                file.display(),
                template.changes.join("\n  ")
            ),
        ));
        Ok((TemplateChoice::New(template.text()), ProfileTargets::of(&template)))
    }

    /// Writes a template from the server's configuration.
    fn generate(&self, remarks: &mut RunPlan) -> Result<(TemplateChoice, ProfileTargets), Failure> {
        const HINT: &str = "name a client configuration that works with --template FILE";
        let server = &self.instances.first;
        let text = fitting::new_template(server, self.search.host);
        let mut template = ClientTemplate::parse(&text, Path::new(TEMPLATE))
            .map_err(|line| Failure::new(&line, HINT))?;

        let mut unused = None;
        if let Some(existing) = ExistingOptions::find(server) {
            unused = self.inherit_address(&mut template, &existing.addresses);
            inherit(&mut template, existing, remarks);
        }
        self.fit(&mut template, remarks);
        if let Err(mut findings) = template.check() {
            // The administrator has no file with these line numbers.
            for finding in &mut findings.0 {
                finding.line = None;
            }
            let file = server.file.display();
            let what =
                format!("clients would reject a profile with the options of {file}: {findings}");
            return Err(Failure::say(what, HINT));
        }

        remarks.add(PlanStep::new(
            NoteKind::TemplateSource,
            format!(
                "No client template was found, so {TEMPLATE} is written from the server's \
             configuration. To use a template of your own, add --template FILE."
            ),
        ));
        if !routes::has_route(&template.options())
            && ServerInspection::read(server.clone()).gives_no_route()
        {
            let problem = route_missing(TEMPLATE).to_problem();
            remarks.add_problem(problem.about(Topic::Server(server.file.clone())));
        }
        let mut targets = ProfileTargets::of(&template);
        if let Some(other) = unused.filter(|address| !targets.addresses.contains(address)) {
            remarks.add(PlanStep::new(NoteKind::OtherAddressInProfiles, format!(
                "Existing profiles connect to {other}, where jeton could not reach the server.\n\
                 If that is right: jeton setup --vpn-host {} --vpn-port {}",
                other.host, other.port
            )));
            targets.other_host = Some(other.host);
        }
        Ok((TemplateChoice::New(template.text()), targets))
    }

    /// Leads a generated `template` to the first of the `existing` addresses that has the named host,
    /// or else at which the server answers. Returns the commonest address if jeton cannot choose.
    fn inherit_address(
        &self,
        template: &mut ClientTemplate,
        existing: &[VpnAddress],
    ) -> Option<VpnAddress> {
        let own = template.remotes().into_iter().next()?;
        if existing.first() == ProfileTargets::of(template).addresses.first() {
            return None;
        }
        let chosen = if let Some(host) = self.search.vpn_host {
            existing.iter().find(|address| address.host.eq_ignore_ascii_case(host))?
        } else {
            let (answer, server) = (self.answer, &self.instances.first);
            let answers = at_once(existing, |address| answer(address, server));
            // Nothing speaks against the name that both the profiles and the machine itself have.
            let may_work =
                |answer: ServerAnswer| answer.is_reached() || answer == ServerAnswer::OwnName;
            match existing.iter().zip(answers).find(|(_, answer)| may_work(*answer)) {
                Some((address, _)) => address,
                None => return existing.first().cloned(),
            }
        };
        let port = if chosen.protocol == own.protocol { chosen.port } else { own.port? };
        template
            .apply(&own.redirect(&chosen.host, port, own.protocol), "existing profiles have it");
        None
    }

    fn fit(&self, template: &mut ClientTemplate, remarks: &mut RunPlan) {
        let server = &self.instances.first;
        self.fit_remotes(template, remarks);
        fitting::remove_identity(template);
        fitting::remove_scripts(template);

        let digest = self.key.and_then(KeySupply::digest);
        let inline = self.key.and_then(KeySupply::for_template);
        fitting::fit_key(template, server.control_keys.first(), digest.as_deref(), inline);
        fitting::fit(template, server);

        // The core of OpenVPN 3 refuses this fix, unless it was built to allow it.
        if (has_weak_signatures(server)
            || (!self.search.issues && admits_weak_users(server, self.pki)))
            && let Some(mismatch) = handshake::weak_signatures(&template.options())
        {
            template.apply(&mismatch.fix, &mismatch.cause);
        }
        if let Some(name) = name_without_server_usage(server) {
            fitting::check_by_name(template, &name);
        }
        let pki_chain = pki::read_certificates(&pki::ca_certificate_file(self.pki));
        if let Some(pem) = missing_authorities(server, &pki_chain)
            && !template.has("ca")
        {
            let why = "the PKI is missing the root CA of the server's certificate";
            template.add(&format!("<ca>\n{pem}</ca>"), why);
        }
    }

    /// Leads the template to all instances to which one profile can connect.
    fn fit_remotes(&self, template: &mut ClientTemplate, remarks: &mut RunPlan) {
        let first = &self.instances.first;
        let (alike, unlike): (Vec<_>, Vec<_>) =
            self.instances.all().partition(|other| fitting::are_alike(first, other));
        for other in unlike {
            remarks.add(
                PlanStep::new(
                    NoteKind::ServerLeftOut,
                    format!(
                        "Profiles are for {}; {} has another TLS key or other options.",
                        first.name(),
                        other.name()
                    ),
                )
                .about(other.file.display()),
            );
        }

        let others = &self.instances.left_out;
        RemoteTargets {
            servers: &alike,
            others,
            link_host: self.search.host,
            is_port_named: self.search.vpn_port.is_some(),
        }
        .fit(template, remarks);
        if let Some(host) = self.search.vpn_host {
            remotes::change_host(template, host);
        }
    }
}
