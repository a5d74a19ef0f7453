//! Compares one profile with all servers of this machine.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::profile::ClientOptions;
use jeton_core::token::UnixSeconds;

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Calendar, ClientSide, Pairing, ServerSide};
use crate::findings::profile_checks::transport::{self, Fit};
use crate::findings::profile_checks::{login, negotiation, trust};
use crate::findings::reading::inspection::ServerInspection;
use crate::findings::server_checks::gate;

/// The options of a profile that may name a file in place of a block.
const FILES: [&str; 6] = ["ca", "cert", "extra-certs", "tls-auth", "tls-crypt", "tls-crypt-v2"];

/// Returns why the complete profile `text` does not connect. Its paths are relative to `dir`.
pub fn check_profile(
    text: &str,
    dir: &Path,
    inspections: &[ServerInspection],
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let mut options = ClientOptions::parse(text);
    for name in FILES {
        let file = options.value(&[name]).map(|file| dir.join(file));
        if let Some(body) = file.and_then(|file| input::secret(&file, input::KEY_MAX).ok()) {
            options.add_block(name, body);
        }
    }

    let sides: Vec<_> = inspections.iter().map(ServerSide::new).collect();
    let client = ClientSide::new(options, "the profile".to_owned());
    ProfileComparison::new(&client, &sides, &[], &Calendar::at(now)).report()
}

/// What the checks found for one profile.
pub(in crate::findings) struct ProfileComparison<'a> {
    /// The findings that hold with any server.
    pub(in crate::findings) general: Vec<VpnFinding>,
    servers: Vec<ServerComparison<'a>>,
}

/// What the checks found for one profile and one server.
pub(in crate::findings) struct ServerComparison<'a> {
    pub(in crate::findings) inspection: &'a ServerInspection,
    pub(in crate::findings) findings: Vec<VpnFinding>,
    fit: Fit,
}

impl<'a> ProfileComparison<'a> {
    /// Runs all checks, and leaves out the findings that `ignore` names.
    pub(in crate::findings) fn new(
        client: &ClientSide<'_>,
        sides: &[ServerSide<'a>],
        ignore: &[String],
        calendar: &Calendar,
    ) -> Self {
        let servers = sides
            .iter()
            .map(|side| ServerComparison::new(client, side, ignore, calendar))
            .collect();
        let general = transport::hosts(client).into_iter().collect();
        let mut comparison = Self { general, servers };

        for finding in trust::own_dates(client, calendar) {
            let is_known = comparison
                .intended_servers()
                .flat_map(|server| &server.findings)
                .any(|known| finding.repeats(known));
            if !is_known {
                comparison.general.push(finding);
            }
        }
        comparison.general.retain(|finding| !finding.is_among(ignore));
        comparison
    }

    pub(super) fn all_servers(&self) -> &[ServerComparison<'a>] {
        &self.servers
    }

    /// Returns the servers that the `remote` lines fit best. A profile for one server is not at
    /// fault for differing from another server.
    pub(super) fn intended_servers(&self) -> impl Iterator<Item = &ServerComparison<'a>> {
        let best = self.servers.iter().map(|server| server.fit).max();
        self.servers.iter().filter(move |server| Some(server.fit) == best)
    }

    /// Returns the findings to show. If one server accepts the profile, the faults at the other
    /// servers are only warnings, unless the profile bypasses their rules.
    pub(super) fn report(&self) -> Vec<VpnFinding> {
        let is_accepted = self.intended_servers().any(|server| !server.has_fault());
        let mut report = self.general.clone();
        for finding in self.intended_servers().flat_map(|server| &server.findings) {
            if is_accepted && finding.name != FindingName::NameRulesBypassed {
                report.push(finding.clone().into_warning());
            } else {
                report.push(finding.clone());
            }
        }
        report
    }
}

impl<'a> ServerComparison<'a> {
    fn new(
        client: &ClientSide<'_>,
        side: &ServerSide<'a>,
        ignore: &[String],
        calendar: &Calendar,
    ) -> Self {
        let pair = Pairing { client, side, server: side.server, calendar };
        let found = transport::findings(&pair)
            .chain(negotiation::findings(&pair))
            .chain(trust::findings(&pair))
            .chain(login::findings(&pair))
            .chain(gate::check_profile(&pair));

        let mut findings = Vec::new();
        for mut finding in found.filter(|finding| !finding.is_among(ignore)) {
            // The server's command line may override the lines that the check has read.
            if side.inspection.has_other_options && !finding.name.is_about_crl() {
                finding = finding.into_warning();
            }
            findings.push(finding.at(&side.server.file));
        }
        Self { inspection: side.inspection, findings, fit: transport::fit(client, side.server) }
    }

    fn has_fault(&self) -> bool {
        self.findings.iter().any(VpnFinding::is_fault)
    }
}
