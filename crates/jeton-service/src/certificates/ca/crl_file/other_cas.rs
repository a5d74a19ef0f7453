//! Keeps the latest CRL of each other CA in the file, while the server may trust that CA. Pure.
//!
//! OpenVPN refuses every client while its file has no CRL at all. But once the file has jeton's CRL,
//! it admits all certificates of a CA whose CRL is missing (`verify_callback`). So jeton must not
//! write its own CRL without the others.

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, name};

use super::pem_block::CrlBlock;
use crate::certificates::ca::CertificateChain;

/// The certificates by which the signer of a CRL is recognized.
pub(super) struct KnownCas<'a> {
    /// The CAs that the servers trust now; `None` if that is unknown.
    trusted: Option<&'a [Certificate]>,
    /// The CAs that a server trusted when their CRLs were copied.
    remembered: Vec<Certificate>,
    /// jeton's CA, and the CAs above it.
    own_chain: Vec<Certificate>,
}

/// What to do with the CRLs of other CAs. All fields are in PEM.
#[derive(Default)]
pub(super) struct OtherCrls<'a> {
    /// The latest CRL of each CA, for jeton's copy.
    pub(super) keep: Vec<&'a [u8]>,
    /// The CRLs in `keep` that the file lacks.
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
    // A CRL from a wrong clock must not outrank the corrected CRL that follows it.
    let rank = |crl: &Crl| (crl.this_update() <= now, crl.this_update(), crl.number());

    let mut latest: Vec<&CrlBlock<'a>> = Vec::new();
    for block in in_copy.iter().chain(in_file).chain(late).filter(|block| block.own.is_none()) {
        match latest.iter_mut().find(|other| cas.have_same_signer(&other.crl, &block.crl)) {
            Some(other) if rank(&block.crl) >= rank(&other.crl) => *other = block,
            Some(_) => {}
            None => latest.push(block),
        }
    }

    let mut chosen = OtherCrls::default();
    for block in latest {
        if in_file.iter().all(|present| present.crl != block.crl) {
            if !cas.may_need(&block.crl, now) {
                continue;
            }
            chosen.restore.push(block.pem);
        }
        chosen.keep.push(block.pem);
        if let Some(signer) = find_signer(&block.crl, cas.ever_trusted()) {
            chosen.trusted_signers.push_str(&signer.to_pem());
        }
    }
    chosen
}

impl<'a> KnownCas<'a> {
    /// Collects the CAs of the servers, of jeton's `kept` copy, and of jeton's `own` chain.
    pub(super) fn new(
        trusted: Option<&'a [Certificate]>,
        kept: &[u8],
        own: &CertificateChain,
    ) -> Self {
        let own_chain = own.to_pem().unwrap_or_default();
        Self {
            trusted,
            remembered: Certificate::parse_pem(kept).flatten().collect(),
            own_chain: Certificate::parse_pem(own_chain.as_bytes()).flatten().collect(),
        }
    }

    fn ever_trusted(&self) -> impl Iterator<Item = &Certificate> {
        self.remembered.iter().chain(self.trusted.unwrap_or_default())
    }

    fn signer(&self, crl: &Crl) -> Option<&Certificate> {
        find_signer(crl, self.ever_trusted().chain(&self.own_chain))
    }

    /// Returns `true` if one CA has signed both CRLs. Many CAs have the name `Easy-RSA CA`.
    fn have_same_signer(&self, left: &Crl, right: &Crl) -> bool {
        if !name::is_equivalent(left.issuer(), right.issuer()) {
            return false;
        }
        match (self.signer(left), self.signer(right)) {
            (Some(left), Some(right)) => left.has_same_key(right),
            (None, None) => left.authority_key_id() == right.authority_key_id(),
            (Some(_), None) | (None, Some(_)) => false,
        }
    }

    /// Returns `true` unless it is certain that the servers can do without `crl`.
    fn may_need(&self, crl: &Crl, now: UnixSeconds) -> bool {
        let signer = self.signer(crl);
        let has_expired = crl.next_update().is_some_and(|expiry| expiry <= now);
        if signer.is_none() && has_expired {
            return false;
        }
        let Some(trusted) = self.trusted else { return true };
        if find_signer(crl, trusted).is_some() {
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

/// Returns the CA that has signed `crl`. If jeton cannot verify the algorithm, the name and the key
/// identifier decide.
fn find_signer<'a>(
    crl: &Crl,
    cas: impl IntoIterator<Item = &'a Certificate>,
) -> Option<&'a Certificate> {
    let mut namesakes =
        cas.into_iter().filter(|ca| name::is_equivalent(ca.subject(), crl.issuer()));
    namesakes.find(|ca| crl.is_from_key_of(ca))
}
