//! An ACME server in memory. It checks no signature and validates nothing.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::{Request, Response};
use instant_acme::{BodyWrapper, HttpClient};
use jeton_core::os::clock::{Clock as _, ManualClock};
use jeton_core::x509::params::generate_key;
use parking_lot::Mutex;
use rcgen::{CertificateParams, Issuer, PublicKeyData, SignatureAlgorithm, date_time_ymd};
use serde_json::{Value, json};
use x509_cert::der::Decode as _;
use x509_cert::request::CertReq;

use super::START;
use crate::acme::http::ResponseFuture;

/// How the server behaves, and what it has seen. Times are seconds since `START`.
#[derive(Default)]
pub(super) struct MockServer {
    pub(super) validation_time: u64,
    pub(super) issuance_time: u64,
    /// Is sent while an order is processing.
    pub(super) retry_after: Option<u64>,
    pub(super) not_offered: &'static [&'static str],
    pub(super) validation_error: Option<Value>,
    pub(super) faults: Vec<Fault>,
    /// The resource and the time of each request.
    pub(super) requests: Vec<(String, u64)>,
    pub(super) orders: Vec<MockOrder>,
}

/// A reply that replaces the next replies for a resource.
#[derive(Clone)]
pub(super) struct Fault {
    pub(super) resource: &'static str,
    pub(super) times: u32,
    pub(super) status: u16,
    pub(super) body: String,
    pub(super) retry_after: Option<u64>,
    /// Whether the request takes effect all the same.
    pub(super) takes_effect: bool,
}

#[derive(Default)]
pub(super) struct MockOrder {
    challenged_at: Option<u64>,
    signed: Option<(u64, String)>,
}

#[derive(Clone)]
pub(super) struct MockClient {
    pub(super) server: Arc<Mutex<MockServer>>,
    pub(super) clock: Arc<ManualClock>,
}

pub(super) fn problem(kind: &str, detail: &str) -> Value {
    json!({"type": format!("urn:ietf:params:acme:error:{kind}"), "detail": detail})
}

impl Fault {
    pub(super) fn http(resource: &'static str, times: u32, status: u16) -> Self {
        let body = "<html>".to_owned();
        Self { resource, times, status, body, retry_after: None, takes_effect: false }
    }

    pub(super) fn saying(self, kind: &str, detail: &str) -> Self {
        Self { body: problem(kind, detail).to_string(), ..self }
    }
}

impl MockServer {
    pub(super) fn with_faults(faults: impl Into<Vec<Fault>>) -> Self {
        Self { faults: faults.into(), ..Self::default() }
    }

    pub(super) fn signed(&self) -> usize {
        self.orders.iter().filter(|order| order.signed.is_some()).count()
    }

    fn handle(&mut self, path: &str, body: &[u8], now: u64) -> Response<Full<Bytes>> {
        let path = path.trim_start_matches('/');
        let (resource, number) = path.split_once('/').unwrap_or((path, "0"));
        let number = number.parse().unwrap();
        self.requests.push((resource.to_owned(), now));

        let is_due = |fault: &&mut Fault| fault.resource == resource && fault.times > 0;
        let Some(fault) = self.faults.iter_mut().find(is_due) else {
            return self.serve(resource, number, body, now);
        };
        fault.times -= 1;
        let refusal = response(fault.status, fault.body.clone(), "", fault.retry_after);
        if fault.takes_effect {
            self.serve(resource, number, body, now);
        }
        refusal
    }

    fn serve(
        &mut self,
        resource: &str,
        number: usize,
        body: &[u8],
        now: u64,
    ) -> Response<Full<Bytes>> {
        let document = match resource {
            "dir" => json!({
                "newNonce": url("nonce", 0),
                "newAccount": url("register", 0),
                "newOrder": url("new", 0),
            }),
            "nonce" | "register" | "account" => json!({"status": "valid"}),
            "new" => {
                self.orders.push(MockOrder::default());
                return self.order(self.orders.len() - 1, now);
            }
            "authz" => self.authorization(number, now),
            "http-01" | "tls-alpn-01" => {
                self.orders[number].challenged_at.get_or_insert(now);
                challenge(resource, number, None)
            }
            "finalize" => {
                assert_eq!(self.status(number, now), "ready");
                self.orders[number].signed = Some((now, sign(body)));
                return self.order(number, now);
            }
            "order" => return self.order(number, now),
            "cert" => {
                return response(200, self.orders[number].signed.clone().unwrap().1, "", None);
            }
            other => panic!("unknown resource {other}"),
        };
        response(200, document.to_string(), &url("account", 0), None)
    }

    fn status(&self, number: usize, now: u64) -> &'static str {
        let order = &self.orders[number];
        let is_checked = order.challenged_at.is_some_and(|at| now >= at + self.validation_time);
        match order.signed {
            Some((at, _)) if now >= at + self.issuance_time => "valid",
            Some(_) => "processing",
            None if !is_checked => "pending",
            None if self.validation_error.is_some() => "invalid",
            None => "ready",
        }
    }

    fn order(&self, number: usize, now: u64) -> Response<Full<Bytes>> {
        let status = self.status(number, now);
        let document = json!({
            "status": status,
            "authorizations": [url("authz", number)],
            "finalize": url("finalize", number),
            "certificate": (status == "valid").then(|| url("cert", number)),
        });
        let retry_after = if status == "processing" { self.retry_after } else { None };
        response(200, document.to_string(), &url("order", number), retry_after)
    }

    fn authorization(&self, number: usize, now: u64) -> Value {
        let status = match self.status(number, now) {
            status @ ("pending" | "invalid") => status,
            _ => "valid",
        };
        let error = if status == "invalid" { self.validation_error.as_ref() } else { None };
        let challenges: Vec<_> = ["dns-01", "http-01", "tls-alpn-01"]
            .into_iter()
            .filter(|kind| !self.not_offered.contains(kind))
            .map(|kind| challenge(kind, number, error))
            .collect();
        let identifier = json!({"type": "dns", "value": "vpn.test"});
        json!({"identifier": identifier, "status": status, "challenges": challenges})
    }
}

impl HttpClient for MockClient {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> ResponseFuture {
        let Self { server, clock } = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let now = clock.now().get() - START.get();
            Ok(server.lock().handle(head.uri.path(), &body.to_bytes(), now).into())
        })
    }
}

fn url(resource: &str, number: usize) -> String {
    format!("https://ca.test/{resource}/{number}")
}

fn challenge(kind: &str, number: usize, error: Option<&Value>) -> Value {
    let status = if error.is_some() { "invalid" } else { "pending" };
    json!({"type": kind, "url": url(kind, number), "token": "t", "status": status, "error": error})
}

fn response(
    status: u16,
    body: String,
    location: &str,
    retry_after: Option<u64>,
) -> Response<Full<Bytes>> {
    let mut head =
        Response::builder().status(status).header("Replay-Nonce", "n").header("Location", location);
    if let Some(seconds) = retry_after {
        head = head.header("Retry-After", seconds);
    }
    head.body(body.into()).unwrap()
}

struct RequestedKey(CertReq);

impl PublicKeyData for RequestedKey {
    fn der_bytes(&self) -> &[u8] {
        self.0.info.public_key.subject_public_key.raw_bytes()
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

/// Returns the certificate for the body of a request to finalize. It lasts for 90 days.
fn sign(body: &[u8]) -> String {
    let field = |json: &[u8], name: &str| {
        let json: Value = serde_json::from_slice(json).unwrap();
        URL_SAFE_NO_PAD.decode(json[name].as_str().unwrap()).unwrap()
    };
    let request = CertReq::from_der(&field(&field(body, "payload"), "csr")).unwrap();

    let mut params = CertificateParams::new(["vpn.test".to_owned()]).unwrap();
    params.not_before = date_time_ymd(2027, 1, 15);
    params.not_after = date_time_ymd(2027, 4, 15);
    let issuer = Issuer::new(CertificateParams::default(), generate_key().unwrap());
    params.signed_by(&RequestedKey(request), &issuer).unwrap().pem()
}
