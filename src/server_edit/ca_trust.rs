//! Plans the certificates that the `ca` files of the servers and jeton's `ca.crt` have to gain, so
//! that servers and new profiles trust each other: `jeton ca trust`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::text::encoding;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, name};
use jeton_openvpn::pki::{
    PkiSearch, ca_certificate_file, certificates_at, has_index, read_certificates,
};
use jeton_openvpn::server::{PemSource, VpnServer};
use jeton_redeem::ca::CaError;

use super::ca_bundle::{BundleChange, BundleError, with_ca};
use super::ca_trust_check::TrustScope;
use super::server_file::ServerFile;
use crate::host::config_block::SecretText;
use crate::init::authority::files::{AuthorityFiles, trusted_target};

/// The changes to all files. Making a plan changes nothing.
#[derive(Default)]
pub(crate) struct TrustPlan {
    pub(crate) edits: Vec<CaFileEdit>,
    /// The servers whose own certificate leads to no CA that jeton has found.
    pub(crate) unverifiable: Vec<PathBuf>,
    /// The PKIs whose CRLs the servers need at once, or they would admit revoked certificates.
    pub(crate) crl_pkis: BTreeSet<PathBuf>,
    /// Whether the devices from jeton lead to the root that the servers are to trust.
    pub(crate) is_for_own_root: bool,
}

/// The changes to one file.
pub(crate) struct CaFileEdit {
    pub(crate) before: ServerFile,
    text: SecretText,
    /// The name of each CA that the file gains.
    pub(crate) changes: Vec<(String, BundleChange)>,
    /// The configurations of the servers that read the file; empty for jeton's `ca.crt`.
    pub(crate) servers: Vec<PathBuf>,
}

impl TrustPlan {
    pub(crate) fn for_own_ca(
        own: &AuthorityFiles,
        scope: &TrustScope<'_>,
    ) -> Result<Self, Failure> {
        let certificates = Certificate::all_in(&own.chain()?.to_pem()?).unwrap_or_default();
        let chain = chain_of_first(&certificates, &own.certificate, scope.now)?;
        Self::new(&chain, scope)
    }

    /// Plans for the CA in `file`.
    pub(crate) fn for_root(file: &Path, mut scope: TrustScope<'_>) -> Result<Self, Failure> {
        let file = if file.is_dir() { ca_certificate_file(file) } else { file.to_owned() };
        scope.pkis.push(durable::parent(&file).to_owned());
        let unreadable = Failure::cannot("read", &file, "name the certificate of a CA");
        let bytes = input::bytes(&file, input::KEY_MAX);
        let bytes = bytes.and_then(|bytes| Ok(encoding::to_utf8(&bytes)?)).map_err(unreadable)?;
        let certificates = match Certificate::from_der(&bytes) {
            Ok(only) => vec![only],
            Err(_) => Certificate::parse_pem(&bytes).collect::<Result<_, _>>().unwrap_or_default(),
        };
        let chain = chain_of_first(&certificates, &file, scope.now)?;
        for other in certificates.iter().filter(|it| !chain.contains(it)) {
            check_is_trusted(other, &file, scope.servers)?;
        }
        Self::new(&chain, &scope)
    }

    fn new(chain: &[Certificate], scope: &TrustScope<'_>) -> Result<Self, Failure> {
        let mut plan = Self::default();
        for server in scope.servers {
            plan.add_server(server, chain, scope)?;
        }
        if let Some(own) = scope.own {
            plan.add_own(own, chain, scope)?;
        }

        for edit in &plan.edits {
            let [old, new] = [edit.before.text(), &edit.text]
                .map(|text| Certificate::parse_pem(text).flatten().collect::<Vec<_>>());
            if edit.servers.is_empty() {
                scope.check_profiles(&old, &new)?;
            }
            for server in scope.servers.iter().filter(|it| edit.servers.contains(&it.file)) {
                plan.crl_pkis.extend(scope.check_server(server, &old, &new)?);
            }
        }
        Ok(plan)
    }

    fn add_own(
        &mut self,
        own: &Path,
        chain: &[Certificate],
        scope: &TrustScope<'_>,
    ) -> Result<(), Failure> {
        let present = read_certificates(own);
        let own_chain = present.first().and_then(|ca| ca.chain(&[], &present, scope.now).ok());
        let own_root = own_chain.and_then(|mut cas| cas.pop());
        self.is_for_own_root =
            own_root.is_some_and(|root| chain.iter().any(|ca| is_same_ca(root, ca)));

        // Profiles contain this file, so it gets the renewal of a CA that it has.
        let mut needed = chain.to_vec();
        needed.retain(|ca| present.iter().any(|old| is_same_ca(old, ca)));
        for server in scope.servers {
            match cas_of(server, &present, scope.now) {
                Some(cas) => needed.extend(cas),
                None => self.unverifiable.push(server.file.clone()),
            }
        }
        self.add_file(own, &needed, None, scope)
    }

    fn add_server(
        &mut self,
        server: &VpnServer,
        chain: &[Certificate],
        scope: &TrustScope<'_>,
    ) -> Result<(), Failure> {
        let in_ca = certificates_at(server.ca.as_ref());
        let search = PkiSearch::new(server);
        let mut needed = chain.to_vec();
        // `setup` may have put the certificate into `capath`, but an older one in `ca` would hide it.
        needed.retain(|ca| {
            in_ca.iter().any(|old| is_same_ca(old, ca)) || !search.trusted_cas().contains(ca)
        });

        let (cause, step) = match server.ca.as_ref().map(|line| (&line.value, &line.place)) {
            Some((PemSource::File(file), _)) => {
                server.check_reach(file)?;
                return self.add_file(file, &needed, Some(server), scope);
            }
            _ if needed.iter().all(|ca| in_ca.contains(ca)) => return Ok(()),
            Some((PemSource::Inline(_), place)) => (
                format!("the server's `ca` at {place} is inline"),
                "move that block's certificates",
            ),
            None if server.pkcs12.is_some() => (
                format!("{} takes its CAs from `pkcs12`", server.file.display()),
                "extract them with `openssl pkcs12 -cacerts -nokeys`",
            ),
            None => {
                (format!("{} has no `ca`", server.file.display()), "put the CAs of your clients")
            }
        };
        let hint = format!("{step} into a file, name it with `ca FILE`, and run this again");
        Err(Failure::say(cause, hint))
    }

    /// Adds the edit that gives `file` the `needed` CAs. `server` is `None` for jeton's `ca.crt`.
    fn add_file(
        &mut self,
        file: &Path,
        needed: &[Certificate],
        server: Option<&VpnServer>,
        scope: &TrustScope<'_>,
    ) -> Result<(), Failure> {
        let before = ServerFile::read(&trusted_target(file)?)?;
        let servers = Vec::from_iter(server.map(|server| server.file.clone()));
        let mut edit = CaFileEdit { text: before.text().clone(), before, changes: vec![], servers };
        if let Some(at) = self.edits.iter().position(|it| it.before.path() == edit.before.path()) {
            let earlier = self.edits.remove(at);
            edit = CaFileEdit { servers: [earlier.servers, edit.servers].concat(), ..earlier };
        }

        for ca in needed {
            if let Some((text, change)) =
                with_ca(&edit.text, ca).map_err(|error| explain(&error, file, ca, server, scope))?
            {
                edit.text = text;
                edit.changes.push((ca.label(), change));
            }
        }
        if edit.changes.is_empty() {
            return Ok(());
        }
        check_outside_pki(edit.before.path(), server)?;
        self.edits.push(edit);
        Ok(())
    }
}

impl CaFileEdit {
    /// Saves a copy, and changes the file. Returns the file as it is then.
    pub(crate) fn carry_out(&self) -> Result<ServerFile, Failure> {
        self.before.keep_copy()?;
        self.before.replace(self.text.clone())
    }
}

fn is_same_ca(left: &Certificate, right: &Certificate) -> bool {
    name::is_equivalent(left.subject(), right.subject()) && left.has_same_key(right)
}

/// Returns the first of the `certificates` in `file`, and the CAs above it up to a root.
fn chain_of_first(
    certificates: &[Certificate],
    file: &Path,
    now: UnixSeconds,
) -> Result<Vec<Certificate>, Failure> {
    let first = certificates.first().ok_or_else(|| CaError::NoCertificate(file.to_owned()))?;
    if !first.is_ca() {
        let cause = format!("{} in {} is not a CA", first.label(), file.display());
        return Err(Failure::say(cause, "name the certificate of a root CA, such as pki/ca.crt"));
    }
    let chain = first.chain(&[], certificates, now);
    let chain = chain.map_err(|_| CaError::Incomplete(file.to_owned()))?;
    if let Some(ca) = chain.iter().find(|ca| ca.not_after() <= now) {
        let cause =
            format!("the CA {} in {} expired at {}", ca.label(), file.display(), ca.not_after());
        return Err(Failure::say(cause, "renew it first: see \"Renew the root CA\" in the manual"));
    }
    Ok(chain.into_iter().cloned().collect())
}

/// Fails unless all `servers` already trust `other`, which is in `file` but outside the chain that is
/// added. Adding it as well could trust a CA that the administrator does not know to be there.
fn check_is_trusted(
    other: &Certificate,
    file: &Path,
    servers: &[VpnServer],
) -> Result<(), Failure> {
    let covers = |ca: &Certificate| is_same_ca(ca, other) && other.not_after() <= ca.not_after();
    if servers.iter().all(|server| PkiSearch::new(server).trusted_cas().iter().any(covers)) {
        return Ok(());
    }
    Err(Failure::say(
        format!(
            "{} also contains {}, which is not in the chain of its first certificate",
            file.display(),
            other.label()
        ),
        "put each root CA into a file of its own, and run this for each file that you trust",
    ))
}

/// Returns the CAs with which a client verifies `server`. They are in the server's `ca`, or among
/// those that profiles `have` already; otherwise the result is `None`.
fn cas_of(server: &VpnServer, have: &[Certificate], now: UnixSeconds) -> Option<Vec<Certificate>> {
    let in_ca = certificates_at(server.ca.as_ref());
    let mut sent = certificates_at(server.cert.as_ref());
    // jeton does not open a `pkcs12` file, so any of the CAs may have signed its certificate.
    let Some(leaf) = sent.first().cloned() else { return Some(in_ca) };
    sent.extend(certificates_at(server.extra_certs.as_ref()));
    sent.extend_from_slice(&in_ca);

    let known = [in_ca.as_slice(), have].concat();
    let chain = leaf.chain(&sent, &known, now).ok()?;
    Some(chain.into_iter().filter(|ca| in_ca.contains(ca)).cloned().collect())
}

/// Fails if the canonical `file` belongs to a PKI, whose tools expect only their own CA in it.
fn check_outside_pki(file: &Path, server: Option<&VpnServer>) -> Result<(), Failure> {
    // OpenSSL's own layout has the certificate in `certs`, below the index.
    let mut dirs = file.ancestors().skip(1).take(2);
    let Some(pki) = dirs.find(|dir| has_index(dir)) else { return Ok(()) };
    let cause = format!("{} is inside the PKI in {}", file.display(), pki.display());
    let Some(server) = server else {
        return Err(Failure::say(cause, "name the directory of jeton's own CA with --dir DIR"));
    };

    // The server's own directory may be a PKI, too.
    let home = durable::parent(&server.file);
    let is_own_copy = home.canonicalize().is_ok_and(|home| home == durable::parent(file));
    if is_own_copy && file != ca_certificate_file(pki) {
        return Ok(());
    }
    let hint = format!(
        "copy it to {}, name that copy with `ca` in {}, and run this again",
        home.join("trusted-cas.crt").display(),
        server.file.display()
    );
    Err(Failure::say(cause, hint))
}

fn explain(
    error: &BundleError,
    file: &Path,
    ca: &Certificate,
    server: Option<&VpnServer>,
    scope: &TrustScope<'_>,
) -> Failure {
    let file = file.display();
    match error {
        BundleError::Unreadable => Failure::say(
            format!("{file} has a damaged certificate, or none in PEM"),
            "repair that file, and run this again",
        ),
        BundleError::SameName => {
            let effects =
                server.map(|server| scope.without_namesake(server, ca)).unwrap_or_default();
            let removal = match effects.locked_out_names() {
                names if names.is_empty() => "if nobody needs it".to_owned(),
                names => format!("if these no longer need access: {names}"),
            };
            Failure::say(
                format!("{file} already has a CA named {} with another key", ca.label()),
                format!(
                    "OpenVPN does not start with two CAs of one name. Create the new CA under \
                     another name, or remove the other CA {removal}"
                ),
            )
        }
    }
}
