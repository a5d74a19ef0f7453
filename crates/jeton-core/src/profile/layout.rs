//! The text that all users' profiles of one kind share, rendered and linted once.
//!
//! ```text
//! header      names the user
//! before      the template and the CAs
//! identity    the user's certificate and key
//! after       intermediate CAs and the TLS key
//! ```

use std::ops::Range;
use std::sync::{LazyLock, Mutex, PoisonError};

use pkcs8::der::pem::{LineEnding, encode_string};
use zeroize::Zeroizing;

use super::document::OvpnDocument;
use super::file::PROFILE_LEN_MAX;
use super::lint::{Subject, lint, lint_part};
use super::render::{Material, render_below};
use super::{Findings, Passwords, kind};
use crate::token::{ProfileKind, UserName};

/// Maximum number of lint results that a layout keeps. A PKI needs about two for each type of key.
const OUTLINES_MAX: usize = 32;

/// A certificate and a key in PEM that are longer than any that jeton issues.
#[expect(clippy::expect_used, reason = "the labels are those of RFC 7468")]
static STAND_INS: LazyLock<[String; 2]> = LazyLock::new(|| {
    ["CERTIFICATE", "PRIVATE KEY"].map(|label| {
        encode_string(label, LineEnding::LF, &[0; 1_920]).expect("a valid label encodes")
    })
});

/// A user's certificate and key. Each consists of whole PEM blocks, with a final line feed.
#[derive(Clone, Copy)]
pub(super) struct IdentityPem<'a> {
    pub(super) certificate: &'a str,
    pub(super) key: &'a str,
}

impl<'a> IdentityPem<'a> {
    fn stand_in() -> Self {
        let [certificate, key] = &*STAND_INS;
        Self { certificate, key }
    }

    const fn materials(self) -> [Material<'a>; 2] {
        [
            Material { name: "cert", body: self.certificate },
            Material { name: "key", body: self.key },
        ]
    }

    fn blocks(self) -> Zeroizing<String> {
        joined(&["<cert>\n", self.certificate, "</cert>\n<key>\n", self.key, "</key>\n"])
    }
}

/// The profile of one kind, with gaps for the user's header and identity.
pub(super) struct ProfileLayout {
    kind: ProfileKind,
    passwords: Passwords,
    host: Option<String>,
    /// The lines of the template that the header replaces, and depends on.
    rewritten: Zeroizing<String>,
    before: Zeroizing<String>,
    /// Linted in the place of an identity that is issued later. Empty if the kind has none.
    stand_in: Zeroizing<String>,
    after: Zeroizing<String>,
    linted: Mutex<Vec<(LintOutline, Findings)>>,
}

/// Everything that a user's header and identity contribute to the lint's result. Profiles with the
/// same layout and outline have the same findings, on the same lines.
#[derive(PartialEq)]
struct LintOutline {
    /// The number of lines and the findings of the header, and of the identity.
    parts: [(usize, Findings); 2],
    is_too_long: bool,
}

/// One user's profile, which may have fatal findings.
pub(super) struct FilledLayout {
    pub(super) text: Zeroizing<String>,
    /// The position of the identity's blocks in `text`.
    pub(super) identity: Range<usize>,
    pub(super) findings: Findings,
}

impl ProfileLayout {
    /// Renders `template` as `kind`, with the block `server` before the identity and the blocks
    /// `trailing` after it.
    pub(super) fn new(
        kind: ProfileKind,
        passwords: Passwords,
        template: &OvpnDocument<'_>,
        server: Material<'_>,
        trailing: &[Material<'_>],
    ) -> Self {
        let identity = IdentityPem::stand_in();
        let mut materials = vec![server];
        materials.extend(identity.materials());
        materials.extend(trailing);
        let text = render_below(&[], kind, passwords, template, &materials);
        let blocks = identity.blocks();
        let (before, stand_in, after) = match text.split_once(blocks.as_str()) {
            Some((before, after)) => (before, blocks, after),
            None => (text.as_str(), Zeroizing::default(), ""),
        };

        let rewritten = template.items.iter().filter(|item| kind::is_rewritten(item));
        let rewritten: Vec<_> = rewritten.flat_map(|item| [item.text, "\n"]).collect();
        Self {
            kind,
            passwords,
            host: template.first_remote(),
            rewritten: joined(&rewritten),
            before: before.to_owned().into(),
            stand_in,
            after: after.to_owned().into(),
            linted: Mutex::default(),
        }
    }

    /// Returns the profile of `user`. If its kind needs an identity and there is none yet, the
    /// findings allow for the identity that the download will add.
    pub(super) fn fill(&self, user: &UserName, identity: Option<IdentityPem<'_>>) -> FilledLayout {
        let rewritten = OvpnDocument::parse(&self.rewritten);
        let lines = kind::header(self.kind, self.passwords, user, self.host.as_deref(), &rewritten);
        let header: String = lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect();
        let blocks = identity.map(IdentityPem::blocks).unwrap_or_default();
        let start = header.len() + self.before.len();
        FilledLayout {
            text: joined(&[&header, &self.before, &blocks, &self.after]),
            identity: start..start + blocks.len(),
            findings: self.findings(user, &header, &blocks),
        }
    }

    /// Lints the user's own parts, and the whole profile only if its outline is new.
    fn findings(&self, user: &UserName, header: &str, identity: &str) -> Findings {
        let Self { kind, passwords, .. } = *self;
        let blocks = if identity.is_empty() { self.stand_in.as_str() } else { identity };
        let whole = [header, self.before.as_str(), blocks, self.after.as_str()];
        let outline = LintOutline {
            parts: [header, identity]
                .map(|part| (part.lines().count(), lint_part(part, kind, passwords, user))),
            is_too_long: whole.iter().map(|part| part.len()).sum::<usize>() > PROFILE_LEN_MAX,
        };

        let mut linted = self.linted.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, findings)) = linted.iter().find(|(known, _)| *known == outline) {
            return findings.clone();
        }
        let findings = lint(&joined(&whole), Subject::Profile { kind, passwords, user });
        if linted.len() < OUTLINES_MAX {
            linted.push((outline, findings.clone()));
        }
        findings
    }
}

/// Joins `parts` in a single allocation, so that no unwiped copy of a key is left behind.
fn joined(parts: &[&str]) -> Zeroizing<String> {
    Zeroizing::new(parts.concat())
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::render::render;
    use super::*;

    const TEMPLATE: &str = "client\nremote h 1\ndev tun\nremote-cert-tls server\n";
    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    const CA: Material<'static> = Material { name: "ca", body: CERTIFICATE };

    fn pem(label: &str, body: &str) -> String {
        format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n")
    }

    fn user(name: &str) -> UserName {
        UserName::new(name).unwrap()
    }

    fn layout(template: &str) -> ProfileLayout {
        let template = OvpnDocument::parse(template);
        ProfileLayout::new(ProfileKind::UserLocked, Passwords::None, &template, CA, &[])
    }

    /// Compares users who share a layout with profiles that are rendered and linted as a whole.
    fn compare_users(template: &str, kind: ProfileKind, passwords: Passwords) {
        let template = OvpnDocument::parse(template);
        // The line number of this finding depends on the length of the identity.
        let tls_key = pem("OpenVPN Static key V1", &"0".repeat(512));
        let tls_key = Material { name: "tls-auth", body: &tls_key };
        let layout = ProfileLayout::new(kind, passwords, &template, CA, &[tls_key]);
        for (name, key) in [
            ("alice", pem("PRIVATE KEY", "AAAA")),
            ("bob", pem("PRIVATE KEY", "BBBB")),
            ("\u{674e}", pem("PRIVATE KEY", "CCCC")),
            ("longer", pem("PRIVATE KEY", "AAAA\nAAAA\nAAAA\nAAAA")),
            ("twice", pem("PRIVATE KEY", "AAAA").repeat(2)),
            ("wide", pem("PRIVATE KEY", &"A".repeat(512))),
            ("control", pem("PRIVATE KEY", "AAAA\u{c}")),
            ("encrypted", pem("ENCRYPTED PRIVATE KEY", "AAAA")),
            ("carol", pem("PRIVATE KEY", "DDDD")),
        ] {
            let user = &user(name);
            let identity = IdentityPem { certificate: CERTIFICATE, key: &key };
            let [cert, key] = identity.materials();
            let text =
                render(kind, passwords, user, Some("h"), &template, &[CA, cert, key, tls_key]);

            let identity = kind::has_certificate(kind).then_some(identity);
            let filled = layout.fill(user, identity);
            assert_eq!(*filled.text, *text);
            let findings = lint(&text, Subject::Profile { kind, passwords, user });
            assert_eq!(filled.findings, findings, "{name}, {kind}");
            let blocks = identity.map(IdentityPem::blocks).unwrap_or_default();
            assert_eq!(text.get(filled.identity), Some(blocks.as_str()));
        }
    }

    #[test]
    fn a_profile_and_its_findings_do_not_depend_on_earlier_users() {
        for lines in [
            "",
            "dev tap\n",
            "auth-user-pass username-only\nstatic-challenge x 1\n",
            "setenv USERNAME alice\n",
            "# OVPN_ACCESS_SERVER_USERNAME=bob\n",
            &format!("<ca>\n{CERTIFICATE}</ca>\n<cert>\n{CERTIFICATE}</cert>\nkey-direction 0\n"),
        ] {
            for kind in ProfileKind::ALL {
                for passwords in [Passwords::Asked, Passwords::None] {
                    compare_users(&format!("{TEMPLATE}{lines}"), kind, passwords);
                }
            }
        }
    }

    #[test]
    fn lints_the_whole_profile_once_for_similar_users() {
        let layout = layout(TEMPLATE);
        for name in ["alice", "bob", "carol"] {
            let filled = layout.fill(&user(name), None);
            assert!(filled.findings.0.is_empty() && !filled.text.contains("<key>"));
        }
        assert_eq!(layout.linted.lock().unwrap().len(), 1);
    }

    #[test]
    fn keeps_a_limited_number_of_results() {
        let layout = layout(TEMPLATE);
        for lines in 0..=OUTLINES_MAX {
            let key = &pem("PRIVATE KEY", &"AAAA\n".repeat(lines));
            layout.fill(&user("alice"), Some(IdentityPem { certificate: CERTIFICATE, key }));
        }
        assert_eq!(layout.linted.lock().unwrap().len(), OUTLINES_MAX);
    }

    #[test]
    fn the_length_limit_includes_the_name_and_an_identity_that_is_issued_later() {
        let short = layout(TEMPLATE).fill(&user("a"), Some(IdentityPem::stand_in()));
        let room = PROFILE_LEN_MAX - short.text.len();
        let comments = format!("{}\n", "#".repeat(199)).repeat(room / 200);
        let layout = layout(&format!("{TEMPLATE}{comments}{}", "\n".repeat(room % 200)));
        for (name, rule) in [("a", None), ("ab", Some(Rule::ProfileTooLong)), ("b", None)] {
            let findings = layout.fill(&user(name), None).findings;
            assert_eq!(findings.0.first().map(|finding| finding.rule), rule, "{name}");
        }
    }
}
