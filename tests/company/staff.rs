//! The people of a company, and the tables that its HR system exports.

use std::fmt::Write as _;

use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

/// The number of people on the first night.
const STAFF: usize = 200;

// Within each list, no name is one edit from another. So many colleagues share a surname or are two
// edits apart, as in a real company, but none is a typo of another.
const FIRST_NAMES: &str = "anna aaron boris clara david edith farid greta hugo irene john jane \
                           karl lena maria miguel nadia oscar priya rosa stefan tomas ursula wendy";
const SURNAMES: &str = "smith jones moses brown braun miller lindqvist walker parker carter \
                        garcia martin nguyen patel chen khan novak rossi birch vale lark weber \
                        wagner silva levy";

#[derive(Clone, Copy)]
pub(super) enum LoginStyle {
    /// `jsmith`
    InitialFirst,
    /// `smithj`
    InitialLast,
    /// `john.smith`
    FullName,
}

#[derive(Clone)]
pub(super) struct StaffRow {
    pub(super) login: String,
    pub(super) email: String,
    pub(super) uses_vpn: bool,
    pub(super) status: &'static str,
    /// The last day of work, or nothing.
    pub(super) leaves: &'static str,
    /// Whether no further event is to happen to this person.
    pub(super) is_set_aside: bool,
}

impl StaffRow {
    /// Returns `true` if the person is at work, and has no plans to leave.
    pub(super) fn is_plain(&self) -> bool {
        (self.status, self.leaves) == ("Active", "") && !self.login.is_empty() && !self.is_set_aside
    }
}

pub(super) struct Staff {
    pub(super) rows: Vec<StaffRow>,
    /// The logins that nobody has yet.
    free_logins: Vec<String>,
    random: StdRng,
}

impl Staff {
    pub(super) fn new(style: LoginStyle, seed: u64) -> Self {
        let mut free_logins = Vec::new();
        for first in FIRST_NAMES.split(' ') {
            let initial = first.chars().next().unwrap();
            free_logins.extend(SURNAMES.split(' ').map(|surname| match style {
                LoginStyle::InitialFirst => format!("{initial}{surname}"),
                LoginStyle::InitialLast => format!("{surname}{initial}"),
                LoginStyle::FullName => format!("{first}.{surname}"),
            }));
        }
        free_logins.sort();
        free_logins.dedup();
        let mut random = StdRng::seed_from_u64(seed);
        free_logins.shuffle(&mut random);

        let mut staff = Self { rows: Vec::new(), free_logins, random };
        for number in 0..STAFF {
            staff.hire(number % 2 == 0);
        }
        staff
    }

    pub(super) fn new_login(&mut self) -> String {
        self.free_logins.pop().unwrap()
    }

    pub(super) fn hire(&mut self, uses_vpn: bool) -> &mut StaffRow {
        let login = self.new_login();
        let email = format!("{login}@example.com");
        let (status, leaves) = ("Active", "");
        self.rows.push_mut(StaffRow { login, email, uses_vpn, status, leaves, is_set_aside: false })
    }

    /// Gives a login to each hire who has none yet.
    pub(super) fn give_logins(&mut self) {
        for row in self.rows.iter_mut().filter(|row| row.login.is_empty()) {
            row.login = self.free_logins.pop().unwrap();
        }
    }

    pub(super) fn set_aside(&mut self, login: &str) {
        self.rows.iter_mut().find(|row| row.login == login).unwrap().is_set_aside = true;
    }

    /// Returns some plain row.
    pub(super) fn anyone(&mut self, uses_vpn: bool) -> &mut StaffRow {
        let fits = |row: &&mut StaffRow| row.uses_vpn == uses_vpn && row.is_plain();
        let mut rows = Vec::from_iter(self.rows.iter_mut().filter(fits));
        rows.swap_remove(self.random.random_range(..rows.len()))
    }

    /// Returns the table of everybody but the `cut`. It has no addresses, which would excuse a mistyped
    /// login.
    pub(super) fn of_all(&self, cut: &[String]) -> String {
        let mut table = String::from("Login,Status,Leaves\n");
        for row in self.rows.iter().filter(|row| !cut.contains(&row.login)) {
            writeln!(table, "{},{},{}", row.login, row.status, row.leaves).unwrap();
        }
        table
    }

    /// Returns the table of those who use the VPN, without the `cut`.
    pub(super) fn of_vpn_group(&self, cut: &[String]) -> String {
        let mut table = String::from("Login,Email,Status,Leaves\n");
        for row in self.rows.iter().filter(|row| row.uses_vpn && !cut.contains(&row.login)) {
            writeln!(table, "{},{},{},{}", row.login, row.email, row.status, row.leaves).unwrap();
        }
        table
    }
}
