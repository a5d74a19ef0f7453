//! Whether client and server accept each other's certificate, now and in 30 days.
//!
//! Source: OpenVPN 2.6, `ssl_verify.c` and `ssl_verify_openssl.c`.

mod client;
mod dates;
mod expired_ca;
mod rules;
mod server;

pub(in crate::findings) use self::dates::own_dates;
pub use self::expired_ca::expired_ca;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::Pairing;
use crate::pki::share_a_key;

/// Returns why either side refuses the certificate of the other, or will soon.
pub(in crate::findings) fn findings(pair: &Pairing<'_>) -> Vec<VpnFinding> {
    if let Some(finding) = replaced_pki(pair) {
        return vec![finding];
    }
    let mut found = server::findings(pair);
    if pair.client.has_certificate() && !pair.server.login.ignores_certificates {
        found.extend(client::findings(pair));
    }
    found
}

/// Reports a server that has no root in common with the profile. Making the two sides trust each
/// other would admit everyone who has a certificate of the discarded PKI.
fn replaced_pki(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let Pairing { client, side, .. } = pair;
    let (old, new) = (client.trusted_cas.as_ref()?, side.trusted_cas.as_ref()?);
    if new.is_empty() || share_a_key(old, new) {
        return None;
    }
    // A root of jeton's own is meant to be added to the server's file.
    let start = dates::chain_start(client).filter(|start| !start.is_root())?;
    let now = pair.calendar.now;
    let sent = [side.certificates.as_deref()?, new].concat();
    side.own_certificate()?.chain(&sent, old, now).err()?;
    let sent = [client.sent.as_slice(), old].concat();
    start.chain(&sent, new, now).err()?;

    let step = if client.issued.is_some() {
        "run `jeton setup`, which offers a new CA under the server's root"
    } else {
        "run `jeton setup`, and issue the users' certificates in the new PKI"
    };
    Some(VpnFinding::refusal(
        FindingName::ClientNotTrusted,
        "the server has another root CA than the profiles, as happens when OpenVPN is reinstalled",
        format!(
            "{step}. Then `jeton device renew --outdated` replaces the profiles from jeton, and \
             everyone else needs a first link"
        ),
    ))
}
