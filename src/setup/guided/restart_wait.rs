//! Says whether the restart of a VPN server can wait, and what waiting costs. Pure.

use super::config_block;

/// What a server lacks until it restarts. The worst is first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum WaitingCost {
    DevicesRefused,
    LinksDown,
    RevokedConnect,
    AddressesTaken,
    TunnelsStay,
    GateFails,
    SomeAppsRefused,
}

impl WaitingCost {
    /// Returns the cost of running without `line`, on a server that `has_own_key_check`.
    fn of(line: &str, has_own_key_check: bool) -> Option<Self> {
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
            Self::DevicesRefused => "the server may refuse every device from jeton",
            Self::LinksDown => "links may not work",
            Self::RevokedConnect => "revoked devices may still connect",
            Self::AddressesTaken => "a new device may take a fixed address",
            Self::TunnelsStay => "a revoked device may stay connected",
            Self::GateFails => "a full /tmp may lock everyone out",
            Self::SomeAppsRefused => "apps such as Passepartout may not connect",
        }
    }
}

/// What it costs to put off the restart of some servers.
#[derive(Clone, Debug, Default)]
pub(super) struct RestartWait(Vec<WaitingCost>);

impl RestartWait {
    /// Returns the costs for a server that may run without jeton's `lines`.
    pub(super) fn without<'a>(
        lines: impl Iterator<Item = &'a str>,
        has_own_key_check: bool,
    ) -> Self {
        Self(lines.filter_map(|line| WaitingCost::of(line, has_own_key_check)).collect())
    }

    pub(super) fn and(mut self, other: &Self) -> Self {
        self.0.extend(&other.0);
        self
    }

    /// Returns `true` if links work, and revoked devices are refused, before the restart.
    pub(super) fn is_harmless(&self) -> bool {
        self.0.iter().min().is_some_and(|worst| *worst >= WaitingCost::TunnelsStay)
    }

    /// Returns the advice; `None` if the restart is not for lines whose effect is known.
    pub(super) fn advice(&self) -> Option<String> {
        let mut costs = self.0.clone();
        costs.sort_unstable();
        costs.dedup();
        let costs: Vec<_> = costs.into_iter().map(WaitingCost::text).collect();
        let verb = if self.is_harmless() { "can" } else { "should not" };
        (!costs.is_empty())
            .then(|| format!("The restart {verb} wait. Until then, {}.", costs.join(", and ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_can_wait_only_if_links_and_revocations_work_without_it() {
        let gate = "tls-crypt-v2-verify jeton-gate.sh";
        for (lines, has_own_key_check, verb, worst) in [
            (&["capath jeton-cas"][..], false, "can", "apps such as Passepartout"),
            (&["capath jeton-cas", "management s unix"], true, "can", "a revoked device may stay"),
            (&["capath jeton-cas", "crl-verify c"], false, "should not", "revoked devices may"),
            (&["script-security 2", gate], false, "should not", "revoked devices may"),
            (&[gate], true, "should not", "the server may refuse"),
            (&["server a b nopool", "ifconfig-pool c d"], false, "should not", "a new device"),
            (&["port-share a 1 d"], false, "should not", "links may"),
        ] {
            let wait = RestartWait::without(lines.iter().copied(), has_own_key_check);
            let expected = format!("The restart {verb} wait. Until then, {worst}");
            assert!(wait.advice().unwrap().starts_with(&expected), "{wait:?}");
        }
        let unknown = RestartWait::without(["mute 5"].into_iter(), false);
        assert_eq!((unknown.advice(), unknown.is_harmless()), (None, false));
    }
}
