//! The rows of a staff list that spoil only themselves. Today is 2026-11-23.

use jeton_mint::time::local_time;

use super::staff::{given, with};
use super::{NOW, orders_with};
use crate::fates;
use crate::staff_table::read_text;

const STATUS: &str = "--status-column Job --active A --leaving T";
const BOTH: &str = "--status-column Job --active A --leaving T --leaving-date-column Exit";

fn table(rows: &str) -> String {
    format!("user,Job,Exit,mail,Enabled\nanna,A,,,\n{rows}\n")
}

/// Returns the name, meaning, date and addresses of each row, or the refusal.
fn read(rows: &str, options: &str) -> String {
    let table = read_text(&table(rows), &with(&given(options)), NOW);
    let rows = table.rows.iter().map(|row| {
        let user = row.user.as_ref().map_or("?", |user| user.as_str());
        let day = row.until.map(|until| local_time::day(until).to_string());
        let rest = day.into_iter().chain(row.addresses.iter().map(ToString::to_string));
        format!("{user} {:?}{}", row.meaning, rest.map(|it| format!(" {it}")).collect::<String>())
    });
    let rows = Vec::from_iter(rows).join(", ");
    table.refusal.unwrap_or(rows)
}

#[test]
fn each_odd_row_gets_a_meaning() {
    for (rows, options, expected) in [
        ("ida,On Leave,,i@x.test,", BOTH, "ida Unclear i@x.test"),
        ("ida,,,,", BOTH, "ida Unclear"),
        ("ida,A,soon,,", BOTH, "ida Unclear"),
        ("ida,On Leave,,,false", BOTH, "ida Left"),
        (",A,,i@x.test,", BOTH, "? Stays i@x.test"),
        (",A,,i@...,", BOTH, "? Stays"),
        ("#N/A,A,,,", BOTH, "? Stays"),
        ("1.2E+11,A,,,", BOTH, "? Stays"),
        ("ida@exam...,A,,,", BOTH, "? Stays"),
        ("i\u{202e}da,A,,,", BOTH, "? Stays"),
        (",On Leave,,,", BOTH, "? Unclear"),
        (",T,,i@x.test,\n#N/A,T,,,", BOTH, ""),
        ("ida,T,2027-01-31,,", BOTH, "ida Notice 2027-01-31"),
        ("ida,T,2027-01-31,,", STATUS, "ida Notice 2027-01-31"),
        ("ida,T,03/04/2027,,", BOTH, "ida Notice"),
        ("ida,T,soon,,", BOTH, "ida Notice"),
        ("ida,T,2026-11-23,,", BOTH, "ida Left"),
        ("ida,T,2027-01-31,,false", BOTH, "ida Left"),
        ("ida,T,2020-01-31,,\nida,A,,,", STATUS, "ida Left 2020-01-31"),
        ("ida,A,2027-01-31,,", BOTH, "ida Stays 2027-01-31"),
        ("ida,A,2027-01-31,,\nida,A,,,", BOTH, ""),
    ] {
        assert_eq!(read(rows, options), expected, "{rows}");
    }
}

#[test]
fn a_doubt_about_the_whole_list_still_refuses_it() {
    for (rows, cause) in [
        (",A,,", "4 cells"),
        ("#N/A,A,,,,x", "line 3: `#N/A`"),
        ("ida;A;;;", "separator other"),
        ("mail,user,Job,Exit,Enabled", "header of another table"),
    ] {
        let refusal = read(rows, BOTH);
        assert!(refusal.contains(cause), "{rows}: {refusal}");
    }
}

#[test]
fn mint_and_block_still_refuse_an_unclear_or_nameless_row() {
    for row in ["ida,On Leave,,,", "ida,A,soon,,", ",A,,,", "#N/A,A,,,"] {
        let (text, options) = (table(row), with(&given(BOTH)));
        assert!(orders_with(text.as_bytes(), &options).is_err(), "{row}");
        assert!(fates::parse(text.as_bytes(), &options, NOW).is_err(), "{row}");
    }
}
