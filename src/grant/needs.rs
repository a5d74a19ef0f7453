//! The files that the service reads, and how it gets access to each of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::acl::{ENTER, READ};
use jeton_core::os::copies;
use jeton_core::profile::PkiLayout;
use jeton_core::token::{KeyPurpose, ProfileKind, UserName};
use jeton_service::node::config::{Config, ControlKey, ProfilesConfig, source};
use jeton_service::sign_in::SignInSettings;

const HINT: &str = "`jeton config check` lists every problem";

/// How the service gets a file that is closed to it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum AccessMethod {
    /// An ACL entry. This is for jeton's own keys, and for directories that cannot be copied.
    Entry,
    /// An ACL entry, and a copy once `chmod` has disabled that entry. This is for files that change
    /// often, where a copy would lag behind.
    EntryThenCopy,
    /// A copy, which leaves the administrator's file and its directories as they are.
    Copy,
}

/// What depends on a file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum NeededBy {
    Service,
    AllProfiles,
    OneProfile,
}

/// A file that the service reads, or a directory that it lists. It may be missing.
pub(super) struct Need {
    pub(super) path: PathBuf,
    pub(super) bits: u16,
    pub(super) method: AccessMethod,
    pub(super) by: NeededBy,
}

/// All that the service needs. A directory comes before its files.
#[derive(Default)]
pub(super) struct Needs {
    pub(super) all: Vec<Need>,
    known: BTreeSet<PathBuf>,
}

impl Needs {
    /// Returns what the settings name, the trusted keys, and the files of each profile.
    pub(super) fn read(config: &Config) -> Result<Self, Failure> {
        let mut needs = Self::from_settings(config);
        let keys = config.keys.load_trusted().map_err(|error| Failure::new(&error, HINT))?;
        needs.add(keys.iter().map(|(path, _)| path), AccessMethod::Entry, NeededBy::Service);

        let Some(profiles) = &config.profiles else { return Ok(needs) };
        let source = source::open(profiles).map_err(|error| Failure::new(&error, HINT))?;
        let files =
            |user: &UserName| ProfileKind::ALL.map(|kind| source.files(user, kind)).concat();

        // A user without a profile has only the files that all users share.
        let unknown_user = UserName::new("-");
        let shared = unknown_user.iter().flat_map(files).filter(|path| path.exists());
        needs.add(shared, AccessMethod::EntryThenCopy, NeededBy::AllProfiles);

        let users = source.users().map_err(|error| Failure::new(&error, HINT))?;
        needs.add(users.iter().flat_map(files), AccessMethod::EntryThenCopy, NeededBy::OneProfile);
        Ok(needs)
    }

    /// Returns only what the settings name.
    pub(super) fn from_settings(config: &Config) -> Self {
        use AccessMethod::{Copy, Entry, EntryThenCopy};
        use NeededBy::{AllProfiles, Service};

        let mut needs = Self::default();
        if let Some(file) = &config.file {
            // If the service could read this directory, it could also lock it against root.
            let path = copies::directory(file);
            needs.all.push(Need { path, bits: ENTER, method: Entry, by: Service });
        }

        let trusted = &config.keys.trusted;
        needs.add([trusted], Entry, Service);
        needs.add(KeyPurpose::ALL.map(|purpose| trusted.join(purpose.as_str())), Entry, Service);
        if config.keys.node_trusted.is_dir() {
            let own = &config.keys.node_trusted;
            needs.add([own, &own.join(KeyPurpose::Admin.as_str())], Entry, Service);
        }
        needs.add(&config.admin.signing_key, Entry, Service);
        needs.add(&config.public.port_share_dir, Entry, Service);
        needs.add(&config.gate_status, EntryThenCopy, Service);

        needs.add(&config.file, Copy, Service);
        needs.add(&config.public.tls_cert, Copy, Service);
        needs.add(&config.public.tls_key, Copy, Service);
        needs.add(&config.cluster.secret_file, Copy, Service);
        needs.add(&config.share.logo, Copy, Service);
        needs.add(mail_files(config), Copy, Service);
        needs.add(sign_in(config).into_iter().flat_map(SignInSettings::files), Copy, Service);
        if let Some(acme) = &config.acme {
            needs.add(&acme.ca_file, Copy, Service);
            needs.add(acme.external_account.iter().map(|(_, file)| file), Copy, Service);
        }

        match &config.profiles {
            Some(ProfilesConfig::EasyRsa { pki, template, .. }) => {
                let layout = PkiLayout::new(pki);
                needs.add([layout.issued(), layout.private()], EntryThenCopy, AllProfiles);
                needs.add([template], Copy, AllProfiles);
            }
            Some(ProfilesConfig::Issue { ca_cert, ca_key, template, .. }) => {
                needs.add(ca_key, Entry, Service);
                needs.add([ca_cert, template], Copy, AllProfiles);
            }
            Some(ProfilesConfig::Directory { root, .. }) => {
                needs.add([root], EntryThenCopy, AllProfiles);
            }
            None => {}
        }
        needs.add(control_key(config), Copy, AllProfiles);
        needs
    }

    fn add(
        &mut self,
        paths: impl IntoIterator<Item = impl AsRef<Path>>,
        method: AccessMethod,
        by: NeededBy,
    ) {
        for path in paths {
            let path = path.as_ref().to_owned();
            if self.known.insert(path.clone()) {
                let bits = if path.is_dir() { READ | ENTER } else { READ };
                self.all.push(Need { path, bits, method, by });
            }
        }
    }
}

/// Returns the files and directories that the settings name for the service to read.
pub(crate) fn named_files(config: &Config) -> BTreeSet<PathBuf> {
    Needs::from_settings(config).known
}

/// Returns the files with secrets that the service may read. A directory stands for the keys of the
/// users in it. The files need not exist yet.
pub(crate) fn readable_secrets(config: &Config) -> Vec<PathBuf> {
    let mut secrets: Vec<_> = control_key(config).map(Path::to_owned).into_iter().collect();
    match &config.profiles {
        Some(ProfilesConfig::EasyRsa { pki, .. }) => secrets.push(PkiLayout::new(pki).private()),
        Some(ProfilesConfig::Issue { ca_key, .. }) => secrets.extend(ca_key.clone()),
        Some(ProfilesConfig::Directory { root, .. }) => secrets.push(root.clone()),
        None => {}
    }

    secrets.extend(config.public.tls_key.clone());
    secrets.extend(config.admin.signing_key.clone());
    secrets.extend(mail_files(config));
    secrets.extend(sign_in(config).and_then(|settings| settings.client_secret_file.clone()));
    let account = config.acme.iter().flat_map(|acme| &acme.external_account);
    secrets.extend(account.map(|(_, file)| file.clone()));
    secrets
}

/// Returns what the service writes or runs. jeton grants no access to these paths, and must not
/// take any away.
pub(super) fn working_paths(config: &Config) -> Vec<PathBuf> {
    let mut paths = vec![config.ledger.dir.clone(), config.admin.socket.clone()];
    let optional =
        [&config.log.audit, &config.gate_crl, &config.gate_rules, &config.public.port_share_dir];
    paths.extend(optional.into_iter().flatten().cloned());
    paths.extend(config.file.as_deref().map(copies::directory));
    paths.extend(std::env::current_exe());
    paths
}

fn control_key(config: &Config) -> Option<&Path> {
    match config.profiles.as_ref()? {
        ProfilesConfig::EasyRsa { control_key, .. } | ProfilesConfig::Issue { control_key, .. } => {
            control_key.as_ref().map(ControlKey::path)
        }
        ProfilesConfig::Directory { .. } => None,
    }
}

/// Only a service that mints sends mail.
fn mail_files(config: &Config) -> Vec<PathBuf> {
    if config.admin.signing_key.is_none() {
        return Vec::new();
    }
    config.mail.iter().flat_map(|mail| mail.files()).map(PathBuf::from).collect()
}

/// Only a service that mints talks to the sign-in provider.
fn sign_in(config: &Config) -> Option<&SignInSettings> {
    config.sign_in.as_ref().filter(|_| config.admin.signing_key.is_some())
}
