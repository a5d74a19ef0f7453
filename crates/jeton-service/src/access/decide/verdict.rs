//! Decides whether a user or a device is out. Pure.
//!
//! Commands, the API and the pages show the result of [`decide`], and have no rule of their own.

use jeton_core::text::{counted, shell};
use jeton_core::token::UserName;
use jeton_openvpn::findings::ServerAdmission;
use serde::{Deserialize, Serialize};

use crate::api::connections::SocketState;
use crate::api::revocations::NewRevocation;
use crate::api::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};
use crate::api::verdict::AccessVerdict;
use crate::api::ways_in::{UserAccess, Verdict, WayIn, WayInKind};

/// The doubt of a node without a server.
pub(crate) const NO_SERVER: &str = "jeton knows no VPN server to check; name its configuration as \
                                    `config` under [openvpn], or see `jeton enforce --help`";

/// The most other users that one sentence names.
const NAMES_MAX: usize = 8;

/// What is judged.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub enum VerdictSubject {
    /// A user who is to be out, with all ways in.
    User(JudgedUser),
    /// The certificate of the PKI with this name in lists.
    PkiDevice(String),
    /// The device from jeton with this name.
    Device(String),
    /// The devices from jeton of a user, a link, a batch or a key, which the text names.
    DevicesOf(String),
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct JudgedUser {
    pub name: UserName,
    /// Whether the user's last day has taken effect, and there is no block.
    pub is_past_last_day: bool,
    /// Whether anything but the block has this name.
    pub is_known: bool,
    /// The users with access who may be the same person.
    pub related: Vec<UserName>,
    /// The users whom an unknown name may have meant.
    pub near: Vec<UserName>,
}

impl JudgedUser {
    /// Returns a known user who is blocked, and has no other name.
    pub const fn new(name: UserName) -> Self {
        Self {
            name,
            is_past_last_day: false,
            is_known: true,
            related: Vec::new(),
            near: Vec::new(),
        }
    }

    /// Adds to a `doubt` about the name the users whom it may have meant.
    pub(super) fn with_near_names(&self, doubt: String) -> String {
        if self.near.is_empty() {
            return doubt;
        }
        format!("{doubt}; did you mean {}?", listed(&self.near, " or "))
    }
}

/// What one server's list of connections says about the subject.
#[derive(Clone, Debug)]
pub struct TunnelCheck {
    pub server: String,
    /// `None` if the server has not answered.
    pub socket: Option<SocketState>,
    /// The tunnels that are or may be the subject's and are still up, each as a sentence.
    pub left: Vec<String>,
}

/// All that decides.
#[derive(Clone, Debug, Default)]
pub struct VerdictFacts<'a> {
    /// What follows from the files of the PKI and of the servers.
    pub open_ways: Vec<WayIn>,
    pub doubts: Vec<String>,
    pub pki_certificate: Option<bool>,
    /// What the servers have confirmed; `None` to leave that out of the question.
    pub confirmation: Option<&'a ServerConfirmation>,
    /// The servers of this machine.
    pub local: &'a [ServerAdmission],
    /// For a server without a check, its own report says whether a tunnel is left.
    pub tunnels: Vec<TunnelCheck>,
    pub devices_revoked: usize,
    pub connections_closed: usize,
}

impl From<UserAccess> for VerdictFacts<'_> {
    fn from(access: UserAccess) -> Self {
        let UserAccess { open_ways, doubts, pki_certificate, .. } = access;
        Self { open_ways, doubts, pki_certificate, ..Self::default() }
    }
}

/// Returns the verdict about `subject`.
pub fn decide(subject: &VerdictSubject, facts: VerdictFacts<'_>) -> AccessVerdict {
    let mut reasons =
        Reasons { open_ways: facts.open_ways, doubts: facts.doubts, tunnels: Vec::new() };
    if let VerdictSubject::User(user) = subject {
        reasons.add_other_names(user);
    }
    if let Some(confirmation) = facts.confirmation {
        reasons.add_servers(subject, confirmation, facts.local);
        for server in confirmation.all() {
            if facts.tunnels.iter().all(|check| check.server != server.label) {
                let left = server.tunnels_left.iter();
                reasons.tunnels.extend(left.map(|left| format!("{}: {left}", server.label)));
            }
        }
    }
    for check in facts.tunnels {
        reasons.add_tunnels(check);
    }

    let tunnels_left = (!reasons.tunnels.is_empty()).then(|| reasons.tunnels.join(". "));
    reasons.doubts.append(&mut reasons.tunnels);
    let verdict = if !reasons.open_ways.is_empty() {
        Verdict::Open
    } else if reasons.doubts.is_empty() {
        Verdict::Out
    } else {
        Verdict::Unchecked
    };
    let summary = match verdict {
        Verdict::Open => open_summary(subject, &reasons.open_ways),
        Verdict::Unchecked => unchecked_summary(subject),
        Verdict::Out => out_summary(subject, facts.devices_revoked, facts.connections_closed),
    };
    AccessVerdict {
        verdict,
        summary,
        open_ways: reasons.open_ways,
        doubts: reasons.doubts,
        tunnels_left,
        pki_certificate: facts.pki_certificate,
    }
}

/// Why the subject is not out.
struct Reasons {
    open_ways: Vec<WayIn>,
    doubts: Vec<String>,
    tunnels: Vec<String>,
}

impl Reasons {
    fn add_other_names(&mut self, user: &JudgedUser) {
        let JudgedUser { name, related, .. } = user;
        if related.is_empty() {
            if !user.is_known {
                let doubt = format!("no profile or device has the name {name}");
                self.doubts.insert(0, user.with_near_names(doubt));
            }
            return;
        }

        let others = listed(related, " and ");
        let operands = related.iter().take(NAMES_MAX).map(|other| shell::operand(other.as_str()));
        let command = format!("jeton user block {}", operands.collect::<Vec<_>>().join(" "));
        if user.is_known {
            let has = if related.len() == 1 { "has" } else { "have" };
            self.doubts.push(format!(
                "{others} still {has} access; if that is {name}, too, run `{command}`"
            ));
        } else {
            let cause = format!("jeton knows no user {name}, and has not blocked {others}");
            let remedy = format!("names must match exactly: `{command}`");
            self.open_ways.push(WayIn::new(WayInKind::OtherUser, cause, remedy));
        }
    }

    fn add_servers(
        &mut self,
        subject: &VerdictSubject,
        confirmation: &ServerConfirmation,
        local: &[ServerAdmission],
    ) {
        for server in confirmation.all() {
            // Only the password counts where a server asks for no certificate.
            let takes_only_passwords = server.state == ServerState::Failed
                && local.iter().any(|own| own.name == server.label && own.ignores_certificates);
            match (subject, server.open_way()) {
                (VerdictSubject::User(_), Some(_)) if takes_only_passwords => {}
                // The server's CRL shows whether it has a revocation of the PKI.
                (VerdictSubject::PkiDevice(_), Some(way)) => {
                    self.doubts.push(format!("{}; {}", way.cause, way.remedy));
                }
                (_, Some(way)) => self.open_ways.push(way),
                (_, None) => self.doubts.extend(missing_proof(server)),
            }
        }
        if !confirmation.servers.is_empty() {
            return;
        }

        // Without a test device, the evidence is a process that runs with the file of the CRL.
        for server in local.iter().filter(|server| !server.is_running) {
            self.doubts.push(format!("jeton finds no process that runs with {}", server.name));
        }
        let has_own_evidence = !local.is_empty()
            && matches!(subject, VerdictSubject::User(_) | VerdictSubject::PkiDevice(_));
        if !has_own_evidence && self.doubts.iter().all(|doubt| doubt != NO_SERVER) {
            self.doubts.push(NO_SERVER.to_owned());
        }
    }

    fn add_tunnels(&mut self, TunnelCheck { server, socket, left }: TunnelCheck) {
        self.tunnels.extend(left.iter().map(|left| format!("{server}: {left}")));
        match socket {
            Some(SocketState::Answered) => {}
            Some(SocketState::Unusable(why)) => self.tunnels.push(format!("{server}: {why}")),
            Some(SocketState::Held { cause, remedy }) => {
                let cause = format!("no tunnel of {server} can be closed: {cause}");
                self.open_ways.push(WayIn::new(WayInKind::Device, cause, remedy));
            }
            None => self.tunnels.push(format!(
                "{server}: a tunnel may remain, because jeton has no fresh list of its \
                 connections; repeat this, and check that `jeton enforce` runs"
            )),
        }
    }
}

/// Returns why a server that has written a revocation was not seen to refuse.
fn missing_proof(server: &ServerInfo) -> Option<String> {
    if server.proof == Proof::Handshake {
        return None;
    }
    let reason = server.no_proof.as_deref().unwrap_or("the service runs an older jeton");
    let remedy = server.remedy.as_ref().map(|remedy| format!("; {remedy}")).unwrap_or_default();
    Some(format!(
        "{} has the revocation, but was not seen to refuse: {reason}{remedy}",
        server.label
    ))
}

fn listed(users: &[UserName], conjunction: &str) -> String {
    let mut names: Vec<_> = users.iter().take(NAMES_MAX).map(UserName::to_string).collect();
    if users.len() > NAMES_MAX {
        names.push(counted(users.len() - NAMES_MAX, "other user"));
    }
    names.join(conjunction)
}

impl From<&NewRevocation> for VerdictSubject {
    fn from(revocation: &NewRevocation) -> Self {
        Self::DevicesOf(match revocation {
            NewRevocation::Download(one) => return Self::Device(one.download.to_string()),
            NewRevocation::User(one) => one.user.to_string(),
            NewRevocation::Token(one) => format!("the link {}", one.token),
            NewRevocation::Batch(one) => format!("the batch {}", one.batch),
            NewRevocation::Key(one) => format!("the key {}", one.key),
        })
    }
}

impl VerdictSubject {
    /// Returns the subject of a sentence, and its form of "to be".
    fn words(&self) -> (String, &'static str) {
        match self {
            Self::User(user) => (user.name.to_string(), "is"),
            Self::PkiDevice(name) | Self::Device(name) => (format!("the device {name}"), "is"),
            Self::DevicesOf(owner) => (format!("the devices of {owner}"), "are"),
        }
    }
}

fn open_summary(subject: &VerdictSubject, ways: &[WayIn]) -> String {
    let is_other_user = ways.iter().any(|way| way.kind == WayInKind::OtherUser);
    let who = match subject {
        VerdictSubject::User(user) if is_other_user => listed(&user.related, " and "),
        VerdictSubject::User(_)
        | VerdictSubject::PkiDevice(_)
        | VerdictSubject::Device(_)
        | VerdictSubject::DevicesOf(_) => subject.words().0,
    };
    format!("{who} can STILL connect")
}

fn unchecked_summary(subject: &VerdictSubject) -> String {
    let (who, is) = subject.words();
    let done = match subject {
        VerdictSubject::User(JudgedUser { is_known: false, .. }) => {
            return format!("jeton knows no user {who}, and has blocked the name anyway");
        }
        VerdictSubject::User(JudgedUser { is_past_last_day: true, .. }) => "past the last day",
        VerdictSubject::User(_) => "blocked",
        VerdictSubject::PkiDevice(_) | VerdictSubject::Device(_) | VerdictSubject::DevicesOf(_) => {
            "revoked"
        }
    };
    format!("{who} {is} {done}, but jeton could not check everything")
}

fn out_summary(subject: &VerdictSubject, devices: usize, connections: usize) -> String {
    let (who, is) = subject.words();
    let mut done = Vec::new();
    if devices > 0 {
        done.push(format!("{} revoked", counted(devices, "device")));
    }
    if connections > 0 {
        done.push(format!("{} closed", counted(connections, "connection")));
    }
    let colon = if done.is_empty() { "" } else { ": " };
    format!("{who} {is} out{colon}{}", done.join(", "))
}

#[cfg(test)]
mod tests;
