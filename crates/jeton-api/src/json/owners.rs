//! Assigning the older certificates to their owners.

use jeton_core::text::plain_fields::plain;
use jeton_core::text::{counted, shell};
use jeton_core::token::{Nonce, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::people::DeviceInfo;

/// The word in `openvpn.ignore` that accepts certificates without an owner.
pub const UNASSIGNED: &str = "certificates-unassigned";

/// The most assignments in one request.
pub const ASSIGNMENTS_MAX: usize = 100_000;

/// The maximum size of that request in bytes.
pub const ASSIGNMENTS_LEN_MAX: usize = 32 << 20;

/// Returns the words for the names of an older certificate that the name of its device does not show.
/// `file_name` has no extension, and may be the comment above a fingerprint.
pub fn own_names(common_name: Option<&str>, file_name: Option<&str>) -> Option<String> {
    let common_name = common_name.map(|name| format!("common name {name}"));
    let file_name = file_name.map(|name| format!("filed as {name}"));
    common_name.into_iter().chain(file_name).reduce(|first, second| format!("{first}, {second}"))
}

/// Owners for older certificates. If one of them is wrong, nothing changes.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOwners {
    #[schema(min_items = 1, max_items = 100_000)]
    pub assignments: Vec<NewOwner>,
    /// Whether to return the result without changing anything.
    #[schema(required = false)]
    pub dry_run: bool,
}

/// The owner for one older certificate.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOwner {
    /// Its listed name, `certificate_id` or serial number, or a common name that only it has.
    #[schema(example = "client1.pki-1a2b3c4d")]
    pub device: String,
    /// The owner, who may be a new user. A pasted `Name <ADDRESS>` stands for the address.
    pub user: UserName,
    /// The line of your table, which an error then names. A table may be out of date, so a row that
    /// takes a certificate from its owner leads to a question.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1_000_000_000)]
    pub line: Option<u32>,
    /// The owner that you saw, or `null` for none. If the certificate belongs to a third user by now,
    /// the request fails. Without this field, any owner is replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<UserName>)]
    pub expected_owner: Option<Option<UserName>>,
}

impl NewOwner {
    /// Gives a listed `device` to `user`, provided that it still has the `expected` owner.
    pub fn of_listed(device: &DeviceInfo, user: UserName, expected: Option<UserName>) -> Self {
        // No other device has this ID.
        let device = device.certificate_id.map_or_else(|| device.name.clone(), |id| id.to_string());
        Self { device, user, line: None, expected_owner: Some(expected) }
    }
}

/// What assignments have done, or would do.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct AssignedDevices {
    /// In the order of the request, without repetitions.
    pub devices: Vec<AssignedDevice>,
    /// How many working certificates then have no owner.
    pub unassigned: usize,
    /// The users to ask `/api/v1/verdicts` about: those whose new certificates are revoked and, once
    /// all certificates have owners, those who were blocked within the last day.
    pub recheck: Vec<UserName>,
    /// For that question: the position from which closed tunnels count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
    /// What a person should agree to first. The request does not wait for that, so look at a dry run.
    pub questions: Vec<OwnerQuestion>,
    /// The unused renewal links of former owners, which are revoked.
    pub revoked_links: Vec<Nonce>,
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
}

/// An effect of an assignment that may not be intended.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct OwnerQuestion {
    #[serde(rename = "question_type")]
    pub kind: OwnerQuestionKind,
    /// The owner, as the request has the name.
    pub user: UserName,
    /// For `near_user`: the user who may be meant; missing if the other name has only a block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    pub meant: Option<UserName>,
    /// The effect, for people.
    #[serde(deserialize_with = "plain")]
    pub text: String,
}

/// `revokes`: the owner is blocked or past the last day. `takes`: a row of a table takes a certificate
/// from its owner. `frees`: a block or a last day no longer covers the certificate. `near_user`: the
/// owner is a new user, whose name is near that of another.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OwnerQuestionKind {
    Revokes,
    Takes,
    Frees,
    NearUser,
}

/// One certificate with its new owner.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct AssignedDevice {
    pub device: DeviceInfo,
    /// The name under which it was listed before: its former owner, or its own name.
    pub from: UserName,
    /// Whether it is revoked, because its owner is blocked or past the last day.
    pub revokes: bool,
    /// Its owner before the assignment, which is the `expected_owner` after a dry run; `null` for none.
    #[schema(required = true)]
    pub former_owner: Option<UserName>,
    /// The working devices that have replaced it, or may have, and belong to another user than its
    /// owner; missing if there are none. A block of the owner does not revoke them.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub stray_successors: Vec<String>,
}

/// Returns what to do about the device `stray`, which has replaced a certificate of `user` under
/// another name.
pub fn stray_remedy(user: &UserName, stray: &str) -> String {
    format!(
        "if {user} has that device, send {user} a new link, and then run `jeton device revoke {}`",
        shell::operand(stray)
    )
}

/// Says that `count` working certificates have no owner.
pub fn unassigned_notice(count: usize) -> String {
    let have = if count == 1 { "has" } else { "have" };
    format!("{} {have} no owner", counted(count, "older certificate"))
}
