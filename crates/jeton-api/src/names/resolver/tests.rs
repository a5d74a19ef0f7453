use super::NameHistory::{HadDevice, NoDevice, OnlyBlocked};
use super::NameState::{Active, Blocked, Idle, PastLastDay};
use super::*;
use crate::names::NameSource::{self, Cell, Program, Typed};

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
        ("lars-tablet", Active, NoDevice, None),
        ("j?rg", Active, HadDevice, None),
        ("temp*", Blocked, OnlyBlocked, None),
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
fn a_typo_is_the_same_for_every_source() {
    let office = office();
    for (given, expected) in [
        ("mria", "mira"),
        ("Mara", "mira"),
        ("jsmth", "jsmith"),
        ("asmith", ""),
        ("ASmith@example.com", ""),
        ("nadia.rth", "nadia.roth"),
        ("madia.roth", "nadia.roth"),
        ("nadja.rot", ""),
        ("mrodriguez", ""),
        ("workstation13", ""),
        ("tam@example.com", ""),
        ("tom@exmple.com", "tom@example.com"),
        ("tom@example.con", "tom@example.com"),
        ("tomexample.com", "tom@example.com"),
        ("tom2example.com", "tom@example.com"),
        ("tomm@example.com", "tom@example.com"),
        ("tomm@example.org", ""),
        ("m.hlot@example.com", "mira"),
        ("jsmiht@example.com", "jsmith"),
    ] {
        for source in NameSource::ALL {
            let resolved = office.resolve(&user(given), NameQuestion::to_end(source));
            let meant = resolved.suggestion().map_or("", UserName::as_str);
            assert_eq!(meant, expected, "{given}, {source:?}");
        }
    }
}

#[test]
fn a_suffix_or_an_imitation_does_not_count_in_a_cell() {
    for name in ["mira-laptop", "rnira"] {
        check(NameQuestion::to_end(Typed), &[(name, &format!("{name}? ~mira"))]);
        check(NameQuestion::to_end(Cell), &[(name, &format!("{name}?"))]);
    }
}

#[test]
fn a_user_who_never_had_a_device_may_be_a_typo_but_has_a_suffix_on_purpose() {
    let table = [
        ("nadai.roth", "nadai.roth ~nadia.roth"),
        ("nadia.roth", "nadia.roth"),
        ("lars-tablet", "lars-tablet"),
    ];
    check(NameQuestion::to_end(Typed), &table);
}

#[test]
fn names_of_people_who_have_left_do_not_hide_the_user_who_has_access() {
    let users = [("dana", Blocked), ("dena", PastLastDay), ("dina", Idle), ("duna", Active)];
    let users = KnownUsers::new(users.map(|(name, state)| KnownUser {
        name: user(name),
        address: None,
        state,
        history: HadDevice,
        devices: 0,
        until: None,
    }));
    let resolved = users.resolve(&user("dona"), NameQuestion::to_end(Typed));
    assert_eq!(shown(&resolved), "dona? ~duna ~dana ~dena");
}

#[test]
fn a_name_with_a_wildcard_is_a_pattern_unless_it_is_a_user() {
    let office = office();
    for (given, expected) in
        [("guest-*", true), ("mir?", true), ("temp*", true), ("J?RG", false), ("guest", false)]
    {
        let resolved = office.resolve(&user(given), NameQuestion::to_end(Typed));
        assert_eq!(resolved.is_pattern(), expected, "{given}");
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
