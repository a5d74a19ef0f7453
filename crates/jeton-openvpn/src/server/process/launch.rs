//! Finds the process that runs a configuration, and how it was started.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::profile::server::option_list::StartOptions;
use rustix::process::geteuid;

use super::command_line::{OpenVpnCommand, options};
use super::entry::{ServerProcess, read};
use super::view::{FileView, path_in_container};

pub(super) const PROGRAM: &str = "openvpn";

/// The id of `nobody`, which most servers change to.
const NOBODY: u32 = 65_534;

/// The options that say where a server listens.
const LISTENER_OPTIONS: [&str; 3] = ["proto", "port", "lport"];

/// What the configuration says about the process to look for.
pub(crate) struct WantedServer<'a> {
    pub(crate) file: &'a Path,
    /// Where the process is after `cd` and `chroot` in the file.
    pub(crate) directory: &'a Path,
    pub(crate) has_chroot: bool,
    /// The id of the `user` in the file.
    pub(crate) user: Option<u32>,
}

/// A process that was started with the wanted file.
pub(crate) struct ServerLaunch {
    pub(crate) process: ServerProcess,
    /// Whether the administrator can have started the process. Any user can start a program with
    /// OpenVPN's name and any command line.
    pub(crate) is_trusted: bool,
    /// `None` if the process sees the files of this machine.
    pub(crate) view: Option<FileView>,
    /// The configuration's path, as the process sees it.
    pub(crate) config: PathBuf,
    pub(crate) start: StartOptions,
}

impl ServerLaunch {
    /// Returns the process that most likely is the server `wanted`.
    pub(crate) fn find(wanted: &WantedServer<'_>) -> Option<Self> {
        let processes = ServerProcess::all(PROGRAM).into_iter();
        let launches = processes.filter_map(|process| Self::examine(process, wanted));
        launches.min_by_key(|launch| rank(launch.is_trusted, &launch.start))
    }

    /// Returns how `process` was started, if that was with the file of `wanted`.
    pub(crate) fn examine(process: ServerProcess, wanted: &WantedServer<'_>) -> Option<Self> {
        let command = OpenVpnCommand::parse(&process.arguments())?;
        // After `chroot`, the process no longer shows the mounts that it started with.
        let view = if wanted.has_chroot { None } else { FileView::new(&process, wanted.file) };
        let locate = |path: &Path| locate(view.as_ref(), path);
        let home = wanted.file.parent()?;

        let mut directories = start_directories(&process, &command);
        if command.directory.is_relative()
            && is_same_file(&process.entry.join("cwd"), wanted.directory)
        {
            // `cd` or `chroot` in the file may have taken the process to its present directory.
            if wanted.has_chroot || !wanted.file.starts_with(wanted.directory) {
                directories.insert(0, home.to_owned());
            }
            let by_name = wanted.file.ancestors().nth(command.config.components().count());
            directories.extend(by_name.map(Path::to_owned));
        }
        let is_start =
            |dir: &PathBuf| is_same_file(&locate(&dir.join(&command.config)), wanted.file);
        let mut directory = directories.into_iter().find(is_start)?;
        let config = directory.join(&command.config);

        // The paths keep the administrator's spelling, whether the server runs or not.
        if locate(home) == home && is_same_file(&locate(&directory), home) {
            home.clone_into(&mut directory);
        }
        let start = StartOptions { directory, before: command.before, after: command.after };
        Some(Self { is_trusted: is_trusted(&process, wanted), process, view, config, start })
    }

    /// Returns the path at which this machine has what the process sees at `path`.
    pub(crate) fn locate(&self, path: &Path) -> PathBuf {
        locate(self.view.as_ref(), path)
    }

    /// Returns `true` if the process has another root, or its configuration at another path.
    pub(crate) fn is_in_container(&self) -> bool {
        self.has_own_root() || self.locate(&self.config) != self.config
    }

    /// Returns `true` if the process sees only the files of this machine that are mounted for it.
    pub(crate) fn has_own_root(&self) -> bool {
        self.locate(Path::new("/")) != Path::new("/")
    }
}

/// Orders the processes of one file, the best first. Among equals, the newest is found first.
///
/// A second container for TCP runs the same file with `--proto tcp`. Profiles are made for the file,
/// so they must be compared with the process that listens as the file says.
fn rank(is_trusted: bool, start: &StartOptions) -> (bool, bool) {
    let mut names = start.before.iter().chain(&start.after).filter_map(|words| words.first());
    (!is_trusted, names.any(|name| LISTENER_OPTIONS.contains(&name.as_str())))
}

fn locate(view: Option<&FileView>, path: &Path) -> PathBuf {
    view.map_or_else(|| path.to_owned(), |view| view.locate(path))
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let id = |path: &Path| path.metadata().ok().map(|data| (data.dev(), data.ino()));
    id(one).is_some_and(|found| id(other) == Some(found))
}

/// Returns where the process may have been when it opened its configuration, the likeliest first.
fn start_directories(process: &ServerProcess, command: &OpenVpnCommand) -> Vec<PathBuf> {
    if command.directory.is_absolute() {
        return vec![command.directory.clone()];
    }

    // `daemon` changes to the root directory once the server has read its files.
    let current = working_directory(process).filter(|dir| dir != Path::new("/"));
    let of_shell = process.variable("PWD").map(|dir| Path::new(&dir).join(&command.directory));
    let of_config = command.config.parent().map(Path::to_owned);
    let all = [current, of_shell, of_config].into_iter().flatten();
    all.filter(|dir| dir.is_absolute()).collect()
}

fn working_directory(process: &ServerProcess) -> Option<PathBuf> {
    let link = |name| fs::read_link(process.entry.join(name)).ok();
    Some(Path::new("/").join(link("cwd")?.strip_prefix(link("root")?).ok()?))
}

fn is_trusted(process: &ServerProcess, wanted: &WantedServer<'_>) -> bool {
    let Ok(file) = wanted.file.metadata() else { return false };
    let administrators = [0, geteuid().as_raw(), file.uid()];

    // Any user can create a user namespace, and arrange the mounts in it.
    if process.has_own_namespace("user") {
        let map = read(&process.entry, "uid_map");
        let mut mapped =
            map.lines().filter_map(|line| line.split_whitespace().nth(1)?.parse().ok());
        return mapped.any(|user| administrators.contains(&user));
    }

    // A container numbers its users differently, and only root can have created it.
    process.has_own_namespace("pid")
        || process.user().is_some_and(|user| {
            administrators.contains(&user) || user == NOBODY || Some(user) == wanted.user
        })
}

/// Where an OpenVPN process has its options.
pub(crate) enum OptionSource {
    /// In this file of this machine, which may be gone by now, and on its command line.
    File(PathBuf),
    /// Only on its command line.
    CommandLine(StartOptions),
}

impl ServerProcess {
    /// Returns the OpenVPN process with this number.
    pub(crate) fn with_pid(pid: u32) -> Option<Self> {
        Self::open(pid).filter(|process| process.executes(PROGRAM))
    }

    /// Returns the OpenVPN processes that only root or one of the `administrators` can have
    /// configured, the newest first.
    pub(crate) fn configured_by(administrators: &[u32]) -> Vec<(Self, OptionSource)> {
        let is_vouched_for = |(process, source): &(Self, OptionSource)| {
            let owner = match source {
                OptionSource::File(file) => file.metadata().ok().map(|file| file.uid()),
                OptionSource::CommandLine(_) => None,
            };
            let is_from_root = !process.has_own_namespace("user")
                && (process.has_own_namespace("pid") || matches!(process.user(), Some(0 | NOBODY)));
            is_from_root || owner.is_some_and(|owner| owner == 0 || administrators.contains(&owner))
        };
        let processes = Self::all(PROGRAM).into_iter().filter(Self::is_on_this_machine);
        let found = processes.filter_map(|process| option_source(&process).map(|it| (process, it)));
        found.filter(is_vouched_for).collect()
    }
}

fn option_source(process: &ServerProcess) -> Option<OptionSource> {
    let arguments = process.arguments();
    let current = fs::read_link(process.entry.join("cwd")).ok();
    let Some(command) = OpenVpnCommand::parse(&arguments) else {
        let (changes, after): (Vec<_>, _) = options(&arguments)?
            .into_iter()
            .partition(|words| words.first().is_some_and(|it| it == "cd"));
        let named = changes.last().and_then(|words| words.get(1)).map(PathBuf::from);
        let directory = named.filter(|dir| dir.is_absolute()).or(current)?;
        return Some(OptionSource::CommandLine(StartOptions {
            directory,
            before: Vec::new(),
            after,
        }));
    };

    // After `chroot`, the process is at or below the place where it started.
    let mut directories = start_directories(process, &command);
    directories.extend(current.iter().flat_map(|dir| dir.ancestors().take(2)).map(Path::to_owned));
    let view = FileView::new(process, Path::new("/"));
    let inside = directories.iter().map(|dir| dir.join(&command.config));
    let files: Vec<_> = inside.flat_map(|file| [locate(view.as_ref(), &file), file]).collect();
    files
        .iter()
        .find(|file| file.is_file())
        .or_else(|| files.first())
        .cloned()
        .map(OptionSource::File)
}

/// The configuration of an OpenVPN process in a container.
pub struct ContainerConfig {
    pub pid: u32,
    /// Where this machine reads the file.
    pub file: PathBuf,
    /// The path in the container, if the file is on no volume.
    pub only_inside: Option<PathBuf>,
}

/// Returns the configurations of all OpenVPN processes that see them at another path than this
/// machine. Any user can imitate such a process, so the result serves only as a suggestion.
pub fn container_configs() -> Vec<ContainerConfig> {
    let config = |process: &ServerProcess| {
        let command = OpenVpnCommand::parse(&process.arguments())?;
        let inside = start_directories(process, &command).first()?.join(&command.config);
        let file = FileView::new(process, Path::new("/"))?.locate(&inside);
        if file == inside || !file.is_file() {
            return None;
        }
        Some(ContainerConfig { pid: process.id().pid, only_inside: path_in_container(&file), file })
    };
    ServerProcess::all(PROGRAM).iter().filter_map(config).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefers_a_trusted_process_and_then_one_that_listens_as_its_file_says() {
        // The newest process comes first.
        for (processes, expected) in [
            ([(true, "--config a --proto tcp"), (true, "--config a")], 1),
            ([(true, "--port 443 --config a"), (true, "--config a --verb 3")], 1),
            ([(true, "--config a --verb 3"), (true, "--config a")], 0),
            ([(true, "--config a --proto tcp"), (true, "--config a --port 443")], 0),
            ([(false, "--config a"), (true, "--config a --proto tcp")], 1),
        ] {
            let best = processes.iter().min_by_key(|(is_trusted, line)| {
                let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
                let OpenVpnCommand { directory, before, after, .. } =
                    OpenVpnCommand::parse(&words).unwrap();
                rank(*is_trusted, &StartOptions { directory, before, after })
            });
            assert_eq!(best, Some(&processes[expected]));
        }
    }
}
