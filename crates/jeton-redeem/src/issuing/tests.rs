//! Several nodes that share a ledger, one of which has the key of the CA.

mod last_day;
mod lists;
mod overload;
mod replica;
mod simulation;

use std::assert_matches;
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::num::NonZeroU32;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use futures_util::future::join_all;
use jeton_core::keyring::{Keyring, encode_any_private};
use jeton_core::os::clock::ManualClock;
use jeton_core::profile::{IssuedProfiles, Passwords, ProfileError, SharedFiles};
use jeton_core::token::{
    Claims, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, TrustedKey, UnixSeconds,
    UseLimit, UserName, sign,
};
use jeton_ledger::volatile::VolatileLedger;
use jeton_ledger::{
    DownloadQuery, DownloadRule, Issuance, NodeId, Platform, Revocation, TokenRecord,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use tokio::sync::Mutex;
use tokio::time::sleep;
use x509_cert::Certificate;
use x509_cert::crl::CertificateList;
use x509_cert::der::{Decode as _, DecodePem as _};
use zeroize::Zeroizing;

use super::*;
use crate::ca::{CertificateAuthority, CertificateChain, NewAuthority, certificate_request};
use crate::redeemer::cache::CacheSizes;
use crate::redeemer::{Attempt, Delivery, Intent, Redeemer, Refusal, RepeatState};

const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
const DAY: u64 = 24 * 60 * 60;

/// Nodes that share a ledger. Only the first one has the CA's key.
struct World {
    dir: tempfile::TempDir,
    ledger: Arc<VolatileLedger>,
    clock: Arc<ManualClock>,
    nodes: Vec<Arc<Redeemer>>,
}

/// Passes each question to the first node that is given.
#[derive(Debug)]
struct Other(Arc<Redeemer>);

impl IssuingPeers for Other {
    fn ask(&self, to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_> {
        self.0.ask(to, question)
    }
}

/// Creates a CA in `dir`.
fn new_issuer(dir: &Path) -> Issuer {
    let (certificate, key) = (dir.join("ca.crt"), dir.join("ca.key"));
    let new = NewAuthority::root("a root", NOW, NOW.plus(100 * DAY)).unwrap();
    fs::write(&certificate, &new.certificates).unwrap();
    fs::write(&key, &*encode_any_private(&new.key, None).unwrap()).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let authority = CertificateAuthority::read(&certificate, &key, None, NOW).unwrap();
    Issuer { authority, duplicate_cn: false, days_max: NonZeroU32::new(30).unwrap() }
}

fn world() -> World {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    let authority = new_issuer(dir.path());
    fs::write(path("template"), "client\nremote h 1\ndev tun\nremote-cert-tls server\n").unwrap();
    let clock = Arc::new(ManualClock::at(NOW));
    let ledger = Arc::new(VolatileLedger::new(NOW.minus(100), clock.clone()));
    let node = || {
        let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
        let keys = Keyring::new([("key".into(), trusted)]).unwrap();
        let files = SharedFiles { template: path("template"), tls_key: None };
        let profiles =
            IssuedProfiles::open(files, path("ca.crt"), 365 * DAY, Passwords::None).unwrap();
        let sizes = CacheSizes::default();
        Redeemer::new(keys, Box::new(profiles), ledger.clone(), sizes)
    };
    let issuer = Arc::new(node());
    issuer.issuing.replace_issuer(Some(authority));
    let second = Arc::new(node().with_peers(Arc::new(Other(Arc::clone(&issuer)))));
    World { dir, ledger, clock, nodes: vec![issuer, second] }
}

fn key() -> SigningKey {
    SigningKey::from_seed(&[1; 32])
}

fn token(number: u8, uses: u32) -> String {
    sign(&claims(number, uses), &key()).unwrap().as_str().to_owned()
}

fn claims(number: u8, uses: u32) -> Claims {
    Claims {
        purpose: Purpose::Profile(ProfileKind::UserLocked),
        nonce: Nonce([number; 16]),
        issued_at: NOW,
        lifetime: Lifetime::from_seconds(3_600).unwrap(),
        uses: NonZeroU32::new(uses).map_or(UseLimit::Unlimited, UseLimit::Limited),
        user: UserName::new("alice").unwrap(),
        network: None,
    }
}

async fn redeem(node: &Redeemer, token: &str, id: RequestId) -> Result<Delivery, Refusal> {
    let client = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let intent = Intent::Spend(id);
    let attempt = Attempt {
        token,
        client,
        intent,
        public_key: None,
        platform: Platform::Unknown,
        is_import: false,
    };
    node.redeem(attempt).await.map_err(|refused| refused.refusal)
}

fn request(number: u8) -> RequestId {
    RequestId([number; 16]).repeatable(NOW)
}

fn issued(world: &World) -> Vec<DownloadRecord> {
    world.ledger.downloads(&DownloadQuery::default(), NOW).downloads
}

#[tokio::test(flavor = "local")]
async fn a_race_for_one_use_has_one_certificate() {
    let world = world();
    let token = token(1, 1);
    let racing = (0..64_u8)
        .map(|number| redeem(&world.nodes[usize::from(number % 2)], &token, request(number)));
    let delivered: Vec<_> = join_all(racing).await.into_iter().filter_map(Result::ok).collect();
    assert_eq!((delivered.len(), issued(&world).len()), (1, 1));
    let profile = delivered[0].profile.text();
    assert_eq!(profile.matches("BEGIN PRIVATE KEY").count(), 1, "{profile}");
    assert!(issued(&world)[0].not_after == NOW.plus(100 * DAY), "as long as the authority");
}

#[tokio::test(flavor = "local")]
async fn a_client_that_repeats_its_request_gets_the_same_file_from_each_node() {
    let world = world();
    let token = token(1, 3);
    let [issuer, second] = &world.nodes[..] else { panic!() };
    let first = redeem(second, &token, request(1)).await.unwrap();
    let again = redeem(second, &token, request(1)).await.unwrap();
    assert_eq!(first.profile, again.profile);
    let second_use = redeem(second, &token, request(2)).await.unwrap();
    assert_ne!(first.profile, second_use.profile);
    assert_eq!(issued(&world).len(), 2);
    // The issuer did not make that key, and nobody else is there to ask.
    let repeated = redeem(issuer, &token, request(2)).await;
    assert_matches!(repeated, Err(Refusal::NotRepeatable { uses_left: Some(1) }));
    // The other way round, the node asks the one that made it.
    let third = redeem(issuer, &token, request(3)).await.unwrap();
    assert_eq!(redeem(second, &token, request(3)).await.unwrap().profile, third.profile);
    assert_eq!(issued(&world).len(), 3);
}

/// The node still has the key, so only the ledger shows that the profile is worthless.
#[tokio::test(flavor = "local")]
async fn the_download_of_a_revoked_device_is_neither_offered_nor_delivered_again() {
    let (world, text) = (world(), token(1, 3));
    let node = &world.nodes[0];
    let token = node.keys.verify(&text).unwrap();
    let states = || [1, 2].map(|number| node.repeat_state(&token, request(number)));
    for number in [1, 2] {
        assert!(redeem(node, &text, request(number)).await.is_ok());
    }
    assert_eq!(states(), [RepeatState::Free; 2]);

    let rule = DownloadRule::Download { token: token.id().nonce, number: 1 };
    world.ledger.end_downloads(rule).await.unwrap();
    assert_eq!(states(), [RepeatState::Revoked, RepeatState::Free]);
    let repeated = redeem(node, &text, request(1)).await;
    assert_matches!(repeated, Err(Refusal::NotRepeatable { uses_left: Some(1) }));
    assert!(redeem(node, &text, request(3)).await.is_ok());
    assert_matches!(redeem(node, &text, request(1)).await, Err(Refusal::UsedUp));
}

/// No node keeps a certificate for the client's own key, so each repetition asks the signer.
#[tokio::test(flavor = "local")]
async fn the_repeated_certificate_request_of_a_revoked_device_is_refused_for_good() {
    for (node, uses) in [(0, 1), (0, 2), (1, 1), (1, 2)] {
        let (world, own, text) = (world(), ClientKey::generate().unwrap(), token(1, uses));
        let attempt = Attempt {
            token: &text,
            client: Ipv4Addr::LOCALHOST.into(),
            intent: Intent::Spend(RequestId([7; 16])),
            public_key: Some(own.public()),
            platform: Platform::Unknown,
            is_import: false,
        };
        assert!(world.nodes[node].redeem(attempt).await.is_ok());
        let rule = DownloadRule::Download { token: Nonce([1; 16]), number: 1 };
        world.ledger.end_downloads(rule).await.unwrap();

        let refusal = world.nodes[node].redeem(attempt).await.unwrap_err().refusal;
        if uses == 1 {
            assert_matches!(refusal, Refusal::UsedUp);
        } else {
            assert_matches!(refusal, Refusal::NotRepeatable { uses_left: Some(1) });
        }
    }
}

/// A node that does not lead applies a spend a round trip after the leader has confirmed it.
#[tokio::test(flavor = "local")]
async fn without_tls_keys_only_the_issuer_waits_until_it_has_applied_a_download() {
    let world = world();
    assert!(redeem(&world.nodes[1], &token(1, 1), request(1)).await.is_ok());
    assert_eq!(*world.ledger.lookups.lock().unwrap(), 1);
}

/// Otherwise requests for a used-up link push out other keys, and a repetition wastes a use.
#[tokio::test(flavor = "local")]
async fn only_a_granted_request_keeps_its_key() {
    let world = world();
    let (node, text) = (&world.nodes[0], token(1, 1));
    for (id, is_granted) in [(request(1), true), (request(2), false)] {
        assert_eq!(redeem(node, &text, id).await.is_ok(), is_granted);
        let digest = KeyDigest::from_key((id, node.keys.verify(&text).unwrap().id()));
        assert_eq!(node.issuing.keys.get(digest).is_some(), is_granted);
    }
}

#[tokio::test(flavor = "local")]
async fn without_an_issuer_nothing_is_spent() {
    let world = world();
    world.nodes[0].issuing.replace_issuer(None);
    let own = ClientKey::generate().unwrap();
    for node in &world.nodes {
        for public_key in [None, Some(own.public())] {
            let (client, intent) = (Ipv4Addr::LOCALHOST.into(), Intent::Spend(request(1)));
            let attempt = Attempt {
                token: &token(1, 1),
                client,
                intent,
                public_key,
                platform: Platform::Unknown,
                is_import: false,
            };
            let refusal = node.redeem(attempt).await.unwrap_err().refusal;
            assert_matches!(refusal, Refusal::NoIssuer(_));
        }
    }
    assert!(issued(&world).is_empty());
}

#[tokio::test(flavor = "local")]
async fn nothing_is_spent_while_the_date_of_a_certificate_is_uncertain() {
    let (world, token) = (world(), token(1, 2));
    world.clock.set(NOW.plus(3_000));
    assert!(redeem(&world.nodes[0], &token, request(1)).await.is_ok());
    world.clock.set(NOW);
    let refused = redeem(&world.nodes[0], &token, request(2)).await;
    assert_matches!(refused, Err(Refusal::ClockUncertain));
    assert_eq!(issued(&world).len(), 1);
}

#[tokio::test(flavor = "local")]
async fn an_issuer_limits_the_lifetime_that_another_node_asks_for() {
    let world = world();
    let delivery = redeem(&world.nodes[1], &token(1, 1), request(1)).await.unwrap();
    let (_, certificate) = delivery.profile.text().split_once("<cert>").unwrap();
    let certificate = CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap();
    let validity = *Certificate::from_der(&certificate).unwrap().tbs_certificate().validity();
    assert!(validity.not_after.to_unix_duration().as_secs() <= NOW.plus(30 * DAY).get());
}

#[tokio::test(flavor = "local")]
async fn a_client_with_its_own_key_gets_no_other() {
    let world = world();
    let (_key, request) = certificate_request().unwrap();
    let public_key = ClientPublicKey::from_request(request.as_bytes()).unwrap();
    let token = token(1, 1);
    let client = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let intent = Intent::Spend(RequestId([7; 16]));
    for _ in 0..2 {
        let attempt = Attempt {
            token: &token,
            client,
            intent,
            public_key: Some(&public_key),
            platform: Platform::Unknown,
            is_import: false,
        };
        let delivery = world.nodes[1].redeem(attempt).await.unwrap();
        let profile = delivery.profile.text();
        assert!(profile.contains("<cert>") && !profile.contains("PRIVATE KEY"), "{profile}");
    }
    assert_eq!(issued(&world).len(), 1);
}

#[tokio::test(flavor = "local")]
async fn an_issuer_signs_only_what_was_spent_for_that_key() {
    let world = world();
    let (issuer, token) = (&world.nodes[0], token(1, 2));
    let sign = async |number, public_key| {
        let token = token.clone().into();
        let question = IssuingQuestion::Sign { token, number, public_key, authority: None };
        issuer.ask(None, question).await.unwrap()
    };
    let own = ClientKey::generate().unwrap().public().der().to_vec();
    assert!(redeem(issuer, &token, request(1)).await.is_ok());
    assert!(matches!(sign(1, own).await, IssuingAnswer::OtherKey(NodeId(1))));
    let forged = Zeroizing::new(token.replace(|c: char| c.is_ascii_digit(), "A"));
    let question = IssuingQuestion::Repeat {
        token: forged,
        request_id: request(1),
        number: Some(1),
        authority: None,
    };
    let answer = issuer.ask(None, question).await.unwrap();
    assert!(matches!(answer, IssuingAnswer::Failed(_)));
}

#[tokio::test(flavor = "local")]
async fn an_issuer_signs_no_download_that_a_stolen_node_has_invented() {
    // The ledger gets two uses of an honest link. The thief's link has the same id.
    let is_signed = async |change: fn(&mut Claims), made_at| {
        let (world, mut stolen) = (world(), claims(1, 2));
        let (user, issued_until) = (stolen.user.clone(), NOW.minus(10));
        world.ledger.revoke(Revocation::User { user, issued_until }).await.unwrap();
        change(&mut stolen);
        let (token, own) = (sign(&stolen, &key()).unwrap(), ClientKey::generate().unwrap());
        for number in 1..=2 {
            let issuance = Issuance {
                token: TokenRecord::of(token.id(), ProfileKind::UserLocked, &claims(1, 2)),
                request_id: request(number),
                public_key: own.public().hash(),
                made_at,
                not_after: NOW.plus(DAY),
                node: NodeId(2),
            };
            let _grant = world.ledger.issue(issuance).await.unwrap().unwrap();
        }
        let (token, public_key) = (token.as_str().to_owned().into(), own.public().der().to_vec());
        let question = IssuingQuestion::Sign { token, number: 2, public_key, authority: None };
        world.nodes[0].ask(None, question).await.unwrap().signed().is_ok()
    };
    assert!(is_signed(|_| {}, NOW).await);
    assert!(!is_signed(|_| {}, NOW.plus(121)).await);
    assert!(!is_signed(|link| link.user = UserName::new("mallory").unwrap(), NOW).await);
    assert!(!is_signed(|link| link.purpose = Purpose::Profile(ProfileKind::Autologin), NOW).await);
    assert!(!is_signed(|link| link.uses = UseLimit::ONCE, NOW).await);
    assert!(!is_signed(|link| link.issued_at = NOW.minus(10), NOW).await);
    let short = |link: &mut Claims| link.lifetime = Lifetime::from_seconds(60).unwrap();
    assert!(!is_signed(short, NOW.plus(60)).await);
}

/// Otherwise another node spends a use, and gets no certificate for it.
#[tokio::test(flavor = "local")]
async fn an_issuer_that_is_cut_off_is_not_ready_for_other_nodes() {
    let world = world();
    for (seconds, is_ready) in [(60, false), (0, true)] {
        *world.ledger.cut_off.lock().unwrap() = Duration::from_secs(seconds);
        let authority = world.nodes[0].issuing.own_issuer(None).unwrap().authority.id();
        let ready = world.nodes[1].issuing.ready(key().verifying_key().id(), authority).await;
        assert_eq!(ready.is_ok(), is_ready, "{seconds} s");
    }
}

#[tokio::test(flavor = "local")]
async fn the_list_of_revoked_certificates_has_what_is_ended() {
    let world = world();
    let token = token(1, 2);
    assert!(redeem(&world.nodes[0], &token, request(1)).await.is_ok());
    let before = world.nodes[1].issuing.crl().await.unwrap();
    assert_eq!(world.nodes[1].issuing.crl().await.unwrap(), before);
    let rule = DownloadRule::Token(Nonce([1; 16]));
    world.ledger.end_downloads(rule).await.unwrap();
    let after = world.nodes[1].issuing.crl().await.unwrap();
    assert!(after.len() > before.len());
}

#[tokio::test(flavor = "local")]
async fn a_download_that_is_ended_in_advance_gets_no_certificate() {
    let world = world();
    let [issuer, second] = &world.nodes[..] else { panic!() };
    let rule = DownloadRule::Download { token: Nonce([1; 16]), number: 1 };
    world.ledger.end_downloads(rule).await.unwrap();
    issuer.issuing.crl().await.unwrap();
    let refusal = redeem(issuer, &token(1, 2), request(1)).await.unwrap_err();
    assert_matches!(refusal, Refusal::NotRepeatable { uses_left: Some(1) });
    assert_eq!(
        crate::ca::RevocationList::from_pem(&second.issuing.crl().await.unwrap())
            .unwrap()
            .serials
            .len(),
        1
    );
}

#[tokio::test(flavor = "local")]
async fn spends_no_use_while_the_issuer_does_not_trust_the_key_of_the_link() {
    let world = world();
    let other = *SigningKey::from_seed(&[2; 32]).verifying_key();
    let other = TrustedKey { purpose: KeyPurpose::Profile, key: other };
    world.nodes[0].keys.replace(Keyring::new([("other".into(), other)]).unwrap());
    let refusal = redeem(&world.nodes[1], &token(1, 1), request(1)).await.unwrap_err();
    assert_matches!(refusal, Refusal::NoIssuer(_));
    assert_eq!(issued(&world), []);
}

#[test]
fn a_question_keeps_its_bytes() {
    let (token, request_id) = (Zeroizing::new("text".to_owned()), request(2));
    let expected = postcard::to_vec(&(2_u8, "text", request_id, Some(7_u32), None::<u8>));
    let question = IssuingQuestion::Repeat { token, request_id, number: Some(7), authority: None };
    assert_eq!(postcard::to_vec(&question), expected);
}

#[tokio::test(flavor = "local")]
async fn spends_no_use_while_the_issuer_has_another_authority_than_the_profile() {
    let (world, elsewhere) = (world(), tempfile::tempdir().unwrap());
    world.nodes[0].issuing.replace_issuer(Some(new_issuer(elsewhere.path())));
    for node in &world.nodes {
        let refusal = redeem(node, &token(1, 1), request(1)).await.unwrap_err();
        let Refusal::NoIssuer(why) = refusal else { panic!("{refusal}") };
        assert!(why.to_string().contains("the same `profiles.ca_cert`"), "{why}");
    }
    assert_eq!(issued(&world), []);
}

/// The profile would have the chain of the new CA and a certificate of the old CA.
#[tokio::test(flavor = "local")]
async fn spends_no_use_between_a_new_authority_and_the_reload() {
    let world = world();
    new_issuer(world.dir.path());
    let refusal = redeem(&world.nodes[0], &token(1, 1), request(1)).await.unwrap_err();
    assert_matches!(refusal, Refusal::ProfileUnreadable(ProfileError::AuthorityReplaced { .. }));
    assert_eq!(issued(&world), []);
}

/// Returns the CRLs of revoked certificates before and after a download is revoked. The clock stands
/// still meanwhile.
async fn lists_around_a_revocation(world: &World) -> [Arc<str>; 2] {
    let node = &world.nodes[0];
    assert!(redeem(node, &token(1, 2), request(1)).await.is_ok());
    let before = node.issuing.crl().await.unwrap();
    world.ledger.end_downloads(DownloadRule::Token(Nonce([1; 16]))).await.unwrap();
    [before, node.issuing.crl().await.unwrap()]
}

#[tokio::test(flavor = "local")]
async fn a_new_list_has_a_later_date_although_the_time_stands_still() {
    let [before, after] = lists_around_a_revocation(&world()).await.map(|pem| {
        let list: CertificateList = CertificateList::from_pem(&*pem).unwrap();
        list.tbs_cert_list.this_update.to_unix_duration()
    });
    assert!(before < after);
}

#[tokio::test(flavor = "local")]
async fn a_new_authority_signs_the_next_list() {
    let world = world();
    let issuing = &world.nodes[0].issuing;
    let old = issuing.crl().await.unwrap();
    issuing.replace_issuer(Some(new_issuer(world.dir.path())));
    let authority = CertificateChain::read(&world.dir.path().join("ca.crt")).unwrap();
    let new = issuing.crl().await.unwrap();
    assert_eq!([old, new].map(|list| authority.signed_crls(list.as_bytes()).len()), [0, 1]);
}

/// Answers a question with an old CRL first.
#[derive(Debug)]
struct Lagging(Arc<Redeemer>, Mutex<Option<Arc<str>>>);

impl IssuingPeers for Lagging {
    fn ask(&self, to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_> {
        Box::pin(async move {
            match self.1.lock().await.take() {
                Some(old) => Ok(IssuingAnswer::Signed(old.as_ref().to_owned())),
                None => self.0.ask(to, question).await,
            }
        })
    }
}

#[tokio::test(flavor = "local")]
async fn a_list_of_revoked_certificates_is_as_new_as_the_node_that_returns_it() {
    let world = world();
    let [issuer, second] = &world.nodes[..] else { panic!() };
    assert!(redeem(issuer, &token(1, 2), request(1)).await.is_ok());
    let old = issuer.issuing.crl().await.unwrap();
    world.ledger.end_downloads(DownloadRule::Token(Nonce([1; 16]))).await.unwrap();
    let peers = Lagging(Arc::clone(issuer), Mutex::new(Some(old)));
    let issuing = Issuing::new(world.ledger.clone(), Arc::new(peers));
    assert_eq!(issuing.crl().await.unwrap(), issuer.issuing.crl().await.unwrap());

    *world.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
    for node in [issuer, second] {
        assert_matches!(node.issuing.crl().await, Err(IssuingError::Stale));
    }
}
