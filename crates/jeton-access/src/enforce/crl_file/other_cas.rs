//! Keeps the latest CRL of each other CA in the file, while the server may trust that CA. Pure.
//!
//! OpenVPN refuses every client while its file has no CRL at all. But once the file has jeton's CRL,
//! it admits all certificates of a CA whose CRL is missing (`verify_callback`). So jeton must not
//! write its own CRL without the others.

use std::collections::BTreeSet;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, Crl};
use jeton_redeem::ca::CertificateChain;

use super::pem_block::CrlBlock;

/// The most earlier CRLs of one CA in jeton's copy. Some CAs drop expired certificates from each CRL.
const EARLIER_MAX: usize = 4;

/// The certificates by which the signer of a CRL is recognized.
pub(super) struct KnownCas<'a> {
    /// The CAs that the servers trust now; `None` if that is unknown.
    trusted: Option<&'a [Certificate]>,
    /// The CAs that a server trusted when their CRLs were copied.
    remembered: Vec<Certificate>,
    /// All of these, jeton's CA, and the CAs above it.
    all: Vec<Certificate>,
}

/// What to do with the CRLs of other CAs. All fields are in PEM.
#[derive(Default)]
pub(super) struct OtherCrls<'a> {
    /// For jeton's copy: the latest CRL of each CA, and the earlier ones that revoke more.
    pub(super) keep: Vec<&'a [u8]>,
    /// The latest CRLs that the file lacks.
    pub(super) restore: Vec<&'a [u8]>,
    /// The CA certificates for jeton's copy. They show later that a server has dropped a CA.
    pub(super) trusted_signers: String,
}

/// Finds the latest CRL of each other CA. A CRL replaces an earlier CRL whatever it lists. Between
/// equals, a `late` write beats the file, and the file beats the copy.
pub(super) fn choose<'a>(
    in_copy: &[CrlBlock<'a>],
    in_file: &[CrlBlock<'a>],
    late: &[CrlBlock<'a>],
    cas: &KnownCas<'_>,
    now: UnixSeconds,
) -> OtherCrls<'a> {
    let blocks: Vec<_> =
        in_copy.iter().chain(in_file).chain(late).filter(|block| block.own.is_none()).collect();
    let mut by_ca: Vec<Vec<&Crl>> = Vec::new();
    for CrlBlock { crl, .. } in &blocks {
        let is_of_ca = |other: &&Crl| other.has_same_ca(crl, &cas.all);
        match by_ca.iter_mut().find(|crls| crls.first().is_some_and(is_of_ca)) {
            Some(crls) => crls.push(crl),
            None => by_ca.push(vec![crl]),
        }
    }

    let mut chosen = OtherCrls::default();
    let block_of = |crl: &Crl| blocks.iter().rfind(|block| block.crl == *crl);
    for crls in by_ca {
        let crls = CaCrls::new(crls, now);
        let Some(block) = crls.latest().and_then(block_of) else { continue };
        if in_file.iter().all(|present| present.crl != block.crl) {
            if !cas.may_need(&block.crl, now) {
                continue;
            }
            chosen.restore.push(block.pem);
        }
        chosen.keep.push(block.pem);
        let earlier =
            with_lost_revocations(crls.superseded(), &block.crl).into_iter().filter_map(block_of);
        chosen.keep.extend(earlier.map(|earlier| earlier.pem));
        if let Some(signer) = block.crl.signer_among(cas.ever_trusted()) {
            chosen.trusted_signers.push_str(&signer.to_pem());
        }
    }
    chosen
}

/// Returns the last few superseded `crls` that revoke a certificate which no later CRL up to `latest`
/// lists. They stay in jeton's copy, so that `jeton status` can report the loss.
fn with_lost_revocations<'a>(mut crls: Vec<&'a Crl>, latest: &Crl) -> Vec<&'a Crl> {
    let mut listed: BTreeSet<_> = latest.revoked().collect();
    crls.retain(|crl| {
        let before = listed.len();
        listed.extend(crl.revoked());
        listed.len() > before
    });
    crls.truncate(EARLIER_MAX);
    crls
}

impl<'a> KnownCas<'a> {
    /// Collects the CAs of the servers, of jeton's `kept` copy, and of jeton's `own` chain.
    pub(super) fn new(
        trusted: Option<&'a [Certificate]>,
        kept: &[u8],
        own: &CertificateChain,
    ) -> Self {
        let own_chain = own.to_pem().unwrap_or_default();
        let remembered: Vec<_> = Certificate::parse_pem(kept).flatten().collect();
        let mut all = [remembered.as_slice(), trusted.unwrap_or_default()].concat();
        all.extend(Certificate::parse_pem(own_chain.as_bytes()).flatten());
        Self { trusted, remembered, all }
    }

    fn ever_trusted(&self) -> impl Iterator<Item = &Certificate> {
        self.remembered.iter().chain(self.trusted.unwrap_or_default())
    }

    /// Returns `true` unless it is certain that the servers can do without `crl`.
    fn may_need(&self, crl: &Crl, now: UnixSeconds) -> bool {
        let signer = crl.signer_among(&self.all);
        let has_expired = crl.next_update().is_some_and(|expiry| expiry <= now);
        if signer.is_none() && has_expired {
            return false;
        }
        let Some(trusted) = self.trusted else { return true };
        if crl.signer_among(trusted).is_some() {
            return true;
        }

        // A server trusts no root but those that it lists. It does trust an intermediate CA that
        // only the clients send.
        let is_root = match signer {
            Some(signer) => signer.is_self_issued(),
            None => {
                let mut roots = trusted.iter().filter(|ca| ca.is_self_issued());
                crl.names_root_issuer() || roots.any(|root| root.subject() == crl.issuer())
            }
        };
        !is_root
    }
}
