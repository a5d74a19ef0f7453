//! Keeps certbot's certificates renewable.
//!
//! ```text
//! /etc/letsencrypt/live/NAME/*.pem      links to the newest files in `archive/NAME`
//! /etc/letsencrypt/renewal/NAME.conf    how to renew them, with an account in `accounts`
//! ```

use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::text::shell;

use super::archive::{ArchiveItems, ItemContent};

/// The versions of one certificate, which certbot calls a lineage.
pub(super) struct Lineage {
    /// certbot's directory.
    pub(super) root: PathBuf,
    live: PathBuf,
    archive: PathBuf,
    renewal: PathBuf,
}

impl Lineage {
    pub(super) fn all_in(files: &ArchiveItems) -> Vec<Self> {
        let links = files.iter().filter(|(_, item)| matches!(item.content, ItemContent::Link(_)));
        let found = links.filter_map(|(path, _)| Self::with_key(path));
        found.filter(|lineage| files.contains_key(&lineage.archive)).collect()
    }

    fn with_key(key: &Path) -> Option<Self> {
        let live = key.parent().filter(|_| key.ends_with("privkey.pem"))?;
        let root = live.parent().filter(|dir| dir.ends_with("live"))?.parent()?;
        let name = live.file_name()?;
        Some(Self {
            root: root.to_owned(),
            live: live.to_owned(),
            archive: root.join("archive").join(name),
            renewal: durable::with_suffix(&root.join("renewal").join(name), ".conf"),
        })
    }

    /// Returns `true` if certbot renews this certificate on this machine.
    pub(super) fn is_renewed_here(&self) -> bool {
        self.renewal.exists() && self.live.join("privkey.pem").exists()
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        path.starts_with(&self.live) || path.starts_with(&self.archive) || path == self.renewal
    }

    /// Returns a warning if the `saved` files omit certbot's settings.
    pub(super) fn warning(&self, saved: &ArchiveItems) -> Option<Problem> {
        let cause = format!(
            "the backup does not contain certbot's settings, so nothing will renew the HTTPS \
             certificate. After the restore, move {} and {} away, and request it again",
            shell::path(&self.live),
            shell::path(&self.archive)
        );
        let warning = Problem::warning(cause).named(ProblemName::CertbotMissing);
        (!saved.contains_key(&self.renewal)).then(|| warning.about(Topic::File(self.live.clone())))
    }
}
