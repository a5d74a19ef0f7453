//! Asks the ledger a question, whether or not the service runs.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::raft::LedgerCopy;
use jeton_ledger::{State, TokenQuery};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::AdminClient;
use crate::client::query::DownloadFilter;

/// How long the service and its files can hold up a command, such as the removal of a package.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The most levels of directories in a ledger.
const DEPTH_MAX: usize = 4;

/// Asks the service, or else reads its ledger. Returns `None` if neither works in time.
pub(super) fn ask<T: Send + 'static>(
    config: &Config,
    passphrase: &PassphraseArgs,
    from_service: fn(&AdminClient) -> Option<T>,
    from_state: fn(&State, UnixSeconds) -> T,
) -> Option<T> {
    let client = AdminClient::open(config, None, passphrase).ok();
    let ledger = config.service_user().ok().map(|_| config.ledger.dir.clone());

    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let answer = client
            .as_ref()
            .and_then(from_service)
            .or_else(|| Some(from_state(read_ledger(&ledger?)?.state(), SystemClock.now())));
        // The receiver is gone after the timeout.
        let _ = sender.send(answer);
    });
    receiver.recv_timeout(TIMEOUT).ok()?
}

/// Returns the users who have a link or a device from jeton that works.
pub(super) fn served_users(
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Option<BTreeSet<UserName>> {
    ask(config, passphrase, served_by_service, served_in_state)
}

fn served_by_service(client: &AdminClient) -> Option<BTreeSet<UserName>> {
    let with_links = client.users().ok()?.users.into_iter().filter(|info| info.links > 0);
    let mut users: BTreeSet<_> = with_links.map(|info| info.user).collect();
    for page in client.downloads(&DownloadFilter::default()) {
        users.extend(page.ok()?.downloads.into_iter().map(|device| device.user));
    }
    Some(users)
}

fn served_in_state(state: &State, now: UnixSeconds) -> BTreeSet<UserName> {
    let all = TokenQuery { limit: usize::MAX, scan_limit: usize::MAX, ..TokenQuery::default() };
    let links = state.tokens(&all, now).tokens.into_iter().map(|link| link.token.record.user);
    let devices = state.downloads().iter().filter(|it| it.ended_at.is_none() && it.not_after > now);
    links.chain(devices.map(|device| device.user.clone())).collect()
}

fn read_ledger(dir: &Path) -> Option<LedgerCopy> {
    has_no_links(dir, DEPTH_MAX).then(|| LedgerCopy::read(dir).ok())?
}

/// The service can write below `dir`, so root follows no symbolic link there.
fn has_no_links(dir: &Path, depth: usize) -> bool {
    let Ok(entries) = fs::read_dir(dir) else { return false };
    entries.flatten().all(|entry| match entry.file_type() {
        Ok(kind) if kind.is_dir() => depth > 0 && has_no_links(&entry.path(), depth - 1),
        Ok(kind) => !kind.is_symlink(),
        Err(_) => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::Machine;

    #[test]
    fn reads_no_ledger_with_a_link_or_too_many_levels() {
        let machine = Machine::new();
        crate::recovery::ledger::create(&machine.path("ledger"), SystemClock.now()).unwrap();
        let is_read = || read_ledger(&machine.path("ledger")).is_some();
        machine.create_dir("ledger/1/2/3/4");
        assert!(is_read());

        machine.link("ledger/1/2/link", "3");
        assert!(!is_read());
        machine.remove("ledger/1/2/link");
        machine.create_dir("ledger/1/2/3/4/5");
        assert!(!is_read());
    }
}
