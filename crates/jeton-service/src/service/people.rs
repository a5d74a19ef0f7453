//! The view of users and devices, for the API and the pages.

use std::sync::Arc;

use tokio::task::spawn_blocking;

use super::Service;
use super::ServiceError;
use crate::people::{People, ViewScope};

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
        let sources = Arc::clone(&self.people_sources);
        Ok(spawn_blocking(move || sources.view(scope)).await??)
    }
}
