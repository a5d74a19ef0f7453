//! The passphrase of an encrypted signing key, from a file, the environment or a terminal. It is
//! never taken from the command line, because `ps` and the shell history show that.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Encryption, KeyFileError, KeyringError};
use jeton_core::os::{input, random};
use jeton_core::text::encoding::{self, EncodingError};
use jeton_core::text::shell;
use zeroize::Zeroizing;

/// The variable with the passphrase, if there is no passphrase file.
const VARIABLE: &str = "JETON_PASSPHRASE";

/// The maximum length of a passphrase file, in bytes.
const LEN_MAX: usize = 4_096;

/// How often the passphrase of a CA's key can be typed, as with sudo.
const ATTEMPTS_MAX: u8 = 3;

/// The hint for a missing passphrase.
pub(super) const HOW_TO_GIVE: &str =
    "give it with --passphrase-file FILE or in the variable JETON_PASSPHRASE";

const BOM: &str = "\u{feff}";

/// The passphrase, if there is one. It is wiped when dropped.
#[derive(Clone)]
pub struct Passphrase(Option<Zeroizing<String>>);

impl Passphrase {
    /// Returns no passphrase, regardless of the environment.
    pub const fn none() -> Self {
        Self(None)
    }

    /// Returns the passphrase without the byte order mark of its file.
    pub fn as_str(&self) -> Option<&str> {
        self.0.as_deref().map(|text| text.strip_prefix(BOM).unwrap_or(text))
    }

    /// Returns the passphrase that opens the private key in `path`, of any algorithm. If the key
    /// needs one and there is none, asks for it on the terminal, if there is one.
    pub fn opening(&self, path: &Path) -> Result<Self, KeyringError> {
        let mut attempts = 1;
        loop {
            let opened = self.or_typed(|passphrase| {
                keyring::read_any_private(path, passphrase.as_str())?;
                Ok(passphrase.clone())
            });
            let is_mistyped = self.0.is_none()
                && matches!(
                    opened,
                    Err(KeyringError::File { source: KeyFileError::WrongPassphrase, .. })
                );
            if !is_mistyped || attempts == ATTEMPTS_MAX {
                return opened;
            }

            attempts += 1;
            // The next question fails, too, if the terminal is gone.
            let _ = writeln!(io::stderr(), "The passphrase is wrong. Try again.");
        }
    }

    /// Returns how to encrypt a new key with this passphrase.
    pub fn encryption(&self) -> Result<Encryption<'_>, Failure> {
        let passphrase = self.as_str().filter(|text| !text.is_empty()).ok_or_else(|| {
            Failure::say("the passphrase to encrypt the key with is missing", HOW_TO_GIVE)
        })?;
        self.check_encoding()?;
        Ok(Encryption { passphrase, salt: random::bytes()?, iv: random::bytes()? })
    }

    /// Rejects a passphrase whose file is UTF-16 without a byte order mark, which passes as UTF-8
    /// with NULs. Nobody can type that, but it still opens a key that was encrypted with it.
    pub(super) fn check_encoding(&self) -> Result<(), Failure> {
        if self.as_str().is_some_and(|text| text.contains('\0')) {
            return Err(Failure::say(
                "the passphrase file has NUL characters, so it may be UTF-16 without a byte order mark",
                EncodingError::Utf16.remedy(),
            ));
        }
        Ok(())
    }

    /// Returns `true` if the passphrase ends with a space or a CR, which an editor does not show.
    pub(super) fn ends_with_blank(&self) -> bool {
        self.as_str().is_some_and(|text| text.ends_with(char::is_whitespace))
    }

    /// Reads a key. If it needs a passphrase and there is none, asks for it on the terminal, if
    /// there is one.
    pub fn or_typed<T>(
        &self,
        read: impl Fn(&Self) -> Result<T, KeyringError>,
    ) -> Result<T, KeyringError> {
        match read(self) {
            Err(KeyringError::File { path, source: KeyFileError::PassphraseNeeded })
                if io::stderr().is_terminal() =>
            {
                let question = format!("Passphrase of {}: ", path.display());
                match rpassword::prompt_password(question) {
                    Ok(typed) => read(&Self(Some(Zeroizing::new(typed)))),
                    Err(_) => {
                        Err(KeyringError::File { path, source: KeyFileError::PassphraseNeeded })
                    }
                }
            }
            // A stored key may have the mark as a part of its passphrase, as OpenSSL reads it.
            Err(error @ KeyringError::File { source: KeyFileError::WrongPassphrase, .. }) => {
                let marked = self.0.as_deref().filter(|text| text.starts_with(BOM));
                let marked = marked.map(|text| Self(Some(Zeroizing::new([BOM, text].concat()))));
                marked.map_or(Err(error), |marked| read(&marked))
            }
            result => result,
        }
    }
}

/// The options that say where the passphrase is.
#[derive(Debug, Default, clap::Args)]
pub struct PassphraseArgs {
    /// File whose first line is the passphrase of an encrypted signing key [default: the variable
    /// JETON_PASSPHRASE]
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    passphrase_file: Option<PathBuf>,
}

impl PassphraseArgs {
    /// Returns what `--passphrase-file` with `path` gives.
    pub const fn file(path: PathBuf) -> Self {
        Self { passphrase_file: Some(path) }
    }

    /// Returns `true` if the command line names a passphrase file.
    pub const fn names_a_file(&self) -> bool {
        self.passphrase_file.is_some()
    }

    /// Reads the passphrase, unless it comes from a pipe, which can be read only once.
    pub fn peek(&self) -> Result<Passphrase, Failure> {
        if self.passphrase_file.as_ref().is_some_and(|path| !path.is_file()) {
            return Ok(Passphrase::none());
        }
        self.read()
    }

    /// Reads the passphrase, if there is one.
    pub fn read(&self) -> Result<Passphrase, Failure> {
        let passphrase = match &self.passphrase_file {
            Some(path) => Some(from_file(path)?),
            None => from_variable(std::env::var_os(VARIABLE))?,
        };
        Ok(Passphrase(passphrase))
    }

    /// Reads the passphrase for a new key. If there is none, asks for it twice on a terminal.
    pub fn read_new(&self) -> Result<Passphrase, Failure> {
        let given = self.read()?;
        if given.0.is_some() || !io::stdin().is_terminal() || !io::stderr().is_terminal() {
            return Ok(given);
        }
        let typed = ask("Passphrase for the new key: ")?;
        if typed != ask("Repeat the passphrase: ")? {
            return Err(Failure::say("the passphrases differ", "no key was created; try again"));
        }
        Ok(Passphrase(Some(typed)))
    }
}

fn ask(question: &str) -> Result<Zeroizing<String>, Failure> {
    let typed = rpassword::prompt_password(question);
    typed.map(Zeroizing::new).map_err(|error| {
        Failure::say(format!("cannot ask for the passphrase: {error}"), HOW_TO_GIVE)
    })
}

/// Reads the first line of a file in UTF-8 or UTF-16. On Unix, only its owner may have access.
fn from_file(path: &Path) -> Result<Zeroizing<String>, Failure> {
    let hint = "--passphrase-file must name a file whose first line is the passphrase";
    let failed = &Failure::cannot("read the passphrase file", path, hint);
    let file = File::open(path).map_err(failed)?;
    let metadata = file.metadata().map_err(failed)?;
    if cfg!(unix) && metadata.is_file() && !keyring::is_private(&metadata) {
        return Err(Failure::say(
            format!("group or others can access the passphrase file {}", path.display()),
            format!("chmod 600 {}", shell::path(path)),
        ));
    }

    let bytes = input::opened(&file, LEN_MAX).map_err(|error| {
        if error.kind() != ErrorKind::FileTooLarge {
            return failed(error);
        }
        Failure::say(
            format!("the passphrase file {} has more than {LEN_MAX} bytes", path.display()),
            "write the passphrase, and nothing else, into a file of its own",
        )
    })?;
    let utf8 = encoding::to_utf8(&bytes).map_err(|error| failed(error.into()))?;
    // `encoding::decode` would drop the byte order mark and each CR, which a key may depend on.
    let text = std::str::from_utf8(&utf8).map_err(|_| {
        failed(encoding::decode(&utf8).err().unwrap_or(EncodingError::NotUtf8 { line: 1 }).into())
    })?;

    let line = text.lines().next().unwrap_or_default();
    if line.is_empty() {
        return Err(Failure::say(
            format!("the passphrase file {} has an empty first line", path.display()),
            "write the passphrase in its first line",
        ));
    }
    Ok(Zeroizing::new(line.to_owned()))
}

/// Returns the value of the variable, or `None` if it is empty.
fn from_variable(value: Option<OsString>) -> Result<Option<Zeroizing<String>>, Failure> {
    let Some(value) = value.filter(|value| !value.is_empty()) else {
        return Ok(None);
    };
    let value = value.into_string().map_err(|_| {
        Failure::say(
            format!("{VARIABLE} is not UTF-8"),
            "use --passphrase-file, or another passphrase",
        )
    })?;
    Ok(Some(Zeroizing::new(value)))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::fs;
    use std::os::unix::ffi::OsStringExt as _;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn file(text: &str, mode: u32) -> (tempfile::TempDir, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("passphrase");
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        (directory, path)
    }

    #[test]
    fn reads_the_first_line_as_the_passphrase() {
        for text in ["correct horse", "correct horse\n", "correct horse\r\nrest"] {
            let (_directory, path) = file(text, 0o600);
            assert_eq!(*from_file(&path).unwrap(), "correct horse");
        }
        let (_directory, path) = file("\nx", 0o600);
        assert!(from_file(&path).is_err());
        let (_directory, path) = file(&"x".repeat(LEN_MAX), 0o600);
        assert_eq!(from_file(&path).unwrap().len(), LEN_MAX);
        let (_directory, path) = file(&"x".repeat(LEN_MAX + 1), 0o600);
        assert!(from_file(&path).unwrap_err().to_string().contains("more than 4096 bytes"));
    }

    #[test]
    fn refuses_a_file_that_others_can_read() {
        for mode in [0o660, 0o604] {
            let (_directory, path) = file("correct horse", mode);
            let refused = from_file(&path).unwrap_err().to_string();
            assert!(refused.contains("hint: chmod 600"), "{refused}");
            assert!(!refused.contains("horse"), "{refused}");
        }
    }

    #[test]
    fn treats_an_empty_variable_as_none() {
        assert!(from_variable(None).unwrap().is_none());
        assert!(from_variable(Some(OsString::new())).unwrap().is_none());
        assert_eq!(*from_variable(Some("x y".into())).unwrap().unwrap(), "x y");
        let latin_1 = OsString::from_vec(b"horse \xe4".to_vec());
        let refused = from_variable(Some(latin_1)).unwrap_err().to_string();
        assert!(!refused.contains("horse"), "{refused}");
    }
}
