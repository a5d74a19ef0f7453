//! `jeton init --openvpn`: sets up `[profiles]` for the OpenVPN servers of this machine, from their
//! configuration and the files near it.
//!
//! `instances` finds the servers, and `pki` the PKI of their clients. `template_choice` finds or
//! writes a `template`, which `remotes` and `fitting` fit to the servers. `tls_key` and `names` decide
//! on the control channel key and the common name, and `issued` whether each device can have a
//! certificate. `settings` writes the result as TOML.
//!
//! The search changes no file, and fails for a template that `jeton serve` would refuse.

mod certificates;
mod container;
mod error;
mod existing_profiles;
mod fitting;
mod instances;
mod issued;
mod names;
mod pki;
mod remotes;
mod search;
mod server_answer;
mod settings;
mod template;
mod template_choice;
#[cfg(test)]
mod tests;
mod tls_key;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::text::shell;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::client::{VpnAddress, login};
use jeton_openvpn::findings::new_crl_remedy;
use jeton_openvpn::pki::{ca_key_file, certificates_at, follow_link};
use jeton_openvpn::server::{VpnServer, port_number};
use jeton_redeem::ca::{AuthorityName, NewAuthority};
use zeroize::Zeroizing;

use self::instances::Instances;
use self::settings::{KEY_COPY, ServerSettings};
use self::template::ClientTemplate;
use self::template_choice::{TEMPLATE, TemplateChoice, TemplateNeeds};
use self::tls_key::KeySupply;
use super::authority::files::{CERTIFICATE, DIR};
use super::authority::parent::Parent;
use super::authority::{self, installed};
use crate::host::layout::Layout;
use crate::host::plan::{self, NoteKind, PlanStep, RunPlan};

pub(crate) use container::{copy_warning, suggest_container};
pub(crate) use error::SearchError;
pub(crate) use instances::{servers_at, servers_in};
pub(crate) use names::{
    DevicesAtOnce, DevicesWish, names_without_links, needs_device_names, one_device_remark,
};
pub(crate) use remotes::parse_vpn_host;
pub(crate) use search::ServerSearch;
pub(crate) use server_answer::ServerAnswer;
pub(crate) use settings::quoted;
pub(crate) use template_choice::ProfileTargets;

/// OpenVPN servers whose profiles can be served.
pub(crate) struct FoundServer {
    /// `[profiles]`, `[openvpn]` and `[gate]` in jeton.toml.
    pub(crate) section: String,
    /// New files for the directory of jeton.toml, by name. They may have the control channel key.
    pub(crate) files: Vec<(&'static str, Zeroizing<String>)>,
    /// The PKI of the clients.
    pub(crate) pki: PathBuf,
    /// The private key of the PKI's CA, if that key is on this machine.
    pub(crate) ca_key: Option<PathBuf>,
    /// The certificates that the server trusts, in PEM. The PKI may lack its own root.
    pub(crate) trusted: String,
    /// The CRL file of the server, if jeton is to keep it current.
    pub(crate) crl: Option<PathBuf>,
    /// Where the server passes on connections to the port of the links (`port-share`).
    pub(crate) shared_port: Option<SocketAddr>,
    /// Where the server writes the client address of each connection that it passes on.
    pub(crate) peers_dir: Option<PathBuf>,
    /// What to know if a server has the port of the links.
    port_remark: Option<String>,
    /// The configuration of each instance.
    pub(crate) servers: Vec<PathBuf>,
    /// The host in the first `remote` of the administrator's template.
    pub(crate) remote_host: Option<String>,
    pub(crate) targets: ProfileTargets,
    /// Whether each device gets a certificate.
    pub(crate) issues: bool,
    /// Whether `pki` is jeton's own CA, which `jeton ca install` has completed.
    pub(crate) is_installed_ca: bool,
    /// The name of a user for examples.
    pub(crate) user: String,
    /// A new CA for `source = "issue"`.
    pub(crate) authority: Option<NewAuthority>,
    /// What was chosen, and why.
    pub(crate) remarks: RunPlan,
}

impl std::fmt::Debug for FoundServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FoundServer").field("section", &self.section).finish_non_exhaustive()
    }
}

impl FoundServer {
    /// Creates jeton's CA below the CA of the server's PKI, if each device gets a certificate. Takes
    /// an installed CA as it is, and copies it unless it is in `layout` already.
    pub(crate) fn create_authority(
        &mut self,
        host: &str,
        layout: &Layout,
        passphrase: &PassphraseArgs,
    ) -> Result<(), Failure> {
        if !self.issues {
            return Ok(());
        }
        let now = SystemClock.now();
        let key = self.ca_key.as_deref();
        if self.is_installed_ca {
            let ca = installed::open(&self.pki, key, &passphrase.read()?, now)?;
            self.authority = (!self.has_ca_in_place(layout)).then_some(ca);
            return Ok(());
        }

        let parent = Parent::open(&self.pki, key, &passphrase.read()?, now)?.below(&self.trusted);
        let name = AuthorityName::ForHost(Some(host));
        let end = authority::end(now, authority::DAYS);
        self.authority = Some(authority::under(&parent, name, now, end)?);
        Ok(())
    }

    /// Returns `true` if the installed CA is where jeton.toml expects it.
    pub(crate) fn has_ca_in_place(&self, layout: &Layout) -> bool {
        let own = layout.path(DIR).canonicalize().ok();
        self.is_installed_ca && own.is_some() && own == self.pki.canonicalize().ok()
    }

    /// Returns what was found, for the administrator to check. `config` is the option that names
    /// jeton.toml in a printed command.
    pub(crate) fn summary(&self, config: &str) -> String {
        let lines = self.section.lines().take_while(|line| !line.is_empty()).skip(1);
        let lines: Vec<_> = lines.map(|line| line.trim_start_matches("# ")).collect();

        let mut paragraphs =
            vec![format!("Profiles, as jeton.toml now has them:\n  {}", lines.join("\n  "))];
        let remotes: Vec<_> = self.targets.addresses.iter().map(remotes::line_for).collect();
        paragraphs.push(format!("Profiles connect to:\n  {}", remotes.join("\n  ")));
        paragraphs.extend(self.remarks.notes().map(|note| note.text().to_owned()));
        paragraphs.extend(self.remarks.problems.iter().map(plan::paragraph));
        paragraphs.extend(self.port_remark.clone());
        paragraphs.extend(self.ca_remark(config));

        let mut text = String::new();
        for paragraph in paragraphs {
            text.push('\n');
            text.extend(paragraph.lines().map(|line| format!("{}\n", safe_for_terminal(line))));
        }
        text
    }

    /// Returns what is still missing before single devices can be revoked.
    fn ca_remark(&self, config: &str) -> Option<String> {
        if !self.issues && self.pki.join(CERTIFICATE).is_file() {
            return Some(format!(
                "Each device could have a certificate of its own: jeton ca new{config} --parent {}",
                shell::path(&self.pki)
            ));
        }
        if self.issues && self.crl.is_none() {
            return Some(
                "The server has no `crl-verify FILE`, so a revoked device can still connect:\n\
                 see \"Install a CRL\" in the manual."
                    .to_owned(),
            );
        }
        None
    }
}

/// Finds the servers of `search`, and what a node in `layout` needs for them.
pub(crate) fn find(search: &ServerSearch<'_>, layout: &Layout) -> Result<FoundServer, SearchError> {
    find_with(search, layout, ServerAnswer::at)
}

/// Does the same, and lets `answer` try the addresses in existing profiles.
fn find_with(
    search: &ServerSearch<'_>,
    layout: &Layout,
    answer: fn(&VpnAddress, &VpnServer) -> ServerAnswer,
) -> Result<FoundServer, SearchError> {
    let mut remarks = RunPlan::default();
    let mut instances = Instances::find(search.paths, search.vpn_port, &mut remarks)?;
    let own_ca =
        Some(layout.path(DIR)).filter(|dir| search.issues && installed::is_installed_ca(dir));
    let named_pki = search.pki.or(own_ca.as_deref());
    let pki = pki::choose(&instances.first, named_pki, search.ca_key, search.issues)?;
    remarks.extend(
        pki::remark_on_copies(&instances.first).map(|text| PlanStep::new(NoteKind::PkiInUse, text)),
    );
    let found = template_choice::locate(&mut instances, search.template, &pki)?;
    let template = found.as_ref().map(|(_, template)| template);
    let remote_host = remote_host(&instances, template, search.host, &mut remarks)?;

    let server = &instances.first;
    let supply = tls_key::supply(server, &pki, layout.service)?;
    let key = supply.as_ref();
    let passwords = login::passwords(template.map(ClientTemplate::options).as_ref(), server);
    let needs = TemplateNeeds {
        instances: &instances,
        pki: &pki,
        key,
        passwords,
        search,
        is_service: layout.service,
        answer,
    };
    let (choice, targets) = needs.choose(found, &mut remarks)?;
    let (template, files) = new_files(choice, key);

    // `jeton setup` can do without certificates of its own, so a fault of the template comes first.
    if search.issues {
        issued::check_accepted_by(server)?;
    }

    let servers: Vec<_> = instances.all().collect();
    let has_server_files = !server.lacks_certificate_files();
    let crl = if has_server_files && search.issues { crl_file(server)? } else { None };
    let settings = ServerSettings {
        server,
        servers: &servers,
        pki: &pki,
        template: &template,
        key,
        passwords,
        crl: crl.as_deref(),
        issues: search.issues,
        certificate_days: search.certificate_days,
        devices: search.devices,
        is_service: layout.service,
        has_server_files,
    };
    let section = settings.to_toml(&mut remarks)?;
    remarks.append(limitations(&instances));

    let sharing = instances.all().find(|server| server.has_tcp_port(search.port));
    let shared_port = sharing.and_then(shared_port);
    Ok(FoundServer {
        section,
        files,
        trusted: certificates::to_pem(&certificates_at(server.ca.as_ref())),
        ca_key: search.ca_key.map(Path::to_owned).or_else(|| ca_key_file(&pki)),
        is_installed_ca: search.issues && installed::is_installed_ca(&pki),
        pki,
        crl,
        shared_port,
        peers_dir: shared_port.and(sharing).and_then(|server| server.port_share_dir.clone()),
        port_remark: sharing.map(|server| port_remark(server, search.port, shared_port)),
        servers: servers.iter().map(|server| server.file.clone()).collect(),
        targets,
        remote_host,
        issues: search.issues,
        user: example_user(server, &mut remarks),
        authority: None,
        remarks,
    })
}

/// Returns the host that clients connect to today, if it is known. Without a `template` that names
/// it, fails for a container whose published port is unknown.
fn remote_host(
    instances: &Instances,
    template: Option<&ClientTemplate>,
    link_host: &str,
    remarks: &mut RunPlan,
) -> Result<Option<String>, SearchError> {
    if let Some(host) = template.and_then(remotes::first_host) {
        return Ok(Some(host));
    }
    container::check_port(&instances.first, link_host, remarks)?;
    Ok(container::image_setting(&instances.first, "OVPN_CN"))
}

/// Returns the path of the template for jeton.toml, and the files to create beside jeton.toml.
fn new_files(
    template: TemplateChoice,
    key: Option<&KeySupply>,
) -> (PathBuf, Vec<(&'static str, Zeroizing<String>)>) {
    let mut files = Vec::new();
    let path = match template {
        TemplateChoice::File(path) => path,
        TemplateChoice::New(text) => {
            files.push((TEMPLATE, text));
            PathBuf::from(TEMPLATE)
        }
    };
    if let Some(KeySupply::Copy(text)) = key {
        files.push((KEY_COPY, text.clone()));
    }
    (path, files)
}

/// Returns a remark for each part of the servers that jeton cannot examine.
fn limitations(instances: &Instances) -> RunPlan {
    let mut remarks = RunPlan::default();
    if instances.first.lacks_certificate_files() {
        remarks.add(PlanStep::new(
            NoteKind::ServerNotCompared,
            format!(
                "This machine has neither the `ca` nor the `cert` of {}, so jeton does not compare \
             profiles with that server. If the server starts in another directory, name the \
             directory with `cd` in its configuration, and set `config` in [openvpn].",
                instances.first.file.display()
            ),
        ));
    }
    for server in instances.all() {
        if let Some(Err(failure)) = server.crl_file().map(|file| server.check_reach(file)) {
            let cause = format!("{}, so REVOKED DEVICES WILL STILL CONNECT", failure.reason());
            let problem = Problem::warning(cause).with_remedy(failure.hint());
            let subject = Topic::Server(server.file.clone());
            remarks.add_problem(problem.named(ProblemName::ServerOutOfReach).about(subject));
        }
    }
    for place in instances.all().filter_map(|server| server.unknown_options.first()) {
        remarks.add(
            PlanStep::new(
                NoteKind::UnknownOption,
                format!(
                    "OpenVPN 2.6 and 2.7 do not know the option in {place}, and jeton skips it."
                ),
            )
            .about(place),
        );
    }
    remarks
}

/// Returns the file that `crl-verify` leads to. jeton replaces no symbolic link.
fn crl_file(server: &VpnServer) -> Result<Option<PathBuf>, Failure> {
    let Some(line) = &server.crl else { return Ok(None) };
    let Some(file) = server.crl_file() else { return Ok(None) };
    if server.check_reach(file).is_err() {
        return Ok(None);
    }
    if matches!(file.try_exists(), Ok(false)) {
        let remedy = new_crl_remedy(server);
        let file = file.display();
        return Err(Failure::say(
            format!("{}: `crl-verify` leads to {file}, which does not exist", line.place),
            format!("the server does not start without it: {remedy}"),
        ));
    }
    Ok(Some(follow_link(file)))
}

/// Returns where `port-share` of `server` passes connections on to.
pub(crate) fn shared_port(server: &VpnServer) -> Option<SocketAddr> {
    let (host, port) = &server.port_share.as_ref()?.value;
    let address = match host.as_str() {
        "localhost" => IpAddr::from(Ipv4Addr::LOCALHOST),
        host => host.parse().ok()?,
    };
    Some(SocketAddr::new(address, port_number(port)?))
}

fn port_remark(server: &VpnServer, port: u16, target: Option<SocketAddr>) -> String {
    let name = server.name();
    match target {
        Some(target) => {
            format!("jeton listens on {target}, to which `port-share` in {name} passes the links.")
        }
        None => format!(
            "{name} has TCP port {port}, as the links do. Choose another port in `public_url` and \
             `public.listen`, or let the server share its port with `port-share`, as `jeton setup` \
             does."
        ),
    }
}

fn example_user(server: &VpnServer, remarks: &mut RunPlan) -> String {
    let Some((prefix, place)) = names::prefix(server) else { return "alice".to_owned() };
    remarks.add(PlanStep::new(
        NoteKind::UserPrefix,
        format!("The server accepts only user names that begin with \"{prefix}\" ({place})."),
    ));
    format!("{prefix}alice")
}

/// Returns the only server configuration beside `template`, and the setting for its TLS key.
pub(crate) fn tls_key_beside(template: &Path) -> Option<(PathBuf, &'static str)> {
    let (servers, _) = instances::in_directory(template.parent()?).ok()?;
    let [server] = servers.as_slice() else { return None };
    Some((server.file.clone(), server.control_keys.first()?.kind.setting()))
}
