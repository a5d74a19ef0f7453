//! Finds the CA of a server that has signed a new CRL.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::x509::{Certificate, Crl};
use jeton_openvpn::findings::TrustCheck;
use jeton_openvpn::pki::{PkiSearch, ca_certificate_file, read_certificates};
use jeton_openvpn::server::VpnServer;

/// A server, and what it trusts before the installation.
pub(super) struct ServerBefore<'a> {
    pub(super) server: &'a VpnServer,
    pub(super) check: TrustCheck,
    /// The CAs in other directories than its PKIs, whose clients it accepts.
    others: Vec<Certificate>,
}

impl<'a> ServerBefore<'a> {
    pub(super) const fn new(server: &'a VpnServer, check: TrustCheck) -> Self {
        Self { server, check, others: Vec::new() }
    }

    /// Adds the CA in `dir` if the server accepts its clients. Only they may have the certificate of an
    /// intermediate CA. If `pkcs12` hides the server's CAs, the directory has to be in the settings.
    pub(super) fn add_directory(&mut self, dir: &Path, is_named: bool) {
        if PkiSearch::new(self.server).trusts(dir).unwrap_or(is_named) {
            self.others.extend(read_certificates(&ca_certificate_file(dir)).into_iter().next());
            self.check.add_pki(dir);
        }
    }

    /// Returns the CA that has signed `crl`, if the server trusts it.
    pub(super) fn find_signer(
        &self,
        crl: &Crl,
    ) -> Result<Option<&Certificate>, OtherCertificate<'_>> {
        if self.server.trusts_only_fingerprints() {
            return Ok(None);
        }
        let is_signer = |ca: &&Certificate| crl.signer_among([*ca]).is_some();
        let mut signers: Vec<_> = self.check.files.cas.iter().filter(is_signer).collect();
        if signers.is_empty() {
            let sent = self.check.trust.cas.iter().flat_map(|ca| &ca.certificates);
            signers.extend(sent.chain(&self.others).filter(is_signer));
        }
        match signers.first().copied() {
            Some(ca) if !signers.iter().any(|ca| crl.names_issuer(ca)) => Err(OtherCertificate(ca)),
            first => Ok(first),
        }
    }

    /// Explains that `crl` names another certificate than the server's `ca`. The renewed certificate
    /// is in one of `dirs`, and the hint recommends it only if it locks nobody out.
    pub(super) fn explain_other(
        &self,
        OtherCertificate(ca): OtherCertificate<'_>,
        crl: &Crl,
        dirs: &[PathBuf],
    ) -> Failure {
        let cause = format!(
            "the CRL refers to another certificate of the CA {} than {} has, so the server would \
             ignore it",
            ca.label(),
            self.server.file.display()
        );
        let mut found = dirs.iter().flat_map(|dir| read_certificates(&ca_certificate_file(dir)));
        if let Some(renewed) = found.find(|it| it.has_same_key(ca) && crl.names_issuer(it)) {
            let mut check = self.check.clone();
            check.add_certificates(self.server, None, std::slice::from_ref(&renewed));
            let mut after = check.files.without_namesakes(&renewed);
            after.cas.push(renewed);
            let effects = check.clients.compare(&check.files, &after);
            if let Some(harm) = effects.describe_locked_out("the server") {
                return Failure::say(
                    format!("{cause}. That other certificate {harm}"),
                    effects.remedy(),
                );
            }
        }
        let hint =
            "give the server the renewed certificate with `jeton ca trust FILE`, and restart it";
        Failure::say(cause, hint)
    }
}

/// The server's certificate of a CA, whose new CRL names another certificate of the same key.
/// OpenSSL would ignore that CRL, and the server would admit all revoked certificates.
pub(super) struct OtherCertificate<'a>(&'a Certificate);
