//! The cluster listener and its callers over real sockets: who is admitted, and what a rejected caller
//! learns.

use std::assert_matches;
use std::collections::BTreeSet;
use std::future::{Future, ready};
use std::net::TcpListener;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_ledger::raft::{
    Identity, MESSAGE_FORMAT, MESSAGE_LEN_MAX, PeerAddress, Transport, TransportError,
};
use jeton_ledger::{
    MemberList, MemberRole, MemberStatus, Membership, MembershipError, MembershipFuture, NodeId,
    OutcomeUnknown,
};
use jeton_net::peers::calls::{NodeCallError, NodeCalls as _, NodeTopic};
use jeton_net::peers::node_files::InvitationSecrets;
use jeton_redeem::issuing::{IssuingAnswer, IssuingPeers, IssuingQuestion, IssuingReply};
use rustls::client::ResolvesClientCert;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, SignatureScheme};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio_rustls::TlsConnector;

use super::connection::{CallFailure, PeerConnection};
use super::listen::{StrangerLimits, accept};
use super::listener::{ISSUING_PATH, ListeningNode, MESSAGE_PATH};
use super::welcome::JOIN_PATH;
use super::*;

const LEDGER: [u8; 16] = [7; 16];
/// The name in the certificate of node 1.
const NODE_1: &str = "0000000000000001.07070707070707070707070707070707.cluster.jeton";
/// How many connections may be unauthenticated at a time.
const SLOTS: usize = 128;
const SECOND: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(10);

fn now() -> UnixSeconds {
    use jeton_core::os::clock::{Clock as _, SystemClock};
    SystemClock.now()
}

/// Answers with the sender and the message; waits or fails if the message says so.
#[derive(Default)]
struct Echo {
    go: Notify,
    received: Mutex<Vec<Vec<u8>>>,
}

impl Receive for Echo {
    fn receive<'a>(
        &'a self,
        from: NodeId,
        message: &'a [u8],
    ) -> Pin<Box<dyn Future<Output = Vec<u8>> + Send + 'a>> {
        Box::pin(async move {
            self.received.lock().unwrap().push(message.to_owned());
            match message {
                b"wait" => self.go.notified().await,
                b"fail" => return Vec::new(),
                _ => {}
            }
            [&from.0.to_be_bytes(), message].concat()
        })
    }
}

/// Answers with a list of revoked certificates that is longer than a message of the ledger.
#[derive(Debug)]
struct LongCrl;

impl IssuingPeers for LongCrl {
    fn ask(&self, _: Option<NodeId>, _: IssuingQuestion) -> IssuingReply<'_> {
        Box::pin(ready(Ok(IssuingAnswer::Signed("x".repeat(MESSAGE_LEN_MAX)))))
    }
}

/// A membership that adds every node, or refuses all.
#[derive(Debug, Default)]
struct Members {
    added: Mutex<Vec<(NodeId, String)>>,
    refuses: Mutex<Option<MembershipError>>,
}

impl Membership for Members {
    fn members(&self) -> Pin<Box<dyn Future<Output = MemberList> + Send + '_>> {
        Box::pin(ready(self.members_known_here()))
    }

    fn members_known_here(&self) -> MemberList {
        let member = |(node_id, address)| MemberStatus {
            node_id,
            address,
            role: MemberRole::Learner,
            is_leader: false,
            lag: None,
            last_contact: None,
            clock_offset: None,
            version: None,
            traits: jeton_ledger::MemberTraits::UNKNOWN,
        };
        let members = self.added.lock().unwrap().iter().cloned().map(member).collect();
        MemberList { members, is_by_leader: true, is_half_changed: false }
    }

    fn peer_errors(&self) -> Vec<Problem> {
        Vec::new()
    }

    fn spends_forwarded(&self) -> u64 {
        0
    }

    fn add_learner(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()> {
        let refused = self.refuses.lock().unwrap().clone();
        if refused.is_none() {
            self.added.lock().unwrap().push((node_id, address));
        }
        Box::pin(ready(refused.map_or(Ok(()), Err)))
    }

    fn set_address(&self, _: NodeId, _: String) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }

    fn promote(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }

    fn demote(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }

    fn replace(&self, _: NodeId, _: NodeId) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }

    fn remove(&self, _: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }

    fn transfer_leader(&self, _: Option<NodeId>) -> MembershipFuture<'_, ()> {
        unimplemented!()
    }
}

/// Node 1 with its listener open.
struct TestNode {
    address: NodeAddress,
    authority: Arc<Authority>,
    echo: Arc<Echo>,
    members: Arc<Members>,
    invites: Arc<Invites>,
}

fn usual_limits() -> StrangerLimits {
    StrangerLimits::new(SLOTS.try_into().unwrap())
}

/// Limits under which no idle connection is closed during a test.
fn patient_limits() -> StrangerLimits {
    StrangerLimits { handshake_time: 3_600 * SECOND, head_time: 3_600 * SECOND, ..usual_limits() }
}

impl TestNode {
    fn new() -> Self {
        Self::with_limits(usual_limits())
    }

    fn with_limits(limits: StrangerLimits) -> Self {
        let authority = Arc::new(Authority::make(LEDGER, now()).unwrap());
        let socket = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap().to_string().parse().unwrap();
        let (echo, members) = (Arc::new(Echo::default()), Arc::new(Members::default()));
        let invites = Arc::new(Invites::default());
        let listener = Arc::new(ClusterListener {
            greeter: None,
            acme: None,
            sign_in: None,
            answers: None,
            identity: Identity {
                ledger_id: LEDGER,
                node_id: NodeId(1),
                born_at: UnixSeconds::new(5),
            },
            receiver: Arc::clone(&echo) as _,
            membership: Arc::clone(&members) as _,
            issuing: Arc::new(LongCrl),
            invites: Arc::clone(&invites),
            authority: Arc::clone(&authority),
            public_url: "https://vpn.example.com".to_owned(),
            trusted: Box::new(|| {
                vec![TrustedKeyFile { purpose: "admin".to_owned(), pem: "P".to_owned() }]
            }),
            files: Box::new(Arc::default),
        });
        let tls = certificate(&authority, 1).server_config().unwrap();
        tokio::spawn(async move {
            let node = ListeningNode::Member(listener);
            accept(socket, tls, node, limits, std::future::pending()).await.unwrap();
        });
        Self { address, authority, echo, members, invites }
    }

    fn to(&self, node: u64) -> PeerAddress {
        PeerAddress { node_id: NodeId(node), address: self.address.to_string() }
    }

    fn invite(&self, secret: u8) -> JoinLine {
        self.invite_with(secret, InvitationSecrets::default())
    }

    fn invite_with(&self, secret: u8, enclosures: InvitationSecrets) -> JoinLine {
        let secret = Secret::new([secret; 32]);
        self.invites.open(&secret, Box::new(AnyAdmin), enclosures).unwrap();
        let (address, fingerprint) = (self.address.clone(), self.authority.fingerprint());
        JoinLine { address, fingerprint, secret }
    }
}

#[derive(Debug)]
pub(super) struct AnyAdmin;

impl Sponsor for AnyAdmin {
    fn is_revoked(&self) -> bool {
        false
    }

    fn joined(&self, _node_id: NodeId, _address: &NodeAddress) {}
}

/// A caller without a certificate.
#[derive(Debug)]
struct NoCertificate;

impl ResolvesClientCert for NoCertificate {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        None
    }

    fn has_certs(&self) -> bool {
        false
    }
}

fn certificate(authority: &Arc<Authority>, id: u64) -> Arc<NodeCertificate> {
    Arc::new(NodeCertificate::issue(Arc::clone(authority), NodeId(id), now()).unwrap())
}

fn network(authority: &Arc<Authority>, id: u64) -> PeerNetwork {
    PeerNetwork::new(&certificate(authority, id)).unwrap()
}

fn own_address() -> NodeAddress {
    "127.0.0.1:9".parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ledger_gets_the_authenticated_sender_of_a_message() {
    let node = TestNode::new();
    let two = network(&node.authority, 2);
    for message in [b"hello".to_vec(), vec![9; 1 << 20]] {
        let answer = two.call(&node.to(1), message.clone(), PATIENCE).await.unwrap();
        assert_eq!(answer, [&2_u64.to_be_bytes()[..], &message].concat());
    }
    let three = network(&node.authority, 3);
    let answer = three.call(&node.to(1), b"x".to_vec(), PATIENCE).await.unwrap();
    assert_eq!(answer, [&3_u64.to_be_bytes()[..], b"x"].concat());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_of_revoked_certificates_may_be_longer_than_a_message() {
    let node = TestNode::new();
    node.members.add_learner(NodeId(2), own_address().to_string()).await.unwrap();
    let question = postcard::to_vec(&IssuingQuestion::Crl).unwrap();
    let answer =
        network(&node.authority, 2).ask(&node.to(1), ISSUING_PATH, question, PATIENCE).await;
    assert!(answer.unwrap().len() > MESSAGE_LEN_MAX);
}

/// The test node has no answers, as a node of an older release has no such path.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_tells_an_older_node_from_one_that_refuses_and_can_still_send_messages() {
    let node = TestNode::new();
    let network = Arc::new(network(&node.authority, 2));
    let others = OtherNodes { network, own: NodeId(2), membership: Arc::clone(&node.members) as _ };
    let to = node.to(1);
    let ask = || others.call(&to, NodeTopic::Access, Vec::new(), PATIENCE);
    assert_eq!(ask().await.unwrap_err(), NodeCallError::NoAnswer);

    node.members.added.lock().unwrap().push((NodeId(2), "two:7443".to_owned()));
    assert_eq!(ask().await.unwrap_err(), NodeCallError::TooOld);
    others.network.call(&to, b"beat".to_vec(), PATIENCE).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_heartbeat_does_not_wait_for_a_snapshot() {
    let node = TestNode::new();
    let two = Arc::new(network(&node.authority, 2));
    let (slow, to) = (Arc::clone(&two), node.to(1));
    let slow = tokio::spawn(async move { slow.call(&to, b"wait".to_vec(), PATIENCE).await });
    while node.echo.received.lock().unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    two.call(&node.to(1), b"beat".to_vec(), PATIENCE).await.unwrap();
    assert!(!slow.is_finished());
    node.echo.go.notify_one();
    slow.await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_callers_and_nodes_of_other_clusters() {
    let node = TestNode::new();
    let not_delivered = |answer: Result<Vec<u8>, _>| match answer {
        Err(TransportError::NotDelivered(why)) => why,
        other => panic!("{other:?}"),
    };
    // Another authority, even one for the same ledger.
    let other = Arc::new(Authority::make(LEDGER, now()).unwrap());
    let why = network(&other, 2).call(&node.to(1), b"x".to_vec(), PATIENCE).await;
    assert!(not_delivered(why).contains("different cluster CAs"));
    // The right authority, but another node.
    let why = network(&node.authority, 2).call(&node.to(4), b"x".to_vec(), PATIENCE).await;
    assert!(not_delivered(why).contains("another node has that address"));
    // A caller that trusts this authority and has a certificate of another one.
    let (own, foreign) = (certificate(&node.authority, 2), certificate(&other, 2));
    let trusting = own.client_config().unwrap();
    for (client, path, status) in [
        (None, MESSAGE_PATH, Some(403)),
        (None, "/", Some(404)),
        (None, JOIN_PATH, Some(400)),
        (Some(foreign), MESSAGE_PATH, None),
        // It is no member.
        (Some(Arc::clone(&own)), ISSUING_PATH, Some(403)),
        (Some(own), MESSAGE_PATH, Some(200)),
    ] {
        let mut tls: ClientConfig = trusting.clone();
        tls.client_auth_cert_resolver = match client {
            Some(client) => client,
            None => Arc::new(NoCertificate),
        };
        let address = node.address.as_str();
        let opened = PeerConnection::open(address, NODE_1.to_owned(), Arc::new(tls)).await;
        // In TLS 1.3 the caller learns of a rejection only when it reads.
        let answer = match opened {
            Ok(mut connection) => connection.post(path, b"y".to_vec(), 1_000).await,
            Err(error) => Err(CallFailure::Unknown(error.why)),
        };
        assert_eq!(answer.ok().map(|answer| answer.status.as_u16()), status, "{path}");
    }
    assert_eq!(*node.echo.received.lock().unwrap(), [b"y"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_may_have_been_received_is_not_reported_as_undelivered() {
    let node = TestNode::new();
    let two = network(&node.authority, 2);
    two.call(&node.to(1), b"x".to_vec(), PATIENCE).await.unwrap();
    let unknown = |answer| matches!(answer, Err(TransportError::Unknown(_)));
    assert!(unknown(two.call(&node.to(1), b"wait".to_vec(), SECOND).await));
    assert!(unknown(two.call(&node.to(1), b"fail".to_vec(), PATIENCE).await));
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let closed = PeerAddress { node_id: NodeId(1), address: closed };
    let answer = two.call(&closed, b"x".to_vec(), PATIENCE).await;
    let not_accepted = |to: &PeerAddress| {
        let why = format!("{} does not accept a connection", to.address);
        Err(TransportError::NotDelivered(why))
    };
    assert_eq!(answer, not_accepted(&closed));
    // A listener that sends nothing.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent =
        PeerAddress { node_id: NodeId(1), address: silent.local_addr().unwrap().to_string() };
    let begun = std::time::Instant::now();
    let answer = two.call(&silent, b"x".to_vec(), SECOND / 5).await;
    // The same words, so that the alarms do not tell open ports from closed ones.
    assert_eq!(answer, not_accepted(&silent));
    assert!(begun.elapsed() < PATIENCE);
}

/// Starts a proxy to a node that accepts one connection and forwards it once `start` is notified.
async fn proxy_to(node: &TestNode, start: Arc<Notify>) -> PeerAddress {
    let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, target) = (socket.local_addr().unwrap(), node.address.to_string());
    tokio::spawn(async move {
        let (mut caller, _) = socket.accept().await.unwrap();
        drop(socket);
        start.notified().await;
        let mut target = TcpStream::connect(target).await.unwrap();
        tokio::io::copy_bidirectional(&mut caller, &mut target).await.unwrap();
    });
    PeerAddress { node_id: NodeId(1), address: address.to_string() }
}

/// Sends messages until one is answered. A slow answer is waited for.
async fn wait_for_answer(network: &PeerNetwork, to: &PeerAddress) {
    let begun = std::time::Instant::now();
    while network.call(to, b"x".to_vec(), PATIENCE / 2).await.is_err() {
        assert!(begun.elapsed() < PATIENCE);
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_opened_too_late_is_kept_for_the_next_message() {
    let node = TestNode::new();
    let two = network(&node.authority, 2);
    let start = Arc::new(Notify::new());
    let to = proxy_to(&node, Arc::clone(&start)).await;
    let answer = two.call(&to, b"late".to_vec(), SECOND / 5).await;
    assert_matches!(answer, Err(TransportError::NotDelivered(_)));
    start.notify_one();
    wait_for_answer(&two, &to).await;
    assert_eq!(
        *node.echo.received.lock().unwrap(),
        [b"x"],
        "the undelivered message is not sent later"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_answer_keeps_its_connection_for_the_next_message() {
    let node = TestNode::new();
    let two = network(&node.authority, 2);
    let start = Arc::new(Notify::new());
    start.notify_one();
    let to = proxy_to(&node, start).await;
    wait_for_answer(&two, &to).await;
    let answer = two.call(&to, b"wait".to_vec(), SECOND).await;
    assert_matches!(answer, Err(TransportError::Unknown(_)));
    node.echo.go.notify_one();
    wait_for_answer(&two, &to).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invited_node_is_admitted_once() {
    let node = TestNode::new();
    let line = node.invite(1);
    let welcome = join(&line, NodeId(0xabc), &own_address(), "1.2.3").await.unwrap();
    assert_eq!(*node.members.added.lock().unwrap(), [(NodeId(0xabc), "127.0.0.1:9".to_owned())]);
    let authority = Authority::from_pem(LEDGER, &welcome.ca, &welcome.ca_key).unwrap();
    assert_eq!(authority.fingerprint(), line.fingerprint);
    assert_eq!((welcome.born_at, welcome.trusted.len()), (5, 1));
    let refused = join(&line, NodeId(0xabd), &own_address(), "1.2.3").await.unwrap_err();
    assert_matches!(&refused, JoinError::Refused { hint, .. } if hint.contains("invite"));
    assert_eq!(node.members.added.lock().unwrap().len(), 1);
}

fn with_ca_key() -> InvitationSecrets {
    InvitationSecrets { ca_key: Some("CA-KEY".to_owned().into()), ..InvitationSecrets::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_of_the_ca_travels_only_in_the_join_that_redeems_its_invitation() {
    let node = TestNode::new();
    let (signer, plain) = (node.invite_with(1, with_ca_key()), node.invite(2));
    let address = own_address();
    let ca_key = |welcome: Welcome| welcome.supplies.unwrap().enclosures.ca_key;

    for _ in 0..2 {
        let terms = invitation_terms(&signer).await.unwrap();
        assert!(terms.has_ca_key && !format!("{terms:?}").contains("CA-KEY"));
    }
    assert!(!invitation_terms(&plain).await.unwrap().has_ca_key);
    assert!(node.members.added.lock().unwrap().is_empty());

    assert_eq!(
        ca_key(join_with_files(&plain, NodeId(2), &address, "1", None).await.unwrap()),
        None
    );
    let key = ca_key(join_with_files(&signer, NodeId(3), &address, "1", None).await.unwrap());
    assert_eq!(key, with_ca_key().ca_key);

    for id in [3, 4] {
        let again = join_with_files(&signer, NodeId(id), &address, "1", None).await;
        assert_matches!(again, Err(JoinError::Refused { .. }));
    }
    assert_matches!(invitation_terms(&signer).await, Err(JoinError::Refused { .. }));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_join_gets_no_files_and_no_enclosed_key() {
    let node = TestNode::new();
    let line = node.invite_with(1, with_ca_key());
    assert!(join(&line, NodeId(2), &own_address(), "1").await.unwrap().supplies.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_node_fetches_no_files() {
    let node = TestNode::new();
    let (removed, to) = (network(&node.authority, 2), node.to(1));
    let response = removed.request(&to, NodeTopic::Files.path(), b"null".to_vec(), PATIENCE).await;
    assert_eq!(response.unwrap().status.as_u16(), 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_gives_no_key_to_a_caller_that_names_a_member() {
    let node = TestNode::new();
    join(&node.invite(1), NodeId(2), &own_address(), "1.2.3").await.unwrap();
    let refused = join(&node.invite(2), NodeId(2), &own_address(), "1.2.3").await.unwrap_err();
    assert_matches!(refused, JoinError::Refused { .. });
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_stays_valid_if_the_membership_cannot_change() {
    let node = TestNode::new();
    let line = node.invite(1);
    *node.members.refuses.lock().unwrap() = Some(MembershipError::InProgress);
    let refused = join(&line, NodeId(2), &own_address(), "1.2.3").await.unwrap_err();
    assert_matches!(refused, JoinError::Refused { .. });
    *node.members.refuses.lock().unwrap() = None;
    join(&line, NodeId(2), &own_address(), "1.2.3").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_secret_is_sent_only_to_the_authority_of_the_join_line() {
    let node = TestNode::new();
    let mut line = node.invite(1);
    let fingerprint = line.fingerprint;
    line.fingerprint = Authority::make(LEDGER, now()).unwrap().fingerprint();
    let refused = join(&line, NodeId(2), &own_address(), "1.2.3").await.unwrap_err();
    assert_matches!(refused, JoinError::OtherCluster(_));
    line.fingerprint = fingerprint;
    line.secret = Secret::new([9; 32]);
    let refused = join(&line, NodeId(2), &own_address(), "1.2.3").await.unwrap_err();
    assert_matches!(refused, JoinError::Refused { .. });
    assert!(node.members.added.lock().unwrap().is_empty());
}

/// The node may have become a member, and one invitation must not admit two.
#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_is_spent_if_the_outcome_of_the_join_is_unknown() {
    let node = TestNode::new();
    let line = node.invite(1);
    let unknown = MembershipError::OutcomeUnknown(OutcomeUnknown::TimedOut);
    *node.members.refuses.lock().unwrap() = Some(unknown);
    join(&line, NodeId(2), &own_address(), "1.2.3").await.unwrap_err();
    assert!(!node.invites.forget_ended());
}

/// An operator who records the nodes that have joined.
impl Sponsor for Arc<Mutex<Vec<NodeId>>> {
    fn is_revoked(&self) -> bool {
        false
    }

    fn joined(&self, node_id: NodeId, _address: &NodeAddress) {
        self.lock().unwrap().push(node_id);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_compatible_node_with_an_address_spends_the_invitation_and_is_recorded() {
    let (node, secret) = (TestNode::new(), Secret::new([1; 32]));
    let joined = Arc::new(Mutex::new(Vec::<NodeId>::new()));
    node.invites
        .open(&secret, Box::new(Arc::clone(&joined)), InvitationSecrets::default())
        .unwrap();
    let mut tls = certificate(&node.authority, 2).client_config().unwrap();
    tls.client_auth_cert_resolver = Arc::new(NoCertificate);

    for (address, format, status) in [
        ("", MESSAGE_FORMAT, 400),
        ("127.0.0.1:9", u16::MAX, 409),
        ("127.0.0.1:9", MESSAGE_FORMAT, 200),
    ] {
        let request = serde_json::json!({
            "secret": *secret.to_text(), "node_id": NodeId(2), "address": address,
            "version": "1.2.3", "format": format,
        });
        let opening =
            PeerConnection::open(node.address.as_str(), NODE_1.to_owned(), Arc::new(tls.clone()));
        let mut connection = opening.await.map_err(|error| error.why).unwrap();
        let answer = connection.post(JOIN_PATH, request.to_string().into_bytes(), 100_000).await;
        assert_eq!(answer.ok().map(|answer| answer.status.as_u16()), Some(status));
        assert_eq!(node.invites.forget_ended(), status != 200);
    }
    assert_eq!(*joined.lock().unwrap(), [NodeId(2)]);
}

/// Returns `true` if the other end has closed the connection.
async fn is_closed(stream: &mut TcpStream) -> bool {
    let mut byte = [0; 64];
    match tokio::time::timeout(Duration::from_millis(1), stream.read(&mut byte)).await {
        Ok(read) => !read.is_ok_and(|len| len > 0),
        Err(_) => false,
    }
}

fn client_without_certificate(node: &TestNode) -> TlsConnector {
    let mut client = certificate(&node.authority, 3).client_config().unwrap();
    client.client_auth_cert_resolver = Arc::new(NoCertificate);
    TlsConnector::from(Arc::new(client))
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_unauthenticated_connections_keep_out_neither_nodes_nor_invited_ones() {
    // A call that had to wait for one of them to time out would fail.
    let node = TestNode::with_limits(patient_limits());
    // A node has connected from this subnet; otherwise its rate would be exceeded.
    network(&node.authority, 2).call(&node.to(1), b"x".to_vec(), PATIENCE).await.unwrap();
    let client = client_without_certificate(&node);
    // Half of them complete the handshake, and none sends a request.
    let (mut without_tls, mut with_tls) = (Vec::new(), Vec::new());
    for number in 0..3 * SLOTS {
        let stream = TcpStream::connect(node.address.as_str()).await.unwrap();
        if number % 2 == 0 {
            without_tls.push(stream);
        } else {
            let name = NODE_1.try_into().unwrap();
            with_tls.push(client.connect(name, stream).await.unwrap());
        }
        if number % 64 == 0 {
            let two = network(&node.authority, 2);
            two.call(&node.to(1), b"x".to_vec(), PATIENCE).await.unwrap();
        }
    }
    join(&node.invite(1), NodeId(0xabc), &own_address(), "1.2.3").await.unwrap();
    let mut left = 0;
    let with_tls = with_tls.iter_mut().map(|stream| stream.get_mut().0);
    for stream in with_tls.chain(&mut without_tls) {
        left += usize::from(!is_closed(stream).await);
    }
    assert!((1..=SLOTS).contains(&left), "{left} unauthenticated connections are open");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_unauthenticated_connection_is_closed_before_or_after_its_handshake() {
    let short = Duration::from_millis(50);
    for (has_tls, limits) in [
        (false, StrangerLimits { handshake_time: short, ..patient_limits() }),
        (true, StrangerLimits { head_time: short, ..patient_limits() }),
    ] {
        let node = TestNode::with_limits(limits);
        let mut stream = TcpStream::connect(node.address.as_str()).await.unwrap();
        if has_tls {
            let name = NODE_1.try_into().unwrap();
            let connected = client_without_certificate(&node).connect(name, stream).await;
            (stream, _) = connected.unwrap().into_inner();
        }
        let ended = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut Vec::new())).await;
        assert!(ended.is_ok(), "the connection is still open; with TLS: {has_tls}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_over_the_rate_are_closed_before_the_handshake() {
    let node = TestNode::new();
    assert!(gets_tls_alert(&node).await);
    for _ in 0..10 * SLOTS {
        if !gets_tls_alert(&node).await {
            return;
        }
    }
    panic!("no connection is rejected");
}

/// Sends a malformed handshake record, which only an admitted connection answers.
async fn gets_tls_alert(node: &TestNode) -> bool {
    let mut stream = TcpStream::connect(node.address.as_str()).await.unwrap();
    let empty_client_hello = b"\x16\x03\x01\x00\x04\x01\x00\x00\x00";
    stream.write_all(empty_client_hello).await.is_ok() && stream.read_u8().await.is_ok()
}
