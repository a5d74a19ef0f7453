//! Chooses the PKI for new profiles among the places that `jeton_openvpn::pki` searches.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_openvpn::pki::{
    PkiCopies, PkiSearch, ca_certificate_file, ca_key_file, find_copies, usual_places,
};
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

    let rank = |pki: &PathBuf| (issues && !can_sign(pki), !search.is_easy_rsa_3(pki));
    let best = usable.iter().map(rank).min();
    usable.retain(|pki| Some(rank(pki)) == best);
    if let Some(pki) = PkiCopies::compare(&usable).in_use.into_iter().next() {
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
                "{hint}; for a key with another name, add --ca-key FILE; if the key is on another \
                 machine, start with `jeton ca new --request`"
            ),
        ));
    }
    let what =
        format!("found no easy-rsa PKI (a directory with index.txt and issued/) near {place}");
    Err(Failure::say(what, hint))
}

/// Says which PKI is in use, if `server` has several with the same CA.
pub(super) fn remark_on_copies(server: &VpnServer) -> Option<String> {
    let PkiCopies { in_use, unused } = find_copies(server);
    let list = |pkis: &[PathBuf]| {
        pkis.iter().map(|pki| pki.display().to_string()).collect::<Vec<_>>().join(" and ")
    };
    match in_use.as_slice() {
        [_, _, ..] => Some(format!(
            "{} have the same CA, and different certificates. jeton reads them all; the first has \
             issued the latest certificate.",
            list(&in_use)
        )),
        [pki] if !unused.is_empty() => Some(format!(
            "The PKI in use is {}: it has every certificate and revocation of {}.",
            pki.display(),
            list(&unused)
        )),
        _ => None,
    }
}

fn existing_path(path: &Path) -> Result<PathBuf, Failure> {
    let absolute = fs::metadata(path).and_then(|_| std::path::absolute(path));
    absolute.map_err(Failure::cannot("read", path, "name the directory with ca.crt: --pki DIR"))
}
