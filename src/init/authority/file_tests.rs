//! Renewing a CA, and the files that a renewal must not lose.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_redeem::ca::{self, NewAuthority};

use super::files::AuthorityFiles;
use super::parent::Parent;
use super::renewal;
use crate::test_machine::{DAY_S, ISSUE, Machine, NOW, assert_has};

const fn day(number: u64) -> UnixSeconds {
    NOW.plus(number * DAY_S)
}

fn files(machine: &Machine) -> AuthorityFiles {
    let [dir, certificate, key] = ["ca", "ca/ca.crt", "ca/ca.key"].map(|name| machine.path(name));
    AuthorityFiles { dir, certificate, key, config: None }
}

fn open_parent(machine: &Machine, pki: &str) -> Result<Parent, Failure> {
    Parent::open(&machine.path(pki), None, &Passphrase::none(), NOW)
}

/// Returns a machine whose CA ends on day 10, below a PKI that ends on the day `parent_ends`.
fn below_pki(parent_ends: u64) -> Machine {
    let machine = Machine::new();
    let root = machine.root_ca("pki", parent_ends);
    machine.write_ca("ca", &NewAuthority::under(&root, "jeton", NOW, day(10)).unwrap());
    machine
}

fn renew(
    machine: &Machine,
    pki: Option<&str>,
    now: UnixSeconds,
    until: UnixSeconds,
) -> Result<PathBuf, String> {
    let files = files(machine);
    let parent = pki.map(|pki| open_parent(machine, pki).unwrap());
    let old = files.chain().unwrap();
    let renewed = renewal::renew(&files, &old, parent.as_ref(), &Passphrase::none(), now, until);
    renewed.map(|(_, kept)| kept).map_err(|failure| failure.to_string())
}

fn end(machine: &Machine) -> UnixSeconds {
    files(machine).chain().unwrap().validity().1
}

#[test]
fn renews_a_root_only_to_a_later_end_even_after_its_end() {
    let machine = Machine::new();
    machine.root_ca("ca", 10);
    machine.chmod("ca/ca.crt", 0o640);
    let old = machine.read("ca/ca.crt");
    let first_end = end(&machine);
    assert_has(&renew(&machine, None, NOW, day(10)).unwrap_err(), "choose more --days");
    assert_eq!(machine.read("ca/ca.crt"), old);

    let kept = renew(&machine, None, NOW, day(10).plus(1)).unwrap();
    assert_eq!((std::fs::read_to_string(kept).unwrap(), end(&machine)), (old, first_end.plus(1)));
    assert_eq!(machine.mode("ca/ca.crt"), 0o640);
    renew(&machine, None, day(20), day(30)).unwrap();
}

#[test]
fn renews_a_ca_only_with_its_own_parent_while_that_lasts_longer() {
    for (parent_ends, pki, refusal) in [
        (30, Some("pki"), None),
        (30, None, Some("name its PKI with --parent")),
        (30, Some("other"), Some("name the PKI of that CA")),
        (10, Some("pki"), Some("renew the parent first")),
    ] {
        let machine = below_pki(parent_ends);
        machine.root_ca("other", 30);
        let before = end(&machine);
        let result = renew(&machine, pki, NOW, day(20));
        assert_eq!(end(&machine) > before, refusal.is_none(), "{result:?}");
        assert!(refusal.is_none_or(|words| result.unwrap_err().contains(words)), "{refusal:?}");
    }
}

#[test]
fn makes_no_ca_of_a_clients_certificate() {
    let machine = Machine::with_server();
    let chain = machine.read("vpn/pki/issued/alice.crt") + &machine.read("vpn/pki/ca.crt");
    machine.write("ca/ca.crt", &chain);
    assert_has(&renew(&machine, None, NOW, day(20)).unwrap_err(), "name the ca.crt of the PKI");
}

#[test]
fn replaces_no_file_that_also_has_a_private_key() {
    let machine = Machine::new();
    machine.root_ca("ca", 10);
    machine.append("ca/ca.crt", &machine.read("ca/ca.key"));
    assert_has(&renew(&machine, None, NOW, day(20)).unwrap_err(), "also has a private key");
}

#[test]
fn keeps_the_old_certificate_under_a_name_without_other_content() {
    for is_same in [true, false] {
        let machine = Machine::new();
        machine.root_ca("ca", 10);
        let name = format!("ca/ca-{}", files(&machine).chain().unwrap().serial());
        let earlier = if is_same { machine.read("ca/ca.crt") } else { "precious".to_owned() };
        machine.write(&format!("{name}.crt"), &earlier);

        let expected = if is_same { format!("{name}.crt") } else { format!("{name}-2.crt") };
        assert_eq!(renew(&machine, None, NOW, day(20)), Ok(machine.path(&expected)));
        assert_eq!(machine.read(&format!("{name}.crt")), earlier);
    }
}

#[test]
fn writes_through_a_link_only_if_no_other_user_can_change_it() {
    for (mode, is_renewed) in [(0o755, true), (0o757, false)] {
        let machine = Machine::new();
        machine.root_ca("ca", 10);
        machine.write("open/ca.crt", &machine.read("ca/ca.crt"));
        machine.remove("ca/ca.crt");
        machine.link("ca/ca.crt", "../open/ca.crt");
        machine.chmod("open", mode);

        assert_eq!(renew(&machine, None, NOW, day(20)).is_ok(), is_renewed);
        assert_eq!(end(&machine) > day(15), is_renewed);
        assert!(machine.path("ca/ca.crt").is_symlink());
    }
}

#[test]
fn replaces_and_removes_only_its_own_request() {
    let machine = below_pki(30);
    let files = files(&machine);
    let chain = files.chain().unwrap();
    let request = || renewal::request(&files, &chain, &Passphrase::none());

    let foreign = NewAuthority::requested("other").unwrap().certificates;
    machine.write("ca/ca.csr", &foreign);
    assert_has(request().unwrap_err().reason(), "is not a request of this CA");
    files.remove_request(&chain);
    assert_eq!(machine.read("ca/ca.csr"), foreign);

    machine.remove("ca/ca.csr");
    request().unwrap();
    request().unwrap();
    machine.root_ca("other", 30);
    std::fs::rename(machine.path("other/ca.key"), &files.key).unwrap();
    assert_has(request().unwrap_err().hint(), "the right key");
}

#[test]
fn installs_only_an_answer_for_its_own_key() {
    for is_renewal in [true, false] {
        let machine = below_pki(30);
        let files = files(&machine);
        renewal::request(&files, &files.chain().unwrap(), &Passphrase::none()).unwrap();
        let root = open_parent(&machine, "pki").unwrap().authority;
        let answer = ca::sign_request(&root, &machine.read("ca/ca.csr"), NOW, day(20)).unwrap();
        let foreign = NewAuthority::under(&root, "jeton", NOW, day(20)).unwrap().certificates;
        if !is_renewal {
            machine.remove("ca/ca.crt");
        }

        let install = |pem: &str| {
            renewal::install(&files, &[machine.write("answer", pem)], &Passphrase::none(), NOW)
        };
        install(&foreign).unwrap_err();
        assert!(machine.path("ca/ca.csr").exists());
        assert_eq!(install(&answer).unwrap().contains("The old certificate"), is_renewal);
        assert!(end(&machine) > day(15) && !machine.path("ca/ca.csr").exists());
    }
}

#[test]
fn says_which_file_of_the_parent_is_missing() {
    let machine = Machine::new();
    machine.root_ca("pki", 10);
    std::fs::rename(machine.path("pki/ca.key"), machine.path("named.key")).unwrap();
    let reason = |pki| open_parent(&machine, pki).err().unwrap().reason().to_owned();
    assert_has(&reason(""), "ca.crt is missing");
    assert_has(&reason("pki"), "private/ca.key is missing");
    assert_has(&reason("pki/ca.crt"), "no private key next to");
    let key = machine.path("named.key");
    assert!(Parent::open(&machine.path("pki"), Some(&key), &Passphrase::none(), NOW).is_ok());
}

#[test]
fn takes_the_named_directory_before_the_configured_ca() {
    let machine = Machine::new();
    let config = machine.write("node/jeton.toml", &ISSUE.replace("ca/ca.", "own/office."));
    let find = |dir: Option<&str>| {
        let files =
            AuthorityFiles::find(dir.map(|dir| machine.path(dir)).as_deref(), Some(&config));
        files.map(|files| [files.dir, files.certificate, files.key]).unwrap()
    };
    let paths = |names: [&str; 3]| names.map(|name| machine.path(name));
    assert_eq!(find(None), paths(["node/own", "node/own/office.crt", "node/own/office.key"]));
    assert_eq!(find(Some("x")), paths(["x", "x/ca.crt", "x/ca.key"]));
    let new = AuthorityFiles::for_new_ca(None, Some(&config)).unwrap();
    assert_eq!(new.dir, machine.path("node/ca"));
}
