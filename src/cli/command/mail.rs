//! `jeton mail test`: tries `[mail]`, and names what is wrong with it.

use clap::{Args, Subcommand};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::Nonce;
use jeton_mail::settings::{Carrier, PASSWORD_VARIABLE, Security};
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::CheckFormat;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::{output, table};

const EXAMPLES: &str = "\
Examples:
  jeton mail test you@example.com    # send an email without a link
  jeton mail test                    # connect, log in and name the sender, but send nothing

To email links, use `jeton mint --mail`. `jeton config example` shows [mail].";

/// Test the email settings
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MailArgs {
    #[command(subcommand)]
    command: MailCommand,
}

#[derive(Subcommand)]
enum MailCommand {
    Test(MailTestArgs),
}

/// Send a test email, and report any problem
///
/// Exits with 0 if the server has accepted the email. Only the recipient can tell whether it
/// arrives.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
struct MailTestArgs {
    /// Recipient; one outside your own domain also tests whether the server relays
    #[arg(value_name = "ADDRESS", value_parser = MailAddress::pasted)]
    to: Option<MailAddress>,

    /// Output format
    #[arg(long, value_enum, default_value_t = CheckFormat::Text)]
    format: CheckFormat,
}

pub(crate) fn run(args: &MailArgs, global: &Global) -> Result<(), Failure> {
    let MailCommand::Test(MailTestArgs { to, format }) = &args.command;
    let config = global.load()?;
    let public_url = config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))?;
    let mailer = config.mailer(public_url)?;
    let mail = mailer.config();
    for warning in mail.warnings(&config.users()) {
        output::warn(warning);
    }

    let login = mailer.test(to.as_ref(), Nonce(random::bytes()?), SystemClock.now())?;
    let security = match &mail.carrier {
        Carrier::Smtp(server) => Some(match server.security {
            Security::StartTls => "starttls",
            Security::Tls => "tls",
            Security::None => "none",
        }),
        Carrier::Sendmail(_) => None,
    };
    let via = mail.carrier.to_string();
    let from = &mail.from;
    if matches!(format, CheckFormat::Json) {
        let result =
            json!({"via": via, "security": security, "login": login, "from": from, "to": to});
        return output::show(&table::to_json(&result)?);
    }

    let mut facts = Facts::default();
    facts.add("via", via);
    if let Some(security) = security {
        facts.add("security", security);
        facts.add("login", login.as_deref().unwrap_or("none"));
    }
    facts.add("from", from.as_str());
    facts.add("to", to.as_ref().map_or("not tested", MailAddress::as_str));
    output::show(&facts.to_text())?;
    output::remark(if to.is_some() {
        "The email was accepted. Check that it arrives, and not as spam."
    } else {
        "Nothing was sent. Some servers check the sender only when an email is sent, so also run: \
         jeton mail test ADDRESS"
    });
    output::remark(&next_step(&mail.carrier));
    Ok(())
}

/// Says what the admin pages need before they can send through `carrier`.
fn next_step(carrier: &Carrier) -> String {
    const RELOAD: &str =
        "To use new settings in the admin pages, reload the service: systemctl reload jeton";
    match carrier {
        Carrier::Sendmail(_) => {
            format!(
                "The packaged service cannot use `mail.sendmail`, and needs `mail.host`. {RELOAD}"
            )
        }
        // This command cannot see the service's environment, and a reload does not change it.
        Carrier::Smtp(server)
            if server.login.as_ref().is_some_and(|it| it.secret.is_variable()) =>
        {
            format!("The service needs {PASSWORD_VARIABLE} in its own environment. {RELOAD}")
        }
        Carrier::Smtp(_) => RELOAD.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jeton_service::node::config::{Config, Environment};

    use super::*;

    #[test]
    fn names_the_variable_only_if_the_password_comes_from_it() {
        for (login, expected) in
            [("", false), ("user = 'vpn'", true), ("user = 'vpn'\npassword_file = 'secret'", false)]
        {
            let text = format!("[mail]\nfrom = 'a@b'\nhost = 'mail.test'\n{login}");
            let (config, _) =
                Config::parse(&text, &Environment::default(), Path::new("jeton.toml"));
            let step = next_step(&config.mail.unwrap().carrier);
            assert_eq!(step.contains(PASSWORD_VARIABLE), expected, "{step}");
            assert!(step.ends_with("systemctl reload jeton"), "{step}");
        }
    }
}
