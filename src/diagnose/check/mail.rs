//! `[mail]`, as far as it can be checked without a connection.

use jeton_core::problem::{Level, Problem, Topic};
use jeton_service::node::config::Config;

pub(super) fn problems(config: &Config) -> Vec<Problem> {
    let Some(mail) = &config.mail else { return Vec::new() };
    let mut problems: Vec<_> =
        mail.warnings(&config.users()).into_iter().map(Problem::warning).collect();

    // The variable with the password may be set only for the command that mails.
    let names_files = mail.files().next().is_some();
    if names_files
        && let Some(url) = &config.public_url
        && let Err(failure) = config.mailer(url)
    {
        problems.push(Problem::from_failure(Level::Fault, &failure).about(Topic::Section("mail")));
    }
    problems
}
