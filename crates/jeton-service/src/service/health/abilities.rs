//! The problems of a cluster in which too few nodes can sign certificates or admit other nodes.

use jeton_core::problem::{Problem, ProblemName};
use jeton_ledger::{MemberList, MemberRole};
use jeton_net::peers::calls::NodeCallError;
use jeton_net::peers::node_files::NodeAbilities;

use crate::service::Service;
use crate::service::membership::is_reachable;

const COPY_CA_KEY: &str =
    "copy the CA's key to another voter, set `profiles.ca_key` there, and reload jeton";

/// What this node knows about the abilities of a persistent member.
struct MemberAbilities<'a> {
    address: &'a str,
    is_voter: bool,
    is_silent: bool,
    /// `None` if the member has not answered yet.
    known: Option<NodeAbilities>,
}

impl Service {
    pub(super) fn ability_problems(&self, list: &MemberList) -> Vec<Problem> {
        let status = self.ledger.status();
        // A node that is cut off reaches no signer either, and `no-majority` names that cause.
        if status.staleness.is_stale() {
            return Vec::new();
        }

        let digests = self.comparisons.known.lock();
        let mut members = Vec::new();
        for member in &list.members {
            let (is_silent, known) = match digests.get(&member.node_id) {
                _ if member.node_id == status.node_id => (false, Some(self.abilities())),
                Some(Err(NodeCallError::NoAnswer)) => (true, None),
                answer => (
                    is_reachable(member, list, status.node_id) == Some(false),
                    answer.and_then(|answer| answer.as_ref().ok()?.abilities),
                ),
            };
            // Ephemeral nodes neither sign for other nodes nor admit them.
            if !member.traits.is_ephemeral {
                let is_voter = member.role == MemberRole::Voter;
                members.push(MemberAbilities {
                    address: &member.address,
                    is_voter,
                    is_silent,
                    known,
                });
            }
        }
        problems(&members, self.comparisons.sources.load().needs_signer)
    }
}

fn problems(members: &[MemberAbilities<'_>], needs_signer: bool) -> Vec<Problem> {
    let mut problems = Vec::new();
    if needs_signer {
        problems.extend(no_signer(members).or_else(|| single_signer(members)));
    }
    problems.extend(single_admitter(members));
    problems
}

fn no_signer(members: &[MemberAbilities<'_>]) -> Option<Problem> {
    let (silent, reachable): (Vec<_>, Vec<_>) = members.iter().partition(|one| one.is_silent);
    if reachable.is_empty() || reachable.iter().any(|one| one.known.is_none_or(|it| it.can_sign)) {
        return None;
    }
    let remedy = if silent.is_empty() {
        "put the CA's key on a voter, set `profiles.ca_key` there, and reload jeton".to_owned()
    } else {
        format!("start the node that has the key; or {COPY_CA_KEY}")
    };
    let cause =
        "downloads fail, because no reachable node can sign certificates: none has the CA's key";
    Some(Problem::warning(cause).named(ProblemName::NoSigner).with_remedy(remedy))
}

fn single_signer(members: &[MemberAbilities<'_>]) -> Option<Problem> {
    let only = only_member(members, |abilities| abilities.can_sign)?;
    let cause = format!("only {only} can sign certificates, so downloads fail while it is down");
    Some(Problem::warning(cause).named(ProblemName::SingleSigner).with_remedy(COPY_CA_KEY))
}

fn single_admitter(members: &[MemberAbilities<'_>]) -> Option<Problem> {
    let only = only_member(members, |abilities| abilities.can_admit)?;
    let cause = format!(
        "only {only} has the shared secret, so no node can admit download nodes while it is down"
    );
    let remedy = "copy the secret to the other voters, set `cluster.secret_file` and \
                  `cluster.peers` there, and restart them one at a time";
    Some(Problem::warning(cause).named(ProblemName::SingleAdmitter).with_remedy(remedy))
}

/// Returns the address of the only member that `is_able`. Returns `None` if there is a single voter,
/// on which everything depends anyway, or if the abilities of a voter are unknown.
fn only_member<'a>(
    members: &[MemberAbilities<'a>],
    is_able: fn(NodeAbilities) -> bool,
) -> Option<&'a str> {
    let voters: Vec<_> = members.iter().filter(|one| one.is_voter).collect();
    if voters.len() < 2 || voters.iter().any(|one| one.known.is_none()) {
        return None;
    }
    let mut able = members.iter().filter(|one| one.known.is_some_and(is_able));
    let first = able.next()?;
    able.next().is_none().then_some(first.address)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses a voter (`v`) or learner (`l`) that signs (`s`), admits (`a`), is silent (`-`), or has
    /// not said what it can do (`?`).
    fn member(word: &str) -> MemberAbilities<'_> {
        let abilities =
            NodeAbilities { can_sign: word.contains('s'), can_admit: word.contains('a') };
        MemberAbilities {
            address: word,
            is_voter: word.starts_with('v'),
            is_silent: word.contains('-'),
            known: (!word.contains('?')).then_some(abilities),
        }
    }

    #[test]
    fn warns_if_no_node_or_only_one_is_known_to_sign_or_admit() {
        for (words, needs_signer, expected) in [
            ("", true, ""),
            ("vsa", true, ""),
            ("vsa l l", true, ""),
            ("v", true, "no-signer"),
            ("v v v", false, ""),
            ("vs v v", true, "single-signer"),
            ("vs v", true, "single-signer"),
            ("v v v ls", true, "single-signer"),
            ("vs v v ls", true, ""),
            ("va v v", false, "single-admitter"),
            ("vsa v v l-?", true, "single-signer single-admitter"),
            ("vsa vsa v", true, ""),
            ("vs- vs v", true, ""),
            ("vs- v v", true, "no-signer"),
            ("v-? v v", true, "no-signer"),
            ("v? v v", true, ""),
            ("vsa v? v", true, ""),
        ] {
            let members: Vec<_> = words.split_whitespace().map(member).collect();
            let found = problems(&members, needs_signer);
            assert!(!found.iter().any(Problem::is_fault));
            let names: Vec<_> = found.iter().filter_map(|it| Some(it.name?.as_str())).collect();
            assert_eq!(names.join(" "), expected, "{words}");
        }
    }

    #[test]
    fn names_the_only_node_and_advises_a_start_only_if_a_node_is_silent() {
        let found = problems(&["v", "vs", "va"].map(member), true);
        assert!(found[0].cause.starts_with("only vs ") && found[1].cause.starts_with("only va "));
        for (other, verb) in [("v-", "start"), ("v", "put")] {
            let problem = no_signer(&["v", other].map(member)).unwrap();
            assert!(problem.remedy.unwrap().starts_with(verb));
        }
    }
}
