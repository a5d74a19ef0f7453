//! The sign-in of `jeton sign-in test`. It takes the path of a user's sign-in, but binds no account
//! and opens no session. Its secret stays here, so any browser can make it.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use jeton_api::json::sign_in::{SignInTest, SignInTestResult};
use parking_lot::Mutex;

use super::accounts::Accounts;
use super::attempt::{SignInAttempt, SignInTarget};
use super::explanation::explain;
use super::names::namesakes;
use super::oidc::Callback;
use super::provider_identity::ProviderAccount;
use super::refusal::{NameObstacle, SignInRefusal};

/// How long a test waits for its sign-in, and shows the result.
const LIFETIME: Duration = Duration::from_hours(1);

/// The claims that are about the token or the provider's session, and not about the account.
const HIDDEN_CLAIMS: [&str; 9] =
    ["at_hash", "c_hash", "exp", "iat", "jti", "nbf", "nonce", "sid", "_claim_sources"];

/// The latest test of this node.
#[derive(Default)]
pub(super) struct LatestTrial(Mutex<Option<SignInTrial>>);

#[derive(Clone)]
struct SignInTrial {
    attempt: SignInAttempt,
    test: SignInTest,
    begun: Instant,
}

impl SignInTrial {
    fn waits_for(&self, callback: &Callback) -> bool {
        self.test.result.is_none()
            && self.attempt.proofs(SignInTarget::Test).state == callback.state
    }
}

impl LatestTrial {
    pub(super) async fn begin(&self, accounts: &Accounts) -> Result<SignInTest, SignInRefusal> {
        let attempt = SignInAttempt::begin("")?;
        let redirect = accounts.user_callback();
        let address =
            accounts.provider.authorization_url(&attempt, SignInTarget::Test, &redirect).await?;

        let test = SignInTest {
            address,
            warnings: accounts.settings.warnings(),
            settings_hash: accounts.settings.content_hash(),
            result: None,
        };
        *self.0.lock() = Some(SignInTrial { attempt, test: test.clone(), begun: Instant::now() });
        Ok(test)
    }

    pub(super) fn get(&self) -> Option<SignInTest> {
        self.current().map(|trial| trial.test)
    }

    /// Ends the test that `callback` belongs to. Returns `false` if this node has no such test.
    pub(super) async fn finish(
        &self,
        accounts: &Accounts,
        callback: &Callback,
        client: IpAddr,
    ) -> bool {
        let Some(trial) = self.current().filter(|trial| trial.waits_for(callback)) else {
            return false;
        };
        let mut result = SignInTestResult::default();
        if let Err(refusal) = decide(accounts, &trial, callback, client, &mut result).await {
            result.refusal = Some(refusal.to_string());
        }

        if let Some(trial) = self.0.lock().as_mut().filter(|trial| trial.waits_for(callback)) {
            trial.test.result = Some(result);
        }
        true
    }

    fn current(&self) -> Option<SignInTrial> {
        let mut latest = self.0.lock();
        latest.take_if(|trial| trial.begun.elapsed() > LIFETIME);
        latest.clone()
    }
}

/// Fills in `result` as far as a real sign-in would get. An error is not about the account.
async fn decide(
    accounts: &Accounts,
    trial: &SignInTrial,
    callback: &Callback,
    client: IpAddr,
    result: &mut SignInTestResult,
) -> Result<(), SignInRefusal> {
    let redirect = accounts.user_callback();
    let target = SignInTarget::Test;
    let claims = accounts.claims(&trial.attempt, target, callback, &redirect, client).await?;
    result.claims.clone_from(&claims);
    result.claims.retain(|name, _| !HIDDEN_CLAIMS.contains(&name.as_str()));

    let account = ProviderAccount::new(claims, &accounts.settings)?;
    result.is_user = account.is_user();
    result.role = account.role();
    result.user = accounts.bound_user(&account)?;
    result.is_bound = result.user.is_some();
    let admitted = if result.is_user || result.role.is_some() {
        accounts.user_for(&account).await
    } else {
        Err(account.not_admitted())
    };

    match admitted {
        Ok(user) => result.user = Some(user),
        Err(refusal) => {
            let is_taken =
                matches!(refusal, SignInRefusal::NeedsApproval(NameObstacle::Taken(_), _));
            let known = if is_taken { known_as(accounts, &account).await? } else { String::new() };
            result.refusal = Some(known + &explain(&refusal, &account));
        }
    }
    Ok(())
}

/// Returns the beginning of a refusal: the users to whom `account` may belong, if there are any.
async fn known_as(
    accounts: &Accounts,
    account: &ProviderAccount<'_>,
) -> Result<String, SignInRefusal> {
    let server = accounts.server_names().await?;
    let state = accounts.state()?;
    let mut users = Vec::new();
    for (user, _) in namesakes(account, &state, &server) {
        let remark = if state.is_name_blocked(&user) { " (blocked)" } else { "" };
        users.push(format!("{user}{remark}"));
    }
    Ok(if users.is_empty() {
        String::new()
    } else {
        format!("this may be {}: ", users.join(" or "))
    })
}
