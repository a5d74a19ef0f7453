//! Whatever happens to a machine, one `setup` makes the VPN and the links work, and the next plan is
//! empty. Before that run, each hint that names `jeton setup` leads to a step or an instruction.
//! `SETUP_SEEDS=100..200` runs other seeds.

use std::collections::BTreeMap;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use super::hints::follow_hints;
use super::model::{CONF, ModelMachine};
use crate::diagnose::start_problems;
use crate::host::plan::RunPlan;
use crate::setup::observe::surroundings::Surroundings as _;
use crate::setup::{AcmeOptions, SetupRequest};

/// The ports that the programs compete for. 443 is listed twice to make it more likely.
const PORTS: [u16; 6] = [443, 443, 80, 1194, 8080, 8443];

/// How often `setup` runs for each seed.
const RUNS: usize = 8;

/// Changes the machine as an administrator or an upgrade might, and describes the change.
fn change(model: &mut ModelMachine, random: &mut SmallRng) -> String {
    let port = PORTS[random.random_range(..PORTS.len())];
    match random.random_range(0..16) {
        0..4 => {
            let protocol = if random.random_bool(0.7) { "tcp" } else { "udp" };
            model.programs.remove(&port);
            model.machine.append(CONF, &format!("port {port}\nproto {protocol}"));
            format!("OpenVPN moves to {protocol} {port}")
        }
        4..8 if model.vpn_tcp_port() != Some(port) => {
            let program = if random.random() { "nginx" } else { "pihole-FTL" };
            model.programs.insert(port, program);
            format!("{program} takes {port}")
        }
        8 => {
            model.reinstall();
            "OpenVPN is installed again".to_owned()
        }
        9 => {
            let before = model.check_vpn_starts();
            let was_prepared = model.has_apparmor_tools;
            (model.has_apparmor_tools, model.has_apparmor_profile) = (true, true);
            assert!(!was_prepared || before.is_err() || model.check_vpn_starts().is_ok());
            "AppArmor gets a profile".to_owned()
        }
        10 => {
            model.has_selinux = !model.has_selinux;
            "SELinux is switched".to_owned()
        }
        11 => {
            for dir in ["vpn/jeton-sockets", "vpn/jeton-peers"] {
                model.machine.create_dir(dir);
                model.machine.remove(dir);
            }
            "jeton's directories at the server are deleted".to_owned()
        }
        12 if model.config().is_some() => {
            model.plan(&model.request(), None).unwrap().apply(false).unwrap();
            "setup runs with --no-acme".to_owned()
        }
        13 if model.router.is_none() && model.config().is_some() => {
            model.address = [198, 51, 100, random.random_range(1..255_u8)].into();
            format!("the machine moves to {}", model.address)
        }
        _ => {
            model.programs.clear();
            "the other programs stop".to_owned()
        }
    }
}

fn request(model: &ModelMachine, is_interactive: bool) -> SetupRequest<'_> {
    let acme = AcmeOptions { directory: Some("https://acme.test/"), ca_file: None, contact: None };
    SetupRequest { is_interactive, acme: Some(acme), ..model.request() }
}

/// Runs `setup`, and sets the router as it says.
fn set_up(model: &mut ModelMachine, is_interactive: bool) {
    let request = request(model, is_interactive);
    let url = model.config().is_none().then_some("https://203.0.113.7");
    let mut plan = model.plan(&request, url).unwrap();
    let advice = RunPlan::from_iter(plan.preparations(true)).text();
    println!("{:#?} {advice}", plan.items(false));
    plan.apply(false).unwrap();
    drop(plan);

    let ports: Vec<u16> =
        advice.trim_end_matches('.').split([' ', ',']).flat_map(str::parse).collect();
    if let (Some(rules), [outer, inner, ..]) = (&mut model.router, ports.as_slice()) {
        rules.insert(*outer, *inner);
    }
}

fn has_start_error(model: &ModelMachine) -> bool {
    let server = jeton_openvpn::server::VpnServer::read(&model.machine.path(CONF)).unwrap();
    let problems =
        start_problems::of_server(&server, &model.config().unwrap(), &model.confinement(&server));
    problems.iter().any(|problem| problem.is_fault())
}

fn run(seed: u64) {
    let mut random = SmallRng::seed_from_u64(seed);
    let mut model = ModelMachine::new();
    model.router = random.random::<bool>().then(BTreeMap::new);
    model.has_apparmor_tools = random.random();
    for _ in 0..RUNS {
        for _ in 0..random.random_range(1..=2) {
            println!("seed {seed}: {}", change(&mut model, &mut random));
        }
        if model.config().is_some() && model.check_vpn_starts().is_err() {
            assert!(has_start_error(&model), "status misses {:?}", model.check_vpn_starts());
        }
        follow_hints(&model);
        let working = model.check_links().ok().and_then(|()| model.config());
        // A VPN server that moves to the public URL's port needs the router's rule for that port.
        let working = working
            .filter(|it| model.vpn_tcp_port() != it.public_url.as_ref().map(|url| url.port()));

        // --yes may leave the links to a second command, but always brings the VPN back.
        if random.random_bool(0.3) {
            set_up(&mut model, false);
            assert_eq!(model.check_vpn_starts(), Ok(()));
        }
        set_up(&mut model, true);
        assert_eq!((model.check_vpn_starts(), model.check_links()), (Ok(()), Ok(())));
        assert_eq!(model.profile_errors(), [""; 0]);
        assert!(!has_start_error(&model));
        if let Some(before) = working {
            let after = model.config().unwrap();
            assert_eq!((before.public_url, before.public), (after.public_url, after.public));
        }

        let again = request(&model, true);
        assert_eq!(model.plan(&again, None).unwrap().items(true), [""; 0]);
    }
}

#[test]
fn one_run_repairs_any_change_and_the_next_plan_is_empty() {
    let seeds = std::env::var("SETUP_SEEDS").unwrap_or_else(|_| "0..3".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    (first.parse().unwrap()..end.parse().unwrap()).for_each(run);
}
