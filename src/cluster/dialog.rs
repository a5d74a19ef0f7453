//! How `jeton setup` talks to the administrator about a cluster, and asks about keys and settings.

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_service::peers::node_files::SensitiveTopic;

use super::following::FollowPlan;
use super::key_changes::KeyName;

/// The administrator's side of a run. Texts may come from other nodes.
pub(crate) trait NodeDialog {
    /// Prints a remark.
    fn say(&self, text: &str);

    /// Prints a result.
    fn show(&self, text: &str) -> Result<(), Failure>;

    /// Shows the steps of a plan. Returns `false` for a dry run, and an error without consent.
    fn agree(&self, steps: &[String]) -> Result<bool, Failure>;

    /// Returns `true` if someone can answer the following two kinds of questions.
    fn may_ask(&self) -> bool;

    fn confirm(&self, question: &str) -> Result<bool, Failure>;

    fn ask(&self, question: &str) -> Result<String, Failure>;
}

/// Lets `plan` take the `trusted` keys and the `public_url` of the options, and asks about each further
/// key and sensitive setting. `--yes` confirms none of those.
pub(super) fn confirm_changes(
    plan: &mut FollowPlan<'_>,
    trusted: &[KeyName],
    public_url: Option<&PublicUrl>,
    dialog: &dyn NodeDialog,
) -> Result<(), Failure> {
    let mut names = trusted.to_vec();
    let is_named = public_url.is_some_and(|url| plan.followed_url().as_ref() == Some(url));
    let mut topics = Vec::from_iter(is_named.then_some(SensitiveTopic::PublicUrl));
    plan.confirm(&names, &topics)?;
    if !dialog.may_ask() {
        return Ok(());
    }

    for change in plan.unconfirmed_settings() {
        dialog.say(&change.describe(plan.followed().unwrap_or_default()));
        if dialog.confirm("A stolen node could offer this, too. Did you make that change?")? {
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
