//! The logo: an image file that pages, sheet and mail contain, so that they load nothing.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jeton_core::failure::Failure;
use jeton_core::os::input;

/// The most bytes of a logo. Each page and each mail contains it.
const LEN_MAX: usize = 256 << 10;

/// An image in a format that browsers show.
#[derive(Clone)]
pub struct Logo {
    bytes: Arc<[u8]>,
    media_type: &'static str,
    data_url: Arc<str>,
}

impl Logo {
    /// Reads an image. The content decides its type, so no other file is published by mistake.
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let hint = "set `logo` in [share] to a PNG, JPEG, GIF, WebP or SVG file of at most 256 KiB \
                    that jeton can read";
        let bytes =
            input::bytes(path, LEN_MAX).map_err(Failure::cannot("read the logo", path, hint))?;
        let media_type = media_type(&bytes).ok_or_else(|| {
            Failure::say(format!("the logo {} is not an image", path.display()), hint)
        })?;
        let data_url = format!("data:{media_type};base64,{}", BASE64_STANDARD.encode(&*bytes));
        Ok(Self { bytes: bytes.as_slice().into(), media_type, data_url: data_url.into() })
    }

    /// Returns the content of the file.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns its type, such as `image/png`.
    pub const fn media_type(&self) -> &'static str {
        self.media_type
    }

    /// Returns a `data:` URL, which needs no escaping in HTML or CSS. An SVG image that is shown
    /// from one runs no script and loads nothing.
    pub fn data_url(&self) -> &str {
        &self.data_url
    }
}

impl fmt::Debug for Logo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} bytes", self.media_type(), self.bytes().len())
    }
}

/// Source: the WHATWG's MIME Sniffing standard, section 6.1; it has no rule for SVG.
fn media_type(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => {
            let text = String::from_utf8_lossy(bytes);
            let text = text.trim_start_matches('\u{feff}').trim();
            let is_svg = text.starts_with('<') && text.contains("<svg") && !text.contains("<html");
            is_svg.then_some("image/svg+xml")
        }
    }
}
