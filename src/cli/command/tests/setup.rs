//! A first `jeton setup`, a repeat, and a new address.

use jeton_core::problem::{Problem, ProblemName};

use super::*;
use crate::dialog::tests::Ending;
use crate::host::plan::ChangeKind::*;
use crate::host::plan::TaskKind::*;
use crate::host::plan::{Due, NoteKind};
use crate::setup::observe::address::in_template;

const NEW: &str = "198.51.100.9";

/// Returns the hosts in `local`, in new profiles and in links.
fn hosts(model: &ModelMachine) -> [String; 3] {
    let config = model.config().unwrap();
    let local = model.arguments("local").unwrap().remove(0);
    [local, in_template(&config).remove(0).host, config.public_url.unwrap().host().to_owned()]
}

#[test]
fn enter_alone_sets_everything_up_with_five_questions() {
    let model = vpn_host(true);
    let run = setup(&model, "", terminal(&[])).succeeded();
    assert_eq!(run.questions.len(), 5, "{}", run.screen);
    let expected = [
        ServeLinks,
        ShareSecrets,
        CreateNode,
        ChooseCertificates,
        AddMintingKey,
        RevokeInPki,
        NameDevices,
        OpenPort,
        AddLines,
        CreateServerFiles,
        WriteRevocations,
        RestartServers,
    ];
    assert_eq!(run.changes(), expected);
    assert_eq!((run.tasks(Due::Now), run.ending), (vec![StartService], Some(Ending::TasksRemain)));
    assert_eq!(run.problems, [""; 0]);

    assert_eq!(model_programs::take_commands(), ["ufw allow 443/tcp", RESTART]);
    assert_eq!((model.check_vpn_starts(), model.check_links()), (Ok(()), Ok(())));
    assert_eq!(model.profile_errors(), [""; 0]);
    assert!(model.arguments("management").is_some() && model.diagnoses.borrow().is_empty());
}

#[test]
fn typed_answers_reach_the_settings() {
    let model = vpn_host(true);
    let run =
        setup(&model, "", terminal(&["links.test", "Example Ltd", "n", "y", "n"])).succeeded();
    let config = model.config().unwrap();
    assert_eq!(
        (config.public_url.unwrap().host(), config.share.name.as_deref()),
        ("links.test", Some("Example Ltd"))
    );
    assert_eq!(model_programs::take_commands(), [""; 0]);
    assert_eq!(run.tasks(Due::Before), [OpenFirewall]);
    assert_eq!(run.tasks(Due::Now), [RestartServer, StartService, OpenFirewall]);
    assert_eq!(run.screen.matches("may stay connected").count(), 1, "{}", run.screen);
}

#[test]
fn yes_neither_restarts_nor_opens_a_port_without_the_options() {
    for (options, commands, tasks) in [
        ("", &[][..], &[RestartServer, StartService, OpenFirewall][..]),
        ("--restart-openvpn", &[RESTART], &[StartService, OpenFirewall]),
        ("--open-firewall", &["ufw allow 443/tcp"], &[RestartServer, StartService]),
    ] {
        let model = vpn_host(true);
        let run = setup(&model, &format!("--yes {options}"), terminal(&[])).succeeded();
        assert!(run.questions.is_empty() && run.step(NoteKind::PublicUrl).is_some());
        assert_eq!(model_programs::take_commands(), commands);
        assert_eq!(run.changes().contains(&RestartServers), commands == [RESTART]);
        assert_eq!(run.tasks(Due::Now), tasks);
    }
}

#[test]
fn each_option_reaches_the_configuration() {
    let model = installed(
        "--no-minting --no-revoke-in-pki --several-devices --vpn-port 4500 --organization Org",
    );
    let config = model.config().unwrap();
    assert!(
        config.admin.signing_key.is_none()
            && !config.openvpn.revoke_in_pki
            && config.acme.is_none()
    );
    assert_eq!((in_template(&config)[0].port, config.share.name.as_deref()), (4500, Some("Org")));
    assert!(!config.profiles.unwrap().has_plain_names());
    assert!(installed("--certificates pki").config().unwrap().ca_cert().is_none());
}

#[test]
fn profiles_from_the_pki_get_a_management_socket_if_jeton_revokes_there() {
    for (option, has_socket) in [("", true), ("--no-revoke-in-pki", false)] {
        let model = installed(&format!("--certificates pki {option}"));
        assert_eq!(model.config().unwrap().openvpn.revoke_in_pki, has_socket);
        assert_eq!(model.arguments("management").is_some(), has_socket, "{option}");
    }
}

#[test]
fn changes_nothing_without_consent() {
    let model = vpn_host(true);
    for (options, console, fails) in [
        ("", pipe(), true),
        ("--restart-openvpn --open-firewall", terminal(&["", "", "n"]), true),
        ("--dry-run", terminal(&[]), false),
        ("--dry-run --yes --restart-openvpn --open-firewall", pipe(), false),
    ] {
        let run = changing_nothing(&model, || setup(&model, options, console));
        assert!(run.changes().contains(&AddLines) && !run.says_nothing_changes());
        assert_eq!((run.failure.is_some(), &run.ending), (fails, &None), "{options}");
        assert!(fails || run.questions.is_empty());
        assert_eq!(run.tasks(Due::Now).contains(&RestartServer), options == "--dry-run");
    }
}

#[test]
fn a_repeat_changes_nothing_and_makes_no_test_device() {
    let model = installed("");
    for (options, console) in
        [("--yes --restart-openvpn", pipe()), ("", terminal(&[])), ("", pipe())]
    {
        let run = changing_nothing(&model, || setup(&model, options, console)).succeeded();
        assert!(run.says_nothing_changes() && run.questions.is_empty(), "{}", run.screen);
        assert_eq!((run.changes(), run.ending), (vec![], Some(Ending::Untested)));
    }
    assert!(setup(&model, "--dry-run", pipe()).succeeded().says_nothing_changes());
    assert_eq!(model.diagnoses.take(), [false; 3]);
}

#[test]
fn a_repair_is_ready_only_after_the_checks_have_passed() {
    let warning = |name| Problem::warning("cause").named(ProblemName::parse(name).unwrap());
    for (problem, options, ending, fails) in [
        (None, "--restart-openvpn", Ending::Ready, false),
        (None, "", Ending::TasksRemain, false),
        (Some(warning("certificate-expires")), "--restart-openvpn", Ending::Ready, false),
        (Some(warning("server-cannot-start")), "--restart-openvpn", Ending::WarningsRemain, false),
        (
            Some(Problem::fault("cause").named(ProblemName::DiskFault)),
            "--restart-openvpn",
            Ending::WarningsRemain,
            true,
        ),
    ] {
        let mut model = installed("");
        model.machine.remove("vpn/jeton-sockets");
        model.problems.extend(problem.clone());
        let run = setup(&model, &format!("--yes {options}"), pipe());
        assert_eq!(run.stdout.contains("Ready."), ending == Ending::Ready);
        assert_eq!((run.ending, run.failure.is_some()), (Some(ending), fails), "{}", run.screen);
        assert_eq!(run.problems, Vec::from_iter(problem.and_then(|it| Some(it.name?.as_str()))));
        assert_eq!(model.diagnoses.take(), [true]);
    }
}

#[test]
fn a_warning_that_remains_is_shown_once_and_as_a_warning() {
    let mut model = installed("");
    model.problems.push(Problem::warning("the cause").named(ProblemName::ServerCannotStart));
    for options in ["--yes", "--dry-run"] {
        let run = setup(&model, options, pipe()).succeeded();
        assert_eq!(run.problems, ["server-cannot-start"]);
        assert!(!run.says_nothing_changes() && !run.screen.contains("error"), "{}", run.screen);
    }
}

#[test]
fn after_a_new_address_enter_moves_everything_and_yes_only_lists_the_task() {
    let mut model = installed("");
    model.address = NEW.parse().unwrap();
    let run = changing_nothing(&model, || setup(&model, "--yes", pipe())).succeeded();
    assert_eq!((run.tasks(Due::Now), run.says_nothing_changes()), (vec![ChangeAddress], false));
    assert_eq!(run.screen.matches("no longer has the address").count(), 1, "{}", run.screen);

    let run = setup(&model, "", terminal(&[])).succeeded();
    assert_eq!(hosts(&model), [NEW; 3]);
    assert!(run.changes().contains(&MoveLocalAddress) && run.tasks(Due::Last) == [RenewDevices]);
    assert_eq!(model_programs::take_commands(), [RESTART]);
}

#[test]
fn at_home_enter_moves_the_links_with_the_named_host() {
    let mut model = vpn_host(false);
    model.router = Some(BTreeMap::new());
    model.machine.append(CONF, "local 192.168.1.50");
    setup(&model, "--yes", pipe()).succeeded();
    let run = setup(&model, &format!("--vpn-host {NEW}"), terminal(&[])).succeeded();
    assert_eq!(hosts(&model)[1..], [NEW; 2]);
    assert!(run.step(CheckVpnHost).is_none());
}

#[test]
fn a_named_host_at_which_nobody_answers_is_applied_and_then_doubted() {
    let model = installed("");
    for is_repeat in [false, true] {
        let run = setup(&model, &format!("--vpn-host {NEW}"), terminal(&[])).succeeded();
        assert_eq!(hosts(&model), [ADDRESS, NEW, ADDRESS]);
        assert!(run.tasks(Due::Now).contains(&CheckVpnHost), "{}", run.screen);
        assert_eq!(
            (run.says_nothing_changes(), run.ending),
            (is_repeat, Some(Ending::TasksRemain))
        );
    }
    assert!(
        setup(&model, &format!("--yes --vpn-host {ADDRESS}"), pipe()).step(CheckVpnHost).is_none()
    );
}

#[test]
fn copies_exports_and_replaces_no_certificate_without_a_yes_or_without_the_service() {
    let model = vpn_host(false);
    let [dir, exports] = ["node", "in"].map(|name| model.machine.path(name));
    let line = format!(
        "--no-acme --public-url https://links.test --dir {} --profiles {}",
        dir.display(),
        exports.display()
    );
    for (options, console, is_copied) in
        [("--yes", pipe(), true), ("--yes", pipe(), false), ("", terminal(&[]), false)]
    {
        let text = crate::setup::tests::exports::lasting_export("ann");
        model.machine.write("in/ann.ovpn", &text);
        let run = run_setup(&model, &format!("{line} {options}"), console);
        let run = if is_copied { run.succeeded() } else { run };
        assert_eq!(
            model.machine.read("node/profiles/ann.ovpn") == text,
            is_copied,
            "{}",
            run.screen
        );
        assert_eq!(
            (run.changes().contains(&CopyExports), run.problems.is_empty()),
            (is_copied, is_copied)
        );
    }

    let run = changing_nothing(&model, || run_setup(&model, &line, terminal(&["y"])));
    assert!(run.changes().contains(&RevokeEarlierLinks), "{}", run.screen);
    assert_eq!(run.failure.unwrap().hint(), crate::client::START_HINT);
}
