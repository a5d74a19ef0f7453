//! Files that root shares with other users and programs.

use std::assert_matches;
use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use jeton_openvpn::server::VpnServer;

use super::site::{Site, chmod, read, write};
use crate::enforce::crl_readers::CrlReaders;
use crate::enforce::shared_file::{ReplaceError, SharedFile};
use crate::enforce::{OpenWriter, open_untrusted, paths, root_files};

#[test]
fn replaces_no_file_that_has_changed_or_appeared_since_it_was_read() {
    for exists in [true, false] {
        let site = Site::new();
        let path = site.path("dir/crl.pem");
        write(&site.path(if exists { "dir/crl.pem" } else { "dir/other" }), "old");
        let mut file = SharedFile::new(path.clone());
        let reading = file.read().unwrap();

        let result = file.replace(&reading, b"ours", &mut || write(&path, "theirs"));
        assert_matches!(result, Err(ReplaceError::Changed));
        assert_eq!(read(&path), "theirs");
        assert_eq!(fs::read_dir(site.path("dir")).unwrap().count(), if exists { 1 } else { 2 });
    }
}

#[test]
fn writes_in_place_only_for_a_mount_or_a_trusted_hard_link() {
    for (is_mounted, has_link, mode, keeps_inode) in [
        (false, false, 0o755, false),
        (true, false, 0o755, true),
        (false, true, 0o755, true),
        (false, true, 0o777, false),
        (true, true, 0o777, false),
    ] {
        let site = Site::new();
        let path = site.path("dir/crl.pem");
        write(&path, "a longer text");
        chmod(&site.path("dir"), mode);
        if has_link {
            fs::hard_link(&path, site.path("link")).unwrap();
        }

        let mut file = SharedFile::new(path.clone());
        file.is_mounted_elsewhere = is_mounted;
        let reading = file.read().unwrap();
        file.replace(&reading, b"new", &mut || {}).unwrap();
        let is_same = path.metadata().unwrap().ino() == reading.metadata.unwrap().ino();
        assert_eq!(
            (is_same, read(&path).as_str()),
            (keeps_inode, "new"),
            "{is_mounted} {has_link}"
        );
    }
}

#[test]
fn creates_files_and_directories_that_the_servers_user_can_read() {
    let site = Site::new();
    let path = site.path("a/b/crl.pem");
    root_files::create_directories(&path).unwrap();
    let mut file = SharedFile::new(path);
    let reading = file.read().unwrap();
    file.replace(&reading, b"new", &mut || {}).unwrap();

    let mode = |name| site.path(name).metadata().unwrap().mode() & 0o777;
    assert_eq!(["a", "a/b", "a/b/crl.pem"].map(mode), [0o755, 0o755, 0o644]);
}

#[test]
fn finds_only_another_process_that_writes_this_very_file() {
    let site = Site::new();
    let [read_only, written, namesake] =
        ["read", "crl.pem", "dir/crl.pem"].map(|name| site.path(name));
    [&read_only, &namesake].iter().for_each(|path| write(path, ""));
    let output = File::create(&written).unwrap();
    let errors = File::open(&read_only).unwrap();
    let mut cat =
        Command::new("cat").stdin(Stdio::piped()).stdout(output).stderr(errors).spawn().unwrap();

    let is_written = |path: &Path| OpenWriter::find(path, &path.metadata().unwrap()).is_some();
    assert!(is_written(&written) && !is_written(&read_only) && !is_written(&namesake));
    fs::hard_link(&written, site.path("link")).unwrap();
    assert!(is_written(&site.path("link")));
    cat.wait().unwrap();
}

#[test]
fn opens_no_file_behind_a_link_that_others_can_change() {
    let site = Site::new();
    write(&site.path("secret"), "");
    write(&site.path("open/file"), "");
    symlink("../secret", site.path("open/link")).unwrap();
    symlink("open/link", site.path("first")).unwrap();
    symlink("loop", site.path("loop")).unwrap();

    let opens = |name| open_untrusted(&site.path(name)).is_ok();
    assert_eq!(["open/file", "open/link", "first", "loop"].map(opens), [true, true, true, false]);
    chmod(&site.path("open"), 0o777);
    assert_eq!(["open/file", "open/link", "first"].map(opens), [true, false, false]);
}

#[test]
fn reads_a_missing_file_as_empty_and_nothing_else_but_a_regular_file() {
    let site = Site::new();
    write(&site.path("dir/file"), "text");
    symlink("dir/file", site.path("link")).unwrap();
    let length = |name| root_files::read(&site.path(name)).ok().map(|bytes| bytes.len());
    assert_eq!(["dir/file", "missing", "link", "dir"].map(length), [Some(4), Some(0), None, None]);
}

#[test]
fn locks_the_directory_of_a_file() {
    let site = Site::new();
    let _lock = root_files::lock(&site.path("crl.pem")).unwrap();
    File::open(site.path("")).unwrap().try_lock().unwrap_err();
}

#[test]
fn knows_the_cas_of_a_crl_file_only_if_it_can_read_all_of_them() {
    let site = Site::new();
    let [first, second] = ["first", "second"].map(|name| site.pki(name));
    write(&site.path("cas/0a1b2c3d.0"), &read(&second.path("ca.crt")));
    write(&site.path("empty.crt"), "");
    symlink("crl.pem", site.path("link.pem")).unwrap();
    let own = site.server("own", &first, "crl-verify crl.pem");
    let count = |files: &[PathBuf]| {
        CrlReaders::find(files, &site.path("crl.pem")).trusted_cas().map(|cas| cas.len())
    };
    assert_eq!(count(&[]), None);

    for (lines, expected) in [
        ("crl-verify other.pem", Some(1)),
        ("crl-verify crl.pem", Some(2)),
        ("crl-verify link.pem", Some(2)),
        ("crl-verify crl.pem\ncapath cas", Some(3)),
        ("crl-verify crl.pem\ncapath missing", None),
        ("crl-verify crl.pem\nca missing.crt", None),
        ("crl-verify crl.pem\nca empty.crt", None),
        ("port \"1", None),
    ] {
        assert_eq!(
            count(&[own.clone(), site.server("other", &second, lines)]),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn writes_rules_only_where_the_gate_reads_them() {
    let site = Site::new();
    let pki = site.pki("pki");
    let gate = "tls-crypt-v2-verify \"/usr/bin/jeton gate --rules own.rules\"";
    for (level, expected) in [(1, vec![]), (2, vec![site.path("own.rules")])] {
        let file = site.server("server", &pki, &format!("script-security {level}\n{gate}"));
        assert_eq!(paths::rules_files(&VpnServer::read(&file).unwrap(), None), expected);
    }
    assert!(paths::is_in_cache(Path::new("/var/cache/jeton/crl.pem")));
    assert!(!paths::is_in_cache(Path::new("/var/cache/other/crl.pem")));
    let progress = paths::progress_path(Path::new("/etc/crl.pem"), "/a/server.conf");
    assert_eq!(progress, Path::new("/etc/crl.pem.jeton--a-server.conf.progress"));
}
