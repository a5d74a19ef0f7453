//! The schemas of this crate's types, for the document of the admin API. A pattern accepts what the
//! parser accepts; a test of the service compares them.

use std::ops::RangeInclusive;

use utoipa::openapi::schema::{KnownFormat, ObjectBuilder, SchemaFormat, SchemaType, Type};

use crate::profile::DownloadName;
use crate::text::mail_address::MailAddress;
use crate::text::plain_text::{INVISIBLE, STEERING};
use crate::token::{
    AdminRole, Batch, IpNetwork, KeyId, KeyPurpose, NewUserName, Nonce, ProfileKind, UnixSeconds,
    UserName,
};

/// Implements `ToSchema` for each type, with a name and a schema.
#[macro_export]
#[doc(hidden)]
macro_rules! schemas {
    ($($described:ty, $name:literal: $schema:expr;)*) => {$(
        impl utoipa::PartialSchema for $described {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::schema::Schema> {
                $schema.into()
            }
        }

        impl utoipa::ToSchema for $described {
            fn name() -> std::borrow::Cow<'static, str> {
                std::borrow::Cow::Borrowed($name)
            }
        }
    )*};
}

schemas! {
    Nonce, "TokenId": text("The id of a token, which no other token of its key has.")
        .pattern(Some("^[A-Za-z0-9_-]{21}[AQgw]$"))
        .examples(["CQkJCQEBAQEBAQEBAQEBAQ"]);
    KeyId, "KeyId": text("The first 4 bytes of the SHA-256 of a public key.")
        .pattern(Some("^[0-9a-f]{8}$"))
        .examples(["3f2a9c01"]);
    Batch, "Batch": text("What all tokens of one mint run have in common.")
        .pattern(Some("^[0-9a-f]{8}$"))
        .examples(["0a1b2c3d"]);
    UserName, "UserName": text(
            "The name of a user: at most 128 bytes of UTF-8, no control characters, no slash or \
             backslash, and neither `.` nor `..`.",
        )
        .min_length(Some(1))
        .max_length(Some(UserName::LEN_MAX))
        .pattern(Some(name_without(r"\u0000-\u001F\u007F-\u009F")))
        .examples(["alice"]);
    NewUserName, "NewUserName": text(
            "The name of a user for a new token: it also has no line or paragraph separators, no \
             directional formatting characters and no invisible ones, and its only blanks are single \
             spaces between words. It is converted to Unicode's normalization form C.",
        )
        .min_length(Some(1))
        .max_length(Some(UserName::LEN_MAX))
        .pattern(Some(words_without(&(class_of(&STEERING) + &class_of(&INVISIBLE)))))
        .examples(["alice"]);
    ProfileKind, "ProfileType": text("The kind of a profile.")
        .enum_values(Some(ProfileKind::ALL.map(ProfileKind::as_str)));
    AdminRole, "Role": text(
            "What the holder of an admin token may do. Each role may do all that the one before it \
             may.",
        )
        .enum_values(Some(
            [AdminRole::Viewer, AdminRole::Operator, AdminRole::Admin].map(|role| role.to_string()),
        ));
    KeyPurpose, "KeyPurpose": text("The tokens that a key may sign.")
        .enum_values(Some(KeyPurpose::ALL.map(KeyPurpose::as_str)));
    DownloadName, "DownloadName": text(
            "The name of a device, as the first line of its profile shows it: the id of the link, \
             and the number of the use.",
        )
        .pattern(Some(r"^[A-Za-z0-9_-]{21}[AQgw]/([1-9][0-9]{0,8}|x[0-9a-f]{8})$"))
        .examples(["CQkJCQEBAQEBAQEBAQEBAQ/1"]);
    MailAddress, "MailAddress": text("One email address, without a name, quotes or comments.")
        .max_length(Some(MailAddress::LEN_MAX))
        .pattern(Some(format!("^{}@{}$", dotted(r#"",()/:;<>@\[\\\]|"#), dotted(r"!-,/:-@\[-`{-~"))))
        .examples(["alice@example.com"]);
    IpNetwork, "Network": text("An IPv4 or IPv6 network, with all bits after its prefix zero.")
        .format(custom("ip-network"))
        .examples(["192.0.2.0/24"]);
    UnixSeconds, "Moment": text("A date and time of RFC 3339. jeton writes UTC and reads any offset.")
        .format(Some(SchemaFormat::KnownFormat(KnownFormat::DateTime)))
        .examples(["2026-11-23T12:00:00Z"]);
}

/// Returns the pattern of a user name without these characters.
fn name_without(characters: &str) -> String {
    format!(r"^(?!\.{{1,2}}$)[^{characters}/\\]+$")
}

/// Returns the pattern of a user name without these characters, whose only blanks are single ones
/// between words.
fn words_without(characters: &str) -> String {
    let word = format!(r"[^ {characters}/\\]+");
    format!(r"^(?!\.{{1,2}}$){word}(?: {word})*$")
}

/// Returns the pattern of visible words between single dots, without this punctuation.
fn dotted(punctuation: &str) -> String {
    let word = format!("[^ .{punctuation}{}{}]+", class_of(&STEERING), class_of(&INVISIBLE));
    format!(r"{word}(?:\.{word})*")
}

/// Returns `ranges` as they stand in a character class of a regular expression (ECMA-262), without
/// those beyond the basic multilingual plane: programs write these in different ways.
pub fn class_of(ranges: &[RangeInclusive<char>]) -> String {
    let escaped = |c: &char| format!(r"\u{:04X}", u32::from(*c));
    let class = |(first, last)| if first == last { first } else { format!("{first}-{last}") };
    let basic = ranges.iter().filter(|range| *range.end() <= '\u{ffff}');
    basic.map(|range| class((escaped(range.start()), escaped(range.end())))).collect()
}

/// Returns the schema of a string.
pub fn text(description: &str) -> ObjectBuilder {
    let text = SchemaType::Type(Type::String);
    ObjectBuilder::new().schema_type(text).description(Some(description))
}

/// Returns a format that JSON Schema does not know: a pattern cannot express it.
pub fn custom(name: &str) -> Option<SchemaFormat> {
    Some(SchemaFormat::Custom(name.to_owned()))
}
