//! A device is replaced only while its owner has a successor.

use jeton_api::json::renewals::RenewalReason;
use jeton_ledger::{
    Command, DeviceId, DeviceRef, DownloadId, DownloadRule, PkiDevice, RegistryChange,
};

use super::{Office, day, user};
use crate::people::{ViewOf, ViewScope};

impl Office {
    /// Uses a renewal link of `name` for the `old` device, and returns the new device.
    fn renew(&mut self, name: &str, old: &DeviceRef, expiry: u64) -> DownloadId {
        let link = self.link(name, Some(old.clone()));
        self.download(link, expiry)
    }

    fn revoke_download(&mut self, DownloadId { token, number }: DownloadId) {
        self.apply(Command::EndDownloads(DownloadRule::Download { token: token.nonce, number }));
    }

    /// Returns whether the view calls `id` replaced, after checking that the renewal plan and the
    /// ledger agree.
    fn calls_replaced(&mut self, id: DeviceId) -> bool {
        let people = self.view();
        let device = people.devices().find(|device| device.id == id).unwrap();
        let link = self.link(device.user.as_str(), None);
        let needs_link = self.state.needs_renewal_link(&link, id, self.now);
        assert_eq!(needs_link, !device.is_replaced());
        assert_eq!(needs_link, device.needs_renewal(RenewalReason::All));
        device.is_replaced()
    }
}

#[test]
fn a_device_can_be_renewed_again_once_the_device_of_a_stranger_is_revoked() {
    let mut office = Office::new();
    let old = DeviceRef::Jeton(office.issue("anna", 900));
    office.issue("anna", 900);
    // Her second device is from before the renewal, although by only a moment.
    office.now = day(0).plus(5);
    let strangers = office.renew("anna", &old, 900);
    assert!(office.calls_replaced(old.id()));

    office.revoke_download(strangers);
    assert!(!office.calls_replaced(old.id()));
    office.renew("anna", &old, 900);
    assert!(office.calls_replaced(old.id()));
}

#[test]
fn a_later_device_from_an_ordinary_link_replaces_nothing() {
    let mut office = Office::new();
    let laptop = DeviceRef::Jeton(office.issue("yara", 900));
    let strangers = office.renew("yara", &laptop, 900);
    office.revoke_download(strangers);
    office.now = day(1);
    office.issue("yara", 900);
    assert!(!office.calls_replaced(laptop.id()));
}

#[test]
fn a_new_device_says_which_one_it_replaces() {
    let mut office = Office::new();
    let certificate = office.pki("laptop", 900, None);
    office.assign(&certificate, "anna");
    let old = DeviceRef::Pki(PkiDevice { user: user("anna"), ..certificate });
    let second = office.renew("anna", &old, 901);
    office.renew("anna", &DeviceRef::Jeton(second), 902);

    let people = office.view();
    let replaces = people.devices().map(|it| it.replaces.as_ref().map(|old| old.to_string()));
    let laptop = format!("laptop ({})", old.id().name(&user("anna")));
    let expected = [Some(second.common_name(&user("anna"))), Some(laptop), None];
    assert_eq!(Vec::from_iter(replaces), expected);
}

#[test]
fn a_certificate_is_not_replaced_by_the_download_of_a_wrong_owner() {
    let mut office = Office::new();
    office.issue("bert", 900);
    let certificate = office.pki("laptop", 900, None);
    office.assign(&certificate, "anna");
    let annas = PkiDevice { user: user("anna"), ..certificate };
    office.now = day(1);
    office.renew("anna", &DeviceRef::Pki(annas.clone()), 900);
    assert!(office.calls_replaced(DeviceId::Pki(annas.serial)));

    office.assign(&annas, "bert");
    assert!(!office.calls_replaced(DeviceId::Pki(annas.serial)));
}

#[test]
fn a_successor_counts_until_it_expires_and_so_does_its_own_successor() {
    let mut office = Office::new();
    let first = DeviceRef::Jeton(office.issue("anna", 900));
    office.now = day(1);
    let second = office.renew("anna", &first, 900);
    office.now = day(2);
    office.renew("anna", &DeviceRef::Jeton(second), 50);
    office.revoke_download(second);
    for (today, expected) in [(49, true), (50, false)] {
        office.now = day(today);
        assert_eq!(office.calls_replaced(first.id()), expected, "day {today}");
    }
}

#[test]
fn a_successor_from_the_pki_is_not_checked_even_after_a_move_to_issued_certificates() {
    let mut office = Office::new();
    office.issues = false;
    let old = DeviceRef::Pki(office.pki("anna", 100, None));
    let new = office.pki("anna", 900, None);
    let link = office.link("anna", Some(old.clone()));
    office.deliver_by(link, &new);
    assert!(office.calls_replaced(old.id()));
    office.issues = true;
    assert!(office.calls_replaced(old.id()));
}

#[test]
fn the_old_profile_on_a_lost_phone_is_named_although_it_is_no_longer_replaced() {
    let mut office = Office::new();
    let old = DeviceRef::Jeton(office.issue("anna", 800));
    office.now = day(1);
    let lost = office.renew("anna", &old, 900);
    office.revoke_download(lost);

    let people = office.view();
    let anna = people.user(&user("anna")).unwrap();
    assert!(anna.older_profiles(&anna.devices[0]).map(|device| device.id).eq([old.id()]));
}

impl Office {
    /// Renews `old` with a link that has no note, and returns the new device.
    fn renew_unlabeled(&mut self, name: &str, old: &DeviceRef) -> DeviceRef {
        let new = DeviceRef::Jeton(self.renew(name, old, 900));
        self.label(&new, "");
        new
    }

    fn label(&mut self, device: &DeviceRef, label: &str) {
        let (device, label) = (device.clone(), label.parse().unwrap());
        self.register(RegistryChange::SetLabel { device, label });
    }

    fn shown_label(&self, device: &DeviceRef) -> String {
        let people = self.view();
        people.devices().find(|it| it.id == device.id()).unwrap().shown_label().to_string()
    }
}

#[test]
fn a_successor_is_shown_under_the_name_of_its_predecessor_until_it_gets_a_label() {
    let mut office = Office::new();
    let certificate = office.pki("laptop", 900, None);
    office.assign(&certificate, "olga");
    let olgas = PkiDevice { user: user("olga"), ..certificate };
    let second = office.renew_unlabeled("olga", &DeviceRef::Pki(olgas.clone()));
    let third = office.renew_unlabeled("olga", &second);
    assert_eq!([&second, &third].map(|it| office.shown_label(it)), ["laptop"; 2]);

    office.label(&second, "work");
    office.label(&third, "home");
    assert_eq!([&second, &third].map(|it| office.shown_label(it)), ["work", "home"]);
    office.label(&third, "");
    assert_eq!(office.shown_label(&third), "work");

    office.label(&second, "");
    office.assign(&olgas, "bert");
    assert_eq!(office.shown_label(&third), "", "the laptop is not hers after all");
}

#[test]
fn a_last_day_names_the_successors_under_another_name_that_outlast_it() {
    let mut office = Office::new();
    let certificate = office.pki("client2", 100, None);
    let stray = office.renew("client2", &DeviceRef::Pki(certificate.clone()), 900);
    office.assign(&certificate, "hugo");
    office.renew("hugo", &DeviceRef::Pki(PkiDevice { user: user("hugo"), ..certificate }), 900);
    let outlasting = |office: &mut Office, until| {
        let people = office.view_of(ViewScope::Devices, &ViewOf::users([&user("hugo")]));
        people.strays_outlasting(&user("hugo"), day(until))
    };
    assert_eq!(outlasting(&mut office, 50), [stray.common_name(&user("client2"))]);
    assert!(outlasting(&mut office, 900).is_empty(), "it expires in time");

    office.register(RegistryChange::SetLastDay { user: user("client2"), until: Some(day(50)) });
    assert!(outlasting(&mut office, 50).is_empty(), "its own last day ends it");
}
