//! The raw form of a setting, and its conversion to a typed value.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::str::FromStr;

use jeton_core::token::IpNetwork;
use jeton_core::token::url::PublicUrl;
use jeton_ledger::autopilot::VoterCount;
use jeton_ledger::raft::ElectionTimeout;
use toml::de::DeValue;

use crate::listeners::cluster::NodeAddress;

/// A setting as the file or a variable has it.
#[derive(Clone, Debug)]
pub(super) enum Raw<'a> {
    /// A value in the file.
    File(DeValue<'a>),
    /// The value of an environment variable, which is untyped.
    Variable(String),
}

impl Raw<'_> {
    pub(super) fn text(&self) -> Result<&str, String> {
        match self {
            Self::File(value) => value.as_str().ok_or_else(|| "must be a string in quotes".into()),
            Self::Variable(text) => Ok(text),
        }
    }
}

/// A type that a setting can have.
pub(super) trait FromSetting: Sized {
    /// Converts a setting. The error is a phrase that follows the name of the key, such as "must be
    /// true or false".
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String>;
}

impl FromSetting for String {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        raw.text().map(str::to_owned)
    }
}

impl FromSetting for PathBuf {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        match raw.text()? {
            "" => Err("must be a path, not empty".to_owned()),
            path => Ok(path.into()),
        }
    }
}

impl FromSetting for PublicUrl {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        parse(raw, "https://HOST or https://HOST:PORT, with or without a path")
    }
}

impl FromSetting for SocketAddr {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        parse(raw, "ADDRESS:PORT such as 0.0.0.0:443 or [::]:443")
    }
}

/// An address to listen on, or `off`.
pub(super) struct Switchable(pub(super) Option<SocketAddr>);

impl FromSetting for Switchable {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        match raw.text()? {
            text if text.eq_ignore_ascii_case("off") => Ok(Self(None)),
            _ => SocketAddr::from_setting(raw).map(Some).map(Self),
        }
    }
}

impl FromSetting for NodeAddress {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        parse(raw, "the HOST:PORT that other nodes connect to")
    }
}

fn parse<T: FromStr>(raw: &Raw<'_>, expected: &str) -> Result<T, String> {
    let text = raw.text()?;
    text.trim().parse().map_err(|_| format!("must be {expected}, not \"{text}\""))
}

impl FromSetting for bool {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let given = match raw {
            Raw::File(value) => value.as_bool(),
            Raw::Variable(text) => text.trim().to_ascii_lowercase().parse().ok(),
        };
        given.ok_or_else(|| "must be true or false, without quotes".to_owned())
    }
}

impl FromSetting for NonZeroU32 {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        UpTo::<{ u32::MAX }>::from_setting(raw).map(|UpTo(number)| number)
    }
}

/// A whole number from 1 to `MAX`.
pub(super) struct UpTo<const MAX: u32>(pub(super) NonZeroU32);

impl<const MAX: u32> FromSetting for UpTo<MAX> {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let digits = match raw {
            Raw::File(DeValue::Integer(number)) if number.radix() == 10 => number.as_str(),
            Raw::File(_) => return Err("must be a whole number without quotes".to_owned()),
            Raw::Variable(text) => text.trim(),
        };
        let number = digits.parse().ok().filter(|number: &NonZeroU32| number.get() <= MAX);
        number.map(Self).ok_or_else(|| format!("must be a whole number from 1 to {MAX}"))
    }
}

impl FromSetting for ElectionTimeout {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let millis = NonZeroU32::from_setting(raw).ok();
        millis.and_then(|millis| Self::from_millis(millis.get().into())).ok_or_else(|| {
            let (min, max) = Self::MILLIS.into_inner();
            format!("must be a whole number from {min} to {max}, without quotes")
        })
    }
}

impl FromSetting for VoterCount {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let count = NonZeroU32::from_setting(raw).ok().and_then(|count| Self::new(count.get()));
        count.ok_or_else(|| "must be 3 or 5, without quotes".to_owned())
    }
}

impl FromSetting for Vec<IpNetwork> {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let network =
            |text: &String| text.parse().map_err(|why| format!("contains \"{text}\": {why}"));
        list(raw, "192.0.2.0/24")?.iter().map(network).collect()
    }
}

/// Host names without a port.
#[derive(Default)]
pub(super) struct HostNames(pub(super) Vec<String>);

impl FromSetting for HostNames {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let names = list(raw, "admin.example.com")?;
        // With a port of its own, a name is no address with another one.
        let is_name = |name: &String| format!("{name}:1").parse::<NodeAddress>().is_ok();
        match names.iter().find(|name| !is_name(name)) {
            Some(other) => Err(format!("contains \"{other}\": expected a name without a port")),
            None => Ok(Self(names)),
        }
    }
}

/// Returns `names`, unless one of them is not among the `known` names of problems.
pub(super) fn problem_names(names: Vec<String>, known: &[&str]) -> Result<Vec<String>, String> {
    let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) else {
        return Ok(names);
    };
    let near = known.iter().min_by_key(|name| strsim::levenshtein(name, unknown)).unwrap_or(&"");
    Err(format!(
        "contains {unknown:?}, which is not the name of a problem: did you mean \"{near}\"?"
    ))
}

/// Returns the elements of a list, or a single text as a list.
pub(super) fn one_or_many(raw: &Raw<'_>, example: &str) -> Result<Vec<String>, String> {
    list(raw, example).or_else(|why| raw.text().map(|one| vec![one.to_owned()]).map_err(|_| why))
}

/// Returns the elements of a list, which a variable separates with commas.
pub(super) fn list(raw: &Raw<'_>, example: &str) -> Result<Vec<String>, String> {
    match raw {
        Raw::File(value) => value
            .as_array()
            .and_then(|list| {
                list.iter().map(|one| one.get_ref().as_str().map(Into::into)).collect()
            })
            .ok_or_else(|| format!("must be a list such as [\"{example}\"]")),
        Raw::Variable(text) if text.trim().is_empty() => Ok(Vec::new()),
        Raw::Variable(text) => Ok(text.split(',').map(|one| one.trim().to_owned()).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variable<T: FromSetting>(text: &str) -> Result<T, String> {
        T::from_setting(&Raw::Variable(text.to_owned()))
    }

    #[test]
    fn converts_variables_to_every_type() {
        assert_eq!(variable::<bool>("true"), Ok(true));
        assert!(variable::<bool>("yes").is_err());
        assert_eq!(variable::<NonZeroU32>("7").map(NonZeroU32::get), Ok(7));
        assert!(variable::<NonZeroU32>("-7").is_err());
        assert_eq!(variable::<Vec<IpNetwork>>("192.0.2.0/24, ::1").unwrap().len(), 2);
        assert_eq!(variable::<Vec<IpNetwork>>(""), Ok(Vec::new()));
        assert!(variable::<Vec<IpNetwork>>("192.0.2.1/24").is_err());
        assert!(variable::<PathBuf>("").is_err());
        let HostNames(names) = variable("admin.example.com, node1").unwrap();
        assert_eq!(names, ["admin.example.com", "node1"]);
        assert!(variable::<HostNames>("node1:8444").is_err());
        assert!(variable::<HostNames>("https://node1").is_err());
    }
}
