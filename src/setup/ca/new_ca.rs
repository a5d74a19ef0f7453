//! Replaces a CA that the VPN servers no longer accept, for example after a reinstallation of OpenVPN.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_core::x509::Certificate;
use jeton_openvpn::pki::{certificates_at, read_certificates, share_a_key};
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;

use crate::host::layout::Layout;
use crate::init::authority;
use crate::init::authority::files::{CERTIFICATE, DIR};
use crate::init::openvpn_server::FoundServer;
use crate::init::staging::Staging;
use crate::server_edit::ca_directory::{self, crls_of};
use crate::setup::certificate_choice::CertificateChoice;
use crate::setup::request::SetupRequest;

/// Returns `true` if the files of every server show that it refuses the CA of `config`.
pub(crate) fn is_refused(config: &Config, servers: &[VpnServer]) -> bool {
    let chain = config.ca_cert().map(read_certificates).unwrap_or_default();
    !servers.is_empty() && servers.iter().all(|server| refuses(server, &chain))
}

fn refuses(server: &VpnServer, chain: &[Certificate]) -> bool {
    let Some(own) = chain.first() else { return false };
    let mut parents = chain.iter().filter(|ca| own.is_issued_by(ca));
    let crls = crls_of(server);
    let is_revoked = parents.any(|ca| crls.iter().any(|crl| crl.is_issued_by(ca) && crl.has(own)));
    is_revoked || has_other_root(server, chain)
}

/// Returns `true` if `server` certainly trusts none of the CAs in `chain`.
pub(crate) fn has_other_root(server: &VpnServer, chain: &[Certificate]) -> bool {
    let trusted = certificates_at(server.ca.as_ref());
    let may_trust_more = server.pkcs12.is_some()
        || server.login.ignores_certificates
        || server.ca_directory.is_some() && ca_directory::own_directory(server).is_none();
    !trusted.is_empty() && !may_trust_more && !share_a_key(chain, &trusted)
}

/// Finds the PKI that can sign a CA for the `servers`.
pub(crate) fn find_parent(
    request: &SetupRequest<'_>,
    config: &Config,
    servers: &[PathBuf],
    url: &PublicUrl,
) -> Result<FoundServer, Failure> {
    let request = SetupRequest {
        openvpn: servers,
        pki: request.pki.or_else(|| config.openvpn.pki.as_deref().filter(|dir| dir.is_dir())),
        certificates: Some(CertificateChoice::Device),
        ..request.without_own_ca()
    };
    request.find(url.host(), url.port())
}

/// Returns the first of `ca2`, `ca3` and so on that does not exist. The former CA's files stay.
pub(crate) fn free_directory(layout: &Layout) -> String {
    let mut names = (2..u32::MAX).map(|number| format!("{DIR}{number}"));
    names.find(|name| layout.path(name).symlink_metadata().is_err()).unwrap_or_default()
}

/// Creates a CA below the PKI of `parent`, in the directory `name` next to jeton.toml.
pub(crate) fn create(
    mut parent: FoundServer,
    name: &str,
    url: &PublicUrl,
    request: &SetupRequest<'_>,
) -> Result<(), Failure> {
    parent.create_authority(url.host(), &request.without_own_ca().layout, request.passphrase)?;
    let staging = Staging::begin(&Layout::in_one(&request.layout.dir), &[name])?;
    if let Some(new) = &parent.authority {
        authority::write(&staging, Path::new(name), CERTIFICATE, new, None)?;
    }
    staging.publish(&[name])
}
