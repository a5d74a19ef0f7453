//! What a staff list says about invitations, and the rows that public exports have shown to be hard.

use jeton_api::json::staff::{RowMeaning, StaffTable};

use super::NOW;
use super::staff::with;
use crate::joiners::JoinerRow;
use crate::staff_table::{StaffColumns, parse};
use crate::{OptionStyle, TableOptions};

fn dated() -> TableOptions<'static> {
    with(&StaffColumns { leaving_dates: vec!["Leaves".to_owned()], ..StaffColumns::default() })
}

fn read(text: &str, options: &TableOptions<'_>) -> StaffTable {
    parse(text.as_bytes(), options, NOW).unwrap().table
}

fn hint(text: &str, style: OptionStyle) -> String {
    parse(text.as_bytes(), &TableOptions::default(), NOW).err().unwrap().hint(style)
}

#[test]
fn a_bad_cell_keeps_only_its_own_person_from_being_invited() {
    let text = "Login,Email,Hired,Network,Enabled\nann,Ann <a@x.test>,2020-01-01,10.0.0.0/8,true\n\
                ben,b@x.test,2090-01-01,,true\ncem,,,,true\ndan,d at x,,,true\neva,e@x.test,soon,,true\n\
                finn,f@x.test,,office,true\ngus,g@x.test,,,false\nhal,h@x.test,,,true";
    let options = TableOptions::default();
    let mut list = parse(text.as_bytes(), &options, NOW).unwrap();
    let rows = list.joiners(&options, Some("Hired"), NOW).unwrap();
    let words = rows.iter().map(|(user, row)| match row {
        JoinerRow::Ready(it) => format!("{user}:{}:{}", it.address, it.network.is_some()),
        JoinerRow::Waits => format!("{user}:waits"),
        JoinerRow::Spoiled(_) => format!("{user}!"),
    });
    let expected = "ann:a@x.test:true ben:waits cem! dan! eva! finn! hal:h@x.test:false";
    assert_eq!(Vec::from_iter(words).join(" "), expected);
    assert!(
        list.joiners(&options, Some("Start"), NOW)
            .unwrap_err()
            .hint()
            .contains("start_date_column")
    );
}

#[test]
fn only_a_plain_status_contradicts_a_leaving_date() {
    for (heading, cells, expected) in [
        ("Status", "Active,2020-01-31", RowMeaning::Contradicts),
        ("Status", "Inactive,2090-01-31", RowMeaning::Notice),
        ("Status", "Inactive,2020-01-31", RowMeaning::Left),
        ("Status", ",2020-01-31", RowMeaning::Left),
        ("Enabled", "Active,2020-01-31", RowMeaning::Left),
        ("Account status", "Suspended,2090-01-31", RowMeaning::Left),
    ] {
        let table = read(&format!("Login,{heading},Leaves\nann,Active,\nida,{cells}"), &dated());
        assert_eq!(table.rows[0].meaning, expected, "{heading}: {cells}");
        assert!(expected != RowMeaning::Contradicts || table.rows[0].until.is_some());
    }
}

#[test]
fn a_current_row_without_an_end_wins_over_a_notice() {
    let table = read("Login,Status,Leaves\nida,Active,\nida,Inactive,2090-01-31", &dated());
    assert!(table.rows.is_empty() && table.disabled.is_empty(), "{table:?}");
}

#[test]
fn all_columns_show_the_order_of_day_and_month() {
    let until = |hired: &str| {
        let table = read(&format!("Login,Hired,Leaves\nann,{hired}\nida,,01/12/2090"), &dated());
        table.rows.last().unwrap().until
    };
    assert!(until("10/25/2020,").unwrap() < until("25/10/2020,").unwrap());
    assert_eq!([until("10/11/2020,"), until("10/25/2020,25/10/2090")], [None, None]);
}

#[test]
fn a_footer_is_no_person_but_a_lone_name_may_be() {
    for (last, nameless) in [
        ("Total Employees: 2,,", 0),
        ("Printed on 9 January 2027,,", 0),
        (",Headcount: 2,", 0),
        ("Noor Haddad,,", 1),
        ("noor@x.test,,", 1),
    ] {
        let table =
            read(&format!("Name,Login,Team\nAnn Holt,ann,Sales\n{last}"), &TableOptions::default());
        assert_eq!((table.staff.len(), table.rows.len()), (1, nameless), "{last}");
    }
}

#[test]
fn a_hint_proposes_leaving_only_for_a_whole_value_and_names_each_date_column() {
    let text = "Login,Worker status,Contract end\nann,Active,2090-01-31\nben,Password expired,\n\
                cem,Voluntarily terminated,";
    let options = hint(text, OptionStyle::CommandLine);
    let expected = "--leaving 'Voluntarily terminated' --leaving-date-column 'Contract end'` and \
                    `--active VALUE` or `--leaving VALUE` for `Password expired`";
    assert!(options.contains(expected), "{options}");

    let settings = hint(text, OptionStyle::Settings);
    let expected = r#"`status_column = "Worker status"`, `active = ["Active"]`, `leaving = ["#;
    assert!(settings.contains(expected) && !settings.contains("--"), "{settings}");
}
