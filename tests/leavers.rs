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

    server.run("user set ann --email a.berg@x.test", 0);
    server.write("mail.csv", "email\na.berg@x.test\n");
    let (links, notes) = server.run("mint --csv mail.csv --drop-domain", 1);
    assert!(links.is_empty() && notes.contains("a.berg (ann is blocked)"), "{notes}");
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
fn a_sync_fails_for_a_missing_user_with_a_last_day_only_if_an_earlier_sync_has_found_her() {
    let server = MailingServer::new();
    server.run("mint --user ann --user ben", 0);
    server.run("mint --user cleo --access-until 90d", 0);
    server.write("staff.csv", "user\nann\nben\n");
    server.write("more.csv", "user\nann\nben\ncleo\nnoor\n");
    server.run("user sync more.csv", 0);
    server.write("few.csv", "user\ncleo\n");
    server.run("user sync few.csv --yes", 1);
    let (plan, notes) = server.run("user sync staff.csv --yes", 0);
    assert!(plan.contains("keep cleo: has never been in the list") && notes.is_empty(), "{notes}");

    server.run("user sync more.csv --yes", 0);
    server.run("user show noor", 1);
    server.write("staff.csv", "user\nann\n");
    let (plan, notes) = server.run("user sync staff.csv --yes", 1);
    assert!(plan.contains("keep cleo: not in the list, but has access until"), "{plan}");
    assert!(notes.contains("user sync staff.csv --yes --keep cleo`"), "{notes}");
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

#[test]
fn each_command_that_ends_access_fails_for_a_typo_and_names_the_command_for_the_user() {
    let server = MailingServer::new();
    server.run("mint --user mira.holt", 0);
    server.write("gone.csv", "user\nmira.hotl\n");
    for (command, instead) in [
        ("user block mria.holt", "user block mira.holt`"),
        ("user block --csv gone.csv --yes", "user block mira.holt`"),
        (
            "user set miar.holt --until 2099-01-01T00:00:00Z",
            "user set mira.holt --until 2099-01-01T00:00:00Z`",
        ),
        ("user block miar.holt", "user block mira.holt`"),
        ("revoke --user mira.hlot", "revoke --user mira.holt`"),
        ("user deny-autologin imra.holt", "user deny-autologin mira.holt`"),
        ("sacli -u Mira.Holt -k prop_autologin UserPropDel", "user deny-autologin mira.holt`"),
    ] {
        let (_, notes) = server.run(command, 1);
        assert!(notes.contains(&format!("run `jeton {instead}")), "{command}: {notes}");
    }
    assert_eq!(blocked(&server), "miar.holt mira.hotl mria.holt");

    for command in [
        "user set MIRA.holt, --until 9d",
        "user deny-autologin <mira.holt>",
        "user block Mira.Holt;",
    ] {
        let (_, notes) = server.run(command, 0);
        assert!(notes.contains(" as mira.holt."), "{command}: {notes}");
    }
    assert_eq!(blocked(&server), "miar.holt mira.holt mira.hotl mria.holt");
}

#[test]
fn each_command_that_ends_access_refuses_a_pattern_unless_it_is_a_user() {
    let server = MailingServer::new();
    server.run("mint --user guest-ann --user kim --user j?rg", 0);
    let before = json(&server, "user list");
    for command in [
        "user block kim guest-*",
        "user block guest-a?n --yes",
        "user set guest-* --until 9d",
        "revoke --user guest-*",
        "revoke --downloads --user *",
        "user deny-autologin guest-*",
        "sacli -u guest-* -k prop_autologin UserPropDel",
    ] {
        let (_, notes) = server.run(command, 1);
        assert!(notes.contains("accepts no patterns"), "{command}: {notes}");
    }
    assert_eq!(json(&server, "user list"), before);

    server.run("user block j?rg --yes", 0);
    assert_eq!(blocked(&server), "j?rg");
}

#[test]
fn a_table_of_leavers_sets_a_future_last_day_but_never_postpones_one() {
    let server = MailingServer::new();
    server.run("mint --user gil --user jose --user kim --user router", 0);
    server.run("user set kim --until 9d", 0);
    server.write(
        "gone.csv",
        "user,Last day\ngil,2020-01-31\nJose,2090-01-31\nkim,2090-01-31\nrouter,\n",
    );
    let stored = json(&server, "user show kim")["until"].clone();

    let (_, notes) = server.run("user block --csv gone.csv --yes", 1);
    assert!(notes.contains("--leaving-date-column") && blocked(&server).is_empty(), "{notes}");
    let (plan, _) =
        server.run("user block --csv gone.csv --leaving-date-column 2 --keep ROUTER --yes", 0);
    assert!(plan.contains("keep kim: has an earlier last day"), "{plan}");
    assert_eq!(blocked(&server), "gil");
    assert!(json(&server, "user show jose")["until"].as_str().unwrap().starts_with("2090-0"));
    assert_eq!(json(&server, "user show kim")["until"], stored);
}

#[test]
fn a_table_of_leavers_needs_a_limit_to_block_most_users_and_names_the_option_for_domains() {
    let server = MailingServer::new();
    let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
    server.run(&format!("mint --user {}", names.join(" --user ")), 0);
    server.write("gone.csv", &format!("user\n{}@x.test\n", names.join("@x.test\n")));
    assert!(server.run("user block --csv gone.csv", 1).1.contains("add --drop-domain"));

    let (_, notes) = server.run("user block --csv gone.csv --drop-domain --yes", 1);
    assert!(notes.contains("--at-most 8") && blocked(&server).is_empty(), "{notes}");
    server.run("user block --csv gone.csv --drop-domain --at-most 8 --yes", 0);
    assert_eq!(blocked(&server), names.join(" "));
}

#[test]
fn a_pasted_name_makes_no_stray_user_and_another_letter_case_gets_no_later_day() {
    let server = MailingServer::new();
    server.run("mint --user mira --access-until 9d", 0);
    let stored = json(&server, "user show mira,")["until"].clone();
    server.run("user set mira, --email m@x.test", 0);
    server.run("user allow-autologin <mira>", 0);
    let shown = json(&server, "user show mira");
    assert_eq!((&shown["email"], &shown["autologin"]), (&"m@x.test".into(), &true.into()));
    assert_eq!(json(&server, "list --user mira;").as_array().unwrap().len(), 1);

    server.run("user set MIRA --until 90d", 1);
    assert_eq!(json(&server, "user show mira")["until"], stored);
    server.run("user block mira", 0);
    server.run("user unblock mira,", 0);
    assert_eq!(blocked(&server), "");
}

#[test]
fn a_leaver_under_another_login_is_found_by_the_address_in_the_row() {
    let server = MailingServer::new();
    server.store_addresses(&["ann", "ben"]);
    server.run("mint --user ann --user ben --user cem@x.test", 0);
    let address = |user: &str| json(&server, &format!("user show {user}"))["email"].clone();
    let rows = format!("ben,{}\n00417,{}\n00418,cem@x.test\n", address("ben"), address("ann"));
    server.write("gone.csv", &format!("user,email\n{rows}"));
    let (plan, _) = server.run("user block --csv gone.csv --yes", 1);
    assert!(plan.contains("keep ann: ") && plan.contains("keep cem@x.test: "), "{plan}");
    assert_eq!(blocked(&server), "00417 00418 ben");
}
