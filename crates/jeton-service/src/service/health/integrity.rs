//! The problems of a ledger that is not whole. Pure.

use jeton_api::json::ways_in::{REVOKE_UNLISTED, unlisted_certificates};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{Integrity, Loss, Unready};

/// What a node can do after a rollback.
#[derive(Clone, Copy, Default)]
pub(super) struct NodeAfterRollback {
    /// Such a node cannot know whether other voters have joined during the lost time.
    pub(super) has_cluster_listener: bool,
    /// `false` once another node has refused this one, for example.
    pub(super) can_revoke: bool,
}

/// Returns the problems of a ledger with this `integrity`.
pub(super) fn problems(
    integrity: Integrity,
    node: NodeAfterRollback,
    now: UnixSeconds,
) -> Vec<Problem> {
    match integrity {
        Integrity::Whole => Vec::new(),
        Integrity::LostEntries(loss) => {
            set_back(loss).into_iter().chain(unlisted_devices(loss, now)).collect()
        }
        Integrity::RolledBack { .. } => vec![rolled_back(node)],
    }
}

fn rolled_back(node: NodeAfterRollback) -> Problem {
    let repair = if node.has_cluster_listener {
        "if no other voter has joined since that copy, stop all other nodes, run `jeton ledger \
         restore --others-are-gone`, and let them join again. Then send new links"
    } else {
        "run `jeton ledger restore`, and then send new links"
    };
    let revoking = if node.can_revoke {
        "blocks and revocations work for the devices that jeton lists"
    } else {
        "this node cannot block or revoke either"
    };
    Problem::fault(Unready::RolledBack.to_string())
        .named(ProblemName::LedgerRolledBack)
        .with_remedy(format!("{repair}. Until then, {revoking}"))
}

/// Returns the error for revocations that a VPN server had and the ledger was missing.
fn set_back(loss: Loss) -> Option<Problem> {
    let cause = format!(
        "the ledger was rolled back to an older copy: it has recovered {} from VPN servers, the last \
         at {}. Links that were used or revoked since that copy may work again, and newer devices \
         are not listed",
        counted(loss.adopted, "revocation"),
        loss.adopted_at?
    );
    let remedy = "revoke those links again, then run `jeton ledger acknowledge-loss`";
    Some(Problem::fault(cause).named(ProblemName::LedgerSetBack).with_remedy(remedy))
}

/// Returns the warning for certificates that a restore may have lost, until they have expired.
fn unlisted_devices(loss: Loss, now: UnixSeconds) -> Option<Problem> {
    let gap = loss.gap.filter(|gap| now < gap.expires_at)?;
    let cause = format!("{}, so a block may miss them", unlisted_certificates(gap));
    Some(Problem::warning(cause).named(ProblemName::DevicesUnlisted).with_remedy(REVOKE_UNLISTED))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(9);

    #[test]
    fn a_ledger_is_set_back_once_it_has_adopted_a_revocation() {
        assert_eq!(
            problems(Integrity::LostEntries(Loss::default()), NodeAfterRollback::default(), NOW),
            []
        );
        let loss = Loss { adopted: 2, adopted_at: Some(NOW), ..Loss::default() };
        let [problem] =
            &problems(Integrity::LostEntries(loss), NodeAfterRollback::default(), NOW)[..]
        else {
            panic!()
        };
        assert!(problem.is_fault() && problem.cause.contains("recovered 2 revocations"));
    }

    #[test]
    fn the_repair_of_a_rollback_is_the_command_that_works_on_this_node() {
        for (has_cluster_listener, command) in
            [(false, "`jeton ledger restore`"), (true, "`jeton ledger restore --others-are-gone`")]
        {
            let integrity = Integrity::RolledBack { complete_until: NOW };
            let node = NodeAfterRollback { has_cluster_listener, can_revoke: true };
            let [problem] = &problems(integrity, node, NOW)[..] else { panic!() };
            assert!(problem.is_named(ProblemName::LedgerRolledBack));
            assert!(problem.remedy.as_ref().unwrap().contains(command), "{problem:?}");
        }
    }

    #[test]
    fn promises_blocks_only_if_the_node_can_record_them() {
        for can_revoke in [true, false] {
            let remedy =
                rolled_back(NodeAfterRollback { has_cluster_listener: true, can_revoke }).remedy;
            assert_eq!(remedy.unwrap().contains("blocks and revocations work"), can_revoke);
        }
    }
}
