//! Downloads while the ledger or the signer is slow.

use std::assert_matches;

use jeton_ledger::{DeviceOrigin, DeviceSpend};
use tokio::task::JoinHandle;

use super::*;
use crate::presence::{ClientEnd, Presence};
use crate::redeemer::window::WINDOW_MIN;

const SECOND: Duration = Duration::from_secs(1);

type Download = JoinHandle<Result<Delivery, Refusal>>;

/// Starts the download of a link with this number and `uses`.
fn start(world: &World, number: usize, uses: u32, presence: Arc<Presence>) -> Download {
    let (node, number) = (Arc::clone(&world.nodes[0]), u8::try_from(number).unwrap());
    tokio::spawn(async move {
        let attempt = Attempt {
            token: &token(number, uses),
            client: Ipv4Addr::LOCALHOST.into(),
            intent: Intent::Spend(request(number)),
            public_key: None,
            platform: Platform::Unknown,
            is_import: false,
        };
        node.redeem_for(attempt, &presence).await.map_err(|refused| refused.refusal)
    })
}

/// Stalls the ledger, and starts as many downloads as an idle node admits.
async fn fill_window(world: &World) -> Vec<Download> {
    world.ledger.is_stalled.send_replace(true);
    let downloads = (0..WINDOW_MIN).map(|number| start(world, number, 1, Arc::default())).collect();
    sleep(SECOND).await;
    downloads
}

#[tokio::test(start_paused = true)]
async fn sheds_what_does_not_fit_and_admits_more_once_downloads_finish() {
    let world = world();
    let admitted = fill_window(&world).await;
    for (uses, waited_s) in [(1, 4), (0, 1)] {
        let began = Instant::now();
        let shed = start(&world, 99, uses, Arc::default()).await.unwrap();
        assert_matches!(shed, Err(Refusal::LedgerOverloaded));
        assert_eq!(began.elapsed().as_secs(), waited_s);
    }
    let waiting = start(&world, 99, 1, Arc::default());
    sleep(SECOND / 2).await;
    world.ledger.is_stalled.send_replace(false);
    for download in admitted.into_iter().chain([waiting]) {
        assert!(download.await.unwrap().is_ok());
    }

    world.ledger.is_stalled.send_replace(true);
    (100..200).for_each(|number| drop(start(&world, number, 1, Arc::default())));
    sleep(SECOND).await;
    assert_eq!(world.ledger.is_stalled.receiver_count(), 2 * WINDOW_MIN + 1);
}

#[tokio::test(start_paused = true)]
async fn checks_a_link_again_after_it_has_waited() {
    let world = world();
    let admitted = fill_window(&world).await;
    let waiting = start(&world, 99, 1, Arc::default());
    sleep(SECOND / 2).await;
    world.clock.set(NOW.plus(3_600));
    admitted.iter().for_each(JoinHandle::abort);
    // The ledger is still stalled, so this refusal is the node's own.
    let refused = tokio::time::timeout(SECOND, waiting).await.unwrap().unwrap();
    assert_matches!(refused, Err(Refusal::Expired(_)));
}

#[tokio::test(start_paused = true)]
async fn a_download_stops_waiting_when_its_client_leaves() {
    let (world, presence) = (world(), Arc::<Presence>::default());
    fill_window(&world).await;
    let waiting = start(&world, 99, 1, Arc::clone(&presence));
    sleep(SECOND).await;
    presence.advance(ClientEnd::Gone);
    assert_matches!(waiting.await.unwrap(), Err(Refusal::ClientGone));
}

/// How a signer fails.
#[derive(Clone, Copy, Debug)]
enum SignerFault {
    Unreachable,
    Hangs,
    Lags,
    Refuses,
}

/// A signer that says that it is ready, but fails to sign until this time.
#[derive(Debug)]
struct FaultySigner(Arc<Redeemer>, SignerFault, Instant);

impl IssuingPeers for FaultySigner {
    fn ask(&self, to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_> {
        let Self(signer, fault, until) = self;
        Box::pin(async move {
            if matches!(question, IssuingQuestion::Sign { .. }) && Instant::now() < *until {
                match fault {
                    SignerFault::Unreachable => return Err(IssuingError::NoIssuer),
                    SignerFault::Hangs => tokio::time::sleep_until(*until).await,
                    SignerFault::Lags => {
                        sleep(APPLIED_WITHIN).await;
                        return Ok(IssuingError::NotSpent.into());
                    }
                    SignerFault::Refuses => return Ok(IssuingError::NotAllowed.into()),
                }
            }
            signer.ask(to, question).await
        })
    }
}

#[tokio::test(start_paused = true)]
async fn a_counted_download_waits_for_its_signer_until_20_seconds_after_its_spend_began() {
    for (fault, seconds, is_delivered) in [
        (SignerFault::Unreachable, 19, true),
        (SignerFault::Unreachable, 21, false),
        (SignerFault::Hangs, 19, true),
        (SignerFault::Hangs, 21, false),
        (SignerFault::Lags, 12, true),
        (SignerFault::Refuses, 6, false),
    ] {
        let mut world = world();
        let node = Arc::into_inner(world.nodes.pop().unwrap()).unwrap();
        let signer =
            FaultySigner(world.nodes.pop().unwrap(), fault, Instant::now() + SECOND * seconds);
        world.nodes.push(Arc::new(node.with_peers(Arc::new(signer))));
        world.ledger.is_stalled.send_replace(true);
        let download = start(&world, 1, 1, Arc::default());
        sleep(SECOND * 5).await;
        world.ledger.is_stalled.send_replace(false);
        assert_eq!(download.await.unwrap().is_ok(), is_delivered, "{fault:?} for {seconds} s");
    }
}

/// Counts a use for a key of the first node, whose attempt ends before it learns of that.
async fn count_unnoticed(world: &World, text: &str, request_id: RequestId) -> DownloadId {
    let (token, kind) = (world.nodes[0].keys.verify(text).unwrap(), ProfileKind::UserLocked);
    let issuance = Issuance {
        token: TokenRecord::of(token.id(), kind, token.claims()),
        request_id,
        public_key: world.nodes[0].issuing.key(token.id(), request_id, None).unwrap().hash(),
        made_at: NOW,
        not_after: NOW.plus(DAY),
        node: NodeId(2),
    };
    let origin = DeviceOrigin { platform: Platform::Unknown, kind, network: None, basis: None };
    let grant = world.ledger.spend_on_device(DeviceSpend::Issued { issuance, origin }).await;
    DownloadId { token: token.id(), number: grant.unwrap().unwrap().used() }
}

#[tokio::test(start_paused = true)]
async fn a_retry_at_another_node_gets_a_key_that_was_counted_but_never_certified() {
    let (world, text) = (world(), token(1, 2));
    for number in [1, 2] {
        count_unnoticed(&world, &text, request(number)).await;
    }
    let elsewhere = redeem(&world.nodes[1], &text, request(1)).await.unwrap();
    assert_eq!(
        redeem(&world.nodes[0], &text, request(1)).await.unwrap().profile,
        elsewhere.profile
    );
    assert_eq!(issued(&world).len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_signer_waits_three_seconds_for_a_spend_to_reach_it() {
    for (seconds, is_found) in [(2, true), (4, false)] {
        let (world, text) = (world(), token(1, 1));
        let id = DownloadId { token: world.nodes[0].keys.verify(&text).unwrap().id(), number: 1 };
        let (found, counted) = tokio::join!(world.nodes[0].issuing.applied(id), async {
            sleep(SECOND * seconds).await;
            count_unnoticed(&world, &text, request(1)).await
        });
        assert_eq!((found.is_some(), counted), (is_found, id));
    }
}

#[tokio::test]
async fn other_tasks_run_between_the_signatures_for_other_nodes() {
    let world = world();
    let calls = [(); 20].map(|()| {
        let (signer, token) = (Arc::clone(&world.nodes[0]), String::new().into());
        let question =
            IssuingQuestion::Sign { token, number: 1, public_key: Vec::new(), authority: None };
        tokio::spawn(async move { signer.ask(None, question).await.is_ok() })
    });
    let [first, .., last] = calls;
    assert!(first.await.unwrap() && !last.is_finished());
}
