//! Whether a server with certain CAs and CRLs admits a client. Pure.
//!
//! OpenVPN lets OpenSSL verify each certificate of the chain against a CRL, and forgives only that a
//! CA has no CRL.

use std::collections::BTreeSet;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CLIENT_AUTH, CaCrls, Certificate, Crl, PkiSerial, name};

/// What the files of a server say about its clients' certificates.
#[derive(Clone, Debug, Default)]
pub struct TrustFiles {
    /// The certificates in `ca` and `capath`.
    pub cas: Vec<Certificate>,
    pub(in crate::findings) crls: Vec<Crl>,
    /// The certificates that have a file in the directory of `crl-verify DIR dir`.
    pub(in crate::findings) serial_files: BTreeSet<PkiSerial>,
    /// The fingerprints in `verify-hash`, one of which the CA above a client must have.
    pub(in crate::findings) issuer_fingerprints: Option<Vec<String>>,
}

/// What a server does with a client, from the best to the worst.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(in crate::findings) enum ClientFate {
    Admitted,
    /// That depends on an extension of a CRL, or on which of two CRLs OpenSSL takes.
    Unclear,
    /// Refused only until a CA or a CRL is renewed.
    Lapsed,
    Revoked,
    Refused(ChainFault),
}

/// Why a server refuses all clients below a CA.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ChainFault {
    /// No certificate of the server fits the issuer that a certificate names.
    NoIssuer,
    NotYetValid,
    /// The CA may not sign such certificates.
    Constrained,
    /// The CA may not sign CRLs, or has not signed the CRL that names it.
    BadCrl,
    OtherFingerprint,
}

/// What a server does with the clients that share one chain of CAs.
#[derive(Debug)]
pub(in crate::findings) struct ChainJudgment {
    /// The fate of a client that no CRL lists.
    fate: ClientFate,
    revoked: BTreeSet<PkiSerial>,
    /// The certificates that any CRL lists which the server may use.
    perhaps_revoked: BTreeSet<PkiSerial>,
    /// The extensions of those CRLs whose effect jeton does not know.
    pub(in crate::findings) extensions: BTreeSet<(String, Vec<u8>)>,
}

impl ChainJudgment {
    const fn new(fate: ClientFate) -> Self {
        Self {
            fate,
            revoked: BTreeSet::new(),
            perhaps_revoked: BTreeSet::new(),
            extensions: BTreeSet::new(),
        }
    }

    /// Returns the fate of the certificate `serial`, or of any that no CRL lists.
    pub(in crate::findings) fn fate_of(&self, serial: Option<PkiSerial>) -> ClientFate {
        let own = match serial {
            Some(serial) if self.revoked.contains(&serial) => ClientFate::Revoked,
            Some(serial) if self.perhaps_revoked.contains(&serial) => ClientFate::Unclear,
            Some(_) | None => ClientFate::Admitted,
        };
        own.max(self.fate)
    }
}

impl TrustFiles {
    /// Returns the files of a peer that trusts `cas`, and has no CRL.
    pub fn of_cas(cas: &[Certificate]) -> Self {
        Self { cas: cas.to_vec(), ..Self::default() }
    }

    /// Returns the files with `crls` instead of their own.
    #[must_use]
    pub fn with_crls(&self, crls: Vec<Crl>) -> Self {
        Self {
            cas: self.cas.clone(),
            crls,
            serial_files: self.serial_files.clone(),
            issuer_fingerprints: self.issuer_fingerprints.clone(),
        }
    }

    /// Returns the files without the CAs that have the name of `ca`.
    #[must_use]
    pub fn without_namesakes(&self, ca: &Certificate) -> Self {
        let mut files = self.clone();
        files.cas.retain(|other| !name::is_equivalent(other.subject(), ca.subject()));
        files
    }

    /// Returns the certificates of `ca` that the files revoke, whether or not OpenSSL uses that CRL.
    pub(in crate::findings) fn listed(
        &self,
        ca: &Certificate,
        now: UnixSeconds,
    ) -> BTreeSet<PkiSerial> {
        &CaCrls::signed_by(ca, &self.crls, now).listed() | &self.serial_files
    }

    /// Judges the clients that send the CAs in `sent`. `sample` is one of their certificates, or
    /// else their CA, which they are then taken to name only by its key.
    pub(in crate::findings) fn judge(
        &self,
        sample: &Certificate,
        sent: &[Certificate],
        now: UnixSeconds,
    ) -> ChainJudgment {
        let refused = |fault| ChainJudgment::new(ClientFate::Refused(fault));
        let own_copy = self.cas.iter().find(|ca| {
            ca.has_same_key(sample) && name::is_equivalent(ca.subject(), sample.subject())
        });
        let Ok(chain) = own_copy.unwrap_or(sample).chain(sent, &self.cas, now) else {
            return refused(ChainFault::NoIssuer);
        };
        let cas = chain.get(usize::from(!sample.is_ca())..).unwrap_or_default();
        let Some(issuer) = cas.first() else { return refused(ChainFault::NoIssuer) };
        if self.issuer_fingerprints.as_ref().is_some_and(|listed| !issuer.is_among(listed)) {
            return refused(ChainFault::OtherFingerprint);
        }

        let mut judgment = self.judge_crls(issuer, now);
        for (below, ca) in cas.iter().enumerate() {
            // The root is checked against its own CRL.
            let above = self.judge_crls(cas.get(below + 1).unwrap_or(ca), now);
            let by_crl = above.fate_of(PkiSerial::from_bytes(ca.serial()));
            judgment.fate = judgment.fate.max(by_crl).max(judge_ca(ca, below, now));
            judgment.extensions.extend(above.extensions);
        }
        judgment
    }

    /// Judges the certificates that `ca` has signed by its CRLs alone.
    fn judge_crls(&self, ca: &Certificate, now: UnixSeconds) -> ChainJudgment {
        let crls = CaCrls::naming(ca, &self.crls, now);
        let mut judgment = ChainJudgment::new(ClientFate::Admitted);
        judgment.revoked = &crls.certainly_revoked() | &self.serial_files;

        let may_sign = ca.key_usage().is_none_or(|usage| usage.crl_sign());
        let (mut count, mut bad) = (0, 0);
        for crl in crls.contenders() {
            judgment.perhaps_revoked.extend(crl.revoked());
            judgment.extensions.extend(crl.limiting_extensions());
            count += 1;
            bad += usize::from(!may_sign || !crl.may_be_signed_by(ca));
        }
        let used = crls.in_effect();
        judgment.fate = if used.is_some() && bad == count && judgment.extensions.is_empty() {
            ClientFate::Refused(ChainFault::BadCrl)
        } else if used.is_some_and(|crl| !crls.is_valid(crl) && !crl.is_delta()) {
            ClientFate::Lapsed
        } else if bad > 0 || !judgment.extensions.is_empty() {
            ClientFate::Unclear
        } else {
            ClientFate::Admitted
        };
        judgment
    }
}

/// Judges the clients of a chain by the certificate `ca`, which has `below` other CAs under it.
fn judge_ca(ca: &Certificate, below: usize, now: UnixSeconds) -> ClientFate {
    let may_sign = ca.is_ca()
        && ca.key_usage().is_none_or(|usage| usage.key_cert_sign())
        && ca.has_purpose(CLIENT_AUTH) != Some(false)
        && ca.path_length().is_none_or(|most| below <= most);
    if !may_sign {
        ClientFate::Refused(ChainFault::Constrained)
    } else if now < ca.not_before() {
        ClientFate::Refused(ChainFault::NotYetValid)
    } else if ca.not_after() <= now {
        ClientFate::Lapsed
    } else {
        ClientFate::Admitted
    }
}
