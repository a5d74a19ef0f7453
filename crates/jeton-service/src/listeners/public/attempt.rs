//! From a request to a redemption: the listener's own reasons to refuse come first, and each decision
//! is logged once.

use std::net::IpAddr;
use std::sync::Arc;

use actix_web::HttpRequest;
use jeton_ledger::RequestId;
use jeton_net::http_server::{UnknownClient, wait_for_worker};
use jeton_redeem::ca::ClientPublicKey;
use jeton_redeem::presence::Presence;
use jeton_redeem::{Delivery, Intent, Refusal, RefusedAttempt};

use super::agent::UserAgent;
use super::intent;
use super::listener::{PublicListener, WorkerListener};
use super::platform::client_platform;
use super::redemption_log::RequestContext;
use super::refusal::Denial;

/// Redeems the token that a route found in its request. A missing token is refused here as well.
pub(super) async fn redeem(
    request: &HttpRequest,
    listener: &WorkerListener,
    request_id: RequestId,
    intent: Intent,
    token: Result<&str, Denial>,
) -> Result<Delivery, Denial> {
    redeem_for_key(request, listener, request_id, intent, || Ok((token?, None))).await
}

/// Redeems a token as [`redeem`] does. If the client has sent its own public key, the certificate
/// is for that one, and the key identifies the request.
///
/// `asked` runs only for a client within its rate, because it may check a signature.
pub(super) async fn redeem_for_key<'a>(
    request: &HttpRequest,
    listener: &WorkerListener,
    request_id: RequestId,
    intent: Intent,
    asked: impl FnOnce() -> Result<(&'a str, Option<ClientPublicKey>), Denial>,
) -> Result<Delivery, Denial> {
    let client = listener.client(request);
    let mut context = RequestContext { client: client.ok(), request_id, intent };
    let admitted = admit(request, listener, client, context).await;
    match admitted.and_then(|client| Ok((asked()?, client))) {
        Ok(((token, key), (client, presence))) => {
            if let Some(key) = &key {
                let id = key.hash().0.first_chunk().copied().unwrap_or_default();
                context.intent = Intent::Spend(RequestId(id));
            }
            let claimed =
                (client_platform(request), UserAgent::from_request(request).is_vpn_client());
            listener.redeem(token, client, presence, key, claimed, context).await
        }
        Err(denial) => {
            listener.log.refused(&denial, context, listener.now());
            Err(denial)
        }
    }
}

/// Returns the client's address and presence once its request may be redeemed.
async fn admit(
    request: &HttpRequest,
    listener: &PublicListener,
    client: Result<IpAddr, UnknownClient>,
    RequestContext { intent, request_id, .. }: RequestContext,
) -> Result<(IpAddr, Arc<Presence>), Denial> {
    let client = client.map_err(Denial::UnknownClient)?;
    listener.admit(client).map_err(Denial::TooManyRequests)?;
    if intent != Intent::Look {
        match intent::check(request, listener.public_url()) {
            // A download that the button began has an id of its own, so asking again spends nothing.
            // It gets the whole file.
            Err(Denial::Range) if intent != Intent::Spend(request_id) => {}
            checked => checked?,
        }
    }
    let Some(presence) = wait_for_worker(request, intent != Intent::Look).await else {
        let refusal = Refusal::LedgerOverloaded;
        return Err(Denial::Redemption(RefusedAttempt { refusal, token: None }));
    };
    Ok((client, presence))
}
