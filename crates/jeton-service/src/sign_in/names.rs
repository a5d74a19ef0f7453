//! Decides which user name an account gets at its first sign-in. Pure.
//!
//! Blocks, permissions and `client-config-dir` go by the name. At some providers a
//! person can edit the claim with the name, so any doubt leaves the choice to an administrator.

use std::collections::BTreeSet;

use icu_normalizer::DecomposingNormalizerBorrowed;
use jeton_core::token::{NewUserName, UserName, skeleton};
use jeton_ledger::{AccountHash, BindingRefusal, State};
use jeton_openvpn::findings::{ServerNames, is_user_file};

use super::identity::ProviderAccount;
use super::refusal::{NameObstacle, SignInRefusal};

/// The most bytes of a name. With the suffix of a device, it fills the 64 of a common name.
const NAME_LEN_MAX: usize = 55;

/// The signs that a name may have after its first character.
const SIGNS: &str = ".-_@+'#";

/// Texts that people confuse, each with the text that stands for both.
const CONFUSED: [(&str, &str); 4] = [("0", "o"), ("1", "l"), ("rn", "m"), ("vv", "w")];

/// Returns the name to which `account` can be bound without an administrator.
pub(super) fn choose_name(
    account: &ProviderAccount<'_>,
    state: &State,
    server: &ServerNames,
) -> Result<UserName, SignInRefusal> {
    let refusal = |obstacle| SignInRefusal::NeedsApproval(obstacle, account.hash);
    let name = account.claimed_name().and_then(plain_name).map_err(refusal)?;
    if state.is_name_blocked(&name) {
        return Err(SignInRefusal::Blocked);
    }
    if state.holds_bindings() {
        return Err(refusal(NameObstacle::AfterRestore));
    }
    if !server.is_complete {
        return Err(refusal(NameObstacle::ServerUnreadable));
    }

    let own_outline = outline(&name);
    let is_similar = |known: &UserName| outline(known) == own_outline;
    if server.reserved.iter().any(is_similar) {
        return Err(refusal(NameObstacle::Taken(name)));
    }
    let known = state.known_users().chain(server.users.iter().cloned());
    let similar: BTreeSet<_> = known.filter(is_similar).collect();

    // An adopted user keeps the spelling that certificates and files have.
    let may_adopt = account.settings.adopt_existing;
    let chosen = match Vec::from_iter(similar).as_slice() {
        [] => name,
        [known] if may_adopt && known.as_str().to_lowercase() == name.as_str() => known.clone(),
        _ => return Err(refusal(NameObstacle::Taken(name))),
    };
    check_binding(state, account.hash, &chosen, may_adopt)?;
    Ok(chosen)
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
        Err(BindingRefusal::Blocked) => return Err(SignInRefusal::Blocked),
        Err(BindingRefusal::AfterRestore) => NameObstacle::AfterRestore,
        Err(
            BindingRefusal::AccountBound | BindingRefusal::NameBound | BindingRefusal::NameKnown,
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
    let letters = without_accents(text);
    let is_plain = text.len() <= NAME_LEN_MAX
        && letters.starts_with(|c: char| c.is_ascii_alphanumeric())
        && letters.chars().all(|c| c.is_ascii_alphanumeric() || SIGNS.contains(c));
    // `alice.4f3c2a10` and `alice.pki-1a2b3c4d` are the names of devices.
    let is_device_name = !is_user_file(text) || text.contains(".pki-");
    if is_plain && !is_device_name { Ok(name.into()) } else { Err(NameObstacle::Unusable) }
}

/// Returns the text that names have in common if a reader could take one for the other.
fn outline(name: &UserName) -> String {
    let letters = without_accents(&skeleton(name));
    CONFUSED.into_iter().fold(letters, |text, (from, to)| text.replace(from, to))
}

fn without_accents(text: &str) -> String {
    let decomposed = DecomposingNormalizerBorrowed::new_nfd().normalize(text);
    decomposed.replace(|c| matches!(c, '\u{300}'..='\u{36f}'), "")
}
