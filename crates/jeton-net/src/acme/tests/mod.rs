//! Orders against a simulated ACME server, by a clock that the tests set.
//! `tests/e2e/cluster/test_acme.py` has a real ACME server.

mod mock_server;
mod orders;
mod replies;

use jeton_core::token::UnixSeconds;
use tempfile::TempDir;

use super::AcmeSettings;

/// 2027-01-15T08:00:00Z.
const START: UnixSeconds = UnixSeconds::new(1_800_000_000);

pub(super) fn settings(dir: &TempDir) -> AcmeSettings {
    AcmeSettings {
        directory: "https://ca.test/dir".to_owned(),
        contact: None,
        ca_file: None,
        external_account: None,
        http_listen: None,
        fallback: None,
        host: "vpn.test".to_owned(),
        dir: dir.path().to_owned(),
    }
}
