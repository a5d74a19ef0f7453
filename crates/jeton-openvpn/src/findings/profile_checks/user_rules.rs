//! The rules of a server that depend on a common name, and whether a new certificate keeps them. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use jeton_core::problem::{Level, Problem};
use jeton_core::text::shell;

use crate::findings::finding::FindingName;
use crate::findings::reading::inspection::ServerInspection;
use crate::findings::reading::loading::GRANT;
use crate::findings::reading::user_files::{DEFAULT_FILE, is_user_file};
use crate::findings::results::stops::NameAdmission;
use crate::server::{NameRule, VpnServer};

/// How to give new devices the names of their users.
pub const USE_PLAIN_NAMES: &str = "set `profiles.common_name = \"user\"` and reload jeton";

/// The options whose rules for a name are in a script or a file that jeton does not read.
const UNREAD_OPTIONS: [&str; 3] = ["client-connect", "ifconfig-pool-persist", "tls-verify"];

/// What one server does with a client, depending on the client's common name.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct UserRules {
    /// The `client-config-dir`, if the server looks up the name in a certificate there.
    directory: Option<PathBuf>,
    /// The files in that directory by name; `None` if jeton cannot list them.
    files: Option<BTreeMap<String, ClientFile>>,
    /// Whether the server refuses a name that has no file.
    refuses_other_names: bool,
    /// The names that `ccd-exclusive` and `verify-x509-name` admit.
    admission: NameAdmission,
    unread: Option<NameRule>,
}

/// A file in `client-config-dir`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
struct ClientFile {
    is_disabled: bool,
    /// PiVPN writes a file for every user, which only keeps its own profiles' addresses apart.
    is_from_pivpn: bool,
    /// A digest of each option; `None` if the file could not be read.
    options: Option<BTreeSet<String>>,
}

/// The common names of a certificate and of its successor.
#[derive(Clone, Copy, Debug)]
pub struct NameChange<'a> {
    pub old: &'a str,
    pub user: &'a str,
    /// Whether the successor is named `alice.4f3c2a10` rather than `alice`.
    pub gets_own_name: bool,
}

impl NameChange<'_> {
    /// Returns the successor's name. A name of its own is not chosen yet, and so has no file.
    fn new_name(&self) -> String {
        if self.gets_own_name { format!("{}.*", self.user) } else { self.user.to_owned() }
    }

    fn is_renaming(&self) -> bool {
        self.gets_own_name || self.old != self.user
    }

    /// Returns `true` if the old name differs from the new one, and was not made up by jeton.
    fn loses_chosen_name(&self) -> bool {
        self.is_renaming() && is_user_file(self.old)
    }

    /// Returns why the certificate must not be renewed on `servers`, and the ways out.
    pub fn obstacle(&self, servers: &[UserRules]) -> Option<Problem> {
        let new = self.new_name();
        let mut is_accepted = false;
        let mut first_refusal = None;
        for server in servers {
            let refusal = server.refusal(&new);
            let is_old_refused = server.refusal(self.old).is_some();
            // A server may be meant for other users, but it has to treat both names alike.
            if self.loses_chosen_name() && refusal.is_some() && !is_old_refused {
                return refusal;
            }
            if let Some(escape) = server.lost_file(self) {
                return Some(escape);
            }
            if self.loses_chosen_name() && refusal.is_none() && is_old_refused {
                return Some(self.readmission());
            }
            is_accepted |= refusal.is_none();
            first_refusal = first_refusal.or(refusal);
        }
        first_refusal.filter(|_| !is_accepted)
    }

    fn readmission(&self) -> Problem {
        let cause = format!(
            "the server refuses the name {:?}, but would accept the new certificate of {}",
            self.old, self.user
        );
        Problem::warning(cause).named(FindingName::NameRulesBypassed).with_remedy(
            "if that device is to stay out, revoke it with `jeton device revoke`; otherwise give its \
             user an ordinary link with `jeton mint`",
        )
    }

    /// Returns `true` if the successor does not get the address that PiVPN gave to the old name.
    pub fn changes_pivpn_address(&self, servers: &[UserRules]) -> bool {
        let mut files = servers.iter().filter_map(|server| server.file(self.old));
        self.is_renaming() && files.any(|file| file.is_from_pivpn)
    }

    /// Returns an option that may treat the two names differently in a way that jeton cannot see.
    pub fn unread_rule<'a>(&self, servers: &'a [UserRules]) -> Option<&'a NameRule> {
        servers.iter().find_map(|it| it.unread.as_ref()).filter(|_| self.loses_chosen_name())
    }
}

impl UserRules {
    pub(in crate::findings) fn new(inspection: &ServerInspection) -> Self {
        let server = &inspection.server;
        let mut rules = Self { admission: admission(inspection, true), ..Self::default() };
        if !uses_certificate_name(server) {
            return rules;
        }
        let is_unread = |rule: &&NameRule| UNREAD_OPTIONS.contains(&rule.option.as_str());
        rules.unread = server.name_rules.iter().find(is_unread).cloned();
        rules.directory = server.client_config_dir.as_ref().map(|dir| dir.value.clone());

        let Some(listed) = &inspection.client_files else { return rules };
        let mut files = BTreeMap::new();
        for (name, is_disabled) in listed {
            let file = ClientFile {
                is_disabled: *is_disabled,
                is_from_pivpn: inspection.user_files.from_pivpn.contains(name),
                options: inspection.user_files.options.get(name).cloned(),
            };
            files.insert(name.clone(), file);
        }
        rules.files = Some(files);
        rules.refuses_other_names =
            server.ccd_exclusive.is_some() || listed.get(DEFAULT_FILE) == Some(&true);
        rules
    }

    /// Returns the rules of a server with `files`, each of which has its name and its only line.
    pub fn from_files<'a>(files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let files = files.into_iter().map(|(name, line)| {
            let options = Some(BTreeSet::from([line.to_owned()]));
            let file = ClientFile { is_disabled: line == "disable", is_from_pivpn: false, options };
            (name.to_owned(), file)
        });
        Self { directory: Some("ccd".into()), files: Some(files.collect()), ..Self::default() }
    }

    fn file(&self, name: &str) -> Option<&ClientFile> {
        // OpenVPN replaces a slash in the name, which would lead into a subdirectory.
        self.files.as_ref()?.get(&name.replace('/', "_"))
    }

    /// Returns the file of `name`, unless it is no rule.
    fn rule(&self, name: &str) -> Option<&ClientFile> {
        self.file(name).filter(|file| !file.is_from_pivpn)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.clone().unwrap_or_default().join(name.replace('/', "_"))
    }

    /// Returns the names for which an administrator has written a file.
    pub(in crate::findings) fn users(&self) -> impl Iterator<Item = &str> {
        let names = self.files.iter().flat_map(BTreeMap::keys).map(String::as_str);
        names.filter(|name| self.has_rule_for(name))
    }

    /// Returns `true` if an administrator has written a file for `user`.
    pub fn has_rule_for(&self, user: &str) -> bool {
        is_user_file(user) && self.rule(user).is_some()
    }

    pub(super) const fn refuses_other_names(&self) -> bool {
        self.refuses_other_names
    }

    /// Returns how serious it is that the device with the common name `device` does not get the file of
    /// `user`; `None` if it misses nothing. Only a disabled user who connects is an error.
    pub fn escape_level(&self, user: &str, device: &str) -> Option<Level> {
        let is_user_disabled = self.rule(user).filter(|_| is_user_file(user))?.is_disabled;
        match self.file(device) {
            // The administrator has given the device a file, such as a link to the user's.
            Some(own) => (is_user_disabled && !own.is_disabled).then_some(Level::Fault),
            None if is_user_disabled && self.refuses_other_names => None,
            None if is_user_disabled => Some(Level::Fault),
            None => Some(Level::Warning),
        }
    }

    /// Returns how serious it is that the device with the common name `new` does not get the file of the
    /// name `old`, which it has replaced; `None` if it misses nothing.
    pub fn successor_escape_level(&self, old: &str, new: &str) -> Option<Level> {
        let is_missing_nothing = self.refusal(new).is_some() || self.keeps_options(old, new);
        self.escape_level(old, new).filter(|_| !is_missing_nothing)
    }

    /// Returns `true` if the file that applies to the name `new` has all options of the file of `old`.
    fn keeps_options(&self, old: &str, new: &str) -> bool {
        let Some(old) = self.rule(old) else { return true };
        let new = self.file(new).or_else(|| self.file(DEFAULT_FILE));
        let kept = new.and_then(|file| file.options.clone()).unwrap_or_default();
        old.options.as_ref().is_some_and(|options| options.is_subset(&kept))
    }

    /// Returns why `user` must not get a device with a name of its own, and the ways out.
    pub(in crate::findings) fn bypass(&self, user: &str) -> Option<Problem> {
        if !self.has_rule_for(user) {
            return None;
        }
        let cause = format!(
            "each device gets a common name of its own, so the rules in {} would not apply to it",
            self.path(user).display()
        );
        Some(Problem::warning(cause).named(FindingName::NameRulesBypassed).with_remedy(format!(
            "remove that file if it is no longer needed, or use another user name. To keep its \
             rules, {USE_PLAIN_NAMES}, after which each user can connect one device at a time"
        )))
    }

    /// Returns why the server refuses a certificate with the common name `name`.
    fn refusal(&self, name: &str) -> Option<Problem> {
        if !self.admission.accepts(name) {
            return Some(self.admission.cause.clone()?.with_remedy(
                "change that rule so that it admits the user's name, which needs \
                 `profiles.common_name = \"user\"` unless it is a prefix",
            ));
        }
        let applied = if self.file(name).is_some() { name } else { DEFAULT_FILE };
        self.file(applied).filter(|file| file.is_disabled)?;
        let cause = format!("{} says `disable`", self.path(applied).display());
        let problem = Problem::fault(cause).named(FindingName::UserNotAdmitted);
        Some(problem.with_remedy("remove that line to let the user in"))
    }

    /// Returns the problem that the successor would not get the rules in a file.
    fn lost_file(&self, change: &NameChange<'_>) -> Option<Problem> {
        let directory = self.directory.as_ref().filter(|_| change.is_renaming())?;
        if self.files.is_none() && change.loses_chosen_name() {
            let cause =
                format!("jeton cannot read {}, which may have rules for it", directory.display());
            return Some(Problem::warning(cause).with_remedy(GRANT));
        }
        if change.gets_own_name
            && let Some(bypass) = self.bypass(change.user)
        {
            return Some(bypass);
        }

        if self.keeps_options(change.old, &change.new_name()) {
            return None;
        }

        let (from, to) = (self.path(change.old), self.path(change.user));
        let cause =
            format!("the rules in {} would not apply to the new certificate", from.display());
        let names =
            if change.gets_own_name { format!("{USE_PLAIN_NAMES}, and ") } else { String::new() };
        let copy = if self.file(change.user).is_some() {
            format!("add its lines to {}", to.display())
        } else {
            format!("run `cp -np {} {}`", shell::path(&from), shell::path(&to))
        };
        Some(Problem::warning(cause).named(FindingName::NameRulesBypassed).with_remedy(format!(
            "to apply them to all new devices of {}, {names}{copy}. Otherwise keep the old \
             certificate, or remove that file if it is no longer needed",
            change.user
        )))
    }
}

/// Returns `true` if the server looks its rules up by the common name in the certificate.
pub(super) const fn uses_certificate_name(server: &VpnServer) -> bool {
    server.login.username_as_common_name.is_none()
        && server.peer.username_fields.is_none()
        && !server.login.ignores_certificates
}

/// Returns the users whose certificates from jeton the server accepts.
pub(in crate::findings) fn admission(
    inspection: &ServerInspection,
    has_plain_name: bool,
) -> NameAdmission {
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
