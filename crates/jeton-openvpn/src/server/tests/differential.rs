//! Gives generated configurations to jeton and to the real `openvpn`, and compares what both
//! understood.
//!
//! At `verb 4`, OpenVPN prints its settings. It then stops at the certificate, which is none, before
//! it opens a port or a device. Each file that a configuration names exists only where jeton says
//! that it is, so OpenVPN gets that far only if it looks there, too.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use jeton_core::profile::server::syntax::parse_options;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

use super::super::known::sift;
use super::super::value::*;
use super::{KEY, write};

/// The number of configurations; `JETON_SEED` is the seed of the first.
const CASES: u64 = 150;

/// What each configuration has. `|` separates words.
const BASE: [&str; 6] =
    ["server|10.8.0.0|255.255.255.0", "dh|none", "dev|tun", "ca|ca.crt", "cert|a.crt", "key|a.key"];

/// What it may have, in any order and more than once. `@` is its directory.
const OPTIONS: [&str; 52] = [
    "port|1195",
    "port|openvpn",
    "lport|443",
    "rport|9",
    "proto|udp",
    "proto|udp6",
    "proto|tcp",
    "proto|tcp4-server",
    "local|127.0.0.1",
    "local|127.0.0.2",
    "dev|tap3",
    "dev|tun0",
    "dev|office1",
    "dev-type|tun",
    "auth|SHA256",
    "auth|SHA512",
    "cipher|AES-256-CBC",
    "data-ciphers|AES-128-GCM:?aes-256-cbc",
    "ncp-ciphers|AES-256-GCM",
    "compat-mode|2.4.0",
    "tls-version-min|1.3",
    "tls-version-min|1.4|or-highest",
    "tls-version-max|1.3",
    "tun-mtu|1400",
    "tls-auth|ta.key",
    "tls-auth|keys/t a.key|1",
    "<tls-auth>",
    "key-direction|0",
    "tls-crypt|tc.key",
    "tls-crypt-v2|@/v2.key",
    "ca|pki/c#a.crt",
    "<ca>",
    "crl-verify|crl.pem",
    "crl-verify|@/lists/crl.pem",
    "crl-verify|serials|dir",
    "chroot|jail",
    "chroot|@/other jail",
    "client-config-dir|./ccd",
    "status|status.log|10",
    "writepid|@/pid",
    "management|m.sock|unix",
    "management|n.sock|unix|password",
    "user|nobody",
    "duplicate-cn",
    "reneg-sec|0",
    "reneg-sec|7200|60",
    "tran-window|90",
    "max-clients|+12",
    "verify-x509-name|C=DE, CN=a \"b\" \\ c;d",
    "verify-x509-name|o'brien#1|name-prefix",
    "remote-cert-tls|client",
    "remote-cert-eku|1.3.6.1.5.5.7.3.2",
];

/// What only 2.7 takes.
const NEWER: [&str; 3] =
    ["local|*|443|tcp", "local|127.0.0.3|5000", "data-ciphers|DEFAULT:AES-128-CBC"];

/// Lines that are refused, or that only look like an option.
const ODD: [&[u8]; 12] = [
    b"# port 1 \xfc",
    b"\t; port 2",
    b"\\# port 3",
    b"setenv opt port 4 5",
    b"setenv opt no-such-option",
    b"push \"port 6\"",
    b"port 7\0 8",
    b"port 8 9",
    b"auth \"SHA1",
    b"ca c:\\ca.crt",
    b"proto UDP",
    b"<cert>",
];

fn spelled(word: &str, random: &mut StdRng) -> String {
    let escaped = word.replace('\\', "\\\\").replace('"', "\\\"");
    match random.random_range(0..5) {
        0 => format!("\"{escaped}\""),
        1 if !word.contains('\'') => format!("'{word}'"),
        _ => escaped.replace(' ', "\\ "),
    }
}

fn line(option: &str, dir: &Path, random: &mut StdRng) -> String {
    let mut pick = |texts: &[&'static str]| *texts.choose(random).unwrap();
    let indent = pick(&["", "", " ", "\t"]);
    let gap = pick(&[" ", " ", "\t", " \x0b "]);
    let comment = pick(&["", "", " ", " # port 1", "\t;x"]);
    if let Some(tag) = option.strip_prefix('<') {
        return format!("{indent}{option}{comment}\n{KEY}port 2\n{indent}</{tag}{comment}");
    }
    let (before, dashes) =
        *[("", ""), ("", ""), ("", "--"), ("setenv opt ", "")].choose(random).unwrap();
    let option = format!("{dashes}{}", option.replace('@', dir.to_str().unwrap()));
    let words: Vec<_> = option.split('|').map(|word| spelled(word, random)).collect();
    format!("{indent}{before}{}{comment}", words.join(gap))
}

/// Writes `server.conf` and the files that it includes into `dir`.
fn generate(dir: &Path, seed: u64, is_newer: bool) {
    let random = &mut StdRng::seed_from_u64(seed);
    let mut pool: Vec<_> = OPTIONS.iter().collect();
    if is_newer {
        pool.extend(NEWER.iter());
    }
    let mut options: Vec<&str> = (0..14).map(|_| **pool.choose(random).unwrap()).collect();
    options.extend(BASE);
    options.shuffle(random);
    let mut lines: Vec<_> = options.iter().map(|one| line(one, dir, random).into_bytes()).collect();
    // The directory for temporary files must be in the jail, too.
    lines.insert(0, b"tmp-dir .".to_vec());
    if random.random_bool(0.4) {
        let odd = ODD.choose(random).unwrap().to_vec();
        let long = format!("#{}", "x".repeat(random.random_range(251..256))).into_bytes();
        let odd = if random.random_bool(0.15) { long } else { odd };
        lines.insert(random.random_range(0..lines.len()), odd);
    }
    let save = |path: &Path, lines: &[Vec<u8>], random: &mut StdRng| {
        let mut text = if random.random_bool(0.2) { b"\xef\xbb\xbf".to_vec() } else { Vec::new() };
        let end: &[u8] = if random.random_bool(0.3) { b"\r\n" } else { b"\n" };
        let lines: Vec<_> =
            lines.iter().flat_map(|line| line.split(|byte| *byte == b'\n')).collect();
        text.extend(lines.join(end));
        text.extend(if random.random_bool(0.8) { end } else { b"" });
        write(path, text);
    };
    let mut own = Vec::new();
    let mut directory = dir.to_owned();
    for (number, part) in lines.chunks(5).enumerate() {
        if random.random_bool(0.1) {
            own.push(line("cd|sub dir", dir, random).into_bytes());
            directory.push("sub dir");
            fs::create_dir_all(&directory).unwrap();
        }
        if random.random_bool(0.25) {
            save(&directory.join(format!("{number}.inc")), part, random);
            own.push(line(&format!("config|{number}.inc"), dir, random).into_bytes());
        } else {
            own.extend_from_slice(part);
        }
    }
    save(&dir.join("server.conf"), &own, random);
}

/// Creates what `server` reads.
fn create_files(server: &VpnServer) {
    let mut files: Vec<&PathBuf> = server.secret_files.iter().collect();
    let mut directories: Vec<_> =
        server.chroot.iter().chain(&server.client_config_dir).map(|dir| &dir.value).collect();
    files.extend(server.control_keys.iter().map(|key| &key.file));
    for source in server.ca.iter().chain(&server.cert) {
        if let PemSource::File(file) = &source.value {
            files.push(file);
        }
    }
    match server.crl.as_ref().map(|crl| &crl.value) {
        Some(CrlVerify::File(file)) => files.push(file),
        Some(CrlVerify::Directory(dir)) => directories.push(dir),
        Some(CrlVerify::Inline(_)) | None => {}
    }
    directories.into_iter().for_each(|dir| fs::create_dir_all(dir).unwrap());
    files.into_iter().filter(|file| !file.exists()).for_each(|file| write(file, "word\n"));
}

/// Returns how `server` differs from the settings that OpenVPN has printed to `log`.
fn differences(server: &VpnServer, log: &str) -> Vec<String> {
    let setting = |name: &str| {
        let start = format!("{name} = ");
        let value = log.lines().find_map(|line| line.trim_start().strip_prefix(&start));
        let value = value.unwrap_or_else(|| panic!("no {name} in {log}"));
        let bare = value.strip_circumfix('\'', '\'');
        Some(bare.unwrap_or(value).to_owned()).filter(|value| value != "[UNDEF]")
    };
    let mut found = Vec::new();
    let mut compare = |name: &str, ours: Option<String>, theirs: Option<String>| {
        if ours != theirs {
            found.push(format!("{name}: jeton has {ours:?}, OpenVPN {theirs:?}"));
        }
    };
    let options = &server.negotiation;
    let flags = setting("ssl_flags").unwrap().parse::<u32>().unwrap();
    let text = |value: &Option<Located<String>>| value.as_ref().map(|one| one.value.clone());
    let number = |value: &Option<Located<u32>>, default| {
        Some(value.as_ref().map_or(default, |one| one.value).to_string())
    };
    let direction = server.control_key(ControlChannelKind::Auth).map(|key| key.direction);
    for (name, ours) in [
        ("authname", text(&options.auth).or_else(|| Some("SHA1".into()))),
        ("ncp_ciphers", Some(server.data_ciphers().join(":"))),
        ("tun_mtu", number(&options.tun_mtu, 1500)),
        ("max_clients", number(&server.max_clients, 1024)),
        ("username", text(&server.user)),
        (
            "duplicate_cn",
            Some(if server.duplicate_cn.is_some() { "ENABLED" } else { "DISABLED" }.into()),
        ),
        ("renegotiate_seconds", Some(server.reneg_seconds.to_string())),
        ("transition_window", Some(server.transition_seconds.to_string())),
        ("verify_x509_name", server.peer.x509_name.as_ref().map(|name| name.value.0.clone())),
        ("remote_cert_eku", text(&server.peer.extended_key_usage)),
    ] {
        compare(name, ours, setting(name));
    }
    if let Some(direction) = direction {
        let ours = direction.map_or_else(|| "not set".to_owned(), |one| one.to_string());
        compare("key_direction", Some(ours), setting("key_direction"));
    }
    for kind in [ControlChannelKind::Auth, ControlChannelKind::Crypt, ControlChannelKind::CryptV2] {
        let name = format!("{kind}_file").replace('-', "_");
        compare(
            &name,
            server.control_key(kind).map(|_| name.clone()),
            setting(&name).map(|_| name.clone()),
        );
    }
    let device = setting("dev_type").or_else(|| Some(setting("dev")?[..3].to_owned()));
    compare("dev", server.device.as_ref().map(|device| device.value.to_string()), device);
    // `SSLF_CRL_VERIFY_DIR`, and `SSLF_TLS_VERSION_MIN_SHIFT`, where 1 stands for TLS 1.0.
    let is_directory =
        server.crl.as_ref().is_some_and(|crl| matches!(crl.value, CrlVerify::Directory(_)));
    compare("dir", Some(is_directory.to_string()), Some((flags & 32 != 0).to_string()));
    let least = options.tls_min.as_ref().map_or(2, |min| min.value);
    compare("tls-version-min", Some((least + 1).to_string()), Some((flags >> 6 & 15).to_string()));
    let path = |path: &Path| path.display().to_string();
    let theirs = |name: &str| setting(name).map(|named| path(&server.directory.join(named)));
    let management = server.management.as_ref().map(|one| &one.value);
    let socket = management.and_then(|one| {
        if let ManagementAddress::Unix(at) = &one.address { Some(path(at)) } else { None }
    });
    compare("management", socket, theirs("management_addr"));
    compare(
        "status",
        server.status.as_ref().map(|status| path(&status.file)),
        theirs("status_file"),
    );
    compare("writepid", server.pid_file.as_deref().map(path), theirs("writepid"));
    let (ours, theirs) = sockets(server, log, &setting);
    compare("sockets", Some(ours), Some(theirs));
    found
}

/// Returns the sockets of jeton and of OpenVPN, as 2.7 prints them.
fn sockets(
    server: &VpnServer,
    log: &str,
    setting: &dyn Fn(&str) -> Option<String>,
) -> (String, String) {
    let shown = |one: &VpnListener| {
        let family = one.family.map_or("", |family| if family == IpFamily::V4 { "4" } else { "6" });
        let local = one.local.as_deref().unwrap_or("(null)");
        format!("[{local}]:{}-{}{family}", one.port, one.protocol)
    };
    let mut ours: Vec<_> = server.listeners.iter().map(shown).collect();
    let listed =
        log.lines().skip_while(|line| !line.contains("Local Sockets:")).skip(1).map(str::trim);
    let mut theirs: Vec<_> =
        listed.take_while(|line| line.starts_with('[')).map(str::to_owned).collect();
    if theirs.is_empty() {
        ours.truncate(1);
        let local = setting("local").unwrap_or_else(|| "(null)".to_owned());
        let port = setting("local_port").unwrap();
        let protocol = setting("proto").unwrap();
        theirs.push(format!("[{local}]:{port}-{protocol}"));
    }
    ours.sort();
    let mut theirs: Vec<_> =
        theirs.iter().map(|one| one.replace("-server", "").replace("openvpn", "1194")).collect();
    theirs.sort();
    (ours.join(" "), theirs.join(" "))
}

/// Compares jeton with the `openvpn` that a shell finds, which the words of `shell` start.
fn compare_with(shell: &[&str], is_newer: bool) {
    let temp = tempfile::tempdir_in("/tmp").unwrap();
    let first = std::env::var("JETON_SEED").map_or(0, |seed| seed.parse().unwrap());
    let cases: Vec<_> = (first..first + CASES)
        .map(|seed| {
            let dir = temp.path().join(seed.to_string());
            generate(&dir, seed, is_newer);
            let server = VpnServer::read(&dir.join("server.conf"));
            server.iter().for_each(create_files);
            (dir, server)
        })
        .collect();
    let script = "PATH=$PATH:/usr/sbin; cd \"$0\"; openvpn --help >help; for dir in */; do \
        (cd \"$dir\"; openvpn --suppress-timestamps --verb 4 --config server.conf >log 2>&1); done";
    Command::new(shell[0])
        .args(&shell[1..])
        .args(["-c", script])
        .arg(temp.path())
        .output()
        .unwrap();
    let read = |path: PathBuf| String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned();
    let mut accepted = 0;
    for (dir, server) in cases {
        let log = read(dir.join("log"));
        let text = read(dir.join("server.conf"));
        let case = format!("{}:\n{text}\n", dir.display());
        let has_settings = log.contains("Current Parameter Settings");
        match server {
            Ok(server) => {
                assert!(has_settings, "only OpenVPN refuses {case}{log}");
                assert_eq!(differences(&server, &log), [""; 0], "{case}");
                accepted += 1;
            }
            // No file was created, so OpenVPN must have stopped before it looked for one.
            Err(error) => {
                assert!(!has_settings && !log.contains(" fails with "), "{error} in {case}{log}");
            }
        }
    }
    assert!((CASES / 2..CASES * 19 / 20).contains(&accepted), "{accepted} are accepted");
    let help = read(temp.path().join("help"));
    let names = help.lines().filter_map(|line| line.strip_prefix("--")?.split([' ', ':']).next());
    let is_unknown = |name: &&str| {
        let mut options = parse_options(name.as_bytes(), Path::new("")).unwrap();
        sift(&mut options).is_ok_and(|unknown| !unknown.is_empty())
    };
    let names: Vec<_> = names.collect();
    assert!(names.len() > 200, "{help}");
    assert_eq!(names.into_iter().filter(is_unknown).collect::<Vec<_>>(), [""; 0]);
}

mod with_tools {
    #[test]
    #[ignore = "needs openvpn"]
    fn reads_as_openvpn_does() {
        super::compare_with(&["sh"], false);
    }
}

mod with_root {
    #[test]
    #[ignore = "needs root, and the newer clients of the system tests"]
    fn reads_as_openvpn_2_7_does() {
        super::compare_with(&["../../tests/e2e/harness/clients.sh", "run", "sh"], true);
    }
}
