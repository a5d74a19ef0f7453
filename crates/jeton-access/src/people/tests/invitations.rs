//! Who counts as invited, and for how long.

use std::num::NonZeroU32;

use jeton_core::token::{UnixSeconds, UseLimit};
use jeton_ledger::{
    AccessChange, Command, DeviceRef, DownloadRule, Note, RegistryChange, RequestId, Revocation,
    SignInLimits, Spend, TokenRecord,
};

use crate::people::invitation::has_unnoted_links;
use crate::people::test_support::{Office, day, user};
use crate::people::{People, ViewOf, ViewScope};

const HOUR_S: u64 = 3_600;

/// When a link of the first day expires.
const EXPIRY: UnixSeconds = day(0).plus(HOUR_S);

/// Returns what `people` say about carol's invitation.
fn describe(people: &People) -> &'static str {
    let Some(carol) = people.users().find(|person| person.name == user("carol")) else {
        return "not listed";
    };
    assert_eq!(carol.to_api(people, false).invitation, carol.invitation());
    match (carol.is_invited(), carol.has_expired_invitation()) {
        (false, false) => "not invited",
        (true, false) => "waiting",
        (true, true) => "expired",
        (false, true) => unreachable!(),
    }
}

impl Office {
    /// Describes carol, and checks that the view of her alone agrees with that of all users.
    fn carol(&mut self) -> &'static str {
        let alone = self.view_of(ViewScope::Everything, &ViewOf::users([&user("carol")]));
        assert_eq!(describe(&alone), describe(&self.view()));
        describe(&alone)
    }

    /// Does what the service does every hour. Returns the number of notes.
    fn note_invitations(&mut self) -> usize {
        let notes = self.view().unnoted_invitations(&self.state);
        let count = notes.len();
        assert!(count == 0 || has_unnoted_links(&self.state, self.now));
        notes.into_iter().for_each(|change| self.register(change));
        count
    }

    /// Goes on to a later day, with an entry each day, so that the ledger forgets expired links.
    fn run_until(&mut self, last: u64) {
        while self.now < day(last) {
            self.now = self.now.plus(86_400).min(day(last));
            self.register(RegistryChange::SetEmail { user: user("nobody"), email: None });
        }
    }

    fn mail(&mut self, link: &TokenRecord) {
        let to = "carol@example.com".parse().unwrap();
        self.register(RegistryChange::LinkMailed { token: link.token, to });
    }

    fn unlimited_link(&mut self, seconds: u64) {
        let mut record = self.link("other", None);
        record.token.key_id.0 = [2; 4];
        (record.user, record.uses) = (user("carol"), UseLimit::Unlimited);
        record.expires_at = self.now.plus(seconds);
        self.apply(Command::Record { record, note: Note::default() });
    }

    fn revoke_links(&mut self) {
        self.apply(Command::Revoke(Revocation::User {
            user: user("carol"),
            issued_until: self.now,
        }));
    }

    fn lose_device(&mut self) {
        let device = self.issue("carol", 100);
        self.apply(Command::EndDownloads(DownloadRule::Token(device.token.nonce)));
    }
}

#[test]
fn an_invitation_is_visible_until_30_days_after_its_expiry() {
    for is_noted in [false, true] {
        let mut office = Office::new();
        office.link("carol", None);
        if is_noted {
            office.now = EXPIRY;
            assert_eq!(office.note_invitations(), 1);
            office.run_until(5);
            assert_eq!(office.state.links().count(), 0);
        } else {
            office.now = EXPIRY.minus(1);
            assert_eq!(office.carol(), "waiting");
            office.now = EXPIRY;
            assert_eq!(office.carol(), "expired");
        }

        office.now = day(30).plus(HOUR_S - 1);
        assert_eq!(office.carol(), "expired");
        let people = office.view();
        assert_eq!(people.user(&user("carol")).unwrap().invitation().unwrap().expires_at, EXPIRY);
        office.now = day(30).plus(HOUR_S);
        assert_eq!(office.carol(), "not listed");
        assert!(office.view().find_user(&user("carol")).is_err());
    }
}

/// What happens on the first day; then what carol is at once, after the expiry, and a week later.
type Case = (&'static str, fn(&mut Office), [&'static str; 3]);

const INVITED: [&str; 3] = ["waiting", "expired", "expired"];
const NOT_INVITED: [&str; 3] = ["not invited"; 3];
const FORGOTTEN: [&str; 3] = ["not invited", "not listed", "not listed"];

const CASES: [Case; 17] = [
    ("a link", |it| drop(it.link("carol", None)), INVITED),
    (
        "an email",
        |it| {
            let link = it.link("carol", None);
            it.mail(&link);
        },
        INVITED,
    ),
    ("a download", |it| _ = it.issue("carol", 100), NOT_INVITED),
    (
        "a second device",
        |it| {
            it.issue("carol", 100);
            it.link("carol", None);
        },
        NOT_INVITED,
    ),
    (
        "a PKI certificate",
        |it| {
            it.pki("carol", 100, None);
            it.link("carol", None);
        },
        NOT_INVITED,
    ),
    (
        "a connection",
        |it| {
            it.link("carol", None);
            it.connect(&["carol"]);
        },
        ["not invited", "not invited", "not listed"],
    ),
    (
        "a link for a lost device",
        |it| {
            it.lose_device();
            it.now = it.now.plus(1);
            it.link("carol", None);
        },
        INVITED,
    ),
    (
        "a spare link before a lost device",
        |it| {
            it.link("carol", None);
            it.now = it.now.plus(1);
            it.lose_device();
        },
        ["waiting", "not invited", "not invited"],
    ),
    (
        "a renewal link",
        |it| {
            let expired = it.pki("carol", 0, None);
            it.link("carol", Some(DeviceRef::Pki(expired)));
        },
        ["waiting", "not invited", "not invited"],
    ),
    (
        "a link from signing in",
        |it| {
            let record = it.link("carol", None);
            let limits = Some(SignInLimits { devices: 3, certificate_days: NonZeroU32::MIN });
            let note = Note::default();
            it.register(RegistryChange::RecordLink { record, note, renews: None, limits });
        },
        ["waiting", "not listed", "not listed"],
    ),
    ("an unlimited link", |it| it.unlimited_link(HOUR_S), FORGOTTEN),
    (
        "an unlimited link that lasts longer",
        |it| {
            it.link("carol", None);
            it.unlimited_link(2 * 86_400);
        },
        ["waiting", "waiting", "not listed"],
    ),
    (
        "a download without a certificate",
        |it| {
            it.link("carol", None);
            let TokenRecord { token, kind, user, issued_at, expires_at, .. } =
                it.link("carol", None);
            let (max, request_id) = (NonZeroU32::MIN, RequestId([7; 16]));
            it.apply(Command::Spend(Spend {
                token,
                max,
                kind,
                user,
                issued_at,
                expires_at,
                request_id,
            }));
        },
        FORGOTTEN,
    ),
    (
        "a revoked link",
        |it| {
            let nonce = it.link("carol", None).token.nonce;
            it.apply(Command::Revoke(Revocation::Token { nonce, expires_at: Some(EXPIRY) }));
        },
        FORGOTTEN,
    ),
    (
        "an email, and then all links revoked",
        |it| {
            let link = it.link("carol", None);
            it.mail(&link);
            it.revoke_links();
        },
        NOT_INVITED,
    ),
    (
        "a block",
        |it| {
            it.link("carol", None);
            let change = AccessChange::Block { user: user("carol"), at: it.now };
            it.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
        },
        NOT_INVITED,
    ),
    (
        "a connection that has ended",
        |it| {
            it.link("carol", None);
            it.connect(&["carol"]);
            it.connect(&[]);
        },
        ["waiting", "not invited", "not listed"],
    ),
];

#[test]
fn only_a_link_that_its_user_still_needs_is_an_invitation() {
    for (name, happen, expected) in CASES {
        let mut office = Office::new();
        happen(&mut office);
        let at_once = office.carol();

        office.now = EXPIRY.plus(60);
        let after_expiry = office.carol();
        office.note_invitations();
        assert_eq!(office.carol(), after_expiry, "the note changes nothing: {name}");

        office.run_until(7);
        assert_eq!([at_once, after_expiry, office.carol()], expected, "{name}");
    }
}

#[test]
fn an_expired_invitation_ends_with_a_new_link_a_download_or_a_revocation() {
    let cases: [(fn(&mut Office), _); 4] = [
        (|it| drop(it.link("carol", None)), "waiting"),
        (|it| _ = it.issue("carol", 100), "not invited"),
        (Office::lose_device, "not invited"),
        (Office::revoke_links, "not listed"),
    ];
    for (happen, expected) in cases {
        for last_day in [1, 7] {
            let mut office = Office::new();
            office.link("carol", None);
            office.now = EXPIRY;
            office.note_invitations();
            office.run_until(last_day);
            happen(&mut office);
            assert_eq!(office.carol(), expected, "day {last_day}");
        }
    }
}

#[test]
fn the_latest_link_gives_the_date() {
    let mut office = Office::new();
    office.link("carol", None);
    office.now = day(0).plus(600);
    office.link("carol", None);
    for now in [office.now, EXPIRY, day(1)] {
        office.now = now;
        let invitation = office.view().user(&user("carol")).unwrap().invitation().unwrap();
        assert_eq!((invitation.expires_at, invitation.expired), (EXPIRY.plus(600), now == day(1)));
    }
}

#[test]
fn each_expired_invitation_is_noted_once_and_keeps_the_address() {
    let mut office = Office::new();
    let link = office.link("carol", None);
    office.mail(&link);
    office.link("dave", None);
    office.now = EXPIRY.minus(1);
    assert!(!has_unnoted_links(&office.state, office.now));
    assert_eq!(office.note_invitations(), 0);

    office.now = EXPIRY;
    assert_eq!([office.note_invitations(), office.note_invitations()], [2, 0]);
    assert!(!has_unnoted_links(&office.state, office.now));
    let address = |name| office.state.registry().user(&user(name)).unwrap().email.clone();
    assert_eq!([address("carol"), address("dave")], ["carol@example.com".parse().ok(), None]);

    office.link("dave", None);
    office.now = office.now.plus(HOUR_S);
    assert_eq!(office.note_invitations(), 1, "a later link is noted again");
}

#[test]
fn a_note_stores_no_address_and_no_email() {
    let mut office = Office::new();
    let link = office.link("carol", None);
    office.now = EXPIRY;
    let note = office.view().unnoted_invitations(&office.state).remove(0);
    office.register(note);

    assert_eq!(office.view().user(&user("carol")).unwrap().settings.email, None);
    assert_eq!(office.state.registry().link(link.token), None);
}
