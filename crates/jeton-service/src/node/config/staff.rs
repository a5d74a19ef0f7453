//! `[staff]`.

use std::time::Duration;

use jeton_api::json::staff::{ANSWERS_MAX, KEEP_MAX};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::expiry::Expiry;
use jeton_tables::staff_table::StaffColumns;

use super::document::Settings;
use super::error::Origin;
use super::setting::{FromSetting, Raw, one_or_many};
use crate::jobs::StaffSettings;

/// An export from Friday morning is still accepted on the Monday of a long weekend.
const MAX_AGE: Duration = Duration::from_hours(4 * 24);

const NEEDS: [(&str, &str); 14] = [
    ("staff.keep", "staff.file"),
    ("staff.invite", "staff.file"),
    ("staff.block_missing", "staff.file"),
    ("staff.max_age", "staff.file"),
    ("staff.start_date_column", "staff.file"),
    ("staff.user_column", "staff.file"),
    ("staff.drop_domain", "staff.file"),
    ("staff.no_header", "staff.file"),
    ("staff.worksheet", "staff.file"),
    ("staff.status_column", "staff.file"),
    ("staff.leaving_date_column", "staff.file"),
    ("staff.ignore_column", "staff.file"),
    ("staff.active", "staff.status_column"),
    ("staff.leaving", "staff.status_column"),
];

/// Reads the section. Call this before `[mail]` and `[sign_in]` are read.
pub(super) fn read(settings: &mut Settings<'_>) -> Option<StaffSettings> {
    settings.check_needs(&NEEDS);
    let invite = invite(settings);
    let mut cells = |key| settings.take(key).map(|Cells(cells)| cells).unwrap_or_default();
    let columns = StaffColumns {
        active: cells("staff.active"),
        leaving: cells("staff.leaving"),
        leaving_dates: cells("staff.leaving_date_column"),
        ignored: cells("staff.ignore_column"),
        status: settings.take("staff.status_column"),
        includes_disabled: false,
    };
    let file = settings.take_path("staff.file");
    let staff = StaffSettings {
        file: file.clone().unwrap_or_default(),
        keep: settings.take("staff.keep").map(|KeptNames(names)| names).unwrap_or_default(),
        invite,
        block_missing: settings.take("staff.block_missing").unwrap_or_default(),
        max_age: settings.take("staff.max_age").map_or(Some(MAX_AGE), |ListAge(age)| age),
        start_date_column: settings.take("staff.start_date_column"),
        user_column: settings.take("staff.user_column"),
        drop_domain: settings.take("staff.drop_domain").unwrap_or_default(),
        no_header: settings.take("staff.no_header").unwrap_or_default(),
        worksheet: settings.take("staff.worksheet"),
        columns,
    };
    file.map(|_| staff)
}

fn invite(settings: &mut Settings<'_>) -> bool {
    const KEY: &str = "staff.invite";
    let origin = settings.origin(KEY);
    let invites = settings.take(KEY).unwrap_or_default();
    if invites && settings.origin("sign_in.users") != Origin::Nowhere {
        let what = "`staff.invite` cannot be combined with `sign_in.users`, because a link would \
                    bypass the provider";
        settings.fault(KEY, origin, what);
    } else if invites && settings.origin("mail.from") == Origin::Nowhere {
        settings.fault(
            KEY,
            origin,
            "`staff.invite` needs [mail], with `mail.from` and `mail.host`",
        );
    }
    invites
}

/// Headings or values of a table.
struct Cells(Vec<String>);

impl FromSetting for Cells {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let cells = one_or_many(raw, "Active")?;
        if cells.len() > ANSWERS_MAX {
            return Err(format!("must have at most {ANSWERS_MAX} values"));
        }
        Ok(Self(cells))
    }
}

struct KeptNames(Vec<UserName>);

impl FromSetting for KeptNames {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let patterns = one_or_many(raw, "router-*")?;
        if patterns.len() > KEEP_MAX {
            return Err(format!("must have at most {KEEP_MAX} patterns"));
        }
        let parse = |text: &String| text.parse().map_err(|why| format!("contains {text:?}: {why}"));
        patterns.iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

struct ListAge(Option<Duration>);

impl FromSetting for ListAge {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let text = raw.text()?.trim();
        if text.eq_ignore_ascii_case("never") {
            return Ok(Self(None));
        }
        let span = text.parse().ok().filter(|expiry| matches!(expiry, Expiry::After(_)));
        let seconds = span.and_then(|span| span.seconds_from(UnixSeconds::new(0)).ok());
        let age = seconds.map(|seconds| Self(Some(Duration::from_secs(seconds.into()))));
        age.ok_or_else(|| format!("must be a span such as \"4d\", or \"never\", not {text:?}"))
    }
}
