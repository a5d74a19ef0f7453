//! Plans the content of the file that `crl-verify` names, and of jeton's copy beside it. Pure.
//!
//! The file may contain anything: the CRLs of several CAs, certificates, keys, comments. jeton
//! removes only its own CRLs, among which `crl_choice` decides, and what `repair` finds damaged.
//! `other_cas` decides which CRLs of other CAs have to come back, and `pem_block` finds CRLs in a text.
//! `replacement` puts a new CRL of a PKI into the file.

mod other_cas;
mod pem_block;
mod repair;
pub(crate) mod replacement;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, pem};
use jeton_redeem::ca::crl_choice::{CrlSource, Shortfall, choose, includes};
use jeton_redeem::ca::{CaError, CertificateChain, RevocationList};

use self::other_cas::{KnownCas, OtherCrls};
use self::pem_block::CrlBlock;
use self::repair::RepairedText;

/// The first line of jeton's copy. CRLs and CA certificates in PEM follow it.
pub(crate) const KEPT_HEADER: &str = "jeton kept lists 1\n";

/// What a plan is made from.
pub(crate) struct CrlInputs<'a> {
    /// The content of the file; `None` if the file is missing.
    pub(crate) file: Option<&'a [u8]>,
    /// The content of jeton's copy.
    pub(crate) kept: &'a [u8],
    /// What other programs wrote to files that jeton had already replaced.
    pub(crate) late_writes: &'a [Vec<u8>],
    /// The CRL that a node offers, in PEM.
    pub(crate) offered: Option<&'a str>,
    /// jeton's CA.
    pub(crate) ca: &'a CertificateChain,
    /// The CAs that the servers trust; `None` if that is unknown.
    pub(crate) server_cas: Option<&'a [Certificate]>,
    /// The time at the VPN server.
    pub(crate) now: UnixSeconds,
}

/// What to write, and what follows from it.
#[derive(Debug)]
pub(crate) struct CrlPlan {
    /// The state in which the file was found.
    pub(crate) state: CrlFileState,
    /// The content of jeton's copy. It is written first.
    pub(crate) kept: Vec<u8>,
    /// The new content of the file, if it changes.
    pub(crate) file: Option<Vec<u8>>,
    /// Whether the file already revokes all that its new content does.
    pub(crate) is_file_enough: bool,
    /// Whether the file lacks a CRL or a revocation that jeton's copy had.
    pub(crate) has_gap: bool,
    /// jeton's CRL in the file afterwards.
    pub(crate) written: Option<RevocationList>,
    /// The date of a CRL from the future that leaves the file.
    pub(crate) replaced_future: Option<UnixSeconds>,
    /// The CRLs that an issuer has to adopt, in PEM.
    pub(crate) to_adopt: Vec<String>,
    /// Why a server may not do what the CRLs ask, even with the new content.
    pub(crate) shortfall: Option<Shortfall>,
    /// Why the offered CRL was not considered.
    pub(crate) rejected: Option<CaError>,
}

/// How another program has left the file.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CrlFileState {
    /// The new content loses nothing of the file.
    Intact,
    /// The file has a damaged CRL, which the new content lacks.
    Damaged,
    /// Nothing may be written, because jeton has no copy of what the file has lost. With only
    /// jeton's CRL, the server would admit everyone whom the PKI has revoked.
    Irreparable,
}

/// A CRL of jeton's CA.
#[derive(Clone, Copy, PartialEq)]
struct OwnCrl<'a> {
    pem: &'a [u8],
    content: &'a RevocationList,
}

/// The result of [`choose`], with the CRLs themselves.
struct ChosenCrls<'a> {
    write: Option<OwnCrl<'a>>,
    keep: Vec<OwnCrl<'a>>,
    to_adopt: Vec<OwnCrl<'a>>,
    shortfall: Option<Shortfall>,
}

/// Plans the content of the file and of jeton's copy.
pub(crate) fn plan_crl_file(inputs: &CrlInputs<'_>) -> CrlPlan {
    let CrlInputs { ca, now, .. } = *inputs;
    let original = inputs.file.unwrap_or_default();
    let repaired = repair::repair(original);
    let in_file = pem_block::find_all(&repaired.text, ca);
    let in_copy = pem_block::find_all(inputs.kept, ca);
    let late: Vec<_> =
        inputs.late_writes.iter().flat_map(|text| pem_block::find_all(text, ca)).collect();

    let (offered, rejected) = match inputs.offered.map(|text| find_offered(text, ca, now)) {
        Some(Ok(block)) => (Some(block), None),
        Some(Err(error)) => (None, Some(error)),
        None => (None, None),
    };
    let present: Vec<_> = in_file.iter().filter_map(as_own).collect();
    let held: Vec<_> = in_file.iter().chain(&in_copy).filter_map(as_own).collect();
    let own = choose_own(&held, offered.as_ref().and_then(as_own), now);

    let cas = KnownCas::new(inputs.server_cas, inputs.kept, ca);
    let others = other_cas::choose(&in_copy, &in_file, &late, &cas, now);
    let state = file_state(inputs, &repaired, &others);

    let mut kept = KEPT_HEADER.as_bytes().to_vec();
    append(&mut kept, own.keep.iter().map(|crl| crl.pem));
    append(&mut kept, others.keep.iter().copied());
    kept.extend_from_slice(others.trusted_signers.as_bytes());

    let is_rest_complete =
        state == CrlFileState::Intact && repaired.text == original && others.restore.is_empty();
    let mut file = None;
    if !is_rest_complete || present != own.write.as_slice() {
        let mut text = without_own(&repaired.text, &in_file);
        append(&mut text, others.restore.iter().copied());
        append(&mut text, own.write.map(|crl| crl.pem));
        file = Some(text);
    }

    let written = own.write.map(|crl| crl.content);
    CrlPlan {
        state,
        kept,
        file,
        is_file_enough: is_rest_complete && written.is_some_and(|crl| covers(&present, crl, now)),
        has_gap: !others.restore.is_empty()
            || in_copy.iter().filter_map(as_own).any(|kept| !covers(&present, kept.content, now)),
        written: written.cloned(),
        replaced_future: written.and_then(|crl| replaced_future(&present, crl, now)),
        to_adopt: own
            .to_adopt
            .iter()
            .map(|crl| format!("{}\n", String::from_utf8_lossy(crl.pem)))
            .collect(),
        shortfall: own.shortfall,
        rejected,
    }
}

fn as_own<'a>(block: &'a CrlBlock<'_>) -> Option<OwnCrl<'a>> {
    Some(OwnCrl { pem: block.pem, content: block.own.as_ref()? })
}

/// Returns the CRL in `text` that `ca` has signed, unless it has expired. The file of a node may
/// also have the CRL of its former CA.
fn find_offered<'a>(
    text: &'a str,
    ca: &CertificateChain,
    now: UnixSeconds,
) -> Result<CrlBlock<'a>, CaError> {
    let blocks = pem_block::find_all(text.as_bytes(), ca);
    if blocks.is_empty() {
        return Err(CaError::NoCrl);
    }
    let Some(block) = blocks.into_iter().find(|block| block.own.is_some()) else {
        return Err(CaError::ForeignCrl(ca.name()));
    };
    match block.crl.next_update() {
        Some(expiry) if expiry <= now => Err(CaError::ExpiredCrl(expiry)),
        Some(_) | None => Ok(block),
    }
}

fn choose_own<'a>(
    held: &[OwnCrl<'a>],
    offered: Option<OwnCrl<'a>>,
    now: UnixSeconds,
) -> ChosenCrls<'a> {
    let contents: Vec<_> = held.iter().map(|crl| crl.content.clone()).collect();
    let choice = choose(&contents, offered.map(|crl| crl.content), now);
    let look_up = |source| match source {
        CrlSource::Offered => offered,
        CrlSource::Held(index) => held.get(index).copied(),
    };
    ChosenCrls {
        write: choice.write.and_then(look_up),
        keep: choice.keep.into_iter().filter_map(look_up).collect(),
        to_adopt: choice.to_adopt.into_iter().filter_map(look_up).collect(),
        shortfall: choice.shortfall,
    }
}

fn file_state(
    inputs: &CrlInputs<'_>,
    repaired: &RepairedText,
    others: &OtherCrls<'_>,
) -> CrlFileState {
    // The copy has what the file had before, even if that was only jeton's CRL.
    let can_restore = !inputs.kept.is_empty() || !others.keep.is_empty();
    if repaired.has_other_damage || (repaired.has_lost_crl && !can_restore) {
        return CrlFileState::Irreparable;
    }
    if repaired.has_lost_crl {
        return CrlFileState::Damaged;
    }

    let is_emptied =
        inputs.file.is_some() && pem::sections(&repaired.text, pem::CRL).next().is_none();
    let server_cas = inputs.server_cas.unwrap_or_default();
    let trusts_other_ca = server_cas.iter().any(|ca| !ca.has_same_key(inputs.ca.own()));
    if is_emptied && trusts_other_ca && !can_restore {
        return CrlFileState::Irreparable;
    }
    CrlFileState::Intact
}

/// Returns `true` if a server refuses all of `written`, whichever `present` CRL it uses.
fn covers(present: &[OwnCrl<'_>], written: &RevocationList, now: UnixSeconds) -> bool {
    !present.is_empty()
        && present.iter().all(|crl| crl.content.date <= now && includes(crl.content, written, now))
}

/// Returns the date of a `present` CRL from the future, if a valid CRL is `written` in its place.
fn replaced_future(
    present: &[OwnCrl<'_>],
    written: &RevocationList,
    now: UnixSeconds,
) -> Option<UnixSeconds> {
    if written.date > now {
        return None;
    }
    present.iter().map(|crl| crl.content.date).filter(|date| *date > now).max()
}

/// Returns `text` without the `blocks` that are jeton's, and without their line ends.
fn without_own(text: &[u8], blocks: &[CrlBlock<'_>]) -> Vec<u8> {
    let mut rest = Vec::new();
    let mut start = 0;
    for block in blocks.iter().filter(|block| block.own.is_some()) {
        rest.extend_from_slice(text.get(start..block.range.start).unwrap_or_default());
        let line_end_len = match text.get(block.range.end..) {
            Some([b'\r', b'\n', ..]) => 2,
            Some([b'\n', ..]) => 1,
            Some(_) | None => 0,
        };
        start = block.range.end + line_end_len;
    }
    rest.extend_from_slice(text.get(start..).unwrap_or_default());
    rest
}

/// Appends PEM blocks to `text`, each on lines of its own.
fn append<'a>(text: &mut Vec<u8>, pems: impl IntoIterator<Item = &'a [u8]>) {
    for pem in pems {
        pem_block::finish_line(text);
        text.extend_from_slice(pem);
        text.push(b'\n');
    }
}
