//! An argument whose values are those of a type of another crate.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

/// Returns the parser that accepts each of `values` as `describe` names it.
pub(super) fn one_of<T>(
    values: &'static [T],
    describe: fn(T) -> PossibleValue,
) -> impl TypedValueParser<Value = T>
where
    T: Copy + Send + Sync + 'static,
{
    let names = PossibleValuesParser::new(values.iter().copied().map(describe));
    names.try_map(move |name| {
        let value = values.iter().copied().find(|value| describe(*value).matches(&name, false));
        value.ok_or("is not one of the possible values")
    })
}
