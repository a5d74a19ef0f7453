//! `jeton init --openvpn`: sets up `[profiles]` for the OpenVPN servers of this machine, from their
//! configuration and the files near it.
//!
//! `instances` finds the servers, and `pki` the PKI of their clients. `template_choice` finds or
//! writes a `template`, which `remotes` and `fitting` fit to them. `tls_key` and `names` decide on
//! the control channel key and the common name, and `issued` whether `--issue` can work.

mod certificates;
mod fitting;
mod instances;
mod issued;
mod names;
mod pki;
mod remotes;
mod template;
mod template_choice;
#[cfg(test)]
mod tests;
mod tls_key;

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use self::instances::Instances;
use self::template_choice::{TemplateChoice, TemplateNeeds};
use self::tls_key::KeySupply;
use super::layout::Layout;
use crate::ca::{AuthorityName, NewAuthority};
use crate::config::GATE_RULES;
use crate::failure::Failure;
use crate::mint::signing::passphrase::PassphraseArgs;
use crate::os::clock::{Clock as _, SystemClock};
use crate::profile::Passwords;
use crate::setup::authority;
use crate::setup::authority::files::{CERTIFICATE, DIR, KEY};
use crate::setup::authority::parent::Parent;
use crate::text::plain_text::without_steering;
use crate::text::shell;
use crate::vpn::server::{ControlChannelKind, PemSource, VpnServer, port_number};

pub(crate) use names::one_device_remark;

/// The name of a template in the directory of jeton.toml.
const TEMPLATE: &str = "client-template.txt";

/// The name of a copy of the control channel key there.
const KEY_COPY: &str = "control-channel.key";

/// What a server needs to refuse downloads that are ended.
const GATE: &str = "\
# For `jeton revoke --downloads`, add to the configuration of the server:
#   script-security 2
#   tls-crypt-v2-verify \"/usr/bin/jeton gate\"
rules = \"FILE\"
";

/// How the server refuses certificates of downloads that are ended.
const CRL: &str = "\
# `crl-verify` of the server names it. The node adds the list of the authority in `ca_cert`.
crl = FILE
";

/// The same for the service of the packages, which cannot write to the directory of the server.
const SERVICE_CRL: &str = "\
# The node's own copy. The service jeton-enforce writes FILE, which `crl-verify` names.
crl = \"/var/cache/jeton/crl.pem\"
";

/// What the operator says about the servers.
pub(crate) struct ServerSearch<'a> {
    /// Configurations, or directories with some.
    pub(crate) paths: &'a [PathBuf],
    pub(crate) pki: Option<&'a Path>,
    pub(crate) template: Option<&'a Path>,
    /// Where the links are. Clients connect to this host if no template says otherwise.
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    /// Whether each download gets a certificate. The caller then creates the authority.
    pub(crate) issues: bool,
}

/// OpenVPN servers whose profiles can be served.
pub(crate) struct FoundServer {
    /// `[profiles]`, `[openvpn]` and `[gate]` in jeton.toml.
    pub(crate) section: String,
    /// New files for the directory of jeton.toml, by name. They may have the control channel key.
    pub(crate) files: Vec<(&'static str, Zeroizing<String>)>,
    /// The PKI of the clients.
    pub(crate) pki: PathBuf,
    /// The certificates that the server trusts, in PEM. The PKI may lack its own root.
    pub(crate) trusted: String,
    /// The file with the lists of revoked certificates, if it has one.
    pub(crate) crl: Option<PathBuf>,
    /// Where the server passes on connections to the port of the links (`port-share`).
    pub(crate) shared_port: Option<SocketAddr>,
    /// Where it then writes the addresses of their clients.
    pub(crate) peers_dir: Option<PathBuf>,
    /// What to know if a server has the port of the links.
    port_remark: Option<String>,
    /// The configuration of each instance.
    pub(crate) servers: Vec<PathBuf>,
    /// The host in the first `remote` of the administrator's template.
    pub(crate) remote_host: Option<String>,
    /// Whether each download gets a certificate.
    pub(crate) issues: bool,
    /// The name of a user for examples.
    pub(crate) user: String,
    /// A new authority for `source = "issue"`.
    pub(crate) authority: Option<NewAuthority>,
    /// What was chosen, and why.
    pub(crate) remarks: Vec<String>,
}

impl std::fmt::Debug for FoundServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FoundServer").field("section", &self.section).finish_non_exhaustive()
    }
}

impl FoundServer {
    /// Creates the authority for downloads under that of the server's PKI, if it `issues`.
    pub(crate) fn create_authority(
        &mut self,
        host: &str,
        passphrase: &PassphraseArgs,
    ) -> Result<(), Failure> {
        if self.issues {
            let now = SystemClock.now();
            let parent = Parent::open(&self.pki, &passphrase.read()?, now)?.below(&self.trusted);
            let (name, end) =
                (AuthorityName::ForHost(Some(host)), authority::end(now, authority::DAYS));
            self.authority = Some(authority::under(&parent, name, now, end)?);
        }
        Ok(())
    }

    /// Returns what was found, for the operator to check, and what is possible. `config` is the
    /// option that names the configuration.
    pub(crate) fn summary(&self, config: &str) -> String {
        let lines = self.section.lines().take_while(|line| !line.is_empty()).skip(1);
        let lines: Vec<_> = lines.map(|line| line.trim_start_matches("# ")).collect();
        let last = match (&self.authority, &self.crl) {
            (None, _) if self.pki.join(CERTIFICATE).is_file() => Some(format!(
                "Each download could have a certificate of its own: jeton ca new{config} --parent {}",
                shell::path(&self.pki)
            )),
            (Some(_), None) => Some(
                "The server has no `crl-verify FILE`, so it refuses no certificate that is ended:\n\
                 docs/guide/authority.md says how to change that."
                    .to_owned(),
            ),
            (None, _) | (Some(_), Some(_)) => None,
        };
        let first = format!("Profiles, as jeton.toml now has them:\n  {}", lines.join("\n  "));
        let mut text = String::new();
        for paragraph in
            std::iter::once(&first).chain(&self.remarks).chain(&self.port_remark).chain(&last)
        {
            text.push('\n');
            text.extend(paragraph.lines().map(|line| format!("{}\n", without_steering(line))));
        }
        text
    }
}

/// Finds the servers of `search`, and what a node in `layout` needs for them.
pub(crate) fn find(search: &ServerSearch<'_>, layout: &Layout) -> Result<FoundServer, Failure> {
    let (mut remarks, mut files) = (Vec::new(), Vec::new());
    let mut instances = Instances::find(search.paths, &mut remarks)?;
    if search.issues {
        issued::check_taken_by(&instances.first)?;
    }
    let pki = pki::find(&instances.first, search.pki, search.issues)?;
    let found = template_choice::locate(&mut instances, search.template, &pki)?;
    let remote_host = found.as_ref().and_then(|(_, template)| remotes::first_host(template));
    let (server, all) = (&instances.first, instances.all().collect::<Vec<_>>());
    let key = server.control_keys.first();
    let supply = key.map(|key| tls_key::supply(server, key, &pki, layout.service)).transpose()?;
    let (host, service) = (search.host, layout.service);
    let needs =
        TemplateNeeds { instances: &instances, pki: &pki, key: supply.as_ref(), host, service };
    let template = match needs.choose(found, &mut remarks)? {
        TemplateChoice::File(file) => file,
        TemplateChoice::New(text) => {
            files.push((TEMPLATE, text));
            TEMPLATE.into()
        }
    };

    let found_by = without_steering(&server.file.to_string_lossy()).replace('\n', " ");
    let mut lines = vec![format!("[profiles]\n# Found by {found_by}.")];
    lines.push(source(&all, &pki, search.issues, layout, &mut remarks)?);
    lines.push(format!("template = {}", quoted(&template)?));
    if pki::is_without_authority(server) {
        lines.push("# The server lists the fingerprints of its clients.".to_owned());
        lines.push(format!("fingerprints = {}", quoted(&server.file)?));
    }
    match key.map(|key| tls_key::setting(key.kind)).zip(supply) {
        None => {}
        Some((_, KeySupply::Template(_))) => {
            lines.push("# The template has the TLS key.".to_owned());
        }
        Some((name, KeySupply::File(file))) => lines.push(format!("{name} = {}", quoted(&file)?)),
        Some((name, KeySupply::Copy(text))) => {
            lines.push(format!("# A copy of the server's key.\n{name} = \"{KEY_COPY}\""));
            files.push((KEY_COPY, text));
        }
    }
    lines.push(passwords(server, &mut remarks).to_owned());
    let is_here = is_on_this_machine(server, &mut remarks);
    lines.push(openvpn_section(&all, is_here)?);
    let crl = if is_here && search.issues { crl_file(server)? } else { None };
    lines.extend(gate(server, crl.as_deref(), layout)?);
    remarks.extend(all.iter().flat_map(|server| server.unknown_options.first()).map(|place| {
        format!("OpenVPN 2.6 and 2.7 do not know the option in {place}, and jeton skips it.")
    }));
    let sharing = all.iter().copied().find(|server| server.has_tcp_port(search.port));
    let shared_port = sharing.and_then(shared_port);
    Ok(FoundServer {
        section: lines.join("\n"),
        files,
        trusted: certificates::to_pem(&certificates::certificates_of(server.ca.as_ref())),
        pki,
        crl,
        shared_port,
        peers_dir: sharing
            .filter(|_| shared_port.is_some())
            .and_then(|server| server.port_share_dir.clone()),
        port_remark: sharing.map(|server| port_remark(server, search.port, shared_port)),
        servers: all.iter().map(|server| server.file.clone()).collect(),
        remote_host,
        issues: search.issues,
        user: example_user(server, &mut remarks),
        authority: None,
        remarks,
    })
}

/// Returns the lines that say where certificates come from.
fn source(
    servers: &[&VpnServer],
    pki: &Path,
    issues: bool,
    layout: &Layout,
    remarks: &mut Vec<String>,
) -> Result<String, Failure> {
    if issues {
        let name = names::choose(servers, remarks);
        return Ok(format!(
            "source = \"issue\"\nca_cert = \"{DIR}/{CERTIFICATE}\"\nca_key = \"{DIR}/{KEY}\"\n{name}"
        ));
    }
    if layout.service && tls_key::is_in_a_home(pki) {
        return Err(Failure::say(
            format!("the service cannot read {}, which is in a home directory", pki.display()),
            "add --issue, which reads the PKI only now; or move the PKI to /etc/openvpn/easy-rsa/pki",
        ));
    }
    Ok(format!("source = \"easy-rsa\"\npki = {}", quoted(pki)?))
}

fn passwords(server: &VpnServer, remarks: &mut Vec<String>) -> &'static str {
    if let (None, Some(plugin)) = (&server.login.checker, &server.login.unknown_plugin) {
        remarks.push(format!(
            "The plugin {} ({}) may check passwords, so profiles ask for one. If it does not, set \
             passwords = \"none\" in [profiles].",
            plugin.value, plugin.place
        ));
    }
    match server.passwords() {
        Passwords::None => "# The server checks certificates only.\npasswords = \"none\"\n",
        Passwords::AskedWithCertificate => {
            "# The server checks passwords and certificates.\npasswords = \"with-certificate\"\n"
        }
        Passwords::Asked => "passwords = \"asked\"\n",
    }
}

/// Returns `false` if the server sees other paths than this machine has, in a way that the reader
/// could not work out.
fn is_on_this_machine(server: &VpnServer, remarks: &mut Vec<String>) -> bool {
    let is_missing = |source: Option<&PemSource>| matches!(source, Some(PemSource::File(file)) if matches!(file.try_exists(), Ok(false)));
    let sources = [&server.ca, &server.cert].map(|source| source.as_ref().map(|one| &one.value));
    let is_elsewhere = sources.into_iter().all(is_missing);
    if is_elsewhere {
        remarks.push(format!(
            "This machine has neither the `ca` nor the `cert` of {}, so jeton does not compare \
             profiles with it. If the server starts in another directory, name that with `cd` in \
             its configuration, and set `config` in [openvpn].",
            server.file.display()
        ));
    }
    !is_elsewhere
}

fn openvpn_section(servers: &[&VpnServer], is_here: bool) -> Result<String, Failure> {
    let files: Vec<_> =
        servers.iter().map(|server| quoted(&server.file)).collect::<Result<_, _>>()?;
    let off = if is_here { "" } else { "#" };
    Ok(format!("[openvpn]\n{off}config = [{}]\n", files.join(", ")))
}

/// Returns the file that `crl-verify` leads to. jeton replaces no symbolic link.
fn crl_file(server: &VpnServer) -> Result<Option<PathBuf>, Failure> {
    let Some((file, crl)) = server.crl_file().zip(server.crl.as_ref()) else { return Ok(None) };
    if matches!(file.try_exists(), Ok(false)) {
        return Err(Failure::say(
            format!(
                "{}: `crl-verify` leads to {}, which does not exist",
                crl.place,
                file.display()
            ),
            "the server does not start without it: run `easyrsa --days=3650 gen-crl`, and copy \
             pki/crl.pem there",
        ));
    }
    let target = file.is_symlink().then(|| fs::canonicalize(file).ok()).flatten();
    Ok(target.or_else(|| Some(file.clone())))
}

/// Returns `[gate]`, if it has a setting. `crl` is the file of revoked certificates to keep current.
fn gate(
    server: &VpnServer,
    crl: Option<&Path>,
    layout: &Layout,
) -> Result<Option<String>, Failure> {
    let mut lines = String::new();
    if server.control_key(ControlChannelKind::CryptV2).is_some() {
        lines.push_str(&GATE.replace("FILE", GATE_RULES));
    }
    if let Some(crl) = crl {
        let setting = if layout.service { SERVICE_CRL } else { CRL };
        lines.push_str(&setting.replace("FILE", &quoted(crl)?));
    }
    Ok((!lines.is_empty()).then(|| format!("[gate]\n{lines}")))
}

/// Returns where `port-share` of `server` passes connections on to.
fn shared_port(server: &VpnServer) -> Option<SocketAddr> {
    let (host, port) = &server.port_share.as_ref()?.value;
    let address = match host.as_str() {
        "localhost" => IpAddr::from(Ipv4Addr::LOCALHOST),
        host => host.parse().ok()?,
    };
    Some(SocketAddr::new(address, port_number(port)?))
}

fn port_remark(server: &VpnServer, port: u16, target: Option<SocketAddr>) -> String {
    let name = server.name();
    target.map_or_else(
        || format!(
            "{name} has TCP port {port}, as the links do. Choose another one in `public_url` and \
             `public.listen`, or let the server pass them on with `port-share`, as `jeton setup` does."
        ),
        |target| format!("jeton listens on {target}, to which `port-share` in {name} passes the links."),
    )
}

fn example_user(server: &VpnServer, remarks: &mut Vec<String>) -> String {
    let Some((prefix, place)) = names::prefix(server) else { return "alice".to_owned() };
    remarks.push(format!(
        "The server takes only names that begin with \"{prefix}\" ({place}), so mint for such names."
    ));
    format!("{prefix}alice")
}

/// Returns the configuration beside a template that has a TLS key, and the setting for that.
pub(crate) fn tls_key_beside(template: &Path) -> Option<(PathBuf, &'static str)> {
    let (servers, _) = instances::in_directory(template.parent()?).ok()?;
    let [server] = servers.as_slice() else { return None };
    Some((server.file.clone(), tls_key::setting(server.control_keys.first()?.kind)))
}

/// Returns a path as a string of TOML, which JSON's strings are, too.
pub(super) fn quoted(path: &Path) -> Result<String, Failure> {
    let text = path.to_str().and_then(|path| serde_json::to_string(path).ok());
    let hint = "leave out --openvpn, and set [profiles] in jeton.toml by hand";
    text.ok_or_else(|| Failure::say(format!("{} is not UTF-8", path.display()), hint))
}
