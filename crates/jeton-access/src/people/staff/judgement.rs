//! What the staff job makes of one user, given the list and what it has found before. Pure.
//!
//! Nobody reads the job's plan, so it blocks only on a row's own word, on a date that it has announced,
//! or on two exports. Whomever `jeton user sync` spares for a doubt, it spares too.

use jeton_api::json::staff::{SparedUser, SparingReason};
use jeton_api::json::staff_runs::NewStaffRun;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{StaffDoubt, StaffFinding, StaffNews, StaffRecord, StaffStanding};
use jeton_mint::time::local_time;

use super::comparison::{ComparedUser, UserFate};
use super::mentions::StaffEntry;

const MISSING: &str = "no longer in the list";

/// The job's finding about one user, and what follows from it.
pub(super) struct JobJudgement {
    pub(super) finding: StaffFinding,
    pub(super) blocks: bool,
    pub(super) news: Vec<StaffNews>,
}

/// One user in one run.
pub(super) struct UserCase<'a> {
    pub(super) user: &'a ComparedUser<'a>,
    pub(super) record: &'a StaffRecord,
    pub(super) run: &'a NewStaffRun,
    pub(super) now: UnixSeconds,
}

type WordedStanding = (StaffStanding, String);

impl UserCase<'_> {
    pub(super) fn judge(&self) -> JobJudgement {
        let ComparedUser { entry, fate, is_kept, listed, .. } = self.user;
        let (standing, words) = match fate {
            UserFate::Blocked => {
                let (standing, words) = self.of_blocked();
                let finding = StaffFinding { standing, leaves: None, words };
                return JobJudgement { finding, blocks: false, news: Vec::new() };
            }
            UserFate::Spared(_) if *is_kept && *entry != StaffEntry::Enabled => self.of_kept(),
            _ if self.is_due() => return self.block(self.past_date()),
            UserFate::Leaver if *entry == StaffEntry::Missing => {
                if self.is_missing_for_good() {
                    return self.block((StaffStanding::Gone, MISSING.to_owned()));
                }
                self.of_missing()
            }
            UserFate::Leaver if self.record.is_overruled => self.of_overruled(),
            UserFate::Leaver => return self.block((StaffStanding::Left, listed.leaver().cause)),
            UserFate::Spared(_) if let Some(until) = listed.notice() => listed
                .earlier_than(Some(until))
                .map_or_else(|| self.of_staff(), |it| self.of_spared(&it)),
            UserFate::Spared(spared) => self.of_spared(spared),
            UserFate::Stays if *entry == StaffEntry::Missing => unlisted("has never used the link"),
            UserFate::Stays => self.of_staff(),
        };
        let finding = StaffFinding { standing, leaves: self.leaves(), words };
        JobJudgement { news: self.news(&finding), finding, blocks: false }
    }

    /// The announced date stays, so that a run which fails to block leaves that to the next one.
    fn block(&self, (standing, words): WordedStanding) -> JobJudgement {
        let finding = StaffFinding { standing, leaves: self.announced(), words };
        JobJudgement { finding, blocks: true, news: vec![StaffNews::Blocked] }
    }

    fn announced(&self) -> Option<UnixSeconds> {
        self.record.finding.as_ref()?.leaves
    }

    /// Returns the leaving date to remember. A row that is missing or unclear withdraws none.
    fn leaves(&self) -> Option<UnixSeconds> {
        let ComparedUser { entry, is_kept, listed, .. } = self.user;
        match entry {
            _ if *is_kept => None,
            StaffEntry::Enabled => listed.coming_date().unwrap_or_else(|| self.announced()),
            StaffEntry::Both => listed.notice().or_else(|| self.announced()),
            StaffEntry::Disabled | StaffEntry::OtherName | StaffEntry::Missing => self.announced(),
        }
    }

    /// Returns `true` if the announced leaving date has passed, and the list has not withdrawn it.
    fn is_due(&self) -> bool {
        let ComparedUser { entry, fate, is_kept, listed, .. } = self.user;
        let Some(announced) = self.announced().filter(|until| *until <= self.now && !is_kept)
        else {
            return false;
        };
        match listed.passed_date() {
            // Another date may be the old one of a rehire, which is then no contradiction.
            Some(passed) => passed == announced || *entry == StaffEntry::Both,
            None => *entry == StaffEntry::Missing && matches!(fate, UserFate::Leaver),
        }
    }

    fn past_date(&self) -> WordedStanding {
        let words = "the leaving date in the list has passed".to_owned();
        let is_gone = self.user.entry == StaffEntry::Missing;
        (if is_gone { StaffStanding::Gone } else { StaffStanding::PastDate }, words)
    }

    fn of_staff(&self) -> WordedStanding {
        match self.user.person.until().filter(|until| *until <= self.now) {
            Some(until) => {
                let words = "on the staff, but past the last day of access".to_owned();
                (StaffStanding::EarlierDay(until), words)
            }
            None => (StaffStanding::Listed, StaffFinding::LISTED.to_owned()),
        }
    }

    fn of_kept(&self) -> WordedStanding {
        match self.user.listed.mark_of_leaving() {
            Some(cells) => (StaffStanding::Kept, format!("kept, although {cells}")),
            None => unlisted("matches `staff.keep`"),
        }
    }

    /// An administrator has undone the job's block, and the list still says that the user has left.
    fn of_overruled(&self) -> WordedStanding {
        if self.user.person.until().is_some() {
            return self.of_kept();
        }
        let words = format!("was unblocked, but {}", self.user.listed.leaver().cause);
        (StaffStanding::Undone(StaffDoubt::Unblocked), words)
    }

    fn of_spared(&self, spared: &SparedUser) -> WordedStanding {
        let doubt = |doubt| StaffStanding::Undone(doubt);
        let standing = match (spared.reason, spared.until, spared.undone) {
            (SparingReason::EarlierLastDay, Some(until), true) => {
                doubt(StaffDoubt::Withdrawn(until))
            }
            (SparingReason::EarlierLastDay, Some(until), false) => StaffStanding::EarlierDay(until),
            (SparingReason::PkiOnly, ..) => return unlisted("has only older certificates"),
            (SparingReason::LastDay, _, true) => doubt(StaffDoubt::Missing),
            (SparingReason::Assigned, _, true) => doubt(StaffDoubt::NeverListed),
            (_, _, true) => doubt(StaffDoubt::Unclear),
            (SparingReason::LetterCase, _, false) => StaffStanding::OtherName,
            (_, _, false) => StaffStanding::Unlisted,
        };
        (standing, spared.cause.clone())
    }

    /// Returns `true` if an earlier export has lacked the user, too, and that is to end the access.
    fn is_missing_for_good(&self) -> bool {
        let NewStaffRun { block_missing, is_edited_by_hand, exported_at, .. } = *self.run;
        let is_later = |first: UnixSeconds| {
            if is_edited_by_hand {
                local_time::day(self.record.since) < local_time::day(self.now)
            } else {
                first < exported_at
            }
        };
        let is_confirmed = match self.record.standing() {
            Some(StaffStanding::Missing(first)) => is_later(first),
            standing => standing == Some(StaffStanding::Gone),
        };
        block_missing && is_confirmed && !self.user.listed.is_contractor()
    }

    fn of_missing(&self) -> WordedStanding {
        let has_access = self.user.has_access();
        if self.user.listed.is_contractor() {
            let words = "has never been in the list";
            let undone = (StaffStanding::Undone(StaffDoubt::NeverListed), words.to_owned());
            return if has_access { undone } else { unlisted(words) };
        }
        let standing = match self.record.standing() {
            Some(pending @ StaffStanding::Missing(_)) if self.run.block_missing => pending,
            _ if self.run.block_missing => StaffStanding::Missing(self.run.exported_at),
            _ if has_access => StaffStanding::Undone(StaffDoubt::Missing),
            _ => StaffStanding::Gone,
        };
        (standing, MISSING.to_owned())
    }

    fn of_blocked(&self) -> WordedStanding {
        let ComparedUser { entry, is_kept, listed, .. } = self.user;
        let before = self.record.standing();
        let has_left = matches!(
            before,
            Some(
                StaffStanding::Left
                    | StaffStanding::PastDate
                    | StaffStanding::Gone
                    | StaffStanding::Missing(_)
                    | StaffStanding::Undone(
                        StaffDoubt::Missing | StaffDoubt::Unblocked | StaffDoubt::Back
                    )
            )
        );
        let is_past_date = before == Some(StaffStanding::PastDate);
        let is_active = match entry {
            StaffEntry::Enabled => true,
            // A status that has never said "left" only lags behind the date.
            StaffEntry::Both if listed.passed_date().is_some() => !is_past_date,
            StaffEntry::Both => !listed.is_in_doubt(),
            StaffEntry::Disabled => return (StaffStanding::Left, listed.leaver().cause),
            StaffEntry::Missing if !is_past_date => {
                return (StaffStanding::Gone, "not in the list".to_owned());
            }
            StaffEntry::Missing | StaffEntry::OtherName => false,
        };
        match &self.record.finding {
            _ if has_left && is_active && !is_kept => (
                StaffStanding::Undone(StaffDoubt::Back),
                "blocked, but on the staff again".to_owned(),
            ),
            Some(found) if has_left && !is_active => (found.standing, found.words.clone()),
            Some(_) | None => (StaffStanding::BlockedEarly, "blocked, but in the list".to_owned()),
        }
    }

    /// Returns what the report says about the step to `finding`. A problem names the undone users.
    fn news(&self, finding: &StaffFinding) -> Vec<StaffNews> {
        let before = self.record.standing();
        let was_missing = matches!(before, Some(StaffStanding::Missing(_)));
        let of_standing = match finding.standing {
            standing if Some(standing) == before => None,
            StaffStanding::Missing(_) => Some(StaffNews::Missing),
            StaffStanding::Listed => was_missing.then_some(StaffNews::Returned),
            StaffStanding::Kept => {
                self.user.listed.mark_of_leaving().map(|cells| StaffNews::Kept(cells.to_owned()))
            }
            StaffStanding::OtherName | StaffStanding::EarlierDay(_) => {
                Some(StaffNews::Differs(finding.words.clone()))
            }
            StaffStanding::Unlisted
            | StaffStanding::Left
            | StaffStanding::PastDate
            | StaffStanding::Gone
            | StaffStanding::BlockedEarly
            | StaffStanding::Undone(_) => None,
        };
        let is_told = matches!(finding.standing, StaffStanding::Undone(StaffDoubt::Withdrawn(_)));
        let of_date = (finding.leaves != self.announced() && !self.user.is_kept && !is_told)
            .then(|| finding.leaves.map_or(StaffNews::Stays, StaffNews::Leaves));
        of_standing.into_iter().chain(of_date).collect()
    }
}

fn unlisted(words: &str) -> WordedStanding {
    (StaffStanding::Unlisted, words.to_owned())
}
