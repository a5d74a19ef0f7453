//! People who have left get no link, and the commands that block them miss nobody.

use jeton_core::token::UnixSeconds;
use serde_json::Value;

use crate::sending::MailingServer;

fn json(server: &MailingServer, command: &str) -> Value {
    serde_json::from_str(&server.run(&format!("{command} --format json"), 0).0).unwrap()
}

fn blocked(server: &MailingServer) -> String {
    let users = json(server, "user list");
    let blocked = users.as_array().unwrap().iter().filter(|user| user["blocked"] == true);
    Vec::from_iter(blocked.map(|user| user["user"].as_str().unwrap())).join(" ")
}

#[test]
fn mint_skips_a_leaver_and_fails_for_a_blocked_user() {
    let server = MailingServer::new();
    server.write("staff.csv", "user,email,enabled\nann,a@x.test,true\nben,b@x.test,false\n");
    for (option, count) in [("", 1), (" --include-disabled", 2)] {
        let (links, notes) = server.run(&format!("mint --csv staff.csv --format url{option}"), 0);
        assert_eq!(links.lines().count(), count, "{notes}");
        assert_eq!(notes.contains("ben (line 3: `enabled` is `false`)"), count == 1, "{notes}");
    }
    server.write("gone.csv", "user,enabled\nben,false\n");
    assert_eq!(server.run("mint --csv gone.csv", 0).0, "");

    server.run("user block ann", 0);
    assert_eq!(server.run("mint --user ann", 1).0, "");
    let (links, notes) = server.run("mint --user ann --user cem --format json", 1);
    assert!(links.lines().count() == 1 && links.contains("\"cem\""), "{links}");
    assert!(notes.contains("ann is blocked"), "{notes}");
    let (report, _) = server.run("mint --csv staff.csv --include-disabled --mail", 1);
    assert!(report.contains("ann,a@x.test,failed") && report.contains("ben,b@x.test,sent"));
    assert_ne!(server.run("mint --user ann --offline", 0).0, "");
}

#[test]
fn only_an_emailed_or_printed_link_lasts_seven_days() {
    let server = MailingServer::new();
    for (options, hours) in [
        ("", 1),
        (" --mail mailto:a@x.test;", 168),
        (" --sheet links.html", 168),
        (" --mail a@x.test --expires 1h", 1),
    ] {
        let link = json(&server, &format!("mint --user ann{options}"));
        let time = |field: &str| link[field].as_str().unwrap().parse::<UnixSeconds>().unwrap();
        assert_eq!(time("issued_at").plus(hours * 3_600), time("expires_at"), "{options}");
    }
    assert!(server.read("mail-a@x.test").contains("Subject: "));
}

#[test]
fn a_block_reads_a_table_only_on_request_and_takes_pasted_addresses() {
    let server = MailingServer::new();
    server.run("mint --user ann --user ben --user cem --user dora@x.test --user e.txt", 0);
    server.write("gone.csv", "login,case\nAnn,17\nben,18\n");

    let (_, notes) = server.run("user block ./gone.csv gone.CSV cem e.txt <dora@x.test>;", 1);
    assert!(notes.contains("`jeton user block --csv ./gone.csv`"), "{notes}");
    let (plan, _) = server.run("user block --csv gone.csv", 1);
    assert!(plan.contains("block ann: 0 devices"), "{plan}");
    assert_eq!(blocked(&server), "cem dora@x.test e.txt");

    let report = json(&server, "user block --csv gone.csv --yes");
    assert_eq!(report["blocked"].as_array().unwrap().len(), 2, "{report}");
    assert_eq!(blocked(&server), "ann ben cem dora@x.test e.txt");
}

#[test]
fn a_sync_blocks_the_others_but_fails_for_a_missing_contractor() {
    let server = MailingServer::new();
    server.run("mint --user ann --user ben", 0);
    server.run("mint --user cleo --access-until 90d", 0);
    server.write("staff.csv", "user\nann\n");
    let (plan, notes) = server.run("user sync staff.csv --yes", 1);
    assert!(plan.contains("keep cleo: not in the list, but has access until"), "{plan}");
    assert!(notes.contains("`--keep cleo`"), "{notes}");
    assert_eq!(blocked(&server), "ben");
    server.run("user sync staff.csv --yes --keep cleo", 0);
}

#[test]
fn unblocking_removes_the_address_unless_it_is_kept_or_nothing_was_blocked() {
    let server = MailingServer::new();
    server.store_addresses(&["ann", "ben", "cem"]);
    server.run("user block ann ben", 0);
    for (user, option, is_kept) in
        [("ann", "", false), ("ben", " --keep-email", true), ("cem", "", true)]
    {
        let (_, notes) = server.run(&format!("user unblock {user}{option}"), 0);
        assert_eq!(notes.contains("Removed the email address"), !is_kept, "{notes}");
        server.run(&format!("mint --user {user} --mail"), i32::from(!is_kept));
    }
}
