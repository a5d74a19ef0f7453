//! Verdicts about a person who may still connect under another name.

use jeton_api::json::verdict::StepAction;
use jeton_api::json::ways_in::Verdict::{Out, Unchecked};
use jeton_ledger::{
    Command, DeviceRef, DownloadId, DownloadRule, PkiDevice, RegistryChange, RevocationCause,
};

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::people::test_support::{day, user};
use crate::people::{ViewOf, ViewScope};

impl Scene {
    fn renew(&mut self, name: &str, old: DeviceRef) -> DownloadId {
        let link = self.office.link(name, Some(old));
        self.office.download(link, 900)
    }

    /// Renews `client2`, and then gives that certificate to mira, whose block has ended it.
    fn renew_before_assignment(&mut self) -> DownloadId {
        let certificate = self.office.pki("client2", 100, Some(0));
        let new = self.renew("client2", DeviceRef::Pki(certificate.clone()));
        self.office.assign(&certificate, "mira");
        self.facts.servers[0].trust.revoke(certificate.serial);
        self.request(PkiDevice { user: user("mira"), ..certificate }, RevocationCause::CarriedOut);
        new
    }

    fn revoke_download(&mut self, DownloadId { token, number }: DownloadId) {
        let rule = DownloadRule::Download { token: token.nonce, number };
        self.office.apply(Command::EndDownloads(rule));
    }

    fn set_address(&mut self, name: &str, address: &str) {
        self.office
            .register(RegistryChange::SetEmail { user: user(name), email: address.parse().ok() });
    }

    fn add_user_with_miras_address(&mut self, name: &str) {
        self.set_address("mira", "mira@example.com");
        self.office.issue(name, 100);
        self.set_address(name, "Mira@example.com");
    }

    fn steps(&self) -> Vec<(StepAction, String)> {
        self.mira().steps.into_iter().map(|step| (step.action, step.target.unwrap())).collect()
    }
}

const FORMER_LOGIN: Change = |scene| scene.add_user_with_miras_address("tvale");
const ROUTER: Change = |scene| scene.add_user_with_miras_address("router");

#[test]
fn a_successor_under_another_name_is_named_with_a_step_that_revokes_only_it() {
    let mut scene = Scene::new();
    let second = scene.renew_before_assignment();
    let third = scene.renew("client2", DeviceRef::Jeton(second));
    scene.office.issue("client2", 900);
    for (revoked, left) in [(second, Some(third)), (third, None)] {
        scene.revoke_download(revoked);
        let step = left.map(|id| (StepAction::RevokeDevice, id.common_name(&user("client2"))));
        assert_eq!(scene.mira().verdict, if step.is_some() { Unchecked } else { Out });
        assert_eq!(scene.problems().len(), usize::from(step.is_some()));
        assert_eq!(scene.steps(), Vec::from_iter(step));
    }
}

#[test]
fn a_successor_under_another_name_is_a_doubt_for_as_long_as_it_works() {
    for (today, expected) in [(0, true), (450, true), (900, false)] {
        let mut scene = Scene::new();
        scene.renew_before_assignment();
        scene.office.now = day(today);
        let verdict = scene.mira();
        let is_named = verdict.steps.iter().any(|step| step.action == StepAction::RevokeDevice);
        assert_eq!(is_named, expected, "day {today}: {verdict:?}");
    }
}

#[test]
fn only_one_other_user_with_access_and_the_same_address_is_a_doubt() {
    assert_verdicts(
        |_| Judged::User(user("mira")),
        &[
            (&[FORMER_LOGIN], Unchecked),
            (&[FORMER_LOGIN, ROUTER], Out),
            (&[FORMER_LOGIN, |scene| scene.block("tvale")], Out),
            (&[FORMER_LOGIN, |scene| scene.set_address("tvale", "tess@example.com")], Out),
            // A name without a device or a link cannot connect.
            (&[FORMER_LOGIN, |scene| scene.set_address("idle", "mira@example.com")], Unchecked),
        ],
    );
    assert_eq!(Scene::after(FORMER_LOGIN).steps(), [(StepAction::Block, "tvale".to_owned())]);
}

#[test]
fn a_similar_name_with_the_same_address_is_named_once() {
    let scene = Scene::after(|scene| scene.add_user_with_miras_address("Mira"));
    assert_eq!(scene.mira().doubts.len(), 1);
}

#[test]
fn the_view_of_a_verdict_has_the_users_with_the_same_address() {
    let mut scene = Scene::after(FORMER_LOGIN);
    let people = scene.office.view_of(ViewScope::Everything, &ViewOf::judged(&[user("mira")]));
    assert_eq!(["tvale", "olga"].map(|name| people.user(&user(name)).is_some()), [true, false]);
}
