//! Checks and presents a renewed certificate that another node offers.
//!
//! That node may be stolen. So its certificate must be one that clients accept wherever they accept
//! the present one.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use thiserror::Error;

use super::error::{CertificateFault, TlsError};
use super::store::CertificateStore;
use super::{ReloadingCertificate, examine_pair};

/// Why a node keeps its present certificate.
#[derive(Debug, Error)]
pub enum RenewalRefusal {
    #[error("it is damaged, or does not match its key")]
    Damaged,
    #[error("it {0}")]
    Unusable(CertificateFault),
    #[error("it does not expire later than the present certificate")]
    NotLater,
    #[error("it chains neither to a trusted root nor to the issuer of the present certificate")]
    Untrusted,
    #[error("cannot store it")]
    Unstored(#[from] io::Error),
    #[error(transparent)]
    Unloaded(#[from] TlsError),
}

impl ReloadingCertificate {
    /// Returns a certificate that also takes renewals from other nodes, and keeps them in `store`.
    pub fn with_store(mut self, store: CertificateStore) -> Self {
        self.store = Some(store);
        if let Some(received) = self.received_pair() {
            self.current.store(Arc::new(received));
        }
        self
    }

    /// Returns the certificate that clients get now.
    pub fn presented(&self) -> Option<Certificate> {
        Certificate::from_der(self.current.load().certified.cert.first()?).ok()
    }

    /// Returns `true` if users see this certificate, and not that of a proxy.
    pub const fn is_public(&self) -> bool {
        self.host.is_some()
    }

    /// Returns the file of the received certificate and key, if they replace the configured files.
    pub fn received_file(&self) -> Option<PathBuf> {
        self.store.as_ref()?.file_replacing(&self.chain_path).map(Into::into)
    }

    /// Presents `pem`, a key and its chain, from now on and after a restart. `roots` has the
    /// certificates of the trusted CAs.
    pub fn take_renewal(
        &self,
        pem: &str,
        roots: &[CertificateDer<'_>],
    ) -> Result<(), RenewalRefusal> {
        let store = self.store.as_ref().ok_or_else(|| io::Error::other("there is no store"))?;
        let present = self.current.load().certified.cert.clone();
        check(pem, &present, roots, &store.host, self.clock.now())?;
        store.write(&self.chain_path, pem)?;
        Ok(self.reload()?)
    }
}

/// Rejects `pem` unless it may replace the chain `present` for clients of `host`.
fn check(
    pem: &str,
    present: &[CertificateDer<'_>],
    roots: &[CertificateDer<'_>],
    host: &str,
    now: UnixSeconds,
) -> Result<(), RenewalRefusal> {
    let (leaf, fault) = examine_pair(pem, Some(host), now).ok_or(RenewalRefusal::Damaged)?;
    if let Some(fault) = fault.filter(|fault| fault.is_refused()) {
        return Err(RenewalRefusal::Unusable(fault));
    }
    let parse = |der: &CertificateDer<'_>| Certificate::from_der(der).ok();
    let leaves = present.first().and_then(parse).zip(parse(&leaf));
    let (old, new) = leaves.ok_or(RenewalRefusal::Damaged)?;
    if new.not_after() <= old.not_after() {
        return Err(RenewalRefusal::NotLater);
    }

    // Anyone can append a certificate to a chain, so only a signature shows the issuer. Every node
    // has the key of a self-signed certificate, which therefore vouches for nothing.
    let above: Vec<_> = CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().skip(1).collect();
    let mut anchors = RootCertStore::empty();
    anchors.add_parsable_certificates(roots.iter().cloned());
    let candidates = present.iter().filter_map(parse).chain(above.iter().filter_map(parse));
    for issuer in candidates.filter(|ca| !old.is_self_issued() && old.is_issued_by(ca)) {
        anchors.add_parsable_certificates([CertificateDer::from(issuer.der())]);
    }

    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(anchors), provider).build();
    let time = UnixTime::since_unix_epoch(Duration::from_secs(now.get()));
    let is_trusted =
        verifier.ok().zip(ServerName::try_from(host).ok()).is_some_and(|(verifier, name)| {
            verifier.verify_server_cert(&leaf, &above, &name, &[], time).is_ok()
        });
    if is_trusted { Ok(()) } else { Err(RenewalRefusal::Untrusted) }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use jeton_core::os::clock::ManualClock;
    use jeton_core::os::durable;
    use jeton_core::x509::params::{certificate_params, generate_key};
    use jeton_redeem::ca::self_signed;
    use rcgen::{BasicConstraints, IsCa, Issuer, KeyPair, SanType};

    use super::*;

    const HOST: &str = "links.example.com";
    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

    struct TestCa {
        issuer: Issuer<'static, KeyPair>,
        pem: String,
    }

    impl TestCa {
        fn new(name: &str, parent: Option<&Self>) -> Self {
            let is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            let params = certificate_params(name, is_ca, NOW.minus(999)..NOW.plus(999_999));
            let key = generate_key().unwrap();
            let certificate = match parent {
                Some(parent) => params.signed_by(&key, &parent.issuer),
                None => params.self_signed(&key),
            };
            Self { pem: certificate.unwrap().pem(), issuer: Issuer::new(params, key) }
        }

        /// Returns a key, a certificate that is valid for `seconds`, and those of `chain`.
        fn issue(&self, host: &str, seconds: u64, chain: &[&Self]) -> String {
            let mut params = certificate_params(host, IsCa::NoCa, NOW.minus(9)..NOW.plus(seconds));
            params.subject_alt_names = vec![SanType::DnsName(host.try_into().unwrap())];
            let key = generate_key().unwrap();
            let leaf = params.signed_by(&key, &self.issuer).unwrap().pem();
            let above: String = chain.iter().map(|ca| ca.pem.as_str()).collect();
            [key.serialize_pem(), leaf, above].concat()
        }
    }

    fn start(dir: &Path, host: &str) -> ReloadingCertificate {
        let (file, clock) = (dir.join("own.pem"), Arc::new(ManualClock::at(NOW)));
        let own = ReloadingCertificate::load(&file, &file, Some(host.to_owned()), clock).unwrap();
        own.with_store(CertificateStore::new(dir, host))
    }

    fn configure(dir: &Path, pem: &str) {
        durable::replace(&dir.join("own.pem"), 0o600, pem.as_bytes()).unwrap();
    }

    #[test]
    fn takes_only_a_later_certificate_from_a_trusted_root_or_the_present_issuer() {
        let root = TestCa::new("root", None);
        let [ca, sibling] = ["ca", "sibling"].map(|name| TestCa::new(name, Some(&root)));
        let (namesake, other) = (TestCa::new("ca", None), TestCa::new("other", None));
        let (full, bare) = (ca.issue(HOST, 100, &[&ca]), ca.issue(HOST, 100, &[]));
        let padded = ca.issue(HOST, 100, &[&ca, &other]);
        let renewed = ca.issue(HOST, 200, &[&ca]);
        let (certificate, key) = self_signed::create(HOST, NOW).unwrap();
        let without_key = &renewed[renewed.find("-----BEGIN CERT").unwrap()..];

        for (present, offered, roots, expected) in [
            (&full, renewed.clone(), "", "Ok"),
            (&full, ca.issue(HOST, 200, &[]), "", "Ok"),
            (&bare, renewed.clone(), "", "Ok"),
            (&bare, ca.issue(HOST, 200, &[]), "", "Untrusted"),
            (&full, sibling.issue(HOST, 200, &[&sibling]), root.pem.as_str(), "Ok"),
            (&full, sibling.issue(HOST, 200, &[&sibling, &root]), "", "Untrusted"),
            (&full, namesake.issue(HOST, 200, &[&namesake]), root.pem.as_str(), "Untrusted"),
            (&padded, other.issue(HOST, 200, &[&other]), "", "Untrusted"),
            (&full, [key.as_str(), &certificate].concat(), "", "Untrusted"),
            (&full, ca.issue(HOST, 100, &[&ca]), "", "NotLater"),
            (&full, ca.issue("other.example.com", 200, &[&ca]), "", "OtherHost"),
            (&full, [key.as_str(), without_key].concat(), "", "Damaged"),
        ] {
            let dir = tempfile::tempdir().unwrap();
            configure(dir.path(), present);
            let node = start(dir.path(), HOST);
            let roots: Vec<_> =
                CertificateDer::pem_slice_iter(roots.as_bytes()).flatten().collect();
            let result = node.take_renewal(&offered, &roots);
            assert!(format!("{result:?}").contains(expected), "{result:?}, not {expected}");
            assert_eq!(node.not_after(), NOW.plus(if result.is_ok() { 200 } else { 100 }));
            assert_eq!(node.received_file().is_some(), result.is_ok());
        }
    }

    #[test]
    fn presents_a_renewal_until_the_administrator_changes_the_certificate_or_the_host() {
        let (temp, ca) = (tempfile::tempdir().unwrap(), TestCa::new("ca", None));
        let dir = temp.path();
        configure(dir, &ca.issue(HOST, 100, &[&ca]));
        for seconds in [200, 300] {
            start(dir, HOST).take_renewal(&ca.issue(HOST, seconds, &[&ca]), &[]).unwrap();
            assert_eq!(start(dir, HOST).not_after(), NOW.plus(seconds));
        }
        assert_eq!(start(dir, "other.example.com").not_after(), NOW.plus(100));

        let node = start(dir, HOST);
        configure(dir, &ca.issue(HOST, 50, &[&ca]));
        node.reload().unwrap();
        assert_eq!((node.not_after(), node.received_file()), (NOW.plus(50), None));
    }

    #[test]
    fn the_stored_file_has_a_fixed_header_and_never_keeps_a_node_from_starting() {
        let (temp, ca) = (tempfile::tempdir().unwrap(), TestCa::new("ca", None));
        let (dir, renewed) = (temp.path(), ca.issue(HOST, 200, &[&ca]));
        configure(dir, &ca.issue(HOST, 100, &[&ca]));
        let fingerprint = start(dir, HOST).presented().unwrap().fingerprint();
        let header = format!("jeton https certificate 1\n{fingerprint} {HOST}\n");
        let file = dir.join("https/certificate.pem");
        start(dir, HOST).take_renewal(&renewed, &[]).unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), format!("{header}{renewed}"));

        for (stored, is_replaced) in
            [(header.as_str(), true), ("jeton https certificate 2\n", false)]
        {
            fs::write(&file, stored).unwrap();
            let node = start(dir, HOST);
            assert_eq!(node.not_after(), NOW.plus(100));
            assert_eq!(node.take_renewal(&renewed, &[]).is_ok(), is_replaced);
        }
    }
}
