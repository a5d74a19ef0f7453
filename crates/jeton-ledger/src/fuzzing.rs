//! The bodies of the fuzz targets. Each function panics if a property does not hold for `data`.

mod links;

use jeton_core::token::{TokenId, UnixSeconds, UseLimit};

use super::{
    Command, DownloadRules, Entry, Grant, MemberTraits, Outcome, State, StateVersion, TokenQuery,
    snapshot,
};

pub use links::links;

/// Decodes a snapshot: what decodes must encode to the same bytes each time.
pub fn snapshot(data: &[u8]) {
    let Ok(state) = snapshot::decode(data) else { return };
    let bytes = snapshot::encode(&state);
    let again = snapshot::decode(&bytes).map(|state| snapshot::encode(&state));
    assert_eq!(again, Ok(bytes), "a snapshot does not round-trip");
}

/// Reads rules for ended downloads: what is accepted is complete, and reads the same when it is
/// written again.
pub fn download_rules(data: &[u8]) {
    let Some(rules) = str::from_utf8(data).ok().and_then(|text| text.parse().ok()) else { return };
    let rules: DownloadRules = rules;
    assert!(data.ends_with(b"\nend\n"));
    assert_eq!(rules.to_string().parse(), Ok(rules));
}

/// How many entries at most come before the restart in [`replay`].
const RESTARTS: usize = 8;

/// Applies entries, one after the other: no token exceeds its limit, time goes back only on
/// command, an ephemeral node stays so, and a state that is restored from its snapshot after some
/// entries, of which the length of `data` decides, behaves like the original.
pub fn replay(data: &[u8]) {
    replay_with_restart(data, data.len() % RESTARTS);
}

/// Does the same with each restart.
pub fn replay_with_each_restart(data: &[u8]) {
    (0..RESTARTS).for_each(|entries| replay_with_restart(data, entries));
}

fn replay_with_restart(data: &[u8], mut entries: usize) {
    let mut state = State::new(UnixSeconds::new(0));
    let mut restored = None;
    let mut rest = data;
    while let Ok((entry, remaining)) = postcard::take_from_bytes::<Entry>(rest) {
        if remaining.len() == rest.len() {
            break;
        }
        rest = remaining;
        if entries == 0 {
            let snapshot = snapshot::decode(&snapshot::encode(&state));
            restored = Some(
                snapshot.unwrap_or_else(|error| panic!("a snapshot does not decode: {error}")),
            );
        }
        entries = entries.wrapping_sub(1);
        let before = state.log_time();
        let ephemeral: Vec<_> = state.nodes().ephemeral().collect();
        let outcomes = state.apply(&entry);
        for node in ephemeral {
            assert_eq!(state.nodes().traits(node), Some(MemberTraits::EPHEMERAL), "it could vote");
        }
        if let Some(restored) = &mut restored {
            assert_eq!(restored.apply(&entry), outcomes, "a restart changed a verdict");
        }
        let may_go_back = entry.commands.iter().any(|one| matches!(one, Command::SetTimeBack(_)));
        assert!(may_go_back || before <= state.log_time(), "time went back");
        check(&state, &entry, &outcomes);
    }
    check_list(&state);
    if let Some(restored) = restored {
        assert_eq!(snapshot::encode(&restored), snapshot::encode(&state));
    }
}

fn check(state: &State, entry: &Entry, outcomes: &[Outcome]) {
    assert_eq!(outcomes.len(), entry.commands.len());
    let has_upgrade = entry.commands.iter().any(|one| matches!(one, Command::Upgrade(_)));
    for (command, outcome) in entry.commands.iter().zip(outcomes) {
        match (command, outcome) {
            (Command::Spend(spend), Outcome::Granted { used }) => {
                check_use(state, spend.token, *used);
            }
            (Command::Issue(issuance), Outcome::Granted { used }) => {
                check_use(state, issuance.token.token, *used);
            }
            (Command::SpendOnDevice(spend), Outcome::Granted { used }) => {
                check_use(state, spend.request().1, *used);
            }
            (Command::SpendOnDevice(_), Outcome::Done) => {
                assert!(has_upgrade || state.version() < StateVersion::REGISTRY, "no verdict");
            }
            // An older version of the rules was in force.
            (Command::Issue(_), Outcome::Done) => {
                assert!(has_upgrade || state.version() < StateVersion::CERTIFICATES, "no verdict");
            }
            (
                Command::Spend(_) | Command::Issue(_) | Command::SpendOnDevice(_),
                Outcome::Refused(_),
            ) => {}
            (Command::Spend(_), Outcome::Done) => panic!("a spend without a verdict"),
            (_, outcome) => assert_eq!(*outcome, Outcome::Done),
        }
    }
}

/// Checks a use by the claims that the ledger knows. A repeated request may have others.
fn check_use(state: &State, token: TokenId, used: u32) {
    let known = state.token(token).unwrap_or_else(|| panic!("a use without a count"));
    assert!((1..=known.used).contains(&used), "a use that was not counted");
    assert!(Grant::of(known.record.uses, known.used).is_ok(), "used beyond its limit");
}

fn check_list(state: &State) {
    let all = TokenQuery { limit: usize::MAX, scan_limit: usize::MAX, ..TokenQuery::default() };
    for listed in state.tokens(&all, state.log_time()).tokens {
        if let UseLimit::Limited(max) = listed.token.record.uses {
            assert!(listed.token.used < max.get(), "a used-up token is listed as live");
        }
    }
}
