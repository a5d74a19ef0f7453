//! What must hold after each step. The commands check their own exit codes.

use std::collections::BTreeSet;

use jeton_api::json::people::DeviceState;
use jeton_api::json::ways_in::Verdict;
use jeton_core::token::UserName;
use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;

use super::LOGINS;
use super::world::{Credential, Order, World};
use crate::access::decide::cases::Judged;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::tests::scene::verdict_of;
use crate::people::test_support::user;
use crate::people::{Device, People, ViewOf, must_be_out};

impl World {
    pub(super) fn check(&mut self) -> TestCaseResult {
        let people = self.view(&ViewOf::All);
        let mut shut_out = Vec::from(LOGINS.map(user));
        shut_out.retain(|name| must_be_out(self.state(), name));
        let users = shut_out.iter().cloned().map(Judged::User);
        let devices = self.credentials.iter().map(|it| Judged::Device(it.user.clone(), it.id));
        let cases = self.scene.cases(&Vec::from_iter(users.chain(devices)));
        let verdicts: Vec<_> = cases.iter().map(|case| verdict_of(case).verdict).collect();
        let (of_users, of_devices) = verdicts.split_at(shut_out.len());

        for (name, _) in shut_out.iter().zip(of_users).filter(|(_, it)| **it == Verdict::Out) {
            self.check_is_out(name)?;
        }
        let doubts = cases.iter().flat_map(|case| &case.reasons.doubts);
        let strays = doubts.filter(|doubt| matches!(doubt, Doubt::StraySuccessor { .. }));
        self.events.extend(strays.map(|_| "a successor under another name is a doubt"));
        self.check_revocations_are_covered()?;
        self.check_withdrawn_links_are_dead()?;
        self.check_successors(&people)?;
        self.check_addresses(&people)?;
        self.check_lists(&people, of_devices)
    }

    /// After `out`, nothing that belongs to the user is admitted.
    fn check_is_out(&mut self, name: &UserName) -> TestCaseResult {
        prop_assert!(!self.has_access(name, |_| true), "{name} is out, and has access");
        for held in self.credentials.iter().filter(|it| it.holder == *name) {
            prop_assert!(!self.admits(held), "{name} is out, and connects with {held:?}");
            if held.older.is_some_and(|older| older.has_owner) {
                self.events.insert("a user with an assigned certificate is out");
            }
        }
        Ok(())
    }

    /// Nothing is revoked that no typed name or agreed plan has covered.
    fn check_revocations_are_covered(&mut self) -> TestCaseResult {
        for position in 0..self.credentials.len() {
            let credential = &self.credentials[position];
            if !credential.was_revoked && self.is_revoked(credential) {
                prop_assert!(
                    !credential.orders.is_empty(),
                    "nobody meant to revoke {credential:?}"
                );
                self.credentials[position].was_revoked = true;
            }
        }
        for link in self.links.iter().filter(|link| !link.is_withdrawn) {
            prop_assert!(!self.state().is_revoked(&link.record), "nobody meant to revoke {link:?}");
        }
        Ok(())
    }

    fn check_withdrawn_links_are_dead(&self) -> TestCaseResult {
        for link in self.links.iter().filter(|link| link.is_withdrawn) {
            prop_assert!(!self.delivers(link), "a withdrawn link works: {link:?}");
        }
        Ok(())
    }

    /// Setting a last day has ended with exit code 0, so once root has acted, the day has its effect.
    pub(super) fn check_last_days(&mut self) -> TestCaseResult {
        for credential in self.credentials.iter().filter(|it| it.orders.contains(&Order::LastDay)) {
            // The ledger has one request for each serial number, so another user's may displace it.
            // The verdict is then `open`.
            if self
                .credentials
                .iter()
                .any(|it| it.id == credential.id && it.user != credential.user)
            {
                continue;
            }
            prop_assert!(!self.admits(credential), "it outlasts its last day: {credential:?}");
            if credential.older.is_some() && self.now() < credential.expires_at {
                self.events.insert("a last day ends a certificate");
            }
        }
        Ok(())
    }

    /// A device is replaced only while its own renewal has led to a working device of its owner.
    fn check_successors(&mut self, people: &People) -> TestCaseResult {
        for (position, old) in self.credentials.iter().enumerate() {
            let Some(device) = old.device(people).filter(|it| it.is_working()) else { continue };
            let later =
                Vec::from_iter(self.descendants(position).iter().map(|at| &self.credentials[*at]));
            if device.state == DeviceState::Replaced {
                let takes_over = |new: &&Credential| new.user == old.user && self.admits(new);
                prop_assert!(later.iter().any(takes_over), "no successor: {old:?}");
                self.events.insert("a device is replaced");
            } else if !later.is_empty() {
                self.events.insert("a device is no longer replaced");
            }
        }
        Ok(())
    }

    /// A device keeps its label, and names the address of its link only if that is not its user's.
    fn check_addresses(&mut self, people: &People) -> TestCaseResult {
        for credential in &self.credentials {
            let Some(link) = credential.link.map(|at| &self.links[at]) else { continue };
            let Some(device) = credential.device(people) else { continue };
            prop_assert_eq!(device.details.label.as_str(), "phone", "the note of its link");
            let stored = people.user(&credential.user).unwrap().settings.email.as_ref();
            let other = Some(&link.to).filter(|to| stored != Some(*to));
            if self.state().token(link.record.token).is_some() {
                prop_assert_eq!(device.link_mailed_to.as_ref(), other, "{:?}", credential);
                self.events.extend(other.map(|_| "a device came from a former address"));
            }
        }
        Ok(())
    }

    /// Lists, counts and the `verdicts` about all devices agree on which certificates work.
    fn check_lists(&mut self, people: &People, verdicts: &[Verdict]) -> TestCaseResult {
        for (credential, verdict) in self.credentials.iter().zip(verdicts) {
            let (works, device) = (self.admits(credential), credential.device(people));
            prop_assert_eq!(device.is_some_and(Device::is_working), works, "{:?}", credential);
            let is_listed_right = device.is_none_or(|device| device.user == credential.user);
            prop_assert!(is_listed_right, "it is listed under another user: {credential:?}");
            prop_assert!(!works || *verdict == Verdict::Open, "{verdict:?} for {credential:?}");
            if credential.older.is_some_and(|it| self.is_in_index_as_revoked(it) == works) {
                self.events.insert("the index and the server disagree");
            }
        }

        let working: Vec<_> = self.credentials.iter().filter(|it| self.admits(it)).collect();
        let counted: usize = people.users().map(|it| it.to_api(people, false).devices).sum();
        prop_assert_eq!(counted, working.len(), "the users' numbers of devices");

        let gives_access = |(position, old): &(usize, &Credential)| {
            let mut later = self.descendants(*position).into_iter().map(|at| &self.credentials[at]);
            self.admits(old) || later.any(|new| new.user == old.user && self.admits(new))
        };
        let older = self.credentials.iter().enumerate().filter(gives_access);
        let older = older.filter_map(|(_, it)| it.older);
        let unassigned: BTreeSet<_> = older.filter(|it| !it.has_owner).map(|it| it.key).collect();
        let facts = &self.scene.facts;
        let doubted = facts.unassigned(people).into_iter().filter_map(|it| it.details.key);
        prop_assert_eq!(&BTreeSet::from_iter(doubted), &unassigned, "the doubt about owners");
        let listed = facts.unassigned_devices(people).into_iter().filter_map(|it| it.older.key);
        prop_assert_eq!(&BTreeSet::from_iter(listed), &unassigned, "the list without owners");
        Ok(())
    }
}
