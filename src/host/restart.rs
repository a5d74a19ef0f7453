//! Decides whether a VPN server has to restart, what waiting costs, and how long a restart
//! disconnects the users. Pure.

use jeton_core::profile::server::syntax::{ConfigOption, readable_options};
use jeton_core::text::counted;

use super::config_block;
use crate::host::plan::{ChangeKind, PlanStep, StepId, StepOffer};

/// After how many silent seconds a UDP client reconnects, unless the server pushes another time.
/// Source: `PRE_PULL_INITIAL_PING_RESTART` in OpenVPN's `common.h`.
const CLIENT_TIMEOUT_S: u32 = 120;

/// What goes wrong until a server restarts. The worst is first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum WaitingCost {
    NobodyConnects,
    DevicesRefused,
    LinksDown,
    RevokedConnect,
    AddressesTaken,
    TunnelsStay,
    GateFails,
    NewCaRefused,
    OldCaExpires,
    BlocksUnchecked,
    SomeAppsRefused,
}

impl WaitingCost {
    /// Returns the cost of running without `line`, on a server that `has_own_key_check`.
    pub(crate) fn of(line: &str, has_own_key_check: bool) -> Option<Self> {
        match config_block::option(line) {
            "tls-crypt-v2-verify" if has_own_key_check => Some(Self::DevicesRefused),
            "port-share" => Some(Self::LinksDown),
            "crl-verify" | "tls-crypt-v2-verify" => Some(Self::RevokedConnect),
            _ if config_block::sets_pool(line) => Some(Self::AddressesTaken),
            "management" => Some(Self::TunnelsStay),
            "tmp-dir" => Some(Self::GateFails),
            "capath" => Some(Self::SomeAppsRefused),
            _ => None,
        }
    }

    const fn text(self) -> &'static str {
        match self {
            Self::NobodyConnects => "nobody can connect",
            Self::DevicesRefused => "the server may refuse every device from jeton",
            Self::LinksDown => "links may not work",
            Self::RevokedConnect => "revoked devices may still connect",
            Self::AddressesTaken => "a new device may take a fixed address",
            Self::TunnelsStay => "a revoked device may stay connected",
            Self::GateFails => "jeton's key check may fail, which locks everyone out",
            Self::NewCaRefused => "the server may not trust the new CA",
            Self::OldCaExpires => "the server may keep the old certificate of a renewed CA",
            Self::BlocksUnchecked => "jeton cannot check that a blocked user is locked out",
            Self::SomeAppsRefused => {
                "a few VPN apps, such as Passepartout on iOS, cannot use new profiles"
            }
        }
    }
}

/// The reasons to restart some servers.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct RestartReasons(Vec<WaitingCost>);

impl FromIterator<WaitingCost> for RestartReasons {
    fn from_iter<T: IntoIterator<Item = WaitingCost>>(costs: T) -> Self {
        let mut costs = Vec::from_iter(costs);
        costs.sort_unstable();
        costs.dedup();
        Self(costs)
    }
}

impl RestartReasons {
    pub(crate) fn costs(&self) -> impl Iterator<Item = WaitingCost> {
        self.0.iter().copied()
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` unless only jeton's optional `capath` waits for the restart.
    pub(crate) fn is_needed(&self) -> bool {
        self.costs().any(|cost| cost != WaitingCost::SomeAppsRefused)
    }

    /// Names the worst cost of waiting.
    pub(crate) fn consequence(&self) -> Option<&'static str> {
        Some(self.0.first()?.text())
    }
}

/// How long a restart disconnects the clients. The shortest is first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Outage {
    /// No client is connected.
    Unnoticed,
    /// The clients notice at once.
    Brief,
    /// The clients notice after so many silent seconds.
    Timeout(u32),
}

impl Outage {
    /// Returns the outage of a server with these `options`.
    ///
    /// Source: `multi_process_signal` in `multi.c` and `helper_keepalive` in `helper.c` of OpenVPN.
    pub(crate) fn of(options: &[ConfigOption], has_udp: bool) -> Self {
        let last = |name: &str| options.iter().rfind(|option| option.name() == name);
        let says_goodbye = last("explicit-exit-notify").is_some_and(|line| line.value() != "0");
        if !has_udp || says_goodbye {
            return Self::Brief;
        }

        let keepalive = last("keepalive").and_then(|line| line.arg(1)?.parse().ok());
        let pushes = options.iter().filter(|option| option.name() == "push");
        let mut pushed = pushes.flat_map(|option| readable_options(option.value()));
        let timeout = pushed.rfind(|option| option.name() == "ping-restart");
        let timeout = keepalive.or_else(|| timeout?.value().parse().ok());
        Self::Timeout(timeout.unwrap_or(CLIENT_TIMEOUT_S))
    }

    fn duration(self) -> Option<String> {
        let (count, unit) = match self {
            Self::Unnoticed => return None,
            Self::Brief => return Some("a few seconds".to_owned()),
            Self::Timeout(seconds) if seconds % 60 == 0 => (seconds / 60, "minute"),
            Self::Timeout(seconds) => (seconds, "second"),
        };
        Some(format!("up to {}", counted(usize::try_from(count).unwrap_or(usize::MAX), unit)))
    }
}

/// Whether jeton may restart the VPN servers.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RestartAnswer {
    Yes,
    No,
    NotAsked,
}

/// Identifies the step that restarts the VPN servers.
pub(crate) fn step_id() -> StepId {
    StepId { kind: ChangeKind::RestartServers.into(), subject: String::new() }
}

/// Returns the offer to restart `units`; `None` if there are none.
pub(crate) fn offer(units: &[(String, Outage)], reasons: &RestartReasons) -> Option<StepOffer> {
    let outage = units.iter().map(|(_, outage)| *outage).max()?;
    let names: Vec<_> = units.iter().map(|(unit, _)| unit.as_str()).collect();
    let names = names.join(" and ");
    let (effect, sentence) = match outage.duration() {
        Some(time) => (
            format!("which disconnects users for {time}"),
            format!("Users are disconnected for {time}."),
        ),
        None => ("to which nobody is connected".to_owned(), "Nobody is connected.".to_owned()),
    };
    let consequence = reasons.consequence();
    Some(StepOffer {
        step: PlanStep::new(ChangeKind::RestartServers, format!("restart {names}, {effect}")),
        reason: consequence
            .map(|text| format!("Until OpenVPN restarts, {text}."))
            .unwrap_or_default(),
        question: format!("Restart {names} now? {sentence}"),
        // Even a small gain is worth a restart that disturbs nobody.
        is_recommended: reasons.is_needed() || consequence.is_some() && outage == Outage::Unnoticed,
        if_declined: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enter_restarts_unless_users_are_connected_and_only_the_optional_capath_waits() {
        let gate = "tls-crypt-v2-verify jeton-gate.sh";
        for (lines, has_own_key_check, is_needed, worst) in [
            (&["capath jeton-cas"][..], false, false, "a few VPN apps"),
            (&["capath jeton-cas", "management s unix"], true, true, "a revoked device"),
            (&["capath jeton-cas", "crl-verify c"], false, true, "revoked devices may"),
            (&["script-security 2", gate], false, true, "revoked devices may"),
            (&[gate], true, true, "the server may refuse"),
            (&["server a b nopool", "ifconfig-pool c d"], false, true, "a new device"),
            (&["port-share a 1 d"], false, true, "links may"),
            (&["tmp-dir /dev/shm"], false, true, "jeton's key check may fail"),
        ] {
            let reasons: RestartReasons =
                lines.iter().filter_map(|line| WaitingCost::of(line, has_own_key_check)).collect();
            assert!(reasons.consequence().unwrap().starts_with(worst), "{reasons:?}");
            for (outage, is_recommended) in [(Outage::Brief, is_needed), (Outage::Unnoticed, true)]
            {
                let restart = offer(&[("a".to_owned(), outage)], &reasons).unwrap();
                assert_eq!(restart.is_recommended, is_recommended, "{reasons:?}");
            }
        }
        assert!(!RestartReasons::default().is_needed());
    }

    #[test]
    fn udp_clients_wait_for_their_timeout_unless_the_server_says_goodbye() {
        for (lines, has_udp, expected) in [
            ("keepalive 15 120", true, "up to 2 minutes"),
            ("keepalive 10 60", true, "up to 1 minute"),
            ("push \"ping-restart 45\"", true, "up to 45 seconds"),
            ("keepalive 10 90\npush \"ping-restart 45\"", true, "up to 90 seconds"),
            ("", true, "up to 2 minutes"),
            ("keepalive 10 120\nexplicit-exit-notify", true, "a few seconds"),
            ("keepalive 10 120\nexplicit-exit-notify 0", true, "up to 2 minutes"),
            ("keepalive 10 120", false, "a few seconds"),
        ] {
            assert_eq!(
                Outage::of(&readable_options(lines), has_udp).duration().unwrap(),
                expected,
                "{lines}"
            );
        }
    }

    #[test]
    fn an_offer_names_the_longest_outage() {
        let units = [("a".to_owned(), Outage::Timeout(120)), ("b".to_owned(), Outage::Brief)];
        let restart = offer(&units, &RestartReasons::default()).unwrap();
        let expected = "Restart a and b now? Users are disconnected for up to 2 minutes.";
        assert_eq!(restart.question, expected);
        assert!(offer(&[], &RestartReasons::default()).is_none());
    }
}
