mod differential;

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::profile::Passwords;
use tempfile::TempDir;

use super::value::*;
use super::{KeyHandover, ServerError, key_digest};

const KEY: &str =
    "-----BEGIN OpenVPN Static key V1-----\nab12\n-----END OpenVPN Static key V1-----\n";

fn write(path: &Path, text: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

/// Reads `vpn/server.conf` with these lines after its first one, beside `files`.
fn read_with(lines: &str, files: &[(&str, &str)]) -> (TempDir, Result<VpnServer, ServerError>) {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("vpn/server.conf");
    write(&file, format!("server 10.8.0.0 255.255.255.0\n{lines}\n"));
    files.iter().for_each(|(name, text)| write(&temp.path().join(name), text));
    let server = VpnServer::read(&file);
    (temp, server)
}

fn read(lines: &str) -> VpnServer {
    read_with(lines, &[]).1.unwrap()
}

/// Returns a path from the temporary directory of `server`.
fn shown(server: &VpnServer, path: &Path) -> String {
    let top = server.file.ancestors().nth(2).unwrap();
    path.strip_prefix(top).unwrap_or(path).display().to_string()
}

#[test]
fn has_the_defaults_of_openvpn() {
    let server = read("");
    let [listener] = server.listeners.as_slice() else { panic!("{server:?}") };
    assert_eq!((listener.port, listener.protocol), (1194, VpnProtocol::Udp));
    assert_eq!((server.reneg_seconds, server.transition_seconds), (3600, 3600));
    assert_eq!(server.data_ciphers(), ["AES-256-GCM", "AES-128-GCM", "CHACHA20-POLY1305"]);
    assert!(server.is_multi_client && server.name_rules.is_empty() && !server.asks_gate());
}

#[test]
fn has_a_socket_for_each_local_and_the_one_of_both_versions_first() {
    let sockets = |lines| -> Vec<_> {
        let shown = |one: &VpnListener| format!("{:?} {} {}", one.local, one.port, one.protocol);
        read(lines).listeners.iter().map(shown).collect()
    };
    assert_eq!(sockets("local a\nlocal b\nlport 5"), ["Some(\"b\") 5 udp", "Some(\"a\") 5 udp"]);
    assert_eq!(sockets("local * 443 tcp\nlocal a\nport 6"), ["None 443 tcp", "Some(\"a\") 6 udp"]);
}

#[test]
fn resolves_paths_through_cd_and_chroot() {
    for (lines, expected) in [
        ("crl-verify a.pem\ncrl-verify ./b.pem", "vpn/b.pem"),
        ("crl-verify crl.pem\ncd one\ncd two", "vpn/one/two/crl.pem"),
        ("crl-verify crl.pem\nchroot jail\ncd one", "vpn/one/jail/crl.pem"),
        ("chroot /jail\ncrl-verify /etc/crl.pem", "/jail/etc/crl.pem"),
        ("chroot /jail\ncrl-verify ../../crl.pem", "/jail/crl.pem"),
    ] {
        let server = read(lines);
        assert_eq!(shown(&server, server.crl_file().unwrap()), expected, "{lines}");
    }
    let server =
        read("chroot jail\nclient-config-dir ccd\nstatus s\nmanagement m unix\ntls-crypt k");
    assert_eq!(shown(&server, &server.client_config_dir.as_ref().unwrap().value), "vpn/jail/ccd");
    assert_eq!(shown(&server, &server.status.as_ref().unwrap().file), "vpn/s");
    assert_eq!(shown(&server, &server.control_keys[0].file), "vpn/k");
    let socket = ManagementAddress::Unix(server.directory.join("m"));
    assert_eq!(server.management.unwrap().value.address, socket);
}

#[test]
fn knows_the_files_of_the_systemd_units() {
    let of = |file: &str| {
        let unit = super::paths::UnitFiles::for_config(Path::new(file));
        (unit.status, unit.pid_file)
    };
    let some = |file: &str| Some(PathBuf::from(file));
    assert_eq!(of("/etc/openvpn/server/a.conf"), (some("/run/openvpn-server/status-a.log"), None));
    assert_eq!(
        of("/etc/openvpn/a.conf"),
        (some("/run/openvpn/a.status"), some("/run/openvpn/a.pid"))
    );
    assert_eq!(of("/srv/a.conf"), (None, None));
}

#[test]
fn finds_the_files_of_a_server_that_sees_other_paths() {
    let crl = |lines: &str, files: &[(&str, &str)]| {
        let server = read_with(lines, files).1.unwrap();
        shown(&server, server.crl_file().unwrap())
    };
    let container = "ca /volume/pki/ca.crt\ncert /volume/pki/a.crt\ncrl-verify /volume/crl.pem";
    assert_eq!(crl(container, &[("vpn/pki/ca.crt", ""), ("vpn/pki/a.crt", "")]), "vpn/crl.pem");
    assert_eq!(crl(container, &[("vpn/pki/ca.crt", "")]), "/volume/crl.pem");
    let relative = "ca ca.crt\ncert a.crt\ncrl-verify crl.pem";
    assert_eq!(crl(relative, &[("ca.crt", ""), ("a.crt", "")]), "crl.pem");
    assert_eq!(crl(relative, &[("ca.crt", ""), ("a.crt", ""), ("vpn/a.crt", "")]), "vpn/crl.pem");
}

#[test]
fn names_the_file_and_line_of_an_included_option() {
    let files = [("vpn/sub/more.inc", "\nport 5\n")];
    let server = read_with("port 4\ncd sub\nconfig more.inc", &files).1.unwrap();
    let place = server.listeners[0].port_place.as_ref().unwrap();
    assert_eq!((shown(&server, &place.file).as_str(), place.line), (files[0].0, 2));
    assert_eq!(server.files, [server.file.clone(), place.file.clone()]);
}

#[test]
fn refuses_what_it_cannot_read_by_file_and_line() {
    for (line, why) in [
        ("config missing.inc", "cannot include"),
        ("config server.conf", "include itself"),
        ("config stdin", "only the server"),
        ("port 70000", "no port"),
        ("port 1 2", "one argument"),
        ("proto sctp\nproto udp", "unknown protocol"),
        ("dev office", "neither tun nor tap"),
        ("tls-auth k 2", "direction"),
        ("crl-verify a b", "`dir`"),
        ("<port>\n1\n</port>", "inline"),
        ("<tls-crypt>\n</tls-crypt>", "no key"),
    ] {
        let error = read_with(line, &[]).1.unwrap_err().to_string();
        assert!(error.contains("server.conf:2: ") && error.contains(why), "{line}: {error}");
    }
}

#[test]
fn notes_an_unknown_option_unless_openvpn_skips_it() {
    let server =
        read("scramble x\nsetenv opt new\nignore-unknown-option newer\nnewer\nsetenv opt port");
    assert_eq!(server.unknown_options.iter().map(|place| place.line).collect::<Vec<_>>(), [2]);
}

#[test]
fn keeps_no_secret() {
    let private = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n";
    let public = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    let lines = format!(
        "<cert>\n{private}{public}</cert>\n<tls-crypt>\n{KEY}</tls-crypt>\nkey k\n\
         management 127.0.0.1 7505 pw\nplugin /a/own.so c2VjcmV0\ntls-crypt-v2-verify \"x c2VjcmV0\""
    );
    let (_temp, server) = read_with(&lines, &[("vpn/pw", "c2VjcmV0\r\nmore")]);
    let server = server.unwrap();
    let published = serde_json::to_string(&server).unwrap();
    assert!(!published.contains("c2VjcmV0") && !published.contains("\\nab12"), "{published}");
    assert_eq!(server.cert.as_ref().unwrap().value, PemSource::Inline(public.to_owned()));
    let elsewhere = format!("# a\r\n{}", KEY.replace("ab12", " AB\r\n12"));
    assert_eq!(server.control_keys[0].inline_digest, key_digest(&elsewhere));
    assert_ne!(key_digest(KEY), key_digest(&KEY.replace("ab", "ac")));
    let secrets: Vec<_> = server.secret_files.iter().map(|file| shown(&server, file)).collect();
    assert_eq!(secrets, ["vpn/k", "vpn/pw", "vpn/server.conf"]);
    assert_eq!(server.management_password().unwrap().unwrap().as_str(), "c2VjcmV0");
}

#[test]
fn knows_what_checks_passwords_and_what_may_key_on_the_name() {
    let asked = Passwords::AskedWithCertificate;
    for (lines, passwords, is_rule) in [
        ("plugin /usr/lib/openvpn-plugin-down-root.so x", Passwords::None, false),
        ("plugin /usr/lib/openvpn-plugin-auth-pam.so login", asked, true),
        ("plugin own.so", asked, true),
        ("auth-user-pass-verify x via-env\nverify-client-cert none", Passwords::Asked, true),
        ("management-client-auth", asked, true),
        ("client-config-dir ccd", Passwords::None, true),
        ("client-connect x", Passwords::None, true),
        ("learn-address x", Passwords::None, true),
        ("tls-verify x", Passwords::None, true),
        ("ifconfig-pool-persist ipp.txt 0", Passwords::None, true),
        ("ifconfig-pool-persist ipp.txt\nx509-username-field CN", Passwords::None, false),
    ] {
        let server = read(lines);
        assert_eq!(
            (server.passwords(), !server.name_rules.is_empty()),
            (passwords, is_rule),
            "{lines}"
        );
    }
}

#[test]
fn asks_the_gate_only_with_both_lines() {
    let line = "tls-crypt-v2-verify \"'/opt/my tools/jeton' gate --stale closed\"";
    let server = read(&format!("{line}\nscript-security 2"));
    assert!(server.asks_gate());
    assert_eq!(
        server.gate.command.unwrap().value,
        ["/opt/my tools/jeton", "gate", "--stale", "closed"]
    );
    assert!(!read(&format!("script-security 2\n{line}\nscript-security 1")).asks_gate());
    assert!(!read("script-security 2\ntls-crypt-v2-verify /usr/bin/other").asks_gate());
}

#[test]
fn knows_whether_the_gate_hands_other_keys_to_the_own_command() {
    use KeyHandover::{Current, Outdated};
    let gate = "/vpn/jeton-gate.sh /own 'c2VjcmV0'";
    for (commands, own, handover, asks_gate) in [
        (&["/own c2VjcmV0"][..], Some("/own"), None, false),
        (&["/own c2VjcmV0", gate], Some("/own"), Some(Current), true),
        (&["/own other", gate], Some("/own"), Some(Outdated), true),
        (&[gate], None, Some(Outdated), true),
        (&["/own c2VjcmV0", gate, "/later"], Some("/later"), None, false),
        (&["/own c2VjcmV0", "/usr/bin/jeton gate"], None, None, true),
        (&["/vpn/jeton-gate.sh"], None, None, true),
    ] {
        let lines = commands.iter().map(|command| format!("tls-crypt-v2-verify \"{command}\"\n"));
        let server = read(&format!("script-security 2\n{}", lines.collect::<Vec<_>>().concat()));
        let found = server.own_key_check().map(|check| check.value);
        assert_eq!((found, server.gate.handover, server.asks_gate()), (own, handover, asks_gate));
        assert!(!serde_json::to_string(&server).unwrap().contains("c2VjcmV0"));
    }
}
