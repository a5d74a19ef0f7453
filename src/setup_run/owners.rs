//! The last line of a run about the certificates that have no owner yet.

use jeton_access::people::count_unassigned;
use jeton_api::json::owners::{UNASSIGNED, unassigned_notice};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::pki::reader::PkiReader;
use jeton_service::node::config::Config;

use crate::host::plan::{NoteKind, PlanStep};
use crate::recovery::reading::read_ledger;

/// Returns the note, if a valid older certificate has no owner.
pub(super) fn note(config: &Config, passphrase: &PassphraseArgs) -> Option<PlanStep> {
    let pkis = PkiReader::default().read(&config.pki_places());
    let has_certificates = pkis.iter().any(|pki| pki.certificates().next().is_some());
    if !has_certificates || config.openvpn.ignore.iter().any(|name| name == UNASSIGNED) {
        return None;
    }
    // The checks of the run report a ledger that cannot be read.
    let ledger = read_ledger(config, passphrase).ok()?;
    let count = count_unassigned(&pkis, ledger.state(), SystemClock.now());
    let text =
        format!("{}, which a block needs: run `jeton device assign`.", unassigned_notice(count));
    (count > 0).then(|| PlanStep::new(NoteKind::UnassignedCertificates, text))
}
