//! The configuration as a whole.

use std::assert_matches;
use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

fn parse(text: &str) -> (Config, Vec<String>) {
    let (config, faults) =
        Config::parse(text, &Environment::default(), Path::new("/etc/jeton/jeton.toml"));
    (config, faults.iter().map(ToString::to_string).collect())
}

/// Returns [`EXAMPLE`] with every commented-out key enabled.
fn example_in_full() -> String {
    let full = EXAMPLE.lines().map(|line| match line.strip_prefix('#') {
        Some(rest) if !rest.starts_with(' ') => rest,
        _ => line,
    });
    full.collect::<Vec<_>>().join("\n")
}

fn keys(table: &toml::Table, prefix: &str) -> BTreeSet<String> {
    let of = |(key, value): (&String, &toml::Value)| match value.as_table() {
        Some(table) => keys(table, &format!("{prefix}{key}.")),
        None => BTreeSet::from([format!("{prefix}{key}")]),
    };
    table.iter().flat_map(of).collect()
}

proptest! {
    #[test]
    fn any_part_of_any_value_can_be_wrong(at in any::<prop::sample::Index>(), part in ".{0,3}") {
        let mut text = example_in_full();
        let characters: Vec<_> = text.char_indices().collect();
        let (place, old) = *at.get(&characters);
        text.replace_range(place..place + old.len_utf8(), &part);
        let (_, faults) = Config::parse(&text, &Environment::default(), Path::new("jeton.toml"));
        let lines = text.lines().count().max(1);
        for fault in faults {
            prop_assert!(!matches!(fault.origin, Origin::Line(line) if line == 0 || line > lines));
        }
    }
}

#[test]
fn the_example_has_the_defaults() {
    let (example, faults) = parse(EXAMPLE);
    assert_eq!(faults, [""; 0]);
    assert_eq!(example, parse("").0);
}

/// Every key is taken, so the message about an unknown key lists every key.
#[test]
fn the_example_has_every_key() {
    let table: toml::Table = toml::from_str(&example_in_full()).unwrap();
    let environment = Environment::default();
    let mut settings = Settings::read("", &environment, Path::new(""));
    Config::read(&mut settings, Path::new(""));
    let known: BTreeSet<String> = settings.known().map(str::to_owned).collect();
    assert_eq!(keys(&table, ""), known);
}

#[test]
fn relative_paths_are_resolved_against_the_directory_of_the_file() {
    let (config, _) = parse("[keys]\ntrusted = \"here\"\nsigning = \"/there\"");
    assert_eq!(config.keys.trusted, Path::new("/etc/jeton/here"));
    assert_eq!(config.keys.signing.as_deref(), Some(Path::new("/there")));
    assert_eq!(config.ledger.dir, Path::new("/etc/jeton/ledger"));
}

#[test]
fn minting_needs_two_settings() {
    let (config, faults) =
        parse("public_url = \"https://vpn.example.com\"\n[keys]\nsigning = \"k.pem\"");
    assert_eq!(faults, [""; 0]);
    assert_eq!(config.public_url.unwrap().host(), "vpn.example.com");
}

#[test]
fn the_admin_listener_needs_tls_unless_only_this_machine_reaches_it() {
    for (address, is_good) in
        [("127.0.0.1", true), ("[::1]", true), ("10.0.0.5", false), ("[fd00::1]", false)]
    {
        let (_, faults) = parse(&format!("[admin]\nlisten = \"{address}:8444\""));
        assert_eq!(faults.is_empty(), is_good, "{address}: {faults:?}");
    }
}

#[test]
fn rejects_contradictory_and_wrong_settings() {
    for (text, fault) in [
        (
            "[admin]\nlisten = \"0.0.0.0:1\"",
            "line 2: `admin.listen` must be a loopback address, unless jeton has a TLS \
             certificate: set `public.tls_cert` and `public.tls_key`, or [acme]",
        ),
        (
            "[public]\nplain_http = true\ntls_cert = \"c\"",
            "line 2: `public.plain_http` contradicts `public.tls_cert` and `public.tls_key`",
        ),
        (
            "[profiles]\nsource = \"directory\"",
            "line 2: `profiles.root` is missing; this source needs it",
        ),
        (
            "[profiles]\nsource = \"directory\"\nroot = \"r\"\npki = \"p\"",
            "line 4: `profiles.pki` has no effect with source \"directory\"",
        ),
        (
            "[profiles]\nroot = \"r\"",
            "line 2: `profiles.root` has no effect without `profiles.source`",
        ),
        (
            "[profiles]\nsource = \"ldap\"",
            "line 2: `profiles.source` must be \"easy-rsa\", \"issue\" or \"directory\", not \"ldap\"",
        ),
        ("[profiles]\nsource = 7", "line 2: `profiles.source` must be a string in quotes"),
        (
            "[limits]\nconnections = 0",
            "line 2: `limits.connections` must be a whole number from 1 to 4294967295",
        ),
    ] {
        assert_eq!(parse(text).1, [fault], "{text}");
    }
}

#[test]
fn accepts_one_control_channel_key() {
    let easy = "[profiles]\nsource = \"easy-rsa\"\npki = \"p\"\ntemplate = \"t\"\n";
    let (config, faults) = parse(&format!("{easy}tls_crypt = \"k\""));
    assert_eq!(faults, [""; 0]);
    let key = Some(ControlKey::TlsCrypt("/etc/jeton/k".into()));
    assert_matches!(&config.profiles, Some(ProfilesConfig::EasyRsa { control_key, .. }) if *control_key == key);
    let (_, faults) = parse(&format!("{easy}tls_crypt = \"k\"\ntls_auth = \"a\""));
    assert_eq!(faults.len(), 1, "{faults:?}");
}

#[test]
fn the_socket_is_in_the_directory_of_the_ledger() {
    let (config, _) = parse("[ledger]\ndir = \"/var/lib/jeton\"");
    assert_eq!(config.admin.socket, Path::new("/var/lib/jeton/admin.sock"));
    let (config, _) = parse("[admin]\nsocket = \"/run/jeton/admin.sock\"");
    assert_eq!(config.admin.socket, Path::new("/run/jeton/admin.sock"));
}

#[test]
fn the_admin_listener_can_be_switched_off() {
    assert_eq!(parse("").0.admin.listen, Some(ADMIN_LISTEN));
    assert_eq!(parse("[admin]\nlisten = \"off\"").0.admin.listen, None);
}

#[test]
fn a_node_mints_only_with_an_explicit_key() {
    let text = "[keys]\nsigning = \"keys/signing\"";
    assert_eq!(parse(text).0.admin.signing_key, None);
    let text = "[admin]\nsigning_key = \"keys/mine.pem\"";
    let key = parse(text).0.admin.signing_key;
    assert_eq!(key.as_deref(), Some(Path::new("/etc/jeton/keys/mine.pem")));
}

#[test]
fn the_config_option_overrides_the_variable() {
    let variables = [("JETON_CONFIG".into(), "/from/variable".into())];
    let environment = Environment::from_variables(variables);
    let named = Path::new("/from/flag");
    assert_eq!(places::find(Some(named), &environment).unwrap().as_deref(), Some(named));
    let from_variable = places::find(None, &environment).unwrap();
    assert_eq!(from_variable.as_deref(), Some(Path::new("/from/variable")));
}

fn parse_with(variable: &str) -> (Config, Vec<String>) {
    let environment = Environment::from_variables([(variable.into(), "secret".into())]);
    let (config, faults) = Config::parse("", &environment, Path::new("jeton.toml"));
    (config, faults.iter().map(ToString::to_string).collect())
}

/// Those of scripts, and those that Kubernetes sets for services named after jeton.
#[test]
fn a_variable_unlike_any_setting_is_a_warning() {
    for name in [
        "JETON_VERSION",
        "JETON_BIN",
        "JETON_ADMIN_TOKEN",
        "JETON_URL",
        "JETON_PORT",
        "JETON_SERVICE_HOST",
        "JETON_PUBLIC_PORT",
        "JETON_ADMIN_PORT",
        "JETON_CLUSTER_PORT",
        "JETON_METRICS_PORT",
    ] {
        let (config, faults) = parse_with(name);
        assert_eq!(faults, [""; 0]);
        assert_eq!(
            config.warnings,
            [format!("{name}: no setting has this name, so it is ignored")]
        );
    }
    for name in ["JETON_CONFIG", "JETON_PASSPHRASE", "JETON_LEDGER_DIR", "JETON_LOG_AUDIT"] {
        assert_eq!(parse_with(name).0.warnings, [""; 0], "{name}");
    }
}

#[test]
fn a_misspelled_variable_is_a_fault() {
    for (name, meant) in [
        ("JETON_PUBLIC_LISTN", "JETON_PUBLIC_LISTEN"),
        ("JETON_PUBILC_LISTNE", "JETON_PUBLIC_LISTEN"),
        ("JETON_PUBLIC__LISTEN", "JETON_PUBLIC_LISTEN"),
        ("JETON_public_listen", "JETON_PUBLIC_LISTEN"),
        ("JETON_PROFILE_CRL", "JETON_PROFILES_CRL"),
        ("JETON_OPENVPN_PROTO", "JETON_OPENVPN_PROBE"),
        ("JETON_CLUSTER_PEER", "JETON_CLUSTER_PEERS"),
        ("JETON_PASSPHRAZE", "JETON_PASSPHRASE"),
    ] {
        let (config, faults) = parse_with(name);
        assert_eq!(faults, [format!("{name}: no setting has this name; did you mean {meant}?")]);
        assert_eq!(config.warnings, [""; 0]);
    }
}

#[test]
fn sign_in_needs_a_safe_issuer_and_well_formed_rules() {
    let https = "https://login.example.com/realm/";
    for (issuer, more, fault) in [
        (https, "users = ['group:a:b', 'domain:a.test', 'subject:1']", None),
        ("http://127.0.0.2:80", "", None),
        (https, "devices = 4000000000", Some("from 1 to 1000000")),
        (https, "certificate_days = 100001", Some("from 1 to 100000")),
        ("http://login.example.com", "", Some("only for this machine")),
        ("http://localhost@login.example.com", "", Some("only for this machine")),
        ("https://a.test/.well-known/openid-configuration", "", Some("must end before")),
        (https, "users = ['vpn']", Some("expected group:NAME")),
        (https, "users = ['group:']", Some("expected group:NAME")),
        (https, "users = ['domain:@a.test']", Some("expected group:NAME")),
        (https, "admins = ['domain:a.test']", Some("accepts only groups and subjects")),
        (https, "scopes = ['email']", Some("must contain")),
        (https, "devices = 0", Some("sign_in.devices")),
        (https, "[profiles]\nsource = 'directory'\nroot = 'x'", Some("for each device")),
    ] {
        let (config, faults) =
            parse(&format!("[sign_in]\nclient_id = 'a'\nissuer = '{issuer}'\n{more}"));
        match fault {
            Some(fault) => assert!(faults.concat().contains(fault), "{issuer} {more}: {faults:?}"),
            None => assert_eq!((faults, config.sign_in.unwrap().issuer), (vec![], issuer.into())),
        }
    }
    assert!(parse("[sign_in]\nusers = []").1.concat().contains("needs `sign_in.issuer`"));
}

#[test]
fn the_variable_of_the_peers_needs_a_secret_like_their_setting() {
    let environment = Environment::from_variables([("JETON_CLUSTER_PEERS".into(), "a:1".into())]);
    let text = "cluster.listen = '127.0.0.1:7443'";
    let (_, faults) = Config::parse(text, &environment, Path::new("jeton.toml"));
    let faults: Vec<_> = faults.iter().map(ToString::to_string).collect();
    assert_eq!(faults, ["JETON_CLUSTER_PEERS: `cluster.peers` needs `cluster.secret_file`"]);
}
