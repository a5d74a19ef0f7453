//! The fates of rows, as `user block --csv` and `mint --csv` read them. Today is 2026-11-23.

use jeton_mint::time::local_time;

use super::staff::{given, table, with};
use super::{NOW, orders_with, users};
use crate::fates::{self, Fate};

const DATED: &str = "--leaving-date-column Exit";
const BOTH: &str = "--status-column Job --active A --leaving T --leaving-date-column Exit";

/// Returns the fate of each person in a list of leavers, or the error and its hint.
fn leavers(text: &str, options: &str) -> Result<String, String> {
    let list = fates::parse(text.as_bytes(), &with(&given(options)), NOW)
        .map_err(|error| format!("{error}; {}", error.hint(crate::OptionStyle::CommandLine)))?;
    let fates = list.rows.iter().map(|row| match &row.fate {
        Fate::Staff => "listed".to_owned(),
        Fate::Left(_) => "left".to_owned(),
        Fate::Leaves { until, .. } => local_time::day(*until).to_string(),
        Fate::Notice { until: Some(until), .. } => format!("notice-{}", local_time::day(*until)),
        Fate::Unclear(_) | Fate::Notice { until: None, .. } => "unclear".to_owned(),
        Fate::Hidden => "hidden".to_owned(),
    });
    Ok(fates.collect::<Vec<_>>().join(" "))
}

#[test]
fn each_row_of_a_list_of_leavers_has_a_fate() {
    for (headings, cells, options, expected) in [
        ("Team", "IT|IT|HR", "", "listed listed listed"),
        ("Enabled", "true|true|true", "", "listed listed listed"),
        ("Enabled", "false|false|false", "", "left left left"),
        ("Enabled", "true|true|false", "--ignore-column Enabled", "listed listed listed"),
        ("Status", "Terminated|Resigned|Retired", "", "listed listed listed"),
        ("Comment,Exit interview", "resigned,yes|,no|,no", "", "listed listed listed"),
        ("Exit", "2026-10-01|2026-11-01|", "", "listed listed listed"),
        ("Exit", "2026-10-01|2026-12-24|", DATED, "left 2026-12-24 listed"),
        ("Exit", "2026-10-01|24.12.2026|9999-12-31", DATED, "left 2026-12-24 listed"),
        ("Exit", "01/10/2025|03/04/2027|04/04/2027", DATED, "left unclear 2027-04-04"),
        ("Exit", "25/10/2025|03/04/2027|", DATED, "left 2027-04-03 listed"),
        ("Exit", "2026-10-01|2026-12-24|", "--ignore-column Exit", "listed listed listed"),
        ("Active,Reason", "No,|No,Parental leave|No,Resigned", "", "left unclear left"),
        ("Job,Exit", "T,2026-11-23|T,2026-12-24|T,soon", BOTH, "left notice-2026-12-24 unclear"),
        // The account of someone who leaves later is still enabled.
        ("Enabled,Exit", "f,2026-10-01|t,2026-12-24|t,2026-11-01", DATED, "left 2026-12-24 left"),
    ] {
        let text = table(headings, cells);
        assert_eq!(leavers(&text, options).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn a_whole_export_is_no_list_of_leavers() {
    for (column, cells, options) in [
        ("Enabled", "true|false|false", ""),
        ("disabled", "||yes", ""),
        ("userAccountControl", "512|512|514", ""),
        ("Status", "Active|Active|Terminated", ""),
        ("Employment", "Active|Left|Left", ""),
        ("Employed", "yes|yes|no", ""),
        ("Terminated", "no|yes|yes", ""),
        ("Job", "A|A|T", "--status-column Job --active A --leaving T"),
        ("Exit", "||2025-11-30", ""),
        ("Exit", "9999-12-31|never|2027-01-31", DATED),
    ] {
        let error = leavers(&table(column, cells), options).expect_err(column);
        let ignoring = format!("--ignore-column {column}");
        assert!(error.contains("jeton user sync") && error.contains(&ignoring), "{error}");
    }
}

#[test]
fn a_list_of_leavers_needs_the_meaning_of_each_status() {
    let error = leavers(&table("Job", "T|T|B"), "--status-column Job --leaving T").unwrap_err();
    assert!(error.contains("values of the column `Job` mean: `B`"), "{error}");
}

#[test]
fn of_several_rows_of_a_leaver_the_most_lenient_counts() {
    for (first, second, expected) in [
        ("2025-01-31", "2027-05-31", "2027-05-31"),
        ("2027-05-31", "2027-01-31", "2027-05-31"),
        ("03/04/2027", "2025-01-31", "unclear"),
    ] {
        let text = format!("user,Exit\nida,{first}\nida,{second}\n");
        assert_eq!(leavers(&text, DATED).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn a_future_date_under_a_word_for_leaving_needs_an_option() {
    for (column, cell, stops) in [
        ("Last day", "2027-03-31", true),
        ("Vertragsende", "31.03.2027", true),
        ("until", "03/04/2027", true),
        ("End date", "9999-12-31", false),
        ("Start date", "2027-03-31", false),
        ("Password expires", "2027-03-31", false),
    ] {
        let text = format!("user,{column}\nal,{cell}\n");
        let minted = orders_with(text.as_bytes(), &with(&given(""))).err();
        for error in [leavers(&text, "").err(), minted] {
            assert_eq!(error.is_some(), stops, "{text}: {error:?}");
            for option in ["--leaving-date-column", "--ignore-column"] {
                assert!(error.iter().all(|error| error.contains(option)), "{error:?}");
            }
        }
        let ignoring = with(&given(&format!("--ignore-column '{column}'")));
        let orders = orders_with(text.as_bytes(), &ignoring).unwrap();
        assert!(!orders.remarks.all().concat().contains("last days"), "{:?}", orders.remarks.all());
    }
}

#[test]
fn an_order_gets_the_end_of_the_latest_contract_and_an_unclear_row_gets_no_link() {
    let text = "user,Exit\nanna,\nben,2027-05-31\nben,2027-01-31\ncem,2027-01-31\ncem,\n\
                dora,03/04/2027\neva,03/04/2027\neva,\nlars,2025-01-31\n";
    let orders = orders_with(text.as_bytes(), &with(&given(DATED))).unwrap();
    assert_eq!(users(&orders), ["anna", "ben", "ben", "cem", "cem", "eva"]);
    let days = orders.leaving_days.iter();
    let days =
        days.filter_map(|(user, until)| Some(format!("{user} {}", local_time::day((*until)?))));
    assert_eq!(Vec::from_iter(days), ["ben 2027-05-31"]);
    assert_eq!(Vec::from_iter(orders.unclear.keys().map(ToString::to_string)), ["dora"]);
}

#[test]
fn a_cell_loses_what_a_pasted_list_adds_to_a_name() {
    let text = "user\tmail\nanna,\t\nben ;\tb@x.test\nCem <cem@x.test>,\t\nmailto:dora@x.test\t\n";
    let expected = ["anna", "ben", "cem@x.test", "dora@x.test"];
    assert_eq!(users(&super::orders(text.as_bytes(), None).unwrap()), expected);

    let rows = fates::parse(text.as_bytes(), &with(&given("")), NOW).unwrap().rows;
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.user.as_str())), expected);
    assert_eq!((&*rows[1].text, rows[1].addresses[0].as_str()), ("ben ;", "b@x.test"));
}
