//! The changes that need an answer on a terminal or an explicit option. Pure.

use jeton_core::text::shell;

use super::address::AddressChange;
use crate::host::firewall::PortAccess;
use crate::host::plan::{Due, PlanStep, TaskKind};

/// A change that `--yes` alone does not make.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum PlanChoice {
    /// Listen on a port that was left to another program, which may only be restarting.
    TakePort {
        port: u16,
    },
    /// Listen on the port `instead`, because `program` uses `port` and is not a reverse proxy.
    AvoidProgram {
        program: String,
        port: u16,
        instead: u16,
        /// Whether a router can forward `port` to `instead`, so that the public URL stays.
        is_forwarded: bool,
        loses_certificate: bool,
    },
    OpenFirewall {
        firewall: &'static str,
        port: u16,
        access: PortAccess,
    },
    ReplaceCa,
    RetireCa {
        name: String,
        is_unused: bool,
    },
    /// Write the VPN server's port into new profiles.
    FollowVpnPort {
        port: u16,
        may_be_forwarded: bool,
    },
    ChangeAddress(AddressChange),
    /// Switch ACME on again, with the server at `directory`.
    GetCertificate {
        host: String,
        directory: String,
    },
}

impl PlanChoice {
    /// Returns the answer that Enter gives.
    pub(crate) const fn is_recommended(&self) -> bool {
        match self {
            Self::TakePort { .. }
            | Self::AvoidProgram { .. }
            | Self::ReplaceCa
            | Self::GetCertificate { .. } => true,
            Self::ChangeAddress(change) => change.is_recommended,
            Self::OpenFirewall { access, .. } => !matches!(access, PortAccess::ChosenNetworks),
            Self::RetireCa { is_unused, .. } => *is_unused,
            Self::FollowVpnPort { may_be_forwarded, .. } => !*may_be_forwarded,
        }
    }

    /// Says why jeton makes the offer, and what accepting it costs.
    pub(crate) fn reason(&self) -> String {
        match self {
            Self::TakePort { port } => format!(
                "jeton expects another program to pass the links on, but nothing listens on TCP port \
                 {port}."
            ),
            Self::ChangeAddress(change) => change.reason(),
            Self::GetCertificate { .. } => "The HTTPS certificate is self-signed.".to_owned(),
            Self::AvoidProgram { program, port, is_forwarded: true, .. } => {
                format!("{program} uses TCP port {port}.")
            }
            Self::AvoidProgram { program, port, instead, loses_certificate, .. } => {
                let cost = "\nPort 80 is in use too, so jeton could not get a trusted certificate.";
                format!(
                    "{program} uses TCP port {port}. Unless it is a reverse proxy, the public URL \
                     needs another port, such as {instead}.{}",
                    if *loses_certificate { cost } else { "" }
                )
            }
            Self::OpenFirewall { firewall, port, access: PortAccess::Nobody } => {
                format!("{firewall} blocks TCP port {port}, which jeton needs.")
            }
            Self::OpenFirewall { firewall, port, .. } => {
                format!("{firewall} allows TCP port {port} only from certain networks.")
            }
            Self::ReplaceCa => {
                "The VPN server no longer accepts jeton's CA, so no profile from jeton \
                                connects. With a new CA,\nnew links work again. Then send new \
                                profiles with `jeton device renew --all`."
                    .to_owned()
            }
            Self::RetireCa { name, is_unused: true } => format!(
                "The VPN server still accepts jeton's former CA {name:?},\nwhich issued only test \
                 devices."
            ),
            Self::RetireCa { name, .. } => format!(
                "The VPN server still accepts jeton's former CA {name:?},\nwhose devices jeton cannot \
                 revoke. Revoking that CA LOCKS OUT ALL OF ITS DEVICES for good,\nso first send new \
                 profiles with `jeton device renew --all`."
            ),
            Self::FollowVpnPort { port, .. } => format!(
                "The VPN server listens on port {port}, but profiles connect to another port, which \
                 works only if it is forwarded."
            ),
        }
    }

    /// Returns the change, in a form that follows "To".
    fn action(&self) -> String {
        match self {
            Self::TakePort { port } => format!("let jeton listen on port {port} itself"),
            Self::AvoidProgram { instead, .. } => format!("use port {instead}"),
            Self::OpenFirewall { port, .. } => format!("open port {port} to everyone"),
            Self::ReplaceCa => "create a new CA".to_owned(),
            Self::ChangeAddress(change) => change.action(),
            Self::GetCertificate { host, .. } => format!("get a certificate for {host}"),
            Self::RetireCa { .. } => "revoke that CA".to_owned(),
            Self::FollowVpnPort { port, .. } => format!("use port {port} in new profiles"),
        }
    }

    pub(crate) fn question(&self) -> String {
        let mut question = self.action() + "?";
        if let Some(first) = question.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        if let Self::AvoidProgram { program, .. } = self {
            question += &format!(" Answer no if {program} is a reverse proxy.");
        }
        question
    }

    /// Returns the task for an offer that was not accepted: its reason, and the `setup` command with
    /// the option that accepts it.
    pub(crate) fn task(&self, setup: &str) -> PlanStep {
        let option = match self {
            Self::TakePort { .. } | Self::AvoidProgram { .. } => "--no-proxy",
            Self::OpenFirewall { .. } => "--open-firewall",
            Self::ReplaceCa => "--replace-ca",
            Self::GetCertificate { directory, .. } => &shell::option("--acme-directory", directory),
            Self::ChangeAddress(change) => &change.options().unwrap_or_default(),
            Self::RetireCa { .. } => "--retire-ca",
            Self::FollowVpnPort { port, .. } => &format!("--vpn-port {port}"),
        };
        let (reason, action) = (self.reason(), self.action());
        let text = if option.is_empty() {
            format!(
                "{reason}\nTo {action}, run this on a terminal without --yes, or edit `local` and any NAT rule."
            )
        } else {
            format!("{reason}\nTo {action}: {setup} {option}")
        };
        let task = PlanStep::new(TaskKind::AcceptOffer, text).due(Due::Later);
        match self {
            Self::ChangeAddress(change) => {
                let due = if change.is_urgent { Due::Now } else { Due::Later };
                PlanStep::new(TaskKind::ChangeAddress, task.text())
                    .about(format!("{} {}", change.old, change.new))
                    .due(due)
            }
            // One option accepts several of these offers.
            Self::RetireCa { name, .. } => task.about(format!("{option} {name}")),
            Self::TakePort { port }
            | Self::AvoidProgram { port, .. }
            | Self::OpenFirewall { port, .. } => task.about(format!("{option} {port}")),
            Self::ReplaceCa | Self::GetCertificate { .. } | Self::FollowVpnPort { .. } => {
                task.about(option)
            }
        }
    }
}

/// The options that accept offers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OfferOptionsGiven {
    pub(crate) has_no_proxy: bool,
    pub(crate) opens_firewall: bool,
    pub(crate) replaces_ca: bool,
    pub(crate) retires_cas: bool,
}

/// What the administrator has said about offers.
#[derive(Debug, Default)]
pub(crate) struct SetupAnswers {
    pub(crate) options: OfferOptionsGiven,
    pub(crate) given: Vec<(PlanChoice, bool)>,
}

/// Looks answers up, and records the offers that have none.
pub(super) struct OfferLog<'a> {
    answers: &'a SetupAnswers,
    pub(super) unanswered: Vec<PlanChoice>,
}

impl<'a> OfferLog<'a> {
    pub(super) const fn new(answers: &'a SetupAnswers) -> Self {
        Self { answers, unanswered: Vec::new() }
    }

    pub(super) const fn has_no_proxy(&self) -> bool {
        self.answers.options.has_no_proxy
    }

    pub(super) fn answer(&mut self, offer: PlanChoice) -> Option<bool> {
        let SetupAnswers { options, given } = self.answers;
        let has_option = match offer {
            PlanChoice::TakePort { .. } | PlanChoice::AvoidProgram { .. } => options.has_no_proxy,
            PlanChoice::OpenFirewall { .. } => options.opens_firewall,
            PlanChoice::ReplaceCa => options.replaces_ca,
            PlanChoice::RetireCa { .. } => options.retires_cas,
            PlanChoice::FollowVpnPort { .. }
            | PlanChoice::ChangeAddress(_)
            | PlanChoice::GetCertificate { .. } => false,
        };
        if has_option {
            return Some(true);
        }
        let answer = given.iter().find(|(asked, _)| *asked == offer).map(|(_, answer)| *answer);
        if answer.is_none() {
            self.unanswered.push(offer);
        }
        answer
    }

    pub(super) fn is_accepted(&mut self, offer: PlanChoice) -> bool {
        self.answer(offer) == Some(true)
    }
}
