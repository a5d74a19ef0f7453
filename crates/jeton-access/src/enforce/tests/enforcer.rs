//! The order of the steps at one server, and what is reported after each.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use jeton_api::json::connections::ConnectionOrders;
use jeton_api::json::enforcement::{DesiredState, RevokedBy, ServerFacts};
use jeton_core::token::UserName;
use jeton_ledger::{DownloadSerial, RevocationPosition, RevokedDates};
use jeton_net::wake::{HELPER_RECHECK, Waiter};
use jeton_openvpn::server::ManagementSettings;
use jeton_openvpn::server::ServerFaultKind::{self, Finding, Passing, Restart};
use tokio_util::sync::CancellationToken;

use super::management::FakeManagement;
use super::site::{NOW, Site, TestPki, chmod, read, revoked_in, write};
use crate::enforce::pki::disconnect_users;
use crate::enforce::{EnforcementSettings, EnforcementTarget as _, Enforcer, instance_names};
use crate::people::connections::ConnectionReporter;

const CRL: &str = "crl-verify crl.pem";
const GATE: &str = "script-security 2\ntls-crypt-v2-verify \"/bin/true gate --rules gate.rules\"";
const NO_RULES: &str = "jeton download rules 1\nend\n";
const RULES: &str = "jeton download rules 1\nuser 90 mira\nend\n";

/// The time at which the server's configuration was last changed.
const EDITED_AT: u64 = 1_000;

/// A server to which two devices of mira and one of olga are connected.
struct Server {
    site: Site,
    ca: TestPki,
    management: FakeManagement,
    settings: EnforcementSettings,
    enforcer: Enforcer,
}

impl Server {
    fn new(lines: &str) -> Self {
        let site = Site::new();
        let ca = site.pki("ca");
        let management = FakeManagement::listen(&site.path("socket"));
        management.list(&["mira.01010101 mira.02020202 olga"]);
        let file = site.path("server.conf");
        let settings = EnforcementSettings {
            ca_cert: Some(ca.path("ca.crt")),
            servers: vec![file.clone()],
            ..EnforcementSettings::default()
        };
        let enforcer = Enforcer::new("server.conf".to_owned(), file);
        let server = Self { site, ca, management, settings, enforcer };
        server.edit(lines, EDITED_AT);
        server
    }

    fn edit(&self, lines: &str, at: u64) {
        let lines = format!("management {} unix\n{lines}", self.site.path("socket").display());
        let file = File::open(self.site.server("server", &self.ca, &lines)).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_secs(at)).unwrap();
    }

    fn restart_jeton(&mut self) {
        self.enforcer = Enforcer::new("server.conf".to_owned(), self.site.path("server.conf"));
    }

    /// Returns the state in which mira's first `count` devices are revoked.
    fn revoking(&self, count: u8) -> DesiredState {
        let dates = RevokedDates { ended_at: NOW.minus(100), not_after: NOW.plus(500) };
        let serials = (1..=count).map(|number| (DownloadSerial([number; 16]), dates)).collect();
        let date = NOW.minus(100).plus(count.into());
        DesiredState {
            version: count.to_string(),
            position: RevocationPosition(count.into()),
            revoked_by: RevokedBy::Certificate,
            crl: Some(self.ca.authority().crl(&serials, date).unwrap()),
            rules: RULES.to_owned(),
            users: [UserName::new("mira").unwrap()].into(),
            ..DesiredState::default()
        }
    }

    fn apply(&mut self, desired: &DesiredState) -> ServerFacts {
        self.enforcer.configure(&self.settings);
        self.enforcer.apply(desired, NOW)
    }

    /// Returns the kind of the fault, and the clients that were disconnected.
    fn round(&mut self, desired: &DesiredState) -> (Option<ServerFaultKind>, String) {
        (self.apply(desired).fault.map(|fault| fault.kind), self.management.take_killed())
    }
}

#[test]
fn disconnects_a_revoked_device_once_even_across_a_restart_of_jeton() {
    let mut server = Server::new(CRL);
    let desired = server.revoking(1);
    assert_eq!(server.round(&desired), (None, "mira.01010101".to_owned()));
    assert_eq!(revoked_in(&server.site.path("crl.pem")), [1]);
    assert_eq!(server.enforcer.disconnected_until(), RevocationPosition(1));
    assert_eq!(server.round(&desired), (None, String::new()));

    server.restart_jeton();
    assert_eq!(server.round(&desired), (None, String::new()));
    server.enforcer.disconnect_again(RevocationPosition(9));
    assert_eq!(server.round(&desired), (None, String::new()));
    server.enforcer.disconnect_again(RevocationPosition(0));
    assert_eq!(server.round(&desired), (None, "mira.01010101".to_owned()));
}

#[test]
fn a_closed_tunnel_is_reported_at_once_although_the_server_still_lists_it() {
    let mut server = Server::new(&format!("{CRL}\nstatus status.log"));
    let (file, settings) = (server.site.path("server.conf"), ManagementSettings::default());
    let reporter = ConnectionReporter::for_server(String::new(), file.clone(), settings.clone());
    let (stop, (sender, lists)) = (CancellationToken::new(), mpsc::channel());
    let waiter = Waiter::without_service(&stop);
    let _stop_on_drop = stop.drop_guard();
    thread::spawn(move || {
        reporter.run(waiter, |report| {
            if let Some(clients) = report.clients {
                sender.send(clients.join(" ")).ok()?;
            }
            Some(ConnectionOrders::List(false))
        });
    });
    let list_after = |last: &str| loop {
        let list = lists.recv_timeout(HELPER_RECHECK / 2).unwrap();
        if list != last {
            return list;
        }
    };

    let all = list_after("");
    assert_eq!(all, "mira.01010101 mira.02020202 olga");
    server.round(&server.revoking(1));
    assert_eq!(list_after(&all), "mira.02020202 olga");

    let names = ["mira.01010101", "mira.02020202", "olga", "paul"];
    server.management.list(&[&names.join(" ")]);
    let rows = names.map(|name| format!("CLIENT_LIST,{name}\n")).concat();
    let status = format!("HEADER,CLIENT_LIST,Common Name\n{rows}GLOBAL_STATS\n");
    write(&server.site.path("status.log"), &status);
    assert_eq!(list_after("mira.02020202 olga"), "mira.02020202 olga paul");

    disconnect_users(&[file], &settings, &[UserName::new("olga").unwrap()].into());
    assert_eq!(list_after("mira.02020202 olga paul"), "mira.02020202 paul");
}

#[test]
fn disconnects_no_client_that_could_come_back() {
    let without_crl: fn(&mut DesiredState) = |desired| desired.crl = None;
    for (why, lines, change, fault) in [
        ("no CRL was signed", CRL, without_crl, Passing),
        ("the server reads no CRL", "", |_| {}, Finding),
        ("the server asks no gate", CRL, |desired| desired.revoked_by = RevokedBy::TlsKey, Finding),
        ("the rules are unreadable", &format!("{CRL}\n{GATE}"), |it| it.rules.clear(), Passing),
    ] {
        let mut server = Server::new(lines);
        let mut desired = server.revoking(1);
        change(&mut desired);
        assert_eq!(server.round(&desired), (Some(fault), String::new()), "{why}");
        assert_eq!(server.enforcer.disconnected_until(), RevocationPosition(0), "{why}");
    }
}

#[test]
fn writes_only_the_files_by_which_devices_are_revoked() {
    for (revoked_by, expected) in [
        (RevokedBy::Nothing, [false, false]),
        (RevokedBy::TlsKey, [false, true]),
        (RevokedBy::Certificate, [true, true]),
    ] {
        let mut server = Server::new(&format!("{CRL}\n{GATE}"));
        let desired = DesiredState { revoked_by, ..server.revoking(1) };
        assert_eq!(server.apply(&desired).fault, None, "{revoked_by:?}");
        let written = ["crl.pem", "gate.rules"].map(|name| server.site.path(name).exists());
        assert_eq!(written, expected, "{revoked_by:?}");
    }
}

#[test]
fn writes_the_rules_although_the_crl_fails() {
    let mut server = Server::new(&format!("{CRL}\n{GATE}"));
    let desired = DesiredState { crl: None, ..server.revoking(1) };
    assert_eq!(server.round(&desired).0, Some(Passing));
    assert_eq!(read(&server.site.path("gate.rules")), RULES);
}

#[test]
fn asks_for_a_restart_only_of_a_server_that_is_older_than_its_lines() {
    for (started_at, fault) in
        [(EDITED_AT - 1, Some(Restart)), (EDITED_AT, None), (EDITED_AT + 1, None)]
    {
        let mut server = Server::new(CRL);
        server.management.set_started_at(started_at);
        let desired = server.revoking(1);
        assert_eq!(server.round(&desired), (fault, "mira.01010101".to_owned()), "{started_at}");
    }
}

#[test]
fn needs_no_restart_after_an_edit_of_other_lines() {
    let mut server = Server::new(CRL);
    server.management.set_started_at(EDITED_AT + 1);
    let desired = server.revoking(1);
    for (lines, at, fault) in [
        (CRL.to_owned(), EDITED_AT, None),
        (format!("{CRL}\nverb 4"), EDITED_AT + 2, None),
        ("crl-verify other-crl.pem".to_owned(), EDITED_AT + 3, Some(Restart)),
    ] {
        server.edit(&lines, at);
        assert_eq!(server.round(&desired).0, fault, "{lines}");
    }
    assert_eq!(revoked_in(&server.site.path("other-crl.pem")), [1]);
}

#[test]
fn asks_a_server_that_lacks_its_lines_again_only_at_the_next_revocation() {
    let mut server = Server::new(CRL);
    server.management.set_started_at(EDITED_AT - 1);
    let mut desired = server.revoking(1);
    assert_eq!(server.round(&desired).0, Some(Restart));
    server.management.take_visits();
    for version in ["a", "b"] {
        desired.version = version.to_owned();
        assert_eq!((server.round(&desired).0, server.management.take_visits()), (Some(Restart), 0));
    }

    server.management.set_started_at(EDITED_AT + 1);
    assert_eq!(server.round(&server.revoking(2)).0, None);
}

#[test]
fn takes_over_a_progress_file_with_its_former_name_without_a_revocation() {
    let mut server = Server::new(CRL);
    let old = server.site.path("crl.pem.jeton-server.conf");
    write(&old, "jeton enforce 1\ncut 1\nlines a\n");
    server.enforcer.configure(&server.settings);
    assert!(!old.exists());
    assert_eq!(server.round(&server.revoking(1)), (None, String::new()));

    server.round(&server.revoking(2));
    let files = fs::read_dir(server.site.path("")).unwrap().map(|file| file.unwrap().path());
    let started = files.filter(|file| file.extension().is_some_and(|ending| ending == "conf"));
    assert_eq!(started.collect::<Vec<_>>(), [server.site.path("server.conf")]);
}

#[test]
fn makes_a_closed_crl_readable_without_a_node_and_without_a_ca() {
    let mut server = Server::new(&format!("{CRL}\nuser daemon"));
    server.settings.ca_cert = None;
    server.enforcer.configure(&server.settings);
    let file = server.site.path("crl.pem");
    write(&file, &server.ca.crl(0, &[1]));
    for _ in 0..2 {
        chmod(&file, 0o600);
        server.enforcer.restore(NOW);
        assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o644);
    }
}

#[test]
fn never_writes_a_crl_that_the_server_cannot_read() {
    let remove: fn(&Site) = |site| fs::remove_file(site.path("crl.pem")).unwrap();
    let link: fn(&Site) = |site| fs::hard_link(site.path("crl.pem"), site.path("second")).unwrap();
    for (why, more, change, is_written) in [
        ("a plain copy", "", (|_| {}) as fn(&Site), true),
        ("a closed file was removed", "a secret\n", remove, true),
        ("other content", "a secret\n", |_| {}, false),
        ("a second link", "", link, false),
    ] {
        let mut server = Server::new(&format!("{CRL}\nuser daemon"));
        let file = server.site.path("crl.pem");
        write(&file, "a secret\n");
        chmod(&file, 0o600);
        server.round(&server.revoking(1));

        let theirs = server.site.pki("other").crl(0, &[]) + more;
        fs::write(&file, &theirs).unwrap();
        change(&server.site);
        let (fault, _) = server.round(&server.revoking(2));
        assert_eq!((fault.is_none(), read(&file) != theirs), (is_written, is_written), "{why}");
        let mode = file.metadata().unwrap().mode() & 0o777;
        assert_eq!(mode, if is_written { 0o644 } else { 0o600 }, "{why}");
    }
}

#[test]
fn keeps_the_files_current_while_the_configuration_is_unreadable() {
    let mut server = Server::new(CRL);
    let [first, second] = [1, 2].map(|count| server.revoking(count));
    server.round(&first);

    server.edit("port \"1", EDITED_AT);
    assert_eq!(server.round(&second), (Some(Finding), String::new()));
    assert_eq!(revoked_in(&server.site.path("crl.pem")), [1, 2]);
    server.edit(CRL, EDITED_AT);
    assert_eq!(server.round(&second), (None, "mira.01010101 mira.02020202".to_owned()));
}

#[test]
fn restores_its_files_without_a_node_and_reports_that() {
    let mut server = Server::new(&format!("{CRL}\n{GATE}"));
    let desired = server.revoking(1);
    assert_eq!(server.apply(&desired).identity.unwrap().crl_restorations, 0);

    let files = ["crl.pem", "gate.rules"].map(|name| server.site.path(name));
    files.iter().for_each(|file| fs::remove_file(file).unwrap());
    server.enforcer.restore(NOW);
    assert_eq!((revoked_in(&files[0]), read(&files[1])), (vec![1], RULES.to_owned()));
    assert_eq!(server.apply(&desired).identity.unwrap().crl_restorations, 1);
}

#[test]
fn asks_for_the_clients_only_if_devices_were_revoked() {
    for (has_users, has_unknown_users, fault) in
        [(false, false, None), (true, false, Some(Passing)), (false, true, Some(Passing))]
    {
        let mut server = Server::new(CRL);
        server.management.set_broken(true);
        let mut desired = DesiredState { has_unknown_users, ..server.revoking(1) };
        desired.users.retain(|_| has_users);
        assert_eq!(server.round(&desired).0, fault);
        assert_eq!(server.enforcer.disconnected_until().0, u64::from(fault.is_none()));
    }
}

#[test]
fn says_that_a_tunnel_may_remain_without_a_socket() {
    let mut server = Server::new(CRL);
    let desired = server.revoking(1);
    fs::remove_file(server.site.path("socket")).unwrap();
    let facts = server.apply(&desired);
    assert!(facts.fault.is_none() && facts.tunnels_left.unwrap().contains("nothing listens"));

    server.site.server("server", &server.ca, CRL);
    let facts = server.apply(&desired);
    assert!(facts.fault.is_none() && facts.tunnels_left.unwrap().contains("has no management"));
}

#[test]
fn offers_lost_rules_only_to_a_node_on_its_machine() {
    for is_remote in [false, true] {
        let mut server = Server::new(GATE);
        server.settings.is_remote = is_remote;
        let desired = DesiredState { revoked_by: RevokedBy::TlsKey, ..server.revoking(1) };
        assert_eq!(server.apply(&desired).alarm, None);
        assert!(server.enforcer.lost_revocations(NOW).is_none());

        let facts = server.apply(&DesiredState { rules: NO_RULES.to_owned(), ..desired });
        let offered = server.enforcer.lost_revocations(NOW).and_then(|request| request.rules);
        assert_eq!(offered.as_deref(), (!is_remote).then_some(RULES));
        assert_eq!(facts.alarm.is_some(), is_remote);
    }
}

#[test]
fn has_another_identity_after_a_change_of_any_deciding_file_but_the_crl() {
    let mut server = Server::new(&format!("{CRL}\nmax-clients 40"));
    let first = server.revoking(1);
    let before = server.apply(&first).identity.unwrap();
    assert_eq!((before.ports.as_slice(), before.max_clients), (&[1194][..], Some(40)));
    let second = server.revoking(2);
    assert_eq!(server.apply(&second).identity.unwrap().files, before.files);

    let ca = server.ca.path("ca.crt");
    write(&ca, &format!("{}\n", read(&ca)));
    let third = server.revoking(3);
    assert_ne!(server.apply(&third).identity.unwrap().files, before.files);

    // Over TCP, a handshake frees its slot at once.
    server.edit(&format!("{CRL}\nmax-clients 40\nproto tcp"), EDITED_AT);
    assert_eq!(server.apply(&third).identity.unwrap().max_clients, None);
}

#[test]
fn names_a_server_by_its_path_only_if_another_has_its_file_name() {
    let files = ["/a/server.conf", "/b/server.conf", "/b/tcp.conf"].map(PathBuf::from);
    assert_eq!(instance_names(&files), ["/a/server.conf", "/b/server.conf", "tcp.conf"]);
}
