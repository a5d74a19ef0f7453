//! Compares whom a server admits before and after a change of its CAs or CRLs. Pure.
//!
//! Each command and hint that changes `ca` or `crl-verify` asks here first.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, PkiSerial};

use super::trust_files::{ChainFault, ChainJudgment, ClientFate, TrustFiles};

/// The most certificates that a message names.
const NAMED_MAX: usize = 50;

/// The certificates that may connect to a server, as far as this machine shows them.
#[derive(Clone, Debug, Default)]
pub struct KnownClients {
    pub(in crate::findings) cas: Vec<IssuingCa>,
    /// Certificates that are judged by their own files, although they are in no index.
    pub(in crate::findings) singles: Vec<SingleClient>,
    pub(in crate::findings) now: UnixSeconds,
}

/// A CA, and the certificates that its indexes list.
#[derive(Clone, Debug)]
pub(in crate::findings) struct IssuingCa {
    pub(in crate::findings) certificate: Certificate,
    /// The CAs that its clients send.
    pub(in crate::findings) sent: Vec<Certificate>,
    pub(in crate::findings) rows: BTreeMap<PkiSerial, ClientRow>,
    /// One certificate for each way in which the files of these certificates name their CA.
    pub(in crate::findings) samples: Vec<Certificate>,
}

#[derive(Clone, Debug, Default)]
pub(in crate::findings) struct ClientRow {
    pub(in crate::findings) name: String,
    pub(in crate::findings) is_revoked: bool,
    pub(in crate::findings) is_expired: bool,
    /// The position in `samples`, if the certificate's file was read.
    pub(in crate::findings) sample: Option<usize>,
}

#[derive(Clone, Debug)]
pub(in crate::findings) struct SingleClient {
    /// What a message calls it.
    pub(in crate::findings) name: String,
    pub(in crate::findings) certificate: Certificate,
    pub(in crate::findings) sent: Vec<Certificate>,
}

/// The harm that a change does. A certificate that a new CRL revokes is meant to be locked out.
#[derive(Debug, Default, Eq, PartialEq)]
pub struct TrustEffects {
    /// The certificates that are not revoked, and would no longer connect.
    pub locked_out: Vec<String>,
    /// Why the first of them would not.
    pub cause: Option<LockOutCause>,
    /// The revoked certificates that would connect, or lose their revocations.
    pub let_in: Vec<String>,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub enum LockOutCause {
    Chain(ChainFault),
    Lapsed,
    /// A CRL has gained the extension with this name.
    Extension(String),
}

impl LockOutCause {
    /// Returns the end of a sentence about the certificates that are locked out.
    fn describe(&self) -> String {
        let text = match self {
            Self::Chain(ChainFault::NoIssuer) => {
                "they refer to the CA's present certificate by its serial number or key identifier"
            }
            Self::Chain(ChainFault::NotYetValid) => "the CA's certificate is not valid yet",
            Self::Chain(ChainFault::Constrained) => "the CA's certificate does not allow them",
            Self::Chain(ChainFault::BadCrl) => "the CA's certificate does not verify its CRL",
            Self::Chain(ChainFault::OtherFingerprint) => {
                "`verify-hash` lists another certificate of the CA"
            }
            Self::Lapsed => "a CA or a CRL in their chain is not valid now",
            Self::Extension(name) => &format!(
                "OpenVPN may refuse every client if a CRL has the extension {name}, which differs \
                 from the CRL in effect"
            ),
        };
        text.to_owned()
    }
}

/// What the server does with the clients of one chain, before and after the change.
struct ChainChange {
    before: ChainJudgment,
    after: ChainJudgment,
}

impl ChainChange {
    /// Returns why the certificate `serial`, or any that no CRL lists, is locked out by the change.
    fn lock_out(&self, serial: Option<PkiSerial>) -> Option<LockOutCause> {
        let (before, after) = (self.before.fate_of(serial), self.after.fate_of(serial));
        // A lapsed client counts as admitted, because the next renewal is meant to let it in again.
        if before > ClientFate::Lapsed {
            return None;
        }
        match after {
            ClientFate::Revoked => None,
            ClientFate::Refused(fault) => Some(LockOutCause::Chain(fault)),
            ClientFate::Lapsed if before < after => Some(LockOutCause::Lapsed),
            ClientFate::Admitted | ClientFate::Unclear | ClientFate::Lapsed => {
                let (name, _) = self.after.extensions.difference(&self.before.extensions).next()?;
                Some(LockOutCause::Extension(name.clone()))
            }
        }
    }

    fn admits_anew(&self, serial: PkiSerial) -> bool {
        let is_refused = |it: &ChainJudgment| it.fate_of(Some(serial)) > ClientFate::Lapsed;
        is_refused(&self.before) && !is_refused(&self.after)
    }
}

impl KnownClients {
    /// Returns the harm of giving a server the files `after` instead of `before`.
    pub fn compare(&self, before: &TrustFiles, after: &TrustFiles) -> TrustEffects {
        let change = |sample: &Certificate, sent: &[Certificate]| ChainChange {
            before: before.judge(sample, sent, self.now),
            after: after.judge(sample, sent, self.now),
        };
        let mut effects = TrustEffects::default();
        let mut unnamed = Vec::new();
        for ca in &self.cas {
            let general = change(&ca.certificate, &ca.sent);
            let sampled: Vec<_> = ca.samples.iter().map(|it| change(it, &ca.sent)).collect();
            let listed = before.listed(&ca.certificate, self.now);
            let still_listed = after.listed(&ca.certificate, self.now);

            let serials: BTreeSet<_> = ca.rows.keys().chain(&listed).collect();
            for serial in serials {
                let row = ca.rows.get(serial);
                if row.is_some_and(|row| row.is_expired) {
                    continue;
                }
                let chain = row.and_then(|row| sampled.get(row.sample?)).unwrap_or(&general);
                let is_listed = listed.contains(serial);
                let name = || {
                    row.map_or_else(
                        || serial.to_string(),
                        |row| format!("{serial} ({:?})", row.name),
                    )
                };
                if !is_listed && row.is_some_and(|row| !row.is_revoked) {
                    effects.lock_out(chain.lock_out(Some(*serial)), name);
                } else if (is_listed && !still_listed.contains(serial))
                    || chain.admits_anew(*serial)
                {
                    effects.let_in.push(name());
                }
            }
            unnamed.push((general.lock_out(None), ca.certificate.label()));
        }
        for client in &self.singles {
            let cause = change(&client.certificate, &client.sent).lock_out(None);
            effects.lock_out(cause, || client.name.clone());
        }
        for (cause, ca) in unnamed {
            effects.lock_out(cause, || format!("all unlisted certificates of the CA {ca}"));
        }
        // A file in the directory of `crl-verify` counts for each CA.
        let mut seen = BTreeSet::new();
        effects.let_in.retain(|name| seen.insert(name.clone()));
        effects
    }
}

impl TrustEffects {
    fn lock_out(&mut self, cause: Option<LockOutCause>, name: impl FnOnce() -> String) {
        if let Some(cause) = cause {
            self.cause.get_or_insert(cause);
            self.locked_out.push(name());
        }
    }

    /// Returns what to do about a new certificate of a CA that locks certificates out.
    pub const fn remedy(&self) -> &'static str {
        match self.cause {
            Some(LockOutCause::Chain(ChainFault::NotYetValid)) => {
                "check the clocks of this machine and of the machine that signed the certificate"
            }
            Some(LockOutCause::Chain(ChainFault::OtherFingerprint)) => {
                "first add the new certificate's fingerprint to `verify-hash`"
            }
            Some(_) | None => {
                "copy the CA's earlier certificate, which the server still has, back into the PKI as \
                 ca.crt, and make a new CRL. Then follow \"Renew the root CA\" in the manual, which \
                 keeps the serial number and the extensions"
            }
        }
    }

    /// Returns the certificates that are locked out, as a list for a message.
    pub fn locked_out_names(&self) -> String {
        listed(&self.locked_out)
    }

    /// Returns `would let 2 revoked certificates of PLACE back in: ...`, if there are any.
    pub fn describe_let_in(&self, place: &str) -> Option<String> {
        let count = counted(self.let_in.len(), "revoked certificate");
        (!self.let_in.is_empty())
            .then(|| format!("would let {count} of {place} back in: {}", listed(&self.let_in)))
    }

    /// Returns `would lock these out of PLACE, because ...: ...`, if there are any.
    pub fn describe_locked_out(&self, place: &str) -> Option<String> {
        let (cause, names) = (self.cause.as_ref()?.describe(), self.locked_out_names());
        Some(format!("would lock certificates out of {place}, because {cause}: {names}"))
    }
}

fn listed(names: &[String]) -> String {
    match names.split_at_checked(NAMED_MAX) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        Some(_) | None => names.join(", "),
    }
}
