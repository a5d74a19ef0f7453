//! The arguments of options, as values with their lines. Pure.

use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigLine, ConfigOption, RefusedLine};
use serde::{Deserialize, Serialize};

/// A value, and the line that decides it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Located<T> {
    pub value: T,
    pub place: ConfigLine,
}

pub(super) fn located<T>(option: &ConfigOption, value: T) -> Located<T> {
    Located { value, place: option.place.clone() }
}

/// Returns what `parse` makes of the last option with one of these names. OpenVPN refuses a wrong
/// line even if a correct line follows, so this function parses each.
pub(super) fn last_parsed<T>(
    list: &OptionList,
    names: &[&str],
    parse: impl Fn(&ConfigOption) -> Result<T, RefusedLine>,
) -> Result<Option<T>, RefusedLine> {
    list.all(names).try_fold(None, |_, option| parse(option).map(Some))
}

/// Returns what `parse` makes of the last option `name`, and ignores the earlier lines.
pub(super) fn map_last<T>(
    list: &OptionList,
    name: &str,
    parse: impl FnOnce(&ConfigOption) -> Result<T, RefusedLine>,
) -> Result<Option<T>, RefusedLine> {
    list.last(&[name]).map(parse).transpose()
}

/// Returns the last line with the option `name`.
pub(super) fn line(list: &OptionList, name: &str) -> Option<ConfigLine> {
    list.last(&[name]).map(|option| option.place.clone())
}

/// Returns the first argument of the last option `name`.
pub(super) fn text(list: &OptionList, name: &str) -> Option<Located<String>> {
    list.last(&[name]).map(|option| located(option, option.value().to_owned()))
}

/// Returns the number in the last option `name` as `positive_atoi` of OpenVPN 2.6 reads it: the
/// leading digits, or 0.
pub(super) fn number(list: &OptionList, name: &str) -> Option<Located<u32>> {
    let option = list.last(&[name])?;
    let text = option.value().trim_start();
    let digits = text.strip_prefix('+').unwrap_or(text).split(|c: char| !c.is_ascii_digit()).next();
    Some(located(option, digits.and_then(|digits| digits.parse().ok()).unwrap_or(0)))
}
