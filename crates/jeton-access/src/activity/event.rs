//! An event: when and what happened, and for which client.

use std::net::IpAddr;

use jeton_core::profile::UseNumber;
use jeton_core::token::{AdminRole, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use jeton_redeem::Reason;

use super::access_event::AccessEvent;
use super::action::OperatorAction;

/// Something that happened.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Event {
    /// When it happened, by this node's clock.
    pub at: UnixSeconds,
    /// The client's address, if known.
    pub client: Option<IpAddr>,
    /// What happened.
    pub kind: EventKind,
    /// How many events were left out since the one before, because clients repeated themselves.
    pub left_out: u64,
    /// The change of access that this event reports.
    pub access: Option<Box<AccessEvent>>,
}

impl Event {
    /// Creates an event. [`Activity::record`](super::Activity::record) sets `left_out`.
    #[must_use]
    pub const fn new(at: UnixSeconds, client: Option<IpAddr>, kind: EventKind) -> Self {
        Self { at, client, kind, left_out: 0, access: None }
    }

    /// Returns the ID of the link that the event is about, if there is exactly one.
    pub fn link(&self) -> Option<Nonce> {
        if let Some(AccessEvent::RevokeLink { id, .. }) = self.access.as_deref() {
            return Some(*id);
        }
        if let EventKind::Operation { did, .. } = &self.kind {
            return did.link().map(|link| link.id);
        }
        self.kind.token().map(|token| token.id.nonce)
    }
}

/// What happened.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum EventKind {
    /// A link was looked at, by `HEAD` or on the share page. Nothing was spent.
    Viewed {
        /// The token, if it was verified.
        token: Option<TokenSeen>,
        /// The uses left, or the reason why the link gives no profile. `None` uses stand for an
        /// unlimited token.
        found: Result<Option<u32>, Reason>,
    },
    /// A profile was delivered.
    Delivered {
        /// The token it was delivered for.
        token: TokenSeen,
        /// The uses left; `None` if the token is unlimited.
        uses_left: Option<u32>,
        /// The number of the use.
        number: UseNumber,
        /// The name under which lists show the device; `None` if the profile has no certificate.
        device: Option<String>,
    },
    /// A request got no profile.
    Refused {
        /// The token, if it was verified.
        token: Option<TokenSeen>,
        /// The reason.
        reason: Reason,
    },
    /// An operator changed something, or signed in or out.
    Operation {
        /// The operator.
        operator: UserName,
        /// The operator's role.
        role: AdminRole,
        /// The user whose access, settings, link or device has changed, if there is only one.
        user: Option<UserName>,
        /// The change.
        did: OperatorAction,
    },
    /// A user signed in or out with a company account, or changed an own device.
    Account {
        /// The user.
        user: UserName,
        /// What the user did, such as `revoked the device alice.4f3c2a10`.
        did: String,
    },
}

impl EventKind {
    /// Returns the token, if it was verified.
    pub const fn token(&self) -> Option<&TokenSeen> {
        match self {
            Self::Delivered { token, .. } => Some(token),
            Self::Viewed { token, .. } | Self::Refused { token, .. } => token.as_ref(),
            Self::Operation { .. } | Self::Account { .. } => None,
        }
    }

    /// Returns why the request got no profile, or would get none.
    pub(super) fn reason(&self) -> Option<Reason> {
        match self {
            Self::Viewed { found, .. } => found.err(),
            Self::Refused { reason, .. } => Some(*reason),
            Self::Delivered { .. } | Self::Operation { .. } | Self::Account { .. } => None,
        }
    }

    /// Returns `true` if it names an admin token, which was used as a link.
    #[must_use]
    pub fn names_admin_token(&self) -> bool {
        !matches!(self, Self::Delivered { .. }) && self.token().is_some_and(|t| t.kind.is_none())
    }

    /// Returns the user whom the event is about, if there is one.
    #[must_use]
    pub fn user(&self) -> Option<&UserName> {
        match self {
            Self::Operation { user, .. } => user.as_ref(),
            Self::Account { user, .. } => Some(user),
            Self::Viewed { .. } | Self::Delivered { .. } | Self::Refused { .. } => {
                self.token().map(|token| &token.user)
            }
        }
    }

    /// Returns the operator who made the change.
    #[must_use]
    pub const fn operator(&self) -> Option<&UserName> {
        if let Self::Operation { operator, .. } = self { Some(operator) } else { None }
    }
}

/// The facts of a verified token that events hold.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TokenSeen {
    /// The token's identity.
    pub id: TokenId,
    /// The user whose profile it gives.
    pub user: UserName,
    /// The profile kind; `None` for an admin token.
    pub kind: Option<ProfileKind>,
}
