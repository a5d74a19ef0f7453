//! Templates that jeton generates.

use std::os::unix::fs::PermissionsExt as _;

use super::*;

/// Returns the lines that the generated template has after the usual ones.
fn inherited(machine: &Machine) -> String {
    let found = machine.found(false);
    file(&found, TEMPLATE).unwrap().split_once("verb 3\n").unwrap().1.to_owned()
}

/// Returns a machine, and the start of a profile for its server.
pub(super) fn with_ca(lines: &str) -> (Machine, String) {
    let (machine, ca) = (Machine::with(lines), root());
    machine.write("server/ca.crt", &ca).write("server/easy-rsa/pki/ca.crt", &ca);
    (machine, format!("{CLIENT}<ca>\n{ca}</ca>\n"))
}

#[test]
fn inherits_client_options_but_no_key_login_or_script() {
    let (machine, start) = with_ca("reneg-sec 0");
    let lines = "redirect-gateway def1 # for olga\r\nblock-outside-dns\nup /x\nreneg-sec 9\n\
        pull-filter ignore 'route 10.'\nsetenv UV_NAME olga\nauth-token x\nroute\n\
        <auth-user-pass>\nolga\nx\n</auth-user-pass>\n<key>\nroute 10.0.0.1\n</key>\n";
    machine.write("server/clients/olga/olga.ovpn", &format!("{start}{lines}"));
    assert_eq!(
        inherited(&machine),
        "redirect-gateway def1\nsetenv opt block-outside-dns\npull-filter ignore \"route 10.\"\n"
    );

    let found = machine.found(false);
    assert_has(file(&found, TEMPLATE).unwrap(), "\nreneg-sec 0\n");
    let plan = found.summary("");
    assert_has(&plan, "olga.ovpn:\n  redirect-gateway def1\n");
    assert_has(&plan, "jeton setup --vpn-host vpn.example.com --vpn-port 1195");
    assert!(!plan.contains("bypasses"), "{plan}");
}

#[test]
fn follows_most_profiles() {
    let (machine, start) = with_ca("");
    machine.write("server/a.ovpn", &format!("{start}route 10.0.0.1\n"));
    machine.write("server/b.ovpn", &format!("{CLIENT}ca ca.crt\nroute 10.0.0.1\n"));
    machine.write("server/c.ovpn", &format!("{start}route 10.0.0.2\n"));
    assert_eq!(inherited(&machine), "route 10.0.0.1\n");
}

#[test]
fn inherits_each_line_that_more_than_half_of_the_profiles_have() {
    for (profiles, expected) in [
        (&["", "route-nopull"][..], ""),
        (&["float;route-nopull", "float"], "float;"),
        (&["route-nopull;route-nopull", ""], ""),
        (&["float", "float", "", ""], ""),
        (&["float;ping 1", "float;ping 2", "ping 3"], "float;"),
        (&["float;ping 1", "ping 1;mssfix", "mssfix;float"], "float;ping 1;mssfix;"),
        (&["float", "ping 1;float", "ping 1;float"], "ping 1;float;"),
    ] {
        let (machine, start) = with_ca("");
        for (number, lines) in profiles.iter().enumerate() {
            machine.write(
                &format!("server/{number}.ovpn"),
                &format!("{start}{}\n", lines.replace(';', "\n")),
            );
        }
        assert_eq!(inherited(&machine).replace('\n', ";"), expected, "{profiles:?}");
    }
}

#[test]
fn ignores_profiles_of_other_servers_and_those_that_anyone_can_edit() {
    let (machine, start) = with_ca("");
    machine.write("other.ovpn", &format!("{}redirect-gateway\n", with_ca("").1));
    machine.write("open.ovpn", &format!("{start}redirect-gateway\n"));
    fs::set_permissions(machine.path("open.ovpn"), fs::Permissions::from_mode(0o666)).unwrap();
    assert_eq!(inherited(&machine), "");
    assert_has(&machine.found(false).summary(""), "all traffic bypasses the VPN");
}

#[test]
fn knows_the_profiles_of_kylemannas_image_and_of_freedombox() {
    let extra = r#"OVPN_EXTRA_CLIENT_CONFIG=([0]="pull-filter ignore \"a b\"" [1]="float")"#;
    for (settings, expected) in [
        ("declare -x OVPN_DEFROUTE=1", "redirect-gateway def1\n"),
        ("declare -x OVPN_DEFROUTE=0", ""),
        (extra, "pull-filter ignore \"a b\"\nfloat\nredirect-gateway def1\n"),
    ] {
        assert_eq!(inherited(Machine::with("").write("server/ovpn_env.sh", settings)), expected);
    }

    let machine = Machine::with("");
    fs::rename(machine.path("server/server.conf"), machine.path("server/freedombox.conf")).unwrap();
    assert_eq!(inherited(&machine), "redirect-gateway def1\n");
}

#[test]
fn puts_udp_first() {
    let instances = Machine::with("proto tcp");
    instances.write("server/udp1.conf", &format!("{SERVER}port 1\n"));
    instances.write("server/udp2.conf", &format!("{SERVER}port 2\n"));
    let sockets = Machine::with("local * 1195 tcp\nlocal * 1 udp\nlocal * 2 udp");
    for machine in [instances, sockets] {
        let order =
            "to:\n  remote h.example 1 udp\n  remote h.example 2 udp\n  remote h.example 1195 tcp";
        assert_has(&machine.found(false).summary(""), order);
    }
}
