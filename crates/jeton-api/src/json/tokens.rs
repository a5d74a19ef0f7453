//! Tokens: listed, recorded and minted.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{
    AdminRole, Batch, Claims, IpNetwork, KeyId, Lifetime, NewUserName, Nonce, ProfileKind, Token,
    TokenId, UnixSeconds, UseLimit, UserName,
};
use jeton_ledger::{
    Cursor, EmailOutcome, EmailUpdate, LinkEmail, LinkRefusal, ListedToken, Note, TokenState,
};
use jeton_mint::Minted;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{plain_note, schemas};
use crate::texts::humanize::Titled as _;
use crate::texts::share::Language;

/// One page of a list.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct TokenList {
    /// The tokens, ordered by expiry.
    pub tokens: Vec<TokenInfo>,
    /// The `after` of the next page; `null` if this is the last one.
    #[schema(required = true)]
    pub next: Option<Cursor>,
}

/// One page of a list, and the length of the list.
#[derive(Serialize, ToSchema)]
pub struct CountedTokenList {
    #[serde(flatten)]
    pub page: TokenList,
    /// How many tokens all pages have; `null` if the request has `Prefer: return=minimal`. A ledger
    /// of more than about 10,000 tokens counts for the first page, and the next pages repeat that.
    #[schema(required = true)]
    pub total: Option<usize>,
}

/// What the ledger knows of a token.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Token)]
pub struct TokenInfo {
    pub id: Nonce,
    pub key_id: KeyId,
    pub batch: Batch,
    pub user: UserName,
    pub profile_type: ProfileKind,
    /// How many uses it has in all; `null` if they are not limited.
    #[schema(required = true)]
    pub uses: Option<u32>,
    /// How many uses are spent. Those of an unlimited token are counted only if each gets a
    /// certificate.
    pub used: u32,
    /// How many uses are left; `null` if they are not limited.
    #[schema(required = true)]
    pub uses_left: Option<u32>,
    pub state: TokenState,
    /// The only network from which the link works; missing if it works from any, and if the ledger has
    /// not recorded that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = IpNetwork, required = false)]
    pub network: Option<IpNetwork>,
    #[serde(deserialize_with = "plain_note")]
    pub note: Note,
    pub issued_at: UnixSeconds,
    pub expires_at: UnixSeconds,
    /// Why a download would be refused now, whatever the `state` is; `null` if it would not.
    #[schema(required = true)]
    pub refusal: Option<LinkRefusal>,
    /// When the link stops working: at `expires_at`, or earlier after its user's last day.
    pub ends_at: UnixSeconds,
    /// The link's latest email; `null` if jeton has recorded none.
    #[schema(required = true)]
    pub email: Option<EmailInfo>,
}

impl TokenInfo {
    /// Returns the refusal of a link whose `state` does not show it.
    pub fn hidden_refusal(&self) -> Option<LinkRefusal> {
        self.refusal.filter(|_| self.state.has_uses())
    }

    pub fn from_listed(
        ListedToken { token, state, answer, email, network }: ListedToken,
        reader: AdminRole,
    ) -> Self {
        let email = email.map(|email| EmailInfo::new(email, reader));
        let uses_left = token.uses_left();
        let record = token.record;
        Self {
            id: record.token.nonce,
            key_id: record.token.key_id,
            batch: record.token.nonce.batch(),
            user: record.user,
            profile_type: record.kind,
            uses: record.uses.count(),
            used: token.used,
            uses_left,
            state,
            network: network.limit(),
            note: token.note,
            issued_at: record.issued_at,
            expires_at: record.expires_at,
            refusal: answer.refusal,
            ends_at: answer.ends_at,
            email,
        }
    }

    /// Returns `true` if the link will never deliver a profile again.
    pub fn is_over(&self) -> bool {
        !self.state.has_uses() || self.refusal == Some(LinkRefusal::Expired)
    }

    /// Returns why the link is refused for now.
    pub fn remark(&self) -> Option<&'static str> {
        self.hidden_refusal().filter(|_| !self.is_over()).map(LinkRefusal::title)
    }
}

/// An email with a link.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = LinkEmail)]
pub struct EmailInfo {
    /// The recipient; `null` for a viewer.
    #[schema(required = true)]
    pub to: Option<MailAddress>,
    /// When the email was last tried.
    pub at: UnixSeconds,
    pub outcome: EmailOutcome,
    /// The error of that attempt; `null` if there was none, and for a viewer.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub problem: Option<String>,
}

impl EmailInfo {
    pub fn new(email: LinkEmail, reader: AdminRole) -> Self {
        let LinkEmail { to, at, outcome, problem } = email;
        // The reply of a mail server often quotes the address.
        let sees_address = reader > AdminRole::Viewer;
        let problem = (sees_address && !problem.is_empty()).then(|| problem.to_string());
        Self { to: sees_address.then_some(to), at, outcome, problem }
    }

    pub const fn title(&self) -> &'static str {
        match self.outcome {
            EmailOutcome::Sent => "Emailed",
            EmailOutcome::Unknown => "Perhaps emailed",
            EmailOutcome::Failed => "NOT emailed",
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
    /// `true` if the token was `exclusive` and is not recorded. Do not pass it on.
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

/// A token to mint.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewToken {
    /// The user whose profile it gives.
    pub user: NewUserName,
    /// The kind of profile; the default is `user-locked`.
    pub profile_type: Option<ProfileKind>,
    /// For how many seconds it is valid; the default is an hour, or seven days with `email`.
    #[schema(schema_with = schemas::lifetime, required = false)]
    pub lifetime: Lifetime,
    /// How many uses it has, or `"unlimited"`; the default is one.
    #[schema(schema_with = schemas::uses, required = false)]
    pub uses: UseLimit,
    /// The network it is limited to; by default it may be used from anywhere.
    pub network: Option<IpNetwork>,
    /// A note that lists show.
    pub note: Option<Note>,
    /// The address to send its share link to, if the node has `[mail]`. It is stored unless the
    /// user has an address.
    pub email: Option<MailAddress>,
    /// The language of that email; the default is the one that was last chosen for the user, or else
    /// the first of `share.languages`.
    pub language: Option<Language>,
    /// The listed name of the user's device that a download with the token replaces. The device's
    /// first link gives the defaults of `profile_type` and `network`. Its other unused renewal links
    /// are revoked, unless the email fails.
    pub renews: Option<String>,
    /// With `renews`: only if the device has no other renewal link that works, is neither replaced
    /// nor revoked, and its user has access. Of several such requests, at most one succeeds.
    #[schema(required = false)]
    pub exclusive: bool,
    /// With `renews`: also if the PKI issued the device's certificate for less than a year and its
    /// user has no last day. The new profile has the full lifetime.
    #[schema(required = false)]
    pub include_guests: bool,
    /// Whether to revoke the user's unused invitations, unless the email fails. An `email` then also
    /// corrects the user's address, as `POST /api/v1/users/{user}/settings` does, even if it fails.
    #[schema(required = false)]
    pub replaces: bool,
}

/// A new token, and the links that carry it. This is the only response that has them.
#[derive(Serialize, ToSchema)]
pub struct MintedToken {
    #[serde(flatten)]
    pub recorded: RecordedToken,
    /// The token. With it, anyone can download the profile.
    pub token: String,
    /// The link that OpenVPN Connect imports.
    pub import_url: String,
    /// The link that clients and scripts fetch.
    pub download_url: String,
    /// The page for people.
    pub share_url: String,
    /// The link in the QR code.
    pub scan_url: String,
    /// The QR code, a complete SVG document.
    pub qr_svg: String,
    /// When a profile that is downloaded now stops working; `null` if it never expires.
    #[schema(required = true)]
    pub profile_valid_until: Option<UnixSeconds>,
    /// Whether the profile is an export that contains the key of a revoked device; missing if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub delivers_lost_key: bool,
    /// Whether the profile does not get the fixed address that PiVPN gave to the device which it
    /// renews; missing if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub changes_address: bool,
    /// The result of sending the email, if the request has `email`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mail: Option<MailReport>,
}

impl MintedToken {
    pub fn new(minted: &Minted, note: Note, qr_svg: String) -> Self {
        let ends_at = minted.ends_at();
        let Minted { kind, claims, token, links, .. } = minted;
        Self {
            recorded: RecordedToken::new(token.id(), *kind, claims, note, ends_at),
            token: token.as_str().to_owned(),
            import_url: links.import.clone(),
            download_url: links.download.clone(),
            share_url: links.share.clone(),
            scan_url: links.scan.clone(),
            qr_svg,
            profile_valid_until: None,
            delivers_lost_key: false,
            changes_address: false,
            mail: None,
        }
    }
}

/// The result of emailing a link. The token works either way.
#[derive(Serialize, ToSchema)]
pub struct MailReport {
    pub to: MailAddress,
    /// Whether the mail server has accepted the email.
    pub sent: bool,
    /// Why it has not; `null` if it has.
    #[schema(required = true)]
    pub problem: Option<String>,
    /// What to do about that.
    #[schema(required = true)]
    pub hint: Option<String>,
    /// What the failure means for a series of emails; missing if the email was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<MailFailure>,
}

/// What a program that sends many emails should do after one has failed.
#[derive(Serialize, ToSchema)]
pub struct MailFailure {
    /// Whether the email may arrive anyway, so that its link should not be revoked.
    pub may_arrive: bool,
    /// Stop once this many emails in a row have failed with this `pattern`. It is 1 if no other email
    /// would pass either, and `null` if the failure concerns only this recipient.
    #[schema(required = true)]
    pub stop_after: Option<usize>,
    /// A text that is the same for equal refusals. Use it only to compare them.
    #[schema(required = true)]
    pub pattern: Option<String>,
}
