//! What the dialog for a new link offers.

use std::num::NonZeroU32;

use jeton_api::texts::humanize::KindWords;
use jeton_api::texts::share::Language;
use jeton_core::token::{Lifetime, ProfileKind, TrustedKeys as _};

use crate::listeners::admin::AdminListener;

/// The choices for a new link.
pub(super) struct LinkForm {
    pub(super) minting: Minting,
    /// Whether users who are not listed can have a profile, too.
    pub(super) serves_any_user: bool,
    pub(super) kinds: Vec<(ProfileKind, KindWords)>,
    /// The usual language of mails; `None` if this node sends none.
    pub(super) mail_language: Option<Language>,
    /// The setting `mail.per_minute`; `None` if this node sends no mail.
    pub(super) mails_per_minute: Option<NonZeroU32>,
    /// Where users sign in to replace their devices, if they can.
    pub(super) account_page: Option<String>,
}

/// Whether this node can mint, and if not, why.
#[derive(Eq, PartialEq)]
pub(super) enum Minting {
    Possible,
    /// This node has no signing key.
    NoKey,
    /// This node does not trust the public half of its signing key.
    Untrusted,
}

impl LinkForm {
    pub(super) const HOURS_MAX: u32 = Lifetime::MAX.seconds() / 3_600;

    pub(super) fn new(listener: &AdminListener) -> Self {
        let mailer = listener.service.mailer.load_full();
        let passwords = listener.service.redeemer.profiles.passwords();
        let kinds = ProfileKind::ALL.into_iter().filter(|kind| passwords.allow(*kind));
        Self {
            minting: Minting::new(listener),
            serves_any_user: listener.service.redeemer.profiles.serves_any_user(),
            kinds: kinds.map(|kind| (kind, KindWords::new(kind))).collect(),
            mail_language: mailer.as_ref().map(|mailer| mailer.language()),
            mails_per_minute: mailer.map(|mailer| mailer.config().per_minute),
            account_page: listener.service.account_page(),
        }
    }

    pub(super) fn can_mint(&self) -> bool {
        self.minting == Minting::Possible
    }
}

impl Minting {
    pub(super) fn new(listener: &AdminListener) -> Self {
        match listener.service.mints_with() {
            None => Self::NoKey,
            Some(key_id) if listener.service.redeemer.keys.keyring().find(key_id).is_none() => {
                Self::Untrusted
            }
            Some(_) => Self::Possible,
        }
    }
}
