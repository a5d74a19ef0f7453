//! `jeton setup --undo`, and the report that the packages print when they are removed.

use jeton_core::failure::Failure;
use jeton_mint::keys::passphrase::PassphraseArgs;

use super::plan_restart;
use crate::dialog::{ConsentQuestions, Dialog, MainQuestion};
use crate::host::layout::Layout;
use crate::init::staging;
use crate::setup::UndoPlan;

/// Takes jeton's lines out of the VPN servers, and stops the services.
pub(crate) fn undo(
    layout: &Layout,
    passphrase: &PassphraseArgs,
    restarts_servers: bool,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    let Some(plan) = read_plan(layout, passphrase, dialog)? else {
        let file = layout.path("jeton.toml");
        let what = format!("there is nothing to undo: {} is missing", file.display());
        return Err(Failure::say(what, "name jeton's directory with --dir"));
    };

    let mut steps = plan.run_plan();
    let restart = plan_restart(&mut steps, plan.restart_offer(), restarts_servers);
    // Links stop working, so Enter does not agree.
    let main = MainQuestion::go_ahead(false);
    let consent =
        dialog.agree(&steps, ConsentQuestions { before: Vec::new(), main, after: restart })?;
    dialog.record_no_changes(Vec::new);
    consent.map_or(Ok(()), |consent| plan.carry_out(&consent, &mut dialog.result))
}

/// Says which devices stay valid without jeton, and saves the certificates that revoke them.
pub(crate) fn warn_before_removal(
    layout: &Layout,
    passphrase: &PassphraseArgs,
    dialog: &mut Dialog<'_>,
) -> Result<(), Failure> {
    let Some(plan) = read_plan(layout, passphrase, dialog)? else { return Ok(()) };
    dialog.show_plan(&plan.warnings())?;
    plan.save_ca_certificates()?;
    dialog.result.extend(plan.leftovers());
    Ok(())
}

fn read_plan(
    layout: &Layout,
    passphrase: &PassphraseArgs,
    dialog: &Dialog<'_>,
) -> Result<Option<UndoPlan>, Failure> {
    if !dialog.is_dry_run() {
        staging::finish_interrupted(layout)?;
    }
    UndoPlan::new(layout, passphrase)
}
