//! The errors for a CRL that is not installed. Pure.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::x509::Crl;
use jeton_openvpn::findings::{LockOutCause, TrustEffects};
use jeton_openvpn::server::VpnServer;

use crate::enforce::crl_file::replacement::{CrlRefusal, NEW_CRLS_MAX};

const NEW_CRL: &str = "make a new CRL that is valid for years, and install that";

/// Fails if the CRL in `source` has any of these `effects` on the servers that read `path`.
pub(super) fn check_effects(
    effects: &TrustEffects,
    source: &Path,
    path: &Path,
) -> Result<(), Failure> {
    let (source, path) = (source.display(), path.display().to_string());
    if let Some(harm) = effects.describe_locked_out(&format!("the server that reads {path}")) {
        let hint = if matches!(effects.cause, Some(LockOutCause::Extension(_))) {
            "let your CA make a complete CRL without that extension, and install that"
        } else {
            "give the server a certificate of the CA that may sign CRLs, and install the CRL again"
        };
        return Err(Failure::say(format!("the CRL in {source} {harm}"), hint));
    }
    let Some(harm) = effects.describe_let_in(&path) else { return Ok(()) };
    Err(Failure::say(
        format!("the CRL in {source} {harm}"),
        "if the PKI is an old copy, make the CRL in the original; otherwise put the revoked rows \
         back into index.txt. If those certificates have expired or may connect again, add \
         --drop-revocations",
    ))
}

/// Explains that none of the `servers` trusts the CA of `crl`.
pub(super) fn untrusted(crl: &Crl, source: &Path, servers: &[VpnServer]) -> Failure {
    let files: Vec<_> = servers.iter().map(|it| it.file.display().to_string()).collect();
    let issuer = crl.issuer_common_name().unwrap_or_else(|| crl.issuer().to_string());
    Failure::say(
        format!(
            "{} has a CRL of {issuer:?} that is not signed by a CA of {}",
            source.display(),
            files.join(" or ")
        ),
        "name the CRL of the server's PKI; many CAs have the same name. For an intermediate CA that \
         only clients send, put its ca.crt next to the CRL",
    )
}

/// Explains why the CRL in `source` does not go into the server's file at `path`.
pub(super) fn explain(refusal: &CrlRefusal, source: &Path, path: &Path) -> Failure {
    let (source, path) = (source.display(), path.display());
    match refusal {
        CrlRefusal::Unreadable => Failure::say(
            format!("{source} has no CRL, or a damaged one"),
            "name a complete CRL in PEM or DER, such as pki/crl.pem",
        ),
        CrlRefusal::TooMany => Failure::say(
            format!("{source} has more than {NEW_CRLS_MAX} CRLs"),
            "name a file with only the latest CRL of each CA",
        ),
        CrlRefusal::Own => Failure::say(
            format!("{source} has only the CRL of jeton's CA"),
            "`jeton enforce` keeps that CRL current; name the CRL of your PKI",
        ),
        CrlRefusal::Delta => Failure::say(
            format!("{source} is a delta CRL, which OpenVPN ignores"),
            "name the complete CRL of that CA",
        ),
        CrlRefusal::Expired(at) => Failure::say(
            format!("the CRL in {source} expired at {at}, so the server would refuse every client"),
            NEW_CRL,
        ),
        CrlRefusal::Future(at) => Failure::say(
            format!("the CRL in {source} is dated {at}, which is in the future on this machine"),
            "check the clocks of this machine and of the machine that signed the CRL",
        ),
        CrlRefusal::NotLater(at) => Failure::say(
            format!("the CRL in {source} is not later than the one in effect in {path}, of {at}"),
            NEW_CRL,
        ),
        CrlRefusal::SharedKey => shared_key(),
        CrlRefusal::OtherDamage => Failure::say(
            format!("{path} has a damaged certificate or key, which jeton cannot restore"),
            "repair that file or move it away, and run this again",
        ),
    }
}

/// Returns the failure to give a server the CRL of a PKI whose key is also that of jeton's CA.
pub(in crate::enforce) fn shared_key() -> Failure {
    Failure::say(
        "jeton signs its own CRL with the PKI's key, and OpenVPN uses only one CRL of each CA",
        "give jeton a CA of its own, with `jeton ca new --parent PKI`",
    )
}
