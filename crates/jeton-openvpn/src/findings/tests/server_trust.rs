//! The kinds of a server's CAs, and the certificates that it refuses.

use std::collections::BTreeSet;

use jeton_core::x509::params::generate_key;
use jeton_core::x509::{Certificate, Crl, PkiSerial};
use rcgen::{DnType, DnValue, KeyIdMethod};

use super::lost_revocations::revoke;
use super::pki::{NOW, TestCert, VALID, ca_params, client_params, day};
use super::{Case, Site, absent, fault, warning};
use crate::findings::FindingName::{PkiRevocationsMissing, ProfilesLackCa};
use crate::findings::{Acceptance, CaKind, ServerTrust};
use crate::pki::reader::{PkiPlaces, PkiReader};
use crate::server::VpnServer;

pub(super) const CASES: &[Case] = &[
    warning(ProfilesLackCa, "the server trusts a second PKI", |site| drop(add_next_ca(site)))
        .saying("\"Next CA\""),
    warning(ProfilesLackCa, "jeton issues the certificates", |site| {
        site.issue();
        add_next_ca(site);
    })
    .saying("jeton/ca.crt"),
    absent(ProfilesLackCa, "the profiles have both roots", |site| {
        site.issue();
        site.append("jeton/ca.crt", &add_next_ca(site).pem);
    }),
    absent(ProfilesLackCa, "the server has moved on from that PKI", |site| {
        let params = ca_params("Old CA", day(-900)..day(800));
        let old = TestCert::new(params, generate_key().unwrap().into(), None);
        add_pki(site, "old/pki", &old);
        site.append("ca.crt", &old.pem);
    }),
    absent(ProfilesLackCa, "the second PKI is below the same root", |site| {
        add_pki(site, "branch/pki", &site.ca.sub_ca("Branch"));
    }),
    absent(ProfilesLackCa, "the second root has no PKI here", |site| {
        site.append("ca.crt", &TestCert::root("Partner").pem);
    }),
    fault(PkiRevocationsMissing, "the second PKI has revoked a certificate", |site| {
        add_next_ca(site);
        site.write(
            "next/pki/index.txt",
            "R\t20990101000000Z\t260101000000Z\t01\tunknown\t/CN=nina\n",
        );
    })
    .saying("next/pki/crl.pem"),
    fault(PkiRevocationsMissing, "only jeton's copy has the revocation of a valid row", |site| {
        let row =
            format!("V\t20990101000000Z\t\t{:X}\tunknown\t/CN=bob\n", drop_revocation(site).serial);
        site.write("pki/index.txt", &row);
    })
    .saying("of \"bob\""),
    fault(PkiRevocationsMissing, "its row was deleted", |site| {
        let bob = drop_revocation(site);
        site.write(&format!("pki/revoked/certs_by_serial/{:X}.crt", bob.serial), &bob.pem);
    })
    .saying("has lost 1 revocation"),
    warning(PkiRevocationsMissing, "the PKI has no trace of it", |site| {
        drop(drop_revocation(site));
    }),
    absent(PkiRevocationsMissing, "the dropped certificate has expired", |site| {
        let row =
            format!("E\t260101000000Z\t\t{:X}\tunknown\t/CN=bob\n", drop_revocation(site).serial);
        site.write("pki/index.txt", &row);
    }),
    absent(PkiRevocationsMissing, "a later CRL has it again", |site| {
        site.write("crl.pem", &site.ca.crl(&[&drop_revocation(site)]));
    }),
];

/// Leaves a revocation only in jeton's copy of the server's CRLs.
fn drop_revocation(site: &Site) -> TestCert {
    let bob = site.ca.client("bob");
    site.write("crl.pem.jeton-kept", &site.ca.crl_during(day(-200)..day(9), &[&bob]));
    bob
}

#[test]
fn a_revoked_certificate_counts_until_every_server_refuses_it() {
    use Acceptance::{Admitted, AsIndexed, Refused};
    for (is_in_index, at_first, at_second, expected) in [
        (true, true, true, AsIndexed),
        (true, true, false, Admitted),
        (true, false, true, Admitted),
        (false, true, true, Refused),
        (false, true, false, AsIndexed),
        (false, false, false, AsIndexed),
    ] {
        let mut site = Site::new();
        let bob = if is_in_index { revoke(&site, "bob") } else { site.ca.client("bob") };
        site.write("second.conf", &site.read("server.conf").replace("crl.pem", "second.pem"));
        site.servers.push(site.path("second.conf"));
        for (file, is_listed) in [("crl.pem", at_first), ("second.pem", at_second)] {
            site.write(file, &site.ca.crl(is_listed.then_some(&bob).as_slice()));
        }
        let found = site.examine().acceptance.of(&site.path("pki"), serial(&bob));
        assert_eq!(found, expected, "{is_in_index} {at_first} {at_second}");
    }
}

#[test]
fn the_reader_finds_the_cas_that_a_pki_has_signed() {
    let site = Site::new();
    let [indexed, stray, own] = ["Branch", "Lab", "jeton CA"].map(|name| site.ca.sub_ca(name));
    site.write(
        "pki/index.txt",
        &format!("V\t20990101000000Z\t\t{:X}\tunknown\t/CN=Branch\n", indexed.serial),
    );
    site.write(&format!("pki/certs_by_serial/{:X}.pem", indexed.serial), &indexed.pem);
    site.write("lab.crt", &stray.pem);
    site.write("alice.ovpn", &(own.client("alice").pem + &own.pem + &site.ca.pem));

    let places = PkiPlaces { dirs: Vec::new(), servers: site.servers };
    let found = PkiReader::default().read(&places)[0].intermediates.clone();
    let labels = found.iter().map(|pem| Certificate::all_in(pem).unwrap()[0].label());
    assert_eq!(labels.collect::<BTreeSet<_>>(), ["\"Branch\"".into(), "\"Lab\"".into()].into());
}

#[test]
fn the_reader_knows_under_which_name_openvpn_lists_a_certificate() {
    let text = |name: &str| DnValue::Utf8String(name.to_owned());
    for (value, in_index, expected) in [
        (text("anna"), "anna", "anna"),
        (text("sales/pc=1"), "sales/pc=1", "sales/pc=1"),
        (text("a\tb"), "a\\x09b", "a_b"),
        (DnValue::BmpString("al".try_into().unwrap()), "\\x00a\\x00l", "al"),
    ] {
        let site = Site::new();
        let mut params = client_params("", VALID);
        params.distinguished_name.push(DnType::CommonName, value);
        let client = site.ca.sign(params);
        site.write(
            "pki/index.txt",
            &format!("V\t20990101000000Z\t\t{:X}\tunknown\t/CN={in_index}\n", client.serial),
        );
        site.write(&format!("pki/certs_by_serial/{:X}.pem", client.serial), &client.pem);

        let places = PkiPlaces { dirs: vec![site.path("pki")], servers: Vec::new() };
        let row = PkiReader::default().read(&places)[0].clients[0].clone();
        assert_eq!(row.older.tunnel_name(&row.certificate.user), expected);
    }
}

pub(super) fn trust(site: &Site) -> ServerTrust {
    let server = VpnServer::read(&site.servers[0]).unwrap();
    ServerTrust::read(&server, &site.named_pkis, Some(&site.path("jeton/ca.crt")), NOW)
}

fn kinds(trust: &ServerTrust) -> Vec<&'static str> {
    let name = |kind: &CaKind| match kind {
        CaKind::Present => "present",
        CaKind::Former(_) => "former",
        CaKind::OwnRoot => "own root",
        CaKind::Pki(_) => "PKI",
        CaKind::Unlisted => "unlisted",
    };
    trust.cas.iter().map(|ca| name(&ca.kind)).collect()
}

pub(super) fn serial(certificate: &TestCert) -> PkiSerial {
    PkiSerial::from_bytes(&certificate.serial.to_be_bytes()).unwrap()
}

/// Creates a PKI in `dir` for `ca`.
pub(super) fn add_pki(site: &Site, dir: &str, ca: &TestCert) {
    site.write(&format!("{dir}/ca.crt"), &ca.pem);
    for file in ["index.txt", "private/ca.key", "issued/server.crt"] {
        site.write(&format!("{dir}/{file}"), "");
    }
}

/// Lets the server trust a second root, whose PKI is in `next/pki`.
fn add_next_ca(site: &Site) -> TestCert {
    let next = TestCert::root("Next CA");
    add_pki(site, "next/pki", &next);
    site.append("ca.crt", &next.pem);
    next
}

fn issue_under_root(site: &Site, name: &str) {
    let root = TestCert::root(name);
    site.write("jeton/ca.crt", &(root.sub_ca("jeton CA 2").pem + &root.pem));
    site.append("ca.crt", &root.pem);
}

#[test]
fn gives_each_ca_of_a_server_one_kind() {
    type Change = fn(&mut Site);
    let cases: [(&str, &[&str], Change); 11] = [
        ("jeton has no CA", &["PKI"], |_| ()),
        ("jeton issues", &["PKI", "present"], Site::issue),
        ("a second PKI", &["PKI", "PKI"], |site| drop(add_next_ca(site))),
        ("a copy of the PKI", &["PKI"], |site| add_pki(site, "old/pki", &site.ca)),
        ("a PKI of another server", &["PKI"], |site| {
            add_pki(site, "other/pki", &TestCert::root("Test CA"));
        }),
        ("a setting names a second PKI", &["PKI", "PKI"], |site| {
            add_next_ca(site);
            site.move_pki_away();
        }),
        ("a root without a PKI, twice", &["PKI", "unlisted"], |site| {
            site.append("ca.crt", &TestCert::root("Other").pem.repeat(2));
        }),
        ("jeton has made a root", &["PKI", "present", "own root"], |site| {
            issue_under_root(site, "jeton CA 1");
        }),
        ("another tool has made it", &["PKI", "present", "unlisted"], |site| {
            issue_under_root(site, "Company");
        }),
        ("the root of another jeton", &["PKI", "present", "unlisted"], |site| {
            site.issue();
            site.append("ca.crt", &TestCert::root("jeton CA 1").pem);
        }),
        ("jeton's former CA is a root", &["PKI", "present", "former"], |site| {
            let former = TestCert::root("jeton CA 1");
            site.issue();
            site.append("ca.crt", &former.pem);
            site.append("crl.pem", &former.crl(&[]));
        }),
    ];
    for (case, expected, change) in cases {
        let mut site = Site::new();
        change(&mut site);
        assert_eq!(kinds(&trust(&site)), expected, "{case}");
    }
}

#[test]
fn judges_a_certificate_by_the_crl_of_its_own_pki() {
    let site = Site::new();
    let next = add_next_ca(&site);
    let nina = next.client("nina");
    site.append("crl.pem", &next.crl(&[&nina]));
    let refuses = |dir| trust(&site).refuses(serial(&nina), Some(&site.path(dir)));
    assert_eq!([refuses("next/pki"), refuses("pki")], [true, false]);
}

#[test]
fn a_crl_counts_only_if_it_names_the_servers_certificate_of_the_ca() {
    let site = Site::new();
    let bob = site.ca.client("bob");
    site.write("crl.pem", &site.ca.crl(&[&bob]));
    let refuses = || trust(&site).refuses(serial(&bob), Some(&site.path("pki")));
    assert!(refuses());

    let mut params = site.ca.params.clone();
    params.key_identifier_method = KeyIdMethod::Sha512;
    site.write("ca.crt", &TestCert::new(params, site.ca.key.clone(), None).pem);
    assert!(!refuses());
}

#[test]
fn a_revocation_counts_only_if_it_holds_under_each_valid_certificate_of_the_ca() {
    for (days_left, is_refused) in [(9, false), (-1, true)] {
        let site = Site::new();
        let bob = site.ca.client("bob");
        site.write("crl.pem", &site.ca.crl(&[&bob]));
        let mut params = ca_params("Test CA", day(-9)..day(days_left));
        params.key_identifier_method = KeyIdMethod::Sha512;
        site.append("ca.crt", &TestCert::new(params, site.ca.key.clone(), None).pem);
        assert_eq!(trust(&site).refuses(serial(&bob), Some(&site.path("pki"))), is_refused);
    }
}

#[test]
fn a_refusal_that_can_pass_does_not_count() {
    type Crls = fn(&TestCert, &TestCert) -> String;
    let cases: [(&str, Crls, bool); 4] = [
        ("the CRL has expired", |ca, _| ca.crl_during(day(-9)..day(-1), &[]), false),
        ("an expired CRL revokes it", |ca, bob| ca.crl_during(day(-9)..day(-1), &[bob]), true),
        (
            "an earlier CRL outlasts the revocation",
            |ca, bob| ca.crl(&[]) + &ca.crl_during(day(-1)..day(9), &[bob]),
            false,
        ),
        (
            "the signature is damaged",
            |ca, bob| {
                let crl = Crl::parse_pem(ca.crl(&[bob]).as_bytes()).next().unwrap().unwrap();
                let mut der = crl.der().to_vec();
                *der.last_mut().unwrap() ^= 1;
                Crl::from_der(&der).unwrap().to_pem()
            },
            false,
        ),
    ];
    for (case, crls, expected) in cases {
        let site = Site::new();
        let bob = site.ca.client("bob");
        site.write("crl.pem", &crls(&site.ca, &bob));
        assert_eq!(trust(&site).refuses(serial(&bob), Some(&site.path("pki"))), expected, "{case}");
    }
}

#[test]
fn the_reader_finds_a_second_pki_as_soon_as_the_server_trusts_it() {
    type Trust = fn(&Site, &str);
    let ways: [Trust; 3] = [
        |site, pem| site.append("ca.crt", pem),
        |site, pem| site.write("cas/0123abcd.0", pem),
        |site, pem| site.append("more.conf", &format!("<ca>\n{}{pem}</ca>", site.ca.pem)),
    ];
    for trust in ways {
        let (site, next) = (Site::new(), TestCert::root("Next CA"));
        add_pki(&site, "next/pki", &next);
        site.write("cas/README", "");
        site.write("more.conf", "capath cas\n");
        site.server("config more.conf");
        let places = PkiPlaces { dirs: Vec::new(), servers: site.servers.clone() };
        let mut reader = PkiReader::default();
        assert_eq!(reader.read(&places).len(), 1);
        trust(&site, &next.pem);
        assert_eq!(reader.read(&places).len(), 2);
    }
}

#[test]
fn an_intermediate_ca_is_unlisted_while_it_can_sign_clients_that_the_server_admits() {
    type Intermediate = fn(&mut Site) -> TestCert;
    let cases: [(&str, bool, Intermediate); 5] = [
        ("it is valid", true, |site| site.ca.sub_ca("Branch")),
        ("it has expired", false, |site| site.ca.sign(ca_params("Branch", day(-9)..day(-1)))),
        ("the server refuses it", false, |site| {
            let branch = site.ca.sub_ca("Branch");
            site.write("crl.pem", &site.ca.crl(&[&branch]));
            branch
        }),
        ("jeton reads its PKI", false, |site| {
            let branch = site.ca.sub_ca("Branch");
            add_pki(site, "branch/pki", &branch);
            branch
        }),
        ("it is jeton's", false, |site| {
            site.issue();
            site.own_ca.clone().unwrap()
        }),
    ];
    for (case, expected, intermediate) in cases {
        let mut site = Site::new();
        let signed = Certificate::all_in(&intermediate(&mut site).pem).unwrap();
        let mut trust = trust(&site);
        trust.add_intermediates(&site.path("pki"), &signed);
        assert_eq!(trust.has_unlisted(), expected, "{case}");
    }
}
