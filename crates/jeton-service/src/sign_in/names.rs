//! Decides which user name an account gets at its first sign-in. Pure.
//!
//! Blocks, permissions and `client-config-dir` go by the name. At some providers a
//! person can edit the claim with the name, so any doubt leaves the choice to an administrator.

use std::collections::BTreeSet;

use jeton_access::people::binding::{COMMAND_LINE_USER, NAME_LEN_MAX};
use jeton_api::names::{NameIndex, NameRelation, in_any_case, plain_letters};
use jeton_core::token::{NewUserName, UnixSeconds, UserName};
use jeton_ledger::{AccountHash, BindingRefusal, State};
use jeton_openvpn::findings::{ServerNames, is_user_file};

use super::provider_identity::ProviderAccount;
use super::refusal::{NameObstacle, SignInRefusal};

/// The signs that a name may have after its first character.
pub(super) const SIGNS: &str = ".-_@+'#";

/// Returns the name to which `account` can be bound without an administrator.
///
/// A new account is never told that it is blocked: it may belong to the successor of a leaver.
pub(super) fn choose_name(
    account: &ProviderAccount<'_>,
    state: &State,
    server: &ServerNames,
    now: UnixSeconds,
) -> Result<UserName, SignInRefusal> {
    let refusal = |obstacle| SignInRefusal::NeedsApproval(obstacle, account.hash);
    let name = account.claimed_name().and_then(plain_name).map_err(refusal)?;
    if state.holds_bindings() {
        return Err(refusal(NameObstacle::AfterRestore));
    }
    if !server.is_complete {
        return Err(refusal(NameObstacle::ServerUnreadable));
    }
    if is_reserved(&name, server) {
        return Err(refusal(NameObstacle::Taken(name)));
    }

    let namesakes = namesakes(account, state, server);
    let alike = namesakes.iter().filter(|(_, relation)| looks_alike(*relation));
    let may_adopt = account.settings.adopt_existing;
    let is_adopted = |known: &UserName| {
        may_adopt
            && in_any_case(known) == in_any_case(&name)
            && state.registry().access_until(known).is_none_or(|until| now < until)
    };
    let chosen = match Vec::from_iter(alike).as_slice() {
        [] if namesakes.is_empty() => name,
        // An adopted user keeps the spelling that certificates and files have.
        [(known, _)] if is_adopted(known) => known.clone(),
        _ => return Err(refusal(NameObstacle::Taken(name))),
    };
    check_binding(state, account.hash, &chosen, may_adopt)?;
    Ok(chosen)
}

/// Returns the known users to whom `account` may belong, or whose names it could imitate.
pub(super) fn namesakes(
    account: &ProviderAccount<'_>,
    state: &State,
    server: &ServerNames,
) -> Vec<(UserName, NameRelation)> {
    let known: BTreeSet<_> = state.known_users().chain(server.users.iter().cloned()).collect();
    let settings = |user: &UserName| state.registry().user(user);
    let address = |user: &UserName| settings(user).and_then(|settings| settings.email.as_ref());
    let index = NameIndex::new(known.iter().map(|user| (user, address(user))));

    let by_name = account.text(&account.settings.name_claim).map(|name| index.find(name));
    let by_name = by_name.into_iter().flatten().filter(|one| one.relation != NameRelation::Suffix);
    let mut found: Vec<_> = by_name.map(|one| (one.user.clone(), one.relation)).collect();

    // Several accounts may share a mailbox, so its address points only to users without an account.
    for one in account.text("email").map(|email| index.find(email)).unwrap_or_default() {
        let is_bound = settings(one.user).is_some_and(|settings| settings.account.is_some());
        let is_listed = found.iter().any(|(user, _)| user == one.user);
        if one.relation.is_same_login() && !is_bound && !is_listed {
            found.push((one.user.clone(), NameRelation::Address));
        }
    }
    found
}

/// Returns `true` if a reader could take one name for the other.
fn looks_alike(relation: NameRelation) -> bool {
    relation <= NameRelation::Spelling || relation == NameRelation::Imitation
}

/// Returns `true` if `name` looks like that of a server, a CA, a special file or the command line.
fn is_reserved(name: &UserName, server: &ServerNames) -> bool {
    let command_line = UserName::new(COMMAND_LINE_USER).ok();
    let reserved = NameIndex::of_names(server.reserved.iter().chain(&command_line));
    reserved.find(name.as_str()).iter().any(|one| looks_alike(one.relation))
}

/// Checks that the ledger binds `account` to `user`.
fn check_binding(
    state: &State,
    account: AccountHash,
    user: &UserName,
    may_adopt: bool,
) -> Result<(), SignInRefusal> {
    let obstacle = match state.check_binding(account, user, may_adopt) {
        Ok(()) => return Ok(()),
        Err(BindingRefusal::AfterRestore) => NameObstacle::AfterRestore,
        Err(
            BindingRefusal::Blocked
            | BindingRefusal::AccountBound
            | BindingRefusal::NameBound
            | BindingRefusal::NameKnown,
        ) => NameObstacle::Taken(user.clone()),
    };
    Err(SignInRefusal::NeedsApproval(obstacle, account))
}

/// Returns `claimed` in lower case, if it has only Latin letters with or without accents, digits and
/// [`SIGNS`]. Letters of other scripts could imitate those.
pub(super) fn plain_name(claimed: &str) -> Result<UserName, NameObstacle> {
    // The Kelvin and the Angstrom sign would become letters, and so the name of another account.
    if claimed.contains(['\u{212a}', '\u{212b}']) {
        return Err(NameObstacle::Unusable);
    }
    let name = NewUserName::new(claimed.to_lowercase()).map_err(|_| NameObstacle::Unusable)?;
    let text = name.name().as_str();
    let letters = plain_letters(text);
    let is_plain = text.len() <= NAME_LEN_MAX
        && letters.starts_with(|c: char| c.is_ascii_alphanumeric())
        && letters.chars().all(|c| c.is_ascii_alphanumeric() || SIGNS.contains(c));
    // `alice.4f3c2a10` and `alice.pki-1a2b3c4d` are the names of devices.
    let is_device_name = !is_user_file(text) || text.contains(".pki-");
    if is_plain && !is_device_name { Ok(name.into()) } else { Err(NameObstacle::Unusable) }
}
