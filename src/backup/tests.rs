use std::io::{Read as _, Write as _};
use std::path::Path;
use std::{assert_matches, fs};

use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use jeton_core::os::acl::{Acl, READ};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_ledger::raft::{LedgerCopy, encode_backup};
use jeton_ledger::{DownloadSerial, RevokedDates};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;
use tar::EntryType;

use super::archive::{ArchiveError, BackupArchive, BackupManifest, ItemContent, relative};
use super::collecting::is_version_of;
use super::merging::{IndexRelation, compare_indexes, with_present_revocations};
use super::network::{SubnetChange, with_present_address};
use super::owners::{IdTable, NamedId};
use super::plan::RestorePlan;
use super::*;
use crate::host::plan::Due;
use crate::recovery::ledger;
use crate::setup::RealSurroundings;
use crate::test_machine::{EASY_RSA, Machine, NOW, OPENVPN, assert_has};

const VERSION_1: &[u8] = include_bytes!("../../tests/compat/archives/backup-1.tar.gz");

/// Returns a machine whose server runs a script behind a link, as PiVPN's does.
fn installed() -> Machine {
    let machine = Machine::with_server();
    machine.write("src/check.sh", "#!/bin/sh\n");
    machine.chmod("src/check.sh", 0o4755);
    machine.write("src/unrelated", "");
    machine.link("opt", "src");
    machine.append("vpn/server.conf", "tls-verify @/opt/check.sh");
    machine.write("node/jeton.toml", &format!("{EASY_RSA}{OPENVPN}"));
    ledger::create(&machine.path("node/ledger"), SystemClock.now()).unwrap();
    machine
}

fn back_up(machine: &Machine) {
    let config = Config::load(Some(&machine.path("node/jeton.toml"))).unwrap();
    let mut backup = MachineBackup::collect(&config, &PassphraseArgs::default()).unwrap();
    assert!(backup.omitted.is_empty(), "{:?}", backup.omitted);
    backup.save(&machine.path("saved")).unwrap();
}

fn plan(machine: &Machine) -> Result<RestorePlan, jeton_core::failure::Failure> {
    RestorePlan::new(&machine.path("saved"), RestoreOptions::default(), &RealSurroundings)
}

#[test]
fn restores_the_targets_of_links_and_never_widens_a_mode() {
    let machine = installed();
    let key = machine.write("vpn/shared.key", "secret");
    machine.chmod("vpn/shared.key", 0o600);
    Acl::read(&key, &key.metadata().unwrap()).set(&key, 4711, READ).unwrap();
    back_up(&machine);
    let index = machine.read("vpn/pki/index.txt");
    for name in ["node", "vpn", "opt", "src"] {
        machine.remove(name);
    }

    plan(&machine).unwrap().carry_out(None).unwrap();
    assert_eq!(machine.read("vpn/pki/index.txt"), index);
    assert!(machine.path("opt").is_symlink() && !machine.path("src/unrelated").exists());
    let modes = ["saved", "vpn/shared.key", "opt/check.sh"].map(|name| machine.mode(name));
    assert_eq!(modes, [0o600, 0o600, 0o755]);
}

#[test]
fn continues_an_unfinished_restore_but_replaces_no_other_working_ledger() {
    let machine = installed();
    back_up(&machine);
    assert_has(plan(&machine).err().unwrap().reason(), "working ledger");
    fs::rename(machine.path("node/ledger"), machine.path("node/ledger.new")).unwrap();
    assert!(plan(&machine).unwrap().carry_out(None).unwrap().1.is_some());

    let mut repeated = plan(&machine).unwrap();
    assert!(repeated.carry_out(None).unwrap().1.is_none());
    repeated.finish().unwrap();
    assert_has(plan(&machine).err().unwrap().reason(), "working ledger");
}

#[test]
fn keeps_the_files_of_the_ca_that_it_replaces() {
    let machine = installed();
    back_up(&machine);
    machine.remove("node");
    let names = ["vpn/pki/index.txt", "vpn/pki/ca.crt", "vpn/pki/issued/new.crt"];
    let paths = names.map(|name| machine.write(name, "new"));
    plan(&machine).unwrap().carry_out(None).unwrap();

    let kept =
        machine.path("node").read_dir().unwrap().map(|one| one.unwrap().path()).min().unwrap();
    for path in paths {
        assert_eq!(fs::read(kept.join(relative(&path))).unwrap(), b"new");
        assert_ne!(fs::read(path).unwrap_or_default(), b"new");
    }
}

#[test]
fn reads_version_1() {
    let archive = BackupArchive::read(VERSION_1).unwrap();
    let ledger = LedgerCopy::from_backup(&archive.ledger, Path::new("")).unwrap();
    assert_eq!(ledger.state().access().blocked().first().unwrap().as_str(), "mira");
    let settings = &archive.files[&archive.manifest.config];
    assert_eq!(settings.user.name, "root");
    assert_has(str::from_utf8(settings.bytes().unwrap()).unwrap(), "public_url");
    assert!(archive.files.values().any(|item| matches!(item.content, ItemContent::Link(_))));
    assert!(archive.service_files.keys().any(|path| path.ends_with("audit.jsonl")));
}

#[test]
fn no_damaged_or_truncated_archive_gives_other_content() {
    let whole = BackupArchive::read(VERSION_1).unwrap();
    for at in (0..VERSION_1.len()).rev().step_by(7) {
        assert!(BackupArchive::read(&VERSION_1[..at]).is_err(), "cut at {at}");
        let mut bytes = VERSION_1.to_vec();
        bytes[at] ^= 1 << (at % 8);
        assert!(BackupArchive::read(&*bytes).ok().is_none_or(|read| read == whole), "bit at {at}");
    }
}

/// Returns why an archive of this `version` with these entries is refused.
fn refusal(version: u32, entries: &[(&str, EntryType)]) -> Option<ArchiveError> {
    let json = serde_json::to_string(&BackupManifest::default()).unwrap();
    let mut content = format!("jeton backup {version}\n{json}");
    let mut tar = tar::Builder::new(Vec::new());
    for (name, kind) in [&[("jeton-backup/manifest", EntryType::Regular)], entries].concat() {
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_entry_type(kind);
        header.set_link_name("target").unwrap();
        header.set_size(content.len() as u64);
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_cksum();
        tar.append(&header, std::mem::take(&mut content).as_bytes()).unwrap();
    }
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&tar.into_inner().unwrap()).unwrap();
    BackupArchive::read(&*gzip.finish().unwrap()).err()
}

#[test]
fn refuses_a_newer_version_and_entries_that_jeton_never_writes() {
    use EntryType::{Char, Directory, Link, Regular, Symlink};
    assert!(refusal(1, &[("a", Directory), ("a/b", Regular)]).is_none());
    assert_matches!(refusal(2, &[]), Some(ArchiveError::Newer(_)));
    for entries in [
        &[("../a", Regular)][..],
        &[("/a", Regular)],
        &[("a", Symlink), ("a/b", Regular)],
        &[("a", Directory), ("a", Symlink)],
        &[("a", Link)],
        &[("a", Char)],
        &[("jeton-backup/service/a", Symlink)],
    ] {
        assert_matches!(refusal(1, entries), Some(ArchiveError::Unexpected(_)), "{entries:?}");
    }
}

#[test]
fn maps_owners_by_name() {
    let table = IdTable { noun: "user", rows: vec![("jeton".to_owned(), 990)] };
    for (name, id, local) in
        [("jeton", 5, Some(990)), ("openvpn", 990, None), ("", 7, Some(7)), ("", 990, Some(0))]
    {
        assert_eq!(
            table.local_id(&NamedId { name: name.to_owned(), id }).ok(),
            local,
            "{name} {id}"
        );
    }
}

/// Returns an `index.txt` with a line for each word, such as `V1` for the valid certificate 1.
fn index(words: &str) -> String {
    let lines = words
        .split(' ')
        .map(|word| format!("{}\t350101000000Z\t\t0{}\tunknown\t/CN=a\n", &word[..1], &word[1..]));
    lines.collect()
}

#[test]
fn a_merged_index_has_the_revocations_of_both() {
    for (present, saved, expected) in [
        ("V8 R9", "V1 V2", IndexRelation::Unrelated),
        ("V1 V2", "V1 R2 V3", IndexRelation::Covered),
        ("V1 V2", "V1", IndexRelation::Ahead(index("V1 V2"))),
        ("R1 V2", "V1 R2 V3", IndexRelation::Ahead(index("R1 R2 V3"))),
    ] {
        assert_eq!(compare_indexes(&index(present), &index(saved)), expected, "{present}");
    }
}

#[test]
fn keeps_later_revocations_of_the_same_vpn_only() {
    let dates = RevokedDates { ended_at: NOW, not_after: NOW.plus(500) };
    // These CAs have the same name.
    let [[old_a, new_a], [old_b, new_b]] = [(); 2].map(|()| {
        let ca = Machine::new().root_ca("ca", 10);
        [[].into(), [(DownloadSerial([1; 16]), dates)].into()]
            .map(|serials| ca.crl(&serials, NOW).unwrap())
    });
    let [old_rules, new_rules] =
        ["", "batch 09090909\n"].map(|rule| format!("jeton download rules 1\n{rule}end\n"));
    let [both, one, other] = ["AA\nBB", "AA", "CC"]
        .map(|list| format!("<peer-fingerprint>\n{list}\n</peer-fingerprint>\n"));
    for (present, saved, expected) in [
        (&new_a, &old_a, Some(&new_a)),
        (&old_a, &new_a, None),
        (&new_b, &old_a, None),
        (&format!("{new_a}{old_b}"), &format!("{old_a}{new_b}"), Some(&format!("{new_a}{new_b}"))),
        (&new_rules, &old_rules, Some(&new_rules)),
        (&old_rules, &new_rules, None),
        (&one, &both, Some(&one)),
        (&other, &both, None),
    ] {
        assert_eq!(
            with_present_revocations(present, saved, NOW).as_ref(),
            expected,
            "{present}\n{saved}"
        );
    }
}

#[test]
fn changes_only_the_subnet_of_the_server_in_firewall_rules() {
    let saved = "server 10.8.0.0 255.255.0.0 nopool";
    assert_eq!(SubnetChange::between(saved, saved), None);
    let change = SubnetChange::between("server 10.3.4.0 255.255.255.0", saved).unwrap();
    assert_eq!(
        change.apply_to("-s 10.3.4.0/24 ! -d 10.3.4.0/24\n").unwrap(),
        "-s 10.8.0.0/16 ! -d 10.8.0.0/16\n"
    );
    assert_eq!(change.apply_to("-s 110.3.4.0/24"), None);
}

#[test]
fn keeps_a_local_address_that_this_machine_has() {
    assert_eq!(with_present_address("local 192.0.2.7\n", "local 127.0.0.1\n"), None);
}

fn gunzipped() -> Vec<u8> {
    let mut tar = Vec::new();
    GzDecoder::new(VERSION_1).read_to_end(&mut tar).unwrap();
    tar
}

#[test]
fn reads_a_gunzipped_archive_unless_it_has_lost_entries() {
    let tar = gunzipped();
    assert!(BackupArchive::read(&*tar).unwrap() == BackupArchive::read(VERSION_1).unwrap());
    for end in (0..tar.len()).step_by(512) {
        assert!(BackupArchive::read(&tar[..end]).is_err(), "cut at {end}");
    }
    let mut reader = tar::Archive::new(&*tar);
    let header = reader.entries().unwrap().nth(5).unwrap().unwrap().raw_header_position();
    let mut zeroed = tar.clone();
    zeroed[usize::try_from(header).unwrap()..][..1024].fill(0);
    assert!(matches!(BackupArchive::read(&*zeroed), Err(ArchiveError::Damaged)));
}

#[test]
fn tells_a_repacked_archive_from_a_foreign_one() {
    for (second, cause) in [("vpn/jeton-backup/manifest", "repacked"), ("manifest", "not made by")]
    {
        let mut tar = tar::Builder::new(Vec::new());
        for name in ["first", second] {
            let mut header = tar::Header::new_gnu();
            header.set_size(0);
            tar.append_data(&mut header, name, std::io::empty()).unwrap();
        }
        let error = BackupArchive::read(&*tar.into_inner().unwrap()).err().unwrap();
        assert_has(&error.to_string(), cause);
    }
}

#[test]
fn takes_only_rotated_versions_for_a_log() {
    for (log, path, expected) in [
        ("/a/vpn.log", "/a/vpn.log", true),
        ("/a/vpn.log", "/a/vpn.log.old", true),
        ("/a/vpn.log", "/a/vpn.login", false),
        ("/a/vpn.log", "/a/vpn.log.d/key", false),
        ("/a/server", "/a/server-20270101.gz", true),
        ("/a/server", "/a/server.key", false),
        ("/a/server", "/a/server-2.conf", false),
    ] {
        assert_eq!(is_version_of(Path::new(log), Path::new(path)), expected, "{log} {path}");
    }
}

fn edit_backup(machine: &Machine, edit: impl FnOnce(&mut BackupArchive)) {
    let mut archive = BackupArchive::read(&*fs::read(machine.path("saved")).unwrap()).unwrap();
    edit(&mut archive);
    archive.write(fs::File::create(machine.path("saved")).unwrap()).unwrap();
}

fn warnings(machine: &Machine) -> String {
    plan(machine)
        .unwrap()
        .run_plan(&RealSurroundings)
        .problems
        .into_iter()
        .map(|problem| problem.cause)
        .collect()
}

#[test]
fn needs_only_the_groups_of_what_it_writes() {
    let machine = installed();
    back_up(&machine);
    machine.remove("node");
    edit_backup(&machine, |archive| {
        archive.files.get_mut(&machine.path("src")).unwrap().group.name = "no-such-group".into();
    });
    assert!(plan(&machine).is_ok());
    machine.remove("src");
    assert_has(plan(&machine).err().unwrap().reason(), "the group no-such-group");
}

#[test]
fn the_hint_for_a_cluster_member_overwrites_no_file() {
    let machine = installed();
    back_up(&machine);
    edit_backup(&machine, |archive| {
        archive.ledger = encode_backup(LedgerCopy::empty().state(), &["other:7443".to_owned()]);
    });
    for (lost, unpacks) in [("node/ledger", false), ("node", true)] {
        machine.remove(lost);
        let failure = plan(&machine).err().unwrap();
        let found =
            ["`tar ", "--skip-old-files", "--join", "move"].map(|it| failure.hint().contains(it));
        assert_eq!(found, [unpacks, unpacks, true, false], "{}", failure.hint());
    }
    machine.root_ca("vpn/pki", 10);
    assert_has(plan(&machine).err().unwrap().hint(), "which has another CA");
}

#[test]
fn restores_the_settings_of_certbot_but_keeps_a_certificate_that_it_renews_here() {
    let machine = installed();
    let (key, renewal) = ("bot/live/vpn/privkey.pem", "bot/renewal/vpn.conf");
    machine.create_dir("bot/live/vpn");
    machine.link(key, "../../archive/vpn/privkey1.pem");
    let names = ["bot/archive/vpn/privkey1.pem", renewal, "bot/accounts/key.json"];
    for name in names {
        machine.write(name, "saved");
    }
    machine
        .append("node/jeton.toml", &format!("[public]\ntls_cert = '@/{key}'\ntls_key = '@/{key}'"));
    back_up(&machine);
    machine.remove("bot");
    for expected in ["saved", "newer"] {
        machine.remove("node");
        assert!(!warnings(&machine).contains("certbot"));
        plan(&machine).unwrap().carry_out(None).unwrap();
        assert_eq!(names.map(|name| machine.read(name)), [expected, expected, "saved"]);
        machine.write(key, "newer");
        machine.write(renewal, "newer");
    }

    machine.remove("node");
    machine.remove("bot");
    edit_backup(&machine, |archive| drop(archive.files.remove(&machine.path(renewal))));
    assert_has(&warnings(&machine), "nothing will renew");
}

#[test]
fn warns_if_the_same_ca_gets_another_tls_key() {
    let machine = installed();
    back_up(&machine);
    machine.remove("node");
    assert!(!warnings(&machine).contains("stop working"));
    machine.write("vpn/tls-crypt.key", &Machine::with_server().read("vpn/tls-crypt.key"));
    assert_has(&warnings(&machine), "replaces the TLS key");
}

#[test]
fn says_where_the_saved_profiles_connect_and_what_that_needs() {
    for (host, end) in [
        ("127.0.0.1", "TCP 443."),
        ("203.0.113.9", "`jeton setup --vpn-host HOST`."),
        ("localhost", "TCP 443."),
    ] {
        let machine = installed();
        machine.write("src/template", &format!("remote {host} 443 tcp\n"));
        machine.remove("vpn/client-template.txt");
        machine.link("vpn/client-template.txt", "../opt/template");
        back_up(&machine);
        machine.remove("node");
        machine.write("src/template", "remote other.example.com\n");
        let steps = plan(&machine).unwrap().run_plan(&RealSurroundings);
        let line = steps
            .notes()
            .chain(steps.tasks(Due::Before))
            .map(|step| step.text())
            .collect::<String>();
        assert!(line.contains(host) && line.ends_with(end), "{line}");
    }
}

/// The test moves the paths of the stored backup into a temporary directory.
#[test]
fn restores_version_1() {
    let machine = Machine::new();
    let me = NamedId { name: String::new(), id: rustix::process::geteuid().as_raw() };
    fs::write(machine.path("saved"), VERSION_1).unwrap();
    edit_backup(&machine, |BackupArchive { manifest, files, service_files, ledger }| {
        // The stored ledger, which `reads_version_1` checks, could be ahead of this clock.
        *ledger = encode_backup(LedgerCopy::empty().state(), &[]);
        let (root, directory) = (machine.path(""), files[Path::new("/srv")].clone());
        (manifest.made_by, manifest.service) = (me.clone(), me);
        for path in [&mut manifest.config, &mut manifest.ledger] {
            *path = root.join(relative(path));
        }
        for items in [&mut *files, service_files] {
            *items = items
                .iter()
                .map(|(path, item)| (root.join(relative(path)), item.clone()))
                .collect();
        }
        let above = root.ancestors().filter(|dir| dir.parent().is_some());
        files.extend(above.map(|dir| (dir.to_owned(), directory.clone())));
    });
    let mut plan = plan(&machine).unwrap();
    let (config, _) = plan.carry_out(None).unwrap();
    assert_has(plan.summary(&config)[0].text(), "2027-01-01T10:39:37Z");
    assert_has(&machine.read("srv/jeton/audit.jsonl"), "mira");
    assert!(machine.path("srv/jeton/profiles").is_dir() && config.ledger.dir.is_dir());
}
