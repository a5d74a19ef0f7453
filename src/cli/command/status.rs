//! `jeton status`: the service, its VPN servers, its users and all problems, on one screen.

use std::io::{self, IsTerminal as _};

use clap::Args;
use jeton_api::json::links::{LinkHealth, LinkOverview, ProfileOverview};
use jeton_api::json::owners::unassigned_notice;
use jeton_api::json::people::{AlertOverview, Overview, ProblemInfo, ServerOverview};
use jeton_api::json::servers::ServerState;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::ProblemName;
use jeton_core::text::counted;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UnixSeconds;
use jeton_mint::time::Moment;
use jeton_service::node::config::Config;

use crate::alerts;
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::{output, table};
use crate::diagnose::overview;

const EXAMPLES: &str = "\
Examples:
  jeton status
  jeton status --format json | jq -r '.problems[].cause'
  jeton status --mail                            # as jeton-alerts.timer does every five minutes

Exit codes: 0 there is no error, but there may be warnings; 1 there is an error, or the service
does not answer. With --mail: 0 the run has done its job, whatever it has found; 1 an email or the
heartbeat has failed.";

/// Show the service, the VPN servers, the users, and any problems
///
/// This needs the running service and its admin key. On the service's machine, the problems include
/// those that `jeton config check` finds.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct OverviewArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,

    /// Print no status, but email new and lasting problems to `alerts.to`, and request the heartbeat
    /// URL. Most runs send nothing
    #[arg(long, conflicts_with_all = ["format", "node-url"])]
    mail: bool,

    #[command(flatten)]
    node: NodeChoice,
}

pub(crate) fn run(args: &OverviewArgs, global: &Global) -> Result<(), Failure> {
    if args.mail {
        return send_alerts(args, global);
    }
    let node = args.node.open(global)?;
    let overview: Overview = if args.node.is_local() {
        overview::of_this_machine(args.node.config(global)?, &node, "overview").map_err(|none| {
            none.obstacles.iter().for_each(|known| output::report(&known.problem));
            none.failure
        })?
    } else {
        node.get("overview")?
    };
    output::show(&match args.format {
        CheckFormat::Text => for_people(&overview),
        CheckFormat::Json => table::to_json(&overview)?,
    })?;

    match overview.problems.iter().filter(|problem| problem.is_fault()).count() {
        0 => Ok(()),
        faults => Err(Failure::say(
            format!("{}, see above", counted(faults, "error")),
            "\"Problems\" in the manual explains what to do",
        )),
    }
}

fn send_alerts(args: &OverviewArgs, global: &Global) -> Result<(), Failure> {
    // A wrong setting in another section is news, and no reason to stay silent.
    let config = Config::load_for_alerts(global.config.as_deref())?;
    let sent = alerts::run(&config, || {
        let (config, node) = (global.loaded()?, args.node.open(global)?);
        Ok(overview::of_this_machine(config, &node, "overview?alerts=true")?.problems)
    })?;
    match sent {
        Some(subject) => output::show(&format!("Sent: {subject}\n")),
        // cron would email any output.
        None if io::stdout().is_terminal() => output::show("No email is due.\n"),
        None => Ok(()),
    }
}

fn for_people(overview: &Overview) -> String {
    let Overview { version, users, blocked, invited, devices, due, .. } = overview;
    let mut facts = Facts::default();
    let readiness = if overview.ready { "ready" } else { "NOT ready" };
    facts.add("service", format!("jeton {version}, {readiness}"));
    if overview.nodes > 1 {
        facts.add("cluster", counted(overview.nodes, "node"));
    }
    if let Some(links) = &overview.links {
        facts.add(
            "links",
            describe_links(links, has_problem(overview, ProblemName::LinksUnreachable)),
        );
    }
    facts.add("certificate", describe_certificate(overview));
    if let Some(profiles) = &overview.profiles {
        facts.add(
            "profiles",
            describe_profiles(profiles, has_problem(overview, ProblemName::VpnAddressUnreachable)),
        );
    }

    for server in &overview.servers {
        facts.add("VPN server", describe_server(server));
    }
    if overview.servers.is_empty() {
        facts.add("VPN server", "none is named in [openvpn]");
    }

    facts.add("users", format!("{users} ({invited} invited, {blocked} blocked)"));
    facts.add("devices", format!("{devices} ({due} due for renewal)"));
    if overview.unassigned > 0 {
        let notice = unassigned_notice(overview.unassigned);
        facts.add("owners", format!("{notice}; run `jeton device assign`"));
    }
    let connections = overview.connections.map(|count| count.to_string());
    facts.add("connections", connections.as_deref().unwrap_or("unknown"));
    if let Some(provider) = &overview.sign_in {
        let state = if provider.problem.is_none() { "answers" } else { "is NOT available" };
        facts.add("sign-in", format!("{} {state}", provider.issuer));
    }
    let now = SystemClock.now();
    facts.add("alerts", describe_alerts(overview.alerts.as_ref(), now));
    let backup = overview.last_backup.map(|at| Moment::event(at, now).relative);
    facts.add("last backup", backup.as_deref().unwrap_or("none of this machine"));

    let problems = match overview.problems.as_slice() {
        [] => "\nNo problems.\n".to_owned(),
        problems => problems.iter().map(describe_problem).collect(),
    };
    facts.to_text() + &problems
}

fn describe_alerts(alerts: Option<&AlertOverview>, now: UnixSeconds) -> String {
    let Some(AlertOverview { to, has_heartbeat, last_run }) = alerts else {
        return "nobody is told of problems; see \"Run it unattended\" in the manual".to_owned();
    };
    let mut receivers = Vec::from_iter(to.iter().map(MailAddress::as_str));
    receivers.extend(has_heartbeat.then_some("the heartbeat URL"));
    let last_run = match last_run {
        Some(at) => format!("last run {}", Moment::event(*at, now).relative),
        None => "no run since the boot".to_owned(),
    };
    format!("to {}; {last_run}", receivers.join(", "))
}

fn has_problem(overview: &Overview, name: ProblemName) -> bool {
    overview.problems.iter().any(|problem| problem.is_named(name))
}

fn describe_profiles(profiles: &ProfileOverview, has_stopped: bool) -> String {
    let state = match (has_stopped, profiles.is_confirmed) {
        (true, _) => " (NO LONGER reached)",
        (false, true) => "",
        (false, false) => " (not checked from here)",
    };
    format!("connect to {}{state}", profiles.addresses.join("; "))
}

fn describe_links(LinkOverview { url, state, detail }: &LinkOverview, has_stopped: bool) -> String {
    let detail = detail.as_ref().map(|detail| format!(" ({detail})")).unwrap_or_default();
    match state {
        LinkHealth::Working => format!("{url} answers from here{detail}"),
        LinkHealth::Unchecked if has_stopped => format!("{url} is NO LONGER reached"),
        LinkHealth::Unchecked => format!("{url}, not checked from here{detail}"),
        LinkHealth::Dead => format!("{url} does NOT work"),
    }
}

fn describe_certificate(overview: &Overview) -> String {
    match overview.certificate_expires_at {
        None => "none".to_owned(),
        Some(_) if overview.certificate_is_placeholder => {
            "NOT issued yet; a self-signed placeholder is in use".to_owned()
        }
        Some(at) if at <= SystemClock.now() => format!("EXPIRED at {at}"),
        Some(at) => format!("valid until {at}"),
    }
}

fn describe_server(server: &ServerOverview) -> String {
    let connections = match server.connections {
        Some(count) => counted(count, "connection"),
        None => "connections unknown".to_owned(),
    };
    let revocations = match server.revocations {
        None | Some(ServerState::Confirmed) if server.lacks_pki_revocations => {
            ", is MISSING revocations from your PKI"
        }
        None => "",
        Some(ServerState::Confirmed) => ", has all revocations",
        Some(ServerState::Pending) => ", revocations are pending",
        Some(ServerState::Failed) => ", revocations are NOT in effect",
        Some(ServerState::Silent) => ", does not report",
    };
    format!("{}: {connections}{revocations}", server.name)
}

fn describe_problem(problem: &ProblemInfo) -> String {
    format!("\n{}\n", problem.to_problem().to_remark())
}
