//! What must hold for any message of a join: for the fuzzer and its seeds.

use jeton_net::peers::node_files::SharedItems;

use super::greeting::{Greeting, GreetingReply};
use super::shared_secret::{ChannelBinding, SharedSecrets};
use super::welcome::{JoinRequest, NodeSupplies};

/// Checks that no greeting or reply is accepted without the secret, that any accepted secret file
/// admits its own node, and that following the same voters twice changes nothing more.
pub fn join_message(data: &[u8]) {
    let binding = ChannelBinding([7; 32]);
    let Ok(secrets) = SharedSecrets::parse(&"s".repeat(32)) else { unreachable!() };
    assert!(Greeting::verify(data, &secrets, binding).is_none());
    assert!(GreetingReply::verify(data, &secrets, binding).is_none());

    if let Ok(own) = SharedSecrets::parse(&String::from_utf8_lossy(data)) {
        assert!(own.counter_proof(&own.caller_proofs(binding), binding).is_some());
    }
    if let Ok(request) = serde_json::from_slice::<JoinRequest>(data) {
        assert!(request.traits().hosts_vpn || request.machine.is_some());
    }
    if let Ok(NodeSupplies { files, voters: Some(voters), .. }) = serde_json::from_slice(data) {
        let mut items = SharedItems { files, ..SharedItems::default() };
        items.follow(&voters);
        let once = items.clone();
        items.follow(&voters);
        assert!(items == once);
    }
}
