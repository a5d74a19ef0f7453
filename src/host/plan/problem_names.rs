//! The identities of the problems that only a plan finds. Plans do not print these names. A problem
//! that `jeton status` also knows has its name from there, so that a run shows it once.

use std::path::Path;

use jeton_core::problem::{Problem, Topic};

/// Returns the warning `name` about the VPN server with the configuration `file`.
pub(crate) fn about_server(name: &'static str, file: &Path, cause: String) -> Problem {
    Problem::warning(cause).named(name).about(Topic::Server(file.to_owned()))
}

pub(crate) const CA_CANNOT_BE_REPLACED: &str = "ca-cannot-be-replaced";
pub(crate) const CERTIFICATE_FOR_OTHER_HOST: &str = "certificate-for-other-host";
pub(crate) const CERTIFICATE_UNOBTAINABLE: &str = "certificate-unobtainable";
pub(crate) const EXPORT_SKIPPED: &str = "export-skipped";
pub(crate) const ONE_DEVICE_AT_A_TIME: &str = "one-device-at-a-time";
pub(crate) const OUTDATED_ADDRESS: &str = "outdated-address";
pub(crate) const PASSWORD_IS_ENOUGH: &str = "password-is-enough";
pub(crate) const PROFILES_CANNOT_BE_REPAIRED: &str = "profiles-cannot-be-repaired";
pub(crate) const PROXY_MISSING: &str = "proxy-missing";
pub(crate) const SERVER_OUT_OF_REACH: &str = "server-out-of-reach";

// Lines that a VPN server does not get.
pub(crate) const CA_PATH_MISSING: &str = "ca-path-missing";
pub(crate) const PORT_SHARE_MISSING: &str = "port-share-missing";
pub(crate) const SOCKET_MISSING: &str = "socket-missing";
pub(crate) const TMP_DIR_MISSING: &str = "tmp-dir-missing";

// A cluster.
pub(crate) const NODE_NOT_COMPARED: &str = "node-not-compared";
pub(crate) const NODE_NOT_READY: &str = "node-not-ready";
pub(crate) const PKI_MAY_BE_OLD: &str = "pki-may-be-old";

// `setup --undo`.
pub(crate) const CA_PATH_GOES: &str = "ca-path-goes";
pub(crate) const CRL_GOES: &str = "crl-goes";
pub(crate) const DEVICES_STAY: &str = "devices-stay";
pub(crate) const GATE_GOES: &str = "gate-goes";
pub(crate) const ISSUED_DEVICES_STAY: &str = "issued-devices-stay";
pub(crate) const TEMPLATE_KEEPS_LINES: &str = "template-keeps-lines";
pub(crate) const UNREADABLE: &str = "unreadable";

// `restore`.
pub(crate) const CERTBOT_MISSING: &str = "certbot-missing";
pub(crate) const CREDENTIAL_RESTORED: &str = "credential-restored";
pub(crate) const KEYS_REPLACED: &str = "keys-replaced";
pub(crate) const PORT_CHANGES: &str = "port-changes";
pub(crate) const PORT_TAKEN: &str = "port-taken";
pub(crate) const SERVER_CONFLICTS: &str = "server-conflicts";
pub(crate) const SERVER_NOT_INSTALLED: &str = "server-not-installed";
pub(crate) const SUBNET_CHANGES: &str = "subnet-changes";
