//! Revocations.

use jeton_core::profile::DownloadName;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{Batch, KeyId, Nonce, UnixSeconds, UserName};
use jeton_ledger::DownloadRule;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Exactly one of these.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(untagged)]
pub enum NewRevocation {
    Token(RevokeToken),
    Batch(RevokeBatch),
    User(RevokeUser),
    Key(RevokeKey),
    Download(RevokeDownload),
}

/// One token.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeToken {
    /// Its id.
    pub token: Nonce,
    /// When the token expires, if known. Some time later the revocation is forgotten.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<UnixSeconds>,
    /// Whether to revoke its devices, too: the VPN server refuses them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub downloads: bool,
}

/// All tokens of one mint run.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeBatch {
    pub batch: Batch,
    /// Whether to revoke its devices, too: the VPN server refuses them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub downloads: bool,
}

/// All profile tokens of a user that were issued until now.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeUser {
    pub user: UserName,
    /// Whether to revoke its devices, too: the VPN server refuses them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub downloads: bool,
}

/// All tokens of a key. Only an admin may do this, and not to the key of the token that the request
/// is made with.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeKey {
    pub key: KeyId,
    /// Whether to revoke its devices, too: the VPN server refuses them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub downloads: bool,
}

/// One device. Its link stays valid.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeDownload {
    pub download: DownloadName,
}

/// What is refused from now on.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
#[schema(as = Revoked)]
pub struct RevocationInfo {
    /// What it is, in words.
    #[schema(example = "user alice")]
    pub revoked: String,
    /// For a user, the last second whose tokens are refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub issued_until: Option<UnixSeconds>,
    /// Which devices could not be revoked, because a restore has lost them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unendable: Option<String>,
    /// If devices were revoked, what the VPN servers have to confirm. `GET /api/v1/servers` says where
    /// that is in effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// With `position`: the `since` from which its tunnels are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
    /// Whether it covers a link, a device or a key that jeton knows. If not, it may be mistyped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<bool>,
    /// If it covers nothing, a known name or id that is much like the given one.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub did_you_mean: Option<String>,
    /// For a user: the users with access whom the name may have meant, and for whom nothing has changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub near: Vec<UserName>,
    /// If devices with certificates were revoked, how many valid ones it covers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub downloads: Option<usize>,
    /// For one link that jeton knows: how often it was used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub used: Option<u32>,
    /// For one link: the devices from it that can still connect; missing if there are none.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
}

/// Which devices the VPN server has to refuse.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = EndedDownloads)]
pub struct EndedDownloads {
    /// One rule a line, as `jeton gate` reads them.
    pub rules: String,
}

impl NewRevocation {
    /// Revokes one token. `expires_at` is `None` unless it is certain.
    pub const fn token(token: Nonce, expires_at: Option<UnixSeconds>) -> Self {
        Self::Token(RevokeToken { token, expires_at, downloads: false })
    }

    pub const fn batch(batch: Batch) -> Self {
        Self::Batch(RevokeBatch { batch, downloads: false })
    }

    pub const fn user(user: UserName) -> Self {
        Self::User(RevokeUser { user, downloads: false })
    }

    pub const fn key(key: KeyId) -> Self {
        Self::Key(RevokeKey { key, downloads: false })
    }

    pub const fn download(download: DownloadName) -> Self {
        Self::Download(RevokeDownload { download })
    }

    /// Revokes the devices as well.
    pub fn with_downloads(mut self) -> Self {
        match &mut self {
            Self::Token(RevokeToken { downloads, .. })
            | Self::Batch(RevokeBatch { downloads, .. })
            | Self::User(RevokeUser { downloads, .. })
            | Self::Key(RevokeKey { downloads, .. }) => *downloads = true,
            Self::Download(_) => {}
        }
        self
    }

    /// Returns `true` if it revokes devices.
    pub const fn ends_downloads(&self) -> bool {
        match self {
            Self::Token(RevokeToken { downloads, .. })
            | Self::Batch(RevokeBatch { downloads, .. })
            | Self::User(RevokeUser { downloads, .. })
            | Self::Key(RevokeKey { downloads, .. }) => *downloads,
            Self::Download(_) => true,
        }
    }

    /// Returns `true` for a link or one of its devices, which is how a lost device is revoked.
    pub const fn is_about_one_link(&self) -> bool {
        matches!(self, Self::Token(_) | Self::Download(_))
    }

    /// Returns the rule for all downloads that it names.
    pub fn rule(&self) -> DownloadRule {
        match self {
            Self::Token(RevokeToken { token, .. }) => DownloadRule::Token(*token),
            Self::Batch(RevokeBatch { batch, .. }) => DownloadRule::Batch(*batch),
            Self::User(RevokeUser { user, .. }) => {
                DownloadRule::User { user: user.clone(), made_until: UnixSeconds::new(u64::MAX) }
            }
            Self::Key(RevokeKey { key, .. }) => DownloadRule::Key(*key),
            Self::Download(RevokeDownload { download }) => {
                DownloadRule::Download { token: download.token, number: download.number.get() }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revocation_has_one_json_form() {
        let nonce = Nonce::new(Batch([1; 4]), [2; 12]);
        let at = UnixSeconds::new(1_795_438_800);
        for (revocation, json) in [
            (NewRevocation::token(nonce, None), r#"{"token":"AQEBAQICAgICAgICAgICAg"}"#),
            (
                NewRevocation::token(nonce, Some(at)),
                r#"{"token":"AQEBAQICAgICAgICAgICAg","expires_at":"2026-11-23T13:00:00Z"}"#,
            ),
            (NewRevocation::batch(Batch([10, 27, 44, 61])), r#"{"batch":"0a1b2c3d"}"#),
            (NewRevocation::user(UserName::new("alice").unwrap()), r#"{"user":"alice"}"#),
            (NewRevocation::key(KeyId([63, 42, 156, 1])), r#"{"key":"3f2a9c01"}"#),
            (
                NewRevocation::batch(Batch([10, 27, 44, 61])).with_downloads(),
                r#"{"batch":"0a1b2c3d","downloads":true}"#,
            ),
            (
                NewRevocation::download("AQEBAQICAgICAgICAgICAg/2".parse().unwrap()),
                r#"{"download":"AQEBAQICAgICAgICAgICAg/2"}"#,
            ),
        ] {
            assert_eq!(serde_json::to_string(&revocation).unwrap(), json);
        }
    }
}
