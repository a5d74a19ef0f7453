//! Reloads the configuration, keys, profiles and the certificate while a node runs. If a new
//! version is bad, the old one stays in use and the log says why.

use jeton_core::text::plain_text::error_chain;

use super::minter::{self, is_gone};
use super::{Runner, opening};
use crate::node::config::{Config, ProfilesConfig};

impl Runner {
    pub(super) fn reload(&self) {
        let supplied = self.supplied.borrow().clone();
        let config = match supplied.map_or_else(|| Config::load(self.config.file.as_deref()), Ok) {
            Ok(new) => self.reloaded(&new),
            Err(error) => {
                let error = error_chain(&error);
                tracing::error!(error, "new configuration rejected, nothing was reloaded");
                return;
            }
        };
        match opening::trusted_keys(&config) {
            Ok(keys) => {
                tracing::info!(keys = keys.len(), "trusted keys reloaded");
                self.service.redeemer.keys.replace(keys);
            }
            Err(failure) => {
                let error = failure.reason();
                tracing::error!(error, "new keys rejected, the old ones stay in use");
            }
        }
        self.service.coordinator.allow_probes(config.openvpn.probe);
        self.service.jobs.reread_settings();
        self.reload_minter(&config);
        self.service.sign_in_with(config.sign_in.as_ref());
        self.reload_profiles(&config);
        self.service.coordinator.work.announce();
        self.service.activity.reopen_audit_log();
        self.acme.iter().for_each(|acme| acme.hurry());
        if let Some(Err(error)) = self.certificate.as_ref().map(|pair| pair.reload()) {
            let error = error_chain(&error);
            tracing::error!(error, "new certificate rejected, the old one stays in use");
        }
        self.service.comparisons.reloaded.notify_one();
        self.service.links.request();
    }

    /// Returns the configuration with what can change while the node runs: the places of keys and
    /// profiles, `[mail]` and `[sign_in]`. Warns of other changes.
    fn reloaded(&self, new: &Config) -> Config {
        let (config, changed) = self.config.reloaded_with(new);
        if !changed.is_empty() {
            let changed = changed.join(", ");
            tracing::warn!(
                changed,
                "restart jeton to apply the other changes of the configuration"
            );
        }
        config
    }

    /// Reloads the profiles and the authority together: the chain in the new profiles may not fit
    /// the old key. The node no longer signs if the setting or the key's file is gone.
    fn reload_profiles(&self, config: &Config) {
        let is_key_gone = matches!(
            &config.profiles,
            Some(ProfilesConfig::Issue { ca_key: Some(key), .. }) if is_gone(key)
        );
        let issuer = match opening::issuer(config) {
            Ok(issuer) => issuer,
            Err(failure) if is_key_gone => {
                let error = failure.reason();
                tracing::error!(
                    error,
                    "the CA's key is gone, so this machine no longer signs certificates"
                );
                None
            }
            Err(failure) => {
                let error = failure.reason();
                tracing::error!(
                    error,
                    "new CA rejected, the old one stays in use unless its certificate was replaced"
                );
                return;
            }
        };
        let profiles = opening::profiles(config);
        if profiles.is_ok() || issuer.is_none() {
            self.service.redeemer.issuing.replace_issuer(issuer);
        }
        match profiles {
            Ok(profiles) => {
                tracing::info!("profiles reloaded");
                self.service.redeemer.profiles.replace(profiles);
                self.vpn_watch.follow(config);
                self.service.reload_shared_files(config.file_sources());
                *self.ca_cert.lock() = config.ca_cert().map(Into::into);
            }
            Err(failure) => {
                let error = failure.reason();
                tracing::error!(error, "new profiles rejected, the old ones stay in use");
            }
        }
    }

    /// Reloads the signing key, if it is good and trusted. The node no longer mints if the setting
    /// or the file is gone, as after `jeton key retire`. An old key that is no longer trusted stays
    /// as well, but its tokens are rejected before they leave the node.
    fn reload_minter(&self, config: &Config) {
        self.service.mail_with(super::mailer::open(config, &self.public_url));
        match minter::open(config, &self.service.redeemer.keys.keyring(), &self.public_url) {
            Ok(Some(minter)) => {
                tracing::info!(
                    key_id = %minter.key_id(), "signing key reloaded"
                );
                self.service.mint_with(Some(minter));
            }
            Ok(None) => {
                if let Some(key_id) = self.service.mints_with() {
                    tracing::info!(
                        %key_id, "the admin pages and the API can no longer mint links"
                    );
                }
                self.service.mint_with(None);
            }
            Err(failure) => {
                let error = failure.reason();
                tracing::error!(error, "new signing key rejected, the old one stays in use");
            }
        }
    }
}

impl Config {
    /// Returns the configuration that is in effect after a reload with `new`, and the changed sections
    /// that only a restart applies.
    pub fn reloaded_with(&self, new: &Self) -> (Self, Vec<&'static str>) {
        let mut config = self.clone();
        config.keys = new.keys.clone();
        config.profiles = new.profiles.clone();
        config.openvpn = new.openvpn.clone();
        config.mail = new.mail.clone();
        config.sign_in = new.sign_in.clone();
        config.admin.signing_key = new.admin.signing_key.clone();
        let sections = [
            ("public_url", config.public_url != new.public_url),
            ("[public]", config.public != new.public),
            ("[share]", config.share != new.share),
            ("[acme]", config.acme != new.acme),
            ("[admin]", config.admin != new.admin),
            ("[metrics]", config.metrics != new.metrics),
            ("[ledger]", config.ledger != new.ledger),
            ("[cluster]", config.cluster != new.cluster),
            ("gate.rules", config.gate_rules != new.gate_rules),
            ("gate.crl", config.gate_crl != new.gate_crl),
            ("gate.status", config.gate_status != new.gate_status),
            ("[limits]", config.limits != new.limits),
            ("[log]", config.log != new.log),
        ];
        let changed: Vec<_> =
            sections.into_iter().filter(|(_, is_new)| *is_new).map(|(name, _)| name).collect();
        (config, changed)
    }
}
