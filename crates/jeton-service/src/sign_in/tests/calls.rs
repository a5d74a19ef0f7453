//! When the provider is called, and how often.

use std::assert_matches;

use tokio::time::Instant;

use super::*;

/// Moves tokio's clock. It cannot stay paused, or it would leap whenever a call waits for its thread.
async fn pass(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(seconds)).await;
    tokio::time::resume();
}

fn seconds_since(start: Instant) -> usize {
    start.elapsed().as_secs().try_into().unwrap()
}

#[tokio::test]
async fn starts_without_the_provider_and_finds_it_later() {
    let (world, start) = (world(), Instant::now());
    assert_eq!(world.calls("/"), 0);
    world.provider.lock().is_down = true;
    for _ in 0..100 {
        let refusal = world.sign_in(&member("1", "mira")).await.err();
        assert_matches!(refusal, Some(SignInRefusal::Unavailable(_)));
    }
    assert!(world.calls("/") <= 1 + seconds_since(start));
    assert!(world.relaying.overview().await.unwrap().problem.is_some());

    world.provider.lock().is_down = false;
    pass(2).await;
    assert!(world.sign_in(&member("1", "mira")).await.is_ok());
}

#[tokio::test]
async fn invented_codes_store_nothing_and_cause_few_calls() {
    let (world, start) = (world(), Instant::now());
    let invent = async |client: IpAddr| {
        let attempt = SignInAttempt::begin("").unwrap();
        let query = format!("code=x&state={}", attempt.proofs(SignInTarget::Account).state);
        let request = AccountRequest::Finish(attempt, Callback::parse(&query).unwrap());
        assert!(world.minting.ask(request, client).await.is_err());
    };
    for _ in 0..200 {
        invent([198, 51, 100, 1].into()).await;
    }
    assert!((30..=31 + seconds_since(start)).contains(&world.calls("/token")));
    assert_eq!((world.calls("/.well-known"), world.calls("/keys"), world.known_users()), (1, 0, 0));

    // Real sign-ins of another address are not limited.
    for _ in 0..40 {
        assert!(world.sign_in(&member("1", "mira")).await.is_ok());
    }
    for address in 0..1_000 {
        invent(Ipv4Addr::from_bits(address).into()).await;
    }
    assert!(world.calls("/token") <= 40 + 220 + 20 * seconds_since(start));
}

#[tokio::test]
async fn follows_new_keys_and_drops_withdrawn_keys() {
    let world = world();
    let works = async |published, signing| {
        world.provider.lock().published_key = published;
        world.provider.lock().signing_key = signing;
        world.sign_in(&member("1", "mira")).await.is_ok()
    };
    assert!(works(1, 1).await && works(1, 1).await && works(2, 2).await);
    assert_eq!(world.calls("/keys"), 2);

    pass(300).await;
    let start = Instant::now();
    for _ in 0..40 {
        assert!(!works(3, 2).await);
    }
    assert!(world.calls("/keys") <= 14 + seconds_since(start) / 10);
}

#[tokio::test]
async fn reports_a_refused_secret_until_it_works_again() {
    let world = world();
    for is_refused in [true, false] {
        world.provider.lock().refuses_secret = is_refused;
        assert_eq!(world.sign_in(&member("1", "mira")).await.is_err(), is_refused);
        assert_eq!(world.ask(AccountRequest::CheckProvider).await.is_err(), is_refused);
    }
}

#[tokio::test]
async fn a_sign_in_ends_once_and_only_in_the_browser_that_began_it() {
    let world = world();
    let (own, callback) = world.begin(&member("1", "mira")).await.unwrap();
    let (other, _) = world.begin(&member("2", "thief")).await.unwrap();
    let finish = async |attempt: &SignInAttempt, callback: &Callback| {
        world.ask(AccountRequest::Finish(attempt.clone(), callback.clone())).await.err()
    };
    assert_eq!(finish(&other, &callback).await, Some(SignInRefusal::AttemptLost));

    let mut injected = callback.clone();
    injected.state = other.proofs(SignInTarget::Account).state;
    assert_matches!(finish(&other, &injected).await, Some(SignInRefusal::BadAnswer(_)));
    let foreign = Callback::parse(&format!("code=0&iss=other&state={}", callback.state)).unwrap();
    assert_eq!(finish(&own, &foreign).await, Some(OidcError::CallbackIssuer.into()));

    assert_eq!(finish(&own, &callback).await, None);
    assert_eq!(finish(&own, &callback).await, Some(SignInRefusal::AttemptLost));
}
