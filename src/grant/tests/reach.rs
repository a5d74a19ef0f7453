//! Which paths root follows before it changes a permission.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::Path;

use super::SERVICE;
use crate::grant::reach::{Unreachable, directories_to, reach, reach_as};
use crate::test_machine::Machine;

#[test]
fn passes_no_directory_in_which_others_can_replace_an_entry() {
    let machine = Machine::new();
    let file = machine.write("dir/file", "");
    machine.link("link", "dir/file");
    for (mode, is_reached) in [(0o755, true), (0o757, false), (0o1777, true)] {
        machine.chmod("dir", mode);
        for name in ["dir/file", "link"] {
            match reach(&machine.path(name), SERVICE) {
                Ok((_, end)) => assert!(is_reached && end.real_path().unwrap() == file),
                Err(Unreachable::Writable(dir)) => {
                    assert!(!is_reached && dir == machine.path("dir"));
                }
                Err(error) => panic!("{error}"),
            }
        }
    }
    machine.link("loop", "loop");
    assert!(matches!(reach(&machine.path("loop"), SERVICE), Err(Unreachable::Io(_))));
}

/// The roles are swapped, so that any user can run this: root is the other user, who owns `/` and
/// `/tmp`, and the owner of the machine's files is the administrator.
#[test]
fn reaches_a_file_of_the_administrator_below_another_user_only_by_its_one_name() {
    let machine = Machine::new();
    machine.write("dir/file", "");
    fs::hard_link(machine.write("shared", ""), machine.path("twin")).unwrap();
    machine.link("link", "dir/file");
    machine.link("outside", "/etc/passwd");
    if rustix::process::geteuid().is_root() {
        for name in ["", "dir", "dir/file", "shared"] {
            lchown(machine.path(name), Some(4711), None).unwrap();
        }
    }
    let admin = machine.path("").metadata().unwrap().uid();

    for (name, service, is_reached) in [
        ("dir/file", SERVICE, true),
        ("dir", SERVICE, true),
        ("dir/file", 0, false),
        ("shared", SERVICE, false),
        ("link", SERVICE, false),
        ("dir/../dir/file", SERVICE, false),
        // The other user could give access to that file anyway.
        ("outside", 0, true),
    ] {
        let reached = reach_as(|user| user == admin, &machine.path(name), service);
        assert_eq!(reached.is_ok(), is_reached, "{name} {service}");
    }

    // With two other users on the way, not even a file of theirs is reached.
    for name in ["", "dir/file", "outside"] {
        let reached = reach_as(|_| false, &machine.path(name), SERVICE);
        assert!(matches!(reached, Err(Unreachable::Diverted(owner)) if owner == admin), "{name}");
    }
}

#[test]
fn keeps_the_way_to_a_missing_file_unless_the_service_controls_it() {
    let machine = Machine::new();
    machine.write("open/dir/file", "");
    let way = directories_to(&machine.path("open/dir/missing/file"), SERVICE).unwrap();
    assert!(way.end.is_none() && way.dirs.last() == Some(&machine.path("open/dir")));

    machine.chmod("open", 0o757);
    let file = machine.path("open/dir/file");
    let way = directories_to(&file, SERVICE).unwrap();
    assert!(way.end.is_some() && way.dirs.contains(&machine.path("open/dir")));
    let way = directories_to(&file, file.metadata().unwrap().uid()).unwrap();
    assert!(way.end.is_none() && !way.dirs.iter().any(|dir| dir.ends_with(Path::new("open/dir"))));
}
