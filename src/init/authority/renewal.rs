//! Puts a new certificate of a CA in place.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_redeem::ca::{self, CaError, CertificateChain};

use super::files::AuthorityFiles;
use super::parent::Parent;

/// Has `parent`, or a root itself, sign a certificate in place of `old`. Returns the new chain, and
/// the file in which the old chain is kept.
pub(crate) fn renew(
    files: &AuthorityFiles,
    old: &CertificateChain,
    parent: Option<&Parent>,
    passphrase: &Passphrase,
    now: UnixSeconds,
    until: UnixSeconds,
) -> Result<(CertificateChain, PathBuf), Failure> {
    // Otherwise a client's certificate in that file would come back as the certificate of a CA.
    if !old.own().is_ca() {
        return Err(CaError::NotAnAuthority(files.certificate.clone()).into());
    }

    let new = if let Some(parent) = parent {
        parent.complete(&ca::renew(old, &parent.authority, now, until)?)?
    } else if old.is_root() {
        // A root can renew itself after its end, too.
        let authority = files.open(&files.certificate, passphrase, old.validity().0)?;
        ca::renew(old, &authority, now, until)?
    } else {
        return Err(Failure::say(
            format!("{} was issued by another CA, {}", old.name(), old.issuer()),
            "name its PKI with --parent, or create a request for it with --request",
        ));
    };

    let new = old.renewed(&new, &files.certificate)?;
    let end = new.validity().1;
    if end <= old.validity().1 {
        let hint = if end < until {
            "the parent CA expires then, so renew the parent first"
        } else {
            "choose more --days"
        };
        let what = format!("a new certificate would expire at {end}, no later than the old one");
        return Err(Failure::say(what, hint));
    }

    let kept = files.renew(old, &new)?;
    Ok((new, kept))
}

/// Writes a request for a new certificate in place of `old`, and returns its path.
pub(crate) fn request(
    files: &AuthorityFiles,
    old: &CertificateChain,
    passphrase: &Passphrase,
) -> Result<PathBuf, Failure> {
    let passphrase = passphrase.opening(&files.key).map_err(CaError::from)?;
    let request = ca::request_renewal(old, &files.key, passphrase.as_str())?;
    if !old.owns_request(request.as_bytes()) {
        let certificate = files.certificate.clone();
        return Err(CaError::OtherKey { key: files.key.clone(), certificate }.into());
    }
    files.write_request(old, &request)
}

/// Installs the certificates in `answers`, which answer a request. Returns what to do next.
pub(crate) fn install(
    files: &AuthorityFiles,
    answers: &[PathBuf],
    passphrase: &Passphrase,
    now: UnixSeconds,
) -> Result<String, Failure> {
    let mut pem = String::new();
    for path in answers {
        pem.push_str(&ca::read_pem(path)?);
        pem.push('\n');
    }
    let answer = answers.first().map_or(files.certificate.as_path(), PathBuf::as_path);
    files.open(answer, passphrase, now)?;

    let Some(old) = files.existing()? else {
        let chain = CertificateChain::parse(pem.as_bytes(), answer)?;
        files.install(&chain)?;
        files.remove_request(&chain);
        return files.next_steps();
    };

    let kept = files.renew(&old, &old.renewed(&pem, answer)?)?;
    files.remove_request(&old);
    Ok(next_steps(files, &old, &kept))
}

/// Returns what to do after a renewal. The old certificates are in `kept`.
pub(crate) fn next_steps(files: &AuthorityFiles, old: &CertificateChain, kept: &Path) -> String {
    let server = if old.is_root() {
        format!("Give the VPN server the new certificate: {}\n", files.trust_command())
    } else {
        "If the VPN server has jeton's `capath` line, run `jeton setup` to give it the new certificate.\n"
            .to_owned()
    };
    format!(
        "{server}The old certificate is in {}.\n\
         Reload jeton: systemctl reload jeton, or kill -HUP. In a cluster, then run `jeton setup` on \
         each other node.",
        kept.display()
    )
}
