//! `[mail]`.

use std::net::IpAddr;
use std::num::{NonZeroU16, NonZeroU32};
use std::path::PathBuf;
use std::time::Duration;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::steers;
use jeton_mail::MailConfig;
use jeton_mail::settings::{
    Carrier, OauthClient, Program, SecretSource, Security, SmtpLogin, SmtpServer,
};
use lettre::transport::smtp::authentication::Mechanism;

use super::document::Settings;
use super::error::Origin;
use super::setting::{FromSetting, Raw};
use crate::listeners::cluster::NodeAddress;

/// What Microsoft 365 allows one mailbox.
const PER_MINUTE: NonZeroU32 = NonZeroU32::new(30).expect("it is not zero");
const TIMEOUT_S: u32 = 15;

/// Twice the five minutes for which greylisting usually delays a mail.
const RETRY_TIME_S: u32 = 600;

/// The port of submission over TLS. Source: RFC 8314, section 7.3.
const TLS_PORT: u16 = 465;

/// Each first setting means something only beside the second.
const NEEDS: [(&str, &str); 13] = [
    ("mail.host", "mail.from"),
    ("mail.sendmail", "mail.from"),
    ("mail.port", "mail.host"),
    ("mail.security", "mail.host"),
    ("mail.ca_file", "mail.host"),
    ("mail.user", "mail.host"),
    ("mail.auth", "mail.user"),
    ("mail.password_file", "mail.user"),
    ("mail.token_command", "mail.user"),
    ("mail.token_url", "mail.user"),
    ("mail.token_url", "mail.client_id"),
    ("mail.client_id", "mail.token_url"),
    ("mail.scope", "mail.token_url"),
];

/// The settings that contradict each other.
const EXCLUDES: [(&str, &str); 3] = [
    ("mail.sendmail", "mail.host"),
    ("mail.token_command", "mail.token_url"),
    ("mail.token_command", "mail.password_file"),
];

/// Reads `[mail]`. Returns `None` without a server or a program: there is no default.
pub(super) fn read(settings: &mut Settings<'_>) -> Option<MailConfig> {
    check_together(settings);
    let server = server(settings).map(Box::new).map(Carrier::Smtp);
    let sendmail = program(settings, "mail.sendmail").map(Carrier::Sendmail);
    let from = settings.take("mail.from");
    let per_minute = settings.take("mail.per_minute").unwrap_or(PER_MINUTE);
    let mut seconds = |key, default| {
        Duration::from_secs(settings.take(key).map_or(default, NonZeroU32::get).into())
    };
    let timeout = seconds("mail.timeout_s", TIMEOUT_S);
    let retry_time = seconds("mail.retry_time_s", RETRY_TIME_S);
    let (NamedAddress(from_name, from), carrier) = from.zip(server.or(sendmail))?;
    Some(MailConfig { from, from_name, carrier, per_minute, timeout, retry_time })
}

fn check_together(settings: &mut Settings<'_>) {
    settings.check_needs(&NEEDS);
    let is_set = |key| settings.origin(key) != Origin::Nowhere;
    let mut faults = Vec::new();
    for (key, other) in EXCLUDES {
        if is_set(key) && is_set(other) {
            faults.push((key, format!("`{key}` contradicts `{other}`")));
        }
    }
    if is_set("mail.from") && !is_set("mail.host") && !is_set("mail.sendmail") {
        faults.push(("mail.from", "`mail.from` needs `mail.host` or `mail.sendmail`".into()));
    }

    for (key, what) in faults {
        settings.fault(key, settings.origin(key), what);
    }
}

fn server(settings: &mut Settings<'_>) -> Option<SmtpServer> {
    let origin = settings.origin("mail.security");
    let host = settings.take("mail.host");
    let port = settings.take("mail.port").map(NonZeroU16::get);
    let usual = if port == Some(TLS_PORT) { Security::Tls } else { Security::StartTls };
    let security = settings.take("mail.security").unwrap_or(usual);
    let port = port.unwrap_or(match security {
        Security::StartTls => 587,
        Security::Tls => TLS_PORT,
        Security::None => 25,
    });
    let ca_file = settings.take_path("mail.ca_file");
    let login = login(settings);
    let MailHost(host) = host?;
    let server = SmtpServer { host, port, security, ca_file, login };
    if security == Security::None && server.login.is_some() && !server.is_local() {
        let what = "`mail.security` is \"none\", so others could read the password of `mail.user`";
        settings.fault("mail.security", origin, what);
    }
    Some(server)
}

fn login(settings: &mut Settings<'_>) -> Option<SmtpLogin> {
    let origin = settings.origin("mail.auth");
    let user = settings.take("mail.user");
    let mechanism = settings.take("mail.auth");
    let file = settings.take_path("mail.password_file");
    let command = program(settings, "mail.token_command");
    let token_url = settings.take("mail.token_url");
    let client_id = settings.take("mail.client_id");
    let scope = settings.take("mail.scope");

    let secret = match (command, token_url.zip(client_id)) {
        (Some(command), _) => SecretSource::Command(command),
        (None, Some((TokenUrl(token_url), id))) => {
            SecretSource::Client(OauthClient { token_url, id, scope, secret_file: file })
        }
        (None, None) => SecretSource::Stored(file),
    };
    let has_token = !matches!(secret, SecretSource::Stored(_));
    if has_token && mechanism.is_some_and(|mechanism| mechanism != Mechanism::Xoauth2) {
        settings.fault("mail.auth", origin, "`mail.auth` must be \"xoauth2\" for a token");
    }
    let mechanisms = match mechanism {
        Some(mechanism) => vec![mechanism],
        None if has_token => vec![Mechanism::Xoauth2],
        None => vec![Mechanism::Plain, Mechanism::Login],
    };
    Some(SmtpLogin { user: user?, mechanisms, secret })
}

/// Takes a command. A program without a directory is looked up in `PATH`.
fn program(settings: &mut Settings<'_>, key: &'static str) -> Option<Program> {
    let CommandWords(name, arguments) = settings.take(key)?;
    let path = if name.contains('/') { settings.resolve(&name) } else { PathBuf::from(name) };
    Some(Program { path, arguments })
}

/// A program and its arguments, quoted as in a shell.
struct CommandWords(String, Vec<String>);

impl FromSetting for CommandWords {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let mut words = shlex::split(raw.text()?).unwrap_or_default().into_iter();
        let name =
            words.next().ok_or("must be a program and its arguments, with each quote closed")?;
        Ok(Self(name, words.collect()))
    }
}

struct NamedAddress(Option<String>, MailAddress);

impl FromSetting for NamedAddress {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let (name, address) = MailAddress::with_name(raw.text()?)
            .map_err(|_| "must be ADDRESS or NAME <ADDRESS>, such as vpn@example.com")?;
        Ok(Self(name.map(str::to_owned), address))
    }
}

struct MailHost(String);

impl FromSetting for MailHost {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let host = raw.text()?.trim_matches(['[', ']']);
        // Adding a port fails if the name already has a port.
        if host.parse::<IpAddr>().is_ok() || format!("{host}:1").parse::<NodeAddress>().is_ok() {
            return Ok(Self(host.to_owned()));
        }
        // The message does not quote the value: a URL may have a password.
        Err("must be a name such as smtp.example.com, or an IP address; the port is `mail.port`"
            .into())
    }
}

struct TokenUrl(String);

impl FromSetting for TokenUrl {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let url = raw.text()?;
        let is_url = url.starts_with("https://") && !url.contains(|c| c == ' ' || steers(c));
        is_url.then(|| Self(url.to_owned())).ok_or_else(|| "must be an https:// URL".to_owned())
    }
}

impl FromSetting for NonZeroU16 {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let number = NonZeroU32::from_setting(raw).ok().and_then(|number| number.try_into().ok());
        number
            .ok_or_else(|| format!("must be a whole number from 1 to {}, without quotes", u16::MAX))
    }
}

impl FromSetting for Security {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        match raw.text()?.to_ascii_lowercase().as_str() {
            "starttls" => Ok(Self::StartTls),
            "tls" => Ok(Self::Tls),
            "none" => Ok(Self::None),
            _ => Err("must be \"starttls\", \"tls\" or \"none\"".to_owned()),
        }
    }
}

impl FromSetting for Mechanism {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        match raw.text()?.to_ascii_lowercase().as_str() {
            "plain" => Ok(Self::Plain),
            "login" => Ok(Self::Login),
            "xoauth2" => Ok(Self::Xoauth2),
            _ => Err("must be \"plain\", \"login\" or \"xoauth2\"".to_owned()),
        }
    }
}
