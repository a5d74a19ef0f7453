//! Every command gets the same broken machines, and none contradicts another. `jeton restore` ends by
//! running `jeton setup`.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::support::process::{Running, TIMEOUT, free_port, jeton, text};

const CONFIG: &str = "node/jeton.toml";

/// The demo's VPN server after `jeton setup`, with a running service.
struct Installation {
    service: Option<Running>,
    dir: TempDir,
    port: u16,
}

impl Installation {
    fn new() -> Self {
        let mut machine =
            Self { service: None, dir: tempfile::tempdir().unwrap(), port: free_port() };
        for dir in ["bin", "node"] {
            fs::create_dir(machine.path(dir)).unwrap();
        }
        // With a client that cannot be started, no command sends a packet to a VPN server.
        machine.write("bin/openvpn", "");
        let (url, vpn) = (machine.url(), machine.path("demo/openvpn"));
        let setup =
            format!("setup --yes --no-acme --dir . --public-url {url} --openvpn {}", vpn.display());
        for command in ["init --demo --dir ../demo", &setup] {
            let (has_failed, said) = machine.run(command);
            assert!(!has_failed, "{said}");
        }
        machine.edit(CONFIG, ":8444", &format!(":{}", free_port()));
        machine.edit(CONFIG, "\n[openvpn]\n", "\n[openvpn]\nprobe = false\n");
        machine.restart();
        machine.wait_for("answers from here");
        machine.wait_for("connect to 127.0.0.1, UDP 1194\n");
        machine
    }

    fn url(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }

    fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.path(file), text).unwrap();
    }

    fn edit(&self, file: &str, old: &str, new: &str) {
        let text = self.read(file);
        assert!(text.contains(old), "{file} is missing {old}");
        self.write(file, &text.replace(old, new));
    }

    fn restart(&mut self) {
        self.service = None;
        self.service = Some(Running::serve(&self.path("node")));
    }

    /// Replaces `old` in `file` while the service is stopped.
    fn change(&mut self, file: &str, old: &str, new: &str) {
        self.service = None;
        self.edit(file, old, new);
        self.restart();
    }

    /// Returns whether the command has failed, and all that it has printed.
    fn run(&self, command: &str) -> (bool, String) {
        let mut command = jeton(&self.path("node"), &Vec::from_iter(command.split(' ')));
        let output = command.env("PATH", self.path("bin")).output().unwrap();
        (!output.status.success(), text(&output.stdout) + &text(&output.stderr))
    }

    /// Waits until `jeton status` prints `words`, and returns its output.
    fn wait_for(&self, words: &str) -> String {
        self.repeat_until("status", words)
    }

    fn repeat_until(&self, command: &str, words: &str) -> String {
        let began = Instant::now();
        loop {
            let (_, said) = self.run(command);
            if said.contains(words) {
                return said;
            }
            assert!(began.elapsed() < TIMEOUT, "{words} is missing in {said}");
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Returns the names of the problems in `jeton status`, except for the self-signed certificate.
    fn problems(&self) -> Vec<String> {
        let (_, said) = self.run("status");
        let names =
            said.lines().filter_map(|line| match Vec::from_iter(line.splitn(3, ": "))[..] {
                ["error" | "warning", name, _] => Some(name.to_owned()),
                _ => None,
            });
        names.filter(|name| name != "links-certificate-self-signed").collect()
    }
}

/// Gives the machine a public URL that it cannot reach, as behind many routers.
fn behind_nat(machine: &mut Installation) {
    let url = machine.url();
    machine.edit(CONFIG, &url, &url.replace("127.0.0.1", "links.test"));
    machine.edit(CONFIG, "tls_cert =", "plain_http = true\n# ");
    machine.change(CONFIG, "tls_key =", "trusted_proxies = [\"127.0.0.1\"]\n# ");
}

fn wrong_port(machine: &mut Installation) {
    machine.change(CONFIG, &machine.url(), &format!("https://127.0.0.1:{}", free_port()));
}

fn lapsed_url(machine: &mut Installation) {
    machine.service = None;
    machine.edit("node/ledger/answered-url", "127.0.0.1", "links.test");
    behind_nat(machine);
}

/// Gives the profiles a host that the service cannot reach. Because of the proxy, `jeton doctor` does
/// not ask DNS for it.
fn unreachable_remote(machine: &mut Installation) {
    machine.service = None;
    machine.edit("demo/openvpn/server.conf", "local 127.0.0.1\n", "");
    let lines = "setenv opt socks-proxy proxy.test 1080\nremote vpn.test";
    machine.edit("demo/openvpn/client-template.txt", "remote 127.0.0.1", lines);
}

fn lapsed_remote(machine: &mut Installation) {
    unreachable_remote(machine);
    machine.change("node/ledger/answered-remotes", "127.0.0.1", "vpn.test");
}

fn lost_local_address(machine: &mut Installation) {
    machine.change(
        "demo/openvpn/server.conf",
        "local 127.0.0.1",
        "local 127.0.0.1\nlocal 203.0.113.77",
    );
}

fn open_ledger(machine: &mut Installation) {
    fs::set_permissions(machine.path("node/ledger"), Permissions::from_mode(0o755)).unwrap();
}

fn other_device(machine: &mut Installation) {
    machine.edit("demo/openvpn/server.conf", "dev tun", "dev tap");
}

fn expired_root(machine: &mut Installation) {
    let mut openssl = Command::new("openssl");
    openssl.args(["x509", "-in", "ca.crt", "-signkey", "private/ca.key", "-days", "0"]);
    let expired =
        text(&openssl.current_dir(machine.path("demo/openvpn/pki")).output().unwrap().stdout);
    let valid = machine.read("demo/openvpn/pki/ca.crt");
    machine.edit("node/ca/ca.crt", &valid, &expired);
}

fn closed_firewall(machine: &mut Installation) {
    let certificate = "req -x509 -key key.pem -out cert.pem -days 90 -subj /CN=links.test -addext subjectAltName=DNS:links.test";
    Command::new("openssl")
        .args(certificate.split(' '))
        .current_dir(machine.path("node/tls"))
        .output()
        .unwrap();
    machine.edit(CONFIG, "https://127.0.0.1", "https://links.test");
    let port = machine.port;
    machine.change(CONFIG, &format!("127.0.0.1:{port}"), &format!("0.0.0.0:{port}"));
    machine.write(
        "bin/ufw",
        "#!/bin/sh\necho 'Status: active\nDefault: deny (incoming), allow (outgoing)'\n",
    );
    fs::set_permissions(machine.path("bin/ufw"), Permissions::from_mode(0o755)).unwrap();
}

/// What a command does about a problem.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Reaction {
    Fails,
    Warns,
    /// The problem is not the command's subject.
    Skips,
}
use Reaction::{Fails, Skips, Warns};

const COMMANDS: [&str; 4] = ["status", "doctor", "config check", "healthcheck"];
const SETUP: &str = "setup --yes --no-acme --dir . --dry-run";
const NOTHING_TO_DO: &str = "Nothing needs to change";

/// How to break the machine, the one resulting problem, words about it, and what [`COMMANDS`] do.
type Breakage = (fn(&mut Installation), &'static str, &'static str, [Reaction; 4]);

const BREAKAGES: [Breakage; 8] = [
    (wrong_port, "links-unreachable", "no link works", [Fails, Fails, Warns, Warns]),
    (lapsed_url, "links-unreachable", "no longer answers", [Warns; 4]),
    (lapsed_remote, "vpn-address-unreachable", "--vpn-host", [Warns; 4]),
    (lost_local_address, "server-cannot-start", "`local 203.0.113.77`", [Warns; 4]),
    (closed_firewall, "links-port-closed", "ufw allow", [Warns, Warns, Skips, Skips]),
    (open_ledger, "configuration", "chmod go=", [Fails, Fails, Fails, Skips]),
    (other_device, "device-differs", "`dev tap`", [Fails, Fails, Fails, Warns]),
    (
        expired_root,
        "certificate-expired",
        "follow \"Renew the root CA\"",
        [Fails, Fails, Fails, Warns],
    ),
];

fn assert_agreement((break_it, name, words, expected): Breakage) {
    let mut machine = Installation::new();
    break_it(&mut machine);
    let said = machine.wait_for(words);
    if let [.., Warns] = expected {
        // `status` may have read a file before the service has noticed the change.
        machine.repeat_until("healthcheck", words);
    }
    for (command, expected) in COMMANDS.into_iter().zip(expected) {
        let (has_failed, said) = machine.run(command);
        let reaction = (has_failed, said.contains(words));
        assert_eq!(reaction, (expected == Fails, expected != Skips), "{command}: {said}");
    }
    assert_eq!(machine.problems(), [name], "{said}");
    let (_, said) = machine.run(SETUP);
    assert!(!said.contains(NOTHING_TO_DO), "{name}: {said}");
}

#[test]
fn all_commands_agree_about_a_broken_machine() {
    std::thread::scope(|scope| {
        for breakages in BREAKAGES.chunks(2) {
            scope.spawn(|| breakages.iter().copied().for_each(assert_agreement));
        }
    });
}

#[test]
fn a_healthy_machine_has_no_problem_even_if_it_cannot_reach_its_own_addresses() {
    let mut machine = Installation::new();
    let (_, said) = machine.run(SETUP);
    assert!(said.contains(NOTHING_TO_DO), "{said}");

    unreachable_remote(&mut machine);
    behind_nat(&mut machine);
    machine.wait_for("connect to vpn.test, UDP 1194 (not checked from here)");
    for command in COMMANDS.into_iter().chain(["mint --user alice"]) {
        let (has_failed, said) = machine.run(command);
        assert!(!has_failed && !said.contains("warning"), "{command}: {said}");
    }
}

#[test]
fn the_plan_of_a_first_setup_shows_the_current_directory_as_an_absolute_path() {
    let machine = Installation::new();
    let dir = machine.dir.path().canonicalize().unwrap().join("bin");
    let vpn = machine.path("demo/openvpn");
    let setup = format!(
        "{SETUP} --public-url https://127.0.0.1:{} --openvpn {}",
        free_port(),
        vpn.display()
    );
    let said = jeton(&dir, &Vec::from_iter(setup.split(' '))).output().unwrap();
    let said = text(&said.stdout) + &text(&said.stderr);
    assert!(said.contains(&format!("create {}/jeton.toml", dir.display())), "{said}");
}

#[test]
fn mint_mentions_an_address_that_has_stopped_answering_until_it_is_ignored() {
    let mut machine = Installation::new();
    lapsed_remote(&mut machine);
    lapsed_url(&mut machine);
    machine.edit(CONFIG, "probe = false", "probe = false\nignore = []");
    for name in ["links-unreachable", "vpn-address-unreachable"] {
        assert!(machine.wait_for(name).contains("NO LONGER reached"));
        let (_, said) = machine.run("mint --user alice");
        assert!(said.contains(&format!("warning: {name}")), "{said}");
        machine.change(CONFIG, "ignore = [", &format!("ignore = [\"{name}\", "));
    }
    machine.wait_for("No problems");
}

#[test]
fn doctor_judges_the_url_alike_if_it_cannot_ask_the_service() {
    let mut machine = Installation::new();
    machine.edit(CONFIG, "\nsigning =", "\n# ");
    let (has_failed, said) = machine.run("doctor");
    assert!(!has_failed, "{said}");

    wrong_port(&mut machine);
    let (has_failed, said) = machine.run("doctor");
    assert!(has_failed && said.contains("links: no link works"), "{said}");
}

#[test]
fn only_doctor_warns_about_a_server_without_any_management_interface() {
    const SERVER: &str = "demo/openvpn/server.conf";
    let machine = Installation::new();
    let warns = || {
        let (has_failed, said) = machine.run("doctor");
        assert!(!has_failed, "{said}");
        said.contains("management-socket-unusable: server.conf has no management interface")
    };
    assert!(!warns());

    machine.edit(SERVER, "\nmanagement ", "\n# management ");
    assert!(warns());
    assert_eq!(machine.problems(), [""; 0]);

    let settings = machine.read(CONFIG);
    for line in ["ignore = ['management-socket-unusable']", "management = ['unix:///run/vpn.sock']"]
    {
        machine
            .write(CONFIG, &settings.replace("\n[openvpn]\n", &format!("\n[openvpn]\n{line}\n")));
        assert!(!warns(), "{line}");
    }
}

#[test]
fn a_pki_that_a_setting_names_counts_like_one_beside_the_server() {
    let mut machine = Installation::new();
    machine.service = None;
    let pki = machine.path("home/admin/easy-rsa/pki");
    fs::create_dir_all(pki.parent().unwrap()).unwrap();
    fs::rename(machine.path("demo/openvpn/pki"), &pki).unwrap();
    fs::create_dir(machine.path("demo/openvpn/pki")).unwrap();
    for file in ["ca.crt", "crl.pem"] {
        fs::copy(pki.join(file), machine.path("demo/openvpn/pki").join(file)).unwrap();
    }
    let setting = format!("probe = false\npki = '{}'", pki.display());
    machine.change(CONFIG, "probe = false", &setting);
    let (_, said) = machine.run("user block nobody --wait 0");
    assert!(said.contains("nobody") && !said.contains("other-ca-trusted"), "{said}");

    let index = fs::read_to_string(pki.join("index.txt")).unwrap();
    let row = "R\t20990101000000Z\t250101000000Z\t7A\tunknown\t/CN=olga\n";
    fs::write(pki.join("index.txt"), index + row).unwrap();
    let remedy = format!("cd {} && ", pki.parent().unwrap().display());
    for said in [machine.wait_for("pki-revocations-missing"), machine.run("doctor").1] {
        assert!(said.contains("(\"olga\")") && said.contains(&remedy), "{said}");
    }
}

#[test]
fn a_chain_of_iptables_gets_the_command_of_the_iptables_that_manages_it() {
    let mut machine = Installation::new();
    closed_firewall(&mut machine);
    fs::remove_file(machine.path("bin/ufw")).unwrap();
    let install = |program: &str, output: &str| {
        let file = format!("bin/{program}");
        machine.write(&file, &format!("#!/bin/sh\necho '{output}'\n"));
        fs::set_permissions(machine.path(&file), Permissions::from_mode(0o755)).unwrap();
    };
    let hook = "type filter hook input priority filter; policy drop;";
    install("nft", &format!("table ip filter {{\n\tchain INPUT {{\n\t\t{hook}\n\t}}\n}}"));
    machine.wait_for("nft insert rule ip filter INPUT");

    for (variant, program) in [("nf_tables", "iptables"), ("legacy", "iptables-nft")] {
        install("iptables", &format!("iptables v1.8.7 ({variant})"));
        install(&format!("{program}-save"), "*filter\n:INPUT DROP [0:0]\nCOMMIT");
        let said = machine.wait_for(&format!(": {program} -I INPUT"));
        assert!(!said.contains("nft insert"), "{said}");
    }
}

#[test]
fn reads_the_firewall_in_english_whatever_the_language_is() {
    let mut machine = Installation::new();
    closed_firewall(&mut machine);
    let translated = "#!/bin/sh\n[ -z \"$LANGUAGE\" ] || exec echo 'Estado: ativo'\n";
    machine.edit("bin/ufw", "#!/bin/sh\n", translated);
    let mut status = jeton(&machine.path("node"), &["status"]);
    let output = status.env("PATH", machine.path("bin")).env("LANGUAGE", "pt_BR").output().unwrap();
    let said = text(&output.stdout) + &text(&output.stderr);
    assert!(said.contains("links-port-closed"), "{said}");
}

#[test]
fn status_names_an_expired_root_that_keeps_the_service_from_starting() {
    let mut machine = Installation::new();
    machine.service = None;
    expired_root(&mut machine);
    machine.wait_for("certificate-expired: the root CA");
}

#[test]
fn status_points_to_the_doctor_if_the_service_is_down() {
    let mut machine = Installation::new();
    machine.service = None;
    let (has_failed, said) = machine.run("status");
    assert!(has_failed && said.lines().last().unwrap().contains("`jeton doctor`"), "{said}");
}

#[test]
fn each_command_tells_a_failed_certificate_order_once() {
    const FAILED: &str = "certificate was not issued";
    let mut machine = Installation::new();
    // Nothing listens at this ACME server's port.
    let directory = format!("https://127.0.0.1:{}/directory", free_port());
    let acme = format!("\n[acme]\nagree_to_terms = true\ndirectory = '{directory}'\n");
    machine.write(CONFIG, &(machine.read(CONFIG) + &acme));
    machine.restart();
    machine.wait_for(FAILED);

    let (_, said) = machine.run("doctor");
    assert_eq!(said.matches(FAILED).count(), 1, "{said}");
    let (has_failed, said) = machine.run("setup --yes --dir .");
    assert!(has_failed && said.matches(FAILED).count() == 1, "{said}");
    assert!(!said.contains("links:") && !said.contains("doctor"), "{said}");
}
