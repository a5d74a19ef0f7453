//! Tokens: listed, recorded and minted.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{
    AdminRole, Batch, IpNetwork, KeyId, Lifetime, NewUserName, Nonce, ProfileKind, UnixSeconds,
    UseLimit, UserName,
};
use jeton_ledger::{Cursor, EmailOutcome, LinkEmail, LinkRefusal, ListedToken, Note, TokenState};
use jeton_mint::Minted;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::records::RecordedToken;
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
    /// A random text, such as a UUID, that makes it safe to repeat the request. If you have minted a
    /// link for this user with this key, and the ledger still has that link, the response is that
    /// link with `repeated`. The other fields are then ignored, and no email is sent.
    #[schema(min_length = 16, max_length = 128)]
    pub idempotency_key: Option<String>,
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
    /// Whether an earlier request with this `idempotency_key` has minted the link; missing if not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub repeated: bool,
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
            repeated: false,
            mail: None,
        }
    }
}

/// The result of emailing a link. The token works either way.
#[derive(Clone, Serialize, ToSchema)]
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
#[derive(Clone, Serialize, ToSchema)]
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
