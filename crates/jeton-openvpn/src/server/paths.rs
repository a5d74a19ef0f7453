//! Where the files that a server names are on this machine.

use std::path::{Component, Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, RefusedLine};

use super::argument::{located, map_last};
use super::process::{FileView, path_in_container};
use super::value::{Located, VpnServer};

/// How the paths of a server become paths of this machine.
#[derive(Clone, Copy)]
pub(super) enum PathMapping<'a> {
    Same,
    /// For a container that is not seen running: the directory of its configuration, as the
    /// container sees it and as this machine does.
    Volume {
        inside: &'a Path,
        outside: &'a Path,
    },
    Process(&'a FileView),
}

/// Resolves the paths in the options of a server.
pub(super) struct ServerPaths<'a> {
    list: &'a OptionList,
    mapping: PathMapping<'a>,
    chroot: Option<PathBuf>,
}

impl<'a> ServerPaths<'a> {
    pub(super) fn new(list: &'a OptionList, mapping: PathMapping<'a>) -> Result<Self, RefusedLine> {
        let paths = Self { list, mapping, chroot: None };
        let chroot = list.last(&["chroot"]).map(|option| paths.at_start(option, 0)).transpose()?;
        Ok(Self { chroot, ..paths })
    }

    /// Returns the path in the last option `name`; see [`at_start`](Self::at_start).
    pub(super) fn last_at_start(
        &self,
        name: &str,
    ) -> Result<Option<Located<PathBuf>>, RefusedLine> {
        map_last(self.list, name, |option| Ok(located(option, self.at_start(option, 0)?)))
    }

    /// Returns the path in the last option `name`; see [`while_running`](Self::while_running).
    pub(super) fn last_while_running(
        &self,
        name: &str,
    ) -> Result<Option<Located<PathBuf>>, RefusedLine> {
        map_last(self.list, name, |option| Ok(located(option, self.while_running(option)?)))
    }

    /// Returns argument `index` of `option`, a file that the server opens before `chroot`.
    pub(super) fn at_start(
        &self,
        option: &ConfigOption,
        index: usize,
    ) -> Result<PathBuf, RefusedLine> {
        let path = self.list.path(option, index)?;
        Ok(match self.mapping {
            PathMapping::Same => path,
            PathMapping::Volume { inside, outside } => match path.strip_prefix(inside) {
                Ok(rest) => outside.join(rest).components().collect(),
                Err(_) => path,
            },
            PathMapping::Process(view) => view.locate(&path),
        })
    }

    /// Returns the argument of `option`, a file that the server opens for each client. After
    /// `chroot`, its working directory is the new root, and `..` does not lead out of that.
    pub(super) fn while_running(&self, option: &ConfigOption) -> Result<PathBuf, RefusedLine> {
        self.argument_while_running(option, 0)
    }

    /// Resolves argument `number`, counted from 0, as [`while_running`](Self::while_running) does.
    pub(super) fn argument_while_running(
        &self,
        option: &ConfigOption,
        number: usize,
    ) -> Result<PathBuf, RefusedLine> {
        let outside = self.at_start(option, number)?;
        let Some(root) = &self.chroot else { return Ok(outside) };
        let mut inside = PathBuf::new();
        for component in Path::new(option.arg(number).unwrap_or_default()).components() {
            match component {
                Component::Normal(name) => inside.push(name),
                Component::ParentDir => _ = inside.pop(),
                Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
            }
        }
        Ok(root.join(inside).components().collect())
    }
}

/// Returns the files of `ca` and `cert` if there are both and this machine has neither. The server
/// could not start like that, so it sees other paths than jeton assumed.
fn missing_certificates(server: &VpnServer) -> Option<[&Path; 2]> {
    let ca = server.ca.as_ref()?.value.file()?;
    let cert = server.cert.as_ref()?.value.file()?;
    let is_missing = |file: &Path| matches!(file.try_exists(), Ok(false));
    (is_missing(ca) && is_missing(cert)).then_some([ca, cert])
}

impl VpnServer {
    /// Returns `true` if this machine has neither the `ca` nor the `cert` file of the server.
    pub fn lacks_certificate_files(&self) -> bool {
        missing_certificates(self).is_some()
    }

    /// Fails if jeton must not write the server's file at `path`: the file exists only in the
    /// server's container, or the container has since put a link there that leaves its volume.
    pub fn check_reach(&self, path: &Path) -> Result<(), Failure> {
        if let Some(inside) = path_in_container(path) {
            return Err(Failure::say(
                format!(
                    "{} exists only in the server's container or sandbox, where jeton cannot write",
                    inside.display()
                ),
                "move that file to the volume with the server's configuration, and restart the server",
            ));
        }
        if self.mounted_at.is_none() {
            return Ok(());
        }

        let volume = durable::parent(&self.file).canonicalize().ok();
        let stays = |link: &Path| {
            let target = link.canonicalize().ok();
            target.zip(volume.as_ref()).is_some_and(|(target, volume)| target.starts_with(volume))
        };
        let mut steps = path.ancestors().take_while(|step| !self.file.starts_with(step));
        match steps.find(|step| step.is_symlink() && !stays(step)) {
            Some(link) => Err(Failure::say(
                format!("the link {} leads out of the container's volume", link.display()),
                "replace the link by what it leads to, or restart the container",
            )),
            None => Ok(()),
        }
    }
}

/// Returns the directory above that of the configuration, if the server's certificates are found
/// only from there: it is started with `--cd /etc/openvpn --config server/server.conf`.
pub(super) fn other_directory(server: &VpnServer) -> Option<PathBuf> {
    let files = missing_certificates(server)?;
    let own = server.file.parent()?;
    if server.directory != own {
        return None;
    }

    let above = own.parent()?;
    let is_above =
        |file: &Path| file.strip_prefix(own).is_ok_and(|rest| above.join(rest).is_file());
    files.into_iter().all(is_above).then(|| above.to_owned())
}

/// Returns the directory of the configuration as a container sees it and as this machine does, if
/// only such a mount explains where the server's certificates are.
pub(super) fn mount(server: &VpnServer) -> Option<(PathBuf, PathBuf)> {
    let outside = server.file.parent()?;
    let files @ [ca, _] = missing_certificates(server)?;
    let is_mount = |inside: &&Path| {
        let is_there =
            |file: &Path| file.strip_prefix(inside).is_ok_and(|rest| outside.join(rest).is_file());
        // Otherwise the files were deleted, and these are copies.
        let is_elsewhere = !inside.starts_with(outside) && !outside.starts_with(inside);
        is_elsewhere && files.into_iter().all(is_there)
    };
    ca.ancestors().find(is_mount).map(|inside| (inside.to_owned(), outside.to_owned()))
}

/// The files that a systemd unit names on the server's command line.
///
/// Source: `openvpn-server@.service` of OpenVPN, and `openvpn@.service` of Debian.
#[derive(Default)]
pub(super) struct UnitFiles {
    pub(super) status: Option<PathBuf>,
    pub(super) pid_file: Option<PathBuf>,
}

impl UnitFiles {
    /// Returns the files of the unit that starts the configuration `file`.
    pub(super) fn for_config(file: &Path) -> Self {
        let name = file.file_name().and_then(|name| name.to_str()?.strip_suffix(".conf"));
        match (file.parent().and_then(Path::to_str), name) {
            (Some("/etc/openvpn/server"), Some(name)) => Self {
                status: Some(format!("/run/openvpn-server/status-{name}.log").into()),
                pid_file: None,
            },
            (Some("/etc/openvpn"), Some(name)) => Self {
                status: Some(format!("/run/openvpn/{name}.status").into()),
                pid_file: Some(format!("/run/openvpn/{name}.pid").into()),
            },
            _ => Self::default(),
        }
    }
}
