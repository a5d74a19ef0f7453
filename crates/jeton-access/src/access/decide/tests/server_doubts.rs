//! Verdicts at a server with an old OpenVPN, an old copy of its PKI, or a second process.

use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_core::profile::RevokedEntry;
use jeton_ledger::PkiDevice;
use jeton_openvpn::findings::{PkiAcceptance, UnnamedServer};

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::people::test_support::{day, user};

const TOO_OLD: Change = |it| it.facts.servers[0].too_old = Some("upgrade it".to_owned());
const OLD_COPY: Change = |it| it.facts.servers[0].trust.pki_mut().has_outdated_index = true;

#[test]
fn nothing_is_out_at_an_openvpn_that_reads_only_one_crl() {
    let mira = |_: &mut Scene| Judged::User(user("mira"));
    for subject in [mira, Scene::revoke_olgas_device, Scene::revoke_olgas_certificate] {
        assert_verdicts(subject, &[(&[], Out), (&[TOO_OLD], Unchecked)]);
    }
}

#[test]
fn an_old_copy_of_the_pki_is_a_doubt_about_a_user_but_not_about_a_device() {
    assert_verdicts(
        |_| Judged::User(user("mira")),
        &[(&[OLD_COPY], Unchecked), (&[OLD_COPY, |it| it.ignore("index-incomplete")], Out)],
    );
    assert_verdicts(Scene::revoke_olgas_device, &[(&[OLD_COPY], Out)]);
}

#[test]
fn a_second_process_of_a_named_file_cannot_be_ignored() {
    for (is_twin, expected) in [(false, Out), (true, Unchecked)] {
        let mut scene = Scene::new();
        scene.facts.unnamed.push(UnnamedServer { is_twin, ..UnnamedServer::default() });
        scene.ignore("server-not-named");
        scene.facts.sift_unnamed(&[]);
        assert_eq!(scene.mira().verdict, expected);
    }
}

#[test]
fn a_certificate_counts_while_a_server_admits_it_however_long_ago_it_was_revoked() {
    for (is_admitted, verdict, devices) in [(true, Open, 1), (false, Out, 0)] {
        let mut scene = Scene::new();
        let PkiDevice { serial, not_after, .. } = scene.office.pki("mira", 3_000, Some(0));
        let trust = &mut scene.facts.servers[0].trust;
        if is_admitted {
            let (serial, name) = (serial.as_bytes().to_vec(), "mira".to_owned());
            trust.pki_mut().unenforced.push(RevokedEntry { serial, name, not_after });
        } else {
            trust.revoke(serial);
        }
        scene.office.now = day(401);
        scene.office.acceptance = PkiAcceptance::find(&scene.facts.servers, day(401));
        // The user is still known, although her device from jeton has long expired.
        scene.set_last_day("mira", day(500));

        assert_eq!(scene.mira().verdict, verdict);
        assert_eq!(scene.office.view().devices().filter(|it| it.is_working()).count(), devices);
    }
}
