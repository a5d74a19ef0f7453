//! Decides what a run of `jeton mint --mail` does besides sending. Pure.

use std::collections::{BTreeMap, HashSet};

use jeton_access::people::address_correction::AddressCorrection;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{EmailOutcome, Note, TokenState};
use jeton_mail::journal::{Addressee, Journal, JournaledLink};

use super::known_links::{KnownLinks, ListedAddresses, listed_addresses, wrong_recipient};

/// A user, and an address that the user's link is to be emailed to.
pub(crate) type EmailRow = (UserName, MailAddress);

#[derive(Default)]
pub(crate) struct MailingPlan {
    /// The links that only the journal has, or whose email only the journal knows to be sent, each with
    /// its recorded note. They are recorded first, so that a correction finds them.
    pub(super) unrecorded: Vec<(JournaledLink, Option<Note>)>,
    pub(crate) corrections: BTreeMap<UserName, PlannedCorrection>,
    /// The users whose address was corrected after an earlier run, while their rows have not changed.
    /// They get no email, because that would undo the correction.
    pub(crate) outdated: BTreeMap<UserName, OutdatedRow>,
    /// The links of the rows that the table no longer has.
    pub(crate) strays: Vec<StrayLink>,
    /// The number of emails that are to be sent.
    pub(crate) emails: usize,
}

pub(crate) struct PlannedCorrection {
    /// The address to store.
    pub(crate) right: MailAddress,
    /// The stored address, if it is another.
    pub(crate) former: Option<MailAddress>,
    /// The wrong addresses of a user who has several right ones. `None` means all but `right`.
    pub(super) wrong: Option<Vec<MailAddress>>,
}

pub(crate) struct OutdatedRow {
    pub(crate) listed: MailAddress,
    pub(crate) stored: MailAddress,
}

pub(crate) struct StrayLink {
    pub(crate) link: JournaledLink,
    pub(crate) is_used: bool,
}

/// A table, as a run finds it.
pub(crate) struct MailedTable<'a> {
    /// The rows whose users get a link.
    pub(crate) rows: &'a [EmailRow],
    /// All rows, including those that are skipped.
    pub(crate) listed: Vec<EmailRow>,
    /// Whether the rows that were sent before are sent again.
    pub(crate) starts_over: bool,
}

impl MailingPlan {
    /// Plans one email to an address from the command line. A user who has a device may only want
    /// a link at a second address, so this corrects only the address of a user without one.
    pub(crate) fn for_one((user, to): &EmailRow, known: &KnownLinks) -> Self {
        let listed = AddressCorrection::to([to]);
        let correction = PlannedCorrection::new(user, to, &listed, known, &[], true);
        let correction = correction.filter(|_| !known.has_device(user));
        Self {
            corrections: correction.map(|it| (user.clone(), it)).into_iter().collect(),
            ..Self::default()
        }
    }

    /// Plans a run for `table`, and drops from `journal` the links that the run replaces. `known` is
    /// `None` without the service.
    pub(crate) fn for_table(
        MailedTable { rows, listed, starts_over }: MailedTable<'_>,
        journal: &mut Journal,
        known: Option<&KnownLinks>,
        now: UnixSeconds,
    ) -> Self {
        let listed = listed_addresses(listed);
        let journaled = journal.unexpired_links(now);
        let has_new_row = rows.iter().any(|(user, to)| !journal.has_tried(user, to));
        let strays = journaled.iter().filter_map(|it| stray(it, &listed, known, has_new_row));
        let mut plan = Self { strays: strays.collect(), ..Self::default() };

        if let Some(known) = known {
            plan.unrecorded = journaled.iter().filter_map(|it| unrecorded(it, known)).collect();
            plan.compare_addresses(rows, &listed, journal, known);
            plan.forget_replaced(rows, &listed, journal, known, starts_over);
        }

        let addressees = Addressee::of_rows(rows.iter().map(|(user, to)| (user, to)));
        let unsent = addressees.iter().filter(|it| !journal.is_sent(it)).map(Addressee::user);
        plan.emails = unsent.filter(|user| !plan.outdated.contains_key(*user)).count();
        plan
    }

    /// Finds the users whose address the table corrects, and those whose rows are outdated.
    fn compare_addresses(
        &mut self,
        rows: &[EmailRow],
        listed: &ListedAddresses,
        journal: &Journal,
        known: &KnownLinks,
    ) {
        let mut addresses = BTreeMap::<_, Vec<_>>::new();
        for (user, to) in rows {
            addresses.entry(user).or_default().push(to);
        }
        let mut unknown = BTreeMap::<_, Vec<_>>::new();
        for (link, _) in self.unrecorded.iter().filter(|(_, note)| note.is_none()) {
            unknown.entry(link.addressee.user()).or_default().push(link);
        }

        for (user, addresses) in addresses {
            let (Some(first), Some(listed)) = (addresses.first(), listed.get(user)) else {
                continue;
            };
            let unknown = unknown.get(user).map_or(&[][..], Vec::as_slice);
            // A run that has recorded its links has also stored its address. If the stored address
            // is now one that this table never had, somebody has changed it since.
            if let Some(stored) = known.stored_address(user)
                && listed.rejects(stored)
                && !journal.has_tried(user, stored)
                && unknown.is_empty()
                && addresses.iter().all(|to| journal.has_tried(user, to))
            {
                let row = OutdatedRow { listed: (*first).clone(), stored: stored.clone() };
                self.outdated.insert(user.clone(), row);
            } else {
                let is_stored = |to| known.stored_address(user).is_some_and(|it| it.is_same(to));
                let is_news =
                    addresses.iter().any(|&to| !journal.has_tried(user, to) && !is_stored(to));
                let planned = PlannedCorrection::new(user, first, listed, known, unknown, is_news);
                self.corrections.extend(planned.map(|planned| (user.clone(), planned)));
            }
        }
    }

    /// Drops from `journal` the links that this run replaces.
    fn forget_replaced(
        &self,
        rows: &[EmailRow],
        listed: &ListedAddresses,
        journal: &mut Journal,
        known: &KnownLinks,
        starts_over: bool,
    ) {
        let due: HashSet<_> = rows.iter().map(|(user, _)| user).collect();
        journal.forget(|user, id, is_sent| {
            if self.outdated.contains_key(user) || !due.contains(user) {
                return false;
            }
            let revoked = known.find(user, id).filter(|link| link.state == TokenState::Revoked);
            let Some((revoked, listed)) = revoked.zip(listed.get(user)) else {
                return is_sent && starts_over;
            };
            // A revocation by hand stands, but not one by a correction that the table has taken back.
            let mut misdirected = known.of(user).filter(|it| wrong_recipient(it, listed).is_some());
            !is_sent
                || starts_over
                || misdirected.any(|it| it.refusal.is_none() || it.issued_at > revoked.issued_at)
        });
    }
}

impl PlannedCorrection {
    /// Returns `None` if there is nothing to correct. `unknown` are the links of `user` that the
    /// service does not have yet. A link that cannot deliver again counts only if an address
    /// `is_news`, so that it is reported once.
    fn new(
        user: &UserName,
        right: &MailAddress,
        listed: &AddressCorrection,
        known: &KnownLinks,
        unknown: &[&JournaledLink],
        is_news: bool,
    ) -> Option<Self> {
        let open =
            known.of(user).filter(|link| link.state.has_uses() || (is_news && link.used > 0));
        let unknown = unknown.iter().filter(|link| listed.is_misdirected(&link.to, link.outcome));
        let former = known.stored_address(user).filter(|stored| !stored.is_same(right));

        let mut wrong: Vec<_> = open.filter_map(|link| wrong_recipient(link, listed)).collect();
        wrong.extend(unknown.map(|link| &link.to));
        wrong.extend(former.filter(|former| listed.rejects(former)));
        let mut seen = HashSet::new();
        wrong.retain(|address| seen.insert(address.mailbox()));

        let has_several = matches!(listed, AddressCorrection::Right(all) if all.len() > 1);
        (former.is_some() || !wrong.is_empty()).then(|| Self {
            right: right.clone(),
            former: former.cloned(),
            wrong: has_several.then(|| wrong.into_iter().cloned().collect()),
        })
    }
}

/// Returns `link` with its recorded note, if the journal knows more about it than the service does.
fn unrecorded(link: &JournaledLink, known: &KnownLinks) -> Option<(JournaledLink, Option<Note>)> {
    let recorded = known.find(link.addressee.user(), link.id());
    let outcome = recorded.and_then(|it| it.email.as_ref()).map(|email| email.outcome);
    let is_complete =
        outcome.is_some_and(|it| it == EmailOutcome::Sent || link.outcome != EmailOutcome::Sent);
    (!is_complete).then(|| (link.clone(), recorded.map(|it| it.note.clone())))
}

/// Returns `link` if the table has lost its row, and a stranger may have it.
fn stray(
    link: &JournaledLink,
    listed: &ListedAddresses,
    known: Option<&KnownLinks>,
    has_new_row: bool,
) -> Option<StrayLink> {
    let user = link.addressee.user();
    if listed.get(user).is_some_and(|listed| !listed.is_misdirected(&link.to, link.outcome)) {
        return None;
    }
    let recorded = known.and_then(|known| known.find(user, link.id()));
    // Rows may be deleted once they are done. A used link is suspect only if correcting its address
    // would have renamed its user, and the table has a row that may be that correction.
    let is_used = recorded.is_some_and(|it| it.used > 0 && it.state != TokenState::Revoked)
        && has_new_row
        && !listed.contains_key(user)
        && is_named_by(user, &link.to);
    let works = recorded.is_none_or(|it| it.refusal.is_none());
    (works || is_used).then(|| StrayLink { link: link.clone(), is_used })
}

/// Returns `true` if `user` is `address`, with or without its domain.
fn is_named_by(user: &UserName, address: &MailAddress) -> bool {
    let user = user.as_str().to_lowercase();
    user == address.mailbox() || user == address.parts().0.to_lowercase()
}
