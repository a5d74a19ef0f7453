//! Runs the binary in an empty directory. These tests must also pass on macOS and Windows.
#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "tests read their own files")]

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use jeton_core::keyring::{Keyring, decode_public};
use jeton_core::token::{Claims, KeyPurpose, ProfileKind, Purpose, TrustedKey, UseLimit, verify};
use serde_json::Value;
use tempfile::TempDir;

const MINT: &str = "--key laptop.pem --public-url https://vpn.example.com --user alice";

/// A name needs a time zone database, which a Linux container may lack.
const TOKYO: &str = if cfg!(target_os = "linux") { "JST-9" } else { "Asia/Tokyo" };

struct Laptop(TempDir);

impl Laptop {
    fn empty() -> Self {
        Self(TempDir::new().unwrap())
    }

    fn with_key() -> Self {
        let laptop = Self::empty();
        laptop.succeeds("keygen laptop.pem");
        laptop
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn run(&self, arguments: &str) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_jeton-mint"));
        command.args(arguments.split_whitespace()).current_dir(&self.0);
        command
            .env("TZ", TOKYO)
            .env("NO_COLOR", "1")
            .env_remove("JETON_PASSPHRASE")
            .output()
            .unwrap()
    }

    /// Returns stdout.
    fn succeeds(&self, arguments: &str) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "{arguments}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn fails(&self, arguments: &str, reason: &str) {
        let output = self.run(arguments);
        assert_eq!(output.status.code(), Some(1), "{arguments}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(reason), "{output:?}");
    }

    /// Mints a link, and verifies it with the public key as a server would.
    fn claims(&self, options: &str) -> Claims {
        let link: Value =
            self.succeeds(&format!("{MINT} --format json {options}")).parse().unwrap();
        let key = decode_public(&self.read("laptop.pub.pem")).unwrap();
        let keys = Keyring::new([("key".into(), TrustedKey { purpose: KeyPurpose::Profile, key })]);
        verify(link["token"].as_str().unwrap(), &keys.unwrap()).unwrap().claims().clone()
    }
}

/// Returns `text` as Windows editors and PowerShell save it, and as copied from a console.
fn saved_on_windows(text: &str) -> [Vec<u8>; 5] {
    let crlf = text.replace('\n', "\r\n");
    let marked = format!("\u{feff}{crlf}");
    [
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into_bytes(),
        crlf.into_bytes(),
        text.replace('\n', "  \r\n").into_bytes(),
    ]
}

#[test]
fn the_options_become_the_claims() {
    let laptop = Laptop::with_key();
    let default = laptop.claims("");
    assert_eq!(default.user.as_str(), "alice");
    assert_eq!((default.uses, default.lifetime.seconds()), (UseLimit::ONCE, 3_600));

    for kind in ProfileKind::ALL {
        let limits = "--uses 3 --expires 2d --network 192.0.2.0/24";
        let claims = laptop.claims(&format!("--profile-type {kind} --allow-autologin {limits}"));
        assert_eq!(claims.purpose, Purpose::Profile(kind));
        assert_eq!((claims.uses.count(), claims.lifetime.seconds()), (Some(3), 172_800));
        assert_eq!(claims.network.unwrap().to_string(), "192.0.2.0/24");
    }
}

#[test]
fn keygen_overwrites_neither_file_and_leaves_no_half_of_a_pair() {
    for existing in ["laptop.pem", "laptop.pub.pem"] {
        let laptop = Laptop::empty();
        fs::write(laptop.path(existing), "old").unwrap();
        laptop.fails("keygen laptop.pem", &format!("{existing} already exists"));
        assert_eq!(laptop.read(existing), "old");
        assert_eq!(fs::read_dir(&laptop.0).unwrap().count(), 1);
    }
}

#[test]
fn reads_keys_that_were_saved_on_windows() {
    let laptop = Laptop::with_key();
    let [private, public] =
        ["laptop.pem", "laptop.pub.pem"].map(|name| saved_on_windows(&laptop.read(name)));
    for (private, public) in private.iter().zip(public) {
        fs::write(laptop.path("laptop.pem"), private).unwrap();
        fs::write(laptop.path("laptop.pub.pem"), public).unwrap();
        let link = laptop.succeeds(&format!("{MINT} --format share"));
        let shown = laptop.succeeds(&format!("inspect --keys laptop.pub.pem {link}"));
        assert!(shown.contains("signature  valid"), "{shown}");
    }
}

#[test]
fn an_encrypted_key_needs_its_passphrase_in_any_encoding() {
    let laptop = Laptop::empty();
    laptop.fails("keygen --encrypt laptop.pem", "passphrase");
    let passphrase = "gr\u{fc}ner Tee\n";
    jeton_core::os::durable::write_new(&laptop.path("secret"), 0o600, passphrase.as_bytes())
        .unwrap();
    laptop.succeeds("keygen laptop.pem --passphrase-file secret");
    laptop.fails(MINT, "no passphrase was given");

    let [utf16, ..] = saved_on_windows(passphrase);
    fs::write(laptop.path("secret"), utf16).unwrap();
    assert_eq!(laptop.claims("--passphrase-file secret").user.as_str(), "alice");

    for (text, words) in [
        ("Tee \n", "ends with a space"),
        ("Tee\r", "ends with a space"),
        ("Tee\r\n", "check the passphrase"),
    ] {
        fs::write(laptop.path("secret"), text).unwrap();
        laptop.fails(&format!("{MINT} --passphrase-file secret"), words);
    }
}

#[test]
fn names_utf16_without_a_byte_order_mark() {
    let unmarked = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    let laptop = Laptop::empty();
    jeton_core::os::durable::write_new(&laptop.path("secret"), 0o600, b"tea\n").unwrap();
    laptop.succeeds("keygen laptop.pem --passphrase-file secret");

    fs::write(laptop.path("secret"), unmarked("tea\n")).unwrap();
    laptop.fails(&format!("{MINT} --passphrase-file secret"), "UTF-16");
    laptop.fails("keygen other.pem --passphrase-file secret", "UTF-16");

    fs::write(laptop.path("laptop.pem"), unmarked(&laptop.read("laptop.pem"))).unwrap();
    laptop.fails(MINT, "UTF-16");
}

#[test]
fn a_key_that_was_encrypted_with_nuls_still_opens() {
    let laptop = Laptop::with_key();
    let key = jeton_core::keyring::decode_private(&laptop.read("laptop.pem"), None).unwrap();
    let passphrase = "t\0e\0a\0";
    let encryption = jeton_core::keyring::Encryption { passphrase, salt: [1; 16], iv: [2; 16] };
    let encrypted = jeton_core::keyring::encode_private(&key, Some(&encryption));
    fs::write(laptop.path("laptop.pem"), encrypted).unwrap();
    jeton_core::os::durable::write_new(&laptop.path("secret"), 0o600, passphrase.as_bytes())
        .unwrap();
    assert_eq!(laptop.claims("--passphrase-file secret").user.as_str(), "alice");
}

#[test]
fn names_the_cause_of_a_mistake() {
    let laptop = Laptop::with_key();
    laptop.succeeds("keygen other.pem");
    fs::write(laptop.path("empty.pem"), "").unwrap();
    let link = laptop.succeeds(&format!("{MINT} --format url"));
    for (arguments, reason) in [
        (MINT.replace("laptop.pem", "laptop.pub.pem"), "found a PUBLIC KEY"),
        (MINT.replace("laptop.pem", "missing.pem"), "cannot read missing.pem"),
        (format!("{MINT} --profile-type autologin"), "--allow-autologin"),
        (format!("{MINT} --expires 2001-01-01"), "in the past"),
        (format!("inspect {link} --keys laptop.pem"), "contains a private key"),
        (format!("inspect {link} --keys other.pub.pem"), "not trusted"),
        (format!("inspect {link} --keys empty.pem"), "does not contain a key"),
    ] {
        laptop.fails(&arguments, reason);
    }
    assert_eq!(laptop.run("--user alice").status.code(), Some(2));
}

#[test]
fn prints_the_local_time_to_stdout_and_the_qr_code_to_stderr() {
    let output = Laptop::with_key().run(&format!("{MINT} --qr"));
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(stdout.ends_with(" JST)\n") && stdout.is_ascii(), "{stdout}");
    assert!(stderr.contains('\u{2588}'), "{stderr}");
}

#[cfg(unix)]
#[test]
fn refuses_a_private_key_that_others_can_read() {
    use std::os::unix::fs::PermissionsExt as _;

    let laptop = Laptop::with_key();
    fs::set_permissions(laptop.path("laptop.pem"), fs::Permissions::from_mode(0o644)).unwrap();
    laptop.fails(MINT, "chmod 600 laptop.pem");
}
