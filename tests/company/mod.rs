//! A healthy company runs `mint --csv` and `user sync` every night.
//!
//! Each night is checked in both directions: jeton is quiet unless somebody has to act, and exactly
//! the leavers lose access.

mod staff;

use std::collections::BTreeSet;
use std::mem;

use serde_json::Value;

use self::Event::{
    Contractor, Dismissal, Joiner, LastDay, Leave, Logins, NamelessHire, Notice, OtherJoiner,
    OtherLeaver, Rehire, RemovedRow, Return, Sabbatical, Slip,
};
use self::staff::{LoginStyle, Staff, StaffRow};
use crate::sending::MailingServer;

const COLUMNS: &str = "--status-column Status --active Active --active Leave --leaving Terminated \
                       --leaving-date-column Leaves";
const PAST_DAY: &str = "2020-01-31";
const FUTURE_DAY: &str = "2090-01-31";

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
    /// Those who have given notice leave.
    LastDay,
    Dismissal,
    /// A leaver is simply missing from the export.
    RemovedRow,
    /// Somebody leaves who never used the VPN, and the administrator blocks that name anyway.
    OtherLeaver,
    /// A dismissed person returns, and the export keeps the old row.
    Rehire,
    Leave,
    /// Somebody who does not use the VPN gets a status that no option names.
    Sabbatical,
    /// Those on leave are back.
    Return,
    /// For one night, both tables have this mistake in a login.
    Slip(fn(&mut String)),
}

const DAYS: [&[Event]; 24] = [
    &[],
    &[Joiner, Joiner, OtherJoiner],
    &[NamelessHire],
    &[Dismissal, Joiner],
    &[],
    &[Contractor, Sabbatical],
    &[Notice, Leave],
    &[Logins],
    &[Slip(|login| login.replace_range(2..3, ""))],
    &[OtherLeaver],
    &[OtherJoiner, Joiner],
    &[Rehire],
    &[],
    &[Joiner, Joiner, Joiner, Joiner],
    &[LastDay, Dismissal, Return],
    &[],
    &[Slip(|login| login.insert(2, 'x'))],
    &[Slip(|login| login.replace_range(2..3, "q"))],
    &[],
    &[Notice, Notice, Joiner],
    &[Joiner, Leave],
    &[LastDay, NamelessHire],
    &[Logins, RemovedRow],
    &[],
];

impl Event {
    /// Returns `true` if one of the two commands has something to do that night.
    const fn is_change(self) -> bool {
        matches!(self, Joiner | Notice | LastDay | Dismissal | RemovedRow | Slip(_))
    }
}

struct Company {
    server: MailingServer,
    staff: Staff,
    /// The users who must have a working device.
    members: BTreeSet<String>,
    /// The names that must be blocked. No other name may be.
    leavers: BTreeSet<String>,
    /// The addresses that get an invitation tonight.
    invitees: Vec<String>,
    /// The mistyped login in the tables, and the right one.
    slip: Option<(String, String)>,
}

#[test]
fn nights_with_logins_like_jsmith() {
    live_through(LoginStyle::InitialFirst, 1);
}

#[test]
fn nights_with_logins_like_smithj() {
    live_through(LoginStyle::InitialLast, 2);
}

#[test]
fn nights_with_logins_like_john_smith() {
    live_through(LoginStyle::FullName, 3);
}

fn live_through(style: LoginStyle, seed: u64) {
    let staff = Staff::new(style, seed);
    let group = staff.rows.iter().filter(|row| row.uses_vpn);
    let (members, invitees) = group.map(|row| (row.login.clone(), row.email.clone())).unzip();
    let mut company = Company {
        server: MailingServer::new(),
        members,
        invitees,
        leavers: BTreeSet::new(),
        slip: None,
        staff,
    };
    company.run_night(0, true);
    for (number, events) in (1..).zip(DAYS) {
        let is_corrected = company.correct_slip();
        events.iter().for_each(|event| company.apply(*event));
        company.run_night(number, is_corrected || events.iter().any(|event| event.is_change()));
    }
}

impl Company {
    fn apply(&mut self, event: Event) {
        match event {
            Joiner => {
                let row = self.staff.hire(true);
                self.members.insert(row.login.clone());
                self.invitees.push(row.email.clone());
            }
            OtherJoiner => _ = self.staff.hire(false),
            NamelessHire => self.staff.hire(false).login.clear(),
            Logins => self.staff.give_logins(),
            Contractor => {
                let login = self.staff.new_login();
                self.invite(login, " --access-until 90d");
            }
            Notice => self.staff.anyone(true).leaves = FUTURE_DAY,
            LastDay => self.terminate(|row| row.leaves == FUTURE_DAY),
            Dismissal => {
                let login = self.staff.anyone(true).login.clone();
                self.terminate(|row| row.login == login);
            }
            RemovedRow => {
                let login = self.staff.anyone(true).login.clone();
                self.terminate(|row| row.login == login);
                self.staff.rows.retain(|row| row.login != login);
            }
            OtherLeaver => {
                let login = self.staff.anyone(false).login.clone();
                self.terminate(|row| row.login == login);
                self.server.run(&format!("user block {login} --yes"), 0);
            }
            Rehire => {
                let mut rows = self.staff.rows.iter();
                let old = rows.find(|row| row.uses_vpn && row.leaves == PAST_DAY).unwrap().clone();
                self.server.run(&format!("user unblock {} --keep-email", old.login), 0);
                self.leavers.remove(&old.login);
                self.invite(old.login.clone(), "");
                self.staff.rows.push(StaffRow { status: "Active", leaves: "", ..old });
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
                self.slip = Some((row.login.clone(), right));
            }
        }
    }

    /// Corrects last night's slip, if there was one. The name that it has invited is then on no list.
    fn correct_slip(&mut self) -> bool {
        let Some((wrong, right)) = self.slip.take() else { return false };
        self.staff.rows.iter_mut().find(|row| row.login == wrong).unwrap().login = right;
        self.leavers.insert(wrong)
    }

    fn terminate(&mut self, is_leaver: impl Fn(&StaffRow) -> bool) {
        for row in self.staff.rows.iter_mut().filter(|row| is_leaver(row)) {
            (row.status, row.leaves) = ("Terminated", PAST_DAY);
            self.members.remove(&row.login);
            self.leavers.insert(row.login.clone());
        }
    }

    /// Gives `login` a device, by a command that the administrator types.
    fn invite(&mut self, login: String, options: &str) {
        let (link, notes) = self.server.run(&format!("mint --user {login}{options}"), 0);
        assert!(!notes.contains("warning:"), "{login}: {notes}");
        self.server.download(&link);
        self.members.insert(login);
    }

    fn run_night(&mut self, number: usize, has_change: bool) {
        self.server.write("vpn.csv", &self.staff.of_vpn_group());
        self.server.write("all.csv", &self.staff.of_all());
        let mint = format!("mint --csv vpn.csv --mail --yes {COLUMNS}");
        let (_, minted) = self.server.run(&mint, 0);
        let sync = format!("user sync all.csv --yes {COLUMNS}");
        let (_, synced) = self.server.run(&sync, self.slip.is_some().into());

        if let Some((wrong, right)) = &self.slip {
            let warning = format!("{wrong} is not the user {right}");
            assert!(minted.contains(&warning), "night {number}: {minted}");
            assert!(synced.contains(wrong) && synced.contains(right), "night {number}: {synced}");
        } else if has_change {
            let said = minted + &synced;
            assert!(!said.contains("warning:"), "night {number}: {said}");
        } else {
            assert_eq!([minted, synced], ["", ""], "night {number}");
        }
        mem::take(&mut self.invitees).iter().for_each(|address| self.follow_email(address));
        self.check_access(number);
    }

    /// Downloads a profile with the share link that was emailed to `address`.
    fn follow_email(&self, address: &str) {
        // The text is quoted-printable, which breaks long lines.
        let email = self.server.read(&format!("mail-{address}")).replace("=\n", "");
        let link = email.lines().find(|line| line.starts_with("https://")).unwrap();
        self.server.download(&link.replace("/t/", "/rest/GetProfileViaToken?token="));
    }

    fn check_access(&self, night: usize) {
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
