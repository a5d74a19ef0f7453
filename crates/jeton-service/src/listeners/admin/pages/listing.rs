//! What all lists share: a search, an order, pages, and addresses that keep these.

use std::cmp::Reverse;
use std::num::NonZeroUsize;

use actix_web::HttpRequest;
use serde::Deserialize;

use super::error::PageError;
use super::link::{Section, link};
use super::query::{parse_optional, parse_query};
use super::search::{Search, check_length, folded, instead_of_link};

/// The most rows of a table on one page.
pub(super) const ROWS: usize = 50;

#[derive(Default, Deserialize)]
#[serde(default)]
struct ListingQuery {
    q: String,
    /// The word of a column, after a `-` for descending order.
    sort: String,
    page: String,
}

/// A column by which a list of `T` can be sorted.
pub(super) struct SortColumn<T> {
    /// The order that a first click on the column gives.
    usual: ListOrder,
    value: fn(&T) -> SortValue,
}

/// What a row is sorted by.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum SortValue {
    Number(u64),
    Text(String),
}

#[derive(Clone, Copy, Default, Eq, PartialEq)]
struct ListOrder {
    column: &'static str,
    is_descending: bool,
}

/// The header of a column.
pub(super) struct ColumnHeader {
    pub(super) title: &'static str,
    /// The address of the list sorted by this column; `None` if it cannot be.
    pub(super) address: Option<String>,
    /// The value of `aria-sort`, if the list is sorted by this column.
    pub(super) direction: Option<&'static str>,
}

/// How the reader looks at a list. The default is for a table that cannot be sorted.
#[derive(Default)]
pub(super) struct Listing {
    path: &'static str,
    /// The search as it was typed.
    pub(super) q: String,
    pub(super) search: Search,
    /// The parameters that the reader chooses in the form.
    choices: Vec<(&'static str, String)>,
    /// The parameters with which another page has led here, such as one user.
    scope: Vec<(&'static str, String)>,
    /// The usual order of each column. The first is that of the list.
    orders: Vec<ListOrder>,
    order: ListOrder,
    /// Counted from 1.
    pub(super) page: usize,
    pub(super) pages: usize,
}

impl<T> SortColumn<T> {
    pub(super) const fn ascending(column: &'static str, value: fn(&T) -> SortValue) -> Self {
        Self { usual: ListOrder { column, is_descending: false }, value }
    }

    pub(super) const fn descending(column: &'static str, value: fn(&T) -> SortValue) -> Self {
        Self { usual: ListOrder { column, is_descending: true }, value }
    }
}

impl SortValue {
    /// Returns a value that sorts `text` whatever its letter case and accents.
    pub(super) fn from_text(text: &str) -> Self {
        Self::Text(folded(text))
    }
}

impl ListOrder {
    fn parse(text: &str, orders: &[Self]) -> Option<Self> {
        let word = text.strip_prefix('-').unwrap_or(text);
        let usual = orders.iter().find(|order| order.column == word)?;
        Some(Self { is_descending: word != text, ..*usual })
    }
}

impl Listing {
    /// Reads `q`, `sort` and `page` from a request for the list of `section`.
    pub(super) fn new<T>(
        request: &HttpRequest,
        section: Section,
        columns: &[SortColumn<T>],
    ) -> Result<Self, PageError> {
        let ListingQuery { q, sort, page } = parse_query(request)?;
        let q = instead_of_link(&q).unwrap_or(q);
        check_length(&q, section)?;
        let page: Option<NonZeroUsize> = parse_optional(&page, "page", section)?;

        let orders: Vec<_> = columns.iter().map(|column| column.usual).collect();
        let order = if sort.is_empty() {
            orders.first().copied()
        } else {
            ListOrder::parse(&sort, &orders)
        };
        let Some(order) = order else {
            let words: Vec<_> = orders.iter().map(|order| order.column).collect();
            let what = format!("order: expected one of {}", words.join(", "));
            return Err(PageError::query(what, section));
        };
        Ok(Self {
            path: section.path,
            search: Search::new(&q),
            q,
            orders,
            order,
            page: page.map_or(1, NonZeroUsize::get),
            ..Self::default()
        })
    }

    /// Adds a parameter that the reader chooses in the form.
    pub(super) fn with_choice(mut self, name: &'static str, value: &str) -> Self {
        self.choices.push((name, value.to_owned()));
        self
    }

    /// Adds a parameter with which another page has led here, unless its value is empty.
    pub(super) fn with_scope(mut self, name: &'static str, value: &str) -> Self {
        if !value.is_empty() {
            self.scope.push((name, value.to_owned()));
        }
        self
    }

    /// Sorts `rows`, and returns those of the page. A page beyond the end becomes the last one.
    pub(super) fn arrange<'a, T>(
        &mut self,
        columns: &[SortColumn<T>],
        mut rows: Vec<&'a T>,
    ) -> Vec<&'a T> {
        if let Some(column) = columns.iter().find(|one| one.usual.column == self.order.column) {
            // In the usual order, rows with the same value stay as they come.
            if column.usual.is_descending {
                rows.sort_by_cached_key(|row| Reverse((column.value)(row)));
            } else {
                rows.sort_by_cached_key(|row| (column.value)(row));
            }
            if column.usual != self.order {
                rows.reverse();
            }
        }
        self.pages = rows.len().div_ceil(ROWS).max(1);
        self.page = self.page.clamp(1, self.pages);
        rows.into_iter().skip((self.page - 1) * ROWS).take(ROWS).collect()
    }

    /// Returns `true` if a search or a scope may leave out rows.
    pub(super) const fn is_narrowed(&self) -> bool {
        !self.search.is_empty() || !self.scope.is_empty()
    }

    pub(super) fn header(&self, column: &str, title: &'static str) -> ColumnHeader {
        let is_descending = self.order.is_descending;
        let is_sorted = self.order.column == column;
        let usual = self.orders.iter().find(|order| order.column == column).copied();
        let reversed = ListOrder { is_descending: !is_descending, ..self.order };
        let next = usual.map(|usual| if is_sorted { reversed } else { usual });
        let direction = if is_descending { "descending" } else { "ascending" };
        ColumnHeader {
            title,
            address: next.map(|order| self.address(&self.scope, order, 1)),
            direction: (usual.is_some() && is_sorted).then_some(direction),
        }
    }

    /// Returns the parameters that the form keeps without showing them.
    pub(super) fn hidden_fields(&self) -> Vec<(&'static str, String)> {
        let sort = Some(("sort", self.sort_word(self.order))).filter(|(_, word)| !word.is_empty());
        self.scope.iter().cloned().chain(sort).collect()
    }

    pub(super) fn previous_page(&self) -> Option<String> {
        (self.page > 1).then(|| self.address(&self.scope, self.order, self.page - 1))
    }

    pub(super) fn next_page(&self) -> Option<String> {
        (self.page < self.pages).then(|| self.address(&self.scope, self.order, self.page + 1))
    }

    /// Returns the address of the list without its scope, if it has one.
    pub(super) fn without_scope(&self) -> Option<String> {
        (!self.scope.is_empty()).then(|| self.address(&[], self.order, 1))
    }

    /// Returns the address of the list with `value` for the choice `name`.
    pub(super) fn choosing(&self, name: &str, value: &str) -> String {
        let mut query = self.parameters(&self.scope);
        query.retain(|(other, _)| *other != name);
        query.push((name, value));
        link(self.path, &query)
    }

    fn address(&self, scope: &[(&'static str, String)], order: ListOrder, page: usize) -> String {
        let sort = self.sort_word(order);
        let page = if page > 1 { page.to_string() } else { String::new() };
        let mut query = self.parameters(scope);
        query.extend([("sort", sort.as_str()), ("page", page.as_str())]);
        link(self.path, &query)
    }

    fn parameters<'a>(&'a self, scope: &'a [(&'static str, String)]) -> Vec<(&'a str, &'a str)> {
        let given = scope.iter().chain(&self.choices).map(|(name, value)| (*name, value.as_str()));
        given.chain([("q", self.q.as_str())]).collect()
    }

    /// Returns the value of `sort` for `order`. It is empty for the usual order of the list.
    fn sort_word(&self, order: ListOrder) -> String {
        if self.orders.first() == Some(&order) {
            return String::new();
        }
        format!("{}{}", if order.is_descending { "-" } else { "" }, order.column)
    }
}
