//! The profiles that this node delivers.

use std::sync::Arc;
use std::time::Instant;

use arc_swap::ArcSwap;
use jeton_core::profile::{Passwords, Profile, ProfileError, ProfileSource};
use jeton_core::token::{ProfileKind, UserName};
use jeton_ledger::{Ledger, ProfileBasis};
use jeton_openvpn::findings::Stops;

use super::cache::{CacheSizes, Rendered, RenderedProfiles};

/// The source of profiles, which a reload replaces, and the profiles that cannot connect.
#[derive(Debug)]
pub struct ProfileStore {
    pub(super) rendered: ArcSwap<RenderedProfiles>,
    pub(super) stops: ArcSwap<Stops>,
    /// Has the time by which certificates are judged.
    ledger: Arc<dyn Ledger>,
    sizes: CacheSizes,
}

impl ProfileStore {
    pub(super) fn new(
        source: Box<dyn ProfileSource>,
        ledger: Arc<dyn Ledger>,
        sizes: CacheSizes,
    ) -> Self {
        let rendered = ArcSwap::from_pointee(RenderedProfiles::new(source, sizes));
        Self { rendered, stops: ArcSwap::default(), ledger, sizes }
    }

    /// Replaces the source of profiles.
    pub fn replace(&self, source: Box<dyn ProfileSource>) {
        self.rendered.store(Arc::new(RenderedProfiles::new(source, self.sizes)));
    }

    /// Refuses these profiles from now on.
    pub fn replace_stops(&self, stops: Stops) {
        self.stops.store(Arc::new(stops));
    }

    /// Calls `read` with the source of profiles, past the cache.
    pub fn with_source<T>(&self, read: impl FnOnce(&dyn ProfileSource) -> T) -> T {
        read(self.rendered.load_full().source.as_ref())
    }

    /// Returns the users that have profiles, sorted.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the source cannot be read.
    pub fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        self.rendered.load().source.users()
    }

    /// Returns `true` if [`Self::users`] has `user`. Looks at no other user's files.
    ///
    /// # Errors
    ///
    /// As [`Self::users`].
    pub fn lists_user(&self, user: &UserName) -> Result<bool, ProfileError> {
        self.rendered.load().source.lists_user(user)
    }

    /// Returns `true` if every user can have a profile.
    #[must_use]
    pub fn serves_any_user(&self) -> bool {
        self.rendered.load().source.serves_any_user()
    }

    /// Returns `true` if each download of a profile of `kind` gets a new certificate.
    pub(super) fn issues_certificates(&self, kind: ProfileKind) -> bool {
        // Only a source that issues certificates needs no files for a user.
        self.serves_any_user() && kind != ProfileKind::ServerLocked
    }

    /// Returns `true` if links deliver the certificates of the PKI.
    pub fn is_from_pki(&self) -> bool {
        self.rendered.load().source.delivers_from_pki()
    }

    /// Rejects the profile of `user` if it has a certificate of the PKI that someone else owns.
    pub(super) fn check_owner(
        &self,
        profiles: &RenderedProfiles,
        rendered: &Rendered,
        user: &UserName,
    ) -> Result<(), ProfileError> {
        if !profiles.source.delivers_from_pki() {
            return Ok(());
        }
        let Some((serial, not_after)) = profiles.facts(rendered).certificate else { return Ok(()) };
        let state = self.ledger.copy().state;
        let owners: Vec<_> = state.owners().of_any_ca(serial, not_after).collect();
        match owners.first() {
            Some(&owner) if !owners.contains(&user) => {
                Err(ProfileError::CertificateAssigned { user: user.clone(), owner: owner.clone() })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Returns `true` if one download can be ended without the others.
    #[must_use]
    pub fn has_download_keys(&self) -> bool {
        self.rendered.load().source.has_download_keys()
    }

    /// Returns whether the VPN server asks for passwords.
    #[must_use]
    pub fn passwords(&self) -> Passwords {
        self.rendered.load().source.passwords()
    }

    /// Loads the profile of `kind` for `user`, as a download now would.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if there is none to deliver.
    pub fn load(&self, user: &UserName, kind: ProfileKind) -> Result<Profile, ProfileError> {
        let profiles = self.rendered.load();
        let rendered = profiles.load(user, kind, self.ledger.now(), Instant::now())?;
        self.check_owner(&profiles, &rendered, user)?;
        Ok(rendered.profile.clone())
    }

    /// Returns what the profile of a download would depend on now, if there is such a profile.
    #[must_use]
    pub fn basis(&self, user: &UserName, kind: ProfileKind) -> Option<Arc<ProfileBasis>> {
        let profiles = self.rendered.load();
        let rendered = profiles.load(user, kind, self.ledger.now(), Instant::now()).ok()?;
        Some(profiles.facts(&rendered).basis)
    }
}
