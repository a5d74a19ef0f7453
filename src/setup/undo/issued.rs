//! What becomes of the devices with certificates of jeton's CA when jeton is gone.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_ledger::raft::Identity;
use jeton_openvpn::pki;
use jeton_openvpn::pki::PkiCommands;
use jeton_openvpn::server::VpnServer;
use jeton_redeem::ca::CertificateChain;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::device_count::DeviceCount;
use super::pki_commands::{self, PkiSteps};
use crate::host::layout::Layout;
use crate::host::wording;
use crate::init::authority::files::{CERTIFICATE, KEY};
use crate::server_edit::ca_directory::entries;
use crate::server_edit::server_file::WRITABLE;
use crate::setup::ca::former_ca::{self, COPY_PREFIX};
use crate::setup::ca::new_ca;

/// How many digits of the serial number are in the name of a copy.
const SERIAL_DIGITS: usize = 8;

/// Maximum seconds between the start dates of a CA and a ledger that one run has created. A new CA is
/// dated an hour back, and a new ledger a minute ahead.
const CREATED_TOGETHER_S: u64 = 3_600 + 120;

/// A certificate of jeton's CA. The PKI has no record of it, and needs the file to revoke it.
pub(super) struct CaCertificate {
    chain: CertificateChain,
    /// Where a copy outlasts a purge.
    copy: PathBuf,
}

impl CaCertificate {
    pub(super) fn missing_copy(&self) -> Option<PathBuf> {
        (!self.copy.exists()).then(|| self.copy.clone())
    }

    pub(super) fn save(&self) -> Result<(), Failure> {
        let Some(copy) = self.missing_copy() else { return Ok(()) };
        durable::update(&copy, 0o644, self.chain.to_pem()?.as_bytes())
            .map_err(Failure::cannot("write", &copy, WRITABLE))
    }

    /// Returns whether the CA of `pki` has signed this certificate; `None` if it cannot be read.
    fn is_from(&self, pki: &Path) -> Option<bool> {
        Some(pki::may_be_from(self.chain.own(), &pki_commands::read_ca(pki)?))
    }

    /// Returns `true` if `pki` is known not to have signed this certificate.
    fn is_foreign_to(&self, pki: Option<&Path>) -> bool {
        pki.and_then(|pki| self.is_from(pki)) == Some(false)
    }

    fn may_be_trusted_by(&self, server: &VpnServer) -> bool {
        let pem = self.chain.to_pem().unwrap_or_default();
        let chain: Vec<_> = Certificate::parse_pem(pem.as_bytes()).flatten().collect();
        !new_ca::has_other_root(server, &chain)
    }

    pub(super) fn has_crl_in(&self, file: &Path) -> bool {
        input::regular(file, input::LIST_MAX)
            .is_ok_and(|text| !self.chain.signed_crls(&text).is_empty())
    }
}

/// Returns the certificates of the present CA and of former CAs, with those that renewals have left.
pub(super) fn ca_certificates(
    layout: &Layout,
    config: &Config,
    servers: &[VpnServer],
) -> Vec<CaCertificate> {
    let mut files = Vec::new();
    if let Some(ProfilesConfig::Issue { ca_cert, .. }) = &config.profiles {
        files.push(ca_cert.clone());
    }
    let has_name = |path: &Path, prefix: &str| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(prefix))
    };
    for dir in entries(&layout.dir) {
        if has_name(&dir, "ca") && dir.join(KEY).exists() {
            files.push(dir.join(CERTIFICATE));
        }
    }
    let beside = files.iter().flat_map(|file| entries(durable::parent(file)));
    let renewed: Vec<_> = beside.filter(|file| has_name(file, "ca-")).collect();

    // A purge leaves a file with this name alone, in jeton's own directory too.
    let dir = servers.first().map_or(layout.dir.as_path(), |server| durable::parent(&server.file));
    let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut by_serial = BTreeMap::new();
    for file in files.iter().chain(&renewed) {
        let Ok(chain) = CertificateChain::read(file) else { continue };
        // The present PKI cannot revoke a former CA from before a reinstallation.
        let all = pki::read_certificates(file);
        if !servers.is_empty()
            && config.ca_cert() != Some(file)
            && servers.iter().all(|server| new_ca::has_other_root(server, &all))
        {
            continue;
        }
        let serial = chain.serial();
        let copy = dir.join(format!("{COPY_PREFIX}{serial:.SERIAL_DIGITS$}.crt"));
        by_serial.insert(serial, CaCertificate { chain, copy });
    }
    by_serial.into_values().collect()
}

/// Records for a later `setup` whether the present CA has issued only test devices. An empty ledger
/// proves that only if it is as old as the CA, and if no other node goes on using the CA.
pub(super) fn record_use(
    certificates: &[CaCertificate],
    config: &Config,
    empty_at: Option<UnixSeconds>,
) -> Result<(), Failure> {
    let Some(Ok(present)) = config.ca_cert().map(CertificateChain::read) else { return Ok(()) };
    let own: Vec<_> =
        certificates.iter().filter(|ca| ca.chain.own().has_same_key(present.own())).collect();
    let is_proof = config.cluster.listener.is_none()
        && Identity::read(&config.ledger.dir).is_ok_and(|ledger| {
            own.iter()
                .all(|ca| ledger.born_at <= ca.chain.own().not_before().plus(CREATED_TOGETHER_S))
        });
    own.iter().try_for_each(|ca| former_ca::record_use(&ca.copy, empty_at.filter(|_| is_proof)))
}

/// Says how many devices outlast jeton, and how to shut them out.
pub(super) fn report(
    count: Option<DeviceCount>,
    valid_can: &str,
    certificates: &[CaCertificate],
    config: &Config,
    servers: &[VpnServer],
) -> String {
    let (roots, below_pki): (Vec<_>, Vec<_>) =
        certificates.iter().partition(|ca| ca.chain.is_root());
    // Of the PKIs that have signed equally many of the certificates, this takes the first.
    let pki = pki_commands::candidates(None, config, servers)
        .into_iter()
        .min_by_key(|pki| below_pki.iter().filter(|ca| ca.is_from(pki) != Some(true)).count());

    let commands = PkiCommands::new(pki.clone());
    let mut valid = below_pki.clone();
    // Another CA may have used the same serial number.
    valid
        .retain(|ca| ca.is_foreign_to(pki.as_deref()) || !commands.has_revoked(&ca.chain.serial()));
    let is_trusted = !roots.is_empty() || !valid.is_empty();

    let mut text = vec![if is_trusted {
        describe(count, valid_can)
    } else {
        "jeton's CA is revoked in the PKI. Its devices stay out once the server has the PKI's CRL."
            .to_owned()
    }];
    if !below_pki.is_empty() {
        let purpose = if is_trusted {
            "To shut them all out, give your users other profiles and revoke jeton's CA"
        } else {
            "To be sure, install that CRL"
        };
        let steps = revoking_steps(&valid, commands, pki.as_deref(), servers);
        let introduction = format!("{purpose}. This also works after a purge");
        text.push(steps.present(&introduction, pki.as_deref(), servers));
    }
    for root in roots {
        text.push(format!(
            "No CRL can list a root CA. To shut out all devices of the root in {}, remove that \
             certificate from the server's `ca` file, and restart the server.",
            root.copy.display()
        ));
    }
    text.join("\n")
}

/// Returns the steps that revoke the `valid` certificates. `commands` are those for `pki`.
fn revoking_steps(
    valid: &[&CaCertificate],
    mut commands: PkiCommands,
    pki: Option<&Path>,
    servers: &[VpnServer],
) -> PkiSteps {
    if valid.iter().any(|ca| ca.is_foreign_to(pki)) {
        // `pki` cannot tell which servers trust the CA that has signed them, but their chains can.
        let mut trusting = servers.to_vec();
        trusting.retain(|server| valid.iter().any(|ca| ca.may_be_trusted_by(server)));
        return in_words(valid, None, &trusting);
    }
    if pki_commands::needs_words(pki, servers) {
        return in_words(valid, pki, servers);
    }
    for ca in valid {
        commands.revoke_file(&ca.copy, &ca.chain.serial());
    }
    PkiSteps::Lines(commands.finish(servers))
}

fn in_words(valid: &[&CaCertificate], pki: Option<&Path>, servers: &[VpnServer]) -> PkiSteps {
    let new_crl = pki_commands::new_crl_in_words(pki, servers);
    if valid.is_empty() {
        return PkiSteps::Words(format!("{new_crl}."));
    }
    let mut certificates = Vec::new();
    for CaCertificate { chain, copy } in valid {
        certificates.push(format!("{} with the CA {}", copy.display(), chain.own().issuer_label()));
    }
    PkiSteps::Words(format!(
        "revoke {}.\nThen {new_crl}.\nIf that CA is a root that has signed nothing else, you can \
         remove it from the server's `ca` file instead, and restart the server.",
        wording::listed(&certificates)
    ))
}

fn describe(count: Option<DeviceCount>, valid_can: &str) -> String {
    const CONDITION: &str = " if another program replaces the server's CRL";
    let Some(count) = count else {
        return format!(
            "jeton could not read its ledger to count the devices. They can {valid_can}, and \
             revoked devices can connect again{CONDITION}."
        );
    };
    format!(
        "{}.\nThe PKI does not list the certificates from jeton.",
        count.describe(valid_can, CONDITION)
    )
}
