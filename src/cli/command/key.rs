//! `jeton key`: lists, creates and retires keys, on the machine that mints.

use clap::Subcommand;
use clap::builder::PossibleValue;
use jeton_core::failure::Failure;
use jeton_core::keyring::{self, KeyringError};
use jeton_core::os::random;
use jeton_core::token::{KeyId, KeyPurpose, SigningKey};
use jeton_service::mint::signing::key_files::{self, KeyFile, Place};
use jeton_service::mint::signing::passphrase::{Passphrase, PassphraseArgs};
use jeton_service::node::config::Keys;
use serde_json::Value;

use crate::cli::choice::one_of;
use crate::cli::global::Global;
use crate::cli::terminal::format::ListFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;

const EXAMPLES: &str = "\
Examples:
  jeton key list
  jeton key new                              create a key; the newest key signs
  jeton key new --encrypt --passphrase-file passphrase.txt
  jeton key retire 3f2a9c01

To rotate keys, create a new key and reload the service. With several nodes, copy the public
key to each node and reload them all. Only then retire the old key. Links that it signed
keep working until they expire.";

const LIST_EXAMPLES: &str = "\
Examples:
  jeton key list
  jeton key list --format json | jq -r '.[] | select(.place == \"signing\") | .id'

A key that is trusted but does not sign here belongs to another machine, or is retired and
its links still work.

To check a key over the phone, compare all of its SHA-256. The id is only the start of it,
and another key with the same id can be made within a day.";

const NEW_EXAMPLES: &str = "\
Examples:
  jeton key new                              for links; the newest key signs
  jeton key new --purpose admin              for operators: `jeton admin-link`
  jeton key new --encrypt --passphrase-file passphrase.txt

Reload the service before you send the first link. With several nodes, copy the public key
to each node and reload them all.";

const RETIRE_EXAMPLES: &str = "\
Examples:
  jeton key retire 3f2a9c01                  stop signing with it; its links keep working
  jeton revoke --key 3f2a9c01                refuse its links as well, as after a theft";

/// List, create and retire the keys that sign links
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
    let keys = global.load()?.keys;
    match command {
        KeyCommand::List { format } => list(&keys, format),
        KeyCommand::New { purpose, encrypt } => {
            let encrypt = encrypt || passphrase.names_a_file();
            new(&keys, purpose, encrypt.then_some(&passphrase))
        }
        KeyCommand::Retire { id, last } => retire(&keys, id, last, &passphrase),
    }
}

fn list(keys: &Keys, format: ListFormat) -> Result<(), Failure> {
    let files = key_files::list(&keys.trusted, keys.signing.as_deref())?;
    output::show(&match format {
        ListFormat::Text => for_people(&files).to_text(),
        ListFormat::Json => for_programs(&files).to_json()?,
        ListFormat::Csv => for_programs(&files).to_csv()?,
    })?;
    for id in untrusted(&files) {
        output::remark(&format!(
            "Key {id} signs but is not trusted here. The service refuses its links unless the \
             public key is in `keys.trusted`."
        ));
    }
    Ok(())
}

fn new(keys: &Keys, purpose: KeyPurpose, lock: Option<&PassphraseArgs>) -> Result<(), Failure> {
    let signing = keys.signing_dir()?;
    let passphrase = lock.map(PassphraseArgs::read).transpose()?;
    let encryption = passphrase.as_ref().map(Passphrase::encryption).transpose()?;
    let key = SigningKey::from_seed(&zeroize::Zeroizing::new(random::bytes()?));
    let pair = keyring::write_new(&keys.trusted, signing, purpose, &key, encryption.as_ref())?;

    output::show(&format!("{}\n", key.verifying_key().id()))?;
    output::remark(&format!(
        "private key  {}  (keep it here)\n\
         public key   {}  (copy it to any other machine that serves links)\n\
         SHA-256      {}  (compare it there: jeton key list)\n\
         Then reload the service: systemctl reload jeton, or kill -HUP.",
        pair.private.display(),
        pair.public.display(),
        key.verifying_key().sha256(),
    ));
    Ok(())
}

fn retire(keys: &Keys, id: KeyId, last: bool, lock: &PassphraseArgs) -> Result<(), Failure> {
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

fn for_people(files: &[KeyFile]) -> Table {
    table(files, |file| file.id.map_or_else(|| "?".into(), |id| id.to_string().into()))
}

fn for_programs(files: &[KeyFile]) -> Table {
    table(files, |file| file.id.map(|id| id.to_string()).into())
}

fn table(files: &[KeyFile], id: fn(&KeyFile) -> Value) -> Table {
    Table::from_items(
        files,
        &[
            ("id", id),
            ("purpose", |file| file.purpose.as_str().into()),
            ("place", |file| file.place.as_str().into()),
            ("encrypted", |file| file.encrypted.into()),
            ("file", |file| file.path.display().to_string().into()),
            ("sha256", |file| file.sha256.clone().into()),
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
            trusted: root.path().join("trusted"),
            signing: Some(root.path().join("signing")),
        };
        let ids = || -> Vec<_> {
            let files = key_files::signing(&root.path().join("signing")).unwrap();
            files.iter().filter_map(|file| file.id).collect()
        };
        new(&keys, KeyPurpose::Profile, None).unwrap();
        let first = ids()[0];
        let no_passphrase = PassphraseArgs::default();
        let message = retire(&keys, first, false, &no_passphrase).unwrap_err().to_string();
        assert!(message.contains("is the last key that signs profile links"), "{message}");
        new(&keys, KeyPurpose::Profile, None).unwrap();
        retire(&keys, first, false, &no_passphrase).unwrap();
        assert!(!ids().contains(&first));
        retire(&keys, ids()[0], true, &no_passphrase).unwrap();
        assert!(ids().is_empty());
    }
}
