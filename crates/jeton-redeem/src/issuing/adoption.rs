//! Takes over what a VPN server refuses and the ledger does not know as revoked. The ledger was then
//! restored, or its disk was set back.

use std::collections::BTreeMap;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{
    AccessChange, DownloadId, DownloadRule, DownloadRules, DownloadSerial, Ledger, State,
};

use super::IssuingError;
use crate::ca::RevocationList;

/// How many rules or serial numbers one command adopts, so that entries of the log stay short.
const ADOPTED_AT_ONCE: usize = 100;

/// Returns the changes after which `state` has all serial numbers of `crl` that are unexpired at
/// `now`. A certificate whose expiry the CRL lacks is taken to last until `ca_expiry`.
pub fn adoption_of_list(
    state: &State,
    crl: &RevocationList,
    now: UnixSeconds,
    ca_expiry: UnixSeconds,
) -> Vec<AccessChange> {
    let listed = state.revoked_certificates(now);
    let until = |serial| crl.serials.get(&serial).copied().flatten().unwrap_or(ca_expiry);
    let missing = crl.unexpired(now).filter(|serial| !listed.contains_key(serial));
    let mut missing: BTreeMap<_, _> = missing.map(|serial| (serial, until(serial))).collect();

    let mut rules = Vec::new();
    let mut expired = Vec::new();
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
        // The server cannot know that the certificate has expired.
        if record.not_after <= now {
            expired.push(entry);
        }
    }

    let adopt_serials = |serials: Vec<_>, were_lost| {
        let adopt = |part: &[_]| AccessChange::Adopt {
            rules: Vec::new(),
            serials: part.to_vec(),
            were_lost,
        };
        serials.chunks(ADOPTED_AT_ONCE).map(adopt).collect::<Vec<_>>()
    };
    // A lost probe is no alarm.
    let (probes, unknown): (Vec<_>, _) =
        missing.into_iter().partition(|(serial, _)| serial.is_probe());
    let harmless = [expired, probes].concat();
    [rule_amendments(&rules), adopt_serials(unknown, true), adopt_serials(harmless, false)].concat()
}

/// Returns the changes after which `known` includes `rules`.
pub fn adoption_of_rules(known: &DownloadRules, rules: &DownloadRules) -> Vec<AccessChange> {
    // The ledger forgets the rule of `jeton doctor`.
    let is_doctors = |rule: &_| matches!(rule, DownloadRule::User { user, .. } if user.is_doctor());
    let lost = rules.iter().filter(|rule| !known.has(rule) && !is_doctors(rule));
    rule_amendments(&lost.collect::<Vec<_>>())
}

fn rule_amendments(rules: &[DownloadRule]) -> Vec<AccessChange> {
    let adopt = |part: &[_]| AccessChange::Adopt {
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
    // If this node only lags, the changes have no effect and raise no alarm.
    for change in adoption_of_rules(&ledger.download_rules(), rules) {
        ledger.change_access(change).await?;
    }
    Ok(())
}
