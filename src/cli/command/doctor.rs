//! `jeton doctor`: proves that a link gives a profile that connects.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ConfigError, Environment};
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::{output, table};
use crate::diagnose::doctor::{self, CheckResult, DoctorCheck};
use crate::dialog::check_lines;

const EXAMPLES: &str = "\
Examples:
  jeton doctor
  jeton doctor --openvpn /etc/openvpn/server/tcp.conf    # also with this server
  jeton doctor alice.ovpn                                # why does this profile not connect?

Exit codes: 0 there is no error; 1 there is an error.";

/// Test that a link gives a profile that connects
///
/// This checks the configuration, and compares the profiles with the VPN server. Then it downloads
/// a profile for a test user through `public_url`, and runs `openvpn` for a TLS handshake with each
/// server. Finally it revokes that profile, and checks that the server refuses it.
///
/// The test disconnects no user, takes no VPN address, and leaves no working link behind. A check
/// that is not possible from this machine is shown as `not tested`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DoctorArgs {
    /// Test this profile instead, which also works on a machine without jeton.toml
    #[arg(value_name = "FILE.ovpn", value_hint = ValueHint::FilePath)]
    profile: Option<PathBuf>,

    /// Also test the VPN server with this configuration, if jeton.toml does not list it; may be
    /// repeated
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    openvpn: Vec<PathBuf>,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

pub(crate) fn run(args: &DoctorArgs, global: &Global) -> Result<(), Failure> {
    let checks = checks(args, global)?;
    output::show(&match args.format {
        CheckFormat::Text => check_lines(&checks),
        CheckFormat::Json => table::to_json(&json!({ "checks": checks }))?,
    })?;
    match checks.iter().filter(|check| check.is_fault()).count() {
        0 => Ok(()),
        faults => Err(Failure::say(
            format!("{}, see above", counted(faults, "error")),
            "fix the first error, and run this again: it may be causing the others",
        )),
    }
}

fn checks(args: &DoctorArgs, global: &Global) -> Result<Vec<DoctorCheck>, Failure> {
    let mut config = match Config::load(global.config.as_deref()) {
        Ok(config) => config,
        // The machine of a user has no configuration, or none that the user can read.
        Err(ConfigError::NotFound | ConfigError::Io { .. })
            if args.profile.is_some() && global.config.is_none() =>
        {
            Config::parse("", &Environment::from_variables([]), "".as_ref()).0
        }
        Err(error) => {
            return Ok(vec![DoctorCheck::from_failure(
                CheckResult::Fault,
                "configuration",
                &error.into(),
            )]);
        }
    };
    if args.profile.is_none()
        && let Err(failure) = config.check_access()
    {
        return Ok(vec![DoctorCheck::from_failure(CheckResult::Fault, "configuration", &failure)]);
    }
    for path in &args.openvpn {
        VpnServer::read(path)?;
        let is_same = |known: &PathBuf| known.canonicalize().ok() == path.canonicalize().ok();
        if !config.openvpn.config.iter().any(is_same) {
            config.openvpn.config.push(path.clone());
        }
    }
    match &args.profile {
        Some(path) => doctor::diagnose_profile(path, &config),
        None => Ok(doctor::run(&config, &args.passphrase)),
    }
}
