//! Records minted tokens at a node.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use indicatif::ProgressBar;
use jeton_api::json::inspection::Forecast;
use jeton_api::json::records::{
    LINK_RECORDS_MAX, LinkRecord, NewLinkRecords, RECORDS_MAX, RecordedToken,
};
use jeton_core::failure::Failure;
use jeton_core::token::{AdminRole, Token};
use jeton_ledger::Note;
use jeton_mint::Minted;
use jeton_redeem::Reason;
use parking_lot::Mutex;

use crate::client::{AdminClient, ClientError};

/// The most requests under way at once. The node writes what they record to its disk together.
const WORKERS_MAX: usize = 32;

/// Fewer requests are not worth another worker.
const REQUESTS_PER_WORKER: usize = 4;

pub(crate) struct Recorder {
    node: AdminClient,
    note: Option<Note>,
}

impl Recorder {
    pub(crate) const fn new(node: AdminClient, note: Option<Note>) -> Self {
        Self { node, note }
    }

    pub(crate) const fn node(&self) -> &AdminClient {
        &self.node
    }

    /// Returns the note of the links that have none of their own.
    pub(crate) const fn note(&self) -> Option<&Note> {
        self.note.as_ref()
    }

    /// Asks what a download with the link would do, from within its network.
    pub(crate) fn inspect(&self, minted: &Minted) -> Result<Forecast, ClientError> {
        let client = minted.claims.network.map(|network| network.address());
        self.node.inspect(minted.token.as_str(), client)
    }

    /// Rejects a link that the node would refuse, as it does all links of a key that it does not trust
    /// or that is revoked. A permission that `is_given` on the command line may not be on the node yet.
    pub(crate) fn accept(
        answer: &Forecast,
        minted: &Minted,
        is_given: bool,
    ) -> Result<(), Failure> {
        if is_given && answer.refused_for() == Some(Reason::AutologinDenied) {
            return Ok(());
        }
        let Some(reason) = &answer.reason else { return Ok(()) };
        Err(Failure::say(
            format!("the service would refuse the link for {}: {reason}", minted.claims.user),
            "no link was shown; reload the service if the signing key is new, and run `jeton \
             config check` on its machine. `--unchecked` mints without this check",
        ))
    }

    /// Records the tokens of one batch, and stops at the first error. A token has the note at its
    /// place in `notes`, if there is one.
    pub(crate) fn record(
        &self,
        batch: &[Token],
        notes: &[Option<Note>],
        bar: &ProgressBar,
    ) -> Result<(), Failure> {
        let note = |at: usize| notes.get(at).and_then(Option::as_ref).or(self.note.as_ref());
        let mut requests = Vec::new();
        let mut rest = batch;
        while !rest.is_empty() {
            let first = batch.len() - rest.len();
            let alike = (first..batch.len()).take_while(|at| note(*at) == note(first));
            let (some, more) = rest.split_at(alike.take(RECORDS_MAX).count());
            requests.push((some, note(first)));
            rest = more;
        }

        let Some(first) = batch.first() else { return Ok(()) };
        let send = |(tokens, note): &(&[Token], Option<&Note>)| {
            self.node.record(tokens, *note).map(|()| tokens.len())
        };
        send_all(&requests, batch.len(), bar, send).map_err(|failure| {
            let revoke =
                format!("To revoke all: jeton revoke --batch {}", first.id().nonce.batch());
            Failure::say(failure.reason(), format!("{}. {revoke}", failure.hint()))
        })
    }

    /// Records one link with its email.
    pub(crate) fn record_email(&self, link: LinkRecord) -> Result<Vec<RecordedToken>, ClientError> {
        self.node.post(AdminRole::Operator, "records", &NewLinkRecords { links: vec![link] })
    }

    /// Records links with their details, and returns the answers in any order. Stops at the first
    /// error.
    pub(crate) fn record_links(
        &self,
        links: &[LinkRecord],
        bar: &ProgressBar,
    ) -> Result<Vec<RecordedToken>, Failure> {
        let requests: Vec<_> = links.chunks(LINK_RECORDS_MAX).collect();
        let answers = Mutex::new(Vec::new());
        send_all(&requests, links.len(), bar, |links| {
            let body = NewLinkRecords { links: links.to_vec() };
            let some: Vec<RecordedToken> = self.node.post(AdminRole::Operator, "records", &body)?;
            answers.lock().extend(some);
            Ok(links.len())
        })?;
        Ok(answers.into_inner())
    }
}

/// Sends the requests for `total` records, several at once. `send` returns how many it has recorded.
fn send_all<T: Sync>(
    requests: &[T],
    total: usize,
    bar: &ProgressBar,
    send: impl Fn(&T) -> Result<usize, ClientError> + Sync,
) -> Result<(), Failure> {
    let next = AtomicUsize::new(0);
    let recorded = AtomicUsize::new(0);
    let failed = Mutex::new(None);
    let work = || {
        while let Some(request) = requests.get(next.fetch_add(1, Ordering::Relaxed)) {
            match send(request) {
                Ok(count) => {
                    recorded.fetch_add(count, Ordering::Relaxed);
                    bar.inc(count as u64);
                }
                Err(error) => {
                    next.store(requests.len(), Ordering::Relaxed);
                    let mut failed = failed.lock();
                    *failed = Some(error);
                }
            }
        }
    };
    let workers = (requests.len() / REQUESTS_PER_WORKER).clamp(1, WORKERS_MAX);
    thread::scope(|scope| (0..workers).for_each(|_| _ = scope.spawn(work)));

    let Some(error) = failed.into_inner() else { return Ok(()) };
    let recorded = recorded.into_inner();
    Err(Failure::say(
        format!(
            "the service confirmed {recorded} of {total} records: {}",
            Failure::from(error).reason()
        ),
        "links need no record to work; `jeton list` lists the unrecorded ones from their first use on",
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::client::fake_node::FakeNode;
    use crate::samples::{mint, order};

    fn batch() -> Vec<Token> {
        let orders = [(); RECORDS_MAX + 3].map(|()| order("alice"));
        mint(&orders, 1_000).into_iter().map(|minted| minted.token).collect()
    }

    fn recorder(node: &FakeNode) -> Recorder {
        Recorder { node: node.client(), note: Some("a sheet".parse().unwrap()) }
    }

    #[test]
    fn expects_a_missing_permission_by_its_code_whatever_its_text() {
        let minted = mint(&[order("alice")], 1_000).remove(0);
        let passes = |code: &str, is_given| {
            let answer = json!({ "would": "refuse", "reason": "in other words", "code": code });
            let node = FakeNode::answering([(200, answer.to_string().as_str())]);
            Recorder::accept(&recorder(&node).inspect(&minted).unwrap(), &minted, is_given).is_ok()
        };
        assert!(passes("autologin-denied", true));
        assert!(!passes("autologin-denied", false) && !passes("revoked", true));
    }

    #[test]
    fn records_every_token() {
        let node = FakeNode::answering([(200, "{}"), (200, "{}")]);
        let batch = batch();
        recorder(&node).record(&batch, &[], &ProgressBar::hidden()).unwrap();
        for (request, tokens) in node.requests().iter().zip(batch.chunks(RECORDS_MAX)) {
            let tokens: Vec<_> = tokens.iter().map(Token::as_str).collect();
            assert_eq!(request.body(), json!({ "tokens": tokens, "note": "a sheet" }));
        }
    }

    #[test]
    fn the_error_counts_what_was_recorded_and_shows_no_token() {
        let no = r#"{"error":{"code":"x","message":"the ledger is not ready","hint":"wait"}}"#;
        let node = FakeNode::answering([(200, "{}"), (503, no)]);
        let batch = batch();
        let failure = recorder(&node).record(&batch, &[], &ProgressBar::hidden()).unwrap_err();
        let message = failure.to_string();
        assert!(
            message.starts_with(
                "error: the service confirmed 25 of 28 records: the ledger is not ready\n\
                 hint: links need"
            ),
            "{message}"
        );
        assert!(message.ends_with("jeton revoke --batch 01010101"), "{message}");
        assert!(!message.contains(batch[25].as_str()));
        assert_eq!(node.requests().len(), 2);
    }
}
