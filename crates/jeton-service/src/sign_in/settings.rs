//! The settings of `[sign_in]`.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use jeton_core::token::AdminRole;
use jeton_ledger::SignInLimits;
use sha2::{Digest as _, Sha256};
use url::Url;

/// `[sign_in]`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SignInSettings {
    /// The provider's name for itself, which is compared as text.
    pub issuer: String,
    pub client_id: String,
    /// Only a node that mints reads this file.
    pub client_secret_file: Option<PathBuf>,
    pub ca_file: Option<PathBuf>,
    /// `None` to choose the scopes from those that the provider lists.
    pub(crate) scopes: Option<Vec<String>>,
    /// The audiences that an ID token may have beside `client_id`.
    pub(crate) trusted_audiences: Vec<String>,
    /// Who may add devices.
    pub users: Vec<AccountRule>,
    /// Who may use the admin pages.
    pub roles: Vec<(AdminRole, AccountRule)>,
    pub limits: SignInLimits,
    pub(crate) name_claim: String,
    pub(crate) subject_claim: String,
    pub(crate) groups_claim: String,
    /// Whether an account takes an existing user of its name without an administrator.
    pub(crate) adopt_existing: bool,
    /// Whether each mail address of the provider counts as verified.
    pub(crate) trust_email: bool,
}

/// Names the accounts that are admitted.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum AccountRule {
    Group(String),
    Domain(String),
    Subject(String),
}

impl FromStr for AccountRule {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let expected = "expected group:NAME, domain:example.com or subject:ID";
        let (prefix, value) = text.split_once(':').ok_or(expected)?;
        if value.is_empty() || value.trim() != value {
            return Err(expected);
        }
        match prefix {
            "group" => Ok(Self::Group(value.to_owned())),
            "domain" if !value.contains(['@', '*', '/']) => Ok(Self::Domain(value.to_owned())),
            "subject" => Ok(Self::Subject(value.to_owned())),
            _ => Err(expected),
        }
    }
}

impl SignInSettings {
    /// Returns the files that a node reads if it mints.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        self.client_secret_file.iter().chain(&self.ca_file).map(PathBuf::as_path)
    }

    /// Returns a hash by which a command tells whether the service has the same settings. It leaves
    /// out the paths, which depend on the directory of each process.
    pub fn content_hash(&self) -> [u8; 32] {
        let settings = Self { client_secret_file: None, ca_file: None, ..self.clone() };
        Sha256::digest(format!("{settings:?}")).into()
    }

    /// Returns what these settings allow that may be unwanted.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.users.is_empty() && self.roles.is_empty() {
            warnings.push(
                "no account can sign in: name a group in `sign_in.users`, such as \"group:vpn\""
                    .to_owned(),
            );
        }
        if self.adopt_existing {
            warnings.push(format!(
                "`sign_in.adopt_existing` is true: a person who can change the claim `{}` at the \
                 provider can become any user who has not signed in yet",
                self.name_claim
            ));
        }
        let is_domain = |rule: &AccountRule| matches!(rule, AccountRule::Domain(_));
        if self.trust_email && self.users.iter().any(is_domain) {
            warnings.push(
                "`sign_in.trust_email` is true: a person who can change their email address at the \
                 provider can meet a `domain:` rule"
                    .to_owned(),
            );
        }
        warnings
    }

    /// Returns the rules for users and for all roles.
    pub(super) fn rules(&self) -> impl Iterator<Item = &AccountRule> {
        self.users.iter().chain(self.roles.iter().map(|(_, rule)| rule))
    }

    /// Returns `true` if a rule names a group.
    pub(super) fn needs_groups(&self) -> bool {
        self.rules().any(|rule| matches!(rule, AccountRule::Group(_)))
    }

    pub(super) fn is_google(&self) -> bool {
        self.issuer == "https://accounts.google.com"
    }

    /// Returns `true` if the provider runs on this machine.
    pub(super) fn is_provider_local(&self) -> bool {
        Url::parse(&self.issuer).is_ok_and(|url| url.host_str().is_some_and(is_loopback))
    }
}

/// Returns `true` if others cannot read what is sent to `url`: it has https, or is on this machine.
pub(crate) fn is_confidential(url: &Url) -> bool {
    let is_local = url.scheme() == "http" && url.host_str().is_some_and(is_loopback);
    (url.scheme() == "https" || is_local) && url.username().is_empty() && url.password().is_none()
}

/// Returns `true` if the host of a URL is this machine.
pub(super) fn is_loopback(host: &str) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}
