//! The options of a server in the order in which OpenVPN meets them, through `config` and `cd`.

use std::io;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::syntax::{ConfigLine, ConfigOption, RefusedLine, each_option};
use crate::profile::{ProfileError, file};

/// The most files that include each other in a row (`max_recursive_levels`).
const DEPTH_MAX: usize = 10;

/// The most files of one configuration.
const FILES_MAX: usize = 256;

/// Maximum size in bytes of all its files together. A file counts each time that it is included.
const TOTAL_LEN_MAX: usize = 64 << 20;

/// The most options of one configuration. A server may list a fingerprint for each client, and each
/// fingerprint in a block counts as an option.
const OPTIONS_MAX: usize = 200_000;

/// Maximum number of `cd` lines. Each one copies the working directory, and can make it longer.
const CD_LINES_MAX: usize = 100;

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
        let text = read(path).map_err(ServerError::File)?;
        let directory = start.directory.clone();
        let mut reader = ListReader {
            list: Self { options: Vec::new(), files: vec![path.to_owned()], directory },
            locate,
            read,
            file_count: 1,
            total_len: text.len(),
            option_count: 0,
            cd_count: 0,
        };
        for words in &start.before {
            reader.add(ConfigOption::from_command_line(words, path), 1)?;
        }
        reader.add_file(path, &text, 1)?;
        for words in &start.after {
            reader.add(ConfigOption::from_command_line(words, path), 1)?;
        }

        let list = reader.list;
        if list.is_server() { Ok(list) } else { Err(ServerError::NotAServer(path.to_owned())) }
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
        options.flat_map(fingerprints_in).map(str::to_ascii_uppercase).collect()
    }
}

fn fingerprints_in(option: &ConfigOption) -> impl Iterator<Item = &str> {
    let lines = option.value().lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with(['#', ';']))
}

/// Collects an [`OptionList`], and stops at the first line that exceeds a limit.
struct ListReader<'a> {
    list: OptionList,
    locate: LocateFile<'a>,
    read: ReadFile<'a>,
    file_count: usize,
    total_len: usize,
    option_count: usize,
    cd_count: usize,
}

impl ListReader<'_> {
    /// Adds the options in `text`, which is the content of `file`. The first file has `depth` 1.
    fn add_file(&mut self, file: &Path, text: &[u8], depth: usize) -> Result<(), ServerError> {
        each_option(text, file).try_for_each(|option| self.add(option?, depth))
    }

    fn add(&mut self, option: ConfigOption, depth: usize) -> Result<(), ServerError> {
        let has_path = !option.is_inline && option.args().count() == 1;
        match option.name() {
            "config" if has_path => return self.include(&option, depth + 1),
            "cd" if has_path => {
                self.cd_count += 1;
                check_limit(self.cd_count, CD_LINES_MAX, "`cd` lines", &option)?;
                self.list.directory = self.list.path(&option, 0)?;
                return Ok(());
            }
            "peer-fingerprint" => {
                self.option_count += fingerprints_in(&option).count().max(1);
            }
            _ => self.option_count += 1,
        }
        check_limit(self.option_count, OPTIONS_MAX, "options and fingerprints", &option)?;
        self.list.options.push(option);
        Ok(())
    }

    /// Adds the file that the `config` line `option` names, and that has `depth`.
    fn include(&mut self, option: &ConfigOption, depth: usize) -> Result<(), ServerError> {
        self.file_count += 1;
        check_limit(depth, DEPTH_MAX, "nested files; does one include itself?", option)?;
        check_limit(self.file_count, FILES_MAX, "files", option)?;
        if option.value() == "stdin" {
            return Err(option.refused("reads what only the server has seen").into());
        }

        let file = (self.locate)(&self.list.path(option, 0)?);
        let text = (self.read)(&file)
            .map_err(|source| ServerError::Include { place: option.place.clone(), source })?;
        self.total_len += text.len();
        let mebibytes = self.total_len.div_ceil(1 << 20);
        check_limit(mebibytes, TOTAL_LEN_MAX >> 20, "MiB in all its files", option)?;

        if !self.list.files.contains(&file) {
            self.list.files.push(file.clone());
        }
        self.add_file(&file, &text, depth)
    }
}

/// Refuses the line of `option` if `count` is above `max`.
fn check_limit(
    count: usize,
    max: usize,
    unit: &str,
    option: &ConfigOption,
) -> Result<(), RefusedLine> {
    if count <= max {
        return Ok(());
    }
    let what = format!("the configuration exceeds the limit of {max} {unit}");
    Err(RefusedLine { place: option.place.clone(), what })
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a server that has `lines` below its first line, and in which `include` is any other file.
    fn read(lines: &str, include: &str) -> Result<OptionList, ServerError> {
        let first = format!("tls-server\n{lines}");
        OptionList::read_with(Path::new("/server.conf"), &mut |path| {
            let text = if path.ends_with("server.conf") { &first } else { include };
            Ok(text.as_bytes().to_vec().into())
        })
    }

    #[test]
    fn accepts_each_limit_and_stops_at_the_first_line_beyond_it() {
        let comments = format!("#{}\n", "x".repeat(253)).repeat(62_000);
        let fingerprints =
            format!("<peer-fingerprint>\n{}</peer-fingerprint>\n", "# a\n0A\n".repeat(199_999));
        for (line, allowed, include, limit) in [
            ("verb 3\n", 199_999, "", "200000 options"),
            (fingerprints.as_str(), 1, "", "200000 options and fingerprints"),
            ("cd a\n", 100, "", "100 `cd` lines"),
            ("config a\n", 255, "", "256 files"),
            ("config a\n", 4, &comments, "64 MiB"),
        ] {
            let lines = line.repeat(allowed);
            assert!(read(&lines, include).is_ok(), "{limit}");

            // The open quote would be the error if the whole file were parsed first.
            let error = read(&format!("{lines}{line}\"\n"), include).err().unwrap().to_string();
            let number = lines.lines().count() + 2;
            assert!(error.starts_with(&format!("/server.conf:{number}: ")), "{error}");
            assert!(error.contains(&format!("limit of {limit}")), "{error}");
        }
    }

    #[test]
    fn names_the_limit_of_a_file_that_includes_itself() {
        let error = read("config a\n", "config a\n").err().unwrap().to_string();
        assert!(error.contains("limit of 10 nested files"), "{error}");
    }
}
