//! Checks whom the edits of `jeton ca trust` would lock out or let back in.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::profile::PkiLayout;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, Crl};
use jeton_openvpn::findings::{KnownClients, TrustCheck, TrustEffects, TrustFiles};
use jeton_openvpn::pki::{
    PkiSearch, ca_certificate_file, has_index, read_certificates, share_a_key,
};
use jeton_openvpn::server::VpnServer;

/// The servers of one run, and where their clients' certificates may be.
pub(crate) struct TrustScope<'a> {
    pub(crate) servers: &'a [VpnServer],
    /// The PKIs that the settings name, and the directory of the new certificate.
    pub(crate) pkis: Vec<PathBuf>,
    /// jeton's `ca.crt`, if there is one.
    pub(crate) own: Option<&'a Path>,
    pub(crate) now: UnixSeconds,
}

impl TrustScope<'_> {
    /// Fails if `server` must not have the CAs `new` in its `ca` instead of `old`. Returns the PKIs
    /// whose CRLs it needs along with them, because they have revoked certificates.
    pub(super) fn check_server(
        &self,
        server: &VpnServer,
        old: &[Certificate],
        new: &[Certificate],
    ) -> Result<Vec<PathBuf>, Failure> {
        let gained: Vec<_> = new.iter().filter(|ca| !old.contains(ca)).cloned().collect();
        let (check, pkis) = self.read(server, &gained);
        let mut after = check.files.clone();
        after.cas.retain(|ca| !old.contains(ca));
        after.cas.extend_from_slice(new);

        let place = server.file.display().to_string();
        let mut effects = check.clients.compare(&check.files, &after);
        refuse_lock_out(&effects, &place)?;

        let mut needed = Vec::new();
        for pki in pkis {
            let Some(crl) = self.usable_crl(&pki) else { continue };
            let with_crl = after.with_crl(server, &crl);
            let then = check.clients.compare(&check.files, &with_crl);
            if then.let_in.len() < effects.let_in.len() && then.locked_out.is_empty() {
                (after, effects) = (with_crl, then);
                needed.push(pki);
            }
        }
        let Some(harm) = effects.describe_let_in(&place) else { return Ok(needed) };
        let hint = "make a new CRL in that CA's PKI, for example with `./easyrsa --days=3650 gen-crl`, \
                    and run this again with the PKI's ca.crt. That installs the CRL, too, for which \
                    the server needs `crl-verify FILE`";
        Err(Failure::say(format!("this certificate {harm}"), hint))
    }

    /// Fails if profiles that have the CAs `new` instead of `old` would no longer accept a server.
    pub(super) fn check_profiles(
        &self,
        old: &[Certificate],
        new: &[Certificate],
    ) -> Result<(), Failure> {
        let [before, after] = [old, new].map(TrustFiles::of_cas);
        let effects = KnownClients::of_servers(self.servers, self.now).compare(&before, &after);
        refuse_lock_out(&effects, "new profiles")
    }

    /// Returns whom `server` would lock out without its CA that has the name of `ca`.
    pub(super) fn without_namesake(&self, server: &VpnServer, ca: &Certificate) -> TrustEffects {
        let (check, _) = self.read(server, &[]);
        check.clients.compare(&check.files, &check.files.without_namesakes(ca))
    }

    /// Reads `server` and its clients, including those of the CAs that it has `gained`. Also returns
    /// the PKIs of these CAs.
    fn read(&self, server: &VpnServer, gained: &[Certificate]) -> (TrustCheck, Vec<PathBuf>) {
        let mut check = TrustCheck::read(server, &self.pkis, self.now);
        let mut pkis: Vec<_> =
            self.pkis.iter().cloned().chain(PkiSearch::new(server).candidates()).collect();
        pkis.retain(|pki| {
            has_index(pki) && share_a_key(&read_certificates(&ca_certificate_file(pki)), gained)
        });
        for pki in &pkis {
            check.add_pki(pki);
        }
        check.add_certificates(server, self.own, gained);
        (check, pkis)
    }

    /// Returns the CRL that `pki` has made last, unless it has expired.
    fn usable_crl(&self, pki: &Path) -> Option<Crl> {
        let ca = read_certificates(&ca_certificate_file(pki)).into_iter().next()?;
        let text = input::regular_or_linked(&PkiLayout::new(pki).crl(), input::LIST_MAX).ok()?;
        let all: Vec<_> = Crl::parse_pem(&text).flatten().collect();
        let crls = CaCrls::signed_by(&ca, &all, self.now);
        crls.in_effect().filter(|crl| crls.is_valid(crl)).cloned()
    }
}

fn refuse_lock_out(effects: &TrustEffects, place: &str) -> Result<(), Failure> {
    match effects.describe_locked_out(place) {
        Some(harm) => Err(Failure::say(format!("this certificate {harm}"), effects.remedy())),
        None => Ok(()),
    }
}
