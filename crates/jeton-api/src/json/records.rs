//! Recording links that were minted elsewhere.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{
    Batch, Claims, IpNetwork, KeyId, Nonce, ProfileKind, Token, TokenId, UnixSeconds, UserName,
};
use jeton_ledger::{EmailOutcome, EmailUpdate, Note};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::plain_note;
use crate::texts::share::Language;

/// The most tokens in one request to record them. So many fit into a body, however long they are.
pub const RECORDS_MAX: usize = 25;

/// Tokens to record, which were minted elsewhere.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecords {
    /// The tokens. They are verified, and only their claims are kept.
    #[schema(min_items = 1, max_items = 25)]
    pub tokens: Vec<String>,
    /// A note that lists show for each. It replaces an earlier note.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<Note>,
}

/// One token to record, which was minted elsewhere.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecord {
    /// The token. It is verified, and only its claims are kept.
    pub token: String,
    /// A note that lists show. It replaces an earlier note.
    pub note: Option<Note>,
}

/// The most links with details in one request. So many fit into a body, unless they have a `problem`
/// or `corrects`.
pub const LINK_RECORDS_MAX: usize = 8;

/// The most addresses that one request corrects.
pub const CORRECTED_MAX: usize = 8;

/// Tokens to record, each with its own details.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLinkRecords {
    #[schema(min_items = 1, max_items = 8)]
    pub links: Vec<LinkRecord>,
}

/// A token to record, and its details.
#[derive(Clone, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkRecord {
    /// The token. It is verified, and only its claims are kept.
    pub token: String,
    /// A note that lists show. It replaces an earlier note.
    pub note: Option<Note>,
    /// The listed name of the user's device that a download with the token replaces.
    pub renews: Option<String>,
    /// The address that the link is emailed to. Once it is sent, the address is stored unless the
    /// user has one.
    pub mailed_to: Option<MailAddress>,
    /// With `mailed_to`: what has become of the email; the default is `sent`. Record `unknown` before
    /// you send it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<EmailOutcome>,
    /// With `mailed_to`: the error of an attempt that has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<Note>,
    /// With `mailed_to`: the language of the email, which renewal emails then use, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Language>)]
    pub language: Option<String>,
    /// If this request or an earlier one has `mailed_to`: the wrong addresses that this recipient
    /// replaces. The user's links that went there are revoked, whatever the `outcome` is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 8)]
    pub corrects: Vec<MailAddress>,
    /// With `renews`: only if the device has no other renewal link that works, is neither replaced
    /// nor revoked, and its user has access. Of several such requests, at most one succeeds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub exclusive: bool,
    /// Whether `jeton staff` is about to email the link, which it may do once for each user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_staff_job: bool,
}

impl LinkRecord {
    /// Returns the record of `token`, without details.
    pub fn new(token: &Token) -> Self {
        Self { token: token.as_str().to_owned(), ..Self::default() }
    }

    pub fn email(&self, token: TokenId) -> Option<EmailUpdate> {
        Some(EmailUpdate {
            token,
            to: self.mailed_to.clone()?,
            outcome: self.outcome.unwrap_or(EmailOutcome::Sent),
            problem: self.problem.clone().unwrap_or_default(),
            language: self.language.clone(),
        })
    }
}

/// Several tokens or one.
#[derive(ToSchema)]
#[serde(untagged)]
pub enum RecordRequest {
    Several(NewRecords),
    One(NewRecord),
    Detailed(NewLinkRecords),
}

impl RecordRequest {
    pub fn into_links(self) -> Vec<LinkRecord> {
        let (tokens, note) = match self {
            Self::Detailed(NewLinkRecords { links }) => return links,
            Self::Several(NewRecords { tokens, note }) => (tokens, note),
            Self::One(NewRecord { token, note }) => (vec![token], note),
        };
        let link = |token| LinkRecord { token, note: note.clone(), ..LinkRecord::default() };
        tokens.into_iter().map(link).collect()
    }
}

/// A list for `tokens` and `links`, one record for `token`.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub enum Recorded {
    Several(Vec<RecordedToken>),
    One(RecordedToken),
}

/// The claims of a token, and its note.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = Record)]
pub struct RecordedToken {
    pub id: Nonce,
    pub key_id: KeyId,
    pub batch: Batch,
    pub user: UserName,
    pub profile_type: ProfileKind,
    /// How many uses it has; `null` if they are not limited.
    #[schema(required = true)]
    pub uses: Option<u32>,
    /// The network it is limited to; `null` if it may be used from anywhere.
    #[schema(required = true)]
    pub network: Option<IpNetwork>,
    #[serde(deserialize_with = "plain_note")]
    pub note: Note,
    pub issued_at: UnixSeconds,
    pub expires_at: UnixSeconds,
    /// `true` if the token was `exclusive` or `from_staff_job`, and is not recorded. Do not pass it on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub passed_over: bool,
    /// The address that the user's renewal emails go to, if this link was emailed or has corrected it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored_email: Option<MailAddress>,
    /// When the link stops working: at `expires_at`, or earlier after its user's last day.
    pub ends_at: UnixSeconds,
    /// The links that this one replaces; missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_links: Vec<EarlierLink>,
    /// If this link was emailed, and neither renews a device nor corrects an address: the user's used
    /// links that went to other addresses; missing if there are none. They are not revoked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub used_elsewhere: Vec<EarlierLink>,
}

impl RecordedToken {
    pub fn new(
        token: TokenId,
        kind: ProfileKind,
        claims: &Claims,
        note: Note,
        ends_at: UnixSeconds,
    ) -> Self {
        Self {
            id: token.nonce,
            key_id: token.key_id,
            batch: token.nonce.batch(),
            user: claims.user.clone(),
            profile_type: kind,
            uses: claims.uses.count(),
            network: claims.network,
            note,
            issued_at: claims.issued_at,
            expires_at: claims.expires_at(),
            passed_over: false,
            stored_email: None,
            ends_at,
            earlier_links: Vec::new(),
            used_elsewhere: Vec::new(),
        }
    }
}

/// A link that a new one replaces, or that went to an address that has been corrected.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct EarlierLink {
    pub id: Nonce,
    /// Where the link was emailed; `null` if that email has failed, or jeton has no record of one.
    #[schema(required = true)]
    pub mailed_to: Option<MailAddress>,
    pub fate: LinkFate,
    /// How often the link was used; 0 if all its devices have been revoked or have expired.
    pub used: u32,
    /// The devices from this link that can still connect. jeton has not revoked them, because the
    /// mailbox may have been the user's own.
    #[serde(deserialize_with = "plain")]
    pub devices: Vec<String>,
}

/// What has become of an earlier link.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LinkFate {
    /// This request has revoked the link.
    Revoked,
    /// The link was already used up, expired or revoked.
    Ended,
    /// The link still works: its revocation has failed, or jeton does not know where it went.
    Works,
}
