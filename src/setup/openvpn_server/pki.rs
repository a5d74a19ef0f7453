//! Chooses the PKI for new profiles among the places that `jeton_openvpn::pki` searches.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_openvpn::pki::{PkiSearch, ca_certificate_file, ca_key_file, usual_places};
use jeton_openvpn::server::VpnServer;

/// Returns the PKI of the clients of `server`, at `named` or else near the server. If jeton
/// `issues` certificates, it needs only the CA's certificate and key, in any layout. `ca_key`
/// is the key that the administrator named.
pub(super) fn choose(
    server: &VpnServer,
    named: Option<&Path>,
    ca_key: Option<&Path>,
    issues: bool,
) -> Result<PathBuf, Failure> {
    let can_sign = |pki: &Path| {
        ca_certificate_file(pki).is_file() && (ca_key.is_some() || ca_key_file(pki).is_some())
    };

    let search = PkiSearch::new(server);
    let named = named.map(existing_path).transpose()?;
    let mut candidates = match &named {
        Some(path) => usual_places(path),
        None => search.candidates().collect(),
    };
    candidates.retain(|pki| search.is_easy_rsa_3(pki) || can_sign(pki));
    let (foreign, mut usable): (Vec<_>, Vec<_>) =
        candidates.into_iter().partition(|pki| search.trusts(pki) == Some(false));

    // The sort is stable, so the most likely place wins among equals.
    usable.sort_by_key(|pki| (issues && !can_sign(pki), !search.is_easy_rsa_3(pki)));
    if let Some(pki) = usable.into_iter().next() {
        if issues || search.is_easy_rsa_3(&pki) {
            return Ok(pki);
        }
        return Err(Failure::say(
            format!("{} has a CA, but not the index.txt and issued/ of easy-rsa 3", pki.display()),
            "give each device its own certificate, which needs only the CA (`jeton setup \
             --certificates device`; with `jeton init`, add --issue); or name the PKI with --pki \
             DIR",
        ));
    }

    let suggestion = if named.is_none() { search.find_in_homes() } else { None };
    let hint = match suggestion {
        Some(pki) => format!("if this is the server's PKI, add: --pki {}", shell::path(&pki)),
        None => "name the directory with ca.crt and the CA's key: --pki DIR".to_owned(),
    };
    if let Some(other) = foreign.first() {
        let other = other.display();
        let line = server.ca.as_ref().map_or_else(|| server.name(), |ca| ca.place.to_string());
        let what = format!("{other} is not the PKI of the CA that the server trusts ({line})");
        return Err(Failure::say(what, hint));
    }

    let place = named.as_deref().or_else(|| server.file.parent()).unwrap_or(&server.file).display();
    if issues {
        return Err(Failure::say(
            format!("found neither an easy-rsa PKI nor the key of the server's CA near {place}"),
            format!(
                "{hint}; for a key with another name, add --ca-key FILE; for a key on another \
                 machine, see docs/guide/authority.md"
            ),
        ));
    }
    let what =
        format!("found no easy-rsa PKI (a directory with index.txt and issued/) near {place}");
    Err(Failure::say(what, hint))
}

fn existing_path(path: &Path) -> Result<PathBuf, Failure> {
    let absolute = fs::metadata(path).and_then(|_| std::path::absolute(path));
    absolute.map_err(Failure::cannot("read", path, "name the directory with ca.crt: --pki DIR"))
}
