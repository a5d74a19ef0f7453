//! The files and scripts that the configuration of a VPN server names.

use std::path::{Path, PathBuf};

use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, split_words};
use jeton_openvpn::server::{CrlVerify, GATE_SCRIPT, VpnServer};

/// The options whose command runs before `chroot` takes effect. Source: openvpn(8).
const START_SCRIPTS: [&str; 3] = ["up", "route-up", "iproute"];

/// The other options with a command.
const LATER_SCRIPTS: [&str; 9] = [
    "auth-user-pass-verify",
    "client-connect",
    "client-crresponse",
    "client-disconnect",
    "down",
    "learn-address",
    "route-pre-down",
    "tls-crypt-v2-verify",
    "tls-verify",
];

/// A command that a server runs.
pub(crate) struct ServerScript<'a> {
    pub(crate) option: &'a ConfigOption,
    /// The program, followed by the administrator's program if jeton's script wraps one.
    pub(crate) programs: Vec<PathBuf>,
    /// The remaining words, as paths. They may be secrets.
    arguments: Vec<PathBuf>,
}

/// Returns the commands in the `options` of `server`. Those of a container are out of reach.
pub(crate) fn scripts<'a>(server: &VpnServer, options: &'a OptionList) -> Vec<ServerScript<'a>> {
    if server.mounted_at.is_some() {
        return Vec::new();
    }
    let mut found = Vec::new();
    for name in START_SCRIPTS.into_iter().chain(LATER_SCRIPTS) {
        let Some(option) = options.last(&[name]) else { continue };
        let jail = server.chroot.as_ref().filter(|_| LATER_SCRIPTS.contains(&name));
        let words = split_words(option.value().as_bytes()).unwrap_or_default();
        let mut paths = words.iter().map(|word| match jail {
            Some(root) => root.value.join(word.trim_start_matches('/')),
            None => server.directory.join(word.as_str()),
        });
        let is_wrapper =
            words.first().is_some_and(|first| Path::new(first.as_str()).ends_with(GATE_SCRIPT));
        let programs = paths.by_ref().take(1 + usize::from(is_wrapper)).collect();
        found.push(ServerScript { option, programs, arguments: paths.collect() });
    }
    found
}

/// Returns the files and directories that `server` reads.
pub(crate) fn inputs(server: &VpnServer, options: &OptionList) -> Vec<PathBuf> {
    let mut paths = [server.files.as_slice(), &server.secret_files].concat();
    paths.extend(server.control_keys.iter().map(|key| key.file.clone()));
    for source in [&server.ca, &server.cert, &server.extra_certs].into_iter().flatten() {
        paths.extend(source.value.file().map(Path::to_owned));
    }
    let others = [&server.ca_directory, &server.client_config_dir, &server.pool_file];
    paths.extend(others.into_iter().flatten().map(|path| path.value.clone()));
    if let Some(CrlVerify::File(path) | CrlVerify::Directory(path)) =
        server.crl.as_ref().map(|crl| &crl.value)
    {
        paths.push(path.clone());
    }

    let mut arguments = Vec::new();
    for script in scripts(server, options) {
        paths.extend(script.programs);
        arguments.extend(script.arguments);
    }
    for option in options.all(&["dh", "plugin", "auth-gen-token-secret"]) {
        if !option.is_inline && server.mounted_at.is_none() {
            let words = option.args().flat_map(|whole| whole.split(' ').chain([whole]));
            arguments.extend(words.map(|word| server.directory.join(word)));
        }
    }
    paths.extend(arguments.into_iter().filter(|path| path.is_file()));
    paths
}
