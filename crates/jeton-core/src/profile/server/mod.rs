//! The configuration of an OpenVPN server: its syntax, and the fingerprints of its clients.
//! `jeton_openvpn::server` says what the other options mean.

#[doc(hidden)]
pub mod option_list;
#[doc(hidden)]
pub mod syntax;

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use self::option_list::{OptionList, ServerError};
use super::ProfileError;

/// A server without a CA, which lists the fingerprints of its clients.
#[derive(Debug)]
pub(super) struct FingerprintServer {
    /// The server's configuration, and the files that it includes.
    pub(super) files: Vec<PathBuf>,
    /// The file with the server's own certificate.
    pub(super) certificate_file: PathBuf,
    /// That certificate, if it is inline. The file may have others before it.
    pub(super) inline_certificate: Option<zeroize::Zeroizing<String>>,
    fingerprints: HashSet<String>,
}

impl FingerprintServer {
    pub(super) fn read(path: &Path) -> Result<Self, ProfileError> {
        let invalid = |what: String| ProfileError::Io {
            path: path.to_owned(),
            source: std::io::Error::new(std::io::ErrorKind::InvalidData, what),
        };
        let list = OptionList::read(path, |_| {}).map_err(|error| match error {
            ServerError::File(source) | ServerError::Include { source, .. } => source,
            ServerError::Line(line) => invalid(line.to_string()),
            ServerError::NotAServer(_) => ProfileError::NotAServer { path: path.to_owned() },
        })?;
        let (certificate_file, inline_certificate) = match list.last(&["cert"]) {
            Some(cert) if cert.is_inline => {
                let text = super::pem::matching(cert.value(), |pem| pem.label == "CERTIFICATE");
                (cert.place.file.clone(), Some(text))
            }
            Some(cert) => (list.path(cert, 0).map_err(|line| invalid(line.to_string()))?, None),
            None => (path.to_owned(), None),
        };
        let fingerprints = list.fingerprints("peer-fingerprint").into_iter().collect();
        Ok(Self { files: list.files, certificate_file, inline_certificate, fingerprints })
    }

    /// Returns `true` if the server accepts the client certificate with this fingerprint.
    pub(super) fn accepts(&self, fingerprint: &str) -> bool {
        self.fingerprints.contains(fingerprint)
    }
}
