//! The thread that follows the node's requests, and the tunnels of revoked certificates.

use std::cell::RefCell;
use std::{assert_matches, fs};

use jeton_api::json::ways_in::{PkiQuery, PkiRequests};
use jeton_core::token::UserName;
use jeton_ledger::{PkiDevice, RevocationPosition};
use jeton_openvpn::management::ManagementError;
use jeton_openvpn::server::ManagementSettings;
use tokio_util::sync::CancellationToken;

use super::{Machine, numbers};
use crate::enforce::pki::{PkiOutcome, PkiService, disconnect_users};
use crate::enforce::tests::management::FakeManagement;
use crate::enforce::tests::site::{NOW, serial};

fn with_socket(machine: &Machine, lines: &str) -> FakeManagement {
    let socket = machine.site.path("socket");
    let lines = format!("crl-verify crl.pem\nmanagement {} unix\n{lines}", socket.display());
    machine.site.server("server", &machine.pki, &lines);
    FakeManagement::listen(&socket)
}

fn disconnect(machine: &Machine, names: &[&str]) -> Vec<(String, ManagementError)> {
    let users = names.iter().map(|name| UserName::new(*name).unwrap()).collect();
    disconnect_users(&machine.servers, &ManagementSettings::default(), &users)
}

#[test]
fn disconnects_only_the_clients_with_the_name_of_a_revoked_certificate() {
    let machine = Machine::new();
    let management = with_socket(&machine, "");
    management.list(&["mira Mira mira.4f3c2a10 olga paul mira"]);
    assert!(disconnect(&machine, &["mira", "paul"]).is_empty());
    assert_eq!(management.take_killed(), "mira paul mira");
}

#[test]
fn looks_again_at_a_client_in_its_handshake() {
    let machine = Machine::new();
    let management = with_socket(&machine, "");
    management.list(&["UNDEF olga", "mira olga"]);
    assert!(disconnect(&machine, &["mira"]).is_empty());
    assert_eq!(management.take_killed(), "mira");
}

#[test]
fn leaves_a_tunnel_that_is_named_by_a_login_to_the_node() {
    let machine = Machine::new();
    let management = with_socket(&machine, "username-as-common-name");
    management.list(&["mira Mira olga"]);
    assert!(disconnect(&machine, &["mira"]).is_empty());
    assert_eq!(management.take_killed(), "");
}

#[test]
fn reports_a_server_without_a_socket_only_if_there_are_users() {
    let machine = Machine::new();
    assert!(disconnect(&machine, &[]).is_empty());
    let failures = disconnect(&machine, &["mira"]);
    assert_matches!(failures[..], [(_, ManagementError::Missing)], "{failures:?}");
}

#[test]
fn carries_out_requests_and_tells_the_node_of_each_obstacle() {
    let machine = Machine::new();
    let management = with_socket(&machine, "");
    management.list(&["mira olga"]);
    fs::remove_file(machine.pki.path("issued/olga.crt")).unwrap();
    let device = |(number, name): (u8, &str)| PkiDevice {
        serial: serial(number),
        user: UserName::new(name).unwrap(),
        not_after: NOW,
    };

    let stop = CancellationToken::new();
    let queries = RefCell::new(Vec::new());
    let outcomes = RefCell::new(Vec::new());
    let service = PkiService {
        server_files: &machine.servers,
        management: &ManagementSettings::default(),
        find_pkis: &|| machine.pkis.clone(),
        ask_node: &|query: &PkiQuery| {
            let mut queries = queries.borrow_mut();
            queries.push((query.has, query.obstacles.as_ref().map(Vec::len)));
            if queries.len() == 2 {
                stop.cancel();
            }
            let certificates = [(1, "mira"), (2, "olga")].map(|one| device(one).into()).into();
            Ok(Some(PkiRequests { position: RevocationPosition(7), certificates }))
        },
        observe_renewal: &|_| (),
        observe: &|outcome: &PkiOutcome| {
            outcomes.borrow_mut().push((numbers(outcome), outcome.obstacles.len()));
        },
    };
    service.run(jeton_net::wake::Waiter::without_service(&stop));

    assert_eq!(queries.take(), [(None, Some(0)), (Some(RevocationPosition(7)), Some(1))]);
    assert_eq!(outcomes.take(), [(vec![1], 1), (vec![], 0)]);
    assert_eq!(management.take_killed(), "mira");
    assert!(machine.pki.path("jeton-revocations/journal").exists(), "the daily limit applies");
}

#[test]
fn restores_a_revocation_and_disconnects_in_the_round_after_a_crl_has_lost_it() {
    let machine = Machine::new();
    let management = with_socket(&machine, "");
    management.list(&["mira olga"]);
    assert_eq!(numbers(&machine.revoke_mira()), [1]);
    let mira =
        PkiDevice { serial: serial(1), user: UserName::new("mira").unwrap(), not_after: NOW };

    let stop = CancellationToken::new();
    let (work, woken) = tokio::sync::watch::channel(0);
    let positions = RefCell::new(Vec::new());
    let service = PkiService {
        server_files: &machine.servers,
        management: &ManagementSettings::default(),
        find_pkis: &|| machine.pkis.clone(),
        ask_node: &|query: &PkiQuery| {
            let mut positions = positions.borrow_mut();
            positions.push(query.has);
            if positions.len() == 2 {
                machine.delete_revoked_rows();
                machine.install_new_crl();
            } else if positions.len() == 3 {
                stop.cancel();
            }
            work.send_modify(|version| *version += 1);
            let certificates = vec![mira.clone().into()];
            let requests = PkiRequests { position: RevocationPosition(7), certificates };
            Ok(query.has.is_none().then_some(requests))
        },
        observe_renewal: &|_| (),
        observe: &|_| (),
    };
    service.run(jeton_net::wake::Waiter::new(woken, &stop));

    assert_eq!(positions.take(), [None, Some(RevocationPosition(7)), None]);
    assert_eq!((machine.pki.revoked(), machine.refused()), (vec![1], vec![1]));
    assert_eq!(management.take_killed(), "mira");
}
