//! The view of users and devices, for the API and the pages.
//!
//! A question about some users asks for a view of only them, whose cost does not grow with the others.

use jeton_access::people::{People, ViewOf, ViewScope};
use jeton_api::mint::withholding::Withholding;
use jeton_api::names::{NameQuestion, NameSource, ResolvedName};
use jeton_core::token::UserName;
use tokio::task::spawn_blocking;

use super::{Service, ServiceError};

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

    /// Returns the users whom `names` mean, or may mean by a related name or a typo.
    pub(crate) async fn people_near(&self, names: &[UserName]) -> Result<People, ServiceError> {
        self.access.view_near(names, ViewOf::users(names)).await
    }

    /// Returns whom each of `names` means, without building the view of all users.
    pub(crate) async fn resolve_names(
        &self,
        names: &[UserName],
        question: NameQuestion,
    ) -> Result<Vec<ResolvedName>, ServiceError> {
        let (people, names) = (self.people_near(names).await?, names.to_vec());
        Ok(spawn_blocking(move || people.known_users().resolve_all(&names, question)).await?)
    }

    /// Returns whom a request that ends the access of `user` may have meant. An error gives nobody,
    /// so that it keeps no access from ending.
    pub(crate) async fn resolve_ended(&self, user: &UserName) -> ResolvedName {
        let question = NameQuestion::to_end(NameSource::Program);
        let resolved = self.resolve_names(std::slice::from_ref(user), question).await;
        let resolved = resolved.ok().and_then(|mut names| names.pop());
        resolved.unwrap_or_else(|| ResolvedName::unknown(user, question))
    }

    /// Returns why a program gets no link for `user`, if that is so.
    pub(crate) async fn withholding(
        &self,
        user: &UserName,
    ) -> Result<Option<Withholding>, ServiceError> {
        let question = NameQuestion::to_give(NameSource::Program);
        let names = self.resolve_names(std::slice::from_ref(user), question).await?;
        Ok(names.first().and_then(|name| Withholding::find(name, false)))
    }

    /// Asks the servers who is connected, and returns [`Self::people_near`] for one user.
    pub(crate) async fn person_live(&self, user: &UserName) -> Result<People, ServiceError> {
        self.people_sources.connections.refresh().await;
        self.people_near(std::slice::from_ref(user)).await
    }

    pub(crate) async fn people_of(
        &self,
        scope: ViewScope,
        of: ViewOf,
    ) -> Result<People, ServiceError> {
        self.access.view(scope, of).await
    }
}
