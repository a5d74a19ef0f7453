//! What a profile needs to accept the server's certificate.

use std::path::Path;

use jeton_core::x509::{Certificate, SERVER_AUTH, SignatureCheck};
use jeton_openvpn::client::handshake;
use jeton_openvpn::pki::{certificates_at, issued_files, read_certificates};
use jeton_openvpn::server::VpnServer;

pub(super) fn to_pem<'a>(certificates: impl IntoIterator<Item = &'a Certificate>) -> String {
    certificates.into_iter().map(Certificate::to_pem).collect()
}

/// Returns the CAs among `known` that are above `leaf`, from its issuer up. A CA that has the
/// issuer's name and another key is passed over.
fn cas_above<'a>(leaf: &Certificate, known: &'a [Certificate]) -> Vec<&'a Certificate> {
    let mut chain: Vec<&Certificate> = Vec::new();
    loop {
        let last = chain.last().copied().unwrap_or(leaf);
        let issuer = known.iter().find(|ca| {
            last.issuer() == ca.subject() && last.check_signature(ca) != SignatureCheck::Invalid
        });
        match issuer {
            Some(issuer) if !chain.contains(&issuer) => chain.push(issuer),
            Some(_) | None => return chain,
        }
    }
}

/// Returns the CAs by which clients recognize `server`, if the CAs of the `pki` are not enough: the
/// server's certificate is from another CA, or the PKI lacks its own root.
pub(super) fn missing_authorities(server: &VpnServer, pki: &[Certificate]) -> Option<String> {
    let leaf = certificates_at(server.cert.as_ref()).into_iter().next()?;
    let mut known = pki.to_vec();
    for source in [&server.cert, &server.extra_certs, &server.ca] {
        known.extend(certificates_at(source.as_ref()));
    }

    let chain = cas_above(&leaf, &known);
    if pki.is_empty() || pki.contains(chain.last()?) {
        return None;
    }
    Some(to_pem(chain))
}

/// Returns the common name of the server, if only `remote-cert-tls server` refuses its certificate.
pub(super) fn name_without_server_usage(server: &VpnServer) -> Option<String> {
    let own = certificates_at(server.cert.as_ref()).into_iter().next()?;
    match own.has_purpose(SERVER_AUTH) {
        // Clients refuse a certificate that is for clients only, whatever their lines.
        Some(false) => None,
        Some(true) if own.key_usage().is_some() => None,
        Some(true) | None => own.common_name(),
    }
}

/// Returns `true` if clients of `server` meet certificates that are signed with SHA-1 or MD5.
///
/// The signature of a root is never checked. But where the server accepts such signatures, a root
/// that has one has likely signed the users' certificates in the same way.
pub(super) fn has_weak_signatures(server: &VpnServer) -> bool {
    let sources = [&server.cert, &server.extra_certs, &server.ca];
    let known: Vec<_> =
        sources.iter().flat_map(|source| certificates_at(source.as_ref())).collect();
    let Some(leaf) = known.first() else { return false };

    let counts_roots = handshake::accepts_weak_signatures(server);
    let mut chain = cas_above(leaf, &known).into_iter().chain([leaf]);
    chain.any(|link| link.is_weakly_signed() && (counts_roots || !link.is_self_issued()))
}

/// Returns `true` if `server` admits a certificate of `pki` that is signed with SHA-1 or MD5. A
/// client refuses to load such a certificate by default.
pub(super) fn admits_weak_users(server: &VpnServer, pki: &Path) -> bool {
    let mut issued = issued_files(pki).flat_map(|file| read_certificates(&file));
    handshake::accepts_weak_signatures(server) && issued.any(|own| own.is_weakly_signed())
}
