//! `[sign_in]`.

use std::num::NonZeroU32;

use jeton_core::token::AdminRole;
use jeton_ledger::SignInLimits;
use url::Url;

use super::document::Settings;
use super::error::Origin;
use super::profiles::ProfilesConfig;
use super::setting::{FromSetting, Raw, UpTo, list};
use crate::sign_in::{AccountRule, SignInSettings, is_confidential};

const DEVICES: u32 = 3;
const CERTIFICATE_DAYS: NonZeroU32 = NonZeroU32::new(90).unwrap();

/// The limits of these two settings. They are far above any use, so that they only catch a slip.
const DEVICES_MAX: u32 = 1_000_000;
const CERTIFICATE_DAYS_MAX: u32 = 100_000;

const ROLES: [(&str, AdminRole); 3] = [
    ("sign_in.viewers", AdminRole::Viewer),
    ("sign_in.operators", AdminRole::Operator),
    ("sign_in.admins", AdminRole::Admin),
];

/// Each first setting means something only beside the second.
const NEEDS: [(&str, &str); 7] = [
    ("sign_in.issuer", "sign_in.client_id"),
    ("sign_in.client_id", "sign_in.issuer"),
    ("sign_in.client_secret_file", "sign_in.issuer"),
    ("sign_in.users", "sign_in.issuer"),
    ("sign_in.viewers", "sign_in.issuer"),
    ("sign_in.operators", "sign_in.issuer"),
    ("sign_in.admins", "sign_in.issuer"),
];

/// Returns the settings; `None` if the section has no issuer, or is incomplete.
pub(super) fn read(
    settings: &mut Settings<'_>,
    profiles: Option<&ProfilesConfig>,
) -> Option<SignInSettings> {
    settings.check_needs(&NEEDS);
    let origin = settings.origin("sign_in.issuer");
    if origin != Origin::Nowhere && !matches!(profiles, None | Some(ProfilesConfig::Issue { .. })) {
        let what =
            "[sign_in] needs a certificate for each device: `profiles.source` must be \"issue\"";
        settings.fault("sign_in.issuer", origin, what);
    }

    let issuer = settings.take("sign_in.issuer").map(|IssuerUrl(url)| url);
    let client_id = take_text(settings, "sign_in.client_id");
    let is_complete = issuer.is_some() && client_id.is_some();
    let mut claim = |key, default: &str| take_text(settings, key).unwrap_or_else(|| default.into());
    let sign_in = SignInSettings {
        issuer: issuer.unwrap_or_default(),
        client_id: client_id.unwrap_or_default(),
        name_claim: claim("sign_in.name_claim", "preferred_username"),
        subject_claim: claim("sign_in.subject_claim", "sub"),
        groups_claim: claim("sign_in.groups_claim", "groups"),
        client_secret_file: settings.take_path("sign_in.client_secret_file"),
        ca_file: settings.take_path("sign_in.ca_file"),
        scopes: settings.take("sign_in.scopes").map(|ScopeNames(scopes)| scopes),
        trusted_audiences: settings
            .take("sign_in.trusted_audiences")
            .map_or_else(Vec::new, |AudienceIds(ids)| ids),
        users: settings.take("sign_in.users").unwrap_or_default(),
        roles: roles(settings),
        limits: SignInLimits {
            devices: settings
                .take("sign_in.devices")
                .map_or(DEVICES, |UpTo::<DEVICES_MAX>(count)| count.get()),
            certificate_days: settings
                .take("sign_in.certificate_days")
                .map_or(CERTIFICATE_DAYS, |UpTo::<CERTIFICATE_DAYS_MAX>(days)| days),
        },
        adopt_existing: settings.take("sign_in.adopt_existing").unwrap_or_default(),
        trust_email: settings.take("sign_in.trust_email").unwrap_or_default(),
    };
    is_complete.then_some(sign_in)
}

fn roles(settings: &mut Settings<'_>) -> Vec<(AdminRole, AccountRule)> {
    let mut roles = Vec::new();
    for (key, role) in ROLES {
        let origin = settings.origin(key);
        let rules: Vec<AccountRule> = settings.take(key).unwrap_or_default();
        if rules.iter().any(|rule| matches!(rule, AccountRule::Domain(_))) {
            let what =
                format!("`{key}` accepts only groups and subjects: a domain would admit all staff");
            settings.fault(key, origin, what);
        } else {
            roles.extend(rules.into_iter().map(|rule| (role, rule)));
        }
    }
    roles
}

fn take_text(settings: &mut Settings<'_>, key: &'static str) -> Option<String> {
    settings.take(key).map(|FilledText(text)| text)
}

struct FilledText(String);

impl FromSetting for FilledText {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let text = raw.text()?;
        if text.is_empty() || text.trim() != text {
            return Err("must not be empty, or begin or end with a blank".to_owned());
        }
        Ok(Self(text.to_owned()))
    }
}

struct IssuerUrl(String);

impl FromSetting for IssuerUrl {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let text = raw.text()?;
        let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#".contains(&byte));
        if !is_plain || !Url::parse(text).is_ok_and(|url| is_confidential(&url)) {
            let expected = "must be an address such as https://login.example.com, without a query; \
                            http is allowed only for this machine";
            return Err(expected.to_owned());
        }
        if text.contains("/.well-known/") {
            return Err("must end before /.well-known/".to_owned());
        }
        Ok(Self(text.to_owned()))
    }
}

struct ScopeNames(Vec<String>);

impl FromSetting for ScopeNames {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let scopes = list(raw, "openid")?;
        if !scopes.iter().any(|scope| scope == "openid") {
            return Err("must contain \"openid\"".to_owned());
        }
        Ok(Self(scopes))
    }
}

struct AudienceIds(Vec<String>);

impl FromSetting for AudienceIds {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        list(raw, "ID").map(Self)
    }
}

impl FromSetting for Vec<AccountRule> {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let rule =
            |text: &String| text.parse().map_err(|why| format!("contains \"{text}\": {why}"));
        list(raw, "group:vpn")?.iter().map(rule).collect()
    }
}
