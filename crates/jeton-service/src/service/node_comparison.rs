//! Compares this node's keys, files and settings with those of the other nodes, takes a renewed HTTPS
//! certificate from them, and fetches their files for `jeton setup`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_core::keyring::Keyring;
use jeton_core::text::plain_text::error_chain;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use jeton_net::peers::calls::NodeTopic;
use jeton_net::peers::node_files::{
    CertificateDigest, CertificateSigner, Difference, FileSources, LINKS_CERTIFICATE, LINKS_KEY,
    MemberFiles, NodeAbilities, NodeComparison, NodeDigests, OfferedCertificate, ReferenceNode,
};
use jeton_net::tls::{CertificateFault, ReloadingCertificate};
use jeton_net::trusted_roots::system_roots;
use jeton_redeem::ca::self_signed;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::{ServedCertificate, Service};

/// The pause between two comparisons.
const COMPARED_EVERY: Duration = Duration::from_secs(10);

/// How long to wait for the digests or the files of a node.
pub(super) const ANSWERED_WITHIN: Duration = Duration::from_secs(5);

impl Service {
    /// Repeats the comparison in the background. Never returns. A node that `is_ephemeral` takes its
    /// HTTPS certificate from most voters instead of from any node that has renewed it.
    pub(crate) async fn keep_comparing_nodes(&self, is_ephemeral: bool) {
        let mut refusals = BTreeMap::new();
        loop {
            self.compare_nodes().await;
            if !is_ephemeral && self.take_renewed_certificate(&mut refusals).await {
                // The other nodes would report a difference until the next round.
                self.compare_nodes().await;
            }
            let _ = timeout(COMPARED_EVERY, self.comparisons.is_due.notified()).await;
        }
    }

    /// Sends this node's digests to all members at the start and after each reload, so that they learn
    /// of a new key before its first link arrives. Never returns.
    pub(crate) async fn keep_announcing_files(&self) {
        loop {
            if let Some(own) = self.own_digests().await {
                for node in self.other_nodes().into_iter().chain(self.nodes.ephemeral_members()) {
                    let (nodes, own) = (Arc::clone(&self.nodes), own.clone());
                    // A silent node must not delay the next announcement.
                    tokio::spawn(async move {
                        nodes
                            .ask::<NodeDigests>(&node, NodeTopic::Digests, &own, ANSWERED_WITHIN)
                            .await
                    });
                }
            }
            self.comparisons.reloaded.notified().await;
            // `jeton mint` may follow the reload at once, and must learn which nodes lack a new key.
            self.comparisons.is_due.notify_one();
        }
    }

    /// Returns `true` if this node has taken another node's HTTPS certificate. `refusals` has the
    /// last reason that was logged for each node.
    async fn take_renewed_certificate(&self, refusals: &mut BTreeMap<NodeId, String>) -> bool {
        let renewed = {
            let known = self.comparisons.known.lock();
            let nodes = known.iter().filter_map(|(id, node)| Some((*id, node.as_ref().ok()?)));
            NodeDigests::renewals(&Vec::from_iter(nodes), self.ledger.status().node_id)
        };
        for id in renewed {
            let Some(node) = self.other_nodes().into_iter().find(|node| node.node_id == id) else {
                continue;
            };
            let from = &node.address;
            match self.take_certificate_of(&node).await {
                Some(Ok(())) => {
                    tracing::info!(from, "took a renewed certificate");
                    return true;
                }
                Some(Err(error)) if refusals.get(&id) != Some(&error) => {
                    tracing::warn!(from, error, "refused a renewed certificate");
                    refusals.insert(id, error);
                }
                Some(Err(_)) | None => {}
            }
        }
        false
    }

    /// Returns why the certificate of `node` is refused, or `None` if that node has sent none.
    async fn take_certificate_of(&self, node: &PeerAddress) -> Option<Result<(), String>> {
        let asked = self.ask_node::<MemberFiles>(node, NodeTopic::Files, &(), ANSWERED_WITHIN);
        let offer = asked.await.ok()?.take_certificate(&node.address)?;
        let pem =
            Zeroizing::new([&offer.key.bytes()?[..], b"\n", &offer.chain.bytes()?[..]].concat());
        let served = self.certificate.clone()?;
        let take = move || {
            let taken =
                served.of_files()?.take_renewal(str::from_utf8(&pem).ok()?, &system_roots());
            Some(taken.map_err(|refusal| error_chain(&refusal)))
        };
        spawn_blocking(take).await.ok()?
    }

    /// Exchanges digests with all other nodes, so that each side knows the other's present state.
    async fn compare_nodes(&self) {
        let others = self.other_nodes();
        if others.is_empty() {
            return self.comparisons.known.lock().clear();
        }
        let Some(own) = &self.own_digests().await else { return };
        {
            let mut known = self.comparisons.known.lock();
            known.retain(|id, _| others.iter().any(|node| node.node_id == *id));
            known.insert(self.ledger.status().node_id, Ok(own.clone()));
        }
        let exchanges = others.iter().map(|node| async move {
            let answer = self.ask_node(node, NodeTopic::Digests, own, ANSWERED_WITHIN).await;
            let mut known = self.comparisons.known.lock();
            known.insert(node.node_id, answer);
            self.note_voters(&known);
        });
        join_all(exchanges).await;
    }

    /// Takes the digests of the member `from`, and returns those of this node.
    pub(super) async fn exchange_digests(
        &self,
        from: NodeId,
        theirs: NodeDigests,
    ) -> Option<NodeDigests> {
        let own = self.own_digests().await?;
        if theirs.is_ephemeral {
            return Some(own);
        }
        let this = self.ledger.status().node_id;
        let mut known = self.comparisons.known.lock();

        // Only a later expiry counts, so two nodes cannot keep waking each other.
        let expiry = |node: &NodeDigests| node.certificate.as_ref().map(|one| one.not_after);
        let before = known.get(&this).and_then(|node| expiry(node.as_ref().ok()?));
        if before.is_some() && expiry(&theirs).max(expiry(&own)) > before {
            self.comparisons.is_due.notify_one();
        }
        known.extend([(from, Ok(theirs)), (this, Ok(own.clone()))]);
        self.note_voters(&known);
        Some(own)
    }

    /// Returns what another member may fetch.
    pub(super) async fn files_for_member(&self) -> Option<MemberFiles> {
        self.read_own(FileSources::for_member).await
    }

    /// Compares now, and fetches the files of the node that this one follows. A node that `is_new`
    /// may come from an old backup, so it follows the others whatever its rank.
    pub(crate) async fn fetch_node_files(&self, is_new: bool) -> NodeComparison {
        let fetching = self.ask_nodes::<MemberFiles>(NodeTopic::Files, &(), ANSWERED_WITHIN);
        let (answers, ()) = tokio::join!(fetching, self.compare_nodes());
        let own = self.own_digests().await.unwrap_or_default();

        let (mut others, mut unanswered) = (Vec::new(), Vec::new());
        for (node, answer) in answers {
            match answer {
                Ok(files) if files.digests.is_ephemeral => {}
                Ok(files) => others.push((node, files)),
                Err(error) => unanswered.push(format!("the node at {} {error}", node.address)),
            }
        }
        let this = self.ledger.status().node_id;
        NodeComparison { unanswered, ..compare((this, &own), is_new, others) }
    }

    /// Returns what this node can do for the others.
    pub(super) fn abilities(&self) -> NodeAbilities {
        NodeAbilities {
            can_sign: self.redeemer.issuing.can_sign(),
            can_admit: self.comparisons.sources.load().secret_settings.is_some(),
        }
    }

    async fn own_digests(&self) -> Option<NodeDigests> {
        let digests = self.read_own(FileSources::digests).await?;
        Some(NodeDigests { abilities: Some(self.abilities()), ..digests })
    }

    /// Reads files in a thread that may block.
    async fn read_own<T: Send + 'static>(
        &self,
        read: fn(&FileSources, &Keyring) -> T,
    ) -> Option<T> {
        let (sources, served) = (self.comparisons.sources.load_full(), self.certificate.clone());
        let keys = self.redeemer.keys.keyring();
        spawn_blocking(move || read(&with_certificate(&sources, served.as_deref()), &keys))
            .await
            .ok()
    }

    /// Returns the settings and files that this node compares and passes on now.
    pub(crate) fn shared_files(&self) -> FileSources {
        with_certificate(&self.comparisons.sources.load(), self.certificate.as_deref())
    }

    /// Compares, and passes on, the files of `sources` from now on.
    pub(crate) fn share_files(&self, sources: FileSources) {
        self.comparisons.sources.store(Arc::new(sources));
    }

    /// Does the same after a reload, which does not apply every setting.
    pub(crate) fn reload_shared_files(&self, sources: FileSources) {
        self.share_files(self.comparisons.sources.load().reloaded(sources));
    }
}

/// Compares the node `this` with the files of the `others`.
fn compare(
    (this, own): (NodeId, &NodeDigests),
    is_new: bool,
    mut others: Vec<(PeerAddress, MemberFiles)>,
) -> NodeComparison {
    let keys = others.iter().flat_map(|(_, files)| files.keys.clone()).collect();
    let digests = || others.iter().map(|(node, files)| (node.node_id, &files.digests));
    let followed = NodeDigests::reference(digests().chain((!is_new).then_some((this, own))));
    let wanted = digests().find(|(id, _)| Some(*id) == followed).unwrap_or((this, own));
    let differences = own.differences(wanted.1);

    let best = NodeDigests::best_certificate(digests().chain([(this, own)]), wanted);
    let is_needed = |best: &CertificateDigest| match &own.certificate {
        Some(present) if own.has_public_url_of(wanted.1) => present.should_yield_to(best),
        // The other changes decide whether the node can use it.
        Some(_) | None => true,
    };
    let best = best.filter(|(_, best)| is_needed(best)).map(|(id, _)| id);
    let offering = others.iter_mut().find(|(node, _)| Some(node.node_id) == best);
    let certificate: Option<OfferedCertificate> =
        offering.and_then(|(node, files)| files.take_certificate(&node.address));

    let reference = others.into_iter().find(|(node, _)| Some(node.node_id) == followed);
    NodeComparison {
        reference: reference.map(|(node, files)| ReferenceNode { address: node.address, files }),
        keys,
        unanswered: Vec::new(),
        differs: !differences.is_empty(),
        trusted: own.keys.clone(),
        needs_restart: differences.iter().any(Difference::needs_restart),
        certificate,
    }
}

/// Returns `sources` with the HTTPS certificate that is `served`, which may be from another node.
fn with_certificate(sources: &FileSources, served: Option<&dyn ServedCertificate>) -> FileSources {
    let mut sources = sources.clone();
    let Some(served) = served.and_then(ServedCertificate::of_files) else { return sources };
    sources.certificate = digest(served);
    if let Some(received) = served.received_file() {
        for (file, path) in &mut sources.files {
            if [&LINKS_CERTIFICATE, &LINKS_KEY].contains(file) {
                path.clone_from(&received);
            }
        }
    }
    sources
}

fn digest(served: &ReloadingCertificate) -> Option<CertificateDigest> {
    let leaf = served.presented()?;
    let signer = if !leaf.is_self_issued() {
        CertificateSigner::Ca
    } else if leaf.common_name().as_deref() == Some(self_signed::NAME) {
        CertificateSigner::Jeton
    } else {
        CertificateSigner::Itself
    };
    Some(CertificateDigest {
        sha256: leaf.fingerprint(),
        not_before: leaf.not_before().get(),
        not_after: leaf.not_after().get(),
        signer,
        is_refused: served.fault().is_some_and(CertificateFault::is_refused),
        is_public: served.is_public(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn node(has_server: bool, url: &str, issued_at: u64) -> Value {
        let certificate = json!({
            "sha256": issued_at.to_string(), "not_before": issued_at, "not_after": 99,
            "signer": "ca", "is_refused": false, "is_public": true,
        });
        json!({ "has_server": has_server, "settings": { "public_url": url }, "certificate": certificate })
    }

    #[test]
    fn tells_setup_whom_to_follow_and_whose_certificate_to_take() {
        let (two, three) = (Some("node2"), Some("node3"));
        for ([own, others @ ..], is_new, expected) in [
            (
                [node(true, "a", 1), node(false, "b", 1), node(false, "a", 1)],
                false,
                (None, None, false),
            ),
            (
                [node(true, "a", 1), node(false, "b", 1), node(false, "b", 1)],
                true,
                (two, two, true),
            ),
            (
                [node(false, "a", 1), node(true, "a", 1), node(false, "a", 1)],
                false,
                (two, None, false),
            ),
            (
                [node(false, "a", 1), node(true, "a", 1), node(false, "a", 2)],
                false,
                (two, three, false),
            ),
            (
                [node(false, "a", 3), node(true, "a", 1), node(false, "a", 2)],
                false,
                (two, None, false),
            ),
            (
                [node(false, "a", 3), node(true, "b", 1), node(false, "a", 2)],
                false,
                (two, two, true),
            ),
        ] {
            let member = |(id, digests): (u64, Value)| {
                let files = json!({ "public.tls_cert": "", "public.tls_key": "" });
                let files = json!({ "digests": digests, "keys": [], "files": files });
                let address = PeerAddress { node_id: NodeId(id), address: format!("node{id}") };
                (address, serde_json::from_value(files).unwrap())
            };
            let digests = serde_json::from_value(own.clone()).unwrap();
            let found =
                compare((NodeId(1), &digests), is_new, (2..).zip(others).map(member).collect());
            let followed = found.reference.as_ref().map(|node| node.address.as_str());
            let offering = found.certificate.as_ref().map(|offer| offer.address.as_str());
            assert_eq!((followed, offering, found.differs), expected, "{own}");
            assert_eq!(found.needs_restart, found.differs);
        }
    }
}
