//! `jeton healthcheck`: asks a node whether it is ready, for containers without a shell and curl.

use std::io::{self, IsTerminal as _};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::problem::Problem;
use jeton_openvpn::findings::VpnFinding;
use jeton_service::base::net::tls;
use jeton_service::node::config::Config;
use jeton_service::node::opening;
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::{output, table};
use crate::client::health::{ProxyHeader, ask, local};
use crate::setup::check::vpn;

const EXAMPLES: &str = "\
Examples:
  jeton healthcheck                                    ask the service on this machine
  jeton healthcheck --url https://vpn.example.com/readyz
  HEALTHCHECK CMD [\"jeton\", \"healthcheck\"]             in a Dockerfile

Exit codes: 0 the service is ready; 1 it is not ready or does not answer, and stderr says
why.";

/// Check that the service is ready, for containers and monitoring
///
/// This requests /readyz from the public listener in jeton.toml, on this machine. The certificate
/// is not verified: it is for the public name and not for a local address, and neither the request
/// nor the answer is secret.
///
/// If the service is ready, this prints one line on a terminal, and nothing in a pipe. It warns on
/// stderr if clients refuse the certificate or soon will, or if the profiles do not match the VPN
/// server. Warnings do not change the exit code, because a restart would not help.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct HealthcheckArgs {
    /// Request this URL instead
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    url: Option<String>,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,
}

pub(crate) fn run(args: HealthcheckArgs, global: &Global) -> Result<(), Failure> {
    let mut config = None;
    let mut header = ProxyHeader::default();
    let url = match args.url {
        Some(url) => url,
        None => {
            let public = &config.insert(global.load()?).public;
            header = ProxyHeader::expected_by(public);
            local(public)
        }
    };
    let answer = ask(&url, header);

    // A restart mends none of these problems, so even a fault is only a warning here.
    let mut warnings = Vec::new();
    if let Some(config) = &config {
        warnings.extend(certificate_warning(config).map(Problem::warning));
        let findings = vpn::latest_findings(config, answer.is_ok(), SystemClock.now());
        warnings.extend(findings.iter().map(VpnFinding::to_problem));
    }
    warnings.iter().for_each(output::warn);

    if args.format == CheckFormat::Json {
        let (status, line) = answer.as_ref().ok().cloned().unzip();
        let result = json!({
            "url": url, "ready": status == Some(200), "status": status, "said": line.flatten(),
            "warnings": warnings,
        });
        output::show(&table::to_json(&result)?)?;
    }
    match answer {
        // Cron mails any output, so only a terminal gets this line.
        Ok((200, _)) if args.format == CheckFormat::Text && io::stdout().is_terminal() => {
            output::show(&format!("jeton is ready at {url}\n"))
        }
        Ok((200, _)) => Ok(()),
        Ok((status, line)) => Err(Failure::say(
            format!("{url} answers {status}: {}", line.as_deref().unwrap_or("no message")),
            "see the log of the service, or run `jeton status`",
        )),
        Err(error) => Err(Failure::say(
            format!("{url} does not answer: {error}"),
            "check that `jeton serve` runs with this configuration",
        )),
    }
}

/// Returns what is wrong with the certificate of the public listener. The node delivers profiles
/// all the same, and a restart would not help.
fn certificate_warning(config: &Config) -> Option<String> {
    let ordered = config.acme.as_ref().and_then(|acme| acme.stored_status(SystemClock.now()).ok());
    if let Some(trouble) = ordered.and_then(|status| status.trouble()) {
        return Some(trouble);
    }
    let path = config.certificate_file()?;
    let host = opening::certificate_host(config);
    // With `[acme]`, the service can replace this file, and root may run this command.
    let pem = input::regular_or_linked(&path, input::KEY_MAX).ok()?;
    let fault = tls::fault_of_pem(&pem, host, SystemClock.now())?;
    Some(format!("the certificate in {} {fault}", path.display()))
}
