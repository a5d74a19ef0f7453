//! The clients that read profiles.

/// A set of clients. OpenVPN 2 has options that it knows on Windows only.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Clients(u8);

impl Clients {
    /// No client.
    pub const NONE: Self = Self(0);
    /// OpenVPN Connect, and others with the core of OpenVPN 3.
    pub const CONNECT: Self = Self(1);
    const V2_6_WINDOWS: Self = Self(1 << 1);
    const V2_6_OTHERS: Self = Self(1 << 2);
    const V2_7_WINDOWS: Self = Self(1 << 3);
    const V2_7_OTHERS: Self = Self(1 << 4);
    /// OpenVPN 2.6.
    pub const V2_6: Self = Self::V2_6_WINDOWS.and(Self::V2_6_OTHERS);
    /// OpenVPN 2.7.
    pub const V2_7: Self = Self::V2_7_WINDOWS.and(Self::V2_7_OTHERS);
    /// OpenVPN 2.
    pub const V2: Self = Self::V2_6.and(Self::V2_7);
    /// All clients.
    pub const ALL: Self = Self::CONNECT.and(Self::V2);

    /// Returns the clients that are in one of the sets.
    #[must_use]
    pub const fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns the clients that are not in `other`.
    #[must_use]
    pub const fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    /// Returns those that do not run on Windows.
    pub(super) const fn except_on_windows(self) -> Self {
        self.without(Self::V2_6_WINDOWS.and(Self::V2_7_WINDOWS))
    }

    /// Returns `true` if all of `other` are in this set.
    #[must_use]
    pub const fn contain(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Returns their names with a word between them: `OpenVPN Connect or OpenVPN 2.7`.
    #[must_use]
    pub fn names(self, word: &str) -> String {
        self.translated_names(word, "on Windows", "except on Windows")
    }

    /// Does what [`Self::names`] does, with the words of another language.
    #[doc(hidden)]
    pub fn translated_names(self, word: &str, only_windows: &str, not_windows: &str) -> String {
        let form = |windows, others| match (self.contain(windows), self.contain(others)) {
            (true, true) => Some(String::new()),
            (true, false) => Some(format!(" {only_windows}")),
            (false, true) => Some(format!(" {not_windows}")),
            (false, false) => None,
        };
        let old = form(Self::V2_6_WINDOWS, Self::V2_6_OTHERS);
        let new = form(Self::V2_7_WINDOWS, Self::V2_7_OTHERS);
        let versions =
            if old == new { [("2", old), ("", None)] } else { [("2.6", old), ("2.7", new)] };
        let versions = versions
            .into_iter()
            .filter_map(|(version, form)| form.map(|form| format!("OpenVPN {version}{form}")));
        let connect = self.contain(Self::CONNECT).then(|| "OpenVPN Connect".to_owned());
        connect.into_iter().chain(versions).collect::<Vec<_>>().join(&format!(" {word} "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_clients_as_people_know_them() {
        for (clients, names) in [
            (Clients::ALL, "OpenVPN Connect or OpenVPN 2"),
            (Clients::V2, "OpenVPN 2"),
            (Clients::CONNECT.and(Clients::V2_7), "OpenVPN Connect or OpenVPN 2.7"),
            (Clients::V2.except_on_windows(), "OpenVPN 2 except on Windows"),
            (
                Clients::ALL.without(Clients::V2.except_on_windows()),
                "OpenVPN Connect or OpenVPN 2 on Windows",
            ),
            (Clients::V2_6_WINDOWS.and(Clients::V2_7), "OpenVPN 2.6 on Windows or OpenVPN 2.7"),
        ] {
            assert_eq!(clients.names("or"), names);
        }
    }
}
