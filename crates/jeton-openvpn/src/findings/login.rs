//! What the server asks of a login, and the rules that depend on the common name.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::problem::{Level, Problem};

use super::finding::{FindingName, VpnFinding};
use super::inspection::ServerInspection;
use super::pair::{Pairing, some_of};
use super::user_files::is_user_file;
use crate::client;
use crate::findings::NameAdmission;
use crate::findings::permissions::{cannot_run, open_up};
use crate::server::VpnServer;

const PLAIN_NAMES: &str = "set `profiles.common_name = \"user\"`, and reload jeton. Existing devices \
                           keep their names: renew them with `jeton device renew --all --user \
                           NAME`, and then revoke the old ones with `jeton device revoke`";

/// The options that hand the common name to another program.
const SCRIPTS: [&str; 7] = [
    "auth-user-pass-verify",
    "client-connect",
    "client-disconnect",
    "learn-address",
    "management-client-auth",
    "plugin",
    "tls-verify",
];

pub(super) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
    [
        password(pair),
        one_time_code(pair),
        certificate(pair),
        script(pair),
        closed_file(pair),
        bypassed_rules(pair),
        own_file(pair),
    ]
    .into_iter()
    .flatten()
}

fn password(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let login = &pair.server.login;
    let asks = pair.client.options.has("auth-user-pass");
    match &login.checker {
        Some(checker) if !asks && login.password_optional.is_none() => Some(VpnFinding::refusal(
            FindingName::PasswordRequired,
            format!(
                "the server needs a password ({}), but the profile asks for none",
                checker.place
            ),
            "hand out user-locked profiles, with `profiles.passwords = \"with-certificate\"`",
        )),
        None if asks && login.unknown_plugin.is_none() => Some(VpnFinding::warning(
            FindingName::PasswordUnchecked,
            "profiles ask for a password that the server does not check, so any password connects",
            "set `profiles.passwords = \"none\"`, or let the server check passwords, which locks \
             out users without an account and profiles without `auth-user-pass`",
        )),
        Some(_) | None => None,
    }
}

/// This is only a warning, because PAM may ask only some users for a code.
fn one_time_code(pair: &Pairing<'_>) -> Option<VpnFinding> {
    if !pair.client.options.has("auth-user-pass") {
        return None;
    }
    pair.check(client::login::one_time_code, FindingName::CodeNotAsked)
        .map(VpnFinding::into_warning)
}

fn certificate(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let login = &pair.server.login;
    if pair.client.has_certificate() || login.certificate_optional.is_some() {
        return None;
    }

    // OpenVPN does not start with `verify-client-cert optional` unless something checks passwords.
    let remedy = if login.checker.is_some() {
        "hand out user-locked profiles, or give the server `verify-client-cert optional`"
    } else {
        "hand out user-locked profiles"
    };
    let cause = "the server needs a certificate, but the profile has none";
    Some(VpnFinding::refusal(FindingName::CertificateRequired, cause, remedy))
}

/// Reports a script that has to admit each client, and that the server may not run.
fn script(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let inspection = pair.side.inspection;
    let server = pair.server;
    let mut scripts = server.name_rules.iter().filter(|rule| rule.program.is_some());
    let finding = scripts
        .find_map(|rule| cannot_run(inspection, &rule.place, FindingName::ScriptCannotRun))?;

    // The unit of a server that is not running may allow scripts. With optional passwords, a client
    // can connect without the script.
    let is_certain = inspection.started_at.is_some() && server.login.password_optional.is_none();
    Some(if is_certain { finding } else { finding.into_warning() })
}

/// Reports files in `client-config-dir` that the server cannot open, and so treats as missing.
fn closed_file(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let place = pair.side.inspection.closed_client_file.as_ref()?;
    let is_exclusive = pair.server.ccd_exclusive.is_some();
    let effect =
        if is_exclusive { "refuses the affected users" } else { "ignores the settings there" };
    let finding = VpnFinding::refusal(
        FindingName::ClientConfigUnreadable,
        format!("the server's user cannot open {}, so the server {effect}", place.display()),
        open_up(pair.server, place),
    );
    Some(if is_exclusive && place.is_dir() { finding } else { finding.into_warning() })
}

/// Returns `true` if the server looks its rules up by the common name in the certificate.
const fn uses_certificate_name(server: &VpnServer) -> bool {
    server.login.username_as_common_name.is_none()
        && server.peer.username_fields.is_none()
        && !server.login.ignores_certificates
}

/// The files in a server's `client-config-dir` that a device with a name of its own does not get.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct UserRules {
    /// The files of users, each with whether it says `disable`.
    users: BTreeMap<String, bool>,
    /// The same for all other files, among which are those of single devices.
    others: BTreeMap<String, bool>,
    /// Whether the server refuses a name that has no file.
    refuses_other_names: bool,
}

impl UserRules {
    /// Returns `None` if the server looks no file up by the name in the certificate.
    pub(super) fn new(inspection: &ServerInspection) -> Option<Self> {
        let server = &inspection.server;
        let files = inspection.client_files.as_ref().filter(|_| uses_certificate_name(server))?;
        // PiVPN writes a file for every user, which only keeps its own profiles' addresses apart.
        let from_pivpn = &inspection.user_files.from_pivpn;
        let rules = files.clone().into_iter().filter(|(file, _)| !from_pivpn.contains(file));
        let refuses_other_names =
            server.ccd_exclusive.is_some() || files.get("DEFAULT") == Some(&true);
        Some(Self::from_files(rules, refuses_other_names))
    }

    /// Returns the rules in `files`, each of which has its name and whether it says `disable`.
    pub fn from_files(
        files: impl Iterator<Item = (String, bool)>,
        refuses_other_names: bool,
    ) -> Self {
        let (users, others) = files.partition(|(file, _)| is_user_file(file));
        Self { users, others, refuses_other_names }
    }

    /// Returns how serious it is that the device with the common name `device` does not get the file of
    /// `user`; `None` if it misses nothing. Only a disabled user who connects is an error.
    pub fn escape_level(&self, user: &str, device: &str) -> Option<Level> {
        let is_user_disabled = *self.users.get(user)?;
        match self.others.get(device) {
            // The administrator has given the device a file, such as a link to the user's.
            Some(is_disabled) => (is_user_disabled && !is_disabled).then_some(Level::Fault),
            None if is_user_disabled && self.refuses_other_names => None,
            None if is_user_disabled => Some(Level::Fault),
            None => Some(Level::Warning),
        }
    }
}

/// Reports the rules that do not apply to a common name such as `alice.4f3c2a10`.
fn bypassed_rules(pair: &Pairing<'_>) -> Option<VpnFinding> {
    const OWN_NAMES: &str = "each device has a common name of its own";
    let server = pair.server;
    if pair.client.issued?.has_plain_name || !uses_certificate_name(server) {
        return None;
    }

    let name = FindingName::NameRulesBypassed;
    let rules = UserRules::new(pair.side.inspection).unwrap_or_default();
    let users = some_of(rules.users.keys());
    let exact = server.peer.x509_name.as_ref().filter(|line| line.value.1 != "name-prefix");
    if let Some(place) = server.ccd_exclusive.as_ref().or_else(|| exact.map(|line| &line.place)) {
        let examples = if users.is_empty() { users } else { format!(", such as {users}") };
        let cause = format!(
            "{OWN_NAMES}, but the server accepts only the names that it knows ({place}){examples}"
        );
        return Some(VpnFinding::refusal(name, cause, PLAIN_NAMES));
    }

    if !users.is_empty() {
        let cause =
            format!("{OWN_NAMES}, so the files in `client-config-dir` do not apply to {users}");
        return Some(VpnFinding::fault(name, cause, PLAIN_NAMES));
    }

    let rule = server.name_rules.iter().find(|rule| SCRIPTS.contains(&rule.option.as_str()))?;
    let cause = format!(
        "{OWN_NAMES}, which `{}` at {} may compare with a user's name",
        rule.option, rule.place
    );
    Some(VpnFinding::warning(name, cause, PLAIN_NAMES))
}

/// Reports that `client-config-dir` keeps out the certificate in the profile.
fn own_file(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let server = pair.server;
    if !uses_certificate_name(server) {
        return None;
    }

    let name = pair.client.leaf.as_ref()?.common_name()?.replace('/', "_");
    let files = pair.side.inspection.client_files.as_ref()?;
    if files.contains_key(&name) || server.ccd_exclusive.is_none() {
        return disabled(pair.side.inspection, &name);
    }

    let dir = server.client_config_dir.as_ref()?.value.display();
    let cause = format!(
        "the server has `ccd-exclusive`, and {dir} has no file with the name in the certificate"
    );
    let remedy = "create that file, so that the server can read it; the file may be empty";
    Some(VpnFinding::refusal(FindingName::UserNotAdmitted, cause, remedy))
}

/// Returns the users whose certificates from jeton the server accepts.
pub(super) fn admission(inspection: &ServerInspection, has_plain_name: bool) -> NameAdmission {
    let server = &inspection.server;
    let mut admission = NameAdmission::default();
    let mut causes = Vec::new();

    if let Some(place) = &server.ccd_exclusive
        && let Some(dir) = &server.client_config_dir
        && let Some(files) = &inspection.client_files
        && has_plain_name
        && uses_certificate_name(server)
    {
        admission.names = Some(files.keys().cloned().collect());
        causes.push(format!("with a file in {} (`ccd-exclusive` at {place})", dir.value.display()));
    }

    if let Some(line) = &server.peer.x509_name
        && server.peer.username_fields.is_none()
    {
        let (name, kind) = &line.value;
        match kind.as_str() {
            "name-prefix" => admission.prefix.clone_from(name),
            "name" => admit_only(&mut admission, Some(name)),
            _ => admit_only(&mut admission, name.strip_prefix("CN=")),
        }
        causes.push(format!("whose name fits {name:?} (`verify-x509-name` at {})", line.place));
    }

    if !causes.is_empty() {
        let cause = format!("the server accepts only users {}", causes.join(" and "));
        admission.cause = Some(Problem::fault(cause).named(FindingName::UserNotAdmitted));
    }
    admission
}

/// Narrows `admission` to `user`, or to no user at all.
fn admit_only(admission: &mut NameAdmission, user: Option<&str>) {
    let mut names = BTreeSet::new();
    if let Some(user) = user
        && admission.names.as_ref().is_none_or(|admitted| admitted.contains(user))
    {
        names.insert(user.to_owned());
    }
    admission.names = Some(names);
}

/// Reports a user whose file in `client-config-dir` says `disable`.
pub(super) fn disabled(inspection: &ServerInspection, user: &str) -> Option<VpnFinding> {
    let files = inspection.client_files.as_ref()?;
    let is_disabled = *files.get(user).or_else(|| files.get("DEFAULT"))?;
    if !is_disabled || !uses_certificate_name(&inspection.server) {
        return None;
    }

    let dir = inspection.server.client_config_dir.as_ref()?.value.display();
    let cause = format!("the user's file in {dir}, or else `DEFAULT` there, says `disable`");
    // The profile is good, and connects as soon as the line is gone.
    Some(VpnFinding::fault(
        FindingName::UserNotAdmitted,
        cause,
        "remove that line to let the user in",
    ))
}
