//! Chooses among the CRLs of one CA. Pure.
//!
//! Only `crl_choice` in `jeton-redeem` has a rule of its own, for the CRLs that jeton's CA signs.
//!
//! A delta CRL lists only the changes since a full CRL. Older versions of OpenSSL use it like a full
//! CRL, and newer ones ignore it. So it proves no revocation, and supersedes no CRL.
//!
//! Source: OpenSSL 3.0, `get_crl_sk`, `get_crl_score` and `cert_crl` in `crypto/x509/x509_vfy.c`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use x509_cert::der::Decode as _;
use x509_cert::der::oid::db::rfc5280::{
    ID_CE_AUTHORITY_KEY_IDENTIFIER, ID_CE_DELTA_CRL_INDICATOR, ID_CE_ISSUING_DISTRIBUTION_POINT,
};
use x509_cert::ext::pkix::IssuingDistributionPoint;

use super::{Certificate, Crl, ObjectIdentifier, PkiSerial, name};
use crate::token::UnixSeconds;

/// The extensions of a CRL that OpenSSL accepts as critical.
const UNDERSTOOD: [ObjectIdentifier; 3] =
    [ID_CE_AUTHORITY_KEY_IDENTIFIER, ID_CE_DELTA_CRL_INDICATOR, ID_CE_ISSUING_DISTRIBUTION_POINT];

/// The CRLs of one CA at one moment, in the order of their file.
#[derive(Clone, Debug)]
pub struct CaCrls<'a> {
    in_file: Vec<&'a Crl>,
    /// The CRLs that have left the file, and that a running server may still have.
    replaced: Vec<&'a Crl>,
    now: UnixSeconds,
}

impl<'a> CaCrls<'a> {
    /// Takes `crls`, which must all be from one CA.
    pub fn new(crls: impl IntoIterator<Item = &'a Crl>, now: UnixSeconds) -> Self {
        Self { in_file: crls.into_iter().collect(), replaced: Vec::new(), now }
    }

    /// Takes those of `crls` that OpenSSL considers for a chain with the certificate `ca`.
    pub fn naming(ca: &Certificate, crls: &'a [Crl], now: UnixSeconds) -> Self {
        Self::new(crls.iter().filter(|crl| crl.names_issuer(ca)), now)
    }

    /// Takes those of `crls` that the key of `ca` has signed, under any of its certificates.
    pub fn signed_by(ca: &Certificate, crls: &'a [Crl], now: UnixSeconds) -> Self {
        Self::new(crls.iter().filter(|crl| crl.is_from_key_of(ca)), now)
    }

    /// Adds the CRLs of the same CA that a running server may have kept in memory.
    #[must_use]
    pub fn with_replaced(self, replaced: impl IntoIterator<Item = &'a Crl>) -> Self {
        Self { replaced: replaced.into_iter().collect(), ..self }
    }

    /// Returns the CRL that OpenVPN uses after it has loaded the file: the latest valid CRL, or else
    /// the latest. Of two with one date, it uses the first. A newer OpenSSL skips it if it is a delta CRL.
    pub fn in_effect(&self) -> Option<&'a Crl> {
        let usable = self.in_file.iter().copied().filter(|crl| !is_passed_over(crl));
        usable.rev().max_by_key(|crl| (self.score(crl), crl.this_update()))
    }

    /// Returns the certificates that a server refuses, whichever of these CRLs it uses.
    ///
    /// Only a later date makes OpenSSL prefer a CRL for certain, and only for the certificates in
    /// that CRL's scope. So a certificate counts if each CRL that may be used instead lists it, too.
    pub fn certainly_revoked(&self) -> BTreeSet<PkiSerial> {
        let Some(used) = self.in_effect() else { return BTreeSet::new() };
        let mut revoked: BTreeSet<_> = used.revoked().collect();
        for other in self.in_file.iter().chain(&self.replaced) {
            if !std::ptr::eq(*other, used) && self.may_displace(other, used) {
                let listed: BTreeSet<_> = other.revoked().collect();
                revoked.retain(|serial| listed.contains(serial));
            }
        }
        if used.is_delta() {
            &revoked & &self.without_deltas().certainly_revoked()
        } else {
            revoked
        }
    }

    /// Returns those of the [`certainly_revoked`](Self::certainly_revoked) certificates that stay
    /// refused as time passes. OpenSSL moves on to a future CRL, and falls back on an earlier CRL
    /// that outlasts the CRL in effect.
    pub fn lastingly_revoked(&self) -> BTreeSet<PkiSerial> {
        let Some(used) = self.in_effect() else { return BTreeSet::new() };
        let end = |crl: &Crl| crl.next_update().unwrap_or(UnixSeconds::new(u64::MAX));
        let mut revoked = self.certainly_revoked();
        for other in self.in_file.iter().filter(|crl| !is_passed_over(crl)) {
            if self.now < other.this_update() || end(used).max(self.now) < end(other) {
                revoked = &revoked & &other.revoked().collect();
            }
        }
        if used.is_delta() {
            &revoked & &self.without_deltas().lastingly_revoked()
        } else {
            revoked
        }
    }

    /// Returns the CRLs that a newer OpenSSL chooses from.
    fn without_deltas(&self) -> Self {
        let full = |crls: &[&'a Crl]| crls.iter().copied().filter(|crl| !crl.is_delta()).collect();
        Self { in_file: full(&self.in_file), replaced: full(&self.replaced), now: self.now }
    }

    /// Returns the CRLs that may decide about some client: the CRL in effect, those that may be used
    /// instead, and those that OpenSSL ignores although they are meant to replace it.
    pub fn contenders(&self) -> impl Iterator<Item = &'a Crl> + use<'a, '_> {
        let used = self.in_effect();
        self.in_file.iter().copied().filter(move |crl| {
            used.is_none_or(|used| {
                std::ptr::eq(*crl, used)
                    || self.may_displace(crl, used)
                    || (used.is_delta() && !crl.is_delta())
                    || (is_passed_over(crl) && crl.this_update() >= used.this_update())
            })
        })
    }

    /// Returns the CRLs in the file that no later CRL supersedes. A CRL from a wrong clock
    /// supersedes nothing before its date, so these are the latest full CRL, its ties, later delta CRLs
    /// and future CRLs.
    pub fn current(&self) -> impl Iterator<Item = &'a Crl> + use<'a, '_> {
        let dates = self.in_file.iter().filter(|crl| !crl.is_delta()).map(|crl| crl.this_update());
        let latest = dates.filter(|date| *date <= self.now).max();
        self.in_file.iter().copied().filter(move |crl| Some(crl.this_update()) >= latest)
    }

    /// Returns the certificates that any [current](Self::current) CRL revokes. A new CRL has to list
    /// them all, or it undoes a revocation.
    pub fn listed(&self) -> BTreeSet<PkiSerial> {
        self.current().flat_map(Crl::revoked).collect()
    }

    /// Returns the CRL that the CA has signed last, even if it has expired. A delta CRL or a CRL
    /// from the future counts only if there is no other. Between equal dates, the number and then the
    /// order decide.
    pub fn latest(&self) -> Option<&'a Crl> {
        self.current().max_by_key(|crl| {
            (!crl.is_delta(), crl.this_update() <= self.now, crl.this_update(), crl.number())
        })
    }

    /// Returns the CRLs that the [`latest`](Self::latest) CRL supersedes, the most recent first.
    pub fn superseded(&self) -> Vec<&'a Crl> {
        let latest = self.latest().map(Crl::this_update);
        let mut earlier = self.in_file.clone();
        earlier.retain(|crl| Some(crl.this_update()) < latest);
        earlier.sort_by_key(|crl| Reverse(crl.this_update()));
        earlier
    }

    /// Returns the [current](Self::current) CRLs that a `new` CRL would not supersede. A CRL from a
    /// wrong clock is not among them, so that the administrator can replace it.
    pub fn outranking(&self, new: &Crl) -> impl Iterator<Item = &'a Crl> + use<'a, '_> {
        let not_earlier = new.this_update()..=self.now;
        self.current().filter(move |crl| not_earlier.contains(&crl.this_update()))
    }

    /// Returns how well OpenSSL likes `crl`. It compares dates only between equal scores.
    fn score(&self, crl: &Crl) -> (bool, bool) {
        (crl.critical_extensions().all(|id| UNDERSTOOD.contains(&id)), self.is_valid(crl))
    }

    /// Returns `true` if `crl` is neither expired nor from the future.
    pub fn is_valid(&self, crl: &Crl) -> bool {
        crl.this_update() <= self.now && crl.next_update().is_none_or(|expiry| self.now < expiry)
    }

    /// Returns `true` if a server may admit a client by `other` although `used` is in effect. A
    /// server that uses an invalid CRL admits nobody.
    fn may_displace(&self, other: &Crl, used: &Crl) -> bool {
        let covers_scope = scope(used).is_none() || scope(used) == scope(other);
        let is_superseded = covers_scope && other.this_update() < used.this_update();
        self.is_valid(other) && !is_passed_over(other) && !is_superseded
    }
}

/// Returns the extension that limits `crl` to some certificates of its CA.
fn scope(crl: &Crl) -> Option<&[u8]> {
    crl.extension(ID_CE_ISSUING_DISTRIBUTION_POINT)
}

/// Returns `true` if OpenSSL ignores `crl`. OpenVPN then admits the certificates that it lists.
fn is_passed_over(crl: &Crl) -> bool {
    let Some(der) = scope(crl) else { return false };
    let Ok(point) = IssuingDistributionPoint::from_der(der) else { return true };
    let limits = [
        point.only_contains_user_certs,
        point.only_contains_ca_certs,
        point.only_contains_attribute_certs,
    ];
    let is_contradictory = limits.into_iter().filter(|is_set| *is_set).count() > 1;
    point.indirect_crl || point.only_some_reasons.is_some() || is_contradictory
}

impl Crl {
    /// Returns `true` if the CRL lists only the changes since a full CRL.
    pub fn is_delta(&self) -> bool {
        self.extension(ID_CE_DELTA_CRL_INDICATOR).is_some()
    }

    /// Returns the name and the value of each extension that may keep OpenSSL from applying the CRL to
    /// all certificates of its CA. A distribution point or a delta indicator does that even if it is not
    /// critical.
    pub fn limiting_extensions(&self) -> impl Iterator<Item = (String, Vec<u8>)> {
        let unknown = self.critical_extensions().filter(|id| !UNDERSTOOD.contains(id));
        let others = unknown.chain(self.is_delta().then_some(ID_CE_DELTA_CRL_INDICATOR));
        let point = scope(self).map(|der| ("issuingDistributionPoint".to_owned(), der.to_vec()));
        point.into_iter().chain(others.map(|id| (id.to_string(), Vec::new())))
    }

    /// Returns `true` if one CA has signed this CRL and `other`.
    ///
    /// Many CAs have the name `Easy-RSA CA`, so the key decides. It is that of the signer among the
    /// `known` certificates, or else the key that the CRL names.
    pub fn has_same_ca(&self, other: &Self, known: &[Certificate]) -> bool {
        if !name::is_equivalent(self.issuer(), other.issuer()) {
            return false;
        }
        match (self.signer_among(known), other.signer_among(known)) {
            (Some(own), Some(other)) => own.has_same_key(other),
            (None, None) => self.authority_key_id() == other.authority_key_id(),
            (Some(_), None) | (None, Some(_)) => false,
        }
    }

    /// Returns the first of `cas` that has the name of the CRL's issuer, and whose key has signed it.
    pub fn signer_among<'a>(
        &self,
        cas: impl IntoIterator<Item = &'a Certificate>,
    ) -> Option<&'a Certificate> {
        cas.into_iter()
            .find(|ca| name::is_equivalent(ca.subject(), self.issuer()) && self.is_from_key_of(ca))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rcgen::{
        CertificateParams, CertificateRevocationListParams, CrlDistributionPoint,
        CrlIssuingDistributionPoint, Issuer, KeyIdMethod, RevocationReason, RevokedCertParams,
        date_time_ymd,
    };
    use x509_cert::crl::CertificateList;
    use x509_cert::der::Encode as _;
    use x509_cert::der::asn1::OctetString;
    use x509_cert::ext::Extension;

    use super::*;
    use crate::x509::params::generate_key;

    const NOW: UnixSeconds = UnixSeconds::new(100);

    /// Returns a CRL that is valid between two seconds, and revokes `serials`.
    fn params(from: u64, until: u64, serials: &[u64]) -> CertificateRevocationListParams {
        let date = |seconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
        let entry = |serial: &u64| RevokedCertParams {
            serial_number: (*serial).into(),
            revocation_time: date(0),
            reason_code: None,
            invalidity_date: None,
        };
        CertificateRevocationListParams {
            this_update: date(from),
            next_update: date(until),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: serials.iter().map(entry).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        }
    }

    fn signed(all: &[CertificateRevocationListParams]) -> Vec<Crl> {
        let issuer = Issuer::new(CertificateParams::default(), generate_key().unwrap());
        all.iter().map(|it| Crl::from_der(it.signed_by(&issuer).unwrap().der()).unwrap()).collect()
    }

    #[test]
    fn a_revocation_lasts_unless_a_crl_without_it_takes_effect_later() {
        let cases: [(&str, _, &[u8]); 5] = [
            ("an earlier CRL expires first", params(10, 400, &[]), &[1, 2]),
            ("both expire together", params(10, 500, &[]), &[1, 2]),
            ("an earlier CRL outlasts it", params(10, 999, &[1]), &[1]),
            ("a future CRL", params(200, 999, &[2, 3]), &[2]),
            ("a later CRL has expired", params(30, 40, &[]), &[1, 2]),
        ];
        for (case, other, expected) in cases {
            let all = signed(&[params(20, 500, &[1, 2]), other]);
            assert_eq!(numbers(CaCrls::new(&all, NOW).lastingly_revoked()), expected, "{case}");
        }
    }

    /// Returns `crl` as a delta CRL, with a signature that no longer fits.
    fn as_delta(crl: &CertificateRevocationListParams) -> Crl {
        let issuer = Issuer::new(CertificateParams::default(), generate_key().unwrap());
        let mut list: CertificateList =
            CertificateList::from_der(crl.signed_by(&issuer).unwrap().der()).unwrap();
        list.tbs_cert_list.crl_extensions.get_or_insert_default().push(Extension {
            extn_id: ID_CE_DELTA_CRL_INDICATOR,
            critical: true,
            extn_value: OctetString::new([2, 1, 1]).unwrap(),
        });
        Crl::from_der(&list.to_der().unwrap()).unwrap()
    }

    #[test]
    fn a_delta_crl_proves_no_revocation_and_supersedes_no_full_crl() {
        let cases: [(&str, Vec<_>, [&[u8]; 3]); 4] = [
            ("no full CRL", vec![], [&[], &[], &[2, 3]]),
            ("an earlier full CRL", vec![params(10, 999, &[1, 2])], [&[2], &[2], &[1, 2, 3]]),
            ("a later full CRL", vec![params(30, 999, &[1, 2])], [&[1, 2], &[1, 2], &[1, 2]]),
            (
                "another full CRL outlasts it",
                vec![params(5, 999, &[]), params(10, 400, &[2])],
                [&[2], &[], &[2, 3]],
            ),
        ];
        for (case, full, expected) in cases {
            let mut all = signed(&full);
            all.push(as_delta(&params(20, 999, &[2, 3])));
            let crls = CaCrls::new(&all, NOW);
            let found = [crls.certainly_revoked(), crls.lastingly_revoked(), crls.listed()];
            assert_eq!(found.map(numbers), expected, "{case}");
            assert_eq!(crls.latest().unwrap().is_delta(), full.is_empty(), "{case}");
        }
    }

    fn numbers(serials: impl IntoIterator<Item = PkiSerial>) -> Vec<u8> {
        serials.into_iter().map(|serial| serial.as_bytes()[0]).collect()
    }

    #[test]
    fn tells_the_crl_in_effect_from_what_is_certain_and_from_what_must_be_kept() {
        let mut scoped = params(20, 999, &[1, 2]);
        let distribution_point = CrlDistributionPoint { uris: vec!["http://ca.example".into()] };
        scoped.issuing_distribution_point =
            Some(CrlIssuingDistributionPoint { distribution_point, scope: None });
        let mut with_removal = params(10, 999, &[1, 2]);
        with_removal.revoked_certs[1].reason_code = Some(RevocationReason::RemoveFromCrl);

        let cases: [(&str, Vec<_>, [&[u8]; 3]); 7] = [
            ("no CRL", vec![], [&[], &[], &[]]),
            ("a later CRL", vec![params(10, 999, &[1]), params(20, 999, &[2])], [&[2], &[2], &[2]]),
            (
                "a tie",
                vec![params(10, 999, &[1, 2]), params(10, 999, &[2, 3])],
                [&[1, 2], &[2], &[1, 2, 3]],
            ),
            (
                "a future CRL",
                vec![params(10, 999, &[1]), params(200, 999, &[2])],
                [&[1], &[1], &[1, 2]],
            ),
            (
                "the later has expired",
                vec![params(10, 999, &[1]), params(20, 30, &[2])],
                [&[1], &[1], &[2]],
            ),
            (
                "the later has a scope",
                vec![params(10, 999, &[1]), scoped],
                [&[1, 2], &[1], &[1, 2]],
            ),
            ("an entry is a removal", vec![with_removal], [&[1], &[1], &[1]]),
        ];
        for (case, all, expected) in cases {
            let all = signed(&all);
            let crls = CaCrls::new(&all, NOW);
            let in_effect = numbers(crls.in_effect().into_iter().flat_map(Crl::revoked));
            let found = [in_effect, numbers(crls.certainly_revoked()), numbers(crls.listed())];
            assert_eq!(found, expected, "{case}");
        }
    }
}
