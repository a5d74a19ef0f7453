//! The files and settings that all nodes need in order to deliver the same profiles.
//!
//! ```text
//! catalog             each such file
//! settings            each such setting, and what happens to it after the join
//! digests             what nodes compare, and which node the others follow
//! https_certificate   which node's HTTPS certificate the others should present
//! sources             where this node has them
//! comparisons         what the service knows of the other nodes
//! messages            what a new node and a member get
//! majority            what most voters have, which ephemeral nodes follow
//! ```
//!
//! The service sends only files of the catalog. Neither the key of the CA nor a key that mints is
//! in it.

mod catalog;
mod comparisons;
mod digests;
mod https_certificate;
mod majority;
mod messages;
mod settings;
mod sources;

pub use catalog::{CA_CERTIFICATE, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, TEMPLATE};
pub use comparisons::{Comparisons, KnownDigests};
pub use digests::{
    CertificateDigest, CertificateSigner, Difference, FileDigest, NodeAbilities, NodeDigests,
    SettingValues,
};
pub use majority::keys_of_majority;
pub use majority::{SharedItems, VoterFiles};
pub use messages::{
    COMPARISON_PATH, FileContent, FileContents, INVITATION_PATH, InvitationSecrets,
    InvitationTerms, InvitingCluster, MemberFiles, NodeComparison, OfferedCertificate, RELOAD_PATH,
    ReferenceNode, SURVIVOR_BACKUP_PATH, SecretSettings,
};
pub use settings::ValueKind;
pub use settings::{PUBLIC_URL, SensitiveTopic, SharedSetting, Sharing, needs_restart, section_of};
pub use sources::{FileSources, OWN_KEY_PREFIX, is_own_key};
