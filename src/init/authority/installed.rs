//! A CA of jeton that exists before jeton is set up, because its parent's key is on another machine:
//! `jeton ca new --request`, `jeton ca sign` and `jeton ca install` have made it.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::read_any_private;
use jeton_core::os::durable;
use jeton_core::profile::PkiLayout;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CLIENT_AUTH, Certificate, SERVER_AUTH};
use jeton_mint::keys::passphrase::Passphrase;
use jeton_openvpn::pki::{ca_certificate_file, read_certificates};
use jeton_redeem::ca::{CaError, CertificateAuthority, CertificateChain, NewAuthority};

/// Returns `true` if `dir` contains such a CA. jeton must not take over a CA that has issued other
/// certificates, because jeton's CRL would replace the CRL of that CA.
pub(crate) fn is_installed_ca(dir: &Path) -> bool {
    let file = ca_certificate_file(dir);
    let pki = PkiLayout::new(durable::parent(&file));
    let records = [pki.index(), pki.issued(), pki.next_serial(), file.with_file_name("ca.srl")];
    let has_records = records.iter().any(|path| path.exists());
    !has_records && read_certificates(&file).first().is_some_and(is_made_for_jeton)
}

/// Recognizes the default name of `jeton ca new`, and the limits that `jeton ca sign` sets.
fn is_made_for_jeton(ca: &Certificate) -> bool {
    let has_default_name = ca.common_name().is_some_and(|name| name.starts_with("jeton CA"));
    let is_only_for_clients = ca.path_length() == Some(0)
        && ca.has_purpose(CLIENT_AUTH) == Some(true)
        && ca.has_purpose(SERVER_AUTH) == Some(false);
    ca.is_ca() && !ca.is_self_issued() && (has_default_name || is_only_for_clients)
}

/// Reads the CA in `dir`, and checks that it is valid and that `key` belongs to it.
pub(crate) fn open(
    dir: &Path,
    key: Option<&Path>,
    passphrase: &Passphrase,
    now: UnixSeconds,
) -> Result<NewAuthority, Failure> {
    let certificate = ca_certificate_file(dir);
    let Some(key) = key else {
        let what = format!("found no private key next to {}", certificate.display());
        return Err(Failure::say(what, "name it with --ca-key FILE"));
    };
    let passphrase = passphrase.opening(key).map_err(CaError::from)?;
    CertificateAuthority::read(&certificate, key, passphrase.as_str(), now)?;

    let key = read_any_private(key, passphrase.as_str())
        .map_err(|error| Failure::new(&error, "nothing was changed"))?;
    Ok(NewAuthority { certificates: CertificateChain::read(&certificate)?.to_pem()?, key })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::{Machine, NOW};

    #[test]
    fn takes_only_an_unused_ca_that_was_made_for_jeton() {
        let machine = Machine::new();
        let root = machine.root_ca("root", 10);
        let new = NewAuthority::under(&root, "Example VPN", NOW, NOW.plus(100)).unwrap();
        machine.write_ca("own", &new);
        let is_taken = |dir| is_installed_ca(&machine.path(dir));
        assert_eq!(["own", "root", "missing"].map(is_taken), [true, false, false]);

        machine.write("own/index.txt", "");
        assert!(!is_taken("own"));
    }

    #[test]
    fn refuses_the_key_of_another_ca() {
        let machine = Machine::new();
        let root = machine.root_ca("root", 10);
        let new = NewAuthority::under(&root, "jeton CA", NOW, NOW.plus(100)).unwrap();
        let pem = format!("{}{}", new.certificates, machine.read("root/ca.crt"));
        machine.write_ca("own", &new);
        machine.write("own/ca.crt", &pem);
        let open =
            |key| open(&machine.path("own"), Some(&machine.path(key)), &Passphrase::none(), NOW);
        assert_eq!(open("own/ca.key").unwrap().key, new.key);
        open("root/ca.key").unwrap_err();
    }
}
