//! `UserPropPut` and `UserPropDel` of `prop_autologin`, the only property that jeton has.

use jeton_api::names::{NameQuestion, NameSource};
use jeton_core::failure::Failure;
use jeton_core::token::UserName;

use crate::cli::ending::{self, EndingCommand};
use crate::client::AdminClient;

pub(super) const AUTOLOGIN: &str = "prop_autologin";

/// Returns what the `--value` of `UserPropPut` says.
pub(super) fn is_true(value: Option<&str>) -> Result<bool, Failure> {
    value.and_then(|value| value.to_ascii_lowercase().parse().ok()).ok_or_else(|| {
        Failure::say(
            format!("{AUTOLOGIN} must be true or false"),
            format!("sacli --user NAME --key {AUTOLOGIN} --value true UserPropPut"),
        )
    })
}

/// Allows or denies a user autologin profiles.
pub(super) fn set(node: &AdminClient, user: &UserName, allowed: bool) -> Result<(), Failure> {
    // Access Server's name for the defaults of all users.
    if user.as_str() == "__DEFAULT__" {
        return Err(Failure::say(
            "jeton has no default for all users",
            format!("set {AUTOLOGIN} for each user"),
        ));
    }
    if allowed {
        return Ok(node.permit(user, true)?);
    }
    let question = NameQuestion::to_end(NameSource::Program);
    let name = ending::resolve(node, std::slice::from_ref(user), question)?;
    ending::run_for(&name, None, EndingCommand::DenyAutologin, |user| Ok(node.permit(user, false)?))
}
