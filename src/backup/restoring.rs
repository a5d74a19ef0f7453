//! One run of `jeton restore`: the files, the ledger, the VPN servers, and then `jeton setup`.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::token::{CLOCK_ALLOWANCE, UnixSeconds};
use jeton_ledger::CLOCK_OFFSET_MAX;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use super::plan::{RestoreOptions, RestorePlan};
use super::{former_server, services};
use crate::dialog::{Consent, ConsentQuestions, Dialog, MainQuestion};
use crate::host::layout::Layout;
use crate::host::plan::{PlanStep, TaskKind};
use crate::setup::{SetupRequest, Surroundings};
use crate::setup_run::SetupRun;

const QUESTION: MainQuestion = MainQuestion {
    text: "Is the old machine gone for good, and should jeton go ahead?",
    is_recommended: false,
    hint_without_terminal: "if the old machine is gone for good, add --yes to carry out this plan",
    hint_if_declined: "stop jeton on the old machine first, because two machines would each allow all \
                       uses of a link",
};

const TAKEOVER_QUESTION: MainQuestion = MainQuestion {
    text: "Is the old machine gone for good, and should jeton lock out this machine's own VPN users?",
    hint_without_terminal: "if this is the right machine, and the old one is gone for good, add --yes \
                            --replace-server",
    ..QUESTION
};

/// Restores the backup at `path`, or on stdin for `-`, and prints the result.
pub(crate) fn restore(
    path: &Path,
    options: RestoreOptions,
    surroundings: &dyn Surroundings,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    let mut plan = RestorePlan::new(path, options, surroundings)?;
    let Some(consent) = get_consent(&plan, surroundings, dialog)? else {
        return dialog.conclude(Ok(()));
    };
    let stages = carry_out(&mut plan, &consent, surroundings, dialog);
    dialog.conclude(stages)?;
    // After any error, the restore stays unfinished, so that the same command can be repeated.
    plan.finish()
}

fn get_consent(
    plan: &RestorePlan,
    surroundings: &dyn Surroundings,
    dialog: &mut Dialog<'_>,
) -> Result<Option<Consent>, Failure> {
    let (steps, starts_servers) = (plan.run_plan(surroundings), plan.starts_servers());
    dialog.show_plan(&steps)?;

    let mut main = QUESTION;
    if let Some(server) = plan.server_in_use() {
        if dialog.assumes_yes() && !dialog.is_dry_run() {
            return Err(Failure::say(
                format!("the server {} is in use, so nothing was changed", server.display()),
                "check that this is the right machine. To lock out its users, add --replace-server",
            ));
        }
        main = TAKEOVER_QUESTION;
    }

    let mut offers = Vec::new();
    for conflict in plan.conflicts() {
        match (conflict.offer(starts_servers), conflict.refusal(starts_servers)) {
            (Some(offer), _) => offers.push(offer),
            // jeton cannot stop a server without a unit, so there is nothing to ask.
            (None, Some(refusal)) if !dialog.is_dry_run() => return Err(refusal),
            (None, _) => {}
        }
    }
    dialog.agree(&steps, ConsentQuestions { before: offers, main, after: None })
}

fn carry_out(
    plan: &mut RestorePlan,
    consent: &Consent,
    surroundings: &dyn Surroundings,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    let ask = |host| former_server::is_confirmed_stopped(host, dialog);
    let is_former_stopped = plan.unseen_host(surroundings).map(ask).transpose()?;
    plan.disable_conflicts(consent, &mut dialog.result)?;
    let (config, restored) = plan.carry_out(is_former_stopped)?;
    dialog.result.extend(plan.summary(&config));
    // The administrator may have changed the DNS record while the question was waiting.
    dialog.result.extend(plan.tasks_of_move(surroundings));
    if let Some(restored) = restored {
        dialog.result.append(restored.exceptions());
    }
    dialog.result.extend(services::timer_task(&config));
    restart_servers(plan, &config, dialog)?;

    // `setup` looks for a file of this name, and needs a VPN server or exports.
    let file = plan.config_file();
    if file.ends_with("jeton.toml") && (!config.openvpn.config.is_empty() || config.has_appliance())
    {
        return finish_with_setup(&config, file, surroundings, dialog);
    }
    if !services::restart(&config)? {
        dialog.result.add(PlanStep::new(TaskKind::StartService, "Now start the service."));
    }
    Ok(())
}

/// Restarts the restored VPN servers, or adds a task for those that jeton cannot restart.
fn restart_servers(
    plan: &RestorePlan,
    config: &Config,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    if plan.starts_servers() {
        wait_until(plan.start_time()?, dialog);
    }
    for server in &config.openvpn.config {
        if !(plan.starts_servers() && services::restart_server(server)?) {
            let text = format!("Restart the VPN server of {}.", server.display());
            dialog.result.add(PlanStep::new(TaskKind::RestartServer, text).about(server.display()));
        }
    }
    Ok(())
}

/// Waits until the ledger accepts links, because `setup` tests one.
fn wait_until(start: UnixSeconds, dialog: &Dialog<'_>) {
    let seconds = start.get().saturating_sub(SystemClock.now().get());
    if seconds > 0 {
        dialog.say(&format!("Waiting {seconds} s until the ledger accepts new links..."));
        sleep(Duration::from_secs(seconds.min(u64::from(CLOCK_ALLOWANCE) + CLOCK_OFFSET_MAX)));
    }
}

/// Fits the restored `config` in `file` to this machine, starts the services, and checks them.
fn finish_with_setup(
    config: &Config,
    file: &Path,
    surroundings: &dyn Surroundings,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    let dir = (!services::is_packaged(file)).then(|| durable::parent(file));
    let passphrase = PassphraseArgs::default();
    let request = SetupRequest::new(Layout::choose_as_root(dir)?, &passphrase);
    // The servers have only just started, so another restart disturbs nobody.
    let setup =
        SetupRun { restarts_servers: true, ..SetupRun::new(request.keeping_choices_of(config)) };
    setup.run(surroundings, dialog)
}
