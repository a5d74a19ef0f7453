//! Reads from a profile what the ledger stores with each download.
//!
//! The ledger keeps the digests for years. A change to what goes into a digest would make all
//! existing devices look outdated.

use std::sync::Arc;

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
    let certificates =
        |name| Certificate::parse_pem(options.block(name).unwrap_or_default().as_bytes());

    // A CA that is renewed with its old key still verifies the server.
    let roots = certificates("ca").map(|ca| Some(BasisDigest::new([ca.ok()?.public_key_bytes()])));
    let basis = ProfileBasis {
        remotes: all_or_none(remotes(options.as_slice()).iter().map(remote_digest)),
        tls_key: tls_key(profile, &options),
        roots: all_or_none(roots),
    };

    let certificate = certificates("cert").next().and_then(Result::ok).and_then(|certificate| {
        Some((PkiSerial::from_bytes(certificate.serial())?, certificate.not_after()))
    });
    ProfileFacts { basis: basis.into(), certificate }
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
    use jeton_ledger::ProfileChange::{self, Address, TlsCryptV2, TlsKey};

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
    fn the_stored_digests_do_not_change() {
        let basis = basis(&format!("remote vpn.example\n{}", key("tls-crypt", "00aa")));
        let stored = postcard::to_stdvec(&basis).unwrap();
        assert_eq!(jeton_core::text::hex::lower(&stored), "01379d3430019c67b33200");
    }
}
