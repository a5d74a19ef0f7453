//! When an email is due, and what it says.

use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::{UnixSeconds, UserName};

use super::{AlertMemory, DAY, HOUR, MINUTE, PERIOD, observation, run};

const START: UnixSeconds = UnixSeconds::new(1_800_000_000);

/// Parses `NAME`, `?NAME` for a warning, and `NAME=USER+USER`. The cause is the name.
fn problem(word: &str) -> Problem {
    let level = if word.starts_with('?') { Level::Warning } else { Level::Fault };
    let word = word.trim_start_matches('?');
    let (name, users) = word.split_once('=').unwrap_or((word, ""));
    let users = users.split_terminator('+').map(|user| UserName::new(user).unwrap());
    Problem::new(level, name).named(ProblemName::parse(name).unwrap()).of_users(users.collect())
}

/// Runs through `phases`, each with its problems and its seconds. `-` is a service that does not answer.
/// Returns the second and the subject of each email.
fn emails(phases: &[(&str, u64)]) -> Vec<(u64, String)> {
    let (mut memory, mut second, mut sent) = (AlertMemory::default(), 0, Vec::new());
    for (words, seconds) in phases {
        for _ in 0..seconds / PERIOD {
            let problems = (*words != "-").then(|| words.split_whitespace().map(problem).collect());
            let email = run(&mut memory, problems, &["voters-even".to_owned()], START.plus(second));
            sent.extend(email.map(|email| (second, email.subject.replace("vpn: ", ""))));
            second += PERIOD;
        }
    }
    sent
}

#[track_caller]
fn check(phases: &[(&str, u64)], expected: &[(u64, &str)]) {
    let expected =
        Vec::from_iter(expected.iter().map(|(at, subject)| (*at, (*subject).to_owned())));
    assert_eq!(emails(phases), expected);
}

#[test]
fn an_error_needs_two_runs_in_a_row() {
    check(
        &[("disk-fault", PERIOD), ("", PERIOD), ("disk-fault", PERIOD), ("-", PERIOD), ("", DAY)],
        &[],
    );
    check(&[("disk-fault", HOUR)], &[(PERIOD, "disk-fault")]);
    check(&[("?block-unchecked=anna", DAY), ("", 9 * DAY)], &[(PERIOD, "block-unchecked")]);
    check(&[("voters-even", 2 * DAY)], &[]);
}

#[test]
fn a_warning_needs_36_hours_with_no_long_gap() {
    let warning = "?crl-expires";
    check(&[(warning, 36 * HOUR), ("", HOUR + PERIOD), (warning, 36 * HOUR)], &[]);
    check(&[(warning, DAY), ("", 10 * MINUTE), (warning, DAY)], &[(36 * HOUR, "crl-expires")]);
}

#[test]
fn lasting_errors_share_a_daily_reminder_and_warnings_have_a_monthly_one() {
    check(
        &[("disk-fault", HOUR), ("disk-fault no-majority", 2 * DAY)],
        &[
            (PERIOD, "disk-fault"),
            (HOUR + PERIOD, "no-majority"),
            (DAY + PERIOD, "still: disk-fault (and 1 more)"),
            (2 * DAY + PERIOD, "still: disk-fault (and 1 more)"),
        ],
    );
    check(
        &[("?no-signer", 40 * DAY)],
        &[(36 * HOUR, "no-signer"), (36 * HOUR + 30 * DAY, "still: no-signer")],
    );
}

#[test]
fn a_higher_level_and_another_user_are_news() {
    check(
        &[
            ("?crl-expires", 2 * DAY),
            ("crl-expires", HOUR),
            ("?crl-expires", PERIOD),
            ("crl-expires", HOUR),
        ],
        &[(36 * HOUR, "crl-expires"), (2 * DAY, "crl-expires")],
    );
    let [anna, both] = ["way-in-open=anna", "way-in-open=anna+bert"];
    check(
        &[
            (anna, HOUR),
            (both, HOUR),
            (anna, PERIOD),
            (both, 55 * MINUTE),
            (anna, 2 * HOUR),
            (both, HOUR),
        ],
        &[(PERIOD, "way-in-open"), (HOUR, "way-in-open"), (5 * HOUR, "way-in-open")],
    );
}

#[test]
fn an_error_is_over_after_an_hour_and_a_warning_ends_in_silence() {
    let error = "disk-fault";
    check(
        &[(error, HOUR), ("", HOUR), (error, HOUR), ("", 2 * HOUR), (error, HOUR)],
        &[(PERIOD, error), (4 * HOUR, "over: disk-fault"), (5 * HOUR + PERIOD, error)],
    );
    check(
        &[("crl-expires", HOUR), ("?crl-expires", 9 * DAY)],
        &[(PERIOD, "crl-expires"), (2 * HOUR, "over: crl-expires")],
    );
    let warning = "?no-signer";
    check(
        &[(warning, 2 * DAY), ("", 6 * DAY), (warning, 2 * DAY), ("", 8 * DAY), (warning, 2 * DAY)],
        &[(36 * HOUR, "no-signer"), (18 * DAY + 36 * HOUR, "no-signer")],
    );
}

#[test]
fn an_error_is_not_over_while_the_status_is_unknown_or_because_it_has_got_worse() {
    check(
        &[("disk-fault", HOUR), ("-", 3 * HOUR), ("disk-fault", 2 * HOUR)],
        &[(PERIOD, "disk-fault"), (HOUR + PERIOD, "no service"), (5 * HOUR, "over: no service")],
    );
    check(
        &[("crl-expires", HOUR), ("crl-expired", 3 * HOUR)],
        &[(PERIOD, "crl-expires"), (HOUR + PERIOD, "crl-expired")],
    );
}

#[test]
fn news_stay_due_until_the_mail_server_has_accepted_them() {
    let mut memory = AlertMemory::default();
    let observed = observation(Ok(vec![problem("disk-fault").into()]), &[]);
    let counts =
        [0, 1, 2].map(|number| memory.observe(&observed, START.plus(number * PERIOD)).new.len());
    assert_eq!(counts, [0, 1, 1]);
}

#[test]
fn a_clock_that_was_set_back_delays_no_reminder() {
    let mut memory = AlertMemory::default();
    let times = [START.plus(900 * DAY), START.plus(900 * DAY), START, START.plus(DAY)];
    let sent =
        times.map(|now| run(&mut memory, Some(vec![problem("disk-fault")]), &[], now).is_some());
    assert_eq!(sent, [false, true, false, true]);
}

#[test]
fn an_email_has_the_cause_the_fix_and_the_name_to_ignore_and_its_subject_is_one_short_line() {
    let cause = format!("user a\r\nBcc: b@c {}", "word ".repeat(50));
    let problems = || {
        Some(vec![Problem { cause: cause.clone(), ..problem("way-in-open") }.with_remedy("fix it")])
    };
    let mut memory = AlertMemory::default();
    run(&mut memory, problems(), &[], START);
    let email = run(&mut memory, problems(), &[], START).unwrap();
    assert!(
        email.subject.starts_with("vpn: user a Bcc: b@c word")
            && email.subject.ends_with("word ..."),
        "{email:?}"
    );
    assert!(email.subject.len() < 120);
    for part in [
        "error: way-in-open: user a",
        "\nhint: fix it\n",
        "[alerts] in jeton.toml: \"way-in-open\"",
    ] {
        assert!(email.text.contains(part), "{}", email.text);
    }
}
