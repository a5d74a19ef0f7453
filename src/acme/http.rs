//! The HTTP client for the directory.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime};

use actix_web::http::header::HttpDate;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::header::RETRY_AFTER;
use hyper::{Request, Response, StatusCode};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use ureq::Agent;
use ureq::tls::TlsConfig;

use crate::os::clock::{Clock as _, SystemClock};

/// The time limit for one request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The most bytes of a response. A chain of certificates has some 5,000.
const BODY_MAX: u64 = 256 * 1024;

/// Sends requests, through the proxy in `HTTPS_PROXY` if there is one.
#[derive(Clone)]
pub(super) struct DirectoryClient {
    agent: Agent,
    /// The seconds that the directory has last asked to wait, with a refusal.
    retry_after: Arc<Mutex<Option<u64>>>,
}

impl DirectoryClient {
    pub(super) fn new(tls: TlsConfig) -> Self {
        let config = Agent::config_builder().https_only(true).max_redirects(0);
        let config = config.http_status_as_error(false).timeout_global(Some(TIMEOUT));
        Self { agent: config.tls_config(tls).build().new_agent(), retry_after: Arc::default() }
    }

    pub(super) fn retry_after(&self) -> Option<u64> {
        *self.retry_after.lock()
    }

    fn send(&self, request: Request<Bytes>) -> Result<Response<Full<Bytes>>, Error> {
        let failed = |error| Error::Other(format!("the directory does not answer: {error}").into());
        let response = if request.body().is_empty() {
            self.agent.run(request.map(drop))
        } else {
            self.agent.run(request.map(Vec::from))
        };
        let (head, mut body) = response.map_err(failed)?.into_parts();
        if matches!(head.status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
            let value = head.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok());
            *self.retry_after.lock() = value.and_then(seconds);
        }
        let is_problem = body.mime_type() == Some("application/problem+json");
        if !head.status.is_success() && !is_problem {
            return Err(Error::Other(format!("the directory answers {}", head.status).into()));
        }
        let body = body.with_config().limit(BODY_MAX).read_to_vec().map_err(failed)?;
        Ok(Response::from_parts(head, Full::new(body.into())))
    }
}

/// Parses the value of `Retry-After`: seconds, or a date.
fn seconds(value: &str) -> Option<u64> {
    value.trim().parse().ok().or_else(|| {
        let date = SystemTime::from(value.parse::<HttpDate>().ok()?);
        date.duration_since(SystemTime::UNIX_EPOCH)
            .ok()?
            .as_secs()
            .checked_sub(SystemClock.now().get())
    })
}

impl HttpClient for DirectoryClient {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let client = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = Request::from_parts(head, body.to_bytes());
            let (sender, response) = oneshot::channel();
            // A stopping node would wait for a blocking task of the runtime.
            let sending =
                thread::Builder::new().spawn(move || drop(sender.send(client.send(request))));
            sending.map_err(|error| Error::Other(error.into()))?;
            Ok(response.await.map_err(|error| Error::Other(error.into()))??.into())
        })
    }
}
