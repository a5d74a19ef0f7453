//! The VPN server that a move may leave running. It gets no further revocations.
//!
//! The service finds it as long as the host in the profiles leads there. If this machine answers for
//! that name itself, nothing shows it. A mark then keeps verdicts from saying `out`, until the
//! administrator confirms that the server is stopped.

use std::net::IpAddr;
use std::path::Path;
use std::{fs, io};

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::durable;
use jeton_core::text::shell;
use jeton_openvpn::findings::former_server_mark;
use jeton_service::node::config::Config;

use super::old_address::is_answered_here;
use crate::dialog::Dialog;
use crate::host::plan::{Due, PlanStep, TaskKind};
use crate::setup::Surroundings;
use crate::setup::observe::address;

const MARK_TEXT: &str = "Delete this file once the VPN server of the former machine is stopped.\n";

/// Returns `true` if someone at a terminal says that the former server for `host` is stopped.
pub(super) fn is_confirmed_stopped(host: &str, dialog: &Dialog<'_>) -> Result<bool, Failure> {
    let reason = format!(
        "This machine answers for {host} itself, so jeton cannot see whether the old VPN server still \
         accepts users."
    );
    Ok(dialog.choose(&reason, "Is that server stopped for good?", false)? == Some(true))
}

/// Writes the mark beside `config`, or removes that of a trial move if the server `is_stopped`.
pub(super) fn record(config: &Path, is_stopped: bool) -> Result<(), Failure> {
    let mark = former_server_mark(config);
    if !is_stopped {
        return durable::replace(&mark, 0o644, MARK_TEXT.as_bytes())
            .map_err(Failure::cannot("write", &mark, SUDO));
    }
    match fs::remove_file(&mark).and_then(|()| durable::sync_name(&mark)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result.map_err(Failure::cannot("remove", &mark, SUDO)),
    }
}

/// Writes the mark if the administrator may have copied the VPN servers of `config` from a machine that
/// jeton cannot see. Returns the task to confirm in that case.
///
/// No file shows whether the servers came with the ledger, so a move to another disk gets the mark, too.
pub(crate) fn record_copied(
    config: &Config,
    surroundings: &dyn Surroundings,
) -> Result<Option<PlanStep>, Failure> {
    let Some(file) = &config.file else { return Ok(None) };
    let is_unseen =
        |host: &str| host.parse::<IpAddr>().is_err() && is_answered_here(host, surroundings);
    // Further hosts may belong to standby servers.
    if config.openvpn.config.is_empty()
        || !address::in_template(config).first().is_some_and(|first| is_unseen(&first.host))
    {
        return Ok(None);
    }
    record(file, false)?;
    Ok(task_with(file, ", or that only the ledger has moved"))
}

/// Returns the task to confirm, if there is a mark beside `config`.
pub(super) fn task(config: &Path) -> Option<PlanStep> {
    task_with(config, "")
}

fn task_with(config: &Path, alternative: &str) -> Option<PlanStep> {
    let mark = former_server_mark(config);
    let text = format!(
        "No block counts as checked until you confirm that the old VPN server is \
         stopped{alternative}: rm -f {}",
        shell::path(&mark)
    );
    mark.exists().then(|| PlanStep::new(TaskKind::ConfirmFormerServer, text).due(Due::Later))
}
