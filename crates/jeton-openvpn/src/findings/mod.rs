//! Compares profiles with the VPN servers, and says how they disagree or will.
//!
//! ```text
//! reading
//!   inspection         a server's configuration, with the public content of the files that it names
//!   server_pki         the part of that about the PKIs which the server trusts
//!   pki_inspection     what it records of each such PKI
//!   missing_rows       the revocations that a new CRL of such a PKI would undo
//!   dropped            the revocations that the server's CRL had, and has lost
//!   outdated_index     the certificates which show that such a PKI is an old copy
//!   running, tmp_dir   the server's process, and the room in its temporary directory
//!   unnamed            the running servers that trust the same CA, and that no setting names
//!   user_files         what the files of users in `client-config-dir` do
//!   published          what root writes for a node that may not read those files
//!   duty               which publisher makes the timed checks
//!   loading            chooses between the files and what root has published
//!   access_files       whose the fingerprints are, and how easy-rsa revokes: only root can read that
//! what a server trusts
//!   server_trust       its CAs, each with its kind, its PKI and its CRLs; which certificates it refuses
//!   trust_reading      sorts the CAs of an inspection into those kinds
//!   retired            the CAs under a root that it no longer trusts
//!   acceptance         which revoked or retired certificates any server admits, for verdicts and lists
//! before that changes
//!   trust_files        whether certain CAs and CRLs admit a client
//!   trust_change       whom a change of them locks out or lets back in
//!   trust_check        reads a server's files and clients for that comparison
//! checks of one profile with one server (a `pair`)
//!   transport          address, port, protocol, device, framing
//!   negotiation        ciphers, TLS, groups, the key of the control channel
//!   trust, crls        the chains in both directions, their dates, and their CRLs
//!   next_roots         whether profiles survive a move of the server to its other PKI
//!   login              passwords, and rules for a common name
//!   user_rules         whether a new certificate keeps the rules of a name
//! checks of one server
//!   instance           its process and its management socket
//!   permissions        what its user can open
//!   addresses          whether two devices can get the same fixed address
//!   revocation, gate   whether it refuses a device that jeton has revoked
//!   lost_revocations   whether it refuses a certificate that the PKI has revoked
//!   authority          what jeton's CA could certify, and the CRLs of former CAs
//!   ca_periods         which devices date from a CA of jeton that is revoked
//!   roots              which CAs lead to a root that it trusts
//! results
//!   comparison         one profile with all servers
//!   stopping, stops    which findings stop downloads, and of which profiles
//!   users              merges the findings of all users
//!   admission          which clients each server admits, for the ways in of a user
//!   examination        runs all of the above
//! ```
//!
//! A finding stops downloads only if OpenVPN 2.6 certainly refuses the profile, or carries no
//! packet. What jeton cannot judge, such as a signature of an unknown algorithm, gives no finding.

mod acceptance;
mod access_files;
mod addresses;
mod admission;
mod authority;
mod ca_periods;
mod comparison;
mod crls;
mod dropped;
mod duty;
mod examination;
mod finding;
mod gate;
mod inspection;
mod instance;
mod loading;
mod login;
mod lost_revocations;
mod missing_rows;
mod negotiation;
mod next_roots;
mod outdated_index;
mod pair;
mod permissions;
mod pki_inspection;
mod published;
mod retired;
mod revocation;
mod roots;
mod running;
mod server_names;
mod server_pki;
mod server_trust;
mod stopping;
mod stops;
mod task_limit;
#[cfg(test)]
pub(crate) mod tests;
mod tmp_dir;
mod transport;
mod trust;
mod trust_change;
mod trust_check;
mod trust_files;
mod trust_reading;
mod unnamed;
mod user_files;
mod user_rules;
mod users;

pub use acceptance::{Acceptance, PkiAcceptance, retired_cas, servers_admitting};
pub(crate) use access_files::AccessFiles;
pub use access_files::EasyRsaRecipe;
pub use addresses::fixed_addresses_in_pool;
pub use admission::{Admissions, ServerAdmission, TrustedRoots, read_admission};
pub use ca_periods::{CA_BACKDATED_S, RefusedCas};
pub use comparison::check_profile;
pub use examination::{Examination, Examiner, IssuedTerms, Sampling};
pub use finding::{FindingName, VpnFinding};
pub use gate::{GATE_RULES, ROOT_RULES, gate_rules};
pub use inspection::ServerInspection;
pub use missing_rows::MissingRows;
pub use next_roots::roots_lacking;
pub use pair::{new_crl_remedy, some_of};
pub use published::{PublishedPkis, Publisher, former_server_mark, published_path};
pub use retired::RetiredCas;
pub use revocation::{RevocationMethod, check_revocation};
pub use running::record_process;
pub use server_names::ServerNames;
pub use server_pki::read_missing_rows;
pub use server_trust::{CaKind, FormerCa, ServerPki, ServerTrust, TrustedCa};
pub(crate) use stops::NameAdmission;
pub use stops::Stops;
pub use task_limit::{TASK_LIMIT_MIN, TASK_LIMIT_SETTING, is_task_limit_low};
pub use transport::route_missing;
pub use trust::expired_ca;
pub use trust_change::{KnownClients, LockOutCause, TrustEffects};
pub use trust_check::TrustCheck;
pub use trust_files::{ChainFault, TrustFiles};
pub use unnamed::UnnamedServer;
pub use user_files::{PIVPN_TEMPLATE, UserFiles, is_of_pivpn, is_user_file};
pub use user_rules::{NameChange, USE_PLAIN_NAMES, UserRules};
