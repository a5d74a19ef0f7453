//! Text for people, as clients read it: what a node sends may hold what users and other nodes
//! wrote.

use serde::{Deserialize, Deserializer};
use zeroize::Zeroizing;

use crate::text::plain_text::safe_for_terminal;

/// A type that holds text for people.
pub trait Plain: Sized {
    /// Replaces the characters that could steer a terminal.
    fn plain(self) -> Self;
}

/// Deserializes text for people, without the characters that could steer a terminal. For
/// `#[serde(deserialize_with = "plain")]`.
pub fn plain<'de, T, D>(from: D) -> Result<T, D::Error>
where
    T: Deserialize<'de> + Plain,
    D: Deserializer<'de>,
{
    T::deserialize(from).map(Plain::plain)
}

impl Plain for String {
    fn plain(self) -> Self {
        safe_for_terminal(&self).into_owned()
    }
}

impl Plain for Zeroizing<String> {
    fn plain(self) -> Self {
        Self::new(safe_for_terminal(&self).into_owned())
    }
}

impl<T: Plain> Plain for Option<T> {
    fn plain(self) -> Self {
        self.map(T::plain)
    }
}

impl<T: Plain> Plain for Vec<T> {
    fn plain(self) -> Self {
        self.into_iter().map(T::plain).collect()
    }
}
