//! The last days that `jeton mint` takes from a table, and a nightly job of `mint` and `user sync`.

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

const COLUMNS: &str = "--status-column Job --active A --leaving T --leaving-date-column Exit";

/// Writes a table of `rows`, which are separated by spaces, and runs both commands of a night. Returns
/// what each has written to stderr.
#[track_caller]
fn night(server: &MailingServer, rows: &str, codes: [i32; 2]) -> [String; 2] {
    let staff = "alice,alice@x,A, bob,bob@x,A, gus,gus@x,A,";
    let rows = format!("{staff} {rows}").replace(' ', "\n");
    server.write("hr.csv", &format!("user,email,Job,Exit\n{rows}\n"));
    let mint = server.run(&format!("mint --csv hr.csv --mail --yes {COLUMNS}"), codes[0]);
    let sync = server.run(&format!("user sync hr.csv --yes --wait 0 {COLUMNS}"), codes[1]);
    [mint.1, sync.1]
}

#[test]
fn a_withdrawn_or_later_leaving_date_is_named_until_the_printed_command_has_run() {
    let server = MailingServer::new();
    night(&server, "tess,tess@x,A,2080-06-30", [0, 0]);
    assert_eq!(night(&server, "tess,tess@x,A,2080-06-30", [0, 0]), ["", ""]);
    for (date, year) in [("2090-06-30", Some("2090")), ("", None)] {
        let row = format!("tess,tess@x,A,{date}");
        let commands = night(&server, &row, [0, 1]).map(|notes| {
            let (_, command) = notes.split_once("run `jeton user set ").expect(&notes);
            format!("user set {}", command.split('`').next().unwrap())
        });
        assert_eq!(commands[0], commands[1]);
        server.run(&commands[0], 0);
        assert_eq!(night(&server, &row, [0, 0]), ["", ""]);
        assert_eq!(last_year(&server, "tess").as_deref(), year);
    }
}

#[test]
fn a_notice_sets_the_last_day_of_a_user_but_invites_nobody() {
    let server = MailingServer::new();
    night(&server, "tess,tess@x,A,", [0, 0]);
    let rows = "tess,tess@x,T,2080-06-30 noor,noor@x,T,2080-06-30";
    let [minted, _] = night(&server, rows, [0, 0]);
    assert!(minted.contains("The access of tess ends"), "{minted}");
    server.run("user show noor", 1);
    assert_eq!(night(&server, rows, [0, 0]), ["", ""]);

    server.run("user set tess --until never", 0);
    let (_, notes) = server.run(&format!("user sync hr.csv --yes {COLUMNS}"), 1);
    assert!(notes.contains("`2080-06-30`") && notes.contains("user set tess --until"), "{notes}");
}

#[test]
fn a_blocked_user_fails_mint_only_with_a_row_that_was_not_emailed() {
    let server = MailingServer::new();
    night(&server, "tess,tess@x,A,", [0, 0]);
    server.run("user block tess noor", 0);
    assert_eq!(night(&server, "tess,tess@x,A,", [0, 0]), ["", ""]);
    let (_, notes) = server.run(&format!("mint --csv hr.csv --mail --without-device {COLUMNS}"), 0);
    assert_eq!(notes, "");
    assert_eq!(server.read("mail-tess@x").matches("Subject: ").count(), 1);

    night(&server, "tess,tess@x,A,2080-06-30", [0, 0]);
    assert_eq!(last_year(&server, "tess").as_deref(), Some("2080"));
    for row in ["tess,other@x,A,", "noor,noor@x,A,"] {
        let [minted, _] = night(&server, row, [1, 0]);
        assert!(minted.contains("is blocked"), "{minted}");
    }
}

#[test]
fn a_bad_row_stops_mint_but_not_the_block_of_a_leaver() {
    let server = MailingServer::new();
    night(&server, "tess,tess@x,A, ria,ria@x,A,", [0, 0]);
    let [_, synced] = night(&server, "tess,tess@x,T, ria,ria@x,Leave, ,noor@x,A,", [1, 1]);
    assert!(synced.contains("ria: `Job` is `Leave`"), "{synced}");
    server.run("mint --user tess", 1);
    let [_, synced] = night(&server, "ria,ria@x,A, kim,kim@x,Leave, ,noor@x,A,", [1, 0]);
    assert_eq!(synced, "");
}

#[test]
fn without_a_terminal_only_a_run_that_is_asked_says_how_it_reads_the_table() {
    let server = MailingServer::new();
    server.write("hr.csv", "login,email,Team\nalice,a@x,IT\nbob,b@x,IT\ngus,g@x,IT\n");
    let (_, notes) = server.run("mint --csv hr.csv --mail", 0);
    assert!(!notes.contains("`login`") && notes.contains("Emailed 3 of 3"), "{notes}");
    for (command, has_remarks) in [
        ("mint --csv hr.csv --mail", false),
        ("mint --csv hr.csv --mail --verbose", true),
        ("mint --csv hr.csv --mail --dry-run", true),
        ("user sync hr.csv --yes", false),
        ("user sync hr.csv --yes --verbose", true),
        ("user sync hr.csv", true),
    ] {
        let (_, notes) = server.run(command, 0);
        assert_eq!(
            [notes.contains("`login`"), !notes.is_empty()],
            [has_remarks; 2],
            "{command}: {notes}"
        );
    }
    let (_, notes) = server.run("mint --csv hr.csv --verbose", 0);
    assert!(notes.contains("Copied to the output: `email`, `Team`"), "{notes}");
}
