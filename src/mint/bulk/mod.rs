//! Many links at once: from the lines of a table ([`orders_csv`]), in parts, and onto a [`sheet`].

pub mod fuzzing;
pub(crate) mod orders_csv;
mod repeated_users;
pub(crate) mod sheet;
mod spreadsheet;

use std::iter;

use self::orders_csv::OrderRow;
use crate::failure::Failure;
use crate::mint::{Minted, Minter};
use crate::os::random;
use crate::token::{Batch, UnixSeconds};

/// How many links are minted together.
const PART_LEN: usize = 1_000;

/// Some links of a batch.
#[derive(Default)]
pub(crate) struct MintedPart {
    pub(crate) links: Vec<Minted>,
    /// For each link, its cells in the columns that jeton does not know.
    pub(crate) other_cells: Vec<Vec<String>>,
}

/// The links of one batch, in parts.
pub(crate) type MintedParts<'a> = Box<dyn Iterator<Item = Result<MintedPart, Failure>> + Send + 'a>;

/// Mints each part when it is asked for, so that any number of links needs little memory.
pub(crate) fn mint_in_parts(
    minter: &Minter,
    mut rows: impl Iterator<Item = Result<OrderRow, Failure>>,
    batch: Batch,
    now: UnixSeconds,
) -> impl Iterator<Item = Result<MintedPart, Failure>> {
    let mut next = move || {
        let (orders, other_cells): (Vec<_>, _) =
            rows.by_ref().take(PART_LEN).collect::<Result<_, _>>()?;
        let links = minter.mint(&orders, batch, now, random::fill)?;
        Ok((!links.is_empty()).then_some(MintedPart { links, other_cells }))
    };
    iter::from_fn(move || next().transpose())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mint::tests::{minter, order};

    #[test]
    fn all_parts_are_of_one_batch_and_keep_the_order_and_the_cells() {
        let names = || (0..=PART_LEN).map(|number| number.to_string());
        let rows = names().map(|name| Ok((order(&name), vec![name])));
        let (minter, batch) = (minter(), Batch([1; 4]));
        let parts =
            mint_in_parts(&minter, rows, batch, UnixSeconds::new(1_000)).map(Result::unwrap);
        let found = parts.flat_map(|part| part.links.into_iter().zip(part.other_cells));
        let found = found.map(|(Minted { claims, .. }, cells)| {
            (claims.nonce.batch(), claims.user.to_string(), cells)
        });
        assert!(found.eq(names().map(|name| (batch, name.clone(), vec![name]))));
    }
}
