//! Reaches the public listener as a recipient does: through `public_url`.

use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::Duration;

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::{PublicUrl, REST_PATH};
use jeton_openvpn::probe::routes;
use jeton_service::net::{https_client, trusted_roots};
use jeton_service::node::config::Config;
use rustls::CertificateError;
use ureq::Agent;
use ureq::tls::TlsConfig;
use zeroize::Zeroizing;

use super::check::CheckResult::{Fault, NotTested, Warning};
use super::check::{CheckResult, DoctorCheck};
use crate::client::START_HINT;
use crate::client::health::{self, ProxyHeader};

/// How long a name and a connection may take, each.
const CONNECTING: Duration = Duration::from_secs(2);

/// How long a request may take.
const ANSWERING: Duration = Duration::from_secs(5);

/// The most bytes of a profile that are read.
const PROFILE_LEN_MAX: usize = 1 << 20;

/// An HTTP client that shows links only to jeton or its proxy.
pub(super) struct LinkClient {
    agent: Agent,
    /// The start of each URL.
    pub(super) origin: String,
    /// The address of the listener on this machine, if the client connects straight to it.
    pub(super) local: Option<IpAddr>,
}

impl LinkClient {
    /// Spends a use of `token`. Returns the status and the body.
    pub(super) fn fetch(&self, token: &str) -> Result<(u16, Zeroizing<Vec<u8>>), String> {
        let url = Zeroizing::new([&self.origin, REST_PATH, "?token=", token].concat());
        let hidden = |error: ureq::Error| error.to_string().replace(token, "TOKEN");
        let mut request = self.agent.get(url.as_str());
        // This machine may be a listed proxy, which has to name its client.
        if let Some(own) = self.local {
            request = request.header("X-Forwarded-For", own.to_string());
        }
        let response = request.call().map_err(hidden)?;
        let status = response.status().as_u16();
        let body = input::stream(response.into_body().into_reader(), PROFILE_LEN_MAX);
        Ok((status, body.map_err(|error| error.to_string())?))
    }

    fn public(url: &PublicUrl, tls: TlsConfig) -> Self {
        // No proxy and no redirect, because either could read the token.
        let config = https_client::config(ANSWERING)
            .proxy(None)
            .timeout_resolve(Some(CONNECTING))
            .timeout_connect(Some(CONNECTING))
            .tls_config(tls);
        Self { agent: config.build().new_agent(), origin: url.to_string(), local: None }
    }

    /// Returns a client of the listener on this machine.
    pub(super) fn local(config: &Config) -> Self {
        let agent = health::agent(ProxyHeader::expected_by(&config.public));
        let local = Some(health::reachable(config.public.listen).ip());
        Self { agent, origin: health::origin(&config.public), local }
    }

    fn readiness(&self) -> Result<u16, ureq::Error> {
        let response = self.agent.get(format!("{}/readyz", self.origin)).call()?;
        Ok(response.status().as_u16())
    }
}

/// Asks the node on this machine whether it is ready.
pub(super) fn node(config: &Config) -> DoctorCheck {
    let url = health::local(&config.public);
    let fault = |detail: String| DoctorCheck::new(Fault, "node", detail);
    match health::ask(&url, ProxyHeader::expected_by(&config.public)) {
        Ok((200, _)) => {
            DoctorCheck::new(CheckResult::Ok, "node", format!("ready at {}", config.public.listen))
        }
        Ok((status, line)) => {
            fault(format!("{url} answers {status}: {}", line.as_deref().unwrap_or("no message")))
                .hint("see the log of the service, or run `jeton status`")
        }
        Err(error) => fault(format!("{url} does not answer: {error}")).hint(START_HINT),
    }
}

/// Checks the certificate of the links, if the service gets it by ACME.
pub(super) fn certificate(config: &Config, now: UnixSeconds) -> Option<DoctorCheck> {
    const NAME: &str = "certificate";
    let status = match config.acme.as_ref()?.stored_status(now) {
        Ok(status) => status,
        Err(error) => {
            let detail = format!("cannot read the service's files: {error}");
            return Some(DoctorCheck::new(NotTested, NAME, detail));
        }
    };
    let Some(trouble) = status.trouble() else {
        let detail = format!("issued; the next one is ordered at {}", status.next_attempt);
        return Some(DoctorCheck::new(CheckResult::Ok, NAME, detail));
    };

    let is_missing = !status.has_certificate && status.last_error.is_some();
    let result = if is_missing { Fault } else { Warning };
    Some(DoctorCheck::new(result, NAME, trouble).hint("`systemctl reload jeton` tries again"))
}

/// Returns `true` if the node answers at `url`, with any certificate.
pub(crate) fn is_reached(url: &PublicUrl) -> bool {
    let answer = health::ask(&format!("{url}/readyz"), ProxyHeader::default());
    answer.is_ok_and(|(status, line)| status == 200 && line.is_some_and(|line| line == "ok"))
}

/// Checks what recipients meet at `url`. Returns a client for `url`, if its certificate is valid
/// or is the certificate of this machine.
pub(super) fn reach(config: &Config, url: &PublicUrl) -> (DoctorCheck, Option<LinkClient>) {
    let say = |result, what: &str| DoctorCheck::new(result, "links", format!("{url} {what}"));
    let proxy = "check that `public_url`, DNS and a proxy, if there is one, lead to this machine";
    let client = LinkClient::public(url, trusted_roots::with(&[]));
    let error = match client.readiness() {
        Ok(200) => {
            return (say(CheckResult::Ok, "answers, with a trusted certificate"), Some(client));
        }
        // A proxy need not pass this path on.
        Ok(status) => {
            let result = if status >= 500 { Fault } else { Warning };
            return (
                say(result, &format!("answers {status} for /readyz")).hint(proxy),
                Some(client),
            );
        }
        Err(error) => error,
    };

    let Some(refused) = certificate_error(&error) else {
        let addresses = routes::resolve(url.host(), 0);
        let is_certain = addresses.iter().any(|address| address.ip().is_loopback());
        let result = if is_certain { Fault } else { Warning };
        return (say(result, &format!("is not reachable from here: {error}")).hint(proxy), None);
    };

    let seen = "browsers show recipients a security warning, and apps may refuse the link";
    let hint = if config.acme.is_some() {
        "see the check `certificate`; recipients must trust the root of a private ACME server"
    } else {
        "get a certificate for this host from a public CA: run `jeton setup`, or see \
         \"HTTPS\" in the manual"
    };
    let is_wrong = matches!(
        refused,
        CertificateError::Expired
            | CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYet
            | CertificateError::NotValidYetContext { .. }
            | CertificateError::NotValidForName
            | CertificateError::NotValidForNameContext { .. }
    );
    let check = if is_wrong {
        say(Fault, &format!("has a wrong certificate ({refused}): {seen}"))
    } else {
        let what = "has a certificate that is self-signed, or from a CA not trusted here";
        say(Warning, &format!("{what}: {seen}"))
    };

    let own = config
        .certificate_file()
        .and_then(|path| input::regular_or_linked(&path, input::KEY_MAX).ok());
    let pinned = own.map(|pem| LinkClient::public(url, trusted_roots::only(&pem, &[])));
    (check.hint(hint), pinned.filter(|client| client.readiness().is_ok()))
}

fn certificate_error(error: &ureq::Error) -> Option<&CertificateError> {
    let tls = if let ureq::Error::Io(error) = error
        && error.kind() == ErrorKind::InvalidData
    {
        error.get_ref()?.downcast_ref::<rustls::Error>()?
    } else if let ureq::Error::Rustls(tls) = error {
        tls
    } else {
        return None;
    };
    if let rustls::Error::InvalidCertificate(refused) = tls { Some(refused) } else { None }
}
