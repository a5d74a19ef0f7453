//! A ledger in memory, nodes that share it, and a stand-in for a VPN server with its reporter.

use std::collections::BTreeSet;
use std::future::ready;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use jeton_api::json::connections::{
    Closing, ConnectionOrders, ConnectionReport, SocketState, Tunnel,
};
use jeton_api::json::enforcement::ServerFacts;
use jeton_api::json::owners::UNASSIGNED;
use jeton_api::json::probe::{ProbeStatus, ServerIdentity};
use jeton_api::json::users::BlockInfo;
use jeton_api::json::verdict::AccessVerdict;
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::ManualClock;
use jeton_core::os::random;
use jeton_core::problem::Problem;
use jeton_core::profile::{Profile, ProfileError, ProfileSource};
use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};
use jeton_ledger::volatile::VolatileLedger;
use jeton_ledger::{
    AccessChange, DeviceOrigin, DeviceRef, DeviceSpend, DownloadId, Issuance, Ledger, MemberList,
    Membership, MembershipFuture, NodeId, Note, Platform, PublicKeyHash, RegistryChange, RequestId,
    ServerReport, TokenRecord,
};
use jeton_openvpn::findings::{Admissions, CaKind, ServerAdmission, ServerTrust, TrustedCa};
use jeton_openvpn::pki::reader::PkiPlaces;
use jeton_openvpn::probe::ProbeOutcome;
use jeton_redeem::Redeemer;
use jeton_redeem::cache::CacheSizes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::access::gather::machine::{AdmissionSource, Machine};
use crate::access::{Access, AccessParts, AccessSettings, Judged};
use crate::activity::{Activity, EventKind};
use crate::enforce::coordinator::Coordinator;
use crate::people::sources::{PeopleSettings, PeopleSources};
use crate::people::test_support::{day, user};
use crate::people::{ViewOf, ViewScope};

/// How long a test waits for what must happen.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// Profiles with a certificate for each device.
#[derive(Debug)]
struct IssuedProfiles;

impl ProfileSource for IssuedProfiles {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::new())
    }

    fn serves_any_user(&self) -> bool {
        true
    }

    fn has_download_keys(&self) -> bool {
        true
    }

    fn load(&self, _: &UserName, _: ProfileKind, _: UnixSeconds) -> Result<Profile, ProfileError> {
        Ok(Profile::new(String::new().into(), None))
    }
}

/// A cluster that nobody changes. By default, it lists no member.
#[derive(Debug, Default)]
pub struct FixedMembers(pub Vec<jeton_ledger::MemberStatus>);

impl Membership for FixedMembers {
    fn members(&self) -> Pin<Box<dyn Future<Output = MemberList> + Send + '_>> {
        Box::pin(ready(self.members_known_here()))
    }

    fn members_known_here(&self) -> MemberList {
        MemberList { members: self.0.clone(), is_by_leader: true, is_half_changed: false }
    }

    fn peer_errors(&self) -> Vec<Problem> {
        Vec::new()
    }

    fn spends_forwarded(&self) -> u64 {
        0
    }

    fn add_learner(&self, _: NodeId, _: String) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn set_address(&self, _: NodeId, _: String) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn promote(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn demote(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn replace(&self, _: NodeId, _: NodeId) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn remove(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unreachable!()
    }

    fn transfer_leader(&self, _: Option<NodeId>) -> MembershipFuture<'_, ()> {
        unreachable!()
    }
}

/// What the files of a machine say.
pub(super) type FakeFiles = Arc<Mutex<Admissions>>;

impl AdmissionSource for FakeFiles {
    fn read(&self, _: &AccessSettings, _: UnixSeconds) -> Admissions {
        self.lock().clone()
    }
}

pub struct Site {
    pub clock: Arc<ManualClock>,
    pub ledger: Arc<VolatileLedger>,
}

pub(super) struct TestNode {
    pub(super) access: Arc<Access>,
    activity: Arc<Activity>,
    pub(super) files: FakeFiles,
    pub(super) server: Arc<Mutex<FakeServer>>,
}

/// The clients of a server, and the orders that it has carried out.
#[derive(Default)]
pub(super) struct FakeServer {
    pub(super) tunnels: Vec<Tunnel>,
    /// Why the management socket does not work.
    pub(super) obstacle: Option<SocketState>,
    /// The name of each tunnel that was closed, and whether its client was told to stop.
    pub(super) closed: Vec<(String, bool)>,
}

impl Site {
    pub fn new() -> Self {
        let clock = Arc::new(ManualClock::at(day(0)));
        Self { ledger: Arc::new(VolatileLedger::new(day(0), clock.clone())), clock }
    }

    pub fn redeemer(&self) -> Arc<Redeemer> {
        self.redeemer_of(Box::new(IssuedProfiles))
    }

    fn redeemer_of(&self, profiles: Box<dyn ProfileSource>) -> Arc<Redeemer> {
        let (keys, sizes) = (Keyring::new([]).unwrap(), CacheSizes::default());
        Arc::new(Redeemer::new(keys, profiles, self.ledger.clone(), sizes))
    }

    /// Returns a node on a machine without a VPN server.
    pub(super) fn bare_node(&self) -> TestNode {
        self.bare_node_with(Box::new(IssuedProfiles))
    }

    pub(super) fn bare_node_with(&self, profiles: Box<dyn ProfileSource>) -> TestNode {
        let (redeemer, activity) = (self.redeemer_of(profiles), Arc::<Activity>::default());
        let (profiles, ledger) = (Arc::clone(&redeemer.profiles), self.ledger.clone());
        let issuing = Arc::clone(&redeemer.issuing);
        let coordinator = Coordinator::new(
            profiles.clone(),
            issuing,
            ledger.clone(),
            Arc::new(FixedMembers::default()),
        );
        let people =
            Arc::new(PeopleSources::new(profiles.clone(), ledger.clone(), activity.clone()));
        let (coordinator, nodes) = (Arc::new(coordinator), Arc::default());
        let parts = AccessParts {
            ledger,
            profiles,
            coordinator,
            people,
            activity: activity.clone(),
            nodes,
        };

        let files = FakeFiles::default();
        let access = Arc::new(Access::on(Machine::new(Box::new(files.clone())), parts));
        TestNode { access, activity, files, server: Arc::default() }
    }

    /// Returns a node whose server refuses each revoked device at once, and reports its tunnels.
    pub(super) async fn node(&self) -> TestNode {
        let node = self.bare_node();
        let file = PathBuf::from("/etc/openvpn/server.conf");
        // Not every node has an index, which would be a doubt at a server that trusts a PKI.
        let mut trust = ServerTrust::default();
        let (name, kind) = ("root".to_owned(), CaKind::OwnRoot);
        trust.cas.push(TrustedCa { name, kind, certificates: Vec::new(), revoked: [].into() });
        node.files.lock().servers.push(ServerAdmission {
            file: file.clone(),
            is_running: true,
            has_process: true,
            has_ca: true,
            trust,
            ..ServerAdmission::default()
        });
        // Most tests have a PKI with several users, and are not about owners.
        let (servers, ignore) = (vec![file], vec![UNASSIGNED.to_owned()]);
        node.access.machine.configure(AccessSettings { servers, ignore, ..Default::default() });
        self.report(NodeId(1), |_| {}).await;

        let (access, server) = (Arc::clone(&node.access), Arc::clone(&node.server));
        report_once(&access, &server);
        tokio::spawn(async move {
            loop {
                sleep(Duration::from_millis(5)).await;
                confirm(&*access.ledger).await;
                report_once(&access, &server);
            }
        });
        node
    }

    /// Stores the report of a server that has all revocations, and that was seen to refuse.
    pub async fn report(&self, node: NodeId, change: impl FnOnce(&mut ServerFacts)) {
        let mut facts = ServerFacts {
            identity: Some(ServerIdentity { process: Some("a".to_owned()), ..Default::default() }),
            probe: Some(ProbeStatus { outcome: Some(ProbeOutcome::Refused), ..Default::default() }),
            ..ServerFacts::default()
        };
        change(&mut facts);
        let facts = serde_json::to_string(&facts).unwrap();
        let report = ServerReport {
            position: self.ledger.copy().state.access().position(),
            at: self.ledger.now(),
            facts,
        };
        let server = format!("{node}/server.conf").parse().unwrap();
        self.ledger.change_access(AccessChange::Report { server, report }).await.unwrap();
    }

    /// Gives `name` a device.
    pub async fn issue(&self, name: &str) -> DownloadId {
        self.issue_instead_of(name, None).await
    }

    /// Issues a device with a link that `renews` another one, if there is one.
    pub(super) async fn issue_instead_of(
        &self,
        name: &str,
        renews: Option<DeviceRef>,
    ) -> DownloadId {
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce(random::bytes().unwrap()) };
        let now = self.ledger.now();
        let record = TokenRecord {
            token,
            kind: ProfileKind::UserLocked,
            issued_at: now,
            expires_at: now.plus(60),
            uses: UseLimit::ONCE,
            user: user(name),
        };
        if renews.is_some() {
            let (record, note) = (record.clone(), Note::default());
            let link = RegistryChange::RecordLink { record, note, renews, limits: None };
            self.ledger.register(vec![link]).await.unwrap();
        }
        let issuance = Issuance {
            token: record,
            request_id: RequestId(token.nonce.0),
            public_key: PublicKeyHash::default(),
            made_at: now,
            not_after: day(100),
            node: NodeId(1),
        };
        let kind = issuance.token.kind;
        let origin = DeviceOrigin { platform: Platform::Ios, kind, network: None, basis: None };
        let spend = DeviceSpend::Issued { issuance, origin };
        let _grant = self.ledger.spend_on_device(spend).await.unwrap().unwrap();
        DownloadId { token, number: 1 }
    }

    /// Records a block, as another node would.
    pub(crate) async fn block(&self, name: &str) {
        let block = AccessChange::Block { user: user(name), at: self.ledger.now() };
        self.ledger.change_access(block).await.unwrap();
        confirm(&*self.ledger).await;
    }
}

/// Lets each server report that it has all revocations.
async fn confirm(ledger: &dyn Ledger) {
    let state = ledger.copy().state;
    let position = state.access().position();
    for (server, last) in state.servers().iter().filter(|(_, last)| last.position < position) {
        let (server, report) = (server.clone(), ServerReport { position, ..last.clone() });
        ledger.change_access(AccessChange::Report { server, report }).await.unwrap();
    }
}

/// Asks the node what it wants, as a reporter does, and answers.
fn report_once(access: &Access, server: &Mutex<FakeServer>) {
    let store = |report| access.people.connections.store(report, access.ledger.now());
    let empty = || ConnectionReport { server: "server.conf".to_owned(), ..Default::default() };
    let orders = match store(empty()) {
        ConnectionOrders::List(false) => return,
        ConnectionOrders::List(true) => Vec::new(),
        ConnectionOrders::Close(orders) => orders,
    };

    let FakeServer { tunnels, obstacle, closed } = &mut *server.lock();
    for Closing { tunnel: key, is_final, .. } in orders.into_iter().filter(|_| obstacle.is_none()) {
        for tunnel in tunnels.iter_mut().filter(|it| it.key() == Some(key) && !it.is_closed) {
            tunnel.is_closed = true;
            closed.push((tunnel.name.clone().unwrap(), is_final));
        }
    }
    let socket = Some(obstacle.clone().unwrap_or(SocketState::Answered));
    store(ConnectionReport { is_answer: true, tunnels: Some(tunnels.clone()), socket, ..empty() });
}

impl TestNode {
    /// Lets a client connect now.
    pub(super) fn connect(&self, name: &str) {
        let tunnels = &mut self.server.lock().tunnels;
        let (id, since) = (Some(tunnels.len() as u64), Some(self.access.ledger.now().get()));
        tunnels.push(Tunnel { name: Some(name.to_owned()), id, since, ..Tunnel::default() });
    }

    pub(super) fn closed(&self) -> Vec<(String, bool)> {
        self.server.lock().closed.clone()
    }

    /// Returns the user of each operation in the audit log.
    pub(super) fn audited_users(&self) -> Vec<UserName> {
        let events = self.activity.recent(100, |_| true).into_iter();
        let user = |kind| if let EventKind::Operation { user, .. } = kind { user } else { None };
        events.filter_map(|event| user(event.kind)).collect()
    }

    /// Blocks a user as the API does.
    pub(super) async fn block(&self, name: &str) -> BlockInfo {
        let block = self.access.prepare_blocks(&[user(name)]).await.remove(0);
        let mut blocks = [block.record(&*self.access.ledger).await.unwrap()];
        self.access.judge_blocks(&mut blocks, Instant::now() + PATIENCE).await.unwrap();
        let [block] = blocks;
        block
    }

    pub(super) async fn verdict(&self, judged: Judged) -> AccessVerdict {
        let list = self.access.verdicts(&[judged], None, Instant::now() + PATIENCE).await;
        list.unwrap().verdicts.remove(0)
    }

    /// Returns the names of the problems that `jeton status` shows.
    pub(super) async fn problems(&self) -> Vec<&'static str> {
        self.access.people.connections.refresh_within(PATIENCE).await;
        let people = self.access.view(ViewScope::Everything, ViewOf::All).await.unwrap();
        self.access
            .problems(&people, super::TunnelLists::Fresh)
            .await
            .iter()
            .filter_map(|(_, it)| Some(it.name?.as_str()))
            .collect()
    }
}

/// Runs the background `task` until `is_done`.
pub(crate) async fn run_until(task: impl Future<Output = ()>, is_done: impl Fn() -> bool) {
    let done = async {
        while !is_done() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        () = task => panic!("the task has ended"),
        done = timeout(PATIENCE, done) => done.unwrap(),
    }
}

/// Writes a PKI whose index lists a valid certificate for each of `users`, and lets `node` read it.
pub(super) fn add_pki(node: &TestNode, users: &[&str]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let line = |(number, name): (usize, &&str)| {
        format!("V\t490101000000Z\t\t{:02X}\tunknown\t/CN={name}\n", number + 1)
    };
    let index: String = users.iter().enumerate().map(line).collect();
    std::fs::write(dir.path().join("index.txt"), index).unwrap();
    let pki_places = PkiPlaces { dirs: vec![dir.path().to_owned()], servers: Vec::new() };
    node.access
        .people
        .settings
        .store(Arc::new(PeopleSettings { pki_places, ..Default::default() }));
    dir
}
