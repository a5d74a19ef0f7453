//! Decrypts private keys in OpenSSL's traditional PEM, which easy-rsa 3.0 writes. Pure.
//!
//! ```text
//! Proc-Type: 4,ENCRYPTED
//! DEK-Info: AES-256-CBC,<initialization vector in hex>
//! ```
//!
//! Its key derivation is one round of MD5, so jeton never writes this format.
//!
//! Source: RFC 1421, section 4.6.1; OpenSSL 3.0, `PEM_do_header` and `EVP_BytesToKey`.

use aes::{Aes128, Aes192, Aes256};
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use data_encoding::HEXUPPER_PERMISSIVE;
use des::{Des, TdesEde3};
use md5::{Digest as _, Md5};
use pkcs8::der::Decode as _;
use pkcs8::der::asn1::AnyRef;
use zeroize::Zeroizing;

use super::KeyFileError;
use crate::x509::pem::Pem;

/// How many bytes at the start of the initialization vector are the salt.
const SALT_LEN: usize = 8;

/// The most bytes of a cipher's name that a message shows.
const CIPHER_NAME_LEN_MAX: usize = 20;

/// Decrypts the key in `block`, and returns its DER.
pub(super) fn decrypt(
    block: &Pem<'_>,
    passphrase: Option<&str>,
) -> Result<Zeroizing<Vec<u8>>, KeyFileError> {
    let header = block.header("DEK-Info").ok_or(KeyFileError::Malformed)?;
    let (cipher, iv) = header.split_once(',').ok_or(KeyFileError::Malformed)?;
    let iv =
        HEXUPPER_PERMISSIVE.decode(iv.trim().as_bytes()).map_err(|_| KeyFileError::Malformed)?;
    let mut key = block.decode().ok_or(KeyFileError::Malformed)?;

    match cipher.to_ascii_uppercase().as_str() {
        "AES-128-CBC" => decrypt_cbc::<Aes128>(&mut key, &iv, passphrase)?,
        "AES-192-CBC" => decrypt_cbc::<Aes192>(&mut key, &iv, passphrase)?,
        "AES-256-CBC" => decrypt_cbc::<Aes256>(&mut key, &iv, passphrase)?,
        "DES-EDE3-CBC" => decrypt_cbc::<TdesEde3>(&mut key, &iv, passphrase)?,
        "DES-CBC" => decrypt_cbc::<Des>(&mut key, &iv, passphrase)?,
        _ => return Err(unknown_cipher(cipher)),
    }

    // CBC has no checksum: one wrong passphrase in 256 gives valid padding and wrong bytes.
    Vec::<AnyRef<'_>>::from_der(&key).map_err(|_| KeyFileError::WrongPassphrase)?;
    Ok(key)
}

/// Decrypts `bytes` in place, and removes the padding.
fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(
    bytes: &mut Vec<u8>,
    iv: &[u8],
    passphrase: Option<&str>,
) -> Result<(), KeyFileError> {
    if iv.len() != C::block_size() || !bytes.len().is_multiple_of(C::block_size()) {
        return Err(KeyFileError::Malformed);
    }
    let salt = iv.first_chunk().ok_or(KeyFileError::Malformed)?;
    let passphrase = passphrase.ok_or(KeyFileError::PassphraseNeeded)?;

    let key = derive_key(passphrase, *salt, C::key_size());
    let len = cbc::Decryptor::<C>::new_from_slices(&key, iv)
        .map_err(|_| KeyFileError::Malformed)?
        .decrypt_padded::<Pkcs7>(bytes)
        .map_err(|_| KeyFileError::WrongPassphrase)?
        .len();
    bytes.truncate(len);
    Ok(())
}

/// Returns `len` bytes. Each block is the MD5 of the block before it, the passphrase and the salt.
fn derive_key(passphrase: &str, salt: [u8; SALT_LEN], len: usize) -> Zeroizing<Vec<u8>> {
    // The capacity suffices, so no reallocation leaves an unwiped copy.
    let mut key = Zeroizing::new(Vec::with_capacity(len + Md5::output_size()));
    while key.len() < len {
        let previous = key.rchunks(Md5::output_size()).next().unwrap_or_default();
        let hash = Md5::new().chain_update(previous).chain_update(passphrase).chain_update(salt);
        key.extend_from_slice(&hash.finalize());
    }
    key.truncate(len);
    key
}

/// Shows `name` only if it looks like the name of a cipher. In a damaged file it could be anything.
fn unknown_cipher(name: &str) -> KeyFileError {
    let is_plain = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '-';
    if name.len() <= CIPHER_NAME_LEN_MAX && name.contains('-') && name.chars().all(is_plain) {
        KeyFileError::Encryption(name.to_owned())
    } else {
        KeyFileError::Encryption("an unknown cipher".to_owned())
    }
}
