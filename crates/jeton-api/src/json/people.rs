//! Users with their settings and devices, and the overview of a node.

use std::fmt;

use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::profile::DownloadName;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{CertificateKey, Note};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::links::{LinkOverview, ProfileOverview};
use super::plain_note;
use super::records::EarlierLink;
use super::servers::ServerState;
use super::sign_in::SignInOverview;

/// A list of devices.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct DeviceList {
    /// Sorted by user, and then by expiry, the latest first.
    pub devices: Vec<DeviceInfo>,
    /// Why the list may be incomplete.
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
}

/// One certificate that can connect, or that could.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Device)]
pub struct DeviceInfo {
    /// The name by which commands and requests select the device.
    #[serde(deserialize_with = "plain")]
    #[schema(example = "alice.4f3c2a10")]
    pub name: String,
    pub user: UserName,
    pub source: DeviceSource,
    #[serde(deserialize_with = "plain_note")]
    pub label: Note,
    /// What downloaded the profile: `android`, `ios`, `linux`, `macos`, `windows` or `unknown`.
    #[serde(deserialize_with = "plain")]
    pub platform: String,
    pub state: DeviceState,
    /// The first second at which the certificate is no longer valid.
    pub expires_at: UnixSeconds,
    /// When the device was last connected; `null` if never, or if that is unknown.
    pub last_seen: Option<UnixSeconds>,
    /// Whether jeton would have seen a connection, and has seen none.
    pub never_seen: bool,
    /// Whether a server now lists the device under a name of its own.
    pub connected: bool,
    /// Whether the device is within 30 days of its expiry, and needs a successor.
    pub due: bool,
    /// The serial number, as `openssl x509 -serial` prints it.
    #[serde(deserialize_with = "plain")]
    pub serial: String,
    /// The name in the first line of the profile; `null` for a certificate of the PKI.
    pub download: Option<DownloadName>,
    /// `null` if jeton has not delivered the profile.
    pub profile_type: Option<ProfileKind>,
    /// `null` for a certificate of the PKI.
    pub created_at: Option<UnixSeconds>,
    /// When a certificate of the PKI became valid, if jeton can read its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub valid_from: Option<UnixSeconds>,
    /// `null` unless the certificate is revoked.
    pub revoked_at: Option<UnixSeconds>,
    /// The common name of a certificate that jeton did not issue.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub common_name: Option<String>,
    /// The name of that certificate's file without the extension, or the comment above its
    /// fingerprint, if it is not the common name.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub file_name: Option<String>,
    /// Identifies that certificate among those of all PKIs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub certificate_id: Option<CertificateKey>,
    /// Whether that certificate has no owner, so that `user` is only its own name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unassigned: bool,
    /// In a list of the unassigned certificates: why it should not simply go to `user`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = NotAsNamed, required = false)]
    pub not_as_named: Option<NotAsNamed>,
    /// In that list: whether jeton has invited other people, but nobody called `user`. The name may
    /// then be a second name of one of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_invited: bool,
    /// The device whose renewal link has delivered this one; missing if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Predecessor, required = false)]
    pub replaces: Option<Predecessor>,
    /// The label or the common name of a device that this one replaces; missing if there is none, or
    /// if this device has a `label`.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub inherited_label: Option<String>,
    /// The working devices that came from its renewal link, or from that of a successor; missing if
    /// there are none.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub replaced_by: Vec<String>,
    /// Where the device's link was emailed, if that is not its user's present address. It is missing
    /// for a viewer, and once the ledger has forgotten the link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = MailAddress, required = false)]
    pub link_mailed_to: Option<MailAddress>,
}

/// A device that another one replaces.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct Predecessor {
    /// Its name in lists.
    #[serde(deserialize_with = "plain")]
    pub name: String,
    /// The common name of an older certificate, such as `laptop`; missing if `name` shows it.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub common_name: Option<String>,
}

/// Writes `laptop (anna.pki-1a2b3c4d)`, or only the name.
impl fmt::Display for Predecessor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.common_name {
            Some(common_name) => write!(f, "{} ({})", one_line(common_name), self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// Why a certificate does not go to the user of its own name without a closer look. `odd_name`: its
/// common name is no user name. `blocked`: that user must be out. `shared_name`: several certificates
/// have that name. `other_file_name`: its file has another name. `ca`: it is marked as a CA.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NotAsNamed {
    OddName,
    Blocked,
    SharedName,
    OtherFileName,
    Ca,
}

impl NotAsNamed {
    /// Returns the reason for people.
    pub const fn text(self) -> &'static str {
        match self {
            Self::OddName => "its common name is not a valid user name",
            Self::Blocked => "the user of that name is blocked or past the last day",
            Self::SharedName => "several certificates have that common name",
            Self::OtherFileName => "its file has another name",
            Self::Ca => "it is marked as a CA",
        }
    }
}

/// Which CA issued the certificate: jeton's own, or the CA of your PKI.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceSource {
    Jeton,
    Pki,
}

impl DeviceSource {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Jeton => "jeton",
            Self::Pki => "pki",
        }
    }
}

/// `expiring`: within 30 days. `outdated`: the server's address, TLS key, root CA or fingerprint has
/// changed since the download. `replaced`: a device from its renewal link works, and so does this one.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceState {
    Valid,
    Expiring,
    Outdated,
    Replaced,
    Expired,
    Revoked,
}

impl DeviceState {
    pub const ALL: [Self; 6] =
        [Self::Valid, Self::Expiring, Self::Outdated, Self::Replaced, Self::Expired, Self::Revoked];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Expiring => "expiring",
            Self::Outdated => "outdated",
            Self::Replaced => "replaced",
            Self::Expired => "expired",
            Self::Revoked => "revoked",
        }
    }
}

/// A new label for a device.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLabel {
    /// The listed name, the serial number, or a common name that only one device has.
    pub name: String,
    pub label: Note,
}

/// The settings to change. A missing field keeps its value.
#[derive(Debug, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewUserSettings {
    /// The first second without access, or `null` for no last day.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<UnixSeconds>)]
    pub until: Option<Option<UnixSeconds>>,
    /// The address for renewal emails, or `null` for none. The links that were emailed to any other
    /// address, or to the removed one, are revoked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<MailAddress>)]
    pub email: Option<Option<MailAddress>>,
    /// The wrong addresses of a user who has several. The links that were emailed there are revoked,
    /// and `email` then revokes no others.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<MailAddress>, max_items = 8, required = false)]
    pub corrects: Option<Vec<MailAddress>>,
    /// Whether the user's password was disabled where it is checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub closed_elsewhere: Option<bool>,
    /// The code of an account at the sign-in provider to bind, or `null` to remove the binding.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub account: Option<Option<String>>,
    /// Whether to revoke all links of the user first, so that a later last day revives none. If a
    /// setting is refused, no link is revoked.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub revoke_links: bool,
}

/// The most last days in one request. They then fit into its body, even with escapes.
pub const LAST_DAYS_MAX: usize = 50;

/// Last days of access for several users.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLastDays {
    #[schema(min_items = 1, max_items = 50)]
    pub last_days: Vec<NewLastDay>,
}

/// The last day of access of one user.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLastDay {
    pub user: UserName,
    /// The first second without access.
    pub until: UnixSeconds,
    /// Whether the day is a leaving date in a staff list. If a later list postpones or omits that
    /// date, its plan asks for a decision.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub from_leaving_date: bool,
}

/// The settings of several users after a change.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ChangedUsers {
    /// In the order of the request.
    pub users: Vec<ChangedUserSettings>,
}

/// The settings of a user after a change.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ChangedUserSettings {
    pub user: UserName,
    /// The first second without access; `null` if there is no last day.
    pub until: Option<UnixSeconds>,
    /// The address for renewal emails.
    pub email: Option<MailAddress>,
    /// Whether the user's password was disabled where it is checked.
    pub closed_elsewhere: bool,
    /// The code of the user's account at the sign-in provider; missing if none is bound.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// After a change of `email`: the links that went to a wrong address; missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_links: Vec<EarlierLink>,
    /// The links that work again, because a last day that had passed was moved or removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revived_links: Vec<Nonce>,
    /// Whether jeton did not know the user before.
    pub is_new: bool,
    /// The other users who may be the same person, such as `Mira` for `mira`.
    pub namesakes: Vec<UserName>,
    /// For a last day: the users with access whom the name may have meant, and for whom nothing has changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub near: Vec<UserName>,
    /// After a last day was moved or removed: the devices that stop working earlier.
    #[serde(deserialize_with = "plain")]
    pub ending_early: Vec<String>,
    /// The present devices that jeton will revoke when the last day ends.
    #[serde(default, deserialize_with = "plain")]
    pub will_revoke: Vec<String>,
    /// The certificates of the PKI that will outlast it, because `openvpn.revoke_in_pki` is not set,
    /// or because they are in exported profiles.
    #[serde(default, deserialize_with = "plain")]
    pub cannot_revoke: Vec<String>,
    /// The devices that will outlast it, because they have replaced a certificate of the user under
    /// another name, or may have; missing if there are none.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub stray_successors: Vec<String>,
    /// Whether the last day ends only the user's links, because profiles are exported from a VPN server
    /// at which someone has to revoke them; missing if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_only_links: bool,
}

/// The state of the service, its VPN servers and its users.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Overview {
    /// The version of jeton.
    #[serde(deserialize_with = "plain")]
    pub version: String,
    /// Whether this node could deliver a profile now.
    pub ready: bool,
    /// The number of nodes that share the ledger.
    pub nodes: usize,
    /// When the HTTPS certificate expires; `null` without TLS.
    pub certificate_expires_at: Option<UnixSeconds>,
    /// Whether that certificate is the self-signed placeholder for one from the ACME server.
    #[serde(default)]
    pub certificate_is_placeholder: bool,
    /// Whether links work.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = LinkOverview, required = false)]
    pub links: Option<LinkOverview>,
    /// Where profiles connect; missing if there is no profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = ProfileOverview, required = false)]
    pub profiles: Option<ProfileOverview>,
    /// The VPN servers.
    pub servers: Vec<ServerOverview>,
    /// The number of users.
    pub users: usize,
    /// How many users are blocked.
    pub blocked: usize,
    /// How many users were given a link and have no device.
    pub invited: usize,
    /// The number of devices that are neither expired nor revoked.
    pub devices: usize,
    /// How many devices are due for renewal.
    pub due: usize,
    /// How many older certificates work and need an owner.
    pub unassigned: usize,
    /// The number of connections; `null` if no server reports them to this node.
    pub connections: Option<usize>,
    /// The sign-in provider; missing without `[sign_in]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = SignInOverview, required = false)]
    pub sign_in: Option<SignInOverview>,
    /// Who is told of problems; `null` if this node has no `[alerts]`.
    #[schema(required = true)]
    pub alerts: Option<AlertOverview>,
    /// When `jeton backup` last saved this machine; `null` if it never has.
    #[schema(required = true)]
    pub last_backup: Option<UnixSeconds>,
    /// The errors, and then the warnings.
    pub problems: Vec<ProblemInfo>,
}

/// The alerts of one machine.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct AlertOverview {
    /// The recipients of the emails.
    pub to: Vec<MailAddress>,
    /// Whether each run requests a heartbeat URL.
    pub has_heartbeat: bool,
    /// When `jeton status --mail` last ran; `null` if it has not since the boot.
    #[schema(required = true)]
    pub last_run: Option<UnixSeconds>,
}

/// A VPN server.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ServerOverview {
    /// Its configuration file, after the name of its machine if that is another machine.
    #[serde(deserialize_with = "plain")]
    pub name: String,
    /// `null` if jeton revokes nothing at this server.
    pub revocations: Option<ServerState>,
    /// Whether its CRL is missing a revocation from your PKI, which `revocations` does not cover.
    pub lacks_pki_revocations: bool,
    /// The number of connections; `null` if the server does not report them to this node.
    pub connections: Option<usize>,
}

/// Something that needs attention.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Problem)]
pub struct ProblemInfo {
    /// The name under which the manual explains the problem.
    #[serde(deserialize_with = "plain")]
    pub name: Option<String>,
    /// `fault` or `warning`.
    #[serde(deserialize_with = "plain")]
    pub level: String,
    /// What is wrong.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// What to do, unless the cause says so.
    #[serde(deserialize_with = "plain")]
    pub remedy: Option<String>,
    /// The users whose access is not as it should be; missing if the problem is about no user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<UserName>,
    /// Whether it is an error only in the overview, because links still work: an expiry in its last
    /// days, or the stop of the last VPN server. Missing if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub raised: bool,
}

impl ProblemInfo {
    pub fn is_named(&self, name: ProblemName) -> bool {
        self.name.as_deref() == Some(name.as_str())
    }

    pub fn is_fault(&self) -> bool {
        Level::parse(&self.level) == Some(Level::Fault)
    }

    /// Returns a problem that prints as the node's does. Its name is part of the cause.
    pub fn to_problem(&self) -> Problem {
        let name = self.name.as_ref().map(|name| format!("{name}: ")).unwrap_or_default();
        let level = Level::parse(&self.level).unwrap_or(Level::Warning);
        let problem = Problem::new(level, name + &self.cause).of_users(self.users.clone());
        let error_from = self.raised.then_some(UnixSeconds::default());
        Problem { remedy: self.remedy.clone(), error_from, ..problem }
    }

    /// Undoes [`Problem::raised_at`].
    pub fn lower(&mut self) {
        if std::mem::take(&mut self.raised) {
            Level::Warning.as_str().clone_into(&mut self.level);
        }
    }
}

impl From<Problem> for ProblemInfo {
    fn from(problem: Problem) -> Self {
        Self {
            name: problem.name.map(|name| name.to_string()),
            level: problem.level.as_str().to_owned(),
            raised: problem.is_fault() && problem.error_from.is_some(),
            users: problem.users,
            cause: match problem.subject {
                Some(subject) => format!("{subject}: {}", problem.cause),
                None => problem.cause,
            },
            remedy: problem.remedy,
        }
    }
}
