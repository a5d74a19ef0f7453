//! Verdicts at a server with an old OpenVPN, an old copy of its PKI, or a second process.

use jeton_openvpn::findings::UnnamedServer;

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::api::ways_in::Verdict::{Out, Unchecked};
use crate::people::tests::user;

const TOO_OLD: Change = |it| it.facts.servers[0].too_old = Some("upgrade it".to_owned());
const OLD_COPY: Change = |it| {
    it.facts.servers[0].pki = Some("/pki".into());
    it.facts.servers[0].has_outdated_index = true;
};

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
