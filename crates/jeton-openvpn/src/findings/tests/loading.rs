//! The choice between the service's own reading of a server, and root's.

use std::fs;

use super::Site;
use super::lost_revocations::revoke;
use super::pki::{NOW, TestCert};
use crate::findings::ServerInspection;
use crate::findings::pair::Calendar;
use crate::findings::reading::loading::LoadedServers;
use crate::findings::reading::published::PublishedInspection;

/// Returns what the service knows if root has published the `site` just before a `change`. The
/// service does not see the named PKIs.
fn read_after(site: &Site, change: impl FnOnce()) -> ServerInspection {
    let file = site.path("server.conf");
    let of_root = ServerInspection::read_and_watch(&file, &site.named_pkis, &mut vec![]).unwrap();
    let inspection = Ok(serde_json::from_value(serde_json::to_value(of_root).unwrap()).unwrap());
    let published = PublishedInspection { inspection, is_current: true, due: Some(NOW) };
    change();

    let mut servers = LoadedServers::default();
    servers.choose_reading(&file, &[], Some(published), &Calendar::at(NOW)).inspection.unwrap()
}

#[test]
fn a_newer_reading_of_the_service_keeps_the_pki_that_only_root_sees() {
    for has_new_ca in [false, true] {
        let mut site = Site::new();
        site.write("crl.pem", &site.ca.crl(&[&site.ca.client("bob")]));
        fs::remove_dir(site.path("pki/issued")).unwrap();
        site.move_pki_away();
        let own = read_after(&site, || {
            site.write("crl.pem", "");
            if has_new_ca {
                site.write("ca.crt", &TestCert::root("New").pem);
            }
        });
        assert_eq!(own.crls, Some(Vec::new()));
        let kept = own
            .main_pki
            .map(|pki| [pki.ca.is_some(), pki.missing_rows.is_some(), pki.has_other_layout]);
        assert_eq!(kept, (!has_new_ca).then_some([true; 3]));
    }
}

#[test]
fn a_revocation_that_root_has_not_published_yet_is_no_missing_row() {
    let mut site = Site::new();
    revoke(&site, "bob");
    site.move_pki_away();
    let own = read_after(&site, || site.write("crl.pem", &site.ca.crl(&[&site.ca.client("eve")])));
    assert!(own.main_pki.unwrap().missing_rows.is_none());
}

#[test]
fn the_service_counts_the_missing_rows_itself_only_if_it_can_read_the_index() {
    for is_readable in [true, false] {
        let site = Site::new();
        site.write("crl.pem", &site.ca.crl(&[&site.ca.client("bob")]));
        let own = read_after(&site, || {
            site.write("crl.pem", &site.ca.crl(&[]));
            if !is_readable {
                site.spoil_index();
            }
        });
        assert_eq!(own.main_pki.unwrap().missing_rows.is_none(), is_readable);
    }
}
