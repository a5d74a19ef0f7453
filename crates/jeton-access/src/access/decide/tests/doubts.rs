//! Each doubt has an answer.

use super::scene::SERVER;
use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::DoubtSource::{Files, Other, Tunnels};
use crate::access::decide::doubt::{Doubt, Limitation, listed};
use crate::people::test_support::user;

#[test]
fn a_permanent_doubt_is_accepted_by_its_own_name_only() {
    let server = || SERVER.to_owned();
    let text = String::new;
    let not_tested =
        |is_unfinished| Doubt::NotTested { server: server(), reason: text(), is_unfinished };
    for (doubt, name, source) in [
        (Doubt::UnnamedServer { label: text() }, "server-not-named", Files),
        (Doubt::ServerElsewhere { server: server() }, "server-elsewhere", Files),
        (Doubt::OtherCa { server: server(), ca: text() }, "other-ca-trusted", Files),
        (Doubt::FormerCa { server: server(), ca: text() }, "former-ca-trusted", Files),
        (Doubt::DeviceOfRevokedCa { device: text() }, "former-ca-trusted", Files),
        (Doubt::DeviceOlderThanCa { device: text() }, "former-ca-trusted", Files),
        (Doubt::UnknownFingerprints { server: server(), count: 1 }, "fingerprint-unknown", Files),
        (Doubt::SessionTokens { line: text() }, "session-tokens", Files),
        (Doubt::PkiUnreadable(text()), "pki-unreadable", Files),
        (Doubt::PkiNotListed { server: server() }, "pki-unreadable", Files),
        (Doubt::IndexIncomplete { file: "ca.srl".into() }, "index-incomplete", Files),
        (Doubt::IndexOutdated { server: server(), pki: "/a".into() }, "index-incomplete", Files),
        (Doubt::ServerTooOld { server: server(), problem: text() }, "", Files),
        (Doubt::NoProcess { server: server() }, "server-not-tested", Other),
        (not_tested(false), "server-not-tested", Other),
        (
            Doubt::SocketUnusable { server: server(), why: text() },
            "management-socket-unusable",
            Tunnels,
        ),
        (
            Doubt::UnknownTunnels { server: server(), names: vec![None] },
            "tunnel-owner-unknown",
            Tunnels,
        ),
        (not_tested(true), "", Other),
        (Doubt::NoServer, "", Files),
        (Doubt::ServerUnreadable(text()), "", Files),
        (Doubt::SharedProfile { line: text(), users: vec![user("mira")] }, "", Files),
        (Doubt::UnknownCertificate { user: user("mira"), dirs: [].into() }, "", Files),
        (Doubt::NodeUnasked { node: text(), is_too_old: false }, "", Files),
        (Doubt::NoList { server: server() }, "", Tunnels),
        (Doubt::MayBeConnected { server: server(), user: user("mira") }, "", Tunnels),
    ] {
        for word in Limitation::ALL.map(Limitation::as_str) {
            assert_eq!(doubt.is_ignored(&[word.to_owned()]), word == name, "{doubt:?} {word}");
        }
        let offer = format!("add \"{name}\" to `openvpn.ignore`");
        assert_eq!(doubt.text(&CommandLines::default()).ends_with(&offer), !name.is_empty());
        assert_eq!(doubt.source(), source, "{doubt:?}");
    }
}

#[test]
fn a_printed_command_works_for_any_names() {
    let here = CommandLines { config_file: Some("/etc/my jeton.toml".into()), has_buttons: false };
    for (commands, names, expected) in [
        (&CommandLines::default(), ["a", "b c"], "jeton user block a 'b c'"),
        (&here, ["a", "-b"], "jeton user block --config '/etc/my jeton.toml' -- a -b"),
    ] {
        assert_eq!(commands.for_users("user block", &names.map(user)), expected);
    }
}

#[test]
fn a_sentence_names_the_first_users_and_tunnels_and_counts_the_rest() {
    let users = ["a", "b", "c", "d", "e", "f", "g", "h", "i"].map(user);
    assert_eq!(listed(&users[..8], " "), "a b c d e f g h");
    assert_eq!(listed(&users, " "), "a b c d e f g h 1 other user");

    let names = [Some("a"), Some("a"), None, Some("b")].map(|name| name.map(str::to_owned));
    for (count, words) in [(3, "`a`, one without a name;"), (4, "`a`, one without a name, 1 more;")]
    {
        let doubt =
            Doubt::UnknownTunnels { server: SERVER.to_owned(), names: names[..count].to_vec() };
        assert!(doubt.text(&CommandLines::default()).contains(words), "{doubt:?}");
    }
}

#[test]
fn a_doubt_says_what_to_check_or_revoke_before_it_offers_to_be_ignored() {
    let (server, text) = (|| SERVER.to_owned(), String::new);
    for (doubt, step) in [
        (Doubt::UnnamedServer { label: text() }, "add its file"),
        (Doubt::ServerElsewhere { server: server() }, "check there"),
        (Doubt::OtherCa { server: server(), ca: text() }, "revoke it at that CA"),
        (Doubt::FormerCa { server: server(), ca: text() }, "revoke that CA"),
        (Doubt::DeviceOfRevokedCa { device: text() }, "check that you have revoked"),
        (Doubt::DeviceOlderThanCa { device: text() }, "check that no server"),
        (Doubt::UnknownLinks { count: 1 }, "revoke by user"),
        (Doubt::UnknownFingerprints { server: server(), count: 1 }, "remove any"),
        (Doubt::SessionTokens { line: text() }, "check in `jeton status`"),
        (Doubt::PkiUnreadable(text()), "revoke them"),
        (Doubt::PkiNotListed { server: server() }, "revoke them"),
        (Doubt::IndexIncomplete { file: "ca.srl".into() }, "revoke it at that CA"),
        (Doubt::NoProcess { server: server() }, "check that a revoked profile"),
        (
            Doubt::NotTested { server: server(), reason: text(), is_unfinished: false },
            "check that a revoked profile",
        ),
        (Doubt::SocketUnusable { server: server(), why: "restart it".to_owned() }, "restart it"),
        (Doubt::UnknownTunnels { server: server(), names: vec![None] }, "check that none"),
    ] {
        let sentence = doubt.text(&CommandLines::default());
        let (before, _) = sentence.split_once("; to accept this").unwrap();
        assert!(before.contains(step), "{sentence}");
    }
}
