//! Reads whose the `peer-fingerprint` entries of a server without a CA are.

use std::collections::BTreeMap;

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, CertificateKey, PkiDevice, PkiSerial};

use super::index::{PkiClient, PkiIndex};
use super::older::OlderDetails;
use super::trusted::{issued_files, read_certificates};
use super::{server_directories, usual_places};
use crate::server::VpnServer;

/// The expiry of an entry whose certificate jeton cannot find: 9999-01-01.
const NO_EXPIRY: UnixSeconds = UnixSeconds::new(253_370_764_800);

/// What says whose one entry is.
#[derive(Debug, Default)]
pub struct FingerprintNames {
    /// The comment above the entry, in which installers write the name. It may say anything.
    pub comment: Option<String>,
    pub certificate: Option<Certificate>,
    /// The name of the certificate's file, without the extension.
    file_name: Option<String>,
}

impl FingerprintNames {
    /// Reads the entries that are enough to connect to `server`, by their fingerprints.
    pub fn read(server: &VpnServer) -> BTreeMap<String, Self> {
        let listed = server.peer.fingerprints.iter().filter(|_| server.trusts_only_fingerprints());
        let listed = listed.flat_map(|line| &line.value);
        let mut entries: BTreeMap<_, _> = listed.map(|it| (it.clone(), Self::default())).collect();
        entries.remove(&blank_fingerprint());
        if entries.is_empty() {
            return entries;
        }

        for file in &server.files {
            let Ok(text) = input::secret(file, input::LIST_MAX) else { continue };
            for (above, line) in text.lines().zip(text.lines().skip(1)) {
                let last_word = line.split_whitespace().last().unwrap_or_default();
                if let Some(entry) = entries.get_mut(&last_word.to_ascii_uppercase())
                    && let Some(name) = above.trim().strip_prefix('#')
                {
                    entry.comment = Some(name.trim().to_owned());
                }
            }
        }

        let directories = server_directories(server);
        let places = directories.iter().flat_map(|dir| usual_places(dir));
        for file in places.flat_map(|place| issued_files(&place)) {
            for certificate in read_certificates(&file) {
                if let Some(entry) = entries.get_mut(&certificate.fingerprint()) {
                    entry.certificate = Some(certificate);
                    entry.file_name = file.file_stem().map(|stem| stem.display().to_string());
                }
            }
        }
        entries
    }

    fn into_client(self, fingerprint: &str) -> Option<PkiClient> {
        let Self { comment, certificate, file_name } = self;
        let serial = certificate.as_ref().and_then(|it| PkiSerial::from_bytes(it.serial()));
        let key = CertificateKey::of_fingerprint(fingerprint, serial)?;
        let common_name = certificate.as_ref().and_then(Certificate::common_name);
        let name = common_name.or_else(|| comment.clone()).unwrap_or_default();
        // The comment does for an entry what the name of its file does for a row of an index.
        let file_name = [comment, file_name].into_iter().flatten().find(|other| *other != name);

        let not_after = certificate.as_ref().map_or(NO_EXPIRY, Certificate::not_after);
        let (serial, user) = (key.serial, key.serial.listed_name(&name));
        let older = OlderDetails { file_name, ..OlderDetails::new(Some(key), &name, None) };
        Some(PkiClient { older, ..PkiClient::new(PkiDevice { serial, user, not_after }) })
    }
}

/// Returns the entries of `server` as certificates; `None` if it has none.
pub(super) fn as_index(server: &VpnServer) -> Option<PkiIndex> {
    let entries = FingerprintNames::read(server).into_iter();
    let fingerprints: Vec<_> =
        entries.filter_map(|(fingerprint, names)| names.into_client(&fingerprint)).collect();
    let index = PkiIndex {
        dir: server.file.clone(),
        is_of_fingerprints: true,
        fingerprints,
        ..PkiIndex::default()
    };
    (!index.fingerprints.is_empty()).then_some(index)
}

/// Returns what replaces a user's fingerprint. The line has to stay: OpenVPN does not start without
/// any fingerprint, and an installer deletes whichever line follows the user's name.
pub fn blank_fingerprint() -> String {
    ["00"; 32].join(":")
}
