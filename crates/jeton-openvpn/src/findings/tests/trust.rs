//! Whether client and server accept each other's certificate.

use jeton_core::x509::Certificate;
use rcgen::{BasicConstraints, IsCa};

use super::pki::{TestCert, VALID, ca_params, client_params, day, server_params};
use super::{Case, Site, absent, stops, warning};
use crate::findings::FindingName::{
    CertificateExpired, CertificateExpires, ClientNameRefused, ClientNotTrusted, ServerNameDiffers,
    ServerNotTrusted,
};

pub(super) const CASES: &[Case] = &[
    stops(ClientNotTrusted, "a new PKI", reinstall).saying("`jeton setup`, which offers a new CA"),
    absent(ServerNotTrusted, "a new PKI is one problem", reinstall),
    stops(ServerNotTrusted, "another CA", |site| {
        site.server_certificate(&TestCert::root("Other").server("server"));
    })
    .saying("\"Other\""),
    absent(ServerNotTrusted, "another CA that the profile has", |site| {
        let other = TestCert::root("Other");
        site.server_certificate(&other.server("server"));
        site.profile_block("ca", &other.pem);
    }),
    stops(ServerNotTrusted, "a client's certificate, without remote-cert-tls", |site| {
        site.server_certificate(&site.ca.client("server"));
        site.profile_without("remote-cert-tls");
    })
    .saying("is not for servers"),
    stops(ServerNotTrusted, "no key usage", server_without_key_usage).saying("the key usage"),
    absent(ServerNotTrusted, "no key usage, and only remote-cert-eku", |site| {
        server_without_key_usage(site);
        site.profile_without("remote-cert-tls");
        site.profile("remote-cert-eku 1.3.6.1.5.5.7.3.1");
    }),
    stops(ServerNotTrusted, "another fingerprint", |site| {
        site.profile(&format!("peer-fingerprint {}", fingerprint(&site.ca.pem)));
    }),
    absent(ServerNotTrusted, "its fingerprint in a block, in lower case", |site| {
        let own = fingerprint(&site.read("server.crt")).to_lowercase();
        site.profile_block("peer-fingerprint", &format!("# The server.\n{own}"));
    }),
    stops(ServerNameDiffers, "a prefix as name", |site| site.profile("verify-x509-name serv name"))
        .saying("verify-x509-name \"server\" name"),
    absent(ServerNameDiffers, "a prefix", |site| site.profile("verify-x509-name serv name-prefix")),
    stops(ServerNameDiffers, "the name as subject", |site| site.profile("verify-x509-name server")),
    absent(ServerNameDiffers, "the subject", |site| site.profile("verify-x509-name CN=server")),
    stops(ClientNotTrusted, "a server's certificate", |site| {
        site.client_certificate(&site.ca.server("alice"));
    })
    .saying("is not for clients"),
    absent(ClientNotTrusted, "the server ignores certificates", |site| {
        site.client_certificate(&site.ca.server("alice"));
        site.server("verify-client-cert none");
    }),
    stops(ClientNotTrusted, "the role of a server", |site| site.server("remote-cert-tls server")),
    absent(ClientNotTrusted, "the role of a client", |site| site.server("remote-cert-tls client")),
    stops(ClientNotTrusted, "one bit is missing", |site| site.server("remote-cert-ku 88")),
    absent(ClientNotTrusted, "the second value fits", |site| site.server("remote-cert-ku 88 80")),
    stops(ClientNotTrusted, "a purpose that jeton does not issue", |site| {
        site.issue();
        site.server("remote-cert-eku 1.3.6.1.5.5.7.3.4");
    }),
    absent(ClientNotTrusted, "the usage that jeton issues", |site| {
        site.issue();
        site.server("remote-cert-tls client\nremote-cert-ku 80");
    }),
    stops(ClientNotTrusted, "not among the fingerprints", |site| {
        site.server(&format!("peer-fingerprint {}", fingerprint(&site.ca.pem)));
    }),
    absent(ClientNotTrusted, "among the fingerprints, without a CA", |site| {
        site.server_without("ca");
        site.server(&format!("peer-fingerprint {}", fingerprint(&site.users["alice"].pem)));
    }),
    absent(ClientNotTrusted, "verify-hash has the issuer", pin_root),
    stops(ClientNotTrusted, "verify-hash lacks jeton's CA", |site| {
        pin_root(site);
        site.issue();
    })
    .saying("verify-hash"),
    absent(ClientNotTrusted, "path length 0", forbid_cas_below_root),
    stops(ClientNotTrusted, "path length 0 above jeton's CA", |site| {
        forbid_cas_below_root(site);
        site.issue();
    })
    .saying("no further CA"),
    stops(ClientNameRefused, "another name", |site| site.server("verify-x509-name bob name")),
    absent(ClientNameRefused, "her name", |site| site.server("verify-x509-name alice name")),
    stops(ClientNameRefused, "a missing field", |site| site.server("x509-username-field OU")),
    absent(ClientNameRefused, "the common name", |site| site.server("x509-username-field CN")),
    stops(ClientNameRefused, "a field that jeton does not issue", |site| {
        site.issue();
        site.server("x509-username-field emailAddress");
    }),
    absent(ClientNameRefused, "the fields that jeton issues", |site| {
        site.issue();
        site.server("x509-username-field CN serialNumber");
    }),
    stops(CertificateExpired, "the server's, this second", |site| date_server(site, -9, 0))
        .saying("renew server nopass"),
    absent(CertificateExpired, "the server's, from this second", |site| date_server(site, 0, 1)),
    stops(CertificateExpired, "the server's, from tomorrow", |site| date_server(site, 1, 99))
        .saying("check the clock"),
    warning(CertificateExpires, "the server's, in 30 days", |site| date_server(site, -9, 30)),
    absent(CertificateExpires, "the server's, in 31 days", |site| date_server(site, -9, 31)),
    stops(CertificateExpired, "alice's", |site| expire_client(site, 0)).saying("for alice: "),
    warning(CertificateExpires, "alice's", |site| expire_client(site, 1)).saying("within 30 days"),
    warning(CertificateExpires, "jeton's CA", |site| {
        site.issue_with(&site.ca.sign(ca_params("jeton CA", day(-9)..day(9))));
    })
    .saying("jeton ca renew"),
    warning(CertificateExpires, "jeton's CA, in 180 days", |site| {
        site.issue_with(&site.ca.sign(ca_params("jeton CA", day(-9)..day(180))));
    }),
    absent(CertificateExpires, "jeton's CA, in 181 days", |site| {
        site.issue_with(&site.ca.sign(ca_params("jeton CA", day(-9)..day(181))));
    }),
    stops(CertificateExpired, "the profile's copy of the root", expire_root_in_profile),
    warning(CertificateExpired, "that copy, and no server is known", |site| {
        expire_root_in_profile(site);
        site.servers.clear();
    }),
];

fn fingerprint(pem: &str) -> String {
    Certificate::parse_pem(pem.as_bytes()).next().unwrap().unwrap().fingerprint()
}

fn server_without_key_usage(site: &mut Site) {
    let mut params = server_params("server", VALID);
    params.key_usages.clear();
    site.server_certificate(&site.ca.sign(params));
}

fn pin_root(site: &mut Site) {
    site.server(&format!("verify-hash {} SHA256", fingerprint(&site.ca.pem)));
}

fn forbid_cas_below_root(site: &mut Site) {
    let mut params = site.ca.params.clone();
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    site.write("ca.crt", &TestCert::new(params, site.ca.key.clone(), None).pem);
}

fn date_server(site: &Site, from: i64, until: i64) {
    site.server_certificate(&site.ca.sign(server_params("server", day(from)..day(until))));
}

fn expire_client(site: &mut Site, days: i64) {
    site.client_certificate(&site.ca.sign(client_params("alice", day(-9)..day(days))));
}

fn expire_root_in_profile(site: &mut Site) {
    let old = TestCert::new(ca_params("Test CA", day(-9)..day(-1)), site.ca.key.clone(), None);
    site.profile_block("ca", &old.pem);
}

fn reinstall(site: &mut Site) {
    site.issue();
    let root = TestCert::root("New");
    site.write("ca.crt", &root.pem);
    site.server_certificate(&root.server("server"));
}
