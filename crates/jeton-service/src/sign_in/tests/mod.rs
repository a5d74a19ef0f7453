//! Two nodes on one ledger in memory, and a provider without a network. Only the first node mints.

mod accounts;
mod calls;
mod cookies;
mod names;
mod protocol;
mod refusals;

use std::collections::HashMap;
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::num::NonZeroU32;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use jeton_access::people::sources::PeopleSources;
use jeton_core::keyring::{Keyring, encode_any_private};
use jeton_core::os::clock::ManualClock;
use jeton_core::profile::{IssuedProfiles, Passwords, SharedFiles};
use jeton_core::token::{KeyPurpose, SigningKey, TrustedKey, UserName};
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::volatile::VolatileLedger;
use jeton_ledger::{AccessChange, AccountHash, Ledger as _, NodeId, RegistryChange};
use jeton_mint::Minter;
use jeton_net::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use jeton_redeem::Redeemer;
use jeton_redeem::ca::{CertificateAuthority, NewAuthority};
use jeton_redeem::cache::CacheSizes;
use jeton_redeem::issuing::Issuer;
use parking_lot::Mutex;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use url::{Url, form_urlencoded};

use super::fuzzing::{NOW, example_settings, json_response, public_key, signed_token};
use super::oidc::http::{ProviderCall, ProviderTransport};
use super::oidc::messages::ProviderResponse;
use super::oidc::{AccountClaims, OidcError};
use super::*;

const ISSUER: &str = "https://login.example.com";
const CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const DAY: u64 = 86_400;

fn user(name: &str) -> UserName {
    UserName::new(name).unwrap()
}

/// Returns `base` with the fields of `changes`, of which `null` removes one.
fn changed(base: &Value, changes: &Value) -> Value {
    let mut fields = object(base);
    fields.extend(object(changes));
    fields.retain(|_, value| !value.is_null());
    fields.into()
}

fn object(value: &Value) -> AccountClaims {
    value.as_object().unwrap().clone()
}

fn member(subject: &str, name: &str) -> Value {
    json!({ "sub": subject, "preferred_username": name, "groups": ["vpn"] })
}

fn token_claims(nonce: &str) -> Value {
    let now = NOW.get();
    json!({ "iss": ISSUER, "sub": "1", "aud": "jeton", "iat": now, "exp": now + 300, "nonce": nonce })
}

fn configuration() -> Value {
    json!({
        "issuer": ISSUER,
        "authorization_endpoint": format!("{ISSUER}/authorize?tenant=1"),
        "token_endpoint": format!("{ISSUER}/token"),
        "jwks_uri": format!("{ISSUER}/keys"),
    })
}

#[derive(Default)]
struct FakeProvider {
    is_down: bool,
    refuses_secret: bool,
    published_key: u8,
    signing_key: u8,
    /// The challenge and the claims of each code. A code works any number of times.
    codes: Vec<(String, Value)>,
    calls: Vec<String>,
}

impl FakeProvider {
    fn tokens(&self, call: &ProviderCall) -> Value {
        assert_eq!(call.authorization.as_deref().unwrap(), "Basic amV0b246YSUzQWI=", "jeton:a%3Ab");
        if self.refuses_secret {
            return json!({ "error": "invalid_client" });
        }
        let form: HashMap<_, _> =
            form_urlencoded::parse(call.form.as_ref().unwrap().as_bytes()).collect();
        let hash = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(form["code_verifier"].as_bytes()));
        let known = form["code"].parse().ok().and_then(|code: usize| self.codes.get(code));
        let Some((_, claims)) = known.filter(|(challenge, _)| *challenge == hash) else {
            return json!({ "error": "invalid_grant" });
        };
        let header = json!({ "alg": "EdDSA", "kid": self.signing_key.to_string() });
        let token = signed_token(&header, claims.to_string().as_bytes(), self.signing_key);
        json!({ "id_token": token, "access_token": "a", "token_type": "Bearer" })
    }
}

impl ProviderTransport for Mutex<FakeProvider> {
    fn send(&self, call: &ProviderCall) -> Result<ProviderResponse, OidcError> {
        let mut provider = self.lock();
        let path = call.url.strip_prefix(ISSUER).unwrap();
        provider.calls.push(path.to_owned());
        if provider.is_down {
            return Err(OidcError::Unreachable("down".to_owned()));
        }
        Ok(json_response(&match path {
            "/keys" => json!({ "keys": [public_key(provider.published_key)] }),
            "/token" => provider.tokens(call),
            _ => configuration(),
        }))
    }
}

/// A node that never answers, and the node that mints.
#[derive(Debug)]
struct TwoPeers(Arc<SignIn>);

impl NodeCalls for TwoPeers {
    fn members(&self) -> Vec<PeerAddress> {
        [1, 2].map(|id| PeerAddress { node_id: NodeId(id), address: String::new() }).into()
    }

    fn knows_members(&self) -> bool {
        true
    }

    fn call<'a>(
        &'a self,
        to: &'a PeerAddress,
        topic: NodeTopic,
        message: Vec<u8>,
        _: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>> {
        assert_eq!(topic.path(), "/account");
        if to.node_id == NodeId(1) {
            return Box::pin(std::future::pending());
        }
        Box::pin(async move {
            self.0.answer_peer(&message).await.map(Into::into).ok_or(NodeCallError::NoAnswer)
        })
    }
}

struct World {
    _dir: tempfile::TempDir,
    clock: Arc<ManualClock>,
    ledger: Arc<VolatileLedger>,
    redeemer: Arc<Redeemer>,
    provider: Arc<Mutex<FakeProvider>>,
    minting: Arc<SignIn>,
    relaying: Arc<SignIn>,
}

fn minter() -> Minter {
    Minter::new(&SigningKey::from_seed(&[1; 32]), "https://vpn.example.com".parse().unwrap())
}

fn keys(purpose: KeyPurpose) -> Keyring {
    let key = *SigningKey::from_seed(&[1; 32]).verifying_key();
    Keyring::new([("key".into(), TrustedKey { purpose, key })]).unwrap()
}

fn world() -> World {
    let dir = tempfile::tempdir().unwrap();
    let [certificate, key, template] = ["ca.crt", "ca.key", "client"].map(|it| dir.path().join(it));
    let new = NewAuthority::root("a root", NOW, NOW.plus(999 * DAY)).unwrap();
    fs::write(&certificate, &new.certificates).unwrap();
    fs::write(&key, &*encode_any_private(&new.key, None).unwrap()).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    fs::write(&template, "client\nremote h 1\ndev tun\nremote-cert-tls server\n").unwrap();
    let authority = CertificateAuthority::read(&certificate, &key, None, NOW).unwrap();
    let files = SharedFiles { template, tls_key: None };
    let profiles = IssuedProfiles::open(files, certificate, 365 * DAY, Passwords::None).unwrap();

    let clock = Arc::new(ManualClock::at(NOW));
    let ledger = Arc::new(VolatileLedger::new(NOW.minus(100), clock.clone()));
    let keys = keys(KeyPurpose::Profile);
    let redeemer =
        Arc::new(Redeemer::new(keys, Box::new(profiles), ledger.clone(), CacheSizes::default()));
    let days_max = NonZeroU32::new(365).unwrap();
    redeemer.issuing.replace_issuer(Some(Issuer { authority, duplicate_cn: false, days_max }));
    let sources = AccountSources {
        people: Arc::new(PeopleSources::new(
            redeemer.profiles.clone(),
            ledger.clone(),
            Arc::default(),
        )),
        keys: redeemer.keys.clone(),
        ledger: ledger.clone(),
        activity: Arc::default(),
    };

    let minting = Arc::new(SignIn::new(sources.clone()));
    let relaying = Arc::new(SignIn::new(sources));
    relaying.configure(Some(&example_settings()), None);
    relaying.relay_to(Arc::new(TwoPeers(minting.clone())));
    let world =
        World { _dir: dir, clock, ledger, redeemer, provider: Arc::default(), minting, relaying };
    world.configure(example_settings());
    world
}

impl World {
    fn configure(&self, settings: SignInSettings) {
        let settings = Arc::new(settings);
        let provider =
            OidcProvider::new(settings.clone(), "a:b".to_owned().into(), self.provider.clone());
        self.minting.sign_in_with(settings, provider, Arc::new(minter()));
    }

    async fn ask(&self, request: AccountRequest) -> Result<AccountAnswer, SignInRefusal> {
        self.relaying.ask(request, CLIENT).await
    }

    /// Signs in at the provider's `address` as an account with `claims`.
    fn visit(&self, address: &str, claims: &Value) -> Callback {
        let query: HashMap<_, _> =
            Url::parse(address).unwrap().query_pairs().into_owned().collect();
        assert_eq!((&*query["tenant"], &*query["code_challenge_method"]), ("1", "S256"));
        let codes = &mut self.provider.lock().codes;
        codes.push((
            query["code_challenge"].clone(),
            changed(&token_claims(&query["nonce"]), claims),
        ));
        Callback::parse(&format!("state={}&code={}", query["state"], codes.len() - 1)).unwrap()
    }

    async fn begin(&self, claims: &Value) -> Result<(SignInAttempt, Callback), SignInRefusal> {
        let attempt = SignInAttempt::begin("").unwrap();
        let answer = self.ask(AccountRequest::Begin(attempt.clone())).await?;
        let AccountAnswer::GoTo(address) = answer else { panic!("no address") };
        Ok((attempt, self.visit(&address, claims)))
    }

    async fn sign_in(&self, claims: &Value) -> Result<SessionText, SignInRefusal> {
        let (attempt, callback) = self.begin(claims).await?;
        let answer = self.ask(AccountRequest::Finish(attempt, callback)).await?;
        match answer {
            AccountAnswer::SignedIn(session) => Ok(session),
            AccountAnswer::Refused(refused) => Err(refused.refusal),
            AccountAnswer::Done | AccountAnswer::GoTo(_) | AccountAnswer::Devices(_) => {
                panic!("no session")
            }
        }
    }

    async fn show(&self, session: &SessionText) -> Result<AccountView, SignInRefusal> {
        let answer = self.ask(AccountRequest::Show(session.clone())).await?;
        let AccountAnswer::Devices(view) = answer else { panic!("no devices") };
        Ok(view)
    }

    async fn block(&self, name: &str) {
        self.ledger.change_access(AccessChange::Block { user: user(name), at: NOW }).await.unwrap();
    }

    async fn bind(&self, subject: &str, name: &str) {
        let account = AccountHash::new(ISSUER, subject);
        let change = RegistryChange::BindAccount { account, user: user(name), may_adopt: true };
        self.ledger.register(vec![change]).await.unwrap();
    }

    fn calls(&self, path: &str) -> usize {
        self.provider.lock().calls.iter().filter(|call| call.contains(path)).count()
    }

    fn known_users(&self) -> usize {
        self.ledger.copy().state.known_users().count()
    }
}
