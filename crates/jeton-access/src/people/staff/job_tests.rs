//! What the staff job does, night after night.

use jeton_api::json::staff::{RowMeaning, StaffList, StaffRow};
use jeton_api::json::staff_runs::{NewStaffRun, UninvitedUser};
use jeton_core::token::UserName;
use jeton_ledger::{
    AccessChange, Command, EmailOutcome, EmailUpdate, LinkFacts, Note, RegistryChange, RequestId,
    Revocation, TokenRecord,
};

use super::{decide, report};
use crate::people::test_support::{Office, day, user};

/// A site on day 10, at which ann, bob, cem, dan and ida got their devices on day 0.
struct Site {
    office: Office,
    today: u64,
    exported: u64,
    block_missing: bool,
    is_edited_by_hand: bool,
    invite: bool,
    keep: &'static str,
    email: EmailOutcome,
    is_report_accepted: bool,
    /// How many names the last run has changed in the ledger.
    written: usize,
}

impl Site {
    fn new() -> Self {
        let mut office = Office::new();
        for name in ["ann", "bob", "cem", "dan", "ida"] {
            office.issue(name, 900);
        }
        let mut site = Self {
            office,
            today: 9,
            exported: 9,
            block_missing: false,
            is_edited_by_hand: false,
            invite: false,
            keep: "",
            email: EmailOutcome::Sent,
            is_report_accepted: true,
            written: 0,
        };
        assert_eq!(site.night("ida"), "");
        site
    }

    /// Runs the job on the next day, with a new export.
    fn night(&mut self, rows: &str) -> String {
        self.today += 1;
        self.exported = self.today;
        self.again(rows)
    }

    /// Returns the report, and the names in the problem with `!`. The list has ann, bob, cem, dan and
    /// `rows`: `NAME`, or `NAME:` and one of `left`, `ends12`, `notice12`, `passed12`, `odd`, `later`
    /// and `nomail`.
    fn again(&mut self, rows: &str) -> String {
        self.office.now = day(self.today).plus(3_600);
        let mut run = NewStaffRun {
            list: StaffList { has_leaving_dates: true, ..StaffList::default() },
            exported_at: day(self.exported),
            block_missing: self.block_missing,
            is_edited_by_hand: self.is_edited_by_hand,
            invite: self.invite,
            ..NewStaffRun::default()
        };
        run.list.keep = self.keep.split_whitespace().map(user).collect();
        format!("ann bob cem dan {rows}").split_whitespace().for_each(|row| add(&mut run, row));

        let decision = decide(&self.office.view(), &self.office.state, &run);
        if let Some(refusal) = decision.run.plan.refusal {
            return format!("{refusal:?}");
        }
        self.written = decision.updates.len();
        self.office.register(RegistryChange::StaffFound(decision.updates));
        self.office.register(RegistryChange::OnStaffList(decision.run.plan.newly_listed));
        decision.run.plan.block.iter().for_each(|leaver| self.office.block(leaver.user.as_str()));
        decision.run.invite.iter().for_each(|joiner| self.send_invitation(joiner));

        let changes = report::since_last_success(&self.office.state).changes;
        if self.is_report_accepted {
            self.office.register(RegistryChange::StaffSucceeded);
        }
        let changes = changes.iter().map(|one| format!("{}:{:?}", one.user, one.change));
        Vec::from_iter(changes.chain(self.undone())).join(" ")
    }

    fn undone(&self) -> Vec<String> {
        let keep = Vec::from_iter(self.keep.split_whitespace().map(user));
        let problems = report::problems(&self.office.state, &keep);
        problems.iter().flat_map(|it| &it.users).map(|name| format!("{name}!")).collect()
    }

    fn send_invitation(&mut self, joiner: &UserName) {
        // Another office gives the link an ID without recording it here.
        let mut record = Office::new().link_for(joiner.as_str(), None, 900 * 86_400);
        record.token.nonce.0 =
            (u128::from(self.today) << 64 | joiner.as_str().len() as u128).to_be_bytes();
        let record =
            TokenRecord { issued_at: self.office.now, expires_at: day(self.today + 7), ..record };
        let (token, note) = (record.token, Note::default());
        let facts = LinkFacts { network: None, is_from_run: true };
        self.office.register(RegistryChange::RecordLinkWithFacts {
            record,
            note,
            renews: None,
            facts,
        });
        self.office.register(RegistryChange::RecordEmail(EmailUpdate {
            token,
            to: format!("{joiner}@x.test").parse().unwrap(),
            outcome: self.email,
            problem: Note::default(),
            language: None,
        }));
        if self.email == EmailOutcome::Failed {
            self.office
                .apply(Command::Revoke(Revocation::Token { nonce: token.nonce, expires_at: None }));
        }
        if self.email != EmailOutcome::Sent {
            let failed = vec![UninvitedUser { user: joiner.clone(), cause: "550".to_owned() }];
            let updates = report::failed_invitations(&self.office.state, failed);
            self.office.register(RegistryChange::StaffFound(updates));
        }
    }

    fn unblock(&mut self, name: &str) {
        self.office.now = self.office.now.plus(60);
        let request_id = RequestId(u128::from(self.office.now.get()).to_le_bytes());
        self.office
            .apply(Command::ChangeAccess { request_id, change: AccessChange::Unblock(user(name)) });
    }

    fn set_last_day(&mut self, name: &str, number: u64) {
        self.office
            .register(RegistryChange::SetLastDay { user: user(name), until: Some(day(number)) });
    }

    /// Checks the result of each of several nights.
    #[track_caller]
    fn live(&mut self, nights: &[(&str, &str)]) {
        for (number, (rows, expected)) in nights.iter().enumerate() {
            assert_eq!(self.night(rows), *expected, "night {number} of {nights:?}");
        }
    }
}

fn add(run: &mut NewStaffRun, row: &str) {
    let (name, kind) = row.split_once(':').unwrap_or((row, ""));
    let (name, word) = (user(name), kind.trim_end_matches(char::is_numeric));
    let meaning = match word {
        "left" => Some(RowMeaning::Left),
        "ends" => Some(RowMeaning::Stays),
        "notice" => Some(RowMeaning::Notice),
        "passed" => Some(RowMeaning::Contradicts),
        "odd" => Some(RowMeaning::Unclear),
        _ => None,
    };
    run.not_started.extend((word == "later").then(|| name.clone()));
    let cause = "cells".to_owned();
    run.not_invitable.extend(
        (word == "nomail").then(|| UninvitedUser { user: name.clone(), cause: cause.clone() }),
    );

    let list = &mut run.list;
    list.staff.extend((meaning != Some(RowMeaning::Left)).then(|| name.clone()));
    list.disabled.extend(meaning.filter(|it| *it != RowMeaning::Stays).map(|_| name.clone()));
    if let Some(meaning) = meaning {
        let until = kind.strip_prefix(word).unwrap().parse().ok().map(day);
        list.rows.push(StaffRow {
            user: Some(name),
            addresses: Vec::new(),
            line: 6,
            meaning,
            until,
            cause,
        });
    }
}

#[test]
fn each_change_of_a_row_is_in_one_report_or_in_the_problem() {
    for nights in [
        &[
            ("ida:left", "ida:Blocked"),
            ("ida:left", ""),
            ("", ""),
            ("ida", "ida!"),
            ("ida", "ida!"),
        ][..],
        &[("ida:left", "ida:Blocked"), ("ida:passed5", "ida!"), ("ida:left", "")],
        &[
            ("ida:ends13", "ida:Leaves"),
            ("ida:ends13", ""),
            ("ida:passed13", "ida:Blocked"),
            ("ida:passed13", ""),
            ("ida:left", ""),
        ],
        &[("ida:notice13", "ida:Leaves"), ("ida:notice13", ""), ("ida:left13", "ida:Blocked")],
        &[("ida:ends12", "ida:Leaves"), ("", "ida:Blocked"), ("", "")],
        &[("ida:ends12", "ida:Leaves"), ("ida:odd", "ida!"), ("ida:passed12", "ida:Blocked")],
        &[("ida:notice13", "ida:Leaves"), ("ida", "ida:Stays"), ("ida", ""), ("ida", "")],
        &[("ida:ends12", "ida:Leaves"), ("ida:ends40", "ida:Leaves"), ("ida:ends40", "")],
        &[("ida:passed5", "ida!"), ("ida:passed5", "ida!"), ("ida", "")],
        &[("", "ida!"), ("", "ida!"), ("ida", "")],
    ] {
        Site::new().live(nights);
    }
}

#[test]
fn a_missing_user_is_blocked_only_if_a_later_export_agrees() {
    let mut site = Site { block_missing: true, ..Site::new() };
    site.live(&[("", "ida:Missing"), ("ida", "ida:Returned"), ("", "ida:Missing")]);
    site.today += 1;
    assert_eq!(site.again(""), "", "the same export");
    site.live(&[("", "ida:Blocked"), ("", ""), ("ida", "ida!")]);

    let mut site = Site { block_missing: true, is_edited_by_hand: true, ..Site::new() };
    assert_eq!([site.night(""), site.again("")], ["ida:Missing", ""]);
    site.today += 1;
    assert_eq!(site.again(""), "ida:Blocked");
}

#[test]
fn only_the_users_who_may_be_blocked_count_toward_the_limit() {
    let others = "p1 p2 p3 p4";
    for (block_missing, expected) in [(true, "TooManyBlocks"), (false, "p1! p2! p3! p4!")] {
        let mut site = Site { block_missing, ..Site::new() };
        others.split(' ').for_each(|name| _ = site.office.issue(name, 900));
        site.live(&[("ida", "p1! p2! p3! p4!"), (&format!("ida {others}"), ""), ("ida", expected)]);
    }
}

#[test]
fn a_user_whom_no_list_has_had_is_never_blocked() {
    let mut site = Site { block_missing: true, ..Site::new() };
    site.office.issue("guest", 900);
    site.office.pki("router", 900, None);
    site.live(&[("ida", "guest!"), ("ida", "guest!")]);
    site.set_last_day("guest", 50);
    assert_eq!(site.undone(), [""; 0], "the command settles it at once");
    site.live(&[("ida", ""), ("ida guest", "guest:Differs"), ("ida guest", "")]);
}

#[test]
fn a_user_is_blocked_once_for_one_departure() {
    let mut site = Site::new();
    site.live(&[("ida:left", "ida:Blocked")]);
    site.unblock("ida");
    site.live(&[("ida:left", "ida!"), ("ida:left", "ida!")]);
    site.set_last_day("ida", 90);
    // She has come back as a contractor, and HR drops her old row in time.
    site.live(&[("ida:left", "ida:Kept"), ("ida:left", ""), ("", "")]);

    let mut site = Site::new();
    site.live(&[("ida:left", "ida:Blocked"), ("ida", "ida!")]);
    site.unblock("ida");
    assert_eq!(site.undone(), [""; 0]);
    site.live(&[("ida", ""), ("ida:left", "ida:Blocked")]);
}

#[test]
fn a_block_by_hand_needs_no_decision_while_the_list_lags_behind() {
    let mut site = Site::new();
    site.office.block("ida");
    site.live(&[("ida", ""), ("ida:passed11", ""), ("ida:left", "")]);
}

#[test]
fn a_kept_leaver_is_reported_once() {
    let mut site = Site { keep: "i*", ..Site::new() };
    site.live(&[("ida:ends12", ""), ("ida:left", "ida:Kept"), ("ida:left", ""), ("", "")]);
}

#[test]
fn a_last_day_from_an_earlier_table_is_undone_once_the_list_withdraws_it() {
    let mut site = Site::new();
    site.office.register(RegistryChange::SetLastDayFromTable { user: user("ida"), until: day(30) });
    site.live(&[("ida:ends30", "ida:Leaves"), ("ida:ends60", "ida!")]);
    site.office.register(RegistryChange::SetLastDay { user: user("ida"), until: None });
    assert_eq!(site.undone(), [""; 0]);
}

#[test]
fn changes_stay_in_the_report_until_one_is_accepted() {
    let mut site = Site { is_report_accepted: false, invite: true, ..Site::new() };
    site.live(&[("ida:left", "ida:Blocked")]);
    site.is_report_accepted = true;
    site.live(&[("ida:left paul", "paul:Invited ida:Blocked"), ("ida:left paul", "")]);
    assert_eq!((site.night("ida:left paul").as_str(), site.written), ("", 0));
}

#[test]
fn a_joiner_is_invited_once() {
    for nights in [
        &[("ida paul:later", ""), ("ida paul", "paul:Invited"), ("ida paul", "")][..],
        &[
            ("ida paul:nomail rita:odd sam", "sam:Invited paul! rita!"),
            ("ida paul sam", "paul:Invited"),
        ],
        &[("ida paul:passed5 rita:notice40 sam:left", "paul!")],
        &[("ida a bb ccc dddd", "a! bb! ccc! dddd!"), ("ida a", "a:Invited")],
    ] {
        Site { invite: true, ..Site::new() }.live(nights);
    }

    let mut site = Site { invite: true, ..Site::new() };
    site.live(&[("ida paul", "paul:Invited")]);
    site.live(&[("ida paul", ""); 120]);
}

#[test]
fn only_an_email_that_has_certainly_failed_is_sent_again() {
    for (email, second) in
        [(EmailOutcome::Failed, "paul:Invited"), (EmailOutcome::Unknown, "paul!")]
    {
        let mut site = Site { invite: true, email, ..Site::new() };
        site.live(&[("ida paul", "paul!")]);
        site.email = EmailOutcome::Sent;
        site.live(&[("ida paul", second)]);
    }
}

#[test]
fn whoever_has_had_a_link_or_a_device_is_invited_only_after_an_unblock() {
    let mut site = Site { invite: true, ..Site::new() };
    site.office.link("paul", None);
    let stolen = Revocation::User { user: user("ida"), issued_until: site.office.now };
    site.office.apply(Command::RevokeWithDownloads(stolen));
    site.live(&[("ida paul", ""); 5]);

    site.live(&[("ida:left paul", "ida:Blocked"), ("ida:passed5 paul", "ida!")]);
    site.unblock("ida");
    site.live(&[("ida:passed5 paul", "ida:Invited"), ("ida:passed5 paul", "")]);
}

#[test]
fn another_name_of_a_user_gets_no_invitation() {
    let mut site = Site { invite: true, ..Site::new() };
    site.office.issue("nadia.roth", 900);
    site.live(&[
        ("ida nadia.roth", ""),
        ("ida nadai.roth", "nadia.roth!"),
        ("ida nadia.roth@corp.test", "nadia.roth:Differs"),
        ("ida Nadia.Roth", ""),
    ]);
}

#[test]
fn a_restored_ledger_invites_again_only_those_whose_links_were_unused() {
    let mut site = Site { invite: true, ..Site::new() };
    site.live(&[("ida paul", "paul:Invited")]);
    site.office.state = site.office.state.clone().with_new_birth(site.office.now.plus(60));
    assert_eq!(site.office.state.staff().succeeded_at(), None);
    site.live(&[("ida paul", "paul:Invited"), ("paul", "ida!")]);
}
