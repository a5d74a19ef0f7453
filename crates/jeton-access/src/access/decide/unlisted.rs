//! What a revocation may miss while the ledger is not whole. Pure.

use jeton_api::json::ways_in::{WayIn, WayInKind, unlisted_certificates};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{Integrity, Loss};

/// How much of this installation's access only the ledger knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RevokingSite {
    /// Whether each device gets a certificate, which a CRL can list only if the ledger has it.
    pub(crate) issues_certificates: bool,
    /// Whether jeton revokes any devices, including older certificates that have owners.
    pub(crate) can_revoke: bool,
}

/// Returns the access that revoking the devices of a user, a link or a key may leave.
pub(crate) fn way(integrity: Integrity, site: RevokingSite, now: UnixSeconds) -> Option<WayIn> {
    match integrity {
        Integrity::Whole => None,
        // A restore would take the lost owners from the audit log, so until then even a site without
        // jeton's certificates is affected.
        Integrity::RolledBack { .. } => site.can_revoke.then(|| {
            let cause = "the ledger was rolled back to an older copy, so any devices that were added \
                         since are not listed, and may not be revoked";
            let remedy = "repair the ledger as `jeton status` says, and then repeat this command";
            WayIn::new(WayInKind::Unlisted, cause, remedy)
        }),
        Integrity::LostEntries(Loss { gap: Some(gap), .. }) if now < gap.expires_at => Some(
            WayIn::unlisted(&format!("{}, so they are not revoked", unlisted_certificates(gap))),
        ),
        Integrity::LostEntries(_) => (integrity.is_set_back() && site.issues_certificates).then(|| {
            WayIn::unlisted(
                "the ledger went back to an older copy, and any certificates that were issued since \
                 are not listed, so they are not revoked",
            )
        }),
    }
}

#[cfg(test)]
mod tests {
    use jeton_ledger::IndexGap;

    use super::*;

    #[test]
    fn a_ledger_that_went_back_by_itself_is_no_better_than_a_restored_one() {
        let now = UnixSeconds::new(100);
        let restored = |expires_at| {
            let gap = Some(IndexGap { from: now, until: now, expires_at });
            Integrity::LostEntries(Loss { gap, ..Loss::default() })
        };
        let set_back = Integrity::LostEntries(Loss { adopted_at: Some(now), ..Loss::default() });
        // The columns: jeton's certificates, profiles from a PKI, and exports.
        let sites = [(true, true), (false, true), (false, false)].map(
            |(issues_certificates, can_revoke)| RevokingSite { issues_certificates, can_revoke },
        );
        for (integrity, expected) in [
            (Integrity::Whole, [false; 3]),
            (Integrity::LostEntries(Loss::default()), [false; 3]),
            (restored(now), [false; 3]),
            (restored(now.plus(1)), [true; 3]),
            (set_back, [true, false, false]),
            (Integrity::RolledBack { complete_until: now }, [true, true, false]),
        ] {
            let found = sites.map(|site| way(integrity, site, now).is_some());
            assert_eq!(found, expected, "{integrity:?}");
        }
    }
}
