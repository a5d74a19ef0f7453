//! Reads whose the fingerprints of a server are, and how easy-rsa revokes for that server.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use jeton_core::os::file_version::FileMemo;
use jeton_core::os::input;
use jeton_core::x509::{Crl, is_jeton_crl};
use serde::{Deserialize, Serialize};

use crate::pki::{self, PkiCommands};
use crate::server::VpnServer;

/// The facts about a server that only root can read. Root publishes them for the service.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct AccessFiles {
    /// The names that belong to each fingerprint: from a comment, or from the certificate.
    pub fingerprint_owners: BTreeMap<String, BTreeSet<String>>,
    /// The fingerprints whose certificates jeton has not found. A comment may say anything.
    pub unverified_fingerprints: usize,
    pub easy_rsa: Option<EasyRsaRecipe>,
}

/// The shell commands that revoke a certificate with easy-rsa, for one server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct EasyRsaRecipe {
    /// Changes to the directory of easy-rsa.
    pub enter: String,
    /// How a call of easy-rsa begins.
    pub call: String,
    /// Makes the CRL, and gives it to the server.
    pub finish: Vec<String>,
    /// The names that `easyrsa revoke` accepts.
    pub issued: Arc<BTreeSet<String>>,
}

impl AccessFiles {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Reads the facts about `server`, which trusts `pki`, as far as this user may.
    pub fn read(server: &VpnServer, pki: Option<&Path>) -> Self {
        let easy_rsa = pki.and_then(|pki| read_recipe(server, pki));
        let mut files = Self { easy_rsa, ..Self::default() };
        if server.trusts_only_fingerprints()
            && let Some(listed) = &server.peer.fingerprints
        {
            let mut listed: BTreeSet<_> = listed.value.iter().cloned().collect();
            listed.remove(&blank_fingerprint());
            files.read_comments(server, &listed);
            files.read_certificates(server, listed);
        }
        files
    }

    /// Installers write `# NAME` above each fingerprint.
    fn read_comments(&mut self, server: &VpnServer, listed: &BTreeSet<String>) {
        for file in &server.files {
            let Ok(text) = input::secret(file, input::LIST_MAX) else { continue };
            for (above, line) in text.lines().zip(text.lines().skip(1)) {
                let last_word = line.split_whitespace().last().unwrap_or_default();
                if let Some(fingerprint) = listed.get(&last_word.to_ascii_uppercase())
                    && let Some(name) = above.trim().strip_prefix('#')
                {
                    let owners = self.fingerprint_owners.entry(fingerprint.clone()).or_default();
                    owners.insert(name.trim().to_owned());
                }
            }
        }
    }

    fn read_certificates(&mut self, server: &VpnServer, mut unverified: BTreeSet<String>) {
        let directories = pki::server_directories(server);
        let places = directories.iter().flat_map(|dir| pki::usual_places(dir));
        for file in places.flat_map(|place| pki::issued_files(&place)) {
            for certificate in pki::read_certificates(&file) {
                if let Some(fingerprint) = unverified.take(&certificate.fingerprint()) {
                    let owners = self.fingerprint_owners.entry(fingerprint).or_default();
                    owners.extend(certificate.common_name());
                }
            }
        }
        self.unverified_fingerprints = unverified.len();
    }
}

/// Returns `None` if easy-rsa is missing, or if the server does not read a CRL file.
fn read_recipe(server: &VpnServer, pki: &Path) -> Option<EasyRsaRecipe> {
    let commands = PkiCommands::new(Some(pki.to_owned()));
    let crl_file = server.crl_file()?.canonicalize().ok()?;
    if !commands.has_program() || !pki::has_easy_rsa_3_layout(pki) {
        return None;
    }

    let crls = input::regular(&crl_file, input::LIST_MAX).ok()?;
    let own_crls = Crl::parse_pem(&crls).flatten().filter(is_jeton_crl).count();
    Some(EasyRsaRecipe {
        enter: commands.enter(),
        call: commands.call().to_owned(),
        finish: vec![commands.make_crl(), commands.install_crl(&crl_file, own_crls)],
        issued: issued_names(pki),
    })
}

fn issued_names(pki: &Path) -> Arc<BTreeSet<String>> {
    static LAST: FileMemo<BTreeSet<String>> = FileMemo::empty();
    let name = |file: &Path| Some(file.file_stem()?.to_str()?.to_owned());
    let read = || {
        let names: BTreeSet<_> = pki::issued_files(pki).filter_map(|file| name(&file)).collect();
        // An empty list may come from a failure, which is not to be kept.
        (!names.is_empty()).then_some(names)
    };
    LAST.get(&pki.join("issued"), read).unwrap_or_default()
}

/// Returns what replaces a user's fingerprint. The line has to stay: OpenVPN does not start without
/// any fingerprint, and an installer deletes whichever line follows the user's name.
pub fn blank_fingerprint() -> String {
    ["00"; 32].join(":")
}
