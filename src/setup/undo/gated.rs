//! What becomes of the devices that share their users' certificates when jeton is gone. The ledger
//! does not list these devices, so the audit log has to do.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jeton_access::activity::{EventKind, read_audit_events};
use jeton_access::enforce::gate::{ROOT_RULES, read_rules};
use jeton_core::text::counted;
use jeton_core::token::{KeyId, Nonce, TokenId, UnixSeconds, UserName};
use jeton_ledger::{DownloadRule, DownloadRules};
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::pki::PkiCommands;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::device_count::DeviceCount;
use super::pki_commands::{self, PkiSteps};
use crate::host::wording;

/// A download in the audit log.
struct AuditedDevice {
    at: UnixSeconds,
    id: Nonce,
    key_id: KeyId,
    user: UserName,
}

impl AuditedDevice {
    fn has_link_named_by(&self, rule: &DownloadRule) -> bool {
        match rule {
            DownloadRule::Download { token, .. } | DownloadRule::Token(token) => self.id == *token,
            DownloadRule::Batch(batch) => self.id.batch() == *batch,
            DownloadRule::Key(key_id) => self.key_id == *key_id,
            DownloadRule::User { .. } => false,
        }
    }
}

/// Says how many devices outlast jeton, and how to keep out the devices that only the gate refuses.
pub(super) fn report(config: &Config, servers: &[VpnServer], valid_can: &str) -> Option<String> {
    let rules = gate_rules(config, servers);
    let mut devices = config.log.audit.as_deref().map(audited_devices).unwrap_or_default();
    let (mut users, unknown) = revoked_users(&rules, &devices);

    let revoked_in_pki: BTreeSet<_> = servers
        .iter()
        .flat_map(|server| ServerInspection::read(server.clone()).revoked_users())
        .collect();
    let matters = |user: &UserName| !user.is_doctor() && !revoked_in_pki.contains(user.as_str());
    users.retain(matters);
    devices.retain(|device| matters(&device.user));

    let revoked = count_revoked(&rules, &devices);
    let count = DeviceCount { valid: devices.len() - revoked, revoked };
    let counts = if devices.is_empty() {
        String::new()
    } else {
        format!("By the current audit log, {}.\n", count.describe(valid_can, ""))
    } + "Each device has its user's certificate, which you can revoke in the PKI.";
    if users.is_empty() && unknown == 0 {
        return (!devices.is_empty()).then_some(counts);
    }

    let of_profiles = match &config.profiles {
        Some(ProfilesConfig::EasyRsa { pki, .. }) => Some(pki.as_path()),
        _ => None,
    };
    let pki = pki_commands::candidates(of_profiles, config, servers).into_iter().next();
    let steps = revoking_steps(&users, unknown, pki.as_deref(), servers);
    let introduction = format!("{counts} Do that for the users with revoked devices");
    Some(steps.present(&introduction, pki.as_deref(), servers))
}

/// Returns the steps that revoke the certificates of `users`, and of the users of a number of
/// `unknown` revocations.
fn revoking_steps(
    users: &BTreeSet<UserName>,
    unknown: usize,
    pki: Option<&Path>,
    servers: &[VpnServer],
) -> PkiSteps {
    let mut names: Vec<_> = users.iter().map(UserName::as_str).collect();
    let others = (unknown > 0).then(|| {
        let count = counted(unknown, "more revocation");
        format!("the users of {count}, who are in an older audit log")
    });

    if pki_commands::needs_words(pki, servers) {
        names.extend(others.as_deref());
        let ca = pki
            .and_then(pki_commands::read_ca)
            .map_or_else(|| "of the PKI".to_owned(), |ca| ca.label());
        return PkiSteps::Words(format!(
            "revoke the certificates of {} with the CA {ca}.\nThen {}.",
            wording::listed(&names),
            pki_commands::new_crl_in_words(pki, servers)
        ));
    }

    let mut commands = PkiCommands::new(pki.map(Path::to_owned));
    for name in names {
        commands.revoke(name);
    }
    let mut lines = commands.finish(servers);
    lines.extend(others.map(|others| format!("# likewise for {others}")));
    PkiSteps::Lines(lines)
}

fn gate_rules(config: &Config, servers: &[VpnServer]) -> DownloadRules {
    let files = servers.iter().map(|server| server.directory.join(ROOT_RULES));
    let files = files.chain(config.gate_rules.clone());
    files
        .flat_map(|file| read_rules(&file))
        .fold(DownloadRules::default(), |all, rules| all.merged(&rules))
}

fn audited_devices(log: &Path) -> Vec<AuditedDevice> {
    let mut devices = Vec::new();
    // The report counts the revocations whose devices are missing here.
    let _ = read_audit_events(log, |event| {
        if let EventKind::Delivered { token, .. } = event.kind {
            let TokenId { key_id, nonce } = token.id;
            devices.push(AuditedDevice { at: event.at, id: nonce, key_id, user: token.user });
        }
    });
    devices
}

/// Returns the users whom `rules` affect, and the number of rules that name none of `devices`.
fn revoked_users(rules: &DownloadRules, devices: &[AuditedDevice]) -> (BTreeSet<UserName>, usize) {
    let mut users = BTreeSet::new();
    let mut unknown = 0;
    for rule in rules.iter() {
        if let DownloadRule::User { user, .. } = rule {
            users.insert(user);
            continue;
        }

        let mut named = devices.iter().filter(|device| device.has_link_named_by(&rule)).peekable();
        if named.peek().is_none() {
            unknown += 1;
        }
        users.extend(named.map(|device| device.user.clone()));
    }
    (users, unknown)
}

fn count_revoked(rules: &DownloadRules, devices: &[AuditedDevice]) -> usize {
    let mut uses = BTreeMap::new();
    let mut revoked = 0;
    for device in devices {
        let number = uses.entry(device.id).or_insert(0);
        *number += 1;

        let token = TokenId { key_id: device.key_id, nonce: device.id };
        if rules.cover(token, *number, &device.user, device.at) {
            revoked += 1;
        }
    }
    revoked
}
