//! The name in a node's certificate.

use jeton_core::x509::Certificate;
use jeton_ledger::NodeId;
use rustls::pki_types::CertificateDer;

/// Returns the name of a node, which contains its id and its ledger's, so that no certificate is
/// valid for another node or ledger.
pub(super) fn of(node_id: NodeId, ledger_id: [u8; 16]) -> String {
    format!("{node_id}.{:032x}.cluster.jeton", u128::from_be_bytes(ledger_id))
}

/// Returns the node that a certificate names, or `None` unless it names exactly one node of this
/// ledger. Does not check the signature.
pub(super) fn node_of(certificate: &CertificateDer<'_>, ledger_id: [u8; 16]) -> Option<NodeId> {
    let name = Certificate::from_der(certificate).ok()?.only_dns_name()?;
    let node_id = name.split('.').next()?.parse().ok()?;
    (name == of(node_id, ledger_id)).then_some(node_id)
}

/// The server name of a caller that wants to join, and accepts any node of the cluster.
pub(super) const ANY_NODE: &str = "cluster.jeton";
