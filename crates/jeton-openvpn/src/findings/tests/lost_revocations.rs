//! Revocations in the PKI that do not reach the server, or jeton's devices.

use std::fs;

use super::pki::{TestCert, day};
use super::{Case, Site, absent, fault, warning};
use crate::findings::FindingName::{CrlVerifyOverridden, PkiRevocationsMissing};

pub(super) const CASES: &[Case] = &[
    fault(PkiRevocationsMissing, "the CRL lacks one of two", |site| {
        site.write("crl.pem", &site.ca.crl(&[&revoke(site, "bob")]));
        revoke(site, "carol");
    })
    .saying("1 certificate (\"carol\")"),
    fault(PkiRevocationsMissing, "the file is empty", |site| {
        revoke(site, "bob");
        site.write("crl.pem", "");
    })
    .saying("gen-crl"),
    fault(PkiRevocationsMissing, "the file is missing", |site| {
        revoke(site, "bob");
        fs::remove_file(site.path("crl.pem")).unwrap();
    }),
    fault(PkiRevocationsMissing, "only another CA lists the serial number", |site| {
        site.write("crl.pem", &site.ca.sub_ca("jeton CA").crl(&[&revoke(site, "bob")]));
    }),
    fault(PkiRevocationsMissing, "only an older CRL in the file has it", |site| {
        site.append("crl.pem", &site.ca.crl_during(day(-200)..day(99), &[&revoke(site, "bob")]));
    }),
    fault(PkiRevocationsMissing, "only the last CRL of one date has it", |site| {
        site.append("crl.pem", &site.ca.crl(&[&revoke(site, "bob")]));
    }),
    fault(PkiRevocationsMissing, "only the first CRL of one date has it", |site| {
        site.write("crl.pem", &(site.ca.crl(&[&revoke(site, "bob")]) + &site.read("crl.pem")));
    }),
    absent(PkiRevocationsMissing, "both CRLs of one date have it", |site| {
        let (bob, eve) = (revoke(site, "bob"), site.ca.client("eve"));
        site.write("crl.pem", &(site.ca.crl(&[&bob]) + &site.ca.crl(&[&bob, &eve])));
    }),
    absent(PkiRevocationsMissing, "only earlier and future CRLs lack it", |site| {
        site.write("crl.pem", &site.ca.crl_during(day(-3)..day(99), &[]));
        site.append("crl.pem", &site.ca.crl_during(day(-2)..day(99), &[&revoke(site, "bob")]));
        site.append("crl.pem", &site.ca.crl_during(day(1)..day(99), &[]));
    }),
    fault(PkiRevocationsMissing, "a replaced CRL of the same date lacks it", |site| {
        site.append("crl.pem", &site.ca.crl(&[&revoke(site, "bob")]));
        site.observe(|it| it.replaced_crls = vec![it.crls.as_mut().unwrap().remove(0)]);
    }),
    fault(PkiRevocationsMissing, "there is no crl-verify", |site| {
        revoke(site, "bob");
        site.server_without("crl-verify");
    })
    .saying("write `crl-verify crl.pem`"),
    fault(PkiRevocationsMissing, "the inline CRL lacks it", |site| {
        revoke(site, "bob");
        site.server(&format!("<crl-verify>\n{}</crl-verify>", site.ca.crl(&[])));
    }),
    fault(PkiRevocationsMissing, "the directory lacks it", |site| {
        revoke(site, "bob");
        site.write("revoked/1", "");
        site.server("crl-verify revoked dir");
    }),
    absent(PkiRevocationsMissing, "the directory has it", |site| {
        site.write(&format!("revoked/{}", revoke(site, "bob").serial), "");
        site.server("crl-verify revoked dir");
    }),
    absent(PkiRevocationsMissing, "the CRL has it", |site| {
        site.write("crl.pem", &site.ca.crl(&[&revoke(site, "bob")]));
    }),
    absent(PkiRevocationsMissing, "the certificate has expired", |site| {
        site.append("pki/index.txt", "R\t300101000000Z\t290101000000Z\t0A\tunknown\t/CN=bob");
    }),
    absent(PkiRevocationsMissing, "the server does not trust that PKI", |site| {
        revoke(site, "bob");
        site.write("pki/ca.crt", &TestCert::root("Other").pem);
    }),
    fault(PkiRevocationsMissing, "the PKI is elsewhere, and a setting names it", |site| {
        revoke(site, "bob");
        site.move_pki_away();
    })
    .saying("home/admin/pki/crl.pem"),
    absent(PkiRevocationsMissing, "the PKI is elsewhere, and no setting names it", |site| {
        revoke(site, "bob");
        site.move_pki_away();
        site.named_pkis.clear();
    }),
    absent(PkiRevocationsMissing, "the server does not trust the named PKI", |site| {
        revoke(site, "bob");
        site.write("pki/ca.crt", &TestCert::root("Other").pem);
        site.move_pki_away();
    }),
    absent(PkiRevocationsMissing, "a PKI near the server comes before the named one", |site| {
        revoke(site, "bob");
        site.move_pki_away();
        site.write("pki/ca.crt", &site.ca.pem);
        site.write("pki/index.txt", "");
    }),
    absent(PkiRevocationsMissing, "this user cannot read the CRL", |site| {
        revoke(site, "bob");
        site.observe(|inspection| inspection.crls = None);
    }),
    fault(CrlVerifyOverridden, "the first file has a revocation", |site| {
        override_with(site, &site.ca.sub_ca("jeton CA").crl(&[]));
    })
    .saying("server.conf:8"),
    warning(CrlVerifyOverridden, "the last file has a newer CRL", |site| {
        override_with(site, &site.ca.crl_during(day(-1)..day(99), &[]));
    }),
    warning(CrlVerifyOverridden, "the last file is a copy", |site| {
        override_with(site, "");
        site.write("last.pem", &site.read("crl.pem"));
    }),
    absent(CrlVerifyOverridden, "both lines name one file", |site| {
        site.server("crl-verify pki/../crl.pem");
    }),
    absent(CrlVerifyOverridden, "a comment", |site| site.server(";crl-verify last.pem")),
];

/// Issues a certificate, and marks it as revoked in the index only.
pub(super) fn revoke(site: &Site, name: &str) -> TestCert {
    let certificate = site.ca.client(name);
    let serial = certificate.serial;
    let line = format!("R\t20990101000000Z\t20960101000000Z\t{serial:X}\tunknown\t/CN={name}");
    site.append("pki/index.txt", &line);
    certificate
}

/// Revokes a certificate in the server's file, and adds a second `crl-verify` with `crl`.
fn override_with(site: &Site, crl: &str) {
    site.write("crl.pem", &site.ca.crl(&[&site.ca.client("bob")]));
    site.write("last.pem", crl);
    site.server("crl-verify last.pem");
}
