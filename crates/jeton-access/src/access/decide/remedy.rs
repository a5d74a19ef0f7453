//! The commands that revoke a certificate of the PKI. They work on this machine as printed. Pure.

use std::path::Path;

use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::profile::PkiLayout;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_core::x509::openssl::decimal_serial;
use jeton_ledger::{PkiDevice, PkiSerial};
use jeton_openvpn::findings::{ServerAdmission, ServerPki};
use jeton_openvpn::pki::{UnindexedCertificate, install_crl};
use jeton_openvpn::server::CrlVerify;

use super::facts::{AccessFacts, HeldCertificate, Holdings, PkiRevoking};

/// Sets `openvpn.revoke_in_pki` for one command.
const ALLOW_ONCE: &str = "JETON_OPENVPN_REVOKE_IN_PKI=true";

impl AccessFacts {
    /// Returns the way in by an `unindexed` certificate that the `admitting` servers do not refuse.
    ///
    /// Root puts back only the row of a revoked certificate that a server's CRL has lost. For any other
    /// certificate, the way has no serial number, and the administrator has to add the row.
    pub(super) fn with_index_remedy(
        &self,
        mut cause: String,
        unindexed: &UnindexedCertificate,
        admitting: &[&ServerAdmission],
    ) -> WayIn {
        let serial = unindexed.certificate.serial;
        let mut is_restored = unindexed.was_revoked()
            && admitting.iter().any(|server| server.crl_prerequisite.is_none());
        let mut closing = matches!(self.revoking, PkiRevoking::Running(_));
        match &self.revoking {
            PkiRevoking::Off => is_restored = false,
            PkiRevoking::Silent => {
                is_restored &= !self.is_bound_to_fail(serial, Some(&unindexed.pki), admitting);
            }
            PkiRevoking::Running(obstacles) => {
                if let Some(obstacle) = obstacles.iter().find(|it| it.serials.contains(&serial)) {
                    cause = format!("{cause}: {}", obstacle.cause);
                    is_restored &= obstacle.needs_passphrase;
                    closing = false;
                }
            }
        }
        if !is_restored {
            return WayIn::new(WayInKind::Profile, cause, self.index_remedy(unindexed));
        }

        let revoke = self.commands.line("device revoke", &serial.to_string());
        let way = WayIn::new(WayInKind::PkiCertificate, cause, format!("as root, run `{revoke}`"));
        WayIn {
            closing,
            ..way.of_certificate(serial, &unindexed.certificate.user, &unindexed.older)
        }
    }

    /// Returns how to put a certificate into the index as revoked. jeton then signs the CRL, or
    /// prints the command for that.
    fn index_remedy(&self, unindexed: &UnindexedCertificate) -> String {
        let PkiDevice { serial, user, not_after } = &unindexed.certificate;
        // The index has years before 2050 in two digits. Source: RFC 5280, section 4.1.2.5.
        let digits = not_after.minus(1).to_string().replace(|c: char| !c.is_ascii_digit(), "");
        let expiry = digits.get(if digits.as_str() < "2050" { 2 } else { 0 }..).unwrap_or_default();
        // Root may have added the row meanwhile, and OpenSSL rejects an index that has it twice.
        let index = shell::path(&PkiLayout::new(&unindexed.pki).index());
        format!(
            "as root, run `cut -f4 {index} | grep -qx {serial} || printf 'R\\t{expiry}Z\\t%s\\t{serial}\\tunknown\\t/CN=%s\\n' \
             \"$(date -u +%y%m%d%H%M%SZ)\" {} >> {index} && {}`",
            shell::word(unindexed.older.common_name(user)),
            self.commands.line("device revoke", &serial.to_string())
        )
    }

    /// Returns the way in by a `certificate` that the `admitting` servers do not refuse.
    pub(super) fn with_pki_remedy(
        &self,
        mut cause: String,
        holdings: &Holdings,
        certificate: &HeldCertificate,
        admitting: &[&ServerAdmission],
    ) -> WayIn {
        let serial = certificate.serial;
        let revoke = self.commands.line("device revoke", &serial.to_string());
        let easy_rsa = easy_rsa_command(holdings, certificate, admitting)
            .filter(|_| !self.is_easy_rsa_harmful(&holdings.user, certificate, admitting));
        let prerequisite = admitting.iter().find_map(|server| server.crl_prerequisite.as_ref());

        let mut closing = false;
        // There is none if easy-rsa is the better way, or if `jeton enforce` has been refused.
        let own_command = match &self.revoking {
            PkiRevoking::Off => easy_rsa.is_none().then(|| format!("{ALLOW_ONCE} {revoke}")),
            PkiRevoking::Silent | PkiRevoking::Running(_) if !certificate.is_requested => {
                Some(revoke)
            }
            PkiRevoking::Silent => {
                cause.push_str(", and `jeton enforce` is not running to revoke it");
                Some(revoke)
            }
            PkiRevoking::Running(obstacles) => {
                let obstacle = obstacles.iter().find(|obstacle| obstacle.serials.contains(&serial));
                closing = obstacle.is_none() && prerequisite.is_none();
                if let Some(obstacle) = obstacle {
                    cause = format!("{cause}: {}", obstacle.cause);
                }
                match obstacle {
                    Some(it) if it.needs_approval => {
                        Some(self.commands.line("enforce approve", "--yes"))
                    }
                    Some(it) if !it.needs_passphrase => None,
                    Some(_) | None => Some(revoke),
                }
            }
        };
        // Root never revokes a certificate that is marked as a CA.
        closing &= !certificate.older.is_ca;
        let can_succeed = !self.is_bound_to_fail(serial, certificate.pki.as_deref(), admitting)
            && !certificate.older.is_ca;
        let own_command = own_command.filter(|_| can_succeed);
        let action = match own_command.or(easy_rsa) {
            Some(command) => format!("as root, run `{command}`"),
            None => self.remedy_by_hand(certificate, admitting),
        };

        let remedy = match prerequisite {
            Some(step) if certificate.is_revoked => step.clone(),
            Some(step) => format!("{action}; then {step}"),
            None => action,
        };
        let way = WayIn::new(WayInKind::PkiCertificate, cause, remedy);
        WayIn { closing, ..way.of_certificate(serial, &holdings.user, &certificate.older) }
    }

    /// Returns `true` if a command of jeton would not revoke the certificate with this `serial`,
    /// because one has failed already, because the CA's key is missing, or because root changes only
    /// a PKI of its own.
    fn is_bound_to_fail(
        &self,
        serial: PkiSerial,
        dir: Option<&Path>,
        admitting: &[&ServerAdmission],
    ) -> bool {
        let is_beyond_root = |server: &&ServerAdmission| {
            pki_at(server, dir).is_some_and(|pki| pki.is_of_user || pki.lacks_ca_key)
        };
        self.refused.contains(&serial)
            || (!admitting.is_empty() && admitting.iter().all(is_beyond_root))
    }

    /// Returns the steps by hand, with the precautions for the CRL that they make.
    fn remedy_by_hand(
        &self,
        certificate: &HeldCertificate,
        admitting: &[&ServerAdmission],
    ) -> String {
        let steps = steps_by_hand(certificate, admitting);
        let reads_directory =
            |server: &&ServerAdmission| matches!(server.crl, Some(CrlVerify::Directory(_)));
        let makes_crl = admitting.is_empty() || !admitting.iter().all(reads_directory);
        if !makes_crl {
            return steps;
        }

        let steps = format!(
            "{steps}. Make the CRL valid for years, because OpenVPN refuses everyone once it expires"
        );
        let all_missing = self.pkis().filter_map(|pki| pki.missing_rows.as_ref());
        let in_same_pki = all_missing.filter(|rows| certificate.pki.as_ref() == Some(&rows.pki));
        match in_same_pki.max_by_key(|rows| rows.count) {
            Some(missing) => missing.warn_before(&steps),
            None => steps,
        }
    }

    /// Returns `true` if the command for easy-rsa would undo a revocation, or revoke a server.
    fn is_easy_rsa_harmful(
        &self,
        user: &UserName,
        certificate: &HeldCertificate,
        admitting: &[&ServerAdmission],
    ) -> bool {
        // A server that refuses this certificate counts too, because it may read the PKI's `crl.pem`.
        let dir = certificate.pki.as_deref();
        let undoes_revocation = admitting
            .iter()
            .filter_map(|it| pki_at(it, dir))
            .any(|used| self.pkis().any(|pki| pki.dir == used.dir && pki.missing_rows.is_some()));
        // `easyrsa revoke` takes the name of a file, and a client may have it as its common name.
        let mut server_names = self.servers.iter().flat_map(|server| &server.own_names);
        let own_name = certificate.older.common_name(user);
        let revokes_server = !certificate.is_revoked && server_names.any(|name| name == own_name);
        undoes_revocation || revokes_server
    }

    pub(super) fn pkis(&self) -> impl Iterator<Item = &ServerPki> {
        self.servers.iter().flat_map(|server| server.trust.pkis())
    }
}

/// Returns what `server` knows of the PKI in `dir`. Commands for another PKI would revoke a namesake.
fn pki_at<'a>(server: &'a ServerAdmission, dir: Option<&Path>) -> Option<&'a ServerPki> {
    server.trust.pki(dir?)
}

/// Returns how to revoke `certificate` at the `admitting` servers if no command is known to work.
fn steps_by_hand(certificate: &HeldCertificate, admitting: &[&ServerAdmission]) -> String {
    let serial = certificate.serial;
    let lacks_key = admitting
        .iter()
        .filter_map(|it| pki_at(it, certificate.pki.as_deref()))
        .any(|pki| pki.lacks_ca_key);
    let pki = match &certificate.pki {
        Some(dir) if lacks_key => {
            format!("its PKI on the machine with the CA's key, which is not in {}", dir.display())
        }
        Some(dir) => format!("the PKI in {}", dir.display()),
        None => "its PKI".to_owned(),
    };
    let mut steps = Vec::new();
    if !certificate.is_revoked {
        steps.push(format!("revoke the certificate {serial} with the tools of {pki}"));
    }

    let pki = if certificate.is_revoked { pki } else { "that PKI".to_owned() };
    if admitting.is_empty() {
        steps.push(format!("give a new CRL of {pki} to the VPN server"));
    }
    for server in admitting {
        let step = match &server.crl {
            Some(CrlVerify::File(_)) => {
                format!("install a new CRL of {pki} with `{}`", install_crl(&server.file, "FILE"))
            }
            Some(CrlVerify::Directory(dir)) => {
                let file = dir.join(decimal_serial(serial.as_bytes()));
                format!("create the empty file {}", file.display())
            }
            // The server's `crl_prerequisite` says where that CRL goes.
            Some(CrlVerify::Inline(_)) | None => format!("create a new CRL of {pki}"),
        };
        if !steps.contains(&step) {
            steps.push(step);
        }
    }
    steps.join("; then ")
}

/// Returns the command line for easy-rsa, if it can revoke `certificate` by its common name. That
/// excludes a certificate that was renewed, or whose file has another name.
fn easy_rsa_command(
    holdings: &Holdings,
    certificate: &HeldCertificate,
    admitting: &[&ServerAdmission],
) -> Option<String> {
    let recipes =
        admitting.iter().map(|it| pki_at(it, certificate.pki.as_deref())?.easy_rsa.as_ref());
    let recipes: Vec<_> = recipes.collect::<Option<_>>()?;
    let first = recipes.first()?;
    let mut steps = vec![first.enter.clone()];

    if !certificate.is_revoked {
        let name = certificate.older.common_name(&holdings.user);
        let in_same_pki = holdings.certificates.iter().filter(|held| held.pki == certificate.pki);
        let valid = in_same_pki
            .filter(|held| !held.is_revoked && held.older.common_name(&holdings.user) == name);
        let is_ambiguous =
            valid.count() > 1 || certificate.has_namesake || certificate.older.file_name.is_some();
        if is_ambiguous || !first.issued.contains(name) {
            return None;
        }
        steps.push(format!("{} revoke {}", first.call, shell::word(name)));
    }
    for step in recipes.iter().flat_map(|recipe| &recipe.finish) {
        if !steps.contains(step) {
            steps.push(step.clone());
        }
    }
    Some(steps.join(" && "))
}
