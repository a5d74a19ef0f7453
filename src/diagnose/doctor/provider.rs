//! Whether the sign-in provider answers.

use jeton_service::node::config::Config;

use super::check::{CheckResult, DoctorCheck};
use crate::client::AdminClient;
use crate::diagnose::sign_in;

const NAME: &str = "sign-in";

/// Returns the check of the provider; `None` without `[sign_in]`. It prefers to ask the service,
/// whose files and network may differ from those of this command.
pub(super) fn check(config: &Config, node: Option<&AdminClient>) -> Option<DoctorCheck> {
    let settings = config.sign_in.as_ref()?;
    let (result, asker) = match node {
        Some(node) => (sign_in::ask_service(node, settings), "the service"),
        None if config.admin.signing_key.is_some() => {
            (sign_in::ask_provider(settings), "this machine")
        }
        None => {
            let detail = "only a node with `admin.signing_key` talks to the provider";
            return Some(DoctorCheck::new(CheckResult::NotTested, NAME, detail));
        }
    };
    Some(match result {
        Ok(()) => {
            let detail = format!("{asker} gets the settings and keys of {}", settings.issuer);
            DoctorCheck::new(CheckResult::Ok, NAME, detail)
        }
        Err(failure) => DoctorCheck::from_failure(CheckResult::Fault, NAME, &failure),
    })
}
