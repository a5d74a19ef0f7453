//! `jeton config`: prints an example configuration, checks the current one, and lets the node read
//! what it names.

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::counted;
use jeton_core::text::plain_text::one_line;
use jeton_service::node::config::{Config, EXAMPLE, Environment};
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::{output, table};
use crate::cluster::automatic;
use crate::diagnose::check::{self, Use};
use crate::diagnose::problems::{self, Asker, KnownProblem, ProblemSource};
use crate::grant::{Granting, grant};

/// Check the configuration, print an example, or grant file access
#[derive(Args, Debug)]
pub(crate) struct ConfigArgs {
    #[command(subcommand)]
    command: ConfigCommand,
}

#[derive(Debug, Subcommand)]
enum ConfigCommand {
    Check(CheckArgs),
    Example(ExampleArgs),
    Grant(GrantArgs),
}

/// Print every setting with its default and a comment
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  jeton config example
  jeton config example > jeton.toml")]
struct ExampleArgs {}

/// Let the service read the files that jeton.toml names
///
/// The service does not run as root, but certificates, keys and profiles usually belong to root.
/// This command copies single files that the service needs, such as the tls-crypt key, to
/// jeton.copies next to jeton.toml. For jeton's own keys and the files of VPN users, it adds the
/// service's user to the access control list (ACL).
///
/// The service is denied the VPN server's other keys and its management socket. It reads the
/// server's configuration from a file without secrets.
///
/// Run this again when one of these files changes. With the packages, jeton-grant.service runs this
/// command with --follow for as long as the service runs.
///
/// `jeton setup --undo` removes the copies and the ACL entries.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  jeton config grant
  jeton config grant --follow          # keep doing it, as a service of root
  getfacl /etc/jeton/ca/ca.key         # show who can read a file
  setfacl -R -x user:jeton PATH        # take the access back")]
struct GrantArgs {
    /// Keep running, and grant access again whenever a file changes
    #[arg(long)]
    follow: bool,
}

const CHECK_EXAMPLES: &str = "\
Examples:
  jeton config check
  jeton config check --config /etc/jeton/jeton.toml
  jeton config check --for mint              # on a machine that only mints

Exit codes: 0 no problems, or only warnings; 1 problems, or warnings with --strict. Each has
its own line on stderr. A problem of a single user, such as an expired certificate, is only
a warning, because the links of other users still work.";

/// Check only the configuration; `jeton status` includes this
///
/// Checks jeton.toml, the JETON_* variables, and the keys, certificates and profiles that they
/// name. It compares the profiles with each VPN server in `openvpn.config`; the manual's page
/// "Problems" explains each mismatch. It changes nothing, and works while the service is running.
#[derive(Args, Debug)]
#[command(after_help = CHECK_EXAMPLES)]
struct CheckArgs {
    /// What the configuration is for
    #[arg(long = "for", value_name = "USE", value_enum, default_value_t = Use::Serve)]
    wanted: Use,

    /// Exit with 1 if there are warnings, except about an address that cannot be bound now
    #[arg(long)]
    strict: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,
}

pub(crate) fn run(args: ConfigArgs, global: &Global) -> Result<(), Failure> {
    match args.command {
        ConfigCommand::Check(args) => check(&args, global),
        ConfigCommand::Example(ExampleArgs {}) => output::show(EXAMPLE),
        ConfigCommand::Grant(GrantArgs { follow: true }) => {
            Granting::default().run(|| global.load(), output::log)
        }
        ConfigCommand::Grant(GrantArgs { follow: false }) => {
            grant(&global.load()?)?.iter().for_each(output::log);
            Ok(())
        }
    }
}

fn check(args: &CheckArgs, global: &Global) -> Result<(), Failure> {
    let environment = Environment::from_variables(std::env::vars_os());
    let (config, faults) = Config::examine(global.config.as_deref(), &environment)?;
    // JSON has a line for each file that this user cannot read.
    if args.wanted == Use::Serve && args.format == CheckFormat::Text {
        config.check_access()?;
    }
    let is_joining = args.wanted == Use::Serve && automatic::has_to_join(&config);
    let mut notes = Vec::new();
    let problems = if is_joining {
        output::remark("This node joins through `cluster.peers`, which supply the other settings.");
        [check::joining_problems(&config), problems::unavailable_listeners(&config)].concat()
    } else if args.wanted == Use::Mint {
        check::node_problems(&config, &faults, Use::Mint, &SystemClock)
    } else {
        let found = problems::collect(&config, Asker::ConfigCheck(&faults)).problems;
        notes.extend(found.iter().filter_map(to_note));
        found.into_iter().filter(is_in_files).map(|known| known.problem).collect()
    };
    let (faults, warnings): (Vec<_>, Vec<_>) = problems.into_iter().partition(Problem::is_fault);

    let file = config.name();
    match args.format {
        CheckFormat::Text if faults.is_empty() => {
            let result = match warnings.len() {
                0 => "no problems".to_owned(),
                count => counted(count, "warning"),
            };
            output::show(&format!("{file}: {result}\n"))?;
        }
        CheckFormat::Text => {}
        CheckFormat::Json => {
            let result = json!({ "file": config.file, "faults": faults, "warnings": warnings });
            output::show(&table::to_json(&result)?)?;
        }
    }
    if args.wanted == Use::Serve
        && !is_joining
        && config.openvpn.config.is_empty()
        && !config.has_appliance()
        && faults.is_empty()
    {
        output::remark(&one_line(&format!("{file}: note: {}", check::vpn::NO_SERVER)));
    }
    for problem in warnings.iter().chain(&faults) {
        output::remark(&problem.to_line_in(&file));
    }
    for note in notes {
        output::remark(&one_line(&format!("{file}: note: {note}")));
    }

    if !faults.is_empty() {
        return Err(Failure::say(
            format!("{} in {file}, see above", counted(faults.len(), "problem")),
            "`jeton config example` shows every setting",
        ));
    }
    // An address may be missing only for now, as in a script that runs before the tunnel is up.
    if args.strict
        && warnings.iter().any(|warning| !warning.is_named(ProblemName::ServiceCannotListen))
    {
        return Err(Failure::say(
            format!("{} for {file}, see above", counted(warnings.len(), "warning")),
            "without --strict, warnings do not make this command fail",
        ));
    }
    Ok(())
}

/// Returns `true` for a problem that a change of the files can solve.
fn is_in_files(known: &KnownProblem) -> bool {
    matches!(known.source, ProblemSource::Settings | ProblemSource::Findings)
        || known.name == ProblemName::ServiceCannotListen
}

/// Returns the note about a serious problem outside the files, which does not change the exit code.
fn to_note(known: &KnownProblem) -> Option<String> {
    let place = if known.source == ProblemSource::Service { "service" } else { "machine" };
    let level = if known.problem.is_fault() { "an error" } else { "a warning" };
    (known.is_obstacle() && !is_in_files(known))
        .then(|| format!("the {place} has {level}: {}", known.to_problem()))
}
