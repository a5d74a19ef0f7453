//! Reads the files of a backup, together with the directories and links on the way to them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf, absolute};

use jeton_core::os::file_access::LINKS_MAX;
use jeton_core::os::{durable, input};

use super::archive::{ArchiveItem, BackupArchive, ItemContent, UNPACKED_LEN_MAX};
use super::memory;
use super::placing::HostFiles;
use crate::recovery::unprivileged::{as_controller_of, first_foreign};

/// Maximum size in bytes of a file that the service writes. Only the audit log gets large.
const SERVICE_FILE_LEN_MAX: usize = 512 << 20;

/// An upper estimate of the bytes that tar adds to each entry.
const OVERHEAD: u64 = 2048;

/// The prefix of the directories in which a restore keeps the files that it replaces.
pub(super) const KEPT_PREFIX: &str = "before-restore-";

/// The file next to `jeton.toml` that marks an unfinished restore.
pub(super) const RESTORE_MARK: &str = "unfinished-restore";

/// What belongs to the operating system. The new machine has its own, perhaps for another CPU.
const SYSTEM: [&str; 20] = [
    "/bin",
    "/dev",
    "/etc/alternatives",
    "/etc/group",
    "/etc/passwd",
    "/etc/pki/ca-trust",
    "/etc/shadow",
    "/etc/ssl/certs/ca-certificates.crt",
    "/lib",
    "/lib64",
    "/proc",
    "/run",
    "/sbin",
    "/sys",
    "/usr/bin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/sbin",
    "/var/run",
];

/// Builds the content of an archive.
pub(super) struct FileCollector<'a> {
    host: &'a HostFiles,
    /// Paths that are left out with everything below them.
    excluded: Vec<PathBuf>,
    /// The logs and status files of the VPN servers.
    logs: Vec<PathBuf>,
    listed: BTreeSet<PathBuf>,
    len: u64,
    pub(super) archive: BackupArchive,
    /// The files that could not be read, each with the reason.
    pub(super) omitted: BTreeMap<PathBuf, String>,
}

/// Where a path leads.
enum PathEnd {
    Nothing,
    Stored(PathBuf),
    InServiceDirectory,
}

impl<'a> FileCollector<'a> {
    pub(super) fn new(
        host: &'a HostFiles,
        archive: BackupArchive,
        mut excluded: Vec<PathBuf>,
        logs: Vec<PathBuf>,
    ) -> Self {
        excluded.extend(SYSTEM.map(PathBuf::from));
        let len = archive.ledger.len() as u64;
        Self {
            host,
            excluded,
            logs,
            listed: BTreeSet::new(),
            len,
            archive,
            omitted: BTreeMap::new(),
        }
    }

    /// Adds the file or the whole directory at `path`, if there is one.
    pub(super) fn add(&mut self, path: &Path) {
        self.add_tree(path, true);
    }

    /// Adds the directory `dir` without its content.
    pub(super) fn add_empty(&mut self, dir: &Path) {
        if let Err(error) = self.walk(dir, &mut 0) {
            self.omitted.insert(dir.to_owned(), error.to_string());
        }
    }

    fn add_tree(&mut self, path: &Path, is_named: bool) {
        let added = self.walk(path, &mut 0).and_then(|end| match end {
            // Opening a file again, to see that it has no entries, would walk its whole path.
            PathEnd::Stored(real) if self.is_stored_file(&real) => Ok(()),
            // easy-rsa's `make-cadir` links to the directories of its package.
            PathEnd::Stored(real) if is_named || !real.starts_with("/usr/share") => {
                self.add_content(&real)
            }
            PathEnd::InServiceDirectory => self.read_as_service(path),
            PathEnd::Stored(_) | PathEnd::Nothing => Ok(()),
        });
        if let Err(error) = added {
            self.omitted.insert(path.to_owned(), error.to_string());
        }
    }

    fn is_stored_file(&self, path: &Path) -> bool {
        self.archive.files.get(path).is_some_and(|item| item.bytes().is_some())
    }

    fn add_content(&mut self, dir: &Path) -> io::Result<()> {
        let opened = self.host.open(dir)?;
        if !opened.data.is_dir() || !self.listed.insert(dir.to_owned()) {
            return Ok(());
        }
        let trees = &mut self.archive.manifest.trees;
        if !trees.iter().any(|tree| dir.starts_with(tree)) {
            trees.push(dir.to_owned());
        }
        // Such a directory is a server's `tmp-dir`.
        if opened.data.mode() & 0o1002 == 0o1002 {
            return Ok(());
        }
        for entry in opened.path().read_dir()? {
            let name = entry?.file_name();
            let path = dir.join(&name);
            let is_log = self.logs.iter().any(|log| is_version_of(log, &path)) && !path.is_dir();
            if !is_log && !is_transient(&name.to_string_lossy()) && self.len <= UNPACKED_LEN_MAX {
                self.add_tree(&path, false);
            }
        }
        Ok(())
    }

    /// Follows `path` one name at a time, and stores each directory, link and file on the way.
    fn walk(&mut self, path: &Path, links: &mut u32) -> io::Result<PathEnd> {
        let path = absolute(path)?;
        let mut here = PathBuf::from("/");
        let mut rest = path.components();
        while let Some(part) = rest.next() {
            if part == Component::ParentDir {
                here.pop();
            }
            let Component::Normal(name) = part else { continue };
            let next = here.join(name);
            if self.excluded.contains(&next) {
                return Ok(PathEnd::Nothing);
            }
            if !self.archive.files.contains_key(&next) {
                if self.host.is_open_to_service(&self.host.open(&here)?) {
                    return Ok(PathEnd::InServiceDirectory);
                }
                let Some(item) = self.host.read(&next)? else { return Ok(PathEnd::Nothing) };
                self.check_link(&here, &next, &item)?;
                self.count(&item)?;
                self.archive.files.insert(next.clone(), item);
            }
            if let Some(ItemContent::Link(target)) =
                self.archive.files.get(&next).map(|item| &item.content)
            {
                *links += 1;
                if *links > LINKS_MAX {
                    return Err(io::Error::other("too many symbolic links"));
                }
                return self.walk(&here.join(target).join(rest.as_path()), links);
            }
            here = next;
        }
        Ok(PathEnd::Stored(here))
    }

    /// Rejects a link in `dir` with which another user could lead root to someone else's file.
    fn check_link(&self, dir: &Path, path: &Path, item: &ArchiveItem) -> io::Result<()> {
        let ItemContent::Link(target) = &item.content else { return Ok(()) };
        let owner = path.symlink_metadata()?.uid();
        let is_own = owner == 0 || owner == self.archive.manifest.made_by.id;
        if is_own
            || target.starts_with("/usr/share/easy-rsa") && !target.iter().any(|part| part == "..")
        {
            return Ok(());
        }
        if self.host.open(&dir.join(target))?.data.uid() == owner {
            return Ok(());
        }
        Err(io::Error::other(format!("this link of user {owner} leads to another user's file")))
    }

    /// Adds a file that the service writes, if it exists.
    pub(super) fn add_service_file(&mut self, path: &Path) {
        self.add_empty(durable::parent(path));
        if let Err(error) = self.read_as_service(path) {
            self.omitted.insert(path.to_owned(), error.to_string());
        }
    }

    fn read_as_service(&mut self, path: &Path) -> io::Result<()> {
        let path = jeton_core::os::copies::path_in(Path::new("/"), path)?;
        let controller = first_foreign(&path);
        if controller.is_none() && durable::parent(&path).exists() {
            self.host.open_trusted(durable::parent(&path))?;
        }
        let read = as_controller_of(&path, || {
            let file = input::open_regular(&path)?;
            let data = file.metadata()?;
            memory::check(data.len())?;
            io::Result::Ok((data, input::opened(&file, SERVICE_FILE_LEN_MAX)?))
        });
        let (data, bytes) =
            match read.map_err(|failure| io::Error::other(failure.reason().to_owned()))? {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
                read => read?,
            };
        let mode = if data.mode() & 0o004 == 0 { 0o600 } else { 0o644 };
        let owner = controller.unwrap_or(data);
        let (user, group) = (self.host.users.name(owner.uid()), self.host.groups.name(owner.gid()));
        let item = ArchiveItem { content: ItemContent::File(bytes), mode, user, group };
        self.count(&item)?;
        self.archive.service_files.insert(path, item);
        Ok(())
    }

    fn count(&mut self, item: &ArchiveItem) -> io::Result<()> {
        self.len += OVERHEAD + item.bytes().unwrap_or_default().len() as u64;
        if self.len > UNPACKED_LEN_MAX {
            return Err(io::Error::other(format!(
                "the backup has reached its limit of {} GiB",
                UNPACKED_LEN_MAX >> 30
            )));
        }
        Ok(())
    }
}

/// Returns `true` if `path` is the file `log`, or a rotated version such as `server.log.1.gz`.
pub(super) fn is_version_of(log: &Path, path: &Path) -> bool {
    match path.as_os_str().as_encoded_bytes().strip_prefix(log.as_os_str().as_encoded_bytes()) {
        Some([]) => true,
        // Beside a log named `server`, `server.key` and `server-2.conf` are not logs.
        Some([b'.' | b'-', rest @ ..]) if log.parent() == path.parent() => {
            let number = rest.strip_suffix(b".gz").unwrap_or(rest);
            log.extension().is_some() || number.iter().all(u8::is_ascii_digit)
        }
        Some(_) | None => false,
    }
}

/// Returns `true` for logs, earlier backups, and files that describe only the present machine.
fn is_transient(name: &str) -> bool {
    [".jeton-tmp", ".openvpn.json", "openvpn.log", "status.log"]
        .iter()
        .any(|end| name.ends_with(end))
        || name.contains(".jeton-") && name.ends_with(".progress")
        || name.starts_with("jeton-") && name.ends_with(".tar.gz")
        || name.starts_with(KEPT_PREFIX)
        || [RESTORE_MARK, "opened-ports"].contains(&name)
}
