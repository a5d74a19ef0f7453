//! Finds the device that a link is to renew.

use jeton_access::people::name_rules::RuleEffects;
use jeton_access::people::{Device, People, PeopleError, Person};
use jeton_api::json::people::DeviceState;
use jeton_core::token::UserName;

use crate::listeners::admin::listener::AdminListener;

/// Returns `true` if `person` replaces devices by signing in.
pub(in crate::listeners::admin) fn signs_in(listener: &AdminListener, person: &Person) -> bool {
    listener.service.sign_in.admits_users() && person.is_self_service()
}

/// Rejects a `device` that is revoked or replaced. An outdated page still offers to renew it, and the
/// mailbox of a lost device must get no link.
pub(in crate::listeners::admin) fn check_renewable(device: &Device) -> Result<(), PeopleError> {
    // If only its CA is revoked, the device needs a successor.
    let is_refused =
        device.state == DeviceState::Revoked && !(device.is_ca_refused && device.is_in_use());
    if is_refused || device.revoked_at.is_some() || device.revocation_request.is_some() {
        Err(PeopleError::RevokedDevice(device.name()))
    } else if device.state == DeviceState::Replaced {
        Err(PeopleError::ReplacedDevice(device.name()))
    } else {
        Ok(())
    }
}

/// Returns the device that a link for `user` is to renew. It must be a device of that user, and
/// its successor must keep its rules.
pub(in crate::listeners::admin) fn renewed_device<'a>(
    listener: &AdminListener,
    people: &'a People,
    user: &UserName,
    name: &str,
) -> Result<&'a Device, PeopleError> {
    let person = people.find_user(user)?;
    if signs_in(listener, person) {
        return Err(PeopleError::SelfService(user.clone()));
    }
    let devices = &person.devices;
    let found = devices.iter().find(|device| device.name() == name);
    let device = found.ok_or_else(|| PeopleError::NoDevice {
        similar: devices.iter().map(Device::name).collect(),
    })?;
    match rule_effects(listener, people, device).obstacle {
        Some(problem) => Err(PeopleError::NameRule(problem.to_string())),
        None => Ok(device),
    }
}

/// Returns what the VPN servers' rules mean for the renewal of `device`.
pub(super) fn rule_effects(
    listener: &AdminListener,
    people: &People,
    device: &Device,
) -> RuleEffects {
    RuleEffects::find(device, people, &listener.service.people_sources.settings.load().user_rules)
}
