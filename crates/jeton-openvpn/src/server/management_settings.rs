//! The management sockets that jeton's settings name in place of the servers' own.

use std::path::PathBuf;
use std::str::FromStr;

use jeton_core::profile::server::syntax::ConfigLine;

use super::value::{
    Located, ManagementAddress, ManagementInterface, ManagementPassword, VpnServer,
};

/// One entry of `openvpn.management`; `None` stands for the server's own socket.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ManagementChoice(Option<ManagementAddress>);

impl FromStr for ManagementChoice {
    type Err = &'static str;

    /// Also takes `unix://PATH` and `tcp://HOST:PORT`, as openvpn-auth-oauth2 writes them.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "must be the absolute path of a socket, or HOST:PORT";
        if text.is_empty() {
            return Ok(Self(None));
        }
        let path = text.strip_prefix("unix://").unwrap_or(text);
        if path.starts_with('/') {
            return Ok(Self(Some(ManagementAddress::Unix(path.into()))));
        }

        let address = text.strip_prefix("tcp://").unwrap_or(text);
        let (host, port) = address.rsplit_once(':').ok_or(EXPECTED)?;
        let host = host.trim_matches(['[', ']']).to_owned();
        match port.parse() {
            Ok(port @ 1..) if !host.is_empty() && !host.contains('/') => {
                Ok(Self(Some(ManagementAddress::Tcp { host, port })))
            }
            Ok(_) | Err(_) => Err(EXPECTED),
        }
    }
}

/// The sockets to use, each with the configuration of its server.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ManagementSettings {
    sockets: Vec<(PathBuf, ManagementChoice)>,
    password_file: Option<PathBuf>,
}

impl ManagementSettings {
    /// Pairs `servers` and `sockets` in their order.
    pub fn new(
        servers: &[PathBuf],
        sockets: Vec<ManagementChoice>,
        password_file: Option<PathBuf>,
    ) -> Result<Self, &'static str> {
        if !sockets.is_empty() && sockets.len() != servers.len() {
            return Err(
                "must have one entry for each server; \"\" stands for a server's own socket",
            );
        }
        Ok(Self { sockets: servers.iter().cloned().zip(sockets).collect(), password_file })
    }

    /// Returns the file with the password of these sockets.
    pub fn password_file(&self) -> Option<&std::path::Path> {
        self.password_file.as_deref()
    }

    /// Returns `server` with the socket that the settings name for it.
    pub fn apply_to(&self, mut server: VpnServer) -> VpnServer {
        let is_own =
            |file: &PathBuf| std::path::absolute(file).is_ok_and(|file| file == server.file);
        let named = self.sockets.iter().find(|(file, _)| is_own(file));
        if let Some((_, ManagementChoice(Some(address)))) = named {
            let value = ManagementInterface {
                address: address.clone(),
                password: self.password_file.clone().map(ManagementPassword::File),
                connects_out: false,
                is_reserved: false,
                is_from_settings: true,
                client_user: None,
                client_group: None,
            };
            server.management = Some(Located { value, place: ConfigLine::default() });
        }
        server
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_a_path_or_a_host_and_a_port() {
        let tcp = |host: &str| Some(ManagementAddress::Tcp { host: host.to_owned(), port: 9001 });
        for (text, expected) in [
            ("", None),
            ("unix:///run/a:1", Some(ManagementAddress::Unix("/run/a:1".into()))),
            ("tcp://localhost:9001", tcp("localhost")),
            ("[::1]:9001", tcp("::1")),
        ] {
            assert_eq!(text.parse(), Ok(ManagementChoice(expected)));
        }
        for text in ["a.sock", "9001", ":9001", "host:0", "http://host:80", "host 9001"] {
            assert!(text.parse::<ManagementChoice>().is_err(), "{text}");
        }
    }
}
