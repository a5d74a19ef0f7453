//! Reads a server as its process has it: with its command line, and with the files that it sees.

use std::path::{Component, Path, PathBuf};

use jeton_core::os::account::Account;
use jeton_core::os::{durable, input};
use jeton_core::profile::server::option_list::{OptionList, ServerError, StartOptions};
use jeton_core::profile::server::syntax::ConfigOption;

use super::known;
use super::paths::{self, PathMapping};
use super::process::{
    FileView, OptionSource, ProcessId, ServerLaunch, ServerProcess, WantedServer,
};
use super::read::interpret;
use super::value::{DirectoryName, VpnServer};

/// The image kylemanna/openvpn keeps its settings in this file, beside the configuration.
pub const IMAGE_SETTINGS: &str = "ovpn_env.sh";

/// The options that this image puts on the command line if their files exist. Source: `ovpn_run`.
const IMAGE_OPTIONS: [(&str, &str); 2] = [("client-config-dir", "ccd"), ("crl-verify", "crl.pem")];

impl VpnServer {
    /// Reads the server that is started with the file at `path`. If the server runs on this
    /// machine, its command line and its mounts apply.
    pub fn read(path: &Path) -> Result<Self, ServerError> {
        Self::read_noting(path, |_| {})
    }

    /// Returns the server with the options in `list`, whose files need not be on this machine.
    pub fn from_options(mut list: OptionList) -> Result<Self, ServerError> {
        known::sift(&mut list.options)?;
        Ok(interpret(&list, PathMapping::Same)?)
    }

    /// Reads the server as [`read`](Self::read) does, and passes each file to `note` before opening
    /// it. The result, even an error, holds until one of these files changes or the server restarts.
    pub fn read_noting(path: &Path, mut note: impl FnMut(&Path)) -> Result<Self, ServerError> {
        let stopped = read_stopped(path, &mut note);
        let file = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let blank = Self { file, ..Self::default() };
        let known = stopped.as_ref().unwrap_or(&blank);

        let Some(launch) = find_launch(known).filter(|launch| launch.is_trusted) else {
            return stopped;
        };
        match read_running(&known.file, &launch, &mut note) {
            Ok(running) if is_credible(&running, known, &launch) => Ok(running),
            // Without its mounts, the paths of a container would name files of this machine.
            Err(error) if launch.is_in_container() => Err(error),
            Ok(_) | Err(_) => stopped,
        }
    }
}

/// An OpenVPN process that is, or may be, a server.
pub(crate) enum OtherProcess {
    Server(Box<VpnServer>),
    /// Its configuration is gone, or cannot be read.
    Unreadable(PathBuf),
}

impl OtherProcess {
    /// A point-to-point server admits any client of its CA, too, unless it checks the peer's name.
    fn server(server: VpnServer) -> Option<Self> {
        (server.is_multi_client || server.name_check().is_none())
            .then(|| Self::Server(Box::new(server)))
    }
}

impl VpnServer {
    /// Returns the servers that root has started or configured on this machine.
    pub fn all_running() -> Vec<Self> {
        let readable = |(_, other)| match other {
            OtherProcess::Server(server) => Some(*server),
            OtherProcess::Unreadable(_) => None,
        };
        Self::running_beside(&[], &[]).into_iter().filter_map(readable).collect()
    }

    /// Returns the process with which this server was read, or else the one that has started since.
    pub(crate) fn current_process(&self) -> Option<ServerProcess> {
        self.process.and_then(ProcessId::running).or_else(|| ServerProcess::find(self))
    }

    /// Returns the servers that may run on this machine beside the `known` ones, each with its
    /// process. Only root and the `administrators` are believed.
    pub(crate) fn running_beside(
        known: &[&Self],
        administrators: &[u32],
    ) -> Vec<(ProcessId, OtherProcess)> {
        // A plugin may leave a fork of the server behind, which has the same command line.
        let same =
            |file: &Path, process: &ServerProcess| (file.canonicalize().ok(), process.arguments());
        let processes = ServerProcess::configured_by(administrators);
        let mut seen = Vec::new();
        let mut known_ids = Vec::new();
        for server in known {
            let Some(process) = server.current_process() else { continue };
            seen.push(same(&server.file, &process));
            known_ids.push(process.id());
        }

        let mut found = Vec::new();
        for (process, source) in processes {
            let id = process.id();
            let other = match source {
                _ if known_ids.contains(&process.id()) => continue,
                OptionSource::File(file) if seen.contains(&same(&file, &process)) => continue,
                OptionSource::File(file) => {
                    seen.push(same(&file, &process));
                    read_as_run_by(&file, process)
                }
                OptionSource::CommandLine(start) => {
                    read_command_line(&process, &start).and_then(OtherProcess::server)
                }
            };
            found.extend(other.map(|other| (id, other)));
        }
        found
    }

    /// Returns `true` if the process `pid` is an OpenVPN that was not started with this server's file.
    pub(crate) fn is_other_than(&self, pid: u32) -> bool {
        let process = ServerProcess::with_pid(pid);
        process.is_some_and(|process| ServerLaunch::examine(process, &wanted(self)).is_none())
    }
}

fn read_as_run_by(file: &Path, process: ServerProcess) -> Option<OtherProcess> {
    if !file.exists() {
        return Some(OtherProcess::Unreadable(file.to_owned()));
    }
    let stopped = read_stopped(file, |_| {});
    let blank = VpnServer { file: file.to_owned(), ..VpnServer::default() };
    let known = stopped.as_ref().unwrap_or(&blank);
    let launch =
        ServerLaunch::examine(process, &wanted(known)).filter(|launch| launch.is_trusted)?;
    let running = read_running(file, &launch, |_| {}).ok();
    match (running.filter(|running| is_credible(running, known, &launch)), stopped) {
        (Some(server), _) | (None, Ok(server)) => OtherProcess::server(server),
        (None, Err(ServerError::NotAServer(_))) => None,
        (None, Err(_)) => Some(OtherProcess::Unreadable(file.to_owned())),
    }
}

fn read_command_line(process: &ServerProcess, start: &StartOptions) -> Option<VpnServer> {
    let file = process.entry.join("cmdline");
    let options = start.after.iter().map(|words| ConfigOption::from_command_line(words, &file));
    let options = options.collect();
    let mut list = OptionList { options, files: vec![file], directory: start.directory.clone() };
    known::sift(&mut list.options).ok()?;
    interpret(&list, PathMapping::Same).ok().filter(|server| server.is_multi_client)
}

impl ServerProcess {
    /// Returns the process that runs with the file of `server` now, if this user can see it.
    pub fn find(server: &VpnServer) -> Option<Self> {
        find_launch(server).map(|launch| launch.process)
    }
}

fn find_launch(server: &VpnServer) -> Option<ServerLaunch> {
    ServerLaunch::find(&wanted(server))
}

pub(super) fn wanted(server: &VpnServer) -> WantedServer<'_> {
    let directory = server.chroot.as_ref().map_or(&server.directory, |jail| &jail.value);
    let account = server.user.as_ref().and_then(|user| Account::after_change(&user.value, None));
    WantedServer {
        file: &server.file,
        directory,
        has_chroot: server.chroot.is_some(),
        user: account.map(|account| account.user),
    }
}

/// Reads the server from its files alone, and infers from their places how it is started.
fn read_stopped(path: &Path, note: impl FnMut(&Path)) -> Result<VpnServer, ServerError> {
    let mut list = OptionList::read(path, note)?;
    let unknown_options = known::sift(&mut list.options)?;
    let mut server = interpret(&list, PathMapping::Same)?;

    if let Some(directory) = paths::other_directory(&server) {
        list.directory = directory;
        server = interpret(&list, PathMapping::Same)?;
    } else if let Some((inside, outside)) = paths::mount(&server) {
        list.options.extend(image_options(&server.file));
        server = interpret(&list, PathMapping::Volume { inside: &inside, outside: &outside })?;
        server.mounted_at = Some(inside);
        server.directory_name = DirectoryName::Unknown;
        server.has_own_network = true;
    }
    Ok(VpnServer { unknown_options, ..server })
}

/// Returns the options that the container will have on its command line, if its image is known.
fn image_options(config: &Path) -> Vec<ConfigOption> {
    let exists = |name: &str| config.with_file_name(name).exists();
    if !exists(IMAGE_SETTINGS) {
        return Vec::new();
    }
    let used = IMAGE_OPTIONS.into_iter().filter(|(_, file)| exists(file));
    used.map(|(option, file)| ConfigOption::from_command_line(&[option, file], config)).collect()
}

fn read_running(
    file: &Path,
    launch: &ServerLaunch,
    note: impl FnMut(&Path),
) -> Result<VpnServer, ServerError> {
    let mut list =
        OptionList::read_started(file, &launch.start, &|path| launch.locate(path), note)?;
    let mut unknown_options = known::sift(&mut list.options)?;
    // The server has started with these options, so its version knows them.
    unknown_options.retain(|place| !place.is_command_line());

    let view = launch.view.as_ref();
    let mut server = interpret(&list, view.map_or(PathMapping::Same, PathMapping::Process))?;
    server.unknown_options = unknown_options;
    server.process = Some(launch.process.id());
    server.is_crl_mounted =
        view.zip(server.crl_file()).is_some_and(|(view, crl)| view.is_mounted(crl));

    let home = durable::parent(file);
    if let Some(view) = view
        && launch.is_in_container()
    {
        describe_container(&mut server, launch, view);
    } else if list.directory == launch.start.directory && !is_near(&list.directory, file) {
        // jeton's files do not belong where the administrator's shell happened to be.
        home.clone_into(&mut server.directory);
    }
    Ok(server)
}

fn describe_container(server: &mut VpnServer, launch: &ServerLaunch, view: &FileView) {
    server.mounted_at = launch.config.parent().map(Path::to_owned);
    let working = view.locate(&server.directory);
    let is_usable = is_near(&working, &server.file);
    server.directory = if is_usable { working } else { durable::parent(&server.file).to_owned() };
    server.directory_name = view
        .name_inside(&server.directory)
        .map_or(DirectoryName::Unknown, DirectoryName::InContainer);

    server.has_own_network = launch.process.has_own_namespace("net");
    if server.has_own_network {
        for listener in &mut server.listeners {
            let protocol = listener.protocol.to_string();
            listener.published_port = launch.process.published_port(&protocol, listener.port);
        }
    }
}

/// Returns `true` if `path` is in the directory of `config`. For `/etc/openvpn/server` and the
/// like, the directory above counts, too.
fn is_near(path: &Path, config: &Path) -> bool {
    let home = durable::parent(config);
    let is_nested = home.ends_with("server") || home.ends_with("config");
    is_below(path, if is_nested { durable::parent(home) } else { home })
}

fn is_below(path: &Path, dir: &Path) -> bool {
    let rest = path.strip_prefix(dir);
    rest.is_ok_and(|rest| rest.components().all(|part| part != Component::ParentDir))
}

/// Returns `false` if a process without privileges would make root write or disclose a file that
/// does not belong to the server. A process can overwrite its own command line.
fn is_credible(running: &VpnServer, stopped: &VpnServer, launch: &ServerLaunch) -> bool {
    if launch.process.user() == Some(0) || launch.has_own_root() {
        return true;
    }
    let names_rules = running.gate.command.as_ref().is_some_and(|command| {
        command.place.is_command_line()
            && command.value.iter().any(|word| word.starts_with("--rules"))
    });

    let configured = sensitive_paths(stopped);
    let volumes = launch.view.as_ref().map(FileView::volumes).unwrap_or_default();
    let belongs = |path: &PathBuf| {
        configured.contains(path)
            || is_near(path, &running.file)
            || volumes.iter().any(|volume| is_below(path, volume))
            || (Some(path) == running.crl_file() && has_crl(path))
    };
    !names_rules && sensitive_paths(running).iter().all(belongs)
}

/// Returns the paths at which root writes, takes further options, or reads a secret for others.
fn sensitive_paths(server: &VpnServer) -> Vec<PathBuf> {
    let mut paths = server.files.clone();
    paths.push(server.directory.clone());
    paths.extend(server.chroot.iter().map(|jail| jail.value.clone()));
    paths.extend(server.crl_file().cloned());
    paths.extend(server.control_keys.iter().map(|key| key.file.clone()));
    paths.extend_from_slice(&server.secret_files);
    for source in [&server.ca, &server.cert].into_iter().flatten() {
        paths.extend(source.value.file().map(Path::to_owned));
    }
    paths
}

fn has_crl(file: &Path) -> bool {
    let bytes = input::regular(file, input::LIST_MAX);
    bytes.is_ok_and(|bytes| bytes.starts_with(b"-----BEGIN X509 CRL-----"))
}
