//! What each column of a table means, and the order that a line makes.

use std::collections::BTreeSet;
use std::fmt::Display;

use jeton_api::mint::access_end::AccessEnd;
use jeton_api::mint::recipient::Recipient;
use jeton_api::texts::cell::without_apostrophe;
use jeton_core::token::{IpNetwork, Lifetime, ProfileKind, UnixSeconds, UseLimit};
use jeton_ledger::Note;
use jeton_mint::Order;
use jeton_mint::expiry::{Expiry, ExpiryError};
use strsim::damerau_levenshtein;

use super::appearance::{CellAddress, CellOrigin};
use super::cell_rows::TableLine;
use super::column_names as names;
use super::column_names::{
    ADDRESS_AS_LOGIN, EMAIL, FIRST_NAME, FULL_NAME, LANGUAGE, LAST_NAME, OPTIONS, WRITTEN, key,
};
use super::excerpts::{excerpt, listed};
use super::heading::{Heading, TableOptions};
use super::leaving_day::LeavingDay;
use super::people_table::PeopleTable;
use super::remarks::TableRemarks;
use super::staff_row::RowRules;
use super::status_words::HeadingTopic;
use super::table_error::{FirstFew, LineError, TableError, warning};

/// The mark in the login of a guest in Entra ID. That login has the form of an address, but
/// receives no mail.
const ENTRA_GUEST: &str = "#EXT#";

/// The number of lines in which a column with an unknown heading is searched for last days.
const SAMPLE_LEN: usize = 1_000;

/// An order, with what else its line says.
pub struct OrderRow {
    pub order: Order,
    /// The cells in the columns that are kept beside the links.
    pub other_cells: Vec<String>,
    pub recipient: Recipient,
}

/// The values by which a line overrides the options of the command line.
pub(super) struct LineOptions {
    kind: Option<ProfileKind>,
    pub(super) expiry: Option<Expiry>,
    lifetime: Option<Lifetime>,
    uses: Option<UseLimit>,
    network: Option<IpNetwork>,
    pub(super) access_until: Option<UnixSeconds>,
    note: Option<Note>,
    /// Why the note is left out.
    pub(super) bad_note: Option<LineError>,
}

/// The positions of the columns in a line.
pub(super) struct Columns {
    user: usize,
    /// The columns of [`OPTIONS`], in that order.
    options: [Option<usize>; OPTIONS.len()],
    note: Option<usize>,
    skips_bad_notes: bool,
    email: Option<usize>,
    /// A login that is also the address, where it has the form of one.
    address_as_login: Option<usize>,
    /// The full, first and last name.
    names: [Option<usize>; 3],
    language: Option<usize>,
    /// The columns that are kept beside the links, with their names in the result.
    others: Vec<(usize, String)>,
    /// The names of the columns that jeton writes itself.
    left_out: Vec<&'static str>,
    /// The columns without a name.
    pub(super) unnamed: Vec<usize>,
}

impl Columns {
    pub(super) fn from_heading(
        heading: &Heading,
        options: &TableOptions<'_>,
    ) -> Result<Self, TableError> {
        let keys: Vec<_> = heading.names.iter().map(|name| key(name)).collect();
        let find = |among: &str| names::find(among, &keys);
        let find_beside_user = |among: &str| find(among).filter(|at| *at != heading.user);
        let okta_name = if names::is_okta_report(&keys) { find_beside_user("user") } else { None };

        let mut columns = Self {
            user: heading.user,
            options: OPTIONS.map(|name| find_beside_user(&key(name))),
            note: if options.has_notes { find_beside_user("note") } else { None },
            skips_bad_notes: options.skips_bad_notes,
            email: find(EMAIL),
            address_as_login: find(ADDRESS_AS_LOGIN),
            names: [find(FULL_NAME).or(okta_name), find(FIRST_NAME), find(LAST_NAME)],
            language: find(LANGUAGE),
            others: Vec::new(),
            left_out: Vec::new(),
            unnamed: Vec::new(),
        };
        columns.add_others(heading, &keys)?;
        Ok(columns)
    }

    /// Sorts the columns that do not affect the links. Rejects a repeated or misspelled option.
    fn add_others(&mut self, heading: &Heading, keys: &[String]) -> Result<(), TableError> {
        let line = heading.line.unwrap_or(1);
        let mut taken = BTreeSet::from(["user".to_owned()]);
        for (at, name_key) in keys.iter().enumerate().take(heading.width()) {
            if at == self.user || self.options.contains(&Some(at)) || self.note == Some(at) {
                continue;
            }
            let name = heading.name(at);
            let is_second_user = name.eq_ignore_ascii_case(heading.name(self.user));
            if is_second_user || OPTIONS.iter().any(|option| key(option) == *name_key) {
                return Err(TableError::RepeatedColumn { line, column: name.to_lowercase() });
            }

            if name.is_empty() {
                self.unnamed.push(at);
            } else if let Some(own) = WRITTEN.split(' ').find(|own| own.eq_ignore_ascii_case(name))
            {
                self.left_out.push(own);
            } else if let Some(column) = self.misspelled(name_key) {
                return Err(TableError::MisspelledColumn { line, name: name.to_owned(), column });
            } else {
                // JSON has each name once.
                let mut name = without_apostrophe(name).to_owned();
                while !taken.insert(name.clone()) {
                    name = format!("{name}_{}", at + 1);
                }
                self.others.push((at, name));
            }
        }
        Ok(())
    }

    /// Returns the option that the table lacks and that `name` nearly is. A link without the
    /// intended `network` would work everywhere.
    fn misspelled(&self, name: &str) -> Option<&'static str> {
        let missing = OPTIONS.into_iter().zip(self.options).filter(|(_, at)| at.is_none());
        missing.map(|(option, _)| option).find(|option| {
            let distance_max = if option.len() > 4 { 2 } else { 1 };
            !names::may_be_user(name) && damerau_levenshtein(&key(option), name) <= distance_max
        })
    }

    pub(super) fn other_names(&self) -> Vec<String> {
        self.others.iter().map(|(_, name)| name.clone()).collect()
    }

    /// Returns `true` if `column` is about the links, so that it cannot say who has left.
    pub(super) fn is_about_links(&self, heading: &Heading, column: usize) -> bool {
        // Elsewhere, `state` may be that of a person.
        let is_from_jeton = self.left_out.iter().any(|name| names::is_own_expiry(name));
        let name = heading.name(column);
        self.options.contains(&Some(column))
            || name.eq_ignore_ascii_case("note")
            || (is_from_jeton && self.left_out.contains(&name))
    }

    pub(super) const fn has_email(&self) -> bool {
        self.email.is_some()
    }

    /// Returns the column that the addresses are taken from.
    pub(super) fn address_column(&self) -> usize {
        self.email.or(self.address_as_login).unwrap_or(self.user)
    }

    /// Returns remarks on the columns that have no effect, and on hidden columns that have one.
    pub(super) fn remarks(&self, table: &PeopleTable) -> TableRemarks {
        let mut remarks = TableRemarks::default();
        if !self.left_out.is_empty() {
            let own = WRITTEN.split(' ').filter(|name| self.left_out.contains(name));
            remarks.details.push(format!(
                "Left out, because jeton writes such columns itself: {}. Only the columns expires \
                 and network, or their options, limit the new links.",
                own.collect::<Vec<_>>().join(", ")
            ));
        }

        let effective = self.options.into_iter().chain([Some(self.user), self.email]).flatten();
        let mut hidden = FirstFew::default();
        for column in BTreeSet::from_iter(effective) {
            if table.is_column_hidden(column) {
                hidden.add(|| format!("`{}`", excerpt(table.heading.name(column))));
            }
        }
        remarks
            .add_warnings(hidden.warning("these columns are hidden in the workbook, but are used"));
        remarks
    }

    /// Warns of the unexplained columns that look like a last day of access, which they do not set:
    /// spans under a heading such as `until`, and future dates under an unknown heading.
    pub(super) fn lost_last_days(
        &self,
        table: &PeopleTable,
        rules: &RowRules<'_>,
    ) -> Option<String> {
        let sample: Vec<_> = table.person_lines().take(SAMPLE_LEN).collect();
        let is_last_day = |(column, name): &&(usize, String)| match HeadingTopic::of(name) {
            _ if rules.others.iter().all(|(other, _)| other != column) => false,
            HeadingTopic::Leaving => table.person_lines().any(|line| {
                line.cell(Some(*column)).contains(|c: char| c.is_ascii_digit())
                    && rules.day_in(table, &line, *column).is_none()
            }),
            HeadingTopic::Status | HeadingTopic::Unknown => sample.iter().any(|line| {
                let day = LeavingDay::read(line.cell(Some(*column)), rules.today);
                matches!(day, Some(LeavingDay::Coming(_) | LeavingDay::ComingUnclear))
            }),
            HeadingTopic::Absence | HeadingTopic::Entry | HeadingTopic::Other => false,
        };
        let names: Vec<_> =
            self.others.iter().filter(is_last_day).map(|(_, name)| name.clone()).collect();
        let cause = format!(
            "{} may have last days of access, but only a column access_until or \
             --leaving-date-column sets them",
            listed(&names)
        );
        (!names.is_empty()).then(|| warning(cause))
    }

    /// Parses the options of a line, or returns the error of each bad cell.
    pub(super) fn line_options(
        &self,
        table: &PeopleTable,
        line: &TableLine<'_>,
        now: UnixSeconds,
    ) -> Result<LineOptions, Vec<LineError>> {
        let [profile_type, expires, uses, network, access_until] = self.options;
        let mut cells = CellParser { table, line, errors: Vec::new() };

        let kind = cells.parse(profile_type, |text, _| text.parse());
        let expiry = cells.parse_dated(expires, |text, origin| {
            let expiry = parse_time(text, origin)?;
            expiry.lifetime(now).map(|lifetime| (expiry, lifetime))
        });
        let (expiry, lifetime) = expiry.unzip();
        let uses = cells.parse(uses, |text, origin| {
            // A format may show the number 3 as `3 devices`.
            if let CellOrigin::DecoratedNumber(number) = origin {
                return number.to_string().parse();
            }
            text.parse()
        });
        let network = cells.parse(network, |text, _| text.parse());
        let access_until = cells.parse_dated(access_until, |text, origin| {
            AccessEnd::new(text, parse_time(text, origin))?.moment(now)
        });

        let are_options_valid = cells.errors.is_empty();
        let note = cells.parse(self.note, |text, _| without_apostrophe(text).parse());
        let bad_note =
            if self.skips_bad_notes && are_options_valid { cells.errors.pop() } else { None };

        if !cells.errors.is_empty() {
            return Err(cells.errors);
        }
        Ok(LineOptions { kind, expiry, lifetime, uses, network, access_until, note, bad_note })
    }

    /// Parses the network limit of a line.
    pub(super) fn network(
        &self,
        table: &PeopleTable,
        line: &TableLine<'_>,
    ) -> Result<Option<IpNetwork>, LineError> {
        let [_, _, _, column, _] = self.options;
        let mut cells = CellParser { table, line, errors: Vec::new() };
        let network = cells.parse(column, |text, _| text.parse());
        cells.errors.pop().map_or(Ok(network), Err)
    }

    /// Returns the order of a line. `defaults` apply where the line has no option of its own.
    pub(super) fn row(
        &self,
        line: &TableLine<'_>,
        options: LineOptions,
        defaults: Order,
    ) -> OrderRow {
        let order = Order {
            kind: options.kind.unwrap_or(defaults.kind),
            lifetime: options.lifetime.unwrap_or(defaults.lifetime),
            uses: options.uses.unwrap_or(defaults.uses),
            network: options.network.or(defaults.network),
            ..defaults
        };
        let cells = self.others.iter().map(|(at, _)| without_apostrophe(line.cell(Some(*at))));
        let other_cells = cells.map(str::to_owned).collect();
        OrderRow { order, other_cells, recipient: self.recipient(line, options.note) }
    }

    pub(super) fn recipient(&self, line: &TableLine<'_>, note: Option<Note>) -> Recipient {
        let cell = |at| Some(without_apostrophe(line.cell(at))).filter(|cell| !cell.is_empty());
        let email = if self.email.is_some() {
            cell(self.email)
        } else {
            let mut logins = [self.address_as_login, Some(self.user)].into_iter().filter_map(cell);
            logins.find(|login| login.contains('@') && !login.contains(ENTRA_GUEST))
        };
        let name = match self.names.map(cell) {
            [Some(name), ..] | [None, Some(name), None] => Some(name.to_owned()),
            [None, Some(first), Some(last)] => Some(format!("{first} {last}")),
            [None, None, _] => None,
        };
        Recipient {
            line: line.number,
            email: email.map(str::to_owned),
            name,
            language: cell(self.language).map(str::to_owned),
            note,
        }
    }
}

impl From<Order> for OrderRow {
    fn from(order: Order) -> Self {
        Self { order, other_cells: Vec::new(), recipient: Recipient::default() }
    }
}

fn parse_time(text: &str, origin: CellOrigin) -> Result<Expiry, ExpiryError> {
    if origin == CellOrigin::Date { Expiry::from_date_cell(text) } else { text.parse() }
}

/// Parses cells of one line, and collects their errors.
struct CellParser<'a> {
    table: &'a PeopleTable,
    line: &'a TableLine<'a>,
    errors: Vec<LineError>,
}

impl CellParser<'_> {
    /// Does what [`Self::parse`] does, for a column that may have dates.
    fn parse_dated<T, E: Display>(
        &mut self,
        column: Option<usize>,
        parse: impl FnOnce(&str, CellOrigin) -> Result<T, E>,
    ) -> Option<T> {
        let table = self.table;
        self.parse(column, |text, origin| parse(&table.dated(text), origin))
    }

    /// Returns the value in `column`; `None` if the cell is missing, empty or bad.
    fn parse<T, E: Display>(
        &mut self,
        column: Option<usize>,
        parse: impl FnOnce(&str, CellOrigin) -> Result<T, E>,
    ) -> Option<T> {
        let address = CellAddress { line: self.line.number, column: column? };
        let text = self.line.cell(column);
        let error = match self.table.origin(address) {
            Ok(_) if text.is_empty() => return None,
            Ok(origin) => match parse(text, origin) {
                Ok(value) => return Some(value),
                Err(error) => LineError::in_cell(
                    address.line,
                    self.table.heading.name(address.column),
                    &error,
                ),
            },
            Err(error) => error,
        };
        self.errors.push(error);
        None
    }
}
