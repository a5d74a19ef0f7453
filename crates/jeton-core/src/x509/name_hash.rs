//! The hash by which OpenSSL finds a certificate in a directory. Pure.
//!
//! Source: OpenSSL 3.0, `X509_NAME_hash_ex` and `x509_name_canon`.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::{Any, Encode as _, Tag};
use x509_cert::name::RelativeDistinguishedName;

use super::name::{self, Name};

/// Returns what `openssl x509 -subject_hash` prints; `None` if a part of `name` is not a text.
pub fn name_hash(name: &Name) -> Option<String> {
    let mut encoded = Vec::new();
    for part in name.iter_rdn() {
        let attributes: Vec<_> = part.iter().map(canonical).collect::<Option<_>>()?;
        encoded.extend(RelativeDistinguishedName::try_from(attributes).ok()?.to_der().ok()?);
    }

    let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &encoded);
    Some(format!("{:08x}", u32::from_le_bytes(*hash.as_ref().first_chunk()?)))
}

/// Returns `attribute` as UTF-8 in lower case, with one space between its words.
fn canonical(attribute: &AttributeTypeAndValue) -> Option<AttributeTypeAndValue> {
    let text = name::text(attribute)?.to_ascii_lowercase();
    let words: Vec<_> = text.split_ascii_whitespace().collect();
    let value = Any::new(Tag::Utf8String, words.join(" ").into_bytes()).ok()?;
    Some(AttributeTypeAndValue { oid: attribute.oid, value })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_openssl() {
        for (name, hash) in [
            ("CN=jeton CA", "5d936ac2"),
            ("CN=JETON   ca", "5d936ac2"),
            ("CN=\u{c4}rzte,O=Example,C=DE", "1eabc2f7"),
        ] {
            assert_eq!(name_hash(&name.parse().unwrap()).as_deref(), Some(hash), "{name}");
        }
    }
}
