//! What `jeton enforce` and a node send each other. `contributing/node-protocol.md` specifies it;
//! it is no part of the admin API.

use std::collections::BTreeSet;

use jeton_core::problem::Problem;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{Checkpoint, RevocationPosition};
use jeton_openvpn::server::{ServerFault, ServerFaultKind};
use serde::{Deserialize, Serialize};

use super::probe::{ProbeStatus, ServerIdentity};

/// The start of the paths.
pub const ENFORCE_PATH: &str = "/enforce/v1";

/// What the path of the long poll of `jeton gate follow` begins with.
pub const GATE_PATH: &str = "/gate/v1";

/// The bearer token at the node's socket, which only root and the node's user can open.
pub const LOCAL_CREDENTIAL: &str = "local";

/// The start of the credential of another machine: `jeton-server:NAME:SECRET`.
pub const CREDENTIAL_PREFIX: &str = "jeton-server:";

/// Asks what a server has to refuse.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct DesiredStateQuery {
    /// The version of the sender's desired state. The answer is `null` while that is current.
    pub has: Option<String>,
    /// The position up to which revoked devices were disconnected.
    #[serde(rename = "cut_until")]
    pub disconnected_until: RevocationPosition,
    /// The checkpoint that came with the last revocation at the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<Checkpoint>,
}

/// Asks for the next change that may mean work for `jeton enforce`. The answer is a version, which
/// says nothing about what has changed.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub struct WorkQuery {
    /// The version in the last answer. The node answers as soon as it has another.
    pub seen: Option<u64>,
    /// After how many seconds the node answers anyway.
    pub wait_s: u8,
}

/// How a server tells that a device is revoked.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RevokedBy {
    /// By the CRL.
    Certificate,
    /// By the rules of the gate.
    TlsKey,
    /// Devices have neither a certificate nor a key of their own.
    #[default]
    Nothing,
}

/// What a server has to refuse.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct DesiredState {
    /// Changes with any other field, except the users and the checkpoint.
    pub version: String,
    /// The CRL and the rules have all revocations up to here.
    pub position: RevocationPosition,
    /// How far the ledger has got. The server keeps this, so that the node can detect a rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<Checkpoint>,
    #[serde(rename = "ended_by")]
    pub revoked_by: RevokedBy,
    /// The CRL, in PEM.
    #[serde(rename = "list")]
    pub crl: Option<String>,
    /// Why there is no CRL, although devices have certificates.
    #[serde(rename = "no_list", deserialize_with = "plain")]
    pub crl_error: Option<String>,
    /// The rules of the gate.
    pub rules: String,
    /// The users of the devices that were revoked after `disconnected_until`.
    pub users: BTreeSet<UserName>,
    /// Those of `users` who are blocked, or whose last day has taken effect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub shut_out: BTreeSet<UserName>,
    /// Whether the ledger does not know the user of one of these devices.
    pub has_unknown_users: bool,
}

/// The revocations that a server has and the ledger lacks.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct AdoptionRequest {
    /// CRLs, in PEM.
    #[serde(rename = "lists")]
    pub crls: Vec<String>,
    /// Rules of the gate. They are not signed, so a node takes them only from its own machine.
    pub rules: Option<String>,
    /// The time at the server.
    pub now: UnixSeconds,
}

impl AdoptionRequest {
    /// Returns a request, or `None` if there is nothing to adopt.
    pub fn unless_empty(crls: &[String], rules: Option<&str>, now: UnixSeconds) -> Option<Self> {
        if crls.is_empty() && rules.is_none() {
            return None;
        }
        Some(Self { crls: crls.to_vec(), rules: rules.map(str::to_owned), now })
    }
}

/// What is in effect at one server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct EnforcementReport {
    /// The name of its configuration file.
    pub server: String,
    /// The position of the desired state that `facts` are about.
    pub position: RevocationPosition,
    pub facts: ServerFacts,
}

/// The part of a report that the ledger stores as text.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServerFacts {
    /// `None` if the files are written, and nothing suggests that the server ignores them.
    pub fault: Option<ServerFault>,
    /// What needs attention although the server refuses revoked devices.
    #[serde(deserialize_with = "plain")]
    pub alarm: Option<String>,
    /// What to do about `alarm`. In a stored report, `alarm` may include the remedy instead.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub alarm_remedy: Option<String>,
    /// Why no client can be disconnected at this server, and what to do about it.
    #[serde(rename = "uncut", deserialize_with = "plain")]
    pub tunnels_left: Option<String>,
    /// The latest disconnections, the oldest first.
    #[serde(rename = "cuts")]
    pub disconnections: Vec<Disconnection>,
    /// Stored reports may lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<ServerIdentity>,
    /// Set by the node that receives the report, whatever the sender says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probe: Option<ProbeStatus>,
    /// Also set by the receiving node. Stored reports may lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer: Option<ReportWriter>,
}

/// The process that writes a server's files, and reports on them.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ReportWriter {
    /// The service itself.
    Service,
    /// `jeton enforce`, on this machine or another.
    Enforce,
}

impl ServerFacts {
    pub fn with_alarm(self, alarm: Option<Problem>) -> Self {
        let Some(Problem { cause, remedy, .. }) = alarm else { return self };
        let alarm_remedy = remedy.as_deref().map(ServerFault::shortened);
        Self { alarm: Some(ServerFault::shortened(&cause)), alarm_remedy, ..self }
    }

    pub fn alarm(&self) -> Option<Problem> {
        Some(Problem { remedy: self.alarm_remedy.clone(), ..Problem::fault(self.alarm.as_ref()?) })
    }

    /// Returns `true` if the files are written and the clients are disconnected, so that a handshake
    /// can decide.
    pub fn are_files_written(&self) -> bool {
        self.fault.as_ref().is_none_or(|fault| fault.kind == ServerFaultKind::Restart)
    }
}

/// The clients that were disconnected for the revocations at one position.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Disconnection {
    pub position: RevocationPosition,
    pub tunnels: u32,
    /// Whether a tunnel may be left because its user is unknown.
    pub is_partial: bool,
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};

    use super::*;

    fn assert_round_trip<T: DeserializeOwned + Serialize>(json: &Value) {
        let parsed: T = serde_json::from_value(json.clone()).unwrap();
        assert_eq!(&serde_json::to_value(parsed).unwrap(), json);
    }

    #[test]
    fn messages_and_stored_reports_keep_their_field_names() {
        assert_round_trip::<DesiredStateQuery>(&json!({"has": "7", "cut_until": 6}));
        assert_round_trip::<DesiredState>(&json!({
            "version": "7", "position": 7, "ended_by": "tls_key", "list": "a", "no_list": "b",
            "rules": "c", "users": ["alice"], "has_unknown_users": true,
        }));
        assert_round_trip::<AdoptionRequest>(
            &json!({"lists": ["a"], "rules": "c", "now": UnixSeconds::new(9)}),
        );
        assert_round_trip::<ServerFacts>(&json!({
            "fault": null, "alarm": "a", "uncut": "b",
            "cuts": [{"position": 7, "tunnels": 1, "is_partial": false}],
        }));
        assert_round_trip::<ServerFacts>(
            &json!({"fault": null, "alarm": null, "uncut": null, "cuts": [], "writer": "enforce"}),
        );
    }
}
