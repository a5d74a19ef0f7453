//! The profiles that a lost phone may hold besides the revoked one.

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::ways_in::Verdict::{Out, Unchecked};
use jeton_ledger::{
    BasisDigest, Command, DeviceId, DeviceRef, DownloadId, DownloadRule, ProfileBasis,
    ProfileChange,
};
use jeton_openvpn::findings::TrustedRoots;
use serde_json::json;

use super::scene::Scene;
use crate::access::decide::cases::Judged;
use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::node_verdict::NodeVerdict;
use crate::people::test_support::{day, user};

/// Gives olga a further device a day later, which may renew her first one.
fn add_device(scene: &mut Scene, renews: bool) -> DownloadId {
    scene.office.now = scene.office.now.plus(86_400);
    let link = scene.office.link("olga", renews.then_some(DeviceRef::Jeton(scene.olgas_device)));
    scene.office.download(link, 100)
}

fn revoke(scene: &mut Scene, id: DownloadId) -> Judged {
    let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
    scene.office.apply(Command::EndDownloads(rule));
    Judged::Device(user("olga"), DeviceId::Jeton(id))
}

fn listed(scene: &Scene, judged: Judged) -> Vec<String> {
    Vec::from_iter(scene.cases(&[judged])[0].reasons.older_profiles())
}

#[test]
fn only_an_older_profile_that_is_replaced_or_outdated_changes_the_verdict() {
    let outdated = Some(ProfileChange::Address);
    for (renews, change, revokes_newer, verdict) in [
        (false, None, true, Out),
        (true, None, true, Unchecked),
        (false, outdated, true, Unchecked),
        // Revoking the replaced device is the end of a renewal.
        (true, outdated, false, Out),
        // The other device is outdated, but newer.
        (false, outdated, false, Out),
    ] {
        let mut scene = Scene::new();
        let (first, second) = (scene.olgas_device, add_device(&mut scene, renews));
        scene.office.change = change;
        let judged = revoke(&mut scene, if revokes_newer { second } else { first });

        let case = format!("{renews} {change:?} {revokes_newer}");
        assert_eq!(scene.verdict(judged.clone()).verdict, verdict, "{case}");
        let older = (verdict == Unchecked).then(|| DeviceId::Jeton(first).name(&user("olga")));
        assert_eq!(listed(&scene, judged), Vec::from_iter(older), "{case}");
        assert_eq!(scene.problems(), [], "{case}");
    }
}

#[test]
fn a_replaced_profile_is_out_and_its_verdict_names_the_successor_while_that_works() {
    let mut scene = Scene::new();
    let (first, second) = (scene.olgas_device, add_device(&mut scene, true));
    let [old, new] = [first, second].map(|id| id.common_name(&user("olga")));
    let judged = revoke(&mut scene, first);
    let stays =
        format!("; the successor {new} stays valid, so revoke it too if the device is lost");

    let verdict = scene.verdict(judged.clone());
    assert_eq!((verdict.verdict, verdict.doubts, verdict.steps), (Out, vec![], vec![]));
    assert_eq!(verdict.summary, format!("the device {old} is out{stays}"));
    let by_link = NewRevocation::token(first.token.nonce, None).with_downloads();
    assert!(scene.verdict(Judged::Revocation(by_link)).summary.ends_with(&stays));

    revoke(&mut scene, second);
    assert_eq!(scene.verdict(judged).summary, format!("the device {old} is out"));
}

#[test]
fn the_older_profile_is_listed_with_its_label_and_last_connection_until_it_is_revoked() {
    let mut scene = Scene::new();
    let name = DeviceId::Jeton(scene.olgas_device).name(&user("olga"));
    scene.office.connect(&[&name]);
    scene.office.connect(&[]);
    let second = add_device(&mut scene, true);
    let judged = revoke(&mut scene, second);

    let [doubt] = scene.verdict(judged.clone()).doubts.try_into().unwrap();
    for part in ["\"phone\"", &day(0).to_string(), &format!("`jeton device revoke {name}`")] {
        assert!(doubt.contains(part), "{doubt}");
    }
    let by_link = NewRevocation::token(second.token.nonce, None).with_downloads();
    assert_eq!(listed(&scene, Judged::Revocation(by_link)), [name]);

    scene.revoke_olgas_device();
    assert_eq!(scene.verdict(judged).verdict, Out);
}

#[test]
fn an_older_profile_is_listed_only_while_a_server_trusts_its_root() {
    for (trusted, is_listed) in [(["old", "new"].as_slice(), true), (&["new"], false)] {
        let mut scene = Scene::new();
        let keys = trusted.iter().copied().map(Into::into).collect();
        scene.facts.servers[0].roots = Some(TrustedRoots { keys, since: day(0) });
        let mut issue_under = |root: &str, renewed: Option<DownloadId>| {
            let roots = vec![BasisDigest::new([root])];
            scene.office.basis = Some(ProfileBasis { roots, ..ProfileBasis::default() }.into());
            let link = scene.office.link("olga", renewed.map(DeviceRef::Jeton));
            scene.office.download(link, 100)
        };
        let older = issue_under("old", None);
        let newer = issue_under("new", Some(older));

        let judged = revoke(&mut scene, newer);
        let expected = is_listed.then(|| DeviceId::Jeton(older).name(&user("olga")));
        assert_eq!(listed(&scene, judged), Vec::from_iter(expected), "{trusted:?}");
    }
}

#[test]
fn a_node_without_a_server_lists_what_the_node_with_one_finds() {
    let mut scene = Scene::new();
    let name = DeviceId::Jeton(scene.olgas_device).name(&user("olga"));
    let second = add_device(&mut scene, true);
    let judged = [revoke(&mut scene, second)];
    let commands = CommandLines::default();
    let sent = json!(NodeVerdict::new(scene.cases(&judged).remove(0), &commands));

    scene.is_relayed = true;
    let mut case = scene.cases(&judged).remove(0);
    assert!(case.reasons.older_profiles().is_empty());
    case.add_nodes(&[("vpn:7443", &serde_json::from_value(sent).unwrap())], &[], &commands);
    assert_eq!(case.reasons.older_profiles(), [name].into());
}
