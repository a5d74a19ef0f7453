//! What a restored ledger takes over from its copy and from the VPN server.

use jeton_access::activity::AccessEvent;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::raft::{DailyBackups, Identity, LedgerCopy};
use jeton_ledger::{
    AccessChange, AccountHash, Assignment, CertificateKey, DownloadSerial, MachineCredential,
    RegistryChange, RevokedDates, ServerName, StateAt,
};
use jeton_service::node::config::Config;
use serde_json::json;

use super::restore::{Restored, check_alone, prepare, restore_at, restore_in_place};
use super::takeover::{Takeover, take_over};
use super::{damaged_ledger, ledger};
use crate::test_machine::{DAY_S, EASY_RSA, ISSUE, Machine, NOW, OPENVPN, assert_has};

const SERVER: &str = "server 10.8.0.0 255.255.255.0\ncrl-verify crl.pem\n";
const GATE: &str = "script-security 2\ntls-crypt-v2-verify \"/bin/true gate --rules gate.rules\"\n";
const DEVICE_KEYS: &str = "tls_crypt_v2_server = 'v2.key'\n";

fn take_over_new(config: &Config) -> Takeover {
    take_over(config, &mut LedgerCopy::empty(), NOW)
}

/// Returns a machine with a copy of a ledger, and the time at which that ends.
fn with_copy() -> (Machine, UnixSeconds) {
    let machine = Machine::new();
    machine.create_dir("node/keys/trusted");
    ledger::create(&machine.path("copy"), SystemClock.now()).unwrap();
    let end = LedgerCopy::read(&machine.path("copy")).unwrap().log_time();
    (machine, end)
}

#[test]
fn adopts_the_crls_of_its_own_ca_from_each_file() {
    let dates = RevokedDates { ended_at: NOW.minus(100), not_after: NOW.plus(500) };
    let serials = [(DownloadSerial([1; 16]), dates)].into();
    for name in ["vpn/crl.pem", "vpn/crl.pem.jeton-kept", "node/own.pem"] {
        for (signer, adopted) in [(0, 1), (1, 0)] {
            let machine = Machine::new();
            machine.write("vpn/server.conf", SERVER);
            let cas = ["node/ca", "other"].map(|dir| machine.root_ca(dir, 10));
            let file = machine.write(name, &cas[signer].crl(&serials, NOW).unwrap());

            let found =
                take_over_new(&machine.config(&format!("{ISSUE}{OPENVPN}[gate]\ncrl = 'own.pem'")));
            assert_eq!((found.adopted, found.errors), (adopted, vec![]), "{name}");
            assert_eq!(found.files, Vec::from_iter((adopted > 0).then_some(file)), "{name}");
        }
    }
}

#[test]
fn adopts_the_rules_of_the_gate_from_each_file() {
    for name in
        ["vpn/gate.rules", "vpn/jeton-gate.rules", "vpn/jeton-gate.rules.jeton-kept", "node/own"]
    {
        let machine = Machine::new();
        machine.write("vpn/server.conf", &format!("{SERVER}{GATE}"));
        let config = machine.config(&format!("{EASY_RSA}{OPENVPN}[gate]\nrules = 'own'"));
        let file = machine.write(name, "jeton download rules 1\nbatch 09090909\nend\n");
        let found = take_over_new(&config);
        assert_eq!((found.adopted, found.files, found.errors), (1, vec![file], vec![]));

        machine.write(name, "damaged");
        let found = take_over_new(&config);
        assert_eq!((found.adopted, found.files.len(), found.errors.len()), (0, 0, 1), "{name}");
    }
}

#[test]
fn adopts_no_rule_for_the_future() {
    let machine = Machine::new();
    machine.write("node/own", "jeton download rules 1\nuser 4000000000 mira\nend\n");
    let mut copy = LedgerCopy::empty();
    take_over(&machine.config("[gate]\nrules = 'own'"), &mut copy, NOW);
    assert_has(&copy.state().download_rules().to_string(), &format!("user {} mira", NOW.get()));
}

#[test]
fn records_a_gap_unless_each_server_revokes_by_the_gate() {
    let two_servers = "[openvpn]\nconfig = ['@/vpn/server.conf', '@/vpn/second.conf']\n";
    for (profiles, keys, second, applies, has_gap) in [
        (ISSUE, DEVICE_KEYS, Some(GATE), true, false),
        (ISSUE, DEVICE_KEYS, Some(""), true, true),
        (ISSUE, DEVICE_KEYS, None, true, true),
        (ISSUE, "", Some(GATE), true, true),
        (EASY_RSA, DEVICE_KEYS, Some(GATE), true, false),
        (EASY_RSA, "", Some(GATE), false, false),
    ] {
        let machine = Machine::new();
        machine.root_ca("node/ca", 10);
        machine.write("vpn/server.conf", &format!("{SERVER}{GATE}"));
        if let Some(lines) = second {
            machine.write("vpn/second.conf", &format!("{SERVER}{lines}"));
        }

        let found = take_over_new(&machine.config(&[profiles, keys, two_servers].concat()));
        assert_eq!(found.errors.len(), usize::from(second.is_none()));
        assert_eq!(found.applies, applies, "{profiles} {keys} {second:?}");
        let gap = found.gap.map(|gap| (gap.until, gap.expires_at));
        assert_eq!(gap, has_gap.then(|| (NOW, NOW.plus(825 * DAY_S))), "{keys} {second:?}");
    }
}

#[test]
fn restores_only_a_copy_that_is_at_most_a_minute_ahead_of_the_clock() {
    let (machine, end) = with_copy();
    let config = machine.config("");
    let restore =
        |clock, is_trusted| restore_at(&config, &machine.path("copy"), false, is_trusted, clock);
    assert_has(restore(end.minus(61), false).err().unwrap().hint(), "--trust-clock");
    // No clock can set the time back to before the ledger was created.
    assert_has(restore(end.minus(61), true).err().unwrap().hint(), "jeton key new");
    assert!(!config.ledger.dir.exists());

    for (clock, is_trusted, born_at) in
        [(end.minus(60), true, end.plus(60)), (end.plus(5), false, end.plus(65))]
    {
        let restored = restore(clock, is_trusted).unwrap();
        assert_eq!((restored.born_at, restored.is_set_back), (born_at, false), "{clock}");
        assert!(!restored.holds_bindings);
        assert_has(restore(clock, is_trusted).err().unwrap().hint(), "keep it");
        machine.remove("node/ledger");
    }
}

#[test]
fn holds_new_bindings_if_users_sign_in() {
    let (machine, end) = with_copy();
    let text = "public_url = 'https://vpn.test'\n[sign_in]\nissuer = 'https://login.test'\n\
                client_id = 'jeton'\nusers = ['group:vpn']\n";
    let config = machine.config(&format!("{text}{ISSUE}"));
    assert!(restore_at(&config, &machine.path("copy"), false, false, end).unwrap().holds_bindings);
}

#[test]
fn restores_a_shared_ledger_only_if_the_other_nodes_are_gone() {
    let others = ["node2:7443".to_owned()];
    assert_has(check_alone(&others, false).unwrap_err().reason(), "node2:7443");
    check_alone(&others, true).unwrap();
    check_alone(&[], false).unwrap();
}

#[test]
fn the_audit_log_only_takes_access_away() {
    let (machine, end) = with_copy();
    let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
    copy.change_access([AccessChange::Block { user: "before".parse().unwrap(), at: end }]);
    let lines = [
        (end.minus(1), r#""block","user":"old""#),
        (end, r#""unblock","user":"before""#),
        (end, r#""block","user":"returned""#),
        (end, r#""unblock","user":"returned""#),
        (end, r#""block","user":"torn"#),
        (end, r#""block","user":"mira""#),
        (end, r#""revoke-key","key_id":"09090909","devices":false"#),
        (end.plus(DAY_S), r#""revoke-user","user":"tom","devices":true"#),
    ]
    .map(|(at, action)| {
        format!(r#"{{"at":"{at}","event":"account","user":"a","did":"","access":{{"action":{action}}}}}"#)
    });
    machine.write("node/audit.jsonl.1", &lines[..3].join("\n"));
    machine.write("node/audit.jsonl", &lines[3..].join("\n"));

    let config = machine.config("[log]\naudit = 'audit.jsonl'");
    let restored = prepare(&config, copy, false, end).unwrap();
    let state = restored.copy.state();
    let blocked: Vec<_> = state.access().blocked().iter().map(ToString::to_string).collect();
    assert_eq!(blocked, ["before", "mira"]);
    assert_eq!(state.revoked_keys().count(), 1);
    for user in ["returned", "tom"] {
        assert_has(&state.download_rules().to_string(), &format!("user {} {user}", end.get()));
    }
}

/// Restores `copy` on a machine whose audit log has these `changes`, each `at` one time.
fn replay(
    machine: &Machine,
    copy: LedgerCopy,
    at: UnixSeconds,
    changes: &[AccessEvent],
) -> Restored {
    let line = |access| {
        json!({"at": at, "event": "account", "user": "a", "did": "", "access": access}).to_string()
    };
    machine.write("node/audit.jsonl", &Vec::from_iter(changes.iter().map(line)).join("\n"));
    let now = copy.log_time();
    prepare(&machine.config(&format!("{ISSUE}[log]\naudit = 'audit.jsonl'")), copy, false, now)
        .unwrap()
}

#[test]
fn the_last_logged_last_day_counts_if_it_is_earlier_than_the_copys() {
    let (machine, end) = with_copy();
    let user: UserName = "carol".parse().unwrap();
    let day = |days: Option<u64>| days.map(|days| end.plus(days * DAY_S));
    for (stored, logged, expected) in [
        (None, &[Some(30)][..], Some(30)),
        (Some(30), &[Some(5)], Some(5)),
        (Some(5), &[Some(30)], Some(5)),
        (Some(5), &[None], Some(5)),
        (None, &[Some(5), Some(30)], Some(30)),
        (None, &[Some(5), None], None),
    ] {
        let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
        copy.register(&RegistryChange::SetLastDay { user: user.clone(), until: day(stored) });
        let event = |days: &_| AccessEvent::LastDay { user: user.clone(), until: day(*days) };
        let restored = replay(&machine, copy, end, &Vec::from_iter(logged.iter().map(event)));
        assert_eq!(
            restored.copy.state().registry().access_until(&user),
            day(expected),
            "{logged:?}"
        );
        assert_eq!(restored.audit.reductions.len(), usize::from(stored != expected));
    }
}

#[test]
fn the_last_logged_owner_counts() {
    let (machine, end) = with_copy();
    let key = CertificateKey { serial: "0A".parse().unwrap(), digest: [7; 32] };
    let to = |user: &str| Assignment {
        key,
        not_after: end.plus(DAY_S),
        from: "client1".parse().unwrap(),
        user: user.parse().unwrap(),
    };
    for (logged, owner, reductions) in
        [(&[][..], "anna", 0), (&["bob"], "bob", 1), (&["bob", "anna"], "anna", 0)]
    {
        let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
        copy.register(&RegistryChange::SetOwner(to("anna")));
        let events = Vec::from_iter(logged.iter().map(|user| AccessEvent::Owner(to(user))));
        let restored = replay(&machine, copy, end, &events);
        assert_eq!(restored.copy.state().owners().get(&key).unwrap().as_str(), owner);
        assert_eq!(restored.audit.reductions.len(), reductions, "{logged:?}");
    }

    let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
    copy.change_access([AccessChange::Block { user: "anna".parse().unwrap(), at: end }]);
    copy.register(&RegistryChange::SetOwner(to("anna")));
    let restored = replay(&machine, copy, end, &[AccessEvent::Owner(to("bob"))]);
    assert_eq!(restored.copy.state().owners().get(&key).unwrap().as_str(), "anna");
}

#[test]
fn only_the_binding_that_was_removed_is_removed_again() {
    let (machine, end) = with_copy();
    let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
    let users: [UserName; 2] = ["anna", "bob"].map(|name| name.parse().unwrap());
    for user in users.clone() {
        let account = AccountHash::new("issuer", user.as_str());
        copy.register(&RegistryChange::BindAccount { account, user, may_adopt: true });
    }
    let restored = replay(&machine, copy, end, &[AccessEvent::Unbind { user: users[1].clone() }]);
    let registry = restored.copy.state().registry();
    assert_eq!(users.map(|user| registry.user(&user).unwrap().account.is_some()), [true, false]);
}

#[test]
fn a_credential_stays_only_if_it_is_the_last_one_in_the_log() {
    let (machine, end) = with_copy();
    let name: ServerName = "gateway".parse().unwrap();
    let [own, other] = ["own", "other"].map(|secret| MachineCredential::new(secret, end));
    for (logged, stays) in [
        (&[][..], true),
        (&[Some(other), Some(own)], true),
        (&[Some(own), None], false),
        (&[None, Some(other)], false),
    ] {
        let mut copy = LedgerCopy::read(&machine.path("copy")).unwrap();
        copy.register(&RegistryChange::AddMachine { name: name.clone(), credential: own });
        let events = logged.iter().map(|it| AccessEvent::credential(name.clone(), it.as_ref()));
        let restored = replay(&machine, copy, end, &Vec::from_iter(events));
        let credentials = Vec::from_iter(restored.copy.state().credentials().into_values());
        assert_eq!(credentials, Vec::from_iter(stays.then_some(own)), "{logged:?}");
    }
}

#[test]
fn a_ledger_that_ran_after_a_rollback_gets_the_changes_since_the_rollback() {
    let (machine, end) = with_copy();
    let time = end.minus(20);
    machine.write("copy/rolled-back", &format!("jeton rolled back 1\n{}\n", time.get()));
    let copy = LedgerCopy::read(&machine.path("copy")).unwrap();
    let block = AccessEvent::Block { user: "bob".parse().unwrap() };
    let restored = replay(&machine, copy, end.minus(10), &[block]);
    assert_eq!(restored.audit.blocked.len(), 1);
    assert_eq!(restored.takeover.gap.unwrap().from, time);
}

#[test]
fn a_damaged_member_is_told_to_join_again() {
    let (machine, _) = with_copy();
    machine.write("copy/runs", "damaged");
    let config = machine.config("[ledger]\ndir = '@/copy'\n[cluster]\nlisten = '127.0.0.1:7443'");
    assert_has(damaged_ledger::diagnose(&config).unwrap().hint(), "setup --join");
    assert_has(restore_in_place(&config, false, false).err().unwrap().hint(), "setup --join");

    // An interrupted run has moved the directory away.
    std::fs::rename(machine.path("copy"), machine.path("copy.replacing")).unwrap();
    let kept = restore_in_place(&config, true, false).unwrap().kept.unwrap();
    assert_eq!(std::fs::read(kept.join("runs")).unwrap(), b"damaged");
    assert_has(restore_in_place(&config, true, false).err().unwrap().reason(), "working ledger");
}

#[test]
fn a_ledger_that_is_behind_its_backup_is_restored_from_that_backup_even_after_a_rename() {
    for is_renamed in [false, true] {
        let (machine, end) = with_copy();
        let (config, aside) = (machine.config(""), machine.path("copy"));
        let dir = &config.ledger.dir;
        let mut newer = LedgerCopy::read(&aside).unwrap();
        newer.change_access([AccessChange::Block { user: "mira".parse().unwrap(), at: end }]);
        let state = StateAt { applied: 99, state: newer.state().clone() };
        drop(newer);
        let node = Identity::read(&aside).unwrap().node_id;
        DailyBackups::beside(dir).save(node, state, &[], end).unwrap();

        let restored = if is_renamed {
            restore_at(&config, &aside, false, false, end)
        } else {
            std::fs::rename(&aside, dir).unwrap();
            assert_has(
                damaged_ledger::diagnose(&config).unwrap().hint(),
                "run `jeton ledger restore`",
            );
            restore_in_place(&config, false, false)
        };
        assert_eq!(restored.unwrap().copy.state().access().blocked().len(), 1);
        assert!(damaged_ledger::diagnose(&config).is_none());

        machine.remove("node/ledger/snapshot");
        assert_has(damaged_ledger::diagnose(&config).unwrap().hint(), "run `jeton ledger restore`");
    }
}
