//! Proves to the ACME server that this node is the host: by TLS-ALPN-01 (RFC 8737, and RFC 8738 for
//! addresses) or by HTTP-01 (RFC 8555, section 8.3).

use std::convert::Infallible;
use std::future::ready;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use jeton_core::x509::params::generate_key;
use rcgen::{CertificateParams, CustomExtension};
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::sign::any_ecdsa_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use sha2::{Digest as _, Sha256};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Notify};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::order::ChallengeResponse;
use super::{AcmeSettings, ChallengeMethod};
use crate::listener;
use crate::tls::TLS_ALPN_PROTOCOL;

/// How long a challenge is answered after its last offer. The node that orders may have stopped.
const ANSWERED_FOR: Duration = Duration::from_mins(3);

/// How long a connection for HTTP-01 may last, and how many there may be.
const CONNECTION_TIME: Duration = Duration::from_secs(5);
const CONNECTIONS_MAX: usize = 64;

/// Answers the current challenge, if there is one.
#[derive(Debug, Default)]
pub(super) struct Responder {
    certificate: Arc<ArcSwapOption<CertifiedKey>>,
    current: Mutex<Option<ActiveChallenge>>,
}

#[derive(Debug)]
struct ActiveChallenge {
    response: ChallengeResponse,
    /// Answers until the offer expires.
    task: JoinHandle<()>,
    renewed: Arc<Notify>,
}

/// Presents the certificate of the challenge to the ACME server, and the usual certificate to
/// all other clients.
#[derive(Debug)]
struct ChallengeResolver {
    challenge: Arc<ArcSwapOption<CertifiedKey>>,
    usual: Arc<dyn ResolvesServerCert>,
}

impl Responder {
    /// Lets a listener with this configuration answer TLS-ALPN-01.
    pub(super) fn attach(&self, config: &mut ServerConfig) {
        let challenge = Arc::clone(&self.certificate);
        let usual = Arc::clone(&config.cert_resolver);
        config.cert_resolver = Arc::new(ChallengeResolver { challenge, usual });
        config.alpn_protocols.push(TLS_ALPN_PROTOCOL.to_vec());
    }

    /// Answers a challenge for the next minutes. The port for HTTP-01 is open only during that time.
    pub(super) async fn offer(
        &self,
        settings: &AcmeSettings,
        response: &ChallengeResponse,
    ) -> Result<(), String> {
        let mut current = self.current.lock().await;
        if let Some(active) = &*current
            && active.response == *response
            && !active.task.is_finished()
        {
            active.renewed.notify_one();
            return Ok(());
        }
        self.stop(current.take()).await;

        let proof = response.key_authorization.as_str();
        let renewed = Arc::new(Notify::new());
        let expired = expiry(Arc::clone(&renewed));
        let task = match settings.challenge_method(response.is_fallback) {
            ChallengeMethod::Http(address) => {
                let serving = serve(listen(address)?, proof.into());
                tokio::spawn(async move {
                    tokio::select! {
                        () = serving => {}
                        () = expired => {}
                    }
                })
            }
            ChallengeMethod::TlsAlpn => {
                let certified =
                    certificate(&settings.host, proof).map_err(|error| error.to_string())?;
                self.certificate.store(Some(Arc::new(certified)));
                let certificate = Arc::clone(&self.certificate);
                tokio::spawn(async move {
                    expired.await;
                    certificate.store(None);
                })
            }
        };
        *current = Some(ActiveChallenge { response: response.clone(), task, renewed });
        Ok(())
    }

    /// Stops answering.
    pub(super) async fn withdraw(&self) {
        let mut current = self.current.lock().await;
        self.stop(current.take()).await;
    }

    async fn stop(&self, active: Option<ActiveChallenge>) {
        if let Some(ActiveChallenge { task, .. }) = active {
            task.abort();
            // The port is free only when the task has ended.
            let _ = task.await;
        }
        self.certificate.store(None);
    }

    #[cfg(test)]
    pub(super) fn answers_tls_alpn(&self) -> bool {
        self.certificate.load().is_some()
    }
}

/// Returns once an offer has not been `renewed` in time.
async fn expiry(renewed: Arc<Notify>) {
    while timeout(ANSWERED_FOR, renewed.notified()).await.is_ok() {}
}

impl ResolvesServerCert for ChallengeResolver {
    /// Ignores the server name. For an address it is the reverse name, and there is only one host.
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if hello.alpn().is_some_and(|offered| offered.eq([TLS_ALPN_PROTOCOL])) {
            return self.challenge.load_full();
        }
        self.usual.resolve(hello)
    }
}

fn certificate(host: &str, proof: &str) -> Result<CertifiedKey, Box<dyn std::error::Error>> {
    let mut params = CertificateParams::new([host.to_owned()])?;
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(&Sha256::digest(proof))];
    let key = generate_key()?;
    let chain = vec![params.self_signed(&key)?.into()];
    // `CertifiedKey::from_der` parses the certificate, and refuses its critical extension.
    Ok(CertifiedKey::new(chain, any_ecdsa_type(&PrivateKeyDer::from(key))?))
}

fn listen(address: SocketAddr) -> Result<TcpListener, String> {
    let listener = listener::bind(address).and_then(|listener| {
        listener.set_nonblocking(true)?;
        listener.try_into()
    });
    listener.map_err(|error| {
        format!(
            "cannot listen on {address} for the ACME server's check: {error}. If a web server has \
             that port, let it pass /.well-known/acme-challenge/ on to `acme.http_listen`"
        )
    })
}

async fn serve(listener: TcpListener, proof: Arc<str>) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() >= CONNECTIONS_MAX {
            connections.join_next().await;
        }
        let Ok((stream, _)) = listener.accept().await else {
            sleep(CONNECTION_TIME).await;
            continue;
        };
        let proof = Arc::clone(&proof);
        let service =
            service_fn(move |request| ready(Ok::<_, Infallible>(answer(&request, &proof))));
        let served =
            http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        connections.spawn(timeout(CONNECTION_TIME, served));
    }
}

/// A key authorization is the challenge's token, a period, and the thumbprint of the account.
fn answer(request: &Request<Incoming>, proof: &str) -> Response<Full<Bytes>> {
    let token = request.uri().path().strip_prefix("/.well-known/acme-challenge/");
    if token.is_some() && token == proof.split('.').next() {
        return Response::new(proof.to_owned().into());
    }
    let mut response = Response::default();
    *response.status_mut() = StatusCode::NOT_FOUND;
    response
}
