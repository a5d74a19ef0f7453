//! Applies the cluster's blocks to the PKI of a machine that has just joined. That PKI may come from
//! a backup, in which the certificates of users who were blocked later are still valid.

use std::collections::{BTreeMap, BTreeSet};

use jeton_access::enforce::EnforcementSettings;
use jeton_access::enforce::pki::PkiTarget;
use jeton_api::json::ways_in::{PkiQuery, PkiRequest};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::CertificateKey;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::pki::PkiClient;
use jeton_openvpn::pki::reader::PkiReader;
use jeton_service::node::config::Config;

use crate::client::AdminClient;
use crate::client::enforcement::EnforcementClient;
use crate::client::query::DeviceFilter;
use crate::grant::local_pki::{self, LocalPki};
use crate::host::plan::{ChangeKind, PlanStep, RunPlan, TaskKind};
use crate::host::wording;

/// The PKIs of this machine, and the certificates in them that must not be valid.
pub(crate) struct RestoredPki<'a> {
    config: &'a Config,
    /// The directories, as a message names them.
    name: String,
    targets: Vec<PkiTarget>,
    is_root: bool,
}

impl<'a> RestoredPki<'a> {
    /// Compares the PKIs with the ledger of the running service. Returns `None` without a PKI.
    pub(crate) fn read(
        config: &'a Config,
        passphrase: &PassphraseArgs,
        is_root: bool,
    ) -> Result<Option<Self>, Failure> {
        let indexes = PkiReader::default().read(&config.pki_places());
        if config.openvpn.config.is_empty() || indexes.is_empty() {
            return Ok(None);
        }

        let admin = AdminClient::open(config, None, passphrase)?;
        let devices = admin.devices(&DeviceFilter::default())?.devices.into_iter();
        let owners = devices.filter_map(|it| Some((it.certificate_id?, it.user))).collect();
        let users = admin.users()?.users;
        let blocked = users.into_iter().filter(|user| user.blocked).map(|user| user.user).collect();
        let node = EnforcementClient::local(config, EnforcementSettings::default());
        let recorded = node.pki_requests(&PkiQuery::default())?;
        let recorded = recorded.map(|requests| requests.certificates).unwrap_or_default();

        let clients = indexes.iter().flat_map(|index| &index.clients);
        let dirs: Vec<_> = indexes.iter().map(|index| index.dir.clone()).collect();
        let targets = to_revoke(clients, &owners, &blocked, &recorded, SystemClock.now());
        Ok(Some(Self { config, name: wording::paths(&dirs), targets, is_root }))
    }

    /// Names each user, because root revokes on the administrator's word, not on that of the service.
    pub(crate) fn run_plan(&self) -> RunPlan {
        if self.targets.is_empty() || !local_pki::may_revoke(self.config, self.is_root) {
            return RunPlan::default();
        }
        let lines =
            self.targets.iter().map(|PkiTarget { serial, name, .. }| format!("{name} ({serial})"));
        let lines = wording::indented(lines);
        let text =
            format!("revoke in {} what the cluster has blocked or revoked:{lines}", self.name);
        RunPlan::from_iter([PlanStep::new(ChangeKind::ApplyBlocks, text).about(&self.name)])
    }

    pub(crate) fn warning(&self) -> Problem {
        let cause = format!(
            "if {} is from a backup, revocations that were made there without jeton since then are \
             lost. Repeat them.",
            self.name
        );
        Problem::warning(cause).named(ProblemName::PkiMayBeOld)
    }

    /// Revokes the certificates. Returns what the administrator has to do if some stay valid.
    pub(crate) fn apply_blocks(
        &self,
        passphrase: &PassphraseArgs,
    ) -> Result<Option<PlanStep>, Failure> {
        if self.targets.is_empty() {
            return Ok(None);
        }
        let lock = || LocalPki::lock_as(self.config, self.is_root);
        let outcome = lock().revoke(&self.targets, &passphrase.read()?);
        // `jeton enforce` closes the tunnels that this misses, and the checks report a missing socket.
        local_pki::disconnect(self.config, &users_of(&outcome.revoked));

        let left = lock().still_valid(&self.targets);
        let left: Option<Vec<_>> = left.map(|all| all.into_iter().map(|(it, _)| it).collect());
        let left = users_of(left.as_deref().unwrap_or(&self.targets));
        let why = match outcome.obstacles.first() {
            Some(obstacle) => obstacle.cause.as_str(),
            None if left.is_empty() => return Ok(None),
            None if self.config.openvpn.revoke_in_pki && !self.is_root => {
                "only root may revoke there"
            }
            None => "jeton may not revoke there",
        };
        let all = if left.is_empty() { users_of(&self.targets) } else { left };
        let names: Vec<_> = all.iter().map(|user| shell::operand(user.as_str())).collect();
        let text = format!(
            "{} may still connect with certificates of {}: {why}.\n`jeton status` prints the commands \
             that revoke them. Then run `jeton setup` again.",
            names.join(", "),
            self.name
        );
        Ok(Some(PlanStep::new(TaskKind::RevokeByHand, text).about(&self.name)))
    }
}

fn users_of(targets: &[PkiTarget]) -> BTreeSet<UserName> {
    targets.iter().map(|target| target.name.clone()).collect()
}

/// Returns the valid certificates of `blocked` users, and those whose revocation is `recorded`.
fn to_revoke<'a>(
    clients: impl Iterator<Item = &'a PkiClient>,
    owners: &BTreeMap<CertificateKey, UserName>,
    blocked: &BTreeSet<UserName>,
    recorded: &[PkiRequest],
    now: UnixSeconds,
) -> Vec<PkiTarget> {
    let recorded: BTreeSet<_> =
        recorded.iter().map(|it| (it.certificate.serial, &it.certificate.user, it.key)).collect();
    let valid = clients.filter(|one| one.revoked_at.is_none() && now < one.certificate.not_after);
    let mut targets = Vec::new();
    for PkiClient { certificate, older, .. } in valid {
        let owner = older.key.and_then(|key| owners.get(&key)).unwrap_or(&certificate.user);
        let is_recorded = |key| recorded.contains(&(certificate.serial, &certificate.user, key));
        if blocked.contains(owner) || is_recorded(older.key) || is_recorded(None) {
            targets.push(PkiRequest { certificate: certificate.clone(), key: older.key }.into());
        }
    }
    targets
}

#[cfg(test)]
mod tests {
    use jeton_ledger::PkiDevice;

    use super::*;
    use crate::test_machine::Machine;

    fn certificate(user: &str, serial: &str, not_after: u64) -> PkiDevice {
        let (user, serial) = (user.parse().unwrap(), serial.parse().unwrap());
        PkiDevice { serial, user, not_after: UnixSeconds::new(not_after) }
    }

    #[test]
    fn revokes_the_valid_certificates_of_blocked_users_and_the_revoked_devices_of_others() {
        let now = UnixSeconds::new(100);
        let blocked = BTreeSet::from(["mira".parse().unwrap()]);
        let recorded = [certificate("noor", "0A", 200).into()];
        let key = |serial| CertificateKey { serial, digest: [0; 32] };
        let owners = [("0C", "mira"), ("0D", "noor")]
            .map(|(serial, user)| (key(serial.parse().unwrap()), user.parse().unwrap()));
        for (certificate, revoked_at, expected) in [
            (certificate("mira", "01", 101), None, 1),
            (certificate("mira", "01", 100), None, 0),
            (certificate("mira", "01", 200), Some(now), 0),
            (certificate("mira-b", "01", 200), None, 0),
            (certificate("noor", "0A", 200), None, 1),
            (certificate("noor", "0B", 200), None, 0),
            (certificate("wes", "0A", 200), None, 0),
            (certificate("client1", "0C", 200), None, 1),
            (certificate("mira", "0D", 200), None, 0),
        ] {
            let mut client = PkiClient { revoked_at, ..PkiClient::new(certificate) };
            client.older.key = Some(key(client.certificate.serial));
            let found =
                to_revoke([&client].into_iter(), &owners.clone().into(), &blocked, &recorded, now);
            assert_eq!(found.len(), expected, "{client:?}");
        }
    }

    #[test]
    fn names_each_user_whose_certificate_it_will_revoke_or_has_to_leave_valid() {
        let machine = Machine::new();
        for (revoke_in_pki, is_root, count, is_planned, is_left) in [
            (true, true, 1, true, false),
            (true, true, 0, false, false),
            (false, true, 1, false, true),
            (true, false, 1, false, true),
            (false, false, 1, false, true),
            (false, false, 0, false, false),
        ] {
            let mut config = machine.config("");
            config.openvpn.revoke_in_pki = revoke_in_pki;
            let targets = vec![PkiRequest::from(certificate("mira", "01", 200)).into(); count];
            let name = "/old/pki".to_owned();
            let pki = RestoredPki { config: &config, name, targets, is_root };
            let named: Vec<_> =
                pki.run_plan().changes().map(|step| step.text().contains("mira")).collect();
            assert_eq!(named, Vec::from_iter(is_planned.then_some(true)));
            assert!(pki.warning().cause.contains("/old/pki"));
            if !is_planned {
                let left = pki.apply_blocks(&PassphraseArgs::default()).unwrap();
                let says = |part: &str| left.as_ref().map(|task| task.text().contains(part));
                assert_eq!(says("mira"), is_left.then_some(true));
                // Root helps only where the setting allows revocations.
                assert_eq!(says("only root"), is_left.then_some(revoke_in_pki));
            }
        }
    }
}
