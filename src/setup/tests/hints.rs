//! Whenever a hint names `jeton setup`, that command has a step or an instruction for the problem.

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName};
use jeton_openvpn::findings::Sampling;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;
use jeton_service::node::vpn_watch::examine;
use jeton_service::service::CertificateState;

use super::model::{CONF, ModelMachine};
use crate::diagnose::check::is_self_signed;
use crate::diagnose::start_problems;
use crate::setup::observe::surroundings::Surroundings as _;
use crate::setup::{AcmeOptions, SetupPlan, SetupRequest};
use crate::test_machine::assert_has;

const SELF_SIGNED: &str = "links-certificate-self-signed";

/// For each problem, the words by which a step or an instruction deals with it.
const RESPONSES: [(&str, &[&str]); 8] = [
    ("apparmor-rules-missing", &["apparmor.d", "no longer fit"]),
    ("client-not-trusted", &["new CA"]),
    ("fixed-address-in-pool", &["move the address pool"]),
    (
        SELF_SIGNED,
        &["get a certificate", "--acme-directory", "needs port 80", "behind a reverse proxy"],
    ),
    (
        "links-unreachable",
        &[
            "listen on",
            "--no-proxy",
            "public URL",
            "--public-url",
            "port-share",
            "jeton-peers",
            "nginx",
        ],
    ),
    ("other-authority", &["former CA"]),
    ("server-cannot-start", &["listen on", "no longer fit", "jeton-sockets", "`local"]),
    ("server-not-trusted", &["new CA"]),
];

/// Returns `jeton setup` without options.
fn plain(model: &ModelMachine, is_interactive: bool) -> SetupRequest<'_> {
    let acme = Some(AcmeOptions { directory: None, ca_file: None, contact: None });
    SetupRequest { is_interactive, acme, ..model.request() }
}

/// Returns the notes, steps and instructions of `plan`.
pub(super) fn said(plan: &SetupPlan<'_>) -> String {
    let mut all = plan.run_plan();
    all.extend(plan.preparations(true));
    all.extend(plan.network_tasks(&plan.node.config));
    all.text()
}

fn problems(model: &ModelMachine, config: &Config) -> Vec<Problem> {
    let server = VpnServer::read(&model.machine.path(CONF)).unwrap();
    let mut problems = start_problems::of_server(&server, config, &model.confinement(&server));
    problems.extend(start_problems::missing_address(&server));
    let findings = examine(config, Sampling::HEALTH, SystemClock.now()).findings;
    problems.extend(findings.iter().map(|finding| finding.to_problem()));
    let is_self_signed = config.acme.is_none() && is_self_signed(config);
    problems.extend(CertificateState { is_self_signed, ..Default::default() }.problems());
    // The model stands in for the service's request to the public URL.
    if let (None, Err(why)) = (&model.router, model.check_links()) {
        problems.push(
            Problem::fault(why).named(ProblemName::LinksUnreachable).with_remedy("jeton setup"),
        );
    }
    problems
}

/// Plans what the hints for `model` suggest, with Enter and with `--yes`. Returns the names of the
/// problems with such a hint.
pub(super) fn follow_hints(model: &ModelMachine) -> Vec<&'static str> {
    let mut problems = model.config().map(|config| problems(model, &config)).unwrap_or_default();
    problems
        .retain(|problem| problem.remedy.as_ref().is_some_and(|hint| hint.contains("jeton setup")));
    if problems.is_empty() {
        return Vec::new();
    }
    let moves_pool = problems
        .iter()
        .flat_map(|problem| &problem.remedy)
        .any(|hint| hint.contains("--move-pool"));
    for is_interactive in [true, false] {
        let request = SetupRequest { moves_pool, ..plain(model, is_interactive) };
        let text = said(&model.plan(&request, None).unwrap());
        for problem in &problems {
            let rows =
                RESPONSES.iter().filter(|(name, _)| problem.name == ProblemName::parse(name));
            assert!(
                rows.flat_map(|(_, words)| *words).any(|word| text.contains(word)),
                "{problem:?} leads to:\n{text}"
            );
        }
    }
    problems.iter().filter_map(|problem| Some(problem.name?.as_str())).collect()
}

fn installed(url: &str) -> ModelMachine {
    let model = ModelMachine::new();
    model.plan(&plain(&model, false), Some(url)).unwrap().apply(false).unwrap();
    model
}

#[test]
fn each_hint_leads_to_a_step_or_an_instruction() {
    let private_host: fn(&mut ModelMachine) = |_| {};
    for (name, change) in [
        (SELF_SIGNED, private_host),
        ("apparmor-rules-missing", |model| model.has_apparmor_tools = true),
        ("links-unreachable", |model| model.address = [198, 51, 100, 9].into()),
        ("links-unreachable", |model| model.programs.extend([(443, "pihole-FTL")])),
        ("server-cannot-start", |model| model.machine.append(CONF, "local 203.0.113.99")),
        ("fixed-address-in-pool", |model| {
            model.machine.append(CONF, "client-config-dir ccd");
            model.machine.write("vpn/ccd/alice", "ifconfig-push 10.8.0.2 255.255.255.0\n");
        }),
    ] {
        let mut model = installed("https://203.0.113.7");
        change(&mut model);
        assert!(follow_hints(&model).contains(&name), "{name}");
    }
}

#[test]
fn after_no_acme_enter_gets_a_certificate_and_yes_names_the_option() {
    let mut model = ModelMachine::new();
    model.address = [198, 18, 0, 20].into();
    for request in [plain(&model, false), model.request()] {
        model.plan(&request, Some("https://198.18.0.20")).unwrap().apply(false).unwrap();
    }
    assert_eq!(follow_hints(&model), [SELF_SIGNED]);

    let scripted = plain(&model, false);
    let plan = model.plan(&scripted, None).unwrap();
    assert!(plan.is_empty());
    assert_has(&plan.run_plan().text(), "--acme-directory https://acme-v02.api.letsencrypt.org/");
    let declined = SetupRequest { acme: None, ..plain(&model, true) };
    assert!(model.plan(&declined, None).unwrap().is_empty());
    assert!(model.plan(&plain(&model, true), None).unwrap().node.config.acme.is_some());
}

#[test]
fn a_proxy_in_a_container_gets_settings_that_a_later_run_keeps() {
    let mut model = ModelMachine::new();
    model.programs.insert(443, "docker-proxy");
    model.plan(&model.request(), Some("https://203.0.113.7")).unwrap().apply(false).unwrap();
    let text = said(&model.plan(&model.request(), None).unwrap());
    assert!(text.contains("container") && !text.contains("http://127."), "{text}");

    let edited = model.machine.read("node/jeton.toml").replace("127.0.0.1:8080", "172.17.0.1:8080");
    model.machine.write("node/jeton.toml", &edited);
    assert!(model.plan(&plain(&model, true), None).unwrap().is_empty());
    model.programs.clear();
    assert_eq!(follow_hints(&model), ["links-unreachable"]);
}
