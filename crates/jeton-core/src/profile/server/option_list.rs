//! The options of a server in the order in which OpenVPN meets them, through `config` and `cd`.

use std::io;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::syntax::{ConfigLine, ConfigOption, RefusedLine, parse_options};
use crate::profile::{ProfileError, file};

/// The most files that include each other in a row (`max_recursive_levels`).
const DEPTH_MAX: usize = 10;

/// The most files of one configuration.
const FILES_MAX: usize = 256;

/// The most options of one configuration. A server may list a fingerprint for each client.
const OPTIONS_MAX: usize = 200_000;

/// Why the configuration of a server cannot be read.
#[derive(Debug, thiserror::Error)]
#[doc(hidden)]
pub enum ServerError {
    #[error(transparent)]
    File(ProfileError),
    #[error("{place}: cannot include a file")]
    Include { place: ConfigLine, source: ProfileError },
    #[error(transparent)]
    Line(#[from] RefusedLine),
    #[error("{} is not the configuration of an OpenVPN server", .0.display())]
    NotAServer(PathBuf),
}

/// The options of a configuration and of the files that it includes.
#[doc(hidden)]
pub struct OptionList {
    /// Without `config` and `cd`.
    #[doc(hidden)]
    pub options: Vec<ConfigOption>,
    /// The files, in the order in which they were first opened.
    #[doc(hidden)]
    pub files: Vec<PathBuf>,
    /// The working directory after the last `cd`. OpenVPN opens an included file at once, and all
    /// others at the end.
    #[doc(hidden)]
    pub directory: PathBuf,
}

/// Returns the content of a file.
#[doc(hidden)]
pub type ReadFile<'a> = &'a mut dyn FnMut(&Path) -> Result<Zeroizing<Vec<u8>>, ProfileError>;

/// Returns where this machine has a file that the server names.
type LocateFile<'a> = &'a dyn Fn(&Path) -> PathBuf;

/// How a server is started, apart from its file. Each option is its name and then its arguments.
#[derive(Default)]
#[doc(hidden)]
pub struct StartOptions {
    /// The directory in which the server opens the file, as the server sees it.
    #[doc(hidden)]
    pub directory: PathBuf,
    /// The options of the command line in front of the file.
    #[doc(hidden)]
    pub before: Vec<Vec<String>>,
    /// The options of the command line behind the file.
    #[doc(hidden)]
    pub after: Vec<Vec<String>>,
}

impl OptionList {
    /// Reads the server that is started with `path`, in the directory of that file, as the systemd
    /// units `openvpn-server@` and `openvpn@` start it. `opening` gets each file before it is opened.
    #[doc(hidden)]
    pub fn read(path: &Path, mut opening: impl FnMut(&Path)) -> Result<Self, ServerError> {
        Self::read_with(path, &mut |path| {
            opening(path);
            file::read_bytes(path)
        })
    }

    /// Reads the server that is started with `path`, and gets each file from `read`.
    #[doc(hidden)]
    pub fn read_with(path: &Path, read: ReadFile<'_>) -> Result<Self, ServerError> {
        let io = |source: io::Error| ProfileError::Io { path: path.to_owned(), source };
        let path = std::path::absolute(path).map_err(io).map_err(ServerError::File)?;
        let directory = path.parent().unwrap_or(&path).to_owned();
        let start = StartOptions { directory, ..StartOptions::default() };
        Self::assemble(&path, &start, &Path::to_owned, read)
    }

    /// Reads the server that was started with the absolute `path` and with `start`.
    #[doc(hidden)]
    pub fn read_started(
        path: &Path,
        start: &StartOptions,
        locate: LocateFile<'_>,
        mut opening: impl FnMut(&Path),
    ) -> Result<Self, ServerError> {
        Self::assemble(path, start, locate, &mut |path| {
            opening(path);
            file::read_bytes(path)
        })
    }

    fn assemble(
        path: &Path,
        start: &StartOptions,
        locate: LocateFile<'_>,
        read: ReadFile<'_>,
    ) -> Result<Self, ServerError> {
        let from_command_line = |words: &Vec<String>| ConfigOption::from_command_line(words, path);
        let mut options: Vec<_> = start.before.iter().map(from_command_line).collect();
        options.extend(parse_options(&read(path).map_err(ServerError::File)?, path)?);
        options.extend(start.after.iter().map(from_command_line));

        let directory = start.directory.clone();
        let mut list = Self { options: Vec::new(), files: vec![path.to_owned()], directory };
        list.add(options, 1, locate, read)?;

        let all = std::mem::take(&mut list.files);
        for file in all {
            if !list.files.contains(&file) {
                list.files.push(file);
            }
        }
        if list.is_server() { Ok(list) } else { Err(ServerError::NotAServer(path.to_owned())) }
    }

    fn add(
        &mut self,
        options: Vec<ConfigOption>,
        depth: usize,
        locate: LocateFile<'_>,
        read: ReadFile<'_>,
    ) -> Result<(), ServerError> {
        for option in options {
            let has_path = !option.is_inline && option.args().count() == 1;
            match option.name() {
                "cd" if has_path => self.directory = self.path(&option, 0)?,
                "config" if has_path => {
                    if depth == DEPTH_MAX || self.files.len() == FILES_MAX {
                        let what = "includes too many files; does one include itself?";
                        return Err(option.refused(what).into());
                    }
                    if option.value() == "stdin" {
                        return Err(option.refused("reads what only the server has seen").into());
                    }
                    let included = locate(&self.path(&option, 0)?);
                    let text = read(&included)
                        .map_err(|source| ServerError::Include { place: option.place, source })?;
                    let options = parse_options(&text, &included)?;
                    self.files.push(included);
                    self.add(options, depth + 1, locate, read)?;
                }
                _ if self.options.len() == OPTIONS_MAX => {
                    let what = format!("follows more than {OPTIONS_MAX} options");
                    return Err(RefusedLine { place: option.place, what }.into());
                }
                _ => self.options.push(option),
            }
        }
        Ok(())
    }

    pub(crate) fn is_server(&self) -> bool {
        self.last(&["server", "server-ipv6", "server-bridge", "tls-server"]).is_some()
    }

    /// Returns the options with one of these names, in their order.
    #[doc(hidden)]
    pub fn all<'a>(&'a self, names: &[&str]) -> impl DoubleEndedIterator<Item = &'a ConfigOption> {
        self.options.iter().filter(move |option| names.contains(&option.name()))
    }

    /// Returns the last option with one of these names. OpenVPN uses that option.
    #[doc(hidden)]
    pub fn last(&self, names: &[&str]) -> Option<&ConfigOption> {
        self.options.iter().rfind(|option| names.contains(&option.name()))
    }

    /// Returns argument `index` of `option` as a path from the working directory.
    #[doc(hidden)]
    pub fn path(&self, option: &ConfigOption, index: usize) -> Result<PathBuf, RefusedLine> {
        let path = option.arg(index).unwrap_or_default();
        if path.contains(char::REPLACEMENT_CHARACTER) {
            return Err(option.refused("has a path that is not UTF-8"));
        }
        // Collecting drops each `.`.
        Ok(self.directory.join(path).components().collect())
    }

    /// Returns the fingerprints of all options `name`, in upper case. A block has one on each line.
    #[doc(hidden)]
    pub fn fingerprints(&self, name: &str) -> Vec<String> {
        let options = self.options.iter().filter(|option| option.name() == name);
        let lines = options.flat_map(|option| option.value().lines()).map(str::trim);
        let listed = lines.filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
        listed.map(str::to_ascii_uppercase).collect()
    }
}

/// Returns whether the plugin in the file `path` checks passwords; `None` if its name does not
/// show that.
#[doc(hidden)]
pub fn plugin_checks_passwords(path: &str) -> Option<bool> {
    let name = path.rsplit('/').next().unwrap_or(path).to_ascii_lowercase().replace('_', "-");
    if name.contains("down-root") {
        return Some(false);
    }
    let checkers = ["auth", "pam", "ldap", "radius", "otp", "duo", "okta"];
    checkers.iter().any(|part| name.contains(part)).then_some(true)
}

impl ServerError {
    /// Returns `true` if this user may not read one of the files.
    #[doc(hidden)]
    pub fn is_permission_denied(&self) -> bool {
        let (Self::File(error) | Self::Include { source: error, .. }) = self else { return false };
        matches!(error, ProfileError::Io { source, .. }
            if source.kind() == io::ErrorKind::PermissionDenied)
    }
}
