//! Decides which of the cluster's settings and files a node takes. Local settings win.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_net::peers::node_files::{
    FileContents, InvitationTerms, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, SettingValues,
    section_of,
};
use jeton_service::node::config::{ClusterAddresses, LocalSettings};

use crate::cluster::join::applicant::public_url;
use crate::cluster::join::contents::NodeContents;
use crate::cluster::node_settings::NodeSettings;
use crate::host::settings_file::listener_changes;

/// The settings that complete a node's local ones.
pub(super) struct Inheritance {
    pub(super) values: SettingValues,
    url: PublicUrl,
}

impl Inheritance {
    /// Takes the settings of `jeton setup --join`, except those that `local` sets or contradicts.
    pub(super) fn new(
        local: &LocalSettings,
        terms: &InvitationTerms,
        listener: &ClusterAddresses,
    ) -> Result<Self, Failure> {
        let url = local.partial.public_url.clone().map_or_else(|| public_url(terms), Ok)?;
        // A busy port is an error here, because nobody is present to configure a proxy.
        let mut values =
            NodeSettings::new(terms, &url, listener_changes(listener).into(), |_| false).values;
        values.retain(|name, _| section_of(name) != "keys" && !is_overridden(name, local, terms));

        if let Some(name) = terms.to_copy.keys().find(|name| values.contains_key(*name)) {
            return Err(Failure::say(
                format!("this node needs the cluster's `{name}`, because users' keys never travel"),
                format!("mount it, {}", local.partial.missing(name).hint()),
            ));
        }
        Ok(Self { values, url })
    }

    /// Returns an inheritance without settings, for a node whose own settings are complete.
    pub(super) const fn nothing(url: PublicUrl) -> Self {
        Self { values: SettingValues::new(), url }
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.to_owned(), value.into());
    }

    pub(super) fn set_path(&mut self, name: &str, path: &Path) {
        self.set(name, &path.to_string_lossy());
    }

    /// Returns the files that the settings refer to.
    pub(super) fn files(&self) -> Vec<&'static NodeFile> {
        NodeFile::ALL.iter().filter(|file| self.values.contains_key(file.setting)).collect()
    }

    /// Picks those files from the `sent` ones. Creates a self-signed HTTPS certificate if the node
    /// needs one and the cluster has sent none.
    pub(super) fn contents(&self, sent: &FileContents) -> Result<NodeContents, Failure> {
        let mut contents = NodeContents::default();
        if self.values.contains_key(LINKS_KEY.setting) && !sent.contains_key(LINKS_KEY.setting) {
            contents.add_self_signed(&self.url)?;
        }
        for file in self.files() {
            if !contents.files.contains_key(file.place) {
                contents.add_sent(file, sent)?;
            }
        }
        Ok(contents)
    }
}

/// Returns `true` if a local setting replaces or contradicts the cluster's setting `name`.
fn is_overridden(name: &str, local: &LocalSettings, terms: &InvitationTerms) -> bool {
    let is_plain_http = local.partial.public.plain_http;
    let has_certificate = local.sets(LINKS_CERTIFICATE.setting);
    let is_contradicted = match (section_of(name), name) {
        ("acme", _) | (_, "public.tls_cert" | "public.tls_key") => is_plain_http || has_certificate,
        (_, "public.plain_http") => has_certificate || local.sets("acme.agree_to_terms"),
        ("profiles", _) => has_other_source(local, terms) || has_alternative_file(name, local),
        _ => false,
    };
    is_contradicted || local.sets(name)
}

fn has_other_source(local: &LocalSettings, terms: &InvitationTerms) -> bool {
    let theirs = terms.settings.get("profiles.source").and_then(|source| source.as_str());
    local.profile_source().is_some_and(|own| Some(own.as_str()) != theirs)
}

/// Returns `true` if a local file has the purpose of the file `name`, such as `tls_auth` for `tls_crypt`.
fn has_alternative_file(name: &str, local: &LocalSettings) -> bool {
    let title = NodeFile::named_by(name).map(|file| file.title);
    NodeFile::ALL.iter().any(|file| Some(file.title) == title && local.sets(file.setting))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use jeton_service::node::config::{Config, ControlKey, Environment, ProfilesConfig};
    use serde_json::{Value, json};

    use super::*;

    /// Returns the configuration of a node with the `own` settings, in a cluster with `terms`.
    fn merged(own: &str, terms: Value) -> Result<Config, Failure> {
        let text = format!("{own}\n[cluster]\npeers = [\"a:1\"]\nsecret_file = \"s\"\n");
        let local = LocalSettings::parse(Some(text), Environment::default(), "jeton.toml".into());
        let (local, address) = (local?.unwrap(), "127.0.0.1:7443");
        let listener = ClusterAddresses {
            listen: address.parse().unwrap(),
            address: address.parse().unwrap(),
        };
        let inherited =
            Inheritance::new(&local, &serde_json::from_value(terms).unwrap(), &listener)?;
        Ok(local.complete(&inherited.values)?.0)
    }

    /// Returns the terms of a cluster that issues certificates, and has `flag` set.
    fn issuing(flag: &str) -> Value {
        json!({
            "settings": { "public_url": "https://a.example", "profiles.source": "issue", flag: true },
            "files": ["profiles.template", "profiles.ca_cert", "profiles.tls_crypt"],
        })
    }

    #[test]
    fn a_local_choice_of_https_replaces_that_of_the_cluster() {
        let (acme, plain) = ("acme.agree_to_terms", "public.plain_http");
        let certificate = "[public]\ntls_cert = \"c\"\ntls_key = \"k\"";
        for (own, theirs, has_acme, is_plain) in [
            ("", acme, true, false),
            ("", plain, false, true),
            (certificate, acme, false, false),
            (certificate, plain, false, false),
            ("[public]\nplain_http = true", acme, false, true),
        ] {
            let config = merged(own, issuing(theirs)).unwrap();
            assert_eq!(
                (config.acme.is_some(), config.public.plain_http),
                (has_acme, is_plain),
                "{own}"
            );
        }
    }

    #[test]
    fn local_profile_settings_replace_the_alternatives_of_the_cluster() {
        let profiles = |own| merged(own, issuing("public.plain_http")).unwrap().profiles.unwrap();
        assert_matches!(
            profiles("[profiles]\ntls_auth = \"ta.key\""),
            ProfilesConfig::Issue { control_key: Some(ControlKey::TlsAuth(_)), ca_key: None, .. }
        );
        let directory = profiles("[profiles]\nsource = \"directory\"\nroot = \"/p\"");
        assert_matches!(directory, ProfilesConfig::Directory { .. });
    }

    #[test]
    fn the_keys_of_users_and_their_revocations_must_be_mounted() {
        let terms = json!({
            "settings": { "public_url": "https://a.example", "profiles.source": "directory" },
            "to_copy": { "profiles.root": "/p", "profiles.crl": "/crl" },
        });
        for (own, works) in
            [("", false), ("root = \"p\"", false), ("root = \"p\"\ncrl = \"c\"", true)]
        {
            assert_eq!(
                merged(&format!("[profiles]\n{own}"), terms.clone()).is_ok(),
                works,
                "{own}"
            );
        }
    }
}
