//! A machine with VPN servers and PKIs of easy-rsa, which any user can create.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use jeton_core::profile::IndexRevocation;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Crl;
use jeton_core::x509::params::{certificate_params, generate_key};
use jeton_ledger::PkiSerial;
use jeton_redeem::ca::CertificateAuthority;
use rcgen::{
    BasicConstraints, CertificateParams, CrlIssuingDistributionPoint, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyPair,
};
use tempfile::TempDir;

pub(crate) const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
pub(crate) const DAY_S: u64 = 86_400;

pub(crate) fn serial(number: u8) -> PkiSerial {
    PkiSerial::from_bytes(&[number]).unwrap()
}

pub(crate) fn chmod(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

/// Writes a file, and creates its directories. Only their owner can change them, whatever the umask.
pub(crate) fn write(path: &Path, text: &str) {
    let missing: Vec<_> = path.ancestors().skip(1).take_while(|dir| !dir.exists()).collect();
    for dir in missing.into_iter().rev() {
        fs::create_dir(dir).unwrap();
        chmod(dir, 0o755);
    }
    fs::write(path, text).unwrap();
    chmod(path, 0o644);
}

pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}

/// Returns the serial numbers in all CRLs of a file.
pub(crate) fn revoked_in(file: &Path) -> Vec<u8> {
    let text = fs::read(file).unwrap_or_default();
    let crls: Vec<_> = Crl::parse_pem(&text).map(Result::unwrap).collect();
    let serials: BTreeSet<_> = crls.iter().flat_map(Crl::serials).map(|bytes| bytes[0]).collect();
    serials.into_iter().collect()
}

pub(crate) fn params(
    name: &str,
    is_ca: bool,
    usages: &[ExtendedKeyUsagePurpose],
) -> CertificateParams {
    let is_ca = if is_ca { IsCa::Ca(BasicConstraints::Unconstrained) } else { IsCa::ExplicitNoCa };
    let mut params = certificate_params(name, is_ca, NOW.minus(DAY_S)..NOW.plus(20_000 * DAY_S));
    params.extended_key_usages = usages.to_vec();
    params
}

pub(crate) struct Site {
    root: PathBuf,
    _dir: TempDir,
}

impl Site {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        chmod(dir.path(), 0o755);
        Self { root: dir.path().canonicalize().unwrap(), _dir: dir }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    /// Creates a PKI with a CA of its own, and no other certificate.
    pub(crate) fn pki(&self, name: &str) -> TestPki {
        let params = params(name, true, &[]);
        let pki = TestPki { dir: self.path(name), params, key: generate_key().unwrap() };
        write(&pki.path("ca.crt"), &pki.params.self_signed(&pki.key).unwrap().pem());
        write(&pki.path("index.txt"), "");
        write(&pki.path("private/ca.key"), &pki.key.serialize_pem());
        chmod(&pki.path("private/ca.key"), 0o600);
        pki
    }

    /// Writes `NAME.conf` for a server that trusts `pki`, and returns its path.
    pub(crate) fn server(&self, name: &str, pki: &TestPki, lines: &str) -> PathBuf {
        let file = self.path(&format!("{name}.conf"));
        let ca = pki.path("ca.crt");
        write(
            &file,
            &format!("server 10.8.0.0 255.255.255.0\ndev tun\nca {}\n{lines}\n", ca.display()),
        );
        file
    }
}

pub(crate) struct TestPki {
    pub(crate) dir: PathBuf,
    params: CertificateParams,
    key: KeyPair,
}

impl TestPki {
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    pub(crate) fn index(&self) -> String {
        read(&self.path("index.txt"))
    }

    /// Issues the certificate of a client, as `easyrsa build-client-full` does.
    pub(crate) fn client(&self, number: u8, name: &str) {
        self.issue(number, name, params(name, false, &[ExtendedKeyUsagePurpose::ClientAuth]));
    }

    pub(crate) fn issue(&self, number: u8, name: &str, mut params: CertificateParams) {
        params.serial_number = Some(vec![number].into());
        let issuer = Issuer::from_params(&self.params, &self.key);
        let certificate = params.signed_by(&generate_key().unwrap(), &issuer).unwrap();
        write(&self.path(&format!("issued/{name}.crt")), &certificate.pem());
        write(&self.path(&format!("private/{name}.key")), "key");
        write(&self.path(&format!("reqs/{name}.req")), "request");

        let entry = format!("V\t20600101000000Z\t\t{}\tunknown\t/CN={name}\n", serial(number));
        write(&self.path("index.txt"), &format!("{}{entry}", self.index()));
    }

    /// Marks a certificate as revoked in the index, and changes nothing else.
    pub(crate) fn mark_revoked(&self, number: u8) {
        let valid = format!("V\t20600101000000Z\t\t{}\t", serial(number));
        let revoked = format!("R\t20600101000000Z\t260101000000Z\t{}\t", serial(number));
        write(&self.path("index.txt"), &self.index().replace(&valid, &revoked));
    }

    /// Returns the serial numbers that the index has as revoked.
    pub(crate) fn revoked(&self) -> Vec<u8> {
        let number = |line: &str| u8::from_str_radix(line.split('\t').nth(3).unwrap(), 16).unwrap();
        self.index().lines().filter(|line| line.starts_with('R')).map(number).collect()
    }

    pub(crate) fn authority(&self) -> CertificateAuthority {
        let key = self.path("private/ca.key");
        CertificateAuthority::read(&self.path("ca.crt"), &key, None, NOW).unwrap()
    }

    /// Returns a CRL that revokes certificate 1, is `age` seconds old, and lasts for a day.
    pub(crate) fn crl_for_a_day(&self, age: u64) -> String {
        self.foreign_crl(age, None)
    }

    /// Returns the same for only the certificates that name the distribution point `url`.
    pub(crate) fn scoped_crl(&self, age: u64, url: &str) -> String {
        let distribution_point = rcgen::CrlDistributionPoint { uris: vec![url.to_owned()] };
        self.foreign_crl(age, Some(CrlIssuingDistributionPoint { distribution_point, scope: None }))
    }

    fn foreign_crl(&self, age: u64, point: Option<CrlIssuingDistributionPoint>) -> String {
        let period = certificate_params("", IsCa::NoCa, NOW.minus(age)..NOW.plus(DAY_S));
        let revoked = rcgen::RevokedCertParams {
            serial_number: vec![1_u8].into(),
            revocation_time: period.not_before,
            reason_code: None,
            invalidity_date: None,
        };
        let params = rcgen::CertificateRevocationListParams {
            this_update: period.not_before,
            next_update: period.not_after,
            crl_number: vec![1_u8].into(),
            issuing_distribution_point: point,
            revoked_certs: vec![revoked],
            key_identifier_method: self.params.key_identifier_method.clone(),
        };
        params.signed_by(&Issuer::from_params(&self.params, &self.key)).unwrap().pem().unwrap()
    }

    /// Returns a CRL as easy-rsa signs it, which is `age` seconds old.
    pub(crate) fn crl(&self, age: u64, numbers: &[u8]) -> String {
        let entry = |number: &u8| IndexRevocation {
            serial: vec![*number],
            at: None,
            reason: String::new(),
        };
        let entries: Vec<_> = numbers.iter().map(entry).collect();
        self.authority().pki_crl(&entries, None, NOW.minus(age), NOW.minus(age)).unwrap()
    }
}
