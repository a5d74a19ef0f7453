//! What `jeton enforce` and a node send each other. `docs/node-protocol.md` specifies it; it is no
//! part of the admin API.

use std::collections::BTreeSet;

use jeton_core::failure::Failure;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::RevocationPosition;
use serde::{Deserialize, Serialize};

use super::probe::{ProbeStatus, ServerIdentity};

/// The start of the paths.
pub(crate) const ENFORCE_PATH: &str = "/enforce/v1";

/// The bearer token at the node's socket, which only root and the node's user can open.
pub(crate) const LOCAL_CREDENTIAL: &str = "local";

/// The start of the credential of another machine: `jeton-server:NAME:SECRET`.
pub(crate) const CREDENTIAL_PREFIX: &str = "jeton-server:";

/// Asks what a server has to refuse.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct DesiredStateQuery {
    /// The version of the sender's desired state. The answer is `null` while that is current.
    pub(crate) has: Option<String>,
    /// The position up to which revoked devices were disconnected.
    #[serde(rename = "cut_until")]
    pub(crate) disconnected_until: RevocationPosition,
}

/// How a server tells that a device is revoked.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RevokedBy {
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
pub(crate) struct DesiredState {
    /// Changes with any other field, except the users.
    pub(crate) version: String,
    /// The CRL and the rules have all revocations up to here.
    pub(crate) position: RevocationPosition,
    #[serde(rename = "ended_by")]
    pub(crate) revoked_by: RevokedBy,
    /// The CRL, in PEM.
    #[serde(rename = "list")]
    pub(crate) crl: Option<String>,
    /// Why there is no CRL, although devices have certificates.
    #[serde(rename = "no_list", deserialize_with = "plain")]
    pub(crate) crl_error: Option<String>,
    /// The rules of the gate.
    pub(crate) rules: String,
    /// The users of the devices that were revoked after `disconnected_until`.
    pub(crate) users: BTreeSet<UserName>,
    /// Those of `users` who are blocked, or whose last day has taken effect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) shut_out: BTreeSet<UserName>,
    /// Whether the ledger does not know the user of one of these devices.
    pub(crate) has_unknown_users: bool,
}

/// The revocations that a server has and the ledger lacks.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct AdoptionRequest {
    /// CRLs, in PEM.
    #[serde(rename = "lists")]
    pub(crate) crls: Vec<String>,
    /// Rules of the gate. They are not signed, so a node takes them only from its own machine.
    pub(crate) rules: Option<String>,
    /// The time at the server.
    pub(crate) now: UnixSeconds,
}

impl AdoptionRequest {
    /// Returns a request, or `None` if there is nothing to adopt.
    pub(crate) fn unless_empty(
        crls: &[String],
        rules: Option<&str>,
        now: UnixSeconds,
    ) -> Option<Self> {
        if crls.is_empty() && rules.is_none() {
            return None;
        }
        Some(Self { crls: crls.to_vec(), rules: rules.map(str::to_owned), now })
    }
}

/// What is in effect at one server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct EnforcementReport {
    /// The name of its configuration file.
    pub(crate) server: String,
    /// The position of the desired state that `facts` are about.
    pub(crate) position: RevocationPosition,
    pub(crate) facts: ServerFacts,
}

/// The part of a report that the ledger stores as text.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct ServerFacts {
    /// `None` if the files are written, and nothing suggests that the server ignores them.
    pub(crate) fault: Option<ServerFault>,
    /// What needs attention although the server refuses revoked devices.
    #[serde(deserialize_with = "plain")]
    pub(crate) alarm: Option<String>,
    /// Why no client can be disconnected at this server, and what to do about it.
    #[serde(rename = "uncut", deserialize_with = "plain")]
    pub(crate) tunnels_left: Option<String>,
    /// The latest disconnections, the oldest first.
    #[serde(rename = "cuts")]
    pub(crate) disconnections: Vec<Disconnection>,
    /// `None` in the reports of jeton 0.2.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) identity: Option<ServerIdentity>,
    /// Set by the node that receives the report, whatever the sender says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) probe: Option<ProbeStatus>,
}

impl ServerFacts {
    /// Returns `true` if the files are written and the clients are disconnected, so that a handshake
    /// can decide. jeton 0.2.0 disconnects no client of a server that seems to need a restart.
    pub(crate) fn are_files_written(&self) -> bool {
        let Some(fault) = &self.fault else { return true };
        fault.kind == ServerFaultKind::Restart && self.identity.is_some()
    }
}

/// The clients that were disconnected for the revocations at one position.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Disconnection {
    pub(crate) position: RevocationPosition,
    pub(crate) tunnels: u32,
    /// Whether a tunnel may be left because its user is unknown.
    pub(crate) is_partial: bool,
}

/// Why a server may not refuse revoked devices.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct ServerFault {
    pub(crate) kind: ServerFaultKind,
    #[serde(deserialize_with = "plain")]
    pub(crate) cause: String,
    #[serde(deserialize_with = "plain")]
    pub(crate) remedy: String,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ServerFaultKind {
    /// A finding about its configuration, which a node beside it reports, too.
    Finding,
    /// The server seems to need a restart.
    Restart,
    /// The fault may pass by itself, so it is worth waiting.
    Passing,
}

impl ServerFault {
    /// The most bytes of a cause or a remedy. A whole report must fit into an entry of the ledger.
    const TEXT_LEN_MAX: usize = 500;

    pub(crate) fn new(kind: ServerFaultKind, cause: &str, remedy: &str) -> Self {
        Self { kind, cause: Self::shortened(cause), remedy: Self::shortened(remedy) }
    }

    /// Returns as much of `text` as a report has room for.
    pub(crate) fn shortened(text: &str) -> String {
        text.get(..text.floor_char_boundary(Self::TEXT_LEN_MAX)).unwrap_or_default().to_owned()
    }
}

impl From<Failure> for ServerFault {
    fn from(failure: Failure) -> Self {
        Self::new(ServerFaultKind::Passing, failure.reason(), failure.hint())
    }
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
    fn keeps_the_field_names_of_release_0_2_0() {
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
    }
}
