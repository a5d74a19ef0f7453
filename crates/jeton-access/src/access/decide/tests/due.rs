//! What is due without a command.

use jeton_ledger::{AccessChange, Command, PkiDevice, RegistryChange, RequestId, RevocationCause};

use super::scene::{Scene, tunnel};
use crate::access::decide::due::{
    BlockCursor, due_last_days, in_effect_since, is_alert, request, shut_out_since, shut_out_users,
    unrequested,
};
use crate::access::decide::intrusions::Intrusions;
use crate::people::test_support::{Office, day, user};

fn change(office: &mut Office, id: u8, change: AccessChange) {
    office.apply(Command::ChangeAccess { request_id: RequestId([id; 16]), change });
}

fn block(office: &mut Office, id: u8, name: &str) {
    let at = office.now;
    change(office, id, AccessChange::Block { user: user(name), at });
}

/// Records what a node with `cursor` requests, and returns the certificates.
fn follow(office: &mut Office, cursor: &mut BlockCursor) -> Vec<PkiDevice> {
    let users = shut_out_since(&office.state, cursor);
    cursor.position = office.state.access().position();
    let certificates = unrequested(&office.view(), &users, cursor);
    for certificate in &certificates {
        let request = request(&office.state, certificate.clone()).unwrap();
        office.register(request);
    }
    certificates
}

#[test]
fn requests_once_what_a_user_holds_at_a_block() {
    let mut office = Office::new();
    let mut cursor = BlockCursor::at_start(&office.state, day(0));
    office.now = day(1);
    let valid = [office.pki("mira", 100, None)];
    let _expired = office.pki("mira", 1, None);
    let _colleague = office.pki("noor", 100, None);

    block(&mut office, 1, "mira");
    assert_eq!(follow(&mut office, &mut cursor), valid);
    assert_eq!(follow(&mut office, &mut cursor), []);

    // Only another block revokes a later certificate; a restart does not.
    let later = [office.pki("mira", 200, None)];
    assert_eq!(follow(&mut office, &mut cursor), []);
    office.now = day(2);
    cursor = BlockCursor::at_start(&office.state, office.now);
    assert_eq!(follow(&mut office, &mut cursor), []);
    block(&mut office, 2, "mira");
    assert_eq!(follow(&mut office, &mut cursor), later);
}

#[test]
fn a_node_that_was_down_finishes_only_the_blocks_that_still_apply() {
    let mut office = Office::new();
    let before = office.state.clone();
    let (mira, noor) = (office.pki("mira", 100, None), office.pki("noor", 100, None));
    office.now = day(1);
    block(&mut office, 1, "mira");
    block(&mut office, 2, "noor");
    change(&mut office, 3, AccessChange::Unblock(user("noor")));

    office.now = day(30);
    assert!(request(&office.state, noor).is_none());
    let mut cursor = BlockCursor::at_start(&before, office.now);
    assert_eq!(follow(&mut office, &mut cursor), [mira]);
}

#[test]
fn leaves_a_block_alone_that_is_much_older_than_the_last_stop() {
    let mut office = Office::new();
    block(&mut office, 1, "mira");
    office.now = day(2);
    change(&mut office, 2, AccessChange::Barrier);
    office.pki("mira", 100, None);
    let mut cursor = BlockCursor::at_start(&office.state, office.now);
    assert_eq!(follow(&mut office, &mut cursor), []);
}

#[test]
fn a_last_day_is_due_from_its_first_second_until_it_is_enforced() {
    let mut scene = Scene::new();
    let until = day(0).plus(100);
    scene.set_last_day("olga", until);
    assert_eq!(due_last_days(&scene.office.state, until.minus(1)), []);
    assert_eq!(due_last_days(&scene.office.state, until), [(user("olga"), until)]);
    assert_eq!(shut_out_users(&scene.office.state), [user("mira")].into());

    scene.end_last_day("olga", until);
    assert_eq!(due_last_days(&scene.office.state, until), []);
    assert_eq!(shut_out_users(&scene.office.state), [user("mira"), user("olga")].into());
}

#[test]
fn a_request_for_the_pki_names_its_cause() {
    let mut scene = Scene::new();
    scene.set_last_day("olga", day(0).plus(100));
    scene.end_last_day("olga", day(0).plus(100));
    for (name, cause) in [("mira", RevocationCause::Block), ("olga", RevocationCause::LastDay)] {
        let certificate = scene.office.pki(name, 100, None);
        let expected = RegistryChange::RevokeInPki { certificate: certificate.clone(), cause };
        assert_eq!(request(&scene.office.state, certificate), Some(expected));
    }
}

#[test]
fn the_alert_lasts_two_minutes_after_a_block_or_a_connection() {
    let mut scene = Scene::new();
    let mut intrusions = Intrusions::default();
    let alert = |scene: &Scene, intrusions: &Intrusions, later| {
        is_alert(&scene.office.state, intrusions, day(0).plus(later))
    };
    assert_eq!([119, 120].map(|later| alert(&scene, &intrusions, later)), [true, false]);

    intrusions.note(&user("mira"), "server.conf", &tunnel("mira"), day(0).plus(500));
    assert_eq!([619, 620].map(|later| alert(&scene, &intrusions, later)), [true, false]);

    scene.change(AccessChange::Unblock(user("mira")));
    assert!(!alert(&scene, &Intrusions::default(), 0));
}

#[test]
fn a_block_from_before_the_start_is_in_effect_since_a_minute_after_it() {
    let (state, now) = (Scene::new().office.state, day(1));
    for (name, started_after, expected) in
        [("mira", 61, day(0).plus(60)), ("mira", 60, now), ("olga", 61, now)]
    {
        assert_eq!(in_effect_since(&state, &user(name), day(0).plus(started_after), now), expected);
    }
}
