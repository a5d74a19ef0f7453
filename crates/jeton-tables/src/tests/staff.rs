//! Tables as lists of staff. Lars has left, and Anna and Ben have not.

use jeton_api::json::staff::{QuestionKind, RowMeaning, STAFF_MAX, StaffTable};
use jeton_core::token::UserName;

use super::exports::EXPORTS;
use super::{NOW, options, orders_with, users};
use crate::TableOptions;
use crate::account_state::AccountState;
use crate::staff_table::{self, ReadStaff, StaffColumns, read_text};
use crate::table_error::TableError;

pub(super) fn parse(
    file: &[u8],
    options: &TableOptions<'_>,
    now: jeton_core::token::UnixSeconds,
) -> Result<StaffTable, TableError> {
    staff_table::parse(file, options, now).map(ReadStaff::with_remarks)
}

pub(super) fn with(columns: &StaffColumns) -> TableOptions<'static> {
    TableOptions { staff_columns: columns.clone(), ..TableOptions::default() }
}

fn read(text: &str, columns: &StaffColumns) -> Result<StaffTable, String> {
    parse(text.as_bytes(), &with(columns), NOW)
        .map_err(|error| format!("{error}; {}", error.hint(crate::OptionStyle::CommandLine)))
}

/// Returns a table with further columns, whose `cells` are those of Anna, Ben and Lars.
pub(super) fn table(headings: &str, cells: &str) -> String {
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
        ("Hire Status", "Active|Active|Terminated", Status),
        ("Starter/Leaver", "||Leaver", Status),
        ("Enabled,Employed", "True,Yes|True,Yes|True,No", Status),
        ("Enabled,IsCurrentEmployee", "True,1|True,1|True,0", Status),
        ("Termination Date", "||2025-11-30", LeavingDate),
        ("Enabled,accountExpires", "True,0|True,0|True,134089344000000000", LeavingDate),
        ("Vertragsende", "31.12.2030|unbefristet|30.11.2025", LeavingDate),
        ("Lahkumine", "||30.11.2025", LeavingDate),
    ] {
        let text = table(headings, cells);
        let column = headings.rsplit(',').next().unwrap();
        let error = read(&text, &StaffColumns::default()).expect_err(&text);
        assert!(error.contains(&format!("`{column}`")) && error.contains("--ignore"), "{error}");

        let questions = read_text(&text, &options(None), NOW).questions;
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
        ("Status,Storage Status", "Active,LOW|Active,-|Suspended,-", "lars"),
        ("Enabled,On leave,Role", "true,Yes,Active|true,No,Intern|false,No,Intern", "lars"),
        ("Enabled,Voicemail enabled", "true,Yes|true,No|false,No", "lars"),
        ("Hire date", "2020-01-01||", ""),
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
    assert!(read(&text, &columns("Employed")).unwrap_err().contains("`Cong\u{e9} parental`"));
    assert!(read(&text, &columns("Actif|sorti")).unwrap_err().contains("both"));

    let staff = read(&text, &columns("actif|Conge\u{301} parental")).unwrap();
    assert_eq!([names(&staff.staff), names(&staff.disabled)], ["anna ben", "lars"]);
    assert_eq!(
        staff.remarks,
        [
            "jeton reads the user from `Username`; the status from `Statut`.",
            "Columns that are not used: `Service`."
        ]
    );
}

#[test]
fn a_leaving_date_counts_once_it_has_clearly_passed() {
    let columns = StaffColumns { leaving_dates: texts("2"), ..StaffColumns::default() };
    let staff = read(&table("Exit", "|2026-11-25|2026-11-21"), &columns).unwrap();
    assert_eq!(names(&staff.disabled), "lars");
    let staff = read(&table("Exit", "|01/12/2026|"), &columns).unwrap();
    assert!(
        staff.rows[0].cause.starts_with("in the column `Exit`, jeton cannot tell"),
        "{staff:?}"
    );
}

#[test]
fn drops_domains_on_request_and_keeps_the_addresses_of_the_staff() {
    let text = "user,mail,enabled\nCORP\\anna,a@x.test,t\nben@x.test,,t\nlars,l@x.test,f\n";
    assert!(read(text, &StaffColumns::default()).unwrap_err().contains("--drop-domain"));

    let dropping = TableOptions { drops_domain: true, ..TableOptions::default() };
    let staff = read_text(text, &dropping, NOW);
    assert_eq!([names(&staff.staff), names(&staff.addresses)], ["anna ben", "a@x.test ben@x.test"]);
    assert_eq!(staff.remarks[1], "Dropped from the names: `@x.test`, `corp\\`.");

    for (other, is_refused) in [("Anna@guest.test", true), ("Anna@X.test", false)] {
        let staff = read_text(&format!("user\nanna@x.test\n{other}\n"), &dropping, NOW);
        assert_eq!(staff.refusal.is_some_and(|it| it.contains("would be one user")), is_refused);
    }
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

/// Parses options of `jeton user sync`, as a shell splits them.
pub(super) fn given(options: &str) -> StaffColumns {
    let mut columns = StaffColumns::default();
    let word = regex_lite::Regex::new(r"(--[a-z-]+)[ =](?:'([^']*)'|(\S+))").unwrap();
    for found in word.captures_iter(options) {
        let value = found.get(2).or_else(|| found.get(3)).unwrap().as_str().to_owned();
        match &found[1] {
            "--status-column" => assert_eq!(columns.status.replace(value), None, "{options}"),
            "--active" => columns.active.push(value),
            "--leaving" => columns.leaving.push(value),
            "--leaving-date-column" => columns.leaving_dates.push(value),
            "--ignore-column" => columns.ignored.push(value),
            other => panic!("{other}"),
        }
    }
    columns
}

/// Returns each leaver with the deciding cell, and each contradiction with both cells.
fn leavers(table: &StaffTable) -> String {
    let rows = table.leaving_rows.iter().map(|row| {
        assert!(table.disabled.contains(&row.user));
        assert_eq!(table.staff.contains(&row.user), row.contradicted_by.is_some());
        let other = row.contradicted_by.iter().map(|cell| format!(" but {}", cell.column));
        format!("{}: {}{}", row.user, row.cell.column, other.collect::<String>())
    });
    rows.collect::<Vec<_>>().join(", ")
}

#[test]
fn a_leaver_who_is_on_leave_is_both_staff_and_disabled() {
    for (headings, cells, options, expected) in [
        (
            "Status,Employment status",
            "Active,Full-Time|Inactive,Leave of Absence|Inactive,Terminated",
            "",
            "ben: Status but Employment status, lars: Status",
        ),
        (
            "Active,Reason",
            "Yes,|No,Parental leave|No,Resigned",
            "",
            "ben: Active but Reason, lars: Active",
        ),
        ("Aktiv,Grund", "ja,|nein,Elternzeit|nein,", "", "ben: Aktiv but Grund, lars: Aktiv"),
        (
            "Status,On Leave",
            "Active,Yes|Inactive,Yes|Inactive,No",
            "",
            "ben: Status but On Leave, lars: Status",
        ),
        (
            "Enabled,On leave until",
            "true,|false,2030-01-01|false,2020-01-01",
            "",
            "ben: Enabled but On leave until, lars: Enabled",
        ),
        (
            "Enabled,Leave type",
            "true,|false,Medical|false,None",
            "",
            "ben: Enabled but Leave type, lars: Enabled",
        ),
        (
            "Enabled,Reason",
            "true,|true,|false,Sick leave",
            "--ignore-column Reason",
            "lars: Enabled",
        ),
        (
            "Enabled,Reason",
            "true,|true,|false,maternity leave - did not return",
            "",
            "lars: Enabled",
        ),
        ("Enabled,Manager status", "true,|true,|false,On leave", "", "lars: Enabled"),
    ] {
        let text = table(headings, cells);
        assert_eq!(leavers(&read(&text, &given(options)).expect(&text)), expected, "{text}");
    }
}

#[test]
fn a_leaver_with_a_status_named_as_active_is_both_staff_and_disabled() {
    const NAMED: &str = "--status-column Job --active Active --leaving Gone";
    let both = format!("{NAMED} --leaving-date-column Exit");
    let both = both.as_str();
    for (headings, cells, options, expected) in [
        (
            "Job,Exit",
            "Active,|Active,2023-04-30|Gone,2025-11-30",
            both,
            "ben: Exit but Job, lars: Job",
        ),
        (
            "Job,Exit",
            "Active,|Active,2023-04-30|Gone,2025-11-30",
            NAMED,
            "ben: Exit but Job, lars: Job",
        ),
        ("Job,Exit", "Active,|Active,2030-01-01|Gone,2030-01-01", both, "lars: Job but Exit"),
        (
            "Job,Enabled",
            "Active,true|Active,false|Gone,true",
            NAMED,
            "ben: Enabled but Job, lars: Job",
        ),
        ("Job,Enabled", ",true|,true|,false", "--status-column Job --active ''", "lars: Enabled"),
        (
            "Job",
            "Active|Active|On leave",
            "--status-column Job --active Active --leaving 'On leave'",
            "lars: Job",
        ),
        // An account that nobody has disabled yet contradicts nothing.
        ("Enabled,Exit", "true,|true,|true,2025-11-30", "--leaving-date-column Exit", "lars: Exit"),
        (
            "Status,Exit",
            "Active,|Active,|Active,2025-11-30",
            "--leaving-date-column Exit",
            "lars: Exit but Status",
        ),
    ] {
        let text = table(headings, cells);
        assert_eq!(leavers(&read(&text, &given(options)).expect(&text)), expected, "{text}");
    }
}

#[test]
fn a_second_row_resolves_a_contradiction() {
    let text = "user,enabled,reason\nida,false,Parental leave\nida,true,\n";
    let staff = read(text, &StaffColumns::default()).unwrap();
    assert_eq!([names(&staff.staff), names(&staff.disabled)], ["ida", ""]);
}

#[test]
fn the_options_in_the_hint_answer_the_question() {
    for (headings, cells, disabled) in [
        ("Status", "Active|On leave|Voluntarily Terminated", "lars"),
        ("GenderID,Married,EmploymentStatus", "1,Yes,Active|0,No,Active|0,No,Terminated", "lars"),
        ("Married,Overtime,ExitDate", "1,No,|0,Yes,|1,No,2025-11-30", "lars"),
        ("ContractEnd,TerminationDate", ",|2025-06-30,|,2025-11-30", "ben lars"),
        ("Status,Exit", "Active,|Active,|Terminated,2025-11-30", "lars"),
        ("Employed,End Date", "true,|false,2022-08-14|false,", "ben lars"),
        ("Starter/Leaver", "||Leaver", "lars"),
        ("Terminated", "no||yes", "lars"),
        ("Enabled,Employed", "True,Yes|True,Yes|True,No", "lars"),
    ] {
        let text = table(headings, cells);
        let hint = parse(text.as_bytes(), &options(None), NOW)
            .unwrap_err()
            .hint(crate::OptionStyle::CommandLine);
        let mut offered: Vec<_> = hint.split('`').filter(|part| part.starts_with("--")).collect();

        let ignoring = read(&text, &given(offered.pop().unwrap())).expect(&hint);
        assert_eq!(names(&ignoring.staff), "anna ben lars", "{hint}");
        let answered = read(&text, &given(offered[0])).expect(&hint);
        assert_eq!(names(&answered.disabled), disabled, "{hint}");
        assert!(answered.leaving_rows.iter().all(|row| row.contradicted_by.is_none()), "{hint}");
    }
}

#[test]
fn following_the_hint_for_a_date_does_not_drop_an_unclear_status() {
    for (headings, cells, status) in [
        ("Married,Job Status,Exit", "1,A,|0,B,|1,B,2025-01-01", "Job Status"),
        ("Activated,End Date", "true,|false,2022-08-14|false,", "Activated"),
        ("Dolgozik,Exit", "yes,|no,|no,2025-01-01", "Dolgozik"),
    ] {
        let text = table(headings, cells);
        let hint = parse(text.as_bytes(), &options(None), NOW)
            .unwrap_err()
            .hint(crate::OptionStyle::CommandLine);
        let next = read(&text, &given(hint.split('`').nth(1).unwrap())).expect_err(&hint);
        assert!(next.contains(&format!("values of the column `{status}`")), "{next}");
    }
}

#[test]
fn the_hint_does_not_guess_what_an_unknown_value_means() {
    let text = table("Status", "Active|Deceased|Terminated");
    let error = read(&text, &given("")).unwrap_err();
    let expected = "add `--status-column Status --active Active --leaving Terminated` and \
                    `--active VALUE` or `--leaving VALUE` for `Deceased`";
    assert!(error.contains(expected), "{error}");
}

#[test]
fn after_an_answer_it_asks_only_about_a_word_for_leaving() {
    const NAMED: &str = "--status-column Job --active A --leaving T";
    let asked = |headings, cells, answer| {
        let table = read_text(&table(headings, cells), &with(&given(answer)), NOW);
        table.questions.into_iter().map(|one| one.column).collect::<Vec<_>>().join(" ")
    };
    for (headings, cells, answer, expected) in [
        ("Married,Job Status,Exit", "1,A,|0,B,|1,A,2025-01-01", "", "Exit Job Status Married"),
        ("Married,Job Status,Exit", "1,A,|0,B,|1,A,2025-01-01", "--leaving-date-column Exit", ""),
        ("Married,Attrition", "1,No|0,No|1,Yes", "--ignore-column Married", "Attrition"),
        ("Job,Worker Status", "A,1|A,2|T,1", NAMED, ""),
        ("Job,Remark", "A,|A,resigned|T,", NAMED, "Remark"),
        ("Job,Remark", "A,|A,|T,resigned", NAMED, ""),
        ("Job,Remark", "A,resigned|B,|T,", NAMED, "Remark"),
        ("Job,Remark", "B,|B,|T,", NAMED, "Job"),
    ] {
        assert_eq!(asked(headings, cells, answer), expected, "{headings} {cells} {answer}");
    }
    let error = read(&table("Job,Remark", "A,|A,resigned|T,"), &given(NAMED)).unwrap_err();
    assert!(!error.contains("--status-column"), "that option cannot be repeated: {error}");
}

#[test]
fn asks_about_the_names_and_the_leavers_at_once() {
    use QuestionKind::{Domain, Header, Status, User};
    for (text, expected) in [
        ("EmpID,Standing\n1,Active\n2,Terminated\n", &[User, Status][..]),
        ("EmpID,Team\n1,IT\n2,HR\n", &[User]),
        ("user,Standing\nCORP\\anna,Active\nCORP\\lars,Left\n", &[Domain, Status]),
        ("dora\nErik\n", &[Header]),
    ] {
        let questions = read_text(text, &options(None), NOW).questions;
        assert_eq!(questions.iter().map(|one| one.kind).collect::<Vec<_>>(), expected, "{text}");
    }
}

#[test]
fn a_table_of_orders_may_lack_the_name_of_a_disabled_account() {
    let orders = super::orders(b"upn,enabled\n,false\nanna,true\n", None).unwrap();
    assert_eq!(users(&orders), ["anna"]);
}

#[test]
fn a_table_of_orders_skips_who_has_left_and_asks_only_about_a_word_for_leaving() {
    const JOB: &str = "--status-column Job --active A --leaving T";
    for (headings, cells, answer, expected) in [
        ("Enabled", "true|true|false", "", Ok("anna ben")),
        ("Enabled", "true|true|false", "--ignore-column Enabled", Ok("anna ben lars")),
        ("Enabled,uses", "true,1|true,1|false,many", "", Ok("anna ben")),
        ("Enabled,Reason", "true,|false,Parental leave|false,", "", Ok("anna")),
        ("Job", "A|A|T", JOB, Ok("anna ben")),
        ("Job", "A|B|T", JOB, Err("`B`")),
        ("Status", "Active|Active|Terminated", "", Err("whether the column `Status`")),
        ("State", "Active|Active|Terminated", "", Err("whether the column `State`")),
        ("Exit", "||2025-11-30", "", Err("--leaving-date-column Exit")),
        ("Exit", "|2030-01-01|2025-11-30", "--leaving-date-column Exit", Ok("anna ben")),
        ("Worker Status,Married", "1,yes|2,no|2,no", "", Ok("anna ben lars")),
        ("access_until,note", "90d,|6mo,|,old one expired", "", Ok("anna ben lars")),
        ("state,expires_at", "live,|live,|expired,2020-01-01", "", Ok("anna ben lars")),
    ] {
        let text = table(headings, cells);
        match (orders_with(text.as_bytes(), &with(&given(answer))), expected) {
            (Ok(orders), Ok(names)) => {
                assert_eq!(users(&orders).join(" "), names, "{text}");
                assert_eq!(orders.count, names.split(' ').count(), "{text}");
                let is_named = orders.remarks.all().concat().contains("lars (line 4: `");
                assert_eq!(is_named, !names.contains("lars"), "{text}");
            }
            (Err(error), Err(words)) => assert!(error.contains(words), "{error}"),
            (found, _) => panic!("{text}: {:?}", found.map(|orders| users(&orders))),
        }
    }
}

#[test]
fn including_disabled_accounts_includes_no_other_leaver() {
    let options =
        with(&StaffColumns { includes_disabled: true, ..given("--leaving-date-column 3") });
    let text = table("Enabled,Exit", "true,|false,|false,2025-11-30");
    assert_eq!(users(&orders_with(text.as_bytes(), &options).unwrap()), ["anna", "ben"]);
}

#[test]
fn other_cells_decide_the_order_of_a_leaving_date() {
    let columns = given("--leaving-date-column Exit");
    for (cells, expected) in [
        ("|25/12/2026|01/12/2026", RowMeaning::Stays),
        ("|12/25/2026|01/12/26", RowMeaning::Left),
        ("25/12/2026|12/25/2026|01/12/2026", RowMeaning::Unclear),
    ] {
        let staff = read(&table("Exit", cells), &columns).unwrap();
        assert_eq!(staff.rows.last().unwrap().meaning, expected, "{cells}");
    }
}

#[test]
fn a_pasted_address_is_the_address() {
    let pasted = "Mira Holt <mira@x.test>\nmailto:tom@x.test\npia@x.test;\n";
    for text in [pasted.to_owned(), format!("user\n{pasted}")] {
        let staff = read(&text, &given("")).unwrap();
        assert_eq!(names(&staff.staff), "mira@x.test tom@x.test pia@x.test");
        assert!(!staff.remarks.concat().contains("display names"), "{:?}", staff.remarks);
    }
    let staff =
        read("user,mail\nmira,Mira <m@x.test>; h@x.test\nTom t@x.test,\n", &given("")).unwrap();
    assert_eq!(names(&staff.addresses), "h@x.test m@x.test t@x.test");
}
