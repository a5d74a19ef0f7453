//! Writes `[profiles]`, `[openvpn]` and `[gate]` of jeton.toml for the servers that were found.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::profile::Passwords;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_openvpn::pki;
use jeton_openvpn::pki::has_index;
use jeton_openvpn::server::{ControlChannelKind, VpnServer};
use jeton_service::node::config::GATE_RULES;

use super::container;
use super::names::{self, DevicesWish};
use super::tls_key::{KeySupply, is_in_a_home};
use crate::host::plan::{NoteKind, PlanStep, RunPlan};
use crate::init::authority::files::{CERTIFICATE, DIR, KEY};

/// The name of a copy of the control channel key in the directory of jeton.toml.
pub(super) const KEY_COPY: &str = "control-channel.key";

/// The setting for a server with tls-crypt-v2.
const GATE: &str = "\
# jeton lists the revoked devices in this file, for a server that runs `jeton gate`.
# `jeton config check` says if your server needs the gate, and which lines to add.
rules = \"FILE\"
";

/// The setting by which the server refuses the certificates of revoked devices.
const CRL: &str = "\
# The file that `crl-verify` of the server names. jeton adds the CRL of its own CA to this file.
crl = FILE
";

/// The same setting for the packaged service, which cannot write to the server's directory.
const SERVICE_CRL: &str = "\
# jeton's copy of its CRL. The service jeton-enforce adds that CRL to FILE, which `crl-verify` names.
crl = \"/var/cache/jeton/crl.pem\"
";

/// What the settings are written from.
pub(super) struct ServerSettings<'a> {
    /// The instance whose PKI, TLS key and options count.
    pub(super) server: &'a VpnServer,
    /// All instances, beginning with `server`.
    pub(super) servers: &'a [&'a VpnServer],
    pub(super) pki: &'a Path,
    pub(super) template: &'a Path,
    pub(super) key: Option<&'a KeySupply>,
    pub(super) passwords: Passwords,
    /// The CRL file that jeton keeps current.
    pub(super) crl: Option<&'a Path>,
    /// Whether each device gets a certificate.
    pub(super) issues: bool,
    pub(super) certificate_days: Option<u32>,
    pub(super) devices: DevicesWish,
    /// Whether jeton runs as the packaged service.
    pub(super) is_service: bool,
    /// Whether jeton finds the server's files, and so can compare profiles with the server.
    pub(super) has_server_files: bool,
}

impl ServerSettings<'_> {
    /// Returns the sections, and adds the reasons for its choices to `remarks`.
    pub(super) fn to_toml(&self, remarks: &mut RunPlan) -> Result<String, Failure> {
        let origin = safe_for_terminal(&self.server.file.to_string_lossy()).replace('\n', " ");
        let mut lines = vec![format!("[profiles]\n# Derived from {origin}.")];
        lines.push(self.source(remarks)?);
        lines.push(format!("template = {}", quoted(self.template)?));
        if self.server.trusts_only_fingerprints() {
            lines.push("# The server lists the fingerprints of its clients.".to_owned());
            lines.push(format!("fingerprints = {}", quoted(&self.server.file)?));
        }
        lines.extend(self.tls_key()?);
        lines.push(self.passwords(remarks).to_owned());

        lines.push(self.openvpn_section()?);
        lines.extend(self.gate_section()?);
        Ok(lines.join("\n"))
    }

    /// Returns the lines that say where certificates come from.
    fn source(&self, remarks: &mut RunPlan) -> Result<String, Failure> {
        if self.issues {
            let name = names::choose(self.servers, self.devices, remarks)?;
            let days = self
                .certificate_days
                .map(|days| format!("certificate_days = {days}\n"))
                .unwrap_or_default();
            return Ok(format!(
                "source = \"issue\"\nca_cert = \"{DIR}/{CERTIFICATE}\"\nca_key = \"{DIR}/{KEY}\"\n{days}{name}"
            ));
        }

        names::check_without_issuing(self.servers, self.devices)?;
        if self.is_service && is_in_a_home(self.pki) {
            let pki = self.pki.display();
            return Err(Failure::say(
                format!("the service cannot read {pki}, which is in a home directory"),
                "give each device its own certificate, so that the service does not need the PKI \
                 (`jeton setup --certificates device`; with `jeton init`, add --issue); or move \
                 the PKI to /etc/openvpn/easy-rsa/pki",
            ));
        }
        Ok(format!("source = \"easy-rsa\"\npki = {}", quoted(self.pki)?))
    }

    fn tls_key(&self) -> Result<Option<String>, Failure> {
        let Some(key) = self.server.control_keys.first() else { return Ok(None) };
        let Some(supply) = self.key else { return Ok(None) };
        let name = key.kind.setting();
        Ok(Some(match supply {
            KeySupply::Template(_) => "# The template has the TLS key.".to_owned(),
            KeySupply::File(file) => format!("{name} = {}", quoted(file)?),
            KeySupply::Copy(_) => format!("# A copy of the server's key.\n{name} = \"{KEY_COPY}\""),
        }))
    }

    fn passwords(&self, remarks: &mut RunPlan) -> &'static str {
        if let Some(place) = &self.server.login.password_optional
            && self.passwords == Passwords::None
        {
            remarks.add(PlanStep::new(NoteKind::Passwords, format!(
                "Passwords are optional ({place}), so profiles ask for none. If users need one, set \
                 passwords = \"with-certificate\" in [profiles]."
            )));
            return "# Passwords are optional at the server.\npasswords = \"none\"\n";
        }

        if let Some(plugin) = &self.server.login.unknown_plugin
            && self.server.login.checker.is_none()
        {
            remarks.add(PlanStep::new(NoteKind::Passwords, format!(
                "The plugin {} ({}) may check passwords, so profiles ask for a password. If the \
                 plugin does not, set passwords = \"none\" in [profiles].",
                plugin.value, plugin.place
            )));
        }

        match self.passwords {
            Passwords::None => "# The server checks certificates only.\npasswords = \"none\"\n",
            Passwords::AskedWithCertificate => {
                "# The server checks passwords and certificates.\npasswords = \"with-certificate\"\n"
            }
            Passwords::Asked => "passwords = \"asked\"\n",
        }
    }

    fn openvpn_section(&self) -> Result<String, Failure> {
        let files: Vec<_> =
            self.servers.iter().map(|server| quoted(&server.file)).collect::<Result<_, _>>()?;
        let comment_mark = if self.has_server_files { "" } else { "#" };
        let mut section = format!("[openvpn]\n{comment_mark}config = [{}]\n", files.join(", "));

        // Without `issues`, [profiles] names the PKI.
        let is_found = self.has_server_files && pki::find(self.server).as_deref() == Some(self.pki);
        if self.issues && !is_found && has_index(self.pki) {
            section += &format!("pki = {}\n", quoted(self.pki)?);
        }
        Ok(section)
    }

    /// Returns `[gate]`, if it has a setting.
    fn gate_section(&self) -> Result<Option<String>, Failure> {
        let mut lines = String::new();
        if self.server.control_key(ControlChannelKind::CryptV2).is_some() {
            lines.push_str(&GATE.replace("FILE", GATE_RULES));
        }
        // Only the enforcement knows the mounts and the links of a running container.
        if let Some(crl) = self.crl
            && (self.is_service || !self.server.runs_in_container())
        {
            let setting = if self.is_service { SERVICE_CRL } else { CRL };
            lines.push_str(&setting.replace("FILE", &quoted(crl)?));
        }
        Ok((!lines.is_empty()).then(|| format!("[gate]\n{lines}")))
    }
}

/// Returns a path as a TOML string. Each JSON string is a valid TOML string. Rejects a path that
/// lasts only as long as a container.
pub(crate) fn quoted(path: &Path) -> Result<String, Failure> {
    container::check_outside(path)?;
    let text = path.to_str().and_then(|path| serde_json::to_string(path).ok());
    let hint = "leave out --openvpn, and set [profiles] in jeton.toml by hand";
    text.ok_or_else(|| Failure::say(format!("{} is not UTF-8", path.display()), hint))
}
