//! Writes mails, and hands them to a server or a program.

use std::fmt;
use std::path::Path;

use jeton_api::texts::share::{Language, Sender};
use jeton_core::failure::Failure;
use jeton_core::os::file_access;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::shell;
use jeton_core::token::{Nonce, UnixSeconds};
use jeton_mint::Minted;

use super::error::{MailEffect, MailError};
use super::message::{AdminNotice, Destination, Letter, Letterhead, address};
use super::program;
use super::settings::{Carrier, MailConfig, Program, Security};
use super::smtp::{SmtpClient, SmtpSession};

/// The most mails over one connection. Servers limit that, and the token of a login expires.
const MAILS_PER_CONNECTION: u32 = 100;

/// Writes mails and sends them, as `[mail]` and `[share]` say.
pub struct Mailer {
    config: MailConfig,
    letterhead: Letterhead,
    outlet: Outlet,
}

enum Outlet {
    Smtp(Box<SmtpClient>),
    Sendmail(Program),
}

/// Sends mails one after the other, over one connection while that lasts.
pub(super) struct Courier<'a> {
    mailer: &'a Mailer,
    /// The open connection, and how many mails it has carried.
    session: Option<(SmtpSession<'a>, u32)>,
    has_connected: bool,
}

impl Mailer {
    /// Reads the files that `config` names, but connects to nothing. `host` is the links' host.
    pub fn open(config: &MailConfig, sender: Sender, host: &str) -> Result<Self, Failure> {
        let outlet = match &config.carrier {
            Carrier::Smtp(server) => {
                Outlet::Smtp(Box::new(SmtpClient::new(server, host, config.timeout)?))
            }
            Carrier::Sendmail(program) => Outlet::Sendmail(program.clone()),
        };
        Ok(Self {
            letterhead: Letterhead::new(config, sender, host),
            config: config.clone(),
            outlet,
        })
    }

    pub const fn config(&self) -> &MailConfig {
        &self.config
    }

    /// Returns the language of a mail for which none is named.
    pub fn language(&self) -> Language {
        self.letterhead.language()
    }

    /// Writes the mail with the share link of `minted`, to be sent `now`.
    pub fn write(
        &self,
        minted: &Minted,
        to: &Destination,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        self.letterhead.link(to, minted, now)
    }

    /// Writes the mail that asks a user to sign in at `page` and replace a device. It has no token.
    pub fn write_reminder(
        &self,
        page: &str,
        to: &Destination,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        self.letterhead.reminder(to, page, now)
    }

    /// Sends one mail, in one attempt, for the API.
    pub fn send(&self, letter: &Letter) -> Result<(), MailError> {
        // The caller may have sent other mails before, so one failed connection does not show that
        // the server is misnamed.
        let mut courier = Courier { has_connected: true, ..Courier::new(self) };
        courier.send(letter).map_err(MailError::without_retries)
    }

    /// Sends `notice` to each of `recipients`, in one attempt. Returns the errors of those that have not
    /// got it, if at least one has.
    ///
    /// # Errors
    ///
    /// [`MailError`] if the email has reached nobody.
    pub fn notify(
        &self,
        recipients: &[MailAddress],
        notice: &AdminNotice,
        id: Nonce,
        now: UnixSeconds,
    ) -> Result<Vec<MailError>, MailError> {
        let mut courier = Courier::new(self);
        let mut errors = Vec::new();
        for (tried, address) in recipients.iter().enumerate() {
            let to = Destination::new(address.clone(), None, None);
            let letter = self.letterhead.notice(&to, notice, id, now);
            let Err(error) = letter.and_then(|letter| courier.send(&letter)) else { continue };
            // The other recipients would only repeat this error, and perhaps a wrong password.
            let concerns_all = !matches!(error.effect, MailEffect::Rejected | MailEffect::Deferred);
            errors.push(error.without_retries());
            if errors.len() > tried && (concerns_all || errors.len() == recipients.len()) {
                return Err(errors.swap_remove(if concerns_all { tried } else { 0 }));
            }
        }
        Ok(errors)
    }

    /// Sends a mail without a link to `to`. Without an address, it only names the sender to the
    /// server. Returns the mechanism of the login, if there was one.
    pub fn test(
        &self,
        to: Option<&MailAddress>,
        id: Nonce,
        now: UnixSeconds,
    ) -> Result<Option<String>, MailError> {
        let mut courier = Courier::new(self);
        let from = &self.config.from;
        match (to, &self.outlet) {
            (Some(to), _) => {
                let to = Destination::new(to.clone(), None, None);
                courier.send(&self.letterhead.test(&to, id, now)?)?;
            }
            (None, Outlet::Smtp(client)) => {
                courier.connection(client)?.begin(&address(from), from.as_str().is_ascii())?;
            }
            (None, Outlet::Sendmail(_)) => {
                let what = "`mail.sendmail` can be tested only with an email";
                return Err(MailError::fatal(what, "name a recipient: jeton mail test ADDRESS"));
            }
        }
        let mechanism = courier.session.and_then(|(session, _)| session.mechanism);
        Ok(mechanism.map(|mechanism| mechanism.to_string()))
    }
}

impl fmt::Debug for Mailer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Mailer({})", self.config.carrier)
    }
}

impl MailConfig {
    /// Returns the files that a mailer reads.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        let files = match &self.carrier {
            Carrier::Smtp(server) => [
                server.ca_file.as_deref(),
                server.login.as_ref().and_then(|login| login.secret.file()),
            ],
            Carrier::Sendmail(_) => [None; 2],
        };
        files.into_iter().flatten()
    }

    /// Returns a warning if links travel unencrypted, or if others than `users` can read the password.
    pub fn warnings(&self, users: &[u32]) -> Vec<String> {
        let Carrier::Smtp(server) = &self.carrier else { return Vec::new() };
        let mut warnings = Vec::new();
        if server.security == Security::None && !server.is_local() {
            warnings.push(format!(
                "`mail.security` is \"none\": links travel to {server} without encryption"
            ));
        }
        if let Some(file) = server.login.as_ref().and_then(|login| login.secret.file())
            && file_access::is_readable_by_others(file, users)
        {
            let file = shell::path(file);
            warnings.push(format!("other users can read `mail.password_file`: chmod 600 {file}"));
        }
        warnings
    }
}

impl<'a> Courier<'a> {
    pub(super) const fn new(mailer: &'a Mailer) -> Self {
        Self { mailer, session: None, has_connected: false }
    }

    pub(super) fn send(&mut self, letter: &Letter) -> Result<(), MailError> {
        let Mailer { config, outlet, .. } = self.mailer;
        let client = match outlet {
            Outlet::Smtp(client) => client,
            Outlet::Sendmail(program) => {
                let addresses = (config.from.as_str(), letter.to.as_str());
                return program::sendmail(program, addresses, &letter.bytes, config.timeout);
            }
        };
        let session = self.connection(client)?;
        let sent = session.send(&address(&config.from), &address(&letter.to), &letter.bytes);
        if sent.is_err() && !session.reset() {
            self.session = None;
        }
        sent
    }

    /// Returns the connection for the next mail.
    fn connection(&mut self, client: &'a SmtpClient) -> Result<&mut SmtpSession<'a>, MailError> {
        let open = self.session.take().filter(|(_, mails)| *mails < MAILS_PER_CONNECTION);
        let (session, mails) = match open {
            Some(open) => open,
            None => (client.connect().map_err(|error| self.fatal_if_never_connected(error))?, 0),
        };
        self.has_connected = true;
        Ok(&mut self.session.insert((session, mails + 1)).0)
    }

    /// A server that has never answered is more likely misnamed than down, so waiting is no use.
    fn fatal_if_never_connected(&self, error: MailError) -> MailError {
        if self.has_connected || error.effect != MailEffect::Unreachable {
            return error;
        }
        MailError { effect: MailEffect::Fatal, ..error }
    }
}
