//! The CA of a node that has its key.

use std::num::NonZeroU32;

use crate::ca::CertificateAuthority;

/// A CA, and how it names its certificates.
#[derive(Debug)]
pub struct Issuer {
    /// The CA.
    pub authority: CertificateAuthority,
    /// Whether the VPN server lets several clients with one common name connect at a time. Each
    /// certificate of a user then has the user's name; otherwise it is unique.
    pub duplicate_cn: bool,
    /// For how many days a certificate is valid at most, whatever another node asks for.
    pub days_max: NonZeroU32,
}
