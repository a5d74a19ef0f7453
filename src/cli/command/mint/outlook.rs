//! What the service's refusal of a new link means for `jeton mint`. Pure.

use jeton_api::json::inspection::Forecast;
use jeton_core::failure::Failure;
use jeton_core::token::KeyId;
use jeton_redeem::Reason;

/// The future of a link that was just minted.
#[derive(Debug, Default)]
pub(super) enum LinkOutlook {
    /// The link works, or another warning covers the cause.
    #[default]
    Unremarkable,
    /// The link works once the service trusts this key, and cannot be recorded until then.
    Untrusted(KeyId),
    /// The link works once this cause is fixed.
    Refused(String),
}

impl LinkOutlook {
    /// Judges the forecast for a link of `key` whose user is not blocked. Fails if the link can never
    /// work.
    pub(super) fn judge(forecast: &Forecast, key: KeyId) -> Result<Self, Failure> {
        let Some(cause) = &forecast.reason else { return Ok(Self::Unremarkable) };
        match forecast.refused_for() {
            Some(Reason::Revoked) => Err(Failure::say(
                format!("the link could never work, because its key {key} or its batch is revoked"),
                "no link was shown or sent. If `jeton key list` shows the key as revoked, run \
                 `jeton key new` and `systemctl reload jeton`",
            )),
            Some(Reason::BeforeLedger) => Err(Failure::say(
                "the link could never work, because it is dated before the start of the ledger",
                "no link was shown or sent. A new or restored ledger starts after a minute, so try \
                 again then, or check this machine's clock",
            )),
            Some(Reason::Unverified | Reason::KeyMissing) => Ok(Self::Untrusted(key)),
            Some(Reason::AccessEnded | Reason::CannotConnect) => Ok(Self::Unremarkable),
            Some(_) | None => Ok(Self::Refused(cause.clone())),
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        match self {
            Self::Unremarkable => None,
            Self::Untrusted(key) => Some(format!(
                "the service rejects the link until it trusts the key {key}. If the key is new, run \
                 `systemctl reload jeton`; otherwise see `jeton key list`"
            )),
            Self::Refused(cause) => Some(format!("the service rejects the link for now: {cause}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fails_only_for_a_link_that_can_never_work() {
        for (code, expected) in [
            (None, "silent"),
            (Some("access-ended"), "silent"),
            (Some("unverified"), "reload"),
            (Some("key-missing"), "reload"),
            (Some("autologin-denied"), "for now"),
            (Some("of-a-later-release"), "for now"),
            (Some("revoked"), "fails"),
            (Some("before-ledger"), "fails"),
        ] {
            let forecast = json!({ "would": "refuse", "code": code, "reason": code });
            let forecast = serde_json::from_value(forecast).unwrap();
            let said = match LinkOutlook::judge(&forecast, KeyId([1; 4])) {
                Ok(outlook) => outlook.warning().unwrap_or_else(|| "silent".to_owned()),
                Err(_) => "fails".to_owned(),
            };
            assert!(said.contains(expected), "{code:?}: {said}");
        }
    }
}
