//! The view of users and devices, for the API and the pages.

use std::sync::Arc;

use actix_web::web;

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;
use crate::people::{People, ViewScope};

impl AdminListener {
    /// Returns all users with their links and devices.
    pub(super) async fn people(&self) -> Result<People, AdminError> {
        self.people_within(ViewScope::Everything).await
    }

    /// Asks the servers who is connected, which takes up to a second, and returns all users.
    pub(super) async fn people_live(&self) -> Result<People, AdminError> {
        self.people_sources.connections.refresh().await;
        self.people().await
    }

    pub(super) async fn people_within(&self, scope: ViewScope) -> Result<People, AdminError> {
        let sources = Arc::clone(&self.people_sources);
        Ok(web::block(move || sources.view(scope)).await??)
    }
}
