//! Gives a restored ledger the revocations that the VPN server's files still have.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use crate::ca::CertificateChain;
use crate::config::{Config, ControlKey, ProfilesConfig};
use crate::issuing::{adoption_of_list, adoption_of_rules};
use crate::ledger::raft::LedgerCopy;
use crate::ledger::{Amendment, DownloadRules, IndexGap};
use crate::os::input;
use crate::text::plain_text::error_chain;
use crate::token::UnixSeconds;
use crate::vpn::enforce::kept_path;
use crate::vpn::findings::gate_rules;
use crate::vpn::server::VpnServer;

const DAY: u64 = 24 * 60 * 60;

/// What a restore has found at the VPN server.
#[derive(Debug, Default)]
pub(crate) struct Takeover {
    /// Whether downloads can be ended at all.
    pub(crate) applies: bool,
    /// How many revocations the copy lacked.
    pub(crate) adopted: u64,
    /// The files that had a list of this authority, or rules.
    pub(crate) files: Vec<PathBuf>,
    /// Why others could not be read.
    pub(crate) errors: Vec<String>,
    /// The time whose certificates can be ended only by their names.
    pub(crate) gap: Option<IndexGap>,
}

/// Adds to `copy` what the files of the VPN servers on this machine refuse at `now`.
pub(super) fn take_over(config: &Config, copy: &mut LedgerCopy, now: UnixSeconds) -> Takeover {
    let (mut found, before) = (Takeover::default(), copy.state().endings().loss().adopted);
    let servers = config.openvpn.config.iter().map(|path| VpnServer::read(path));
    let mut note = |error| found.errors.push(error_chain(&error));
    let servers: Vec<_> = servers.filter_map(|read| read.map_err(&mut note).ok()).collect();
    let [lists, rules] = files(config, &servers);
    let asks_gate =
        servers.len() == config.openvpn.config.len() && servers.iter().all(VpnServer::asks_gate);
    let has_tls_keys =
        |key: &Option<ControlKey>| matches!(key, Some(ControlKey::TlsCryptV2Server(_)));
    match &config.profiles {
        Some(ProfilesConfig::Issue { ca_cert, certificate_days, control_key, .. }) => {
            found.applies = true;
            match CertificateChain::read(ca_cert) {
                Ok(authority) => {
                    lists.iter().for_each(|path| found.list(copy, path, &authority, now));
                }
                Err(error) => found.errors.push(error_chain(&error)),
            }
            // The gate needs no index.
            if !(has_tls_keys(control_key) && asks_gate) {
                let expires_at = now.plus(u64::from(certificate_days.get()) * DAY);
                let gap = IndexGap { from: copy.state().reached(), until: now, expires_at };
                copy.amend([Amendment::Gap(gap)]);
                found.gap = Some(gap);
            }
        }
        Some(ProfilesConfig::EasyRsa { control_key, .. }) => {
            found.applies = has_tls_keys(control_key);
        }
        Some(ProfilesConfig::Directory { .. }) | None => {}
    }
    rules.iter().for_each(|path| found.rules(copy, path, now));
    found.adopted = copy.state().endings().loss().adopted.saturating_sub(before);
    found
}

/// Returns the files that may have lists, and those that may have rules.
fn files(config: &Config, servers: &[VpnServer]) -> [BTreeSet<PathBuf>; 2] {
    let lists = servers.iter().filter_map(VpnServer::crl_file).chain(&config.gate_crl).cloned();
    let rules = servers.iter().filter_map(gate_rules).chain(config.gate_rules.clone());
    // The writer's copy of a list can be read like the list. Rules have the same format.
    let with_copy = |path: PathBuf| [kept_path(&path), path];
    [lists.flat_map(with_copy).collect(), rules.flat_map(with_copy).collect()]
}

impl Takeover {
    fn list(
        &mut self,
        copy: &mut LedgerCopy,
        path: &Path,
        authority: &CertificateChain,
        now: UnixSeconds,
    ) {
        let lists = self.read(path).map(|text| authority.signed_lists(&text)).unwrap_or_default();
        self.files.extend((!lists.is_empty()).then(|| path.to_owned()));
        for list in lists {
            copy.amend(adoption_of_list(copy.state(), &list, now, authority.validity().1));
            let date = Some(list.date).filter(|date| *date <= now);
            copy.amend([Amendment::SeenList { date, server_now: now }]);
        }
    }

    fn rules(&mut self, copy: &mut LedgerCopy, path: &Path, now: UnixSeconds) {
        let Some(text) = self.read(path) else { return };
        match String::from_utf8_lossy(&text).parse::<DownloadRules>() {
            Ok(rules) => {
                copy.amend(adoption_of_rules(copy.state().download_rules(), &rules.until(now)));
                self.files.push(path.to_owned());
            }
            Err(error) => self.errors.push(format!("{}: {error}", path.display())),
        }
    }

    /// Returns the content of a file, if it exists and can be read.
    fn read(&mut self, path: &Path) -> Option<Vec<u8>> {
        match input::bytes(path, input::LIST_MAX) {
            Ok(bytes) => return Some(bytes.to_vec()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => self.errors.push(format!("cannot read {}: {error}", path.display())),
        }
        None
    }
}
