//! `jeton-mint keygen`: creates a key pair.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_core::token::KeyPurpose;

use crate::keys::file;
use crate::keys::passphrase::{Passphrase, PassphraseArgs};
use crate::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton-mint keygen laptop.pem              # also writes laptop.pub.pem
  jeton-mint keygen --encrypt laptop.pem    # asks for a passphrase

Existing files are never overwritten. On Windows, the key inherits the permissions of its
folder, so keep it in your user profile.";

/// Create a key pair and print its id
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct KeygenArgs {
    /// New file for the private key, such as laptop.pem
    file: PathBuf,

    /// Encrypt the private key with a passphrase; --passphrase-file implies it
    #[arg(long)]
    encrypt: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

pub(super) fn run(args: &KeygenArgs) -> Result<(), Failure> {
    if args.file == Path::new("-") {
        return Err(Failure::say(
            "keygen does not print private keys",
            "name a file, such as laptop.pem",
        ));
    }
    let is_encrypted = args.encrypt || args.passphrase.names_a_file();
    let passphrase = is_encrypted.then(|| args.passphrase.read_new()).transpose()?;
    let encryption = passphrase.as_ref().map(Passphrase::encryption).transpose()?;
    let key = file::create(&args.file, encryption.as_ref())?;

    output::show(&format!("{}\n", key.id()))?;
    let public = file::public_path(&args.file);
    let name = shell::path(public.file_name().unwrap_or_default().as_ref());
    let option = match file::implied_purpose(&args.file) {
        KeyPurpose::Profile => "",
        KeyPurpose::Admin => {
            output::remark(
                "Its name begins with `admin-`, so this key is for administering the server. To \
                 mint links, choose another name.",
            );
            "--purpose admin "
        }
    };
    output::remark(&format!(
        "SHA-256: {}\nCopy {} to the server, and run there: jeton key trust {option}{name}",
        key.sha256(),
        public.display()
    ));
    Ok(())
}
