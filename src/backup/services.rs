//! Stops and starts the units around a restore.

use std::path::{Path, absolute};

use jeton_core::failure::Failure;
use jeton_openvpn::server::VpnServer;
use jeton_service::jobs::Job;
use jeton_service::node::config::Config;

use super::conflict;
use crate::host::layout::Layout;
use crate::host::plan::{PlanStep, TaskKind};
use crate::host::systemd::{self, RENEWAL_TIMER, SERVICES, ServerStart};

const ENABLE: &str = "systemctl enable --now";

/// Returns `true` if `config` is the configuration file of the package's service.
pub(crate) fn is_packaged(config: &Path) -> bool {
    let layout = Layout::choose(None);
    layout.service && absolute(config).is_ok_and(|file| file == layout.path("jeton.toml"))
}

/// Returns `true` if systemd runs the service with the configuration file `config`.
pub(crate) fn are_managed(config: &Path) -> bool {
    is_packaged(config) && systemd::is_running()
}

/// Stops jeton's services, which would otherwise write to the files that are being restored.
pub(crate) fn stop() -> Result<(), Failure> {
    systemd::run(&["stop"], &SERVICES)?;
    // A unit that has failed too often would not start. This fails for one that was never loaded.
    let _ = systemd::run(&["reset-failed"], &SERVICES);
    Ok(())
}

/// Stops the `unit` of a VPN server, and keeps it from starting at boot.
pub(super) fn disable_server(unit: &str) -> Result<(), Failure> {
    conflict::disabling(unit).into_iter().try_for_each(|words| systemd::run(words, &[unit]))
}

/// Returns the commands that stop the VPN servers for good, if jeton is disabled as for a move.
pub(crate) fn commands_to_finish_move(config: &Config) -> Vec<String> {
    if !config.file.as_deref().is_some_and(are_managed) || systemd::is_enabled("jeton") {
        return Vec::new();
    }
    let servers = config.openvpn.config.iter().flat_map(|file| VpnServer::read(file));
    let units = servers.filter_map(|server| systemd::unit_for(&server));
    units.map(|unit| conflict::disabling_line(&unit)).collect()
}

/// Returns the task of enabling the timers that `config` needs. A restore never does that itself,
/// because it may be a rehearsal, which must email nobody.
pub(super) fn timer_task(config: &Config) -> Option<PlanStep> {
    let is_managed = config.file.as_deref().is_some_and(are_managed);
    let is_off = |timer: &&str| !is_managed || !systemd::is_enabled(timer);
    let timers = Vec::from_iter(config.jobs.jobs().map(Job::timer).filter(is_off)).join(" ");
    let renewal = Some(RENEWAL_TIMER).filter(|timer| config.mail.is_some() && is_off(timer));
    let text = match (timers.as_str(), renewal) {
        ("", None) => return None,
        ("", Some(renewal)) => format!("If you had daily renewals, run `{ENABLE} {renewal}`."),
        (_, None) => format!("Unless this is a rehearsal, start the jobs: `{ENABLE} {timers}`."),
        (_, Some(renewal)) => format!(
            "Unless this is a rehearsal, start the jobs: `{ENABLE} {timers}`. Add {renewal} if you \
             had daily renewals."
        ),
    };
    Some(PlanStep::new(TaskKind::EnableTimers, text))
}

/// Restarts those of jeton's services that are enabled. Returns `false` if there are none.
pub(crate) fn restart(config: &Config) -> Result<bool, Failure> {
    if !config.file.as_deref().is_some_and(are_managed) || !systemd::is_enabled("jeton") {
        return Ok(false);
    }
    let enabled: Vec<_> = SERVICES.into_iter().filter(|unit| systemd::is_enabled(unit)).collect();
    let _ = systemd::run(&["reset-failed"], &enabled);
    systemd::run(&["restart"], &enabled).map(|()| true)
}

/// Enables and restarts the VPN server with the configuration `file`. Returns `false` if it has no unit.
pub(crate) fn restart_server(file: &Path) -> Result<bool, Failure> {
    let Some(unit) = systemd::unit_for(&VpnServer::read(file)?) else { return Ok(false) };
    systemd::run(&["enable"], &[&unit])?;
    if systemd::restart_server(&unit) == ServerStart::Down {
        let hint = format!("{}. Fix that, and run this again", systemd::see_log(&unit));
        return Err(Failure::say(
            format!("the files are restored, but {unit} does not start"),
            hint,
        ));
    }
    Ok(true)
}
