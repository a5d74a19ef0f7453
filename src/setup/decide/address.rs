//! Decides which addresses to offer to change: the VPN server's, the profiles' and the links'. Pure.

use std::net::IpAddr;

use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::client::is_private;
use jeton_openvpn::probe::is_loopback_host;

use crate::host::wording;
use crate::init::openvpn_server::ServerAnswer;
use crate::server_edit::address_move::AddressMove;

/// The addresses in this machine's files, and what the administrator has said about them.
pub(crate) struct AddressFacts {
    /// The addresses in `local` and in NAT rules that the machine no longer has.
    pub(crate) lost: Vec<AddressMove>,
    /// The first host in profiles, if this machine decides it.
    pub(crate) profile_host: Option<String>,
    /// The value of `--vpn-host`.
    pub(crate) named_host: Option<String>,
    /// Another host that may be meant for profiles.
    pub(crate) second_host: Option<SecondHost>,
    pub(crate) url: PublicUrl,
    /// Whether the URL is meant to lead straight to this machine, and is not changing already.
    pub(crate) may_move_url: bool,
    /// Whether to look for a better host although the administrator has not mentioned any.
    pub(crate) may_search: bool,
}

/// A host that may be meant for another place than the one where it stands.
#[derive(Clone)]
pub(crate) enum SecondHost {
    /// The host of `--vpn-host`, for links that have shared the profiles' host.
    VpnHost(String),
    /// The host of a new public URL, for profiles that have shared the links' host.
    PublicUrl(String),
    /// The host in the profiles of older certificates, which may be years old.
    OldProfiles(String),
}

impl SecondHost {
    fn host(&self) -> &str {
        let (Self::VpnHost(host) | Self::PublicUrl(host) | Self::OldProfiles(host)) = self;
        host
    }

    /// Returns `true` if this host should replace the dead host `old`, although it does not answer
    /// either. That is normal behind a router that does not loop connections back.
    fn follows_option(&self, old: &str) -> bool {
        match self {
            Self::VpnHost(_) => true,
            // A name for links may belong to a proxy or a tunnel, which carries no VPN.
            Self::PublicUrl(new) => is_ip(old) && is_ip(new),
            Self::OldProfiles(_) => false,
        }
    }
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
    /// Whether this machine is known to be at the new host.
    pub(crate) is_verified: bool,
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
        } else if self.is_verified {
            format!("{subject} {verb} to {old}, but this machine is at {new}.")
        } else if self.is_urgent || self.is_recommended {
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
        // `--vpn-host` is the only option that changes `local`, and it changes the profiles, too.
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

    // With `--vpn-host`, there is nothing to ask about profiles: see `doubt_named_host`.
    if let (Some(old), None) = (&facts.profile_host, &facts.named_host)
        && let Some(change) = facts.compare(old, facts.second_host.as_ref(), lookup)
    {
        merge(&mut changes, AddressChange { in_profiles: true, ..change });
    }

    let old = facts.url.host();
    let is_shared = facts.profile_host.as_deref() == Some(old);
    let second = facts.named_host.clone().filter(|_| is_shared).map(SecondHost::VpnHost);
    // Only an IP address can become outdated, because a host name follows the machine through DNS.
    // The request to the URL is last, because it may wait for a timeout.
    if facts.may_move_url
        && is_ip(old)
        && let Some(change) = facts.compare(old, second.as_ref(), lookup)
        && lookup.is_url_reached() != Some(true)
        && let Some(url) = url_at(&change.new, facts.url.port(), facts.url.path())
    {
        merge(&mut changes, AddressChange { url: Some(url), ..change });
    }
    changes
}

/// Judges the host of `--vpn-host` as a later run would. Returns the change to a host at which the
/// server answers, if the named one seems dead.
pub(crate) fn doubt_named_host(
    facts: &AddressFacts,
    lookup: &dyn AddressLookup,
) -> Option<AddressChange> {
    let named = facts.named_host.as_deref().filter(|_| facts.profile_host.is_some())?;
    let change = facts.compare(named, None, lookup).filter(|change| change.is_urgent)?;
    Some(AddressChange { in_profiles: true, ..change })
}

/// Adds `change` to an unanswered one with the same hosts, or else to the list.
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
        second: Option<&SecondHost>,
        lookup: &dyn AddressLookup,
    ) -> Option<AddressChange> {
        let second = second.filter(|second| is_alternative(second.host(), old));
        let others = self.other_candidates(old, lookup);
        // A loopback address leads to a program on the client, such as stunnel.
        if is_loopback_host(old) || second.is_none() && others.is_empty() {
            return None;
        }

        let present = lookup.answer(old);
        let mut candidates = Vec::from_iter(second.map(SecondHost::host));
        // While the old host works, only the administrator's own words suggest another.
        if !present.is_reached() {
            candidates.extend(others.iter().map(String::as_str));
        }
        let is_dead = self.seems_dead(old, present, second.is_some(), lookup);
        // If the old host could not be tried, an answer elsewhere is no reason to leave it.
        let better = candidates
            .into_iter()
            .find(|host| self.is_better(old, present, lookup.answer(host)))
            .filter(|_| is_dead || present.is_reached());

        let new = better.or_else(|| second.map(SecondHost::host))?;
        let follows_option = is_dead && second.is_some_and(|second| second.follows_option(old));
        Some(AddressChange {
            old: old.to_owned(),
            new: new.to_owned(),
            is_verified: better.is_some(),
            is_recommended: better.is_some() || follows_option,
            // Links may have their own host name, but hardly their own IP address behind one router.
            is_urgent: is_dead && (better.is_some() || is_ip(old) && is_ip(new)),
            ..AddressChange::default()
        })
    }

    /// Returns `true` if a host with the answer `other` leads here more directly than `old`, whose
    /// answer is `present`.
    fn is_better(&self, old: &str, present: ServerAnswer, other: ServerAnswer) -> bool {
        match (present, other) {
            (ServerAnswer::Own(_), _)
            | (_, ServerAnswer::Silent | ServerAnswer::OwnName | ServerAnswer::Unknown) => false,
            (_, ServerAnswer::Own(own)) => self.can_replace(old, own),
            (_, ServerAnswer::Forwarded) => !present.is_reached(),
        }
    }

    fn seems_dead(
        &self,
        old: &str,
        answer: ServerAnswer,
        has_second: bool,
        lookup: &dyn AddressLookup,
    ) -> bool {
        match answer {
            ServerAnswer::Own(_) | ServerAnswer::Forwarded | ServerAnswer::OwnName => false,
            ServerAnswer::Silent => true,
            // A stopped server answers nowhere, so an IP address needs another sign that it is gone.
            ServerAnswer::Unknown => {
                is_ip(old)
                    && (has_second
                        || self.is_lost(old)
                        || old == self.url.host() && lookup.is_url_reached() == Some(false))
            }
        }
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
            // The machine itself had `old`, so a private one was only ever used inside a network.
            (Ok(address), _) if self.is_lost(old) => is_private(address),
            // DHCP has probably moved the machine within its /24.
            (Ok(IpAddr::V4(old)), IpAddr::V4(own)) => old.to_bits() >> 8 == own.to_bits() >> 8,
            _ => false,
        }
    }
}

fn is_alternative(host: &str, old: &str) -> bool {
    !host.eq_ignore_ascii_case(old) && !is_loopback_host(host)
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
