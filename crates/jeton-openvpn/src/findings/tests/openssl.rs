//! Compares jeton's judgment of clients with `openssl verify`, for generated CAs and CRLs.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;

use crate::findings::TrustFiles;
use crate::findings::trust_files::{ChainJudgment, ClientFate};

/// 2030-06-01, the time of every verification.
const NOW: UnixSeconds = UnixSeconds::new(1_906_502_400);

const SERVERS: usize = 250;
const CRLS: usize = 90;

/// The error that OpenVPN forgives.
const NO_CRL: &str = "error 3 at ";

const SETTINGS: &str = "\
[ca]
default_ca = own
[own]
database = index.txt
serial = serial
new_certs_dir = .
default_md = sha256
unique_subject = no
policy = policy
[policy]
commonName = supplied
[root]
basicConstraints = CA:TRUE
keyUsage = keyCertSign,cRLSign
subjectKeyIdentifier = hash
[leaves_only]
basicConstraints = CA:TRUE,pathlen:0
subjectKeyIdentifier = hash
[no_crls]
basicConstraints = CA:TRUE
keyUsage = keyCertSign
subjectKeyIdentifier = hash
[by_key]
authorityKeyIdentifier = keyid:always
[by_serial]
authorityKeyIdentifier = keyid:always,issuer:always
[nameless]
1.2.3.5 = ASN1:NULL
[unknown]
1.2.3.4 = critical,ASN1:NULL
[delta]
2.5.29.27 = critical,DER:02:01:01
[elsewhere]
issuingDistributionPoint = critical,@elsewhere_point
[elsewhere_point]
fullname = URI:https://ca.example.com/crl
[users]
issuingDistributionPoint = @users_point
[users_point]
onlyuser = TRUE
[indirect]
issuingDistributionPoint = critical,@indirect_point
[indirect_point]
indirectCRL = TRUE
";

/// The certificates of the root: each has its file, serial number, years and extensions. All have
/// one key.
const ROOTS: [(&str, u8, [u16; 2], &str); 7] = [
    ("root", 1, [2020, 2040], "root"),
    ("extended", 1, [2029, 2050], "root"),
    ("renumbered", 2, [2029, 2050], "root"),
    ("expired", 1, [2020, 2029], "root"),
    ("early", 1, [2031, 2050], "root"),
    ("limited", 1, [2020, 2040], "leaves_only"),
    ("silent", 1, [2020, 2040], "no_crls"),
];

/// The clients: each has its file, serial number, issuer and extensions.
const CLIENTS: [(&str, u8, &str, &str); 4] = [
    ("ann", 0x11, "root", "by_key"),
    ("bob", 0x12, "root", "by_serial"),
    ("cat", 0x13, "renumbered", "by_serial"),
    ("dan", 0x11, "intermediate", "by_key"),
];

const INTERMEDIATE_SERIAL: u8 = 0x20;

/// The periods of CRLs. Equal starts make ties.
const PERIODS: [[u16; 2]; 6] =
    [[2027, 2040], [2028, 2040], [2028, 2041], [2029, 2040], [2029, 2030], [2031, 2040]];

const CRL_EXTENSIONS: [&str; 12] = [
    "by_key",
    "by_key",
    "by_key",
    "by_serial",
    "by_serial",
    "by_serial",
    "nameless",
    "unknown",
    "delta",
    "elsewhere",
    "users",
    "indirect",
];

/// A directory in which `openssl` makes and verifies certificates.
struct Workshop(TempDir);

impl Workshop {
    fn new() -> Self {
        let shop = Self(tempfile::tempdir().unwrap());
        shop.write("settings", SETTINGS);
        for (key, name) in
            [("root", "Root"), ("namesake", "Root"), ("intermediate", "Sub"), ("client", "client")]
        {
            shop.must(&format!(
                "req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} \
                 -keyout {key}.key -out {key}.csr"
            ));
        }
        for (name, serial, years, extensions) in ROOTS {
            shop.sign(name, serial, years, extensions, "-in root.csr -selfsign -keyfile root.key");
        }
        let years = [2020, 2040];
        shop.sign("namesake", 1, years, "root", "-in namesake.csr -selfsign -keyfile namesake.key");
        let request = format!("-in intermediate.csr {}", signer("root"));
        shop.sign("intermediate", INTERMEDIATE_SERIAL, years, "root", &request);
        for (name, serial, issuer, extensions) in CLIENTS {
            shop.sign(
                name,
                serial,
                years,
                extensions,
                &format!("-in client.csr {}", signer(issuer)),
            );
        }
        shop
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Returns the errors of `openssl`, unless it succeeds.
    fn run(&self, arguments: &str) -> Result<(), String> {
        let mut openssl = Command::new("openssl");
        let done = openssl.args(arguments.split(' ')).current_dir(&self.0).output().unwrap();
        if done.status.success() {
            Ok(())
        } else {
            Err(String::from_utf8_lossy(&done.stderr).into())
        }
    }

    fn must(&self, arguments: &str) {
        self.run(arguments).unwrap();
    }

    fn sign(&self, name: &str, serial: u8, [from, to]: [u16; 2], extensions: &str, rest: &str) {
        self.write("index.txt", "");
        self.write("serial", &format!("{serial:02X}\n"));
        self.must(&format!(
            "ca -batch -notext -config settings -extensions {extensions} -out {name}.crt \
             -startdate {from}0101000000Z -enddate {to}0101000000Z {rest}"
        ));
    }

    fn certificate(&self, name: &str) -> Certificate {
        Certificate::all_in(&self.read(&format!("{name}.crt"))).unwrap().remove(0)
    }

    fn crl(&self, ca: &str, [from, to]: [u16; 2], extensions: &str, revoked: &[u8]) -> Crl {
        let row =
            |serial| format!("R\t400101000000Z\t250101000000Z\t{serial:02X}\tunknown\t/CN=a\n");
        self.write("index.txt", &Vec::from_iter(revoked.iter().map(row)).concat());
        self.must(&format!(
            "ca -gencrl -config settings -crlexts {extensions} -out made.crl \
             -crl_lastupdate {from}0101000000Z -crl_nextupdate {to}0101000000Z {}",
            signer(ca)
        ));
        Crl::parse_pem(self.read("made.crl").as_bytes()).next().unwrap().unwrap()
    }

    /// Verifies `client` as OpenVPN does. `openssl verify` stops at a CA without a CRL, so such a CA
    /// gets one of the `empty` CRLs, which are those of the CAs from the client's up to the root.
    fn verify(&self, client: &str, crls: &[Crl], empty: &[&Crl]) -> Result<(), String> {
        let mut text: String = crls.iter().map(Crl::to_pem).collect();
        let mut added = 0;
        loop {
            self.write("crls.pem", &text);
            let file = if text.is_empty() { "" } else { " -CRLfile crls.pem" };
            let result = self.run(&format!(
                "verify -attime {} -purpose sslclient -crl_check_all -trusted cas.pem \
                 -untrusted intermediate.crt{file} {client}.crt",
                NOW.get()
            ));
            let missing = result.as_ref().err().and_then(|errors| errors.split_once(NO_CRL));
            let Some((_, rest)) = missing.filter(|_| added < empty.len()) else { return result };
            let depth: usize = rest[..1].parse().unwrap();
            text += &empty[depth.min(empty.len() - 1)].to_pem();
            added += 1;
        }
    }
}

/// Returns the options with which the certificate `ca` signs.
fn signer(ca: &str) -> String {
    let key = if ROOTS.iter().any(|(name, ..)| *name == ca) { "root" } else { ca };
    format!("-cert {ca}.crt -keyfile {key}.key")
}

/// Returns CRLs, each with its description.
fn random_crls(shop: &Workshop, random: &mut StdRng) -> Vec<(String, Crl)> {
    let mut crls = Vec::new();
    for _ in 0..CRLS {
        let ca = ["root", "root", "root", "renumbered", "intermediate", "namesake"];
        let ca = *ca.choose(random).unwrap();
        let period = *PERIODS.choose(random).unwrap();
        let extensions = *CRL_EXTENSIONS.choose(random).unwrap();
        let mut revoked = vec![0x11, 0x12, 0x13, INTERMEDIATE_SERIAL];
        revoked.retain(|_| random.random_bool(0.4));
        let description = format!("{ca} {period:?} {extensions} {revoked:02X?}");
        crls.push((description, shop.crl(ca, period, extensions, &revoked)));
    }
    crls
}

/// Returns how often `answer` has given each fate to a client. Panics if OpenSSL contradicts it.
fn compare_with_openssl(
    seed: u64,
    answer: fn(&ChainJudgment, Option<PkiSerial>) -> ClientFate,
) -> BTreeMap<ClientFate, usize> {
    let shop = Workshop::new();
    let mut random = StdRng::seed_from_u64(seed);
    let pool = random_crls(&shop, &mut random);
    let [of_root, of_intermediate] =
        ["root", "intermediate"].map(|ca| shop.crl(ca, [2020, 2040], "by_key", &[]));
    let sent = [shop.certificate("intermediate")];

    let mut answers = BTreeMap::new();
    for _ in 0..SERVERS {
        let usual = ["root", "root", "root", "extended", "extended", "renumbered"];
        // OpenSSL does not let the root without `cRLSign` have one of the empty CRLs.
        let roots = [&usual[..], &["expired", "early", "limited", "namesake"]].concat();
        let mut names = vec![*roots.choose(&mut random).unwrap()];
        names.extend(random.random_bool(0.3).then_some("intermediate"));
        let cas: Vec<_> = names.iter().map(|name| shop.certificate(name)).collect();
        shop.write("cas.pem", &cas.iter().map(Certificate::to_pem).collect::<String>());
        let (descriptions, crls): (Vec<_>, Vec<_>) = (0..random.random_range(0..5))
            .map(|_| pool.choose(&mut random).unwrap().clone())
            .unzip();

        let files = TrustFiles::of_cas(&cas).with_crls(crls.clone());
        for (client, serial, issuer, _) in CLIENTS {
            let judgment = files.judge(&shop.certificate(client), &sent, NOW);
            let fate = answer(&judgment, PkiSerial::from_bytes(&[serial]));
            let empty = [&of_intermediate, &of_root];
            let result =
                shop.verify(client, &crls, &empty[usize::from(issuer != "intermediate")..]);
            assert!(
                fate == ClientFate::Unclear || (fate == ClientFate::Admitted) == result.is_ok(),
                "{client} with {names:?} and {descriptions:#?}: {fate:?}, but {result:?}"
            );
            *answers.entry(fate).or_default() += 1;
        }
    }
    answers
}

mod with_tools {
    use super::*;
    use crate::findings::ChainFault;

    #[test]
    #[ignore = "needs OpenSSL 3"]
    fn judges_clients_as_openssl_does_or_more_cautiously() {
        let seed = std::env::var("JETON_SEED").map_or(1, |seed| seed.parse().unwrap());
        let answers = compare_with_openssl(seed, ChainJudgment::fate_of);
        // To call every client unclear would agree with OpenSSL, too.
        let count = |fate| answers.get(&fate).copied().unwrap_or_default();
        assert!(count(ClientFate::Unclear) < SERVERS, "{answers:?}");
        for fate in [ClientFate::Admitted, ClientFate::Revoked, ClientFate::Lapsed] {
            assert!(count(fate) >= SERVERS / 10, "{answers:?}");
        }
    }

    #[test]
    #[ignore = "needs OpenSSL 3"]
    #[should_panic(expected = "Admitted, but Err")]
    fn the_comparison_catches_a_judge_who_ignores_the_extensions_of_crls() {
        compare_with_openssl(1, |judgment, serial| {
            let fate = judgment.fate_of(serial);
            let is_ignored = fate == ClientFate::Unclear && !judgment.extensions.is_empty();
            if is_ignored { ClientFate::Admitted } else { fate }
        });
    }

    #[test]
    #[ignore = "needs OpenSSL 3"]
    fn a_crl_of_a_ca_that_may_sign_none_locks_everyone_out() {
        let shop = Workshop::new();
        shop.write("cas.pem", &shop.read("silent.crt"));
        let crls = vec![shop.crl("root", [2020, 2040], "by_key", &[])];
        assert!(shop.verify("ann", &crls, &[]).unwrap_err().contains("CRL signing"));
        let files = TrustFiles::of_cas(&[shop.certificate("silent")]).with_crls(crls);
        let fate = files.judge(&shop.certificate("ann"), &[], NOW).fate_of(None);
        assert_eq!(fate, ClientFate::Refused(ChainFault::BadCrl));
    }
}
