//! The rules of the lint, and its findings.

use std::fmt;

use super::clients::Clients;

/// The most findings that a message has. Further ones are only counted.
const SHOWN_MAX: usize = 20;

/// One rule that a profile or template breaks, and where.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Finding {
    /// The line, counted from 1; `None` for a finding about the whole text.
    pub line: Option<usize>,
    /// The directive, block or metadata key. Empty if the text could be part of a private key that
    /// lost its tags.
    pub name: String,
    /// The rule.
    pub rule: Rule,
    /// The clients that reject or misread the profile because of it. There are none if it is
    /// advice.
    pub refused_by: Clients,
}

impl Finding {
    pub(super) fn new(line: Option<usize>, name: &str, rule: Rule, refused_by: Clients) -> Self {
        Self { line, name: name.to_owned(), rule, refused_by }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        if !self.name.is_empty() {
            write!(f, "`{}`: ", self.name)?;
        }
        f.write_str(self.rule.advice())?;
        match self.refused_by {
            Clients::ALL | Clients::NONE => Ok(()),
            some => write!(f, " ({} rejects it)", some.names("and")),
        }
    }
}

/// Findings in the order of their lines, of which the first 20 are displayed.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    /// Returns the clients that accept the profile.
    #[must_use]
    pub fn accepted_by(&self) -> Clients {
        self.0.iter().fold(Clients::ALL, |left, finding| left.without(finding.refused_by))
    }

    /// Returns `true` if no client accepts the profile, which is then not delivered.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        self.accepted_by() == Clients::NONE
    }

    /// Returns the findings of a profile that a client accepts, and otherwise, as an error, the
    /// findings that are more than advice.
    pub(super) fn deny_fatal(mut self) -> Result<Self, Self> {
        if self.is_fatal() {
            self.0.retain(|finding| finding.refused_by != Clients::NONE);
            return Err(self);
        }
        Ok(self)
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, finding) in self.0.iter().take(SHOWN_MAX).enumerate() {
            if index > 0 {
                f.write_str("; ")?;
            }
            finding.fmt(f)?;
        }
        match self.0.len().saturating_sub(SHOWN_MAX) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}

/// A rule of the lint.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
#[non_exhaustive]
pub enum Rule {
    /// The text has more bytes than OpenVPN 3 accepts.
    ProfileTooLong,
    /// A line has more bytes than an engine accepts.
    LineTooLong,
    /// A name has more bytes than OpenVPN 3 accepts.
    NameTooLong,
    /// A control character other than a tab.
    ControlCharacter,
    /// Quotes or backslashes that the engines read differently.
    Quoting,
    /// A tag that is not alone on its line, or a closing tag without a block.
    Tag,
    /// A block without its closing tag.
    UnclosedBlock,
    /// A tag inside a block.
    NestedBlock,
    /// A block that occurs twice.
    RepeatedBlock,
    /// A block that no client accepts.
    UnknownBlock,
    /// A metadata block without its end.
    UnclosedMeta,
    /// Metadata inside a block, where OpenVPN 3 still reads it.
    MetaInBlock,
    /// Metadata that is not `KEY=VALUE` with an uppercase key.
    MetaMalformed,
    /// Metadata written as a directive.
    MetaAsDirective,
    /// A directive with the two leading dashes of the command line.
    Dashes,
    /// A directive for servers.
    ServerOnly,
    /// A directive that OpenVPN 3 accepts only from the server.
    PushOnly,
    /// A directive that starts a program.
    Script,
    /// A directive that some clients do not know.
    Unsupported,
    /// A directive with too many or too few arguments.
    Arguments,
    /// A value that clients do not know.
    Value,
    /// A line that contradicts another one.
    Contradiction,
    /// A word that a template or a script should have replaced.
    Placeholder,
    /// A directive that OpenVPN accepts on Windows only.
    Windows,
    /// A directive that OpenVPN 2 no longer supports.
    Removed,
    /// A command-line operation.
    Standalone,
    /// The marker of a profile that is not for clients.
    GenericConfig,
    /// A reference to a file that the user does not have.
    FileReference,
    /// A directive that is not allowed in `<connection>`.
    NotForConnection,
    /// A directive that no known client supports.
    UnknownDirective,
    /// Two TLS keys, of which clients use only one.
    TwoTlsKeys,
    /// `client` is missing.
    NoClient,
    /// `remote` is missing.
    NoRemote,
    /// Neither `<ca>` nor `peer-fingerprint` is there.
    NoCa,
    /// This kind requires a certificate and its key.
    NoCertificate,
    /// This kind requires `auth-user-pass`.
    NoAuthUserPass,
    /// A server-locked profile requires `setenv CLIENT_CERT 0`.
    NoClientCertZero,
    /// A line or block that this kind must not have.
    KindForbids,
    /// The name of another user.
    OtherUser,
    /// A block without the PEM that it is for.
    NoPem,
    /// An autologin profile whose key requires a passphrase.
    EncryptedKey,
    /// Advice: any certificate of the CA can impersonate the server.
    NoServerCheck,
    /// No longer reported: a user-locked profile need not name its user.
    NoUsername,
    /// Advice: phones do not support layer 2 devices.
    Tap,
    /// Advice: the network settings of Linux desktops cannot import the profile.
    NetworkManager,
    /// A host or a port that cannot exist.
    Address,
    /// A typographic quote, dash or blank.
    Typography,
    /// Advice: an exported profile has an option that only its vendor's client may know.
    VendorOption,
    /// An exported profile has no `dev` line.
    NoDevice,
    /// Advice: an exported profile has an option that current clients reject. It is delivered anyway,
    /// because its users may have older clients.
    RejectedOption,
    /// An exported profile names a file that it also contains as a block. OpenVPN 2 uses the later
    /// of the two, but OpenVPN Connect and Tunnelblick cannot import the profile.
    ReplacedFile,
    /// The same for `tls-auth FILE 0`, whose direction the profile still needs.
    ReplacedFileWithDirection0,
    /// The same for `tls-auth FILE 1`.
    ReplacedFileWithDirection1,
    /// A blank line or a space inside a certificate or key.
    PemWhitespace,
    /// A part of a certificate or key in an exported profile is missing.
    PemIncomplete,
    /// The `<ca>` of an exported profile has no valid root certificate to verify the server with.
    NoRootCa,
}

impl Rule {
    /// Returns `true` if it is about a line that names a file which the profile also contains.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_replaced_file(self) -> bool {
        matches!(
            self,
            Self::ReplacedFile
                | Self::ReplacedFileWithDirection0
                | Self::ReplacedFileWithDirection1
        )
    }

    /// Returns the clients that reject or misread a profile because of it, if it is not about a
    /// directive. What they read differently is rejected for all.
    pub(super) const fn refused_by(self) -> Clients {
        if matches!(self, Self::NoServerCheck | Self::NoUsername | Self::Tap | Self::NetworkManager)
        {
            Clients::NONE
        } else if matches!(self, Self::NameTooLong | Self::ProfileTooLong) {
            Clients::CONNECT
        } else {
            Clients::ALL
        }
    }

    /// Returns what is wrong and how to fix it.
    #[must_use]
    #[expect(clippy::too_many_lines, reason = "a table with one entry for each rule")]
    pub const fn advice(self) -> &'static str {
        match self {
            Self::ProfileTooLong => "the profile must not exceed 260000 bytes",
            Self::LineTooLong => "a line must not exceed 254 bytes, or 511 bytes inside a block",
            Self::NameTooLong => "a name must not exceed 64 bytes",
            Self::ControlCharacter => "remove the control character",
            Self::Quoting => {
                "clients disagree on these quotes or backslashes: put closed quotes around the \
                 whole word"
            }
            Self::Tag => "a tag must be alone on its line, such as <ca> or </ca>",
            Self::UnclosedBlock => {
                "the block is not closed: its closing tag must be alone at the start of a line"
            }
            Self::NestedBlock => "a tag inside a block: close the outer block first",
            Self::RepeatedBlock => "the block occurs twice, and clients differ in which they use",
            Self::UnknownBlock => "jeton delivers no block of this name: remove it",
            Self::UnclosedMeta => "the metadata block is not closed: add its _STOP line",
            Self::MetaInBlock => "move the metadata out of the block",
            Self::MetaMalformed => "metadata must be KEY=VALUE with an uppercase key",
            Self::MetaAsDirective => "this is metadata: begin the line with # OVPN_ACCESS_SERVER_",
            Self::Dashes => "remove the two dashes: they are for the command line",
            Self::ServerOnly => "this is for servers, and clients reject it: remove it",
            Self::PushOnly => "only the server may set this: push it instead",
            Self::Script => "this starts a program on the user's device: remove it",
            Self::Unsupported => "not all clients know this: remove it, or put `setenv opt` first",
            Self::Windows => "this is for Windows: write `setenv opt` before it",
            Self::Arguments => "this has too many or too few words: correct it",
            Self::Value => "clients do not know this value: correct it",
            Self::Contradiction => "this contradicts another line: remove one of them",
            Self::Placeholder => "this still has a placeholder: write the value in its place",
            Self::Removed => "clients no longer support this and reject it: remove it",
            Self::Standalone => "this is a command-line operation: remove it",
            Self::GenericConfig => "clients reject a profile with GENERIC_CONFIG: remove it",
            Self::FileReference => {
                "this names a file that the user does not have: put its content into a block"
            }
            Self::NotForConnection => "this is not allowed in <connection>: move it out",
            Self::TwoTlsKeys => "only one of tls-auth, tls-crypt and tls-crypt-v2 can be used",
            Self::NoClient => "the line `client` is missing",
            Self::NoRemote => "a line `remote HOST PORT` is missing",
            Self::NoCa => "both <ca> and peer-fingerprint are missing: add one",
            Self::NoCertificate => "this kind of profile requires both <cert> and <key>",
            Self::NoAuthUserPass => "this kind of profile requires the line `auth-user-pass`",
            Self::NoClientCertZero => {
                "OpenVPN Connect asks for a certificate unless you add the line `setenv CLIENT_CERT 0`"
            }
            Self::KindForbids => "this is not allowed in this kind of profile: remove it",
            Self::OtherUser => "this names a user other than the one the profile is for",
            Self::NoPem => "the block does not contain the expected PEM",
            Self::EncryptedKey => {
                "an autologin profile must not ask for a passphrase, but its key requires one"
            }
            Self::UnknownDirective => "no client knows this: correct or remove it",
            Self::NoServerCheck => {
                "any certificate of this CA can impersonate the server: add \
                 `remote-cert-tls server`"
            }
            Self::NoUsername => {
                "nothing locks the profile to its user: add # OVPN_ACCESS_SERVER_USERNAME=NAME"
            }
            Self::Address => "no client can reach this: write `remote HOST PORT`, with a blank",
            Self::Typography => "retype this line: it has a curly quote or an invisible character",
            Self::VendorOption => {
                "jeton keeps this option, but OpenVPN's clients do not know it, so users need the \
                 vendor's client"
            }
            Self::NoDevice => "the line `dev tun` is missing: choose the export for most clients",
            Self::RejectedOption => {
                "current OpenVPN clients reject this option: delete the line, and import the file \
                 again"
            }
            Self::ReplacedFile => {
                "OpenVPN Connect and Tunnelblick look for this file, although the profile contains \
                 it: delete the line, and import the profile again"
            }
            Self::ReplacedFileWithDirection0 => {
                "OpenVPN Connect and Tunnelblick look for this file, although the profile contains \
                 it: replace the line with `key-direction 0`, and import the profile again"
            }
            Self::ReplacedFileWithDirection1 => {
                "OpenVPN Connect and Tunnelblick look for this file, although the profile contains \
                 it: replace the line with `key-direction 1`, and import the profile again"
            }
            Self::PemWhitespace => {
                "remove the blank lines and spaces inside this certificate or key"
            }
            Self::PemIncomplete => "a part of this certificate or key is missing: copy it again",
            Self::NoRootCa => {
                "clients cannot verify the server, because the root CA is missing or has expired: \
                 add a valid root certificate to this block"
            }
            Self::Tap => "phones do not support `dev tap`",
            Self::NetworkManager => {
                "NetworkManager cannot import a profile with this, so Linux users must run \
                 `openvpn` themselves: push it from the server, or write it in a plainer form"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_shows_its_line_name_and_advice() {
        let finding = Finding::new(Some(3), "up", Rule::Script, Clients::ALL);
        let text = "line 3: `up`: this starts a program on the user's device: remove it";
        assert_eq!(finding.to_string(), text);
        let finding = Finding::new(None, "topology", Rule::PushOnly, Clients::CONNECT);
        let text = "`topology`: only the server may set this: push it instead (OpenVPN Connect \
                    rejects it)";
        assert_eq!(finding.to_string(), text);
    }
}
