//! Tables as lists of staff. Lars has left, and Anna and Ben have not.

use jeton_core::token::UserName;

use super::exports::EXPORTS;
use super::{NOW, options};
use crate::api::staff::{QuestionKind, STAFF_MAX, StaffTable};
use crate::tables::TableOptions;
use crate::tables::account_state::AccountState;
use crate::tables::staff_table::{StaffColumns, parse, read_text};

fn read(text: &str, columns: &StaffColumns) -> Result<StaffTable, String> {
    parse(text.as_bytes(), &options(None), columns, NOW)
        .map_err(|error| format!("{error}; {}", error.hint()))
}

/// Returns a table with further columns, whose `cells` are those of Anna, Ben and Lars.
fn table(headings: &str, cells: &str) -> String {
    let lines = ["anna", "ben", "lars"].into_iter().zip(cells.split('|'));
    let lines: Vec<_> = lines.map(|(name, cells)| format!("{name},{cells}\n")).collect();
    format!("Username,{headings}\n{}", lines.concat())
}

fn names(users: &[UserName]) -> String {
    users.iter().map(UserName::as_str).collect::<Vec<_>>().join(" ")
}

fn texts(list: &str) -> Vec<String> {
    list.split('|').map(str::to_owned).collect()
}

#[test]
fn asks_about_each_column_that_may_mark_a_leaver() {
    use QuestionKind::{LeavingDate, Status};
    for (headings, cells, kind) in [
        ("Status", "Active|Active|Terminated", Status),
        ("Status", "Active|Inactive (parental leave)|Inactive", Status),
        ("Status", "1|1|0", Status),
        ("Status", "Left|Left|Left", Status),
        ("State", "Employed|Employed|Gone", Status),
        ("active", "x|x|", Status),
        ("enabled", "true|true|maybe", Status),
        ("Employee Status", "Active|Active|Inactive", Status),
        ("Worker Status", "A|A|T", Status),
        ("Enabled,Worker Status", "True,A|True,A|True,T", Status),
        ("nsaccountlock", "False|False|True", Status),
        ("Terminated", "||yes", Status),
        ("Ty\u{f6}suhde", "Voimassa|Voimassa|P\u{e4}\u{e4}ttynyt", Status),
        ("Dolgozik", "igen|igen|nem", Status),
        ("Enabled,Remark", "True,|True,|True,left in March", Status),
        ("Termination Date", "||2025-11-30", LeavingDate),
        ("Enabled,accountExpires", "True,0|True,0|True,134089344000000000", LeavingDate),
        ("Vertragsende", "31.12.2030|unbefristet|30.11.2025", LeavingDate),
        ("Lahkumine", "||30.11.2025", LeavingDate),
    ] {
        let text = table(headings, cells);
        let column = headings.rsplit(',').next().unwrap();
        let error = read(&text, &StaffColumns::default()).expect_err(&text);
        assert!(error.contains(&format!("`{column}`")) && error.contains("--ignore"), "{error}");

        let questions = read_text(&text, &options(None), &StaffColumns::default(), NOW).questions;
        let asked: Vec<_> = questions.iter().map(|one| (one.kind, &*one.column)).collect();
        assert_eq!(asked, [(kind, column)]);

        let ignoring = StaffColumns { ignored: texts(column), ..StaffColumns::default() };
        assert_eq!(names(&read(&text, &ignoring).unwrap().staff), "anna ben lars");
    }
}

#[test]
fn asks_nothing_about_a_column_that_marks_no_one_who_stays() {
    for (headings, cells, disabled) in [
        ("Department,State,Title", "IT,CA,Active Directory admin|IT,NY,Clerk|HR,CA,Clerk", ""),
        ("Statut", "Actif|Actif|Actif", ""),
        ("Status", "Employed|Employed|Inactive", "lars"),
        ("Status", "Active||Suspended (by admin)", "lars"),
        ("Status,Employment Status", "Active,Full-Time|Active,Part-Time|Inactive,Left", "lars"),
        ("Enabled,End date", "true,|true,2030-01-01|false,2025-11-30", "lars"),
        ("End date,expires", ",7d|2030-01-01,7d|Never,7d", ""),
        ("Alkanut", "2020-01-01|2021-01-01|2030-01-01", ""),
        ("MFA status,Last login", "Enabled,|Disabled,|Enabled,2026-01-01", ""),
    ] {
        let text = table(headings, cells);
        let staff = read(&text, &StaffColumns::default()).expect(&text);
        assert_eq!(names(&staff.disabled), disabled, "{text}");
    }
}

#[test]
fn the_exports_of_the_manual_need_no_option() {
    for (export, domain, jon) in EXPORTS {
        match read(export, &StaffColumns::default()) {
            Ok(staff) if jon == AccountState::Disabled => {
                assert_eq!(names(&staff.disabled), format!("jon{domain}"));
            }
            Ok(staff) => assert_eq!(staff.staff.len(), 3, "{export}"),
            Err(error) => assert!(error.contains("this is a group"), "{error}"),
        }
    }
}

#[test]
fn takes_only_the_values_that_the_options_name() {
    let text = table("Statut,Service", "Actif,IT|Cong\u{e9} parental,IT|Sorti,RH");
    let columns = |active| StaffColumns {
        status: Some("statut".to_owned()),
        active: texts(active),
        leaving: texts("Sorti"),
        ..StaffColumns::default()
    };
    assert!(read(&text, &columns("Actif")).unwrap_err().contains("`Cong\u{e9} parental`"));
    assert!(read(&text, &columns("Actif|sorti")).unwrap_err().contains("both"));

    let staff = read(&text, &columns("actif|Conge\u{301} parental")).unwrap();
    assert_eq!([names(&staff.staff), names(&staff.disabled)], ["anna ben", "lars"]);
    assert_eq!(
        staff.remarks,
        [
            "jeton takes the user from `Username`; the status from `Statut`.",
            "Columns that are not used: `Service`."
        ]
    );
}

#[test]
fn a_leaving_date_counts_once_it_has_clearly_passed() {
    let columns = StaffColumns { leaving_date: Some("2".to_owned()), ..StaffColumns::default() };
    let staff = read(&table("Exit", "|2026-11-25|2026-11-21"), &columns).unwrap();
    assert_eq!(names(&staff.disabled), "lars");
    let error = read(&table("Exit", "|01/12/2026|"), &columns).unwrap_err();
    assert!(error.starts_with("line 3, column `Exit`: jeton cannot tell"), "{error}");
}

#[test]
fn drops_domains_on_request_and_keeps_the_addresses_of_the_staff() {
    let text = "user,mail,enabled\nCORP\\anna,a@x.test,t\nben@x.test,,t\nlars,l@x.test,f\n";
    assert!(read(text, &StaffColumns::default()).unwrap_err().contains("--drop-domain"));

    let dropping = TableOptions { drops_domain: true, ..TableOptions::default() };
    let staff = read_text(text, &dropping, &StaffColumns::default(), NOW);
    assert_eq!([names(&staff.staff), names(&staff.addresses)], ["anna ben", "a@x.test ben@x.test"]);
    assert_eq!(staff.remarks[1], "Dropped from the names: `@x.test`, `corp\\`.");
}

#[test]
fn refuses_a_table_that_may_lack_staff_or_is_too_large() {
    for (text, cause) in [
        ("SamAccountName,objectClass\nmira,user\nsales,group\n", "line 3: this is a group"),
        ("user\n", "no users"),
        ("user,enabled\nmira,false\n", "only disabled accounts"),
        (&format!("user\n{}", "a\n".repeat(STAFF_MAX + 1)), "200001 enabled accounts"),
    ] {
        let error = read(text, &StaffColumns::default()).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}
