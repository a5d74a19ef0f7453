//! What the API says about an email that has failed.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::thread;

use super::*;
use crate::node::config::{Config, Environment};

/// Returns a link that is emailed through a server that answers `command` with `reply`, or hangs up
/// if that is empty. The empty command stands for the greeting.
async fn mailed_link(command: &'static str, reply: &'static str) -> Value {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        let (mut client, _) = listener.accept().unwrap();
        let lines = BufReader::new(client.try_clone().unwrap()).lines().map_while(Result::ok);
        let mut is_in_body = false;
        for line in [String::new()].into_iter().chain(lines) {
            if is_in_body && line != "." {
                continue;
            }
            is_in_body = line == "DATA";
            let answer = match line.split(' ').next().unwrap() {
                word if word == command => reply,
                "" => "220 ready",
                "DATA" => "354 go on",
                _ => "250 ok",
            };
            if answer.is_empty() || write!(client, "{answer}\r\n").is_err() {
                return;
            }
        }
    });

    let text =
        format!("[mail]\nfrom = 'a@b'\nhost = '127.0.0.1'\nport = {port}\nsecurity = 'none'");
    let (config, _) = Config::parse(&text, &Environment::default(), Path::new("jeton.toml"));
    let mailer = config.mailer(&"https://vpn.example.com".parse().unwrap()).unwrap();
    let world = minting_world();
    world.listener.service.mailer.store(Some(Arc::new(mailer)));
    let request = json!({ "user": "alice", "email": "Alice <alice@example.com>;" });
    let (_, token) = world.post("/api/v1/tokens", &admin(AdminRole::Admin), request).await;
    token
}

async fn report(command: &'static str, reply: &'static str) -> Value {
    mailed_link(command, reply).await["mail"].take()
}

#[tokio::test(flavor = "local")]
async fn a_link_goes_to_a_pasted_address_and_lasts_seven_days() {
    let link = mailed_link("DATA", "354 go on").await;
    let time = |field: &str| link[field].as_str().unwrap().parse::<UnixSeconds>().unwrap().get();
    assert_eq!(time("expires_at") - time("issued_at"), 7 * 86_400);
    assert_eq!(link["mail"]["to"], "alice@example.com");
}

#[tokio::test(flavor = "local")]
async fn a_failure_says_whether_the_email_may_arrive_and_when_to_stop() {
    for (command, reply, may_arrive, stop_after) in [
        ("", "", false, Some(2)),
        (".", "", true, Some(2)),
        ("RCPT", "550 5.1.1 no such user", false, None),
        ("RCPT", "550 5.4.5 daily sending limit exceeded", false, Some(1)),
    ] {
        let mail = report(command, reply).await;
        let found = json!([mail["failure"]["may_arrive"], mail["failure"]["stop_after"]]);
        assert_eq!(found, json!([may_arrive, stop_after]), "{mail}");
    }
}

#[tokio::test(flavor = "local")]
async fn the_hint_for_greylisting_names_no_setting_that_only_commands_use() {
    let mail = report("RCPT", "450 4.2.0 Greylisted").await;
    assert_eq!(mail["hint"], "try again in a few minutes");
}
