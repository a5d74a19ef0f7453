//! What is really so: who has each certificate, what the PKIs have revoked, and whom the server admits.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jeton_api::json::ways_in::PkiRequest;
use jeton_core::profile::RevokedEntry;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    AccessChange, CertificateKey, DeviceId, DownloadSerial, PkiDevice, PkiSerial, RegistryChange,
    State, TokenRecord,
};
use jeton_openvpn::findings::{CaKind, PkiAcceptance, ServerTrust};
use jeton_openvpn::pki::{PkiClient, PkiIndex};

use super::NewCertificate;
use crate::access::decide::due::{due_last_days, for_root};
use crate::access::decide::files::pki_certificates;
use crate::access::decide::tests::scene::Scene;
use crate::people::test_support::{Office, day, user};
use crate::people::{Device, People, ViewOf, ViewScope};

const DAY_S: u64 = 86_400;

/// Why the administrator wants a certificate revoked.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Order {
    /// A command has named the certificate itself.
    Named,
    Block,
    LastDay,
}

/// A certificate from jeton or from a PKI.
pub(super) struct Credential {
    pub(super) id: DeviceId,
    /// Set for a certificate of a PKI.
    pub(super) older: Option<Older>,
    /// The person to whom the administrator has given it, or else its common name.
    pub(super) user: UserName,
    /// The person who has it. This differs from `user` until it has an owner, and for a successor of
    /// a certificate that was assigned after its renewal.
    pub(super) holder: UserName,
    pub(super) expires_at: UnixSeconds,
    pub(super) orders: BTreeSet<Order>,
    /// Whether the invariants have seen its revocation.
    pub(super) was_revoked: bool,
    /// The position of the link that has delivered it.
    pub(super) link: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Older {
    pub(super) pki: usize,
    pub(super) row: usize,
    pub(super) key: CertificateKey,
    pub(super) has_owner: bool,
}

#[derive(Debug)]
pub(super) struct Link {
    pub(super) record: TokenRecord,
    /// The position of the credential that it renews.
    pub(super) renews: Option<usize>,
    pub(super) to: MailAddress,
    pub(super) is_used: bool,
    /// Whether a command was meant to revoke it.
    pub(super) is_withdrawn: bool,
}

pub(super) struct World {
    pub(super) scene: Scene,
    pub(super) credentials: Vec<Credential>,
    pub(super) links: Vec<Link>,
    pub(super) blocked: BTreeSet<UserName>,
    pub(super) last_days: BTreeMap<UserName, UnixSeconds>,
    /// The users whom a sync has found on the staff list.
    pub(super) known_staff: BTreeSet<UserName>,
    /// How often the address of each person has changed.
    pub(super) address_changes: BTreeMap<UserName, usize>,
    /// The rows of the tables of owners so far.
    pub(super) rows: Vec<(usize, UserName)>,
    /// The CRL of each PKI at the server.
    pub(super) crls: [BTreeSet<PkiSerial>; 2],
    pub(super) events: BTreeSet<&'static str>,
    shares_serials: bool,
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, pki) = (self.id.name(&self.user), self.older.map(|older| older.pki));
        write!(f, "{name} (PKI {pki:?}, held by {}, orders {:?})", self.holder, self.orders)
    }
}

impl Credential {
    /// Returns the row of the lists for this certificate.
    pub(super) fn device<'a>(&self, people: &'a People) -> Option<&'a Device> {
        let key = self.older.map(|older| older.key);
        people.devices().find(|device| device.id == self.id && device.older.key == key)
    }
}

impl World {
    pub(super) fn new(shares_serials: bool) -> Self {
        let mut scene = Scene::new();
        scene.facts.ignore.clear();
        scene.office = Office::new();
        scene.office.index.dir = "/pki".into();
        scene.office.other_pkis = vec![PkiIndex { dir: "/second".into(), ..PkiIndex::default() }];
        let mut world = Self {
            scene,
            credentials: Vec::new(),
            links: Vec::new(),
            blocked: BTreeSet::new(),
            last_days: BTreeMap::new(),
            known_staff: BTreeSet::new(),
            address_changes: BTreeMap::new(),
            rows: Vec::new(),
            crls: Default::default(),
            events: BTreeSet::new(),
            shares_serials,
        };
        world.reload_server();
        world
    }

    pub(super) const fn now(&self) -> UnixSeconds {
        self.scene.office.now
    }

    pub(super) const fn state(&self) -> &State {
        &self.scene.office.state
    }

    pub(super) fn view(&mut self, of: &ViewOf) -> People {
        self.scene.office.view_of(ViewScope::Everything, of)
    }

    /// Returns the number of the day on which a new certificate expires.
    pub(super) const fn expiry(&self, is_short: bool) -> u64 {
        (self.now().get() - day(0).get()) / DAY_S + if is_short { 2 } else { 900 }
    }

    pub(super) fn index(&mut self, pki: usize) -> &mut PkiIndex {
        let office = &mut self.scene.office;
        if pki == 0 { &mut office.index } else { &mut office.other_pkis[0] }
    }

    pub(super) fn issue(&mut self, new: &NewCertificate) {
        let row = self.index(new.pki).clients.len();
        let serial = |number: usize| PkiSerial::from_bytes(&number.to_be_bytes()).unwrap();
        // The ledger cannot tell apart two certificates with the same name and number.
        let has_twin = self.credentials.iter().any(|it| {
            it.id == DeviceId::Pki(serial(row + 1)) && it.user.as_str() == new.common_name
        });
        let is_shared = self.shares_serials && !has_twin;
        let serial = serial(row + 1 + if is_shared { 0 } else { 100 * (new.pki + 1) });
        let key = CertificateKey { serial, digest: [u8::try_from(new.pki).unwrap(); 32] };
        let (name, not_after) = (user(new.common_name), day(self.expiry(new.is_short)));
        let mut client = PkiClient::new(PkiDevice { serial, user: name.clone(), not_after });
        client.older.key = Some(key);
        self.index(new.pki).clients.push(client);

        self.add(DeviceId::Pki(serial), name, not_after);
        let added = self.credentials.last_mut().unwrap();
        added.older = Some(Older { pki: new.pki, row, key, has_owner: false });
        added.holder = user(new.holder);
    }

    pub(super) fn add(&mut self, id: DeviceId, user: UserName, expires_at: UnixSeconds) {
        self.credentials.push(Credential {
            id,
            older: None,
            holder: user.clone(),
            user,
            expires_at,
            orders: BTreeSet::new(),
            was_revoked: false,
            link: None,
        });
    }

    /// Returns the positions of the credentials that came from the renewal links of the one at
    /// `position`, from theirs, and so on.
    pub(super) fn descendants(&self, position: usize) -> Vec<usize> {
        let mut found = Vec::new();
        for (later, credential) in self.credentials.iter().enumerate() {
            let renewed = credential.link.and_then(|link| self.links[link].renews);
            // Two PKIs may share a serial number, and with it the ledger's record.
            let is_same = |at: usize| self.credentials[at].id == self.credentials[position].id;
            if renewed.is_some_and(|at| is_same(at) || found.contains(&at)) {
                found.push(later);
            }
        }
        found
    }

    pub(super) fn is_in_index_as_revoked(&self, older: Older) -> bool {
        let office = &self.scene.office;
        let index = if older.pki == 0 { &office.index } else { &office.other_pkis[0] };
        index.clients[older.row].revoked_at.is_some()
    }

    fn is_in_crl(&self, credential: &Credential) -> bool {
        match (credential.id, credential.older) {
            (DeviceId::Jeton(id), _) => {
                let crl = self.state().revoked_certificates(self.now());
                crl.contains_key(&DownloadSerial(id.serial()))
            }
            (DeviceId::Pki(serial), older) => self.crls[older.unwrap().pki].contains(&serial),
        }
    }

    pub(super) fn is_revoked(&self, credential: &Credential) -> bool {
        self.is_in_crl(credential)
            || credential.older.is_some_and(|it| self.is_in_index_as_revoked(it))
    }

    pub(super) fn admits(&self, credential: &Credential) -> bool {
        self.now() < credential.expires_at && !self.is_in_crl(credential)
    }

    pub(super) fn delivers(&self, link: &Link) -> bool {
        let known = self.state().token(link.record.token);
        known.is_some_and(|known| self.state().answer(&known, self.now()).refusal.is_none())
    }

    /// Returns `true` if `name` has an invitation that works, or a `counted` certificate that is
    /// admitted or has a working renewal link.
    pub(super) fn has_access(&self, name: &UserName, counted: fn(&Credential) -> bool) -> bool {
        self.credentials.iter().any(|it| it.user == *name && counted(it) && self.admits(it))
            || self.links.iter().any(|link| {
                let is_counted = link.renews.is_none_or(|at| counted(&self.credentials[at]));
                link.record.user == *name && is_counted && self.delivers(link)
            })
    }

    pub(super) fn is_past_last_day(&self, name: &UserName) -> bool {
        self.last_days.get(name).is_some_and(|until| *until <= self.now())
    }

    /// Lets time pass, and the service act on the last days that have come.
    pub(super) fn pass(&mut self, seconds: u64) {
        let before = self.now();
        let now = before.plus(seconds);
        self.scene.office.now = now;
        for credential in &mut self.credentials {
            if self.last_days.get(&credential.user).is_some_and(|at| before < *at && *at <= now) {
                credential.orders.insert(Order::LastDay);
            }
        }

        self.scene.change(AccessChange::Barrier);
        for (user, until) in due_last_days(self.state(), now) {
            let certificates = pki_certificates(&self.view(&ViewOf::users([&user])), &user);
            let change =
                RegistryChange::EnforceLastDay { user, until, is_confirmed: false, certificates };
            self.scene.office.register(change);
        }
        self.reload_server();
    }

    /// Does what `jeton enforce` does with the requests in the ledger.
    pub(super) fn run_root(&mut self) {
        let (people, now) = (self.view(&ViewOf::Names(Vec::new())), self.now());
        let records = self.state().registry().pki_devices();
        let requested =
            records.filter(|it| it.revocation.is_some() && now < it.certificate.not_after);
        let requests: Vec<PkiRequest> = requested.map(|it| it.certificate.clone().into()).collect();
        if requests.is_empty() {
            return;
        }

        for PkiRequest { certificate, key } in for_root(&requests, &people.older) {
            for pki in 0..2 {
                let row = self.index(pki).clients.iter_mut().find(|row| {
                    (row.certificate.serial, &row.certificate.user)
                        == (certificate.serial, &certificate.user)
                        && key.is_none_or(|key| row.older.key == Some(key))
                });
                if let Some(row) = row {
                    row.revoked_at.get_or_insert(now);
                    if !self.crls[pki].contains(&certificate.serial) {
                        self.sign_crl(pki);
                    }
                }
            }
        }
        self.reload_server();
        for change in self.view(&ViewOf::All).finished_revocations() {
            self.scene.office.register(change);
        }
    }

    /// Adds all revocations in the index of `pki` to its CRL at the server.
    pub(super) fn sign_crl(&mut self, pki: usize) {
        let revoked = self.index(pki).clients.iter().filter(|row| row.revoked_at.is_some());
        let serials: Vec<_> = revoked.map(|row| row.certificate.serial).collect();
        self.crls[pki].extend(serials);
    }

    /// Lets jeton read what the server now trusts.
    pub(super) fn reload_server(&mut self) {
        let mut trust = ServerTrust::default();
        for (pki, crl) in self.crls.clone().into_iter().enumerate() {
            let index = self.index(pki);
            let rows = index.clients.iter().filter(|row| !crl.contains(&row.certificate.serial));
            let unenforced =
                rows.filter(|row| row.revoked_at.is_some()).map(revoked_entry).collect();
            trust.add_pki(index.dir.clone(), crl);
            if let CaKind::Pki(added) = &mut trust.cas[pki].kind {
                added.unenforced = unenforced;
            }
        }
        self.scene.facts.servers[0].trust = trust;
        self.scene.office.acceptance = PkiAcceptance::find(&self.scene.facts.servers, self.now());
    }
}

fn revoked_entry(row: &PkiClient) -> RevokedEntry {
    RevokedEntry {
        serial: row.certificate.serial.as_bytes().to_vec(),
        not_after: row.certificate.not_after,
        name: row.certificate.user.to_string(),
    }
}
