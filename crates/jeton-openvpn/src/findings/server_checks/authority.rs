//! jeton's own CAs: what the present CA could certify, and what former CAs have left behind.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, SERVER_AUTH, is_jeton_crl};

use crate::findings::cas::roots::replaced_certificates;
use crate::findings::cas::server_trust::{CaKind, FormerCa, ServerTrust};
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::ServerSide;
use crate::server::OWN_CA_DIRECTORY;

/// The remedy for a CA that cannot stay.
pub(in crate::findings) const REPLACE: &str = "follow \"Replace the CA\" in the manual, and then send new profiles with `jeton device renew --all`";

/// Returns the first certificate in a file.
pub(in crate::findings) fn first_in(file: &Path) -> Option<Certificate> {
    let text = input::pem(file, input::KEY_MAX).ok()?;
    Certificate::parse_pem(text.as_bytes()).next()?.ok()
}

/// Returns a finding if the key of `ca`, which is from `file`, can certify a server. A renewal
/// leaves the old certificate of that key valid.
pub(in crate::findings) fn signs_servers(
    ca: &Certificate,
    file: &Path,
    now: UnixSeconds,
) -> Option<VpnFinding> {
    let replaced = replaced_certificates(file);
    let unlimited = replaced
        .iter()
        .filter(|old| old.has_same_key(ca) && now < old.not_after())
        .chain([ca])
        .filter(|certificate| certificate.has_purpose(SERVER_AUTH) != Some(false))
        .max_by_key(|certificate| certificate.not_after())?;

    let cause = format!(
        "the CA {} has a certificate that is not limited to clientAuth, so until {} a thief of its \
         key could pass for the VPN server",
        unlimited.label(),
        unlimited.not_after()
    );
    Some(VpnFinding::warning(FindingName::AuthoritySignsServers, cause, REPLACE))
}

/// Returns a finding if the server has an earlier certificate of `ca`, and not the present one.
/// OpenSSL prefers its own copy to the certificate that a client sends, even after it has expired.
pub(in crate::findings) fn outdated_copy(
    side: &ServerSide<'_>,
    ca: &Certificate,
) -> Option<VpnFinding> {
    let copies = side.trusted_cas.iter().flatten().filter(|copy| copy.has_same_key(ca));
    let expiry = copies.map(Certificate::not_after).max()?;
    if ca.is_root() || expiry >= ca.not_after() {
        return None;
    }

    let cause = format!(
        "the server has the certificate of the CA {} from before its renewal, and accepts no \
         device of that CA after {expiry}",
        ca.label()
    );
    let remedy = "run `jeton setup`, which updates its own copy; `jeton ca trust` updates \
                  a copy in the server's `ca` file; then restart the server";
    Some(VpnFinding::warning(FindingName::AuthorityCopyOutdated, cause, remedy))
}

/// Returns a finding if jeton's `capath` lacks `ca`, as it does after jeton has got a new CA. That
/// directory helps only right below a CA that the server has.
pub(in crate::findings) fn missing_copy(
    side: &ServerSide<'_>,
    ca: &Certificate,
) -> Option<VpnFinding> {
    let dir = &side.server.ca_directory.as_ref()?.value;
    let trusted = side.trusted_cas.as_deref()?;
    if !dir.ends_with(OWN_CA_DIRECTORY)
        || side.inspection.closed_ca_file.is_some()
        || trusted.iter().any(|copy| copy.has_same_key(ca))
        || !trusted.iter().any(|parent| ca.is_issued_by(parent))
    {
        return None;
    }

    let cause = format!(
        "the server's `capath`, {}, is missing jeton's present CA {}, so VPN apps that send no chain, \
         such as Passepartout, cannot connect with its profiles",
        dir.display(),
        ca.label()
    );
    let remedy = "run `jeton setup`, which adds that CA";
    Some(VpnFinding::warning(FindingName::AuthorityCopyOutdated, cause, remedy))
}

/// Returns `true` if `crl` is from a CA of jeton other than the `present` CA.
pub(in crate::findings) fn is_from_former_ca(crl: &Crl, present: Option<&Certificate>) -> bool {
    let Some(ca) = present else { return is_jeton_crl(crl) };
    (is_jeton_crl(crl) || ca.common_name() == crl.issuer_common_name()) && !crl.may_be_signed_by(ca)
}

/// Returns a finding for each former CA of jeton that has a CRL at the server, unless the PKI has
/// revoked that CA, or its root is gone. A second `init` leaves such a CRL behind.
pub(in crate::findings) fn former_cas(
    side: &ServerSide<'_>,
    trust: &ServerTrust,
    present: &Certificate,
) -> Vec<VpnFinding> {
    let mut found = Vec::new();
    for ca in &trust.cas {
        let CaKind::Former(FormerCa { name, is_discarded, .. }) = &ca.kind else { continue };
        // `pki-revocations-missing` reports a revocation that has not reached the server.
        if *is_discarded || side.inspection.pkis().any(|pki| pki.revoked_users.contains(name)) {
            continue;
        }
        // `setup` does not revoke the key that jeton still signs with.
        if ca.has_key_of(present) {
            let cause = format!(
                "a renewal has changed the key identifier of the CA {name:?}, so the server ignores \
                 jeton's CRL for the devices from before that renewal"
            );
            found.push(VpnFinding::fault(FindingName::OtherAuthority, cause, REPLACE));
            continue;
        }

        let cause = format!(
            "the server has a CRL of another CA of jeton, {name:?}: the devices of that CA still \
             connect, and jeton cannot revoke them"
        );
        let remedy = "send new profiles to the users of that CA, with `jeton device renew --all` if \
                      jeton lists their devices. Then run `jeton setup`, which offers to revoke the \
                      CA; that locks out all its devices";
        found.push(VpnFinding::warning(FindingName::OtherAuthority, cause, remedy));
    }
    found
}
