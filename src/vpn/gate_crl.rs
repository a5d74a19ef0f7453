//! The list of revoked certificates that an OpenVPN server on this machine reads.

use std::path::Path;
use std::time::Duration;

use super::gate_faults::GateFaults;
use super::gate_file;
use crate::ca::{CaError, put_crl};
use crate::issuing::{Issuing, IssuingError};
use crate::ledger::Ledger;
use crate::os::clock::{Clock as _, SystemClock};
use crate::text::plain_text::error_chain;

/// How often to look for downloads that were ended.
const CHECK: Duration = Duration::from_millis(500);

/// How often to write the list although none was ended.
const REFRESH: Duration = Duration::from_secs(60);

/// Keeps the list in the file at `path` current while this node is. Never returns.
pub(crate) async fn keep(path: &Path, ledger: &dyn Ledger, faults: &GateFaults, issuing: &Issuing) {
    gate_file::keep(path, ledger, faults, (CHECK, REFRESH), async |_| write(path, issuing).await)
        .await;
}

async fn write(path: &Path, issuing: &Issuing) -> Result<(), String> {
    let crl = issuing.crl().await.map_err(|error: IssuingError| error_chain(&error))?;
    let path = path.to_owned();
    let writing = tokio::task::spawn_blocking(move || put_crl(&path, &crl, SystemClock.now()));
    let written: Result<bool, CaError> = writing.await.map_err(|error| error.to_string())?;
    written.map(|_| ()).map_err(|error| error_chain(&error))
}
