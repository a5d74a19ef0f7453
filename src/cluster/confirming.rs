//! Asks about the keys and the settings that a node takes only on the administrator's word.

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_net::peers::node_files::SensitiveTopic;

use super::following::FollowPlan;
use super::key_changes::KeyName;
use crate::dialog::Dialog;

/// Lets `plan` take the `trusted` keys and the `public_url` of the options, and asks about each further
/// key and sensitive setting. `--yes` confirms none of those.
pub(super) fn confirm_changes(
    plan: &mut FollowPlan<'_>,
    trusted: &[KeyName],
    public_url: Option<&PublicUrl>,
    dialog: &Dialog<'_>,
) -> Result<(), Failure> {
    let mut names = trusted.to_vec();
    let is_named = public_url.is_some_and(|url| plan.followed_url().as_ref() == Some(url));
    let mut topics = Vec::from_iter(is_named.then_some(SensitiveTopic::PublicUrl));
    plan.confirm(&names, &topics)?;
    if !dialog.may_ask() {
        return Ok(());
    }

    for change in plan.unconfirmed_settings() {
        let reason = change.describe(plan.followed().unwrap_or_default());
        let question = "A stolen node could offer this, too. Did you make that change?";
        if dialog.choose(&reason, question, false)? == Some(true) {
            topics.push(change.topic);
        }
    }
    for key in plan.unconfirmed_keys() {
        dialog.say(&format!(
            "{} trusts the key {}. Whoever has that key can create links. Check it with `jeton \
             key list` on the machine that made it.",
            plan.followed().unwrap_or_default(),
            key.id()
        ));
        let answer = dialog.ask("Type its id to trust it here, or press Enter:")?;
        match answer.parse::<KeyName>() {
            Ok(name) if name.names(key) => names.push(name),
            _ if answer.is_empty() => {}
            _ => dialog.say("That is not its id."),
        }
    }
    plan.confirm(&names, &topics)
}
