//! Shuts users out, and says whether they are.
//!
//! ```text
//! sources      where the facts come from, and what `jeton enforce` has said about the PKI
//! access_view  the users together with what the servers admit
//! changes      blocks, the revocation of one device, and the confirmation of a last day
//! cases        what the files say about each subject of a verdict
//! verdicts     waits for the servers, looks at their tunnels, and has `decide` decide
//! witnesses    asks the nodes beside the VPN servers
//! all_nodes    one verdict from those of all nodes
//! pki_requests completes a block that another node has recorded
//! last_day     acts on a last day of access
//! net          closes each connection of a user who must be out
//! review       the same facts as problems, for `jeton status` and the pages
//! ```

pub(crate) mod access_view;
mod all_nodes;
pub(crate) mod cases;
pub(crate) mod changes;
pub mod decide;
mod last_day;
mod net;
mod pki_requests;
mod review;
pub(crate) mod sources;
pub(crate) mod verdicts;
mod witnesses;
