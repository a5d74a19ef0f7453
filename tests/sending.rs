//! What `jeton mint` and `jeton device renew` say about names, emails and a second attempt.

use std::fs;

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_mint::time::local_time;

use crate::guests::ServerWithGuest;
use crate::support::process::{fetch, jeton, link_in, text};

/// Adds each email to the file `mail-ADDRESS`, or exits with the code in `refuse-ADDRESS`.
const SENDMAIL: &str = r#"
if [ -e "refuse-$5" ]; then read -r code <"refuse-$5"; exit "$code"; fi
while IFS= read -r line; do printf '%s\n' "$line"; done >>"mail-$5"
"#;

/// The exit codes of `sendmail` that stop a run, that fail one email, and that leave it in doubt.
pub(crate) const BROKEN: &str = "1";
pub(crate) const NO_SUCH_USER: &str = "67";
const TRY_LATER: &str = "75";

/// A server on which alice and bob have certificates from the PKI, and gus has a temporary one.
pub(crate) struct MailingServer(pub(crate) ServerWithGuest);

impl MailingServer {
    pub(crate) fn new() -> Self {
        let server = Self(ServerWithGuest::new());
        server.write("sendmail", SENDMAIL);
        let mail = "[mail]\nfrom = 'vpn@example.com'\nper_minute = 60000\nretry_time_s = 1\n\
                    sendmail = '/bin/sh sendmail'";
        server.configure(mail);
        server
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.node().join(file)).unwrap()
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.0.node().join(file), text).unwrap();
    }

    /// Appends `lines` to the settings.
    pub(crate) fn configure(&self, lines: &str) {
        self.write("jeton.toml", &format!("{}\n{lines}\n", self.read("jeton.toml")));
    }

    /// Returns the emails to `address` since the last call, with their long lines joined.
    pub(crate) fn take_emails(&self, address: &str) -> Vec<String> {
        let file = self.0.node().join(format!("mail-{address}"));
        let Ok(text) = fs::read_to_string(&file) else { return Vec::new() };
        fs::remove_file(file).unwrap();
        text.replace("=\n", "").split("From: ").skip(1).map(str::to_owned).collect()
    }

    /// Returns the standard output and the standard error of a command that exits with `code`.
    #[track_caller]
    pub(crate) fn run(&self, command: &str, code: i32) -> (String, String) {
        let arguments = Vec::from_iter(command.split(' '));
        let output = jeton(&self.0.node(), &arguments).env("PATH", "").output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{command}: {}", text(&output.stderr));
        (text(&output.stdout), text(&output.stderr))
    }

    /// Emails a link, and returns it with the remarks.
    fn email(&self, user: &str, address: &str) -> (String, String) {
        let (link, notes) =
            self.run(&format!("mint --user {user} --mail {address} --format text"), 0);
        (link_in(&link), notes)
    }

    /// Emails a table whose `rows` are separated by spaces.
    #[track_caller]
    fn send_table(&self, rows: &str, options: &str, code: i32) -> (String, String) {
        self.write("staff.csv", &format!("user,email\n{}\n", rows.replace(' ', "\n")));
        self.run(&format!("mint --csv staff.csv --mail{options}"), code)
    }

    /// Returns the addresses that have a working link, sorted.
    fn mailboxes_with_links(&self) -> String {
        let (list, _) = self.run("list --format csv", 0);
        let sent = list.lines().filter(|row| row.ends_with(",sent,"));
        let mut found: Vec<_> = sent.map(|row| row.rsplit(',').nth(3).unwrap()).collect();
        found.sort_unstable();
        found.join(" ")
    }

    pub(crate) fn add_device(&self, user: &str) {
        self.download(&self.run(&format!("mint --user {user}"), 0).0);
    }

    /// Uses the first link in the `output` of a command.
    pub(crate) fn download(&self, output: &str) {
        assert_eq!(fetch(&self.0.node(), &link_in(output)).0, 200);
    }

    pub(crate) fn store_addresses(&self, users: &[&str]) {
        for user in users {
            self.run(&format!("user set {user} --email {user}@example.com"), 0);
        }
    }
}

fn in_days(days: u64) -> UnixSeconds {
    SystemClock.now().plus(days * 86_400)
}

/// Returns `true` if `text` contains the day of `at`, in any form that jeton writes.
fn has_day(text: &str, at: UnixSeconds) -> bool {
    let forms = [at.to_string(), local_time::day(at).to_string(), local_time::on_paper(at)];
    forms.iter().any(|form| text.contains(form))
}

#[test]
fn every_way_to_mint_warns_of_a_name_that_is_nearly_a_known_one() {
    let server = MailingServer::new();
    server.write("staff.csv", "user\nbob\nalcie\n");
    for (command, typed) in [
        ("mint --csv staff.csv --dry-run", "alcie"),
        ("mint --user alce", "alce"),
        ("mint --user alixe --save alixe.ovpn", "alixe"),
        ("sacli --user palice AddProfileToken", "palice"),
    ] {
        let (links, notes) = server.run(command, 0);
        assert!(notes.contains(&format!("{typed} is not the user alice")), "{command}: {notes}");
        assert!(!links.contains("is not the user"), "{command}: {links}");
    }
    for user in ["alice", "elice", "pc1", "pc2"] {
        let (_, notes) = server.run(&format!("mint --user {user}"), 0);
        assert!(!notes.contains("similar name"), "{user}: {notes}");
    }
}

#[test]
fn an_emailed_link_comes_with_a_remark_on_another_address() {
    let server = MailingServer::new();
    let (_, notes) = server.run("mint --user maria --mail mario@example.com", 0);
    assert!(!notes.contains("still go to"), "{notes}");
    server.add_device("maria");
    let (_, notes) = server.run("mint --user maria --mail maria@example.com --expires 1h", 0);
    assert!(notes.contains("warning: renewal emails for maria still go to mario@"), "{notes}");
}

#[test]
fn a_repeated_renewal_emails_only_the_rest_as_its_hint_says() {
    for selection in ["--from-pki", "--all"] {
        let server = MailingServer::new();
        let renew = format!("device renew {selection} --mail");
        server.store_addresses(&["alice", "bob"]);
        server.write("refuse-bob@example.com", NO_SUCH_USER);
        let (_, notes) = server.run(&renew, 1);
        assert!(notes.contains("again to resume") && notes.contains("only the rest"), "{notes}");

        fs::remove_file(server.0.node().join("refuse-bob@example.com")).unwrap();
        server.run(&renew, 0);
        for user in ["alice", "bob"] {
            let mail = server.read(&format!("mail-{user}@example.com"));
            assert_eq!(mail.matches("Subject: ").count(), 1, "{selection}: {mail}");
        }
    }
}

#[test]
fn a_repeated_renewal_of_all_skips_the_profiles_that_it_has_brought_about() {
    let server = MailingServer::new();
    let (links, _) = server.run("device renew --all --format url", 0);
    for link in links.lines() {
        assert_eq!(fetch(&server.0.node(), &link_in(link)).0, 200);
    }
    server.add_device("carla");

    let (plan, notes) = server.run("device renew --all --dry-run --format csv", 0);
    assert!(plan.contains("carla.") && !plan.contains("alice."), "{plan}");
    assert!(notes.contains("renewed in the last seven days: alice."), "{notes}");
    server.store_addresses(&["alice"]);
    server.run("device renew --all --user alice --mail", 0);
    let mail = server.read("mail-alice@example.com").replace("=\n", "");
    assert!(mail.contains("being phased out") && !mail.contains("no longer fits"), "{mail}");
}

#[test]
fn a_repeated_renewal_names_an_email_that_may_not_have_arrived_and_sends_no_second_link() {
    let server = MailingServer::new();
    server.store_addresses(&["alice", "bob"]);
    server.write("refuse-alice@example.com", TRY_LATER);
    server.run("device renew --all --mail", 1);
    let (_, notes) = server.run("device renew --all --mail", 0);
    assert!(
        notes.contains("link for alice.") && notes.contains("may not have been sent"),
        "{notes}"
    );
    assert!(notes.contains("renewal link still works: 2 devices"), "{notes}");
}

#[test]
fn the_warning_about_another_address_has_a_command_that_revokes_only_the_earlier_link() {
    let server = MailingServer::new();
    server.add_device("maria");
    let (wrong, _) = server.email("maria", "mario@example.com");
    let (right, notes) = server.email("maria", "maria@example.com");
    let (_, command) = notes.split_once("went there: jeton ").unwrap();
    let (_, notes) = server.run(command.lines().next().unwrap(), 0);
    assert!(notes.contains("for maria that went to mario@example.com."), "{notes}");
    assert_ne!(fetch(&server.0.node(), &wrong).0, 200);
    assert_eq!(fetch(&server.0.node(), &right).0, 200);
}

#[test]
fn a_single_email_corrects_the_address_of_a_user_without_a_device_even_if_it_fails() {
    let server = MailingServer::new();
    let (wrong, _) = server.email("maria", "mario@example.com");
    server.write("refuse-maria@example.com", BROKEN);
    let (_, notes) = server.run("mint --user maria --mail maria@example.com", 1);
    assert!(notes.contains("from mario@example.com to maria@example.com."), "{notes}");
    assert_ne!(fetch(&server.0.node(), &wrong).0, 200);
    assert!(server.run("user show maria", 0).0.contains("  maria@example.com\n"));
}

#[test]
fn a_correction_first_names_the_device_of_a_used_link_and_keeps_it() {
    for correction in [
        "user set maria --email maria@example.com --yes",
        "mint --csv staff.csv --mail",
        "mint --csv staff.csv --mail --without-device",
    ] {
        let server = MailingServer::new();
        let (wrong, _) = server.email("maria", "mario@example.com");
        assert_eq!(fetch(&server.0.node(), &wrong).0, 200);
        server.write("staff.csv", "user,email\nmaria,maria@example.com\n");
        let (_, notes) = server.run(correction, 0);
        let (_, device) = notes.lines().next().unwrap().split_once("was used, and ").unwrap();
        let device = device.strip_suffix(" can connect").unwrap();
        let (devices, _) = server.run("device list --user maria", 0);
        assert!(devices.contains(device) && devices.contains("went to mario@"), "{devices}");
        assert!(server.run("user show maria", 0).0.contains("  maria@example.com\n"));

        let (_, notes) = server.send_table("maria,maria@example.com noor,noor@x", "", 0);
        assert!(!notes.contains(device), "the correction is reported once: {notes}");
    }
}

#[test]
fn a_single_email_to_another_address_names_the_device_from_the_first() {
    let server = MailingServer::new();
    let (first, _) = server.email("maria", "mario@example.com");
    assert_eq!(fetch(&server.0.node(), &first).0, 200);
    for (to, is_named) in [("mario@example.com", false), ("maria@example.com", true)] {
        let (_, notes) = server.run(&format!("mint --user maria --mail {to}"), 0);
        assert_eq!(notes.contains("`jeton device revoke maria."), is_named, "{notes}");
    }
}

#[test]
fn lists_show_a_failed_email_and_a_refused_link() {
    let server = MailingServer::new();
    server.write("refuse-gone@example.com", NO_SUCH_USER);
    server.run("mint --user maria --mail gone@example.com", 1);
    server.run("user allow-autologin maria", 0);
    let link = link_in(&server.run("mint --user maria --profile-type autologin", 0).0);
    server.run("user deny-autologin maria", 0);
    for command in ["list --state all", "user show maria"] {
        let (text, _) = server.run(command, 0);
        assert!(text.contains("FAILED: gone@example.com at 20"), "{text}");
        assert!(text.contains("refused: autologin-denied"), "{text}");
    }
    assert!(!server.run("list", 0).0.contains("autologin"));
    assert!(server.run(&format!("inspect {link}"), 0).0.contains("refused by the service"));
}

#[test]
fn no_output_and_no_email_promises_a_day_after_the_last() {
    let server = MailingServer::new();
    let (last, expiry) = (in_days(100), in_days(300));
    server.run(&format!("user set maria --until {last}"), 0);
    let mint = format!("mint --user maria --expires {expiry}");
    let (link, notes) = server.run(&format!("{mint} --mail maria@example.com --format text"), 0);
    server.run(&format!("{mint} --sheet cards.html"), 0);
    let [list, user] = ["list", "user show maria"].map(|command| server.run(command, 0).0);
    let [email, sheet] = ["mail-maria@example.com", "cards.html"].map(|file| server.read(file));
    let valid_until = email.lines().find(|line| line.starts_with("Link expires")).unwrap();
    for text in [&link, &notes, &list, &user, valid_until, &sheet] {
        assert!(has_day(text, last) && !has_day(text, expiry), "{text}");
    }
}

#[test]
fn renewal_emails_name_their_device_and_keep_the_language() {
    let server = MailingServer::new();
    let mint = "mint --user maria --uses 2 --mail maria@example.com --language de --format text";
    let link = link_in(&server.run(mint, 0).0);
    for _ in 0..2 {
        assert_eq!(fetch(&server.0.node(), &link).0, 200);
    }
    server.write("mail-maria@example.com", "");
    server.run("device renew --all --user maria --mail", 0);
    let emails = server.read("mail-maria@example.com");
    assert_eq!(emails.matches("Content-Language: de").count(), 2, "{emails}");
    let (devices, _) = server.run("device list --user maria --format csv", 0);
    for device in devices.lines().skip(1).map(|row| row.split(',').next().unwrap()) {
        assert!(emails.contains(device), "{device}: {emails}");
    }
}

#[test]
fn revoking_a_device_names_the_links_that_still_work() {
    let server = MailingServer::new();
    server.add_device("maria");
    server.email("maria", "maria@example.com");
    let first_cell = |command| {
        let (rows, _) = server.run(command, 0);
        rows.lines().nth(1).unwrap().split(',').next().unwrap().to_owned()
    };
    let device = first_cell("device list --user maria --format csv");
    let id = first_cell("list --format csv");
    let revoke = jeton(&server.0.node(), &["device", "revoke", &device, "--wait", "0"]).output();
    let notes = text(&revoke.unwrap().stderr);
    assert!(notes.contains(&format!("To revoke: jeton revoke {id}\n")), "{notes}");
}

#[test]
fn revoking_a_strangers_device_names_the_users_own_link_and_leaves_it() {
    let server = MailingServer::new();
    let (wrong, _) = server.email("maria", "mario@example.com");
    assert_eq!(fetch(&server.0.node(), &wrong).0, 200);
    let (_, notes) = server.send_table("maria,maria@example.com", "", 0);
    let (_, device) = notes.split_once("`jeton device revoke ").unwrap();
    let (device, _) = device.split_once('`').unwrap();

    let revoke = jeton(&server.0.node(), &["device", "revoke", device, "--wait", "0"]).output();
    let notes = text(&revoke.unwrap().stderr);
    assert!(notes.contains("maria still has 1 working link"), "{notes}");
    assert_eq!(server.mailboxes_with_links(), "maria@example.com");
    assert!(!server.run("device list --user maria", 0).0.contains(device), "{notes}");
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
fn a_corrected_table_of_many_users_revokes_the_earlier_link_of_each() {
    const USERS: usize = 17;
    let server = MailingServer::new();
    for (table, expected) in [("wrong", 0), ("right", USERS)] {
        let rows = (0..USERS).map(|number| format!("pc{number},{table}{number}@example.com"));
        server.write(table, &format!("user,email\n{}\n", Vec::from_iter(rows).join("\n")));
        let (_, notes) = server.run(&format!("mint --csv {table} --mail"), 0);
        assert_eq!(notes.matches("Revoked the link").count(), expected, "{notes}");
    }
}

#[test]
fn a_table_spares_only_the_addresses_that_it_has_for_the_same_user_and_stores_the_first() {
    let server = MailingServer::new();
    server.write("refuse-gone@x", NO_SUCH_USER);
    for (rows, code, working, stored) in [
        ("maria,typo@x maria,home@x bob,bob@x", 0, "bob@x home@x typo@x", "typo@x"),
        ("maria,gone@x maria,home@x bob,bob@x", 1, "bob@x home@x", "gone@x"),
        ("maria,work@x maria,home@x bob,bob@x", 0, "bob@x home@x work@x", "work@x"),
        // The journal has this row, but its link is revoked.
        ("maria,typo@x maria,home@x bob,bob@x", 0, "bob@x home@x typo@x", "typo@x"),
        ("maria,typo@x bob,home@x bob,bob@x", 0, "bob@x home@x typo@x", "typo@x"),
    ] {
        let (_, notes) = server.send_table(rows, "", code);
        assert_eq!(server.mailboxes_with_links(), working, "{rows}: {notes}");
        assert!(server.run("user show maria", 0).0.contains(&format!("  {stored}\n")), "{rows}");
        assert!(!notes.contains("warning"), "{rows}: {notes}");
    }
}

#[test]
fn a_table_that_cannot_be_sent_corrects_nothing() {
    let server = MailingServer::new();
    server.send_table("maria,typo@x", "", 0);
    server.send_table("maria,maria@x bob,nonsense", "", 1);
    let (_, notes) = server.send_table("maria,maria@x", " --dry-run", 0);
    assert!(notes.contains("maria gets the address maria@x instead of typo@x"), "{notes}");
    assert_eq!(server.mailboxes_with_links(), "typo@x");
}

#[test]
fn an_unchanged_row_does_not_undo_a_later_correction() {
    for (refusal, code) in [(None, 0), (Some(NO_SUCH_USER), 1)] {
        let server = MailingServer::new();
        refusal.inspect(|refusal| server.write("refuse-typo@x", refusal));
        server.send_table("maria,typo@x", "", code);
        server.email("maria", "maria@x");
        for options in ["", " --without-device --verbose"] {
            let (_, notes) = server.send_table("maria,typo@x bob,bob@x", options, code);
            assert!(notes.contains("the table still has typo@x for maria"), "{notes}");
            assert_eq!(server.mailboxes_with_links(), "bob@x maria@x", "{notes}");
        }
    }
}

#[test]
fn a_run_records_what_only_its_journal_has_before_it_corrects() {
    let server = MailingServer::new();
    server.send_table("maria,typo@x bob,bob@x", " --offline", 0);
    let (_, notes) = server.send_table("maria,maria@x bob,bob@x", "", 0);
    assert!(notes.contains("for maria that went to typo@x."), "{notes}");
    assert!(!notes.contains("warning"), "{notes}");
    assert_eq!(server.mailboxes_with_links(), "bob@x maria@x");
}

#[test]
fn a_repeated_run_names_the_working_links_of_rows_that_have_gone() {
    for options in ["", " --offline"] {
        let server = MailingServer::new();
        let send = |address: &str, options: &str| {
            server.write("staff.csv", &format!("email\nanna@acme.test\n{address}\n"));
            server.run(&format!("mint --csv staff.csv --mail{options}"), 0).1
        };
        assert!(!send("pia@acne.test", options).contains("no longer has"));
        let notes = send("pia@acme.test", options);
        let (_, line) = notes.split_once("\n  jeton ").unwrap();
        let (command, remark) = line.split_once("  # ").unwrap();
        assert!(remark.starts_with("for pia@acne.test,"), "{notes}");

        server.run(command, 0);
        send("pia@acme.test", "");
        assert!(!send("pia@acme.test", "").contains("no longer has"));
        assert_eq!(server.mailboxes_with_links(), "anna@acme.test pia@acme.test");
    }
}

#[test]
fn a_used_link_of_a_row_that_has_gone_is_named_only_beside_a_new_row() {
    let server = MailingServer::new();
    server.write("staff.csv", "email\npia@acne.test\nanna@acme.test\n");
    let (links, _) = server.run("mint --csv staff.csv --mail --format text", 0);
    assert_eq!(fetch(&server.0.node(), &link_in(&links)).0, 200);
    for (rows, is_named) in [("anna@acme.test", false), ("pia@acme.test\nanna@acme.test", true)] {
        server.write("staff.csv", &format!("email\n{rows}\n"));
        let (_, notes) = server.run("mint --csv staff.csv --mail", 0);
        assert_eq!(notes.contains("jeton revoke --downloads "), is_named, "{notes}");
    }
}

#[test]
fn a_second_run_states_the_dates_of_the_links_that_were_sent() {
    let server = MailingServer::new();
    let (first, second) = (in_days(100), in_days(300));
    server.send_table("maria,maria@x", &format!(" --expires {first}"), 0);
    let (_, notes) =
        server.send_table("maria,maria@x", &format!(" --expires {second} --verbose"), 0);
    assert!(has_day(&notes, first) && !has_day(&notes, second), "{notes}");
}

#[test]
fn without_device_emails_only_those_who_have_neither_a_device_nor_a_link() {
    let server = MailingServer::new();
    let rows = "dora,dora@x emil,emil@x finn,finn@x gail,gail@x";
    server.write("refuse-gail@x", NO_SUCH_USER);
    server.send_table(rows, "", 1);
    server.add_device("dora");
    for user in ["dora", "emil"] {
        server.run(&format!("revoke --user {user}"), 0);
    }
    fs::remove_file(server.0.node().join("refuse-gail@x")).unwrap();

    let (report, _) = server.send_table(rows, " --without-device", 0);
    let sent = report.lines().skip(1).map(|row| Vec::from_iter(row.split(',').take(3)).join(","));
    assert_eq!(Vec::from_iter(sent), ["emil,emil@x,sent", "gail,gail@x,sent"]);
    assert!(
        server.send_table(rows, " --without-device --verbose", 0).1.contains("Skipped 4 users")
    );
    assert!(
        server.send_table(rows, " --without-device --offline", 1).1.contains("running service")
    );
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
