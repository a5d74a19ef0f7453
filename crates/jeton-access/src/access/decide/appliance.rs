//! The remaining access at a VPN server from which jeton has only exported profiles. Pure.
//!
//! jeton can neither revoke nor check anything there, so the verdict is never `out`.

use std::collections::BTreeSet;

use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_ledger::{PkiDevice, PkiSerial, State};

use super::doubt::Doubt;
use super::facts::{AccessFacts, HeldCertificate, HeldProfile, Holdings};
use super::files::FileEvidence;
use super::reasons::Reasons;
use crate::people::stand_in;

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
        &HeldCertificate { serial, not_after, .. }: &HeldCertificate,
    ) -> Option<WayIn> {
        // Deleting the file stops the links, but is no sign that anything happened at the server.
        if holdings.profile.as_ref().is_some_and(|it| !it.has_certificate(serial, not_after)) {
            return None;
        }
        let cause = format!("jeton cannot revoke the certificate {serial} at your VPN server");
        let remedy = format!("revoke it there, {}", self.replace_export(&holdings.user));
        Some(WayIn::new(WayInKind::Profile, cause, remedy))
    }

    /// Returns the steps that give `user` another certificate.
    fn replace_export(&self, user: &UserName) -> String {
        let option = shell::option("--user", user.as_str());
        format!(
            "export a profile with a new certificate for {user}, and run `{}`",
            self.commands.line("setup", &format!("--profiles FILE {option}"))
        )
    }
}

impl HeldProfile {
    /// Returns the stand-in for this export of `user`, if revoking the device `revoked` may mean the
    /// export although another certificate has its place in the ledger. A second loss looks like a
    /// repeat of the first, so it counts as lost.
    pub(in crate::access) fn unlisted_loss(
        &self,
        user: &UserName,
        revoked: PkiSerial,
        state: &State,
    ) -> Option<PkiDevice> {
        let Self::Certificate { serial, not_after, fingerprint } = self else { return None };
        let recorded = &state.registry().pki_device(*serial)?.certificate;
        // If another user has the record, the export is not listed, so any device may stand for it.
        let may_be_meant = *serial == revoked || recorded.user != *user;
        if !may_be_meant || self.has_certificate(*serial, recorded.not_after) {
            return None;
        }
        let serial = stand_in::of(fingerprint)?;
        Some(PkiDevice { serial, user: user.clone(), not_after: *not_after })
    }
}

impl FileEvidence<'_> {
    /// Returns the way in by the present export of `user`, if it is recorded as lost under its stand-in.
    pub(super) fn unlisted_export_way(&self, user: &UserName) -> Option<WayIn> {
        let profile = self.profiles.get(user).filter(|_| self.facts.has_appliance)?;
        let HeldProfile::Certificate { serial, fingerprint, .. } = profile else { return None };
        self.state.registry().pki_device(stand_in::of(fingerprint)?)?.revocation?;

        let cause = format!(
            "the present export of {user} has the same serial number ({serial}) as another \
             certificate, so jeton takes it for lost, too"
        );
        let remedy = format!("revoke it at your VPN server, {}", self.facts.replace_export(user));
        Some(WayIn::new(WayInKind::Profile, cause, remedy))
    }
}

/// Returns the serial number of the certificate that the user's links deliver.
fn current_serial(holdings: &Holdings) -> Option<PkiSerial> {
    let HeldProfile::Certificate { serial, .. } = holdings.profile.as_ref()? else { return None };
    Some(*serial)
}
