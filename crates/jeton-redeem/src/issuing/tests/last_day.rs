//! Certificates for a user who has a last day of access.

use std::assert_matches;

use jeton_ledger::RegistryChange;

use super::*;

#[tokio::test(flavor = "local")]
async fn the_signed_certificate_expires_with_the_access_and_later_requests_spend_nothing() {
    let world = world();
    let until = NOW.plus(600);
    let change = RegistryChange::SetLastDay { user: claims(1, 2).user, until: Some(until) };
    world.ledger.register(vec![change]).await.unwrap();

    let delivery = redeem(&world.nodes[1], &token(1, 2), request(1)).await.unwrap();
    let (_, block) = delivery.profile.text().split_once("<cert>\n").unwrap();
    let certificate =
        jeton_core::x509::Certificate::parse_pem(block.as_bytes()).next().unwrap().unwrap();
    assert!((until.minus(1)..=until).contains(&certificate.not_after()));
    assert_eq!(delivery.valid_until, Some(until));

    world.clock.set(until);
    let refused = redeem(&world.nodes[1], &token(1, 2), request(2)).await;
    assert_matches!(refused, Err(Refusal::AccessEnded));
    assert_eq!(world.ledger.token(delivery.token.id()).unwrap().used, 1);
}
