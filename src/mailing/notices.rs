//! Emails the alerts and the reports of jobs to `alerts.to`.

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::Nonce;
use jeton_mail::{AdminNotice, MailError, Mailer};
use jeton_openvpn::probe::hostname::Hostname;
use jeton_service::node::config::Config;

/// Sends one email to the administrators.
pub(crate) struct AdminMailer<'a> {
    mailer: Mailer,
    to: &'a [MailAddress],
    id: Nonce,
}

impl<'a> AdminMailer<'a> {
    /// Opens `[mail]`. A missing logo or `public_url` is no obstacle, because it may be the news.
    pub(crate) fn open(config: &'a Config) -> Result<Self, Failure> {
        let alerts = config.jobs.alerts.as_ref().ok_or_else(|| config.missing("alerts.to"))?;
        let mail = config.mail.as_ref().ok_or_else(|| config.missing("mail.host"))?;
        let host = config.public_url.as_ref().map_or("localhost", |url| url.host());
        let mailer = Mailer::open(mail, config.share.without_logo(), host)?;
        Ok(Self { mailer, to: &alerts.to, id: Nonce(random::bytes()?) })
    }

    /// Does what [`Mailer::notify`] does.
    pub(crate) fn send(self, notice: &AdminNotice) -> Result<Vec<MailError>, MailError> {
        self.mailer.notify(self.to, notice, self.id, SystemClock.now())
    }
}

/// Returns what a subject calls this machine.
pub(crate) fn machine_name(config: &Config) -> String {
    name(config.public_url.as_ref().map(|url| url.host()), &Hostname::of_this_machine())
}

/// Administrators know the host of the links, but the nodes of a cluster share it.
fn name(public_host: Option<&str>, own: &Hostname) -> String {
    match public_host {
        Some(host) if own.matches(host) => host.to_owned(),
        Some(host) => format!("{host} ({})", own.as_str()),
        None => own.as_str().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_has_the_own_name_of_the_machine_only_if_it_adds_something() {
        for (host, own, expected) in [
            (Some("vpn.example.com"), "vpn", "vpn.example.com"),
            (Some("vpn.example.com"), "node2", "vpn.example.com (node2)"),
            (None, "node2", "node2"),
        ] {
            assert_eq!(name(host, &Hostname::new(own)), expected);
        }
    }
}
