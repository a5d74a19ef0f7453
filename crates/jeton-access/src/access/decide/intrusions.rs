//! What a node remembers of the connections of users who must be out. Pure.

use std::collections::BTreeMap;

use jeton_api::json::connections::{Tunnel, TunnelKey};
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

/// For how many seconds a connection that began after the block stays a fault.
const REPORTED_FOR_S: u64 = 86_400;

/// For how many seconds a closed tunnel is counted in the answer to a block.
const COUNTED_FOR_S: u64 = 3_600;

/// The users who must be out.
#[derive(Debug, Default)]
pub(crate) struct Intrusions(BTreeMap<UserName, WatchedUser>);

#[derive(Debug, Default)]
struct WatchedUser {
    /// Since when no way in is known to be open.
    in_effect_since: Option<UnixSeconds>,
    /// The connection that began last.
    latest: Option<Intrusion>,
    /// When each closed tunnel was first seen closed.
    closed: BTreeMap<(String, TunnelKey), UnixSeconds>,
}

/// A connection of a user who must be out.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Intrusion {
    server: String,
    began_at: UnixSeconds,
    seen_at: UnixSeconds,
}

impl Intrusion {
    pub(crate) fn describe(&self, user: &UserName) -> String {
        let Self { server, began_at, .. } = self;
        format!("{user} connected to {server} at {began_at}, although the block was in effect")
    }
}

impl Intrusions {
    /// Returns when a new connection of any of the users was last seen.
    pub(crate) fn last_seen_at(&self) -> Option<UnixSeconds> {
        self.0.values().filter_map(|watched| Some(watched.latest.as_ref()?.seen_at)).max()
    }

    /// Forgets the users who have access again.
    pub(crate) fn retain(&mut self, must_be_out: impl Fn(&UserName) -> bool) {
        self.0.retain(|user, _| must_be_out(user));
    }

    /// Notes that the block of `user` is in effect `since` then, unless an earlier time is known.
    pub(crate) fn note_in_effect(&mut self, user: &UserName, since: UnixSeconds) {
        let watched = self.0.entry(user.clone()).or_default();
        // A tunnel of the same second that is known already has begun before.
        let is_taken = watched.latest.as_ref().is_some_and(|latest| latest.began_at == since);
        let since = since.plus(is_taken.into());
        watched.in_effect_since = Some(watched.in_effect_since.map_or(since, |at| at.min(since)));
    }

    /// Notes that jeton lets `tunnel` reconnect, because it may be a lost device of `user`. If the
    /// tunnel is older than the verdict that found no way in, the block is not in effect yet, and the
    /// next connection is no intrusion. A known intrusion stays one.
    pub(crate) fn expect_reconnect(&mut self, user: &UserName, tunnel: &Tunnel) {
        if let Some(watched) = self.0.get_mut(user) {
            let known = watched.latest.as_ref().map(|latest| latest.began_at);
            let last_began_at = known.max(tunnel.since.map(UnixSeconds::new));
            if last_began_at < watched.in_effect_since {
                watched.in_effect_since = None;
            }
        }
    }

    pub(crate) fn is_in_effect(&self, user: &UserName) -> bool {
        self.0.get(user).is_some_and(|watched| watched.in_effect_since.is_some())
    }

    /// Notes a tunnel of `user`. Returns `true` if it is new, and began while the block was in effect.
    pub(crate) fn note(
        &mut self,
        user: &UserName,
        server: &str,
        tunnel: &Tunnel,
        now: UnixSeconds,
    ) -> bool {
        let watched = self.0.entry(user.clone()).or_default();
        if let Some(key) = tunnel.key().filter(|_| tunnel.is_closed) {
            watched.closed.retain(|_, closed_at| now < closed_at.plus(COUNTED_FOR_S));
            watched.closed.entry((server.to_owned(), key)).or_insert(now);
        }

        let Some(began_at) = tunnel.since.map(UnixSeconds::new) else { return false };
        if watched.latest.as_ref().is_some_and(|latest| began_at <= latest.began_at) {
            return false;
        }
        watched.latest = Some(Intrusion { server: server.to_owned(), began_at, seen_at: now });
        self.after_block(user, now).is_some()
    }

    /// Returns the last connection that `user` began while the block was in effect, for a day.
    pub(crate) fn after_block(&self, user: &UserName, now: UnixSeconds) -> Option<&Intrusion> {
        let watched = self.0.get(user)?;
        let since = watched.in_effect_since?;
        let latest = watched.latest.as_ref()?;
        (since <= latest.began_at && now < latest.seen_at.plus(REPORTED_FOR_S)).then_some(latest)
    }

    /// Returns the connections that are faults at `now` as JSON, for [`restore`](Self::restore).
    pub(crate) fn save(&self, now: UnixSeconds) -> Vec<u8> {
        let faults = self.0.keys().filter_map(|user| Some((user, self.after_block(user, now)?)));
        serde_json::to_vec(&faults.collect::<Vec<_>>()).unwrap_or_default()
    }

    /// Adds the connections that were `saved`. Any other text adds nothing.
    pub(crate) fn restore(&mut self, saved: &[u8]) {
        let faults: Vec<(UserName, Intrusion)> = serde_json::from_slice(saved).unwrap_or_default();
        for (user, intrusion) in faults {
            let watched = self.0.entry(user).or_default();
            watched.in_effect_since = Some(intrusion.began_at);
            watched.latest.get_or_insert(intrusion);
        }
    }

    /// Returns how many tunnels of `user` were closed `since` then.
    pub(crate) fn closed_since(&self, user: &UserName, since: UnixSeconds) -> usize {
        let times = self.0.get(user).into_iter().flat_map(|watched| watched.closed.values());
        times.filter(|closed_at| since <= **closed_at).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_000);

    fn tunnel(since: u64) -> Tunnel {
        Tunnel { since: Some(since), id: Some(since), is_closed: true, ..Tunnel::default() }
    }

    #[test]
    fn reports_for_a_day_only_what_began_while_the_block_was_in_effect() {
        let mira = UserName::new("mira").unwrap();
        for (in_effect_since, began_at, later_s, is_reported) in [
            (Some(900), 901, 0, true),
            (Some(900), 900, 0, false),
            (Some(900), 950, REPORTED_FOR_S - 1, true),
            (Some(900), 950, REPORTED_FOR_S, false),
            (Some(900), 899, 0, false),
            (None, 950, 0, false),
        ] {
            let mut intrusions = Intrusions::default();
            intrusions.note(&mira, "server.conf", &tunnel(began_at), NOW);
            if let Some(since) = in_effect_since {
                intrusions.note_in_effect(&mira, UnixSeconds::new(since));
            }
            // A repeated block does not hide it.
            let later = NOW.plus(later_s);
            intrusions.note_in_effect(&mira, later);
            assert_eq!(intrusions.after_block(&mira, later).is_some(), is_reported, "{began_at}");

            let mut restarted = Intrusions::default();
            restarted.restore(b"damaged");
            restarted.restore(&intrusions.save(later));
            assert_eq!(restarted.after_block(&mira, later), intrusions.after_block(&mira, later));

            intrusions.retain(|_| false);
            assert_eq!(intrusions.after_block(&mira, NOW), None);
        }
    }

    #[test]
    fn a_requested_reconnect_is_no_intrusion_and_hides_none() {
        let mira = UserName::new("mira").unwrap();
        for (known, lost, is_reported) in [(800, 899, false), (800, 900, true), (910, 899, true)] {
            let mut intrusions = Intrusions::default();
            intrusions.note_in_effect(&mira, UnixSeconds::new(900));
            intrusions.note(&mira, "server.conf", &tunnel(known), NOW);
            intrusions.expect_reconnect(&mira, &tunnel(lost));
            intrusions.note(&mira, "server.conf", &tunnel(950), NOW);
            intrusions.note_in_effect(&mira, UnixSeconds::new(950));
            assert_eq!(intrusions.after_block(&mira, NOW).is_some(), is_reported, "{known} {lost}");
        }
    }

    #[test]
    fn reads_the_file_of_format_1() {
        let saved = r#"[["mira",{"server":"a.conf","began_at":"1970-01-01T00:15:50Z",
                                 "seen_at":"1970-01-01T00:16:00Z"}]]"#;
        let mut intrusions = Intrusions::default();
        intrusions.restore(saved.as_bytes());
        let found = intrusions.after_block(&UserName::new("mira").unwrap(), NOW).unwrap();
        assert_eq!((found.server.as_str(), found.began_at.get()), ("a.conf", 950));
    }

    #[test]
    fn counts_a_tunnel_once_while_the_server_still_lists_it() {
        let (mira, mut intrusions) = (UserName::new("mira").unwrap(), Intrusions::default());
        intrusions.note_in_effect(&mira, UnixSeconds::new(900));
        let news = [0, 3].map(|s| intrusions.note(&mira, "a.conf", &tunnel(950), NOW.plus(s)));
        assert_eq!(news, [true, false]);
        assert_eq!([0, 1].map(|s| intrusions.closed_since(&mira, NOW.plus(s))), [1, 0]);
    }

    #[test]
    fn counts_only_closed_tunnels_and_forgets_them_after_an_hour() {
        let mira = UserName::new("mira").unwrap();
        for (is_closed, later_s, count) in [(false, 0, 1), (true, 3_599, 2), (true, 3_600, 1)] {
            let mut intrusions = Intrusions::default();
            intrusions.note(&mira, "a.conf", &Tunnel { is_closed, ..tunnel(1) }, NOW);
            intrusions.note(&mira, "a.conf", &tunnel(2), NOW.plus(later_s));
            assert_eq!(intrusions.closed_since(&mira, NOW), count, "{later_s}");
        }
    }

    #[test]
    fn the_last_sighting_is_the_latest_of_any_user() {
        let mut intrusions = Intrusions::default();
        for (name, at) in [("mira", NOW.plus(9)), ("olga", NOW)] {
            intrusions.note(&UserName::new(name).unwrap(), "a.conf", &tunnel(1), at);
        }
        assert_eq!(intrusions.last_seen_at(), Some(NOW.plus(9)));
    }
}
