//! Admission: checks the admin token or the session of each request.

use std::fmt::Debug;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use actix_web::HttpRequest;
use actix_web::http::header::{self, HeaderName};
use jeton_core::token::{
    AdminRole, CLOCK_ALLOWANCE, Claims, IpNetwork, Purpose, TimeError, TrustedKeys as _,
    VerifiedToken,
};
use jeton_ledger::{LedgerError, TimeRange};
use jeton_net::http_server::{self, TrustedProxies};
use jeton_net::web_security::values;

use super::AdminListener;
use super::operator::{Holder, Operator, StaleViewer};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::host::Exposed;
use crate::listeners::admin::request_fault::RequestFault;
use crate::listeners::admin::same_origin::{self, Sender};
use crate::listeners::admin::session::Session;
use crate::sign_in::OperatorAccount;

/// The header for tokens of Access Server's API.
const ACCESS_SERVER_TOKEN: HeaderName = HeaderName::from_static("x-openvpn-as-authtoken");

/// What the login of Access Server's API puts before an admin token. No token begins with it.
pub(in crate::listeners::admin) const LOGIN_PREFIX: &str = "SESS_TOKEN_";

/// The longest lifetime of an admin token that is accepted by a clock that may be wrong. The
/// command line makes a token for each request, which lives no longer.
const SHORT_LIFETIME_S: u32 = 60;

/// How current the known revocations have to be.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Knowledge {
    /// So current that the ledger vouches for them.
    Fresh,
    /// The last ones that this node has heard of.
    LastKnown,
}

/// Why an admin token is not accepted.
#[derive(Debug)]
pub(in crate::listeners::admin) enum TokenFault {
    /// It is not a token of a trusted key.
    Unverified,
    /// It is a profile token.
    Profile,
    /// It is not valid now.
    Time(TimeError),
    /// The client is not in the token's network.
    Network,
    /// The token, its batch, its user or its key is revoked.
    Revoked,
    /// It is older than the ledger, which may lack its revocation.
    BeforeLedger,
    /// The ledger cannot say whether it is revoked.
    Ledger(LedgerError),
}

impl AdminListener {
    /// Admits a request with an admin token of at least the role `needed`, which is verified, valid
    /// now, used from its network and not revoked.
    ///
    /// The token is a bearer token or, in a request without `Authorization`, that in the header of
    /// Access Server's API, or that of the session in the cookie. A browser adds the cookie to
    /// requests from any site, so a change with a cookie must come from a page of this listener.
    pub(in crate::listeners::admin) fn enter(
        &self,
        request: &HttpRequest,
        needed: AdminRole,
    ) -> Result<Operator, AdminError> {
        with_role(self.operator_of(request, Knowledge::Fresh)?, needed)
    }

    /// Checks the admin token `text` as [`enter`](Self::enter) checks that of a header, and returns
    /// its holder.
    pub(in crate::listeners::admin) fn holder_of(
        &self,
        request: &HttpRequest,
        text: &str,
        needed: AdminRole,
    ) -> Result<Holder, AdminError> {
        Ok(with_role(self.operator_of_token(request, text, Knowledge::Fresh)?, needed)?.holder)
    }

    /// Admits a request as [`enter`](Self::enter) does, but not that of a company account. It is for
    /// the changes with which a thief of the provider could keep access, or lock out the admins.
    pub(in crate::listeners::admin) fn enter_with_token(
        &self,
        request: &HttpRequest,
        needed: AdminRole,
    ) -> Result<Operator, AdminError> {
        let operator = self.enter(request, needed)?;
        if operator.token.is_none() {
            return Err(AdminError::NeedsToken);
        }
        Ok(operator)
    }

    /// Admits a request with an admin token of any role to see the state of the nodes, even if this
    /// node has been cut off for so long that its revocations may be out of date. That is when an
    /// operator has to see the cause.
    ///
    /// A token that was revoked after this node last heard from the others is admitted. After a
    /// restart, a node with others knows its last snapshot until it hears from a majority. Time,
    /// network and key are checked as in [`enter`](Self::enter).
    pub(in crate::listeners::admin) fn enter_to_look(
        &self,
        request: &HttpRequest,
    ) -> Result<StaleViewer, AdminError> {
        self.operator_of(request, Knowledge::LastKnown).map(StaleViewer)
    }

    /// Admits a monitoring system. It needs no token on this machine.
    pub(in crate::listeners::admin) fn enter_to_monitor(
        &self,
        request: &HttpRequest,
    ) -> Result<(), AdminError> {
        let is_exposed = request.app_data::<Exposed>().is_some();
        if is_exposed { self.enter_to_look(request).map(|_viewer| ()) } else { Ok(()) }
    }

    /// Returns the operator of a request, whatever the role is.
    fn operator_of(
        &self,
        request: &HttpRequest,
        knowledge: Knowledge,
    ) -> Result<Operator, AdminError> {
        match token_in_headers(request)? {
            Some(text) => self.operator_of_token(request, text, knowledge),
            None => self.operator_of_session(request, knowledge),
        }
    }

    fn operator_of_token(
        &self,
        request: &HttpRequest,
        text: &str,
        knowledge: Knowledge,
    ) -> Result<Operator, AdminError> {
        let token = self.service.redeemer.keys.verify(text).map_err(|_| AdminError::NotAdmitted)?;
        Ok(self.admit(request, &token, knowledge)?)
    }

    fn operator_of_session(
        &self,
        request: &HttpRequest,
        knowledge: Knowledge,
    ) -> Result<Operator, AdminError> {
        let session = self.sessions.find(request, self.service.now()).ok_or(AdminError::NoToken)?;
        if let Session::Token { key, .. } = &session
            && self.service.redeemer.keys.keyring().find(key.key.id()) != Some(&**key)
        {
            return Err(AdminError::NotAdmitted);
        }
        let is_change = !request.method().is_safe();
        if is_change && same_origin::sender(request.headers()) != Sender::Own {
            return Err(AdminError::CrossSite);
        }
        match &session {
            Session::Token { token, .. } => Ok(self.admit(request, token, knowledge)?),
            Session::Account(account) => self.admit_account(request, account, knowledge),
        }
    }

    /// Returns the operator for whom the provider has vouched, and a new session.
    pub(in crate::listeners::admin) fn sign_in_account(
        &self,
        request: &HttpRequest,
        account: OperatorAccount,
    ) -> Result<(Operator, Session), AdminError> {
        let operator = self.admit_account(request, &account, Knowledge::Fresh)?;
        Ok((operator, Session::Account(Arc::new(account))))
    }

    fn admit_account(
        &self,
        request: &HttpRequest,
        account: &OperatorAccount,
        knowledge: Knowledge,
    ) -> Result<Operator, AdminError> {
        if knowledge == Knowledge::Fresh {
            self.service.ledger.status().check_fresh()?;
        }
        if !self.service.sign_in.still_admits(account, &self.service.ledger.copy().state) {
            return Err(AdminError::NotAdmitted);
        }
        let name = account.user.clone();
        let holder = Holder { name, role: account.role, expires_at: account.expires_at() };
        Ok(self.admitted(request, holder, None))
    }

    /// Verifies and checks an admin token for this request, and returns its operator and a new
    /// session. A session opens nothing by itself, so the last known revocations are enough, as in
    /// [`enter_to_look`](Self::enter_to_look).
    pub(in crate::listeners::admin) fn sign_in(
        &self,
        request: &HttpRequest,
        text: &str,
    ) -> Result<(StaleViewer, Session), TokenFault> {
        let token = self.service.redeemer.keys.verify(text).map_err(|_| TokenFault::Unverified)?;
        let viewer = StaleViewer(self.admit(request, &token, Knowledge::LastKnown)?);
        let key = self.service.redeemer.keys.keyring().find(token.id().key_id).copied();
        Ok((viewer, Session::Token { token, key: Box::new(key.ok_or(TokenFault::Unverified)?) }))
    }

    fn admit(
        &self,
        request: &HttpRequest,
        token: &Arc<VerifiedToken>,
        knowledge: Knowledge,
    ) -> Result<Operator, TokenFault> {
        let claims = token.claims();
        let Purpose::Admin(role) = claims.purpose else { return Err(TokenFault::Profile) };
        self.check_time(claims).map_err(TokenFault::Time)?;
        let client = client_address(request);
        let is_inside = |network: IpNetwork| network.contains(client);
        if !claims.network.is_none_or(is_inside) {
            return Err(TokenFault::Network);
        }
        let standing = match knowledge {
            Knowledge::Fresh => self.service.ledger.standing(token),
            Knowledge::LastKnown => self.service.ledger.last_known_standing(token),
        };
        let standing = standing.map_err(TokenFault::Ledger)?;
        if standing.revoked {
            return Err(TokenFault::Revoked);
        }
        if standing.before_ledger && self.may_be_revoked_by_lost_ledger(claims) {
            return Err(TokenFault::BeforeLedger);
        }
        let holder = Holder { name: claims.user.clone(), role, expires_at: claims.expires_at() };
        Ok(self.admitted(request, holder, Some(Arc::clone(token))))
    }

    fn admitted(
        &self,
        request: &HttpRequest,
        holder: Holder,
        token: Option<Arc<VerifiedToken>>,
    ) -> Operator {
        http_server::exempt_connection(request);
        Operator {
            access: None,
            token,
            ledger: Arc::clone(&self.service.ledger),
            holder,
            client: client_address(request),
            keys: Arc::clone(&self.service.redeemer.keys),
            activity: Arc::clone(&self.service.activity),
            user: None,
        }
    }

    /// Returns `true` if a token is from before this ledger was created, which is up to
    /// [`CLOCK_ALLOWANCE`] before its start time. Those of the command line are exempt, so that no
    /// wrong clock locks out the operator.
    fn may_be_revoked_by_lost_ledger(&self, claims: &Claims) -> bool {
        claims.lifetime.seconds() > SHORT_LIFETIME_S
            && claims.issued_at.plus(CLOCK_ALLOWANCE.into()) < self.service.ledger.status().born_at
    }

    /// Checks that an admin token is valid now.
    ///
    /// If something contradicts the clock, a token of the command line is also accepted if it is
    /// valid at the earliest time. So an operator can always revoke. A longer one is not: setting a
    /// clock back must not revive a link in a browser's history.
    fn check_time(&self, claims: &Claims) -> Result<(), TimeError> {
        let TimeRange { earliest, latest } = self.service.ledger.time();
        claims.validate_time(latest).or_else(|error| {
            let is_short = claims.lifetime.seconds() <= SHORT_LIFETIME_S;
            if is_short { claims.validate_time(earliest) } else { Err(error) }
        })
    }
}

/// Programs learn the reason only if it is the time or the ledger.
impl From<TokenFault> for AdminError {
    fn from(fault: TokenFault) -> Self {
        match fault {
            TokenFault::Unverified
            | TokenFault::Profile
            | TokenFault::Network
            | TokenFault::Revoked
            | TokenFault::BeforeLedger => Self::NotAdmitted,
            TokenFault::Time(error) => Self::Time(error),
            TokenFault::Ledger(error) => Self::Ledger(error),
        }
    }
}

/// Returns the address that a request comes from, behind trusted proxies. One through the socket
/// has none, and comes from this machine; so does one that names no client, as from a command
/// there.
pub(in crate::listeners::admin) fn client_address(request: &HttpRequest) -> IpAddr {
    let proxies = request.app_data::<TrustedProxies>();
    let client = proxies.and_then(|proxies| proxies.client(request).ok());
    let peer = || request.peer_addr().map(|peer| peer.ip());
    client.or_else(peer).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST))
}

fn with_role(operator: Operator, needs: AdminRole) -> Result<Operator, AdminError> {
    let has = operator.holder.role;
    if has < needs { Err(AdminError::AdminRole { has, needs }) } else { Ok(operator) }
}

/// Returns the unverified admin token of a request; `None` if it has no header for one.
pub(in crate::listeners::admin) fn token_in_headers(
    request: &HttpRequest,
) -> Result<Option<&str>, AdminError> {
    let of_access_server = values(request.headers(), ACCESS_SERVER_TOKEN);
    let authorization = values(request.headers(), header::AUTHORIZATION);
    let text = match (authorization.as_slice(), of_access_server.as_slice()) {
        ([], []) => return Ok(None),
        ([], [value]) => value.map(|text| text.strip_prefix(LOGIN_PREFIX).unwrap_or(text)),
        ([value], _) => value.and_then(bearer),
        // A proxy in between may have judged another one.
        ([], _) | ([_, _, ..], _) => return Err(RequestFault::TwoTokens.into()),
    };
    text.map(Some).ok_or(AdminError::NoToken)
}

/// Returns `true` if a request has an auth token in the form that the login of Access Server's API
/// returns. That admits no one.
pub(in crate::listeners::admin) fn is_logged_in(request: &HttpRequest) -> bool {
    let value = request.headers().get(ACCESS_SERVER_TOKEN);
    value.is_some_and(|value| value.as_bytes().starts_with(LOGIN_PREFIX.as_bytes()))
}

/// Returns the token in a value of `Authorization`.
fn bearer(value: &str) -> Option<&str> {
    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(token)
}
