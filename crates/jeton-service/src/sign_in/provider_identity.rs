//! From the provider's claims to an account, and which rules the account matches. Pure.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::AccountHash;
use serde_json::Value;

use super::oidc::AccountClaims;
use super::oidc::id_token::SUBJECT_LEN_MAX;
use super::oidc::messages::EMAIL_PROOFS;
use super::refusal::{NameObstacle, SignInRefusal};
use super::settings::{AccountRule, SignInSettings};

/// An account for which the provider has vouched.
pub(super) struct ProviderAccount<'a> {
    pub(super) settings: &'a SignInSettings,
    pub(super) claims: AccountClaims,
    /// Stands for issuer and subject. Only this identifies an account: names and addresses change.
    pub(super) hash: AccountHash,
}

impl<'a> ProviderAccount<'a> {
    pub(super) fn new(
        claims: AccountClaims,
        settings: &'a SignInSettings,
    ) -> Result<Self, SignInRefusal> {
        let claim = &settings.subject_claim;
        let subject = claims.get(claim).and_then(Value::as_str).unwrap_or_default();
        if subject.is_empty() || subject.len() > SUBJECT_LEN_MAX {
            return Err(SignInRefusal::BadAnswer(format!(
                "the account has no text in the claim `{claim}`, which `sign_in.subject_claim` names"
            )));
        }
        // Two claims may have the same value for different people. An issuer has no blank.
        let hash = match claim.as_str() {
            "sub" => AccountHash::new(&settings.issuer, subject),
            other => AccountHash::new(&format!("{} {other}", settings.issuer), subject),
        };
        Ok(Self { settings, claims, hash })
    }

    /// Returns `true` if the account may add devices.
    pub(super) fn is_user(&self) -> bool {
        self.settings.users.iter().any(|rule| self.matches(rule))
    }

    /// Returns the highest role that the account has on the admin pages.
    pub(super) fn role(&self) -> Option<AdminRole> {
        let matching = self.settings.roles.iter().filter(|(_, rule)| self.matches(rule));
        matching.map(|(role, _)| *role).max()
    }

    /// Returns the refusal for an account that matches no rule.
    pub(super) fn not_admitted(&self) -> SignInRefusal {
        // Entra ID sends a reference in place of more than 200 groups.
        let references = self.claims.get("_claim_names");
        if references.is_some_and(|names| names.get(&self.settings.groups_claim).is_some()) {
            return SignInRefusal::TooManyGroups;
        }
        SignInRefusal::NotAdmitted
    }

    /// Returns the name that the account asks for.
    pub(super) fn claimed_name(&self) -> Result<&str, NameObstacle> {
        let name = self.text(&self.settings.name_claim).ok_or(NameObstacle::Missing)?;
        match self.is_email_verified() {
            Some(false) if name.contains('@') => Err(NameObstacle::Unverified),
            None if self.settings.name_claim == "email" => Err(NameObstacle::Unverified),
            Some(_) | None => Ok(name),
        }
    }

    /// Returns a name by which a person tells this account from their others.
    pub(super) fn shown_name(&self) -> String {
        let claims = [&*self.settings.name_claim, "email", "name", &*self.settings.subject_claim];
        let name = claims.into_iter().filter_map(|it| self.text(it)).find(|it| !it.is_empty());
        safe_for_terminal(name.unwrap_or_default()).chars().take(UserName::LEN_MAX).collect()
    }

    /// Returns the address for reminders, which carry no secret. Many providers do not say whether
    /// an address is verified.
    pub(super) fn mail_address(&self) -> Option<MailAddress> {
        if self.is_email_verified() == Some(false) {
            return None;
        }
        self.text("email")?.parse().ok()
    }

    fn matches(&self, rule: &AccountRule) -> bool {
        match rule {
            AccountRule::Group(group) => match self.claims.get(&self.settings.groups_claim) {
                Some(Value::Array(groups)) => groups.iter().any(|listed| listed == group.as_str()),
                // Zitadel sends each role as a key.
                Some(Value::Object(groups)) => groups.contains_key(group),
                // Some providers send a single group as text.
                Some(only) => only == group.as_str(),
                None => false,
            },
            AccountRule::Domain(domain) => {
                self.domain().is_some_and(|own| own.eq_ignore_ascii_case(domain))
            }
            AccountRule::Subject(subject) => {
                self.text(&self.settings.subject_claim) == Some(subject)
            }
        }
    }

    pub(super) fn domain(&self) -> Option<&str> {
        // A private Google account can have a verified address of the company, and outlives the job.
        if self.claims.contains_key("hd") || self.settings.is_google() {
            return self.text("hd");
        }
        let (_, domain) = self.text("email")?.split_once('@')?;
        self.is_email_verified()?.then_some(domain)
    }

    /// Returns `None` if the provider does not say. Some providers send the word as text.
    fn is_email_verified(&self) -> Option<bool> {
        if self.settings.trust_email {
            return Some(true);
        }
        let value = EMAIL_PROOFS.into_iter().find_map(|claim| self.claims.get(claim))?;
        Some(value.as_bool() == Some(true) || value == "true")
    }

    pub(super) fn text(&self, claim: &str) -> Option<&str> {
        self.claims.get(claim)?.as_str()
    }
}
