//! Each decision of the judgment, with the nearest case on its other side.

use std::sync::Arc;

use jeton_api::json::ways_in::{PkiObstacle, WayInKind};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{PkiDevice, PkiSerial};
use jeton_openvpn::findings::{
    CaKind, EasyRsaRecipe, FormerCa, MissingRows, ServerAdmission, ServerTrust, UnnamedServer,
};
use jeton_openvpn::pki::{OlderDetails, UnindexedCertificate};
use jeton_openvpn::server::{CrlVerify, Restart};

use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::{
    AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings, PkiRevoking,
};
use crate::access::decide::reasons::Reasons;

/// When mira's device was created.
const CREATED_AT: u64 = 1_000;

const NONE: [WayInKind; 0] = [];

fn serial(number: u8) -> PkiSerial {
    PkiSerial::from_bytes(&[number]).unwrap()
}

/// A server that trusts `pki` and refuses the certificates `revoked`.
fn server(name: &str, pki: &str, revoked: &[u8]) -> ServerAdmission {
    ServerAdmission {
        name: name.to_owned(),
        has_ca: true,
        trust: ServerTrust::of_pki(pki, revoked.iter().copied().map(serial)),
        ..ServerAdmission::default()
    }
}

/// Returns `server` after a `change` of what it trusts.
fn trusting(mut server: ServerAdmission, change: impl FnOnce(&mut ServerTrust)) -> ServerAdmission {
    change(&mut server.trust);
    server
}

fn facts(servers: impl Into<Vec<ServerAdmission>>) -> AccessFacts {
    AccessFacts { servers: servers.into(), knows_pki: true, ..AccessFacts::default() }
}

fn mira() -> Holdings {
    Holdings::new(UserName::new("mira").unwrap())
}

fn with_certificate(pki: Option<&str>, is_revoked: bool) -> Holdings {
    let held = HeldCertificate {
        serial: serial(1),
        not_after: UnixSeconds::default(),
        pki: pki.map(Into::into),
        is_revoked,
        is_requested: true,
        older: OlderDetails::default(),
        has_namesake: false,
    };
    Holdings { certificates: vec![held], ..mira() }
}

fn with_device() -> Holdings {
    let created_at = UnixSeconds::new(CREATED_AT);
    Holdings {
        devices: vec![HeldDevice { name: "mira.1".to_owned(), serial: serial(9), created_at }],
        ..mira()
    }
}

fn profile(number: u8) -> Option<HeldProfile> {
    Some(HeldProfile::Certificate {
        serial: serial(number),
        not_after: UnixSeconds::default(),
        fingerprint: "AA".to_owned(),
    })
}

fn former_ca(used_until: u64, is_revoked: bool, revoked: &[u8]) -> FormerCa {
    FormerCa {
        name: "old".to_owned(),
        used_until: UnixSeconds::new(used_until),
        revoked: revoked.iter().copied().map(serial).collect(),
        is_revoked,
        is_discarded: false,
    }
}

fn kinds(access: &Reasons) -> Vec<WayInKind> {
    access.open_ways.iter().map(|way| way.kind).collect()
}

fn has_doubt(access: &Reasons, words: &str) -> bool {
    access.doubts.iter().any(|doubt| doubt.text(&CommandLines::default()).contains(words))
}

#[test]
fn a_certificate_is_open_at_each_server_that_may_trust_its_pki() {
    let foreign = trusting(server("b", "/b", &[]), |it| it.add_unlisted("CA"));
    let without_ca = ServerAdmission { has_ca: false, ..server("b", "/a", &[]) };
    for (servers, open_at) in [
        (vec![server("a", "/a", &[1])], None),
        (vec![server("a", "/a", &[2])], Some("a")),
        (vec![server("a", "/a", &[]), server("b", "/a", &[])], Some("a and b")),
        (vec![server("a", "/a", &[1]), server("b", "/a", &[])], Some("b")),
        (vec![server("a", "/a", &[1]), server("b", "/b", &[])], None),
        (vec![server("a", "/a", &[]), server("b", "/b", &[1])], Some("a")),
        (vec![server("a", "/a", &[1]), foreign], Some("b")),
        (vec![server("a", "/a", &[1]), without_ca], None),
        // No server is known to trust the PKI, so any may.
        (vec![server("b", "/b", &[])], Some("b")),
    ] {
        let access = facts(servers.clone()).judge(&with_certificate(Some("/a"), true));
        let found = access.open_ways.first().map(|way| way.cause.split_once("reached ").unwrap().1);
        assert_eq!(found, open_at, "{servers:?}");
    }
}

/// Both PKIs count their serial numbers from 01.
#[test]
fn only_the_crl_of_its_own_pki_revokes_a_certificate_at_a_server_with_two() {
    for (in_old, in_new, pki, is_open) in [
        (&[1][..], &[][..], Some("/old"), false),
        (&[1], &[], Some("/new"), true),
        (&[], &[1], Some("/new"), false),
        (&[], &[1], Some("/old"), true),
        (&[1], &[], None, true),
        (&[1], &[1], None, false),
    ] {
        let mut both = server("a", "/old", in_old);
        both.trust.add_pki("/new", in_new.iter().copied().map(serial));
        let access = facts([both]).judge(&with_certificate(pki, true));
        assert_eq!(access.can_connect(), is_open, "{in_old:?} {in_new:?} {pki:?}");
        assert_eq!(access.doubts, []);
    }
}

#[test]
fn offers_no_easy_rsa_command_for_another_pki_of_the_server() {
    let both = trusting(with_missing_rows("/old", 0), |it| it.add_pki("/new", []));
    for (pki, has_easy_rsa) in [("/old", true), ("/new", false)] {
        let ways = facts([both.clone()]).judge(&with_certificate(Some(pki), false)).open_ways;
        assert_eq!(ways[0].remedy.contains("cd /old"), has_easy_rsa, "{ways:?}");
    }
}

#[test]
fn the_servers_decide_about_a_certificate_and_else_the_index() {
    for (servers, is_revoked, is_open) in [
        (vec![], false, true),
        (vec![], true, false),
        (vec![server("a", "/a", &[])], false, true),
        (vec![server("a", "/a", &[1])], false, false),
    ] {
        let access = facts(servers).judge(&with_certificate(Some("/a"), is_revoked));
        let found = access
            .open_ways
            .iter()
            .map(|way| (way.kind, way.serial, way.cause.contains("still has")));
        let expected = is_open.then_some((WayInKind::PkiCertificate, Some(serial(1)), true));
        assert_eq!(found.collect::<Vec<_>>(), expected.as_slice(), "{access:?}");
    }
}

#[test]
fn a_certificate_that_no_index_lists_is_open_unless_it_is_refused() {
    let in_profile = Holdings { profile: profile(1), ..mira() };
    let without_pki = trusting(server("a", "/a", &[1]), |it| it.cas[0].kind = CaKind::Unlisted);
    for holdings in [in_profile, with_certificate(None, false)] {
        for (servers, can_revoke_downloads, is_open) in [
            (vec![], false, true),
            (vec![], true, false),
            (vec![server("a", "/a", &[])], true, true),
            (vec![server("a", "/a", &[1])], false, false),
            (vec![without_pki.clone(), server("b", "/b", &[])], true, true),
        ] {
            let facts = AccessFacts { can_revoke_downloads, ..facts(servers) };
            let expected = is_open.then_some(WayInKind::Profile);
            assert_eq!(kinds(&facts.judge(&holdings)), expected.as_slice(), "{facts:?}");
        }
    }
}

#[test]
fn the_certificate_of_a_profile_is_one_way_in_if_the_index_lists_it() {
    let facts = facts([server("a", "/a", &[])]);
    let judge =
        |number| {
            kinds(&facts.judge(&Holdings {
                profile: profile(number),
                ..with_certificate(Some("/a"), false)
            }))
        };
    assert_eq!(judge(1), [WayInKind::PkiCertificate]);
    assert_eq!(judge(2), [WayInKind::PkiCertificate, WayInKind::Profile]);
}

#[test]
fn judges_only_the_wanted_certificates() {
    let former = former_ca(CREATED_AT, false, &[]);
    let facts = facts([trusting(server("a", "/a", &[]), |it| it.add_former(former))]);
    let holdings =
        Holdings { devices: with_device().devices, ..with_certificate(Some("/a"), false) };
    for (number, expected) in
        [(1, Some(WayInKind::PkiCertificate)), (9, Some(WayInKind::FormerCa)), (2, None)]
    {
        let ways = facts.certificate_ways(&holdings, |held| held == serial(number));
        assert_eq!(ways.iter().map(|way| way.kind).collect::<Vec<_>>(), expected.as_slice());
    }
}

#[test]
fn a_former_ca_vouches_for_the_devices_of_its_time_that_it_has_not_revoked() {
    for (ca, has_ca, is_open, doubt) in [
        (former_ca(CREATED_AT, false, &[]), true, true, Some("still trusts")),
        (former_ca(CREATED_AT - 1, false, &[]), true, false, Some("still trusts")),
        (former_ca(CREATED_AT, false, &[9]), true, false, Some("still trusts")),
        (former_ca(CREATED_AT, false, &[]), false, false, None),
        (former_ca(CREATED_AT, true, &[]), true, false, Some("if you ever renewed")),
        (former_ca(CREATED_AT - 1, true, &[]), true, false, None),
        (former_ca(CREATED_AT, true, &[9]), true, false, None),
        (former_ca(CREATED_AT, true, &[]), false, false, None),
    ] {
        let server =
            ServerAdmission { has_ca, ..trusting(server("a", "/a", &[]), |it| it.add_former(ca)) };
        let access = facts([server.clone()]).judge(&with_device());
        assert_eq!(kinds(&access), is_open.then_some(WayInKind::FormerCa).as_slice(), "{server:?}");
        assert_eq!(access.doubts.len(), usize::from(doubt.is_some()), "{server:?}");
        assert!(doubt.is_none_or(|words| has_doubt(&access, words)), "{server:?}");
    }
}

#[test]
fn doubts_a_device_that_is_older_than_the_ca_unless_each_server_knows_its_issuer() {
    let knowing = |ends: &[u64]| {
        trusting(server("a", "/a", &[]), |trust| {
            ends.iter().for_each(|end| trust.add_former(former_ca(*end, true, &[9])));
        })
    };
    let later = Some(CREATED_AT + 1);
    for (ca_since, servers, is_doubted) in [
        (None, vec![], false),
        (Some(CREATED_AT), vec![], false),
        (later, vec![], true),
        (later, vec![knowing(&[])], true),
        (later, vec![knowing(&[CREATED_AT - 1])], true),
        (later, vec![knowing(&[CREATED_AT])], false),
        (later, vec![knowing(&[CREATED_AT - 1, CREATED_AT])], false),
        (later, vec![knowing(&[CREATED_AT]), knowing(&[])], true),
        (later, vec![ServerAdmission { has_ca: false, ..knowing(&[]) }], false),
    ] {
        let facts = AccessFacts { ca_since: ca_since.map(UnixSeconds::new), ..facts(servers) };
        assert_eq!(has_doubt(&facts.judge(&with_device()), "older than"), is_doubted, "{facts:?}");
    }
}

#[test]
fn a_password_is_open_until_the_administrator_has_closed_it() {
    let plain = server("a", "/a", &[]);
    let optional = ServerAdmission { password_line: Some("b:9".to_owned()), ..plain.clone() };
    for (servers, is_opaque, can_revoke_downloads, is_open) in [
        (vec![plain.clone(), optional], false, true, true),
        (vec![plain], true, false, false),
        (vec![], true, false, true),
        (vec![], true, true, false),
        (vec![], false, false, false),
    ] {
        let facts = AccessFacts { can_revoke_downloads, ..facts(servers) };
        let holdings = Holdings { profile: is_opaque.then_some(HeldProfile::Opaque), ..mira() };
        let access = facts.judge(&holdings);
        assert_eq!(kinds(&access), is_open.then_some(WayInKind::Password).as_slice(), "{facts:?}");
        assert_eq!(has_doubt(&access, "finds no certificate"), is_opaque, "{facts:?}");

        let closed = facts.judge(&Holdings { is_password_closed: true, ..holdings });
        assert!(closed.open_ways.is_empty() && closed.doubts.is_empty(), "{facts:?}");
    }
}

#[test]
fn a_fingerprint_is_the_users_by_its_owner_or_by_the_profile() {
    for (listed, owner, has_profile, is_open) in [
        ("BB", "mira", false, true),
        ("BB", "olga", false, false),
        ("BB", "olga", true, false),
        ("AA", "olga", true, true),
        ("AA", "olga", false, false),
    ] {
        let mut server = ServerAdmission::default();
        server.fingerprints.insert(listed.to_owned(), "/server.conf".into());
        server.files.fingerprint_owners.insert(listed.to_owned(), [owner.to_owned()].into());
        let holdings = Holdings { profile: profile(1).filter(|_| has_profile), ..mira() };
        let access = facts([ServerAdmission::default(), server]).judge(&holdings);
        assert_eq!(
            kinds(&access),
            is_open.then_some(WayInKind::Fingerprint).as_slice(),
            "{listed} {owner}"
        );
        assert!(
            access.open_ways.iter().all(|way| way.remedy.contains(&format!("s/{listed}/00:00")))
        );
    }
}

#[test]
fn doubts_what_it_cannot_see_at_a_server() {
    let restart: fn(&mut AccessFacts) = |facts| facts.servers[1].restart = Restart::Unknown;
    for (change, words, needs_ca) in [
        (restart, "until it is restarted", false),
        (|facts| facts.servers[1].files.unverified_fingerprints = 1, "1 fingerprint", false),
        (|facts| facts.servers[1].token_line = Some("b:9".to_owned()), "session token", false),
        (
            |facts| facts.blind_spots.push(Doubt::ServerUnreadable("unreadable".to_owned())),
            "unreadable",
            false,
        ),
        (|facts| facts.former_server_mark = Some("/etc/mark".into()), "rm -f /etc/mark", false),
        (|facts| facts.servers[1].trust.add_unlisted("X"), "trusts the CA X", true),
        (|facts| facts.knows_pki = false, "in the PKI of b", true),
    ] {
        for has_ca in [true, false] {
            let first = trusting(server("a", "", &[]), |it| it.cas.clear());
            let mut facts = facts([first, ServerAdmission { has_ca, ..server("b", "/b", &[]) }]);
            assert_eq!(facts.judge(&mira()).doubts, []);

            change(&mut facts);
            let access = facts.judge(&mira());
            assert_eq!(kinds(&access), NONE);
            assert_eq!(access.doubts.len(), usize::from(has_ca || !needs_ca), "{words}");
            assert_eq!(has_doubt(&access, words), has_ca || !needs_ca, "{words}");
        }
    }
}

#[test]
fn says_that_the_pki_has_no_valid_certificate_only_if_it_knows_the_pki() {
    for (knows_pki, is_revoked, expected) in [
        (true, false, Some(true)),
        (false, false, Some(true)),
        (true, true, Some(false)),
        (false, true, None),
    ] {
        let facts = AccessFacts { knows_pki, ..AccessFacts::default() };
        assert_eq!(
            facts.judge(&with_certificate(Some("/a"), is_revoked)).pki_certificate,
            expected
        );
    }
}

#[test]
fn a_certificate_is_about_to_close_only_if_nothing_is_in_the_way() {
    let obstacle = |number| PkiObstacle {
        needs_passphrase: false,
        serials: vec![serial(number)],
        cause: String::new(),
        needs_approval: true,
    };
    let locked = PkiObstacle { needs_approval: false, needs_passphrase: true, ..obstacle(1) };
    for (obstacles, is_requested, prerequisite, is_revoked, closing, remedy) in [
        (vec![obstacle(2)], true, None, false, true, "as root, run `jeton device revoke 01`"),
        (vec![obstacle(1)], true, None, false, false, "as root, run `jeton enforce approve --yes`"),
        (vec![obstacle(1)], false, None, false, false, "as root, run `jeton device revoke 01`"),
        (vec![], true, Some("X"), false, false, "as root, run `jeton device revoke 01`; then X"),
        (vec![], true, Some("X"), true, false, "X"),
        (vec![locked], true, None, false, false, "as root, run `jeton device revoke 01`"),
    ] {
        let crl_prerequisite = prerequisite.map(str::to_owned);
        let mut facts = facts([ServerAdmission { crl_prerequisite, ..server("a", "/a", &[]) }]);
        facts.revoking = PkiRevoking::Running(obstacles);
        let mut holdings = with_certificate(Some("/a"), is_revoked);
        holdings.certificates[0].is_requested = is_requested;

        let way = facts.judge(&holdings).open_ways.remove(0);
        assert_eq!((way.closing, way.remedy.as_str()), (closing, remedy));
    }
}

#[test]
fn a_certificate_without_an_entry_is_open_unless_each_server_refuses_it() {
    let not_after = UnixSeconds::new(1_800_000_000);
    let certificate = PkiDevice { serial: serial(1), user: mira().user, not_after };
    let file = UnindexedCertificate {
        certificate,
        pki: "/a".into(),
        file: "/a/01.pem".into(),
        older: OlderDetails::default(),
    };
    let holdings = Holdings { unindexed: vec![file], ..mira() };
    for (servers, is_open) in [
        (vec![], true),
        (vec![server("a", "/a", &[1])], false),
        (vec![server("a", "/a", &[1]), server("b", "/a", &[])], true),
    ] {
        let expected = is_open.then_some(WayInKind::Profile);
        assert_eq!(kinds(&facts(servers).judge(&holdings)), expected.as_slice());
    }
}

#[test]
fn a_server_without_a_setting_is_open_only_for_a_wanted_certificate_that_it_admits() {
    let unnamed =
        UnnamedServer { refuses_only: Some([serial(1)].into()), ..UnnamedServer::default() };
    let facts = AccessFacts { unnamed: vec![unnamed], ..facts([server("a", "/a", &[1])]) };
    let holdings =
        Holdings { devices: with_device().devices, ..with_certificate(Some("/a"), true) };
    for (number, ways) in [(1, 0), (9, 1)] {
        assert_eq!(facts.certificate_ways(&holdings, |held| held == serial(number)).len(), ways);
    }
}

#[test]
fn doubts_a_crl_only_for_a_blind_spot_or_a_server_that_needs_a_restart() {
    let mut facts = facts([server("a", "/a", &[])]);
    assert_eq!(facts.pki_doubts().count(), 0);
    facts.servers[0].restart = Restart::Unknown;
    facts.blind_spots.push(Doubt::ServerUnreadable("unreadable".to_owned()));
    assert_eq!(facts.pki_doubts().count(), 2);
}

#[test]
fn doubts_an_unknown_certificate_only_where_nothing_else_explains_the_tunnel() {
    let plain = server("a", "/a", &[]);
    let optional = ServerAdmission { password_line: Some("a:9".to_owned()), ..plain.clone() };
    let fingerprints = ServerAdmission { has_ca: false, ..plain.clone() };
    let without_pki = AccessFacts { knows_pki: false, ..facts([plain.clone()]) };
    let usual = || facts([plain.clone()]);
    for (case, facts, holdings, is_doubted) in [
        ("a device from jeton", usual(), with_device(), true),
        ("a profile of her own", usual(), Holdings { profile: profile(1), ..mira() }, false),
        ("a password is enough", facts([plain.clone(), optional]), mira(), false),
        ("a fingerprint is enough", facts([fingerprints]), mira(), false),
        ("no PKI is known", without_pki, mira(), false),
    ] {
        assert_eq!(facts.unknown_certificate_doubt(&holdings).is_some(), is_doubted, "{case}");
    }
}

#[test]
fn offers_easy_rsa_only_if_the_name_stands_for_one_valid_certificate_of_that_pki() {
    let mut facts = facts([server("a", "/a", &[])]);
    facts.servers[0].trust.pki_mut().easy_rsa = Some(EasyRsaRecipe {
        enter: "cd /a".to_owned(),
        call: "./easyrsa".to_owned(),
        finish: Vec::new(),
        issued: Arc::new(["mira".to_owned()].into()),
    });
    for (pki, is_revoked, expected) in
        [("/a", false, false), ("/a", true, true), ("/b", false, true)]
    {
        let mut holdings = with_certificate(Some("/a"), false);
        let second = with_certificate(Some(pki), is_revoked).certificates.remove(0);
        holdings.certificates.push(HeldCertificate { serial: serial(2), ..second });
        let remedy = facts.judge(&holdings).open_ways.remove(0).remedy;
        assert_eq!(remedy.contains("./easyrsa revoke mira"), expected, "{remedy}");
    }
}

/// A server that reads a CRL file, and for whose `pki` easy-rsa can revoke mira. The index of that PKI
/// is missing `count` of the server's revocations.
fn with_missing_rows(pki: &str, count: usize) -> ServerAdmission {
    let mut server =
        ServerAdmission { crl: Some(CrlVerify::File("/x.pem".into())), ..server("a", pki, &[]) };
    server.trust.pki_mut().missing_rows =
        (count > 0).then(|| MissingRows { pki: pki.into(), count });
    server.trust.pki_mut().easy_rsa = Some(EasyRsaRecipe {
        enter: format!("cd {pki}"),
        call: "./easyrsa".to_owned(),
        finish: vec!["gen-crl".to_owned()],
        issued: Arc::new(["mira".to_owned()].into()),
    });
    server
}

#[test]
fn offers_no_easy_rsa_command_that_undoes_a_revocation_or_revokes_a_server() {
    const OWN: &str = "JETON_OPENVPN_REVOKE_IN_PKI=true jeton device revoke 01";
    const REVOKE: &str = "cd /a && ./easyrsa revoke mira && gen-crl";
    let healthy = || with_missing_rows("/a", 0);
    let refusing = |pki| trusting(with_missing_rows(pki, 1), |it| it.revoke(serial(1)));
    let named = |name: &str| ServerAdmission { own_names: vec![name.to_owned()], ..healthy() };
    for (case, servers, is_revoked, command) in [
        ("healthy", vec![named("gateway")], false, REVOKE),
        ("missing rows", vec![with_missing_rows("/a", 1)], false, OWN),
        ("missing rows, and only the CRL is needed", vec![with_missing_rows("/a", 1)], true, OWN),
        ("missing rows at a server that refuses her", vec![healthy(), refusing("/a")], false, OWN),
        ("missing rows in another PKI", vec![healthy(), refusing("/b")], false, REVOKE),
        ("a server has her name", vec![named("gateway"), named("mira")], false, OWN),
        ("the same, but only the CRL is needed", vec![named("mira")], true, "cd /a && gen-crl"),
    ] {
        let ways = facts(servers).judge(&with_certificate(Some("/a"), is_revoked)).open_ways;
        assert_eq!(ways[0].remedy, format!("as root, run `{command}`"), "{case}");
    }
}

#[test]
fn warns_before_the_steps_by_hand_if_their_crl_undoes_a_revocation() {
    const WARNING: &str = "A CRL of /a would let up to 2 revoked certificates back in. If /a is a \
                           copy, revoke in the original and install its CRL. Otherwise, first put \
                           the revoked rows back into index.txt, and then ";
    let missing = |count| with_missing_rows("/a", count);
    let directory =
        || ServerAdmission { crl: Some(CrlVerify::Directory("/x".into())), ..missing(2) };
    for (case, servers, pki, warning) in [
        ("one server", vec![missing(2)], "/a", WARNING),
        ("several servers", vec![missing(1), missing(2), missing(0)], "/a", WARNING),
        ("the steps are about the original", vec![missing(2)], "/original", ""),
        ("the steps make no CRL", vec![directory()], "/a", ""),
        ("they make one for another server", vec![directory(), missing(2)], "/a", WARNING),
    ] {
        let facts = AccessFacts { refused: [serial(1)].into(), ..facts(servers) };
        let remedy = facts.judge(&with_certificate(Some(pki), false)).open_ways.remove(0).remedy;
        assert!(
            remedy.starts_with(&format!("{warning}revoke the certificate")),
            "{case}: {remedy}"
        );
    }
}

#[test]
fn the_steps_by_hand_name_the_place_that_each_server_reads() {
    const REVOKE: &str = "revoke the certificate 01 with the tools of the PKI in /a; then ";
    const FILE: &str = "with `jeton crl install FILE --openvpn /a.conf`";
    const YEARS: &str =
        ". Make the CRL valid for years, because OpenVPN refuses everyone once it expires";
    let file = || Some(CrlVerify::File("/x.pem".into()));
    let directory = Some(CrlVerify::Directory("/revoked".into()));
    for (crls, is_revoked, expected) in [
        (
            vec![file(), file()],
            false,
            format!("{REVOKE}install a new CRL of that PKI {FILE}{YEARS}"),
        ),
        (vec![file()], true, format!("install a new CRL of the PKI in /a {FILE}{YEARS}")),
        (vec![directory], false, format!("{REVOKE}create the empty file /revoked/1")),
        (
            vec![None],
            false,
            format!("{REVOKE}create a new CRL of that PKI{YEARS}; then add a line"),
        ),
        (vec![], false, format!("{REVOKE}give a new CRL of that PKI to the VPN server{YEARS}")),
    ] {
        let mut facts = AccessFacts { refused: [serial(1)].into(), ..facts([]) };
        for crl in crls {
            let crl_prerequisite = crl.is_none().then(|| "add a line".to_owned());
            let (file, base) = ("/a.conf".into(), server("a", "/a", &[]));
            facts.servers.push(ServerAdmission { file, crl, crl_prerequisite, ..base });
        }
        let ways = facts.judge(&with_certificate(Some("/a"), is_revoked)).open_ways;
        assert_eq!(ways[0].remedy, expected);
    }
}

#[test]
fn offers_no_command_that_needs_a_missing_key() {
    let crl = Some(CrlVerify::File("/x.pem".into()));
    let keyless = trusting(ServerAdmission { crl, ..server("a", "/a", &[]) }, |it| {
        it.pki_mut().lacks_ca_key = true;
    });
    let ways = facts([keyless]).judge(&with_certificate(Some("/a"), false)).open_ways;
    let expected = "revoke the certificate 01 with the tools of its PKI on the machine with the \
                    CA's key, which is not in /a; then install a new CRL";
    assert!(ways[0].remedy.starts_with(expected), "{}", ways[0].remedy);
}

#[test]
fn leaves_a_deleted_row_to_root_only_if_root_will_put_it_back() {
    const REVOKED: &str = "/a/revoked/certs_by_serial/01.crt";
    let running = || PkiRevoking::Running(Vec::new());
    let obstacle =
        PkiObstacle { serials: vec![serial(1)], cause: "no key".into(), ..PkiObstacle::default() };
    // The last column is whether the way is closing, and `None` if the row must be added by hand.
    for (file, revoking, has_crl, expected) in [
        (REVOKED, running(), true, Some(true)),
        (REVOKED, PkiRevoking::Silent, true, Some(false)),
        (REVOKED, PkiRevoking::Off, true, None),
        (REVOKED, PkiRevoking::Running(vec![obstacle]), true, None),
        (REVOKED, running(), false, None),
        ("/a/issued/mira.crt", running(), true, None),
    ] {
        let not_after = UnixSeconds::new(1_800_000_000);
        let certificate = PkiDevice { serial: serial(1), user: mira().user, not_after };
        let file = UnindexedCertificate {
            certificate,
            pki: "/a".into(),
            file: file.into(),
            older: OlderDetails::default(),
        };
        let crl_prerequisite = (!has_crl).then(|| "add `crl-verify`".to_owned());
        let server = ServerAdmission { crl_prerequisite, ..server("a", "/a", &[]) };
        let facts = AccessFacts { revoking, ..facts([server]) };

        let holdings = Holdings { unindexed: vec![file], ..mira() };
        let way = facts.judge(&holdings).open_ways.remove(0);
        assert_eq!(way.serial.map(|_| way.closing), expected, "{way:?}");
        assert_eq!(way.remedy.contains("printf"), expected.is_none(), "{way:?}");

        // Once a command has failed, only a running `jeton enforce` may still put the row back.
        let facts = AccessFacts { refused: [serial(1)].into(), ..facts };
        let way = facts.judge(&holdings).open_ways.remove(0);
        assert_eq!(way.remedy.contains("printf"), expected != Some(true), "{way:?}");
    }
}
