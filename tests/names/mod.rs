//! Every command and route that takes a user, with every way to spell that user.
//!
//! `rows` lists the calls, and fails for a command or route that it lacks. This file says what each
//! kind of call must do. Each cell of the matrix has its own user.

mod rows;
mod site;
mod spelling;

use std::thread;

use self::rows::{Call, ROWS, Rule};
use self::site::{Answer, Site, Standing, TestUser};
use self::spelling::{Likeness, SPELLINGS, Spelling};

/// One call with one spelling of a user.
struct MatrixCell {
    call: Call,
    spelling: &'static Spelling,
    user: TestUser,
}

/// Makes the call of a cell, and returns what is wrong with the result.
type Judge = fn(&Site, &MatrixCell) -> Vec<String>;

#[test]
fn a_call_changes_only_the_user_who_is_meant() {
    check(&[
        (Rule::Ends, Standing::Active, ends_the_access_of_the_user_or_reports_a_near_one),
        (Rule::Unblocks, Standing::Blocked, gives_access_back_only_to_the_user),
        (Rule::Extends, Standing::PastLastDay, gives_access_back_only_to_the_user),
        (Rule::Looks, Standing::Active, changes_nothing),
    ]);
}

#[test]
fn no_spelling_gets_a_link_that_the_user_would_not_get() {
    check(&[
        (Rule::Gives, Standing::Active, gives_a_link_and_warns_of_a_near_user),
        (Rule::Gives, Standing::Blocked, withholds_the_link_unless_it_is_for_a_typo),
        (Rule::Gives, Standing::PastLastDay, withholds_the_link_unless_it_is_for_a_typo),
    ]);
}

#[test]
fn no_spelling_costs_a_colleague_access_or_a_certificate() {
    check(&[
        (Rule::Spares, Standing::Active, spares_the_user_and_reports_a_typo),
        (Rule::Assigns, Standing::Active, offers_a_near_user_before_it_makes_a_new_one),
    ]);
}

/// Runs each call of each rule with each spelling, on one service. Reports all wrong cells.
fn check(parts: &[(Rule, Standing, Judge)]) {
    let site = Site::new();
    let (mut numbers, mut wrong) = (0.., Vec::new());
    for &(rule, standing, judge) in parts {
        // To stay quick, these parts try only one spelling of each likeness.
        let mut spellings = Vec::from_iter(&SPELLINGS);
        if standing == Standing::PastLastDay || matches!(rule, Rule::Looks | Rule::Unblocks) {
            spellings.dedup_by_key(|spelling| spelling.likeness);
        }

        let mut cells = Vec::new();
        for &(_, call) in ROWS.iter().filter(|(of, _)| *of == rule) {
            for (spelling, number) in spellings.iter().copied().zip(&mut numbers) {
                cells.push(MatrixCell { call, spelling, user: TestUser::new(number, standing) });
            }
        }
        site.add_users(standing, &Vec::from_iter(cells.iter().map(|cell| &cell.user)));

        // A revocation waits for the end of its second, so independent cells run at the same time.
        let shares_state = matches!(rule, Rule::Assigns | Rule::Spares);
        for together in cells.chunks(if shares_state { 1 } else { spellings.len() }) {
            let site = &site;
            thread::scope(|scope| {
                let runs = together.iter().map(|cell| scope.spawn(move || judge(site, cell)));
                wrong.extend(Vec::from_iter(runs).into_iter().flat_map(|run| run.join().unwrap()));
            });
        }
    }
    assert!(wrong.is_empty(), "{} faults:\n{}", wrong.len(), wrong.join("\n"));
}

impl MatrixCell {
    fn text(&self) -> String {
        self.spelling.of(&self.user)
    }

    /// Returns `true` if the text is the user for a call that gives access.
    fn is_meant(&self) -> bool {
        match self.spelling.likeness {
            Likeness::Exact => true,
            Likeness::Pasted => !self.call.is_for_programs(),
            Likeness::LetterCase | Likeness::SameLogin | Likeness::Typo | Likeness::Other => false,
        }
    }

    fn is_other(&self) -> bool {
        self.spelling.likeness == Likeness::Other
    }

    /// Makes the call. Returns its answer, and whether it has changed the user.
    fn run(&self, site: &Site, options: &str) -> (Answer, bool) {
        let before = site.describe(&self.user);
        let answer = site.call(self.call, options, &self.text(), &self.user);
        (answer, site.describe(&self.user) != before)
    }

    /// Returns a line for each of `conditions` that does not hold.
    fn unmet(&self, answer: &Answer, conditions: &[(bool, &str)]) -> Vec<String> {
        let (call, text, standing) = (self.call.0, self.text(), self.user.standing);
        let unmet = conditions.iter().filter(|(holds, _)| !holds);
        let line =
            |fault| format!("{call} with `{text}` ({standing:?}) {fault}: {:?}", answer.output);
        unmet.map(|(_, fault)| line(fault)).collect()
    }

    /// Returns `true` if `answer` names the user, other than by repeating the given text.
    fn is_named_in(&self, answer: &Answer) -> bool {
        answer.output.replace(&self.text(), "").contains(&self.user.name)
    }
}

fn ends_the_access_of_the_user_or_reports_a_near_one(
    site: &Site,
    cell: &MatrixCell,
) -> Vec<String> {
    let ignores_case = !cell.call.is_for_programs();
    let is_meant =
        cell.is_meant() || (ignores_case && cell.spelling.likeness == Likeness::LetterCase);
    let is_near = !is_meant && !cell.is_other();
    let (answer, has_changed) = cell.run(site, "");
    cell.unmet(
        &answer,
        &[
            (has_changed || !is_meant, "misses the user"),
            (!has_changed || is_meant, "changes a user who was not named"),
            (!is_near || cell.is_named_in(&answer), "does not name the near user"),
            (answer.succeeds || (is_near && !cell.call.is_route()), "fails"),
            (!answer.succeeds || !is_near || cell.call.is_route(), "exits with 0"),
        ],
    )
}

fn gives_access_back_only_to_the_user(site: &Site, cell: &MatrixCell) -> Vec<String> {
    let (answer, has_changed) = cell.run(site, "");
    cell.unmet(
        &answer,
        &[
            (has_changed || !cell.is_meant(), "misses the user"),
            (!has_changed || cell.is_meant(), "changes a user who was not named"),
        ],
    )
}

fn changes_nothing(site: &Site, cell: &MatrixCell) -> Vec<String> {
    let (answer, has_changed) = cell.run(site, "");
    let is_exact = cell.spelling.likeness == Likeness::Exact;
    cell.unmet(
        &answer,
        &[(!has_changed, "changes the user"), (answer.succeeds || !is_exact, "fails")],
    )
}

fn gives_a_link_and_warns_of_a_near_user(site: &Site, cell: &MatrixCell) -> Vec<String> {
    let is_near = !cell.is_meant() && !cell.is_other();
    let (answer, has_changed) = cell.run(site, "");
    let warns = answer.output.contains(&format!("is not the user {}", cell.user.name));
    cell.unmet(
        &answer,
        &[
            (answer.succeeds && answer.has_link(), "gives no link"),
            (has_changed == cell.is_meant(), "gives the link to the wrong user"),
            (cell.call.is_route() || warns == is_near, "warns wrongly, or not at all"),
        ],
    )
}

fn withholds_the_link_unless_it_is_for_a_typo(site: &Site, cell: &MatrixCell) -> Vec<String> {
    let gets_link = matches!(cell.spelling.likeness, Likeness::Typo | Likeness::Other);
    let (answer, has_changed) = cell.run(site, "");
    cell.unmet(
        &answer,
        &[
            (answer.has_link() || !gets_link, "withholds the link of another person"),
            (!answer.has_link() || gets_link, "gives a link"),
            (answer.succeeds == answer.has_link(), "has the wrong exit code or status"),
            (!has_changed, "changes the user"),
        ],
    )
}

fn spares_the_user_and_reports_a_typo(site: &Site, cell: &MatrixCell) -> Vec<String> {
    let (answer, has_changed) = cell.run(site, "");
    let is_blocked = has_changed || answer.plans_block_of(&cell.user);
    let is_undone = cell.spelling.likeness == Likeness::Typo && !cell.call.is_route();
    cell.unmet(
        &answer,
        &[
            (is_blocked || !cell.is_other(), "spares a leaver"),
            (!is_blocked || cell.is_other(), "blocks a colleague"),
            (answer.succeeds != is_undone, "has the wrong exit code or status"),
        ],
    )
}

fn offers_a_near_user_before_it_makes_a_new_one(site: &Site, cell: &MatrixCell) -> Vec<String> {
    if cell.is_meant() || cell.is_other() {
        let (answer, has_changed) = cell.run(site, "--yes");
        return cell.unmet(
            &answer,
            &[
                (answer.succeeds, "fails"),
                (has_changed == cell.is_meant(), "chooses the wrong owner"),
            ],
        );
    }
    let (answer, has_changed) = cell.run(site, "");
    cell.unmet(
        &answer,
        &[
            (!has_changed, "gives the certificate to a user who was not named"),
            (cell.is_named_in(&answer), "does not offer the near user"),
            (!answer.succeeds || cell.call.is_route(), "does not ask"),
        ],
    )
}
