//! Links whose email has failed, and links that only a last day stops.

use jeton_core::token::ProfileKind;
use jeton_ledger::{
    AccessChange, Command, DeviceRef, EmailOutcome, EmailUpdate, Note, RegistryChange, RequestId,
    Revocation, TokenRecord,
};

use crate::people::test_support::{Office, day, user};

fn email(office: &mut Office, link: &TokenRecord, outcome: EmailOutcome) {
    let (to, problem) = ("carol@example.com".parse().unwrap(), Note::default());
    let update = EmailUpdate { token: link.token, to, outcome, problem, language: None };
    office.register(RegistryChange::RecordEmail(update));
}

fn revoke(office: &mut Office, link: &TokenRecord) {
    office.apply(Command::Revoke(Revocation::Token { nonce: link.token.nonce, expires_at: None }));
}

#[test]
fn a_failed_email_counts_until_the_user_has_got_a_link_or_needs_none() {
    type Sequel = fn(&mut Office, &TokenRecord);
    let cases: [(&str, Sequel, bool); 7] = [
        ("nothing", |_, _| {}, true),
        ("an operator revokes the link", revoke, false),
        ("a retry succeeds", |office, link| email(office, link, EmailOutcome::Sent), false),
        (
            "the link is passed on and used",
            |office, link| _ = office.download(link.clone(), 99),
            false,
        ),
        ("another link is made", |office, _| _ = office.link("carol", None), false),
        (
            "a link for another device is made",
            |office, _| {
                let device = office.pki("carol", 99, None);
                office.link("carol", Some(DeviceRef::Pki(device)));
            },
            true,
        ),
        (
            "a block",
            |office, _| {
                let change = AccessChange::Block { user: user("carol"), at: office.now };
                office.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
            },
            false,
        ),
    ];
    for (case, sequel, expected) in cases {
        let mut office = Office::new();
        let link = office.link("carol", None);
        email(&mut office, &link, EmailOutcome::Failed);
        office.now = office.now.plus(1);
        sequel(&mut office, &link);
        let people = office.view();
        let unsent = people.user(&user("carol")).unwrap().failed_email(&office.state, office.now);
        assert_eq!(unsent.is_some(), expected, "{case}");
    }
}

#[test]
fn an_email_without_an_outcome_counts_as_failed_once_it_cannot_be_under_way() {
    let mut office = Office::new();
    let link = office.link("carol", None);
    email(&mut office, &link, EmailOutcome::Unknown);
    let begun_at = office.now;
    for (seconds, expected) in [(119, false), (120, true)] {
        office.now = begun_at.plus(seconds);
        let people = office.view();
        let unsent = people.user(&user("carol")).unwrap().failed_email(&office.state, office.now);
        assert_eq!(unsent.is_some(), expected, "{seconds}");
    }
}

#[test]
fn only_a_link_that_nothing_else_stops_is_dormant_after_the_last_day() {
    let mut office = Office::new();
    let [unused, used, revoked] = [(); 3].map(|()| office.link("carol", None));
    office.download(used, 99);
    revoke(&mut office, &revoked);
    let mut record = TokenRecord { kind: ProfileKind::Autologin, ..unused.clone() };
    record.token.key_id.0 = [2; 4];
    office.apply(Command::Record { record, note: Note::default() });
    office
        .register(RegistryChange::SetLastDay { user: user("carol"), until: Some(day(0).plus(9)) });

    for (seconds, expected) in [(8, None), (9, Some(unused.token))] {
        office.now = day(0).plus(seconds);
        let people = office.view();
        let dormant = people.user(&user("carol")).unwrap().dormant_links(office.now);
        let found: Vec<_> = dormant.iter().map(|link| link.token.record.token).collect();
        assert_eq!(found, Vec::from_iter(expected), "{seconds}");
    }
}
