//! The members, as the admin API lists them, and how the command line names them.

use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_api::json::cluster::{MemberInfo, Members};
use jeton_core::failure::Failure;
use jeton_ledger::{MemberRole, NodeId};

use crate::client::AdminClient;

/// The minimum length of a prefix that identifies a node, in digits.
const PREFIX_LEN_MIN: usize = 4;

/// How long to wait for learners, how long without saying so, and how often to look.
const CATCHING_UP: Duration = Duration::from_mins(1);
const QUIET_WAIT: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(250);

/// A learner has caught up if it lacks at most this many log entries. The leader waits for the rest.
const LAG_MAX: u64 = 100;

pub(crate) fn request(node: &AdminClient) -> Result<Members, Failure> {
    Ok(node.get("cluster")?)
}

/// Returns all persistent learners, once they can become voters. Reports what it waits for.
pub(crate) fn wait_for_learners(
    node: &AdminClient,
    report: impl Fn(&str),
) -> Result<Vec<NodeId>, Failure> {
    let began = Instant::now();
    let mut reported = None;
    loop {
        let list = request(node)?;
        let Some(awaited) = awaited(&list)? else {
            return Ok(learners(&list).map(|member| member.node_id).collect());
        };
        if began.elapsed() > CATCHING_UP {
            return Err(Failure::say(
                format!("nothing was changed: jeton timed out waiting for {awaited}"),
                "see `jeton cluster status`. Run `jeton setup` on a node that is not finished, and \
                 remove one that is gone",
            ));
        }
        if began.elapsed() > QUIET_WAIT && reported.as_ref() != Some(&awaited) {
            report(&format!("Waiting for {awaited}..."));
            reported = Some(awaited);
        }
        sleep(POLL);
    }
}

fn persistent(list: &Members) -> impl Iterator<Item = &MemberInfo> {
    list.members.iter().filter(|member| !member.is_ephemeral)
}

fn learners(list: &Members) -> impl Iterator<Item = &MemberInfo> {
    persistent(list).filter(|member| member.role == MemberRole::Learner)
}

/// Returns what must happen before all learners can become voters. Fails if waiting cannot help.
fn awaited(list: &Members) -> Result<Option<String>, Failure> {
    if !list.is_by_leader {
        return Ok(Some("a leader".to_owned()));
    }
    let count = persistent(list).count();
    if count.is_multiple_of(2) && learners(list).next().is_some() {
        return Err(Failure::say(
            format!("{count} voters would tolerate no more failures than {}", count - 1),
            "add one more node first, or name the nodes to promote. A learner serves links already",
        ));
    }
    Ok(learners(list).find_map(|MemberInfo { node_id, address, is_reachable, lag, .. }| {
        let step = match (is_reachable, lag) {
            (Some(true), Some(..=LAG_MAX)) => return None,
            (Some(true), _) => "catch up",
            (Some(false) | None, _) => "answer",
        };
        Some(format!("node {node_id} at {address} to {step}"))
    }))
}

/// Returns the id of the member whose id begins with `text`, or whose address is `text`.
pub(crate) fn named(members: &Members, text: &str) -> Result<NodeId, Failure> {
    let is_prefix = text.len() >= PREFIX_LEN_MIN;
    let is_match = |member: &&MemberInfo| {
        member.address == text || (is_prefix && member.node_id.to_string().starts_with(text))
    };
    let mut matches = members.members.iter().filter(is_match);
    match (matches.next(), matches.next()) {
        (Some(member), None) => Ok(member.node_id),
        (None, _) => Err(Failure::say(
            format!("no node has the id or address {text}"),
            "give an id from `jeton cluster status`, at least its first 4 digits, or an address",
        )),
        (Some(_), Some(_)) => Err(Failure::say(
            format!("several nodes have the id or address {text}"),
            "give a whole id from `jeton cluster status`",
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_for_each_learner_unless_the_voters_would_be_even() {
        let awaited_with = |learners: &[(bool, Option<u64>)]| {
            let all = [("voter", (true, Some(0)))].into_iter();
            let all = all.chain(learners.iter().map(|state| ("learner", *state)));
            // This node is neither counted nor awaited.
            let all = all.chain([("learner", (false, Some(0)))]);
            let members = all.zip(1..).map(|((role, (is_reachable, lag)), number): (_, u64)| {
                serde_json::json!({
                    "node_id": NodeId(number), "address": format!("n{number}:1"), "role": role,
                    "is_leader": false, "is_this": false, "is_reachable": is_reachable, "lag": lag,
                    "clock_offset": null, "version": null,
                    "is_ephemeral": number == learners.len() as u64 + 2,
                })
            });
            let list = serde_json::json!({
                "members": members.collect::<Vec<_>>(),
                "alarms": [], "is_by_leader": true, "is_stale": false, "last_heard": null,
            });
            awaited(&serde_json::from_value(list).unwrap())
        };
        let near = (true, Some(LAG_MAX));
        assert_eq!(awaited_with(&[]).unwrap(), None);
        assert_eq!(awaited_with(&[near, near]).unwrap(), None);
        for (third, step) in [((true, Some(LAG_MAX + 1)), "catch up"), ((false, None), "answer")] {
            let text = awaited_with(&[near, third]).unwrap().unwrap();
            assert!(text.ends_with(&format!(" at n3:1 to {step}")), "{text}");
        }
        assert!(awaited_with(&[near]).unwrap_err().reason().starts_with("2 voters"));
    }

    #[test]
    fn finds_a_node_by_a_unique_prefix_or_its_address() {
        let member = |node_id: &str, address: &str| {
            serde_json::json!({
                "node_id": node_id, "address": address, "role": "voter", "is_leader": false,
                "is_this": false, "is_reachable": true, "lag": null, "clock_offset": null,
                "version": null,
            })
        };
        let members = serde_json::json!({
            "members": [member("3f2a000000000001", "a:1"), member("3f2a100000000002", "b:1")],
            "alarms": [], "is_by_leader": true, "is_stale": false, "last_heard": null,
        });
        let members: Members = serde_json::from_value(members).unwrap();
        for name in ["3f2a0", "3f2a000000000001", "a:1"] {
            assert_eq!(named(&members, name).unwrap().to_string(), "3f2a000000000001");
        }
        for (name, why) in [("3f2a", "several nodes"), ("3f2", "no node"), ("c:1", "no node")] {
            let failure = named(&members, name).unwrap_err().to_string();
            assert!(failure.contains(why), "{failure}");
        }
    }
}
