//! The public items of `jeton::keyring`.

use std::error::Error;
use std::fmt::Debug;
use std::fs::Metadata;
use std::io;
use std::path::{Path, PathBuf};

use jeton::keyring::{
    Encryption, FILE_LEN_MAX, KeyFileError, KeyPair, Keyring, KeyringError, RETIRED, SigningKeys,
    StoredKey, decode_any_private, decode_private, decode_public, encode_any_private,
    encode_private, encode_public, is_private, list, purpose_and_id, read_any_private,
    read_private, retire, write_new,
};
use jeton::token::{
    KeyError, KeyId, KeyPurpose, SigningKey, TrustedKey, TrustedKeys, VerifyingKey,
};
use zeroize::Zeroizing;

functions! {
    fn Keyring::has(a: &Keyring, b: KeyPurpose) -> bool;
    fn Keyring::is_empty(a: &Keyring) -> bool;
    fn Keyring::iter(a: &Keyring) -> impl Iterator<Item = (&Path, &TrustedKey)>;
    fn Keyring::len(a: &Keyring) -> usize;
    fn Keyring::load(a: &Path) -> Result<Keyring, KeyringError>;
    fn Keyring::new(a: impl IntoIterator<Item = (PathBuf, TrustedKey)>) -> Result<Keyring,
        KeyringError>;
    fn SigningKeys::choose(a: &SigningKeys, b: KeyPurpose, c: Option<KeyId>) -> Result<&StoredKey,
        KeyringError>;
    fn SigningKeys::iter(a: &SigningKeys) -> impl Iterator<Item = &StoredKey>;
    fn SigningKeys::load(a: &Path, b: Option<&str>) -> Result<SigningKeys, KeyringError>;
    fn SigningKeys::load_for(a: &Path, b: &[KeyPurpose], c: Option<&str>) -> Result<SigningKeys,
        KeyringError>;
    fn decode_any_private(a: &str, b: Option<&str>) -> Result<Zeroizing<Vec<u8>>, KeyFileError>;
    fn decode_private(a: &str, b: Option<&str>) -> Result<SigningKey, KeyFileError>;
    fn decode_public(a: &str) -> Result<VerifyingKey, KeyFileError>;
    fn encode_any_private(a: &[u8], b: Option<&Encryption<'_>>) -> Result<Zeroizing<String>,
        KeyFileError>;
    fn encode_private(a: &SigningKey, b: Option<&Encryption<'_>>) -> Zeroizing<String>;
    fn encode_public(a: &VerifyingKey) -> String;
    fn is_private(a: &Metadata) -> bool;
    fn list(a: &Path) -> Result<Vec<PathBuf>, KeyringError>;
    fn purpose_and_id(a: &Path) -> Option<(KeyPurpose, Option<KeyId>)>;
    fn read_any_private(a: &Path, b: Option<&str>) -> Result<Zeroizing<Vec<u8>>, KeyringError>;
    fn read_private(a: &Path, b: Option<&str>) -> Result<SigningKey, KeyringError>;
    fn retire(a: &Path, b: KeyId, c: Option<&str>) -> Result<PathBuf, KeyringError>;
    fn write_new(a: &Path, b: &Path, c: KeyPurpose, d: &SigningKey, e: Option<&Encryption<'_>>) ->
        Result<KeyPair, KeyringError>;
}

constructors! {
    Encryption { passphrase: &str, salt: [u8; 16], iv: [u8; 16] };
    KeyFileError::Algorithm(String);
    KeyFileError::DamagedBlock;
    KeyFileError::Der;
    KeyFileError::DerivationCost;
    KeyFileError::Encryption(String);
    KeyFileError::Label { expected: &'static str, found: &'static str };
    KeyFileError::Malformed;
    KeyFileError::NoKey;
    KeyFileError::PassphraseNeeded;
    KeyFileError::Pem;
    KeyFileError::Pkcs12;
    KeyFileError::PublicHalf;
    KeyFileError::PublicKey(KeyError);
    KeyFileError::SeveralKeys;
    KeyFileError::WrongPassphrase;
    KeyPair { private: PathBuf, public: PathBuf };
    KeyringError::Ambiguous { first: PathBuf, second: PathBuf };
    KeyringError::Duplicate { id: KeyId, first: PathBuf, second: PathBuf };
    KeyringError::Exists(PathBuf);
    KeyringError::Exposed(PathBuf);
    KeyringError::File { path: PathBuf, source: KeyFileError };
    KeyringError::Io { action: &'static str, path: PathBuf, source: io::Error };
    KeyringError::NoPrivateKey { path: PathBuf, id: KeyId };
    KeyringError::NoPurpose { path: PathBuf, expected: &'static str };
    KeyringError::NoSigningKey { path: PathBuf, purpose: KeyPurpose, id: Option<KeyId> };
    KeyringError::NotAFile(PathBuf);
    KeyringError::TooLarge(PathBuf);
    KeyringError::Writable(PathBuf);
}

const _: usize = FILE_LEN_MAX;
const _: &str = RETIRED;
const _: fn(StoredKey) -> KeyPurpose = |value| value.purpose;
const _: fn(StoredKey) -> SigningKey = |value| value.key;
const _: fn(StoredKey) -> PathBuf = |value| value.path;

traits! {
    Encryption<'static>: [Send + Sync];
    KeyFileError: [Clone + Eq + Error + Send + Sync];
    KeyPair: [Clone + Debug + Eq + Send + Sync];
    Keyring: [Clone + Debug + Default + Eq + Send + Sync + TrustedKeys];
    KeyringError: [Error + Send + Sync];
    SigningKeys, StoredKey: [Debug + Send + Sync];
}
