//! Decides which CRL of one CA a VPN server's file gets, so that a revocation never goes
//! back. Pure.
//!
//! The writer cannot sign, so it can only choose: among the CRL that a node offers, and the CRLs in
//! the file and in its own copy. If no CRL has all revocations, an issuer has to adopt them.
//!
//! Two facts of OpenVPN shape the choice. It refuses every client while a CRL is dated in the
//! future. And 2.6 may keep old CRLs in memory (`backend_tls_ctx_reload_crl`), of which OpenSSL
//! uses the one with the latest date (`get_crl_sk`).

use std::cmp::Reverse;

use jeton_core::token::UnixSeconds;

use super::revocation_list::RevocationList;

/// A CRL that is dated this much later than the one before may come from a clock that has leapt, in
/// seconds. Issuers renew their CRL more often than that.
const LEAP_S: u64 = 600;

/// Names one of the CRLs that [`choose`] was given.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum CrlSource {
    /// The service offers it.
    Offered,
    /// The held CRL with this index.
    Held(usize),
}

/// Why a server may not do what the CRLs ask, even with the chosen CRL.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Shortfall {
    /// Each CRL with all revocations has a date in the future, and the chosen one has this date.
    LocksOut(UnixSeconds),
    /// The offered CRL has a new revocation, and this date in the future.
    Early(UnixSeconds),
    /// No CRL has all revocations: the ledger has lost some.
    Diverged,
    /// A running server may prefer an earlier CRL, which has a later date.
    Shadowed,
}

/// What to do with the CRLs.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct CrlChoice {
    /// The one CRL that the file gets; `None` if there is none to write.
    pub write: Option<CrlSource>,
    /// The CRLs that the writer's own copy gets, before the file is written.
    pub keep: Vec<CrlSource>,
    /// The CRLs that an issuer has to see before it can sign one that replaces them all.
    pub to_adopt: Vec<CrlSource>,
    /// `None` if a server that reads the chosen CRL refuses all that any of the CRLs names.
    pub shortfall: Option<Shortfall>,
}

type SourcedCrl<'a> = (CrlSource, &'a RevocationList);

/// Chooses among the `held` CRLs, the file's first, and the `offered` CRL. `now` is the time
/// at the VPN server.
pub fn choose(
    held: &[RevocationList],
    offered: Option<&RevocationList>,
    now: UnixSeconds,
) -> CrlChoice {
    let held: Vec<SourcedCrl<'_>> =
        held.iter().enumerate().map(|(at, crl)| (CrlSource::Held(at), crl)).collect();
    // A serial leaves only when both clocks say that its certificate has expired.
    let horizon = offered.map_or(now, |offered| offered.date.min(now));

    let write = crl_to_write(&held, offered, horizon, now);
    let written = write.map(|(_, crl)| crl);
    let keep = keep(write, &held, horizon, now);

    let mut to_adopt = Vec::new();
    if let Some(offered) = offered {
        for (source, crl) in &keep {
            let is_preferred = written.is_some_and(|written| shadows(crl, written, now));
            if is_preferred || !includes(offered, crl, horizon) {
                to_adopt.push(*source);
            }
        }
        if offered.date > now {
            to_adopt.push(CrlSource::Offered);
        }
    }

    CrlChoice {
        write: write.map(|(source, _)| source),
        keep: keep.into_iter().map(|(source, _)| source).collect(),
        to_adopt,
        shortfall: shortfall(written, &held, offered, now),
    }
}

/// Returns the offered CRL if it is valid, loses nothing and brings something new. Otherwise returns
/// the best held CRL.
fn crl_to_write<'a>(
    held: &[SourcedCrl<'a>],
    offered: Option<&'a RevocationList>,
    horizon: UnixSeconds,
    now: UnixSeconds,
) -> Option<SourcedCrl<'a>> {
    // Of equal CRLs the first is taken, so that the file stays as it is.
    let best = held.iter().copied().min_by_key(|&(_, crl)| {
        (!includes_all(crl, held, now), crl.date > now, crl.date.get().abs_diff(now.get()))
    });
    let Some(offered) = offered else { return best };

    let is_best_as_good = best.is_some_and(|(_, best)| {
        (offered.date..=now).contains(&best.date) && includes(best, offered, now)
    });
    if is_best_as_good || offered.date > now || !includes_all(offered, held, horizon) {
        return best;
    }
    Some((CrlSource::Offered, offered))
}

fn shortfall(
    written: Option<&RevocationList>,
    held: &[SourcedCrl<'_>],
    offered: Option<&RevocationList>,
    now: UnixSeconds,
) -> Option<Shortfall> {
    let empty = RevocationList::default();
    let written = written.unwrap_or(&empty);
    if written.date > now {
        return Some(Shortfall::LocksOut(written.date));
    }

    if let Some(offered) = offered
        && !includes(written, offered, now)
    {
        let is_early = offered.date > now;
        return Some(if is_early { Shortfall::Early(offered.date) } else { Shortfall::Diverged });
    }
    if !includes_all(written, held, now) {
        return Some(Shortfall::Diverged);
    }
    held.iter().any(|(_, crl)| shadows(crl, written, now)).then_some(Shortfall::Shadowed)
}

/// Returns `true` if a running server may prefer `previous` to `written`, and so miss a revocation.
fn shadows(previous: &RevocationList, written: &RevocationList, now: UnixSeconds) -> bool {
    (written.date..=now).contains(&previous.date) && !includes(previous, written, now)
}

fn includes_all(crl: &RevocationList, held: &[SourcedCrl<'_>], at: UnixSeconds) -> bool {
    held.iter().all(|(_, other)| includes(crl, other, at))
}

/// Returns the written CRL, and each held CRL with a serial or a date that no other kept CRL has.
fn keep<'a>(
    written: Option<SourcedCrl<'a>>,
    held: &[SourcedCrl<'a>],
    horizon: UnixSeconds,
    now: UnixSeconds,
) -> Vec<SourcedCrl<'a>> {
    let mut held = held.to_vec();
    held.sort_by_key(|(_, crl)| Reverse(crl.date));
    let mut kept: Vec<_> = written.into_iter().collect();

    // A clock that has leapt ahead may come back, and the date of the last CRL before the leap
    // then counts again. A CRL without expiries would keep its serials for ever.
    let before_leap = held.iter().find(|(_, crl)| {
        written.is_some_and(|(_, written)| crl.date.plus(LEAP_S) < written.date)
            && crl.serials.values().all(Option::is_some)
    });
    let before_leap = before_leap.map(|(source, _)| *source);

    for (source, crl) in held {
        // A server ignores a CRL from the future until its date, so it replaces no valid CRL.
        let replaces = |(_, other): &SourcedCrl<'_>| {
            crl.date <= other.date
                && (other.date <= now || crl.date > now)
                && includes(other, crl, horizon)
                // With the same date, a server may go on using the CRL that lacks a serial.
                && (crl.date < other.date || includes(crl, other, horizon))
        };
        if before_leap == Some(source) || !kept.iter().any(replaces) {
            kept.push((source, crl));
        }
    }
    kept
}

/// Returns `true` if `crl` has each serial of `other` whose certificate has not expired `at`.
pub fn includes(crl: &RevocationList, other: &RevocationList, at: UnixSeconds) -> bool {
    other.unexpired(at).all(|serial| crl.serials.contains_key(&serial))
}

#[cfg(test)]
mod tests {
    use jeton_ledger::DownloadSerial;
    use proptest::prelude::*;

    use super::CrlSource::{Held, Offered};
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(100);

    /// The certificate with the serial `n` expires at `50 * n`.
    fn crl(date: u64, serials: &[u8]) -> RevocationList {
        let entry = |&n: &u8| (DownloadSerial([n; 16]), Some(UnixSeconds::new(50 * u64::from(n))));
        RevocationList {
            date: UnixSeconds::new(date),
            serials: serials.iter().map(entry).collect(),
        }
    }

    /// A replayed CRL must not set the file's date back: a second one could then undo a revocation.
    #[test]
    fn decides_each_kind_of_offer() {
        let early = Some(Shortfall::Early(UnixSeconds::new(101)));
        for (why, held, offered, write, to_adopt, shortfall) in [
            ("news", crl(80, &[3]), crl(90, &[3, 4]), Offered, vec![], None),
            ("expired", crl(40, &[1, 3]), crl(90, &[3]), Offered, vec![], None),
            ("by one clock only", crl(80, &[2]), crl(90, &[]), Held(0), vec![Held(0)], None),
            ("older", crl(90, &[3]), crl(80, &[3]), Held(0), vec![], None),
            ("set back", crl(80, &[3]), crl(90, &[]), Held(0), vec![Held(0)], None),
            ("held is early", crl(900, &[3]), crl(90, &[3]), Offered, vec![], None),
            ("early", crl(80, &[]), crl(101, &[3]), Held(0), vec![Offered], early),
        ] {
            let choice = choose(&[held], Some(&offered), NOW);
            let expected = (Some(write), to_adopt, shortfall);
            assert_eq!((choice.write, choice.to_adopt, choice.shortfall), expected, "{why}");
        }
    }

    #[test]
    fn confirms_nothing_that_a_server_may_ignore() {
        for (held, offered, shortfall) in [
            (crl(80, &[3]), crl(90, &[4]), Shortfall::Diverged),
            (crl(90, &[3]), crl(80, &[3, 4]), Shortfall::Shadowed),
            (crl(90, &[3]), crl(90, &[3, 4]), Shortfall::Shadowed),
            (crl(900, &[3]), crl(90, &[]), Shortfall::LocksOut(UnixSeconds::new(900))),
        ] {
            let choice = choose(&[held], Some(&offered), NOW);
            assert_eq!(choice.shortfall, Some(shortfall));
            assert_eq!(choice.to_adopt, [Held(0)], "{shortfall:?}");
            assert!(choice.keep.contains(&Held(0)), "{shortfall:?}");
        }
    }

    proptest! {
        /// Any offers, and an installer that empties the file.
        #[test]
        fn a_serial_that_was_written_stays_until_it_expires(
            steps in prop::collection::vec(
                (prop::option::of((60..130_u64, prop::collection::vec(1..8_u8, 0..6))), any::<bool>()),
                1..20,
            )
        ) {
            let (mut file, mut kept) = (None::<RevocationList>, Vec::new());
            let mut written: Vec<RevocationList> = Vec::new();
            for ((offered, is_overwritten), now) in steps.into_iter().zip(100..) {
                let (offered, now) = (offered.map(|(at, all)| crl(at, &all)), UnixSeconds::new(now));
                let held: Vec<_> = file.filter(|_| !is_overwritten).into_iter().chain(kept).collect();
                let choice = choose(&held, offered.as_ref(), now);
                let get = |source| match source {
                    Offered => offered.clone().unwrap(),
                    Held(at) => held[at].clone(),
                };
                (file, kept) = (choice.write.map(get), choice.keep.into_iter().map(get).collect());
                for earlier in &written {
                    let file = file.as_ref().unwrap();
                    prop_assert!(includes(file, earlier, now) && file.date <= now);
                    // A server that still has the earlier CRL uses the one in the file.
                    let is_ignored = file.date <= earlier.date && !includes(earlier, file, now);
                    prop_assert!(!is_ignored || choice.shortfall.is_some());
                }
                if let (Some(offered), None) = (&offered, choice.shortfall) {
                    let empty = crl(0, &[]);
                    prop_assert!(includes(file.as_ref().unwrap_or(&empty), offered, now));
                }
                written.extend(file.clone());
            }
        }
    }
}
