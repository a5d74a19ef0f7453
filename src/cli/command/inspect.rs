//! `jeton inspect`: shows the claims of a token, and whether its signature is valid.

use std::path::{Path, PathBuf};

use clap::ValueHint;
use jeton_api::json::inspection::{Forecast, Would};
use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::Claims;
use jeton_mint::inspection::Inspection;
use jeton_mint::keys::file;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;
use jeton_service::node::config::Config;
use serde_json::{Value, json};

use crate::cli::global::Global;
use crate::cli::node_choice::AdminKeyArgs;
use crate::cli::pasted;
use crate::cli::terminal::format::InspectFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::to_json;
use crate::client::endpoint::NodeUrl;
use crate::client::{AdminClient, FIRST_ANSWER_TIME};

const EXAMPLES: &str = "\
Examples:
  jeton inspect -                      # paste the link and press Enter; it stays out of
                                       # the shell history
  jeton inspect - --node < link.txt    # fail unless the service says whether it works
  jeton inspect - --keys ./trusted     # check the signature with these keys

This does not use up the link. The exit code is 1 if the text is not a link or token, or if
its signature was checked and is not valid. An expired link is shown as such, with exit code
0.";

/// Show whom a link is for and when it expires, without using it
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct InspectArgs {
    /// The link or its token, or `-` to read it from stdin
    #[arg(value_name = "TOKEN|URL|-")]
    token: String,

    /// Output format
    #[arg(long, value_enum, default_value_t = InspectFormat::Text)]
    format: InspectFormat,

    /// Directory of trusted keys, or one public key, to check the signature with [default:
    /// `keys.trusted` in the configuration]
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    keys: Option<PathBuf>,

    /// Ask the service on this machine, or the one at URL, whether the link would work now
    /// [default: the one on this machine, if it answers and --keys is not given]
    #[arg(long, value_name = "URL", num_args = 0..=1, require_equals = true)]
    #[arg(value_hint = ValueHint::Url)]
    node: Option<Option<NodeUrl>>,

    #[command(flatten)]
    key: AdminKeyArgs,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

pub(crate) fn run(args: &InspectArgs, global: &Global) -> Result<(), Failure> {
    let token = pasted::link(&pasted::read(&args.token)?)?.token;
    let keys = trusted_keys(args.keys.as_deref(), global)?;
    let mut inspection = Inspection::new(&token, &keys, SystemClock.now())?;
    if keys.is_empty() {
        output::remark(
            "signature not checked: no trusted keys found\nhint: name their directory with --keys \
             DIR, or a configuration with --config FILE",
        );
    }

    let forecast = match &args.node {
        Some(url) => {
            Some(args.key.open(url.as_ref(), &args.passphrase, global)?.inspect(&token, None)?)
        }
        None if args.keys.is_some() => None,
        None => ask_nearby(&token, inspection.claims(), &args.passphrase, global),
    };
    if let Some(forecast) = &forecast {
        let ends_at = forecast.ends_at.or(forecast.expires_at);
        inspection.set_end(ends_at.filter(|_| forecast.would == Would::Deliver));
    }
    let mut facts = inspection.facts();
    let mut node = Value::Null;
    if let Some(forecast) = forecast {
        facts.add("a click", describe(&forecast));
        let Forecast { would, code, reason, needs, uses_left, ends_at, expires_at, .. } = forecast;
        if let Some(at) = ends_at.filter(|_| ends_at < expires_at) {
            facts.add("last day ends", local_time::both(at));
        }
        if let Some(needs) = &needs {
            facts.add("needs", needs);
        }
        node = json!({
            "would": would,
            "refusal": code,
            "reason": reason,
            "needs": needs,
            "uses_left": uses_left,
            "ends_at": ends_at,
        });
    }
    output::show(&match args.format {
        InspectFormat::Text => facts.to_text(),
        InspectFormat::Json => to_json(&inspection.json(&node))?,
    })?;
    inspection.conclude()
}

/// Asks the service on this machine about a link of its own, if it answers at once.
fn ask_nearby(
    token: &str,
    claims: &Claims,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Option<Forecast> {
    let node = AdminClient::open_unattended(global.loaded().ok()?, passphrase).ok()?;
    let client = claims.network.map(|network| network.address());
    let forecast = node.with_timeout(FIRST_ANSWER_TIME).inspect(token, client).ok()?;
    forecast.profile_type.is_some().then_some(forecast)
}

/// Returns the keys that the command line names, or else those of the configuration, if there is one.
fn trusted_keys(named: Option<&Path>, global: &Global) -> Result<Keyring, Failure> {
    Ok(match named {
        Some(path) => file::read_trusted(path)?,
        None if global.config.is_some() => Keyring::load(&global.load()?.keys.trusted)?,
        None => match Config::load(None).map(|config| Keyring::load(&config.keys.trusted)) {
            Ok(Ok(keys)) => keys,
            Ok(Err(_)) | Err(_) => Keyring::default(),
        },
    })
}

fn describe(forecast: &Forecast) -> String {
    match (forecast.would, forecast.uses_left, &forecast.reason) {
        (Would::Deliver, None, _) => "would deliver the profile".to_owned(),
        (Would::Deliver, Some(left), _) => {
            format!("would deliver the profile, uses left now: {left}")
        }
        (Would::Refuse, _, Some(reason)) => format!("would be refused: {reason}"),
        (Would::Refuse, _, None) => "would be refused".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn describes_the_forecast_of_the_node() {
        let forecast = |json: &str| -> Forecast { serde_json::from_str(json).unwrap() };
        for (json, text) in [
            (r#"{"would":"deliver","reason":null,"uses_left":2}"#, "uses left now: 2"),
            (r#"{"would":"deliver","uses_left":null}"#, "would deliver the profile"),
            (r#"{"would":"refuse","reason":"used up"}"#, "would be refused: used up"),
        ] {
            assert!(describe(&forecast(json)).contains(text), "{json}");
        }
    }
}
