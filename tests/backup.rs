//! `jeton backup` and `jeton restore` as commands, on a machine with two VPN servers.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::process::{Running, fetch, free_port, jeton, link_in, run, text};

/// The VPN servers are in `vpn`, jeton is in `node`, and its audit log is in `logs`.
struct Machine {
    dir: TempDir,
    /// The UDP port of `server.conf`, and the TCP port of `tcp.conf`.
    port: u16,
}

impl Machine {
    fn new() -> Self {
        let machine = Self { dir: tempfile::tempdir().unwrap(), port: free_port() };
        machine.install_vpn("vpn");
        fs::copy(machine.path("vpn/server.conf"), machine.path("vpn/tcp.conf")).unwrap();
        machine.edit("vpn/tcp.conf", "proto udp4", "proto tcp4\nlog-append tcp.out");
        machine.edit("vpn/tcp.conf", "10.8.0.0", "10.9.0.0");
        machine.must(&format!(
            "setup --yes --dir node --openvpn vpn --public-url https://127.0.0.1:{} --no-acme \
             --no-minting --no-revoke-in-pki --organization Example",
            free_port()
        ));
        fs::create_dir(machine.path("logs")).unwrap();
        machine.edit("node/jeton.toml", "\"audit.jsonl\"", "\"../logs/trail\"");
        machine.edit("node/jeton.toml", "127.0.0.1:8444", &format!("127.0.0.1:{}", free_port()));
        machine.edit("node/jeton.toml", "[openvpn]\n", "[openvpn]\nprobe = false\n");
        machine
    }

    /// Creates a server with a new CA, under which alice and bob have valid certificates.
    fn install_vpn(&self, name: &str) {
        self.must("init --demo --dir demo");
        fs::create_dir_all(self.path(name)).unwrap();
        fs::rename(self.path("demo/openvpn"), self.path(name)).unwrap();
        self.remove(&["demo"]);
        for file in ["server.conf", "client-template.txt"] {
            self.edit(&format!("{name}/{file}"), "1194", &self.port.to_string());
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().canonicalize().unwrap().join(name)
    }

    fn edit(&self, name: &str, from: &str, to: &str) {
        let content = fs::read_to_string(self.path(name)).unwrap();
        assert_has(&content, from);
        fs::write(self.path(name), content.replace(from, to)).unwrap();
    }

    fn remove(&self, names: &[&str]) {
        names.iter().for_each(|name| fs::remove_dir_all(self.path(name)).unwrap());
    }

    fn run(&self, line: &str) -> Output {
        run(self.dir.path(), &Vec::from_iter(line.split(' ')))
    }

    #[track_caller]
    fn must(&self, line: &str) -> String {
        said(&self.run(line), 0)
    }

    fn back_up(&self) {
        self.must("backup saved --config node/jeton.toml");
    }

    /// Returns the mode, the owner and a checksum of everything at and below `name`.
    fn files(&self, name: &str) -> BTreeMap<PathBuf, (u32, u32, u32)> {
        let (mut found, mut paths) = (BTreeMap::new(), vec![self.path(name)]);
        while let Some(path) = paths.pop() {
            let (data, mut content) = (path.symlink_metadata().unwrap(), flate2::Crc::new());
            content.update(&fs::read(&path).unwrap_or_default());
            paths.extend(path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path()));
            found.insert(path, (data.mode(), data.uid(), content.sum()));
        }
        found
    }
}

/// Checks the exit code, and returns stdout and stderr as one line.
#[track_caller]
fn said(output: &Output, code: i32) -> String {
    let both = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{both}");
    Vec::from_iter(both.split_whitespace()).join(" ")
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in:\n{text}");
}

#[test]
fn a_lost_machine_returns_with_its_servers_settings_blocks_and_audit_log() {
    let machine = Machine::new();
    let node = machine.path("node");
    let service = Running::serve(&node);
    let [used, unused] =
        ["dora", "emil"].map(|user| link_in(&said(&run(&node, &["mint", "--user", user]), 0)));
    assert_eq!(fetch(&node, &used).0, 200);
    run(&node, &["user", "block", "mira", "--wait", "0"]);
    fs::write(machine.path("logs/trail.1"), "{}\n").unwrap();
    for name in ["vpn/tcp.out", "vpn/tcp.out.1"] {
        File::create(machine.path(name)).unwrap().set_len(70 << 20).unwrap();
    }
    machine.back_up();
    assert_eq!(machine.path("saved").metadata().unwrap().mode() & 0o777, 0o600);
    run(&node, &["user", "block", "tom", "--wait", "0"]);
    service.signal(Signal::TERM);
    assert_eq!(service.wait().0, Some(0));
    let names =
        ["node/jeton.toml", "node/keys", "vpn/server.conf", "vpn/tcp.conf", "vpn/pki/private"];
    let before = names.map(|name| machine.files(name));

    // Only the audit log has the second block.
    machine.remove(&["node", "vpn"]);
    assert_has(&machine.must("restore saved --yes"), "6 users, 3 devices, 2 blocks.");
    assert_has(&said(&machine.run("restore saved --yes"), 1), "working ledger");

    machine.remove(&["node", "vpn", "logs"]);
    let result = machine.must("restore saved --yes");
    for part in ["Restored the backup of 2", "5 users, 3 devices, 1 block.", "acknowledge-loss"] {
        assert_has(&result, part);
    }
    assert!(!result.contains("Nothing needs"), "{result}");
    for server in ["vpn/server.conf", "vpn/tcp.conf"].map(|name| machine.path(name)) {
        assert_has(&result, &format!("Restart the VPN server of {}.", server.display()));
    }
    assert_eq!(names.map(|name| machine.files(name)), before);
    assert_has(&fs::read_to_string(machine.path("logs/trail")).unwrap(), "dora");
    assert!(machine.path("logs/trail.1").exists() && !machine.path("vpn/tcp.out").exists());

    let _service = Running::serve(&node);
    assert_eq!([used, unused].map(|link| fetch(&node, &link).0), [410, 410]);
    assert_has(&text(&run(&node, &["status"]).stdout), "devices-unlisted");
    said(&run(&node, &["ledger", "acknowledge-loss"]), 0);
    assert!(!text(&run(&node, &["status"]).stdout).contains("devices-unlisted"));
}

#[test]
fn on_the_wrong_machine_the_plan_names_the_loss_and_the_guide_undoes_it() {
    let machine = Machine::new();
    machine.back_up();
    machine.remove(&["node", "vpn"]);
    machine.install_vpn("vpn");
    fs::set_permissions(machine.path("vpn/pki"), Permissions::from_mode(0o751)).unwrap();
    fs::rename(machine.path("vpn/tls-crypt.key"), machine.path("vpn/real.key")).unwrap();
    symlink("real.key", machine.path("vpn/tls-crypt.key")).unwrap();
    let before = machine.files("");

    for (line, code) in
        [("restore saved --dry-run", 0), ("restore saved --dry-run --yes", 0), ("restore saved", 1)]
    {
        let plan = said(&machine.run(line), code);
        assert_has(&plan, "replaces the CA");
        assert_has(&plan, "its 2 profiles will stop working (alice, bob). Nobody is connected.");
        assert_has(&plan, &format!("Profiles connect to 127.0.0.1, UDP {}", machine.port));
        assert_eq!(plan.contains("vpn/pki/ca.crt"), code == 0, "{plan}");
        assert_eq!(machine.files(""), before);
    }

    assert_has(&said(&machine.run("restore saved --yes"), 1), "add --replace-server");
    assert_eq!(machine.files(""), before);

    let result = machine.must("restore saved --yes --replace-server --final");
    assert!(!result.contains("acknowledge-loss") && !result.contains("Repeat any"), "{result}");
    let key = machine.path("vpn/pki/private/server.key");
    assert_ne!(machine.files("vpn").get(&key), before.get(&key));
    let mut node = machine.files("node").into_iter();
    let (kept, (mode, ..)) =
        node.find(|(path, _)| path.to_string_lossy().contains("before-restore-")).unwrap();
    assert_eq!(mode & 0o777, 0o700);

    let guide =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/guide/recovery.md"))
            .unwrap();
    let command = guide.lines().find(|line| line.starts_with("# cp ")).unwrap();
    let options = command.split(' ').filter(|word| word.starts_with('-'));
    let source = kept.join(machine.path("vpn").strip_prefix("/").unwrap());
    said(&Command::new("cp").args(options).args([source, machine.path("")]).output().unwrap(), 0);
    let mut after = machine.files("");
    after.retain(|path, _| before.contains_key(path));
    assert_eq!(after, before);
}

#[test]
fn the_plan_names_what_holds_the_port_or_the_subnet_of_a_restored_server() {
    let machine = Machine::new();
    let piped = machine.run("backup - --config node/jeton.toml");
    fs::write(machine.path("saved"), piped.stdout).unwrap();
    machine.remove(&["node"]);
    let plan = machine.must("restore saved --dry-run");
    assert!(!plan.contains("replaces the") && !plan.contains("is configured for"), "{plan}");

    machine.remove(&["vpn"]);
    machine.install_vpn("vpn/server");
    let (other, port) = ("vpn/server/server.conf", machine.port);
    let _web_server = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let plan = machine.must("restore saved --dry-run");
    assert_has(&plan, &format!("{other} is configured for UDP port {port}"));
    assert_has(&plan, "its 2 profiles will stop working");
    assert_has(&plan, &format!("To free UDP port {port}"));
    assert_has(&plan, &format!("another program holds TCP port {port}"));
    assert!(!plan.contains("install script first") && !plan.contains("replaces the CA"), "{plan}");

    machine.edit(other, &port.to_string(), "1195");
    let before = machine.files("vpn/server");
    let mut restore = jeton(machine.dir.path(), &["restore", "-", "--yes"]);
    let result =
        said(&restore.stdin(File::open(machine.path("saved")).unwrap()).output().unwrap(), 0);
    for part in ["instead of UDP port 1195", "To free the subnet 10.8.0.0/24", "only with jeton"] {
        assert_has(&result, part);
    }
    assert_eq!(machine.files("vpn/server"), before);
}

#[test]
fn a_backup_that_omits_a_file_names_it_and_fails() {
    let machine = Machine::new();
    File::create(machine.path("vpn/large")).unwrap().set_len(70 << 20).unwrap();
    let result = said(&machine.run("backup saved --config node/jeton.toml"), 1);
    assert_has(&result, "vpn/large: larger than the limit of 64 MiB");
}

#[test]
fn a_file_that_does_not_fit_in_memory_is_refused_with_the_cause() {
    let dir = tempfile::tempdir().unwrap();
    for (name, cause) in [("jeton-backup/manifest", "memory"), ("disk.img", "not made by")] {
        let mut header = tar::Header::new_gnu();
        header.set_path(name).unwrap();
        header.set_mode(0o600);
        header.set_size(1 << 30);
        header.set_cksum();
        fs::write(dir.path().join("large"), header.as_bytes()).unwrap();
        let mut limited = Command::new("sh");
        limited.args(["-c", "ulimit -d 400000 && exec \"$0\" restore large --yes"]);
        limited.arg(snapbox::cmd::cargo_bin!("jeton")).current_dir(&dir);
        assert_has(&said(&limited.output().unwrap(), 1), cause);
    }
}
