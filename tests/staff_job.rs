//! The settings and options of `jeton staff` reach its decision. `company` has the nights of a healthy site.

use crate::sending::MailingServer;

/// Returns a server whose list has these further `settings`, and whose `users` each have a device.
fn following(settings: &str, users: &[&str]) -> MailingServer {
    let server = MailingServer::new();
    for user in users {
        server.add_device(user);
    }
    server.configure(&format!(
        "[staff]\nfile = 'staff.csv'\nstatus_column = 'Status'\nactive = 'Active'\nleaving = 'Left'\n\
         {settings}"
    ));
    server
}

/// Writes a list in which the users of the PKI and those in `active` are on the staff.
fn export(server: &MailingServer, active: &[&str], left: &[&str]) {
    let active = ["alice", "bob", "gus"].iter().chain(active).map(|user| (user, "Active"));
    let rows = active.chain(left.iter().map(|user| (user, "Left")));
    let rows = rows.map(|(user, status)| format!("{user},{user}@example.com,{status},2020-01-31"));
    server.write(
        "staff.csv",
        &format!("user,email,Status,Start\n{}\n", Vec::from_iter(rows).join("\n")),
    );
}

#[test]
fn a_plan_stores_nothing() {
    let server = following("", &["mira"]);
    export(&server, &["mira"], &[]);
    let audit = server.read("audit.jsonl");
    server.run("staff", 0);
    assert_eq!(server.read("audit.jsonl"), audit);
    server.run("staff --yes", 0);
    assert_ne!(server.read("audit.jsonl"), audit);
}

#[test]
fn many_leavers_need_the_option_of_the_hint() {
    let leavers = ["mira", "noor", "olga", "paul"];
    let server = following("", &leavers);
    export(&server, &[], &leavers);
    let (_, error) = server.run("staff --yes", 1);
    assert!(error.contains("jeton staff --at-most 4"), "{error}");
    let (report, _) = server.run("staff --yes --at-most 4", 0);
    assert_eq!(report.matches("Blocked: ").count(), 4, "{report}");
}

#[test]
fn many_joiners_need_an_option() {
    let joiners = ["mira", "noor", "olga", "paul"];
    let server = following("invite = true", &[]);
    export(&server, &joiners, &[]);
    let (report, _) = server.run("staff --yes", 1);
    assert!(!report.contains("Invited: "), "{report}");
    server.run("staff --yes --invite-at-most 4", 0);
    for user in joiners {
        assert_eq!(server.take_emails(&format!("{user}@example.com")).len(), 1, "{user}");
    }
}

#[test]
fn a_kept_user_need_not_be_in_the_list() {
    for (settings, code) in [("", 1), ("keep = ['router-*']", 0)] {
        let server = following(settings, &["router-1"]);
        export(&server, &["router-1"], &[]);
        server.run("staff --yes", 0);
        export(&server, &[], &[]);
        server.run("staff --yes", code);
    }
}

#[test]
fn a_joiner_waits_for_the_first_day_and_a_row_without_an_address_is_named() {
    let server = following("invite = true\nstart_date_column = 'Start'", &[]);
    export(&server, &[], &[]);
    let staff = server.read("staff.csv");
    server.write("staff.csv", &format!("{staff}mira,mira@example.com,Active,2090-01-31\n"));
    let (plan, _) = server.run("staff", 0);
    assert!(!plan.contains("mira"), "{plan}");

    server.write("staff.csv", &format!("{staff}noor,,Active,2020-01-31\n"));
    let (_, error) = server.run("staff --yes", 1);
    assert!(error.contains("noor"), "{error}");
}

mod with_root {
    use std::fs;

    use super::{export, following};
    use crate::guests::issue_from_pki;

    #[test]
    #[ignore = "only root revokes in the PKI"]
    fn one_run_revokes_ten_certificates_of_the_pki_and_fails_while_a_leaver_can_connect() {
        let leavers = [
            "ann", "cem", "dirk", "eva", "finn", "hugo", "ines", "jo", "kurt", "lea", "max", "nils",
        ];
        let server = following("", &[]);
        for user in leavers {
            issue_from_pki(&server.0.pki(), user, 825);
            server.add_device(user);
        }
        export(&server, &[], &leavers);
        let (report, _) = server.run("staff --yes --at-most 12", 1);
        assert_eq!(report.matches("who can still connect").count(), 2, "{report}");
        let index = fs::read_to_string(server.0.pki().join("index.txt")).unwrap();
        // The demo has revoked carol.
        let revoked =
            index.lines().filter(|line| line.starts_with('R') && !line.ends_with("=carol"));
        assert_eq!(revoked.count(), 10, "{index}");
    }
}
