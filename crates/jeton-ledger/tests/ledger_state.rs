//! Checks the pure state machine, in particular its use limits, against a naive model.
#![allow(clippy::disallowed_methods, reason = "it reads its own files, which need no limit")]
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test fails by panicking")]

use std::assert_matches;
use std::collections::{HashMap, HashSet};
use std::num::NonZeroU32;

use jeton_core::token::{
    AdminRole, Batch, CLOCK_ALLOWANCE, Claims, KeyId, Lifetime, Nonce, ProfileKind, Purpose,
    TokenId, UnixSeconds, UseLimit, UserName,
};
use jeton_ledger::{
    AccessChange, Command, DownloadId, DownloadRule, DownloadSerial, Entry, IndexGap, Issuance,
    NodeId, Note, Outcome, PublicKeyHash, RequestId, Revocation, RevocationPosition, SERVERS_MAX,
    ServerReport, Spend, SpendRefusal, State, StateVersion, TokenQuery, TokenRecord,
    VERDICT_MEMORY, snapshot, snapshot::SnapshotError,
};
use proptest::prelude::*;

const BORN: u64 = 1_000_000;

fn at(second: u64) -> UnixSeconds {
    UnixSeconds::new(second)
}

fn user(number: u8) -> UserName {
    UserName::new(format!("user{number}")).unwrap()
}

/// Returns token `number`, from which its user, batch and key follow.
fn token(number: u8) -> TokenId {
    let nonce = Nonce::new(Batch([0, 0, 0, number % 3]), [number; 12]);
    TokenId { key_id: KeyId([0, 0, 0, number % 2]), nonce }
}

fn spend(number: u8, request: u64) -> Spend {
    let mut request_id = [0; 16];
    request_id[..8].copy_from_slice(&request.to_le_bytes());
    Spend {
        token: token(number),
        max: NonZeroU32::new(u32::from(number % 4) + 1).unwrap(),
        kind: if number.is_multiple_of(5) {
            ProfileKind::Autologin
        } else {
            ProfileKind::UserLocked
        },
        user: user(number % 4),
        issued_at: at(BORN + u64::from(number)),
        expires_at: at(BORN + 600 + 50 * u64::from(number)),
        request_id: RequestId(request_id),
    }
}

/// Returns the claims of a token with three uses.
fn claims_of(spend: &Spend) -> Claims {
    Claims {
        purpose: Purpose::Profile(spend.kind),
        nonce: spend.token.nonce,
        issued_at: spend.issued_at,
        lifetime: Lifetime::HOUR,
        uses: UseLimit::Limited(NonZeroU32::new(3).unwrap()),
        user: spend.user.clone(),
        network: None,
    }
}

fn apply_one(state: &mut State, now: u64, command: Command) -> Outcome {
    let outcomes = state.apply(&Entry { timestamp: at(now), commands: vec![command] });
    assert_eq!(outcomes.len(), 1);
    outcomes[0]
}

fn spend_one(state: &mut State, now: u64, spend: Spend) -> Outcome {
    apply_one(state, now, Command::Spend(spend))
}

fn bytes(state: &State) -> Vec<u8> {
    snapshot::encode(state)
}

#[test]
fn a_limit_of_three_grants_three_of_64_spends() {
    let mut state = State::new(at(BORN));
    let spend =
        |request| Command::Spend(Spend { max: NonZeroU32::new(3).unwrap(), ..spend(1, request) });
    let entry = Entry { timestamp: at(BORN + 10), commands: (0..64).map(spend).collect() };
    let outcomes = state.apply(&entry);
    let granted: Vec<_> =
        outcomes.iter().filter(|o| matches!(o, Outcome::Granted { .. })).collect();
    assert_eq!(granted, [1, 2, 3].map(|used| Outcome::Granted { used }).iter().collect::<Vec<_>>());
    assert_eq!(outcomes[3], Outcome::Refused(SpendRefusal::UsedUp));
    assert_eq!(state.token(token(1)).unwrap().uses_left(), Some(0));
}

#[test]
fn a_repeated_request_gets_its_first_verdict_and_costs_nothing() {
    let mut state = State::new(at(BORN));
    let first = spend_one(&mut state, BORN + 10, spend(1, 7));
    for later in 0..VERDICT_MEMORY {
        assert_eq!(spend_one(&mut state, BORN + 10 + later, spend(1, 7)), first);
    }
    assert_eq!(state.token(token(1)).unwrap().used, 1);
    // Later, the id is forgotten: the repeated request burns a use.
    spend_one(&mut state, BORN + 100, spend(1, 7));
    assert_eq!(state.token(token(1)).unwrap().used, 2);
}

#[test]
fn a_download_that_its_client_may_repeat_is_remembered_for_longer() {
    let mut state = State::new(at(BORN));
    apply_one(&mut state, BORN, Command::Upgrade(StateVersion::REPEATABLE));
    let request_id = RequestId([7; 16]).repeatable(at(BORN + 10));
    assert_eq!(request_id.made_at(), Some(at(BORN + 10)));
    let download = Spend { request_id, ..spend(1, 0) };
    let first = spend_one(&mut state, BORN + 10, download.clone());
    for later in (0..RequestId::REPEATABLE + VERDICT_MEMORY).step_by(7) {
        assert_eq!(spend_one(&mut state, BORN + 10 + later, download.clone()), first);
    }
    assert_eq!(state.token(token(1)).unwrap().used, 1);
    spend_one(&mut state, BORN + 200, download);
    assert_eq!(state.token(token(1)).unwrap().used, 2);
    // Another request is not.
    for now in [BORN + 200, BORN + 200 + 2 * VERDICT_MEMORY] {
        spend_one(&mut state, now, spend(2, 0));
    }
    assert_eq!(state.token(token(2)).unwrap().used, 2);
}

#[test]
fn a_permission_that_arrives_again_after_a_later_one_changes_nothing() {
    let mut state = State::new(at(BORN));
    let permit = |request, autologin| {
        let request_id = RequestId([request; 16]);
        Command::PermitOnce { request_id, user: user(1), autologin }
    };
    for (request, autologin, has_autologin) in [(1, true, 1), (2, false, 0), (1, true, 0)] {
        apply_one(&mut state, BORN + 10, permit(request, autologin));
        assert_eq!(state.autologin_users().len(), has_autologin);
    }
}

/// Found by the fuzzer: the first verdict must not serve a second token.
#[test]
fn a_request_id_with_another_token_is_another_request() {
    let mut state = State::new(at(BORN));
    assert_eq!(spend_one(&mut state, BORN + 10, spend(1, 7)), Outcome::Granted { used: 1 });
    spend_one(&mut state, BORN + 10, spend(2, 7));
    assert_eq!(state.token(token(2)).unwrap().used, 1);
}

/// A fault of this kind: Nextcloud files_downloadlimit 420.
#[test]
fn each_link_of_a_user_has_a_count_and_a_revocation_of_its_own() {
    let mut state = State::new(at(BORN));
    let granted = |used| Outcome::Granted { used };
    let [first, second, third] = [1, 9, 13];
    assert_eq!(spend(first, 0).user, spend(third, 0).user);
    assert_eq!(spend_one(&mut state, BORN + 10, spend(first, 1)), granted(1));
    assert_eq!(spend_one(&mut state, BORN + 10, spend(second, 2)), granted(1));
    let revocation = Revocation::Token { nonce: token(second).nonce, expires_at: None };
    apply_one(&mut state, BORN + 10, Command::Revoke(revocation));
    assert_eq!(spend_one(&mut state, BORN + 10, spend(third, 3)), granted(1));
    assert_eq!(spend_one(&mut state, BORN + 10, spend(first, 4)), granted(2));
}

#[test]
fn a_nonce_with_other_claims_is_refused() {
    let mut state = State::new(at(BORN));
    let known = Spend { max: NonZeroU32::new(2).unwrap(), ..spend(1, 1) };
    spend_one(&mut state, BORN + 10, known.clone());
    for other in [
        Spend { max: NonZeroU32::new(9).unwrap(), request_id: RequestId([2; 16]), ..known.clone() },
        Spend { expires_at: at(BORN + 9_999), request_id: RequestId([3; 16]), ..known.clone() },
        Spend { user: user(9), request_id: RequestId([4; 16]), ..known.clone() },
        Spend { kind: ProfileKind::ServerLocked, request_id: RequestId([5; 16]), ..known },
    ] {
        let outcome = spend_one(&mut state, BORN + 11, other);
        assert_eq!(outcome, Outcome::Refused(SpendRefusal::ClaimsMismatch));
    }
    assert_eq!(state.token(token(1)).unwrap().used, 1);
}

#[test]
fn tokens_issued_before_the_ledger_are_refused() {
    let mut state = State::new(at(BORN));
    let old = Spend { issued_at: at(BORN - 1), ..spend(1, 1) };
    let outcome = spend_one(&mut state, BORN + 1, old);
    assert_eq!(outcome, Outcome::Refused(SpendRefusal::BeforeLedger));
    let new = Spend { issued_at: at(BORN), ..spend(2, 2) };
    assert_eq!(spend_one(&mut state, BORN + 1, new), Outcome::Granted { used: 1 });
}

#[test]
fn a_new_birth_revives_no_token_and_forgets_no_revocation() {
    let mut state = State::new(at(BORN));
    let before = spend_one(&mut state, BORN + 10, spend(1, 7));
    assert_eq!(before, Outcome::Granted { used: 1 });
    apply_one(&mut state, BORN + 10, Command::Revoke(Revocation::Batch(token(2).nonce.batch())));
    apply_one(&mut state, BORN + 10, Command::Permit { user: user(0), autologin: true });
    let born = BORN + 300;
    let mut state = state.with_new_birth(at(born));
    assert_eq!((state.born_at(), state.log_time()), (at(born), at(BORN + 10)));
    assert_eq!((state.revocations(), state.autologin_users().len()), (1, 1));
    // A repeated request whose verdict was a grant is refused, too.
    for request in [7, 8] {
        let outcome = spend_one(&mut state, BORN + 11, spend(1, request));
        assert_eq!(outcome, Outcome::Refused(SpendRefusal::BeforeLedger));
    }
    let mut spend_new = |number, request| {
        let spend = Spend { issued_at: at(born), ..spend(number, request) };
        spend_one(&mut state, BORN + 11, spend)
    };
    assert_eq!(spend_new(2, 9), Outcome::Refused(SpendRefusal::Revoked));
    assert_eq!(spend_new(4, 10), Outcome::Granted { used: 1 });
    // `born_at` never goes back.
    assert_eq!(state.with_new_birth(at(BORN)).born_at(), at(born));
}

/// A minter's clock may have been ahead of that of the lost ledger.
#[test]
fn a_new_birth_keeps_the_uses_of_the_tokens_that_it_accepts() {
    let mut state = State::new(at(BORN));
    let born = BORN + 300;
    for (number, issued_at) in [(1, born - 1), (2, born), (3, born + 1)] {
        let spend = Spend { issued_at: at(issued_at), ..spend(number, 7) };
        assert_eq!(spend_one(&mut state, BORN + 10, spend), Outcome::Granted { used: 1 });
    }
    let state = state.with_new_birth(at(born));
    let used = [1, 2, 3].map(|number| state.token(token(number)).map(|token| token.used));
    assert_eq!(used, [None, Some(1), Some(1)]);
}

#[test]
fn the_standing_of_a_token_is_what_a_request_would_get() {
    let mut state = State::new(at(BORN));
    assert_eq!(state.reached(), at(BORN).minus(CLOCK_ALLOWANCE.into()));
    spend_one(&mut state, BORN + 10, spend(1, 7));
    assert_eq!(state.reached(), at(BORN + 10));
    let claims = claims_of(&spend(1, 7));
    let standing = state.standing(token(1), &claims);
    assert_eq!((standing.used, standing.uses_left(claims.uses)), (1, Some(2)));
    assert_eq!(standing.uses_left(UseLimit::Unlimited), None);
    for (issued_at, before_ledger) in [(BORN - 1, true), (BORN, false), (BORN + 1, false)] {
        let claims = Claims { issued_at: at(issued_at), ..claims.clone() };
        assert_eq!(state.standing(token(1), &claims).before_ledger, before_ledger);
    }
    // Whoever revokes the links of an operator does not end the operator's own session.
    let revocation = Revocation::User { user: user(1), issued_until: at(BORN + 10) };
    apply_one(&mut state, BORN + 10, Command::Revoke(revocation));
    assert!(state.standing(token(1), &claims).revoked);
    let admin = Claims { purpose: Purpose::Admin(AdminRole::Viewer), ..claims };
    assert!(!state.standing(token(1), &admin).revoked);
}

/// The counter of an expired token is forgotten.
#[test]
fn a_clock_set_back_revives_no_token() {
    let mut state = State::new(at(BORN));
    let once = Spend { max: NonZeroU32::MIN, ..spend(1, 1) };
    let expires_at = once.expires_at.get();
    assert_eq!(spend_one(&mut state, BORN + 10, once.clone()), Outcome::Granted { used: 1 });
    apply_one(&mut state, expires_at + 1_000, Command::Permit { user: user(1), autologin: true });
    assert!(state.token(token(1)).is_none(), "the counter is forgotten");
    let again = Spend { request_id: RequestId([9; 16]), ..once };
    let outcome = spend_one(&mut state, BORN + 10, again);
    assert_eq!(outcome, Outcome::Refused(SpendRefusal::Expired));
    assert_eq!(state.log_time(), at(expires_at + 1_000));
}

#[test]
fn the_time_can_be_set_back_after_a_clock_was_ahead_and_nothing_is_forgotten() {
    const DAYS: u64 = 400 * 86_400;
    let mut state = State::new(at(BORN));
    apply_one(&mut state, BORN, Command::Upgrade(StateVersion::TIME_HORIZON));
    let once = Spend { max: NonZeroU32::MIN, ..spend(1, 1) };
    assert_eq!(spend_one(&mut state, BORN + 10, once.clone()), Outcome::Granted { used: 1 });
    let revoked = Revocation::Token { nonce: token(2).nonce, expires_at: Some(at(BORN + 700)) };
    apply_one(&mut state, BORN + 10, Command::Revoke(revoked));
    // A clock is ahead for a while.
    let ahead = BORN + DAYS;
    let minted_ahead = Spend { issued_at: at(ahead), expires_at: at(ahead + 600), ..spend(6, 2) };
    assert_eq!(spend_one(&mut state, ahead, minted_ahead.clone()), Outcome::Granted { used: 1 });
    let revocation = Revocation::User { user: minted_ahead.user.clone(), issued_until: at(ahead) };
    apply_one(&mut state, ahead + 86_399, Command::Revoke(revocation));

    apply_one(&mut state, ahead + 86_399, Command::SetTimeBack(at(BORN + 20)));
    assert_eq!(state.log_time(), at(BORN + 20));
    let mut outcome = |spend: &Spend, request| {
        let spend = Spend { request_id: RequestId([request; 16]), ..spend.clone() };
        spend_one(&mut state, BORN + 21, spend)
    };
    assert_eq!(outcome(&once, 3), Outcome::Refused(SpendRefusal::UsedUp));
    assert_eq!(outcome(&spend(2, 0), 4), Outcome::Refused(SpendRefusal::Revoked));
    assert_eq!(outcome(&minted_ahead, 5), Outcome::Refused(SpendRefusal::Revoked));
    // New links of the revoked user work.
    let new = Spend { issued_at: at(BORN + 21), ..spend(10, 0) };
    assert_eq!(new.user, minted_ahead.user);
    assert_eq!(
        outcome(&Spend { kind: ProfileKind::UserLocked, ..new }, 6),
        Outcome::Granted { used: 1 }
    );

    // What was passed for more than a day is final.
    for now in [ahead, ahead + 86_400] {
        apply_one(&mut state, now, Command::Permit { user: user(1), autologin: false });
    }
    apply_one(&mut state, ahead + 86_400, Command::SetTimeBack(at(BORN + 20)));
    assert_eq!(state.log_time(), at(ahead));
}

#[test]
fn after_the_time_was_set_back_nothing_waits_for_the_old_time() {
    let mut state = State::new(at(BORN));
    apply_one(&mut state, BORN, Command::Upgrade(StateVersion::CERTIFICATES));
    let ahead = BORN + 400 * 86_400;
    let repeated = Spend { issued_at: at(BORN + 20), expires_at: at(2 * ahead), ..spend(1, 1) };
    assert_eq!(spend_one(&mut state, ahead, repeated.clone()), Outcome::Granted { used: 1 });
    let revocation = Revocation::User { user: repeated.user.clone(), issued_until: at(BORN + 20) };
    apply_one(&mut state, ahead, Command::Revoke(revocation));
    let rule = DownloadRule::User { user: user(2), made_until: at(ahead) };
    apply_one(&mut state, ahead, Command::EndDownloads(rule));
    apply_one(&mut state, ahead, Command::SetTimeBack(at(BORN + 20)));
    assert_eq!(state.revocations(), 1, "that of the user covers the token still");

    // A request is remembered for a while, and not until the old time has come.
    let mut repeat = |after| spend_one(&mut state, BORN + 20 + after, repeated.clone());
    assert_eq!(repeat(1), Outcome::Granted { used: 1 });
    assert_eq!(repeat(100), Outcome::Refused(SpendRefusal::Revoked));
    // A user's new downloads are not ended by a rule of that time.
    let issued = Issuance { made_at: at(BORN + 121), ..issuance(2, UseLimit::ONCE, 3) };
    apply_one(&mut state, BORN + 121, Command::Issue(issued));
    assert_eq!(state.downloads().iter().next().unwrap().ended_at, None);
    // A day later, the time that it was set back to is the horizon.
    apply_one(&mut state, BORN + 20 + 86_400, Command::SetTimeBack(at(BORN)));
    assert_eq!(state.log_time(), at(BORN + 20));
}

fn issuance(number: u8, uses: UseLimit, request: u64) -> Issuance {
    let spend = spend(number, request);
    Issuance {
        token: TokenRecord {
            token: spend.token,
            kind: ProfileKind::UserLocked,
            user: spend.user,
            issued_at: spend.issued_at,
            expires_at: spend.expires_at,
            uses,
        },
        request_id: spend.request_id,
        public_key: PublicKeyHash::of(&request.to_be_bytes()),
        made_at: at(BORN + 11),
        not_after: at(BORN + 1_000_000),
        node: NodeId(7),
    }
}

#[test]
fn downloads_can_be_ended_from_their_state_version_on() {
    let mut state = State::new(at(BORN));
    for (version, rules) in [(StateVersion::FIRST, 0), (StateVersion::DOWNLOAD_RULES, 1)] {
        apply_one(&mut state, BORN, Command::Upgrade(version));
        apply_one(&mut state, BORN, Command::EndDownloads(DownloadRule::Token(token(1).nonce)));
        assert_eq!(state.download_rules().len(), rules);
    }
}

#[test]
fn one_command_revokes_links_and_ends_their_downloads_from_its_state_version_on() {
    let download = issuance(1, UseLimit::Unlimited, 1);
    let TokenId { key_id, nonce } = token(1);
    for revocation in [
        Revocation::Token { nonce, expires_at: None },
        Revocation::Batch(nonce.batch()),
        Revocation::User { user: user(1), issued_until: download.made_at },
        Revocation::Key(key_id),
    ] {
        let mut state = State::new(at(BORN));
        apply_one(&mut state, BORN + 11, Command::Upgrade(StateVersion::CERTIFICATES));
        apply_one(&mut state, BORN + 11, Command::Issue(download.clone()));
        apply_one(&mut state, BORN + 11, Command::Issue(issuance(2, UseLimit::Unlimited, 2)));
        let (before, command) = (bytes(&state), Command::RevokeWithDownloads(revocation));
        apply_one(&mut state, BORN + 11, command.clone());
        assert_eq!(bytes(&state), before, "{command:?}");

        apply_one(&mut state, BORN + 12, Command::Upgrade(StateVersion::REVOKE_WITH_DOWNLOADS));
        apply_one(&mut state, BORN + 12, command.clone());
        for (number, is_named) in [(1, true), (2, false)] {
            let (token, claims) = (token(number), claims_of(&spend(number, 0)));
            let record = state.downloads().get(DownloadId { token, number: 1 }).unwrap();
            let is_covered = state.download_rules().cover(token, 1, &claims.user, record.made_at);
            let effects =
                [state.standing(token, &claims).revoked, record.ended_at.is_some(), is_covered];
            assert_eq!(effects, [is_named; 3], "{command:?}");
        }
    }
}

fn change_access(request: u8, change: AccessChange) -> Command {
    Command::ChangeAccess { request_id: RequestId([request; 16]), change }
}

fn can_change_access() -> State {
    let mut state = State::new(at(BORN));
    apply_one(&mut state, BORN + 11, Command::Upgrade(StateVersion::ACCESS_CHANGES));
    state
}

#[test]
fn a_block_refuses_later_links_from_its_state_version_on_until_it_ends() {
    let block = change_access(1, AccessChange::Block { user: user(1), at: at(BORN + 1) });
    let mut old = State::new(at(BORN));
    apply_one(&mut old, BORN + 11, Command::Upgrade(StateVersion::CERTIFICATES));
    let before = bytes(&old);
    apply_one(&mut old, BORN + 11, block.clone());
    assert_eq!(bytes(&old), before);

    let mut state = can_change_access();
    apply_one(&mut state, BORN + 11, block.clone());
    let mut state = snapshot::decode(&bytes(&state)).unwrap();
    let (revoked, granted) =
        (Outcome::Refused(SpendRefusal::Revoked), Outcome::Granted { used: 1 });
    assert_eq!(spend_one(&mut state, BORN + 11, spend(9, 1)), revoked);
    assert_eq!(spend_one(&mut state, BORN + 11, spend(2, 2)), granted);
    let admin = Claims { purpose: Purpose::Admin(AdminRole::Admin), ..claims_of(&spend(9, 0)) };
    assert!(!state.standing(token(9), &admin).revoked);
    apply_one(&mut state, BORN + 11, change_access(2, AccessChange::Unblock(user(1))));
    // A retry of the block arrives late.
    apply_one(&mut state, BORN + 11, block);
    assert_eq!(spend_one(&mut state, BORN + 11, spend(9, 3)), granted);
    assert_eq!(spend_one(&mut state, BORN + 11, spend(1, 4)), revoked);
}

#[test]
fn a_download_that_the_index_lacks_is_ended_by_its_name() {
    let (mut state, id) = (can_change_access(), DownloadId { token: token(1), number: 1 });
    apply_one(&mut state, BORN + 11, change_access(1, AccessChange::Keys(vec![id.token.key_id])));
    let rule = DownloadRule::Download { token: id.token.nonce, number: 1 };
    apply_one(&mut state, BORN + 11, Command::EndDownloads(rule));
    let listed = |state: &State| state.revoked_certificates(at(2 * BORN + 1)).into_keys().next();
    assert_eq!(listed(&state), Some(DownloadSerial(id.serial())));
    // Once the index has it, it leaves the list when it expires.
    apply_one(&mut state, BORN + 11, Command::Issue(issuance(1, UseLimit::Unlimited, 1)));
    assert_eq!((state.revoked_certificates(at(BORN)).len(), listed(&state)), (1, None));
}

#[test]
fn a_server_confirms_no_position_of_a_ledger_that_is_gone() {
    let mut state = can_change_access();
    apply_one(&mut state, BORN + 11, Command::EndDownloads(DownloadRule::Key(KeyId([9; 4]))));
    let reached = state.access().position();
    for number in 0..=SERVERS_MAX {
        let position = RevocationPosition(reached.0 + u64::from(number > 0));
        let report = ServerReport { position, ..ServerReport::default() };
        let change = AccessChange::Report { server: number.to_string().parse().unwrap(), report };
        let request_id = RequestId(u128::try_from(number).unwrap().to_be_bytes());
        apply_one(&mut state, BORN + 11, Command::ChangeAccess { request_id, change });
    }
    let confirming = |state: &State| {
        let servers = state.servers();
        (servers.len(), servers.values().filter(|report| report.position >= reached).count())
    };
    assert_eq!(confirming(&state), (SERVERS_MAX, 1));
    assert_eq!(confirming(&state.with_new_birth(at(BORN + 100))), (SERVERS_MAX, 0));
}

#[test]
fn the_revocation_of_the_doctor_is_forgotten_after_ten_minutes() {
    let (mut state, user) = (can_change_access(), UserName::new("jeton  doctor").unwrap());
    let revocation = Revocation::User { user, issued_until: at(BORN + 11) };
    apply_one(&mut state, BORN + 11, Command::RevokeWithDownloads(revocation));
    for (request, later, left) in [(1, 599, 1), (2, 600, 0)] {
        let date = AccessChange::DateCrl { last: at(0), next: at(BORN), by: NodeId(1) };
        apply_one(&mut state, BORN + 11 + later, change_access(request, date));
        assert_eq!((state.revocations(), state.download_rules().len()), (left, left));
    }
}

#[test]
fn a_download_with_a_certificate_is_in_the_index_with_the_use_that_it_cost() {
    let mut state = State::new(at(BORN));
    let two = UseLimit::Limited(NonZeroU32::new(2).unwrap());
    let issue = |number, uses, request| Command::Issue(issuance(number, uses, request));
    // An older node could not apply it.
    assert_eq!(apply_one(&mut state, BORN + 10, issue(1, two, 1)), Outcome::Done);
    assert!(state.token(token(1)).is_none());
    apply_one(&mut state, BORN + 10, Command::Upgrade(StateVersion::NEWEST));
    for (request, expected) in [
        (1, Outcome::Granted { used: 1 }),
        (1, Outcome::Granted { used: 1 }),
        (2, Outcome::Granted { used: 2 }),
        (3, Outcome::Refused(SpendRefusal::UsedUp)),
    ] {
        assert_eq!(apply_one(&mut state, BORN + 11, issue(1, two, request)), expected);
    }
    for number in [1, 2] {
        let record = state.downloads().get(DownloadId { token: token(1), number }).unwrap();
        assert_eq!(record.public_key, PublicKeyHash::of(&u64::from(number).to_be_bytes()));
        assert_eq!((record.made_at, record.ended_at), (at(BORN + 11), None));
    }
    assert_eq!(state.downloads().iter().count(), 2);
    // The uses of unlimited tokens are counted, too, so that each download has a name.
    for used in [1, 2] {
        let outcome = apply_one(&mut state, BORN + 12, issue(4, UseLimit::Unlimited, 10 + used));
        assert_eq!(outcome, Outcome::Granted { used: u32::try_from(used).unwrap() });
    }
    assert_eq!(state.token(token(4)).unwrap().uses_left(), None);

    let rule = DownloadRule::Download { token: token(1).nonce, number: 2 };
    apply_one(&mut state, BORN + 20, Command::EndDownloads(rule));
    apply_one(&mut state, BORN + 21, Command::EndDownloads(DownloadRule::Token(token(4).nonce)));
    // That also ends a download that is yet to come, from the time that its node gives it.
    apply_one(&mut state, BORN + 22, issue(4, UseLimit::Unlimited, 20));
    let ended = |state: &State| {
        let mut ended: Vec<_> = state
            .downloads()
            .iter()
            .filter_map(|one| Some((one.id.number, one.ended_at?.get() - BORN)))
            .collect();
        ended.sort_unstable();
        ended
    };
    assert_eq!(ended(&state), [(1, 21), (2, 20), (2, 21), (3, 11)]);

    // Certificates outlive their tokens, a snapshot, and the ledger itself.
    for now in [BORN + 400_000, BORN + 500_000] {
        apply_one(&mut state, now, Command::Permit { user: user(1), autologin: false });
    }
    assert!(state.token(token(1)).is_none());
    let state = snapshot::decode(&bytes(&state)).unwrap().with_new_birth(at(BORN + 500_000));
    assert_eq!(ended(&state).len(), 4);
    let mut state = state;
    for days in [412, 414, 416] {
        let now = BORN + days * 86_400;
        apply_one(&mut state, now, Command::Permit { user: user(1), autologin: false });
    }
    assert_eq!(state.downloads().iter().count(), 0);
}

#[test]
fn a_token_is_refused_from_the_second_of_its_expiry_on() {
    let mut state = State::new(at(BORN));
    let first = Spend { max: NonZeroU32::new(9).unwrap(), ..spend(1, 1) };
    let expires_at = first.expires_at.get();
    let outcome = spend_one(&mut state, expires_at - 1, first.clone());
    assert_eq!(outcome, Outcome::Granted { used: 1 });
    let second = Spend { request_id: RequestId([8; 16]), ..first };
    let outcome = spend_one(&mut state, expires_at, second);
    assert_eq!(outcome, Outcome::Refused(SpendRefusal::Expired));
}

/// Returns `true` for the spends that a revocation should refuse.
type Covers = fn(&Spend) -> bool;

#[test]
fn each_revocation_refuses_only_the_tokens_that_it_names() {
    let nonce = token(6).nonce;
    let cases: [(Revocation, Covers); 4] = [
        (Revocation::Token { nonce, expires_at: None }, |spend| spend.token == token(6)),
        (Revocation::Batch(nonce.batch()), |spend| {
            spend.token.nonce.batch() == token(6).nonce.batch()
        }),
        (Revocation::User { user: user(2), issued_until: at(BORN + 6) }, |spend| {
            spend.user == user(2) && spend.issued_at <= at(BORN + 6)
        }),
        (Revocation::Key(KeyId([0, 0, 0, 0])), |spend| spend.token.key_id == KeyId([0, 0, 0, 0])),
    ];
    for (revocation, covers) in cases {
        let mut state = State::new(at(BORN));
        apply_one(&mut state, BORN + 20, Command::Revoke(revocation));
        assert_eq!(state.revocations(), 1);
        let mut count = 0;
        for number in [1, 2, 3, 4, 6, 7, 8, 9, 11, 12] {
            let spend = spend(number, u64::from(number));
            let outcome = spend_one(&mut state, BORN + 21, spend.clone());
            let revoked = outcome == Outcome::Refused(SpendRefusal::Revoked);
            assert_eq!(revoked, covers(&spend), "token {number}");
            let standing = state.standing(spend.token, &claims_of(&spend));
            assert_eq!(standing.revoked, revoked, "token {number}");
            count += u32::from(revoked);
        }
        assert!(count > 0 && count < 10);
    }
}

#[test]
fn a_state_from_a_snapshot_forgets_an_extended_revocation_at_the_same_entry() {
    let nonce = token(1).nonce;
    let revoke = |until| Command::Revoke(Revocation::Token { nonce, expires_at: Some(at(until)) });
    let start = BORN - BORN % 60;
    let mut state = State::new(at(start));
    apply_one(&mut state, start + 1, revoke(start + 119));
    apply_one(&mut state, start + 2, revoke(start + 125));
    let mut restored = snapshot::decode(&bytes(&state)).unwrap();
    for now in [start + 179, start + 180, start + 239, start + 240] {
        for one in [&mut state, &mut restored] {
            one.apply(&Entry { timestamp: at(now), commands: Vec::new() });
        }
        assert_eq!(bytes(&state), bytes(&restored), "{now}");
    }
    assert_eq!(state.revocations(), 0);
}

#[test]
fn a_revocation_without_expiry_is_never_forgotten() {
    let mut state = State::new(at(BORN));
    let nonce = token(1).nonce;
    let known = Revocation::Token { nonce, expires_at: Some(at(BORN + 100)) };
    let unknown = Revocation::Token { nonce, expires_at: None };
    apply_one(&mut state, BORN + 1, Command::Revoke(known));
    apply_one(&mut state, BORN + 2, Command::Revoke(unknown));
    apply_one(&mut state, BORN + 5_000, Command::Permit { user: user(1), autologin: false });
    let late = Spend { expires_at: at(BORN + 9_000), ..spend(1, 1) };
    let outcome = spend_one(&mut state, BORN + 5_001, late);
    assert_eq!(outcome, Outcome::Refused(SpendRefusal::Revoked));
}

#[test]
fn of_two_revocations_of_a_token_the_longer_one_is_kept() {
    for order in [[600, 60], [60, 600]] {
        let mut state = State::new(at(BORN));
        for until in order {
            let nonce = token(1).nonce;
            let revocation = Revocation::Token { nonce, expires_at: Some(at(BORN + until)) };
            apply_one(&mut state, BORN + 1, Command::Revoke(revocation));
        }
        state.apply(&Entry { timestamp: at(BORN + 599), commands: Vec::new() });
        assert_eq!(state.revocations(), 1, "{order:?}");
    }
}

#[test]
fn a_token_is_recorded_until_the_second_before_its_expiry() {
    let record = issuance(1, UseLimit::ONCE, 1).token;
    let expires_at = record.expires_at.get();
    for (now, is_known) in [(expires_at - 1, true), (expires_at, false)] {
        let mut state = State::new(at(BORN));
        let record = Command::Record { record: record.clone(), note: Note::default() };
        apply_one(&mut state, now, record);
        assert_eq!(state.token(token(1)).is_some(), is_known, "{now}");
    }
}

#[test]
fn a_record_is_listed_and_does_not_change_a_count() {
    let mut state = State::new(at(BORN));
    let spend = spend(2, 1);
    let mut other = State::new(at(BORN));
    spend_one(&mut other, BORN + 5, spend.clone());
    let record = other.token(spend.token).unwrap().record;
    let record = Command::Record { record, note: Note::default() };
    apply_one(&mut state, BORN + 5, record.clone());
    assert_eq!(state.tokens(&TokenQuery::default(), at(BORN + 5)).tokens.len(), 1);
    spend_one(&mut state, BORN + 6, spend.clone());
    apply_one(&mut state, BORN + 7, record);
    assert_eq!(state.token(spend.token).unwrap().used, 1);
}

#[test]
fn a_later_record_changes_the_note_unless_it_is_empty_or_its_claims_differ() {
    let mut state = State::new(at(BORN));
    let spend = spend(2, 1);
    spend_one(&mut state, BORN + 5, spend.clone());
    let known = state.token(spend.token).unwrap().record;
    let mut other = known.clone();
    other.user = user(9);
    for (record, note, expected) in [
        (&known, "for her phone", "for her phone"),
        (&known, "", "for her phone"),
        (&other, "mine", "for her phone"),
        (&known, "for her tablet", "for her tablet"),
    ] {
        let note = Note::new(note).unwrap();
        apply_one(&mut state, BORN + 6, Command::Record { record: record.clone(), note });
        let saved = snapshot::decode(&bytes(&state)).unwrap();
        let kept = saved.token(spend.token).unwrap();
        assert_eq!((kept.note.as_str(), kept.used), (expected, 1));
    }
}

#[test]
fn refuses_a_damaged_or_truncated_snapshot() {
    let mut state = State::new(at(BORN));
    for number in 0..20 {
        spend_one(&mut state, BORN + 10, spend(number, u64::from(number)));
    }
    apply_one(&mut state, BORN + 10, Command::Upgrade(StateVersion::NEWEST));
    apply_one(&mut state, BORN + 10, Command::Issue(issuance(1, UseLimit::Unlimited, 99)));
    apply_one(&mut state, BORN + 10, Command::Issue(issuance(31, UseLimit::Unlimited, 99)));
    let whole = bytes(&state);
    assert_eq!(bytes(&snapshot::decode(&whole).unwrap()), whole);
    for len in 0..whole.len() {
        if let SnapshotError::Damaged { what, .. } = snapshot::decode(&whole[..len]).unwrap_err() {
            assert_eq!(what, "it is truncated", "{len} bytes");
        }
    }
    for bit in 0..whole.len() * 8 {
        let mut flipped = whole.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        if let SnapshotError::Damaged { offset, .. } = snapshot::decode(&flipped).unwrap_err() {
            assert!(offset <= bit / 8, "bit {bit}: {offset}");
        }
    }
    let longer = snapshot::decode(&[&whole[..], &[0]].concat()).unwrap_err();
    assert_matches!(longer, SnapshotError::Damaged { offset, .. } if offset == whole.len());
}

#[derive(Clone, Debug)]
enum Step {
    Spend { number: u8, request: u64 },
    RevokeToken(u8),
    RevokeBatch(u8),
    RevokeUser(u8, u64),
    RevokeKey(u8),
    EndDownloads(u8),
    Permit(u8, bool),
    Clock(i64),
    Restart,
    Upgrade,
    SetTimeBack,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        20 => (0..30_u8, 0..200_u64).prop_map(|(number, request)| Step::Spend { number, request }),
        1 => (0..30_u8).prop_map(Step::RevokeToken),
        1 => (0..3_u8).prop_map(Step::RevokeBatch),
        1 => (0..4_u8, 0..30_u64).prop_map(|(user, until)| Step::RevokeUser(user, until)),
        1 => (0..2_u8).prop_map(Step::RevokeKey),
        1 => (0..4_u8).prop_map(Step::EndDownloads),
        2 => (0..4_u8, any::<bool>()).prop_map(|(user, allowed)| Step::Permit(user, allowed)),
        3 => (-500..400_i64).prop_map(Step::Clock),
        1 => (-200_000..200_000_i64).prop_map(Step::Clock),
        1 => Just(Step::Upgrade),
        1 => Just(Step::SetTimeBack),
        2 => Just(Step::Restart),
    ]
}

/// A naive model that never forgets anything.
#[derive(Default)]
struct Model {
    log_time: u64,
    used: HashMap<u8, u32>,
    revoked: Vec<Revocation>,
    permitted: HashSet<u8>,
    /// The log's time of the first spend of each request id.
    seen: HashMap<u64, u64>,
}

impl Model {
    fn revoked(&self, spend: &Spend) -> bool {
        self.revoked.iter().any(|revocation| match revocation {
            Revocation::Token { nonce, .. } => *nonce == spend.token.nonce,
            Revocation::Batch(batch) => *batch == spend.token.nonce.batch(),
            Revocation::User { user, issued_until } => {
                *user == spend.user && spend.issued_at <= *issued_until
            }
            Revocation::Key(key_id) => *key_id == spend.token.key_id,
        })
    }

    /// Follows `state`, whose time is now set back to `to`. `known` are the tokens that it knows.
    fn set_time_back(&mut self, to: u64, known: &[Spend]) {
        for revocation in std::mem::take(&mut self.revoked) {
            let Revocation::User { user, issued_until } = revocation else {
                self.revoked.push(revocation);
                continue;
            };
            let is_later = |known: &&Spend| {
                known.user == user && at(to) < known.issued_at && known.issued_at <= issued_until
            };
            self.revoked.extend(
                known
                    .iter()
                    .filter(is_later)
                    .map(|known| Revocation::Token { nonce: known.token.nonce, expires_at: None }),
            );
            self.revoked.push(Revocation::User { user, issued_until: issued_until.min(at(to)) });
        }
        for when in self.seen.values_mut() {
            // A verdict that may be forgotten stays so.
            *when = if self.log_time < *when + VERDICT_MEMORY { to } else { 0 };
        }
        self.log_time = to;
    }

    fn spend(&mut self, number: u8, spend: &Spend) -> Outcome {
        self.used.entry(number).or_default();
        let refusal = if spend.expires_at.get() <= self.log_time {
            SpendRefusal::Expired
        } else if self.revoked(spend) {
            SpendRefusal::Revoked
        } else if spend.kind == ProfileKind::Autologin && !self.permitted.contains(&(number % 4)) {
            SpendRefusal::AutologinDenied
        } else if self.used[&number] >= spend.max.get() {
            SpendRefusal::UsedUp
        } else {
            let used = self.used.get_mut(&number).unwrap();
            *used += 1;
            return Outcome::Granted { used: *used };
        };
        Outcome::Refused(refusal)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    /// With clocks that jump, and restarts from a snapshot.
    #[test]
    fn the_state_agrees_with_the_model(steps in prop::collection::vec(step(), 1..200)) {
        let mut state = State::new(at(BORN));
        let mut model = Model::default();
        let mut now = BORN;
        for step in steps {
            let mut revoke = |state: &mut State, revocation: Revocation| {
                model.log_time = model.log_time.max(now);
                model.revoked.push(revocation.clone());
                apply_one(state, now, Command::Revoke(revocation));
            };
            match step {
                Step::Spend { number, request } => {
                    // Each token has request ids of its own.
                    let request = request * 64 + u64::from(number);
                    let spend = spend(number, request);
                    let log_time = model.log_time.max(now);
                    if let Some(when) = model.seen.get(&request)
                        && log_time >= when + VERDICT_MEMORY
                    {
                        // The verdict may be forgotten or not.
                        continue;
                    }
                    model.log_time = log_time;
                    if model.seen.contains_key(&request) {
                        let before = state.token(spend.token).map(|t| t.used);
                        spend_one(&mut state, now, spend.clone());
                        prop_assert_eq!(state.token(spend.token).map(|t| t.used), before);
                        continue;
                    }
                    model.seen.insert(request, model.log_time);
                    let expected = model.spend(number, &spend);
                    prop_assert_eq!(spend_one(&mut state, now, spend), expected);
                }
                Step::RevokeToken(number) => {
                    let expires_at = spend(number, 0).expires_at;
                    let expires_at = (number % 2 == 0).then_some(expires_at);
                    revoke(&mut state, Revocation::Token { nonce: token(number).nonce, expires_at });
                }
                Step::RevokeBatch(batch) => {
                    revoke(&mut state, Revocation::Batch(Batch([0, 0, 0, batch])));
                }
                Step::RevokeUser(number, until) => {
                    let issued_until = at(BORN + until);
                    revoke(&mut state, Revocation::User { user: user(number), issued_until });
                }
                Step::RevokeKey(key) => revoke(&mut state, Revocation::Key(KeyId([0, 0, 0, key]))),
                Step::EndDownloads(number) => {
                    model.log_time = model.log_time.max(now);
                    let rule = DownloadRule::User { user: user(number), made_until: at(now) };
                    apply_one(&mut state, now, Command::EndDownloads(rule));
                    let is_ended =
                        state.download_rules().cover(token(number), 1, &user(number), at(now));
                    prop_assert_eq!(is_ended, state.version() >= StateVersion::DOWNLOAD_RULES);
                }
                Step::Permit(number, autologin) => {
                    model.log_time = model.log_time.max(now);
                    if autologin {
                        model.permitted.insert(number);
                    } else {
                        model.permitted.remove(&number);
                    }
                    apply_one(&mut state, now, Command::Permit { user: user(number), autologin });
                }
                Step::Clock(seconds) => now = now.saturating_add_signed(seconds).max(BORN),
                Step::Upgrade => {
                    model.log_time = model.log_time.max(now);
                    apply_one(&mut state, now, Command::Upgrade(StateVersion::NEWEST));
                }
                Step::SetTimeBack => {
                    let known = (0..30).map(|number| spend(number, 0));
                    let known: Vec<_> =
                        known.filter(|spend| state.token(spend.token).is_some()).collect();
                    apply_one(&mut state, now, Command::SetTimeBack(at(now)));
                    let to = state.log_time().get();
                    prop_assert!(now <= to && to <= model.log_time.max(now));
                    if to < model.log_time {
                        model.set_time_back(to, &known);
                    }
                    model.log_time = to;
                }
                Step::Restart => {
                    let saved = bytes(&state);
                    state = snapshot::decode(&saved).unwrap();
                    prop_assert_eq!(bytes(&state), saved);
                }
            }
            for (number, used) in &model.used {
                prop_assert!(*used <= spend(*number, 0).max.get());
            }
        }
    }
}

/// A rolling upgrade has nodes of several versions, which compare the hashes of their states.
#[test]
fn snapshots_of_earlier_state_versions_keep_their_bytes() {
    let mut state = State::new(at(BORN));
    for number in 0..=255 {
        spend_one(&mut state, BORN + 10, spend(number, u64::from(number)));
    }
    let Spend { token, kind, user, issued_at, expires_at, .. } = spend(7, 7);
    let token = TokenId { key_id: KeyId([9; 4]), ..token };
    let uses = UseLimit::Unlimited;
    let record = TokenRecord { token, kind, user, issued_at, expires_at, uses };
    apply_one(
        &mut state,
        BORN + 11,
        Command::Record { record, note: Note::new("a note").unwrap() },
    );
    for (number, expires_at) in [(3, None), (4, Some(at(BORN + 900)))] {
        let nonce = self::token(number).nonce;
        apply_one(&mut state, BORN + 12, Command::Revoke(Revocation::Token { nonce, expires_at }));
    }
    let hash =
        |state: &State| u64::from_be_bytes(*snapshot::state_hash(state).first_chunk().unwrap());
    let first = hash(&state);
    let second = serde_json::from_str("2").unwrap();
    apply_one(&mut state, BORN + 13, Command::Upgrade(second));
    assert_eq!([first, hash(&state)], [0x3c53_affc_1f25_bce7, 0x266f_bc1e_3bf4_bcf5]);

    // They list tokens by id, also if one with a lower id expires later.
    let Spend { token, kind, user, issued_at, expires_at, .. } = spend(7, 7);
    let token = TokenId { key_id: KeyId([8; 4]), ..token };
    let record =
        TokenRecord { token, kind, user, issued_at, expires_at: expires_at.plus(60), uses };
    apply_one(&mut state, BORN + 14, Command::Record { record, note: Note::default() });
    apply_one(&mut state, BORN + 14, Command::EndDownloads(DownloadRule::Key(KeyId([9; 4]))));
    assert_eq!(hash(&snapshot::decode(&bytes(&state)).unwrap()), hash(&state));
    assert_eq!(hash(&state), 0x697d_400a_022c_f6bb);
}

/// The files are an entry of the log and the snapshot after it, as state version 4 first wrote them.
#[test]
fn an_entry_and_a_snapshot_of_state_version_4_keep_their_bytes() {
    let commands = [
        Command::Upgrade(StateVersion::REVOKE_WITH_DOWNLOADS),
        Command::Issue(issuance(1, UseLimit::Unlimited, 1)),
        Command::Spend(spend(2, 2)),
        Command::RevokeWithDownloads(Revocation::User {
            user: user(1),
            issued_until: at(BORN + 11),
        }),
    ];
    let serials = vec![(DownloadSerial([64; 16]), at(BORN + 900))];
    let report =
        ServerReport { position: RevocationPosition(1), at: at(BORN), facts: "{}".to_owned() };
    let changes = [
        AccessChange::Barrier,
        AccessChange::Block { user: user(1), at: at(BORN + 11) },
        AccessChange::Unblock(user(2)),
        AccessChange::Keys(vec![token(1).key_id]),
        AccessChange::DateCrl { last: at(0), next: at(BORN - 60), by: NodeId(7) },
        AccessChange::SeenCrl { date: Some(at(BORN - 70)), server_now: at(BORN) },
        AccessChange::AcknowledgeLoss,
        AccessChange::Adopt { rules: Vec::new(), serials, were_lost: true },
        AccessChange::Gap(IndexGap { from: at(1), until: at(2), expires_at: at(3) }),
        AccessChange::Report { server: "one".parse().unwrap(), report },
        AccessChange::ForgetServer("two".parse().unwrap()),
    ];
    let changes = changes.into_iter().zip(100..).map(|(one, request)| change_access(request, one));
    let commands = commands.into_iter().chain(changes).collect();
    let entry = Entry { timestamp: at(BORN + 12), commands };
    let mut state = State::new(at(BORN));
    state.apply(&entry);
    let [stored_entry, stored_state] = ["entry", "snapshot"]
        .map(|name| std::fs::read(format!("../../tests/data/state-version-4.{name}")).unwrap());
    assert_eq!(postcard::to_vec(&entry).unwrap(), stored_entry);
    assert_eq!(postcard::from_bytes(&stored_entry), Ok(entry));
    assert_eq!(bytes(&state), stored_state);
    let read = snapshot::decode(&stored_state).unwrap();
    assert_eq!((read.revocations(), read.download_rules().len()), (1, 1));
    assert_eq!(bytes(&read), stored_state);
}
