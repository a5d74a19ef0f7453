//! The last days that `jeton mint` takes from a table.

use serde_json::Value;

use crate::sending::MailingServer;

/// Returns the year in which the access of `user` ends.
fn last_year(server: &MailingServer, user: &str) -> Option<String> {
    let (details, _) = server.run(&format!("user show {user} --format json"), 0);
    let details: Value = serde_json::from_str(&details).unwrap();
    Some(details.get("until")?.as_str()?.chars().take(4).collect())
}

#[test]
fn a_leaving_date_sets_the_last_day_and_an_unclear_row_fails() {
    let server = MailingServer::new();
    server.write("hr.csv", "user,Exit\nann,\ncarol,2090-06-30\ndora,03/04/2090\n");
    let (links, notes) = server.run("mint --csv hr.csv", 1);
    assert!(links.is_empty() && notes.contains("--leaving-date-column Exit"), "{notes}");

    let command = "mint --csv hr.csv --leaving-date-column Exit --format url";
    let (links, notes) = server.run(&format!("{command} --offline"), 1);
    assert!(links.lines().count() == 2 && notes.contains("stores no last day"), "{notes}");

    let (links, notes) = server.run(command, 1);
    assert!(links.lines().count() == 2 && notes.contains("no link for dora (line 4"), "{notes}");
    assert_eq!(last_year(&server, "ann"), None);
    assert_eq!(last_year(&server, "carol").as_deref(), Some("2090"));

    server.write("hr.csv", "user,Exit\ndora,03/04/2090\n");
    assert_eq!(server.run(command, 1).0, "");
}

#[test]
fn a_table_can_shorten_access_but_only_a_typed_name_postpones_its_end() {
    let server = MailingServer::new();
    server.run("mint --user carl --access-until 2080-06-30", 0);
    for (table, options) in [
        ("user,access_until\ncarl,2090-06-30\n", ""),
        ("user,access_until\ncarl,2090-06-30\n", " --unchecked"),
        ("user,Exit\ncarl,2090-06-30\n", " --leaving-date-column Exit"),
        ("user\ncarl\n", " --access-until 2090-06-30"),
    ] {
        server.write("hr.csv", table);
        let (_, notes) = server.run(&format!("mint --csv hr.csv{options}"), 0);
        assert!(notes.contains("jeton user set carl --until 2090-"), "{options}: {notes}");
        assert_eq!(last_year(&server, "carl").as_deref(), Some("2080"), "{options}");
    }

    server.write("hr.csv", "user,access_until,Exit\ncarl,2075-06-30,2070-06-30\n");
    server.run("mint --csv hr.csv --leaving-date-column Exit", 0);
    assert_eq!(last_year(&server, "carl").as_deref(), Some("2070"));
    server.run("mint --user carl --access-until 2090-06-30", 0);
    assert_eq!(last_year(&server, "carl").as_deref(), Some("2090"));
}
