//! `jeton ca trust`.

use std::collections::BTreeMap;

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_redeem::ca::{CertificateAuthority, CertificateChain, NewAuthority, renew};

use super::{RESTART, changing_nothing, installed, parse, pipe, terminal};
use crate::cli::command::ca::TrustArgs;
use crate::cli::global::Global;
use crate::dialog::DialogOptions;
use crate::dialog::tests::{RunRecord, ScriptedConsole};
use crate::host::model_programs;
use crate::setup::tests::model::{CONF, ModelMachine};
use crate::test_machine::{DAY_S, assert_has};

const OWN: &str = "node/ca/ca.crt";

/// Returns a machine whose server has its own copy of the PKI's CA, and on which jeton's CA is a root.
fn with_separate_root() -> ModelMachine {
    let model = installed("");
    model
        .machine
        .write("vpn/ca.crt", &format!("# ours\n\n{}", model.machine.read("vpn/pki/ca.crt")));
    model.machine.append(CONF, "ca ca.crt");
    model.machine.write_ca("node/ca", &new_root("jeton CA"));
    model
}

fn new_root(name: &str) -> NewAuthority {
    let now = SystemClock.now();
    NewAuthority::root(name, now, now.plus(DAY_S)).unwrap()
}

fn trust(model: &ModelMachine, options: &str, console: ScriptedConsole) -> RunRecord {
    let args: TrustArgs = parse(&options.replace('@', model.machine.path("").to_str().unwrap()));
    let mut global = Global::default();
    global.config = Some(model.machine.path("node/jeton.toml"));
    console.record(DialogOptions::default(), |dialog| args.run(&global, dialog))
}

#[test]
fn a_separate_root_and_the_server_get_each_other_once() {
    let model = with_separate_root();
    let read = |name| model.machine.read(name);
    let (server, own) = (read("vpn/ca.crt"), read(OWN));

    let run = trust(&model, "", terminal(&[])).succeeded();
    assert_eq!(read("vpn/ca.crt"), format!("{server}{own}"));
    assert_eq!(read(OWN), format!("{own}{}", read("vpn/pki/ca.crt")));
    assert_eq!(
        [read("vpn/ca.crt.before-jeton"), read("node/ca/ca.crt.before-jeton")],
        [server, own]
    );
    assert_eq!((run.questions.len(), model_programs::take_commands()), (1, vec![RESTART.into()]));

    let again = changing_nothing(&model, || trust(&model, "--restart-openvpn", pipe()));
    assert!(again.succeeded().says_nothing_changes());
}

#[test]
fn restarts_only_with_an_answer_or_the_option() {
    for (options, console, restarts) in
        [("", pipe(), false), ("", terminal(&["n"]), false), ("--restart-openvpn", pipe(), true)]
    {
        let model = with_separate_root();
        let run = trust(&model, options, console).succeeded();
        assert_eq!(model_programs::take_commands() == [RESTART], restarts);
        assert_eq!(run.screen.contains(RESTART), !restarts, "{}", run.screen);
    }
}

#[test]
fn only_the_root_of_jetons_ca_puts_its_devices_at_risk_until_the_restart() {
    for (options, is_own) in [("", true), ("@/node/ca/ca.crt", true), ("@/partner", false)] {
        let model = with_separate_root();
        model.machine.write_ca("partner", &new_root("partner"));
        let screen = trust(&model, options, pipe()).succeeded().screen;
        assert_has(&screen, "Until OpenVPN restarts");
        assert_eq!(screen.contains("every device from jeton"), is_own, "{screen}");
    }
}

#[test]
fn refuses_a_file_with_a_second_root_unless_the_server_already_trusts_that_root() {
    let model = with_separate_root();
    let (old, new) = (model.machine.read("vpn/pki/ca.crt"), new_root("second").certificates);
    model.machine.write("roots.crt", &format!("{old}{new}"));
    let run = changing_nothing(&model, || trust(&model, "@/roots.crt", pipe()));
    assert_has(run.failure.unwrap().reason(), "also contains \"second\"");

    model.machine.write("roots.crt", &format!("{new}{old}"));
    trust(&model, "@/roots.crt", pipe()).succeeded();
    assert_has(&model.machine.read("vpn/ca.crt"), &new);
}

#[test]
fn a_renewed_root_replaces_the_old_one_in_both_files() {
    let model = with_separate_root();
    let second = model.machine.write_ca("second", &new_root("second"));
    let old = model.machine.read("second/ca.crt");
    model.machine.append(OWN, old.trim_end());
    trust(&model, "@/second", pipe()).succeeded();

    let (chain, now) =
        (CertificateChain::read(&model.machine.path("second/ca.crt")), SystemClock.now());
    let new = renew(&chain.unwrap(), &second, now, now.plus(9 * DAY_S)).unwrap();
    model.machine.write("renewed.crt", &new);
    trust(&model, "@/renewed.crt", pipe()).succeeded();
    for text in ["vpn/ca.crt", OWN].map(|file| model.machine.read(file)) {
        assert!(!text.contains(&old) && text.contains(new.lines().nth(1).unwrap()), "{text}");
    }
}

#[test]
fn refuses_a_renewed_root_that_would_lock_out_its_certificates() {
    let model = with_separate_root();
    trust(&model, "", pipe()).succeeded();
    let [file, key] = [OWN, "node/ca/ca.key"].map(|it| model.machine.path(it));
    let now = SystemClock.now();
    let root = CertificateAuthority::read(&file, &key, None, now).unwrap();
    let chain = CertificateChain::read(&file).unwrap();
    for (name, start) in [("early.crt", now.plus(30 * DAY_S)), ("renewed.crt", now)] {
        model.machine.write(name, &renew(&chain, &root, start, now.plus(90 * DAY_S)).unwrap());
    }

    let run = changing_nothing(&model, || trust(&model, "@/early.crt", pipe()));
    let failure = run.failure.unwrap();
    assert_has(failure.reason(), "not valid yet: the devices from jeton");
    assert!(!failure.reason().contains("alice"), "her CA is another: {failure:?}");
    trust(&model, "@/renewed.crt", pipe()).succeeded();
}

#[test]
fn a_root_with_revoked_certificates_is_trusted_only_along_with_its_crl() {
    let model = with_separate_root();
    let machine = &model.machine;
    let other = machine.write_ca("other", &new_root("other"));
    machine.write("vpn/ca.crt", &machine.read("other/ca.crt"));
    machine.write("vpn/other.pem", &other.crl(&BTreeMap::new(), SystemClock.now()).unwrap());
    machine.append(CONF, "crl-verify other.pem");
    let crl = machine.read("vpn/pki/crl.pem");

    machine.remove("vpn/pki/crl.pem");
    let run = changing_nothing(&model, || trust(&model, "@/vpn/pki", pipe()));
    assert_has(run.failure.unwrap().reason(), "(\"carol\")");

    machine.write("vpn/pki/crl.pem", &crl);
    assert_has(&trust(&model, "@/vpn/pki", pipe()).succeeded().screen, "Installed the CRL of");
    assert_has(&machine.read("vpn/other.pem"), crl.lines().nth(1).unwrap());
}

#[test]
fn names_the_certificates_of_a_ca_that_has_the_name_of_the_new_one() {
    let model = with_separate_root();
    let present = CertificateChain::read(&model.machine.path("vpn/pki/ca.crt")).unwrap();
    model.machine.write_ca("namesake", &new_root(&present.own().common_name().unwrap()));
    let run = changing_nothing(&model, || trust(&model, "@/namesake", pipe()));
    let failure = run.failure.unwrap();
    assert_has(failure.hint(), "(\"alice\")");
    assert!(!failure.hint().contains("carol"), "she is revoked: {failure:?}");
}

#[test]
fn changes_nothing_if_any_file_cannot_get_what_it_needs() {
    type Change = fn(&ModelMachine);
    let cases: [(&str, Change, &str); 7] = [
        ("", |model| model.machine.append(CONF, "ca pki/ca.crt"), "is inside the PKI"),
        (
            "",
            |model| {
                model.machine.remove("vpn/ca.crt");
                model.machine.link("vpn/ca.crt", "pki/ca.crt");
            },
            "is inside the PKI",
        ),
        (
            "",
            |it| {
                it.machine
                    .append(CONF, &format!("<ca>\n{}</ca>", it.machine.read("vpn/pki/ca.crt")));
            },
            "is inline",
        ),
        (
            "",
            |model| model.machine.append("vpn/ca.crt", &new_root("jeton CA").certificates),
            "named \"jeton CA\" with another key",
        ),
        ("", |model| model.machine.remove(OWN), "there is no CA"),
        ("@/vpn/pki/issued/alice.crt", |_| (), "is not a CA"),
        ("@/vpn/pki/crl.pem", |_| (), "crl.pem"),
    ];
    for (options, change, expected) in cases {
        let model = with_separate_root();
        change(&model);
        let run = changing_nothing(&model, || trust(&model, options, pipe()));
        assert_has(run.failure.unwrap().reason(), expected);
    }
}
