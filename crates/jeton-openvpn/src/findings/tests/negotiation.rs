//! Ciphers, digest, TLS, groups, and the key of the control channel.

use jeton_core::x509::KeyCurve;

use super::site::Site;
use super::{Case, absent, stops};
use crate::findings::FindingName::{
    CipherDiffers, ControlKeyDiffers, DigestDiffers, GroupsDiffer, KeyDirectionDiffers, TlsDiffers,
};

const CBC: &str = "data-ciphers AES-256-CBC";
const TLS_1_2: &str = "tls-version-max 1.2";

fn static_key(digits: &str) -> String {
    format!(
        "-----BEGIN OpenVPN Static key V1-----\n{digits}\n-----END OpenVPN Static key V1-----\n"
    )
}

/// Gives the server `lines` and the key `ab` in the file `k`, and the profiles a key in `block`.
fn keys(site: &mut Site, lines: &str, block: &str, digits: &str) {
    site.write("k", &static_key("ab"));
    site.server(lines);
    site.profile_block(block, &static_key(digits));
}

/// Gives both sides one `tls-auth` key. `server` continues the server's line.
fn tls_auth(site: &mut Site, server: &str, profile: &str) {
    keys(site, &format!("tls-auth k {server}"), "tls-auth", "ab");
    site.profile(profile);
}

pub(super) const CASES: &[Case] = &[
    stops(CipherDiffers, "not a default", |site| site.server(CBC)).saying(CBC),
    stops(CipherDiffers, "`cipher` is not offered", |site| site.both(CBC, "cipher AES-256-CBC")),
    stops(CipherDiffers, "2.10 is not old", |site| {
        site.both(CBC, "cipher AES-256-CBC\ncompat-mode 2.10.0");
    }),
    absent(CipherDiffers, "2.4 offers `cipher`", |site| {
        site.both(CBC, "cipher AES-256-CBC\ncompat-mode 2.4.0");
    }),
    absent(CipherDiffers, "other spellings", |site| site.both(CBC, "ncp-ciphers ?aes-256-cbc")),
    absent(CipherDiffers, "DEFAULT", |site| site.profile("data-ciphers AES-256-CBC:DEFAULT")),
    stops(DigestDiffers, "tls-auth", |site| tls_auth(site, "\nauth SHA256", ""))
        .saying("write `auth SHA256`"),
    stops(DigestDiffers, "the server prefers CBC", |site| {
        site.server("data-ciphers AES-256-CBC:AES-256-GCM");
        site.profile("data-ciphers AES-256-GCM:AES-256-CBC\nauth SHA256");
    })
    .saying("write `auth SHA1`"),
    absent(DigestDiffers, "AEAD needs no digest", |site| site.server("auth SHA256")),
    absent(DigestDiffers, "spellings", |site| tls_auth(site, "\nauth sha2-256", "auth RSA-SHA256")),
    stops(TlsDiffers, "the client is too old", |site| site.both("tls-version-min 1.3", TLS_1_2))
        .saying("`tls-version-max 1.3`"),
    stops(TlsDiffers, "the server is too old", |site| site.server("tls-version-max 1.1"))
        .saying("`tls-version-min 1.1`"),
    absent(TlsDiffers, "one common version", |site| site.server(TLS_1_2)),
    absent(TlsDiffers, "a low maximum lowers the minimum", |site| {
        site.both("tls-version-max 1.1", "tls-version-max 1.1");
    }),
    stops(TlsDiffers, "a rare suite", |site| {
        site.server("tls-ciphersuites TLS_AES_128_CCM_SHA256");
    }),
    absent(TlsDiffers, "a usual suite", |site| {
        site.server("tls-ciphersuites TLS-AES-128-GCM-SHA256");
    }),
    stops(TlsDiffers, "no common suite for TLS 1.2", |site| {
        site.both("tls-cipher TLS-ECDHE-ECDSA-WITH-AES-128-GCM-SHA256", TLS_1_2);
        site.profile("tls-cipher TLS-ECDHE-ECDSA-WITH-AES-256-GCM-SHA384");
    }),
    absent(TlsDiffers, "a word for many suites", |site| {
        site.both("tls-cipher TLS-ECDHE-ECDSA-WITH-AES-128-GCM-SHA256", TLS_1_2);
        site.profile("tls-cipher HIGH");
    }),
    stops(TlsDiffers, "the server has suites for RSA", |site| {
        site.both("tls-cipher ECDHE-RSA-AES256-SHA", TLS_1_2);
    })
    .saying("restart the server"),
    stops(TlsDiffers, "the client has suites for RSA", |site| {
        site.both(TLS_1_2, "tls-cipher ECDHE-RSA-AES256-SHA");
    })
    .saying("remove `tls-cipher` from"),
    absent(TlsDiffers, "TLS 1.3 ignores them", |site| {
        site.server("tls-cipher ECDHE-RSA-AES256-SHA");
    }),
    stops(GroupsDiffer, "disjoint", |site| site.both("tls-groups X25519", "tls-groups X448")),
    absent(GroupsDiffer, "aliases", |site| site.both("tls-groups P-256", "tls-groups prime256v1")),
    absent(GroupsDiffer, "DEFAULT", |site| site.both("tls-groups X25519", "tls-groups DEFAULT")),
    stops(GroupsDiffer, "the server's curve", |site| site.both(TLS_1_2, "tls-groups secp384r1"))
        .saying("the server's key"),
    stops(GroupsDiffer, "the client's curve", |site| site.both("tls-groups secp384r1", TLS_1_2))
        .saying("add `:secp256r1`"),
    absent(GroupsDiffer, "TLS 1.3 ignores the curve", |site| site.server("tls-groups secp384r1")),
    stops(ControlKeyDiffers, "only the client", |site| keys(site, "", "tls-crypt", "ab")),
    stops(ControlKeyDiffers, "only the server", |site| {
        site.write("k", &static_key("ab"));
        site.server("tls-crypt k");
    })
    .saying("`profiles.tls_crypt`"),
    stops(ControlKeyDiffers, "another kind", |site| keys(site, "tls-auth k", "tls-crypt", "ab")),
    stops(ControlKeyDiffers, "another key", |site| keys(site, "tls-crypt k", "tls-crypt", "cd")),
    absent(ControlKeyDiffers, "upper case", |site| keys(site, "tls-crypt k", "tls-crypt", "AB")),
    absent(ControlKeyDiffers, "the block has its own key", |site| {
        keys(site, "tls-crypt k", "tls-crypt", "cd");
        site.profile("<connection>\nremote h\ntls-crypt k\n</connection>");
    }),
    stops(KeyDirectionDiffers, "equal", |site| tls_auth(site, "1", "key-direction 1"))
        .saying("write `key-direction 0`"),
    stops(KeyDirectionDiffers, "only the server", |site| tls_auth(site, "0", "")),
    stops(KeyDirectionDiffers, "only the client", |site| tls_auth(site, "", "key-direction 1"))
        .saying("as a block `<tls-auth>`"),
    stops(KeyDirectionDiffers, "in a block without a key", |site| {
        tls_auth(site, "0", "<connection>\nremote h\nkey-direction 1\n</connection>");
    }),
    absent(KeyDirectionDiffers, "opposite", |site| tls_auth(site, "0", "key-direction 1")),
    absent(KeyDirectionDiffers, "neither side", |site| tls_auth(site, "", "")),
];

#[test]
fn devices_get_a_key_that_the_server_accepts() {
    for (lines, expected) in [
        ("", KeyCurve::P256),
        ("tls-groups secp521r1:P-384", KeyCurve::P384),
        ("tls-groups X25519", KeyCurve::P256),
        ("tls-groups X25519\ntls-version-max 1.2", KeyCurve::Ed25519),
    ] {
        let mut site = Site::new();
        site.issue();
        site.server(lines);
        assert_eq!(site.examine().curve, expected, "{lines}");
    }
}
