//! Distinguished names: the subject or issuer of a certificate, and the issuer of a CRL. Pure.

use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
#[cfg(feature = "program")]
use x509_cert::der::{Tag, Tagged as _};
use x509_cert::ext::pkix::name::DirectoryString;

#[cfg(feature = "program")]
use super::ObjectIdentifier;

pub use x509_cert::name::Name;

/// Returns the type of each attribute of `name`, and its value if that is a text.
#[cfg(feature = "program")]
pub(crate) fn attributes(name: &Name) -> impl Iterator<Item = (ObjectIdentifier, Option<String>)> {
    name.iter().map(|attribute| (attribute.oid, text(attribute)))
}

/// Returns the common name. Of several, OpenVPN uses the last.
pub(crate) fn common_name(name: &Name) -> Option<String> {
    text(common_names(name).last()?)
}

/// Returns the common name as OpenSSL converts it to UTF-8. It reads each byte of a string type
/// without an encoding as Latin-1, even if the bytes are UTF-8.
///
/// Source: OpenSSL 3.0, `ASN1_STRING_to_UTF8` in `crypto/asn1/a_strex.c`.
#[cfg(feature = "program")]
pub(super) fn converted_common_name(name: &Name) -> Option<String> {
    let attribute = common_names(name).last()?;
    if matches!(attribute.value.tag(), Tag::TeletexString | Tag::PrintableString | Tag::Ia5String) {
        return Some(attribute.value.value().iter().copied().map(char::from).collect());
    }
    text(attribute)
}

/// Returns the common name, if `name` has exactly one.
pub(crate) fn only_common_name(name: &Name) -> Option<String> {
    if common_names(name).count() == 1 { common_name(name) } else { None }
}

/// Returns `true` if OpenSSL takes the names as equal. It ignores letter case and string types.
pub fn is_equivalent(left: &Name, right: &Name) -> bool {
    left == right || left.to_string().eq_ignore_ascii_case(&right.to_string())
}

fn common_names(name: &Name) -> impl Iterator<Item = &AttributeTypeAndValue> {
    name.iter().filter(|attribute| attribute.oid == COMMON_NAME)
}

pub(super) fn text(attribute: &AttributeTypeAndValue) -> Option<String> {
    match DirectoryString::try_from(&attribute.value) {
        Ok(text) => Some(text.value().into_owned()),
        // Such as the IA5String of a mail address.
        Err(_) => String::from_utf8(attribute.value.value().to_vec()).ok(),
    }
}
