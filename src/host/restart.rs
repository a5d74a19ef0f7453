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
            Self::OldCaExpires => "the server may keep the old certificate of jeton's CA",
            Self::BlocksUnchecked => "jeton cannot check blocks completely",
            Self::SomeAppsRefused => "some VPN apps may not connect",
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

    /// Says whether the restart can wait, and names the worst cost of waiting.
    pub(crate) fn advice(&self) -> Option<String> {
        let verb = if self.is_needed() { "should not" } else { "can" };
        Some(format!("The restart {verb} wait. Until then, {}.", self.0.first()?.text()))
    }
}

/// How long a restart disconnects the clients. The shortest is first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Outage {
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

    fn text(self) -> String {
        let (count, unit) = match self {
            Self::Brief => return "a few seconds".to_owned(),
            Self::Timeout(seconds) if seconds % 60 == 0 => (seconds / 60, "minute"),
            Self::Timeout(seconds) => (seconds, "second"),
        };
        format!("up to {}", counted(usize::try_from(count).unwrap_or(usize::MAX), unit))
    }
}

/// Identifies the step that restarts the VPN servers.
pub(crate) fn step_id() -> StepId {
    StepId { kind: ChangeKind::RestartServers.into(), subject: String::new() }
}

/// Returns the offer to restart `units`; `None` if there are none.
pub(crate) fn offer(units: &[(String, Outage)], reasons: &RestartReasons) -> Option<StepOffer> {
    let outage = units.iter().map(|(_, outage)| *outage).max()?.text();
    let names: Vec<_> = units.iter().map(|(unit, _)| unit.as_str()).collect();
    let names = names.join(" and ");
    let text = format!("restart {names}, which disconnects users for {outage}");
    Some(StepOffer {
        step: PlanStep::new(ChangeKind::RestartServers, text),
        reason: reasons.advice().unwrap_or_default(),
        question: format!("Restart {names} now? Users are disconnected for {outage}."),
        is_recommended: reasons.is_needed(),
        if_declined: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_restart_for_the_optional_capath_can_wait() {
        let gate = "tls-crypt-v2-verify jeton-gate.sh";
        for (lines, has_own_key_check, verb, worst) in [
            (&["capath jeton-cas"][..], false, "can", "some VPN apps"),
            (&["capath jeton-cas", "management s unix"], true, "should not", "a revoked device"),
            (&["capath jeton-cas", "crl-verify c"], false, "should not", "revoked devices may"),
            (&["script-security 2", gate], false, "should not", "revoked devices may"),
            (&[gate], true, "should not", "the server may refuse"),
            (&["server a b nopool", "ifconfig-pool c d"], false, "should not", "a new device"),
            (&["port-share a 1 d"], false, "should not", "links may"),
            (&["tmp-dir /dev/shm"], false, "should not", "jeton's key check may fail"),
        ] {
            let reasons: RestartReasons =
                lines.iter().filter_map(|line| WaitingCost::of(line, has_own_key_check)).collect();
            let expected = format!("The restart {verb} wait. Until then, {worst}");
            assert!(reasons.advice().unwrap().starts_with(&expected), "{reasons:?}");
            assert_eq!(reasons.is_needed(), verb != "can");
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
            assert_eq!(Outage::of(&readable_options(lines), has_udp).text(), expected, "{lines}");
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
