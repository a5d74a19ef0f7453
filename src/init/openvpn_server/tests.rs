mod addresses;
mod generated;

use std::assert_matches;
use std::fs;

use jeton_core::token::UnixSeconds;
use tempfile::TempDir;

use super::*;

const SERVER: &str = "server 10.8.0.0 255.255.255.0\ndev tun\nca ca.crt\nport 1195\n";
const CLIENT: &str = "client\ndev tun\nremote vpn.example.com 1195\n";
const STATIC_KEY: &str =
    "-----BEGIN OpenVPN Static key V1-----\nab\n-----END OpenVPN Static key V1-----\n";

/// A server in `server`, with an easy-rsa PKI.
struct Machine(TempDir);

impl Machine {
    fn with(lines: &str) -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        machine.write("server/server.conf", &format!("{SERVER}{lines}\n"));
        machine.write("server/easy-rsa/pki/index.txt", "");
        machine.write("server/easy-rsa/pki/issued/alice.crt", "");
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> &Self {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
        self
    }

    fn search(&self, path: &str, issues: bool, service: bool) -> Result<FoundServer, SearchError> {
        self.search_for(DevicesWish::Cautious, path, issues, service)
    }

    fn search_for(
        &self,
        devices: DevicesWish,
        path: &str,
        issues: bool,
        service: bool,
    ) -> Result<FoundServer, SearchError> {
        let paths = &[self.path(path)];
        let search = ServerSearch {
            vpn_host: None,
            certificate_days: None,
            devices,
            vpn_port: None,
            paths,
            pki: None,
            ca_key: None,
            template: None,
            host: "h.example",
            port: 443,
            issues,
        };
        find(&search, &Layout { dir: self.path("node"), service })
    }

    fn found(&self, issues: bool) -> FoundServer {
        self.search("server", issues, false).unwrap()
    }

    fn failure(&self, path: &str, issues: bool) -> String {
        Failure::from(self.search(path, issues, false).unwrap_err()).to_string()
    }
}

fn file<'a>(found: &'a FoundServer, name: &str) -> Option<&'a str> {
    found.files.iter().find(|(own, _)| *own == name).map(|(_, text)| text.as_str())
}

fn root() -> String {
    let now = UnixSeconds::new(1_790_000_000);
    NewAuthority::root("a root", now, now.plus(100)).unwrap().certificates
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in:\n{text}");
}

#[test]
fn finds_the_files_of_an_installer() {
    let machine = Machine::with("tls-crypt-v2 v2.key");
    let found = machine.write("server/client-template.txt", CLIENT).found(false);
    let at = machine.path("server").display().to_string();
    let expected = format!(
        "[profiles]\n# Derived from {at}/server.conf.\nsource = \"easy-rsa\"\npki = \"{at}/easy-rsa/pki\"\n\
         template = \"{at}/client-template.txt\"\ntls_crypt_v2_server = \"{at}/v2.key\"\n\
         # The server checks certificates only.\npasswords = \"none\"\n\n\
         [openvpn]\nconfig = [\"{at}/server.conf\"]\n\n[gate]\n"
    );
    assert!(found.section.starts_with(&expected) && found.files.is_empty(), "{found:?}");
    assert_has(&found.summary(""), "Profiles connect to:\n  remote vpn.example.com 1195 udp\n");
    // The packages have both directories.
    assert_eq!(machine.search("", false, false).unwrap().section, found.section);
}

#[test]
fn writes_a_template_with_what_must_be_equal() {
    let lines = "proto tcp6-server\ndev office1\ndev-type tap\nlport 5\ncomp-lzo no\ntun-mtu 1400\n\
                 auth SHA512\nncp-ciphers AES-256-CBC\ntls-groups brainpoolP256r1";
    let expected = "client\nremote h.example 5\nproto tcp-client\ndev tap\nauth SHA512\n\
        data-ciphers AES-256-CBC\ncomp-lzo no\ntun-mtu 1400\nnobind\n\
        persist-tun\nresolv-retry infinite\nremote-cert-tls server\nverb 3\ntls-groups brainpoolP256r1\n";
    assert_eq!(file(&Machine::with(lines).found(false), TEMPLATE), Some(expected));
    let found = Machine::with("compress migrate\nfragment 1300").found(false);
    let template = file(&found, TEMPLATE).unwrap();
    assert!(template.ends_with("fragment 1300\n") && !template.contains("compress"), "{template}");
}

#[test]
fn fits_a_copy_of_the_template_and_says_each_change() {
    let inline = format!("<tls-auth>\n{STATIC_KEY}</tls-auth>\n");
    for (server, client, expected, said) in [
        (
            "tls-auth k 1",
            "key-direction 1\n",
            "key-direction 0\n",
            "line 4 is now `key-direction 0`",
        ),
        ("tls-auth k", "key-direction 1\n", &inline, "line 4, `key-direction`, is left out"),
        ("tls-crypt k", "# a\ntls-auth k 1\n", "# a\n", "line 5, `tls-auth`, is left out"),
        ("", "<key>\nx\n</key>\nverb 3\n", "verb 3\n", "line 4, `key`, is left out"),
        ("tls-auth k 0\nauth SHA256", "", "auth SHA256\n", "`auth SHA256` is added"),
        (
            "compress lz4-v2\npush \"compress lz4-v2\"",
            "",
            "compress lz4-v2\n",
            "`compress lz4-v2` is",
        ),
        ("tun-mtu 1400", "", "tun-mtu 1400\n", "`tun-mtu 1400` is added"),
        (
            "data-ciphers AES-256-CBC\nauth sha2-512",
            "",
            "data-ciphers AES-256-CBC\nauth SHA512\n",
            "SHA512 for AES-256-CBC",
        ),
        ("tls-auth k 1", "", "key-direction 0\n", "must use the key in direction 0"),
        ("tls-version-max 1.2", "tls-version-min 1.3\n", "tls-version-min 1.2\n", "at most TLS"),
        ("tls-groups secp521r1", "tls-groups X25519\n", "tls-groups secp521r1\n", "TLS groups"),
        ("compress lz4-v2", "", "compress lz4-v2\n", "`compress lz4-v2` is added"),
        ("", "up /x\nverb 3\ndown /x\n", "verb 3\n", "line 6, `down`, is left out"),
        ("", "setenv opt route-up /x\nplugin x.so\n", "", "starts a program"),
        ("", "auth-user-pass login.txt\n", "", "line 4, `auth-user-pass`, is left out"),
        ("", "<dh>\nx\n</dh>\n", "", "line 4, `dh`, is left out"),
        ("", "comp-lzo\n", "", "line 4, `comp-lzo`, is left out"),
    ] {
        let machine = Machine::with(server);
        machine
            .write("server/k", STATIC_KEY)
            .write("server/base.conf", &format!("{CLIENT}{client}"));
        let found = machine.found(false);
        assert_eq!(
            file(&found, TEMPLATE),
            Some(format!("{CLIENT}{expected}").as_str()),
            "{server}"
        );
        assert_has(&found.summary(""), said);
    }
}

#[test]
fn keeps_a_template_that_only_spells_the_servers_settings_differently() {
    for (server, client) in [
        ("tls-auth k 0\nauth SHA256", "auth RSA-SHA256"),
        ("auth SHA512", "auth SHA256"),
        ("data-ciphers AES-256-CBC", "compat-mode 2.4.0\ncipher aes-256-cbc"),
        ("compress lzo", "comp-lzo"),
    ] {
        let machine = Machine::with(server);
        machine.write("server/base.conf", &format!("{CLIENT}{client}\n"));
        assert_eq!(file(&machine.found(false), TEMPLATE), None, "{client}");
    }
}

#[test]
fn refuses_a_template_that_serve_would_refuse_by_its_own_line_number() {
    for (line, said) in [
        ("tls-verify /x", "line 5: `tls-verify`: this starts a program"),
        ("crl-verify crl.pem", "line 5: `crl-verify`: this names a file"),
        ("config more.conf", "line 5: `config`"),
        ("nobnid", "line 5: `nobnid`: no client knows this"),
        ("push \"route 10.0.0.0\"", "line 5: `push`"),
        ("--nobind", "line 5: `nobind`: remove the two dashes"),
        ("verify-x509-name ${NAME} name", "line 5: `verify-x509-name`: this still has a"),
        ("<secret>\n</secret>", "line 5: `secret`"),
        ("setenv GENERIC_CONFIG", "line 5: `setenv`"),
    ] {
        let machine = Machine::with("");
        // jeton removes line 4 before it checks the rest.
        machine.write("server/base.conf", &format!("{CLIENT}cert a.crt\n{line}\n"));
        for issues in [false, true] {
            assert_has(&machine.failure("server", issues), &format!("base.conf: {said}"));
        }
    }
}

#[test]
fn refuses_a_server_whose_options_no_client_accepts() {
    let failure = Machine::with("cipher CAST5-CBC").failure("server", false);
    assert_has(&failure, "server.conf: `cipher`: clients do not know this value");
}

#[test]
fn copies_a_template_from_a_temporary_directory_for_the_service() {
    let machine = Machine(tempfile::tempdir_in("/tmp").unwrap());
    machine.write("server.conf", SERVER).write("base.conf", CLIENT);
    machine.write("pki/index.txt", "").write("pki/issued/alice.crt", "");
    assert_eq!(file(&machine.search("", true, true).unwrap(), TEMPLATE), Some(CLIENT));
    assert_eq!(file(&machine.search("", true, false).unwrap(), TEMPLATE), None);
}

#[test]
fn fits_connection_blocks_and_does_not_count_a_remote_beside_them() {
    let template =
        |above: &str, block: &str| format!("{CLIENT}{above}<connection>\n{block}\n</connection>\n");
    for (server, block, expected) in [
        ("", "remote h 1\nproto tcp", template("", "remote h 1195 udp")),
        ("", "remote x.x.x.x", template("", "remote h.example 1195 udp")),
        ("", "remote h 1195\nfragment 1300", template("", "remote h 1195")),
        ("fragment 1300", "remote h 1195", template("", "remote h 1195\nfragment 1300")),
        ("tun-mtu 1400", "remote h 1195", template("tun-mtu 1400\n", "remote h 1195")),
    ] {
        let machine = Machine::with(server);
        let found = machine.write("server/base.conf", &template("", block)).found(false);
        assert_eq!(file(&found, TEMPLATE), Some(expected.as_str()), "{server}: {block}");
        assert_has(&found.summary(""), "ignores each `remote` outside");
    }
}

#[test]
fn tells_a_path_without_a_server_from_a_server_that_cannot_be_used() {
    let machine = Machine::with("");
    machine.write("a/b/client.conf", CLIENT).write("c/d/server.conf", SERVER);
    for path in ["missing", "a/b", "a/b/client.conf"] {
        assert_matches!(machine.search(path, false, false), Err(SearchError::NoServer(_)));
    }
    assert_matches!(machine.search("c/d", false, false), Err(SearchError::Other(_)));
}

#[test]
fn names_the_lines_that_profiles_do_not_get() {
    let machine = Machine::with("");
    machine
        .write("server/base.conf", &format!("{CLIENT}auth-user-pass\nstatic-challenge Code 1\n"));
    let summary = machine.found(false).summary("");
    assert_has(&summary, "do not get `auth-user-pass` in ");
    assert_has(&summary, "do not get `static-challenge` in ");
    machine.write("server/server.conf", &format!("{SERVER}plugin auth-pam.so\n"));
    assert!(!machine.found(false).summary("").contains("do not get"));
}

#[test]
fn keeps_a_port_that_may_be_forwarded_but_not_that_of_another_instance() {
    let machine = Machine::with("port 1196");
    let found = machine.write("server/client-common.txt", CLIENT).found(false);
    assert!(found.files.is_empty());
    assert_has(&found.summary(""), "listens on udp 1196, which no `remote`");
    machine.write("server/other.conf", SERVER);
    let found = machine.search("server/server.conf", false, false).unwrap();
    assert_has(file(&found, TEMPLATE).unwrap(), "\nremote vpn.example.com 1196 udp\n");
    assert_has(&found.summary(""), "other.conf is left out");
}

#[test]
fn leads_a_remote_on_the_loopback_address_to_the_server() {
    for (lines, expected) in [
        ("port 1196", "127.0.0.1 1196 udp"),
        ("local 127.0.0.7", "127.0.0.7 1195 udp"),
        ("proto udp6\nbind ipv6only", "::1 1195 udp"),
    ] {
        let machine = Machine::with(lines);
        machine.write("server/base.conf", &CLIENT.replace("vpn.example.com", "127.0.0.1"));
        assert_has(file(&machine.found(false), TEMPLATE).unwrap(), expected);
    }
}

#[test]
fn issues_only_certificates_that_the_server_can_take() {
    for line in [
        "verify-hash 00:11",
        "peer-fingerprint 00:11",
        "x509-username-field emailAddress",
        "remote-cert-ku 88",
        "remote-cert-eku 1.3.6.1.5.5.7.3.17",
    ] {
        let machine = Machine::with(line);
        let option = line.split(' ').next().unwrap();
        assert_has(&machine.failure("server", true), &format!("server.conf:5: with `{option}`"));
        machine.found(false);
    }
    Machine::with("remote-cert-tls client\nremote-cert-ku 88 80").found(true);
}

#[test]
fn a_directory_stands_for_its_instances_with_one_authority() {
    let machine = Machine::with("");
    machine.write("server/ca.crt", &root()).write("server/other.crt", &root());
    machine
        .write("server/shared.conf", SERVER)
        .write("server/tcp.conf", "config shared.conf\nproto tcp");
    machine.write("server/guests.conf", &format!("{SERVER}ca other.crt\n"));
    let found = machine.write("server/client.conf", CLIENT).found(false);
    let at = machine.path("server").display().to_string();
    assert_has(&found.section, &format!("config = [\"{at}/server.conf\", \"{at}/tcp.conf\"]"));
    assert_has(&found.summary(""), "  remote h.example 1195 udp\n  remote h.example 1195 tcp\n");
    assert_has(&found.summary(""), "guests.conf is left out, because it trusts another CA");
    fs::remove_file(machine.path("server/server.conf")).unwrap();
    assert_has(&machine.failure("server", false), "several servers");
}

/// With another common name, a device escapes the server's rules for its user.
#[test]
fn chooses_the_users_name_if_the_server_may_key_on_it() {
    for (lines, setting, has_one_device) in [
        ("", "\"per-download\"\ntemplate", false),
        ("ifconfig-pool-persist empty.txt", "\"per-download\"\ntemplate", false),
        ("ifconfig-pool-persist ipp.txt", "\"per-download\"\ntemplate", false),
        ("ifconfig-pool-persist ipp.txt 0", "\"user\"\ntemplate", true),
        ("client-connect x", "\"user\"\ntemplate", true),
        ("duplicate-cn", "\"user\"\nduplicate_cn = true\ntemplate", false),
    ] {
        let machine = Machine::with(lines);
        machine.write("server/empty.txt", "").write("server/ipp.txt", "alice,10.8.0.2,\n");
        let found = machine.found(true);
        assert_has(&found.section, &format!("common_name = {setting}"));
        let option = lines.split(' ').next().unwrap();
        let said = if setting.contains("user") { option } else { "Each device has its own name" };
        assert_has(&found.summary(""), said);
        assert_eq!(found.summary("").contains("one device"), has_one_device, "{lines}");
    }
}

#[test]
fn names_the_list_that_the_server_reads() {
    let machine = Machine::with("chroot jail\ncrl-verify crl.pem");
    assert_has(
        &machine.write("server/crl.pem", "").failure("server", true),
        "jail/crl.pem, which does not",
    );
    let found = machine.write("server/jail/crl.pem", "").found(true);
    assert_eq!(found.crl, Some(machine.path("server/jail/crl.pem")));
    assert_has(&found.section, "/jail/crl.pem\"");
    let machine = Machine::with("crl-verify crl.pem");
    machine.write("server/easy-rsa/pki/crl.pem", "");
    std::os::unix::fs::symlink("easy-rsa/pki/crl.pem", machine.path("server/crl.pem")).unwrap();
    assert!(machine.found(true).crl.unwrap().ends_with("pki/crl.pem"));
}

#[test]
fn prints_the_command_for_a_missing_crl_only_for_the_layout_of_easy_rsa_3() {
    let machine = Machine::with("crl-verify crl.pem");
    let ca = root();
    machine.write("server/ca.crt", &ca).write("server/easy-rsa/pki/ca.crt", &ca);
    machine.write("server/easy-rsa/pki/private/ca.key", "");
    assert_has(&machine.failure("server", true), "--days=3650 gen-crl && jeton crl install /");
    fs::remove_dir_all(machine.path("server/easy-rsa/pki/issued")).unwrap();
    assert_has(&machine.failure("server", true), "default_crl_days");
}

#[test]
fn copies_an_inline_key_rather_than_naming_a_file_with_other_secrets() {
    let block = format!("<tls-crypt>\n{STATIC_KEY}</tls-crypt>\n");
    let machine = Machine::with(&block);
    assert_has(&machine.found(false).section, "/server.conf\"\n# The server checks");
    assert_eq!(file(&machine.search("server", false, true).unwrap(), KEY_COPY), Some(STATIC_KEY));
    let found = Machine::with(&format!("{block}<key>\nsecret\n</key>")).found(false);
    assert_eq!(file(&found, KEY_COPY), Some(STATIC_KEY));
    assert_has(&found.section, "tls_crypt = \"control-channel.key\"");
}

#[test]
fn finds_a_server_without_an_authority() {
    let machine = Machine::with("");
    machine.write(
        "server/server.conf",
        "mode server\ntls-server\ncert server.crt\npeer-fingerprint 00\n",
    );
    assert_has(&machine.found(false).section, "fingerprints = \"");
    assert_has(&machine.failure("server", true), "has no CA");
}

#[test]
fn takes_only_a_pki_of_the_servers_authority() {
    let machine = Machine::with("");
    let own = root();
    let other = root();
    machine.write("server/easy-rsa/pki/ca.crt", &other).write("server/ca.crt", &own);
    assert_has(
        &machine.failure("server", false),
        "is not the PKI of the CA that the server trusts",
    );
    machine.write("server/keys/ca.crt", &own).write("server/keys/ca-key.pem", "");
    assert_has(&machine.failure("server", false), "add --issue");
    assert_eq!(machine.found(true).pki, machine.path("server/keys"));
    machine.write("server/ca.crt", &(own + &other));
    assert_eq!(machine.found(false).pki, machine.path("server/easy-rsa/pki"));
}

#[test]
fn takes_the_copy_of_the_pki_that_is_in_use_and_says_which() {
    let machine = Machine::with("");
    let ca = root();
    let entry = |serial: &str| format!("V\t20990101000000Z\t\t{serial}\tunknown\t/CN=mira\n");
    machine.write("server/ca.crt", &ca).write("server/easy-rsa/pki/ca.crt", &ca);
    assert!(!machine.found(false).summary("").contains("in use"));

    machine.write("server/new/pki/ca.crt", &ca).write("server/new/pki/issued/mira.crt", "");
    let found = machine.write("server/new/pki/index.txt", &entry("01")).found(false);
    assert_eq!(found.pki, machine.path("server/new/pki"));
    assert_has(&found.summary(""), &format!("The PKI in use is {}:", found.pki.display()));

    let found = machine.write("server/easy-rsa/pki/index.txt", &entry("02")).found(false);
    assert_has(&found.summary(""), "have the same CA, and different certificates");
}

#[test]
fn needs_no_pki_if_the_key_of_the_servers_ca_is_named() {
    let machine = Machine::with("");
    machine.write("a/b/server.conf", SERVER).write("a/b/ca.crt", &root());
    assert_has(&machine.failure("a/b", true), "--ca-key FILE");

    let server = VpnServer::read(&machine.path("a/b/server.conf")).unwrap();
    let chosen = pki::choose(&server, None, Some(Path::new("office.key")), true);
    assert_eq!(chosen.unwrap(), machine.path("a/b"));
}

#[test]
fn says_what_it_cannot_find() {
    let machine = Machine::with("");
    machine.write("a/b/client.conf", CLIENT);
    assert_has(&machine.failure("a/b", false), "has no configuration");
    assert_has(&machine.failure("a/b/client.conf", false), "is not the configuration");
    assert_has(&machine.write("a/b/a.conf", SERVER).failure("a/b", false), "--pki DIR");
    assert_has(
        &machine.write("a/b/a.conf", "port \"1").failure("a/b", false),
        "a.conf:1: has a quote",
    );
}

#[test]
fn asks_for_what_the_login_needs() {
    const OPTIONAL: &str = "auth-user-pass-optional";
    for (server, client, passwords, adds_challenge) in [
        ("", "", "with-certificate", true),
        ("", "static-challenge PIN 0", "with-certificate", false),
        (OPTIONAL, "", "none", false),
        (OPTIONAL, "auth-user-pass", "with-certificate", true),
    ] {
        let machine = Machine::with(&format!("plugin auth-pam.so \"vpn code OTP\"\n{server}"));
        let found = machine.write("server/base.conf", &format!("{CLIENT}{client}\n")).found(false);
        assert_has(&found.section, &format!("passwords = \"{passwords}\""));
        let has_challenge =
            file(&found, TEMPLATE).is_some_and(|text| text.contains("One-time code"));
        assert_eq!(has_challenge, adds_challenge, "{server} {client}");
    }
}

#[test]
fn serves_no_point_to_point_tunnel() {
    let machine = Machine::with("");
    machine.write("server/branch.conf", "tls-server\ndev tun\nca ca.crt\n");
    assert_eq!(machine.found(false).servers, [machine.path("server/server.conf")]);
    assert_has(&machine.failure("server/branch.conf", false), "is a point-to-point tunnel");
}

#[test]
fn leads_one_profile_only_to_instances_with_the_same_key_and_options() {
    for (first, second, are_alike) in [
        ("tls-crypt k", "tls-crypt k", true),
        ("tls-crypt k", "tls-crypt other", false),
        ("tls-crypt k", "tls-auth k", false),
        ("tls-crypt k", "", false),
        ("tls-auth k 0", "tls-auth k 1", false),
        ("", "dev tap\ndev-type tap", false),
        ("", "auth SHA512", false),
        ("", "fragment 1300", false),
        ("", "comp-lzo", false),
        ("", "plugin auth-pam.so", false),
    ] {
        let machine = Machine::with(first);
        machine.write("server/k", STATIC_KEY);
        machine.write("server/second.conf", &format!("{SERVER}port 1196\n{second}\n"));
        let found = machine.found(false);
        assert_eq!(file(&found, TEMPLATE).unwrap().contains(" 1196 "), are_alike, "{second}");
        assert_eq!(found.servers.len(), 2);
    }
}

#[test]
fn refuses_named_servers_with_different_cas() {
    let machine = Machine::with("");
    machine.write("server/ca.crt", &root()).write("server/other.crt", &root());
    let paths = ["server/server.conf", "server/second.conf"].map(|name| machine.path(name));
    for (line, is_found) in [("", true), ("ca missing.crt", true), ("ca other.crt", false)] {
        machine.write("server/second.conf", &format!("{SERVER}{line}\n"));
        assert_eq!(
            Instances::find(&paths, None, &mut RunPlan::default()).is_ok(),
            is_found,
            "{line}"
        );
    }
}

#[test]
fn overrides_the_port_of_a_template_only_with_a_named_one() {
    let machine = Machine::with("port 1196");
    machine.write("server/base.conf", CLIENT);
    let paths = &[machine.path("server")];
    for (vpn_port, expected) in [(None, "1195"), (Some(950), "950")] {
        let search = ServerSearch {
            vpn_host: None,
            certificate_days: None,
            devices: DevicesWish::Cautious,
            vpn_port,
            paths,
            pki: None,
            ca_key: None,
            template: None,
            host: "h.example",
            port: 443,
            issues: false,
        };
        let found = find(&search, &Layout::in_one(&machine.path("node"))).unwrap();
        assert_has(&found.summary(""), &format!("remote vpn.example.com {expected} udp"));
    }
}

#[test]
fn takes_the_address_of_the_listener_only_where_clients_can_reach_it() {
    for (local, known_host, expected) in [
        ("198.51.100.7", "203.0.113.1", "198.51.100.7"),
        ("198.51.100.7", "vpn.example.com", "vpn.example.com"),
        ("10.0.0.7", "203.0.113.1", "203.0.113.1"),
        ("10.0.0.7", "localhost", "10.0.0.7"),
        ("0.0.0.0", "localhost", "localhost"),
    ] {
        let machine = Machine::with(&format!("local {local}"));
        let server = VpnServer::read(&machine.path("server/server.conf")).unwrap();
        assert_eq!(remotes::host(&server.listeners[0], known_host), expected, "{local}");
    }
}

#[test]
fn prefers_a_pki_with_its_key_and_names_it_if_the_search_finds_another() {
    let machine = Machine::with("");
    let ca = root();
    machine.write("server/ca.crt", &ca).write("server/easy-rsa/pki/ca.crt", &ca);
    assert!(!machine.found(true).section.contains("\npki = "));

    machine.write("server/keys/ca.crt", &ca).write("server/keys/ca.key", "");
    let found = machine.write("server/keys/index.txt", "").found(true);
    assert_has(&found.section, &format!("\npki = \"{}\"", machine.path("server/keys").display()));
    assert_eq!(machine.found(false).pki, machine.path("server/easy-rsa/pki"));
}

#[test]
fn checks_a_server_by_its_name_only_if_its_certificate_has_no_usage() {
    use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
    for (usages, has_key_usage, by_name) in [
        (vec![ServerAuth], true, false),
        (vec![ServerAuth], false, true),
        (vec![], true, true),
        (vec![ClientAuth], false, false),
    ] {
        let mut params = rcgen::CertificateParams::default();
        params.is_ca = rcgen::IsCa::ExplicitNoCa;
        params.extended_key_usages.clone_from(&usages);
        params.key_usages.extend(has_key_usage.then_some(rcgen::KeyUsagePurpose::DigitalSignature));
        let certificate =
            params.self_signed(&jeton_core::x509::params::generate_key().unwrap()).unwrap();

        let machine = Machine::with("cert server.crt");
        let found = machine.write("server/server.crt", &certificate.pem()).found(false);
        let template = file(&found, TEMPLATE).unwrap();
        let checks =
            ["verify-x509-name", "remote-cert-tls"].map(|option| template.contains(option));
        assert_eq!(checks, [by_name, !by_name], "{usages:?} {has_key_usage}");
    }
}

#[test]
fn gives_profiles_the_ca_of_the_server_only_if_the_pki_lacks_it() {
    let machine = Machine::with("cert server.crt");
    let (clients, servers) = (root(), root());
    machine.write("server/ca.crt", &clients).write("server/easy-rsa/pki/ca.crt", &clients);
    for (certificate, is_added) in [(&clients, false), (&servers, true)] {
        let found = machine.write("server/server.crt", certificate).found(false);
        assert_eq!(file(&found, TEMPLATE).unwrap().contains("<ca>"), is_added);
    }
}

#[test]
fn writes_the_common_name_for_the_number_of_devices_that_is_wanted() {
    use DevicesAtOnce::{One, Several};
    use DevicesWish::{Cautious, Exactly, Recommended};
    const CCD: &str = "client-config-dir ccd";
    for (lines, file, wish, expected) in [
        (CCD, "ccd/DEFAULT", Cautious, "\"user\"\ntemplate"),
        (CCD, "ccd/DEFAULT", Cautious, "one-device-at-a-time: "),
        (CCD, "ccd/DEFAULT", Recommended, "\"per-download\""),
        (CCD, "x", Exactly(Several), "\"per-download\""),
        (CCD, "x", Exactly(One), "\"user\"\ntemplate"),
        (CCD, "ccd/olga", Recommended, "\"user\"\ntemplate"),
        (CCD, "ccd/olga", Exactly(Several), "\"per-download\""),
        (CCD, "ccd/olga", Exactly(Several), "get no links: olga."),
        ("client-config-dir ccd\nccd-exclusive", "x", Exactly(Several), "`ccd-exclusive`"),
        ("client-config-dir ccd\nduplicate-cn", "x", Exactly(Several), "duplicate_cn = true"),
        ("duplicate-cn", "x", Exactly(One), "contradicts `duplicate-cn`"),
    ] {
        let machine = Machine::with(lines);
        machine.write(&format!("server/{file}"), "push \"ping 5\"\n");
        let said = match machine.search_for(wish, "server", true, false) {
            Ok(found) => found.section + &found.remarks.text(),
            Err(error) => Failure::from(error).to_string(),
        };
        assert_has(&said, expected);
    }
    let shared = Machine::with("").search_for(Exactly(Several), "server", false, false);
    assert_has(&Failure::from(shared.unwrap_err()).to_string(), "a certificate for each device");
}

#[test]
fn gives_profiles_a_remote_for_each_socket_that_clients_can_reach() {
    for (lines, template, expected) in [
        ("local * 8443 tcp\nlocal * 1194 udp", None, "h.example 1194 udp, h.example 8443 tcp"),
        (
            "local * 1195 tcp\nlocal *",
            Some(CLIENT),
            "vpn.example.com 1195 udp, vpn.example.com 1195 tcp",
        ),
        ("local 0.0.0.0\nlocal ::", None, "h.example 1195 udp"),
        ("local * 1195\nlocal 127.0.0.1 1196 tcp", None, "h.example 1195 udp"),
    ] {
        let machine = Machine::with(lines);
        if let Some(text) = template {
            machine.write("server/base.conf", text);
        }
        let expected =
            format!("Profiles connect to:\n  remote {}", expected.replace(", ", "\n  remote "));
        let summary = machine.found(false).summary("");
        assert_eq!(summary.trim().split("\n\n").nth(1), Some(expected.as_str()));
    }
}

#[test]
fn adds_no_line_that_openvpn_3_refuses_if_clients_connect_without_it() {
    for (server, added) in [
        ("tls-groups X25519MLKEM768", ""),
        ("tls-groups ?*X25519MLKEM768/secp521r1", ""),
        ("tls-groups DEFAULT:-X25519", ""),
        ("tls-cert-profile insecure", ""),
        ("tls-groups ?SecP384r1MLKEM1024/*P-521", "tls-groups secp521r1\n"),
    ] {
        let machine = Machine::with(server);
        let found = machine.write("server/base.conf", CLIENT).found(false);
        assert_eq!(
            file(&found, TEMPLATE).unwrap_or(CLIENT),
            format!("{CLIENT}{added}"),
            "{server}"
        );
    }
}
