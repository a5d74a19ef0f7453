//! Pages of the lists of tokens and of downloads. They have the reserved name of `jeton doctor` only
//! if the query asks for it.

use jeton_access::people::download_last_seen;
use jeton_api::json::downloads::{DownloadInfo, DownloadList};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{DownloadQuery, ListedToken, TokenPage, TokenQuery};
use tokio::task::yield_now;

use super::Service;

/// A certificate that expires within this many seconds expires soon: 21 days, so that its user has
/// time to open a new link.
pub(crate) const SOON_S: u64 = 21 * 86_400;

impl Service {
    /// Returns as many tokens as `query` allows, if there are so many, and where the next page
    /// starts, if it has any.
    pub async fn tokens(&self, query: TokenQuery) -> TokenPage {
        self.tokens_where(query, |_| true).await
    }

    /// Returns tokens as [`tokens`](Self::tokens) does, but only those that are `wanted`.
    pub(crate) async fn tokens_where(
        &self,
        query: TokenQuery,
        wanted: impl Fn(&ListedToken) -> bool,
    ) -> TokenPage {
        let now = self.now();
        let (tokens, next) = page(query.after, query.limit, |after, limit| {
            let mut page = self.ledger.tokens(&TokenQuery { after, limit, ..query.clone() }, now);
            page.tokens.retain(&wanted);
            (page.tokens, page.next)
        })
        .await;
        TokenPage { tokens, next }
    }

    /// Returns as many downloads as `query` allows, in the same way.
    pub async fn downloads(&self, query: DownloadQuery) -> DownloadList {
        let now = self.now();
        let (downloads, next) = page(query.after, query.limit, |after, limit| {
            let query = DownloadQuery { after, limit, ..query.clone() };
            let page = self.ledger.downloads(&query, now);
            (page.downloads, page.next)
        })
        .await;

        let state = self.ledger.copy().state;
        let clients = self.people_sources.connections.names();
        let has_plain_names = self.people_sources.settings.load().has_plain_names;
        let info = |record| {
            let saved = self.activity.last_seen.get(&record);
            let last_seen = download_last_seen(&record, &state, &clients, saved, has_plain_names);
            DownloadInfo::from_record(record, last_seen)
        };
        DownloadList { downloads: downloads.into_iter().map(info).collect(), next }
    }

    /// Returns how many downloads have a valid certificate, and how many of these expire soon.
    pub(crate) fn count_downloads(&self) -> (usize, usize) {
        let now = self.now();
        let state = self.ledger.copy().state;
        let until = |until| state.downloads().count(now, until);
        (until(UnixSeconds::new(u64::MAX)), until(now.plus(SOON_S)))
    }
}

/// Returns up to `limit` items of a list, and where the next page starts, if it has any. `scan`
/// returns some of the items after a position, and where it stopped.
async fn page<T, C: Copy>(
    after: Option<C>,
    limit: usize,
    scan: impl Fn(Option<C>, usize) -> (Vec<T>, Option<C>),
) -> (Vec<T>, Option<C>) {
    let (items, next) = fill(after, limit, &scan).await;
    let has_more = next.is_some() && !fill(next, 1, &scan).await.0.is_empty();
    if has_more { (items, next) } else { (items, None) }
}

/// Scans the list until the page is full or the list ends. Other requests continue meanwhile.
async fn fill<T, C: Copy>(
    after: Option<C>,
    limit: usize,
    scan: impl Fn(Option<C>, usize) -> (Vec<T>, Option<C>),
) -> (Vec<T>, Option<C>) {
    let (mut items, mut next) = scan(after, limit);
    while next.is_some() && items.len() < limit {
        yield_now().await;
        let (more, rest) = scan(next, limit - items.len());
        items.extend(more);
        next = rest;
    }
    (items, next)
}
