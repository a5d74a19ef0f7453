//! Whether a table writes the day or the month first. Pure.
//!
//! `03/04/2027` has two readings, but not in a table that also has `25/04/2027`. One program has written
//! all its columns, and the few leaving dates alone seldom show the order.

use super::cell_rows::TableLine;

#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum DayOrder {
    DayFirst,
    MonthFirst,
}

/// A date whose first two numbers are the day and the month, in any order.
pub(super) struct SlashDate<'a> {
    first: u8,
    second: u8,
    /// The year, and any time after it.
    rest: &'a str,
}

impl DayOrder {
    /// Returns `None` if no date shows an order, or if the dates show both.
    pub(super) fn find<'a>(lines: impl Iterator<Item = TableLine<'a>>) -> Option<Self> {
        let mut found = None;
        for line in lines {
            for order in line.cells.iter().filter_map(|cell| SlashDate::parse(cell)?.order()) {
                if *found.get_or_insert(order) != order {
                    return None;
                }
            }
        }
        found
    }
}

impl<'a> SlashDate<'a> {
    /// Parses `03/04/2027` or `3-4-27`.
    pub(super) fn parse(cell: &'a str) -> Option<Self> {
        let mut parts = cell.splitn(3, ['/', '-']);
        let (first, second) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        // The length of the year tells a date from the number of a room or an employee.
        let rest = parts.next()?;
        let year_len = rest.bytes().take_while(u8::is_ascii_digit).count();
        matches!(year_len, 2 | 4).then_some(Self { first, second, rest })
    }

    /// Returns the date with periods, which only the order day, month, year has.
    pub(super) fn with_periods(&self, order: DayOrder) -> String {
        let (day, month) = match order {
            DayOrder::DayFirst => (self.first, self.second),
            DayOrder::MonthFirst => (self.second, self.first),
        };
        format!("{day:02}.{month:02}.{}", self.rest)
    }

    const fn order(&self) -> Option<DayOrder> {
        match (self.first, self.second) {
            (13..=31, 1..=12) => Some(DayOrder::DayFirst),
            (1..=12, 13..=31) => Some(DayOrder::MonthFirst),
            _ => None,
        }
    }
}
