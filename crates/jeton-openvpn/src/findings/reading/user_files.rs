//! Reads what the files in `client-config-dir` do: give a fixed address, or apply other rules.

use std::collections::{BTreeMap, BTreeSet};
use std::{fs, io};

use jeton_core::os::input;
use jeton_core::profile::server::syntax::readable_options;
use jeton_core::text::hex;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::server::{FixedAddress, VpnServer};

/// The name of the client template that PiVPN keeps in its PKI.
pub const PIVPN_TEMPLATE: &str = "Default.txt";

/// The file that applies to each client without a file of its own.
pub(in crate::findings) const DEFAULT_FILE: &str = "DEFAULT";

/// How many bytes of an option's digest are kept.
const DIGEST_LEN: usize = 16;

/// The most files of `client-config-dir` that are read.
const FILES_MAX: usize = 10_000;

/// The options that give a client a fixed address.
const ADDRESS_OPTIONS: [&str; 2] = ["ifconfig-push", "ifconfig-ipv6-push"];

/// What the files of users in `client-config-dir` do.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UserFiles {
    /// The users whose file gives them a fixed address.
    pub with_address: BTreeSet<String>,
    /// The users whose file was written by `pivpn add`, and only gives them an address.
    pub(in crate::findings) from_pivpn: BTreeSet<String>,
    /// Whether an administrator has written a file for a user.
    pub has_rules: bool,
    /// Whether a file could not be read, and so may contain anything.
    pub is_incomplete: bool,
    /// A digest of each option in each file but PiVPN's. The service compares files by them, and does
    /// not need their text.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(in crate::findings) options: BTreeMap<String, BTreeSet<String>>,
}

impl UserFiles {
    pub fn read(server: &VpnServer) -> Self {
        read(server).0
    }

    pub(in crate::findings) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the users for whom an administrator has written a file.
    pub fn names_with_rules(&self) -> impl Iterator<Item = &str> {
        self.options.keys().map(String::as_str).filter(|name| is_user_file(name))
    }

    /// Returns `true` if the server refuses each name that has no file, because `DEFAULT` disables it.
    pub fn disables_others(&self) -> bool {
        self.options.get(DEFAULT_FILE).is_some_and(|it| it.contains(&digest(["disable"])))
    }

    /// Adds the file `name`. Its `text` is `None` if it could not be read.
    fn add(&mut self, name: &str, text: Option<&str>, is_of_pivpn: bool) {
        let is_of_user = is_user_file(name);
        let Some(text) = text else {
            self.is_incomplete |= is_of_user;
            return;
        };

        let options = readable_options(text);
        let addresses =
            options.iter().filter(|option| ADDRESS_OPTIONS.contains(&option.name())).count();
        if is_of_user && addresses > 0 {
            self.with_address.insert(name.to_owned());
            if is_of_pivpn && addresses == options.len() {
                self.from_pivpn.insert(name.to_owned());
                return;
            }
        }
        self.has_rules |= is_of_user;
        let digests = options.iter().map(|it| digest([it.name()].into_iter().chain(it.args())));
        self.options.insert(name.to_owned(), digests.collect());
    }
}

/// Returns a digest of the `words` of an option.
fn digest<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let hash = Sha256::digest(Vec::from_iter(words).join("\n"));
    hex::lower(hash.split_at(DIGEST_LEN).0)
}

/// Returns the users' files of `server`, and the fixed addresses that its pool has to avoid, the
/// lowest first. There are none if no client can get an address from the pool.
pub(super) fn read(server: &VpnServer) -> (UserFiles, Vec<FixedAddress>) {
    let Ok(files) = list(server) else {
        return (UserFiles { is_incomplete: true, ..UserFiles::default() }, Vec::new());
    };

    let is_of_pivpn = is_of_pivpn(server);
    let mut users = UserFiles::default();
    let mut fixed = Vec::new();
    for file in &files {
        let name = file.file_name().to_string_lossy().into_owned();
        let bytes = input::regular_or_linked(&file.path(), input::SETTINGS_MAX).ok();
        let text = bytes.as_ref().map(|bytes| String::from_utf8_lossy(bytes));
        users.add(&name, text.as_deref(), is_of_pivpn);
        fixed.extend(text.and_then(|text| FixedAddress::parse(&name, &text)));
    }

    let is_pool_unused = server.ccd_exclusive.is_some() && fixed.len() == files.len();
    if server.pool.is_none() || is_pool_unused {
        fixed.clear();
    }
    fixed.sort_by_key(|fixed| (fixed.address, fixed.name.clone()));
    (users, fixed)
}

/// Lists `client-config-dir`. Fails if it cannot be read to its end.
fn list(server: &VpnServer) -> io::Result<Vec<fs::DirEntry>> {
    let Some(dir) = &server.client_config_dir else { return Ok(Vec::new()) };
    let entries = match fs::read_dir(&dir.value) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let files = entries.take(FILES_MAX + 1).collect::<io::Result<Vec<_>>>()?;
    if files.len() > FILES_MAX {
        return Err(io::Error::other("too many files"));
    }
    Ok(files)
}

/// Returns `true` for a server of PiVPN, whose command `pivpn add` gives each user a file in
/// `client-config-dir` with the lowest free address. A user who may not look into the PKI cannot rule
/// PiVPN out, and gets `true`.
pub fn is_of_pivpn(server: &VpnServer) -> bool {
    let ca = server.ca.as_ref().and_then(|ca| ca.value.file());
    server.client_config_dir.is_some()
        && ca.is_some_and(|ca| ca.with_file_name(PIVPN_TEMPLATE).try_exists().unwrap_or(true))
}

/// Returns `true` for a file of `client-config-dir` that is for a user, and not for one device.
pub fn is_user_file(name: &str) -> bool {
    let is_device = name
        .rsplit_once('.')
        .is_some_and(|(_, id)| id.len() == 8 && u32::from_str_radix(id, 16).is_ok());
    name != DEFAULT_FILE && !name.starts_with('.') && !is_device
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "ifconfig-push 10.8.0.2 255.255.255.0\n";

    #[test]
    fn only_a_file_of_pivpn_with_nothing_but_addresses_is_no_rule() {
        let both = format!("# a laptop\n{ADDRESS}ifconfig-ipv6-push fd00::2/64\n");
        let route = format!("{ADDRESS}iroute 10.1.0.0 255.255.0.0\n");
        // The result is: has an address, is from PiVPN, is a rule, is unread.
        for (name, text, is_of_pivpn, expected) in [
            ("mira", Some(ADDRESS), true, [true, true, false, false]),
            ("mira", Some(both.as_str()), true, [true, true, false, false]),
            ("mira", Some(ADDRESS), false, [true, false, true, false]),
            ("mira", Some(route.as_str()), true, [true, false, true, false]),
            ("mira", Some("disable"), true, [false, false, true, false]),
            ("mira", Some(""), true, [false, false, true, false]),
            ("mira", None, true, [false, false, false, true]),
            ("DEFAULT", Some("disable"), false, [false; 4]),
            ("mira.4f3c2a10", Some(ADDRESS), false, [false; 4]),
        ] {
            let mut files = UserFiles::default();
            files.add(name, text, is_of_pivpn);
            let found = [
                files.with_address.contains(name),
                files.from_pivpn.contains(name),
                files.has_rules,
                files.is_incomplete,
            ];
            assert_eq!(found, expected, "{name} {text:?} {is_of_pivpn}");
        }
    }
}
