//! Whether a column writes the day or the month first. Pure.
//!
//! `03/04/2027` has two readings, but not in a column that also has `25/04/2027`.

use std::collections::BTreeMap;

use super::cell_rows::TableLine;

/// The order of the dates in each column that shows one.
pub(super) struct DayOrders(BTreeMap<usize, DayOrder>);

#[derive(Clone, Copy, Eq, PartialEq)]
enum DayOrder {
    DayFirst,
    MonthFirst,
    /// The column has both orders, so it decides nothing.
    Mixed,
}

/// A date whose first two numbers are the day and the month, in any order.
pub(super) struct SlashDate<'a> {
    first: u8,
    second: u8,
    /// The year, and any time after it.
    rest: &'a str,
}

impl DayOrders {
    pub(super) fn find<'a>(lines: impl Iterator<Item = TableLine<'a>>) -> Self {
        let mut orders = BTreeMap::new();
        for line in lines {
            for (column, cell) in line.cells.iter().enumerate() {
                if let Some(order) = SlashDate::parse(cell).and_then(|date| date.order()) {
                    let known = orders.entry(column).or_insert(order);
                    if *known != order {
                        *known = DayOrder::Mixed;
                    }
                }
            }
        }
        Self(orders)
    }

    /// Returns `date` with periods, which only the order day, month, year has. Returns `None` if
    /// `column` shows no order.
    pub(super) fn resolve(&self, column: usize, date: &SlashDate<'_>) -> Option<String> {
        let (day, month) = match self.0.get(&column)? {
            DayOrder::DayFirst => (date.first, date.second),
            DayOrder::MonthFirst => (date.second, date.first),
            DayOrder::Mixed => return None,
        };
        Some(format!("{day:02}.{month:02}.{}", date.rest))
    }
}

impl<'a> SlashDate<'a> {
    /// Parses `03/04/2027` or `3-4-27`.
    pub(super) fn parse(cell: &'a str) -> Option<Self> {
        let mut parts = cell.splitn(3, ['/', '-']);
        let (first, second) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let rest = parts.next().filter(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))?;
        Some(Self { first, second, rest })
    }

    const fn order(&self) -> Option<DayOrder> {
        match (self.first, self.second) {
            (13..=31, 1..=12) => Some(DayOrder::DayFirst),
            (1..=12, 13..=31) => Some(DayOrder::MonthFirst),
            _ => None,
        }
    }
}
