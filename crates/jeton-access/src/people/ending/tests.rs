use jeton_api::names::{KnownUsers, NameQuestion};
use jeton_ledger::RegistryChange;
use jeton_tables::fates::Fate;
use serde_json::json;

use super::*;
use crate::people::keeping::KeepRules;
use crate::people::test_support::{Office, day, user};

const AS_CELL: NameQuestion = NameQuestion::to_end(NameSource::Cell);

fn known_users() -> KnownUsers {
    let mut office = Office::new();
    for name in ["mira", "lars", "Lars", "jsmith", "cleo"] {
        office.issue(name, 100);
    }
    office.register(RegistryChange::SetLastDay { user: user("cleo"), until: Some(day(20)) });
    office.view().known_users()
}

/// Writes `?` after an unknown name, `@` after a last day, `!` after a user who is undone, and `=` after
/// one who is unchanged.
fn shown(plan: &EndingPlan) -> String {
    let now = plan.now.iter().map(|end| (&end.user, if end.known { "" } else { "?" }));
    let on_date = plan.on_date.iter().map(|end| (&end.user, "@"));
    let undone = plan.undone.iter().map(|undone| (&undone.user, "!"));
    let unchanged = plan.unchanged.iter().map(|(user, _)| (user, "="));
    let all = now.chain(on_date).chain(undone).chain(unchanged);
    Vec::from_iter(all.map(|(user, mark)| format!("{user}{mark}"))).join(" ")
}

fn leavers(rows: &[(&str, Fate)]) -> Vec<ListedLeaver> {
    let known = known_users();
    let row = |(name, fate): &(&str, Fate)| ListedLeaver {
        name: known.resolve(&user(name), AS_CELL),
        fate: fate.clone(),
    };
    rows.iter().map(row).collect()
}

#[test]
fn acts_on_the_given_name_and_leaves_a_near_user_undone() {
    for (names, expected) in [
        ("MIRA mira,", "mira"),
        ("Lars", "Lars"),
        ("LARS", "LARS? Lars! lars!"),
        ("newcomer", "newcomer?"),
        ("mira@corp.test", "mira@corp.test? mira!"),
        ("mira@corp.test mira", "mira@corp.test? mira"),
        ("jsmiht jsmit", "jsmiht? jsmit? jsmith!"),
    ] {
        let names = Vec::from_iter(names.split(' ').map(user));
        let names = known_users().resolve_all(&names, NameQuestion::to_end(NameSource::Typed));
        assert_eq!(shown(&EndingPlan::of_names(&names, None)), expected);
    }
}

#[test]
fn each_fate_of_a_leaver_has_its_list() {
    let leaves = |number| Fate::Leaves { until: day(number), cause: String::new() };
    for (rows, keep, expected) in [
        (vec![("mira", Fate::Staff), ("lars", Fate::Left(String::new()))], "", "mira lars"),
        (vec![("mira", leaves(30))], "", "mira@"),
        (vec![("cleo", leaves(10))], "", "cleo@"),
        (vec![("cleo", leaves(30))], "", "cleo="),
        (vec![("mira", Fate::Notice { until: Some(day(30)), cause: String::new() })], "", "mira@"),
        (vec![("mira", Fate::Notice { until: None, cause: String::new() })], "", "mira!"),
        (vec![("mira", Fate::Unclear(String::new()))], "", "mira!"),
        (vec![("mira", Fate::Staff), ("MIRA", leaves(30))], "", "mira@"),
        (vec![("mria", leaves(30))], "", "mria@ mira!"),
        (vec![("asmith", Fate::Staff)], "", "asmith?"),
        (vec![("jsmiht", Fate::Staff)], "JSMITH", "jsmiht? jsmith="),
        (vec![("mira", Fate::Staff)], "M*", "mira="),
        (vec![("mira", Fate::Staff)], "mira@corp.test", "mira="),
        (vec![("mira", Fate::Staff)], "mria", "mira!"),
    ] {
        let keep = Vec::from_iter(keep.split_whitespace().map(user));
        let names = known_users().resolve_all(&KeepRules::names_among(&keep), AS_CELL);
        let plan = EndingPlan::of_leavers(&leavers(&rows), &KeepRules::new(&keep, &names));
        assert_eq!(shown(&plan), expected, "{rows:?}");
    }
}

#[test]
fn a_table_may_take_the_access_of_three_users_or_of_half() {
    for (names, users, at_most, expected) in [
        ("mira lars Lars nobody", 3, None, None),
        ("mira lars Lars cleo", 8, None, None),
        ("mira lars Lars cleo", 7, None, Some(4)),
        ("mira lars Lars cleo", 4, Some(4), None),
        ("mira lars", 100, Some(1), Some(2)),
    ] {
        let rows = leavers(&Vec::from_iter(names.split(' ').map(|name| (name, Fate::Staff))));
        let plan = EndingPlan::of_leavers(&rows, &KeepRules::default());
        assert_eq!(plan.excess(&rows, at_most, || Ok::<_, ()>(users)), Ok(expected), "{names}");
    }
}

#[test]
fn another_node_may_know_the_name_or_the_user_who_was_meant() {
    for (name, meant, source, expected) in [
        ("mria", None, NameSource::Typed, "mria?"),
        ("olag", Some("olga"), NameSource::Cell, "olag? olga!"),
        ("Olga", Some("olga"), NameSource::Cell, "Olga? olga!"),
        ("o1ga", Some("olga"), NameSource::Cell, "o1ga? olga!"),
        ("olga-pc", Some("olga"), NameSource::Typed, "olga-pc? olga!"),
        ("olga-pc", Some("olga"), NameSource::Cell, "olga-pc?"),
        ("mira", Some("mara"), NameSource::Cell, "mira"),
    ] {
        let resolved = known_users().resolve(&user(name), NameQuestion::to_end(source));
        let mut plan = EndingPlan::of_names(&[resolved], None);
        let info = BlockInfo {
            known: Some(meant.is_none()),
            did_you_mean: meant.map(user),
            near: Vec::from_iter(meant.map(user)),
            ..BlockInfo::unblocked(user(name), false)
        };
        plan.learn_from(&[info], source);
        assert_eq!(shown(&plan), expected);
    }
}

#[test]
fn a_staff_plan_keeps_the_decisions_of_the_service() {
    let staff = serde_json::from_value(json!({
        "users": 4, "matched": 3, "at_most": 3, "refusal": null,
        "block": [{ "user": "gone", "disabled": false, "devices": 0, "cause": "" }],
        "spared": [
            { "user": "kim", "reason": "kept", "cause": "", "undone": false },
            { "user": "ida", "reason": "listed_twice", "cause": "", "undone": true },
            { "user": "tess", "reason": "earlier_last_day", "cause": "", "undone": true },
        ],
        "listed_but_blocked": ["ria"], "reissued": [], "unused_patterns": [], "warnings": [],
    }));

    let plan = EndingPlan::of_staff(&staff.unwrap());
    assert_eq!(shown(&plan), "gone ida! tess! kim= ria=");
    let reasons = Vec::from_iter(plan.undone.into_iter().map(|undone| undone.reason));
    assert_eq!(reasons, [UndoneReason::Unclear, UndoneReason::Withdrawn]);
}
