//! Binds accounts at a sign-in provider to users. Pure.

use jeton_core::token::{TokenId, UnixSeconds, UserName};

use super::State;
use crate::{AccountHash, Command, Entry, StateVersion};

/// Why an account cannot be bound to a name, in the order of the checks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum BindingRefusal {
    /// The name is blocked, or reserved for jeton's own tests.
    Blocked,
    /// The account is bound to another name.
    AccountBound,
    /// Another account is bound to the name.
    NameBound,
    /// The ledger knows the name, and the account may not adopt it.
    NameKnown,
    /// A restore may have lost a binding of the name, and that loss is not acknowledged.
    AfterRestore,
}

impl State {
    /// Checks that `account` is bound to `user`, or can be. Letter case does not tell names apart.
    ///
    /// # Errors
    ///
    /// The first [`BindingRefusal`] that applies. `may_adopt` overrides the last two.
    pub fn check_binding(
        &self,
        account: AccountHash,
        user: &UserName,
        may_adopt: bool,
    ) -> Result<(), BindingRefusal> {
        let is_same = in_any_case(user);
        let registry = self.registry();

        if user.is_doctor() || self.is_name_blocked(user) {
            return Err(BindingRefusal::Blocked);
        }
        if let Some(bound) = registry.user_with_account(account) {
            return if bound == user { Ok(()) } else { Err(BindingRefusal::AccountBound) };
        }
        if registry.users().any(|(name, settings)| settings.account.is_some() && is_same(name)) {
            return Err(BindingRefusal::NameBound);
        }

        if may_adopt {
            return Ok(());
        }
        if self.known_users().any(|known| is_same(&known)) {
            return Err(BindingRefusal::NameKnown);
        }
        if self.holds_bindings() {
            return Err(BindingRefusal::AfterRestore);
        }
        Ok(())
    }

    pub(super) fn bind_account(&mut self, account: AccountHash, user: &UserName, may_adopt: bool) {
        if self.check_binding(account, user, may_adopt).is_ok() {
            self.parts.registry.edit_user(user, |settings| settings.account = Some(account));
        }
    }

    pub(super) fn unbind_account(&mut self, user: &UserName) {
        self.parts.registry.edit_user(user, |settings| {
            settings.was_unbound |= settings.account.take().is_some();
        });
        self.edit_facts(user, |facts| facts.login = None);
    }

    pub(super) fn set_login(&mut self, account: AccountHash, user: &UserName, login: &UserName) {
        // An administrator may have removed the binding since the sign-in began.
        if self.registry().user(user).is_some_and(|settings| settings.account == Some(account)) {
            self.edit_facts(user, |facts| facts.login = Some(login.clone()));
        }
    }

    /// Returns `true` if only an administrator may bind an account, because the ledger may have lost
    /// bindings: it was restored, replaced or set back. Only an acknowledgment of the loss ends this.
    #[must_use]
    pub const fn holds_bindings(&self) -> bool {
        let loss = self.access().loss();
        self.registry().may_lack_bindings || loss.gap.is_some() || loss.adopted_at.is_some()
    }

    /// Holds new bindings in the state with which a ledger is to begin, after raising the state
    /// version to one that has bindings.
    pub fn hold_bindings(&mut self) {
        let commands = vec![Command::Upgrade(StateVersion::REGISTRY)];
        self.apply(&Entry { timestamp: self.log_time(), commands });
        self.parts.registry.may_lack_bindings = true;
    }

    /// Returns the users that any part of the state has, some of them several times.
    pub fn known_users(&self) -> impl Iterator<Item = UserName> {
        let registry = self.registry();
        (registry.users().map(|(user, _)| user))
            .chain(self.autologin_users())
            .chain(self.access().blocked())
            .chain(self.parts.revoked.users.keys())
            .chain(self.access().users.keys())
            .chain(self.downloads.iter().map(|device| &device.user))
            .chain(registry.pki_devices().map(|record| &record.certificate.user))
            .chain(self.owners().0.iter().map(|(_, owned)| &owned.user))
            .cloned()
            .chain(self.links().map(|link| link.record.user))
    }

    /// Returns `true` if a session that `account` opened as `user` at `opened_at` may go on `now`.
    /// A block, a revocation of the user's links, the last day and a new binding each end it.
    #[must_use]
    pub fn allows_session(
        &self,
        account: AccountHash,
        user: &UserName,
        opened_at: UnixSeconds,
        now: UnixSeconds,
    ) -> bool {
        self.registry().user(user).is_some_and(|settings| settings.account == Some(account))
            && !self.is_name_blocked(user)
            && !self.parts.revoked.covers_user(user, opened_at)
            && !self.has_access_ended(user, now)
    }

    /// Returns `true` if the session `id`, or the key that has signed it, is revoked.
    #[must_use]
    pub fn is_session_revoked(&self, id: TokenId) -> bool {
        self.parts.revoked.covers_token(id)
    }

    /// Returns `true` if `user` is blocked in any letter case.
    #[must_use]
    pub fn is_name_blocked(&self, user: &UserName) -> bool {
        self.access().blocked().iter().any(in_any_case(user))
    }
}

/// Returns a test of whether a name is `user` in any letter case.
fn in_any_case(user: &UserName) -> impl Fn(&UserName) -> bool + use<> {
    let lower_case = user.as_str().to_lowercase();
    move |other| match other.as_str() {
        ascii if ascii.is_ascii() => ascii.eq_ignore_ascii_case(&lower_case),
        other => other.to_lowercase() == lower_case,
    }
}
