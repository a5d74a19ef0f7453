//! The plan for a table of leavers. Pure.

use std::collections::{HashMap, HashSet};

use jeton_api::mint::earlier_day::EarlierDay;
use jeton_api::names::{NameState, NearUser, ResolvedName};
use jeton_tables::fates::Fate;

use super::{EndingPlan, UndoneEnd};
use crate::people::keeping::KeepRules;
use crate::people::staff::{BLOCKS_ALWAYS_ALLOWED, KEPT};

/// A row of a table of leavers, with the user whom it means.
#[derive(Debug)]
pub struct ListedLeaver {
    pub name: ResolvedName,
    pub fate: Fate,
}

impl ListedLeaver {
    /// Adds an email address of the row. If the row's name is nobody's, a user with that address is
    /// near it: the leaver may be known under another login.
    pub fn add_address(&mut self, address: ResolvedName) {
        if self.name.is_user() {
            return;
        }
        let state = address.state.filter(|_| address.is_user());
        let own = state.map(|state| NearUser { user: address.user, is_typo: false, state });
        let others = address.near.into_iter().filter(|near| !near.is_typo);
        self.name.near.splice(0..0, own.into_iter().chain(others));
    }
}

impl EndingPlan {
    /// Plans to block the people in `rows`, or to give them the last days that the rows state.
    pub fn of_leavers(rows: &[ListedLeaver], keep: &KeepRules) -> Self {
        // Several spellings may mean one user.
        let mut chosen = HashMap::<_, &ListedLeaver>::new();
        for row in rows {
            let earlier = chosen.entry(&row.name.user).or_insert(row);
            if earlier.fate.leniency() < row.fate.leniency() {
                *earlier = row;
            }
        }

        let mut plan = Self::default();
        for row in rows.iter().filter_map(|row| chosen.remove(&row.name.user)) {
            plan.add_leaver(row, keep);
        }
        // `--keep` also answers whether a near user was meant.
        let mut kept: HashSet<_> = plan.unchanged.iter().map(|(user, _)| user.clone()).collect();
        for UndoneEnd { user, .. } in &plan.undone {
            if keep.keeps(user) && kept.insert(user.clone()) {
                plan.unchanged.push((user.clone(), KEPT.to_owned()));
            }
        }
        plan.settle();
        plan
    }

    fn add_leaver(&mut self, ListedLeaver { name, fate }: &ListedLeaver, keep: &KeepRules) {
        let user = &name.user;
        if keep.keeps(user) {
            return self.unchanged.push((user.clone(), KEPT.to_owned()));
        }
        if let Some(pattern) = keep.typo_of(user).filter(|_| name.state == Some(NameState::Active))
        {
            let cause = format!("--keep has {pattern}, which matches nobody");
            return self.undone.push(UndoneEnd::unclear(user, cause));
        }
        match fate {
            Fate::Hidden => {}
            Fate::Staff => self.add(name, None, None),
            Fate::Left(cause) => self.add(name, None, Some(cause.clone())),
            Fate::Unclear(_) | Fate::Leaves { .. } | Fate::Notice { .. }
                if name.state == Some(NameState::Blocked) =>
            {
                self.unchanged.push((user.clone(), "is already blocked".to_owned()));
            }
            Fate::Unclear(cause) | Fate::Notice { until: None, cause } => {
                self.undone.push(UndoneEnd::unclear(user, cause.clone()));
            }
            Fate::Leaves { until, cause } | Fate::Notice { until: Some(until), cause } => {
                match name.until.and_then(|it| EarlierDay::find(user, it, false, Some(*until))) {
                    Some(earlier) => {
                        self.warnings.push(format!("{user} {earlier}"));
                        self.unchanged.push((user.clone(), earlier.to_string()));
                    }
                    None => self.add(name, Some(*until), Some(cause.clone())),
                }
            }
        }
    }

    /// Returns the number of users who lose access now, if that is too many for a table of leavers.
    /// `users` counts the users with access, and is called only for a large plan.
    pub fn excess<E>(
        &self,
        rows: &[ListedLeaver],
        at_most: Option<u32>,
        users: impl FnOnce() -> Result<usize, E>,
    ) -> Result<Option<usize>, E> {
        let active = rows.iter().filter(|row| row.name.state == Some(NameState::Active));
        let active: HashSet<_> = active.map(|row| &row.name.user).collect();
        let losing = self.now.iter().filter(|end| active.contains(&end.user)).count();
        let is_excess = match at_most {
            Some(limit) => losing > limit as usize,
            None => losing > BLOCKS_ALWAYS_ALLOWED && losing * 2 > users()?,
        };
        Ok(is_excess.then_some(losing))
    }
}
