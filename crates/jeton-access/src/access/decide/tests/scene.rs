//! All evidence of one node, as values.

use std::collections::BTreeMap;
use std::sync::Arc;

use jeton_api::json::connections::{SocketState, Tunnel};
use jeton_api::json::owners::UNASSIGNED;
use jeton_api::json::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};
use jeton_api::json::verdict::AccessVerdict;
use jeton_api::json::ways_in::Verdict;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    AccessChange, Command, DeviceId, DownloadId, DownloadRule, PkiDevice, RegistryChange,
    RequestId, RevocationCause,
};
use jeton_openvpn::findings::{ServerAdmission, ServerTrust};
use jeton_openvpn::probe::RemoteAddress;
use jeton_openvpn::server::{Restart, VpnProtocol};

use crate::access::decide::cases::{AccessEvidence, Case, Judged, complete_all};
use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::facts::{AccessFacts, HeldProfile};
use crate::access::decide::files::{FileEvidence, OtherNames};
use crate::access::decide::intrusions::Intrusions;
use crate::access::decide::lost_devices::LostDevices;
use crate::access::decide::problems::{UserProblem, problems};
use crate::access::decide::servers::ServerEvidence;
use crate::access::decide::survey::TunnelSurvey;
use crate::access::decide::verdict::decide;
use crate::enforce::coordinator::ServerRun;
use crate::people::connections::ServerTunnels;
use crate::people::test_support::{Office, day, user};

pub(super) const SERVER: &str = "server.conf";

/// At first, mira is blocked, her one device is refused, and nobody is connected. olga has a device.
pub(super) struct Scene {
    pub(super) office: Office,
    pub(super) facts: AccessFacts,
    pub(super) reports: Vec<ServerInfo>,
    pub(super) runs: Vec<ServerRun>,
    pub(super) lists: Vec<ServerTunnels>,
    pub(super) intrusions: Intrusions,
    pub(super) lost: LostDevices,
    pub(super) profiles: BTreeMap<UserName, HeldProfile>,
    pub(super) is_relayed: bool,
    pub(super) plain_names_until: Option<UnixSeconds>,
    pub(super) swept: usize,
    pub(super) olgas_device: DownloadId,
    changes: u8,
}

pub(super) type Change = fn(&mut Scene);

/// Returns a tunnel that began before everything else.
pub(super) fn tunnel(name: &str) -> Tunnel {
    let name = Some(name.to_owned()).filter(|name| !name.is_empty());
    Tunnel { name, since: Some(day(0).get()), id: Some(1), ..Tunnel::default() }
}

pub(super) fn with_login(name: &str, login: &str) -> Tunnel {
    Tunnel { login: Some(login.to_owned()).filter(|login| !login.is_empty()), ..tunnel(name) }
}

pub(super) fn unusable() -> Option<SocketState> {
    Some(SocketState::Unusable("restart the server".to_owned()))
}

pub(super) fn held() -> Option<SocketState> {
    Some(SocketState::Held { cause: "it is held".to_owned(), remedy: "close that".to_owned() })
}

pub(super) fn standby() -> RemoteAddress {
    RemoteAddress { address: "192.0.2.9:1194".parse().unwrap(), protocol: VpnProtocol::Udp }
}

impl Scene {
    pub(super) fn new() -> Self {
        let mut office = Office::new();
        office.issue("mira", 100);
        let olgas_device = office.issue("olga", 100);
        // The tests of owners are in `older.rs`.
        let ignore = vec![UNASSIGNED.to_owned()];
        let facts = AccessFacts {
            knows_pki: true,
            can_revoke_downloads: true,
            ignore,
            ..Default::default()
        };
        let mut scene = Self {
            office,
            facts,
            reports: Vec::new(),
            runs: Vec::new(),
            lists: Vec::new(),
            intrusions: Intrusions::default(),
            lost: LostDevices::default(),
            profiles: BTreeMap::new(),
            is_relayed: false,
            plain_names_until: None,
            swept: 0,
            olgas_device,
            changes: 0,
        };
        scene.add_server(SERVER);
        scene.block("mira");
        scene
    }

    pub(super) fn after(change: Change) -> Self {
        Self::after_all(&[change])
    }

    pub(super) fn after_all(changes: &[Change]) -> Self {
        let mut scene = Self::new();
        changes.iter().for_each(|change| change(&mut scene));
        scene
    }

    /// Adds a running server of this machine that was seen to refuse, and that lists no tunnel.
    pub(super) fn add_server(&mut self, name: &str) {
        let name = name.to_owned();
        self.facts.servers.push(ServerAdmission {
            name: name.clone(),
            is_running: true,
            has_process: true,
            has_ca: true,
            trust: ServerTrust::of_pki(&self.office.index.dir, []),
            ..ServerAdmission::default()
        });
        self.reports.push(ServerInfo {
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
        });
        let process = Some(format!("process of {name}"));
        self.runs.push(ServerRun { label: name.clone(), process, ..ServerRun::default() });
        self.lists.push(ServerTunnels {
            server: name,
            tunnels: Some(Arc::default()),
            socket: Some(SocketState::Answered),
            ..ServerTunnels::default()
        });
    }

    /// Leaves the server at `index` without a process, a socket and a handshake.
    pub(super) fn stop(&mut self, index: usize) {
        let server = &mut self.facts.servers[index];
        (server.is_running, server.has_process) = (false, false);
        self.runs[index].process = None;
        (self.lists[index].tunnels, self.lists[index].socket) = (None, unusable());
        let report = &mut self.reports[index];
        (report.proof, report.no_proof) = (Proof::None, Some("nothing answers".to_owned()));
        report.tunnels_left = Some("a tunnel that is up can last 2 hours".to_owned());
    }

    /// Sets what the first server has reported.
    pub(super) fn report(&mut self, state: ServerState, no_proof: Option<&str>) {
        let report = &mut self.reports[0];
        (report.state, report.proof) = (state, Proof::None);
        report.no_proof = no_proof.map(str::to_owned);
    }

    /// Lets the first server run without a change of `option`.
    pub(super) fn edit(&mut self, option: &str) {
        self.facts.servers[0].restart = Restart::Pending([option.to_owned()].into());
    }

    /// Makes a file of the first server newer than its process, of which there is no record.
    pub(super) fn touch(&mut self) {
        self.facts.servers[0].restart = Restart::Unknown;
    }

    pub(super) fn remark(&mut self) {
        self.reports[0].tunnels_left = Some("another login may remain".to_owned());
    }

    /// Lets the first server list `tunnel`, too.
    pub(super) fn connect(&mut self, tunnel: Tunnel) {
        let before = self.lists[0].tunnels.as_deref().unwrap_or_default().iter().cloned();
        self.lists[0].tunnels = Some(before.chain([tunnel]).collect());
    }

    pub(super) fn ignore(&mut self, name: &str) {
        self.facts.ignore.push(name.to_owned());
    }

    pub(super) fn change(&mut self, change: AccessChange) {
        self.changes += 1;
        let request_id = RequestId([self.changes; 16]);
        self.office.apply(Command::ChangeAccess { request_id, change });
    }

    pub(super) fn block(&mut self, name: &str) {
        self.change(AccessChange::Block { user: user(name), at: self.office.now });
    }

    /// Revokes olga's device, and returns it as a subject.
    pub(super) fn revoke_olgas_device(&mut self) -> Judged {
        let DownloadId { token, number } = self.olgas_device;
        self.office
            .apply(Command::EndDownloads(DownloadRule::Download { token: token.nonce, number }));
        Judged::Device(user("olga"), DeviceId::Jeton(self.olgas_device))
    }

    /// Adds a certificate of olga that the PKI has revoked on request, and that the servers refuse.
    pub(super) fn revoke_olgas_certificate(&mut self) -> Judged {
        let certificate = self.office.pki("olga", 100, Some(0));
        let serial = certificate.serial;
        self.request(certificate, RevocationCause::Device);
        self.facts
            .servers
            .iter_mut()
            .for_each(|server| server.trust.revoked_mut().extend([serial]));
        Judged::Device(user("olga"), DeviceId::Pki(serial))
    }

    pub(super) fn request(&mut self, certificate: PkiDevice, cause: RevocationCause) {
        self.office.register(RegistryChange::RevokeInPki { certificate, cause });
    }

    pub(super) fn set_last_day(&mut self, name: &str, until: UnixSeconds) {
        self.office.register(RegistryChange::SetLastDay { user: user(name), until: Some(until) });
    }

    pub(super) fn end_last_day(&mut self, name: &str, until: UnixSeconds) {
        self.office.now = until;
        let (user, certificates) = (user(name), Vec::new());
        let change =
            RegistryChange::EnforceLastDay { user, until, is_confirmed: false, certificates };
        self.office.register(change);
    }

    pub(super) fn with_evidence<T>(&self, look: impl FnOnce(&AccessEvidence<'_>) -> T) -> T {
        let people = &self.office.view();
        let mut facts = self.facts.clone();
        facts.add_fingerprint_owners(people);
        let files = &FileEvidence {
            people,
            state: self.office.state.clone(),
            facts,
            is_relayed: self.is_relayed,
            profiles: self.profiles.clone(),
            clients: Arc::new(self.office.clients.clone()),
            plain_names_until: self.plain_names_until,
        };
        let confirmation =
            ServerConfirmation { servers: self.reports.clone(), ..Default::default() };
        let (runs, lists) = (self.runs.clone(), self.lists.clone());
        let servers = &ServerEvidence::new(confirmation, runs, lists, &self.facts.servers);
        let survey = &TunnelSurvey::new(people, &servers.lists);
        look(&AccessEvidence {
            files,
            servers,
            survey,
            intrusions: &self.intrusions,
            lost: &self.lost,
        })
    }

    pub(super) fn cases(&self, judged: &[Judged]) -> Vec<Case> {
        self.with_evidence(|evidence| {
            let names = OtherNames::new(evidence.files.people);
            let mut cases: Vec<_> =
                judged.iter().map(|it| Case::new(it, evidence.files, &names)).collect();
            complete_all(&mut cases, evidence, self.swept);
            cases
        })
    }

    pub(super) fn case(&self, name: &str) -> Case {
        self.cases(&[Judged::User(user(name))]).remove(0)
    }

    pub(super) fn verdict(&self, judged: Judged) -> AccessVerdict {
        verdict_of(&self.cases(&[judged])[0])
    }

    pub(super) fn mira(&self) -> AccessVerdict {
        verdict_of(&self.case("mira"))
    }

    pub(super) fn problems(&self) -> Vec<UserProblem> {
        self.with_evidence(problems)
    }
}

/// Checks the verdict about the `subject` of a new scene after each list of changes.
#[track_caller]
pub(super) fn assert_verdicts(subject: fn(&mut Scene) -> Judged, table: &[(&[Change], Verdict)]) {
    for (row, (changes, expected)) in table.iter().enumerate() {
        let mut scene = Scene::after_all(changes);
        let judged = subject(&mut scene);
        let found = scene.verdict(judged);
        assert_eq!(found.verdict, *expected, "row {row}: {found:?}");
    }
}

pub(super) fn verdict_of(case: &Case) -> AccessVerdict {
    decide(&case.subject, &case.reasons, &CommandLines::default())
}
