//! Tells the service about a run of `jeton mint --mail`: first what only the journal has, then the
//! corrections, and then each email before and after it is sent.

use std::collections::{BTreeMap, HashMap, HashSet};

use jeton_api::json::people::NewUserSettings;
use jeton_api::json::records::{CORRECTED_MAX, EarlierLink, LinkRecord, RecordedToken};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, UserName};
use jeton_ledger::Note;
use jeton_mail::journal::{Addressee, JournaledLink};
use jeton_mail::recipients::Posting;
use jeton_mail::run::LinkKeeper;
use jeton_mint::Minter;

use super::plan::{MailingPlan, PlannedCorrection};
use crate::client::ClientError;
use crate::client::recording::Recorder;

/// What one run has told the service.
pub(crate) struct EmailRecords<'a> {
    recorder: &'a Recorder,
    /// Whether an email is sent only once it is recorded.
    is_required: bool,
    minter: &'a Minter,
    plan: &'a MailingPlan,
    /// The note of each row that has one of its own. A resumed row gets another link, so its ID is no key.
    notes: HashMap<Addressee, Note>,
    /// The address that the service has stored for each user who has got an email.
    pub(crate) stored: HashMap<UserName, MailAddress>,
    /// The users whose address is corrected, each with the links that went to a wrong address.
    pub(crate) corrected: BTreeMap<UserName, Vec<EarlierLink>>,
    /// For each user who has got an email, the used links that went to other addresses.
    pub(crate) used_elsewhere: BTreeMap<UserName, Vec<EarlierLink>>,
    /// The links whose latest state the service does not have.
    missed: HashSet<Nonce>,
    /// Why the last of them is not recorded.
    failure: Option<ClientError>,
}

impl<'a> EmailRecords<'a> {
    pub(crate) fn new(
        recorder: &'a Recorder,
        is_required: bool,
        minter: &'a Minter,
        plan: &'a MailingPlan,
        notes: HashMap<Addressee, Note>,
    ) -> Self {
        Self {
            recorder,
            is_required,
            minter,
            plan,
            notes,
            stored: HashMap::new(),
            corrected: BTreeMap::new(),
            used_elsewhere: BTreeMap::new(),
            missed: HashSet::new(),
            failure: None,
        }
    }

    /// Returns `true` if a correction has dealt with `link`.
    pub(crate) fn has_corrected(&self, link: &JournaledLink) -> bool {
        self.corrected.contains_key(link.addressee.user()) && !self.missed.contains(&link.id())
    }

    /// Tries again to record the emails that the service has missed, because it may be back by now.
    pub(crate) fn complete(&mut self, postings: &[Posting]) -> Result<(), Failure> {
        let tried = postings.iter().filter(|it| it.has_sent_link() || it.error().is_some());
        for posting in tried {
            if self.missed.contains(&posting.minted.claims.nonce)
                && !self.record(posting, posting.result())
            {
                break;
            }
        }
        let failure = self.failure.take().filter(|_| !self.missed.is_empty());
        failure.map_or(Ok(()), |error| Err(error.into()))
    }

    /// Records an email of this run. Returns `false` if that has failed.
    fn record(&mut self, posting: &Posting, record: LinkRecord) -> bool {
        let claims = &posting.minted.claims;
        // The service would refuse an expired link, and the run does not send one.
        if claims.expires_at() <= SystemClock.now() {
            return true;
        }
        let note = self.note_of(&posting.addressee);
        let language = posting.to.language.map(|language| language.to_string());
        if let Some(answer) = self.post(claims.nonce, LinkRecord { note, language, ..record }) {
            self.stored.extend(answer.stored_email.map(|address| (claims.user.clone(), address)));
            self.used_elsewhere.insert(claims.user.clone(), answer.used_elsewhere);
        }
        !self.missed.contains(&claims.nonce)
    }

    fn record_journaled(&mut self, link: &JournaledLink, recorded_note: Option<&Note>) {
        let Some(token) = link.token(self.minter) else {
            self.missed.insert(link.id());
            return;
        };
        let record = LinkRecord {
            note: recorded_note.cloned().or_else(|| self.note_of(&link.addressee)),
            mailed_to: Some(link.to.clone()),
            outcome: Some(link.outcome),
            ..LinkRecord::new(&token)
        };
        self.post(link.id(), record);
    }

    /// Sends `record`, and returns the answer unless that has failed.
    fn post(&mut self, id: Nonce, record: LinkRecord) -> Option<RecordedToken> {
        match self.recorder.record_email(record) {
            Ok(mut answers) => {
                self.missed.remove(&id);
                answers.pop()
            }
            Err(error) => {
                self.missed.insert(id);
                self.failure = Some(error);
                None
            }
        }
    }

    fn note_of(&self, addressee: &Addressee) -> Option<Note> {
        self.notes.get(addressee).or_else(|| self.recorder.note()).cloned()
    }

    fn correct(&mut self, user: &UserName, planned: &PlannedCorrection) -> Result<(), ClientError> {
        let requests = match planned.wrong.as_deref() {
            None => vec![None],
            Some([]) => vec![Some(Vec::new())],
            Some(wrong) => wrong.chunks(CORRECTED_MAX).map(|some| Some(some.to_vec())).collect(),
        };
        for corrects in requests {
            let email = Some(Some(planned.right.clone()));
            let new = NewUserSettings { email, corrects, ..NewUserSettings::default() };
            let changed = self.recorder.node().set_user(user, &new)?;
            self.corrected.entry(user.clone()).or_default().extend(changed.earlier_links);
        }
        Ok(())
    }
}

impl LinkKeeper for EmailRecords<'_> {
    fn begin(&mut self) -> Result<(), Failure> {
        let plan = self.plan;
        for (link, note) in &plan.unrecorded {
            self.record_journaled(link, note.as_ref());
        }
        for (user, planned) in &plan.corrections {
            self.correct(user, planned).map_err(|error| {
                let cause = Failure::from(error);
                let what = format!("cannot correct the address of {user}: {}", cause.reason());
                Failure::say(what, cause.hint())
            })?;
        }
        Ok(())
    }

    fn reserve(&mut self, posting: &Posting) -> Result<bool, Failure> {
        if !self.record(posting, posting.announcement())
            && self.is_required
            && let Some(cause) = self.failure.take().map(Failure::from)
        {
            let what = format!("cannot record an email: {}", cause.reason());
            return Err(Failure::say(what, cause.hint()));
        }
        Ok(true)
    }

    fn settle(&mut self, posting: &mut Posting) -> Result<(), Failure> {
        self.record(posting, posting.result());
        Ok(())
    }
}
