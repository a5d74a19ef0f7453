//! Renewing lists, and taking them back.

use jeton_ledger::{DownloadRules, DownloadSerial, LedgerError, RevokedDates};

use super::*;
use crate::ca::RevocationList;

async fn list_of(node: &Redeemer) -> RevocationList {
    RevocationList::from_pem(&node.issuing.crl().await.unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn an_unchanged_list_is_renewed_each_minute_and_lasts_as_long_as_its_authority() {
    let world = world();
    for node in &world.nodes {
        let before = list_of(node).await;
        world.clock.set(world.ledger.time().latest.plus(60));
        sleep(Duration::from_secs(59)).await;
        assert_eq!(list_of(node).await, before);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(list_of(node).await.date, before.date.plus(60));
    }
    let list: CertificateList =
        CertificateList::from_pem(&*world.nodes[0].issuing.crl().await.unwrap()).unwrap();
    let end = list.tbs_cert_list.next_update.unwrap().to_unix_duration().as_secs();
    assert_eq!(end, NOW.plus(100 * DAY).get());
}

#[tokio::test(start_paused = true)]
async fn the_list_of_a_writer_is_renewed_before_the_next_date_would_look_like_a_leap() {
    let world = world();
    let issuing = &world.nodes[0].issuing;
    let before = issuing.crl_for_writer().await.unwrap();
    world.clock.set(NOW.plus(590));
    sleep(Duration::from_secs(589)).await;
    assert_eq!(issuing.crl_for_writer().await.unwrap(), before);
    sleep(Duration::from_secs(1)).await;
    assert_ne!(issuing.crl_for_writer().await.unwrap(), before);
}

#[tokio::test(start_paused = true)]
async fn a_burst_of_revocations_does_not_date_a_list_in_the_future() {
    let (world, began) = (world(), Instant::now());
    let mut last = UnixSeconds::default();
    for number in 0..100 {
        world.clock.set(NOW.plus(began.elapsed().as_secs()));
        world.ledger.end_downloads(DownloadRule::Token(Nonce([number; 16]))).await.unwrap();
        let date = list_of(&world.nodes[0]).await.date;
        assert!(last < date && date.plus(45) < NOW.plus(began.elapsed().as_secs()), "{number}");
        last = date;
    }
}

#[tokio::test(flavor = "local")]
async fn a_ledger_that_takes_no_date_keeps_no_revocation_from_the_list() {
    let world = world();
    assert!(redeem(&world.nodes[0], &token(1, 1), request(1)).await.is_ok());
    let before = list_of(&world.nodes[0]).await;
    world.ledger.end_downloads(DownloadRule::Token(Nonce([1; 16]))).await.unwrap();
    *world.ledger.fault.lock().unwrap() = Some(LedgerError::Overloaded);
    let after = list_of(&world.nodes[0]).await;
    assert_eq!((after.date, after.serials.len()), (before.date.plus(1), 1));
}

#[tokio::test(flavor = "local")]
async fn any_node_has_the_issuer_adopt_the_unexpired_serials_of_a_list() {
    let world = world();
    let revoked = [(0x40, NOW.minus(100)), (0x41, NOW.plus(DAY))].map(|(byte, not_after)| {
        (DownloadSerial([byte; 16]), RevokedDates { ended_at: NOW, not_after })
    });
    let issuer = world.nodes[0].issuing.own_issuer(None).unwrap();
    let held = issuer.authority.crl(&revoked.into(), NOW.minus(20)).unwrap();
    assert!(list_of(&world.nodes[1]).await.serials.is_empty());
    for _ in 0..2 {
        world.nodes[1].issuing.take_back(&held, NOW).await.unwrap();
    }
    let serials = [(revoked[1].0, Some(NOW.plus(DAY)))].into();
    assert_eq!(list_of(&world.nodes[1]).await, RevocationList { date: NOW.minus(19), serials });
    assert_eq!(world.ledger.copy().state.access().loss().adopted, 1);
}

#[tokio::test(flavor = "local")]
async fn only_rules_that_the_ledger_lacks_are_an_alarm() {
    let world = world();
    let [known, lost] = [1, 2].map(|byte| DownloadRule::Token(Nonce([byte; 16])));
    let doctor = DownloadRule::User { user: UserName::doctor(), made_until: NOW };
    world.ledger.end_downloads(known.clone()).await.unwrap();
    for (rules, adopted) in [([known.clone(), doctor], 0), ([known, lost], 1)] {
        adopt_rules(&*world.ledger, &DownloadRules::from_iter(rules)).await.unwrap();
        assert_eq!(world.ledger.copy().state.access().loss().adopted, adopted);
    }
    assert_eq!(world.ledger.download_rules().len(), 2);
}
