//! A machine that gets another IP address, and a machine behind a router.

use std::collections::BTreeMap;

use super::hints::said;
use super::model::{CONF, ModelMachine, NAT};
use crate::host::plan::{Due, PlanStep, TaskKind};
use crate::setup::observe::address::in_template;
use crate::setup::{SetupPlan, SetupRequest};
use crate::test_machine::assert_has;

const OLD: &str = "203.0.113.7";
const NEW: &str = "198.51.100.9";
const OLD_URL: &str = "https://203.0.113.7";
const NEW_URL: &str = "https://198.51.100.9";
const TEMPLATE: &str = "vpn/client-template.txt";

impl ModelMachine {
    /// Returns a machine as Nyr's script leaves it.
    fn with_address_in_files() -> Self {
        let model = Self::new();
        model.replace(CONF, "127.0.0.1", OLD);
        model.replace(TEMPLATE, "127.0.0.1", OLD);
        let rule = format!("POSTROUTING -s 10.8.0.0/24 -j SNAT --to {OLD}");
        model
            .machine
            .write(NAT, &format!("ExecStart=iptables -A {rule}\nExecStop=iptables -D {rule}\n"));
        model
    }

    /// Returns such a machine with jeton, after it has got another address.
    fn moved() -> Self {
        let mut model = Self::with_address_in_files();
        model.run(&model.with_enter(), Some(OLD_URL));
        model.address = NEW.parse().unwrap();
        model
    }

    fn replace(&self, file: &str, old: &str, new: &str) {
        self.machine.write(file, &self.machine.read(file).replace(old, new));
    }

    fn with_enter(&self) -> SetupRequest<'_> {
        SetupRequest { is_interactive: true, ..self.request() }
    }

    /// Returns the hosts in `local`, the NAT rule, new profiles and links.
    fn hosts(&self) -> [String; 4] {
        let config = self.config().unwrap();
        [
            self.arguments("local").unwrap().remove(0),
            self.machine.read(NAT).split_whitespace().next_back().unwrap().to_owned(),
            in_template(&config).remove(0).host,
            config.public_url.unwrap().host().to_owned(),
        ]
    }
}

#[test]
fn enter_changes_every_place_and_keeps_the_administrators_files() {
    let model = ModelMachine::moved();
    let [conf, nat, template] = [CONF, NAT, TEMPLATE].map(|file| model.machine.read(file));
    let request = model.with_enter();
    let text = said(&model.plan(&request, None).unwrap());
    for part in [
        NAT,
        "`local 198.51.100.9`",
        "server.conf.before-jeton.2",
        "connect to 198.51.100.9, UDP 1194.",
    ] {
        assert_has(&text, part);
    }

    let outcome = model.run(&request, None);
    assert_eq!(model.hosts(), [NEW; 4]);
    assert_has(outcome.step(TaskKind::RestartServer).unwrap().text(), "nobody can connect");
    assert_has(outcome.step(TaskKind::RenewDevices).unwrap().text(), "--outdated");
    assert_eq!(model.machine.read(CONF), conf.replace(OLD, NEW));
    assert_eq!(model.machine.read(NAT), nat.replace(OLD, NEW));
    let kept = ["vpn/server.conf.before-jeton.2", "model-nat.service.before-jeton", TEMPLATE];
    assert_eq!(kept.map(|file| model.machine.read(file)), [conf, nat, template]);
    assert_eq!(
        said(&model.plan(&request, None).unwrap()),
        "New profiles connect to 198.51.100.9, UDP 1194."
    );
}

#[test]
fn yes_changes_only_what_its_options_name_and_prints_the_others() {
    for (vpn_host, url, hosts, advice) in [
        (
            None,
            None,
            [OLD; 4],
            "--vpn-host 198.51.100.9 --public-url https://198.51.100.9 --restart-openvpn",
        ),
        (None, Some(NEW_URL), [OLD, OLD, OLD, NEW], "--vpn-host 198.51.100.9 --restart-openvpn"),
        (Some(NEW), None, [NEW, NEW, NEW, OLD], "--public-url https://198.51.100.9"),
        (Some(NEW), Some(NEW_URL), [NEW; 4], "Restart the VPN server"),
        (Some("vpn.test"), Some(NEW_URL), [OLD, OLD, "vpn.test", NEW], "or edit `local`"),
    ] {
        let model = ModelMachine::moved();
        let outcome = model.run(&SetupRequest { vpn_host, ..model.request() }, url);
        assert_eq!(model.hosts(), hosts);
        assert_has(&outcome.screen, advice);
        assert_eq!(outcome.step(TaskKind::RenewDevices).is_some(), vpn_host.is_some());
    }
}

#[test]
fn a_no_changes_nothing_and_leaves_the_command() {
    let model = ModelMachine::moved();
    let request = model.with_enter();
    let plan = SetupPlan::new(&model, &request, None, &|_| Ok(Some(false))).unwrap();
    assert!(plan.is_empty());
    assert_has(&said(&plan), "--vpn-host 198.51.100.9");
}

#[test]
fn a_first_run_notices_an_address_that_has_changed_before() {
    let mut model = ModelMachine::with_address_in_files();
    model.address = NEW.parse().unwrap();
    model.run(&model.with_enter(), Some(OLD_URL));
    assert_eq!(model.hosts(), [NEW; 4]);
}

#[test]
fn a_generated_template_does_not_take_the_links_away_from_a_proxy() {
    let model = ModelMachine::with_address_in_files();
    model.machine.remove(TEMPLATE);
    model.replace(CONF, OLD, "0.0.0.0");
    model.run(&model.with_enter(), Some("https://192.0.2.40"));
    assert_eq!(model.hosts()[2..], [OLD, "192.0.2.40"]);
}

#[test]
fn changes_only_what_is_outdated_and_belongs_to_this_machine() {
    let ignore = "[openvpn]\nignore = ['address-differs']";
    for (file, old, new, hosts, advice) in [
        (CONF, OLD, NEW, [NEW; 4], "--from-pki"),
        (CONF, "verb 3", "# Ansible managed", [OLD, NEW, NEW, NEW], "Change `local 203.0.113.7`"),
        (NAT, "SNAT", "DNAT", [NEW, OLD, NEW, NEW], "If a NAT or firewall rule"),
        (TEMPLATE, "verb 3", "remote spare.test 1194", [NEW, NEW, OLD, OLD], "Restart"),
        ("node/jeton.toml", "\n[openvpn]", &format!("\n{ignore}"), [NEW, NEW, OLD, OLD], "Restart"),
    ] {
        let model = ModelMachine::moved();
        model.replace(file, old, new);
        assert_has(&model.run(&model.with_enter(), None).screen, advice);
        assert_eq!(model.hosts(), hosts, "{new}");
    }
}

#[test]
fn links_can_get_their_own_host_name() {
    for is_interactive in [true, false] {
        let model = ModelMachine::with_address_in_files();
        let request = SetupRequest { is_interactive, ..model.request() };
        model.run(&request, Some(OLD_URL));
        let outcome = model.run(&request, Some("https://links.test"));
        assert_eq!(model.hosts(), [OLD, OLD, OLD, "links.test"]);
        assert_eq!(outcome.tasks(Due::Now), [TaskKind::RestartService]);
        assert_eq!(outcome.tasks(Due::Later).len(), usize::from(!is_interactive));
        assert!(model.run(&request, None).steps.iter().all(|step| step.when_due().is_none()));
    }
}

#[test]
fn the_plan_at_home_names_its_files_without_openvpns_terms_and_ends_with_the_router() {
    let mut model = ModelMachine::new();
    model.router = Some(BTreeMap::new());
    model.programs.insert(443, "pihole-FTL");
    model.replace(CONF, "127.0.0.1", "192.168.1.9");
    model.replace(TEMPLATE, "127.0.0.1", OLD);
    let request = model.with_enter();
    let plan = model.plan(&request, Some(OLD_URL)).unwrap();
    assert_eq!(
        Vec::from_iter(plan.run_plan().notes().map(PlanStep::text)),
        ["New profiles connect to 203.0.113.7, UDP 1194."]
    );
    assert_eq!(
        Vec::from_iter(plan.preparations(true).iter().map(PlanStep::text)),
        [
            "On your router, forward the ports of 192.168.1.9 to 192.168.1.50 instead.",
            "Before you go ahead, on your router: forward TCP port 443 to 192.168.1.50, port 8443.",
        ]
    );

    let [short, full] = [false, true].map(|details| plan.items(details).join("\n"));
    assert!(
        full.contains("management") && !short.contains("management") && !short.contains("capath")
    );
    for file in
        ["ca.key", "tls-crypt.key", "server.conf,", "crl.pem", "jeton-sockets", "before-jeton"]
    {
        assert_has(&short, file);
    }
    assert!(short.lines().count() <= 10, "{short}");
}
