//! The start of a node that has joined, with a stand-in for its public listener.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use jeton_mint::keys::passphrase::PassphraseArgs;

use super::TestNode;
use super::joining::servers;
use crate::client::health::{self, ProxyHeader};
use crate::cluster::starting::{NodeStart, StartOutcome};
use crate::test_machine::{Machine, assert_has};

/// Returns a node whose listener answers with `statuses`, and then repeats the last one. Without
/// any, it closes each connection.
fn answering(statuses: &'static [u16]) -> TestNode {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for (number, mut stream) in listener.incoming().map(Result::unwrap).enumerate() {
            let _end_of_head =
                BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            if let Some(status) = statuses.get(number).or_else(|| statuses.last()) {
                write!(stream, "HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n").unwrap();
            }
        }
    });
    TestNode::new(&format!(
        "public.listen = '{address}'\npublic.plain_http = true\nadmin.listen = 'off'"
    ))
}

#[test]
fn waits_until_a_running_node_is_ready_and_then_gives_the_lines_for_its_web_server() {
    for statuses in [&[][..], &[200], &[503, 503, 503, 200]] {
        let node = answering(statuses);
        let start = NodeStart::new(&node.layout, node.config());
        match start.carry_out(&PassphraseArgs::default(), |_| ()).unwrap() {
            StartOutcome::Ready(next) => {
                assert_has(next[0].text(), &node.config().public.listen.to_string());
                let url = health::local(&node.config().public);
                assert_eq!(health::ask(&url, ProxyHeader::default()).unwrap().0, 200);
            }
            StartOutcome::NotStarted => assert!(statuses.is_empty()),
            StartOutcome::LacksCopies(task) => panic!("{task:?}"),
        }
    }
}

#[test]
fn keeps_the_test_link_only_after_an_error_of_the_node() {
    for (status, expected) in
        [(&[200], Some(false)), (&[400], Some(true)), (&[410], Some(true)), (&[500], None)]
    {
        let node = answering(status);
        let start = NodeStart::new(&node.layout, node.config());
        let is_untested =
            || start.test_download(&PassphraseArgs::default()).ok().map(|why| why.is_some());
        assert_eq!(is_untested(), Some(true));

        let link = node.machine.write("node/test-link", "token");
        node.machine.chmod("node/test-link", 0o600);
        assert_eq!((is_untested(), link.exists()), (expected, expected.is_none()), "{status:?}");
    }
}

#[test]
fn adding_a_server_reopens_the_join_and_needs_a_restart_if_the_node_runs() {
    let vpn = Machine::with_server();
    for (statuses, is_in_effect) in [(&[][..], true), (&[200], false)] {
        let node = answering(statuses);
        let mut start = NodeStart::new(&node.layout, node.config());
        assert_eq!(
            start.add_servers(&servers(&vpn, "vpn/pki/ca.crt", false)).unwrap(),
            is_in_effect
        );
        assert_eq!(start.config().openvpn.config, [vpn.path("vpn/server.conf")]);
        assert!(NodeStart::is_unfinished(&node.layout));
    }
}
