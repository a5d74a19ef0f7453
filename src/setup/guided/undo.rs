//! `jeton setup --undo`, and what to know before jeton leaves a machine.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use serde::Deserialize;

use super::block;
use super::server_file::ServerFile;
use super::systemd::{self, SERVICES, ServerStart};
use crate::config::{Config, ProfilesConfig};
use crate::failure::Failure;
use crate::humanize::counted;
use crate::ledger::{DownloadRule, DownloadRules};
use crate::os::input;
use crate::setup::layout::Layout;
use crate::text::shell;
use crate::token::{KeyId, Nonce, UserName};
use crate::vpn::findings::Survey;
use crate::vpn::server::VpnServer;

/// The directories that purging the package deletes.
const PURGED: [&str; 3] = ["/etc/jeton", "/var/cache/jeton", "/var/lib/jeton"];

/// What leaving takes back.
pub(crate) struct UndoPlan {
    /// The servers that have a block, and its lines that go.
    blocks: Vec<(VpnServer, ServerFile, Vec<String>)>,
    stops_services: bool,
    /// What may go wrong without jeton, and how to prevent it.
    pub(crate) warnings: Vec<String>,
}

/// A line of the audit log.
#[derive(Deserialize)]
struct AuditedDownload {
    event: String,
    id: Nonce,
    key_id: KeyId,
    user: UserName,
}

impl UndoPlan {
    pub(crate) fn of(layout: &Layout, config: &Config) -> Result<Self, Failure> {
        let (mut blocks, mut warnings, mut is_gated) = (Vec::new(), Vec::new(), false);
        let mut revoked = BTreeSet::new();
        for path in &config.openvpn.config {
            let server = VpnServer::read(path)?;
            is_gated |= server.asks_gate();
            warnings.extend(dependencies(&server));
            revoked.extend(Survey::of(server.clone()).revoked_users);
            let file = ServerFile::read(&server.file)?;
            if let Some(mut lines) = file.block()? {
                lines.retain(|line| !block::is_kept(line));
                blocks.push((server, file, lines));
            }
        }
        let issues = matches!(config.profiles, Some(ProfilesConfig::Issue { .. }));
        if !issues && (is_gated || config.openvpn.config.is_empty()) {
            warnings.extend(kept_out_by_the_gate(config, &revoked));
        }
        let is_up = |unit: &&str| systemd::is_enabled(unit) || systemd::is_active(unit);
        let stops_services = layout.service && systemd::is_running() && SERVICES.iter().any(is_up);
        Ok(Self { blocks, stops_services, warnings })
    }

    /// Returns what will change. A step may have several lines.
    pub(crate) fn steps(&self) -> Vec<String> {
        let blocks = self.blocks.iter().map(|(server, _, lines)| {
            let lines: String = lines.iter().map(|line| format!("\n    {line}")).collect();
            format!(
                "take jeton's block out of {}, but for `crl-verify`{lines}",
                server.file.display()
            )
        });
        let stop = format!(
            "stop and disable the services {}: links no longer work",
            SERVICES.join(" and ")
        );
        blocks.chain(self.stops_services.then_some(stop)).collect()
    }

    /// Returns the units of the running VPN servers whose lines change.
    pub(crate) fn restarts(&self) -> Vec<String> {
        let changed = self.blocks.iter().filter(|(.., lines)| !lines.is_empty());
        changed
            .filter_map(|(server, ..)| systemd::unit_of(server))
            .filter(|unit| systemd::is_active(unit))
            .collect()
    }

    /// Carries it out, and returns what the operator has to do or to check. The files that the lines
    /// have named stay, as a running server uses them.
    pub(crate) fn carry_out(&self, may_restart: bool) -> Result<Vec<String>, Failure> {
        self.blocks.iter().try_for_each(|(_, file, _)| file.take_block_out().map(drop))?;
        if self.stops_services {
            systemd::run(&["disable", "--now"], &SERVICES)?;
        }
        let mut left = Vec::new();
        for unit in self.restarts() {
            match may_restart.then(|| systemd::restart_server(&unit)) {
                None => left.push(format!("{unit} keeps those lines until it is restarted.")),
                Some(ServerStart::Serving) => {}
                Some(silent @ ServerStart::Silent) => {
                    left.push(format!("{unit} {}: connect to it once.", silent.again()));
                }
                Some(ServerStart::Down) => {
                    let what = format!("{unit} did not start");
                    return Err(Failure::say(what, systemd::see_log(&unit)));
                }
            }
        }
        Ok(left)
    }
}

/// Returns the lines of `server` that fail without jeton's program or files.
fn dependencies(server: &VpnServer) -> Vec<String> {
    let gate = server
        .gate
        .command
        .as_ref()
        .filter(|command| command.value.get(1).is_some_and(|word| word == "gate"));
    let gate = gate.map(|command| {
        format!(
            "{} runs jeton. Without the program, the VPN server refuses everyone: remove that line, \
             and restart the server.",
            command.place
        )
    });
    let is_purged = |file: &Path| PURGED.iter().any(|dir| file.starts_with(dir));
    let crl = server.crl.as_ref().zip(server.crl_file()).filter(|(_, file)| is_purged(file));
    let crl = crl.map(|(line, file)| {
        format!(
            "{} names {}, which a purge deletes. The VPN server does not start without it: copy it to \
             the server's directory, and change that line.",
            line.place,
            file.display()
        )
    });
    gate.into_iter().chain(crl).collect()
}

/// Returns the users whose ended downloads connect again without the gate, and what to do about it.
fn kept_out_by_the_gate(config: &Config, revoked: &BTreeSet<String>) -> Option<String> {
    let rules: DownloadRules =
        input::text(config.gate_rules.as_ref()?, input::LIST_MAX).ok()?.parse().ok()?;
    let audit = config.log.audit.as_ref().and_then(|path| File::open(path).ok());
    let lines =
        audit.into_iter().flat_map(|file| BufReader::new(file).lines().map_while(Result::ok));
    let downloads = lines.filter_map(|line| serde_json::from_str::<AuditedDownload>(&line).ok());
    let downloads: Vec<_> = downloads.filter(|download| download.event == "delivered").collect();
    let (mut users, mut unknown) = (BTreeSet::new(), 0_usize);
    for rule in rules.iter() {
        let is_covered = |download: &&AuditedDownload| match &rule {
            DownloadRule::Download { token, .. } | DownloadRule::Token(token) => {
                download.id == *token
            }
            DownloadRule::Batch(batch) => download.id.batch() == *batch,
            DownloadRule::Key(key_id) => download.key_id == *key_id,
            DownloadRule::User { .. } => false,
        };
        let mut covered: Vec<_> =
            downloads.iter().filter(is_covered).map(|download| &download.user).collect();
        if let DownloadRule::User { user, .. } = &rule {
            covered.push(user);
        }
        unknown += usize::from(covered.is_empty());
        users.extend(covered.into_iter().filter(|user| !user.is_doctor()).map(ToString::to_string));
    }
    let commands =
        users.difference(revoked).map(|user| format!("\n  easyrsa revoke {}", shell::word(user)));
    let mut commands: String = commands.collect();
    if unknown > 0 {
        let count = counted(unknown, "more revocation");
        commands =
            format!("{commands}\n  # and the users of {count}, who are in an older audit log");
    }
    (!commands.is_empty()).then(|| {
        format!(
            "Only jeton's gate keeps some downloads out. They connect again, unless you revoke their \
             users in the PKI:{commands}\n  easyrsa --days=3650 gen-crl\nThen copy pki/crl.pem to the \
             file of the server's `crl-verify`."
        )
    })
}
