//! What each node finds on its own machine, and what follows from all of them. Pure.
//!
//! Only the node on a VPN server's machine reads that server's files, its PKI and its tunnels. A name
//! is judged last, because a user whom one node does not know may be in the PKI of another.

use std::collections::BTreeSet;

use jeton_api::json::verdict::AccessVerdict;
use jeton_api::json::ways_in::WayIn;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::UserName;
use jeton_net::peers::calls::NodeCallError;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cases::Case;
use super::command_lines::CommandLines;
use super::doubt::{Doubt, DoubtSource, at_node};
use super::verdict::{JudgedUser, VerdictSubject, decide};

/// What one node finds about a subject, as it is sent to another node.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct NodeVerdict {
    subject: VerdictSubject,
    /// The verdict without the question whether the name is right.
    verdict: AccessVerdict,
    devices_revoked: usize,
    connections_closed: usize,
    /// The doubts of `verdict` with their data.
    doubts: Vec<SentDoubt>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    older_profiles: BTreeSet<String>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
struct SentDoubt {
    /// The [`Doubt`] as JSON. It is only compared, so the sender may know other doubts.
    data: Value,
    #[serde(deserialize_with = "plain")]
    text: String,
    source: DoubtSource,
}

impl SentDoubt {
    fn new(doubt: &Doubt, commands: &CommandLines) -> Self {
        let data = serde_json::to_value(doubt).unwrap_or_default();
        Self { data, text: doubt.text(commands), source: doubt.source() }
    }
}

impl NodeVerdict {
    pub(crate) fn new(Case { subject, reasons, .. }: Case, commands: &CommandLines) -> Self {
        let verdict = match subject.user() {
            Some(user) => {
                let known = VerdictSubject::User(JudgedUser::new(user.name.clone()));
                decide(&known, &reasons, commands)
            }
            None => decide(&subject, &reasons, commands),
        };
        let doubts = reasons.all_doubts();
        Self {
            subject,
            verdict,
            devices_revoked: reasons.devices_revoked,
            connections_closed: reasons.connections_closed,
            doubts: doubts.iter().map(|doubt| SentDoubt::new(doubt, commands)).collect(),
            older_profiles: reasons.older_profiles(),
        }
    }
}

impl Case {
    /// Adds the verdicts of the `others`. Each comes with the address of its node, as do the
    /// `failures` of the nodes that gave none.
    pub(crate) fn add_nodes(
        &mut self,
        others: &[(&str, &NodeVerdict)],
        failures: &[(&str, NodeCallError)],
        commands: &CommandLines,
    ) {
        if !others.is_empty() {
            let own = NodeVerdict::new(self.clone(), commands);
            for (node, other) in others {
                self.add_node(node, other, &own);
            }
        }

        for (node, error) in failures {
            let (node, is_too_old) = ((*node).to_owned(), *error == NodeCallError::TooOld);
            self.reasons.doubts.push(Doubt::NodeUnasked { node, is_too_old });
            self.reasons.pki_certificate.take_if(|is_valid| !*is_valid);
        }
    }

    /// Adds what `other` finds and `own` does not. What follows from the ledger is the same at both.
    fn add_node(&mut self, node: &str, other: &NodeVerdict, own: &NodeVerdict) {
        let (reasons, theirs) = (&mut self.reasons, &other.verdict);
        for way in theirs.open_ways.iter().filter(|way| !own.verdict.open_ways.contains(way)) {
            reasons.open_ways.push(WayIn { remedy: at_node(node, &way.remedy), ..way.clone() });
        }

        for doubt in &other.doubts {
            if !own.doubts.iter().any(|known| known.data == doubt.data) {
                let SentDoubt { text, source, .. } = doubt.clone();
                reasons.doubts.push(Doubt::AtNode { node: node.to_owned(), text, source });
            }
        }
        if theirs.tunnels_left != own.verdict.tunnels_left {
            reasons
                .tunnels_elsewhere
                .extend(theirs.tunnels_left.iter().map(|it| at_node(node, it)));
        }

        reasons.older_profiles_elsewhere.extend(other.older_profiles.iter().cloned());
        reasons.pki_certificate = reasons.pki_certificate.max(theirs.pki_certificate);
        reasons.devices_revoked = reasons.devices_revoked.max(other.devices_revoked);
        reasons.connections_closed =
            reasons.connections_closed.saturating_add(other.connections_closed);
        if let (VerdictSubject::User(user), Some(there)) = (&mut self.subject, other.subject.user())
        {
            user.is_known |= there.is_known;
            add_missing(&mut user.related, &there.related);
            add_missing(&mut user.older_certificates, &there.older_certificates);
            add_missing(&mut user.near, &there.near);
            add_missing(&mut user.other_owners, &there.other_owners);
            user.mistyped = user.mistyped.take().or_else(|| there.mistyped.clone());
        }
    }
}

fn add_missing(names: &mut Vec<UserName>, more: &[UserName]) {
    for name in more {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
}
