//! What the dates of files show about a process of which there is no record.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use super::Site;
use crate::findings::ServerInspection;
use crate::server::process::ServerProcess;
use crate::server::{Restart, VpnServer};

/// Longer than the precision with which the start of a process is known.
const MOMENT: Duration = Duration::from_millis(50);

/// Inspects a server that has started after the `site` was made, and before a `change`.
fn inspect_after(site: &Site, change: impl FnOnce()) -> ServerInspection {
    site.write("clock", "");
    let clock = site.path("clock").metadata().unwrap();
    let process =
        ServerProcess::own_as_started_at(clock.ctime() * 1_000 + clock.ctime_nsec() / 1_000_000);
    thread::sleep(MOMENT);
    change();

    let server = VpnServer::read(&site.path("server.conf")).unwrap();
    let mut inspection = ServerInspection::read(server.clone());
    inspection.stamps.retain(|stamp| server.files.contains(&stamp.path));
    inspection.compare_with(&server, &process);
    inspection
}

fn give_old_date(site: &Site, file: &str) {
    File::open(site.path(file)).unwrap().set_modified(UNIX_EPOCH).unwrap();
}

#[test]
fn an_old_date_does_not_hide_a_new_configuration_or_ca() {
    for (lines, file, expected) in [
        ("", "server.conf", Restart::Unknown),
        ("config more.conf", "more.conf", Restart::Unknown),
        ("", "ca.crt", Restart::KeysUnknown),
        ("", "server.crt", Restart::NotNeeded),
        ("", "crl.pem", Restart::NotNeeded),
        ("crl-verify ca.crt", "ca.crt", Restart::NotNeeded),
    ] {
        let site = Site::new();
        site.write("more.conf", "verb 3\n");
        site.server(lines);
        let inspection = inspect_after(&site, || give_old_date(&site, file));
        assert_eq!(inspection.restart(), expected, "{file} with {lines:?}");
        // That would make the verdict `open`.
        assert!(!inspection.is_config_newer);
    }
}

#[test]
fn notices_a_new_link_to_an_old_file() {
    let site = Site::new();
    site.write("prepared.conf", &site.read("server.conf"));
    let inspection = inspect_after(&site, || {
        fs::remove_file(site.path("server.conf")).unwrap();
        symlink("prepared.conf", site.path("server.conf")).unwrap();
    });
    assert_eq!(inspection.restart(), Restart::Unknown);
}

#[test]
fn the_service_believes_roots_record_until_the_file_changes_again() {
    for (changes_again, expected) in [(false, Restart::NotNeeded), (true, Restart::Unknown)] {
        let site = Site::new();
        let mut own = inspect_after(&site, || site.chmod("server.conf", 0o640));
        let of_root = ServerInspection::read(own.server.clone());
        if changes_again {
            fs::copy(site.path("server.conf"), site.path("new.conf")).unwrap();
            fs::rename(site.path("new.conf"), site.path("server.conf")).unwrap();
        }
        own.keep_process_of(&of_root);
        assert_eq!(own.restart(), expected);
    }
}
