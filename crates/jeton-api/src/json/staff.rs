//! A list of current staff, and the blocks that follow from it.

use std::fmt;

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most enabled accounts of a list, and the most disabled ones.
pub const STAFF_MAX: usize = 200_000;

/// The most bytes of a list: 200,000 names of the length of a mail address.
pub const LIST_LEN_MAX: usize = 8 << 20;

/// The most bytes of a request with a list and its rows.
pub const REQUEST_LEN_MAX: usize = 32 << 20;

/// The most characters of a row's cause, which a plan may repeat for many users.
pub const CAUSE_LEN_MAX: usize = 500;

/// The most patterns of users to keep.
pub const KEEP_MAX: usize = 100;

/// The most values or columns in one field of a [`NewStaffTable`].
pub const ANSWERS_MAX: usize = 100;

/// The current staff, and the rules for everyone else.
#[derive(Debug, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StaffList {
    /// The people who keep their access.
    #[schema(min_items = 1, max_items = 200_000)]
    pub staff: Vec<UserName>,
    /// The people whose accounts are disabled.
    #[schema(max_items = 200_000, required = false)]
    pub disabled: Vec<UserName>,
    /// The email addresses of the staff. A user who has such a name or address keeps access.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 200_000, required = false)]
    pub addresses: Vec<UserName>,
    /// The `address_owners` of a parsed table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 200_000, required = false)]
    pub address_owners: Vec<UserName>,
    /// The `rows` of a parsed table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 200_000, required = false)]
    pub rows: Vec<StaffRow>,
    /// Whether the list has leaving dates, so that a name without one in `rows` has none.
    #[schema(required = false)]
    pub has_leaving_dates: bool,
    /// The users who are never blocked. `*` stands for any characters, and `?` for one. Letter case
    /// does not matter.
    #[schema(max_items = 100, required = false)]
    pub keep: Vec<UserName>,
    /// Whether to also block missing users who have only older certificates.
    #[schema(required = false)]
    pub include_pki: bool,
    /// The most users to block; the default is a tenth of the users, but at least 3.
    #[schema(maximum = 1_000_000_000)]
    pub at_most: Option<u32>,
    /// Whether to store who is on the list, unless the plan is refused. A missing user with a last day
    /// needs a decision only if an earlier list has named that user.
    #[schema(required = false)]
    pub remember: bool,
}

/// A table of the staff, and what its columns mean. A column is given by its heading or its number.
#[derive(Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewStaffTable {
    /// The text of the table, in any form that `jeton user sync` reads.
    pub table: String,
    /// The column of the users; the default is the obvious one.
    pub user_column: Option<String>,
    /// Whether the first line is a person.
    #[schema(required = false)]
    pub no_header: bool,
    /// The column whose values are all in `active` or in `leaving`.
    pub status_column: Option<String>,
    #[schema(max_items = 100, required = false)]
    pub active: Vec<String>,
    #[schema(max_items = 100, required = false)]
    pub leaving: Vec<String>,
    /// The column whose date has passed for those who have left.
    pub leaving_date_column: Option<String>,
    /// Further columns with leaving dates.
    #[schema(max_items = 100, required = false)]
    pub leaving_date_columns: Vec<String>,
    /// The columns that do not say who has left.
    #[schema(max_items = 100, required = false)]
    pub ignore_columns: Vec<String>,
    /// Whether `anna@example.com` and `CORP\anna` are the user `anna`.
    #[schema(required = false)]
    pub drop_domain: bool,
    /// Whether you send `rows` on to the plan. If not, a row without a name refuses the table,
    /// because the plan would block its person as missing.
    #[schema(required = false)]
    pub with_rows: bool,
}

/// The accounts that a table lists, as a plan takes them.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct StaffTable {
    pub staff: Vec<UserName>,
    pub disabled: Vec<UserName>,
    pub addresses: Vec<UserName>,
    /// The name in the row of each of the first `addresses`. The others are from rows without a name.
    pub address_owners: Vec<UserName>,
    /// The rows that say more than that a named person stays. If a row is in doubt, its name is in
    /// both `staff` and `disabled`, so the plan spares that user.
    pub rows: Vec<StaffRow>,
    /// Whether a column was read as leaving dates.
    pub has_leaving_dates: bool,
    /// The cells of the rows that say that a person has left.
    pub leaving_rows: Vec<LeavingRow>,
    /// How the table was read.
    pub remarks: Vec<String>,
    /// Why the table was not read; `null` if it was.
    #[schema(required = true)]
    pub refusal: Option<String>,
    /// The questions whose answers remove the refusal. Those of the types `status` and
    /// `leaving_date` are alternatives, the most likely first: name one column, or ignore them all.
    pub questions: Vec<ColumnQuestion>,
}

/// What a row of a staff list says about its person.
#[derive(Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StaffRow {
    /// `null` if the name is missing or unreadable.
    pub user: Option<UserName>,
    /// The email addresses of a person who has not clearly left.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 200_000, required = false)]
    pub addresses: Vec<UserName>,
    /// The line of the table.
    #[schema(minimum = 1, maximum = 1_000_000_000)]
    pub line: u64,
    pub meaning: RowMeaning,
    /// The first second after the leaving date; `null` if there is no clear date.
    pub until: Option<UnixSeconds>,
    /// The cells that decide, in words.
    #[schema(max_length = 500)]
    pub cause: String,
}

/// Whether the person in a row has left.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowMeaning {
    /// The person is on the staff today. If the row has a name, it has a leaving date to come.
    Stays,
    Left,
    /// The status says that the person has left, but the leaving date may still be to come.
    Notice,
    /// One cell says that the person has left, and another that the person stays or is on leave.
    Contradicts,
    /// No option names the status, or a cell is unreadable.
    Unclear,
}

impl RowMeaning {
    pub const ALL: [Self; 5] =
        [Self::Stays, Self::Left, Self::Notice, Self::Contradicts, Self::Unclear];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Stays => "stays",
            Self::Left => "left",
            Self::Notice => "notice",
            Self::Contradicts => "contradicts",
            Self::Unclear => "unclear",
        }
    }

    /// Returns `true` if the row does not show whether its person has left.
    pub const fn is_doubtful(self) -> bool {
        matches!(self, Self::Notice | Self::Contradicts | Self::Unclear)
    }
}

impl StaffTable {
    /// Returns the list with these accounts, and with the default of each rule.
    pub fn into_list(self) -> StaffList {
        let Self { staff, disabled, addresses, address_owners, rows, has_leaving_dates, .. } = self;
        StaffList {
            staff,
            disabled,
            addresses,
            address_owners,
            rows,
            has_leaving_dates,
            ..StaffList::default()
        }
    }
}

/// A row with a cell that says that its person has left.
#[derive(Debug, Serialize, ToSchema)]
pub struct LeavingRow {
    pub user: UserName,
    /// The line of the table, from 1.
    pub line: u64,
    pub cell: StaffCell,
    /// A cell that says that the person stays or is on leave; `null` if there is none.
    #[schema(required = true)]
    pub contradicted_by: Option<StaffCell>,
}

/// A cell of a staff list.
#[derive(Debug, Serialize, ToSchema)]
pub struct StaffCell {
    pub column: String,
    pub value: String,
}

impl fmt::Display for StaffCell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.value.as_str() {
            "" => write!(f, "`{}` is empty", self.column),
            value => write!(f, "`{}` is `{value}`", self.column),
        }
    }
}

/// A column that jeton cannot interpret.
#[derive(Debug, Serialize, ToSchema)]
pub struct ColumnQuestion {
    #[serde(rename = "question_type")]
    pub kind: QuestionKind,
    /// Empty for the types `user`, `header` and `domain`.
    pub column: String,
    /// Values of the column. For the type `user`, the columns to choose from.
    pub values: Vec<String>,
}

/// What jeton asks about a table.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum QuestionKind {
    /// Which column has the users?
    User,
    /// Which values of the column mark a leaver?
    Status,
    /// Does the column have leaving dates?
    LeavingDate,
    /// Is the first line, which is in `values`, a header or a user?
    Header,
    /// Should the domain of names such as the one in `values` be dropped?
    Domain,
}

/// The users to block so that only the staff has access.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct StaffPlan {
    /// The number of users who were compared: all but the blocked ones, the kept ones, those whose
    /// invitation or access has ended, and those who are spared as `pki_only`, `assigned` or `last_day`.
    pub users: usize,
    /// How many of these users the list names, in any spelling.
    pub matched: usize,
    /// The most users that the plan may block.
    pub at_most: usize,
    /// The number of users who count toward that limit.
    #[serde(default)]
    pub counted: usize,
    pub block: Vec<Leaver>,
    pub spared: Vec<SparedUser>,
    /// The blocked users whom the list names as staff. They stay blocked.
    pub listed_but_blocked: Vec<UserName>,
    /// The blocked users who are not on the staff, and whose block has left something to do.
    #[serde(default)]
    pub unfinished: Vec<UserName>,
    /// The blocked users who are not on the staff, and have a certificate that was issued after the
    /// block. It may be a newcomer's, so do not block them again without asking.
    pub reissued: Vec<UserName>,
    /// The patterns of `keep` that match no user.
    pub unused_patterns: Vec<UserName>,
    /// Why users of the PKI may be missing, or why the list was not remembered.
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
    /// Why the plan must not be carried out; `null` if it may be.
    #[schema(required = true)]
    pub refusal: Option<StaffRefusal>,
    /// The users whom no earlier list has named.
    #[serde(skip)]
    pub newly_listed: Vec<UserName>,
}

/// A user to block.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Leaver {
    pub user: UserName,
    /// `true` if the list marks the user as disabled, and `false` if it omits the user.
    pub disabled: bool,
    /// The number of the user's devices that can connect.
    pub devices: usize,
    /// The reason in words.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// The line of the row that decides; missing if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
}

/// A user who keeps access, but is not plainly on the staff or has another last day than the list.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct SparedUser {
    pub user: UserName,
    pub reason: SparingReason,
    /// The reason in words.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// The line of the row that decides; missing if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// With `typo`, the name or the address that the list has. Also with `letter_case`, if more than
    /// the case differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listed_as: Option<UserName>,
    /// With `last_day` and `earlier_last_day`, the first second without access.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<UnixSeconds>,
    /// Whether an administrator has to decide, for example because the user may have left.
    pub undone: bool,
    /// Whether the list contradicts a pattern of `keep` or a last day that an administrator has set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub warning: bool,
}

/// Why a user is spared.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SparingReason {
    /// A pattern of `keep` matches the name.
    Kept,
    /// The list has the name only in another spelling: in a letter case that fits several users, with
    /// other accents or a lost character, with or without a domain, or as an email address.
    LetterCase,
    /// The list has the name both as enabled and as disabled.
    ListedTwice,
    /// No list has had the user, who has only older certificates.
    PkiOnly,
    /// The list lacks the user, whose last day of access is still to come, as a contractor's is.
    LastDay,
    /// The list lacks the user, but has a name that matches nobody and is a typo of the user's.
    Typo,
    /// The list lacks the user, who has only older certificates and is their owner.
    Assigned,
    /// The user's row has a status that no option names, or an unreadable cell.
    UnclearRow,
    /// The list lacks the user, but has a row without a name that may be the user's.
    NamelessRow,
    /// The user is on the staff, but has a last day that is earlier than the list says.
    EarlierLastDay,
    /// The list lacks the user, but the row of another user has this user's address or a related name.
    ColleaguesAddress,
}

/// Why a plan must not be carried out.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StaffRefusal {
    /// The list names fewer than half of the users.
    FewMatches,
    /// The plan blocks more than `at_most` users.
    TooManyBlocks,
}
