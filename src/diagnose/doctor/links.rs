//! Reaches the public listener as a recipient does: through `public_url`.

use jeton_api::json::links::LinkHealth;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_net::acme::{AcmeStatus, LETS_ENCRYPT};
use jeton_net::trusted_roots;
use jeton_openvpn::probe::routes;
use jeton_service::node::config::Config;
use jeton_service::service::PublicEndpoint;

use super::check::CheckResult::{self, Fault, NotTested, Warning};
use super::check::DoctorCheck;
use crate::client::START_HINT;
use crate::client::health::{self, ProxyHeader};
use crate::client::link_client::LinkClient;
use crate::diagnose::check::is_self_signed;
use crate::diagnose::problems::{Diagnosis, KnownProblem, ProblemSource};

const CERTIFICATE: &str = "certificate";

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
    Some(match config.acme.as_ref()?.stored_status(now) {
        Ok(status) => describe_order(&status),
        Err(error) => {
            let detail = format!("cannot read the service's files: {error}");
            DoctorCheck::new(NotTested, CERTIFICATE, detail)
        }
    })
}

/// Returns the check of an order. While there is no certificate, the check `reports` that problem.
fn describe_order(status: &AcmeStatus) -> DoctorCheck {
    let Some(trouble) = status.trouble() else {
        let detail = format!("issued; the next one is ordered at {}", status.next_attempt);
        return DoctorCheck::new(CheckResult::Ok, CERTIFICATE, detail);
    };

    let has_failed = !status.has_certificate && status.last_error.is_some();
    let level = if has_failed { Level::Fault } else { Level::Warning };
    let problem = Problem::new(level, trouble)
        .named(ProblemName::LinksCertificateOverdue)
        .with_remedy(status.remedy());
    let known = KnownProblem::new(ProblemSource::Service, problem.clone());
    let reports = (!status.has_certificate).then(|| known.into());
    DoctorCheck { name: CERTIFICATE, reports, ..problem.into() }
}

/// Returns `true` if jeton answers at `url`, with any certificate.
pub(crate) fn is_reached(url: &PublicUrl) -> bool {
    PublicEndpoint::is_reached(url, SystemClock.now())
}

/// Reports the service's judgment of `url`. Also returns a client for the test link, if the URL's
/// certificate is valid or is the certificate of this machine. `order` is the check `certificate`.
pub(super) fn public_url(
    config: &Config,
    url: &PublicUrl,
    diagnosis: &Diagnosis,
    order: Option<&DoctorCheck>,
    is_setup: bool,
) -> (DoctorCheck, Option<LinkClient>) {
    let (is_trusted, client) = match diagnosis.links.as_ref().map(|links| links.state) {
        None | Some(LinkHealth::Unchecked) => (!is_self_signed(config), None),
        Some(LinkHealth::Working | LinkHealth::Dead) => verified_client(config, url),
    };
    let directory = config.acme.as_ref().map(|acme| acme.directory.as_str());
    let check = describe(url, diagnosis, is_trusted, order, directory);
    // `setup` does not fail while the administrator still has to set up a proxy.
    let may_await_proxy = is_setup
        && check.is_fault()
        && diagnosis.problems.iter().any(|known| known.name == ProblemName::LinksUnreachable)
        && !routes::resolve(url.host(), url.port()).iter().any(|it| it.ip().is_loopback());
    let is_explained = order.is_some_and(DoctorCheck::is_fault);
    (if may_await_proxy || is_explained { check.into_warning() } else { check }, client)
}

/// Returns whether this machine's root certificates vouch for `url`, and a client that accepts it.
fn verified_client(config: &Config, url: &PublicUrl) -> (bool, Option<LinkClient>) {
    let trusting = LinkClient::public(url, trusted_roots::with(&[]));
    if trusting.completes_request() {
        return (true, Some(trusting));
    }
    let own = config
        .certificate_file()
        .and_then(|path| input::regular_or_linked(&path, input::KEY_MAX).ok());
    let pinned = own.map(|pem| LinkClient::public(url, trusted_roots::only(&pem)));
    (false, pinned.filter(LinkClient::completes_request))
}

fn describe(
    url: &PublicUrl,
    diagnosis: &Diagnosis,
    is_trusted: bool,
    order: Option<&DoctorCheck>,
    acme_directory: Option<&str>,
) -> DoctorCheck {
    const NAME: &str = "links";
    let names = [ProblemName::LinksUnreachable, ProblemName::LinksCertificateRefused];
    if let Some(known) = diagnosis.problems.iter().find(|known| known.is_any_of(&names)) {
        let reports = Some(known.clone().into());
        return DoctorCheck {
            name: NAME,
            is_obstacle: true,
            reports,
            ..known.problem.clone().into()
        };
    }

    let links = diagnosis.links.as_ref();
    let detail = links
        .and_then(|links| links.detail.as_ref())
        .map(|why| format!(": {why}"))
        .unwrap_or_default();
    let say = |result, what: &str| DoctorCheck::new(result, NAME, format!("{url} {what}"));
    let hint = match acme_directory {
        Some(LETS_ENCRYPT) => "see the check `certificate`",
        Some(_) => "recipients must trust the root of your ACME server",
        None => {
            "get a certificate for this host from a public CA: run `jeton setup`, or see \
             \"HTTPS\" in the manual"
        }
    };
    let state = links.map_or(LinkHealth::Unchecked, |links| links.state);
    // The service gives the failed order as the reason, which the check `certificate` has told already.
    if let Some(order) = order.filter(|order| order.reports.is_some())
        && (state == LinkHealth::Dead || !is_trusted)
    {
        let check =
            say(Warning, "has no trusted certificate yet").hint("see the check `certificate`");
        return DoctorCheck { reports: order.reports.clone(), ..check };
    }
    match state {
        LinkHealth::Dead => say(Fault, &format!("does not work{detail}")).hint(hint),
        LinkHealth::Working | LinkHealth::Unchecked if !is_trusted => {
            let what = "has a certificate that is self-signed, or from a CA not trusted here: \
                        browsers show recipients a security warning, and apps may refuse the link";
            say(Warning, what).hint(hint)
        }
        LinkHealth::Working => say(CheckResult::Ok, "answers, with a trusted certificate"),
        LinkHealth::Unchecked => say(NotTested, &format!("was not checked from here{detail}"))
            .hint("open a link from another network, such as on a phone without Wi-Fi"),
    }
}

#[cfg(test)]
mod tests {
    use jeton_api::json::links::LinkOverview;
    use jeton_net::acme::ReloadEffect;

    use super::LinkHealth::{Dead, Unchecked, Working};
    use super::*;

    #[test]
    fn follows_the_judgment_of_the_service() {
        for (state, level, is_trusted, expected) in [
            (Working, None, true, (CheckResult::Ok, false)),
            (Working, None, false, (Warning, false)),
            (Unchecked, None, true, (NotTested, false)),
            (Unchecked, None, false, (Warning, false)),
            (Unchecked, Some(Level::Warning), true, (Warning, true)),
            (Dead, Some(Level::Fault), true, (Fault, true)),
            (Dead, None, false, (Fault, true)),
        ] {
            let problem =
                level.map(|level| Problem::new(level, "").named(ProblemName::LinksUnreachable));
            let problems =
                Vec::from_iter(problem.map(|it| KnownProblem::new(ProblemSource::Service, it)));
            let links = Some(LinkOverview { url: String::new(), state, detail: None });
            let check = describe(
                &"https://vpn.test".parse().unwrap(),
                &Diagnosis { problems, links },
                is_trusted,
                None,
                None,
            );
            assert_eq!((check.result, check.is_obstacle), expected, "{check:?}");
        }
    }

    /// Returns the checks `certificate` and `links` for links in this `state`, without a trusted certificate.
    fn checks(state: LinkHealth, has_certificate: bool, directory: &str) -> [DoctorCheck; 2] {
        let status = AcmeStatus {
            has_certificate,
            next_attempt: UnixSeconds::default(),
            last_error: Some("open the port".to_owned()),
            reload: ReloadEffect::Orders { left: 4 },
        };
        let links = Some(LinkOverview { url: String::new(), state, detail: status.trouble() });
        let (url, diagnosis) =
            ("https://vpn.test".parse().unwrap(), Diagnosis { problems: Vec::new(), links });
        let order = describe_order(&status);
        let links = describe(&url, &diagnosis, false, Some(&order), Some(directory));
        [order, links]
    }

    #[test]
    fn both_checks_report_a_failed_order_as_one_problem_whose_cause_appears_once() {
        for state in [Dead, Unchecked, Working] {
            let [order, links] = checks(state, false, "https://acme.test");
            assert_eq!((order.result, links.result), (Fault, Warning));
            assert!(
                order.detail.starts_with("open the port")
                    && !links.detail.contains("open the port")
            );
            for check in [order, links] {
                assert_eq!(check.reports.unwrap().name, ProblemName::LinksCertificateOverdue);
            }
        }
    }

    #[test]
    fn mentions_the_root_only_for_an_acme_server_of_the_administrator() {
        for (directory, is_mentioned) in [(LETS_ENCRYPT, false), ("https://acme.test", true)] {
            let [order, links] = checks(Working, true, directory);
            assert_eq!((order.result, links.result), (Warning, Warning));
            assert_eq!(links.hint.unwrap().contains("root"), is_mentioned);
        }
    }
}
