//! A new PKI, and a fresh start with the old one.

use jeton_openvpn::pki::read_certificates;
use jeton_openvpn::server::VpnServer;

use super::model::{CONF, ModelMachine};
use crate::host::plan::TaskKind;
use crate::server_edit::ca_directory;
use crate::setup::{OfferOptionsGiven, SetupRequest, UndoPlan};
use crate::test_machine::assert_has;

const URL: Option<&str> = Some("https://localhost:9");

/// Runs `setup`, and returns its plan and the commands that it leaves.
fn set_up(model: &ModelMachine, is_interactive: bool, consents: OfferOptionsGiven) -> String {
    let request = SetupRequest { is_interactive, consents, ..model.request() };
    let mut plan = model.plan(&request, URL).unwrap();
    let offers =
        plan.run_plan().steps.into_iter().filter(|it| it.kind() == TaskKind::AcceptOffer.into());
    let said = [plan.items(false), offers.map(|task| task.text().to_owned()).collect()].concat();
    let config = plan.apply(false).unwrap();
    // Where OpenVPN is not installed, jeton adds no `capath`.
    if model.arguments("capath").is_none() && model.profile_errors().is_empty() {
        model.machine.append(CONF, "capath @/vpn/jeton-cas");
        ca_directory::write(&model.machine.path("vpn/jeton-cas"), &config).unwrap();
    }
    said.concat()
}

fn undo(model: &ModelMachine) {
    let request = model.request();
    let plan = UndoPlan::new(&request.layout, request.passphrase).unwrap().unwrap();
    plan.save_ca_certificates().unwrap();
}

#[test]
fn yes_replaces_a_refused_ca_only_with_the_option_and_keeps_the_old_files() {
    let model = ModelMachine::new();
    let replacing = OfferOptionsGiven { replaces_ca: true, ..OfferOptionsGiven::default() };
    set_up(&model, false, replacing);
    let key = model.machine.read("node/ca/ca.key");
    model.reinstall();

    assert_has(&set_up(&model, false, OfferOptionsGiven::default()), "--no-acme --replace-ca");
    assert!(!model.profile_errors().is_empty());
    assert_has(&set_up(&model, false, replacing), "node/ca2");
    assert_eq!(model.profile_errors(), [""; 0]);
    assert_eq!(set_up(&model, false, replacing), "");
    assert_eq!(model.machine.read("node/ca/ca.key"), key);
}

#[test]
fn enter_retires_a_former_ca_only_if_undo_has_found_it_unused() {
    let resumed: fn(&ModelMachine) = |model| {
        undo(model);
        set_up(model, false, OfferOptionsGiven::default());
    };
    let of_version_1: fn(&ModelMachine) = |model| {
        model.machine.write("vpn/jeton-ca-1.crt", &model.machine.read("node/ca/ca.crt"));
        model.machine.write("vpn/jeton-ca-1.unused", "jeton unused ca 1\n2027-01-01T00:00:00Z\n");
    };
    for (why, before, is_interactive, retires_cas, expected) in [
        ("used again", resumed, true, false, false),
        ("undone", undo, true, false, true),
        ("a stored record", of_version_1, true, false, true),
        ("--yes", undo, false, false, false),
        ("no record", |_| {}, true, false, false),
        ("--retire-ca", |_| {}, false, true, true),
    ] {
        let model = ModelMachine::new();
        set_up(&model, false, OfferOptionsGiven::default());
        let former = read_certificates(&model.machine.path("node/ca/ca.crt")).remove(0);
        before(&model);
        model.machine.remove("node");

        let consents = OfferOptionsGiven { retires_cas, ..OfferOptionsGiven::default() };
        assert_eq!(set_up(&model, is_interactive, consents).contains("LOCKS OUT"), retires_cas);
        let crls = ca_directory::crls_of(&VpnServer::read(&model.machine.path(CONF)).unwrap());
        assert_eq!(crls.iter().any(|crl| crl.has(&former)), expected, "{why}");
        assert_eq!(model.machine.read("vpn/pki/index.txt").contains("/CN=jeton CA"), expected);
        assert_eq!(model.profile_errors(), [""; 0]);
        assert_eq!(
            set_up(&model, false, OfferOptionsGiven::default()).is_empty(),
            expected,
            "{why}"
        );
    }
}
