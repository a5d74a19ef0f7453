//! Remembers across restarts which addresses have led to this machine.
//!
//! Silence at an address proves little, because many routers cannot loop a connection back. It is
//! worth a warning only if the same address has answered before.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jeton_access::access::NoteFile;
use jeton_core::text::format_version::NewerFormat;
use serde::{Deserialize, Serialize};

/// The first line of the file. A JSON object follows.
const HEADER: &[u8] = b"jeton answered 1\n";

/// How an address was last seen to lead here.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Sighting {
    /// The address belonged to this machine.
    Own,
    Answered,
}

/// The last sighting of each address that is in use.
pub(super) struct AddressHistory {
    file: NoteFile,
    sightings: BTreeMap<String, Sighting>,
}

impl AddressHistory {
    /// Reads the file at `path`. A missing or damaged file counts as empty.
    pub(super) fn open(path: PathBuf) -> Self {
        let file = NoteFile::open(path, b"");
        let stored =
            file.saved.strip_prefix(HEADER).and_then(|json| serde_json::from_slice(json).ok());
        Self { sightings: stored.unwrap_or_default(), file }
    }

    pub(super) fn get(&self, address: &str) -> Option<Sighting> {
        self.sightings.get(address).copied()
    }

    /// Records a check of all addresses in use, and forgets any other address. Leaves the file of a
    /// newer release as it is.
    pub(super) async fn update(&mut self, checked: Vec<(String, Option<Sighting>)>) {
        let mut sightings = BTreeMap::new();
        for (address, sighting) in checked {
            if let Some(sighting) = sighting.or_else(|| self.get(&address)) {
                sightings.insert(address, sighting);
            }
        }
        if sightings != self.sightings
            && NewerFormat::check(HEADER, &self.file.saved).is_ok()
            && let Ok(json) = serde_json::to_vec(&sightings)
        {
            self.file.save([HEADER, &json].concat()).await;
        }
        self.sightings = sightings;
    }
}

#[cfg(test)]
mod tests {
    use super::Sighting::{Answered, Own};
    use super::*;

    #[tokio::test]
    async fn keeps_the_last_sighting_of_each_address_in_use() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("answered");
        let version_1 = "jeton answered 1\n{\"a\":\"answered\",\"b\":\"own\",\"c\":\"own\"}";
        for (stored, before, after) in [
            (
                version_1,
                [Some(Answered), Some(Own), Some(Own)],
                [Some(Answered), Some(Answered), None],
            ),
            ("damaged", [None; 3], [None, Some(Answered), None]),
            ("jeton answered 2\n", [None; 3], [None; 3]),
        ] {
            std::fs::write(&path, stored).unwrap();
            let mut history = AddressHistory::open(path.clone());
            assert_eq!(["a", "b", "c"].map(|address| history.get(address)), before);

            history.update(vec![("a".into(), None), ("b".into(), Some(Answered))]).await;
            let reopened = AddressHistory::open(path.clone());
            assert_eq!(["a", "b", "c"].map(|address| reopened.get(address)), after);
        }
    }
}
