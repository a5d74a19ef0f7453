//! Compares jeton's judgment of clients with `openssl verify`, for generated CAs and CRLs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;

use crate::findings::ca_change::trust_files::{ChainJudgment, ClientFate};
use crate::findings::{ServerTrust, TrustFiles};
use crate::server::VpnServer;

/// 2030-06-01, the time at which jeton judges.
const NOW: UnixSeconds = UnixSeconds::new(1_906_502_400);

/// 2035-06-01 and 2040-06-01, when other CRLs are valid.
const LATER: [UnixSeconds; 2] = [UnixSeconds::new(2_064_268_800), UnixSeconds::new(2_222_121_600)];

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
    ("root", 1, [2020, 2045], "root"),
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
        let years = [2020, 2045];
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

    /// Verifies `client` as OpenVPN does `at` that time. `openssl verify` stops at a CA without a CRL, so
    /// such a CA gets one of the `empty` CRLs, which are those of the CAs from the client's up to the root.
    fn verify(
        &self,
        client: &str,
        crls: &[Crl],
        empty: &[Crl],
        at: UnixSeconds,
    ) -> Result<(), String> {
        let mut text: String = crls.iter().map(Crl::to_pem).collect();
        let mut added = 0;
        loop {
            self.write("crls.pem", &text);
            let file = if text.is_empty() { "" } else { " -CRLfile crls.pem" };
            let result = self.run(&format!(
                "verify -attime {} -purpose sslclient -crl_check_all -trusted cas.pem \
                 -untrusted intermediate.crt{file} {client}.crt",
                at.get()
            ));
            let missing = result.as_ref().err().and_then(|errors| errors.split_once(NO_CRL));
            let Some((_, rest)) = missing.filter(|_| added < empty.len()) else { return result };
            let depth: usize = rest[..1].parse().unwrap();
            text += &empty[depth.min(empty.len() - 1)].to_pem();
            added += 1;
        }
    }
}

/// Returns the name of the key of the certificate `ca`.
fn key_of(ca: &str) -> &str {
    if ROOTS.iter().any(|(name, ..)| *name == ca) { "root" } else { ca }
}

/// Returns the options with which the certificate `ca` signs.
fn signer(ca: &str) -> String {
    format!("-cert {ca}.crt -keyfile {}.key", key_of(ca))
}

/// A generated CRL.
#[derive(Clone)]
struct MadeCrl {
    /// The name of the key that has signed it.
    key: &'static str,
    revoked: Vec<u8>,
    description: String,
    crl: Crl,
}

/// The files of one generated server.
struct MadeServer {
    cas: Vec<&'static str>,
    crls: Vec<MadeCrl>,
}

impl MadeServer {
    fn crls(&self) -> Vec<Crl> {
        self.crls.iter().map(|made| made.crl.clone()).collect()
    }

    fn describe(&self) -> String {
        let crls: Vec<_> = self.crls.iter().map(|made| &made.description).collect();
        format!("{:?} and {crls:#?}", self.cas)
    }
}

/// Generates servers, and asks OpenSSL about their clients.
struct Trial {
    shop: Workshop,
    random: StdRng,
    pool: Vec<MadeCrl>,
    /// An empty CRL of the intermediate CA, and one of the root.
    empty: [Crl; 2],
}

impl Trial {
    fn new(seed: u64) -> Self {
        let shop = Workshop::new();
        let mut random = StdRng::seed_from_u64(seed);
        let mut pool = Vec::new();
        for _ in 0..CRLS {
            let ca = ["root", "root", "root", "renumbered", "intermediate", "namesake"];
            let ca = *ca.choose(&mut random).unwrap();
            let period = *PERIODS.choose(&mut random).unwrap();
            let extensions = *CRL_EXTENSIONS.choose(&mut random).unwrap();
            let mut revoked = vec![0x11, 0x12, 0x13, INTERMEDIATE_SERIAL];
            revoked.retain(|_| random.random_bool(0.4));
            let description = format!("{ca} {period:?} {extensions} {revoked:02X?}");
            let crl = shop.crl(ca, period, extensions, &revoked);
            pool.push(MadeCrl { key: key_of(ca), revoked, description, crl });
        }
        let empty = ["intermediate", "root"].map(|ca| shop.crl(ca, [2020, 2045], "by_key", &[]));
        Self { shop, random, pool, empty }
    }

    /// Returns another server, whose CAs are then in `cas.pem`.
    fn next_server(&mut self) -> MadeServer {
        let Self { shop, random, pool, .. } = self;
        let usual = ["root", "root", "root", "extended", "extended", "renumbered"];
        // OpenSSL does not let the root without `cRLSign` have one of the empty CRLs.
        let roots = [&usual[..], &["expired", "early", "limited", "namesake"]].concat();
        let mut cas = vec![*roots.choose(random).unwrap()];
        cas.extend(random.random_bool(0.3).then_some("intermediate"));
        shop.write(
            "cas.pem",
            &cas.iter().map(|ca| shop.certificate(ca).to_pem()).collect::<String>(),
        );
        let count = random.random_range(0..5);
        MadeServer { cas, crls: (0..count).map(|_| pool.choose(random).unwrap().clone()).collect() }
    }

    /// Verifies the `client` of the CA `issuer` at the latest server, with these `crls`.
    fn verify(
        &self,
        client: &str,
        issuer: &str,
        crls: &[Crl],
        at: UnixSeconds,
    ) -> Result<(), String> {
        self.shop.verify(client, crls, &self.empty[usize::from(issuer != "intermediate")..], at)
    }

    /// Creates a PKI for the CA `name`, and returns its directory.
    fn add_pki(&self, name: &str) -> PathBuf {
        let dir = self.shop.0.path().canonicalize().unwrap().join(format!("{name}-pki"));
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join("ca.crt"), self.shop.read(&format!("{name}.crt"))).unwrap();
        fs::write(dir.join("index.txt"), "").unwrap();
        dir
    }
}

/// Returns how often `answer` has given each fate to a client. Panics if OpenSSL contradicts it.
fn compare_with_openssl(
    seed: u64,
    answer: fn(&ChainJudgment, Option<PkiSerial>) -> ClientFate,
) -> BTreeMap<ClientFate, usize> {
    let mut trial = Trial::new(seed);
    let sent = [trial.shop.certificate("intermediate")];
    let mut answers = BTreeMap::new();
    for _ in 0..SERVERS {
        let server = trial.next_server();
        let cas: Vec<_> = server.cas.iter().map(|name| trial.shop.certificate(name)).collect();
        let files = TrustFiles::of_cas(&cas).with_crls(server.crls());
        for (client, serial, issuer, _) in CLIENTS {
            let judgment = files.judge(&trial.shop.certificate(client), &sent, NOW);
            let fate = answer(&judgment, PkiSerial::from_bytes(&[serial]));
            let result = trial.verify(client, issuer, &server.crls(), NOW);
            assert!(
                fate == ClientFate::Unclear || (fate == ClientFate::Admitted) == result.is_ok(),
                "{client} with {}: {fate:?}, but {result:?}",
                server.describe()
            );
            *answers.entry(fate).or_default() += 1;
        }
    }
    answers
}

/// Returns how many clients are out according to `refuses`. Panics if one of them is neither revoked nor
/// under a retired root, or if OpenSSL admits it now, later, or without the CRLs of a namesake.
fn compare_refusals(
    seed: u64,
    refuses: fn(&ServerTrust, PkiSerial, Option<&Path>) -> bool,
) -> usize {
    let mut trial = Trial::new(seed);
    let pkis = ["root", "intermediate"].map(|ca| trial.add_pki(ca));
    trial.shop.write("server.conf", "dev tun\ntls-server\nca cas.pem\ncrl-verify server.crl\n");
    let config = VpnServer::read(&trial.shop.0.path().join("server.conf")).unwrap();

    let mut refused = 0;
    for _ in 0..SERVERS {
        let server = trial.next_server();
        trial.shop.write("server.crl", &server.crls().iter().map(Crl::to_pem).collect::<String>());
        let trust = ServerTrust::read(&config, &pkis, None, NOW);
        let genuine = server.crls.iter().filter(|made| made.key != "namesake");
        let genuine: Vec<_> = genuine.map(|made| made.crl.clone()).collect();
        let is_retired = server.cas[0] == "namesake";

        for (client, number, issuer, _) in CLIENTS {
            let serial = PkiSerial::from_bytes(&[number]).unwrap();
            let pki = &pkis[usize::from(issuer == "intermediate")];
            if !refuses(&trust, serial, Some(pki)) && !refuses(&trust, serial, None) {
                continue;
            }
            let mut own = server.crls.iter().filter(|made| made.key == key_of(issuer));
            let is_revoked = own.any(|made| made.revoked.contains(&number));
            assert!(is_revoked || is_retired, "{client} is not revoked: {}", server.describe());
            let (all, [later, last]) = (server.crls(), LATER);
            for (crls, at) in [(&all, NOW), (&genuine, NOW), (&genuine, later), (&genuine, last)] {
                let result = trial.verify(client, issuer, crls, at);
                assert!(result.is_err(), "OpenSSL admits {client} at {at}: {}", server.describe());
            }
            refused += usize::from(!is_retired);
        }
    }
    refused
}

fn seed() -> u64 {
    std::env::var("JETON_SEED").map_or(1, |seed| seed.parse().unwrap())
}

mod with_tools {
    use super::*;
    use crate::findings::ChainFault;

    #[test]
    #[ignore = "needs OpenSSL 3"]
    fn judges_clients_as_openssl_does_or_more_cautiously() {
        let answers = compare_with_openssl(seed(), ChainJudgment::fate_of);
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
    fn a_certificate_is_out_only_if_openssl_refuses_it_for_good() {
        // To refuse no certificate would agree with OpenSSL, too.
        let refused = compare_refusals(seed(), ServerTrust::refuses);
        assert!(refused >= SERVERS / 5, "{refused}");
    }

    #[test]
    #[ignore = "needs OpenSSL 3"]
    #[should_panic(expected = "is not revoked")]
    fn the_comparison_catches_a_verdict_that_relies_on_an_expired_crl() {
        compare_refusals(1, |trust, serial, pki| {
            let is_expired = |crl: &Crl| crl.next_update() < Some(NOW);
            let has_lapsed = matches!(&trust.crls[..], [only] if is_expired(only));
            has_lapsed || trust.refuses(serial, pki)
        });
    }

    #[test]
    #[ignore = "needs OpenSSL 3"]
    #[should_panic(expected = "OpenSSL admits")]
    fn the_comparison_catches_a_verdict_that_looks_only_at_the_crl_in_effect() {
        compare_refusals(1, |trust, serial, pki| {
            let ca = pki.and_then(|dir| trust.ca_of(dir)?.certificates.first());
            ca.is_some_and(|ca| trust.crls_of(ca).certainly_revoked().contains(&serial))
        });
    }

    #[test]
    #[ignore = "needs OpenSSL 3"]
    fn a_crl_of_a_ca_that_may_sign_none_locks_everyone_out() {
        let shop = Workshop::new();
        shop.write("cas.pem", &shop.read("silent.crt"));
        let crls = vec![shop.crl("root", [2020, 2040], "by_key", &[])];
        assert!(shop.verify("ann", &crls, &[], NOW).unwrap_err().contains("CRL signing"));
        let files = TrustFiles::of_cas(&[shop.certificate("silent")]).with_crls(crls);
        let fate = files.judge(&shop.certificate("ann"), &[], NOW).fate_of(None);
        assert_eq!(fate, ClientFate::Refused(ChainFault::BadCrl));
    }
}
