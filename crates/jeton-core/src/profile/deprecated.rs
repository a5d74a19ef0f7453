//! Items that earlier releases made public, and that jeton itself no longer uses. They keep their
//! behavior for other programs. The deprecated variants of `ProfileError` stay with their enum.

#![expect(deprecated, reason = "this file implements the deprecated items")]

use std::collections::HashSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use super::clients::Clients;
use super::finding::{Finding, Findings, Rule};
use super::kind::Passwords;
use super::server::option_list::{OptionList, plugin_checks_passwords};
use super::server::syntax::{ConfigOption, key_direction, parse_options};
use super::tls_key::TlsKeyKind;

impl Finding {
    /// Returns `true` if some client rejects or misreads a profile because of it.
    #[deprecated(since = "0.2.0", note = "use `refused_by`, or `Findings::is_fatal`")]
    #[must_use]
    pub const fn is_fatal(&self) -> bool {
        !Clients::NONE.contain(self.refused_by)
    }
}

impl Findings {
    /// Returns the findings because of which some client rejects or misreads a profile.
    #[deprecated(since = "0.2.0", note = "filter by `Finding::refused_by`")]
    #[must_use]
    pub fn fatal(&self) -> Self {
        Self(self.0.iter().filter(|finding| finding.refused_by != Clients::NONE).cloned().collect())
    }
}

impl Rule {
    /// Returns `true` if some client rejects or misreads a profile that breaks it.
    #[deprecated(since = "0.2.0", note = "use `Finding::refused_by`")]
    #[must_use]
    pub const fn is_fatal(self) -> bool {
        !Clients::NONE.contain(self.refused_by())
    }
}

/// What a client needs, too, or it cannot connect or no packet arrives.
const COPIED: [&[&str]; 9] = [
    &["proto"],
    &["port", "lport"],
    &["dev", "dev-type"],
    &["auth"],
    &["cipher"],
    &["data-ciphers", "ncp-ciphers"],
    &["comp-lzo", "compress"],
    &["fragment"],
    &["tun-mtu"],
];

/// The configuration of an OpenVPN server.
#[derive(Clone, Debug, Eq, PartialEq)]
#[deprecated(since = "0.3.0", note = "it ignores `config` lines; use `jeton init --openvpn`")]
pub struct ServerConfig {
    /// The file with the CA's certificate, as the configuration names it.
    pub ca: Option<String>,
    /// The file with the server's own certificate, as the configuration names it.
    pub cert: Option<String>,
    /// The file with the CRLs, as the configuration names it.
    pub crl: Option<String>,
    /// Whether several clients with one common name can be connected at the same time.
    pub duplicate_cn: bool,
    /// The TLS key.
    pub tls_key: Option<ServerTlsKey>,
    /// Whether it asks for passwords: it has a script or a plugin that could check them.
    pub passwords: Passwords,
    /// The certificates of the clients that it accepts without a CA, as `openssl x509
    /// -fingerprint -sha256` prints them.
    fingerprints: HashSet<String>,
    /// The lines that a client's configuration needs to match the server's.
    client_lines: Vec<String>,
}

/// The TLS key in the configuration of a server.
#[derive(Clone, Debug, Eq, PartialEq)]
#[deprecated(since = "0.3.0", note = "it ignores `config` lines; use `jeton init --openvpn`")]
pub struct ServerTlsKey {
    /// Its kind.
    pub kind: TlsKeyKind,
    /// Its file, as the configuration names it; `None` if the key is in the configuration itself.
    pub file: Option<String>,
    /// Whether both directions use the same part of a `tls-auth` key. Clients then need no
    /// `key-direction`, either.
    pub has_no_direction: bool,
}

impl ServerConfig {
    /// Reads the configuration; `None` if it is not a server's, or if OpenVPN cannot split it into
    /// options. Only the text is read, not the files that it names or includes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let options = parse_options(text.as_bytes(), Path::new("")).ok()?;
        let list = OptionList { options, files: Vec::new(), directory: PathBuf::new() };
        if !list.is_server() {
            return None;
        }
        let has = |names: &[&str]| list.last(names).is_some();
        let file = |name: &str| {
            let option = list.last(&[name]).filter(|option| !option.is_inline);
            option.and_then(|option| option.arg(0)).map(str::to_owned)
        };
        let kinds = [TlsKeyKind::CryptV2Server, TlsKeyKind::Crypt, TlsKeyKind::Auth];
        let tls_key = kinds.into_iter().find(|kind| has(&[kind.block()])).map(|kind| {
            let has_no_direction =
                kind == TlsKeyKind::Auth && key_direction(&list.options).is_none();
            ServerTlsKey { kind, file: file(kind.block()), has_no_direction }
        });
        let asks = has(&["auth-user-pass-verify", "management-client-auth"])
            || list.all(&["plugin"]).any(|one| plugin_checks_passwords(one.value()) != Some(false));
        let passwords = match (asks, list.last(&["verify-client-cert"]).map(ConfigOption::value)) {
            (false, _) => Passwords::None,
            (true, Some("none" | "optional")) => Passwords::Asked,
            (true, _) => Passwords::AskedWithCertificate,
        };
        // With a second argument, it names a directory of serial numbers.
        let is_directory = list.all(&["crl-verify"]).any(|option| option.arg(1).is_some());
        let copied = COPIED.iter().filter_map(|names| match names {
            ["dev", _] => list.last(&["dev-type"]).or_else(|| list.last(&["dev"])),
            _ => list.last(names),
        });
        Some(Self {
            ca: file("ca"),
            cert: file("cert"),
            crl: if is_directory { None } else { file("crl-verify") },
            duplicate_cn: has(&["duplicate-cn"]),
            tls_key,
            passwords,
            fingerprints: list.fingerprints("peer-fingerprint").into_iter().collect(),
            client_lines: copied.filter_map(client_line).collect(),
        })
    }

    /// Returns `true` if it accepts clients by the fingerprints of their certificates.
    #[must_use]
    pub fn has_fingerprints(&self) -> bool {
        !self.fingerprints.is_empty()
    }

    /// Returns a template for clients that connect to `host`.
    #[must_use]
    pub fn client_template(&self, host: &str) -> String {
        let find = |name: &str| self.client_lines.iter().find_map(|line| line.strip_prefix(name));
        let port = find("port ").unwrap_or("1194");
        let mut text = format!("client\nremote {host} {port}\n");
        for line in self.client_lines.iter().filter(|line| !line.starts_with("port ")) {
            // Writing to a string does not fail.
            let _ = writeln!(text, "{line}");
        }
        text.push_str(
            "nobind\npersist-tun\nresolv-retry infinite\nremote-cert-tls server\nverb 3\n",
        );
        text
    }
}

/// Returns the client's line for one of the server: `tun0` is a device there, and its `tcp-server`
/// is the client's `tcp-client`. A client that is told no version of IP uses what its network has.
fn client_line(option: &ConfigOption) -> Option<String> {
    let (name, value) = match (option.name(), option.arg(0)) {
        ("dev" | "dev-type", Some(device)) => ("dev", device.get(..3)?),
        ("lport", port) => ("port", port?),
        ("ncp-ciphers", ciphers) => ("data-ciphers", ciphers?),
        ("proto", Some(proto)) if proto.starts_with("tcp") => ("proto", "tcp-client"),
        ("proto", Some(_)) => ("proto", "udp"),
        // It makes the server accept clients with and without compression.
        ("compress", Some("migrate")) => return None,
        (name @ ("comp-lzo" | "compress"), None) => return Some(name.to_owned()),
        (name, value) => (name, value?),
    };
    Some(format!("{name} {value}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As angristan's installer writes it.
    const ANGRISTAN: &str = "port 1194\nproto udp\nuser nobody\ndev tun\nserver 10.8.0.0 255.255.255.0\n\
        ca ca.crt\ncert server_x.crt\nkey server_x.key\ncrl-verify crl.pem\ntls-crypt-v2 tls-crypt-v2.key\n\
        auth SHA256\ncipher AES-128-GCM\ndata-ciphers AES-128-GCM\ntls-server\n";

    #[expect(clippy::unnecessary_wraps, reason = "it is compared with an option")]
    fn key(kind: TlsKeyKind, file: Option<&str>, has_no_direction: bool) -> Option<ServerTlsKey> {
        Some(ServerTlsKey { kind, file: file.map(str::to_owned), has_no_direction })
    }

    #[test]
    fn reads_what_the_installer_wrote() {
        let server = ServerConfig::parse(ANGRISTAN).unwrap();
        assert_eq!(server.ca.as_deref(), Some("ca.crt"));
        assert_eq!((server.crl.as_deref(), server.duplicate_cn), (Some("crl.pem"), false));
        assert_eq!(server.tls_key, key(TlsKeyKind::CryptV2Server, Some("tls-crypt-v2.key"), false));
        assert_eq!((server.passwords, server.has_fingerprints()), (Passwords::None, false));
        assert_eq!(
            server.client_template("vpn.example.com"),
            "client\nremote vpn.example.com 1194\nproto udp\ndev tun\nauth SHA256\n\
             cipher AES-128-GCM\ndata-ciphers AES-128-GCM\nnobind\npersist-tun\nresolv-retry infinite\n\
             remote-cert-tls server\nverb 3\n"
        );
    }

    #[test]
    fn a_script_or_plugin_may_check_passwords() {
        for line in
            ["auth-user-pass-verify /x via-file", "plugin /usr/lib/openvpn/auth-pam.so login"]
        {
            let server = ServerConfig::parse(&format!("{ANGRISTAN}{line}\n")).unwrap();
            assert_eq!(server.passwords, Passwords::AskedWithCertificate, "{line}");
            let text = format!("{ANGRISTAN}{line}\nverify-client-cert optional\n");
            assert_eq!(ServerConfig::parse(&text).unwrap().passwords, Passwords::Asked, "{line}");
        }
    }

    #[test]
    fn a_clients_configuration_is_not_a_servers() {
        assert_eq!(ServerConfig::parse("client\nremote a 1\n"), None);
    }

    #[test]
    fn reads_the_tls_key_in_all_forms() {
        let of =
            |lines: &str| ServerConfig::parse(&format!("tls-server\n{lines}\n")).unwrap().tls_key;
        assert_eq!(of("<tls-crypt>\nx\n</tls-crypt>"), key(TlsKeyKind::Crypt, None, false));
        assert_eq!(of("tls-auth ta.key 0"), key(TlsKeyKind::Auth, Some("ta.key"), false));
        assert_eq!(
            of("tls-auth ta.key\nkey-direction 0"),
            key(TlsKeyKind::Auth, Some("ta.key"), false)
        );
        assert_eq!(of("tls-auth ta.key"), key(TlsKeyKind::Auth, Some("ta.key"), true));
        assert_eq!(of("verb 3"), None);
    }

    #[test]
    fn reads_the_fingerprints_of_clients() {
        let block = "<peer-fingerprint>\n# alice\nab:CD\n\n</peer-fingerprint>";
        let server = ServerConfig::parse(&format!("tls-server\npeer-fingerprint 01:02\n{block}\n"));
        let server = server.unwrap();
        assert!(server.has_fingerprints());
        assert_eq!(server.fingerprints, HashSet::from(["AB:CD", "01:02"].map(str::to_owned)));
    }

    #[test]
    fn a_client_matches_the_server_in_what_must_be_equal() {
        let template = |lines: &str| {
            ServerConfig::parse(&format!("tls-server\n{lines}\n")).unwrap().client_template("h")
        };
        let text = template("proto tcp6-server\ndev tun0\ncomp-lzo\nfragment 1300\ntun-mtu 1400");
        assert!(
            text.starts_with(
                "client\nremote h 1194\nproto tcp-client\ndev tun\ncomp-lzo\nfragment 1300\n\
                 tun-mtu 1400\n"
            ),
            "{text}"
        );
        let text = template("port 1\nlport 2\ndev-type tap\ndev office1");
        assert!(text.starts_with("client\nremote h 2\ndev tap\n"), "{text}");
        assert!(template("proto udp6").contains("\nproto udp\n"));
        assert!(!template("compress migrate").contains("compress"));
    }
}
