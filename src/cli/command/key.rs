//! `jeton key`: lists, creates, trusts and retires keys.

use std::path::{Path, PathBuf};

use clap::builder::PossibleValue;
use clap::{Subcommand, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::keyring::{self, KeyringError};
use jeton_core::os::random;
use jeton_core::token::{KeyId, KeyPurpose, SigningKey, TrustedKey, VerifyingKey};
use jeton_mint::keys::file::read_public;
use jeton_mint::keys::key_files::{self, KeyFile, Place};
use jeton_mint::keys::passphrase::{Passphrase, PassphraseArgs};
use jeton_service::node::config::{Config, Keys};
use serde_json::Value;

use crate::cli::choice::one_of;
use crate::cli::global::Global;
use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::client::other_nodes;
use crate::host::key_trust::{self, KeyAcceptance};

const EXAMPLES: &str = "\
Examples:
  jeton key list
  jeton key new                              # create a key; the newest key signs
  jeton key new --encrypt --passphrase-file passphrase.txt
  jeton key trust laptop.pub.pem             # accept the links of `jeton-mint`
  jeton key retire 3f2a9c01

To rotate keys, create a new key and reload the service. With several nodes, run
`jeton setup --trust-key ID` on each other node. Only then retire the old key. Links that
it signed keep working until they expire.";

const LIST_EXAMPLES: &str = "\
Examples:
  jeton key list
  jeton key list --format json | jq -r '.[] | select(.place == \"signing\") | .id'

A key that is trusted but does not sign here belongs to another machine, or is retired and
its links still work. While the service runs on this machine, a revoked key is shown as
`revoked`; JSON and CSV have a separate field for that.

To check a key over the phone, compare all of its SHA-256. The id is only the start of it,
and another key with the same id can be made within a day.";

const NEW_EXAMPLES: &str = "\
Examples:
  jeton key new                              # for links; the newest key signs
  jeton key new --purpose admin              # for operators: `jeton admin-link`
  jeton key new --encrypt --passphrase-file passphrase.txt

Reload the service before you send the first link. With several nodes, then run
`jeton setup --trust-key ID` on each other node.";

const TRUST_EXAMPLES: &str = "\
Examples:
  jeton key trust laptop.pub.pem                  # from `jeton-mint keygen laptop.pem`
  ssh root@vpn jeton key trust - < laptop.pub.pem
  jeton key trust --purpose admin admin-laptop.pub.pem

This copies the key into `keys.trusted`, reloads the service, and checks that it has loaded
the key. Whoever has the private key can get any user's profile, so compare the SHA-256
with the one that `jeton-mint keygen` printed.";

const RETIRE_EXAMPLES: &str = "\
Examples:
  jeton key retire 3f2a9c01                  # stop signing with it; its links keep working
  jeton revoke --key 3f2a9c01                # refuse its links as well, as after a theft";

/// List, create, trust and retire the keys that sign links
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct KeyArgs {
    #[command(subcommand)]
    command: KeyCommand,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

#[derive(Subcommand)]
enum KeyCommand {
    /// List the signing keys and the trusted keys
    #[command(after_help = LIST_EXAMPLES)]
    List {
        /// Output format
        #[arg(long, value_enum, default_value_t = ListFormat::Text)]
        format: ListFormat,
    },
    /// Create a key pair and print its id
    #[command(after_help = NEW_EXAMPLES)]
    New {
        /// What the key signs: links to profiles, or sign-in links for operators
        #[arg(long, default_value = "profile", value_parser = one_of(&KeyPurpose::ALL, describe_purpose))]
        purpose: KeyPurpose,

        /// Encrypt the private key with a passphrase; --passphrase-file implies it
        #[arg(long)]
        encrypt: bool,
    },
    /// Accept the links of a key that is kept on another machine
    #[command(after_help = TRUST_EXAMPLES)]
    Trust {
        /// File with the public key, or `-` for stdin
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,

        /// What the key may sign: links to profiles, or sign-in links and commands of operators
        #[arg(long, default_value = "profile", value_parser = one_of(&KeyPurpose::ALL, describe_purpose))]
        purpose: KeyPurpose,
    },
    /// Stop signing with a key; its links keep working until they expire
    #[command(after_help = RETIRE_EXAMPLES)]
    Retire {
        /// Id of the key, from `jeton key list`
        #[arg(value_name = "KEYID")]
        id: KeyId,

        /// Retire the key even if it is the last one for its purpose
        #[arg(long)]
        last: bool,
    },
}

fn describe_purpose(purpose: KeyPurpose) -> PossibleValue {
    PossibleValue::new(purpose.as_str())
}

pub(crate) fn run(args: KeyArgs, global: &Global) -> Result<(), Failure> {
    let KeyArgs { command, passphrase } = args;
    let config = global.load()?;
    let keys = &config.keys;
    let reach = KeyReach::of(&config);
    match command {
        KeyCommand::List { format } => list(&config, format),
        KeyCommand::Trust { file, purpose } => {
            trust(&config, reach, TrustedKey { purpose, key: read_public(&file)? })
        }
        KeyCommand::New { purpose, encrypt } => {
            let encrypt = encrypt || passphrase.names_a_file();
            new(keys, reach, purpose, encrypt.then_some(&passphrase))
        }
        KeyCommand::Retire { id, last } => retire(keys, reach, id, last, &passphrase),
    }
}

/// Which services verify the links of this machine's keys.
#[derive(Clone, Copy, Eq, PartialEq)]
enum KeyReach {
    ThisMachine,
    Cluster,
    /// This machine only mints.
    OtherMachine,
}

impl KeyReach {
    const fn of(config: &Config) -> Self {
        if config.cluster.listener.is_some() {
            Self::Cluster
        } else if config.profiles.is_some() {
            Self::ThisMachine
        } else {
            Self::OtherMachine
        }
    }

    /// Returns what makes the services trust a new key, whose public half is in the file `public`.
    fn steps_to_trust(self, purpose: KeyPurpose, key: &VerifyingKey, public: &Path) -> String {
        let (public, sha256) = (public.display(), key.sha256());
        match (self, purpose) {
            (Self::ThisMachine, _) => format!("Created {public}. {RELOAD}"),
            (Self::Cluster, KeyPurpose::Profile) => format!(
                "Created {public}. {RELOAD}\n\
                 The other nodes refuse its links until you then run this on each of them:\n  \
                 jeton setup --trust-key {sha256}"
            ),
            (Self::Cluster, KeyPurpose::Admin) => format!(
                "Created {public}. {RELOAD}\n\
                 Another node trusts this key only if you copy that file there, and reload it."
            ),
            (Self::OtherMachine, _) => format!(
                "Copy {public} to each machine that serves links, and run `jeton key trust \
                 --purpose {purpose} FILE` there. It must show the SHA-256 {sha256}."
            ),
        }
    }
}

const EPHEMERAL_NODES: &str = "Ephemeral nodes follow by themselves once most voters trust the key. \
    Restart those that have mounted profiles or the CA's key.";

const RELOAD: &str = "Now reload the service: systemctl reload jeton, or kill -HUP.";

fn trust(config: &Config, reach: KeyReach, key: TrustedKey) -> Result<(), Failure> {
    let (id, purpose, sha256) = (key.key.id(), key.purpose, key.key.sha256());
    output::show(&match key_trust::trust(config, key)? {
        KeyAcceptance::Now => format!("The service now trusts the {purpose} key {id}.\n"),
        KeyAcceptance::AtNextStart => format!(
            "The service is not running. It will trust the {purpose} key {id} when it starts.\n"
        ),
    })?;
    output::remark(&format!("SHA-256: {sha256}"));
    if reach == KeyReach::Cluster {
        output::remark(&match purpose {
            KeyPurpose::Profile => format!(
                "Every other persistent node refuses its links until you repeat this command there, \
                 or run:\n  jeton setup --trust-key {sha256}\n{EPHEMERAL_NODES}"
            ),
            KeyPurpose::Admin => {
                "Repeat this command on each other node that you want to administer.".to_owned()
            }
        });
    }
    Ok(())
}

/// Returns the revoked keys, or `None` if no service on this machine can be asked for them.
fn revoked_keys(config: &Config) -> Option<Vec<KeyId>> {
    let cause = match other_nodes::loaded_keys(config) {
        Ok(Some(keys)) => return Some(keys.revoked),
        Ok(None) => "no service is running on this machine".to_owned(),
        Err(failure) => failure.reason().to_owned(),
    };
    output::remark(&format!("Cannot tell which keys are revoked: {cause}."));
    None
}

fn list(config: &Config, format: ListFormat) -> Result<(), Failure> {
    let files = key_files::list(&config.keys.trusted, config.keys.signing.as_deref())?;
    let revoked = revoked_keys(config);
    let rows: Vec<_> = files.iter().map(|file| ListedKey::new(file, revoked.as_deref())).collect();
    output::show(&match format {
        ListFormat::Text => for_people(&rows).to_text(),
        ListFormat::Json => for_programs(&rows).to_json()?,
        ListFormat::Csv => for_programs(&rows).to_csv()?,
    })?;
    for id in untrusted(&files) {
        output::remark(&format!(
            "Key {id} signs but is not trusted here. The service refuses its links unless the \
             public key is in `keys.trusted`."
        ));
    }
    Ok(())
}

fn new(
    keys: &Keys,
    reach: KeyReach,
    purpose: KeyPurpose,
    lock: Option<&PassphraseArgs>,
) -> Result<(), Failure> {
    let signing = keys.signing_dir()?;
    let passphrase = lock.map(PassphraseArgs::read_new).transpose()?;
    let encryption = passphrase.as_ref().map(Passphrase::encryption).transpose()?;
    let key = SigningKey::from_seed(&zeroize::Zeroizing::new(random::bytes()?));
    let pair = keyring::write_new(&keys.trusted, signing, purpose, &key, encryption.as_ref())?;

    output::show(&format!("{}\n", key.verifying_key().id()))?;
    output::remark(&reach.steps_to_trust(purpose, key.verifying_key(), &pair.public));
    Ok(())
}

fn retire(
    keys: &Keys,
    reach: KeyReach,
    id: KeyId,
    last: bool,
    lock: &PassphraseArgs,
) -> Result<(), Failure> {
    let signing = keys.signing_dir()?;
    let files = key_files::signing(signing)?;
    if let Some(purpose) = left_without_key(&files, id)
        && !last
    {
        return Err(Failure::say(
            format!("{id} is the last key that signs {purpose} links"),
            format!(
                "create another one first: `jeton key new --purpose {purpose}`; or give --last to \
                 stop signing on this machine"
            ),
        ));
    }
    if files.iter().all(|file| file.id.is_some_and(|other| other != id)) {
        return Err(KeyringError::NoPrivateKey { path: signing.into(), id }.into());
    }
    let passphrase = lock.read()?;
    let retired = keyring::retire(signing, id, passphrase.as_str())?;

    output::show(&format!("retired {id}: {}\n", retired.display()))?;
    output::remark(&format!(
        "The key no longer signs here. Its links keep working until they expire, for at most 366 \
         days; keep its public key trusted until then.\n\
         To refuse all its links now: jeton revoke --key {id}\n\
         The service keeps minting with this key until you reload it: systemctl reload jeton, or \
         kill -HUP."
    ));
    if reach == KeyReach::Cluster {
        output::remark(
            "The other nodes need no change, if `jeton status` shows that they trust the key that \
             signs now.",
        );
    }
    Ok(())
}

/// Returns the purpose of the key `id` if no other key signs for it.
fn left_without_key(files: &[KeyFile], id: KeyId) -> Option<KeyPurpose> {
    let purpose = files.iter().find(|file| file.id == Some(id))?.purpose;
    let mut others = files.iter().filter(|file| file.id != Some(id));
    (!others.any(|file| file.purpose == purpose)).then_some(purpose)
}

/// Returns the signing keys that are not trusted here.
fn untrusted(files: &[KeyFile]) -> impl Iterator<Item = KeyId> {
    let at = |place| files.iter().filter(move |file| file.place == place);
    let trusted = move |id: &KeyId| at(Place::Trusted).any(|file| file.id == Some(*id));
    at(Place::Signing).filter_map(|file| file.id).filter(move |id| !trusted(id))
}

/// A row of `key list`.
struct ListedKey {
    file: KeyFile,
    /// `None` if the revoked keys or the ID of this key are unknown.
    is_revoked: Option<bool>,
}

impl ListedKey {
    fn new(file: &KeyFile, revoked: Option<&[KeyId]>) -> Self {
        let is_revoked = revoked.zip(file.id).map(|(revoked, id)| revoked.contains(&id));
        Self { file: file.clone(), is_revoked }
    }
}

fn for_people(rows: &[ListedKey]) -> Table {
    table(
        rows,
        |row| row.file.id.map_or_else(|| "?".into(), |id| id.to_string().into()),
        |row| if row.is_revoked == Some(true) { "revoked" } else { row.file.place.as_str() }.into(),
    )
    .without("revoked")
}

fn for_programs(rows: &[ListedKey]) -> Table {
    table(
        rows,
        |row| row.file.id.map(|id| id.to_string()).into(),
        |row| row.file.place.as_str().into(),
    )
}

fn table(rows: &[ListedKey], id: fn(&ListedKey) -> Value, place: fn(&ListedKey) -> Value) -> Table {
    Table::from_items(
        rows,
        &[
            ("id", id),
            ("purpose", |row| row.file.purpose.as_str().into()),
            ("place", place),
            ("encrypted", |row| row.file.encrypted.into()),
            ("file", |row| row.file.path.display().to_string().into()),
            ("sha256", |row| row.file.sha256.clone().into()),
            ("revoked", |row| row.is_revoked.into()),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(id: u8, purpose: KeyPurpose, place: Place) -> KeyFile {
        let (id, path) = (Some(KeyId([id; 4])), "k.pem".into());
        KeyFile { id, sha256: None, purpose, place, encrypted: false, path }
    }

    #[test]
    fn finds_the_last_key_of_a_purpose() {
        let one = [
            file(1, KeyPurpose::Profile, Place::Signing),
            file(2, KeyPurpose::Admin, Place::Signing),
        ];
        assert_eq!(left_without_key(&one, KeyId([1; 4])), Some(KeyPurpose::Profile));
        assert_eq!(left_without_key(&one, KeyId([2; 4])), Some(KeyPurpose::Admin));
        let two = [one[0].clone(), file(3, KeyPurpose::Profile, Place::Signing)];
        assert_eq!(left_without_key(&two, KeyId([1; 4])), None);
        assert_eq!(left_without_key(&two, KeyId([9; 4])), None);
    }

    #[test]
    fn finds_signing_keys_that_are_not_trusted() {
        let files = [
            file(1, KeyPurpose::Profile, Place::Signing),
            file(1, KeyPurpose::Profile, Place::Trusted),
            file(2, KeyPurpose::Profile, Place::Signing),
            file(3, KeyPurpose::Profile, Place::Retired),
        ];
        assert_eq!(untrusted(&files).collect::<Vec<_>>(), [KeyId([2; 4])]);
    }

    #[test]
    fn retires_a_key_unless_it_is_the_last() {
        let root = tempfile::tempdir().unwrap();
        let keys = Keys {
            node_trusted: "none".into(),
            node_signing: "none".into(),
            trusted: root.path().join("trusted"),
            signing: Some(root.path().join("signing")),
        };
        let ids = || -> Vec<_> {
            let files = key_files::signing(&root.path().join("signing")).unwrap();
            files.iter().filter_map(|file| file.id).collect()
        };
        new(&keys, KeyReach::ThisMachine, KeyPurpose::Profile, None).unwrap();
        let first = ids()[0];
        let no_passphrase = PassphraseArgs::default();
        let message = retire(&keys, KeyReach::ThisMachine, first, false, &no_passphrase)
            .unwrap_err()
            .to_string();
        assert!(message.contains("is the last key that signs profile links"), "{message}");
        new(&keys, KeyReach::ThisMachine, KeyPurpose::Profile, None).unwrap();
        retire(&keys, KeyReach::ThisMachine, first, false, &no_passphrase).unwrap();
        assert!(!ids().contains(&first));
        retire(&keys, KeyReach::ThisMachine, ids()[0], true, &no_passphrase).unwrap();
        assert!(ids().is_empty());
    }
}
