//! The warning that a revocation matches nothing. It is recorded all the same.

use jeton_api::json::revocations::{
    NewRevocation, RevocationInfo, RevokeBatch, RevokeDownload, RevokeKey, RevokeToken, RevokeUser,
};
use jeton_core::problem::Problem;
use jeton_core::token::UserName;

/// Returns a warning if the node has answered that a revocation matches nothing.
pub(super) fn unmatched_warning(target: &NewRevocation, info: &RevocationInfo) -> Option<Problem> {
    if info.matched != Some(false) {
        return None;
    }
    let remedy = match target {
        // The expiry comes from a signed token, which cannot be mistyped.
        NewRevocation::Token(RevokeToken { expires_at: Some(_), .. }) => return None,
        NewRevocation::Token(_) => {
            "it is revoked anyway. jeton lists no admin link, and another link only once it is \
             recorded or used; `jeton list --state all --format csv` shows the known links"
        }
        NewRevocation::Batch(_) | NewRevocation::User(_) => {
            "it is revoked anyway. jeton knows a link only once it is recorded or used; `jeton list \
             --state all --format csv` shows the known links"
        }
        NewRevocation::Key(_) => "it is revoked anyway; `jeton key list` shows the ids of the keys",
        NewRevocation::Download(_) => "it is revoked anyway; `jeton downloads` shows the names",
    };

    let (kind, id) = kind_and_id(target, ToString::to_string);
    let mut cause = format!("the {kind} {id} matches nothing that jeton knows");
    if let Some(meant) = &info.did_you_mean {
        // As a user name, it has escapes for the characters that a reader cannot see.
        let shown = UserName::new(meant).map_or_else(|_| meant.clone(), |name| name.to_string());
        cause += &format!("; did you mean {shown}?");
    }
    Some(Problem::warning(cause).with_remedy(remedy))
}

/// Returns what a revocation names; `name` writes a user.
pub(super) fn kind_and_id(
    target: &NewRevocation,
    name: fn(&UserName) -> String,
) -> (&'static str, String) {
    match target {
        NewRevocation::Token(RevokeToken { token, .. }) => ("token", token.to_string()),
        NewRevocation::Batch(RevokeBatch { batch, .. }) => ("batch", batch.to_string()),
        NewRevocation::User(RevokeUser { user, .. }) => ("user", name(user)),
        NewRevocation::Key(RevokeKey { key, .. }) => ("key", key.to_string()),
        NewRevocation::Download(RevokeDownload { download }) => ("download", download.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{Batch, KeyId, Nonce, UnixSeconds};

    use super::*;

    #[test]
    fn warns_only_of_a_typed_name_that_the_node_does_not_know() {
        let nonce = Nonce::new(Batch([1; 4]), [2; 12]);
        for (target, matched, warns) in [
            (NewRevocation::batch(Batch([1; 4])), Some(false), true),
            (NewRevocation::batch(Batch([1; 4])), Some(true), false),
            (NewRevocation::batch(Batch([1; 4])), None, false),
            (NewRevocation::key(KeyId([9; 4])), Some(false), true),
            (NewRevocation::token(nonce, None), Some(false), true),
            (NewRevocation::token(nonce, Some(UnixSeconds::new(1))), Some(false), false),
        ] {
            let info = RevocationInfo { matched, ..RevocationInfo::default() };
            assert_eq!(unmatched_warning(&target, &info).is_some(), warns);
        }
    }

    #[test]
    fn shows_the_invisible_characters_of_a_suggested_name() {
        let target = NewRevocation::user(UserName::new("mira").unwrap());
        let did_you_mean = Some("mira ".to_owned());
        let info =
            RevocationInfo { matched: Some(false), did_you_mean, ..RevocationInfo::default() };
        assert_eq!(
            unmatched_warning(&target, &info).unwrap().cause,
            "the user mira matches nothing that jeton knows; did you mean mira\\u0020?"
        );
    }
}
