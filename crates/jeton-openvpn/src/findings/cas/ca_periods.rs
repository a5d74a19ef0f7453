//! Finds the devices that no server admits because their CA is revoked.
//!
//! The ledger does not say which of jeton's CAs has signed a device. So each CA has a period in which
//! it may have signed, and a device counts only if all CAs of its time are revoked.

use std::ops::RangeInclusive;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;

use super::admission::ServerAdmission;
use super::trust_reading::OwnCas;

/// How many seconds jeton dates the certificate of a new CA back.
pub const CA_BACKDATED_S: u64 = 3_600;

/// When a CA of jeton may have signed devices, and whether one server refuses that CA.
#[derive(Clone, Debug, Eq, PartialEq)]
struct CaPeriod {
    time: RangeInclusive<UnixSeconds>,
    is_refused: bool,
}

/// The periods of jeton's CAs at each server. The default refuses no device.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RefusedCas(Vec<Vec<CaPeriod>>);

impl RefusedCas {
    pub(in crate::findings) fn find(
        admissions: &[ServerAdmission],
        cas: &OwnCas,
        now: UnixSeconds,
    ) -> Self {
        let OwnCas { present: Some(ca), chains, .. } = cas else { return Self::default() };
        let (own, since) = (cas.of_present(), cas.unused_until());

        let mut servers = Vec::new();
        for server in admissions {
            let time = since..=UnixSeconds::new(u64::MAX);
            let mut periods = vec![CaPeriod { time, is_refused: refuses(server, &own, now) }];
            for former in server.trust.former_cas() {
                let is_former = |one: &&Certificate| {
                    one.common_name().as_ref() == Some(&former.name) && !one.has_same_key(ca)
                };
                let known: Vec<_> = chains.iter().filter(is_former).collect();
                let is_revoked =
                    (former.is_revoked || !known.is_empty()) && refuses(server, &known, now);
                let is_gone = former.is_discarded
                    && needs_certificate(server)
                    && !server.restart.may_lack("ca");
                periods.push(CaPeriod {
                    time: start(&known)..=former.used_until,
                    is_refused: is_gone || is_revoked,
                });
            }
            servers.push(periods);
        }
        if servers.iter().flatten().any(|period| period.is_refused) {
            Self(servers)
        } else {
            Self::default()
        }
    }

    /// Returns the value for one server whose only CA is revoked, and signed `until` that time.
    #[cfg(feature = "test-support")]
    pub fn until(until: UnixSeconds) -> Self {
        Self(vec![vec![CaPeriod { time: UnixSeconds::default()..=until, is_refused: true }]])
    }

    /// Returns `true` if every server refuses the CA of a device that was `created_at` that time.
    pub fn include(&self, created_at: UnixSeconds) -> bool {
        let refuses = |periods: &Vec<CaPeriod>| {
            let mut possible = periods.iter().filter(|it| it.time.contains(&created_at)).peekable();
            possible.peek().is_some() && possible.all(|period| period.is_refused)
        };
        !self.0.is_empty() && self.0.iter().all(refuses)
    }
}

impl OwnCas {
    /// Returns the certificates of the present CA, including those from before its renewals.
    fn of_present(&self) -> Vec<&Certificate> {
        let Some(ca) = &self.present else { return Vec::new() };
        self.chains.iter().filter(|one| one.has_same_key(ca)).chain([ca]).collect()
    }

    /// Returns a time before which the present CA has signed no device.
    pub(in crate::findings) fn unused_until(&self) -> UnixSeconds {
        let start = start(&self.of_present());
        // Another tool may not have dated the certificate back, but its file is older than its use.
        self.installed_at.clamp(start, start.plus(CA_BACKDATED_S))
    }
}

fn start(certificates: &[&Certificate]) -> UnixSeconds {
    certificates.iter().map(|one| one.not_before()).min().unwrap_or_default()
}

const fn needs_certificate(server: &ServerAdmission) -> bool {
    server.has_ca && server.password_line.is_none()
}

/// Returns `true` if `server` needs a certificate, and refuses all `certificates` of one CA. After a
/// renewal, a device may still send an earlier one.
fn refuses(server: &ServerAdmission, certificates: &[&Certificate], now: UnixSeconds) -> bool {
    let is_refused = |one: &&Certificate| server.trust.refuses_certificate(one);
    let mut unexpired = certificates.iter().filter(|one| now < one.not_after());
    needs_certificate(server)
        && !server.restart.may_lack("crl-verify")
        && (certificates.is_empty() || certificates.iter().any(is_refused))
        && unexpired.all(is_refused)
}
