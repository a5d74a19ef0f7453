//! Nodes that join by the shared secret, as processes on loopback.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use jeton_core::token::UnixSeconds;
use jeton_ledger::raft::{Identity, LedgerCopy};
use jeton_service::node::config::without_setting;
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::process::{Running, TIMEOUT, fetch, free_port, jeton, link_in, text};

const SECRET: &str = "0123456789abcdef0123456789abcdef";

/// A directory, and the variables of every command that runs in it.
struct Node {
    dir: TempDir,
    variables: BTreeMap<&'static str, String>,
}

fn free_address() -> String {
    format!("127.0.0.1:{}", free_port())
}

impl Node {
    fn new() -> Self {
        let node = Self { dir: tempfile::tempdir().unwrap(), variables: BTreeMap::new() };
        fs::write(node.path("secret"), SECRET).unwrap();
        node.with("CLUSTER_SECRET_FILE", "secret").with("PUBLIC_LISTEN", &free_address())
    }

    fn persistent() -> Self {
        Self::new().with("CLUSTER_LISTEN", &free_address()).with("ADMIN_LISTEN", "off")
    }

    /// Returns a node with a ledger, whose profiles come from a PKI.
    fn with_pki() -> Self {
        let node = Self::persistent();
        node.succeeds(&format!(
            "init --demo --dir . --public-url https://{}",
            node.get("PUBLIC_LISTEN")
        ));
        node
    }

    /// Returns a node with a ledger, which issues a certificate for each device.
    fn issuing() -> Self {
        let node = Self::persistent();
        node.succeeds("init --demo --dir demo");
        node.succeeds(&format!(
            "init --dir . --openvpn demo/openvpn --issue --public-url https://{}",
            node.get("PUBLIC_LISTEN")
        ));
        let settings = without_setting(&node.read("jeton.toml"), "openvpn.config").unwrap();
        fs::write(node.path("jeton.toml"), settings).unwrap();
        node
    }

    fn ephemeral(peer: &Self) -> Self {
        Self::new().with("CLUSTER_EPHEMERAL", "true").through(peer)
    }

    fn through(self, peer: &Self) -> Self {
        self.with("CLUSTER_PEERS", peer.get("CLUSTER_LISTEN"))
    }

    fn with(mut self, name: &'static str, value: &str) -> Self {
        self.variables.insert(name, value.to_owned());
        self
    }

    fn get(&self, name: &str) -> &str {
        self.variables.get(name).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn append(&self, name: &str, lines: &str) {
        fs::write(self.path(name), self.read(name) + lines).unwrap();
    }

    fn identity(&self) -> Option<Identity> {
        Identity::read(&self.path("ledger")).ok()
    }

    fn command(&self, line: &str) -> Command {
        let mut command = jeton(self.dir.path(), &line.split_whitespace().collect::<Vec<_>>());
        command.envs(self.variables.iter().map(|(name, value)| (format!("JETON_{name}"), value)));
        command.env("TMPDIR", self.dir.path());
        command
    }

    fn works(&self, line: &str) -> bool {
        self.command(line).output().unwrap().status.success()
    }

    #[track_caller]
    fn succeeds(&self, line: &str) -> String {
        let output = self.command(line).output().unwrap();
        assert!(
            output.status.success(),
            "{line}: {}{}",
            text(&output.stdout),
            text(&output.stderr)
        );
        text(&output.stdout)
    }

    fn start(&self) -> Running {
        let [out, log] = ["out", "log"].map(|name| File::create(self.path(name)).unwrap());
        Running(self.command("serve --wait").stdout(out).stderr(log).spawn().unwrap())
    }

    #[track_caller]
    fn serve(&self) -> Running {
        let running = self.start();
        self.await_ready();
        running
    }

    #[track_caller]
    fn await_ready(&self) {
        self.eventually(|| self.works("healthcheck"));
    }

    #[track_caller]
    fn await_log(&self, words: &str) {
        self.eventually(|| self.read("log").contains(words));
    }

    #[track_caller]
    fn eventually(&self, holds: impl Fn() -> bool) {
        let started = Instant::now();
        while !holds() {
            assert!(started.elapsed() < TIMEOUT, "{}", self.read("log"));
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    fn mint(&self, uses: u32) -> String {
        link_in(&self.succeeds(&format!("mint --user alice --uses {uses}")))
    }

    /// Fetches this node's `link` from the node `at`, which must have the same HTTPS certificate.
    fn fetch_at(&self, at: &Self, link: &str) -> (u16, String) {
        let path = link.splitn(4, '/').last().unwrap();
        fetch(self.dir.path(), &format!("https://{}/{path}", at.get("PUBLIC_LISTEN")))
    }

    fn reports(&self, problem: &str) -> bool {
        text(&self.command("status").output().unwrap().stdout).contains(problem)
    }

    fn member_count(&self) -> usize {
        let status: Value = self.succeeds("cluster status --format json").parse().unwrap();
        status.get("members").and_then(Value::as_array).unwrap().len()
    }
}

#[test]
fn a_download_node_waits_for_the_right_secret_shares_the_count_and_leaves_nothing() {
    let first = Node::issuing();
    let node = Node::ephemeral(&first);
    fs::write(node.path("secret"), SECRET.replace('0', "x")).unwrap();
    node.succeeds("config check");
    let mut running = node.start();
    node.await_log("does not answer");
    let _first = first.serve();
    node.await_log("does not share a secret");
    assert_eq!(first.member_count(), 1);
    first.append("secret", &format!("\n{}", node.read("secret")));
    node.await_ready();

    let link = first.mint(1);
    let (status, profile) = first.fetch_at(&node, &link);
    assert!(status == 200 && profile.contains("<cert>"), "{status}");
    assert_eq!(first.fetch_at(&first, &link).0, 410);
    first.succeeds("cluster status --check");

    running.signal(Signal::TERM);
    assert!(running.0.wait().unwrap().success());
    assert_eq!(first.member_count(), 1);
    assert!(node.read("out").contains("delivered"));
    assert!(first.read("audit.jsonl").contains("by the shared secret"));
    assert_eq!(fs::read_dir(node.dir.path()).unwrap().count(), ["log", "out", "secret"].len());
}

#[test]
fn a_download_node_follows_the_voters_and_is_unready_without_a_signer() {
    let first = Node::issuing();
    let (voter, node) = (first.serve(), Node::ephemeral(&first));
    let _running = node.serve();
    first.succeeds("key new");
    first.append("demo/openvpn/client-template.txt", "mute 77\n");
    voter.signal(Signal::HUP);
    let link = first.mint(1_000);
    node.eventually(|| first.fetch_at(&node, &link).1.contains("mute 77"));

    // Only a restart applies this setting.
    drop(voter);
    first.append("jeton.toml", "\n[share]\nname = \"Umbrella\"\n");
    let voter = first.serve();
    node.eventually(|| node.read("log").matches("joined the cluster").count() == 2);
    node.await_ready();
    let page = link.replace("/rest/GetProfileViaToken?token=", "/t/");
    assert!(first.fetch_at(&node, &page).1.contains("Umbrella"));

    fs::remove_file(first.path("ca/ca.key")).unwrap();
    voter.signal(Signal::HUP);
    node.eventually(|| first.fetch_at(&node, "https://127.0.0.1/readyz").1.contains("sign"));
    node.await_log("no node can sign");
    assert!(first.reports("no-signer"));
}

#[test]
fn a_download_node_with_users_keys_drops_a_key_at_once_but_adds_one_only_at_its_start() {
    let first = Node::with_pki();
    let voter = first.serve();
    let node =
        Node::ephemeral(&first).with("PROFILES_PKI", first.path("openvpn/pki").to_str().unwrap());
    let running = node.serve();
    let old_link = first.mint(1_000);
    assert_eq!(first.fetch_at(&node, &old_link).0, 200);

    fs::remove_dir_all(first.path("keys/trusted/profile")).unwrap();
    first.succeeds("key new");
    voter.signal(Signal::HUP);
    node.eventually(|| first.fetch_at(&node, &old_link).0 == 404);
    let new_link = first.mint(1);
    assert_eq!(first.fetch_at(&node, &new_link).0, 503);

    // Joining again is not a restart, because other nodes can cause it.
    let log = node.read("log");
    let id = log.split_whitespace().find_map(|word| word.strip_prefix("node_id=")).unwrap();
    first.succeeds(&format!("cluster remove {id}"));
    node.eventually(|| node.read("log").matches("restart this node").count() == 2);

    drop(running);
    let _running = node.serve();
    assert_eq!(first.fetch_at(&node, &new_link).0, 200);
}

#[test]
fn an_empty_node_joins_can_administer_and_returns_after_its_removal() {
    let first = Node::issuing();
    let (_first, node) = (first.serve(), Node::persistent().through(&first));
    for command in ["init --dir .", "ledger new", "ledger restore backup"] {
        let output = node.command(&format!("{command} --others-are-gone")).output().unwrap();
        assert!(text(&output.stderr).contains("running cluster"), "{command}");
    }

    let running = node.serve();
    assert_eq!(first.fetch_at(&node, &first.mint(1)).0, 200);
    node.succeeds("cluster invite");
    assert!(!node.works("mint --user alice") && !node.path("ca/ca.key").exists());

    drop(running);
    let before = node.identity().unwrap();
    first.succeeds(&format!("cluster remove {}", before.node_id));
    let _running = node.serve();
    assert_ne!(node.identity().unwrap().node_id, before.node_id);
    assert_eq!(node.member_count(), 2);
}

#[test]
fn a_former_member_joins_only_its_own_ledger_and_only_once_it_is_removed() {
    let (first, stranger, node) = (Node::with_pki(), Node::with_pki(), Node::persistent());
    let _running = [first.serve(), stranger.serve()];
    let join = |by: &Node| format!("cluster join --dir . {}", by.succeeds("cluster invite"));
    node.succeeds(&join(&first));
    let before = node.identity().unwrap();
    assert!(!node.works(&join(&first)));
    first.succeeds(&format!("cluster remove {}", before.node_id));
    assert!(!node.works(&join(&stranger)));
    assert_eq!(node.identity(), Some(before));

    node.succeeds(&join(&first));
    assert_ne!(node.identity(), Some(before));
    fs::remove_dir_all(node.path("ledger")).unwrap();
    assert!(!node.works(&join(&stranger)));
}

#[test]
fn one_init_starts_a_waiting_cluster_whose_mounted_keys_may_have_older_links() {
    let mounted = Node::with_pki();
    let path = |name| mounted.path(name).to_str().unwrap().to_owned();
    let pod = || {
        Node::persistent()
            .with("KEYS_TRUSTED", &path("keys/trusted"))
            .with("PROFILES_SOURCE", "easy-rsa")
            .with("PROFILES_PKI", &path("openvpn/pki"))
            .with("PROFILES_TEMPLATE", &path("openvpn/client-template.txt"))
    };
    let (one, two) = (pod(), pod());
    let peers = [one.get("CLUSTER_LISTEN"), two.get("CLUSTER_LISTEN")].join(",");
    let url = format!("https://{}", one.get("PUBLIC_LISTEN"));
    let [one, two] =
        [one, two].map(|node| node.with("CLUSTER_PEERS", &peers).with("PUBLIC_URL", &url));
    let older_link = mounted.mint(1);
    assert!(!one.works("init --dir ."), "a silent peer may have a ledger");

    let _running = [one.start(), two.start()];
    one.await_log("no peer has a ledger");
    one.succeeds("init --dir .");
    assert!(!two.works("init --dir ."));
    two.await_ready();
    assert_eq!(one.fetch_at(&two, &older_link).0, 410);
    let born_at = |node: &Node| -> UnixSeconds { node.identity().unwrap().born_at };
    assert!(born_at(&one) >= born_at(&mounted).plus(60));
    assert_eq!([one.member_count(), two.member_count()], [2, 2]);
}

#[test]
fn a_download_node_that_nobody_reaches_is_only_told_to_set_its_address() {
    let first = Node::issuing();
    let node = Node::ephemeral(&first)
        .with("CLUSTER_LISTEN", &free_address())
        .with("CLUSTER_ADDRESS", &free_address());
    let _running = [first.serve(), node.start()];
    node.await_log("set `cluster.address`");
    let log = node.read("log");
    assert!(!log.contains("ca_key") && !log.contains("cluster remove"), "{log}");
}

#[test]
fn voters_report_their_only_signer_and_the_last_one_saves_its_blocks_even_after_a_crash() {
    let first = Node::issuing().with("CLUSTER_ELECTION_TIMEOUT_MS", "1000");
    let signer = first.serve();
    let [second, third] = [(); 2].map(|()| {
        let mut node = Node::persistent();
        node.variables.remove("CLUSTER_SECRET_FILE");
        let (line, address) = (first.succeeds("cluster invite"), node.get("CLUSTER_LISTEN"));
        node.succeeds(&format!("setup --dir . --yes --join {line} --address {address}"));
        node
    });
    let others = [second.serve(), third.serve()];
    first.eventually(|| first.works("cluster promote --all"));
    second.eventually(|| second.reports("single-signer") && second.reports("single-admitter"));

    drop(signer);
    second.eventually(|| second.reports("no-signer"));
    // The first node had the public port, so `setup` has chosen plain HTTP for this one.
    let readiness = format!("http://{}/readyz", second.get("PUBLIC_LISTEN"));
    second.eventually(|| fetch(first.dir.path(), &readiness).0 == 200);
    // The command fails, because no VPN server confirms the block.
    second.eventually(|| {
        second.works("user block alice --wait 0");
        text(&second.command("user list").output().unwrap().stdout).contains("alice")
    });

    // After a crash, the block is in the log, but not in the state that the node has applied.
    drop(others);
    let _running = second.start();
    second.eventually(|| second.works("ledger backup --others-are-gone saved"));
    let saved = LedgerCopy::read(&second.path("saved")).unwrap();
    assert_eq!((saved.state().access().blocked().len(), saved.others().len()), (1, 2));
    assert!(!second.works("ledger backup --others-are-gone saved"));
    let refused = second.command("ledger backup other").output().unwrap();
    assert!(text(&refused.stderr).contains("--others-are-gone") && !second.path("other").exists());
    assert!(!second.reports("no-signer"));
}
