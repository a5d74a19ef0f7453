//! The decisions of joining and following, with nodes that are directories.

mod following;
mod joining;
mod starting;

use std::collections::BTreeSet;

use jeton_core::keyring::{self, Keyring};
use jeton_core::token::{SigningKey, VerifyingKey};
use jeton_net::peers::node_files::{FileContent, MemberFiles, NodeComparison, ReferenceNode};
use jeton_service::node::config::Config;

use crate::host::layout::Layout;
use crate::test_machine::Machine;

const URL: &str = "public_url = 'https://vpn.example.com'\n";

const PROFILES: &str = "profiles.source = 'issue'\nprofiles.ca_cert = 'ca/ca.crt'\n\
                        profiles.template = 'client-template.txt'\n";

fn key(seed: u8) -> VerifyingKey {
    *SigningKey::from_seed(&[seed; 32]).verifying_key()
}

fn block(label: &str, body: &str) -> String {
    format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n")
}

/// A node in the directory `node`. New nodes are alike: each trusts key 1, and has the same files.
struct TestNode {
    machine: Machine,
    layout: Layout,
}

impl TestNode {
    /// Returns a node whose jeton.toml has `lines`, and the usual lines for the settings that they lack.
    fn new(lines: &str) -> Self {
        let machine = Machine::new();
        let is_set = |line: &str| lines.contains(line.split('=').next().unwrap());
        let usual = URL.lines().chain(PROFILES.lines()).filter(|line| !is_set(line));
        machine.write("node/jeton.toml", &sections(usual.chain(lines.lines())));
        machine.write("node/client-template.txt", "client\n");
        machine.write("node/ca/ca.crt", &block("CERTIFICATE", "AAAA"));
        let node = Self { layout: Layout::in_one(&machine.path("node")), machine };
        node.trusting(1)
    }

    fn with(self, name: &str, text: &str) -> Self {
        self.machine.write(name, text);
        self
    }

    fn trusting(self, seed: u8) -> Self {
        let name = format!("node/keys/trusted/profile/{}.pem", key(seed).id());
        self.with(&name, &keyring::encode_public(&key(seed)))
    }

    fn with_ca(self) -> Self {
        self.machine.root_ca("node/ca", 36_500);
        self
    }

    fn config(&self) -> Config {
        self.machine.config(&self.machine.read("node/jeton.toml"))
    }

    fn trusted(&self) -> BTreeSet<String> {
        self.offer().digests.keys
    }

    /// Returns what the node's service would send to a member.
    fn offer(&self) -> MemberFiles {
        let config = self.config();
        let (sources, keys) = (config.file_sources(), Keyring::load(&config.keys.trusted).unwrap());
        let files = sources.files.iter().filter_map(|(file, path)| {
            Some((file.setting.to_owned(), FileContent::new(&std::fs::read(path).ok()?)))
        });
        MemberFiles {
            digests: sources.digests(&keys),
            keys: keys.iter().map(|(_, trusted)| keyring::encode_public(&trusted.key)).collect(),
            files: files.collect(),
        }
    }

    /// Returns what the service of this node, with its present files, would say if it followed `other`.
    fn compared_with(&self, other: &Self) -> NodeComparison {
        let files = other.offer();
        NodeComparison {
            keys: files.keys.iter().cloned().collect(),
            unanswered: Vec::new(),
            differs: !self.offer().digests.differences(&files.digests).is_empty(),
            trusted: self.trusted(),
            needs_restart: false,
            certificate: None,
            reference: Some(ReferenceNode { address: "n1".to_owned(), files }),
        }
    }
}

/// Returns lines such as `share.name = 'A'` under the headers of their sections.
fn sections<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let split = |line: &'a str| {
        line.split_once('.').filter(|(section, _)| !section.contains('=')).unwrap_or(("", line))
    };
    let mut lines: Vec<_> = lines.map(split).collect();
    lines.sort_unstable();
    let (mut text, mut current) = (String::new(), "");
    for (section, line) in lines {
        if std::mem::replace(&mut current, section) != section {
            text += &format!("[{section}]\n");
        }
        text += &format!("{line}\n");
    }
    text
}
