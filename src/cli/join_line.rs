//! The arguments by which a node joins: the join line, and addresses.

use jeton_core::failure::Failure;
use jeton_service::listeners::cluster::{AddressError, JoinLine, NodeAddress};

use super::pasted;
use super::terminal::{output, question};
use crate::cluster::CLUSTER_PORT;

/// Returns the join line that `argument` is, or that stdin has for `-`.
pub(crate) fn read(argument: &str) -> Result<JoinLine, Failure> {
    if argument == "-" && question::is_possible() {
        output::remark("Paste the line of `jeton cluster invite`:");
    }
    pasted::read_or(argument, no_line)?.parse().map_err(|error| {
        Failure::new(&error, "copy the whole line again, as `jeton cluster invite` printed it")
    })
}

fn no_line() -> Failure {
    Failure::say(
        "stdin has no join line",
        "paste or pipe in the line that `jeton cluster invite` prints on a member. If it was piped \
         in, see the error above",
    )
}

/// Checks a `HOST[:PORT]`. The command knows the default port only later.
pub(crate) fn host_or_address(text: &str) -> Result<String, AddressError> {
    NodeAddress::with_default_port(text, CLUSTER_PORT).map(|_| text.to_owned())
}
