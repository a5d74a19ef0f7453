//! Reads from a profile what the ledger stores with each download.
//!
//! The ledger keeps the digests for years. A change to what goes into a digest would make all
//! existing devices look outdated.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use jeton_core::profile::{ClientOptions, Profile, TlsKeyKind};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_ledger::{BasisDigest, PkiSerial, ProfileBasis, TlsKeyBasis};
use jeton_openvpn::client::{ClientRemote, remotes};
use jeton_openvpn::server::VpnProtocol;

/// What the ledger stores of a profile when it is downloaded.
#[derive(Clone, Debug)]
pub(crate) struct ProfileFacts {
    pub(crate) basis: Arc<ProfileBasis>,
    /// The serial number and expiry of the certificate, unless each download gets its own.
    pub(crate) certificate: Option<(PkiSerial, UnixSeconds)>,
}

/// Returns what `profile` depends on, and which certificate it contains.
pub(crate) fn profile_facts(profile: &Profile) -> ProfileFacts {
    let options = ClientOptions::parse(profile.text());
    let basis = ProfileBasis {
        remotes: all_or_none(remotes(options.as_slice()).iter().map(remote_digest)),
        tls_key: tls_key(profile, &options),
        roots: all_or_none(trust_digests(&options).into_iter()),
    };
    ProfileFacts { basis: basis.into(), certificate: serial_and_expiry(&options) }
}

fn serial_and_expiry(options: &ClientOptions) -> Option<(PkiSerial, UnixSeconds)> {
    let certificate = Certificate::parse_pem(options.block("cert")?.as_bytes()).next()?.ok()?;
    Some((PkiSerial::from_bytes(certificate.serial())?, certificate.not_after()))
}

/// The basis of the latest version of the files that all users share, with their digest.
#[derive(Debug, Default)]
pub(super) struct SharedBasis(ArcSwapOption<([u8; 32], Arc<ProfileBasis>)>);

impl SharedBasis {
    /// Returns the [`profile_facts`] of `profile`, and parses its shared text only if that is new.
    pub(super) fn facts(&self, profile: &Profile) -> ProfileFacts {
        let Some((digest, own)) = profile.shared_and_own() else { return profile_facts(profile) };
        if let Some((known, basis)) = self.0.load().as_deref()
            && *known == digest
        {
            let certificate = serial_and_expiry(&ClientOptions::parse(own));
            return ProfileFacts { basis: Arc::clone(basis), certificate };
        }
        let facts = profile_facts(profile);
        self.0.store(Some(Arc::new((digest, Arc::clone(&facts.basis)))));
        facts
    }
}

/// Returns the digests of what a profile verifies the server with: its CAs, or else the server's
/// fingerprints.
fn trust_digests(options: &ClientOptions) -> Vec<Option<BasisDigest>> {
    let Some(cas) = options.block("ca") else {
        let digest = |listed: String| Some(BasisDigest::new([listed.to_ascii_uppercase()]));
        return options.peer_fingerprints().into_iter().map(digest).collect();
    };

    let mut digests = Vec::new();
    for ca in Certificate::parse_pem(cas.as_bytes()) {
        let ca = ca.ok();
        // A CA that is renewed with its old key still verifies the server, so the key alone keeps a
        // profile current. The fingerprint shows whether the profile has the renewed certificate.
        digests.push(ca.as_ref().map(|ca| BasisDigest::new([ca.public_key_bytes()])));
        digests.push(ca.as_ref().map(|ca| BasisDigest::new([ca.fingerprint()])));
    }
    digests
}

/// Returns no digests if one is unknown, or if there are too many: a part of a list is no evidence.
fn all_or_none(digests: impl Iterator<Item = Option<BasisDigest>>) -> Vec<BasisDigest> {
    let digests: Option<Vec<_>> = digests.collect();
    digests.filter(|all| all.len() <= ProfileBasis::LIST_LEN_MAX).unwrap_or_default()
}

fn remote_digest(remote: &ClientRemote) -> Option<BasisDigest> {
    let host = remote.host.trim_end_matches('.').to_ascii_lowercase();
    let protocol = if remote.protocol == VpnProtocol::Udp { "udp" } else { "tcp" };
    Some(BasisDigest::new([format!("{host} {} {protocol}", remote.port?)]))
}

fn tls_key(profile: &Profile, options: &ClientOptions) -> TlsKeyBasis {
    if let Some(id) = profile.tls_server_key_id() {
        return TlsKeyBasis::CryptV2(Some(BasisDigest::new([id])));
    }
    if options.has("tls-crypt-v2") {
        return TlsKeyBasis::CryptV2(None);
    }

    for (name, kind) in [("tls-crypt", TlsKeyKind::Crypt), ("tls-auth", TlsKeyKind::Auth)] {
        if let Some(mut key) = options.block(name).and_then(|block| kind.key_in(block)) {
            key.make_ascii_lowercase();
            let words = [name].into_iter().chain(key.split_ascii_whitespace());
            return TlsKeyBasis::Shared(BasisDigest::new(words));
        }
    }
    TlsKeyBasis::None
}

#[cfg(test)]
mod tests {
    use jeton_ledger::ProfileChange::{self, Address, RootCa, TlsCryptV2, TlsKey};

    use super::*;

    fn basis(text: &str) -> ProfileBasis {
        ProfileBasis::clone(&profile_facts(&Profile::new(format!("{text}\n").into(), None)).basis)
    }

    fn change(old: &str, new: &str) -> Option<ProfileChange> {
        basis(old).outdated_by(&basis(new))
    }

    fn key(option: &str, digits: &str) -> String {
        let label = "OpenVPN Static key V1-----";
        format!("<{option}>\n-----BEGIN {label}\n{digits}\n-----END {label}\n</{option}>")
    }

    #[test]
    fn a_profile_is_outdated_when_none_of_its_remotes_is_current() {
        for (new, expected) in [
            ("remote VPN.example. 1194 udp4\nverb 5", None),
            ("remote spare.example\nremote vpn.example", None),
            ("<connection>\nremote vpn.example\n</connection>", None),
            ("remote vpn.example no-such-service", None),
            ("remote new.example", Some(Address)),
            ("remote vpn.example\nport 443", Some(Address)),
            ("proto tcp\nremote vpn.example", Some(Address)),
        ] {
            assert_eq!(change("remote vpn.example", new), expected, "{new}");
        }
    }

    #[test]
    fn a_profile_is_outdated_by_another_tls_key_but_not_by_another_spelling() {
        let old = key("tls-crypt", "00aa");
        for (new, expected) in [
            (key("tls-crypt", "00\r\nAA").replace("-----BEGIN", "# 2048 bit\n-----BEGIN"), None),
            (key("tls-crypt", "00ab"), Some(TlsKey)),
            (key("tls-auth", "00aa"), Some(TlsKey)),
            (String::new(), Some(TlsKey)),
            (key("tls-crypt-v2", "00aa"), Some(TlsCryptV2)),
        ] {
            assert_eq!(change(&old, &new), expected, "{new}");
        }
        assert_eq!(change(&key("tls-crypt-v2", "00"), &key("tls-crypt-v2", "11")), None);
    }

    #[test]
    fn a_profile_without_a_ca_is_outdated_by_another_fingerprint_of_the_server() {
        for (old, new, expected) in [
            ("peer-fingerprint 0A:0B", "peer-fingerprint 0A:0C", Some(RootCa)),
            (
                "peer-fingerprint 0A:0B",
                "<peer-fingerprint>\n0A:0C\n0a:0b\n</peer-fingerprint>",
                None,
            ),
            ("verb 3", "peer-fingerprint 0A:0C", None),
        ] {
            assert_eq!(change(old, new), expected, "{old} to {new}");
        }
    }

    #[test]
    fn the_stored_digests_do_not_change() {
        let basis = basis(&format!("remote vpn.example\n{}", key("tls-crypt", "00aa")));
        let stored = postcard::to_vec(&basis).unwrap();
        assert_eq!(jeton_core::text::hex::lower(&stored), "01379d3430019c67b33200");
    }
}
