//! Starts a node that has joined, and downloads a profile from it. Each step can be repeated.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use jeton_api::json::cluster::{MemberInfo, Members, MembersChanged, NewMemberChange, Removal};
use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::text::shell;
use jeton_core::token::AdminRole;
use jeton_ledger::MemberRole;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::probe::routes::wait;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::local_servers::LocalServers;
use crate::client::health::{self, ProxyHeader};
use crate::client::{AdminClient, members};
use crate::diagnose::doctor;
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, Due, PlanStep, TaskKind};
use crate::host::settings_file::{SettingsEdit, restart_service};
use crate::host::systemd;
use crate::setup::observe::proxy;

/// The file with the token for the test, until a run has used it.
pub(super) const TEST_LINK: &str = "test-link";

/// An empty file that says that a join may have brought an old PKI or old settings with it, and that
/// `jeton setup` has not yet brought them up to date.
pub(super) const UNFINISHED: &str = "unfinished-join";

/// How long a node may take to catch up before the command says that it waits, and after that.
const QUIET_WAIT: Duration = Duration::from_secs(3);
const CATCHING_UP: Duration = Duration::from_mins(1);

/// The steps from the files of a node to a node that delivers profiles.
pub(crate) struct NodeStart<'a> {
    layout: &'a Layout,
    config: Config,
    /// Where the inviting node has what the administrator copies, by setting.
    origins: BTreeMap<String, String>,
}

/// What a start has come to.
pub(crate) enum StartOutcome {
    /// The node does not run before the administrator has copied this.
    LacksCopies(PlanStep),
    /// No service manager runs the node, so the administrator has to start it.
    NotStarted,
    /// The node is ready. The administrator can do this next.
    Ready(Vec<PlanStep>),
}

fn has_systemd(layout: &Layout) -> bool {
    layout.service && systemd::is_running()
}

fn must_start(layout: &Layout) -> bool {
    has_systemd(layout) && !(systemd::is_enabled("jeton") && systemd::is_active("jeton"))
}

impl<'a> NodeStart<'a> {
    pub(crate) const fn new(layout: &'a Layout, config: Config) -> Self {
        Self { layout, config, origins: BTreeMap::new() }
    }

    pub(crate) const fn config(&self) -> &Config {
        &self.config
    }

    /// Returns `true` until [`NodeStart::mark_finished`] on a node that has joined with a VPN server or
    /// from a backup.
    pub(crate) fn is_unfinished(layout: &Layout) -> bool {
        layout.path(UNFINISHED).exists()
    }

    pub(super) fn mark_unfinished(layout: &Layout) -> Result<(), Failure> {
        let file = layout.path(UNFINISHED);
        durable::replace(&file, 0o644, b"").map_err(Failure::cannot(
            "write",
            &file,
            "run this as root",
        ))
    }

    pub(crate) fn mark_finished(&self) -> Result<(), Failure> {
        remove(&self.layout.path(UNFINISHED))
    }

    /// Reads jeton.toml again, after a change.
    pub(super) fn reload_config(&mut self) -> Result<(), Failure> {
        self.config = Config::load(self.config.file.as_deref())?;
        Ok(())
    }

    /// Names `servers` in the configuration of a node that joined without them. Returns `false` if the
    /// administrator still has to restart the service.
    pub(crate) fn add_servers(&mut self, servers: &LocalServers) -> Result<bool, Failure> {
        let edit = SettingsEdit::new(&self.config, &servers.settings())?;
        Self::mark_unfinished(self.layout)?;
        edit.write()?;
        self.reload_config()?;
        if has_systemd(self.layout) {
            restart_service(Some(&edit)).map(|()| true)
        } else {
            Ok(!self.is_running())
        }
    }

    pub(super) fn with_origins(self, origins: BTreeMap<String, String>) -> Self {
        Self { origins, ..self }
    }

    pub(super) fn steps_for(layout: &Layout, has_test_link: bool) -> Vec<PlanStep> {
        let mut steps = Vec::new();
        if must_start(layout) {
            let text = "enable and start the services jeton and jeton-grant";
            steps.push(PlanStep::new(ChangeKind::StartNode, text));
        }
        if has_test_link {
            let text = "download a profile from this node, as a test";
            steps.push(PlanStep::new(ChangeKind::TestDownload, text));
        }
        steps
    }

    /// Returns what is left of an earlier run.
    pub(crate) fn steps(&self) -> Vec<PlanStep> {
        if self.missing_copies().is_some() {
            return Vec::new();
        }
        Self::steps_for(self.layout, self.layout.path(TEST_LINK).exists())
    }

    pub(crate) fn is_running(&self) -> bool {
        !must_start(self.layout) && self.readiness().is_some()
    }

    /// Returns the answer of `/readyz`, if there is one.
    fn readiness(&self) -> Option<(u16, Option<String>)> {
        let public = &self.config.public;
        health::ask(&health::local(public), ProxyHeader::expected_by(public)).ok()
    }

    /// Starts the node, and waits until it is ready.
    pub(crate) fn carry_out(
        &self,
        passphrase: &PassphraseArgs,
        report: impl Fn(&str),
    ) -> Result<StartOutcome, Failure> {
        let option = self.layout.config_option();
        if let Some(copies) = self.missing_copies() {
            let text = format!("{copies}Then run: jeton setup{option}");
            return Ok(StartOutcome::LacksCopies(PlanStep::new(TaskKind::CopyProfiles, text)));
        }
        if must_start(self.layout) {
            // A unit that has failed too often in a row would not be started.
            let _ = systemd::run(&["reset-failed"], &["jeton"]);
            systemd::run(&["enable", "--now"], &["jeton"])?;
        } else if !has_systemd(self.layout) && !self.is_running() {
            return Ok(StartOutcome::NotStarted);
        }
        self.wait_until_ready(&report)?;

        let node = AdminClient::open(&self.config, None, passphrase).ok();
        let list = node.as_ref().and_then(|node| members::request(node).ok());
        if let Some((node, list)) = node.as_ref().zip(list.as_ref()) {
            remove_earlier_attempts(node, list, &report)?;
        }
        Ok(StartOutcome::Ready(self.next_steps(list.as_ref())))
    }

    /// Returns what the administrator still has to copy, in lines.
    pub(super) fn missing_copies(&self) -> Option<String> {
        let paths = self.config.profiles.iter().flat_map(ProfilesConfig::paths_to_copy);
        let line = |(setting, path): (&str, &Path)| {
            let what = match setting {
                "profiles.pki" => {
                    "ca.crt, index.txt, issued/ and the users' keys in private/ \
                                   (not ca.key, nor the server's key)"
                }
                "profiles.root" => "the profiles",
                "profiles.fingerprints" => "the block <peer-fingerprint>",
                _ => "the list of revoked certificates",
            };
            let origin = self.origins.get(setting).map(|path| format!(" from {path}"));
            format!("  {what}{} to {}\n", origin.unwrap_or_default(), path.display())
        };
        let lines: String = paths.filter(|(_, path)| !path.exists()).map(line).collect();
        (!lines.is_empty()).then(|| {
            format!(
                "jeton sends no user's key to another node. Copy this from the inviting node, now \
                 and after each change:\n{lines}"
            )
        })
    }

    fn wait_until_ready(&self, report: &impl Fn(&str)) -> Result<(), Failure> {
        let is_ready = || matches!(self.readiness(), Some((200, _)));
        let listener = self.config.cluster.listener.as_ref();
        let address = listener.map(|listener| listener.address.as_str()).unwrap_or_default();
        wait(QUIET_WAIT, is_ready);
        if !is_ready() {
            report(&format!("Waiting for the leader to reach {address}, and to send its data..."));
            wait(CATCHING_UP, is_ready);
        }

        match self.readiness() {
            Some((200, _)) => Ok(()),
            Some((_, why)) => Err(Failure::say(
                format!("this node is not ready: {}", why.as_deref().unwrap_or("no message")),
                format!(
                    "check that the other nodes can connect to {address}, and run this again. \
                     `jeton cluster status` there shows whether this node catches up"
                ),
            )),
            None => Err(Failure::say(
                format!("jeton does not answer on {}", self.config.public.listen),
                "its log says why: `journalctl --unit jeton`. Fix that, and run this again",
            )),
        }
    }

    /// Spends the link of the invitation. Returns why that shows nothing, if it does not.
    pub(crate) fn test_download(
        &self,
        passphrase: &PassphraseArgs,
    ) -> Result<Option<String>, Failure> {
        let file = self.layout.path(TEST_LINK);
        if !file.exists() {
            let why = if self.config.ca_cert().is_some() {
                "there is no link for a test"
            } else {
                "a test needs a certificate for each device"
            };
            return Ok(Some(why.to_owned()));
        }
        let unreadable = Failure::cannot("read", &file, "run this as root");
        let token = input::secret(&file, input::KEY_MAX).map_err(unreadable)?;
        let token = token.trim();

        let node = || AdminClient::open(&self.config, None, passphrase).ok();
        let reason = || node()?.inspect(token, None).ok()?.reason;
        let untested = match doctor::download_here(&self.config, token)? {
            200 => None,
            // The link has expired since an earlier run, or `jeton doctor` has revoked it.
            status @ 400..500 => {
                let why = reason().unwrap_or_else(|| format!("status {status}"));
                Some(format!("the link for the test is refused: {why}"))
            }
            status => {
                let why = reason().map(|why| format!(": {why}")).unwrap_or_default();
                return Err(Failure::say(
                    format!("this node answers the test download with {status}{why}"),
                    "`jeton status` says what is wrong. Fix that, and run this again",
                ));
            }
        };
        remove(&file)?;
        Ok(untested)
    }

    fn next_steps(&self, list: Option<&Members>) -> Vec<PlanStep> {
        let mut next = Vec::new();
        let public = &self.config.public;
        if let Some(url) = &self.config.public_url
            && public.plain_http
            && public.listen.ip().is_loopback()
        {
            let program = proxy::program_on(url.port());
            let lines = proxy::lines_for(program.as_deref(), url, public.listen, None);
            next.push(PlanStep::new(TaskKind::ConfigureProxy, lines).due(Due::Later));
        }

        if let Some(list) = list {
            let servers: Vec<_> = list.servers.iter().map(|server| server.name.as_str()).collect();
            let advice =
                membership_advice(&list.members, &servers, self.config.cluster.voters.is_some());
            next.extend(
                advice.map(|text| PlanStep::new(TaskKind::ChooseVoters, text).due(Due::Later)),
            );
        }
        next
    }
}

fn remove(file: &Path) -> Result<(), Failure> {
    let removed = fs::remove_file(file).and_then(|()| durable::sync_name(file));
    removed.map_err(Failure::cannot("remove", file, "run this as its owner"))
}

/// Says how a new learner becomes a voter. `servers` are the names of the known VPN servers. Promotion
/// `is_automatic` with `cluster.voters`.
pub(super) fn membership_advice(
    members: &[MemberInfo],
    servers: &[&str],
    is_automatic: bool,
) -> Option<String> {
    let own = members.iter().find(|one| one.is_this && one.role == MemberRole::Learner)?;
    let mut silent = members
        .iter()
        .filter(|one| one.role == MemberRole::Voter && one.is_reachable == Some(false));
    let (Some(dead), None) = (silent.next(), silent.next()) else {
        if is_automatic {
            return Some(
                "The leader lets new nodes vote in pairs, up to `cluster.voters`.".to_owned(),
            );
        }
        let persistent = members.iter().filter(|one| !one.is_ephemeral).count();
        let when = if persistent.is_multiple_of(2) { "After one more node" } else { "Now" };
        return Some(format!("{when}, let the new nodes vote: jeton cluster promote --all"));
    };

    let mut text = format!(
        "If this node replaces {} for good:\n  jeton cluster replace {} --by {}",
        dead.address, dead.node_id, own.node_id
    );
    for server in servers.iter().filter(|name| name.starts_with(&format!("{}/", dead.node_id))) {
        text += &format!("\n  jeton enforce remove {}", shell::operand(server));
    }
    Some(text)
}

/// Returns the unreachable learners that have this node's address.
pub(super) fn earlier_attempts(members: &[MemberInfo]) -> impl Iterator<Item = &MemberInfo> {
    let own = members.iter().find(|member| member.is_this);
    members.iter().filter(move |other| {
        own.is_some_and(|own| own.address == other.address)
            && !other.is_this
            && other.role == MemberRole::Learner
            && other.is_reachable == Some(false)
    })
}

/// Removes the learners that have this node's address. A run that failed after the cluster had added
/// the node leaves such a learner, which never starts.
fn remove_earlier_attempts(
    node: &AdminClient,
    list: &Members,
    report: &impl Fn(&str),
) -> Result<(), Failure> {
    for other in earlier_attempts(&list.members) {
        let change = NewMemberChange::Remove(Removal { remove: vec![other.node_id] });
        let removed: Result<MembersChanged, _> =
            node.post(AdminRole::Admin, "cluster/changes", &change);
        // The leader may have removed the learner by itself.
        if let Err(error) = removed
            && members::request(node)?.members.iter().any(|one| one.node_id == other.node_id)
        {
            return Err(error.into());
        }
        report(&format!("Removed the learner {}, which had this address.", other.node_id));
    }
    Ok(())
}
