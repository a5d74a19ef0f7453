//! Carries out each step with the decisions of the service, and notes what the administrator meant.

use jeton_api::json::owners::{NewOwner, OwnerQuestionKind};
use jeton_api::json::renewals::{RenewalQuery, RenewalReason};
use jeton_api::json::staff::StaffList;
use jeton_api::json::ways_in::Verdict;
use jeton_api::names::{NameQuestion, NameSource, ResolvedName};
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;
use jeton_ledger::{
    AccessChange, Command, DeviceId, DeviceRef, DownloadRule, EmailOutcome, EmailUpdate, Note,
    RegistryChange, Revocation, RevocationCause, TokenRecord,
};
use jeton_tables::fates::Fate;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::TestCaseResult;

use super::world::{Credential, Link, Order, World};
use super::{LOGINS, Mention, Spelling, Step};
use crate::access::decide::cases::Judged;
use crate::access::decide::files::requests_of_block;
use crate::people::address_correction::AddressCorrection;
use crate::people::assignment::{self, AssignmentError};
use crate::people::earlier_links::can_still_deliver;
use crate::people::ending::{EndingPlan, ListedLeaver};
use crate::people::keeping::KeepRules;
use crate::people::owner_changes::OwnerChanges;
use crate::people::renewal::{self, NextProfile};
use crate::people::test_support::user;
use crate::people::{ViewOf, must_be_out, staff};

const HOUR_S: u64 = 3_600;

impl World {
    /// Takes `step`. If root `is_quick`, it acts on the requests before the command ends.
    pub(super) fn take(&mut self, step: &Step, is_quick: bool) -> TestCaseResult {
        match *step {
            Step::Assign { certificate, owner, is_row, agrees } => {
                if let Some(position) = self.pick(certificate, |it| it.older.is_some()) {
                    self.assign(position, owner, is_row, agrees)?;
                }
            }
            Step::AssignAtOnce { certificate, owners, is_race } => {
                if let Some(position) = self.pick(certificate, |it| it.older.is_some()) {
                    self.assign_at_once(position, owners, is_race)?;
                }
            }
            Step::RepeatRow(row) if !self.rows.is_empty() => self.repeat_row(row),
            Step::Block { who, is_row } => self.block(who, is_row, is_quick)?,
            Step::Unblock(login) => {
                self.scene.change(AccessChange::Unblock(user(login)));
                self.blocked.remove(&user(login));
                self.withdraw_orders(&user(login));
            }
            Step::SetLastDay(who) => self.set_last_day(who)?,
            Step::RemoveLastDay(login) => {
                let change = RegistryChange::SetLastDay { user: user(login), until: None };
                self.scene.office.register(change);
                self.last_days.remove(&user(login));
                self.withdraw_orders(&user(login));
            }
            Step::Sync(spellings) => self.sync(spellings, is_quick)?,
            Step::Invite { login, is_misdirected } if !must_be_out(self.state(), &user(login)) => {
                self.mail_link(&user(login), None, is_misdirected);
            }
            Step::Renew { device, is_misdirected } => self.renew(device, is_misdirected)?,
            Step::UseLink { link, is_short } => self.use_link(link, is_short),
            Step::CorrectAddress(login) => self.correct_address(&user(login)),
            Step::ChangeAddress(login) => {
                *self.address_changes.entry(user(login)).or_default() += 1;
                self.correct_address(&user(login));
            }
            Step::RevokeDevice(device) => self.revoke_device(device, is_quick)?,
            Step::Issue(ref certificate) => self.issue(certificate),
            Step::RevokeElsewhere { certificate, in_index, in_crl } => {
                self.revoke_elsewhere(certificate, in_index, in_crl);
            }
            Step::PassTwentyHours => self.pass(20 * HOUR_S),
            Step::RepeatRow(_) | Step::Invite { .. } => {}
        }
        if is_quick {
            self.run_root();
            self.check_last_days()?;
        }
        Ok(())
    }

    /// Returns the position of one of the unexpired credentials that are `wanted`.
    fn pick(&self, index: Index, wanted: impl Fn(&Credential) -> bool) -> Option<usize> {
        let mut positions = Vec::from_iter(0..self.credentials.len());
        positions.retain(|at| {
            wanted(&self.credentials[*at]) && self.now() < self.credentials[*at].expires_at
        });
        (!positions.is_empty()).then(|| *index.get(&positions))
    }

    /// Returns the credential at `position`, and those that a command about it cannot tell from it:
    /// two PKIs may have given one user the same serial number.
    fn with_twins(&self, position: usize) -> Vec<usize> {
        let Credential { id, user, .. } = &self.credentials[position];
        let is_twin =
            |at: &usize| self.credentials[*at].id == *id && self.credentials[*at].user == *user;
        (0..self.credentials.len()).filter(is_twin).collect()
    }

    fn assign(
        &mut self,
        position: usize,
        owner: Mention,
        is_row: bool,
        agrees: bool,
    ) -> TestCaseResult {
        let login = user(owner.login);
        // jeton can notice a misspelling only of somebody whom it knows.
        let is_known = self.credentials.iter().any(|it| it.older.is_none() && it.user == login);
        let mut text = if is_known { owner.text() } else { login.clone() };
        let Some(mut asked) = self.request_owner(position, &text, is_row, true) else {
            return Ok(());
        };
        if asked.contains(&OwnerQuestionKind::NearUser) {
            if text != login {
                self.events.insert("a near owner is corrected");
            }
            text = login.clone();
            let Some(again) = self.request_owner(position, &text, is_row, true) else {
                return Ok(());
            };
            asked = again;
        }
        if !asked.is_empty() && !agrees {
            return Ok(());
        }

        let credential = &self.credentials[position];
        let former = credential.user.clone();
        if self.is_freed(credential, &login) {
            prop_assert!(asked.contains(&OwnerQuestionKind::Frees), "it is freed: {credential:?}");
            self.events.insert("an assignment frees a certificate");
        }
        self.request_owner(position, &text, is_row, false);
        self.rows.extend(is_row.then(|| (position, login.clone())));

        if former != login {
            let twins = self.with_twins(position);
            for link in self.links.iter_mut().filter(|it| it.record.user == former && !it.is_used) {
                if link.renews.is_some_and(|renewed| twins.contains(&renewed)) {
                    link.is_withdrawn = true;
                    self.events.insert("a renewal link of a former owner is revoked");
                }
            }
            self.credentials[position].orders.retain(|order| *order == Order::Named);
        }
        // Whoever has the certificate has also got its renewals, if the ledger can tell whose it is.
        let id = self.credentials[position].id;
        let is_unique = self.credentials.iter().filter(|it| it.id == id).count() == 1;
        for later in self.descendants(position) {
            let new = &mut self.credentials[later];
            new.holder = if is_unique { login.clone() } else { new.user.clone() };
        }
        let credential = &mut self.credentials[position];
        (credential.user, credential.holder) = (login.clone(), login);
        credential.older.as_mut().unwrap().has_owner = true;
        if asked.contains(&OwnerQuestionKind::Revokes) {
            credential.orders.insert(Order::Block);
            self.events.insert("an assignment revokes a certificate");
        }
        Ok(())
    }

    /// Returns `true` if `credential` would work for `owner` at a time when it now would not.
    fn is_freed(&self, credential: &Credential, owner: &UserName) -> bool {
        let end = |name: &UserName| {
            let blocked = self.blocked.contains(name).then(|| self.now());
            let last_day = self.last_days.get(name).map(|until| self.now().max(*until));
            blocked.into_iter().chain(last_day).fold(credential.expires_at, Ord::min)
        };
        self.admits(credential)
            && !self.is_revoked(credential)
            && !credential.orders.contains(&Order::Named)
            && end(&credential.user) < end(owner)
    }

    /// A script stops at any question, and the row says nothing new about who has the certificate.
    fn repeat_row(&mut self, row: Index) {
        let (position, owner) = row.get(&self.rows).clone();
        if self.request_owner(position, &owner, true, true).is_some_and(|asked| asked.is_empty()) {
            self.request_owner(position, &owner, true, false);
        } else {
            self.events.insert("an outdated row is refused");
        }
    }

    /// Lets a second administrator assign the certificate at `position` just after the first.
    fn assign_at_once(
        &mut self,
        position: usize,
        owners: [&'static str; 2],
        is_race: bool,
    ) -> TestCaseResult {
        let credential = &self.credentials[position];
        let seen = credential.older.unwrap().has_owner.then(|| credential.user.clone());
        let second = NewOwner {
            expected_owner: Some(seen.clone()),
            ..self.new_owner(position, &user(owners[1]), false)
        };
        let Ok(early) = self.plan_owner(second.clone()) else { return Ok(()) };
        let first = Mention { login: owners[0], spelling: Spelling::Exact };
        self.assign(position, first, false, true)?;

        let Credential { older, user: owner, .. } = &self.credentials[position];
        let (key, owner) = (older.unwrap().key, older.unwrap().has_owner.then(|| owner.clone()));
        let Some(owner) = owner.filter(|it| Some(it) != seen.as_ref() && *it != second.user) else {
            return Ok(());
        };
        if is_race {
            early.changes.into_iter().for_each(|change| self.scene.office.register(change));
        } else {
            prop_assert!(self.plan_owner(second).is_err(), "a stale assignment is accepted");
        }
        prop_assert_eq!(self.state().owners().get(&key), Some(&owner));
        self.events.insert("a second administrator is refused");
        Ok(())
    }

    fn new_owner(&self, position: usize, owner: &UserName, is_row: bool) -> NewOwner {
        let device = self.credentials[position].older.unwrap().key.to_string();
        NewOwner { device, user: owner.clone(), line: is_row.then_some(2), expected_owner: None }
    }

    /// Returns what `POST /api/v1/devices/owners` decides.
    fn plan_owner(&mut self, wanted: NewOwner) -> Result<OwnerChanges, AssignmentError> {
        let wanted = [wanted];
        let of = assignment::view_for(&self.view(&ViewOf::Names(Vec::new())).older, &wanted);
        let people = self.view(&of);
        let planned = assignment::plan(&people, &wanted)?;
        Ok(OwnerChanges::new(&people, &planned, self.state()))
    }

    /// Asks for an assignment, and returns the kinds of its questions, or `None` if it is refused.
    fn request_owner(
        &mut self,
        position: usize,
        owner: &UserName,
        is_row: bool,
        is_dry_run: bool,
    ) -> Option<Vec<OwnerQuestionKind>> {
        let planned = self.plan_owner(self.new_owner(position, owner, is_row)).ok()?;
        if !is_dry_run {
            planned.stale_links.iter().for_each(|link| self.revoke_link(link));
            planned.changes.into_iter().for_each(|change| self.scene.office.register(change));
        }
        Some(planned.questions.iter().map(|question| question.kind).collect())
    }

    /// Returns the present address of the person `login`, or a stranger's.
    fn address(&self, login: &UserName, is_misdirected: bool) -> MailAddress {
        let changes = self.address_changes.get(login).copied().unwrap_or_default();
        let domain = if is_misdirected { "stranger".to_owned() } else { format!("corp{changes}") };
        format!("{login}@{domain}.test").parse().unwrap()
    }

    fn revoke_link(&mut self, link: &TokenRecord) {
        let (nonce, expires_at) = (link.token.nonce, Some(link.expires_at));
        self.scene.office.apply(Command::Revoke(Revocation::Token { nonce, expires_at }));
    }

    fn resolve(&mut self, who: Mention, source: NameSource) -> ResolvedName {
        let names = [who.text()];
        let people = self.view(&ViewOf::users(&names).and_near(&names));
        people.known_users().resolve(&names[0], NameQuestion::to_end(source))
    }

    fn block(&mut self, who: Mention, is_row: bool, is_quick: bool) -> TestCaseResult {
        let plan = if is_row {
            let row = ListedLeaver { name: self.resolve(who, NameSource::Cell), fate: Fate::Staff };
            EndingPlan::of_leavers(&[row], &KeepRules::default())
        } else {
            EndingPlan::of_names(&[self.resolve(who, NameSource::Typed)], None)
        };
        let login = user(who.login);
        if who.spelling.is_consent() && plan.now.iter().any(|end| end.user == login) {
            self.order_block(&login);
        }
        if self.carry_out(&plan, is_quick) {
            prop_assert!(!self.has_access(&login, |_| true), "exit code 0, but {who:?} has access");
        } else if !plan.undone.is_empty() {
            self.events.insert("a block is left undone");
        }
        Ok(())
    }

    fn sync(&mut self, spellings: [Option<Spelling>; 4], is_quick: bool) -> TestCaseResult {
        let rows = LOGINS.into_iter().zip(spellings);
        let staff = rows.clone().filter_map(|(login, spelling)| Some(spelling?.of(login)));
        let list = StaffList { staff: staff.collect(), at_most: Some(100), ..StaffList::default() };
        let compared = staff::plan(&self.view(&ViewOf::All), &self.scene.office.state, &list);
        if compared.refusal.is_some() {
            return Ok(());
        }

        self.scene.office.register(RegistryChange::OnStaffList(compared.newly_listed.clone()));
        for (login, _) in rows.clone().filter(|(_, it)| matches!(it, Some(Spelling::Exact))) {
            let login = user(login);
            if self.has_access(&login, |_| true) && !must_be_out(self.state(), &login) {
                self.known_staff.insert(login);
            }
        }

        let plan = EndingPlan::of_staff(&compared);
        let leavers =
            Vec::from_iter(rows.filter(|(_, it)| it.is_none()).map(|(login, _)| user(login)));
        for end in &plan.now {
            let is_staff = LOGINS.contains(&end.user.as_str()) && !leavers.contains(&end.user);
            prop_assert!(!is_staff, "sync blocks {}, who is in the list", end.user);
            // The plan may also have a name such as `client1`, whose renewal has made it a user.
            self.order_block(&end.user);
            if leavers.contains(&end.user) {
                self.events.insert("sync blocks a leaver");
            }
        }
        if self.carry_out(&plan, is_quick) {
            // A certificate without an owner need not be a person's, so `sync` only remarks on it.
            let is_personal = |it: &Credential| it.older.is_none_or(|older| older.has_owner);
            let is_contractor = |name: &UserName| {
                let until = self.state().registry().access_until(name);
                until.is_some_and(|until| self.now() < until) && !self.known_staff.contains(name)
            };
            for leaver in leavers.iter().filter(|name| !is_contractor(name)) {
                prop_assert!(
                    !self.has_access(leaver, is_personal),
                    "exit code 0, but {leaver} stays"
                );
            }
        }
        Ok(())
    }

    /// Notes that the administrator wants all that `name` has now to be revoked.
    fn order_block(&mut self, name: &UserName) {
        self.blocked.insert(name.clone());
        for credential in self.credentials.iter_mut().filter(|it| it.user == *name) {
            credential.orders.insert(Order::Block);
        }
        for link in self.links.iter_mut().filter(|link| link.record.user == *name) {
            link.is_withdrawn = true;
        }
    }

    /// Notes that what is not revoked yet is to stay, if `name` has access again.
    fn withdraw_orders(&mut self, name: &UserName) {
        if !self.blocked.contains(name) && !self.is_past_last_day(name) {
            for credential in self.credentials.iter_mut().filter(|it| it.user == *name) {
                credential.orders.retain(|order| *order == Order::Named);
            }
        }
    }

    /// Records the blocks of `plan`, and returns `true` for exit code 0.
    fn carry_out(&mut self, plan: &EndingPlan, is_quick: bool) -> bool {
        let names = plan.now.iter().map(|end| &end.user).chain(&plan.unfinished);
        let names: Vec<_> = names.cloned().collect();
        let people = self.view(&ViewOf::users(&names));
        for name in &names {
            self.scene.block(name.as_str());
            for request in requests_of_block(&people, name) {
                self.scene.office.register(request);
            }
        }
        if is_quick {
            self.run_root();
        }
        let mut verdicts = names.into_iter().map(|name| self.scene.verdict(Judged::User(name)));
        plan.undone.is_empty() && verdicts.all(|one| one.verdict != Verdict::Open)
    }

    fn set_last_day(&mut self, who: Mention) -> TestCaseResult {
        let (login, until) = (user(who.login), self.now().plus(15 * HOUR_S));
        let plan = EndingPlan::of_names(&[self.resolve(who, NameSource::Typed)], Some(until));
        for end in &plan.on_date {
            self.scene.set_last_day(end.user.as_str(), until);
        }
        if who.spelling.is_consent() && plan.on_date.iter().any(|end| end.user == login) {
            self.last_days.insert(login.clone(), until);
            self.withdraw_orders(&login);
        } else if plan.undone.is_empty() && !must_be_out(self.state(), &login) {
            prop_assert!(
                !self.has_access(&login, |_| true),
                "exit code 0, but {who:?} has no last day"
            );
        }
        Ok(())
    }

    fn mail_link(
        &mut self,
        name: &UserName,
        renews: Option<(usize, DeviceRef)>,
        is_misdirected: bool,
    ) {
        let (renews, device) = renews.unzip();
        let record = self.scene.office.link(name.as_str(), device);
        let to = self.address(name, is_misdirected);
        self.scene.office.register(RegistryChange::RecordEmail(EmailUpdate {
            token: record.token,
            to: to.clone(),
            outcome: EmailOutcome::Sent,
            problem: Note::default(),
            language: None,
        }));
        self.links.push(Link { record, renews, to, is_used: false, is_withdrawn: false });
    }

    fn renew(&mut self, device: Index, is_misdirected: bool) -> TestCaseResult {
        let Some(position) = self.pick(device, |_| true) else {
            return Ok(());
        };
        let name = self.credentials[position].user.clone();
        let people = self.view(&ViewOf::users([&name]));
        let device = self.credentials[position].device(&people).unwrap();
        let query = RenewalQuery {
            user: Some(name.clone()),
            reason: RenewalReason::All,
            ..RenewalQuery::default()
        };
        let next = NextProfile { expires_at: None, is_issued: true, is_export: false };
        let plan = renewal::plan(&people, &query, false, |_, _| Some(next));
        let is_planned =
            plan.devices.iter().any(|it| it.device == device.name() && it.skipped.is_none());
        if !is_planned || !device.needs_renewal(RenewalReason::All) {
            return Ok(());
        }

        self.mail_link(&name, Some((position, device.to_ref())), is_misdirected);
        let link = &self.links.last().unwrap().record;
        let is_needed = self.state().needs_renewal_link(link, device.id, self.now());
        prop_assert!(
            is_needed,
            "the ledger refuses a link that the plan has for {}",
            device.name()
        );
        Ok(())
    }

    fn use_link(&mut self, link: Index, is_short: bool) {
        let mut working = Vec::from_iter(0..self.links.len());
        working.retain(|at| self.delivers(&self.links[*at]));
        if working.is_empty() {
            return;
        }
        let (position, expiry) = (*link.get(&working), self.expiry(is_short));
        self.links[position].is_used = true;
        let record = self.links[position].record.clone();
        let name = record.user.clone();
        let id = self.scene.office.download(record, expiry);
        let expires_at = self.state().downloads().get(id).unwrap().not_after;
        self.add(DeviceId::Jeton(id), name, expires_at);
        self.credentials.last_mut().unwrap().link = Some(position);
    }

    fn correct_address(&mut self, name: &UserName) {
        let right = self.address(name, false);
        let correction = AddressCorrection::to([&right]);
        for id in correction.links(self.state(), name) {
            let link = self.state().token(id).map(|link| self.state().listed(link, self.now()));
            if let Some(link) = link.filter(can_still_deliver) {
                self.revoke_link(&link.token.record);
                self.events.insert("a misdirected link is revoked");
            }
        }
        if let Some(change) = correction.address_change(self.state(), name, &right) {
            self.scene.office.register(change);
        }
        for link in self.links.iter_mut().filter(|link| link.record.user == *name) {
            link.is_withdrawn |= link.to != right;
        }
    }

    fn revoke_device(&mut self, device: Index, is_quick: bool) -> TestCaseResult {
        let Some(position) = self.pick(device, |_| true) else { return Ok(()) };
        let Credential { id, ref user, .. } = self.credentials[position];
        let name = user.clone();
        let people = self.view(&ViewOf::users([&name]));
        match self.credentials[position].device(&people).unwrap().to_ref() {
            DeviceRef::Pki(certificate) => self.scene.request(certificate, RevocationCause::Device),
            DeviceRef::Jeton(id) => {
                let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
                self.scene.office.apply(Command::EndDownloads(rule));
            }
        }
        for twin in self.with_twins(position) {
            self.credentials[twin].orders.insert(Order::Named);
        }
        if is_quick {
            self.run_root();
        }
        if self.scene.verdict(Judged::Device(name, id)).verdict != Verdict::Open {
            let credential = &self.credentials[position];
            prop_assert!(!self.admits(credential), "exit code 0, but it connects: {credential:?}");
        }
        Ok(())
    }

    fn revoke_elsewhere(&mut self, certificate: Index, in_index: bool, in_crl: bool) {
        let Some(position) = self.pick(certificate, |it| it.older.is_some()) else { return };
        self.credentials[position].orders.insert(Order::Named);
        let (older, now) = (self.credentials[position].older.unwrap(), self.now());
        if in_index {
            self.index(older.pki).clients[older.row].revoked_at.get_or_insert(now);
        }
        if in_crl {
            self.crls[older.pki].insert(older.key.serial);
        }
        self.reload_server();
    }
}
