//! `mint --csv`: one order for each person in a table.
//!
//! Only the column of the users is required. The options of the command line apply to empty cells.
//! Hidden rows, unclear rows and people who have left get no link. If any other cell is bad, nothing is minted.
//! Columns that jeton does not know are kept for the result.
//!
//! The table is read twice, to check it and to mint, so only its text is held in memory.
//! A bad line must mean that nothing is minted, and stdin can be read only once.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::mem;
use std::path::Path;

use jeton_api::mint::order_check::OrderCheck;
use jeton_core::failure::Failure;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{NewUserName, UnixSeconds, UserName};
use jeton_mint::Order;
use jeton_mint::expiry::Expiry;

use super::account_state::AccountState;
use super::cell_rows::TableLine;
use super::column_survey::TableSurvey;
use super::columns::{Columns, OrderRow};
use super::excerpts::{excerpt, listed};
use super::heading::TableOptions;
use super::name_remarks::{NameRemarks, NewNames};
use super::people_table::{self, PeopleTable, Person};
use super::remarks::TableRemarks;
use super::skipped_rows::SkippedRows;
use super::staff_row::{Fate, RowFate, RowRules};
use super::table_error::{FirstFew, LineError, TableError};

/// Orders that have all passed their checks.
pub struct Orders<'a> {
    /// The orders of the command line.
    given: Vec<Order>,
    table: Option<OrderTable<'a>>,
    /// The users whose orders are dropped.
    left_out: BTreeSet<UserName>,
    pub count: usize,
    /// The names of the columns that are kept beside the links.
    pub other_columns: Vec<String>,
    /// Whether the table has a column of addresses, or logins that are addresses.
    pub has_email: bool,
    /// The table's name for the column that the addresses are taken from.
    pub email_column: String,
    /// The first second without access, for each user with a cell in the column `access_until`.
    pub last_days: BTreeMap<UserName, UnixSeconds>,
    /// If the table has leaving dates: the first second without access for each person who has not
    /// left yet, or `None` if there is no date.
    pub leaving_days: BTreeMap<UserName, Option<UnixSeconds>>,
    /// The users who get no link because their row is unclear, each with its cells.
    pub unclear: BTreeMap<UserName, String>,
    /// What the service says about the users; nothing if it was not asked.
    pub new_names: NewNames,
    /// How the table was read, and what may be a mistake in it.
    pub remarks: TableRemarks,
}

/// A table, with all that makes an order of a line.
struct OrderTable<'a> {
    people: PeopleTable,
    columns: Columns,
    skipped: SkippedRows,
    order_for: Box<dyn Fn(&NewUserName) -> Order + Send + Sync + 'a>,
    now: UnixSeconds,
}

/// What the first reading of a table finds.
#[derive(Default)]
struct TableSummary {
    count: usize,
    has_address: bool,
    names: NameRemarks,
    unclear: FirstFew<String>,
    last_days: BTreeMap<UserName, UnixSeconds>,
    /// The end of each user's latest contract; `None` if one has no end.
    leaving_days: BTreeMap<UserName, Option<UnixSeconds>>,
    bad_notes: FirstFew<LineError>,
    /// The columns that have cells, but no name.
    unnamed: BTreeSet<usize>,
    /// The first date without a time.
    day: Option<Expiry>,
    /// The first time without a time zone.
    local_time: Option<Expiry>,
}

impl Orders<'_> {
    /// Checks the orders of the command line.
    pub fn given(given: Vec<Order>, check: &OrderCheck) -> Result<Self, Failure> {
        let mut names = NameRemarks::default();
        for order in &given {
            if !check.is_shut_out(order.user.name()) {
                check.accept(order)?;
            }
            names.add(order.user.name().clone());
        }
        Ok(Self {
            count: given.len(),
            given,
            table: None,
            left_out: BTreeSet::new(),
            other_columns: Vec::new(),
            has_email: false,
            email_column: String::new(),
            last_days: BTreeMap::new(),
            leaving_days: BTreeMap::new(),
            unclear: BTreeMap::new(),
            new_names: NewNames::default(),
            remarks: TableRemarks {
                warnings: names.remarks().collect(),
                ..TableRemarks::default()
            },
        })
    }

    /// Returns the orders, from the first one on.
    pub fn rows(&self) -> impl Iterator<Item = Result<OrderRow, Failure>> + Send {
        let given = self.given.iter().map(|order| Ok(order.clone().into()));
        let rows = given.chain(self.table.iter().flat_map(|table| table.rows()));
        rows.filter(|row| {
            !row.as_ref().is_ok_and(|it| self.left_out.contains(it.order.user.name()))
        })
    }

    /// Returns the user and the address in each row of the table, even in those that get no link.
    pub fn addresses(&self) -> impl Iterator<Item = (UserName, MailAddress)> {
        self.table.iter().flat_map(|table| {
            table.people.people().flatten().filter_map(|(person, line)| {
                let cell = table.columns.recipient(&line, None).email?;
                Some((person.user.into(), MailAddress::with_name(&cell).ok()?.1))
            })
        })
    }

    /// Returns the cell of each user whose name is only a part of it, as `anna` is of `anna@example.com`.
    pub fn full_cells(&self) -> BTreeMap<UserName, UserName> {
        let cells = self.table.iter().flat_map(|OrderTable { people, .. }| {
            people.people().flatten().filter_map(|(person, line)| {
                let cell = UserName::new(line.cell(Some(people.heading.user))).ok()?;
                (cell != *person.user.name()).then(|| (person.user.into(), cell))
            })
        });
        cells.collect()
    }

    /// Returns a remark on the columns that are kept beside the links, if there are any.
    pub fn copied_columns(&self) -> Option<String> {
        let names = &self.other_columns;
        (!names.is_empty()).then(|| one_line(&format!("Copied to the output: {}", listed(names))))
    }

    /// Drops the orders for `users`.
    pub fn leave_out(&mut self, users: impl IntoIterator<Item = UserName>) {
        self.left_out.extend(users);
        self.count = self.rows().count();
    }
}

/// Reads the orders in the file at `path`, or on stdin for `-`. `order_for` gives the defaults for
/// empty cells. Spans count from `now`. Each order must pass `check`.
pub fn read<'a>(
    path: &Path,
    options: &TableOptions<'_>,
    order_for: impl Fn(&NewUserName) -> Order + Send + Sync + 'a,
    check: &OrderCheck,
    now: UnixSeconds,
) -> Result<Orders<'a>, Failure> {
    people_table::read_file(path, "nothing was minted", options.style, |file| {
        parse(file, options, order_for, check, now)
    })
}

pub(super) fn parse<'a>(
    file: impl Read,
    options: &TableOptions<'_>,
    order_for: impl Fn(&NewUserName) -> Order + Send + Sync + 'a,
    check: &OrderCheck,
    now: UnixSeconds,
) -> Result<Orders<'a>, TableError> {
    let mut people = PeopleTable::parse(file, options)?;
    let columns = Columns::from_heading(&people.heading, options)?;
    let mut rules = RowRules::new(&mut people, &options.staff_columns, now)?;
    rules.others.retain(|(column, _)| !columns.is_about_links(&people.heading, *column));
    let order_for = Box::new(order_for);
    let mut table = OrderTable { people, columns, skipped: SkippedRows::default(), order_for, now };

    let mut summary = TableSummary::default();
    let mut remarks = table.people.choices.clone();
    remarks.add_details(table.people.user_remark(options));
    remarks.append(table.columns.remarks(&table.people));
    remarks.add_warnings(table.columns.lost_last_days(&table.people, &rules));
    let mut skipped = SkippedRows::default();
    remarks.append(table.people.check(
        |line| table.may_lack_name(line, &rules),
        |line, person| {
            if let Some(Person { user, .. }) = &person {
                match rules.fate(&table.people, line) {
                    Ok(fate) => {
                        skipped.add(line, user.name(), &fate);
                        if !rules.leaving_dates.is_empty() {
                            summary.add_leaving_day(user.name(), &fate);
                        }
                    }
                    Err(error) => return vec![error],
                }
            }
            if skipped.contains(line) {
                return Vec::new();
            }
            table.check_line(line, person, check, &mut summary)
        },
    )?);
    if let Some(question) = TableSurvey::question_of_visible_rows(&table.people, &rules) {
        return Err(TableError::Question(question));
    }
    let due = table.people.person_lines().filter(|line| !skipped.contains(line));
    rules.refuse_future_dates(&table.people, due)?;
    remarks.append(skipped.remarks());
    table.skipped = skipped;

    Ok(Orders {
        given: Vec::new(),
        count: summary.count,
        last_days: mem::take(&mut summary.last_days),
        leaving_days: mem::take(&mut summary.leaving_days),
        unclear: table.unclear_users(),
        new_names: NewNames::default(),
        other_columns: table.columns.other_names(),
        has_email: table.columns.has_email() || summary.has_address,
        email_column: excerpt(table.people.heading.name(table.columns.address_column())),
        remarks: summary.add_to(remarks),
        table: Some(table),
        left_out: BTreeSet::new(),
    })
}

impl OrderTable<'_> {
    /// Returns the orders of a table whose lines have all passed their checks.
    fn rows(&self) -> impl Iterator<Item = Result<OrderRow, Failure>> + Send {
        let people = self.people.people();
        let due =
            people.filter(|it| !it.as_ref().is_ok_and(|(_, line)| self.skipped.contains(line)));
        due.map(|entry| {
            let (person, line) = entry.map_err(|error| Failure::bug(&error))?;
            let options = self.columns.line_options(&self.people, &line, self.now);
            let options = options
                .map_err(|errors| Failure::bug(&TableError::Lines(errors.into_iter().collect())))?;
            Ok(self.columns.row(&line, options, (self.order_for)(&person.user)))
        })
    }

    /// Returns the users with an unclear row, unless another row gives them a link.
    fn unclear_users(&self) -> BTreeMap<UserName, String> {
        let mut unclear = self.skipped.unclear.clone();
        if !unclear.is_empty() {
            for row in self.rows().flatten() {
                unclear.remove(row.order.user.name());
            }
        }
        unclear
    }

    /// Returns `true` if the line would get no link even with a name.
    fn may_lack_name(&self, line: &TableLine<'_>, rules: &RowRules<'_>) -> bool {
        self.people.is_line_hidden(line)
            || self.people.accounts.disabling_column(line).is_some()
            || matches!(rules.judge(&self.people, line), Ok(RowFate::Left(_)))
    }

    /// Returns the errors of a person's line. Adds a good line to `summary`.
    fn check_line(
        &self,
        line: &TableLine<'_>,
        person: Option<Person>,
        check: &OrderCheck,
        summary: &mut TableSummary,
    ) -> Vec<LineError> {
        let mut options = match self.columns.line_options(&self.people, line, self.now) {
            Ok(options) => options,
            Err(errors) => return errors,
        };
        let Some(Person { user, account }) = person else { return Vec::new() };
        if let Some(expiry) = &options.expiry {
            summary.add_expiry(expiry);
        }
        summary.bad_notes.extend(options.bad_note.take());
        if let Some(until) = options.access_until
            && *summary.last_days.entry(user.name().clone()).or_insert(until) != until
        {
            let reason = format!("an earlier line gives {user} another last day of access");
            return vec![LineError::in_cell(line.number, "access_until", &reason)];
        }

        let row = self.columns.row(line, options, (self.order_for)(&user));
        if !check.is_shut_out(user.name())
            && let Err(error) = check.check(&row.order)
        {
            let heading = &self.people.heading;
            let column =
                if error.is_about_user() { heading.name(heading.user) } else { "profile_type" };
            let failure = check.explain(&error);
            return vec![LineError::in_cell(line.number, column, &error).with_hint(failure.hint())];
        }

        summary.count += 1;
        summary.has_address |= row.recipient.email.is_some();
        if account == AccountState::Unclear {
            summary.unclear.add(|| format!("{user} (line {})", line.number));
        }
        let unnamed = self.columns.unnamed.iter();
        summary.unnamed.extend(unnamed.filter(|at| !line.cell(Some(**at)).is_empty()));
        summary.names.add(user.into());
        Vec::new()
    }
}

impl TableSummary {
    fn add_leaving_day(&mut self, user: &UserName, fate: &Fate) {
        let until = match fate {
            Fate::Staff => None,
            Fate::Leaves { until, .. } | Fate::Notice { until: Some(until), .. } => Some(*until),
            Fate::Left(_) | Fate::Notice { until: None, .. } | Fate::Unclear(_) | Fate::Hidden => {
                return;
            }
        };
        let latest = self.leaving_days.entry(user.clone()).or_insert(until);
        *latest = latest.zip(until).map(|(one, other)| one.max(other));
    }

    fn add_expiry(&mut self, expiry: &Expiry) {
        let first = match expiry {
            Expiry::EndOfDay(_) => &mut self.day,
            Expiry::LocalTime(_) => &mut self.local_time,
            Expiry::After(_) | Expiry::At(_) => return,
        };
        first.get_or_insert_with(|| expiry.clone());
    }

    fn add_to(self, mut remarks: TableRemarks) -> TableRemarks {
        let unnamed: FirstFew<_> =
            self.unnamed.iter().map(|at| format!("column {}", at + 1)).collect();
        remarks.add_details(unnamed.remark("Left out, because the header has no name for it"));
        remarks
            .add_details([self.day, self.local_time].iter().flatten().filter_map(Expiry::reading));
        remarks.add_warnings(self.bad_notes.warning("these notes are not recorded"));
        remarks.add_warnings(
            self.unclear
                .warning("jeton cannot tell from the table whether these accounts may sign in"),
        );
        remarks.add_warnings(self.names.remarks());
        remarks
    }
}
