//! What the server asks of a login, and the rules that depend on the common name.

use super::user_rules::{UserRules, uses_certificate_name};
use crate::client;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Pairing, some_of};
use crate::findings::reading::inspection::ServerInspection;
use crate::findings::reading::user_files::DEFAULT_FILE;
use crate::findings::server_checks::permissions::{cannot_run, open_up};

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

pub(in crate::findings) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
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

/// Reports the rules that do not apply to a common name such as `alice.4f3c2a10`.
fn bypassed_rules(pair: &Pairing<'_>) -> Option<VpnFinding> {
    const OWN_NAMES: &str = "each device has a common name of its own";
    let server = pair.server;
    if pair.client.issued?.has_plain_name || !uses_certificate_name(server) {
        return None;
    }

    let name = FindingName::NameRulesBypassed;
    let rules = UserRules::new(pair.side.inspection);
    let users = some_of(rules.users());
    let exact = server.peer.x509_name.as_ref().filter(|line| line.value.1 != "name-prefix");
    if let Some(place) = server.ccd_exclusive.as_ref().or_else(|| exact.map(|line| &line.place)) {
        let examples = if users.is_empty() { users } else { format!(", such as {users}") };
        let cause = format!(
            "{OWN_NAMES}, but the server accepts only the names that it knows ({place}){examples}"
        );
        return Some(VpnFinding::refusal(name, cause, PLAIN_NAMES));
    }

    // Otherwise a file matters only if jeton serves its name, which the service checks.
    if rules.refuses_other_names() && !users.is_empty() {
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

/// Reports a user whose file in `client-config-dir` says `disable`.
pub(in crate::findings) fn disabled(
    inspection: &ServerInspection,
    user: &str,
) -> Option<VpnFinding> {
    let files = inspection.client_files.as_ref()?;
    let is_disabled = *files.get(user).or_else(|| files.get(DEFAULT_FILE))?;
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
