//! How OpenSSL builds a chain, and reads names and serial numbers.

use super::pki::{TestCert, VALID, ca_params, day};
use super::{Case, Site, absent, stops, warning};
use crate::findings::FindingName::{
    CertificateExpired, ClientNameRefused, ClientNotTrusted, ClientRevoked,
};

pub(super) const CASES: &[Case] = &[
    stops(ClientNotTrusted, "a root with the same name and another key", |site| {
        site.write("ca.crt", &TestCert::root("Test CA").pem);
    }),
    absent(ClientNotTrusted, "a root with the same key, and the name in lower case", |site| {
        let root = TestCert::new(ca_params("test ca", VALID), site.ca.key.clone(), None);
        site.write("ca.crt", &root.pem);
    }),
    stops(ClientNotTrusted, "the intermediate CA is nowhere", |site| drop(intermediate(site)))
        .saying("\"Staff\""),
    absent(ClientNotTrusted, "the client sends the intermediate CA", |site| {
        let ca = intermediate(site);
        site.profile_block("extra-certs", &ca.pem);
    }),
    absent(ClientNotTrusted, "the client completes its chain from <ca>", |site| {
        let cas = intermediate(site).pem + &site.ca.pem;
        site.profile_block("ca", &cas);
    }),
    absent(ClientNotTrusted, "the server has the intermediate CA", |site| {
        let ca = intermediate(site);
        site.append("ca.crt", &ca.pem);
    }),
    stops(ClientNotTrusted, "the server has the intermediate CA without its root", |site| {
        let ca = intermediate(site);
        site.write("ca.crt", &ca.pem);
    }),
    stops(CertificateExpired, "the server has only the expired root", |site| {
        site.write("ca.crt", &expired_root(site));
    }),
    absent(CertificateExpired, "the server also has the renewed root", |site| {
        site.append("ca.crt", &expired_root(site));
    }),
    warning(ClientNotTrusted, "SHA-1, which jeton cannot verify", old_pki).saying("SHA-1"),
    absent(ClientNotTrusted, "the server allows SHA-1", |site| {
        old_pki(site);
        site.server("tls-cert-profile insecure");
    }),
    stops(ClientNameRefused, "a part of the subject", |site| {
        old_pki(site);
        site.server("verify-x509-name 'O=Example, CN=alice'");
    }),
    absent(ClientNameRefused, "the whole subject", |site| {
        old_pki(site);
        site.server("verify-x509-name 'O=Example, CN=alice, emailAddress=alice@example.com'");
    }),
    stops(ClientRevoked, "a serial number of 128 bits", |site| revoke_by_file(site, u128::MAX)),
    absent(ClientRevoked, "the serial number before", |site| revoke_by_file(site, u128::MAX - 1)),
];

/// Gives alice a certificate from an intermediate CA, and returns that CA.
fn intermediate(site: &mut Site) -> TestCert {
    let ca = site.ca.sub_ca("Staff");
    site.client_certificate(&ca.client("alice"));
    ca
}

fn expired_root(site: &Site) -> String {
    TestCert::new(ca_params("Test CA", day(-9)..day(-1)), site.ca.key.clone(), None).pem
}

/// Gives alice a certificate that a version 1 root has signed with SHA-1.
fn old_pki(site: &mut Site) {
    site.append("ca.crt", include_str!("../../../../../tests/data/x509/version-1.crt"));
    site.profile_block("cert", include_str!("../../../../../tests/data/x509/sha-1.crt"));
}

fn revoke_by_file(site: &mut Site, serial: u128) {
    old_pki(site);
    site.write(&format!("revoked/{serial}"), "");
    site.server("crl-verify revoked dir");
}
