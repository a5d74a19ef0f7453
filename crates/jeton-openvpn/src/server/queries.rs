//! What follows from the options of a server. Pure.

use std::path::PathBuf;

use jeton_core::profile::Passwords;

use super::ConfigLine;
use super::argument::Located;
use super::key_check::is_gate;
use super::value::{
    ControlChannelKey, ControlChannelKind, CrlVerify, DirectoryName, VpnProtocol, VpnServer,
};

impl VpnServer {
    /// Returns the name of the server's file, such as `server.conf`.
    pub fn name(&self) -> String {
        self.file.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns `true` if the server was running in a container when it was read.
    pub const fn runs_in_container(&self) -> bool {
        self.mounted_at.is_some() && self.process.is_some()
    }

    /// Returns `true` if the server listens on this TCP port.
    pub fn has_tcp_port(&self, port: u16) -> bool {
        self.listeners
            .iter()
            .any(|listener| listener.protocol == VpnProtocol::Tcp && listener.public_port() == port)
    }

    /// Returns `true` if the server has no CA, and lists the fingerprints of its clients instead.
    pub const fn trusts_only_fingerprints(&self) -> bool {
        self.ca.is_none() && self.ca_directory.is_none() && self.peer.fingerprints.is_some()
    }

    /// Returns the line that lets several people connect with one certificate.
    pub fn sharing_line(&self) -> Option<&ConfigLine> {
        self.duplicate_cn.as_ref().or(self.login.username_as_common_name.as_ref())
    }

    /// Returns the line by which the server may refuse a certificate for its name alone.
    pub fn name_check(&self) -> Option<&ConfigLine> {
        let name = self.peer.x509_name.as_ref().map(|name| &name.place);
        let plugin = self.login.unknown_plugin.as_ref().map(|plugin| &plugin.place);
        self.peer.script.as_ref().or(name).or(plugin)
    }

    /// Returns where this machine has a path that the running server opens.
    pub(crate) fn path_while_running(&self, path: &str) -> PathBuf {
        match &self.chroot {
            Some(jail) => jail.value.join(path.trim_start_matches('/')),
            None => self.directory.join(path),
        }
    }

    /// Returns the path by which a line of the configuration names the new `file` in the server's
    /// directory, whatever directory the server is started in. The path is absolute, except after
    /// `chroot`, which also changes the working directory to the new root. Returns `None` unless the
    /// server is known to see such a file.
    pub fn name_for(&self, file: &str) -> Option<PathBuf> {
        match &self.directory_name {
            DirectoryName::Unknown => None,
            _ if self.chroot.is_some() => Some(file.into()),
            DirectoryName::Same => Some(self.directory.join(file)),
            DirectoryName::InContainer(dir) => Some(dir.join(file)),
        }
    }

    /// Returns the file of `crl-verify FILE`.
    pub fn crl_file(&self) -> Option<&PathBuf> {
        match &self.crl.as_ref()?.value {
            CrlVerify::File(file) => Some(file),
            CrlVerify::Directory(_) | CrlVerify::Inline(_) => None,
        }
    }

    /// Returns the control channel key of this kind.
    pub fn control_key(&self, kind: ControlChannelKind) -> Option<&ControlChannelKey> {
        self.control_keys.iter().find(|key| key.kind == kind)
    }

    /// Returns `true` if `tls-crypt-v2-verify` calls `jeton gate`, or a script with `jeton` and
    /// `gate` in its path, and `script-security` allows that.
    pub fn asks_gate(&self) -> bool {
        self.gate.command.as_ref().is_some_and(|command| is_gate(&command.value))
            && self.gate.script_security.as_ref().is_some_and(|level| level.value >= 2)
    }

    /// Returns the program of the administrator's `tls-crypt-v2-verify`, unless that is a gate.
    pub fn own_key_check(&self) -> Option<Located<&str>> {
        let own = self.gate.own_command.as_ref().filter(|own| !is_gate(&own.value))?;
        Some(Located { value: own.value.first()?.as_str(), place: own.place.clone() })
    }

    /// Returns what `profiles.passwords` should be. An unknown plugin counts as checking passwords.
    pub const fn passwords(&self) -> Passwords {
        let login = &self.login;
        if login.checker.is_none() && login.unknown_plugin.is_none() {
            Passwords::None
        } else if login.certificate_optional.is_some() {
            Passwords::Asked
        } else {
            Passwords::AskedWithCertificate
        }
    }
}
