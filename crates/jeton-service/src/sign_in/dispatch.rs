//! What the listeners call. A request is answered here if this node can, and else by another node.
//!
//! A node that does not mint relays every request of a signed-in user. So one node decides, and
//! only that node must reach the provider.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use jeton_api::json::sign_in::{SignInOverview, SignInTest};
use jeton_core::token::TrustedKeys as _;
use jeton_ledger::State;
use jeton_mint::Minter;
use jeton_net::peers::calls::{NodeCalls, NodeTopic};
use tokio::time::timeout;

use super::accounts::{AccountSources, Accounts, OperatorAccount};
use super::attempt::{SignInAttempt, SignInTarget};
use super::oidc::{Callback, OidcProvider};
use super::refusal::{RefusedSignIn, SignInRefusal};
use super::request::{AccountAnswer, AccountRequest};
use super::settings::SignInSettings;
use super::trial::LatestTrial;

/// How long another node may take to say whether it can answer, and to answer.
const READY_WITHIN: Duration = Duration::from_secs(3);
const ANSWERED_WITHIN: Duration = Duration::from_secs(45);

/// How long an overview waits for the provider.
const CHECKED_WITHIN: Duration = Duration::from_secs(4);

type AccountResult = Result<AccountAnswer, SignInRefusal>;

/// Signing in at one node. It is off until it is configured.
pub struct SignIn {
    sources: AccountSources,
    configured: ArcSwapOption<ConfiguredSignIn>,
    peers: OnceLock<Arc<dyn NodeCalls>>,
    trial: LatestTrial,
}

struct ConfiguredSignIn {
    settings: Arc<SignInSettings>,
    /// What signs accounts in, or why this node cannot.
    accounts: Result<Arc<Accounts>, String>,
}

impl SignIn {
    pub fn new(sources: AccountSources) -> Self {
        Self {
            sources,
            configured: ArcSwapOption::empty(),
            peers: OnceLock::new(),
            trial: LatestTrial::default(),
        }
    }

    /// Relays to `peers` the requests that this node cannot answer.
    pub(crate) fn relay_to(&self, peers: Arc<dyn NodeCalls>) {
        self.peers.get_or_init(|| peers);
    }

    /// Goes by `settings` from now on. A node that mints reads the client secret. If it cannot,
    /// signing in fails, and links still work.
    pub(crate) fn configure(&self, settings: Option<&SignInSettings>, minter: Option<Arc<Minter>>) {
        let Some(settings) = settings else { return self.configured.store(None) };
        let settings = Arc::new(settings.clone());
        let Some(minter) = minter else {
            let why = "signing in needs a running jeton that has `admin.signing_key` and the \
                       client secret";
            return self.store(settings, Err(why.to_owned()));
        };
        match OidcProvider::open(Arc::clone(&settings)) {
            Ok(provider) => self.sign_in_with(settings, provider, minter),
            Err(failure) => {
                tracing::error!(
                    error = failure.reason(),
                    hint = failure.hint(),
                    "signing in fails"
                );
                self.store(settings, Err(failure.reason().to_owned()));
            }
        }
    }

    pub(super) fn sign_in_with(
        &self,
        settings: Arc<SignInSettings>,
        mut provider: OidcProvider,
        minter: Arc<Minter>,
    ) {
        if let Some(earlier) = self.configured_accounts() {
            provider.continue_from(&earlier.provider);
        }
        let accounts = Accounts::new(Arc::clone(&settings), provider, minter, self.sources.clone());
        self.store(settings, Ok(Arc::new(accounts)));
    }

    fn store(&self, settings: Arc<SignInSettings>, accounts: Result<Arc<Accounts>, String>) {
        self.configured.store(Some(Arc::new(ConfiguredSignIn { settings, accounts })));
    }

    pub fn settings(&self) -> Option<Arc<SignInSettings>> {
        Some(Arc::clone(&self.configured.load().as_ref()?.settings))
    }

    fn configured_accounts(&self) -> Option<Arc<Accounts>> {
        self.configured.load().as_ref()?.accounts.clone().ok()
    }

    /// Returns `true` if the provider keeps refusing this node's requests without saying why.
    pub(crate) fn is_secret_suspect(&self) -> bool {
        self.configured_accounts().is_some_and(|accounts| accounts.provider.is_secret_suspect())
    }

    /// Returns what signs accounts in, if this node can do that now.
    fn accounts(&self) -> Result<Arc<Accounts>, SignInRefusal> {
        let Some(configured) = self.configured.load_full() else {
            return Err(SignInRefusal::unavailable("the running service has no [sign_in]"));
        };
        let accounts = configured.accounts.clone().map_err(SignInRefusal::Unavailable)?;
        if self.sources.keys.keyring().find(accounts.minter.key_id()).is_none() {
            return Err(SignInRefusal::unavailable("`admin.signing_key` is no longer trusted"));
        }
        self.sources.ledger.status().check_fresh()?;
        Ok(accounts)
    }

    /// Answers a request of `client`.
    pub(crate) async fn ask(
        self: &Arc<Self>,
        request: AccountRequest,
        client: IpAddr,
    ) -> AccountResult {
        let this = Arc::clone(self);
        detached(async move {
            let refusal = match this.answer(&request, client).await {
                Ok(result) => return result,
                Err(why_not_here) => why_not_here,
            };
            this.relay(&request, client).await.unwrap_or(Err(refusal))
        })
        .await
    }

    /// Answers a request that another member has relayed, and relays it no further.
    pub(crate) async fn answer_peer(self: &Arc<Self>, message: &[u8]) -> Option<Vec<u8>> {
        let (request, client) = serde_json::from_slice(message).ok()?;
        let this = Arc::clone(self);
        let answer = detached(async move { Ok(this.answer(&request, client).await.ok()) }).await;
        serde_json::to_vec(&answer.ok()?).ok()
    }

    /// Returns the answer of this node, or why only another node could answer.
    async fn answer(
        &self,
        request: &AccountRequest,
        client: IpAddr,
    ) -> Result<AccountResult, SignInRefusal> {
        let accounts = self.accounts()?;
        if let AccountRequest::FinishTest(callback) = request
            && !self.trial.finish(&accounts, callback, client).await
        {
            return Err(SignInRefusal::AttemptLost);
        }
        Ok(carry_out(&accounts, request, client).await)
    }

    /// Passes `request` to the first node that is ready. Returns `None` if no node can answer.
    async fn relay(&self, request: &AccountRequest, client: IpAddr) -> Option<AccountResult> {
        let peers = self.peers.get()?;
        let ask = |to, request: &AccountRequest, within| {
            let message = serde_json::to_vec(&(request, client));
            async move {
                let answer =
                    peers.call(&to, NodeTopic::Account, message.ok()?, within).await.ok()?;
                Some((to, serde_json::from_slice::<Option<AccountResult>>(&answer).ok()?))
            }
        };

        let mut asked = FuturesUnordered::new();
        for node in peers.members() {
            asked.push(ask(node, &AccountRequest::Ready, READY_WITHIN));
        }
        while let Some(readiness) = asked.next().await {
            let Some((node, Some(_))) = readiness else { continue };
            // The node may have carried out a request that it has not answered.
            let Some((_, answer)) = ask(node, request, ANSWERED_WITHIN).await else {
                return Some(Err(SignInRefusal::OutcomeUnknown));
            };
            if answer.is_some() {
                return answer;
            }
        }
        None
    }

    /// Asks the provider whether it answers. Returns `None` if signing in is off.
    pub(crate) async fn overview(self: &Arc<Self>) -> Option<SignInOverview> {
        let issuer = self.settings()?.issuer.clone();
        let check = self.ask(AccountRequest::CheckProvider, Ipv4Addr::LOCALHOST.into());
        let problem = match timeout(CHECKED_WITHIN, check).await {
            Ok(result) => result.err().map(|refusal| refusal.to_string()),
            Err(_) => Some(format!(
                "the sign-in provider has not answered within {} seconds",
                CHECKED_WITHIN.as_secs()
            )),
        };
        Some(SignInOverview { issuer, problem })
    }

    pub async fn begin_test(&self) -> Result<SignInTest, SignInRefusal> {
        self.trial.begin(&*self.accounts()?).await
    }

    pub(crate) fn latest_test(&self) -> Option<SignInTest> {
        self.trial.get()
    }

    /// Returns `true` if any account may add devices. Signing in may be for operators alone.
    pub(crate) fn admits_users(&self) -> bool {
        self.settings().is_some_and(|settings| !settings.users.is_empty())
    }

    /// Returns `true` if operators can sign in at this node. Their sign-in is never relayed, so no
    /// other node can make an operator.
    pub(crate) fn admits_operators(&self) -> bool {
        let configured = self.configured.load();
        configured.as_ref().is_some_and(|it| it.accounts.is_ok() && !it.settings.roles.is_empty())
    }

    /// Returns the provider's address for an operator's `attempt`.
    pub(crate) async fn begin_operator(
        &self,
        attempt: &SignInAttempt,
        redirect: String,
    ) -> Result<String, SignInRefusal> {
        let accounts = self.accounts()?;
        let attempt = attempt.clone();
        detached(async move {
            let target = SignInTarget::AdminPages;
            Ok(accounts.provider.authorization_url(&attempt, target, &redirect).await?)
        })
        .await
    }

    pub(crate) async fn finish_operator(
        &self,
        attempt: SignInAttempt,
        callback: Callback,
        redirect: String,
        client: IpAddr,
    ) -> Result<OperatorAccount, RefusedSignIn> {
        let accounts = self.accounts()?;
        detached(async move {
            Ok(accounts.sign_in_operator(&attempt, &callback, &redirect, client).await)
        })
        .await?
    }

    /// Returns `true` if the session of `operator` is still valid in `state`.
    pub(crate) fn still_admits(&self, operator: &OperatorAccount, state: &State) -> bool {
        let now = self.sources.ledger.now();
        self.settings().is_some_and(|settings| operator.is_valid(&settings, state, now))
    }
}

async fn carry_out(accounts: &Accounts, request: &AccountRequest, client: IpAddr) -> AccountResult {
    match request {
        AccountRequest::Ready | AccountRequest::FinishTest(_) => Ok(AccountAnswer::Done),
        AccountRequest::CheckProvider => {
            accounts.provider.check().await?;
            Ok(AccountAnswer::Done)
        }
        AccountRequest::Begin(attempt) => {
            let redirect = accounts.user_callback();
            let url = accounts
                .provider
                .authorization_url(attempt, SignInTarget::Account, &redirect)
                .await?;
            Ok(AccountAnswer::GoTo(url.into()))
        }
        AccountRequest::Finish(attempt, callback) => {
            match accounts.sign_in_user(attempt, callback, client).await {
                Ok(session) => Ok(AccountAnswer::SignedIn(session)),
                Err(refused) if refused.account.is_some() => Ok(AccountAnswer::Refused(refused)),
                Err(refused) => Err(refused.refusal),
            }
        }
        AccountRequest::Show(session) => {
            let session = accounts.resume(session).await?;
            accounts.show(&session.user).await.map(AccountAnswer::Devices)
        }
        AccountRequest::Change(session, change) => {
            let session = accounts.resume(session).await?;
            accounts.change(&session, change.clone(), client).await
        }
        AccountRequest::SignOut(session) => {
            accounts.sign_out(session, client).await?;
            Ok(AccountAnswer::Done)
        }
    }
}

/// Runs `work` to its end, even if the client disconnects. Otherwise a change could miss the audit
/// log, and a client could drop its calls to the provider before they are counted.
fn detached<T: Send + 'static>(
    work: impl Future<Output = Result<T, SignInRefusal>> + Send + 'static,
) -> impl Future<Output = Result<T, SignInRefusal>> {
    let task = tokio::spawn(work);
    async { task.await.unwrap_or(Err(SignInRefusal::OutcomeUnknown)) }
}

impl fmt::Debug for SignIn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SignIn").finish_non_exhaustive()
    }
}
