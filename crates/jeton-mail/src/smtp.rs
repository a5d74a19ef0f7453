//! Speaks SMTP step by step, so that an error can say which step failed.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jeton_core::text::plain_text::error_chain;
use jeton_net::{tls, trusted_roots};
use lettre::Address;
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{Certificate, SmtpConnection, TlsParameters};
use lettre::transport::smtp::commands::{Auth, Data, Mail, Rcpt, Rset};
use lettre::transport::smtp::extension::{ClientId, Extension, MailParameter};
use rustls::CertificateError;
use rustls::pki_types::CertificateDer;
use zeroize::Zeroizing;

use super::diagnosis::{MailRoute, SmtpReply, SmtpStep};
use super::error::{MailEffect, MailError, quote};
use super::settings::{Security, SmtpLogin, SmtpServer};

/// The answer to a whole message may take this many timeouts. Servers scan it first, and a client
/// that gives up too early sends it twice.
const MESSAGE_TIMEOUTS: u32 = 4;

/// The reply by which a server asks for more of a login.
const CHALLENGE: u16 = 334;

/// All that is needed to connect to a server.
pub(super) struct SmtpClient {
    server: SmtpServer,
    hello: ClientId,
    /// The certificates of `mail.ca_file`.
    roots: Vec<CertificateDer<'static>>,
    timeout: Duration,
}

/// A connection that is ready for a mail.
pub(super) struct SmtpSession<'a> {
    client: &'a SmtpClient,
    connection: SmtpConnection,
    /// How it logged in, if it did.
    pub(super) mechanism: Option<Mechanism>,
    /// The secret of the login, in each form in which the server got it.
    secrets: Vec<Zeroizing<String>>,
    /// Whether a step got no answer, so that the server's state is unknown.
    is_broken: bool,
}

impl SmtpClient {
    /// Reads the files that `server` names. `own_host` is the name to greet it with.
    pub(super) fn new(
        server: &SmtpServer,
        own_host: &str,
        timeout: Duration,
    ) -> Result<Self, MailError> {
        let roots =
            server.ca_file.as_deref().map(tls::read_chain).transpose().map_err(|error| {
                MailError::fatal(
                    error_chain(&error),
                    "`mail.ca_file` must name a file with certificates in PEM",
                )
            })?;
        server.login.iter().try_for_each(|login| login.secret.check())?;
        let hello = match own_host.trim_matches(['[', ']']).parse() {
            Ok(IpAddr::V4(address)) => ClientId::Ipv4(address),
            Ok(IpAddr::V6(address)) => ClientId::Ipv6(address),
            Err(_) => ClientId::Domain(own_host.to_owned()),
        };
        Ok(Self { server: server.clone(), hello, roots: roots.unwrap_or_default(), timeout })
    }

    /// Connects, encrypts and logs in, as far as that is configured.
    pub(super) fn connect(&self) -> Result<SmtpSession<'_>, MailError> {
        let security = self.server.security;
        let tls = (security == Security::Tls).then(|| self.tls()).transpose()?;
        let connection = self.greet(tls.as_ref()).map_err(|error| self.not_greeted(&error))?;
        let mut session = SmtpSession {
            client: self,
            connection,
            mechanism: None,
            secrets: Vec::new(),
            is_broken: false,
        };
        if security == Security::StartTls {
            session.start_tls()?;
        }
        self.server.login.iter().try_for_each(|login| session.log_in(login))?;
        Ok(session)
    }

    fn greet(&self, tls: Option<&TlsParameters>) -> Result<SmtpConnection, SmtpError> {
        let address = (self.server.host.as_str(), self.server.port);
        SmtpConnection::connect(address, Some(self.timeout), &self.hello, tls, None)
    }

    fn tls(&self) -> Result<TlsParameters, MailError> {
        let build = || {
            let mut builder = TlsParameters::builder(self.server.host.clone());
            for root in &self.roots {
                builder = builder.add_root_certificate(Certificate::from_der(root.to_vec())?);
            }
            builder.build()
        };
        build().map_err(|error| {
            MailError::fatal(
                error_chain(&error),
                "`mail.ca_file` must name a file with certificates in PEM",
            )
        })
    }

    /// Explains a missing greeting. A server that expects TLS is silent, so TLS is tried.
    fn not_greeted(&self, error: &SmtpError) -> MailError {
        let is_silent = error.is_response() || is_one_of(error, &[ErrorKind::WouldBlock]);
        let speaks_tls = |tls: TlsParameters| match self.greet(Some(&tls)) {
            Ok(mut connection) => {
                connection.abort();
                true
            }
            Err(error) => matches!(tls_error(&error), Some(rustls::Error::InvalidCertificate(_))),
        };
        if is_silent && self.server.security != Security::Tls && self.tls().is_ok_and(speaks_tls) {
            return MailError::fatal(
                format!("{} expects TLS from the first byte, not STARTTLS", self.server),
                "set `mail.security = \"tls\"`, or use the port for STARTTLS, which usually is 587",
            );
        }
        self.explain(SmtpStep::Greeting, error, &[])
    }

    fn explain(&self, step: SmtpStep<'_>, error: &SmtpError, secrets: &[&str]) -> MailError {
        let server = self.server.to_string();
        let text = error.source().map_or_else(|| error.to_string(), ToString::to_string);
        let shown = quote(&text, secrets);
        if let Some(code) = error.status() {
            return SmtpReply { step, code: code.into(), text: &text }.explain(&server, &shown);
        }
        let is_handshake = matches!(step, SmtpStep::Greeting | SmtpStep::StartTls);
        if is_handshake && let Some(error) = tls_error(error) {
            return tls_failure(&server, step, error);
        }
        if error.is_client() {
            let hint = "try another `mail.auth`, and check that the server is an SMTP server";
            return MailError::fatal(format!("cannot speak with {server}: {shown}"), hint);
        }

        let what = if is_one_of(error, &[ErrorKind::WouldBlock, ErrorKind::TimedOut]) {
            format!("{server} does not answer within {} s", self.timeout.as_secs())
        } else if step != SmtpStep::Greeting {
            format!("the connection to {server} broke: {shown}")
        } else if error.is_response() {
            format!("{server} does not greet as an SMTP server: {shown}")
        } else {
            format!("cannot connect to {server}: {shown}")
        };
        let hint = "check `mail.host`, `mail.port` and the firewall: many hosting providers block \
                    the SMTP ports";
        MailError::new(MailEffect::Unreachable, what, hint)
    }
}

impl SmtpSession<'_> {
    fn start_tls(&mut self) -> Result<(), MailError> {
        let client = self.client;
        if !self.connection.can_starttls() {
            return Err(MailError::fatal(
                format!("{} does not offer STARTTLS", client.server),
                "use its port for STARTTLS, which usually is 587. For a relay in a network that you \
                 trust, set `mail.security = \"none\"`",
            ));
        }
        let started = self.connection.starttls(&client.tls()?, &client.hello);
        self.step(SmtpStep::StartTls, started)
    }

    fn log_in(&mut self, login: &SmtpLogin) -> Result<(), MailError> {
        let mechanism = self.connection.server_info().get_auth_mechanism(&login.mechanisms);
        let mechanism = mechanism.ok_or_else(|| self.no_mechanism(login))?;
        let secret = login.secret.fetch(&self.client.roots, self.client.timeout)?;
        let credentials = Credentials::new(login.user.clone(), secret.to_string());
        let challenge = (mechanism == Mechanism::Login).then_some("Password:");
        let sent = Zeroizing::new(mechanism.response(&credentials, challenge).unwrap_or_default());
        self.secrets = vec![Zeroizing::new(BASE64_STANDARD.encode(sent.as_bytes())), secret];

        let reply = if mechanism == Mechanism::Xoauth2 {
            // Google refuses with a challenge, and gives its reason only after an empty line.
            let connection = &mut self.connection;
            let reply =
                Auth::new(mechanism, credentials, None).and_then(|auth| connection.command(auth));
            reply.and_then(|reply| {
                if reply.has_code(CHALLENGE) { connection.command("\r\n") } else { Ok(reply) }
            })
        } else {
            self.connection.auth(&[mechanism], &credentials)
        };
        self.step(SmtpStep::Login, reply)?;
        self.mechanism = Some(mechanism);
        Ok(())
    }

    fn no_mechanism(&self, login: &SmtpLogin) -> MailError {
        let server = &self.client.server;
        let info = self.connection.server_info();
        let all = [Mechanism::Plain, Mechanism::Login, Mechanism::Xoauth2];
        let offered = all.into_iter().filter(|mechanism| info.supports_auth_mechanism(*mechanism));
        let offered: Vec<_> = offered.map(|mechanism| mechanism.to_string()).collect();
        if offered.is_empty() {
            return MailError::fatal(
                format!("{server} offers no login by PLAIN, LOGIN or XOAUTH2"),
                "remove `mail.user` for a relay without a login. Other servers offer one only on \
                 port 587 or 465, and only over TLS",
            );
        }
        let wanted: Vec<_> = login.mechanisms.iter().map(ToString::to_string).collect();
        MailError::fatal(
            format!(
                "{server} offers a login by {}, not by {}",
                offered.join(", "),
                wanted.join(" or ")
            ),
            "set `mail.auth` to one that it offers. For XOAUTH2, also set `mail.token_url` or \
             `mail.token_command`",
        )
    }

    /// Names the sender of a mail, with or without addresses that `are_ascii`.
    pub(super) fn begin(&mut self, from: &Address, are_ascii: bool) -> Result<(), MailError> {
        if !are_ascii && !self.connection.server_info().supports_feature(Extension::SmtpUtfEight) {
            return Err(MailError::new(
                MailEffect::Rejected,
                format!("{} accepts only ASCII addresses", self.client.server),
                "use another address, or write its domain in the form xn--...",
            ));
        }
        let parameters = if are_ascii { Vec::new() } else { vec![MailParameter::SmtpUtfEight] };
        let reply = self.connection.command(Mail::new(Some(from.clone()), parameters));
        self.step(SmtpStep::Sender, reply).map(drop)
    }

    /// Sends one mail. `Ok` means that the server has taken responsibility for it.
    pub(super) fn send(
        &mut self,
        from: &Address,
        to: &Address,
        message: &[u8],
    ) -> Result<(), MailError> {
        // The bodies are encoded, so all that is not ASCII is in the addresses of the header.
        self.begin(from, message.is_ascii())?;
        let route = MailRoute { from: from.as_ref(), to: to.as_ref() };
        let reply = self.connection.command(Rcpt::new(to.clone(), Vec::new()));
        self.step(SmtpStep::Recipient(route), reply)?;
        let reply = self.connection.command(Data);
        self.step(SmtpStep::Message(route), reply)?;

        // Setting a timeout fails only on a closed socket, which the next step reports.
        let _ = self.connection.set_timeout(Some(self.client.timeout * MESSAGE_TIMEOUTS));
        let reply = self.connection.message(message);
        let _ = self.connection.set_timeout(Some(self.client.timeout));
        let sent = self.step(SmtpStep::Message(route), reply).map(drop);
        sent.map_err(|error| if self.is_broken { error.in_doubt() } else { error })
    }

    /// Abandons a mail that has begun. Returns `true` if the connection is ready for the next one.
    pub(super) fn reset(&mut self) -> bool {
        !self.is_broken && self.connection.command(Rset).is_ok()
    }

    fn step<T>(
        &mut self,
        step: SmtpStep<'_>,
        result: Result<T, SmtpError>,
    ) -> Result<T, MailError> {
        result.map_err(|error| {
            self.is_broken |= error.status().is_none();
            let secrets: Vec<_> = self.secrets.iter().map(|secret| secret.as_str()).collect();
            self.client.explain(step, &error, &secrets)
        })
    }
}

impl Drop for SmtpSession<'_> {
    fn drop(&mut self) {
        if !self.is_broken {
            self.connection.abort();
        }
    }
}

fn io_error(error: &SmtpError) -> Option<&io::Error> {
    error.source()?.downcast_ref()
}

fn is_one_of(error: &SmtpError, kinds: &[ErrorKind]) -> bool {
    io_error(error).is_some_and(|error| kinds.contains(&error.kind()))
}

fn tls_error(error: &SmtpError) -> Option<&rustls::Error> {
    io_error(error)?.get_ref()?.downcast_ref()
}

fn tls_failure(server: &str, step: SmtpStep<'_>, error: &rustls::Error) -> MailError {
    if let rustls::Error::InvalidCertificate(error) = error {
        let (what, hint) = certificate_fault(error);
        return MailError::fatal(format!("the certificate of {server} {what} ({error})"), hint);
    }
    if step == SmtpStep::Greeting && matches!(error, rustls::Error::InvalidMessage(_)) {
        return MailError::fatal(
            format!("{server} greets in plain text, so it expects STARTTLS, not TLS"),
            "set `mail.security = \"starttls\"`, or use the port for TLS, which usually is 465",
        );
    }
    let hint = "the server must speak TLS 1.2 or 1.3, and ask for no certificate of the client";
    MailError::fatal(format!("TLS with {server} fails: {error}"), hint)
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the library may add kinds")]
fn certificate_fault(error: &CertificateError) -> (&'static str, String) {
    match error {
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            ("is for another name", "set `mail.host` to a name that the certificate has".into())
        }
        CertificateError::Expired
        | CertificateError::ExpiredContext { .. }
        | CertificateError::NotValidYet
        | CertificateError::NotValidYetContext { .. } => {
            ("is not valid now", "renew it, or set this machine's clock".into())
        }
        // `openssl req -x509` makes a CA certificate by default.
        CertificateError::Other(other) if format!("{other:?}").contains("CaUsedAsEndEntity") => (
            "is not trusted, because it is the certificate of a CA",
            "give the server a certificate with `basicConstraints = CA:FALSE`, and name that \
             certificate or its CA in `mail.ca_file`"
                .into(),
        ),
        _ => ("is not trusted", trusted_roots::remedy(error, "mail.ca_file")),
    }
}
