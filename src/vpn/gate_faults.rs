//! Alarms for the files that tell a VPN server which downloads are ended.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

/// Why such files cannot be written, by their paths.
#[derive(Debug, Default)]
pub(crate) struct GateFaults(Mutex<BTreeMap<PathBuf, String>>);

impl GateFaults {
    /// Notes the error of the last attempt to write `path`, or that it had none. Returns `true` if the
    /// attempt before had one.
    pub(crate) fn note(&self, path: &Path, error: Option<&String>) -> bool {
        let mut faults = self.0.lock();
        match error {
            Some(error) => faults.insert(path.to_owned(), error.clone()).is_some(),
            None => faults.remove(path).is_some(),
        }
    }

    pub(crate) fn alarms(&self) -> Vec<String> {
        let alarm = |(path, error): (&PathBuf, _)| {
            format!("cannot write {} for the VPN server: {error}", path.display())
        };
        self.0.lock().iter().map(alarm).collect()
    }
}
