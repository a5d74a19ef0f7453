//! `jeton cluster invite` and `jeton setup` with two nodes on loopback, and without a VPN server.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;

use jeton_core::keyring::encode_public;
use jeton_core::token::SigningKey;
use jeton_service::node::config::{with_value, without_setting};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::process::{Running, free_port, jeton, run, text};

const SETUP: &str = "setup --dir . --yes";

struct Node {
    dir: TempDir,
    /// The address of the cluster listener.
    address: String,
}

fn free_address() -> String {
    format!("127.0.0.1:{}", free_port())
}

impl Node {
    fn empty() -> Self {
        Self { dir: tempfile::tempdir().unwrap(), address: free_address() }
    }

    /// Returns a single node with its own CA. It does not listen for other nodes yet.
    fn single() -> Self {
        let node = Self::with_pki();
        node.set("openvpn.config", None);
        node
    }

    /// Returns such a node that also reads the demo's PKI, in which alice and bob have certificates.
    fn with_pki() -> Self {
        let node = Self::empty();
        node.succeeds("init --demo --dir demo");
        let url = format!("https://{}", free_address());
        node.succeeds(&format!("init --dir . --openvpn demo/openvpn --issue --public-url {url}"));
        let settings =
            node.read("jeton.toml").replace("\n[openvpn]\n", "\n[openvpn]\nprobe = false\n");
        fs::write(node.path("jeton.toml"), settings).unwrap();
        node.set("admin.listen", Some(&free_address()));
        node
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn serve(&self) -> Running {
        Running::serve(self.dir.path())
    }

    /// Runs a command, checks its exit code, and returns its stdout.
    #[track_caller]
    fn exits_with(&self, code: i32, command: &str) -> String {
        let output = run(self.dir.path(), &command.split_whitespace().collect::<Vec<_>>());
        assert_eq!(output.status.code(), Some(code), "{command}: {}", text(&output.stderr));
        text(&output.stdout)
    }

    #[track_caller]
    fn succeeds(&self, command: &str) -> String {
        self.exits_with(0, command)
    }

    /// Changes or removes a setting in jeton.toml.
    fn set(&self, name: &str, value: Option<&str>) {
        let old = self.read("jeton.toml");
        let new = match value {
            Some(value) => with_value(&old, name, &value.into()),
            None => without_setting(&old, name),
        };
        fs::write(self.path("jeton.toml"), new.unwrap()).unwrap();
    }

    fn join_command(&self, line: &str) -> String {
        format!("{SETUP} --join {line} --address {}", self.address)
    }

    /// Runs `command` without `--yes` on a terminal, and agrees to only one plan. Returns its stdout.
    #[track_caller]
    fn succeeds_on_terminal(&self, command: &str) -> String {
        let mut terminal = fs::File::options().read(true).write(true).open("/dev/ptmx").unwrap();
        // The terminal echoes these answers, so the command can read them from the same side.
        terminal.write_all(b"y\nn\n").unwrap();
        let words: Vec<_> = command.split_whitespace().filter(|word| *word != "--yes").collect();
        let mut command = jeton(self.dir.path(), &words);
        let output =
            command.stdin(terminal.try_clone().unwrap()).stderr(terminal).output().unwrap();
        assert!(output.status.success(), "{}", text(&output.stdout));
        text(&output.stdout)
    }

    fn member_count(&self) -> usize {
        let status: Value = self.succeeds("cluster status --format json").parse().unwrap();
        status.get("members").and_then(Value::as_array).unwrap().len()
    }
}

/// Returns a running node that listens for others.
fn inviter() -> (Node, Running) {
    let node = Node::single();
    node.set("cluster.listen", Some(&node.address));
    let running = node.serve();
    (node, running)
}

/// Returns a node that has joined with `line`, and has not started yet.
fn joined(line: &str) -> Node {
    let node = Node::empty();
    node.succeeds(&node.join_command(line));
    // Tests run at the same time, so their nodes must not share the default ports.
    node.set("public.listen", Some(&free_address()));
    node.set("admin.listen", Some(&free_address()));
    node
}

#[test]
fn the_first_invitation_opens_the_cluster_listener_if_its_port_is_free() {
    let node = Node::single();
    let taken = free_address();
    node.set("admin.listen", Some(&taken));
    let (running, before) = (node.serve(), node.read("jeton.toml"));
    let invite = format!("cluster invite --address {}", node.address);
    node.exits_with(1, "cluster invite");
    node.exits_with(1, &format!("cluster invite --address {taken}"));
    assert_eq!(node.read("jeton.toml"), before);

    // No service manager runs this node, so the command asks for a restart.
    node.exits_with(1, &invite);
    drop(running);
    let _running = node.serve();
    assert!(node.succeeds(&invite).starts_with(&format!("jeton-join:1:{}:", node.address)));
}

#[test]
fn only_a_signer_gets_the_key_of_the_ca_and_a_failed_join_keeps_the_invitation() {
    let (first, _running) = inviter();
    for (option, is_signer) in [("", false), ("--signer", true)] {
        let line = first.succeeds(&format!("cluster invite {option}"));
        let clashing = Node::empty();
        clashing
            .exits_with(1, &format!("{} --listen {}", clashing.join_command(&line), first.address));
        assert!(!clashing.path("ledger").exists());

        let node = joined(&line);
        assert_eq!(node.path("ca/ca.key").exists(), is_signer);
        assert_eq!(node.read("ca/ca.crt"), first.read("ca/ca.crt"));
    }
}

#[test]
fn a_new_member_follows_the_inviting_node_and_tests_a_download() {
    let (first, _running) = inviter();
    let line = first.succeeds("cluster invite --signer");
    let second = joined(&line);
    assert!(second.path("test-link").exists());
    let template = second.read("client-template.txt");
    fs::write(second.path("client-template.txt"), format!("{template}mute 9\n")).unwrap();
    // The service drops this key only if the command reloads it.
    let retired = second.path("keys/trusted/profile/retired.pem");
    fs::write(&retired, encode_public(SigningKey::from_seed(&[7; 32]).verifying_key())).unwrap();

    let _running = second.serve();
    second.succeeds(&second.join_command(&line));
    assert!(!second.path("test-link").exists() && !retired.exists());
    assert!(second.path("keys/signing").exists());
    assert_eq!(second.read("client-template.txt"), template);
}

#[test]
fn a_block_fails_for_a_typo_of_a_user_whom_only_the_other_node_knows() {
    let first = Node::with_pki();
    first.set("cluster.listen", Some(&first.address));
    let _running = first.serve();
    let second = joined(&first.succeeds("cluster invite"));
    let _running = second.serve();

    assert!(second.exits_with(1, "user block alcie").contains("did you mean alice?"));
    second.succeeds("user block elice");
}

#[test]
fn a_node_of_another_cluster_cannot_join_even_without_its_ledger() {
    let ((first, _running), (stranger, running)) = (inviter(), inviter());
    drop(running);
    let join = stranger.join_command(&first.succeeds("cluster invite")) + " --dry-run";
    stranger.exits_with(1, &join);
    fs::remove_dir_all(stranger.path("ledger")).unwrap();
    stranger.exits_with(1, &join);
}

#[test]
fn a_restored_member_joins_as_a_new_node_at_its_new_address() {
    let (first, _running) = inviter();
    let second = Node { address: free_address(), ..joined(&first.succeeds("cluster invite")) };
    fs::remove_dir_all(second.path("ledger")).unwrap();
    let join = second.join_command(&first.succeeds("cluster invite"));
    second.set("ledger.dir", Some("elsewhere"));
    second.exits_with(1, &join);
    second.set("ledger.dir", Some("ledger"));

    second.exits_with(1, &format!("{join} --listen {}", first.address));
    assert!(second.succeeds(&format!("{join} --dry-run")).contains(&second.address));

    second.succeeds(&join);
    assert!(second.read("jeton.toml").contains(&second.address));
    assert!(second.path("unfinished-join").exists() && second.path("ledger").exists());
    assert_eq!(first.member_count(), 3);
}

#[test]
fn only_a_join_on_a_terminal_takes_the_secret_with_which_a_wiped_node_returns() {
    let (first, secret) = (Node::single(), "5".repeat(32));
    fs::write(first.path("secret"), &secret).unwrap();
    first.set("cluster.listen", Some(&first.address));
    first.set("cluster.secret_file", Some("secret"));
    let _running = first.serve();
    let join = |node: &Node| node.join_command(&first.succeeds("cluster invite"));

    let scripted = Node::empty();
    let output = run(scripted.dir.path(), &join(&scripted).split_whitespace().collect::<Vec<_>>());
    assert!(text(&output.stderr).contains(&format!("peers = [\"{}\"]", first.address)));
    assert!(
        !scripted.path("cluster.secret").exists() && !scripted.read("jeton.toml").contains("peers")
    );
    fs::remove_dir_all(scripted.path("ledger")).unwrap();

    for node in [Node::empty(), scripted] {
        let plan = node.succeeds_on_terminal(&join(&node));
        assert!(plan.contains("the shared secret") && !plan.contains(&secret), "{plan}");
        assert_eq!(node.read("cluster.secret"), secret);

        node.set("public.listen", Some(&free_address()));
        node.set("admin.listen", Some("off"));
        // This is what a crash leaves just before a new ledger moves into place.
        fs::rename(node.path("ledger"), node.path(".jeton-init-1")).unwrap();
        let _running = node.serve();
        assert!(!node.path(".jeton-init-1").exists());
    }
}

#[test]
fn a_join_that_was_killed_while_its_files_moved_needs_no_new_invitation() {
    let ((first, _running), node) = (inviter(), Node::empty());
    let line = first.succeeds("cluster invite");
    let join = format!("cluster join {line} --dir . --listen {}", node.address);
    let id = node.succeeds(&join);
    let names = ["keys", "node-key", "tls", "jeton.toml"];
    for moved in 0..names.len() {
        fs::create_dir(node.path(".jeton-init-1")).unwrap();
        for name in names.iter().skip(moved) {
            fs::rename(node.path(name), node.path(".jeton-init-1").join(name)).unwrap();
        }
        assert_eq!(node.succeeds(&join), id);
    }
    assert_eq!(first.member_count(), 2);

    node.set("public.listen", Some(&free_address()));
    first.succeeds(&format!("cluster remove {id}"));
    node.succeeds(&node.join_command(&first.succeeds("cluster invite")));
    assert!(node.path("ledger.removed").exists());
    assert_eq!(first.member_count(), 2);
}

#[test]
fn setup_finishes_a_join_and_fails_while_a_new_key_is_not_confirmed() {
    let (first, running) = inviter();
    let second = joined(&first.succeeds("cluster invite"));
    fs::write(second.path("unfinished-join"), "").unwrap();
    let _running = second.serve();
    second.succeeds(&format!("{SETUP} --dry-run"));
    assert!(second.path("unfinished-join").exists());
    let said = second.succeeds(SETUP);
    assert!(said.contains("Ready.") && said.matches("The plan").count() == 1, "{said}");
    assert!(!second.path("unfinished-join").exists());
    second.exits_with(1, &format!("{SETUP} --public-url https://other.example.com"));

    let key = first.succeeds("key new");
    drop(running);
    second.exits_with(1, SETUP);
    let _running = first.serve();
    let trust = format!("{SETUP} --trust-key {key}");
    second.succeeds(&format!("{trust} --dry-run"));
    second.exits_with(1, SETUP);
    second.succeeds(&trust);
    assert!(!second.succeeds(SETUP).contains("The plan"));
}

#[test]
fn a_member_with_a_vpn_server_follows_and_plans_for_that_server_in_one_run() {
    let (first, _running) = inviter();
    let second = joined(&first.succeeds("cluster invite"));
    let retired = second.path("keys/trusted/profile/retired.pem");
    fs::write(&retired, encode_public(SigningKey::from_seed(&[7; 32]).verifying_key())).unwrap();
    let _running = second.serve();
    second.set("openvpn.config", first.path("demo/openvpn/server.conf").to_str());

    let plans = second.succeeds(&format!("{SETUP} --dry-run"));
    let (_, after_following) = plans.split_once("refuse the links of the key").unwrap();
    assert!(after_following.contains("server.conf") && retired.exists(), "{plans}");
}
