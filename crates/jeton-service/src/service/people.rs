//! The view of users and devices, for the API and the pages.
//!
//! A question about some users asks for a view of only them, whose cost does not grow with the others.

use jeton_core::token::UserName;

use super::Service;
use super::ServiceError;
use crate::people::{People, ViewOf, ViewScope};

impl Service {
    /// Returns all users with their links and devices.
    pub async fn people(&self) -> Result<People, ServiceError> {
        self.people_within(ViewScope::Everything).await
    }

    /// Asks the servers who is connected, which takes up to a second, and returns all users.
    pub(crate) async fn people_live(&self) -> Result<People, ServiceError> {
        self.people_sources.connections.refresh().await;
        self.people().await
    }

    pub(crate) async fn people_within(&self, scope: ViewScope) -> Result<People, ServiceError> {
        self.people_of(scope, ViewOf::All).await
    }

    /// Returns `users` and the users with related names, with their links and devices.
    pub(crate) async fn people_around(&self, users: &[UserName]) -> Result<People, ServiceError> {
        self.people_of(ViewScope::Everything, ViewOf::users(users)).await
    }

    /// Returns `true` if `user` is blocked, or is a new name that would bypass a block, such as
    /// `Lars` while `lars` is blocked.
    pub(crate) async fn withholds_links(&self, user: &UserName) -> Result<bool, ServiceError> {
        if !self.ledger.copy().state.is_name_blocked(user) {
            return Ok(false);
        }
        let people = self.people_around(std::slice::from_ref(user)).await?;
        Ok(!people.user(user).is_some_and(|person| person.to_api(&people, false).is_active()))
    }

    /// Does what [`Self::people_around`] does, but returns all users if one of `users` is unknown.
    /// Only a look at all names finds the name that a typo stands for.
    pub(crate) async fn people_or_all(&self, users: &[UserName]) -> Result<People, ServiceError> {
        self.access.view_or_all(users, ViewOf::users(users)).await
    }

    /// Asks the servers who is connected, and returns [`Self::people_or_all`] for one user.
    pub(crate) async fn person_live(&self, user: &UserName) -> Result<People, ServiceError> {
        self.people_sources.connections.refresh().await;
        self.people_or_all(std::slice::from_ref(user)).await
    }

    pub(crate) async fn people_of(
        &self,
        scope: ViewScope,
        of: ViewOf,
    ) -> Result<People, ServiceError> {
        self.access.view(scope, of).await
    }
}
