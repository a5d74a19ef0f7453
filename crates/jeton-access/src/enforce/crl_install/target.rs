//! One file or directory of `crl-verify`: checks its new content, and writes it.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Crl};
use jeton_openvpn::findings::TrustCheck;
use jeton_openvpn::server::{CrlVerify, VpnServer};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::installed::InstalledCrl;
use super::refusal::{check_effects, explain};
use crate::enforce::crl_file::replacement::{CrlReplacement, ReplacedCrls, replace_crls};
use crate::enforce::crl_update::{forget_earlier_crls, serial_file, update_file, write_public};
use crate::enforce::paths::{damaged_path, kept_path};
use crate::enforce::root_files;

/// What applies to all places of one installation.
pub(super) struct WriteTerms<'a> {
    /// The file of the new CRLs.
    pub(super) source: &'a Path,
    pub(super) servers: &'a [VpnServer],
    pub(super) drops_revocations: bool,
    pub(super) now: UnixSeconds,
}

/// A file or directory of `crl-verify`, and the CRLs that it gets.
pub(super) struct CrlTarget<'a> {
    pub(super) path: PathBuf,
    is_directory: bool,
    pub(super) replacements: Vec<CrlReplacement>,
    /// The servers that read it.
    pub(super) readers: Vec<&'a TrustCheck>,
}

impl CrlTarget<'_> {
    /// Returns the place that `server` reads, unless it has none.
    pub(super) fn of(server: &VpnServer) -> Result<Option<Self>, Failure> {
        let (path, is_directory) = match server.crl.as_ref().map(|line| &line.value) {
            Some(CrlVerify::File(file)) => (file, false),
            Some(CrlVerify::Directory(dir)) => (dir, true),
            Some(CrlVerify::Inline(_)) | None => return Ok(None),
        };
        server.check_reach(path)?;
        let path = root_files::resolved(path);
        if path.is_symlink() {
            return Err(Failure::say(
                format!("{} is a symbolic link that another user can change", path.display()),
                "name the file itself in `crl-verify`, and restart the server",
            ));
        }

        let dir = if is_directory { &path } else { durable::parent(&path) };
        if access(dir, Access::WRITE_OK) == Err(Errno::ACCESS) {
            return Err(Failure::say(
                format!("you may not write to {}", dir.display()),
                "run this as root",
            ));
        }
        let path = root_files::canonical_name(&path).unwrap_or(path);
        Ok(Some(Self { path, is_directory, replacements: Vec::new(), readers: Vec::new() }))
    }

    /// Fails if the new CRLs may not go to this place as it is now.
    pub(super) fn check(&self, terms: &WriteTerms<'_>) -> Result<(), Failure> {
        // A directory only gains files, and has neither dates nor extensions.
        if !self.is_directory {
            self.edit(terms, &root_files::read(&self.path)?)?;
        }
        Ok(())
    }

    /// Returns what the file is to contain instead of `content`.
    fn edit(&self, terms: &WriteTerms<'_>, content: &[u8]) -> Result<ReplacedCrls, Failure> {
        let kept = root_files::read(&kept_path(&self.path))?;
        let trusted: Vec<_> = self.readers.iter().flat_map(|it| it.files.cas.clone()).collect();
        let new = replace_crls(content, &kept, &self.replacements, &trusted, terms.now)
            .map_err(|why| explain(&why, terms.source, &self.path))?;

        let crls: Vec<_> = Crl::parse_pem(&new.text).flatten().collect();
        for reader in &self.readers {
            let before = reader.files.with_crls(new.before.clone());
            let mut effects = reader.clients.compare(&before, &before.with_crls(crls.clone()));
            if terms.drops_revocations {
                effects.let_in.clear();
            }
            check_effects(&effects, terms.source, &self.path)?;
        }
        Ok(new)
    }

    /// Returns `false` if nothing had to change. Notes the dates and copies in `installed`.
    pub(super) fn write(
        &self,
        terms: &WriteTerms<'_>,
        installed: &mut InstalledCrl,
    ) -> Result<bool, Failure> {
        let path = &self.path;
        if self.is_directory {
            // The directory does not say which CA a file belongs to, so none is removed.
            let serials = self.replacements.iter().flat_map(|new| new.crl.revoked());
            let files = serials.map(|serial| serial_file(path, serial));
            let missing: Vec<_> = files.filter(|file| !file.exists()).collect();
            missing.iter().try_for_each(|file| write_public(file, b""))?;
            return Ok(!missing.is_empty());
        }

        let server_files: Vec<_> = terms.servers.iter().map(|server| server.file.clone()).collect();
        let mut before = Vec::new();
        let has_changed = update_file(path, &server_files, |content| {
            let new = self.edit(terms, content)?;
            if new.was_damaged {
                let copy = damaged_path(path);
                // The file may contain a private key.
                durable::replace(&copy, 0o600, content)
                    .map_err(|error| root_files::failure("write", &copy, &error))?;
                installed.saved.retain(|other| *other != copy);
                installed.saved.push(copy);
            }
            before = new.before;
            Ok(Some(new.text))
        })?;

        for new in &self.replacements {
            if terms.drops_revocations {
                forget_earlier_crls(path, &new.ca, &new.crl)?;
            }
            let earlier = CaCrls::signed_by(&new.ca, &before, terms.now).in_effect();
            installed.note_expiry(new.crl.next_update(), earlier.and_then(Crl::next_update));
        }
        Ok(has_changed)
    }
}
