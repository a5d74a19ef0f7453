//! jeton's present CA, and its former CAs.

use rcgen::KeyIdMethod;

use super::pki::{TestCert, VALID, ca_params, day};
use super::{Case, Site, absent, fault, warning};
use crate::findings::FindingName::{AuthorityCopyOutdated, AuthoritySignsServers, OtherAuthority};

pub(super) const CASES: &[Case] = &[
    warning(AuthoritySignsServers, "no extended key usage", |site| {
        site.issue_with(&site.ca.sign(ca_params("jeton CA", VALID)));
    }),
    absent(AuthoritySignsServers, "limited to clients", Site::issue),
    warning(AuthoritySignsServers, "the certificate before a renewal", |site| renewed(site, 1)),
    absent(AuthoritySignsServers, "that certificate has expired", |site| renewed(site, 0)),
    absent(AuthoritySignsServers, "an old certificate of another key", |site| {
        site.issue();
        site.write("jeton/ca-01.crt", &site.ca.sign(ca_params("jeton CA", VALID)).pem);
    }),
    warning(AuthorityCopyOutdated, "the certificate before a renewal", |site| {
        renewed(site, 1);
        site.append("ca.crt", &site.read("jeton/ca-01.crt"));
    }),
    absent(AuthorityCopyOutdated, "the present certificate", |site| {
        site.issue();
        site.append("ca.crt", &site.own_ca.as_ref().unwrap().pem);
    }),
    warning(AuthorityCopyOutdated, "jeton's `capath` has only its former CA", |site| {
        add_capath(site, "jeton-cas");
    })
    .saying("send no chain"),
    absent(AuthorityCopyOutdated, "jeton's `capath` has the present CA, too", |site| {
        add_capath(site, "jeton-cas");
        site.write("jeton-cas/00000002.0", &site.own_ca.as_ref().unwrap().pem);
    }),
    absent(AuthorityCopyOutdated, "the present CA is in `ca`", |site| {
        add_capath(site, "jeton-cas");
        site.append("ca.crt", &site.own_ca.as_ref().unwrap().pem);
    }),
    absent(AuthorityCopyOutdated, "the administrator's `capath`", |site| add_capath(site, "cas")),
    fault(OtherAuthority, "a renewal has changed the key identifier", |site| {
        renewed_from(site, KeyIdMethod::Sha512);
    })
    .saying("key identifier"),
    absent(OtherAuthority, "a renewal has kept it", |site| renewed_from(site, KeyIdMethod::Sha256)),
    warning(OtherAuthority, "a former CA", |site| add_crl(site, "jeton CA old")).saying("CA old"),
    warning(OtherAuthority, "the same chosen name, another key", |site| {
        add_crl(site, "Devices");
        site.issue_with(&site.ca.sub_ca("Devices"));
    }),
    absent(OtherAuthority, "the CA of another program", |site| add_crl(site, "Routers")),
    absent(OtherAuthority, "its root is gone", |site| {
        replace(site, &TestCert::root("Old").sub_ca("jeton CA old"));
    }),
    warning(OtherAuthority, "its root is still trusted", |site| {
        replace(site, &site.ca.sub_ca("jeton CA old"));
    }),
    warning(OtherAuthority, "a CA that only clients send leads to the root", |site| {
        let parent = site.ca.sign(ca_params("Staff", VALID));
        replace(site, &parent.sub_ca("jeton CA old"));
        site.append("former/ca.crt", &parent.pem);
    }),
    absent(OtherAuthority, "the present CA", |site| {
        site.issue();
        site.append("crl.pem", &site.own_ca.as_ref().unwrap().crl(&[]));
    }),
    absent(OtherAuthority, "the PKI has revoked the former CA", |site| {
        add_crl(site, "jeton CA old");
        let row = "R\t20991231000000Z\t260101000000Z\t0A\tunknown\t/CN=jeton CA old\n";
        site.write("pki/index.txt", row);
    }),
];

/// Gives jeton's CA an earlier certificate that has no limit, and expires in `days`.
fn renewed(site: &mut Site, days: i64) {
    site.issue();
    let key = site.own_ca.as_ref().unwrap().key.clone();
    let old = TestCert::new(ca_params("jeton CA", day(-9)..day(days)), key, Some(&site.ca));
    site.write("jeton/ca-01.crt", &old.pem);
}

/// Gives jeton's CA a CRL, and an earlier certificate with this kind of key identifier.
fn renewed_from(site: &mut Site, identifier: KeyIdMethod) {
    site.issue();
    let own = site.own_ca.as_ref().unwrap();
    let mut params = own.params.clone();
    params.key_identifier_method = identifier;
    site.write("jeton/ca-01.crt", &TestCert::new(params, own.key.clone(), Some(&site.ca)).pem);
    site.append("crl.pem", &own.crl(&[]));
}

/// Gives the server a `capath` with a former CA of jeton.
fn add_capath(site: &mut Site, dir: &str) {
    site.issue();
    site.write(&format!("{dir}/00000001.0"), &site.ca.sub_ca("jeton CA old").pem);
    site.server(&format!("capath {dir}"));
}

fn add_crl(site: &mut Site, issuer: &str) {
    site.issue();
    site.append("crl.pem", &site.ca.sub_ca(issuer).crl(&[]));
}

/// Leaves the certificate and the CRL of a `former` CA behind.
fn replace(site: &mut Site, former: &TestCert) {
    site.issue();
    site.write("former/ca.crt", &former.pem);
    site.append("crl.pem", &former.crl(&[]));
}
