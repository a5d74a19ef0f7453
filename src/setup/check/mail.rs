//! `[mail]`, as far as it can be checked without a connection.

use crate::config::Config;

/// Returns the fault of the files that `[mail]` names, and the warnings.
pub(super) fn check(config: &Config) -> (Option<String>, Vec<String>) {
    let Some(mail) = &config.mail else { return (None, Vec::new()) };
    // The variable with the password may be set only for the command that mails.
    let has_files = mail.files().next().is_some();
    let opened = config.public_url.as_ref().filter(|_| has_files).map(|url| config.mailer(url));
    let fault = opened.and_then(Result::err);
    (
        fault.map(|fault| format!("[mail]: {}: {}", fault.reason(), fault.hint())),
        mail.warnings(&config.users()),
    )
}
