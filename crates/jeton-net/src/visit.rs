//! Requests a page of the public URL, and reports what a recipient's browser would meet.
//!
//! A visit continues past an invalid certificate, to find out who answers behind it. It must therefore
//! never send a secret. It uses no proxy, follows no redirect, and reads no body.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Empty;
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{CONNECTION, HOST, USER_AGENT};
use hyper::{HeaderMap, Request, Uri};
use hyper_util::rt::TokioIo;
use jeton_core::token::url::PublicUrl;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::runtime;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::trusted_roots::system_roots;

/// Maximum number of addresses of one host that are worth a visit.
pub const ADDRESSES_MAX: usize = 4;

/// The time limit for the TCP connection.
const CONNECT_TIME: Duration = Duration::from_secs(2);

/// The time limit for the TLS handshake and the response's headers together.
const ANSWER_TIME: Duration = Duration::from_secs(5);

/// The response of a server.
#[derive(Debug)]
pub struct Visit {
    pub status: u16,
    pub headers: HeaderMap,
    pub certificate: CertificateDer<'static>,
    /// Why a client with this machine's root certificates rejects the certificate, if it does.
    pub rejection: Option<CertificateError>,
}

/// Why a visit got no response.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum VisitError {
    /// This process cannot try the address, for example because there is no route to it.
    #[error("cannot connect ({0})")]
    NotTried(String),
    #[error("the connection is refused")]
    Refused,
    #[error("the request times out")]
    TimedOut,
    #[error("the HTTPS request fails ({0})")]
    Broken(String),
}

impl Visit {
    /// Requests `path` below `url` from the server at `address`. Blocks for at most seven seconds.
    ///
    /// # Errors
    ///
    /// [`VisitError`] if no response arrives.
    pub fn make(url: &PublicUrl, path: &str, address: SocketAddr) -> Result<Self, VisitError> {
        let runtime = runtime::Builder::new_current_thread().enable_all().build();
        runtime.map_err(|error| VisitError::from_connect(&error))?.block_on(async {
            let connected = timeout(CONNECT_TIME, TcpStream::connect(address)).await;
            let connected = connected.map_err(|_| VisitError::TimedOut)?;
            let stream = connected.map_err(|error| VisitError::from_connect(&error))?;
            let answer = timeout(ANSWER_TIME, Box::pin(request(stream, url, path))).await;
            let answer = answer.map_err(|_| VisitError::TimedOut)?;
            answer.map_err(|error| VisitError::Broken(error.to_string()))
        })
    }
}

impl VisitError {
    fn from_connect(error: &io::Error) -> Self {
        if error.kind() == io::ErrorKind::ConnectionRefused {
            return Self::Refused;
        }
        Self::NotTried(error.to_string())
    }
}

async fn request(
    stream: TcpStream,
    url: &PublicUrl,
    path: &str,
) -> Result<Visit, Box<dyn std::error::Error>> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = AnyCertificate(provider.signature_verification_algorithms);
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    let name = ServerName::try_from(url.host().to_owned())?;
    stream.set_nodelay(true)?;
    let stream = TlsConnector::from(Arc::new(config)).connect(name.clone(), stream).await?;
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let (leaf, intermediates) =
        chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
    let rejection = rejection(leaf, intermediates, &name);
    let certificate = leaf.clone().into_owned();

    let uri: Uri = format!("{url}{path}").parse()?;
    let request = Request::get(uri.path())
        .header(HOST, uri.authority().map_or("", |authority| authority.as_str()))
        .header(USER_AGENT, "jeton")
        .header(CONNECTION, "close")
        .body(Empty::<Bytes>::new())?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let (head, _) = sender.send_request(request).await?.into_parts();
    Ok(Visit { status: head.status.as_u16(), headers: head.headers, certificate, rejection })
}

/// Returns why this machine's root certificates do not vouch for `leaf`.
fn rejection(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    name: &ServerName<'_>,
) -> Option<CertificateError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(system_roots());
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
    let Ok(verifier) = verifier else { return Some(CertificateError::UnknownIssuer) };
    match verifier.verify_server_cert(leaf, intermediates, name, &[], UnixTime::now()) {
        Ok(_) => None,
        Err(rustls::Error::InvalidCertificate(error)) => Some(error),
        Err(_) => Some(CertificateError::UnknownIssuer),
    }
}

/// Accepts any server. Checking the signature would fail for certificates that browsers accept and
/// rustls cannot parse, such as those of X.509 version 1.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
