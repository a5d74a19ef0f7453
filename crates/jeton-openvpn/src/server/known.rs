//! Which options OpenVPN has, and which of them jeton reads. Pure.
//!
//! An option that OpenVPN 2.6 and 2.7 do not know is noted and skipped: older and patched versions
//! have others, and run.

use std::collections::{HashMap, HashSet};
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use jeton_core::profile::server::syntax::{ConfigLine, ConfigOption, RefusedLine};

/// The form of an option that jeton reads.
struct OptionForm {
    arguments: RangeInclusive<usize>,
    may_be_inline: bool,
    keys_on_name: bool,
}

/// Each option, with its form if jeton reads it.
static OPTIONS: LazyLock<HashMap<&str, Option<OptionForm>>> = LazyLock::new(|| {
    let mut options = HashMap::new();
    let mut section = "";
    for line in include_str!("options.txt").lines().filter(|line| !line.starts_with('#')) {
        match line.split_whitespace().collect::<Vec<_>>().as_slice() {
            [heading] if heading.starts_with('[') => section = *heading,
            [name, least, most, inline @ ..] if section != "[none]" => {
                let form = OptionForm {
                    arguments: least.parse().unwrap_or(0)..=most.parse().unwrap_or(0),
                    may_be_inline: !inline.is_empty(),
                    keys_on_name: section == "[name]",
                };
                options.insert(*name, Some(form));
            }
            names => options.extend(names.iter().map(|name| (*name, None))),
        }
    }
    options
});

/// Returns `true` if OpenVPN 2.6 or 2.7 has an option of this name.
pub(super) fn is_known(name: &str) -> bool {
    OPTIONS.contains_key(name)
}

/// Returns `true` if an option of this name may key on the common name.
pub(super) fn may_key_on_name(name: &str) -> bool {
    matches!(OPTIONS.get(name), Some(Some(form)) if form.keys_on_name)
}

/// Keeps the options that jeton reads and OpenVPN applies, and returns the lines of the options
/// that neither 2.6 nor 2.7 has. Another version may have them, so they are not an error.
///
/// Rejects an option that jeton reads and that has a wrong form, unless OpenVPN is told to skip it.
pub(super) fn sift(options: &mut Vec<ConfigOption>) -> Result<Vec<ConfigLine>, RefusedLine> {
    let mut unknown = Vec::new();
    let mut ignored = HashSet::new();
    let mut ignores_all = false;

    for option in std::mem::take(options) {
        match (option.name(), option.arg(0), option.arg(1)) {
            ("ignore-unknown-option", ..) => ignored.extend(option.args().map(str::to_owned)),
            ("setenv", Some("FORWARD_COMPATIBLE"), Some("1")) => ignores_all = true,
            _ => {}
        }

        let may_be_skipped = option.is_optional || ignores_all || ignored.contains(option.name());
        match OPTIONS.get(option.name()) {
            None if !may_be_skipped => unknown.push(option.place),
            None | Some(None) => {}
            Some(Some(form)) if !form.arguments.contains(&option.args().count()) => {
                if !may_be_skipped {
                    return Err(option.refused(&arguments(&form.arguments)));
                }
            }
            Some(Some(form)) if option.is_inline && !form.may_be_inline => {
                return Err(option.refused("cannot be an inline block"));
            }
            Some(Some(_)) => options.push(option),
        }
    }
    Ok(unknown)
}

fn arguments(range: &RangeInclusive<usize>) -> String {
    match (*range.start(), *range.end()) {
        (_, 0) => "takes no argument".to_owned(),
        (1, 1) => "takes one argument; put quotes around an argument with spaces".to_owned(),
        (least, most) => format!("takes {least} to {most} arguments"),
    }
}
