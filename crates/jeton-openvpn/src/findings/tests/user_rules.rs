//! Whether a certificate with another common name keeps the rules of the old one.

use super::site::Site;
use crate::findings::{NameChange, ServerInspection, UserRules};
use crate::server::VpnServer;

const ADDRESS: &str = "ifconfig-push 10.8.0.200 255.255.255.0\n";
const ROUTE: &str = "push \"route 10.1.0.0 255.255.0.0\"\n";
const PIVPN: (&str, &str) = ("Default.txt", "client\n");
const EXCLUSIVE: &str = "ccd-exclusive";

fn rules(lines: &str, files: &[(&str, &str)]) -> UserRules {
    let site = Site::new();
    for (name, text) in files {
        site.write(name, text);
    }
    site.write(
        "rules.conf",
        &format!("server 10.8.0.0 255.255.255.0\nca ca.crt\nclient-config-dir ccd\n{lines}\n"),
    );
    UserRules::new(&ServerInspection::read(VpnServer::read(&site.path("rules.conf")).unwrap()))
}

const fn to_anna(old: &str, gets_own_name: bool) -> NameChange<'_> {
    NameChange { old, user: "anna", gets_own_name }
}

fn assert_obstacle(change: NameChange<'_>, servers: &[UserRules], expected: &str) {
    let found = change.obstacle(servers).map(|it| it.to_string()).unwrap_or_default();
    let fits = found.contains(expected) && found.is_empty() == expected.is_empty();
    assert!(fits, "{change:?}: expected {expected:?}, found {found:?}\n{servers:?}");
}

#[test]
fn a_successor_with_the_name_of_the_owner_has_to_get_the_same_rules() {
    let more = format!("# a comment\n{ROUTE}  {ADDRESS}");
    let login = "username-as-common-name\nplugin auth-pam.so";
    for (lines, files, expected) in [
        ("", &[][..], ""),
        ("", &[("ccd/router", ADDRESS), ("ccd/DEFAULT", ROUTE)], ""),
        ("", &[("ccd/anna", ADDRESS)], ""),
        ("", &[("ccd/laptop", ADDRESS)], "run `cp -np "),
        ("", &[("ccd/laptop", "disable\n")], "ccd/laptop would not apply"),
        ("", &[("ccd/laptop", ADDRESS), ("ccd/anna", ROUTE)], "add its lines to"),
        ("", &[("ccd/laptop", ADDRESS), ("ccd/anna", &more)], ""),
        ("", &[("ccd/laptop", ROUTE), ("ccd/DEFAULT", ROUTE)], ""),
        ("", &[("ccd/laptop", "# nothing\n")], ""),
        ("", &[("ccd/anna", "disable\n")], "ccd/anna says `disable`"),
        ("", &[("ccd/laptop", ""), ("ccd/DEFAULT", "disable\n")], "DEFAULT says `disable`"),
        ("", &[("ccd/anna", ""), ("ccd/DEFAULT", "disable\n")], "refuses the name \"laptop\""),
        ("", &[PIVPN, ("ccd/laptop", ADDRESS)], ""),
        ("", &[PIVPN, ("ccd/laptop", &more)], "would not apply"),
        (EXCLUSIVE, &[("ccd/laptop", "")], "`ccd-exclusive`"),
        (EXCLUSIVE, &[("ccd/laptop", ""), ("ccd/anna", "")], ""),
        (EXCLUSIVE, &[("ccd/anna", "")], "refuses the name \"laptop\""),
        ("verify-x509-name lap name-prefix", &[], "`verify-x509-name`"),
        (login, &[("ccd/laptop", "disable\n")], ""),
    ] {
        assert_obstacle(to_anna("laptop", false), &[rules(lines, files)], expected);
    }
}

#[test]
fn only_a_successor_with_the_same_name_keeps_the_file_of_its_user() {
    let device = "anna.4f3c2a10";
    let linked = [("ccd/anna", ADDRESS), ("ccd/anna.4f3c2a10", ADDRESS)];
    for (old, gets_own_name, lines, files, expected) in [
        ("anna", false, "", &[("ccd/anna", ADDRESS)][..], ""),
        ("anna", true, "", &[("ccd/anna", ADDRESS)], "common_name"),
        ("anna", true, "", &[PIVPN, ("ccd/anna", ADDRESS)], ""),
        ("anna", true, "verify-x509-name ann name-prefix", &[], ""),
        ("anna", true, "verify-x509-name anna name", &[], "`verify-x509-name`"),
        ("laptop", true, "", &[("ccd/laptop", ADDRESS)], "reload jeton, and run `cp"),
        (device, true, "", &[("ccd/router", ADDRESS)], ""),
        (device, true, "", &[("ccd/anna.4f3c2a10", "disable\n")], "would not apply"),
        (device, false, "", &linked, ""),
        // A renewal is how such a device gets the name that the server knows.
        (device, false, EXCLUSIVE, &[("ccd/anna", ADDRESS)], ""),
    ] {
        assert_obstacle(to_anna(old, gets_own_name), &[rules(lines, files)], expected);
    }
}

#[test]
fn a_server_that_refuses_both_names_is_no_obstacle_if_another_accepts_them() {
    let (open, for_others) = (rules("", &[]), rules(EXCLUSIVE, &[("ccd/olga", "")]));
    let for_laptop = rules(EXCLUSIVE, &[("ccd/laptop", "")]);
    let change = to_anna("laptop", false);
    assert_obstacle(change, &[], "");
    assert_obstacle(change, &[for_others.clone(), open.clone()], "");
    assert_obstacle(change, &[for_others], "`ccd-exclusive`");
    assert_obstacle(change, &[open, for_laptop], "`ccd-exclusive`");
}

#[test]
fn only_another_name_changes_the_address_from_pivpn_or_what_a_script_sees() {
    let servers = [rules("client-connect admit", &[PIVPN, ("ccd/anna", ADDRESS)])];
    for (old, gets_own_name, expected) in
        [("anna", false, false), ("anna", true, true), ("anna.4f3c2a10", true, false)]
    {
        let change = to_anna(old, gets_own_name);
        assert_eq!(change.changes_pivpn_address(&servers), expected, "{change:?}");
        assert_eq!(change.unread_rule(&servers).is_some(), expected, "{change:?}");
    }
}
