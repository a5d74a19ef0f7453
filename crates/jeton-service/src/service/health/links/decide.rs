//! Decides from the answers at the public URL whether links work. Pure.
//!
//! Links count as dead only on evidence. Many routers cannot loop a connection back, or answer it
//! themselves, so a failure at another machine's address proves nothing. It is a warning if the URL
//! has answered before.

use core::net::{IpAddr, Ipv4Addr, SocketAddr};

use jeton_api::json::links::LinkHealth;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::url::PublicUrl;
use jeton_net::tls::CertificateFault;
use jeton_net::visit::VisitError;
use jeton_openvpn::probe::{Hostname, LeadsHere};

use super::checks::LinkOutcome;

/// Debian's `/etc/hosts` gives this address to the machine's own name, whatever DNS says.
const OWN_NAME_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);

/// How this node is meant to be reached.
pub(super) struct Deployment {
    pub(super) url: PublicUrl,
    pub(super) listen: SocketAddr,
    pub(super) has_tls: bool,
    pub(super) is_container: bool,
    /// This machine's host name, which `/etc/hosts` often maps to a loopback address.
    pub(super) hostname: Hostname,
    pub(super) has_other_nodes: bool,
    /// Whether an earlier check has found this ledger at the URL.
    pub(super) has_answered: bool,
}

/// What happened at one address of the public URL.
pub(super) struct AddressResult {
    pub(super) address: SocketAddr,
    /// Whether the address belongs to this machine.
    pub(super) is_own: bool,
    pub(super) answer: UrlAnswer,
}

#[derive(Clone)]
pub(super) enum UrlAnswer {
    Missing(VisitError),
    /// A response with this status that does not identify a ledger.
    Stranger(u16),
    OtherLedger,
    OwnLedger {
        fault: Option<CertificateFault>,
        is_trusted: bool,
        lacks_client: bool,
    },
}

/// How far a request has come. The farthest is first.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Contact {
    Answered,
    Failed,
    Refused,
}

/// Returns the best outcome among the addresses, because a client tries them in turn.
pub(super) fn decide(deployment: &Deployment, results: &[AddressResult]) -> LinkOutcome {
    // For example, `localhost` has the address ::1 even where IPv6 is turned off.
    let usable = results.iter().filter(|result| {
        !(result.is_own && matches!(result.answer, UrlAnswer::Missing(VisitError::NotTried(_))))
    });
    // A client that reaches jeton tries no further address, so such an answer outweighs silence.
    let has_reached = results.iter().any(AddressResult::is_from_own_ledger);
    // After a refused connection, a client goes on to the address that answers.
    let has_answer = results.iter().any(|result| result.contact() == Contact::Answered);
    let mut decisive: Vec<_> = usable
        .filter(|result| result.is_from_own_ledger() || !has_reached)
        .filter(|result| result.contact() != Contact::Refused || !has_answer)
        .collect();
    // Of equally good outcomes, the first is reported, so that must be the one that a client meets.
    decisive.sort_by_key(|result| result.contact());
    let best = decisive.into_iter().map(|it| deployment.judge(it)).min_by_key(|one| one.health);
    best.unwrap_or_else(|| {
        deployment.unanswered(format!("{} has no usable address", deployment.url.host()))
    })
}

impl AddressResult {
    pub(super) const fn is_from_own_ledger(&self) -> bool {
        matches!(self.answer, UrlAnswer::OwnLedger { .. })
    }

    const fn contact(&self) -> Contact {
        match self.answer {
            UrlAnswer::Missing(VisitError::Refused) => Contact::Refused,
            UrlAnswer::Missing(_) => Contact::Failed,
            UrlAnswer::Stranger(_) | UrlAnswer::OtherLedger | UrlAnswer::OwnLedger { .. } => {
                Contact::Answered
            }
        }
    }
}

impl Deployment {
    fn judge(&self, result: &AddressResult) -> LinkOutcome {
        let (url, address) = (&self.url, result.address);
        let (what, is_failure) = match &result.answer {
            // With TLS of its own, this node may have been reached without passing the proxy.
            UrlAnswer::OwnLedger { lacks_client: true, .. } if !self.has_tls => {
                let why = format!("the proxy at {url} does not send the client's address");
                let remedy = "make it set X-Forwarded-For; see \"HTTPS\" in the manual";
                return LinkOutcome::dead(ProblemName::LinksUnreachable, why, remedy);
            }
            UrlAnswer::OwnLedger { fault, is_trusted, .. } => {
                return self.judge_certificate(*fault, *is_trusted);
            }
            UrlAnswer::OtherLedger => {
                let why = format!("{url} leads to a jeton with another ledger, at {address}");
                let remedy = "point DNS and any proxy to this service, or correct `public_url`";
                return LinkOutcome::dead(ProblemName::LinksUnreachable, why, remedy);
            }
            // A proxy may admit only the recipients' networks, or limit this machine's rate.
            UrlAnswer::Stranger(status) => (
                format!("another program answers with the status {status}"),
                !matches!(status, 403 | 429),
            ),
            UrlAnswer::Missing(error) => (error.to_string(), true),
        };

        if !is_failure || !result.is_own || self.may_differ_for_recipients(address.ip()) {
            return self.unanswered(format!("{what} at {address}"));
        }
        let why = format!("{url} leads to this machine, where {what}");
        LinkOutcome::dead(ProblemName::LinksUnreachable, why, &with_way_out(&self.remedy()))
    }

    /// Returns the outcome of a failure that recipients may not meet.
    fn unanswered(&self, why: String) -> LinkOutcome {
        let problem = self.has_answered.then(|| {
            let cause =
                format!("links may not work, because {} no longer answers: {why}", self.url);
            let remedy = "check DNS, your router and any proxy. If this machine has a new address, \
                          run `jeton setup --public-url https://HOST`";
            Problem::warning(cause)
                .named(ProblemName::LinksUnreachable)
                .with_remedy(with_way_out(remedy))
        });
        LinkOutcome { problem, ..LinkOutcome::unchecked(why) }
    }

    fn judge_certificate(&self, fault: Option<CertificateFault>, is_trusted: bool) -> LinkOutcome {
        let what = format!("the HTTPS certificate at {}", self.url);
        let remedy = "replace it in the proxy or the node that serves it, and reload that";
        let problem = fault.map(|fault| fault.to_problem(&what).with_remedy(remedy));
        if let Some(refused) = problem.as_ref().filter(|problem| problem.is_fault()) {
            let why = refused.cause.clone();
            return LinkOutcome::dead(ProblemName::LinksCertificateRefused, why, remedy);
        }
        let detail =
            (!is_trusted).then(|| "this machine does not trust the certificate".to_owned());
        LinkOutcome { health: LinkHealth::Working, detail, problem }
    }

    /// Returns `true` if recipients may reach jeton although this machine's `own` address does not.
    fn may_differ_for_recipients(&self, own: IpAddr) -> bool {
        let host = self.url.host();
        let is_name = host != "localhost" && host.parse::<IpAddr>().is_err();
        let is_private = match own {
            IpAddr::V4(own) => own.is_private() || own.is_loopback(),
            IpAddr::V6(own) => own.is_unique_local() || own.is_loopback(),
        };
        // Only the machine's own name gets the benefit of the doubt. An administrator who maps
        // another name to 127.0.0.1 wants this check to reach the local proxy.
        let is_own_name = LeadsHere::decide(host, &[own], |_| true) == LeadsHere::CannotTell
            && (own == OWN_NAME_ADDRESS || self.hostname.matches(host));
        let is_exposed = !self.listen.ip().is_loopback();
        // A local DNS record bypasses the router, which forwards port 443 to jeton's port.
        let is_forwarded = self.has_tls && self.url.port() == 443 && self.listen.port() != 443;

        is_own_name
            || (is_exposed && is_name && is_private && is_forwarded)
            // The host publishes a container's port under any number.
            || (is_exposed && self.is_container && is_private)
            // All nodes share the URL, but `localhost` is another machine for each of them.
            || (self.has_other_nodes && self.has_tls && host == "localhost")
    }

    fn remedy(&self) -> String {
        let listen = self.listen;
        if self.has_tls {
            format!(
                "make that URL lead to {listen}, where jeton listens, or run `jeton setup \
                 --public-url https://HOST`"
            )
        } else {
            format!(
                "start your proxy, and make it forward that URL to http://{listen}; for a proxy \
                 in a container, see \"HTTPS\" in the manual. If you have no proxy, run `jeton setup`"
            )
        }
    }
}

/// Adds to `remedy` how to turn the check off, because a proxy or a firewall may admit only the
/// recipients.
fn with_way_out(remedy: &str) -> String {
    let name = ProblemName::LinksUnreachable;
    format!("{remedy}. If links work from outside, add \"{name}\" to `openvpn.ignore`")
}
