//! Records each email of `jeton mint --mail` before it is sent, and its outcome afterwards. Then corrects
//! the addresses that a table no longer contains.

use std::collections::{BTreeMap, HashMap};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;
use jeton_ledger::Note;
use jeton_service::api::tokens::{CORRECTED_MAX, EarlierLink, LinkRecord, RecordedToken};
use jeton_service::mail::journal::Addressee;
use jeton_service::mail::recipients::{Posting, PostingState};
use jeton_service::mail::run::LinkKeeper;
use jeton_service::node::config::Config;

use super::known_links::KnownLinks;
use super::service::{MintService, remark_unrecorded};
use super::stored_addresses;
use crate::cli::command::address_change;
use crate::cli::terminal::output;

/// What one run has told the service.
pub(super) struct EmailRecords<'a> {
    service: &'a MintService,
    /// The note of each row that has one of its own. A resumed row gets another link, so its ID is no key.
    notes: HashMap<Addressee, Note>,
    /// The address that the service has stored for each user who has got an email.
    pub(super) stored: HashMap<UserName, MailAddress>,
    /// The links that went to a wrong address.
    earlier: BTreeMap<UserName, Vec<EarlierLink>>,
    /// The first error of the service, after which this run leaves it alone.
    failure: Option<Failure>,
}

impl<'a> EmailRecords<'a> {
    pub(super) fn new(service: &'a MintService, notes: HashMap<Addressee, Note>) -> Self {
        Self { service, notes, stored: HashMap::new(), earlier: BTreeMap::new(), failure: None }
    }

    fn record(&mut self, posting: &Posting, record: LinkRecord) {
        let claims = &posting.minted.claims;
        // The service would refuse an expired link, and the run does not send one.
        if self.failure.is_some() || claims.expires_at() <= SystemClock.now() {
            return;
        }
        let note =
            self.notes.get(&posting.addressee).or_else(|| self.service.recorder.note()).cloned();
        let language = posting.to.language.map(|language| language.to_string());
        match self.service.recorder.record_email(LinkRecord { note, language, ..record }) {
            Ok(answers) => answers.into_iter().for_each(|answer| self.learn(answer)),
            Err(error) => self.failure = Some(error.into()),
        }
    }

    fn learn(&mut self, RecordedToken { user, stored_email, earlier_links, .. }: RecordedToken) {
        if !earlier_links.is_empty() {
            self.earlier.entry(user.clone()).or_default().extend(earlier_links);
        }
        self.stored.extend(stored_email.map(|address| (user, address)));
    }

    /// Corrects the addresses of a table that is `known`, and reports the result. With `config`, offers to
    /// revoke the devices from wrong addresses. Fails if the service has failed and is required.
    pub(super) fn complete(
        &mut self,
        postings: &[Posting],
        known: Option<&KnownLinks>,
        config: Option<&Config>,
    ) -> Result<(), Failure> {
        if let Some(known) = known {
            self.correct(postings, known);
        }
        for (user, links) in &self.earlier {
            address_change::warn_of_use(user, links);
        }
        let mut result = Ok(());
        for (user, links) in &self.earlier {
            let reported = address_change::report(user, links);
            result = result.and(reported);
        }
        if let Some(config) = config {
            let (links, node) = (self.earlier.values().flatten(), self.service.recorder.node());
            let offered = address_change::offer_revocation(links, node, config);
            result = result.and(offered);
        }
        match self.failure.take() {
            Some(failure) if self.service.is_required => return Err(failure),
            Some(failure) => remark_unrecorded(&failure),
            None => {}
        }
        result
    }

    /// Records the emails that an earlier run has sent without the service. Corrects the addresses of
    /// each user all of whose emails the mail server has accepted.
    fn correct(&mut self, postings: &[Posting], known: &KnownLinks) {
        let mut by_user = BTreeMap::<_, Vec<_>>::new();
        for posting in postings {
            let claims = &posting.minted.claims;
            by_user.entry(&claims.user).or_default().push(posting);
            if matches!(posting.state, PostingState::SentBefore { .. })
                && posting.has_sent_link()
                && !known.is_sent(&claims.user, claims.nonce)
            {
                self.record(posting, posting.result());
            }
        }

        for (user, postings) in by_user {
            let sent = postings.iter().find(|posting| posting.has_sent_link());
            let Some(sent) = sent.filter(|_| postings.iter().all(|it| it.is_sent())) else {
                continue;
            };
            for wrong in known.wrong_addresses(user).chunks(CORRECTED_MAX) {
                let corrects = wrong.to_vec();
                self.record(sent, LinkRecord { corrects, ..LinkRecord::new(&sent.minted.token) });
            }
            if let Some(other) = known.address_of_others(user) {
                let cause = format!(
                    "an earlier link for {user} went to {other}, which the table now has for another user"
                );
                let command = stored_addresses::correction(user, &sent.to.address);
                let remedy = format!("if that was a mistake: {command}");
                output::report(&Problem::warning(cause).with_remedy(remedy));
            }
        }
    }
}

impl LinkKeeper for EmailRecords<'_> {
    fn reserve(&mut self, posting: &Posting) -> Result<bool, Failure> {
        self.record(posting, posting.announcement());
        match &self.failure {
            Some(cause) if self.service.is_required => Err(Failure::say(
                format!("cannot record an email: {}", cause.reason()),
                cause.hint(),
            )),
            Some(_) | None => Ok(true),
        }
    }

    fn settle(&mut self, posting: &mut Posting) -> Result<(), Failure> {
        self.record(posting, posting.result());
        Ok(())
    }
}
