//! The rows of the view as JSON.

use jeton_api::json::people::DeviceInfo;
use jeton_api::json::tokens::TokenInfo;
use jeton_api::json::users::UserInfo;
use jeton_core::token::AdminRole;
use jeton_ledger::ListedToken;

use super::device::{Device, Sighting};
use super::person::{Person, UserLink};
use super::view::People;

impl Person {
    pub fn to_api(&self, people: &People, shows_email: bool) -> UserInfo {
        let email = if shows_email { self.settings.email.clone() } else { None };
        UserInfo {
            user: self.name.clone(),
            autologin: self.may_autologin,
            blocked: self.is_blocked,
            profile: self.has_profile,
            ready: None,
            until: self.until(),
            email,
            language: self.language.map(|language| language.to_string()),
            invitation: self.invitation(),
            links: self.live_links().count(),
            devices: self.working_devices().count(),
            connected: people.knows_connections.then_some(self.is_connected),
            last_seen: self.last_seen.time(),
            never_seen: self.last_seen == Sighting::Never,
        }
    }
}

impl Device {
    pub fn to_api(&self, shows_email: bool) -> DeviceInfo {
        DeviceInfo {
            name: self.name(),
            user: self.user.clone(),
            source: self.source(),
            label: self.details.label.clone(),
            platform: self.details.platform().as_str().to_owned(),
            state: self.state,
            expires_at: self.expires_at,
            last_seen: self.last_seen.time(),
            never_seen: self.last_seen == Sighting::Never,
            connected: self.is_connected,
            due: self.is_due,
            serial: self.serial(),
            download: self.download_name(),
            profile_type: self.kind,
            created_at: self.created_at,
            valid_from: self.valid_from,
            revoked_at: self.revoked_at,
            common_name: self.older_common_name().map(str::to_owned),
            file_name: self.older.file_name.clone(),
            certificate_id: self.older.key,
            unassigned: self.older.is_unassigned(),
            not_as_named: None,
            not_invited: false,
            replaces: self.replaces.as_deref().cloned(),
            inherited_label: self.inherited_label.as_ref().map(ToString::to_string),
            replaced_by: self.replaced_by(),
            link_mailed_to: self.link_mailed_to.clone().filter(|_| shows_email),
        }
    }
}

impl UserLink {
    /// Returns the link as a reader with this role may see it.
    pub fn to_api(&self, reader: AdminRole) -> TokenInfo {
        let Self { token, state, answer, email, network, .. } = self.clone();
        TokenInfo::from_listed(ListedToken { token, state, answer, email, network }, reader)
    }
}
