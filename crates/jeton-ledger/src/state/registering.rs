//! Applies each [`RegistryChange`], and keeps the records of links. Pure.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UserName};

use super::State;
use super::registry::Registry;
use crate::{
    DeviceRef, EmailOutcome, EmailUpdate, Emails, InvitationTerms, LinkDetails, LinkFacts, Note,
    RegistryChange, SignInLimits, StateVersion, TokenRecord, TokenUse,
};

/// The address to which state version 5 noted an expired invitation as mailed.
const PLACEHOLDER: &str = "no-address@jeton.invalid";

impl State {
    /// Returns what the ledger knows of users and devices.
    #[must_use]
    pub const fn registry(&self) -> &Registry {
        &self.parts.registry
    }

    /// Returns the emails of links.
    #[must_use]
    pub const fn emails(&self) -> &Emails {
        &self.parts.emails
    }

    /// Returns all links that were recorded or used, including links that have just expired.
    pub fn links(&self) -> impl Iterator<Item = TokenUse> {
        self.tokens.iter()
    }

    /// Returns how many [links](Self::links) there are.
    #[must_use]
    pub const fn link_count(&self) -> usize {
        self.tokens.len()
    }

    pub(crate) fn register(&mut self, change: &RegistryChange) {
        let now = self.event_time();
        let registry = &mut self.parts.registry;
        match change {
            RegistryChange::SetLastDay { user, until } => {
                self.set_last_day(user, *until);
                self.edit_facts(user, |facts| facts.is_last_day_from_table = false);
            }
            RegistryChange::SetLastDayFromTable { user, until } => {
                self.set_last_day(user, Some(*until));
                self.edit_facts(user, |facts| facts.is_last_day_from_table = true);
            }
            RegistryChange::OnStaffList(users) => self.record_staff(users),
            RegistryChange::StaffFound(updates) => self.parts.staff.update(updates, now),
            RegistryChange::StaffSucceeded => self.parts.staff.succeed(now),
            RegistryChange::StaffRefused(refusal) => self.parts.staff.refuse(refusal),
            RegistryChange::EnforceLastDay { user, until, is_confirmed, certificates } => {
                self.enforce_last_day(user, *until, *is_confirmed, certificates);
            }
            RegistryChange::SetEmail { user, email } => self.set_email(user, email.as_ref()),
            RegistryChange::SetClosedElsewhere { user, is_closed } => {
                registry.edit_user(user, |settings| settings.closed_elsewhere = *is_closed);
            }
            RegistryChange::RecordLink { record, note, renews, limits } => {
                self.record_without_facts(record, note);
                self.record_purpose(record, renews.as_ref(), *limits);
            }
            RegistryChange::RecordLinkWithFacts { record, note, renews, facts } => {
                self.apply_record(record, note);
                self.record_purpose(record, renews.as_ref(), None);
                self.record_facts(record, *facts, renews.is_some());
            }
            RegistryChange::LinkMailed { token, to } => self.record_mail(*token, to),
            RegistryChange::RecordEmail(update) => self.record_email(update),
            RegistryChange::SetLabel { device, label } => self.set_label(device, label),
            RegistryChange::Seen { user, device, at } => {
                self.record_connection(user, device.as_ref(), *at);
            }
            RegistryChange::WatchConnections => {
                registry.watched_since.get_or_insert(now);
            }
            RegistryChange::RevokeInPki { certificate, cause } => {
                self.request_pki_revocation(certificate, *cause);
            }
            RegistryChange::BindAccount { account, user, may_adopt } => {
                self.bind_account(*account, user, *may_adopt);
            }
            RegistryChange::SetLogin { account, user, login } => {
                self.set_login(*account, user, login);
            }
            RegistryChange::UnbindAccount(user) => self.unbind_account(user),
            RegistryChange::AddMachine { name, credential } => self.add_machine(name, *credential),
            RegistryChange::RecoverDevice(device) => self.recover_device(device),
            RegistryChange::SetOwner(assignment) => self.set_owner(assignment),
            RegistryChange::ChangeOwner { assignment, expected } => {
                self.change_owner(assignment, expected.as_ref());
            }
            RegistryChange::RevokedInPki(certificate) => self.finish_pki_revocation(certificate),
            RegistryChange::Reminded(device) => self.record_reminder(device),
            RegistryChange::InvitationExpired(token) => self.record_invitation(*token, false),
            RegistryChange::SetHostsVpn { node, hosts_vpn } => {
                self.nodes_mut().set_hosts_vpn(*node, *hosts_vpn);
            }
            RegistryChange::StartPlainNames(node) => self.nodes_mut().start_plain_names(*node),
            RegistryChange::EndPlainNames { node, at } => {
                self.nodes_mut().end_plain_names(*node, *at);
            }
        }
    }

    fn set_email(&mut self, user: &UserName, email: Option<&MailAddress>) {
        self.parts.registry.edit_user(user, |settings| settings.email = email.cloned());
        if email.is_none() {
            self.parts.emails.forget_language(user);
        }
    }

    fn record_staff(&mut self, users: &[UserName]) {
        for user in users {
            self.edit_facts(user, |facts| facts.was_on_staff_list = true);
        }
    }

    /// Adds a token that is not known yet. If it is known with the same claims, only its note
    /// changes, and not to an empty one.
    pub(super) fn apply_record(&mut self, record: &TokenRecord, note: &Note) {
        if record.expires_at <= self.log_time() {
            return;
        }
        match self.token(record.token) {
            None => {
                let (record, note) = (record.clone(), note.clone());
                self.tokens.insert(&TokenUse { record, used: 0, note });
            }
            Some(known) if known.record == *record && known.note != *note && !note.is_empty() => {
                self.tokens.insert(&TokenUse { note: note.clone(), ..known });
            }
            Some(_) => {}
        }
    }

    /// Stores which device a link renews, and its limits. A later record cannot change either.
    fn record_purpose(
        &mut self,
        record: &TokenRecord,
        renews: Option<&DeviceRef>,
        limits: Option<SignInLimits>,
    ) {
        if !self.has_record(record) {
            return;
        }

        let mut details = self.link_details(record.token);
        details.limits = details.limits.or(limits);
        if let Some(device) = renews
            && self.owner(device) == Some(&record.user)
        {
            let renewed = details.renews.get_or_insert_with(|| self.add_device(device));
            self.renewals.insert(*renewed, record.token);
        }
        if details != LinkDetails::default() {
            self.parts.registry.links.insert(record.token, details);
        }
        self.supersede_unsent_link(record, details.renews);
    }

    /// Does what [`Self::apply_record`] does for a link whose network limit the sender has not told.
    pub(super) fn record_without_facts(&mut self, record: &TokenRecord, note: &Note) {
        let is_new = self.token(record.token).is_none();
        self.apply_record(record, note);
        if is_new && self.version() >= StateVersion::SPARSE_LINK_FACTS && self.has_record(record) {
            self.parts.unknown_networks.insert(record.token, ());
        }
    }

    fn record_facts(&mut self, record: &TokenRecord, facts: LinkFacts, is_renewal: bool) {
        if !self.has_record(record) {
            return;
        }
        // A run records a link again with the outcome of its email, and does not repeat this.
        let is_from_run = facts.is_from_run || self.is_from_run(record.token);
        self.store_link_facts(record.token, LinkFacts { is_from_run, ..facts });

        if self.version() >= StateVersion::STAFF && !is_renewal {
            if facts.is_from_run {
                self.claim_invitation(&record.user, record.token);
            } else if !is_from_run {
                self.note_other_link(&record.user);
            }
        }
    }

    fn has_record(&self, record: &TokenRecord) -> bool {
        self.token(record.token).is_some_and(|known| known.record == *record)
    }

    fn record_email(&mut self, update: &EmailUpdate) {
        let Some(link) = self.token(update.token) else { return };
        if update.outcome == EmailOutcome::Sent {
            self.record_mail(update.token, &update.to);
        }
        self.note_invitation(&link.record.user, update.token, update.outcome);
        let now = self.event_time();
        let is_first = self.emails().of_link(&link.record).is_none();
        self.parts.emails.record(&link.record.user, update.clone(), now);
        self.note_unsent_link(&link, is_first);
    }

    fn record_mail(&mut self, token: TokenId, to: &MailAddress) {
        let Some(link) = self.token(token) else { return };
        let now = self.event_time();
        let details = LinkDetails { mailed_at: Some(now), ..self.link_details(token) };
        self.parts.registry.links.insert(token, details);
        self.parts.registry.edit_user(&link.record.user, |settings| {
            settings.email.get_or_insert_with(|| to.clone());
        });
        self.record_invitation(token, true);
    }

    fn record_invitation(&mut self, token: TokenId, is_just_mailed: bool) {
        let (now, version) = (self.event_time(), self.version());
        let Some(link) = self.token(token).filter(|link| link.used == 0) else { return };
        // The ledger may never learn of the use of an unlimited link.
        let Some(uses) = link.uses_left() else { return };
        let is_renewal = self.link_details(token).renews.is_some();
        if !is_renewal || version < StateVersion::FACTS {
            self.parts.registry.edit_user(&link.record.user, |user| user.invited_at = Some(now));
        }
        if !is_renewal && version >= StateVersion::EMAILS {
            let terms = InvitationTerms { kind: link.record.kind, uses, note: link.note.clone() };
            self.parts.emails.set_invitation(&link.record.user, terms);
        }
        if !is_renewal && version >= StateVersion::FACTS {
            self.keep_invitation_facts(&link, is_just_mailed);
        }
    }

    pub(super) fn remove_placeholder_addresses(&mut self) {
        self.parts.registry.edit_users(|settings| {
            settings.email.take_if(|email| email.as_str() == PLACEHOLDER);
        });
    }
}
