//! What a run of `jeton setup` leaves to the administrator.

use super::*;
use crate::host::plan::TaskKind::*;
use crate::host::plan::{ChangeKind, Due};

#[test]
fn a_run_that_changes_the_exports_and_the_url_gives_the_other_nodes_both_tasks() {
    let model = ModelMachine::new();
    let [dir, exports] = ["node", "in"].map(|name| model.machine.path(name));
    let export = crate::setup::tests::exports::lasting_export("ann");
    let copy = |first_line: &str, url: &str| {
        model.machine.write("in/ann.ovpn", &format!("{first_line}\n{export}"));
        let (dir, exports) = (dir.display(), exports.display());
        let line = format!("--yes --no-acme --public-url {url} --dir {dir} --profiles {exports}");
        run_setup(&model, &line, pipe()).succeeded()
    };
    assert!(copy("mute 10", "https://links.test").step(SetUpOtherNodes).is_none());

    model
        .machine
        .append("node/jeton.toml", "[cluster]\nlisten = '127.0.0.1:1'\naddress = '127.0.0.1:1'");
    let run = copy("mute 20", "https://new.test");
    assert_eq!(run.tasks(Due::Later), [InviteAgain, SetUpOtherNodes, SetUpOtherNodes]);
    for words in ["does not share exports", "node: jeton setup --public-url https://new.test"] {
        assert!(run.screen.contains(words), "{}", run.screen);
    }
}

#[test]
fn a_firewall_that_admits_some_networks_is_not_called_closed() {
    for (rule, is_closed, enter_opens) in [
        ("22/tcp  ALLOW IN  192.0.2.0/24", true, true),
        ("Anywhere  ALLOW IN  192.0.2.7", true, true),
        ("Anywhere  ALLOW IN  192.0.2.0/24", false, true),
        ("443/tcp  ALLOW IN  192.0.2.0/24", false, false),
    ] {
        let mut model = vpn_host(true);
        model_programs::set_ufw_rules(rule);
        setup(&model, "--yes --restart-openvpn", pipe()).succeeded();
        model.is_started = true;
        let run = setup(&model, "--yes", pipe()).succeeded();
        assert_eq!(run.tasks(if is_closed { Due::Now } else { Due::Later }), [OpenFirewall]);
        assert_eq!(
            (run.screen.contains("closes"), run.says_nothing_changes()),
            (is_closed, !is_closed)
        );

        let run = setup(&model, "", terminal(&[])).succeeded();
        assert_eq!(run.changes().contains(&ChangeKind::OpenPort), enter_opens, "{}", run.screen);
    }
}

/// Returns a running machine behind ufw with this `rule`, and with these lines in `jeton.toml`.
fn behind_ufw(rule: &str, public: &str, openvpn: &str) -> ModelMachine {
    let mut model = vpn_host(true);
    model_programs::set_ufw_rules(rule);
    setup(&model, "--yes --restart-openvpn", pipe()).succeeded();
    model.is_started = true;
    let settings = model.machine.read("node/jeton.toml");
    let settings = settings.replace("\n[public]\n", &format!("\n[public]\n{public}\n"));
    let settings = settings.replace("\n[openvpn]\n", &format!("\n[openvpn]\n{openvpn}\n"));
    model.machine.write("node/jeton.toml", &settings);
    model_programs::take_commands();
    model
}

#[test]
fn a_rule_for_the_balancer_leaves_the_port_of_the_links_open() {
    const FOR_BALANCER: &str = "Anywhere  ALLOW IN  192.0.2.7";
    const BALANCER: &str = "trusted_proxies = ['192.0.2.7']";
    for (rule, public, port, has_nginx, options, is_closed) in [
        (FOR_BALANCER, BALANCER, 443, false, "", false),
        ("22/tcp  ALLOW IN  192.0.2.7", BALANCER, 443, false, "", true),
        (FOR_BALANCER, "trusted_proxies = ['127.0.0.1']", 443, false, "", true),
        (FOR_BALANCER, BALANCER, 8443, false, "", false),
        (FOR_BALANCER, BALANCER, 8443, true, "", true),
        (FOR_BALANCER, BALANCER, 8443, false, "--no-proxy", true),
    ] {
        let mut model = behind_ufw(rule, public, "");
        let settings = model.machine.read("node/jeton.toml");
        model.machine.write("node/jeton.toml", &settings.replace(":443", &format!(":{port}")));
        model.programs.extend(has_nginx.then_some((443, "nginx")));
        let run = setup(&model, &format!("--yes {options}"), pipe()).succeeded();
        let due = if is_closed { Due::Now } else { Due::Later };
        assert!(run.tasks(due).contains(&OpenFirewall), "{public}: {}", run.screen);
        assert_eq!(run.screen.contains("ufw closes"), is_closed, "{public}: {}", run.screen);
    }
}

#[test]
fn setup_leaves_an_ignored_port_alone_unless_it_is_told_to_open_it() {
    let model = behind_ufw("", "", "ignore = ['links-port-closed']");
    for (options, console) in [("--yes", pipe()), ("", terminal(&[]))] {
        let run = changing_nothing(&model, || setup(&model, options, console)).succeeded();
        assert!(run.says_nothing_changes() && !run.screen.contains("ufw"), "{}", run.screen);
    }

    let moved = format!("--dry-run --public-url https://{ADDRESS}:9443");
    let run = setup(&model, &moved, pipe()).succeeded();
    assert!(run.screen.contains("ufw allow 9443/tcp"), "{}", run.screen);

    setup(&model, "--yes --open-firewall", pipe()).succeeded();
    assert_eq!(model_programs::take_commands(), ["ufw allow 443/tcp"]);
}

#[test]
fn a_host_name_is_doubted_if_it_leads_elsewhere_but_not_if_the_hosts_file_hides_it() {
    for (record, is_doubted) in [("198.51.100.9", true), ("127.0.1.1", false), ("::1", false)] {
        let mut model = installed("");
        model.names.insert("vpn.test", record.parse().unwrap());
        let run = setup(&model, "--yes --vpn-host vpn.test", pipe()).succeeded();
        assert_eq!(run.step(CheckVpnHost).is_some(), is_doubted, "{}", run.screen);

        let repeat = setup(&model, "--yes", pipe()).succeeded();
        assert_eq!(repeat.step(ChangeAddress).is_some(), is_doubted, "{}", repeat.screen);
    }
}
