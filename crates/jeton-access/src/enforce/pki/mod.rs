//! Revokes certificates in the installer's PKI, if `openvpn.revoke_in_pki` allows that.
//!
//! This is the one place where root changes the administrator's files on the word of the service.
//! So a request only says which certificate is meant. Root finds the PKI through its own
//! configuration, checks that the certificate is a client's, and bounds the number of revocations.
//!
//! jeton makes the changes of `easyrsa revoke` and `gen-crl` by itself. easy-rsa revokes by the name
//! of a file, not by serial number, and would run the shell code in `vars` as root.
//!
//! ```text
//! runner          the thread in `jeton enforce` that follows the requests of the node
//! revoker         all PKIs of this machine: the checks, the daily limit, and the order of the steps
//! target          a certificate to revoke, and who has named it
//! certificate     finding a certificate's files, checking it, and moving the files as easy-rsa does
//! crl             signing the CRL, and giving it to the servers
//! index_crl       dating the CRL, and signing it again if another program changes the index
//! lost_rows       the revocations whose rows were deleted from the index, and root's checks of them
//! renewal         signing that CRL again before it expires
//! saved_requests  root's directory in the PKI: the lock, the journal, and the copies of the index
//! tunnels         disconnecting the users of revoked certificates
//! ```

mod certificate;
mod crl;
mod index_crl;
mod lost_rows;
mod renewal;
mod revoker;
mod runner;
mod saved_requests;
mod target;
#[cfg(test)]
mod tests;
mod tunnels;

pub use renewal::CrlRenewal;
pub use revoker::{
    Authorization, PkiOutcome, PkiRevoker, check_can_edit, check_can_revoke, needs_passphrase,
};
pub use runner::PkiService;
pub use target::{PkiTarget, TypedCertificates};
pub use tunnels::disconnect_users;
