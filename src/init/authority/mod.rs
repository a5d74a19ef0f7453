//! Creates and renews the CA that gives each device a certificate.
//!
//! Whatever writes the files of jeton's CA belongs here. The certificates themselves are built in the
//! module `jeton_redeem::ca`, and `setup/ca` decides when a CA is replaced.

#[cfg(test)]
mod file_tests;
pub(crate) mod files;
pub(crate) mod installed;
pub(crate) mod parent;
pub(crate) mod renewal;

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::{Encryption, encode_any_private};
use jeton_core::token::UnixSeconds;
use jeton_redeem::ca::{AuthorityName, NAME_LEN_MAX, NewAuthority};

use self::files::KEY;
use self::parent::Parent;
use super::staging::Staging;

const DAY: u64 = 24 * 60 * 60;

/// How long a CA is valid by default.
pub(crate) const DAYS: u32 = 3650;

/// Returns the end of a certificate that is valid for `days`.
pub(crate) fn end(now: UnixSeconds, days: u32) -> UnixSeconds {
    now.plus(u64::from(days) * DAY)
}

/// Parses the name of a CA.
pub(crate) fn authority_name(text: &str) -> Result<String, String> {
    let is_name = (1..=NAME_LEN_MAX).contains(&text.len())
        && text.trim() == text
        && !text.contains(char::is_control);
    let expected = || format!("expected 1 to {NAME_LEN_MAX} bytes without control characters");
    is_name.then(|| text.to_owned()).ok_or_else(expected)
}

/// Creates a CA under `parent`.
pub(crate) fn under(
    parent: &Parent,
    name: AuthorityName<'_>,
    now: UnixSeconds,
    until: UnixSeconds,
) -> Result<NewAuthority, Failure> {
    let new = NewAuthority::under(&parent.authority, name, now, until)?;
    Ok(NewAuthority { certificates: parent.complete(&new.certificates)?, key: new.key })
}

/// Writes a new CA into `dir` of `staging`: its certificates or its request as `first`, and
/// its key.
pub(crate) fn write(
    staging: &Staging,
    dir: &Path,
    first: &str,
    new: &NewAuthority,
    encryption: Option<&Encryption<'_>>,
) -> Result<(), Failure> {
    let key = encode_any_private(&new.key, encryption).map_err(|error| Failure::bug(&error))?;
    let name = |name: &str| dir.join(name).display().to_string();
    staging.write(&name(KEY), 0o600, &key)?;
    staging.write(&name(first), 0o644, &new.certificates)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_fits_into_a_certificate() {
        assert!(authority_name(&"a".repeat(64)).is_ok());
        for name in [&"a".repeat(65), "", " a", "a\n"] {
            assert!(authority_name(name).is_err(), "{name}");
        }
    }
}
