//! How a request at the admin listener fails: its status, code, message and hint.

use actix_web::error::BlockingError;
use actix_web::http::{StatusCode, header};
use actix_web::{HttpResponse, ResponseError};
use jeton_access::enforce::coordinator::EnforcementError;
use jeton_access::people::PeopleError;
use jeton_access::people::assignment::AssignmentError;
use jeton_access::people::binding::AdoptionError;
use jeton_api::json::error::{ErrorBody, ErrorInfo};
use jeton_api::mint::withholding::Withholding;
use jeton_core::os::random::NoRandomness;
use jeton_core::profile::ProfileError;
use jeton_core::token::{AdminRole, TimeError, UnixSeconds, UserNameError};
use jeton_ledger::{LedgerError, MembershipError, NodeId, Unavailable, Unready};
use jeton_mint::MintError;
use jeton_openvpn::findings::some_of;
use jeton_redeem::Refusal;
use thiserror::Error;

use super::request_fault::RequestFault;
use crate::service::ServiceError;
use crate::service::link_records::RecordError;
use crate::sign_in::SignInRefusal;

/// Why a request failed.
#[derive(Debug, Error)]
pub(super) enum AdminError {
    #[error("an admin token is required")]
    NoToken,
    #[error("the admin token is not accepted")]
    NotAdmitted,
    #[error(transparent)]
    Time(TimeError),
    #[error("login failed: {0}")]
    Login(Box<Self>),
    #[error("this needs the role {needs}; the admin token has the role {has}")]
    AdminRole { has: AdminRole, needs: AdminRole },
    #[error("this key signed the admin token of this request")]
    OwnKey,
    #[error("a company account cannot change keys, VPN servers or the members of the cluster")]
    NeedsToken,
    #[error(transparent)]
    SignIn(SignInRefusal),
    #[error("jeton knows no link with this id or batch, so only an admin can revoke it")]
    Unlisted,
    #[error("there are so many revocations that only an admin can add more")]
    TooManyRevocations,
    #[error("all profiles share one TLS key, so jeton cannot revoke a single device")]
    SharedTlsKey,
    #[error("jeton cannot revoke exported profiles, so nothing was revoked")]
    ExportedProfiles,
    #[error("the request comes from a page of another site")]
    CrossSite,
    #[error("jeton does not answer for the host in the address")]
    Host,
    #[error("invalid request: {0}")]
    Request(#[from] RequestFault),
    #[error("the body is too large")]
    TooLarge,
    #[error("the content type is not application/json")]
    ContentType,
    #[error("there is nothing at this path")]
    NotFound,
    #[error("this path does not support the method")]
    Method,
    #[error("the service has no signing key, so it cannot mint links")]
    NoSigningKey,
    #[error("the service is not set up to email links")]
    NoMail,
    #[error("jeton does not trust its own signing key")]
    UntrustedSigningKey,
    #[error(transparent)]
    Withheld(Withholding),
    #[error("need autologin")]
    NeedAutologin,
    #[error("there is no profile to deliver: {0}")]
    NoProfile(ProfileError),
    #[error("this is not a profile link, or jeton does not trust the key that signed it")]
    NotAProfileToken,
    #[error("the link would give no profile: {0}")]
    Dead(Refusal),
    #[error("nothing was minted: {0}")]
    Mint(#[from] MintError),
    #[error(transparent)]
    UnsafeName(UserNameError),
    #[error("node {0} cannot replace itself")]
    OwnPlace(NodeId),
    #[error("node {0} is a voter already, so it cannot replace another one")]
    ReplacementIsVoter(NodeId),
    #[error("the ledger's time cannot go back that far, so links work again at {0}")]
    LedgerAhead(UnixSeconds),
    #[error("this node does not listen for other nodes")]
    NoClusterListener,
    #[error(transparent)]
    Invite(#[from] NoInvitation),
    #[error(transparent)]
    Cluster(#[from] MembershipError),
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    #[error(transparent)]
    Profiles(#[from] ProfileError),
    #[error(transparent)]
    People(#[from] PeopleError),
    #[error(transparent)]
    Assignment(#[from] AssignmentError),
    /// Another node has assigned certificates while the request was on its way to the ledger.
    #[error("somebody else has meanwhile assigned {}", some_of(.0))]
    Overtaken(Vec<String>),
    #[error(transparent)]
    Enforcement(#[from] EnforcementError),
}

/// Why no invitation was created.
#[derive(Debug, Error)]
pub enum NoInvitation {
    /// The limit of open invitations is reached.
    #[error("too many invitations are open")]
    TooMany,
    /// There is no randomness for a secret.
    #[error(transparent)]
    NoRandomness(#[from] NoRandomness),
}

/// Work on another thread fails only if it panics, or if the node is stopping.
impl From<BlockingError> for AdminError {
    fn from(_: BlockingError) -> Self {
        LedgerError::Unavailable(Unavailable::Aborted).into()
    }
}

impl From<ServiceError> for AdminError {
    fn from(error: ServiceError) -> Self {
        match error {
            ServiceError::Ledger(error) => Self::Ledger(error),
            ServiceError::Profiles(error) => Self::Profiles(error),
        }
    }
}

impl From<RecordError> for AdminError {
    fn from(error: RecordError) -> Self {
        match error {
            RecordError::Ledger(error) => Self::Ledger(error),
            RecordError::Needless => Self::People(PeopleError::NeedlessRenewal),
        }
    }
}

impl From<AdoptionError> for AdminError {
    fn from(error: AdoptionError) -> Self {
        Self::People(error.into())
    }
}

const NOT_ADMITTED_HINT: &str = "check that jeton trusts the admin key and that the token is not \
    revoked or older than the ledger";
const LOGIN_HINT: &str =
    "the password is what `jeton admin-link --role operator --format token` prints";
const NO_MAIL_HINT: &str =
    "set [mail] in jeton.toml, try it with `jeton mail test`, and reload the service";
const ADDRESS_HINT: &str = "enter one address, such as alice@example.com";
const NO_CLUSTER_LISTENER_HINT: &str = "on its machine, run `jeton cluster invite --address HOST`, \
    which adds [cluster] to its jeton.toml and restarts it";
const EXPORTED_PROFILES_HINT: &str = "revoke only the links. `jeton device revoke` and `jeton user \
                                      block` say what to revoke at your VPN server";

const SHARED_TLS_KEY_HINT: &str = "revoke the user's certificate, or use tls-crypt-v2 and set \
    `profiles.tls_crypt_v2_server`, without a TLS key in the template; existing profiles \
                 are locked out unless the server also keeps its present TLS key";

impl AdminError {
    /// Returns what to do about it.
    pub(super) const fn hint(&self) -> &'static str {
        self.code_and_hint().1
    }

    /// Returns the response for a script of Access Server, which reads the field `reason`.
    pub(super) fn response_with_reason(&self) -> HttpResponse {
        self.response(Some(format!("{self}; {}", self.hint())))
    }

    fn response(&self, reason: Option<String>) -> HttpResponse {
        let (status, (code, hint)) = (self.status_code(), self.code_and_hint());
        let mut response = HttpResponse::build(status);
        if status == StatusCode::UNAUTHORIZED {
            response.insert_header((header::WWW_AUTHENTICATE, "Bearer"));
        }
        let (code, hint) = (code.to_owned(), hint.to_owned());
        let (field, concerns_one_user) = (self.field(), self.concerns_one_user());
        let error = ErrorInfo { code, message: self.to_string(), hint, field, concerns_one_user };
        response.json(ErrorBody { error, reason })
    }

    /// Returns `true` if the request may have been carried out.
    pub(super) const fn is_outcome_unknown(&self) -> bool {
        matches!(
            self,
            Self::Ledger(LedgerError::OutcomeUnknown(_))
                | Self::Enforcement(EnforcementError::Ledger(LedgerError::OutcomeUnknown(_)))
                | Self::Cluster(MembershipError::OutcomeUnknown(_))
        )
    }

    /// Returns a word for programs, and what to do. No arm is a `_`: a new error does not compile
    /// without them.
    const fn code_and_hint(&self) -> (&'static str, &'static str) {
        match self {
            Self::NoToken => ("no_token", "send the header `Authorization: Bearer TOKEN`"),
            Self::NotAdmitted => ("not_admitted", NOT_ADMITTED_HINT),
            Self::Time(_) => ("not_valid_now", "mint a new admin token, or compare the clocks"),
            Self::Login(_) => ("login", LOGIN_HINT),
            Self::AdminRole { .. } => ("role", "use an admin token with that role"),
            Self::NeedsToken => ("needs_admin_token", "run the command on the server"),
            Self::SignIn(_) => ("sign_in", "correct [sign_in], and reload the service"),
            Self::CrossSite => (
                "cross_site",
                "use jeton's own admin pages, or send an admin token instead of the cookie",
            ),
            Self::Unlisted => ("unlisted", "revoke the links of its user, or ask an admin"),
            Self::SharedTlsKey => ("shared_tls_key", SHARED_TLS_KEY_HINT),
            // Programs know this refusal by the code of the same case without exports.
            Self::ExportedProfiles => ("shared_tls_key", EXPORTED_PROFILES_HINT),
            Self::TooManyRevocations => ("too_many_revocations", "ask an admin"),
            Self::Host => ("host", "use an IP address, or add the name to `hosts` in [admin]"),
            Self::OwnKey => {
                ("own_key", "trust another admin key and revoke this one with a token of that key")
            }
            Self::Request(RequestFault::NoAddress { .. }) => ("request", ADDRESS_HINT),
            Self::Request(_) => ("request", "see /openapi.json for the fields and their formats"),
            Self::TooLarge => ("too_large", TOO_LARGE_HINT),
            Self::ContentType => ("content_type", "send `Content-Type: application/json`"),
            Self::NotFound => ("not_found", "see /openapi.json for the paths"),
            Self::Method => ("method", "the header `Allow` lists the supported methods"),
            Self::NoSigningKey => (
                "no_signing_key",
                "use `jeton mint` where the key is, or set `admin.signing_key` in jeton.toml",
            ),
            Self::NoMail => ("no_mail", NO_MAIL_HINT),
            Self::UntrustedSigningKey => ("untrusted_signing_key", TRUST_KEY_HINT),
            Self::NeedAutologin => ("need_autologin", "an admin can allow it for this user"),
            Self::NoProfile(ProfileError::BypassesRule { .. }) => ("no_profile", RULES_HINT),
            Self::NoProfile(_) => ("no_profile", "GET /api/v1/users says who has a profile"),
            Self::NotAProfileToken => (
                "no_profile_token",
                "check that the link is complete and that jeton trusts its key",
            ),
            Self::Withheld(Withholding { is_blocked: true, .. }) => {
                ("blocked", "an admin can unblock the user: `jeton user unblock NAME`")
            }
            Self::Withheld(_) | Self::Dead(Refusal::AccessEnded) => {
                ("access_ended", "an admin can change the date: `jeton user set NAME --until WHEN`")
            }
            Self::Dead(_) => ("dead", "mint a new link, later if necessary"),
            Self::Mint(MintError::Random(_)) => ("no_randomness", "try again in a moment"),
            Self::Mint(MintError::Claims(_)) => ("mint", "check the clock, and jeton's log"),
            Self::UnsafeName(_) => ("unsafe_name", "give the user another name"),
            Self::OwnPlace(_) => ("own_place", "name a learner to replace it with"),
            Self::ReplacementIsVoter(_) => (
                "replacement_is_voter",
                "name a learner to replace it with; `jeton cluster remove` removes a learner",
            ),
            Self::NoClusterListener => ("no_cluster_door", NO_CLUSTER_LISTENER_HINT),
            Self::Invite(_) => {
                ("no_invitation", "use an open invitation, or wait 15 minutes until it expires")
            }
            Self::Enforcement(error) => enforcement_code_and_hint(error),
            Self::People(error) => people_code_and_hint(error),
            Self::Assignment(_) => ("invalid_assignment", NOT_ASSIGNED_HINT),
            Self::Overtaken(_) => ("invalid_assignment", PARTLY_ASSIGNED_HINT),
            Self::Cluster(error) => membership_code_and_hint(error),
            Self::Ledger(error) => ledger_code_and_hint(error),
            Self::LedgerAhead(_) => ("ledger_unavailable", LEDGER_AHEAD_HINT),
            Self::Profiles(_) => ("profiles", "run `jeton config check` on jeton's machine"),
        }
    }
}

const NOT_ASSIGNED_HINT: &str = "nothing was changed; see `jeton device list --unassigned`";
const PARTLY_ASSIGNED_HINT: &str =
    "any other assignments of the request were made; see `jeton device list`";
const RULES_HINT: &str = "see \"Rules for one user\" in the manual";

const fn people_code_and_hint(error: &PeopleError) -> (&'static str, &'static str) {
    match error {
        PeopleError::NoUser { .. } => ("no_user", "`jeton user list` lists the users"),
        PeopleError::NoDevice { .. } => {
            ("no_device", "`jeton device list --all` lists the devices")
        }
        PeopleError::NoUserHere { .. } => ("no_user", "check the name, or ask that node"),
        PeopleError::NoDeviceHere { .. } => ("no_device", "check the name, or ask that node"),
        PeopleError::AmbiguousDevice(_) => {
            ("ambiguous_device", "use a name from `jeton device list`, or the serial number")
        }
        PeopleError::PastDate(_) => ("past_date", "to revoke access now, block the user"),
        PeopleError::SelfService(_) => {
            ("self_service", "`jeton device renew --mail` asks the user to sign in")
        }
        PeopleError::Guest(_) => ("guest", "set a last day first, or pass `include_guests`"),
        PeopleError::NameRule(_) => ("name_rule", RULES_HINT),
        PeopleError::NoSelfService(_) => ("no_self_service", "mint a renewal link instead"),
        PeopleError::NoAddress(_) => ("no_address", "run `jeton user set NAME --email ADDRESS`"),
        PeopleError::NoAccess(_) => ("no_access", "see `jeton user show NAME`"),
        PeopleError::NeedlessRenewal => ("needless_renewal", "another run may have renewed it"),
        PeopleError::RevokedDevice(_) | PeopleError::ReplacedDevice(_) => {
            ("needless_renewal", "if the user needs a new device, create an ordinary link")
        }
        PeopleError::Adoption(error) => error.code_and_hint(),
    }
}

const fn enforcement_code_and_hint(error: &EnforcementError) -> (&'static str, &'static str) {
    match error {
        EnforcementError::Credential => (
            "not_a_server",
            "`jeton enforce add NAME --replace` prints a new one; an admin token cannot report",
        ),
        EnforcementError::Unknown => ("no_server", "`jeton status` lists the servers"),
        EnforcementError::Exists => (
            "server_exists",
            "keep it, or replace it with --replace; in the API, that is `replace`",
        ),
        EnforcementError::Configured => {
            ("server_configured", "remove the server from jeton.toml and restart jeton first")
        }
        EnforcementError::Reserved | EnforcementError::Name(_) => {
            ("server_name", "choose another name")
        }
        EnforcementError::Full => ("too_many_servers", "`jeton enforce remove` removes one"),
        EnforcementError::ReportTooLarge => ("too_large", "send a shorter report"),
        EnforcementError::Issuing(_) => ("no_issuer", "see `jeton status`"),
        EnforcementError::Ledger(error) => ledger_code_and_hint(error),
    }
}

const fn enforcement_status(error: &EnforcementError) -> StatusCode {
    match error {
        EnforcementError::Credential => StatusCode::UNAUTHORIZED,
        EnforcementError::Unknown => StatusCode::NOT_FOUND,
        EnforcementError::Configured
        | EnforcementError::Exists
        | EnforcementError::Reserved
        | EnforcementError::Name(_)
        | EnforcementError::Full => StatusCode::CONFLICT,
        EnforcementError::ReportTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        EnforcementError::Issuing(_) | EnforcementError::Ledger(_) => {
            StatusCode::SERVICE_UNAVAILABLE
        }
    }
}

const TOO_LARGE_HINT: &str = "send at most 16 KiB, 8 MiB of names, or a staff list of 32 MiB";
const TRUST_KEY_HINT: &str = "copy its public key into the directory `profile` of `keys.trusted`";
const LEDGER_AHEAD_HINT: &str = "wait until then; jeton resumes by itself. If you cannot wait, the \
    help of this command says how to start over with new keys";
const RESTORE_LEDGER: &str = "run `jeton ledger restore` on jeton's machine";
const UPGRADE_MEMBERS: &str =
    "upgrade or remove the older members that `jeton cluster status` lists";

const fn ledger_code_and_hint(error: &LedgerError) -> (&'static str, &'static str) {
    match error {
        LedgerError::OutcomeUnknown(_) => {
            ("outcome_unknown", "check whether it was done, then try again")
        }
        LedgerError::Unavailable(Unavailable::Unready(Unready::Clock(_))) => (
            "ledger_unavailable",
            "set the clock of jeton's machine, and run NTP; if it is right, see `jeton ledger \
             trust-clock --help`",
        ),
        LedgerError::Unavailable(Unavailable::Unready(Unready::RolledBack)) => {
            ("ledger_unavailable", RESTORE_LEDGER)
        }
        LedgerError::Unavailable(
            Unavailable::OldMember | Unavailable::Unready(Unready::OldStateVersion(_)),
        ) => ("ledger_unavailable", UPGRADE_MEMBERS),
        LedgerError::Unavailable(Unavailable::Unready(Unready::Refused(_))) => {
            ("ledger_unavailable", "waiting does not help; `jeton doctor` lists all problems")
        }
        LedgerError::Overloaded | LedgerError::Unavailable(_) => (
            "ledger_unavailable",
            "try again in a moment; if it lasts, see `jeton cluster status` and jeton's log",
        ),
    }
}

const fn membership_code_and_hint(error: &MembershipError) -> (&'static str, &'static str) {
    match error {
        MembershipError::Unavailable(_) => {
            ("cluster_unavailable", "try again when a majority of the voters is running")
        }
        MembershipError::OutcomeUnknown(_) => {
            ("outcome_unknown", "check with `jeton cluster status` whether it was done")
        }
        MembershipError::InProgress => ("in_progress", "try again when that change is done"),
        MembershipError::NotAMember(_) | MembershipError::NotAVoter(_) => {
            ("not_member", "`jeton cluster status` lists the members")
        }
        MembershipError::WasMember(_) => {
            ("was_member", "invite it again and let it join with a new directory")
        }
        MembershipError::IsMember(_) => ("is_member", "`jeton cluster status` shows its address"),
        MembershipError::AddressTaken(..) => (
            "address_taken",
            "name another address for the new node: `jeton cluster join - --address HOST:PORT`",
        ),
        MembershipError::LastVoter => (
            "last_voter",
            "promote two other nodes first, or run `jeton cluster replace ID --by ID`",
        ),
        MembershipError::IsVoter(_) => (
            "is_voter",
            "demote two voters at a time: `jeton cluster demote ID ID`; or replace this one: \
             `jeton cluster replace ID --by ID`",
        ),
        MembershipError::EvenVoters(_) => (
            "even_voters",
            "promote or demote two nodes at a time, or `jeton cluster replace` a voter",
        ),
        MembershipError::NoAddress => (
            "no_address",
            "set `listen` and `address` under [cluster] on the leader and restart it",
        ),
        MembershipError::Behind(..) => ("behind", "wait until its lag is small, then try again"),
        MembershipError::WrongClock(_) => ("wrong_clock", "set its clock (NTP), then try again"),
        MembershipError::IsEphemeral(_) => {
            ("is_ephemeral", "choose a learner that keeps its ledger; see `jeton cluster status`")
        }
        MembershipError::OldMember => ("old_member", UPGRADE_MEMBERS),
        MembershipError::RolledBack => ("cluster_unavailable", RESTORE_LEDGER),
        MembershipError::Silent(_) => {
            ("silent", "check that it is running, that its address is right, and its disk")
        }
    }
}

impl ResponseError for AdminError {
    fn status_code(&self) -> StatusCode {
        match self {
            Self::Enforcement(error) => enforcement_status(error),
            Self::Request(_) => StatusCode::BAD_REQUEST,
            Self::NoToken | Self::NotAdmitted | Self::Time(_) => StatusCode::UNAUTHORIZED,
            Self::AdminRole { .. }
            | Self::Login(_)
            | Self::NeedsToken
            | Self::CrossSite
            | Self::Unlisted
            | Self::TooManyRevocations
            | Self::NeedAutologin => StatusCode::FORBIDDEN,
            Self::Host => StatusCode::MISDIRECTED_REQUEST,
            Self::People(
                PeopleError::NoUser { .. }
                | PeopleError::NoDevice { .. }
                | PeopleError::NoUserHere { .. }
                | PeopleError::NoDeviceHere { .. },
            )
            | Self::NotFound
            | Self::NoProfile(_)
            | Self::NotAProfileToken => StatusCode::NOT_FOUND,
            Self::Method => StatusCode::METHOD_NOT_ALLOWED,
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::ContentType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            Self::Mint(MintError::Claims(_)) | Self::Profiles(_) => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
            Self::Mint(MintError::Random(_))
            | Self::Invite(_)
            | Self::Ledger(_)
            | Self::LedgerAhead(_)
            | Self::Cluster(MembershipError::Unavailable(_) | MembershipError::OutcomeUnknown(_)) => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Self::OwnKey
            | Self::SignIn(_)
            | Self::SharedTlsKey
            | Self::ExportedProfiles
            | Self::NoSigningKey
            | Self::NoMail
            | Self::UntrustedSigningKey
            | Self::Withheld(_)
            | Self::Dead(_)
            | Self::People(_)
            | Self::Assignment(_)
            | Self::Overtaken(_)
            | Self::UnsafeName(_)
            | Self::OwnPlace(_)
            | Self::ReplacementIsVoter(_)
            | Self::NoClusterListener
            | Self::Cluster(_) => StatusCode::CONFLICT,
        }
    }

    fn error_response(&self) -> HttpResponse {
        self.response(None)
    }
}
