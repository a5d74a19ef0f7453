//! `jeton crl install`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::x509::Crl;
use jeton_openvpn::server::VpnServer;

use super::site::{DAY_S, NOW, Site, TestPki, chmod, read, revoked_in, write};
use crate::enforce::{CrlInstallation, InstalledCrl};

/// A server whose `crl.pem` has a CRL of its PKI, 100 seconds old, that revokes certificate 1.
struct Host {
    site: Site,
    pki: TestPki,
    servers: Vec<PathBuf>,
    drops_revocations: bool,
}

impl Host {
    fn new() -> Self {
        let site = Site::new();
        let pki = site.pki("pki");
        write(&site.path("crl.pem"), &pki.crl(100, &[1]));
        let servers = vec![site.server("server", &pki, "crl-verify crl.pem")];
        Self { site, pki, servers, drops_revocations: false }
    }

    fn add_server(&mut self, name: &str, lines: &str) {
        self.servers.push(self.site.server(name, &self.pki, lines));
    }

    fn run(&self, source: Option<&Path>) -> Result<InstalledCrl, Failure> {
        let servers: Vec<_> = self.servers.iter().map(|it| VpnServer::read(it).unwrap()).collect();
        let drops_revocations = self.drops_revocations;
        CrlInstallation { source, servers: &servers, named_pkis: &[], drops_revocations, now: NOW }
            .run()
    }

    fn install(&self, content: impl AsRef<[u8]>) -> Result<InstalledCrl, Failure> {
        fs::write(self.site.path("new.crl"), content).unwrap();
        self.run(Some(&self.site.path("new.crl")))
    }

    fn text(&self) -> String {
        read(&self.site.path("crl.pem"))
    }

    fn set_text(&self, text: &str) {
        write(&self.site.path("crl.pem"), text);
    }

    fn own_crl(&self) -> String {
        self.site.pki("jeton").authority().crl(&BTreeMap::new(), NOW).unwrap()
    }
}

fn der(pem: &str) -> Vec<u8> {
    Crl::parse_pem(pem.as_bytes()).next().unwrap().unwrap().der().to_vec()
}

#[test]
fn replaces_the_crls_of_its_ca_once_and_keeps_the_others_without_blank_lines() {
    let host = Host::new();
    let (namesake, own) = (Site::new().pki("pki").crl(10, &[5]), host.own_crl());
    let (old, older) = (host.text(), host.pki.crl(200, &[]));
    host.set_text(&format!("\u{feff}{old}\n# note\n{namesake}\r\n{older}\n{own}\n"));
    let new = host.pki.crl(0, &[1, 2]);
    write(&host.pki.path("crl.pem"), &new);

    assert_eq!(host.run(None).unwrap().changed, [host.site.path("crl.pem")]);
    assert_eq!(host.text(), format!("{new}# note\n{namesake}{own}"));
    // The second signature of the same content has other bytes.
    for again in [host.run(None), host.install(host.pki.crl(0, &[1, 2]))] {
        assert_eq!(again.unwrap().unchanged, [host.site.path("crl.pem")]);
    }
}

#[test]
fn reads_a_crl_as_other_tools_write_it() {
    let host = Host::new();
    let (old, new) = (host.text(), host.pki.crl(0, &[1, 2]));
    let utf16 = format!("\u{feff}{new}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for content in [
        der(&new),
        utf16,
        format!("Certificate Revocation List (CRL):\n\n{new}\n").replace('\n', "\r\n").into(),
        [new.trim_end(), &old, &host.own_crl(), &read(&host.pki.path("ca.crt"))].concat().into(),
    ] {
        host.set_text(&old);
        host.install(content).unwrap();
        assert_eq!(host.text(), new);
    }
}

#[test]
fn refuses_a_bad_crl_and_changes_no_file() {
    let mut host = Host::new();
    host.add_server("first", "crl-verify a.pem");
    let (old, pki) = (host.text(), &host.pki);
    let future = pki.authority().pki_crl(&[], None, NOW.plus(1), NOW).unwrap();
    // No signature protects the identifier of ECDSA that stands beside the signature.
    let mut damaged = der(&pki.crl(0, &[1]));
    let algorithm =
        damaged.windows(5).rposition(|it| it == [0x2A, 0x86, 0x48, 0xCE, 0x3D]).unwrap();
    damaged[algorithm + 3] ^= 1;
    for (content, expected) in [
        (Crl::from_der(&damaged).unwrap().to_pem(), "a damaged one"),
        (String::new(), "has no CRL"),
        (read(&pki.path("ca.crt")), "has no CRL"),
        (pki.crl(0, &[1])[..150].to_owned(), "a damaged one"),
        (pki.crl(0, &[1]).repeat(101), "more than 100 CRLs"),
        (host.own_crl(), "only the CRL of jeton's CA"),
        (Site::new().pki("pki").crl(0, &[1]), "not signed by a CA of"),
        (pki.crl(3_650 * DAY_S, &[1]), "expired at"),
        (future, "in the future"),
        (pki.crl(101, &[1, 2]), "is not later"),
        (pki.crl(100, &[1, 2]), "is not later"),
        (pki.crl(0, &[2]), "back in: 01"),
    ] {
        let failure = host.install(content).unwrap_err();
        assert!(failure.reason().contains(expected), "{failure:?}");
        assert!(host.text() == old && !host.site.path("a.pem").exists());
    }
}

#[test]
fn drops_only_an_expired_revocation_without_the_option() {
    for (expiry, drops_revocations, age, is_installed) in [
        ("20600101000000Z", false, 0, false),
        ("260101000000Z", false, 0, true),
        ("20600101000000Z", true, 0, true),
        ("20600101000000Z", true, 101, false),
    ] {
        let host = Host { drops_revocations, ..Host::new() };
        let row = format!("R\t{expiry}\t250101000000Z\t01\tunknown\t/CN=mira\n");
        write(&host.pki.path("index.txt"), &row);
        assert_eq!(host.install(host.pki.crl(age, &[])).is_ok(), is_installed, "{expiry} {age}");
    }
}

#[test]
fn only_the_option_makes_jetons_copy_forget_a_revocation_that_the_file_has_lost() {
    for drops_revocations in [false, true] {
        let host = Host { drops_revocations, ..Host::new() };
        let (copy, earlier) = (host.site.path("crl.pem.jeton-kept"), host.pki.crl(200, &[1, 2]));
        write(&copy, &format!("jeton kept lists 1\n{}{earlier}", host.text()));
        host.install(host.pki.crl(0, &[1])).unwrap();
        assert!(read(&copy).starts_with("jeton kept lists 1\n"));
        assert_eq!(read(&copy).contains(&earlier), !drops_revocations);
    }
}

#[test]
fn replaces_a_crl_from_the_future_but_keeps_its_revocations() {
    let host = Host::new();
    let revoked =
        jeton_core::profile::IndexRevocation { serial: vec![7], at: None, reason: String::new() };
    let future = host.pki.authority().pki_crl(&[revoked], None, NOW.plus(DAY_S), NOW).unwrap();
    host.set_text(&(host.text() + &future));
    assert!(host.install(host.pki.crl(0, &[1])).unwrap_err().reason().ends_with("back in: 07"));
    let new = host.pki.crl(0, &[1, 7]);
    host.install(&new).unwrap();
    assert_eq!(host.text(), new);
}

#[test]
fn a_lost_file_gets_back_what_jetons_copy_has() {
    for damage in [None, Some("-----BEGIN X509 CRL-----\nAAAA"), Some("<html>")] {
        let host = Host::new();
        let (own, retired) = (host.own_crl(), host.site.pki("retired").crl(0, &[]));
        write(&host.site.path("crl.pem.jeton-kept"), &[host.text(), own.clone(), retired].concat());
        fs::remove_file(host.site.path("crl.pem")).unwrap();
        damage.into_iter().for_each(|text| host.set_text(text));

        assert!(host.install(host.pki.crl(0, &[])).unwrap_err().reason().contains("back in"));
        let new = host.pki.crl(0, &[1]);
        let saved = host.install(&new).unwrap().saved;
        assert_eq!(host.text(), format!("{new}{own}"));
        assert_eq!(saved.first().map(|copy| read(copy)).as_deref(), damage);
    }
}

#[test]
fn reaches_each_kind_of_place_of_the_servers_that_trust_the_ca() {
    let mut host = Host::new();
    let other = host.site.pki("other");
    host.servers.push(host.site.server("guests", &other, "crl-verify guests.pem"));
    host.add_server("linked", "crl-verify link.pem");
    symlink("linked.pem", host.site.path("link.pem")).unwrap();
    host.add_server("jailed", "chroot jail\ncrl-verify /crl.pem");
    host.add_server("directory", "crl-verify serials dir");
    for file in ["jail/other", "serials/9"] {
        write(&host.site.path(file), "");
    }
    host.add_server("without", "");

    let installed = host.install(host.pki.crl(0, &[1, 16])).unwrap();
    for file in ["crl.pem", "linked.pem", "jail/crl.pem"] {
        assert_eq!(revoked_in(&host.site.path(file)), [1, 16], "{file}");
    }
    assert!(["1", "9", "16"].iter().all(|name| host.site.path("serials").join(name).exists()));
    assert!(host.site.path("link.pem").is_symlink() && !host.site.path("guests.pem").exists());
    let [failure] = installed.failures.as_slice() else { panic!("{installed:?}") };
    assert!(
        failure.reason().contains("without.conf: the server has no `crl-verify`"),
        "{failure:?}"
    );
}

#[test]
fn lets_a_server_read_the_file_of_the_pki_itself() {
    let mut host = Host::new();
    host.add_server("direct", "crl-verify pki/crl.pem\nuser daemon");
    let file = host.pki.path("crl.pem");
    write(&file, &host.pki.crl(0, &[1]));
    chmod(&file, 0o600);
    assert!(host.run(None).unwrap().failures.is_empty());
    assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o644);
}

#[test]
fn does_not_replace_the_crl_that_jeton_signs_with_the_same_key() {
    let host = Host::new();
    host.set_text(&host.pki.authority().crl(&BTreeMap::new(), NOW.minus(9)).unwrap());
    let failure = host.install(host.pki.crl(0, &[])).unwrap_err();
    assert!(failure.reason().contains("jeton signs its own CRL"));
}

#[test]
fn names_the_certificates_that_a_crl_would_let_back_in() {
    let host = Host::new();
    host.pki.client(1, "mira");
    let failure = host.install(host.pki.crl(0, &[])).unwrap_err();
    assert!(failure.reason().ends_with("back in: 01 (\"mira\")"), "{failure:?}");
}

#[test]
fn refuses_a_distribution_point_unless_the_crl_in_effect_has_the_same() {
    let host = Host::new();
    host.pki.client(2, "olga");
    let old = host.text();
    let failure = host.install(host.pki.scoped_crl(0, "http://ca.test/1")).unwrap_err();
    for words in ["issuingDistributionPoint", "02 (\"olga\")"] {
        assert!(failure.reason().contains(words), "{failure:?}");
    }
    assert_eq!(host.text(), old);

    host.set_text(&host.pki.scoped_crl(50, "http://ca.test/1"));
    host.install(host.pki.scoped_crl(40, "http://ca.test/2")).unwrap_err();
    host.install(host.pki.scoped_crl(30, "http://ca.test/1")).unwrap();
    host.install(host.pki.crl(20, &[1])).unwrap();
}

#[test]
fn reports_when_the_crl_expires_and_whether_that_is_earlier_than_before() {
    let host = Host::new();
    let expiry = |pem: &str| Crl::from_der(&der(pem)).unwrap().next_update();
    let (long, short) = (host.pki.crl(50, &[1]), host.pki.crl_for_a_day(0));
    let installed = host.install(&long).unwrap();
    assert_eq!((installed.expires_at, installed.shortened_from), (expiry(&long), None));
    let installed = host.install(&short).unwrap();
    assert_eq!((installed.expires_at, installed.shortened_from), (expiry(&short), expiry(&long)));
}
