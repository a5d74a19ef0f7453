//! Finds the cluster's VPN servers on a machine that joins, and names them in `[openvpn]`. The ordinary
//! plan of `jeton setup` then gives them jeton's lines.

use std::path::{Path, PathBuf};

use jeton_access::enforce::pki::check_can_revoke;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::x509::Certificate;
use jeton_openvpn::pki::{self, certificates_at, share_a_key};
use jeton_openvpn::server::VpnServer;
use serde_json::Value;

use crate::host::plan::{ChangeKind, NoteKind, PlanStep, RunPlan};
use crate::host::settings_file::SettingChange;
use crate::host::wording;
use crate::init::openvpn_server::{servers_at, servers_in};
use crate::setup::SetupRequest;
use crate::setup::plan::pki_offer;
use crate::setup::request::SERVERS;

/// The VPN servers of this machine that accept the cluster's profiles.
#[derive(Debug, Default)]
pub(crate) struct LocalServers {
    files: Vec<PathBuf>,
    /// The PKIs in which root is to revoke.
    pkis: Vec<PathBuf>,
    /// What is left out, and why.
    left_out: Vec<PlanStep>,
}

impl LocalServers {
    /// Returns the servers of `--openvpn`, or else those that trust one of the cluster's `cas`.
    pub(crate) fn find(request: &SetupRequest<'_>, cas: &[Certificate]) -> Result<Self, Failure> {
        if !request.openvpn.is_empty() {
            return Ok(Self::choose(servers_at(request.openvpn)?, &[], request.revokes_in_pki));
        }
        let usual = Path::new(SERVERS);
        let mut servers = [servers_in(usual), servers_in(&usual.join("server"))].concat();
        // Only its CA shows that a server in another place belongs to the cluster.
        if !cas.is_empty() {
            let running = VpnServer::all_running().into_iter();
            servers.extend(running.filter(|one| one.file.is_file() && !one.runs_in_container()));
        }
        Ok(Self::choose(servers, cas, request.revokes_in_pki))
    }

    /// Takes the `servers` that have clients and trust one of `cas`. Without `cas`, any CA will do.
    pub(super) fn choose(
        servers: Vec<VpnServer>,
        cas: &[Certificate],
        revokes_in_pki: bool,
    ) -> Self {
        let mut found = Self::default();
        let mut seen = Vec::new();
        for server in servers.into_iter().filter(|server| server.is_multi_client) {
            let real = server.file.canonicalize().unwrap_or_else(|_| server.file.clone());
            if seen.contains(&real) {
                continue;
            }
            seen.push(real);

            if !cas.is_empty() && !share_a_key(cas, &certificates_at(server.ca.as_ref())) {
                let file = server.file.display();
                let text = format!("{file} is left out, because it trusts another CA.");
                found.left_out.push(PlanStep::new(NoteKind::ServerLeftOut, text).about(file));
                continue;
            }
            for pki in pki::find_all(&server, &[]) {
                if !revokes_in_pki || found.pkis.contains(&pki) {
                    continue;
                }
                match check_can_revoke(&pki, SystemClock.now()) {
                    Ok(()) => found.pkis.push(pki),
                    Err(failure) => found.left_out.push(pki_offer::refusal(&pki, &failure)),
                }
            }
            found.files.push(server.file);
        }
        found
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub(super) fn settings(&self) -> Vec<SettingChange> {
        let files: Value = self.files.iter().map(|file| file.to_string_lossy()).collect();
        let servers = (!self.is_empty()).then_some(("openvpn.config", files));
        let revoking = (!self.pkis.is_empty()).then_some(("openvpn.revoke_in_pki", true.into()));
        let all = servers.into_iter().chain(revoking);
        all.map(|(name, value)| (name.to_owned(), Some(value))).collect()
    }

    pub(crate) fn run_plan(&self) -> RunPlan {
        let mut plan = RunPlan::from_iter(self.left_out.clone());
        if !self.is_empty() {
            let files = wording::paths(&self.files);
            let text = format!("enforce revocations at {files}; the plan for that server follows");
            plan.add(PlanStep::new(ChangeKind::AddServers, text).about(files));
        }
        if !self.pkis.is_empty() {
            let pkis = wording::paths(&self.pkis);
            let text =
                format!("let jeton revoke blocked users in {pkis} (--no-revoke-in-pki declines)");
            plan.add(PlanStep::new(ChangeKind::AllowRevokingInPki, text).about(pkis));
        }
        plan
    }
}
