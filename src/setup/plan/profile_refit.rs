//! Keeps `[profiles]` matched to the VPN servers. If profiles can no longer connect, or an option asks
//! for it, this repeats the search of a first run and takes over the results that differ.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::pki::has_index;
use jeton_service::node::config::{Config, ControlKey};

use crate::host::plan::{ChangeKind, NoteKind, PlanStep};
use crate::init::openvpn_server::FoundServer;
use crate::setup::certificate_choice::CertificateChoice;
use crate::setup::changes::{NodeChanges, changed_lines, whole};
use crate::setup::observe::profile_fit::{ProfilePaths, is_gone};
use crate::setup::request::SetupRequest;

/// A new search for the settings of profiles.
pub(super) struct ProfileRefit<'a> {
    pub(super) request: &'a SetupRequest<'a>,
    pub(super) config: &'a Config,
    pub(super) servers: &'a [PathBuf],
    pub(super) url: &'a PublicUrl,
    pub(super) vpn_port: Option<u16>,
    /// Whether the present settings give no profile that connects.
    pub(super) is_broken: bool,
    /// Whether the servers have another PKI than before.
    pub(super) is_reinstalled: bool,
}

impl ProfileRefit<'_> {
    /// Adds the changes. A repair that is not possible is only a warning, but an option must take effect.
    pub(super) fn add_to(&self, changes: &mut NodeChanges) -> Result<(), Failure> {
        let is_requested = self.request.template.is_some()
            || self.request.vpn_host.is_some()
            || self.vpn_port.is_some();
        if !is_requested && !self.is_broken && self.named_pki().is_none() {
            return Ok(());
        }
        let Some(old) = ProfilePaths::of(self.config).filter(|_| !self.servers.is_empty()) else {
            let text = format!(
                "--template, --pki, --vpn-host and --vpn-port have no effect, because {} specifies no \
                 template or no VPN server.",
                self.config.name()
            );
            changes.step(NoteKind::OptionsWithoutEffect, text);
            return Ok(());
        };
        let found = match self.search(&old) {
            Ok(found) => found,
            Err(failure) if is_requested || !self.is_broken => return Err(failure),
            Err(failure) => {
                let cause = format!("jeton cannot repair profiles: {}", failure.reason());
                let problem = Problem::warning(cause).with_remedy(failure.hint());
                changes.plan.add_problem(problem.named(ProblemName::ProfilesCannotBeRepaired));
                return Ok(());
            }
        };

        let (layout, earlier) = (&self.request.layout, changes.plan.changes().count());
        let fitted = self.request.preview(&found.section);
        let Some(new) = ProfilePaths::of(&fitted) else { return Ok(()) };
        if self.named_pki().is_some() || self.own_pki(&old).is_some_and(is_gone) {
            changes.change_path("profiles.pki", (old.pki, new.pki), layout)?;
            let pkis = (self.config.openvpn.pki.as_deref(), fitted.openvpn.pki.as_deref());
            changes.change_path("openvpn.pki", pkis, layout)?;
        }
        if is_requested || self.is_broken {
            self.take_template_and_key(&old, &new, &found, changes)?;
        }
        let crl = self.config.gate_crl.as_deref();
        if self.is_broken && crl.is_some_and(is_gone) {
            changes.change_path("gate.crl", (crl, fitted.gate_crl.as_deref()), layout)?;
        }
        if self.is_broken && self.config.gate_rules.is_none() {
            changes.change_path("gate.rules", (None, fitted.gate_rules.as_deref()), layout)?;
        }
        changes.is_requested |= !self.is_broken && changes.plan.changes().count() > earlier;
        Ok(())
    }

    /// Returns `--pki`, unless it only specifies a CA for jeton, or the key that signs one.
    fn named_pki(&self) -> Option<&Path> {
        self.request.pki.filter(|dir| {
            self.config.ca_cert().is_none() || has_index(dir) || has_index(&dir.join("pki"))
        })
    }

    fn own_pki<'p>(&'p self, old: &ProfilePaths<'p>) -> Option<&'p Path> {
        old.pki.or(self.config.openvpn.pki.as_deref())
    }

    /// Starts from the present template, so that the administrator's edits survive. After a
    /// reinstallation, the install script's new template replaces jeton's copy of the old one.
    fn search(&self, old: &ProfilePaths<'_>) -> Result<FoundServer, Failure> {
        let own_ca = self.config.ca_cert().filter(|_| !self.is_reinstalled).and_then(Path::parent);
        let own_pki = self.own_pki(old).filter(|dir| dir.is_dir());
        let source =
            if old.pki.is_some() { CertificateChoice::Pki } else { CertificateChoice::Device };
        let mut request = SetupRequest {
            openvpn: self.servers,
            pki: self.named_pki().or(own_ca).or(self.request.pki).or(own_pki),
            certificates: Some(source),
            vpn_port: self.vpn_port,
            ..self.request.without_own_ca()
        };
        if request.template.is_none() && !is_gone(old.template) {
            if self.is_reinstalled
                && whole(old.template).starts_with(whole(&self.request.layout.dir))
                && let Ok(found) = request.find_profiles(self.url)
                && found.remote_host.is_some()
            {
                return Ok(found);
            }
            request.template = Some(old.template);
        }
        request.find_profiles(self.url)
    }

    fn take_template_and_key(
        &self,
        old: &ProfilePaths<'_>,
        new: &ProfilePaths<'_>,
        found: &FoundServer,
        changes: &mut NodeChanges,
    ) -> Result<(), Failure> {
        let layout = &self.request.layout;
        for (name, text) in &found.files {
            let path = layout.path(name);
            if input::secret(&path, input::SETTINGS_MAX).is_ok_and(|present| present == *text) {
                continue;
            }
            let place = path.display();
            let step = if whole(&path) == whole(new.template) {
                let lines = changed_lines(Some(old.template), text.as_bytes());
                let text = format!("write the template for new profiles to {place}:{lines}");
                PlanStep::new(ChangeKind::WriteTemplate, text)
            } else {
                PlanStep::new(
                    ChangeKind::CopyTlsKey,
                    format!("copy the VPN server's TLS key to {place}"),
                )
            };
            changes.plan.add(step.about(place));
            changes.files.push((path, text.clone()));
        }
        changes.change_path(
            "profiles.template",
            (Some(old.template), Some(new.template)),
            layout,
        )?;

        // An option for the template leaves a working key alone.
        if self.is_broken || old.control_key.is_none() {
            let mut names: Vec<_> =
                [old.control_key, new.control_key].into_iter().flatten().map(setting_of).collect();
            names.dedup();
            for name in names {
                let [from, to] = [old.control_key, new.control_key]
                    .map(|key| key.filter(|key| setting_of(key) == name).map(ControlKey::path));
                changes.change_path(name, (from, to), layout)?;
            }
        }
        Ok(())
    }
}

const fn setting_of(key: &ControlKey) -> &'static str {
    match key {
        ControlKey::TlsAuth(_) => "profiles.tls_auth",
        ControlKey::TlsCrypt(_) => "profiles.tls_crypt",
        ControlKey::TlsCryptV2(_) => "profiles.tls_crypt_v2",
        ControlKey::TlsCryptV2Server(_) => "profiles.tls_crypt_v2_server",
    }
}
