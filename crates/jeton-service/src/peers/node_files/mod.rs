//! The files and settings that all nodes need in order to deliver the same profiles.
//!
//! ```text
//! catalog       each such file, and who may get it
//! digests       what nodes compare, and which node the others follow
//! sources       where this node has them
//! comparisons   what the service knows of the other nodes
//! messages      what a new node and a member get
//! ```
//!
//! The service sends only files of the catalog. Neither the key of the CA nor a key that mints is
//! in it.

mod catalog;
mod comparisons;
mod digests;
mod messages;
mod sources;

pub use catalog::{CA_CERTIFICATE, FileReach, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, TEMPLATE};
pub(crate) use comparisons::{Comparisons, KnownDigests};
pub use digests::{Difference, FileDigest, NodeDigests, SettingValues};
pub use messages::{
    COMPARISON_PATH, Enclosures, FileContent, FileContents, INVITATION_PATH, InvitationTerms,
    MemberFiles, NodeComparison, RELOAD_PATH, ReferenceNode,
};
pub use sources::{FileSources, OWN_KEY_PREFIX, is_own_key};
