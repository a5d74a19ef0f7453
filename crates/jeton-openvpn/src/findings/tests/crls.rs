//! The server's CRLs, and whether jeton's CRL reaches the server.

use std::fs;

use super::pki::{TestCert, day};
use super::{Case, Site, absent, fault, stops, warning};
use crate::findings::FindingName::{
    AuthorityRevoked, ClientRevoked, CrlExpired, CrlExpires, CrlFileDiffers, CrlInvalid,
    CrlUnreadable, CrlVerifyMissing,
};

pub(super) const CASES: &[Case] = &[
    stops(ClientRevoked, "in the CRL", |site| {
        site.write("crl.pem", &site.ca.crl(&[&site.users["alice"]]));
    })
    .saying("for alice: "),
    stops(ClientRevoked, "in a directory of serial numbers", |site| {
        site.write(&format!("revoked/{}", site.users["alice"].serial), "");
        site.server("crl-verify revoked dir");
    }),
    absent(ClientRevoked, "the user has a new certificate", |site| {
        site.write("crl.pem", &site.ca.crl(&[&site.users["alice"]]));
        site.client_certificate(&site.ca.client("alice"));
    }),
    absent(ClientRevoked, "another CA revokes the same serial number", |site| {
        site.append("crl.pem", &TestCert::root("Other").crl(&[&site.users["alice"]]));
    }),
    stops(AuthorityRevoked, "jeton's CA", |site| {
        site.issue();
        site.write("crl.pem", &site.ca.crl(&[site.own_ca.as_ref().unwrap()]));
    }),
    absent(AuthorityRevoked, "a former CA of jeton", |site| {
        site.issue();
        site.write("crl.pem", &site.ca.crl(&[&site.ca.sub_ca("jeton CA")]));
    }),
    stops(CrlExpired, "this second", |site| date_crl(site, -180, 0)).saying("gen-crl"),
    stops(CrlExpired, "jeton's CRL", |site| {
        site.issue();
        site.append("crl.pem", &site.own_ca.as_ref().unwrap().crl_during(day(-9)..day(-1), &[]));
    })
    .saying("jeton enforce"),
    absent(CrlExpired, "tomorrow", |site| date_crl(site, -180, 1)),
    absent(CrlExpired, "beside a valid CRL", |site| {
        site.append("crl.pem", &site.ca.crl_during(day(-9)..day(-1), &[]));
    }),
    warning(CrlExpires, "in 30 days", |site| date_crl(site, -1, 30)),
    absent(CrlExpires, "in 31 days", |site| date_crl(site, -1, 31)),
    stops(CrlInvalid, "no PEM", |site| site.write("crl.pem", "text\n")),
    stops(CrlInvalid, "from tomorrow", |site| date_crl(site, 1, 180)),
    absent(CrlInvalid, "from this second", |site| date_crl(site, 0, 180)),
    fault(CrlVerifyMissing, "no line", |site| {
        site.issue();
        site.server_without("crl-verify");
    })
    .saying("add `crl-verify crl.pem`"),
    fault(CrlVerifyMissing, "CRLs in capath", |site| {
        site.issue();
        site.server_without("crl-verify");
        site.write("cas/0123abcd.r0", &site.ca.crl(&[]));
        site.server("capath cas");
    })
    .saying("first move all CRLs"),
    fault(CrlVerifyMissing, "an inline block", |site| {
        site.issue();
        site.server(&format!("<crl-verify>\n{}</crl-verify>", site.ca.crl(&[])));
    }),
    fault(CrlVerifyMissing, "only a directory has a revocation", |site| {
        site.issue();
        site.write("revoked/4660", "");
        site.server("crl-verify revoked dir");
    })
    .saying("1 revoked certificate of this server back in: 1234"),
    fault(CrlVerifyMissing, "only an inline block has a revocation", |site| {
        site.issue();
        let crl = site.ca.crl(&[&site.ca.client("bob")]);
        site.server(&format!("<crl-verify>\n{crl}</crl-verify>"));
    })
    .saying("would let 1 revoked certificate of this server back in"),
    fault(CrlVerifyMissing, "the server asks for no certificate", |site| {
        site.issue();
        site.server("verify-client-cert none");
    }),
    absent(CrlVerifyMissing, "jeton issues nothing", |site| site.server_without("crl-verify")),
    fault(CrlUnreadable, "missing", |site| {
        site.issue();
        fs::remove_file(site.path("crl.pem")).unwrap();
    }),
    warning(CrlUnreadable, "closed to the server's user", close_crl).saying("jeton-enforce"),
    stops(CrlUnreadable, "closed, and changed since the start", |site| {
        close_crl(site);
        site.observe(|inspection| inspection.is_crl_newer = true);
    })
    .saying("now refuses every client"),
    absent(CrlUnreadable, "open to the server's user", |site| site.server("user daemon")),
    absent(CrlUnreadable, "the server stays root", |site| site.chmod("crl.pem", 0o600)),
    fault(CrlFileDiffers, "jeton's CRL was never copied", write_own_crl),
    fault(CrlFileDiffers, "the copy lacks a device", |site| {
        write_own_crl(site);
        site.append("crl.pem", &site.own_ca.as_ref().unwrap().crl(&[]));
    }),
    absent(CrlFileDiffers, "the copy is complete", |site| {
        write_own_crl(site);
        site.append("crl.pem", &site.read("jeton/crl.pem"));
    }),
];

fn date_crl(site: &Site, first_day: i64, last_day: i64) {
    site.write("crl.pem", &site.ca.crl_during(day(first_day)..day(last_day), &[]));
}

fn close_crl(site: &mut Site) {
    site.server("user daemon");
    site.chmod("crl.pem", 0o600);
}

fn write_own_crl(site: &mut Site) {
    site.issue();
    let ca = site.own_ca.as_ref().unwrap();
    site.write("jeton/crl.pem", &ca.crl(&[&ca.client("bob")]));
    site.written_crl = Some(site.path("jeton/crl.pem"));
}
