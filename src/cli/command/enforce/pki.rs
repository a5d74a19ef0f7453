//! Revocations in the PKI: the thread of the service `jeton enforce`, and `jeton enforce approve`.

use jeton_access::enforce::pki::{CrlRenewal, PkiOutcome, PkiService, PkiTarget};
use jeton_access::enforce::{EnforcementSettings, StateSource as _};
use jeton_api::json::ways_in::PkiQuery;
use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::text::plain_text::one_line;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::wake::Waiter;
use jeton_service::node::config::Config;

use crate::cli::shutout::{obstacle_warnings, revoked_users};
use crate::cli::terminal::{output, question};
use crate::client::enforcement::EnforcementClient;
use crate::grant::local_pki::{self, LocalPki};

const EXAMPLES: &str = "\
Examples:
  jeton enforce approve                    # lists the certificates that wait, and asks
  jeton enforce approve --yes

`jeton user unblock` cancels the waiting revocations that the user's block has caused.";

/// Revoke the certificates in the PKI that wait for root's approval
///
/// With `openvpn.revoke_in_pki`, the service `jeton enforce` revokes at most ten certificates a day
/// on behalf of the admin pages, the API, and last days of access that have passed. Further
/// certificates wait until you run this command as root on the VPN server. This cannot be undone.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ApproveArgs {
    /// Revoke without asking
    #[arg(long, short)]
    yes: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

/// Revokes in the PKI what the node asks for until `waiter` is stopped, if `config` allows that.
pub(super) fn follow(config: &Config, node: &EnforcementClient, waiter: Waiter) {
    if !config.openvpn.revoke_in_pki {
        return;
    }
    let service = PkiService {
        server_files: &node.settings().servers,
        management: &node.settings().management,
        find_pkis: &|| config.pki_places().find_all(),
        ask_node: &|query| node.pki_requests(query),
        observe: &print,
        observe_renewal: &print_renewal,
    };
    service.run(waiter);
}

fn print_renewal(renewal: &CrlRenewal) {
    let pki = renewal.pki.display();
    match &renewal.error {
        None => output::remark(&format!("renewed the CRL of the PKI in {pki}")),
        Some(error) => output::warn(format!("cannot renew the CRL of the PKI in {pki}: {error}")),
    }
}

fn print(outcome: &PkiOutcome) {
    for PkiTarget { serial, name, .. } in &outcome.revoked {
        output::remark(&format!("the PKI has revoked the certificate {serial} of {name}"));
    }
    obstacle_warnings(outcome).iter().for_each(output::report);
}

pub(super) fn approve(args: &ApproveArgs, config: &Config) -> Result<(), Failure> {
    let node = EnforcementClient::local(config, EnforcementSettings::default());
    let requests = node.pki_requests(&PkiQuery::default())?;
    let certificates = requests.into_iter().flat_map(|requests| requests.certificates);
    let targets: Vec<_> = certificates.map(PkiTarget::from).collect();

    // The lock is released during the question, which may stay open for long.
    let Some(waiting) = LocalPki::lock(config).still_valid(&targets) else {
        return Err(Failure::say(
            "jeton may not revoke in the PKI",
            "set `revoke_in_pki = true` under [openvpn] in jeton.toml, and run this as root",
        ));
    };
    if waiting.is_empty() {
        return output::show("no certificate waits for approval\n");
    }
    for (PkiTarget { serial, .. }, common_name) in &waiting {
        output::show(&format!("{serial}  {}\n", one_line(common_name)))?;
    }
    let (waiting, _): (Vec<_>, Vec<_>) = waiting.into_iter().unzip();

    let count = counted(waiting.len(), "certificate");
    let is_approved =
        args.yes || (question::is_possible() && question::confirm(&format!("Revoke {count}?"))?);
    if !is_approved {
        return Err(Failure::say("nothing was revoked", format!("add --yes to revoke {count}")));
    }

    let outcome = LocalPki::lock(config).revoke(&waiting, &args.passphrase.read()?);
    print(&outcome);
    local_pki::disconnect(config, &revoked_users(&outcome)).iter().for_each(output::report);
    if outcome.obstacles.is_empty() {
        return Ok(());
    }
    Err(Failure::say("not every certificate was revoked", "`jeton status` has a remedy for each"))
}
