//! The JSON form of an event, the same in the admin API and in the audit log.

use std::borrow::Cow;
use std::net::IpAddr;

use jeton_api::json::activity::EventName;
use jeton_core::profile::DownloadName;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{AdminRole, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use jeton_ledger::{Checkpoint, EmailOutcome};
use jeton_redeem::Reason;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::access_event::AccessEvent;
use super::action::{ActionKind, EmailFacts, LinkAction, LinkStep, OperatorAction};
use super::event::{Event, EventKind, TokenSeen};
use super::older_lines;

/// An event as JSON. Fields that do not apply to an event are absent.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Event)]
pub struct EventLine {
    /// When it happened, in UTC.
    at: UnixSeconds,
    event: EventName,
    /// Why the request got no profile, or would get none, such as `used-up`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    reason: Option<Cow<'static, str>>,
    /// The id of the token, if its signature was valid, or of the link that a change is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Nonce, required = false)]
    id: Option<Nonce>,
    /// The key that signed the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = KeyId, required = false)]
    key_id: Option<KeyId>,
    /// The user in the token, or the user whom a change is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    user: Option<UserName>,
    /// The kind of profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = ProfileKind, required = false)]
    profile_type: Option<ProfileKind>,
    /// The address that the request came from.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    client: Option<IpAddr>,
    /// The uses left of a token that gave a profile, or would give one; `null` if unlimited.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u32>, required = false)]
    uses_left: Option<Option<u32>>,
    /// The name of the download, which is also in the first line of the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    download: Option<String>,
    /// The name of the device that got the profile, as the list of devices has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    device: Option<String>,
    /// The operator who made the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UserName, required = false)]
    operator: Option<UserName>,
    /// The operator's role.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = AdminRole, required = false)]
    role: Option<AdminRole>,
    /// The change, such as `revoked user alice`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    did: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = ActionName, required = false)]
    action: Option<ActionName>,
    /// The address that the link is emailed to; missing for a viewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = MailAddress, required = false)]
    email: Option<MailAddress>,
    /// What has become of that email so far.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = EmailOutcome, required = false)]
    outcome: Option<EmailOutcome>,
    /// For people: what the other fields do not say, such as the changed settings or the error of
    /// the email. That error is missing for a viewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    detail: Option<String>,
    /// `true` if the ledger has not answered, so that the change may not have been made.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    uncertain: bool,
    /// A change of access in the form in which a restore repeats it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object, required = false)]
    access: Option<Box<AccessEvent>>,
    /// How many events were left out since the one before, because clients repeated themselves.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u64, required = false)]
    left_out: Option<u64>,
    /// How far the ledger had got. Only the audit log has this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore, value_type = String)]
    pub(super) checkpoint: Option<Checkpoint>,
}

/// What an operator has done. `mint` and `record` have the `id` of a new link, and `email` is the
/// end of an attempt to email it. Later versions may tell more of the `other` actions apart.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = OperatorAction)]
enum ActionName {
    Mint,
    Record,
    Email,
    Settings,
    Cluster,
    #[serde(other)]
    Other,
}

impl EventLine {
    /// Returns the JSON form of `event`.
    #[must_use]
    pub fn of(event: &Event) -> Self {
        let token = event.kind.token();
        let line = Self {
            at: event.at,
            event: event.kind.name(),
            reason: event.kind.reason().map(|reason| reason.as_str().into()),
            id: event.link(),
            key_id: token.map(|token| token.id.key_id),
            user: event.kind.user().cloned(),
            profile_type: token.and_then(|token| token.kind),
            client: event.client,
            uses_left: None,
            download: None,
            device: None,
            operator: None,
            role: None,
            did: None,
            action: None,
            email: None,
            outcome: None,
            detail: None,
            uncertain: false,
            access: event.access.clone(),
            left_out: (event.left_out > 0).then_some(event.left_out),
            checkpoint: None,
        };
        match &event.kind {
            EventKind::Viewed { found, .. } => Self { uses_left: found.ok(), ..line },
            EventKind::Delivered { token, uses_left, number, device } => {
                let name = DownloadName { token: token.id.nonce, number: *number };
                Self {
                    uses_left: Some(*uses_left),
                    download: Some(name.to_string()),
                    device: device.clone(),
                    ..line
                }
            }
            EventKind::Refused { .. } => line,
            EventKind::Account { did, .. } => Self { did: Some(did.clone()), ..line },
            EventKind::Operation { operator, role, did, .. } => Self {
                operator: Some(operator.clone()),
                role: Some(*role),
                ..line.with_action(did)
            },
        }
    }

    fn with_action(self, action: &OperatorAction) -> Self {
        let email = action.link().and_then(|link| link.email.as_ref());
        let (name, detail) = match &action.kind {
            ActionKind::Link(link) => {
                let name = match link.step {
                    LinkStep::Minted => ActionName::Mint,
                    LinkStep::Recorded => ActionName::Record,
                    LinkStep::Emailed => ActionName::Email,
                };
                (name, email.and_then(|email| email.problem.as_ref()))
            }
            ActionKind::Settings { changes, .. } => (ActionName::Settings, Some(changes)),
            ActionKind::Cluster(change) => (ActionName::Cluster, Some(change)),
            ActionKind::Other(sentence) => {
                (ActionName::Other, action.is_uncertain.then_some(sentence))
            }
        };
        Self {
            did: Some(action.to_string()),
            action: Some(name),
            profile_type: action.link().and_then(|link| link.kind),
            email: email.and_then(|email| email.to.clone()),
            outcome: email.map(|email| email.outcome),
            detail: detail.cloned(),
            uncertain: action.is_uncertain,
            ..self
        }
    }

    /// Returns the action that [`with_action`](Self::with_action) has stored.
    fn to_action(&self) -> Option<OperatorAction> {
        let did = self.did.as_ref()?;
        let Some(name) = self.action else {
            return Some(older_lines::action(did, self.user.as_ref()));
        };
        let detail = self.detail.clone();
        let kind = match name {
            ActionName::Mint => self.to_link_action(LinkStep::Minted)?,
            ActionName::Record => self.to_link_action(LinkStep::Recorded)?,
            ActionName::Email => self.to_link_action(LinkStep::Emailed)?,
            ActionName::Settings => {
                ActionKind::Settings { user: self.user.clone()?, changes: detail? }
            }
            ActionName::Cluster => ActionKind::Cluster(detail?),
            ActionName::Other => ActionKind::Other(detail.unwrap_or_else(|| did.clone())),
        };
        Some(OperatorAction { kind, is_uncertain: self.uncertain })
    }

    fn to_link_action(&self, step: LinkStep) -> Option<ActionKind> {
        let (to, problem) = (self.email.clone(), self.detail.clone());
        let email = self.outcome.map(|outcome| EmailFacts { to, outcome, problem });
        let (id, user) = (self.id?, self.user.clone()?);
        let link = LinkAction { step, id, user, kind: self.profile_type, email };
        Some(ActionKind::Link(Box::new(link)))
    }

    /// Returns the event that [`of`](Self::of) made it from; `None` if this version has none like it.
    pub fn into_event(self) -> Option<Event> {
        let action = self.operator.as_ref().and_then(|_| self.to_action());
        let Self { id, key_id, user, profile_type: kind, uses_left, .. } = self;
        let token = id.zip(key_id).zip(user.clone()).map(|((nonce, key_id), user)| {
            let id = TokenId { key_id, nonce };
            TokenSeen { id, user, kind }
        });
        let word = self.reason.as_deref();
        let reason = Reason::ALL.iter().copied().find(|reason| Some(reason.as_str()) == word);
        let kind = match self.event {
            EventName::Viewed => {
                let found = match uses_left {
                    Some(left) => Ok(left),
                    None => Err(reason?),
                };
                EventKind::Viewed { token, found }
            }
            EventName::Delivered => {
                let DownloadName { number, .. } = self.download?.parse().ok()?;
                EventKind::Delivered {
                    token: token?,
                    uses_left: uses_left?,
                    number,
                    device: self.device,
                }
            }
            EventName::Refused => EventKind::Refused { token, reason: reason? },
            EventName::Account => EventKind::Account { user: user?, did: self.did? },
            EventName::Operation => EventKind::Operation {
                operator: self.operator?,
                role: self.role?,
                user,
                did: action?,
            },
        };
        let left_out = self.left_out.unwrap_or_default();
        Some(Event { at: self.at, client: self.client, kind, left_out, access: self.access })
    }
}

/// Reads a field that is there: `null` is a value of its own.
fn present<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Option<u32>>, D::Error> {
    Option::deserialize(from).map(Some)
}

impl EventKind {
    /// Returns its name.
    #[must_use]
    pub const fn name(&self) -> EventName {
        match self {
            Self::Viewed { .. } => EventName::Viewed,
            Self::Delivered { .. } => EventName::Delivered,
            Self::Refused { .. } => EventName::Refused,
            Self::Operation { .. } => EventName::Operation,
            Self::Account { .. } => EventName::Account,
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::profile::UseNumber;
    use jeton_core::token::Batch;
    use serde_json::{Value, json};

    use super::*;

    fn json_of(kind: EventKind, client: Option<&str>) -> Value {
        let at = UnixSeconds::new(1_790_000_000);
        let client = client.map(|client| client.parse().unwrap());
        let event = Event::new(at, client, kind);
        let line = serde_json::to_string(&EventLine::of(&event)).unwrap();
        let read: EventLine = serde_json::from_str(&line).unwrap();
        assert_eq!(read.into_event(), Some(event));
        serde_json::from_str(&line).unwrap()
    }

    fn alice() -> TokenSeen {
        let nonce = Nonce::new(Batch([0; 4]), [1; 12]);
        TokenSeen {
            id: TokenId { key_id: KeyId([0xab; 4]), nonce },
            user: UserName::new("alice").unwrap(),
            kind: Some(ProfileKind::UserLocked),
        }
    }

    #[test]
    fn writes_only_the_fields_that_apply() {
        let at = "2026-09-21T14:13:20Z";
        let id = "AAAAAAEBAQEBAQEBAQEBAQ";
        let number = UseNumber::Counted(3);
        let device = || Some("alice.4f3c2a10".to_owned());
        let left = |uses_left| EventKind::Delivered {
            token: alice(),
            uses_left,
            number,
            device: device(),
        };
        let expected = json!({
            "at": at, "event": "delivered", "id": id, "key_id": "abababab", "user": "alice",
            "profile_type": "user-locked", "client": "192.0.2.1", "uses_left": 0,
            "download": "AAAAAAEBAQEBAQEBAQEBAQ/3", "device": "alice.4f3c2a10",
        });
        assert_eq!(json_of(left(Some(0)), Some("192.0.2.1")), expected);
        assert_eq!(json_of(left(None), None)["uses_left"], Value::Null);
        assert!(json_of(left(None), None).as_object().unwrap().contains_key("uses_left"));

        let refused = |token| EventKind::Refused { token, reason: Reason::UsedUp };
        let expected = json!({ "at": at, "event": "refused", "reason": "used-up" });
        assert_eq!(json_of(refused(None), None), expected);
        let expected = json!({
            "at": at, "event": "refused", "reason": "used-up", "id": id, "key_id": "abababab",
            "user": "alice", "profile_type": "user-locked", "client": "2001:db8::1",
        });
        assert_eq!(json_of(refused(Some(alice())), Some("2001:db8::1")), expected);

        for found in [Ok(None), Ok(Some(2)), Err(Reason::Expired)] {
            let viewed = json_of(EventKind::Viewed { token: Some(alice()), found }, None);
            assert_eq!(viewed.get("reason").is_some(), found.is_err());
        }

        let operator = UserName::new("root").unwrap();
        let did = EventKind::Operation {
            operator,
            role: AdminRole::Admin,
            user: UserName::new("bob").ok(),
            did: "revoked user bob".into(),
        };
        let expected = json!({
            "at": at, "event": "operation", "operator": "root", "role": "admin",
            "user": "bob", "did": "revoked user bob", "client": "127.0.0.1", "action": "other",
        });
        assert_eq!(json_of(did, Some("127.0.0.1")), expected);
    }

    fn operation(did: OperatorAction) -> EventKind {
        let operator = UserName::new("root").unwrap();
        EventKind::Operation { operator, role: AdminRole::Admin, user: Some(alice().user), did }
    }

    #[test]
    fn an_email_has_its_link_address_and_outcome_as_fields() {
        let TokenSeen { id, user, .. } = alice();
        let (to, problem) = ("a@example.com".parse().ok(), Some("550 no".to_owned()));
        let email = Some(EmailFacts { to, outcome: EmailOutcome::Failed, problem });
        let link = LinkAction { step: LinkStep::Emailed, id: id.nonce, user, kind: None, email };
        let line = json_of(operation(link.into()), None);
        let fields = ["action", "id", "email", "outcome", "detail"].map(|name| line[name].clone());
        assert_eq!(fields, ["email", &id.nonce.to_string(), "a@example.com", "failed", "550 no"]);
    }

    #[test]
    fn an_action_is_read_back_whatever_its_words_are() {
        let words = "perhaps a mailed to b".to_owned();
        for kind in [
            ActionKind::Settings { user: alice().user, changes: words.clone() },
            ActionKind::Cluster(words.clone()),
            ActionKind::Other(words),
        ] {
            for is_uncertain in [false, true] {
                let line =
                    json_of(operation(OperatorAction { kind: kind.clone(), is_uncertain }), None);
                assert_eq!(line.get("uncertain").is_some(), is_uncertain);
            }
        }
    }

    #[test]
    fn a_line_without_fields_gets_them_from_its_sentence() {
        let id = alice().id.nonce;
        let older = json!({
            "at": "2026-09-21T14:13:20Z", "event": "operation", "operator": "root", "role": "admin",
            "user": "alice", "did": format!("had the link {id} for alice mailed to a@example.com"),
        });
        let event = serde_json::from_value::<EventLine>(older).unwrap().into_event().unwrap();
        let line = json_of(event.kind, None);
        assert_eq!([&line["email"], &line["outcome"]], ["a@example.com", "sent"]);
    }
}
