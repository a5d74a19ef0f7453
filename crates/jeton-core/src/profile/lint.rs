//! Finds what clients would reject in a profile, before a use is spent on it.
//!
//! Each finding says which clients reject the profile. If none is left, it is not delivered; if
//! some are, operators and users see which. Only the text is checked; `certificate.rs` validates
//! certificates.

use std::collections::HashSet;
use std::path::Path;

use zeroize::Zeroizing;

use super::clients::Clients;
use super::document::{Directive, Item, ItemKind, META_PREFIX, OvpnDocument, SyntaxFault};
use super::file::PROFILE_LEN_MAX;
use super::finding::{Finding, Findings, Rule};
use super::pem;
use super::render::TLS_KEYS;
use super::{
    Passwords, Profile, ProfileError, kind, network_manager, options, pem_damage, typing, values,
};
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// The most bytes in a line, comments included: OpenVPN 2 stops at the 255th (measured with
/// 2.6.14).
const LINE_LEN_MAX: usize = 254;

/// The most bytes in a line inside a block: OpenVPN 3 stops at 512 with the line feed, and OpenVPN
/// 2 reads any length.
const BLOCK_LINE_LEN_MAX: usize = 511;

/// The most bytes in the name of a directive, block or metadata key.
///
/// Source: openvpn3, `openvpn/client/cliconstants.hpp`, `MAX_DIRECTIVE_SIZE`.
const NAME_LEN_MAX: usize = 64;

/// What a text is supposed to be.
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// A template for profiles, which may lack certificates, keys and whatever else a kind
    /// requires.
    Template,
    /// A finished profile.
    Profile {
        /// The kind it must be of.
        kind: ProfileKind,
        /// Whether its server asks for passwords.
        passwords: Passwords,
        /// The only user it may name.
        user: &'a UserName,
    },
}

/// Returns the rules that `text` breaks as a `subject`: first those about lines, in order, and then
/// those about the whole text.
#[must_use]
pub fn lint(text: &str, subject: Subject<'_>) -> Findings {
    lint_document(text, &OvpnDocument::parse(text), subject)
}

/// Lints a text as [`lint()`] does. `document` is the parsed `text`.
pub(super) fn lint_document(
    text: &str,
    document: &OvpnDocument<'_>,
    subject: Subject<'_>,
) -> Findings {
    let mut lint = Lint { ignorable: ignorable(document), ..Lint::default() };
    lint.characters(text);
    lint.items(document);
    lint.blocks(document);
    for (line, name, clients) in values::contradictions(document) {
        lint.report_for(line, name, Rule::Contradiction, clients);
    }
    for (line, name, rule, clients) in typing::mistakes(document) {
        lint.report_for(line, name, rule, clients);
    }
    if let Subject::Profile { kind, passwords, user } = subject {
        lint.kind(document, kind, passwords, user);
        let fatal = lint.findings.iter().filter(|finding| finding.refused_by == Clients::ALL);
        let fatal: HashSet<_> = fatal.filter_map(|finding| finding.line).collect();
        for (line, name) in network_manager::refusals(document) {
            if !fatal.contains(&line) {
                lint.report(line, name, Rule::NetworkManager);
            }
        }
    }
    // The sort is stable: findings of one line keep their order.
    lint.findings.sort_by_key(|finding| finding.line);
    if text.len() > PROFILE_LEN_MAX {
        lint.report(None, "", Rule::ProfileTooLong);
    }
    lint.required(document);
    if let Subject::Profile { kind, passwords, .. } = subject {
        lint.required_by_kind(document, kind, passwords);
    }
    Findings(lint.findings)
}

/// Applies the rules about single lines and blocks to a part of the profile of `user`.
///
/// Every rule that looks at the user's name, certificate or key must be among them, because
/// `layout.rs` shares the results of all other rules between users.
pub(super) fn lint_part(
    text: &str,
    kind: ProfileKind,
    passwords: Passwords,
    user: &UserName,
) -> Findings {
    let document = OvpnDocument::parse(text);
    let mut lint = Lint::default();
    lint.characters(text);
    lint.items(&document);
    lint.kind(&document, kind, passwords, user);
    Findings(lint.findings)
}

/// Lints the final text of a profile and returns it as a [`Profile`].
///
/// # Errors
///
/// [`ProfileError::Rejected`] with `path`, the file that it comes from.
pub(super) fn linted_profile(
    text: Zeroizing<String>,
    user: &UserName,
    kind: ProfileKind,
    passwords: Passwords,
    path: &Path,
    not_after: Option<UnixSeconds>,
) -> Result<Profile, ProfileError> {
    let findings = lint(&text, Subject::Profile { kind, passwords, user })
        .deny_fatal()
        .map_err(|findings| ProfileError::rejected(user, kind, path, findings))?;
    Ok(Profile::new(text, not_after).with_findings(findings))
}

/// Returns the names in `ignore-unknown-option`.
fn ignorable(document: &OvpnDocument<'_>) -> HashSet<String> {
    document
        .directives()
        .filter(|(_, directive)| directive.name() == "ignore-unknown-option")
        .flat_map(|(_, directive)| directive.args().map(str::to_owned).collect::<Vec<_>>())
        .collect()
}

#[derive(Default)]
struct Lint {
    findings: Vec<Finding>,
    ignorable: HashSet<String>,
    /// Whether an earlier line was `setenv FORWARD_COMPATIBLE 1`.
    is_forward_compatible: bool,
}

impl Lint {
    fn report(&mut self, line: impl Into<Option<usize>>, name: &str, rule: Rule) {
        self.report_for(line, name, rule, rule.refused_by());
    }

    fn report_for(
        &mut self,
        line: impl Into<Option<usize>>,
        name: &str,
        rule: Rule,
        refused_by: Clients,
    ) {
        self.findings.push(Finding::new(line.into(), without_secrets(name), rule, refused_by));
    }

    fn characters(&mut self, text: &str) {
        for (index, line) in text.split('\n').enumerate() {
            if line.chars().any(|c| c.is_control() && c != '\t') {
                self.report(index + 1, "", Rule::ControlCharacter);
            }
        }
    }

    fn items(&mut self, document: &OvpnDocument<'_>) {
        for item in &document.items {
            match &item.kind {
                ItemKind::Block { name, body } => self.block(item.line, name, body),
                ItemKind::Directive(directive) => self.directive(item.line, directive),
                ItemKind::Fault(fault) => self.report(item.line, "", fault_rule(*fault)),
                ItemKind::Meta { key, value } => self.meta(item.line, key, *value),
                ItemKind::Plain => {}
            }
            // For a block, this is the opening tag.
            let first = item.text.lines().next().unwrap_or("");
            if first.len() > LINE_LEN_MAX
                && !matches!(item.kind, ItemKind::Fault(SyntaxFault::TooLong))
            {
                self.report_for(item.line, "", Rule::LineTooLong, Clients::V2);
            }
        }
    }

    fn block(&mut self, at: usize, name: &str, body: &str) {
        if !options::is_block(name) {
            self.report(at, name, Rule::UnknownBlock);
        }
        if options::is_connection(name) {
            return self.connection(at, body);
        }
        for (line, text) in (at + 1..).zip(body.lines()) {
            // OpenVPN 2 splits long lines and accepts a closing tag at the start of any piece.
            if text.contains("</") || text.trim_start().starts_with('<') {
                self.report(line, name, Rule::NestedBlock);
            }
            if text.starts_with(META_PREFIX) {
                self.report(line, name, Rule::MetaInBlock);
            }
            if text.len() > BLOCK_LINE_LEN_MAX {
                self.report_for(line, name, Rule::LineTooLong, Clients::CONNECT);
            }
        }
        if !has_expected_pem(name, body) {
            self.report(at, name, Rule::NoPem);
        }
        if let Some((index, clients)) = pem_damage::rejected_whitespace(body) {
            self.report_for(at + 1 + index, name, Rule::PemWhitespace, clients);
        }
    }

    fn connection(&mut self, at: usize, body: &str) {
        let document = OvpnDocument::parse_from(body, at + 1);
        for item in &document.items {
            match &item.kind {
                ItemKind::Block { name, .. } => self.report(item.line, name, Rule::NestedBlock),
                ItemKind::Directive(directive) if !options::is_for_connection(directive.name()) => {
                    self.report(item.line, directive.name(), Rule::NotForConnection);
                }
                ItemKind::Meta { key, .. } => self.report(item.line, key, Rule::MetaInBlock),
                ItemKind::Directive(_) | ItemKind::Fault(_) | ItemKind::Plain => {}
            }
        }
        self.items(&document);
    }

    fn directive(&mut self, at: usize, directive: &Directive) {
        let name = directive.name();
        if name.len() > NAME_LEN_MAX {
            self.report(at, "", Rule::NameTooLong);
        }
        if directive.dashed {
            self.report(at, name, Rule::Dashes);
        }
        let is_ignorable = directive.optional || self.ignorable.contains(name);
        let refusal = options::refusal(directive, is_ignorable, self.is_forward_compatible);
        self.is_forward_compatible |=
            directive.is_setenv("FORWARD_COMPATIBLE") && directive.arg(1) == Some("1");
        if let Some((rule, clients)) = refusal {
            // The clients that know the option may still reject its value.
            self.report_for(at, name, rule, clients.and(values::refusal(directive)));
        } else if name == "mode" && directive.arg(0) != Some("p2p") {
            self.report(at, name, Rule::ServerOnly);
        } else if directive.args().any(typing::is_placeholder) {
            self.report(at, name, Rule::Placeholder);
        } else {
            let clients = values::refusal(directive);
            if clients != Clients::NONE {
                self.report_for(at, name, Rule::Value, clients);
            }
        }
        let is_device = matches!(name, "dev" | "dev-type");
        if is_device && directive.arg(0).is_some_and(|dev| dev.starts_with("tap")) {
            self.report(at, name, Rule::Tap);
        }
        if references_a_file(directive) {
            self.report(at, name, Rule::FileReference);
        }
        if directive.is_setenv("GENERIC_CONFIG") {
            self.report(at, name, Rule::GenericConfig);
        }
    }

    fn meta(&mut self, at: usize, key: &str, value: Option<&str>) {
        if key.len() > NAME_LEN_MAX {
            self.report(at, "", Rule::NameTooLong);
        }
        if key == "GENERIC_CONFIG" {
            self.report(at, key, Rule::GenericConfig);
        }
        // OpenVPN 3 keeps metadata and directives in one list, so a lowercase key would act as the
        // directive of that name.
        let uppercase = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'_';
        let has_valid_key = !key.is_empty() && key.bytes().all(uppercase);
        let has_valid_form = match (value, key.strip_suffix("_START")) {
            (Some(_), None) => true,
            (None, Some(tag)) => !options::is_meta_key(tag) || tag == "HOST_LIST",
            (None, None) | (Some(_), Some(_)) => false,
        };
        if !(has_valid_key && has_valid_form) {
            self.report(at, "", Rule::MetaMalformed);
        }
    }

    /// Checks the blocks against each other.
    fn blocks(&mut self, document: &OvpnDocument<'_>) {
        let mut seen = HashSet::new();
        let mut tls_keys = 0;
        for (line, name, _) in document.blocks() {
            if !seen.insert(name) && !options::is_connection(name) {
                self.report(line, name, Rule::RepeatedBlock);
            } else if TLS_KEYS.contains(&name) {
                tls_keys += 1;
                if tls_keys == 2 {
                    self.report(line, name, Rule::TwoTlsKeys);
                }
            }
        }
    }

    /// Checks what a profile of `kind` must not have.
    fn kind(
        &mut self,
        document: &OvpnDocument<'_>,
        kind: ProfileKind,
        passwords: Passwords,
        user: &UserName,
    ) {
        for item in &document.items {
            let name = match &item.kind {
                ItemKind::Block { name, .. } => *name,
                ItemKind::Directive(d) => d.name(),
                ItemKind::Meta { key, .. } => *key,
                ItemKind::Fault(_) | ItemKind::Plain => continue,
            };
            if kind::forbids(kind, passwords, item) {
                self.report(item.line, name, Rule::KindForbids);
            } else if kind::locked_name(item).is_some_and(|named| named != user.as_str()) {
                self.report(item.line, name, Rule::OtherUser);
            } else if kind == ProfileKind::Autologin && is_encrypted_key(item) {
                self.report(item.line, name, Rule::EncryptedKey);
            }
        }
    }

    /// Checks what every profile and template must have.
    fn required(&mut self, document: &OvpnDocument<'_>) {
        let has = |name: &str| document.directives().any(|(_, d)| d.name() == name);
        let is_client = has("client") || (has("tls-client") && has("pull"));
        if !is_client {
            self.report(None, "", Rule::NoClient);
        }
        if document.first_remote().is_none() {
            self.report(None, "", Rule::NoRemote);
        }
        let checks = ["remote-cert-tls", "remote-cert-eku", "ns-cert-type", "verify-x509-name"];
        if !checks.iter().any(|check| has(check)) && !has_fingerprint(document) {
            self.report(None, "", Rule::NoServerCheck);
        }
    }

    /// Checks what a profile of `kind` must have in addition.
    fn required_by_kind(
        &mut self,
        document: &OvpnDocument<'_>,
        kind: ProfileKind,
        passwords: Passwords,
    ) {
        let has_block = |name: &str| document.block(name).is_some();
        let has = |test: fn(&Directive) -> bool| document.directives().any(|(_, d)| test(d));
        if !has_block("ca") && !has_fingerprint(document) {
            self.report(None, "", Rule::NoCa);
        }
        if kind::has_certificate(kind) && !(has_block("cert") && has_block("key")) {
            self.report(None, "", Rule::NoCertificate);
        }
        if !kind::has_certificate(kind) && !has(|d| d.is_setenv("CLIENT_CERT")) {
            self.report(None, "", Rule::NoClientCertZero);
        }
        if passwords.are_asked_by(kind) && !has(|d| d.name() == "auth-user-pass") {
            self.report(None, "", Rule::NoAuthUserPass);
        }
    }
}

/// Returns an empty string instead of a name that could be base64 or hex, which have digits or
/// capitals in every few characters.
fn without_secrets(name: &str) -> &str {
    let word = |b: u8| b.is_ascii_lowercase() || b == b'-';
    if options::is_known(name) || (name.len() <= 24 && name.bytes().all(word)) { name } else { "" }
}

const fn fault_rule(fault: SyntaxFault) -> Rule {
    match fault {
        SyntaxFault::Quoting => Rule::Quoting,
        SyntaxFault::Tag => Rule::Tag,
        SyntaxFault::TooLong => Rule::LineTooLong,
        SyntaxFault::UnclosedBlock => Rule::UnclosedBlock,
        SyntaxFault::UnclosedMeta => Rule::UnclosedMeta,
    }
}

fn references_a_file(directive: &Directive) -> bool {
    let file = options::file_argument(directive.name()).and_then(|index| directive.arg(index));
    match (directive.name(), file) {
        (_, None) | ("auth-user-pass", Some(kind::USERNAME_ONLY)) => false,
        ("http-proxy", Some(word)) => !matches!(word, "auto" | "auto-nct" | "none"),
        (_, Some(_)) => true,
    }
}

pub(super) fn has_fingerprint(document: &OvpnDocument<'_>) -> bool {
    document.block("peer-fingerprint").is_some()
        || document.directives().any(|(_, d)| d.name() == "peer-fingerprint")
}

pub(super) fn is_encrypted_key(item: &Item<'_>) -> bool {
    let ItemKind::Block { name: "key", body } = item.kind else { return false };
    pem::has_encrypted_key(body)
}

/// Returns `true` if a block contains the PEM that clients expect in it, and no other PEM: clients
/// must use the certificate that was validated.
fn has_expected_pem(name: &str, body: &str) -> bool {
    let found = pem::blocks(body);
    let all = |label: &str| !found.is_empty() && found.iter().all(|pem| pem.label == label);
    let has_expected = match name {
        "ca" | "cert" | "extra-certs" => all("CERTIFICATE"),
        "key" => found.iter().filter(|pem| pem.is_private_key()).count() == 1,
        "tls-auth" | "tls-crypt" => all(pem_damage::STATIC_KEY),
        "tls-crypt-v2" => all("OpenVPN tls-crypt-v2 client key"),
        _ => return true,
    };
    has_expected && body.matches("-----BEGIN ").count() == found.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLEAN: &str = "client\nremote h 1194\ndev tun\nremote-cert-tls server\n";

    fn rules(text: &str) -> Vec<(Option<usize>, Rule)> {
        let findings = lint(text, Subject::Template);
        findings.0.into_iter().map(|finding| (finding.line, finding.rule)).collect()
    }

    fn rules_as(kind: ProfileKind, text: &str) -> Vec<Rule> {
        let user = UserName::new("alice").unwrap();
        let findings =
            lint(text, Subject::Profile { kind, passwords: Passwords::Asked, user: &user });
        findings.0.into_iter().map(|finding| finding.rule).collect()
    }

    fn pem(label: &str) -> String {
        format!("-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n")
    }

    fn block(name: &str, label: &str) -> String {
        format!("<{name}>\n{}</{name}>\n", pem(label))
    }

    fn identity() -> String {
        CLEAN.to_owned()
            + &block("ca", "CERTIFICATE")
            + &block("cert", "CERTIFICATE")
            + &block("key", "PRIVATE KEY")
    }

    #[test]
    fn accepts_the_templates_of_the_two_popular_installers() {
        let angristan = "client\nproto udp\nexplicit-exit-notify\nremote 192.0.2.1 1194\ndev tun\n\
             resolv-retry infinite\nnobind\npersist-key\npersist-tun\nremote-cert-tls server\n\
             verify-x509-name server_x name\nauth SHA256\nauth-nocache\ncipher AES-128-GCM\n\
             ignore-unknown-option data-ciphers\ndata-ciphers AES-128-GCM\n\
             ncp-ciphers AES-128-GCM\ntls-client\ntls-version-min 1.2\n\
             tls-cipher TLS-ECDHE-ECDSA-WITH-AES-128-GCM-SHA256\n\
             tls-ciphersuites TLS_AES_256_GCM_SHA384\nignore-unknown-option block-outside-dns\n\
             setenv opt block-outside-dns # Prevent Windows 10 DNS leak\nverb 3\n";
        let nyr = "client\ndev tun\nproto udp\nremote 192.0.2.1 1194\nresolv-retry infinite\n\
             nobind\npersist-key\npersist-tun\nremote-cert-tls server\nauth SHA512\n\
             ignore-unknown-option block-outside-dns\nverb 3\n";
        for template in [angristan, nyr] {
            assert_eq!(rules(template), []);
        }
    }

    #[test]
    fn reports_each_broken_rule_with_its_line() {
        for (line, rule) in [
            ("up /etc/x", Rule::Script),
            ("setenv opt plugin x", Rule::Script),
            ("server 10.0.0.0 255.0.0.0", Rule::ServerOnly),
            ("mode server", Rule::ServerOnly),
            ("topology subnet", Rule::PushOnly),
            ("socks-proxy h 1", Rule::Unsupported),
            ("log /tmp/x", Rule::Unsupported),
            ("secret x", Rule::Unsupported),
            ("no-iv", Rule::Removed),
            ("remote ${HOST} 1194", Rule::Placeholder),
            ("proto nosuch", Rule::Value),
            ("nobind yes", Rule::Arguments),
            ("client-cert-not-required", Rule::UnknownDirective),
            ("genkey", Rule::Standalone),
            ("setenv GENERIC_CONFIG 1", Rule::GenericConfig),
            ("ca ca.crt", Rule::FileReference),
            ("tls-auth ta.key 1", Rule::FileReference),
            ("auth-user-pass pass.txt", Rule::FileReference),
            ("config more.conf", Rule::FileReference),
            ("http-proxy h 1 pass.txt basic", Rule::FileReference),
            ("--verb 3", Rule::Dashes),
            ("USERNAME bob", Rule::MetaAsDirective),
            ("setenv opt AUTOLOGIN 1", Rule::MetaAsDirective),
            ("nobnid", Rule::UnknownDirective),
            ("dev tap0", Rule::Tap),
            ("verb 3\u{0}", Rule::ControlCharacter),
            ("verb 3\r", Rule::ControlCharacter),
            ("verb \"3", Rule::Quoting),
            ("</ca>", Rule::Tag),
            ("<pkcs12>\n</pkcs12>", Rule::UnknownBlock),
            ("<ca>\n", Rule::UnclosedBlock),
            ("# OVPN_ACCESS_SERVER_auth-user-pass=x", Rule::MetaMalformed),
            (
                "# OVPN_ACCESS_SERVER_USERNAME_START\n# OVPN_ACCESS_SERVER_USERNAME_STOP",
                Rule::MetaMalformed,
            ),
            ("# OVPN_ACCESS_SERVER_X_START", Rule::UnclosedMeta),
            ("<ca>\nx\n</ca>", Rule::NoPem),
        ] {
            let found = rules(&format!("{CLEAN}{line}\n"));
            assert!(found.contains(&(Some(5), rule)), "{line}: {found:?}");
        }
    }

    #[test]
    fn only_openvpn_connect_accepts_key_method_2_and_tls_remote() {
        for (line, clients) in [
            ("key-method 2", Clients::CONNECT),
            ("tls-remote server", Clients::CONNECT),
            ("key-method 1", Clients::NONE),
            ("setenv opt key-method 2", Clients::ALL),
            ("setenv opt key-method 1", Clients::V2),
        ] {
            let findings = lint(&format!("{CLEAN}{line}\n"), Subject::Template);
            assert_eq!(findings.accepted_by(), clients, "{line}");
        }
    }

    #[test]
    fn names_the_blank_line_inside_a_certificate() {
        let ca = block("ca", "CERTIFICATE").replace("AAAA", "AAAA\n");
        assert_eq!(rules(&format!("{CLEAN}{ca}")), [(Some(8), Rule::PemWhitespace)]);
    }

    #[test]
    fn unknown_options_can_be_ignored_but_scripts_cannot() {
        assert_eq!(rules(&format!("{CLEAN}setenv opt socks-proxy h 1\nsetenv opt nobnid\n")), []);
        assert_eq!(rules(&format!("ignore-unknown-option nobnid\n{CLEAN}nobnid 1\n")), []);
        let text = format!("ignore-unknown-option up\n{CLEAN}up x\n");
        assert_eq!(rules(&text), [(Some(6), Rule::Script)]);
    }

    #[test]
    fn enforces_the_limits_of_lines_and_of_the_profile() {
        let line = |len: usize| format!("{CLEAN}#{}\n", "x".repeat(len - 1));
        assert_eq!(rules(&line(254)), []);
        assert_eq!(rules(&line(255)), [(Some(5), Rule::LineTooLong)]);
        let text =
            |len: usize| format!("{CLEAN}<ca>\n{}\n{}</ca>\n", "x".repeat(len), pem("CERTIFICATE"));
        assert_eq!(rules(&text(511)), []);
        assert_eq!(rules(&text(512)), [(Some(6), Rule::LineTooLong)]);
        let fill = "#\n".repeat((PROFILE_LEN_MAX - CLEAN.len()) / 2);
        let even = format!("{CLEAN}{fill}");
        assert_eq!(rules(&even), []);
        assert_eq!(rules(&(even + "##\n")), [(None, Rule::ProfileTooLong)]);
    }

    #[test]
    fn rejects_metadata_and_tags_and_scripts_inside_blocks() {
        for (body, rule) in [
            ("# OVPN_ACCESS_SERVER_AUTOLOGIN=1", Rule::MetaInBlock),
            (" </ca>", Rule::NestedBlock),
            ("</ca>up x", Rule::NestedBlock),
            ("<key>", Rule::NestedBlock),
        ] {
            let text = format!("{CLEAN}<ca>\n{}{body}\n</ca>\n", pem("CERTIFICATE"));
            assert_eq!(rules(&text), [(Some(9), rule)], "{body}");
        }
        let text = format!("{CLEAN}<connection>\nremote h 2\nup x\n</connection>\n");
        assert_eq!(rules(&text), [(Some(7), Rule::NotForConnection), (Some(7), Rule::Script)]);
    }

    #[test]
    fn rejects_other_pem_beside_the_certificate() {
        let (good, end) = (pem("CERTIFICATE"), "-----END CERTIFICATE-----");
        for other in
            [pem("TRUSTED CERTIFICATE"), format!("-----BEGIN CERTIFICATE-----\n!\n{end}\n")]
        {
            let text = format!("{CLEAN}<cert>\n{other}{good}</cert>\n");
            assert_eq!(rules(&text), [(Some(5), Rule::NoPem)], "{other}");
        }
        assert_eq!(rules(&format!("{CLEAN}<cert>\n{good}{good}</cert>\n")), []);
    }

    #[test]
    fn rejects_repeated_blocks_and_a_second_tls_key() {
        let twice = block("ca", "CERTIFICATE").repeat(2);
        assert_eq!(rules(&format!("{CLEAN}{twice}")), [(Some(10), Rule::RepeatedBlock)]);
        let label = "OpenVPN Static key V1";
        let both = block("tls-auth", label) + &block("tls-crypt", label);
        assert_eq!(rules(&format!("{CLEAN}{both}")), [(Some(10), Rule::TwoTlsKeys)]);
        let connection = "<connection>\nremote h 1\n</connection>\n".repeat(2);
        assert_eq!(rules(&format!("{CLEAN}{connection}")), []);
    }

    #[test]
    fn reports_everything_that_an_empty_profile_lacks() {
        let expected =
            [Rule::NoClient, Rule::NoRemote, Rule::NoServerCheck].map(|rule| (None, rule));
        assert_eq!(rules(""), expected);
    }

    #[test]
    fn an_autologin_profile_must_not_ask_for_credentials() {
        let kind = ProfileKind::Autologin;
        let profile = identity();
        assert_eq!(rules_as(kind, &profile), []);
        for line in [
            "auth-user-pass",
            "setenv opt auth-user-pass",
            "static-challenge x 1",
            "<auth-user-pass>\nx\ny\n</auth-user-pass>",
            "setenv CLIENT_CERT 0",
        ] {
            assert_eq!(
                rules_as(kind, &format!("{profile}{line}\n")),
                [Rule::KindForbids],
                "{line}"
            );
        }
        let locked = profile.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
        assert_eq!(rules_as(kind, &locked), [Rule::EncryptedKey]);
        assert_eq!(rules_as(kind, CLEAN), [Rule::NoCa, Rule::NoCertificate]);
    }

    #[test]
    fn a_user_locked_profile_asks_for_a_password_and_names_only_its_user() {
        let kind = ProfileKind::UserLocked;
        let profile = identity() + "auth-user-pass\n# OVPN_ACCESS_SERVER_USERNAME=alice\n";
        assert_eq!(rules_as(kind, &profile), []);
        assert_eq!(rules_as(kind, &profile.replace("=alice", "=bob")), [Rule::OtherUser]);
        assert_eq!(rules_as(kind, &(profile.clone() + "setenv USERNAME x\n")), [Rule::OtherUser]);
        let autologin = profile.clone() + "# OVPN_ACCESS_SERVER_AUTOLOGIN=1\n";
        assert_eq!(rules_as(kind, &autologin), [Rule::KindForbids]);
        assert_eq!(rules_as(kind, &identity()), [Rule::NoAuthUserPass]);
        let locked = profile.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
        assert_eq!(rules_as(kind, &locked), []);
    }

    #[test]
    fn a_server_locked_profile_names_no_user_and_contains_no_certificate() {
        let kind = ProfileKind::ServerLocked;
        let profile = CLEAN.to_owned()
            + &block("ca", "CERTIFICATE")
            + "auth-user-pass\nsetenv CLIENT_CERT 0\n";
        assert_eq!(rules_as(kind, &profile), []);
        for part in [
            "# OVPN_ACCESS_SERVER_USERNAME=alice\n".to_owned(),
            "# OVPN_ACCESS_SERVER_AUTOLOGIN=1\n".to_owned(),
            "setenv CLIENT_CERT 1\n".to_owned(),
            block("cert", "CERTIFICATE"),
            block("key", "PRIVATE KEY"),
        ] {
            assert_eq!(rules_as(kind, &(profile.clone() + &part)), [Rule::KindForbids], "{part}");
        }
        assert_eq!(
            rules_as(kind, CLEAN),
            [Rule::NoCa, Rule::NoClientCertZero, Rule::NoAuthUserPass]
        );
    }

    #[test]
    fn a_word_that_could_be_part_of_a_key_is_not_shown() {
        for word in ["MIGHAgEAMBMGByqGSM49", "6acef03f62675b4b1bbd03e53b187727", "aAbcdefgh", "0"] {
            assert_eq!(without_secrets(word), "", "{word}");
        }
        assert_eq!(without_secrets("nobnid"), "nobnid");
        assert_eq!(without_secrets("AUTOLOGIN"), "AUTOLOGIN");
    }

    #[test]
    fn an_extra_word_is_harmless_only_below_the_line_for_forward_compatibility() {
        let (extra, lenient) = ("dhcp-option DNS 10.0.0.1 10.0.0.2", "setenv FORWARD_COMPATIBLE 1");
        for ([first, second], is_refused) in [([extra, lenient], true), ([lenient, extra], false)] {
            let findings = lint(&format!("{first}\n{second}\n"), Subject::Template).0;
            assert_eq!(findings.iter().any(|it| it.rule == Rule::Arguments), is_refused, "{first}");
        }
    }
}
