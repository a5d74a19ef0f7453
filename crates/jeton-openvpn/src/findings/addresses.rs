//! Compares the fixed addresses in `client-config-dir` with the server's pool.

use super::finding::{FindingName, VpnFinding};
use super::inspection::ServerInspection;
use super::pair::some_of;

/// Reports fixed addresses that the pool gives to other devices, too.
pub fn fixed_addresses_in_pool(inspection: &ServerInspection) -> Option<VpnFinding> {
    let fixed = &inspection.fixed_addresses;
    let pool = inspection.server.pool.as_ref()?;
    let overlap = pool.overlap(fixed);
    if overlap.is_empty() {
        return None;
    }

    let owners = some_of(overlap.iter().map(|fixed| format!("{} ({})", fixed.name, fixed.address)));
    let cause = format!(
        "a new device can take the fixed address of {owners}, because the server's pool is {}",
        pool.range(fixed)
    );
    let remedy = match pool.moved(fixed) {
        Ok(_) => "move the pool: `jeton setup --move-pool`".to_owned(),
        Err(obstacle) => format!(
            "give these users addresses outside the pool, or change the pool at {}. jeton cannot \
             move it: {obstacle}",
            pool.place
        ),
    };
    Some(VpnFinding::warning(FindingName::FixedAddressInPool, cause, remedy))
}
