//! Reads a staff list again, for the address and the first day of each person on the staff.
//!
//! A bad cell keeps only its own person from being invited.

use std::collections::BTreeMap;

use jeton_api::mint::recipient::Recipient;
use jeton_core::failure::Failure;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::{error_chain, one_line};
use jeton_core::token::{IpNetwork, UnixSeconds, UserName};

use super::account_state::AccountState;
use super::cell_rows::TableLine;
use super::columns::Columns;
use super::heading::TableOptions;
use super::leaving_day::LeavingDay;
use super::people_table::PeopleTable;
use super::staff_row::{RowFate, RowRules, cell_of};
use super::staff_table::ReadStaff;
use super::table_error::TableError;

/// Whether a row allows an invitation today.
#[derive(Debug)]
pub enum JoinerRow {
    Ready(Box<Invitee>),
    /// The start date is still to come.
    Waits,
    /// What is wrong with the row.
    Spoiled(String),
}

/// Where an invitation goes.
#[derive(Debug)]
pub struct Invitee {
    pub address: MailAddress,
    pub name: Option<String>,
    pub language: Option<String>,
    /// The only network from which the link is to work.
    pub network: Option<IpNetwork>,
}

struct JoinerReader<'a> {
    people: &'a PeopleTable,
    rules: RowRules<'a>,
    columns: Columns,
    start_date: Option<usize>,
}

impl ReadStaff {
    /// Returns the best row of each name that may be on the staff. `options` are those of the first
    /// reading.
    pub fn joiners(
        &mut self,
        options: &TableOptions<'_>,
        start_date_column: Option<&str>,
        now: UnixSeconds,
    ) -> Result<BTreeMap<UserName, JoinerRow>, Failure> {
        let refusal =
            |error: TableError| Failure::say(error_chain(&error), error.hint(options.style));
        let start_date = start_date_column.map(|name| self.people.heading.column(name));
        let start_date = start_date.transpose().map_err(|error| {
            Failure::say(error_chain(&error), "correct `staff.start_date_column`")
        })?;
        let columns = Columns::from_heading(&self.people.heading, options).map_err(refusal)?;
        let rules =
            RowRules::new(&mut self.people, &options.staff_columns, now).map_err(refusal)?;
        let reader = JoinerReader { people: &self.people, rules, columns, start_date };

        let mut rows = BTreeMap::<UserName, JoinerRow>::new();
        for (person, line) in self.people.people().flatten() {
            // The plan decides what a contradiction means, because it knows the user's history.
            let fate = reader.rules.judge(reader.people, &line);
            if fate.is_ok_and(|it| !matches!(it, RowFate::Left(_) | RowFate::UnnamedStatus(_))) {
                let row = reader.row(&line, person.account).unwrap_or_else(|cause| {
                    JoinerRow::Spoiled(one_line(&format!("{cause} (line {})", line.number)))
                });
                let user = person.user.into();
                if rows.get(&user).is_none_or(|earlier| earlier.rank() < row.rank()) {
                    rows.insert(user, row);
                }
            }
        }
        Ok(rows)
    }
}

impl JoinerRow {
    const fn rank(&self) -> u8 {
        match self {
            Self::Spoiled(_) => 0,
            Self::Waits => 1,
            Self::Ready(_) => 2,
        }
    }
}

impl JoinerReader<'_> {
    fn row(&self, line: &TableLine<'_>, account: AccountState) -> Result<JoinerRow, String> {
        if !self.has_started(line)? {
            return Ok(JoinerRow::Waits);
        }
        if self.people.is_line_hidden(line) {
            return Err("the row is hidden or filtered out".to_owned());
        }
        if account == AccountState::Unclear {
            return Err("the row does not show whether the account may sign in".to_owned());
        }
        let network = self.columns.network(self.people, line).map_err(|it| it.without_line())?;
        let Recipient { email, name, language, .. } = self.columns.recipient(line, None);
        let email = email.ok_or("the row has no email address")?;
        // The cell is not repeated, because viewers see this text but no addresses.
        let (own_name, address) =
            MailAddress::with_name(&email).map_err(|_| "the row has no valid email address")?;
        let name = name.or_else(|| own_name.map(str::to_owned));
        Ok(JoinerRow::Ready(Box::new(Invitee { address, name, language, network })))
    }

    fn has_started(&self, line: &TableLine<'_>) -> Result<bool, String> {
        let Some(column) = self.start_date else { return Ok(true) };
        match self.rules.day_in(self.people, line, column) {
            Some(LeavingDay::Past(_) | LeavingDay::Unset) => Ok(true),
            Some(LeavingDay::Coming(day)) => Ok(day == self.rules.today),
            Some(LeavingDay::ComingUnclear) => Ok(false),
            Some(LeavingDay::Ambiguous) | None => Err(format!(
                "{}, and jeton cannot tell whether that day has come",
                cell_of(self.people, line, column)
            )),
        }
    }
}
