//! Finds the users whom a question is about, without a look at all users. Pure.
//!
//! Apart from the list of older certificates, the index holds no fact of the view. It says only where
//! to look, and the view is then built from the sources. So an entry that is out of date does no harm.
//! None can be missing either: before each question, [`UserIndex::follow`] adds each part of the
//! sources that it has not seen.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::mem;
use std::sync::Arc;

use jeton_api::names::{NameCandidates, NameSearch, NamesByWords, TypoIndex, cleaned};
use jeton_core::profile::Fingerprint;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{KeyId, Nonce, TokenId, UnixSeconds, UserName};
use jeton_ledger::{Mention, PkiSerial, SeenParts, State};
use jeton_openvpn::pki::{PkiByUser, PkiIndex};

use super::device::DAY_S;
use super::evidence::{ClientNames, SelectedUsers, ViewOf, ViewScope};
use super::older::{OlderCertificates, with_owners};

const FIRST_TOKEN: TokenId = TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) };

/// The sources that an index follows, at one moment.
#[derive(Clone, Copy)]
pub(super) struct IndexedSources<'a> {
    pub(super) now: UnixSeconds,
    pub(super) scope: ViewScope,
    pub(super) state: &'a State,
    /// Each certificate is under its own name.
    pub(super) pkis: &'a Arc<[PkiIndex]>,
    pub(super) clients: &'a Arc<ClientNames>,
}

/// The users whom a view covers, and their certificates in each PKI.
pub(super) type ViewSelection = (SelectedUsers, Vec<PkiIndex>);

/// Where the sources have each user, and which names are related.
#[derive(Debug, Default)]
pub(super) struct UserIndex {
    /// The index starts anew each day, which drops what the sources no longer have.
    day: u64,
    users: FiledUsers,
    /// By the numbers of their users.
    links: BTreeSet<(usize, TokenId)>,
    pkis_by_user: Vec<PkiByUser>,
    older: Arc<OlderCertificates>,
    /// The positions in `older` of the certificates that a user owns or has owned, by the user's number.
    owned: BTreeSet<(usize, usize)>,
    listed: HashSet<String>,
    logins: NameCandidates<String>,

    seen_state: SeenParts,
    seen_pkis: Arc<[PkiIndex]>,
    seen_clients: Arc<ClientNames>,
    /// The directory of the profiles, as it was when its names were last added.
    pub(super) seen_profiles: Fingerprint,
}

#[derive(Debug, Default)]
struct FiledUsers {
    entries: HashMap<Box<str>, FiledUser>,
    by_name: NameCandidates<UserName>,
    by_address: NameCandidates<UserName>,
    /// The users who have had a certificate of the PKI. Each view shares this.
    in_pki: Arc<NamesByWords>,
    /// The users whom [`UserIndex::follow`] has yet to add to `in_pki`, which takes them all at once.
    new_in_pki: Vec<UserName>,
    /// This is built when the first question needs it, because it is the largest part.
    typos: Option<TypoIndex>,
}

#[derive(Debug, Default)]
struct FiledUser {
    number: usize,
    /// The last address under which the user was filed.
    address: Option<MailAddress>,
    certificates: Vec<PkiSerial>,
    is_in_pki: bool,
}

impl UserIndex {
    /// Adds what is new in `sources`, whose state must not be earlier than that of the last call.
    pub(super) fn follow(&mut self, sources: IndexedSources<'_>) {
        let IndexedSources { now, scope, state, pkis, clients } = sources;
        let day = now.get() / DAY_S;
        if self.day != day {
            *self = Self { day, ..Self::default() };
        }

        let mut recorded = Vec::new();
        state.unseen_mentions(&mut self.seen_state, |user, mention| {
            if let Mention::Certificate(serial) = mention {
                recorded.push(serial);
            }
            self.users.note(user, mention);
        });
        if scope == ViewScope::Everything {
            state.unseen_links(&mut self.seen_state, |user, link| {
                self.links.insert((self.users.add(user), link));
            });
        }

        self.follow_pkis(pkis, state, &recorded);
        if !self.users.new_in_pki.is_empty() {
            Arc::make_mut(&mut self.users.in_pki).extend(&mem::take(&mut self.users.new_in_pki));
        }

        if !Arc::ptr_eq(&self.seen_clients, clients) {
            for name in clients.all() {
                if !self.listed.contains(name) {
                    let login = name.to_owned();
                    self.logins.add(name, &login);
                    self.listed.insert(login);
                }
            }
            self.seen_clients = Arc::clone(clients);
        }
    }

    /// Follows the older certificates and their owners. The records of the `recorded` ones are new.
    fn follow_pkis(&mut self, pkis: &Arc<[PkiIndex]>, state: &State, recorded: &[PkiSerial]) {
        let are_new = !Arc::ptr_eq(&self.seen_pkis, pkis);
        if are_new {
            self.older = Arc::new(OlderCertificates::new(pkis));
            self.owned.clear();
            self.pkis_by_user = pkis.iter().cloned().map(PkiByUser::new).collect();
            self.seen_pkis = Arc::clone(pkis);
        }

        // An assignment may also be gone, which only a look at each certificate shows.
        let positions: Vec<_> = if state.owners().has_changed(&mut self.seen_state) || are_new {
            (0..self.older.all().len()).collect()
        } else {
            recorded.iter().flat_map(|serial| self.older.positions(*serial)).collect()
        };
        for position in positions {
            if let Some(changed) = self.older.follow_owner(position, state) {
                let user = &changed.certificate.user;
                self.owned.insert((self.users.add(user.as_str()), position));
                self.users.add_in_pki(user);
            }
        }
        if are_new {
            self.older.all().iter().for_each(|one| self.users.add_in_pki(&one.certificate.user));
        }
    }

    pub(super) fn names_in_pki(&self) -> Arc<NamesByWords> {
        Arc::clone(&self.users.in_pki)
    }

    pub(super) fn older(&self) -> Arc<OlderCertificates> {
        Arc::clone(&self.older)
    }

    pub(super) fn add_users<'a>(&mut self, users: impl IntoIterator<Item = &'a UserName>) {
        for user in users {
            self.users.add(user.as_str());
        }
    }

    /// Returns what a view covers; `None` for all users. `sources` are those that were just followed.
    pub(super) fn select(
        &mut self,
        of: &ViewOf,
        sources: IndexedSources<'_>,
    ) -> Option<ViewSelection> {
        let mut selected = SelectedUsers::default();
        for name in &self.names_of(of, &mut selected.users)? {
            let search = NameSearch::new(name);
            selected.users.extend(self.users.around(name, &search));
            selected.users.extend(self.owners_around(name));
            selected.logins.extend(self.logins.find(&search));
            for user in named_users(name) {
                if user.as_str() != name {
                    selected.logins.extend(self.logins.find(&NameSearch::new(user.as_str())));
                }
                let settings = sources.state.registry().user(&user);
                if let Some(address) = settings.and_then(|settings| settings.email.as_ref()) {
                    let search = NameSearch::new(address.as_str());
                    selected.users.extend(self.users.by_name.find(&search));
                    selected.logins.extend(self.logins.find(&search));
                }
            }
        }
        // A login counts for a user only if it fits no other user.
        for login in &selected.logins {
            selected.users.extend(self.users.around(login, &NameSearch::new(login)));
        }

        for user in &selected.users {
            let Some(filed) = self.users.entries.get(user.as_str()) else { continue };
            selected.certificates.extend(&filed.certificates);
            if sources.scope == ViewScope::Everything {
                let links = self.links.range((filed.number, FIRST_TOKEN)..);
                let own = links.take_while(|(number, _)| *number == filed.number);
                selected.links.extend(own.map(|(_, link)| *link));
            }
        }
        let pkis = self.pkis_of(&selected.users, sources.state);
        Some((selected, pkis))
    }

    /// Returns the PKIs with only the certificates that are listed under `users`.
    fn pkis_of(&self, users: &BTreeSet<UserName>, state: &State) -> Vec<PkiIndex> {
        let mut own_names = users.clone();
        for filed in users.iter().filter_map(|user| self.users.entries.get(user.as_str())) {
            let owned = self.owned.range((filed.number, 0)..(filed.number + 1, 0));
            let certificates = owned.filter_map(|(_, position)| self.older.all().get(*position));
            own_names.extend(certificates.map(|one| one.own_name().clone()));
        }
        let named = self.pkis_by_user.iter().map(|pki| pki.narrowed_to(&own_names)).collect();
        // Some certificates with these names may have other owners.
        let owned = with_owners(named, state).into_iter();
        owned.map(|pki| PkiByUser::new(pki).narrowed_to(users)).collect()
    }

    /// Returns the names that a view is about, and adds the users whom it covers `besides` theirs.
    fn names_of(&mut self, of: &ViewOf, besides: &mut BTreeSet<UserName>) -> Option<Vec<String>> {
        match of {
            ViewOf::All => None,
            ViewOf::Names(names) => Some(names.clone()),
            ViewOf::NamesAndOlder(names) => {
                let older = names.iter().flat_map(|name| self.users.in_pki.containing(name));
                besides.extend(older.cloned());
                besides.extend(self.users.with_address_of(names));
                Some(names.clone())
            }
            ViewOf::AndNear(inner, given) => {
                let mut names = self.names_of(inner, besides)?;
                for name in given.iter().map(|name| cleaned(name.as_str())) {
                    besides.extend(self.users.typos().find(name).into_iter().cloned());
                    names.push(name.to_owned());
                }
                names.sort_unstable();
                names.dedup();
                Some(names)
            }
        }
    }

    /// Returns the users who have a certificate with `name` as its common name, or as its name in lists
    /// before it was assigned.
    fn owners_around(&self, name: &str) -> Vec<UserName> {
        let names = name.rsplit_once('.').map(|(start, _)| start).into_iter().chain([name]);
        let certificates = names.flat_map(|name| self.older.called(name));
        certificates.map(|one| one.certificate.user.clone()).collect()
    }
}

impl FiledUsers {
    /// Files the user with this name, unless that is done, and returns the user's number.
    fn add(&mut self, name: &str) -> usize {
        if let Some(filed) = self.entries.get(name) {
            return filed.number;
        }
        let number = self.entries.len();
        self.entries.insert(name.into(), FiledUser { number, ..FiledUser::default() });
        if let Ok(user) = UserName::new(name) {
            self.by_name.add(name, &user);
            if let Some(typos) = &mut self.typos {
                typos.add(&user, name);
            }
        }
        number
    }

    /// Files a user who has a certificate of the PKI.
    fn add_in_pki(&mut self, user: &UserName) {
        self.add(user.as_str());
        if let Some(filed) = self.entries.get_mut(user.as_str())
            && !filed.is_in_pki
        {
            filed.is_in_pki = true;
            self.new_in_pki.push(user.clone());
        }
    }

    fn note(&mut self, user: &UserName, mention: Mention<'_>) {
        self.add(user.as_str());
        let Some(filed) = self.entries.get_mut(user.as_str()) else { return };
        match mention {
            Mention::Address(address) if filed.address.as_ref() != Some(address) => {
                self.by_address.add(address.as_str(), user);
                if let Some(typos) = &mut self.typos {
                    typos.add(user, address.as_str());
                }
                filed.address = Some(address.clone());
            }
            Mention::Certificate(serial) if !filed.certificates.contains(&serial) => {
                filed.certificates.push(serial);
                self.add_in_pki(user);
            }
            Mention::Name | Mention::Address(_) | Mention::Certificate(_) => {}
        }
    }

    fn typos(&mut self) -> &TypoIndex {
        self.typos.get_or_insert_with(|| {
            let users = self.entries.iter().filter_map(|(name, filed)| {
                Some((UserName::new(&**name).ok()?, filed.address.as_ref()))
            });
            let users: Vec<_> = users.collect();
            TypoIndex::new(users.iter().map(|(user, address)| (user, *address)))
        })
    }

    /// Returns the users who may have the same address as one of the users with these `names`.
    fn with_address_of(&self, names: &[String]) -> Vec<UserName> {
        let addresses = names.iter().filter_map(|name| self.entries.get(&**name)?.address.as_ref());
        let distinct: HashSet<_> = addresses.map(MailAddress::as_str).collect();
        let sharing = |address| self.by_address.find(&NameSearch::new(address));
        distinct.into_iter().flat_map(sharing).collect()
    }

    /// Returns the users whom `name` may mean. `search` is for that name.
    fn around(&self, name: &str, search: &NameSearch) -> Vec<UserName> {
        [named_users(name), self.by_name.find(search), self.by_address.find(search)].concat()
    }
}

/// Returns the user who may be called `name`, and the user who may have a device of that name.
fn named_users(name: &str) -> Vec<UserName> {
    let owner = name.rsplit_once('.').map(|(owner, _)| owner);
    owner.into_iter().chain([name]).flat_map(UserName::new).collect()
}
