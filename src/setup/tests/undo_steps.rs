//! The steps with which `setup --undo` says to revoke in the PKI: lines for easy-rsa, or words.

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_redeem::ca::{CertificateAuthority, CertificateChain, NewAuthority};
use rustix::process::{getegid, geteuid};

use super::undo::plan;
use crate::server_edit::tests::SERVER;
use crate::test_machine::{DAY_S, EASY_RSA, ISSUE, Machine, NOW, OPENVPN, assert_has};

const APPEND: &str = "gen-crl &&\n(test -z \"$(tail -c 1 /vpn/crl.pem)\" || echo; cat pki/crl.pem) >> /vpn/crl.pem\n}";
const PUT: &str = ", and put it into /vpn/crl.pem in place of that CA's old CRL";
const BY_HAND: &str = "Then make a new CRL that is valid for years with the tools of";
const REMOVE_ROOT: &str = "a root that has signed nothing else, you can remove it";

/// The server of the demo, where the gate refuses bob, and a CA of jeton under the server's PKI.
struct Site {
    machine: Machine,
    /// The lines that follow the list of servers in `[openvpn]`.
    settings: &'static str,
    has_second_server: bool,
}

impl Site {
    fn new() -> Self {
        let site = Self { machine: Machine::with_server(), settings: "", has_second_server: false };
        site.machine.write("vpn/easyrsa", "");
        let rules = format!("jeton download rules 1\nuser {} bob\nend\n", NOW.get());
        site.machine.write("vpn/jeton-gate.rules", &rules);
        site.copy("vpn/pki/crl.pem", "vpn/crl.pem");
        site.read_crl_from("crl.pem");

        let [certificate, key] =
            ["vpn/pki/ca.crt", "vpn/pki/private/ca.key"].map(|it| site.machine.path(it));
        let root = CertificateAuthority::read(&certificate, &key, None, SystemClock.now()).unwrap();
        site.sign_ca("node/ca", &root);
        site
    }

    fn copy(&self, from: &str, to: &str) {
        self.machine.write(to, &self.machine.read(from));
    }

    fn read_crl_from(&self, source: &str) {
        self.machine.append("vpn/server.conf", &format!("crl-verify {source}"));
    }

    fn sign_ca(&self, dir: &str, root: &CertificateAuthority) {
        let now = SystemClock.now();
        let new = NewAuthority::under(root, "jeton", now, now.plus(DAY_S)).unwrap();
        self.machine.write(&format!("{dir}/ca.crt"), &new.certificates);
        self.machine.write(&format!("{dir}/ca.key"), "");
    }

    fn serial(&self, dir: &str) -> String {
        CertificateChain::read(&self.machine.path(dir).join("ca.crt")).unwrap().serial()
    }

    fn mark_revoked(&self, dir: &str) {
        let row =
            format!("R\t20800101000000Z\t260101000000Z\t{}\tunknown\t/CN=jeton", self.serial(dir));
        self.machine.append("vpn/pki/index.txt", &row);
    }

    /// Copies the PKI to a place that only a setting can name.
    fn name_a_copy(&mut self) {
        self.copy("vpn/pki/ca.crt", "home/admin/pki/ca.crt");
        self.copy("vpn/pki/index.txt", "home/admin/pki/index.txt");
        self.machine.create_dir("home/admin/pki/issued");
        self.machine.write("home/admin/pki/private/ca.key", "");
        self.settings = "pki = '@/home/admin/pki'";
    }

    /// Lets the server trust a root in `second`, and returns that root.
    fn add_root(&self) -> CertificateAuthority {
        let root = self.machine.root_ca("second", 20_000);
        let both = self.machine.read("vpn/pki/ca.crt") + &self.machine.read("second/ca.crt");
        self.machine.write("vpn/both.crt", &both);
        self.machine.append("vpn/server.conf", "ca both.crt");
        root
    }

    /// Adds a server that trusts the file `ca`, and reads `guests/crl.pem`.
    fn add_server(&mut self, ca: &str) {
        self.machine.write("guests/crl.pem", "");
        self.machine.write("guests/server.conf", &format!("{SERVER}ca {ca}\ncrl-verify crl.pem\n"));
        self.has_second_server = true;
    }

    /// Returns the report as root gets it, without indentation, and with paths that begin at the
    /// machine.
    fn report(&self, profiles: &str) -> String {
        let mut config = [profiles, OPENVPN, self.settings].concat();
        if self.has_second_server {
            config = config.replace("config = [", "config = ['@/guests/server.conf', ");
        }
        let text = plan(&self.machine, &config).warnings().text();
        let text = text.replace(self.machine.path("").to_str().unwrap(), "");
        // The PKI belongs to whoever runs the test, and the lines name any owner but root.
        let (user, group) = (geteuid().as_raw(), getegid().as_raw());
        let text = text
            .replace(&format!("setpriv --reuid={user} --regid={group} --clear-groups "), "")
            .replace(&format!("install -m 644 -o {user} -g {group}"), "cp");
        text.lines().map(str::trim_start).collect::<Vec<_>>().join("\n")
    }

    /// Returns the report on the devices that share their users' certificates.
    fn report_on_users(&self, profiles: &str) -> String {
        self.machine.remove("node/ca");
        self.report(profiles)
    }
}

/// A situation, the texts that its report contains, and those that it does not contain.
type Case = (&'static str, fn(&mut Site), &'static [&'static str], &'static [&'static str]);

fn check(cases: &[Case], report: impl Fn(&Site) -> String) {
    for (case, change, present, absent) in cases {
        let mut site = Site::new();
        change(&mut site);
        let report = report(&site);
        for text in *present {
            assert!(report.contains(text), "{case}: no {text:?} in:\n{report}");
        }
        for text in *absent {
            assert!(!report.contains(text), "{case}: {text:?} in:\n{report}");
        }
    }
}

#[test]
fn makes_and_appends_a_crl_only_once_the_index_has_each_certificate_of_the_ca() {
    let site = Site::new();
    let root = site.add_root();
    site.copy("second/ca.crt", "vpn/pki/ca.crt");
    let mut serials = ["node/ca", "node/ca2"].map(|dir| {
        site.sign_ca(dir, &root);
        site.serial(dir)
    });
    serials.sort();

    let [first, second] = serials;
    let expected = format!(
        "a purge:
cd /vpn && {{
cp /vpn/jeton-ca-{first:.8}.crt pki/issued/
EASYRSA_BATCH=1 ./easyrsa revoke jeton-ca-{first:.8}
cp /vpn/jeton-ca-{second:.8}.crt pki/issued/
EASYRSA_BATCH=1 ./easyrsa revoke jeton-ca-{second:.8}
cut -f 1,4 pki/index.txt | grep -qx 'R.{first}' &&
cut -f 1,4 pki/index.txt | grep -qx 'R.{second}' &&
EASYRSA_BATCH=1 ./easyrsa --days=3650 {APPEND}"
    );
    assert_has(&site.report(ISSUE), &expected);
}

/// The cases whose result is the same for jeton's CA and for users.
const OF_BOTH: &[Case] = &[
    ("as usual", |_| (), &[":\ncd /vpn && {\n", APPEND], &["#", BY_HAND, "back in"]),
    (
        "the server reads the PKI's own CRL",
        |site| site.read_crl_from("pki/crl.pem"),
        &["gen-crl &&\nchmod 644 pki/crl.pem\n}"],
        &[">>"],
    ),
    (
        "the server reads no CRL file",
        |site| site.read_crl_from("serials dir"),
        &[
            "gen-crl\n}\n# then name a copy of pki/crl.pem in crl-verify of the server, and restart it",
        ],
        &[">>"],
    ),
    (
        "a second server trusts the PKI",
        |site| site.add_server("../vpn/pki/ca.crt"),
        &[">> /guests/crl.pem &&\n(test", ">> /vpn/crl.pem\n}"],
        &[],
    ),
    ("a second server may trust it", |site| site.add_server("missing"), &["/guests/crl.pem"], &[]),
    (
        "a second server trusts another CA",
        |site| {
            site.machine.root_ca("guests", 20_000);
            site.add_server("ca.crt");
        },
        &[APPEND],
        &["/guests/crl.pem", "#"],
    ),
    (
        "no PKI is known",
        |site| site.machine.remove("vpn/pki/index.txt"),
        &[
            ":\n# in the directory of easy-rsa, which jeton has not found near the server\n{\n",
            APPEND,
        ],
        &["cd "],
    ),
    ("a PKI is named", Site::name_a_copy, &["cd /home/admin && {", APPEND], &[]),
    ("the named PKI is gone", |site| site.settings = "pki = '@/gone'", &["cd /vpn && {"], &[]),
    (
        "the CA's key is elsewhere",
        |site| site.machine.remove("vpn/pki/private/ca.key"),
        &["on the machine with the CA's key, which is not in /vpn/pki", PUT],
        &["easyrsa"],
    ),
    (
        "another layout",
        |site| site.machine.remove("vpn/pki/issued"),
        &["with the CA \"", BY_HAND, "PKI in /vpn/pki (", PUT],
        &["easyrsa"],
    ),
    (
        "another layout, and the server reads the PKI's own CRL",
        |site| {
            site.machine.remove("vpn/pki/issued");
            site.read_crl_from("pki/crl.pem");
        },
        &[BY_HAND, ", and save it as /vpn/pki/crl.pem with mode 644."],
        &["put it into"],
    ),
    (
        "another layout, and the server reads no CRL file",
        |site| {
            site.machine.remove("vpn/pki/issued");
            site.read_crl_from("serials dir");
        },
        &[BY_HAND, ", and give it to the server."],
        &["put it into"],
    ),
    (
        "a row is missing",
        |site| drop(site.machine.write("vpn/pki/index.txt", "")),
        &["A CRL of /vpn/pki would let up to 1 revoked certificate back in", "then run:\ncd /vpn"],
        &[],
    ),
    (
        "a row is missing in another layout",
        |site| {
            site.machine.write("vpn/pki/index.txt", "");
            site.machine.remove("vpn/pki/issued");
        },
        &["back into index.txt, and then revoke ", BY_HAND],
        &["easyrsa"],
    ),
    (
        "a row is missing only in the PKI that is not named",
        |site| {
            site.name_a_copy();
            site.machine.write("vpn/pki/index.txt", "");
        },
        &["cd /home/admin && {"],
        &["back in"],
    ),
    (
        "a row is missing in the named PKI",
        |site| {
            site.name_a_copy();
            site.machine.write("home/admin/pki/index.txt", "");
        },
        &["A CRL of /home/admin/pki would let"],
        &[],
    ),
];

const OF_CA: &[Case] = &[
    (
        "another layout",
        |site| site.machine.remove("vpn/pki/issued"),
        &["a purge: revoke /vpn/jeton-ca-", REMOVE_ROOT],
        &[],
    ),
    (
        "the named PKI has not signed it",
        |site| {
            site.add_root();
            site.settings = "pki = '@/second'";
        },
        &["cd /vpn && {", APPEND],
        &["/second"],
    ),
    (
        "a second root has signed it",
        |site| site.sign_ca("node/ca", &site.add_root()),
        &[".crt with the CA \"second\".", BY_HAND, PUT, REMOVE_ROOT],
        &["easyrsa", "/vpn/pki"],
    ),
    (
        "a named second root has signed it",
        |site| {
            site.sign_ca("node/ca", &site.add_root());
            site.settings = "pki = '@/second'";
        },
        &[".crt with the CA \"second\".", "the PKI in /second (", REMOVE_ROOT],
        &["easyrsa"],
    ),
    (
        "a second root has signed a former CA",
        |site| site.sign_ca("node/ca2", &site.add_root()),
        &[".crt with the CA \"second\"", " and /vpn/jeton-ca-"],
        &["easyrsa"],
    ),
    (
        "a second server does not trust the second root",
        |site| {
            site.sign_ca("node/ca", &site.add_root());
            site.add_server("../vpn/pki/ca.crt");
        },
        &[PUT],
        &["/guests/crl.pem"],
    ),
    (
        "the PKI has revoked the same serial number of its own CA",
        |site| {
            site.sign_ca("node/ca", &site.add_root());
            site.mark_revoked("node/ca");
        },
        &[REMOVE_ROOT],
        &["is revoked in the PKI"],
    ),
    (
        "it is revoked",
        |site| site.mark_revoked("node/ca"),
        &["is revoked in the PKI", "{\nEASYRSA_BATCH=1 ./easyrsa --days=3650 gen-crl &&", APPEND],
        &["grep"],
    ),
    (
        "it is revoked in another layout",
        |site| {
            site.mark_revoked("node/ca");
            site.machine.remove("vpn/pki/issued");
        },
        &["a purge: make a new CRL that is valid for years", PUT],
        &["easyrsa", REMOVE_ROOT],
    ),
];

#[test]
fn chooses_the_pki_and_the_form_for_the_ca() {
    check(&[OF_BOTH, OF_CA].concat(), |site| site.report(ISSUE));
}

#[test]
fn chooses_the_pki_and_the_form_for_users() {
    check(OF_BOTH, |site| {
        site.report_on_users("[profiles]\nsource = 'directory'\nroot = '@/vpn'\n")
    });
}

#[test]
fn revokes_users_in_the_pki_of_their_profiles() {
    fn add_unknown_revocation(site: &Site) {
        let rules = site.machine.read("vpn/jeton-gate.rules");
        site.machine.write("vpn/jeton-gate.rules", &rules.replace("user", "batch 01010101\nuser"));
    }

    let cases: [Case; 3] = [
        (
            "another PKI is named too",
            Site::name_a_copy,
            &["cd /vpn && {\nEASYRSA_BATCH=1 ./easyrsa revoke bob\nEASYRSA_BATCH=1 ", APPEND],
            &["grep", "cp "],
        ),
        (
            "a user is unknown",
            |site| add_unknown_revocation(site),
            &["}\n# likewise for the users of 1 more revocation"],
            &[],
        ),
        (
            "a user is unknown in another layout",
            |site| {
                add_unknown_revocation(site);
                site.machine.remove("vpn/pki/issued");
            },
            &["the certificates of bob and the users of 1 more revocation"],
            &["#", REMOVE_ROOT],
        ),
    ];
    check(&cases, |site| site.report_on_users(EASY_RSA));
}
