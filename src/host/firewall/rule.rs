//! A rule that opens a TCP port, with the commands that add and remove it. Pure.

use jeton_core::text::shell;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(tag = "firewall", rename_all = "lowercase")]
pub(crate) enum FirewallRule {
    Ufw {
        port: u16,
        place: UfwPlace,
    },
    Firewalld {
        port: u16,
        zone: String,
        /// `false` if the administrator's permanent configuration already contains the port.
        is_permanent: bool,
    },
}

/// Where a new rule goes among ufw's rules, of which the first match decides.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum UfwPlace {
    First,
    Last,
    /// ufw overwrites a rule that differs only in its action.
    ReplacesDeny,
    ReplacesReject,
}

/// A program and its arguments.
pub(super) type FirewallCommand = Vec<String>;

impl FirewallRule {
    pub(crate) const fn firewall(&self) -> &'static str {
        match self {
            Self::Ufw { .. } => "ufw",
            Self::Firewalld { .. } => "firewalld",
        }
    }

    pub(crate) const fn port(&self) -> u16 {
        let (Self::Ufw { port, .. } | Self::Firewalld { port, .. }) = self;
        *port
    }

    /// Returns the commands that open the port, or else those that restore the earlier rules.
    pub(super) fn commands(&self, opens: bool) -> Vec<FirewallCommand> {
        match self {
            Self::Ufw { port, place } => {
                let action = match (opens, place) {
                    (true, UfwPlace::First) => "prepend allow",
                    (true, _) => "allow",
                    (false, UfwPlace::First | UfwPlace::Last) => "delete allow",
                    (false, UfwPlace::ReplacesDeny) => "deny",
                    (false, UfwPlace::ReplacesReject) => "reject",
                };
                vec![format!("ufw {action} {port}/tcp").split(' ').map(str::to_owned).collect()]
            }
            // A reload would drop the rules that other programs have added at run time.
            Self::Firewalld { port, zone, is_permanent } => {
                let change = format!("--{}-port={port}/tcp", if opens { "add" } else { "remove" });
                let now = vec!["firewall-cmd".to_owned(), format!("--zone={zone}"), change];
                let permanent = [now.clone(), vec!["--permanent".to_owned()]].concat();
                if *is_permanent { vec![now, permanent] } else { vec![now] }
            }
        }
    }

    pub(crate) fn opening_command(&self) -> String {
        for_shell(&self.commands(true))
    }

    pub(crate) fn closing_command(&self) -> String {
        for_shell(&self.commands(false))
    }
}

fn for_shell(commands: &[FirewallCommand]) -> String {
    let mut lines = Vec::new();
    for words in commands {
        lines.push(words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "));
    }
    lines.join(" && ")
}

/// Quotes only the value in `--option=value`, if that needs quotes.
fn quoted(word: &str) -> String {
    word.split('=').map(shell::word).collect::<Vec<_>>().join("=")
}
