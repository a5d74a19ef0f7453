//! Finds the configuration file.

use std::path::{Path, PathBuf};

use super::document::Environment;
use super::error::ConfigError;

/// The default paths of the configuration, in the order in which they are tried.
pub const PLACES: [&str; 2] = ["jeton.toml", "/etc/jeton/jeton.toml"];

/// Returns the path of the file to read; `None` if there is none, and the environment is enough.
pub(super) fn find(
    explicit: Option<&Path>,
    environment: &Environment,
) -> Result<Option<PathBuf>, ConfigError> {
    if let Some(named) = explicit {
        return Ok(Some(named.to_owned()));
    }
    if let Some(named) = environment.get("JETON_CONFIG") {
        return Ok(Some(named.into()));
    }
    // A file that may exist but cannot be accessed must be reported and not skipped, so an error
    // counts as "exists".
    let exists = |place: &Path| place.try_exists().unwrap_or(true);
    let found = PLACES.map(PathBuf::from).into_iter().find(|place| exists(place));
    // Serving and minting both need the public URL, unless the cluster supplies it.
    let essential = ["JETON_PUBLIC_URL", "JETON_CLUSTER_PEERS", "JETON_CLUSTER_EPHEMERAL"];
    if found.is_none() && essential.iter().all(|name| environment.get(name).is_none()) {
        return Err(ConfigError::NotFound);
    }
    Ok(found)
}
