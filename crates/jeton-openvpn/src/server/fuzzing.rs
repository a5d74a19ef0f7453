//! What must hold for any configuration of a server: for the fuzzer and its seeds.

use std::io::{self, ErrorKind};
use std::path::Path;

use jeton_core::profile::ProfileError;
use jeton_core::profile::server::option_list::{OptionList, ServerError};
use zeroize::Zeroizing;

use super::paths::PathMapping;
use super::value::VpnServer;
use super::{known, read};

/// It stands for a private key, which each input has in two places before its own lines.
const SECRET: &str = "c2VjcmV0IG9mIHRoZSBzZXJ2ZXI";

/// Any bytes are read, or refused by a line that they have. The value has no secret and only
/// absolute paths, and is read back as it was published.
pub fn server_config(data: &[u8]) {
    let key = format!("-----BEGIN PRIVATE KEY-----\n{SECRET}\n-----END PRIVATE KEY-----\n");
    let first = format!("tls-server\n<key>\n{key}</key>\n<cert>\n{key}</cert>\nconfig input\n");
    let mut files = |path: &Path| match path.to_str() {
        Some("/vpn/server.conf") => Ok(Zeroizing::new(first.as_bytes().to_vec())),
        Some("/vpn/input") => Ok(Zeroizing::new(data.to_vec())),
        _ => {
            let source = io::Error::from(ErrorKind::NotFound);
            Err(ProfileError::Io { path: path.to_owned(), source })
        }
    };
    let server =
        OptionList::read_with(Path::new("/vpn/server.conf"), &mut files).and_then(|mut list| {
            known::sift(&mut list.options)?;
            Ok(read::interpret(&list, PathMapping::Same)?)
        });
    let shown = match server {
        Ok(server) => {
            assert!(!server.listeners.is_empty() && server.directory.is_absolute());
            assert!(server.crl_file().is_none_or(|file| file.is_absolute()));
            let published = serde_json::to_string(&server).unwrap_or_default();
            assert_eq!(serde_json::from_str::<VpnServer>(&published).ok(), Some(server));
            published
        }
        Err(ServerError::Line(refused)) if refused.place.file.ends_with("input") => {
            assert!((1..=data.split(|byte| *byte == b'\n').count()).contains(&refused.place.line));
            refused.to_string()
        }
        Err(error) => error.to_string(),
    };
    assert!(!shown.contains(SECRET) || String::from_utf8_lossy(data).contains(SECRET));
}
