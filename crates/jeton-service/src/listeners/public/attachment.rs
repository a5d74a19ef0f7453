//! The response that is a profile: a file to save, or only its headers for `HEAD`.

use actix_web::body;
use actix_web::http::Method;
use actix_web::http::header::{self, HeaderName, HeaderValue};
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use jeton_core::profile::Profile;
use jeton_core::text::file_name;
use jeton_core::token::UserName;
use jeton_redeem::Delivery;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::listener::PublicListener;
use super::refusal::Denial;
use super::response;

/// OpenVPN GUI compares the whole value with this, so it has no parameters.
const PROFILE_TYPE: HeaderValue = HeaderValue::from_static("application/x-openvpn-profile");

/// Every ASCII character except those of `attr-char`. Source: RFC 8187, section 3.2.1.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'!')
    .remove(b'#')
    .remove(b'$')
    .remove(b'&')
    .remove(b'+')
    .remove(b'-')
    .remove(b'.')
    .remove(b'^')
    .remove(b'_')
    .remove(b'`')
    .remove(b'|')
    .remove(b'~');

const USES_LEFT: HeaderName = HeaderName::from_static("jeton-uses-left");
const EXPIRES: HeaderName = HeaderName::from_static("jeton-expires");

/// Returns the response to a request for a profile.
pub(super) async fn respond(
    request: &HttpRequest,
    listener: &PublicListener,
    decision: Result<Delivery, Denial>,
) -> HttpResponse {
    match decision {
        Ok(delivery) if request.method() == Method::HEAD => head(&delivery),
        Ok(delivery) => {
            profile_head(&delivery).body(Bytes::from_owner(ProfileBytes(delivery.profile)))
        }
        Err(denial) => response::refusal(request, listener, &denial).await,
    }
}

/// Returns the response without the profile, with the uses that are left and the expiry. It states no
/// length, because a download gets its name, certificate and keys only when it is counted.
fn head(delivery: &Delivery) -> HttpResponse {
    profile_head(delivery)
        .append_header((USES_LEFT, delivery.uses_left_text()))
        .append_header((EXPIRES, delivery.ends_at.to_string()))
        .body(body::None::new())
}

fn profile_head(delivery: &Delivery) -> HttpResponseBuilder {
    let disposition = content_disposition(&delivery.token.claims().user);
    let mut head = HttpResponse::Ok();
    head.append_header((header::CONTENT_TYPE, PROFILE_TYPE))
        .append_header((header::CONTENT_DISPOSITION, disposition))
        // Each request is a use, so parts cannot be requested one by one.
        .append_header((header::ACCEPT_RANGES, const { HeaderValue::from_static("none") }));
    head
}

/// Names the file `USER.ovpn` twice: in ASCII for simple clients, then as RFC 8187 has it, because
/// OpenVPN GUI uses the last name that it understands.
fn content_disposition(user: &UserName) -> String {
    let name = file_name::of_profile(user.as_str());
    let mut value = String::with_capacity(128);
    value.push_str("attachment; filename=\"");
    value.extend(name.chars().map(plain_or_underscore));
    value.push_str("\"; filename*=utf-8''");
    value.extend(utf8_percent_encode(&name, ESCAPED));
    value
}

/// Keeps the characters that every file system and every parser of a quoted string accepts.
fn plain_or_underscore(c: char) -> char {
    if c.is_ascii_alphanumeric() || matches!(c, ' ' | '.' | '-' | '_' | '@' | '+') {
        c
    } else {
        '_'
    }
}

/// Owns the bytes that are sent, so that no second copy of the profile remains when it is wiped.
struct ProfileBytes(Profile);

impl AsRef<[u8]> for ProfileBytes {
    fn as_ref(&self) -> &[u8] {
        self.0.text().as_bytes()
    }
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::HeaderValue;

    use super::*;

    fn disposition(user: &str) -> String {
        content_disposition(&UserName::new(user).unwrap())
    }

    #[test]
    fn names_the_file_after_the_user_in_two_spellings() {
        assert_eq!(
            disposition("alice"),
            "attachment; filename=\"alice.ovpn\"; filename*=utf-8''alice.ovpn"
        );
        assert_eq!(
            disposition("J\u{fc}r\"gen; x=%41"),
            "attachment; filename=\"J_r_gen_ x__41.ovpn\"; \
             filename*=utf-8''J%C3%BCr_gen_%20x%3D_41.ovpn"
        );
        assert_eq!(
            disposition("alice@example.com"),
            "attachment; filename=\"alice@example.com.ovpn\"; \
             filename*=utf-8''alice%40example.com.ovpn"
        );
    }

    #[test]
    fn escapes_all_but_attr_chars() {
        let is_plain =
            |c: &char| utf8_percent_encode(&c.to_string(), ESCAPED).to_string().len() == 1;
        let plain: String = ('\0'..='\x7f').filter(is_plain).collect();
        assert_eq!(
            plain,
            "!#$&+-.0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ^_`abcdefghijklmnopqrstuvwxyz|~"
        );
    }

    #[test]
    fn every_user_name_makes_a_valid_header() {
        for user in ["\u{674e}\u{96f7}", "'", "a'b*\"c", "\u{a0}", "\u{202e}x", ".."] {
            let Ok(user) = UserName::new(user) else { continue };
            let value = content_disposition(&user);
            assert!(HeaderValue::from_str(&value).is_ok(), "{value}");
            assert_eq!(value.matches('"').count(), 2, "{value}");
            assert_eq!(value.matches('\'').count(), 2, "{value}");
        }
    }
}
