//! A VPN server's directory and a profile that fits it, for the cases to change.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use jeton_core::os::account::Account;
use jeton_core::os::input;
use jeton_core::profile::{
    IssuedProfiles, Passwords, Profile, ProfileError, ProfileSource, SharedFiles,
};
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use tempfile::TempDir;

use super::pki::{NOW, TestCert, day};
use crate::findings::pair::Calendar;
use crate::findings::reading::loading::LoadedServers;
use crate::findings::{Examination, Examiner, IssuedTerms, Sampling, ServerInspection};

/// The user of jeton's service, who owns no file of the site.
const SERVICE_USER: u32 = 47_110;

const SERVER: &str = "\
port 1194
proto udp
dev tun
server 10.8.0.0 255.255.255.0
ca ca.crt
cert server.crt
key server.key
crl-verify crl.pem
";

const PROFILE: &str = "\
client
dev tun
proto udp
remote vpn.jeton-tests.net 1194
remote-cert-tls server
";

/// A server without findings. Its only user is alice, and its PKI is in `pki`.
pub(super) struct Site {
    dir: TempDir,
    /// The root of the PKI.
    pub(super) ca: TestCert,
    /// The certificate of each user.
    pub(super) users: BTreeMap<&'static str, TestCert>,
    /// jeton's CA, if each device gets a certificate.
    pub(super) own_ca: Option<TestCert>,
    pub(super) has_plain_names: bool,
    /// Whether each device gets a tls-crypt-v2 key.
    pub(super) has_device_keys: bool,
    pub(super) has_template: bool,
    pub(super) servers: Vec<PathBuf>,
    pub(super) named_pkis: Vec<PathBuf>,
    pub(super) ignore: Vec<String>,
    pub(super) written_crl: Option<PathBuf>,
    pub(super) written_rules: Option<PathBuf>,
    /// The inline blocks of the profiles. `None` leaves a block out.
    blocks: BTreeMap<String, Option<String>>,
    observations: Vec<fn(&mut ServerInspection)>,
}

impl Site {
    pub(super) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let ca = TestCert::root("Test CA");
        let site = Self {
            users: [("alice", ca.client("alice"))].into(),
            own_ca: None,
            has_plain_names: false,
            has_device_keys: false,
            has_template: true,
            servers: vec![dir.path().join("server.conf")],
            named_pkis: Vec::new(),
            ignore: Vec::new(),
            written_crl: None,
            written_rules: None,
            blocks: [("ca".to_owned(), Some(ca.pem.clone()))].into(),
            observations: Vec::new(),
            dir,
            ca,
        };

        site.chmod("", 0o755);
        site.write("server.conf", SERVER);
        site.write("template", PROFILE);
        site.write("ca.crt", &site.ca.pem);
        site.write("crl.pem", &site.ca.crl(&[]));
        site.write("pki/ca.crt", &site.ca.pem);
        site.write("pki/index.txt", "");
        site.write("pki/private/ca.key", "");
        site.write("easyrsa", "renew() {\n}\nrenew_restore_move() {\n}\n");
        fs::create_dir(site.path("pki/issued")).unwrap();
        site.server_certificate(&site.ca.server("server"));
        site
    }

    pub(super) fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    /// Writes a file that all users can read, and creates its directory.
    pub(super) fn write(&self, file: &str, text: &str) {
        if let Some((dir, _)) = file.rsplit_once('/') {
            fs::create_dir_all(self.path(dir)).unwrap();
            self.chmod(dir, 0o755);
        }
        fs::write(self.path(file), text).unwrap();
        self.chmod(file, 0o644);
    }

    pub(super) fn append(&self, file: &str, lines: &str) {
        self.write(file, &format!("{}{}\n", self.read(file), lines.trim_end()));
    }

    pub(super) fn chmod(&self, file: &str, mode: u32) {
        fs::set_permissions(self.path(file), Permissions::from_mode(mode)).unwrap();
    }

    fn remove_option(&self, file: &str, option: &str) {
        let text = self.read(file);
        let kept = text
            .split_inclusive('\n')
            .filter(|line| line.split_whitespace().next() != Some(option));
        self.write(file, &kept.collect::<String>());
    }

    /// Appends lines to the server's configuration.
    pub(super) fn server(&self, lines: &str) {
        self.append("server.conf", lines);
    }

    pub(super) fn server_without(&self, option: &str) {
        self.remove_option("server.conf", option);
    }

    pub(super) fn server_certificate(&self, certificate: &TestCert) {
        self.write("server.crt", &certificate.pem);
    }

    /// Appends lines to the profiles.
    pub(super) fn profile(&self, lines: &str) {
        self.append("template", lines);
    }

    /// Appends lines to the server's configuration, and other lines to the profiles.
    pub(super) fn both(&self, server: &str, profile: &str) {
        self.server(server);
        self.profile(profile);
    }

    /// Removes an option or an inline block from the profiles.
    pub(super) fn profile_without(&mut self, option: &str) {
        self.remove_option("template", option);
        self.blocks.insert(option.to_owned(), None);
    }

    /// Sets an inline block of the profiles that have a certificate of the PKI.
    pub(super) fn profile_block(&mut self, name: &str, body: &str) {
        self.blocks.insert(name.to_owned(), Some(body.to_owned()));
    }

    /// Replaces the certificate of alice.
    pub(super) fn client_certificate(&mut self, certificate: &TestCert) {
        self.users.insert("alice", certificate.clone());
    }

    /// Gives each device a certificate from a CA of jeton below the root.
    pub(super) fn issue(&mut self) {
        self.issue_with(&self.ca.sub_ca("jeton CA"));
    }

    pub(super) fn issue_with(&mut self, ca: &TestCert) {
        self.write("jeton/ca.crt", &format!("{}{}", ca.pem, self.ca.pem));
        self.own_ca = Some(ca.clone());
    }

    /// Moves the PKI to where no search finds it, and names it.
    pub(super) fn move_pki_away(&mut self) {
        fs::create_dir_all(self.path("home/admin")).unwrap();
        fs::rename(self.path("pki"), self.path("home/admin/pki")).unwrap();
        self.named_pkis.push(self.path("home/admin/pki"));
    }

    /// Makes the index unreadable for every user, because permissions do not stop root.
    pub(super) fn spoil_index(&self) {
        let index = fs::File::create(self.path("pki/index.txt")).unwrap();
        index.set_len(input::INDEX_MAX as u64 + 1).unwrap();
    }

    /// Pretends that the server's process was found.
    pub(super) fn running(&mut self) {
        self.observe(|inspection| inspection.started_at = Some(day(-1)));
    }

    /// Sets what only a running process shows, after the files are read.
    pub(super) fn observe(&mut self, observation: fn(&mut ServerInspection)) {
        self.observations.push(observation);
    }

    /// Examines the site as a node does at which each user has a valid device.
    pub(super) fn examine(&self) -> Examination {
        let template = self.path("template");
        let own_ca = self.path("jeton/ca.crt");
        let terms = IssuedTerms { ca_file: &own_ca, has_plain_names: self.has_plain_names };
        let source = self.source();
        let examiner = Examiner {
            servers: &self.servers,
            named_pkis: &self.named_pkis,
            published: None,
            ignore: &self.ignore,
            source: source.as_deref(),
            template: self.has_template.then_some(&template),
            control_key: None,
            issued: self.own_ca.is_some().then_some(terms),
            written_crl: self.written_crl.as_deref(),
            written_rules: self.written_rules.as_deref(),
            service: Some(Account { user: SERVICE_USER, groups: vec![SERVICE_USER] }),
            sampling: Sampling::HEALTH,
        };

        let calendar = Calendar::at(NOW);
        let mut servers = LoadedServers::load(&self.servers, &self.named_pkis, None, &calendar);
        for observation in &self.observations {
            servers.inspections.iter_mut().for_each(observation);
        }
        examiner.examine_loaded(&servers, &calendar)
    }

    fn source(&self) -> Result<Box<dyn ProfileSource>, ProfileError> {
        if self.own_ca.is_some() {
            let shared = SharedFiles { template: self.path("template"), tls_key: None };
            let ca = self.path("jeton/ca.crt");
            return Ok(Box::new(IssuedProfiles::open(shared, ca, 3_600, Passwords::None)?));
        }
        let texts = self.users.iter().map(|(name, own)| (user(name), self.render(own))).collect();
        Ok(Box::new(VerbatimProfiles { texts, has_device_keys: self.has_device_keys }))
    }

    fn render(&self, certificate: &TestCert) -> String {
        let mut blocks = self.blocks.clone();
        blocks.entry("cert".to_owned()).or_insert_with(|| Some(certificate.pem.clone()));

        let mut text = self.read("template");
        for (name, body) in blocks {
            if let Some(body) = body {
                text += &format!("<{name}>\n{}\n</{name}>\n", body.trim_end());
            }
        }
        text
    }
}

pub(super) fn user(name: &str) -> UserName {
    UserName::new(name).unwrap()
}

/// User-locked profiles that are not linted, so that a case can have any line.
#[derive(Debug)]
struct VerbatimProfiles {
    texts: BTreeMap<UserName, String>,
    has_device_keys: bool,
}

impl ProfileSource for VerbatimProfiles {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(self.texts.keys().cloned().collect())
    }

    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        _now: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        if kind != ProfileKind::UserLocked {
            return Err(ProfileError::NotFound { user: user.clone(), kind });
        }
        Ok(Profile::new(self.texts[user].clone().into(), None))
    }

    fn has_download_keys(&self) -> bool {
        self.has_device_keys
    }
}
