//! Version 0.10.0 refuses these messages without some fields that nothing reads, and may be in the
//! same cluster.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::api::probe::ProbeQuery;
use crate::peers::node_files::InvitingCluster;
use crate::sign_in::SignInAttempt;

fn passed_on<T: DeserializeOwned + Serialize>(message: Value) -> Value {
    serde_json::to_value(serde_json::from_value::<T>(message).unwrap()).unwrap()
}

#[test]
fn the_fields_that_only_the_last_release_requires_are_sent_and_not_required() {
    let (ledger_id, secret) = ([0; 16], [0; 32]);
    let probe = passed_on::<ProbeQuery>(json!({ "obstacle": null }));
    let cluster = passed_on::<InvitingCluster>(json!({ "ledger_id": ledger_id, "members": [] }));
    let attempt = passed_on::<SignInAttempt>(json!({ "secret": secret }));
    for (message, field) in [
        (&probe, "tries_remotes"),
        (&probe, "knocks"),
        (&cluster, "records_traits"),
        (&attempt, "takes_account_name"),
    ] {
        assert!(message[field].is_boolean(), "{field} in {message}");
    }
}
