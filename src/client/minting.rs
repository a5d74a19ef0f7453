//! The requests of the commands that mint links.

use std::time::Duration;

use jeton_api::json::access_limits::AccessLimits;
use jeton_api::json::notice::ServiceNotice;
use jeton_api::json::renewals::{RenewalPlan, RenewalQuery};
use jeton_api::json::users::UserList;
use jeton_core::failure::Failure;
use jeton_core::text::percent;
use jeton_core::token::{AdminRole, KeyPurpose, UserName};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::keys::signing_key;
use jeton_service::node::config::Config;

use super::query::SINGLE_QUESTIONS_MAX;
use super::{AdminClient, ClientError, own_node};

/// The time limit for the notice, which no command needs.
const NOTICE_TIME: Duration = Duration::from_secs(1);

impl AdminClient {
    /// Creates a client of the node on this machine, without asking for a passphrase.
    pub(crate) fn open_unattended(
        config: &Config,
        passphrase: &PassphraseArgs,
    ) -> Result<Self, Failure> {
        let endpoint = own_node(config)?;
        let dir = config.keys.dir_to_sign_with(KeyPurpose::Admin)?;
        Ok(Self::new(endpoint, signing_key::newest(dir, KeyPurpose::Admin, &passphrase.peek()?)?))
    }

    /// Returns the client that waits at most `timeout` for each response.
    pub(crate) fn with_timeout(self, timeout: Duration) -> Self {
        Self { agent: self.endpoint.agent_within(timeout), ..self }
    }

    /// Returns the blocks and the last days of access.
    pub(crate) fn access_limits(&self) -> Result<AccessLimits, ClientError> {
        self.get("access-limits")
    }

    /// Returns a list with the users whom `names` may mean. Without names, or with many, it has all
    /// users.
    pub(crate) fn users_around(&self, names: &[&UserName]) -> Result<UserList, ClientError> {
        let few = names.split_first().filter(|_| names.len() <= SINGLE_QUESTIONS_MAX);
        let Some((first, others)) = few else { return self.users() };
        let mut list = self.related_users(first)?;
        for name in others {
            list.users.extend(self.related_users(name)?.users);
        }
        Ok(list)
    }

    /// Returns whether the node delivers exports, which it cannot revoke; `None` if it does not answer.
    /// With `--node`, the configuration on this machine does not show that.
    pub(crate) fn has_appliance(&self) -> Option<bool> {
        Some(self.access_limits().ok()?.ends_only_links)
    }

    /// Returns the most urgent problem; `None` if the node is slow, or too old for the route.
    pub(crate) fn notice(&self) -> Option<ServiceNotice> {
        self.clone().with_timeout(NOTICE_TIME).get("notice").ok()
    }

    /// Returns the devices that need a new profile.
    pub(crate) fn renewals(&self, query: &RenewalQuery) -> Result<RenewalPlan, ClientError> {
        let select = query.reason.as_str();
        let user =
            query.user.as_ref().map(|user| format!("&user={}", percent::encode(user.as_str())));
        let guests = if query.includes_guests { "&include_guests=true" } else { "" };
        let path = format!(
            "renewals?select={select}&include_idle={}{}{guests}",
            query.includes_idle,
            user.unwrap_or_default()
        );
        self.get_as(AdminRole::Operator, &path)
    }
}
