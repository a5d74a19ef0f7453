//! One profile beside one server, parsed once for all checks.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use jeton_core::profile::{ClientOptions, PkiLayout};
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, Crl};

use super::finding::{FindingName, VpnFinding};
use super::reading::inspection::ServerInspection;
use super::reading::pki_inspection::PkiInspection;
use crate::client::{ClientRemote, ProfileEdit, ProfileFix, ProfileRule, remotes};
use crate::pki::{PkiCommands, install_crl, make_crl_by_hand, make_crl_elsewhere};
use crate::server::{CrlVerify, VpnServer};

/// How long before an expiry to warn of it, in seconds.
const AHEAD_S: u64 = 30 * 24 * 60 * 60;

/// The time of an examination. It remembers the next moment at which a result will differ.
#[derive(Debug)]
pub(super) struct Calendar {
    pub(super) now: UnixSeconds,
    next: Cell<Option<UnixSeconds>>,
}

impl Calendar {
    pub(super) const fn at(now: UnixSeconds) -> Self {
        Self { now, next: Cell::new(None) }
    }

    /// Returns `true` if `moment` has come.
    pub(super) fn is_past(&self, moment: UnixSeconds) -> bool {
        if self.now < moment {
            self.next.set(Some(self.next.get().map_or(moment, |next| next.min(moment))));
        }
        moment <= self.now
    }

    /// Returns `true` if `moment` comes within 30 days.
    pub(super) fn is_near(&self, moment: UnixSeconds) -> bool {
        self.is_past(moment.minus(AHEAD_S))
    }

    pub(super) fn next(&self) -> Option<UnixSeconds> {
        self.next.get()
    }
}

/// A server, with its certificates and CRLs decoded.
pub(super) struct ServerSide<'a> {
    pub(super) inspection: &'a ServerInspection,
    pub(super) server: &'a VpnServer,
    pub(super) trusted_cas: Option<Vec<Certificate>>,
    /// The server's own certificate, and then the certificates that it sends with it.
    pub(super) certificates: Option<Vec<Certificate>>,
    pub(super) crls: Vec<Crl>,
}

impl<'a> ServerSide<'a> {
    pub(super) fn new(inspection: &'a ServerInspection) -> Self {
        Self {
            inspection,
            server: &inspection.server,
            trusted_cas: inspection.trusted_cas.as_deref().and_then(Certificate::decode),
            certificates: inspection.certificates.as_deref().and_then(Certificate::decode),
            crls: Crl::decode(inspection.crls.as_deref().unwrap_or_default()),
        }
    }

    /// Returns the server's own certificate.
    pub(super) fn own_certificate(&self) -> Option<&Certificate> {
        self.certificates.as_ref()?.first()
    }

    /// Returns the CRL of `ca` that the server uses.
    pub(super) fn crl_in_effect(&self, ca: &Certificate, calendar: &Calendar) -> Option<&Crl> {
        CaCrls::naming(ca, &self.crls, calendar.now).in_effect()
    }

    fn main_pki(&self) -> Option<&PkiInspection> {
        self.inspection.main_pki.as_ref()
    }

    /// Returns how to issue a certificate if the commands of easy-rsa 3 are known to fail.
    fn issuing_by_hand(&self) -> Option<String> {
        let pki = self.main_pki()?;
        let dir = pki.dir.display();
        if pki.has_ca_key == Some(false) {
            return Some(format!("on the machine with the CA's key, which is not in {dir}"));
        }
        pki.has_other_layout.then(|| format!("with the tools of the PKI in {dir}"))
    }

    /// Returns the remedy that gives the server a certificate with the usage of a server.
    pub(super) fn server_certificate_remedy(&self) -> String {
        let how = self.issuing_by_hand().unwrap_or_else(|| {
            format!("with `{} build-server-full NAME nopass`", easyrsa(self.main_pki()))
        });
        format!("issue a server certificate {how}, and give it to the server")
    }

    /// Returns the remedy that renews the server's certificate, which is `leaf`.
    pub(super) fn renewal_remedy(&self, leaf: &Certificate) -> String {
        let other_version = (!self.main_pki().is_some_and(|pki| pki.can_renew)).then(|| {
            "with a current easy-rsa (3.0 can lose the old one) or your PKI's own tools".to_owned()
        });
        if let Some(how) = self.issuing_by_hand().or(other_version) {
            return format!(
                "issue a new server certificate with the same name {how}, give it to the server, \
                 and restart the server"
            );
        }
        let name =
            self.main_pki().and_then(|pki| pki.server_name.clone()).or_else(|| leaf.common_name());
        let name = name.unwrap_or_default();
        let renew = format!("{} renew {} nopass", easyrsa(self.main_pki()), shell::word(&name));
        match self.install_commands(&name) {
            Some(install) => format!("run `{renew}{install}`, and restart the server"),
            None => format!("run `{renew}`, give the server the new files, and restart it"),
        }
    }

    /// Returns the commands that copy the PKI's files for `name` to the server, each after `&&`;
    /// `None` if that could overwrite anything else. easy-rsa before 3.1.1 also replaces the key.
    fn install_commands(&self, name: &str) -> Option<String> {
        let pki = &self.main_pki()?.dir;
        let certificate = self.server.cert.as_ref()?.value.file()?;
        let [key] = self.server.secret_files.as_slice() else { return None };
        let is_key_file = key.extension().is_some_and(|extension| extension == "key");
        if !is_key_file || key == certificate || self.certificates.as_ref()?.len() > 1 {
            return None;
        }

        let mut commands = String::new();
        for (from, to) in [
            (PkiLayout::new(pki).certificate(name), certificate),
            (PkiLayout::new(pki).key(name), key.as_path()),
        ] {
            if !is_same_file(&from, to) {
                commands += &format!(" && cp {} {}", shell::path(&from), shell::path(to));
            }
        }
        Some(commands)
    }

    /// Returns the remedy that gives the server a new CRL from its PKI.
    pub(super) fn new_crl_remedy(&self) -> String {
        self.new_crl_remedy_in(self.main_pki())
    }

    /// Returns the same for the CRL of `ca`, if the server has several PKIs.
    pub(super) fn new_crl_remedy_for(&self, ca: &Certificate) -> String {
        let mut others = self.inspection.other_pkis.iter();
        let pki = others.find(|pki| pki.ca_certificate().is_some_and(|own| own.has_same_key(ca)));
        self.new_crl_remedy_in(pki.or_else(|| self.main_pki()))
    }

    pub(super) fn new_crl_remedy_in(&self, pki: Option<&PkiInspection>) -> String {
        let by_hand = match pki {
            Some(pki) if pki.has_ca_key == Some(false) => Some(make_crl_elsewhere(&pki.dir)),
            Some(pki) if pki.has_other_layout => Some(make_crl_by_hand(&pki.dir)),
            Some(_) | None => None,
        };
        let mut action = if let Some(make) = by_hand {
            format!("{make}, and install it with `{}`", install_crl(&self.server.file, "FILE"))
        } else {
            let made = PkiLayout::new(pki.map_or_else(|| Path::new("pki"), |pki| &pki.dir)).crl();
            let install = install_crl(&self.server.file, &shell::path(&made));
            format!("run `{} --days=3650 gen-crl && {install}`", easyrsa(pki))
        };

        let place = match &self.server.crl {
            None => Some(format!("in {}", self.server.file.display())),
            Some(line) if matches!(line.value, CrlVerify::Inline(_)) => {
                Some(format!("in place of the block at {}", line.place))
            }
            Some(_) => None,
        };
        if let Some(place) = place {
            action = self.inspection.before_new_crl_line(format!(
                "write `crl-verify crl.pem` {place}, {action}, and restart the server"
            ));
        }
        match pki.and_then(|pki| pki.missing_rows.as_ref()) {
            Some(missing) => missing.warn_before(&action),
            None => action,
        }
    }
}

/// Returns the command that runs easy-rsa on `pki`.
fn easyrsa(pki: Option<&PkiInspection>) -> String {
    pki.and_then(|pki| pki.easy_rsa.clone()).unwrap_or_else(|| {
        let (dir, owner) = (pki.map(|pki| pki.dir.clone()), pki.and_then(|pki| pki.owner));
        PkiCommands::with_owner(dir, owner).call_from_anywhere()
    })
}

/// Returns the remedy that gives `server` a new CRL from its PKI.
pub fn new_crl_remedy(server: &VpnServer) -> String {
    ServerSide::new(&ServerInspection::read(server.clone())).new_crl_remedy()
}

pub(super) fn is_same_file(left: &Path, right: &Path) -> bool {
    // The service cannot resolve a path in a directory that only root may enter.
    left == right
        || left
            .canonicalize()
            .is_ok_and(|left| right.canonicalize().is_ok_and(|right| left == right))
}

/// The certificates that jeton issues for a profile.
#[derive(Clone, Debug)]
pub(super) struct IssuedLeaf {
    pub(super) ca: Certificate,
    /// The file with that certificate, whose roots the profiles trust.
    pub(super) file: PathBuf,
    /// Whether the common name is the user's name alone.
    pub(super) has_plain_name: bool,
}

/// A profile, with its remotes resolved and its certificates decoded.
pub(super) struct ClientSide<'a> {
    pub(super) options: ClientOptions,
    pub(super) remotes: Vec<ClientRemote>,
    /// What to edit, such as the path of the template.
    pub(super) origin: String,
    /// The CAs that the profile trusts; `None` if it names a file that cannot be read.
    pub(super) trusted_cas: Option<Vec<Certificate>>,
    /// The client's certificate, if the profile contains it.
    pub(super) leaf: Option<Certificate>,
    /// The intermediate certificates that the client sends.
    pub(super) sent: Vec<Certificate>,
    pub(super) issued: Option<&'a IssuedLeaf>,
    /// The digest of the tls-crypt-v2 server key from which each device gets its key.
    pub(super) wrapping_key: Option<&'a str>,
}

impl ClientSide<'_> {
    pub(super) fn new(options: ClientOptions, origin: String) -> Self {
        let certificates = |name| options.block(name).and_then(Certificate::all_in);
        let mut own = certificates("cert").unwrap_or_default().into_iter();
        Self {
            remotes: remotes(options.as_slice()),
            trusted_cas: if options.has("capath") { None } else { certificates("ca") },
            leaf: own.next(),
            sent: own.chain(certificates("extra-certs").unwrap_or_default()).collect(),
            issued: None,
            wrapping_key: None,
            options,
            origin,
        }
    }

    /// Returns `true` if the profile has a certificate, or gets a certificate from elsewhere.
    pub(super) fn has_certificate(&self) -> bool {
        const SOURCES: [&str; 5] =
            ["cert", "pkcs12", "pkcs11-id", "cryptoapicert", "management-external-cert"];
        self.issued.is_some() || SOURCES.iter().any(|name| self.options.has(name))
    }

    /// Returns the remedy that tells an administrator to apply `fix`.
    pub(super) fn remedy(&self, fix: &ProfileFix) -> String {
        let block = fix.connection.map(|index| format!("`<connection>` block {}", index + 1));
        match (&fix.edit, block) {
            (ProfileEdit::Write(line), None) => self.write(line),
            (ProfileEdit::Write(line), Some(block)) => {
                format!("{} as the last line of {block}", self.write(line))
            }
            (ProfileEdit::Remove(option), None) => self.remove(option),
            (ProfileEdit::Remove(option), Some(block)) => {
                format!("remove `{option}` from {block} in {}", self.origin)
            }
        }
    }

    /// Returns the remedy that writes one line into the profile.
    pub(super) fn write(&self, line: &str) -> String {
        format!("write `{line}` in {}", self.origin)
    }

    /// Returns the remedy that removes an option from the profile.
    pub(super) fn remove(&self, option: &str) -> String {
        format!("remove `{option}` from {}", self.origin)
    }
}

/// The profile and the server that a check compares.
pub(super) struct Pairing<'a> {
    pub(super) client: &'a ClientSide<'a>,
    pub(super) side: &'a ServerSide<'a>,
    pub(super) server: &'a VpnServer,
    pub(super) calendar: &'a Calendar,
}

impl Pairing<'_> {
    /// Returns the finding `name` if the profile breaks `rule`, with the rule's fix as the remedy.
    pub(super) fn check(&self, rule: ProfileRule, name: FindingName) -> Option<VpnFinding> {
        let mismatch = rule(&self.client.options, self.server)?;
        Some(VpnFinding::refusal(name, mismatch.cause, self.client.remedy(&mismatch.fix)))
    }
}

/// Returns up to five of `names`, and how many more there are.
pub fn some_of<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    let mut names = names.into_iter();
    let shown: Vec<_> = names.by_ref().take(5).map(|name| name.as_ref().to_owned()).collect();
    match names.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

    #[test]
    fn the_calendar_remembers_the_earliest_moment_that_has_not_come() {
        let calendar = Calendar::at(NOW);
        assert!(calendar.is_past(NOW));
        assert_eq!(calendar.next(), None);

        for seconds in [9, 1, 5] {
            assert!(!calendar.is_past(NOW.plus(seconds)));
        }
        assert_eq!(calendar.next(), Some(NOW.plus(1)));
    }

    #[test]
    fn an_expiry_is_near_for_30_days() {
        let calendar = Calendar::at(NOW);
        assert!(calendar.is_near(NOW.plus(30 * 86_400)));
        assert!(!calendar.is_near(NOW.plus(30 * 86_400 + 1)));
        assert_eq!(calendar.next(), Some(NOW.plus(1)));
    }

    #[test]
    fn shows_five_names_and_counts_the_rest() {
        assert_eq!(some_of("a b c d e".split(' ')), "a, b, c, d, e");
        assert_eq!(some_of("a b c d e f g".split(' ')), "a, b, c, d, e and 2 more");
    }
}
