//! Users, and who may have `autologin` profiles.

use std::net::IpAddr;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::people::DeviceInfo;
use super::staff_runs::StaffNote;
use super::tokens::TokenInfo;
use crate::json::ways_in::{Verdict, WayIn};

/// All users.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct UserList {
    /// Everyone with a profile, a device, a recorded link or a setting, sorted by name.
    pub users: Vec<UserInfo>,
    /// Whether others can have a profile, too: each device gets its own certificate.
    #[serde(default)]
    pub any_user: bool,
    /// With `count`: the number of users who have a working device, or can get one without a new link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub with_access: Option<usize>,
    /// Why the list may be incomplete.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// With `related`, if no user has that name: the user whose name is nearly the same, unless only
    /// digits differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub did_you_mean: Option<UserInfo>,
    /// With `related`, if that is a pasted `Name <ADDRESS>`: the address, which is the name to give a
    /// new user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    pub pasted_address: Option<UserName>,
}

/// A user.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = User)]
pub struct UserInfo {
    pub user: UserName,
    /// Whether autologin profiles are allowed.
    pub autologin: bool,
    /// Whether all links of this user are refused.
    #[serde(default)]
    pub blocked: bool,
    /// Whether there is a profile for this user.
    pub profile: bool,
    /// What the user can have; only if it was asked for and there is a profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<ProfileReadiness>,
    /// The first second without access; `null` if the user has no last day.
    pub until: Option<UnixSeconds>,
    /// The address for renewal emails; always `null` for a viewer.
    pub email: Option<MailAddress>,
    /// The language that was last chosen for an email to the user; missing if none was.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Whether the user is connected; `null` if no VPN server reports that to this node.
    pub connected: Option<bool>,
    /// When the user was last connected; `null` if never, or if that is unknown.
    pub last_seen: Option<UnixSeconds>,
    /// Whether jeton would have seen a connection, and has seen none.
    #[serde(default)]
    pub never_seen: bool,
    /// `null` unless the user was given a link and has no profile yet that works.
    pub invitation: Option<Invitation>,
    /// The number of recorded links that can still be used.
    #[serde(default)]
    pub links: usize,
    /// The number of devices that are neither expired nor revoked.
    #[serde(default)]
    pub devices: usize,
}

/// A link that its user has not opened. It stays visible for 30 days after it has expired.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct Invitation {
    /// Whether the user needs a new link.
    pub expired: bool,
    /// When the latest link expires or has expired. After a day or two, this is only approximate.
    pub expires_at: UnixSeconds,
}

/// A connection to a VPN server. A value is `null` if the server does not report it.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct UserConnection {
    /// The server's configuration file, after the name of its machine if that is another machine.
    #[serde(deserialize_with = "plain")]
    pub server: String,
    /// The name of the device; `null` if the server does not tell the user's devices apart.
    #[serde(deserialize_with = "plain")]
    pub device: Option<String>,
    /// The IP address from which the device connects.
    #[schema(value_type = Option<String>)]
    pub source_address: Option<IpAddr>,
    /// The IP address of the device inside the VPN.
    #[schema(value_type = Option<String>)]
    pub vpn_address: Option<IpAddr>,
    pub connected_at: Option<UnixSeconds>,
    /// The bytes that the server has received from the device.
    pub bytes_received: Option<u64>,
    /// The bytes that the server has sent to the device.
    pub bytes_sent: Option<u64>,
}

/// A user with all links and devices.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct UserDetails {
    pub user: UserName,
    /// Whether autologin profiles are allowed.
    pub autologin: bool,
    /// Whether all links of this user are refused.
    pub blocked: bool,
    /// Whether the user's password was disabled where it is checked.
    pub closed_elsewhere: bool,
    /// The first second without access; `null` if the user has no last day.
    pub until: Option<UnixSeconds>,
    /// The address for renewal emails; always `null` for a viewer.
    pub email: Option<MailAddress>,
    /// The language that was last chosen for an email to the user; missing if none was.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Whether the user is connected; `null` if no VPN server reports that to this node.
    pub connected: Option<bool>,
    /// When the user was last connected; `null` if never, or if that is unknown.
    pub last_seen: Option<UnixSeconds>,
    /// Whether jeton would have seen a connection, and has seen none.
    #[serde(default)]
    pub never_seen: bool,
    /// The code of the user's account at the sign-in provider; missing if none is bound.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// `null` unless the user was given a link and has no profile yet that works.
    pub invitation: Option<Invitation>,
    /// What `jeton staff` has last found; missing if it has not seen the user, and for a viewer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<StaffNote>,
    /// The present connections, the oldest first.
    #[serde(default)]
    pub connections: Vec<UserConnection>,
    /// The recorded links that have not expired.
    pub links: Vec<UserLinkInfo>,
    /// The devices, including those that expired or were revoked in the last 400 days.
    pub devices: Vec<DeviceInfo>,
    /// Why the devices may be incomplete.
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
}

/// A link of a user.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = UserLink)]
pub struct UserLinkInfo {
    #[serde(flatten)]
    pub token: TokenInfo,
    /// When jeton emailed the link; `null` if it has not.
    pub mailed_at: Option<UnixSeconds>,
    /// The name of the device that a download replaces; `null` for an ordinary link.
    #[serde(deserialize_with = "plain")]
    pub renews: Option<String>,
}

/// The profiles that a download would deliver now.
#[derive(Clone, Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct ProfileReadiness {
    /// The kinds that the user can have.
    pub kinds: Vec<ProfileKind>,
    /// When the certificate expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub expires_at: Option<UnixSeconds>,
    /// The clients that accept them, unless all do: `OpenVPN Connect or OpenVPN 2.7`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needs: Option<String>,
    /// Why there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// What a user may have.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Permission {
    /// Whether autologin profiles are allowed from now on.
    pub allowed: bool,
}

/// Whether to block a user.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewBlock {
    /// Whether all links of the user are refused from now on.
    pub blocked: bool,
    /// When unblocking: whether to keep the user's email address, because this is the same person.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub keep_email: bool,
}

/// What blocking or unblocking has done.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct BlockInfo {
    pub user: UserName,
    /// Whether all links of the user are refused.
    pub blocked: bool,
    /// Whether they were before.
    pub was_blocked: bool,
    /// The email address that unblocking has removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_email: Option<MailAddress>,
    /// The last second whose links and devices stay revoked after the block.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub issued_until: Option<UnixSeconds>,
    /// Whether the user's devices are revoked. They cannot be if they share their keys.
    pub ends_downloads: bool,
    /// How many certificates of devices were valid until now.
    pub certificates: usize,
    /// The position that VPN servers have to confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// With `position`: the `since` from which its tunnels are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
    /// Which devices could not be revoked, because a restore has lost them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unendable: Option<String>,
    /// For a block: whether the user is out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Verdict, required = false)]
    pub verdict: Option<Verdict>,
    /// With `verdict`: the same for people.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
    /// How the blocked user can still connect.
    #[serde(default)]
    pub open_ways: Vec<WayIn>,
    /// What jeton could not check, and what may therefore hide remaining access.
    #[serde(default, deserialize_with = "plain")]
    pub doubts: Vec<String>,
    /// Whether the PKI has a valid certificate of the blocked user, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pki_certificate: Option<bool>,
    /// Whether jeton knew the name before the block.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known: Option<bool>,
    /// For a block: the users with access whom the name may have meant, and for whom nothing has changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub near: Vec<UserName>,
    /// The first of `near`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    pub did_you_mean: Option<UserName>,
}

impl BlockInfo {
    pub const fn unblocked(user: UserName, was_blocked: bool) -> Self {
        Self {
            user,
            blocked: false,
            was_blocked,
            removed_email: None,
            issued_until: None,
            ends_downloads: false,
            certificates: 0,
            position: None,
            since: None,
            unendable: None,
            verdict: None,
            summary: None,
            open_ways: Vec::new(),
            doubts: Vec::new(),
            pki_certificate: None,
            known: None,
            near: Vec::new(),
            did_you_mean: None,
        }
    }
}

/// What several blocks have done.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct BlockList {
    /// In the order of the request.
    pub users: Vec<BlockInfo>,
}

/// What a user may have now.
#[derive(Serialize, ToSchema)]
pub struct Permitted {
    pub user: UserName,
    /// Whether autologin profiles are allowed.
    pub autologin: bool,
    /// For a denial: the users with access whom the name may have meant, and for whom nothing has changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub near: Vec<UserName>,
}
