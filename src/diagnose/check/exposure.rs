//! Warns of files of profiles that other users can read or change.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::account::Account;
use jeton_core::os::file_access::{check_writers, is_readable_by_others};
use jeton_core::problem::Problem;
use jeton_core::profile::PkiLayout;
use jeton_core::text::shell;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig};

/// Returns the warnings: one for all files with private keys that others can read, and one for each
/// place where others can change what goes into profiles.
pub(super) fn warnings(config: &Config) -> Vec<Problem> {
    let (secret, public) = match &config.profiles {
        None => return Vec::new(),
        Some(ProfilesConfig::EasyRsa { pki, template, control_key, fingerprints, .. }) => {
            let pki = PkiLayout::new(pki);
            let mut secret = files(&pki.private(), "key");
            secret.extend(control_key.as_ref().map(|key| key.path().to_owned()));
            let mut public = vec![template.clone()];
            match fingerprints {
                Some(server) => public.push(server.clone()),
                None => public.extend([pki.index(), pki.ca_certificate()]),
            }
            (secret, public)
        }
        Some(ProfilesConfig::Issue { ca_cert, ca_key, template, control_key, .. }) => {
            let control_key = control_key.as_ref().map(|key| key.path().to_owned());
            let secret = ca_key.clone().into_iter().chain(control_key).collect();
            (secret, vec![ca_cert.clone(), template.clone()])
        }
        Some(ProfilesConfig::Directory { root, .. }) => {
            let mut secret = files(root, "ovpn");
            for dir in entries(root).filter(|path| path.is_dir()) {
                secret.extend(files(&dir, "ovpn"));
            }
            (secret, Vec::new())
        }
    };
    let users = trusted_users(config);
    let mut warnings: Vec<_> = readable(&secret, &users, config).into_iter().collect();
    for path in secret.iter().chain(&public) {
        let Err(error) = check_writers(path, &users) else { continue };
        let warning = Problem::warning(error.to_string()).about_setting("profiles");
        // Many files have the same directory above them.
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    warnings
}

/// Returns the users of the node, and the users who control the VPN anyway: the server's own
/// user, and the owners of its configuration and of the key of its PKI.
fn trusted_users(config: &Config) -> Vec<u32> {
    let mut owned = config.openvpn.config.clone();
    if let Some(ProfilesConfig::EasyRsa { pki, .. }) = &config.profiles {
        owned.push(PkiLayout::new(pki).ca_key());
    }
    let owners = owned.iter().filter_map(|path| Some(path.metadata().ok()?.uid()));
    let names = config.openvpn.config.iter().filter_map(|file| VpnServer::read(file).ok()?.user);
    // Other services run as `nobody`, too.
    let names = names.filter(|name| name.value != "nobody");
    let running = names.filter_map(|name| Some(Account::after_change(&name.value, None)?.user));
    config.users().into_iter().chain(owners).chain(running).collect()
}

fn readable(secret: &[PathBuf], users: &[u32], config: &Config) -> Option<Problem> {
    let mut open = secret.iter().filter(|path| is_readable_by_others(path, users));
    let first = open.next()?;
    let more = match open.count() {
        0 => String::new(),
        more => format!(" and {more} more with private keys"),
    };
    // `chmod` also takes the access of the node's user away.
    let is_granted = config
        .users()
        .iter()
        .any(|user| *user != 0 && first.metadata().is_ok_and(|data| data.uid() != *user));
    let grant = if is_granted { " && jeton config grant" } else { "" };

    let cause = format!("other users can read {}{more}", first.display());
    let remedy = format!("chmod go= {}{grant}", shell::path(first));
    Some(Problem::warning(cause).with_remedy(remedy).about_setting("profiles"))
}

/// Returns the files in `dir` with this extension.
fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let has_extension = |path: &PathBuf| path.extension().is_some_and(|found| found == extension);
    entries(dir).filter(has_extension).collect()
}

/// Returns what is in `dir`; nothing if it cannot be read, which is reported elsewhere.
fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(dir).into_iter().flatten().filter_map(|entry| Some(entry.ok()?.path()))
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use jeton_service::node::config::Environment;

    use super::*;
    use crate::test_machine::{ISSUE, Machine};

    fn mode(path: &Path, mode: u32) {
        fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    }

    #[test]
    fn warns_of_private_keys_and_templates_that_others_can_read_or_change() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().canonicalize().unwrap();
        mode(&dir, 0o755);
        for name in ["pki/private", "pki/issued"] {
            fs::create_dir_all(dir.join(name)).unwrap();
        }
        let names = ["pki/private/alice.key", "pki/private/bob.key", "pki/index.txt", "template"];
        for name in names {
            fs::write(dir.join(name), "").unwrap();
            mode(&dir.join(name), 0o600);
        }
        for name in ["pki", "pki/private"] {
            mode(&dir.join(name), 0o755);
        }
        let text = "[profiles]\nsource = \"easy-rsa\"\npki = \"pki\"\ntemplate = \"template\"";
        let found = || {
            let environment = Environment::default();
            let (config, _) = Config::parse(text, &environment, &dir.join("jeton.toml"));
            warnings(&config).iter().map(Problem::to_string).collect::<Vec<_>>()
        };
        assert_eq!(found(), [""; 0]);
        mode(&dir.join(names[0]), 0o644);
        mode(&dir.join(names[1]), 0o604);
        let [warning] = found().try_into().unwrap();
        assert!(warning.contains("other users can read") && warning.contains("and 1 more"));
        // A closed directory protects them.
        mode(&dir.join("pki/private"), 0o700);
        assert_eq!(found(), [""; 0]);
        for name in ["pki/index.txt", "template", "pki/private"] {
            let before = dir.join(name).metadata().unwrap().permissions();
            mode(&dir.join(name), 0o702);
            let [warning] = found().try_into().unwrap();
            assert!(warning.contains("other users can write to") && warning.contains(name));
            fs::set_permissions(dir.join(name), before).unwrap();
        }
    }

    #[test]
    fn warns_of_the_open_keys_of_each_source() {
        let directory = "[profiles]\nsource = 'directory'\nroot = 'profiles'";
        let with_key = format!("{ISSUE}tls_crypt = 'tls.key'");
        for (text, name, warns) in [
            (ISSUE, "ca/ca.key", true),
            (ISSUE, "ca/ca.crt", false),
            (&with_key, "tls.key", true),
            (directory, "profiles/mira.ovpn", true),
            (directory, "profiles/mira/autologin.ovpn", true),
            (directory, "profiles/README", false),
        ] {
            let machine = Machine::new();
            machine.write(&format!("node/{name}"), "");
            let found: String =
                warnings(&machine.config(text)).iter().map(Problem::to_string).collect();
            assert_eq!(found.contains("other users can read"), warns, "{name}");
        }
    }
}
