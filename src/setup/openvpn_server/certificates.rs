//! The certificates of a server and of a PKI. What cannot be read counts as none.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::ID_KP_SERVER_AUTH;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, EncodePem as _};
use x509_cert::ext::pkix::name::DirectoryString;
use x509_cert::ext::pkix::{ExtendedKeyUsage, KeyUsage};

use crate::os::input;
use crate::text::encoding;
use crate::vpn::server::{Located, PemSource, VpnServer};

pub(super) fn certificates_in(path: &Path) -> Vec<Certificate> {
    let bytes = path.is_file().then(|| input::bytes(path, input::KEY_MAX).ok()).flatten();
    bytes.map_or_else(Vec::new, |bytes| parse(&bytes))
}

pub(super) fn certificates_of(source: Option<&Located<PemSource>>) -> Vec<Certificate> {
    match source.map(|source| &source.value) {
        None => Vec::new(),
        Some(PemSource::File(path)) => certificates_in(path),
        Some(PemSource::Inline(text)) => parse(text.as_bytes()),
    }
}

fn parse(pem: &[u8]) -> Vec<Certificate> {
    let all = CertificateDer::pem_slice_iter(encoding::without_bom(pem)).flatten();
    all.filter_map(|der| Certificate::from_der(&der).ok()).collect()
}

pub(super) fn to_pem<'a>(certificates: impl IntoIterator<Item = &'a Certificate>) -> String {
    certificates.into_iter().filter_map(|one| one.to_pem(LineEnding::LF).ok()).collect()
}

pub(super) fn share_a_key(some: &[Certificate], others: &[Certificate]) -> bool {
    some.iter().any(|one| {
        let key = one.tbs_certificate().subject_public_key_info();
        others.iter().any(|other| other.tbs_certificate().subject_public_key_info() == key)
    })
}

/// Returns the certificates among `known` that are above `own`, by their names, from its issuer up.
pub(super) fn above<'a>(own: &Certificate, known: &'a [Certificate]) -> Vec<&'a Certificate> {
    let mut chain: Vec<&Certificate> = Vec::new();
    loop {
        let issuer = chain.last().copied().unwrap_or(own).tbs_certificate().issuer();
        match known.iter().find(|one| one.tbs_certificate().subject() == issuer) {
            Some(next) if !chain.contains(&next) => chain.push(next),
            Some(_) | None => return chain,
        }
    }
}

/// Returns the authorities by which clients recognize `server`, if those of the `pki` are not
/// enough: its certificate is from another authority, or the PKI lacks its own root.
pub(super) fn missing_authorities(server: &VpnServer, pki: &[Certificate]) -> Option<String> {
    let sources = [&server.cert, &server.extra_certs, &server.ca];
    let own = certificates_of(server.cert.as_ref()).into_iter().next()?;
    let of_server = sources.into_iter().flat_map(|source| certificates_of(source.as_ref()));
    let known: Vec<_> = pki.iter().cloned().chain(of_server).collect();
    let chain = above(&own, &known);
    (!pki.is_empty() && !pki.contains(chain.last()?)).then(|| to_pem(chain))
}

/// Returns the common name of the server, if only `remote-cert-tls server` refuses its certificate.
pub(super) fn name_without_server_usage(server: &VpnServer) -> Option<String> {
    let own = certificates_of(server.cert.as_ref()).into_iter().next()?;
    let content = own.tbs_certificate();
    let extended = content.get_extension::<ExtendedKeyUsage>().ok().flatten();
    // Clients refuse a certificate that is for clients only, whatever their lines.
    let is_for_servers = extended.map(|(_, usage)| usage.0.contains(&ID_KP_SERVER_AUTH));
    let has_usage = matches!(content.get_extension::<KeyUsage>(), Ok(Some(_)));
    let name = content.subject().iter().filter(|part| part.oid == COMMON_NAME).last()?;
    let name: String = DirectoryString::try_from(&name.value).ok()?.value().into();
    is_for_servers.is_none_or(|is_for_servers| is_for_servers && !has_usage).then_some(name)
}
