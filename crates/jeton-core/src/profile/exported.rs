//! A finished profile from an appliance or a managed VPN, which jeton delivers without rendering it.
//!
//! `jeton setup --profiles` and each download use [`ExportedProfile::check`], so setup accepts
//! only files that links deliver.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::certificate::Certificate;
use super::document::{Directive, OvpnDocument};
use super::lint::{Subject, has_fingerprint, is_encrypted_key, lint_document};
use super::{
    Clients, Finding, Findings, Profile, ProfileError, Rule, file, network_manager, pem, pem_damage,
};
use crate::os::copies::locate_entry;
use crate::os::durable;
use crate::text::encoding;
use crate::token::{NewUserName, ProfileKind, UnixSeconds, UserName};
use crate::x509;

/// The option with which AWS Client VPN signs users in through SAML.
const AUTH_FEDERATE: &str = "auth-federate";

/// The old way to say that a profile has no certificate. Only OpenVPN Connect still accepts it.
const NO_CERTIFICATE_NEEDED: &str = "client-cert-not-required";

/// The options that make a client ask the user to sign in.
pub(super) const LOGINS: [&str; 2] = ["auth-user-pass", AUTH_FEDERATE];

/// The options that take the certificate from the device or from a smart card.
pub(super) const KEY_STORES: [&str; 2] = ["cryptoapicert", "pkcs11-id"];

/// An exported file that has been read, but not checked.
#[doc(hidden)]
pub struct ExportedProfile {
    path: PathBuf,
    text: Zeroizing<String>,
    certificate: Option<Certificate>,
    /// Whether an administrator has given this certificate to the user, whatever it is called.
    is_assigned: bool,
}

impl ExportedProfile {
    /// Reads jeton's copy at `path`, up to 1 MiB, and its [assignment](Self::assignment_path).
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if a file cannot be read or parsed.
    pub fn read(path: &Path) -> Result<Self, ProfileError> {
        let mut copy = Self::from_text(file::read_options(path)?, path)?;
        let assignment = Self::assignment_path(path);
        if locate_entry(&assignment).exists() {
            let stored = file::read_options(&assignment)?;
            copy.is_assigned = copy.assignment().is_some_and(|expected| expected == *stored);
        }
        Ok(copy)
    }

    /// Returns the file that says which certificate was given to the user of the copy at `path`. It is
    /// separate from the copy, so that no export can claim a user, and no download contains it.
    pub fn assignment_path(path: &Path) -> PathBuf {
        durable::with_suffix(path, ".assigned")
    }

    /// Returns the content of that file for this profile's certificate.
    pub fn assignment(&self) -> Option<String> {
        Some(format!("1 {}\n", self.fingerprint()?))
    }

    /// Lets [`check`](Self::check) accept the certificate for any user.
    pub const fn assign(&mut self) {
        self.is_assigned = self.certificate.is_some();
    }

    /// Returns `true` if an administrator has chosen the certificate's user.
    pub const fn is_assigned(&self) -> bool {
        self.is_assigned
    }

    /// Parses the content of `path`. It may be UTF-16, which `>` writes in Windows PowerShell.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the encoding or the certificate is invalid.
    pub fn parse(bytes: &[u8], path: &Path) -> Result<Self, ProfileError> {
        let text = encoding::to_utf8(bytes).and_then(|utf8| file::normalize(&utf8));
        Self::from_text(text.map_err(|error| file::wrong_encoding(path, error))?, path)
    }

    fn from_text(text: Zeroizing<String>, path: &Path) -> Result<Self, ProfileError> {
        // `check` explains a block that contains only a placeholder.
        let body = OvpnDocument::parse(&text).block("cert");
        let body = body.filter(|body| !pem::blocks(body).is_empty());
        let certificate = body.map(|body| Certificate::first_in(body, path)).transpose()?;
        Ok(Self { path: path.to_owned(), text, certificate, is_assigned: false })
    }

    /// Returns the text, without a byte order mark or carriage returns.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the name in the certificate, if there is one that a user can have.
    pub fn owner(&self) -> Option<UserName> {
        let name = NewUserName::new(self.certificate.as_ref()?.user_name()?).ok()?;
        Some(name.into()).filter(file::is_listable)
    }

    /// Returns the SHA-256 fingerprint of the certificate.
    pub fn fingerprint(&self) -> Option<&str> {
        Some(&self.certificate.as_ref()?.fingerprint)
    }

    /// Returns the public key in the certificate.
    pub fn public_key(&self) -> Option<&[u8]> {
        Some(&self.certificate.as_ref()?.public_key)
    }

    /// Returns the host in the first `remote`.
    pub fn host(&self) -> Option<String> {
        OvpnDocument::parse(&self.text).first_remote()
    }

    pub(super) const fn certificate(&self) -> Option<&Certificate> {
        self.certificate.as_ref()
    }

    /// Returns the profile for `user`. Rejects a file that is incomplete or that no client accepts,
    /// and a certificate that is not a client certificate of `user` or is not valid at `now`.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the file is rejected.
    pub fn check(&self, user: &UserName, now: UnixSeconds) -> Result<Profile, ProfileError> {
        let document = OvpnDocument::parse(&self.text);
        let findings = findings(&self.text, &document).deny_fatal().map_err(|findings| {
            ProfileError::rejected(user, ProfileKind::UserLocked, &self.path, findings)
        })?;

        if let Some(certificate) = &self.certificate {
            certificate.validate_time(user, now)?;
            let (user, path) = (user.clone(), self.path.clone());
            let is_misplaced = !self.is_assigned && self.owner().is_some_and(|it| it != user);
            if !certificate.is_for_clients || is_misplaced {
                let name = certificate.client_name().map(str::to_owned);
                return Err(ProfileError::WrongCertificate { user, path, name });
            }
            if !certificate.may_be_of(document.block("key").unwrap_or_default()) {
                return Err(ProfileError::WrongKey { user, path });
            }
        }
        if let Some(line) = ca_without_root(&document, now) {
            let findings =
                Findings(vec![Finding::new(Some(line), "ca", Rule::NoRootCa, Clients::ALL)]);
            return Err(ProfileError::rejected(
                user,
                ProfileKind::UserLocked,
                &self.path,
                findings,
            ));
        }
        let not_after = self.certificate.as_ref().map(|certificate| certificate.not_after);
        Ok(Profile { findings, is_export: true, ..Profile::new(self.text.clone(), not_after) })
    }
}

impl Profile {
    /// Returns the kind that an exported profile resembles, judging by what it asks the user for.
    #[doc(hidden)]
    pub fn exported_kind(&self) -> ProfileKind {
        let document = OvpnDocument::parse(self.text());
        if document.block("cert").is_none() && !has_any(&document, &KEY_STORES) {
            ProfileKind::ServerLocked
        } else if has_any(&document, &LOGINS) || document.items.iter().any(is_encrypted_key) {
            ProfileKind::UserLocked
        } else {
            ProfileKind::Autologin
        }
    }

    /// Returns the name of the vendor's own client, if only that client can use the profile.
    #[doc(hidden)]
    pub fn vendor_client(&self) -> Option<&'static str> {
        let is_federated = self.findings.0.iter().any(|finding| finding.name == AUTH_FEDERATE);
        is_federated.then_some("AWS VPN Client")
    }

    /// Returns the clients that accept it and can then connect. OpenVPN Connect would spend a use on
    /// importing the other profiles, and fail afterwards.
    #[doc(hidden)]
    pub fn working_clients(&self) -> Clients {
        let fails_in_connect =
            self.needs_tap() || self.vendor_client().is_some() || self.has_rejected_option();
        self.clients().without(if fails_in_connect { Clients::CONNECT } else { Clients::NONE })
    }

    /// Returns why some clients reject the profile, and advice.
    #[doc(hidden)]
    pub const fn findings(&self) -> &Findings {
        &self.findings
    }
}

/// Returns the line of `<ca>` if it has no root that is unexpired at `now`. OpenVPN does not trust an
/// intermediate CA by itself. A certificate that jeton cannot read may be such a root.
fn ca_without_root(document: &OvpnDocument<'_>, now: UnixSeconds) -> Option<usize> {
    let (line, _, body) = document.blocks().find(|(_, name, _)| *name == "ca")?;
    let cas: Result<Vec<_>, _> = x509::Certificate::parse_pem(body.as_bytes()).collect();
    let cas = cas.ok().filter(|cas| !cas.is_empty() && !has_fingerprint(document))?;
    let has_root = cas.iter().any(|ca| ca.names_issuer(ca) && now < ca.not_after());
    (!has_root).then_some(line)
}

pub(super) fn has_any(document: &OvpnDocument<'_>, options: &[&str]) -> bool {
    document.directives().any(|(_, line)| options.contains(&line.name()))
}

/// Turns the findings about options that no current client accepts into advice. The vendor's client
/// may need such an option, and an older client may still know it.
fn tolerate_options(found: &mut [Finding], document: &OvpnDocument<'_>) {
    let is_federated = has_any(document, &[AUTH_FEDERATE]);
    for finding in found.iter_mut().filter(|finding| finding.refused_by == Clients::ALL) {
        if is_federated && finding.rule == Rule::UnknownDirective {
            (finding.rule, finding.refused_by) = (Rule::VendorOption, Clients::NONE);
        } else if matches!(finding.rule, Rule::UnknownDirective | Rule::Removed | Rule::Unsupported)
        {
            (finding.rule, finding.refused_by) = (Rule::RejectedOption, Clients::NONE);
        }
    }

    // Only OpenVPN Connect knows some old options. They must not make a file undeliverable, so they
    // count against OpenVPN 2 only if OpenVPN Connect accepts the rest of the file.
    let is_for_connect = found.iter().all(|it| !it.refused_by.contain(Clients::CONNECT));
    for finding in found {
        if is_for_connect && finding.name == NO_CERTIFICATE_NEEDED {
            (finding.rule, finding.refused_by) = (Rule::Removed, Clients::V2);
        } else if !is_for_connect
            && (finding.rule, finding.refused_by) == (Rule::Unsupported, Clients::V2)
        {
            (finding.rule, finding.refused_by) = (Rule::RejectedOption, Clients::NONE);
        }
    }
}

/// Corrects the advice about lines such as `ca ca.crt` in a file that also has a `<ca>` block.
/// OpenVPN 2 uses the later of the two, so a line above its block does not stop the delivery.
fn explain_replaced_files(found: &mut [Finding], document: &OvpnDocument<'_>) {
    for finding in found.iter_mut().filter(|finding| finding.rule == Rule::FileReference) {
        // This finds no line inside `<connection>`, which a block outside does not replace.
        let directive = document.directives().find(|(line, _)| finding.line == Some(*line));
        let block = document.blocks().find(|(_, name, _)| *name == finding.name);
        let (Some((line, directive)), Some((block_line, ..))) = (directive, block) else {
            continue;
        };
        finding.rule = match direction_to_keep(line, directive, document) {
            Some("0") => Rule::ReplacedFileWithDirection0,
            Some("1") => Rule::ReplacedFileWithDirection1,
            _ => Rule::ReplacedFile,
        };
        if line < block_line {
            finding.refused_by = Clients::NONE;
        }
    }
}

/// Returns the direction in `tls-auth FILE DIRECTION`, if deleting that `line` would lose it.
fn direction_to_keep<'a>(
    line: usize,
    directive: &'a Directive,
    document: &OvpnDocument<'_>,
) -> Option<&'a str> {
    let direction = directive.arg(1).filter(|_| directive.name() == "tls-auth")?;
    // The last line that sets a direction wins.
    let last = document.directives().filter(|(_, it)| it.name() == "key-direction").last();
    let is_redundant = last.is_some_and(|(at, it)| at > line || it.arg(0) == Some(direction));
    (!is_redundant).then_some(direction)
}

/// Lints an export.
fn findings(text: &str, document: &OvpnDocument<'_>) -> Findings {
    let mut found = lint_document(text, document, Subject::Template).0;
    explain_replaced_files(&mut found, document);
    tolerate_options(&mut found, document);
    for (line, name, body) in document.blocks() {
        if pem_damage::is_incomplete(body) {
            found.push(Finding::new(Some(line), name, Rule::PemIncomplete, Clients::ALL));
        }
    }
    for (line, name) in network_manager::refusals(document) {
        found.push(Finding::new(Some(line), name, Rule::NetworkManager, Clients::NONE));
    }

    let [has_ca, has_certificate, has_key, has_password] =
        ["ca", "cert", "key", "auth-user-pass"].map(|name| document.block(name).is_some());
    let can_sign_in =
        has_certificate || has_any(document, &LOGINS) || has_any(document, &KEY_STORES);
    let explains_missing_certificate = has_any(document, &KEY_STORES)
        || has_any(document, &[AUTH_FEDERATE, NO_CERTIFICATE_NEEDED])
        || document.directives().any(|(_, line)| line.is_setenv("CLIENT_CERT"));
    let needs_hint = !has_certificate && !explains_missing_certificate;
    for (is_broken, name, rule, clients) in [
        (needs_hint, "", Rule::NoClientCertZero, Clients::NONE),
        (has_password, "auth-user-pass", Rule::KindForbids, Clients::ALL),
        (!has_ca && !has_fingerprint(document), "", Rule::NoCa, Clients::ALL),
        (has_certificate != has_key || !can_sign_in, "", Rule::NoCertificate, Clients::ALL),
        (!has_any(document, &["dev"]), "", Rule::NoDevice, Clients::V2),
    ] {
        if is_broken {
            found.push(Finding::new(None, name, rule, clients));
        }
    }
    Findings(found)
}
