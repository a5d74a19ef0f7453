//! Keeps a new CRL from replacing one that knows more revocations.
//!
//! Most versions of easy-rsa take no lock, so an administrator can revoke someone and install a CRL
//! between jeton's signature and its write. That always changes the index first, whereas the dates of
//! two CRLs may be equal, or come from a wrong clock.
//!
//! OpenVPN 2.6 can keep a replaced CRL in memory, and OpenSSL prefers the new one only if it is later.
//! So jeton does not sign in a second that another CRL of the CA already has as its date.

use std::collections::BTreeSet;

use jeton_core::failure::Failure;
use jeton_core::os::clock::Clock;
use jeton_core::profile::IndexEditor;
use jeton_core::token::UnixSeconds;
use jeton_ledger::PkiSerial;
use jeton_redeem::ca::CertificateAuthority;

use super::crl::CrlPlaces;
use crate::enforce::shared_file::ATTEMPTS;

/// A signed CRL, and the index whose revocations it lists.
pub(super) struct IndexCrl<'a> {
    places: &'a CrlPlaces<'a>,
    authority: &'a CertificateAuthority,
    index: &'a IndexEditor,
    clock: &'a dyn Clock,
    date: UnixSeconds,
    pem: String,
}

impl<'a> IndexCrl<'a> {
    pub(super) fn sign(
        places: &'a CrlPlaces<'a>,
        authority: &'a CertificateAuthority,
        index: &'a IndexEditor,
        clock: &'a dyn Clock,
    ) -> Result<Self, Failure> {
        let date = wait_for_date(&places.read_dates(), clock);
        let pem = places.sign(authority, index.revocations(), date, date)?;
        Ok(Self { places, authority, index, clock, date, pem })
    }

    /// Writes the CRL, which has the newly revoked `serials`, to every place. Signs again whenever
    /// `read_index` returns another index than the one that was signed.
    pub(super) fn install(
        mut self,
        mut read_index: impl FnMut() -> Result<IndexEditor, Failure>,
        serials: &[PkiSerial],
    ) -> Result<(), Failure> {
        let mut signed = self.index.to_text();
        let mut is_installed = false;
        for _ in 0..ATTEMPTS {
            let present = read_index()?;
            if present.to_text() != signed {
                self.sign_again(&present, is_installed)?;
                (signed, is_installed) = (present.to_text(), false);
            } else if is_installed {
                return Ok(());
            } else {
                // This waits for other writers of the files, so the index is checked once more after it.
                self.places.install(&self.pem, serials)?;
                is_installed = true;
            }
        }
        Err(Failure::say("another program keeps changing the index of the PKI", "try again"))
    }

    /// Signs the revocations of the `present` index, and also jeton's own, because the other program
    /// may have written over them.
    fn sign_again(&mut self, present: &IndexEditor, is_installed: bool) -> Result<(), Failure> {
        let mut revocations = present.revocations();
        let listed: BTreeSet<_> = revocations.iter().map(|entry| entry.serial.clone()).collect();
        let own = self.index.revocations().into_iter();
        revocations.extend(own.filter(|entry| !listed.contains(&entry.serial)));

        let mut taken = self.places.read_dates();
        // A server may have loaded jeton's last CRL before the other program replaced it.
        taken.extend(is_installed.then_some(self.date));
        self.date = wait_for_date(&taken, self.clock);
        self.pem = self.places.sign(self.authority, revocations, self.date, self.date)?;
        Ok(())
    }
}

/// Returns the present second, or waits for the next if the present one is `taken`. It waits only
/// once, and not for a date in the future, so that no other writer can hold up a revocation.
fn wait_for_date(taken: &[UnixSeconds], clock: &dyn Clock) -> UnixSeconds {
    let now = clock.now();
    if !taken.contains(&now) {
        return now;
    }
    clock.wait_for_next_second();
    clock.now()
}
