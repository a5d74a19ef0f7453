//! The step of a plan that names the secrets which the service can read.

use std::path::Path;

use jeton_service::node::config::{Config, ProfilesConfig};

use crate::grant;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::host::wording;

/// Returns the step for the service of `config`. The short plan has it only if it `is_new`, and
/// names jeton's own keys by their purpose.
pub(super) fn describe(config: &Config, is_new: bool) -> Option<PlanStep> {
    let (dirs, files): (Vec<_>, Vec<_>) =
        grant::readable_secrets(config).into_iter().partition(|path| path.is_dir());
    if dirs.is_empty() && files.is_empty() {
        return None;
    }
    let users_keys = dirs.iter().map(|dir| format!("the users' private keys in {}", dir.display()));
    let text = |parts: &[String]| {
        let parts = parts.iter().filter(|part| !part.is_empty()).cloned().chain(users_keys.clone());
        format!("let jeton read these secrets: {}", parts.collect::<Vec<_>>().join(",\n  "))
    };

    let step =
        PlanStep::new(ChangeKind::ShareSecrets, text(&[wording::paths(&files)])).only_in_detail();
    let own: Vec<_> = files.iter().filter_map(|file| purpose(file, config)).collect();
    let others: Vec<_> = files.into_iter().filter(|file| purpose(file, config).is_none()).collect();
    Some(if is_new { step.briefly(text(&[wording::paths(&others), own.join(", ")])) } else { step })
}

/// Returns what `file` is for, if it is one of jeton's own keys.
fn purpose(file: &Path, config: &Config) -> Option<&'static str> {
    let ca_key = match &config.profiles {
        Some(ProfilesConfig::Issue { ca_key, .. }) => ca_key.as_deref(),
        Some(ProfilesConfig::EasyRsa { .. } | ProfilesConfig::Directory { .. }) | None => None,
    };
    let own = [
        (ca_key, "the key of its CA"),
        (config.public.tls_key.as_deref(), "its HTTPS key"),
        (config.admin.signing_key.as_deref(), "a minting key for the admin pages"),
    ];
    own.into_iter().find(|(own, _)| *own == Some(file)).map(|(_, purpose)| purpose)
}
