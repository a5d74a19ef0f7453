//! Gives a member the trusted keys, the files and the settings of the node that it follows.
//!
//! The service fetches them. This side chooses each path, takes only settings that name no file, and
//! adds a key or a sensitive setting only on the administrator's word.

use std::collections::BTreeSet;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Keyring};
use jeton_core::os::durable;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyId, KeyPurpose, TrustedKey, VerifyingKey};
use jeton_mint::keys::key_files::{self, Place};
use jeton_net::peers::node_files::{
    FileSources, NodeComparison, NodeDigests, PUBLIC_URL, SensitiveTopic,
};
use jeton_openvpn::probe::routes::wait;
use jeton_service::node::config::Config;

use super::file_changes::{FileChanges, NodeView};
use super::key_changes::{KeyChanges, KeyName, KnownKeys};
use super::setting_changes::SensitiveChange;
use super::starting::NodeStart;
use crate::client::other_nodes;
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, PlanStep, RunPlan, TaskKind};
use crate::host::settings_file::{SettingsEdit, restart_service};
use crate::host::systemd;

/// How long the service may take to use the new files.
const RELOADING: Duration = Duration::from_secs(15);

/// What `jeton setup` changes so that this node equals the others.
pub(crate) struct FollowPlan<'a> {
    layout: &'a Layout,
    config: &'a Config,
    comparison: NodeComparison,
    own: FileSources,
    digests: NodeDigests,
    keyring: Keyring,
    known: KnownKeys,
    keys: KeyChanges,
    files: FileChanges,
    /// Whether the running service lacks what the files have already.
    is_outdated: bool,
}

impl<'a> FollowPlan<'a> {
    /// Compares the files of `config` with those of the other nodes. Trusts no new key, and takes no
    /// sensitive setting yet.
    pub(crate) fn new(layout: &'a Layout, config: &'a Config) -> Result<Self, Failure> {
        Self::from_comparison(layout, config, compare(layout, config)?)
    }

    pub(super) fn from_comparison(
        layout: &'a Layout,
        config: &'a Config,
        comparison: NodeComparison,
    ) -> Result<Self, Failure> {
        let keyring = Keyring::load(&config.keys.trusted)?;
        let own = config.file_sources();
        let digests = own.digests(&keyring);
        let reference = comparison.reference.as_ref();
        let are_files_equal =
            reference.is_none_or(|node| digests.differences(&node.files.digests).is_empty());

        let for_links = keyring.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        let known = KnownKeys {
            own: for_links.map(|(_, trusted)| trusted.key).collect(),
            made_here: made_here(config)?,
            wanted: reference.map(|node| decoded(&node.files.keys)),
            offered: decoded(&comparison.keys),
        };
        let mut plan = Self {
            layout,
            config,
            keyring,
            known,
            keys: KeyChanges::default(),
            files: FileChanges::default(),
            is_outdated: comparison.trusted != digests.keys
                || comparison.differs && are_files_equal,
            comparison,
            own,
            digests,
        };
        plan.confirm(&[], &[])?;
        Ok(plan)
    }

    /// Plans to trust the keys with `names` and to take the settings of `topics`, but no others that
    /// need a confirmation.
    pub(crate) fn confirm(
        &mut self,
        names: &[KeyName],
        topics: &[SensitiveTopic],
    ) -> Result<(), Failure> {
        let node = NodeView {
            layout: self.layout,
            config: self.config,
            own: &self.own,
            digests: &self.digests,
            reference: self.comparison.reference.as_ref(),
            certificate: self.comparison.certificate.as_ref(),
        };
        self.files = FileChanges::new(&node, topics)?;
        self.keys = self.known.changes(names)?;
        Ok(())
    }

    /// Returns the public URL of the followed node.
    pub(crate) fn followed_url(&self) -> Option<PublicUrl> {
        let settings = &self.comparison.reference.as_ref()?.files.digests.settings;
        settings.get(PUBLIC_URL)?.as_str()?.parse().ok()
    }

    /// Returns the settings that wait for the administrator.
    pub(crate) fn unconfirmed_settings(&self) -> &[SensitiveChange] {
        &self.files.unconfirmed
    }

    /// Returns the keys that the followed node trusts, and that wait for the administrator.
    pub(crate) fn unconfirmed_keys(&self) -> &[VerifyingKey] {
        &self.keys.unconfirmed
    }

    /// Returns the address of the node that this one follows.
    pub(crate) fn followed(&self) -> Option<&str> {
        self.comparison.reference.as_ref().map(|node| node.address.as_str())
    }

    /// Returns the warning that some nodes could not be asked.
    pub(crate) fn unanswered(&self) -> Option<Problem> {
        let reasons = &self.comparison.unanswered;
        let files = if reasons.len() == 1 { "its files" } else { "their files" };
        let cause = format!("{}, so jeton could not compare {files}", reasons.join("; "));
        (!reasons.is_empty()).then(|| Problem::warning(cause).named(ProblemName::NodeNotCompared))
    }

    /// Returns `true` if there are other nodes, and none could be asked. Each node trusts a key.
    pub(crate) fn has_no_answer(&self) -> bool {
        !self.comparison.unanswered.is_empty() && self.comparison.keys.is_empty()
    }

    /// Returns a task for each difference that stays.
    pub(crate) fn differences(&self) -> Vec<PlanStep> {
        let other = self.followed().unwrap_or_default();
        let mut tasks = Vec::new();
        for id in self.keys.unconfirmed.iter().map(VerifyingKey::id) {
            let text = format!(
                "{other} trusts the key {id}, whose links this node refuses. If the key is yours, take \
                 its id from the machine that made it: jeton setup --trust-key ID"
            );
            tasks.push(PlanStep::new(TaskKind::ConfirmKey, text).about(id));
        }
        for id in self.keys.only_here.iter().map(VerifyingKey::id) {
            // A machine from a backup may have brought back a key that the cluster has retired.
            let (kind, text) = if NodeStart::is_unfinished(self.layout) {
                (
                    TaskKind::RetireKey,
                    format!(
                        "{other} does not trust the key {id}. If you retired it after the backup, do that \
                     here, too: jeton key retire {id}"
                    ),
                )
            } else {
                (
                    TaskKind::SpreadKey,
                    format!(
                        "The key {id} was made here. On each other node: jeton setup --trust-key {id}"
                    ),
                )
            };
            tasks.push(PlanStep::new(kind, text).about(id));
        }
        for change in &self.files.unconfirmed {
            let text = format!("{}\n{}", change.describe(other), change.remedy());
            tasks.push(PlanStep::new(TaskKind::ConfirmSettings, text).about(change.subject()));
        }
        tasks.extend(self.files.plan.tasks_afterwards().cloned());
        tasks
    }

    pub(crate) fn run_plan(&self) -> RunPlan {
        let other = self.followed().unwrap_or_default();
        let mut plan = RunPlan::default();
        for key in &self.keys.add {
            let text =
                format!("trust the key {} for links\n  (SHA-256 {})", key.id(), key.sha256());
            plan.add(PlanStep::new(ChangeKind::TrustKey, text).about(key.sha256()));
        }
        for key in &self.keys.remove {
            let text =
                format!("refuse the links of the key {}, which {other} does not trust", key.id());
            plan.add(PlanStep::new(ChangeKind::DistrustKey, text).about(key.sha256()));
        }
        plan.extend(self.files.plan.changes().cloned());

        if plan.has_changes() || self.is_outdated {
            plan.add(if self.needs_restart() && self.is_packaged() {
                PlanStep::new(ChangeKind::RestartNode, "restart jeton")
            } else {
                PlanStep::new(ChangeKind::ReloadNode, "reload jeton")
            });
        }
        plan.extend(self.differences());
        plan
    }

    pub(super) const fn needs_restart(&self) -> bool {
        self.files.needs_restart || self.is_outdated && self.comparison.needs_restart
    }

    fn is_packaged(&self) -> bool {
        self.layout.service && systemd::is_running() && systemd::is_active("jeton")
    }

    /// Carries out the plan, and checks that the running service has taken it. Returns `false` if the
    /// administrator still has to restart the service.
    pub(crate) fn carry_out(&self) -> Result<bool, Failure> {
        let edit = self.write()?;
        let awaits_restart = self.needs_restart() && !self.is_packaged();
        if !self.is_packaged() {
            other_nodes::reload(self.config)?;
        } else if self.needs_restart() {
            restart_service(edit.as_ref())?;
        } else {
            systemd::run(&["reload"], &["jeton"])?;
        }
        self.wait_for_service(awaits_restart).map(|()| !awaits_restart)
    }

    /// Changes the keys, the files and jeton.toml. Returns the edit of the latter.
    pub(super) fn write(&self) -> Result<Option<SettingsEdit>, Failure> {
        let settings = &self.files.settings;
        let edit = (!settings.is_empty()).then(|| SettingsEdit::new(self.config, settings));
        let edit = edit.transpose()?;
        self.keys.add.iter().try_for_each(|key| self.add_key(key))?;
        self.files.write_files()?;
        edit.iter().try_for_each(SettingsEdit::write)?;
        for (path, _) in self.keyring.iter().filter(|(_, one)| self.keys.remove.contains(&one.key))
        {
            // A name that does not end in `.pem` is ignored.
            let renamed = durable::rename(path, &durable::with_suffix(path, ".old"));
            renamed.map_err(Failure::cannot("rename", path, "run this as root"))?;
        }
        Ok(edit)
    }

    fn add_key(&self, key: &VerifyingKey) -> Result<(), Failure> {
        let dir = self.config.keys.trusted.join(KeyPurpose::Profile.as_str());
        let path = dir.join(format!("{}.pem", key.id()));
        // The service would refuse all keys if an admin key had the same id.
        let trusted = self.keyring.iter().map(|(path, one)| (path.to_owned(), *one));
        let new = (path.clone(), TrustedKey { purpose: KeyPurpose::Profile, key: *key });
        Keyring::new(trusted.chain([new]))?;

        let written = durable::create_dirs(&dir, 0o755).and_then(|()| {
            durable::write_new(&path, 0o644, keyring::encode_public(key).as_bytes())
        });
        written.map_err(Failure::cannot("write", &path, "run this as root"))
    }

    /// Returns `true` if a service that reports `now` has taken all that it can.
    pub(super) fn is_in_effect(&self, now: &NodeComparison, awaits_restart: bool) -> bool {
        let kept = self.known.own.iter().filter(|key| !self.keys.remove.contains(key));
        let keys: BTreeSet<_> = kept.chain(&self.keys.add).map(|key| key.sha256()).collect();
        let may_differ = awaits_restart || !self.differences().is_empty() || self.trusts_more();
        now.trusted == keys && (may_differ || !now.differs)
    }

    fn wait_for_service(&self, awaits_restart: bool) -> Result<(), Failure> {
        let is_done = || {
            compare(self.layout, self.config)
                .is_ok_and(|now| self.is_in_effect(&now, awaits_restart))
        };
        wait(RELOADING, is_done);
        if is_done() {
            return Ok(());
        }
        Err(Failure::say(
            "the files are written, but the service still differs from the other nodes",
            "its log says why it refuses them; see also `jeton config check`",
        ))
    }

    /// Returns `true` if this node will trust a key that the followed node lacks.
    fn trusts_more(&self) -> bool {
        let Some(wanted) = &self.known.wanted else { return false };
        let mut all = self.known.own.iter().chain(&self.keys.add);
        all.any(|key| !wanted.contains(key) && !self.keys.remove.contains(key))
    }
}

fn compare(layout: &Layout, config: &Config) -> Result<NodeComparison, Failure> {
    other_nodes::compare(config, NodeStart::is_unfinished(layout))
}

fn decoded<'a>(pems: impl IntoIterator<Item = &'a String>) -> Vec<VerifyingKey> {
    let mut keys = Vec::new();
    for key in pems.into_iter().filter_map(|pem| keyring::decode_public(pem).ok()) {
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    keys
}

/// Returns the ids of the private keys on this machine, the retired ones included.
fn made_here(config: &Config) -> Result<Vec<KeyId>, Failure> {
    let signing = config.keys.signing.as_deref().filter(|dir| dir.exists());
    let files = key_files::list(&config.keys.trusted, signing)?;
    let private = files.iter().filter(|file| file.place != Place::Trusted).map(|file| file.id);
    let of_service = config.admin.signing_key.as_deref().and_then(keyring::purpose_and_id);
    Ok(private.chain(of_service.map(|(_, id)| id)).flatten().collect())
}
