//! Turns a doubt into a sentence. Pure.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::slice;

use jeton_api::json::owners::{own_names, unassigned_notice};
use jeton_core::text::plain_text::one_line;
use jeton_core::text::{counted, shell};
use jeton_core::token::{UnixSeconds, UserName};

use super::command_lines::CommandLines;
use super::doubt::{
    Doubt, Limitation, NAME_IT, NamedCertificate, at_node, blocked_login, first, listed,
};

const NO_SERVER: &str = "jeton knows no VPN server to check; name its configuration as `config` \
                         under [openvpn], or see `jeton enforce --help`";

const APPLIANCE: &str = "jeton has only exported profiles, so it can neither revoke nor check access \
                         at your VPN server; check there that the access has ended";

/// What to do about certificates that jeton cannot list.
const REVOKE_THERE: &str = "look there for certificates of the user, and revoke them";

/// What to do about a server that jeton has not tested.
const TRY_PROFILE: &str = "check that a revoked profile cannot connect there";

/// The most tunnels of one server that a sentence names.
const TUNNELS_MAX: usize = 3;

impl Doubt {
    /// Returns the sentence for people, which includes what to do. The offer to ignore the doubt
    /// comes last, because an administrator who only follows that learns nothing about the user.
    pub(crate) fn text(&self, commands: &CommandLines) -> String {
        let text = self.statement(commands);
        match self.limitation() {
            // Assigning is quick and makes the verdict certain, so nobody is invited to skip it.
            None | Some(Limitation::Unassigned) => text,
            Some(limitation) => limitation.offer(&text),
        }
    }

    #[expect(clippy::too_many_lines, reason = "it is a table with one sentence for each doubt")]
    fn statement(&self, commands: &CommandLines) -> String {
        match self {
            Self::NoServer => NO_SERVER.to_owned(),
            Self::Appliance => APPLIANCE.to_owned(),
            Self::ServerUnreadable(text) => text.clone(),
            Self::PkiUnreadable(text) => format!("{text}; {REVOKE_THERE}"),
            Self::PkiNotListed { server } => {
                format!("jeton cannot list the certificates in the PKI of {server}; {REVOKE_THERE}")
            }
            Self::IndexIncomplete { file } => format!(
                "{} shows that the CA signs certificates without index.txt, so jeton may not know \
                 all of them; find any other certificate of the user, and revoke it at that CA",
                file.display()
            ),
            Self::IndexOutdated { server, pki } => format!(
                "the CRL or the certificate of {server} has a serial number that index.txt in {} \
                 lacks, so that PKI may be an old copy; name the original with `jeton setup --pki \
                 DIR`, or copy it again, and repeat the block",
                pki.display()
            ),
            Self::ServerElsewhere { server } => format!(
                "{server} is on another machine, where jeton sees neither the PKI's CRL nor how \
                 clients log in; check there that no other certificate or password of the user works"
            ),
            Self::FormerServer { mark } => format!(
                "jeton was restored on this machine, and cannot see whether the former machine's VPN \
                 server still runs; stop that server, and then confirm it with `rm -f {}`",
                shell::path(mark)
            ),
            Self::TwinServer { label } => format!(
                "jeton closes no tunnel at {label}, because another process runs the same file; \
                 give each a file of its own, and pass both to `jeton setup --openvpn`"
            ),
            Self::UnnamedServer { label } => {
                format!("jeton neither checks nor disconnects at {label}; {NAME_IT}")
            }
            Self::NotRestarted { server, change, .. } => format!(
                "{server}: {change}, so it may admit more than its files say until it is restarted"
            ),
            Self::OldRootLoaded { server } => {
                format!(
                    "{server} may accept certificates under its former root CA until it is restarted"
                )
            }
            Self::SessionTokens { line } => format!(
                "a session token can outlive the password, because of {line}; jeton closes such a \
                 connection when it sees it, so check in `jeton status` that the user stays out"
            ),
            Self::UnknownFingerprints { server, count } => {
                let count = counted(*count, "fingerprint");
                format!(
                    "{server} has {count} whose certificate jeton cannot find; remove any that \
                     belongs to the user, and restart the server"
                )
            }
            Self::OtherCa { server, ca } => format!(
                "{server} trusts the CA {ca}, whose certificates jeton cannot list; if the user has \
                 one, revoke it at that CA"
            ),
            Self::FormerCa { server, ca } => format!(
                "{server} still trusts jeton's former CA {ca:?}, of which jeton may not know every \
                 device; revoke that CA as described under \"Replace the CA\" in the manual"
            ),
            Self::DeviceOfRevokedCa { device } => format!(
                "the device {device} dates from a former CA of jeton; if you ever renewed that CA, \
                 check that you have revoked each of its certificates, or the device still connects"
            ),
            Self::DeviceOlderThanCa { device } => format!(
                "the device {device} is older than jeton's CA, so it may be from a former CA; \
                 check that no server trusts such a CA"
            ),
            Self::OlderProfile { device, label, last_seen, .. } => {
                older_profile(device, label, *last_seen, commands)
            }
            Self::UnknownLinks { count } => format!(
                "jeton does not know the link of {} that the ledger had lost; revoke by user or \
                 by device instead",
                counted(*count, "device")
            ),
            Self::SharedProfile { line, users } => format!(
                "{} may log in with a profile that several people use, because of {line}; {}",
                listed(users, " and "),
                commands.password_remedy(users)
            ),
            Self::OpaqueProfile { user } => format!(
                "jeton finds no certificate in the profile of {user}; {}",
                commands.password_remedy(slice::from_ref(user))
            ),
            Self::UnknownCertificate { user, dirs } => unknown_certificate(user, dirs),
            Self::Unassigned { count, similar } => unassigned(*count, similar, commands),
            Self::SimilarFiles { user, similar } => similar_files(user, similar, commands),
            Self::StraySuccessor { user, device, is_certain, .. } => {
                let (cause, remedy) = stray_successor(user, device, *is_certain, commands);
                format!("{cause}; {remedy}")
            }
            Self::SameAddress { user, other } => format!(
                "{other} has the same email address: {}",
                similar_names(user, slice::from_ref(other), commands)
            ),

            Self::NoProcess { server } => format!(
                "jeton finds no process that runs with {server}; if the server runs, {TRY_PROFILE}"
            ),
            Self::NotTested { server, reason, is_unfinished } => {
                let text =
                    format!("{server} has the revocation, but was not seen to refuse: {reason}");
                // An unfinished test needs only time.
                if *is_unfinished { text } else { format!("{text}; {TRY_PROFILE}") }
            }
            Self::NotConfirmed { cause, remedy } => format!("{cause}; {remedy}"),
            Self::RemotesPending => "jeton is still testing the other addresses in the profiles; \
                                     try again in a few seconds"
                .to_owned(),

            Self::SocketUnusable { server, why: text }
            | Self::ServerTooOld { server, problem: text }
            | Self::ServerRemark { server, remark: text } => format!("{server}: {text}"),
            Self::NoList { server } => format!(
                "{server}: a tunnel may remain, because jeton has no fresh list of its connections; \
                 try again, and check that `jeton enforce` runs"
            ),
            Self::UnknownTunnels { server, names } => format!(
                "{server}: a tunnel may remain, because jeton cannot tell whose these are: {}; check \
                 that none is the user's, or restart the server, which closes them",
                tunnel_names(names)
            ),
            Self::MayBeConnected { server, user } => {
                format!("{server}: a tunnel of {user} may remain; try again, or restart the server")
            }
            Self::BlockedLogin { server, user, holder, device } => {
                let (cause, remedy) =
                    blocked_login((server, user, holder), device.as_deref(), commands);
                format!("{cause}; {remedy}")
            }
            Self::CameBack { user, intrusion } => {
                format!("{}; {}", intrusion.describe(user), commands.unblock_remedy(user))
            }

            Self::UnknownName { user, near, is_certain } => unknown_name(user, near, *is_certain),
            Self::SimilarNames { user, related } => similar_names(user, related, commands),
            Self::NodeUnasked { node, is_too_old } => unasked_node(node, *is_too_old),
            Self::AtNode { node, text, .. } => at_node(node, text),
        }
    }
}

/// A row of the index needs the serial number, which neither a list of tunnels nor the log shows.
fn unknown_certificate(user: &UserName, dirs: &BTreeSet<PathBuf>) -> String {
    let dirs: Vec<_> = dirs.iter().map(|dir| dir.display().to_string()).collect();
    let place = if dirs.is_empty() { "its PKI".to_owned() } else { dirs.join(" or ") };
    format!(
        "{user} has connected with a certificate that the PKI does not list; copy it from a backup \
         or from the user's profile to a new .crt file in {place}, and repeat the block, which then \
         prints how to revoke it. If you have no copy, write `disable` into the file {user} in the \
         server's `client-config-dir`"
    )
}

fn older_profile(
    device: &str,
    label: &str,
    last_seen: Option<UnixSeconds>,
    commands: &CommandLines,
) -> String {
    let label = if label.is_empty() { "no label".to_owned() } else { format!("\"{label}\"") };
    let connection = match last_seen {
        Some(at) => format!("last connected at {at}"),
        None => "no known connection".to_owned(),
    };
    format!(
        "the older profile {device} ({label}, {connection}) can still connect. It may be on the same \
         phone or on another machine; if it is lost too, {}",
        commands.run(&commands.line("device revoke", &shell::operand(device)), "revoke it")
    )
}

/// Returns the sentence about a `device` that has replaced a certificate of `user`, and its remedy.
pub(super) fn stray_successor(
    user: &UserName,
    device: &str,
    is_certain: bool,
    commands: &CommandLines,
) -> (String, String) {
    let has = if is_certain { "has" } else { "may have" };
    let cause = format!(
        "the device {device} {has} replaced a certificate of {user}, and can still connect under \
         another name"
    );
    let revoke =
        commands.run(&commands.line("device revoke", &shell::operand(device)), "revoke it");
    (cause, format!("unless somebody else has it, {revoke}"))
}

fn unassigned(count: usize, similar: &[NamedCertificate], commands: &CommandLines) -> String {
    let among = match similar {
        [] => String::new(),
        _ if count == similar.len() => format!(": {}", certificate_names(similar, " and ")),
        _ => format!(", among them {}", certificate_names(similar, " and ")),
    };
    format!(
        "{}{among}. The user may have one; {}",
        unassigned_notice(count),
        commands.run(commands.line("device assign", "").trim_end(), "assign the owners")
    )
}

/// The command has one device only: with all of them, it would revoke each colleague's among them.
fn similar_files(user: &UserName, similar: &[NamedCertificate], commands: &CommandLines) -> String {
    let device = if let [only] = similar { shell::operand(&only.device) } else { "DEVICE".into() };
    let operands = format!("{} {device}", shell::option("--user", user.as_str()));
    format!(
        "does {} belong to {user}? If not, there is nothing to do; if so, run `{}`",
        certificate_names(similar, " or "),
        commands.line("device assign", &operands)
    )
}

fn certificate_names(certificates: &[NamedCertificate], conjunction: &str) -> String {
    let name = |one: &NamedCertificate| match own_names(None, one.file_name.as_deref()) {
        Some(names) => format!("{} ({names})", one.device),
        None => one.device.clone(),
    };
    one_line(&certificates.iter().map(name).collect::<Vec<_>>().join(conjunction))
}

fn tunnel_names(names: &[Option<String>]) -> String {
    let quoted = |name: &Option<String>| match name {
        Some(name) => format!("`{}`", one_line(name)),
        None => "one without a name".to_owned(),
    };
    let mut shown: Vec<_> = names.iter().take(TUNNELS_MAX).map(quoted).collect();
    shown.dedup();
    if names.len() > TUNNELS_MAX {
        shown.push(format!("{} more", names.len() - TUNNELS_MAX));
    }
    shown.join(", ")
}

fn unknown_name(user: &UserName, near: &[UserName], is_certain: bool) -> String {
    let doubt = if is_certain {
        format!("no profile or device has the name {user}")
    } else {
        format!("no node that has answered knows the name {user}")
    };
    if near.is_empty() { doubt } else { format!("{doubt}; did you mean {}?", listed(near, " or ")) }
}

/// The command has one name only: with all of them, it would block each colleague among them.
fn similar_names(user: &UserName, related: &[UserName], commands: &CommandLines) -> String {
    let command = match first(related) {
        [only] => CommandLines::default().for_users("user block", [only]),
        _ => "jeton user block NAME".to_owned(),
    };
    format!(
        "is {} the same person as {user}? If not, there is nothing to do; if so, {}",
        listed(related, " or "),
        commands.run(&command, "block that user too")
    )
}

fn unasked_node(node: &str, is_too_old: bool) -> String {
    let (why, remedy) = if is_too_old {
        ("runs an older jeton", "repeat this on that node")
    } else {
        ("does not answer", "try again when that node is back")
    };
    format!(
        "the node {node} {why}, so a VPN server there may still accept a certificate from your PKI; \
         {remedy}"
    )
}
