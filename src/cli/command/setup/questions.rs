//! The questions of `jeton setup` that take a text, and the options that answer its offers. Because
//! other questions take `y`, that answer accepts the proposal here, and never becomes the text.

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;

use crate::cli::terminal::output::remark;
use crate::cli::terminal::question;
use crate::setup::{Consents, parse_organization};

const HOST_EXPECTED: &str = "expected a host name such as vpn.example.com, or an IP address";

#[derive(Args)]
#[command(next_help_heading = "Changes that --yes alone does not make")]
pub(super) struct OfferOptions {
    /// Serve the links without a reverse proxy: on the port of the public URL if it is free, and
    /// otherwise on another port
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    no_proxy: bool,

    /// Open the ports that jeton needs in ufw or firewalld
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    open_firewall: bool,

    /// Create a new CA if the VPN server no longer accepts jeton's CA
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    replace_ca: bool,

    /// Revoke jeton's former CAs in your PKI. This locks out all of their devices
    #[arg(long, conflicts_with_all = ["undo", "join", "no_revoke_in_pki"])]
    retire_ca: bool,
}

impl OfferOptions {
    pub(super) const fn consents(&self) -> Consents {
        Consents {
            has_no_proxy: self.no_proxy,
            opens_firewall: self.open_firewall,
            replaces_ca: self.replace_ca,
            retires_cas: self.retire_ca,
        }
    }
}

/// Asks until `parse` accepts the answer. Returns `None` if the answer accepts the `proposal`.
fn ask_until<T>(
    subject: &str,
    proposal: Option<&str>,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Option<T>, Failure> {
    let shown = proposal.map(|text| format!(" [{text}]")).unwrap_or_default();
    loop {
        let answer = question::ask(&format!("{subject}{shown}:"))?;
        match (question::parse_yes_or_no(&answer, true), proposal) {
            (Some(true), Some(_)) => return Ok(None),
            (Some(false), Some(_)) => remark("Then type what you want instead."),
            (Some(_), None) => remark("This question has no default: type the answer."),
            (None, _) => match parse(&answer) {
                Ok(value) => return Ok(Some(value)),
                Err(why) => remark(&why),
            },
        }
    }
}

pub(super) fn ask_for_vpn_port() -> Result<Option<u16>, Failure> {
    remark(
        "The VPN server runs in a container. `docker ps` shows under which port it is published.",
    );
    ask_until("Port that VPN clients connect to", None, |answer| match answer.parse() {
        Ok(port @ 1..) => Ok(port),
        Ok(0) | Err(_) => Err("expected a number from 1 to 65535".to_owned()),
    })
}

/// Returns the address of the links; `None` for the `proposed` one.
pub(super) fn ask_for_url(proposed: Option<&PublicUrl>) -> Result<Option<PublicUrl>, Failure> {
    ask_until("Public URL for links", proposed.map(ToString::to_string).as_deref(), parse_url)
}

/// Returns the name of the organization; `None` if mails are to show the host of `url`.
pub(super) fn ask_for_organization(url: &PublicUrl) -> Result<Option<String>, Failure> {
    ask_until("Organization name, shown in emails", Some(url.host()), parse_organization)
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
