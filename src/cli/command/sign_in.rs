//! `jeton sign-in test`: checks `[sign_in]`, and shows what a real sign-in would lead to.

use std::time::Duration;

use clap::{Args, Subcommand};
use jeton_api::json::sign_in::SignInTestResult;
use jeton_core::failure::Failure;
use jeton_core::text::plain_text::visible_json;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;
use jeton_service::sign_in::{SignInSettings, user_callback};
use serde::Serialize;
use url::Url;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::{output, table};
use crate::client::AdminClient;
use crate::diagnose::sign_in;

const EXAMPLES: &str = "\
Examples:
  jeton sign-in test             # check, and then wait for a sign-in in any browser
  jeton sign-in test --wait 0    # only check, and print the redirect addresses

`jeton config example` shows [sign_in].

Exit codes: 0 no error; 1 an error, no sign-in in time, or jeton would refuse the account.";

/// Test single sign-on with your OpenID Connect provider
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SignInArgs {
    #[command(subcommand)]
    command: SignInCommand,
}

#[derive(Subcommand)]
enum SignInCommand {
    Test(SignInTestArgs),
}

/// Check the settings, and try one sign-in
///
/// This prints the redirect URIs to register at the provider, and checks that the provider
/// answers. Then it prints a URL to open in a browser. After you have signed in there, it shows
/// the claims about your account, and what jeton would decide.
///
/// The test binds no account and opens no session. It needs the running service and its admin key.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
struct SignInTestArgs {
    /// How long to wait for the sign-in; 0 only checks
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    wait: u32,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

/// What the provider must know of jeton, and the result of the sign-in.
#[derive(Serialize)]
struct SignInReport<'a> {
    issuer: &'a str,
    client_id: &'a str,
    user_redirect: String,
    operator_redirects: Vec<String>,
    result: Option<&'a SignInTestResult>,
}

pub(crate) fn run(args: &SignInArgs, global: &Global) -> Result<(), Failure> {
    let SignInCommand::Test(args) = &args.command;
    let config = global.load()?;
    let settings = config.sign_in.as_ref().ok_or_else(|| config.missing("sign_in.issuer"))?;
    let mut report = SignInReport::new(&config, settings)?;
    if args.format == CheckFormat::Text {
        output::show(&report.describe_client())?;
        output::remark(&report.advice());
    }

    let tested = check(&config, settings).and_then(|()| args.try_sign_in(&config, settings));
    report.result = tested.as_ref().ok().and_then(Option::as_ref);
    output::show(&match args.format {
        CheckFormat::Text => report.result.map(describe_result).unwrap_or_default(),
        CheckFormat::Json => table::to_json(&report)?,
    })?;

    match tested?.and_then(|result| result.refusal) {
        None => Ok(()),
        Some(refusal) => Err(Failure::say(
            format!("jeton would refuse this sign-in: {refusal}"),
            "if you change [sign_in] or the client secret, reload the service before the next test",
        )),
    }
}

/// Checks all that needs no service.
fn check(config: &Config, settings: &SignInSettings) -> Result<(), Failure> {
    // A fault of the files comes back as the error of `ask_provider`.
    sign_in::problems(config).iter().filter(|problem| !problem.is_fault()).for_each(output::report);
    if !settings.roles.is_empty() && config.admin.listen.is_none() {
        output::warn("operators cannot sign in here, because `admin.listen` is off");
    }
    if config.admin.signing_key.is_none() {
        return Err(Failure::say(
            "this machine has no `admin.signing_key`, so it does not talk to the provider",
            "set it to the file of a profile key; in a cluster, run this test at a node that has it",
        ));
    }
    sign_in::ask_provider(settings)?;
    output::remark("The provider has sent its settings and keys.");
    Ok(())
}

impl SignInTestArgs {
    /// Returns the result of one sign-in, or `None` with `--wait 0`.
    fn try_sign_in(
        &self,
        config: &Config,
        settings: &SignInSettings,
    ) -> Result<Option<SignInTestResult>, Failure> {
        let node = AdminClient::open(config, None, &self.passphrase)?;
        let test = sign_in::begin_test(&node, settings)?;
        let shown = settings.warnings();
        test.warnings.iter().filter(|warning| !shown.contains(warning)).for_each(output::warn);
        if self.wait == 0 {
            sign_in::ask_service(&node, settings)?;
            output::remark(
                "The service has these settings. Only a real sign-in tests the client id, the \
                 secret and the claims.",
            );
            return Ok(None);
        }

        output::remark(&format!(
            "\nOpen this address in a browser, and sign in within {} s:",
            self.wait
        ));
        match self.format {
            CheckFormat::Text => output::show(&format!("{}\n", test.address))?,
            CheckFormat::Json => output::remark(&test.address),
        }
        node.await_sign_in_test(&test, Duration::from_secs(self.wait.into())).map(Some)
    }
}

impl<'a> SignInReport<'a> {
    fn new(config: &Config, settings: &'a SignInSettings) -> Result<Self, Failure> {
        let public_url = config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))?;
        let operator_redirects = if settings.roles.is_empty() {
            Vec::new()
        } else {
            sign_in::operator_callbacks(config)
        };
        Ok(Self {
            issuer: &settings.issuer,
            client_id: &settings.client_id,
            user_redirect: user_callback(public_url),
            operator_redirects,
            result: None,
        })
    }

    fn describe_client(&self) -> String {
        let mut facts = Facts::default();
        facts.add("issuer", self.issuer);
        facts.add("client id", self.client_id);
        facts.add("redirect for users", &self.user_redirect);
        for address in &self.operator_redirects {
            facts.add("redirect for operators", address);
        }
        facts.to_text()
    }

    fn advice(&self) -> String {
        let mut lines = vec!["\nRegister the redirect address for users at the provider."];
        if !self.operator_redirects.is_empty() {
            lines
                .push("For operators, register the address with the host and port that they open.");
        }
        let has_ip = |address: &String| Url::parse(address).is_ok_and(|url| url.domain().is_none());
        if has_ip(&self.user_redirect) || self.operator_redirects.iter().any(has_ip) {
            lines.push(
                "Google accepts no IP address there, except a loopback address: use a host name.",
            );
        }
        lines.join("\n")
    }
}

fn describe_result(result: &SignInTestResult) -> String {
    let mut facts = Facts::default();
    for (name, value) in &result.claims {
        facts.add("claim", visible_json(format!("{name} = {value}")));
    }
    if let Some(user) = &result.user {
        let state =
            if result.is_bound { "bound to this account" } else { "not bound to this account" };
        facts.add("user", format!("{user} ({state})"));
    }
    if !result.claims.is_empty() {
        facts.add("in sign_in.users", if result.is_user { "yes" } else { "no" });
        facts.add("role", result.role.map_or_else(|| "none".to_owned(), |role| role.to_string()));
    }
    facts.add("decision", if result.refusal.is_none() { "admitted" } else { "refused" });
    format!("\n{}", facts.to_text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_can_neither_steer_the_terminal_nor_hide_a_character() {
        let mut result = SignInTestResult::default();
        result.claims.insert("a\u{1b}[2J\nb".to_owned(), "c\u{1b}\u{9b}\u{200b}\n".into());
        let expected = "a\u{fffd}[2J\u{fffd}b = \"c\\u001b\\u009b\\u200b\\n\"\n";
        let text = describe_result(&result);
        assert!(text.contains(expected), "{text:?}");
    }
}
