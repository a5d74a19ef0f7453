//! The ways in that a user still has, and the requests that close them.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{Nonce, UserName};
use jeton_ledger::{CertificateKey, IndexGap, PkiDevice, PkiSerial, RevocationPosition};
use jeton_openvpn::pki::OlderDetails;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::servers::{ServerInfo, ServerState};

/// The most users in one request. Their names then fit into its body, even with escapes.
pub const USERS_MAX: usize = 60;

/// The remedy for devices that a restore has lost.
pub const REVOKE_UNLISTED: &str = "if nobody has downloaded a profile since the backup, run `jeton \
    ledger acknowledge-loss`. Otherwise, find those downloads in the audit log, revoke the unwanted \
    ones with `jeton revoke --downloads ID/1`, and then run that command. jeton lists any other such \
    device once it connects, and revokes it if its user is blocked";

/// The remedy for a server that accepts revoked devices at the only host of the profiles. That is
/// usually the old machine of a move.
pub const FINISH_MOVE: &str = "point the name or address in the profiles at this machine, and stop \
    the old server. If that server has to stay, run `jeton enforce` there (see `jeton enforce add --help`)";

/// `out`: all access is revoked, the running servers were seen to refuse, and no tunnel is left.
/// `unchecked`: no access is known to remain, but see `doubts`. `open`: see
/// `open_ways`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Open,
    Unchecked,
    Out,
}

/// Something with which a user can still connect.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct WayIn {
    #[serde(rename = "way_type")]
    pub kind: WayInKind,
    /// What still works, and where.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// How to close it.
    #[serde(deserialize_with = "plain")]
    pub remedy: String,
    /// The serial number of a certificate of the PKI, in hexadecimal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub serial: Option<PkiSerial>,
    /// With `serial`: the certificate's own name, if it is assigned to a user of another name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    pub certificate_name: Option<UserName>,
    /// With `serial`: identifies the certificate among those of all PKIs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub certificate_id: Option<CertificateKey>,
    /// Whether jeton is about to close it.
    pub closing: bool,
}

/// `device`: a device from jeton that a server does not refuse yet. `unlisted`: a device that a
/// restore has lost. `former_ca`: a device from a former CA of jeton. `pki_certificate`: a
/// certificate of the server's PKI. `profile`: another certificate, in the user's profile.
/// `fingerprint`: a line of `peer-fingerprint`. `password`: a login without a certificate.
/// `other_user`: the name is unknown, and a user with a related name has access. `unnamed_server`:
/// a running server that no setting names.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WayInType)]
pub enum WayInKind {
    Device,
    Unlisted,
    FormerCa,
    PkiCertificate,
    Profile,
    Fingerprint,
    Password,
    OtherUser,
    UnnamedServer,
}

impl WayIn {
    pub fn new(kind: WayInKind, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            kind,
            cause: cause.into(),
            remedy: remedy.into(),
            serial: None,
            certificate_name: None,
            certificate_id: None,
            closing: false,
        }
    }

    /// Names the certificate of the PKI that is this way in for `user`.
    pub fn of_certificate(self, serial: PkiSerial, user: &UserName, older: &OlderDetails) -> Self {
        let certificate_name = older.own_name.clone().filter(|name| name != user);
        Self { serial: Some(serial), certificate_name, certificate_id: older.key, ..self }
    }

    /// Returns the way in by devices that a restore has lost, which `cause` describes.
    pub fn unlisted(cause: &str) -> Self {
        Self::new(WayInKind::Unlisted, cause, REVOKE_UNLISTED)
    }
}

/// Says which certificates a restore may have lost.
pub fn unlisted_certificates(IndexGap { from, until, .. }: IndexGap) -> String {
    let when = if from.get() == 0 {
        format!("before the ledger was created at {until}")
    } else {
        format!("between {from} and the restore at {until}")
    };
    format!("any certificates that were issued {when} are not listed")
}

impl ServerInfo {
    /// Returns the way in that revoked devices have while this server lacks the revocation.
    pub fn open_way(&self) -> Option<WayIn> {
        let is_probing = self.state == ServerState::Pending && self.no_proof.is_some();
        if self.state == ServerState::Confirmed || is_probing {
            return None;
        }
        let why = self.cause.as_deref().unwrap_or_default();
        let cause = format!("the revocation is not in effect at {}: {why}", self.label);
        let way = WayIn::new(WayInKind::Device, cause, self.remedy.clone().unwrap_or_default());
        Some(WayIn { closing: self.state == ServerState::Pending, ..way })
    }
}

/// How a user can connect once the servers refuse the user's devices from jeton's present CA.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct UserAccess {
    pub user: UserName,
    pub open_ways: Vec<WayIn>,
    /// What jeton could not check, and what may therefore hide remaining access.
    #[serde(deserialize_with = "plain")]
    pub doubts: Vec<String>,
    /// Whether the PKI has a valid certificate of the user; `null` if that is not known.
    #[schema(required = true)]
    pub pki_certificate: Option<bool>,
    /// For a last day: whether the user is out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Verdict, required = false)]
    pub verdict: Option<Verdict>,
    /// With `verdict`: the same for people.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
}

impl UserAccess {
    /// Returns the access of a user of whom nothing is known.
    pub const fn new(user: UserName) -> Self {
        Self {
            user,
            open_ways: Vec::new(),
            doubts: Vec::new(),
            pki_certificate: None,
            verdict: None,
            summary: None,
        }
    }
}

/// The remaining access of some users.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct UserAccessList {
    /// In the order of the request.
    pub users: Vec<UserAccess>,
}

/// What the confirmation of last days has done.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct LastDayConfirmation {
    /// The users whose last day is now in force.
    pub users: Vec<UserAccess>,
    /// The position that VPN servers have to confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// With `position`: the `since` from which its tunnels are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
}

/// Some users.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UserSelection {
    #[schema(min_items = 1, max_items = 60)]
    pub users: Vec<UserName>,
    /// How many seconds to wait for access that jeton is about to revoke; the default is 5.
    #[schema(value_type = Option<u32>, minimum = 0, maximum = 30)]
    pub wait: u32,
}

/// A device to revoke.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDeviceRevocation {
    /// Its listed name, its serial number, or a common name that only this device has.
    #[schema(example = "alice.4f3c2a10")]
    pub device: String,
    /// How many seconds to wait until the servers refuse it; the default is 5.
    #[schema(value_type = Option<u32>, minimum = 0, maximum = 30)]
    pub wait: u32,
}

/// A device whose revocation is recorded.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct DeviceRevocation {
    /// Its listed name.
    #[serde(deserialize_with = "plain")]
    pub device: String,
    pub user: UserName,
    /// The position that VPN servers have to confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// With `position`: the `since` from which its tunnels are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
    /// The user's links that still work. A lost phone may have them in its mailbox.
    #[serde(default)]
    pub links: Vec<Nonce>,
    /// The devices that have replaced it, and still work; missing if there are none. If the device is
    /// lost, revoke them too.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub replaced_by: Vec<String>,
    /// Why the device can still connect.
    pub open_ways: Vec<WayIn>,
    /// What jeton cannot see.
    #[serde(deserialize_with = "plain")]
    pub doubts: Vec<String>,
    /// Whether the device is out.
    #[serde(default)]
    #[schema(value_type = Verdict)]
    pub verdict: Option<Verdict>,
    /// The same for people.
    #[serde(default, deserialize_with = "plain")]
    #[schema(value_type = String)]
    pub summary: Option<String>,
}

/// Asks which certificates root is to revoke in the PKI. It is no part of the admin API.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct PkiQuery {
    /// The position of the sender's last answer. The answer is `null` while that is current.
    pub has: Option<RevocationPosition>,
    /// What the service `jeton enforce` could not revoke; `None` from any other sender.
    pub obstacles: Option<Vec<PkiObstacle>>,
    /// The certificates that a command has just failed to revoke.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refused: Vec<PkiSerial>,
    /// With `obstacles`: whether the key of a PKI has a passphrase, so that only a command can sign.
    #[serde(default)]
    pub needs_passphrase: bool,
}

/// The unexpired certificates whose revocation a command has recorded, the oldest request first.
#[derive(Debug, Deserialize, Serialize)]
pub struct PkiRequests {
    pub position: RevocationPosition,
    pub certificates: Vec<PkiRequest>,
}

/// A certificate to revoke.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiRequest {
    /// Under its own name, because root knows no owners.
    #[serde(flatten)]
    pub certificate: PkiDevice,
    /// `None` if the node does not find the certificate in a PKI.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<CertificateKey>,
}

impl From<PkiDevice> for PkiRequest {
    fn from(certificate: PkiDevice) -> Self {
        Self { certificate, key: None }
    }
}

/// Why root has not revoked some certificates.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiObstacle {
    pub serials: Vec<PkiSerial>,
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// Whether `jeton enforce approve` gets past the obstacle.
    pub needs_approval: bool,
    /// Whether a command of root gets past it, if that has the passphrase of the CA's key.
    #[serde(default)]
    pub needs_passphrase: bool,
}
