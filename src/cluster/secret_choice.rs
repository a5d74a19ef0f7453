//! Decides whether `jeton setup --join` takes the cluster's shared secret. Pure.

use jeton_core::failure::Failure;
use jeton_net::peers::node_files::{InvitationSecrets, InvitationTerms, SecretSettings};
use jeton_service::listeners::cluster::NodeAddress;
use serde_json::json;

use super::join::applicant::bad_answer;
use super::join::contents::NodeContents;
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, PlanStep, TaskKind};
use crate::host::settings_file::SettingChange;

/// Where an invited node keeps the shared secret.
pub(super) const SECRET_FILE: &str = "cluster.secret";

/// What a join does about the shared secret.
pub(super) enum SecretChoice {
    /// The cluster has no secret, or this node has one already.
    NotNeeded,
    /// The node stores the secret, and these `cluster.peers`.
    Take(Vec<String>),
    /// The administrator can copy the secret from the inviting node, which has these settings.
    Leave(SecretSettings),
}

impl SecretChoice {
    /// Takes the secret only if the run `is_interactive`. A node with the secret joins again after
    /// `jeton cluster remove`, which scripts do not expect.
    pub(super) fn new(
        terms: &InvitationTerms,
        inviter: &NodeAddress,
        is_interactive: bool,
    ) -> Self {
        let Some(mut theirs) = terms.secret_settings.clone() else { return Self::NotNeeded };
        if theirs.peers.is_empty() {
            theirs.peers.push(inviter.to_string());
        }
        if is_interactive && terms.has_shared_secret {
            Self::Take(theirs.peers)
        } else {
            Self::Leave(theirs)
        }
    }

    pub(super) const fn is_taken(&self) -> bool {
        matches!(self, Self::Take(_))
    }

    pub(super) fn settings(&self) -> Vec<SettingChange> {
        let Self::Take(peers) = self else { return Vec::new() };
        vec![
            ("cluster.secret_file".to_owned(), Some(SECRET_FILE.into())),
            ("cluster.peers".to_owned(), Some(json!(peers))),
        ]
    }

    pub(super) fn step(&self, layout: &Layout) -> Option<PlanStep> {
        let Self::Take(peers) = self else { return None };
        let text = format!(
            "keep the shared secret in {}, to admit download nodes,\n  and to join again through {} \
             if this node is wiped or removed",
            layout.path(SECRET_FILE).display(),
            peers.join(", ")
        );
        Some(PlanStep::new(ChangeKind::StoreSharedSecret, text))
    }

    pub(super) fn add_to(
        &self,
        contents: &mut NodeContents,
        sent: &InvitationSecrets,
    ) -> Result<(), Failure> {
        if self.is_taken() {
            contents.add(SECRET_FILE, sent.shared_secret.as_ref().ok_or_else(bad_answer)?);
        }
        Ok(())
    }

    /// Says what to copy if the node does not take the secret.
    pub(super) fn task(&self, layout: &Layout) -> Option<PlanStep> {
        let Self::Leave(SecretSettings { path, peers }) = self else { return None };
        let text = format!(
            "This node did not take the shared secret, so it cannot admit download nodes or rejoin by \
             itself. For that, copy {path} from the inviting node to {} (mode 600), add these lines to \
             [cluster] in jeton.toml, and restart jeton:\n  secret_file = \"{SECRET_FILE}\"\n  peers = {}",
            layout.path(SECRET_FILE).display(),
            json!(peers)
        );
        Some(PlanStep::new(TaskKind::CopySharedSecret, text).due(Due::Later))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_an_enclosed_secret_only_on_a_terminal_and_otherwise_says_what_to_copy() {
        let (layout, inviter) = (Layout::in_one("/n".as_ref()), "inviter:1".parse().unwrap());
        let sent = InvitationSecrets {
            shared_secret: Some("S".to_owned().into()),
            ..InvitationSecrets::default()
        };
        for (peers, is_enclosed, is_interactive, taken_peers, has_advice) in [
            (None, false, true, None, false),
            (Some(json!(["a:1", "b:1"])), true, true, Some(json!(["a:1", "b:1"])), false),
            (Some(json!([])), true, true, Some(json!(["inviter:1"])), false),
            (Some(json!([])), true, false, None, true),
            (Some(json!([])), false, true, None, true),
        ] {
            let settings = peers.map(|peers| json!({ "path": "/theirs", "peers": peers }));
            let terms = json!({ "secret_settings": settings, "has_shared_secret": is_enclosed });
            let choice = SecretChoice::new(
                &serde_json::from_value(terms).unwrap(),
                &inviter,
                is_interactive,
            );
            let mut contents = NodeContents::default();
            choice.add_to(&mut contents, &sent).unwrap();
            let is_taken = taken_peers.is_some();
            assert_eq!(contents.files.contains_key(SECRET_FILE), is_taken);
            assert_eq!(choice.step(&layout).is_some(), is_taken);
            assert_eq!(choice.settings().pop().and_then(|(_, peers)| peers), taken_peers);
            assert_eq!(
                choice.task(&layout).is_some_and(|task| task.text().contains("/theirs")),
                has_advice
            );
        }
    }
}
