//! Chooses the column of the users by the names of the columns. The values in a column can raise a
//! question, but never choose another column.

use super::account_state::AccountColumns;
use super::appearance::Appearance;
use super::cell_rows::{TableLine, TableLines};
use super::column_names::{EMAIL, IDENTIFIER, LOGIN, is_in, is_okta_report, key, may_be_user};
use super::people::{LineKind, People, user_name};
use super::table_error::TableError;

/// The number of lines by which a column is judged to have display names.
const SAMPLE_LEN: usize = 1_000;

/// Returns the column of the users in the header `names`, which is in `line` above `body`; `None`
/// if no column has a known name.
pub(super) fn choose(
    line: u64,
    names: &[String],
    keys: &[String],
    body: &TableLines<'_>,
    is_user: Option<&dyn Fn(&str) -> bool>,
) -> Result<Option<usize>, TableError> {
    let [mut named_user, logins, emails, identifiers] =
        ["user", LOGIN, EMAIL, IDENTIFIER].map(|among| positions(among, keys));
    if is_okta_report(keys) {
        named_user.clear();
    }
    let ranks = [&named_user, &logins, &emails, &identifiers];
    let Some((&best, equals)) = ranks.iter().find_map(|columns| columns.split_first()) else {
        return Ok(None);
    };
    let candidates = names.iter().zip(keys).filter(|(_, key)| may_be_user(key));
    let mut candidates: Vec<_> = candidates.map(|(name, _)| name.clone()).collect();

    if named_user.is_empty() {
        // A login wins over an address, unless the login is a different address.
        let is_contradicted = !logins.is_empty()
            && !emails.is_empty()
            && body.clone().flatten().any(|line| has_other_address(&line, best, &emails));
        if !equals.is_empty() || is_contradicted {
            return Err(TableError::SeveralUsers { line, candidates, columns: names.to_vec() });
        }
    }

    // `user` in lower case is jeton's own name for the column, and a user's name may have blanks.
    let column = names.get(best).cloned().unwrap_or_default();
    let is_deliberate = column == "user" && logins.is_empty();
    candidates.retain(|name| key(name) != key(&column));
    if !is_deliberate
        && !candidates.is_empty()
        && let Some(example) = display_name(names, best, body.clone())
        && !is_user.is_some_and(|is_user| is_user(&example))
    {
        return Err(TableError::DisplayNames { column, example, candidates });
    }
    Ok(Some(best))
}

/// Returns an example if at least half of the people in `body` have a name of several words in the
/// column `user`, such as `Mira Holt`.
pub(super) fn display_name(header: &[String], user: usize, body: TableLines<'_>) -> Option<String> {
    let accounts = AccountColumns::find(header, user);
    let appearance = Appearance::default();
    let mut example = None;
    let mut people = 0;
    let mut display_names = 0;

    let lines = People::new(body, header, user, &accounts, &appearance);
    for (line, kind) in lines.take(SAMPLE_LEN).flatten() {
        if !matches!(kind, LineKind::Person) {
            continue;
        }
        people += 1;
        let name = user_name(line.cell(Some(user)));
        if name.contains(char::is_whitespace) {
            display_names += 1;
            example.get_or_insert_with(|| name.to_owned());
        }
    }
    if display_names * 2 >= people { example } else { None }
}

fn positions(among: &str, keys: &[String]) -> Vec<usize> {
    keys.iter().enumerate().filter(|(_, key)| is_in(among, key)).map(|(at, _)| at).collect()
}

/// Returns `true` if the column `login` has an address, and one of `emails` has a different one.
fn has_other_address(line: &TableLine<'_>, login: usize, emails: &[usize]) -> bool {
    let login = user_name(line.cell(Some(login)));
    let mut emails = emails.iter().map(|at| user_name(line.cell(Some(*at))));
    login.contains('@')
        && emails.any(|email| !email.is_empty() && !email.eq_ignore_ascii_case(login))
}
