//! What a log of the model means, by jeton's own [`State`].

use std::cell::RefCell;
use std::collections::HashMap;
use std::mem;

use jeton_core::token::UnixSeconds;

use super::log::{Command, Log};
use super::{Fault, Scope};
use crate::raft::tests::{NOW, spend};
use crate::{Command as LedgerCommand, Entry, Outcome, Revocation, State, StateVersion, snapshot};

const DAY: u64 = 24 * 60 * 60;

/// The moments of the model, in seconds since [`NOW`]. At the second, verdicts are forgotten; at
/// the third, the link has expired; at the last, its counter may be forgotten.
pub(super) const MOMENTS: [u64; 4] = [0, 100, 2 * DAY, 4 * DAY];

/// The first moment at which the link has expired.
const EXPIRED: u8 = 2;

pub(super) const fn time_of(moment: u8) -> UnixSeconds {
    UnixSeconds::new(NOW + MOMENTS[moment as usize])
}

/// Returns the promise that the verdicts of a committed log break, if any. A client may have
/// received each of them.
pub(super) fn broken_promise(log: Log, scope: &Scope) -> Option<&'static str> {
    type Known = HashMap<(Log, Option<Fault>), Option<&'static str>>;
    thread_local! {
        static KNOWN: RefCell<Known> = RefCell::default();
    }
    let key = (log, scope.fault);
    let known = KNOWN.with_borrow(|known| known.get(&key).copied());
    known.unwrap_or_else(|| {
        let broken = judge(log, scope).err();
        KNOWN.with_borrow_mut(|known| known.insert(key, broken));
        broken
    })
}

/// Applies a log to a new state, and checks each verdict.
fn judge(log: Log, scope: &Scope) -> Result<(), &'static str> {
    let mut state = State::new(UnixSeconds::new(NOW));
    apply(&mut state, 0, LedgerCommand::Upgrade(StateVersion::NEWEST))?;
    let (mut verdicts, mut is_used, mut is_revoked) = (HashMap::new(), false, false);
    for (index, entry) in log.entries().enumerate() {
        match entry.command {
            Command::Blank | Command::Joint | Command::Uniform => {}
            Command::SetTimeBack => {
                apply(&mut state, entry.time, LedgerCommand::SetTimeBack(time_of(entry.time)))?;
            }
            Command::Revoke => {
                let nonce = spend(0, 1, 0).token.nonce;
                let revocation = Revocation::Token { nonce, expires_at: None };
                apply(&mut state, entry.time, LedgerCommand::Revoke(revocation))?;
                is_revoked = true;
            }
            Command::Spend(request) => {
                let forgets = scope.fault == Some(Fault::RequestsForgotten);
                let id = u32::from(request) + if forgets { 10 * index as u32 } else { 0 };
                let spend = LedgerCommand::Spend(spend(0, 1, id));
                let verdict = apply(&mut state, entry.time, spend)?;
                if let Some(first) = verdicts.insert(request, verdict) {
                    if first != verdict {
                        return Err("a request gets one verdict");
                    }
                } else if matches!(verdict, Outcome::Granted { .. }) {
                    if mem::replace(&mut is_used, true) {
                        return Err("the only use is granted once");
                    }
                    if is_revoked || entry.time >= EXPIRED {
                        return Err("a link that is revoked or has expired is not used");
                    }
                }
            }
        }
    }
    Ok(())
}

/// Applies an entry with one command, and checks that a node with a snapshot in place of the log so
/// far does the same.
fn apply(state: &mut State, time: u8, command: LedgerCommand) -> Result<Outcome, &'static str> {
    let entry = Entry { timestamp: time_of(time), commands: vec![command] };
    let mut restored = snapshot::decode(&snapshot::encode(state)).unwrap();
    let outcomes = state.apply(&entry);
    let is_same = restored.apply(&entry) == outcomes
        && snapshot::state_hash(&restored) == snapshot::state_hash(state);
    if is_same { Ok(outcomes[0]) } else { Err("a snapshot replaces the log before it") }
}
