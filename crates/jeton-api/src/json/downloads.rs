//! Downloads that got a certificate of their own.

use jeton_core::profile::{DownloadName, UseNumber};
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{DownloadCursor, DownloadRecord, NodeId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// One page of a list.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct DownloadList {
    /// The devices, ordered by the expiry of their certificates, the latest first.
    pub downloads: Vec<DownloadInfo>,
    /// The `after` of the next page; `null` if this is the last one.
    #[schema(required = true)]
    pub next: Option<DownloadCursor>,
}

/// A device, and its certificate.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Download)]
pub struct DownloadInfo {
    pub download: DownloadName,
    pub user: UserName,
    pub profile_type: ProfileKind,
    /// When the use was spent.
    pub made_at: UnixSeconds,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
    /// The serial number of the certificate, as `openssl x509 -serial` prints it.
    #[serde(deserialize_with = "plain")]
    #[schema(pattern = "^[0-9A-F]{32}$", example = "5D1E0C3B7A9F4E2186D0B4C5A3F27E19")]
    pub serial: String,
    /// The node that delivered it.
    pub node: NodeId,
    /// When it was revoked; missing if it was not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub ended_at: Option<UnixSeconds>,
    /// When it was last connected to a VPN server; missing if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub last_seen: Option<UnixSeconds>,
}

impl DownloadInfo {
    pub fn from_record(record: DownloadRecord, last_seen: Option<UnixSeconds>) -> Self {
        let serial = u128::from_be_bytes(record.id.serial());
        Self {
            download: DownloadName {
                token: record.id.token.nonce,
                number: UseNumber::Counted(record.id.number),
            },
            user: record.user,
            profile_type: record.kind,
            made_at: record.made_at,
            not_after: record.not_after,
            serial: format!("{serial:X}"),
            node: record.made_by,
            ended_at: record.ended_at,
            last_seen,
        }
    }
}
