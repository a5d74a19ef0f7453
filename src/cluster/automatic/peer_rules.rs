//! Decides from the peers' answers whether a node may join them, or create a ledger. Pure.

use jeton_core::failure::Failure;
use jeton_service::listeners::cluster::{GreetingError, PeerState};

/// What one of `cluster.peers` has answered.
pub(super) struct PeerAnswer {
    pub(super) address: String,
    pub(super) state: Result<PeerState, GreetingError>,
}

/// Why a node cannot join now. The strings are addresses of peers.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum JoinObstacle {
    TwoLedgers(String, String),
    NoLeader(String),
    NoAnswer(String, GreetingError),
    NoLedger,
}

/// Why a new ledger could be a second one. The strings are addresses of peers.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum OtherLedger {
    Running(String),
    Leaderless(String),
    Possible(String, GreetingError),
}

/// Returns the addresses at which to ask for an invitation: the persistent peers that have a leader,
/// or else the leader of the ephemeral peers.
pub(super) fn inviters(answers: &[PeerAnswer]) -> Result<Vec<String>, JoinObstacle> {
    let Some((first, first_state)) = members(answers).next() else {
        // A wrong secret explains more than a peer that has not started yet.
        let cause =
            failures(answers).min_by_key(|(_, why)| matches!(why, GreetingError::Silent(_)));
        return Err(
            cause.map_or(JoinObstacle::NoLedger, |(at, why)| JoinObstacle::NoAnswer(at, why))
        );
    };
    if let Some((other, _)) =
        members(answers).find(|(_, one)| one.ledger_id != first_state.ledger_id)
    {
        return Err(JoinObstacle::TwoLedgers(first, other));
    }

    let persistent = members(answers).filter(|(_, one)| one.leader.is_some() && !one.is_ephemeral);
    let mut inviters: Vec<_> = persistent.map(|(address, _)| address).collect();
    if inviters.is_empty() {
        let leader = members(answers).find_map(|(_, state)| state.leader.clone());
        inviters.push(leader.ok_or(JoinObstacle::NoLeader(first))?);
    }
    Ok(inviters)
}

/// Checks that a new ledger would be the only one. The administrator can vouch that the
/// `others_are_gone`, but not against a peer that has a leader.
pub(super) fn check_alone(
    answers: &[PeerAnswer],
    others_are_gone: bool,
) -> Result<(), OtherLedger> {
    if let Some((address, _)) = members(answers).find(|(_, state)| state.leader.is_some()) {
        return Err(OtherLedger::Running(address));
    }
    if others_are_gone {
        return Ok(());
    }
    if let Some((address, _)) = members(answers).find(|(_, state)| !state.is_ephemeral) {
        return Err(OtherLedger::Leaderless(address));
    }
    failures(answers).next().map_or(Ok(()), |(at, why)| Err(OtherLedger::Possible(at, why)))
}

/// Returns the peers that have a ledger.
fn members(answers: &[PeerAnswer]) -> impl Iterator<Item = (String, &PeerState)> {
    let states =
        answers.iter().filter_map(|one| Some((one.address.clone(), one.state.as_ref().ok()?)));
    states.filter(|(_, state)| state.ledger_id.is_some())
}

fn failures(answers: &[PeerAnswer]) -> impl Iterator<Item = (String, GreetingError)> {
    answers.iter().filter_map(|one| Some((one.address.clone(), one.state.clone().err()?)))
}

impl From<JoinObstacle> for Failure {
    fn from(obstacle: JoinObstacle) -> Self {
        match obstacle {
            JoinObstacle::TwoLedgers(one, other) => Self::say(
                format!("the peers {one} and {other} have different ledgers"),
                "stop the nodes of the wrong ledger now, because each ledger allows all uses of a link",
            ),
            JoinObstacle::NoLeader(peer) => Self::say(
                format!("the peer {peer} has no leader"),
                "start the missing voters; `jeton cluster status` on a member lists them",
            ),
            JoinObstacle::NoAnswer(peer, why) => {
                Self::say(format!("the peer {peer} {why}"), remedy(&why))
            }
            JoinObstacle::NoLedger => Self::say(
                "no peer has a ledger to join",
                "if this cluster is new, run `jeton init` on one persistent node",
            ),
        }
    }
}

impl From<OtherLedger> for Failure {
    fn from(other: OtherLedger) -> Self {
        const UNLESS_GONE: &str = "Use --others-are-gone only if no other node will ever serve an \
                                   older ledger, because each ledger allows all uses of a link";
        match other {
            OtherLedger::Running(peer) => Self::say(
                format!("the peer {peer} belongs to a running cluster, so no ledger was created"),
                "start the service, which joins that cluster",
            ),
            OtherLedger::Leaderless(peer) => Self::say(
                format!("the peer {peer} has a ledger, but no leader"),
                format!("start the missing voters, and `jeton serve` joins them. {UNLESS_GONE}"),
            ),
            OtherLedger::Possible(peer, why) => Self::say(
                format!("the peer {peer} may have a ledger, because it {why}"),
                format!("{}. {UNLESS_GONE}", remedy(&why)),
            ),
        }
    }
}

const fn remedy(error: &GreetingError) -> &'static str {
    match error {
        GreetingError::Silent(_) => "check `cluster.peers`, the firewall, and that the peer runs",
        GreetingError::WrongSecret => "give both nodes the same `cluster.secret_file`",
        GreetingError::NoInvitation => "wait until other nodes have finished joining",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn silent() -> GreetingError {
        GreetingError::Silent(String::new())
    }

    /// Returns an answer for each word, which is also the peer's address.
    fn answers(words: &str) -> Vec<PeerAnswer> {
        let member = |ledger, has_leader: bool, is_ephemeral| {
            let leader = has_leader.then(|| "leader".to_owned());
            Ok(PeerState { ledger_id: Some([ledger; 16]), leader, is_ephemeral })
        };
        let state = |word| match word {
            "member" => member(1, true, false),
            "leaderless" => member(1, false, false),
            "ephemeral" => member(1, true, true),
            "stranded" => member(1, false, true),
            "stranger" => member(2, false, false),
            "waiting" => Ok(PeerState::default()),
            "wrong" => Err(GreetingError::WrongSecret),
            "silent" => Err(silent()),
            other => panic!("{other}"),
        };
        let words = words.split_whitespace();
        words.map(|word| PeerAnswer { address: word.to_owned(), state: state(word) }).collect()
    }

    #[test]
    fn a_node_joins_only_if_its_peers_have_one_ledger_with_a_leader() {
        use JoinObstacle::{NoAnswer, NoLeader, NoLedger, TwoLedgers};
        for (peers, expected) in [
            ("silent waiting wrong leaderless ephemeral member", Ok("member")),
            ("leaderless ephemeral", Ok("leader")),
            ("member stranger", Err(TwoLedgers("member".into(), "stranger".into()))),
            ("silent leaderless", Err(NoLeader("leaderless".into()))),
            ("silent wrong", Err(NoAnswer("wrong".into(), GreetingError::WrongSecret))),
            ("waiting silent", Err(NoAnswer("silent".into(), silent()))),
            ("waiting waiting", Err(NoLedger)),
            ("", Err(NoLedger)),
        ] {
            assert_eq!(inviters(&answers(peers)), expected.map(|at| vec![at.into()]), "{peers}");
        }
    }

    #[test]
    fn a_new_ledger_needs_proof_or_confirmation_that_there_is_no_other() {
        for (peers, is_allowed, is_allowed_if_confirmed) in [
            ("", true, true),
            ("waiting stranded", true, true),
            ("waiting silent", false, true),
            ("wrong", false, true),
            ("leaderless", false, true),
            ("leaderless member", false, false),
            ("ephemeral", false, false),
        ] {
            let found = [false, true].map(|gone| check_alone(&answers(peers), gone).is_ok());
            assert_eq!(found, [is_allowed, is_allowed_if_confirmed], "{peers}");
        }
    }
}
