//! Reaches the public listener as a recipient does: through `public_url`.

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::probe::routes;
use jeton_service::net::trusted_roots;
use jeton_service::net::visit::{ADDRESSES_MAX, Visit};
use jeton_service::node::config::Config;
use rustls::CertificateError;

use super::check::CheckResult::{self, Fault, NotTested, Warning};
use super::check::DoctorCheck;
use crate::client::START_HINT;
use crate::client::health::{self, ProxyHeader};
use crate::client::link_client::LinkClient;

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
    Some(DoctorCheck::new(result, NAME, trouble).hint(status.remedy()))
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
    let mut addresses = routes::resolve(url.host(), url.port());
    addresses.truncate(ADDRESSES_MAX);
    let visits = routes::at_once(&addresses, |address| Visit::make(url, "/readyz", *address));
    let Some(visit) = visits.iter().flatten().next() else {
        let error = visits.into_iter().rev().find_map(Result::err).map(|error| error.to_string());
        let error = error.as_deref().unwrap_or("its host has no address");
        let is_certain = addresses.iter().any(|address| address.ip().is_loopback());
        let result = if is_certain { Fault } else { Warning };
        return (say(result, &format!("is not reachable from here: {error}")).hint(proxy), None);
    };

    let Some(refused) = &visit.rejection else {
        let check = match visit.status {
            200 => say(CheckResult::Ok, "answers, with a trusted certificate"),
            // A proxy need not pass this path on.
            status => {
                let result = if status >= 500 { Fault } else { Warning };
                say(result, &format!("answers {status} for /readyz")).hint(proxy)
            }
        };
        return (check, Some(LinkClient::public(url, trusted_roots::with(&[]))));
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
