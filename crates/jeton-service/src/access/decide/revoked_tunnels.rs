//! Finds the tunnels of revoked devices whose users still have access. Pure.
//!
//! Such a device gets in while the server's CRL is missing. A tunnel shows only a common name, which
//! a working device may have as well. The client then has to connect again, and the CRL decides.

use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::FormerCa;

use super::facts::AccessFacts;
use super::survey::{SurveyedTunnel, TunnelSurvey, can_close};
use crate::people::connections::Farewell;
use crate::people::{Device, Person};

/// For how many seconds after a revocation its own disconnection takes care of older tunnels, and
/// counts them for the verdict.
const DISCONNECTING_S: u64 = 30;

/// A tunnel that may be that of a revoked device.
pub(crate) struct SuspectTunnel<'s, 'a> {
    pub(crate) found: &'s SurveyedTunnel<'a>,
    /// Whether no other certificate can have its name, which ends with a part of the serial number.
    is_unique: bool,
    /// Whether no working device that jeton knows may have its name.
    is_unshared: bool,
    began_in_gap: bool,
}

impl<'a> TunnelSurvey<'a> {
    /// Returns the tunnels that may need closing. Devices from jeton may have the name of their user
    /// if they date from `plain_names_until` or earlier.
    pub(crate) fn suspects(
        &self,
        plain_names_until: Option<UnixSeconds>,
    ) -> Vec<SuspectTunnel<'_, 'a>> {
        let now = self.people.now;
        let plain_until = if self.people.has_plain_names { Some(now) } else { plain_names_until };
        let mut suspects = Vec::new();
        for found in self.tunnels.iter().filter(|it| !it.tunnel.is_closed && can_close(it.list)) {
            // The tunnels of users who must be out are closed anyway.
            if found.owners().iter().all(|person| person.must_be_out()) {
                continue;
            }
            // Older certificates of several owners may have one name.
            let older = self.people.older.called(found.tunnel.name.as_deref().unwrap_or_default());
            let holders = older.filter_map(|one| self.people.user(&one.certificate.user));
            let persons: Vec<_> = found.owners().iter().copied().chain(holders).collect();
            suspects.extend(suspect(found, &persons, plain_until, now));
        }
        suspects
    }
}

fn suspect<'s, 'a>(
    found: &'s SurveyedTunnel<'a>,
    persons: &[&Person],
    plain_until: Option<UnixSeconds>,
    now: UnixSeconds,
) -> Option<SuspectTunnel<'s, 'a>> {
    let (name, began_at) = (found.tunnel.name.as_deref()?, found.tunnel.since?);
    // A login stands for any device of its user.
    let is_login = !found.list.naming.is_exact(name);
    let mut revoked = persons.iter().flat_map(|person| person.revoked_devices()).filter(|device| {
        let is_left = |at: UnixSeconds| at.get() < began_at || at.plus(DISCONNECTING_S) <= now;
        device.revoked_at.is_some_and(is_left)
            && began_at < device.expires_at.get()
            && (is_login || device.may_have_name(name, plain_until))
    });
    let device = revoked.next()?;

    let mut gaps = found.list.crl_gaps.iter();
    let may_be_tunnel =
        |other: &Device| other.may_have_name(name, Some(UnixSeconds::new(u64::MAX)));
    let suspect = SuspectTunnel {
        found,
        is_unique: !is_login && device.created_at.is_some() && device.name() == name,
        is_unshared: !is_login
            && !persons.iter().flat_map(|person| person.working_devices()).any(may_be_tunnel),
        began_in_gap: gaps.any(|gap| (gap.from..=gap.until).contains(&began_at)),
    };
    (suspect.is_unshared || suspect.began_in_gap).then_some(suspect)
}

impl SuspectTunnel<'_, '_> {
    /// Returns what to tell the client; `None` if the tunnel stays. A client that connects again does
    /// so after the gap, and is then left alone.
    pub(crate) fn farewell(&self, facts: &AccessFacts) -> Option<Farewell> {
        if self.is_unshared && (self.is_unique || facts.lists_all_clients(&self.found.list.server))
        {
            return Some(Farewell::Stop);
        }
        self.began_in_gap.then_some(Farewell::Reconnect)
    }
}

impl AccessFacts {
    /// Returns `true` if jeton knows each certificate with which a client can connect to `server`.
    fn lists_all_clients(&self, server: &str) -> bool {
        let Some(server) = self.server(server) else { return false };
        self.has_all_indexes(std::slice::from_ref(server))
            && server.has_ca
            && server.password_line.is_none()
            && !server.former_cas.iter().any(FormerCa::is_trusted)
            && server.restart.is_not_needed()
    }
}
