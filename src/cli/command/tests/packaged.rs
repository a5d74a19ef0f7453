//! `jeton setup` as root runs it after installing the package: with jeton's units, and with a service
//! that has a user of its own.

use jeton_core::os::account::Account;
use jeton_core::os::acl::READ;

use super::*;
use crate::dialog::tests::Ending;
use crate::grant;
use crate::host::model_programs::SERVICE_USER;
use crate::host::package::PackageDir;
use crate::host::plan::ChangeKind::*;
use crate::host::plan::Due;
use crate::host::systemd;

const START: &str = "systemctl enable --now jeton jeton-enforce";
const RESTART_IF_RUNNING: &str = "systemctl try-restart jeton jeton-enforce";
const SERVER_KEY: &str = "vpn/pki/private/server.key";

/// Returns a VPN host with the package, on which anyone can read the server's key.
fn with_package() -> ModelMachine {
    let model = vpn_host(false);
    model_programs::install_package(&model.machine.path(""));
    for dir in ["etc/jeton", "var/lib/jeton"] {
        model.machine.create_dir(dir);
    }
    for dir in ["vpn", "vpn/pki", "vpn/pki/private"] {
        model.machine.chmod(dir, 0o755);
    }
    model.machine.chmod(SERVER_KEY, 0o644);
    model
}

/// Does what `jeton-grant` does when systemd starts the service.
fn grant_access(model: &ModelMachine) {
    let mut config = model.config().unwrap();
    // This file is in the real /var/cache.
    config.gate_crl = None;
    grant::grant(&config).unwrap();
}

/// Returns such a host after a first run with these `options`.
fn running(options: &str) -> ModelMachine {
    let model = with_package();
    setup(&model, &format!("--yes --restart-openvpn {options}"), pipe()).succeeded();
    grant_access(&model);
    model_programs::take_commands();
    model
}

fn service_can_read(path: &Path) -> bool {
    let service = Account { user: SERVICE_USER, groups: Vec::new() };
    assert!(path.exists(), "{}", path.display());
    service.obstacle(path, Path::new("/"), READ).is_none()
}

/// Returns the VPN server's files that have an ACL entry for the service.
fn files_with_entry(model: &ModelMachine) -> Vec<PathBuf> {
    let mut all = files(model);
    all.retain(|path, (_, acl)| {
        path.starts_with(model.machine.path("vpn")) && acl.stored_entry(SERVICE_USER).is_some()
    });
    all.into_keys().collect()
}

#[test]
fn enter_alone_starts_the_services_and_ends_ready() {
    let model = with_package();
    let run = setup(&model, "", terminal(&[])).succeeded();
    assert_eq!((run.questions.len(), &run.ending), (4, &Some(Ending::Ready)), "{}", run.screen);
    assert_eq!((run.tasks(Due::Now), model.diagnoses.take()), (vec![], vec![true]));
    for change in [ShareSecrets, RestrictAccess, WriteRevocations, StartServices] {
        assert!(run.changes().contains(&change), "{change:?}: {}", run.screen);
    }
    assert_eq!(model_programs::take_commands(), [RESTART, RESTART_IF_RUNNING, START]);

    let config = model.config().unwrap();
    assert_eq!(config.file, Some(PackageDir::Config.path().join("jeton.toml")));
    assert!(config.ledger.dir.starts_with(PackageDir::State.path()) && config.ledger.dir.is_dir());
    assert!(config.admin.socket.starts_with(PackageDir::Runtime.path()));
    assert!(
        !run.screen.contains("--config") && !run.screen.contains("jeton serve"),
        "{}",
        run.screen
    );
}

#[test]
fn the_service_gets_its_own_files_and_loses_the_key_that_the_plan_names() {
    let model = with_package();
    let run = setup(&model, "--yes", pipe()).succeeded();
    let (config, key) = (model.config().unwrap(), model.machine.path(SERVER_KEY));
    assert!(run.step(RestrictAccess).unwrap().text().contains("server.key"), "{}", run.screen);
    // A denial must not read as a part of the list of secrets that jeton may read.
    assert!(run.screen.contains("\n- for safety, deny jeton access"), "{}", run.screen);
    assert!(service_can_read(&key) && !grant::lacks(&config).is_empty());

    grant_access(&model);
    assert!(!service_can_read(&key) && grant::lacks(&config).is_empty());
}

#[test]
fn a_repeat_leaves_the_services_and_the_permissions_alone() {
    let model = running("");
    for (options, console) in
        [("--yes --restart-openvpn", pipe()), ("", terminal(&[])), ("--dry-run", pipe())]
    {
        let run = changing_nothing(&model, || setup(&model, options, console)).succeeded();
        assert!(run.says_nothing_changes() && run.questions.is_empty(), "{}", run.screen);
    }
    assert_eq!(model.diagnoses.take(), [true, false, false]);
}

#[test]
fn a_later_run_starts_a_stopped_service_and_restarts_for_a_new_setting() {
    let model = running("");
    systemd::run(&["stop"], &["jeton-enforce"]).unwrap();
    model_programs::take_commands();
    for (options, change, command) in
        [("", StartServices, START), ("--organization Other", RestartServices, RESTART_IF_RUNNING)]
    {
        let run = setup(&model, &format!("--yes {options}"), pipe()).succeeded();
        assert!(run.changes().contains(&change), "{}", run.screen);
        assert_eq!(model_programs::take_commands(), [command]);
        assert_eq!(run.ending, Some(Ending::Ready));
    }
}

#[test]
fn the_service_stops_before_it_moves_away_from_a_port_that_the_vpn_server_needs() {
    let model = running("");
    model.machine.append(CONF, "proto tcp\nport 443");
    let run = setup(&model, "--yes --restart-openvpn --vpn-port 443", pipe()).succeeded();
    assert!(run.changes().contains(&MoveListener), "{}", run.screen);
    let expected = ["systemctl stop jeton", RESTART, RESTART_IF_RUNNING, START];
    assert_eq!(model_programs::take_commands(), expected);
}

#[test]
fn undo_stops_the_services_and_takes_back_their_access_until_the_next_setup() {
    let model = running("");
    assert!(files_with_entry(&model).contains(&model.machine.path(SERVER_KEY)));
    let run = setup(&model, "--undo --yes", pipe()).succeeded();
    assert_eq!(run.changes(), [SaveCaCertificates, RemoveBlock, StopServices, RemoveAccess]);
    assert_eq!(model_programs::take_commands(), ["systemctl disable --now jeton jeton-enforce"]);
    assert_eq!(files_with_entry(&model), Vec::<PathBuf>::new());
    assert_eq!(model.machine.mode(SERVER_KEY), 0o644);
    assert!(setup(&model, "--undo --yes", pipe()).succeeded().says_nothing_changes());

    let run = setup(&model, "--yes", pipe()).succeeded();
    for change in [RestrictAccess, AddLines, StartServices] {
        assert!(run.changes().contains(&change), "{change:?}: {}", run.screen);
    }
    assert_eq!(model_programs::take_commands(), [START]);
}

#[test]
fn the_plan_names_the_keys_of_users_before_the_service_gets_access_again() {
    let model = running("--certificates pki");
    let key = model.machine.path("vpn/pki/private/alice.key");
    assert!(service_can_read(&key));
    setup(&model, "--undo --yes", pipe()).succeeded();
    assert!(!service_can_read(&key));

    let run = setup(&model, "--yes", pipe()).succeeded();
    assert!(run.step(GrantAccess).unwrap().text().contains("alice.key"), "{}", run.screen);
}

#[test]
fn a_dry_run_changes_nothing_and_leaves_an_interrupted_run_to_a_real_one() {
    let fresh = with_package();
    let run = changing_nothing(&fresh, || setup(&fresh, "--dry-run --yes", pipe())).succeeded();
    assert!(run.changes().contains(&StartServices));

    let model = running("");
    let leftovers = ["etc/jeton/.jeton-init-1", "var/lib/jeton/.jeton-init-1"];
    for options in ["--yes --organization Other", "--yes --undo"] {
        for dir in leftovers {
            model.machine.create_dir(dir);
        }
        let dry_run = format!("--dry-run {options}");
        let run = changing_nothing(&model, || setup(&model, &dry_run, pipe())).succeeded();
        assert!(!run.changes().is_empty(), "{}", run.screen);

        setup(&model, options, pipe()).succeeded();
        assert!(leftovers.iter().all(|dir| !model.machine.path(dir).exists()), "{options}");
        model_programs::take_commands();
    }
}
