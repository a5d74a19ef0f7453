//! `jeton device assign`, and what a block says before and after it.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::guests::ServerWithGuest;
use crate::support::process::{Running, fetch, free_port, jeton, link_in, text};

/// Returns whether the command has succeeded, and all of its output.
fn run(dir: &Path, command: &str) -> (bool, String) {
    // Without a PATH, no command finds an OpenVPN client, and so none sends a packet to a server.
    let output = jeton(dir, &Vec::from_iter(command.split(' '))).env("PATH", "").output().unwrap();
    (output.status.success(), text(&output.stdout) + &text(&output.stderr))
}

#[track_caller]
fn expect(dir: &Path, command: &str, succeeds: bool, part: &str) -> String {
    let (has_succeeded, output) = run(dir, command);
    assert!(has_succeeded == succeeds && output.contains(part), "{command}: {output}");
    output
}

fn unassigned(dir: &Path) -> Vec<String> {
    let output = jeton(dir, &["device", "list", "--unassigned", "--format", "json"]).output();
    let devices: Vec<Value> = serde_json::from_slice(&output.unwrap().stdout).unwrap();
    devices.iter().map(|device| device["common_name"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn each_form_gives_owners_and_a_wrong_one_changes_nothing() {
    let server = ServerWithGuest::new();
    let node = &server.node();
    let notice = "3 older certificates have no owner";
    assert!(run(node, "setup --yes --no-acme --dir .").1.contains(notice));
    assert!(run(node, "user block anna --wait 0").1.contains(notice));

    expect(node, "device assign", false, "--as-named");
    expect(node, "device assign --as-named", false, "add --yes to assign 3 certificates");
    expect(node, "device assign gus nobody --user cecil", false, "device 2 of 2: no device");
    let (_, table) = run(node, "device list --unassigned --format csv");
    fs::write(node.join("owners.csv"), "name,user\ngus,cecil\nnobody,dora\n").unwrap();
    expect(node, "device assign --csv owners.csv", false, "line 3: no device");
    assert_eq!(unassigned(node), ["alice", "bob", "gus"]);

    assert!(run(node, "status").1.contains(notice));
    let edited = table.replacen(",,gus,", ",cecil,gus,", 1).replacen(",,bob,", ",bob,bob,", 1);
    fs::write(node.join("owners.csv"), edited).unwrap();
    expect(node, "device assign --csv owners.csv", true, "assigned 2 certificates; 1 older");
    assert!(expect(node, "device list --user cecil", true, "cecil.pki-").contains("(gus)"));
    expect(node, "device assign gus --user dora", true, "now belongs to dora");
    expect(node, "device assign --csv owners.csv", false, "takes the certificate gus from dora");
    expect(node, "user block gus --wait 0", false, "named gus belongs to dora");

    let output = expect(node, "device assign --as-named --yes --wait 0", true, "to alice");
    assert!(output.contains("anna") && !output.contains("no owner"), "{output}");
    assert_eq!(unassigned(node), [""; 0]);
    assert!(!run(node, "setup --yes --no-acme --dir .").1.contains("no owner"));

    expect(node, "device assign bob --user anna", false, "this revokes the certificate \"bob\"");
    expect(node, "device list --user bob", true, "bob.pki-");
    run(node, "device assign bob --user anna --yes --wait 0");
    expect(node, "device list --user anna --all", true, "(bob)");
}

#[test]
fn another_owner_ends_a_renewal_link_and_a_last_day_only_with_consent() {
    let server = ServerWithGuest::new();
    let node = &server.node();
    expect(node, "device assign bob --user anna", true, "bob now belongs to anna");
    let link = link_in(&expect(node, "device renew --from-pki --user anna --format url", true, ""));
    expect(node, "device assign --as-named", false, "not invited");
    expect(node, "user set anna --until 2d", true, "");

    expect(node, "device assign bob --user bert", false, "from the last day of anna");
    expect(node, "device assign bob --user bert --yes", true, "revoked 1 renewal link");
    assert_eq!(fetch(node, &link).0, 410);
}

#[test]
fn an_assignment_after_a_renewal_and_the_owners_block_name_the_new_device() {
    let server = ServerWithGuest::new();
    let node = &server.node();
    let link = link_in(&expect(node, "device renew --from-pki --user bob --format url", true, ""));
    assert_eq!(fetch(node, &link).0, 200);
    expect(node, "device list --user bob", true, "replaces bob.pki-");

    let output = expect(node, "device assign bob --user hugo --yes", true, "renewed under another");
    let (_, rest) = output.split_once("`jeton device revoke ").unwrap();
    let (device, _) = rest.split_once('`').unwrap();
    expect(node, "device list --user bob", true, "replaces bob (hugo.pki-");
    expect(node, "user show hugo", true, &format!("its successor {device} works"));
    expect(node, "user set hugo --until 2d", true, &format!("last day does not end {device}"));
    let (_, verdict) = run(node, "user block hugo --wait 0");
    assert!(
        verdict.contains(&format!("the device {device} has replaced a certificate")),
        "{verdict}"
    );
}

#[test]
fn an_unedited_table_assigns_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let node = dir.path();
    drop(serve_pki(node));
    let issued = node.join("demo/openvpn/pki/issued");
    fs::rename(issued.join("bob.crt"), issued.join("tom.crt")).unwrap();
    let _service = Running::serve(node);
    expect(node, "device assign --as-named", false, "(filed as tom), because");

    let table = jeton(node, &["device", "list", "--unassigned", "--format", "csv"]).output();
    fs::write(node.join("owners.csv"), table.unwrap().stdout).unwrap();
    expect(node, "device assign --csv owners.csv", true, "No certificate was assigned");
    assert_eq!(unassigned(node), ["alice", "bob"]);
}

/// Starts a node that delivers the certificates of alice and bob.
fn serve_pki(node: &Path) -> Running {
    expect(node, "init --demo --dir demo", true, "");
    let place = format!("--public-url https://127.0.0.1:{} --dir .", free_port());
    expect(node, &format!("init {place} --openvpn demo/openvpn"), true, "");
    let settings = fs::read_to_string(node.join("jeton.toml")).unwrap();
    let settings = settings.replace(":8444", &format!(":{}", free_port()));
    let settings = settings.replace("\n[openvpn]\n", "\n[openvpn]\nprobe = false\n");
    fs::write(node.join("jeton.toml"), settings).unwrap();
    Running::serve(node)
}

#[test]
fn a_certificate_of_the_pki_is_delivered_only_to_its_owner() {
    let dir = tempfile::tempdir().unwrap();
    let node = dir.path();
    let _service = serve_pki(node);
    let link = link_in(&expect(node, "mint --user alice --uses 3", true, ""));
    assert_eq!((fetch(node, &link).0, unassigned(node)), (200, vec!["bob".to_owned()]));
    expect(node, "device assign alice --user anna", true, "links for alice will stop");
    assert_eq!(fetch(node, &link).0, 404);
    expect(node, "device renew --all --user anna --dry-run", true, "assigned to users");
    expect(node, "device assign alice --user alice", true, "");
    assert_eq!(fetch(node, &link).0, 200);
}

#[test]
fn a_block_of_a_mistyped_name_is_recorded_but_fails() {
    let dir = tempfile::tempdir().unwrap();
    let node = dir.path();
    let _service = serve_pki(node);
    for _ in 0..2 {
        expect(node, "user block ailce --wait 0", false, "run `jeton user block alice`");
    }
    expect(node, "user unblock ailce", true, "unblocked ailce");
    expect(node, "user block zachary --wait 0", true, "zachary");
    fs::write(node.join("left.csv"), "user\nailce\n").unwrap();
    expect(node, "user block --csv left.csv --yes --wait 0", false, "alice still has access");
}
