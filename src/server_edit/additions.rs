//! Chooses the lines that a VPN server lacks. A line with which the server could fail is left out.
//!
//! The files that the lines name are beside the server's own, or in a directory of its package. So the
//! server still starts when jeton is gone.

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::acl::{ENTER, WRITE};
use jeton_core::os::{durable, input};
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_openvpn::findings::FindingName;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{
    ConfigLine, ControlChannelKind, GATE_SCRIPT, KeyHandover, ProgramTitle, VpnServer,
};

use super::confinement::{self, Confinement, StartingUser};
use super::left_out::{LeftOut, OptionalLine, RUN, SHARED_MEMORY, unchangeable};
use super::line_paths::{self, CRL, PEERS, home, plain};
use super::named_file::NamedFile;
use super::node_needs::NodeNeeds;
use super::{ca_directory, gate_script, own_lines};
use crate::host::config_block::{LinePosition, ONLY_ROOT};
use crate::host::plan::RunPlan;

const SOCKETS: &str = "jeton-sockets";

/// The most bytes in the path of a Unix socket.
const SOCKET_LEN_MAX: usize = 107;

/// A line for a server.
pub(crate) struct Addition {
    pub(crate) line: String,
    /// What the line is for, in a few words.
    purpose: &'static str,
    /// The existing line that this line has to override.
    overrides: Option<ConfigLine>,
    pub(crate) file: Option<NamedFile>,
}

impl Addition {
    fn new(line: impl Into<String>, purpose: &'static str) -> Self {
        Self { line: line.into(), purpose, overrides: None, file: None }
    }

    /// Returns a line that takes the place of the line at `old`.
    pub(crate) fn overriding(old: &ConfigLine, line: String, purpose: &'static str) -> Self {
        Self { overrides: Some(old.clone()), ..Self::new(line, purpose) }
    }

    pub(crate) fn position(&self, server: &VpnServer) -> LinePosition {
        match &self.overrides {
            None => LinePosition::Top,
            Some(old) if old.file == server.file => LinePosition::Below(old.line),
            Some(_) => LinePosition::Bottom,
        }
    }

    /// Returns the line for a plan, with a comment that explains it.
    pub(crate) fn commented(&self) -> String {
        let overrides = self.overrides.as_ref().map(|old| format!("; replaces {old}"));
        let line = gate_script::shown(&self.line);
        format!("{line}  # {}{}", self.purpose, overrides.unwrap_or_default())
    }

    /// Returns the whole line, for the administrator to copy. OpenVPN limits the length of a line,
    /// so one that holds the server's own command gets no comment.
    pub(crate) fn for_template(&self) -> String {
        if self.line.ends_with('"') { self.line.clone() } else { self.commented() }
    }

    /// Returns the line that this line has to follow.
    pub(crate) const fn overridden(&self) -> Option<&ConfigLine> {
        self.overrides.as_ref()
    }
}

/// Returns where `port-share` of `server` writes, or is to write, the addresses of its clients.
pub(crate) fn peers_dir(server: &VpnServer) -> PathBuf {
    server.port_share_dir.clone().unwrap_or_else(|| home(server).join(PEERS))
}

/// Returns the lines that let the gate judge jeton's keys, on a server with a `tls-crypt-v2-verify`
/// of its own. If they cannot be added, a new node fails, and an existing one gets a warning.
pub(crate) fn beside_own_key_check(
    server: &VpnServer,
    confinement: &Confinement,
    needs: &NodeNeeds,
    remarks: &mut RunPlan,
) -> Result<Vec<Addition>, Failure> {
    let is_needed = needs.makes_keys
        && server.control_key(ControlChannelKind::CryptV2).is_some()
        && server.gate.handover != Some(KeyHandover::Current);
    let Some(own) = server.own_key_check().filter(|_| is_needed) else { return Ok(Vec::new()) };

    let why = match (LineChooser { server, confinement }).gate_before(&own.place) {
        Ok(lines) if unchangeable(server).is_none() => return Ok(lines),
        Ok(_) => LeftOut::Container,
        Err(why) => why,
    };
    let what = format!(
        "the server's own `tls-crypt-v2-verify`, {} ({}), may refuse every key that jeton makes. \
         jeton cannot put its gate before that command, because {why}",
        own.value, own.place
    );
    if needs.is_new {
        let hint = "nothing was changed. Remove that obstacle; or, if the command admits keys \
                    with `metadata_type` 1, begin with `jeton init`";
        return Err(Failure::say(what, hint));
    }
    let problem = Problem::warning(what).named(FindingName::OwnKeyCheck);
    remarks.add_problem(problem.about(Topic::Server(server.file.clone())));
    Ok(Vec::new())
}

/// Returns the other lines that `server` lacks. Adds a warning for each line that is left out.
pub(crate) fn missing(
    server: &VpnServer,
    confinement: &Confinement,
    needs: &NodeNeeds,
    remarks: &mut RunPlan,
) -> Vec<Addition> {
    if let Some(why) = unchangeable(server) {
        let problem = Problem::warning(why).named(ProblemName::ServerOutOfReach);
        remarks.add_problem(problem.about(Topic::Server(server.file.clone())));
        return Vec::new();
    }

    let mut all = Vec::new();
    let mut take = |chosen: Result<Vec<Addition>, LeftOut>, line: OptionalLine| match chosen {
        Ok(lines) => all.extend(lines),
        Err(why) => remarks.add_problem(line.left_out(server, &why)),
    };

    let chooser = LineChooser { server, confinement };
    let has_device_keys = server.control_key(ControlChannelKind::CryptV2).is_some();

    if needs.issues && server.crl.is_none() {
        take(chooser.crl(), OptionalLine::Crl);
    }
    if needs.ca.as_ref().is_some_and(|ca| ca.is_missing_at(server))
        && ca_directory::own_directory(server).is_none()
    {
        take(chooser.ca_directory(), OptionalLine::CaDirectory);
    }
    // An outdated line of jeton's is removed.
    let has_no_command = server.gate.own_command.is_none()
        && (server.gate.command.is_none() || server.gate.handover.is_some());
    if !needs.issues && has_device_keys && has_no_command {
        take(chooser.gate(), OptionalLine::Gate);
    }
    // A server that already has jeton's gate may lack this line.
    if server.asks_gate()
        && server.gate.handover.is_none()
        && server.tmp_dir.is_none()
        && server.directory.join(GATE_SCRIPT).exists()
        && chooser.check_can_run_gate().is_ok()
    {
        take(chooser.tmp_dir().map(Vec::from_iter), OptionalLine::TmpDir);
    }
    if needs_socket(server, needs.issues || needs.revokes_in_pki) {
        take(chooser.socket(), OptionalLine::Socket);
    }
    if needs.shares_port_of(server) && server.port_share_dir.is_none() {
        take(chooser.port_share(needs.listen), OptionalLine::PortShare);
    }
    all
}

/// Returns `true` if jeton can revoke devices of `server`, but has no management interface to disconnect
/// them, so that their tunnels stay up until the next handshake. `has_revoker` says whether jeton signs
/// a CRL, of its own CA or of the PKI.
pub(crate) fn needs_socket(server: &VpnServer, has_revoker: bool) -> bool {
    let has_device_keys = server.control_key(ControlChannelKind::CryptV2).is_some();
    (has_revoker || has_device_keys) && server.management.is_none()
}

/// Takes the optional `capath` out of `additions`, because the server's user cannot enter `dir`.
pub(crate) fn leave_out_ca_path(
    additions: &mut Vec<Addition>,
    server: &VpnServer,
    dir: &Path,
    remarks: &mut RunPlan,
) {
    let is_ca_path = |line: &mut Addition| matches!(line.file, Some(NamedFile::CaDirectory(_)));
    if additions.extract_if(.., is_ca_path).count() > 0 {
        remarks.add_problem(
            OptionalLine::CaDirectory.left_out(server, &LeftOut::Closed(dir.to_owned())),
        );
    }
}

struct LineChooser<'a> {
    server: &'a VpnServer,
    confinement: &'a Confinement,
}

impl LineChooser<'_> {
    fn crl(&self) -> Result<Vec<Addition>, LeftOut> {
        self.check_not_on_command_line("crl-verify")?;
        if self.server.ca_directory.as_ref().is_some_and(|dir| has_hashed_crl(&dir.value)) {
            return Err(LeftOut::CaPath);
        }

        let file = home(self.server).join(CRL);
        // OpenVPN refuses every client if the file has no CRL.
        let has_crl = input::text(&file, input::LIST_MAX)
            .is_ok_and(|text| text.contains("-----END X509 CRL-----"));
        if file.symlink_metadata().is_ok() && !has_crl {
            return Err(LeftOut::NotACrl(file));
        }

        let text = format!("crl-verify {}", self.argument_for(CRL)?);
        let mut line = Addition::new(text, "refuses revoked devices");
        self.check_apparmor(&line)?;
        line.file = Some(NamedFile::Crl(file));
        Ok(vec![line])
    }

    fn ca_directory(&self) -> Result<Vec<Addition>, LeftOut> {
        self.check_not_on_command_line("capath")?;
        ca_directory::check_harmless(self.server)?;

        let dir = home(self.server).join(ca_directory::NAME);
        let text = format!("capath {}", self.argument_for(ca_directory::NAME)?);
        let mut line = Addition::new(text, "jeton's CA, for clients that send no chain");
        self.check_apparmor(&line)?;
        line.file = Some(NamedFile::CaDirectory(dir));
        Ok(vec![line])
    }

    fn gate(&self) -> Result<Vec<Addition>, LeftOut> {
        let script = self.gate_script()?;
        let mut lines = Vec::from_iter(self.tmp_dir()?);
        lines.extend(self.script_security()?);

        let command = format!("{} {}", gate_script::OPTION, script.display());
        let mut line = Addition::new(command, "the gate, which refuses revoked devices");
        line.file = Some(NamedFile::Gate(script));
        lines.push(line);
        Ok(lines)
    }

    /// Returns the gate for a server with a command at `own`. That command already needs `tmp-dir`.
    fn gate_before(&self, own: &ConfigLine) -> Result<Vec<Addition>, LeftOut> {
        let script = self.gate_script()?;
        let mut lines = Vec::from_iter(self.script_security()?);

        let command = gate_script::line_with_command_at(&script, own)?;
        let mut line = Addition::overriding(own, command, "the gate");
        line.file = Some(NamedFile::Gate(script));
        lines.push(line);
        Ok(lines)
    }

    /// Returns the path for the gate's script, if the server can run it.
    fn gate_script(&self) -> Result<PathBuf, LeftOut> {
        self.check_not_on_command_line(gate_script::OPTION)?;
        self.check_can_run_gate()?;
        plain(self.server.directory.join(GATE_SCRIPT))
    }

    fn script_security(&self) -> Result<Option<Addition>, LeftOut> {
        let level = self.server.gate.script_security.as_ref();
        if level.is_some_and(|level| level.value >= 2) {
            return Ok(None);
        }
        self.check_not_on_command_line("script-security")?;
        let mut line = Addition::new("script-security 2", "lets OpenVPN run the gate");
        line.overrides = level.map(|level| level.place.clone());
        Ok(Some(line))
    }

    /// A server that cannot run the script refuses everyone. A script that cannot run jeton admits
    /// everyone.
    fn check_can_run_gate(&self) -> Result<(), LeftOut> {
        if self.server.mounted_at.is_some() {
            return Err(LeftOut::Container);
        }
        if self.server.chroot.is_some() {
            return Err(LeftOut::Chroot);
        }
        if self.confinement.has_apparmor {
            return Err(LeftOut::AppArmorProgram);
        }
        if let Some(account) = ServerInspection::account(self.server)
            && !self.confinement.can_fork_as(account.user)
        {
            return Err(LeftOut::TaskLimit);
        }

        let program = std::env::current_exe().unwrap_or_default();
        for path in [self.server.directory.as_path(), Path::new("/bin/sh"), &program] {
            self.check_access(path, ENTER)?;
            if !self.confinement.can_execute(path) {
                return Err(LeftOut::NotExecutable(path.to_owned()));
            }
        }
        Ok(())
    }

    /// With a gate, OpenVPN writes a temporary file for each client, and refuses the client if that
    /// fails.
    fn tmp_dir(&self) -> Result<Option<Addition>, LeftOut> {
        self.check_not_on_command_line("tmp-dir")?;
        let own = self.server.tmp_dir.as_ref().map(|dir| dir.value.as_path());
        let dir = own.unwrap_or_else(|| Path::new(SHARED_MEMORY));
        if self.confinement.has_selinux && dir.starts_with(SHARED_MEMORY) {
            return Err(LeftOut::SelinuxTmpDir);
        }
        if !confinement::is_in_memory(dir) || !confinement::has_room(dir) {
            return Err(LeftOut::TmpDir(dir.to_owned()));
        }
        if !self.confinement.can_write(dir) {
            return Err(LeftOut::ReadOnly(dir.to_owned()));
        }
        self.check_access(dir, WRITE | ENTER)?;

        let purpose = "keeps the gate working on a full disk";
        Ok(own.is_none().then(|| Addition::new(format!("tmp-dir {SHARED_MEMORY}"), purpose)))
    }

    fn socket(&self) -> Result<Vec<Addition>, LeftOut> {
        self.check_not_on_command_line("management")?;
        let owner = match self.confinement.starting_user {
            StartingUser::Root => None,
            StartingUser::Other(user) => Some(user),
            StartingUser::Unknown => return Err(LeftOut::UnknownUser),
        };
        let dir = self.socket_dir(owner.unwrap_or(0))?;
        let named =
            if self.server.mounted_at.is_some() { self.name_for(SOCKETS)? } else { dir.clone() };
        let socket = plain(named.join(own_lines::socket_name(self.server)))?;
        if socket.as_os_str().len() > SOCKET_LEN_MAX {
            return Err(LeftOut::UnusualPath(socket));
        }

        let text = format!("management {} unix", socket.display());
        let mut line = Addition::new(text, "disconnects clients");
        self.check_apparmor(&line)?;
        let guard = (dir == Path::new(RUN) && !is_only_for(owner.unwrap_or(0), &dir))
            .then(|| Addition::new(ONLY_ROOT, "keeps the directory's group out"));
        line.file = Some(NamedFile::SocketDir { dir, owner });
        Ok([line].into_iter().chain(guard).collect())
    }

    /// Returns a directory to which only the `user` who starts the server can write. OpenVPN exits if
    /// it cannot create its socket.
    fn socket_dir(&self, user: u32) -> Result<PathBuf, LeftOut> {
        let Self { server, confinement } = self;
        if server.mounted_at.is_some() {
            if !confinement.can_write(durable::parent(&self.name_for(SOCKETS)?)) {
                return Err(LeftOut::ReadOnly(server.directory.clone()));
            }
            return Ok(server.directory.join(SOCKETS));
        }

        let run = Path::new(RUN);
        let is_safe = is_only_for(user, run) || user == 0 && is_roots_with_a_group(run);
        let can_use_run = is_safe && confinement.can_write(run);
        let can_use_own = !confinement.has_selinux && confinement.can_write(&server.directory);
        let unit_uses_run =
            confinement.unit.as_ref().is_some_and(|unit| unit.starts_with("openvpn-server@"));

        if can_use_run && (unit_uses_run || !can_use_own) {
            Ok(run.to_owned())
        } else if can_use_own {
            Ok(server.directory.join(SOCKETS))
        } else if confinement.has_selinux {
            Err(LeftOut::SelinuxSocket)
        } else {
            Err(LeftOut::ReadOnly(server.directory.clone()))
        }
    }

    fn port_share(&self, target: SocketAddr) -> Result<Vec<Addition>, LeftOut> {
        self.check_not_on_command_line("port-share")?;
        if self.server.mounted_at.is_some() {
            return Err(LeftOut::Container);
        }
        if !self.server.has_tcp_proto
            && !ProgramTitle::read(self.server).is_some_and(|it| it.shares_port_of_any_socket())
        {
            return Err(LeftOut::PortShareVersion);
        }
        let dir = peers_dir(self.server);
        // Without the files in this directory, jeton cannot tell who asks for a link.
        if !self.confinement.can_write(home(self.server)) {
            return Err(LeftOut::ReadOnly(dir));
        }

        let peers = self.argument_for(PEERS)?;
        let text = format!("port-share {} {} {peers}", target.ip(), target.port());
        let mut line = Addition::new(text, "passes the links on to jeton");
        line.overrides = self.server.port_share.as_ref().map(|old| old.place.clone());
        self.check_apparmor(&line)?;
        line.file = Some(NamedFile::Peers(dir));
        Ok(vec![line])
    }

    /// Returns the path by which a line names the new `file` in the server's directory.
    fn name_for(&self, file: &str) -> Result<PathBuf, LeftOut> {
        let name = self.server.name_for(file);
        name.ok_or_else(|| LeftOut::NoVolume(self.server.directory.clone()))
    }

    fn argument_for(&self, file: &str) -> Result<String, LeftOut> {
        line_paths::argument(&self.name_for(file)?)
    }

    /// Fails if AppArmor confines the server, and jeton cannot add the rules for `addition`.
    fn check_apparmor(&self, addition: &Addition) -> Result<(), LeftOut> {
        if self.confinement.has_apparmor
            && let Some(rule) = own_lines::apparmor_rules(&addition.line, self.server)?.pop()
            && self.confinement.apparmor_rules.is_none()
        {
            return Err(LeftOut::AppArmorRule(rule));
        }
        Ok(())
    }

    fn check_not_on_command_line(&self, option: &'static str) -> Result<(), LeftOut> {
        if self.confinement.command_line.iter().any(|name| name == option) {
            return Err(LeftOut::CommandLine(option));
        }
        Ok(())
    }

    fn check_access(&self, path: &Path, bits: u16) -> Result<(), LeftOut> {
        let account = ServerInspection::account(self.server);
        let closed = account.and_then(|account| account.obstacle(path, Path::new("/"), bits));
        closed.map_or(Ok(()), |place| Err(LeftOut::Closed(place)))
    }
}

/// Returns `true` if `dir` has a CRL under the name that OpenSSL looks for.
fn has_hashed_crl(dir: &Path) -> bool {
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.any(|entry| entry.path().extension().is_some_and(|extension| extension == "r0"))
}

fn is_only_for(user: u32, dir: &Path) -> bool {
    fs::metadata(dir).is_ok_and(|dir| {
        dir.uid() == user && dir.mode() & 0o007 == 0 && (dir.gid() == 0 || dir.mode() & 0o070 == 0)
    })
}

/// Returns `true` if only root can write to `dir`, and only its group can enter it, as on Fedora.
fn is_roots_with_a_group(dir: &Path) -> bool {
    fs::metadata(dir).is_ok_and(|dir| dir.uid() == 0 && dir.mode() & 0o027 == 0)
}

#[cfg(all(test, target_os = "linux"))]
mod tests;
