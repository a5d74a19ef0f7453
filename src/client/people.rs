//! Requests about users and their devices.

use jeton_api::json::owners::{AssignedDevices, NewOwners};
use jeton_api::json::people::{
    ChangedUserSettings, ChangedUsers, DeviceInfo, DeviceList, NewLabel, NewLastDay, NewLastDays,
    NewUserSettings,
};
use jeton_api::json::renewals::NewReminder;
use jeton_api::json::users::{UserDetails, UserList};
use jeton_core::text::percent;
use jeton_core::token::{AdminRole, UserName};
use serde::de::IgnoredAny;

use super::query::DeviceFilter;
use super::{AdminClient, ClientError};

impl AdminClient {
    /// Returns the users, and what each can have. With `idle_seconds`, returns only the users who
    /// were not connected for that long.
    pub(crate) fn users_with_readiness(
        &self,
        idle_seconds: Option<u32>,
    ) -> Result<UserList, ClientError> {
        let idle = idle_seconds.map(|seconds| format!("&idle={seconds}")).unwrap_or_default();
        // A viewer would get no mail addresses.
        self.get_as(AdminRole::Operator, &format!("users?ready=true{idle}"))
    }

    pub(crate) fn count_users_with_access(&self) -> Result<usize, ClientError> {
        Ok(self.get::<UserList>("users?count=true")?.with_access.unwrap_or_default())
    }

    /// Returns the user called `name`, and the users with related names.
    pub(crate) fn related_users(&self, name: &UserName) -> Result<UserList, ClientError> {
        self.get(&format!("users?related={}", percent::encode(name.as_str())))
    }

    /// Returns all users or those who are related to `name`, with their addresses.
    pub(crate) fn users_with_addresses(
        &self,
        name: Option<&UserName>,
    ) -> Result<UserList, ClientError> {
        let related = name.map(|name| format!("?related={}", percent::encode(name.as_str())));
        self.get_as(AdminRole::Operator, &format!("users{}", related.unwrap_or_default()))
    }

    pub(crate) fn user(&self, user: &UserName) -> Result<UserDetails, ClientError> {
        self.get_as(AdminRole::Operator, &format!("users/{}", percent::encode(user.as_str())))
    }

    pub(crate) fn set_user(
        &self,
        user: &UserName,
        new: &NewUserSettings,
    ) -> Result<ChangedUserSettings, ClientError> {
        let path = format!("users/{}/settings", percent::encode(user.as_str()));
        let is_only_address =
            new.until.is_none() && new.closed_elsewhere.is_none() && new.account.is_none();
        self.post(if is_only_address { AdminRole::Operator } else { AdminRole::Admin }, &path, new)
    }

    pub(crate) fn set_last_days(&self, days: &[NewLastDay]) -> Result<ChangedUsers, ClientError> {
        self.post(AdminRole::Admin, "last-days", &NewLastDays { last_days: days.to_vec() })
    }

    pub(crate) fn devices(&self, filter: &DeviceFilter) -> Result<DeviceList, ClientError> {
        // A viewer would not learn where a link went.
        self.get_as(AdminRole::Operator, &format!("devices?{}", filter.to_text()))
    }

    /// Records that the user of `device` was asked to sign in and replace it.
    pub(crate) fn record_reminder(&self, device: &str) -> Result<(), ClientError> {
        let new = NewReminder { device: device.to_owned(), send: false };
        let IgnoredAny = self.post(AdminRole::Operator, "renewals/reminders", &new)?;
        Ok(())
    }

    pub(crate) fn assign_devices(&self, new: &NewOwners) -> Result<AssignedDevices, ClientError> {
        self.post(AdminRole::Admin, "devices/owners", new)
    }

    pub(crate) fn label_device(&self, new: &NewLabel) -> Result<DeviceInfo, ClientError> {
        self.post(AdminRole::Operator, "devices/labels", new)
    }
}
