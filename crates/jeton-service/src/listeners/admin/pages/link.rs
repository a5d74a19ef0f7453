//! The addresses of the pages, and links between them.

use jeton_core::text::percent::{self, Plus};
use jeton_core::token::UserName;
use jeton_core::token::url::SIGN_IN_PATH;

/// A page that the header of each page links to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Section {
    pub(super) name: &'static str,
    pub(super) path: &'static str,
}

pub(super) const OVERVIEW: Section = Section { name: "Overview", path: "/overview" };
pub(super) const USERS: Section = Section { name: "Users", path: "/users" };
pub(super) const TOKENS: Section = Section { name: "Links", path: "/tokens" };
pub(super) const DEVICES: Section = Section { name: "Devices", path: "/downloads" };
pub(super) const ACTIVITY: Section = Section { name: "Activity", path: "/activity" };
pub(super) const NODES: Section = Section { name: "Nodes", path: "/nodes" };
/// Takes the place of [`NODES`] on a single machine.
pub(super) const SERVER: Section = Section { name: "Server", path: "/server" };

/// All sections, in the order of the header.
pub(super) const SECTIONS: [Section; 7] =
    [OVERVIEW, USERS, DEVICES, TOKENS, ACTIVITY, NODES, SERVER];

/// The section that a sign-in leads to if no other was requested.
pub(super) const FIRST: Section = OVERVIEW;

/// The path of the sign-in form.
pub(super) const SIGN_IN: &str = SIGN_IN_PATH;

/// The path that leads to the sign-in provider.
pub(super) const PROVIDER: &str = "/sign-in/provider";

/// Writes `path?key=value&...`, without the keys whose value is empty.
pub(super) fn link(path: &str, query: &[(&str, &str)]) -> String {
    let given = query.iter().filter(|(_key, value)| !value.is_empty());
    let pairs: Vec<_> =
        given.map(|(key, value)| format!("{key}={}", percent::encode(value))).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

/// Returns `address`, a path and query from a request, if it is that of a page, so that a
/// sign-in cannot lead to another site.
pub(super) fn own_address(address: &str) -> Option<&str> {
    let is_text = address.bytes().all(|byte| byte.is_ascii_graphic() && !b"\\#".contains(&byte));
    let path = address.split('?').next().unwrap_or_default();
    let is_page = section_at(path).is_some() || user_at(path).is_some();
    (is_text && is_page).then_some(address)
}

/// Returns the section with this path.
pub(super) fn section_at(path: &str) -> Option<Section> {
    SECTIONS.into_iter().find(|section| section.path == path)
}

/// Returns the user whose page has this percent-encoded path.
pub(super) fn user_at(path: &str) -> Option<UserName> {
    let name = path.strip_prefix(USERS.path)?.strip_prefix('/')?;
    UserName::new(percent::decode(name, Plus::Plus)?).ok()
}

/// What has a page of its own.
pub(super) trait HasPage {
    /// Returns the address of that page.
    fn page(&self) -> String;
}

impl HasPage for UserName {
    fn page(&self) -> String {
        format!("{}/{}", USERS.path, percent::encode(self.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_values_and_leaves_out_empty_ones() {
        assert_eq!(
            link("/tokens", &[("user", "a&b=c d\u{e9}"), ("state", ""), ("x", "1")]),
            "/tokens?user=a%26b%3Dc%20d%C3%A9&x=1"
        );
        assert_eq!(link("/tokens", &[("user", "")]), "/tokens");
    }

    #[test]
    fn accepts_only_addresses_of_pages() {
        for good in ["/users", "/users/a%20b", "/tokens?user=a%20b&state=all", "/nodes"] {
            assert_eq!(own_address(good), Some(good));
        }
        for bad in [
            "",
            "/",
            "//evil.example",
            "/\\evil.example",
            "https://evil.example/users",
            "/users/../x",
            "/users/%2E%2E",
            "/users//evil.example",
            "/users\r\nSet-Cookie: x",
            "/sign-in",
            "/users#signed-in",
            "users",
            "javascript:alert(1)",
        ] {
            assert_eq!(own_address(bad), None, "{bad}");
        }
    }
}
