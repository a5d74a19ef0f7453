//! The limit of open files, shared by connections and the ledger.
//!
//! If clients could use up all files, the ledger could not open its next one, and would stop until
//! a restart.

use std::num::NonZeroUsize;

use crate::listeners::{admin, cluster};

/// Files of neither listener's address: the ledger's, certificates, profiles, pipes, and the
/// connections of the command line, of SSH tunnels and of monitoring systems.
const RESERVED: u64 =
    192 + 2 * admin::SOCKET_CONNECTIONS_MAX as u64 + admin::METRICS_CONNECTIONS_MAX.get() as u64;

/// The most connections that the admin listener needs.
const ADMIN_MAX: u64 = 1_024;

/// The most connections that the cluster listener needs for callers that are no nodes.
const CLUSTER_MAX: u64 = 2_048;

/// How many connections each listener may have.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Connections {
    pub(crate) public: NonZeroUsize,
    pub(crate) admin: NonZeroUsize,
    /// Without those of nodes.
    pub(crate) cluster: NonZeroUsize,
}

/// Raises the limit of open files as far as the system allows, and divides it. The public listener gets
/// as many of the `wanted` connections as fit.
pub(crate) fn divide(wanted: NonZeroUsize, has_cluster_listener: bool) -> Connections {
    let files = raise().unwrap_or(u64::MAX);
    let admin = (files / 8).min(ADMIN_MAX);
    let cluster = (files / 8).min(CLUSTER_MAX);
    let of_cluster = if has_cluster_listener { cluster + cluster::NODE_FILES } else { 0 };
    let public = at_least_one(files.saturating_sub(RESERVED + admin + of_cluster)).min(wanted);
    if public < wanted {
        tracing::warn!(
            %wanted,
            fitting = %public,
            files,
            "limits.connections is too high for the limit of open files; raise that (LimitNOFILE)"
        );
    }
    Connections { public, admin: at_least_one(admin), cluster: at_least_one(cluster) }
}

fn at_least_one(connections: u64) -> NonZeroUsize {
    let connections = usize::try_from(connections).unwrap_or(usize::MAX);
    NonZeroUsize::new(connections).unwrap_or(NonZeroUsize::MIN)
}

/// Raises the soft limit to the hard limit and returns it; `None` if there is none.
fn raise() -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => limit.maximum,
        Err(_) => limit.current,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_public_listener_gets_what_fits_and_at_most_what_it_wants() {
        let few = NonZeroUsize::new(10).unwrap();
        assert_eq!(divide(few, false).public, few);
        let Connections { public, admin, cluster } = divide(NonZeroUsize::MAX, true);
        let all = (public.get() + admin.get() + cluster.get()) as u64;
        assert!(raise().is_none_or(|files| all <= files - RESERVED - cluster::NODE_FILES));
    }
}
