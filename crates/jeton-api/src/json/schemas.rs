//! The schemas of types of other modules, for the API document. A pattern accepts what the node
//! accepts; a test compares them.

use jeton_core::openapi::{custom, text};
use jeton_core::schemas;
use jeton_core::token::{Lifetime, ProfileKind};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{
    KnownFormat, ObjectBuilder, OneOfBuilder, Schema, SchemaFormat, SchemaType, Type,
};

use crate::json::activity::EventName;
use crate::texts::share::Language;

schemas! {
    EventName, "EventName": text("The type of an event.")
        .enum_values(Some(EventName::ALL.map(EventName::as_str)));
    Language, "Language": text("A language in which jeton writes to users.")
        .enum_values(Some(Language::all().map(Language::tag)));
}

/// Returns the schema of the lifetime of a new token.
pub(super) fn lifetime() -> RefOr<Schema> {
    let seconds = ObjectBuilder::new()
        .schema_type(SchemaType::from_iter([Type::Integer, Type::Null]))
        .format(custom("u-int32"))
        .minimum(Some(1))
        .maximum(Some(Lifetime::MAX.seconds()));
    seconds.description(Some("For how many seconds it is valid; the default is an hour.")).into()
}

/// Returns the schema of the uses of a new token.
pub(super) fn uses() -> RefOr<Schema> {
    let count =
        ObjectBuilder::new().schema_type(Type::Integer).minimum(Some(1)).maximum(Some(u32::MAX));
    let unlimited = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(["unlimited"]));
    let null = ObjectBuilder::new().schema_type(Type::Null);
    let uses = OneOfBuilder::new().item(count).item(unlimited).item(null);
    uses.description(Some("How many uses it has, or `unlimited`; the default is one.")).into()
}

/// Returns the schema of the uses of a new token in Access Server's words.
pub(super) fn usages() -> RefOr<Schema> {
    let count = ObjectBuilder::new()
        .schema_type(SchemaType::from_iter([Type::Integer, Type::Null]))
        .minimum(Some(1))
        .maximum(Some(u32::MAX));
    count.description(Some("How many uses it has; the default is one.")).into()
}

/// Returns the schema of an optional kind of profile in Access Server's words.
pub(super) fn access_server_kind() -> RefOr<Schema> {
    let words = ProfileKind::ALL.map(ProfileKind::access_server_name);
    let word = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(words));
    let null = ObjectBuilder::new().schema_type(Type::Null);
    let kind = OneOfBuilder::new().item(word).item(null);
    kind.description(Some("The kind of profile; the default is `userlogin`.")).into()
}

/// Returns the schema of an optional IP address.
pub(super) fn address() -> RefOr<Schema> {
    let of = |format| {
        let format = Some(SchemaFormat::KnownFormat(format));
        ObjectBuilder::new().schema_type(Type::String).format(format)
    };
    let null = ObjectBuilder::new().schema_type(Type::Null);
    let address = OneOfBuilder::new().item(of(KnownFormat::Ipv4)).item(of(KnownFormat::Ipv6));
    let what = "The address that the download would come from, for a token that is limited to a \
                network. The default is the address that this request comes from.";
    address.item(null).description(Some(what)).into()
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use jeton_core::profile::DownloadName;
    use jeton_core::text::mail_address::MailAddress;
    use jeton_core::text::plain_text::{INVISIBLE, STEERING};
    use jeton_core::token::{Batch, IpNetwork, KeyId, NewUserName, Nonce, UnixSeconds, UserName};
    use jeton_ledger::{Cursor, DownloadCursor, NodeId, Note};
    use regex_lite::Regex;
    use serde_json::Value;
    use utoipa::PartialSchema;

    /// Returns `true` if the schema of `T` accepts `text`.
    fn is_described<T: PartialSchema>(text: &str) -> bool {
        let schema = serde_json::to_value(T::schema()).unwrap();
        let length = text.chars().count();
        let bound = |name: &str| schema[name].as_u64().map(|bound| usize::try_from(bound).unwrap());
        let pattern = schema["pattern"].as_str().unwrap();
        // The reader of regular expressions has no look-ahead; only names have one.
        let dots = r"(?!\.{1,2}$)";
        let is_dots = pattern.contains(dots) && matches!(text, "." | "..");
        bound("minLength").is_none_or(|min| min <= length)
            && bound("maxLength").is_none_or(|max| length <= max)
            && !is_dots
            && Regex::new(&pattern.replace(dots, "")).unwrap().is_match(text)
    }

    /// Compares the schema of `T` with its parser on texts around `good`, which both accept.
    fn compare<T: FromStr + PartialSchema>(good: &str) {
        let basic = INVISIBLE.iter().filter(|range| *range.end() <= '\u{ffff}');
        let around = STEERING.iter().chain(basic).flat_map(|range| {
            let (start, end) = (u32::from(*range.start()), u32::from(*range.end()));
            [start.wrapping_sub(1), start, end, end + 1].into_iter().filter_map(char::from_u32)
        });
        let others = (' '..='~').chain(['\u{e9}', '\u{1f600}']);
        let mut texts: Vec<String> = ["", ".", "..", "...", good].map(str::to_owned).into();
        texts.extend([1, 127, 128, 129, 200, 201].map(|length| "x".repeat(length)));
        for c in around.chain(others) {
            texts.push(c.to_string());
            texts.push(format!("{good}{c}"));
            for (at, replaced) in good.char_indices() {
                let rest = &good[at + replaced.len_utf8()..];
                texts.push(format!("{}{c}{rest}", &good[..at]));
                texts.push(format!("{}{rest}", &good[..at]));
            }
        }
        assert!(is_described::<T>(good) && good.parse::<T>().is_ok());
        for text in texts {
            assert_eq!(is_described::<T>(&text), text.parse::<T>().is_ok(), "{good}: {text:?}");
        }
    }

    #[test]
    fn a_pattern_accepts_what_the_node_accepts() {
        compare::<Nonce>("CQkJCQEBAQEBAQEBAQEBAQ");
        compare::<KeyId>("3f2a9c01");
        compare::<NodeId>("0123456789abcdef");
        compare::<Batch>("0a1b2c3d");
        compare::<UserName>("alice");
        compare::<NewUserName>("alice b");
        compare::<Cursor>("9999999999999999999.3f2a9c01.CQkJCQEBAQEBAQEBAQEBAQ");
        compare::<Cursor>("7.3f2a9c01.CQkJCQEBAQEBAQEBAQEBAQ");
        compare::<DownloadCursor>("7.3f2a9c01.CQkJCQEBAQEBAQEBAQEBAQ.12");
        compare::<DownloadName>("CQkJCQEBAQEBAQEBAQEBAQ/12");
        compare::<Note>("for her phone");
        compare::<MailAddress>("a.b@c.d");
    }

    #[test]
    fn each_example_is_one() {
        fn check<T: FromStr + PartialSchema>() {
            let schema = serde_json::to_value(T::schema()).unwrap();
            let example = schema["examples"].as_array().and_then(|examples| examples.first());
            assert!(example.and_then(Value::as_str).unwrap().parse::<T>().is_ok(), "{schema}");
        }
        check::<IpNetwork>();
        check::<UnixSeconds>();
        check::<UserName>();
        check::<Note>();
    }
}
