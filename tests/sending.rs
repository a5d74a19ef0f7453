//! What `jeton mint` and `jeton device renew` say about names, emails and a second attempt.

use std::fs;

use crate::guests::ServerWithGuest;
use crate::support::process::{fetch, jeton, link_in, text};

/// Adds each email to the file `mail-ADDRESS`, or exits with the code in `refuse-ADDRESS`.
const SENDMAIL: &str = r#"
if [ -e "refuse-$5" ]; then read -r code <"refuse-$5"; exit "$code"; fi
while IFS= read -r line; do printf '%s\n' "$line"; done >>"mail-$5"
"#;

/// The exit codes of `sendmail` that stop a run, that fail one email, and that leave it in doubt.
const BROKEN: &str = "1";
const NO_SUCH_USER: &str = "67";
const TRY_LATER: &str = "75";

/// A server on which alice and bob have certificates from the PKI, and gus has a temporary one.
pub(crate) struct MailingServer(ServerWithGuest);

impl MailingServer {
    pub(crate) fn new() -> Self {
        let server = Self(ServerWithGuest::new());
        server.write("sendmail", SENDMAIL);
        let mail = "[mail]\nfrom = 'vpn@example.com'\nper_minute = 60000\nretry_time_s = 1\n\
                    sendmail = '/bin/sh sendmail'";
        server.write("jeton.toml", &format!("{}\n{mail}\n", server.read("jeton.toml")));
        server
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.node().join(file)).unwrap()
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.0.node().join(file), text).unwrap();
    }

    /// Returns the standard output and the standard error of a command that exits with `code`.
    #[track_caller]
    pub(crate) fn run(&self, command: &str, code: i32) -> (String, String) {
        let arguments = Vec::from_iter(command.split(' '));
        let output = jeton(&self.0.node(), &arguments).env("PATH", "").output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{command}: {}", text(&output.stderr));
        (text(&output.stdout), text(&output.stderr))
    }

    fn add_device(&self, user: &str) {
        let link = link_in(&self.run(&format!("mint --user {user}"), 0).0);
        assert_eq!(fetch(&self.0.node(), &link).0, 200);
    }

    pub(crate) fn store_addresses(&self, users: &[&str]) {
        for user in users {
            self.run(&format!("user set {user} --email {user}@example.com"), 0);
        }
    }
}

#[test]
fn every_way_to_mint_warns_of_a_name_that_is_nearly_a_known_one() {
    let server = MailingServer::new();
    server.write("staff.csv", "user\nbob\nalcie\n");
    for (command, typed) in [
        ("mint --csv staff.csv --dry-run", "alcie"),
        ("mint --user alce", "alce"),
        ("mint --user alicia --save alicia.ovpn", "alicia"),
        ("sacli --user palice AddProfileToken", "palice"),
    ] {
        let (links, notes) = server.run(command, 0);
        assert!(notes.contains(&format!("{typed} is not the user alice")), "{command}: {notes}");
        assert!(!links.contains("is not the user"), "{command}: {links}");
    }
    for user in ["alice", "alce", "pc1", "pc2"] {
        let (_, notes) = server.run(&format!("mint --user {user}"), 0);
        assert!(!notes.contains("similar name"), "{user}: {notes}");
    }
}

#[test]
fn an_emailed_link_comes_with_a_remark_on_another_address() {
    let server = MailingServer::new();
    let (_, notes) = server.run("mint --user maria --mail mario@example.com", 0);
    assert!(!notes.contains("still go to"), "{notes}");
    let (_, notes) = server.run("mint --user maria --mail maria@example.com --expires 1h", 0);
    assert!(notes.contains("warning: renewal emails for maria still go to mario@"), "{notes}");
}

#[test]
fn an_incomplete_renewal_of_all_names_everyone_whom_it_has_missed_and_promises_no_resumption() {
    let server = MailingServer::new();
    let without_address = ["pc1", "pc2", "pc3", "pc4", "pc5", "pc6"];
    for user in without_address.into_iter().chain(["carla"]) {
        server.add_device(user);
    }
    server.store_addresses(&["alice", "bob", "carla", "gus"]);
    server.write("refuse-bob@example.com", BROKEN);

    let (_, notes) = server.run("device renew --all --mail", 1);
    let missed = format!("missed 8 users: bob, carla, {}\n", without_address.join(", "));
    assert!(notes.contains(&missed), "{notes}");
    assert!(notes.contains(" and 1 more\n") && notes.contains("does not renew gus."), "{notes}");
    assert!(!notes.contains("may still need a link"), "alice has got hers: {notes}");
    assert_eq!(notes.matches("jeton device renew --all --mail --user NAME").count(), 1, "{notes}");
    for promise in ["same command", "start over", "renew without --mail"] {
        assert!(!notes.contains(promise), "{promise}: {notes}");
    }

    let (_, notes) = server.run("device renew --all --mail --user carla", 0);
    assert!(!notes.contains("missed"), "{notes}");
    for user in ["alice", "carla"] {
        let mail = server.read(&format!("mail-{user}@example.com")).replace("=\n", "");
        assert_eq!(mail.matches("Subject: ").count(), 1, "{mail}");
        assert!(mail.contains("being phased out") && !mail.contains("no longer fits"), "{mail}");
    }
}

#[test]
fn a_repeat_of_another_renewal_emails_only_the_rest_as_its_hint_says() {
    let server = MailingServer::new();
    server.store_addresses(&["alice", "bob"]);
    server.write("refuse-bob@example.com", NO_SUCH_USER);
    let (_, notes) = server.run("device renew --from-pki --mail", 1);
    assert!(notes.contains("again to resume") && notes.contains("only the rest"), "{notes}");

    fs::remove_file(server.0.node().join("refuse-bob@example.com")).unwrap();
    server.run("device renew --from-pki --mail", 0);
    for user in ["alice", "bob"] {
        assert_eq!(
            server.read(&format!("mail-{user}@example.com")).matches("Subject: ").count(),
            1
        );
    }
}

#[test]
fn a_renewal_of_all_does_not_take_an_email_that_may_have_arrived_for_a_missing_one() {
    let server = MailingServer::new();
    server.store_addresses(&["alice", "bob"]);
    server.write("refuse-alice@example.com", TRY_LATER);
    server.write("refuse-bob@example.com", NO_SUCH_USER);
    let (_, notes) = server.run("device renew --all --mail", 1);
    assert!(notes.contains("missed 1 user: bob\n"), "{notes}");
    assert!(notes.contains("may still need a link: alice"), "{notes}");
    assert!(notes.contains("do not repeat --all") && !notes.contains("start over"), "{notes}");
}

#[test]
fn the_warning_about_another_address_says_how_to_revoke_only_the_earlier_link() {
    let server = MailingServer::new();
    let mint = |address: &str| {
        let (link, notes) =
            server.run(&format!("mint --user maria --mail {address} --format text"), 0);
        (link_in(&link), notes)
    };
    let (wrong, _) = mint("mario@example.com");
    assert!(!server.run("mint --user bob --mail bob@example.com", 0).1.contains("earlier"));
    let (right, notes) = mint("maria@example.com");
    assert!(notes.contains("an earlier link for maria still works"), "{notes}");

    let (_, command) = notes.split_once("was wrong: jeton ").unwrap();
    server.run(command.lines().next().unwrap(), 0);
    assert_ne!(fetch(&server.0.node(), &wrong).0, 200);
    assert_eq!(fetch(&server.0.node(), &right).0, 200);
    let (_, notes) = mint("maria@example.com");
    assert!(notes.contains("still go to") && !notes.contains("earlier link"), "{notes}");
}

#[test]
fn a_mint_for_several_users_names_whom_it_has_missed_and_warns_of_a_repeat() {
    let server = MailingServer::new();
    server.store_addresses(&["alice", "bob", "gus"]);
    server.write("refuse-bob@example.com", BROKEN);
    let (_, notes) = server.run("mint --user alice --user bob --user gus --mail", 1);
    assert!(notes.contains("not emailed: bob") && notes.contains("stopped: gus\n"), "{notes}");
    assert!(notes.contains("Do not repeat this command"), "{notes}");
    let (_, notes) = server.run("mint --user bob --user gus --mail", 1);
    assert!(!notes.contains("Do not repeat"), "nobody has got an email: {notes}");
}

#[test]
fn a_revoked_invitation_no_longer_works_but_stays_expired_for_programs() {
    let server = MailingServer::new();
    let (link, _) = server.run("mint --user maria --mail maria@example.com --format text", 0);
    server.run(&format!("revoke {}", link_in(&link)), 0);
    for command in ["user list", "user show maria"] {
        let (text, _) = server.run(command, 0);
        assert!(text.contains("no longer works") && !text.contains("expired"), "{text}");
    }
    assert!(server.run("user list --format csv", 0).0.contains(",expired\n"));
}

#[test]
fn a_passed_mail_test_says_what_the_pages_need() {
    let (_, notes) = MailingServer::new().run("mail test olga@example.com", 0);
    assert!(notes.contains("systemctl reload jeton") && notes.contains("`mail.host`"), "{notes}");
}

#[test]
fn sacli_names_the_block_of_a_user() {
    let server = MailingServer::new();
    server.run("user block maria", 0);
    let (link, notes) = server.run("sacli --user maria AddProfileToken", 1);
    assert!(link.is_empty() && notes.contains("maria is blocked"), "{notes}");
    assert!(notes.contains("jeton user unblock maria") && !notes.contains("jeton mint"), "{notes}");
    server.run("sacli --user alice AddProfileToken", 0);
}

#[test]
fn a_corrected_table_of_many_users_names_the_earlier_link_of_each() {
    const USERS: usize = 17;
    let server = MailingServer::new();
    for (table, expected) in [("wrong", 0), ("right", USERS)] {
        let rows = (0..USERS).map(|number| format!("pc{number},{table}{number}@example.com"));
        server.write(table, &format!("user,email\n{}\n", Vec::from_iter(rows).join("\n")));
        let (_, notes) = server.run(&format!("mint --csv {table} --mail"), 0);
        assert_eq!(notes.matches("an earlier link for pc").count(), expected, "{notes}");
    }
}

#[test]
fn a_corrected_row_names_the_link_at_its_former_address_and_no_other() {
    // A refused address makes the second run resume the first one, in the same batch.
    for other_address in ["bob@example.com", "gone@example.com"] {
        let server = MailingServer::new();
        server.write("refuse-gone@example.com", NO_SUCH_USER);
        let send = |maria: &str, bob: &str| {
            server.write("staff.csv", &format!("user,email\nmaria,{maria}\nbob,{bob}\n"));
            let code = i32::from(bob.starts_with("gone"));
            let (report, notes) = server.run("mint --csv staff.csv --mail", code);
            let row = report.lines().find(|row| row.starts_with("maria,")).unwrap();
            (row.split(',').nth(3).unwrap().to_owned(), notes)
        };
        let (wrong, _) = send("mario@example.com", other_address);
        let (right, notes) = send("maria@example.com", "bob@example.com");
        assert!(notes.contains(&format!("was wrong: jeton revoke {wrong}\n")), "{notes}");
        assert!(!notes.contains(&right) && !notes.contains("link for bob"), "{notes}");
        assert!(notes.contains("Renewal emails for bob go to bob@example.com."), "{notes}");
    }
}

#[test]
fn the_remark_on_renewal_emails_names_its_user_even_if_a_table_yields_only_one_link() {
    let server = MailingServer::new();
    let (_, notes) = server.run("mint --user carl --mail carl@example.com", 0);
    assert!(notes.contains("Renewal emails go to carl@example.com."), "{notes}");

    // The journal skips maria's row, and her link has expired.
    server.write("staff.csv", "user,email\nmaria,maria@example.com\n");
    server.run("mint --csv staff.csv --mail", 0);
    let journal = server.read("staff.csv.mail-journal");
    server.write("staff.csv", "user,email\nmaria,maria@example.com\nbob,bob@example.com\n");
    let (before, after) = journal.split_once("\"issued_at\":\"").unwrap();
    server.write("staff.csv.mail-journal", &format!("{before}\"issued_at\":\"2020{}", &after[4..]));
    let (_, notes) = server.run("mint --csv staff.csv --mail", 0);
    assert!(notes.contains("Renewal emails for bob go to bob@example.com."), "{notes}");
}

#[test]
fn replacing_a_stored_address_counts_the_links_that_still_work() {
    let server = MailingServer::new();
    let set = |address: &str| server.run(&format!("user set maria --email {address}"), 0);
    server.run("mint --user maria", 0);
    assert!(!set("mario@example.com").1.contains("still work"), "no address was stored");
    server.run("mint --user maria --mail", 0);
    assert!(!set("Mario@example.com").1.contains("still work"));

    for (address, former) in [("maria@example.com", "Mario@"), ("none", "maria@")] {
        let (result, notes) = set(address);
        assert!(
            notes.contains("2 links for maria still work") && notes.contains(former),
            "{notes}"
        );
        assert_eq!(notes.contains("already sent to the new address"), address != "none", "{notes}");
        assert!(!notes.contains("jeton revoke") && result.lines().count() == 1, "{result}{notes}");
    }

    set("maria@example.com");
    server.run("revoke --user maria", 0);
    assert!(!set("holt@example.com").1.contains("still work"));
}
