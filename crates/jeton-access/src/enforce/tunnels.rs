//! Disconnects revoked devices.
//!
//! The server lists only a name for each tunnel. A device with a name of its own is disconnected
//! alone. Otherwise all devices of its user are disconnected, and the server's files decide which of
//! them come back. Under a login, the node finds the tunnels of users who must be out: only it knows
//! whether a user with access has the same login.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use jeton_api::json::connections::TunnelKey;
use jeton_api::json::enforcement::{DesiredState, Disconnection};
use jeton_api::names::NameIndex;
use jeton_core::token::UserName;
use jeton_ledger::RevocationPosition;
use jeton_openvpn::management::{Management, ManagementError, VpnConnection};
use jeton_openvpn::server::{TunnelName, TunnelNames, VpnServer};

use crate::people::connections::{ConnectionFate, Farewell, TunnelCloser, tunnel_lifetime};

/// How many disconnections a report has.
const DISCONNECTIONS_MAX: usize = 12;

/// How long to wait before looking again at a connection that is in its handshake.
const LOOK_AGAIN: Duration = Duration::from_secs(1);

const UNNAMED: &str = "a tunnel may remain, because the server lists it without a name";

/// The tunnels of one server.
#[derive(Debug, Default)]
pub(super) struct Tunnels {
    /// The latest disconnections, the oldest first.
    pub(super) disconnections: Vec<Disconnection>,
    closer: TunnelCloser,
    /// Connections without a name yet. The server may have checked them before its files changed.
    unnamed: BTreeSet<TunnelKey>,
    /// An unnamed connection is closed if it turns out to have one of these names.
    revoked_since_unnamed: RevokedNames,
    looked_at: Option<Instant>,
    /// How the server named its tunnels at the last disconnection.
    naming: TunnelNames,
}

/// The users of revoked devices.
#[derive(Debug, Default)]
struct RevokedNames {
    users: BTreeSet<String>,
    /// The users who keep their access, and the same for a search by login.
    staying: BTreeSet<UserName>,
    logins: NameIndex,
    /// Whether the user of a revoked device is unknown.
    has_unknown: bool,
}

impl RevokedNames {
    fn add(&mut self, desired: &DesiredState) {
        self.users.extend(desired.users.iter().map(|user| user.as_str().to_owned()));
        self.staying.extend(desired.users.difference(&desired.shut_out).cloned());
        self.logins = NameIndex::of_names(&self.staying);
        self.has_unknown |= desired.has_unknown_users;
    }

    /// Returns `true` if the client with this name may be a revoked device. Among many serial
    /// numbers some `suffixes` are equal by chance, so the user must fit, too.
    fn matches(&self, naming: TunnelNames, listed: &str, suffixes: &BTreeSet<u32>) -> bool {
        let TunnelName { text, serial } = naming.split(listed);
        if text.is_empty() {
            let suffix = serial.and_then(|serial| u32::from_str_radix(serial.get(..8)?, 16).ok());
            return suffix.is_some_and(|suffix| suffixes.contains(&suffix));
        }

        let mut by_login = naming.logins(listed).into_iter().flat_map(|one| self.logins.find(one));
        if (naming.is_exact(listed) && self.users.contains(text))
            || by_login.any(|found| found.relation.names_a_tunnel())
        {
            return true;
        }
        let Some((user, suffix)) = TunnelNames::user_and_suffix(text) else { return false };
        suffixes.contains(&suffix) && (self.has_unknown || self.users.contains(user))
    }
}

impl Tunnels {
    /// Returns the tunnels of the server with the configuration `file`.
    pub(super) fn of_server(file: &Path) -> Self {
        Self { closer: TunnelCloser::of_server(file), ..Self::default() }
    }

    /// Disconnects the revoked devices of the users in `desired`. Call this only once the server's
    /// files refuse those devices. Returns a remark if a tunnel is left whose name shows no user. The
    /// node knows the users, and decides whose that tunnel is if it gets the server's list.
    pub(super) fn disconnect(
        &mut self,
        server: &VpnServer,
        management: &mut Management,
        desired: &DesiredState,
        suffixes: &BTreeSet<u32>,
    ) -> Result<Option<String>, ManagementError> {
        self.naming = TunnelNames::new(server);
        let mut doubt = None;
        let mut names = RevokedNames::default();
        names.add(desired);
        let naming = self.naming;
        let is_revoked = |client: &VpnConnection| {
            client.name.as_ref().is_some_and(|name| names.matches(naming, name, suffixes))
        };
        let clients =
            self.closer.close(management, |it| is_revoked(it).then_some(Farewell::Reconnect))?;
        self.count_closed(&clients, desired.position);

        let mut has_unidentified = false;
        for (client, _) in clients.iter().filter(|(_, fate)| *fate == ConnectionFate::Up) {
            match &client.name {
                Some(_) if !client.is_admitted => {}
                Some(name) => {
                    doubt = doubt.or_else(|| self.naming.doubt(name));
                    let name = self.naming.split(name).text;
                    has_unidentified |=
                        desired.crl.is_none() || TunnelNames::user_and_suffix(name).is_none();
                }
                None if client.is_admitted => doubt = Some(UNNAMED),
                None => {
                    self.unnamed.insert(client.into());
                }
            }
        }

        if names.has_unknown && has_unidentified {
            self.record(Disconnection { position: desired.position, tunnels: 0, is_partial: true });
        }
        if !self.unnamed.is_empty() {
            self.revoked_since_unnamed.add(desired);
        }

        let lifetime = tunnel_lifetime(server, desired.revoked_by);
        Ok(doubt
            .map(|doubt| format!("{doubt}; it can last {lifetime}, unless you restart the server")))
    }

    /// Returns `true` while [`follow_up`](Self::follow_up) has connections to look at.
    pub(super) fn has_unnamed(&self) -> bool {
        !self.unnamed.is_empty()
    }

    /// Closes the connections that were in their handshake during a disconnection, once they show a
    /// revoked name.
    pub(super) fn follow_up(
        &mut self,
        server: &VpnServer,
        position: RevocationPosition,
        suffixes: &BTreeSet<u32>,
    ) {
        if self.unnamed.is_empty() || self.looked_at.is_some_and(|at| at.elapsed() < LOOK_AGAIN) {
            return;
        }

        let result = Management::open(server)
            .and_then(|mut management| self.look_again(&mut management, position, suffixes));
        if matches!(result, Err(ManagementError::NotRunning)) {
            self.unnamed.clear();
        }
        if self.unnamed.is_empty() {
            self.revoked_since_unnamed = RevokedNames::default();
        }
        self.looked_at = Some(Instant::now());
    }

    fn look_again(
        &mut self,
        management: &mut Management,
        position: RevocationPosition,
        suffixes: &BTreeSet<u32>,
    ) -> Result<(), ManagementError> {
        let revoked = |client: &VpnConnection| {
            let name = client.name.as_ref().filter(|_| self.unnamed.contains(&client.into()))?;
            self.revoked_since_unnamed
                .matches(self.naming, name, suffixes)
                .then_some(Farewell::Reconnect)
        };
        let clients = self.closer.close(management, revoked)?;
        self.count_closed(&clients, position);

        let unnamed = clients.iter().filter(|(it, _)| it.name.is_none() && !it.is_admitted);
        let unnamed: BTreeSet<_> = unnamed.map(|(client, _)| TunnelKey::from(client)).collect();
        self.unnamed.retain(|key| unnamed.contains(key));
        Ok(())
    }

    fn count_closed(
        &mut self,
        clients: &[(VpnConnection, ConnectionFate)],
        position: RevocationPosition,
    ) {
        for (client, fate) in clients {
            if client.is_admitted && *fate == ConnectionFate::JustClosed {
                self.record(Disconnection { position, tunnels: 1, is_partial: false });
            }
        }
    }

    fn record(&mut self, new: Disconnection) {
        if let Some(last) = self.disconnections.last_mut()
            && last.position == new.position
        {
            last.tunnels = last.tunnels.saturating_add(new.tunnels);
            last.is_partial |= new.is_partial;
            return;
        }

        if self.disconnections.len() == DISCONNECTIONS_MAX {
            self.disconnections.remove(0);
        }
        self.disconnections.push(new);
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use jeton_api::json::enforcement::RevokedBy;
    use jeton_openvpn::management::scripted;

    use super::*;

    fn status(names: &[&str]) -> String {
        let rows =
            names.iter().enumerate().map(|(id, name)| format!("CLIENT_LIST\t{name}\t9\t{id}\n"));
        let header = "HEADER\tCLIENT_LIST\tCommon Name\tConnected Since (time_t)\tClient ID";
        format!("{header}\n{}END\n", rows.collect::<String>())
    }

    #[test]
    fn finds_a_device_by_its_name_with_a_serial_number() {
        let names = RevokedNames { users: ["alice".to_owned()].into(), ..RevokedNames::default() };
        for (listed, expected) in [
            ("alice_0x5F3C2A1000", true),
            ("alice.4f3c2a10_0x4F3C2A1000", true),
            ("alice.5f3c2a10_0x5F3C2A1000", false),
            ("0x4F3C2A1000", true),
            ("0x5F3C2A1000", false),
        ] {
            let found = names.matches(TunnelNames::WithSerial, listed, &[0x4f3c_2a10].into());
            assert_eq!(found, expected, "{listed}");
        }
    }

    #[test]
    fn leaves_the_logins_of_a_blocked_user_to_the_node() {
        let [ines, mira] = ["ines", "mira"].map(|name| UserName::new(name).unwrap());
        let (users, shut_out) = ([ines, mira.clone()].into(), [mira].into());
        let mut names = RevokedNames::default();
        names.add(&DesiredState { users, shut_out, ..DesiredState::default() });
        for (naming, listed, expected) in [
            (TunnelNames::Login, "CORP\\INES", true),
            (TunnelNames::Login, "ines-laptop", false),
            (TunnelNames::Login, "mira", false),
            (TunnelNames::CommonName, "mira", true),
            (TunnelNames::CommonName, "Ines", false),
        ] {
            assert_eq!(names.matches(naming, listed, &BTreeSet::new()), expected, "{listed}");
        }
    }

    #[test]
    fn disconnects_a_revoked_device_even_if_it_was_in_its_handshake() {
        let desired = DesiredState {
            version: String::new(),
            position: RevocationPosition(7),
            checkpoint: None,
            revoked_by: RevokedBy::Certificate,
            crl: None,
            crl_error: None,
            rules: String::new(),
            users: [UserName::new("alice").unwrap()].into(),
            shut_out: BTreeSet::new(),
            has_unknown_users: false,
        };
        let before =
            ["alice", "alice.4f3c2a10", "alice.5f3c2a10", "bob.4f3c2a10", "UNDEF", "UNDEF"];
        let after = ["bob", "bob", "bob", "bob", "bob", "alice", "alice"];
        let (before, after, done) = (status(&before), status(&after), "SUCCESS: done\n");
        let (open, server) = scripted(&format!(">INFO:\n{before}{done}{done}{after}{done}"));
        let (mut open, mut tunnels, suffixes) =
            (open.unwrap(), Tunnels::default(), [0x4f3c_2a10].into());
        tunnels.disconnect(&VpnServer::default(), &mut open, &desired, &suffixes).unwrap();
        tunnels.look_again(&mut open, desired.position, &suffixes).unwrap();
        drop(open);
        let sent = io::read_to_string(server).unwrap();
        let killed =
            sent.lines().filter_map(|line| line.strip_prefix("client-kill ")?.split(' ').next());
        assert_eq!(killed.collect::<Vec<_>>(), ["0", "1", "5"]);
        assert_eq!(
            tunnels.disconnections,
            [Disconnection { position: desired.position, tunnels: 3, is_partial: false }]
        );
        assert!(tunnels.unnamed.is_empty());
    }

    fn revoking_alice(has_unknown_users: bool) -> DesiredState {
        DesiredState {
            position: RevocationPosition(7),
            crl: Some(String::new()),
            users: [UserName::new("alice").unwrap()].into(),
            has_unknown_users,
            ..DesiredState::default()
        }
    }

    /// Returns the remark, after a server has listed `names` and has closed each connection that it was
    /// asked to close.
    fn disconnect(
        tunnels: &mut Tunnels,
        server: &VpnServer,
        desired: &DesiredState,
        names: &[&str],
    ) -> Option<String> {
        let done = "SUCCESS: done\n".repeat(names.len());
        let (open, _peer) = scripted(&format!(">INFO:\n{}{done}", status(names)));
        tunnels.disconnect(server, &mut open.unwrap(), desired, &[0x4f3c_2a10].into()).unwrap()
    }

    fn server(lines: &str) -> VpnServer {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("tls-server\n{lines}\n")).unwrap();
        VpnServer::read(file.path()).unwrap()
    }

    #[test]
    fn matches_a_device_only_by_both_its_user_and_its_suffix() {
        use TunnelNames::{CommonName, Login};
        for (naming, listed, has_unknown, expected) in [
            (CommonName, "Alice", false, false),
            (Login, "Alice", false, true),
            (Login, "bob", false, false),
            (CommonName, "bob.4f3c2a10", false, false),
            (CommonName, "bob.4f3c2a10", true, true),
            (CommonName, "bob.5f3c2a10", true, false),
            (CommonName, "bob", true, false),
            (CommonName, "alice.04f3c2a10", false, false),
        ] {
            let mut names = RevokedNames::default();
            names.add(&revoking_alice(has_unknown));
            assert_eq!(names.matches(naming, listed, &[0x4f3c_2a10].into()), expected, "{listed}");
        }
    }

    #[test]
    fn reports_a_partial_result_only_if_a_tunnel_may_be_that_of_an_unknown_user() {
        for (has_unknown, has_crl, listed, is_partial) in [
            (true, true, "bob", true),
            (true, true, "bob.5f3c2a10", false),
            (true, false, "bob.5f3c2a10", true),
            (false, true, "bob", false),
        ] {
            let mut desired = revoking_alice(has_unknown);
            desired.crl.take_if(|_| !has_crl);
            let mut tunnels = Tunnels::default();
            disconnect(&mut tunnels, &VpnServer::default(), &desired, &[listed, "alice"]);
            let expected = Disconnection { position: desired.position, tunnels: 1, is_partial };
            assert_eq!(tunnels.disconnections, [expected], "{listed}");
        }
    }

    #[test]
    fn neither_counts_nor_doubts_a_closed_connection_that_is_still_listed() {
        let server = server("username-as-common-name");
        let mut desired = revoking_alice(false);
        let mut tunnels = Tunnels::default();
        for _ in 0..2 {
            assert_eq!(disconnect(&mut tunnels, &server, &desired, &["alice"]), None);
        }
        assert_eq!(tunnels.disconnections[0].tunnels, 1);

        desired.users.clear();
        assert_eq!(disconnect(&mut tunnels, &server, &desired, &["alice"]), None);
        disconnect(&mut tunnels, &server, &desired, &[]);
        assert!(disconnect(&mut tunnels, &server, &desired, &["alice"]).is_some());
    }

    #[test]
    fn reports_the_last_twelve_positions() {
        let mut tunnels = Tunnels::default();
        for position in (1..=13).map(RevocationPosition) {
            tunnels.record(Disconnection { position, tunnels: 1, is_partial: false });
        }
        let positions = tunnels.disconnections.iter().map(|entry| entry.position.0);
        assert!(positions.eq(2..=13));
    }
}
