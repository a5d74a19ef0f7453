//! The choice between the service's own reading of a server, and root's.

use super::Site;
use super::pki::{NOW, TestCert};
use crate::findings::ServerInspection;
use crate::findings::loading::LoadedServers;
use crate::findings::pair::Calendar;
use crate::findings::published::PublishedInspection;

#[test]
fn a_newer_reading_of_the_service_keeps_the_pki_that_only_root_sees() {
    for has_new_ca in [false, true] {
        let mut site = Site::new();
        site.move_pki_away();
        let file = site.path("server.conf");
        let of_root = ServerInspection::read_and_watch(&file, &site.named_pkis, &mut vec![]);
        let inspection = Ok(of_root.unwrap());
        let published = PublishedInspection { inspection, is_current: true, due: Some(NOW) };
        site.write("crl.pem", "");
        if has_new_ca {
            site.write("ca.crt", &TestCert::root("New").pem);
        }

        let mut servers = LoadedServers::default();
        let reading = servers.choose_reading(&file, &[], Some(published), &Calendar::at(NOW));
        let own = reading.inspection.unwrap();
        assert_eq!(own.crls, Some(Vec::new()));
        assert_eq!([own.pki.is_none(), own.pki_ca.is_none()], [has_new_ca; 2]);
    }
}
