//! The node's side of enforcement: what each VPN server has to refuse, and what it has confirmed.
//!
//! Reports go through the ledger, so every node has them. A server that has reported once is
//! expected until an operator removes it. Its name in the ledger is `MACHINE/FILE`, where the machine
//! is the id of the node beside the server, or the name in the server's credential.
//!
//! ```text
//! state          the coordinator, and what it keeps in memory of this machine
//! desired        the desired state, and the adoption of revocations that the ledger has lost
//! work           what can mean work for the loops
//! work_signal    the version of that work, and the long poll
//! repeated_reports the reports that a single node does not write
//! reports        storing the reports of servers
//! machines       the credentials of other machines, and removing servers
//! probing        the jobs of the prober, and their results
//! knocking       the job that checks the addresses in the profiles
//! knock_slot     where that job waits, and how often it may run
//! probe_profiles making and revoking the test devices
//! probe_schedule when a server is probed
//! remote_schedule when the other addresses in the profiles are probed
//! probe_records  what is kept in memory of the probes
//! control_history how a server has answered the valid test device
//! verdict        what a report and a handshake say together
//! confirmation   what is in effect at each server
//! runs           what the reports say of processes and of other addresses
//! problems       what the reports add to the list of problems
//! ```

mod confirmation;
mod control_history;
mod desired;
mod error;
mod knock_slot;
mod knocking;
mod machines;
mod probe_profiles;
mod probe_records;
mod probe_schedule;
mod probing;
mod problems;
mod remote_schedule;
mod repeated_reports;
mod reports;
mod runs;
mod startup;
mod state;
mod verdict;
mod work;
mod work_signal;

pub use desired::StateScope;
pub use error::EnforcementError;
pub use probing::ProberKind;
pub use problems::{FailingServer, ServerStanding};
pub(crate) use runs::ServerRun;
pub use state::Coordinator;
