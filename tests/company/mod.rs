//! A healthy company runs `jeton staff --yes` every night.
//!
//! Each night is checked in both directions: a night without a change sends nothing, each change is in
//! exactly one report or problem, and exactly the leavers lose access.

mod staff;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::mem;
use std::time::{Duration, SystemTime};

use serde_json::Value;

use self::Event::{
    ChangedLogin, Contractor, CutExport, DeadExport, Dismissal, Extension, Joiner, LastDay, Leave,
    Logins, NamelessHire, NoMailServer, Notice, OtherJoiner, OtherLeaver, Rehire, RemovedRow,
    Return, ReturningContractor, Sabbatical, Slip, StolenPhone, Unblock, WithdrawnNotice,
};
use self::staff::{LoginStyle, Staff, StaffRow};
use crate::sending::{BROKEN, MailingServer};
use crate::support::process::jeton;

const ADMIN: &str = "it@example.com";
const SETTINGS: &str = "[alerts]\nto = 'it@example.com'\n[staff]\nfile = 'staff.csv'\n\
    block_missing = true\nstatus_column = 'Status'\nactive = ['Active', 'Leave']\n\
    leaving = 'Terminated'\nleaving_date_column = 'Leaves'";
const PAST_DAY: &str = "2020-01-31";
const FUTURE_DAY: &str = "2090-01-31";
const LATER_DAY: &str = "2091-03-31";
const MISSING: &str = "Missing, and blocked if the next export agrees";

/// What happens on a day. Unless its comment says otherwise, it is about a user of the VPN.
#[derive(Clone, Copy)]
enum Event {
    Joiner,
    /// Somebody joins who does not use the VPN.
    OtherJoiner,
    /// Somebody joins who has no login yet.
    NamelessHire,
    /// Those hires get their logins. Until then, their rows could be any missing user's.
    Logins,
    Contractor,
    Notice,
    WithdrawnNotice,
    /// A contract that was to end lasts longer.
    Extension,
    /// Those who have given notice leave.
    LastDay,
    Dismissal,
    /// A leaver is simply missing from the export.
    RemovedRow,
    /// Somebody leaves who never used the VPN, and the administrator blocks that name anyway.
    OtherLeaver,
    /// A dismissed person returns, and the export keeps the old row.
    Rehire,
    /// The administrator unblocks that person.
    Unblock,
    /// A dismissed person gets access as a contractor, while the export still has the row.
    ReturningContractor,
    ChangedLogin,
    /// The administrator revokes a user's device, and hands over a new link only on the next day.
    StolenPhone,
    Leave,
    /// Somebody who does not use the VPN gets a status that no option names.
    Sabbatical,
    /// Those on leave are back.
    Return,
    /// For one night, the export has this mistake in a login.
    Slip(fn(&mut String)),
    /// For one night, the export lacks its first rows.
    CutExport,
    /// For one night, the file is a week old.
    DeadExport,
    NoMailServer,
}

const DAYS: [&[Event]; 26] = [
    &[],
    &[Joiner, Joiner, OtherJoiner],
    &[NamelessHire],
    &[Dismissal, Dismissal, Joiner],
    &[Contractor, Sabbatical],
    &[Notice, Notice, Notice, Leave],
    &[Logins, WithdrawnNotice, Extension],
    &[Slip(|login| login.replace_range(2..3, ""))],
    &[OtherLeaver],
    &[Rehire],
    &[],
    &[Unblock, ReturningContractor],
    &[Joiner, Joiner, Joiner, Joiner],
    &[LastDay, Dismissal, Return],
    &[CutExport],
    &[Slip(|login| login.insert(2, 'x'))],
    &[Slip(|login| login.replace_range(2..3, "q"))],
    &[StolenPhone],
    &[DeadExport],
    &[NoMailServer, Joiner, Dismissal],
    &[Notice],
    &[ChangedLogin],
    &[LastDay, NamelessHire],
    &[Logins, RemovedRow],
    &[],
    &[],
];

/// What must follow from tonight's run.
#[derive(Default)]
struct Night {
    /// The start of each line of the report, with its user.
    lines: BTreeSet<(String, String)>,
    /// The rows of those who get an invitation.
    invitees: Vec<StaffRow>,
    /// The users who are undone for this night only.
    undone: BTreeSet<String>,
    /// The users whose rows are gone for good.
    removed: Vec<String>,
    /// The users whose rows this export lacks by mistake.
    cut: Vec<String>,
    /// The mistyped login in the export, and the right one.
    slip: Option<(String, String)>,
    robbed: Option<String>,
    is_export_dead: bool,
    is_mail_down: bool,
}

struct Company {
    server: MailingServer,
    staff: Staff,
    /// Whether the job invites. Its list then has only the users of the VPN, with their addresses.
    invites: bool,
    /// The users who must have a working device.
    members: BTreeSet<String>,
    /// The names that must be blocked. No other name may be.
    leavers: BTreeSet<String>,
    /// The row of a blocked user who is on the staff again.
    rehire: Option<StaffRow>,
    night: Night,
}

#[test]
fn nights_with_logins_like_jsmith() {
    live_through(LoginStyle::InitialFirst, 1, false);
}

#[test]
fn nights_with_logins_like_smithj() {
    live_through(LoginStyle::InitialLast, 2, true);
}

#[test]
fn nights_with_logins_like_john_smith() {
    live_through(LoginStyle::FullName, 3, true);
}

fn live_through(style: LoginStyle, seed: u64, invites: bool) {
    let staff = Staff::new(style, seed);
    let group = Vec::from_iter(staff.rows.iter().filter(|row| row.uses_vpn).cloned());
    let mut company = Company {
        server: MailingServer::new(),
        members: group.iter().map(|row| row.login.clone()).collect(),
        leavers: BTreeSet::new(),
        rehire: None,
        night: Night::default(),
        invites,
        staff,
    };
    // The site comes from before the job, which must invite none of these users again.
    company.server.write("first.csv", &company.staff.of_vpn_group(&[]));
    company.server.run("mint --csv first.csv --mail --yes", 0);
    group.iter().for_each(|row| company.follow_email(&row.email));
    company.server.configure(&format!("{SETTINGS}\ninvite = {invites}"));

    let began = SystemTime::now();
    for (number, events) in (0..).zip(DAYS) {
        events.iter().for_each(|event| company.apply(*event));
        company.run_night(number, began + Duration::from_secs(number));
        company.begin_day();
    }
}

impl Company {
    #[expect(clippy::too_many_lines, reason = "it has one short arm for each event")]
    fn apply(&mut self, event: Event) {
        match event {
            Joiner => {
                let row = self.staff.hire(true).clone();
                self.welcome(row);
            }
            OtherJoiner => _ = self.staff.hire(false),
            NamelessHire => self.staff.hire(false).login.clear(),
            Logins => self.staff.give_logins(),
            Contractor => {
                let login = self.staff.new_login();
                self.hand_over_link(login, " --access-until 90d");
            }
            Notice => self.move_date("", FUTURE_DAY, "Leaves on 31 January 2090"),
            WithdrawnNotice => self.move_date(FUTURE_DAY, "", "No longer has a leaving date"),
            Extension => self.move_date(FUTURE_DAY, LATER_DAY, "Leaves on 31 March 2091"),
            LastDay => self.terminate(|row| row.leaves == FUTURE_DAY),
            Dismissal => {
                let login = self.staff.anyone(true).login.clone();
                self.terminate(|row| row.login == login);
            }
            RemovedRow => {
                let login = self.staff.anyone(true).login.clone();
                self.staff.rows.retain(|row| row.login != login);
                self.expect(MISSING, &login);
                self.night.removed.push(login);
            }
            OtherLeaver => {
                let row = self.staff.anyone(false);
                (row.status, row.leaves) = ("Terminated", PAST_DAY);
                self.server.run(&format!("user block {} --yes", row.login), 0);
                self.leavers.insert(row.login.clone());
            }
            Rehire => {
                let old = self.dismissed();
                let row = StaffRow { status: "Active", leaves: "", is_set_aside: true, ..old };
                self.staff.rows.push(row.clone());
                self.rehire = Some(row);
            }
            Unblock => {
                let row = self.rehire.take().unwrap();
                self.unblock(&row.login);
                self.welcome(row);
            }
            ReturningContractor => {
                let login = self.dismissed().login;
                self.unblock(&login);
                self.expect("Kept, although `Status` is `Terminated`", &login);
                self.hand_over_link(login, " --access-until 90d");
            }
            // Only an address shows that a new login is that of a known person.
            ChangedLogin if self.invites => {
                let new = self.staff.new_login();
                let old = mem::replace(&mut self.staff.anyone(true).login, new.clone());
                self.staff.set_aside(&new);
                self.expect("Differs from the list", &old);
            }
            ChangedLogin => {}
            StolenPhone => {
                let login = self.staff.anyone(true).login.clone();
                self.server.run(&format!("revoke --downloads --user {login}"), 0);
                self.members.remove(&login);
                self.night.robbed = Some(login);
            }
            Leave => self.staff.anyone(true).status = "Leave",
            Sabbatical => self.staff.anyone(false).status = "Sabbatical",
            Return => {
                let away = self.staff.rows.iter_mut().filter(|row| row.status == "Leave");
                away.for_each(|row| row.status = "Active");
            }
            Slip(mistype) => {
                let row = self.staff.anyone(true);
                let right = row.login.clone();
                mistype(&mut row.login);
                self.night.slip = Some((row.login.clone(), right.clone()));
                if self.invites {
                    self.expect("Differs from the list", &right);
                } else {
                    self.night.undone.insert(right);
                }
            }
            CutExport => {
                let users = self.staff.rows.iter().filter(|row| row.uses_vpn && row.is_plain());
                self.night.cut = users.take(5).map(|row| row.login.clone()).collect();
                self.night.cut.clone().iter().for_each(|login| self.expect(MISSING, login));
            }
            DeadExport => self.night.is_export_dead = true,
            NoMailServer => self.night.is_mail_down = true,
        }
    }

    /// Carries over what last night has left for today.
    fn begin_day(&mut self) {
        let last = mem::take(&mut self.night);
        if last.is_mail_down {
            (self.night.lines, self.night.invitees) = (last.lines, last.invitees);
        }
        if let Some((wrong, right)) = last.slip {
            self.staff.rows.iter_mut().find(|row| row.login == wrong).unwrap().login = right;
        }
        last.cut.iter().for_each(|login| self.expect("In the list again", login));
        last.removed.into_iter().for_each(|login| self.expect_block(login));
        last.robbed.into_iter().for_each(|login| self.hand_over_link(login, ""));
    }

    fn expect(&mut self, line: &str, login: &str) {
        self.night.lines.insert((line.to_owned(), login.to_owned()));
    }

    fn expect_block(&mut self, login: String) {
        self.expect("Blocked", &login);
        self.members.remove(&login);
        self.leavers.insert(login);
    }

    fn welcome(&mut self, row: StaffRow) {
        if self.invites {
            self.expect("Invited", &row.login);
            self.night.invitees.push(row);
        } else {
            self.hand_over_link(row.login, "");
        }
    }

    fn move_date(&mut self, from: &str, to: &'static str, line: &str) {
        let row = match from {
            "" => self.staff.anyone(true),
            _ => self.staff.rows.iter_mut().find(|row| row.leaves == from).unwrap(),
        };
        row.leaves = to;
        let login = row.login.clone();
        self.expect(line, &login);
    }

    fn terminate(&mut self, is_leaver: impl Fn(&StaffRow) -> bool) {
        let mut logins = Vec::new();
        for row in self.staff.rows.iter_mut().filter(|row| is_leaver(row)) {
            (row.status, row.leaves) = ("Terminated", PAST_DAY);
            logins.push(row.login.clone());
        }
        logins.into_iter().for_each(|login| self.expect_block(login));
    }

    /// Returns the row of a user who is still blocked.
    fn dismissed(&self) -> StaffRow {
        let mut rows = self.staff.rows.iter();
        rows.find(|row| row.uses_vpn && self.leavers.contains(&row.login)).unwrap().clone()
    }

    fn unblock(&mut self, login: &str) {
        self.server.run(&format!("user unblock {login} --keep-email"), 0);
        self.leavers.remove(login);
    }

    /// Gives `login` a device, by a command that the administrator types.
    fn hand_over_link(&mut self, login: String, options: &str) {
        let (link, _) = self.server.run(&format!("mint --user {login}{options}"), 0);
        self.server.download(&link);
        self.members.insert(login);
    }

    fn export(&self, at: SystemTime) {
        let cut = &self.night.cut;
        let table =
            if self.invites { self.staff.of_vpn_group(cut) } else { self.staff.of_all(cut) };
        // These three have certificates in the server's PKI.
        let cells = if self.invites { ",,Active," } else { ",Active," };
        self.server.write("staff.csv", &format!("{table}alice{cells}\nbob{cells}\ngus{cells}\n"));
        let age = Duration::from_hours(if self.night.is_export_dead { 7 * 24 } else { 0 });
        let file = File::options().write(true).open(self.server.0.node().join("staff.csv"));
        file.unwrap().set_modified(at - age).unwrap();
    }

    fn run_night(&mut self, number: u64, exported_at: SystemTime) {
        self.export(exported_at);
        let Night { is_export_dead, is_mail_down, .. } = self.night;
        let mut undone = self.night.undone.clone();
        undone.extend(self.rehire.iter().map(|row| row.login.clone()));
        let mut refusals = Vec::new();
        if is_mail_down {
            undone.extend(self.night.invitees.iter().map(|row| row.login.clone()));
            let addresses = self.night.invitees.iter().map(|row| row.email.as_str());
            refusals.extend(addresses.chain([ADMIN]).map(|address| format!("refuse-{address}")));
        }

        refusals.iter().for_each(|file| self.server.write(file, BROKEN));
        let has_failed = is_export_dead || is_mail_down || !undone.is_empty();
        let (_, notes) = self.server.run("staff --yes", has_failed.into());
        refusals.iter().for_each(|file| fs::remove_file(self.server.0.node().join(file)).unwrap());
        assert!(has_failed || notes.is_empty(), "night {number}: {notes}");

        let expected = if is_mail_down { BTreeSet::new() } else { self.night.lines.clone() };
        assert_eq!(self.report(), expected, "night {number}");
        assert_eq!(self.problems(), (undone, is_export_dead), "night {number}");
        for row in self.night.invitees.clone().into_iter().filter(|_| !is_mail_down) {
            self.follow_email(&row.email);
            self.members.insert(row.login);
        }
        let files = fs::read_dir(self.server.0.node()).unwrap().map(|it| it.unwrap().file_name());
        let emails =
            Vec::from_iter(files.filter(|name| name.to_string_lossy().starts_with("mail-")));
        assert!(emails.is_empty(), "night {number}: {emails:?}");
        self.check_access(number);
    }

    /// Returns the start and the user of each line of tonight's report.
    fn report(&self) -> BTreeSet<(String, String)> {
        let emails = self.server.take_emails(ADMIN);
        assert!(emails.len() <= 1, "{emails:?}");
        let Some(email) = emails.first() else { return BTreeSet::new() };
        let line = |line: &str| {
            let (start, rest) = line.split_once(": ").unwrap();
            (start.to_owned(), rest.split([',', ' ']).next().unwrap().to_owned())
        };
        let (_, text) = email.split_once("\n\n").unwrap();
        assert!(!text.trim().is_empty());
        text.trim().lines().map(line).collect()
    }

    /// Returns the users of `staff-undone`, and whether `staff-list-refused` is a problem.
    fn problems(&self) -> (BTreeSet<String>, bool) {
        let mut status = jeton(&self.server.0.node(), &["status", "--format", "json"]);
        let status: Value =
            serde_json::from_slice(&status.env("PATH", "").output().unwrap().stdout).unwrap();
        let named =
            |name| status["problems"].as_array().unwrap().iter().find(|it| it["name"] == name);
        assert!(
            named("job-overdue").is_none_or(|it| !it.to_string().contains("staff")),
            "{status}"
        );
        let users =
            named("staff-undone").map(|it| serde_json::from_value(it["users"].clone()).unwrap());
        (users.unwrap_or_default(), named("staff-list-refused").is_some())
    }

    /// Downloads a profile with the share link in the only email to `address`.
    fn follow_email(&self, address: &str) {
        let [email] = <[_; 1]>::try_from(self.server.take_emails(address)).unwrap();
        let link = email.lines().find(|line| line.starts_with("https://")).unwrap();
        self.server.download(&link.replace("/t/", "/rest/GetProfileViaToken?token="));
    }

    fn check_access(&self, night: u64) {
        let users: Value = self.server.run("user list --format json", 0).0.parse().unwrap();
        let (mut blocked, mut working) = (BTreeSet::new(), BTreeSet::new());
        for user in users.as_array().unwrap() {
            let name = user["user"].as_str().unwrap().to_owned();
            if user["blocked"] == true {
                blocked.insert(name);
            } else if user["devices"].as_u64().unwrap() > 0 {
                working.insert(name);
            }
        }
        assert_eq!(blocked, self.leavers, "night {night}");
        let locked_out = Vec::from_iter(self.members.difference(&working));
        assert!(locked_out.is_empty(), "night {night}: {locked_out:?}");
    }
}
