//! The step from state version 4 to 5, and the bytes of version 5.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use super::*;
use crate::{
    AccountHash, MachineCredential, Registry, RevocationCause, ServerName, ServerReport,
    SignInLimits, Spend,
};

fn server(name: &str) -> ServerName {
    name.parse().unwrap()
}

#[test]
fn version_4_ignores_the_new_commands_and_forgets_expired_certificates() {
    let mut ledger = TestLedger::with_version(StateVersion::ACCESS_CHANGES);
    let before = snapshot::encode(&ledger.state);
    ledger.state.apply(&Entry { timestamp: START, commands: each_new_command() });
    assert_eq!(*ledger.state.registry(), Registry::default());
    assert_eq!(snapshot::encode(&ledger.state), before);

    let issuance = ledger.issuance(link(1));
    assert_eq!(ledger.apply(Command::Issue(issuance)), Outcome::Granted { used: 1 });
    ledger.run_until(day(103));
    assert_eq!(ledger.state.downloads().iter().count(), 0);
}

#[test]
fn the_upgrade_moves_credentials_out_of_the_reports() {
    let mut ledger = TestLedger::with_version(StateVersion::ACCESS_CHANGES);
    let credential = MachineCredential { hash: [0x0a; 32], added_at: START };
    let facts = format!("credential {}", "0a".repeat(32));
    let report = ServerReport { at: START, facts, ..ServerReport::default() };
    for name in ["far", "far/server.conf"] {
        ledger.change_access(AccessChange::Report { server: server(name), report: report.clone() });
    }
    let only = |name| BTreeMap::from([(server(name), credential)]);
    assert_eq!((ledger.state.servers().len(), ledger.state.credentials()), (2, only("far")));

    ledger.apply(Command::Upgrade(StateVersion::REGISTRY));
    assert_eq!((ledger.state.servers().len(), ledger.state.credentials()), (1, only("far")));

    ledger.change_access(AccessChange::Report { server: server("late"), report });
    ledger.change_access(AccessChange::ForgetServer(server("far")));
    assert_eq!((ledger.state.servers().len(), ledger.state.credentials()), (1, only("late")));
}

fn each_new_command() -> Vec<Command> {
    let TokenRecord { token, kind, user, issued_at, expires_at, .. } = link(2);
    let device = DeviceRef::Pki(pki_device(1));
    let limits = Some(SignInLimits { devices: 3, certificate_days: NonZeroU32::MIN });
    let note = Note::new("phone").unwrap();
    let certificates = vec![PkiDevice { user: name("bob"), ..pki_device(2) }];
    let changes = [
        RegistryChange::SetLastDay { user: name("bob"), until: Some(START) },
        RegistryChange::EnforceLastDay {
            user: name("bob"),
            until: START,
            is_confirmed: false,
            certificates,
        },
        RegistryChange::SetEmail { user: name("bob"), email: "b\u{f6}b@example.com".parse().ok() },
        RegistryChange::SetClosedElsewhere { user: name("bob"), is_closed: true },
        RegistryChange::RecordLink {
            record: link(1),
            note: note.clone(),
            renews: Some(device.clone()),
            limits,
        },
        RegistryChange::LinkMailed { token: link(1).token, to: "a@example.com".parse().unwrap() },
        RegistryChange::SetLabel { device: device.clone(), label: note },
        RegistryChange::Seen { user: alice(), device: Some(device), at: START },
        RegistryChange::WatchConnections,
        RegistryChange::RevokeInPki { certificate: pki_device(1), cause: RevocationCause::Device },
        RegistryChange::BindAccount {
            account: AccountHash::new("issuer", "subject"),
            user: alice(),
            may_adopt: true,
        },
        RegistryChange::BindAccount {
            account: AccountHash::new("issuer", "other"),
            user: name("bob"),
            may_adopt: true,
        },
        RegistryChange::UnbindAccount(name("bob")),
        RegistryChange::Reminded(DeviceRef::Pki(pki_device(1))),
        RegistryChange::AddMachine {
            name: server("far"),
            credential: MachineCredential::new("secret", START),
        },
    ];

    let mut ledger = TestLedger::new();
    let request_id = ledger.request_id();
    let spend =
        Spend { token, max: NonZeroU32::MIN, kind, user, issued_at, expires_at, request_id };
    let spends = [
        DeviceSpend::Issued { issuance: ledger.issuance(link(1)), origin: origin() },
        DeviceSpend::Pki {
            spend,
            serial: pki_device(3).serial,
            not_after: day(9),
            origin: origin(),
        },
    ];
    let changes =
        changes.map(|change| Command::Register { request_id: ledger.request_id(), change });
    changes.into_iter().chain(spends.map(Command::SpendOnDevice)).collect()
}

#[test]
fn commands_and_snapshots_of_version_5_keep_their_bytes() {
    let mut commands = vec![Command::Upgrade(StateVersion::REGISTRY)];
    commands.extend(each_new_command());
    let entry = Entry { timestamp: START, commands };
    let mut state = State::new(START);
    state.apply(&entry);
    state.hold_bindings();

    let stored = |extension| {
        let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
        fs::read(format!("{root}/tests/data/state-version-5.{extension}")).unwrap()
    };
    assert_eq!(postcard::from_bytes(&stored("entry")), Ok(entry));
    assert_eq!(snapshot::encode(&state), stored("snapshot"));

    let restored = snapshot::decode(&stored("snapshot")).unwrap().with_new_birth(day(1));
    assert_eq!(restored.registry(), state.registry());
}
