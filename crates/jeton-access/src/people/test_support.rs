//! A ledger, a PKI and a server's clients, for tests of the view.

use std::num::NonZeroU32;
use std::sync::Arc;

use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};
use jeton_ledger::{
    AccessChange, AccountHash, Assignment, CertificateKey, Command, DeviceOrigin, DeviceRef,
    DeviceSpend, DownloadId, Entry, Issuance, NodeId, Note, PkiDevice, PkiSerial, Platform,
    ProfileBasis, ProfileChange, PublicKeyHash, RegistryChange, RequestId, SignInLimits, Spend,
    State, StateVersion, TokenRecord,
};
use jeton_openvpn::findings::{PkiAcceptance, RefusedCas};
use jeton_openvpn::pki::{PkiClient, PkiIndex};

use crate::people::evidence::SelectedUsers;
use crate::people::index::{IndexedSources, UserIndex};
use crate::people::older::with_owners;
use crate::people::{ClientNames, Evidence, People, ViewOf, ViewScope};

/// Returns the time `number` days after the office has opened.
pub const fn day(number: u64) -> UnixSeconds {
    UnixSeconds::new(1_800_000_000 + number * 86_400)
}

pub fn user(name: &str) -> UserName {
    UserName::new(name).unwrap()
}

pub struct Office {
    pub now: UnixSeconds,
    pub state: State,
    pub(crate) index: PkiIndex,
    pub(crate) other_pkis: Vec<PkiIndex>,
    pub(crate) clients: ClientNames,
    pub(crate) has_plain_names: bool,
    /// Whether jeton issues the certificates of new devices.
    pub(crate) issues: bool,
    /// What has changed at the server since all downloads.
    pub(crate) change: Option<ProfileChange>,
    /// What the next downloads depend on.
    pub(crate) basis: Option<Arc<ProfileBasis>>,
    pub(crate) refused_cas: RefusedCas,
    pub(crate) acceptance: PkiAcceptance,
    user_index: UserIndex,
    /// As in the service, the index gets the same `Arc` while the PKIs are unchanged.
    last_pkis: Arc<[PkiIndex]>,
    last_id: u128,
}

impl Office {
    pub fn new() -> Self {
        Self::with_version(StateVersion::NEWEST)
    }

    pub(crate) fn with_version(version: StateVersion) -> Self {
        let mut office = Self {
            now: day(0),
            state: State::new(day(0)),
            index: PkiIndex::default(),
            other_pkis: Vec::new(),
            clients: ClientNames::default(),
            has_plain_names: false,
            issues: true,
            change: None,
            basis: None,
            refused_cas: RefusedCas::default(),
            acceptance: PkiAcceptance::default(),
            user_index: UserIndex::default(),
            last_pkis: Arc::default(),
            last_id: 0,
        };
        office.apply(Command::Upgrade(version));
        office
    }

    pub(crate) fn apply(&mut self, command: Command) {
        self.state.apply(&Entry { timestamp: self.now, commands: vec![command] });
    }

    pub fn register(&mut self, change: RegistryChange) {
        let request_id = RequestId(self.next_id());
        self.apply(Command::Register { request_id, change });
    }

    fn next_id(&mut self) -> [u8; 16] {
        self.last_id += 1;
        self.last_id.to_be_bytes()
    }

    /// Records a link for one use and one hour.
    pub fn link(&mut self, name: &str, renews: Option<DeviceRef>) -> TokenRecord {
        self.link_for(name, renews, 3_600)
    }

    /// Records a link that lasts for `seconds`.
    pub fn link_for(&mut self, name: &str, renews: Option<DeviceRef>, seconds: u64) -> TokenRecord {
        let record = TokenRecord {
            token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce(self.next_id()) },
            kind: ProfileKind::UserLocked,
            user: user(name),
            issued_at: self.now,
            expires_at: self.now.plus(seconds),
            uses: UseLimit::ONCE,
        };
        let note = "phone".parse().unwrap();
        self.register(RegistryChange::RecordLink {
            record: record.clone(),
            note,
            renews,
            limits: None,
        });
        record
    }

    /// Downloads a profile whose certificate expires on the day `expiry`.
    pub fn issue(&mut self, name: &str, expiry: u64) -> DownloadId {
        let link = self.link(name, None);
        self.download(link, expiry)
    }

    /// Binds an account to the user, and returns the account.
    pub fn bind(&mut self, name: &str) -> AccountHash {
        let account = AccountHash::new("issuer", name);
        self.register(RegistryChange::BindAccount { account, user: user(name), may_adopt: true });
        account
    }

    /// Has the user sign in, and add or replace a device whose certificate lasts for `days`.
    pub(crate) fn sign_in(
        &mut self,
        name: &str,
        days: u32,
        renews: Option<DeviceRef>,
    ) -> DeviceRef {
        self.bind(name);
        let link = self.link(name, None);
        self.register(RegistryChange::RecordLink {
            record: link.clone(),
            note: Note::default(),
            renews,
            limits: Some(SignInLimits { devices: 3, certificate_days: days.try_into().unwrap() }),
        });
        DeviceRef::Jeton(self.download(link, 9_000))
    }

    pub fn block(&mut self, name: &str) {
        let (request_id, change) =
            (RequestId(self.next_id()), AccessChange::Block { user: user(name), at: self.now });
        self.apply(Command::ChangeAccess { request_id, change });
    }

    pub(crate) fn download(&mut self, link: TokenRecord, expiry: u64) -> DownloadId {
        self.download_until(link, day(expiry))
    }

    pub fn download_until(&mut self, link: TokenRecord, not_after: UnixSeconds) -> DownloadId {
        let id = DownloadId { token: link.token, number: 1 };
        let origin = DeviceOrigin {
            platform: Platform::Ios,
            kind: link.kind,
            network: None,
            basis: self.basis.clone(),
        };
        let issuance = Issuance {
            token: link,
            request_id: RequestId(self.next_id()),
            public_key: PublicKeyHash::default(),
            made_at: self.now,
            not_after,
            node: NodeId(1),
        };
        self.apply(Command::SpendOnDevice(DeviceSpend::Issued { issuance, origin }));
        id
    }

    /// Adds a certificate to the PKI, which counts its serial numbers from 01.
    pub fn pki(&mut self, name: &str, expiry: u64, revoked: Option<u64>) -> PkiDevice {
        let serial = PkiSerial::from_bytes(&(self.index.clients.len() + 1).to_be_bytes()).unwrap();
        let certificate = PkiDevice { serial, user: user(name), not_after: day(expiry) };
        let mut client =
            PkiClient { revoked_at: revoked.map(day), ..PkiClient::new(certificate.clone()) };
        client.not_before = Some(day(expiry.min(3_650)).minus(3_650 * 86_400));
        client.older.key = Some(CertificateKey { serial, digest: [0; 32] });
        self.index.clients.push(client);
        certificate
    }

    /// Gives a certificate of the PKI to `owner`.
    pub(crate) fn assign(&mut self, certificate: &PkiDevice, owner: &str) {
        let key = CertificateKey { serial: certificate.serial, digest: [0; 32] };
        self.assign_key(certificate, key, owner);
    }

    pub(crate) fn assign_key(&mut self, certificate: &PkiDevice, key: CertificateKey, owner: &str) {
        let PkiDevice { user: from, not_after, .. } = certificate.clone();
        let assignment = Assignment { key, not_after, from, user: user(owner) };
        self.register(RegistryChange::SetOwner(assignment));
    }

    /// Downloads a profile with a certificate of the PKI.
    pub(crate) fn deliver(&mut self, certificate: &PkiDevice, name: &str) {
        let link = self.link(name, None);
        self.deliver_by(link, certificate);
    }

    pub(crate) fn deliver_by(&mut self, link: TokenRecord, certificate: &PkiDevice) {
        let TokenRecord { token, kind, user, issued_at, expires_at, .. } = link;
        let (max, request_id) = (NonZeroU32::MIN, RequestId(self.next_id()));
        let spend = Spend { token, max, kind, user, issued_at, expires_at, request_id };
        let origin = DeviceOrigin { platform: Platform::Ios, kind, network: None, basis: None };
        let PkiDevice { serial, not_after, .. } = *certificate;
        self.apply(Command::SpendOnDevice(DeviceSpend::Pki { spend, serial, not_after, origin }));
    }

    /// Adds a certificate to the PKI that was issued for `days`, and expires on the day `expiry`.
    pub fn pki_for(&mut self, name: &str, days: u64, expiry: u64) -> PkiDevice {
        let certificate = self.pki(name, expiry, None);
        self.index.clients.last_mut().unwrap().not_before = Some(day(expiry).minus(days * 86_400));
        certificate
    }

    /// Has the server list these clients. Returns how many changes the ledger gets.
    pub(crate) fn connect(&mut self, names: &[&str]) -> usize {
        let names = names.iter().map(ToString::to_string);
        self.clients.last_listed.extend(names.clone().map(|name| (name, self.now)));
        self.clients.connected = Some(names.collect());

        let changes = self.view().unrecorded_sightings(&self.state, false);
        let count = changes.len();
        changes.into_iter().for_each(|change| self.register(change));
        count
    }

    pub fn view(&self) -> People {
        self.view_with(&self.pkis())
    }

    fn pkis(&self) -> Vec<PkiIndex> {
        [&self.index].into_iter().chain(&self.other_pkis).cloned().collect()
    }

    pub(crate) fn view_with(&self, pkis: &[PkiIndex]) -> People {
        self.build(ViewScope::Everything, None, &with_owners(pkis.to_vec(), &self.state))
    }

    /// Returns a view as the service builds it, with an index that lasts as long as the office.
    pub(crate) fn view_of(&mut self, scope: ViewScope, of: &ViewOf) -> People {
        if *self.last_pkis != self.pkis() {
            self.last_pkis = self.pkis().into();
        }
        let pkis = Arc::clone(&self.last_pkis);
        let clients = Arc::new(self.clients.clone());
        let sources = IndexedSources {
            now: self.now,
            scope,
            state: &self.state,
            pkis: &pkis,
            clients: &clients,
        };
        self.user_index.follow(sources);
        match self.user_index.select(of, sources) {
            Some((selection, pkis)) => People {
                older: self.user_index.older(),
                ..self.build(scope, Some(&selection), &pkis)
            },
            None => self.build(scope, None, &with_owners(pkis.to_vec(), &self.state)),
        }
    }

    fn build(
        &self,
        scope: ViewScope,
        selection: Option<&SelectedUsers>,
        pkis: &[PkiIndex],
    ) -> People {
        let mut index = UserIndex::default();
        index.follow(IndexedSources {
            now: self.now,
            scope,
            state: &self.state,
            pkis: &pkis.into(),
            clients: &Arc::default(),
        });
        People::new(&Evidence {
            now: self.now,
            scope,
            selection,
            state: &self.state,
            pkis,
            names_in_pki: index.names_in_pki(),
            older: index.older(),
            clients: &self.clients,
            profile_users: &[],
            serves_any_user: self.issues,
            has_plain_names: self.has_plain_names,
            refused_cas: &self.refused_cas,
            acceptance: &self.acceptance,
            profile_change: &|_, _| self.change,
            saved_sighting: &|_| None,
        })
    }
}
