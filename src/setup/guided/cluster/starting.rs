//! Starts a node that has no VPN server, and downloads a profile from it. Each step can be repeated.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::token::AdminRole;
use jeton_ledger::MemberRole;
use jeton_openvpn::probe::routes::wait;
use jeton_service::api::cluster::{Members, MembersChanged, NewMemberChange, Removal};
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::{Config, ProfilesConfig};

use crate::client::health::{self, ProxyHeader};
use crate::client::{AdminClient, members};
use crate::setup::doctor;
use crate::setup::guided::{proxy, systemd};
use crate::setup::layout::Layout;

/// The file with the token for the test, until a run has used it.
pub(super) const TEST_LINK: &str = "test-link";

/// How long a node may take to catch up before the command says that it waits, and after that.
const QUIET_WAIT: Duration = Duration::from_secs(3);
const CATCHING_UP: Duration = Duration::from_secs(60);

/// The steps from the files of a node to a node that delivers profiles.
pub(crate) struct NodeStart<'a> {
    layout: &'a Layout,
    config: Config,
    /// Where the inviting node has what the administrator copies, by setting.
    origins: BTreeMap<String, String>,
}

/// What a start has come to.
pub(crate) enum StartOutcome {
    /// The node does not run before the administrator has done this.
    Left(String),
    Ready {
        /// Why no profile was downloaded; `None` if one was.
        untested: Option<String>,
        /// What the administrator can do next, in paragraphs.
        next: Vec<String>,
    },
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

    pub(super) fn with_origins(self, origins: BTreeMap<String, String>) -> Self {
        Self { origins, ..self }
    }

    pub(super) fn steps_for(layout: &Layout, has_test_link: bool) -> Vec<String> {
        let start =
            must_start(layout).then_some("enable and start the services jeton and jeton-grant");
        let test = has_test_link.then_some("download a profile from this node, as a test");
        start.into_iter().chain(test).map(str::to_owned).collect()
    }

    /// Returns what is left of an earlier run.
    pub(crate) fn steps(&self) -> Vec<String> {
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

    pub(crate) fn carry_out(
        &self,
        passphrase: &PassphraseArgs,
        report: impl Fn(&str),
    ) -> Result<StartOutcome, Failure> {
        let option = self.layout.config_option();
        if let Some(copies) = self.missing_copies() {
            return Ok(StartOutcome::Left(format!("{copies}Then run: jeton setup{option}")));
        }
        if must_start(self.layout) {
            // A unit that has failed too often in a row would not be started.
            let _ = systemd::run(&["reset-failed"], &["jeton"]);
            systemd::run(&["enable", "--now"], &["jeton"])?;
        } else if !has_systemd(self.layout) && !self.is_running() {
            return Ok(StartOutcome::Left(format!(
                "Start jeton, and keep it running: jeton serve{option}\n\
                 Then test it: jeton setup{option}"
            )));
        }
        self.wait_until_ready(&report)?;

        let node = AdminClient::open(&self.config, None, passphrase).ok();
        let list = node.as_ref().and_then(|node| members::request(node).ok());
        if let Some((node, list)) = node.as_ref().zip(list.as_ref()) {
            remove_earlier_attempts(node, list, &report)?;
        }
        let untested = self.test_download(node.as_ref())?;
        Ok(StartOutcome::Ready { untested, next: self.next_steps(list.as_ref()) })
    }

    /// Returns what the administrator still has to copy, in lines.
    fn missing_copies(&self) -> Option<String> {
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
    fn test_download(&self, node: Option<&AdminClient>) -> Result<Option<String>, Failure> {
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

        let reason = || node.and_then(|node| node.inspect(token, None).ok()?.reason);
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
        let removed = fs::remove_file(&file).and_then(|()| durable::sync_name(&file));
        removed.map_err(Failure::cannot("remove", &file, "run this as its owner"))?;
        Ok(untested)
    }

    fn next_steps(&self, list: Option<&Members>) -> Vec<String> {
        let mut next = Vec::new();
        let public = &self.config.public;
        if let Some(url) = &self.config.public_url
            && public.plain_http
            && public.listen.ip().is_loopback()
        {
            next.push(proxy::lines_for(
                proxy::program_on(url.port()).as_deref(),
                url,
                public.listen,
            ));
        }

        let all = list.map_or(&[][..], |list| &list.members);
        let is_learner = all.iter().any(|one| one.is_this && one.role == MemberRole::Learner);
        if is_learner {
            let when = if all.len().is_multiple_of(2) { "After one more node" } else { "Now" };
            next.push(format!("{when}, let the new nodes vote: jeton cluster promote --all"));
        }
        next
    }
}

/// Removes the learners that have this node's address. A run that failed after the cluster had added
/// the node leaves such a learner, which never starts.
fn remove_earlier_attempts(
    node: &AdminClient,
    list: &Members,
    report: &impl Fn(&str),
) -> Result<(), Failure> {
    let Some(own) = list.members.iter().find(|member| member.is_this) else { return Ok(()) };
    for other in list.members.iter().filter(|other| !other.is_this && other.address == own.address)
    {
        if other.role == MemberRole::Learner && other.is_reachable == Some(false) {
            let change = NewMemberChange::Remove(Removal { remove: vec![other.node_id] });
            let _: MembersChanged = node.post(AdminRole::Admin, "cluster/changes", &change)?;
            report(&format!("Removed the learner {}, which had this address.", other.node_id));
        }
    }
    Ok(())
}
