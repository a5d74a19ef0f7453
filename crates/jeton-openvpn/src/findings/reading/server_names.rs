//! The names that mean something to the VPN servers: in their PKIs, and in `client-config-dir`.

use std::path::{Path, PathBuf};

use jeton_core::token::{UnixSeconds, UserName};

use super::loading::LoadedServers;
use super::user_files::is_user_file;
use crate::findings::pair::Calendar;
use crate::pki::PkiIndex;

#[derive(Debug, Default)]
pub struct ServerNames {
    /// The present and former users.
    pub users: Vec<UserName>,
    /// The names of servers, CAs and special files.
    pub reserved: Vec<UserName>,
    /// Whether everything could be read.
    pub is_complete: bool,
}

impl ServerNames {
    /// Reads the servers with the configuration `files`, or what root has published of them.
    pub fn read(
        files: &[PathBuf],
        publication: Option<&Path>,
        pkis: &[PkiIndex],
        now: UnixSeconds,
    ) -> Self {
        let loaded = LoadedServers::load(files, &[], publication, &Calendar::at(now));
        let mut names = Self { is_complete: loaded.are_all_known, ..Self::default() };

        for inspection in &loaded.inspections {
            let Some(client_files) = &inspection.client_files else {
                names.is_complete &= inspection.server.client_config_dir.is_none();
                continue;
            };
            for file in client_files.keys().chain(&inspection.closed_client_names) {
                let list = if is_user_file(file) { &mut names.users } else { &mut names.reserved };
                list.extend(UserName::new(file));
            }
        }

        for pki in pkis {
            names.is_complete &= pki.doubt.is_none();
            names.users.extend(pki.certificates().map(|(certificate, _)| certificate.user.clone()));
            names.reserved.extend(pki.other_names.iter().flat_map(UserName::new));
        }
        names
    }
}
