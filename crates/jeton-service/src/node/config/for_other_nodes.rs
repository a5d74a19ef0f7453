//! The part of a configuration that the other nodes of a cluster need, too.

use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::profile::{Passwords, PkiLayout};
use jeton_core::token::url::PublicUrl;
use jeton_net::acme::LETS_ENCRYPT;
use jeton_net::peers::node_files::{
    FileSources, NodeFile, PUBLIC_URL, SecretSettings, SettingValues, SharedSetting, Sharing,
    ValueKind, section_of,
};
use serde_json::Value;

use super::document::{Environment, Settings};
use super::profiles::{ControlKey, ProfilesConfig};
use super::setting::{FromSetting, Raw, list};
use super::{Config, EXAMPLE};

/// Returns `true` if a program on the node's own machine receives its requests first, such as a web
/// server or OpenVPN's `port-share`. The settings for proxies then apply to that machine only.
pub fn is_behind_local_proxy(listen: SocketAddr, is_plain_http: bool, url: &PublicUrl) -> bool {
    let host = url.host();
    let is_local = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    listen.ip().is_loopback() && (is_plain_http || !is_local)
}

impl Config {
    /// Returns the settings and the paths of the files that the other nodes need.
    pub fn file_sources(&self) -> FileSources {
        let text = self.file.as_ref().and_then(|file| input::text(file, input::SETTINGS_MAX).ok());
        self.sources_for(
            &text.unwrap_or_default(),
            &Environment::from_variables(std::env::vars_os()),
        )
    }

    /// Does the same for the `text` and the `environment` from which this configuration was read.
    pub fn sources_for(&self, text: &str, environment: &Environment) -> FileSources {
        let mut copied = written_settings(text, environment);
        copied.extend(self.profiles.iter().flat_map(profile_settings));
        let paths = self.common_paths().into_iter();
        let to_copy = self.profiles.iter().flat_map(ProfilesConfig::paths_to_copy);
        FileSources {
            config_file: self.file.clone(),
            files: paths
                .filter_map(|(name, path)| Some((NodeFile::named_by(name)?, path?)))
                .collect(),
            compared: self.compared_settings(&copied),
            copied,
            certificate: None,
            to_copy: to_copy
                .map(|(name, path)| (name.to_owned(), path.display().to_string()))
                .collect(),
            has_server: !self.openvpn.config.is_empty(),
            has_private_keys: self.keys.signing.is_some(),
            is_ephemeral: self.cluster.is_ephemeral,
            needs_signer: self.ca_cert().is_some(),
            secret_settings: self.cluster.secret_file.as_ref().map(|path| SecretSettings {
                path: path.display().to_string(),
                peers: self.cluster.peers.iter().map(ToString::to_string).collect(),
            }),
        }
    }

    /// Returns the compared ones of the `copied` settings, in a form that is equal wherever their
    /// effect is.
    fn compared_settings(&self, copied: &SettingValues) -> SettingValues {
        let mut defaults = written_settings(EXAMPLE, &Environment::default());
        defaults.insert("acme.directory".to_owned(), LETS_ENCRYPT.into());

        let files = NodeFile::ALL
            .iter()
            .filter(|file| ["share", "acme"].contains(&section_of(file.setting)));
        let mut values: SettingValues =
            files.map(|file| (file.setting.to_owned(), Value::Null)).collect();
        for setting in SharedSetting::ALL {
            let name = setting.name;
            let value = match setting.sharing {
                Sharing::PerMachine => None,
                Sharing::OfProfiles => copied.get(name).cloned(),
                Sharing::Compared | Sharing::Confirmed(_) => {
                    let value = copied.get(name).and_then(|value| self.in_effect(setting, value));
                    Some(
                        value.filter(|value| defaults.get(name) != Some(value)).unwrap_or_default(),
                    )
                }
            };
            values.extend(value.map(|value| (name.to_owned(), value)));
        }

        let (listen, is_plain) = (self.public.listen, self.public.plain_http);
        let has_local_proxy = self
            .public_url
            .as_ref()
            .is_some_and(|url| is_behind_local_proxy(listen, is_plain, url));
        values.retain(|name, _| match section_of(name) {
            "public" => !has_local_proxy,
            "acme" => !is_plain,
            _ => true,
        });
        values
    }

    /// Returns the `written` value of `setting` in one spelling; `None` if its section is off.
    fn in_effect(&self, setting: &SharedSetting, written: &Value) -> Option<Value> {
        let mut value = match (section_of(setting.name), setting.name) {
            ("acme", _) if self.acme.is_none() => return None,
            ("sign_in", _) if self.sign_in.is_none() => return None,
            (_, PUBLIC_URL) => self.public_url.as_ref()?.to_string().into(),
            (_, "public.trusted_proxies") => {
                self.public.trusted_proxies.iter().map(ToString::to_string).collect()
            }
            _ => written.clone(),
        };
        if setting.kind == ValueKind::Set
            && let Value::Array(elements) = &mut value
        {
            elements.sort_by_key(ToString::to_string);
            elements.dedup();
        }
        Some(value)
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
                paths.push(("profiles.pki", Some(PkiLayout::new(pki).ca_certificate())));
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
        _ if profiles.is_exported() => super::AS_EXPORTED,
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

/// Returns the shared settings outside of `[profiles]` that the file with `text`, or a variable, sets.
fn written_settings(text: &str, environment: &Environment) -> SettingValues {
    let mut settings = Settings::read(text, environment, Path::new(""));
    let mut values = SettingValues::new();
    for &SharedSetting { name, kind, sharing } in SharedSetting::ALL {
        let value = match kind {
            _ if sharing == Sharing::OfProfiles => None,
            ValueKind::Text => settings.take::<String>(name).map(Value::from),
            ValueKind::Flag => settings.take::<bool>(name).map(Value::from),
            ValueKind::Number => settings.take::<NonZeroU32>(name).map(|count| count.get().into()),
            ValueKind::List | ValueKind::Set => settings.take(name).map(|TextList(all)| all.into()),
        };
        values.extend(value.map(|value| (name.to_owned(), value)));
    }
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
    use jeton_net::peers::node_files::{Difference, InvitationSecrets};
    use serde_json::json;

    use super::*;

    #[test]
    fn each_common_setting_exists_and_names_no_file() {
        let environment = Environment::default();
        let mut settings = Settings::read(EXAMPLE, &environment, Path::new(""));
        Config::read(&mut settings, Path::new(""));
        let known: Vec<_> = settings.known().collect();
        for SharedSetting { name, .. } in SharedSetting::ALL {
            assert!(known.contains(name) && NodeFile::named_by(name).is_none(), "{name}");
        }
        for file in NodeFile::ALL {
            assert!(known.contains(&file.setting), "{}", file.setting);
        }
        for name in ["mail.sendmail", "profiles.ca_key", "openvpn.config", "log.audit"] {
            assert_eq!(SharedSetting::named(name), None);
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

    const URL: &str = "public_url = 'https://vpn.example.com'\n";
    const SIGN_IN: &str = "sign_in.issuer = 'https://id.example.com'\nsign_in.client_id = 'j'\n";
    const ACME: &str = "acme.agree_to_terms = true\n";

    fn sources(text: &str) -> FileSources {
        let text =
            if text.contains("public_url") { text.to_owned() } else { format!("{URL}{text}") };
        let (config, faults) = Config::parse(&text, &Environment::default(), "/none/j".as_ref());
        assert_eq!(faults, [], "{text}");
        config.sources_for(&text, &Environment::default())
    }

    fn differing(own: &FileSources, other: &FileSources) -> String {
        let [own, other] = [own, other].map(|sources| sources.digests(&Keyring::default()));
        match own.differences(&other).as_slice() {
            [] => String::new(),
            [Difference::Settings(names)] => names.join(" "),
            others => format!("{others:?}"),
        }
    }

    #[test]
    fn settings_differ_only_if_their_effect_does_and_they_are_not_about_the_machine() {
        let proxy = "public.plain_http = true\npublic.trusted_proxies = ['127.0.0.1']\n";
        let local_proxy = format!("{proxy}public.listen = '127.0.0.1:8080'");
        let admins = |list: &str| format!("{SIGN_IN}sign_in.admins = [{list}]");
        for (own, other, expected) in [
            ("public_url = 'https://links.example.com'", "", "public_url"),
            ("public_url = 'https://vpn.example.com/'", "", ""),
            ("share.name = 'A'", "", "share.name"),
            ("share.languages = ['de', 'en']", "share.languages = ['en', 'de']", "share.languages"),
            ("limits.rate_burst = 7", "", "limits.rate_burst"),
            ("limits.rate_burst = 1000\ncluster.max_staleness_s = 10", "", ""),
            ("limits.connections = 7\npublic.listen = '192.0.2.1:8443'", "", ""),
            ("cluster.election_timeout_ms = 900", "", "cluster.election_timeout_ms"),
            (proxy, ACME, "public.plain_http public.trusted_proxies"),
            (&local_proxy, ACME, ""),
            ("public.listen = '127.0.0.1:8443'", "public.trusted_proxies = ['192.0.2.7']", ""),
            (
                "public.trusted_proxies = ['192.0.2.7/32']",
                "public.trusted_proxies = ['192.0.2.7']",
                "",
            ),
            (ACME, "", "acme.agree_to_terms"),
            (&format!("{ACME}acme.directory = '{LETS_ENCRYPT}'"), ACME, ""),
            ("acme.agree_to_terms = false\nacme.contact = 'a@example.com'", "", ""),
            ("sign_in.devices = 9", "", ""),
            (SIGN_IN, "", "sign_in.client_id sign_in.issuer"),
            (&admins("'group:a'"), SIGN_IN, "sign_in.admins"),
            (&admins("'group:a', 'group:b'"), &admins("'group:b', 'group:a', 'group:a'"), ""),
            ("share.logo = 'unreadable.png'", "", ""),
        ] {
            let (one, two) = (sources(own), sources(other));
            assert_eq!([differing(&one, &two), differing(&two, &one)], [expected; 2], "{own}");
        }
    }

    #[test]
    fn a_reload_shares_only_the_settings_that_it_applies() {
        let new = sources(&format!("{SIGN_IN}share.name = 'New'\nshare.contact = 'help'"));
        let running = sources("share.name = 'Old'").reloaded(new.clone());
        assert_eq!(differing(&running, &new), "share.contact share.name");
        assert_eq!((&running.copied["share.name"], running.copied.len()), (&json!("Old"), 4));
    }

    /// The place of a digest is part of the protocol between nodes.
    #[test]
    fn the_digest_of_the_logo_is_among_the_settings() {
        let logo = tempfile::NamedTempFile::new().unwrap();
        let with_logo = sources(&format!("share.logo = '{}'", logo.path().display()));
        let digests = with_logo.digests(&Keyring::default());
        assert!(digests.files.is_empty() && digests.settings["share.logo"].is_string());
        assert!(differing(&with_logo, &sources("")).contains("logo"));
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
        let (terms, for_new_node) = sources.for_new_node(&InvitationSecrets::default()).unwrap();
        assert_eq!(terms.ca_certificates, block("CERTIFICATE", "CACERT"));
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
