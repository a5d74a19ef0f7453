//! Fake profiles, for the tests of this crate and of the service.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use jeton_core::profile::{Profile, ProfileError, ProfileSource};
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};

/// Lists `alice`, and has a profile for every user but `absent`.
#[derive(Debug, Default)]
pub struct FakeProfiles {
    /// How often a profile was loaded.
    pub loads: Arc<AtomicU32>,
    /// The first moment at which the profiles are no longer valid.
    pub not_after: Option<UnixSeconds>,
    /// The files that a profile is made from.
    pub files: Vec<PathBuf>,
    /// The end of each profile's text.
    pub key: &'static str,
}

impl ProfileSource for FakeProfiles {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::from_iter(UserName::new("alice")))
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        _now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        self.loads.fetch_add(1, Ordering::SeqCst);
        if user.as_str() == "absent" {
            return Err(ProfileError::NotFound { user: user.clone(), kind });
        }
        Ok(Profile::new(format!("profile of {user}{}", self.key).into(), self.not_after))
    }

    fn files(&self, _user: &UserName, _kind: ProfileKind) -> Vec<PathBuf> {
        self.files.clone()
    }
}
