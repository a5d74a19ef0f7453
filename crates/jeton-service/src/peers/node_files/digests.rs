//! What nodes compare, and which node the others follow. Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jeton_ledger::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::catalog::NodeFile;

/// Values of settings, by names such as `share.name`.
pub type SettingValues = BTreeMap<String, Value>;

/// The setting that says which other settings and files a node needs.
const SOURCE: &str = "profiles.source";

/// What decides which links a node accepts, and what its profiles contain. It holds no secret.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct NodeDigests {
    /// The SHA-256 of each trusted key for links.
    pub keys: BTreeSet<String>,
    /// By the setting that names the file.
    pub files: BTreeMap<String, FileDigest>,
    /// The other settings of `[profiles]`.
    pub settings: SettingValues,
    /// Whether the node's machine has a VPN server.
    pub has_server: bool,
    /// Whether the node has private keys, and was not made by `jeton setup --join`.
    pub is_original: bool,
    /// When one of the files or keys last changed, in Unix seconds.
    pub changed_at: u64,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct FileDigest {
    /// Where the node has the file.
    pub path: String,
    /// `None` if the node cannot read it.
    pub sha256: Option<String>,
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
        if self.settings.get(SOURCE) != reference.settings.get(SOURCE) {
            found.push(Difference::Source);
            return found;
        }

        let mut titles = BTreeSet::new();
        let files = NodeFile::ALL.iter().filter(|file| titles.insert(file.title));
        found.extend(files.filter_map(|file| self.file_difference(reference, file.title)));

        // A setting that only the other node sends is of a newer jeton.
        let differs = |(name, own): &(&String, &Value)| {
            reference.settings.get(*name).is_some_and(|wanted| wanted != *own)
        };
        let names: Vec<_> =
            self.settings.iter().filter(differs).map(|(name, _)| name.clone()).collect();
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
