//! Takes over what a VPN server refuses and the ledger does not know as ended. The ledger was then
//! restored, or its disk was set back.

use std::collections::BTreeMap;

use super::IssuingError;
use crate::ca::RevocationList;
use crate::ledger::{
    Amendment, DownloadId, DownloadRule, DownloadRules, DownloadSerial, Ledger, State,
};
use crate::token::UnixSeconds;

/// How many rules or serial numbers one command adopts, so that entries of the log stay short.
const ADOPTED_AT_ONCE: usize = 100;

/// Returns the amendments after which `state` has all serial numbers of `list` that are unexpired at
/// `now`. A certificate whose expiry the list lacks is taken to last until `authority_end`.
pub(crate) fn adoption_of_list(
    state: &State,
    list: &RevocationList,
    now: UnixSeconds,
    authority_end: UnixSeconds,
) -> Vec<Amendment> {
    let listed = state.revoked_certificates(now);
    let until = |serial| list.serials.get(&serial).copied().flatten().unwrap_or(authority_end);
    let missing = list.unexpired(now).filter(|serial| !listed.contains_key(serial));
    let mut missing: BTreeMap<_, _> = missing.map(|serial| (serial, until(serial))).collect();
    let (mut rules, mut expired) = (Vec::new(), Vec::new());
    for record in state.downloads().iter() {
        if missing.is_empty() {
            break;
        }
        let Some(entry) = missing.remove_entry(&DownloadSerial(record.id.serial())) else {
            continue;
        };
        let DownloadId { token, number } = record.id;
        if record.ended_at.is_none() {
            rules.push(DownloadRule::Download { token: token.nonce, number });
        }
        // The server cannot know that it has expired.
        if record.not_after <= now {
            expired.push(entry);
        }
    }
    let of_serials = |serials: Vec<_>, were_lost| {
        let adopt =
            |part: &[_]| Amendment::Adopt { rules: Vec::new(), serials: part.to_vec(), were_lost };
        serials.chunks(ADOPTED_AT_ONCE).map(adopt).collect::<Vec<_>>()
    };
    let unknown = of_serials(missing.into_iter().collect(), true);
    [adoption_of(&rules), unknown, of_serials(expired, false)].concat()
}

/// Returns the amendments after which `known` includes `rules`.
pub(crate) fn adoption_of_rules(known: &DownloadRules, rules: &DownloadRules) -> Vec<Amendment> {
    // The ledger forgets that rule.
    let is_of_doctor =
        |rule: &_| matches!(rule, DownloadRule::User { user, .. } if user.is_doctor());
    let lost = rules.iter().filter(|rule| !known.has(rule) && !is_of_doctor(rule));
    adoption_of(&lost.collect::<Vec<_>>())
}

fn adoption_of(rules: &[DownloadRule]) -> Vec<Amendment> {
    let adopt = |part: &[_]| Amendment::Adopt {
        rules: part.to_vec(),
        serials: Vec::new(),
        were_lost: true,
    };
    rules.chunks(ADOPTED_AT_ONCE).map(adopt).collect()
}

/// Adds the rules that a VPN server has and the ledger lacks. No signature protects them, so only
/// those of a server that has proved its identity may be passed.
///
/// # Errors
///
/// [`IssuingError::Ledger`].
pub async fn adopt_rules(ledger: &dyn Ledger, rules: &DownloadRules) -> Result<(), IssuingError> {
    // If this node only lags, the amendments change nothing and raise no alarm.
    for amendment in adoption_of_rules(&ledger.download_rules(), rules) {
        ledger.amend(amendment).await?;
    }
    Ok(())
}
