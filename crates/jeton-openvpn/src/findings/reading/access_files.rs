//! Reads whose the fingerprints of a server are, and how easy-rsa revokes for that server.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use jeton_core::os::file_version::FileMemo;
use jeton_core::profile::PkiLayout;
use serde::{Deserialize, Serialize};

use crate::pki::{self, FingerprintNames, PkiCommands};
use crate::server::VpnServer;

/// The facts about a server that only root can read. Root publishes them for the service.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct AccessFiles {
    /// The names that belong to each fingerprint: from a comment, or from the certificate.
    pub fingerprint_owners: BTreeMap<String, BTreeSet<String>>,
    /// The fingerprints whose certificates jeton has not found. A comment may say anything.
    pub unverified_fingerprints: usize,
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

    /// Reads the facts about `server`, as far as this user may.
    pub fn read(server: &VpnServer) -> Self {
        let mut files = Self::default();
        for (fingerprint, names) in FingerprintNames::read(server) {
            files.unverified_fingerprints += usize::from(names.certificate.is_none());
            let common_name = names.certificate.and_then(|it| it.common_name());
            let owners: BTreeSet<_> = names.comment.into_iter().chain(common_name).collect();
            if !owners.is_empty() {
                files.fingerprint_owners.insert(fingerprint, owners);
            }
        }
        files
    }
}

/// Returns `None` if easy-rsa or the CA's key is missing, or if the server reads no CRL file.
pub(super) fn read_recipe(server: &VpnServer, pki: &Path) -> Option<EasyRsaRecipe> {
    let commands = PkiCommands::new(Some(pki.to_owned()));
    let can_sign = pki::has_easy_rsa_3_layout(pki) && pki::has_ca_key(pki) != Some(false);
    if !can_sign || commands.program().is_none() || server.crl_file().is_none() {
        return None;
    }
    Some(EasyRsaRecipe {
        enter: commands.enter(),
        call: commands.call().to_owned(),
        finish: vec![commands.make_crl(), pki::install_crl(&server.file, &commands.new_crl())],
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
    LAST.get(&PkiLayout::new(pki).issued(), read).unwrap_or_default()
}
