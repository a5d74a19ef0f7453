//! Commands about four links, and a plain reference that predicts each verdict.

#![allow(clippy::indexing_slicing, clippy::unwrap_used, reason = "a panic is a finding")]

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};

use crate::{
    Command, DeviceOrigin, DeviceSpend, Entry, Issuance, NodeId, Note, Outcome, Platform,
    PublicKeyHash, RegistryChange, RequestId, Revocation, Spend, SpendRefusal, State, StateVersion,
    VERDICT_MEMORY, snapshot,
};

/// When the ledger begins, and when the links are minted.
const START: UnixSeconds = UnixSeconds::new(1_000_000);

/// The links, by their lifetime in seconds.
const LIFETIMES: [u64; 4] = [60, 3_600, 100_000, 400_000];

/// How far the time goes on, or is set back, in seconds.
const STEPS: [u64; 8] = [1, 9, 31, 300, 3_600, 50_000, 90_000, 400_000];

/// Carries out commands about four links, which any bytes are: two for each command. A plain count
/// of each link must predict each outcome, also after the time was set back, and after a restart.
pub fn links(data: &[u8]) {
    let upgrade = Command::Upgrade(StateVersion::NEWEST);
    let (mut state, mut time) = (State::new(START), START);
    state.apply(&Entry { timestamp: time, commands: vec![upgrade] });
    let mut reference = Reference::default();
    for (request, bytes) in (0_u128..).zip(data.as_chunks::<2>().0) {
        let [kind, argument] = *bytes;
        let step = STEPS[usize::from(argument) % STEPS.len()];
        let new = spend(usize::from(argument) % LIFETIMES.len(), RequestId(request.to_be_bytes()));
        let command = match kind % 16 {
            0..5 => Command::Spend(new),
            5..7 => {
                Command::Spend(reference.last_request(state.log_time().max(time)).unwrap_or(new))
            }
            7 if argument < 128 => Command::Issue(issuance(&new)),
            7 => spend_on_device(&new),
            8 => Command::Revoke(revocation(&new, argument, time)),
            9 => Command::Permit { user: new.user, autologin: argument < 128 },
            10 if argument >= 128 => set_last_day(new, argument, time),
            10 => Command::Record { record: new.record(), note: Note::default() },
            11 => Command::SetTimeBack(time.minus(step).max(START)),
            12 => {
                // A restart.
                state = snapshot::decode(&snapshot::encode(&state)).unwrap();
                continue;
            }
            _ => {
                time = time.plus(step);
                continue;
            }
        };
        let now = state.log_time().max(time);
        let predicted = reference.outcome(&command, now);
        let outcomes = state.apply(&Entry { timestamp: time, commands: vec![command.clone()] });
        assert_eq!(outcomes, [predicted], "{command:?} at {now:?}");
        if state.log_time() < now {
            time = state.log_time();
            reference.set_time_back(time);
        }
    }
}

/// Returns a request to spend a use of one of the links. Two of them have the same user.
fn spend(link: usize, request_id: RequestId) -> Spend {
    let number = u8::try_from(link).unwrap();
    Spend {
        token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([2; 4]), [number; 12]) },
        max: NonZeroU32::MIN.saturating_add(number.into()),
        kind: if link == 3 { ProfileKind::Autologin } else { ProfileKind::UserLocked },
        user: UserName::new(["alice", "bob"][link % 2]).unwrap(),
        issued_at: START,
        expires_at: START.plus(LIFETIMES[link]),
        request_id,
    }
}

/// Returns the request for a download with a certificate.
fn issuance(spend: &Spend) -> Issuance {
    Issuance {
        token: spend.record(),
        request_id: spend.request_id,
        public_key: PublicKeyHash::default(),
        made_at: START,
        not_after: spend.expires_at,
        node: NodeId(1),
    }
}

fn spend_on_device(spend: &Spend) -> Command {
    let origin =
        DeviceOrigin { platform: Platform::Linux, kind: spend.kind, network: None, basis: None };
    Command::SpendOnDevice(DeviceSpend::Issued { issuance: issuance(spend), origin })
}

/// Returns a command that sets a last day after `now`, or removes it.
fn set_last_day(spend: Spend, argument: u8, now: UnixSeconds) -> Command {
    let until = STEPS.get(usize::from(argument) / 4 % 16).map(|step| now.plus(*step));
    let change = RegistryChange::SetLastDay { user: spend.user, until };
    Command::Register { request_id: spend.request_id, change }
}

fn revocation(spend: &Spend, argument: u8, now: UnixSeconds) -> Revocation {
    let (nonce, expires_at) = (spend.token.nonce, spend.expires_at);
    match argument / 4 % 16 {
        0 => Revocation::User { user: spend.user.clone(), issued_until: now },
        1 => Revocation::Key(spend.token.key_id),
        2 => Revocation::Batch(nonce.batch()),
        3..8 => Revocation::Token { nonce, expires_at: None },
        _ => Revocation::Token { nonce, expires_at: Some(expires_at) },
    }
}

/// What the ledger must know of the links, and nothing that makes it fast or small.
#[derive(Default)]
struct Reference {
    used: [u32; LIFETIMES.len()],
    revoked: [bool; LIFETIMES.len()],
    /// By the users of the links.
    permitted: [bool; LIFETIMES.len()],
    last_days: BTreeMap<UserName, Option<UnixSeconds>>,
    /// The last request, its verdict, and when that was given.
    last: Option<(Spend, Outcome, UnixSeconds)>,
}

impl Reference {
    /// Returns the last request, if its verdict is still remembered for sure.
    fn last_request(&self, now: UnixSeconds) -> Option<Spend> {
        let (spend, _, at) = self.last.as_ref()?;
        (now <= at.plus(VERDICT_MEMORY)).then(|| spend.clone())
    }

    fn set_time_back(&mut self, to: UnixSeconds) {
        self.last.iter_mut().for_each(|(.., at)| *at = (*at).min(to));
    }

    /// Returns the outcome that `command` must have.
    fn outcome(&mut self, command: &Command, now: UnixSeconds) -> Outcome {
        if self.last_request(now).is_none() {
            // Setting the time back does not bring it back.
            self.last = None;
        }
        let links = (0..LIFETIMES.len()).map(|link| spend(link, RequestId([0; 16])));
        match command {
            Command::Spend(spend) | Command::SpendOnDevice(DeviceSpend::Pki { spend, .. }) => {
                return self.verdict(spend, now);
            }
            Command::Issue(issuance)
            | Command::SpendOnDevice(DeviceSpend::Issued { issuance, .. }) => {
                let Issuance { token, request_id, .. } = issuance;
                let spend = links.into_iter().find(|one| one.token == token.token).unwrap();
                return self.verdict(&Spend { request_id: *request_id, ..spend }, now);
            }
            Command::Revoke(revocation) | Command::RevokeWithDownloads(revocation) => {
                for (revoked, link) in self.revoked.iter_mut().zip(links) {
                    *revoked |= match revocation {
                        Revocation::Token { nonce, .. } => *nonce == link.token.nonce,
                        Revocation::User { user, .. } => *user == link.user,
                        Revocation::Batch(_) | Revocation::Key(_) => true,
                    };
                }
            }
            Command::Permit { user, autologin } => {
                let of_user =
                    self.permitted.iter_mut().zip(links).filter(|(_, link)| link.user == *user);
                of_user.for_each(|(permitted, _)| *permitted = *autologin);
            }
            Command::Register { change: RegistryChange::SetLastDay { user, until }, .. } => {
                self.last_days.insert(user.clone(), *until);
            }
            Command::Record { .. }
            | Command::Register { .. }
            | Command::SetTimeBack(_)
            | Command::Admit { .. }
            | Command::ClockReading(_)
            | Command::Upgrade(_)
            | Command::PermitOnce { .. }
            | Command::ChangeAccess { .. }
            | Command::EndDownloads(_) => {}
        }
        Outcome::Done
    }

    fn verdict(&mut self, spend: &Spend, now: UnixSeconds) -> Outcome {
        if let Some((last, outcome, _)) = &self.last
            && last.request_id == spend.request_id
        {
            return *outcome;
        }
        let [.., link] = spend.token.nonce.0;
        let link = usize::from(link);
        let last_day = self.last_days.get(&spend.user).copied().flatten();
        let decision = if spend.expires_at <= now {
            Err(SpendRefusal::Expired)
        } else if self.revoked[link] {
            Err(SpendRefusal::Revoked)
        } else if last_day.is_some_and(|until| until <= now) {
            Err(SpendRefusal::AccessEnded)
        } else if spend.kind == ProfileKind::Autologin && !self.permitted[link] {
            Err(SpendRefusal::AutologinDenied)
        } else if self.used[link] == spend.max.get() {
            Err(SpendRefusal::UsedUp)
        } else {
            self.used[link] += 1;
            Ok(self.used[link])
        };
        self.last = Some((spend.clone(), decision.into(), now));
        decision.into()
    }
}
