//! Reads this machine's ledger, whether or not the service runs.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_ledger::raft::LedgerCopy;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;
use jeton_service::node::opening::explain_ledger_of;

use super::unprivileged::as_controller_of;
use crate::client::AdminClient;

/// Returns a checked copy of the ledger, from the service if it runs.
pub(crate) fn read_ledger(
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Result<LedgerCopy, Failure> {
    let dir = &config.ledger.dir;
    match as_controller_of(dir, || LedgerCopy::read(dir))? {
        Ok(copy) => Ok(copy),
        Err(error) if error.is_locked() => {
            let bytes = AdminClient::open(config, None, passphrase)?.backup()?;
            LedgerCopy::from_backup(&bytes, Path::new("from the service"))
                .map_err(|error| Failure::new(&error, "restart the service, and try again"))
        }
        Err(error) => Err(explain_ledger_of(config, &error)),
    }
}
