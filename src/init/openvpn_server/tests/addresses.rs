//! Where a template leads.

use super::generated::with_ca;
use super::*;

/// Searches on a machine whose server answers at each host except `old.test` and `own.test`.
fn found(machine: &Machine, vpn_host: Option<&str>) -> FoundServer {
    let search = ServerSearch {
        paths: &[machine.path("server")],
        pki: None,
        ca_key: None,
        template: None,
        host: "links.test",
        port: 443,
        vpn_host,
        vpn_port: None,
        issues: false,
        certificate_days: None,
        devices: DevicesWish::Cautious,
    };
    find_with(&search, &Layout::in_one(&machine.path("node")), |address, _| {
        match address.host.as_str() {
            "old.test" => ServerAnswer::Silent,
            "own.test" => ServerAnswer::OwnName,
            _ => ServerAnswer::Forwarded,
        }
    })
    .unwrap()
}

#[test]
fn a_generated_template_takes_the_address_of_existing_profiles_if_the_server_answers_there() {
    for (remotes, named, expected, other) in [
        (&["a.test 5"][..], None, "a.test, UDP 5", None),
        (&["own.test 5"], None, "own.test, UDP 5", None),
        (&["a.test 5 tcp"], None, "a.test, UDP 1195", None),
        (&["old.test 5"], None, "links.test, UDP 1195", Some("old.test")),
        (&["old.test 5", "old.test 5", "a.test 6"], None, "a.test, UDP 6", None),
        (&["a.test 5", "b.test 6", "b.test 6"], None, "b.test, UDP 6", None),
        (&["10.0.0.1 5"], None, "10.0.0.1, UDP 5", None),
        (&["10.0.0.1 5", "old.test 5"], None, "links.test, UDP 1195", Some("old.test")),
        (&["127.0.0.1 5"], None, "links.test, UDP 1195", None),
        (&["'a;b' 5"], None, "links.test, UDP 1195", None),
        (&["old.test 5"], Some("old.test"), "old.test, UDP 5", None),
        (&["a.test 5"], Some("b.test"), "b.test, UDP 1195", None),
    ] {
        let (machine, start) = with_ca("");
        for (number, remote) in remotes.iter().enumerate() {
            machine.write(
                &format!("server/{number}.ovpn"),
                &start.replace("vpn.example.com 1195", remote),
            );
        }
        let found = found(&machine, named);
        assert_eq!(found.targets.addresses, VpnAddress::all_in(file(&found, TEMPLATE).unwrap()));
        assert_eq!(found.targets.addresses[0].to_string(), expected, "{remotes:?}");
        assert_eq!(found.targets.other_host.as_deref(), other, "{remotes:?}");
    }
}

#[test]
fn a_named_host_replaces_only_the_first_host_and_keeps_the_rest_of_its_lines() {
    for lines in [
        "remote @ 1195 udp4 # main\nremote spare.test 1195\nremote @ 443 tcp\n",
        "port 1195\nremote \"@\"\n",
        "<connection>\n  remote @\n  port 1195\n</connection>\n",
    ] {
        let machine = Machine::with("");
        let text = format!("client\ndev tun\n{lines}");
        // This host is also a part of the word `remote`.
        machine.write("server/client-template.txt", &text.replace('@', "mote"));
        assert_eq!(
            file(&found(&machine, Some("new.test")), TEMPLATE).unwrap(),
            text.replace('@', "new.test")
        );
        assert!(found(&machine, Some("mote")).files.is_empty());
    }
}

#[test]
fn accepts_only_a_host_name_or_an_ip_address() {
    let longest = "a.".repeat(126) + "a";
    for (text, host) in [
        ("VPN.test", "vpn.test"),
        ("[2001:DB8::1]", "2001:db8::1"),
        ("10.0.0.1", "10.0.0.1"),
        (longest.as_str(), longest.as_str()),
    ] {
        assert_eq!(parse_vpn_host(text).unwrap(), host);
    }
    let wrong =
        "|a b|a\nup x|a:1194|https://a|-a|a..b|0.0.0.0|224.0.0.1|1.2.3.256|1194|x.x.x.x|::1%a b";
    for text in wrong.split('|').chain([format!("a{longest}").as_str()]) {
        assert!(parse_vpn_host(text).is_err(), "{text}");
    }
}
