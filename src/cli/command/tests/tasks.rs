//! What a run of `jeton setup` leaves to the administrator.

use super::*;
use crate::host::plan::TaskKind::*;
use crate::host::plan::{ChangeKind, Due};

#[test]
fn a_run_that_changes_the_exports_and_the_url_gives_the_other_nodes_both_tasks() {
    let model = ModelMachine::new();
    let [dir, exports] = ["node", "in"].map(|name| model.machine.path(name));
    let copy = |user: &str, url: &str| {
        let text = crate::setup::tests::exports::lasting_export(user);
        model.machine.write(&format!("in/{user}.ovpn"), &text);
        let (dir, exports) = (dir.display(), exports.display());
        let line = format!("--yes --no-acme --public-url {url} --dir {dir} --profiles {exports}");
        run_setup(&model, &line, pipe()).succeeded()
    };
    assert!(copy("ann", "https://links.test").step(SetUpOtherNodes).is_none());

    model
        .machine
        .append("node/jeton.toml", "[cluster]\nlisten = '127.0.0.1:1'\naddress = '127.0.0.1:1'");
    let run = copy("bob", "https://new.test");
    assert_eq!(run.tasks(Due::Later), [SetUpOtherNodes; 2]);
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
