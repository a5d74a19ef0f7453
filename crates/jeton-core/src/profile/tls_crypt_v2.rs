//! tls-crypt-v2: every download has a TLS key of its own, and in it its name, which the server can
//! read before the handshake.
//!
//! ```text
//! Kc        256 bytes                                        the client's key
//! metadata  the name of the download                         see `key_metadata.rs`
//! len       length of WKc                                    2 bytes, big-endian
//! T         HMAC-SHA256(Ka, len | Kc | metadata)
//! WKc       T | AES-256-CTR(Ke, T[..16], Kc | metadata) | len
//! block     PEM(Kc | WKc)
//! ```
//!
//! `Ke` and `Ka` are the first halves of the two keys in the server's file. OpenVPN uses only
//! these. `Kc` follows from the other halves and the name of the download, so every node gives the
//! same key to the same download and no randomness is needed. Anyone who has the file can read
//! every client's key anyway.
//!
//! Source: OpenVPN, `doc/tls-crypt-v2.txt`.
//!
//! A random key could fail after the spend, and would protect no more: a holder of the server's key
//! can read all clients' keys anyway.

use aes::Aes256;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use zeroize::Zeroizing;

use super::download::Download;
use super::{key_metadata, pem};

/// The label of the server's key file.
pub(super) const SERVER_LABEL: &str = "OpenVPN tls-crypt-v2 server key";

/// The label of a client's key.
pub(super) const CLIENT_LABEL: &str = "OpenVPN tls-crypt-v2 client key";

/// The most bytes of a client's key in PEM: a user name has at most 128.
pub(super) const CLIENT_PEM_LEN_MAX: usize = 1_200;

/// The bytes of a block of SHA-256, which is the length of an HMAC key.
type HmacKey = Zeroizing<[u8; 64]>;

/// The key in the file of `tls-crypt-v2` on the server.
#[derive(Clone, Eq, PartialEq)]
pub(super) struct ServerKey {
    /// `Ke`.
    encryption: Zeroizing<[u8; 32]>,
    /// `Ka`, followed by zeros.
    authentication: HmacKey,
    /// The halves that OpenVPN does not use.
    derivation: HmacKey,
}

impl ServerKey {
    /// Reads the PEM of the server's key file: two keys of 64 bytes. Returns `None` if it is
    /// damaged.
    pub(super) fn from_pem(text: &str) -> Option<Self> {
        let blocks = pem::blocks(text);
        let bytes = blocks.iter().find(|pem| pem.label == SERVER_LABEL)?.decode()?;
        let (halves, rest) = bytes.as_chunks::<32>();
        let [encryption, unused, authentication, also_unused] = halves else { return None };
        if !rest.is_empty() {
            return None;
        }
        Some(Self {
            encryption: Zeroizing::new(*encryption),
            authentication: join(authentication, &[0; 32]),
            derivation: join(unused, also_unused),
        })
    }

    /// Returns a value that identifies this key and does not reveal it.
    pub(super) fn id(&self) -> [u8; 32] {
        hmac(
            &self.derivation,
            &[b"jeton server key id v1", &*self.encryption, &*self.authentication],
        )
    }

    /// Returns the key of one download in PEM.
    pub(super) fn client_key(&self, download: &Download<'_>) -> Zeroizing<String> {
        let key = self.derive(download);
        let metadata = key_metadata::write(download);
        let len = 32 + key.len() + metadata.len() + 2;
        let len = u16::try_from(len).unwrap_or(u16::MAX).to_be_bytes();
        let tag = hmac(&self.authentication, &[&len, &*key, &metadata]);
        let mut iv = [0; 16];
        iv.copy_from_slice(&tag[..16]);

        let mut wrapped = Zeroizing::new([&key[..], &metadata].concat());
        let mut cipher = Ctr128BE::<Aes256>::new((&*self.encryption).into(), (&iv).into());
        cipher.apply_keystream(&mut wrapped);
        to_pem(&Zeroizing::new([&key[..], &tag, &wrapped, &len].concat()))
    }

    /// Returns whether this key has wrapped the client's key in `text`; `None` if there is none.
    pub(super) fn has_wrapped(&self, text: &str) -> Option<bool> {
        let bytes = pem::blocks(text).iter().find(|pem| pem.label == CLIENT_LABEL)?.decode()?;
        let (tag, rest) = bytes.get(256..)?.split_first_chunk::<32>()?;
        let (wrapped, len) = rest.split_last_chunk::<2>()?;
        let mut plain = Zeroizing::new(wrapped.to_vec());
        let iv = tag.first_chunk::<16>()?;
        Ctr128BE::<Aes256>::new((&*self.encryption).into(), iv.into()).apply_keystream(&mut plain);
        Some(hmac(&self.authentication, &[len, &plain]) == *tag)
    }

    /// Returns `Kc`.
    fn derive(&self, download: &Download<'_>) -> Zeroizing<[u8; 256]> {
        let Download { name, key_id, .. } = download;
        let number = name.number.get().to_be_bytes();
        let mut key = Zeroizing::new([0; 256]);
        for (counter, part) in (0_u8..).zip(key.as_chunks_mut::<32>().0) {
            let name: [&[u8]; 5] =
                [b"jeton client key v1", &[counter], &key_id.0, &name.token.0, &number];
            *part = hmac(&self.derivation, &name);
        }
        key
    }
}

fn join(first: &[u8; 32], second: &[u8; 32]) -> HmacKey {
    let mut key = Zeroizing::new([0; 64]);
    for (byte, from) in key.iter_mut().zip(first.iter().chain(second)) {
        *byte = *from;
    }
    key
}

fn hmac(key: &HmacKey, parts: &[&[u8]]) -> [u8; 32] {
    let mut hmac = Hmac::<Sha256>::new((&**key).into());
    parts.iter().for_each(|part| hmac.update(part));
    hmac.finalize().into_bytes().into()
}

/// The PEM encoder of `pkcs8` refuses the hyphens in this label, and that of `rcgen` leaves unwiped
/// copies.
fn to_pem(bytes: &[u8]) -> Zeroizing<String> {
    // Large enough, so that no reallocation leaves an unwiped copy.
    let mut text = Zeroizing::new(String::with_capacity(CLIENT_PEM_LEN_MAX));
    text.extend(["-----BEGIN ", CLIENT_LABEL, "-----\n"]);
    // 48 bytes make a line of 64 characters.
    for line in bytes.chunks(48) {
        BASE64_STANDARD.encode_string(line, &mut text);
        text.push('\n');
    }
    text.extend(["-----END ", CLIENT_LABEL, "-----\n"]);
    text
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::profile::{DownloadName, KeyMetadata, UseNumber};
    use crate::token::{Batch, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};

    /// Made by `openvpn --genkey tls-crypt-v2-server`, for this test only.
    const SERVER: &str = include_str!("../../../../tests/data/unsafe-test-tls-crypt-v2-server.key");

    fn alice() -> KeyMetadata {
        KeyMetadata {
            made_at: UnixSeconds::new(1_800_000_000),
            token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([2; 4]), [3; 12]) },
            number: 7,
            kind: ProfileKind::Autologin,
            user: UserName::new("alice").unwrap(),
        }
    }

    fn client_key(of: &KeyMetadata) -> Vec<u8> {
        let name = DownloadName { token: of.token.nonce, number: UseNumber::Counted(of.number) };
        let KeyMetadata { made_at: at, token, kind, user, .. } = of;
        let download = Download { name, key_id: token.key_id, kind: *kind, user, at: *at };
        let pem = ServerKey::from_pem(SERVER).unwrap().client_key(&download);
        assert!(pem.len() <= CLIENT_PEM_LEN_MAX, "{}", pem.len());
        let blocks = pem::blocks(&pem);
        assert_eq!(blocks[0].label, CLIENT_LABEL);
        blocks[0].decode().unwrap().to_vec()
    }

    /// As OpenVPN does it, with the key file's bytes.
    fn unwrap(wrapped: &[u8]) -> (Vec<u8>, Vec<u8>) {
        let server = pem::blocks(SERVER)[0].decode().unwrap();
        let (body, len) = wrapped.split_at(wrapped.len() - 2);
        assert_eq!(usize::from(u16::from_be_bytes([len[0], len[1]])), wrapped.len());
        let (tag, body) = body.split_at(32);
        let mut plain = body.to_vec();
        let mut cipher = Ctr128BE::<Aes256>::new_from_slices(&server[..32], &tag[..16]).unwrap();
        cipher.apply_keystream(&mut plain);
        let mut hmac = Hmac::<Sha256>::new_from_slice(&server[64..96]).unwrap();
        hmac.update(len);
        hmac.update(&plain);
        hmac.verify_slice(tag).unwrap();
        let metadata = plain.split_off(256);
        (plain, metadata)
    }

    #[test]
    fn the_metadata_has_the_documented_bytes() {
        let (_, metadata) = unwrap(&client_key(&alice())[256..]);
        let expected = [
            &b"\x01\0\0\0\0\x6b\x49\xd2\0jt1\x01\x01\x01\x01\x02\x02\x02\x02"[..],
            &[3; 12],
            b"\0\0\0\x07\x01alice",
        ];
        assert_eq!(metadata, expected.concat());
    }

    proptest! {
        #[test]
        fn the_server_reads_the_key_and_the_name_of_any_download(
            at: u64, key_id: [u8; 4], nonce: [u8; 16], number: u32, kind in 0..3_usize,
            user in "[^/\\\\\\pC.]{1,32}",
        ) {
            let download = KeyMetadata {
                made_at: UnixSeconds::new(at),
                token: TokenId { key_id: KeyId(key_id), nonce: Nonce(nonce) },
                number,
                kind: ProfileKind::ALL[kind],
                user: UserName::new(user).unwrap(),
            };
            let bytes = client_key(&download);
            let (key, metadata) = unwrap(&bytes[256..]);
            prop_assert_eq!(key, &bytes[..256]);
            prop_assert_eq!(metadata[0], 1);
            prop_assert_eq!(KeyMetadata::read(&metadata[1..]), Some(download));
        }
    }

    #[test]
    fn each_download_has_its_own_key_and_keeps_it() {
        let longest = UserName::new("u".repeat(UserName::LEN_MAX)).unwrap();
        let one = KeyMetadata { user: longest, ..alice() };
        let later = KeyMetadata { made_at: UnixSeconds::new(1_900_000_000), ..one.clone() };
        let other = KeyMetadata { number: 8, ..one.clone() };
        assert_eq!(client_key(&one)[..256], client_key(&later)[..256]);
        assert_ne!(client_key(&one)[..256], client_key(&other)[..256]);
    }

    #[test]
    fn rejects_damaged_server_keys() {
        let short = SERVER.lines().filter(|line| !line.ends_with('=')).collect::<Vec<_>>();
        for text in ["", &SERVER.replace("server", "client"), &short.join("\n")] {
            assert!(ServerKey::from_pem(text).is_none(), "{text}");
        }
    }
}
