//! No message has a part of a damaged secret file: not as text, and not as a list of numbers, which
//! is how some parsers quote their input.

use std::fs;
use std::path::Path;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jeton_core::token::UnixSeconds;
use jeton_service::listeners::cluster::Authority;
use tempfile::TempDir;

const CHECK: &[&str] = &["config", "check"];

/// So many bytes in a row are a part of a secret.
const PART: usize = 8;

/// Runs the program in `dir`. Returns whether it succeeded, and all that it wrote.
fn jeton(dir: &Path, arguments: &[&str]) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_jeton"));
    let output = command.env_clear().current_dir(dir).args(arguments).output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.success(), text)
}

fn demo() -> TempDir {
    let node = tempfile::tempdir().unwrap();
    assert!(jeton(node.path(), &["init", "--demo", "--dir", "."]).0);
    node
}

/// Returns the ways in which a shell, a variable or an editor damages PEM. The first four have lost
/// all line ends.
fn damaged(text: &str) -> [String; 8] {
    let pem = &text[text.find("-----BEGIN").unwrap()..];
    [
        pem.replace('\n', " "),
        pem.replace('\n', "\\n"),
        pem.replace('\n', ""),
        format!("{pem:?}"),
        pem.replacen('\n', " ", 2),
        pem.replacen("-----\n", " ", 1).replacen("\n-----END", "-----\n-----END", 1),
        pem[..pem.find("-----END").unwrap()].to_owned(),
        pem.replacen("-----\n", "-----\n!", 1),
    ]
}

/// Returns whether `output` has a part of the body of `pem`, encoded or decoded: as text, in hex or
/// in decimal, with any separators between the numbers.
fn shows(output: &str, pem: &str) -> bool {
    let body: String = pem.lines().filter(|line| !line.starts_with(['-', '#'])).collect();
    let decoded = BASE64_STANDARD.decode(&body).unwrap_or_default();
    let digits =
        output.to_lowercase().replace("0x", "").replace(|c: char| !c.is_ascii_hexdigit(), "");
    body.as_bytes().windows(PART).chain(decoded.windows(PART)).any(|part| {
        let hex: String = part.iter().map(|byte| format!("{byte:02x}")).collect();
        let decimal: String = part.iter().map(u8::to_string).collect();
        output.as_bytes().windows(PART).any(|text| text == part)
            || digits.contains(&hex)
            || digits.contains(&decimal)
    })
}

/// Puts each damaged form of `secret` into `file`, and returns what `refusal` then says.
fn refusals(file: &Path, secret: &Path, refusal: impl Fn() -> String) -> [String; 8] {
    let (before, pem) = (fs::read(file).unwrap(), fs::read_to_string(secret).unwrap());
    let outputs = damaged(&pem).map(|text| {
        fs::write(file, text).unwrap();
        let output = refusal();
        assert!(!shows(&output, &pem), "{}: {output}", file.display());
        output
    });
    fs::write(file, before).unwrap();
    outputs
}

/// The same for a command, which must fail and name the file.
fn failures(dir: &Path, file: &str, secret: &str, arguments: &[&str]) -> [String; 8] {
    refusals(&dir.join(file), &dir.join(secret), || {
        let (is_success, output) = jeton(dir, arguments);
        assert!(!is_success && output.contains(file), "{file}, {arguments:?}: {output}");
        output
    })
}

#[test]
fn the_search_finds_a_key_in_each_form() {
    let pem = "-----BEGIN A-----\nc2VjcmV0IGJ5dGVz\n-----END A-----\n";
    for bytes in [&b"c2VjcmV0IGJ5"[..], b"secret bytes"] {
        let text = String::from_utf8_lossy(bytes).into_owned();
        for output in [text, format!("{bytes:?}"), format!("{bytes:X?}"), format!("{bytes:#x?}")] {
            assert!(shows(&output, pem), "{output}");
        }
    }
    assert!(!shows("key.pem is damaged", pem));
}

/// The file of the certificate may have the key, too.
#[test]
fn a_damaged_tls_key_is_not_shown_and_the_cause_is() {
    let node = demo();
    for file in ["tls/key.pem", "tls/cert.pem"] {
        for command in [CHECK, &["serve"]] {
            let outputs = failures(node.path(), file, "tls/key.pem", command);
            let (one_line, markers) = ("is on one line", "is missing a whole BEGIN or END line");
            let causes = [one_line; 4].into_iter().chain([markers; 3]).chain(["not plain base64"]);
            for (output, cause) in outputs.iter().zip(causes) {
                assert!(output.contains(cause), "{cause}: {output}");
            }
        }
    }
}

#[test]
fn damaged_keys_for_tokens_and_profiles_are_not_shown() {
    let node = demo();
    let signing = fs::read_dir(node.path().join("keys/signing")).unwrap();
    let mut names = signing.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let key = format!("keys/signing/{}", names.find(|name| name.starts_with("profile")).unwrap());
    for command in [CHECK, &["key", "list"], &["mint", "--user", "alice"]] {
        failures(node.path(), &key, &key, command);
    }
    failures(node.path(), "openvpn/tls-crypt.key", "openvpn/tls-crypt.key", CHECK);
    // What concerns one user is a warning.
    let key = node.path().join("openvpn/pki/private/alice.key");
    for output in refusals(&key, &key, || jeton(node.path(), CHECK).1) {
        assert!(output.contains("warning: `profiles`: alice gets no profile"), "{output}");
    }
}

#[test]
fn a_damaged_key_of_a_tls_crypt_v2_server_is_not_shown() {
    let node = demo();
    let bytes: Vec<u8> = (0..128_u8).map(|number| number.wrapping_mul(157)).collect();
    let lines = bytes.chunks(48).map(|line| BASE64_STANDARD.encode(line) + "\n");
    let label = "OpenVPN tls-crypt-v2 server key";
    let pem =
        format!("-----BEGIN {label}-----\n{}-----END {label}-----\n", String::from_iter(lines));
    let (key, config) = ("openvpn/tls-crypt.key", node.path().join("jeton.toml"));
    fs::write(node.path().join(key), pem).unwrap();
    let text = fs::read_to_string(&config).unwrap().replace("\ntls_crypt =", "\ntls_crypt_v2 =");
    fs::write(config, text).unwrap();
    assert!(!jeton(node.path(), CHECK).1.contains(key));
    failures(node.path(), key, key, CHECK);
}

#[test]
fn damaged_keys_of_authorities_are_not_shown() {
    let node = demo();
    let init = ["init", "--openvpn", "openvpn", "--issue", "--dir", "issuing"];
    let parent = "openvpn/pki/private/ca.key";
    failures(node.path(), parent, parent, &init);
    assert!(jeton(node.path(), &init).0);
    failures(&node.path().join("issuing"), "ca/ca.key", "ca/ca.key", CHECK);
}

#[test]
fn a_damaged_key_of_the_cluster_is_not_shown() {
    let ledger = tempfile::tempdir().unwrap();
    Authority::make([1; 16], UnixSeconds::new(1)).unwrap().write(ledger.path()).unwrap();
    let key = ledger.path().join("cluster/ca-key.pem");
    // The parser accepts some of the forms.
    let read = || Authority::read(ledger.path(), [1; 16]).err();
    let outputs = refusals(&key, &key, || read().map(|e| format!("{e} {e:?}")).unwrap_or_default());
    assert!(outputs.last().unwrap().contains("is damaged"));
}

/// Returns `pem` as editors and converters leave it. Some readers accept some of these.
fn resaved(pem: &str) -> [Vec<u8>; 9] {
    let body: String = pem.lines().filter(|line| !line.starts_with(['-', '#'])).collect();
    [
        format!("\u{feff}{pem}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        pem.bytes().map(|byte| if byte == b'\n' { 0xa0 } else { byte }).collect(),
        pem.replace('\n', " \r").into_bytes(),
        pem.replace('\n', "\n    ").into_bytes(),
        pem.replace("-----", "\u{2014}\u{2013}").into_bytes(),
        pem.replace('\n', "\0\n").into_bytes(),
        format!("{{\\rtf1 {}}}", pem.replace('\n', "\\\n")).into_bytes(),
        BASE64_STANDARD.decode(&body).unwrap_or_default(),
        body.into_bytes(),
    ]
}

#[test]
fn no_command_shows_a_key_that_an_editor_has_saved() {
    let check = |file: &str, commands: &[&[&str]]| {
        let node = demo();
        let signing = fs::read_dir(node.path().join("keys/signing")).unwrap();
        let mut keys = signing.map(|entry| entry.unwrap().path());
        let path = match file {
            "profile-" => keys.find(|key| key.to_string_lossy().contains("/profile-")).unwrap(),
            file => node.path().join(file),
        };
        let pem = fs::read_to_string(&path).unwrap();
        for bytes in resaved(&pem) {
            fs::write(&path, bytes).unwrap();
            for command in commands {
                let (_, output) = jeton(node.path(), command);
                assert!(!shows(&output, &pem), "{file}, {command:?}: {output}");
            }
        }
    };
    let mint: &[&str] = &["mint", "--user", "alice", "--dry-run"];
    let new: &[&str] = &["ca", "new", "--parent", "openvpn/pki"];
    std::thread::scope(|scope| {
        scope.spawn(|| check("tls/key.pem", &[CHECK]));
        scope.spawn(|| check("profile-", &[CHECK, &["key", "list"], &["mint", "--user", "alice"]]));
        scope.spawn(|| check("openvpn/tls-crypt.key", &[CHECK, mint]));
        scope.spawn(|| check("openvpn/pki/private/alice.key", &[CHECK, mint]));
        scope.spawn(|| check("openvpn/pki/private/ca.key", &[new]));
    });
}

#[test]
fn no_command_shows_a_key_that_is_named_in_place_of_another_file() {
    let node = demo();
    let pem = fs::read_to_string(node.path().join("tls/key.pem")).unwrap();
    let template = "openvpn/client-template.txt";
    for text in [pem.clone(), pem.replace('\n', " ")] {
        fs::write(node.path().join(template), text).unwrap();
        for command in [
            CHECK,
            &["config", "check", "--config", template],
            &["mint", "--unchecked", "--csv", template],
            &["mint", "--user", "alice", "--users", template],
            &["ca", "sign", template, "--parent", "openvpn/pki"],
            &["init", "--dir", "other", "--openvpn", template],
        ] {
            let (is_success, output) = jeton(node.path(), command);
            assert!(!is_success && !shows(&output, &pem), "{command:?}: {output}");
        }
    }
}
