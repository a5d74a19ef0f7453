//! Keeps `jeton mint` from giving out links that the ledger will never accept.

use std::cell::LazyCell;
use std::collections::HashSet;

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_ledger::raft::Identity;
use jeton_mail::journal::Journal;
use jeton_service::node::config::Config;

use super::service::MintService;
use crate::cli::terminal::output;
use crate::recovery::damaged_ledger;

/// Fails if the ledger is rolled back, because the restore that repairs it refuses all earlier links.
/// Without a `service`, this looks at the ledger of `own_config`.
pub(super) fn check_not_rolled_back(
    service: Option<&MintService>,
    own_config: Option<&Config>,
) -> Result<(), Failure> {
    let is_rolled_back = match service {
        Some(service) => service.limits.rolled_back,
        None => own_config.is_some_and(|config| damaged_ledger::is_rolled_back(&config.ledger.dir)),
    };
    if !is_rolled_back {
        return Ok(());
    }
    Err(Failure::say(
        "the ledger was rolled back to an older copy, so a link that is minted now can never work",
        "no link was shown or sent. Repair the ledger with `jeton ledger restore`, and try again",
    ))
}

/// Drops from `journal` the links from before a restore, so that this run replaces them.
pub(super) fn forget_in(journal: &mut Journal, service: Option<&MintService>, config: &Config) {
    let born_at = match service {
        Some(service) => service.limits.born_at,
        None => Identity::read(&config.ledger.dir).map(|own| own.born_at).unwrap_or_default(),
    };
    let without_need = LazyCell::new(|| {
        let list = service.and_then(|service| service.recorder.node().users().ok());
        let users = list.into_iter().flat_map(|list| list.users);
        users
            .filter(|info| info.devices > 0 || info.blocked)
            .map(|info| info.user)
            .collect::<HashSet<_>>()
    });
    let sent = journal.forget_older_than(born_at, |user| without_need.contains(user));
    if sent > 0 {
        output::remark(&format!(
            "Replacing {} that the ledger refuses since it was restored.",
            counted(sent, "emailed link")
        ));
    }
}
