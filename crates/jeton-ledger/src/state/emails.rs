//! Where each link was emailed, and what the next email to its user should repeat. Pure.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{ProfileKind, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use super::token_table::TokenTable;
use crate::{Note, TokenRecord, UserSettings};

/// The emails of links, by user. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Emails(SharedMap<UserName, UserEmails>);

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
struct UserEmails {
    /// The latest email of each link. It is dropped with the link's record.
    links: SharedMap<TokenId, LinkEmail>,
    /// The tag of the language that was last chosen. It is dropped with the user's address.
    language: Option<String>,
    /// Kept as long as [`UserSettings::invited_at`].
    invitation: Option<InvitationTerms>,
}

/// An email with a link.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct LinkEmail {
    /// The recipient.
    pub to: MailAddress,
    /// When the outcome was recorded.
    pub at: UnixSeconds,
    /// What became of the email.
    pub outcome: EmailOutcome,
    /// The error of an attempt that has failed, or else empty.
    pub problem: Note,
}

/// What became of an email.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EmailOutcome {
    /// The email may arrive: it is being sent, or the mail server has not answered.
    Unknown,
    /// The mail server has accepted the email.
    Sent,
    /// The email has certainly not left.
    Failed,
}

/// What a sender says about an email, before and after sending it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct EmailUpdate {
    /// The link, which must be recorded.
    pub token: TokenId,
    /// The recipient.
    pub to: MailAddress,
    /// What has become of the email so far.
    pub outcome: EmailOutcome,
    /// The error of an attempt that has failed, or else empty.
    pub problem: Note,
    /// The tag of the email's language, if one was chosen for this user.
    pub language: Option<String>,
}

/// The settings of an invitation, which outlive its link so that it can be sent again.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct InvitationTerms {
    /// The kind of profile.
    pub kind: ProfileKind,
    /// The number of uses.
    pub uses: u32,
    /// The operator's note.
    pub note: Note,
}

impl EmailOutcome {
    /// All outcomes.
    pub const ALL: [Self; 3] = [Self::Unknown, Self::Sent, Self::Failed];

    /// Returns its word in the API and on the command line.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Sent => "sent",
            Self::Failed => "failed",
        }
    }
}

impl Emails {
    /// Returns the latest email of `link`.
    #[must_use]
    pub fn of_link(&self, link: &TokenRecord) -> Option<&LinkEmail> {
        self.get(&link.user, link.token)
    }

    /// Returns the latest email of the `link` of `user`.
    #[must_use]
    pub fn get(&self, user: &UserName, link: TokenId) -> Option<&LinkEmail> {
        self.0.get(user)?.links.get(&link)
    }

    /// Returns the links of `user` that have an email, including those that have just expired.
    pub fn of_user(&self, user: &UserName) -> impl Iterator<Item = &(TokenId, LinkEmail)> {
        self.0.get(user).into_iter().flat_map(|emails| emails.links.iter())
    }

    /// Returns the tag of the language that was last chosen for `user`.
    #[must_use]
    pub fn language(&self, user: &UserName) -> Option<&str> {
        self.0.get(user)?.language.as_deref()
    }

    /// Returns the settings of the invitation of `user` that was last emailed, or has last expired.
    #[must_use]
    pub fn invitation(&self, user: &UserName) -> Option<&InvitationTerms> {
        self.0.get(user)?.invitation.as_ref()
    }

    /// Stores an email to `user`, and keeps the earlier language unless it has one.
    pub(super) fn record(&mut self, user: &UserName, update: EmailUpdate, at: UnixSeconds) {
        let EmailUpdate { token, to, outcome, problem, language } = update;
        self.edit(user, |emails| {
            emails.links.insert(token, LinkEmail { to, at, outcome, problem });
            emails.language = language.or_else(|| emails.language.take());
        });
    }

    /// Drops the emails of the links that `tokens` lacks, and whatever the `users` no longer need.
    pub(super) fn sweep(&mut self, tokens: &TokenTable, users: &SharedMap<UserName, UserSettings>) {
        let mut kept = Vec::new();
        for (user, emails) in self.0.iter() {
            let mut emails = emails.clone();
            let settings = users.get(user).cloned().unwrap_or_default();
            emails.links.remove_where(|token, _| tokens.get(*token).is_none());
            emails.language.take_if(|_| settings.email.is_none() && emails.links.len() == 0);
            emails.invitation.take_if(|_| settings.invited_at.is_none());
            if emails != UserEmails::default() {
                kept.push((user.clone(), emails));
            }
        }
        self.0 = kept.into_iter().collect();
    }

    pub(super) fn set_invitation(&mut self, user: &UserName, terms: InvitationTerms) {
        self.edit(user, |emails| emails.invitation = Some(terms));
    }

    pub(super) fn forget_language(&mut self, user: &UserName) {
        if self.language(user).is_some() {
            self.edit(user, |emails| emails.language = None);
        }
    }

    /// Lets no email be later than `to`.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        for email in self.0.values_mut().flat_map(|emails| emails.links.values_mut()) {
            email.at = email.at.min(to);
        }
    }

    fn edit(&mut self, user: &UserName, edit: impl FnOnce(&mut UserEmails)) {
        if self.0.get(user).is_none() {
            self.0.insert(user.clone(), UserEmails::default());
        }
        if let Some(emails) = self.0.get_mut(user) {
            edit(emails);
        }
    }
}
