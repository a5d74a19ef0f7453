//! Why a request to the ACME server failed, what that means for the order, and what may help. Pure.
//!
//! Sources: RFC 8555, sections 6.7 and 7.3.6; Boulder's `wfe2`.

use instant_acme::Problem;
use jeton_core::text::plain_text::one_line;
use thiserror::Error;

use super::{AcmeSettings, ChallengeMethod, HTTP_PORT, HTTPS_PORT};

/// The most characters that are shown of the ACME server's words, and the most bytes of its links.
const WORDS_LEN_MAX: usize = 400;
const LINKS_LEN_MAX: usize = 8 * 1024;

/// Why an order made no progress.
#[derive(Clone, Debug, Error)]
#[error("{message}")]
pub(super) struct AcmeError {
    pub(super) effect: OrderEffect,
    /// The cause and the remedy, in one line.
    pub(super) message: String,
    /// The seconds that the ACME server has asked to wait.
    pub(super) retry_after: Option<u64>,
}

/// What an error means for the order that is open.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum OrderEffect {
    /// The ACME server is down, or this machine has a fault. A new order would fail, too.
    Outage,
    /// The same request may succeed later.
    Temporary,
    /// The ACME server does not deliver the order or its certificate.
    Missing,
    /// The ACME server will sign no certificate for the order.
    Refused,
    /// The account lacks a permission, or is deactivated. The reply does not say which.
    Unauthorized,
    /// The account cannot be used again.
    AccountGone,
}

/// The request that failed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum AcmeStep {
    Connect,
    Register,
    /// Creating an order, starting its validation, or finalizing it.
    Submit,
    /// Reading an order, its authorization or its certificate.
    Fetch,
}

impl AcmeError {
    pub(super) fn new(effect: OrderEffect, message: impl Into<String>) -> Self {
        Self { effect, message: message.into(), retry_after: None }
    }

    /// Explains the `problem` with which the ACME server has answered a request.
    pub(super) fn refusal(step: AcmeStep, problem: &Problem, settings: &AcmeSettings) -> Self {
        let effect = effect(step, problem);
        let remedy = match (step, problem_type(problem)) {
            _ if effect == OrderEffect::AccountGone => "jeton registers a new account".to_owned(),
            (AcmeStep::Register, "unauthorized" | "malformed")
                if settings.external_account.is_some() =>
            {
                "Check `acme.eab_key_id` and `acme.eab_key_file`: some ACME servers accept each key \
                 only once"
                    .to_owned()
            }
            _ if effect == OrderEffect::Unauthorized => format!(
                "Ask its operator whether the account may order for {}. To get a new account, stop \
                 jeton and delete {}",
                settings.host,
                settings.dir.join("state").display()
            ),
            _ => remedy(problem, &settings.host),
        };
        Self::new(effect, describe(problem, &remedy))
    }

    /// Explains why an order has become invalid. `method` is the challenge, if validation failed.
    ///
    /// For a closed port and a wrong name, which are by far the commonest causes, the message begins
    /// with what to do, because the ACME server's own words are long.
    pub(super) fn invalid_order(
        problem: Option<&Problem>,
        method: Option<ChallengeMethod>,
        host: &str,
    ) -> Self {
        let open_port = method.map(|method| {
            let port = if method == ChallengeMethod::TlsAlpn { HTTPS_PORT } else { HTTP_PORT };
            format!(
                "open TCP port {port} of {host} in your firewall and router, or correct that name"
            )
        });
        let message = match (problem, open_port) {
            (Some(problem), Some(open_port)) if is_about_reaching_the_host(problem) => {
                format!("{open_port}, because {}", describe(problem, ""))
            }
            (Some(problem), _) if problem_type(problem) == "dns" => format!(
                "correct the name {host}, or give it an A or AAAA record in the public DNS, because {}",
                describe(problem, "")
            ),
            (Some(problem), _) => describe(problem, &remedy(problem, host)),
            (None, Some(open_port)) => {
                format!("{open_port}, because the ACME server could not validate it")
            }
            (None, None) => "the ACME server has closed the order, and gives no reason".to_owned(),
        };
        Self::new(OrderEffect::Refused, message)
    }
}

/// Returns the name of a problem of RFC 8555, such as `rateLimited`, or else an empty text.
fn problem_type(problem: &Problem) -> &str {
    let urn = problem.r#type.as_deref().unwrap_or_default();
    urn.strip_prefix("urn:ietf:params:acme:error:").unwrap_or_default()
}

fn is_about_reaching_the_host(problem: &Problem) -> bool {
    matches!(
        problem_type(problem),
        "" | "connection" | "tls" | "unauthorized" | "incorrectResponse"
    )
}

fn mentions(problem: &Problem, words: &[&str]) -> bool {
    let detail = problem.detail.as_deref().unwrap_or_default().to_lowercase();
    words.iter().any(|word| detail.contains(word))
}

fn effect(step: AcmeStep, problem: &Problem) -> OrderEffect {
    if matches!(step, AcmeStep::Connect | AcmeStep::Register) {
        return OrderEffect::Outage;
    }
    let is_deactivated = mentions(problem, &["account"])
        && mentions(problem, &["deactivated", "account is not valid", "not active"]);

    match (problem_type(problem), problem.status) {
        ("accountDoesNotExist", _) => OrderEffect::AccountGone,
        ("unauthorized", _) if is_deactivated => OrderEffect::AccountGone,
        ("unauthorized", _) => OrderEffect::Unauthorized,
        ("badNonce" | "orderNotReady" | "rateLimited" | "userActionRequired", _)
        | (_, Some(408 | 409 | 429 | 500..)) => OrderEffect::Temporary,
        _ if step == AcmeStep::Fetch => OrderEffect::Missing,
        _ => OrderEffect::Refused,
    }
}

/// Returns what helps against a problem, at whichever step. The text is empty if nothing is known.
fn remedy(problem: &Problem, host: &str) -> String {
    match problem_type(problem) {
        "rateLimited" if mentions(problem, &["unpause"]) => format!(
            "Orders for {host} are paused after many failed validations. Fix their cause, and open \
             that link in a browser"
        ),
        "rateLimited" => {
            "jeton waits for that limit, which other programs' orders also use up".into()
        }
        "dns" => format!("{host} needs an A or AAAA record in the public DNS"),
        "caa" => format!("The CAA records of {host} and its parent domains must allow this CA"),
        "rejectedIdentifier" | "unsupportedIdentifier" => {
            format!("This CA does not certify {host}: change `public_url` or `acme.directory`")
        }
        "externalAccountRequired" => "Set `acme.eab_key_id` and `acme.eab_key_file`".into(),
        "invalidContact" | "unsupportedContact" => "Correct `acme.contact`".into(),
        "userActionRequired" => "Follow those instructions in a browser".into(),
        _ => String::new(),
    }
}

fn describe(problem: &Problem, remedy: &str) -> String {
    let mut details = Vec::from_iter(problem.detail.as_deref().or(problem.r#type.as_deref()));
    details.extend(problem.subproblems.iter().filter_map(|part| part.detail.as_deref()));

    let cause = if details.is_empty() {
        "the ACME server refuses, and gives no reason".to_owned()
    } else {
        format!("the ACME server says \"{}\"", shorten(&details.join(" - ")))
    };
    if remedy.is_empty() { cause } else { format!("{cause}. {remedy}") }
}

/// Returns `text` in one short line. A link is never cut, because the remedy may be to open it.
pub(super) fn shorten(text: &str) -> String {
    const GAP: &str = "...";
    let line = one_line(text);
    let mut words_len = 0;
    let mut links_len = 0;
    let mut shown = Vec::new();

    for word in line.split(' ') {
        let fits = if word.contains("://") {
            links_len += word.len();
            links_len <= LINKS_LEN_MAX
        } else {
            words_len += word.chars().count() + 1;
            words_len <= WORDS_LEN_MAX
        };
        if fits {
            shown.push(word);
        } else if shown.last() != Some(&GAP) {
            shown.push(GAP);
        }
    }
    shown.join(" ")
}
