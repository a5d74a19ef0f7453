//! Compares profiles with the VPN servers, and says how they disagree or will.
//!
//! ```text
//! reading          a server's files, its PKIs and its process
//! cas              the CAs that it trusts, and so which clients it admits
//! ca_change        whom a change of those CAs or their CRLs locks out or lets back in
//! profile_checks   the checks of one profile with one server, which form a `pair`
//! server_checks    the checks of one server; each check returns a `finding`
//! results          runs all checks, and decides which findings stop downloads
//! ```
//!
//! A finding stops downloads only if OpenVPN 2.6 certainly refuses the profile, or carries no
//! packet. What jeton cannot judge, such as a signature of an unknown algorithm, gives no finding.

mod ca_change;
mod cas;
mod finding;
mod pair;
mod profile_checks;
mod reading;
mod results;
mod server_checks;
#[cfg(test)]
pub(crate) mod tests;

pub use ca_change::trust_change::{KnownClients, LockOutCause, TrustEffects};
pub use ca_change::trust_check::TrustCheck;
pub use ca_change::trust_files::{ChainFault, TrustFiles};
pub use cas::acceptance::{Acceptance, PkiAcceptance, retired_cas, servers_admitting};
pub use cas::admission::{Admissions, ServerAdmission, TrustedRoots, read_admission};
pub use cas::ca_periods::{CA_BACKDATED_S, RefusedCas};
pub use cas::retired::RetiredCas;
pub use cas::server_trust::{CaKind, FormerCa, ServerPki, ServerTrust, TrustedCa};
pub use finding::{FindingName, VpnFinding};
pub use pair::{new_crl_remedy, some_of};
pub use profile_checks::next_roots::roots_lacking;
pub use profile_checks::transport::route_missing;
pub use profile_checks::trust::expired_ca;
pub use profile_checks::user_rules::{NameChange, USE_PLAIN_NAMES, UserRules};
pub(crate) use reading::access_files::AccessFiles;
pub use reading::access_files::EasyRsaRecipe;
pub use reading::inspection::ServerInspection;
pub use reading::missing_rows::MissingRows;
pub use reading::published::{PublishedPkis, Publisher, former_server_mark, published_path};
pub use reading::running::record_process;
pub use reading::server_names::ServerNames;
pub use reading::server_pki::read_missing_rows;
pub use reading::unnamed::UnnamedServer;
pub use reading::user_files::{PIVPN_TEMPLATE, UserFiles, is_of_pivpn, is_user_file};
pub use results::comparison::check_profile;
pub use results::examination::{Examination, Examiner, IssuedTerms, Sampling};
pub(crate) use results::stops::NameAdmission;
pub use results::stops::Stops;
pub use server_checks::addresses::fixed_addresses_in_pool;
pub use server_checks::gate::{GATE_RULES, ROOT_RULES, gate_rules};
pub use server_checks::revocation::{RevocationMethod, check_revocation};
pub use server_checks::task_limit::{TASK_LIMIT_MIN, TASK_LIMIT_SETTING, is_task_limit_low};
