use super::NameHistory::{HadDevice, NoDevice, OnlyBlocked};
use super::NameSource::{Cell, Program, Typed};
use super::NameState::{Active, Blocked, Idle, PastLastDay};
use super::*;

fn user(name: &str) -> UserName {
    UserName::new(name).unwrap()
}

fn office() -> KnownUsers {
    let users = [
        ("mira", Active, HadDevice, Some("m.holt@example.com")),
        ("nadia.roth", Active, HadDevice, None),
        ("jsmith", Active, HadDevice, None),
        ("wrodriguez", Active, HadDevice, None),
        ("tim", Active, HadDevice, None),
        ("Tim", Active, HadDevice, None),
        ("tom@example.com", Active, HadDevice, None),
        ("Eva <eva@example.com>", Blocked, HadDevice, None),
        ("workstation12", Active, HadDevice, None),
        ("lars", Blocked, HadDevice, None),
        ("intern", PastLastDay, HadDevice, None),
        ("nadai.roth", Idle, NoDevice, None),
        ("jsmit", Active, NoDevice, None),
        ("MIRA", Blocked, OnlyBlocked, None),
        ("offline", Blocked, OnlyBlocked, None),
    ];
    KnownUsers::new(users.map(|(name, state, history, address)| KnownUser {
        name: user(name),
        address: address.map(|address| address.parse().unwrap()),
        state,
        history,
        devices: 0,
        until: None,
    }))
}

/// Writes the name to act on, `?` if it is unknown, `=` before a near login and `~` before a typo.
fn shown(resolved: &ResolvedName) -> String {
    let mut text = resolved.user.as_str().to_owned();
    text.extend(resolved.state.is_none().then_some('?'));
    for near in &resolved.near {
        text += if near.is_typo { " ~" } else { " =" };
        text += near.user.as_str();
    }
    text
}

fn check(question: NameQuestion, table: &[(&str, &str)]) {
    let office = office();
    for (given, expected) in table {
        let resolved = office.resolve(&user(given), question);
        assert_eq!(shown(&resolved), *expected, "{given}, {question:?}");
        assert!(question.allows(&resolved.given, &resolved.user), "{given}, {question:?}");
    }
}

#[test]
fn ending_access_finds_a_pasted_name_and_the_only_user_in_another_letter_case() {
    for source in [Typed, Cell] {
        let table = [
            ("mira", "mira"),
            ("mira,", "mira"),
            ("Mira ; ", "mira"),
            ("MIRA", "mira"),
            ("Mira Holt <mira>", "mira"),
            ("Tom <tom@example.com>,", "tom@example.com"),
            ("mailto:TOM@example.com", "tom@example.com"),
            ("Eva <eva@example.com>", "Eva <eva@example.com>"),
            ("Tim", "Tim"),
            ("TIM", "TIM? =Tim =tim"),
            ("mira@corp.test", "mira@corp.test? =mira"),
            ("m.holt@example.com", "m.holt@example.com? =mira"),
            ("Offline", "Offline?"),
            ("New <new@example.org>", "new@example.org?"),
        ];
        check(NameQuestion::to_end(source), &table);
    }
}

#[test]
fn giving_access_takes_another_letter_case_as_near_and_sees_all_blocked_names() {
    let table = [
        ("mira;", "mira"),
        ("MIRA", "MIRA =mira"),
        ("JSmith", "JSmith? =jsmith"),
        ("Lars", "Lars? =lars"),
        ("Intern", "Intern? =intern"),
        ("Offline", "Offline? =offline"),
        ("offlien", "offlien?"),
        ("lasr", "lasr? ~lars"),
        ("eva@example.com", "eva@example.com? =Eva <eva@example.com>"),
    ];
    check(NameQuestion::to_give(Typed), &table);
}

#[test]
fn a_program_names_a_user_only_exactly() {
    for question in [NameQuestion::to_end(Program), NameQuestion::to_give(Program)] {
        let table = [
            ("lars", "lars"),
            ("Lars", "Lars? =lars"),
            ("lars,", "lars,? =lars"),
            ("Tom <tom@example.com>", "Tom <tom@example.com>? =tom@example.com"),
            ("mria", "mria? ~mira"),
        ];
        check(question, &table);
    }
}

#[test]
fn a_cell_needs_a_stricter_typo_than_a_typed_name() {
    let office = office();
    for (given, if_typed, if_cell) in [
        ("mria", "mira", "mira"),
        ("mara", "mira", ""),
        ("asmith", "jsmith", ""),
        ("mira-laptop", "mira", ""),
        ("nadia.rth", "nadia.roth", "nadia.roth"),
        ("nadia.rooth", "nadia.roth", "nadia.roth"),
        ("madia.roth", "nadia.roth", "nadia.roth"),
        ("mrodriguez", "wrodriguez", ""),
        ("wrodrigues", "wrodriguez", "wrodriguez"),
        ("nadja.rot", "nadia.roth", ""),
        ("workstation13", "", ""),
        ("workstation21", "", ""),
        ("tmo@example.com", "tom@example.com", "tom@example.com"),
        ("tam@example.com", "tom@example.com", ""),
        ("tom@exmple.com", "tom@example.com", "tom@example.com"),
        ("tmo@example.org", "", ""),
        ("m.hlot@example.com", "mira", "mira"),
        ("jsmiht@example.com", "jsmith", "jsmith"),
    ] {
        for (source, expected) in [(Typed, if_typed), (Cell, if_cell)] {
            let resolved = office.resolve(&user(given), NameQuestion::to_end(source));
            let meant = resolved.suggestion().map_or("", UserName::as_str);
            assert_eq!(meant, expected, "{given}, {source:?}");
        }
    }
}

#[test]
fn a_name_that_never_had_a_device_is_compared_by_the_strict_rule() {
    let table = [
        ("nadai.roth", "nadai.roth ~nadia.roth"),
        ("nadia.roth", "nadia.roth"),
        ("jsmit", "jsmit"),
    ];
    check(NameQuestion::to_end(Typed), &table);
}

#[test]
fn a_long_list_is_compared_as_a_table_is() {
    let question = NameQuestion::to_end(Program);
    for (count, expected) in [(20, "mara? ~mira"), (21, "mara?")] {
        let resolved = office().resolve_all(&vec![user("mara"); count], question);
        assert_eq!(shown(&resolved[0]), expected);
    }
}

#[test]
fn root_accepts_no_other_user_from_the_service() {
    for (question, meant, is_allowed) in [
        (NameQuestion::to_end(Typed), "mira", true),
        (NameQuestion::to_end(Typed), "mira@example.com", false),
        (NameQuestion::to_end(Typed), "olga", false),
        (NameQuestion::to_give(Typed), "mira", false),
        (NameQuestion::to_give(Typed), "Mira", true),
        (NameQuestion::to_end(Program), "Mira", false),
    ] {
        assert_eq!(question.allows(&user("Mira,"), &user(meant)), is_allowed, "{meant}");
    }
}
