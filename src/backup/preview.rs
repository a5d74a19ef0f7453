//! Reads the machine as it will be after a restore: from the backup, or else from the disk.

use std::io;
use std::path::{Component, Path, PathBuf};

use jeton_core::os::file_access::LINKS_MAX;
use jeton_core::os::input;
use jeton_core::profile::ProfileError;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::ConfigOption;
use jeton_core::x509::Certificate;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::server::{PemSource, VpnServer};
use jeton_service::node::config::{Config, Environment, ProfilesConfig};
use zeroize::Zeroizing;

use super::archive::{ArchiveItem, ArchiveItems, ItemContent};
use super::placing::HostFiles;

/// The `saved` files on top of those of this machine.
#[derive(Clone, Copy)]
pub(super) struct RestorePreview<'a> {
    pub(super) host: &'a HostFiles,
    pub(super) saved: &'a ArchiveItems,
}

impl RestorePreview<'_> {
    /// Follows the backup's symbolic links in `path`, but at most `links_left` of them.
    fn resolve(self, path: &Path, links_left: u32) -> PathBuf {
        let mut here = PathBuf::new();
        let mut rest = path.components();
        while let Some(part) = rest.next() {
            if part == Component::ParentDir {
                here.pop();
            } else if let Some(item) = self.saved.get(&here.join(part))
                && let ItemContent::Link(target) = &item.content
                && links_left > 0
            {
                return self.resolve(&here.join(target).join(rest.as_path()), links_left - 1);
            } else {
                here.push(part);
            }
        }
        here
    }

    fn bytes(self, path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
        let path = self.resolve(path, LINKS_MAX);
        match self.saved.get(&path).and_then(ArchiveItem::bytes) {
            Some(bytes) => Ok(bytes.to_vec().into()),
            None => self.host.open(&path)?.read(input::INDEX_MAX),
        }
    }

    /// Returns the text of a file, which is empty if the file cannot be read.
    pub(super) fn text(self, path: &Path) -> Zeroizing<String> {
        String::from_utf8_lossy(&self.bytes(path).unwrap_or_default()).into_owned().into()
    }

    fn option_list(self, file: &Path) -> Option<OptionList> {
        let list = OptionList::read_with(file, &mut |path| {
            self.bytes(path).map_err(|source| ProfileError::Io { path: path.to_owned(), source })
        });
        list.ok()
    }

    /// Returns the lines of the server `file`, with those of the files that it includes.
    pub(super) fn options(self, file: &Path) -> Vec<ConfigOption> {
        self.option_list(file).map(|list| list.options).unwrap_or_default()
    }

    pub(super) fn server(self, file: &Path) -> Option<VpnServer> {
        VpnServer::from_options(self.option_list(file)?).ok()
    }

    /// Returns the certificates that the profiles of `server` trust: its CAs, or else its own.
    pub(super) fn trust_anchors(self, server: &VpnServer) -> Vec<Certificate> {
        let text = match server.ca.as_ref().or(server.cert.as_ref()).map(|source| &source.value) {
            Some(PemSource::File(path)) => self.text(path),
            Some(PemSource::Inline(text)) => text.clone().into(),
            None => return Vec::new(),
        };
        Certificate::parse_pem(text.as_bytes()).flatten().collect()
    }

    /// Returns where the profiles of the `jeton.toml` at `file` connect.
    pub(super) fn addresses(self, file: &Path) -> Vec<VpnAddress> {
        let (config, _) = Config::parse(&self.text(file), &Environment::default(), file);
        let profile = match &config.profiles {
            Some(
                ProfilesConfig::EasyRsa { template, .. } | ProfilesConfig::Issue { template, .. },
            ) => Some(template),
            Some(ProfilesConfig::Directory { root, .. }) => {
                let root = self.resolve(root, LINKS_MAX);
                self.saved.keys().find(|path| {
                    path.starts_with(&root) && path.extension().is_some_and(|end| end == "ovpn")
                })
            }
            None => None,
        };
        profile.map(|path| VpnAddress::all_in(&self.text(path))).unwrap_or_default()
    }
}
