//! Checks a configuration: required settings, and the files that settings name. It changes nothing.

mod exposure;
mod jobs;
mod listeners;
mod mail;
#[cfg(test)]
mod node_tests;
mod tls;
pub(crate) mod vpn;

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use clap::ValueEnum;
use jeton_core::keyring::{self, KeyFileError, Keyring, KeyringError, SigningKeys};
use jeton_core::os::clock::Clock;
use jeton_core::os::{file_access, input};
use jeton_core::problem::{Level, Problem};
use jeton_core::profile::ProfileError;
use jeton_core::text::plain_text::error_chain;
use jeton_core::text::shell;
use jeton_core::token::{KeyPurpose, TrustedKeys as _, UnixSeconds};
use jeton_ledger::raft::{self, Identity, OpenError};
use jeton_net::acme;
use jeton_openvpn::findings::expired_ca;
use jeton_redeem::ca::{CaError, CertificateAuthority};
use jeton_service::listeners::cluster::{Authority, SharedSecrets};
use jeton_service::node::config::{
    Config, ConfigFault, LocalSettings, ProfilesConfig, Public, source,
};
use jeton_service::node::{audit_target, opening};
use rustix::fs::{Access, access};

pub(crate) use self::listeners::{collide, is_needed_by, tcp_addresses, unavailable};
use super::sign_in;
use crate::init::openvpn_server;

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum Use {
    /// `jeton serve`
    Serve,
    /// `jeton mint`, without a node
    Mint,
}

/// Returns the problems of `config` for a use. `found` are the errors that loading it has shown.
pub(crate) fn node_problems(
    config: &Config,
    found: &[ConfigFault],
    wanted: Use,
    clock: &dyn Clock,
) -> Vec<Problem> {
    let mut problems: Vec<_> = config.warnings.iter().map(Problem::warning).collect();
    problems.extend(found.iter().map(|fault| Problem::fault(fault.to_string())));
    for need in needs(config, wanted, found) {
        if !need.is_set && !found.iter().any(|fault| fault.is_about(need.key)) {
            problems.push(Problem::fault(format!("`{}` is missing: {}", need.key, need.reason)));
        }
    }

    if wanted == Use::Serve {
        problems.extend(listeners::collisions(config));
        problems.extend(certificate(config, clock));
        problems.extend(trusted_keys(config));
        problems.extend(minting_key(config).map(|fault| fault.about_setting("admin.signing_key")));
        problems.extend(exposure::warnings(config));
        problems.extend(status_file(config));
        problems.extend(profiles(config, clock.now()));
        problems.extend(tls_key(config));
        problems.extend(own_ca(config, clock.now()));
        problems.extend(ledger(config));
        problems.extend(cluster_ca(config));
        problems.extend(shared_secret(config));
        problems.extend(audit_log(config));
        problems.extend(sign_in::problems(config));
    }

    if let Err(failure) = config.share.open() {
        problems.push(Problem::from_failure(Level::Fault, &failure).about_setting("share.logo"));
    }
    if let Some(signing) = &config.keys.signing {
        problems.extend(signing_keys(signing, &config.users()));
    }
    problems.extend(mail::problems(config));
    problems.extend(jobs::heartbeat(config));
    problems.sort_by_key(|problem| problem.level);
    problems
}

/// Returns the problems that keep a node from asking its peers. Its other settings are incomplete
/// until it has joined.
pub(crate) fn joining_problems(config: &Config) -> Vec<Problem> {
    let mut problems: Vec<_> = config.warnings.iter().map(Problem::warning).collect();
    if let Err(failure) = LocalSettings::read(config.file.as_deref()) {
        problems.push(Problem::fault(failure.reason()));
    }
    problems.extend(shared_secret(config));
    problems
}

/// A setting without a default that a use requires.
struct Need {
    is_set: bool,
    key: &'static str,
    reason: &'static str,
}

fn needs(config: &Config, wanted: Use, found: &[ConfigFault]) -> Vec<Need> {
    let need = |is_set, key, reason| Need { is_set, key, reason };
    let public_url = need(config.public_url.is_some(), "public_url", "every link begins with it");
    let Public { tls_cert, tls_key, plain_http, .. } = &config.public;
    let profiles = config.profiles.is_some() || found.iter().any(ConfigFault::is_about_profiles);
    let tls = "or set [acme]; behind a proxy that terminates TLS, set `public.plain_http` instead";
    let needs_no_files = *plain_http || config.acme.is_some();
    match wanted {
        Use::Mint => {
            let signing = config.keys.signing.is_some();
            vec![public_url, need(signing, "keys.signing", "minting needs a private key")]
        }
        Use::Serve => vec![
            public_url,
            need(needs_no_files || tls_cert.is_some(), "public.tls_cert", tls),
            need(needs_no_files || tls_key.is_some(), "public.tls_key", tls),
            need(profiles, "profiles.source", "profiles come from easy-rsa or from a directory"),
        ],
    }
}

/// Returns `true` if recipients see a certificate that has signed itself, as far as this user can tell.
pub(crate) fn is_self_signed(config: &Config) -> bool {
    opening::certificate_host(config).is_some()
        && config.certificate_file().is_some_and(|file| tls::is_self_signed(&file))
}

fn certificate(config: &Config, clock: &dyn Clock) -> Vec<Problem> {
    if let Some(settings) = &config.acme {
        // What the node has obtained, or has not, is no fault of the configuration.
        let key = settings
            .external_account
            .iter()
            .flat_map(|(_, file)| exposed("acme.eab_key_file", file, &config.users()));
        return acme::check_settings(settings).into_iter().map(Problem::fault).chain(key).collect();
    }
    let Public { tls_cert, tls_key, .. } = &config.public;
    let (Some(cert), Some(key)) = (tls_cert, tls_key) else {
        return Vec::new();
    };
    // A renewal from another node replaces the configured certificate, which may have expired.
    let received = config.received_certificate();
    let (chain, private) = received.as_ref().map_or((cert, key), |file| (file, file));
    let mut faults = tls::faults(chain, private, opening::certificate_host(config), clock.now());
    faults.extend(exposed("public.tls_key", key, &[]));
    faults
}

/// Returns the faults of the trusted keys, and the places where other users could replace what the
/// node trusts.
fn trusted_keys(config: &Config) -> Vec<Problem> {
    let dir = &config.keys.trusted;
    let keys = match config.keys.load_trusted() {
        Ok(keys) => keys,
        Err(error) => {
            return vec![Problem::fault(error_chain(&error)).about_setting("keys.trusted")];
        }
    };
    let mut faults: Vec<_> =
        opening::replaceable(config, &keys).into_iter().map(Problem::fault).collect();
    if !keys.has(KeyPurpose::Profile) {
        let cause =
            format!("{} has no key for profiles, so every link would be refused", dir.display());
        faults.push(Problem::fault(cause).about_setting("keys.trusted"));
    }
    faults
}

/// Returns the fault of the key that this node mints with. An encrypted key is opened only when the
/// node starts.
fn minting_key(config: &Config) -> Option<Problem> {
    let path = config.admin.signing_key.as_deref()?;
    let key = match keyring::read_private(path, None) {
        Ok(key) => key,
        Err(KeyringError::File { source: KeyFileError::PassphraseNeeded, .. }) => return None,
        Err(error) => {
            return Some(Problem::fault(error_chain(&error)).with_remedy(minter_hint(&error)));
        }
    };
    let id = key.verifying_key().id();
    // `trusted_keys` reports faults of the trusted keys.
    let trusted = Keyring::load(&config.keys.trusted).ok()?;
    let path = path.display();
    match trusted.find(id).map(|known| known.purpose) {
        Some(KeyPurpose::Profile) => None,
        Some(other) => {
            let cause = format!(
                "{path} is the key {id} for {other} tokens, but links are minted with a profile \
                 key"
            );
            let remedy =
                "`jeton key list` lists the keys, `jeton key new --purpose profile` creates one";
            Some(Problem::fault(cause).with_remedy(remedy))
        }
        None => {
            let cause = format!("{path} is the key {id}, which is not trusted for profiles");
            let remedy = "copy its public key into the directory `profile` of `keys.trusted`, or \
                          name another key";
            Some(Problem::fault(cause).with_remedy(remedy))
        }
    }
}

fn minter_hint(error: &KeyringError) -> &'static str {
    let kind = if let KeyringError::Io { source, .. } = error { Some(source.kind()) } else { None };
    if kind == Some(ErrorKind::NotFound) {
        "name a signing key for profiles from `jeton key list`, or remove the setting if the \
         admin pages should not create links"
    } else if kind == Some(ErrorKind::PermissionDenied) {
        "it must belong to the user that runs jeton"
    } else {
        "name a private profile key; only its owner may be able to read it"
    }
}

fn signing_keys(dir: &Path, users: &[u32]) -> Option<Problem> {
    match SigningKeys::load(dir, None) {
        // Loading has checked the mode of each key. The directory of a Kubernetes Secret has a
        // fixed mode, and nobody can add a key to it.
        Ok(_) if is_mounted_read_only(dir) => None,
        Ok(_) => exposed("keys.signing", dir, users),
        // The commands that sign need the passphrase; this one does not.
        Err(KeyringError::File { source: KeyFileError::PassphraseNeeded, .. }) => None,
        Err(error) => Some(Problem::fault(error_chain(&error)).about_setting("keys.signing")),
    }
}

fn is_mounted_read_only(dir: &Path) -> bool {
    rustix::fs::statvfs(dir)
        .is_ok_and(|mount| mount.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}

/// Returns a fault if the server beside the template has a TLS key, and the profiles have none.
fn tls_key(config: &Config) -> Option<Problem> {
    let (Some(ProfilesConfig::EasyRsa { template, control_key: None, .. })
    | Some(ProfilesConfig::Issue { template, control_key: None, .. })) = &config.profiles
    else {
        return None;
    };
    // With a server that is named, this is a finding.
    if !config.openvpn.config.is_empty() {
        return None;
    }
    let text = input::secret(template, input::SETTINGS_MAX).ok()?;
    if ["<tls-auth>", "<tls-crypt>", "<tls-crypt-v2>"].iter().any(|tag| text.contains(tag)) {
        return None;
    }
    let (server, setting) = openvpn_server::tls_key_beside(template)?;
    let server = server.display();
    let cause =
        format!("`profiles.{setting}` is missing: {server} has a TLS key, so clients need one");
    Some(Problem::fault(cause))
}

/// Returns the fault of the CA for devices. An encrypted key is opened only when the node
/// starts.
fn own_ca(config: &Config, now: UnixSeconds) -> Option<Problem> {
    let Some(ProfilesConfig::Issue { ca_cert, ca_key, .. }) = &config.profiles else { return None };
    let read = ca_key.as_ref().map(|key| CertificateAuthority::read(ca_cert, key, None, now));
    let error = match read {
        Some(Err(CaError::Key(KeyringError::File {
            source: KeyFileError::PassphraseNeeded,
            ..
        })))
        | None => CertificateAuthority::check(ca_cert, now).err()?,
        Some(read) => read.err()?,
    };
    // `profiles` reports an expired CA.
    let is_expired = matches!(error, CaError::Expired { .. });
    (!is_expired).then(|| Problem::fault(error_chain(&error)).about_setting("profiles"))
}

/// Returns the faults of the source of profiles, and the problems of single users.
fn profiles(config: &Config, now: UnixSeconds) -> Vec<Problem> {
    let Some(profiles) = &config.profiles else { return Vec::new() };
    let mut errors = source::check(profiles, now);
    if !config.openvpn.config.is_empty() {
        // The findings cover the CRL that the server reads, and the PKI's copy does not matter.
        errors.retain(|error| !matches!(error, ProfileError::CrlExpired { .. }));
    }

    let to_problem = |error: &ProfileError| {
        if let ProfileError::AuthorityExpired { path, at } = error {
            return expired_ca(path, *at).to_problem();
        }
        let level = if error.is_warning() { Level::Warning } else { Level::Fault };
        Problem::new(level, error_chain(error)).about_setting("profiles")
    };
    errors.iter().map(to_problem).collect()
}

fn ledger(config: &Config) -> Option<Problem> {
    let dir = &config.ledger.dir;
    let found = Identity::read(dir).map_err(OpenError::from);
    let checked = found.and_then(|_| raft::check_clone_guard(dir)).and_then(|()| {
        let writable = access(dir, Access::WRITE_OK).map_err(io::Error::from);
        writable.map_err(OpenError::io("write to", dir))
    });
    let Err(error) = checked else { return exposed("ledger.dir", dir, &[]) };
    let failure = opening::explain_ledger_of(config, &error);
    Some(Problem::from_failure(Level::Fault, &failure).about_setting("ledger.dir"))
}

/// Returns the fault of the cluster's CA. That CA may be missing: a single node creates it when it
/// first listens.
fn cluster_ca(config: &Config) -> Option<Problem> {
    config.cluster.listener.as_ref()?;
    // `ledger` reports faults of the identity.
    let identity = Identity::read(&config.ledger.dir).ok()?;
    let read = Authority::read(&config.ledger.dir, identity.ledger_id);
    read.err().map(|error| Problem::fault(error_chain(&error)).about_setting("cluster"))
}

/// Returns an error if the shared secret is unusable, and a warning if other users can read it.
fn shared_secret(config: &Config) -> Option<Problem> {
    let path = config.cluster.secret_file.as_deref()?;
    let problem = match SharedSecrets::read(path) {
        Err(failure) => Problem::from_failure(Level::Fault, &failure),
        Ok(_) if file_access::is_readable_by_others(path, &config.users()) => {
            Problem::warning(format!("other users can read {}, and so join", path.display()))
                .with_remedy(format!("run `chmod go= {}`", shell::path(path)))
        }
        Ok(_) => return None,
    };
    Some(problem.about_setting("cluster.secret_file"))
}

fn audit_log(config: &Config) -> Option<Problem> {
    let failure = audit_target::check(config).err()?;
    Some(Problem::from_failure(Level::Fault, &failure).about_setting("log.audit"))
}

/// Returns why the status file of the VPN server cannot be read. It may be missing: the server
/// creates it.
fn status_file(config: &Config) -> Option<Problem> {
    let path = config.gate_status.as_deref()?;
    let error = input::bytes(path, input::LIST_MAX)
        .err()
        .filter(|error| error.kind() != ErrorKind::NotFound)?;
    let cause = format!(
        "{}: {error}: OpenVPN creates the file for its own user, and keeps the mode of an existing \
         file",
        path.display()
    );
    Some(Problem::warning(cause).about_setting("gate.status"))
}

/// Returns a fault if other users have access to `path`. The functions that open the file report a
/// missing one.
fn exposed(setting: &'static str, path: &Path, users: &[u32]) -> Option<Problem> {
    let metadata = fs::metadata(path).ok()?;
    let mode = metadata.permissions().mode() & 0o777;
    let is_private = if metadata.is_file() {
        keyring::is_private(&metadata)
    } else {
        file_access::is_private_among(path, &metadata, users)
    };
    if is_private {
        return None;
    }

    let cause = format!("other users can access {} (mode {mode:03o})", path.display());
    let remedy = format!("chmod go= {}", shell::path(path));
    Some(Problem::fault(cause).with_remedy(remedy).about_setting(setting))
}
