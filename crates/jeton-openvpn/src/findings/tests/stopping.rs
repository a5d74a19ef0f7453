//! Which findings stop downloads, and for which users.

use jeton_core::token::ProfileKind::UserLocked;

use super::pki::{TestCert, client_params, day, server_params};
use super::site::user;
use super::{Site, check, fault, stops, warning};
use crate::findings::FindingName::{
    CertificateExpires, CipherDiffers, ClientNotTrusted, CrlInvalid, RemoteNoHost,
};
use crate::findings::Stops;

const OTHER_CIPHER: &str = "data-ciphers AES-256-CBC";

fn add_second_server(site: &mut Site, lines: &str) {
    site.write("second.conf", &site.read("server.conf"));
    site.append("second.conf", lines);
    site.servers.push(site.path("second.conf"));
}

#[test]
fn downloads_stop_only_if_every_running_server_certainly_refuses() {
    check(&[
        stops(CipherDiffers, "both servers refuse", |site| {
            site.server(OTHER_CIPHER);
            add_second_server(site, "");
        }),
        warning(CipherDiffers, "one server accepts", |site| add_second_server(site, OTHER_CIPHER)),
        fault(CipherDiffers, "a router may lead to a server on another port", |site| {
            add_second_server(site, "port 1195");
            site.server(OTHER_CIPHER);
        }),
        fault(CipherDiffers, "another server is unreadable", |site| {
            site.server(OTHER_CIPHER);
            site.servers.push(site.path("gone.conf"));
        }),
        fault(CipherDiffers, "the server was not restarted", |site| {
            site.server(OTHER_CIPHER);
            site.observe(|inspection| inspection.is_older = true);
        }),
        stops(CrlInvalid, "the CRL needs no restart", |site| {
            site.write("crl.pem", "");
            site.observe(|inspection| inspection.is_older = true);
        }),
        warning(CipherDiffers, "the command line has more options", |site| {
            site.server(OTHER_CIPHER);
            site.observe(|inspection| inspection.has_other_options = true);
        }),
        stops(RemoteNoHost, "no server is named", |site| {
            site.servers.clear();
            site.profile_without("remote");
            site.profile("remote YOUR_SERVER_IP 1194");
        }),
    ]);
}

#[test]
fn a_finding_names_the_users_whose_files_have_to_change() {
    check(&[
        warning(ClientNotTrusted, "one of two users", |site| {
            site.users.insert("bob", TestCert::root("Other").client("bob"));
        })
        .saying("for bob: "),
        warning(CertificateExpires, "the only user's certificate", |site| {
            site.client_certificate(&site.ca.sign(client_params("alice", day(-9)..day(9))));
        })
        .saying("for alice: "),
        stops(CipherDiffers, "each profile is a file", |site| {
            site.server(OTHER_CIPHER);
            site.has_template = false;
        })
        .saying("for alice: "),
    ]);
}

#[test]
fn an_ignored_finding_stops_nothing() {
    let mut site = Site::new();
    site.server(OTHER_CIPHER);
    let stops = site.examine().stops;
    assert_eq!(stops.cause_for_all(UserLocked).unwrap().name, Some(CipherDiffers.into()));

    site.ignore.push("cipher-differs".to_owned());
    let result = site.examine();
    assert_eq!(result.findings, []);
    assert_eq!(result.stops, Stops::default());
}

#[test]
fn revoking_the_only_user_stops_no_other_user() {
    let site = Site::new();
    site.write("crl.pem", &site.ca.crl(&[&site.users["alice"]]));

    let result = site.examine();
    assert!(result.findings.iter().all(|finding| !finding.is_fault()));
    assert_eq!(result.stops.cause_for_all(UserLocked), None);
    assert_eq!(result.stops.cause_for(&user("bob"), UserLocked), None);
    assert!(result.stops.cause_for(&user("alice"), UserLocked).is_some());
}

#[test]
fn no_certificate_is_issued_for_a_name_that_the_running_server_refuses() {
    let mut site = Site::new();
    site.issue();
    site.has_plain_names = true;
    site.write("ccd/alice", "");
    site.server("client-config-dir ccd\nccd-exclusive");
    let is_stopped =
        |site: &Site, name| site.examine().stops.cause_for(&user(name), UserLocked).is_some();
    assert!(!is_stopped(&site, "alice"));
    assert!(is_stopped(&site, "bob"));

    site.observe(|inspection| inspection.is_older = true);
    assert!(!is_stopped(&site, "bob"));
}

#[test]
fn an_examination_is_due_again_when_a_warning_begins() {
    let site = Site::new();
    site.write("crl.pem", &site.ca.crl_during(day(-1)..day(40), &[]));
    assert_eq!(site.examine().due, Some(day(10)));
}

#[test]
fn an_expiry_that_locks_everyone_out_becomes_an_error_and_stops_nothing() {
    for (first_day, error_day) in [(-791, 2), (-21, 6)] {
        let life = day(first_day)..day(9);
        let [server, crl] = [Site::new(), Site::new()];
        server.server_certificate(&server.ca.sign(server_params("server", life.clone())));
        crl.write("crl.pem", &crl.ca.crl_during(life, &[]));
        for site in [server, crl] {
            let result = site.examine();
            let [finding] = result.findings.as_slice() else { panic!("{:?}", result.findings) };
            let times = [day(error_day).minus(1), day(error_day)];
            assert_eq!(
                times.map(|at| finding.to_problem().raised_at(at).is_fault()),
                [false, true]
            );
            assert_eq!(result.stops, Stops::default());
        }
    }

    let mut site = Site::new();
    site.client_certificate(&site.ca.sign(client_params("alice", day(-99)..day(9))));
    assert!(!site.examine().findings[0].to_problem().raised_at(day(8)).is_fault());
}
