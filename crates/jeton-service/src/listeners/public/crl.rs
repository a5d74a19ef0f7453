//! `GET /crl.pem`: the certificates of ended downloads, for VPN servers. Anyone may ask: it
//! contains serial numbers and dates only.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use actix_web::body::{MessageBody, SizedStream};
use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::stream;
use jeton_core::text::plain_text::error_chain;

use super::listener::PublicListener;
use super::response;

/// The bytes of the list that actix gets at a time.
const PIECE: usize = 16 * 1024;

pub(super) async fn get(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    // Apply the rate limit, because anyone can request the CRL, not only VPN servers.
    if let Ok(client) = listener.client(request)
        && listener.admit(client).is_err()
    {
        return response::unavailable(request, listener);
    }
    match listener.crl().await {
        Ok(pem) => HttpResponse::Ok().content_type("application/x-pem-file").body(in_pieces(pem)),
        Err(error) => {
            // Anyone can cause this line.
            let minute = listener.now().get() / 60;
            if listener.crl_failed_in.swap(minute, Ordering::Relaxed) != minute {
                let error = error_chain(&error);
                tracing::warn!(error, "cannot sign the CRL");
            }
            response::unavailable(request, listener)
        }
    }
}

/// Returns the list as a body. It may have megabytes, and actix copies what it gets for each client,
/// also for one that never reads it.
fn in_pieces(pem: Arc<str>) -> impl MessageBody {
    let bytes = web::Bytes::from_owner(Arc::<[u8]>::from(pem));
    let len = bytes.len();
    let piece = move |at| Ok::<_, Infallible>(bytes.slice(at..len.min(at + PIECE)));
    SizedStream::new(len as u64, stream::iter((0..len).step_by(PIECE).map(piece)))
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::pin::pin;

    use super::*;

    #[tokio::test(flavor = "local")]
    async fn a_long_list_is_sent_in_pieces_and_not_copied() {
        let pem: Arc<str> = "x".repeat(2 * PIECE + 1).into();
        let mut body = pin!(in_pieces(Arc::clone(&pem)));
        for expected in pem.as_bytes().chunks(PIECE).map(Some).chain([None]) {
            let piece = poll_fn(|context| body.as_mut().poll_next(context)).await;
            let piece = piece.and_then(Result::ok).map(|piece| piece.as_ptr_range());
            assert_eq!(piece, expected.map(<[u8]>::as_ptr_range));
        }
    }
}
