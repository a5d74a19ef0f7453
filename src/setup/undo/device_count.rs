//! Counts the devices with certificates of jeton's CA, whether or not the service runs.

use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::raft::LedgerCopy;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::AdminClient;
use crate::client::query::DownloadFilter;

/// How long the service and its files can hold up the removal of a package.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The most levels of directories in a ledger.
const DEPTH_MAX: usize = 4;

/// The devices whose certificates have not expired.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct DeviceCount {
    pub(super) valid: usize,
    pub(super) revoked: usize,
}

impl DeviceCount {
    /// Says that valid devices can do what `valid_can` says, and that revoked ones can connect again on
    /// `condition`, which is empty or begins with a blank. Returns an empty text if there are no devices.
    pub(super) fn describe(self, valid_can: &str, condition: &str) -> String {
        let Self { valid, revoked } = self;
        let mut parts = Vec::new();
        if valid > 0 {
            parts.push(format!("{} can {valid_can}", counted(valid, "device")));
        }
        if revoked > 0 {
            let devices = counted(revoked, "revoked device");
            parts.push(format!("{devices} can connect again{condition}"));
        }
        parts.join(", and ")
    }

    fn add(&mut self, user: &UserName, revoked_at: Option<UnixSeconds>) {
        match revoked_at {
            _ if user.is_doctor() => {}
            Some(_) => self.revoked += 1,
            None => self.valid += 1,
        }
    }
}

/// Asks the service, or else reads its ledger. Returns `None` if neither works in time.
pub(super) fn read(config: &Config, passphrase: &PassphraseArgs) -> Option<DeviceCount> {
    let client = AdminClient::open(config, None, passphrase).ok();
    let ledger = config.service_user().ok().map(|_| config.ledger.dir.clone());

    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let count = client.as_ref().and_then(from_service).or_else(|| from_ledger(&ledger?));
        // The receiver is gone after the timeout.
        let _ = sender.send(count);
    });
    receiver.recv_timeout(TIMEOUT).ok()?
}

fn from_service(client: &AdminClient) -> Option<DeviceCount> {
    let mut count = DeviceCount::default();
    for page in client.downloads(&DownloadFilter { ended: true, ..DownloadFilter::default() }) {
        for device in page.ok()?.downloads {
            count.add(&device.user, device.ended_at);
        }
    }
    Some(count)
}

fn from_ledger(dir: &Path) -> Option<DeviceCount> {
    if !has_no_links(dir, DEPTH_MAX) {
        return None;
    }
    let copy = LedgerCopy::read(dir).ok()?;
    let now = SystemClock.now();

    let mut count = DeviceCount::default();
    for device in copy.state().downloads().iter().filter(|device| device.not_after > now) {
        count.add(&device.user, device.ended_at);
    }
    Some(count)
}

/// The service can write below `dir`, so root follows no symbolic link there.
fn has_no_links(dir: &Path, depth: usize) -> bool {
    let Ok(entries) = fs::read_dir(dir) else { return false };
    entries.flatten().all(|entry| match entry.file_type() {
        Ok(kind) if kind.is_dir() => depth > 0 && has_no_links(&entry.path(), depth - 1),
        Ok(kind) => !kind.is_symlink(),
        Err(_) => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::{Machine, NOW};

    #[test]
    fn counts_each_device_but_those_of_doctor() {
        let mira = UserName::new("mira").unwrap();
        let mut count = DeviceCount::default();
        for (user, revoked_at) in
            [(&mira, None), (&mira, None), (&mira, Some(NOW)), (&UserName::doctor(), None)]
        {
            count.add(user, revoked_at);
        }
        assert_eq!(count, DeviceCount { valid: 2, revoked: 1 });
    }

    #[test]
    fn names_no_count_of_zero() {
        let text =
            |valid, revoked| DeviceCount { valid, revoked }.describe("still connect", " if so");
        assert_eq!(text(0, 0), "");
        assert_eq!(text(2, 0), "2 devices can still connect");
        assert_eq!(text(0, 1), "1 revoked device can connect again if so");
    }

    #[test]
    fn reads_no_ledger_with_a_link_or_too_many_levels() {
        let machine = Machine::new();
        crate::recovery::ledger::create(&machine.path("ledger"), SystemClock.now()).unwrap();
        let is_read = || from_ledger(&machine.path("ledger")).is_some();
        machine.create_dir("ledger/1/2/3/4");
        assert!(is_read());

        machine.link("ledger/1/2/link", "3");
        assert!(!is_read());
        machine.remove("ledger/1/2/link");
        machine.create_dir("ledger/1/2/3/4/5");
        assert!(!is_read());
    }
}
