//! What `[mail]` says.

use std::fmt;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use jeton_core::text::mail_address::MailAddress;
use lettre::transport::smtp::authentication::Mechanism;

/// The variable with the password, if `mail.password_file` is not set.
pub const PASSWORD_VARIABLE: &str = "JETON_MAIL_PASSWORD";

/// `[mail]`: how links are mailed.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct MailConfig {
    pub from: MailAddress,
    /// The name in `mail.from`, if it has one.
    pub from_name: Option<String>,
    pub carrier: Carrier,
    pub per_minute: NonZeroU32,
    /// How long a server or a program may take for one step.
    pub timeout: Duration,
    /// How long a mail is tried again after its first temporary failure.
    pub retry_time: Duration,
}

/// What takes the mails.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Carrier {
    Smtp(Box<SmtpServer>),
    Sendmail(Program),
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SmtpServer {
    /// A name, or an IP address without brackets.
    pub host: String,
    pub port: u16,
    pub security: Security,
    /// Root certificates to trust besides the system's.
    pub ca_file: Option<PathBuf>,
    /// `None` for a relay that needs no login.
    pub login: Option<SmtpLogin>,
}

/// How the connection is encrypted. There is no "if offered": an attacker could remove the offer.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Security {
    StartTls,
    Tls,
    None,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SmtpLogin {
    pub user: String,
    /// The first of these that the server offers is used.
    pub mechanisms: Vec<Mechanism>,
    pub secret: SecretSource,
}

/// Where the password or the access token comes from.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum SecretSource {
    /// This file, or else [`PASSWORD_VARIABLE`].
    Stored(Option<PathBuf>),
    /// The output of a program.
    Command(Program),
    /// The client credentials grant of OAuth 2.0.
    Client(OauthClient),
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub struct OauthClient {
    pub token_url: String,
    pub id: String,
    pub scope: Option<String>,
    /// The file with the client's secret; without one, it is in [`PASSWORD_VARIABLE`].
    pub secret_file: Option<PathBuf>,
}

/// A program and its first arguments. No shell reads them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Program {
    pub path: PathBuf,
    pub arguments: Vec<String>,
}

impl MailConfig {
    /// Returns the least time between two attempts.
    pub(super) fn interval(&self) -> Duration {
        Duration::from_secs(60) / self.per_minute.get()
    }
}

impl SmtpServer {
    /// Returns `true` if the connection stays on this machine.
    pub fn is_local(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|host: IpAddr| host.is_loopback())
    }
}

/// Writes `HOST:PORT`.
impl fmt::Display for SmtpServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

/// Writes the server or the program.
impl fmt::Display for Carrier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Smtp(server) => server.fmt(f),
            Self::Sendmail(program) => program.path.display().fmt(f),
        }
    }
}
