//! Why a subject is not out. Pure.

use std::collections::BTreeSet;

use jeton_api::json::connections::SocketState;
use jeton_api::json::ways_in::WayIn;
use jeton_core::token::UserName;
use jeton_openvpn::probe::RemoteAddress;

use super::doubt::Doubt;
use crate::people::Successor;

/// All that decides a verdict, apart from the question whether the subject's name is right.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reasons {
    pub(crate) open_ways: Vec<WayIn>,
    /// The entry of `open_ways` for devices that a restore might have lost, and that may not exist.
    pub(crate) possible_loss: Option<WayIn>,
    /// The addresses in the profiles at which a server has accepted a revoked test device.
    pub(crate) unmanaged: Vec<UnmanagedServer>,
    pub(crate) connected: Vec<OpenTunnel>,
    pub(crate) doubts: Vec<Doubt>,
    /// What other nodes have said about tunnels that are or may be left.
    pub(crate) tunnels_elsewhere: Vec<String>,
    /// The devices that other nodes have found to be older profiles. `doubts` has those only as text.
    pub(crate) older_profiles_elsewhere: Vec<String>,
    /// The devices that have replaced a revoked device. They are meant to stay, so they decide nothing.
    pub(crate) successors: Vec<Successor>,
    /// Whether the PKI has a valid certificate of the user; `None` if that is not known.
    pub(crate) pki_certificate: Option<bool>,
    pub(crate) devices_revoked: usize,
    pub(crate) connections_closed: usize,
}

/// A server on another machine to which the profiles lead, and which gets no revocations.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct UnmanagedServer {
    pub(crate) address: RemoteAddress,
    /// Whether it has the only host of the profiles, and so hides a server of this machine.
    pub(crate) takes_our_place: bool,
}

/// A tunnel that is known to be the subject's, and that its server still lists.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct OpenTunnel {
    pub(crate) server: String,
    pub(crate) user: UserName,
    /// `None` if the server was not asked, so that a newer list may exist.
    pub(crate) socket: Option<SocketState>,
}

impl Reasons {
    /// Returns `true` if the subject can make a new connection.
    pub(crate) const fn can_connect(&self) -> bool {
        !self.open_ways.is_empty() || !self.unmanaged.is_empty()
    }

    /// Returns `true` if jeton is about to close a way in, so that it is worth waiting.
    pub(crate) fn is_closing(&self) -> bool {
        self.open_ways.iter().any(|way| way.closing)
    }

    /// Returns the names of the older devices that still connect, and may be the same phone.
    pub(crate) fn older_profiles(&self) -> BTreeSet<String> {
        let here = self.doubts.iter().filter_map(|doubt| {
            if let Doubt::OlderProfile { device, .. } = doubt { Some(device) } else { None }
        });
        here.chain(&self.older_profiles_elsewhere).cloned().collect()
    }

    pub(super) fn add_doubt(&mut self, doubt: Doubt) {
        if !self.doubts.contains(&doubt) {
            self.doubts.push(doubt);
        }
    }
}

impl OpenTunnel {
    pub(super) fn remedy(&self) -> String {
        match &self.socket {
            Some(SocketState::Unusable(why)) => why.clone(),
            Some(SocketState::Held { cause, remedy }) => format!("{cause}: {remedy}"),
            Some(SocketState::Answered) | None => {
                "if jeton does not close the connection within a minute, restart the server".into()
            }
        }
    }
}
