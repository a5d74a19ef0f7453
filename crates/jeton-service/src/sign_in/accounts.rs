//! The sign-in at a node that mints: the provider vouches for an account, the rules admit it, and the
//! ledger binds it to a user. Nothing is stored before the rules have admitted the account.

use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_access::activity::{AccessEvent, Activity, Event, EventKind};
use jeton_access::people::binding::former_address_removal;
use jeton_access::people::sources::PeopleSources;
use jeton_core::os::random;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{AdminRole, Nonce, TokenId, UnixSeconds, UserName};
use jeton_ledger::{AccessChange, AccountHash, Ledger, RegistryChange, Revocation, State};
use jeton_mint::Minter;
use jeton_net::rate_limit::RateLimiter;
use jeton_openvpn::findings::ServerNames;
use jeton_redeem::KeyStore;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::addresses::user_callback;
use super::attempt::{SignInAttempt, SignInTarget};
use super::explanation::explain;
use super::names::choose_name;
use super::oidc::{AccountClaims, Callback, OidcProvider};
use super::provider_identity::ProviderAccount;
use super::refusal::{NameObstacle, RefusedSignIn, SignInRefusal};
use super::session::{SessionText, UserSession};
use super::settings::SignInSettings;

/// How many requests a signed-in user can make at once, and how many changes.
const USER_BURST: NonZeroU32 = NonZeroU32::new(300).unwrap();

/// How often a user can make one more request after that, and one more change.
const REQUEST_INTERVAL: Duration = Duration::from_millis(500);
const CHANGE_INTERVAL: Duration = Duration::from_mins(5);

/// How many users these limits tell apart.
const USERS_LIMITED: usize = 10_000;

/// For how many seconds a session may be newer than what this node has applied.
const NEW_SESSION_S: u64 = 10;

/// How long an operator's session lasts, in seconds. A change of groups counts after that.
const OPERATOR_SESSION_S: u64 = 60 * 60;

/// The parts of a node that a sign-in reads and changes.
#[derive(Clone)]
pub struct AccountSources {
    pub keys: Arc<KeyStore>,
    pub ledger: Arc<dyn Ledger>,
    pub people: Arc<PeopleSources>,
    pub activity: Arc<Activity>,
}

/// An operator for whom the provider has vouched. Only [`Accounts`] creates one.
#[derive(Debug)]
pub(crate) struct OperatorAccount {
    pub(crate) user: UserName,
    pub(crate) role: AdminRole,
    hash: AccountHash,
    opened_at: UnixSeconds,
    /// The settings that gave the role.
    settings: Arc<SignInSettings>,
}

impl OperatorAccount {
    pub(crate) fn expires_at(&self) -> UnixSeconds {
        self.opened_at.plus(OPERATOR_SESSION_S)
    }

    /// Returns `true` if neither the time, the ledger nor new `settings` have ended the session.
    pub(super) fn is_valid(
        &self,
        settings: &SignInSettings,
        state: &State,
        now: UnixSeconds,
    ) -> bool {
        now < self.expires_at()
            && *self.settings == *settings
            && state.allows_session(self.hash, &self.user, self.opened_at, now)
    }
}

/// Signs accounts in.
pub(super) struct Accounts {
    pub(super) settings: Arc<SignInSettings>,
    pub(super) provider: OidcProvider,
    pub(super) minter: Arc<Minter>,
    pub(super) sources: AccountSources,
    /// Held from the choice of a name to its binding. The ledger compares only the letters of two
    /// names, and not their looks.
    binding: tokio::sync::Mutex<()>,
    requests: RateLimiter,
    changes: RateLimiter,
    opened: Instant,
}

impl Accounts {
    pub(super) fn new(
        settings: Arc<SignInSettings>,
        provider: OidcProvider,
        minter: Arc<Minter>,
        sources: AccountSources,
    ) -> Self {
        Self {
            settings,
            provider,
            minter,
            sources,
            binding: tokio::sync::Mutex::default(),
            requests: RateLimiter::every(REQUEST_INTERVAL, USER_BURST, USERS_LIMITED),
            changes: RateLimiter::every(CHANGE_INTERVAL, USER_BURST, USERS_LIMITED),
            opened: Instant::now(),
        }
    }

    pub(super) fn user_callback(&self) -> String {
        user_callback(self.minter.public_url())
    }

    /// Ends a user's sign-in, and opens a session.
    pub(super) async fn sign_in_user(
        &self,
        attempt: &SignInAttempt,
        callback: &Callback,
        client: IpAddr,
    ) -> Result<SessionText, RefusedSignIn> {
        let target = SignInTarget::Account;
        let claims = self.claims(attempt, target, callback, &self.user_callback(), client).await?;
        let account = ProviderAccount::new(claims, &self.settings)?;
        self.open_session(&account, client).await.map_err(|why| logged(&account, why))
    }

    async fn open_session(
        &self,
        account: &ProviderAccount<'_>,
        client: IpAddr,
    ) -> Result<SessionText, SignInRefusal> {
        if !account.is_user() {
            return Err(account.not_admitted());
        }
        let user = self.admit(account, client).await?;
        self.store_mail_address(account, &user).await?;

        let id = TokenId { key_id: self.minter.key_id(), nonce: Nonce(random::bytes()?) };
        if self.state()?.is_session_revoked(id) {
            return Err(SignInRefusal::unavailable("the key in `admin.signing_key` is revoked"));
        }
        let session = UserSession { id, opened_at: self.now(), account: account.hash, user };
        self.record(&session.user, client, "signed in".to_owned());
        session.sign(&self.minter).map_err(SignInRefusal::unavailable)
    }

    /// Ends an operator's sign-in. Operators are bound to a name like users, or a changed claim
    /// would evade a block and forge the name in the audit log.
    pub(super) async fn sign_in_operator(
        &self,
        attempt: &SignInAttempt,
        callback: &Callback,
        redirect: &str,
        client: IpAddr,
    ) -> Result<OperatorAccount, RefusedSignIn> {
        let target = SignInTarget::AdminPages;
        let claims = self.claims(attempt, target, callback, redirect, client).await?;
        let account = ProviderAccount::new(claims, &self.settings)?;
        let role = account.role().ok_or_else(|| logged(&account, account.not_admitted()))?;
        let user = self.admit(&account, client).await.map_err(|why| logged(&account, why))?;

        let settings = Arc::clone(&self.settings);
        Ok(OperatorAccount { user, role, hash: account.hash, opened_at: self.now(), settings })
    }

    /// Returns what the provider says about the account that has made `attempt`.
    pub(super) async fn claims(
        &self,
        attempt: &SignInAttempt,
        target: SignInTarget,
        callback: &Callback,
        redirect: &str,
        client: IpAddr,
    ) -> Result<AccountClaims, SignInRefusal> {
        let proofs = attempt.proofs(target);
        if proofs.state != callback.state {
            return Err(SignInRefusal::AttemptLost);
        }
        Ok(self.provider.authenticate(&proofs, callback, redirect, client, self.now()).await?)
    }

    /// Returns the user of `account`, after binding the two if this is the first sign-in.
    async fn admit(
        &self,
        account: &ProviderAccount<'_>,
        client: IpAddr,
    ) -> Result<UserName, SignInRefusal> {
        let binding = self.binding.lock().await;
        let user = self.user_for(account).await?;
        if self.bound_user(account)?.is_none() {
            let may_adopt = self.settings.adopt_existing;
            let change = RegistryChange::BindAccount {
                account: account.hash,
                user: user.clone(),
                may_adopt,
            };
            self.sources.ledger.register(vec![change]).await?;
            // Another node may have been quicker.
            if self.bound_user(account)?.as_ref() != Some(&user) {
                return Err(SignInRefusal::NeedsApproval(NameObstacle::Taken(user), account.hash));
            }
            let removal = former_address_removal(&self.state()?, &user);
            self.sources.ledger.register(Vec::from_iter(removal)).await?;
            self.record(&user, client, "got this name at the first sign-in".to_owned());
        }
        drop(binding);
        self.store_login(account, &user).await?;

        // A revocation of the user's links covers its whole second, and so a session of that second.
        if !self.state()?.allows_session(account.hash, &user, self.now(), self.now()) {
            sleep(Duration::from_secs(1)).await;
        }
        Ok(user)
    }

    /// Stores the account's login if that has changed, because a staff list has the present one.
    async fn store_login(
        &self,
        account: &ProviderAccount<'_>,
        user: &UserName,
    ) -> Result<(), SignInRefusal> {
        let Ok(Ok(login)) = account.claimed_name().map(UserName::new) else { return Ok(()) };
        let state = self.state()?;
        if state.user_facts(user).login.as_ref() != Some(&login) {
            let change =
                RegistryChange::SetLogin { account: account.hash, user: user.clone(), login };
            // An operator may be signing in because the ledger accepts no changes.
            if let Err(error) = self.sources.ledger.register(vec![change]).await {
                tracing::warn!(%error, "login not stored");
            }
        }
        Ok(())
    }

    /// Returns the name that `account` has or can get, if that user has access. Stores nothing.
    pub(super) async fn user_for(
        &self,
        account: &ProviderAccount<'_>,
    ) -> Result<UserName, SignInRefusal> {
        let Some(user) = self.bound_user(account)? else {
            let names = self.server_names().await?;
            return choose_name(account, &self.state()?, &names, self.now());
        };

        let state = self.state()?;
        if state.is_name_blocked(&user) {
            return Err(SignInRefusal::Blocked);
        }
        if state.registry().access_until(&user).is_some_and(|until| until <= self.now()) {
            return Err(SignInRefusal::AccessEnded);
        }
        Ok(user)
    }

    pub(super) async fn server_names(&self) -> Result<ServerNames, SignInRefusal> {
        let people = Arc::clone(&self.sources.people);
        spawn_blocking(move || people.server_names()).await.map_err(SignInRefusal::unavailable)
    }

    pub(super) fn bound_user(
        &self,
        account: &ProviderAccount<'_>,
    ) -> Result<Option<UserName>, SignInRefusal> {
        Ok(self.state()?.registry().user_with_account(account.hash).cloned())
    }

    /// Stores the account's address for reminders. It replaces an address of the same domain, as
    /// after a marriage. An address in another domain is an administrator's choice, and stays.
    async fn store_mail_address(
        &self,
        account: &ProviderAccount<'_>,
        user: &UserName,
    ) -> Result<(), SignInRefusal> {
        let Some(email) = account.mail_address() else { return Ok(()) };
        let stays = |stored: &MailAddress| {
            *stored == email || !stored.parts().1.eq_ignore_ascii_case(email.parts().1)
        };
        let state = self.state()?;
        if state.registry().user(user).and_then(|it| it.email.as_ref()).is_some_and(stays) {
            return Ok(());
        }
        let change = RegistryChange::SetEmail { user: user.clone(), email: Some(email) };
        Ok(self.sources.ledger.register(vec![change]).await?)
    }

    /// Returns the session in a cookie, if it is valid now.
    pub(super) async fn resume(&self, text: &SessionText) -> Result<UserSession, SignInRefusal> {
        let session = text.verify(&*self.sources.keys.keyring());
        let session = session.ok_or(SignInRefusal::SessionEnded)?;
        let is_new = self.now() < session.opened_at.plus(NEW_SESSION_S);
        let bound = self.state()?.registry().user(&session.user).and_then(|user| user.account);
        if is_new && bound != Some(session.account) {
            // Another node may just have bound the account.
            self.sources.ledger.change_access(AccessChange::Barrier).await?;
        }
        if !session.is_valid(&self.state()?, self.now()) {
            return Err(SignInRefusal::SessionEnded);
        }

        self.admit_request(&session.user)?;
        Ok(session)
    }

    fn admit_request(&self, user: &UserName) -> Result<(), SignInRefusal> {
        self.requests.admit(user, self.opened.elapsed()).map_err(|_| SignInRefusal::TooOften)
    }

    /// Ends a session and its user's links at all nodes, so that a copy of its cookie is worthless.
    pub(super) async fn sign_out(
        &self,
        text: &SessionText,
        client: IpAddr,
    ) -> Result<(), SignInRefusal> {
        // A link can outlast its session, so an expired session is enough to revoke it.
        let signed = text.verify(&*self.sources.keys.keyring());
        let signed = signed.ok_or(SignInRefusal::SessionEnded)?;
        self.admit_request(&signed.user)?;
        self.revoke_links(&signed).await?;

        let session = self.resume(text).await?;
        let expires_at = Some(session.expires_at());
        let revocation = Revocation::Token { nonce: session.id.nonce, expires_at };
        self.sources.ledger.revoke(revocation).await?;
        self.record(&session.user, client, "signed out".to_owned());
        Ok(())
    }

    /// Admits one change that `user` could repeat without end.
    pub(super) fn admit_change(&self, user: &UserName) -> Result<(), SignInRefusal> {
        self.changes.admit(user, self.opened.elapsed()).map_err(|_| SignInRefusal::TooOften)
    }

    /// Records what a user has done.
    pub(super) fn record(&self, user: &UserName, client: IpAddr, did: String) {
        self.record_with(user, client, did, None);
    }

    /// Records what a user has done, with the revocation that a restore has to repeat.
    pub(super) fn record_with(
        &self,
        user: &UserName,
        client: IpAddr,
        did: String,
        access: Option<AccessEvent>,
    ) {
        tracing::info!(target: "jeton::audit", user = ?user.as_str(), did);
        let kind = EventKind::Account { user: user.clone(), did };
        let event = Event::new(self.now(), Some(client), kind);
        self.sources.activity.record(Event { access: access.map(Box::new), ..event });
    }

    pub(super) fn state(&self) -> Result<State, SignInRefusal> {
        self.sources.ledger.status().check_fresh()?;
        Ok(self.sources.ledger.copy().state)
    }

    pub(super) fn now(&self) -> UnixSeconds {
        self.sources.ledger.now()
    }
}

/// Logs why an account for which the provider has vouched is refused.
fn logged(account: &ProviderAccount<'_>, refusal: SignInRefusal) -> RefusedSignIn {
    let claimed_name = account.shown_name();
    let error = explain(&refusal, account);
    tracing::warn!(?claimed_name, %error, "sign-in refused");
    RefusedSignIn { refusal, account: Some(claimed_name) }
}
