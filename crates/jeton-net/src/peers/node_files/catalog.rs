//! The files that a node may pass on to another. Pure.

use jeton_core::text::hex;
use jeton_core::x509::{self, KeySearch};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::settings::section_of;

/// A file that a setting names.
#[derive(Debug, Eq, PartialEq)]
pub struct NodeFile {
    pub setting: &'static str,
    /// Where a new node stores it, in the directory of `jeton.toml`.
    pub place: &'static str,
    /// What messages call it. A node has at most one file with each title.
    pub title: &'static str,
    /// `false` for a part of a PKI, which the administrator copies.
    pub is_passed_on: bool,
    part: FilePart,
}

/// What is taken from a file. A file of certificates may also hold a private key, which stays.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum FilePart {
    All,
    AllSecret,
    Certificates,
    OpenVpnKey,
    PrivateKey,
}

pub const TEMPLATE: NodeFile =
    passed_on("profiles.template", "client-template.txt", "template", FilePart::All);

pub const CA_CERTIFICATE: NodeFile =
    passed_on("profiles.ca_cert", "ca/ca.crt", "CA certificate", FilePart::Certificates);

pub const LINKS_CERTIFICATE: NodeFile =
    passed_on("public.tls_cert", "tls/cert.pem", "HTTPS certificate", FilePart::Certificates);

pub const LINKS_KEY: NodeFile = passed_on(
    "public.tls_key",
    "tls/key.pem",
    "key of the HTTPS certificate",
    FilePart::PrivateKey,
);

const fn passed_on(
    setting: &'static str,
    place: &'static str,
    title: &'static str,
    part: FilePart,
) -> NodeFile {
    NodeFile { setting, place, title, is_passed_on: true, part }
}

const fn tls_key(setting: &'static str) -> NodeFile {
    passed_on(setting, "control-channel.key", "TLS key", FilePart::OpenVpnKey)
}

impl NodeFile {
    pub const ALL: &'static [Self] = &[
        TEMPLATE,
        tls_key("profiles.tls_crypt"),
        tls_key("profiles.tls_auth"),
        tls_key("profiles.tls_crypt_v2"),
        tls_key("profiles.tls_crypt_v2_server"),
        CA_CERTIFICATE,
        Self {
            setting: "profiles.pki",
            place: "pki/ca.crt",
            is_passed_on: false,
            ..CA_CERTIFICATE
        },
        LINKS_CERTIFICATE,
        LINKS_KEY,
        passed_on("share.logo", "logo", "logo", FilePart::All),
        passed_on(
            "acme.ca_file",
            "acme-roots.pem",
            "root certificate of the ACME server",
            FilePart::Certificates,
        ),
        passed_on(
            "acme.eab_key_file",
            "acme-eab.key",
            "key of the ACME account",
            FilePart::AllSecret,
        ),
    ];

    pub fn named_by(setting: &str) -> Option<&'static Self> {
        Self::ALL.iter().find(|file| file.setting == setting)
    }

    /// Returns `true` if the file goes into profiles.
    pub fn is_in_profiles(&self) -> bool {
        section_of(self.setting) == "profiles"
    }

    /// Returns the part of the file's `bytes` that may leave the node.
    pub(super) fn extract(&self, bytes: Zeroizing<Vec<u8>>) -> Zeroizing<Vec<u8>> {
        let is_wanted: fn(&str) -> bool = match self.part {
            FilePart::All | FilePart::AllSecret => return bytes,
            FilePart::Certificates => |label| label.ends_with("CERTIFICATE"),
            FilePart::OpenVpnKey => |label| label.starts_with("OpenVPN "),
            FilePart::PrivateKey => |label| label.ends_with("PRIVATE KEY"),
        };
        let text = Zeroizing::new(String::from_utf8_lossy(&bytes).into_owned());
        let blocks = x509::blocks_labeled(&text, is_wanted);
        Zeroizing::new(blocks.as_bytes().to_vec())
    }

    /// Returns `true` if `content` is a secret. A template may have a key inside.
    pub(super) fn is_secret(&self, content: &[u8]) -> bool {
        match self.part {
            FilePart::AllSecret | FilePart::OpenVpnKey | FilePart::PrivateKey => true,
            FilePart::Certificates => false,
            FilePart::All => KeySearch::Anywhere.find(content).is_some(),
        }
    }
}

/// Returns the SHA-256 of the lines of `content`, without empty lines and the blanks at their ends.
pub(super) fn digest(content: &[u8]) -> String {
    let mut hash = Sha256::new();
    let lines = content.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    for line in lines.filter(|line| !line.is_empty()) {
        hash.update(line);
        hash.update(b"\n");
    }
    hex::lower(&hash.finalize())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(label: &str) -> String {
        format!("-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n")
    }

    #[test]
    fn lists_no_setting_of_a_key_that_signs() {
        for setting in ["profiles.ca_key", "admin.signing_key", "keys.signing"] {
            assert_eq!(NodeFile::named_by(setting), None);
        }
    }

    #[test]
    fn takes_no_private_key_from_a_file_that_holds_several_things() {
        let [certificate, private, shared] =
            ["CERTIFICATE", "EC PRIVATE KEY", "OpenVPN Static key V1"].map(block);
        let text = format!("Subject: CN=x\n{private}# comment\n{certificate}{shared}");
        for (file, expected) in [
            (&CA_CERTIFICATE, &certificate),
            (&LINKS_CERTIFICATE, &certificate),
            (&tls_key("profiles.tls_crypt"), &shared),
            (&LINKS_KEY, &private),
        ] {
            let taken = file.extract(text.clone().into_bytes().into());
            assert_eq!(*taken, expected.as_bytes(), "{}", file.title);
        }
    }

    #[test]
    fn a_template_with_a_key_is_a_secret() {
        assert!(!TEMPLATE.is_secret(format!("client\n{}", block("CERTIFICATE")).as_bytes()));
        assert!(TEMPLATE.is_secret(b"client\n<pkcs12>\nMII\n</pkcs12>\n"));
        assert!(TEMPLATE.is_secret(block("OpenVPN Static key V1").as_bytes()));
    }

    #[test]
    fn line_ends_make_no_difference() {
        assert_eq!(digest(b"client\r\n\r\nremote a \r\n"), digest(b"client\nremote a"));
        assert_ne!(digest(b"client\nremote a"), digest(b"client\nremote b"));
        assert_ne!(digest(b"a\nb"), digest(b"ab"));
    }
}
