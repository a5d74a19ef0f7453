//! Which files and settings a member takes from the node that it follows.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::x509::Certificate;
use jeton_service::certificates::ca::{CaError, CertificateAuthority};
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::{Config, ProfilesConfig, is_common_setting};
use jeton_service::peers::node_files::{
    CA_CERTIFICATE, Difference, FileSources, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, ReferenceNode,
    TEMPLATE,
};
use zeroize::Zeroizing;

use super::settings_file::{self, SettingChange};
use crate::setup::layout::Layout;

/// The most changed lines of a template that a plan shows.
const LINES_SHOWN: usize = 40;

/// What changes, and what jeton leaves to the administrator.
#[derive(Default)]
pub(super) struct FileChanges {
    files: Vec<(PathBuf, Zeroizing<Vec<u8>>)>,
    pub(super) settings: Vec<SettingChange>,
    pub(super) steps: Vec<String>,
    pub(super) left: Vec<String>,
}

/// This node, and the node that it follows.
pub(super) struct NodePair<'a> {
    pub(super) layout: &'a Layout,
    pub(super) config: &'a Config,
    pub(super) own: &'a FileSources,
    pub(super) reference: &'a ReferenceNode,
}

impl FileChanges {
    pub(super) fn new(nodes: &NodePair<'_>, differences: &[Difference]) -> Self {
        let mut changes = Self::default();
        let other = &nodes.reference.address;
        // The files beside a VPN server are made for that server.
        let is_free = !nodes.own.has_server;
        for difference in differences {
            match difference {
                Difference::MissingKeys(_) | Difference::ExtraKeys(_) => {}
                Difference::File { own, wanted } => {
                    if !(is_free && changes.take_file(nodes, *own, *wanted)) {
                        let title = own.or(*wanted).map_or("file", |file| file.title);
                        changes.left.push(format!("The {title} differs from that of {other}."));
                    }
                }
                Difference::Settings(names) if is_free => {
                    for name in names.iter().filter(|name| is_common_setting(name)) {
                        changes
                            .set(name, nodes.reference.files.digests.settings.get(name).cloned());
                    }
                }
                Difference::Settings(_) | Difference::Source => {
                    changes.left.push(format!("[profiles] differs from that of {other}."));
                }
            }
        }
        if is_free {
            changes.take_newer_certificate(nodes);
        }
        changes
    }

    fn set(&mut self, name: &str, value: Option<serde_json::Value>) {
        let change = (name.to_owned(), value);
        self.steps.push(settings_file::describe(&change));
        self.settings.push(change);
    }

    /// Plans to replace the file `own` by `wanted`. Returns `false` if jeton cannot do that.
    fn take_file(
        &mut self,
        nodes: &NodePair<'_>,
        own: Option<&NodeFile>,
        wanted: Option<&NodeFile>,
    ) -> bool {
        let Some(wanted) = wanted else {
            own.iter().for_each(|own| self.set(own.setting, None));
            return true;
        };
        let Some(content) = nodes.content(wanted) else { return false };

        // A file outside jeton's directory belongs to the administrator, and stays as it is.
        let named = own.and_then(|own| nodes.own.path(own));
        let kept = named.filter(|path| nodes.is_in_own_directory(path));
        let path = kept.map_or_else(|| nodes.layout.path(wanted.place), Path::to_owned);
        let lines =
            if *wanted == TEMPLATE { changed_lines(named, &content) } else { String::new() };
        let (title, other) = (wanted.title, &nodes.reference.address);
        self.steps.push(format!("write the {title} of {other} to {}{lines}", path.display()));

        if let Some(own) = own.filter(|own| *own != wanted) {
            self.set(own.setting, None);
        }
        if own != Some(wanted) || kept.is_none() {
            let value = kept.map_or(Some(wanted.place), |path| relative(path, &nodes.layout.dir));
            self.set(wanted.setting, value.map(Into::into));
        }
        if *wanted == CA_CERTIFICATE && has_other_key(nodes.config, &content) {
            self.steps.push("no longer sign here: this node has the key of another CA".to_owned());
            self.set("profiles.ca_key", None);
        }
        self.files.push((path, content));
        true
    }

    /// Plans to take a renewed certificate of the links, if jeton keeps this node's.
    fn take_newer_certificate(&mut self, nodes: &NodePair<'_>) {
        let pair = [&LINKS_CERTIFICATE, &LINKS_KEY].map(|file| {
            let path = nodes.own.path(file).filter(|path| nodes.is_in_own_directory(path))?;
            Some((path.to_owned(), nodes.content(file)?))
        });
        let [Some(certificate), Some(key)] = pair else { return };
        let own = input::bytes(&certificate.0, input::KEY_MAX).unwrap_or_default();
        if certificate.0 != key.0 && is_better(&certificate.1, &own) {
            self.steps.push(format!(
                "write the newer certificate of the links of {}, and its secret key, to {}",
                nodes.reference.address,
                durable::parent(&key.0).display()
            ));
            // The key is first, so that a repeated run still finds the old certificate.
            self.files.extend([key, certificate]);
        }
    }

    /// Writes the files. Each old one stays beside the new one, as `NAME.old`.
    pub(super) fn write_files(&self) -> Result<(), Failure> {
        for (path, content) in &self.files {
            let write = || {
                if let Ok(old) = input::bytes(path, input::KEY_MAX) {
                    durable::replace(&with_suffix(path, ".old"), 0o600, &old)?;
                }
                durable::create_dirs(durable::parent(path), 0o700)?;
                durable::update(path, 0o600, content)
            };
            write().map_err(Failure::cannot("write", path, "run this as root"))?;
        }
        Ok(())
    }
}

impl NodePair<'_> {
    fn content(&self, file: &NodeFile) -> Option<Zeroizing<Vec<u8>>> {
        self.reference.files.files.get(file.setting)?.bytes().filter(|bytes| !bytes.is_empty())
    }

    fn is_in_own_directory(&self, path: &Path) -> bool {
        let dirs = (durable::parent(path).canonicalize(), self.layout.dir.canonicalize());
        matches!(dirs, (Ok(dir), Ok(own)) if dir.starts_with(&own))
            && !path.is_symlink()
            && relative(path, &self.layout.dir).is_some()
    }
}

/// Returns `path` as a setting in `dir` has it.
fn relative<'a>(path: &'a Path, dir: &Path) -> Option<&'a str> {
    path.strip_prefix(dir).unwrap_or(path).to_str()
}

pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Returns `true` if this node signs with a key that does not belong to the CA `certificate`.
fn has_other_key(config: &Config, certificate: &[u8]) -> bool {
    let Some(ProfilesConfig::Issue { ca_key: Some(key), .. }) = &config.profiles else {
        return false;
    };
    let read = || {
        let file = tempfile::NamedTempFile::new().ok()?;
        fs::write(file.path(), certificate).ok()?;
        let passphrase = PassphraseArgs::default().read().ok()?;
        Some(CertificateAuthority::read(file.path(), key, passphrase.as_str(), SystemClock.now()))
    };
    matches!(read(), Some(Err(CaError::OtherKey { .. })))
}

/// Returns `true` if the certificate `new` is from a CA and `old` is not, or else is valid longer.
fn is_better(new: &[u8], old: &[u8]) -> bool {
    let rank = |pem| {
        let leaf = Certificate::parse_pem(pem).flatten().next()?;
        Some((!leaf.is_self_issued(), leaf.not_after()))
    };
    rank(new) > rank(old)
}

/// Returns the lines that only the old or only the `new` template has, each on a line of its own.
fn changed_lines(old: Option<&Path>, new: &[u8]) -> String {
    let old = old.and_then(|path| input::bytes(path, input::KEY_MAX).ok()).unwrap_or_default();
    let [old, new] = [old.as_slice(), new].map(shown_lines);
    let only = |mark: char, one: &[String], other: &[String]| -> Vec<String> {
        let lines = one.iter().filter(|line| !other.contains(line));
        lines.map(|line| format!("\n    {mark} {line}")).collect()
    };

    let mut lines = [only('-', &old, &new), only('+', &new, &old)].concat();
    if lines.len() > LINES_SHOWN {
        let more = lines.split_off(LINES_SHOWN).len();
        lines.push(format!("\n    and {more} more"));
    } else if lines.is_empty() {
        lines.push("\n    (only the order of its lines, or an inline block, changes)".to_owned());
    }
    lines.concat()
}

/// Returns the lines of a template without those of inline blocks, which may hold secrets.
fn shown_lines(template: &[u8]) -> Vec<String> {
    let mut is_inside = false;
    let mut lines = Vec::new();
    for line in String::from_utf8_lossy(template).lines().map(str::trim) {
        if line.starts_with('<') && !line.ends_with("connection>") {
            is_inside = !line.starts_with("</");
            lines.push(line.to_owned());
        } else if !is_inside && !line.is_empty() {
            lines.push(line.to_owned());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_changed_lines_of_a_template_but_no_key() {
        let old = tempfile::NamedTempFile::new().unwrap();
        fs::write(&old, "client\r\nremote a\r\n<tls-crypt>\r\n0a0a\r\n</tls-crypt>\r\n").unwrap();
        let changed = |new: &str| changed_lines(Some(old.path()), new.as_bytes());
        let key = "<tls-crypt>\n0b0b\n</tls-crypt>\n";
        assert_eq!(
            changed(&format!("client\nremote b\n{key}")),
            "\n    - remote a\n    + remote b"
        );
        assert!(changed(&format!("client\nremote a\n{key}")).contains("an inline block"));
        let connection = format!("client\nremote a\n{key}<connection>\nremote c\n</connection>");
        assert!(changed(&connection).contains("+ remote c"));
    }
}
