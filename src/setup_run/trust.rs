//! One run of `jeton ca trust`: changes the files, and offers the restart as `setup` does.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jeton_access::enforce::CrlInstallation;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{Restart, VpnServer};

use crate::dialog::{Dialog, NOTHING_TO_CHANGE};
use crate::host::restart::{self, RestartReasons, WaitingCost};
use crate::host::systemd::{self, ServerStart};
use crate::host::wording;
use crate::server_edit::ca_bundle::BundleChange;
use crate::server_edit::ca_trust::{CaFileEdit, TrustPlan};
use crate::server_edit::rollback::restart_all;
use crate::server_edit::server_file::ServerFile;

/// Carries out `plan`. With `restarts`, it restarts the `servers` that need it without asking.
pub(crate) fn trust(
    plan: &TrustPlan,
    servers: &[VpnServer],
    restarts: bool,
    dialog: &Dialog<'_>,
) -> Result<(), Failure> {
    // An inspection records what a process has loaded, so it has to come before the change.
    let mut waiting: Vec<_> =
        servers.iter().filter(|server| awaits_restart(server, plan)).collect();

    let mut done = Vec::new();
    for edit in &plan.edits {
        let copy = edit.before.copy_path();
        match edit.carry_out() {
            Ok(after) => done.push((edit, after, copy)),
            Err(failure) => {
                put_back(&done)?;
                return Err(failure);
            }
        }
    }
    let crls = install_crls(plan, servers).or_else(|failure| put_back(&done).and(Err(failure)))?;
    for (edit, _, copy) in &done {
        dialog.show(&format!("{}. The old file is {}.\n", describe(edit), copy.display()))?;
    }
    dialog.show(&crls)?;
    if done.is_empty() {
        dialog.show(NOTHING_TO_CHANGE)?;
    }
    for server in &plan.unverifiable {
        dialog.say(&format!(
            "warning: the CA that has signed the certificate of {} is neither in its `ca` nor in \
             jeton's ca.crt\nhint: add it to jeton's ca.crt, or to `<ca>` in the client template",
            server.display()
        ));
    }

    let units = active_units(&waiting);
    let reasons = restart_reasons(plan);
    if let Some(offer) = restart::offer(&units, &reasons)
        && (restarts
            || dialog.choose(&offer.reason, &offer.question, offer.is_recommended)? == Some(true))
    {
        let units: Vec<_> = units.iter().map(|(unit, _)| unit.as_str()).collect();
        let restore = (!done.is_empty()).then_some(|| put_back(&done));
        for unit in restart_all(&units, systemd::restart_server, restore)? {
            dialog.say(&format!("{unit} {}: connect to it once.", ServerStart::Silent.again()));
        }
        waiting.retain(|server| active_unit(server).is_none());
    }
    for server in waiting {
        let how = match active_unit(server) {
            Some(unit) => format!("it: systemctl restart {unit}"),
            None => format!("the server of {}.", server.file.display()),
        };
        let cost = reasons.consequence().unwrap_or_default();
        dialog.say(&format!("Until OpenVPN restarts, {cost}. Restart {how}"));
    }
    if plan.edits.iter().any(|edit| edit.servers.is_empty()) {
        dialog.say("If jeton is running, reload it: systemctl reload jeton, or kill -HUP.");
    }
    Ok(())
}

/// Installs the CRLs that the new CAs need before a restart. Returns a line for each.
fn install_crls(plan: &TrustPlan, servers: &[VpnServer]) -> Result<String, Failure> {
    let is_edited =
        |server: &&VpnServer| plan.edits.iter().any(|it| it.servers.contains(&server.file));
    let servers: Vec<_> = servers.iter().filter(is_edited).cloned().collect();
    let now = SystemClock.now();
    let mut lines = Vec::new();
    for pki in &plan.crl_pkis {
        let installation = CrlInstallation {
            source: Some(pki),
            servers: &servers,
            named_pkis: std::slice::from_ref(pki),
            drops_revocations: false,
            now,
        };
        let mut installed = installation.run()?;
        if let Some(failure) = installed.failures.pop() {
            return Err(failure);
        }
        let places = wording::paths(&[installed.changed, installed.unchanged].concat());
        let expiry = wording::crl_expiry(installed.expires_at, now);
        lines.push(format!("Installed the CRL of {} in {places}.{expiry}\n", pki.display()));
    }
    Ok(lines.concat())
}

/// Returns `true` if `plan` changes the `ca` of `server`, or if an earlier change may not be loaded.
fn awaits_restart(server: &VpnServer, plan: &TrustPlan) -> bool {
    let is_outdated = match ServerInspection::read(server.clone()).restart() {
        Restart::NotNeeded => false,
        Restart::Pending(options) => options.contains("ca"),
        Restart::Unknown | Restart::KeysUnknown => true,
    };
    is_outdated || plan.edits.iter().any(|edit| edit.servers.contains(&server.file))
}

fn active_unit(server: &VpnServer) -> Option<String> {
    systemd::unit_for(server).filter(|unit| systemd::is_active(unit))
}

fn active_units(servers: &[&VpnServer]) -> Vec<(String, restart::Outage)> {
    let with_outage = |server: &&VpnServer| Some((active_unit(server)?, systemd::outage(server)));
    servers.iter().filter_map(with_outage).collect::<BTreeSet<_>>().into_iter().collect()
}

fn restart_reasons(plan: &TrustPlan) -> RestartReasons {
    let at_servers = plan.edits.iter().filter(|edit| !edit.servers.is_empty());
    let changes = at_servers.flat_map(|edit| &edit.changes).map(|(_, change)| *change);
    RestartReasons::from_iter([match changes.min() {
        // What an earlier run has changed is unknown.
        Some(BundleChange::AddedRoot) | None if plan.is_for_own_root => WaitingCost::DevicesRefused,
        Some(BundleChange::AddedRoot) | None => WaitingCost::NewCaRefused,
        Some(BundleChange::Renewed) => WaitingCost::OldCaExpires,
        Some(BundleChange::AddedIntermediate) => WaitingCost::SomeAppsRefused,
    }])
}

/// Gives the files of the edits that are `done` their content from before.
fn put_back(done: &[(&CaFileEdit, ServerFile, PathBuf)]) -> Result<(), Failure> {
    done.iter().try_for_each(|(edit, after, _)| after.put_back(&edit.before))
}

fn describe(edit: &CaFileEdit) -> String {
    let mut gains = Vec::new();
    for (ca, change) in &edit.changes {
        let renewed = if *change == BundleChange::Renewed { "renewed " } else { "" };
        gains.push(format!("the {renewed}CA {ca}"));
    }
    format!("{} now has {}", edit.before.path().display(), wording::listed(&gains))
}
