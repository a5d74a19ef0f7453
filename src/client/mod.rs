//! The clients of a node; above all, that of its admin API.
//!
//! It signs each request with a new admin token, which is valid for a minute and never shown. So no
//! one has to sign in, and no session remains. It connects to the socket in the configuration, or
//! to the URL that the command line names, and to nothing else ([`endpoint`]).
//!
//! [`query`] selects tokens and downloads, and [`members`] nodes. [`other_nodes`] adds and mends
//! nodes. [`recording`] records minted
//! tokens, and `names` asks whom names mean. [`public`], [`fetch`] and
//! [`health`] ask the public listener. [`confirmation`] waits for the VPN servers, and
//! [`enforcement`] speaks for one. Tests use a `fake_node`.

pub(crate) mod blocks;
pub(crate) mod confirmation;
pub(crate) mod endpoint;
pub(crate) mod enforcement;
mod error;
#[cfg(test)]
pub(crate) mod fake_node;
pub(crate) mod fetch;
pub(crate) mod health;
pub(crate) mod heartbeat;
pub(crate) mod link_client;
pub(crate) mod link_verifier;
pub(crate) mod login_name;
pub(crate) mod members;
mod minting;
mod names;
pub(crate) mod other_nodes;
mod people;
pub(crate) mod public;
pub(crate) mod query;
pub(crate) mod recording;
pub(crate) mod revoked_second;
pub(crate) mod saving;
mod sign_in;
mod socket_transport;
pub(crate) mod work_feed;

use std::fmt::Display;
use std::io::ErrorKind::PermissionDenied;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{iter, thread};

use jeton_access::people::binding::COMMAND_LINE_USER;
use jeton_api::json::downloads::DownloadList;
use jeton_api::json::inspection::{Forecast, Question};
use jeton_api::json::records::NewRecords;
use jeton_api::json::revocations::{EndedDownloads, NewRevocation, RevocationInfo};
use jeton_api::json::tokens::{TokenInfo, TokenList};
use jeton_api::json::users::{BlockInfo, NewBlock, Permission, UserList};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_access::{OpenToOthers, check_writers};
use jeton_core::os::{input, random};
use jeton_core::text::percent;
use jeton_core::token::{
    AdminRole, KeyId, KeyPurpose, Lifetime, NewUserName, Nonce, SigningKey, Token, UserName,
};
use jeton_ledger::{Cursor, DownloadCursor, Note, StateFilter};
use jeton_mint::MintError;
use jeton_mint::keys::passphrase::{Passphrase, PassphraseArgs};
use jeton_mint::keys::signing_key;
use jeton_service::node::config::Config;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use ureq::http::Response;
use ureq::typestate::WithBody;
use ureq::{Agent, Body, RequestBuilder};
use zeroize::Zeroizing;

use endpoint::{Endpoint, NodeUrl};
pub(crate) use error::{ClientError, START_HINT};
use query::{DownloadFilter, TokenFilter};

/// The lifetime of a request's admin token, in seconds.
const TOKEN_LIFETIME: u32 = 60;

/// The most bytes of a response that are read: the backup of ten million links.
const RESPONSE_LEN_MAX: u64 = 2 << 30;

/// How long a backup may take: the longest response at 5 Mbit/s.
const BACKUP_TIMEOUT: Duration = Duration::from_hours(1);

/// How long a command waits for the first answer of a service that it does not need.
pub(crate) const FIRST_ANSWER_TIME: Duration = Duration::from_secs(1);

/// The number of tokens or downloads in one request, the most that a node returns.
const PAGE_LEN: u32 = 1_000;

/// A client of one node's admin API.
#[derive(Clone)]
pub(crate) struct AdminClient {
    agent: Agent,
    endpoint: Endpoint,
    credential: Credential,
    /// The command's passphrase, which may also open the key of a PKI. A pipe can be read only once.
    pub(crate) passphrase: Passphrase,
}

/// What shows a node who asks.
#[derive(Clone)]
enum Credential {
    /// Signs a token for each request.
    Key(Arc<SigningKey>),
    /// One token for all requests.
    Token(Zeroizing<String>),
}

impl AdminClient {
    /// Creates a client of the node at `url`, or else of the node on this machine, with the admin
    /// key that the configuration names.
    pub(crate) fn open(
        config: &Config,
        url: Option<&NodeUrl>,
        passphrase: &PassphraseArgs,
    ) -> Result<Self, Failure> {
        let endpoint = choose_endpoint(config, url)?;
        let dir = config.keys.dir_to_sign_with(KeyPurpose::Admin)?;
        let passphrase = passphrase.read()?;
        let key = signing_key::load(dir, KeyPurpose::Admin, None, &passphrase)?;
        Ok(Self { passphrase, ..Self::new(endpoint, key) })
    }

    /// Creates a client as [`Self::open`] does, with the admin key in `file`.
    pub(crate) fn with_key_file(
        config: &Config,
        url: Option<&NodeUrl>,
        file: &Path,
        passphrase: &PassphraseArgs,
    ) -> Result<Self, Failure> {
        let endpoint = choose_endpoint(config, url)?;
        let passphrase = passphrase.read()?;
        let key = jeton_mint::keys::file::load(file, KeyPurpose::Admin, &passphrase)?;
        Ok(Self { passphrase, ..Self::new(endpoint, key) })
    }

    /// Creates a client of the node at `url`, with the admin token in `file`.
    pub(crate) fn with_token_file(url: NodeUrl, file: &Path) -> Result<Self, Failure> {
        let hint = "make it with `jeton admin-link --role viewer --format token`";
        let text =
            input::secret(file, input::KEY_MAX).map_err(Failure::cannot("read", file, hint))?;
        let token = Zeroizing::new(text.trim().to_owned());
        Ok(Self::with_credential(Endpoint::Url(url), Credential::Token(token)))
    }

    pub(crate) fn new(endpoint: Endpoint, key: SigningKey) -> Self {
        Self::with_credential(endpoint, Credential::Key(Arc::new(key)))
    }

    fn with_credential(endpoint: Endpoint, credential: Credential) -> Self {
        Self { agent: endpoint.agent(), endpoint, credential, passphrase: Passphrase::none() }
    }

    /// Returns the id of the key that it signs with; `None` if it has only a token.
    pub(crate) fn key_id(&self) -> Option<KeyId> {
        match &self.credential {
            Credential::Key(key) => Some(key.verifying_key().id()),
            Credential::Token(_) => None,
        }
    }

    /// Requests all tokens that match `filter`, page by page. Ends after the first error.
    pub(crate) fn tokens(
        &self,
        filter: &TokenFilter,
    ) -> impl Iterator<Item = Result<TokenList, ClientError>> {
        let path = format!("tokens?limit={PAGE_LEN}{}", filter.to_text());
        // A viewer would get no email addresses.
        self.pages(AdminRole::Operator, path, Cursor::gt)
    }

    /// Returns the link with the id `nonce`, if the node lists it.
    pub(crate) fn token(&self, nonce: Nonce) -> Result<Option<TokenInfo>, ClientError> {
        // The batch is part of the id and keeps the list short.
        let query = TokenFilter {
            batch: Some(nonce.batch()),
            state: StateFilter::All,
            ..TokenFilter::default()
        };
        for page in self.tokens(&query) {
            let found = page?.tokens.into_iter().find(|token| token.id == nonce);
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Requests all downloads that match `filter`, in the same way.
    pub(crate) fn downloads(
        &self,
        filter: &DownloadFilter,
    ) -> impl Iterator<Item = Result<DownloadList, ClientError>> {
        let path = format!("downloads?limit={PAGE_LEN}{}", filter.to_text());
        self.pages(AdminRole::Viewer, path, DownloadCursor::lt)
    }

    /// Requests a list page by page, and parses each while the node makes the next. `is_after`
    /// returns whether a cursor is after another one.
    fn pages<T: DeserializeOwned, C: Copy + DeserializeOwned + Display>(
        &self,
        role: AdminRole,
        path: String,
        is_after: fn(&C, &C) -> bool,
    ) -> impl Iterator<Item = Result<T, ClientError>> {
        #[derive(Deserialize)]
        struct PageEnd<C> {
            next: Option<C>,
        }
        let mut waiting = Some(self.get_bytes(role, &path));
        let mut after = None;
        iter::from_fn(move || {
            let page = waiting.take()?.and_then(|body| {
                let PageEnd { next: Some(cursor) } = self.parse(&body)? else {
                    return self.parse(&body);
                };
                // A cursor that does not advance would be requested forever.
                if after.replace(cursor).is_some_and(|after| !is_after(&cursor, &after)) {
                    let at = self.endpoint.clone();
                    return Err(ClientError::NotAnAdminApi { at, status: 200 });
                }
                let next = format!("{path}&after={cursor}");
                thread::scope(|scope| {
                    scope.spawn(|| waiting = Some(self.get_bytes(role, &next)));
                    self.parse(&body)
                })
            });
            Some(page.inspect_err(|_| waiting = None))
        })
    }

    /// Records tokens that were minted here, so that they are listed before their first use: at most
    /// [`RECORDS_MAX`](jeton_api::json::records::RECORDS_MAX).
    pub(crate) fn record(&self, tokens: &[Token], note: Option<&Note>) -> Result<(), ClientError> {
        let tokens = tokens.iter().map(|token| token.as_str().to_owned()).collect();
        let records = NewRecords { tokens, note: note.cloned() };
        let IgnoredAny = self.post(AdminRole::Operator, "records", &records)?;
        Ok(())
    }

    /// Revokes, and returns what the node says of it.
    pub(crate) fn revoke(&self, new: &NewRevocation) -> Result<RevocationInfo, ClientError> {
        // An operator may revoke only what the node lists, and only so often.
        self.post(AdminRole::Admin, "revocations", new)
    }

    /// Returns which downloads are ended, as `jeton gate` reads it.
    pub(crate) fn download_rules(&self) -> Result<String, ClientError> {
        let ended: EndedDownloads = self.get("ended-downloads")?;
        Ok(ended.rules)
    }

    pub(crate) fn users(&self) -> Result<UserList, ClientError> {
        self.get("users")
    }

    /// Allows or denies `user` autologin profiles.
    pub(crate) fn permit(&self, user: &UserName, allowed: bool) -> Result<(), ClientError> {
        let path = format!("users/{}/autologin", percent::encode(user.as_str()));
        let request = self.agent.put(self.url(&path));
        let IgnoredAny = self.send(AdminRole::Admin, request, &Permission { allowed })?;
        Ok(())
    }

    /// Blocks `user`, or ends that.
    pub(crate) fn unblock(
        &self,
        user: &UserName,
        keep_email: bool,
    ) -> Result<BlockInfo, ClientError> {
        let path = format!("users/{}/blocked", percent::encode(user.as_str()));
        self.send(
            AdminRole::Admin,
            self.agent.put(self.url(&path)),
            &NewBlock { blocked: false, keep_email },
        )
    }

    /// Asks what a download with `token` would do, and spends nothing. It comes from `client`, or
    /// else from this machine.
    pub(crate) fn inspect(
        &self,
        token: &str,
        client: Option<IpAddr>,
    ) -> Result<Forecast, ClientError> {
        let question = Question { token: token.to_owned(), client };
        self.post(AdminRole::Viewer, "inspect", &question)
    }

    /// Returns everything that the node has counted, as `jeton ledger restore` reads it.
    pub(crate) fn backup(&self) -> Result<Vec<u8>, ClientError> {
        self.backup_from(&self.url("backup"))
    }

    fn backup_from(&self, url: &str) -> Result<Vec<u8>, ClientError> {
        let request = self.agent.get(url).config().timeout_global(Some(BACKUP_TIMEOUT)).build();
        self.read_bytes(request.header("Authorization", &*self.bearer(AdminRole::Admin)?).call())
    }

    /// Sends `body` to `path` in `role` and returns the response.
    pub(crate) fn post<T: DeserializeOwned>(
        &self,
        role: AdminRole,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.send(role, self.agent.post(self.url(path)), body)
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.get_as(AdminRole::Viewer, path)
    }

    fn get_as<T: DeserializeOwned>(&self, role: AdminRole, path: &str) -> Result<T, ClientError> {
        self.parse(&self.get_bytes(role, path)?)
    }

    fn get_bytes(&self, role: AdminRole, path: &str) -> Result<Vec<u8>, ClientError> {
        // No command shows the total of a list, which the node would have to count.
        let request = self.agent.get(self.url(path)).header("Prefer", "return=minimal");
        self.read_bytes(request.header("Authorization", &*self.bearer(role)?).call())
    }

    fn send<T: DeserializeOwned>(
        &self,
        role: AdminRole,
        request: RequestBuilder<WithBody>,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let response = request.header("Authorization", &*self.bearer(role)?).send_json(body);
        self.parse(&self.read_bytes(response)?)
    }

    fn url(&self, path: &str) -> String {
        format!("{}/api/v1/{path}", self.endpoint.origin())
    }

    /// Returns the header with the token of one request, which has no more than the role it needs
    /// if it is minted here.
    fn bearer(&self, role: AdminRole) -> Result<Zeroizing<String>, ClientError> {
        let key = match &self.credential {
            Credential::Key(key) => key,
            Credential::Token(token) => return Ok(Zeroizing::new(format!("Bearer {}", **token))),
        };
        #[expect(clippy::expect_used, reason = "the constant is a name")]
        let user = login_name::get()
            .unwrap_or_else(|| NewUserName::new(COMMAND_LINE_USER).expect("it is a user name"));
        let lifetime = Lifetime::from_seconds(TOKEN_LIFETIME).map_err(MintError::from)?;
        let token =
            jeton_mint::mint_admin(key, role, user, lifetime, SystemClock.now(), random::fill)?;
        Ok(Zeroizing::new(format!("Bearer {}", token.as_str())))
    }

    /// Reads a response in JSON, or the error in it.
    fn parse<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, ClientError> {
        let at = self.endpoint.clone();
        // From bytes, each string would be checked for UTF-8 by itself.
        let parsed = str::from_utf8(body).ok().and_then(|text| serde_json::from_str(text).ok());
        parsed.ok_or(ClientError::NotAnAdminApi { at, status: 200 })
    }

    fn read_bytes(
        &self,
        response: Result<Response<Body>, ureq::Error>,
    ) -> Result<Vec<u8>, ClientError> {
        let at = || self.endpoint.clone();
        let mut response = response.map_err(|source| ClientError::unanswered(at(), source))?;
        let status = response.status();
        let body = response.body_mut().with_config().limit(RESPONSE_LEN_MAX).read_to_vec();
        let body = body.map_err(|source| ClientError::NoResponse { at: at(), source })?;
        if status.is_success() {
            return Ok(body);
        }
        let unreadable = |_| ClientError::NotAnAdminApi { at: at(), status: status.as_u16() };
        Err(ClientError::refusal(status.as_u16(), &body).map_err(unreadable)?)
    }
}

/// Returns the socket of the node on this machine.
///
/// # Errors
///
/// [`Failure`] if another user may have created it: they would receive admin tokens.
fn own_node(config: &Config) -> Result<Endpoint, Failure> {
    let at = Endpoint::Socket(config.admin.socket.clone());
    match check_writers(&config.admin.socket, &config.users()) {
        Ok(()) => Ok(at),
        Err(OpenToOthers::Io { source, .. }) if source.kind() == PermissionDenied => {
            Err(ClientError::Forbidden { at }.into())
        }
        Err(error) => {
            config.check_access()?;
            let hint = "nothing was sent: another program may listen in place of the service";
            Err(Failure::new(&error, hint))
        }
    }
}

fn choose_endpoint(config: &Config, url: Option<&NodeUrl>) -> Result<Endpoint, Failure> {
    url.map_or_else(|| own_node(config), |url| Ok(Endpoint::Url(url.clone())))
}

#[cfg(test)]
mod tests {
    use std::slice;

    use jeton_core::token::{Batch, Purpose, UnixSeconds, UntrustedToken};
    use jeton_ledger::TokenState;
    use serde_json::json;

    use super::fake_node::{FakeNode, client_of};
    use super::*;
    use crate::samples::{mint, order};

    fn failure<T: std::fmt::Debug>(response: Result<T, ClientError>) -> String {
        Failure::from(response.unwrap_err()).to_string()
    }

    #[test]
    fn each_request_carries_its_own_admin_token() {
        let node =
            FakeNode::answering([(200, r#"{"tokens":[],"next":null}"#), (200, r#"{"users":[]}"#)]);
        let client = node.client();
        assert!(client.tokens(&TokenFilter::default()).all(|page| page.unwrap().tokens.is_empty()));
        assert!(client.users().unwrap().users.is_empty());
        let requests = node.requests();
        let tokens: Vec<_> = requests.iter().map(|request| request.bearer()).collect();
        assert_ne!(tokens[0], tokens[1]);
        // The list of links has email addresses, which a viewer would not get.
        for (token, role) in tokens.into_iter().zip([AdminRole::Operator, AdminRole::Viewer]) {
            let claims = UntrustedToken::parse(token).unwrap().untrusted_claims().unwrap();
            assert_eq!(claims.purpose, Purpose::Admin(role), "the least role");
            assert_eq!(claims.lifetime.seconds(), 60);
        }
        assert_eq!(requests[0].line(), "GET /api/v1/tokens?limit=1000&state=live HTTP/1.1");
        assert_eq!(requests[1].line(), "GET /api/v1/users HTTP/1.1");
    }

    /// Returns a token as a node writes it. Each `byte` makes another token.
    fn token_json(byte: u8, note: &str) -> String {
        let id = Nonce::new(Batch([1; 4]), [byte; 12]);
        format!(
            r#"{{"id":"{id}","key_id":"3f2a9c01","batch":"01010101","user":"alice","profile_type":"user-locked","uses":3,"used":1,"uses_left":2,"state":"in-use","note":{note},"issued_at":"2026-11-23T12:00:00Z","expires_at":"2026-11-23T13:00:00Z","ends_at":"2026-11-23T13:00:00Z"}}"#
        )
    }

    #[test]
    fn tokens_are_read_page_by_page() {
        let first = format!(
            r#"{{"tokens":[{},{}],"next":"7.3f2a9c01.AQEBAQMDAwMDAwMDAwMDAw"}}"#,
            token_json(2, "\"\""),
            token_json(3, r#""her \u001b\u202e phone""#)
        );
        let last = format!(r#"{{"tokens":[{}],"next":null}}"#, token_json(4, "\"\""));
        let node = FakeNode::answering([(200, first.as_str()), (200, last.as_str())]);
        let filter =
            TokenFilter { user: Some(UserName::new("a b").unwrap()), ..Default::default() };
        let pages: Result<Vec<_>, _> = node.client().tokens(&filter).collect();
        let tokens: Vec<_> = pages.unwrap().into_iter().flat_map(|page| page.tokens).collect();
        let ids: Vec<_> = tokens.iter().map(|token| token.id).collect();
        assert_eq!(ids, [2, 3, 4].map(|byte| Nonce::new(Batch([1; 4]), [byte; 12])));
        assert_eq!(tokens[0].batch, Batch([1; 4]));
        assert_eq!((tokens[0].uses, tokens[0].used, tokens[0].uses_left), (Some(3), 1, Some(2)));
        assert_eq!((tokens[0].state, tokens[0].note.is_empty()), (TokenState::InUse, true));
        assert_eq!(tokens[1].note.as_str(), "her \u{fffd}\u{fffd} phone");
        assert_eq!(tokens[0].expires_at, UnixSeconds::new(1_795_438_800));
        let lines: Vec<_> =
            node.requests().iter().map(|request| request.line().to_owned()).collect();
        assert_eq!(
            lines,
            [
                "GET /api/v1/tokens?limit=1000&state=live&user=a%20b HTTP/1.1",
                "GET /api/v1/tokens?limit=1000&state=live&user=a%20b&after=7.3f2a9c01.AQEBAQMDAwMDAwMDAwMDAw HTTP/1.1",
            ]
        );
    }

    #[test]
    fn a_cursor_that_does_not_advance_ends_the_listing() {
        let page = r#"{"tokens":[],"next":"7.3f2a9c01.AQEBAQMDAwMDAwMDAwMDAw"}"#;
        let node = FakeNode::answering([(200, page), (200, page)]);
        let pages = node.client().tokens(&TokenFilter::default()).collect::<Result<Vec<_>, _>>();
        let failure = failure(pages);
        assert!(failure.contains("is not the admin API"), "{failure}");
        assert_eq!(node.requests().len(), 2);
    }

    #[test]
    fn a_minted_token_is_recorded_with_its_note() {
        let node = FakeNode::answering([(200, r#"{"id":"x"}"#), (200, r#"{"id":"x"}"#)]);
        let client = node.client();
        let minted = mint(&[order("alice")], 1_000).remove(0).token;
        let token = minted.as_str();
        client.record(slice::from_ref(&minted), None).unwrap();
        client.record(slice::from_ref(&minted), Some(&"her phone".parse().unwrap())).unwrap();
        let requests = node.requests();
        assert_eq!(requests[0].line(), "POST /api/v1/records HTTP/1.1");
        assert_eq!(requests[0].body(), json!({ "tokens": [token] }));
        let with_note = json!({ "tokens": [token], "note": "her phone" });
        assert_eq!(requests[1].body(), with_note);
    }

    #[test]
    fn revoking_a_user_returns_the_last_second() {
        let node = FakeNode::answering([
            (200, r#"{"revoked":"user alice","issued_until":"2026-11-23T13:00:00Z"}"#),
            (200, r#"{"revoked":"batch 0a1b2c3d"}"#),
        ]);
        let client = node.client();
        let until = client
            .revoke(&NewRevocation::user(UserName::new("alice").unwrap()))
            .unwrap()
            .issued_until;
        assert_eq!(until, Some(UnixSeconds::new(1_795_438_800)));
        assert_eq!(
            client.revoke(&NewRevocation::batch(Batch([10, 27, 44, 61]))).unwrap().issued_until,
            None
        );
        let requests = node.requests();
        assert_eq!(requests[0].line(), "POST /api/v1/revocations HTTP/1.1");
        assert_eq!(requests[0].body(), json!({ "user": "alice" }));
    }

    #[test]
    fn a_user_name_is_one_path_segment() {
        let node = FakeNode::answering([(200, r#"{"user":"x","autologin":true}"#)]);
        let user = UserName::new("a b?#%\u{fc}@example.com").unwrap();
        node.client().permit(&user, true).unwrap();
        let requests = node.requests();
        assert_eq!(
            requests[0].line(),
            "PUT /api/v1/users/a%20b%3F%23%25%C3%BC%40example.com/autologin HTTP/1.1"
        );
        assert_eq!(requests[0].body(), json!({ "allowed": true }));
    }

    #[test]
    fn a_refusal_has_the_message_and_hint_of_the_node() {
        let body = r#"{"error":{"code":"forbidden","message":"no \u001b[31mway","hint":"ask"}}"#;
        let node = FakeNode::answering([(403, body)]);
        let failure = failure(node.client().users());
        assert_eq!(failure, "error: no \u{fffd}[31mway\nhint: ask");
    }

    #[test]
    fn other_responses_are_rejected() {
        for response in [(200, "<html>"), (404, "not found"), (302, ""), (200, "{}")] {
            let node = FakeNode::answering([response]);
            let failure = failure(node.client().users());
            assert!(failure.contains("is not the admin API"), "{failure}");
        }
    }

    #[test]
    fn a_refused_connection_names_the_address() {
        let address = FakeNode::unused_address();
        let failure = failure(client_of(address).users());
        let reason = format!("cannot reach the service at http://{address}");
        assert!(failure.contains(&reason), "{failure}");
        assert!(failure.contains("hint: check that the service and any tunnel"), "{failure}");
    }
}
