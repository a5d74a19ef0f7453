//! HTTP for instant-acme: the connection, and what that library does not report of a response.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use actix_web::http::header::HttpDate;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::header::RETRY_AFTER;
use hyper::{Request, Response, StatusCode};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient, Problem};
use jeton_core::os::clock::Clock;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::UnixSeconds;
use parking_lot::Mutex;
use serde::Deserialize;
use ureq::Agent;

use super::AcmeSettings;
use super::error::{AcmeError, OrderEffect};
use super::schedule::WEEK;
use crate::{https_client, tls, trusted_roots};

/// The time limit for one request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The most bytes of a response. A chain of certificates has some 5,000.
const BODY_MAX: u64 = 256 * 1024;

/// The problem after which instant-acme repeats a request by itself.
const BAD_NONCE: &str = "urn:ietf:params:acme:error:badNonce";

pub(super) type ResponseFuture = Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>>;

/// Makes the HTTP client for one attempt. Tests replace the network here.
pub(super) type AcmeConnector =
    Box<dyn Fn(&AcmeSettings) -> Result<Arc<dyn HttpClient>, AcmeError> + Send + Sync>;

/// Sends requests, through the proxy in `HTTPS_PROXY` if there is one.
struct HttpsClient(Agent);

/// Remembers the head of the last response, and turns a refusal into an error.
#[derive(Clone)]
pub(super) struct RecordingClient {
    inner: Arc<dyn HttpClient>,
    clock: Arc<dyn Clock>,
    last: Arc<Mutex<LastResponse>>,
}

/// The head of the response to the last request. Both fields are `None` if there was no response.
#[derive(Clone, Copy, Default)]
pub(super) struct LastResponse {
    pub(super) status: Option<StatusCode>,
    /// In seconds, and at most a week.
    pub(super) retry_after: Option<u64>,
}

/// A problem, and the page with instructions that it may name. Source: RFC 8555, section 7.3.3.
#[derive(Deserialize)]
struct ProblemDocument {
    #[serde(flatten)]
    problem: Problem,
    instance: Option<String>,
}

/// Returns a client that trusts the system's root certificates and `acme.ca_file`.
pub(super) fn network_client(settings: &AcmeSettings) -> Result<Arc<dyn HttpClient>, AcmeError> {
    let roots = match &settings.ca_file {
        Some(file) => tls::read_chain(file).map_err(|error| {
            AcmeError::new(OrderEffect::Outage, format!("`acme.ca_file`: {}", error_chain(&error)))
        })?,
        None => Vec::new(),
    };
    let config = https_client::config(TIMEOUT)
        .https_only(true)
        .tls_config(trusted_roots::with(&roots))
        .build();
    Ok(Arc::new(HttpsClient(config.new_agent())))
}

impl HttpClient for HttpsClient {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> ResponseFuture {
        let agent = self.0.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = Request::from_parts(head, body.to_bytes());

            let sent = https_client::on_own_thread(move || send(&agent, request)).await;
            match sent.map_err(|error| Error::Other(error.into()))? {
                Ok(response) => Ok(response.into()),
                Err(error) => Err(Error::Other(explain(&error).into())),
            }
        })
    }
}

fn send(agent: &Agent, request: Request<Bytes>) -> Result<Response<Full<Bytes>>, ureq::Error> {
    let response = if request.body().is_empty() {
        agent.run(request.map(drop))?
    } else {
        agent.run(request.map(Vec::from))?
    };
    let (head, mut body) = response.into_parts();
    let body = body.with_config().limit(BODY_MAX).read_to_vec()?;
    Ok(Response::from_parts(head, Full::new(body.into())))
}

fn explain(error: &ureq::Error) -> String {
    match trusted_roots::certificate_error(error) {
        Some(error) => format!(
            "the certificate of the ACME server is not trusted ({error}): {}",
            trusted_roots::remedy(error, "acme.ca_file")
        ),
        None => format!("the ACME server does not answer: {error}"),
    }
}

impl RecordingClient {
    pub(super) fn new(inner: Arc<dyn HttpClient>, clock: Arc<dyn Clock>) -> Self {
        Self { inner, clock, last: Arc::default() }
    }

    pub(super) fn last_response(&self) -> LastResponse {
        *self.last.lock()
    }

    async fn send(self, request: Request<BodyWrapper<Bytes>>) -> Result<BytesResponse, Error> {
        *self.last.lock() = LastResponse::default();
        let BytesResponse { mut parts, mut body } = self.inner.request(request).await?;

        // instant-acme panics on a huge `Retry-After`, so it gets the limited value.
        let header = parts.headers.remove(RETRY_AFTER);
        let retry_after =
            header.and_then(|value| parse_retry_after(value.to_str().ok()?, self.clock.now()));
        if let Some(seconds) = retry_after {
            parts.headers.insert(RETRY_AFTER, seconds.into());
        }
        *self.last.lock() = LastResponse { status: Some(parts.status), retry_after };
        if parts.status.is_success() {
            return Ok(BytesResponse { parts, body });
        }

        let bytes = body.into_bytes().await.map_err(Error::Other)?;
        match parse_problem(&bytes, parts.status) {
            Some(problem) if problem.r#type.as_deref() == Some(BAD_NONCE) => {
                Ok(BytesResponse { parts, body: Box::new(bytes) })
            }
            Some(problem) => Err(Error::Api(problem)),
            None => Err(Error::Other(format!("the ACME server answers {}", parts.status).into())),
        }
    }
}

impl HttpClient for RecordingClient {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> ResponseFuture {
        Box::pin(self.clone().send(request))
    }
}

fn parse_problem(body: &[u8], status: StatusCode) -> Option<Problem> {
    let ProblemDocument { mut problem, instance } = serde_json::from_slice(body).ok()?;
    if problem.r#type.is_none() && problem.detail.is_none() {
        return None;
    }
    problem.status = Some(status.as_u16());
    if let Some(page) = instance.filter(|page| page.starts_with("https://")) {
        problem.detail = Some(format!("{} {page}", problem.detail.unwrap_or_default()));
    }
    Some(problem)
}

/// Returns the seconds to wait, at most a week. The header has seconds or a date.
pub(super) fn parse_retry_after(value: &str, now: UnixSeconds) -> Option<u64> {
    if let Ok(seconds) = value.trim().parse::<u64>() {
        return Some(seconds.min(WEEK));
    }
    let date = SystemTime::from(value.parse::<HttpDate>().ok()?);
    let date = date.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs();
    Some(date.checked_sub(now.get())?.min(WEEK))
}
