//! The fields of a request, from its body or its query, taken one by one.
//!
//! An error names the field and what is expected, but never what was sent: it may be a token.
//! Unknown fields, repeated fields and values of another type are rejected.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use actix_web::{HttpMessage as _, HttpRequest};
use jeton_core::text::encoding;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::percent::{self, Plus};
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;

use super::body::{RequestBody, check_value_count};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::request_fault::{Part, RequestFault};

/// The most items of one page of a list.
const LIMIT_MAX: u32 = 1_000;

/// The values by field name. One of them may be a token, so there is no `Debug`.
pub(super) struct Fields {
    part: Part,
    given: BTreeMap<String, Value>,
    known: Vec<&'static str>,
}

impl Fields {
    /// Reads a body that is one JSON object, of a request without a query.
    pub(super) fn from_body(request: &HttpRequest, body: &RequestBody) -> Result<Self, AdminError> {
        Self::none(request)?;
        if !request.content_type().eq_ignore_ascii_case("application/json") {
            return Err(AdminError::ContentType);
        }
        Self::from_json(&body.0)
    }

    /// Reads one JSON object.
    pub(super) fn from_json(json: &[u8]) -> Result<Self, AdminError> {
        // A parser may ignore a byte order mark (RFC 8259, section 8.1).
        let json = encoding::without_bom(json);
        if encoding::is_utf16(json) {
            return Err(RequestFault::BodyEncoding("is UTF-16").into());
        }
        if std::str::from_utf8(json).is_err() {
            return Err(RequestFault::BodyEncoding("is not UTF-8").into());
        }
        check_value_count(json)?;
        let Object(pairs) = serde_json::from_slice(json).map_err(|error| {
            RequestFault::NoObject { line: error.line(), column: error.column() }
        })?;
        Self::collect(Part::Body, pairs)
    }

    /// Reads the query.
    pub(super) fn from_query(request: &HttpRequest) -> Result<Self, AdminError> {
        let pair = |pair: &str| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let decode = |text| percent::decode(text, Plus::Space);
            let pair = decode(name).zip(decode(value).map(Value::String));
            pair.ok_or(RequestFault::QueryEncoding)
        };
        let pairs = request.query_string().split('&').filter(|pair| !pair.is_empty());
        Self::collect(Part::Query, pairs.map(pair).collect::<Result<_, _>>()?)
    }

    /// Rejects a query.
    pub(super) fn none(request: &HttpRequest) -> Result<(), AdminError> {
        Self::from_query(request)?.finish()
    }

    fn collect(part: Part, pairs: Vec<(String, Value)>) -> Result<Self, AdminError> {
        let mut given = BTreeMap::new();
        for (name, value) in pairs {
            if given.insert(name.clone(), value).is_some() {
                return Err(RequestFault::Twice { part, name: printable(&name) }.into());
            }
        }
        Ok(Self { part, given, known: Vec::new() })
    }

    /// Takes a text; `None` if it is missing or null.
    pub(super) fn optional<T: FromStr<Err: fmt::Display>>(
        &mut self,
        name: &'static str,
    ) -> Result<Option<T>, AdminError> {
        self.take_optional(name).map(|value| self.text(name, &value)).transpose()
    }

    /// Takes an email address, also as it is pasted into a page; `None` if it is missing or null.
    pub(super) fn address(
        &mut self,
        name: &'static str,
    ) -> Result<Option<MailAddress>, AdminError> {
        let text: Option<String> = self.optional(name)?;
        let address = text.as_deref().map(MailAddress::pasted).transpose();
        address.map_err(|_| RequestFault::NoAddress { part: self.part, name }.into())
    }

    /// Takes a text, which is required.
    pub(super) fn required<T: FromStr<Err: fmt::Display>>(
        &mut self,
        name: &'static str,
    ) -> Result<T, AdminError> {
        let value = self.take(name).ok_or_else(|| self.wrong(name, "is required"))?;
        self.text(name, &value)
    }

    /// Takes a list of 1 to `max` texts, which is required. `what` names them in errors.
    pub(super) fn list<T: FromStr<Err: fmt::Display>>(
        &mut self,
        name: &'static str,
        max: usize,
        what: &str,
    ) -> Result<Vec<T>, AdminError> {
        self.items(name, 1..=max, what)?.iter().map(|value| self.text(name, value)).collect()
    }

    /// Takes a list of at most `max` texts, which may be missing.
    pub(super) fn list_or_empty<T: FromStr<Err: fmt::Display>>(
        &mut self,
        name: &'static str,
        max: usize,
        what: &str,
    ) -> Result<Vec<T>, AdminError> {
        self.items(name, 0..=max, what)?.iter().map(|value| self.text(name, value)).collect()
    }

    /// Takes an object, which is required, and its fields with `read`.
    pub(super) fn object<T>(
        &mut self,
        name: &'static str,
        read: impl FnOnce(&mut Self) -> Result<T, AdminError>,
    ) -> Result<T, AdminError> {
        let Some(Value::Object(pairs)) = self.take(name) else {
            return Err(self.wrong(name, "must be an object"));
        };
        Self::collect(self.part, Vec::from_iter(pairs))?.read(read)
    }

    /// Takes a list of 1 to `max` objects, and the fields of each with `read`.
    pub(super) fn objects<T>(
        &mut self,
        name: &'static str,
        max: usize,
        read: impl Fn(&mut Self) -> Result<T, AdminError>,
    ) -> Result<Vec<T>, AdminError> {
        self.objects_within(name, 1..=max, read)
    }

    /// Takes a list of objects with one of these `lengths`, and the fields of each with `read`.
    pub(super) fn objects_within<T>(
        &mut self,
        name: &'static str,
        lengths: RangeInclusive<usize>,
        read: impl Fn(&mut Self) -> Result<T, AdminError>,
    ) -> Result<Vec<T>, AdminError> {
        let items = self.items(name, lengths, "objects")?;
        let read_item = |item| {
            let Value::Object(pairs) = item else {
                return Err(self.wrong(name, "must be a list of objects"));
            };
            Self::collect(self.part, Vec::from_iter(pairs))?.read(&read)
        };
        items.into_iter().map(read_item).collect()
    }

    fn items(
        &mut self,
        name: &'static str,
        lengths: RangeInclusive<usize>,
        what: &str,
    ) -> Result<Vec<Value>, AdminError> {
        let value = self.take(name).unwrap_or(Value::Array(Vec::new()));
        if let Value::Array(items) = value
            && lengths.contains(&items.len())
        {
            return Ok(items);
        }
        let (min, max) = lengths.into_inner();
        Err(self.wrong(name, format!("must be a list of {min} to {max} {what}")))
    }

    /// Takes the one of `values` with this text; `None` if it is missing or null.
    pub(super) fn one_of<T: Copy>(
        &mut self,
        name: &'static str,
        values: &[T],
        as_str: impl Fn(T) -> &'static str,
    ) -> Result<Option<T>, AdminError> {
        let Some(given) = self.take_optional(name) else { return Ok(None) };
        let is_given = |value: &&T| given.as_str() == Some(as_str(**value));
        values.iter().find(is_given).copied().map(Some).ok_or_else(|| {
            let words: Vec<_> = values.iter().map(|value| as_str(*value)).collect();
            self.wrong(name, format!("must be one of {}", words.join(", ")))
        })
    }

    /// Takes an integer in `range`; `None` if it is missing or null.
    pub(super) fn number(
        &mut self,
        name: &'static str,
        range: RangeInclusive<u32>,
    ) -> Result<Option<u32>, AdminError> {
        let Some(value) = self.take_optional(name) else { return Ok(None) };
        let given = match self.part {
            Part::Body => integer(&value),
            Part::Query => {
                let digits = value.as_str().filter(|text| text.bytes().all(|b| b.is_ascii_digit()));
                digits.and_then(|digits| digits.parse().ok())
            }
        };
        given.filter(|number| range.contains(number)).map(Some).ok_or_else(|| {
            let (min, max) = range.into_inner();
            self.wrong(name, format!("must be an integer from {min} to {max}"))
        })
    }

    /// Takes the position of a revocation; `None` if it is missing or null.
    pub(super) fn position(&mut self, name: &'static str) -> Result<Option<u64>, AdminError> {
        let Some(value) = self.take_optional(name) else { return Ok(None) };
        let text = match self.part {
            // In JSON, `1.0` is an integer, too.
            Part::Body => value.as_f64().map(|number| (number + 0.0).to_string()),
            Part::Query => value.as_str().map(str::to_owned),
        };
        let number = text.filter(|text| !text.starts_with('+')).and_then(|text| text.parse().ok());
        let number = number.filter(|number| *number < 1 << 53).map(Some);
        number.ok_or_else(|| self.wrong(name, "must be the `position` of a revocation"))
    }

    /// Takes the length of a page of a list; 100 if it is missing.
    pub(super) fn limit(&mut self) -> Result<usize, AdminError> {
        Ok(self.number("limit", 1..=LIMIT_MAX)?.unwrap_or(100) as usize)
    }

    /// Takes `true` or `false` from a query; `false` if it is missing.
    pub(super) fn flag(&mut self, name: &'static str) -> Result<bool, AdminError> {
        let words = |is_set| if is_set { "true" } else { "false" };
        Ok(self.one_of(name, &[true, false], words)?.unwrap_or_default())
    }

    /// Takes a Boolean, which is required.
    pub(super) fn boolean(&mut self, name: &'static str) -> Result<bool, AdminError> {
        let value = self.take(name).and_then(|value| value.as_bool());
        value.ok_or_else(|| self.wrong(name, "must be true or false"))
    }

    /// Takes a Boolean that is `false` if it is missing.
    pub(super) fn switch(&mut self, name: &'static str) -> Result<bool, AdminError> {
        if self.has(name) {
            return self.boolean(name);
        }
        self.known.push(name);
        Ok(false)
    }

    /// Takes a value of any type; `None` if it is missing or null.
    pub(super) fn take_optional(&mut self, name: &'static str) -> Option<Value> {
        self.take(name).filter(|value| !value.is_null())
    }

    fn take(&mut self, name: &'static str) -> Option<Value> {
        self.known.push(name);
        self.given.remove(name)
    }

    /// Returns `true` if the field is given.
    pub(super) fn has(&self, name: &str) -> bool {
        self.given.contains_key(name)
    }

    /// Returns the error that `what` is wrong with a field.
    pub(super) fn wrong(&self, name: &str, what: impl Into<Cow<'static, str>>) -> AdminError {
        RequestFault::Field { part: self.part, name: name.to_owned(), what: what.into() }.into()
    }

    /// Takes fields with `read`, and rejects those that it does not take.
    pub(super) fn read<T>(
        mut self,
        read: impl FnOnce(&mut Self) -> Result<T, AdminError>,
    ) -> Result<T, AdminError> {
        let value = read(&mut self)?;
        self.finish()?;
        Ok(value)
    }

    /// Rejects the fields that were not taken.
    pub(super) fn finish(self) -> Result<(), AdminError> {
        let Some(name) = self.given.keys().next() else {
            return Ok(());
        };
        let part = self.part;
        let name = printable(name);
        Err(RequestFault::Unknown { part, name, known: self.known }.into())
    }

    fn text<T: FromStr<Err: fmt::Display>>(
        &self,
        name: &str,
        value: &Value,
    ) -> Result<T, AdminError> {
        let text = value.as_str().ok_or_else(|| self.wrong(name, "must be a string"))?;
        text.parse().map_err(|error: T::Err| {
            let (name, cause) = (name.to_owned(), error.to_string());
            RequestFault::Invalid { part: self.part, name, cause }.into()
        })
    }
}

/// Returns a JSON number without a fraction. In JSON, `1.0` is one, too.
pub(super) fn integer(value: &Value) -> Option<u32> {
    let number = value.as_f64()?;
    let is_integer = number.fract() == 0.0 && (0.0..=f64::from(u32::MAX)).contains(&number);
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it has no fraction and is in range, see above"
    )]
    is_integer.then_some(number as u32)
}

/// Returns the name of an unknown field, shortened and on one line.
fn printable(name: &str) -> String {
    name.chars().take(40).collect::<String>().escape_debug().to_string()
}

/// A JSON object as it was written, with repeated fields.
struct Object(Vec<(String, Value)>);

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Pairs;
        impl<'de> Visitor<'de> for Pairs {
            type Value = Object;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
                let mut pairs = Vec::new();
                while let Some(pair) = map.next_entry()? {
                    pairs.push(pair);
                }
                Ok(Object(pairs))
            }
        }
        deserializer.deserialize_map(Pairs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_integer_has_any_json_spelling() {
        for (text, expected) in [
            ("0", Some(0)),
            ("7", Some(7)),
            ("7.0", Some(7)),
            ("7e2", Some(700)),
            ("4294967295", Some(u32::MAX)),
            ("4294967296", None),
            ("-1", None),
            ("0.5", None),
            ("1e300", None),
            ("18446744073709551616", None),
            ("\"7\"", None),
            ("true", None),
        ] {
            assert_eq!(integer(&serde_json::from_str(text).unwrap()), expected, "{text}");
        }
    }
}
