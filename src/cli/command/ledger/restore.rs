//! `jeton ledger restore`: creates a ledger from an older copy.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_access::people::binding;
use jeton_api::json::ways_in::REVOKE_UNLISTED;
use jeton_core::failure::Failure;
use jeton_core::text::plain_text::{error_chain, one_line};
use jeton_core::token::UnixSeconds;
use jeton_ledger::raft::LedgerCopy;
use jeton_service::node::config::Config;
use serde_json::{Value, json};

use crate::backup::{former_server, services};
use crate::cli::global::Global;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cluster::automatic::check_no_other_ledger;
use crate::host::plan;
use crate::recovery::damaged_ledger;
use crate::recovery::restore::{Restored, restore, restore_in_place};
use crate::recovery::takeover::Takeover;
use crate::setup::RealSurroundings;

const EXAMPLES: &str = "\
Examples:
  jeton ledger restore                             # repair a damaged ledger
  mv ledger ledger.old                             # a working ledger is never replaced
  jeton ledger restore ledger.old                  # create the ledger that jeton.toml names
  jeton ledger restore ledger.old --others-are-gone   # the same, for a member of a cluster
  jeton ledger restore /backup/jeton-2026-12-21.ledger --config /etc/jeton/jeton.toml
                                                   # from a file of `jeton ledger backup`

Use this for the backup of a single machine. If most voters of a cluster are lost for good,
use it for a remaining one: stop all nodes, and take the directory with the newest time. The
restored node is a single node. The others join it again with new directories: `jeton
cluster invite`, `jeton setup --join`.";
use jeton_core::problem::Problem;

/// Repair a damaged or rolled-back ledger, or restore the ledger from a backup
///
/// Without COPY, this takes the newest state that it can read from the ledger and its daily backups.
/// It keeps the old directory under another name, and starts the package's service again.
///
/// The copy is missing all later uses, so the restored ledger refuses every link that was
/// minted before its start time, which is one minute from now. Mint new links after that, and new
/// admin tokens. Revocations, blocks, permissions and notes are restored as they were in the copy;
/// the members of a cluster are not. Devices that were revoked later stay revoked if the CRL or the
/// gate's rules on this machine list them, and later changes that reduce access are repeated from
/// the audit log. The copy is only read. A working ledger is never changed.
///
/// If jeton recently ran with a clock that was ahead, replace the profile keys: links from that
/// time have dates after the start time, and could be used again.
///
/// If other nodes still serve the old ledger, do not restore it: a link could then be used at both
/// ledgers. Let this machine join them again instead.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct RestoreArgs {
    /// File of `jeton ledger backup`, - for stdin, or directory of a copy that is not in use
    #[arg(value_name = "COPY", value_hint = ValueHint::AnyPath)]
    dir: Option<PathBuf>,

    /// Confirm that the other nodes are stopped and will never serve the old ledger again
    #[arg(long)]
    others_are_gone: bool,

    /// Confirm that this machine's clock is right, although the copy has later times. This revokes
    /// all profile keys, because links from that time could be used again
    #[arg(long)]
    trust_clock: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: &RestoreArgs, global: &Global) -> Result<(), Failure> {
    check_no_other_ledger(global.config.as_deref(), args.others_are_gone)?;
    let config = global.load()?;
    // A machine that has a ledger is the one to repair, and not the target of a move.
    let former = if args.dir.is_some() && !config.ledger.dir.exists() {
        former_server::record_copied(&config, &RealSurroundings)?
    } else {
        None
    };
    let restored = match &args.dir {
        Some(copy) => restore(&config, copy, args.others_are_gone, args.trust_clock)?,
        None => repair(args, &config)?,
    };
    let Restored { copy, born_at, takeover, .. } = &restored;
    let dir = &config.ledger.dir;
    output::show_change(args.format, dir.display(), &for_programs(dir, copy, *born_at, takeover))?;
    report_restored(&restored);
    if let Some(task) = former {
        output::remark(task.text());
    }
    let is_started = args.dir.is_none() && !restored.is_set_back && services::restart(&config)?;
    output::remark(if is_started { "The service runs again." } else { "Now start the service." });
    Ok(())
}

/// Replaces the ledger in place. The service keeps running after a rollback, so it is stopped first.
fn repair(args: &RestoreArgs, config: &Config) -> Result<Restored, Failure> {
    let is_managed = config.file.as_deref().is_some_and(services::are_managed);
    if !is_managed || !damaged_ledger::is_rolled_back(&config.ledger.dir) {
        return restore_in_place(config, args.others_are_gone, args.trust_clock);
    }
    services::stop()?;
    restore_in_place(config, args.others_are_gone, args.trust_clock).inspect_err(|_| {
        // Blocks must keep working. The refusal matters more than an error of the start.
        let _ = services::restart(config);
    })
}

/// Says what a restore has recovered, what may be lost, and what to do about it.
fn report_restored(restored: &Restored) {
    let Restored { copy, born_at, holds_bindings, takeover, .. } = restored;
    if let Some(damage) = &restored.damage {
        output::warn(error_chain(damage));
        output::remark(&one_line(&format!("Recovered from {}.", copy.path().display())));
    }
    output::remark(&summary(copy, *born_at));
    report_keys(restored);
    if takeover.applies {
        output::remark(&downloads(copy, takeover));
    }
    if *holds_bindings {
        output::remark(
            "Also repeat each later `jeton user set --adopt`, and any `--unbind` that the audit log has lost.",
        );
        output::report(&binding::hold_warning());
    }
    let exceptions = restored.exceptions();
    exceptions.problems.iter().for_each(|problem| output::remark(&plan::paragraph(problem)));
    exceptions.steps.iter().for_each(|step| output::remark(step.text()));
}

fn report_keys(Restored { trusted_keys, .. }: &Restored) {
    if !trusted_keys.is_empty() {
        let keys: Vec<_> = trusted_keys
            .iter()
            .map(|(id, purpose)| format!("{id} ({})", purpose.as_str()))
            .collect();
        output::remark(&format!(
            "Trusted keys: {}. If one was stolen, run `jeton revoke --key ID`.",
            keys.join(", ")
        ));
    }
}

fn for_programs(dir: &Path, copy: &LedgerCopy, born_at: UnixSeconds, takeover: &Takeover) -> Value {
    json!({
        "dir": dir.display().to_string(),
        "born_at": born_at.to_string(),
        "known_until": known_until(copy).map(|at| at.to_string()),
        "revocations": copy.revocations(),
        "autologin_users": copy.autologin_users(),
        "blocked_users": copy.state().access().blocked().len(),
        "endings": copy.state().download_rules().len(),
        "credentials": copy.state().credentials().into_keys().collect::<Vec<_>>(),
        "adopted": takeover.adopted,
        "adopted_from": takeover.files.iter().map(|path| path.display().to_string()).collect::<Vec<_>>(),
        "unlisted_since": takeover.gap.map(|gap| gap.from.to_string()),
    })
}

/// Returns the time up to which a copy is complete; `None` if it has no entries.
fn known_until(copy: &LedgerCopy) -> Option<UnixSeconds> {
    Some(copy.complete_until()).filter(|at| *at > UnixSeconds::default())
}

/// Describes which downloads stay ended, and which cannot be ended.
fn downloads(copy: &LedgerCopy, takeover: &Takeover) -> String {
    let Takeover { adopted, files, gap, .. } = takeover;
    let state = copy.state();
    let rules = state.download_rules().len();
    let blocked = state.access().blocked().len();
    let revoked = state.revoked_certificates(state.log_time());
    let certificates = revoked.keys().filter(|serial| !serial.is_probe()).count();
    let mut lines = vec![format!(
        "Revoked certificates: {certificates}. Rules that revoke devices: {rules}. Blocked users: \
         {blocked}."
    )];
    let files: Vec<_> = files.iter().map(|path| path.display().to_string()).collect();
    lines.push(if files.is_empty() {
        let cause = "no file of a VPN server on this machine says what is revoked. Devices that \
                     were revoked after the copy may connect again, unless `jeton enforce` \
                     restores their revocations.";
        Problem::warning(cause).to_remark()
    } else {
        format!(
            "Later revocations taken over from {}: {adopted}. If the VPN server's files were \
             rolled back too, devices that were revoked since may connect again.",
            files.join(", ")
        )
    });
    lines.extend(gap.map(|gap| {
        let cause = format!(
            "certificates that were issued after {} are not listed, and cannot be revoked by \
             user until they connect; commands that try it fail",
            gap.from
        );
        Problem::warning(cause).with_remedy(REVOKE_UNLISTED).to_remark()
    }));
    lines.join("\n")
}

/// Describes what was restored, what was not, and what to do next.
fn summary(copy: &LedgerCopy, born_at: UnixSeconds) -> String {
    let revocations = copy.revocations();
    let users = copy.autologin_users();
    let end = known_until(copy).map_or_else(
        || "The copy has no entries.".to_owned(),
        |at| {
            format!(
                "The copy ends at {at}. Later devices, revocations, blocks, autologin changes and \
                 last days of access may be lost, so check them and repeat what is missing."
            )
        },
    );
    format!(
        "Links minted before {born_at} are refused.\n\
         So are older admin tokens: replace those of `jeton gate follow` and of your \
         monitoring.\n\
         Revocations restored: {revocations}. Users who may have autologin: {users}.\n\
         {end}\n\
         Check this machine's clock, and wait until {born_at} before you mint."
    )
}
