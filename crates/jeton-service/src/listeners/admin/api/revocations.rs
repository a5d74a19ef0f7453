//! `POST /api/v1/revocations`: revokes a token, a batch, a user's tokens or a key's, and ends
//! downloads. `GET /api/v1/ended-downloads`: which the VPN server has to refuse.
//!
//! Only admins revoke keys, and never the key of their own token: a revocation is final, and could
//! lock everyone out.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::activity::AccessEvent;
use jeton_api::json::revocations::{
    EndedDownloads, NewRevocation, RevocationInfo, RevokeBatch, RevokeDownload, RevokeKey,
    RevokeToken, RevokeUser,
};
use jeton_core::token::{
    AdminRole, CLOCK_ALLOWANCE, Lifetime, TokenId, TrustedKey, UnixSeconds, UserName,
};
use jeton_ledger::{DownloadRule, Ledger, LedgerError, Revocation, StateFilter, TokenQuery};

use super::body::RequestBody;
use super::error_responses::{ReadErrors, RevokeErrors};
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};
use crate::listeners::admin::request_fault::RequestFault;

/// Up to this many revocations, operators who are not admins can add further ones. Those of users
/// and batches are kept forever, in memory on every node, at some 100 bytes each.
const BY_OPERATORS_MAX: usize = 100_000;

/// Revoke a link, a batch, the links of a user or a key, or devices
///
/// A revocation cannot be undone. Revoking devices needs a certificate or a TLS key for each. The
/// response says that it is recorded; `GET /api/v1/servers` says where it is in effect. Role: operator;
/// admin for a key, and for a link or batch that jeton does not list.
#[utoipa::path(
    post,
    path = "/api/v1/revocations",
    operation_id = "revoke",
    request_body = NewRevocation,
    responses((status = 200, description = "It is revoked", body = RevocationInfo), RevokeErrors),
)]
pub(super) async fn revoke(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<RevocationInfo>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let new = Fields::from_body(&request, &body)?.read(read)?;
    if operator.holder().role < AdminRole::Admin {
        listener.check_revocation(&new).await?;
    }
    if let NewRevocation::Key(RevokeKey { key, .. }) = &new {
        let own_key = operator.key_id().ok_or(AdminError::NeedsToken)?;
        if *key == own_key {
            return Err(AdminError::OwnKey);
        }
    }
    if new.ends_downloads() && !listener.service.redeemer.profiles.has_download_keys() {
        let has_appliance = listener.service.access.has_appliance();
        return Err(if has_appliance {
            AdminError::ExportedProfiles
        } else {
            AdminError::SharedTlsKey
        });
    }
    if new.ends_downloads() {
        listener.service.note_keys().await?;
    }
    let unendable = listener.service.access.unendable(&new).await;
    let now = listener.service.now();
    let what = match listener.service.device_of(&new) {
        Some(name) => format!("revoked the device {name}"),
        None => format!("revoked {}", info_of(&new, now).revoked),
    };
    let since =
        new.ends_downloads().then(|| listener.service.coordinator.next_position()).flatten();
    let owned = new.clone();
    let revoke = |node: Changeable| async move { carry_out(&owned, &*node.ledger, now).await };
    let operator = match listener.service.only_user_of(&new).await {
        Some(user) => operator.about(&user),
        None => operator,
    };
    let info = listener.change(operator.changing(event_of(&new)), what, revoke).await?;
    Ok(Json(listener.service.complete(RevocationInfo { unendable, since, ..info }, &new).await))
}

/// Show which devices are revoked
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
    listener: Data<AdminListener>,
) -> Result<Json<EndedDownloads>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;
    let rules = listener.service.ledger.download_rules().to_string();
    Ok(Json(EndedDownloads { rules }))
}

impl AdminListener {
    /// Checks that an operator who is not an admin may make a revocation. They must not be able to
    /// lock out the admins. The ledger lists links only, so an id or a batch that it does not list
    /// may be that of an admin token.
    pub(super) async fn check_revocation(&self, new: &NewRevocation) -> Result<(), AdminError> {
        let state = self.service.ledger.copy().state;
        let is_listed = match new {
            NewRevocation::Token(RevokeToken { token: nonce, .. }) => {
                let id = |key: &TrustedKey| TokenId { key_id: key.key.id(), nonce: *nonce };
                self.service
                    .redeemer
                    .keys
                    .keyring()
                    .iter()
                    .any(|(_path, key)| state.token(id(key)).is_some())
            }
            NewRevocation::Batch(RevokeBatch { batch, .. }) => {
                let query = TokenQuery {
                    batch: Some(*batch),
                    state: StateFilter::All,
                    limit: 1,
                    ..TokenQuery::default()
                };
                !self.service.tokens(query).await.tokens.is_empty()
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

/// Reads the one of the five that is given.
pub(super) fn read(fields: &mut Fields) -> Result<NewRevocation, AdminError> {
    if fields.has("download") {
        return fields.required("download").map(NewRevocation::download);
    }
    let tokens = if fields.has("token") {
        NewRevocation::token(fields.required("token")?, fields.optional("expires_at")?)
    } else if fields.has("batch") {
        fields.required("batch").map(NewRevocation::batch)?
    } else if fields.has("user") {
        fields.required("user").map(NewRevocation::user)?
    } else if fields.has("key") {
        fields.required("key").map(NewRevocation::key)?
    } else {
        return Err(RequestFault::NothingToRevoke.into());
    };
    let with_downloads = fields.has("downloads") && fields.boolean("downloads")?;
    Ok(if with_downloads { tokens.with_downloads() } else { tokens })
}

/// Revokes what this names, as of `now`.
async fn carry_out(
    new: &NewRevocation,
    ledger: &dyn Ledger,
    now: UnixSeconds,
) -> Result<RevocationInfo, LedgerError> {
    let revocation = match new {
        NewRevocation::Token(RevokeToken { token, expires_at, .. }) => {
            // A wrong expiry must not bring the token back, so the revocation is kept at least
            // as long as any token lives.
            let kept = now.plus(u64::from(Lifetime::MAX.seconds() + CLOCK_ALLOWANCE));
            Revocation::Token { nonce: *token, expires_at: expires_at.map(|at| at.max(kept)) }
        }
        NewRevocation::Batch(RevokeBatch { batch, .. }) => Revocation::Batch(*batch),
        NewRevocation::User(RevokeUser { user, downloads: true }) => {
            return Ok(info_of(new, revoke_user_with_downloads(ledger, user, now).await?));
        }
        NewRevocation::User(RevokeUser { user, .. }) => {
            Revocation::User { user: user.clone(), issued_until: now }
        }
        NewRevocation::Key(RevokeKey { key, .. }) => Revocation::Key(*key),
        NewRevocation::Download(RevokeDownload { download }) => {
            let rule =
                DownloadRule::Download { token: download.token, number: download.number.get() };
            return ledger.end_downloads(rule).await.map(|()| info_of(new, now));
        }
    };
    if new.ends_downloads() {
        ledger.revoke_with_downloads(revocation).await?;
    } else {
        ledger.revoke(revocation).await?;
    }
    Ok(info_of(new, now))
}

fn event_of(new: &NewRevocation) -> AccessEvent {
    let devices = new.ends_downloads();
    match new.clone() {
        NewRevocation::Token(RevokeToken { token, .. }) => {
            AccessEvent::RevokeLink { id: token, devices }
        }
        NewRevocation::Batch(RevokeBatch { batch, .. }) => {
            AccessEvent::RevokeBatch { batch, devices }
        }
        NewRevocation::User(RevokeUser { user, .. }) => AccessEvent::RevokeUser { user, devices },
        NewRevocation::Key(RevokeKey { key, .. }) => {
            AccessEvent::RevokeKey { key_id: key, devices }
        }
        NewRevocation::Download(RevokeDownload { download }) => {
            AccessEvent::RevokeDevice { id: download.token, number: download.number.get() }
        }
    }
}

fn info_of(new: &NewRevocation, now: UnixSeconds) -> RevocationInfo {
    let (what, issued_until) = match new {
        NewRevocation::Token(RevokeToken { token, .. }) => (format!("token {token}"), None),
        NewRevocation::Batch(RevokeBatch { batch, .. }) => (format!("batch {batch}"), None),
        NewRevocation::User(RevokeUser { user, .. }) => (format!("user {user}"), Some(now)),
        NewRevocation::Key(RevokeKey { key, .. }) => (format!("key {key}"), None),
        NewRevocation::Download(RevokeDownload { download }) => {
            return RevocationInfo {
                revoked: format!("download {download}"),
                ..RevocationInfo::default()
            };
        }
    };
    let too = if new.ends_downloads() { " and its downloads" } else { "" };
    RevocationInfo { revoked: what + too, issued_until, ..RevocationInfo::default() }
}

/// Revokes the links of `user` and the user's devices, up to one second, which it returns.
async fn revoke_user_with_downloads(
    ledger: &dyn Ledger,
    user: &UserName,
    now: UnixSeconds,
) -> Result<UnixSeconds, LedgerError> {
    let until = |issued_until| Revocation::User { user: user.clone(), issued_until };
    ledger.revoke_with_downloads(until(now)).await?;
    // The links worked until the commit. If that was in a later second, so may a download be.
    let committed = ledger.time().latest.max(now);
    if committed > now {
        ledger.revoke_with_downloads(until(committed)).await?;
    }
    Ok(committed)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;

    use jeton_core::os::clock::ManualClock;
    use jeton_core::token::{Batch, KeyId, Nonce};
    use jeton_ledger::volatile::VolatileLedger;
    use jeton_ledger::{Command, Entry, snapshot};

    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
    const NONCE: Nonce = Nonce([1; 16]);

    /// Checks that a revocation that is begun at [`NOW`] and committed at `committed` has the effect of
    /// this one command.
    async fn check(new: NewRevocation, committed: UnixSeconds, command: Command) -> RevocationInfo {
        let ledger = VolatileLedger::new(NOW, Arc::new(ManualClock::at(committed)));
        let mut expected = ledger.copy().state;
        // A commit in a later second is followed by another one.
        let commands = vec![command; 1 + usize::from(committed > NOW)];
        expected.apply(&Entry { timestamp: committed, commands });
        let info = carry_out(&new, &ledger, NOW).await.unwrap();
        assert_eq!(snapshot::encode(&ledger.copy().state), snapshot::encode(&expected), "{new:?}");
        info
    }

    /// A script may use the wrong time zone.
    #[tokio::test]
    async fn a_revocation_is_kept_for_as_long_as_any_link_lives() {
        let kept = NOW.plus(u64::from(Lifetime::MAX.seconds() + CLOCK_ALLOWANCE));
        let revocation = Revocation::Token { nonce: NONCE, expires_at: Some(kept) };
        check(NewRevocation::token(NONCE, Some(NOW)), NOW, Command::Revoke(revocation)).await;
    }

    #[tokio::test]
    async fn downloads_end_with_their_links_only_on_request() {
        let (batch, key, user) = (Batch([2; 4]), KeyId([3; 4]), UserName::new("alice").unwrap());
        for (new, revocation) in [
            (
                NewRevocation::token(NONCE, None),
                Revocation::Token { nonce: NONCE, expires_at: None },
            ),
            (NewRevocation::batch(batch), Revocation::Batch(batch)),
            (NewRevocation::key(key), Revocation::Key(key)),
            (NewRevocation::user(user.clone()), Revocation::User { user, issued_until: NOW }),
        ] {
            check(new.clone(), NOW, Command::Revoke(revocation.clone())).await;
            check(new.with_downloads(), NOW, Command::RevokeWithDownloads(revocation)).await;
        }
    }

    #[tokio::test]
    async fn the_links_and_downloads_of_a_user_end_at_the_second_of_the_commit() {
        let (user, issued_until) = (UserName::new("alice").unwrap(), NOW.plus(2));
        let new = NewRevocation::user(user.clone()).with_downloads();
        let command = Command::RevokeWithDownloads(Revocation::User { user, issued_until });
        assert_eq!(check(new, issued_until, command).await.issued_until, Some(issued_until));
    }

    #[test]
    fn operators_cannot_fill_the_memory() {
        assert!(check_count(BY_OPERATORS_MAX - 1).is_ok());
        assert_matches!(check_count(BY_OPERATORS_MAX), Err(AdminError::TooManyRevocations));
    }
}
