//! Logs of any length, without the contents of their entries.

use std::sync::Arc;

use crate::NodeId;
use crate::raft::store::Voters;

/// A term and a candidate. openraft orders votes by both, so a term may have several leaders.
pub(crate) type Ballot = (u64, NodeId);

/// A log. Raft identifies an entry by its place and by the ballot of the leader that wrote it.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(crate) struct Log(Vec<Stretch>);

/// Consecutive entries of one leader, of which only the first may change the voters.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
struct Stretch {
    ballot: Ballot,
    voters: Option<Arc<Voters>>,
    /// The length of the log at its end.
    end: u64,
}

impl Log {
    pub(crate) const EMPTY: Self = Self(Vec::new());

    pub(crate) fn len(&self) -> u64 {
        self.0.last().map_or(0, |last| last.end)
    }

    /// Returns the ballot of the last entry and the length, which a voter compares.
    pub(crate) fn last(&self) -> Option<(Ballot, u64)> {
        self.0.last().map(|last| (last.ballot, last.end))
    }

    /// Returns the ballot of the last one of the first `len` entries.
    pub(crate) fn ballot_at(&self, len: u64) -> Option<Ballot> {
        let stretch = self.0.get(self.0.partition_point(|stretch| stretch.end < len))?;
        (len > 0).then_some(stretch.ballot)
    }

    /// Returns the newest voters, and the length of the log with the entry that named them.
    pub(crate) fn voters(&self) -> Option<(&Voters, u64)> {
        let at = self.0.iter().rposition(|stretch| stretch.voters.is_some())?;
        let start = at.checked_sub(1).map_or(0, |before| self.0[before].end);
        Some((self.0[at].voters.as_ref()?, start + 1))
    }

    /// Adds entries until the log has `len`. The first one names `voters`, if there are any.
    pub(crate) fn grow(&mut self, ballot: Ballot, len: u64, voters: Option<Voters>) {
        match self.0.last_mut() {
            Some(last) if last.ballot == ballot && voters.is_none() => last.end = len,
            _ => self.0.push(Stretch { ballot, voters: voters.map(Arc::new), end: len }),
        }
    }

    /// Returns the first `len` entries.
    pub(crate) fn prefix(&self, len: u64) -> Self {
        let whole = self.0.partition_point(|stretch| stretch.end < len);
        let cut = self.0.get(whole).filter(|_| len > 0);
        let cut = cut.map(|stretch| Stretch { end: len, ..stretch.clone() });
        Self(self.0[..whole].iter().cloned().chain(cut).collect())
    }

    /// Returns how many entries at the beginning are the same in both logs.
    pub(crate) fn common(&self, other: &Self) -> u64 {
        let mut len = 0;
        for (one, two) in self.0.iter().zip(&other.0).take_while(|(a, b)| a.ballot == b.ballot) {
            len = one.end.min(two.end);
            if one.end != two.end {
                break;
            }
        }
        len
    }
}

#[test]
fn a_log_behaves_like_a_list_of_ballots() {
    // The ballots of all logs of four entries, with a change of the voters at the third.
    let lists = (0..16).map(|raises: u64| {
        let term = |len: u32| u64::from((raises % (1 << len)).count_ones());
        (1..=4).map(|len| (term(len), NodeId(1))).collect::<Vec<Ballot>>()
    });
    let log = |list: &[Ballot]| {
        let mut log = Log::default();
        (1..).zip(list).for_each(|(len, of)| log.grow(*of, len, (len == 3).then(Voters::new)));
        log
    };
    for (list, len) in lists.clone().flat_map(|list| (0..=4).map(move |len| (list.clone(), len))) {
        let prefix = log(&list).prefix(len as u64);
        assert_eq!(prefix, log(&list[..len]));
        assert_eq!(log(&list).ballot_at(len as u64), list[..len].last().copied());
        assert_eq!(prefix.voters().map(|(_, at)| at), (len >= 3).then_some(3));
        for other in lists.clone() {
            let same = list[..len].iter().zip(&other).take_while(|(one, two)| one == two);
            assert_eq!(prefix.common(&log(&other)), same.count() as u64);
        }
    }
}
