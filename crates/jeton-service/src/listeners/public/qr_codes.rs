//! The cache of the QR codes on share pages.

use std::sync::Arc;

use jeton_mint::qr::QrDrawing;
use jeton_redeem::digest_cache::{DigestCache, KeyDigest};
use zeroize::Zeroizing;

/// How many QR codes are kept, some 10 KiB each.
const QR_CODES_MAX: u64 = 500;

/// The QR codes of links, by the SHA-256 of the link. Drawing one takes longer than a download.
#[derive(Debug)]
pub(crate) struct QrCodes(DigestCache<QrCode>);

/// A QR code as an SVG path. It contains a token, so there is no `Debug`.
pub(crate) struct QrCode {
    /// The width and height in modules.
    pub(crate) side: usize,
    pub(crate) path: Zeroizing<String>,
}

impl QrCodes {
    pub(crate) fn new() -> Self {
        Self(DigestCache::new(QR_CODES_MAX))
    }

    /// Returns the code of a link, or `None` if the link is too long for one.
    pub(crate) fn of(&self, link: &str) -> Option<Arc<QrCode>> {
        let code =
            |drawing: QrDrawing| QrCode { side: drawing.side(), path: drawing.path().into() };
        self.0.get_or_insert(KeyDigest::from_key(link), || QrDrawing::of(link).map(code)).ok()
    }
}
