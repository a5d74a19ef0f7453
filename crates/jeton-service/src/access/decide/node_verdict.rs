//! What each node finds on its own machine, and the one verdict that follows from all. Pure.
//!
//! Only the node beside a VPN server reads that server's files, its PKI and its tunnels. A name is
//! judged last, because a user whom one node does not know may be in the PKI of another.

use jeton_core::token::UserName;
use serde::{Deserialize, Serialize};

use super::verdict::{JudgedUser, VerdictFacts, VerdictSubject, decide};
use crate::api::verdict::AccessVerdict;
use crate::api::ways_in::WayIn;
use crate::peers::calls::NodeCallError;

/// What one node finds about a subject.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct NodeVerdict {
    subject: VerdictSubject,
    /// The verdict without the question whether the name is right.
    pub(crate) verdict: AccessVerdict,
    devices_revoked: usize,
    connections_closed: usize,
}

impl NodeVerdict {
    pub(crate) fn new(subject: VerdictSubject, facts: VerdictFacts<'_>) -> Self {
        let (devices_revoked, connections_closed) =
            (facts.devices_revoked, facts.connections_closed);
        let verdict = if let VerdictSubject::User(user) = &subject {
            decide(&VerdictSubject::User(JudgedUser::new(user.name.clone())), facts)
        } else {
            decide(&subject, facts)
        };
        Self { subject, verdict, devices_revoked, connections_closed }
    }

    /// Returns what the node knows of the name, if the subject is a user.
    pub(crate) const fn user(&self) -> Option<&JudgedUser> {
        if let VerdictSubject::User(user) = &self.subject { Some(user) } else { None }
    }

    /// Returns the verdict that follows from this node's and from those of the `others`. Each comes
    /// with the address of its node, as do the `failures` of the nodes that gave none.
    pub(crate) fn combine(
        self,
        others: &[(&str, &Self)],
        failures: &[(&str, NodeCallError)],
    ) -> AccessVerdict {
        let Self { mut subject, verdict: own, devices_revoked, connections_closed } = self;
        let mut tunnels = Vec::from_iter(own.tunnels_left.clone());
        let mut facts = VerdictFacts {
            open_ways: own.open_ways.clone(),
            doubts: own.doubts.clone(),
            pki_certificate: own.pki_certificate,
            devices_revoked,
            connections_closed,
            ..VerdictFacts::default()
        };

        for (node, other) in others {
            // What follows from the ledger is the same at each node.
            let theirs = &other.verdict;
            let ways = theirs.open_ways.iter().filter(|way| !own.open_ways.contains(way));
            let ways = ways.map(|way| WayIn { remedy: at_node(node, &way.remedy), ..way.clone() });
            facts.open_ways.extend(ways);
            let doubts = theirs.doubts.iter().filter(|doubt| !own.doubts.contains(doubt));
            facts.doubts.extend(doubts.map(|doubt| at_node(node, doubt)));
            let left = theirs.tunnels_left.as_ref().filter(|left| !tunnels.contains(left));
            tunnels.extend(left.map(|left| at_node(node, left)));

            facts.pki_certificate = facts.pki_certificate.max(theirs.pki_certificate);
            facts.devices_revoked = facts.devices_revoked.max(other.devices_revoked);
            facts.connections_closed =
                facts.connections_closed.saturating_add(other.connections_closed);
            if let (VerdictSubject::User(user), Some(known)) = (&mut subject, other.user()) {
                user.is_known |= known.is_known;
                add_missing(&mut user.related, &known.related);
                add_missing(&mut user.near, &known.near);
            }
        }

        facts.doubts.extend(failures.iter().map(|(node, error)| unasked_doubt(node, *error)));
        if !failures.is_empty() {
            facts.pki_certificate = facts.pki_certificate.filter(|is_valid| *is_valid);
            // The PKI of such a node may have the name.
            if let VerdictSubject::User(user) = &mut subject
                && !user.is_known
                && user.related.is_empty()
            {
                user.is_known = true;
                let doubt = format!("no node that has answered knows the name {}", user.name);
                facts.doubts.push(user.with_near_names(doubt));
            }
        }
        let tunnels_left = (!tunnels.is_empty()).then(|| tunnels.join(". "));
        AccessVerdict { tunnels_left, ..decide(&subject, facts) }
    }
}

/// Returns `text`, which is about the machine of the node with this `address`.
pub(crate) fn at_node(address: &str, text: &str) -> String {
    format!("at the node {address}: {text}")
}

fn add_missing(names: &mut Vec<UserName>, more: &[UserName]) {
    for name in more {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
}

fn unasked_doubt(address: &str, error: NodeCallError) -> String {
    let remedy = match error {
        NodeCallError::TooOld => "repeat this command on that node",
        NodeCallError::NoAnswer => "repeat this command when that node is back",
    };
    format!(
        "the node {address} {error}, so a VPN server there may still accept a certificate of the \
         installer; {remedy}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::decide::verdict::TunnelCheck;
    use crate::api::connections::SocketState;
    use crate::api::ways_in::{Verdict, WayInKind};

    const NODE: &str = "vpn:7443";

    fn mira(is_known: bool) -> JudgedUser {
        JudgedUser { is_known, ..JudgedUser::new(UserName::new("mira").unwrap()) }
    }

    /// Returns the verdict as another node receives it.
    fn found(user: JudgedUser, facts: VerdictFacts<'_>) -> NodeVerdict {
        let sent = serde_json::to_vec(&NodeVerdict::new(VerdictSubject::User(user), facts));
        serde_json::from_slice(&sent.unwrap()).unwrap()
    }

    fn stranger() -> NodeVerdict {
        found(mira(false), VerdictFacts::default())
    }

    fn with_way() -> VerdictFacts<'static> {
        let open_ways = vec![WayIn::new(WayInKind::PkiCertificate, "valid", "revoke it")];
        VerdictFacts { open_ways, pki_certificate: Some(true), ..VerdictFacts::default() }
    }

    #[test]
    fn a_node_without_a_server_has_the_verdict_of_the_node_beside_it() {
        let none = VerdictFacts::default;
        let socket = Some(SocketState::Answered);
        let tunnel = TunnelCheck { server: "vpn".into(), socket, left: vec!["up".into()] };
        let namesake = JudgedUser { related: vec![UserName::new("Mira").unwrap()], ..mira(false) };
        let counted = VerdictFacts { devices_revoked: 2, connections_closed: 1, ..none() };
        for (user, facts, expected) in [
            (mira(true), counted, Verdict::Out),
            (mira(true), with_way(), Verdict::Open),
            (mira(true), VerdictFacts { doubts: vec!["?".into()], ..none() }, Verdict::Unchecked),
            (mira(true), VerdictFacts { tunnels: vec![tunnel], ..none() }, Verdict::Unchecked),
            (mira(false), none(), Verdict::Unchecked),
            (namesake, none(), Verdict::Open),
        ] {
            let direct = decide(&VerdictSubject::User(user.clone()), facts.clone());
            let beside = found(user, facts);
            assert_eq!(beside.clone().combine(&[], &[]), direct);

            let far = stranger().combine(&[(NODE, &beside)], &[]);
            assert_eq!((far.verdict, &far.summary), (expected, &direct.summary));
            assert_eq!(far.pki_certificate, direct.pki_certificate);
            assert_eq!(far.doubts.len(), direct.doubts.len());
            assert_eq!(far.tunnels_left.is_some(), direct.tunnels_left.is_some());
        }
    }

    #[test]
    fn a_remedy_names_its_node_and_a_shared_way_counts_once() {
        let beside = found(mira(true), with_way());
        let far = stranger().combine(&[(NODE, &beside)], &[]);
        assert_eq!(far.open_ways[0].remedy, "at the node vpn:7443: revoke it");
        assert_eq!(beside.clone().combine(&[(NODE, &beside)], &[]).open_ways.len(), 1);
    }

    #[test]
    fn no_user_is_out_or_unknown_while_a_node_cannot_be_asked() {
        for error in [NodeCallError::TooOld, NodeCallError::NoAnswer] {
            for is_known in [true, false] {
                let facts =
                    VerdictFacts { pki_certificate: Some(false), ..VerdictFacts::default() };
                let judged = found(mira(is_known), facts).combine(&[], &[(NODE, error)]);
                assert_eq!((judged.verdict, judged.pki_certificate), (Verdict::Unchecked, None));
                assert_eq!(judged.summary, "mira is blocked, but jeton could not check everything");
                assert_eq!(judged.doubts.len(), if is_known { 1 } else { 2 });
                assert!(judged.doubts[0].starts_with(&format!("the node {NODE} {error},")));
            }
        }
    }
}
