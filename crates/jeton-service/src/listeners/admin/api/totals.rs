//! The lengths of lists of tokens.
//!
//! A count looks at every token, so a count per page would make a long list take quadratic time.
//! The number from a large ledger is therefore kept until the next page is requested.

use std::cell::RefCell;
use std::collections::VecDeque;

use jeton_ledger::{TokenPage, TokenQuery};
use tokio::task::yield_now;

use crate::listeners::admin::AdminListener;

/// The most lists whose lengths are kept. A list whose length was dropped is counted again.
const KEPT_MAX: usize = 64;

/// A count of at most this many scans is repeated for each page, so that it is always current.
const CHEAP_SCANS_MAX: usize = 10;

/// The queries of the pages that clients request next, each with the length of its list.
#[derive(Default)]
pub(super) struct Totals(RefCell<VecDeque<(TokenQuery, usize)>>);

impl Totals {
    /// Returns the length of the list of which `query` selected `page`.
    pub(super) async fn list_len(
        &self,
        listener: &AdminListener,
        query: TokenQuery,
        page: &TokenPage,
    ) -> usize {
        if query.after.is_none() && page.next.is_none() {
            return page.tokens.len();
        }
        let query = TokenQuery { limit: usize::MAX, ..query };
        let (total, is_costly) = match self.take(&query) {
            Some(total) => (total, true),
            None => count(listener, TokenQuery { after: None, ..query.clone() }).await,
        };
        if is_costly && page.next.is_some() {
            let mut kept = self.0.borrow_mut();
            kept.truncate(KEPT_MAX - 1);
            kept.push_front((TokenQuery { after: page.next, ..query }, total));
        }
        total
    }

    /// Removes the newest length that was kept for `query`.
    fn take(&self, query: &TokenQuery) -> Option<usize> {
        let mut kept = self.0.borrow_mut();
        let at = kept.iter().position(|(next, _)| next == query)?;
        kept.remove(at).map(|(_, total)| total)
    }
}

/// Returns how many tokens match, and whether counting was costly. Other requests continue meanwhile.
async fn count(listener: &AdminListener, mut query: TokenQuery) -> (usize, bool) {
    let now = listener.service.now();
    let mut total = 0;
    let mut scans = 0;
    loop {
        let page = listener.service.ledger.tokens(&query, now);
        total += page.tokens.len();
        scans += 1;
        query.after = page.next;
        if query.after.is_none() {
            return (total, scans > CHEAP_SCANS_MAX);
        }
        yield_now().await;
    }
}
