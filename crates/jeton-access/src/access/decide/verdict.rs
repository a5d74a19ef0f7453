//! Decides whether a user or a device is out. Pure.
//!
//! Commands, the API and the pages show the result of [`decide`], and have no rule of their own.

use jeton_api::json::connections::SocketState;
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::verdict::AccessVerdict;
use jeton_api::json::ways_in::{FINISH_MOVE, Verdict, WayIn, WayInKind};
use jeton_core::text::counted;
use jeton_core::token::UserName;
use jeton_openvpn::findings::some_of;
use serde::{Deserialize, Serialize};

use super::command_lines::CommandLines;
use super::doubt::{Doubt, DoubtSource, Limitation, first, listed};
use super::reasons::{OpenTunnel, Reasons, UnmanagedServer};
use super::steps::steps;
use crate::people::Successor;

/// What is judged.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum VerdictSubject {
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
pub(crate) struct JudgedUser {
    pub(crate) name: UserName,
    /// Whether the user's last day has taken effect, and there is no block.
    pub(crate) is_past_last_day: bool,
    /// Whether anything but the block has this name.
    pub(crate) is_known: bool,
    /// The users with access who may be the same person.
    pub(crate) related: Vec<UserName>,
    /// The working older certificates whose names contain the user's words, such as
    /// `iphone_mira`.
    #[serde(rename = "prefixed", default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) older_certificates: Vec<UserName>,
    /// The users whom an unknown name may have meant.
    pub(crate) near: Vec<UserName>,
    /// The one among them who has access, and whose name is so close that a script must notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) mistyped: Option<UserName>,
    /// The users who own a working certificate that has this name as its common name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_owners: Vec<UserName>,
}

impl JudgedUser {
    /// Returns a known user who is blocked, and has no other name.
    pub(crate) const fn new(name: UserName) -> Self {
        Self {
            name,
            is_past_last_day: false,
            is_known: true,
            related: Vec::new(),
            older_certificates: Vec::new(),
            near: Vec::new(),
            mistyped: None,
            other_owners: Vec::new(),
        }
    }

    fn spared_certificate(&self) -> String {
        let owners = listed(&self.other_owners, " and ");
        format!("the certificate named {} belongs to {owners}, and is not revoked", self.name)
    }
}

/// Returns the verdict about `subject`.
pub(crate) fn decide(
    subject: &VerdictSubject,
    reasons: &Reasons,
    commands: &CommandLines,
) -> AccessVerdict {
    let mut open_ways = reasons.open_ways.clone();
    open_ways.extend(reasons.unmanaged.iter().map(unmanaged_way));
    let mut doubts = reasons.all_doubts();
    let mut tunnels = Vec::new();
    for way in reasons.connected.iter().filter_map(OpenTunnel::way) {
        tunnels.push(way.cause.clone());
        open_ways.push(way);
    }

    let is_partial = doubts.iter().any(|doubt| matches!(doubt, Doubt::NodeUnasked { .. }));
    if let VerdictSubject::User(user) = subject {
        add_other_names(user, is_partial, &mut open_ways, &mut doubts);
    }

    let is_own_tunnel = |doubt: &&Doubt| {
        doubt.source() == DoubtSource::Tunnels && !matches!(doubt, Doubt::AtNode { .. })
    };
    tunnels.extend(doubts.iter().filter(is_own_tunnel).map(|doubt| doubt.text(commands)));
    tunnels.extend(reasons.tunnels_elsewhere.iter().cloned());

    // The first way in is shown as the reason for the summary, so known access comes first.
    let possible_loss = reasons.possible_loss.as_ref();
    open_ways.sort_by_key(|way| Some(way) == possible_loss);
    let (verdict, mut summary) = if possible_loss.is_some() && open_ways.first() == possible_loss {
        (Verdict::Open, possible_loss_summary(subject))
    } else if !open_ways.is_empty() {
        (Verdict::Open, open_summary(subject, &open_ways))
    } else if doubts.is_empty() {
        (Verdict::Out, out_summary(subject, reasons))
    } else {
        (Verdict::Unchecked, unchecked_summary(subject, is_partial, &doubts))
    };
    if let Some(user) = subject.user().filter(|it| it.is_known && !it.other_owners.is_empty()) {
        summary += &format!(" ({})", user.spared_certificate());
    }
    if !reasons.successors.is_empty() {
        summary += &format!("; {}", successors_stay(&reasons.successors));
    }
    let user = if let VerdictSubject::User(user) = subject { Some(&user.name) } else { None };
    AccessVerdict {
        steps: steps(user, reasons, &open_ways, &doubts, commands),
        verdict,
        summary,
        open_ways,
        doubts: doubts.iter().map(|doubt| doubt.text(commands)).collect(),
        tunnels_left: (!tunnels.is_empty()).then(|| tunnels.join(". ")),
        pki_certificate: reasons.pki_certificate,
    }
}

impl Reasons {
    /// Returns the doubts, including those about tunnels that only an older list shows.
    pub(super) fn all_doubts(&self) -> Vec<Doubt> {
        let uncertain = self.connected.iter().filter(|tunnel| tunnel.way().is_none());
        let uncertain = uncertain.map(|OpenTunnel { server, user, .. }| Doubt::MayBeConnected {
            server: server.clone(),
            user: user.clone(),
        });
        self.doubts.iter().cloned().chain(uncertain).collect()
    }
}

impl OpenTunnel {
    /// Returns the tunnel as a way in, unless a newer list may exist. A socket that another program
    /// holds is a way in by itself.
    fn way(&self) -> Option<WayIn> {
        let closing = match self.socket.as_ref()? {
            SocketState::Answered => true,
            SocketState::Unusable(_) => false,
            SocketState::Held { .. } => return None,
        };
        let cause = format!("{} is still connected to {}", self.user, self.server);
        Some(WayIn { closing, ..WayIn::new(WayInKind::Device, cause, self.remedy()) })
    }
}

/// Returns the way in at a server that the profiles lead to, and that gets no revocations.
pub(super) fn unmanaged_way(server: &UnmanagedServer) -> WayIn {
    let (also, remedy) = if server.takes_our_place {
        ("", FINISH_MOVE)
    } else {
        (
            " also",
            "run `jeton enforce` on that server (see `jeton enforce add --help`), or stop the server and \
             remove its `remote` line from the template, which locks out profiles with no other address",
        )
    };
    let address = server.address;
    let cause = format!(
        "the profiles{also} lead to {address}, and the server there accepts a revoked test device"
    );
    let remedy = Limitation::ServerNotManaged.offer(remedy);
    WayIn::new(WayInKind::UnnamedServer, cause, remedy)
}

/// Adds what follows from the name of `user`. If the answer `is_partial`, a node that has not
/// answered may know the name.
fn add_other_names(
    user: &JudgedUser,
    is_partial: bool,
    open_ways: &mut Vec<WayIn>,
    doubts: &mut Vec<Doubt>,
) {
    let JudgedUser { name, related, near, .. } = user;
    match (user.is_known, related.is_empty()) {
        (true, _) => {}
        (false, _) if !user.other_owners.is_empty() => {
            let command = CommandLines::default().for_users("user block", &user.other_owners);
            let remedy = format!("if you mean that user, run `{command}`");
            open_ways.push(WayIn::new(WayInKind::OtherUser, user.spared_certificate(), remedy));
        }
        (false, true) => {
            let (user, near) = (name.clone(), near.clone());
            let position = if is_partial { doubts.len() } else { 0 };
            doubts.insert(position, Doubt::UnknownName { user, near, is_certain: !is_partial });
        }
        (false, false) => {
            let others = listed(related, " and ");
            let cause = format!("jeton knows no user {name}, and has not blocked {others}");
            let command = CommandLines::default().for_users("user block", first(related));
            let remedy = format!("names must match exactly: `{command}`");
            open_ways.push(WayIn::new(WayInKind::OtherUser, cause, remedy));
        }
    }

    doubts.extend(user.similar_name_doubt());
}

impl JudgedUser {
    /// Returns the doubt about the other names under which this user may still connect.
    pub(super) fn similar_name_doubt(&self) -> Option<Doubt> {
        let Self { name, related, older_certificates, .. } = self;
        // The related names of an unknown user open the verdict instead.
        let mut similar = if self.is_known { related.clone() } else { Vec::new() };
        // `anna.smith` is no sign that `smith` was mistyped, so such a name never opens the verdict.
        similar.extend(older_certificates.iter().filter(|other| !related.contains(other)).cloned());
        (!similar.is_empty()).then(|| Doubt::SimilarNames { user: name.clone(), related: similar })
    }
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
    pub(crate) const fn user(&self) -> Option<&JudgedUser> {
        if let Self::User(user) = self { Some(user) } else { None }
    }

    /// Returns `true` for devices from jeton, whose tunnels the enforcement loop closes by itself.
    pub(super) const fn is_from_jeton(&self) -> bool {
        matches!(self, Self::Device(_) | Self::DevicesOf(_))
    }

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
    let who = match subject.user() {
        Some(user) if is_other_user && user.other_owners.is_empty() => {
            listed(&user.related, " and ")
        }
        Some(user) if is_other_user => listed(&user.other_owners, " and "),
        Some(_) | None => subject.words().0,
    };
    format!("{who} can STILL connect")
}

fn possible_loss_summary(subject: &VerdictSubject) -> String {
    let owner = if let VerdictSubject::DevicesOf(owner) = subject {
        owner.clone()
    } else {
        subject.words().0
    };
    format!("the known devices of {owner} are revoked, but there may be others")
}

fn unchecked_summary(subject: &VerdictSubject, is_partial: bool, doubts: &[Doubt]) -> String {
    let (who, is) = subject.words();
    let done = match subject.user() {
        Some(JudgedUser { is_known: false, .. }) if !is_partial => {
            return format!("jeton knows no user {who}, and has blocked the name anyway");
        }
        Some(JudgedUser { is_past_last_day: true, .. }) => "past the last day",
        Some(_) => "blocked",
        None if doubts.contains(&Doubt::Appliance) => {
            return format!("jeton cannot tell whether your VPN server has revoked {who}");
        }
        None => "revoked",
    };
    format!("{who} {is} {done}, but jeton could not check everything")
}

/// Revoking a replaced profile usually ends a renewal, but its reader may have lost the whole device.
fn successors_stay(successors: &[Successor]) -> String {
    let possible = if successors.iter().all(|new| new.is_certain) { "" } else { "possible " };
    let names = some_of(successors.iter().map(|new| &new.device));
    let (noun, verb, pronoun) = if let [_] = successors {
        ("successor", "stays", "it")
    } else {
        ("successors", "stay", "them")
    };
    format!(
        "the {possible}{noun} {names} {verb} valid, so revoke {pronoun} too if the device is lost"
    )
}

fn out_summary(subject: &VerdictSubject, reasons: &Reasons) -> String {
    let (who, is) = subject.words();
    let mut done = Vec::new();
    if reasons.devices_revoked > 0 {
        done.push(format!("{} revoked", counted(reasons.devices_revoked, "device")));
    }
    if reasons.connections_closed > 0 {
        done.push(format!("{} closed", counted(reasons.connections_closed, "connection")));
    }
    let colon = if done.is_empty() { "" } else { ": " };
    format!("{who} {is} out{colon}{}", done.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_that_a_user_can_connect_only_if_the_access_is_known_to_exist() {
        let possible = WayIn::unlisted("may be lost");
        let seen = WayIn::new(WayInKind::Unlisted, "has connected", "");
        let mira = VerdictSubject::User(JudgedUser::new("mira".parse().unwrap()));
        for (known, summary) in [
            (None, "the known devices of mira are revoked, but there may be others"),
            (Some(seen), "mira can STILL connect"),
        ] {
            let open_ways = [possible.clone()].into_iter().chain(known.clone()).collect();
            let possible_loss = Some(possible.clone());
            let reasons = Reasons { open_ways, possible_loss, ..Reasons::default() };
            let found = decide(&mira, &reasons, &CommandLines::default());
            assert_eq!((found.verdict, &*found.summary), (Verdict::Open, summary));
            assert_eq!(&found.open_ways[0], known.as_ref().unwrap_or(&possible));
        }
    }
}
