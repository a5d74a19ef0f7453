//! Counts the devices with certificates of jeton's CA, whether or not the service runs.

use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::State;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::AdminClient;
use crate::client::query::DownloadFilter;
use crate::setup::ledger_query;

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
    ledger_query::ask(config, passphrase, from_service, from_state)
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

fn from_state(state: &State, now: UnixSeconds) -> DeviceCount {
    let mut count = DeviceCount::default();
    for device in state.downloads().iter().filter(|device| device.not_after > now) {
        count.add(&device.user, device.ended_at);
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::NOW;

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
}
