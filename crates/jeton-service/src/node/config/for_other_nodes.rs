//! The part of a configuration that the other nodes of a cluster need, too.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::profile::Passwords;
use serde_json::Value;

use super::Config;
use super::document::{Environment, Settings};
use super::profiles::{ControlKey, ProfilesConfig};
use super::setting::{FromSetting, Raw, list};
use crate::peers::node_files::{FileSources, NodeFile, SettingValues};

/// The settings that a new node takes over, by type. None of them names a file or a command.
const TEXTS: &str = "public_url public.listen share.name share.contact acme.directory acme.contact \
    acme.eab_key_id acme.challenge sign_in.issuer sign_in.client_id sign_in.name_claim \
    sign_in.subject_claim sign_in.groups_claim";
const FLAGS: &str = "public.plain_http public.proxy_protocol acme.agree_to_terms \
    sign_in.adopt_existing sign_in.trust_email";
const LISTS: &str = "public.trusted_proxies share.languages sign_in.users sign_in.viewers \
    sign_in.operators sign_in.admins sign_in.scopes sign_in.trusted_audiences";
const NUMBERS: &str = "cluster.max_staleness_s cluster.election_timeout_ms sign_in.devices \
    sign_in.certificate_days limits.connections limits.head_time_s limits.handshake_time_s \
    limits.keep_alive_s limits.unread_time_s limits.stop_time_s limits.rate_burst \
    limits.rate_per_second limits.rate_clients limits.cached_tokens limits.cached_dead_tokens \
    limits.cached_profiles";

/// The settings of `[profiles]` that name no file.
const OF_PROFILES: &str = "profiles.source profiles.passwords profiles.certificate_days \
    profiles.common_name profiles.duplicate_cn";

/// Returns `true` if a node may take the value of the setting `name` from another node.
pub fn is_common_setting(name: &str) -> bool {
    let mut names = [TEXTS, FLAGS, LISTS, NUMBERS, OF_PROFILES].into_iter().flat_map(names_in);
    names.any(|known| known == name)
}

fn names_in(names: &'static str) -> impl Iterator<Item = &'static str> {
    names.split_whitespace()
}

impl Config {
    /// Returns the settings and the paths of the files that the other nodes need.
    pub fn file_sources(&self) -> FileSources {
        let text = self.file.as_ref().and_then(|file| input::text(file, input::SETTINGS_MAX).ok());
        let environment = Environment::from_variables(std::env::vars_os());
        let paths = self.common_paths().into_iter();
        let to_copy = self.profiles.iter().flat_map(ProfilesConfig::paths_to_copy);
        FileSources {
            files: paths
                .filter_map(|(name, path)| Some((NodeFile::named_by(name)?, path?)))
                .collect(),
            profile_settings: self.profiles.as_ref().map(profile_settings).unwrap_or_default(),
            other_settings: written_settings(&text.unwrap_or_default(), &environment),
            to_copy: to_copy
                .map(|(name, path)| (name.to_owned(), path.display().to_string()))
                .collect(),
            has_server: !self.openvpn.config.is_empty(),
            has_private_keys: self.keys.signing.is_some(),
        }
    }

    fn common_paths(&self) -> Vec<(&'static str, Option<PathBuf>)> {
        let mut paths = vec![("share.logo", self.share.logo.clone())];
        if let Some(acme) = &self.acme {
            // The nodes pass on the certificate that they get.
            let key = acme.external_account.as_ref().map(|(_, file)| file.clone());
            paths.extend([("acme.ca_file", acme.ca_file.clone()), ("acme.eab_key_file", key)]);
        } else {
            paths.push(("public.tls_cert", self.public.tls_cert.clone()));
            paths.push(("public.tls_key", self.public.tls_key.clone()));
        }

        let (template, key) = match &self.profiles {
            Some(ProfilesConfig::EasyRsa { pki, template, control_key, .. }) => {
                paths.push(("profiles.pki", Some(pki.join("ca.crt"))));
                (template, control_key)
            }
            Some(ProfilesConfig::Issue { ca_cert, template, control_key, .. }) => {
                paths.push(("profiles.ca_cert", Some(ca_cert.clone())));
                (template, control_key)
            }
            Some(ProfilesConfig::Directory { .. }) | None => return paths,
        };
        paths.push(("profiles.template", Some(template.clone())));
        paths.extend(key.iter().map(|key| (key_setting(key), Some(key.path().to_owned()))));
        paths
    }
}

impl ProfilesConfig {
    /// Returns the paths that no node passes on, each with its setting: those that hold the keys of
    /// users, and the lists that belong to them.
    pub fn paths_to_copy(&self) -> Vec<(&'static str, &Path)> {
        let (keys, list) = match self {
            Self::EasyRsa { pki, fingerprints, .. } => {
                (("profiles.pki", pki), ("profiles.fingerprints", fingerprints))
            }
            Self::Directory { root, crl, .. } => (("profiles.root", root), ("profiles.crl", crl)),
            Self::Issue { .. } => return Vec::new(),
        };
        let list = list.1.as_deref().map(|path| (list.0, path));
        [(keys.0, keys.1.as_path())].into_iter().chain(list).collect()
    }
}

const fn key_setting(key: &ControlKey) -> &'static str {
    match key {
        ControlKey::TlsAuth(_) => "profiles.tls_auth",
        ControlKey::TlsCrypt(_) => "profiles.tls_crypt",
        ControlKey::TlsCryptV2(_) => "profiles.tls_crypt_v2",
        ControlKey::TlsCryptV2Server(_) => "profiles.tls_crypt_v2_server",
    }
}

/// Returns the values in effect, so that a default equals the same value when it is written.
fn profile_settings(profiles: &ProfilesConfig) -> SettingValues {
    let passwords = match profiles.passwords() {
        Passwords::Asked => "asked",
        Passwords::AskedWithCertificate => "with-certificate",
        Passwords::None => "none",
    };
    let mut values = vec![("passwords", Value::from(passwords))];
    match profiles {
        ProfilesConfig::EasyRsa { .. } => values.push(("source", "easy-rsa".into())),
        ProfilesConfig::Directory { .. } => values.push(("source", "directory".into())),
        ProfilesConfig::Issue { certificate_days, plain_names, duplicate_cn, .. } => {
            let common_name = if *plain_names { "user" } else { "per-download" };
            values.push(("source", "issue".into()));
            values.push(("certificate_days", certificate_days.get().into()));
            values.push(("common_name", common_name.into()));
            values.push(("duplicate_cn", (*duplicate_cn).into()));
        }
    }
    values.into_iter().map(|(name, value)| (format!("profiles.{name}"), value)).collect()
}

/// Returns the settings for a new node that the file with `text`, or a variable, sets.
fn written_settings(text: &str, environment: &Environment) -> SettingValues {
    let mut settings = Settings::read(text, environment, Path::new(""));
    let mut values = SettingValues::new();
    let mut add = |names: &'static str,
                   take: fn(&mut Settings<'_>, &'static str) -> Option<Value>| {
        for name in names_in(names) {
            values.extend(take(&mut settings, name).map(|value| (name.to_owned(), value)));
        }
    };
    add(TEXTS, |settings, name| settings.take::<String>(name).map(Value::from));
    add(FLAGS, |settings, name| settings.take::<bool>(name).map(Value::from));
    add(LISTS, |settings, name| settings.take(name).map(|TextList(texts)| texts.into()));
    add(NUMBERS, |settings, name| settings.take::<NonZeroU32>(name).map(|n| n.get().into()));
    values
}

struct TextList(Vec<String>);

impl FromSetting for TextList {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        list(raw, "").map(Self)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jeton_core::keyring::Keyring;
    use serde_json::json;

    use super::super::EXAMPLE;
    use super::*;
    use crate::peers::node_files::Enclosures;

    #[test]
    fn each_common_setting_exists_and_names_no_file() {
        let environment = Environment::default();
        let mut settings = Settings::read(EXAMPLE, &environment, Path::new(""));
        Config::read(&mut settings, Path::new(""));
        let known: Vec<_> = settings.known().collect();
        for name in [TEXTS, FLAGS, LISTS, NUMBERS, OF_PROFILES].into_iter().flat_map(names_in) {
            assert!(known.contains(&name) && NodeFile::named_by(name).is_none(), "{name}");
        }
        for file in NodeFile::ALL {
            assert!(known.contains(&file.setting), "{}", file.setting);
        }
        for name in ["mail.sendmail", "profiles.ca_key", "openvpn.config", "log.audit"] {
            assert!(!is_common_setting(name), "{name}");
        }
    }

    #[test]
    fn takes_typed_values_from_the_file_and_from_variables() {
        let variables = [("JETON_SHARE_NAME", "42"), ("JETON_SHARE_LANGUAGES", "de, en")];
        let environment =
            Environment::from_variables(variables.map(|(name, value)| (name.into(), value.into())));
        let text = "[limits]\nrate_burst = 7\n[public]\nplain_http = true\n[mail]\nhost = \"m\"";
        let expected = json!({
            "share.name": "42", "share.languages": ["de", "en"], "limits.rate_burst": 7,
            "public.plain_http": true,
        });
        assert_eq!(json!(written_settings(text, &environment)), expected);
    }

    /// Each file holds its own name, and the CA's certificate shares a file with its key.
    #[test]
    fn neither_a_member_nor_a_new_node_gets_a_key_that_signs() {
        let dir = tempfile::tempdir().unwrap();
        let block = |label: &str, body: &str| {
            format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n")
        };
        for (name, text) in [
            ("ca.pem", block("PRIVATE KEY", "CAKEY") + &block("CERTIFICATE", "CACERT")),
            ("minting.pem", block("PRIVATE KEY", "MINTING")),
            ("links.pem", block("CERTIFICATE", "LINKSCERT") + &block("PRIVATE KEY", "LINKSKEY")),
            ("tc.key", block("OpenVPN Static key V1", "TLSKEY")),
            ("template", "TEMPLATE".to_owned()),
        ] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        let text = "[public]\ntls_cert = 'links.pem'\ntls_key = 'links.pem'\n\
                    [admin]\nsigning_key = 'minting.pem'\n[keys]\nsigning = '.'\n\
                    [profiles]\nsource = 'issue'\nca_cert = 'ca.pem'\nca_key = 'ca.pem'\n\
                    template = 'template'\ntls_crypt = 'tc.key'";
        let file = dir.path().join("jeton.toml");
        let (config, faults) = Config::parse(text, &Environment::default(), &file);
        assert_eq!(faults, []);

        let sources = config.file_sources();
        let (terms, for_new_node) = sources.for_new_node(&Enclosures::default()).unwrap();
        assert_eq!(Vec::from_iter(terms.secrets), ["profiles.tls_crypt", "public.tls_key"]);
        for files in [for_new_node, sources.for_member(&Keyring::default()).files] {
            let bytes = files.values().flat_map(|file| file.bytes().unwrap().to_vec());
            let sent = String::from_utf8(bytes.collect()).unwrap();
            let bodies: Vec<_> = sent.split(['\n', '-']).collect();
            for body in ["CACERT", "LINKSCERT", "LINKSKEY", "TLSKEY", "TEMPLATE"] {
                assert!(bodies.contains(&body), "{body}");
            }
            assert!(!sent.contains("CAKEY") && !sent.contains("MINTING"), "{sent}");
        }
    }
}
