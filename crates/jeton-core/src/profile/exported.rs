//! A finished profile from an appliance or a managed VPN, which jeton delivers without rendering it.
//!
//! `jeton setup --profiles` and each download use [`ExportedProfile::check`], so setup accepts
//! only files that links deliver.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::certificate::Certificate;
use super::document::OvpnDocument;
use super::lint::{Subject, has_fingerprint, is_encrypted_key, lint_document};
use super::{Clients, Finding, Findings, Profile, ProfileError, Rule, file, network_manager, pem};
use crate::text::encoding;
use crate::token::{NewUserName, ProfileKind, UnixSeconds, UserName};

/// The option with which AWS Client VPN signs users in through SAML.
const AUTH_FEDERATE: &str = "auth-federate";

/// The options that make a client ask the user to sign in.
const LOGINS: [&str; 2] = ["auth-user-pass", AUTH_FEDERATE];

/// The options that take the certificate from the device or from a smart card.
const KEY_STORES: [&str; 2] = ["cryptoapicert", "pkcs11-id"];

/// An exported file that has been read, but not checked.
#[doc(hidden)]
pub struct ExportedProfile {
    path: PathBuf,
    text: Zeroizing<String>,
    certificate: Option<Certificate>,
}

impl ExportedProfile {
    /// Reads the file at `path`, up to 1 MiB.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the file cannot be read or parsed.
    pub fn read(path: &Path) -> Result<Self, ProfileError> {
        Self::from_text(file::read_options(path)?, path)
    }

    /// Parses the content of `path`. It may be UTF-16, which `>` writes in Windows PowerShell.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the encoding or the certificate is invalid.
    pub fn parse(bytes: &[u8], path: &Path) -> Result<Self, ProfileError> {
        let converted = encoding::from_utf16(bytes).filter(|text| text.starts_with('\u{feff}'));
        let text = file::normalize(converted.as_ref().map_or(bytes, |text| text.as_bytes()));
        Self::from_text(text.map_err(|error| file::wrong_encoding(path, error))?, path)
    }

    fn from_text(text: Zeroizing<String>, path: &Path) -> Result<Self, ProfileError> {
        // `check` explains a block that contains only a placeholder.
        let body = OvpnDocument::parse(&text).block("cert");
        let body = body.filter(|body| !pem::blocks(body).is_empty());
        let certificate = body.map(|body| Certificate::first_in(body, path)).transpose()?;
        Ok(Self { path: path.to_owned(), text, certificate })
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
            if !certificate.is_for_clients || self.owner().is_some_and(|owner| owner != user) {
                let name = certificate.client_name().map(str::to_owned);
                return Err(ProfileError::WrongCertificate { user, path, name });
            }
            if !certificate.may_be_of(document.block("key").unwrap_or_default()) {
                return Err(ProfileError::WrongKey { user, path });
            }
        }
        let not_after = self.certificate.as_ref().map(|certificate| certificate.not_after);
        Ok(Profile::new(self.text.clone(), not_after).with_findings(findings))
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

    /// Returns why some clients reject the profile, and advice.
    #[doc(hidden)]
    pub const fn findings(&self) -> &Findings {
        &self.findings
    }
}

fn has_any(document: &OvpnDocument<'_>, options: &[&str]) -> bool {
    document.directives().any(|(_, line)| options.contains(&line.name()))
}

/// Lints an export. An unknown option is only advice, because the vendor's client may need it.
fn findings(text: &str, document: &OvpnDocument<'_>) -> Findings {
    let mut found = lint_document(text, document, Subject::Template).0;
    for finding in found.iter_mut().filter(|finding| finding.rule == Rule::UnknownDirective) {
        (finding.rule, finding.refused_by) = (Rule::VendorOption, Clients::NONE);
    }
    for (line, name) in network_manager::refusals(document) {
        found.push(Finding::new(Some(line), name, Rule::NetworkManager, Clients::NONE));
    }

    let [has_ca, has_certificate, has_key, has_password] =
        ["ca", "cert", "key", "auth-user-pass"].map(|name| document.block(name).is_some());
    let can_sign_in =
        has_certificate || has_any(document, &LOGINS) || has_any(document, &KEY_STORES);
    for (is_broken, name, rule, clients) in [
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
