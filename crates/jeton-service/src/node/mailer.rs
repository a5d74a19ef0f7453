//! The mailer of a node that mints.

use jeton_core::token::url::PublicUrl;
use jeton_mail::Mailer;

use crate::node::config::Config;

/// Opens `[mail]`, if this node has it and a signing key. A node whose mail is broken still serves.
pub(super) fn open(config: &Config, public_url: &PublicUrl) -> Option<Mailer> {
    if config.mail.is_none() || config.admin.signing_key.is_none() {
        return None;
    }
    let mailer = config.mailer(public_url).inspect_err(|failure| {
        tracing::error!(
            error = failure.reason(),
            hint = failure.hint(),
            "the admin pages cannot email links"
        );
    });
    mailer.ok()
}
