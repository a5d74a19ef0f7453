//! What nodes compare, and which node the others follow. Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jeton_ledger::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::catalog::NodeFile;
use super::settings::{needs_restart, section_of};

/// Values of settings, by names such as `share.name`.
pub type SettingValues = BTreeMap<String, Value>;

/// The setting that says which other settings and files a node needs.
const SOURCE: &str = "profiles.source";

/// What a node has of the things that all nodes share. It holds no secret.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct NodeDigests {
    /// The SHA-256 of each trusted key for links.
    pub keys: BTreeSet<String>,
    /// The files that go into profiles, by the settings that name them.
    pub files: BTreeMap<String, FileDigest>,
    /// The compared settings, with `null` for a default. Any other file is here as its SHA-256.
    ///
    /// Only settings that both nodes list are compared. A node leaves out those that do not apply to
    /// its machine, and another version of jeton may have others.
    pub settings: SettingValues,
    /// `None` unless the node has an HTTPS certificate from files.
    pub certificate: Option<CertificateDigest>,
    /// Whether the node's machine has a VPN server.
    pub has_server: bool,
    /// Whether the node has private keys, and was not made by `jeton setup --join`.
    pub is_original: bool,
    /// Whether the node follows the voters by itself. The ledger records this too, but a node that
    /// is catching up may not know yet.
    pub is_ephemeral: bool,
    /// When one of the files, the keys or `jeton.toml` last changed, in Unix seconds.
    pub changed_at: u64,
    /// The running service adds this to the digests of its files.
    pub abilities: Option<NodeAbilities>,
}

/// What a running node can do for other nodes. Nodes may differ in this.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct NodeAbilities {
    /// Whether it has the CA's key.
    pub can_sign: bool,
    /// Whether it has a shared secret.
    pub can_admit: bool,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FileDigest {
    /// Where the node has the file.
    pub path: String,
    /// `None` if the node cannot read it.
    pub sha256: Option<String>,
}

/// The HTTPS certificate that a node presents. Times are in Unix seconds.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct CertificateDigest {
    pub sha256: String,
    pub not_before: u64,
    pub not_after: u64,
    pub signer: CertificateSigner,
    /// Whether it has expired, or is for another host.
    pub is_refused: bool,
    /// Whether users see it, and not the certificate of a proxy.
    pub is_public: bool,
}

/// Who has signed a certificate, from worst to best.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CertificateSigner {
    /// It is the self-signed placeholder that jeton creates.
    Jeton,
    Itself,
    Ca,
}

/// One way in which a node differs from the node that it follows.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Difference {
    /// The node does not trust the keys with these digests.
    MissingKeys(Vec<String>),
    /// The other node does not trust these keys.
    ExtraKeys(Vec<String>),
    /// The file that each of the two has for one purpose; `None` for a node that has none.
    File { own: Option<&'static NodeFile>, wanted: Option<&'static NodeFile> },
    /// These settings have other values.
    Settings(Vec<String>),
    /// Profiles come from another kind of source, so their files cannot be compared.
    Source,
}

impl Difference {
    /// Returns `true` if a reload would not end this difference.
    pub fn needs_restart(&self) -> bool {
        match self {
            Self::File { own, wanted } => {
                own.or(*wanted).is_some_and(|file| needs_restart(file.setting))
            }
            Self::Settings(names) => names.iter().any(|name| needs_restart(name)),
            Self::MissingKeys(_) | Self::ExtraKeys(_) | Self::Source => false,
        }
    }
}

impl NodeDigests {
    /// Returns the node that the others follow: the one beside a VPN server, or else the one that
    /// the cluster began with, or else the one that was changed last.
    ///
    /// A majority would not do: a new key or template is at one node first.
    pub fn reference<'a>(nodes: impl IntoIterator<Item = (NodeId, &'a Self)>) -> Option<NodeId> {
        let rank = |(id, node): &(NodeId, &Self)| {
            (node.has_server, node.is_original, node.changed_at, Reverse(*id))
        };
        nodes.into_iter().max_by_key(rank).map(|(id, _)| id)
    }

    /// Returns how this node differs from `reference`.
    pub fn differences(&self, reference: &Self) -> Vec<Difference> {
        let mut found = Vec::new();
        let missing: Vec<_> = reference.keys.difference(&self.keys).cloned().collect();
        if !missing.is_empty() {
            found.push(Difference::MissingKeys(missing));
        }
        let extra: Vec<_> = self.keys.difference(&reference.keys).cloned().collect();
        if !extra.is_empty() {
            found.push(Difference::ExtraKeys(extra));
        }

        let has_same_source = self.settings.get(SOURCE) == reference.settings.get(SOURCE);
        if has_same_source {
            let mut titles = BTreeSet::new();
            let files = NodeFile::ALL.iter().filter(|file| titles.insert(file.title));
            found.extend(files.filter_map(|file| self.file_difference(reference, file.title)));
        } else {
            found.push(Difference::Source);
        }

        let mut names = Vec::new();
        for (name, own) in &self.settings {
            let Some(wanted) = reference.settings.get(name).filter(|wanted| *wanted != own) else {
                continue;
            };
            if let Some(file) = NodeFile::named_by(name) {
                let [own, wanted] = [own, wanted].map(|sha256| (!sha256.is_null()).then_some(file));
                found.push(Difference::File { own, wanted });
            } else if has_same_source || section_of(name) != "profiles" {
                names.push(name.clone());
            }
        }
        if !names.is_empty() {
            found.push(Difference::Settings(names));
        }
        found
    }

    fn file_difference(&self, reference: &Self, title: &str) -> Option<Difference> {
        let (own, wanted) = (self.file(title), reference.file(title));
        // A node that cannot read its file reports that itself, and has nothing to pass on.
        let is_unknown = matches!(wanted, Some((_, None)));
        (own != wanted && !is_unknown).then(|| Difference::File {
            own: own.map(|(file, _)| file),
            wanted: wanted.map(|(file, _)| file),
        })
    }

    fn file(&self, title: &str) -> Option<(&'static NodeFile, Option<&str>)> {
        let mut files = NodeFile::ALL.iter().filter(|file| file.title == title);
        files.find_map(|file| Some((file, self.files.get(file.setting)?.sha256.as_deref())))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn node(change: impl FnOnce(&mut NodeDigests)) -> NodeDigests {
        let file = |sha256: &str| json!({ "path": "/f", "sha256": sha256 });
        let digests = json!({
            "keys": ["k1", "k2"],
            "files": { "profiles.template": file("t"), "profiles.tls_crypt": file("c") },
            "settings": { "profiles.source": "issue", "profiles.certificate_days": 825 },
        });
        let mut digests = serde_json::from_value(digests).unwrap();
        change(&mut digests);
        digests
    }

    fn file(own: Option<&str>, wanted: Option<&str>) -> Difference {
        let [own, wanted] = [own, wanted].map(|name| NodeFile::named_by(name?));
        Difference::File { own, wanted }
    }

    #[test]
    fn finds_each_kind_of_difference() {
        let (template, crypt) = ("profiles.template", "profiles.tls_crypt");
        let days = "profiles.certificate_days";
        let digest = |sha256: Option<&str>| {
            node(|own| own.files.get_mut(template).unwrap().sha256 = sha256.map(Into::into))
        };
        let as_tls_auth = node(|own| {
            let key = own.files.remove(crypt).unwrap();
            own.files.insert("profiles.tls_auth".into(), key);
        });
        for (own, expected) in [
            (node(|own| own.files.get_mut(template).unwrap().path = "/other".into()), None),
            (node(|own| own.keys.retain(|key| key == "k1")), Some(missing("k2"))),
            (node(|own| own.keys.extend(["k3".to_owned()])), Some(extra("k3"))),
            (digest(Some("other")), Some(file(Some(template), Some(template)))),
            (digest(None), Some(file(Some(template), Some(template)))),
            (node(|own| own.files.retain(|name, _| name != crypt)), Some(file(None, Some(crypt)))),
            (as_tls_auth, Some(file(Some("profiles.tls_auth"), Some(crypt)))),
            (setting(days, json!(90)), Some(Difference::Settings(vec![days.into()]))),
            (setting(SOURCE, json!("directory")), Some(Difference::Source)),
        ] {
            assert_eq!(own.differences(&node(|_| ())), Vec::from_iter(expected), "{own:?}");
        }
        assert_eq!(node(|_| ()).differences(&digest(None)), []);
        assert_eq!(node(|_| ()).differences(&setting("profiles.newer", json!(1))), []);
    }

    #[test]
    fn compares_a_setting_or_another_file_only_if_both_nodes_list_it() {
        let logo = Some("share.logo");
        let settings = || Some(Difference::Settings(vec!["share.name".into()]));
        for (name, own, wanted, expected) in [
            ("share.name", json!("A"), json!("A"), None),
            ("share.name", json!("A"), json!("B"), settings()),
            ("share.name", json!(null), json!("B"), settings()),
            ("share.name", json!("A"), json!(null), settings()),
            ("share.logo", json!(null), json!(null), None),
            ("share.logo", json!("a"), json!("b"), Some(file(logo, logo))),
            ("share.logo", json!(null), json!("b"), Some(file(None, logo))),
            ("share.logo", json!("a"), json!(null), Some(file(logo, None))),
        ] {
            let (own, wanted) = (setting(name, own), setting(name, wanted));
            assert_eq!(own.differences(&wanted), Vec::from_iter(expected), "{own:?}");
            let older = node(|_| ());
            assert_eq!([own.differences(&older), older.differences(&own)].concat(), []);
        }
    }

    #[test]
    fn another_source_hides_only_the_differences_of_profiles() {
        let mut own = setting("share.name", json!("A"));
        own.files.clear();
        own.settings.insert(SOURCE.into(), json!("directory"));
        own.settings.insert("profiles.certificate_days".into(), json!(1));
        let expected = [Difference::Source, Difference::Settings(vec!["share.name".into()])];
        assert_eq!(own.differences(&setting("share.name", json!("B"))), expected);
    }

    #[test]
    fn knows_which_differences_need_a_restart() {
        let settings =
            |names: &[&str]| Difference::Settings(names.iter().map(|&it| it.into()).collect());
        for (difference, expected) in [
            (missing("k"), false),
            (file(None, Some("profiles.template")), false),
            (file(Some("share.logo"), None), true),
            (settings(&["sign_in.users"]), false),
            (settings(&["sign_in.users", "public_url"]), true),
        ] {
            assert_eq!(difference.needs_restart(), expected, "{difference:?}");
        }
    }

    fn missing(key: &str) -> Difference {
        Difference::MissingKeys(vec![key.into()])
    }

    fn extra(key: &str) -> Difference {
        Difference::ExtraKeys(vec![key.into()])
    }

    fn setting(name: &str, value: Value) -> NodeDigests {
        node(|own| own.settings.extend([(name.to_owned(), value)]))
    }

    #[test]
    fn nodes_follow_the_server_then_the_first_node_then_the_last_change() {
        let nodes = [
            node(|_| ()),
            node(|_| ()),
            node(|one| one.changed_at = 9),
            node(|one| one.is_original = true),
            node(|one| one.has_server = true),
        ];
        let reference = |count| NodeDigests::reference((1..=count).map(NodeId).zip(&nodes));
        assert_eq!([2, 3, 4, 5].map(reference), [1, 3, 4, 5].map(|id| Some(NodeId(id))));
    }
}
