//! Remembers until when new devices got the name of their user as their common name.
//!
//! Those devices keep that name after `profiles.common_name` has changed, and the ledger does not
//! record it. Without this time, their tunnels would seem to have certificates that jeton does not know.

use std::path::Path;

use jeton_core::token::UnixSeconds;

use crate::access::state::{Access, NoteFile};
use crate::wake;

/// What the file contains while devices still get the names of their users.
const STILL: &str = "still\n";

impl Access {
    /// Follows the setting, with a file in the ledger's directory `dir`. Never returns.
    pub(crate) async fn follow_common_names(&self, dir: &Path) {
        let mut file = NoteFile::open(dir.join("plain-names-until"), b"");
        let mut settings = self.machine.watch();
        loop {
            let has_plain_names = settings.borrow_and_update().has_plain_names;
            let text = next_text(
                &String::from_utf8_lossy(&file.saved),
                has_plain_names,
                self.ledger.now(),
            );
            *self.plain_names_until.lock() = text.trim().parse().ok().map(UnixSeconds::new);
            file.save(text.into_bytes()).await;
            wake::next(&mut settings).await;
        }
    }
}

/// Returns what the file has to contain `now`: nothing, [`STILL`], or a time in Unix seconds.
fn next_text(saved: &str, has_plain_names: bool, now: UnixSeconds) -> String {
    if has_plain_names {
        STILL.to_owned()
    } else if saved == STILL {
        format!("{}\n", now.get())
    } else {
        saved.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_the_time_at_which_the_setting_has_changed() {
        for (saved, has_plain_names, expected) in [
            ("", false, ""),
            ("", true, "still\n"),
            ("still\n", false, "900\n"),
            ("700\n", false, "700\n"),
            ("700\n", true, "still\n"),
        ] {
            assert_eq!(next_text(saved, has_plain_names, UnixSeconds::new(900)), expected);
        }
    }
}
