//! The settings that a later `jeton setup` changes: the public URL, the name of the organization, and
//! the common name of new devices.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::profile::server::syntax::readable_options;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::findings::is_of_pivpn;
use jeton_openvpn::server::VpnServer;
use jeton_service::certificates::acme::LETS_ENCRYPT;
use jeton_service::net::tls::{CertificateFault, fault_of_file};
use jeton_service::node::config::{Config, Environment, ProfilesConfig, with_setting};

use super::plan_step::{PlanStep, StepTopic};
use super::public_host::is_public;
use super::{managed, proxy};
use crate::setup::openvpn_server::needs_device_names;
use crate::setup::{certificate, new_node};

pub(super) const ORGANIZATION: &str = "share.name";

/// The changes to an existing configuration.
#[derive(Default)]
pub(super) struct Corrections {
    /// Each setting with its new value.
    values: Vec<(&'static str, String)>,
    certificate: Option<OutdatedCertificate>,
    pub(super) steps: Vec<PlanStep>,
    /// What else has the old address.
    pub(super) notes: Vec<String>,
}

/// jeton's self-signed certificate, if it is for another host than that of `url`.
struct OutdatedCertificate {
    file: PathBuf,
    key: PathBuf,
    url: PublicUrl,
}

impl Corrections {
    /// Returns what `config` needs for links at `url`, and for the name `organization`.
    pub(super) fn new(
        organization: Option<&str>,
        url: &PublicUrl,
        config: &Config,
    ) -> Result<Self, Failure> {
        let mut all = Self::default();
        if let Some(old) = config.public_url.as_ref().filter(|old| *old != url) {
            all.values.push(("public_url", url.to_string()));
            all.steps.push(PlanStep::new(
                StepTopic::Keys,
                format!("change the public URL from {old} to {url}"),
            ));
            all.values
                .extend(listen(config, old, url)?.map(|at| ("public.listen", at.to_string())));
            all.notes = notes(config, old, url);
            all.plan_certificate(config, url);
        }

        if let Some(name) = organization
            && config.share.name.as_deref() != Some(name)
        {
            all.values.push((ORGANIZATION, name.to_owned()));
            all.steps.push(PlanStep::new(StepTopic::Keys, organization_step(name)));
        }
        Ok(all)
    }

    /// Gives each new device its own common name, unless users can already connect several devices.
    pub(super) fn allow_several_devices(&mut self, config: &Config) -> Result<(), Failure> {
        if !needs_device_names(config)? {
            return Ok(());
        }
        self.values.push(("profiles.common_name", "per-download".to_owned()));
        let text = "give each new device its own name, such as alice.4f3c2a10, so that a user can \
                    connect\n  several at once. Existing profiles keep their names and addresses";
        self.steps.push(PlanStep::new(StepTopic::Devices, text));
        self.steps.extend(pivpn_step(&config.openvpn.config));
        if config.cluster.listener.is_some() {
            self.notes.push("Afterwards, run `jeton setup` on each other node.".to_owned());
        }
        Ok(())
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    fn plan_certificate(&mut self, config: &Config, url: &PublicUrl) {
        let host = url.host();
        if config.acme.as_ref().is_some_and(|acme| acme.host != host) {
            self.steps
                .push(PlanStep::new(StepTopic::Links, format!("get a certificate for {host}")));
        }

        let (Some(file), Some(key)) = (&config.public.tls_cert, &config.public.tls_key) else {
            return;
        };
        let name = file.display();
        if certificate::is_own(file) {
            if config.public_url.as_ref().is_some_and(|old| old.host() != host) {
                self.certificate = Some(OutdatedCertificate {
                    file: file.clone(),
                    key: key.clone(),
                    url: url.clone(),
                });
                let text = format!("replace the self-signed certificate {name}");
                self.steps.push(PlanStep::detail(StepTopic::Links, text));
            }
        } else if config.acme.is_none()
            && let Ok(Some(CertificateFault::OtherHost)) =
                fault_of_file(file, Some(host), SystemClock.now())
        {
            self.notes
                .push(format!("warning: {name} is not for {host}. Replace that certificate."));
        }
    }

    /// Returns `text`, the content of the configuration `file`, with the new values.
    pub(super) fn applied_to(&self, text: &str, file: &Path) -> Result<String, Failure> {
        let refusal = |what: &str| {
            let settings = self.values.iter().map(|(key, value)| format!("`{key}` to \"{value}\""));
            Failure::say(
                format!("{} {what}", file.display()),
                format!(
                    "set {} there, restart jeton, and run this again",
                    settings.collect::<Vec<_>>().join(" and ")
                ),
            )
        };
        if !self.is_empty() && managed::notice_in(text.as_bytes()).is_some() {
            return Err(refusal("is managed by a tool, so jeton does not edit it"));
        }
        self.values
            .iter()
            .try_fold(text.to_owned(), |text, (key, value)| with_setting(&text, key, value))
            .ok_or_else(|| refusal("has a form that jeton cannot edit"))
    }

    /// Replaces the self-signed certificate, if the host changes.
    pub(super) fn replace_certificate(&self) -> Result<(), Failure> {
        let Some(OutdatedCertificate { file, key, url }) = &self.certificate else { return Ok(()) };
        certificate::replace(file, key, url, SystemClock.now())
    }
}

/// Returns `text` as the name of an organization, or else what is wrong with it.
pub(crate) fn parse_organization(text: &str) -> Result<String, String> {
    let settings = with_setting("", ORGANIZATION, text).ok_or("expected printable characters")?;
    let (config, faults) = Config::parse(&settings, &Environment::default(), Path::new(""));
    config.share.name.ok_or_else(|| faults.into_iter().map(|fault| fault.what).collect())
}

pub(super) fn organization_step(name: &str) -> String {
    format!("show the name \"{name}\" in emails and on the pages for users")
}

/// Returns the step that says how devices with their own names differ from PiVPN's profiles, if one of
/// the `servers` is from PiVPN.
pub(super) fn pivpn_step(servers: &[PathBuf]) -> Option<PlanStep> {
    let text = "give new devices addresses from the pool. `pivpn revoke` does not revoke these \
                devices:\n  use `jeton user block`";
    let mut servers = servers.iter().flat_map(|file| VpnServer::read(file));
    servers.any(|server| is_of_pivpn(&server)).then(|| PlanStep::new(StepTopic::Devices, text))
}

/// Returns where to listen for links at `new` instead of `old`; `None` if that stays as it is.
pub(super) fn listen(
    config: &Config,
    old: &PublicUrl,
    new: &PublicUrl,
) -> Result<Option<SocketAddr>, Failure> {
    let (public, port) = (&config.public, new.port());
    let refusal = |what: String| {
        let name = config.name();
        let hint = format!(
            "choose another port, or set `public_url` and [public] in {name} as \
             described under \"HTTPS\" in the manual"
        );
        Err(Failure::say(what, hint))
    };
    if public.port_share_dir.is_some() && port != old.port() {
        return refusal(format!(
            "OpenVPN passes the links on from port {}, not {port}",
            old.port()
        ));
    }
    // Another program has the port of the links, and passes them on.
    if public.plain_http || public.listen.port() != old.port() {
        return Ok(None);
    }

    let is_usual = public.listen == new_node::listen(old);
    let wanted =
        if is_usual { new_node::listen(new) } else { SocketAddr::new(public.listen.ip(), port) };
    let is_of_admin = config.admin.listen.is_some_and(|admin| admin.port() == port);
    if port != old.port() && (is_of_admin || proxy::is_taken(wanted)) {
        return refusal(format!("port {port} is in use"));
    }
    Ok((wanted != public.listen).then_some(wanted))
}

/// Returns a note on each thing that keeps the `old` address, or cannot work with the `new` one.
fn notes(config: &Config, old: &PublicUrl, new: &PublicUrl) -> Vec<String> {
    let mut notes = vec![format!("Links that you have sent keep {old}, and may stop working.")];
    if config.sign_in.is_some() {
        let note = "Your provider needs new redirect addresses: `jeton sign-in test` shows them.";
        notes.push(note.to_owned());
    }
    if config.cluster.listener.is_some() {
        notes.push(format!("Then run this on each other node: jeton setup --public-url {new}"));
    }
    let host = new.host();
    if config.acme.as_ref().is_some_and(|acme| acme.directory == LETS_ENCRYPT) && !is_public(host) {
        notes.push(format!(
            "warning: Let's Encrypt certifies only public hosts, and {host} is not public."
        ));
    }

    // The old host may still be right for the VPN, so only the administrator can change it.
    if let Some(ProfilesConfig::EasyRsa { template, .. } | ProfilesConfig::Issue { template, .. }) =
        &config.profiles
        && old.host() != host
        && let Ok(text) = input::secret(template, input::SETTINGS_MAX)
        && readable_options(&text)
            .iter()
            .any(|line| line.name() == "remote" && line.value() == old.host())
    {
        notes.push(format!(
            "Profiles still connect to {}. If that is wrong too, change `remote` in {}.",
            old.host(),
            template.display()
        ));
    }
    notes
}
