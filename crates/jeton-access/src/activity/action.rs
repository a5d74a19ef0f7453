//! What an operator has done, as data, and as the sentence that the audit log has in `did`. Pure.

use std::fmt;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, ProfileKind, UserName};
use jeton_ledger::{EmailOutcome, EmailUpdate};

/// An action of an operator. Its `Display` is the sentence, whose wording is stable.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct OperatorAction {
    /// What the operator has done.
    pub kind: ActionKind,
    /// Whether the ledger has not answered, so that the change may not have been made.
    pub is_uncertain: bool,
}

/// What an operator has done.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ActionKind {
    /// Created or emailed a link.
    Link(Box<LinkAction>),
    /// Changed the settings of a user.
    Settings {
        /// The user.
        user: UserName,
        /// The new settings, in words that contain no email address.
        changes: String,
    },
    /// Changed the members of the cluster, as the text says.
    Cluster(String),
    /// Anything else, as a sentence. Viewers read it, so it must not contain an email address.
    Other(String),
}

/// A step in the life of a link.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LinkAction {
    pub step: LinkStep,
    pub id: Nonce,
    pub user: UserName,
    /// The kind of profile, if it is worth a word on this server.
    pub kind: Option<ProfileKind>,
    pub email: Option<EmailFacts>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LinkStep {
    /// The service has minted the link.
    Minted,
    /// The link was minted elsewhere, and is now in the ledger.
    Recorded,
    /// An attempt to email the link has ended.
    Emailed,
}

/// The email of a link.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct EmailFacts {
    /// The recipient; `None` if the reader may not see it.
    pub to: Option<MailAddress>,
    /// `Unknown` also for an email that is about to be sent.
    pub outcome: EmailOutcome,
    /// The error of the attempt, which may quote the address.
    pub problem: Option<String>,
}

impl OperatorAction {
    /// Returns the link that the action has created or emailed.
    pub(crate) fn link(&self) -> Option<&LinkAction> {
        if let ActionKind::Link(link) = &self.kind { Some(link) } else { None }
    }

    /// Removes the email address, and the error that may quote it.
    pub fn hide_address(&mut self) {
        if let ActionKind::Link(link) = &mut self.kind
            && let Some(email) = &mut link.email
        {
            *email = EmailFacts { to: None, outcome: email.outcome, problem: None };
        }
    }
}

impl LinkAction {
    /// Returns the end of an attempt to email a link of `user`.
    pub fn emailed(email: &EmailUpdate, user: &UserName) -> Self {
        let (id, user) = (email.token.nonce, user.clone());
        Self { step: LinkStep::Emailed, id, user, kind: None, email: Some(email.into()) }
    }
}

impl EmailFacts {
    /// Returns an email that is about to be sent.
    pub const fn begun(to: MailAddress) -> Self {
        Self { to: Some(to), outcome: EmailOutcome::Unknown, problem: None }
    }
}

impl From<&EmailUpdate> for EmailFacts {
    fn from(email: &EmailUpdate) -> Self {
        let problem = (!email.problem.is_empty()).then(|| email.problem.to_string());
        Self { to: Some(email.to.clone()), outcome: email.outcome, problem }
    }
}

impl From<ActionKind> for OperatorAction {
    fn from(kind: ActionKind) -> Self {
        Self { kind, is_uncertain: false }
    }
}

impl From<LinkAction> for OperatorAction {
    fn from(link: LinkAction) -> Self {
        ActionKind::Link(Box::new(link)).into()
    }
}

impl From<String> for OperatorAction {
    fn from(sentence: String) -> Self {
        ActionKind::Other(sentence).into()
    }
}

impl From<&str> for OperatorAction {
    fn from(sentence: &str) -> Self {
        sentence.to_owned().into()
    }
}

impl fmt::Display for OperatorAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_uncertain {
            f.write_str("perhaps ")?;
        }
        match &self.kind {
            ActionKind::Link(link) => link.fmt(f),
            ActionKind::Settings { user, changes } => write!(f, "set for {user}: {changes}"),
            ActionKind::Cluster(change) => write!(f, "cluster: {change}"),
            ActionKind::Other(sentence) => f.write_str(sentence),
        }
    }
}

impl fmt::Display for LinkAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use EmailOutcome::{Failed, Sent, Unknown};
        let Self { step, id, user, kind, email } = self;
        let kind = kind.map(|kind| format!("{kind} ")).unwrap_or_default();
        match (step, email.as_ref().map(|email| email.outcome)) {
            (LinkStep::Minted, _) => write!(f, "minted {kind}token")?,
            (LinkStep::Recorded, _) => write!(f, "recorded {kind}token")?,
            (LinkStep::Emailed, Some(Sent)) => f.write_str("had the link")?,
            (LinkStep::Emailed, Some(Unknown) | None) => f.write_str("may have had the link")?,
            (LinkStep::Emailed, Some(Failed)) => f.write_str("failed to have the link")?,
        }
        write!(f, " {id} for {user}")?;

        let Some(EmailFacts { to, outcome, problem }) = email else { return Ok(()) };
        let joint = match (step, outcome) {
            (LinkStep::Emailed, _) => "",
            (LinkStep::Minted | LinkStep::Recorded, Sent) => ",",
            (LinkStep::Minted | LinkStep::Recorded, Unknown | Failed) => ", to be",
        };
        write!(f, "{joint} mailed to {}", to.as_ref().map_or("[hidden]", MailAddress::as_str))?;
        problem.as_ref().map_or(Ok(()), |problem| write!(f, ": {problem}"))
    }
}
