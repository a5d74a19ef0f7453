//! Verdicts about a person who may still connect under another name.

use jeton_api::json::verdict::StepAction;
use jeton_api::json::ways_in::Verdict::{Out, Unchecked};
use jeton_ledger::{
    AccessChange, Command, DeviceId, DeviceRef, DownloadId, DownloadRule, PkiDevice,
    RegistryChange, RevocationCause, StateVersion,
};

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::people::test_support::{Office, day, user};
use crate::people::{ViewOf, ViewScope, count_unassigned};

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
fn a_successor_under_another_name_is_a_problem_of_its_holder_until_it_is_revoked() {
    let endings: [(Change, &str); 2] = [
        (|_| (), "mira is blocked, but"),
        (
            |scene| {
                scene.change(AccessChange::Unblock(user("mira")));
                scene.set_last_day("mira", day(0).plus(60));
                scene.end_last_day("mira", day(0).plus(60));
            },
            "mira is past the last day of access, but",
        ),
    ];
    for (end, start) in endings {
        let mut scene = Scene::new();
        let new = scene.renew_before_assignment();
        end(&mut scene);
        scene.office.now = day(30);
        let [(about, problem)] = &scene.problems()[..] else { panic!("{:?}", scene.problems()) };
        assert_eq!(*about, Some(user("mira")));
        let named = format!("{start} the device {} has", new.common_name(&user("client2")));
        assert!(problem.cause.starts_with(&named), "{problem}");

        scene.revoke_download(new);
        assert_eq!(scene.problems(), []);
    }
}

#[test]
fn a_certificate_needs_an_owner_while_its_successor_works() {
    let mut scene = Scene::new();
    scene.facts.ignore.clear();
    let old = scene.office.pki("client2", 100, Some(0));
    scene.facts.servers[0].trust.revoke(old.serial);
    assert_eq!(scene.mira().verdict, Out, "it is revoked, and was never renewed");

    let new = scene.renew("client2", DeviceRef::Pki(old));
    assert_eq!(scene.mira().verdict, Unchecked);
    // The certificate expires on day 100, lists would drop it on day 400, and its successor ends last.
    for (today, count) in [(0, 1), (101, 1), (450, 1), (900, 0)] {
        scene.office.now = day(today);
        let (people, office) = (scene.office.view(), &scene.office);
        let steps = scene.mira().steps.into_iter().filter(|step| step.action == StepAction::Assign);
        assert_eq!(steps.count(), count, "day {today}");
        assert_eq!(scene.facts.unassigned_devices(&people).len(), count, "day {today}");
        let pkis = std::slice::from_ref(&office.index);
        assert_eq!(count_unassigned(pkis, &office.state, office.now), count, "day {today}");
    }

    scene.office.now = day(0);
    scene.revoke_download(new);
    assert_eq!(scene.mira().verdict, Out);
}

#[test]
fn a_renewed_certificate_with_an_owner_is_no_doubt_for_other_users() {
    for owner in ["client2", "olga"] {
        let mut scene = Scene::new();
        scene.facts.ignore.clear();
        let old = scene.office.pki("client2", 100, Some(0));
        scene.facts.servers[0].trust.revoke(old.serial);
        scene.renew("client2", DeviceRef::Pki(old.clone()));
        scene.office.assign(&old, owner);
        assert_eq!((scene.mira().verdict, scene.problems()), (Out, vec![]), "{owner}");
    }
}

/// Two certificates are renewed in one minute, and get their owners afterwards. The links are forgotten
/// before the upgrade, which therefore cannot tell which download has replaced which certificate.
#[test]
fn the_devices_under_its_common_name_are_doubted_if_the_upgrade_has_found_no_successor() {
    let mut scene = Scene::new();
    scene.office = Office::with_version(StateVersion::OWNERS);
    let old = ["client1", "client2"].map(|name| scene.office.pki(name, 100, Some(0)));
    let [new, _] = old.clone().map(|it| scene.renew(it.user.as_str(), DeviceRef::Pki(it.clone())));
    for (certificate, owner) in old.iter().zip(["mira", "bert"]) {
        scene.office.assign(certificate, owner);
        scene.facts.servers[0].trust.revoke(certificate.serial);
    }
    for today in 1..=9 {
        scene.office.now = day(today);
        scene.office.issue("olga", 100);
    }
    scene.office.apply(Command::Upgrade(StateVersion::NEWEST));
    assert!(scene.office.state.has_unknown_successor(DeviceId::Pki(old[0].serial)));

    scene.block("mira");
    let (verdict, name) = (scene.mira(), new.common_name(&user("client1")));
    assert_eq!(verdict.verdict, Unchecked);
    assert!(verdict.doubts[0].starts_with(&format!("the device {name} may have")), "{verdict:?}");
    assert_eq!(scene.steps(), [(StepAction::RevokeDevice, name)]);

    scene.revoke_download(new);
    assert_eq!(scene.mira().verdict, Out);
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
