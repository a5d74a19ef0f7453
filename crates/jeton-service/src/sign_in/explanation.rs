//! Tells an administrator why an account is refused, and what helps. Pure.

use std::collections::BTreeSet;

use jeton_access::people::binding::NAME_LEN_MAX;

use super::code::AccountCode;
use super::names::SIGNS;
use super::provider_identity::ProviderAccount;
use super::refusal::{NameObstacle, SignInRefusal};
use super::settings::AccountRule;

const TRUST_EMAIL: &str =
    "if people cannot change their addresses at the provider, set `sign_in.trust_email = true`";

/// Returns `refusal` with its cause in the claims of `account`, and the remedy.
pub(super) fn explain(refusal: &SignInRefusal, account: &ProviderAccount<'_>) -> String {
    let mut parts = vec![refusal.to_string()];
    if *refusal == SignInRefusal::NotAdmitted {
        let causes: BTreeSet<_> =
            account.settings.rules().map(|rule| mismatch(rule, account)).collect();
        parts.extend(causes);
    }
    if let SignInRefusal::NeedsApproval(obstacle, hash) = refusal {
        parts.extend(name_cause(obstacle, account));
        let code = AccountCode(*hash);
        parts.push(format!("to give this account a name: jeton user set NAME --adopt {code}"));
    }
    parts.join("; ")
}

/// Returns why `account` does not match `rule`.
fn mismatch(rule: &AccountRule, account: &ProviderAccount<'_>) -> String {
    let settings = account.settings;
    let groups = &settings.groups_claim;
    match rule {
        AccountRule::Group(group) if account.claims.contains_key(groups) => {
            format!("its claim `{groups}` does not contain {group:?}")
        }
        AccountRule::Group(_) => {
            format!("it has no claim `{groups}`, which `sign_in.groups_claim` names")
        }
        AccountRule::Subject(_) => {
            format!("no `subject:` rule has its claim `{}`", settings.subject_claim)
        }
        AccountRule::Domain(wanted) => domain_mismatch(wanted, account),
    }
}

fn domain_mismatch(wanted: &str, account: &ProviderAccount<'_>) -> String {
    let in_address = account.text("email").and_then(|email| email.split_once('@'));
    match (account.domain(), in_address) {
        (None, _) if account.settings.is_google() => {
            "it has no claim `hd`, so it is not an account of a company".to_owned()
        }
        (None, None) => "it has no email address in the claim `email`".to_owned(),
        (None, Some((_, own))) if own.eq_ignore_ascii_case(wanted) => format!(
            "`domain:` needs a verified address, and neither `email_verified` nor Entra ID's \
             optional claim `xms_edov` is true; {TRUST_EMAIL}"
        ),
        (Some(own), _) | (None, Some((_, own))) => format!("its domain is {own:?}"),
    }
}

fn name_cause(obstacle: &NameObstacle, account: &ProviderAccount<'_>) -> Option<String> {
    let claim = &account.settings.name_claim;
    let len = account.text(claim).unwrap_or_default().len();
    Some(match obstacle {
        NameObstacle::Missing => format!("choose a claim other than `{claim}` there"),
        NameObstacle::Unverified => TRUST_EMAIL.to_owned(),
        NameObstacle::Unusable if len > NAME_LEN_MAX => {
            format!("it has {len} bytes, and a certificate has room for {NAME_LEN_MAX}")
        }
        NameObstacle::Unusable => format!("expected Latin letters, digits and {SIGNS}"),
        NameObstacle::Taken(_) | NameObstacle::ServerUnreadable | NameObstacle::AfterRestore => {
            return None;
        }
    })
}
