//! The state of the admin listener. `authentication` checks the admin token of each request, which gives
//! an `operator`; `audit` carries out and records each change.

mod audit;
mod authentication;
mod operator;

use std::fmt::Debug;
use std::sync::Arc;

use jeton_net::peers::node_files::InvitationSecrets;
use zeroize::Zeroizing;

use crate::listeners::admin::error::NoInvitation;
use crate::listeners::admin::keyed_mints::KeyedMints;
use crate::listeners::admin::session::Sessions;
use crate::service::Service;

pub(super) use audit::Changeable;
pub(super) use authentication::{
    LOGIN_PREFIX, TokenFault, client_address, is_logged_in, token_in_headers,
};
pub use operator::Operator;
pub(super) use operator::{Holder, StaleViewer};

/// What the admin listener has besides the service that it shows and changes.
#[derive(Debug)]
pub struct AdminListener {
    pub(super) service: Arc<Service>,
    /// `None` if this node does not listen for others.
    pub(super) inviter: Option<Arc<dyn Inviter>>,
    /// The sessions of the pages.
    pub(super) sessions: Sessions,
    pub(super) keyed_mints: KeyedMints,
}

/// Creates invitations for new nodes.
pub trait Inviter: Debug + Send + Sync {
    /// Returns a join line and how long it is valid, in seconds. The new node gets `enclosures`.
    ///
    /// # Errors
    ///
    /// [`NoInvitation`].
    fn invite(
        &self,
        by: Operator,
        enclosures: InvitationSecrets,
    ) -> Result<(Zeroizing<String>, u64), NoInvitation>;
}

impl AdminListener {
    /// Creates a listener without sessions.
    #[must_use]
    pub fn new(service: Arc<Service>, inviter: Option<Arc<dyn Inviter>>) -> Self {
        Self { service, inviter, sessions: Sessions::default(), keyed_mints: KeyedMints::default() }
    }
}
