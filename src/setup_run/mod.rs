//! One run of `jeton setup`, which `jeton restore` also ends with, and of `jeton ca trust`.
//!
//! The order of a run's stages and its questions belong here. What a stage changes is planned in
//! `setup` and `cluster`, and how a plan is shown is in `dialog`.
//!
//! A run has up to three stages. Each makes a plan, gets consent from the one [`Dialog`], and adds
//! to its result:
//!
//! ```text
//! exports  reads the files of `--profiles`; the last stage copies them
//! cluster  joins, starts the node, and follows the other nodes
//! server   sets up jeton and the VPN servers, and checks them; `questions` come first
//! ```
//!
//! # A run of `setup`
//!
//! These steps follow `jeton setup` on a VPN host, with paths relative to `src/`. Joining, `--undo` and
//! `restore` have their own plans, and share steps 5 and 7.
//!
//! 1. **`setup_run/`** asks for the public URL and the organization on a first run.
//! 2. **`setup/observe/`** reads the machine, and **`init/openvpn_server/`** finds the server's PKI, TLS
//!    key and client template. If the administrator accepts a new address, both run again.
//! 3. **`setup/decide/`** is pure. It chooses how links reach jeton, and returns the choices that are
//!    left to the administrator. `setup/plan/mod.rs` asks one, and decides again, until none remains.
//! 4. **`setup/plan/`** lists the changes to jeton's files, and **`server_edit/`** the lines for each
//!    server.
//! 5. **`dialog/`** shows that plan, and asks for consent. An optional step, such as a restart of
//!    OpenVPN, gets its own question here, but cannot change the plan.
//! 6. **`setup/apply.rs`** makes the changes, starts the services, and runs the checks of `doctor`.
//! 7. **`dialog/`** prints the result, and its `proof.rs` decides whether to say "Ready". On a cluster
//!    member without a VPN server, `cluster/sequence.rs` decides that.
//!
//! Work on a CA is divided in the same way: `setup/ca` decides when jeton needs another one,
//! `init/authority` writes its files, and `server_edit/` makes the servers trust it.
//!
//! A step of a plan is a *change* that needs consent, a *task* for the administrator, or a *note*. It is
//! identified by its kind (`host/plan/kind.rs`) and its subject, such as a file, so the result can leave
//! out a warning that the plan has shown or that a task fixes. `cli/command/tests/` runs whole commands
//! against a model of the machine, and compares these identities. `host/model_programs.rs` stands in for
//! systemd and the package.

mod export_links;
mod owners;
mod questions;
mod trust;
mod undo;

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UserName;
use jeton_core::token::url::PublicUrl;

pub(crate) use self::trust::trust;
pub(crate) use self::undo::{undo, warn_before_removal};
use crate::cluster::{ClusterOptions, ClusterSetup, NextStage};
use crate::dialog::{ConsentQuestions, Dialog, MainQuestion};
use crate::host::key_trust::is_joined;
use crate::host::plan::{RunPlan, StepOffer};
use crate::host::restart::RestartAnswer;
use crate::init::staging;
use crate::setup::{ExportPlan, ExportRequest, PlanChoice, SetupPlan, SetupRequest, Surroundings};

/// What the administrator has asked for.
pub(crate) struct SetupRun<'a> {
    pub(crate) request: SetupRequest<'a>,
    /// The file or directory of `--profiles`.
    pub(crate) exports: Option<&'a Path>,
    /// The user who gets that file.
    pub(crate) export_user: Option<&'a UserName>,
    pub(crate) public_url: Option<&'a PublicUrl>,
    /// Whether the plan restarts VPN servers without a question of its own.
    pub(crate) restarts_servers: bool,
    pub(crate) cluster: ClusterOptions<'a>,
}

impl<'a> SetupRun<'a> {
    pub(crate) fn new(request: SetupRequest<'a>) -> Self {
        let cluster = ClusterOptions::default();
        Self {
            request,
            exports: None,
            export_user: None,
            public_url: None,
            restarts_servers: false,
            cluster,
        }
    }

    /// Runs the stages. The caller prints their result with [`Dialog::conclude`].
    pub(crate) fn run(
        &self,
        surroundings: &dyn Surroundings,
        dialog: &mut Dialog<'_>,
    ) -> Result<(), Failure> {
        if !dialog.is_dry_run() {
            staging::finish_interrupted(&self.request.layout)?;
        }
        let exports = self.exports.map(|source| self.read_exports(source, dialog)).transpose()?;
        let mut request = SetupRequest {
            exports: exports.as_ref(),
            is_interactive: dialog.is_interactive(),
            ..self.request.clone()
        };

        let next = if exports.is_some() {
            // New exports are this machine's own change, so it must not follow another node first.
            let keeps_certificate = request.existing()?.as_ref().is_some_and(is_joined);
            NextStage::Server { keeps_certificate }
        } else {
            let (options, public_url) = (&self.cluster, self.public_url);
            ClusterSetup { request: &request, options, public_url, surroundings }.run(dialog)?
        };
        let NextStage::Server { keeps_certificate } = next else { return Ok(()) };

        // A join has just created the configuration, so it is read again.
        let url = if let Some(config) = request.existing()? {
            let names_acme = request.acme.as_ref().is_some_and(|acme| acme.directory.is_some());
            if keeps_certificate && config.acme.is_none() && !names_acme {
                request.acme = None;
            }
            self.public_url.cloned()
        } else {
            Some(questions::ask_about_new_node(&mut request, self.public_url, dialog)?)
        };
        let plan = SetupPlan::new(surroundings, &request, url.as_ref(), &|it| answer(it, dialog))?;
        self.set_up_server(plan, exports.as_ref(), dialog)
    }

    /// Reads the exports at `source`. Replaces a user's certificate only if someone agrees.
    fn read_exports(&self, source: &Path, dialog: &mut Dialog<'_>) -> Result<ExportPlan, Failure> {
        let (layout, config) = (&self.request.layout, self.request.existing()?);
        let confirm = |reason: &str, question: &str| {
            Ok(dialog.choose(reason, question, false)? == Some(true))
        };
        let now = SystemClock.now();
        let is_in_use = |user: &UserName| {
            // Without a configuration, there is no ledger either.
            let Some(config) = &config else { return Ok(false) };
            export_links::is_in_use(config, self.request.passphrase, user)
        };
        let request = ExportRequest {
            source,
            user: self.export_user,
            confirm: &confirm,
            is_in_use: &is_in_use,
        };
        let plan = ExportPlan::new(&request, layout, config.as_ref(), now)?;
        // The warnings come first, because they explain an error about a lack of usable files.
        dialog.show_plan(&plan.remarks())?;
        plan.first_user()?;
        Ok(plan)
    }

    fn set_up_server(
        &self,
        mut plan: SetupPlan<'_>,
        exports: Option<&ExportPlan>,
        dialog: &mut Dialog<'_>,
    ) -> Result<(), Failure> {
        let mut steps = plan.run_plan();
        let can_wait = dialog.is_dry_run() || dialog.may_ask() && steps.has_changes();
        steps.extend(plan.preparations(can_wait));
        let restart = plan_restart(&mut steps, plan.restart_offer(), self.restarts_servers);
        if dialog.is_dry_run() {
            let answer =
                if self.restarts_servers { RestartAnswer::Yes } else { RestartAnswer::NotAsked };
            steps.extend(plan.restart_tasks(answer));
        }

        let main = MainQuestion::go_ahead(plan.is_recommended());
        let questions = ConsentQuestions { before: Vec::new(), main, after: restart };
        if let Some(consent) = dialog.agree(&steps, questions)? {
            if let (Some(exports), Some(config)) = (exports, self.request.existing()?) {
                export_links::revoke_earlier(exports, &config, self.request.passphrase)?;
            }
            plan.carry_out(&consent, dialog)?;
        }
        if !dialog.is_dry_run()
            && let Ok(Some(config)) = self.request.existing()
        {
            dialog.result.extend(owners::note(&config, self.request.passphrase));
        }
        dialog.record_no_changes(|| plan.obstacles());
        Ok(())
    }
}

/// Adds the `restart` of the VPN servers to `plan` if an option `is_given` for it. Otherwise returns
/// it, for a question of its own.
fn plan_restart(
    plan: &mut RunPlan,
    restart: Option<StepOffer>,
    is_given: bool,
) -> Option<StepOffer> {
    if !is_given {
        return restart;
    }
    plan.extend(restart.map(|offer| offer.step));
    None
}

/// Returns the answer to `offer`; `None` if nobody can be asked.
fn answer(offer: &PlanChoice, dialog: &Dialog<'_>) -> Result<Option<bool>, Failure> {
    // A dry run on a terminal shows the plan to which Enter would lead.
    if dialog.is_dry_run() && dialog.is_interactive() {
        dialog.say(&offer.reason());
        return Ok(Some(offer.is_recommended()));
    }
    dialog.choose(&offer.reason(), &offer.question(), offer.is_recommended())
}
