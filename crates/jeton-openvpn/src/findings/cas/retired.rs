//! The CAs under a root that a server no longer trusts. Pure.
//!
//! No CRL at the server will ever list their certificates, and none has to.

use std::path::Path;
use std::sync::Arc;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, CertificateKey, PkiSerial};

use super::roots::accepted_cas;
use crate::pki::UntrustedPki;

/// The retired CAs of one server, or of several. The default has none.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RetiredCas(Vec<Arc<RetiredCa>>);

#[derive(Debug, Eq, PartialEq)]
struct RetiredCa {
    certificate: Certificate,
    pki: Option<UntrustedPki>,
}

impl RetiredCas {
    /// Finds them among jeton's `own` chains and the `pkis` around a server that has the CAs `in_files`.
    ///
    /// A CA counts only if its root is known, because a client may send an intermediate CA of which
    /// this machine has no copy.
    pub(in crate::findings) fn find(
        in_files: &[Certificate],
        own: &[Certificate],
        pkis: &[UntrustedPki],
    ) -> Self {
        // The file may be half written.
        if !in_files.iter().any(Certificate::is_self_issued) {
            return Self::default();
        }
        let mut candidates: Vec<_> = own.iter().map(|ca| (ca.clone(), None)).collect();
        let mut known = own.to_vec();
        for pki in pkis {
            let chain = Certificate::all_in(&pki.chain).unwrap_or_default();
            candidates.extend(chain.first().map(|ca| (ca.clone(), Some(pki))));
            known.extend(chain);
        }

        let (accepted, with_root) = (accepted_cas(in_files, &known), accepted_cas(&known, &[]));
        let mut retired = Vec::new();
        for (certificate, pki) in candidates {
            let is_accepted = accepted.iter().any(|ca| ca.has_same_key(&certificate));
            if !is_accepted && with_root.contains(&&certificate) {
                retired.push(Arc::new(RetiredCa { certificate, pki: pki.cloned() }));
            }
        }
        Self(retired)
    }

    /// Returns the CAs that are retired at `each` server, with the indexes that any server has nearby.
    pub(super) fn common(each: &[&Self]) -> Self {
        let all = each.iter().flat_map(|retired| &retired.0);
        Self(all.filter(|ca| each.iter().all(|it| it.contain(&ca.certificate))).cloned().collect())
    }

    pub(super) fn contain(&self, ca: &Certificate) -> bool {
        self.0.iter().any(|retired| retired.certificate.has_same_key(ca))
    }

    /// Returns the ID that the certificate `serial` would have under each of these CAs.
    pub fn keys(&self, serial: PkiSerial) -> impl Iterator<Item = CertificateKey> {
        self.0.iter().map(move |ca| CertificateKey::issued_by(&ca.certificate, serial))
    }

    /// Returns `true` if the index of one of these CAs has a certificate with this number and expiry.
    pub fn have_row(&self, serial: PkiSerial, not_after: UnixSeconds) -> bool {
        self.pkis().any(|pki| pki.rows.contains(&(serial, not_after)))
    }

    /// Returns `true` if the PKI in `dir` belongs to one of these CAs.
    pub(super) fn have_pki(&self, dir: &Path) -> bool {
        self.pkis().any(|pki| pki.dir == dir)
    }

    fn pkis(&self) -> impl Iterator<Item = &UntrustedPki> {
        self.0.iter().filter_map(|ca| ca.pki.as_ref())
    }
}
