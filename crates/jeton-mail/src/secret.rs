//! The password or access token of a login. It is fetched for each connection, because tokens expire.

use std::env;
use std::path::Path;
use std::time::Duration;

use jeton_core::os::input;
use jeton_net::{https_client, trusted_roots};
use rustls::pki_types::CertificateDer;
use serde::Deserialize;
use zeroize::Zeroizing;

use super::error::{MailEffect, MailError, quote};
use super::program;
use super::settings::{OauthClient, PASSWORD_VARIABLE, SecretSource};

/// The most bytes of the answer of a token endpoint.
const ANSWER_LEN_MAX: u64 = 64 << 10;

/// The answer of a token endpoint. Source: RFC 6749, sections 5.1 and 5.2.
#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenAnswer {
    access_token: Option<Zeroizing<String>>,
    error: String,
    error_description: String,
}

impl SecretSource {
    /// Checks what can be checked without a network or a program.
    pub(super) fn check(&self) -> Result<(), MailError> {
        if matches!(self, Self::Command(_)) { Ok(()) } else { stored(self.file()).map(drop) }
    }

    /// Returns the file that holds a secret, if there is one.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::Stored(file) | Self::Client(OauthClient { secret_file: file, .. }) => {
                file.as_deref()
            }
            Self::Command(_) => None,
        }
    }

    /// Returns `true` if a secret comes from the environment.
    pub fn is_variable(&self) -> bool {
        !matches!(self, Self::Command(_)) && self.file().is_none()
    }

    /// Returns the secret. A token endpoint may have a certificate of one of `roots`.
    pub(super) fn fetch(
        &self,
        roots: &[CertificateDer<'_>],
        timeout: Duration,
    ) -> Result<Zeroizing<String>, MailError> {
        match self {
            Self::Stored(file) => stored(file.as_deref()),
            Self::Command(command) => program::token(command, timeout),
            Self::Client(client) => access_token(client, roots, timeout),
        }
    }
}

fn stored(file: Option<&Path>) -> Result<Zeroizing<String>, MailError> {
    let hint = format!(
        "write the password into the first line of `mail.password_file`, which this user must be \
         able to read, or set {PASSWORD_VARIABLE}"
    );
    let secret = match file {
        Some(file) => {
            input::secret(file, input::KEY_MAX).map(|text| first_line(&text)).map_err(|error| {
                MailError::fatal(
                    format!("cannot read the SMTP password in {}: {error}", file.display()),
                    &hint,
                )
            })?
        }
        None => Zeroizing::new(env::var(PASSWORD_VARIABLE).unwrap_or_default()),
    };
    if secret.is_empty() {
        return Err(MailError::fatal("there is no password for `mail.user`", hint));
    }
    Ok(secret)
}

fn first_line(text: &str) -> Zeroizing<String> {
    Zeroizing::new(text.lines().next().unwrap_or_default().to_owned())
}

/// Asks for a token with the client's own credentials. Source: RFC 6749, section 4.4.
fn access_token(
    client: &OauthClient,
    roots: &[CertificateDer<'_>],
    timeout: Duration,
) -> Result<Zeroizing<String>, MailError> {
    let url = &client.token_url;
    let secret = stored(client.secret_file.as_deref())?;
    let agent =
        https_client::config(timeout).tls_config(trusted_roots::with(roots)).build().new_agent();
    let mut form = vec![
        ("grant_type", "client_credentials"),
        ("client_id", client.id.as_str()),
        ("client_secret", secret.as_str()),
    ];
    form.extend(client.scope.as_deref().map(|scope| ("scope", scope)));

    let mut response = agent.post(url).send_form(form).map_err(|error| {
        if let Some(error) = trusted_roots::certificate_error(&error) {
            let what = format!("the certificate of {url} is not trusted ({error})");
            return MailError::fatal(what, trusted_roots::remedy(error, "mail.ca_file"));
        }
        let hint = "check `mail.token_url`, and whether `curl` reaches it from here";
        MailError::new(MailEffect::Unreachable, format!("cannot reach {url}: {error}"), hint)
    })?;

    let status = response.status();
    let answer = response.body_mut().with_config().limit(ANSWER_LEN_MAX).read_json();
    let TokenAnswer { access_token, error, error_description } = answer.unwrap_or_default();
    access_token.filter(|token| status.is_success() && !token.is_empty()).ok_or_else(|| {
        let is_temporary = status.is_server_error() || status.as_u16() == 429;
        let said = quote(&format!("{error} {error_description}"), &[secret.as_str()]);
        MailError::new(
            if is_temporary { MailEffect::Interrupted } else { MailEffect::Fatal },
            format!("{url} gives no access token: it answers {} {said}", status.as_u16()),
            "check `mail.client_id`, `mail.scope`, and the client's secret in `mail.password_file`",
        )
    })
}
