//! How profiles get the key of a server's control channel.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::profile::TlsKeyKind;
use jeton_core::profile::server::syntax::parse_options;
use jeton_openvpn::server::{ControlChannelKey, ControlChannelKind, VpnServer, key_digest};
use zeroize::Zeroizing;

/// Where profiles get the key from.
pub(super) enum KeySupply {
    /// A setting names this file of the server.
    File(PathBuf),
    /// A setting names a copy with this text.
    Copy(Zeroizing<String>),
    /// The template contains the key: the setting for `tls-auth` would add a direction.
    Template(Zeroizing<String>),
}

impl KeySupply {
    /// Returns the digest of the key, if the key can be read.
    pub(super) fn digest(&self) -> Option<String> {
        match self {
            Self::File(file) => key_digest(&input::pem(file, input::KEY_MAX).ok()?),
            Self::Copy(key) | Self::Template(key) => key_digest(key),
        }
    }

    /// Returns the key, if the template must contain it.
    pub(super) fn for_template(&self) -> Option<&str> {
        match self {
            Self::Template(key) => Some(key),
            Self::File(_) | Self::Copy(_) => None,
        }
    }
}

/// Decides where profiles get the server's key from; `None` if the server has no key. The packaged
/// service never reads the server's configuration, and no node reads a file with other secrets.
pub(super) fn supply(
    server: &VpnServer,
    pki: &Path,
    is_service: bool,
) -> Result<Option<KeySupply>, Failure> {
    let Some(key) = server.control_keys.first() else { return Ok(None) };

    // The configuration of a container has other paths.
    let name = key.file.file_name().unwrap_or_default();
    let near = [key.file.clone(), server.file.with_file_name(name), pki.join(name)];
    let file = near.into_iter().find(|path| path.is_file()).unwrap_or_else(|| key.file.clone());
    if key.kind == ControlChannelKind::Auth && key.direction.is_none() {
        return Ok(Some(KeySupply::Template(read(key, &file)?)));
    }

    let is_inline = key.inline_digest.is_some();
    let is_hidden = is_service && (is_inline || is_in_a_home(&file));
    let is_mixed =
        is_inline && (server.secret_files.contains(&file) || !has_one_key_in_plain_text(&file));
    if is_hidden || is_mixed {
        return Ok(Some(KeySupply::Copy(read(key, &file)?)));
    }
    Ok(Some(KeySupply::File(file)))
}

/// Returns `true` for a path that the packaged service cannot see (`ProtectHome`).
pub(super) fn is_in_a_home(path: &Path) -> bool {
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    ["/home", "/root", "/run/user"].iter().any(|home| path.starts_with(home))
}

fn has_one_key_in_plain_text(file: &Path) -> bool {
    input::secret(file, input::SETTINGS_MAX).is_ok_and(|text| {
        let mut starts = text.lines().filter(|line| line.contains("-----BEGIN OpenVPN"));
        starts.next().is_some_and(|line| line.starts_with('-')) && starts.next().is_none()
    })
}

/// Returns the key alone, in PEM.
pub(super) fn read(key: &ControlChannelKey, file: &Path) -> Result<Zeroizing<String>, Failure> {
    let hint = format!("correct `{}` in {}", key.kind, key.place);
    let bytes =
        input::bytes(file, input::LIST_MAX).map_err(Failure::cannot("read", file, &hint))?;

    let options = match key.inline_digest {
        Some(_) => parse_options(&bytes, file).unwrap_or_default(),
        None => Vec::new(),
    };
    let block = options.iter().find(|option| option.place.line == key.place.line);
    let whole = Zeroizing::new(String::from_utf8_lossy(&bytes).into_owned());
    let text = block.map_or(whole.as_str(), |block| block.value());

    // OpenVPN accepts a key that is indented, as templates of configuration tools leave it.
    let mut plain = Zeroizing::new(String::with_capacity(text.len() + 1));
    plain.extend(text.lines().flat_map(|line| [line.trim(), "\n"]));

    let kind = match key.kind {
        ControlChannelKind::Auth | ControlChannelKind::Crypt => TlsKeyKind::Crypt,
        ControlChannelKind::CryptV2 => TlsKeyKind::CryptV2Server,
    };
    let missing = || Failure::say(format!("{} contains no TLS key", file.display()), &hint);
    kind.key_in(&plain).ok_or_else(missing)
}
