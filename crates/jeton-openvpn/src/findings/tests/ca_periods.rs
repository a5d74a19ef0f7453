//! Which devices date from a CA that every server refuses.

use std::fs;

use jeton_core::x509::PkiSerial;

use super::Site;
use super::pki::{TestCert, ca_params, day};

/// Gives the site a former CA that was valid from day -100, and signed its last CRL on day -50. The
/// present CA begins on that day. Returns the former CA.
fn replace_ca(site: &mut Site) -> TestCert {
    let former = site.ca.sub_ca("jeton CA old");
    site.issue_with(&site.ca.sign(ca_params("jeton CA", day(-50)..day(800))));
    site.write("former/ca.crt", &former.pem);
    site.append("crl.pem", &former.crl_during(day(-50)..day(800), &[]));
    former
}

fn revoke(site: &Site, ca: &TestCert) {
    site.append("crl.pem", &site.ca.crl_during(day(-1)..day(800), &[ca]));
}

#[test]
fn a_device_counts_only_if_every_server_refuses_each_ca_of_its_time() {
    type Change = fn(&mut Site, &TestCert);
    let cases: [(&str, Change, [bool; 3]); 7] = [
        ("nothing is revoked", |_, _| (), [false; 3]),
        ("the former CA is", |site, former| revoke(site, former), [false, true, false]),
        (
            "the present CA is",
            |site, _| revoke(site, site.own_ca.as_ref().unwrap()),
            [false, false, true],
        ),
        (
            "a certificate from before its renewal is not",
            |site, former| {
                revoke(site, former);
                let old = TestCert::new(former.params.clone(), former.key.clone(), Some(&site.ca));
                site.write("former/ca-01.crt", &old.pem);
            },
            [false; 3],
        ),
        (
            "a second server has an older CRL",
            |site, former| {
                fs::copy(site.path("crl.pem"), site.path("old.pem")).unwrap();
                site.write("tcp.conf", &site.read("server.conf").replace("crl.pem", "old.pem"));
                site.servers.push(site.path("tcp.conf"));
                revoke(site, former);
            },
            [false; 3],
        ),
        (
            "a second server cannot be read",
            |site, former| {
                site.servers.push(site.path("missing.conf"));
                revoke(site, former);
            },
            [false; 3],
        ),
        (
            "the server needs no certificate",
            |site, former| {
                site.server("verify-client-cert none");
                revoke(site, former);
            },
            [false; 3],
        ),
    ];
    for (case, change, expected) in cases {
        let mut site = Site::new();
        let former = replace_ca(&mut site);
        change(&mut site, &former);
        let refused = site.examine().refused_cas;
        assert_eq!([-101, -60, -40].map(|at| refused.include(day(at))), expected, "{case}");
    }
}

#[test]
fn a_revocation_is_known_to_be_ignored_only_for_a_device_from_before_the_present_ca() {
    let mut site = Site::new();
    let former = replace_ca(&mut site);
    let ignored = |site: &Site| {
        let (acceptance, serial) =
            (site.examine().acceptance, PkiSerial::from_bytes(&[1]).unwrap());
        [day(-60), day(-50).plus(61)].map(|at| acceptance.ignores_revocation_of(serial, at))
    };
    assert_eq!(ignored(&site), [true, false]);

    let row = format!(
        "R\t20991231000000Z\t260101000000Z\t{:X}\tunknown\t/CN=jeton CA old\n",
        former.serial
    );
    site.write("pki/index.txt", &row);
    revoke(&site, &former);
    assert_eq!(ignored(&site), [false; 2]);
}
