//! `jeton setup --join` on a VPN host, with real services on threads of the test.

use std::cell::RefCell;
use std::net::{SocketAddr, TcpListener};
use std::process::Command;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::probe::routes::wait;
use jeton_service::node::Node;
use tokio_util::sync::CancellationToken;

use super::{ModelMachine, changing_nothing, installed, pipe, setup, terminal, vpn_host};
use crate::client::AdminClient;
use crate::client::health::{self, ProxyHeader};
use crate::cluster;
use crate::host::model_programs;
use crate::host::plan::ChangeKind::*;
use crate::host::plan::{Due, TaskKind};
use crate::host::settings_file::SettingsEdit;

fn free_address() -> SocketAddr {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

/// The service of a model machine. It stops when it is dropped.
pub(super) struct RunningService {
    pub(super) client: AdminClient,
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

impl RunningService {
    /// Returns a machine with links on a free port, and with these further `settings`.
    pub(super) fn prepare(settings: &str) -> ModelMachine {
        let model = installed(&format!("--public-url https://{}", free_address()));
        model.machine.append("node/jeton.toml", settings);
        model
    }

    pub(super) fn start(model: &ModelMachine) -> Self {
        // The service must not take a fixed port, nor contact the address of the model's VPN server.
        let settings = [("admin.listen", "127.0.0.1:0".into()), ("openvpn.probe", false.into())];
        let settings = settings.map(|(name, value)| (name.to_owned(), Some(value)));
        SettingsEdit::new(&model.config().unwrap(), &settings).unwrap().write().unwrap();

        let (config, stop) = (model.config().unwrap(), CancellationToken::new());
        let (stopped, (opened, is_open)) = (stop.clone(), mpsc::channel());
        let serve = move || async move {
            let node = Box::pin(Node::open(config)).await.unwrap();
            opened.send(()).unwrap();
            Box::pin(node.serve(stopped, async || std::future::pending().await)).await.unwrap();
        };
        let thread =
            thread::spawn(move || tokio::runtime::Runtime::new().unwrap().block_on(serve()));
        is_open.recv().unwrap();
        let url = health::local(&model.config().unwrap().public);
        let is_ready =
            || health::ask(&url, ProxyHeader::default()).is_ok_and(|(status, _)| status == 200);
        wait(Duration::from_secs(60), is_ready);
        assert!(is_ready(), "{:?}", health::ask(&url, ProxyHeader::default()));
        let client =
            AdminClient::open(&model.config().unwrap(), None, &PassphraseArgs::default()).unwrap();
        Self { client, stop, thread: Some(thread) }
    }
}

impl Drop for RunningService {
    fn drop(&mut self) {
        self.stop.cancel();
        self.thread.take().unwrap().join().unwrap();
    }
}

/// A running service creates and removes temporary files in its PKI, which would make `cp` fail.
fn start_after_copying_pki(from: &ModelMachine, to: &ModelMachine) -> RunningService {
    let paths = [from.machine.path("vpn/pki"), to.machine.path("vpn")];
    assert!(Command::new("cp").arg("-a").args(paths).status().unwrap().success());
    RunningService::start(from)
}

fn is_revoked(model: &ModelMachine, user: &str) -> bool {
    let index = model.machine.read("vpn/pki/index.txt");
    index.lines().any(|line| line.starts_with('R') && line.ends_with(user))
}

#[test]
fn a_vpn_host_with_an_old_pki_revokes_a_blocked_user_after_consent_to_that_step() {
    let first = RunningService::prepare(&format!(
        "[cluster]\nlisten = '{0}'\naddress = '{0}'",
        free_address()
    ));
    let mut second = vpn_host(false);
    let service = start_after_copying_pki(&first, &second);
    crate::client::blocks::block(&service.client, &["bob".parse().unwrap()]).unwrap();
    let passphrase = PassphraseArgs::default();
    let invitation = cluster::invite(
        &first.config().unwrap(),
        &service.client,
        (None, false),
        &passphrase,
        |_| (),
    );
    let join = format!(
        "--join {} --address {1} --listen {1}",
        invitation.unwrap().line.as_str(),
        free_address()
    );

    for (options, console) in [("--dry-run", pipe()), ("", terminal(&["n"]))] {
        let run =
            changing_nothing(&second, || setup(&second, &format!("{join} {options}"), console));
        assert_eq!(run.failure.is_none(), options == "--dry-run");
    }
    let run = setup(&second, &join, terminal(&[])).succeeded();
    let expected = [Join, StoreSecrets, AddServers, AllowRevokingInPki, AddLines, RestartServers];
    assert!(expected.iter().all(|kind| run.changes().contains(kind)), "{}", run.screen);
    assert!(
        run.tasks(Due::Now).contains(&TaskKind::StartService)
            && second.arguments("management").is_some()
    );
    assert!(second.config().unwrap().acme.is_none());

    // Both machines of this test share one network.
    let listen = [("public.listen".to_owned(), Some(free_address().to_string().into()))];
    SettingsEdit::new(&second.config().unwrap(), &listen).unwrap().write().unwrap();
    let _joined = RunningService::start(&second);
    second.is_started = true;
    // The consent to finish the join does not cover the revocations, which have a plan of their own.
    let run = setup(&second, "", terminal(&["y", "n"]));
    assert_eq!(run.changes(), [TestDownload, FinishJoin, ApplyBlocks], "{}", run.screen);
    assert!(run.failure.is_some() && !is_revoked(&second, "bob"));

    let run = setup(&second, "--yes", pipe()).succeeded();
    assert!(run.step(ApplyBlocks).unwrap().text().contains("bob"));
    let revoked = ["alice", "bob"].map(|user| is_revoked(&second, user));
    assert_eq!(revoked, [false, true], "{}", run.screen);
    assert_eq!(run.problems, ["pki-may-be-old"]);
    assert!(
        !second.machine.path("node/unfinished-join").exists() && !run.says_nothing_changes(),
        "{}",
        run.screen
    );
    assert!(setup(&second, "--yes", pipe()).succeeded().changes().is_empty());
}

#[test]
fn a_rule_for_the_other_node_does_not_leave_the_port_of_the_cluster_closed() {
    let address = free_address();
    let first =
        RunningService::prepare(&format!("[cluster]\nlisten = '{address}'\naddress = '{address}'"));
    let second = vpn_host(true);
    let service = start_after_copying_pki(&first, &second);

    for (rule, effect) in
        [("Anywhere  ALLOW IN  192.0.2.7", "allows"), ("22/tcp  ALLOW IN  192.0.2.7", "closes")]
    {
        model_programs::set_ufw_rules(rule);
        let (config, passphrase) = (first.config().unwrap(), PassphraseArgs::default());
        let (said, own_address) = (RefCell::new(String::new()), address.to_string());
        let report = |line: &str| said.borrow_mut().push_str(line);
        let invitation = cluster::invite(
            &config,
            &service.client,
            (Some(&own_address), false),
            &passphrase,
            report,
        )
        .unwrap();
        let expected = format!("ufw {effect} TCP port {}", address.port());
        assert!(said.borrow().contains(&expected), "{said:?}");

        let own = free_address();
        let line = invitation.line.as_str();
        let join = format!("--join {line} --address {own} --listen {own} --dry-run");
        let screen = setup(&second, &join, pipe()).succeeded().screen;
        assert!(screen.contains(&format!("ufw {effect} TCP port {}", own.port())), "{screen}");
    }
}
