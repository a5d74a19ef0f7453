//! What `setup --undo` takes back, and what it says of the devices that stay.

use jeton_core::failure::Failure;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_redeem::ca::{CertificateChain, NewAuthority};

use crate::dialog::ConsentQuestions;
use crate::dialog::tests::{ScriptedConsole, YES};
use crate::host::config_block::{BEGIN, END, KEPT};
use crate::host::layout::Layout;
use crate::server_edit::tests::SERVER;
use crate::setup::UndoPlan;
use crate::test_machine::{DAY_S, EASY_RSA, ISSUE, Machine, NOW, OPENVPN, assert_has};

pub(super) fn plan(machine: &Machine, text: &str) -> UndoPlan {
    machine.write("node/jeton.toml", text);
    UndoPlan::new(&Layout::in_one(&machine.path("node")), &PassphraseArgs::default())
        .unwrap()
        .unwrap()
}

fn carry_out(plan: &UndoPlan) -> Result<(), Failure> {
    let record = ScriptedConsole::default().record(YES, |dialog| {
        let consent = dialog.agree(&plan.run_plan(), ConsentQuestions::default())?.unwrap();
        plan.carry_out(&consent, &mut dialog.result)
    });
    record.failure.map_or(Ok(()), Err)
}

#[test]
fn has_nothing_to_undo_without_a_node_or_a_block() {
    let machine = Machine::new();
    let layout = Layout::in_one(&machine.path("node"));
    assert!(UndoPlan::new(&layout, &PassphraseArgs::default()).unwrap().is_none());

    machine.write("vpn/server.conf", SERVER);
    let plan = plan(&machine, OPENVPN);
    assert!(
        plan.run_plan().items(true).is_empty()
            && plan.warnings().problems.is_empty()
            && plan.leftovers().is_none()
    );
}

#[test]
fn takes_its_lines_out_of_each_server_that_it_can_read() {
    let machine = Machine::new();
    let block = format!("{BEGIN}\ncrl-verify jeton-crl.pem\nmanagement jeton.sock unix\n{END}\n");
    machine.write("vpn/server.conf", &format!("{block}{SERVER}"));
    let damaged = format!("{BEGIN}\nmanagement jeton.sock unix\n{SERVER}");
    machine.write("vpn/damaged.conf", &damaged);

    let plan = plan(
        &machine,
        "[openvpn]\nconfig = ['@/vpn/damaged.conf', '@/vpn/server.conf']\nmistake = 1",
    );
    assert_eq!(plan.warnings().problems.len(), 2, "{:?}", plan.warnings());
    let [step] = plan.run_plan().items(true).try_into().unwrap();
    assert!(step.contains("jeton.sock") && !step.contains("jeton-crl.pem"), "{step}");

    assert_has(carry_out(&plan).unwrap_err().reason(), "damaged.conf");
    assert_eq!(
        machine.read("vpn/server.conf"),
        format!("{KEPT}\ncrl-verify jeton-crl.pem\n{SERVER}")
    );
    assert_eq!(machine.read("vpn/damaged.conf"), damaged);
}

#[test]
fn warns_of_each_line_that_fails_without_jeton() {
    let block = |lines: &str| format!("{BEGIN}\n{lines}\n{END}");
    for (lines, words) in [
        ("tls-crypt-v2-verify \"/usr/bin/jeton gate\"".to_owned(), Some("refuses everyone")),
        ("tls-crypt-v2-verify \"/usr/bin/own check\"".to_owned(), None),
        ("crl-verify /var/cache/jeton/crl.pem".to_owned(), Some("does not start without")),
        ("crl-verify /var/cache/other/crl.pem".to_owned(), None),
        (block("capath jeton-cas"), Some("Passepartout")),
        (block("capath own"), None),
        (format!("# Ansible managed\n{}", block("tmp-dir /dev/shm")), Some("managed by a tool")),
    ] {
        let machine = Machine::new();
        machine.write("vpn/server.conf", &format!("{SERVER}{lines}\n"));
        let warnings = plan(&machine, OPENVPN).warnings();
        assert_eq!(warnings.problems.len(), usize::from(words.is_some()), "{lines}");
        assert_has(&warnings.text(), words.unwrap_or_default());
    }
}

#[test]
fn lists_only_its_own_files_as_leftovers() {
    let machine = Machine::new();
    machine.write("vpn/server.conf", &format!("{KEPT}\n{SERVER}"));
    let own = ["crl.pem.jeton-kept", "jeton-cas/0a1b2c3d.0", "server.conf.before-jeton"];
    own.iter()
        .chain(&["notes-on-jeton"])
        .for_each(|name| drop(machine.write(&format!("vpn/{name}"), "")));

    let leftovers = plan(&machine, OPENVPN).leftovers().unwrap().text().to_owned();
    own.iter().chain(&["jeton's lines in"]).for_each(|name| assert_has(&leftovers, name));
    assert!(!leftovers.contains("notes-on-jeton"));
}

#[test]
fn saves_each_certificate_of_its_ca_and_says_how_to_revoke_it() {
    let machine = Machine::new();
    let root = machine.root_ca("vpn/pki", 20_000);
    machine.write("vpn/pki/index.txt", "");
    machine.create_dir("vpn/pki/issued");
    machine.write("vpn/server.conf", &format!("{SERVER}ca pki/ca.crt\n"));
    let new_ca = || NewAuthority::under(&root, "jeton", NOW, NOW.plus(20_000 * DAY_S)).unwrap();
    machine.write_ca("node/ca", &new_ca());
    machine.write_ca("node/ca-former", &new_ca());
    machine.write("node/ca/ca-01.crt", &new_ca().certificates);
    machine.write("node/cargo/ca.crt", &new_ca().certificates);

    let text = [ISSUE, OPENVPN].concat();
    let first = plan(&machine, &text);
    assert_eq!(first.warnings().text().matches(" revoke jeton-ca-").count(), 3);
    assert_has(&first.run_plan().items(true).concat(), "copy the certificate");
    carry_out(&first).unwrap();
    assert_eq!(first.leftovers().unwrap().text().matches("/jeton-ca-").count(), 3);
    assert_eq!(first.run_plan().items(true), [""; 0]);

    for (left, name) in [(2, "ca/ca.crt"), (1, "ca-former/ca.crt"), (0, "ca/ca-01.crt")] {
        let serial = CertificateChain::read(&machine.path("node").join(name)).unwrap().serial();
        let entry = format!("R\t20800101000000Z\t260101000000Z\t{serial}\tunknown\t/CN=jeton");
        machine.append("vpn/pki/index.txt", &entry);
        let warnings = plan(&machine, &text).warnings().text();
        assert_eq!(warnings.matches(" revoke jeton-ca-").count(), left);
        assert_eq!(warnings.contains("is revoked in the PKI"), left == 0);
    }
}

#[test]
fn warns_of_nothing_if_no_device_has_a_certificate() {
    let machine = Machine::new();
    machine.root_ca("node/ca", 20_000);
    machine.write("vpn/server.conf", &format!("{BEGIN}\ncapath jeton-cas\n{END}\n{SERVER}"));
    crate::recovery::ledger::create(&machine.path("node/ledger"), NOW).unwrap();
    assert_eq!(plan(&machine, &[ISSUE, OPENVPN].concat()).warnings().problems, []);
}

#[test]
fn says_that_no_crl_can_list_a_root() {
    let machine = Machine::new();
    machine.root_ca("node/ca", 20_000);
    let warnings = plan(&machine, ISSUE).warnings().text();
    assert_has(&warnings, "No CRL can list a root CA");
    assert!(!warnings.contains("gen-crl") && !warnings.contains("is revoked in the PKI"));
}

#[test]
fn names_the_users_whose_devices_only_the_gate_refuses() {
    const ALICE: &str = "CQkJCQEBAQEBAQEBAQEBAQ";
    let event = |event: &str, id: &str, user: &str| {
        let link = format!(r#""id":"{id}","key_id":"3f2a9c01","user":"{user}""#);
        let outcome = format!(r#""uses_left":null,"download":"{id}/1","reason":"used-up""#);
        format!(r#"{{"at":"{NOW}","event":"{event}",{link},{outcome}}}"#)
    };
    let log = [
        event("delivered", ALICE, "alice"),
        event("delivered", ALICE, "alice"),
        event("refused", ALICE, "alice"),
        event("delivered", "BwcHBwEBAQEBAQEBAQEBAQ", "bob"),
        event("delivered", "BgYGBgEBAQEBAQEBAQEBAQ", "carol"),
    ];

    let machine = Machine::with_server();
    machine.write("node/audit.jsonl", &log.join("\n"));
    for (rule, valid, users, is_unknown) in [
        (String::new(), 3, "", false),
        (format!("download {ALICE} 2\n"), 2, "alice", false),
        (format!("token {ALICE}\n"), 1, "alice", false),
        ("batch 07070707\n".to_owned(), 2, "bob", false),
        ("key 3f2a9c01\n".to_owned(), 0, "alice bob", false),
        (format!("user {} bob\n", NOW.get()), 2, "bob", false),
        (format!("user {} carol\n", NOW.get()), 3, "", false),
        ("batch 01010101\n".to_owned(), 3, "", true),
    ] {
        machine.write("vpn/jeton-gate.rules", &format!("jeton download rules 1\n{rule}end\n"));
        let report = plan(&machine, &format!("{EASY_RSA}{OPENVPN}[log]\naudit = 'audit.jsonl'"))
            .warnings()
            .text();
        assert_eq!(report.contains(&format!("log, {valid} device")), valid > 0, "{report}");
        assert_eq!(report.contains(&format!(" {} revoked device", 3 - valid)), valid < 3);
        let commands = report.lines().filter(|line| line.contains("EASYRSA_BATCH"));
        let revoked: Vec<_> =
            commands.filter_map(|line| Some(line.split_once(" revoke ")?.1)).collect();
        assert_eq!(revoked.join(" "), users, "{rule}");
        assert_eq!(report.contains("older audit log"), is_unknown, "{rule}");
    }
}
