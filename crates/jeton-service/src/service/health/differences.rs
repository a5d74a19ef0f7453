//! The problems of nodes whose keys, files or settings differ from those of the rest. Pure.

use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{MemberList, MemberStatus};
use jeton_net::peers::calls::NodeCallError;
use jeton_net::peers::node_files::{Difference, KnownDigests, NodeDigests, TEMPLATE};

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
            Some(Ok(digests)) if digests.is_ephemeral => {}
            Some(Ok(digests)) => nodes.push((member, digests)),
            Some(Err(error @ NodeCallError::TooOld)) => {
                let cause = format!("{} {error}, so its files are not compared", name(member));
                let problem = Problem::warning(cause).named(ProblemName::NodeNotCompared);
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
    problems.extend(certificate_problems(&nodes, (reference, wanted)));
    problems
}

/// Names each node that has not taken the best HTTPS certificate by itself. Another public URL
/// explains another certificate.
fn certificate_problems(
    nodes: &[(&MemberStatus, &NodeDigests)],
    (reference, wanted): (&MemberStatus, &NodeDigests),
) -> Vec<Problem> {
    let all = nodes.iter().map(|(member, digests)| (member.node_id, *digests));
    let best = NodeDigests::best_certificate(all, (reference.node_id, wanted));
    let holder = best.and_then(|(id, _)| nodes.iter().find(|(member, _)| member.node_id == id));
    let Some(((_, best), (holder, _))) = best.zip(holder) else { return Vec::new() };

    let mut problems = Vec::new();
    for (member, digests) in nodes.iter().filter(|(_, one)| one.has_public_url_of(wanted)) {
        if let Some(own) = digests.certificate.as_ref().filter(|own| own.should_yield_to(best)) {
            let cause = format!(
                "{} has a different HTTPS certificate from {}, valid until {}",
                name(member),
                holder.address,
                UnixSeconds::new(own.not_after)
            );
            problems.push(
                Problem::warning(cause)
                    .named(ProblemName::NodesDiffer)
                    .with_remedy(run_setup(member)),
            );
        }
    }
    problems
}

fn run_setup(member: &MemberStatus) -> String {
    format!("run `jeton setup` on {}", member.address)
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
    let mut remedy = run_setup(member);
    let (level, cause) = match difference {
        Difference::MissingKeys(keys) => (
            Level::Fault,
            format!("{node} refuses the links of {}, which {other} trusts", key_ids(keys)),
        ),
        Difference::ExtraKeys(keys) => {
            remedy += &format!(". For a new key of yours: `jeton setup --trust-key ID` on {other}");
            (Level::Fault, format!("{node} trusts {}, whose links {other} refuses", key_ids(keys)))
        }
        Difference::File { own: Some(file), .. } | Difference::File { wanted: Some(file), .. }
            if !file.is_in_profiles() =>
        {
            (Level::Warning, format!("{node} has a different {} from {other}", file.title))
        }
        Difference::File { own, wanted } => {
            let title = own.or(*wanted).map_or("file", |file| file.title);
            let path = own.and_then(|file| digests.files.get(file.setting));
            let path = path.map_or_else(|| "none".to_owned(), |file| shortened(&file.path));
            // Two templates may both work, with another `remote` for example.
            let level = if title == TEMPLATE.title { Level::Warning } else { Level::Fault };
            (level, format!("{node} has a different {title} from {other}: {path}"))
        }
        Difference::Settings(names) => {
            let names = shortened(&names.join(", "));
            (
                Level::Warning,
                format!("{node} has different settings from {other}: {names} in jeton.toml"),
            )
        }
        Difference::Source => {
            remedy = "give both the same [profiles], and reload them".to_owned();
            (Level::Warning, format!("{node} has a different `profiles.source` from {other}"))
        }
    };
    Problem::new(level, cause).named(ProblemName::NodesDiffer).with_remedy(remedy)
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
    use std::collections::BTreeMap;

    use jeton_ledger::{MemberRole, NodeId};
    use serde_json::{Value, json};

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
            traits: jeton_ledger::MemberTraits::UNKNOWN,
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
    fn an_ephemeral_node_is_not_compared() {
        for is_ephemeral in [false, true] {
            let other = NodeDigests { is_ephemeral, ..digests(&["b"], "y", false) };
            let found = lines(vec![Ok(digests(&["a"], "x", true)), Ok(other)], 2);
            assert_eq!(found.is_empty(), is_ephemeral, "{found:?}");
        }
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
        let cause = "at node2:7443 has a different TLS key from node1:7443: /etc/tc.key\n";
        assert!(found[0].contains(cause) && found.len() == 1, "{found:?}");
        assert_eq!(lines(nodes(), 1), [""; 0]);
    }

    /// Returns a node that has `changes` in place of the usual fields.
    fn node(changes: &Value) -> Result<NodeDigests, NodeCallError> {
        let mut node = json!({
            "keys": ["11111111aa"],
            "files": { "profiles.template": file("t"), "profiles.ca_cert": file("c") },
            "settings": {
                "profiles.source": "issue", "public_url": "https://a", "share.name": null,
                "share.logo": null,
            },
            "certificate": certificate(10),
        });
        for (name, value) in changes.as_object().unwrap() {
            match value.as_object() {
                Some(more) => node[name].as_object_mut().unwrap().extend(more.clone()),
                None => node[name] = value.clone(),
            }
        }
        Ok(serde_json::from_value(node).unwrap())
    }

    fn file(sha256: &str) -> Value {
        json!({ "path": format!("/etc/{sha256}"), "sha256": sha256 })
    }

    fn certificate(issued_at: u64) -> Value {
        json!({
            "sha256": issued_at.to_string(), "not_before": issued_at, "not_after": 86_400,
            "signer": "ca", "is_refused": false, "is_public": true,
        })
    }

    /// Returns the problems of two nodes: the first has the VPN server, and the second `changes`.
    fn with_second(changes: &Value) -> Vec<String> {
        lines(vec![node(&json!({ "has_server": true })), node(changes)], 2)
    }

    #[test]
    fn each_difference_has_its_level_its_cause_and_the_node_on_which_to_fix_it() {
        const SETUP: &str = "run `jeton setup` on node2:7443";
        let trust =
            format!("{SETUP}. For a new key of yours: `jeton setup --trust-key ID` on node1:7443");
        let setting = |name: &str, value: &str| json!({ "settings": { name: value } });
        for (changes, level, cause, remedy) in [
            (
                json!({ "keys": ["11111111aa", "22222222bb"] }),
                "error",
                "trusts the key 22222222 in keys/trusted, whose links node1:7443 refuses",
                trust.as_str(),
            ),
            (
                json!({ "files": { "profiles.ca_cert": file("x") } }),
                "error",
                "has a different CA certificate from node1:7443: /etc/x",
                SETUP,
            ),
            (
                json!({ "files": { "profiles.template": file("x") } }),
                "warning",
                "has a different template from node1:7443: /etc/x",
                SETUP,
            ),
            (setting("share.logo", "x"), "warning", "has a different logo from node1:7443", SETUP),
            (
                json!({ "settings": { "public_url": "https://b", "share.name": "B" }, "certificate": certificate(20) }),
                "warning",
                "has different settings from node1:7443: public_url, share.name in jeton.toml",
                SETUP,
            ),
            (
                setting("profiles.source", "directory"),
                "warning",
                "has a different `profiles.source` from node1:7443",
                "give both the same [profiles], and reload them",
            ),
            (
                json!({ "certificate": certificate(5) }),
                "warning",
                "has a different HTTPS certificate from node1:7443, valid until 1970-01-02T00:00:00Z",
                SETUP,
            ),
        ] {
            let node = "node 0000000000000002 at node2:7443";
            let expected = format!("{level}: nodes-differ: {node} {cause}\nhint: {remedy}");
            assert_eq!(with_second(&changes), [expected]);
        }
    }

    #[test]
    fn equal_nodes_and_a_node_of_the_last_release_raise_nothing() {
        assert_eq!(with_second(&json!({})), [""; 0]);
        let mut older = node(&json!({ "certificate": null })).unwrap();
        older.settings.retain(|name, _| name.starts_with("profiles."));
        for has_server in [false, true] {
            let older = Ok(NodeDigests { has_server, ..older.clone() });
            assert_eq!(lines(vec![node(&json!({})), older], 2), [""; 0]);
        }
    }

    #[test]
    fn names_the_followed_node_if_another_has_the_renewed_certificate() {
        let found = with_second(&json!({ "certificate": certificate(20) }));
        let cause = "at node1:7443 has a different HTTPS certificate from node2:7443";
        assert!(found[0].contains(cause) && found[0].ends_with("on node1:7443"), "{found:?}");
        assert_eq!(found.len(), 1);
    }

    #[test]
    fn says_none_for_a_missing_file() {
        let without = NodeDigests { files: BTreeMap::new(), ..digests(&[], "", false) };
        let found = lines(vec![Ok(digests(&[], "a", true)), Ok(without)], 2);
        assert!(found[0].starts_with("error") && found[0].contains("from node1:7443: none\n"));
    }

    #[test]
    fn limits_the_text_that_another_node_chooses() {
        let keys = |count| Vec::from_iter((0..count).map(|digit: u8| digit.to_string().repeat(64)));
        assert_eq!(key_ids(&keys(2)), "the keys 00000000, 11111111 in keys/trusted");
        assert!(key_ids(&keys(5)).ends_with(", 44444444 in keys/trusted"));
        assert!(key_ids(&keys(6)).ends_with(", 44444444 and more in keys/trusted"));

        let long = json!({ "path": "x".repeat(999), "sha256": "x" });
        let found = with_second(&json!({ "files": { "profiles.template": long } }));
        assert!(found[0].contains(&format!(": {}\n", "x".repeat(200))), "{found:?}");
    }

    #[test]
    fn warns_of_an_older_node_only() {
        let own = Ok(digests(&[], "a", false));
        let found = lines(vec![own, Err(NodeCallError::TooOld), Err(NodeCallError::NoAnswer)], 3);
        assert!(found[0].starts_with("warning: node-not-compared: ") && found.len() == 1);
    }
}
