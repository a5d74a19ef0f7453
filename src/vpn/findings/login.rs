//! What the server asks of a login, and the rules that it keys on the common name.

use std::collections::BTreeSet;

use super::ending::{cannot_run, open_up};
use super::finding::{FindingName, VpnFinding};
use super::pair::{Pairing, some_of};
use super::survey::Survey;
use crate::redeem::NameAdmission;

const PLAIN_NAMES: &str = "set `profiles.common_name = \"user\"`, and reload the node";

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
        certificate(pair),
        script(pair),
        closed_file(pair),
        per_download(pair),
        own_file(pair),
    ]
    .into_iter()
    .flatten()
}

fn password(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (login, asks) = (&pair.server.login, pair.client.options.has("auth-user-pass"));
    match &login.checker {
        Some(checker) if !asks && login.password_optional.is_none() => Some(VpnFinding::stop(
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
            "set `profiles.passwords = \"none\"`, or let the server check passwords",
        )),
        Some(_) | None => None,
    }
}

fn certificate(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let login = &pair.server.login;
    (!pair.client.has_certificate() && login.certificate_optional.is_none()).then(|| {
        // OpenVPN does not start with that line unless something checks passwords.
        let remedy = if login.checker.is_some() {
            "hand out user-locked profiles, or give the server `verify-client-cert optional`"
        } else {
            "hand out user-locked profiles"
        };
        let cause = "the server needs a certificate, but the profile has none";
        VpnFinding::stop(FindingName::CertificateRequired, cause, remedy)
    })
}

/// Returns the finding of a script that has to admit each client, and that the server may not run.
fn script(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (survey, server) = (pair.side.survey, pair.server);
    let mut scripts = server.name_rules.iter().filter(|rule| rule.program.is_some());
    let finding =
        scripts.find_map(|rule| cannot_run(survey, &rule.place, FindingName::ScriptCannotRun))?;
    // The unit that will start it may allow scripts, and no script checks a password that is not
    // sent.
    let is_certain = survey.started_at.is_some() && server.login.password_optional.is_none();
    Some(if is_certain { finding } else { finding.into_warning() })
}

/// Returns the finding of files in `client-config-dir` that the server takes for missing.
fn closed_file(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let place = pair.side.survey.closed_client_file.as_ref()?;
    let is_exclusive = pair.server.ccd_exclusive.is_some();
    let effect = if is_exclusive { "refuses those users" } else { "ignores those rules" };
    let finding = VpnFinding::stop(
        FindingName::ClientConfigUnreadable,
        format!("the server's user cannot open {}, so the server {effect}", place.display()),
        open_up(pair.server, place),
    );
    Some(if is_exclusive && place.is_dir() { finding } else { finding.into_warning() })
}

/// Returns `true` if the server looks its rules up by the name in the certificate.
fn is_by_certificate(survey: &Survey) -> bool {
    let server = &survey.server;
    server.login.username_as_common_name.is_none()
        && server.peer.username_fields.is_none()
        && !server.login.ignores_certificates
}

/// Returns `true` for a file of `client-config-dir` that is a user's, and not one download's.
fn is_of_user(name: &str) -> bool {
    let is_download = name
        .rsplit_once('.')
        .is_some_and(|(_, id)| id.len() == 8 && u32::from_str_radix(id, 16).is_ok());
    name != "DEFAULT" && !name.starts_with('.') && !is_download
}

/// Returns the rules that a name such as `alice.4f3c2a10` escapes.
fn per_download(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (survey, server) = (pair.side.survey, pair.server);
    pair.client.issued.filter(|issued| !issued.has_plain_name && is_by_certificate(survey))?;
    let name = FindingName::NameRulesBypassed;
    let what = "each download has a common name of its own";
    let exact = server.peer.x509_name.as_ref().filter(|line| line.value.1 != "name-prefix");
    let users: Vec<_> = survey
        .client_files
        .iter()
        .flatten()
        .map(|(user, _)| user)
        .filter(|user| is_of_user(user))
        .collect();
    if let Some(place) = server.ccd_exclusive.as_ref().or_else(|| exact.map(|line| &line.place)) {
        let of =
            if users.is_empty() { String::new() } else { format!(", such as {}", some_of(users)) };
        let cause =
            format!("{what}, but the server takes only the names that it knows ({place}){of}");
        return Some(VpnFinding::stop(name, cause, PLAIN_NAMES));
    }
    if !users.is_empty() {
        let cause = format!(
            "{what}, so the files in `client-config-dir` do not apply to {}",
            some_of(users)
        );
        return Some(VpnFinding::fault(name, cause, PLAIN_NAMES));
    }
    let rule = server.name_rules.iter().find(|rule| SCRIPTS.contains(&rule.option.as_str()))?;
    let cause =
        format!("{what}, which `{}` at {} may compare with a user's name", rule.option, rule.place);
    Some(VpnFinding::warning(name, cause, PLAIN_NAMES))
}

/// Returns why `client-config-dir` keeps out the certificate that is in a profile.
fn own_file(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (survey, server) = (pair.side.survey, pair.server);
    let name = pair.client.leaf.as_ref().filter(|_| is_by_certificate(survey))?.common_name()?;
    let files = survey.client_files.as_ref()?;
    let dir = server.client_config_dir.as_ref()?.value.display();
    let own = files.get(&name.replace('/', "_"));
    if own.is_none() && server.ccd_exclusive.is_some() {
        let cause = format!(
            "the server has `ccd-exclusive`, and {dir} has no file with the name in the certificate"
        );
        return Some(VpnFinding::stop(
            FindingName::UserNotAdmitted,
            cause,
            "create that file, so that the server can read it; it may be empty",
        ));
    }
    disabled(survey, &name.replace('/', "_"))
}

/// Returns the users whose issued certificates the server takes.
pub(super) fn admission(survey: &Survey, has_plain_name: bool) -> NameAdmission {
    let server = &survey.server;
    let mut admission = NameAdmission::default();
    let mut causes = Vec::new();
    if let (Some(files), Some(place), Some(dir)) =
        (&survey.client_files, &server.ccd_exclusive, &server.client_config_dir)
        && has_plain_name
        && is_by_certificate(survey)
    {
        admission.names = Some(files.keys().cloned().collect());
        causes.push(format!("with a file in {} (`ccd-exclusive` at {place})", dir.value.display()));
    }
    if let Some(line) =
        server.peer.x509_name.as_ref().filter(|_| server.peer.username_fields.is_none())
    {
        let (name, kind) = &line.value;
        if kind == "name-prefix" {
            admission.prefix.clone_from(name);
        } else {
            let name = if kind == "name" { Some(name.as_str()) } else { name.strip_prefix("CN=") };
            let is_listed =
                |name: &&str| admission.names.as_ref().is_none_or(|all| all.contains(*name));
            admission.names = Some(
                name.filter(is_listed).map(str::to_owned).into_iter().collect::<BTreeSet<_>>(),
            );
        }
        causes.push(format!("whose name fits {name:?} (`verify-x509-name` at {})", line.place));
    }
    let name = FindingName::UserNotAdmitted.as_str();
    NameAdmission {
        cause: format!("{name}: the server takes only users {}", causes.join(" and ")),
        ..admission
    }
}

/// Returns the finding of a user whose file says `disable`.
pub(super) fn disabled(survey: &Survey, user: &str) -> Option<VpnFinding> {
    let files = survey.client_files.as_ref().filter(|_| is_by_certificate(survey))?;
    let dir = survey.server.client_config_dir.as_ref()?.value.display();
    // The profile is good, and connects as soon as the line is gone.
    (*files.get(user).or_else(|| files.get("DEFAULT"))?).then(|| {
        let cause = format!("the user's file in {dir}, or else `DEFAULT` there, says `disable`");
        VpnFinding::fault(
            FindingName::UserNotAdmitted,
            cause,
            "remove that line to let the user in",
        )
    })
}
