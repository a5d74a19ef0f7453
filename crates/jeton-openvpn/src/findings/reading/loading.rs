//! Loads the servers for an examination, from their files or from what root has published.

use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileStamp;
use jeton_core::text::plain_text::error_chain;
use rustix::process::geteuid;

use super::inspection::ServerInspection;
use super::published::PublishedInspection;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::Calendar;

/// The remedy for a file that the service may not read.
pub(in crate::findings) const GRANT: &str = "run `jeton config grant` as root; with the packages, \
                                `jeton-grant.service` does that whenever a file changes";

/// The remedy for a file that even root cannot use.
const CORRECT: &str = "correct that file, or its path in `openvpn.config`";

/// The servers of this machine.
#[derive(Default)]
pub(in crate::findings) struct LoadedServers {
    /// The servers whose configuration could be read.
    pub(in crate::findings) inspections: Vec<ServerInspection>,
    /// `false` if a server could not be read, or may have changed since root published it.
    pub(in crate::findings) are_all_known: bool,
    /// The warnings about what could not be read.
    pub(in crate::findings) findings: Vec<VpnFinding>,
    /// The files that the result depends on.
    pub(in crate::findings) stamps: Vec<FileStamp>,
}

/// One attempt to read a server.
pub(in crate::findings) struct ServerReading {
    pub(in crate::findings) inspection: Result<ServerInspection, String>,
    is_current: bool,
    /// What to do about a file that could not be read.
    remedy: &'static str,
}

impl From<PublishedInspection> for ServerReading {
    fn from(published: PublishedInspection) -> Self {
        Self { inspection: published.inspection, is_current: published.is_current, remedy: CORRECT }
    }
}

impl LoadedServers {
    /// Loads the servers with the configuration `files`. Root publishes them in `publication`.
    pub(in crate::findings) fn load(
        files: &[PathBuf],
        named_pkis: &[PathBuf],
        publication: Option<&Path>,
        calendar: &Calendar,
    ) -> Self {
        let mut servers = Self { are_all_known: true, ..Self::default() };
        for file in files {
            servers.stamps.push(FileStamp::new(file));
            let published =
                publication.and_then(|path| servers.read_published(path, file, calendar));
            let reading = servers.choose_reading(file, named_pkis, published, calendar);
            servers.add(file, reading);
        }
        servers
    }

    fn read_published(
        &mut self,
        publication: &Path,
        file: &Path,
        calendar: &Calendar,
    ) -> Option<PublishedInspection> {
        if geteuid().is_root() {
            return None;
        }
        self.stamps.push(FileStamp::new(publication));
        let published = PublishedInspection::read(publication, file, calendar.now)?;

        // Root's stamps differ from this user's stamps where a file is out of reach.
        if let Ok(inspection) = &published.inspection {
            self.stamps.extend(inspection.stamps.iter().map(|stamp| FileStamp::new(&stamp.path)));
        }
        Some(published)
    }

    /// Prefers root's reading, because root sees more, such as the server's process. This user's
    /// reading wins only if it is complete and the files have changed since root read them.
    pub(in crate::findings) fn choose_reading(
        &mut self,
        file: &Path,
        named_pkis: &[PathBuf],
        published: Option<PublishedInspection>,
        calendar: &Calendar,
    ) -> ServerReading {
        let Some(published) = published else { return self.read_files(file, named_pkis) };
        if published.is_current && published.due.is_none() {
            return published.into();
        }

        let mut own = self.read_files(file, named_pkis);
        if let Ok(inspection) = &mut own.inspection
            && inspection.unread.is_empty()
        {
            if let Ok(earlier) = published.inspection {
                inspection.keep_process_of(&earlier);
                inspection.keep_pkis_of(earlier);
            }
            return own;
        }
        if let Some(due) = published.due {
            // The calendar remembers the moment, so the examination is repeated then.
            calendar.is_past(due);
        }
        published.into()
    }

    fn read_files(&mut self, file: &Path, named_pkis: &[PathBuf]) -> ServerReading {
        let inspection = ServerInspection::read_and_watch(file, named_pkis, &mut self.stamps);
        let may_lack_access = match &inspection {
            Ok(_) => !geteuid().is_root(),
            Err(error) => error.is_permission_denied(),
        };
        ServerReading {
            inspection: inspection.map_err(|error| error_chain(&error)),
            is_current: true,
            remedy: if may_lack_access { GRANT } else { CORRECT },
        }
    }

    fn add(&mut self, file: &Path, reading: ServerReading) {
        let mut warn = |cause: &str, remedy: &str| {
            let finding = VpnFinding::warning(FindingName::ServerUnreadable, cause, remedy);
            self.findings.push(finding.at(file));
        };

        if !reading.is_current {
            self.are_all_known = false;
            let cause = "this user cannot read the server's files, and the summary from `jeton \
                         config grant` may be out of date";
            warn(cause, GRANT);
        }
        match reading.inspection {
            Ok(inspection) => {
                if let Some((path, why)) = inspection.unread.first() {
                    let cause = format!("what depends on {} is not checked: {why}", path.display());
                    warn(&cause, reading.remedy);
                }
                self.inspections.push(inspection);
            }
            Err(why) => {
                self.are_all_known = false;
                warn(&format!("nothing is checked against this server: {why}"), reading.remedy);
            }
        }
    }
}
