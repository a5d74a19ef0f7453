//! Tests of the registry: users, devices, links and machines.

mod access;
mod devices;
mod emails;
mod event_time;
mod facts;
mod nodes;
mod owners;
mod recovery;
mod sign_in;
mod staff;
mod successions;
mod versions;

use std::fs;
use std::path::Path;

use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};

use super::registry::DAY;
use crate::{
    AccessChange, BasisDigest, Command, DeviceDetails, DeviceId, DeviceOrigin, DeviceRef,
    DeviceSpend, DownloadId, Entry, Issuance, NodeId, Note, Outcome, PkiDevice, PkiSerial,
    Platform, ProfileBasis, PublicKeyHash, RegistryChange, RequestId, SpendRefusal, State,
    StateVersion, TlsKeyBasis, TokenRecord, UserSettings, snapshot,
};

const START: UnixSeconds = UnixSeconds::new(1_800_000_000);

/// A state that is restored from its snapshot after each command.
struct TestLedger {
    state: State,
    requests: u128,
}

fn day(number: u64) -> UnixSeconds {
    START.plus(number * DAY)
}

fn alice() -> UserName {
    name("alice")
}

fn name(text: &str) -> UserName {
    text.parse().unwrap()
}

/// Returns a link of alice for one use and 30 days.
fn link(number: u8) -> TokenRecord {
    TokenRecord {
        token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce([number; 16]) },
        kind: ProfileKind::UserLocked,
        user: alice(),
        issued_at: START,
        expires_at: day(30),
        uses: UseLimit::ONCE,
    }
}

fn pki_device(serial: u8) -> PkiDevice {
    PkiDevice {
        serial: PkiSerial::from_bytes(&[serial]).unwrap(),
        user: alice(),
        not_after: day(100),
    }
}

fn origin() -> DeviceOrigin {
    let basis = ProfileBasis {
        remotes: vec![BasisDigest::new(["remote"])],
        tls_key: TlsKeyBasis::Shared(BasisDigest::new(["key"])),
        roots: vec![BasisDigest::new(["root"])],
    };
    DeviceOrigin {
        platform: Platform::Android,
        kind: ProfileKind::UserLocked,
        network: Some("10.0.0.0/8".parse().unwrap()),
        basis: Some(basis.into()),
    }
}

impl TestLedger {
    fn new() -> Self {
        Self::with_version(StateVersion::REGISTRY)
    }

    fn with_version(version: StateVersion) -> Self {
        let mut ledger = Self { state: State::new(START), requests: 0 };
        ledger.leap_to(START);
        ledger.apply(Command::Upgrade(version));
        ledger
    }

    fn request_id(&mut self) -> RequestId {
        self.requests += 1;
        RequestId(self.requests.to_be_bytes())
    }

    fn apply(&mut self, command: Command) -> Outcome {
        let entry = Entry { timestamp: self.state.log_time(), commands: vec![command] };
        let outcome = self.state.apply(&entry)[0];
        let restored = snapshot::decode(&snapshot::encode(&self.state)).unwrap();
        assert_eq!(restored.renewals, self.state.renewals);
        self.state = restored;
        outcome
    }

    fn register(&mut self, change: RegistryChange) {
        let request_id = self.request_id();
        self.apply(Command::Register { request_id, change });
    }

    fn change_access(&mut self, change: AccessChange) {
        let request_id = self.request_id();
        self.apply(Command::ChangeAccess { request_id, change });
    }

    fn leap_to(&mut self, timestamp: UnixSeconds) {
        self.state.apply(&Entry { timestamp, commands: Vec::new() });
    }

    /// Advances in steps of a day, which are no leaps.
    fn run_until(&mut self, end: UnixSeconds) {
        while self.state.log_time() < end {
            self.leap_to(self.state.log_time().plus(DAY).min(end));
        }
    }

    /// Returns the request for a certificate that expires on day 100.
    fn issuance(&mut self, token: TokenRecord) -> Issuance {
        Issuance {
            token,
            request_id: self.request_id(),
            public_key: PublicKeyHash::default(),
            made_at: self.state.log_time(),
            not_after: day(100),
            node: NodeId(1),
        }
    }

    fn download(&mut self, link: TokenRecord) -> Result<DownloadId, SpendRefusal> {
        let token = link.token;
        let issuance = self.issuance(link);
        match self.apply(Command::SpendOnDevice(DeviceSpend::Issued { issuance, origin: origin() }))
        {
            Outcome::Granted { used } => Ok(DownloadId { token, number: used }),
            Outcome::Refused(refusal) => Err(refusal),
            Outcome::Done => panic!("a spend without a verdict"),
        }
    }

    fn record(&mut self, record: TokenRecord, note: &str, renews: Option<DeviceRef>) {
        let note = Note::new(note).unwrap();
        self.register(RegistryChange::RecordLink { record, note, renews, limits: None });
    }

    /// Checks that `commands` and the state after them have the bytes of `tests/data/NAME.*`, and
    /// returns the stored state. `SNAPSHOTS=overwrite` writes those files.
    fn assert_stored_as(name: &str, commands: Vec<Command>) -> State {
        let entry = Entry { timestamp: START, commands };
        let mut state = State::new(START);
        state.apply(&entry);

        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/data").join(name);
        if std::env::var("SNAPSHOTS").is_ok_and(|value| value == "overwrite") {
            fs::write(path.with_extension("entry"), postcard::to_vec(&entry).unwrap()).unwrap();
            fs::write(path.with_extension("snapshot"), snapshot::encode(&state)).unwrap();
        }
        let [stored_entry, stored] = ["entry", "snapshot"]
            .map(|extension| fs::read(path.with_extension(extension)).unwrap());
        assert_eq!(postcard::from_bytes(&stored_entry), Ok(entry));
        assert_eq!(snapshot::encode(&state), stored);
        snapshot::decode(&stored).unwrap()
    }

    fn settings(&self) -> UserSettings {
        self.state.registry().user(&alice()).cloned().unwrap_or_default()
    }

    fn details(&self, id: DeviceId) -> &DeviceDetails {
        self.state.registry().device(id).unwrap()
    }
}
