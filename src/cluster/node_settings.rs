//! The settings of a node that joins: those of the inviting node, and those of its own machine.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use jeton_core::token::url::PublicUrl;
use jeton_net::peers::node_files::{
    InvitationTerms, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, SettingValues, SharedSetting,
    section_of,
};
use jeton_service::node::config::is_behind_local_proxy;
use serde_json::{Value, json};

use crate::host::layout::Layout;
use crate::host::settings_file::SettingChange;
use crate::init::new_node;
use crate::setup::observe::proxy;

/// Where a node that signs has the key of the CA.
pub(super) const CA_KEY: &str = "ca/ca.key";

/// The settings of what the administrator copies, each with its place.
const TO_COPY: [(&str, &str); 4] = [
    ("profiles.pki", "pki"),
    ("profiles.fingerprints", "fingerprints.conf"),
    ("profiles.root", "profiles"),
    ("profiles.crl", "revoked"),
];

/// The first port of loopback to try behind a web server.
const BEHIND_PROXY: u16 = 8080;

/// The settings of a new node, without those that [`Layout`] writes.
pub(crate) struct NodeSettings {
    pub(crate) values: SettingValues,
    /// The files that the inviting node sends, and this node uses.
    pub(super) files: Vec<&'static NodeFile>,
    /// Whether a web server of this machine has the port of the links.
    pub(super) is_behind_web_server: bool,
}

impl NodeSettings {
    /// Takes from `terms` only settings that name no file or command, and chooses each path itself.
    /// `own` has the settings of this machine. `is_taken` says whether another program listens at an address.
    pub(crate) fn new(
        terms: &InvitationTerms,
        url: &PublicUrl,
        own: Vec<SettingChange>,
        is_taken: impl Fn(SocketAddr) -> bool,
    ) -> Self {
        let mut values = terms.settings.clone();
        values.retain(|name, _| SharedSetting::named(name).is_some());
        let files = terms.files.iter().filter_map(|name| NodeFile::named_by(name));
        let files = files.filter(|file| file.is_passed_on).collect();
        let mut new = Self { values, files, is_behind_web_server: false };

        let public = new.choose_public_listener(url, is_taken);
        if new.has_tls() {
            // Without files of the inviting node, these are for a self-signed certificate.
            new.set_places([&LINKS_CERTIFICATE, &LINKS_KEY]);
        } else {
            new.values.retain(|name, _| !name.starts_with("acme."));
            new.files.retain(|file| !["acme", "public"].contains(&section_of(file.setting)));
        }
        new.set_places(new.files.clone());
        for (name, place) in TO_COPY.iter().filter(|(name, _)| terms.to_copy.contains_key(*name)) {
            new.set(name, *place);
        }
        if terms.has_ca_key {
            new.set("profiles.ca_key", CA_KEY);
        }

        let admin = new_node::admin_beside(public).port();
        new.set("admin.listen", proxy::free_from(admin).to_string());
        new.set("keys.trusted", "keys/trusted");
        new.set("keys.signing", "keys/signing");
        new.values.extend(own.into_iter().filter_map(|(name, value)| Some((name, value?))));
        new
    }

    /// A load balancer expects the same of each node. A web server or `port-share` in front of the
    /// inviting node is a fact of that machine only.
    fn choose_public_listener(
        &mut self,
        url: &PublicUrl,
        is_taken: impl Fn(SocketAddr) -> bool,
    ) -> SocketAddr {
        let theirs = public_listen(&self.values);
        let mut listen = new_node::listen(url);
        if let Some(theirs) = theirs.filter(|theirs| !theirs.ip().is_loopback()) {
            listen.set_port(theirs.port());
        }
        forget_local_proxy(&mut self.values, url);

        if is_taken(listen) {
            listen = proxy::free_from(BEHIND_PROXY);
            self.is_behind_web_server = true;
            self.values.retain(|name, _| section_of(name) != "public");
            self.set("public.plain_http", true);
            self.set("public.trusted_proxies", json!(["127.0.0.1"]));
        }
        self.set("public.listen", listen.to_string());
        listen
    }

    pub(super) fn has_tls(&self) -> bool {
        !is_plain_http(&self.values)
    }

    fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.values.insert(name.to_owned(), value.into());
    }

    fn set_places(&mut self, files: impl IntoIterator<Item = &'static NodeFile>) {
        files.into_iter().for_each(|file| self.set(file.setting, file.place));
    }

    /// Returns the text of jeton.toml. A value in JSON is also one in TOML, and has no line break.
    pub(super) fn to_toml(&self, layout: &Layout) -> String {
        let mut sections: BTreeMap<&str, String> = BTreeMap::new();
        for (name, value) in &self.values {
            let (section, name) = name.split_once('.').unwrap_or(("", name));
            sections.entry(section).or_default().push_str(&format!("{name} = {value}\n"));
        }
        sections.entry("admin").or_default().push_str(&layout.socket());

        let mut text = "# Created by `jeton setup --join`. `jeton config example` prints every \
                        setting with its default.\n\n"
            .to_owned();
        for (section, lines) in sections {
            let header = if section.is_empty() { String::new() } else { format!("[{section}]\n") };
            text += &format!("{header}{lines}\n");
        }
        text + &layout.sections()
    }
}

/// Removes `[public]` from the settings of a node that is behind a proxy on its own machine.
pub(crate) fn forget_local_proxy(values: &mut SettingValues, url: &PublicUrl) {
    if public_listen(values).is_some_and(|at| is_behind_local_proxy(at, is_plain_http(values), url))
    {
        values.retain(|name, _| section_of(name) != "public");
    }
}

fn public_listen(values: &SettingValues) -> Option<SocketAddr> {
    values.get("public.listen")?.as_str()?.parse().ok()
}

fn is_plain_http(values: &SettingValues) -> bool {
    values.get("public.plain_http") == Some(&Value::Bool(true))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jeton_service::node::config::{Config, Environment, ProfilesConfig};

    use super::*;

    fn config(settings: &Value, files: &[&str], is_port_taken: bool) -> Config {
        let mut terms: InvitationTerms =
            serde_json::from_value(json!({ "settings": settings, "files": files })).unwrap();
        terms.settings.insert("public_url".into(), "https://192.0.2.9".into());
        terms.settings.insert("profiles.source".into(), "issue".into());
        terms.files.extend(["profiles.template", "profiles.ca_cert"].map(String::from));

        let url = "https://192.0.2.9".parse().unwrap();
        let own = vec![("cluster.listen".to_owned(), Some("192.0.2.2:7443".into()))];
        let new = NodeSettings::new(&terms, &url, own, |_| is_port_taken);
        let text = new.to_toml(&Layout::in_one(Path::new("/n")));
        let (config, faults) = Config::parse(&text, &Environment::default(), "/n/j.toml".as_ref());
        assert_eq!(faults, [], "{text}");
        assert!(config.cluster.listener.is_some());
        config
    }

    #[test]
    fn takes_no_path_and_no_command_from_the_inviting_node() {
        let settings = json!({
            "share.name": "A \"B\" [c]", "log.audit": "/etc/passwd", "mail.sendmail": "/bin/sh",
            "profiles.template": "/etc/shadow", "admin.signing_key": "k", "limits.rate_burst": 7,
        });
        let config = config(&settings, &["profiles.ca_key", "profiles.pki", "../x"], false);
        assert_eq!(config.share.name.as_deref(), Some("A \"B\" [c]"));
        assert_eq!(config.limits.public.rate.burst.get(), 7);
        assert_eq!(config.log.audit, Some("/n/audit.jsonl".into()));
        assert!(config.mail.is_none() && config.admin.signing_key.is_none());
        let Some(ProfilesConfig::Issue { template, ca_key, .. }) = config.profiles else {
            panic!()
        };
        assert_eq!((template, ca_key), ("/n/client-template.txt".into(), None));
    }

    #[test]
    fn listens_as_the_inviting_node_unless_that_is_behind_its_own_web_server() {
        let behind = |listen: &str, proxy: &str| {
            json!({
                "public.listen": listen, "public.plain_http": true, "public.trusted_proxies": [proxy],
            })
        };
        for (settings, expected) in [
            (json!({}), ("0.0.0.0:443", false, 0)),
            (json!({ "public.listen": "192.0.2.1:8443" }), ("0.0.0.0:8443", false, 0)),
            (behind("0.0.0.0:8080", "192.0.2.7"), ("0.0.0.0:8080", true, 1)),
            (behind("127.0.0.1:8080", "127.0.0.1"), ("0.0.0.0:443", false, 0)),
            (
                json!({ "public.listen": "127.0.0.1:8443", "public.trusted_proxies": ["127.0.0.1"] }),
                ("0.0.0.0:443", false, 0),
            ),
        ] {
            let public = config(&settings, &[], false).public;
            let listen = public.listen.to_string();
            let found = (listen.as_str(), public.plain_http, public.trusted_proxies.len());
            assert_eq!(found, expected, "{settings}");
        }
    }

    #[test]
    fn names_the_ca_key_and_the_files_to_copy_only_if_the_terms_have_them() {
        for (terms, expected) in [
            (json!({}), [None, None]),
            (json!({ "has_ca_key": true }), [Some("ca/ca.key"), None]),
            (
                json!({ "to_copy": { "profiles.pki": "/theirs", "log.audit": "/x" } }),
                [None, Some("pki")],
            ),
        ] {
            let (terms, url) =
                (serde_json::from_value(terms).unwrap(), "https://a".parse().unwrap());
            let values = NodeSettings::new(&terms, &url, Vec::new(), |_| false).values;
            let found = ["profiles.ca_key", "profiles.pki"].map(|name| values.get(name)?.as_str());
            assert_eq!((found, values.get("log.audit")), (expected, None));
        }
    }

    #[test]
    fn goes_behind_a_web_server_that_has_the_port() {
        let files = ["public.tls_cert", "public.tls_key", "acme.ca_file"];
        let config = config(&json!({ "acme.agree_to_terms": true }), &files, true);
        assert!(config.public.listen.ip().is_loopback() && config.public.plain_http);
        assert!(config.acme.is_none() && config.public.tls_key.is_none());
    }

    #[test]
    fn a_node_has_its_own_certificate_or_else_trusts_only_its_own_web_server() {
        let settings =
            json!({ "public.trusted_proxies": ["192.0.2.7"], "public.proxy_protocol": true });
        for (is_taken, proxy, key) in
            [(false, "192.0.2.7", Some("/n/tls/key.pem")), (true, "127.0.0.1", None)]
        {
            let Config { public, keys, .. } = config(&settings, &[], is_taken);
            assert_eq!(public.trusted_proxies, [proxy.parse().unwrap()]);
            assert_eq!((public.tls_key, public.proxy_protocol), (key.map(Into::into), !is_taken));
            assert_eq!(keys.signing, Some("/n/keys/signing".into()));
        }
    }
}
