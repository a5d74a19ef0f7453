//! Each situation, and its verdict.

use jeton_core::token::UserName;
use jeton_openvpn::findings::ServerAdmission;

use crate::access::decide::verdict::{
    JudgedUser, TunnelCheck, VerdictFacts, VerdictSubject, decide,
};
use crate::api::connections::SocketState;
use crate::api::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};
use crate::api::verdict::AccessVerdict;
use crate::api::ways_in::Verdict::{Open, Out, Unchecked};
use crate::api::ways_in::{Verdict, WayIn, WayInKind};

/// A block of mira that has worked, at one server.
struct Situation {
    user: JudgedUser,
    server: Option<ServerInfo>,
    local: Option<ServerAdmission>,
    check: Option<TunnelCheck>,
    facts: VerdictFacts<'static>,
}

type Change = fn(&mut Situation);

fn names(names: &[&str]) -> Vec<UserName> {
    names.iter().map(|name| UserName::new(*name).unwrap()).collect()
}

impl Situation {
    fn new() -> Self {
        let name = "server.conf".to_owned();
        Self {
            user: JudgedUser::new(UserName::new("mira").unwrap()),
            server: Some(ServerInfo {
                name: name.clone(),
                label: name.clone(),
                state: ServerState::Confirmed,
                proof: Proof::Handshake,
                no_proof: None,
                cause: None,
                remedy: None,
                is_settled: true,
                tunnels_cut: 0,
                tunnels_left: None,
                reported_at: None,
            }),
            check: Some(TunnelCheck {
                server: name.clone(),
                socket: Some(SocketState::Answered),
                left: Vec::new(),
            }),
            local: Some(ServerAdmission { name, is_running: true, ..ServerAdmission::default() }),
            facts: VerdictFacts::default(),
        }
    }

    fn report(&mut self, state: ServerState, no_proof: Option<&str>) {
        let server = self.server.as_mut().unwrap();
        (server.state, server.proof) = (state, Proof::None);
        server.no_proof = no_proof.map(str::to_owned);
    }

    fn socket(&mut self, socket: Option<SocketState>) {
        self.check.as_mut().unwrap().socket = socket;
    }

    fn decide(change: Change, subject: Option<VerdictSubject>) -> AccessVerdict {
        let mut situation = Self::new();
        change(&mut situation);
        let Self { user, server, local, check, facts } = situation;
        let confirmation =
            ServerConfirmation { servers: Vec::from_iter(server), ..ServerConfirmation::default() };
        let facts = VerdictFacts {
            confirmation: Some(&confirmation),
            local: local.as_slice(),
            tunnels: Vec::from_iter(check),
            ..facts
        };
        decide(&subject.unwrap_or(VerdictSubject::User(user)), facts)
    }
}

fn only_passwords(situation: &mut Situation) {
    situation.report(ServerState::Failed, None);
    situation.local.as_mut().unwrap().ignores_certificates = true;
}

fn stopped_without_test_device(situation: &mut Situation) {
    situation.server = None;
    situation.local.as_mut().unwrap().is_running = false;
}

fn remark_of_the_server(situation: &mut Situation) {
    situation.server.as_mut().unwrap().tunnels_left = Some("another login".to_owned());
}

#[test]
fn judges_a_user_by_ways_servers_and_tunnels() {
    let held = |it: &mut Situation| {
        it.socket(Some(SocketState::Held { cause: String::new(), remedy: String::new() }));
    };
    let elsewhere = |it: &mut Situation| {
        remark_of_the_server(it);
        it.check = None;
    };
    let cases: [(&str, Change, Verdict); 19] = [
        ("all is closed", |_| (), Out),
        ("a way", |it| it.facts.open_ways.push(WayIn::new(WayInKind::Password, "", "")), Open),
        ("a doubt", |it| it.facts.doubts.push("another CA".to_owned()), Unchecked),
        ("no probe", |it| it.report(ServerState::Confirmed, Some("off")), Unchecked),
        ("unfinished probe", |it| it.report(ServerState::Pending, Some("wait")), Unchecked),
        ("not written yet", |it| it.report(ServerState::Pending, None), Open),
        ("failed", |it| it.report(ServerState::Failed, None), Open),
        ("silent", |it| it.report(ServerState::Silent, None), Open),
        ("only passwords", only_passwords, Out),
        ("no test device", |it| it.server = None, Out),
        ("no test device, no process", stopped_without_test_device, Unchecked),
        ("no server", |it| (it.server, it.local, it.check) = (None, None, None), Unchecked),
        ("no socket", |it| it.socket(Some(SocketState::Unusable(String::new()))), Unchecked),
        ("no list", |it| it.socket(None), Unchecked),
        ("held socket", held, Open),
        ("a tunnel", |it| it.check.as_mut().unwrap().left.push("no name".to_owned()), Unchecked),
        ("the list outweighs a remark", remark_of_the_server, Out),
        ("a remark without a list", elsewhere, Unchecked),
        ("related user", |it| it.user.related = names(&["Mira"]), Unchecked),
    ];
    for (name, change, expected) in cases {
        let found = Situation::decide(change, None);
        assert_eq!(found.verdict, expected, "{name}: {found:?}");
        assert_eq!(found.open_ways.is_empty(), expected != Open, "{name}");
        assert!(expected == Open || found.doubts.is_empty() == (expected == Out), "{name}");
    }
}

#[test]
fn judges_a_device_by_what_can_refuse_it() {
    let cases: [(Change, Verdict, Verdict); 5] = [
        (|_| (), Out, Out),
        (only_passwords, Open, Unchecked),
        (|it| it.server = None, Unchecked, Out),
        (stopped_without_test_device, Unchecked, Unchecked),
        (|it| it.user.related = names(&["Mira"]), Out, Out),
    ];
    for (number, (change, from_jeton, from_pki)) in cases.into_iter().enumerate() {
        let subjects =
            [VerdictSubject::Device(String::new()), VerdictSubject::PkiDevice(String::new())];
        let found = subjects.map(|subject| Situation::decide(change, Some(subject)).verdict);
        assert_eq!(found, [from_jeton, from_pki], "case {number}");
    }
}

#[test]
fn says_the_verdict_in_one_line() {
    let cases: [(Change, &str, &str); 6] = [
        (
            |it| (it.facts.devices_revoked, it.facts.connections_closed) = (2, 1),
            "mira is out: 2 devices revoked, 1 connection closed",
            "",
        ),
        (|_| (), "mira is out", ""),
        (
            |it| it.user.related = names(&["mira-laptop"]),
            "mira is blocked, but jeton could not check everything",
            "`jeton user block mira-laptop`",
        ),
        (|it| it.report(ServerState::Failed, None), "mira can STILL connect", "server.conf"),
        (
            |it| (it.user.is_known, it.user.related) = (false, names(&["Mira", "mira-phone"])),
            "Mira and mira-phone can STILL connect",
            "`jeton user block Mira mira-phone`",
        ),
        (
            |it| (it.user.is_known, it.user.near) = (false, names(&["mara"])),
            "jeton knows no user mira, and has blocked the name anyway",
            "did you mean mara?",
        ),
    ];
    for (change, summary, detail) in cases {
        let found = Situation::decide(change, None);
        assert_eq!(found.summary, summary);
        assert!(format!("{:?} {:?}", found.open_ways, found.doubts).contains(detail), "{found:?}");
    }
}
