//! The calls to the provider, and the limits on the calls that an unknown client can cause.

use std::net::{IpAddr, Ipv4Addr};
use std::num::{NonZeroU32, NonZeroUsize};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::percent;
use jeton_core::token::UnixSeconds;
use jeton_net::https_client::on_own_thread;
use jeton_net::rate_limit::{Rate, RateLimiter, Subnet, SubnetRates};
use jeton_redeem::digest_cache::{DigestCache, KeyDigest};
use sha2::{Digest as _, Sha256};
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, timeout};
use url::{Url, form_urlencoded};
use zeroize::Zeroizing;

use super::error::{IdTokenFault, OidcError};
use super::http::{ProviderCall, ProviderTransport, TIMEOUT, network_client};
use super::id_token::{ProviderKeys, TokenContext};
use super::messages::{
    AccountClaims, Callback, Discovery, ProviderResponse, ProviderTokens, add_user_info,
};
use super::secret_refusals::SecretRefusals;
use crate::sign_in::attempt::{AttemptProofs, SignInAttempt, SignInTarget};
use crate::sign_in::settings::SignInSettings;

/// How long the provider's configuration and keys are used. A withdrawn key counts for this long.
const KEPT: Duration = Duration::from_mins(5);

/// How long a failure to fetch them is kept, and how old they may be in a check.
const KEPT_BRIEFLY: Duration = Duration::from_secs(2);

/// How often a token with an unknown key has the keys fetched again: at once, and then.
const KEY_FETCH_BURST: NonZeroU32 = NonZeroU32::new(10).unwrap();
const KEY_FETCH_INTERVAL: Duration = Duration::from_secs(10);

/// How many codes are being exchanged at a time.
const EXCHANGES_MAX: usize = 8;

/// How many codes that the provider does not accept are sent to it: of one client, and of all.
const CLIENT_FAILURES: Rate =
    Rate { burst: NonZeroU32::new(30).unwrap(), per_second: NonZeroU32::MIN };
const ALL_FAILURES: Rate =
    Rate { burst: NonZeroU32::new(200).unwrap(), per_second: NonZeroU32::new(20).unwrap() };

/// How many clients the limit tells apart, and how many finished attempts are remembered.
const REMEMBERED: NonZeroUsize = NonZeroUsize::new(10_000).unwrap();

/// The provider. Nothing is fetched before it is needed, so jeton starts while it is down.
pub struct OidcProvider {
    settings: Arc<SignInSettings>,
    secret: Zeroizing<String>,
    transport: Arc<dyn ProviderTransport>,
    discovery: Fetched<Discovery>,
    keys: Fetched<ProviderKeys>,
    key_fetches: RateLimiter,
    exchanges: Semaphore,
    client_failures: SubnetRates,
    all_failures: SubnetRates,
    /// The attempts that have succeeded, in case the provider accepts a code twice.
    finished: DigestCache<()>,
    secret_refusals: Arc<SecretRefusals>,
    opened: Instant,
}

/// The last result of fetching a document. Concurrent callers share one request.
struct Fetched<T>(Mutex<Option<(Instant, FetchResult<T>)>>);

type FetchResult<T> = Result<Arc<T>, OidcError>;

impl<T> Fetched<T> {
    async fn get(
        &self,
        age_max: Duration,
        fetch: impl Future<Output = Result<T, OidcError>>,
    ) -> FetchResult<T> {
        let mut last = self.0.lock().await;
        if let Some((at, result)) = &*last {
            let kept = if result.is_ok() { age_max } else { KEPT_BRIEFLY };
            if at.elapsed() < kept {
                return result.clone();
            }
        }
        let result = fetch.await.map(Arc::new);
        *last = Some((Instant::now(), result.clone()));
        result
    }
}

impl OidcProvider {
    /// Reads the client secret and `sign_in.ca_file`, but connects to nothing.
    pub fn open(settings: Arc<SignInSettings>) -> Result<Self, Failure> {
        let secret = read_secret(&settings)?;
        let transport = Arc::new(network_client(&settings)?);
        Ok(Self::new(settings, secret, transport))
    }

    pub(in crate::sign_in) fn new(
        settings: Arc<SignInSettings>,
        secret: Zeroizing<String>,
        transport: Arc<dyn ProviderTransport>,
    ) -> Self {
        Self {
            settings,
            secret,
            transport,
            discovery: Fetched(Mutex::default()),
            keys: Fetched(Mutex::default()),
            key_fetches: RateLimiter::every(KEY_FETCH_INTERVAL, KEY_FETCH_BURST, 1),
            exchanges: Semaphore::new(EXCHANGES_MAX),
            client_failures: SubnetRates::new(CLIENT_FAILURES, REMEMBERED),
            all_failures: SubnetRates::new(ALL_FAILURES, NonZeroUsize::MIN),
            finished: DigestCache::recently_used(REMEMBERED.get() as u64, None),
            secret_refusals: Arc::default(),
            opened: Instant::now(),
        }
    }

    /// Keeps what `earlier` has learned about the client secret, if that is still the same.
    pub(in crate::sign_in) fn continue_from(&mut self, earlier: &Self) {
        if self.secret == earlier.secret
            && self.settings.client_id == earlier.settings.client_id
            && self.settings.issuer == earlier.settings.issuer
        {
            self.secret_refusals = Arc::clone(&earlier.secret_refusals);
        }
    }

    /// Returns `true` if the provider keeps refusing jeton's requests without saying why.
    pub(in crate::sign_in) fn is_secret_suspect(&self) -> bool {
        self.secret_refusals.is_suspect()
    }

    /// Checks that the provider sends its configuration and keys, and has not refused the secret.
    pub async fn check(&self) -> Result<(), OidcError> {
        let discovery = self.discovery(KEPT_BRIEFLY).await?;
        self.keys(&discovery, KEPT_BRIEFLY).await?;
        if self.secret_refusals.is_refused() {
            return Err(OidcError::ClientRefused);
        }
        Ok(())
    }

    /// Returns the address at which a person signs in, and from which the browser comes back to
    /// `redirect`.
    pub(in crate::sign_in) async fn authorization_url(
        &self,
        attempt: &SignInAttempt,
        target: SignInTarget,
        redirect: &str,
    ) -> Result<String, OidcError> {
        let proofs = attempt.proofs(target);
        let discovery = self.discovery(KEPT).await?;
        let mut url = Url::parse(&discovery.authorization_endpoint)
            .map_err(|_| OidcError::Malformed("configuration"))?;
        let challenge = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(&proofs.verifier));
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.settings.client_id)
            .append_pair("redirect_uri", redirect)
            .append_pair("scope", &discovery.scope(&self.settings))
            .append_pair("state", &proofs.state)
            .append_pair("nonce", &proofs.nonce)
            .append_pair("code_challenge", &challenge)
            .append_pair("code_challenge_method", "S256");
        if attempt.asks_for_account {
            url.query_pairs_mut().append_pair("prompt", discovery.account_prompt(&self.settings));
        }
        Ok(url.into())
    }

    /// Returns the claims of the account that has signed in. The caller has found `proofs` by the
    /// state in `callback`.
    pub(in crate::sign_in) async fn authenticate(
        &self,
        proofs: &AttemptProofs,
        callback: &Callback,
        redirect: &str,
        client: IpAddr,
        now: UnixSeconds,
    ) -> Result<AccountClaims, OidcError> {
        let attempt = KeyDigest::from_key(&proofs.state);
        if self.finished.get(attempt).is_some() {
            return Err(OidcError::Repeated);
        }
        let discovery = self.discovery(KEPT).await?;
        let call = self.token_call(&discovery, callback.code(&discovery)?, proofs, redirect);
        let tokens = self.exchange(call, client).await?;

        let claims = self.read_claims(&discovery, &tokens, proofs, now).await;
        match &claims {
            Ok(_) => self.finished.insert(attempt, Arc::new(())),
            Err(error) => tracing::warn!(%error, "sign-in refused"),
        }
        claims
    }

    /// Source: RFC 6749, sections 2.3.1 and 4.1.3.
    fn token_call(
        &self,
        discovery: &Discovery,
        code: &str,
        proofs: &AttemptProofs,
        redirect: &str,
    ) -> ProviderCall {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "authorization_code")
            .append_pair("code", code)
            .append_pair("redirect_uri", redirect)
            .append_pair("code_verifier", &proofs.verifier);

        let id = &self.settings.client_id;
        let mut authorization = None;
        if discovery.wants_secret_in_form() {
            form.append_pair("client_id", id).append_pair("client_secret", &self.secret);
        } else {
            let pair = format!("{}:{}", percent::encode(id), percent::encode(&self.secret));
            authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(pair)).into());
        }
        let url = discovery.token_endpoint.clone();
        ProviderCall { url, authorization, form: Some(form.finish().into()) }
    }

    /// Exchanges a code. Anyone can invent codes, so those that fail are limited. A code that the
    /// provider accepts costs nothing, so that a whole office can sign in from one address.
    async fn exchange(
        &self,
        call: ProviderCall,
        client: IpAddr,
    ) -> Result<ProviderTokens, OidcError> {
        let Ok(_permit) = timeout(TIMEOUT, self.exchanges.acquire()).await else {
            return Err(OidcError::TooOften);
        };
        let limits = [
            (&self.client_failures, Subnet::containing(client)),
            (&self.all_failures, Subnet::containing(Ipv4Addr::UNSPECIFIED.into())),
        ];
        for (limit, subnet) in limits {
            limit.admit(subnet, self.opened.elapsed()).map_err(|_| OidcError::TooOften)?;
        }

        let tokens = self.send(call).await.and_then(|response| ProviderTokens::parse(&response));
        match &tokens {
            Ok(_) => {
                self.secret_refusals.clear();
                for (limit, subnet) in limits {
                    limit.refund(subnet);
                }
            }
            Err(error) if self.secret_refusals.note(error) => {
                tracing::error!(%error, "signing in fails");
            }
            // Below the default level, because anyone can cause it.
            Err(error) => tracing::debug!(%error, "sign-in refused"),
        }
        tokens
    }

    /// Verifies the ID token, and adds the claims that some providers have only in UserInfo.
    async fn read_claims(
        &self,
        discovery: &Discovery,
        tokens: &ProviderTokens,
        proofs: &AttemptProofs,
        now: UnixSeconds,
    ) -> Result<AccountClaims, OidcError> {
        let settings = &*self.settings;
        let access_token = tokens.access_token.as_str();
        let context = TokenContext { settings, nonce: &proofs.nonce, access_token, now };
        let mut verified = self.keys(discovery, KEPT).await?.verify(&tokens.id_token, &context);
        if verified == Err(IdTokenFault::Signature)
            && self.key_fetches.admit((), self.opened.elapsed()).is_ok()
        {
            let new_keys = self.keys(discovery, Duration::ZERO).await?;
            verified = new_keys.verify(&tokens.id_token, &context);
        }
        let mut claims = verified?;

        let Some(url) = discovery.userinfo_endpoint.clone() else { return Ok(claims) };
        let authorization = Some(format!("Bearer {access_token}").into());
        let response = self.send(ProviderCall { url, authorization, form: None }).await;
        let is_complete = claims.contains_key(&settings.name_claim)
            && (claims.contains_key(&settings.groups_claim) || !settings.needs_groups());
        match response.and_then(|response| response.read("UserInfo")) {
            Ok(info) => add_user_info(&mut claims, info)?,
            Err(OidcError::Unreachable(_) | OidcError::Status(..)) if is_complete => {}
            // AD FS refuses its own access tokens there, so no later attempt would get more claims.
            Err(OidcError::Status(_, 401 | 403)) => {}
            Err(error) => return Err(error),
        }
        Ok(claims)
    }

    async fn discovery(&self, age_max: Duration) -> FetchResult<Discovery> {
        let issuer = self.settings.issuer.trim_end_matches('/');
        let fetch = async {
            let response = self.get(format!("{issuer}/.well-known/openid-configuration")).await;
            response
                .and_then(|response| Discovery::parse(&response, &self.settings))
                .inspect_err(|error| tracing::warn!(%error, "signing in fails"))
        };
        self.discovery.get(age_max, fetch).await
    }

    async fn keys(&self, discovery: &Discovery, age_max: Duration) -> FetchResult<ProviderKeys> {
        let fetch = async { ProviderKeys::parse(&self.get(discovery.jwks_uri.clone()).await?) };
        self.keys.get(age_max, fetch).await
    }

    async fn get(&self, url: String) -> Result<ProviderResponse, OidcError> {
        self.send(ProviderCall { url, ..ProviderCall::default() }).await
    }

    async fn send(&self, call: ProviderCall) -> Result<ProviderResponse, OidcError> {
        let transport = Arc::clone(&self.transport);
        let sent = on_own_thread(move || transport.send(&call)).await;
        sent.map_err(|error| OidcError::Unreachable(error.to_string()))?
    }
}

fn read_secret(settings: &SignInSettings) -> Result<Zeroizing<String>, Failure> {
    let hint = "write the provider's client secret, as one line, into the file that \
                `sign_in.client_secret_file` names; the service must be able to read it";
    let Some(file) = &settings.client_secret_file else {
        return Err(Failure::say("`sign_in.client_secret_file` is not set", hint));
    };
    let text = input::secret(file, input::KEY_MAX).map_err(|error| {
        Failure::say(format!("cannot read the client secret in {}: {error}", file.display()), hint)
    })?;

    let secret = text.trim();
    if secret.is_empty() || secret.contains(char::is_control) {
        return Err(Failure::say(
            format!("{} is empty, or has several lines", file.display()),
            hint,
        ));
    }
    Ok(secret.to_owned().into())
}
