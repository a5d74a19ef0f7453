//! Finds the end of a request's body, so that the next request can be held back. Pure.
//!
//! actix decodes the body, and closes the connection if it is malformed. Wherever actix accepts a
//! body, the end that is found here is the same: the fuzz target `http_framing` checks that.

use actix_web::dev::RequestHead;
use actix_web::http::{Method, header};

/// What is still to be read of a body. Source for chunks: RFC 9112, section 7.1.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum UnreadBody {
    #[default]
    Nothing,
    /// So many bytes, at least one.
    Bytes(u64),
    /// The size of a chunk, of which these digits were read.
    Size(u64),
    /// The rest of the line with this size.
    Extension(u64),
    /// So many bytes of a chunk and the end of its line, at least one.
    Chunk(u64),
    /// A trailer, or the empty line after the last one.
    Trailers,
    /// The rest of a trailer.
    Trailer,
}

impl UnreadBody {
    /// Returns what may follow a head before its response is known. No listener reads the body of a
    /// `GET` or `HEAD`.
    pub(super) fn from_head(head: &RequestHead) -> Self {
        let value = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
        if matches!(head.method, Method::GET | Method::HEAD) {
            Self::Nothing
        } else if head.headers.contains_key(header::TRANSFER_ENCODING) {
            let coding = value(header::TRANSFER_ENCODING).unwrap_or_default();
            if coding.trim().eq_ignore_ascii_case("chunked") {
                Self::Size(0)
            } else {
                Self::Nothing
            }
        } else {
            let len = value(header::CONTENT_LENGTH).and_then(|len| len.parse().ok());
            len.filter(|len| *len > 0).map_or(Self::Nothing, Self::Bytes)
        }
    }

    /// Reads `input` up to the end of the body. Returns how many bytes that were.
    pub(super) fn read(&mut self, input: &[u8]) -> usize {
        for (len, byte) in input.iter().enumerate() {
            if *self == Self::Nothing {
                return len;
            }
            *self = self.after(*byte);
        }
        input.len()
    }

    fn after(self, byte: u8) -> Self {
        match (self, byte) {
            (Self::Nothing | Self::Bytes(..=1), _) | (Self::Trailers, b'\n') => Self::Nothing,
            (Self::Bytes(left), _) => Self::Bytes(left - 1),
            (Self::Size(0) | Self::Extension(0) | Self::Trailer, b'\n') => Self::Trailers,
            (Self::Size(size) | Self::Extension(size), b'\n') => {
                Self::Chunk(size.saturating_add(2))
            }
            (Self::Size(size), _) => match char::from(byte).to_digit(16) {
                Some(digit) => Self::Size(size.saturating_mul(16).saturating_add(digit.into())),
                None => Self::Extension(size),
            },
            (Self::Extension(_), _) | (Self::Trailers, b'\r') => self,
            (Self::Chunk(..=1), _) => Self::Size(0),
            (Self::Chunk(left), _) => Self::Chunk(left - 1),
            (Self::Trailers | Self::Trailer, _) => Self::Trailer,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chunked_body_ends_before_the_next_request() {
        for body in [
            "0\r\n\r\n",
            "000 ;a=1\r\n\r\n",
            "0\r\nX: y\r\nZ: y\r\n\r\n",
            "7\r\n\r\n0\r\n\r\n\r\n0\r\n\r\n",
            "1;ff\r\nx\r\n01A\r\nabcdefghijklmnopqrstuvwxyz\r\n0\r\n\r\n",
        ] {
            let input = format!("{body}GET / HTTP/1.1\r\n\r\n");
            for piece in [1, 2, 100] {
                let mut unread = UnreadBody::Size(0);
                let lens = input.as_bytes().chunks(piece).map(|piece| unread.read(piece));
                assert_eq!(lens.sum::<usize>(), body.len(), "{body:?}");
            }
        }
    }
}
