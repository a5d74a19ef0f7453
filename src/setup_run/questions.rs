//! The questions of a first `jeton setup` that take a text. Because other questions take `y`, that
//! answer accepts the proposal here, and never becomes the text.

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;

use crate::dialog::{Dialog, parse_yes_or_no};
use crate::host::plan::{NoteKind, PlanStep, RunPlan};
use crate::setup::{SetupRequest, parse_organization};

const HOST_EXPECTED: &str = "expected a host name such as vpn.example.com, or an IP address";

/// Completes `request` with what only the administrator knows. Returns the public URL, which is the
/// `given` one if there is one.
pub(super) fn ask_about_new_node(
    request: &mut SetupRequest<'_>,
    given: Option<&PublicUrl>,
    dialog: &mut Dialog<'_>,
) -> Result<PublicUrl, Failure> {
    if dialog.may_ask() && request.lacks_vpn_port() {
        request.vpn_port = ask_for_vpn_port(dialog)?;
    }
    let url = match given {
        Some(url) => url.clone(),
        None => choose_url(request.proposed_url()?, dialog)?,
    };
    if dialog.may_ask() && request.organization.is_none() {
        let question = "Organization name, shown in emails";
        request.organization = ask_until(dialog, question, Some(url.host()), parse_organization)?;
    }
    Ok(url)
}

fn choose_url(proposed: Option<PublicUrl>, dialog: &mut Dialog<'_>) -> Result<PublicUrl, Failure> {
    let mut answer = None;
    if dialog.may_ask() {
        let proposal = proposed.as_ref().map(ToString::to_string);
        answer = ask_until(dialog, "Public URL for links", proposal.as_deref(), parse_url)?;
    }
    let url = answer.or(proposed).ok_or_else(|| {
        Failure::say(
            "the links need this machine's public host name, and jeton cannot find it",
            "name it: --public-url https://HOST",
        )
    })?;
    if !dialog.may_ask() {
        let text = format!("Links begin with {url}; --public-url changes that.");
        dialog.show_plan(&RunPlan::from_iter([PlanStep::new(NoteKind::PublicUrl, text)]))?;
    }
    Ok(url)
}

fn ask_for_vpn_port(dialog: &Dialog<'_>) -> Result<Option<u16>, Failure> {
    dialog.say(
        "The VPN server runs in a container. `docker ps` shows under which port it is published.",
    );
    ask_until(dialog, "Port that VPN clients connect to", None, |answer| match answer.parse() {
        Ok(port @ 1..) => Ok(port),
        Ok(0) | Err(_) => Err("expected a number from 1 to 65535".to_owned()),
    })
}

/// Asks until `parse` accepts the answer. Returns `None` if the answer accepts the `proposal`.
fn ask_until<T>(
    dialog: &Dialog<'_>,
    subject: &str,
    proposal: Option<&str>,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Option<T>, Failure> {
    let shown = proposal.map(|text| format!(" [{text}]")).unwrap_or_default();
    loop {
        let answer = dialog.ask(&format!("{subject}{shown}:"))?;
        match (parse_yes_or_no(&answer, true), proposal) {
            (Some(true), Some(_)) => return Ok(None),
            (Some(false), Some(_)) => dialog.say("Then type what you want instead."),
            (Some(_), None) => dialog.say("This question has no default: type the answer."),
            (None, _) => match parse(&answer) {
                Ok(value) => return Ok(Some(value)),
                Err(why) => dialog.say(&why),
            },
        }
    }
}

/// A host of one word is taken for a mistake, unless it comes as a whole URL.
fn parse_url(answer: &str) -> Result<PublicUrl, String> {
    if answer.contains("://") {
        return answer.parse::<PublicUrl>().map_err(|error| error.to_string());
    }
    let url = format!("https://{answer}").parse::<PublicUrl>().map_err(|_| HOST_EXPECTED)?;
    let host = url.host();
    if host != "localhost" && !host.trim_matches('.').contains(['.', ':']) {
        return Err(format!("{HOST_EXPECTED}. If {host} is the whole name, type {url}"));
    }
    Ok(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_a_host_of_one_word_only_in_a_whole_url() {
        for (answer, expected) in [
            ("vpn.example.com", Some("https://vpn.example.com")),
            ("192.0.2.1:8443", Some("https://192.0.2.1:8443")),
            ("[2001:db8::1]", Some("https://[2001:db8::1]")),
            ("localhost:8443", Some("https://localhost:8443")),
            ("https://gateway", Some("https://gateway")),
            ("gateway", None),
            ("ok.", None),
            ("ja:443", None),
            ("443", None),
            ("two words", None),
            ("http://vpn.example.com", None),
        ] {
            let url = parse_url(answer).ok().map(|url| url.to_string());
            assert_eq!(url.as_deref(), expected, "{answer}");
        }
    }
}
