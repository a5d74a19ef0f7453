//! Presents the commands that revoke in the administrator's PKI, and make a new CRL of it.

use std::path::Path;

use jeton_openvpn::findings::read_missing_rows;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;

use crate::host::wording;

/// Returns the `introduction` and the command `lines` for `pki`, with a warning between them if the
/// new CRL would undo a revocation at one of the `servers`.
pub(super) fn present(
    introduction: &str,
    lines: Vec<String>,
    pki: Option<&Path>,
    config: &Config,
    servers: &[VpnServer],
) -> String {
    // Lines that name no PKI leave the choice to the reader, who may take one that a setting names.
    let pkis = pki.map_or_else(|| config.pki_places().dirs, |pki| vec![pki.to_owned()]);
    let mut all_missing = Vec::new();
    for server in servers {
        all_missing.extend(pkis.iter().filter_map(|pki| read_missing_rows(server, pki)));
    }

    let lines = wording::indented(lines);
    match all_missing.iter().max_by_key(|missing| missing.count) {
        Some(missing) => format!("{introduction}.\n{}:{lines}", missing.warn_before("run")),
        None => format!("{introduction}:{lines}"),
    }
}
