//! The profiles that each user can have.

use std::collections::HashMap;
use std::sync::Arc;

use jeton_api::json::users::{ProfileReadiness, UserInfo};
use jeton_core::profile::{Profile, ProfileError};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::ProfileKind;
use tokio::task::spawn_blocking;

use super::Service;

impl Service {
    /// Loads the profiles of `users`, and adds what these can have.
    pub(crate) async fn with_readiness(&self, mut users: Vec<UserInfo>) -> Vec<UserInfo> {
        let store = Arc::clone(&self.redeemer.profiles);
        let load = move || {
            // If each device gets a certificate, only the length of a user's name matters. A problem
            // may name its user, and is not reused.
            let mut known = HashMap::<_, ProfileReadiness>::new();
            for user in users.iter_mut().filter(|user| user.profile) {
                let key = (user.autologin, user.blocked, user.user.as_str().len());
                let load = |kind| store.load(&user.user, kind);
                let ready = known.get(&key).cloned().unwrap_or_else(|| readiness(user, load));
                if store.serves_any_user() && ready.problem.is_none() {
                    known.insert(key, ready.clone());
                }
                user.ready = Some(ready);
            }
            users
        };
        // It fails only if the node is stopping.
        spawn_blocking(load).await.unwrap_or_default()
    }
}

fn readiness(
    user: &UserInfo,
    mut load: impl FnMut(ProfileKind) -> Result<Profile, ProfileError>,
) -> ProfileReadiness {
    let mut ready = ProfileReadiness::default();
    if user.blocked {
        return ready;
    }
    let mut problem = None;
    for kind in ProfileKind::ALL {
        if kind == ProfileKind::Autologin && !user.autologin {
            continue;
        }
        match load(kind) {
            Ok(profile) => {
                ready.kinds.push(kind);
                if kind != ProfileKind::ServerLocked {
                    ready.expires_at = ready.expires_at.or_else(|| profile.not_after());
                }
                ready.needs = ready.needs.take().or_else(|| profile.needs());
            }
            Err(error) => problem = problem.or_else(|| Some(error_chain(&error))),
        }
    }
    if ready.kinds.is_empty() {
        ready.problem = problem;
    }
    ready
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn loads_an_autologin_profile_only_for_a_user_who_may_have_it() {
        for autologin in [false, true] {
            let user = json!({ "user": "alice", "autologin": autologin, "profile": true });
            let mut loaded = Vec::new();
            let ready = readiness(&serde_json::from_value(user).unwrap(), |kind| {
                loaded.push(kind);
                Ok(Profile::new(String::new().into(), None))
            });
            assert_eq!(loaded.contains(&ProfileKind::Autologin), autologin);
            assert_eq!(ready.kinds, loaded);
        }
    }
}
