//! The caller of `POST /invitation` and `POST /join`. It sends the secret only to a node of the
//! authority that the join line names.

use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::NodeId;
use jeton_ledger::raft::MESSAGE_FORMAT;
use jeton_net::peers::node_files::InvitationTerms;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, aws_lc_rs, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, PeerIncompatible, RootCertStore,
    SignatureScheme,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::address::NodeAddress;
use super::authority::AuthorityFingerprint;
use super::connection::{CallFailure, ConnectError, PeerConnection};
use super::invite::JoinLine;
use super::name;
use super::welcome::{
    self, JoinRefusal, JoinRequest, JoiningMachine, TermsRequest, WELCOME_LEN_MAX, Welcome,
};

/// How long to wait for a connection.
const CONNECT_TIME: Duration = Duration::from_secs(10);

/// How long to wait for the response, for which the members have to agree.
const RESPONSE_TIME: Duration = Duration::from_secs(30);

/// Why a node did not join.
#[derive(Debug, Error)]
pub enum JoinError {
    /// No node answers there, or another one than intended.
    #[error("cannot reach the node at {address}: {why}")]
    Unreachable {
        /// The address of the inviting node.
        address: NodeAddress,
        /// The cause.
        why: String,
    },
    /// The node there has another authority.
    #[error("the node at {0} does not belong to the cluster of this join line")]
    OtherCluster(NodeAddress),
    /// The connection failed before the response arrived.
    #[error("it is unknown whether the node at {address} admitted this one: {why}")]
    Unknown {
        /// The address of the inviting node.
        address: NodeAddress,
        /// The cause.
        why: String,
    },
    /// The node refused.
    #[error("{error}")]
    Refused {
        /// What is wrong.
        error: String,
        /// What to do.
        hint: String,
    },
    /// The response cannot be parsed.
    #[error("the response of the node at {0} cannot be parsed")]
    BadResponse(NodeAddress),
    /// TLS cannot be set up here.
    #[error("cannot set up TLS")]
    Setup(#[from] rustls::Error),
}

/// Asks the node in `line` to add this node to the members.
///
/// # Errors
///
/// Returns [`JoinError`]. After [`JoinError::Unknown`] this node may be a member; after any other
/// error it is not.
pub async fn join(
    line: &JoinLine,
    node_id: NodeId,
    own: &NodeAddress,
    version: &str,
) -> Result<Welcome, JoinError> {
    call(line, welcome::JOIN_PATH, &join_request(line, node_id, own, version)).await
}

/// Does what [`join`] does, and also asks for the files for profiles.
pub async fn join_with_files(
    line: &JoinLine,
    node_id: NodeId,
    own: &NodeAddress,
    version: &str,
    machine: Option<JoiningMachine>,
) -> Result<Welcome, JoinError> {
    let request =
        JoinRequest { wants_files: true, machine, ..join_request(line, node_id, own, version) };
    call(line, welcome::JOIN_PATH, &request).await
}

/// Asks the node in `line` what a new node will get. The invitation stays valid.
pub async fn invitation_terms(line: &JoinLine) -> Result<InvitationTerms, JoinError> {
    let request = TermsRequest { secret: line.secret.to_text() };
    match call(line, welcome::TERMS_PATH, &request).await {
        Err(JoinError::Unknown { address, why }) => Err(JoinError::Unreachable { address, why }),
        answer => answer,
    }
}

fn join_request(line: &JoinLine, node_id: NodeId, own: &NodeAddress, version: &str) -> JoinRequest {
    JoinRequest {
        secret: line.secret.to_text(),
        node_id,
        address: own.to_string(),
        version: version.to_owned(),
        format: MESSAGE_FORMAT,
        wants_files: false,
        machine: None,
    }
}

async fn call<T: DeserializeOwned>(
    line: &JoinLine,
    path: &'static str,
    request: &impl Serialize,
) -> Result<T, JoinError> {
    let address = &line.address;
    let tls = Arc::new(client_config(Some(line.fingerprint))?);
    // Any node of the cluster will do, so the verifier ignores the name.
    let opening = PeerConnection::open(address.as_str(), name::ANY_NODE.to_owned(), tls);
    let opened = timeout(CONNECT_TIME, opening).await.unwrap_or_else(|_| {
        let why = "the node does not accept a connection".to_owned();
        Err(ConnectError { why, is_other_node: false, is_other_cluster: false })
    });
    let mut connection = opened.map_err(|error| unreachable(address, error))?;
    let body = serde_json::to_vec(request).map_err(|_| JoinError::BadResponse(address.clone()))?;
    let request = connection.post(path, body, WELCOME_LEN_MAX);
    let response = timeout(RESPONSE_TIME, request).await;
    let response = response.unwrap_or_else(|_| Err(CallFailure::timed_out()));
    let response = response.map_err(|failure| match failure {
        CallFailure::NotSent(_, why) => JoinError::Unreachable { address: address.clone(), why },
        CallFailure::Unknown(why) => JoinError::Unknown { address: address.clone(), why },
    })?;
    let bad_response = |_| JoinError::BadResponse(address.clone());
    if response.status.is_success() {
        return serde_json::from_slice(&Zeroizing::new(response.body)).map_err(bad_response);
    }
    let JoinRefusal { error, hint } =
        serde_json::from_slice(&response.body).map_err(bad_response)?;
    Err(JoinError::Refused { error, hint })
}

fn unreachable(address: &NodeAddress, error: ConnectError) -> JoinError {
    if error.is_other_cluster {
        return JoinError::OtherCluster(address.clone());
    }
    JoinError::Unreachable { address: address.clone(), why: error.why }
}

/// Returns the TLS configuration of a caller without a certificate. Without a `fingerprint`, it accepts
/// any node, and the caller must authenticate the connection in another way.
pub(super) fn client_config(
    fingerprint: Option<AuthorityFingerprint>,
) -> Result<ClientConfig, rustls::Error> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = Arc::new(UnderAuthority { fingerprint, provider: Arc::clone(&provider) });
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Trusts a node whose certificate was issued by the authority with this fingerprint. The node
/// sends the authority's certificate after its own.
#[derive(Debug)]
struct UnderAuthority {
    fingerprint: Option<AuthorityFingerprint>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for UnderAuthority {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(fingerprint) = self.fingerprint else {
            return Ok(ServerCertVerified::assertion());
        };
        let is_named = |sent: &&CertificateDer<'_>| {
            AuthorityFingerprint::from_certificate(sent) == fingerprint
        };
        let authority = intermediates.iter().find(is_named);
        let authority = authority.ok_or(CertificateError::UnknownIssuer)?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone().into_owned())?;
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(end_entity)?,
            &roots,
            &[],
            now,
            self.provider.signature_verification_algorithms.all,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    /// Never called, because the client offers only TLS 1.3.
    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, cert, dss, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::UnixSeconds;

    use super::*;
    use crate::listeners::cluster::Authority;

    /// Every node shows the certificate of the authority, so others can show it, too.
    #[test]
    fn the_authority_must_have_issued_the_certificate_of_the_node() {
        let now = UnixSeconds::new(1_790_000_000);
        let [authority, other] = [(); 2].map(|()| Authority::make([7; 16], now).unwrap());
        let (fingerprint, provider) =
            (Some(authority.fingerprint()), aws_lc_rs::default_provider());
        let verifier = UnderAuthority { fingerprint, provider: Arc::new(provider) };
        let is_trusted = |issuer: &Authority| {
            let issued = issuer.issue(NodeId(1), now).unwrap();
            let (name, shown) = ("cluster.jeton".try_into().unwrap(), authority.certificate());
            let now = UnixTime::since_unix_epoch(Duration::from_secs(now.get()));
            let [own, _authority] = issued.certified.cert.as_slice() else { panic!() };
            verifier.verify_server_cert(own, std::slice::from_ref(shown), &name, &[], now).is_ok()
        };
        assert!(is_trusted(&authority));
        assert!(!is_trusted(&other));
    }
}
