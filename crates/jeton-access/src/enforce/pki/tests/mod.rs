//! Revocations in PKIs of easy-rsa, with certificates and CRLs that real CAs have signed.

mod crls;
mod daily_limit;
mod dates;
mod lost_rows;
mod owners;
mod renewal;
mod revoking;
mod service;

use std::path::PathBuf;

use jeton_core::os::clock::ManualClock;
use jeton_core::token::{UnixSeconds, UserName};

use super::{Authorization, PkiOutcome, PkiRevoker, PkiTarget};
use crate::enforce::tests::site::{NOW, Site, TestPki, revoked_in, serial, write};

const ADMINISTRATOR: Authorization<'static> = Authorization::Administrator(&|_| Ok(None));

fn target(number: u8, name: &str) -> PkiTarget {
    let name = UserName::new(name).unwrap();
    PkiTarget { serial: serial(number), name, key: None, is_named: true }
}

/// A server with a copy of the CRL of its PKI, in which mira has the number 1 and olga 2.
struct Machine {
    site: Site,
    pki: TestPki,
    pkis: Vec<PathBuf>,
    servers: Vec<PathBuf>,
}

impl Machine {
    fn new() -> Self {
        let site = Site::new();
        let pki = site.pki("pki");
        pki.client(1, "mira");
        pki.client(2, "olga");
        write(&site.path("crl.pem"), &pki.crl(100, &[]));
        let servers = vec![site.server("server", &pki, "crl-verify crl.pem")];
        Self { pkis: vec![pki.dir.clone()], servers, site, pki }
    }

    fn add_server(&mut self, name: &str, lines: &str) {
        self.servers.push(self.site.server(name, &self.pki, lines));
    }

    fn lock(&self) -> PkiRevoker {
        PkiRevoker::lock(&self.pkis, &self.servers)
    }

    fn revoke_at(
        &self,
        targets: &[PkiTarget],
        by: Authorization<'_>,
        now: UnixSeconds,
    ) -> PkiOutcome {
        self.lock().revoke(targets, by, &ManualClock::at(now))
    }

    /// Revokes the certificate of mira on the word of the service.
    fn revoke_mira(&self) -> PkiOutcome {
        self.revoke_at(&[target(1, "mira")], Authorization::Service, NOW)
    }

    /// Returns the serial numbers that the first server refuses.
    fn refused(&self) -> Vec<u8> {
        revoked_in(&self.site.path("crl.pem"))
    }

    /// Deletes the revoked rows from the index, as administrators do.
    fn delete_revoked_rows(&self) {
        let index = self.pki.index();
        let valid: String =
            index.split_inclusive('\n').filter(|row| row.starts_with('V')).collect();
        write(&self.pki.path("index.txt"), &valid);
    }

    /// Gives the first server a CRL of the index, as an install script does.
    fn install_new_crl(&self) {
        let crl = self.pki.crl(0, &self.pki.revoked());
        write(&self.pki.path("crl.pem"), &crl);
        write(&self.site.path("crl.pem"), &crl);
    }

    #[track_caller]
    fn assert_unchanged(&self) {
        assert_eq!((self.pki.revoked(), self.refused()), (vec![], vec![]));
    }
}

fn numbers(outcome: &PkiOutcome) -> Vec<u8> {
    outcome.revoked.iter().map(|target| target.serial.as_bytes()[0]).collect()
}

#[track_caller]
fn assert_revoked(outcome: &PkiOutcome, expected: &[u8]) {
    assert!(numbers(outcome) == expected && outcome.obstacles.is_empty(), "{outcome:?}");
}

/// Checks that nothing was revoked, for a `cause` that no approval overrides.
#[track_caller]
fn assert_refused(outcome: &PkiOutcome, cause: &str) {
    let [obstacle] = outcome.obstacles.as_slice() else { panic!("{outcome:?}") };
    assert!(obstacle.cause.contains(cause) && !obstacle.needs_approval, "{outcome:?}");
    assert!(outcome.revoked.is_empty(), "{outcome:?}");
}
