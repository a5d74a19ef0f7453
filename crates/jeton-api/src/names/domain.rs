//! The domain of a name: `CORP\` before it, or `@example.com` after it. Pure.

use super::cleaning::cleaned;
use super::spelling::Spelling;

/// Returns `name` without `CORP\` before it and `@example.com` after it.
pub fn without_domain(name: &str) -> &str {
    split_domain(name).0
}

pub(super) fn split_domain(name: &str) -> (&str, Option<NameDomain>) {
    let name = cleaned(name);
    if let Some((domain, account)) = name.rsplit_once('\\') {
        let (account, mail_domain) = split_domain(account);
        return (account, mail_domain.or_else(|| Some(NameDomain::Windows(domain.to_lowercase()))));
    }
    match name.rsplit_once('@') {
        Some((account, domain)) if !account.is_empty() && !domain.is_empty() => {
            (account, Some(NameDomain::Mail(domain.to_lowercase())))
        }
        _ => (name, None),
    }
}

/// Returns the spellings of both domains if they are of the same kind, and are not the same domain.
pub(super) fn differing_domains(
    left: Option<&NameDomain>,
    right: Option<&NameDomain>,
) -> Option<(Spelling, Spelling)> {
    let ((NameDomain::Mail(left), NameDomain::Mail(right))
    | (NameDomain::Windows(left), NameDomain::Windows(right))) = (left?, right?)
    else {
        return None;
    };
    Some((Spelling::new(left), Spelling::new(right))).filter(|(left, right)| !left.fits(right))
}

#[derive(Debug, Eq, PartialEq)]
pub(super) enum NameDomain {
    /// `CORP\`, which may be the short name of any mail domain.
    Windows(String),
    Mail(String),
}

impl NameDomain {
    pub(super) fn as_str(&self) -> &str {
        let (Self::Windows(text) | Self::Mail(text)) = self;
        text
    }
}
