//! The problems of nodes that accept other links, or deliver other profiles, than the rest. Pure.

use jeton_core::problem::{Level, Problem};
use jeton_ledger::{MemberList, MemberStatus};

use crate::peers::calls::NodeCallError;
use crate::peers::node_files::{Difference, KnownDigests, NodeDigests, TEMPLATE};

/// The most keys that one problem names, and the most characters of another node's text.
const KEYS_NAMED: usize = 5;
const TEXT_LEN_MAX: usize = 200;

/// The digits of a key's SHA-256 that are its id.
const KEY_ID_LEN: usize = 8;

/// Returns how each member differs from the node that all follow.
pub(super) fn problems(known: &KnownDigests, list: &MemberList) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut nodes = Vec::new();
    for member in &list.members {
        match known.get(&member.node_id) {
            Some(Ok(digests)) => nodes.push((member, digests)),
            Some(Err(error @ NodeCallError::TooOld)) => {
                let cause = format!("{} {error}, so its files are not compared", name(member));
                let problem = Problem::warning(cause).named("node-not-compared");
                problems.push(problem.with_remedy("upgrade it"));
            }
            // A silent node is a problem of its own.
            Some(Err(NodeCallError::NoAnswer)) | None => {}
        }
    }

    let followed =
        NodeDigests::reference(nodes.iter().map(|(one, digests)| (one.node_id, *digests)));
    let Some((reference, wanted)) = nodes.iter().find(|(one, _)| Some(one.node_id) == followed)
    else {
        return problems;
    };
    for (member, digests) in &nodes {
        let differences = digests.differences(wanted);
        problems.extend(differences.iter().map(|one| describe(one, member, digests, reference)));
    }
    problems
}

fn name(member: &MemberStatus) -> String {
    format!("node {} at {}", member.node_id, member.address)
}

/// A remedy never has a key's id: whoever confirms a key must know it from elsewhere.
fn describe(
    difference: &Difference,
    member: &MemberStatus,
    digests: &NodeDigests,
    reference: &MemberStatus,
) -> Problem {
    let (node, other) = (name(member), &reference.address);
    let mut remedy = format!("run `jeton setup` on {}", member.address);
    let (level, cause) = match difference {
        Difference::MissingKeys(keys) => (
            Level::Fault,
            format!("{node} refuses the links of {}, which {other} trusts", key_ids(keys)),
        ),
        Difference::ExtraKeys(keys) => {
            remedy += &format!(". For a new key of yours: `jeton setup --trust-key ID` on {other}");
            (Level::Fault, format!("{node} trusts {}, whose links {other} refuses", key_ids(keys)))
        }
        Difference::File { own, wanted } => {
            let title = own.or(*wanted).map_or("file", |file| file.title);
            let path = own.and_then(|file| digests.files.get(file.setting));
            let path = path.map_or_else(|| "none".to_owned(), |file| shortened(&file.path));
            // Two templates may both work, with another `remote` for example.
            let level = if title == TEMPLATE.title { Level::Warning } else { Level::Fault };
            (level, format!("{node} has another {title} than {other}: {path}"))
        }
        Difference::Settings(names) => {
            let names = shortened(&names.join(", "));
            (
                Level::Warning,
                format!("{node} has other settings than {other}: {names} in jeton.toml"),
            )
        }
        Difference::Source => {
            remedy = "give both the same [profiles], and reload them".to_owned();
            (Level::Warning, format!("{node} has another `profiles.source` than {other}"))
        }
    };
    Problem::new(level, cause).named("nodes-differ").with_remedy(remedy)
}

fn key_ids(keys: &[String]) -> String {
    let id = |sha256: &String| sha256.chars().take(KEY_ID_LEN).collect::<String>();
    let ids: Vec<_> = keys.iter().take(KEYS_NAMED).map(id).collect();
    let noun = if keys.len() == 1 { "key" } else { "keys" };
    let more = if keys.len() > KEYS_NAMED { " and more" } else { "" };
    format!("the {noun} {}{more} in keys/trusted", ids.join(", "))
}

fn shortened(text: &str) -> String {
    text.chars().take(TEXT_LEN_MAX).collect()
}

#[cfg(test)]
mod tests {
    use jeton_ledger::{MemberRole, NodeId};
    use serde_json::json;

    use super::*;

    fn members(count: u64) -> MemberList {
        let member = |number| MemberStatus {
            node_id: NodeId(number),
            address: format!("node{number}:7443"),
            role: MemberRole::Voter,
            is_leader: false,
            lag: None,
            last_contact: None,
            clock_offset: None,
            version: None,
        };
        let members = (1..=count).map(member).collect();
        MemberList { members, is_by_leader: true, is_half_changed: false }
    }

    fn digests(keys: &[&str], tls_key: &str, has_server: bool) -> NodeDigests {
        let files = json!({ "profiles.tls_crypt": { "path": "/etc/tc.key", "sha256": tls_key } });
        let digests = json!({ "keys": keys, "files": files, "has_server": has_server });
        serde_json::from_value(digests).unwrap()
    }

    fn lines(nodes: Vec<Result<NodeDigests, NodeCallError>>, count: u64) -> Vec<String> {
        let known = (1..).map(NodeId).zip(nodes).collect();
        problems(&known, &members(count)).iter().map(Problem::to_remark).collect()
    }

    #[test]
    fn names_the_nodes_that_lack_a_new_key_although_they_are_the_majority() {
        let old = || Ok(digests(&["11111111aa"], "c", false));
        let new = Ok(digests(&["11111111aa", "22222222bb"], "c", true));
        let found = lines(vec![new, old(), old()], 3);
        assert_eq!(
            found[0],
            "error: nodes-differ: node 0000000000000002 at node2:7443 refuses the links of the key \
             22222222 in keys/trusted, which node1:7443 trusts\n\
             hint: run `jeton setup` on node2:7443"
        );
        assert!(found[1].contains("at node3:7443 refuses") && found.len() == 2, "{found:?}");
    }

    #[test]
    fn names_the_file_of_a_member_and_ignores_a_removed_node() {
        let nodes = || vec![Ok(digests(&[], "a", true)), Ok(digests(&[], "b", false))];
        let found = lines(nodes(), 2);
        let cause = "at node2:7443 has another TLS key than node1:7443: /etc/tc.key\n";
        assert!(found[0].contains(cause) && found.len() == 1, "{found:?}");
        assert_eq!(lines(nodes(), 1), [""; 0]);
    }

    #[test]
    fn warns_of_an_older_node_only() {
        let own = Ok(digests(&[], "a", false));
        let found = lines(vec![own, Err(NodeCallError::TooOld), Err(NodeCallError::NoAnswer)], 3);
        assert!(found[0].starts_with("warning: node-not-compared: ") && found.len() == 1);
    }
}
