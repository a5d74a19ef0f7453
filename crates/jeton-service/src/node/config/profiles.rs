//! `[profiles]`.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use jeton_core::profile::Passwords;

use super::document::Settings;
use super::error::Origin;

/// The default of `profiles.certificate_days`, as easy-rsa has it.
const CERTIFICATE_DAYS: NonZeroU32 = NonZeroU32::new(825).unwrap();

/// The value of `profiles.passwords` that leaves the choice to each file.
pub const AS_EXPORTED: &str = "as-exported";

/// `[profiles]`: where profiles come from.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ProfilesConfig {
    /// `source = "easy-rsa"`: a PKI directory and a client template.
    EasyRsa {
        /// The directory with `ca.crt`, `issued`, `private` and `index.txt`.
        pki: PathBuf,
        /// The client configuration without certificates and keys.
        template: PathBuf,
        /// The control channel key, if the server uses one.
        control_key: Option<ControlKey>,
        /// The server's configuration, if it lists the fingerprints of its clients and has no
        /// authority.
        fingerprints: Option<PathBuf>,
        /// Whether the server asks for passwords.
        passwords: Passwords,
    },
    /// `source = "issue"`: a certificate for each download.
    Issue {
        /// The certificate of the authority, and those above it up to a root.
        ca_cert: PathBuf,
        /// Its private key, on nodes that sign.
        ca_key: Option<PathBuf>,
        /// For how many days a certificate is valid.
        certificate_days: NonZeroU32,
        /// Whether the common name of a certificate is the user's name, without a suffix.
        plain_names: bool,
        /// Whether the server is said to let clients with one common name connect at the same time.
        duplicate_cn: bool,
        /// The client configuration without certificates and keys.
        template: PathBuf,
        /// The control channel key, if the server uses one.
        control_key: Option<ControlKey>,
        /// Whether the server asks for passwords.
        passwords: Passwords,
    },
    /// `source = "directory"`: complete profiles, `USER.ovpn` or `USER/KIND.ovpn`.
    Directory {
        /// The directory that holds them.
        root: PathBuf,
        /// The list of revoked certificates: a CRL, or the index of an easy-rsa PKI.
        crl: Option<PathBuf>,
        /// Whether the server asks for passwords.
        passwords: Passwords,
        /// Whether each file is delivered as it was exported.
        is_exported: bool,
    },
}

/// The control channel key file, by the directive that uses it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ControlKey {
    /// A static key: `tls-auth`.
    TlsAuth(PathBuf),
    /// A static key: `tls-crypt`.
    TlsCrypt(PathBuf),
    /// A client's wrapped key: `tls-crypt-v2`.
    TlsCryptV2(PathBuf),
    /// The server's key, from which each download gets a client's key: `tls-crypt-v2`.
    TlsCryptV2Server(PathBuf),
}

impl ControlKey {
    /// Returns the file.
    #[must_use]
    pub fn path(&self) -> &Path {
        match self {
            Self::TlsAuth(path)
            | Self::TlsCrypt(path)
            | Self::TlsCryptV2(path)
            | Self::TlsCryptV2Server(path) => path,
        }
    }
}

impl ProfilesConfig {
    /// Returns whether the server asks for passwords.
    #[must_use]
    pub const fn passwords(&self) -> Passwords {
        match self {
            Self::EasyRsa { passwords, .. }
            | Self::Issue { passwords, .. }
            | Self::Directory { passwords, .. } => *passwords,
        }
    }

    /// Returns `true` if each file is delivered as it was exported.
    #[must_use]
    pub const fn is_exported(&self) -> bool {
        matches!(self, Self::Directory { is_exported: true, .. })
    }

    /// Returns `true` if the common name in each certificate is the user's name.
    #[must_use]
    pub const fn has_plain_names(&self) -> bool {
        match self {
            Self::Issue { plain_names, .. } => *plain_names,
            Self::EasyRsa { .. } | Self::Directory { .. } => true,
        }
    }

    pub(super) fn read(settings: &mut Settings<'_>) -> Option<Self> {
        let origin = settings.origin("profiles.source");
        let source: Option<String> = settings.take("profiles.source");
        let passwords = read_passwords(settings, source.as_deref());
        let (is_exported, passwords) = (passwords.is_none(), passwords.unwrap_or_default());
        let certificate_days = settings.take("profiles.certificate_days");
        let duplicate_cn = settings.take("profiles.duplicate_cn").unwrap_or_default();
        let plain_names = read_plain_names(settings).unwrap_or(duplicate_cn);
        let mut given = Given::take(settings, origin.clone());
        let profiles = match source.as_deref() {
            Some("easy-rsa") => {
                let pki = given.required("profiles.pki");
                let template = given.required("profiles.template");
                let control_key = given.control_key();
                let fingerprints = given.optional("profiles.fingerprints");
                pki.zip(template).map(|(pki, template)| Self::EasyRsa {
                    pki,
                    template,
                    control_key,
                    fingerprints,
                    passwords,
                })
            }
            Some("issue") => {
                let ca_cert = given.required("profiles.ca_cert");
                let template = given.required("profiles.template");
                let control_key = given.control_key();
                let ca_key = given.optional("profiles.ca_key");
                ca_cert.zip(template).map(|(ca_cert, template)| Self::Issue {
                    ca_cert,
                    ca_key,
                    certificate_days: certificate_days.unwrap_or(CERTIFICATE_DAYS),
                    plain_names,
                    duplicate_cn,
                    template,
                    control_key,
                    passwords,
                })
            }
            Some("directory") => {
                let crl = given.optional("profiles.crl");
                let root = given.required("profiles.root");
                root.map(|root| Self::Directory { root, crl, passwords, is_exported })
            }
            Some(other) => {
                let what = "`profiles.source` must be \"easy-rsa\", \"issue\" or \"directory\"";
                settings.fault("profiles.source", origin, format!("{what}, not \"{other}\""));
                return None;
            }
            None if origin != Origin::Nowhere => return None,
            None => None,
        };
        given.reject_rest(source.as_deref());
        profiles
    }
}

fn read_plain_names(settings: &mut Settings<'_>) -> Option<bool> {
    let key = "profiles.common_name";
    let origin = settings.origin(key);
    match settings.take::<String>(key)?.as_str() {
        "user" => Some(true),
        "per-download" => Some(false),
        other => {
            let what = format!("`{key}` must be \"user\" or \"per-download\", not \"{other}\"");
            settings.fault(key, origin, what);
            None
        }
    }
}

/// Returns `None` for [`AS_EXPORTED`].
fn read_passwords(settings: &mut Settings<'_>, source: Option<&str>) -> Option<Passwords> {
    let key = "profiles.passwords";
    let origin = settings.origin(key);
    Some(match settings.take::<String>(key).as_deref() {
        None | Some("asked") => Passwords::Asked,
        Some("with-certificate") => Passwords::AskedWithCertificate,
        Some("none") => Passwords::None,
        Some(AS_EXPORTED) => {
            if source != Some("directory") {
                let what =
                    format!("`{key}` can be \"{AS_EXPORTED}\" only with source \"directory\"");
                settings.fault(key, origin, what);
            }
            return None;
        }
        Some(other) => {
            let words = "\"asked\", \"with-certificate\", \"none\" or \"as-exported\"";
            let what = format!("`{key}` must be {words}, not \"{other}\"");
            settings.fault(key, origin, what);
            Passwords::Asked
        }
    })
}

/// The paths that are set in `[profiles]`: key, origin, and the path if it is valid. Each source
/// uses some of them.
struct Given<'a, 'text> {
    paths: Vec<(&'static str, Origin, Option<PathBuf>)>,
    settings: &'a mut Settings<'text>,
    /// Where `profiles.source` is set.
    source: Origin,
}

impl<'a, 'text> Given<'a, 'text> {
    fn take(settings: &'a mut Settings<'text>, source: Origin) -> Self {
        let keys = [
            "profiles.pki",
            "profiles.template",
            "profiles.tls_crypt",
            "profiles.tls_auth",
            "profiles.tls_crypt_v2",
            "profiles.tls_crypt_v2_server",
            "profiles.fingerprints",
            "profiles.ca_cert",
            "profiles.ca_key",
            "profiles.root",
            "profiles.crl",
        ];
        let keys = keys.map(|key| (key, settings.origin(key), settings.take_path(key)));
        let paths = keys.into_iter().filter(|(_, origin, _)| *origin != Origin::Nowhere).collect();
        Self { paths, settings, source }
    }

    /// Takes the path `key`, which is optional.
    fn optional(&mut self, key: &str) -> Option<PathBuf> {
        let at = self.paths.iter().position(|(given, ..)| *given == key)?;
        self.paths.remove(at).2
    }

    /// Takes the path `key`, which is required.
    fn required(&mut self, key: &str) -> Option<PathBuf> {
        if self.paths.iter().all(|(given, ..)| *given != key) {
            let what = format!("`{key}` is missing; this source needs it");
            self.settings.fault(key, self.source.clone(), what);
        }
        self.optional(key)
    }

    fn control_key(&mut self) -> Option<ControlKey> {
        let crypt = self.optional("profiles.tls_crypt").map(ControlKey::TlsCrypt);
        let auth = self.optional("profiles.tls_auth").map(ControlKey::TlsAuth);
        let crypt_v2 = self.optional("profiles.tls_crypt_v2").map(ControlKey::TlsCryptV2);
        let server =
            self.optional("profiles.tls_crypt_v2_server").map(ControlKey::TlsCryptV2Server);
        let mut keys = [crypt, auth, crypt_v2, server].into_iter().flatten();
        let first = keys.next();
        if keys.next().is_some() {
            let names =
                "`profiles.tls_crypt`, `tls_auth`, `tls_crypt_v2` and `tls_crypt_v2_server`";
            let what = format!("only one of {names} can be set");
            self.settings.fault("profiles.tls_crypt", self.source.clone(), what);
        }
        first
    }

    fn reject_rest(self, source: Option<&str>) {
        for (key, origin, _) in self.paths {
            let what = match source {
                Some(source) => format!("`{key}` has no effect with source \"{source}\""),
                None => format!("`{key}` has no effect without `profiles.source`"),
            };
            self.settings.fault(key, origin, what);
        }
    }
}
