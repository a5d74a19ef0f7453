//! Presents the steps that revoke in the administrator's PKI, and make a new CRL of it.

use std::path::{Path, PathBuf};

use jeton_core::x509::Certificate;
use jeton_openvpn::findings::read_missing_rows;
use jeton_openvpn::pki::{self, CrlDestination, make_crl_by_hand, make_crl_elsewhere};
use jeton_openvpn::server::{ProgramTitle, VpnServer};
use jeton_service::node::config::Config;

use crate::host::wording;

/// How to revoke, and to give the new CRL to the servers.
pub(super) enum PkiSteps {
    /// Commands for easy-rsa 3.
    Lines(Vec<String>),
    /// Sentences that begin in lower case, for a PKI in which those commands cannot work.
    Words(String),
}

impl PkiSteps {
    /// Returns the `introduction` and these steps, with a warning between them if a new CRL of `pki`
    /// would undo a revocation at one of the `servers`.
    pub(super) fn present(
        self,
        introduction: &str,
        pki: Option<&Path>,
        servers: &[VpnServer],
    ) -> String {
        let all_missing = servers.iter().filter_map(|server| read_missing_rows(server, pki?));
        match (self, all_missing.max_by_key(|missing| missing.count)) {
            (Self::Lines(lines), None) => format!("{introduction}:{}", wording::indented(lines)),
            (Self::Lines(lines), Some(missing)) => {
                let run = missing.warn_before("run");
                format!("{introduction}.\n{run}:{}", wording::indented(lines))
            }
            (Self::Words(words), None) => format!("{introduction}: {words}"),
            (Self::Words(words), Some(missing)) => {
                format!("{introduction}.\n{}", missing.warn_before(&words))
            }
        }
    }
}

/// Returns the PKIs that the steps may be about: `preferred`, those that the settings name, and then
/// those near the `servers`.
pub(super) fn candidates(
    preferred: Option<&Path>,
    config: &Config,
    servers: &[VpnServer],
) -> Vec<PathBuf> {
    let named = preferred.map(Path::to_owned).into_iter().chain(config.pki_places().dirs);
    let named = named.flat_map(std::path::absolute);
    // A setting can outlast its directory.
    let named = named.filter(|dir| !matches!(dir.try_exists(), Ok(false)));
    named.chain(servers.iter().flat_map(|server| pki::find_all(server, &[]))).collect()
}

/// Returns the certificate of the CA of `pki`, if it can be read.
pub(super) fn read_ca(pki: &Path) -> Option<Certificate> {
    pki::read_certificates(&pki::ca_certificate_file(pki)).into_iter().next()
}

/// Returns `true` if lines for easy-rsa 3 would fail in `pki`, or would harm one of the `servers`:
/// mbed TLS uses every CRL of a CA, so an appended one does not replace an expired one.
pub(super) fn needs_words(pki: Option<&Path>, servers: &[VpnServer]) -> bool {
    let mut programs = servers.iter().filter_map(ProgramTitle::read);
    pki.is_some_and(|pki| !pki::has_easy_rsa_3_layout(pki) || lacks_key(pki))
        || programs.any(|program| !program.has_openssl())
}

fn lacks_key(pki: &Path) -> bool {
    pki::has_ca_key(pki) == Some(false)
}

/// Returns the words that make a new CRL and give it to the `servers`. `pki` is `None` if jeton does
/// not know where the CA is.
pub(super) fn new_crl_in_words(pki: Option<&Path>, servers: &[VpnServer]) -> String {
    let make = match pki {
        Some(pki) if lacks_key(pki) => make_crl_elsewhere(pki),
        Some(pki) => make_crl_by_hand(pki),
        None => "make a new CRL that is valid for years with the tools of that CA".to_owned(),
    };
    let mut steps = vec![make];
    for destination in CrlDestination::find(pki, servers) {
        steps.push(match destination {
            CrlDestination::PkiFile(file) => format!("save it as {} with mode 644", file.display()),
            CrlDestination::OtherFile(file) => format!(
                "put it into {} in place of that CA's old CRL, keeping the other CRLs and adding no \
                 blank line",
                file.display()
            ),
            CrlDestination::Unknown => "give it to the server".to_owned(),
        });
    }
    steps.join(", and ")
}
