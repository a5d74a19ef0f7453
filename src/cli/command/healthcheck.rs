//! `jeton healthcheck`: asks a node whether it is ready, for containers without a shell and curl.

use std::io::{self, IsTerminal as _};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_service::node::config::LocalSettings;
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::{output, table};
use crate::client::START_HINT;
use crate::client::health::{ProxyHeader, ask, local};
use crate::diagnose::problems::{self, Asker, KnownProblem};

const EXAMPLES: &str = "\
Examples:
  jeton healthcheck                                    # ask the service on this machine
  jeton healthcheck --url https://vpn.example.com/readyz

In a Dockerfile, write `HEALTHCHECK CMD [\"jeton\", \"healthcheck\"]`.

Exit codes: 0 the service is ready; 1 it is not ready or does not answer, and stderr says
why.";

/// Check that the service is ready, for containers and monitoring
///
/// To find a problem yourself, use `jeton status` and `jeton doctor`.
///
/// This requests /readyz from the public listener in jeton.toml, on this machine. The certificate
/// is not verified: it is for the public name and not for a local address, and neither the request
/// nor the answer is secret.
///
/// If the service is ready, this prints one line on a terminal, and nothing in a pipe. It repeats
/// the problems of the service as warnings on stderr. Warnings do not change the exit code, because
/// a restart would not help.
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
    let url = match args.url.map_or_else(|| ephemeral_url(global), |url| Ok(Some(url)))? {
        Some(url) => url,
        None => {
            let public = &config.insert(global.load()?).public;
            header = ProxyHeader::expected_by(public);
            local(public)
        }
    };
    let answer = ask(&url, header);

    // A restart mends none of these problems, so even a fault is only a warning here.
    let asker = Asker::Healthcheck { is_running: answer.is_ok() };
    let found = config.map(|config| problems::collect(&config, asker).problems);
    let warnings: Vec<_> = found.iter().flatten().map(KnownProblem::to_problem).collect();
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
        Err(error) => Err(Failure::say(format!("{url} does not answer: {error}"), START_HINT)),
    }
}

/// Returns the URL of this node if it is ephemeral. Only its cluster knows whether it uses TLS.
fn ephemeral_url(global: &Global) -> Result<Option<String>, Failure> {
    let settings = LocalSettings::read(global.config.as_deref())?;
    let Some(settings) = settings.filter(|one| one.partial.cluster.is_ephemeral) else {
        return Ok(None);
    };
    let mut public = settings.partial.public;
    let usual = local(&public);
    public.plain_http = true;
    let mut urls = [usual.clone(), local(&public)].into_iter();
    Ok(Some(urls.find(|url| ask(url, ProxyHeader::default()).is_ok()).unwrap_or(usual)))
}
