//! Which node's HTTPS certificate the others should present, if it comes from files. Pure.

use std::cmp::Reverse;

use jeton_ledger::NodeId;

use super::digests::{CertificateDigest, CertificateSigner, NodeDigests};
use super::settings::PUBLIC_URL;

impl CertificateDigest {
    /// Returns `true` if a node with this certificate should present `best` instead. Placeholders
    /// are equally good, and have a warning of their own.
    pub fn should_yield_to(&self, best: &Self) -> bool {
        let is_equally_good = best.signer == CertificateSigner::Jeton && !self.is_refused;
        self.is_public && self.sha256 != best.sha256 && !is_equally_good
    }

    /// Returns `true` if this certificate may replace `own` without a command, provided that its
    /// chain is trusted.
    ///
    /// An administrator may replace a certificate with one that expires sooner, for example after a
    /// theft. The other nodes must not hand the old one back, so theirs also has to be newer.
    pub(crate) fn renews(&self, own: &Self, is_from_reference: bool) -> bool {
        self.signer == CertificateSigner::Ca
            && !self.is_refused
            && self.not_after > own.not_after
            && (is_from_reference || self.not_before > own.not_before)
    }
}

impl NodeDigests {
    /// Returns the node with the certificate for the public URL of `reference` that a CA has issued
    /// last. A renewal program may run on any node, so this need not be `reference`.
    pub fn best_certificate<'a>(
        nodes: impl IntoIterator<Item = (NodeId, &'a Self)>,
        (reference_id, reference): (NodeId, &Self),
    ) -> Option<(NodeId, &'a CertificateDigest)> {
        let nodes = nodes.into_iter().filter(|(_, node)| node.has_public_url_of(reference));
        let all = nodes.filter_map(|(id, node)| Some((id, node.certificate.as_ref()?)));
        all.filter(|(_, one)| one.is_public && !one.is_refused).max_by_key(|(id, one)| {
            let issued_at = (one.signer == CertificateSigner::Ca).then_some(one.not_before);
            (one.signer, issued_at, *id == reference_id, one.not_after, Reverse(*id))
        })
    }

    /// Returns the nodes whose certificate [renews](CertificateDigest::renews) that of the node
    /// `own`, the longest-lived first.
    pub fn renewals(nodes: &[(NodeId, &Self)], own: NodeId) -> Vec<NodeId> {
        let reference = Self::reference(nodes.iter().copied());
        let all = || nodes.iter().filter_map(|(id, node)| Some((*id, node.certificate.as_ref()?)));
        let Some((_, present)) = all().find(|(id, _)| *id == own) else { return Vec::new() };

        let mut found: Vec<_> =
            all().filter(|(id, one)| one.renews(present, Some(*id) == reference)).collect();
        found.sort_by_key(|(_, one)| Reverse(one.not_after));
        found.into_iter().map(|(id, _)| id).collect()
    }

    /// Returns `true` unless the two nodes are known to have different public URLs.
    pub fn has_public_url_of(&self, other: &Self) -> bool {
        let urls = self.settings.get(PUBLIC_URL).zip(other.settings.get(PUBLIC_URL));
        urls.is_none_or(|(own, other)| own == other)
    }
}

#[cfg(test)]
mod tests {
    use super::CertificateSigner::{Ca, Itself, Jeton};
    use super::*;

    fn signed(signer: CertificateSigner, not_before: u64, not_after: u64) -> CertificateDigest {
        let sha256 = format!("{signer:?} {not_before} {not_after}");
        let (is_refused, is_public) = (false, true);
        CertificateDigest { sha256, not_before, not_after, signer, is_refused, is_public }
    }

    fn refused(certificate: CertificateDigest) -> CertificateDigest {
        CertificateDigest { is_refused: true, ..certificate }
    }

    fn behind_proxy(certificate: CertificateDigest) -> CertificateDigest {
        CertificateDigest { is_public: false, ..certificate }
    }

    /// Returns nodes with these certificates. The others follow node 1.
    fn nodes(certificates: &[CertificateDigest]) -> Vec<NodeDigests> {
        let node = |(at, certificate): (usize, &CertificateDigest)| NodeDigests {
            certificate: Some(certificate.clone()),
            has_server: at == 0,
            ..NodeDigests::default()
        };
        certificates.iter().enumerate().map(node).collect()
    }

    fn best(nodes: &[NodeDigests]) -> Option<u64> {
        let best =
            NodeDigests::best_certificate((1..).map(NodeId).zip(nodes), (NodeId(1), &nodes[0]));
        best.map(|(id, _)| id.0)
    }

    #[test]
    fn the_best_certificate_is_the_one_that_a_ca_issued_last() {
        for (certificates, expected) in [
            ([signed(Ca, 1, 90), signed(Ca, 1, 90)], Some(1)),
            ([signed(Ca, 1, 90), signed(Ca, 2, 50)], Some(2)),
            ([signed(Ca, 1, 50), signed(Ca, 1, 90)], Some(1)),
            ([signed(Itself, 9, 900), signed(Ca, 1, 90)], Some(2)),
            ([signed(Jeton, 9, 900), signed(Itself, 1, 90)], Some(2)),
            ([signed(Itself, 1, 90), signed(Itself, 9, 900)], Some(1)),
            ([refused(signed(Ca, 9, 900)), signed(Jeton, 1, 90)], Some(2)),
            ([signed(Ca, 1, 90), behind_proxy(signed(Ca, 9, 900))], Some(1)),
            ([refused(signed(Ca, 1, 90)), refused(signed(Ca, 2, 91))], None),
        ] {
            assert_eq!(best(&nodes(&certificates)), expected, "{certificates:?}");
        }
    }

    #[test]
    fn a_certificate_for_another_public_url_is_never_the_best() {
        let mut nodes = nodes(&[signed(Jeton, 1, 90), signed(Ca, 2, 91)]);
        nodes[0].settings.insert(PUBLIC_URL.into(), "https://new".into());
        for (url, expected) in [("https://old", 1), ("https://new", 2)] {
            nodes[1].settings.insert(PUBLIC_URL.into(), url.into());
            assert_eq!(best(&nodes), Some(expected));
        }
    }

    #[test]
    fn only_a_certificate_that_users_see_has_to_yield() {
        for (own, best, expected) in [
            (signed(Ca, 1, 90), signed(Ca, 1, 90), false),
            (signed(Ca, 1, 90), signed(Ca, 2, 91), true),
            (behind_proxy(signed(Ca, 1, 90)), signed(Ca, 2, 91), false),
            (signed(Jeton, 1, 90), signed(Itself, 2, 91), true),
            (signed(Jeton, 1, 90), signed(Jeton, 2, 91), false),
            (refused(signed(Jeton, 1, 90)), signed(Jeton, 2, 91), true),
        ] {
            assert_eq!(own.should_yield_to(&best), expected, "{own:?} {best:?}");
        }
    }

    #[test]
    fn a_renewal_expires_later_and_never_undoes_a_replacement_on_the_followed_node() {
        let old = || signed(Ca, 10, 90);
        for (certificates, own, expected) in [
            ([old(), old(), old()], 2, vec![]),
            ([signed(Ca, 20, 91), old(), old()], 2, vec![1]),
            ([signed(Ca, 5, 91), old(), old()], 2, vec![1]),
            ([signed(Ca, 20, 90), old(), old()], 2, vec![]),
            ([signed(Ca, 20, 91), old(), signed(Ca, 20, 92)], 2, vec![3, 1]),
            ([old(), signed(Ca, 11, 91), old()], 1, vec![2]),
            ([signed(Ca, 10, 50), old(), old()], 1, vec![]),
            ([signed(Itself, 20, 900), old(), old()], 2, vec![]),
            ([refused(signed(Ca, 20, 900)), old(), old()], 2, vec![]),
            ([signed(Ca, 20, 91), old(), old()], 4, vec![]),
        ] {
            let nodes = nodes(&certificates);
            let nodes: Vec<_> = (1..).map(NodeId).zip(&nodes).collect();
            let expected: Vec<_> = expected.into_iter().map(NodeId).collect();
            assert_eq!(NodeDigests::renewals(&nodes, NodeId(own)), expected, "{certificates:?}");
        }
    }
}
