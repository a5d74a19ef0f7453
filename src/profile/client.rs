//! The options of a client's configuration, for comparing it with a server's. Pure.

use zeroize::Zeroizing;

use super::document::{ItemKind, OvpnDocument};
use super::tls_crypt_v2::ServerKey;

/// The port of a `remote` that names none.
const PORT: &str = "1194";

/// The options of a profile, or of one of its `<connection>` blocks.
#[derive(Default)]
pub(crate) struct ClientOptions {
    /// The name and the arguments of each.
    lines: Vec<(String, Vec<Zeroizing<String>>)>,
    blocks: Vec<(String, Zeroizing<String>)>,
    connections: Vec<Self>,
}

/// An address that a client tries.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct ClientRemote {
    pub(crate) host: String,
    /// `None` for the name of a service.
    pub(crate) port: Option<u16>,
    /// As the profile spells it, such as `tcp4-client`.
    pub(crate) protocol: String,
}

impl ClientRemote {
    pub(crate) fn is_tcp(&self) -> bool {
        self.protocol.starts_with("tcp")
    }
}

impl ClientOptions {
    pub(crate) fn parse(text: &str) -> Self {
        let mut options = Self::flat(text);
        let connections = options.blocks.iter().filter(|(name, _)| name == "connection");
        options.connections = connections.map(|(_, body)| Self::flat(body)).collect();
        options
    }

    fn flat(text: &str) -> Self {
        let mut options = Self::default();
        for item in OvpnDocument::parse(text).items {
            match item.kind {
                ItemKind::Directive(line) => {
                    let args = line.args().map(|word| word.to_owned().into()).collect();
                    options.lines.push((line.name().to_owned(), args));
                }
                ItemKind::Block { name, body } => options.add_block(name, body.to_owned().into()),
                ItemKind::Fault(_) | ItemKind::Meta { .. } | ItemKind::Plain => {}
            }
        }
        options
    }

    /// Adds a block, such as the content of a file that the profile names.
    pub(crate) fn add_block(&mut self, name: &str, body: Zeroizing<String>) {
        self.blocks.push((name.to_owned(), body));
    }

    /// Returns the name and the arguments of each line that has one of `names`.
    pub(crate) fn all(&self, names: &[&str]) -> Vec<(&str, Vec<&str>)> {
        let named = self.lines.iter().filter(|(name, _)| names.contains(&name.as_str()));
        named
            .map(|(name, args)| (name.as_str(), args.iter().map(|arg| arg.as_str()).collect()))
            .collect()
    }

    /// Returns the arguments of the last line that has one of `names`, which is the one that
    /// counts.
    pub(crate) fn last(&self, names: &[&str]) -> Option<Vec<&str>> {
        self.all(names).pop().map(|(_, args)| args)
    }

    /// Returns the first argument of that line.
    pub(crate) fn value(&self, names: &[&str]) -> Option<&str> {
        self.last(names)?.first().copied()
    }

    /// Returns the body of the last block `name`.
    pub(crate) fn block(&self, name: &str) -> Option<&str> {
        self.blocks.iter().rfind(|(found, _)| found == name).map(|(_, body)| body.as_str())
    }

    /// Returns `true` if it has `name` as a line or a block.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.block(name).is_some() || self.last(&[name]).is_some()
    }

    /// Returns `true` if a `<connection>` block has one of `names`.
    pub(crate) fn varies(&self, names: &[&str]) -> bool {
        self.connections.iter().any(|block| names.iter().any(|name| block.has(name)))
    }

    /// Returns the addresses that a client tries.
    pub(crate) fn remotes(&self) -> Vec<ClientRemote> {
        let mut remotes = Vec::new();
        for scope in self.connections.iter().chain([self]) {
            let default = |names: &[&str]| scope.value(names).or_else(|| self.value(names));
            for (_, args) in scope.all(&["remote"]) {
                let arg = |at: usize| args.get(at).copied();
                let port = arg(1).or_else(|| default(&["port", "rport"])).unwrap_or(PORT);
                let protocol = arg(2).filter(|word| word.starts_with(['t', 'u']));
                remotes.push(ClientRemote {
                    host: arg(0).unwrap_or_default().to_owned(),
                    port: port.parse().ok(),
                    protocol: protocol.or_else(|| default(&["proto"])).unwrap_or("udp").to_owned(),
                });
            }
        }
        remotes
    }

    /// Returns whether the tls-crypt-v2 key in `server` has made the client's; `None` if one of
    /// them is missing.
    pub(crate) fn has_key_of(&self, server: &str) -> Option<bool> {
        ServerKey::from_pem(server)?.has_wrapped(self.block("tls-crypt-v2")?)
    }
}
