//! Decides which addresses to offer to change: the VPN server's, the profiles' and the links'. Pure.

use std::net::IpAddr;

use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::client::is_private;

use crate::host::wording;
use crate::init::openvpn_server::{ServerAnswer, is_loopback};
use crate::server_edit::address_move::AddressMove;

/// The addresses in this machine's files, and what the administrator has said about them.
pub(crate) struct AddressFacts {
    /// The addresses in `local` and in NAT rules that the machine no longer has.
    pub(crate) lost: Vec<AddressMove>,
    /// The first host in profiles, if this machine decides it.
    pub(crate) profile_host: Option<String>,
    /// The value of `--vpn-host`.
    pub(crate) named_host: Option<String>,
    /// Another host that may be meant for profiles: that of a new public URL, if links shared the
    /// profiles' host until now, or that of the profiles that were created without jeton.
    pub(crate) second_host: Option<String>,
    pub(crate) url: PublicUrl,
    /// Whether the URL is meant to lead straight to this machine, and is not changing already.
    pub(crate) may_move_url: bool,
    /// Whether to look for a better host although the administrator has not mentioned any.
    pub(crate) may_search: bool,
}

/// The observations that can take seconds, so that they are made only when they matter.
pub(crate) trait AddressLookup {
    /// Tries `host` with the port of the profiles.
    fn answer(&self, host: &str) -> ServerAnswer;

    /// Returns the address that this machine has instead of `old`; `None` if it has `old`.
    fn address_instead_of(&self, old: IpAddr) -> Option<IpAddr>;

    /// Returns whether jeton answers at the public URL; `None` on a first run.
    fn is_url_reached(&self) -> Option<bool>;
}

/// A new host for all places that have the same old host.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct AddressChange {
    pub(crate) old: String,
    pub(crate) new: String,
    pub(crate) in_server: Option<AddressMove>,
    pub(crate) in_profiles: bool,
    /// The new public URL, if it is one of the places.
    pub(crate) url: Option<PublicUrl>,
    /// Whether `--vpn-host` has accepted the change.
    pub(crate) is_accepted: bool,
    pub(crate) is_recommended: bool,
    /// Whether the old host seems dead, so that keeping it rules out "Ready".
    pub(crate) is_urgent: bool,
}

impl AddressChange {
    pub(crate) fn reason(&self) -> String {
        let Self { old, new, .. } = self;
        let (subject, verb) =
            if self.in_profiles { ("Profiles", "connect") } else { ("Links", "lead") };
        if self.in_server.is_some() {
            format!("This machine no longer has the address {old}.")
        } else if self.is_recommended {
            format!("{subject} {verb} to {old}, but this machine is at {new}.")
        } else if self.is_urgent {
            format!("{subject} still {verb} to {old}, which may be outdated.")
        } else {
            format!("{subject} {verb} to {old}, not to {new}.")
        }
    }

    /// Returns the change, in a form that follows "To".
    pub(super) fn action(&self) -> String {
        let mut places = Vec::from_iter(self.in_server.map(|_| "the VPN server"));
        places.extend(self.in_profiles.then_some("new profiles"));
        places.extend(self.url.as_ref().map(|_| "links"));
        format!("use {} for {}", self.new, wording::listed(&places))
    }

    /// Returns the options that make the change; `None` if it needs an answer on a terminal.
    pub(super) fn options(&self) -> Option<String> {
        if self.in_server.is_some() && !self.in_profiles {
            return None;
        }
        let mut options =
            Vec::from_iter(self.in_profiles.then(|| shell::option("--vpn-host", &self.new)));
        options
            .extend(self.url.as_ref().map(|url| shell::option("--public-url", &url.to_string())));
        options.extend(self.in_server.map(|_| "--restart-openvpn".to_owned()));
        Some(options.join(" "))
    }
}

/// Returns the changes to offer. Places with the same old and new host share one question.
pub(crate) fn propose(facts: &AddressFacts, lookup: &dyn AddressLookup) -> Vec<AddressChange> {
    let mut changes = Vec::new();
    for &moved in &facts.lost {
        changes.push(AddressChange {
            old: moved.old.to_string(),
            new: moved.new.to_string(),
            in_server: Some(moved),
            is_accepted: facts.named_host == Some(moved.new.to_string()),
            is_recommended: true,
            is_urgent: true,
            ..AddressChange::default()
        });
    }

    if let (Some(old), None) = (&facts.profile_host, &facts.named_host)
        && let Some(change) = facts.compare(old, facts.second_host.as_deref(), lookup)
    {
        merge(&mut changes, AddressChange { in_profiles: true, ..change });
    }

    // A host name follows the machine through DNS.
    let old = facts.url.host();
    let second = facts.named_host.as_deref().filter(|_| facts.profile_host.as_deref() == Some(old));
    if facts.may_move_url
        && is_ip(old)
        && let Some(change) = facts.compare(old, second, lookup)
        && lookup.is_url_reached() != Some(true)
        && let Some(url) = url_at(&change.new, facts.url.port(), facts.url.path())
    {
        merge(&mut changes, AddressChange { url: Some(url), ..change });
    }
    changes
}

fn merge(changes: &mut Vec<AddressChange>, change: AddressChange) {
    let mut open = changes.iter_mut().filter(|known| !known.is_accepted);
    match open.find(|known| known.old == change.old && known.new == change.new) {
        Some(known) => {
            known.in_profiles |= change.in_profiles;
            known.url = change.url;
        }
        None => changes.push(change),
    }
}

impl AddressFacts {
    /// Returns the change from `old` to a host that leads to this machine more directly, or else to
    /// the `second` host.
    fn compare(
        &self,
        old: &str,
        second: Option<&str>,
        lookup: &dyn AddressLookup,
    ) -> Option<AddressChange> {
        let second = second.filter(|host| is_alternative(host, old));
        let others = self.other_candidates(old, lookup);
        // A loopback address leads to a program on the client, such as stunnel.
        if is_loopback(old) || second.is_none() && others.is_empty() {
            return None;
        }

        let present = lookup.answer(old);
        let mut candidates = Vec::from_iter(second);
        if !present.is_reached() {
            candidates.extend(others.iter().map(String::as_str));
        }
        let better = candidates.into_iter().find(|host| match (present, lookup.answer(host)) {
            (ServerAnswer::Own(_), _) | (_, ServerAnswer::Silent | ServerAnswer::Unknown) => false,
            (_, ServerAnswer::Own(own)) => self.can_replace(old, own),
            (_, ServerAnswer::Forwarded) => !present.is_reached(),
        });
        let new = better.or(second)?;

        let is_dead = match present {
            ServerAnswer::Own(_) | ServerAnswer::Forwarded => false,
            ServerAnswer::Silent => true,
            ServerAnswer::Unknown => {
                is_ip(old)
                    && (second.is_some()
                        || self.is_lost(old)
                        || old == self.url.host() && lookup.is_url_reached() == Some(false))
            }
        };
        let is_recommended = better.is_some() && (is_dead || present.is_reached());
        Some(AddressChange {
            old: old.to_owned(),
            new: if is_recommended { new } else { second? }.to_owned(),
            is_recommended,
            // Links may have their own host name, but hardly their own IP address behind one router.
            is_urgent: is_dead && (is_recommended || is_ip(old) && is_ip(new)),
            ..AddressChange::default()
        })
    }

    /// Returns the hosts that jeton tries by itself: that of the links, and the machine's address.
    fn other_candidates(&self, old: &str, lookup: &dyn AddressLookup) -> Vec<String> {
        let own = old.parse().ok().and_then(|old| lookup.address_instead_of(old));
        let mut hosts = vec![self.url.host().to_owned()];
        hosts.extend(own.filter(|own| self.can_replace(old, *own)).map(|own| own.to_string()));
        hosts.retain(|host| self.may_search && is_alternative(host, old));
        hosts
    }

    fn is_lost(&self, host: &str) -> bool {
        self.lost.iter().any(|moved| host.parse() == Ok(moved.old))
    }

    /// Returns `true` if the clients of `old` can reach this machine's `own` address. Behind NAT, the
    /// server answers at its private address, but only for clients in the same network.
    fn can_replace(&self, old: &str, own: IpAddr) -> bool {
        match (old.parse(), own) {
            _ if !is_private(own) => !own.is_loopback(),
            (Ok(address), _) if self.is_lost(old) => is_private(address),
            (Ok(IpAddr::V4(old)), IpAddr::V4(own)) => old.to_bits() >> 8 == own.to_bits() >> 8,
            _ => false,
        }
    }
}

fn is_alternative(host: &str, old: &str) -> bool {
    !host.eq_ignore_ascii_case(old) && !is_loopback(host)
}

fn is_ip(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

/// Returns the public URL with these parts.
pub(crate) fn url_at(host: &str, port: u16, path: &str) -> Option<PublicUrl> {
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let port = if port == super::HTTPS { String::new() } else { format!(":{port}") };
    format!("https://{host}{port}{path}").parse().ok()
}

#[cfg(test)]
mod tests;
