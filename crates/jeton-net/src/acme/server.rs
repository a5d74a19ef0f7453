//! The requests to the ACME server: the account, the steps of an order, and advice on renewing.

use std::fmt::Display;
use std::ops::Range;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyper::StatusCode;
use instant_acme::{
    Account, AuthorizationState, AuthorizationStatus, CertificateIdentifier, ChallengeStatus,
    ChallengeType, Error, ExternalAccountKey, Identifier, NewAccount, NewOrder, Order, Problem,
};
use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use zeroize::Zeroizing;

use super::error::{AcmeError, AcmeStep, OrderEffect, shorten};
use super::http::{RecordingClient, network_client};
use super::order::ChallengeResponse;
use super::{AcmeSettings, ChallengeMethod};

/// Let's Encrypt certifies IP addresses only with this profile.
const PROFILE_OF_ADDRESSES: &str = "shortlived";

/// A connection to the ACME server.
pub(super) struct AcmeServer<'a> {
    settings: &'a AcmeSettings,
    client: RecordingClient,
}

/// Returns what is wrong with the files that the settings name.
pub fn check_settings(settings: &AcmeSettings) -> Vec<String> {
    let errors = [network_client(settings).err(), external_account(settings).err()];
    errors.into_iter().flatten().map(|error| error.message).collect()
}

impl<'a> AcmeServer<'a> {
    pub(super) const fn new(settings: &'a AcmeSettings, client: RecordingClient) -> Self {
        Self { settings, client }
    }

    /// Returns the seconds that the last response has asked to wait.
    pub(super) fn retry_after(&self) -> Option<u64> {
        self.client.last_response().retry_after
    }

    /// Registers an account, and returns it with its credentials as JSON.
    pub(super) async fn register(&self) -> Result<(Account, Zeroizing<String>), AcmeError> {
        let contact = self.contact();
        let contact = contact.as_deref();
        let request = NewAccount {
            contact: contact.as_slice(),
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let external = external_account(self.settings)?;

        let (account, credentials) = Account::builder_with_http(Box::new(self.client.clone()))
            .create(&request, self.settings.directory.clone(), external.as_ref())
            .await
            .map_err(|error| self.explain(AcmeStep::Register, &error))?;
        let json = serde_json::to_string(&credentials)
            .map_err(|error| self.explain(AcmeStep::Register, &error.into()))?;
        Ok((account, Zeroizing::new(json)))
    }

    /// Returns the account that has these stored `credentials`.
    pub(super) async fn account(&self, credentials: &str) -> Result<Account, AcmeError> {
        let builder = Account::builder_with_http(Box::new(self.client.clone()));
        let account = match serde_json::from_str(credentials) {
            Ok(credentials) => builder.from_credentials(credentials).await,
            Err(_) => Err(Error::KeyRejected),
        };
        account.map_err(|error| self.explain(AcmeStep::Connect, &error))
    }

    /// Returns `true` if the account may not even confirm its own contact address. The ACME server
    /// refuses every request of a deactivated account. Source: RFC 8555, section 7.3.6.
    pub(super) async fn is_deactivated(&self, account: &Account) -> bool {
        let contact = self.contact();
        let Err(error) = account.update_contacts(contact.as_deref().as_slice()).await else {
            return false;
        };
        let effect = self.explain(AcmeStep::Submit, &error).effect;
        matches!(effect, OrderEffect::Unauthorized | OrderEffect::AccountGone)
    }

    fn contact(&self) -> Option<String> {
        self.settings.contact.as_ref().map(|address| format!("mailto:{address}"))
    }

    /// Creates an order for the host.
    pub(super) async fn new_order(
        &self,
        account: &Account,
        replaces: Option<CertificateIdentifier<'_>>,
    ) -> Result<Order, AcmeError> {
        let host = &self.settings.host;
        let address = host.parse().ok();
        let identifiers = [address.map_or_else(|| Identifier::Dns(host.clone()), Identifier::Ip)];
        let is_short_lived = address.is_some()
            && account.profiles().any(|profile| profile.name == PROFILE_OF_ADDRESSES);
        let request = || {
            let order = NewOrder::new(&identifiers);
            if is_short_lived { order.profile(PROFILE_OF_ADDRESSES) } else { order }
        };
        let explain = |error| self.explain(AcmeStep::Submit, &error);

        if let Some(old) = replaces {
            let order = account.new_order(&request().replaces(old)).await;
            if order.is_ok() || self.retry_after().is_some() {
                return order.map_err(explain);
            }
            // The ACME server may not know the old certificate, or may regard it as replaced.
        }
        account.new_order(&request()).await.map_err(explain)
    }

    /// Returns the present state of the order at `url`.
    pub(super) async fn order(&self, account: &Account, url: &str) -> Result<Order, AcmeError> {
        account.order(url.to_owned()).await.map_err(|error| self.explain(AcmeStep::Fetch, &error))
    }

    /// Asks the ACME server to validate the host, after `publish` has made all nodes ready for that.
    /// Returns `None` if there is nothing to validate.
    pub(super) async fn start_validation(
        &self,
        order: &mut Order,
        publish: impl AsyncFn(&ChallengeResponse) -> Result<(), AcmeError>,
    ) -> Result<Option<ChallengeResponse>, AcmeError> {
        let mut authorizations = order.authorizations();
        let Some(authorization) = authorizations.next().await else { return Ok(None) };
        let mut authorization =
            authorization.map_err(|error| self.explain(AcmeStep::Fetch, &error))?;
        if authorization.status != AuthorizationStatus::Pending {
            return Ok(None);
        }

        let preferred = challenge_type(self.settings.challenge_method(false));
        let is_fallback = authorization.challenges.iter().all(|offer| offer.r#type != preferred);
        let method = self.settings.challenge_method(is_fallback);
        let not_offered = no_usable_challenge(&authorization);
        let mut challenge = authorization.challenge(challenge_type(method)).ok_or(not_offered)?;

        let key_authorization = challenge.key_authorization().as_str().to_owned();
        let response = ChallengeResponse { key_authorization, is_fallback };
        publish(&response).await?;
        if challenge.status != ChallengeStatus::Pending {
            return Ok(Some(response));
        }

        let started = challenge.set_ready().await;
        let was_accepted = self.client.last_response().status == Some(StatusCode::OK);
        match started {
            Ok(()) => Ok(Some(response)),
            // Some ACME servers validate before they answer.
            Err(Error::Api(problem)) if was_accepted => {
                Err(AcmeError::invalid_order(Some(&problem), Some(method), &self.settings.host))
            }
            Err(error) => Err(self.explain(AcmeStep::Submit, &error)),
        }
    }

    /// Returns why `order` has failed. `challenge` is the challenge that was being validated.
    pub(super) async fn explain_failed_order(
        &self,
        order: &mut Order,
        challenge: Option<&ChallengeResponse>,
    ) -> AcmeError {
        let problem = challenge_problem(order).await.or_else(|| order.state().error.clone());
        let method = challenge.map(|used| self.settings.challenge_method(used.is_fallback));
        AcmeError::invalid_order(problem.as_ref(), method, &self.settings.host)
    }

    /// Asks the ACME server to sign a certificate for `key`, which is in PEM.
    pub(super) async fn finalize(&self, order: &mut Order, key: &str) -> Result<(), AcmeError> {
        let request = certificate_request(&self.settings.host, key).map_err(|error| {
            AcmeError::new(OrderEffect::Refused, format!("cannot request a certificate: {error}"))
        })?;
        order.finalize_csr(&request).await.map_err(|error| self.explain(AcmeStep::Submit, &error))
    }

    /// Downloads the chain of a valid order, as PEM.
    pub(super) async fn chain(&self, order: &mut Order) -> Result<String, AcmeError> {
        match order.certificate().await {
            Ok(Some(chain)) if chain.contains("-----END CERTIFICATE-----") => Ok(chain),
            Ok(_) => Err(AcmeError::new(
                OrderEffect::Temporary,
                "the ACME server has sent something other than a certificate",
            )),
            Err(error) => Err(self.explain(AcmeStep::Fetch, &error)),
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the library may add kinds")]
    fn explain(&self, step: AcmeStep, error: &Error) -> AcmeError {
        let response = self.client.last_response();
        let effect = match (step, response.status) {
            (AcmeStep::Connect | AcmeStep::Register, _) => OrderEffect::Outage,
            (_, Some(StatusCode::NOT_FOUND | StatusCode::GONE)) => OrderEffect::Missing,
            _ => OrderEffect::Temporary,
        };
        let explained = match error {
            Error::Api(problem) => AcmeError::refusal(step, problem, self.settings),
            Error::KeyRejected => AcmeError::new(
                OrderEffect::AccountGone,
                "the stored ACME account is damaged. jeton registers a new account",
            ),
            Error::Json(error) => {
                let cause = shorten(&error.to_string());
                let message = format!("the reply is not ACME ({cause}). Check `acme.directory`");
                AcmeError::new(effect, message)
            }
            other => AcmeError::new(effect, shorten(&other.to_string())),
        };
        AcmeError { retry_after: response.retry_after, ..explained }
    }
}

/// Returns when the ACME server suggests renewing a certificate, and when to ask again.
pub(super) async fn renewal_advice(
    account: &Account,
    certificate: &CertificateIdentifier<'_>,
) -> Option<(Range<UnixSeconds>, Duration)> {
    let (info, again) = account.renewal_info(certificate).await.ok()?;
    let seconds = |time: i64| UnixSeconds::new(time.try_into().unwrap_or_default());
    let start = seconds(info.suggested_window.start.unix_timestamp());
    let end = seconds(info.suggested_window.end.unix_timestamp());
    Some((start..end, again))
}

/// Returns a new private key, as PEM.
pub(super) fn generate_key() -> Result<Zeroizing<String>, AcmeError> {
    let key = jeton_core::x509::params::generate_key().map(Zeroizing::new).map_err(|error| {
        AcmeError::new(OrderEffect::Outage, format!("cannot generate a key: {error}"))
    })?;
    Ok(Zeroizing::new(key.serialize_pem()))
}

const fn challenge_type(method: ChallengeMethod) -> ChallengeType {
    match method {
        ChallengeMethod::TlsAlpn => ChallengeType::TlsAlpn01,
        ChallengeMethod::Http(_) => ChallengeType::Http01,
    }
}

fn no_usable_challenge(authorization: &AuthorizationState) -> AcmeError {
    let has_alternative = authorization
        .challenges
        .iter()
        .any(|offer| matches!(offer.r#type, ChallengeType::Http01 | ChallengeType::TlsAlpn01));
    let message = if has_alternative {
        "the ACME server does not offer the challenge that `acme.challenge` names. Set it to \"auto\""
    } else {
        "the ACME server offers neither http-01 nor tls-alpn-01. For dns-01, get the certificate with \
         another program, such as certbot"
    };
    AcmeError::new(OrderEffect::Refused, message)
}

/// Returns why the validation has failed, which the order itself need not say.
async fn challenge_problem(order: &mut Order) -> Option<Problem> {
    let mut authorizations = order.authorizations();
    let authorization = authorizations.next().await?.ok()?;
    authorization.challenges.iter().find_map(|challenge| challenge.error.clone())
}

/// Returns the request in DER. It has no subject: Let's Encrypt refuses an address as common name.
fn certificate_request(host: &str, key: &str) -> Result<Vec<u8>, rcgen::Error> {
    let mut params = CertificateParams::new([host.to_owned()])?;
    params.distinguished_name = DistinguishedName::new();
    let key = Zeroizing::new(KeyPair::from_pem(key)?);
    Ok(params.serialize_request(&*key)?.der().to_vec())
}

fn external_account(settings: &AcmeSettings) -> Result<Option<ExternalAccountKey>, AcmeError> {
    let Some((id, file)) = &settings.external_account else { return Ok(None) };
    let unusable = |cause: &dyn Display| {
        let message = format!("`acme.eab_key_file`: {}: {cause}", file.display());
        AcmeError::new(OrderEffect::Outage, message)
    };

    let text = input::secret(file, input::KEY_MAX).map_err(|error| unusable(&error))?;
    match URL_SAFE_NO_PAD.decode(text.trim().trim_end_matches('=')).map(Zeroizing::new) {
        Ok(key) if !key.is_empty() => Ok(Some(ExternalAccountKey::new(id.clone(), &key))),
        Ok(_) | Err(_) => Err(unusable(&"expected the key in base64url, as the CA shows it")),
    }
}
