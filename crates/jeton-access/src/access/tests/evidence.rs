//! What the gathering step reads from the profiles, the ledger and the machine.

use std::collections::BTreeSet;

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::ways_in::{PkiQuery, WayInKind};
use jeton_core::profile::{Profile, ProfileError, ProfileSource};
use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{
    AccessChange, DeviceRef, IndexGap, Ledger as _, NodeId, RegistryChange, RevocationCause,
};
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome};
use jeton_redeem::ca::self_signed;
use tokio::time::Instant;

use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::HeldProfile;
use crate::access::gather::machine::{AdmissionSource as _, ServerFiles};
use crate::access::test_support::{Site, add_pki};
use crate::access::{AccessSettings, Judged};
use crate::people::test_support::{Office, day, user};
use crate::people::{ViewOf, ViewScope};

/// Profiles in files. The name of each user says what the profile is like.
#[derive(Debug)]
struct ProfileFiles {
    can_list: bool,
}

impl ProfileSource for ProfileFiles {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        let error = ProfileError::NotFound { user: user("any"), kind: ProfileKind::UserLocked };
        self.can_list.then(Vec::new).ok_or(error)
    }

    fn load(
        &self,
        name: &UserName,
        kind: ProfileKind,
        at: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        let user = name.clone();
        let text = match name.as_str() {
            "valid" => format!("<cert>\n{}</cert>\n", self_signed::create("a", at).unwrap().0),
            "password" => "auth-user-pass\n".to_owned(),
            "revoked" => return Err(ProfileError::CertificateRevoked { user }),
            "expired" => return Err(ProfileError::CertificateExpired { user, at }),
            _ => return Err(ProfileError::NotFound { user, kind }),
        };
        Ok(Profile::new(text.into(), None))
    }
}

#[tokio::test]
async fn reads_which_certificate_all_downloads_of_a_user_share() {
    let access = Site::new().bare_node_with(Box::new(ProfileFiles { can_list: true })).access;
    let people = access.view(ViewScope::Devices, ViewOf::All).await.unwrap();
    for (name, expected) in [
        ("valid", Some("certificate")),
        ("password", Some("opaque")),
        ("revoked", Some("withdrawn")),
        ("expired", Some("withdrawn")),
        ("unknown", None),
    ] {
        let files =
            access.file_evidence(&people, vec![user(name)], &BTreeSet::new()).await.unwrap();
        let found = files.profiles.get(&user(name)).map(|held| match held {
            HeldProfile::Certificate { .. } => "certificate",
            HeldProfile::Opaque => "opaque",
            HeldProfile::Withdrawn => "withdrawn",
        });
        assert_eq!((found, files.facts.can_revoke_downloads), (expected, false), "{name}");
    }
}

#[tokio::test]
async fn a_block_is_recorded_but_open_if_the_profiles_cannot_be_listed() {
    for can_list in [true, false] {
        let node = Site::new().bare_node_with(Box::new(ProfileFiles { can_list }));
        let info = node.block("mira").await;
        assert!(node.access.state().access().blocked().contains(&user("mira")));
        assert_eq!(info.open_ways.iter().any(|way| way.kind == WayInKind::Profile), !can_list);
        assert_eq!((info.known, info.ends_downloads), (Some(!can_list), false));
    }
}

#[tokio::test]
async fn the_facts_contain_all_that_the_machine_shows() {
    let node = Site::new().bare_node();
    let _pki = add_pki(&node, &["mira"]);
    node.files.lock().blind_spots.push("why".to_owned());
    node.files.lock().ca_since = Some(day(1));
    let config_file = Some("/node/jeton.toml".into());
    let settings = AccessSettings { config_file, ..Default::default() };
    node.access.machine.configure(settings.clone());

    let people = node.access.view(ViewScope::Devices, ViewOf::All).await.unwrap();
    let facts = node.access.file_evidence(&people, vec![], &BTreeSet::new()).await.unwrap().facts;
    assert_eq!(facts.blind_spots, [Doubt::ServerUnreadable("why".to_owned()), Doubt::NoServer]);
    assert_eq!((facts.ca_since, facts.commands.config_file), (Some(day(1)), settings.config_file));
    assert!(facts.knows_pki && facts.can_revoke_downloads);
}

#[tokio::test]
async fn a_revocation_is_open_while_it_may_cover_certificates_that_a_restore_has_lost() {
    let site = Site::new();
    let node = site.node().await;
    let gap = IndexGap { from: day(0), until: day(0), expires_at: day(9) };
    site.ledger.change_access(AccessChange::Gap(gap)).await.unwrap();
    let (listed, lost) = (site.issue("mira").await.token.nonce, Nonce([7; 16]));
    let mira = || NewRevocation::user(user("mira"));
    for (revocation, expected) in [
        (mira(), true),
        (NewRevocation::user(UserName::doctor()), false),
        (NewRevocation::key(KeyId([1; 4])), true),
        (NewRevocation::token(lost, None), true),
        (NewRevocation::token(listed, None), false),
        (NewRevocation::batch(Batch([7; 4])), true),
        (NewRevocation::batch(listed.batch()), false),
        (NewRevocation::download(format!("{lost}/1").parse().unwrap()), false),
    ] {
        let judged = [Judged::Revocation(revocation)];
        let list = node.access.verdicts(&judged, None, Instant::now()).await.unwrap();
        let found = list.verdicts[0].open_ways.iter().any(|way| way.kind == WayInKind::Unlisted);
        assert_eq!(found, expected, "{judged:?}");
        let verdict = &list.verdicts[0];
        let is_first = verdict.open_ways.first().is_some_and(|way| way.kind == WayInKind::Unlisted);
        assert_eq!(verdict.summary.contains("there may be others"), is_first, "{verdict:?}");
    }
    let info = node.block("mira").await;
    assert!(info.unendable.is_some() && info.open_ways[0].kind == WayInKind::Unlisted);
    assert_eq!(node.access.unendable(&mira()).await, None);

    for (now, expected) in [(day(9).minus(1), true), (day(9), false), (day(10), false)] {
        site.clock.set(now);
        assert_eq!(node.access.unendable(&mira().with_downloads()).await.is_some(), expected);
    }
}

#[test]
fn a_server_whose_file_is_missing_is_a_blind_spot() {
    let dir = tempfile::tempdir().unwrap();
    let settings =
        AccessSettings { servers: vec![dir.path().join("a.conf")], ..Default::default() };
    assert!(!ServerFiles.read(&settings, day(0)).blind_spots.is_empty());
}

#[test]
fn root_gets_only_the_requested_certificates_and_the_oldest_request_first() {
    let mut office = Office::new();
    let [mira, noor, olga] = ["mira", "noor", "olga"].map(|name| office.pki(name, 100, None));
    let device = Some(DeviceRef::Pki(olga));
    office.register(RegistryChange::Seen { user: user("olga"), device, at: day(0) });
    for certificate in [noor.clone(), mira.clone()] {
        office.now = office.now.plus(1);
        office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Block });
    }
    assert_eq!(office.state.registry().pki_devices().count(), 3);
    let access = Site::new().bare_node().access;
    for (now, expected) in [(day(100).minus(1), vec![noor, mira]), (day(100), vec![])] {
        let answer = access.machine.answer(PkiQuery::default(), &office.state, now);
        assert_eq!(
            answer.unwrap().certificates,
            Vec::from_iter(expected.into_iter().map(Into::into))
        );
    }
}

#[tokio::test]
async fn an_unknown_name_adds_only_the_near_users_to_a_view() {
    let site = Site::new();
    site.issue("mira").await;
    site.issue("bertram").await;
    for (name, expected) in [("mira", 1), ("mria", 1), ("stranger", 0)] {
        let (node, users) = (site.bare_node(), [user(name)]);
        let people = node.access.view_near(&users, ViewOf::users(&users)).await.unwrap();
        assert_eq!(people.users().filter(|it| !it.devices.is_empty()).count(), expected, "{name}");
    }
}

#[tokio::test]
async fn the_evidence_has_each_server_for_which_no_other_node_speaks() {
    let site = Site::new();
    let access = site.node().await.access;
    site.report(NodeId(2), |_| {}).await;
    let report = access.state().servers().values().next().unwrap().clone();
    let server = "far/server.conf".parse().unwrap();
    site.ledger.change_access(AccessChange::Report { server, report }).await.unwrap();

    let people = access.view(ViewScope::Devices, ViewOf::All).await.unwrap();
    for (covered, count) in [(2, 2), (3, 3)] {
        let covered = BTreeSet::from([NodeId(covered)]);
        let files = access.file_evidence(&people, vec![], &covered).await.unwrap();
        let confirmed = (access.coordinator.confirmation(None), None);
        let found = access.server_evidence(&files, confirmed, Vec::new(), &covered);
        assert_eq!(found.confirmation.servers.len(), count);
    }
}

#[tokio::test]
async fn a_missing_prober_differs_from_a_probe_that_failed_or_is_switched_off() {
    let site = Site::new();
    let node = site.bare_node();
    for (outcome, expected) in [
        (ProbeOutcome::Impossible(ProbeObstacle::NoProber), true),
        (ProbeOutcome::Impossible(ProbeObstacle::SwitchedOff), false),
        (ProbeOutcome::Inconclusive("no answer".to_owned()), false),
    ] {
        site.report(NodeId(2), |facts| facts.probe.as_mut().unwrap().outcome = Some(outcome)).await;
        assert_eq!(node.access.coordinator.server_runs(None)[0].has_no_prober, expected);
    }
}
