//! Repeats the changes of access that the audit log contains and a restored copy is missing.
//!
//! Nothing authenticates the log, so it can only take access away: an unblock cancels a block from
//! the log, but never one that the copy contains. Of a setting, the last logged value counts, and
//! only if it gives less access than the copy. Owners give no access, and blocks need them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use jeton_access::activity::{AccessEvent, audit_files, read_audit_events};
use jeton_access::people::with_owners;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::raft::LedgerCopy;
use jeton_ledger::{
    AccessChange, Assignment, CertificateKey, DownloadRule, RegistryChange, Revocation,
    RevocationCause, ServerName,
};
use jeton_openvpn::pki::reader::PkiReader;
use jeton_service::node::config::Config;

use super::unprivileged::as_controller_of;

/// What a restore has taken from the audit log.
#[derive(Debug, Default)]
pub(crate) struct AuditReplay {
    /// The number of revocations that were repeated.
    pub(crate) revocations: usize,
    /// The users who are blocked again.
    pub(crate) blocked: BTreeSet<UserName>,
    /// Descriptions of the settings that were changed again.
    pub(crate) reductions: Vec<String>,
    /// Why some files could not be read to their end.
    pub(crate) errors: Vec<String>,
}

impl AuditReplay {
    /// Describes the changes that were repeated, if there are any.
    pub(crate) fn summary(&self) -> Option<String> {
        let mut lines = Vec::new();
        if self.revocations > 0 {
            let count = self.revocations;
            lines.push(format!("Blocks and revocations repeated from the audit log: {count}."));
        }
        if !self.blocked.is_empty() {
            let users: Vec<_> = self.blocked.iter().map(UserName::as_str).collect();
            lines.push(one_line(&format!("Blocked again: {}.", users.join(", "))));
        }
        for change in &self.reductions {
            lines.push(one_line(&format!("Repeated from the audit log: {change}.")));
        }
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

/// Applies to `copy` the changes that were logged in or after its last complete second.
pub(crate) fn replay(config: &Config, copy: &mut LedgerCopy, now: UnixSeconds) -> AuditReplay {
    let Some(path) = &config.log.audit else { return AuditReplay::default() };
    let (mut events, mut errors) = (Vec::new(), Vec::new());
    let since = copy.complete_until();
    let read = as_controller_of(path, || {
        for file in audit_files(path) {
            if let Err(error) = read_events(&file, since, &mut events) {
                errors.push(format!("cannot read {}: {error}", file.display()));
            }
        }
    });
    errors.extend(read.err().map(|failure| failure.reason().to_owned()));

    let replay = AuditReplay { errors, ..apply(copy, events, now) };
    if !replay.blocked.is_empty() {
        let indexes =
            with_owners(PkiReader::default().read(&config.pki_places()).to_vec(), copy.state());
        for client in indexes.iter().flat_map(|index| &index.clients) {
            if client.revoked_at.is_none() && replay.blocked.contains(&client.certificate.user) {
                copy.revoke_in_pki(&client.certificate, RevocationCause::Block);
            }
        }
    }
    replay
}

fn read_events(
    path: &Path,
    since: UnixSeconds,
    events: &mut Vec<(UnixSeconds, AccessEvent)>,
) -> io::Result<()> {
    read_audit_events(path, |event| {
        if since <= event.at
            && !event.kind.user().is_some_and(UserName::is_doctor)
            && let Some(access) = event.access
        {
            events.push((event.at, *access));
        }
    })
}

fn apply(
    copy: &mut LedgerCopy,
    events: Vec<(UnixSeconds, AccessEvent)>,
    now: UnixSeconds,
) -> AuditReplay {
    let mut replay = AuditReplay::default();
    let mut settings = LoggedSettings::default();
    for (at, event) in events {
        let issued_until = at.min(now);
        match event {
            AccessEvent::Block { user } => {
                replay.blocked.insert(user.clone());
                copy.revoke(Revocation::User { user, issued_until }, true);
            }
            AccessEvent::Unblock { user } => {
                replay.blocked.remove(&user);
                continue;
            }
            AccessEvent::RevokeLink { id, devices } => {
                copy.revoke(Revocation::Token { nonce: id, expires_at: None }, devices);
            }
            AccessEvent::RevokeBatch { batch, devices } => {
                copy.revoke(Revocation::Batch(batch), devices);
            }
            AccessEvent::RevokeUser { user, devices } => {
                copy.revoke(Revocation::User { user, issued_until }, devices);
            }
            AccessEvent::RevokeKey { key_id, devices } => {
                copy.revoke(Revocation::Key(key_id), devices);
            }
            AccessEvent::RevokeDevice { id, number } => {
                copy.revoke_devices(DownloadRule::Download { token: id, number });
            }
            AccessEvent::RevokeCertificate(certificate) => {
                copy.revoke_in_pki(&certificate, RevocationCause::Device);
            }
            AccessEvent::Owner(assignment) => {
                settings.add_owner(assignment);
                continue;
            }
            AccessEvent::LastDay { user, until } => {
                settings.last_days.insert(user, until);
                continue;
            }
            AccessEvent::Autologin { user, allowed } => {
                settings.autologin.insert(user, allowed);
                continue;
            }
            AccessEvent::Unbind { user } => {
                settings.unbound.insert(user);
                continue;
            }
            AccessEvent::Credential { ref machine, .. } => {
                settings.credentials.insert(machine.clone(), event);
                continue;
            }
        }
        replay.revocations += 1;
    }
    replay.reductions = settings.reduce_access(copy);
    replay.blocked.retain(|user| !copy.state().access().blocked().contains(user));
    copy.change_access(
        replay.blocked.iter().map(|user| AccessChange::Block { user: user.clone(), at: now }),
    );
    replay
}

/// The last logged value of each setting.
#[derive(Default)]
struct LoggedSettings {
    owners: BTreeMap<CertificateKey, Assignment>,
    last_days: BTreeMap<UserName, Option<UnixSeconds>>,
    autologin: BTreeMap<UserName, bool>,
    unbound: BTreeSet<UserName>,
    credentials: BTreeMap<ServerName, AccessEvent>,
}

impl LoggedSettings {
    fn add_owner(&mut self, assignment: Assignment) {
        // The copy knows the certificate under the name before the first assignment.
        let user = assignment.user.clone();
        self.owners.entry(assignment.key).or_insert(assignment).user = user;
    }

    /// Applies the values that give less access than `copy`, and describes them.
    fn reduce_access(self, copy: &mut LedgerCopy) -> Vec<String> {
        let mut done = Vec::new();
        let mut owners = self.owners;
        owners.retain(|key, logged| {
            let known = copy.state().owners().get(key);
            // Taking a certificate from a blocked user would withdraw its pending revocation.
            let is_shut_out = copy.state().shut_out_by(known.unwrap_or(&logged.from)).is_some();
            known != Some(&logged.user) && !is_shut_out
        });
        if !owners.is_empty() {
            done.push(format!("certificates with a new owner: {}", owners.len()));
        }
        for assignment in owners.into_values() {
            copy.register(&RegistryChange::SetOwner(assignment));
        }
        for (user, until) in self.last_days {
            if let Some(end) = until
                && copy.state().registry().access_until(&user).is_none_or(|known| end < known)
            {
                done.push(format!("the access of {user} ends at {end}"));
                copy.register(&RegistryChange::SetLastDay { user, until });
            }
        }
        for (user, is_allowed) in self.autologin {
            if !is_allowed && copy.state().autologin_users().contains(&user) {
                done.push(format!("{user} is denied autologin"));
                copy.deny_autologin(user);
            }
        }
        for user in self.unbound {
            if copy.state().registry().user(&user).is_some_and(|it| it.account.is_some()) {
                done.push(format!("{user} is bound to no account"));
                copy.register(&RegistryChange::UnbindAccount(user));
            }
        }
        // The log must not grant access, so the successor of a replaced credential is lost.
        for (machine, credential) in copy.state().credentials() {
            let own = AccessEvent::credential(machine.clone(), Some(&credential));
            if self.credentials.get(&machine).is_some_and(|last| *last != own) {
                done.push(format!(
                    "the old credential of {machine} is removed; if that machine is in use, give it \
                     a new one with `jeton enforce add {machine}`"
                ));
                copy.change_access([AccessChange::ForgetServer(machine)]);
            }
        }
        done
    }
}
