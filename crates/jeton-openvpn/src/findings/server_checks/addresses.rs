//! Reports the ways in which two devices can get the same fixed address.

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::some_of;
use crate::findings::reading::inspection::ServerInspection;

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

/// Reports `duplicate-cn` on a server with fixed addresses. All devices with one common name then get
/// the same address, and only the last of them receives traffic.
pub(super) fn shared_fixed_addresses(inspection: &ServerInspection) -> Option<VpnFinding> {
    let place = inspection.server.duplicate_cn.as_ref()?;
    let users = &inspection.user_files.with_address;
    if users.is_empty() {
        return None;
    }

    let cause = format!(
        "`duplicate-cn` at {place} lets several devices share the fixed address of {}, and only \
         the last one to connect gets traffic",
        some_of(users)
    );
    let several = if inspection.user_files.has_rules {
        ""
    } else {
        ". To allow several devices per user, run `jeton setup --several-devices`"
    };
    let remedy = format!(
        "remove that line, and restart the server; devices that share a name then disconnect each \
         other{several}"
    );
    Some(VpnFinding::warning(FindingName::FixedAddressShared, cause, remedy))
}
