//! The lines that a server gets, and the files that they name.

use std::path::PathBuf;

use jeton_core::profile::server::syntax::readable_options;
use jeton_openvpn::server::VpnServer;

use super::{SERVER, needs};
use crate::host::config_block::{self, LinePosition};
use crate::host::plan::RunPlan;
use crate::host::sandbox::UnitSandbox;
use crate::server_edit::additions;
use crate::server_edit::confinement::Confinement;
use crate::server_edit::link_route::LinkRoute::{Direct, Shared};
use crate::server_edit::named_file::NamedFile;
use crate::server_edit::node_needs::NodeNeeds;
use crate::test_machine::{ISSUE, Machine, assert_has};

const V2: &str = "tls-crypt-v2 v2.key\n";
const SOCKET: &str = "management own.sock unix\n";

fn server(machine: &Machine, lines: &str) -> VpnServer {
    VpnServer::read(&machine.write("server.conf", &format!("{SERVER}{lines}\n"))).unwrap()
}

/// Gives `server` another directory. `/tmp` may be mounted so that no gate can run there.
fn moved(mut server: VpnServer, directory: impl Into<PathBuf>) -> VpnServer {
    server.directory = directory.into();
    server
}

/// Returns the options of the new lines, and the notes.
fn choose(server: &VpnServer, confinement: &Confinement, needs: &NodeNeeds) -> (String, String) {
    let mut notes = RunPlan::default();
    let lines = additions::missing(server, confinement, needs, &mut notes);
    let options: Vec<_> = lines.iter().map(|new| new.line.split(' ').next().unwrap()).collect();
    (options.join(" "), notes.text())
}

fn sandboxed(properties: &str) -> Confinement {
    Confinement { sandbox: UnitSandbox::parse(properties), ..Confinement::default() }
}

#[test]
fn adds_only_the_lines_that_the_server_lacks_and_jeton_needs() {
    let gate = "tmp-dir script-security tls-crypt-v2-verify";
    for (issues, lines, expected) in [
        (true, "", "crl-verify management"),
        (true, "crl-verify own.pem", "management"),
        (true, SOCKET, "crl-verify"),
        (true, V2, "crl-verify management"),
        (false, "", ""),
        (false, "tls-crypt key", ""),
        (false, V2, &format!("{gate} management")),
        (false, &format!("{V2}{SOCKET}script-security 1"), gate),
        (false, &format!("{V2}{SOCKET}script-security 2\ntmp-dir /dev/shm"), "tls-crypt-v2-verify"),
        (false, &format!("{V2}{SOCKET}tls-crypt-v2-verify own.sh"), ""),
    ] {
        let machine = Machine::new();
        let server = moved(server(&machine, lines), "/etc");
        let chosen = choose(&server, &Confinement::default(), &needs(issues));
        assert_eq!(chosen, (expected.to_owned(), String::new()), "{issues} {lines}");
    }
}

#[test]
fn names_its_files_by_paths_that_work_from_any_directory() {
    let machine = Machine::new();
    machine.create_dir("my vpn/jail");
    let shared = "proto tcp\nport 443\nmanagement own.sock unix";
    for (file, more, dir) in [
        ("server.conf", "", machine.path("")),
        ("my vpn/server.conf", "", machine.path("my vpn")),
        // After `chroot`, the working directory is the new root.
        ("my vpn/server.conf", "chroot jail", PathBuf::new()),
    ] {
        let file = machine.write(file, &format!("{SERVER}{shared}\n{more}\n"));
        let needs = NodeNeeds { route: Shared(8443), ..needs(true) };
        let server = VpnServer::read(&file).unwrap();
        let new =
            additions::missing(&server, &Confinement::default(), &needs, &mut RunPlan::default());
        let last_argument = |new: &additions::Addition| {
            PathBuf::from(readable_options(&new.line)[0].args().last().unwrap())
        };
        let paths: Vec<_> = new.iter().map(last_argument).collect();
        assert_eq!(paths, [dir.join("jeton-crl.pem"), dir.join("jeton-peers")], "{more}");
    }
}

#[test]
fn puts_the_gate_before_the_servers_own_command_or_creates_no_node() {
    let own = "script-security 2\ntls-crypt-v2-verify /own.sh";
    let gate = "tls-crypt-v2-verify \"/etc/jeton-gate.sh /own.sh\"";
    // The result is the new lines, or `None` for a failure; and whether there is a note.
    for (more, makes_keys, is_new, expected) in [
        ("", true, true, (Some(gate), false)),
        (gate, true, true, (Some(""), false)),
        ("", false, true, (Some(""), false)),
        ("chroot /", true, true, (None, false)),
        ("chroot /", true, false, (Some(""), true)),
    ] {
        let machine = Machine::new();
        let lines = format!("{V2}{own}\n{more}");
        let server = moved(server(&machine, &lines), "/etc");
        let needs = NodeNeeds { makes_keys, is_new, ..needs(true) };
        let mut notes = RunPlan::default();
        let new =
            additions::beside_own_key_check(&server, &Confinement::default(), &needs, &mut notes);
        let new = new.ok().map(|new| new.into_iter().map(|new| new.line).collect::<String>());
        assert_eq!((new.as_deref(), !notes.text().is_empty()), expected, "{more}");
    }
}

#[test]
fn shares_a_port_only_if_the_server_has_that_of_the_links() {
    for (route, lines, is_shared) in [
        (Shared(8443), "proto tcp\nport 443", true),
        (Direct(443), "proto tcp\nport 443", false),
        (Shared(8443), "proto udp\nport 443", false),
        (Shared(8443), "proto tcp\nport 444", false),
        (Shared(8443), "proto tcp\nport 443\nport-share 127.0.0.1 8443", true),
        (Shared(8443), "proto tcp\nport 443\nport-share 127.0.0.1 8443 peers", false),
    ] {
        let machine = Machine::new();
        let needs = NodeNeeds { route, ..needs(false) };
        let (options, _) = choose(&server(&machine, lines), &Confinement::default(), &needs);
        assert_eq!(options == "port-share", is_shared, "{lines}");
    }
}

#[test]
fn says_why_it_leaves_a_line_out() {
    let on_command_line =
        |option: &str| Confinement { command_line: vec![option.into()], ..sandboxed("") };
    let shared = "proto tcp\nport 443";
    for (issues, lines, confinement, words) in [
        (true, "", on_command_line("crl-verify"), "`--crl-verify`"),
        (true, "", Confinement { has_apparmor: true, ..sandboxed("") }, "jeton-crl.pem r,"),
        (false, V2, on_command_line("tls-crypt-v2-verify"), "`--tls-crypt-v2-verify`"),
        (false, V2, on_command_line("script-security"), "`--script-security`"),
        (false, V2, on_command_line("tmp-dir"), "`--tmp-dir`"),
        (false, &format!("{V2}chroot /"), sandboxed(""), "has `chroot`"),
        (false, &format!("{V2}tmp-dir /proc"), sandboxed(""), "`tmp-dir` in memory"),
        (false, &format!("{V2}user nobody"), sandboxed("LimitNPROCSoft=2"), "`LimitNPROC`"),
        (false, shared, on_command_line("port-share"), "`--port-share`"),
        (false, shared, sandboxed("ReadOnlyPaths=/etc"), "from writing to /etc/jeton-peers"),
    ] {
        let machine = Machine::new();
        let server = moved(server(&machine, lines), "/etc");
        let needs = NodeNeeds { route: Shared(8443), ..needs(issues) };
        let (options, notes) = choose(&server, &confinement, &needs);
        assert_has(&notes, words);
        assert!(["", "management"].contains(&options.as_str()), "{words}: {options}");
    }
}

#[test]
fn adds_no_gate_that_the_servers_user_cannot_run() {
    let machine = Machine::new();
    let server = server(&machine, &format!("{V2}{SOCKET}user daemon"));
    machine.chmod("", 0o700);
    assert_has(&choose(&server, &Confinement::default(), &needs(false)).1, "has no access to");
}

#[test]
fn names_a_socket_only_by_a_plain_path_that_fits() {
    let machine = Machine::new();
    let room = 107 - machine.path("x/jeton-sockets/jeton-server.sock").as_os_str().len() + 1;
    for (name, fits) in [(&*"a".repeat(room), true), (&"a".repeat(room + 1), false), ("a b", false)]
    {
        machine.create_dir(name);
        let server = moved(server(&machine, "crl-verify a"), machine.path(name));
        let (options, _) = choose(&server, &Confinement::default(), &needs(true));
        assert_eq!(options == "management", fits, "{name}");
    }
}

#[test]
fn puts_a_line_below_the_line_that_it_overrides() {
    for (lines, expected) in [
        ("", LinePosition::Top),
        ("script-security 1", LinePosition::Below(4)),
        ("config more.conf", LinePosition::Bottom),
    ] {
        let machine = Machine::new();
        machine.write("more.conf", "script-security 1\n");
        let server = moved(server(&machine, &format!("{V2}{lines}")), "/etc");
        let new = additions::missing(
            &server,
            &Confinement::default(),
            &needs(false),
            &mut RunPlan::default(),
        );
        let level = new.iter().find(|new| new.line == "script-security 2").unwrap();
        assert_eq!(level.position(&server), expected);
    }
}

#[test]
fn takes_out_only_the_lines_that_need_jeton() {
    for (line, outlasts) in [
        ("crl-verify jeton-crl.pem", true),
        ("capath jeton-cas", false),
        ("capath own", true),
        ("port-share 127.0.0.1 8443 jeton-peers", false),
        ("tls-crypt-v2-verify jeton-gate.sh", false),
        ("management own.sock unix", true),
        ("tmp-dir /dev/shm", false),
    ] {
        assert_eq!(config_block::outlasts(line), outlasts, "{line}");
    }
}

#[test]
fn leaves_room_for_three_tasks_unless_the_user_is_root() {
    for (user, limit, can_fork) in
        [(47_110, "3", true), (47_110, "2", false), (47_110, "infinity", true), (0, "1", true)]
    {
        assert_eq!(
            sandboxed(&format!("LimitNPROCSoft={limit}")).can_fork_as(user),
            can_fork,
            "{limit}"
        );
    }
}

#[test]
fn writes_a_crl_only_where_there_is_none() {
    let machine = Machine::with_server();
    machine.root_ca("node/ca", 20_000);
    let config = machine.config(ISSUE);
    let create =
        || NamedFile::Crl(machine.path("crl.pem")).create(&VpnServer::default(), &config).unwrap();
    create();
    assert_has(&machine.read("crl.pem"), "BEGIN X509 CRL");
    assert_eq!(machine.mode("crl.pem"), 0o644);

    machine.write("crl.pem", "revocations");
    create();
    assert_eq!(machine.read("crl.pem"), "revocations");
}

#[test]
fn keeps_a_copy_of_a_gate_script_that_it_replaces() {
    let machine = Machine::new();
    let config = machine.config("[gate]\nrules = '/srv/gate.rules'");
    let server = server(&machine, "");
    let create = || NamedFile::Gate(machine.path("gate.sh")).create(&server, &config).unwrap();
    create();
    create();
    let script = machine.read("gate.sh");
    assert_has(&script, " ] || exit 0\n");
    assert_has(&script, " gate --rules /srv/gate.rules ");
    assert!(!machine.path("gate.sh.before-jeton").exists());

    machine.chmod("gate.sh", 0o744);
    create();
    assert_eq!(machine.mode("gate.sh"), 0o755);
    machine.write("gate.sh", "edited");
    machine.chmod("gate.sh", 0o755);
    create();
    assert_eq!(
        [machine.read("gate.sh"), machine.read("gate.sh.before-jeton.2")],
        [&*script, "edited"]
    );
}

#[test]
fn closes_the_directories_of_sockets_and_peers_to_others() {
    let machine = Machine::new();
    machine.create_dir("node/ledger");
    let config = machine.config("");
    for (file, mode) in [
        (NamedFile::SocketDir { dir: machine.path("a"), owner: None }, 0o700),
        (NamedFile::Peers(machine.path("b")), 0o2750),
    ] {
        file.create(&VpnServer::default(), &config).unwrap();
        assert_eq!(machine.mode(file.path().to_str().unwrap()), mode);
    }
    machine.link("link", "a");
    NamedFile::Peers(machine.path("link")).create(&VpnServer::default(), &config).unwrap_err();
}
