//! Which servers count on a machine.

use std::assert_matches;
use std::collections::BTreeSet;

use jeton_ledger::NodeId;
use jeton_openvpn::findings::UnnamedServer;

use super::scene::Scene;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::AccessFacts;
use crate::enforce::coordinator::ServerRun;
use crate::people::test_support::Office;

#[test]
fn an_unnamed_server_counts_unless_it_reports_or_is_ignored() {
    let (ours, other) = (Some("a"), Some("b"));
    // The processes of the servers that report, and of the unnamed one.
    for (has_named, reported, process, is_ignored, has_own_crl, counts) in [
        (true, &[][..], ours, false, false, true),
        (true, &[ours], ours, false, false, true),
        (true, &[other], ours, true, false, false),
        (true, &[other], ours, true, true, true),
        (false, &[other], ours, false, false, true),
        (false, &[None], None, false, false, true),
        (false, &[other, ours], ours, false, true, false),
        (false, &[], ours, false, true, false),
    ] {
        let server = UnnamedServer {
            process: process.map(str::to_owned),
            refuses_only: has_own_crl.then(BTreeSet::new),
            ..UnnamedServer::default()
        };
        let mut facts = AccessFacts {
            unnamed: vec![server],
            blind_spots: Vec::from_iter((!has_named).then_some(Doubt::NoServer)),
            ignore: Vec::from_iter(is_ignored.then(|| "server-not-named".to_owned())),
            ..AccessFacts::default()
        };
        let run =
            |it: &Option<&str>| ServerRun { process: it.map(str::to_owned), ..Default::default() };
        facts.sift_unnamed(&reported.iter().map(run).collect::<Vec<_>>());
        assert_eq!(facts.unnamed.len(), usize::from(counts), "{facts:?} {reported:?}");
    }
}

#[test]
fn a_server_on_another_machine_is_a_doubt_unless_its_node_speaks_for_it() {
    let at_node = "0000000000000002/server.conf";
    let elsewhere = |server: &str| Doubt::ServerElsewhere { server: server.to_owned() };
    for (server, covered, expected) in [
        (at_node, 2, vec![]),
        (at_node, 3, vec![elsewhere(at_node)]),
        ("far/server.conf", 2, vec![elsewhere("far/server.conf")]),
    ] {
        let mut facts =
            AccessFacts { blind_spots: vec![Doubt::NoServer], ..AccessFacts::default() };
        facts.add_servers_elsewhere(vec![server.to_owned()], &[NodeId(covered)].into());
        assert_eq!(facts.blind_spots, expected);
    }
}

#[test]
fn knows_the_pki_only_if_it_has_read_one_and_failed_to_read_none() {
    let office = Office::new();
    let mut unreadable = office.index.clone();
    unreadable.doubt = Some("why".to_owned());
    for (pkis, knows_pki, doubts) in [
        (vec![], false, 0),
        (vec![office.index.clone()], true, 0),
        (vec![office.index.clone(), unreadable], false, 1),
    ] {
        let mut facts = AccessFacts::default();
        facts.add_pkis(&office.view_with(&pkis));
        assert_eq!((facts.knows_pki, facts.blind_spots.len()), (knows_pki, doubts));
    }
}

#[test]
fn a_pki_that_a_server_does_not_trust_explains_none_of_its_cas() {
    let mut scene = Scene::after(|it| it.facts.servers[0].trust.add_unlisted("CA"));
    scene.facts.add_pkis(&scene.office.view());
    assert_matches!(scene.case("mira").reasons.doubts[..], [Doubt::OtherCa { .. }]);
}

#[test]
fn a_pki_that_a_server_trusts_and_the_view_lacks_is_a_doubt() {
    let mut scene = Scene::after(|it| it.facts.servers[0].trust.add_pki("/branch/pki", []));
    scene.facts.add_pkis(&scene.office.view());
    assert_matches!(scene.case("mira").reasons.doubts[..], [Doubt::PkiNotListed { .. }]);
}
