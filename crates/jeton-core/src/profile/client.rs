//! The options of a client's profile as OpenVPN 2 reads them. `jeton_openvpn::client` says what they mean.
//! Pure.

use zeroize::Zeroizing;

use super::server::syntax::{ConfigOption, key_direction, readable_options};
use super::tls_crypt_v2::ServerKey;

/// The lines and blocks of a profile, in their order.
#[doc(hidden)]
pub struct ClientOptions(Vec<ConfigOption>);

impl ClientOptions {
    /// Parses a profile. Skips the lines that OpenVPN 2 cannot read, which the lint reports.
    #[doc(hidden)]
    pub fn parse(text: &str) -> Self {
        Self(readable_options(text))
    }

    #[doc(hidden)]
    pub fn as_slice(&self) -> &[ConfigOption] {
        &self.0
    }

    /// Adds a block, such as the content of a file that the profile names.
    #[doc(hidden)]
    pub fn add_block(&mut self, name: &str, body: Zeroizing<String>) {
        self.0.push(ConfigOption::new_block(name, body));
    }

    /// Returns the name and the arguments of each line that has one of `names`.
    #[doc(hidden)]
    pub fn all(&self, names: &[&str]) -> Vec<(&str, Vec<&str>)> {
        self.0
            .iter()
            .filter(|option| !option.is_inline && names.contains(&option.name()))
            .map(|option| (option.name(), option.args().collect()))
            .collect()
    }

    /// Returns the arguments of the last line that has one of `names`. OpenVPN uses that line.
    #[doc(hidden)]
    pub fn last(&self, names: &[&str]) -> Option<Vec<&str>> {
        self.all(names).pop().map(|(_, args)| args)
    }

    /// Returns the first argument of the last line that has one of `names`.
    #[doc(hidden)]
    pub fn value(&self, names: &[&str]) -> Option<&str> {
        self.last(names)?.first().copied()
    }

    /// Returns the body of the last block `name`.
    #[doc(hidden)]
    pub fn block(&self, name: &str) -> Option<&str> {
        let block = self.0.iter().rfind(|option| option.is_inline && option.name() == name)?;
        Some(block.value())
    }

    /// Returns `true` if the profile has `name` as a line or a block.
    #[doc(hidden)]
    pub fn has(&self, name: &str) -> bool {
        self.0.iter().any(|option| option.name() == name)
    }

    /// Returns the direction of the `tls-auth` key.
    #[doc(hidden)]
    pub fn key_direction(&self) -> Option<u8> {
        key_direction(&self.0)?.parse().ok()
    }

    /// Returns whether the profile's tls-crypt-v2 key was made from the server key in `server_pem`;
    /// `None` if either key is missing.
    #[doc(hidden)]
    pub fn has_key_made_from(&self, server_pem: &str) -> Option<bool> {
        ServerKey::from_pem(server_pem)?.has_wrapped(self.block("tls-crypt-v2")?)
    }
}
