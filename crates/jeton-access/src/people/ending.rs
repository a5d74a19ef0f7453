//! The plan of every command that ends or limits access. Pure.
//!
//! It has three lists: the users whose access ends now, those whose access ends on a date, and those
//! who keep access although they may have been meant. The last list makes a command fail.

mod leaver_list;
mod staff_list;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use jeton_core::token::{UnixSeconds, UserName};
use serde::Serialize;

pub use self::leaver_list::ListedLeaver;
use jeton_api::json::users::BlockInfo;
use jeton_api::json::ways_in::WayInKind;
use jeton_api::names::{NameSource, ResolvedName, in_any_case, without_domain};

/// What a command is about to do.
#[derive(Debug, Default)]
pub struct EndingPlan {
    pub now: Vec<PlannedEnd>,
    pub on_date: Vec<PlannedEnd>,
    pub undone: Vec<UndoneEnd>,
    /// The users who were blocked before, and whose requested revocations are not complete.
    pub unfinished: Vec<UserName>,
    /// The users who stay as they are and need no decision, each with the reason.
    pub unchanged: Vec<(UserName, String)>,
    /// A sentence about each of those whom the table contradicts.
    pub warnings: Vec<String>,
    /// Whether a job carries it out, so that no administrator has seen the names.
    pub is_unattended: bool,
}

/// A name whose access ends. An unknown name is acted on too, because it may have a link that was
/// minted offline.
#[derive(Clone, Debug, Serialize)]
pub struct PlannedEnd {
    pub user: UserName,
    /// The name as it was typed or listed.
    #[serde(skip)]
    pub given: UserName,
    /// Whether a user has this name.
    pub known: bool,
    /// The number of the user's devices that can connect.
    pub devices: usize,
    /// The user whom the name may have meant.
    pub did_you_mean: Option<UserName>,
    /// The first second without access, unless that is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<UnixSeconds>,
    /// What the table says about the user.
    #[serde(skip)]
    pub cause: Option<String>,
}

/// A user who keeps access but may have been meant to lose it, or whose last day is in doubt.
#[derive(Clone, Debug, Serialize)]
pub struct UndoneEnd {
    pub user: UserName,
    #[serde(flatten)]
    pub reason: UndoneReason,
    /// The reason in words.
    pub cause: String,
}

/// Why jeton leaves a user to the administrator.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub enum UndoneReason {
    /// The plan acts on `name`, which is only near the user's.
    Near {
        name: UserName,
        #[serde(skip_serializing_if = "Option::is_none")]
        until: Option<UnixSeconds>,
        /// Whether `name` is the user's with a domain.
        #[serde(skip)]
        has_domain: bool,
    },
    /// The table does not show whether the user has left.
    Unclear,
    /// The name is blocked, and has got a certificate since.
    Reissued,
    /// The user's last day is a leaving date that the list has since postponed or removed.
    Withdrawn,
}

impl EndingPlan {
    /// Plans to end the access of typed `names`, now or at `until`.
    pub fn of_names(names: &[ResolvedName], until: Option<UnixSeconds>) -> Self {
        let mut plan = Self::default();
        let mut seen = HashSet::new();
        for name in names.iter().filter(|name| seen.insert(&name.user)) {
            plan.add(name, until, None);
        }
        plan.settle();
        plan
    }

    /// Returns `true` if carrying out the plan changes nothing.
    pub const fn is_empty(&self) -> bool {
        self.now.is_empty() && self.on_date.is_empty() && self.unfinished.is_empty()
    }

    /// Adds what the other nodes have said about the names in `blocks`, which come from `source`. Only
    /// a node on the VPN server knows the users of its PKI.
    pub fn learn_from(&mut self, blocks: &[BlockInfo], source: NameSource) {
        let has_none = |info: &&BlockInfo| info.known == Some(true) && info.did_you_mean.is_none();
        let mut settled: HashSet<_> = blocks.iter().filter(has_none).map(|it| &it.user).collect();
        if source != NameSource::Cell {
            // The verdict has already named this user, and fails the command.
            let is_open = |info: &&BlockInfo| {
                info.open_ways.iter().any(|way| way.kind == WayInKind::OtherUser)
            };
            settled.extend(blocks.iter().filter(is_open).map(|info| &info.user));
        }
        self.undone.retain(|undone| undone.near_name().is_none_or(|name| !settled.contains(name)));

        // The plan already has the near users of the names that this node knows.
        let unknown: HashSet<_> =
            self.now.iter().filter(|end| !end.known).map(|end| &end.user).collect();
        for BlockInfo { user: name, near, .. } in blocks {
            if unknown.contains(name) && !settled.contains(name) {
                let meant = near.iter().filter(|user| source.admits(name, user));
                self.undone.extend(meant.map(|user| UndoneEnd::near(name, false, user, None)));
            }
        }
        self.settle();
    }

    fn add(&mut self, name: &ResolvedName, until: Option<UnixSeconds>, cause: Option<String>) {
        let near = name.near_with_access();
        self.undone
            .extend(near.map(|it| UndoneEnd::near(&name.user, name.is_user(), &it.user, until)));
        let list = if until.is_some() { &mut self.on_date } else { &mut self.now };
        list.push(PlannedEnd {
            user: name.user.clone(),
            given: name.given.clone(),
            known: name.is_user(),
            devices: name.devices,
            did_you_mean: name.suggestion().cloned(),
            until,
            cause,
        });
    }

    /// Drops the near users about whom the plan decides anyway, and names each other user once.
    fn settle(&mut self) {
        let planned = self.now.iter().chain(&self.on_date).map(|end| &end.user);
        let decided: HashSet<_> =
            planned.chain(self.unchanged.iter().map(|(user, _)| user)).cloned().collect();
        let mut named = HashSet::new();
        self.undone.retain(|undone| {
            (undone.near_name().is_none() || !decided.contains(&undone.user))
                && named.insert(undone.user.clone())
        });
        for end in self.now.iter_mut().chain(&mut self.on_date) {
            end.did_you_mean.take_if(|meant| decided.contains(meant));
        }
    }
}

impl UndoneEnd {
    /// Returns the name that the plan acts on instead of the user's.
    pub const fn near_name(&self) -> Option<&UserName> {
        if let UndoneReason::Near { name, .. } = &self.reason { Some(name) } else { None }
    }

    fn near(name: &UserName, is_user: bool, user: &UserName, until: Option<UnixSeconds>) -> Self {
        let cause = if is_user {
            format!("{name} has never had a device, and {user} still has access")
        } else {
            format!("jeton knows no user {name}, and {user} still has access")
        };
        let account = UserName::new(without_domain(name.as_str()));
        let has_domain =
            account.is_ok_and(|it| it != *name && in_any_case(&it) == in_any_case(user));
        let reason = UndoneReason::Near { name: name.clone(), until, has_domain };
        Self { user: user.clone(), reason, cause }
    }

    fn unclear(user: &UserName, cause: String) -> Self {
        Self { user: user.clone(), reason: UndoneReason::Unclear, cause }
    }
}
