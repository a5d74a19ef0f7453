//! The settings, keys and files that most voters have, which ephemeral nodes follow. Pure.
//!
//! Each item is decided separately, and changes only if more than half of all voters agree, counting
//! the silent ones. A mistake on one of three voters therefore never spreads.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::catalog::{self, LINKS_CERTIFICATE, LINKS_KEY, NodeFile};
use super::digests::{NodeDigests, SettingValues};
use super::messages::{FileContents, MemberFiles};
use super::settings::SharedSetting;

/// The answer of each voter, or `None` for a voter that did not answer.
#[derive(Deserialize, Serialize)]
pub struct VoterFiles(pub Vec<Option<MemberFiles>>);

/// Everything that an ephemeral node takes from its cluster.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct SharedItems {
    pub settings: SettingValues,
    pub files: FileContents,
    /// The trusted keys for links, PEM.
    pub keys: BTreeSet<String>,
}

impl SharedItems {
    /// Changes each item on which most `voters` agree, and keeps the others.
    pub fn follow(&mut self, voters: &VoterFiles) {
        for &SharedSetting { name, .. } in SharedSetting::ALL {
            match voters.majority(|voter| voter.digests.settings.get(name)) {
                Some((Value::Null, _)) => self.settings.remove(name),
                Some((value, _)) => self.settings.insert(name.to_owned(), value.clone()),
                None => continue,
            };
        }

        let mut candidates = self.keys.clone();
        candidates.extend(voters.0.iter().flatten().flat_map(|voter| voter.keys.clone()));
        for key in candidates {
            match voters.majority(|voter| Some(voter.keys.contains(&key))) {
                Some((true, _)) => self.keys.insert(key),
                Some((false, _)) => self.keys.remove(&key),
                None => continue,
            };
        }

        for group in file_groups() {
            let Some((_, voter)) = voters.majority(|voter| version(voter, &group)) else {
                continue;
            };
            for name in group {
                match voter.files.get(name) {
                    Some(content) => self.files.insert(name.to_owned(), content.clone()),
                    None => self.files.remove(name),
                };
            }
        }
    }
}

impl VoterFiles {
    /// Returns the `vote` of most voters, with one of those voters. `None` is an abstention.
    fn majority<'a, T: PartialEq>(
        &'a self,
        vote: impl Fn(&'a MemberFiles) -> Option<T>,
    ) -> Option<(T, &'a MemberFiles)> {
        let answers = self.0.iter().flatten();
        let votes: Vec<_> = answers.filter_map(|voter| Some((vote(voter)?, voter))).collect();
        let winner = votes.iter().position(|(candidate, _)| {
            is_majority(votes.iter().filter(|(other, _)| other == candidate), self.0.len())
        })?;
        votes.into_iter().nth(winner)
    }
}

/// Returns the SHA-256 of each key that most `voters` trust.
pub fn keys_of_majority(voters: &[Option<NodeDigests>]) -> BTreeSet<String> {
    let mut keys: BTreeSet<_> = voters.iter().flatten().flat_map(|one| one.keys.clone()).collect();
    keys.retain(|key| {
        is_majority(voters.iter().flatten().filter(|one| one.keys.contains(key)), voters.len())
    });
    keys
}

fn is_majority(supporters: impl Iterator, voters: usize) -> bool {
    2 * supporters.count() > voters
}

/// Returns the settings of the files that change together: the HTTPS certificate with its key, the
/// mutually exclusive kinds of TLS key, and each other file by itself.
fn file_groups() -> BTreeSet<Vec<&'static str>> {
    let passed_on = NodeFile::ALL.iter().filter(|file| file.is_passed_on);
    let groups = passed_on.clone().map(|file| {
        if [LINKS_CERTIFICATE, LINKS_KEY].contains(file) {
            return vec![LINKS_CERTIFICATE.setting, LINKS_KEY.setting];
        }
        passed_on.clone().filter(|one| one.title == file.title).map(|one| one.setting).collect()
    });
    groups.collect()
}

/// Returns the digests of the files in `group` at `voter`, or `None` if it could not read one of them.
fn version(voter: &MemberFiles, group: &[&str]) -> Option<Vec<Option<String>>> {
    let mut digests = Vec::new();
    for &name in group {
        let content = voter.files.get(name).and_then(|content| content.bytes());
        let is_configured = voter.digests.files.contains_key(name)
            || group.contains(&LINKS_KEY.setting) && voter.digests.certificate.is_some();
        if is_configured && content.is_none() {
            return None;
        }
        digests.push(content.map(|content| catalog::digest(&content)));
    }
    Some(digests)
}

#[cfg(test)]
mod tests {
    use super::super::digests::FileDigest;
    use super::super::messages::FileContent;
    use super::*;

    fn files(all: &[(&str, &str)]) -> FileContents {
        all.iter().map(|(name, text)| ((*name).into(), FileContent::new(text.as_bytes()))).collect()
    }

    /// Returns items in which a setting, a key and a file all have the value `letter`.
    fn items(letter: char) -> SharedItems {
        let text = letter.to_string();
        SharedItems {
            settings: [("share.name".to_owned(), text.clone().into())].into(),
            files: files(&[("profiles.template", &text)]),
            keys: [text].into(),
        }
    }

    fn voter(SharedItems { settings, files, keys }: SharedItems) -> MemberFiles {
        let digests = NodeDigests { settings, keys: keys.clone(), ..NodeDigests::default() };
        MemberFiles { digests, files, keys: keys.into_iter().collect() }
    }

    /// Returns a voter for each letter, and a silent one for each dash.
    fn voters(letters: &str) -> VoterFiles {
        VoterFiles(letters.chars().map(|one| (one != '-').then(|| voter(items(one)))).collect())
    }

    fn after(mut own: SharedItems, voters: &VoterFiles) -> SharedItems {
        own.follow(voters);
        own
    }

    #[test]
    fn an_item_changes_once_most_of_all_voters_have_the_new_value() {
        let (kept, changed) =
            (["baa", "b--", "ab-", "ab", "bba--", ""], ["b", "abb", "-bb", "bbb--"]);
        for (cases, expected) in [(kept.as_slice(), 'a'), (&changed, 'b')] {
            for case in cases {
                assert!(after(items('a'), &voters(case)) == items(expected), "{case}");
                let digests = voters(case).0.into_iter().map(|one| Some(one?.digests));
                let agreed = keys_of_majority(&digests.collect::<Vec<_>>());
                assert_eq!(agreed.contains("b"), expected == 'b', "{case}");
            }
        }
    }

    #[test]
    fn a_setting_returns_to_its_default_and_a_path_is_never_taken() {
        let mut new = items('a');
        new.settings =
            [("share.name".into(), Value::Null), ("log.audit".into(), "/x".into())].into();
        assert!(after(items('a'), &VoterFiles(vec![Some(voter(new))])).settings.is_empty());
    }

    #[test]
    fn a_file_stays_while_the_voters_cannot_read_it() {
        let mut unreadable = voter(SharedItems::default());
        let digest = FileDigest { path: String::new(), sha256: None };
        unreadable.digests.files.insert("profiles.template".to_owned(), digest);
        for (voter, stays) in [(unreadable, true), (voter(SharedItems::default()), false)] {
            assert_eq!(after(items('a'), &VoterFiles(vec![Some(voter)])).files.is_empty(), !stays);
        }
    }

    #[test]
    fn a_certificate_changes_only_together_with_its_key() {
        let pair = |certificate, key| SharedItems {
            files: files(&[("public.tls_cert", certificate), ("public.tls_key", key)]),
            ..SharedItems::default()
        };
        let voters = [pair("1", "old"), pair("2", "new"), pair("3", "new")];
        let voters = VoterFiles(voters.map(|one| Some(voter(one))).into());
        assert!(after(pair("1", "old"), &voters) == pair("1", "old"));
    }
}
