//! Remembers the CRLs that the process of a server may have loaded.
//!
//! OpenVPN can keep a replaced CRL in memory, and OpenSSL prefers the new CRL only if its date is
//! later. So root keeps the latest CRLs of each CA next to the record of the process, in `/run`.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Crl, is_jeton_crl};

use super::loaded::record_path;
use super::value::VpnServer;

/// Begins the first line of a record, which ends with the digest of the process. CRLs in PEM follow.
const HEADER: &str = "jeton seen crls 1";

/// Returns the path of the copy from which jeton restores the server's file at `path`.
pub fn kept_path(path: &Path) -> PathBuf {
    durable::with_suffix(path, ".jeton-kept")
}

/// Records that `server` may load `crls`. Returns the other CRLs that its process may still prefer,
/// as far as root has seen them.
pub fn remember_crls(server: &VpnServer, crls: &[Crl]) -> Vec<Crl> {
    let Some(path) = record_path(server).filter(|_| server.crl_file().is_some()) else {
        return Vec::new();
    };
    let Some(process) = server.current_process() else { return Vec::new() };
    remember(&path.with_extension("crls"), &process.id().digest(), crls, SystemClock.now())
}

fn remember(path: &Path, process: &str, crls: &[Crl], now: UnixSeconds) -> Vec<Crl> {
    // Without a lock or a record, the server's file alone decides.
    let _lock = lock(durable::parent(path));
    let header = format!("{HEADER} {process}\n");
    let old = input::regular(path, input::LIST_MAX).unwrap_or_default();
    let recorded = old.strip_prefix(header.as_bytes()).unwrap_or_default();
    let mut seen: Vec<_> = Crl::parse_pem(recorded).flatten().collect();

    // No two CRLs of jeton's own CA have the same date.
    for crl in crls.iter().filter(|crl| !is_jeton_crl(crl)) {
        if !seen.contains(crl) {
            seen.push(crl.clone());
        }
    }
    let is_current = |crl: &&Crl| {
        let of_ca = CaCrls::new(seen.iter().filter(|other| other.has_same_ca(crl, &[])), now);
        of_ca.current().any(|current| std::ptr::eq(current, *crl))
    };
    let mut seen: Vec<_> = seen.iter().filter(is_current).cloned().collect();
    let new = seen.iter().fold(header, |text, crl| text + &crl.to_pem());
    if new.as_bytes() != *old {
        let _ = durable::replace(path, 0o600, new.as_bytes());
    }
    seen.retain(|crl| !crls.contains(crl));
    seen
}

fn lock(dir: &Path) -> io::Result<File> {
    durable::create_dirs(dir, 0o700)?;
    let dir = File::open(dir)?;
    dir.lock()?;
    Ok(dir)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::findings::tests::pki::{NOW, TestCert, day};

    #[test]
    fn keeps_a_replaced_crl_until_a_later_crl_or_the_next_process() {
        let (ca, namesake) = (TestCert::root("CA"), TestCert::root("CA"));
        let crl = |ca: &TestCert, first_day| {
            let pem = ca.crl_during(day(first_day)..day(99), &[&ca.client("bob")]);
            Crl::parse_pem(pem.as_bytes()).next().unwrap().unwrap()
        };
        let first = [crl(&ca, -2)];
        for (case, process, next, is_kept) in [
            ("the same CRL", "a", first[0].clone(), false),
            ("the same date", "a", crl(&ca, -2), true),
            ("an earlier date", "a", crl(&ca, -3), true),
            ("a later date", "a", crl(&ca, -1), false),
            ("a date in the future", "a", crl(&ca, 1), true),
            ("another CA", "a", crl(&namesake, -1), true),
            ("another process", "b", crl(&ca, -2), false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("records/server.crls");
            assert_eq!(remember(&path, "a", &first, NOW), []);
            assert_eq!(remember(&path, process, &[next], NOW) == first, is_kept, "{case}");
        }
    }

    #[test]
    fn reads_format_1() {
        let pem = include_str!("../../../../tests/data/crl-version-1.pem");
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.crls");
        std::fs::write(&path, format!("jeton seen crls 1 333363a99c40c558\n{pem}")).unwrap();
        assert_eq!(remember(&path, "333363a99c40c558", &[], NOW).len(), 1);
    }
}
