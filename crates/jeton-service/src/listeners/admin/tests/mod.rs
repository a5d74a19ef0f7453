//! The admin listener over HTTP, on a ledger in memory.

mod access_server;
mod authentication;
mod bodies;
mod corrections;
mod document;
mod downloads;
mod invalid_requests;
mod lists;
mod mailing;
mod members;
mod metrics;
mod minting;
mod people;
mod reading;
mod renewing;
mod revoking;
mod roles;

use std::sync::Arc;

use actix_web::http::{Method, StatusCode};
use actix_web::{App, test};
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::ManualClock;
use jeton_core::profile::ProfileSource;
use jeton_core::token::{
    AdminRole, Batch, Claims, KeyId, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey,
    TokenId, TrustedKey, UnixSeconds, UseLimit, UserName, sign,
};
use jeton_ledger::volatile::VolatileLedger;
use jeton_ledger::{
    Issuance, Ledger as _, NodeId, PublicKeyHash, RequestId, Revocation, TokenRecord,
};
use jeton_mint::Minter;
use jeton_net::tls::CertificateFault;
use jeton_redeem::Redeemer;
use jeton_redeem::cache::CacheSizes;
use jeton_redeem::fake_profiles::FakeProfiles;
use serde_json::{Value, json};

use crate::listeners::admin::{AdminListener, configure};
use crate::service::{ServedCertificate, Service};

/// The one route below `/api/` that needs no header with an admin token.
const LOGIN: &str = "/api/auth/login/userpassword";

pub(super) const NOW: u64 = 1_790_000_000;

/// A certificate that is valid until 2100.
#[derive(Debug)]
struct ValidUntil2100;

impl ServedCertificate for ValidUntil2100 {
    fn not_after(&self) -> UnixSeconds {
        UnixSeconds::new(4_102_444_800)
    }

    fn fault(&self) -> Option<CertificateFault> {
        None
    }

    fn renewal(&self) -> Option<jeton_net::acme::AcmeStatus> {
        let next_attempt = UnixSeconds::new(4_000_000_000);
        Some(jeton_net::acme::AcmeStatus {
            has_certificate: true,
            next_attempt,
            last_error: None,
            reload: jeton_net::acme::ReloadEffect::Orders { left: 5 },
        })
    }
}

pub(super) struct World {
    pub(super) listener: Arc<AdminListener>,
    pub(super) ledger: Arc<VolatileLedger>,
    pub(super) cluster: Arc<members::TwoNodes>,
    pub(super) clock: Arc<ManualClock>,
}

pub(super) fn world() -> World {
    world_with(Box::new(FakeProfiles::default()))
}

fn world_with(profiles: Box<dyn ProfileSource>) -> World {
    let clock = Arc::new(ManualClock::at(UnixSeconds::new(NOW)));
    let ledger = Arc::new(VolatileLedger::new(UnixSeconds::new(NOW - 100), clock.clone()));
    let keys = KeyPurpose::ALL.map(|purpose| {
        let trusted = TrustedKey { purpose, key: *key(purpose).verifying_key() };
        (purpose.to_string().into(), trusted)
    });
    let redeemer = Arc::new(Redeemer::new(
        Keyring::new(keys).unwrap(),
        profiles,
        ledger.clone(),
        CacheSizes::default(),
    ));
    let cluster = Arc::new(members::TwoNodes::default());
    let service = Service::new(
        redeemer,
        ledger.clone(),
        cluster.clone(),
        Arc::default(),
        Arc::default(),
        Some(Arc::new(ValidUntil2100)),
    );
    World {
        listener: Arc::new(AdminListener::new(Arc::new(service), Some(Arc::new(members::Invites)))),
        ledger,
        cluster,
        clock,
    }
}

/// Returns a world whose node has a signing key.
pub(super) fn minting_world() -> World {
    let world = world();
    let public_url = "https://vpn.example.com".parse().unwrap();
    let minter = Minter::new(&key(KeyPurpose::Profile), public_url);
    world.listener.service.mint_with(Some(minter));
    world
}

fn key(purpose: KeyPurpose) -> SigningKey {
    SigningKey::from_seed(&[purpose as u8 + 1; 32])
}

pub(super) fn claims(purpose: Purpose) -> Claims {
    Claims {
        purpose,
        nonce: Nonce::new(Batch([9; 4]), [1; 12]),
        issued_at: UnixSeconds::new(NOW),
        lifetime: Lifetime::from_seconds(60).unwrap(),
        uses: UseLimit::Unlimited,
        user: UserName::new("root").unwrap(),
        network: None,
    }
}

pub(super) fn token(claims: &Claims) -> String {
    sign(claims, &key(claims.purpose.key_purpose())).unwrap().as_str().to_owned()
}

pub(super) fn admin(role: AdminRole) -> String {
    token(&claims(Purpose::Admin(role)))
}

impl World {
    async fn ask(
        &self,
        method: Method,
        uri: &str,
        bearer: &str,
        body: Value,
    ) -> (StatusCode, Value) {
        let app =
            test::init_service(App::new().configure(|app| configure(app, &self.listener))).await;
        let request = test::TestRequest::with_uri(uri)
            .method(method)
            .peer_addr("127.0.0.1:9".parse().unwrap())
            .insert_header(("Authorization", format!("Bearer {bearer}")))
            .set_json(body)
            .to_request();
        let response = test::call_service(&app, request).await;
        let status = response.status();
        let body = test::read_body(response).await;
        (status, serde_json::from_slice(&body).unwrap_or(Value::Null))
    }

    pub(super) async fn post(&self, uri: &str, bearer: &str, body: Value) -> (StatusCode, Value) {
        self.ask(Method::POST, uri, bearer, body).await
    }

    /// Spends a use of `user`'s unlimited token for a download whose certificate is valid for so
    /// many days. The first byte of the token's id is that of the name.
    pub(super) async fn issue(&self, user: &str, days: u64) {
        let claims = Claims {
            nonce: Nonce::new(Batch([user.as_bytes()[0]; 4]), [1; 12]),
            user: UserName::new(user).unwrap(),
            ..claims(Purpose::Profile(ProfileKind::UserLocked))
        };
        let mut request_id = [0; 16];
        jeton_core::os::random::fill(&mut request_id).unwrap();
        let issuance = Issuance {
            token: TokenRecord {
                token: TokenId { key_id: KeyId([1; 4]), nonce: claims.nonce },
                kind: ProfileKind::UserLocked,
                issued_at: claims.issued_at,
                expires_at: claims.expires_at(),
                uses: claims.uses,
                user: claims.user,
            },
            request_id: RequestId(request_id),
            public_key: PublicKeyHash::default(),
            made_at: UnixSeconds::new(NOW),
            not_after: UnixSeconds::new(NOW + days * 86_400),
            node: NodeId(1),
        };
        let _grant = self.ledger.issue(issuance).await.unwrap().unwrap();
    }

    /// Allows or denies autologin for the user in the path, as an admin.
    async fn permit(&self, user: &str, allowed: bool) -> (StatusCode, Value) {
        let uri = format!("/api/v1/users/{user}/autologin");
        let request = json!({ "allowed": allowed });
        self.ask(Method::PUT, &uri, &admin(AdminRole::Admin), request).await
    }

    async fn get(&self, uri: &str, bearer: &str) -> (StatusCode, Value) {
        self.ask(Method::GET, uri, bearer, Value::Null).await
    }
}
