//! What the export of a directory says about an entry: whether it is a person, and whether the
//! account is disabled. All names and values here are in the form that [`key`] returns.

use super::cell_rows::TableLine;
use super::column_names::{self, is_in, key};
use super::status_words::sounds_like_leaver;

/// The columns that can mark an account as disabled.
const MARKS: [(DisabledMark, &str); 6] = [
    // Entra ID, Get-ADUser, Keycloak, SCIM.
    (DisabledMark::False, "enabled accountenabled isenabled active isactive aktiviert aktiv"),
    // The Microsoft 365 admin center, Entra ID's template, Exchange, Google's API, JumpCloud.
    (
        DisabledMark::True,
        "blockcredential anmeldeinformationenblockieren blocksignin blocksignin(yes/no) \
         signinblocked isdeleted disabled accountdisabled suspended archived",
    ),
    // Google Workspace, Google Groups, Okta, JumpCloud.
    (
        DisabledMark::Status,
        "status userstatus accountstatus signinstatus memberstatus groupstatus oktauserstatus \
         userstate",
    ),
    (DisabledMark::State, "state"),
    (DisabledMark::AccountControl, "useraccountcontrol"),
    (DisabledMark::DeletionTime, "softdeletiontimestamp deleteddatetime"),
];

/// The states of a current user in the exports that the manual names. The account may be new, locked
/// by wrong passwords, or waiting for a new password.
const CURRENT: &str = "activated staged provisioned recovery lockedout passwordexpired \
    passwordreset pendinguseraction pendingactivation pending invited member manager owner";

/// The states of a disabled account.
const DISABLED: &str = "disabled inactive suspended archived deprovisioned deactivated deleted \
    blocked banned deaktiviert inaktiv";

/// A spreadsheet translates true and false when it saves an export again.
const TRUE: &str = "true wahr vrai verdadero verdadeiro vero waar prawda sant";
const FALSE: &str = "false falsch faux falso onwaar fa\u{142}sz falskt";

/// Further values of a column that answers a question. PostgreSQL prints `t` and `f`.
const YES: &str = "yes y t 1 x ja oui";
const NO: &str = "no n f 0 nein non";

/// The flag `ACCOUNTDISABLE` in Active Directory's `userAccountControl`.
const ACCOUNT_DISABLE: u32 = 0x2;

/// The columns with the type of an entry: in Google Workspace, Entra ID and Active Directory.
const TYPE_COLUMNS: &str = "membertype objecttype @odatatype objectclass";

/// The types that are neither a person nor a group.
const OBJECTS: &str = "device computer contact orgcontact serviceprincipal organizationalunit \
    container foreignsecurityprincipal msdsgroupmanagedserviceaccount cbcmbrowser";

/// The columns that only a group has filled: in Entra ID and in Google's API.
const GROUP_COLUMNS: &str = "securityenabled directmemberscount";

/// What a table says about an account. Of several columns, the greatest state counts.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum AccountState {
    /// No column marks the account as disabled.
    Enabled,
    /// A column such as `enabled` or `status` has a value that jeton does not know.
    Unclear,
    Disabled,
}

/// What an entry of a directory is.
pub(super) enum DirectoryEntry {
    Person,
    /// A group, whose members the table may lack.
    Group,
    /// A device, a contact or the like.
    Other,
}

/// How a column says that an account is disabled.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum DisabledMark {
    False,
    True,
    /// One of [`DISABLED`].
    Status,
    /// The same, or a part of an address.
    State,
    /// A number with [`ACCOUNT_DISABLE`].
    AccountControl,
    /// The time at which the account was deleted.
    DeletionTime,
}

/// The positions of the columns that describe an entry.
pub(super) struct AccountColumns {
    user: usize,
    marks: Vec<(usize, DisabledMark)>,
    plain_status: Option<usize>,
    entry_type: Option<usize>,
    group_only: Option<usize>,
    /// Whether this is JumpCloud's report of groups, in which an empty group has a line.
    lists_empty_groups: bool,
}

impl AccountColumns {
    /// Finds the columns among `names`. The users are in the column `user`.
    pub(super) fn find(names: &[String], user: usize) -> Self {
        let keys: Vec<_> = names.iter().map(|name| key(name)).collect();
        let find = |among| column_names::find(among, &keys);
        let marks = keys.iter().enumerate().filter_map(|(at, key)| {
            let (mark, _) = MARKS.iter().find(|(_, names)| is_in(names, key))?;
            Some((at, *mark))
        });

        // A table that was written for jeton may list machines and customers on purpose.
        let is_export = keys.get(user).is_some_and(|key| key != "user");
        let is_gam_member_list = ["group", "role", "type"].iter().all(|name| find(name).is_some());
        let entry_type = match (is_export, is_gam_member_list) {
            (false, _) => None,
            (true, true) => find("type"),
            (true, false) => find(TYPE_COLUMNS),
        };
        Self {
            user,
            marks: marks.collect(),
            plain_status: find("status"),
            entry_type,
            group_only: find(GROUP_COLUMNS),
            lists_empty_groups: find("usergroupname").is_some(),
        }
    }

    /// Returns the columns that can mark an account as disabled.
    pub(super) fn marking(&self) -> impl Iterator<Item = usize> {
        self.marks.iter().map(|(at, _)| *at)
    }

    pub(super) fn mark(&self, column: usize) -> Option<DisabledMark> {
        self.marks.iter().find(|(at, _)| *at == column).map(|(_, mark)| *mark)
    }

    /// Returns the column headed `Status`. Unlike `Enabled` or `Account status`, it may be about the
    /// employment, and so run ahead of a leaving date or lag behind it.
    pub(super) const fn plain_status(&self) -> Option<usize> {
        self.plain_status
    }

    /// Stops reading the columns for which `is_forgotten` returns `true`.
    pub(super) fn forget_marks(&mut self, is_forgotten: impl Fn(usize) -> bool) {
        self.marks.retain(|(at, _)| !is_forgotten(*at));
        self.plain_status.take_if(|at| is_forgotten(*at));
    }

    pub(super) const fn has_entry_types(&self) -> bool {
        self.entry_type.is_some()
    }

    pub(super) fn state(&self, line: &TableLine<'_>) -> AccountState {
        let states = self.marks.iter().map(|(at, mark)| (*mark, mark.read(line.cell(Some(*at)))));
        let states = states.filter(|read| *read != (DisabledMark::State, AccountState::Unclear));
        let states = states.map(|(_, state)| state);
        states.max().unwrap_or(AccountState::Enabled)
    }

    /// Returns a column that marks the account in `line` as disabled, and a plain status only if there
    /// is no other.
    pub(super) fn disabling_column(&self, line: &TableLine<'_>) -> Option<usize> {
        let is_disabled = |(at, mark): &&(usize, DisabledMark)| {
            mark.read(line.cell(Some(*at))) == AccountState::Disabled
        };
        let disabling = self.marks.iter().filter(is_disabled);
        let found = disabling.min_by_key(|(at, _)| self.plain_status == Some(*at));
        found.map(|(at, _)| *at)
    }

    pub(super) fn entry(&self, line: &TableLine<'_>) -> DirectoryEntry {
        // The last word counts in `#microsoft.graph.group` and in `top;person;user;computer`.
        let entry_type = line.cell(self.entry_type).rsplit(['.', ';']).next().unwrap_or_default();
        // `CUSTOMER` is Google's member for everyone in the organization.
        if entry_type.eq_ignore_ascii_case("group")
            || entry_type == "CUSTOMER"
            || !line.cell(self.group_only).is_empty()
        {
            return DirectoryEntry::Group;
        }

        let user = line.cell(Some(self.user));
        let names_no_one = || user.is_empty() && !line.text.contains('@');
        let is_empty_group =
            self.lists_empty_groups && (names_no_one() || user.eq_ignore_ascii_case("no users"));
        if is_empty_group || is_in(OBJECTS, &key(entry_type)) {
            return DirectoryEntry::Other;
        }
        DirectoryEntry::Person
    }
}

impl DisabledMark {
    pub(super) fn read(self, cell: &str) -> AccountState {
        if cell.is_empty() {
            return AccountState::Enabled;
        }
        let (word, reason) = cell.split_once([' ', '(']).unwrap_or((cell, ""));
        let word = key(word);
        let is_disabled = match self {
            _ if is_in(DISABLED, &word) => Some(true),
            _ if is_in("enabled active allowed", &word) => Some(false),
            Self::False => answer(&word).map(|is_enabled| !is_enabled),
            Self::True => answer(&word),
            Self::Status | Self::State if is_in(FALSE, &word) => Some(true),
            Self::Status | Self::State => {
                (is_in(TRUE, &word) || is_in(CURRENT, &key(cell))).then_some(false)
            }
            Self::AccountControl => {
                // pandas writes `514.0` if the column has an empty cell.
                let flags = cell.strip_suffix(".0").unwrap_or(cell).parse::<u32>();
                flags.ok().map(|flags| flags & ACCOUNT_DISABLE != 0)
            }
            Self::DeletionTime => Some(cell.contains(|c: char| c.is_ascii_digit())),
        };

        // `Suspended (by admin)` is disabled, but `Inactive (parental leave)` may not be.
        let has_reason = self != Self::DeletionTime && reason.contains(char::is_alphabetic);
        let has_left = has_reason && sounds_like_leaver(reason);
        match is_disabled {
            Some(true) if !has_reason || has_left || reason.contains("admin") => {
                AccountState::Disabled
            }
            Some(false) if !has_left => AccountState::Enabled,
            Some(_) | None => AccountState::Unclear,
        }
    }
}

/// Returns the answer in a cell such as `Yes` or `false`.
pub(super) fn answer(cell: &str) -> Option<bool> {
    let word = &key(cell);
    if is_in(TRUE, word) || is_in(YES, word) {
        Some(true)
    } else if is_in(FALSE, word) || is_in(NO, word) {
        Some(false)
    } else {
        None
    }
}
