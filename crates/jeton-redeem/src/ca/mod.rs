//! The certificate authority of the VPN: it gives each device a certificate of its own, and says
//! which certificates are revoked.
//!
//! ```text
//! authority    the CA: its certificates and its key; issues, and lists what is revoked
//! chain        the certificates of a CA up to the root, and what is in them
//! creation     creates and renews a CA, alone or under a parent
//! builder      the content of certificates, as easy-rsa has it
//! crl_choice   which CRL of this CA a VPN server gets, so that no revocation goes back
//! revocation_list   the date, serial numbers and expiries in a CRL of this CA
//! pki_crl      the CRL of an installer's PKI
//! hints        what to do about each error
//! signer       private keys of CAs, RSA, ECDSA or Ed25519
//! client_key   the key of a client: made here, or in a certificate request of the client
//! ```
//!
//! This module spends no use and knows no HTTP. What it may issue is a
//! [`DownloadRecord`](jeton_ledger::DownloadRecord), which only the ledger has.

mod authority;
mod builder;
mod chain;
mod client_key;
mod creation;
pub mod crl_choice;
mod error;
mod hints;
mod pki_crl;
mod revocation_list;
pub mod self_signed;
mod signer;

pub use authority::COMMON_NAME_LEN_MAX;
pub use authority::CertificateAuthority;
pub use chain::CertificateChain;
pub use chain::read_pem;
pub use client_key::{ClientKey, ClientPublicKey, REQUEST_LEN_MAX, RequestError};
pub use creation::NAME_LEN_MAX;
pub use creation::{
    AuthorityName, NewAuthority, certificate_request, renew, request_renewal, sign_request,
};
pub use error::CaError;
pub use revocation_list::RevocationList;
