//! Moves a server's pool of addresses away from the fixed addresses of its users.

use jeton_core::problem::{Problem, Topic};
use jeton_openvpn::findings::FindingName;
use jeton_openvpn::findings::{ServerInspection, fixed_addresses_in_pool, is_of_pivpn};
use jeton_openvpn::server::VpnServer;
use jeton_openvpn::server::{AddressPool, MovedPool};

use super::left_out::LeftOut;

/// What to do about a pool that has fixed addresses.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum PoolChoice {
    Move,
    Warn,
    /// The administrator has silenced the finding.
    Ignore,
}

/// A pool that has fixed addresses, or is going to have some.
pub(crate) struct PoolMove<'a> {
    pub(crate) pool: &'a AddressPool,
    /// What can happen without the move: lower case, no period.
    pub(crate) cause: String,
    pub(crate) target: Result<MovedPool, LeftOut>,
}

impl<'a> PoolMove<'a> {
    /// Returns the move that the server of `facts` needs.
    pub(crate) fn needed(facts: &'a ServerInspection) -> Option<Self> {
        let pool = facts.server.pool.as_ref()?;
        let mut fixed = facts.fixed_addresses.clone();
        let cause = if let Some(finding) = fixed_addresses_in_pool(facts) {
            finding.cause
        } else if is_of_pivpn(&facts.server) && facts.server.ccd_exclusive.is_none() {
            let next = pool.first_fixed_address()?;
            let cause =
                format!("`pivpn add` can give a user {}, which is in the pool", next.address);
            fixed.push(next);
            cause
        } else {
            return None;
        };
        if pool.overlap(&fixed).is_empty() {
            return None;
        }
        Some(Self { pool, cause, target: pool.moved(&fixed).map_err(LeftOut::from) })
    }

    /// Returns the step of a plan that moves the pool; `None` if it cannot be moved.
    pub(crate) fn step(&self) -> Option<String> {
        let MovedPool { range, clients, .. } = self.target.as_ref().ok()?;
        Some(format!(
            "move the address pool away from the users' fixed addresses:\n  {range}, for {clients} \
             devices at a time"
        ))
    }

    /// Returns the warning for a plan that leaves the pool as it is.
    pub(crate) fn warning(&self, server: &VpnServer) -> Problem {
        let remedy = match &self.target {
            Ok(_) => "--move-pool prevents that".to_owned(),
            Err(why) => format!("jeton cannot move the pool, because {why}"),
        };
        Problem::warning(format!("{}: {}", server.name(), self.cause))
            .with_remedy(remedy)
            .named(FindingName::FixedAddressInPool)
            .about(Topic::Server(server.file.clone()))
    }
}
