//! Properties that hold for any bytes, for the fuzz targets and their seeds.

use super::document::OvpnDocument;
use super::file::{self, PROFILE_LEN_MAX};
use super::index::Index;
use super::kind::{self, Passwords};
use super::lint::{self, Subject};
use super::render::{Material, render};
use super::{Download, DownloadName, KeyMetadata, UseNumber, key_metadata};
use crate::token::{ProfileKind, UserName};

/// PEM blocks without real content. The lint looks only at labels.
const MATERIALS: [(&str, &str); 4] = [
    ("ca", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"),
    ("cert", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"),
    ("key", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----"),
    ("tls-auth", "-----BEGIN OpenVPN Static key V1-----\n00\n-----END OpenVPN Static key V1-----"),
];

const PASSWORDS: Passwords = Passwords::Asked;

/// The most bytes that rendering adds to a template.
const ADDED_LEN_MAX: usize = 2_048;

/// Checks that a template without fatal findings renders to profiles without fatal findings and
/// without lines that their kind forbids, and that rendering is idempotent.
pub fn profile_template(data: &[u8]) {
    let Ok(text) = file::normalize(data) else { return };
    let base = OvpnDocument::parse(&text);
    let clean = !lint::lint_document(&text, &base, Subject::Template).is_fatal();
    let user = UserName::new("alice").unwrap_or_else(|_| unreachable!("it is a user name"));
    let host = base.first_remote();
    for kind in ProfileKind::ALL {
        let materials = MATERIALS.map(|(name, body)| Material { name, body });
        let profile = render(kind, PASSWORDS, &user, host.as_deref(), &base, &materials);
        let document = OvpnDocument::parse(&profile);
        if !clean || text.len() + ADDED_LEN_MAX > PROFILE_LEN_MAX {
            continue;
        }
        let subject = Subject::Profile { kind, passwords: PASSWORDS, user: &user };
        let findings = lint::lint_document(&profile, &document, subject);
        assert!(!findings.is_fatal(), "a clean template rendered as {kind}: {findings}");
        assert!(!document.items.iter().any(|item| kind::forbids(kind, PASSWORDS, item)), "{kind}");
        let again = render(kind, PASSWORDS, &user, host.as_deref(), &document, &[]);
        assert!(again == profile, "rendering as {kind} is not idempotent");
    }
}

/// Checks that any text can be linted, and that no finding shows more than a word.
pub fn lint(data: &[u8]) {
    #[cfg(feature = "program")]
    if let Ok(export) = super::ExportedProfile::parse(data, "export.ovpn".as_ref())
        && let Ok(profile) = export.check(&UserName::doctor(), crate::token::UnixSeconds::default())
    {
        assert!(profile.text() == export.text(), "an export was changed");
    }
    let Ok(text) = file::normalize(data) else { return };
    let user = UserName::new("alice").unwrap_or_else(|_| unreachable!("it is a user name"));
    let _ = lint::lint(&text, Subject::Template);
    for kind in ProfileKind::ALL {
        let subject = Subject::Profile { kind, passwords: PASSWORDS, user: &user };
        for finding in lint::lint(&text, subject).0 {
            assert!(finding.name.len() <= 64, "{}", finding.rule.advice());
        }
    }
}

/// Checks that metadata which is read is what writing it makes.
pub fn key_metadata(data: &[u8]) {
    let Some(read) = KeyMetadata::read(data) else { return };
    let name = DownloadName { token: read.token.nonce, number: UseNumber::Random(read.number) };
    let KeyMetadata { token, kind, ref user, made_at: at, .. } = read;
    let written = key_metadata::write(&Download { name, key_id: token.key_id, kind, user, at });
    assert_eq!(written.split_first(), Some((&1, data)));
}

/// Checks that parsing an index never panics, and that an index that does not end with a complete
/// line is rejected.
pub fn index(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    if Index::parse(text).is_ok() {
        assert!(text.is_empty() || text.ends_with('\n'), "a truncated index was accepted");
        let truncated = text.trim_end_matches('\n');
        assert!(
            truncated.is_empty() || Index::parse(truncated).is_err(),
            "a truncated index was accepted"
        );
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns mostly lines that the rules are about.
    fn line() -> impl Strategy<Value = String> {
        let known = prop::sample::select(vec![
            "client",
            "remote h 1",
            "remote a/b 1",
            "auth-user-pass",
            "setenv opt auth-user-pass",
            "<auth-user-pass>\nx\ny\n</auth-user-pass>",
            "setenv CLIENT_CERT 0",
            "setenv opt setenv CLIENT_CERT 1",
            "setenv USERNAME bob",
            "static-challenge x 1",
            "key-direction 0",
            "# OVPN_ACCESS_SERVER_USERNAME=bob",
            "# OVPN_ACCESS_SERVER_AUTOLOGIN=1",
            "# OVPN_ACCESS_SERVER_PROFILE=x",
            "# OVPN_ACCESS_SERVER_EXTERNAL_PKI=1",
            "# OVPN_ACCESS_SERVER_HOST_LIST_START\n# h\n# OVPN_ACCESS_SERVER_HOST_LIST_STOP",
            "# OVPN_ACCESS_SERVER_X_START",
            "<connection>\nremote h 2\n</connection>",
            "<ca>",
            "</ca>",
            "<key>",
            "</key>",
            "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----",
            "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----",
            "<cert>\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n</cert>",
            "<key>\n-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n</key>",
            "\"verb\" '3'",
            "verb \"3",
            "up x",
            "",
        ]);
        prop_oneof![9 => known.prop_map(str::to_owned), 1 => any::<String>()]
    }

    proptest! {
        #[test]
        fn the_template_properties_hold(lines in prop::collection::vec(line(), 0..12)) {
            profile_template(lines.join("\n").as_bytes());
            profile_template(format!("client\nremote h 1\n{}", lines.join("\n")).as_bytes());
            lint(lines.join("\n").as_bytes());
        }

        #[test]
        fn the_template_properties_hold_for_few_added_lines(lines in prop::collection::vec(line(), 0..3)) {
            profile_template(format!("client\nremote h 1\n{}", lines.join("\n")).as_bytes());
        }

        #[test]
        fn the_index_properties_hold(lines in prop::collection::vec(
            "([VRE]\t290225122213Z\t(261123122213Z)?\t[0-9A-F]{0,4}\tu\t/CN=[a-c]\n)|.{0,9}",
            0..4,
        )) {
            index(lines.concat().as_bytes());
        }

        #[test]
        fn the_properties_hold_for_any_bytes(data in prop::collection::vec(any::<u8>(), 0..200)) {
            profile_template(&data);
            lint(&data);
            index(&data);
        }
    }
}
