//! Certificates and CRLs for the cases.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::params::{certificate_params, generate_key};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyIdMethod, KeyPair, RevokedCertParams, date_time_ymd,
};

/// The time of every examination. It is in 2096, after the time of any file that a case writes.
pub(crate) const NOW: UnixSeconds = UnixSeconds::new(4_000_000_000);

/// Returns the moment `days` after [`NOW`].
pub(crate) const fn day(days: i64) -> UnixSeconds {
    UnixSeconds::new(NOW.get().saturating_add_signed(days * 24 * 60 * 60))
}

/// A period of validity that raises no finding.
pub(crate) const VALID: Range<UnixSeconds> = day(-100)..day(800);

pub(crate) fn ca_params(name: &str, valid: Range<UnixSeconds>) -> CertificateParams {
    certificate_params(name, IsCa::Ca(BasicConstraints::Unconstrained), valid)
}

pub(crate) fn client_params(name: &str, valid: Range<UnixSeconds>) -> CertificateParams {
    let mut params = certificate_params(name, IsCa::ExplicitNoCa, valid);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params
}

pub(crate) fn server_params(name: &str, valid: Range<UnixSeconds>) -> CertificateParams {
    let mut params = certificate_params(name, IsCa::ExplicitNoCa, valid);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params
}

/// A certificate with its private key, which is on P-256 unless a case brings its own.
#[derive(Clone)]
pub(crate) struct TestCert {
    pub(crate) pem: String,
    pub(crate) serial: u64,
    pub(crate) params: CertificateParams,
    pub(crate) key: Arc<KeyPair>,
}

impl TestCert {
    /// Creates a certificate that `issuer` signs, or else its own key.
    pub(crate) fn new(
        mut params: CertificateParams,
        key: Arc<KeyPair>,
        issuer: Option<&Self>,
    ) -> Self {
        // With the highest bit set, DER puts a zero byte in front that the index does not have.
        static NEXT_SERIAL: AtomicU64 = AtomicU64::new(0x8000_0000);
        let serial = NEXT_SERIAL.fetch_add(1, Ordering::Relaxed);
        params.serial_number = Some(serial.into());
        params.use_authority_key_identifier_extension = issuer.is_some();

        let certificate = match issuer {
            Some(issuer) => params.signed_by(&*key, &issuer.as_issuer()),
            None => params.self_signed(&*key),
        };
        Self { pem: certificate.unwrap().pem(), serial, params, key }
    }

    pub(crate) fn root(name: &str) -> Self {
        Self::new(ca_params(name, VALID), generate_key().unwrap().into(), None)
    }

    pub(crate) fn sign(&self, params: CertificateParams) -> Self {
        Self::new(params, generate_key().unwrap().into(), Some(self))
    }

    pub(crate) fn client(&self, name: &str) -> Self {
        self.sign(client_params(name, VALID))
    }

    pub(crate) fn server(&self, name: &str) -> Self {
        self.sign(server_params(name, VALID))
    }

    /// Signs a CA that is limited to clients, as jeton's CA is.
    pub(crate) fn sub_ca(&self, name: &str) -> Self {
        let mut params = ca_params(name, VALID);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.sign(params)
    }

    /// Returns a CRL in PEM.
    pub(crate) fn crl(&self, revoked: &[&Self]) -> String {
        self.crl_during(VALID, revoked)
    }

    pub(crate) fn crl_during(&self, valid: Range<UnixSeconds>, revoked: &[&Self]) -> String {
        let date = |at: UnixSeconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(at.get());
        let entries = revoked.iter().map(|certificate| RevokedCertParams {
            serial_number: certificate.serial.into(),
            revocation_time: date(valid.start),
            reason_code: None,
            invalidity_date: None,
        });
        let params = CertificateRevocationListParams {
            this_update: date(valid.start),
            next_update: date(valid.end),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: entries.collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        params.signed_by(&self.as_issuer()).unwrap().pem().unwrap()
    }

    fn as_issuer(&self) -> Issuer<'_, &KeyPair> {
        Issuer::from_params(&self.params, &*self.key)
    }
}
