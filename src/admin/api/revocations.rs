//! `POST /api/v1/revocations`: revokes a token, a batch, a user's tokens or a key's, and ends
//! downloads. `GET /api/v1/ended-downloads`: which the VPN server has to refuse.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};

use super::body::RequestBody;
use super::error_responses::{ReadErrors, RevokeErrors};
use super::fields::Fields;
use crate::admin::door::{AdminDoor, Changeable};
use crate::admin::error::AdminError;
use crate::admin::request_fault::RequestFault;
use crate::api::revocations::{
    EndedDownloads, NewRevocation, RevocationInfo, RevokeBatch, RevokeDownload, RevokeKey,
    RevokeToken, RevokeUser,
};
use crate::ledger::{DownloadRule, Revocation, StateFilter, TokenQuery};
use crate::token::{AdminRole, CLOCK_ALLOWANCE, Lifetime, TokenId, TrustedKey, UnixSeconds};

/// Up to this many revocations, operators who are not admins can add further ones. Those of users
/// and batches are kept forever, in memory on every node, at some 100 bytes each.
const BY_OPERATORS_MAX: usize = 100_000;

/// Revoke a token, a batch, a user's tokens or a key's, or end downloads
///
/// A revocation cannot be undone. The VPN server refuses a download that is ended when it connects
/// again. That needs TLS keys for each download (`profiles.tls_crypt_v2_server`). Role: operator; admin for a key, and for a token or batch that the
/// node does not list.
#[utoipa::path(
    post,
    path = "/api/v1/revocations",
    operation_id = "revoke",
    request_body = NewRevocation,
    responses((status = 200, description = "It is revoked", body = RevocationInfo), RevokeErrors),
)]
pub(super) async fn revoke(
    request: HttpRequest,
    door: Data<AdminDoor>,
    body: RequestBody,
) -> Result<Json<RevocationInfo>, AdminError> {
    let operator = door.enter(&request, AdminRole::Operator)?;
    let new = Fields::of_body(&request, &body)?.read(NewRevocation::read)?;
    if operator.holder().role < AdminRole::Admin {
        door.check_revocation(&new).await?;
    }
    if new == NewRevocation::key(operator.holder().key_id)
        || new == NewRevocation::key(operator.holder().key_id).with_downloads()
    {
        return Err(AdminError::OwnKey);
    }
    if new.ends_downloads() && !door.redeemer.has_download_keys() {
        return Err(AdminError::SharedTlsKey);
    }
    let now = door.now();
    let response = new.info(now);
    let what = format!("revoked {}", response.revoked);
    let revoke = |node: Changeable| async move {
        // The links first: a download that is made in between is ended, too.
        if let Some(revocation) = new.revocation(now) {
            node.ledger.revoke(revocation).await?;
        }
        match new.download_rule(node.ledger.time().latest) {
            Some(rule) => node.ledger.end_downloads(rule).await,
            None => Ok(()),
        }
    };
    door.change(operator, what, revoke).await?;
    Ok(Json(response))
}

/// Show which downloads are ended
///
/// `jeton gate follow` keeps a copy of this for the VPN server. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/ended-downloads",
    operation_id = "ended_downloads",
    responses((status = 200, description = "The rules", body = EndedDownloads), ReadErrors),
)]
pub(super) async fn ended_downloads(
    request: HttpRequest,
    door: Data<AdminDoor>,
) -> Result<Json<EndedDownloads>, AdminError> {
    door.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;
    let rules = door.ledger.download_rules().to_string();
    Ok(Json(EndedDownloads { rules }))
}

impl AdminDoor {
    /// Checks that an operator who is not an admin may make a revocation. They must not be able to
    /// lock out the admins. The ledger lists links only, so an id or a batch that it does not list
    /// may be that of an admin token.
    async fn check_revocation(&self, new: &NewRevocation) -> Result<(), AdminError> {
        let state = self.ledger.copy().state;
        let is_listed = match new {
            NewRevocation::Token(RevokeToken { token: nonce, .. }) => {
                let id = |key: &TrustedKey| TokenId { key_id: key.key.id(), nonce: *nonce };
                self.redeemer.keys().iter().any(|(_path, key)| state.token(id(key)).is_some())
            }
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                let query = TokenQuery {
                    batch: Some(*batch),
                    state: StateFilter::All,
                    limit: 1,
                    ..TokenQuery::default()
                };
                !self.tokens(query).await.tokens.is_empty()
            }
            // The admin tokens of that name stay valid.
            NewRevocation::User(_) | NewRevocation::Download(_) => true,
            NewRevocation::Key(_) => {
                return Err(AdminError::AdminRole {
                    has: AdminRole::Operator,
                    needs: AdminRole::Admin,
                });
            }
        };
        if !is_listed {
            return Err(AdminError::Unlisted);
        }
        check_count(state.revocations() + state.download_rules().len())
    }
}

/// Checks that an operator who is not an admin may add to this many revocations.
const fn check_count(revocations: usize) -> Result<(), AdminError> {
    if revocations < BY_OPERATORS_MAX { Ok(()) } else { Err(AdminError::TooManyRevocations) }
}

impl NewRevocation {
    /// Reads the one of the five that is given.
    pub(super) fn read(fields: &mut Fields) -> Result<Self, AdminError> {
        if fields.has("download") {
            return fields.required("download").map(Self::download);
        }
        let tokens = if fields.has("token") {
            Self::token(fields.required("token")?, fields.optional("expires_at")?)
        } else if fields.has("batch") {
            fields.required("batch").map(Self::batch)?
        } else if fields.has("user") {
            fields.required("user").map(Self::user)?
        } else if fields.has("key") {
            fields.required("key").map(Self::key)?
        } else {
            return Err(RequestFault::NothingToRevoke.into());
        };
        let with_downloads = fields.has("downloads") && fields.boolean("downloads")?;
        Ok(if with_downloads { tokens.with_downloads() } else { tokens })
    }

    /// Returns which tokens to revoke, if any.
    fn revocation(&self, now: UnixSeconds) -> Option<Revocation> {
        Some(match self {
            Self::Token(RevokeToken { token, expires_at, .. }) => {
                // A wrong expiry must not bring the token back, so the revocation is kept at least
                // as long as any token lives.
                let kept = now.plus(u64::from(Lifetime::MAX.seconds() + CLOCK_ALLOWANCE));
                Revocation::Token { nonce: *token, expires_at: expires_at.map(|at| at.max(kept)) }
            }
            Self::Batch(RevokeBatch { batch, .. }) => Revocation::Batch(*batch),
            Self::User(RevokeUser { user, .. }) => {
                Revocation::User { user: user.clone(), issued_until: now }
            }
            Self::Key(RevokeKey { key, .. }) => Revocation::Key(*key),
            Self::Download(_) => return None,
        })
    }

    /// Returns which downloads to end, if any.
    fn download_rule(&self, now: UnixSeconds) -> Option<DownloadRule> {
        self.ends_downloads().then(|| match self {
            Self::Token(RevokeToken { token, .. }) => DownloadRule::Token(*token),
            Self::Batch(RevokeBatch { batch, .. }) => DownloadRule::Batch(*batch),
            Self::User(RevokeUser { user, .. }) => {
                DownloadRule::User { user: user.clone(), made_until: now }
            }
            Self::Key(RevokeKey { key, .. }) => DownloadRule::Key(*key),
            Self::Download(RevokeDownload { download }) => {
                DownloadRule::Download { token: download.token, number: download.number.get() }
            }
        })
    }

    fn info(&self, now: UnixSeconds) -> RevocationInfo {
        let (what, issued_until) = match self {
            Self::Token(RevokeToken { token, .. }) => (format!("token {token}"), None),
            Self::Batch(RevokeBatch { batch, .. }) => (format!("batch {batch}"), None),
            Self::User(RevokeUser { user, .. }) => (format!("user {user}"), Some(now)),
            Self::Key(RevokeKey { key, .. }) => (format!("key {key}"), None),
            Self::Download(RevokeDownload { download }) => {
                return RevocationInfo {
                    revoked: format!("download {download}"),
                    issued_until: None,
                };
            }
        };
        let too = if self.ends_downloads() { " and its downloads" } else { "" };
        RevocationInfo { revoked: what + too, issued_until }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::{Batch, Nonce};

    /// A script may use the wrong time zone.
    #[test]
    fn a_revocation_is_kept_for_as_long_as_any_link_lives() {
        let (now, nonce) = (UnixSeconds::new(1_790_000_000), Nonce::new(Batch([1; 4]), [2; 12]));
        let revocation = NewRevocation::token(nonce, Some(now)).revocation(now);
        let Some(Revocation::Token { expires_at: Some(kept), .. }) = revocation else { panic!() };
        assert!(kept >= now.plus(u64::from(Lifetime::MAX.seconds())));
    }

    #[test]
    fn operators_cannot_fill_the_memory() {
        assert!(check_count(BY_OPERATORS_MAX - 1).is_ok());
        assert!(matches!(check_count(BY_OPERATORS_MAX), Err(AdminError::TooManyRevocations)));
    }
}
