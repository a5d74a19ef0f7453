//! Decides which assignments of older certificates need consent. Pure.

use std::collections::HashSet;

use jeton_api::json::owners::{OwnerQuestion, OwnerQuestionKind};
use jeton_api::names::{KnownUser, KnownUsers, NameHistory, NameQuestion, NameSource, NameState};
use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;
use jeton_ledger::{PkiRevocation, State};

use super::assignment::PlannedOwner;
use super::person::Person;
use super::view::People;

/// Returns what a person should agree to before the `planned` assignments are made.
pub(crate) fn questions(
    people: &People,
    state: &State,
    planned: &[PlannedOwner<'_>],
) -> Vec<OwnerQuestion> {
    let mut questions = near_users(people, planned);
    for one in planned {
        let (from, user) = (&one.change.from, &one.change.user);
        let name = one_line(one.device.older.common_name(from));
        if let Some(line) = one.wanted.line
            && one.device.older.has_owner()
            && one.changes_user()
        {
            let text = format!("line {line} takes the certificate {name} from {from}, for {user}");
            questions.push(question(OwnerQuestionKind::Takes, one, text));
        }
        if one.revokes(state) {
            let text = format!(
                "{user} is blocked or past the last day, so this revokes the certificate {name}"
            );
            questions.push(question(OwnerQuestionKind::Revokes, one, text));
        } else if let Some(limit) = lifted_limit(people, one) {
            let text =
                format!("this frees the certificate {name} from {limit}, as it goes to {user}");
            questions.push(question(OwnerQuestionKind::Frees, one, text));
        }
    }
    questions
}

fn question(kind: OwnerQuestionKind, about: &PlannedOwner<'_>, text: String) -> OwnerQuestion {
    OwnerQuestion { kind, user: about.wanted.user.clone(), meant: None, text }
}

/// Returns the words for the block or last day of the former name, if the certificate will outlast it.
fn lifted_limit(people: &People, planned: &PlannedOwner<'_>) -> Option<String> {
    let PlannedOwner { device, change, .. } = planned;
    // A final revocation follows the certificate to its new owner.
    let has_ended =
        !device.is_working() || device.revocation_request.is_some_and(PkiRevocation::is_final);
    if has_ended || !planned.changes_user() {
        return None;
    }
    let former = people.user(&change.from)?;
    if former.is_blocked {
        return Some(format!("the block of {}", former.name));
    }
    let until = former.until().filter(|until| *until < device.expires_at)?;
    let new_until = people.user(&change.user).and_then(|owner| owner.until());
    new_until
        .is_none_or(|new_until| until < new_until)
        .then(|| format!("the last day of {} ({until})", former.name))
}

/// Returns a question for each new owner whose name is near that of another user.
fn near_users(people: &People, planned: &[PlannedOwner<'_>]) -> Vec<OwnerQuestion> {
    let mut seen = HashSet::new();
    let new: Vec<_> = planned
        .iter()
        .filter(|one| seen.insert(&one.wanted.user) && is_new(people, &one.change.user))
        .collect();
    if new.is_empty() {
        return Vec::new();
    }

    let users = other_users(people, planned, &new);
    let mut questions = Vec::new();
    for one in new {
        let (user, near) = (&one.change.user, near_names(one, &users, people));
        // A name that has only a block is no user whom jeton could offer.
        let is_user = |name: &&UserName| people.user(name).is_none() || people.knows(name);
        let meant = near.iter().find(is_user).cloned();
        let text = match (&meant, near.first()) {
            (Some(meant), _) => format!("{user} would be a new user; did you mean {meant}?"),
            (None, Some(blocked)) => {
                format!("{user} would be a new user, but {blocked} is blocked")
            }
            (None, None) => continue,
        };
        questions.push(OwnerQuestion { meant, ..question(OwnerQuestionKind::NearUser, one, text) });
    }
    questions
}

/// Returns `true` if nothing shows that `name` is a person's, rather than a certificate's.
fn is_new(people: &People, name: &UserName) -> bool {
    people.user(name).is_none_or(|person| {
        person.is_only_in_pki() && !person.devices.iter().any(|device| device.older.has_owner())
    })
}

/// Returns the users with whom the `new` owners among the `planned` ones are compared.
fn other_users(
    people: &People,
    planned: &[PlannedOwner<'_>],
    new: &[&PlannedOwner<'_>],
) -> KnownUsers {
    // `anna` may well get the certificate `anna1`, and a mistyped owner is there to be corrected.
    let mut left_out: HashSet<_> = planned.iter().map(|one| &one.change.from).collect();
    let keys: HashSet<_> = planned.iter().map(|one| Some(one.change.key)).collect();
    let keeps_one = |person: &Person| {
        person.devices.iter().any(|it| it.older.has_owner() && !keys.contains(&it.older.key))
    };
    left_out
        .retain(|name| people.user(name).is_some_and(|it| it.is_only_in_pki() && !keeps_one(it)));
    for one in planned {
        left_out.remove(&one.change.user);
    }
    // The resolver finds nobody near a name that has a certificate.
    left_out.extend(new.iter().map(|one| &one.change.user));
    let known = people.known_rows().filter(|user| !left_out.contains(&user.name));

    // Two rows of a table may spell one new user differently.
    let each_other = new.iter().filter(|_| new.len() > 1).map(|one| KnownUser {
        name: one.change.user.clone(),
        address: None,
        state: NameState::Idle,
        history: NameHistory::NoDevice,
        devices: 0,
        until: None,
    });
    KnownUsers::new(known.chain(each_other))
}

/// Returns the names whom the new owner of the `planned` certificate may be, the most likely first.
fn near_names(planned: &PlannedOwner<'_>, users: &KnownUsers, people: &People) -> Vec<UserName> {
    let PlannedOwner { device, change, wanted } = planned;
    let near = |source| users.resolve(&change.user, NameQuestion::to_give(source)).near;
    // Nobody has typed the name of a certificate, so it has no typo.
    let is_as_named = *device.older.name(&change.from) == change.user;
    let mut found = near(NameSource::Cell);
    found.retain(|near| !(is_as_named && near.is_typo));
    if found.is_empty() && !is_as_named && wanted.line.is_none() {
        // The wider rule for typed names would take the certificate `anna-phone` for `anna`.
        found = near(NameSource::Typed);
        found.retain(|near| !is_new(people, &near.user));
    }
    found.into_iter().map(|near| near.user).collect()
}
