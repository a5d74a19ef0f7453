//! One profile beside one server, parsed once for all checks.

use std::cell::Cell;
use std::path::Path;

use jeton_core::profile::ClientOptions;
use jeton_core::text::shell;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, is_jeton_crl, name};

use super::finding::{FindingName, VpnFinding};
use super::inspection::ServerInspection;
use crate::client::{ClientRemote, ProfileEdit, ProfileFix, ProfileRule, remotes};
use crate::pki::{PkiCommands, append_crl, make_crl_by_hand};
use crate::server::VpnServer;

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

    /// Returns the command that runs easy-rsa on the server's PKI.
    pub(super) fn easyrsa(&self) -> String {
        let ServerInspection { easy_rsa, pki, pki_owner, .. } = self.inspection;
        easy_rsa.clone().unwrap_or_else(|| {
            PkiCommands::with_owner(pki.clone(), *pki_owner).call_from_anywhere()
        })
    }

    /// Returns the server's PKI if the commands of easy-rsa 3 are known to fail there.
    fn pki_with_other_layout(&self) -> Option<&Path> {
        self.inspection.pki.as_deref().filter(|_| self.inspection.has_other_pki_layout)
    }

    /// Returns the remedy that renews the server's certificate, which is `leaf`.
    pub(super) fn renewal_remedy(&self, leaf: &Certificate) -> String {
        if let Some(pki) = self.pki_with_other_layout() {
            return format!(
                "issue a new server certificate with the same name, using the tools of the PKI in \
                 {}, give it to the server, and restart the server",
                pki.display()
            );
        }
        let name = self.inspection.name_in_pki.clone().or_else(|| leaf.common_name());
        let name = name.unwrap_or_default();
        let renew = format!("{} renew {} nopass", self.easyrsa(), shell::word(&name));
        match self.install_commands(&name) {
            Some(install) => format!("run `{renew}{install}`, and restart the server"),
            None => format!("run `{renew}`, give the server the new files, and restart it"),
        }
    }

    /// Returns the commands that copy the PKI's files for `name` to the server, each after `&&`;
    /// `None` if that could overwrite anything else. easy-rsa before 3.1.1 also replaces the key.
    fn install_commands(&self, name: &str) -> Option<String> {
        let pki = self.inspection.pki.as_ref()?;
        let certificate = self.server.cert.as_ref()?.value.file()?;
        let [key] = self.server.secret_files.as_slice() else { return None };
        let is_key_file = key.extension().is_some_and(|extension| extension == "key");
        if !is_key_file || key == certificate || self.certificates.as_ref()?.len() > 1 {
            return None;
        }

        let mut commands = String::new();
        for (from, to) in [
            (pki.join(format!("issued/{name}.crt")), certificate),
            (pki.join(format!("private/{name}.key")), key.as_path()),
        ] {
            if !is_same_file(&from, to) {
                commands += &format!(" && cp {} {}", shell::path(&from), shell::path(to));
            }
        }
        Some(commands)
    }

    /// Returns the remedy that gives the server a new CRL from its PKI.
    pub(super) fn new_crl_remedy(&self) -> String {
        let action = match (self.pki_with_other_layout(), self.server.crl_file()) {
            (Some(pki), Some(file)) => format!(
                "{}, and put it into {} with mode 644, keeping any CRLs of other CAs there",
                make_crl_by_hand(pki),
                file.display()
            ),
            (Some(pki), None) => format!("{}, and give it to the server", make_crl_by_hand(pki)),
            (None, _) => format!("run {}", self.new_crl_commands()),
        };
        match &self.inspection.missing_rows {
            Some(missing) => missing.warn_before(&action),
            None => action,
        }
    }

    fn new_crl_commands(&self) -> String {
        let made =
            self.inspection.pki.as_deref().unwrap_or_else(|| Path::new("pki")).join("crl.pem");
        let make = format!("{} --days=3650 gen-crl", self.easyrsa());
        let from = shell::path(&made);
        match self.server.crl_file() {
            Some(file) if is_same_file(file, &made) => {
                format!("`{make} && chmod 644 {from}`")
            }
            Some(file) if self.has_crls_of_several_cas() => {
                format!("`{make} && {}`", append_crl(&from, file))
            }
            Some(file) => format!("`{make} && install -m 644 {from} {}`", shell::path(file)),
            None => format!("`{make}`, and give the server the new CRL"),
        }
    }

    /// Returns `true` if the server has the CRLs of two or more CAs besides jeton's.
    fn has_crls_of_several_cas(&self) -> bool {
        let others: Vec<_> = self.crls.iter().filter(|crl| !is_jeton_crl(crl)).collect();
        others.iter().any(|crl| others.iter().any(|other| are_from_different_cas(crl, other)))
    }
}

/// Many CAs have the name `Easy-RSA CA`, and a CRL of easy-rsa 2 names no key.
fn are_from_different_cas(left: &Crl, right: &Crl) -> bool {
    let keys = left.authority_key_id().zip(right.authority_key_id());
    !name::is_equivalent(left.issuer(), right.issuer())
        || keys.is_some_and(|(left, right)| left != right)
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
