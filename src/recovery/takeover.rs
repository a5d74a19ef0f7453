//! Gives a restored ledger the revocations that the VPN server's files still have.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use jeton_access::enforce::gate::ROOT_RULES;
use jeton_access::enforce::kept_path;
use jeton_core::os::input;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{CLOCK_ALLOWANCE, UnixSeconds};
use jeton_ledger::raft::LedgerCopy;
use jeton_ledger::{AccessChange, DownloadRules, IndexGap};
use jeton_openvpn::findings::gate_rules;
use jeton_openvpn::pki::follow_link;
use jeton_openvpn::server::VpnServer;
use jeton_redeem::ca::CertificateChain;
use jeton_redeem::issuing::{adoption_of_list, adoption_of_rules};
use jeton_service::node::config::{Config, ControlKey, ProfilesConfig};

const DAY: u64 = 24 * 60 * 60;

/// What a restore has found at the VPN server.
#[derive(Debug, Default)]
pub(crate) struct Takeover {
    /// Whether devices can be revoked at all.
    pub(crate) applies: bool,
    /// How many revocations the copy lacked.
    pub(crate) adopted: u64,
    /// The files that had a CRL of this CA, or rules.
    pub(crate) files: Vec<PathBuf>,
    /// Why other files could not be read.
    pub(crate) errors: Vec<String>,
    /// The time whose certificates can be revoked only by their names.
    pub(crate) gap: Option<IndexGap>,
}

/// Adds to `copy` what the files of the VPN servers on this machine refuse at `now`.
pub(crate) fn take_over(config: &Config, copy: &mut LedgerCopy, now: UnixSeconds) -> Takeover {
    let mut found = Takeover::default();
    let before = copy.state().access().loss().adopted;
    let mut servers = Vec::new();
    for path in &config.openvpn.config {
        match VpnServer::read(path) {
            Ok(server) => servers.push(server),
            Err(error) => found.errors.push(error_chain(&error)),
        }
    }

    let asks_gate =
        servers.len() == config.openvpn.config.len() && servers.iter().all(VpnServer::asks_gate);
    let has_tls_keys =
        |key: &Option<ControlKey>| matches!(key, Some(ControlKey::TlsCryptV2Server(_)));
    match &config.profiles {
        Some(ProfilesConfig::Issue { ca_cert, certificate_days, control_key, .. }) => {
            found.applies = true;
            match CertificateChain::read(ca_cert) {
                Ok(ca) => {
                    for path in crl_files(config, &servers) {
                        found.adopt_crls(copy, &path, &ca, now);
                    }
                }
                Err(error) => found.errors.push(error_chain(&error)),
            }
            // The gate needs no index.
            if !(has_tls_keys(control_key) && asks_gate) {
                let expires_at = now.plus(u64::from(certificate_days.get()) * DAY);
                let born = copy.state().born_at().minus(CLOCK_ALLOWANCE.into());
                let gap =
                    IndexGap { from: copy.complete_until().max(born), until: now, expires_at };
                copy.change_access([AccessChange::Gap(gap)]);
                found.gap = Some(gap);
            }
        }
        Some(ProfilesConfig::EasyRsa { control_key, .. }) => {
            found.applies = has_tls_keys(control_key);
        }
        Some(ProfilesConfig::Directory { .. }) | None => {}
    }

    for path in rule_files(config, &servers) {
        found.adopt_rules(copy, &path, now);
    }
    found.adopted = copy.state().access().loss().adopted.saturating_sub(before);
    found
}

/// Returns the start of a new ledger, if jeton's CA may have issued devices that only the lost ledger
/// could revoke. A CA that is new and has signed no CRL has replaced the CA of those devices.
pub(crate) fn with_lost_devices(config: &Config, now: UnixSeconds) -> Option<LedgerCopy> {
    let (ca_since, _) = CertificateChain::read(config.ca_cert()?).ok()?.validity();
    let mut copy = LedgerCopy::empty();
    let found = take_over(config, &mut copy, now);
    let was_used = !found.files.is_empty() || ca_since.plus(DAY) < now;
    (was_used && found.gap.is_some()).then_some(copy)
}

/// Returns the files that may have CRLs. The copy that jeton keeps of a file has the same format.
fn crl_files(config: &Config, servers: &[VpnServer]) -> BTreeSet<PathBuf> {
    let named = servers.iter().filter_map(VpnServer::crl_file).map(|file| follow_link(file));
    named.chain(config.gate_crl.clone()).flat_map(|path| [kept_path(&path), path]).collect()
}

/// Returns the files that may have the gate's rules.
fn rule_files(config: &Config, servers: &[VpnServer]) -> BTreeSet<PathBuf> {
    let named = servers.iter().filter_map(gate_rules).chain(config.gate_rules.clone());
    let roots = servers.iter().map(|server| server.directory.join(ROOT_RULES));
    named.chain(roots).flat_map(|path| [kept_path(&path), path]).collect()
}

impl Takeover {
    fn adopt_crls(
        &mut self,
        copy: &mut LedgerCopy,
        path: &Path,
        ca: &CertificateChain,
        now: UnixSeconds,
    ) {
        let crls = self.read(path).map(|text| ca.signed_crls(&text)).unwrap_or_default();
        self.files.extend((!crls.is_empty()).then(|| path.to_owned()));
        for crl in crls {
            copy.change_access(adoption_of_list(copy.state(), &crl, now, ca.validity().1));
            let date = (crl.date <= now).then_some(crl.date);
            copy.change_access([AccessChange::SeenCrl { date, server_now: now }]);
        }
    }

    fn adopt_rules(&mut self, copy: &mut LedgerCopy, path: &Path, now: UnixSeconds) {
        let Some(text) = self.read(path) else { return };
        match String::from_utf8_lossy(&text).parse::<DownloadRules>() {
            Ok(rules) => {
                copy.change_access(adoption_of_rules(
                    copy.state().download_rules(),
                    &rules.until(now),
                ));
                self.files.push(path.to_owned());
            }
            Err(error) => self.errors.push(format!("{}: {error}", path.display())),
        }
    }

    /// Returns the content of a file, if it exists and can be read.
    fn read(&mut self, path: &Path) -> Option<Vec<u8>> {
        match input::regular_or_linked(path, input::LIST_MAX) {
            Ok(bytes) => return Some(bytes.to_vec()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => self.errors.push(format!("cannot read {}: {error}", path.display())),
        }
        None
    }
}
