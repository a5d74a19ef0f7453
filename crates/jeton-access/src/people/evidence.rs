//! What the view is built from.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use jeton_api::names::NamesByWords;
use jeton_core::profile::DownloadName;
use jeton_core::token::{TokenId, UnixSeconds, UserName};
use jeton_ledger::{
    CertificateKey, DeviceOrigin, DownloadRecord, PkiRecord, PkiSerial, ProfileChange, State,
    TokenUse, UserSettings,
};
use jeton_openvpn::findings::{PkiAcceptance, RefusedCas};
use jeton_openvpn::pki::PkiIndex;

use super::older::OlderCertificates;

/// About how many links can be read in their order in the time that it takes to look up one.
const LINKS_PER_LOOKUP: usize = 8;

/// So few links are always looked up. Either way is quick, and small ledgers then take the usual path.
pub(super) const LOOKUPS_MAX: usize = 100;

/// Everything that jeton knows about users at one moment.
pub struct Evidence<'a> {
    pub now: UnixSeconds,
    pub scope: ViewScope,
    /// The users to build the view of; `None` for all.
    pub(crate) selection: Option<&'a SelectedUsers>,
    pub state: &'a State,
    /// With a selection, these have only its users, and so has `profile_users`.
    pub(crate) pkis: &'a [PkiIndex],
    /// The names that have had a certificate of a PKI, whether or not the view covers them.
    pub(crate) names_in_pki: Arc<NamesByWords>,
    pub(crate) older: Arc<OlderCertificates>,
    pub clients: &'a ClientNames,
    /// The users that the source of profiles lists.
    pub(crate) profile_users: &'a [UserName],
    /// Whether each device gets a certificate, so that any user can have a profile.
    pub serves_any_user: bool,
    /// Whether jeton's certificates have the user's name as their common name.
    pub(crate) has_plain_names: bool,
    pub(crate) refused_cas: &'a RefusedCas,
    pub(crate) acceptance: &'a PkiAcceptance,
    /// Returns why the profile of a user's device no longer fits the servers.
    pub(crate) profile_change: &'a dyn Fn(&UserName, &DeviceOrigin) -> Option<ProfileChange>,
    /// Returns the last connection that the node has saved from `gate.status`, by a device's name.
    pub(crate) saved_sighting: &'a dyn Fn(&str) -> Option<UnixSeconds>,
}

/// How much of the view to build.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ViewScope {
    /// Leaves out the links, of which a ledger may have millions.
    Devices,
    Everything,
}

/// Whom a view has to cover.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ViewOf {
    All,
    /// The users who have these names, or devices of these names, and the users with related names.
    /// Only the latter may lack a connection under a login that is not their name.
    Names(Vec<String>),
    /// The same, the certificates of the PKI whose names contain the words of one of the names, and
    /// the users who have the address of one of them.
    NamesAndOlder(Vec<String>),
    /// The inner view, and the users whom these names may mean after cleaning or by a typo.
    AndNear(Box<Self>, Vec<UserName>),
}

impl ViewOf {
    pub fn users<'a>(users: impl IntoIterator<Item = &'a UserName>) -> Self {
        Self::Names(users.into_iter().map(|user| user.as_str().to_owned()).collect())
    }

    /// Also covers everyone whom the resolver may return for `names`.
    pub(crate) fn and_near(self, names: &[UserName]) -> Self {
        Self::AndNear(Box::new(self), names.to_vec())
    }

    /// Covers everyone whom a verdict about `users` may name.
    pub(crate) fn judged(users: &[UserName]) -> Self {
        Self::NamesAndOlder(users.iter().map(|user| user.as_str().to_owned()).collect())
    }

    /// Covers the devices that `text` may name. A serial number, an ID or a download shows no user.
    pub fn device(text: &str) -> Self {
        let is_number = serial_in(text).is_some() || text.parse::<CertificateKey>().is_ok();
        if is_number || text.parse::<DownloadName>().is_ok() {
            return Self::All;
        }
        Self::Names(vec![text.to_owned()])
    }
}

/// Returns the serial number that `text` is, alone or as `pki-SERIAL`.
pub(super) fn serial_in(text: &str) -> Option<PkiSerial> {
    text.strip_prefix("pki-").unwrap_or(text).parse().ok()
}

/// Some users, with all that the sources do not find by a user's name. It may have more: what is
/// gone, or is now another user's.
#[derive(Debug, Default)]
pub(crate) struct SelectedUsers {
    pub(super) users: BTreeSet<UserName>,
    pub(super) links: BTreeSet<TokenId>,
    pub(super) certificates: BTreeSet<PkiSerial>,
    /// The names in the servers' lists that may be logins of the users who were asked for.
    pub(super) logins: BTreeSet<String>,
}

/// The rows of one source that a view is built from.
type SourceRows<'a, T> = Box<dyn Iterator<Item = T> + 'a>;

impl<'a> Evidence<'a> {
    /// Returns those of `users` whom the view covers.
    pub(super) fn among(&self, users: &'a BTreeSet<UserName>) -> SourceRows<'a, &'a UserName> {
        match self.selection {
            None => Box::new(users.iter()),
            Some(some) => Box::new(some.users.iter().filter(move |user| users.contains(*user))),
        }
    }

    pub(super) fn settings(&self) -> SourceRows<'a, (&'a UserName, &'a UserSettings)> {
        let registry = self.state.registry();
        let Some(some) = self.selection else { return Box::new(registry.users()) };
        Box::new(some.users.iter().filter_map(move |user| Some((user, registry.user(user)?))))
    }

    pub(super) fn downloads(&self) -> SourceRows<'a, &'a DownloadRecord> {
        let downloads = self.state.downloads();
        let Some(some) = self.selection else { return Box::new(downloads.iter()) };
        Box::new(some.users.iter().flat_map(move |user| downloads.of_user(user)))
    }

    pub(super) fn pki_records(&self) -> SourceRows<'a, &'a PkiRecord> {
        let registry = self.state.registry();
        let Some(some) = self.selection else { return Box::new(registry.pki_devices()) };
        let records = some.certificates.iter().filter_map(move |one| registry.pki_device(*one));
        Box::new(records.filter(move |record| some.users.contains(&record.certificate.user)))
    }

    /// Returns the links, by expiry.
    pub(super) fn links(&self) -> SourceRows<'a, TokenUse> {
        let state = self.state;
        let Some(some) = self.selection else { return Box::new(state.links()) };
        let is_selected = move |link: &TokenUse| some.users.contains(&link.record.user);
        if some.links.len() > LOOKUPS_MAX.max(state.link_count() / LINKS_PER_LOOKUP) {
            return Box::new(state.links().filter(is_selected));
        }
        let links = some.links.iter().filter_map(|id| state.token(*id));
        let mut links: Vec<_> = links.filter(is_selected).collect();
        links.sort_by_key(|link| (link.record.expires_at, link.record.token));
        Box::new(links.into_iter())
    }

    /// Returns the names that the servers list or have listed.
    pub(super) fn listed_names(&self) -> SourceRows<'a, &'a str> {
        let clients = self.clients;
        let Some(some) = self.selection else { return Box::new(clients.all()) };
        Box::new(some.logins.iter().map(String::as_str))
    }
}

/// The names of clients, as the VPN servers list them.
#[derive(Clone, Debug, Default)]
pub struct ClientNames {
    /// The clients that are connected now; `None` if no server reports to this node.
    pub connected: Option<HashSet<String>>,
    /// When each name was last listed since this node started.
    pub last_listed: HashMap<String, UnixSeconds>,
    /// Whether a server lists something other than common names, such as logins.
    pub(crate) has_other_names: bool,
}

impl ClientNames {
    /// Returns `true` if a client has come or gone since the `earlier` names.
    pub(super) fn has_news(&self, earlier: &Self) -> bool {
        let is_connected = |name| self.connected.as_ref().is_some_and(|names| names.contains(name));
        let has_come_and_gone =
            |(name, at)| !is_connected(name) && earlier.last_listed.get(name) != Some(at);
        self.connected != earlier.connected || self.last_listed.iter().any(has_come_and_gone)
    }

    /// Returns all names. Some occur twice.
    pub(super) fn all(&self) -> impl Iterator<Item = &str> {
        self.last_listed.keys().chain(self.connected.iter().flatten()).map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_list_of_the_same_clients_is_no_news() {
        let names = |connected: Option<&str>, [ann, bob]: [u64; 2]| ClientNames {
            connected: connected.map(|all| all.split_whitespace().map(str::to_owned).collect()),
            last_listed: [("ann", ann), ("bob", bob)]
                .map(|(name, at)| (name.to_owned(), UnixSeconds::new(at)))
                .into(),
            ..ClientNames::default()
        };
        let earlier = names(Some("ann"), [2, 1]);
        for (case, later, is_news) in [
            ("ann stays", names(Some("ann"), [4, 1]), false),
            ("ann has gone", names(Some(""), [2, 1]), true),
            ("bob has come", names(Some("ann bob"), [4, 4]), true),
            ("bob has come and gone", names(Some("ann"), [4, 3]), true),
            ("no server reports", names(None, [2, 1]), true),
        ] {
            assert_eq!(later.has_news(&earlier), is_news, "{case}");
        }
    }
}
