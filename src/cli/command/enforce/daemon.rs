//! The service `jeton enforce`: runs one enforcement loop for each server, and prints what changes.

use std::path::{Path, PathBuf, absolute};
use std::thread;

use jeton_access::enforce::{
    EnforcementLoop, EnforcementSettings, Enforcer, StateSource as _, instance_names,
};
use jeton_access::people::connections::ConnectionReporter;
use jeton_api::json::enforcement::EnforcementReport;
use jeton_core::failure::Failure;
use jeton_core::os::file_version::FileWatch;
use jeton_core::text::counted;
use jeton_net::wake::{FileEvents, POLL};
use jeton_openvpn::findings::Publisher;
use jeton_openvpn::server::{ManagementSettings, VpnServer};
use jeton_redeem::ca::CertificateChain;
use jeton_service::node::config::Config;
use jeton_service::node::journal::{Priority, Remark};
use tokio_util::sync::CancellationToken;

use super::pki;
use super::probing::probe_until;
use crate::cli::follow::StateLine;
use crate::cli::global::Global;
use crate::cli::terminal::output;
use crate::client::endpoint::NodeUrl;
use crate::client::enforcement::EnforcementClient;
use crate::client::work_feed::WorkFeed;
use crate::grant;

/// Keeps the servers beside a node current, and follows changes of jeton.toml. Never returns `Ok`.
pub(super) fn beside_node(
    named: &[PathBuf],
    ca_cert: Option<&Path>,
    global: &Global,
) -> Result<(), Failure> {
    let mut config = global.load()?;
    let mut watch = FileWatch::new(&config.file);
    let named = checked(named, ca_cert)?;

    // The servers of other machines are probed from here.
    if named.is_empty()
        && config.openvpn.config.is_empty()
        && !EnforcementClient::local(&config, EnforcementSettings::default()).knows_other_machines()
    {
        let hint = "set `config = [\"/etc/openvpn/server/server.conf\"]` under [openvpn] in jeton.toml, \
                    or name the file with --openvpn";
        return Err(Failure::say("no VPN server is named", hint));
    }

    let start_feed = |config: &Config| {
        EnforcementClient::local(config, EnforcementSettings::default()).work_feed()
    };
    let mut feed = start_feed(&config)?;
    loop {
        let settings = EnforcementSettings {
            ca_cert: ca_cert.or_else(|| config.ca_cert()).map(Path::to_owned),
            servers: if named.is_empty() { config.openvpn.config.clone() } else { named.clone() },
            named_pkis: config.pki_places().dirs,
            node_rules: config.gate_rules.clone(),
            is_remote: false,
            management: config.openvpn.management.clone(),
        };
        let node = EnforcementClient::local(&config, settings);
        let next = enforce_until(&node, &feed, Some(&config), || {
            probe_until(&node, &feed, config.openvpn.probe, || {
                next_configuration(&config, &mut watch, named.is_empty(), global)
            })
        });
        if next.admin.socket != config.admin.socket {
            feed = start_feed(&next)?;
        }
        config = next;
    }
}

/// Keeps the servers on a machine without a node current. Never returns `Ok`.
pub(super) fn elsewhere(
    named: &[PathBuf],
    ca_cert: Option<&Path>,
    nodes: &[NodeUrl],
    credential: &Path,
    management: ManagementSettings,
) -> Result<(), Failure> {
    let settings = EnforcementSettings {
        ca_cert: ca_cert.map(Path::to_owned),
        servers: checked(named, ca_cert)?,
        named_pkis: Vec::new(),
        node_rules: None,
        is_remote: true,
        management,
    };
    let node = EnforcementClient::remote(nodes, credential, settings)?;
    enforce_until(&node, &node.work_feed()?, None, || {
        loop {
            thread::park();
        }
    })
}

/// Checks the files on the command line, and returns the absolute paths of the servers. A server
/// that has reported stays expected, even under a mistyped name.
fn checked(named: &[PathBuf], ca_cert: Option<&Path>) -> Result<Vec<PathBuf>, Failure> {
    if let Some(ca_cert) = ca_cert {
        CertificateChain::read(ca_cert)?;
    }

    let mut files = Vec::new();
    for file in named {
        VpnServer::read(file)?;
        let file =
            absolute(file).map_err(Failure::cannot("find", file, "name it by its whole path"))?;
        if !files.contains(&file) {
            files.push(file);
        }
    }
    Ok(files)
}

/// Waits until jeton.toml has changed and is valid, and returns it. A typo must not stop
/// revocations. If `publishes` is set, publishes the servers for the node's user meanwhile.
fn next_configuration(
    config: &Config,
    watch: &mut FileWatch,
    publishes: bool,
    global: &Global,
) -> Config {
    let mut publisher = if publishes { grant::publisher_for_node(config) } else { None };
    let mut was_failing = false;
    let mut files = FileEvents::default();
    loop {
        let next = files.watch(|| {
            if let Some(publisher) = &mut publisher {
                publish(publisher, &mut was_failing);
            }
            if !watch.has_changed() {
                return None;
            }
            // An editor may have only begun to write the file.
            thread::sleep(POLL);
            *watch = FileWatch::new(&config.file);
            global.load().inspect_err(|failure| output::log(&Remark::from(failure))).ok()
        });
        if let Some(next) = next {
            return next;
        }
        grant::wait_for_change(&files, publisher.as_mut());
    }
}

/// Publishes what has changed, and warns once for as long as that fails.
fn publish(publisher: &mut Publisher, was_failing: &mut bool) {
    let published = publisher.refresh();
    if let Err(error) = &published
        && !*was_failing
    {
        output::warn(format!(
            "cannot pass the settings of the VPN servers to the service: {error}"
        ));
    }
    *was_failing = published.is_err();
}

/// Keeps the servers in the settings of `node` current until `wait` returns. `local` is the
/// configuration of a node on this machine.
fn enforce_until<T>(
    node: &EnforcementClient,
    feed: &WorkFeed,
    local: Option<&Config>,
    wait: impl FnOnce() -> T,
) -> T {
    let files = node.settings().servers;
    let stop = &CancellationToken::new();
    thread::scope(|scope| {
        for (name, file) in instance_names(&files).into_iter().zip(files) {
            // The enforcement loop prints why a node does not answer.
            let reporter = ConnectionReporter::for_server(
                name.clone(),
                file.clone(),
                node.settings().management,
            );
            let deliver = |report| node.report_connections(&report).ok();
            scope.spawn(move || reporter.run(feed.waiter(stop), deliver));

            let enforcement = EnforcementLoop::new(node, Enforcer::new(name.clone(), file));
            let mut line = StateLine::default();
            let print = move |result| line.update(describe(&name, result));
            scope.spawn(move || enforcement.run(feed.waiter(stop), print));
        }
        if let Some(config) = local {
            scope.spawn(|| pki::follow(config, node, feed.waiter(stop)));
        }
        let next = wait();
        stop.cancel();
        next
    })
}

/// Returns the text for the result of a round at the server `name`.
fn describe(name: &str, result: Result<EnforcementReport, Failure>) -> Remark {
    let EnforcementReport { facts, .. } = match result {
        Ok(report) => report,
        Err(failure) => {
            let named = Failure::say(format!("{name}: {}", failure.reason()), failure.hint());
            return Remark::from(&named);
        }
    };
    if let Some(fault) = &facts.fault {
        let state =
            if facts.are_files_written() { "written, not confirmed" } else { "NOT in effect" };
        let text = format!("{name}: {state}: {}\nhint: {}", fault.cause, fault.remedy);
        return Remark::new(Priority::Error, text);
    }

    let mut parts = vec![format!("{name}: all revocations are written")];
    if let Some(last) = facts.disconnections.last()
        && last.tunnels > 0
    {
        parts.push(format!(
            "last revocation of a connected device: {} disconnected",
            counted(last.tunnels, "client")
        ));
    }
    parts.extend(facts.tunnels_left.clone());
    parts.extend(facts.alarm().map(|alarm| alarm.to_string()));
    let is_fine = facts.tunnels_left.is_none() && facts.alarm().is_none();
    Remark::new(if is_fine { Priority::Info } else { Priority::Warning }, parts.join("; "))
}
