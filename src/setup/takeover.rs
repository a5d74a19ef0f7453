//! Gives a restored ledger the revocations that the VPN server's files still have.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use crate::ca::CertificateChain;
use crate::config::{Config, ControlKey, ProfilesConfig};
use crate::issuing::{adoption_of_list, adoption_of_rules};
use crate::ledger::raft::LedgerCopy;
use crate::ledger::{Amendment, DownloadRules, IndexGap};
use crate::text::plain_text::error_chain;
use crate::token::UnixSeconds;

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
    let (lists, rules) = files(config, &mut found.errors);
    let has_tls_keys =
        |key: &Option<ControlKey>| matches!(key, Some(ControlKey::TlsCryptV2Server(_)));
    match &config.profiles {
        Some(ProfilesConfig::Issue { ca_cert, certificate_days, control_key, .. }) => {
            found.applies = true;
            match CertificateChain::read(ca_cert) {
                Ok(authority) => {
                    lists.iter().for_each(|path| found.list(copy, path, &authority, now))
                }
                Err(error) => found.errors.push(error_chain(&error)),
            }
            // The gate needs no index.
            if !has_tls_keys(control_key) {
                let expires_at = now.plus(u64::from(certificate_days.get()) * DAY);
                let gap = IndexGap { from: copy.state().reached(), until: now, expires_at };
                copy.amend([Amendment::Gap(gap)]);
                found.gap = Some(gap);
            }
        }
        Some(ProfilesConfig::EasyRsa { control_key, .. }) => {
            found.applies = has_tls_keys(control_key)
        }
        Some(ProfilesConfig::Directory { .. }) | None => {}
    }
    rules.iter().for_each(|path| found.rules(copy, path, now));
    found.adopted = copy.state().endings().loss().adopted.saturating_sub(before);
    found
}

/// Returns the files that may have lists, and those that may have rules.
fn files(config: &Config, _errors: &mut Vec<String>) -> (BTreeSet<PathBuf>, BTreeSet<PathBuf>) {
    let with_copy = |path: &PathBuf| [path.clone(), path.with_added_extension("jeton-kept")];
    (
        config.gate_crl.iter().flat_map(with_copy).collect(),
        config.gate_rules.iter().flat_map(with_copy).collect(),
    )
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
        match std::fs::read(path) {
            Ok(bytes) => return Some(bytes),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => self.errors.push(format!("cannot read {}: {error}", path.display())),
        }
        None
    }
}
