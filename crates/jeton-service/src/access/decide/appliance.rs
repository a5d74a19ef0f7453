//! The remaining access at a VPN server from which jeton has only exported profiles. Pure.
//!
//! jeton can neither revoke nor check anything there, so the verdict is never `out`.

use std::collections::BTreeSet;

use jeton_core::text::shell;
use jeton_ledger::PkiSerial;

use super::doubt::Doubt;
use super::facts::{AccessFacts, HeldProfile, Holdings};
use super::reasons::Reasons;
use crate::api::ways_in::{WayIn, WayInKind};

impl AccessFacts {
    /// Says what to revoke for a blocked user, until an administrator confirms that it is done. A
    /// user who `is_known` may have downloaded a file that has since been deleted.
    pub(super) fn judge_at_appliance(&self, holdings: &Holdings, is_known: bool) -> Reasons {
        let mut reasons = Reasons { doubts: vec![Doubt::Appliance], ..Reasons::default() };
        if holdings.is_password_closed || !is_known && holdings.profile.is_none() {
            return reasons;
        }

        let user = &holdings.user;
        let downloaded = holdings.certificates.iter().map(|held| held.serial);
        let serials: BTreeSet<_> = downloaded.chain(current_serial(holdings)).collect();
        let serials: Vec<_> = serials.iter().map(ToString::to_string).collect();
        let (kind, task) = if serials.is_empty() {
            (WayInKind::Password, format!("disable the account that {user} signs in with"))
        } else {
            let serials = serials.join(" and ");
            let task = format!(
                "revoke each certificate of {user} (serial {serials}), disable any account"
            );
            (WayInKind::Profile, task)
        };
        let cause = format!(
            "the links of {user} have stopped, but downloaded profiles keep working, because jeton \
             cannot revoke them at your VPN server"
        );
        let remedy = format!(
            "at the VPN server, {task}, and close the user's connections; then run `{}`",
            self.commands.for_users("user set --closed-elsewhere", [user])
        );
        reasons.open_ways.push(WayIn::new(kind, cause, remedy));
        reasons
    }

    /// Says what to do about one revoked device, until its user has a file with another certificate.
    ///
    /// `--closed-elsewhere` is no answer here, because it would cover the user's next certificate, too.
    pub(super) fn appliance_device_way(
        &self,
        holdings: &Holdings,
        serial: PkiSerial,
    ) -> Option<WayIn> {
        // Deleting the file stops the links, but is no sign that anything happened at the server.
        if holdings.profile.is_some() && current_serial(holdings) != Some(serial) {
            return None;
        }
        let cause = format!("jeton cannot revoke the certificate {serial} at your VPN server");
        let user = shell::option("--user", holdings.user.as_str());
        let remedy = format!(
            "revoke it there, export a profile with a new certificate for {}, and run `{}`",
            holdings.user,
            self.commands.line("setup", &format!("--profiles FILE {user}"))
        );
        Some(WayIn::new(WayInKind::Profile, cause, remedy))
    }
}

/// Returns the serial number of the certificate that the user's links deliver.
fn current_serial(holdings: &Holdings) -> Option<PkiSerial> {
    let HeldProfile::Certificate { serial, .. } = holdings.profile.as_ref()? else { return None };
    Some(*serial)
}
