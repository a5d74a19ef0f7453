//! Each change to a healthy node raises one problem.

use jeton_core::os::clock::SystemClock;
use jeton_core::problem::{Level, Problem};
use jeton_service::node::config::{ADMIN_LISTEN, Config, Environment};

use super::{Use, is_self_signed, node_problems};
use crate::host::layout::Layout;
use crate::init::new_node::{self, Front, MintingKey, Plan, Vpn};
use crate::test_machine::{EASY_RSA, ISSUE, Machine, OPENVPN, assert_has};

const URL: &str = "public_url = 'https://localhost'\n";
const TLS: &str = "[public]\ntls_cert = 'tls/cert.pem'\ntls_key = 'tls/key.pem'\n";
const TLS_CRYPT: &str = "tls_crypt = '@/vpn/tls-crypt.key'\n";
const KEYS: &str = "[keys]\nsigning = 'keys/signing'\n";

fn with_node() -> Machine {
    let machine = Machine::with_server();
    let plan = Plan {
        public_url: "https://localhost".parse().unwrap(),
        listen: "127.0.0.1:443".parse().unwrap(),
        admin: ADMIN_LISTEN,
        front: Front::None,
        vpn: Vpn::Unknown,
        minting: MintingKey::None,
    };
    new_node::create(&Layout::in_one(&machine.path("node")), &plan, &SystemClock).unwrap();
    machine
}

fn healthy() -> String {
    [URL, TLS, KEYS, EASY_RSA, TLS_CRYPT].concat()
}

fn problems(machine: &Machine, text: &str, wanted: Use) -> Vec<Problem> {
    let file = machine.write("node/jeton.toml", text);
    let (config, faults) = Config::examine(Some(&file), &Environment::default()).unwrap();
    node_problems(&config, &faults, wanted, &SystemClock)
}

/// Checks that there is one fault, which has `words`, or else none.
#[track_caller]
fn assert_fault(machine: &Machine, text: &str, wanted: Use, words: Option<&str>) {
    let mut faults = problems(machine, text, wanted);
    faults.retain(Problem::is_fault);
    assert_eq!(faults.len(), usize::from(words.is_some()), "{faults:?}\n{text}");
    faults.iter().zip(words).for_each(|(fault, words)| assert_has(&fault.to_string(), words));
}

/// Returns the path of the signing key for `purpose`, in the directory of the node.
fn signing_key(machine: &Machine, purpose: &str) -> String {
    let entries = std::fs::read_dir(machine.path("node/keys/signing")).unwrap();
    let mut names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    format!("keys/signing/{}", names.find(|name| name.starts_with(purpose)).unwrap())
}

#[test]
fn requires_only_the_settings_of_the_use() {
    let machine = with_node();
    let without = |part: &str| healthy().replace(part, "");
    for (text, wanted, words) in [
        (healthy(), Use::Serve, None),
        (without(URL), Use::Serve, Some("`public_url` is missing")),
        (without(URL), Use::Mint, Some("`public_url` is missing")),
        (healthy().replace("https://localhost", "x"), Use::Mint, Some("`public_url`")),
        (without(KEYS), Use::Serve, None),
        (without(KEYS), Use::Mint, Some("`keys.signing` is missing")),
        ([URL, KEYS].concat(), Use::Mint, None),
        ([URL, TLS].concat(), Use::Serve, Some("`profiles.source` is missing")),
        (
            healthy()
                .replace(TLS, "[public]\nplain_http = true\ntrusted_proxies = ['127.0.0.1']\n"),
            Use::Serve,
            None,
        ),
        (
            healthy().replace("https://localhost", "https://other.test"),
            Use::Serve,
            Some("`public.tls_cert`"),
        ),
        (without(TLS_CRYPT), Use::Serve, Some("`profiles.tls_crypt` is missing")),
        (without(TLS_CRYPT) + OPENVPN, Use::Serve, None),
        (
            healthy() + "[metrics]\nlisten = '127.0.0.1:8444'",
            Use::Serve,
            Some("both use port 8444"),
        ),
        (healthy() + "[metrics]\nlisten = '127.0.0.1:8444'", Use::Mint, None),
        (healthy() + "[log]\naudit = 'missing/audit.jsonl'", Use::Serve, Some("`log.audit`")),
        (healthy() + "[share]\nlogo = 'missing.png'", Use::Mint, Some("`share.logo`")),
    ] {
        assert_fault(&machine, &text, wanted, words);
    }
    assert_eq!(
        problems(&machine, &without(TLS), Use::Serve).iter().filter(|it| it.is_fault()).count(),
        2
    );
}

#[test]
fn reports_each_secret_that_others_can_open() {
    let machine = with_node();
    for (name, open, setting) in [
        ("node/tls/key.pem", 0o604, "`public.tls_key`"),
        ("node/keys/signing", 0o705, "`keys.signing`"),
        ("node/ledger", 0o701, "`ledger.dir`"),
    ] {
        let closed = machine.mode(name);
        machine.chmod(name, open);
        assert_fault(&machine, &healthy(), Use::Serve, Some(setting));
        machine.chmod(name, closed);
    }
}

#[test]
fn reports_a_file_that_is_missing_or_does_not_fit() {
    let no_ledger: fn(&Machine) = |machine| machine.remove("node/ledger");
    for (change, words) in [
        (no_ledger, "`ledger.dir`"),
        (|machine| machine.remove("node/keys/trusted/profile"), "has no key for profiles"),
        (|machine| machine.remove("vpn/pki/index.txt"), "index.txt"),
        (
            |machine| {
                let key = machine.path("vpn/pki/private/alice.key");
                std::fs::copy(key, machine.path("node/tls/key.pem")).unwrap();
            },
            "does not match",
        ),
    ] {
        let machine = with_node();
        change(&machine);
        assert_fault(&machine, &healthy(), Use::Serve, Some(words));
    }
}

#[test]
fn mints_only_with_a_trusted_key_for_profiles() {
    let machine = with_node();
    let other = with_node();
    for (key, words) in [
        (signing_key(&machine, "profile"), None),
        (signing_key(&machine, "admin"), Some("links are minted with a profile key")),
        (
            other.path("node").join(signing_key(&other, "profile")).display().to_string(),
            Some("not trusted"),
        ),
        ("missing.pem".to_owned(), Some("missing.pem")),
    ] {
        assert_fault(
            &machine,
            &format!("{}[admin]\nsigning_key = '{key}'", healthy()),
            Use::Serve,
            words,
        );
    }
}

#[test]
fn reports_a_ca_whose_key_does_not_fit() {
    let machine = with_node();
    let text = [URL, TLS, ISSUE, TLS_CRYPT].concat();
    machine.root_ca("node/ca", 20_000);
    assert_fault(&machine, &text, Use::Serve, None);

    machine.root_ca("other", 20_000);
    std::fs::rename(machine.path("other/ca.key"), machine.path("node/ca/ca.key")).unwrap();
    assert_fault(&machine, &text, Use::Serve, Some("ca.key"));
    assert_fault(&machine, &text.replace("ca_key", "#"), Use::Serve, None);
}

#[test]
fn warns_of_a_status_file_only_if_it_exists_and_lists_faults_first() {
    let machine = with_node();
    let levels = |status: &str| {
        let text =
            format!("{}[gate]\nstatus = '{status}'\n[log]\naudit = 'missing/audit'", healthy());
        problems(&machine, &text, Use::Serve)
            .iter()
            .map(|problem| problem.level)
            .collect::<Vec<_>>()
    };
    assert_eq!(levels("missing"), [Level::Fault]);
    assert_eq!(levels("tls"), [Level::Fault, Level::Warning]);
}

#[test]
fn knows_whether_recipients_see_a_self_signed_certificate() {
    let machine = with_node();
    for (public, expected) in [
        (TLS.to_owned(), true),
        (TLS.replace("tls/cert.pem", "@/vpn/pki/issued/server.crt"), false),
        ("[public]\nplain_http = true\ntrusted_proxies = ['127.0.0.1']".to_owned(), false),
    ] {
        assert_eq!(
            is_self_signed(&machine.config(&format!("{URL}{public}"))),
            expected,
            "{public}"
        );
    }
}
