//! Who is blocked, who is spared, and which plans are refused.

use jeton_api::json::staff::{
    RowMeaning, SparingReason, StaffList, StaffPlan, StaffRefusal, StaffRow,
};
use jeton_core::token::UserName;
use jeton_ledger::{
    AccessChange, Command, DownloadRule, RegistryChange, RequestId, RevocationCause,
};

use super::plan;
use crate::people::test_support::{Office, day, user};

fn list(staff: &str, disabled: &str, keep: &str) -> StaffList {
    let names = |text: &str| text.split_whitespace().map(user).collect();
    StaffList {
        staff: names(staff),
        disabled: names(disabled),
        keep: names(keep),
        ..StaffList::default()
    }
}

fn compare(office: &Office, list: &StaffList) -> StaffPlan {
    plan(&office.view(), &office.state, list)
}

/// Returns a list of ann, bob and cem, and of `rows`. Each has a name or none, a meaning, the day of a
/// leaving date, and addresses.
fn with_rows(rows: &[(&str, RowMeaning, Option<u64>, &str)]) -> StaffList {
    let mut list = StaffList { has_leaving_dates: true, ..list("ann bob cem", "", "") };
    for (&(name, meaning, until, addresses), line) in rows.iter().zip(5..) {
        let name = (!name.is_empty()).then(|| user(name));
        let addresses = Vec::from_iter(addresses.split_whitespace().map(user));
        list.staff.extend(name.clone().filter(|_| meaning != RowMeaning::Left));
        list.disabled.extend(name.clone().filter(|_| meaning != RowMeaning::Stays));
        list.addresses.extend_from_slice(&addresses);
        if meaning != RowMeaning::Stays || name.is_none() || until.is_some() {
            let (until, cause) = (until.map(day), "cells".to_owned());
            list.rows.push(StaffRow { user: name, addresses, line, meaning, until, cause });
        }
    }
    list
}

/// Returns an office on day 20, in which ann, bob, cem and ida got their devices on day 10.
fn office_with_ida() -> Office {
    let mut office = Office::new();
    office.now = day(10);
    for name in ["ann", "bob", "cem", "ida"] {
        office.issue(name, 100);
    }
    office.now = day(20);
    office
}

/// Writes `!` after a user who is undone.
fn fates(plan: &StaffPlan) -> String {
    let blocked = plan.block.iter().map(|leaver| format!("{}:Block", leaver.user));
    let spared = plan.spared.iter().map(|spared| match (&spared.listed_as, spared.reason) {
        (Some(_), reason) if reason != SparingReason::Typo => {
            format!("{}:OtherName{}", spared.user, if spared.undone { "!" } else { "" })
        }
        (_, reason) if spared.undone => format!("{}:{reason:?}!", spared.user),
        (_, reason) => format!("{}:{reason:?}", spared.user),
    });
    blocked.chain(spared).collect::<Vec<_>>().join(" ")
}

#[test]
fn blocks_missing_and_disabled_users_and_spares_each_doubt() {
    let mut office = Office::new();
    office.issue("ann", 100);
    office.link("bob", None);
    office.pki("old", 100, None);
    office.issue(UserName::doctor().as_str(), 1);

    for (list, expected) in [
        (list("ann bob old new", "", ""), ""),
        (list("ann old", "", ""), "bob:Block"),
        (list("bob old", "ann", ""), "ann:Block"),
        (list("bob old", "ann", "a*"), "ann:Kept"),
        (list("Ann bob old", "", ""), ""),
        (list("bob old", "ANN", ""), "ann:Block"),
        (list("Ann bob old", "ann", ""), "ann:ListedTwice!"),
        (list("ann bob old", "ann", ""), "ann:ListedTwice!"),
        (list("ann bob", "", ""), "old:PkiOnly"),
        (list("ann bob", "old", ""), "old:Block"),
        (StaffList { include_pki: true, ..list("ann bob", "", "") }, "old:Block"),
    ] {
        let plan = compare(&office, &list);
        assert_eq!(fates(&plan), expected, "{list:?}");
        assert_eq!(plan.refusal, None, "{list:?}");
    }
}

#[test]
fn an_odd_row_concerns_only_its_own_user() {
    use RowMeaning::{Contradicts, Left, Notice, Stays, Unclear};
    let office = office_with_ida();
    let back = ("ida", Stays, None, "");
    for (rows, expected) in [
        (vec![("Ida", Unclear, None, "")], "ida:UnclearRow!"),
        (vec![("ida@x.test", Unclear, None, "")], "ida:OtherName!"),
        (vec![("ida", Contradicts, None, "")], "ida:ListedTwice!"),
        (vec![("ida", Contradicts, Some(5), "")], ""),
        (vec![("ida", Contradicts, Some(15), "")], "ida:ListedTwice!"),
        (vec![("ida", Notice, Some(30), "")], "ida:ListedTwice!"),
        (vec![("noor", Unclear, None, ""), ("ida", Left, None, "")], "ida:Block"),
        (vec![("noor", Unclear, None, "")], "ida:Block"),
        (vec![("", Stays, None, ""), ("ida", Left, None, "")], "ida:Block"),
        (vec![("", Stays, None, ""), back], ""),
        (vec![("ida", Left, Some(5), ""), back], ""),
        (vec![("ida", Left, Some(15), ""), back], "ida:ListedTwice!"),
        (vec![("ida", Left, None, ""), back], "ida:ListedTwice!"),
        (vec![("ida", Left, Some(5), ""), ("ida", Left, Some(15), ""), back], "ida:ListedTwice!"),
        (vec![("ida", Left, Some(5), ""), ("ida", Left, Some(15), "")], "ida:Block"),
        (vec![("ida", Left, Some(5), ""), ("ida", Unclear, None, "")], "ida:UnclearRow!"),
    ] {
        assert_eq!(fates(&compare(&office, &with_rows(&rows))), expected, "{rows:?}");
    }
}

#[test]
fn a_row_without_a_name_may_be_that_of_a_missing_user_unless_their_addresses_differ() {
    use RowMeaning::{Stays, Unclear};
    for (stored, meaning, address, expected) in [
        (None, Stays, "", "ida:NamelessRow!"),
        (None, Stays, "noor@x.test", "ida:NamelessRow!"),
        (None, Stays, "ann@x.test", "ida:Block"),
        (Some("i.berg@x.test"), Stays, "", "ida:NamelessRow!"),
        (Some("i.berg@x.test"), Stays, "noor@x.test", "ida:Block"),
        (Some("i.berg@x.test"), Stays, "I.Berg@x.test", "ida:OtherName"),
        (Some("i.berg@x.test"), Unclear, "i.berg@x.test", "ida:OtherName!"),
    ] {
        let mut office = office_with_ida();
        let email = stored.map(|address| address.parse().unwrap());
        office.register(RegistryChange::SetEmail { user: user("ida"), email });
        let list = with_rows(&[("", meaning, None, address)]);
        assert_eq!(fates(&compare(&office, &list)), expected, "{stored:?} {address}");
    }
}

#[test]
fn a_notice_needs_no_decision_if_access_ends_by_its_date() {
    let mut office = office_with_ida();
    office.register(RegistryChange::SetLastDay { user: user("ida"), until: Some(day(30)) });
    for (listed, expected) in [
        (Some(30), "ida:ListedTwice"),
        (Some(31), "ida:ListedTwice"),
        (Some(29), "ida:ListedTwice!"),
        (None, "ida:ListedTwice!"),
    ] {
        let list = with_rows(&[("ida", RowMeaning::Notice, listed, "")]);
        assert_eq!(fates(&compare(&office, &list)), expected, "{listed:?}");
    }
}

#[test]
fn users_whose_last_day_has_taken_effect_need_no_decision_and_no_higher_limit() {
    let mut office = office_with_ida();
    let interns = ["ida", "p1", "p2", "p3", "p4"];
    for name in interns {
        office.issue(name, 100);
        office.register(RegistryChange::SetLastDay { user: user(name), until: Some(day(21)) });
    }
    let list = with_rows(&[("ida", RowMeaning::Contradicts, None, "")]);
    assert!(fates(&compare(&office, &list)).starts_with("ida:ListedTwice!"));

    office.now = day(21);
    for name in interns {
        let (user, until, certificates) = (user(name), day(21), Vec::new());
        office.register(RegistryChange::EnforceLastDay {
            user,
            until,
            is_confirmed: true,
            certificates,
        });
    }
    let plan = compare(&office, &list);
    assert_eq!(fates(&plan), "p1:Block p2:Block p3:Block p4:Block ida:ListedTwice");
    assert_eq!(plan.refusal, None);
}

#[test]
fn finds_a_user_who_was_renamed_at_the_provider_by_the_address_of_the_last_sign_in() {
    let mut office = Office::new();
    for name in ["ann", "bob", "mira.holt", "paul.roth"] {
        office.issue(name, 100);
    }
    office.bind("mira.holt");
    for (name, address) in [("mira.holt", "mira.berg@a.test"), ("paul.roth", "paul.lind@a.test")] {
        let email = Some(address.parse().unwrap());
        office.register(RegistryChange::SetEmail { user: user(name), email });
    }
    let fates_by = |office: &Office, staff: &str, disabled| {
        fates(&compare(office, &list(&format!("ann bob {staff}"), disabled, "")))
    };
    for (staff, disabled, expected) in [
        ("paul.roth Mira.Berg", "", "mira.holt:OtherName"),
        ("paul.roth mira.berg@a.test", "", "mira.holt:OtherName"),
        ("paul.roth", "mira.berg", "mira.holt:Block"),
        // An administrator has chosen this address, so it says nothing about a login.
        ("mira.holt paul.lind", "", "paul.roth:Block"),
    ] {
        assert_eq!(fates_by(&office, staff, disabled), expected, "{staff} {disabled}");
    }

    office.issue("mira.berg", 100);
    assert_eq!(fates_by(&office, "paul.roth mira.berg", ""), "mira.holt:Block");
}

#[test]
fn the_stored_login_of_a_renamed_account_replaces_its_address() {
    let mut office = office_with_ida();
    let (account, email) = (office.bind("ida"), Some("i.berg@a.test".parse().unwrap()));
    office.register(RegistryChange::SetEmail { user: user("ida"), email });
    office.register(RegistryChange::SetLogin { account, user: user("ida"), login: user("iberg") });
    for (name, meaning, expected) in [
        ("IBerg", RowMeaning::Stays, "ida:OtherName"),
        ("iberg", RowMeaning::Unclear, "ida:OtherName!"),
        ("iberg", RowMeaning::Left, "ida:Block"),
        ("i.berg", RowMeaning::Stays, "ida:Block"),
    ] {
        let list = with_rows(&[(name, meaning, None, "")]);
        assert_eq!(fates(&compare(&office, &list)), expected, "{name} {meaning:?}");
    }

    office.issue("iberg", 100);
    assert_eq!(fates(&compare(&office, &list("ann bob cem iberg", "", ""))), "ida:Block");
}

#[test]
fn a_later_or_missing_leaving_date_needs_a_decision_only_if_the_last_day_came_from_one() {
    let (ida, until) = (|| user("ida"), day(30));
    let mut office = office_with_ida();
    let fates_with = |office: &Office, listed| {
        fates(&compare(office, &with_rows(&[("ida", RowMeaning::Stays, listed, "")])))
    };
    office.register(RegistryChange::SetLastDayFromTable { user: ida(), until });
    let dates = [Some(29), Some(30), Some(31), None];
    let undone = "ida:EarlierLastDay!";
    assert_eq!(dates.map(|listed| fates_with(&office, listed)), ["", "", undone, undone]);
    assert_eq!(fates(&compare(&office, &list("ann bob cem ida", "", ""))), "", "no such column");
    let notice = with_rows(&[("ida", RowMeaning::Notice, Some(31), "")]);
    assert_eq!(fates(&compare(&office, &notice)), undone);

    office.register(RegistryChange::SetLastDay { user: ida(), until: Some(until) });
    assert_eq!(
        dates.map(|listed| fates_with(&office, listed)),
        ["", "", "ida:EarlierLastDay", "ida:EarlierLastDay"]
    );
}

#[test]
fn a_missing_user_with_a_last_day_is_a_contractor_unless_a_list_has_named_that_user() {
    let mut office = Office::new();
    for name in ["ann", "cleo", "cyril"] {
        office.issue(name, 100);
    }
    for name in ["cleo", "cyril"] {
        office.register(RegistryChange::SetLastDay { user: user(name), until: Some(day(50)) });
    }
    assert_eq!(
        compare(&office, &list("ann Cyril noor", "", "")).newly_listed,
        ["ann", "cyril"].map(user)
    );
    office.register(RegistryChange::OnStaffList(vec![user("cyril")]));
    assert_eq!(compare(&office, &list("ann cyril", "", "")).newly_listed, [user("ann")]);

    for (today, list, expected) in [
        (49, list("ann", "", ""), "cleo:LastDay cyril:LastDay!"),
        (49, list("ann cyril", "cleo", ""), "cleo:Block"),
        (49, list("ann cleo", "cyril", ""), "cyril:Block"),
        (49, list("ann", "", "c*"), "cleo:Kept cyril:Kept"),
        (50, list("ann cleo", "", ""), "cyril:Block"),
    ] {
        office.now = day(today);
        let plan = compare(&office, &list);
        assert_eq!((&*fates(&plan), plan.refusal), (expected, None), "{list:?}");
    }
}

#[test]
fn letter_case_decides_only_between_users_who_differ_in_it() {
    let mut office = Office::new();
    for name in ["ann", "bob", "lars", "Lars"] {
        office.issue(name, 100);
    }
    for (staff, disabled, expected) in [
        ("lars", "Lars", "Lars:Block"),
        ("Lars", "lars", "lars:Block"),
        ("", "Lars", "Lars:Block lars:LetterCase!"),
        ("", "LARS", "Lars:LetterCase! lars:LetterCase!"),
    ] {
        let list = list(&format!("ann bob {staff}"), disabled, "");
        assert_eq!(fates(&compare(&office, &list)), expected, "{list:?}");
    }
}

#[test]
fn expired_invitations_count_toward_no_threshold() {
    let mut office = Office::new();
    office.issue("ann", 100);
    for name in ["a", "b", "c", "d", "e"] {
        office.link(name, None);
    }
    let token = office.link("mailed", None).token;
    office.register(RegistryChange::LinkMailed { token, to: "m@a.test".parse().unwrap() });
    assert_eq!(compare(&office, &list("ann", "", "")).refusal, Some(StaffRefusal::FewMatches));

    office.now = day(1);
    for (list, expected) in [
        (list("ann", "", ""), "mailed:Block"),
        (list("ann a mailed", "", ""), ""),
        (list("ann", "a b c d", ""), "a:Block b:Block c:Block d:Block mailed:Block"),
    ] {
        let plan = compare(&office, &list);
        assert_eq!((&*fates(&plan), plan.refusal), (expected, None), "{list:?}");
        assert_eq!((plan.users, plan.matched), (1, 1), "{list:?}");
    }
}

#[test]
fn refuses_few_matches_and_many_blocks_without_counting_kept_machines() {
    use StaffRefusal::{FewMatches, TooManyBlocks};
    for (users, listed, at_most, expected) in [
        (10, 7, None, None),
        (10, 6, None, Some(TooManyBlocks)),
        (59, 54, None, None),
        (59, 53, None, Some(TooManyBlocks)),
        (10, 9, Some(0), Some(TooManyBlocks)),
        (10, 5, Some(5), None),
        (11, 5, Some(99), Some(FewMatches)),
        (3, 1, None, Some(FewMatches)),
    ] {
        let mut office = Office::new();
        for number in 0..users {
            office.issue(&format!("u{number}"), 100);
            office.issue(&format!("router-{number}"), 100);
        }
        let staff = (0..listed).map(|number| user(&format!("u{number}"))).collect();
        let plan = compare(&office, &StaffList { staff, at_most, ..list("", "", "router-* x") });
        assert_eq!(plan.refusal, expected, "{listed} of {users}");
        assert_eq!(plan.unused_patterns, [user("x")]);
    }
}

#[test]
fn a_binding_is_access_even_without_a_device_from_jeton() {
    let mut office = Office::new();
    office.pki("old", 100, None);
    for name in ["ann", "old", "unbound"] {
        office.bind(name);
    }
    office.register(RegistryChange::UnbindAccount(user("unbound")));

    for (list, expected) in [
        (list("old", "", ""), "ann:Block"),
        (list("ann", "", ""), "old:Block"),
        (list("Ann old", "", ""), ""),
        (list("old", "Ann", ""), "ann:Block"),
        (list("ANN old", "Ann", ""), "ann:ListedTwice!"),
    ] {
        assert_eq!(fates(&compare(&office, &list)), expected, "{list:?}");
    }
}

#[test]
fn spares_the_staff_under_their_other_names() {
    let mut office = Office::new();
    for name in ["ann", "bob", "cem", "j\u{f6}rg", "dora@corp.test"] {
        office.issue(name, 100);
    }
    let email = Some("c.kaya@corp.test".parse().unwrap());
    office.register(RegistryChange::SetEmail { user: user("cem"), email });

    for (staff, disabled, address, expected) in [
        ("cem j?rg dora@corp.test", "", "x@y.test", "j\u{f6}rg:OtherName"),
        ("cem j\u{f6}rg mailto:dora@corp.test;", "", "x@y.test", "dora@corp.test:OtherName"),
        ("cem j\u{f6}rg dora", "", "x@y.test", "dora@corp.test:OtherName"),
        ("cem j\u{f6}rg dlund", "", "Dora@corp.test", "dora@corp.test:OtherName"),
        ("kaya j\u{f6}rg dora@corp.test", "", "c.kaya@corp.test", "cem:OtherName"),
        ("cem j\u{f6}rg dora@other.test", "", "x@y.test", "dora@corp.test:Block"),
        ("cem j\u{f6}rg", "dora", "x@y.test", "dora@corp.test:Block"),
        ("cem-laptop j\u{f6}rg dora@corp.test", "", "x@y.test", "cem:Block"),
    ] {
        let list = list(&format!("ann bob {staff}"), disabled, "");
        let plan = compare(&office, &StaffList { addresses: vec![user(address)], ..list });
        assert_eq!((&*fates(&plan), plan.refusal), (expected, None), "{staff}");
    }

    let addresses = list("ann@corp.test bob@corp.test cem@corp.test", "", "");
    assert_eq!(compare(&office, &addresses).refusal, Some(StaffRefusal::FewMatches));
}

#[test]
fn a_missing_owner_of_only_older_certificates_is_undone_unless_the_pki_is_included() {
    for (owner, expected) in [("client1", "client1:Assigned!"), ("mira", "mira:Assigned!")] {
        let mut office = Office::new();
        let certificate = office.pki("client1", 100, None);
        office.assign(&certificate, owner);
        assert_eq!(fates(&compare(&office, &list("ann", "", ""))), expected);
        let with_pki = StaffList { include_pki: true, ..list("ann", "", "") };
        assert_eq!(fates(&compare(&office, &with_pki)), format!("{owner}:Block"));
    }
}

#[test]
fn a_revoked_device_does_not_end_the_protection_of_a_router() {
    let mut office = Office::new();
    office.pki("branch", 100, None);
    let test = office.issue("branch", 100);
    office.now = day(1);
    assert_eq!(fates(&compare(&office, &list("ann", "", ""))), "branch:Block");
    office.apply(Command::EndDownloads(DownloadRule::Token(test.token.nonce)));
    assert_eq!(fates(&compare(&office, &list("ann", "", ""))), "branch:PkiOnly");
}

#[test]
fn a_separate_accent_is_the_same_name() {
    let mut office = Office::new();
    office.issue("zoe\u{308}", 100);
    assert_eq!(fates(&compare(&office, &list("zo\u{eb}", "", ""))), "");
}

#[test]
fn a_typo_spares_a_missing_user_only_if_its_cell_matches_nobody() {
    let mut office = Office::new();
    for name in ["ann", "bob", "cem", "nadia.roth", "nadja.roth"] {
        office.issue(name, 100);
    }
    for (staff, disabled, keep, expected) in [
        ("nadja.roth nadai.roth", "", "", "nadia.roth:Typo!"),
        ("nadja.roth nadai.roth@corp.test", "", "", "nadia.roth:Typo!"),
        ("nadja.roth", "", "", "nadia.roth:Block"),
        ("nadja.roth nadai.roth", "nadia.roth", "", "nadia.roth:Block"),
        ("nadja.roth", "nadai.roth", "", "nadia.roth:Block"),
        ("nadja.roth", "", "nadai.roth", "nadia.roth:Typo!"),
        ("nadja.roth", "", "Nadia.Roth@corp.test", "nadia.roth:Kept"),
        ("nadja.roth nadai.roth", "", "NADIA*", "nadia.roth:Kept"),
    ] {
        let list = list(&format!("ann bob cem {staff}"), disabled, keep);
        assert_eq!(fates(&compare(&office, &list)), expected, "{list:?}");
    }
}

#[test]
fn a_typo_that_once_got_a_last_day_still_spares_its_user() {
    let mut office = Office::new();
    for name in ["ann", "nadia.roth"] {
        office.issue(name, 100);
    }
    office.register(RegistryChange::SetLastDay { user: user("nadai.roth"), until: Some(day(9)) });
    assert_eq!(fates(&compare(&office, &list("ann nadai.roth", "", ""))), "nadia.roth:Typo!");
}

#[test]
fn finishes_no_block_of_a_name_that_has_got_a_certificate_since() {
    let mut office = Office::new();
    office.issue("ann", 100);
    let certificate = office.pki("laptop", 100, None);
    let change = AccessChange::Block { user: user("laptop"), at: office.now };
    office.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
    office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Block });
    let before = compare(&office, &list("ann", "", ""));
    assert_eq!((before.unfinished, before.reissued), (vec![user("laptop")], vec![]));

    office.pki("laptop", 200, None);
    let after = compare(&office, &list("ann", "", ""));
    assert_eq!((after.unfinished, after.reissued), (vec![], vec![user("laptop")]));
}

/// Such logins are often one edit apart, and the staff without a VPN match no user.
#[test]
fn a_company_with_short_logins_blocks_its_leavers_and_leaves_nothing_undone() {
    const SURNAMES: &str = "smith jones brown miller davis wilson moore rodriguez richardson white harris \
        martin clark lewis lee walker hall allen young king wright hill scott green adams";
    let logins =
        SURNAMES.split(' ').flat_map(|name| ('a'..='t').map(move |it| format!("{it}{name}")));
    let (mut office, mut staff, mut leavers) = (Office::new(), Vec::new(), Vec::new());
    for (number, login) in logins.enumerate() {
        if number % 2 == 0 {
            office.issue(&login, 100);
        }
        if number % 26 == 0 { &mut leavers } else { &mut staff }.push(user(&login));
    }
    assert_eq!((staff.len(), leavers.len()), (480, 20));

    let addresses = staff.iter().map(|login| user(&format!("{login}@corp.test"))).collect();
    let plan = compare(&office, &StaffList { staff, addresses, ..StaffList::default() });
    leavers.sort();
    assert_eq!(Vec::from_iter(plan.block.into_iter().map(|leaver| leaver.user)), leavers);
    assert_eq!((plan.spared.len(), plan.refusal), (0, None));
}

#[test]
fn one_device_from_before_the_leaving_date_keeps_a_login_from_counting_as_a_rehires() {
    let mut office = office_with_ida();
    office.issue("ida", 100);
    let back = ("ida", RowMeaning::Stays, None, "");
    for rows in [
        vec![("ida", RowMeaning::Left, Some(15), ""), back],
        vec![("ida", RowMeaning::Contradicts, Some(15), "")],
    ] {
        assert_eq!(fates(&compare(&office, &with_rows(&rows))), "ida:ListedTwice!", "{rows:?}");
    }
}

#[test]
fn a_kept_user_gets_a_warning_only_if_the_list_marks_that_user_as_having_left() {
    let office = office_with_ida();
    for (disabled, warning) in [("ida", true), ("", false)] {
        let plan = compare(&office, &list("ann bob cem", disabled, "ida"));
        assert_eq!((&*fates(&plan), plan.spared[0].warning), ("ida:Kept", warning));
    }
}

#[test]
fn older_certificates_protect_only_a_name_that_no_list_has_had() {
    let mut office = office_with_ida();
    office.pki("old", 100, None);
    let without = list("ann bob cem ida", "", "");
    assert_eq!(fates(&compare(&office, &without)), "old:PkiOnly");
    office.register(RegistryChange::OnStaffList(vec![user("old")]));
    assert_eq!(fates(&compare(&office, &without)), "old:Block");
}

#[test]
fn the_row_of_another_user_neither_spares_in_silence_nor_marks_anybody_as_listed() {
    let mut office = office_with_ida();
    let email = Some("boss@x.test".parse().unwrap());
    office.register(RegistryChange::SetEmail { user: user("ida"), email });
    for (owner, expected, is_listed) in
        [("Bob", "ida:ColleaguesAddress!", false), ("i.berg", "ida:OtherName", true)]
    {
        let (addresses, address_owners) = (vec![user("boss@x.test")], vec![user(owner)]);
        let staff = list(&format!("ann bob cem {owner}"), "", "");
        let plan = compare(&office, &StaffList { addresses, address_owners, ..staff });
        assert_eq!(
            (&*fates(&plan), plan.newly_listed.contains(&user("ida"))),
            (expected, is_listed)
        );
    }
}
